//! The bugs on `docs/reference/known-issues.md` that histories meet. A row excuses only its checks, and only under its circumstances.

use crate::configuration::SCRAPE_INTERVAL_S;
use crate::history::{FaultKind, History, Host, Link, LinkFault, NodeFault, Stop};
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
        applies: |case| !case.history.is_cluster() && case.has_ended_unseen_after_restart_on_full_disk(),
    },
    KnownIssue {
        name: "a node that is cut off pages again for an incident that has ended",
        checks: &[ReopenedIncident],
        applies: |case| case.is_sender_cut_off(),
    },
    KnownIssue {
        name: "the journal of span metrics is not synced, and has no hashes of pushes",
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
    /// Whether the server has restarted on a full disk, and the incident whose resolution is missing has ended before the new
    /// process could store enough samples to see it.
    fn has_ended_unseen_after_restart_on_full_disk(&self) -> bool {
        let history = self.history;
        let settings = &self.history.settings;
        let incidents = self.violation.replica.into_iter().flat_map(|replica| history.incidents_of(replica));
        let Some(end) = incidents.map(|it| it.end).filter(|end| *end <= self.violation.time).max() else {
            return false;
        };
        // The old process has not seen the end yet, and the new one has not seen the alert fire.
        let detection_s = SCRAPE_INTERVAL_S + settings.evaluation_interval_s;
        let unseen = end.saturating_sub(detection_s + settings.for_s)..end + detection_s;
        let restarts = history.faults_during(0..unseen.end).filter(|fault| fault.is_restart());
        for restart in restarts {
            let at_stop = history.faults_during(restart.time.start..restart.time.start);
            let full_until = at_stop.filter(|fault| fault.fills_disk()).map(|fault| fault.time.end).max();
            if full_until.is_some_and(|until| unseen.start < until.max(restart.time.end)) {
                return true;
            }
        }
        false
    }

    fn is_sender_cut_off(&self) -> bool {
        self.history.faults_at(self.violation.time).any(|fault| match fault {
            // Holders wait two seconds for each other, so a shorter round trip cuts nobody off.
            FaultKind::Node(node, NodeFault::Link(Link::Peers, how)) => {
                self.violation.sender == Some(Host::Node(*node))
                    && !matches!(how, LinkFault::Delay { ms: ..1000 })
            }
            _ => false,
        })
    }

    /// Whether some node has had such a fault before the violation.
    fn had(&self, is_wanted: impl Fn(NodeFault) -> bool) -> bool {
        let mut faults = self.history.faults_during(0..self.violation.time);
        faults.any(|fault| matches!(fault.kind, FaultKind::Node(_, fault) if is_wanted(fault)))
    }
}
