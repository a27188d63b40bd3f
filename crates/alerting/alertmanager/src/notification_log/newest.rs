//! The in-memory notification log: the newest notification for each receiver, group and integration, reduced
//! to the facts from which `NotificationLog::reason` decides whether to send another.
//!
//! The same map holds three other kinds of entry, whose keys begin with 0 instead of a receiver's hash:
//!
//! - Escalation timers (`ring`): since when each alert of a group has fired unsuppressed.
//! - On-call timers (`note_on_call`): since when each person has been on call for a schedule.
//! - Drop times (`note_drop`): when a group last dropped ended alerts without a message.
//!
//! A notification that was already sent cannot be rejected, so `put` makes room by evicting entries. It first
//! evicts those without firing alerts, which changes no decision, and then the oldest of the rest, whose
//! receivers may be notified again.

use super::alerts::{StoredAlerts, UNSTORED_NS_MAX};
use super::{KnownAlert, Notification, NotificationKey, Reason, TIMERS, TURN_NS, Timers, UNANSWERED};
use crate::alert::{Alert, fingerprint};
use crate::dispatch::{DueGroup, GroupId};
use crate::memory::Memory;
use alert_state::GroupState;
use base::unit::Period;
use quota::Charge;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Memory that the log may take even if the alerts of its tenant have used up theirs.
const ALLOWANCE_BYTES_MIN: u64 = 4 << 20;

/// Memory of an entry without its lists, and of a small `Memory` map without its texts.
const ENTRY_BYTES: u64 = 288;
const MAP_BYTES: u64 = 560;

/// Memory of a [`Delegation`] besides its texts, with its place in the index.
const DELEGATION_BYTES: usize = 160;

/// Replaces the group hash in the key of an on-call entry. Such an entry lists hashes of people's names
/// instead of alert fingerprints.
const ON_CALL_GROUP: u64 = 0;

/// Hashes of the receiver, the group and the integration. They are hashed because a group key can be as long
/// as the labels of an alert.
type Key = [u64; 3];

fn hash(text: &str) -> u64 {
    xxh3_64(text.as_bytes())
}

fn key_of(key: &NotificationKey) -> Key {
    [hash(&key.receiver), hash(&key.group), hash(&key.integration)]
}

/// The key of a group's timer entry, which lists the alerts that fire unsuppressed. Routes with equal
/// matchers share a group key, so the route's `receiver` and `ordinal` tell their entries apart.
fn ringing_key(group_hash: u64, receiver: &str, ordinal: u32) -> Key {
    [0, group_hash, hash(receiver).wrapping_add(ordinal.into())]
}

/// The key of the entry whose time records when `group` last dropped ended alerts without a message. It is
/// stored as a timer entry without timers.
fn drop_key(group: &GroupId) -> Key {
    ringing_key(hash(&format!("dropped {group}")), &group.receiver, group.ordinal)
}

/// Parses a hexadecimal fingerprint. Any other text is hashed.
fn number(fingerprint: &str) -> u64 {
    u64::from_str_radix(fingerprint, 16).unwrap_or_else(|_| hash(fingerprint))
}

/// Sorted numbers for the fingerprints in `texts`.
fn numbers(texts: &BTreeSet<String>) -> Box<[u64]> {
    let mut numbers: Box<[u64]> = texts.iter().map(|text| number(text)).collect();
    numbers.sort_unstable();
    numbers
}

fn is_subset(texts: &BTreeSet<String>, known: &[u64]) -> bool {
    numbers(texts).iter().all(|number| known.binary_search(number).is_ok())
}

/// Records that a notification for the route's receiver (`via`) went to another `receiver`, such as a person
/// on call.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Delegation {
    via: String,
    receiver: String,
}

/// An entry with its key, as it is sent to the other nodes that hold the tenant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SharedEntry(Key, Entry);

