//! Sends the recorded requests of Grafana's data sources, and compares the responses with those of the real servers.
//! `tests/grafana/README.md` describes the recordings.

use super::canonical::{self, Comparison};
use crate::harness::{HOUR, Server, TestClock, now_ns, wait_for};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

/// The base URLs of the recordings, each with the ones that the original products have: Loki, Mimir, Prometheus, Tempo and Alertmanager.
const ORIGINAL_BASES: [&[(&str, &str)]; 2] = [
    &[("/loki/", "/"), ("/mimir/", "/prometheus/"), ("/tempo/", "/"), ("/alertmanager/", "/")],
    // Prometheus has no API that changes rules.
    &[("/mimir/api/", "/api/")],
];

/// The first line of a recording.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    now_ns: i64,
}

/// A request with the response of the real server. A body is in at most one of its three fields.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Exchange {
    method: String,
    path: String,
    headers: BTreeMap<String, String>,
    body: Option<Value>,
    body_text: Option<String>,
    body_base64: Option<String>,
    status: u16,
    response: Option<Value>,
    response_text: Option<String>,
    response_base64: Option<String>,
    /// Why only the names and types of the fields are compared.
    only_shape: Option<String>,
    /// Time that passes before the request, such as for the evaluation of a rule.
    #[serde(default)]
    wait_seconds: u64,
}

fn bytes(json: Option<&Value>, text: Option<&String>, base64: Option<&String>) -> Vec<u8> {
    let text = json.map(Value::to_string).or(text.cloned()).map(String::into_bytes);
    text.or_else(|| base64.map(|text| BASE64_STANDARD.decode(text).unwrap())).unwrap_or_default()
}

impl Exchange {
    fn is_push(&self) -> bool {
        ["/loki/api/v1/push", "/api/v1/write", "/v1/traces"].contains(&self.path.as_str())
    }

    /// The path of the request at another base URL, if `bases` has one for it.
    fn path_at(&self, bases: &[(&str, &str)]) -> Option<String> {
        let moved = |(base, other): &(&str, &str)| Some(format!("{other}{}", self.path.strip_prefix(base)?));
        bases.iter().find_map(moved).filter(|_| !self.is_push())
    }

    /// Sends the request to `url`, and returns how the response differs from the recorded one.
    async fn replay(&self, client: &reqwest::Client, url: &str) -> Option<String> {
        let request = client.request(self.method.parse().unwrap(), url);
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        let body = bytes(self.body.as_ref(), self.body_text.as_ref(), self.body_base64.as_ref());
        let response = request.body(body).send().await.unwrap();
        let status = response.status().as_u16();
        let ours = response.bytes().await.unwrap();
        if status != self.status {
            return Some(format!(
                "status {status} instead of {}: {}",
                self.status,
                String::from_utf8_lossy(&ours)
            ));
        }
        let theirs =
            bytes(self.response.as_ref(), self.response_text.as_ref(), self.response_base64.as_ref());
        let comparison = if self.only_shape.is_some() { Comparison::Shape } else { Comparison::Values };
        let orders = [&ours[..], &theirs].map(canonical::order_of_series);
        let [ours, theirs] =
            [&ours[..], &theirs].map(|body| canonical::of(&self.path, self.response_base64.is_some(), body));
        if self.body_text.as_ref().is_some_and(|form| form.contains("query=sort")) && orders[0] != orders[1] {
            return Some(format!("the series are in the order {:?} instead of {:?}", orders[0], orders[1]));
        }
        canonical::difference(&ours, &theirs, comparison).filter(|_| !self.is_push())
    }
}

/// Replays a recording on a server with default settings whose clock shows the time of the recording: over the head, over blocks,
/// and at the base URLs of the original products.
async fn replay(name: &str) {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../tests/grafana/recordings/{name}.jsonl"));
    let text = std::fs::read_to_string(path).unwrap();
    let mut lines = text.lines().zip(1..);
    let header: Header = serde_json::from_str(lines.next().unwrap().0).unwrap();
    let exchanges: Vec<(Exchange, _)> =
        lines.map(|(line, number)| (serde_json::from_str(line).unwrap(), number)).collect();
    assert!(!exchanges.is_empty(), "{name} has no requests");

    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    server.step_clock(header.now_ns - now_ns());
    server.start().await;
    let client = reqwest::Client::builder().tls_certs_only([]).http2_prior_knowledge().build().unwrap();
    let mut differences = Vec::new();
    let originals = ORIGINAL_BASES
        .into_iter()
        .filter(|bases| exchanges.iter().any(|(one, _)| one.path_at(bases).is_some()));
    for (round, bases) in [&[][..], &[]].into_iter().chain(originals).enumerate() {
        let is_flushed = round > 0;
        for (exchange, number) in exchanges.iter().filter(|(exchange, _)| !(is_flushed && exchange.is_push()))
        {
            if exchange.wait_seconds > 0 {
                clock.advance(Duration::from_secs(exchange.wait_seconds)).await;
            }
            let path = exchange.path_at(bases).unwrap_or(exchange.path.clone());
            if let Some(difference) = exchange.replay(&client, &(server.url() + &path)).await {
                differences.push(format!("{name}.jsonl:{number} {path:.200}\n  {difference:.600}"));
            }
        }
        assert!(differences.is_empty(), "after a flush: {is_flushed}\n{}", differences.join("\n"));
        if !is_flushed && exchanges.iter().any(|(exchange, _)| exchange.is_push()) {
            // A request for a flush would add a stream to the logs, that of the audit log.
            clock.advance_in_steps(HOUR, HOUR / 2).await;
            wait_for("a block", async || server.metric("trefoil_store_blocks{", "").await > 0.0).await;
        }
    }
}

#[tokio::test]
async fn loki() {
    replay("loki").await;
}

#[tokio::test]
async fn prometheus() {
    replay("prometheus").await;
}

#[tokio::test]
async fn rules() {
    replay("rules").await;
}

#[tokio::test]
async fn alertmanager() {
    replay("alertmanager").await;
}

#[tokio::test]
async fn tempo_traces() {
    replay("tempo-traces").await;
}

#[tokio::test]
async fn tempo_metrics() {
    replay("tempo-metrics").await;
}

#[tokio::test]
async fn jaeger() {
    replay("jaeger").await;
}
