//! A fault that lasts for ten minutes is paged by name, and its alert fires until the fault ends.

use super::built_in::BuiltIn;
use crate::history::{
    Fault, FaultKind, History, Host, Link, LinkFault, MINUTE, NodeFault, NodeId, Role, SETTLING_S, Second,
    Stop,
};
use crate::world::{Check, Violation};

const DEADLINE_S: Second = 10 * MINUTE;

/// A built-in alert in a message to the first receiver.
pub struct Page {
    pub time: Second,
    pub kind: BuiltIn,
    pub fingerprint: String,
    pub is_firing: bool,
    /// Its labels and annotations.
    pub text: String,
}

/// `pages` are sorted by time.
pub fn check(history: &History, fault: &Fault, pages: &[Page]) -> Option<Violation> {
    let kinds = alerts_of(history, fault)?;
    let deadline = fault.time.start + DEADLINE_S;
    if fault.time.end < deadline || !is_undisturbed(history, fault, deadline) {
        return None;
    }
    let name = fault.node().map(|node| format!("{node}-")).unwrap_or_default();
    let is_about_fault = |page: &&Page| {
        page.is_firing
            && (fault.time.start..=deadline).contains(&page.time)
            && kinds.contains(&page.kind)
            && page.text.contains(&name)
    };
    let end_of = |page: &Page| {
        let is_end = |later: &&Page| {
            !later.is_firing && later.fingerprint == page.fingerprint && later.time >= page.time
        };
        pages.iter().find(is_end).map_or(Second::MAX, |end| end.time)
    };
    let subject = format!("{:?} from {} s on", fault.kind, fault.time.start);
    match pages.iter().filter(is_about_fault).map(end_of).max() {
        None => Some(Violation::new(Check::MissedPage, deadline, format!("no alert names {subject}"))),
        Some(end) if end < fault.time.end => Some(Violation::new(
            Check::FalseResolution,
            end,
            format!("the alert about {subject} is resolved"),
        )),
        Some(_) => None,
    }
}

/// The alerts of which one must report `fault`. `None` if the installation works through it, or nobody is left to report it.
fn alerts_of(history: &History, fault: &Fault) -> Option<&'static [BuiltIn]> {
    let has_other_ruler = |node: NodeId| {
        history.node_ids().any(|id| id != node && history.node(id).roles.contains(&Role::Ruler))
    };
    match &fault.kind {
        FaultKind::Throttle { prefix, percent: 100 } if prefix.is_empty() => Some(&[BuiltIn::Bucket]),
        FaultKind::LateStore(_) => Some(&[BuiltIn::Bucket]),
        FaultKind::Node(node, fault) => match fault {
            // The node has left the cluster on purpose.
            NodeFault::Down(Stop::Terminate) => None,
            NodeFault::Down(_) | NodeFault::Link(Link::Peers, LinkFault::Drop) => {
                has_other_ruler(*node).then_some(&[BuiltIn::NodeMissing])
            }
            NodeFault::Link(
                Link::To(Host::Bucket),
                LinkFault::Drop | LinkFault::DropReplies | LinkFault::Reset { percent: 100 },
            ) => Some(&[BuiltIn::Bucket, BuiltIn::Health]),
            NodeFault::FullDisk { .. } => Some(&[BuiltIn::Disk]),
            NodeFault::ShortRetention => Some(&[BuiltIn::Health]),
            NodeFault::WrongClock { ahead_s } if ahead_s.abs() >= 600 => {
                has_other_ruler(*node).then_some(&[BuiltIn::Health])
            }
            _ => None,
        },
        _ => None,
    }
}

/// Whether no other fault can delay the page, and later ones are at most short restarts. One death hides no other while a ruler lives.
fn is_undisturbed(history: &History, fault: &Fault, deadline: Second) -> bool {
    let has_survivor = history.node_ids().any(|id| {
        history.node(id).roles.contains(&Role::Ruler)
            && history.faults_of(id).all(|(time, _)| time.start > deadline)
    });
    history.faults_during(fault.time.start.saturating_sub(SETTLING_S)..fault.time.end).all(|other| {
        std::ptr::eq(other, fault)
            || other.excuses_nothing()
            || fault.is_death() && has_survivor && other.is_death() && other.node() != fault.node()
            || (other.is_restart() || other.loses_disk() && other.time.end >= fault.time.end)
                && other.time.start > deadline
                && other.time.end <= other.time.start + MINUTE
    })
}
