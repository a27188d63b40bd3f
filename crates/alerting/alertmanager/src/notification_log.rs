//! The notification log, which decides whether a group must be notified. Entries are lines in the tenant's
//! logs, so that they survive restarts and can be queried.
//!
//! An entry is a `Notification` as JSON, and `LogLine::new` assigns it to the stream of sent, failed or held
//! notifications. Some entries have no message, and store escalation timers or the state of alerts instead.
//! When an Alertmanager starts, `read` replays the last five days of the sent stream into a
//! `NotificationLog`. `newest` reads the most recent entries of all three streams.

mod alerts;
mod newest;
mod stored;
mod writer;

pub use alerts::{must_be_stored, posted_entries, state_entries};
pub use newest::{NotificationLog, OpenAlert, SharedEntry};
pub(crate) use stored::erased_group_key;
pub use writer::LogWriter;

use crate::alert::{Alert, ServiceFailure};
use crate::dispatch::GroupId;
use crate::memory::Memory;
use alert_state::{AlertId, GroupState, PostedAlert, RuleId};
use base::unit::{DAY_NS, SECOND_NS};
use base::{ByteBudget, Error, Result};
use futures_util::StreamExt as _;
use label_access::Provenance;
use model::{
    Direction, Labels, MatchOp, Matcher, OwnStream, PartialResponse, Projection, Run, Select, Selection,
    Signal, Tenant, TimeRange,
};
use quota::Charge;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tenant_state::Reading;
use tenant_state::alert_texts::{DELETED, NOT_STORED};

/// The streams of the log.
const STREAMS: [OwnStream; 3] =
    [OwnStream::SentNotifications, OwnStream::FailedNotifications, OwnStream::HeldNotifications];

/// [`Notification::status`] of alerts that wait for their cause.
pub const HELD: &str = "held";

/// [`Notification::status`] of an entry without a message. It records that a recipient who gets no repeated
/// notifications must still be notified when these alerts end.
pub const STILL_OPEN: &str = "open";

/// [`Notification::status`] of an entry without a message, which has the [`Timers`] of a group.
const TIMERS: &str = "timers";

/// [`Notification::status`] of an attempt that got no answer.
pub const UNANSWERED: &str = "unanswered";

/// Time that each node with a copy of the alerts has to send a notification before the next node sends it, as
/// in a cluster of Alertmanagers.
pub const TURN_NS: i64 = 15 * SECOND_NS;

/// Memory for reading the log.
const READ_BYTES_MAX: u64 = 256 << 20;

/// Reading the log fails if the store returns nothing for this long. The store's own timeouts for a bucket or
/// a node are shorter.
const READ_SILENCE_MAX: Duration = Duration::from_secs(6);

/// Size of the lines that are parsed at a time.
const PARSE_BYTES: usize = 1 << 20;

/// Maximum size of the alerts stored in one entry. If an alert that did not fit ends while no Alertmanager runs, receivers are
/// not notified of its end.
const ALERTS_BYTES_MAX: usize = 256 << 10;

/// Age up to which entries are read at the start.
pub const RETENTION_NS: i64 = 5 * DAY_NS;

/// Receiver of a notification and the group that it is about.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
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
    /// Hash of the key of the group in hexadecimal, if a delete request has changed that key.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub group_hash: String,
    /// Receiver of the route, if its schedule or escalation led to another one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub via: String,
    /// Whether it is for a former recipient, and so has only a part of the group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_follow_up: bool,
    /// Identity of the incident in services such as PagerDuty; empty in the entries of earlier releases.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub incident: String,
    /// Whether that identity depends on the recipient.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_own_key: bool,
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
    /// Text of the [`Reason`]. Empty if there was nothing to send: the receiver is not notified of resolved
    /// alerts.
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
    /// Escalation timers, in an entry that has nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timers: Option<Timers>,
    /// Records of a rule group, in an entry whose `alerts` have their texts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<GroupState>,
}

/// Escalation timers of a group. They cannot be derived from the sent notifications, because a timer also starts when a
/// notification fails, and stops without any notification.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timers {
    /// See [`GroupId::ordinal`].
    ordinal: u32,
    /// Start of the timer of each alert, by its fingerprint.
    since_ns: BTreeMap<String, i64>,
}

/// The texts of an alert in an entry.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KnownAlert {
    pub labels: Labels,
    annotations: Labels,
    starts_ns: i64,
    /// Time after which it counts as resolved without another message.
    valid_ns: i64,
    generator_url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failure: Option<ServiceFailure>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    provenance: Option<Arc<Provenance>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reading: Option<Arc<Reading>>,
    /// Its place in [`Notification::state`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    record: Option<(RuleId, AlertId)>,
}

impl KnownAlert {
    /// An alert of which only the labels are known.
    fn with_labels(labels: &Labels) -> Self {
        Self { labels: labels.clone(), ..Self::default() }
    }

