//! Alerts about errors: the rule for new and returning ones, and exceptions in the evidence.

use crate::alerts::webhook;
use crate::harness::{Server, TestClock, wait_for};
use crate::mcp_tools::check_answer;
use crate::shop_incident::{call_tool, send};
use base::unit::{MS_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};

const RULES: &str = r#"
groups:
- name: g
  interval: 1s
  rules:
  - {alert: NewError, expr: 'trefoil_new_errors{service="cart"}'}
  - {alert: Misused, expr: trefoil_new_errors > 0}
  - {alert: Broken, expr: 'sum by (service_name) (count_over_time({service_name="stock"} |= "broken" [10m])) > 0'}
"#;

async fn start(more: &str) -> Server {
    let mut server = Server::new("");
    let rules = server.dir().join("rules.yaml");
    std::fs::write(&rules, RULES).unwrap();
    server.add_config(&format!("rule_files: ['{}']\n{more}", rules.display()));
    server.start().await;
    server
}

fn ago_ns(seconds: i64) -> i64 {
    crate::harness::now_ns() - seconds * SECOND_NS
}

/// A line from `seconds` ago with an exception of the type `kind` in its attributes.
fn exception(seconds: i64, kind: &str) -> Value {
    let metadata = json!({"exception_type": kind, "exception_message": "certificate expired"});
    json!([ago_ns(seconds).to_string(), "level=error msg=\"request failed\"", metadata])
}

async fn push(server: &Server, service: &str, lines: &[Value]) {
    server.push(&json!({"streams": [{"stream": {"service_name": service}, "values": lines}]})).await;
}

/// Waits until `count` alerts called `name` fire and have their evidence.
async fn firing(server: &Server, name: &str, count: usize) -> Vec<Value> {
    wait_for(&format!("{count} alerts {name}"), async || {
        let mut alerts = server.get("/prometheus/api/v1/alerts", &[]).await["alerts"].as_array()?.clone();
        alerts.retain(|alert| alert["labels"]["alertname"] == name);
        let has_evidence = |alert: &Value| alert["annotations"]["evidence"].is_string();
        (alerts.len() == count && alerts.iter().all(has_evidence)).then_some(alerts)
    })
    .await
}

async fn set_state(server: &Server, id: &str, state: &str) {
    let url = format!("{}/trefoil/api/v1/errors/{id}/state", server.url());
    assert_eq!(send(Method::PUT, &url, "", &json!({"state": state})).await.0, 204);
}

#[tokio::test]
async fn an_error_rings_when_it_is_new_and_when_it_returns() {
    let _clock = TestClock::start();
    let (url, mut messages) = webhook().await;
    let server = start(&format!("alertmanager: {{webhook_url: '{url}'}}\n")).await;
    for service in ["other", "cart"] {
        let lines = [exception(1800, "OldError"), exception(60, "OldError"), exception(50, "TlsError")];
        push(&server, service, &lines).await;
    }
    let alert = firing(&server, "NewError", 1).await.remove(0);
    let labels = &alert["labels"];
    let annotations = &alert["annotations"];
    let id = labels["error_id"].as_str().unwrap();
    assert_eq!([&labels["service"], &labels["reason"]], ["cart", "new"]);
    assert_eq!(annotations["summary"], "New error in cart: TlsError: certificate expired");
    assert!(
        annotations["error_url"].as_str().unwrap().ends_with(&format!("/ui/errors?id={id}&service=cart"))
    );
    let evidence = annotations["evidence"].as_str().unwrap();
    assert!(evidence.contains("\"TlsError: certificate expired\" began at "), "{evidence}");
    assert_eq!(annotations["evidence_url"], annotations["error_url"]);
    let message = wait_for("notification", async || messages.try_recv().ok()).await;
    assert_eq!(message["commonAnnotations"]["error_title"], "TlsError: certificate expired", "{message}");
    let rules = server.get("/prometheus/api/v1/rules", &[]).await.to_string();
    assert_eq!(rules.matches("only as the whole expression").count(), 1, "{rules}");

    set_state(&server, id, "resolved").await;
    firing(&server, "NewError", 0).await;
    push(&server, "cart", &[exception(-1, "TlsError")]).await;
    let labels = firing(&server, "NewError", 1).await.remove(0)["labels"].take();
    assert_eq!([&labels["error_id"], &labels["reason"]], [id, "regressed"]);

    set_state(&server, id, "ignored").await;
    firing(&server, "NewError", 0).await;
}

