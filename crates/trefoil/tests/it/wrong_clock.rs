//! Nothing is deleted on one reading of the clock: restarts, reboots, the operator and peers.

use crate::harness::{
    DAY, HOUR, MINUTE, Server, TestClock, free_ports, http_client, now_ns, run_on, trefoil, wait_for,
    wait_for_text, wait_for_value,
};
use base::unit::{DAY_NS, HOUR_NS, SECOND_NS};
use cluster::checked_json;
use model::time::rfc3339;
use reqwest::Method;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Duration;

const YEAR_NS: i64 = 365 * DAY_NS;

const RETENTION: &str = "compactor: {retention_enabled: true, compaction_interval: 10s, retention_delete_delay: 1m}\nlimits_config: {retention_period: 30d}\n";

/// A clock after the first minutes of the host, in which a step would count as part of a gap.
async fn start_clock() -> TestClock {
    let clock = TestClock::start();
    clock.advance_in_steps(HOUR, HOUR).await;
    clock
}

async fn start_with_retention(ahead_ns: i64) -> Server {
    let mut server = Server::with_defaults();
    server.add_config(RETENTION);
    server.step_clock(ahead_ns);
    server.start().await;
    server
}

/// Stores a block with one line, whose time is `ahead_ns` after that of the test.
async fn store_block(server: &Server, ahead_ns: i64) {
    let values = json!([[(now_ns() + ahead_ns).to_string(), "an order"]]);
    server.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": values}]})).await;
    server.flush().await;
}

/// The blocks of logs below `directory`. Calls of administrators add some, because they are audited.
fn block_files(directory: &Path) -> Vec<PathBuf> {
    let mut paths = vec![directory.to_owned()];
    let mut files = Vec::new();
    while let Some(path) = paths.pop() {
        let name = path.to_string_lossy();
        if name.contains("/logs/") && name.ends_with(".block") {
            files.push(path.clone());
        }
        paths.extend(path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path()));
    }
    files
}

fn blocks(directory: &Path) -> usize {
    block_files(directory).len()
}

fn existing(files: &[PathBuf]) -> usize {
    files.iter().filter(|file| file.exists()).count()
}

/// Gives retention the time to remove expired blocks, and to delete their objects.
async fn let_retention_run(clock: &TestClock) {
    clock.advance_in_steps(3 * MINUTE, MINUTE / 3).await;
}

fn record(server: &Server) -> PathBuf {
    server.data().join("confirmed-time")
}

/// Stops `server`, and lets its next start be after a boot of its host.
async fn switch_off(server: &mut Server) {
    const MAGIC: &str = "trefoil-confirmed-time";
    wait_for("the record", async || record(server).exists().then_some(())).await;
    server.terminate().await;
    let mut content: Value =
        checked_json::decode(MAGIC, "record", &std::fs::read(record(server)).unwrap()).unwrap();
    content["boot"] = "an earlier boot".into();
    std::fs::write(record(server), checked_json::encode(MAGIC, &content).unwrap()).unwrap();
}

/// The lines of the status that are about clocks.
async fn notes(server: &Server) -> String {
    let status = server.get_as("fake", "/cluster/status").await.unwrap();
    let notes = status["notes"].as_array().unwrap().iter().filter_map(Value::as_str);
    notes.filter(|note| note.contains("the system clock")).collect::<Vec<_>>().join("\n")
}

async fn unconfirmed_days(server: &Server) -> i64 {
    (server.metric("trefoil_clock_unconfirmed_seconds", "").await / 86_400.0).round() as i64
}

#[tokio::test]
async fn no_kind_of_start_believes_a_clock_that_is_a_year_ahead() {
    let clock = start_clock().await;
    let mut server = start_with_retention(0).await;
    store_block(&server, 0).await;
    switch_off(&mut server).await;
    server.step_clock(YEAR_NS);
    for start in ["after a boot", "in the same boot", "with a damaged record", "without a record"] {
        match start {
            "with a damaged record" => std::fs::write(record(&server), "damaged").unwrap(),
            "without a record" => std::fs::remove_file(record(&server)).unwrap(),
            _ => {}
        }
        server.start().await;
        if start == "after a boot" {
            // Its receive time must not confirm the clock.
            store_block(&server, YEAR_NS).await;
        }
        clock.advance_in_steps(2 * DAY, 12 * HOUR).await;
        assert_eq!(blocks(&server.data()), 2, "{start}");
        assert!(unconfirmed_days(&server).await >= 365, "{start}");
        assert!(notes(&server).await.contains("run `trefoil cluster confirm-time`"), "{start}");
        server.terminate().await;
    }
}