/// An alert that a receiver knows as firing.
pub struct OpenAlert {
    pub group: Arc<GroupId>,
    pub key: Arc<NotificationKey>,
    /// The alert. Its end time is the deadline by which its sender should have repeated it.
    pub alert: Alert,
    /// Whether it comes from a rule of an earlier release, which stored it nowhere else.
    pub has_no_other_record: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Entry {
    delegation: Option<Box<Delegation>>,
    sent_ns: i64,
    /// When the receiver accepted the message. After retries this is much later than `sent_ns`, the time at
    /// which the message was composed.
    delivered_ns: Option<i64>,
    /// Sorted fingerprints.
    firing: Box<[u64]>,
    resolved: Box<[u64]>,
    /// For each fingerprint in `firing`, the time since which it has fired continuously. Only timer entries
    /// (see [`ringing_key`]) have this.
    since_ns: Box<[i64]>,
    memory: Memory,
    incident: String,
    has_own_key: bool,
    /// Whether the receiver did not respond, so that it may or may not have the notification. `firing` then
    /// lists all alerts that it may know.
    is_unanswered: bool,
    #[serde(skip)]
    learned_ns: i64,
    /// Whether the entry comes from an incomplete read of the log, so that a newer entry may exist.
    is_doubtful: bool,
    /// The firing alerts, from the reading of the log until [`NotificationLog::take_open_alerts`].
    #[serde(skip)]
    restored: Option<Box<(NotificationKey, Vec<KnownAlert>)>>,
}

impl Entry {
    fn of(sent_ns: i64, notification: &mut Notification) -> Self {
        let delegation = (!notification.via.is_empty()).then(|| {
            Box::new(Delegation {
                via: notification.via.clone(),
                receiver: notification.key.receiver.clone(),
            })
        });
        let is_unanswered = notification.status == UNANSWERED;
        Self {
            delegation,
            sent_ns,
            // The stored form of an unanswered notification has its firing alerts in `resolved`.
            firing: numbers(if is_unanswered { &notification.resolved } else { &notification.firing }),
            is_unanswered,
            incident: notification.incident.clone(),
            resolved: numbers(&notification.resolved),
            memory: std::mem::take(&mut notification.memory),
            has_own_key: notification.has_own_key,
            ..Self::default()
        }
    }

    /// Adds the firing alerts of the entry `last`, which this unanswered one replaces. The receiver may not have heard of their ends.
    fn keep_firing_of(&mut self, last: &Self) {
        self.firing = BTreeSet::from_iter([&self.firing[..], &last.firing].concat()).into_iter().collect();
    }

    fn take_open_alerts(&mut self, now_ns: i64) -> Option<Vec<OpenAlert>> {
        let (key, known) = *self.restored.take()?;
        let receiver = self.delegation.as_ref().map_or(&key.receiver, |delegation| &delegation.via);
        let group = Arc::new(GroupId::from_key(receiver, &key.group, &known.first()?.labels)?);
        let listed: BTreeSet<u64> = known.iter().map(|alert| fingerprint(&alert.labels)).collect();
        // A fingerprint that matches no listed alert belongs to an alert with erased labels. Those alerts
        // cannot be told apart any more, so they get these fingerprints in order.
        let mut unlisted = self.firing.iter().copied().filter(|fingerprint| !listed.contains(fingerprint));
        let key = Arc::new(key);
        let open = |known: &KnownAlert| {
            let original_fingerprint = if known.is_erased() { unlisted.next() } else { None };
            let has_no_other_record =
                self.incident.is_empty() && known.provenance.is_some() && !known.is_erased();
            OpenAlert {
                group: group.clone(),
                key: key.clone(),
                alert: Alert { original_fingerprint, ..known.renewed(now_ns) },
                has_no_other_record,
            }
        };
        Some(known.iter().map(open).collect())
    }

    /// Sets timers that differ by less than `TURN_NS` to the earlier value, in both entries. Holders start
    /// the same timer at slightly different times, and with the later value a reminder that was already sent
    /// would still seem due.
    fn align_timers(&mut self, other: &mut Self) {
        for (fingerprint, own_ns) in self.firing.iter().zip(&mut self.since_ns) {
            let other_ns =
                other.firing.binary_search(fingerprint).ok().and_then(|at| other.since_ns.get_mut(at));
            if let Some(other_ns) =
                other_ns.filter(|other_ns| other_ns.abs_diff(*own_ns) < TURN_NS.unsigned_abs())
            {
                *own_ns = i64::min(*own_ns, *other_ns);
                *other_ns = *own_ns;
            }
        }
    }