#[tokio::test]
async fn a_first_rule_fires_for_an_error_from_before_the_start_and_a_merge_ends_an_alert() {
    let _clock = TestClock::start();
    let server = start("").await;
    let line =
        |seconds, status: u16| json!([ago_ns(seconds).to_string(), format!("ERROR answered HTTP {status}")]);
    // Earlier releases have one group for both.
    push(&server, "cart", &[line(1800, 401), line(60, 429)]).await;
    let alert = firing(&server, "NewError", 1).await.remove(0);
    assert_eq!(alert["annotations"]["error_title"], "answered HTTP 429");

    let errors = format!("{}/trefoil/api/v1/errors", server.url());
    let old = send(Method::GET, &format!("{errors}?search=401"), "", &Value::Null).await.1;
    let url = format!("{errors}/{}/merge", old["errors"][0]["id"].as_str().unwrap());
    assert_eq!(send(Method::POST, &url, "", &json!({"ids": [alert["labels"]["error_id"]]})).await.0, 204);
    firing(&server, "NewError", 0).await;
    assert_eq!(send(Method::DELETE, &url, "", &Value::Null).await.0, 204);
    assert_eq!(firing(&server, "NewError", 1).await[0]["labels"], alert["labels"]);
}

#[tokio::test]
async fn an_error_that_is_known_in_staging_rings_in_production_with_its_place() {
    let server = start("").await;
    let stream = |env: &str, lines: &[Value]| {
        let labels =
            json!({"service_name": "cart", "k8s_namespace_name": "shop", "cluster": "eu", "env": env});
        json!({"stream": labels, "values": lines})
    };
    let streams = [
        stream("staging", &[exception(1800, "TlsError"), exception(60, "TlsError")]),
        stream("production", &[exception(1800, "OldError"), exception(50, "TlsError")]),
    ];
    server.push(&json!({"streams": streams})).await;
    let alert = firing(&server, "NewError", 1).await.remove(0);
    let place = ["namespace", "cluster", "environment"].map(|name| &alert["labels"][name]);
    assert_eq!(place, ["shop", "eu", "production"]);
    let summary = "New error in cart (production): TlsError: certificate expired";
    assert_eq!(alert["annotations"]["summary"], summary);

    let answer = call_tool(&server.url(), "", "errors", &json!({"id": alert["labels"]["error_id"]})).await;
    assert!(check_answer("errors", &answer).contains("errors.errors.place"), "{answer}");
    assert!(answer["errors"][0]["place"].as_str().unwrap().contains("environment=production"), "{answer}");
}

#[tokio::test]
async fn evidence_quotes_a_new_exception_of_span_events_and_no_usual_one() {
    let server = start("").await;
    let usual: Vec<_> = (1..40).map(|step| exception(30 * step, "UsualError")).collect();
    push(&server, "stock", &usual).await;
    let attribute = |key: &str, text: &str| json!({"key": key, "value": {"stringValue": text}});
    let start_ns = ago_ns(5).to_string();
    let end_ns = (ago_ns(5) + MS_NS).to_string();
    let attributes = [attribute("exception.type", "KeyError"), attribute("exception.message", "no shelf")];
    let span = json!({
        "traceId": "1".repeat(32), "spanId": "2".repeat(16), "name": "list", "kind": 2, "status": {"code": 2},
        "startTimeUnixNano": start_ns, "endTimeUnixNano": end_ns,
        "events": [{"name": "exception", "timeUnixNano": end_ns, "attributes": attributes}],
    });
    let resource = json!({"attributes": [attribute("service.name", "stock")]});
    let body = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]});
    assert_eq!(send(Method::POST, &format!("{}/otlp/v1/traces", server.url()), "", &body).await.0, 200);
    // The first diagnosis of a process is slow, and the evidence of an alert has only three seconds.
    call_tool(&server.url(), "", "findings", &json!({})).await;
    push(&server, "stock", &[json!([end_ns, "broken"])]).await;
    let evidence = firing(&server, "Broken", 1).await[0]["annotations"]["evidence"].to_string();
    assert!(evidence.contains("stock throws \\\"KeyError: no shelf\\\" more often"), "{evidence}");
}
