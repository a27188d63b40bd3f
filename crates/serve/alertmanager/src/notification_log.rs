//! Log of notifications: decides whether a group must be notified. Entries are lines in the tenant's logs, so that they
//! survive restarts and can be queried.

use crate::alert::{Alert, ServiceFailure};
use crate::dispatch::GroupId;
use crate::memory::Memory;
use base::Result;
use base::unit::{DAY_NS, Period};
use futures_util::StreamExt as _;
use model::{
    Append, BatchBuilder, Direction, Labels, LabelsRef, MatchOp, Matcher, Projection, RowRef, Run, Select,
    Selection, Signal, Tenant, TimeRange,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Label that tells the streams of the log apart, and its values: for notifications that were sent, for those that failed, and for
/// alerts that were held back.
const STREAM_LABEL: &str = "job";
const SENT_STREAM: &str = "trefoil/notifications";
const FAILED_STREAM: &str = "trefoil/failed-notifications";
const HELD_STREAM: &str = "trefoil/held-notifications";

/// [`Notification::status`] of alerts that wait for their cause.
pub const HELD: &str = "held";

/// Memory for reading the log.
const READ_BYTES_MAX: u64 = 256 << 20;

/// Most bytes of the alerts in an entry. Receivers do not learn of the end of others if they end while nobody listens.
const ALERTS_BYTES_MAX: usize = 256 << 10;

/// Age up to which entries are read at the start.
pub const RETENTION_NS: i64 = 5 * DAY_NS;

/// Receiver of a notification and the group that it is about.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NotificationKey {
    /// Name of the receiver.
    pub receiver: String,
    /// Kind and position of the integration in the receiver, such as `webhook[0]`.
    pub integration: String,
    /// Key of the group.
    pub group: String,
}

/// Notification that was sent, or should have been.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Notification {
    /// Receiver and group.
    #[serde(flatten)]
    pub key: NotificationKey,
    /// `firing` or `resolved`; `test` for a test of the receiver, [`HELD`] for alerts that were held back.
    pub status: String,
    /// Fingerprints of the alerts that were firing.
    pub firing: BTreeSet<String>,
    /// Fingerprints of the alerts that were resolved.
    pub resolved: BTreeSet<String>,
    /// The firing alerts themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<KnownAlert>,
    /// Labels of the resolved alerts, as far as an entry has room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ended: Vec<Labels>,
    /// Text of the [`Reason`]. Empty if there was nothing to tell: the receiver is not told of the end of alerts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Answer of the service.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub answer: String,
    /// Reason why it was not sent; empty if it was.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub error: String,
    /// Facts that the integration needs at the next notification.
    #[serde(default, skip_serializing_if = "Memory::is_empty")]
    pub memory: Memory,
}

/// A firing alert that a receiver knows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct KnownAlert {
    pub labels: Labels,
    annotations: Labels,
    starts_ns: i64,
    /// Time after which it counts as resolved without another message.
    valid_ns: i64,
    generator_url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure: Option<ServiceFailure>,
}

impl KnownAlert {
    /// Returns the `alerts` that fire at `now_ns`, as far as an entry has room.
    pub fn firing(alerts: &[Alert], now_ns: i64) -> Vec<Self> {
        let mut room = ALERTS_BYTES_MAX;
        let fits = |alert: &&Alert| {
            let bytes =
                alert.labels.bytes().len() + alert.annotations.bytes().len() + alert.generator_url.len();
            room = room.saturating_sub(bytes);
            room > 0
        };
        let firing = alerts.iter().filter(|alert| !alert.is_resolved(now_ns)).take_while(fits);
        let known = firing.map(|alert| Self {
            labels: alert.labels.clone(),
            annotations: alert.annotations.clone(),
            starts_ns: alert.starts_ns,
            valid_ns: alert.ends_ns.saturating_sub(alert.updated_ns),
            generator_url: alert.generator_url.clone(),
            failure: alert.failure.clone(),
        });
        known.collect()
    }

    /// The alert as if the last message about it had come at `now_ns`.
    fn renewed(&self, now_ns: i64) -> Alert {
        Alert {
            labels: self.labels.clone(),
            annotations: self.annotations.clone(),
            starts_ns: self.starts_ns.min(now_ns),
            ends_ns: now_ns.saturating_add(self.valid_ns.max(0)),
            updated_ns: now_ns,
            has_timeout: true,
            generator_url: self.generator_url.clone(),
            failure: self.failure.clone(),
        }
    }
}

