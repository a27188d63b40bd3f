//! History of notifications: which receiver was notified of which alerts, when, and with which response.

use super::Alertmanager;
use crate::alert::fingerprint;
use crate::matchers::Matchers;
use crate::notification_log::{HELD, Notification, STILL_OPEN, newest, visit};
use base::unit::DAY_NS;
use base::{ByteBudget, Result};
use label_access::Policy;
use model::{BoxFuture, Labels, TimeRange};
use std::collections::{BTreeMap, BTreeSet};

/// Time that the history covers.
pub(super) const HISTORY_NS: i64 = 30 * DAY_NS;

/// Maximum number of notifications in an answer.
pub const HISTORY_LIMIT_MAX: usize = 1000;

/// A notification's entry lists at most this many firing alerts and this many resolved alerts. The counts are
/// always exact.
const ALERTS_MAX: usize = 20;

/// Label with the name of the rule that an alert comes from.
pub(super) const RULE_LABEL: &str = "alertname";

/// Conditions on notifications.
#[derive(Clone, Debug, Default)]
pub struct HistoryFilter {
    /// Name of the receiver; empty for all.
    pub receiver: String,
    /// Conditions on the labels of an alert in it.
    pub alert: Matchers,
    /// Unix nanoseconds after which notifications are left out; `None` for now.
    pub until_ns: Option<i64>,
    /// Maximum number of notifications, up to [`HISTORY_LIMIT_MAX`].
    pub limit: usize,
    /// Budget for the notifications that are found; `None` for no limit.
    pub memory: Option<ByteBudget>,
}

/// Notification that was sent, or should have been.
#[derive(Clone, Debug, PartialEq)]
pub struct HistoryEntry {
    /// End of the attempts, Unix nanoseconds.
    pub sent_ns: i64,
    pub receiver: String,
    /// Kind and position of the integration in the receiver.
    pub integration: String,
    /// `firing`, `resolved` or `test`; `held` for alerts that wait for their cause.
    pub status: String,
    /// Why it was sent; empty for older entries.
    pub reason: String,
    /// Labels of the alerts that were firing.
    pub firing: Vec<Labels>,
    /// Labels of the alerts that were resolved.
    pub resolved: Vec<Labels>,
    /// Number of alerts. Large groups have more than are listed.
    pub alerts: usize,
    /// Answer of the service, if it was notified.
    pub answer: Option<String>,
    /// Why the notification failed.
    pub error: Option<String>,
}

impl HistoryEntry {
    /// Memory that the entry takes.
    pub fn memory_bytes(&self) -> u64 {
        let labels = self.firing.iter().chain(&self.resolved).map(|labels| labels.bytes().len() + 40);
        let texts = [&self.receiver, &self.integration, &self.status, &self.reason].into_iter();
        let texts = texts.chain(&self.answer).chain(&self.error).map(String::len);
        (size_of::<Self>() + labels.chain(texts).sum::<usize>()) as u64
    }
}

impl HistoryFilter {
    fn accepts(&self, notification: &Notification) -> bool {
        let has_alert = || alerts(notification).any(|labels| self.alert.matches(labels));
        is_message(notification)
            && (self.receiver.is_empty() || self.receiver == notification.key.receiver)
            && (self.alert.0.is_empty() || has_alert())
    }
}

/// Whether the entry represents a message that was sent or attempted. If a receiver has `send_resolved` off,
/// resolutions are logged without a message.
fn is_message(notification: &Notification) -> bool {
    notification.status != STILL_OPEN
        && (!notification.answer.is_empty()
            || !notification.error.is_empty()
            || !notification.firing.is_empty())
}

fn alerts(notification: &Notification) -> impl Iterator<Item = &Labels> {
    notification.alerts.iter().map(|alert| &alert.labels).chain(&notification.ended)
}

