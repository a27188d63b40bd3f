//! The alert state of a rule group, and how copies of that state are merged.
//!
//! Each alert records the last evaluation that found it (`seen_ns`), and each rule records its last
//! evaluation over complete data (`complete_ns`). `RuleState::merge` keeps the newer of each, and ends every
//! alert whose `seen_ns` is before `complete_ns`. For example, an alert last seen at 10:00 ends when a
//! complete evaluation at 10:01 does not find it.
//!
//! Copies can therefore arrive late, twice and in any order, and no alert ends merely because time passes.
//! All times are evaluation times, in Unix nanoseconds.

use crate::PostedAlert;
use base::unit::{DAY_NS, MINUTE_NS};
use model::Labels;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Retention of an alert that has fired and ended, so that its end reaches every node that knows the alert.
pub const ENDED_RETENTION_NS: i64 = 15 * MINUTE_NS;

/// Retention of an ended event alert whose notification is still outstanding.
const AWAITING_RETENTION_NS: i64 = DAY_NS;

/// Approximate size of a record without its message.
const RECORD_BYTES: usize = 200;

/// Identity of a rule within its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RuleId(pub u64);

impl RuleId {
    /// Stands for all rules of the tenant in a recalled state. A rule that was moved continues their firing alerts if it finds them.
    pub const ANY: Self = Self(u64::MAX);
}

/// Identity of an alert within its rule. It is a hash of the labels, which a delete request need not erase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AlertId(u64);

impl AlertId {
    pub fn of(labels: &Labels) -> Self {
        Self(model::stream::fingerprint(labels.bytes()))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupState {
    pub header: Header,
    pub rules: BTreeMap<RuleId, RuleState>,
}

/// The newest evaluation of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Header {
    /// Identity of the group, which only rulers interpret.
    pub key: String,
    /// Namespace and name, for people.
    pub name: String,
    /// Name of the node that has made the evaluation.
    pub ruler: String,
    pub evaluated_ns: i64,
    /// Time for which alerts outlast the removal of their rule, as in Prometheus. A rule that replaces it can continue them meanwhile.
    pub grace_ns: i64,
    pub is_removed: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RuleState {
    /// Time of the newest evaluation in which the group had this rule.
    pub listed_ns: i64,
    /// Newest evaluation over complete data; 0 if none is known, or if `alerts` has only a part of the alerts.
    pub complete_ns: i64,
    pub alerts: BTreeMap<AlertId, Record>,
}

/// The state of one alert.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// Newest evaluation that has found or ended the alert.
    pub seen_ns: i64,
    /// Start of its `for` timer.
    pub active_ns: i64,
    /// `None` while it is pending.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fired_ns: Option<i64>,
    /// Start of its `keep_firing_for` timer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_ns: Option<i64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_ended: bool,
    /// Labels and texts for receivers. A copy without them leaves the known ones in place. The labels are empty if relabelling has
    /// dropped the alert.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<Arc<PostedAlert>>,
    /// Only holders set these, and only for an alert about an event.
    #[serde(skip_serializing_if = "Turns::is_empty")]
    pub turns: Turns,
}

/// The notification groups that have already handled an event alert since it began to fire.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Turns {
    /// Hashes of the groups.
    pub groups: BTreeSet<u64>,
    /// Whether every group of the alert has handled it. If so, routes that are added later do not notify
    /// about it.
    pub is_complete: bool,
}

impl Turns {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The effect of a merge on one alert.
#[derive(Debug)]
pub struct Change {
    pub rule: RuleId,
    pub id: AlertId,
    pub before: Option<Record>,
    pub after: Record,
}

impl Record {
    pub fn is_firing(&self) -> bool {
        self.fired_ns.is_some() && !self.has_ended
    }

    /// Whether this is an event alert that has fired, and that some notification group has yet to handle.
    pub fn awaits_turn(&self) -> bool {
        self.fired_ns.is_some() && !self.turns.is_complete && self.is_about_event()
    }

    fn is_about_event(&self) -> bool {
        let provenance = self.message.as_ref().and_then(|message| message.provenance.as_ref());
        provenance.is_some_and(|rule| rule.reports_events)
    }

    /// How long the record is kept after the alert has ended.
    fn retention_ns(&self) -> i64 {
        match self.is_about_event() {
            true if self.awaits_turn() => AWAITING_RETENTION_NS,
            // A ruler resends the ended alert without `turns`, so this record must outlive the ruler's copy.
            true => 2 * ENDED_RETENTION_NS,
            false => ENDED_RETENTION_NS,
        }
    }

    /// Merges two copies of a record. The newer copy wins. If both come from the same evaluation and only one
    /// has ended, the alert stays active.
    fn merged(&self, other: &Self) -> Self {
        let order = |record: &Self| (record.seen_ns, !record.has_ended);
        let (older, newer) = if order(self) <= order(other) { (self, other) } else { (other, self) };
        let mut merged = newer.clone();
        // A ruler that could not read the state reports a firing alert as new and pending. Keep the original
        // times.
        if older.is_firing() && newer.fired_ns.is_none() {
            (merged.active_ns, merged.fired_ns) = (older.active_ns, older.fired_ns);
        }
        merged.message = merged.message.or_else(|| older.message.clone());
        // Turns belong to one firing, so they are not carried over if the alert has fired again.
        if older.fired_ns == merged.fired_ns {
            merged.turns.groups.extend(&older.turns.groups);
            merged.turns.is_complete |= older.turns.is_complete;
        }
        merged
    }

