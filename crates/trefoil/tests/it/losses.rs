//! A loss makes the status unhealthy until the data returns, or until an operator confirms the loss.

use crate::harness::{Server, http_client, now_ns, run_on, trefoil, wait_for, wait_for_text, wait_for_value};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};

const QUERY: &str = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D";

/// A single server whose blocks are in `bucket`.
async fn start_server(bucket: &Path) -> Server {
    let mut server =
        Server::new(&format!("storage: {{filesystem: {{chunks_directory: {}}}}}", bucket.display()));
    server.start().await;
    server
}

/// The problems in the status, one in each line.
async fn problems(server: &Server) -> String {
    let status = server.get_as("fake", "/cluster/status").await.unwrap();
    let problems: Vec<_> = status["problems"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    assert_eq!(status["healthy"], problems.is_empty());
    problems.join("\n")
}

async fn wait_until_healthy(server: &Server) {
    wait_for_value("the problems", String::new(), async || problems(server).await).await;
}

async fn warnings(server: &Server) -> String {
    server.get_as("fake", QUERY).await.unwrap().get("warnings").map(Value::to_string).unwrap_or_default()
}

async fn wait_for_losses(server: &Server, kind: &str, count: u8) {
    let metrics = async || {
        (
            server.metric("trefoil_unconfirmed_losses", kind).await,
            server.metric("trefoil_cluster_healthy", "").await,
        )
    };
    wait_for_value("the metrics of losses", (f64::from(count), f64::from(count == 0)), metrics).await;
}

/// Runs `trefoil backup`, and returns its exit status and all its output.
fn backup(server: &Server) -> (Option<i32>, String) {
    let config = format!("-config.file={}", server.config().display());
    let done = trefoil(&["backup"]).arg(server.dir().join("backup")).arg(config).output().unwrap();
    (done.status.code(), String::from_utf8([done.stdout, done.stderr].concat()).unwrap())
}

async fn post(server: &Server, path: &str, content_type: &str, body: String) -> u16 {
    let request = http_client().post(format!("{}{path}", server.url())).header("content-type", content_type);
    request.header("x-scope-orgid", "fake").body(body).send().await.unwrap().status().as_u16()
}

/// Stores one block of each signal.
async fn flush_all_signals(server: &Server) {
    server.push_as("fake", "flushed").await;
    let now_ns = now_ns().to_string();
    let metric =
        json!({"name": "orders", "gauge": {"dataPoints": [{"timeUnixNano": now_ns, "asDouble": 1}]}});
    let span = json!({
        "traceId": "1".repeat(32), "spanId": "2".repeat(16), "name": "pay",
        "startTimeUnixNano": now_ns, "endTimeUnixNano": now_ns,
    });
    for (path, body) in [
        ("/otlp/v1/metrics", json!({"resourceMetrics": [{"scopeMetrics": [{"metrics": [metric]}]}]})),
        ("/otlp/v1/traces", json!({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]})),
    ] {
        assert_eq!(post(server, path, "application/json", body.to_string()).await, 200);
    }
    assert_eq!(post(server, "/flush", "text/plain", String::new()).await, 204);
}

