//! A bucket belongs to one installation. The tests of `cluster::identity` have the starts that cannot know it at once.

use crate::harness::{Server, free_ports, now_ns, run_on, wait_for, wait_for_value};
use base::unit::DAY_NS;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

const QUESTION: &str = "still uses this bucket";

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
    let has_member = |path: &PathBuf| fs::read_to_string(path).is_ok_and(|text| text.contains("production"));
    let is_revision = |path: &&PathBuf| path.file_name().is_some_and(|name| name.len() == 20);
    wait_for("the server is in the record", async || {
        files(&revisions).iter().filter(is_revision).any(has_member)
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

async fn old_line_count(server: &Server) -> usize {
    let path = "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&since=20d";
    let answer = wait_for("an answer", async || server.get_as("fake", path).await).await;
    answer["data"]["result"][0]["values"].as_array().map_or(0, Vec::len)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_disk_deletes_by_its_own_retention_only_after_a_confirmation() {
    let bucket = tempfile::tempdir().unwrap();
    let mut production = single_server("production", bucket.path());
    production.start().await;
    let time = (now_ns() - 5 * DAY_NS).to_string();
    production.push(&json!({"streams": [{"stream": {"app": "shop"}, "values": [[time, "old"]]}]})).await;
    production.flush().await;
    production.terminate().await;

    let mut staging = single_server("staging", bucket.path());
    staging.add_config("retention: 1d\ncompactor: {compaction_interval: 1s}\n");
    // At the second start, the disk is no longer empty.
    for _ in 0..2 {
        staging.start().await;
        tokio::time::sleep(Duration::from_secs(2)).await;
        staging.terminate().await;
    }
    production.start().await;
    assert_eq!(old_line_count(&production).await, 1);
    production.terminate().await;

    staging.start().await;
    run_on(&staging, &["cluster", "confirm-loss", "--retention"]);
    wait_for_value("the number of old lines", 0, async || old_line_count(&staging).await).await;
}