    fn memory_bytes(&self) -> u64 {
        let lists = 8 * (self.firing.len() + self.resolved.len() + self.since_ns.len()) + self.incident.len();
        let texts: usize = self.memory.iter().map(|(name, text)| name.len() + text.len() + 96).sum();
        let restored = self.restored.as_deref().map_or(0, |(key, alerts)| {
            let names = key.receiver.len() + key.integration.len() + key.group.len();
            names as u64 + alerts.iter().map(|alert| alert.renewed(0).memory_bytes()).sum::<u64>()
        });
        let delegation =
            self.delegation.as_ref().map_or(0, |one| DELEGATION_BYTES + one.via.len() + one.receiver.len());
        ENTRY_BYTES + (lists + texts + delegation) as u64 + restored + if texts > 0 { MAP_BYTES } else { 0 }
    }
}

/// Fingerprints of alerts that receivers know.
#[derive(Debug, Default)]
pub struct ToldAlerts {
    pub firing: BTreeSet<u64>,
    pub resolved: BTreeSet<u64>,
}

/// Newest notification of each group and receiver, with its time.
#[derive(Debug)]
pub struct NotificationLog {
    entries: BTreeMap<Key, Entry>,
    /// The eviction order. Each item says whether the entry has firing alerts, and gives its `sent_ns` and
    /// its key.
    order: BTreeSet<(bool, i64, Key)>,
    /// Keys of the entries with a [`Delegation`], by the hash of their group.
    delegated: BTreeSet<(u64, Key)>,
    /// The time of the newest call of [`NotificationLog::date_back`].
    now_ns: i64,
    bytes: u64,
    allowance_bytes: u64,
    /// Number of entries with firing alerts that were evicted, or restored without their alerts, since the last call of
    /// `take_losses`.
    losses: u64,
    /// The alerts of a log that was just read.
    pub(super) alerts: StoredAlerts,
    charge: Charge,
}

impl NotificationLog {
    /// An empty log whose memory goes to `charge`.
    pub fn new(charge: Charge) -> Self {
        let entries = BTreeMap::new();
        let order = BTreeSet::new();
        Self {
            entries,
            order,
            delegated: BTreeSet::new(),
            now_ns: 0,
            bytes: 0,
            allowance_bytes: ALLOWANCE_BYTES_MIN,
            losses: 0,
            alerts: StoredAlerts::default(),
            charge,
        }
    }

    /// Returns why `next` must be sent at `now_ns`: its alerts differ from the last notification, or that was
    /// sent more than `repeat_interval` ago. Returns `None` if there is no need to send it.
    pub fn reason(
        &self,
        next: &Notification,
        sends_resolved: bool,
        repeat_interval: Period,
        now_ns: i64,
    ) -> Option<Reason> {
        let Some(last) = self.entries.get(&key_of(&next.key)) else {
            return (!next.firing.is_empty()).then_some(Reason::First);
        };
        let known = if last.is_unanswered { &[][..] } else { &last.firing };
        if !is_subset(&next.firing, known) {
            return Some(if known.is_empty() { Reason::First } else { Reason::NewAlerts });
        }
        // This applies even if the receiver does not want resolved alerts, so that the log stops listing the ended alerts as
        // firing.
        if next.firing.is_empty() {
            return (!last.firing.is_empty()).then_some(Reason::AllResolved);
        }
        if sends_resolved && !is_subset(&next.resolved, &last.resolved) {
            return Some(Reason::SomeResolved);
        }
        (last.sent_ns < now_ns - repeat_interval.ns()).then_some(Reason::Repeated)
    }

    /// Whether the receiver knows one of the resolved alerts of `next` as firing.
    pub fn awaits_end(&self, next: &Notification) -> bool {
        let last = self.entries.get(&key_of(&next.key));
        last.is_some_and(|last| {
            numbers(&next.resolved).iter().any(|ended| last.firing.binary_search(ended).is_ok())
        })
    }

