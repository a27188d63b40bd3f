//! Reads while the bucket is unavailable.

use super::cluster::{Cluster, NOW_NS, selection};
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Error, Result};
use bucket::Connection;
use bytes::Bytes;
use cluster::disks::{CopySet, Disk};
use cluster::memory_network::Fault;
use cluster::replicate::COPY;
use cluster::transport::Service;
use model::{BoxFuture, Direction, Recent as _, Select as _, Selection, TimeRange};
use std::sync::Arc;
use std::time::Duration;

/// Takes no copies.
struct FullDisk;

impl Service for FullDisk {
    fn answer(&self, _: Bytes, _: Duration) -> BoxFuture<'_, Result<Bytes>> {
        Box::pin(std::future::ready(Err(Error::unavailable("the disk is full"))))
    }
}

fn cut_bucket(cluster: &Cluster, connection: Connection) {
    cluster.nodes.iter().for_each(|node| node.bucket.set_connection(connection));
}

fn since(start_ns: i64) -> Selection {
    Selection { range: TimeRange::new(start_ns, i64::MAX), ..selection(Direction::Forward) }
}

async fn wait_until(is_done: impl AsyncFn() -> bool) {
    let polling = async {
        while !is_done().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), polling).await.unwrap();
}

/// Waits until the cache of a node has the only block.
async fn wait_for_block(cluster: &Cluster, number: usize) {
    let objects = cluster.bucket.list("").await.unwrap();
    let block = objects.iter().find(|object| object.name.ends_with(".block")).unwrap();
    wait_until(async || cluster.nodes[number].bucket.get_cached(&block.name, 0..block.bytes).await.is_ok())
        .await;
}

