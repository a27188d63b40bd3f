//! The volumes of one signal in one month, by team, service and metric.

use crate::attribution::{Attribution, Dimension, METRIC_LABEL, SERVICE_LABELS};
use crate::document::pairs;
use crate::source::{Source, Volume};
use base::unit::DAY_NS;
use base::{Lease, Result};
use label_access::{HiddenFields, Policy};
use model::labels::GoQuoted;
use model::{Labels, LabelsBuilder, Signal, StreamStats, TimeRange};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use tenant_state::Erasure;

/// Maximum memory for the groups of a month, which is enough for about 50,000 groups.
const BYTES_MAX: u64 = 16 << 20;

/// Name of the group that stands for the smallest ones when there are too many.
const OTHER: &str = "(other)";

/// Stands for a name that a delete request has removed.
const DELETED: &str = "(deleted)";

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Group {
    /// Team, service and metric.
    pub names: [String; 3],
    /// The labels by which policies decide who sees the group.
    pub labels: Labels,
}

impl Group {
    /// Whether `erasure` covers the labels of the group, or one of its names as text.
    fn is_covered_by(&self, erasure: &Erasure) -> bool {
        let mut labels = LabelsBuilder::from(self.labels.as_ref());
        if !self.names[2].is_empty() {
            labels.set(METRIC_LABEL, &self.names[2]);
        }
        let labels = labels.build();
        let values = &erasure.values;
        values.covers_labels(labels.as_ref())
            || (values.filters_apply_to(labels.as_ref())
                && self.names.iter().any(|name| name != DELETED && values.covers_text(name)))
    }

    /// Removes the metric, then the service, and then the team, until `erasure` no longer covers the remaining names.
    fn erase(&mut self, erasure: &Erasure) {
        for position in (0..3).rev() {
            if !self.is_covered_by(erasure) {
                return;
            }
            // An empty metric name stays empty.
            if position < 2 || !self.names[position].is_empty() {
                DELETED.clone_into(&mut self.names[position]);
            }
            // With the service, all labels are removed except those whose value is the team's name.
            if position < 2 {
                self.labels = self.labels.as_ref().filtered(|_, value| value == self.names[0].as_bytes());
            }
        }
    }

