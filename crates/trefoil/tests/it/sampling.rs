//! Requests and failures are counted right when the OpenTelemetry SDK (`tests/clients/sampling.py`) or the agent samples them.

use crate::harness::{Agent, Server, free_ports, http_client, wait_for};
use serde_json::{Value, json};
use std::process::{Command, Stdio};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/sampling.py");
const REFERENCES_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/clients/references.py");

/// Sends `requests` of `service` to an OTLP port. A fifth of them fail.
async fn send(port: u16, service: &str, requests: u32, ratio: f64) {
    let python =
        std::env::var_os("TREFOIL_TEST_PYTHON").expect("TREFOIL_TEST_PYTHON is not set (see .ci/clients)");
    let mut command = Command::new(python);
    let url = format!("http://127.0.0.1:{port}/v1/traces");
    command.args([SCRIPT, &url, service, &requests.to_string(), &ratio.to_string()]);
    let done = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
}

async fn traceql(server: &Server, query: &str) -> Value {
    let request = http_client().get(format!("{}/tempo/api/metrics/query", server.url()));
    let text = request.query(&[("q", query)]).send().await.unwrap().text().await.unwrap();
    serde_json::from_str(&text).unwrap_or_else(|_| panic!("{query}: {text}"))
}

/// Requests and failures of `service` by span metrics, by the service graph and by TraceQL.
async fn counts(server: &Server, service: &str) -> Vec<f64> {
    let mut counts = Vec::new();
    for query in [
        format!("sum(traces_spanmetrics_calls_total{{service='{service}'}})"),
        format!(
            "sum(traces_spanmetrics_calls_total{{service='{service}', status_code='STATUS_CODE_ERROR'}})"
        ),
        format!("sum(traces_service_graph_request_total{{server='{service}'}})"),
        format!("sum(traces_service_graph_request_failed_total{{server='{service}'}})"),
    ] {
        let data = server.get("/prometheus/api/v1/query", &[("query", &query)]).await;
        counts.push(data["result"][0]["value"][1].as_str().map_or(0.0, |text| text.parse().unwrap()));
    }
    for condition in ["", "&& status = error"] {
        let query = format!("{{ resource.service.name = \"{service}\" {condition} }} | count_over_time()");
        counts.push(traceql(server, &query).await["series"][0]["value"].as_f64().unwrap_or(0.0));
    }
    counts
}

