//! New formats wait for the stored format version, and releases that cannot read it are refused.
//!
//! The ignored test needs the programs of two earlier releases:
//!
//! ```sh
//! TREFOIL_FORMAT_1=<5c9e7080> TREFOIL_FORMAT_2=<b1a4c163> cargo test --test process format_version -- --ignored
//! ```

use crate::harness::{
    HOUR, Process, Server, TestClock, free_ports, http_client, now_ns, run, run_on, trefoil, wait_for,
    wait_for_value,
};
use serde_json::{Value, json};
use std::fs;
use std::process::{Command, Stdio};

const RAISE: [&str; 2] = ["cluster", "raise-format"];

/// Gives `server` the data directory of a release of format version 1, which has no history beside its logs.
fn use_oldest_disk(server: &Server) {
    let log = server.data().join("wal/logs");
    fs::create_dir_all(&log).unwrap();
    fs::write(log.join("LOCK"), "").unwrap();
}

async fn format_of(server: &Server) -> Value {
    server.get_as("fake", "/cluster/status").await.unwrap()["format"].take()
}

async fn post(server: &Server, path: &str, body: String) -> (u16, String) {
    let request = http_client().post(format!("{}{path}", server.url())).header("x-scope-orgid", "fake");
    let answer = request.header("content-type", "application/json").body(body).send().await.unwrap();
    (answer.status().as_u16(), answer.text().await.unwrap())
}

async fn add_mask(server: &Server, name: &str) -> (u16, String) {
    let rule =
        json!({"name": name, "signal": "logs", "selector": "{}", "action": "mask", "fields": ["password"]});
    post(server, "/trefoil/api/v1/ingest_rules", rule.to_string()).await
}

/// The responses to a mask, a pin and a Pushgateway group.
async fn use_new_formats(server: &Server) -> [(u16, String); 3] {
    let now_ms = now_ns() / 1_000_000;
    let pin = json!({"startMs": now_ms - 60_000, "endMs": now_ms, "services": ["shop"]});
    [
        add_mask(server, "passwords").await,
        post(server, "/trefoil/api/v1/pins", pin.to_string()).await,
        post(server, "/metrics/job/backup", "backup_ok 1\n".to_owned()).await,
    ]
}

async fn assert_new_formats_work(server: &Server) {
    for (status, text) in use_new_formats(server).await {
        assert!(status < 300, "{status} {text}");
    }
}

fn server_with_pins() -> Server {
    Server::with_limits("max_pinned_size_bytes: 1GB")
}

#[tokio::test]
async fn a_single_server_waits_for_a_day_of_running() {
    let (clock, mut server) = (TestClock::start(), server_with_pins());
    use_oldest_disk(&server);
    server.start().await;
    for (status, text) in use_new_formats(&server).await {
        assert!(
            status == 503 && text.contains("need format version 2") && text.contains("raise-format"),
            "{text}"
        );
    }
    clock.advance_in_steps(12 * HOUR, HOUR).await;
    server.terminate().await;
    server.start().await;
    server.step_clock(30 * 24 * 3_600_000_000_000);
    clock.advance_in_steps(11 * HOUR, HOUR).await;
    let format = format_of(&server).await;
    assert_eq!((&format["version"], &format["newest"]), (&json!(1), &json!(4)));
    assert!((3000..=3720).contains(&format["rises_in_seconds"].as_i64().unwrap()), "{format}");
    server.step_clock(-30 * 24 * 3_600_000_000_000);
    clock.advance_in_steps(2 * HOUR, HOUR).await;
    wait_for_value("the version", 4.0, async || server.metric("trefoil_format_version", "in_force").await)
        .await;
    assert_new_formats_work(&server).await;
}

