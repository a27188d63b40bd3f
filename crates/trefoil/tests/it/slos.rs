//! Burn rates of SLOs equal those that are computed from the spans themselves.

use crate::harness::{Server, http_client};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(90);
const THRESHOLDS_MS: [i64; 10] = [1, 3, 25, 300, 500, 512, 1100, 16_385, 30_000, 60_000];
const BUDGET: f64 = 0.01;

/// Durations in nanoseconds: at, around and between the thresholds.
fn durations() -> Vec<i64> {
    THRESHOLDS_MS
        .iter()
        .map(|ms| ms * 1_000_000)
        .flat_map(|ns| [ns * 9 / 10, ns - 1, ns, ns + 1, ns * 2])
        .collect()
}

fn fails(duration_ns: i64) -> bool {
    duration_ns % 10 == 1
}

/// The burn rate of each SLO, from the spans.
fn burn_rates() -> BTreeMap<String, f64> {
    let all = durations();
    let rate = |bad: usize| bad as f64 / all.len() as f64 / BUDGET;
    let slow = THRESHOLDS_MS
        .map(|ms| (format!("{ms}ms"), rate(all.iter().filter(|ns| **ns > ms * 1_000_000).count())));
    slow.into_iter().chain([("shop".to_owned(), rate(all.iter().filter(|ns| fails(**ns)).count()))]).collect()
}

/// A node that has the rule file only if it is a ruler.
fn node(name: &str, target: &str, bucket: &Path, join: &[String]) -> Server {
    let node = Server::node(name, target, bucket, 0, join);
    node.change_config(|config| {
    config["auth_enabled"] = json!(false);
    config["limits_config"] = json!({"metrics_generator_collection_interval": "1s"});
    if target != "distributor" {
        let slo = |ms: &i64| json!({"service": "shop", "target": 99, "name": format!("{ms}ms"), "latency": format!("{ms}ms")});
        let others = ["shop", "probe"].map(|service| json!({"service": service, "target": 99}));
        let slos: Vec<_> = THRESHOLDS_MS.iter().map(slo).chain(others).collect();
        let path = node.dir().join("slos.yaml");
        std::fs::write(&path, json!({"groups": [{"name": "g", "interval": "1s", "slos": slos}]}).to_string())
            .unwrap();
        config["rule_files"] = json!([path]);
    }
    });
    node
}

async fn push(node: &Server, service: &str, durations: &[i64]) -> bool {
    let now_ns = crate::harness::now_ns();
    let span = |ns: &i64| {
        json!({
            "traceId": format!("{now_ns:032x}"), "spanId": format!("{ns:016x}"), "kind": 2, "name": "GET",
            "startTimeUnixNano": (now_ns - ns).to_string(), "endTimeUnixNano": now_ns.to_string(),
            "status": {"code": if fails(*ns) { 2 } else { 0 }},
        })
    };
    let body = json!({"resourceSpans": [{
        "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
        "scopeSpans": [{"spans": durations.iter().map(span).collect::<Vec<_>>()}],
    }]});
    let request = http_client().post(format!("{}/v1/traces", node.url()));
    request.header("content-type", "application/json").body(body.to_string()).send().await.unwrap().status()
        == 200
}

/// The single value of `query`.
async fn value(node: &Server, query: &str) -> Option<usize> {
    let answer = node.get_as("a", &format!("/prometheus/api/v1/query?query={query}")).await.ok()?;
    answer["data"]["result"][0]["value"][1].as_str()?.parse().ok()
}

/// The burn rates in the alerts, by SLO.
async fn alert_values(node: &Server) -> BTreeMap<String, f64> {
    let answer = node.get_as("a", "/prometheus/api/v1/alerts").await.unwrap_or_default();
    let alerts = answer["data"]["alerts"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    alerts
        .filter(|alert| alert["labels"]["alertname"] != "SloHasNoData")
        .map(|alert| (text(&alert["labels"]["slo"]), text(&alert["value"]).parse().unwrap()))
        .collect()
}

async fn check(ruler: &Server, distributors: &[&Server]) {
    let started = Instant::now();
    while value(ruler, "count(traces_slo_requests_total)").await != Some(distributors.len()) {
        assert!(started.elapsed() < PATIENCE, "a distributor does not count for SLOs");
        for node in distributors {
            push(node, "probe", &[10]).await;
        }
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    for node in distributors {
        assert!(push(node, "shop", &durations()).await);
    }
    let expected = burn_rates();
    let requests = durations().len() * distributors.len();
    loop {
        let counted = value(ruler, "sum(traces_slo_requests_total{service='shop'})").await;
        let found = alert_values(ruler).await;
        let is_equal = expected
            .iter()
            .all(|(slo, rate)| found.get(slo).is_some_and(|found| (found - rate).abs() < 1e-9));
        if is_equal && counted == Some(requests * expected.len()) {
            break;
        }
        assert!(started.elapsed() < PATIENCE, "{found:?} instead of {expected:?}, {counted:?} counted");
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    let bounds = value(ruler, "count(sum by (le) (traces_spanmetrics_latency_bucket))").await;
    assert_eq!(bounds, Some(15), "the histogram keeps its bounds");
}

#[tokio::test(flavor = "multi_thread")]
async fn burn_rates_equal_those_of_the_spans() {
    let bucket = tempfile::tempdir().unwrap();
    let mut server = node("a", "all", bucket.path(), &[]);
    server.start().await;
    check(&server, &[&server]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_distributor_without_the_rule_file_counts_for_its_slos() {
    let bucket = tempfile::tempdir().unwrap();
    let join = ["bucket".to_owned()];
    let mut ruler = node("a", "all", bucket.path(), &join);
    let mut distributor = node("b", "distributor", bucket.path(), &join);
    ruler.start().await;
    distributor.start().await;
    check(&ruler, &[&ruler, &distributor]).await;
}
