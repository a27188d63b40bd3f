//! A small incident from the push to its findings and errors, by HTTP, tools, the command line and a file.

mod laws;
pub mod queries;
mod sharing;

use crate::harness::{DAY, Server, TestClock, now_ns, run, run_on, trefoil};
use crate::incident_file::Viewer;
use crate::mcp_tools::check_answer;
use crate::shop_incident::{PASSWORD, call_tool, send};
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use reqwest::Method;
use serde_json::{Value, json};

const STACK_TRACE: &str = "java.lang.IllegalStateException: pool exhausted\n\
    \tat com.shop.Pool.take(Pool.java:41)\n\tat com.shop.Payment.charge(Payment.java:12)";

fn attribute(key: &str, value: &str) -> Value {
    json!({"key": key, "value": {"stringValue": value}})
}

fn resource(service: &str) -> Value {
    json!({"attributes": [attribute("service.name", service)]})
}

/// Status and body of the answer to `path` below `/trefoil/api/v1`.
async fn ask(server: &Server, method: Method, path: &str, body: Value) -> (u16, Value) {
    send(method, &format!("{}/trefoil/api/v1/{path}", server.url()), "", &body).await
}

async fn get(server: &Server, path: &str) -> Value {
    let (status, answer) = ask(server, Method::GET, path, Value::Null).await;
    assert_eq!(status, 200, "{path}: {answer}");
    answer
}

/// Pushes half an hour in which `web` calls `payment`, which fails in the last six minutes.
async fn push_incident(server: &Server) {
    let now_ns = now_ns();
    let mut of_web = Vec::new();
    let mut of_payment = Vec::new();
    let mut lines = Vec::new();
    for number in (1..=450_i64).rev() {
        let start_ns = now_ns - number * 4 * SECOND_NS;
        let fails = now_ns - start_ns < 6 * MINUTE_NS;
        let trace = format!("{number:032x}");
        // Each span is the child of the one whose depth is one less.
        let span = |depth: i64, kind: u8| {
            let parent = if depth > 1 { format!("{:016x}", number * 4 + depth - 1) } else { String::new() };
            json!({
                "traceId": trace, "spanId": format!("{:016x}", number * 4 + depth), "parentSpanId": parent,
                "name": "POST /pay", "kind": kind, "status": {"code": if fails { 2 } else { 0 }},
                "startTimeUnixNano": (start_ns + depth * MS_NS).to_string(),
                "endTimeUnixNano": (start_ns + (30 - depth) * MS_NS).to_string(),
            })
        };
        of_web.extend([span(1, 2), span(2, 3)]);
        of_payment.push(span(3, 2));
        let mut line =
            json!({"timeUnixNano": start_ns.to_string(), "traceId": trace, "severityText": "INFO"});
        line["body"] = json!({"stringValue": if fails { "charge failed" } else { "charged" }});
        if fails {
            line["severityText"] = "ERROR".into();
            line["attributes"] = json!([
                attribute("exception.type", "java.lang.IllegalStateException"),
                attribute("exception.message", &format!("pool exhausted password={PASSWORD}")),
                attribute("exception.stacktrace", STACK_TRACE),
            ]);
        }
        lines.push(line);
    }
    let spans = [("web", of_web), ("payment", of_payment)]
        .map(|(service, spans)| json!({"resource": resource(service), "scopeSpans": [{"spans": spans}]}));
    let lines = json!([{"resource": resource("payment"), "scopeLogs": [{"logRecords": lines}]}]);
    for (path, body) in
        [("traces", json!({"resourceSpans": spans})), ("logs", json!({"resourceLogs": lines}))]
    {
        let (status, answer) =
            send(Method::POST, &format!("{}/otlp/v1/{path}", server.url()), "", &body).await;
        assert!(status < 300, "{path}: {answer}");
    }
}

async fn tools_name_the_cause(server: &Server, error_id: &str) {
    for (name, arguments, place, expected) in [
        ("findings", json!({"service": "web"}), "/findings/0/service", "payment"),
        ("overview", json!({}), "/findings/0/service", "payment"),
        ("evidence", json!({"service": "web", "since": "5m"}), "/finding/service", "payment"),
        ("evidence", json!({"service": "payment"}), "/exceptions/0/id", error_id),
        ("errors", json!({"id": error_id}), "/stackTrace", STACK_TRACE),
    ] {
        let answer = call_tool(&server.url(), "", name, &arguments).await;
        assert_eq!(answer.pointer(place), Some(&json!(expected)), "{name} {arguments}: {answer}");
        let fields = check_answer(name, &answer);
        assert!(name != "findings" || fields.contains("findings.findings.evidence.query"), "{answer}");
    }
}