/// Reason for a notification.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reason {
    /// Any other reason, such as a test of a receiver.
    #[default]
    Unknown,
    /// The receiver knows of no firing alert in the group.
    First,
    /// More alerts fire.
    NewAlerts,
    /// Some alerts are resolved.
    SomeResolved,
    /// No alert fires any more.
    AllResolved,
    /// Nothing has changed for the time in `repeat_interval`.
    Repeated,
}

impl Reason {
    /// Text of Alertmanager, for templates and webhooks.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::First => "first notification",
            Self::NewAlerts => "new alerts added",
            Self::SomeResolved => "some alerts resolved",
            Self::AllResolved => "all alerts resolved",
            Self::Repeated => "repeat interval elapsed",
        }
    }
}

/// Fingerprints of alerts that receivers know.
#[derive(Debug, Default)]
pub struct ToldAlerts<'a> {
    pub firing: BTreeSet<&'a str>,
    pub resolved: BTreeSet<&'a str>,
}

/// Newest notification of each group and receiver, with its time.
#[derive(Debug, Default)]
pub struct NotificationLog {
    newest: BTreeMap<NotificationKey, (i64, Notification)>,
    /// Alerts that ring, by the key of their group.
    ringing: BTreeMap<String, RingingAlerts>,
}

/// Alerts of a group that have rung without a break. Times are Unix nanoseconds.
#[derive(Debug, Default)]
struct RingingAlerts {
    /// Time of the first ring by fingerprint.
    since_ns: BTreeMap<String, i64>,
    updated_ns: i64,
}

impl RingingAlerts {
    /// Notes that exactly the alerts with `fingerprints` ring at `now_ns`, unless something newer is known.
    fn update(&mut self, fingerprints: impl Iterator<Item = String>, now_ns: i64) {
        if now_ns >= self.updated_ns {
            let since_ns = fingerprints.map(|fingerprint| {
                let since_ns = self.since_ns.get(&fingerprint).copied().unwrap_or(now_ns);
                (fingerprint, since_ns)
            });
            *self = Self { since_ns: since_ns.collect(), updated_ns: now_ns };
        }
    }
}

impl NotificationLog {
    /// Why `next` must be sent at `now_ns`: something has changed since the last notification, or it was sent
    /// `repeat_interval` ago. `None` if it need not.
    pub fn reason(
        &self,
        next: &Notification,
        sends_resolved: bool,
        repeat_interval: Period,
        now_ns: i64,
    ) -> Option<Reason> {
        let Some((sent_ns, last)) = self.newest.get(&next.key) else {
            return (!next.firing.is_empty()).then_some(Reason::First);
        };
        if !next.firing.is_subset(&last.firing) {
            return Some(if last.firing.is_empty() { Reason::First } else { Reason::NewAlerts });
        }
        // Also if the receiver gets no resolved alerts, so that the log has no alerts that have ended.
        if next.firing.is_empty() {
            return (!last.firing.is_empty()).then_some(Reason::AllResolved);
        }
        if sends_resolved && !next.resolved.is_subset(&last.resolved) {
            return Some(Reason::SomeResolved);
        }
        (*sent_ns < now_ns - repeat_interval.ns()).then_some(Reason::Repeated)
    }

    /// Alerts that receivers know as firing, if `is_in_use` holds for the receiver and its integration.
    pub fn firing_alerts(&self, is_in_use: impl Fn(&NotificationKey) -> bool, now_ns: i64) -> Vec<Alert> {
        let in_use = self.newest.iter().filter(|(key, _)| is_in_use(key));
        in_use.flat_map(|(_, (_, last))| &last.alerts).map(|alert| alert.renewed(now_ns)).collect()
    }