impl Alertmanager {
    /// The newest notifications that `filter` accepts, as a reader with `policy` sees them, the newest first.
    ///
    /// # Errors
    /// Errors of the store.
    pub fn history<'a>(
        &'a self,
        filter: &'a HistoryFilter,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<Vec<HistoryEntry>>> {
        Box::pin(async move {
            let environment = &self.shared.environment;
            let now_ns = environment.clock.now_ns();
            let end_ns = filter.until_ns.unwrap_or(now_ns).saturating_add(1);
            let range = TimeRange::new(now_ns - HISTORY_NS, end_ns);
            let limit = filter.limit.min(HISTORY_LIMIT_MAX);
            let memory = filter.memory.clone().unwrap_or_else(|| ByteBudget::unbounded("history"));
            let keep = |sent_ns, notification| {
                let notification = visible_part(notification, policy)?;
                let entry = filter.accepts(&notification).then(|| entry(sent_ns, notification))?;
                let bytes = entry.memory_bytes();
                Some((entry, bytes))
            };
            newest(&*environment.select, &self.shared.tenant, (range, limit), &memory, keep).await
        })
    }

    /// Names of the rules with a permitted alert that fires now. Blocks.
    pub fn firing_rules(&self, policy: &Policy) -> BTreeSet<String> {
        let now_ns = self.shared.environment.clock.now_ns();
        let state = self.shared.state.lock();
        let firing = state.alerts.after(None).filter(|alert| !alert.is_resolved(now_ns));
        let firing: Vec<_> = firing.map(|alert| alert.labels.clone()).collect();
        drop(state);
        firing.iter().filter_map(|labels| visible_rule(labels, policy)).collect()
    }

    /// Number of messages in `range` with permitted alerts of each rule.
    ///
    /// # Errors
    /// Errors of the store.
    pub fn messages_by_rule<'a>(
        &'a self,
        range: TimeRange,
        policy: &'a Policy,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>>> {
        Box::pin(async move {
            let mut counts = BTreeMap::new();
            let count = |notification: &Notification| {
                if is_message(notification) {
                    let rules: BTreeSet<_> =
                        alerts(notification).filter_map(|labels| visible_rule(labels, policy)).collect();
                    rules.into_iter().for_each(|rule| *counts.entry(rule).or_default() += 1);
                }
            };
            visit(&*self.shared.environment.select, &self.shared.tenant, range, count).await?;
            Ok(counts)
        })
    }
}

/// Name of the rule of an alert, if `policy` permits the alert.
pub(super) fn visible_rule(labels: &Labels, policy: &Policy) -> Option<String> {
    Some(policy.alert_labels(labels)?.get(RULE_LABEL)?.to_owned())
}

/// The part of a notification about the alerts that `policy` permits; `None` without any. The reason and the
/// service's response are left out, because they can reveal other alerts and the receiver's configuration.
fn visible_part(mut whole: Notification, policy: &Policy) -> Option<Notification> {
    if policy.is_unrestricted() {
        return Some(whole);
    }
    if !is_message(&whole) {
        return None;
    }
    whole
        .alerts
        .retain_mut(|alert| policy.alert_labels(&alert.labels).map(|masked| alert.labels = masked).is_some());
    whole.ended = whole.ended.iter().filter_map(|labels| policy.alert_labels(labels)).collect();
    alerts(&whole).next()?;
    let id = |labels: &Labels| format!("{:016x}", fingerprint(labels));
    whole.firing = whole.alerts.iter().map(|alert| id(&alert.labels)).collect();
    whole.resolved = whole.ended.iter().map(id).collect();
    if whole.alerts.is_empty() {
        whole.status = "resolved".to_owned();
    }
    whole.key.receiver = policy.hidden().mask_text(&whole.key.receiver).into_owned();
    let (reason, answer) = if whole.status == HELD { ("waits for its cause", "") } else { ("", "sent") };
    (whole.reason, whole.answer) = (reason.to_owned(), answer.to_owned());
    if !whole.error.is_empty() {
        whole.error = "the notification failed; an admin can see the reason".to_owned();
    }
    Some(whole)
}

fn entry(sent_ns: i64, notification: Notification) -> HistoryEntry {
    let Notification { key, status, firing, resolved, alerts, ended, reason, answer, error, .. } =
        notification;
    HistoryEntry {
        sent_ns,
        receiver: key.receiver,
        integration: key.integration,
        status,
        reason,
        alerts: firing.len() + if ended.is_empty() { 0 } else { resolved.len() },
        firing: alerts.iter().take(ALERTS_MAX).map(|alert| alert.labels.clone()).collect(),
        resolved: ended.iter().take(ALERTS_MAX).cloned().collect(),
        answer: error.is_empty().then_some(answer),
        error: (!error.is_empty()).then_some(error),
    }
}