/// The file of `web` has no line of `payment`, and that of `payment` has lost its secret.
async fn files_name_the_cause(server: &Server) {
    let dir = tempfile::tempdir().unwrap();
    for service in ["web", "payment"] {
        let file = dir.path().join(service);
        run(trefoil(&["incident", service, "--addr", &server.url(), "--since", "20m", "--output"]).arg(&file));
        let opened = Viewer::start(&file);
        let answer = opened.get("findings").await;
        assert_eq!(answer["findings"][0]["service"], "payment", "{answer}");
        assert!(!answer.to_string().contains(PASSWORD), "{answer}");
        let out = run(&mut trefoil(&["diagnose", "--addr", &opened.url])).out;
        assert!(out.contains("Now\n  1. ") && out.contains("saved with this file"), "{out}");
    }
}

async fn wrong_requests_are_refused(server: &Server) {
    for (method, path, body, status, text) in [
        (Method::GET, "findings?start=4000000000&end=4000000600", Value::Null, 400, "lies in the future"),
        (Method::GET, "findings?start=noon", Value::Null, 400, "'start'"),
        (Method::GET, "errors?state=done", Value::Null, 400, "done"),
        (Method::GET, "errors/0000000000000001", Value::Null, 404, "0000000000000001"),
        (Method::PUT, "errors/0000000000000001/state", json!({"state": "done"}), 400, "must be resolved"),
        (Method::PUT, "findings/expected/a", json!({"comment": 1}), 400, "JSON"),
    ] {
        let answer = ask(server, method, path, body).await;
        assert!(answer.0 == status && answer.1.to_string().contains(text), "{path}: {answer:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_incident_is_diagnosed_and_marks_outlive_a_restart() {
    let mut server = Server::new("");
    server.start().await;
    push_incident(&server).await;
    let answer = get(&server, "findings").await;
    let first = &answer["findings"][0];
    assert_eq!(
        json!([first["service"], first["section"], first["affected"]]),
        json!(["payment", "now", ["web"]]),
        "{answer}"
    );
    let errors = get(&server, "errors?service=payment&search=exhausted").await;
    let group = &errors["errors"][0];
    assert_eq!(json!([group["count"], group["state"]]), json!([89, "unresolved"]), "{errors}");
    let finding_id = first["id"].as_str().unwrap();
    let error_id = group["id"].as_str().unwrap();
    let out = run_on(&server, &["diagnose", "--service", "web"]);
    assert!(out.contains("Affected: web") && out.contains(finding_id), "{out}");
    assert_eq!(get(&server, "findings?service=other").await["findings"], json!([]));
    tools_name_the_cause(&server, error_id).await;
    files_name_the_cause(&server).await;
    wrong_requests_are_refused(&server).await;

    let expected = format!("findings/expected/{finding_id}");
    let state = format!("errors/{error_id}/state");
    assert_eq!(ask(&server, Method::PUT, &expected, json!({"comment": "a drill"})).await.0, 204);
    assert_eq!(ask(&server, Method::PUT, &state, json!({"state": "ignored"})).await.0, 204);
    let backup = server.dir().join("backup");
    run(trefoil(&["backup", "--config.file"]).arg(server.config()).arg(&backup));
    assert!(backup.join("marks").is_dir());
    server.kill();
    server.start().await;
    assert_eq!(get(&server, "findings/expected").await["expected"][0]["comment"], "a drill");
    let answer: Value = serde_json::from_str(&run_on(&server, &["diagnose", "-o", "json"])).unwrap();
    let marked = answer["findings"].as_array().unwrap().iter().find(|one| one["id"] == finding_id).unwrap();
    assert_eq!(json!([marked["isExpected"], marked["section"]]), json!([true, "worth_a_look"]));
    assert_eq!(get(&server, "errors?state=ignored").await["errors"][0]["id"], error_id);

    assert_eq!(ask(&server, Method::DELETE, &expected, Value::Null).await.0, 204);
    assert_eq!(ask(&server, Method::PUT, &state, json!({"state": "unresolved"})).await.0, 204);
    assert_eq!(get(&server, "findings").await["findings"][0]["section"], "now");
    assert_eq!(get(&server, &format!("errors/{error_id}")).await["state"], "unresolved");
}

#[tokio::test]
async fn an_incident_is_in_the_present_only_until_time_has_passed() {
    let clock = TestClock::start();
    let mut server = Server::with_defaults();
    server.start().await;
    clock.advance_in_steps(100 * DAY, 100 * DAY).await;
    push_incident(&server).await;
    let first = get(&server, "findings").await["findings"][0].take();
    assert_eq!(json!([first["service"], first["section"]]), json!(["payment", "now"]));
    clock.advance_in_steps(2 * DAY, DAY).await;
    assert_eq!(get(&server, "findings").await["findings"], json!([]));
}
