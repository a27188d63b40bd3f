//! Groups of alerts and the times at which they are notified.

use crate::alert::Alert;
use crate::route::Route;
use model::Labels;
use std::collections::BTreeMap;

/// Identity of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupId {
    /// Name of the receiver.
    pub receiver: String,
    /// Key of the route.
    pub route: String,
    /// Labels that all alerts of the group have.
    pub labels: Labels,
}

/// The form that webhooks get: `{}/{severity="page"}:{alertname="A"}`.
impl std::fmt::Display for GroupId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.route, self.labels)
    }
}

/// Group that must be notified now.
#[derive(Clone, Debug)]
pub struct DueGroup {
    /// Identity.
    pub id: GroupId,
    /// Route with the timing of the group.
    pub route: Route,
    /// All alerts of the group, sorted by labels.
    pub alerts: Vec<Alert>,
}

/// Alerts of a group.
#[derive(Debug)]
struct AlertGroup {
    route: Route,
    alerts: BTreeMap<Labels, Alert>,
    next_ns: i64,
    has_been_notified: bool,
}

/// Groups of a tenant.
#[derive(Debug, Default)]
pub struct Dispatcher {
    groups: BTreeMap<GroupId, AlertGroup>,
}

impl Dispatcher {
    /// Adds an alert to its groups below `root`.
    pub fn insert(&mut self, root: &Route, alert: &Alert, now_ns: i64) {
        self.insert_until(root, alert, |route| {
            let wait_ns = route.group_wait.ns();
            // An alert that is older than the wait needs none, as after a restart.
            if alert.starts_ns + wait_ns < now_ns { now_ns } else { now_ns + wait_ns }
        });
    }

    /// Adds an alert that receivers know already. Without a message about it, they are notified when it ends.
    pub fn insert_known(&mut self, root: &Route, alert: &Alert) {
        self.insert_until(root, alert, |_| alert.ends_ns);
    }

    /// Adds an alert to its groups. A group that was not notified yet is due at `due_ns` at the latest.
    fn insert_until(&mut self, root: &Route, alert: &Alert, due_ns: impl Fn(&Route) -> i64) {
        for route in root.matching(&alert.labels) {
            let labels = route.group_labels(&alert.labels);
            let id = GroupId { receiver: route.receiver.clone(), route: route.key.clone(), labels };
            let group = self.groups.entry(id).or_insert_with(|| AlertGroup {
                route: route.without_children(),
                alerts: BTreeMap::new(),
                next_ns: i64::MAX,
                has_been_notified: false,
            });
            if !group.has_been_notified {
                group.next_ns = group.next_ns.min(due_ns(route));
            }
            group.alerts.insert(alert.labels.clone(), alert.clone());
        }
    }

    /// Time at which the next group is due; `None` without groups.
    pub fn next_ns(&self) -> Option<i64> {
        self.groups.values().map(|group| group.next_ns).min()
    }

    /// Lets a group be due at `due_ns` at the latest.
    pub fn hasten(&mut self, id: &GroupId, due_ns: i64) {
        if let Some(group) = self.groups.get_mut(id) {
            group.next_ns = group.next_ns.min(due_ns);
        }
    }

    /// Takes the groups that are due at `now_ns`. Each is due again after its `group_interval`.
    pub fn take_due(&mut self, now_ns: i64) -> Vec<DueGroup> {
        self.groups.retain(|_, group| !group.alerts.is_empty() || group.next_ns > now_ns);
        let mut due = Vec::new();
        for (id, group) in self.groups.iter_mut().filter(|(_, group)| group.next_ns <= now_ns) {
            group.next_ns = now_ns + group.route.group_interval.ns();
            group.has_been_notified = true;
            let alerts = group.alerts.values().cloned().collect();
            due.push(DueGroup { id: id.clone(), route: group.route.clone(), alerts });
        }
        due
    }

    /// Removes the alerts of a group that were resolved at `now_ns` and whose receivers know it. Alerts that fire again since
    /// then stay.
    pub fn remove_resolved(&mut self, id: &GroupId, notified: &[Alert], now_ns: i64) {
        let Some(group) = self.groups.get_mut(id) else { return };
        for alert in notified.iter().filter(|alert| alert.is_resolved(now_ns)) {
            if group.alerts.get(&alert.labels) == Some(alert) {
                group.alerts.remove(&alert.labels);
            }
        }
    }

    /// Groups with their routes and alerts.
    pub fn groups(&self) -> impl Iterator<Item = (&GroupId, &Route, Vec<&Alert>)> {
        self.groups.iter().map(|(id, group)| (id, &group.route, group.alerts.values().collect()))
    }
}

#[cfg(test)]
mod tests;
