//! Starts of nodes while the bucket is unavailable, has lost objects or has another cluster, in simulated
//! time.

use super::*;
use crate::format_record::{FormatRecord, Wait};
use crate::identity::SingleServerClaim;
use crate::installation::{DiskFacts, InstallationRecord};
use crate::memory_network::{Fault, MemoryNetwork};
use bucket::Connection;
use config::cluster::{ConsulConfig, KvStoreConfig};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

const ID: &str = "cluster/id";
const PREVIOUS_RELEASE: &str = "0.3.0 (commit 6c974bc)";
const OUTDATED_RELEASE: &str = "0.2.0 (commit d831690)";

struct World {
    network: MemoryNetwork,
    bucket: Bucket,
    starts: AtomicU64,
}

/// Settings and disk of a node.
struct Setup {
    name: &'static str,
    port: u16,
    join: Vec<String>,
    store: KvStoreConfig,
    key: &'static str,
    release: &'static str,
    bucket: Bucket,
    disk: TempDir,
}

/// A running node, which is killed when this is dropped.
struct Process {
    gossip: Arc<Gossip>,
    running: JoinHandle<Error>,
    network: MemoryNetwork,
}

impl Drop for Process {
    fn drop(&mut self) {
        self.running.abort();
        self.network.remove(&self.gossip.members.own().address);
    }
}

fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

fn format_of(release: &str) -> FormatRecord {
    FormatRecord { release: release.to_owned(), reads: 4, stored: None, wait: Wait::default() }
}

impl World {
    fn new() -> Self {
        Self { network: MemoryNetwork::default(), bucket: Bucket::memory(), starts: AtomicU64::new(1) }
    }

    fn setup(&self, name: &'static str, port: u16, join: &[u16]) -> Setup {
        let join = join.iter().copied().map(address).collect();
        let disk = tempfile::tempdir().unwrap();
        let store = KvStoreConfig::default();
        let bucket = self.bucket.reconnect();
        Setup { name, port, join, store, key: "first", release: PREVIOUS_RELEASE, bucket, disk }
    }

    async fn start(&self, setup: &Setup) -> Result<Process> {
        let bucket = &setup.bucket;
        let address = address(setup.port);
        let own = Member {
            incarnation: self.starts.fetch_add(1, Ordering::Relaxed),
            format: Some(format_of(setup.release)),
            ..Member::new(setup.name, &address, vec![Role::Ingester])
        };
        let join = JoinAddresses::new(&setup.join, &own.name, bucket)?.with_key_value_store(
            &setup.store,
            &own.name,
            Clock::System,
        )?;
        let identity =
            Identity::new(bucket, "").with_keys(vec![setup.key.to_owned()]).with_home(setup.disk.path());
        let members = Members::new(own, Clock::manual(0));
        let transport = self.network.transport(&address);
        let gossip = Gossip::new(members, transport, bucket.clone(), identity, join, &Registry::default());
        self.network.serve(&address, OPERATION, gossip.clone());
        gossip.join().await.inspect_err(|_| self.network.remove(&address))?;
        gossip.members.update_own(|own| own.state = State::Active);
        let running = tokio::spawn(gossip.clone().run());
        gossip.announce().await;
        Ok(Process { gossip, running, network: self.network.clone() })
    }

    /// Starts a node, and lets it write its presence record and note its members.
    async fn run(&self, setup: &Setup) -> Process {
        let process = self.start(setup).await.unwrap();
        sleep(Duration::from_secs(2)).await;
        process
    }

    /// Starts a node that must not wait.
    async fn start_at_once(&self, setup: &Setup) -> Process {
        timeout(Duration::from_secs(4), self.start(setup)).await.unwrap().unwrap()
    }

    async fn refusal(&self, setup: &Setup) -> String {
        self.start(setup).await.err().expect("the node has started").to_string()
    }

