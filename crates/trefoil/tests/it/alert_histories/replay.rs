//! Plays all histories of a recording side by side on one server, with unscaled timers.

use super::recording::{Message, Plan, Recording, Series};
use crate::harness::{Server, TIMEOUT, TestClock, http_client, now_ns};
use axum::http::{HeaderMap, Uri};
use base::unit::{MS_NS, SECOND_NS};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

/// All events and timers of the histories are multiples of this.
const STEP_S: i64 = 15;

/// The server would take a jump of more than ten seconds for a sleep of its host.
const JUMP: Duration = Duration::from_millis(7500);

/// The samples for an evaluation arrive so long before it.
const SAMPLE_LEAD_S: i64 = 45;

const RULES_FILE: &str = "rules.yml";

/// Returns the messages that the receivers got.
pub async fn run(recording: &Recording) -> Vec<Message> {
    let plan = &recording.plan;
    // The clock advances while the server starts.
    let clock = TestClock::standing_at((plan.start_unix_s - TIMEOUT.as_secs() as i64) * SECOND_NS);
    let (url, messages) = start_receivers(plan).await;
    let mut server = configured_server(plan);
    write_rules(&server, recording, 0);
    server.start().await;
    store_routes(&server, recording, &url, 0).await;
    for silence in recording.histories.iter().flat_map(|history| &history.silences) {
        post(&server, "/alertmanager/api/v2/silences", "application/json", silence.to_string().into()).await;
    }
    let mut is_running = true;
    let mut next_minute = 1;
    for at_s in (STEP_S..=plan.end_s).step_by(STEP_S as usize) {
        let left = Duration::from_secs((at_s - elapsed_s(plan.start_unix_s)).max(0) as u64);
        clock.advance_in_steps(left, JUMP).await;
        write_rules(&server, recording, at_s);
        store_routes(&server, recording, &url, at_s).await;
        if plan.restarts.iter().any(|restart| restart.stop_s == at_s) {
            server.terminate().await;
            is_running = false;
        }
        if plan.restarts.iter().any(|restart| restart.start_s == at_s) {
            server.start().await;
            is_running = true;
        }
        // Deliver the samples of a downtime afterwards, as a real sender does.
        while is_running && next_minute * 60 - SAMPLE_LEAD_S <= at_s {
            post(&server, "/api/v1/write", "application/x-protobuf", samples(recording, next_minute)).await;
            next_minute += 1;
        }
    }
    std::mem::take(&mut *messages.lock())
}

fn elapsed_s(start_unix_s: i64) -> i64 {
    now_ns() / SECOND_NS - start_unix_s
}

/// Starts the stand-in for all receivers, and returns its URL and its messages.
async fn start_receivers(plan: &Plan) -> (String, Arc<Mutex<Vec<Message>>>) {
    let messages = Arc::new(Mutex::new(Vec::new()));
    let received = messages.clone();
    let answer = plan.answer.clone();
    let start_unix_s = plan.start_unix_s;
    let receive = move |uri: Uri, headers: HeaderMap, axum::Json(body): axum::Json<Value>| async move {
        let authorization = headers.get("authorization").map(|value| value.to_str().unwrap());
        let request = json!({"path": uri.to_string(), "authorization": authorization, "body": body});
        received.lock().push(Message { at_s: elapsed_s(start_unix_s), request });
        answer
    };
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    // A connection that does not fit into the backlog is tried again after a real second, which is minutes of a history.
    let listener = socket.listen(4096).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(receive)).into_future());
    (url, messages)
}

fn configured_server(plan: &Plan) -> Server {
    let server = Server::with_defaults();
    let alertmanager = json!({"enable_api": true, "external_url": plan.external_url});
    let rule_files = json!([server.dir().join(RULES_FILE)]);
    server.add_config(&format!(
        "alertmanager: {alertmanager}\nrule_files: {rule_files}\nruler: {{alert_evidence: 0}}\n"
    ));
    server
}

/// Replaces the rule file if it changes at `at_s`. The server notices that by itself.
fn write_rules(server: &Server, recording: &Recording, at_s: i64) {
    let Some(rules) = recording.rules_at(at_s) else { return };
    let draft = server.dir().join("draft");
    std::fs::write(&draft, rules.to_string()).unwrap();
    std::fs::rename(draft, server.dir().join(RULES_FILE)).unwrap();
}

/// Replaces the routes if they change at `at_s`. A file would be parsed in every step, which takes most of the time.
async fn store_routes(server: &Server, recording: &Recording, receivers_url: &str, at_s: i64) {
    let Some(routes) = recording.routes_at(at_s) else { return };
    let files = json!({"alertmanager_config": routes.to_string().replace(&recording.plan.stand_in_url, receivers_url)});
    post(server, "/api/v1/alerts", "application/yaml", files.to_string().into()).await;
}

/// A remote write with the samples that the evaluation at `minute` reads.
fn samples(recording: &Recording, minute: i64) -> Vec<u8> {
    let time_ms = (recording.plan.start_unix_s + minute * 60 - SAMPLE_LEAD_S) * SECOND_NS / MS_NS;
    let all = recording.histories.iter().flat_map(|history| &history.series);
    let series = all.map(|Series { name, labels, changes }| {
        let value = changes.iter().rfind(|(from, _)| *from <= minute).map_or(0.0, |(_, value)| *value);
        let labels = labels.iter().map(|(name, value)| (name.as_bytes(), value.as_bytes()));
        wire::series::Series {
            labels: [(&b"__name__"[..], name.as_bytes())].into_iter().chain(labels).collect(),
            floats: vec![(time_ms, value)],
            ..Default::default()
        }
    });
    let request = wire::prometheus::encode::write_request(&series.collect::<Vec<_>>(), &[]);
    snap::raw::Encoder::new().compress_vec(&request).unwrap()
}

async fn post(server: &Server, path: &str, content_type: &str, body: Vec<u8>) {
    let request = http_client().post(format!("{}{path}", server.url())).header("content-type", content_type);
    let answer = request.body(body).send().await.unwrap();
    assert!(answer.status().is_success(), "{path}: {}", answer.text().await.unwrap());
}