/// Replaces `volume` by an empty directory, and returns where its content is.
fn unmount(volume: &Path) -> PathBuf {
    let away = volume.with_extension("away");
    fs::rename(volume, &away).unwrap();
    fs::create_dir(volume).unwrap();
    away
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_written_into_an_empty_mount_point() {
    let host = tempfile::tempdir().unwrap();
    let volume = host.path().join("volume");
    let mut server = start_server(&volume).await;
    flush_all_signals(&server).await;
    server.terminate().await;
    let away = unmount(&volume);
    server.start().await;
    assert!(problems(&server).await.contains("mount its volume"));
    assert!(warnings(&server).await.contains("may not be mounted"));
    wait_for_losses(&server, "directory", 1).await;
    assert_eq!(backup(&server).0, Some(1));
    server.push_as("fake", "meanwhile").await;
    let group = "name: shop\nrules: [{alert: Down, expr: up == 0}]".to_owned();
    assert_eq!(post(&server, "/prometheus/config/v1/rules/shop", "application/yaml", group).await, 503);

    // This fails unless the mount point is still empty.
    fs::rename(away, &volume).unwrap();
    wait_until_healthy(&server).await;
    server.flush().await;
    wait_for_value("the warnings", String::new(), async || warnings(&server).await).await;
    assert_eq!(server.lines_of("fake").await, ["flushed", "meanwhile"]);
    wait_for_losses(&server, "directory", 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_volume_is_used_once_the_loss_is_confirmed() {
    let host = tempfile::tempdir().unwrap();
    let volume = host.path().join("volume");
    let mut server = start_server(&volume).await;
    flush_all_signals(&server).await;
    server.terminate().await;
    unmount(&volume);
    server.start().await;
    server.push_as("fake", "meanwhile").await;
    run_on(&server, &["cluster", "confirm-loss", "--all"]);
    server.flush().await;
    server.terminate().await;
    server.start().await;
    wait_until_healthy(&server).await;
    assert_eq!(
        (server.lines_of("fake").await, warnings(&server).await),
        (vec!["meanwhile".into()], String::new())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_that_are_lost_with_their_catalogue_are_reported_until_they_are_restored() {
    let bucket = tempfile::tempdir().unwrap();
    let mut server = start_server(bucket.path()).await;
    flush_all_signals(&server).await;
    server.terminate().await;
    assert_eq!(backup(&server).0, Some(0));
    for folder in ["catalogue", "fake"] {
        fs::remove_dir_all(bucket.path().join(folder)).unwrap();
    }
    for _ in ["the start that repairs the catalogue", "a later one"] {
        server.start().await;
        let text = problems(&server).await;
        assert!(
            ["logs", "metrics", "traces"].iter().all(|signal| text.contains(&format!("of {signal} with"))),
            "{text}"
        );
        assert!(text.contains(".block") && !text.contains("fake/"), "the status names no tenant: {text}");
        assert!(warnings(&server).await.contains(".block"));
        server.terminate().await;
    }
    server.start().await;
    assert_ne!(problems(&server).await, "");
    let config = format!("-config.file={}", server.config().display());
    crate::harness::run(trefoil(&["restore"]).arg(server.dir().join("backup")).arg(config));
    wait_until_healthy(&server).await;
    assert_eq!(server.lines_of("fake").await, ["flushed"]);
}

/// Gives the stopped `server` the bucket `to` instead of `from`.
fn change_bucket(server: &Server, from: &Path, to: &Path) {
    let config = fs::read_to_string(server.config()).unwrap();
    server.write_config(&config.replace(from.to_str().unwrap(), to.to_str().unwrap()));
}

fn restore(server: &Server) {
    let config = format!("-config.file={}", server.config().display());
    crate::harness::run(trefoil(&["restore"]).arg(server.dir().join("backup")).arg(config));
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_that_a_move_has_left_behind_are_reported_until_they_follow() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut server = start_server(old.path()).await;
    flush_all_signals(&server).await;
    assert_eq!(backup(&server).0, Some(0));
    server.push_as("fake", "after the backup").await;
    server.flush().await;
    server.terminate().await;
    change_bucket(&server, old.path(), new.path());
    restore(&server);
    for _ in ["the start that finds out", "a later one"] {
        server.start().await;
        let text = problems(&server).await;
        assert!(text.contains("1 block of logs") && !text.contains("of traces"), "{text}");
        assert!(warnings(&server).await.contains(".block"));
        server.terminate().await;
    }
    change_bucket(&server, new.path(), old.path());
    assert_eq!(backup(&server).0, Some(0));
    change_bucket(&server, old.path(), new.path());
    restore(&server);
    server.start().await;
    wait_until_healthy(&server).await;
    assert_eq!(server.lines_of("fake").await, ["flushed", "after the backup"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_time_between_a_backup_and_its_restore_is_reported_until_the_loss_is_confirmed() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut original = start_server(old.path()).await;
    flush_all_signals(&original).await;
    original.terminate().await;
    assert_eq!(backup(&original).0, Some(0));
    let mut server =
        Server::new(&format!("storage: {{filesystem: {{chunks_directory: {}}}}}", new.path().display()));
    let config = format!("-config.file={}", server.config().display());
    crate::harness::run(trefoil(&["restore", "--replace"]).arg(original.dir().join("backup")).arg(config));
    server.start().await;
    wait_for_text("restored from an earlier backup", async || warnings(&server).await).await;
    assert_eq!(server.lines_of("fake").await, ["flushed"]);
    run_on(&server, &["cluster", "confirm-loss", "--all"]);
    wait_for_value("the warnings", String::new(), async || warnings(&server).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_bucket_is_reported_until_the_server_returns_or_the_loss_is_confirmed() {
    let [right, wrong] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut server = start_server(right.path()).await;
    server.push_as("fake", "flushed").await;
    server.flush().await;
    let switch = async |server: &mut Server, from: &tempfile::TempDir, to: &tempfile::TempDir| {
        server.terminate().await;
        change_bucket(server, from.path(), to.path());
        server.start().await;
        problems(server).await
    };
    assert!(switch(&mut server, &right, &wrong).await.contains("1 block of logs"));
    assert_eq!(switch(&mut server, &wrong, &right).await, "");
    assert_eq!(server.lines_of("fake").await, ["flushed"]);
    assert!(switch(&mut server, &right, &wrong).await.contains("1 block of logs"));
    run_on(&server, &["cluster", "confirm-loss", "--all"]);
    assert_eq!(switch(&mut server, &wrong, &wrong).await, "");
    assert_eq!(warnings(&server).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_compaction_between_the_backup_and_the_move_is_no_loss() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut server = start_server(old.path()).await;
    for line in ["first", "second"] {
        server.push_as("fake", line).await;
        server.flush().await;
    }
    assert_eq!(backup(&server).0, Some(0));
    assert!(post(&server, "/compact", "text/plain", String::new()).await < 300);
    server.terminate().await;
    change_bucket(&server, old.path(), new.path());
    restore(&server);
    server.start().await;
    assert_eq!(problems(&server).await, "");
    assert_eq!(server.lines_of("fake").await, ["first", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_disk_fails_the_backup_until_it_returns_or_is_given_up() {
    let bucket = tempfile::tempdir().unwrap();
    let mut server = start_server(bucket.path()).await;
    flush_all_signals(&server).await;
    server.push_as("fake", "not flushed").await;
    // The backup's flush would leave an audit entry on the empty disk, which would then be a loss of its own.
    server.flags.push("--set=trefoil.audit_tenant=".to_owned());
    let disk = server.dir().join("disk");
    for returns in [true, false] {
        server.kill();
        fs::rename(server.data(), &disk).unwrap();
        server.start().await;
        wait_for_text("is lost with the disk", async || problems(&server).await).await;
        wait_for_losses(&server, "disk", 1).await;
        wait_for("the backup fails", async || backup(&server).0 == Some(1)).await;
        assert!(server.dir().join("backup/fake/logs").is_dir(), "the rest is copied");
        if returns {
            server.kill();
            fs::remove_dir_all(server.data()).unwrap();
            fs::rename(&disk, server.data()).unwrap();
            server.start().await;
        } else {
            run_on(&server, &["cluster", "confirm-loss", "--all"]);
        }
        wait_until_healthy(&server).await;
        assert_eq!(backup(&server).0, Some(0), "{}", backup(&server).1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_node_reports_a_block_that_one_has_found_lost() {
    let bucket = tempfile::tempdir().unwrap();
    let mut nodes =
        ["a", "b"].map(|name| Server::node(name, "all", bucket.path(), 0, &["bucket".to_owned()]));
    for node in &mut nodes {
        node.start().await;
    }
    let [a, b] = &mut nodes;
    flush_all_signals(a).await;
    fs::remove_dir_all(bucket.path().join("fake/logs")).unwrap();
    assert!(warnings(a).await.contains(".block"));
    wait_for_text("1 block of logs", async || problems(b).await).await;
    a.terminate().await;
    a.start().await;
    let wait = ["cluster", "status", "--wait", "--timeout", "1m", "--addr", &b.url()];
    wait_for_text("1 block of logs", async || problems(b).await).await;
    let waited = trefoil(&wait).output().unwrap();
    assert_eq!(
        (waited.status.code(), String::from_utf8_lossy(&waited.stderr).contains("waiting: 1 block")),
        (Some(1), false)
    );
    assert_eq!(post(b, "/cluster/confirm-loss?all=true", "text/plain", String::new()).await, 204);
    for node in [&*a, &*b] {
        wait_until_healthy(node).await;
    }
    assert_eq!(warnings(a).await, "");
}
