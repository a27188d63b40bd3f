//! Alerts and groups as clients see them. A list takes a few alerts at a time from the state, so it needs little memory, holds
//! the lock briefly, and keeps nothing alive while a client reads slowly. Its iterator blocks.

use super::causes::AllWaiting;
use super::erasure::erased_group_labels;
use super::{Acknowledgement, Alertmanager, AlertmanagerState, State};
use crate::alert::{Alert, CONFIRMATION_NS, NO_END_NS, fingerprint};
use crate::dispatch::GroupId;
use crate::matchers::Matchers;
use crate::route::Route;
use crate::silence::Silence;
use label_access::Policy;
use model::Labels;
use model::go_regex::GoRegex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum number of alerts in a batch, and the size in bytes from which no further alert is added to it.
const BATCH: usize = 64;
const BATCH_BYTES: u64 = 256 << 10;

/// Alert with its state.
#[derive(Clone, Debug, PartialEq)]
pub struct AlertStatus {
    pub alert: Arc<Alert>,
    /// Fingerprints of the alerts that inhibit it, or that it waits for.
    pub inhibited_by: Vec<u64>,
    /// Silences that match it.
    pub silenced_by: Vec<Arc<Silence>>,
    /// Names of the receivers that get it.
    pub receivers: BTreeSet<String>,
    /// The acknowledgement of the alert, if somebody is handling it.
    pub acknowledgement: Option<Acknowledgement>,
}

/// Group of alerts.
#[derive(Clone, Debug, PartialEq)]
pub struct GroupStatus {
    /// Labels that all alerts of the group have.
    pub labels: Labels,
    /// Name of the receiver.
    pub receiver: String,
    /// Labels of the route, formatted for the group.
    pub route_labels: Labels,
}

/// Conditions on listed alerts.
#[derive(Clone, Debug)]
pub struct AlertFilter {
    /// List alerts that are neither silenced nor inhibited.
    pub active: bool,
    /// List silenced alerts.
    pub silenced: bool,
    /// List inhibited alerts.
    pub inhibited: bool,
    /// Conditions on labels.
    pub matchers: Matchers,
    /// Expression for the name of a receiver.
    pub receiver: Option<GoRegex>,
    /// Policy of the reader. The other conditions see only what it shows.
    pub policy: Policy,
}

#[cfg(test)]
impl Default for AlertFilter {
    fn default() -> Self {
        Self {
            active: true,
            silenced: true,
            inhibited: true,
            matchers: Matchers::default(),
            receiver: None,
            policy: Policy::unrestricted(),
        }
    }
}

impl AlertStatus {
    /// Whether notifications contain the alert.
    pub fn is_active(&self) -> bool {
        self.inhibited_by.is_empty() && self.silenced_by.is_empty()
    }
}

impl AlertFilter {
    fn accepts_receiver(&self, receiver: &str) -> bool {
        self.receiver.as_ref().is_none_or(|regex| regex.is_match(self.mask(receiver).as_bytes()))
    }

    fn mask(&self, text: &str) -> String {
        self.policy.hidden().mask_text(text).into_owned()
    }

    /// Masks the names in `status`. An inhibiting alert that the reader may not see gets the fingerprint 0,
    /// because its real fingerprint would let the reader confirm a guess of its labels.
    fn masked(&self, mut status: AlertStatus, shared: &AlertmanagerState) -> AlertStatus {
        if self.policy.is_unrestricted() {
            return status;
        }
        for source in &mut status.inhibited_by {
            let alert = shared.state.lock().alerts.with_fingerprint(*source).next().cloned();
            *source = alert
                .and_then(|alert| self.policy.alert_labels(&alert.labels))
                .as_ref()
                .map_or(0, fingerprint);
        }
        status.receivers = status.receivers.iter().map(|name| self.mask(name)).collect();
        if let Some(acknowledgement) = &mut status.acknowledgement {
            acknowledgement.by = self.mask(&acknowledgement.by);
        }
        status
    }

    /// Whether the state of an alert is wanted.
    fn accepts(&self, status: &AlertStatus) -> bool {
        status.receivers.iter().any(|receiver| self.accepts_receiver(receiver))
            && (self.active || !status.is_active())
            && (self.silenced || status.silenced_by.is_empty())
            && (self.inhibited || status.inhibited_by.is_empty())
    }
}

impl State {
    pub(super) fn inhibited_by(&self, labels: &Labels, now_ns: i64) -> impl Iterator<Item = u64> {
        self.inhibitors.of(&self.setup().config.inhibit_rules, labels, now_ns)
    }
}