#[tokio::test]
async fn new_installations_and_those_without_a_stored_version_have_all_formats_at_once() {
    let (_clock, mut server) = (TestClock::start(), server_with_pins());
    server.start().await;
    assert_eq!(format_of(&server).await["version"], 4);
    server.terminate().await;
    fs::remove_dir_all(server.data().join("bucket/cluster/format")).unwrap();
    fs::remove_file(server.data().join("format-version")).unwrap();
    server.start().await;
    assert_new_formats_work(&server).await;
    server.terminate().await;

    fs::write(server.data().join("bucket/cluster/format/0000000099"), "").unwrap();
    let log = server.refusal().await;
    assert!(log.contains("has format version 99") && log.contains("reads only up to version 4"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_raises_the_version_of_all_nodes_and_of_later_backups() {
    let (bucket, [port, other_port]) = (tempfile::tempdir().unwrap(), free_ports());
    let join = [format!("127.0.0.1:{port}")];
    let mut a = Server::node("a", "all", bucket.path(), port, &join);
    let mut b = Server::node("b", "querier", bucket.path(), other_port, &join);
    use_oldest_disk(&a);
    a.start().await;
    b.start().await;
    let status = run_on(&b, &["cluster", "status", "--wait"]);
    assert!(status.contains("format version 1: it rises to 4 in "), "{status}");
    assert!(status.contains(&format!("  b runs {} (commit ", env!("CARGO_PKG_VERSION"))), "{status}");

    assert!(run_on(&b, &RAISE).contains("has format version 4"));
    wait_for("the other node accepts a mask", async || add_mask(&a, "passwords").await.0 < 300).await;
    a.push_as("a", "line").await;
    a.flush().await;
    let (backup, config) = (a.dir().join("backup"), format!("-config.file={}", a.config().display()));
    run(trefoil(&["backup"]).arg(&backup).arg(config));

    let mut target = Server::with_defaults();
    use_oldest_disk(&target);
    target.start().await;
    let mut restore = trefoil(&["restore"]);
    restore.arg(&backup).arg(format!("-config.file={}", target.config().display()));
    let refusal = String::from_utf8(restore.output().unwrap().stderr).unwrap();
    assert!(refusal.contains("has version 1; upgrade all its nodes"), "{refusal}");
    run_on(&target, &RAISE);
    run(&mut restore);
}

/// Runs `node` with the program that `variable` names.
fn spawn_earlier(node: &Server, variable: &str) -> Process {
    let mut command = Command::new(std::env::var_os(variable).expect(variable));
    command.arg(format!("-config.file={}", node.config().display())).stdout(Stdio::null());
    Process::spawn(command.stderr(fs::File::create(node.dir().join("earlier.log")).unwrap()))
}

async fn start_earlier(node: &Server, variable: &str) -> Process {
    let process = spawn_earlier(node, variable);
    let is_ready = async || {
        let answer = http_client().get(format!("{}/ready", node.url())).send().await;
        answer.is_ok_and(|answer| answer.status() == 200)
    };
    wait_for("the earlier release is ready", is_ready).await;
    process
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the programs of earlier releases"]
async fn earlier_releases_are_admitted_while_they_read_the_version() {
    let (bucket, ports) = (tempfile::tempdir().unwrap(), free_ports::<2>());
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let [mut new, old] = [("new", ports[0]), ("old", ports[1])]
        .map(|(name, port)| Server::node(name, "all", bucket.path(), port, &join));
    let mut process = start_earlier(&old, "TREFOIL_FORMAT_1").await;
    new.start().await;
    let (status, text) = add_mask(&new, "first").await;
    assert!(status == 503 && text.contains("an older release is on old"), "{text}");
    let (status, text) = post(&new, "/cluster/raise-format", String::new()).await;
    assert!(status == 409 && text.contains("an older release runs on old"), "{text}");

    process.terminate().await;
    assert_eq!(add_mask(&new, "first").await.0, 503);
    start_earlier(&old, "TREFOIL_FORMAT_1").await.terminate().await;
    start_earlier(&old, "TREFOIL_FORMAT_2").await.terminate().await;
    let raise = async || post(&new, "/cluster/raise-format", String::new()).await.0;
    wait_for_value("the response to the command", 200, raise).await;

    for version in [1, 2] {
        process = spawn_earlier(&old, &format!("TREFOIL_FORMAT_{version}"));
        assert!(!wait_for("the old node ends", async || process.exit_status()).await.success());
        let log = fs::read_to_string(old.dir().join("earlier.log")).unwrap();
        let refusal = format!(
            r#"has format version 4, but the release of node "old" reads only up to version {version}"#
        );
        assert!(log.contains(&refusal), "{log}");
    }
    assert!(add_mask(&new, "first").await.0 < 300);
}
