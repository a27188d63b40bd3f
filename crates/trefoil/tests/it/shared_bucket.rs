//! A bucket belongs to one installation. The tests of `cluster::identity` have the starts that cannot know it at once.

use crate::harness::{Server, free_ports, wait_for};
use std::fs;
use std::path::{Path, PathBuf};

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