    fn held_bytes(&self) -> u64 {
        (200 + self.labels.bytes().len() + self.names.iter().map(String::len).sum::<usize>()) as u64
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MonthTotals {
    /// Rows before this time may have been removed before they were counted.
    pub complete_from_ns: i64,
    /// End of the counted time; 0 if nothing is counted.
    pub until_ns: i64,
    /// Labels that every group has if its streams had them.
    label_names: BTreeSet<String>,
    /// The volume of each group. Its series count is the highest count on any one day.
    #[serde(with = "pairs")]
    pub groups: BTreeMap<Group, Volume>,
}

impl MonthTotals {
    /// Counts the part of `range` that is not counted yet.
    pub async fn extend(mut self, source: &Source, range: TimeRange) -> Result<Self> {
        if self.until_ns == 0 {
            (self.complete_from_ns, self.until_ns) = (range.start_ns, range.start_ns);
            self.label_names = policy_labels(source)?;
        }
        let complete_from_ns = source.complete_from_ns().min(range.end_ns);
        if self.until_ns < complete_from_ns {
            self.complete_from_ns = complete_from_ns;
        }
        let mut slice_ns = DAY_NS;
        while self.until_ns < range.end_ns {
            let end_ns = ((self.until_ns / DAY_NS + 1) * DAY_NS).min(range.end_ns);
            let day = DayTotals {
                attribution: Attribution::new(source.signal, &source.limits),
                label_names: self.label_names.clone(),
                groups: BTreeMap::new(),
                fingerprints: HashSet::new(),
                lease: source.memory.lease(0)?,
            };
            let day = source
                .fold(TimeRange::new(self.until_ns, end_ns), &mut slice_ns, day, DayTotals::add)
                .await?;
            self = source.pool.run(move || self.with_day(day, end_ns)).await?;
        }
        Ok(self)
    }

    fn with_day(mut self, day: DayTotals, until_ns: i64) -> Self {
        for (group, volume) in day.groups {
            let total = self.groups.entry(group).or_default();
            // Bytes and rows add up over the days, whereas the series count is only raised to the day's
            // count.
            total.add(Volume { series: volume.series.saturating_sub(total.series), ..volume });
        }
        self.trim(BYTES_MAX);
        Self { until_ns, ..self }
    }

    /// Merges the smallest groups until all fit into `bytes_max`. The first pass replaces their metric with
    /// `OTHER`, the second also their service, and the third also their team.
    pub fn trim(&mut self, bytes_max: u64) {
        let mut held_bytes: u64 = self.groups.keys().map(Group::held_bytes).sum();
        for kept_names in (0..3).rev() {
            if held_bytes <= bytes_max {
                return;
            }
            // Only the first pass keeps labels. `label_names` shrinks with them, so that `restrict` knows
            // which policies it can no longer decide.
            let keeps = |name: &[u8]| kept_names == 2 && name != METRIC_LABEL.as_bytes();
            self.label_names.retain(|name| keeps(name.as_bytes()));
            let mut by_size = BTreeMap::<_, Vec<Group>>::new();
            for (group, volume) in &self.groups {
                by_size.entry(volume.bytes).or_default().push(group.clone());
            }
            for mut group in by_size.into_values().flatten() {
                if held_bytes <= bytes_max {
                    return;
                }
                let volume = self.groups.remove(&group).unwrap_or_default();
                held_bytes -= group.held_bytes();
                group.names[kept_names..].fill(OTHER.to_owned());
                group.labels = group.labels.as_ref().filtered(|name, _| keeps(name));
                held_bytes += if self.groups.contains_key(&group) { 0 } else { group.held_bytes() };
                self.groups.entry(group).or_default().add(volume);
            }
        }
    }

    /// Removes the names that `erasure` covers, and keeps their volumes. Returns whether there were any.
    pub fn erase(&mut self, erasure: &Erasure) -> bool {
        let mut is_changed = false;
        for (group, volume) in std::mem::take(&mut self.groups) {
            let mut rest = group.clone();
            rest.erase(erasure);
            is_changed |= rest != group;
            self.groups.entry(rest).or_default().add(volume);
        }
        is_changed
    }

    /// Returns the groups that `policy` permits. If their labels are not enough to decide that, or if exact sizes could reveal
    /// hidden values, the result is empty, and the volumes have to be read from the reader's view of the store.
    pub fn restrict(mut self, policy: &Policy, signal: Signal) -> Result<Self> {
        let conditions = policy.conditions(signal, &[])?;
        let is_decidable =
            conditions.iter().flatten().all(|matcher| self.label_names.contains(&matcher.name));
        if !is_decidable || !policy.hidden().is_empty() {
            return Ok(Self::default());
        }
        // A group whose service was erased has also lost the labels that policies check.
        let may_see = |group: &Group| group.names[1] != DELETED || policy.selectors().is_empty();
        self.groups.retain(|group, _| may_see(group) && policy.permits(signal, group.labels.as_ref()));
        Ok(self)
    }
}

/// Returns the stored labels that a policy on the team, the namespace or the service would test. They are
/// found by building such policies and collecting the label names in their conditions.
fn policy_labels(source: &Source) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    let labels = SERVICE_LABELS.into_iter().chain(["namespace", &source.limits.usage_team_label]);
    for label in labels.filter(|label| !label.is_empty()) {
        for operator in ["=~", "!~"] {
            let policy =
                Policy::new(&[format!("{{{}{operator}\".+\"}}", GoQuoted(label))], HiddenFields::default())?;
            names.extend(
                policy.conditions(source.signal, &[])?.into_iter().flatten().map(|matcher| matcher.name),
            );
        }
    }
    Ok(names)
}

/// The volumes of at most one day.
struct DayTotals {
    attribution: Attribution,
    label_names: BTreeSet<String>,
    groups: BTreeMap<Group, Volume>,
    fingerprints: HashSet<u64>,
    lease: Lease,
}

impl DayTotals {
    fn add(&mut self, stats: &StreamStats, slice: TimeRange) -> Result<()> {
        let labels = &stats.stream.labels;
        let group = Group {
            names: [Dimension::Team, Dimension::Service, Dimension::Metric]
                .map(|by| self.attribution.name(by, labels).to_owned()),
            labels: Labels::from_pairs(labels.iter().filter(|(name, _)| self.label_names.contains(*name))),
        };
        let group_bytes = group.held_bytes();
        let volume = self.groups.entry(group).or_default();
        if self.fingerprints.insert(stats.stream.fingerprint) {
            self.lease.grow(if volume.series == 0 { group_bytes } else { 16 })?;
            volume.series += 1;
        }
        stats.runs.iter().for_each(|run| volume.add(Volume::of_run(run, slice)));
        Ok(())
    }
}
