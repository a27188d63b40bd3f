//! Admits alerts under the limits of a tenant, and removes them. The cost for one alert does not depend on
//! the number of others.
//!
//! `State::admit` merges a message with the stored alert, stores the result (`store_or_make_room`), indexes
//! it for inhibition, and adds it to its groups. At a limit, it evicts ended alerts and tries again.
//!
//! After a configuration change, `regroup` starts with an empty dispatcher, and `continue_regrouping` refills
//! it in batches. It then searches the old groups for alerts whose recipients must still be notified of their
//! end (`keep_departed`).

use super::holders::Knowledge;
use super::inhibition::Inhibitors;
use super::{Alertmanager, AlertmanagerState, PostedAlert, State, rule_alerts};
use crate::alert::Alert;
use crate::dispatch::{AlertGroup, Dispatcher, GroupId};
use crate::notification_log::{self, Notification};
use base::unit::{DAY_NS, MINUTE_NS};
use base::{Error, ErrorKind, Result};
use futures_util::future::join_all;
use limits::Limits;
use model::{BoxFuture, Labels};
use parking_lot::MutexGuard;
use quota::{ObjectKind, limit};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Time for which a resolved alert is kept, so that a late message about it is recognised.
const RESOLVED_RETENTION_NS: i64 = 15 * MINUTE_NS;

/// Number of alerts that are processed before the lock on the state is released.
const BATCH: usize = 1024;

/// Maximum number of ended alerts and old log entries that are evicted to make room for one alert.
const EVICTIONS_MAX: usize = 64;

/// Maximum number of distinct validation problems that an error lists.
const PROBLEMS_MAX: usize = 3;

/// Minimum time between two entries about rejected alerts in the history.
const REFUSAL_ENTRY_INTERVAL_NS: i64 = MINUTE_NS;

/// Progress of rebuilding the groups after a change of the configuration. The alerts up to the labels in `last` are already in
/// their new groups.
#[derive(Debug, Default)]
pub(super) struct Regrouping {
    last: Option<Labels>,
    /// Groups of earlier configurations that must still be searched for departed alerts, which are alerts
    /// that the new routes send elsewhere.
    earlier: Vec<AlertGroup>,
    /// Fingerprints of the resolved alerts in those groups. All other resolutions have already been notified.
    ended: BTreeSet<u64>,
    /// The same fingerprints for each of those groups.
    ended_by_group: BTreeMap<Arc<GroupId>, BTreeSet<u64>>,
    began_ns: i64,
    problems: Problems,
}

/// The pending history entry about rejected alerts, and the earliest time for the next one. The history needs
/// it because the sender may be a rule, whose errors the tenant never sees.
#[derive(Debug, Default)]
pub(super) struct Refusals {
    pub entry: Option<Notification>,
    next_ns: i64,
}

/// The posted alerts of a request, for [`Alertmanager::share_posted`].
#[derive(Debug, Default)]
pub struct AcceptedAlerts {
    all: Vec<Arc<Alert>>,
    /// The alerts whose change must be written to the notification log.
    changed: Vec<Arc<Alert>>,
}

/// The problems with some of many alerts.
#[derive(Debug, Default)]
pub(super) struct Problems {
    count: usize,
    /// Different texts about invalid alerts.
    invalid: Vec<String>,
    /// The first rejection by a limit, with the labels of its alert.
    refused: Option<(Error, Labels)>,
}

impl Problems {
    pub fn add(&mut self, error: Error, labels: Labels) {
        self.count += 1;
        if error.kind() != ErrorKind::Invalid {
            self.refused.get_or_insert((error, labels));
        } else if self.invalid.len() < PROBLEMS_MAX && !self.invalid.contains(&error.to_string()) {
            self.invalid.push(error.to_string());
        }
    }

    /// Combines all rejections into one error. `total` is the number of alerts that were posted.
    fn error(&self, total: usize) -> Option<Error> {
        let texts =
            self.refused.iter().map(|(error, _)| error.to_string()).chain(self.invalid.iter().cloned());
        let text = texts.collect::<Vec<_>>().join("; ");
        let kind = self.refused.as_ref().map_or(ErrorKind::Invalid, |(error, _)| error.kind());
        match (self.count, kind) {
            (0, _) => None,
            (1, ErrorKind::Invalid) => Some(Error::invalid(text)),
            (count, _) => Some(Error::new(kind, format!("{count} of {total} alerts were rejected: {text}"))),
        }
    }
}

