//! Loki's ingestion policies in a running server.

use crate::harness::{Server, http_client};
use serde_json::json;

const LIMITS: &str = r#"max_global_streams_per_user: 4,
  policy_stream_mapping: {
    finance: [{selector: '{app=~"bank|tie"}', priority: 2}], old: [{selector: '{app=~"old|bank|tie"}', priority: 1}],
    audit: [{selector: '{app="tie"}', priority: 2}], few: [{selector: '{app="few"}'}], slow: [{selector: '{app="slow"}'}]},
  policy_enforced_labels: {'*': [app], finance: [owner], audit: [owner]},
  block_ingestion_policy_until: {old: 2099-01-01, slow: 2020-01-01},
  policy_override_limits: {
    few: {max_global_streams_per_user: 1, per_stream_rate_limit_burst: 100},
    slow: {ingestion_rate_mb: 0, ingestion_burst_size_mb: 0.001}, large: {ingestion_rate_mb: 10, ingestion_burst_size_mb: 10}}"#;

const DEFAULTS: &str = r#"distributor: {default_policy_stream_mappings: {
  large: [{selector: '{app="large"}'}], old: [{selector: '{app=~"old|bank|tie"}', priority: 9}]}}"#;

/// Pushes a line of `bytes` to each of `streams`, and checks the status and a part of the response.
async fn push(server: &Server, policy: &str, streams: &str, bytes: usize, (status, part): (u16, &str)) {
    let values = json!([[crate::harness::now_ns().to_string(), "x".repeat(bytes)]]);
    let labels = config::yaml::parse(&format!("[{streams}]")).unwrap();
    let all: Vec<_> =
        labels.as_array().unwrap().iter().map(|one| json!({"stream": one, "values": values})).collect();
    let request = http_client().post(format!("{}/loki/api/v1/push", server.url()));
    let request =
        request.header("content-type", "application/json").header("x-loki-ingestion-policy", policy);
    let response = request.body(json!({"streams": all}).to_string()).send().await.unwrap();
    let found = response.status();
    let text = response.text().await.unwrap();
    assert!(found == status && text.contains(part), "{policy} {streams}: {found} {text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn policies_enforce_labels_block_and_limit_their_streams() {
    let mut server = Server::with_limits(LIMITS);
    server.add_config(DEFAULTS);
    let rates = ["ingestion_rate_mb=0", "ingestion_burst_size_mb=0.001"];
    server.flags.extend(rates.map(|limit| format!("--set=limits_config.{limit}")));
    server.start().await;
    for (policy, streams, bytes, expected) in [
        ("", "{job: a}", 1, (400, "missing required labels 'app'")),
        ("", "{app: bank}", 1, (400, "(policy: 'finance')")),
        ("", "{app: tie}", 1, (400, "(policy: 'audit')")),
        ("", "{app: old}, {app: bank, owner: a}", 1, (260, "(policy: 'old') until '2099-01-01T00:00:00Z'")),
        ("old", "{app: other}", 1, (260, "blocked")),
        ("invented", "{app: old}", 1, (260, "blocked")),
        ("", "{app: few}", 1, (204, "")),
        ("", "{app: few, pod: b}", 1, (429, "maximum active stream limit")),
        ("large", "{app: few, pod: b}", 1, (429, "user: 'fake' (policy: 'few')")),
        ("", "{app: few}", 200, (429, "Per stream rate limit")),
        ("", "{app: slow}", 1040, (204, "")),
        ("", "{app: slow}", 100, (429, "for user fake, policy slow (limit: 0 ")),
        ("", "{app: large}, {app: shop}", 900, (429, "for user fake (limit: 0 ")),
        ("large", "{app: shop}", 900, (204, "")),
        ("", "{app: shop}", 800, (204, "")),
    ] {
        push(&server, policy, streams, bytes, expected).await;
    }
    for (name, labels, expected) in [
        ("loki_discarded_samples_total", r#"policy="old",reason="blocked_ingestion_policy""#, 3.0),
        ("loki_discarded_bytes_total", r#"policy="slow",reason="rate_limited""#, 100.0),
        ("loki_distributor_lines_received_total", r#"policy="finance""#, 2.0),
    ] {
        assert_eq!(server.metric(name, labels).await, expected, "{name} {labels}");
    }
    server.kill();
    server.start().await;
    push(&server, "", "{app: few, pod: b}", 1, (429, "maximum active stream limit")).await;
    let apps = server.get("/loki/api/v1/label/app/values", &[]).await;
    assert_eq!(apps, json!(["bank", "few", "large", "shop", "slow"]));
}
