//! A fault may repeat a message, but only a few times, and only while it is recent.

use crate::configuration::REPEAT_INTERVAL_S;
use crate::history::{Fault, FaultKind, History, Host, Link, NodeFault, Second};
use crate::node::TERMINATION_GRACE_S;
use std::collections::BTreeMap;
use std::ops::Range;

/// Longest time from the arrival of a message until a healthy server has it in its notification log.
const LOGGING_S: Second = 5;
/// Three nodes hold a tenant's alerts, and each sends a message if it does not hear from the others.
const OTHER_HOLDER_COUNT: usize = 2;
/// A message is sent until an answer arrives. A link that resets 30 % of its packets hardly ever loses this many answers in a row.
const LOST_ANSWERS_MAX: usize = 10;

/// The newest message that a receiver has about a group.
#[derive(Default)]
pub struct Delivery {
    /// The fingerprints and statuses of the alerts.
    alerts: String,
    /// The arrival of the newest copy.
    time: Second,
    /// The number of copies that each fault has excused, by the fault's index.
    excused: BTreeMap<usize, usize>,
}

impl Delivery {
    /// Notes a message that arrives at the end of `recent`. Returns false if it is a copy that no fault in `recent` excuses.
    pub fn accept(&mut self, history: &History, alerts: String, recent: Range<Second>) -> bool {
        let previous = std::mem::replace(&mut self.time, recent.end);
        let now = recent.end;
        let age_s = now - previous + history.slept_s(now) - history.slept_s(previous);
        if alerts != self.alerts || age_s >= REPEAT_INTERVAL_S {
            *self = Self { alerts, time: now, excused: BTreeMap::new() };
            return true;
        }
        if must_remember(history, previous..now) {
            return false;
        }
        for (index, fault) in history.faults.iter().enumerate().filter(|(_, fault)| fault.touches(&recent)) {
            let count = self.excused.entry(index).or_default();
            if *count < repetitions_max(history, fault) {
                *count += 1;
                return true;
            }
        }
        false
    }
}

/// Whether a message from the start of `time` is still known at its end. The reference promises that neither a restart nor a sleep
/// notifies anybody again, which a single server can keep once it has logged the message.
fn must_remember(history: &History, time: Range<Second>) -> bool {
    let is_harmless = |fault: &Fault| {
        // A process may run for a while after the start of its fault.
        let may_be_unlogged = time.start <= fault.time.start + TERMINATION_GRACE_S
            && fault.time.start <= time.start + history.settings.receiver_delay_s + LOGGING_S;
        repetitions_max(history, fault) == 0
            || matches!(fault.kind, FaultKind::Sleep { .. })
            || fault.is_restart() && !may_be_unlogged
    };
    !history.is_cluster()
        && history.faults_during(time.start.saturating_sub(TERMINATION_GRACE_S)..time.end).all(is_harmless)
}

/// The number of times that `fault` may repeat each message.
fn repetitions_max(history: &History, fault: &Fault) -> usize {
    match fault.kind {
        _ if fault.excuses_nothing() => 0,
        FaultKind::Node(_, NodeFault::Link(Link::To(Host::Targets), _)) => 0,
        FaultKind::Node(_, NodeFault::Link(Link::To(Host::Receivers), _)) => LOST_ANSWERS_MAX,
        _ if history.is_cluster() => OTHER_HOLDER_COUNT,
        _ => 1,
    }
}
