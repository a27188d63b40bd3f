//! A history is the complete plan of one run: the installation, what happens to the monitored services, and the faults.

mod generate;
mod planted_bug;
mod tolerance;

pub use generate::CI_SEEDS;
pub use planted_bug::PlantedBug;
pub use tolerance::SETTLING_S;

use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;
use std::sync::LazyLock;

/// Seconds since the start of a history.
pub type Second = u32;

pub const MINUTE: Second = 60;
/// Senders start here, and faults other than a late store no earlier.
pub const WARM_UP: Second = MINUTE;
/// All faults end by this time.
pub const FAULTS_END: Second = 14 * MINUTE;
/// The final checks begin here.
pub const END: Second = 20 * MINUTE;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct History {
    /// Decides all that the other fields leave open, such as delays, the order of threads and the writes that a power cut loses.
    pub seed: u64,
    pub nodes: Vec<Node>,
    pub settings: Settings,
    pub workloads: Vec<Workload>,
    pub incidents: Vec<Incident>,
    /// Sorted by their starts.
    pub faults: Vec<Fault>,
    pub planted_bug: Option<PlantedBug>,
}

/// An index of [`History::nodes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeId(pub u8);

impl NodeId {
    /// The server of a [`FaultKind::SecondInstallation`] or a [`FaultKind::StandIn`], which is none of the nodes.
    pub const STRANGER: Self = Self(99);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Node {
    pub roles: Vec<Role>,
    pub has_rule_file: bool,
    pub scrapes: bool,
    pub clock_ahead_ms: i32,
    pub cores: usize,
    /// A node is cheaper to simulate if its timers may be late.
    pub timer_slack_ms: u64,
}

static STRANGER: LazyLock<Node> = LazyLock::new(|| Node {
    roles: Role::ALL.to_vec(),
    has_rule_file: false,
    scrapes: false,
    clock_ahead_ms: 0,
    cores: 1,
    timer_slack_ms: 200,
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    Distributor,
    Ingester,
    Querier,
    Ruler,
    Compactor,
}

impl Role {
    pub const ALL: [Self; 5] =
        [Self::Distributor, Self::Ingester, Self::Querier, Self::Ruler, Self::Compactor];
}

/// The settings that all nodes share.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Settings {
    /// Without it, a single server keeps its blocks on its disk.
    pub has_object_store: bool,
    /// Without it, a cluster takes the secret in its bucket.
    pub has_cluster_secret: bool,
    pub flush_bytes: u32,
    pub cache_bytes: u32,
    pub chunk_age_s: Second,
    pub compaction_interval_s: Second,
    pub streams_max: u32,
    pub evaluation_interval_s: Second,
    pub for_s: Second,
    pub group_wait_s: Second,
    /// There is one receiver for each of these, and each gets all alerts.
    pub group_intervals_s: Vec<Second>,
    pub groups_by_replica: bool,
    /// Whether the rules of all services give their alerts the same name.
    pub shares_alert_name: bool,
    /// Whether the alerts read the results of a recording rule.
    pub reads_recorded: bool,
    /// Time from the arrival of a message to the receiver's answer.
    #[serde(default)]
    pub receiver_delay_s: Second,
}

/// The clients beside scrapes, rules and notifications, which every history has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Workload {
    Lines,
    Samples,
    Spans,
    /// Lines and spans of any age, with rules that must page each of them.
    Events,
    /// Silences, rules, dashboards and tokens are created and deleted.
    Objects,
    /// Lines of earlier days, with a pin, a retention period and a delete request.
    Maintenance,
    /// Sums and admissions, for the comparison with the same history without faults.
    Comparison,
    /// More lines than `flush_bytes` during an outage of the bucket, before a restart.
    Backlog,
}

/// A monitored service, which has a rule group of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Service {
    Web,
    Database,
    /// It pushes its metrics to another tenant, whose rules come from the API. The others are scraped, and have a rule file.
    Queue,
    /// Each replica is a target of its own, whose scrapes fail during its incidents.
    Exporter,
}

impl Service {
    pub const ALL: [Self; 4] = [Self::Web, Self::Database, Self::Queue, Self::Exporter];

    pub fn is_scraped(self) -> bool {
        self != Self::Queue
    }
}

/// A replica of a service. Each has an alert of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Replica {
    pub service: Service,
    pub number: u8,
}

impl Replica {
    /// The replicas with this number are silenced during the warm-up.
    pub const SILENCED: u8 = 3;

    pub fn exporters() -> impl Iterator<Item = Self> {
        Self::all().filter(|replica| replica.service == Service::Exporter)
    }

    pub fn all() -> impl Iterator<Item = Self> {
        Service::ALL
            .into_iter()
            .flat_map(|service| (0..=Self::SILENCED).map(move |number| Self { service, number }))
    }
}