impl Alertmanager {
    /// Adds messages about alerts. An invalid or over-limit message does not cause the others to be rejected.
    /// A message without a provenance is ignored if it is about the alert of a rule.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`], [`ErrorKind::Busy`] or [`ErrorKind::Invalid`] with the number of rejected alerts and the first reasons.
    pub fn put(&self, alerts: Vec<PostedAlert>) -> Result<()> {
        self.put_all(&mut alerts.into_iter(), &mut AcceptedAlerts::default())
    }

    /// Like [`Alertmanager::put`], for messages that are parsed lazily. Adds the posted alerts to `accepted`.
    ///
    /// # Errors
    /// The errors of [`Alertmanager::put`].
    pub fn put_all(
        &self,
        alerts: &mut dyn Iterator<Item = PostedAlert>,
        accepted: &mut AcceptedAlerts,
    ) -> Result<()> {
        let shared = &self.shared;
        let now_ns = shared.environment.clock.now_ns();
        let limits = shared.environment.quotas.limits(&shared.tenant);
        let timeout_ns = self.setup().config.global.resolve_timeout.ns();
        let mut problems = Problems::default();
        let mut total = 0;
        let arrival = Arc::new(shared.erasures.begin_reading(&shared.tenant, Vec::new(), now_ns));
        let complete = |alert: PostedAlert| {
            let alert = Alert::new(alert, now_ns, timeout_ns);
            // Only a firing message confirms the texts of an alert after a delete request. A resolved message repeats the old
            // texts.
            let reading =
                alert.reading.clone().or_else(|| (!alert.is_resolved(now_ns)).then(|| arrival.clone()));
            Alert { reading, ..alert }
        };
        let mut alerts = alerts.map(complete).peekable();
        while alerts.peek().is_some() {
            let batch: Vec<Alert> = alerts.by_ref().take(BATCH).collect();
            total += batch.len();
            let mut state = shared.state.lock();
            for alert in batch {
                let labels = alert.labels.clone();
                let older = state.alerts.get(&labels).cloned();
                let admitted = alert.check().and_then(|()| state.admit(alert, &limits, now_ns, false));
                if let Some(stored) = state.alerts.get(&labels).filter(|stored| stored.provenance.is_none()) {
                    let must_be_stored = notification_log::must_be_stored(older.as_deref(), stored);
                    accepted.changed.extend(must_be_stored.then(|| stored.clone()));
                    accepted.all.push(stored.clone());
                }
                if let Err(error) = admitted {
                    problems.add(error, labels);
                }
            }
            MutexGuard::unlock_fair(state);
        }
        shared.state.lock().note_refusals(&problems, total, now_ns);
        shared.has_changed.notify_one();
        problems.error(total).map_or(Ok(()), Err)
    }

    /// Passes the alerts of [`Alertmanager::put_all`] on to the other holders and to the log. If the store is down or slow, the write
    /// goes on in the background.
    pub fn share_posted(&self, AcceptedAlerts { all, changed }: AcceptedAlerts) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.shared.tell_peers(Knowledge { posted: all, ..Knowledge::default() });
            let now_ns = self.shared.environment.clock.now_ns();
            let entries = notification_log::posted_entries(changed.iter(), now_ns);
            join_all(entries.iter().map(|entry| self.shared.log_at(entry, now_ns))).await;
        })
    }
}

impl AlertmanagerState {
    /// Lets a built-in `alert` fire for `valid_ns` from now on.
    pub(super) fn raise(&self, alert: PostedAlert, valid_ns: i64) {
        let now_ns = self.environment.clock.now_ns();
        let limits = self.environment.quotas.limits(&self.tenant);
        let alert = PostedAlert { generator_url: self.environment.external_url.clone(), ..alert };
        self.state.lock().admit_all(vec![(Alert::new(alert, now_ns, valid_ns), false)], &limits, now_ns);
        self.has_changed.notify_one();
    }
}

impl State {
    /// Admits alerts whose sender waits for no response, and reports any rejections. The flag with each alert
    /// is the `is_unconfirmed` argument of [`State::admit`].
    pub(super) fn admit_all(&mut self, alerts: Vec<(Alert, bool)>, limits: &Limits, now_ns: i64) {
        let mut problems = Problems::default();
        let total = alerts.len();
        for (alert, is_unconfirmed) in alerts {
            let labels = alert.labels.clone();
            if let Err(error) = alert.check().and_then(|()| self.admit(alert, limits, now_ns, is_unconfirmed))
            {
                problems.add(error, labels);
            }
        }
        self.report(
            &problems,
            total,
            now_ns,
            "the Alertmanager rejects alerts, so nobody is notified of them",
        );
    }

