//! An alert about an event can resolve before its group is due. It then stays firing in that group until it
//! has had its *turn*, which means that it was notified, or found to be silenced, inhibited or muted. Turns
//! are stored in the state of the rule group, so they reach all holders and survive a restart.

use super::holders::Knowledge;
use super::{AlertmanagerState, State};
use crate::alert::{Alert, NO_END_NS, Occurrence};
use crate::dispatch::{DueGroup, GroupId};
use crate::notification_log::{NotificationKey, state_entries};
use crate::receiver::Integration;
use crate::route::Route;
use alert_state::GroupState;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Whether `alert` is a new event for an `integration` that was notified of its labels at `sent_ns`. Without `send_resolved`, the
/// log lists an ended alert as firing for as long as others in its group fire.
pub(super) fn is_new_event(alert: &Alert, integration: &Integration, route: &Route, sent_ns: i64) -> bool {
    alert.is_about_event()
        && !integration.sends_resolved
        && alert.starts_ns > sent_ns.saturating_add(route.group_interval.ns())
}

impl State {
    /// Returns a predicate that is true for an event alert that a recipient of `group` already knows as
    /// firing.
    pub(super) fn known_events<'a>(&'a self, group: &'a DueGroup) -> impl Fn(&Alert) -> bool + use<'a> {
        let mut open = Vec::new();
        for receiver in self.log.recipients(&group.id) {
            for integration in self.setup().receivers.get(receiver).into_iter().flatten() {
                let Some(entry) = self.log.open(&group.id, receiver, &integration.name) else { continue };
                let receiver = receiver.to_owned();
                let name = integration.name.clone();
                let key = NotificationKey { receiver, integration: name, group: group.id.to_string() };
                open.extend((!self.log.is_unanswered(&key)).then_some((integration, entry)));
            }
        }
        move |alert| {
            alert.is_about_event()
                && open.iter().any(|(integration, (sent_ns, firing))| {
                    firing.binary_search(&alert.fingerprint()).is_ok()
                        && !is_new_event(alert, integration, &group.route, *sent_ns)
                })
        }
    }

    /// Adds ended event alerts that this process never saw firing, for example after a restart, to the groups
    /// in which they await their turn.
    pub(super) fn take_up_events(&mut self, now_ns: i64) {
        let mut unseen = self.rule_groups.take_ended_events(now_ns);
        unseen.retain(|alert| {
            self.alerts
                .get(&alert.labels)
                .is_none_or(|own| own.is_resolved(now_ns) && own.ends_ns < alert.starts_ns)
        });
        let setup = self.setup().clone();
        let limits = self.quotas.limits(&self.tenant);
        self.admit_all(unseen.iter().map(|alert| (alert.clone(), false)).collect(), &limits, now_ns);
        for alert in &unseen {
            let Some(stored) = self.alerts.get(&alert.labels).cloned() else { continue };
            for group in groups_of(&setup.config.route, &alert.labels) {
                if self.rule_groups.awaiting(&alert.labels, &group).is_empty()
                    && !self.open_alerts(&group).contains(&alert.fingerprint())
                {
                    self.dispatcher.remove_resolved(&group, std::slice::from_ref(&stored), now_ns);
                }
            }
        }
    }
}

fn groups_of(root: &Route, labels: &model::Labels) -> Vec<GroupId> {
    root.matching(labels).into_iter().map(|route| GroupId::of(route, labels)).collect()
}

impl AlertmanagerState {
    /// Marks the resolved event alerts of `group` that still await their turn as firing, for this
    /// notification only.
    pub(super) fn prolong_events(self: &Arc<Self>, state: &mut State, group: &mut DueGroup, now_ns: i64) {
        if !group.alerts.iter().any(|alert| alert.is_about_event()) {
            return;
        }
        let mut notified = Vec::new();
        let mut due = Vec::new();
        let mut prolonged = Vec::new();
        let is_known = state.known_events(group);
        for (at, alert) in group.alerts.iter().enumerate().filter(|(_, alert)| alert.is_about_event()) {
            let events = state.rule_groups.awaiting(&alert.labels, &group.id);
            // One recipient that knows the alert is enough. Otherwise an integration that is down would keep
            // the incident open at the others.
            if is_known(alert) {
                notified.extend(events);
                continue;
            }
            // Checks at the time of the alert's end, because the inhibiting alert may have resolved together
            // with it.
            let was_inhibited =
                || state.inhibited_by(&alert.labels, alert.ends_ns.saturating_sub(1)).next().is_some();
            if !events.is_empty() && alert.is_resolved(now_ns) && !was_inhibited() {
                prolonged.push(at);
            }
            due.extend(events);
        }
        drop(is_known);
        for at in prolonged {
            Arc::make_mut(&mut group.alerts[at]).ends_ns = NO_END_NS;
        }
        // Nothing is sent while the routes and silences are not loaded, so the events have not had their turn
        // then.
        if !self.lacks_documents() {
            group.events = due;
        }
        self.note_turns(state, &group.id, &notified);
    }

    /// Stores that `events` have had their turn in `group`, and tells the peers.
    pub(super) fn note_turns(self: &Arc<Self>, state: &mut State, group: &GroupId, events: &[Occurrence]) {
        let setup = state.setup().clone();
        let now_ns = self.environment.clock.now_ns();
        let mut changes = BTreeMap::<&str, GroupState>::new();
        for event in events {
            let all = groups_of(&setup.config.route, &event.labels);
            if let Some(record) = state.rule_groups.note_turn(event, group, &all, now_ns)
                && let Some(held) = state.rule_groups.get(&event.rule_group)
            {
                let copy =
                    changes.entry(&event.rule_group).or_insert_with(|| GroupState::new(held.header.clone()));
                copy.rules.entry(event.place.0).or_default().alerts.insert(event.place.1, record);
            }
        }
        if !changes.is_empty() {
            self.log_later(changes.values().flat_map(|copy| state_entries(copy, copy.records())), now_ns);
            self.tell_peers(Knowledge { groups: changes.into_values().collect(), ..Knowledge::default() });
        }
    }
}

#[cfg(test)]
pub(super) mod tests;
