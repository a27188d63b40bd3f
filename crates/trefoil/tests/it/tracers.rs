//! Spans of clients of Jaeger and Zipkin (`tests/clients/tracers.py`) and of OpenTelemetry's SDK for Node, queried in Jaeger's and
//! Tempo's API, in the terminal and in the metrics that are made of them.

use crate::harness::{Agent, Server, free_ports, http_client, wait_for, wait_for_value};
use serde_json::{Value, json};
use std::process::Command;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/tracers.py");

const NODE_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/node/tracer.js");

/// Runs the program and returns the id of its trace.
fn send(protocol: &str, address: &str, service: &str) -> String {
    let python =
        std::env::var_os("TREFOIL_TEST_PYTHON").expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
    let done = Command::new(python).arg(SCRIPT).args([protocol, address, service]).output().unwrap();
    assert!(done.status.success(), "{protocol}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap().trim().to_owned()
}

/// Runs the program for Node and returns the id of its trace.
fn send_from_node(protocol: &str, address: &str, service: &str) -> String {
    let packages = std::env::var_os("TREFOIL_TEST_NODE_PATH")
        .expect("TREFOIL_TEST_NODE_PATH is not set (see .ci/clients)");
    let mut command = Command::new("node");
    command.env("NODE_PATH", packages).args([NODE_SCRIPT, protocol, address, service]);
    let done = command.output().unwrap();
    assert!(done.status.success(), "{protocol}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap().trim().to_owned()
}

async fn get(server: &Server, path: &str) -> Value {
    let text =
        http_client().get(format!("{}{path}", server.url())).send().await.unwrap().text().await.unwrap();
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("{path}: {text}"))
}

/// Returns the answer of Jaeger's API for the trace `id`. A client that sends by UDP ends before its spans are stored.
async fn wait_for_both_spans(server: &Server, id: &str) -> Value {
    wait_for("both spans", async || {
        let answer = get(server, &format!("/jaeger/api/traces/{id}")).await;
        let is_complete = answer["data"][0]["spans"].as_array().is_some_and(|spans| spans.len() == 2);
        if is_complete { Ok(answer) } else { Err(answer.to_string()) }
    })
    .await
}

/// The values of a metric.
async fn metric(server: &Server, query: &str) -> Vec<Value> {
    let data = server.get("/prometheus/api/v1/query", &[("query", query)]).await;
    data["result"].as_array().unwrap().iter().map(|series| series["value"][1].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn spans_of_other_clients_are_stored_and_counted() {
    let mut server = Server::with_limits("metrics_generator_collection_interval: 1s");
    let [zipkin, jaeger, _] = free_ports();
    server.add_config(&format!(
        "distributor: {{receivers: {{zipkin: {{endpoint: '127.0.0.1:{zipkin}'}}, \
         jaeger: {{protocols: {{thrift_compact: {{endpoint: '127.0.0.1:{jaeger}'}}}}}}}}}}\n"
    ));
    server.start().await;
    let zipkin = format!("http://127.0.0.1:{zipkin}/api/v2/spans");
    for (protocol, address, service) in
        [("zipkin-json", zipkin, "by-zipkin"), ("jaeger-client", format!("127.0.0.1:{jaeger}"), "by-jaeger")]
    {
        let id = send(protocol, &address, service);
        let answer = wait_for_both_spans(&server, &id).await;
        let trace = &answer["data"][0];
        assert_eq!(trace["processes"]["p1"]["serviceName"], service, "{answer}");
        let spans = trace["spans"].as_array().unwrap();
        let named = |name: &str| spans.iter().find(|span| span["operationName"] == name).unwrap();
        let root = named("POST /order");
        let child = named("pay");
        assert_eq!(child["references"][0]["spanID"], root["spanID"]);
        let tags = child["tags"].as_array().unwrap();
        for (key, kind, value) in [("currency", "string", json!("EUR")), ("error", "bool", json!(true))] {
            assert!(tags.contains(&json!({"key": key, "type": kind, "value": value})), "{tags:?}");
        }
        let listed =
            get(&server, &format!("/api/traces?service={service}&operation=pay&tag=currency:EUR")).await;
        assert_eq!(listed["data"].as_array().unwrap().len(), 1, "{listed}");
        let calls =
            format!("traces_spanmetrics_calls_total{{service=\"{service}\",span_name=\"POST /order\"}}");
        wait_for_value(&calls, vec![json!("1")], async || metric(&server, &calls).await).await;
        let drawn = Command::new(env!("CARGO_BIN_EXE_trefoil"))
            .args(["trace", &id, "--addr", &server.url()])
            .output()
            .unwrap();
        let drawn = String::from_utf8(drawn.stdout).unwrap();
        assert!(drawn.contains("2 spans, 1 service, 1 error") && drawn.contains("└ pay"), "{drawn}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Node clients"]
async fn spans_of_the_sdk_for_node_are_stored() {
    let mut server = Server::new("");
    server.start().await;
    let http = format!("http://127.0.0.1:{}/v1/traces", server.otlp_http_port);
    let grpc = format!("http://127.0.0.1:{}", server.otlp_grpc_port);
    for (protocol, address) in [("json", &http), ("proto", &http), ("grpc", &grpc)] {
        let id = send_from_node(protocol, address, protocol);
        let answer = get(&server, &format!("/tempo/api/v2/traces/{id}")).await;
        let origin = &answer["trace"]["resourceSpans"][0];
        let attributes = origin["resource"]["attributes"].as_array().unwrap();
        let service = json!({"key": "service.name", "value": {"stringValue": protocol}});
        assert!(attributes.contains(&service), "{answer}");
        let scope = &origin["scopeSpans"][0];
        assert_eq!(scope["scope"], json!({"name": "shop", "version": "1.2.3"}));
        let named = |name: &str| scope["spans"].as_array().unwrap().iter().find(|span| span["name"] == name);
        let root = named("POST /order").unwrap();
        let child = named("pay").unwrap();
        assert_eq!((&child["parentSpanId"], &child["kind"]), (&root["spanId"], &json!("SPAN_KIND_CLIENT")));
        assert_eq!(child["status"], json!({"message": "card refused", "code": "STATUS_CODE_ERROR"}));
        assert_eq!(child["events"][0]["name"], "retry");
        let tags = json!({"arrayValue": {"values": [{"stringValue": "a"}, {"stringValue": "b"}]}});
        for (key, value) in [
            ("currency", json!({"stringValue": "EUR"})),
            ("items", json!({"intValue": "3"})),
            ("weight", json!({"doubleValue": 1.5})),
            ("express", json!({"boolValue": true})),
            ("tags", tags),
        ] {
            let attribute = json!({"key": key, "value": value});
            assert!(child["attributes"].as_array().unwrap().contains(&attribute), "{attribute}: {child}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn an_agent_passes_on_spans_of_other_clients() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    server.start().await;
    let [http, zipkin, jaeger] = free_ports();
    let config = json!({
        "server": {"disable": true},
        "disk_buffer": {"directory": folder.path().join("outbox")},
        "clients": [{"url": server.url(), "batchwait": "50ms", "report_interval": "0s"}],
        "otlp": {"http_port": http, "zipkin_port": zipkin, "jaeger_udp_port": jaeger},
    });
    let _agent = Agent::listening(&config, zipkin).await;
    let zipkin = format!("http://127.0.0.1:{zipkin}/api/v2/spans");
    for (protocol, address, service) in
        [("zipkin-json", zipkin, "by-zipkin"), ("jaeger-client", format!("127.0.0.1:{jaeger}"), "by-jaeger")]
    {
        let id = send(protocol, &address, service);
        let answer = wait_for_both_spans(&server, &id).await;
        assert_eq!(answer["data"][0]["processes"]["p1"]["serviceName"], service, "{answer}");
    }
}
