//! The driver of the agent's sources in a real process: held lines survive SIGKILL, and errors of `journalctl` are shown.

use crate::harness::{Agent, free_ports, http_client, wait_for_text};
use serde_json::{Value, json};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Each of these sends the lines `<NAME> released` and `<NAME> held`.
const INPUTS: [&str; 10] =
    ["push", "tcp", "udp", "file", "converted", "journal", "command", "stdin", "otlp", "gateway"];

const JOURNALCTL: &str = r#"case "$*" in *--after-cursor=held*) exit;; *--merge*) ;; *) exit 1;; esac
for word in released held; do
  echo "{\"__CURSOR\":\"$word\",\"__REALTIME_TIMESTAMP\":\"1766214393000000\",\"MESSAGE\":\"<journal> $word\"}"
done"#;

/// Starts an agent that works in `folder`, and finds only the programs there.
fn spawn_agent(folder: &Path, config: &Value) -> Agent {
    let mut agent = Agent::new(config);
    agent.command.current_dir(folder).env("PATH", folder);
    agent.spawn();
    agent
}

fn install(folder: &Path, name: &str, script: &str) {
    // A running agent must not find half of the script.
    let draft = folder.join("draft");
    std::fs::write(&draft, format!("#!/bin/sh\n{script}\n")).unwrap();
    std::fs::set_permissions(&draft, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::rename(draft, folder.join(name)).unwrap();
}

/// The URL of a server for Loki's pushes, and their decompressed bodies.
async fn sink() -> (String, Arc<Mutex<String>>) {
    let received = Arc::new(Mutex::new(String::new()));
    let own = received.clone();
    let push = axum::routing::post(move |body: axum::body::Bytes| async move {
        let body = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
        own.lock().unwrap().push_str(&String::from_utf8_lossy(&body));
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, axum::Router::new().route("/loki/api/v1/push", push)).await });
    (url, received)
}

fn all_sources(folder: &Path, url: &str, [status, push, tcp, udp, otlp]: [u16; 5], wait: &str) -> Value {
    let job = |name: &str, key: &str, settings: Value| json!({"job_name": name, key: settings, "send_to": ["join"]});
    let server = |port: u16| json!({"http_listen_address": "127.0.0.1", "http_listen_port": port});
    let syslog = |name: &str, port: u16| {
        job(name, "syslog", json!({"listen_address": format!("127.0.0.1:{port}"), "listen_protocol": name}))
    };
    let file = |name: &str| json!([{"labels": {"job": name, "__path__": folder.join(name)}}]);
    let stages =
        json!([{"multiline": {"firstline": r"^\S", "max_wait_time": wait}}, {"static_labels": {"a": "b"}}]);
    json!({
        "server": server(status),
        "clients": [{"name": "sink", "url": url, "batchwait": "10ms"}],
        "otlp": {"http_port": otlp, "send_to": {"logs": ["join"]}},
        "processors": [
            {"name": "join", "type": "stages", "settings": stages, "send_to": ["sink"]},
            {"name": "convert", "type": "otlp", "send_to": ["join"]},
        ],
        "scrape_configs": [
            job("push", "loki_push_api", json!({"server": server(push)})),
            syslog("tcp", tcp),
            syslog("udp", udp),
            job("file", "static_configs", file("file")),
            {"job_name": "converted", "static_configs": file("converted"), "send_to": ["convert"]},
            job("journal", "journal", json!({"path": folder})),
            job("command", "command", json!({"run": ["print"]})),
            job("stdin", "stdin", json!({"job": "stdin"})),
        ],
    })
}

async fn post(port: u16, path: &str, body: Value) {
    let request = http_client().post(format!("http://127.0.0.1:{port}{path}"));
    let response = request.header("content-type", "application/json").body(body.to_string()).send().await;
    response.unwrap().error_for_status().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_that_stages_hold_survive_a_kill() {
    let folder = tempfile::tempdir().unwrap();
    let (url, received) = sink().await;
    let folder = folder.path();
    let ports @ [status, push, tcp, udp, otlp] = free_ports();
    install(folder, "journalctl", JOURNALCTL);
    install(
        folder,
        "print",
        "printf '<command> %s\\n' released held; while kill -0 $PPID; do /bin/sleep 1; done",
    );
    for name in ["file", "converted"] {
        std::fs::write(folder.join(name), format!("<{name}> released\n<{name}> held\n")).unwrap();
    }
    let mut agent = spawn_agent(folder, &all_sources(folder, &url, ports, "1h"));
    let metrics = async || match http_client().get(format!("http://127.0.0.1:{status}/metrics")).send().await
    {
        Ok(response) => response.text().await.unwrap(),
        Err(_) => agent.log(),
    };
    for port in [push, tcp, udp, otlp] {
        wait_for_text(&format!("path=\"127.0.0.1:{port}\""), &metrics).await;
    }
    let mut connection = std::net::TcpStream::connect(("127.0.0.1", tcp)).unwrap();
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    for word in ["released", "held"] {
        writeln!(agent.process_mut().stdin(), "<stdin> {word}").unwrap();
        writeln!(connection, "<14>1 - host app - - - <tcp> {word}").unwrap();
        socket
            .send_to(format!("<14>1 - host app - - - <udp> {word}").as_bytes(), ("127.0.0.1", udp))
            .unwrap();
        for (name, port) in [("push", push), ("gateway", otlp)] {
            let stream = json!({"stream": {"job": name}, "values": [["1766214393000000000", format!("<{name}> {word}")]]});
            post(port, "/loki/api/v1/push", json!({"streams": [stream]})).await;
        }
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}}]});
        let scope = json!({"logRecords": [{"body": {"stringValue": format!("<otlp> {word}")}}]});
        post(otlp, "/v1/logs", json!({"resourceLogs": [{"resource": resource, "scopeLogs": [scope]}]})).await;
    }
    let sent = async || received.lock().unwrap().clone();
    // The first line is released by the second one, so the agent has read both by then.
    for name in INPUTS {
        wait_for_text(&format!("<{name}> released"), &sent).await;
    }
    drop(agent);
    assert!(!sent().await.contains("> held"), "{:?}", sent().await);

    install(folder, "print", "");
    let _agent = spawn_agent(folder, &all_sources(folder, &url, ports, "10ms"));
    for name in INPUTS {
        wait_for_text(&format!("<{name}> held"), &sent).await;
    }
    assert_eq!(sent().await.matches("> held").count(), INPUTS.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_says_why_the_journal_cannot_be_read() {
    let folder = tempfile::tempdir().unwrap();
    let (url, _) = sink().await;
    let jobs = json!([{"journal": {"path": folder.path()}}]);
    let config = json!({"server": {"disable": true}, "clients": [{"url": url}], "scrape_configs": jobs});
    let agent = spawn_agent(folder.path(), &config);
    let log = async || agent.log();
    wait_for_text("it is not in PATH", &log).await;
    install(folder.path(), "journalctl", "echo Failed to add match >&2; exit 1");
    wait_for_text("there is no readable journal file", &log).await;
    wait_for_text("exit status: 1. Failed to add match", &log).await;
}
