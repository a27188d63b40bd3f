mod lifecycle;

use super::*;
use crate::member::Role;
use crate::rpc::{Client, Security, Server, Services};
use base::Clock;
use tokio::task::JoinHandle;

/// A node that gossips over real sockets. Its tasks end with this.
struct Node {
    address: String,
    gossip: Arc<Gossip>,
    tasks: Vec<JoinHandle<()>>,
}

impl Drop for Node {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Node {
    async fn new(name: &str, bucket: &Bucket, join: &[&Node]) -> Self {
        let server = Server::bind(&["127.0.0.1:0".to_owned()], Security::plain()).await.unwrap();
        let address = server.addresses()[0].to_string();
        let clock = Clock::System;
        let own = Member {
            incarnation: clock.now_ns() as u64,
            state: State::Active,
            ..Member::new(name, &address, vec![Role::Ingester])
        };
        let join: Vec<String> = join.iter().map(|node| node.address.clone()).collect();
        let join = JoinAddresses::new(&join, &own.name, bucket).unwrap();
        let transport = Arc::new(Client::new(Security::plain()));
        let members = Members::new(own, clock);
        let gossip = Gossip::new(
            members,
            transport,
            bucket.clone(),
            Identity::new(bucket, ""),
            join,
            &Registry::default(),
        );
        let services = Services::default();
        services.add(OPERATION, gossip.clone());
        let serving = tokio::spawn(server.run(services, std::future::pending()));
        Self { address, gossip, tasks: vec![serving] }
    }

    async fn start(name: &str, bucket: &Bucket, join: &[&Node]) -> Self {
        let mut node = Self::new(name, bucket, join).await;
        node.gossip.join().await.unwrap();
        let running = node.gossip.clone().run();
        node.tasks.push(tokio::spawn(async move { drop(running.await) }));
        node
    }

    /// Waits until the healthy members are `names`.
    async fn sees(&self, names: &[&str]) {
        let mut views = self.gossip.members.watch();
        let are_seen = |view: &Arc<View>| {
            let healthy = view.members().iter().filter(|status| status.is_healthy);
            healthy.map(|status| &*status.member.name).eq(names.iter().copied())
        };
        let waiting = tokio::time::timeout(Duration::from_secs(20), views.wait_for(are_seen)).await;
        assert!(waiting.is_ok(), "{names:?}: {:?}", self.gossip.members.view());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_find_each_other_and_notice_who_leaves() {
    let bucket = Bucket::memory();
    let a = Node::start("a", &bucket, &[]).await;
    let b = Node::start("b", &bucket, &[&a]).await;
    let c = Node::start("c", &bucket, &[&a]).await;
    for node in [&a, &b, &c] {
        node.sees(&["a", "b", "c"]).await;
    }
    assert_eq!(b.gossip.members.view().ring().names().len(), 3);
    c.gossip.leave().await;
    assert_eq!(a.gossip.members.view().ring().names().len(), 2, "it was told at once");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_has_one_node() {
    let bucket = Bucket::memory();
    let a = Node::start("a", &bucket, &[]).await;
    let b = Node::start("b", &bucket, &[&a]).await;
    b.sees(&["a", "b"]).await;
    a.sees(&["a", "b"]).await;
    // It hears of the first `b` from `a`.
    let error = Node::new("b", &bucket, &[&a]).await.gossip.join().await.unwrap_err();
    assert!(error.to_string().contains("common.ring.instance_id"), "{error}");
    drop(b);
    let b = Node::start("b", &bucket, &[&a]).await;
    b.sees(&["a", "b"]).await;
    a.gossip
        .members
        .watch()
        .wait_for(|view| view.member("b").unwrap().member.address == b.address)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_with_separate_buckets_refuse_each_other() {
    let a = Node::start("a", &Bucket::memory(), &[]).await;
    let error = Node::new("b", &Bucket::memory(), &[&a]).await.gossip.join().await.unwrap_err();
    assert!(error.to_string().contains("common.storage"), "{error}");
    assert_eq!(a.gossip.members.view().members().len(), 1);
}