    fn of(alert: &Alert) -> Self {
        let Alert { labels, annotations, starts_ns, generator_url, failure, provenance, reading, .. } =
            alert.clone();
        let valid_ns = alert.valid_ns();
        let record = None;
        Self { labels, annotations, starts_ns, valid_ns, generator_url, failure, provenance, reading, record }
    }

    /// Whether a delete request has replaced one of its labels, so that it would count as another alert.
    fn is_erased(&self) -> bool {
        self.labels.iter().any(|(_, value)| value == DELETED)
    }

    /// Returns the `alerts` that fire at `now_ns`, as far as an entry has room.
    pub fn firing(alerts: &[Alert], now_ns: i64) -> Vec<Self> {
        let mut room = ALERTS_BYTES_MAX;
        let fits = |alert: &&Alert| {
            let bytes =
                alert.labels.bytes().len() + alert.annotations.bytes().len() + alert.generator_url.len();
            room = room.saturating_sub(bytes);
            room > 0
        };
        alerts.iter().filter(|alert| !alert.is_resolved(now_ns)).take_while(fits).map(Self::of).collect()
    }

    /// The alert as if the last message about it had come at `now_ns`.
    fn renewed(&self, now_ns: i64) -> Alert {
        let message = PostedAlert { starts_ns: Some(self.starts_ns.min(now_ns)), ..self.message() };
        Alert::new(message, now_ns, self.valid_ns.max(0))
    }

    fn message(&self) -> PostedAlert {
        // The title of a new error is not stored, so remove its placeholder from the end of the summary. The rule's next
        // evaluation restores the title.
        let without_title = self.annotations.iter().map(|(name, text)| {
            (name, text.strip_suffix(NOT_STORED).map_or(text, |start| start.trim_end_matches([':', ' '])))
        });
        let annotations = Labels::from_pairs(without_title);
        let Self { labels, generator_url, failure, provenance, reading, .. } = self.clone();
        PostedAlert {
            labels,
            annotations,
            generator_url,
            failure,
            provenance,
            reading,
            ..PostedAlert::default()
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
    /// A step of the escalation names a receiver that knows the alerts already.
    Escalated,
    /// A person who knows the alerts is on call again.
    HandedOver,
}

impl Reason {
    /// Text for templates and webhooks. Reasons that Alertmanager has keep its texts.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::First => "first notification",
            Self::NewAlerts => "new alerts added",
            Self::SomeResolved => "some alerts resolved",
            Self::AllResolved => "all alerts resolved",
            Self::Repeated => "repeat interval elapsed",
            Self::Escalated => "escalation step reached",
            Self::HandedOver => "on-call shift began",
        }
    }
}

/// Returns the labels of the `alerts` that are resolved at `now_ns`, up to the size limit of an entry.
pub fn ended(alerts: &[Alert], now_ns: i64) -> Vec<Labels> {
    let mut room = ALERTS_BYTES_MAX;
    let resolved = alerts.iter().filter(|alert| alert.is_resolved(now_ns)).map(|alert| alert.labels.clone());
    let fits = |labels: &Labels| {
        room = room.saturating_sub(labels.bytes().len());
        room > 0
    };
    resolved.take_while(fits).collect()
}

