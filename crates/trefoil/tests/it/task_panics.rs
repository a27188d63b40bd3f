//! A background task panics in a real process. `TREFOIL_TEST_PANIC` names the task, which only debug builds honour.

use crate::harness::{Server, free_ports, http_client, program, wait_for, wait_for_text};
use serde_json::json;
use std::process::Stdio;
use std::time::{Duration, Instant};

const DEADLINE: Duration = Duration::from_secs(60);

async fn wait_for_metric(server: &Server, name: &str, label: &str) {
    wait_for(&format!("{name} with {label}"), async || server.metric(name, label).await >= 1.0).await;
}

#[tokio::test]
async fn flushes_go_on_after_a_panic_of_their_loop() {
    let mut server = Server::new("");
    server.add_config("ingester: {chunk_idle_period: 1s}\n");
    server.environment.push(("TREFOIL_TEST_PANIC", "flush".to_owned()));
    server.start().await;
    wait_for_metric(&server, "trefoil_task_panics_total", "task=\"flush\"").await;
    wait_for_text("a task panicked and will start again", async || server.log_tail()).await;

    let now_ns = crate::harness::now_ns().to_string();
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [[now_ns, "paid"]]}]})).await;
    wait_for_metric(&server, "trefoil_store_runs_flushed_total", "logs").await;
    assert_eq!(http_client().get(format!("{}/ready", server.url())).send().await.unwrap().status(), 200);
}

#[tokio::test]
async fn a_scrape_job_keeps_its_targets_when_it_restarts() {
    let mut server = Server::new("");
    let file = server.dir().join("targets.json");
    std::fs::write(&file, json!([{"targets": [format!("127.0.0.1:{}", server.http_port)]}]).to_string())
        .unwrap();
    server.add_config(&format!(
        "scrape_configs: [{{job_name: own, file_sd_configs: [{{files: [{file:?}]}}]}}]\n"
    ));
    server.environment.push(("TREFOIL_TEST_PANIC", "scrape_job".to_owned()));
    server.start().await;
    let started = Instant::now();
    let mut counts = Vec::new();
    let mut panicked = None;
    // The task restarts within one and a half seconds.
    while panicked.is_none_or(|at: Instant| at.elapsed() < Duration::from_secs(3)) {
        assert!(started.elapsed() < DEADLINE, "the task does not panic");
        counts.push(server.get("/api/v1/targets", &[]).await["activeTargets"].as_array().unwrap().len());
        if server.metric("trefoil_task_panics_total", "scrape_job").await > 0.0 {
            panicked.get_or_insert_with(Instant::now);
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    counts.dedup();
    assert!(counts == [1] || counts == [0, 1], "{counts:?}");
}

/// Runs the program until it ends by itself after the panic of `task`. Returns its log.
fn assert_ends_with_a_failure(task: &str, args: &[String]) -> String {
    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = std::process::Command::new(program());
    command.args(args).env("TREFOIL_TEST_PANIC", task).stdout(Stdio::null()).stderr(log.reopen().unwrap());
    let mut child = command.spawn().unwrap();
    let started = Instant::now();
    while child.try_wait().unwrap().is_none() && started.elapsed() < DEADLINE {
        std::thread::sleep(Duration::from_millis(100));
    }
    let _ = child.kill();
    let status = child.wait().unwrap();
    let log = std::fs::read_to_string(log.path()).unwrap();
    assert_eq!(status.code(), Some(1), "{log}");
    assert!(log.contains(&format!("trefoil: the task \"{task}\" panicked")), "{log}");
    log
}

#[test]
fn a_server_ends_after_the_panic_of_a_needed_task() {
    let server = Server::new("");
    server.add_config("shutdown_delay: 60s\n");
    let log = assert_ends_with_a_failure(
        "store_background",
        &[format!("-config.file={}", server.config().display()), "--set=server.log_level=info".to_owned()],
    );
    assert!(log.contains("msg=\"shutting down\"") && !log.contains("stopping at once"), "{log}");
}

#[test]
fn an_agent_ends_after_the_panic_of_a_needed_task() {
    let dir = tempfile::tempdir().unwrap();
    let [port] = free_ports();
    let folder = dir.path().display();
    let args = [
        "agent".to_owned(),
        format!("{folder}/*.log"),
        format!("--data={folder}/data"),
        format!("--server=http://127.0.0.1:{port}"),
        "--set=server.disable=true".to_owned(),
    ];
    assert_ends_with_a_failure("outbox_writer", &args);
}
