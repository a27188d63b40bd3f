//! Random pushes, flushes, deaths, restarts, takeovers and lost messages: every acknowledged row is found exactly once.

use super::cluster::{Cluster, batch};
use cluster::memory_network::Fault;
use model::{Copies as _, Recent as _, Signal};
use std::collections::BTreeSet;

const NODES: usize = 4;
const STEPS: usize = 150;

struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 16) as usize % limit
    }
}

/// State of a history. At most one node is down, which replication promises to survive without a warning.
struct History {
    cluster: Cluster,
    random: Random,
    down: Option<usize>,
    /// Numbers of the rows that were acknowledged.
    acknowledged: BTreeSet<String>,
    pushed: i64,
}

impl History {
    /// A node that is up.
    fn node(&mut self) -> usize {
        loop {
            let node = self.random.below(NODES);
            if self.down != Some(node) {
                return node;
            }
        }
    }

    async fn push(&mut self) {
        let node = self.node();
        let app = ["a", "b", "c"][self.random.below(3)];
        self.pushed += 1;
        let text = format!("row {}", self.pushed);
        let rows = [(self.pushed, text.as_str())];
        let append = self.cluster.process(node).joined.append(Signal::Line);
        // A client sends a push again that was rejected, and sometimes one that was stored.
        let tries = 1 + usize::from(self.random.below(10) == 0);
        for _ in 0..tries {
            if append.append(batch(app, &rows)).await.is_ok() {
                self.acknowledged.insert(text.clone());
            }
        }
    }

    async fn change_node(&mut self) {
        match self.down.take() {
            Some(node) => self.cluster.start_node(node).await,
            None => {
                let node = self.random.below(NODES);
                self.cluster.kill(node);
                self.down = Some(node);
            }
        }
        if self.random.below(2) == 0 {
            self.cluster.notice(self.down.as_slice());
        }
    }

    /// Writes rows of a log without a writer to blocks.
    async fn take_over(&mut self) {
        let node = self.node();
        let up = (0..NODES).filter(|other| self.down != Some(*other));
        let led: Vec<_> = up.map(|other| self.cluster.log(other)).collect();
        let store = &self.cluster.process(node).store;
        for log in store.logs().copied.into_iter().filter(|log| !led.contains(log)) {
            store.write_copies(log).await.unwrap();
        }
    }

    async fn query(&mut self, seed: u64, step: usize) {
        let node = self.node();
        let (texts, warnings) = self.cluster.texts(node).await;
        let found: BTreeSet<String> = texts.iter().cloned().collect();
        assert_eq!(found.len(), texts.len(), "seed {seed}, step {step}: rows came twice");
        let missing: Vec<_> = self.acknowledged.difference(&found).collect();
        assert!(
            missing.is_empty(),
            "seed {seed}, step {step}: node {node} misses {missing:?}, {:?} is down",
            self.down
        );
        assert!(warnings.is_empty(), "seed {seed}, step {step}: {warnings:?}");
    }

    async fn step(&mut self, seed: u64, step: usize) {
        match self.random.below(20) {
            0..9 => self.push().await,
            9..11 => {
                let node = self.node();
                self.cluster.flush(node).await;
            }
            11 => self.change_node().await,
            12 => self.take_over().await,
            13 => {
                let from = self.node();
                let to = self.node();
                let fault = [None, None, Some(Fault::Refuses)][self.random.below(3)];
                // With a dead node, a further fault may be more than the cluster promises to survive.
                if from != to {
                    self.cluster.fail(from, to, fault.filter(|_| self.down.is_none()));
                }
            }
            _ => {
                for from in 0..NODES {
                    (0..NODES).for_each(|to| self.cluster.fail(from, to, None));
                }
                self.query(seed, step).await;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_rows_survive_random_faults() {
    for seed in 1..4 {
        let cluster = Cluster::start(NODES, 3).await;
        let random = Random(0x9e37_79b9_7f4a_7c15_u64.wrapping_mul(seed));
        let mut history = History { cluster, random, down: None, acknowledged: BTreeSet::new(), pushed: 0 };
        for step in 0..STEPS {
            history.step(seed, step).await;
        }
        assert!(history.acknowledged.len() > STEPS / 5);
    }
}
