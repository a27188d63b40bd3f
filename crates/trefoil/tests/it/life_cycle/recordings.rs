//! Downsampling and label aggregation of what a node exporter and an SDK really sent (`tests/fixtures/recorded_metrics`).

use super::bounds::{self, Function, Points, Thinning};
use super::deployment::{call, items};
use super::promql;
use crate::harness::{DAY, MINUTE, Server, TestClock, http_client, now_ns};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, MS_NS};
use reqwest::Method;
use serde_json::{Value, json};
use std::time::Duration;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/fixtures/recorded_metrics");

/// The labels that the aggregation removes.
const REMOVED: [&str; 3] = ["cpu", "device", "instance"];

/// The sum of a function over the series that a rewrite makes one, before that rewrite.
struct Original {
    query: String,
    function: Function,
    labels: Value,
    members: Vec<Points>,
    result: Points,
}

fn read(name: &str) -> Vec<u8> {
    zstd::decode_all(std::fs::File::open(format!("{FOLDER}/{name}")).unwrap()).unwrap()
}

/// The scrapes as a push in the JSON format of OTLP, which carries the declared types.
fn node_exporter_push(recording: &Value) -> Value {
    let metric = |series: &Value| {
        let labels = series["labels"].as_object().unwrap().iter();
        let attributes: Value =
            labels.map(|(key, value)| json!({"key": key, "value": {"stringValue": value}})).collect();
        let point = |(time_ms, value): (&Value, &Value)| json!({"timeUnixNano": (time_ms.as_i64().unwrap() * MS_NS).to_string(), "asDouble": value, "attributes": attributes});
        let points: Value = items(&recording["times_ms"]).zip(items(&series["values"])).map(point).collect();
        let kind = if series["type"] == "counter" { "sum" } else { "gauge" };
        json!({"name": series["name"], kind: {"aggregationTemporality": 2, "isMonotonic": true, "dataPoints": points}})
    };
    json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": Value::from_iter(items(&recording["series"]).map(metric))}]}]})
}

/// Evaluates the promised functions of the metric `name`, summed without the labels `removed`.
async fn originals(server: &Server, name: &str, removed: &[&str], steps_ns: [i64; 3]) -> Vec<Original> {
    let is_histogram = name == "db_client_operation_duration_seconds";
    let is_counter =
        is_histogram || ["_total", "_bucket", "_count", "_sum"].iter().any(|ending| name.ends_with(ending));
    let functions = if is_counter { &Function::OF_COUNTERS[..] } else { &Function::OF_GAUGES[..] };
    let mut series = promql::samples(server, name, steps_ns[0] - HOUR_NS, steps_ns[1] + HOUR_NS).await;
    for (labels, _) in &mut series {
        labels
            .as_object_mut()
            .unwrap()
            .retain(|label, _| label != "__name__" && !removed.contains(&label.as_str()));
    }
    let mut originals = Vec::new();
    for &function in functions {
        let sum = format!("sum without ({}) ({})", removed.join(", "), function.query(name));
        let query = if is_histogram { format!("histogram_count({sum})") } else { sum };
        for (labels, result) in promql::range(server, &query, steps_ns).await {
            let members =
                series.iter().filter(|(own, _)| *own == labels).map(|(_, samples)| samples.clone()).collect();
            originals.push(Original { query: query.clone(), function, labels, members, result });
        }
    }
    originals
}

/// Stores both recordings, lets the rule in `limits` rewrite them, and checks the bounds of `thinning`.
async fn rewrite(limits: &str, thinning: Thinning, removed: &[&str]) {
    let recording: Value = serde_json::from_slice(&read("node_exporter.json.zst")).unwrap();
    let first_ns = recording["times_ms"][0].as_i64().unwrap() * MS_NS;
    let start_ns = (first_ns / (5 * MINUTE_NS) + 1) * 5 * MINUTE_NS;
    let steps_ns = [start_ns, start_ns + HOUR_NS, 3 * MINUTE_NS];
    let clock = TestClock::start();
    clock
        .advance_in_steps(
            Duration::from_nanos((first_ns + 3 * DAY_NS - now_ns()).max(0) as u64),
            Duration::MAX,
        )
        .await;
    let mut server = Server::with_limits(limits);
    server.start().await;
    call(&server, Method::POST, "/otlp/v1/metrics", &[], &node_exporter_push(&recording)).await;
    let push = http_client()
        .post(format!("{}/otlp/v1/metrics", server.url()))
        .header("content-type", "application/x-protobuf");
    assert_eq!(push.body(read("sdk.pb.zst")).send().await.unwrap().status(), 200);

    let names = server.get("/prometheus/api/v1/label/__name__/values", &[("start", "0")]).await;
    let mut before = Vec::new();
    for name in items(&names).map(|name| name.as_str().unwrap()).filter(|name| *name != "target_info") {
        before.extend(originals(&server, name, removed, steps_ns).await);
    }
    server.flush().await;
    clock.advance_in_steps(DAY, DAY).await;
    clock.advance_in_steps(30 * MINUTE, 10 * MINUTE).await;

    let mut changed = 0;
    for originals in before.chunk_by(|one, next| one.query == next.query) {
        let results = promql::range(&server, &originals[0].query, steps_ns).await;
        for Original { query, function, labels, members, result } in originals {
            let (_, after) = results
                .iter()
                .find(|(own, _)| own == labels)
                .unwrap_or_else(|| panic!("{query} has lost {labels}"));
            bounds::check(thinning, *function, members, result, after)
                .unwrap_or_else(|problem| panic!("{query} {labels}: {problem}"));
            changed += usize::from(!bounds::are_equal(result, after));
        }
    }
    let range = [("metrics", "node_load1"), ("start", &start_ns.to_string()), ("dry_run", "true")];
    let dry_run = call(&server, Method::POST, "/trefoil/api/v1/deletes", &range, &Value::Null).await;
    assert!(dry_run["warnings"].to_string().contains("exact only to the interval"), "{dry_run}");
    assert!(changed * 4 > before.len(), "only {changed} of {} results show a rewrite", before.len());
}

#[tokio::test]
async fn downsampled_recordings_stay_within_the_bounds() {
    rewrite("downsampling: [{after: 1d, interval: 5m}]", Thinning::Downsampling(5 * MINUTE_NS), &[]).await;
}

#[tokio::test]
async fn aggregated_recordings_stay_within_the_bounds() {
    let limits =
        format!("label_aggregation: [{{selector: '{{__name__=~\".+\"}}', after: 1d, without: {REMOVED:?}}}]");
    rewrite(&limits, Thinning::Aggregation(MINUTE_NS), &REMOVED).await;
}