    /// Fingerprints of the alerts that any of `receivers` was told of in the newest notification of each group.
    pub fn told(&self, receivers: &[String]) -> ToldAlerts<'_> {
        let mut told = ToldAlerts::default();
        for (key, (_, last)) in &self.newest {
            if receivers.contains(&key.receiver) {
                told.firing.extend(last.firing.iter().map(String::as_str));
                told.resolved.extend(last.resolved.iter().map(String::as_str));
            }
        }
        told
    }

    /// Notes that exactly `alerts` ring in `group` at `now_ns`, whether or not messages arrive. Returns since when each does.
    pub fn ring(&mut self, group: &str, alerts: &[&Alert], now_ns: i64) -> Vec<i64> {
        let fingerprint = |alert: &&Alert| format!("{:016x}", alert.fingerprint());
        let ringing = self.ringing.entry(group.to_owned()).or_default();
        ringing.update(alerts.iter().map(fingerprint), now_ns);
        // An alert with the same labels may have ended and begun again between two looks at the group.
        let since_ns = |alert: &&Alert| {
            ringing
                .since_ns
                .get(&fingerprint(alert))
                .map_or(now_ns, |ns| alert.starts_ns.min(now_ns).max(*ns))
        };
        alerts.iter().map(since_ns).collect()
    }

    /// Whether `receiver` knows any of `alerts` in `group` as firing.
    pub fn knows_any(&self, receiver: &str, group: &str, alerts: &[&Alert]) -> bool {
        let fingerprints: BTreeSet<String> =
            alerts.iter().map(|alert| format!("{:016x}", alert.fingerprint())).collect();
        let first = NotificationKey { receiver: receiver.to_owned(), ..NotificationKey::default() };
        let mut own = self.newest.range(first..).take_while(|(key, _)| key.receiver == receiver);
        !fingerprints.is_empty()
            && own.any(|(key, (_, last))| key.group == group && !last.firing.is_disjoint(&fingerprints))
    }

    /// Facts that the integration noted at its last notification.
    pub fn memory(&self, key: &NotificationKey) -> Memory {
        self.newest.get(key).map(|(_, last)| last.memory.clone()).unwrap_or_default()
    }

    /// Remembers a notification that was sent at `sent_ns`.
    pub fn insert(&mut self, sent_ns: i64, notification: Notification) {
        let newest = self.newest.get(&notification.key);
        if newest.is_none_or(|(known_ns, _)| *known_ns <= sent_ns) {
            self.newest.insert(notification.key.clone(), (sent_ns, notification));
        }
    }

    /// Forgets notifications before `time_ns`.
    pub fn remove_before(&mut self, time_ns: i64) {
        self.newest.retain(|_, (sent_ns, _)| *sent_ns >= time_ns);
        self.ringing.retain(|_, ringing| ringing.updated_ns >= time_ns && !ringing.since_ns.is_empty());
    }
}

/// Labels of those of `alerts` that are resolved at `now_ns`, as far as an entry has room.
pub fn ended(alerts: &[Alert], now_ns: i64) -> Vec<Labels> {
    let mut room = ALERTS_BYTES_MAX;
    let resolved = alerts.iter().filter(|alert| alert.is_resolved(now_ns)).map(|alert| alert.labels.clone());
    let fits = |labels: &Labels| {
        room = room.saturating_sub(labels.bytes().len());
        room > 0
    };
    resolved.take_while(fits).collect()
}

/// Entry for `alerts` of a group that are held back for `reason`.
pub fn held(group: &GroupId, alerts: &[Alert], reason: String, now_ns: i64) -> Notification {
    Notification {
        key: NotificationKey {
            receiver: group.receiver.clone(),
            integration: String::new(),
            group: group.to_string(),
        },
        status: HELD.to_owned(),
        firing: alerts.iter().map(|alert| format!("{:016x}", alert.fingerprint())).collect(),
        alerts: KnownAlert::firing(alerts, now_ns),
        reason,
        ..Notification::default()
    }
}

/// Labels of the stream for `notification`.
fn stream(notification: &Notification) -> Labels {
    let name = match (notification.status.as_str(), notification.error.as_str()) {
        (HELD, _) => HELD_STREAM,
        (_, "") => SENT_STREAM,
        _ => FAILED_STREAM,
    };
    Labels::from_pairs([(STREAM_LABEL, name), ("service_name", "trefoil")])
}

