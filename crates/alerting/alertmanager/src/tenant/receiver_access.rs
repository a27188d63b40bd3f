//! Access of teams to receivers and on-call schedules. These have no labels, so ownership is derived from the
//! routes that lead to them.

use super::Setup;
use crate::route::Route;
use label_access::Policy;
use model::Matcher;
use std::collections::BTreeSet;

/// The receivers that a caller may see and change.
#[derive(Debug)]
pub struct ReceiverAccess {
    has_all: bool,
    /// Receivers that can get a permitted alert.
    reached: BTreeSet<String>,
    /// Receivers that can get an alert outside the caller's policy.
    shared: BTreeSet<String>,
}

impl ReceiverAccess {
    /// The access of a caller with `policy` to the receivers of `setup`.
    pub fn new(setup: &Setup, policy: &Policy) -> Self {
        let mut access = Self {
            has_all: policy.selectors().is_empty(),
            reached: BTreeSet::new(),
            shared: BTreeSet::new(),
        };
        if !access.has_all {
            access.visit(&setup.config.route, policy, &[], true);
            add_recipients(setup, &mut access.reached);
            add_recipients(setup, &mut access.shared);
        }
        access
    }

    /// Whether the receiver `name` can get alerts of the caller.
    pub fn may_see(&self, name: &str) -> bool {
        self.has_all || self.reached.contains(name)
    }

    /// Whether the receiver gets only the caller's alerts, so that changing its shifts cannot redirect
    /// another team's alerts.
    pub fn may_change(&self, name: &str) -> bool {
        self.may_see(name) && !self.shared.contains(name)
    }

    /// Records which receivers `route` and its children can reach. `above` holds the matchers of its
    /// ancestors, and `is_open` says whether permitted alerts can get as far as this route.
    fn visit(&mut self, route: &Route, policy: &Policy, above: &[Matcher], mut is_open: bool) {
        let path = [above, &route.matchers.0].concat();
        is_open &= policy.overlaps(&path);
        let mut keeps_alerts = is_open;
        for child in &route.routes {
            self.visit(child, policy, &path, is_open);
            // This child takes every permitted alert. None stays with this route, and none reaches a later
            // child unless this one has `continue`.
            if policy.is_within(&child.matchers.0) {
                keeps_alerts = false;
                is_open &= child.continues;
            }
        }
        if keeps_alerts {
            self.reached.insert(route.receiver.clone());
        }
        if !policy.covers(&path) {
            self.shared.insert(route.receiver.clone());
        }
    }
}

/// Adds the receivers to which `names` pass alerts on, by escalations and rotations.
fn add_recipients(setup: &Setup, names: &mut BTreeSet<String>) {
    let mut pending = Vec::from_iter(names.iter().cloned());
    while let Some(name) = pending.pop() {
        let Some(receiver) = setup.config.receivers.get(&name) else { continue };
        let people = receiver.schedule.iter().flat_map(|schedule| &schedule.people);
        let next = receiver.escalation.iter().map(|step| &step.receiver).chain(people);
        pending.extend(next.filter(|name| names.insert((*name).clone())).cloned());
    }
}
