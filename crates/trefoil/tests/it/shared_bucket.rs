//! A bucket belongs to one installation. The tests of `cluster::identity` have the starts that cannot know it at once.

use crate::harness::{
    Server, free_ports, http_client, now_ns, run_on, wait_for, wait_for_text, wait_for_value,
};
use base::unit::DAY_NS;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};

const QUESTION: &str = "still uses this bucket";
const HELD_BACK: &str = "this server has a new disk";

fn single_server(name: &str, bucket: &Path) -> Server {
    let mut server = Server::new(&format!(
        "ring: {{instance_id: {name}}}, storage: {{filesystem: {{chunks_directory: {}}}}}",
        bucket.display()
    ));
    server.flags.push("-log.level=info".to_owned());
    server
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<_> =
        entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

/// Starts `server`, and waits until its presence record has replaced all others.
async fn start_present(server: &mut Server, bucket: &Path) {
    let records = || files(&bucket.join("cluster/presence"));
    let earlier = records();
    server.start().await;
    wait_for(
        "the server has a presence record",
        async || matches!(&records()[..], [record] if !earlier.contains(record)),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_server_and_a_node_are_refused_before_they_change_anything() {
    let bucket = tempfile::tempdir().unwrap();
    let mut first = single_server("production", bucket.path());
    start_present(&mut first, bucket.path()).await;
    let revisions = bucket.path().join("cluster/installation");
    // A start stores its member and its retention in separate revisions.
    let is_complete = |path: &PathBuf| {
        let text = fs::read_to_string(path).unwrap_or_default();
        let has_retention = text.split_once("in_force").is_some_and(|(_, rest)| rest.contains("total_bytes"));
        text.contains("production") && has_retention
    };
    let is_revision = |path: &&PathBuf| path.file_name().is_some_and(|name| name.len() == 20);
    wait_for("the server is in the record", async || {
        files(&revisions).iter().filter(is_revision).any(is_complete)
    })
    .await;
    let objects = || {
        let mut objects = files(bucket.path());
        objects.retain(|path| !path.starts_with(bucket.path().join("cluster/presence")));
        objects
    };
    let before = objects();
    let [port] = free_ports();
    for mut second in [
        single_server("staging", bucket.path()),
        Server::node("a", "all", bucket.path(), port, &[format!("127.0.0.1:{port}")]),
    ] {
        let refusal = second.refusal().await;
        assert!(
            refusal.contains(QUESTION) && refusal.contains("the single server production is running"),
            "{refusal}"
        );
        assert_eq!(objects(), before);
    }
    assert_eq!(first.get_as("fake", "/cluster/status").await.unwrap()["healthy"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_successor_does_not_wait_and_is_the_same_installation() {
    let bucket = tempfile::tempdir().unwrap();
    let mut server = single_server("first", bucket.path());
    start_present(&mut server, bucket.path()).await;
    let id = fs::read(bucket.path().join("cluster/id")).unwrap();
    server.kill();
    let mut server = single_server("on-a-new-disk", bucket.path());
    start_present(&mut server, bucket.path()).await;
    assert!(!server.log_tail().contains(QUESTION), "{}", server.log_tail());
    server.terminate().await;
    assert_eq!(files(&bucket.path().join("cluster/presence")), [] as [PathBuf; 0]);

    // A lifecycle rule deletes the oldest objects.
    fs::remove_dir_all(bucket.path().join("cluster")).unwrap();
    fs::create_dir(bucket.path().join("cluster")).unwrap();
    server.start().await;
    assert_eq!(fs::read(bucket.path().join("cluster/id")).unwrap(), id);
    let record =
        fs::read_to_string(files(&bucket.path().join("cluster/installation")).last().unwrap()).unwrap();
    assert!(record.contains(r#""is_new":true"#), "{record}");
}

/// Writes a block with a line that is `days` old, and has that number as its text.
async fn store_line(server: &Server, days: i64) {
    let time = (now_ns() - days * DAY_NS).to_string();
    let body = json!({"streams": [{"stream": {"app": "shop"}, "values": [[time, days.to_string()]]}]});
    let post = |path: &str| http_client().post(server.url() + path).header("x-scope-orgid", "fake");
    let push = post("/loki/api/v1/push").header("content-type", "application/json").body(body.to_string());
    for request in [push, post("/flush")] {
        let answer = request.send().await.unwrap();
        assert_eq!(answer.status(), 204, "{}", answer.text().await.unwrap());
    }
}

/// The ages of the lines of [`store_line`] that are left, in days.
async fn stored_days(server: &Server) -> Vec<i64> {
    let path = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&since=20d";
    let answer = wait_for("an answer", async || server.get_as("fake", path).await).await;
    let streams = answer["data"]["result"].as_array().unwrap();
    let values = streams.iter().flat_map(|stream| stream["values"].as_array().unwrap());
    values.map(|value| value[1].as_str().unwrap().parse().unwrap()).collect()
}

async fn status(server: &Server) -> String {
    server.get_as("fake", "/cluster/status").await.unwrap().to_string()
}

/// Starts `server`, whose retention is 6 days, and ends it once `bucket` has that retention and a line of 5 days.
async fn run_owner(server: &mut Server, bucket: &Path) {
    server.start().await;
    store_line(server, 5).await;
    let has_retention = |path: &PathBuf| {
        let text = fs::read_to_string(path).unwrap_or_default();
        text.split_once("in_force").is_some_and(|(_, rest)| rest.contains(r#""6d""#))
    };
    let revisions = bucket.join("cluster/installation");
    wait_for("the stored retention", async || files(&revisions).iter().any(has_retention)).await;
    server.terminate().await;
}

/// Checks that a round of `guest`, whose own retention is a day, deletes by the 6 days of [`run_owner`].
async fn assert_held_back(guest: &Server) {
    wait_for_text(HELD_BACK, async || status(guest).await).await;
    store_line(guest, 15).await;
    wait_for("a round of retention", async || !stored_days(guest).await.contains(&15)).await;
    assert_eq!(stored_days(guest).await, [5]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_disk_deletes_by_its_own_retention_only_after_a_confirmation() {
    let bucket = tempfile::tempdir().unwrap();
    let mut production = single_server("production", bucket.path());
    production.add_config("retention: 6d\n");
    run_owner(&mut production, bucket.path()).await;

    let mut staging = single_server("staging", bucket.path());
    staging.add_config("retention: 1d\ncompactor: {compaction_interval: 1s}\n");
    staging.flags.push("--set=limits_config.reject_old_samples=false".to_owned());
    staging.start().await;
    assert_held_back(&staging).await;
    staging.terminate().await;

    // At the second start, the disk is no longer empty.
    staging.start().await;
    assert_held_back(&staging).await;
    run_on(&staging, &["cluster", "confirm-loss", "--retention"]);
    wait_for_value("the number of old lines", 0, async || stored_days(&staging).await.len()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_confirmation_makes_owners_of_all_running_nodes() {
    let bucket = tempfile::tempdir().unwrap();
    let node = |name: &str, retention: &str| {
        let node = Server::node(name, "all", bucket.path(), 0, &["bucket".to_owned()]);
        node.change_config(|config| {
            config["compactor"] = json!({"retention_enabled": true, "compaction_interval": "1s"});
            config["limits_config"] = json!({"retention_period": retention, "reject_old_samples": false});
        });
        node
    };
    run_owner(&mut node("a", "6d"), bucket.path()).await;

    let [mut a, mut b] = ["a", "b"].map(|name| node(name, "1d"));
    a.start().await;
    assert_held_back(&a).await;
    b.start().await;
    a.wait_for_ring(&[("a", "ACTIVE"), ("b", "ACTIVE")]).await;
    wait_for_text(HELD_BACK, async || status(&b).await).await;
    run_on(&a, &["cluster", "confirm-loss", "--retention"]);
    for node in [&a, &b] {
        wait_for("the end of the warning", async || !status(node).await.contains(HELD_BACK)).await;
        wait_for_value("the number of old lines", 0, async || stored_days(node).await.len()).await;
    }
}
