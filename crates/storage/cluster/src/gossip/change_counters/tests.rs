//! Nodes that gossip in simulated time, and watch the folders of one bucket.

use super::*;
use crate::gossip::OPERATION;
use crate::identity::Identity;
use crate::join::JoinAddresses;
use crate::member::{Member, Role};
use crate::memory_network::MemoryNetwork;
use base::Clock;
use base::metrics::Registry;
use base::unit::{MINUTE_NS, MS_NS};
use bucket::{Bucket, ChangeCursor, OtherServers};
use bytes::Bytes;
use tokio::task::JoinHandle;

/// Time between two questions of a follower.
const TICK: Duration = Duration::from_millis(500);

struct Node {
    bucket: Bucket,
    clock: Clock,
    gossip: JoinHandle<base::Error>,
}

struct Cluster {
    network: MemoryNetwork,
    objects: Bucket,
    nodes: Vec<Node>,
}

impl Cluster {
    async fn start(count: usize) -> Self {
        let mut cluster =
            Self { network: MemoryNetwork::default(), objects: Bucket::memory(), nodes: Vec::new() };
        for _ in 0..count {
            cluster.add().await;
        }
        cluster.pass(3).await;
        cluster
    }

    async fn add(&mut self) {
        let name = format!("n{}", self.nodes.len());
        let address = format!("127.0.0.1:{}", self.nodes.len() + 1);
        let bucket = self.objects.reconnect();
        let clock = Clock::paused();
        clock.step(self.nodes.first().map_or(0, |first| first.clock.now_ns() - clock.now_ns()));
        bucket.set_clock(clock.clone());
        bucket.set_other_servers(|| OtherServers::Announcing);
        let own = Member { state: State::Active, ..Member::new(&name, &address, Role::ALL.to_vec()) };
        let join = JoinAddresses::new(&["127.0.0.1:1".to_owned()], &own.name, &bucket).unwrap();
        let members = Members::new(own, clock.clone());
        let identity = Identity::new(&bucket, "");
        let transport = self.network.transport(&address);
        let gossip = Gossip::new(members, transport, bucket.clone(), identity, join, &Registry::default());
        gossip.count_changes();
        self.network.serve(&address, OPERATION, gossip.clone());
        gossip.join().await.unwrap();
        gossip.announce().await;
        self.nodes.push(Node { bucket, clock, gossip: tokio::spawn(gossip.run()) });
    }

    async fn tick(&self) {
        tokio::time::sleep(TICK).await;
        for node in &self.nodes {
            node.clock.advance(500 * MS_NS);
            node.bucket.announce_pending().await;
        }
    }

    async fn pass(&self, seconds: u32) {
        for _ in 0..2 * seconds {
            self.tick().await;
        }
    }

    /// Time until a follower on the first node has seen `count` objects in `folder`. It is up to date before `change`.
    async fn delay(&self, folder: &str, count: usize, change: impl Future<Output = ()>) -> Duration {
        let part = self.nodes[0].bucket.with_prefix(folder).unwrap();
        let mut cursor = ChangeCursor::default();
        while part.may_have_changed(&mut cursor).await {
            assert!(self.nodes[0].count(folder).await < count);
        }
        change.await;
        let mut delay = Duration::ZERO;
        while !part.may_have_changed(&mut cursor).await || self.nodes[0].count(folder).await < count {
            self.tick().await;
            delay += TICK;
        }
        delay
    }
}

impl Node {
    async fn count(&self, folder: &str) -> usize {
        self.bucket.with_prefix(folder).unwrap().list_watched("").await.unwrap().len()
    }
}

async fn write_silently(bucket: &Bucket, folder: &str) {
    bucket
        .put(&format!("{folder}/{}", bucket.list(folder).await.unwrap().len()), Bytes::new())
        .await
        .unwrap();
}

async fn write(bucket: &Bucket, folder: &str) {
    write_silently(bucket, folder).await;
    bucket.with_prefix(folder).unwrap().announce_change().await;
}

#[tokio::test(start_paused = true)]
async fn all_nodes_list_a_changed_folder_at_once_and_no_other() {
    let cluster = Cluster::start(6).await;
    for node in &cluster.nodes {
        assert_eq!((node.count("access").await, node.count("rules").await), (0, 0));
    }
    // Only a listing shows this object.
    write_silently(&cluster.objects, "rules").await;
    write(&cluster.nodes[1].bucket, "access").await;
    for seconds in [0, 200] {
        cluster.pass(seconds).await;
        for node in &cluster.nodes {
            assert_eq!((node.count("access").await, node.count("rules").await), (1, 0));
        }
    }
    assert_eq!(cluster.delay("access", 2, write(&cluster.nodes[2].bucket, "access")).await, Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_change_by_a_command_shows_after_a_minute() {
    let cluster = Cluster::start(3).await;
    let delay = cluster.delay("rules", 1, write(&cluster.objects, "rules")).await;
    assert!((60..=65).contains(&delay.as_secs()), "{delay:?}");
}

#[tokio::test(start_paused = true)]
async fn the_first_listing_after_a_pause_asks_the_bucket() {
    let cluster = Cluster::start(3).await;
    assert_eq!(cluster.nodes[0].count("access").await, 0);
    // The paused node has received no message about the change.
    write_silently(&cluster.objects, "access").await;
    cluster.nodes[0].clock.advance(MINUTE_NS);
    assert_eq!(cluster.nodes[0].count("access").await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_changes_of_a_silent_node_are_found_in_the_bucket() {
    let cluster = Cluster::start(3).await;
    let crash = async {
        write_silently(&cluster.objects, "rules").await;
        cluster.nodes[2].gossip.abort();
    };
    assert!(cluster.delay("rules", 1, crash).await <= Duration::from_secs(12));
    // It may be alive behind a partition, where it deletes the mark as a command does.
    assert!(cluster.delay("rules", 2, write(&cluster.objects, "rules")).await <= Duration::from_secs(2));
}