/// Entry that tells the tenant of alerts that a limit has rejected. `example` is one of them.
pub fn refused(example: &Labels, error: String) -> Notification {
    let alert = KnownAlert::with_labels(example);
    Notification {
        status: "firing".to_owned(),
        firing: [format!("{:016x}", crate::alert::fingerprint(example))].into(),
        alerts: (example.bytes().len() < ALERTS_BYTES_MAX).then_some(alert).into_iter().collect(),
        error,
        ..Notification::default()
    }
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

/// A notification as a line of the log.
pub struct LogLine {
    stream: OwnStream,
    /// Its time and text.
    line: (i64, String),
}

impl LogLine {
    pub fn new(sent_ns: i64, notification: &Notification) -> Self {
        let stream = match (notification.status.as_str(), notification.error.as_str()) {
            (HELD, _) => OwnStream::HeldNotifications,
            (_, "") => OwnStream::SentNotifications,
            _ => OwnStream::FailedNotifications,
        };
        Self { stream, line: (sent_ns, serde_json::to_string(notification).unwrap_or_default()) }
    }

    pub fn size_bytes(&self) -> usize {
        self.line.1.len()
    }
}

/// Reads the notifications of `tenant` up to `now_ns`, as far as `charge` can grow. Also returns the reasons why some may be missing.
///
/// # Errors
/// Errors of the store, and [`base::ErrorKind::Unavailable`] if it falls silent.
pub async fn read(
    select: &dyn Select,
    tenant: &Tenant,
    now_ns: i64,
    charge: Charge,
) -> Result<(NotificationLog, Vec<String>)> {
    let range = TimeRange::new(now_ns - RETENTION_NS, now_ns.saturating_add(1));
    let is_sent = OwnStream::SentNotifications.matcher()?;
    let partial = PartialResponse::default();
    let selection = selection(tenant, range, is_sent, Direction::Forward);
    let mut runs = select.select(Selection { completeness: partial.completeness(), ..selection });
    let mut log = NotificationLog::new(charge);
    log.date_back(now_ns);
    let silent =
        |_| Error::unavailable(format!("the store of logs does not answer within {READ_SILENCE_MAX:?}"));
    while let Some(run) = tokio::time::timeout(READ_SILENCE_MAX, runs.next()).await.map_err(silent)? {
        parse(&run?, &mut |sent_ns, notification| {
            if let Some(notification) = log.alerts.restore(sent_ns, notification, now_ns) {
                log.restore(sent_ns, notification);
            }
        })
        .await;
    }
    let reasons = partial.reasons();
    if !reasons.is_empty() {
        log.doubt_all();
    }
    Ok((log, reasons))
}

/// Reads the notifications of `tenant` in `range`, including failed and held ones, and returns at most
/// `limit` values, newest first.
///
/// `keep` turns a notification into a value and its size in bytes, or returns `None` to skip it. The sizes
/// are charged to `memory`.
///
/// # Errors
/// Errors of the store and of `memory`.
pub async fn newest<T: Send>(
    select: &dyn Select,
    tenant: &Tenant,
    (range, limit): (TimeRange, usize),
    memory: &ByteBudget,
    keep: impl Fn(i64, Notification) -> Option<(T, u64)> + Sync,
) -> Result<Vec<T>> {
    let any = Matcher::new(OwnStream::LABEL, MatchOp::Regex, &STREAMS.map(OwnStream::job).join("|"))?;
    let selection = selection(tenant, range, any, Direction::Backward);
    let mut runs = select.select(Selection { limit_hint: Some(limit), ..selection });
    // `newest` is sorted newest first, and `serial` keeps entries with the same time apart.
    let mut newest = BTreeMap::new();
    let mut serial = 0_u64;
    let mut failure = None;
    while let Some(run) = runs.next().await {
        let run = run?;
        let mut add = |sent_ns, notification| {
            let Some((value, bytes)) = keep(sent_ns, notification) else { return };
            serial += 1;
            match memory.lease(bytes) {
                Ok(lease) => drop(newest.insert((Reverse(sent_ns), serial), (value, lease))),
                Err(error) => failure = Some(error),
            }
            if newest.len() > limit {
                newest.pop_last();
            }
        };
        parse(&run, &mut add).await;
        if let Some(error) = failure.take() {
            return Err(error);
        }
        // The remaining runs contain only older notifications.
        if newest.len() == limit
            && newest.keys().next_back().is_none_or(|(sent_ns, _)| sent_ns.0 >= run.bound_ns)
        {
            break;
        }
    }
    Ok(newest.into_values().map(|(value, _)| value).collect())
}

/// Calls `visit` with all notifications of `tenant` in `range` that were sent, in any order.
///
/// # Errors
/// Errors of the store.
pub async fn visit(
    select: &dyn Select,
    tenant: &Tenant,
    range: TimeRange,
    mut visit: impl FnMut(&Notification) + Send,
) -> Result<()> {
    let is_sent = OwnStream::SentNotifications.matcher()?;
    let mut runs = select.select(selection(tenant, range, is_sent, Direction::Forward));
    while let Some(run) = runs.next().await {
        parse(&run?, &mut |_, notification| visit(&notification)).await;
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
        shard: None,
        running_at_ns: None,
        budget: ByteBudget::new("notifications", READ_BYTES_MAX),
        stats: Arc::default(),
        completeness: model::Completeness::REQUIRED,
    }
}

/// Calls `visit` with the notifications in `run` and their times. They are parsed in batches on a blocking
/// thread. Lines that cannot be parsed are skipped, because earlier releases let clients push other lines to
/// these streams.
async fn parse(run: &Run, visit: &mut (dyn FnMut(i64, Notification) + Send)) {
    let mut rows = run.rows.rows().peekable();
    while rows.peek().is_some() {
        let mut lines = Vec::new();
        let mut bytes = 0;
        while bytes < PARSE_BYTES
            && let Some(row) = rows.next()
        {
            bytes += row.body.len() + size_of::<Notification>();
            lines.push((row.ts_ns, row.body.to_vec()));
        }
        let parse = |(sent_ns, line): (i64, Vec<u8>)| Some((sent_ns, serde_json::from_slice(&line).ok()?));
        let parsed: Vec<_> =
            base::task::run_blocking(move || lines.into_iter().filter_map(parse).collect()).await;
        parsed.into_iter().for_each(|(sent_ns, notification)| visit(sent_ns, notification));
    }
}

#[cfg(test)]
mod tests;