    /// Stores a message about an alert and adds the alert to its groups. `is_unconfirmed` means that the
    /// message predates a gap, such as a restart, so the alert may have ended since.
    pub(super) fn admit(
        &mut self,
        alert: Alert,
        limits: &Limits,
        now_ns: i64,
        is_unconfirmed: bool,
    ) -> Result<()> {
        if self.ignores(&alert, now_ns) || self.is_repeated_end(&alert, now_ns) {
            return Ok(());
        }
        let older = self.alerts.get(&alert.labels).cloned();
        let displaces = older.as_ref().is_some_and(|older| rule_alerts::displaces(&alert, older, now_ns));
        let mut alert = Arc::new(match &older {
            Some(older) if displaces => Alert { labels: older.labels.clone(), ..alert },
            Some(older) => alert.following(older),
            // After a restart, the alert may be known only from the notification log. Its original start is
            // kept, because acknowledgements and escalation depend on it.
            None => match self.awaited_ns.remove(&alert.fingerprint()) {
                Some(known) if alert.provenance.is_none() && now_ns < known.end => {
                    Alert { starts_ns: known.start.min(alert.starts_ns), ..alert }
                }
                _ => alert,
            },
        });
        let stored = self.store_or_make_room(&alert, limits, now_ns);
        if stored.is_err() {
            let Some(older) = &older else { return stored };
            // Reject only the larger texts, and still store the new times. Otherwise the alert would time out, or its end would
            // be lost.
            let Alert { starts_ns, ends_ns, updated_ns, has_timeout, .. } = *alert;
            alert = Arc::new(if displaces {
                Alert { annotations: Labels::default(), generator_url: String::new(), ..Alert::clone(&alert) }
            } else {
                Alert { starts_ns, ends_ns, updated_ns, has_timeout, ..Alert::clone(older) }
            });
            self.alerts.put(alert.clone())?;
        }
        let setup = self.setup().clone();
        let root = &setup.config.route;
        let rules = &setup.config.inhibit_rules;
        if older.is_none() {
            self.report_alias(&alert, now_ns);
        }
        let indexed = self.inhibitors.replace(rules, older.as_deref(), &alert);
        let mut evictions = 0..EVICTIONS_MAX;
        let grouped = loop {
            let grouped = if is_unconfirmed {
                self.dispatcher.insert_unconfirmed(root, &alert, now_ns)
            } else {
                self.dispatcher.insert(root, &alert, now_ns)
            };
            if grouped.is_ok() || evictions.next().is_none() || !self.evict_ended(&alert.labels, now_ns) {
                break grouped;
            }
        };
        if older.is_none() && grouped.is_err() && !self.dispatcher.contains(root, &alert.labels) {
            self.remove_alert(&alert);
            return grouped;
        }
        // Grouping errors are ignored for a resolution: a group that no longer has the alert does not need it
        // again.
        let is_end = older.is_some() && alert.is_resolved(now_ns);
        stored.and(if is_end { Ok(()) } else { grouped.and(indexed) })
    }

    /// Warns, at most once a day, that an alert is routed by a label alias. Prometheus Alertmanager would
    /// send it elsewhere with the same configuration.
    fn report_alias(&mut self, alert: &Alert, now_ns: i64) {
        let root = &self.setup().config.route;
        if self.alias_reported_ns.is_none_or(|ns| now_ns - ns >= DAY_NS)
            && root.depends_on_alias(&alert.labels)
        {
            let receivers =
                Vec::from_iter(root.matching(&alert.labels).into_iter().map(|route| &route.receiver));
            tracing::warn!(
                tenant = %self.tenant, alertname = alert.labels.get("alertname"), ?receivers,
                "an alert is routed by the alias of a label that it lacks, such as k8s_namespace_name for namespace; \
                 if these receivers are wrong, change the routes"
            );
            self.alias_reported_ns = Some(now_ns);
        }
    }

