//! Sequences of faults that a random mix hardly ever has. Each replaces the other faults, which would excuse its failures.

use super::{chance, pick};
use crate::history::{
    FAULTS_END, Fault, FaultKind, History, MINUTE, NodeFault, Role, Stop, WARM_UP, Workload,
};
use fastrand::Rng;

impl History {
    pub(super) fn draw_scenario(&mut self, random: &mut Rng) {
        let add: fn(&mut Self, &mut Rng) = match random.u8(..100) {
            0..5 => Self::add_backlog,
            5..10 => Self::add_stand_in,
            10..15 => Self::add_move_with_unreturned_objects,
            _ => return,
        };
        self.faults.clear();
        self.settings.has_object_store = true;
        add(self, random);
        self.faults.sort_by_key(|fault| fault.time.start);
    }

    /// An ingester restarts during an outage of the bucket, with more than `flush_bytes` in its WAL.
    fn add_backlog(&mut self, random: &mut Rng) {
        self.settings.flush_bytes = 20_000;
        self.workloads.push(Workload::Backlog);
        let start = random.u32(2 * WARM_UP..4 * MINUTE);
        let outage = FaultKind::Throttle { prefix: String::new(), percent: 100 };
        self.faults.push(Fault { time: start..FAULTS_END, kind: outage });
        let node = self.with_role(Role::Ingester, random)[0];
        let after_syncs = random.u8(..12);
        let stop =
            pick(random, &[Stop::Terminate, Stop::Kill { after_syncs }, Stop::PowerCut { after_syncs }]);
        let restart = start + random.u32(MINUTE..4 * MINUTE);
        self.faults
            .push(Fault { time: restart..restart + 5, kind: FaultKind::Node(node, NodeFault::Down(stop)) });
    }

    /// All nodes stop when the lines of earlier days are in blocks, and another server uses their bucket meanwhile.
    fn add_stand_in(&mut self, random: &mut Rng) {
        if !self.workloads.contains(&Workload::Maintenance) {
            self.workloads.push(Workload::Maintenance);
        }
        let start = random.u32(8 * MINUTE..9 * MINUTE);
        let stop = if chance(random, 70) { Stop::Terminate } else { Stop::Kill { after_syncs: 0 } };
        for node in self.node_ids() {
            self.faults
                .push(Fault { time: start..FAULTS_END, kind: FaultKind::Node(node, NodeFault::Down(stop)) });
        }
        self.faults.push(Fault { time: start + MINUTE..FAULTS_END, kind: FaultKind::StandIn });
    }

    /// A move begins while the old bucket does not return the first blocks of a tenant.
    fn add_move_with_unreturned_objects(&mut self, random: &mut Rng) {
        self.settings.chunk_age_s = MINUTE;
        let start = 3 * MINUTE;
        let end = random.u32(9 * MINUTE..11 * MINUTE);
        let kind = FaultKind::UnreturnedObjects { prefix: "team/".to_owned() };
        self.faults.push(Fault { time: start..end, kind });
        self.add_move(random, start);
    }
}