impl AlertmanagerState {
    /// The active silences of each of a few `labels`. Regular expressions run without the lock.
    pub(super) fn silences_of(&self, labels: &[&Labels], now_ns: i64) -> Vec<Vec<Arc<Silence>>> {
        let candidates = self.state.lock().silences.each_ref().map(|list| list.candidates(labels, now_ns));
        let [mut found, repeated, restricted] =
            candidates.map(|candidates| candidates.matching(labels, now_ns));
        for more in [repeated, restricted] {
            found.iter_mut().zip(more).for_each(|(found, more)| found.extend(more));
        }
        found
    }

    /// Whether each of `alerts` is silenced or inhibited. Blocks.
    pub(super) fn are_suppressed(&self, alerts: &[&Arc<Alert>], now_ns: i64) -> Vec<bool> {
        let mut found = Vec::with_capacity(alerts.len());
        for batch in alerts.chunks(BATCH) {
            let labels: Vec<&Labels> = batch.iter().map(|alert| &alert.labels).collect();
            let silences = self.silences_of(&labels, now_ns);
            let state = self.state.lock();
            found.extend(labels.iter().zip(silences).map(|(labels, silences)| {
                !silences.is_empty() || state.inhibited_by(labels, now_ns).next().is_some()
            }));
        }
        found
    }
}

/// Computes the status of alerts for `AlertList` and `GroupList`.
struct Viewer {
    shared: Arc<AlertmanagerState>,
    filter: AlertFilter,
    waiting: AllWaiting,
    now_ns: i64,
}

impl Viewer {
    /// The state of each of `alerts`; `None` for those that have ended or that the filter leaves out.
    fn statuses(&mut self, alerts: &[Arc<Alert>]) -> Vec<Option<AlertStatus>> {
        let shared = &self.shared;
        let now_ns = self.now_ns;
        let is_wanted =
            |alert: &Arc<Alert>| !alert.is_resolved(now_ns) && self.filter.matchers.matches(&alert.labels);
        let visible: Vec<_> =
            alerts.iter().map(|alert| shared.shown(alert, &self.filter.policy).filter(is_wanted)).collect();
        let wanted = alerts.iter().zip(&visible).filter(|(_, visible)| visible.is_some());
        let labels: Vec<&Labels> = wanted.map(|(alert, _)| &alert.labels).collect();
        // `silences` has one item for each alert that is `Some` in `visible`, and `status` consumes them in
        // that order.
        let mut silences = shared.silences_of(&labels, now_ns).into_iter();
        let mut status = |alert: &Arc<Alert>, mut visible: Arc<Alert>| {
            // Clients expect a finite end time, as Prometheus would send it.
            if visible.ends_ns == NO_END_NS {
                Arc::make_mut(&mut visible).ends_ns = now_ns + CONFIRMATION_NS;
            }
            let state = shared.state.lock();
            let mut inhibited_by: Vec<u64> = state.inhibited_by(&alert.labels, now_ns).collect();
            let setup = state.setup().clone();
            let acknowledgement = state.acknowledgement(alert).cloned();
            drop(state);
            let routes = setup.config.route.matching(&alert.labels);
            let receivers = routes.into_iter().map(|route| route.receiver.clone()).collect();
            inhibited_by.extend(self.waiting.cause(shared, alert, &receivers));
            let silenced_by = silences.next().unwrap_or_default();
            let status =
                AlertStatus { alert: visible, inhibited_by, silenced_by, receivers, acknowledgement };
            self.filter.accepts(&status).then(|| self.filter.masked(status, shared))
        };
        alerts.iter().zip(visible).map(|(alert, visible)| status(alert, visible?)).collect()
    }
}

/// Takes the first batch of `items`, limited by count and by size.
fn batch<T>(items: impl Iterator<Item = T>, alert: fn(&T) -> &Alert) -> Vec<T> {
    let mut bytes = 0;
    let has_room = |item: &T| {
        let has_room = bytes < BATCH_BYTES;
        bytes += alert(item).size_bytes();
        has_room
    };
    items.take(BATCH).take_while(has_room).collect()
}

/// Alerts that have not ended, sorted by labels.
pub struct AlertList {
    viewer: Viewer,
    last: Option<Labels>,
    ready: std::vec::IntoIter<Option<AlertStatus>>,
}

impl Iterator for AlertList {
    type Item = AlertStatus;