    /// Stores `alert` within the tenant's limits on the number, size and memory of alerts. While it does not
    /// fit, ended alerts and then old log entries are evicted, at most `EVICTIONS_MAX` in total.
    fn store_or_make_room(&mut self, alert: &Arc<Alert>, limits: &Limits, now_ns: i64) -> Result<()> {
        let older_bytes = self.alerts.get(&alert.labels).map(|older| older.size_bytes());
        let count_max = limit!(limits.alertmanager_max_alerts_count);
        let bytes_max = limit!(limits.alertmanager_max_alerts_size_bytes, bytes);
        let grows = older_bytes.is_none_or(|bytes| alert.size_bytes() > bytes);
        let mut evictions = 0..EVICTIONS_MAX;
        loop {
            // A value of 0 exempts an update from the limit: from the count always, and from the size unless
            // the alert grows.
            let count = if older_bytes.is_none() { self.alerts.count() as u64 + 1 } else { 0 };
            let bytes = if grows {
                self.alerts.size_bytes() - older_bytes.unwrap_or(0) + alert.size_bytes()
            } else {
                0
            };
            let fits = count_max.allows(count) && bytes_max.allows(bytes);
            if !fits && evictions.next().is_some() && self.evict_ended(&alert.labels, now_ns) {
                continue;
            }
            let check = |limit, value, subject| {
                self.quotas.check(&self.tenant, ObjectKind::Alert, limit, value, subject)
            };
            check(count_max, count, "the number of alerts")?;
            check(bytes_max, bytes, "the size of all alerts in bytes")?;
            let stored = self.alerts.put(alert.clone());
            let has_made_room = stored.is_err()
                && evictions.next().is_some()
                && (self.evict_ended(&alert.labels, now_ns) || self.log.make_room(now_ns - DAY_NS));
            if !has_made_room {
                return stored;
            }
        }
    }

    /// Removes one ended alert other than `kept`: one whose receivers were notified of the end, or could not be notified for a
    /// long time. Returns whether an alert was removed.
    fn evict_ended(&mut self, kept: &Labels, now_ns: i64) -> bool {
        let root = &self.setup().config.route;
        let is_notified =
            |alert: &&Arc<Alert>| self.regrouping.is_none() && !self.dispatcher.contains(root, &alert.labels);
        let notified = self.alerts.first_ended(now_ns).filter(is_notified);
        let ended =
            notified.into_iter().chain(self.alerts.overdue()).find(|alert| alert.labels != *kept).cloned();
        ended.inspect(|alert| self.remove_alert(alert)).is_some()
    }

    pub(super) fn remove_alert(&mut self, alert: &Arc<Alert>) {
        let setup = self.setup().clone();
        self.dispatcher.remove(&setup.config.route, alert);
        self.inhibitors.remove(&setup.config.inhibit_rules, alert);
        self.alerts.remove(&alert.labels);
    }

    /// Whether [`State::remove_ended`] has anything to do.
    pub(super) fn has_ended_alerts(&self, now_ns: i64) -> bool {
        self.alerts.first_ended(now_ns - RESOLVED_RETENTION_NS).is_some()
    }

    /// Removes a batch of alerts that ended a while ago. If a receiver has not been notified of the
    /// resolution, the alert is kept for the retention time of the notification log.
    pub(super) fn remove_ended(&mut self, now_ns: i64) {
        for _ in 0..BATCH {
            let Some(alert) = self.alerts.first_ended(now_ns - RESOLVED_RETENTION_NS).cloned() else {
                return;
            };
            let is_awaited = alert.ends_ns.max(alert.updated_ns) > now_ns - notification_log::RETENTION_NS
                && self.dispatcher.contains(&self.setup().config.route, &alert.labels);
            if is_awaited { self.alerts.set_overdue(&alert) } else { self.remove_alert(&alert) }
        }
    }

    /// Starts rebuilding all groups after a configuration change. With many alerts, the notifier task
    /// finishes the work in batches.
    pub(super) fn regroup(&mut self, now_ns: i64) {
        let mut earlier = self.regrouping.take().unwrap_or_default().earlier;
        earlier.extend(
            std::mem::replace(&mut self.dispatcher, Dispatcher::new(&self.quotas, &self.tenant))
                .into_groups(),
        );
        self.skips_reported_ns.clear();
        self.alias_reported_ns = None;
        let setup = self.setup().clone();
        self.undelivered.retain(|receiver, _| setup.receivers.contains_key(receiver));
        self.inhibitors = Inhibitors::new(self.quotas.charge(&self.tenant, ObjectKind::Alert));
        let mut ended_by_group = BTreeMap::<_, BTreeSet<u64>>::new();
        for group in &earlier {
            let own = group.alerts_after(None).filter(|alert| alert.is_resolved(now_ns));
            ended_by_group.entry(group.id.clone()).or_default().extend(own.map(|alert| alert.fingerprint()));
        }
        let ended = ended_by_group.values().flatten().copied().collect();
        self.regrouping =
            Some(Regrouping { earlier, ended, ended_by_group, began_ns: now_ns, ..Regrouping::default() });
        self.continue_regrouping(now_ns);
    }

