//! Detail on demand: a real agent keeps debug lines and unsampled spans, and sends them when a cluster asks.

use crate::harness::{Agent, Server, free_ports, http_client, wait_for};
use crate::shop_incident::send;
use base::Clock;
use reqwest::Method;
use serde_json::{Value, json};
use std::io::Write as _;
use std::path::Path;

const DETAIL: &str = "/trefoil/api/v1/detail";
const APPS: [&str; 4] = ["clicked", "queried", "alerting", "untouched"];

/// An agent of the tenant `a`, which also sends a file as `b`. It samples no traces, and removes a secret from spans after that.
fn agent_config(folder: &Path, node: &Server, otlp_port: u16) -> Value {
    let job = |name: &str, app: &str, stages: Value| {
        let labels = json!({"app": app, "__path__": folder.join(name)});
        json!({"job_name": name, "static_configs": [{"labels": labels}], "pipeline_stages": stages})
    };
    let mut jobs: Vec<Value> = APPS.iter().map(|app| job(app, app, json!([]))).collect();
    jobs.push(job("of-b", "clicked", json!([{"tenant": {"value": "b"}}])));
    json!({
        "server": {"disable": true},
        "disk_buffer": {"directory": folder.join("outbox")},
        "detail": {"enabled": true},
        "clients": [{"name": "main", "url": node.url(), "tenant_id": "a", "batchwait": "50ms", "report_interval": "200ms"}],
        "scrape_configs": jobs,
        "otlp": {"http_port": otlp_port, "sampling": {"percent": 0, "decision_wait": "100ms"}, "send_to": ["hide"]},
        "processors": [{
            "name": "hide", "send_to": ["main"],
            "type": "attributes", "settings": {"actions": [{"key": "password", "action": "delete"}]},
        }],
    })
}

fn write_line(file: &Path, line: &str) {
    writeln!(std::fs::OpenOptions::new().create(true).append(true).open(file).unwrap(), "{line}").unwrap();
}

fn trace_id(number: u8) -> String {
    format!("{number:032x}")
}

async fn send_span(otlp_port: u16, number: u8, service: &str, status: u8) {
    let text = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
    let now_ns = Clock::System.now_ns().to_string();
    let span = json!({
        "traceId": trace_id(number), "spanId": "00000000000000a1", "name": "pay", "status": {"code": status},
        "startTimeUnixNano": now_ns, "endTimeUnixNano": now_ns, "attributes": [text("password", "hunter2"), text("card", "visa")],
    });
    let resource = json!({"attributes": [text("service.name", service)]});
    let body = json!({"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": [span]}]}]});
    let post = http_client().post(format!("http://127.0.0.1:{otlp_port}/v1/traces"));
    let answer = post.header("content-type", "application/json").body(body.to_string()).send().await.unwrap();
    assert_eq!(answer.status(), 200);
}

async fn trace(node: &Server, number: u8) -> Option<String> {
    let found = node.get_as("a", &format!("/api/traces/{}", trace_id(number))).await;
    found.ok().map(|trace| trace.to_string())
}

async fn query(node: &Server, tenant: &str, query: &str) -> Value {
    let url = reqwest::Url::parse_with_params("http://node/", [("query", query)]).unwrap();
    node.get_as(tenant, &format!("/loki/api/v1/query_range?{}", url.query().unwrap())).await.unwrap()
}

/// The sorted lines of `tenant` that contain `text`.
async fn lines(node: &Server, tenant: &str, text: &str) -> Vec<String> {
    let answer = query(node, tenant, &format!("{{app=~\".+\"}} |= \"{text}\"")).await;
    let streams = answer["data"]["result"].as_array().unwrap().iter();
    let rows = streams.flat_map(|stream| stream["values"].as_array().unwrap());
    let mut lines: Vec<String> = rows.map(|row| row[1].as_str().unwrap().to_owned()).collect();
    lines.sort();
    lines
}

/// Waits until the debug lines of `tenant` are exactly `expected`.
async fn wait_for_debug(node: &Server, tenant: &str, expected: &[&str]) {
    let enough =
        async || Some(lines(node, tenant, "DEBUG").await).filter(|lines| lines.len() >= expected.len());
    assert_eq!(wait_for("debug lines", enough).await, expected);
}