/// Writes a notification to the logs of `tenant`.
///
/// # Errors
/// Errors of the store.
pub async fn write(
    append: &dyn Append,
    tenant: &Tenant,
    sent_ns: i64,
    notification: &Notification,
) -> Result<()> {
    let text = serde_json::to_string(notification).unwrap_or_default();
    let mut batch = BatchBuilder::new(tenant.clone(), Signal::Line, sent_ns);
    let row = RowRef { ts_ns: sent_ns, body: text.as_bytes(), metadata: LabelsRef::EMPTY };
    batch.add_rows(stream(notification).as_ref(), [row]);
    append.append(batch.build()).await.map(drop)
}

/// Reads the notifications of `tenant` up to `now_ns`.
///
/// # Errors
/// Errors of the store.
pub async fn read(select: &dyn Select, tenant: &Tenant, now_ns: i64) -> Result<NotificationLog> {
    let range = TimeRange::new(now_ns - RETENTION_NS, now_ns.saturating_add(1));
    let is_sent = Matcher::new(STREAM_LABEL, MatchOp::Equal, SENT_STREAM)?;
    let mut runs = select.select(selection(tenant, range, is_sent, Direction::Forward));
    let mut log = NotificationLog::default();
    while let Some(run) = runs.next().await {
        for (sent_ns, notification) in notifications(&run?) {
            let ringing = log.ringing.entry(notification.key.group.clone()).or_default();
            ringing.update(notification.firing.iter().cloned(), sent_ns);
            log.insert(sent_ns, notification);
        }
    }
    Ok(log)
}

/// Reads the newest notifications of `tenant` in `range` that `is_wanted` accepts, at most `limit`, also those that were not sent. The
/// newest comes first.
///
/// # Errors
/// Errors of the store.
pub async fn newest(
    select: &dyn Select,
    tenant: &Tenant,
    range: TimeRange,
    limit: usize,
    is_wanted: impl Fn(&Notification) -> bool,
) -> Result<Vec<(i64, Notification)>> {
    let any =
        Matcher::new(STREAM_LABEL, MatchOp::Regex, &format!("{SENT_STREAM}|{FAILED_STREAM}|{HELD_STREAM}"))?;
    let selection = selection(tenant, range, any, Direction::Backward);
    let mut runs = select.select(Selection { limit_hint: Some(limit), ..selection });
    let mut newest: Vec<(i64, Notification)> = Vec::new();
    while let Some(run) = runs.next().await {
        let run = run?;
        newest.extend(notifications(&run).filter(|(_, notification)| is_wanted(notification)));
        newest.sort_by_key(|(sent_ns, _)| std::cmp::Reverse(*sent_ns));
        newest.truncate(limit);
        // Later runs are older.
        if newest.len() == limit && newest.last().is_none_or(|(sent_ns, _)| *sent_ns >= run.bound_ns) {
            break;
        }
    }
    Ok(newest)
}

/// Calls `visit` with all notifications of `tenant` in `range` that were sent, in any order.
///
/// # Errors
/// Errors of the store.
pub async fn visit(
    select: &dyn Select,
    tenant: &Tenant,
    range: TimeRange,
    mut visit: impl FnMut(&Notification),
) -> Result<()> {
    let is_sent = Matcher::new(STREAM_LABEL, MatchOp::Equal, SENT_STREAM)?;
    let mut runs = select.select(selection(tenant, range, is_sent, Direction::Forward));
    while let Some(run) = runs.next().await {
        notifications(&run?).for_each(|(_, notification)| visit(&notification));
    }
    Ok(())
}

fn selection(tenant: &Tenant, range: TimeRange, matcher: Matcher, direction: Direction) -> Selection {
    Selection {
        tenant: tenant.clone(),
        signal: Signal::Line,
        range,
        matchers: vec![matcher],
        predicates: Vec::new(),
        projection: Projection::ALL,
        reduction: None,
        direction,
        fields: Vec::new(),
        limit_hint: None,
        row_limit: None,
        budget: base::ByteBudget::new("notifications", READ_BYTES_MAX),
        stats: std::sync::Arc::default(),
    }
}

/// Notifications with their times. Other lines may have been pushed to the streams.
fn notifications(run: &Run) -> impl Iterator<Item = (i64, Notification)> {
    run.rows.rows().filter_map(|row| Some((row.ts_ns, serde_json::from_slice(row.body).ok()?)))
}

#[cfg(test)]
mod tests;
