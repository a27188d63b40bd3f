//! Rules that fire too often: how often they have fired, and what a longer `for` would have changed.

use crate::harness::{Server, http_client, run_on};
use model::{LabelsRef, OwnStream, RowColumns, RowRef, Signal, Stream, Tenant};
use serde_json::json;

const MINUTE_NS: i64 = 60_000_000_000;

/// Minutes of the history.
const MINUTES: i64 = 180;

/// Whether requests were slow in a minute: for two minutes in each half hour, and once for a quarter of an hour.
fn is_slow(minute: i64) -> bool {
    matches!(minute % 30, 5 | 6) || (72..87).contains(&minute)
}

/// The cells of the row that begins with `title`.
fn row<'a>(table: &'a str, title: &str) -> Vec<&'a str> {
    let rest = table.lines().find_map(|line| line.strip_prefix(title)).unwrap_or_else(|| panic!("{table}"));
    rest.split_whitespace().collect()
}

/// Stores `changes` of the alert `Slow` before the start of `server`, as its ruler would have. No client can write the history.
async fn store_history(server: &Server, changes: &[(i64, &str)]) {
    let text =
        |(_, state): &(i64, &str)| json!({"state": state, "labels": {"alertname": "Slow"}}).to_string();
    let texts: Vec<String> = changes.iter().map(text).collect();
    let rows = changes.iter().zip(&texts).map(|((ts_ns, _), text)| RowRef {
        ts_ns: *ts_ns,
        body: text.as_bytes(),
        metadata: LabelsRef::EMPTY,
    });
    let streams = vec![(Stream::new(OwnStream::AlertHistory.labels()).into(), RowColumns::from_rows(rows))];
    let tenant = Tenant::single();
    let now_ns = crate::harness::now_ns();
    let (_, block) = store::block::build(tenant.clone(), Signal::Line, streams, now_ns..=now_ns).unwrap();
    let mut config = config::Config::for_tests();
    config.common.path_prefix = server.data().display().to_string();
    let bucket = bucket::Bucket::open(&config, &base::metrics::Registry::default()).unwrap();
    store::import_blocks(&bucket, &tenant, &[block]).await.unwrap();
}

#[tokio::test]
async fn a_longer_time_keeps_short_alerts_quiet() {
    let mut server = Server::new("");
    server.add_config("alertmanager: {webhook_url: 'http://127.0.0.1:9/'}\n");
    let last_ns = crate::harness::now_ns() / MINUTE_NS * MINUTE_NS;
    let time_ns = |minute: i64| last_ns - (MINUTES - 1 - minute) * MINUTE_NS;
    let changes = [(10, "firing"), (12, "resolved"), (20, "firing"), (50, "resolved"), (60, "firing")];
    store_history(&server, &changes.map(|(minute, state)| (time_ns(minute), state))).await;
    server.start().await;
    let points = (0..MINUTES).map(|minute| {
        json!({"timeUnixNano": time_ns(minute).to_string(), "asDouble": if is_slow(minute) { 9.5 } else { 0.1 }})
    });
    let metrics = json!([{"name": "latency", "gauge": {"dataPoints": points.collect::<Vec<_>>()}}]);
    let body = json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": metrics}]}]});
    let rules = json!({"name": "g", "interval": "1m", "rules": [{"alert": "Slow", "expr": "latency > 5"}]});
    for (path, content, body) in [
        ("/otlp/v1/metrics", "application/json", body),
        ("/prometheus/config/v1/rules/n", "application/yaml", rules),
    ] {
        let request = http_client().post(format!("{}{path}", server.url()));
        let answer = request.header("content-type", content).body(body.to_string()).send().await.unwrap();
        assert!(answer.status().is_success(), "{}", answer.text().await.unwrap());
    }

    let table = run_on(&server, &["rules", "replay", "Slow", "--for", "5m", "--since", "3h"]);
    assert_eq!(row(&table, "alerts "), ["7", "1"], "{table}");
    assert_eq!(row(&table, "of them over within 5 minutes"), ["6", "0"], "{table}");
    assert_eq!(row(&table, "messages"), ["14", "2"], "{table}");
    assert_eq!((table.matches("does not fire").count(), table.matches(" later").count()), (6, 1), "{table}");
    let higher = run_on(&server, &["rules", "replay", "Slow", "--threshold", "9.9", "--since", "3h"]);
    assert_eq!(row(&higher, "alerts "), ["7", "0"], "{higher}");

    let table = run_on(&server, &["rules", "noise"]);
    assert_eq!(row(&table, "Slow")[..3], ["3", "1", "0"], "{table}");
}
