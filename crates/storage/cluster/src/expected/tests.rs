use super::roster::{LEFT_SAY_TIME, REPLACING_TIME};
use super::*;
use crate::member::Member;
use crate::membership::RECORD_EXPIRY_NS;
use base::Clock;
use base::unit::SECOND_NS;
use bucket::{Bucket, Connection};
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// Seconds after which every node has drawn its conclusions from a change.
const SETTLING_S: u64 = REPLACING_TIME.as_secs() + PATIENCE.as_secs();

/// Nodes on one bucket, which all exchange their gossip records once a second.
struct World {
    bucket: Bucket,
    clock: Clock,
    nodes: BTreeMap<String, Node>,
}

struct Node {
    members: Members,
    bucket: Bucket,
    /// `None` for a node that never writes its entry.
    expected: Option<(Arc<ExpectedMembers>, JoinHandle<()>)>,
}

impl Drop for Node {
    fn drop(&mut self) {
        self.expected.iter().for_each(|(_, task)| task.abort());
    }
}

impl World {
    async fn of(names: &[&str]) -> Self {
        let mut world =
            Self { bucket: Bucket::memory(), clock: Clock::manual(SECOND_NS), nodes: BTreeMap::new() };
        for name in names {
            world.start(name, Role::ALL, Some(90)).await;
        }
        world.pass(SETTLING_S).await;
        world
    }

    /// Starts a node that keeps data for `days`. Without them, the node names no retention and never writes its entry.
    async fn start(&mut self, name: &str, roles: &[Role], days: Option<u32>) {
        let incarnation = self.clock.now_ns() as u64;
        let own = Member { incarnation, state: State::Active, ..Member::new(name, name, roles.to_vec()) };
        let members = Members::new(own, self.clock.clone());
        let bucket = self.bucket.reconnect();
        let expected =
            Arc::new(ExpectedMembers::new(InstallationRecord::open(&bucket).await, members.clone()));
        self.nodes.insert(name.to_owned(), Node { members, bucket, expected: None });
        if let Some(days) = days {
            expected.set_retention(json!(days));
            self.pass(1).await;
            expected.join().await;
            let running = expected.clone();
            self.nodes.get_mut(name).unwrap().expected =
                Some((expected, base::task::spawn_job("expected", async move { running.run().await })));
        }
        self.pass(1).await;
    }

    async fn leave(&mut self, name: &str) {
        let node = &self.nodes[name];
        node.members.update_own(|own| own.state = State::Leaving);
        if let Some((expected, task)) = &node.expected {
            task.abort();
            expected.leave().await;
        }
        self.pass(2).await;
        self.kill(name);
    }

    fn kill(&mut self, name: &str) {
        self.nodes.remove(name);
    }

    async fn pass(&self, seconds: u64) {
        let mut random = rand::rngs::StdRng::seed_from_u64(1);
        for _ in 0..seconds {
            self.clock.advance(SECOND_NS);
            for node in self.nodes.values() {
                node.members.change(|membership, now_ns| membership.begin_round(now_ns, &mut random));
            }
            for (from, to) in
                self.nodes.values().flat_map(|from| self.nodes.values().map(move |to| (from, to)))
            {
                let digest = to.members.read(|membership, _| membership.digest());
                to.members
                    .merge(from.members.read(|membership, now_ns| membership.reply(&digest, now_ns)).news)
                    .unwrap();
            }
            // The rows of a node that is down are in blocks at once.
            for node in self.nodes.values() {
                let view = node.members.view();
                for name in
                    view.ingesters().filter(|status| !status.is_healthy).map(|status| &status.member.name)
                {
                    node.members.release(name, &format!("disk of {name}"));
                }
            }
            sleep(TICK).await;
        }
    }

    fn expected(&self, name: &str) -> &ExpectedMembers {
        &self.nodes[name].expected.as_ref().unwrap().0
    }

    /// The missing members, on which all nodes must agree.
    fn missing(&self) -> Vec<String> {
        let views =
            self.nodes.values().filter(|node| node.expected.is_some()).map(|node| node.members.view());
        let mut all: Vec<Vec<String>> =
            views.map(|view| view.missing_members().map(|(name, _)| name.to_string()).collect()).collect();
        all.dedup();
        assert_eq!(all.len(), 1, "{all:?}");
        all.remove(0)
    }