    fn bytes(&self) -> usize {
        RECORD_BYTES + self.message.as_deref().map_or(0, PostedAlert::bytes)
    }
}

impl Change {
    /// Whether the change must be persisted. Most changes only confirm that an alert is still active, and
    /// need not be.
    pub fn must_be_stored(&self) -> bool {
        let essence = |record: &Record| {
            let labels = record.message.as_ref().map(|message| message.labels.clone());
            (record.active_ns, record.fired_ns, record.kept_ns, record.has_ended, labels)
        };
        match &self.before {
            Some(before) => essence(before) != essence(&self.after),
            None => !self.after.has_ended || self.after.fired_ns.is_some(),
        }
    }
}

impl RuleState {
    /// Merges `other` into this state, and ends the alerts that the newest complete evaluation did not find.
    /// Returns the previous record of each alert that has changed, or `None` for a new alert.
    pub fn merge(&mut self, other: Self) -> BTreeMap<AlertId, Option<Record>> {
        let mut replaced = BTreeMap::new();
        for (id, record) in other.alerts {
            let merged = self.alerts.get(&id).unwrap_or(&record).merged(&record);
            if self.alerts.get(&id) != Some(&merged) {
                replaced.insert(id, self.alerts.insert(id, merged));
            }
        }
        self.listed_ns = self.listed_ns.max(other.listed_ns);
        self.complete_ns = self.complete_ns.max(other.complete_ns);
        for (id, record) in &mut self.alerts {
            if !record.has_ended && record.seen_ns < self.complete_ns {
                replaced.entry(*id).or_insert_with(|| Some(record.clone()));
                (record.seen_ns, record.has_ended) = (self.complete_ns, true);
            }
        }
        replaced
    }
}

impl GroupState {
    /// A copy that knows no alert.
    pub fn new(header: Header) -> Self {
        Self { header, rules: BTreeMap::new() }
    }

    /// Adds what `other` knows about the same group, and returns the changes of alerts.
    pub fn merge(&mut self, other: Self) -> Vec<Change> {
        if other.header.evaluated_ns > self.header.evaluated_ns {
            self.header = other.header;
        }
        let mut changes = Vec::new();
        for (rule, state) in other.rules {
            let own = self.rules.entry(rule).or_default();
            for (id, before) in own.merge(state) {
                changes.extend(own.alerts.get(&id).cloned().map(|after| Change { rule, id, before, after }));
            }
        }
        changes
    }

    /// Ends the alerts of deleted rules. `report` lists all rules that the group has now. Any other known
    /// rule is added to it as a complete evaluation without alerts, once its grace period is over or the
    /// whole group is removed.
    pub fn add_removals(&self, report: &mut Self) {
        let Header { evaluated_ns, grace_ns, is_removed, .. } = report.header;
        for (id, rule) in &self.rules {
            if is_removed || evaluated_ns.saturating_sub(rule.listed_ns) >= grace_ns {
                report
                    .rules
                    .entry(*id)
                    .or_insert(RuleState { complete_ns: evaluated_ns, ..RuleState::default() });
            }
        }
    }

    /// Forgets the alerts and rules that have ended long before `now_ns`. Returns whether the group is still needed.
    pub fn prune(&mut self, now_ns: i64) -> bool {
        let age_ns = |time_ns: i64| now_ns.saturating_sub(time_ns);
        self.rules.retain(|_, rule| {
            rule.alerts.retain(|_, record| {
                !record.has_ended
                    || (record.fired_ns.is_some() && age_ns(record.seen_ns) <= record.retention_ns())
            });
            !rule.alerts.is_empty() || rule.listed_ns >= self.header.evaluated_ns
        });
        !self.header.is_removed || age_ns(self.header.evaluated_ns) <= ENDED_RETENTION_NS
    }

    /// Clamps all evaluation times to `time_ns`. Later times come from a clock that was ahead, and would win
    /// against the coming evaluations.
    pub fn date_back(&mut self, time_ns: i64) {
        let limit = |ns: &mut i64| *ns = time_ns.min(*ns);
        limit(&mut self.header.evaluated_ns);
        for rule in self.rules.values_mut() {
            limit(&mut rule.listed_ns);
            limit(&mut rule.complete_ns);
            rule.alerts.values_mut().for_each(|record| limit(&mut record.seen_ns));
        }
    }

    pub fn records(&self) -> impl Iterator<Item = (RuleId, AlertId, &Record)> {
        self.rules
            .iter()
            .flat_map(|(rule, state)| state.alerts.iter().map(|(id, record)| (*rule, *id, record)))
    }

    pub fn record_mut(&mut self, (rule, id): (RuleId, AlertId)) -> Option<&mut Record> {
        self.rules.get_mut(&rule)?.alerts.get_mut(&id)
    }

    /// Splits `records` of this group into one or more copies of about `bytes_max` bytes each. Their
    /// `complete_ns` is 0, so merging one does not end the alerts that it lacks.
    pub fn parts<'a>(
        &self,
        records: impl Iterator<Item = (RuleId, AlertId, &'a Record)>,
        bytes_max: usize,
    ) -> Vec<Self> {
        let mut parts = Vec::new();
        let mut part = Self::new(self.header.clone());
        let mut bytes = 0;
        for (rule, id, record) in records {
            if bytes > bytes_max {
                parts.push(std::mem::replace(&mut part, Self::new(self.header.clone())));
                bytes = 0;
            }
            bytes += record.bytes();
            let state = part.rules.entry(rule).or_default();
            state.listed_ns = self.rules.get(&rule).map_or(0, |own| own.listed_ns);
            state.alerts.insert(id, record.clone());
        }
        parts.push(part);
        parts
    }
}

#[cfg(test)]
mod tests;
