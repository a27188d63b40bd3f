//! Persists the alerts of a tenant in its notification log, and restores them from there.
//!
//! `store_alerts` writes the rule groups and the posted alerts to the log. After a restart, `restore` merges
//! them back. If the log is complete, `await_ends` then goes through the alerts that receivers last saw as
//! firing, and puts them back into their groups so that their resolution is still notified.

use super::admission::Problems;
use super::holders::Knowledge;
use super::{Alertmanager, AlertmanagerState, State};
use crate::alert::{Alert, NO_END_NS, fingerprint};
use crate::dispatch::GroupId;
use crate::notification_log::{NotificationLog, OpenAlert, posted_entries, state_entries};
use futures_util::future::join_all;
use model::{BoxFuture, Labels};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Alertmanager {
    /// Stores all alerts with their latest times. Resending an unchanged alert does not store it.
    pub(crate) fn store_alerts(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.shared.store_alerts())
    }

    /// The start of the alert with `labels` if it fires, or if receivers have known it as firing since before a restart.
    pub fn firing_since_ns(&self, labels: &Labels) -> Option<i64> {
        let state = self.shared.state.lock();
        let now_ns = self.shared.environment.clock.now_ns();
        let stored = state.alerts.get(labels).map(|alert| alert.starts_ns..alert.ends_ns);
        let awaited = state.awaited_ns.get(&fingerprint(labels)).cloned();
        stored.into_iter().chain(awaited).find(|time| now_ns < time.end).map(|time| time.start)
    }
}

impl AlertmanagerState {
    pub(super) async fn store_alerts(&self) {
        if self.turn() != Some(0) {
            return;
        }
        let now_ns = self.environment.clock.now_ns();
        let entries: Vec<_> = {
            let state = self.state.lock();
            let posted = state
                .alerts
                .after(None)
                .filter(|alert| alert.ends_ns != NO_END_NS && !alert.is_resolved(now_ns));
            let groups = state
                .rule_groups
                .learned_since(i64::MIN)
                .flat_map(|group| state_entries(group, group.records()));
            groups.chain(posted_entries(posted, now_ns)).collect()
        };
        join_all(entries.iter().map(|entry| self.log_at(entry, now_ns))).await;
    }

    /// Records that `group` has dropped resolved alerts that no message has listed, so that a restart does
    /// not restore them. This is only needed for a group with open alerts.
    pub(super) fn store_drop(self: &Arc<Self>, state: &mut State, group: &GroupId, time_ns: i64) {
        if !state.open_alerts(group).is_empty() {
            self.log_later(state.log.note_drop(group, time_ns), time_ns);
        }
    }

    /// Takes over a `log` that was just read. Blocks.
    pub(super) fn restore(&self, mut log: NotificationLog, is_whole: bool) {
        let now_ns = self.environment.clock.now_ns();
        let (groups, posted) = log.take_alerts(now_ns);
        self.state.lock().log.absorb(log);
        // Posted alerts are restored only from a complete log. If the resolution of one were in the missing
        // part, nothing would correct it, whereas a ruler corrects its own alerts.
        self.learn(Knowledge {
            groups,
            posted: if is_whole { posted } else { Vec::new() },
            ..Knowledge::default()
        });
        if is_whole {
            let mut state = self.state.lock();
            state.await_ends(now_ns);
            state.has_whole_log = true;
        }
        self.has_changed.notify_one();
    }
}

impl State {
    /// Ensures that each receiver is notified of the resolution of the alerts that were firing in its last
    /// notification. An alert that is no longer reported resolves when its sender should have resent it. No
    /// other receiver is notified about it meanwhile.
    fn await_ends(&mut self, now_ns: i64) {
        let setup = self.setup().clone();
        let limits = self.quotas.limits(&self.tenant);
        let ends = self.ends_of_rules(now_ns);
        let root = &setup.config.route;
        let open = self.log.take_open_alerts(now_ns);
        let mut problems = Problems::default();
        let total = open.len();
        let is_firing = |open: &&OpenAlert| {
            self.alerts.get(&open.alert.labels).is_some_and(|own| !own.is_resolved(now_ns))
        };
        let firing_groups: BTreeSet<_> =
            open.iter().filter(is_firing).map(|open| open.group.clone()).collect();
        self.awaited_ns.clear();
        for OpenAlert { group, key, alert, has_no_other_record } in open {
            // An integration that has been removed cannot be notified of a resolution.
            let mut integrations = setup.receivers.get(&key.receiver).into_iter().flatten();
            let Some(integration) = integrations.find(|one| one.name == key.integration) else { continue };
            let labels = alert.labels.clone();
            let end = ends.get(&alert.fingerprint());
            let mut result = Ok(());
            if has_no_other_record && end.is_none() && self.alerts.get(&labels).is_none() {
                result = self.admit(alert.clone(), &limits, now_ns, true);
            }
            let fires = self.alerts.get(&labels).is_some_and(|own| !own.is_resolved(now_ns));
            // Without `send_resolved`, an entry lists resolved alerts as firing while its group fires. The
            // other integrations have already been notified of these resolutions.
            let is_outdated =
                firing_groups.contains(&group) && alert.provenance.is_some() && !integration.sends_resolved;
            // An alert that still fires and is still routed to this group needs nothing. Any other is added
            // to the group as departed.
            if !(is_outdated || (fires && group.gets(root, &labels))) {
                let alert = Arc::new(end.map_or(alert, Alert::clone));
                self.awaited_ns
                    .extend((!fires).then(|| (alert.fingerprint(), alert.starts_ns..alert.ends_ns)));
                result = result.and(self.dispatcher.insert_departed(root, &group, &alert, now_ns));
            }
            if let Err(error) = result {
                problems.add(error, labels);
            }
        }
        let consequence = "receivers will not be notified when some alerts from before the restart resolve";
        self.report(&problems, total, now_ns, consequence);
        self.list_unreported_ends(ends.into_values());
    }

    /// Makes a group's next message list the alerts in `ends` that both fired and resolved since its last
    /// message, unless the group has dropped them.
    fn list_unreported_ends(&mut self, ends: impl Iterator<Item = Alert>) {
        let setup = self.setup().clone();
        for alert in ends.map(Arc::new) {
            // The group has not reported the alert if its last message is older than the alert, and it has
            // not dropped resolved alerts since the alert ended.
            let is_owed = |group: &GroupId| {
                let integrations = setup.receivers.get(&group.receiver).into_iter().flatten();
                let open = integrations.filter_map(|one| self.log.open(group, &group.receiver, &one.name));
                open.map(|(sent_ns, _)| sent_ns).max().is_some_and(|sent_ns| sent_ns < alert.starts_ns)
                    && self.log.dropped_ns(group) < Some(alert.ends_ns)
            };
            self.dispatcher.insert_ended(&setup.config.route, &alert, is_owed);
        }
    }
}
