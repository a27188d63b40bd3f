//! An agent runs no program for a remote configuration, and its push ports share a memory budget.

use crate::harness::{Agent, free_ports, http_client, wait_for, wait_for_text};
use axum::http::HeaderMap;
use rustix::process::Signal;
use serde_json::json;
use std::path::Path;
use std::sync::{Arc, Mutex};
use tokio::io::AsyncWriteExt as _;

/// Starts an agent in `folder` with a configuration from `url`.
fn spawn_remote_agent(folder: &Path, url: &str, more: &[&str]) -> Agent {
    let mut agent = Agent::with_args(&["--config.file", url, "--org-id", "shop", "--token", "abc"]);
    agent.command.args(more).current_dir(folder);
    agent.spawn();
    agent
}

#[tokio::test(flavor = "multi_thread")]
async fn a_remote_configuration_runs_only_allowed_programs() {
    let folder = tempfile::tempdir().unwrap();
    let [nobody] = free_ports();
    let config = |run: [&str; 2]| {
        let clients = json!([{"url": format!("http://127.0.0.1:{nobody}")}]);
        let jobs = json!([{"job_name": "run", "command": {"run": run}}]);
        json!({"server": {"disable": true}, "clients": clients, "scrape_configs": jobs}).to_string()
    };
    let served = Arc::new(Mutex::new(config(["touch", "first"])));
    let text = served.clone();
    let answer = move |headers: HeaderMap| async move {
        assert!(headers["x-scope-orgid"] == "shop" && headers["authorization"] == "Bearer abc");
        text.lock().unwrap().clone()
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/web", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    let first = folder.path().join("first");
    let second = folder.path().join("second");

    let agent = spawn_remote_agent(folder.path(), &url, &["--allow-program", "touch"]);
    wait_for("the allowed program runs", async || first.exists()).await;
    wait_for_text("plain HTTP", async || agent.log()).await;
    *served.lock().unwrap() = config(["mkdir", "second"]);
    wait_for_text("sending", async || agent.log()).await;
    agent.process().signal(Signal::HUP);
    wait_for_text("may not run the program", async || agent.log()).await;
    let copy = std::fs::read_to_string(folder.path().join("data/agent/configuration.yaml")).unwrap();
    assert_eq!(copy, config(["touch", "first"]), "the last good configuration stays");
    drop(agent);

    std::fs::remove_file(&first).unwrap();
    let agent = spawn_remote_agent(folder.path(), &url, &[]);
    wait_for_text("the last copy is not valid", async || agent.log()).await;
    assert!(!first.exists() && !second.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn all_push_ports_share_one_budget() {
    let folder = tempfile::tempdir().unwrap();
    let [loki, otlp, status, nobody] = free_ports();
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": status},
        "clients": [{"url": format!("http://127.0.0.1:{nobody}")}],
        "disk_buffer": {"directory": folder.path().join("outbox")},
        "limits_config": {"max_inflight_bytes": "4MiB"},
        "otlp": {"http_port": otlp},
        "scrape_configs": [{"loki_push_api": {"server": {"http_listen_address": "127.0.0.1", "http_listen_port": loki}}}],
    });
    let _agent = Agent::listening(&config, otlp).await;
    for port in [loki, status] {
        wait_for("the port is open", async || {
            tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_ok()
        })
        .await;
    }
    let push = async |port: u16, path: &str, content_type: &str, bytes: usize| {
        let request = http_client().post(format!("http://127.0.0.1:{port}{path}"));
        let body = format!("{{{}}}", " ".repeat(bytes));
        request.header("content-type", content_type).body(body).send().await.unwrap()
    };
    let reserves = async |bytes: u64| {
        let metrics = http_client()
            .get(format!("http://127.0.0.1:{status}/metrics"))
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap();
        metrics.contains(&format!("trefoil_agent_push_memory_bytes {bytes}\n"))
    };
    let too_large = push(otlp, "/v1/traces", "application/json", 1 << 20).await;
    assert_eq!(too_large.status(), 413);
    assert!(too_large.text().await.unwrap().contains("limits_config.max_inflight_bytes"));

    let mut slow = tokio::net::TcpStream::connect(("127.0.0.1", loki)).await.unwrap();
    let head = format!("POST /loki/api/v1/push HTTP/1.1\r\nhost: a\r\ncontent-length: {}\r\n\r\n", 4 << 20);
    slow.write_all(&[head.as_bytes(), &vec![0; 3 << 20]].concat()).await.unwrap();
    wait_for("the slow push holds the budget", async || reserves(4 << 20).await).await;
    for (port, path) in [
        (loki, "/loki/api/v1/push"),
        (loki, "/loki/api/v1/raw"),
        (otlp, "/v1/logs"),
        (otlp, "/api/v1/write"),
        (otlp, "/api/v2/spans"),
        (otlp, "/api/traces"),
    ] {
        assert_eq!(push(port, path, "application/json", 10).await.status(), 503, "{path}");
    }
    let call =
        push(otlp, "/opentelemetry.proto.collector.trace.v1.TraceService/Export", "application/grpc", 10)
            .await;
    assert_eq!(call.headers()["grpc-status"], "14", "UNAVAILABLE");
    drop(slow);
    wait_for("the budget is free again", async || reserves(0).await).await;
    assert_eq!(push(otlp, "/v1/traces", "application/json", 10).await.status(), 200);
}