    /// Whether the last notification with `key` got no answer.
    pub fn is_unanswered(&self, key: &NotificationKey) -> bool {
        self.entries.get(&key_of(key)).is_some_and(|last| last.is_unanswered)
    }

    /// Returns the time of the last notification with `key`.
    pub fn sent_ns(&self, key: &NotificationKey) -> Option<i64> {
        self.entries.get(&key_of(key)).map(|last| last.sent_ns)
    }

    /// Whether the log may be missing a notification that one of `alerts` ended. That is possible if the log
    /// was read incompletely, and the alert began again after the last known notification.
    pub fn may_lack_end(&self, key: &NotificationKey, alerts: &[Alert], now_ns: i64) -> bool {
        let doubtful = self.entries.get(&key_of(key)).filter(|last| last.is_doubtful);
        doubtful.is_some_and(|last| {
            alerts.iter().any(|alert| !alert.is_resolved(now_ns) && alert.starts_ns > last.sent_ns)
        })
    }

    /// Notes that the stored log may have newer entries than these.
    pub(super) fn doubt_all(&mut self) {
        self.entries.values_mut().for_each(|entry| entry.is_doubtful = true);
    }

    /// Takes the entries of `stored`, unless newer ones are known.
    pub fn absorb(&mut self, stored: Self) {
        if self.entries.is_empty() {
            *self = stored;
            return;
        }
        let Self { entries, losses, charge, now_ns, .. } = stored;
        self.now_ns = self.now_ns.max(now_ns);
        drop(charge);
        self.losses += losses;
        entries.into_iter().for_each(|(key, entry)| self.put(key, entry));
    }

    /// Takes the alerts that receivers knew as firing when the log was read.
    pub fn take_open_alerts(&mut self, now_ns: i64) -> Vec<OpenAlert> {
        let mut alerts = Vec::new();
        for entry in self.entries.values_mut() {
            self.bytes -= entry.memory_bytes();
            alerts.extend(entry.take_open_alerts(now_ns).unwrap_or_default());
            self.bytes += entry.memory_bytes();
        }
        self.charge.set(self.bytes);
        alerts
    }

    /// Removes the rule group states and the firing posted alerts from a log that was just read, and returns
    /// them.
    pub fn take_alerts(&mut self, now_ns: i64) -> (Vec<GroupState>, Vec<Arc<Alert>>) {
        let StoredAlerts { mut groups, firing, ended, losses, .. } = std::mem::take(&mut self.alerts);
        let restored = self.entries.values_mut().filter_map(|entry| entry.restored.as_deref_mut());
        for alert in restored.flat_map(|(_, alerts)| alerts).filter(|alert| alert.provenance.is_none()) {
            let valid_ns_max = if ended.contains(&fingerprint(&alert.labels)) { 0 } else { UNSTORED_NS_MAX };
            alert.valid_ns = alert.valid_ns.min(valid_ns_max);
        }
        self.losses += losses;
        groups.retain(|_, group| !group.header.is_removed || group.prune(now_ns));
        (groups.into_values().collect(), firing.into_values().map(Arc::new).collect())
    }

    /// The entries that this process has made or learned since about `time_ns`.
    pub fn learned_since(&self, time_ns: i64) -> Vec<SharedEntry> {
        let recent = self.entries.iter().filter(|(_, entry)| entry.learned_ns >= time_ns);
        recent.map(|(key, entry)| SharedEntry(*key, entry.clone())).collect()
    }

    /// Merges those `entries` of a peer that are newer than this node's. Returns the fingerprints of their
    /// firing alerts, except for timer entries.
    pub fn learn(&mut self, entries: Vec<SharedEntry>) -> Vec<u64> {
        let mut open = Vec::new();
        for SharedEntry(key, mut entry) in entries {
            if let Some(own) = self.entries.get_mut(&key) {
                own.align_timers(&mut entry);
                // The receiver's state follows the message that arrived last, even if that came from a
                // partitioned node with older alerts. So compare the delivery times if both are known.
                let (own_ns, other_ns) =
                    own.delivered_ns.zip(entry.delivered_ns).unwrap_or((own.sent_ns, entry.sent_ns));
                if own_ns >= other_ns {
                    continue;
                }
                entry.sent_ns = entry.sent_ns.max(own.sent_ns);
            }
            open.extend(entry.firing.iter().filter(|_| entry.since_ns.is_empty()));
            self.put(key, entry);
        }
        open
    }

