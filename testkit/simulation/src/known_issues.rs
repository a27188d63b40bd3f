//! The bugs on `docs/reference/known-issues.md` that histories meet. A row excuses only its checks, and only under its circumstances.

use crate::history::{FaultKind, History, Host, Link, LinkFault, MINUTE, NodeFault, Role, Second, Stop};
use crate::world::Check::{self, *};
use crate::world::Violation;

/// Time after a fault within which the messages that it has caused arrive: the longest group interval.
const AFTERMATH_S: Second = 10 * MINUTE;

struct KnownIssue {
    name: &'static str,
    checks: &'static [Check],
    applies: fn(&Case) -> bool,
}

const KNOWN_ISSUES: &[KnownIssue] = &[
    KnownIssue {
        name: "every node scrapes every target",
        checks: &[ExtraScrapes],
        applies: |case| case.has_several_scrapers(),
    },
    KnownIssue {
        name: "a node without its target ends the series of other scrapers",
        checks: &[FalsePage, FalseResolution, MissedPage],
        applies: |case| {
            case.has_several_scrapers()
                && case.had(|it| matches!(it, NodeFault::Link(Link::To(Host::Targets), _)))
        },
    },
    KnownIssue {
        name: "a ruler without the rule file gets groups",
        checks: &[MissedPage, FalseResolution, NoRecovery, DifferentPages],
        applies: |case| {
            case.history.nodes.iter().any(|node| node.roles.contains(&Role::Ruler) && !node.has_rule_file)
                && (case.mentions("Web") || case.mentions("Database"))
        },
    },
    KnownIssue {
        name: "a node that is partly cut off keeps its alerts",
        checks: &[MissedPage, FalseResolution, FalsePage, MissedResolution],
        applies: |case| case.had_within(AFTERMATH_S, is_between_peers),
    },
    KnownIssue {
        name: "a node without its receiver keeps its tenants",
        checks: &[MissedPage, MissedResolution],
        applies: |case| {
            case.history.is_cluster()
                && case.had_within(0, |it| matches!(it, NodeFault::Link(Link::To(Host::Receivers), _)))
        },
    },
    KnownIssue {
        name: "alerts expire during a sleep or a pause",
        checks: &[FalseResolution, FalsePage],
        applies: |case| case.history.slept_s(case.violation.time) > 0 || case.had_long_pause(),
    },
    KnownIssue {
        name: "a restart ends the alerts of rules with the same name",
        checks: &[FalseResolution, FalsePage, MissedPage, DifferentPages],
        applies: |case| case.history.settings.shares_alert_name && case.had_handover(),
    },
    KnownIssue {
        name: "a restart revives what a slower receiver last heard",
        checks: &[FalsePage, MissedResolution],
        applies: |case| case.history.settings.group_intervals_s.len() > 1 && case.had_handover(),
    },
    KnownIssue {
        name: "a message that is not in the notification log is never resolved",
        checks: &[MissedResolution],
        applies: |case| {
            let loses_reply = |it| matches!(it, NodeFault::Link(Link::To(Host::Receivers), fault) if fault != LinkFault::Drop);
            case.had(loses_reply)
                || case.had_restart() && case.had(|it| matches!(it, NodeFault::FullDisk { .. }))
        },
    },
    KnownIssue {
        name: "absent() fires after a restart on a full disk",
        checks: &[FalsePage],
        applies: |case| {
            case.mentions("Absent")
                && case.had_restart()
                && case.had(|it| matches!(it, NodeFault::FullDisk { .. }))
        },
    },
    KnownIssue {
        name: "the alert on undelivered alerts outlasts their delivery",
        checks: &[NoRecovery],
        applies: |case| case.mentions("TrefoilAlertsUndelivered"),
    },
    KnownIssue {
        name: "a throttled catalogue stops queries and rules",
        checks: &[MissedPage, MissedResolution, Unavailable],
        applies: |case| {
            let mut faults = case.history.faults_at(case.violation.time);
            faults.any(|it| matches!(it, FaultKind::Throttle { prefix, .. } if prefix == "catalogue/"))
        },
    },
    KnownIssue {
        name: "nodes that start during a partition do not know of each other",
        checks: &[WrongRows],
        applies: |case| {
            case.mentions("without a warning")
                && case.had_within(2 * MINUTE, is_between_peers)
                && case.had_within(2 * MINUTE, |it| it == NodeFault::Down(Stop::Terminate))
        },
    },
    KnownIssue {
        name: "sums and admitted streams are only in one node's memory",
        checks: &[DifferentDeltaSum, DifferentSpanCount, DifferentAdmissions],
        applies: |case| case.had(|it| matches!(it, NodeFault::Down(_))),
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
    fn mentions(&self, text: &str) -> bool {
        self.violation.text.contains(text)
    }

    fn has_several_scrapers(&self) -> bool {
        self.history.nodes.iter().filter(|node| node.scrapes).count() > 1
    }

    /// Whether some node has had such a fault before the violation.
    fn had(&self, is_wanted: impl Fn(NodeFault) -> bool) -> bool {
        self.had_within(Second::MAX, is_wanted)
    }

    fn had_within(&self, age_max_s: Second, is_wanted: impl Fn(NodeFault) -> bool) -> bool {
        let mut faults =
            self.history.faults_during(self.violation.time.saturating_sub(age_max_s)..self.violation.time);
        faults.any(|fault| matches!(fault.kind, FaultKind::Node(_, fault) if is_wanted(fault)))
    }

    fn had_long_pause(&self) -> bool {
        let faults = self.history.faults_during(0..self.violation.time);
        let pauses =
            faults.filter(|fault| matches!(fault.kind, FaultKind::Node(_, NodeFault::Down(Stop::Pause))));
        let paused_s: Second = pauses.map(|pause| pause.time.end - pause.time.start).sum();
        paused_s > 2 * self.history.settings.evaluation_interval_s
    }

    fn had_restart(&self) -> bool {
        self.had(|it| matches!(it, NodeFault::Down(stop) if stop != Stop::Pause))
    }

    /// Whether another process may have taken over rules or notifications.
    fn had_handover(&self) -> bool {
        self.had_restart() || self.history.is_cluster() && self.had(|it| it != NodeFault::Reload)
    }
}

fn is_between_peers(fault: NodeFault) -> bool {
    matches!(
        fault,
        NodeFault::Link(Link::FromPeers | Link::ToPeers | Link::Peers | Link::To(Host::Node(_)), _)
    )
}
