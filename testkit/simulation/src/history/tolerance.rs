//! The faults that an installation must work through. Under others it may wait, but must never be wrong.

use super::{Fault, FaultKind, History, Host, Link, MINUTE, Node, NodeFault, NodeId, Role, Second, Stop};
use std::ops::Range;

/// Time after the start or the end of a fault in which requests may fail.
const FAILOVER_S: Second = MINUTE;
/// Time after the start or the end of a fault in which work moves between nodes, and senders catch up.
pub const SETTLING_S: Second = 3 * MINUTE;

impl History {
    /// Whether both the bucket and a disk lose content. An object that the bucket loses is only on the disks.
    pub fn may_lose_objects(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault.kind, FaultKind::LostObjects { .. }))
            && self.faults.iter().any(|fault| fault.loses_disk())
    }

    /// Whether pushes and queries must succeed during all of `time`.
    pub fn must_serve(&self, time: Range<Second>) -> bool {
        self.tolerates(time.start.saturating_sub(FAILOVER_S)..time.end, |_| true)
    }

    /// Whether pages must arrive during all of `time`, if they need a node for which `is_needed` holds.
    pub fn must_page(&self, time: Range<Second>, is_needed: impl Fn(&Node) -> bool) -> bool {
        self.tolerates(time.start.saturating_sub(SETTLING_S)..time.end, is_needed)
    }

    /// Whether no fault begins or ends in `time`, and the lasting ones hit only the object store, or only one node whose work others
    /// can do.
    fn tolerates(&self, time: Range<Second>, is_needed: impl Fn(&Node) -> bool) -> bool {
        let mut faults = self.faults_during(time.clone()).filter(|fault| !fault.excuses_nothing());
        let is_lasting = |fault: &Fault| fault.time.start <= time.start && time.end < fault.time.end;
        if !faults.clone().all(is_lasting) || self.may_have_lost_data(time.end) {
            return false;
        }
        match faults.next().map(|fault| &fault.kind) {
            None => true,
            Some(FaultKind::Node(node, _)) => {
                faults.all(|other| other.node() == Some(*node)) && self.can_spare(*node, is_needed)
            }
            // Rules over recent rows do without the object store if those rows are in the cache.
            Some(FaultKind::Throttle { .. }) => {
                self.settings.cache_bytes > 1_000_000
                    && self.faults_during(0..time.end).all(|other| other.node().is_none())
                    && faults.next().is_none()
                    && !self.has_late_store()
            }
            Some(_) => false,
        }
    }

    /// Whether no fault has been active recently.
    pub fn is_calm(&self, time: Second) -> bool {
        self.faults_during(time.saturating_sub(SETTLING_S)..time).next().is_none()
    }

    fn can_spare(&self, node: NodeId, is_needed: impl Fn(&Node) -> bool) -> bool {
        let others = self.node_ids().filter(|other| *other != node).map(|other| self.node(other));
        let count = |role| others.clone().filter(|other| other.roles.contains(&role)).count();
        let has_spare = |role: &Role| count(*role) >= if *role == Role::Ingester { 2 } else { 1 };
        self.node(node).roles.iter().all(has_spare) && others.clone().any(is_needed)
    }

    /// Number of ingesters that have left gracefully at `time`. The cluster takes that for a scale-down, possibly to a single server.
    pub fn terminated_ingesters(&self, time: Second) -> usize {
        let is_terminated = |id: &NodeId| {
            let has_left = |(during, fault): (&Range<Second>, NodeFault)| {
                fault == NodeFault::Down(Stop::Terminate)
                    && (during.start..during.end + FAILOVER_S).contains(&time)
            };
            self.node(*id).roles.contains(&Role::Ingester) && self.faults_of(*id).any(has_left)
        };
        self.node_ids().filter(is_terminated).count()
    }

    /// Whether the installation may miss a disk until an operator confirms its loss. A stand-in leaves with its disk.
    pub fn may_have_lost_data(&self, time: Second) -> bool {
        self.risky_losses().any(|loss| loss.time.start <= time) || self.has_had_stand_in(time)
    }

    /// The faults that destroy the content of a disk while other disks may lack copies of it.
    pub fn risky_losses(&self) -> impl Iterator<Item = &Fault> {
        self.faults.iter().filter(|fault| fault.loses_disk()).filter(move |loss| {
            let mut nearby = self.faults_during(loss.time.start.saturating_sub(SETTLING_S)..loss.time.start);
            let has_unsafe_copies = |other: &Fault| other.node() != loss.node();
            self.count(Role::Ingester) < 2 || nearby.any(has_unsafe_copies)
        })
    }

    /// The first time at which the targets may be out of reach of all scrapers. To a server they are down then, whatever they report.
    pub fn targets_unreachable_from(&self) -> Option<Second> {
        let hits_all_scrapers = |cut: &&Fault| {
            let is_hit = |id| self.faults_during(cut.time.clone()).any(|fault| fault.node() == Some(id));
            matches!(cut.kind, FaultKind::Node(id, NodeFault::Link(Link::To(Host::Targets), _)) if self.node(id).scrapes)
                && self.node_ids().filter(|id| self.node(*id).scrapes).all(is_hit)
        };
        self.faults.iter().find(hits_all_scrapers).map(|cut| cut.time.start)
    }
}

impl Fault {
    /// Whether the fault is active at some time from the start of `time` up to and including its end.
    pub fn touches(&self, time: &Range<Second>) -> bool {
        self.time.start <= time.end && time.start < self.time.end
    }

    pub fn node(&self) -> Option<NodeId> {
        match self.kind {
            FaultKind::Node(node, _) => Some(node),
            _ => None,
        }
    }

    /// Whether senders, readers and receivers must not notice it.
    pub fn excuses_nothing(&self) -> bool {
        matches!(
            self.kind,
            FaultKind::Node(_, NodeFault::Reload)
                | FaultKind::SecondInstallation { .. }
                | FaultKind::Move { .. }
        )
    }

    /// Whether the process ends without leaving the cluster, and its disk stays.
    pub fn is_death(&self) -> bool {
        matches!(self.kind, FaultKind::Node(_, NodeFault::Down(Stop::Kill { .. } | Stop::PowerCut { .. })))
    }

    pub fn shortens_retention(&self) -> bool {
        matches!(self.kind, FaultKind::Node(_, NodeFault::ShortRetention))
    }

    /// Whether the process ends, and a new one starts with the same disk.
    pub fn is_restart(&self) -> bool {
        matches!(
            self.kind,
            FaultKind::Node(_, NodeFault::Down(Stop::Terminate | Stop::Kill { .. } | Stop::PowerCut { .. }))
        )
    }

    pub fn steps_clock(&self) -> bool {
        matches!(self.kind, FaultKind::Sleep { .. } | FaultKind::Node(_, NodeFault::WrongClock { .. }))
    }

    pub fn renames_node(&self) -> bool {
        matches!(self.kind, FaultKind::Node(_, NodeFault::Down(Stop::Replace { has_new_name: true })))
    }

    pub fn fills_disk(&self) -> bool {
        matches!(self.kind, FaultKind::Node(_, NodeFault::FullDisk { .. }))
    }

    pub fn loses_disk(&self) -> bool {
        matches!(
            self.kind,
            FaultKind::Node(_, NodeFault::Down(Stop::Replace { .. } | Stop::RestoreSnapshot { .. }))
        )
    }
}