    /// Returns which `fingerprints` were in a group's newest notification to any of the `receivers`.
    pub fn told(&self, receivers: &[String], fingerprints: &BTreeSet<u64>) -> ToldAlerts {
        let mut told = ToldAlerts::default();
        let is_wanted = |fingerprint: &&u64| fingerprints.contains(fingerprint);
        for receiver in receivers.iter().map(|receiver| hash(receiver)) {
            for (_, last) in self.entries.range([receiver, 0, 0]..=[receiver, u64::MAX, u64::MAX]) {
                told.firing.extend(last.firing.iter().filter(|_| !last.is_unanswered).filter(is_wanted));
                told.resolved.extend(last.resolved.iter().filter(|_| !last.is_unanswered).filter(is_wanted));
            }
        }
        told
    }

    /// Records that exactly `alerts` fire unsuppressed in `group` at `now_ns`, whether or not notifications are delivered.
    /// Returns for each alert the time since which it has fired unsuppressed, which is later than its start if it was silenced,
    /// inhibited or muted. Also returns an entry for the stored log if the timers have changed.
    ///
    /// An alert that ends and begins again between two flushes of the group keeps its timer, because
    /// receivers never see the gap. Its timer restarts if `was_acknowledged` holds for its fingerprint and
    /// the time before its new start, or if it began after the group's next flush was due.
    pub fn ring(
        &mut self,
        due: &DueGroup,
        alerts: &[&Alert],
        was_acknowledged: impl Fn(u64, Range<i64>) -> bool,
        now_ns: i64,
    ) -> (Vec<i64>, Option<Notification>) {
        let group = &due.id;
        let key = ringing_key(hash(&group.to_string()), &group.receiver, group.ordinal);
        let mut firing: Box<[u64]> = alerts.iter().map(|alert| alert.fingerprint()).collect();
        firing.sort_unstable();
        let last = self.entries.get(&key);
        let mut has_changed = last.map_or(!firing.is_empty(), |last| last.firing != firing);
        // A timer is stale if its alert began after the next flush was due: the alert may have ended while
        // the group did not exist.
        let next_look_ns =
            last.map_or(now_ns, |last| last.sent_ns.saturating_add(due.route.group_interval.ns()));
        self.set_ringing(key, firing, now_ns);
        if let Some(entry) = self.entries.get_mut(&key) {
            for alert in alerts {
                let fingerprint = alert.fingerprint();
                let starts_ns = alert.starts_ns.min(now_ns);
                let at = entry.firing.binary_search(&fingerprint).ok();
                if let Some(since_ns) = at.and_then(|at| entry.since_ns.get_mut(at))
                    && *since_ns < starts_ns
                    && (starts_ns > next_look_ns || was_acknowledged(fingerprint, *since_ns..starts_ns))
                {
                    *since_ns = starts_ns;
                    has_changed = true;
                }
            }
        }
        let since_ns = |alert: &&Alert| self.since_ns(&key, alert.fingerprint()).unwrap_or(now_ns);
        let entry = if has_changed { self.timers_entry(&key, &group.receiver, group.ordinal) } else { None };
        (alerts.iter().map(since_ns).collect(), entry)
    }

    /// Records that `people` are on call for `schedule`. Returns the time since which each has been on call,
    /// and an entry for the stored log if the people have changed.
    pub fn note_on_call(
        &mut self,
        schedule: &str,
        people: &[String],
        now_ns: i64,
    ) -> (Vec<i64>, Option<Notification>) {
        let key = ringing_key(ON_CALL_GROUP, schedule, 0);
        let hashes: Box<[u64]> =
            BTreeSet::from_iter(people.iter().map(|name| hash(name))).into_iter().collect();
        let has_changed = self.entries.get(&key).is_none_or(|last| last.firing != hashes);
        // The first observation of a schedule is not a handover, so its timers start at time 0.
        if !self.entries.contains_key(&key) {
            self.set_ringing(key, hashes.clone(), 0);
        }
        self.set_ringing(key, hashes, now_ns);
        let since_ns = people.iter().map(|name| self.since_ns(&key, hash(name)).unwrap_or(0)).collect();
        (since_ns, self.timers_entry(&key, schedule, 0).filter(|_| has_changed))
    }