    fn next(&mut self) -> Option<AlertStatus> {
        loop {
            if let Some(status) = self.ready.find_map(|status| status) {
                return Some(status);
            }
            let alerts =
                batch(self.viewer.shared.state.lock().alerts.after(self.last.as_ref()).cloned(), |alert| {
                    alert
                });
            self.last = Some(alerts.last()?.labels.clone());
            self.ready = self.viewer.statuses(&alerts).into_iter();
        }
    }
}

/// An alert in a group.
type Member = (Arc<GroupId>, Arc<Route>, Arc<Alert>);

/// Iterates over the unresolved alerts of all groups, group by group. The first alert of each group comes
/// with the status of the group.
pub struct GroupList {
    viewer: Viewer,
    /// The last alert that was taken from the state, and the last group that was returned.
    last: Option<(Arc<GroupId>, Labels)>,
    current: Option<Arc<GroupId>>,
    ready: std::vec::IntoIter<(Member, Option<AlertStatus>)>,
}

impl GroupList {
    fn next_members(&self) -> Vec<Member> {
        let state = self.viewer.shared.state.lock();
        let members =
            state.dispatcher.groups_from(self.last.as_ref().map(|(id, _)| &**id)).flat_map(|group| {
                let last = self.last.as_ref().filter(|(id, _)| *id == group.id).map(|(_, labels)| labels);
                group.alerts_after(last).map(|alert| (group.id.clone(), group.route.clone(), alert.clone()))
            });
        batch(members, |member| &member.2)
    }

    /// Returns the status of the group `id`. `first` is its first alert that the reader may see.
    fn group(&self, id: &GroupId, route: &Route, first: &Alert) -> GroupStatus {
        let Viewer { shared, now_ns, filter, .. } = &self.viewer;
        let hidden = filter.policy.hidden();
        let masked = GroupId {
            labels: erased_group_labels(&hidden.mask_labels(id.labels.as_ref()), &std::iter::once(first)),
            receiver: filter.mask(&id.receiver),
            ..id.clone()
        };
        let mut route_labels = Labels::default();
        if !route.labels.is_empty() {
            let state = shared.state.lock();
            let group = state.dispatcher.groups_from(Some(id)).take(1).filter(|group| *group.id == *id);
            let alerts: Vec<_> = group.flat_map(|group| group.alerts_after(None)).cloned().collect();
            let setup = state.setup().clone();
            drop(state);
            let firing = alerts.iter().filter(|alert| !alert.is_resolved(*now_ns));
            let firing =
                firing.filter_map(|alert| alert.visible_part(&filter.policy)).map(Arc::unwrap_or_clone);
            route_labels = shared.message(&setup, &masked, route, firing.collect(), *now_ns).route_labels;
        }
        GroupStatus {
            labels: masked.labels,
            receiver: masked.receiver,
            route_labels: hidden.mask_labels(route_labels.as_ref()),
        }
    }
}

impl Iterator for GroupList {
    type Item = (Option<GroupStatus>, AlertStatus);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(((id, route, _), status)) =
                self.ready.find_map(|(member, status)| Some((member, status?)))
            {
                let is_first = self.current.replace(id.clone()).is_none_or(|current| current != id);
                return Some((is_first.then(|| self.group(&id, &route, &status.alert)), status));
            }
            let mut members = self.next_members();
            let (id, _, alert) = members.last()?;
            self.last = Some((id.clone(), alert.labels.clone()));
            members.retain(|(id, ..)| self.viewer.filter.accepts_receiver(&id.receiver));
            let alerts: Vec<_> = members.iter().map(|(.., alert)| alert.clone()).collect();
            self.ready =
                members.into_iter().zip(self.viewer.statuses(&alerts)).collect::<Vec<_>>().into_iter();
        }
    }
}

impl Alertmanager {
    fn viewer(&self, filter: AlertFilter) -> Viewer {
        let now_ns = self.shared.environment.clock.now_ns();
        Viewer { shared: self.shared.clone(), filter, waiting: AllWaiting::new(now_ns), now_ns }
    }

    /// The alerts that `filter` accepts.
    pub fn list_alerts(&self, filter: AlertFilter) -> AlertList {
        AlertList { viewer: self.viewer(filter), last: None, ready: Vec::new().into_iter() }
    }

    /// The groups with the alerts that `filter` accepts.
    pub fn list_groups(&self, filter: AlertFilter) -> GroupList {
        GroupList { viewer: self.viewer(filter), last: None, current: None, ready: Vec::new().into_iter() }
    }

    /// Upper bound of the memory that such a list holds: a few alerts, each of which all silences can match.
    pub fn list_memory_bytes(&self) -> u64 {
        BATCH_BYTES + (BATCH * size_of::<usize>() * self.shared.state.lock().silence_count()) as u64
    }
}
