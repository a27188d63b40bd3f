//! Rules see lines and spans that arrive long after their timestamps.

use crate::harness::{Server, TestClock, http_client, now_ns, wait_for};
use base::unit::{HOUR_NS, MINUTE_NS};
use serde_json::{Value, json};
use std::time::Duration;

const RULES: &str = r#"
groups:
- name: g
  interval: 20s
  rules:
  - {alert: Slow, expr: '{ duration > 1h } | count_over_time() by (resource.service.name) > 0'}
  - {alert: SlowInJoin, expr: 'sum_over_time(traceql({ duration > 1h } | count_over_time())[5m:1m]) > 0'}
  - {alert: Panic, expr: 'sum by (app) (count_over_time({app="shop"} |= "panic" [1m])) > 0'}
"#;

const TRACE_ID: &str = "5f3c0000000000000000000000000001";

/// Waits until an alert called `name` fires, and returns its evidence.
async fn evidence(server: &Server, clock: &TestClock, name: &str) -> String {
    wait_for(&format!("the alert {name}"), async || {
        let alerts = server.get("/prometheus/api/v1/alerts", &[]).await;
        let is_wanted = |alert: &&Value| alert["labels"]["alertname"] == name && alert["state"] == "firing";
        let found = alerts["alerts"].as_array()?.iter().find(is_wanted);
        let evidence = found.and_then(|alert| alert["annotations"]["evidence"].as_str());
        if found.is_none() {
            clock.advance(Duration::from_secs(1)).await;
        }
        evidence.map(str::to_owned)
    })
    .await
}

#[tokio::test]
async fn late_events_fire_with_their_evidence_also_after_a_flush_and_a_restart() {
    let clock = TestClock::start();
    let mut server = Server::new("");
    let rules = server.dir().join("rules.yaml");
    std::fs::write(&rules, RULES).unwrap();
    server.add_config(&format!("rule_files: ['{}']", rules.display()));
    server.start().await;
    clock.advance(Duration::from_secs(21)).await;

    let span = json!({
        "traceId": TRACE_ID, "spanId": "0000000000000001", "name": "export", "kind": 2,
        "startTimeUnixNano": (now_ns() - 3 * HOUR_NS).to_string(), "endTimeUnixNano": now_ns().to_string(),
    });
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "reports"}}]});
    let body = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]});
    let request =
        http_client().post(format!("{}/v1/traces", server.url())).header("content-type", "application/json");
    request.body(body.to_string()).send().await.unwrap().error_for_status().unwrap();
    for name in ["Slow", "SlowInJoin"] {
        let evidence = evidence(&server, &clock, name).await;
        assert!(evidence.contains(TRACE_ID), "{name}: {evidence}");
    }

    let line = json!([(now_ns() - 40 * MINUTE_NS).to_string(), "panic: the cart is nil"]);
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [line]}]})).await;
    server.flush().await;
    server.terminate().await;
    clock.advance(Duration::from_secs(50)).await;
    server.start().await;
    let evidence = evidence(&server, &clock, "Panic").await;
    assert!(evidence.contains("the cart is nil"), "{evidence}");
}