async fn assert_complete(cluster: &Cluster, number: usize, texts: &[&str]) {
    let (found, warnings) = cluster.texts(number).await;
    assert_eq!(warnings, [""; 0]);
    assert_eq!(found, texts);
    // These fail if anything is reported.
    let store = &cluster.process(number).store;
    let selection = selection(Direction::Forward);
    assert_eq!(store.streams(selection.stream_query()).await.unwrap().len(), 1);
    assert_eq!(store.label_values(selection.stream_query(), "app").await.unwrap(), ["a"]);
    assert_eq!(store.estimate(selection).await.unwrap().streams, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_answer_for_a_dead_node_whose_entry_nobody_knows() {
    let mut cluster = Cluster::start_with_caches(3, 3).await;
    cluster.push_to(0, "a", &[(1, "flushed")]).await;
    cluster.flush(0).await;
    cluster.push_to(0, "a", &[(2, "in memory")]).await;
    cut_bucket(&cluster, Connection::Hangs);
    cluster.kill(0);
    assert_complete(&cluster, 1, &["flushed", "in memory"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn entry_and_block_of_a_dead_writer_come_from_another_node() {
    let mut cluster = Cluster::start_with_caches(3, 3).await;
    cluster.push_to(0, "a", &[(NOW_NS, "flushed")]).await;
    cluster.flush(0).await;
    wait_for_block(&cluster, 1).await;
    cluster.fail(0, 2, Some(Fault::Refuses));
    let handoff = cluster.process(0).joined.handoff();
    let follower = &cluster.process(1).store;
    tokio::select! {
        () = handoff.run() => {}
        () = wait_until(async || follower.logs().catalogue_entry == 1) => {}
    }
    drop(handoff);
    cut_bucket(&cluster, Connection::Refuses);
    cluster.kill(0);
    assert_complete(&cluster, 2, &["flushed"]).await;
    assert_eq!(cluster.process(2).store.logs().catalogue_entry, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_were_acknowledged_in_blocks_are_found() {
    let mut cluster = Cluster::start_with_caches(3, 3).await;
    cluster.push_to(0, "a", &[(NOW_NS, "copied")]).await;
    for node in &cluster.nodes[1..] {
        cluster.network.serve(&node.name, COPY, Arc::new(FullDisk));
    }
    cluster.push_to(0, "a", &[(NOW_NS + 1, "without copies")]).await;
    wait_for_block(&cluster, 1).await;
    cut_bucket(&cluster, Connection::Refuses);
    cluster.kill(0);
    assert_complete(&cluster, 2, &["copied", "without copies"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_others_confirm_the_catalogue_of_a_node_that_starts_in_an_outage() {
    let mut cluster = Cluster::start_with_caches(3, 3).await;
    cluster.kill(2);
    cluster.push_to(0, "a", &[(NOW_NS, "flushed")]).await;
    cluster.flush(0).await;
    wait_for_block(&cluster, 1).await;
    cluster.process(1).store.catch_up(1, false).await.unwrap();
    cut_bucket(&cluster, Connection::Refuses);
    cluster.nodes[2].bucket.set_local_copy(bucket::Bucket::memory());
    cluster.start_node(2).await;
    assert_eq!(cluster.process(2).store.logs().catalogue_entry, model::UNCONFIRMED_ENTRY);
    assert_complete(&cluster, 2, &["flushed"]).await;
    cluster.fail(1, 0, Some(Fault::Refuses));
    assert_eq!(cluster.texts(1).await.1.len(), 1, "two of three tell no entry");
    let handoff = cluster.process(2).joined.handoff();
    let store = &cluster.process(2).store;
    tokio::select! {
        () = handoff.run() => {}
        () = wait_until(async || store.logs().catalogue_entry == 1) => {}
    }
    assert_complete(&cluster, 1, &["flushed"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn too_many_silent_nodes_are_reported() {
    for (nodes, copies, dead) in [(2, 3, 1), (3, 1, 1), (3, 3, 2)] {
        let mut cluster = Cluster::start_with_caches(nodes, copies).await;
        cluster.push_to(0, "a", &[(1, "own")]).await;
        cut_bucket(&cluster, Connection::Refuses);
        (1..=dead).for_each(|number| cluster.kill(number));
        let (found, warnings) = cluster.texts(0).await;
        assert_eq!(found, ["own"]);
        assert!(warnings.iter().any(|text| text.contains("the list of the newest blocks")), "{warnings:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_ranges_with_an_unreadable_block_are_reported() {
    let cluster = Cluster::start_with_caches(1, 1).await;
    for (ts_ns, text) in [(NOW_NS - 4 * HOUR_NS, "old"), (NOW_NS, "young")] {
        cluster.push_to(0, "a", &[(ts_ns, text)]).await;
        cluster.flush(0).await;
    }
    cut_bucket(&cluster, Connection::Refuses);
    assert_eq!(cluster.query(0, since(NOW_NS - HOUR_NS)).await, (vec!["young".to_owned()], vec![]));
    let (found, warnings) = cluster.texts(0).await;
    assert_eq!(found, ["young"]);
    assert!(
        matches!(&warnings[..], [text] if text.contains("some blocks of this time range")),
        "{warnings:?}"
    );
    let store = &cluster.process(0).store;
    let all = selection(Direction::Forward);
    let errors = [
        store.streams(all.stream_query()).await.map(drop),
        store.label_names(all.stream_query()).await.map(drop),
        store.estimate(all).await.map(drop),
    ];
    assert_eq!(errors.map(|error| error.unwrap_err().to_string()), [warnings[0].as_str(); 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_disk_does_not_concern_later_times() {
    let cluster = Cluster::start(3, 3).await;
    cluster.nodes[1].members.update_own(|own| own.registered_ns = NOW_NS);
    cluster.notice(&[]);
    let lost = Disk { id: "lost".into(), node: "node-1".into(), number: 1, copies: vec![CopySet::default()] };
    cluster.nodes[0].members.set_missing_disks(vec![lost]);
    // Rows may be ten minutes ahead of the clock.
    assert_eq!(cluster.query(0, since(NOW_NS + 10 * MINUTE_NS)).await.1.len(), 1);
    assert_eq!(cluster.query(0, since(NOW_NS + 11 * MINUTE_NS)).await.1, [""; 0]);
}
