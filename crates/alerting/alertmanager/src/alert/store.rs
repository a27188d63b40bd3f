//! The alerts of a tenant, with indexes so that neither an update nor a search for ended alerts scans them
//! all.

use super::Alert;
use model::Labels;
use quota::Charge;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Memory of the note that an alert is held back at a receiver.
const HELD_BYTES: u64 = 32;

/// All alerts of a tenant. Groups and lists share them.
#[derive(Debug)]
pub struct AlertStore {
    alerts: BTreeMap<Labels, Arc<Alert>>,
    by_fingerprint: BTreeSet<(u64, Labels)>,
    /// Each alert is either here, by its end, or in `overdue`.
    by_end: BTreeSet<(i64, Labels)>,
    /// Alerts that ended long ago, but whose receivers have not been notified of that yet.
    overdue: BTreeSet<Labels>,
    /// Alerts that say that a service fails.
    failures: BTreeSet<Labels>,
    /// Alerts that are held back from a receiver, as pairs of alert fingerprint and receiver hash. Only pairs
    /// that the notification history has recorded are here.
    held: BTreeSet<(u64, u64)>,
    size_bytes: u64,
    charge: Charge,
}

impl AlertStore {
    /// An empty store whose memory goes to `charge`.
    pub fn new(charge: Charge) -> Self {
        Self {
            alerts: BTreeMap::new(),
            by_fingerprint: BTreeSet::new(),
            by_end: BTreeSet::new(),
            overdue: BTreeSet::new(),
            failures: BTreeSet::new(),
            held: BTreeSet::new(),
            size_bytes: 0,
            charge,
        }
    }

    /// Number of alerts, with those that have ended recently.
    pub fn count(&self) -> usize {
        self.alerts.len()
    }

    /// Sum of [`Alert::size_bytes`].
    pub fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    pub fn get(&self, labels: &Labels) -> Option<&Arc<Alert>> {
        self.alerts.get(labels)
    }

    /// The alerts with `fingerprint`; more than one only if fingerprints collide.
    pub fn with_fingerprint(&self, fingerprint: u64) -> impl Iterator<Item = &Arc<Alert>> {
        let found = self.by_fingerprint.range((fingerprint, Labels::default())..);
        found.take_while(move |(own, _)| *own == fingerprint).filter_map(|(_, labels)| self.get(labels))
    }

    /// Alerts sorted by labels, from the first one after `labels` on.
    pub fn after(&self, labels: Option<&Labels>) -> impl Iterator<Item = &Arc<Alert>> + use<'_> {
        let start = labels.map_or(Bound::Unbounded, Bound::Excluded);
        self.alerts.range::<Labels, _>((start, Bound::Unbounded)).map(|(_, alert)| alert)
    }

    /// The alerts that say that a service fails, sorted by labels; none if they are more than `count_max`.
    pub fn failures(&self, count_max: usize) -> Vec<Arc<Alert>> {
        if self.failures.len() > count_max {
            Vec::new()
        } else {
            self.failures.iter().filter_map(|labels| self.get(labels).cloned()).collect()
        }
    }

    /// Adds an alert, or replaces the one with its labels.
    ///
    /// # Errors
    /// The errors of [`Charge::grow`], if it takes more memory than before.
    pub fn put(&mut self, alert: Arc<Alert>) -> base::Result<()> {
        let labels = alert.labels.clone();
        let older_bytes = self.get(&labels).map_or(0, |older| older.memory_bytes());
        self.charge.resize(self.charge.bytes() - older_bytes + alert.memory_bytes())?;
        match self.alerts.insert(labels.clone(), alert.clone()) {
            Some(older) => self.forget_version(&older, older.is_resolved(alert.updated_ns)),
            None => drop(self.by_fingerprint.insert((alert.fingerprint(), labels.clone()))),
        }
        self.size_bytes += alert.size_bytes();
        if alert.failure.is_some() {
            self.failures.insert(labels.clone());
        }
        self.by_end.insert((alert.ends_ns, labels));
        Ok(())
    }

    pub fn remove(&mut self, labels: &Labels) {
        let Some(alert) = self.alerts.remove(labels) else { return };
        self.by_fingerprint.remove(&(alert.fingerprint(), labels.clone()));
        self.forget_version(&alert, true);
        self.charge.shrink(alert.memory_bytes());
    }

    /// Removes a replaced or deleted version of an alert from the size total and from the indexes that depend
    /// on its content. If it `has_ended`, its entries in `held` are removed too.
    fn forget_version(&mut self, alert: &Alert, has_ended: bool) {
        self.size_bytes -= alert.size_bytes();
        self.by_end.remove(&(alert.ends_ns, alert.labels.clone()));
        self.overdue.remove(&alert.labels);
        self.failures.remove(&alert.labels);
        if has_ended && !self.held.is_empty() {
            let fingerprint = alert.fingerprint();
            let held = self.held.extract_if((fingerprint, 0)..=(fingerprint, u64::MAX), |_| true);
            self.charge.shrink(held.count() as u64 * HELD_BYTES);
        }
    }

    /// Notes that `alert` is held back from `receiver`. Returns whether that is new.
    pub fn hold(&mut self, alert: &Alert, receiver: &str) -> bool {
        let is_new = self.alerts.contains_key(&alert.labels)
            && self.held.insert((alert.fingerprint(), xxh3_64(receiver.as_bytes())));
        self.charge.set(self.charge.bytes() + if is_new { HELD_BYTES } else { 0 });
        is_new
    }

    /// Returns the alert that ended first, if it ended at or before `time_ns`. Overdue alerts are ignored.
    pub fn first_ended(&self, time_ns: i64) -> Option<&Arc<Alert>> {
        self.by_end
            .first()
            .filter(|(ends_ns, _)| *ends_ns <= time_ns)
            .and_then(|(_, labels)| self.get(labels))
    }

    /// Notes that an ended alert stays because its receivers do not know of the end yet.
    pub fn set_overdue(&mut self, alert: &Alert) {
        self.by_end.remove(&(alert.ends_ns, alert.labels.clone()));
        self.overdue.insert(alert.labels.clone());
    }

    /// The alerts that [`AlertStore::set_overdue`] has named.
    pub fn overdue(&self) -> impl Iterator<Item = &Arc<Alert>> {
        self.overdue.iter().filter_map(|labels| self.get(labels))
    }

    /// Lets [`AlertStore::first_ended`] return the overdue alerts again.
    pub fn review_overdue(&mut self) {
        for labels in std::mem::take(&mut self.overdue) {
            self.by_end.extend(self.alerts.get(&labels).map(|alert| (alert.ends_ns, labels)));
        }
    }
}