/// Waits until all counts are within 5 % of the truth.
async fn expect_right_counts(server: &Server, service: &str, requests: u32) {
    let truths = [f64::from(requests), f64::from(requests / 5)];
    let counts = wait_for(service, async || {
        let counts = counts(server, service).await;
        let is_right =
            counts.iter().zip(truths.iter().cycle()).all(|(count, truth)| (count / truth - 1.0).abs() < 0.05);
        if is_right { Ok(counts) } else { Err(format!("{counts:?}, not {truths:?}")) }
    })
    .await;
    println!("{service}: {counts:.0?} for {truths:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn sampled_requests_are_counted_within_five_percent() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::with_limits("metrics_generator_collection_interval: 1s");
    server.start().await;
    let [port] = free_ports();
    let config = json!({
        "server": {"disable": true},
        "disk_buffer": {"directory": folder.path().join("outbox")},
        "clients": [{"url": server.url(), "batchwait": "50ms", "report_interval": "0s"}],
        "otlp": {"http_port": port, "sampling": {"percent": 10, "decision_wait": "1s"}},
    });
    let _agent = Agent::listening(&config, port).await;
    let cases = [
        (server.otlp_http_port, "head", 100_000, 0.1),
        (port, "tail", 30_000, 1.0),
        (port, "both", 50_000, 0.5),
    ];
    for (port, service, requests, ratio) in cases {
        send(port, service, requests, ratio).await;
        expect_right_counts(&server, service, requests).await;
    }
    server.flush().await;
    for (_, service, requests, _) in cases {
        expect_right_counts(&server, service, requests).await;
    }
    let query = "{ resource.service.name = \"head\" } | count_over_time()";
    assert!(traceql(&server, query).await["message"].as_str().unwrap().contains("estimates"));
    let stored = traceql(&server, &format!("{query} with(extrapolate=false)")).await;
    assert!((9_500.0..10_500.0).contains(&stored["series"][0]["value"].as_f64().unwrap()), "{stored}");
    assert!(stored.get("message").is_none(), "{stored}");
}

/// Trace ids of the error lines, and of the exemplars of each of `metrics`.
async fn references(server: &Server, metrics: &[&str]) -> Vec<Vec<String>> {
    let errors = [("query", r#"{service_name="shop"} |= "ERROR""#)];
    let mut answers = vec![server.get("/loki/api/v1/query_range", &errors).await];
    for metric in metrics {
        answers.push(server.get("/prometheus/api/v1/query_exemplars", &[("query", metric)]).await);
    }
    let ids = |answer: &Value| {
        answer.to_string().split(r#""trace_id":""#).skip(1).map(|rest| rest[..32].to_owned()).collect()
    };
    answers.iter().map(ids).collect()
}

/// Runs an agent with the receiver `otlp` and `processors`, which keep a tenth of 500 traces.
async fn expect_references_to_open(mut otlp: Value, processors: Value, metrics: &[&str]) {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::new("");
    let [port] = free_ports();
    server.start().await;
    otlp["http_port"] = port.into();
    let config = json!({
        "server": {"disable": true},
        "disk_buffer": {"directory": folder.path().join("outbox")},
        "clients": [{"name": "out", "url": server.url(), "batchwait": "50ms", "report_interval": "0s"}],
        "otlp": otlp,
        "processors": processors,
    });
    let _agent = Agent::listening(&config, port).await;
    let mut command = Command::new(std::env::var_os("TREFOIL_TEST_PYTHON").unwrap());
    command.args([REFERENCES_SCRIPT, &format!("http://127.0.0.1:{port}"), "500"]);
    let mut client = command.stdin(Stdio::piped()).spawn().unwrap();
    let count = async |hint: &str| {
        let answer = traceql(&server, &format!("{{}} | count_over_time() {hint}")).await;
        answer["series"][0]["value"].as_f64().unwrap_or(0.0).round()
    };
    // One request has all spans, so the agent has decided on all traces then.
    wait_for("sampled spans", async || count("").await > 0.0).await;
    let estimate = count("").await;
    assert!(tokio::task::spawn_blocking(move || client.wait()).await.unwrap().unwrap().success());
    wait_for("references", async || references(&server, metrics).await.iter().all(|ids| !ids.is_empty()))
        .await;
    let ids = references(&server, metrics).await.concat();
    for id in &ids {
        let url = format!("{}/tempo/api/traces/{id}", server.url());
        wait_for(id, async || http_client().get(&url).send().await.unwrap().status() == 200).await;
    }
    let stored = count("with(extrapolate=false)").await;
    println!("{} references, {stored} stored spans, an estimate of {estimate}", ids.len());
    assert_eq!(count("").await, estimate, "referenced traces have no weight");
    assert!((10.0..=ids.len() as f64).contains(&(stored - estimate / 10.0)), "{stored} spans for {estimate}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the Python clients"]
async fn error_lines_and_exemplars_open_after_tail_sampling() {
    let metrics = ["shop_size_bucket", "shop_orders_total", "traces_span_metrics_calls_total"];
    let own = json!({"sampling": {"percent": 10, "decision_wait": "1s"}});
    expect_references_to_open(own, json!([]), &metrics[..2]).await;
    let policy = json!({"type": "probabilistic", "probabilistic": {"sampling_percentage": 10}});
    let tail = json!({"decision_wait": "1s", "reference_wait": "90s", "policies": [policy]});
    let connector = json!({"exemplars": {"enabled": true}, "metrics_flush_interval": "3s"});
    let processors = json!([
        {"name": "tail", "type": "tail_sampling", "settings": tail, "send_to": ["out"]},
        {"name": "count", "type": "spanmetrics", "settings": connector, "send_to": ["out"]},
    ]);
    let routed = json!({"send_to": {"traces": ["tail", "count"], "logs": ["out"], "metrics": ["out"]}});
    expect_references_to_open(routed, processors, &metrics).await;
}
