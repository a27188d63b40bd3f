//! The bugs on `docs/reference/known-issues.md` that histories meet. A row excuses only its checks, and only under its circumstances.

use crate::history::{FaultKind, History, NodeFault, Stop};
use crate::world::Check::{self, *};
use crate::world::Violation;

struct KnownIssue {
    name: &'static str,
    checks: &'static [Check],
    applies: fn(&Case) -> bool,
}

const KNOWN_ISSUES: &[KnownIssue] = &[
    KnownIssue {
        name: "a restart on a full disk forgets an open incident",
        checks: &[MissedResolution],
        applies: |case| !case.history.is_cluster() && case.has_stopped_on_full_disk(),
    },
    KnownIssue {
        name: "span metrics are only in one node's memory",
        checks: &[DifferentSpanCount],
        applies: |case| {
            // A single server stores its counts when it stops, and gets every repeated push itself.
            let is_exact = |stop| !case.history.is_cluster() && matches!(stop, Stop::Pause | Stop::Terminate);
            case.had(|it| matches!(it, NodeFault::Down(stop) if !is_exact(stop)))
        },
    },
];

/// The name of the known issue that may have caused `violation`.
pub fn explain(history: &History, violation: &Violation) -> Option<&'static str> {
    let explains = |issue: &&KnownIssue| {
        issue.checks.contains(&violation.check) && (issue.applies)(&Case { history, violation })
    };
    KNOWN_ISSUES.iter().find(explains).map(|issue| issue.name)
}

struct Case<'a> {
    history: &'a History,
    violation: &'a Violation,
}

impl Case<'_> {
    fn has_stopped_on_full_disk(&self) -> bool {
        let is_full = |kind: &FaultKind| matches!(kind, FaultKind::Node(_, NodeFault::FullDisk { .. }));
        let mut faults = self.history.faults_during(0..self.violation.time);
        faults.any(|fault| {
            matches!(fault.kind, FaultKind::Node(_, NodeFault::Down(_)))
                && self.history.faults_at(fault.time.start).any(is_full)
        })
    }

    /// Whether some node has had such a fault before the violation.
    fn had(&self, is_wanted: impl Fn(NodeFault) -> bool) -> bool {
        let mut faults = self.history.faults_during(0..self.violation.time);
        faults.any(|fault| matches!(fault.kind, FaultKind::Node(_, fault) if is_wanted(fault)))
    }
}
