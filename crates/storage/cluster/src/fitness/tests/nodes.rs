//! Nodes that gossip in simulated time.

use crate::fitness::{problems, unreadiness};
use crate::gossip::{Gossip, OPERATION};
use crate::identity::Identity;
use crate::join::JoinAddresses;
use crate::member::{Member, Role, State};
use crate::members::Members;
use crate::memory_network::MemoryNetwork;
use base::Clock;
use base::metrics::Registry;
use base::unit::{MINUTE_NS, MS_NS};
use bucket::{Bucket, Connection};
use std::collections::BTreeSet;
use std::time::Duration;

struct Node {
    members: Members,
    clock: Clock,
    bucket: Bucket,
}

struct Cluster(Vec<Node>);

impl Cluster {
    /// Starts the nodes `n0`, `n1` and so on, each with its `roles`.
    async fn start(roles: &[&[Role]]) -> Self {
        Self::start_apart(roles, 0).await
    }

    /// The same with clocks of which each is `apart_ns` ahead of the one before.
    async fn start_apart(roles: &[&[Role]], apart_ns: i64) -> Self {
        let network = MemoryNetwork::default();
        let shared = Bucket::memory();
        let mut nodes = Vec::new();
        for (number, roles) in roles.iter().enumerate() {
            let address = format!("127.0.0.1:{}", number + 1);
            let clock = Clock::paused();
            clock.step(number as i64 * apart_ns);
            let own = Member::new(&format!("n{number}"), &address, roles.to_vec());
            let own = Member { state: State::Active, is_ready: true, ..own };
            let bucket = shared.reconnect();
            let join = JoinAddresses::new(&["127.0.0.1:1".to_owned()], &own.name, &bucket).unwrap();
            let members = Members::new(own, clock.clone());
            let identity = Identity::new(&bucket, "");
            let transport = network.transport(&address);
            let registry = Registry::default();
            let gossip = Gossip::new(members.clone(), transport, bucket.clone(), identity, join, &registry);
            network.serve(&address, OPERATION, gossip.clone());
            gossip.join().await.unwrap();
            gossip.announce().await;
            tokio::spawn(gossip.run());
            nodes.push(Node { members, clock, bucket });
        }
        let cluster = Self(nodes);
        cluster.pass(3, || ()).await;
        cluster
    }

    /// Lets `seconds` pass, and calls `check` four times a second.
    async fn pass(&self, seconds: u32, check: impl Fn()) {
        for _ in 0..4 * seconds {
            tokio::time::sleep(Duration::from_millis(250)).await;
            self.0.iter().for_each(|node| node.clock.advance(250 * MS_NS));
            check();
        }
    }

    /// The nodes that own some work of `role` in the eyes of any node.
    fn owners(&self, role: Role) -> String {
        let owners_for = |node: &Node| -> Vec<_> {
            (0..30)
                .filter_map(|work| Some(node.members.owner(role, &work.to_string())?.name.clone()))
                .collect()
        };
        Vec::from_iter(self.0.iter().flat_map(owners_for).collect::<BTreeSet<_>>()).join(" ")
    }

    fn unready(&self) -> Vec<usize> {
        (0..self.0.len()).filter(|at| unreadiness(&self.0[*at].members.view()).is_some()).collect()
    }

    fn problems(&self, at: usize) -> String {
        problems(&self.0[at].members.view(), &self.0[at].members.peer_clocks()).join("\n")
    }

    fn assert_all_fit(&self) {
        assert!(self.0.iter().all(|node| node.members.own().unfitness.is_none()), "{}", self.problems(0));
    }
}

impl Node {
    /// Changes the connection to the bucket, and makes a request.
    fn connect(&self, connection: Connection) {
        self.bucket.set_connection(connection);
        let bucket = self.bucket.clone();
        tokio::spawn(async move { bucket.unless_away(bucket.get("a")).await });
    }
}

