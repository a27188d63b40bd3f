//! Nodes that are cut off from the others, and still reach the bucket.

use super::cluster::{Cluster, selection};
use bucket::Connection;
use cluster::memory_network::Fault;
use futures_util::TryStreamExt as _;
use model::{Direction, PartialResponse, Run, Select as _, Selection};

async fn start_in_zones(zones: &[&str]) -> Cluster {
    let cluster = Cluster::start(zones.len(), 3).await;
    for (node, zone) in cluster.nodes.iter().zip(zones) {
        node.members.update_own(|own| own.zone = (*zone).to_owned());
    }
    cluster.notice(&[]);
    cluster
}

async fn assert_complete(cluster: &Cluster, number: usize, texts: &[&str]) {
    let (found, warnings) = cluster.texts(number).await;
    assert_eq!(found, texts);
    assert_eq!(warnings, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_a_cut_off_zone_survive_its_loss() {
    let mut cluster = start_in_zones(&["a", "a", "b", "c"]).await;
    cluster.push_to(0, "a", &[(1, "first")]).await;
    cluster.push_to(1, "a", &[(2, "second")]).await;
    cluster.fail(0, 2, Some(Fault::Refuses));
    cluster.fail(0, 3, Some(Fault::Refuses));
    cluster.push_to(0, "a", &[(3, "cut off")]).await;
    cluster.notice(&[0, 1]);
    cluster.kill(0);
    cluster.kill(1);
    assert_complete(&cluster, 2, &["first", "second", "cut off"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loss_of_one_zone_needs_no_bucket_for_pushes() {
    for zones in [&["a", "a", "b"][..], &["a", "a", "b", "c"]] {
        let mut cluster = start_in_zones(zones).await;
        cluster.kill(2);
        cluster.push_to(0, "a", &[(1, "copied")]).await;
        let objects = cluster.bucket.list("").await.unwrap();
        assert!(!objects.iter().any(|object| object.name.ends_with(".block")), "{zones:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_of_a_released_ingester_are_read_at_once() {
    for nodes in [2, 3] {
        let cluster = Cluster::start(nodes, 3).await;
        cluster.push_to(0, "a", &[(1, "copied")]).await;
        (1..nodes).for_each(|other| cluster.fail(0, other, Some(Fault::Refuses)));
        cluster.notice(&[0]);
        cluster.nodes[1].members.release("node-0", "disk of node-0");
        cluster.push_to(0, "a", &[(2, "cut off")]).await;
        assert_complete(&cluster, 1, &["copied", "cut off"]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_row_of_an_ingester_that_was_never_reached_gives_a_warning() {
    let cluster = Cluster::start(2, 3).await;
    cluster.nodes[0].members.forget("node-1");
    cluster.nodes[1].members.forget("node-0");
    cluster.nodes[1].members.update_own(|own| own.sees_other_side = true);
    assert_complete(&cluster, 1, &[]).await;
    cluster.push_to(0, "a", &[(1, "alone")]).await;
    let (_, warnings) = cluster.texts(1).await;
    assert!(matches!(&warnings[..], [text] if text.contains("do not answer: node-0")), "{warnings:?}");
}

/// The doubts of a node, which must be the same for rows and for streams, and must not fail the read of a rule.
async fn doubts(cluster: &Cluster, number: usize) -> String {
    let store = &cluster.process(number).store;
    let of_rule = selection(Direction::Forward);
    let rows = PartialResponse::default();
    let streams = PartialResponse::default();
    let reporting_to =
        |partial: &PartialResponse| Selection { completeness: partial.completeness(), ..of_rule.clone() };
    for selection in [of_rule.clone(), reporting_to(&rows)] {
        store.select(selection).try_collect::<Vec<Run>>().await.unwrap();
    }
    store.streams(reporting_to(&streams).stream_query()).await.unwrap();
    assert_eq!(rows.doubts(), streams.doubts());
    rows.doubts().concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_warns_only_if_it_reaches_neither_an_ingester_nor_the_bucket() {
    for (is_cut_off, lacks_bucket) in [(true, false), (false, true), (true, true)] {
        let cluster = Cluster::start_with_caches(3, 3).await;
        cluster.push_to(0, "a", &[(1, "copied")]).await;
        if lacks_bucket {
            cluster.nodes[1..].iter().for_each(|node| node.bucket.set_connection(Connection::Refuses));
        }
        for (from, to) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            cluster.fail(from, to, is_cut_off.then_some(Fault::Refuses));
        }
        cluster.push_to(0, "a", &[(2, "newest")]).await;
        let is_missing = cluster.texts(1).await.0 != ["copied", "newest"];
        assert_eq!(is_missing, is_cut_off && lacks_bucket);
        assert_eq!(doubts(&cluster, 1).await.contains("cut off"), is_missing);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_warns_if_it_cannot_look_for_ingesters_that_it_has_never_reached() {
    let cluster = Cluster::start_with_caches(2, 3).await;
    cluster.nodes[1].members.update_own(|own| own.sees_other_side = true);
    cluster.nodes[1].bucket.set_connection(Connection::Refuses);
    assert!(doubts(&cluster, 1).await.contains("never reached"));
}