/// A time in which a replica reports that it is broken. The incidents of a replica do not overlap.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Incident {
    pub replica: Replica,
    pub time: Range<Second>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Fault {
    pub time: Range<Second>,
    pub kind: FaultKind,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FaultKind {
    Node(NodeId, NodeFault),
    /// The object store answers 503 for this share of the keys that begin with `prefix`.
    Throttle {
        prefix: String,
        percent: u8,
    },
    /// The object store loses the objects that begin with `prefix`.
    LostObjects {
        prefix: String,
    },
    /// The old bucket lists the objects that begin with `prefix` and precede the fault, but answers 404 for them.
    UnreturnedObjects {
        prefix: String,
    },
    /// The receivers answer 503.
    ReceiversDown,
    /// Everything is suspended, as on a laptop. Only the clocks that run meanwhile show it.
    Sleep {
        minutes: u32,
    },
    /// The object store is out of reach from the start, so no server has ever seen it.
    LateStore(LinkFault),
    /// A server with a shorter retention and no link to the nodes is started on their bucket, and again whenever it has ended.
    SecondInstallation {
        kind: Stranger,
        /// Time for which it cannot reach the bucket at first.
        blind_s: Second,
    },
    /// A server with a new disk and a shorter retention runs on the bucket. Other faults stop the nodes meanwhile.
    StandIn,
    /// Nodes that start from now on name a new bucket, and the old one as the previous. Other faults restart them.
    /// The old bucket is destroyed as soon as all of them say that the move has ended.
    Move {
        /// Whether the setting still names the old bucket after that.
        keeps_previous: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Stranger {
    SingleServer,
    /// A node of a cluster with other join addresses. It has the secret of the first installation, or neither states one.
    Cluster,
    ClusterWithOwnSecret,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum NodeFault {
    /// The process does not run.
    Down(Stop),
    Link(Link, LinkFault),
    Reload,
    /// Its runtime file gives old lines a shorter retention than those of the other compactors.
    ShortRetention,
    WrongClock {
        ahead_s: i32,
    },
    FullDisk {
        free_bytes: u32,
    },
    SlowDisk {
        sync_ms: u32,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Stop {
    /// The process goes on afterwards.
    Pause,
    Terminate,
    /// The process is killed during the sync that follows `after_syncs` others, because most of its time is idle.
    Kill {
        after_syncs: u8,
    },
    PowerCut {
        after_syncs: u8,
    },
    /// The node returns with an empty disk.
    Replace {
        has_new_name: bool,
    },
    /// The node returns with a snapshot of the disk of `of`, which may be another node.
    RestoreSnapshot {
        of: NodeId,
        taken_at: Second,
    },
}

/// The connections of a node that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Link {
    /// Connections that other nodes have opened, as behind a firewall.
    FromPeers,
    ToPeers,
    Peers,
    To(Host),
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum LinkFault {
    Drop,
    /// Requests on open connections arrive and take effect.
    DropReplies,
    Delay {
        ms: u32,
    },
    /// Each packet resets its connection with this probability.
    Reset {
        percent: u8,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Host {
    Node(NodeId),
    Bucket,
    Receivers,
    Targets,
    Clients,
}

impl History {
    pub fn node(&self, id: NodeId) -> &Node {
        if id == NodeId::STRANGER { &STRANGER } else { &self.nodes[usize::from(id.0)] }
    }

    pub fn node_ids(&self) -> impl ExactSizeIterator<Item = NodeId> + Clone + use<> {
        (0..self.nodes.len() as u8).map(NodeId)
    }

    pub fn is_cluster(&self) -> bool {
        self.nodes.len() > 1
    }

    pub fn count(&self, role: Role) -> usize {
        self.nodes.iter().filter(|node| node.roles.contains(&role)).count()
    }

    pub fn faults_at(&self, time: Second) -> impl Iterator<Item = &FaultKind> {
        self.faults.iter().filter(move |fault| fault.time.contains(&time)).map(|fault| &fault.kind)
    }

    pub fn faults_during(&self, time: Range<Second>) -> impl Iterator<Item = &Fault> + Clone {
        self.faults.iter().filter(move |fault| fault.touches(&time))
    }

    pub fn faults_of(&self, node: NodeId) -> impl Iterator<Item = (&Range<Second>, NodeFault)> {
        self.faults.iter().filter_map(move |fault| match fault.kind {
            FaultKind::Node(id, kind) if id == node => Some((&fault.time, kind)),
            _ => None,
        })
    }

    pub fn incidents_of(&self, replica: Replica) -> impl Iterator<Item = &Range<Second>> {
        self.incidents
            .iter()
            .filter(move |incident| incident.replica == replica)
            .map(|incident| &incident.time)
    }

    pub fn is_broken(&self, replica: Replica, time: Second) -> bool {
        self.incidents_of(replica).any(|incident| incident.contains(&time))
    }

    pub fn has_late_store(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault.kind, FaultKind::LateStore(_)))
    }

    /// Whether a [`FaultKind::StandIn`] has started by `time`.
    pub fn has_had_stand_in(&self, time: Second) -> bool {
        self.faults_during(0..time).any(|fault| fault.kind == FaultKind::StandIn)
    }

    /// The length of all sleeps up to `time`.
    pub fn slept_s(&self, time: Second) -> u32 {
        let length_s = |fault: &Fault| match fault.kind {
            FaultKind::Sleep { minutes } => minutes * MINUTE,
            _ => 0,
        };
        self.faults_during(0..time).map(length_s).sum()
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node-{}", self.0)
    }
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}-{}", self.service, self.number)
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  {:?}\n  workloads: {:?}", self.settings, self.workloads)?;
        self.planted_bug.iter().try_for_each(|bug| writeln!(f, "  planted bug: {bug:?}"))?;
        self.node_ids().try_for_each(|id| writeln!(f, "  {id}: {:?}", self.node(id)))?;
        self.incidents
            .iter()
            .try_for_each(|it| writeln!(f, "  {:?} s: {} is broken", it.time, it.replica))?;
        self.faults.iter().try_for_each(|fault| writeln!(f, "  {:?} s: {:?}", fault.time, fault.kind))
    }
}