    /// Records that `group` has dropped the alerts that had ended by `time_ns`. Returns an entry for the
    /// stored log, which must be written with `time_ns` as its timestamp.
    pub fn note_drop(&mut self, group: &GroupId, time_ns: i64) -> Option<Notification> {
        let key = drop_key(group);
        self.set_ringing(key, Box::default(), time_ns);
        self.timers_entry(&key, &group.receiver, group.ordinal)
    }

    /// The time of the newest [`NotificationLog::note_drop`] for `group`.
    pub fn dropped_ns(&self, group: &GroupId) -> Option<i64> {
        self.entries.get(&drop_key(group)).map(|entry| entry.sent_ns)
    }

    /// Makes the stored form of the entry with a [`ringing_key`]. It has no labels, so delete requests need not change it.
    fn timers_entry(&self, key: &Key, receiver: &str, ordinal: u32) -> Option<Notification> {
        let Entry { firing, since_ns, .. } = self.entries.get(key)?;
        let since_ns = firing.iter().map(|number| format!("{number:016x}")).zip(since_ns.iter().copied());
        Some(Notification {
            key: NotificationKey { receiver: receiver.to_owned(), ..NotificationKey::default() },
            group_hash: format!("{:016x}", key[1]),
            status: TIMERS.to_owned(),
            timers: Some(Timers { ordinal, since_ns: since_ns.collect() }),
            ..Notification::default()
        })
    }

    fn since_ns(&self, key: &Key, fingerprint: u64) -> Option<i64> {
        let entry = self.entries.get(key)?;
        entry.since_ns.get(entry.firing.binary_search(&fingerprint).ok()?).copied()
    }

    /// Replaces the timer entry `key`. Fingerprints that it already has keep their timers, and new ones start
    /// at `now_ns`.
    fn set_ringing(&mut self, key: Key, firing: Box<[u64]>, now_ns: i64) {
        let since_ns = firing.iter().map(|fingerprint| self.since_ns(&key, *fingerprint).unwrap_or(now_ns));
        self.put(key, Entry { sent_ns: now_ns, since_ns: since_ns.collect(), firing, ..Entry::default() });
    }

    /// Whether `receiver` knows any of `alerts` in `group` as firing.
    pub fn knows_any(&self, receiver: &str, group: &str, alerts: &[&Alert]) -> bool {
        let receiver = hash(receiver);
        let group = hash(group);
        let mut own = self.entries.range([receiver, group, 0]..=[receiver, group, u64::MAX]);
        own.any(|(_, last)| {
            !last.is_unanswered
                && alerts.iter().any(|alert| last.firing.binary_search(&alert.fingerprint()).is_ok())
        })
    }

    /// Names of the receivers that may have been notified of `group`.
    pub fn recipients<'a>(&'a self, group: &'a GroupId) -> BTreeSet<&'a str> {
        let hash = hash(&group.to_string());
        let keys = self.delegated.range((hash, [0; 3])..=(hash, [u64::MAX; 3]));
        let delegations = keys.filter_map(|(_, key)| self.entries.get(key)?.delegation.as_deref());
        delegations.map(|delegation| delegation.receiver.as_str()).chain([group.receiver.as_str()]).collect()
    }

    /// The time of the last notification of `group` to an integration, and its sorted firing alerts, if it had any.
    pub fn open(&self, group: &GroupId, receiver: &str, integration: &str) -> Option<(i64, &[u64])> {
        let last = self.entries.get(&[hash(receiver), hash(&group.to_string()), hash(integration)])?;
        // Routes with equal matchers share the key of a group.
        let via = last.delegation.as_ref().map_or(receiver, |delegation| delegation.via.as_str());
        (via == group.receiver && !last.firing.is_empty()).then_some((last.sent_ns, &last.firing[..]))
    }