#[tokio::test(start_paused = true)]
async fn a_step_ends_ownership_at_once_and_its_correction_brings_it_back() {
    for (count, step_ns, text) in [(3, 10 * MINUTE_NS, "10m0s ahead of"), (2, -MINUTE_NS, "1m0s behind")] {
        let cluster = Cluster::start(&vec![Role::ALL; count]).await;
        let all = cluster.owners(Role::Ruler);
        let node = &cluster.0[0];
        node.clock.step(step_ns);
        assert!((0..30).all(|work| !node.members.owns(Role::Ruler, &work.to_string())));
        cluster.pass(3, || assert_eq!(cluster.unready(), [0])).await;
        assert_eq!(format!("n0 {}", cluster.owners(Role::Ruler)), all);
        assert_eq!(cluster.owners(Role::Ingester), all);
        let problems = cluster.problems(1);
        assert!(problems.starts_with(&format!("n0 is unfit: its clock is {text} ")), "{problems}");
        assert_eq!(problems.lines().count(), 1, "{problems}");
        node.clock.step(-step_ns);
        cluster.pass(3, || ()).await;
        assert_eq!((cluster.owners(Role::Ruler), cluster.problems(1)), (all, String::new()));
    }
}

#[tokio::test(start_paused = true)]
async fn an_unfit_node_keeps_a_role_that_no_fit_node_has() {
    let write: &[Role] = &[Role::Distributor, Role::Ingester];
    let cluster = Cluster::start(&[Role::ALL, write, write]).await;
    cluster.0[0].clock.step(10 * MINUTE_NS);
    cluster.pass(3, || assert!(cluster.unready().is_empty())).await;
    assert_eq!([Role::Distributor, Role::Ruler].map(|role| cluster.owners(role)), ["n1 n2", "n0"]);
    assert!(cluster.problems(2).contains("no fit node can replace it as querier"), "{}", cluster.problems(2));
}

#[tokio::test(start_paused = true)]
async fn clocks_that_nobody_can_judge_are_named() {
    let cluster = Cluster::start_apart(&[Role::ALL; 2], 10 * MINUTE_NS).await;
    cluster.pass(5, || cluster.assert_all_fit()).await;
    assert_eq!((cluster.owners(Role::Ruler).as_str(), cluster.unready()), ("n0 n1", vec![]));
    assert!(
        cluster.problems(0).starts_with("the clock of n1 is 10m0s ahead of that of n0"),
        "{}",
        cluster.problems(0)
    );
}

#[tokio::test(start_paused = true)]
async fn a_large_cluster_soon_accepts_a_step_of_all_clocks() {
    let cluster = Cluster::start(&[Role::ALL; 24]).await;
    cluster.0.iter().for_each(|node| node.clock.step(10 * MINUTE_NS));
    cluster.pass(5, || ()).await;
    cluster.assert_all_fit();
}

#[tokio::test(start_paused = true)]
async fn a_node_that_alone_has_lost_the_bucket_gives_up_its_work() {
    for (connection, seconds) in [(Connection::Refuses, 8), (Connection::Hangs, 25)] {
        let cluster = Cluster::start(&[Role::ALL; 3]).await;
        cluster.0[0].connect(connection);
        cluster.pass(seconds, || ()).await;
        assert_eq!((cluster.owners(Role::Compactor).as_str(), cluster.unready()), ("n1 n2", vec![0]));
        assert_eq!(cluster.0[1].members.view().ring().names().join(" "), "n1 n2");
        assert!(cluster.problems(2).starts_with("n0 is unfit: it cannot use the bucket"));
        cluster.0[0].connect(Connection::Works);
        cluster.pass(10, || assert_eq!(cluster.unready(), [0])).await;
        cluster.pass(15, || ()).await;
        assert_eq!((cluster.owners(Role::Compactor).as_str(), cluster.unready()), ("n0 n1 n2", vec![]));
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_for_all_moves_no_work_although_only_one_node_notices_it() {
    for connection in [Connection::Refuses, Connection::Hangs] {
        let cluster = Cluster::start(&[Role::ALL; 3]).await;
        for seconds in [1, 2, 3, 5, 8, 13, 60] {
            cluster.0.iter().for_each(|node| node.bucket.set_connection(connection));
            cluster.0[2].connect(connection);
            cluster.pass(seconds, || cluster.assert_all_fit()).await;
            cluster.0.iter().for_each(|node| node.bucket.set_connection(Connection::Works));
            cluster.pass(seconds, || cluster.assert_all_fit()).await;
        }
    }
}