    async fn single_server(&self) -> Result<Arc<SingleServerClaim>> {
        let members = Members::new(Member::new("single", "", Vec::new()), Clock::System);
        let bucket = self.bucket.reconnect();
        let record = InstallationRecord::open(&bucket).await;
        SingleServerClaim::open(&bucket, &members, "", DiskFacts::default(), record, None).await
    }

    async fn id(&self) -> Bytes {
        self.bucket.get(ID).await.unwrap()
    }

    async fn expire_all(&self) {
        for object in self.bucket.list("").await.unwrap() {
            self.bucket.delete(&object.name).await.unwrap();
        }
    }

    async fn copy_of_bucket(&self) -> Bucket {
        let copy = Bucket::memory();
        for object in self.bucket.list("").await.unwrap() {
            copy.put(&object.name, self.bucket.get(&object.name).await.unwrap()).await.unwrap();
        }
        copy
    }
}

#[tokio::test(start_paused = true)]
async fn running_nodes_put_a_lost_id_back_and_every_status_tells() {
    let world = World::new();
    let a = world.setup("a", 1, &[1]);
    let b = world.setup("b", 2, &[1]);
    let _a = world.run(&a).await;
    let b = world.run(&b).await;
    let id = world.id().await;
    sleep(Duration::from_secs(100)).await;
    assert_eq!(b.gossip.notices().await.notes(Clock::System.now_ns()), [""; 0]);
    world.bucket.delete(ID).await.unwrap();
    sleep(Duration::from_secs(61)).await;
    assert_eq!(world.id().await, id);
    let notices = b.gossip.notices().await;
    assert!(
        notices.notes(Clock::System.now_ns())[0].contains("lost cluster objects, and a put 1 back"),
        "{notices:?}"
    );
    assert_eq!(notices.problems(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_keeper_is_an_ingester_if_there_is_one() {
    let world = World::new();
    let a = world.setup("a", 1, &[1]);
    let b = world.setup("b", 2, &[1]);
    let a = world.run(&a).await;
    let b = world.run(&b).await;
    assert_eq!(a.gossip.keeper().as_deref(), Some("a"));
    a.gossip.members.update_own(|own| own.roles = vec![Role::Querier]);
    assert_eq!(a.gossip.keeper().as_deref(), Some("b"));
    b.gossip.leave().await;
    assert_eq!(a.gossip.keeper().as_deref(), Some("a"));
}

#[tokio::test(start_paused = true)]
async fn a_starting_node_does_not_replace_a_lost_id() {
    let world = World::new();
    let a = world.setup("a", 1, &[1, 9]);
    let first = world.run(&a).await;
    let id = world.id().await;

    world.bucket.delete(ID).await.unwrap();
    drop(world.start_at_once(&world.setup("b", 2, &[9])).await);
    assert_eq!(world.id().await, id, "the presence record has it");

    world.expire_all().await;
    drop(world.start_at_once(&world.setup("c", 3, &[1])).await);
    assert_eq!(world.id().await, id, "a member has it");

    drop(first);
    world.expire_all().await;
    world.start_at_once(&a).await;
    assert_eq!((world.id().await, a.bucket.repairs().len()), (id, 1), "the disk has it");
}

#[tokio::test(start_paused = true)]
async fn another_bucket_of_the_same_name_does_not_get_the_id() {
    let world = World::new();
    let a = world.setup("a", 1, &[1]);
    let mut b = world.setup("b", 2, &[1]);
    let _a = world.run(&a).await;
    drop(world.run(&b).await);
    b.bucket = Bucket::memory();
    let error = world.refusal(&b).await;
    assert!(error.contains("both name memory, but have not found the same objects"), "{error}");
    assert_eq!(b.bucket.list("").await.unwrap(), []);
}

#[tokio::test(start_paused = true)]
async fn a_replaced_id_is_a_problem_until_it_is_deleted() {
    let world = World::new();
    let a = world.setup("a", 1, &[1]);
    let a = world.run(&a).await;
    let id = world.id().await;
    world.expire_all().await;
    Identity::new(&world.bucket, "").complete(&world.bucket).await.unwrap();
    sleep(Duration::from_secs(61)).await;
    assert!(a.gossip.notices().await.problems()[0].contains("has the id of another cluster now"));
    world.bucket.delete(ID).await.unwrap();
    sleep(Duration::from_secs(61)).await;
    assert_eq!((world.id().await, a.gossip.notices().await.problems().len()), (id, 0));
}

#[tokio::test(start_paused = true)]
async fn a_node_rejoins_by_its_disk_while_the_bucket_is_away() {
    for connection in [Connection::Refuses, Connection::Hangs] {
        let world = World::new();
        let [a, mut b] = [("a", 1), ("b", 2)]
            .map(|(name, port)| Setup { join: vec!["bucket".to_owned()], ..world.setup(name, port, &[]) });
        let a = world.run(&a).await;
        drop(world.run(&b).await);
        b.port = 3;
        b.bucket.set_connection(connection);
        let restarted = world.start_at_once(&b).await;
        assert_eq!(a.gossip.members.view().member("b").unwrap().member.address, address(3));
        assert!(restarted.gossip.identity().has_id());
        let notices = a.gossip.notices().await;
        assert!(notices.outage().unwrap().starts_with("the bucket cannot be reached from b,"), "{notices:?}");
        assert_eq!(notices.problems(), [""; 0]);
        b.bucket.set_connection(Connection::Works);
        sleep(Duration::from_secs(35)).await;
        assert!(restarted.gossip.identity().is_complete());
        let notices = a.gossip.notices().await;
        assert_eq!((notices.outage(), notices.notes(Clock::System.now_ns())), (None, Vec::new()));
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_joined_without_its_bucket_stops_if_that_is_another_one() {
    let world = World::new();
    let _a = world.run(&world.setup("a", 1, &[1])).await;
    let foreign = Bucket::memory();
    Identity::new(&foreign, "").complete(&foreign).await.unwrap();
    for bucket in [Bucket::memory(), world.copy_of_bucket().await, foreign] {
        let objects = bucket.list("").await.unwrap();
        bucket.set_connection(Connection::Refuses);
        let b = Setup { bucket, ..world.setup("b", 2, &[1]) };
        let mut process = world.run(&b).await;
        assert!(process.gossip.identity().has_id());
        b.bucket.set_connection(Connection::Works);
        let error = timeout(Duration::from_secs(5), &mut process.running).await.unwrap().unwrap();
        assert!(error.to_string().contains("need the same common.storage"), "{error}");
        assert_eq!(b.bucket.list("").await.unwrap(), objects);
    }
}

#[tokio::test(start_paused = true)]
async fn a_second_cluster_and_a_single_server_are_refused() {
    let world = World::new();
    let a = world.run(&world.setup("a", 1, &[1])).await;
    let _b = world.run(&world.setup("b", 2, &[1])).await;
    sleep(Duration::from_secs(10)).await;
    let second = [("a", 11), ("b", 12), ("c", 13)]
        .map(|(name, port)| Setup { key: "second", ..world.setup(name, port, &[11, 12, 13]) });
    for error in join_all(second.iter().map(|setup| world.refusal(setup))).await {
        assert!(error.contains("nodes a, b") && error.contains("another trefoil.cluster_secret"), "{error}");
    }
    let error = world.refusal(&world.setup("c", 13, &[13])).await;
    assert!(error.contains("join_members of this node does not lead to it"), "{error}");
    world.network.set_fault(&address(14), &address(1), Some(Fault::Hangs));
    let error = world.refusal(&world.setup("d", 14, &[14])).await;
    assert!(error.contains("this new node cannot reach it"), "{error}");
    let error = world.single_server().await.err().unwrap();
    assert!(error.to_string().contains("storage_prefix"), "{error}");
    assert_eq!(a.gossip.members.view().members().len(), 2);
    assert_eq!(a.gossip.notices().await.problems(), [""; 0]);
    assert_eq!(world.bucket.list("cluster/presence").await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn nodes_that_replace_or_may_meet_a_cluster_are_not_refused() {
    let world = World::new();
    let first = world.run(&world.setup("a", 1, &[8, 9])).await;
    // The join addresses do not lead to the cluster yet.
    drop(world.start_at_once(&world.setup("b", 2, &[8, 9])).await);
    sleep(Duration::from_secs(11)).await;
    // The network is split.
    world.network.set_fault(&address(3), &address(1), Some(Fault::Hangs));
    let mut cut_off = world.setup("c", 3, &[3, 8]);
    drop(world.run(&cut_off).await);
    sleep(Duration::from_secs(11)).await;
    // A former member may have join addresses of its own.
    cut_off.join = vec![address(3)];
    drop(world.run(&cut_off).await);
    sleep(Duration::from_secs(11)).await;
    // Only the join addresses of the cluster lead to the node.
    drop(world.run(&world.setup("d", 9, &[7])).await);
    sleep(Duration::from_secs(11)).await;
    let bucket = world.copy_of_bucket().await;
    drop(world.run(&Setup { key: "copy", bucket, ..world.setup("a", 4, &[4]) }).await);

    drop(first);
    let replacement = world.run(&Setup { key: "second", ..world.setup("a", 5, &[5]) }).await;
    replacement.gossip.leave().await;
    drop(replacement);
    world.start_at_once(&Setup { key: "third", ..world.setup("a", 6, &[6]) }).await;
}

#[tokio::test(start_paused = true)]
async fn a_second_cluster_that_started_without_the_bucket_stops() {
    let world = World::new();
    let _a = world.run(&world.setup("a", 1, &[1])).await;
    let second =
        [("b", 11), ("c", 12)].map(|(name, port)| Setup { key: "second", ..world.setup(name, port, &[11]) });
    second.iter().for_each(|setup| setup.bucket.set_connection(Connection::Refuses));
    let processes = [world.run(&second[0]).await, world.run(&second[1]).await];
    second.iter().for_each(|setup| setup.bucket.set_connection(Connection::Works));
    for mut process in processes {
        let error = timeout(Duration::from_secs(60), &mut process.running).await.unwrap().unwrap();
        assert!(error.to_string().contains("another trefoil.cluster_secret"), "{error}");
        assert_eq!(process.gossip.installation_id(), None);
        let bucket = &process.gossip.bucket;
        assert!(bucket.is_outage(&bucket.list("rules").await.unwrap_err()));
    }
}

#[tokio::test(start_paused = true)]
async fn two_running_clusters_both_say_so() {
    let world = World::new();
    let first = [world.setup("a", 1, &[1]), world.setup("b", 2, &[1])];
    let _a = world.run(&first[0]).await;
    let b = world.run(&first[1]).await;
    first.iter().for_each(|setup| setup.bucket.set_connection(Connection::Refuses));
    let process = world.run(&Setup { key: "second", ..world.setup("a", 11, &[11]) }).await;
    first.iter().for_each(|setup| setup.bucket.set_connection(Connection::Works));
    sleep(Duration::from_secs(40)).await;
    for _ in 0..100 {
        assert!(b.gossip.notices().await.problems()[0].contains("a is at 127.0.0.1:11) is also running"));
        assert!(process.gossip.notices().await.problems()[0].contains("nodes a, b;"));
        sleep(Duration::from_secs(1)).await;
    }
    drop(process);
    sleep(Duration::from_secs(51)).await;
    assert_eq!(b.gossip.notices().await.problems(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn both_sides_of_a_partition_say_so_and_remember_each_other() {
    let world = World::new();
    let setups = [world.setup("a", 1, &[1]), world.setup("b", 2, &[1])];
    let a = world.run(&setups[0]).await;
    let b = world.run(&setups[1]).await;
    let set_fault = |fault| {
        world.network.set_fault(&address(1), &address(2), fault);
        world.network.set_fault(&address(2), &address(1), fault);
    };
    set_fault(Some(Fault::Refuses));
    for silence_ns in [2 * crate::membership::UNHEALTHY_NS, crate::membership::RECORD_EXPIRY_NS] {
        for (process, other) in [(&a, "b"), (&b, "a")] {
            process.gossip.members.release(other, &format!("disk of {other}"));
            process.gossip.members.clock().advance(silence_ns);
        }
        sleep(Duration::from_secs(60)).await;
        for process in [&a, &b] {
            let problems = process.gossip.notices().await.problems();
            assert!(
                problems.iter().any(|text| text.starts_with("the network is partitioned")),
                "{problems:?}"
            );
            assert_eq!(process.gossip.members.view().members().len(), 2);
        }
    }
    set_fault(None);
    sleep(Duration::from_secs(60)).await;
    assert_eq!(a.gossip.notices().await.problems(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_node_is_refused_beside_a_single_server_until_that_has_stopped() {
    let world = World::new();
    let single = world.single_server().await.unwrap();
    let kept = single.clone();
    let running = tokio::spawn(async move { kept.run().await });
    sleep(Duration::from_secs(100)).await;
    let error = world.refusal(&world.setup("a", 1, &[1])).await;
    assert!(
        error.starts_with("the single server single is running")
            && error.contains("restart it with memberlist"),
        "{error}"
    );
    running.abort();
    single.withdraw().await;
    let a = world.start_at_once(&world.setup("a", 1, &[1])).await;
    assert_eq!(a.gossip.installation_id(), single.installation_id());
}

#[tokio::test]
async fn a_node_does_not_start_alone_while_consul_refuses_it() {
    static IS_ALLOWED: AtomicBool = AtomicBool::new(false);
    let answer = || async {
        if IS_ALLOWED.load(Ordering::Relaxed) {
            (http::StatusCode::OK, r#"[{"Key":"trefoil/a","Value":"e30="}]"#)
        } else {
            (http::StatusCode::FORBIDDEN, "ACL not found")
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let consul = ConsulConfig { host: listener.local_addr().unwrap().to_string(), ..ConsulConfig::default() };
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    let world = World::new();
    let store = KvStoreConfig {
        store: "consul".to_owned(),
        prefix: "/".to_owned(),
        consul,
        ..KvStoreConfig::default()
    };
    let a = Setup { store, ..world.setup("a", 1, &[]) };

    let join = JoinAddresses::new(&[], &"a".into(), &a.bucket).unwrap();
    let join = join.with_key_value_store(&a.store, &"a".into(), Clock::System).unwrap();
    join.resolve("a:1", &[]).await;
    assert!(join.failure().unwrap().contains("403 Forbidden: ACL not found"), "{:?}", join.failure());

    let mut starting = std::pin::pin!(world.start(&a));
    assert!(timeout(Duration::from_millis(500), &mut starting).await.is_err());
    assert!(world.bucket.get(ID).await.is_err());
    IS_ALLOWED.store(true, Ordering::Relaxed);
    starting.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn nodes_that_start_in_a_partition_expect_strangers_until_they_meet() {
    let world = World::new();
    let cut = |fault| {
        for (from, to) in [(1, 3), (2, 3), (3, 1), (3, 2)] {
            world.network.set_fault(&address(from), &address(to), fault);
        }
    };
    cut(Some(Fault::Hangs));
    let setups = [("a", 1), ("b", 2), ("c", 3)].map(|(name, port)| world.setup(name, port, &[1, 2, 3]));
    let mut nodes = Vec::new();
    for setup in &setups {
        nodes.push(world.start(setup).await.unwrap());
    }
    let expects_strangers = |node: &Process| node.gossip.members.view().may_have_strangers();
    for _ in 0..200 {
        assert!(nodes.iter().all(expects_strangers));
        sleep(Duration::from_secs(1)).await;
    }
    cut(None);
    sleep(JOIN_INTERVAL).await;
    assert!(!nodes.iter().any(expects_strangers));
}

fn refusal_of_outdated(name: &str) -> String {
    format!(
        "node {name:?} runs {OUTDATED_RELEASE}, but a rolling upgrade needs 0.3.0 or later on every node; stop all nodes and upgrade \
         them together"
    )
}

#[tokio::test(start_paused = true)]
async fn an_outdated_cluster_is_upgraded_only_with_all_nodes_stopped() {
    let world = World::new();
    let mut a = Setup { release: OUTDATED_RELEASE, ..world.setup("a", 1, &[2]) };
    let b = world.setup("b", 2, &[1]);
    let outdated = world.run(&a).await;
    let id = world.id().await;
    assert_eq!(world.refusal(&b).await, refusal_of_outdated("a"));

    // The outdated node is killed, so its presence record stays in the bucket.
    drop(outdated);
    assert_eq!(world.bucket.list("cluster/presence").await.unwrap().len(), 1);
    a.release = PREVIOUS_RELEASE;
    let upgraded = world.start_at_once(&a).await;
    let _b = world.start_at_once(&b).await;
    assert_eq!(upgraded.gossip.members.view().members().len(), 2);
    assert_eq!(upgraded.gossip.notices().await.problems(), [""; 0]);
    assert_eq!(world.id().await, id);
}

#[tokio::test(start_paused = true)]
async fn an_outdated_node_that_joins_is_cut_off_and_reported_until_it_is_upgraded() {
    let world = World::new();
    let a = world.run(&world.setup("a", 1, &[1])).await;
    sleep(UNSETTLED_TIME).await;
    assert!(!a.gossip.members.view().may_have_strangers());

    let mut b = Setup { release: OUTDATED_RELEASE, ..world.setup("b", 2, &[1]) };
    let outdated = world.start_at_once(&b).await;
    assert!(a.gossip.members.view().may_have_strangers(), "queries look for its rows");
    sleep(Duration::from_secs(100)).await;
    let error = outdated.gossip.exchange(&address(1)).await.unwrap_err();
    assert!(error.to_string().contains(&refusal_of_outdated("b")), "{error}");
    assert_eq!(a.gossip.members.view().members().len(), 1);
    assert_eq!(a.gossip.notices().await.problems(), [refusal_of_outdated("b")]);

    drop(outdated);
    b.release = PREVIOUS_RELEASE;
    let _b = world.run(&b).await;
    assert_eq!(a.gossip.members.view().members().len(), 2);
    assert_eq!(a.gossip.notices().await.problems(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn an_outdated_node_that_another_member_tells_of_counts_only_while_it_runs() {
    let world = World::new();
    let a = world.run(&world.setup("a", 1, &[1])).await;
    let outdated = Member { format: Some(format_of(OUTDATED_RELEASE)), ..Member::new("c", "", Vec::new()) };
    let heard_at_zero = Membership::new(outdated, 0);
    let sender = SenderInfo { name: "b".into(), ..a.gossip.speaker() };
    for (age_ns, problems) in
        [(2 * crate::membership::UNHEALTHY_NS, vec![]), (0, vec![refusal_of_outdated("c")])]
    {
        let news = heard_at_zero.news_of(&["c".into()], age_ns);
        a.gossip.check(&sender, Some(&news)).unwrap();
        a.gossip.merge(news);
        assert_eq!(a.gossip.members.view().members().len(), 1);
        assert_eq!(a.gossip.notices().await.problems(), problems);
    }
    sleep(Duration::from_secs(61)).await;
    assert_eq!(a.gossip.notices().await.problems(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_names_no_format_version_is_refused_at_its_first_message() {
    let world = World::new();
    let a = world.run(&world.setup("a", 1, &[1])).await;
    let call = br#"{"from":{"cluster":{"label":"","id":null,"bucket":"memory"},"name":"b","incarnation":7},
        "message":{"Digest":{"entries":[]}}}"#;
    let error = a.gossip.receive(call).await.unwrap_err();
    assert_eq!(error.kind(), base::ErrorKind::Conflict);
    assert!(error.to_string().contains("stop all nodes and upgrade them together"), "{error}");
}
