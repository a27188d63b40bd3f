//! The built-in alerts of `docs/reference/alerting.md`, and the faults that can raise them.

use crate::history::{Fault, FaultKind, History, Host, Link, MINUTE, NodeFault, Second, Stop};
use std::ops::Range;

/// The alerts about rule groups and health wait for minutes, and a cluster recovers sooner than that after an outage of this length.
const HARMLESS_OUTAGE_S: Second = MINUTE;

/// Rules wait for silent senders for up to three minutes after each of several close restarts. So this many, however short, can
/// keep them frozen for the five minutes of their alert.
const FREEZING_RESTARTS: usize = 3;

/// The time before an alert about frozen rules in which such restarts lie.
const FREEZING_RESTARTS_S: Second = 8 * MINUTE;

/// The alerts about health fire for this long after their problem was last found.
const HEALTH_VALID_S: Second = 5 * MINUTE;

/// No fault can raise the other built-in alerts.
#[derive(Clone, Copy, PartialEq)]
pub enum BuiltIn {
    RuleGroup,
    Undelivered,
    Disk,
    NodeMissing,
    Bucket,
    /// The other alerts about the health of the installation.
    Health,
}

impl BuiltIn {
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "RuleGroupFrozen" | "RuleGroupNotEvaluated" => Some(Self::RuleGroup),
            "TrefoilAlertsUndelivered" => Some(Self::Undelivered),
            "TrefoilDiskRunningOut" | "TrefoilDiskFull" => Some(Self::Disk),
            "TrefoilNodeMissing" => Some(Self::NodeMissing),
            "TrefoilBucketUnavailable" => Some(Self::Bucket),
            "TrefoilUnhealthy"
            | "TrefoilBlocksNotStored"
            | "TrefoilCompactionFailing"
            | "TrefoilNeedsAttention" => Some(Self::Health),
            _ => None,
        }
    }

    /// Whether a fault in `recent` can have raised an alert that arrives at its end.
    pub fn has_cause(self, history: &History, recent: Range<Second>) -> bool {
        let now = recent.end;
        let mut time = recent.clone();
        if matches!(self, Self::NodeMissing | Self::Bucket | Self::Health) {
            time.start = time.start.saturating_sub(HEALTH_VALID_S);
        }
        // An alert may have waited for the whole length of a fault that holds up messages.
        for fault in history.faults.iter().rev().filter(|fault| holds_up_messages(fault)) {
            if fault.touches(&time) {
                time.start = time.start.min(fault.time.start.saturating_sub(recent.end - recent.start));
            }
        }
        let causes = |time| history.faults_during(time).filter(move |fault| self.can_follow(fault));
        let is_near = causes(time).next().is_some();
        if matches!(self, Self::Undelivered | Self::Disk) {
            return is_near;
        }
        let outage_s: Second = causes(0..now).map(|fault| fault.time.end.min(now) - fault.time.start).sum();
        let restarts = causes(now.saturating_sub(FREEZING_RESTARTS_S)..now).filter(|it| it.is_restart());
        let keeps_restarting =
            self == Self::RuleGroup && !history.is_cluster() && restarts.count() >= FREEZING_RESTARTS;
        let is_serious =
            outage_s > HARMLESS_OUTAGE_S || keeps_restarting || causes(0..now).any(outlasts_itself);
        is_near && is_serious || history.may_have_lost_data(now)
    }

    fn can_follow(self, fault: &Fault) -> bool {
        match fault.kind {
            _ if fault.excuses_nothing() => false,
            FaultKind::Node(_, NodeFault::Link(Link::To(Host::Targets), _)) => false,
            FaultKind::ReceiversDown | FaultKind::Node(_, NodeFault::Link(Link::To(Host::Receivers), _)) => {
                self == Self::Undelivered
            }
            FaultKind::Node(_, NodeFault::Link(Link::To(Host::Bucket), _))
            | FaultKind::LateStore(_)
            | FaultKind::Throttle { .. }
            | FaultKind::UnreturnedObjects { .. }
            | FaultKind::LostObjects { .. } => matches!(self, Self::RuleGroup | Self::Bucket | Self::Health),
            // The store rejects requests that were signed with a wrong time.
            _ if self == Self::Bucket => fault.steps_clock(),
            // The time for the retries of a notification can pass during a pause.
            FaultKind::Node(_, NodeFault::Down(Stop::Pause)) => self != Self::Disk,
            FaultKind::Node(_, NodeFault::FullDisk { .. }) => self != Self::Undelivered,
            _ => matches!(self, Self::RuleGroup | Self::NodeMissing | Self::Health),
        }
    }
}

fn holds_up_messages(fault: &Fault) -> bool {
    matches!(
        fault.kind,
        FaultKind::ReceiversDown
            | FaultKind::Node(_, NodeFault::Down(_) | NodeFault::Link(Link::To(Host::Receivers), _))
    )
}

/// Whether the effect of `fault` does not depend on its length.
fn outlasts_itself(fault: &Fault) -> bool {
    fault.steps_clock() || fault.loses_disk() || matches!(fault.kind, FaultKind::LostObjects { .. })
}