async fn click(node: &Server, tenant: &str) -> u16 {
    let post = http_client().post(format!("{}{DETAIL}", node.url())).header("x-scope-orgid", tenant);
    post.query(&[("query", r#"{service_name="clicked"}"#)]).send().await.unwrap().status().as_u16()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_click_a_query_and_an_alert_fetch_detail_through_any_node() {
    let bucket = tempfile::tempdir().unwrap();
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let [first_port, second_port, otlp_port] = free_ports();
    let join = [first_port, second_port].map(|port| format!("127.0.0.1:{port}"));
    let mut first = Server::node("first", "all", bucket.path(), first_port, &join);
    let mut second = Server::node("second", "all", bucket.path(), second_port, &join);
    for node in [&first, &second] {
        node.change_config(|config| {
            config["ruler"] = json!({"poll_interval": "1s"});
        });
    }
    tokio::join!(first.start(), second.start());
    for node in [&first, &second] {
        node.wait_for_ring(&[("first", "ACTIVE"), ("second", "ACTIVE")]).await;
    }
    for name in APPS.iter().chain(&["of-b"]) {
        write_line(&folder.join(name), &format!("DEBUG {name}\nINFO {name}"));
    }
    let config = agent_config(folder, &first, otlp_port);
    let agent = Agent::listening(&config, otlp_port).await;
    for (number, service, status) in [(1, "clicked", 0), (2, "untouched", 0), (3, "clicked", 2)] {
        send_span(otlp_port, number, service, status).await;
    }
    wait_for("the failed trace", async || trace(&second, 3).await).await;
    for (tenant, count) in [("a", APPS.len()), ("b", 1)] {
        wait_for("other lines", async || (lines(&second, tenant, "INFO").await.len() == count).then_some(()))
            .await;
        wait_for("a report", async || {
            (second.get_as(tenant, DETAIL).await.ok()?["isKept"] == true).then_some(())
        })
        .await;
        wait_for_debug(&second, tenant, &[]).await;
    }
    assert_eq!(trace(&second, 1).await, None);
    assert_eq!(click(&second, "c").await, 404, "this tenant has no agents");
    assert_eq!(second.get_as("b", "/trefoil/api/v1/agents").await.unwrap()["agents"], json!([]));

    // Detail outlives `kill -9`.
    drop(agent);
    let _agent = Agent::listening(&config, otlp_port).await;
    assert_eq!(click(&second, "a").await, 200);
    wait_for_debug(&second, "a", &["DEBUG clicked"]).await;
    let fetched = wait_for("the unsampled trace", async || trace(&second, 1).await).await;
    assert!(fetched.contains("visa") && !fetched.contains("hunter2"), "{fetched}");
    let counted = async || {
        Some(first.get_as("a", DETAIL).await.ok()?["requests"][0].take())
            .filter(|request| request["agents"] == 1)
    };
    let request = wait_for("the agent's answer", counted).await;
    assert_eq!((&request["lines"], &request["spans"]), (&json!(1), &json!(1)), "{request}");
    wait_for_debug(&second, "b", &[]).await;

    // One of the two nodes does not take the reports of the tenant.
    for node in [&first, &second] {
        let answer = query(node, "a", r#"{app="queried"} | detected_level="debug""#).await;
        assert!(
            answer["warnings"][0].as_str().unwrap().contains("are being requested from agents"),
            "{answer}"
        );
    }
    wait_for_debug(&second, "a", &["DEBUG clicked", "DEBUG queried"]).await;

    let rule = json!({"alert": "Failing", "expr": "vector(1)", "labels": {"service": "alerting"}});
    let group = json!({"name": "g", "interval": "1s", "rules": [rule]});
    let post =
        http_client().post(format!("{}/loki/api/v1/rules/n", second.url())).header("x-scope-orgid", "a");
    assert_eq!(post.body(group.to_string()).send().await.unwrap().status(), 202);
    wait_for_debug(&second, "a", &["DEBUG alerting", "DEBUG clicked", "DEBUG queried"]).await;
    // The range of an alert goes on for a while.
    write_line(&folder.join("alerting"), "DEBUG after");
    let all = ["DEBUG after", "DEBUG alerting", "DEBUG clicked", "DEBUG queried"];
    wait_for_debug(&second, "a", &all).await;

    assert_eq!(click(&first, "b").await, 200);
    wait_for_debug(&second, "b", &["DEBUG of-b"]).await;
    wait_for_debug(&second, "a", &all).await;
    assert_eq!(trace(&second, 2).await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn agents_are_not_asked_for_deleted_rows() {
    let mut server = Server::with_limits("");
    server.start().await;
    let post = async |path: &str, query: &[(&str, &str)], body: Value| {
        let url = reqwest::Url::parse_with_params(&format!("{}{path}", server.url()), query).unwrap();
        send(Method::POST, url.as_str(), "", &body).await
    };
    let report = async || {
        post("/trefoil/api/v1/agents", &[], json!({"name": "web-1", "detail": {"sent": []}})).await.1
    };
    let ask = async |selector: &str| post(DETAIL, &[("query", selector)], Value::Null).await;
    report().await;
    for selector in [r#"{app="shop"}"#, r#"{app="till"}"#] {
        assert_eq!(ask(selector).await.0, 200);
    }
    let deletion =
        post("/trefoil/api/v1/deletes", &[("logs", r#"{app=~"shop|cart"} |= "user=7""#)], Value::Null).await;
    assert!(deletion.0 < 300, "{deletion:?}");
    let asked = report().await["detail"].take();
    assert_eq!((&asked[0]["selector"], &asked[1]), (&json!(r#"{app="till"}"#), &Value::Null));
    for (selector, status) in
        [(r#"{app="cart"}"#, 400), (r#"{pod="a"}"#, 400), ("", 400), (r#"{app="bank"}"#, 200)]
    {
        assert_eq!(ask(selector).await.0, status, "{selector}");
    }
}