    /// The days for which the other compactors keep data, as `name` knows them.
    fn days(&self, name: &str) -> Vec<Option<u64>> {
        let peers = self.expected(name).watch_peer_retention().borrow().clone().unwrap();
        peers.iter().map(|peer| peer.settings.as_ref()?.1.as_u64()).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_dies_before_it_has_announced_its_entry_is_missing() {
    let mut world = World::of(&["a"]).await;
    world.start("b", Role::ALL, Some(90)).await;
    world.kill("b");
    world.pass(SETTLING_S).await;
    assert_eq!(world.missing(), ["b"]);
}

#[tokio::test(start_paused = true)]
async fn a_new_node_does_not_replace_a_later_one_that_gossip_has_not_told_of() {
    let mut world = World::of(&[]).await;
    world.start("b", Role::ALL, Some(90)).await;
    let expected = world.expected("b");
    let view = world.nodes["b"].members.view();
    let keeps_member_of = |incarnation: u64| {
        let mut roster = expected.record.current().description.members.clone();
        let mut member = roster["b"].clone();
        member.incarnation = incarnation;
        roster.insert("c".into(), member);
        expected.observe().applied_to(&roster, &view).contains_key("c")
    };
    let own = world.nodes["b"].members.own().incarnation;
    assert!(keeps_member_of(own + 1));
    assert!(!keeps_member_of(own - 1));
}

#[tokio::test(start_paused = true)]
async fn successive_deaths_do_not_lower_the_quorum_until_the_nodes_are_forgotten() {
    let mut world = World::of(&["a", "b", "c"]).await;
    assert_eq!(world.expected("a").forget("b").await.unwrap_err().kind(), ErrorKind::Conflict);
    for name in ["c", "b"] {
        world.kill(name);
        world.pass(30).await;
    }
    world.pass((RECORD_EXPIRY_NS / SECOND_NS) as u64).await;
    for is_restarted in [false, true] {
        if is_restarted {
            world.kill("a");
            world.start("a", Role::ALL, Some(3)).await;
        }
        assert_eq!(world.missing(), ["b", "c"]);
        assert_eq!(world.nodes["a"].members.view().missing_ingesters().count(), 2, "deletions wait for them");
        assert_eq!(world.days("a"), [Some(90); 2]);
        assert_eq!(world.nodes["a"].members.view().write_quorum(3), 2);
    }
    for (name, was_expected, quorum) in [("b", true, 2), ("b", false, 2), ("c", true, 1)] {
        assert_eq!(world.expected("a").forget(name).await.unwrap(), was_expected);
        assert_eq!(world.nodes["a"].members.view().write_quorum(3), quorum);
    }
    assert_eq!(world.days("a"), []);
}

#[tokio::test(start_paused = true)]
async fn only_a_later_node_with_all_roles_replaces_a_missing_one() {
    let mut world = World::of(&["a", "b"]).await;
    world.start("early", Role::ALL, Some(90)).await;
    world.kill("b");
    world.pass(1).await;
    world.start("querier", &[Role::Querier], Some(90)).await;
    world.pass(SETTLING_S).await;
    assert_eq!(world.missing(), ["b"]);
    world.start("late", Role::ALL, Some(90)).await;
    world.pass(2).await;
    assert_eq!(world.missing(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_has_left_keeps_its_say_for_an_hour_of_running_time() {
    let mut world = World::of(&["a"]).await;
    world.start("b", Role::ALL, Some(3)).await;
    for name in ["a", "b"] {
        world.leave(name).await;
    }
    world.pass(2 * LEFT_SAY_TIME.as_secs()).await;
    world.start("b", Role::ALL, Some(3)).await;
    world.pass(LEFT_SAY_TIME.as_secs() - 10).await;
    assert_eq!((world.missing(), world.days("b")), (vec![], vec![Some(90)]));
    world.pass(SETTLING_S).await;
    assert_eq!(world.days("b"), []);
    let stored = InstallationRecord::open(&world.bucket).await.refresh().await.unwrap();
    assert_eq!((stored.description.members.len(), stored.description.retention.len()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn the_others_keep_the_entry_of_a_node_that_does_not_write_it() {
    let mut world = World::of(&["a", "b"]).await;
    for name in ["mute-1", "mute-2"] {
        world.start(name, Role::ALL, None).await;
    }
    world.pass(SETTLING_S).await;
    assert_eq!(world.days("a"), [Some(90), None, None]);
    world.nodes.values().for_each(|node| node.bucket.set_connection(Connection::Hangs));
    world.leave("b").await;
    world.leave("mute-1").await;
    world.kill("mute-2");
    world.pass(120).await;
    assert_eq!(world.missing(), ["mute-2"]);
    world.nodes["a"].bucket.set_connection(Connection::Works);
    world.pass(120).await;
    world.kill("a");
    world.start("a", Role::ALL, Some(90)).await;
    assert_eq!(world.missing(), ["mute-2"]);
}

#[tokio::test(start_paused = true)]
async fn under_any_changes_exactly_the_unreplaced_deaths_are_missing_and_the_record_comes_to_rest() {
    for seed in 0..12 {
        let mut world = World::of(&["a", "b", "c"]).await;
        let mut missing = 0usize;
        let mut random = rand::rngs::StdRng::seed_from_u64(seed);
        for step in 0..10 {
            let name = world.nodes.keys().nth(random.random_range(..world.nodes.len())).unwrap().clone();
            let change = random.random_range(if world.nodes.len() == 1 { 2..6 } else { 0..7 });
            match change {
                0 | 2 => world.leave(&name).await,
                1 | 3 | 4 => world.kill(&name),
                _ => {}
            }
            world.pass(1).await;
            missing += usize::from(matches!(change, 1 | 4));
            if matches!(change, 2 | 3) {
                world.start(&name, Role::ALL, Some(step)).await;
            } else if matches!(change, 4 | 5) {
                world.start(&format!("new-{step}"), Role::ALL, Some(step)).await;
                missing = missing.saturating_sub(1);
            } else if let (6, Some(gone)) = (change, world.missing().first()) {
                assert!(world.expected(&name).forget(gone).await.unwrap());
                missing -= 1;
            }
            world.pass(SETTLING_S).await;
            assert_eq!(world.missing().len(), missing, "seed {seed}, step {step}");
        }
        let record = InstallationRecord::open(&world.bucket).await;
        let number = record.refresh().await.unwrap().number;
        world.pass(2 * POLL_INTERVAL.as_secs()).await;
        assert_eq!(record.refresh().await.unwrap().number, number, "seed {seed}");
    }
}
