//! Faults that hit a node.

use super::cluster::Cluster;
use super::network;
use crate::harness::Random;
use rustix::process::Signal;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// `kill -9`, and a new start.
    Kill,
    /// The process hangs.
    Stop,
    /// An ordered end, and a new start.
    Restart,
    /// No connection to other nodes; clients reach the node.
    Isolate,
    /// The node hears nothing from others, but they hear it.
    Deafen,
    /// No connection to one other node.
    Separate,
    /// No space on the disk of the node.
    FillDisk,
    /// `kill -9`, and a new start with an empty disk.
    LoseDisk,
    /// The clock of the node is set to another time, and back.
    JumpClock,
    /// No node reaches the bucket.
    LoseBucket,
}

/// Seconds by which clocks jump. Rows are an hour old, and must not lie in the future.
const JUMPS_S: [i64; 6] = [-45 * 60, -90, -5, 5, 20 * 60, 36 * 3600];

const KINDS: [Kind; 10] = [
    Kind::Kill,
    Kind::Stop,
    Kind::Restart,
    Kind::Isolate,
    Kind::Deafen,
    Kind::Separate,
    Kind::FillDisk,
    Kind::LoseDisk,
    Kind::JumpClock,
    Kind::LoseBucket,
];

/// A fault of one node.
pub struct Fault {
    kind: Kind,
    pub node: usize,
    jump_s: i64,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} node {}", self.kind, self.node)?;
        if self.kind == Kind::JumpClock { write!(f, " by {} s", self.jump_s) } else { Ok(()) }
    }
}

impl Fault {
    /// A random fault. Disks are lost only as often as copies are restored.
    pub fn choose(random: &mut Random, cluster: &Cluster) -> Self {
        let node = random.below(cluster.nodes.len() as u64) as usize;
        let jump_s = JUMPS_S[random.below(JUMPS_S.len() as u64) as usize];
        loop {
            let kind = KINDS[random.below(KINDS.len() as u64) as usize];
            if kind != Kind::LoseDisk || cluster.can_lose_disk() {
                return Self { kind, node, jump_s };
            }
        }
    }

    /// A node that is not hit, also not as the other side of [`Kind::Separate`].
    pub fn witness(&self, nodes: usize) -> usize {
        (self.node + 2) % nodes
    }

    /// Whether blocks can be read during the fault.
    pub fn leaves_bucket(&self) -> bool {
        self.kind != Kind::LoseBucket
    }

    /// All other nodes.
    fn others(&self, cluster: &Cluster) -> Vec<usize> {
        (0..cluster.nodes.len()).filter(|node| *node != self.node).collect()
    }

    pub async fn begin(&self, cluster: &mut Cluster) {
        let others = self.others(cluster);
        let node = &mut cluster.nodes[self.node];
        match self.kind {
            Kind::Kill => node.kill(),
            Kind::Stop => node.signal(Signal::STOP),
            Kind::Restart => node.terminate().await,
            Kind::Isolate => network::cut(self.node, &others, false),
            Kind::Deafen => network::cut(self.node, &others, true),
            Kind::Separate => network::cut(self.node, &[(self.node + 1) % cluster.nodes.len()], false),
            Kind::FillDisk => node.fill_disk(),
            Kind::JumpClock => node.jump_clock(self.jump_s),
            Kind::LoseBucket => cluster.swap_bucket(),
            Kind::LoseDisk => {
                node.kill();
                cluster.lose_disk(self.node);
            }
        }
    }

    pub async fn end(&self, cluster: &mut Cluster) {
        let node = &mut cluster.nodes[self.node];
        match self.kind {
            Kind::Kill | Kind::Restart | Kind::LoseDisk => node.start().await,
            Kind::Stop => node.signal(Signal::CONT),
            Kind::Isolate | Kind::Deafen | Kind::Separate => network::repair(self.node),
            Kind::FillDisk => node.empty_disk(),
            Kind::JumpClock => node.jump_clock(0),
            Kind::LoseBucket => cluster.swap_bucket(),
        }
    }
}
