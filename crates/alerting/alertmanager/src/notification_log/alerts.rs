//! Log entries that store the state of alerts, whether or not a receiver was notified of them, so that the
//! alerts survive a restart.
//!
//! `state_entries` stores the records of rule groups, and `posted_entries` stores the alerts that clients
//! have posted. At startup, `StoredAlerts::restore` replays both kinds in order of time.

use super::{ALERTS_BYTES_MAX, KnownAlert, Notification};
use crate::alert::Alert;
use alert_state::{AlertId, GroupState, PostedAlert, Record, RuleId};
use base::unit::MINUTE_NS;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// [`Notification::status`] of these entries.
const POSTED: &str = "posted";
const STATE: &str = "state";

/// Maximum difference between the actual and the stored end of a posted alert. A repeated post that moves the
/// end by less is usually not stored.
pub(super) const UNSTORED_NS_MAX: i64 = 10 * MINUTE_NS;

/// Memory of the posted alerts while the log is read.
const RESTORED_BYTES_MAX: u64 = 32 << 20;

/// Maximum number of ends that are remembered while the log is read. An alert whose end is forgotten resolves when its validity
/// is over.
const ENDED_MAX: usize = 100_000;

/// Creates an empty entry with `status`.
fn entry(status: &str) -> Notification {
    Notification { status: status.to_owned(), ..Notification::default() }
}

/// Makes the entries for some `records` of `group`. The texts of the alerts are moved to
/// `Notification::alerts`, because delete requests erase values from that field.
pub fn state_entries<'a>(
    group: &GroupState,
    records: impl Iterator<Item = (RuleId, AlertId, &'a Record)>,
) -> Vec<Notification> {
    let to_entry = |mut part: GroupState| {
        let places: Vec<_> = part.records().map(|(rule, id, _)| (rule, id)).collect();
        let texts = places.into_iter().filter_map(|place| {
            let message = Arc::unwrap_or_clone(part.record_mut(place)?.message.take()?);
            let alert = Alert::new(PostedAlert { ends_ns: None, ..message }, 0, 0);
            Some(KnownAlert { record: Some(place), ..KnownAlert::of(&alert) })
        });
        Notification { alerts: texts.collect(), state: Some(part), ..entry(STATE) }
    };
    group.parts(records, ALERTS_BYTES_MAX).into_iter().map(to_entry).collect()
}

/// Whether the posted `alert`, which has just replaced `older`, must be written to the log. That is so if it
/// is new, if it has changed between firing and resolved, or if it is valid for longer than `UNSTORED_NS_MAX`
/// and its end has moved to another interval of that length.
pub fn must_be_stored(older: Option<&Alert>, alert: &Alert) -> bool {
    let Some(older) = older else { return true };
    let is_long = alert.valid_ns().max(older.valid_ns()) > UNSTORED_NS_MAX;
    older.is_resolved(alert.updated_ns) != alert.is_resolved(alert.updated_ns)
        || (is_long && older.ends_ns / UNSTORED_NS_MAX != alert.ends_ns / UNSTORED_NS_MAX)
}

/// Makes the entries for posted `alerts`, whose lines must have the time `now_ns`.
pub fn posted_entries<'a>(alerts: impl Iterator<Item = &'a Arc<Alert>>, now_ns: i64) -> Vec<Notification> {
    let mut entries = Vec::new();
    let mut room = 0;
    for alert in alerts {
        if alert.memory_bytes() > room {
            entries.push(entry(POSTED));
            room = ALERTS_BYTES_MAX as u64;
        }
        room = room.saturating_sub(alert.memory_bytes());
        let Some(entry) = entries.last_mut() else { continue };
        if alert.is_resolved(now_ns) {
            entry.resolved.insert(format!("{:016x}", alert.fingerprint()));
        } else {
            entry.alerts.push(KnownAlert { valid_ns: alert.ends_ns - now_ns, ..KnownAlert::of(alert) });
        }
    }
    entries
}

/// The alerts in the entries that were read so far.
#[derive(Debug, Default)]
pub(super) struct StoredAlerts {
    pub(super) groups: BTreeMap<String, GroupState>,
    /// Posted alerts by their fingerprints.
    pub(super) firing: BTreeMap<u64, Alert>,
    /// Fingerprints of the alerts that their senders have ended, and that no later entry shows as firing.
    pub(super) ended: BTreeSet<u64>,
    /// Number of alerts that found no room.
    pub(super) losses: u64,
    bytes: u64,
}

impl StoredAlerts {
    /// Applies an entry from `logged_ns`, and returns it if it is about a receiver. Entries must come in the order of their times.
    pub(super) fn restore(
        &mut self,
        logged_ns: i64,
        mut entry: Notification,
        now_ns: i64,
    ) -> Option<Notification> {
        if let Some(part) = entry.state.take() {
            self.restore_group(logged_ns, part, &entry.alerts);
            return None;
        }
        if entry.status == POSTED {
            self.restore_posted(logged_ns, &entry, now_ns);
            return None;
        }
        if entry.incident.is_empty() && ["firing", "resolved"].contains(&entry.status.as_str()) {
            // An earlier release has run since the states were stored, as after a rollback.
            self.groups.clear();
            // It may have logged the end of a posted alert only with its notification.
            fingerprints(&entry.resolved).for_each(|fingerprint| self.remove(fingerprint));
        }
        Some(entry)
    }

    fn restore_group(&mut self, logged_ns: i64, mut part: GroupState, texts: &[KnownAlert]) {
        // An erased alert keeps its timers, and gets its texts back if its rule still finds it.
        for known in texts.iter().filter(|known| !known.is_erased()) {
            if let Some(record) = known.record.and_then(|place| part.record_mut(place)) {
                record.message = Some(Arc::new(known.message()));
            }
        }
        let group = self.groups.entry(part.header.key.clone()).or_default();
        group.merge(part);
        group.prune(logged_ns);
    }

    fn restore_posted(&mut self, logged_ns: i64, entry: &Notification, now_ns: i64) {
        for fingerprint in fingerprints(&entry.resolved) {
            self.remove(fingerprint);
            if self.ended.len() >= ENDED_MAX {
                self.ended.pop_first();
            }
            self.ended.insert(fingerprint);
        }
        for alert in
            entry.alerts.iter().filter(|known| !known.is_erased()).map(|known| known.renewed(logged_ns))
        {
            self.remove(alert.fingerprint());
            self.ended.remove(&alert.fingerprint());
            if alert.is_resolved(now_ns) {
                continue;
            }
            if self.bytes + alert.memory_bytes() > RESTORED_BYTES_MAX {
                self.losses += 1;
                continue;
            }
            self.bytes += alert.memory_bytes();
            self.firing.insert(alert.fingerprint(), alert);
        }
    }

    fn remove(&mut self, fingerprint: u64) {
        self.bytes -= self.firing.remove(&fingerprint).map_or(0, |alert| alert.memory_bytes());
    }
}

fn fingerprints(texts: &BTreeSet<String>) -> impl Iterator<Item = u64> {
    texts.iter().filter_map(|text| u64::from_str_radix(text, 16).ok())
}