    /// Puts the next alerts into the groups of a changed configuration.
    pub(super) fn continue_regrouping(&mut self, now_ns: i64) {
        let Some(Regrouping { last, mut earlier, ended, ended_by_group, began_ns, mut problems }) =
            self.regrouping.take()
        else {
            return;
        };
        let setup = self.setup().clone();
        let alerts: Vec<_> = self.alerts.after(last.as_ref()).take(BATCH).cloned().collect();
        let mut open = BTreeMap::new();
        for alert in
            alerts.iter().filter(|alert| !alert.is_resolved(began_ns) || ended.contains(&alert.fingerprint()))
        {
            let indexed = self.inhibitors.replace(&setup.config.inhibit_rules, Some(alert), alert);
            // A resolution that one group has yet to send must not be added again to the groups that have
            // already sent it.
            let root = &setup.config.route;
            let mut done = Vec::new();
            if alert.is_resolved(began_ns) {
                let fingerprint = alert.fingerprint();
                done.extend(
                    root.matching(&alert.labels).into_iter().map(|route| GroupId::of(route, &alert.labels)),
                );
                done.retain(|id| {
                    ended_by_group.get(id).is_some_and(|own| !own.contains(&fingerprint))
                        && !open
                            .entry(id.clone())
                            .or_insert_with(|| self.open_alerts(id))
                            .contains(&fingerprint)
                });
            }
            if let Err(error) = self.dispatcher.insert_except(root, alert, &done, now_ns).and(indexed) {
                problems.add(error, alert.labels.clone());
            }
        }
        // The new groups come first, in case there is no room for all.
        let mut count = alerts.len();
        while count < BATCH
            && let Some(group) = earlier.pop()
        {
            count += self.keep_departed(group, &mut problems, now_ns).max(1);
        }
        if count >= BATCH {
            let last = alerts.last().map(|alert| alert.labels.clone()).or(last);
            self.regrouping = Some(Regrouping { last, earlier, ended, ended_by_group, began_ns, problems });
        } else {
            let consequence = "some alerts have no room in the groups of the new configuration";
            self.report(&problems, self.alerts.count(), now_ns, consequence);
        }
    }

    /// Keeps the alerts of an earlier `group` that receivers know as firing but that the new routes send
    /// elsewhere, so that their resolution is still notified. Returns the total number of alerts in `group`.
    fn keep_departed(&mut self, group: AlertGroup, problems: &mut Problems, now_ns: i64) -> usize {
        let id = group.id.clone();
        let setup = self.setup().clone();
        let open = self.open_alerts(&id);
        let alerts = group.into_alerts();
        let root = &setup.config.route;
        let stays = |alert: &Alert| self.alerts.get(&alert.labels).is_some() && id.gets(root, &alert.labels);
        for alert in alerts.iter().filter(|alert| open.contains(&alert.fingerprint()) && !stays(alert)) {
            if let Err(error) = self.dispatcher.insert_departed(root, &id, alert, now_ns) {
                problems.add(error, alert.labels.clone());
            }
        }
        alerts.len()
    }

    /// Reports problems to the operator and the tenant when there is no sender to return them to.
    pub(super) fn report(&mut self, problems: &Problems, total: usize, now_ns: i64, consequence: &str) {
        if let Some(error) = problems.error(total) {
            tracing::error!(tenant = %self.tenant, %error, "{consequence}");
            self.note_refusals(problems, total, now_ns);
        }
    }

    fn note_refusals(&mut self, problems: &Problems, total: usize, now_ns: i64) {
        if let (Some((_, labels)), Some(error)) = (&problems.refused, problems.error(total))
            && now_ns >= self.refusals.next_ns
        {
            let entry = Some(notification_log::refused(labels, error.to_string()));
            self.refusals = Refusals { entry, next_ns: now_ns + REFUSAL_ENTRY_INTERVAL_NS };
        }
    }
}
