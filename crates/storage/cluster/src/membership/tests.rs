use super::*;
use crate::member::{Role, State};
use crate::view::View;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

fn member(name: &str, incarnation: u64) -> Member {
    Member {
        incarnation,
        state: State::Active,
        ..Member::new(name, &format!("{name}:9095"), vec![Role::Ingester])
    }
}

/// Nodes that gossip in simulated time, over a network that loses messages.
struct Network {
    nodes: Vec<Option<Membership>>,
    now_ns: i64,
    random: StdRng,
    /// Messages lost, in percent.
    loss_percent: u32,
    /// Nodes of different sides do not reach each other.
    side: Vec<u8>,
}

impl Network {
    /// `count` nodes, each of which knows only itself and the first one.
    fn new(count: usize, seed: u64) -> Self {
        let first = member("node-000", 1);
        let node = |at: usize| {
            let mut node = Membership::new(member(&format!("node-{at:03}"), 1), 0);
            let news = NewsEntry { member: Arc::new(first.clone()), heartbeat: 0, age_ns: 0 };
            node.merge(News { entries: vec![news], ..News::default() }, 0).unwrap();
            Some(node)
        };
        let nodes = (0..count).map(node).collect();
        let random = StdRng::seed_from_u64(seed);
        Self { nodes, now_ns: 0, random, loss_percent: 0, side: vec![0; count] }
    }

    fn position(&self, name: &str) -> usize {
        name.rsplit('-').next().and_then(|number| number.parse().ok()).unwrap_or_else(|| panic!("{name}"))
    }

    fn is_lost(&mut self) -> bool {
        self.random.random_range(0..100) < self.loss_percent
    }

    fn round(&mut self) {
        self.now_ns += ROUND_NS;
        for at in 0..self.nodes.len() {
            let Some(node) = &mut self.nodes[at] else { continue };
            for peer in node.begin_round(self.now_ns, &mut self.random) {
                let to = self.position(&peer.name);
                if self.side[at] == self.side[to] && !self.is_lost() {
                    self.exchange(at, to);
                }
            }
        }
    }

    fn exchange(&mut self, from: usize, to: usize) {
        let (Some(caller), Some(called)) = (self.nodes[from].clone(), self.nodes[to].clone()) else { return };
        let reply = called.reply(&caller.digest(), self.now_ns);
        let back = caller.news_of(&reply.wanted, self.now_ns);
        if !self.is_lost() {
            self.nodes[from].as_mut().unwrap().merge(reply.news, self.now_ns).unwrap();
        }
        self.nodes[to].as_mut().unwrap().merge(back, self.now_ns).unwrap();
    }

    /// Rounds until every living node sees exactly the living ones of its side as healthy.
    fn rounds_to_agree(&mut self, most: usize) -> usize {
        for round in 0..most {
            if self.agree() {
                return round;
            }
            self.round();
        }
        panic!("no agreement after {most} rounds");
    }

    fn agree(&self) -> bool {
        let healthy = |node: &Membership| -> Vec<usize> {
            let members = node.members(self.now_ns).into_iter().filter(|status| status.is_healthy);
            members.map(|status| self.position(&status.member.name)).collect()
        };
        let living = |side: u8| -> Vec<usize> {
            (0..self.nodes.len()).filter(|at| self.nodes[*at].is_some() && self.side[*at] == side).collect()
        };
        self.nodes
            .iter()
            .enumerate()
            .all(|(at, node)| node.as_ref().is_none_or(|node| healthy(node) == living(self.side[at])))
    }
}

#[test]
fn all_nodes_know_each_other_within_seconds() {
    for (count, most) in [(1, 0), (3, 4), (30, 8), (100, 10)] {
        for seed in 0..3 {
            let rounds = Network::new(count, seed).rounds_to_agree(60);
            assert!(rounds <= most, "{count} nodes, seed {seed}: {rounds} rounds");
        }
    }
}

#[test]
fn a_lossy_network_slows_gossip_and_does_not_stop_it() {
    for seed in 0..5 {
        let mut network = Network::new(20, seed);
        network.loss_percent = 30;
        network.rounds_to_agree(40);
        // Nobody is suspected although a third of all messages is lost.
        for _ in 0..100 {
            network.round();
            assert!(network.agree(), "seed {seed} at {} s", network.now_ns / SECOND_NS);
        }
    }
}

#[test]
fn the_dead_are_unhealthy_until_their_records_are_dropped_for_good() {
    let mut network = Network::new(7, 1);
    network.rounds_to_agree(20);
    network.nodes[3] = None;
    let rounds = network.rounds_to_agree(30);
    assert!((9..=16).contains(&rounds), "{rounds} rounds");
    for node in network.nodes.iter_mut().flatten() {
        node.release("node-003", "disk of node-003");
    }
    for _ in 0..RECORD_EXPIRY_NS / ROUND_NS + 15 {
        network.round();
    }
    for _ in 0..50 {
        network.round();
        for node in network.nodes.iter().flatten() {
            assert_eq!(node.members(network.now_ns).len(), 6);
        }
    }
}