#[tokio::test]
async fn retention_keeps_its_pace_under_a_wrong_clock() {
    let clock = start_clock().await;
    let mut server = start_with_retention(0).await;
    store_block(&server, 0).await;
    server.step_clock(YEAR_NS);
    for (duration, expected) in [(29 * DAY, 1), (2 * DAY, 0)] {
        clock.advance_in_steps(duration, duration).await;
        let_retention_run(&clock).await;
        assert_eq!(blocks(&server.data()), expected);
    }
}

#[tokio::test]
async fn a_weekend_without_power_is_quiet_and_a_month_needs_no_operator() {
    let clock = start_clock().await;
    let mut server = start_with_retention(0).await;
    store_block(&server, 0).await;
    for (pause, alert_days) in [(3 * DAY, 0), (31 * DAY, 31)] {
        switch_off(&mut server).await;
        clock.advance_in_steps(pause, pause).await;
        server.start().await;
        let_retention_run(&clock).await;
        assert_eq!(unconfirmed_days(&server).await, alert_days);
        assert_eq!(notes(&server).await.is_empty(), alert_days == 0);
        assert_eq!(blocks(&server.data()), 1);
        clock.advance_in_steps(26 * HOUR, 13 * HOUR).await;
    }
    let_retention_run(&clock).await;
    assert_eq!((blocks(&server.data()), unconfirmed_days(&server).await), (0, 0));
}

