//! Lists of labels are those of their time range: in heads, in blocks and in label summaries.

use crate::harness::{Server, http_client};
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use serde_json::{Value, json};

/// 2026-03-01T00:00:00Z.
const START_NS: i64 = 1_772_323_200 * SECOND_NS;
/// Days with a line and a sample. Between them is a week without rows.
const DAYS: [std::ops::Range<i64>; 2] = [0..12, 19..22];

fn days() -> impl Iterator<Item = i64> {
    DAYS.into_iter().flatten()
}

/// Writes a line and a sample at noon of `day`. Their label `pod` and the name of another label tell the day.
async fn write(server: &Server, day: i64) {
    let ts_ns = (START_NS + day * DAY_NS + 12 * HOUR_NS).to_string();
    let pod = format!("pod{day:02}");
    let name = format!("day{day:02}");
    let stream = json!({"stream": {"pod": pod, &name: "x"}, "values": [[ts_ns, "started"]]});
    server.push(&json!({"streams": [stream]})).await;
    let attributes =
        json!([{"key": "pod", "value": {"stringValue": pod}}, {"key": name, "value": {"stringValue": "x"}}]);
    let point = json!({"timeUnixNano": ts_ns, "asDouble": 1, "attributes": attributes});
    let metrics = json!([{"name": "up", "gauge": {"dataPoints": [point]}}]);
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
    let request = http_client().post(format!("{}/otlp/v1/metrics", server.url()));
    let answer = request.header("content-type", "application/json").body(body.to_string()).send().await;
    assert_eq!(answer.unwrap().status(), 200);
}

/// The days that the names of labels tell from day `from` to before day `to`. The values of `pod` must tell the same.
async fn listed_days(server: &Server, api: &str, (from, to): (i64, i64)) -> Vec<i64> {
    let [start, end] = [from, to].map(|day| ((START_NS + day * DAY_NS) / SECOND_NS).to_string());
    let range = [("start", &*start), ("end", &*end)];
    let days = |list: Value, prefix: &str| -> Vec<i64> {
        let texts = list.as_array().into_iter().flatten().filter_map(Value::as_str);
        texts.filter_map(|text| text.strip_prefix(prefix)?.parse().ok()).collect()
    };
    let of_names = days(server.get(&format!("{api}/labels"), &range).await, "day");
    assert_eq!(days(server.get(&format!("{api}/label/pod/values"), &range).await, "pod"), of_names);
    of_names
}

async fn check(server: &Server) {
    for (from, to) in [(0, 22), (2, 11), (1, 20), (5, 6), (12, 19)] {
        let within =
            |margin| days().filter(|day| (from - margin..to + margin).contains(day)).collect::<Vec<_>>();
        assert_eq!(listed_days(server, "/prometheus/api/v1", (from, to)).await, within(0), "{from} to {to}");
        // Loki's lists include the day before and after a range that has lines.
        let expected = if within(0).is_empty() { Vec::new() } else { within(1) };
        assert_eq!(listed_days(server, "/loki/api/v1", (from, to)).await, expected, "{from} to {to}");
    }
}

/// A server that writes no lines of its own, and compacts only on request.
async fn quiet_server() -> Server {
    let mut server = Server::with_limits("reject_old_samples: false");
    server.add_config("compactor: {compaction_interval: 0s}\ntrefoil: {audit_tenant: ''}\n");
    server.start().await;
    server
}

/// Has key indexes written, and starts the server again with empty caches.
async fn index(server: &mut Server) {
    let answer = http_client().post(format!("{}/compact", server.url())).send().await.unwrap();
    assert_eq!(answer.status(), 204);
    server.kill();
    server.start().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn summaries_list_the_labels_of_the_range() {
    let mut server = quiet_server().await;
    for day in days() {
        write(&server, day).await;
        server.flush().await;
    }
    check(&server).await;
    index(&mut server).await;
    // Without the blocks, only summaries can answer.
    let blocks = server.data().join("bucket").join(model::Tenant::single().as_str());
    let away = server.dir().join("away");
    std::fs::rename(&blocks, &away).unwrap();
    for api in ["/prometheus/api/v1", "/loki/api/v1"] {
        assert_eq!(listed_days(&server, api, (0, 22)).await, days().collect::<Vec<_>>(), "{api}");
    }
    std::fs::rename(&away, &blocks).unwrap();
    check(&server).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_rows_beside_new_ones_add_no_labels_to_the_days_between() {
    let mut server = quiet_server().await;
    for day in days() {
        write(&server, day).await;
        write(&server, 100 + day).await;
        // The last rows stay in the heads for the first check.
        if day < 11 {
            server.flush().await;
        }
    }
    check(&server).await;
    server.flush().await;
    check(&server).await;
    index(&mut server).await;
    check(&server).await;
}
