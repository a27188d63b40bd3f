use super::*;
use base::Clock;
use base::unit::SECOND_NS;
use cluster::member::State;
use model::Tenant;
use parking_lot::Mutex;

/// Four nodes whose addresses are their positions.
#[derive(Default)]
struct Nodes {
    states: [Arc<AdmissionState>; 4],
    /// Nodes that do not answer.
    silent: Mutex<Vec<usize>>,
}

impl Transport for Nodes {
    fn send(&self, address: &str, request: Request) -> BoxFuture<'_, Result<Bytes>> {
        let node: usize = address.parse().unwrap();
        Box::pin(async move {
            tokio::task::yield_now().await;
            if self.silent.lock().contains(&node) {
                return Err(Error::unavailable("no answer"));
            }
            KeeperService(self.states[node].clone()).answer(request.body, request.timeout).await
        })
    }
}

impl Nodes {
    fn start() -> (Arc<Self>, Keepers) {
        let alone = |name: &str| {
            let member = Member { state: State::Active, ..Member::new(name, name, vec![Role::Distributor]) };
            Members::new(member, Clock::manual(0))
        };
        let nodes = Arc::<Self>::default();
        let members = alone("0");
        for name in ["1", "2", "3"] {
            members.merge(alone(name).read(|other, now_ns| other.news_of(&[name.into()], now_ns))).unwrap();
        }
        let keepers = Keepers { members, transport: nodes.clone() };
        nodes.states.iter().for_each(|state| state.ha_tracker.set_arbiter(Box::new(keepers.clone())));
        (nodes, keepers)
    }

    /// Whether `node` stores a request of `replica`.
    async fn push(&self, node: usize, replica: &str, second: i64) -> bool {
        let tracker = &self.states[node].ha_tracker;
        let tenant = Tenant::single();
        let received_ns = second * SECOND_NS;
        if tracker.needs_arbiter(&tenant, b"eu", received_ns) {
            let cluster = b"eu".to_vec();
            let replica = replica.into();
            tracker.elect(&Candidate { tenant: tenant.clone(), cluster, replica, received_ns }).await;
        }
        tracker.accepts(&tenant, b"eu", replica.as_bytes(), received_ns)
    }
}

#[tokio::test]
async fn a_standby_on_another_node_takes_over_only_from_a_silent_replica() {
    for silent in 0..4 {
        let (nodes, keepers) = Nodes::start();
        nodes.silent.lock().push(silent);
        for second in (0..=120).step_by(15) {
            assert!(nodes.push(0, "a", second).await);
            keepers.report(&nodes.states[0].ha_tracker, &[]).await;
            assert!(!nodes.push(1, "b", second + 14).await, "{second}");
        }
        assert!(nodes.push(1, "b", 164).await);
        let predecessor_ns = nodes.states[1].ha_tracker.predecessor_ns(&Tenant::single(), b"eu");
        assert_eq!(predecessor_ns, 120 * SECOND_NS, "the standby fills the whole gap");
        for node in 0..4 {
            assert_eq!((nodes.push(node, "a", 165).await, nodes.push(node, "b", 165).await), (false, true));
        }
    }
}

#[tokio::test]
async fn one_of_two_simultaneous_candidates_wins() {
    let (nodes, _) = Nodes::start();
    let (a, b) = tokio::join!(nodes.push(0, "a", 1), nodes.push(1, "b", 1));
    assert_ne!(a, b);
}

#[tokio::test]
async fn a_node_decides_alone_if_no_keeper_answers() {
    let (nodes, _) = Nodes::start();
    nodes.silent.lock().extend(0..4);
    assert_eq!((nodes.push(0, "a", 1).await, nodes.push(0, "b", 2).await), (true, false));
}
