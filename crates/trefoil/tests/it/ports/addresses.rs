//! Senders deliver to a server below a path, and take no gRPC error for a success.

use super::senders::{self, JSON, Marker};
use super::stored_markers;
use crate::harness::{Agent, Server, free_ports, http_client, trefoil, wait_for, wait_for_text};
use axum::Router;
use axum::http::{StatusCode, Uri};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};

/// Starts an agent that sends to `url`, and gives it a log line with marker 1 and a span with marker 2. Returns its status port, too.
async fn agent_with_data(url: &str) -> (Agent, u16) {
    let [status, otlp] = free_ports();
    let config = json!({
        "server": {"http_listen_address": "127.0.0.1", "http_listen_port": status},
        "clients": [{"url": url, "batchwait": "10ms", "backoff_config": {"min_period": "50ms", "max_period": "200ms"}}],
        "otlp": {"http_port": otlp},
    });
    let agent = Agent::listening(&config, otlp).await;
    for (number, name) in [(1, "OTLP logs JSON"), (2, "OTLP spans JSON")] {
        let sender = senders::all().into_iter().find(|sender| sender.name == name).unwrap();
        let request = http_client().post(format!("http://127.0.0.1:{otlp}{}", sender.path));
        let answer = request.header("content-type", JSON).body((sender.body)(Marker(number))).send().await;
        assert_eq!(answer.unwrap().status(), 200);
    }
    (agent, status)
}

/// The states of the clients for logs and for other signals, once both have failed.
async fn failed_clients(status_port: u16) -> Vec<Value> {
    wait_for("both clients have failed", async || {
        let answer =
            http_client().get(format!("http://127.0.0.1:{status_port}/agent/status")).send().await.ok()?;
        let status: Value = serde_json::from_slice(&answer.bytes().await.ok()?).ok()?;
        let clients = status["clients"].as_array()?.clone();
        (clients.len() == 2 && clients.iter().all(|client| client["error"].is_string())).then_some(clients)
    })
    .await
}

async fn serve(router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_finds_a_server_below_a_path_that_starts_later() {
    let mut server = Server::with_defaults();
    server.flags.push("-server.http_path_prefix=/obs".to_owned());
    let url = format!("{}/obs", server.url());
    let (_agent, status) = agent_with_data(&url).await;
    for client in failed_clients(status).await {
        assert!(client["waiting_since_ns"] != 0 && client["waiting_bytes"] != 0, "{client}");
    }
    server.spawn();
    let get = async |path: &str| match http_client().get(format!("{url}{path}")).send().await {
        Ok(answer) => answer.text().await.unwrap_or_default(),
        Err(error) => error.to_string(),
    };
    wait_for("the server is ready", async || get("/ready").await.trim() == "ready").await;
    wait_for("the line and the span arrive", async || stored_markers(&url).await.len() == 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_url_of_any_name_stays_in_use() {
    let paths = Arc::new(Mutex::new(String::new()));
    let seen = paths.clone();
    let proxy = Router::new().fallback(move |uri: Uri| async move {
        seen.lock().unwrap().push_str(&format!("{uri} "));
        StatusCode::NO_CONTENT
    });
    let (_agent, _) = agent_with_data(&format!("{}/ingest", serve(proxy).await)).await;
    for path in ["/ingest ", " /v1/traces "] {
        wait_for_text(path, async || paths.lock().unwrap().clone()).await;
    }
    assert!(!paths.lock().unwrap().contains("/ingest/"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grpc_error_with_status_200_is_no_success() {
    let url = serve(Router::new().fallback(|| async { [("grpc-status", "12")] })).await;
    let (agent, status) = agent_with_data(&url).await;
    for client in failed_clients(status).await {
        assert!(client["error"].to_string().contains("use the HTTP port"), "{client}");
        assert!(client["sent_requests"] == 0 && client["waiting_bytes"] != 0, "{client}");
    }
    std::fs::write(agent.dir().join("a.log"), "order placed\n").unwrap();
    for command in ["push", "load"] {
        let mut push = trefoil(&[command, "--addr", &url]);
        push.arg(agent.dir().join("a.log"));
        let done = tokio::task::spawn_blocking(move || push.output().unwrap()).await.unwrap();
        let error = String::from_utf8_lossy(&done.stderr);
        assert!(!done.status.success() && error.contains("use the HTTP port"), "{command}: {error}");
    }
}