#[test]
fn an_operator_drops_the_record_of_a_dead_member_on_one_node() {
    let mut network = Network::new(5, 2);
    network.rounds_to_agree(20);
    network.nodes[3] = None;
    let counts_after = |network: &mut Network, rounds| {
        (0..rounds).for_each(|_| network.round());
        Vec::from_iter(network.nodes.iter().flatten().map(|node| node.members(network.now_ns).len()))
    };
    assert_eq!(counts_after(&mut network, 60), [5; 4]);
    for name in ["node-003", "node-002"] {
        network.nodes[1].as_mut().unwrap().forget(name, network.now_ns);
    }
    assert_eq!(counts_after(&mut network, 30), [4; 4], "the living member stays");
}

#[test]
fn halves_of_a_network_find_each_other_again() {
    let mut network = Network::new(10, 4);
    network.rounds_to_agree(20);
    network.side = vec![0, 0, 0, 1, 1, 1, 1, 1, 0, 0];
    network.rounds_to_agree(40);
    network.side = vec![0; 10];
    assert!(network.rounds_to_agree(30) <= 12);
}

#[test]
fn a_restarted_node_replaces_its_old_record() {
    let mut network = Network::new(4, 2);
    network.rounds_to_agree(20);
    let mut again = Membership::new(member("node-002", 2), network.now_ns);
    again.update_own(|own| own.state = State::Joining);
    again
        .merge(
            network.nodes[0].as_ref().unwrap().news_of(&["node-000".into()], network.now_ns),
            network.now_ns,
        )
        .unwrap();
    network.nodes[2] = Some(again);
    for _ in 0..10 {
        network.round();
    }
    for node in network.nodes.iter().flatten() {
        let members = node.members(network.now_ns);
        assert_eq!((members[2].member.incarnation, members[2].member.state), (2, State::Joining));
        assert_eq!(node.ring(network.now_ns).names().len(), 3, "a joining node has no tokens");
    }
}

#[test]
fn the_older_of_two_processes_with_one_name_learns_of_the_other() {
    let mut old = Membership::new(member("a", 1), 0);
    let new = Membership::new(member("a", 2), 0);
    let reply = new.reply(&old.digest(), 0);
    let conflict = old.merge(reply.news, 0).unwrap_err();
    assert_eq!(conflict.other.incarnation, 2);
    assert_eq!(old.own().incarnation, 1, "its own record stays");
    let back = old.news_of(&["a".into()], 0);
    let mut new = new;
    assert_eq!(new.merge(back, 0), Ok(()));
}

#[test]
fn a_refused_connection_counts_until_the_next_heartbeat() {
    let mut network = Network::new(3, 3);
    network.rounds_to_agree(20);
    network.nodes[0].as_mut().unwrap().suspect("node-001");
    assert!(!network.agree());
    assert!(network.rounds_to_agree(10) <= 4);
}

#[test]
fn a_dead_member_does_not_look_alive_to_a_new_node() {
    let mut old = Membership::new(member("old", 1), 0);
    let dead = NewsEntry { member: Arc::new(member("dead", 1)), heartbeat: 5, age_ns: 0 };
    old.merge(News { entries: vec![dead], ..News::default() }, 0).unwrap();
    let now_ns = UNHEALTHY_NS + 1;
    let mut new = Membership::new(member("new", 1), now_ns);
    new.merge(old.reply(&new.digest(), now_ns).news, now_ns).unwrap();
    let healthy = new.members(now_ns).into_iter().filter(|status| status.is_healthy);
    assert_eq!(healthy.map(|status| status.member.name.to_string()).collect::<Vec<_>>(), ["new"]);
}

#[test]
fn read_only_nodes_lead_nothing_unless_they_are_many() {
    let status = |name: usize, read_only| MemberStatus {
        member: Arc::new(Member { read_only, ..member(&name.to_string(), 1) }),
        is_healthy: true,
        heard_ns: 0,
        is_released: false,
    };
    let count = |read_only: usize| {
        let members: Vec<_> = (0..6).map(|name| status(name, name < read_only)).collect();
        leaders(&members).count()
    };
    assert_eq!([0, 1, 2, 3].map(count), [6, 5, 4, 6]);
}

#[test]
fn announcements_are_not_relied_on_beside_an_unknown_server() {
    let all_announce = |node: &Membership| View::new(node, 0).all_announce_changes();
    let mut node = Membership::new(member("a", 1), 0);
    assert!(!all_announce(&node), "the bucket has not told its disks");
    node.set_missing_disks(Vec::new());
    assert!(all_announce(&node));
    node.set_missing_disks(vec![Disk { id: "1".into(), node: "c".into(), number: 1, copies: Vec::new() }]);
    assert!(!all_announce(&node));
}

#[test]
fn a_node_knows_for_a_few_rounds_that_it_was_paused() {
    let mut node = Membership::new(member("a", 1), 0);
    let mut random = StdRng::seed_from_u64(1);
    let mut is_waking_around_round = |node: &mut Membership, second: i64| {
        let before = node.is_waking(second * SECOND_NS);
        node.begin_round(second * SECOND_NS, &mut random);
        (before, node.is_waking(second * SECOND_NS))
    };
    for second in [1, 60] {
        assert_eq!(is_waking_around_round(&mut node, second), (false, false), "nobody can replace it");
    }
    node.merge(Membership::new(member("b", 1), 0).news_of(&["b".into()], 0), 60 * SECOND_NS).unwrap();
    for (second, is_waking) in [(61, false), (66, false), (106, true), (108, true), (109, false)] {
        assert_eq!(is_waking_around_round(&mut node, second), (is_waking, is_waking), "{second}");
    }
}