#[tokio::test]
async fn the_operator_confirms_only_a_clock_that_agrees_with_their_own() {
    // The command reads the system's clock, so little time may pass before it.
    let clock = TestClock::start();
    let mut server = start_with_retention(-40 * DAY_NS).await;
    store_block(&server, -40 * DAY_NS).await;
    let [start, end] = [-41, -39].map(|days| now_ns() + days * DAY_NS);
    let query = format!(r#"/loki/api/v1/query_range?query={{app="shop"}}&start={start}&end={end}"#);
    let old_streams = async |server: &Server| {
        server.get_as("fake", &query).await.unwrap()["data"]["result"].as_array().unwrap().len()
    };
    server.step_clock(40 * DAY_NS + YEAR_NS);
    let refused = trefoil(&["cluster", "confirm-time"]).env("LOKI_ADDR", server.url()).output().unwrap();
    let text = String::from_utf8(refused.stdout).unwrap();
    assert!(!refused.status.success() && text.contains("which is 365d away from"), "{text}");

    server.step_clock(-YEAR_NS);
    let_retention_run(&clock).await;
    assert_eq!((old_streams(&server).await, unconfirmed_days(&server).await), (1, 40));
    assert!(run_on(&server, &["cluster", "confirm-time"]).contains("confirmed that it is 2"));
    server.terminate().await;
    server.start().await;
    let_retention_run(&clock).await;
    assert_eq!((old_streams(&server).await, notes(&server).await), (0, String::new()));
}

#[tokio::test]
async fn replaced_blocks_keep_their_delay_when_a_step_is_confirmed() {
    let clock = start_clock().await;
    let mut server = Server::with_defaults();
    server.add_config("compactor: {retention_delete_delay: 2h}\n");
    server.start().await;
    store_block(&server, 0).await;
    store_block(&server, 0).await;
    let replaced = block_files(&server.data());
    server.step_clock(DAY_NS);
    let post = async |path: String| {
        let answer = http_client().post(server.url() + &path).send().await.unwrap();
        assert!(answer.status().is_success(), "{path}");
    };
    post("/compact".to_owned()).await;
    post(format!("/cluster/confirm-time?time={}", rfc3339(now_ns() + DAY_NS))).await;
    for (duration, expected) in [(HOUR, 2), (2 * HOUR, 0)] {
        clock.advance_in_steps(duration, HOUR / 2).await;
        assert_eq!(existing(&replaced), expected);
    }
}

#[tokio::test]
async fn tokens_and_silences_expire_by_a_clock_that_is_not_confirmed() {
    let _clock = start_clock().await;
    let mut server = Server::with_tokens("", "");
    server.start().await;
    let start = rfc3339(now_ns());
    let end = rfc3339(now_ns() + HOUR_NS);
    let guest = server
        .token(json!({"name": "guest", "tenants": ["fake"], "permissions": ["read"], "expires": end}))
        .await;
    let member = server.member_of("fake").await;
    let path = "/alertmanager/api/v2/silences";
    let matchers = json!([{"name": "app", "value": "shop", "isRegex": false}]);
    let silence = json!({"matchers": matchers, "startsAt": start, "endsAt": end, "createdBy": "test", "comment": "test"});
    assert_eq!(member.send(Method::POST, path, silence.to_string()).await.0, 200);
    let confirmation = format!("/cluster/confirm-time?time={start}");
    assert_eq!(guest.send(Method::POST, &confirmation, String::new()).await.0, 403);

    for (step_ns, status, state) in [(0, 200, "active"), (YEAR_NS, 401, "expired")] {
        server.step_clock(step_ns);
        assert_eq!(guest.send(Method::GET, "/loki/api/v1/labels", String::new()).await.0, status);
        let silences: Value =
            serde_json::from_str(&member.send(Method::GET, path, String::new()).await.1).unwrap();
        assert_eq!(silences[0]["status"]["state"], state);
    }
}

#[tokio::test]
async fn a_full_disk_loses_blocks_that_are_newer_than_the_confirmed_time() {
    let clock = start_clock().await;
    let mut server = Server::with_defaults();
    server.add_config("compactor: {retention_enabled: true, retention_free_space: 1000TB}\n");
    server.start().await;
    wait_for("the record", async || record(&server).exists().then_some(())).await;
    server.step_clock(YEAR_NS);
    store_block(&server, YEAR_NS - 2 * DAY_NS).await;
    store_block(&server, YEAR_NS - SECOND_NS).await;
    let_retention_run(&clock).await;
    assert_eq!((blocks(&server.data()), unconfirmed_days(&server).await), (1, 365));
}

#[tokio::test]
async fn nodes_confirm_and_contradict_each_other_and_hear_the_operator() {
    let clock = start_clock().await;
    let bucket = tempfile::tempdir().unwrap();
    let ports = free_ports::<3>();
    let join = ports.map(|port| format!("127.0.0.1:{port}"));
    let node = |name, port| Server::node(name, "all", bucket.path(), port, &join);
    let mut nodes = [node("a", ports[0]), node("b", ports[1]), node("c", ports[2])];
    for node in &mut nodes {
        node.start().await;
    }
    let wait_for_days = async |nodes: &[Server; 3], days: [i64; 3]| {
        for (node, days) in nodes.iter().zip(days) {
            wait_for_value("the unconfirmed days", days, async || unconfirmed_days(node).await).await;
        }
    };

    // Its peers vouch for a node that was switched off, long before its own waiting would.
    switch_off(&mut nodes[2]).await;
    clock.advance_in_steps(31 * DAY, 31 * DAY).await;
    nodes[2].start().await;
    clock.advance(Duration::from_secs(5)).await;
    wait_for_days(&nodes, [0; 3]).await;

    nodes[2].step_clock(10 * DAY_NS);
    wait_for_text("on c, the system clock is 10d ahead of that of most other nodes", async || {
        notes(&nodes[0]).await
    })
    .await;

    // Clocks that step together are no evidence for each other.
    nodes[0].step_clock(10 * DAY_NS);
    nodes[1].step_clock(10 * DAY_NS);
    clock.advance(Duration::from_secs(5)).await;
    wait_for_days(&nodes, [10; 3]).await;
    nodes[1].wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE"), ("c", "ACTIVE")]).await;
    let url = format!("{}/cluster/confirm-time?time={}", nodes[1].url(), rfc3339(now_ns() + 10 * DAY_NS));
    let answer = http_client().post(url).send().await.unwrap().text().await.unwrap();
    assert_eq!(answer, r#"{"nodes":[{"name":"a"},{"name":"b"},{"name":"c"}]}"#);
    wait_for_days(&nodes, [0; 3]).await;

    for node in &mut nodes {
        switch_off(node).await;
    }
    clock.advance_in_steps(31 * DAY, 31 * DAY).await;
    for node in &mut nodes {
        node.start().await;
    }
    wait_for_days(&nodes, [31; 3]).await;
    clock.advance_in_steps(26 * HOUR, 13 * HOUR).await;
    wait_for_days(&nodes, [0; 3]).await;
}
