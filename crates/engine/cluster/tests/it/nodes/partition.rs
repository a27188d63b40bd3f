//! Nodes that are cut off from the others, and still reach the bucket.

use super::cluster::Cluster;
use cluster::memory_network::Fault;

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
