//! A server without rules says that span metrics have reached their limit.

use crate::alerts::webhook;
use crate::harness::{MINUTE, Server, TestClock, http_client, now_ns, wait_for};
use serde_json::json;
use std::time::Duration;

const STEP: Duration = Duration::from_secs(30);

async fn push_span(server: &Server, name: &str) {
    let time = now_ns().to_string();
    let span = json!({
        "traceId": format!("{:032x}", now_ns()), "spanId": format!("{:016x}", 1), "name": name,
        "startTimeUnixNano": time, "endTimeUnixNano": time,
    });
    let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
    let body = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]});
    let request = http_client().post(format!("{}/v1/traces", server.url()));
    let answer = request.header("content-type", "application/json").body(body.to_string()).send().await;
    assert_eq!(answer.unwrap().status(), 200);
}

#[tokio::test]
async fn an_alert_fires_while_span_metrics_are_at_their_limit() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    let (webhook_url, mut notifications) = webhook().await;
    server.add_config(&format!(
        "limits_config: {{metrics_generator_max_active_series: 19}}\nalertmanager: {{webhook_url: '{webhook_url}'}}\n"
    ));
    server.start().await;
    push_span(&server, "first").await;
    clock.advance_in_steps(2 * MINUTE, STEP).await;
    assert_eq!(server.get_as("fake", "/alertmanager/api/v2/alerts").await, Ok(json!([])));

    push_span(&server, "second").await;
    clock.advance_in_steps(2 * MINUTE, STEP).await;
    let firing = wait_for("the alert", async || notifications.try_recv().ok()).await;
    assert_eq!(firing["status"], "firing");
    assert_eq!(firing["commonLabels"]["alertname"], "TrefoilSpanMetricsLimitReached");
    assert!(server.log_tail().contains("span metrics have reached their limit"), "{}", server.log_tail());

    clock.advance_in_steps(25 * MINUTE, MINUTE).await;
    let resolved = wait_for("its end", async || notifications.try_recv().ok()).await;
    assert_eq!(resolved["status"], "resolved");
}