    /// Facts that the integration noted at its last notification.
    pub fn memory(&self, key: &NotificationKey) -> Memory {
        self.entries.get(&key_of(key)).map(|last| last.memory.clone()).unwrap_or_default()
    }

    /// The [`Notification::incident`] and [`Notification::has_own_key`] of the open incident of `key`.
    pub fn incident(&self, key: &NotificationKey) -> Option<(String, bool)> {
        let open = self.entries.get(&key_of(key)).filter(|last| !last.firing.is_empty());
        open.map(|last| (last.incident.clone(), last.has_own_key))
    }

    /// Records a notification whose message was composed at `sent_ns`, and returns its entry for the peers.
    pub fn insert(&mut self, sent_ns: i64, mut notification: Notification) -> SharedEntry {
        let key = key_of(&notification.key);
        let mut entry = Entry::of(sent_ns, &mut notification);
        if entry.is_unanswered {
            // Backdate the entry, so that another holder's successful delivery overrules it. It must still be
            // newer than the entry that it replaces.
            entry.sent_ns -= 2 * TURN_NS;
            if let Some(last) = self.entries.get(&key) {
                entry.sent_ns = entry.sent_ns.max(last.sent_ns + 1);
                entry.keep_firing_of(last);
            }
        } else {
            // Keep the times from going backwards, because the clock of the previous sender may be ahead.
            let last = self.entries.get(&key);
            entry.delivered_ns =
                Some(self.now_ns).max(last.and_then(|last| last.delivered_ns?.checked_add(1)));
            entry.sent_ns = sent_ns.max(last.map_or(sent_ns, |last| last.sent_ns));
        }
        self.put(key, entry.clone());
        SharedEntry(key, entry)
    }

    /// Remembers a notification that was read from the stored log. Its alerts are kept if there is memory for them.
    pub(super) fn restore(&mut self, sent_ns: i64, mut notification: Notification) {
        let key = key_of(&notification.key);
        let mut entry = Entry::of(sent_ns, &mut notification);
        let group_hash = u64::from_str_radix(&notification.group_hash, 16).unwrap_or(key[1]);
        let receiver =
            if notification.via.is_empty() { &notification.key.receiver } else { &notification.via };
        if let Some(Timers { ordinal, since_ns }) = &notification.timers {
            let timers: BTreeMap<_, _> = since_ns.iter().map(|(text, ns)| (number(text), *ns)).collect();
            (entry.firing, entry.since_ns) =
                (timers.keys().copied().collect(), timers.into_values().collect());
            return self.put(ringing_key(group_hash, receiver, *ordinal), entry);
        }
        if let Some(last) = self.entries.get(&key).filter(|_| entry.is_unanswered) {
            let earlier = last.restored.iter().flat_map(|restored| &restored.1);
            let listed = BTreeSet::from_iter(notification.alerts.iter().map(|alert| alert.labels.clone()));
            notification.alerts.extend(earlier.filter(|alert| !listed.contains(&alert.labels)).cloned());
            entry.keep_firing_of(last);
        }
        // Derive timers from regular notifications too. Earlier releases store no timers, and stored timers
        // can be older than the part of the log that is read.
        if !notification.is_follow_up {
            self.set_ringing(ringing_key(group_hash, receiver, 0), entry.firing.clone(), sent_ns);
        }
        // A delete request has changed the group key, so store the entry under both keys: the alerts may keep
        // firing under the original key, or be resolved under the new one.
        if group_hash != key[1] {
            self.put([key[0], group_hash, key[2]], Entry { is_doubtful: true, ..entry.clone() });
        }
        if !notification.alerts.is_empty() {
            entry.restored = Some(Box::new((notification.key, notification.alerts)));
            let replaced_bytes = self.entries.get(&key).map_or(0, Entry::memory_bytes);
            let bytes = self.bytes - replaced_bytes + entry.memory_bytes();
            if bytes > self.allowance_bytes && self.charge.resize(bytes).is_err() {
                entry.restored = None;
                self.losses += 1;
            }
        }
        self.put(key, entry);
    }

    /// Stores `entry`, unless a newer one is known. Above its allowance, the log then evicts entries without
    /// firing alerts. If that is not enough and the tenant's memory cannot grow, it also evicts the oldest
    /// entries with firing alerts.
    fn put(&mut self, key: Key, entry: Entry) {
        if self.entries.get(&key).is_none_or(|known| known.sent_ns <= entry.sent_ns) {
            self.remove(&key);
            self.bytes += entry.memory_bytes();
            self.order.insert((!entry.firing.is_empty(), entry.sent_ns, key));
            self.delegated.extend(entry.delegation.is_some().then_some((key[1], key)));
            self.entries.insert(key, Entry { learned_ns: self.now_ns, ..entry });
        }
        while self.bytes > self.allowance_bytes
            && let Some(&(false, _, ended)) = self.order.first()
        {
            self.remove(&ended);
        }
        if self.bytes > self.allowance_bytes && self.charge.resize(self.bytes).is_err() {
            self.forget_beyond(self.charge.bytes().max(self.allowance_bytes));
        }
        self.charge.set(self.bytes);
    }

    fn remove(&mut self, key: &Key) {
        if let Some(entry) = self.entries.remove(key) {
            self.delegated.remove(&(key[1], *key));
            self.order.remove(&(!entry.firing.is_empty(), entry.sent_ns, *key));
            self.bytes -= entry.memory_bytes();
        }
    }

    fn forget_beyond(&mut self, bytes_max: u64) {
        while self.bytes > bytes_max
            && let Some(&(has_firing, _, oldest)) = self.order.first()
        {
            self.losses += u64::from(has_firing);
            self.remove(&oldest);
        }
    }

    /// Raises the allowance to the memory that the groups use, regardless of the tenant's limits. That leaves
    /// room for two integrations per group.
    pub fn allow_for_groups(&mut self, groups_bytes: u64) {
        self.allowance_bytes = groups_bytes.max(ALLOWANCE_BYTES_MIN);
    }

    /// Makes room for alerts if the log exceeds its allowance, by evicting the next entry in `order` if it is
    /// older than `time_ns`. Returns whether it did.
    pub fn make_room(&mut self, time_ns: i64) -> bool {
        let has_excess = self.bytes > self.allowance_bytes
            && self.order.first().is_some_and(|(_, sent_ns, _)| *sent_ns < time_ns);
        if has_excess {
            self.forget_beyond(self.bytes - 1);
            self.charge.set(self.bytes);
        }
        has_excess
    }

    /// Returns and resets the number of entries with firing alerts that had no room.
    pub fn take_losses(&mut self) -> u64 {
        std::mem::take(&mut self.losses)
    }

    /// Clamps the times of all entries to `now_ns`. Later times mean that the clock was set back, and such
    /// entries would overrule all new ones.
    pub fn date_back(&mut self, now_ns: i64) {
        self.now_ns = now_ns;
        for has_firing in [false, true] {
            let future = (has_firing, now_ns.saturating_add(1), Key::default())
                ..=(has_firing, i64::MAX, [u64::MAX; 3]);
            for place @ (_, _, key) in self.order.range(future).copied().collect::<Vec<_>>() {
                let Some(entry) = self.entries.get_mut(&key) else { continue };
                entry.sent_ns = now_ns;
                entry.since_ns.iter_mut().for_each(|since_ns| *since_ns = now_ns.min(*since_ns));
                self.order.remove(&place);
                self.order.insert((has_firing, now_ns, key));
            }
        }
    }

    /// Forgets notifications before `time_ns`.
    pub fn remove_before(&mut self, time_ns: i64) {
        for has_firing in [false, true] {
            let old = (has_firing, i64::MIN, Key::default())..(has_firing, time_ns, Key::default());
            while let Some(&(_, _, key)) = self.order.range(old.clone()).next() {
                self.remove(&key);
            }
        }
        self.charge.set(self.bytes);
    }
}
