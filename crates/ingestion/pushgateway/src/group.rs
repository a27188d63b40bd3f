//! One group in its stored form (`docs/internals/format/document.md`). It contains only data that has passed through the ingest rules.

use base::{Error, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ingest_rules::{ActiveRules, RuleOutcome};
use limits::Limits;
use model::sample::Sample;
use model::{Batch, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant, float_body};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

/// The metrics with the times of the last successful and the last failed push. Their names are the keys of their families.
pub const TIME_METRICS: [&str; 2] = ["push_time_seconds", "push_failure_time_seconds"];

/// The metrics that were pushed with one grouping key.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Group {
    /// Digest of the grouping key. It is never shown, because it could confirm a guess at a masked value.
    pub(crate) key: String,
    /// A random id that identifies the group in listings.
    pub(crate) id: String,
    pub(crate) push_time_ms: i64,
    pub(crate) failure_time_ms: i64,
    pub(crate) parts: Vec<Part>,
    /// The push times of the families that later pushes did not replace, by family key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) earlier_push_times_ms: BTreeMap<String, i64>,
}

/// The families of a group that have passed the same ingest rules.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Part {
    /// See [`ActiveRules::sample_rule_ids`].
    pub rules: Vec<u64>,
    pub families: Vec<Arc<Family>>,
}

/// The series that a POST replaces together.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Family {
    /// Digest of the pushed name.
    pub key: String,
    /// Number of the [`wire::series::MetricType`].
    #[serde(rename = "type")]
    pub kind: u8,
    /// Whether an ingest rule has changed labels, so that different pushed series may be equal now.
    #[serde(rename = "relabelled")]
    pub is_relabelled: bool,
    pub series: Vec<(Labels, Value)>,
}

/// The body of a row with a float or a native histogram.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Value(pub Box<[u8]>);

impl From<Value> for String {
    fn from(value: Value) -> Self {
        STANDARD.encode(value.0)
    }
}

impl TryFrom<String> for Value {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, &'static str> {
        let body = STANDARD.decode(text).ok().filter(|body| Sample::decode(body).is_some());
        Ok(Self(body.ok_or("a value is not a sample")?.into()))
    }
}

/// A group in the list of groups.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct GroupSummary {
    id: String,
    labels: Labels,
    push_time_ms: i64,
    failure_time_ms: i64,
    metrics: BTreeSet<String>,
    series_count: usize,
}

/// A push after the ingest rules.
pub struct AdmittedPush {
    /// Digest of the grouping key.
    pub key: String,
    pub replaces_group: bool,
    /// Ids of the rules that it has passed.
    pub rules: Vec<u64>,
    /// The families of [`TIME_METRICS`], without their values.
    pub time_metrics: Vec<Family>,
    /// The families, or the reason for which the push fails.
    pub families: Result<Vec<Arc<Family>>>,
}

impl Group {
    /// Summarizes the group. The labels come from its time metrics or, without such metrics, are the labels common to all its
    /// series.
    pub fn summary(&self) -> GroupSummary {
        let all = || self.series().map(|(labels, _)| labels);
        let of_time = self
            .families()
            .filter(|family| TIME_METRICS.contains(&&*family.key))
            .find_map(|family| family.series.first());
        let is_shared =
            |name: &str, value: &str| of_time.is_some() || all().all(|other| other.get(name) == Some(value));
        let pairs =
            of_time.or_else(|| self.series().next()).into_iter().flat_map(|(labels, _)| labels.iter());
        GroupSummary {
            id: self.id.clone(),
            labels: Labels::from_pairs(
                pairs.filter(|(name, value)| *name != "__name__" && is_shared(name, value)),
            ),
            push_time_ms: self.push_time_ms,
            failure_time_ms: self.failure_time_ms,
            metrics: all().filter_map(|labels| labels.get("__name__")).map(str::to_owned).collect(),
            series_count: all().count(),
        }
    }

    pub(crate) fn families(&self) -> impl Iterator<Item = &Arc<Family>> {
        self.parts.iter().flat_map(|part| &part.families)
    }

    pub(crate) fn series(&self) -> impl Iterator<Item = &(Labels, Value)> {
        self.families().flat_map(|family| &family.series)
    }

    /// The time of the last push. A failed one counts, so that the group of a failing job does not expire.
    pub(crate) fn changed_ms(&self) -> i64 {
        self.push_time_ms.max(self.failure_time_ms)
    }

    /// The time of the push that contained `family`.
    pub(crate) fn pushed_ms(&self, family: &Family) -> i64 {
        self.earlier_push_times_ms.get(&family.key).copied().unwrap_or(self.last_push_ms())
    }

    /// The time of the last successful push, or else of the last failed one.
    pub(crate) fn last_push_ms(&self) -> i64 {
        if self.push_time_ms > 0 { self.push_time_ms } else { self.failure_time_ms }
    }

    /// Returns the group after `push`. If `families` is `None`, the push failed.
    ///
    /// The pushed families and the time metrics replace the families with the same keys. Other families stay,
    /// unless a successful push replaces the whole group.
    pub(crate) fn after(
        old: Option<&Self>,
        push: &AdmittedPush,
        families: Option<&[Arc<Family>]>,
        now_ms: i64,
    ) -> Self {
        let new = || Self {
            key: push.key.clone(),
            id: format!("{:016x}", rand::random::<u64>()),
            ..Self::default()
        };
        let mut group = old.cloned().unwrap_or_else(new);
        // Alerts compare the push time with the failure time, so the two must be ordered even within one millisecond.
        match families {
            Some(_) => group.push_time_ms = now_ms.max(group.failure_time_ms.saturating_add(1)),
            None => group.failure_time_ms = now_ms.max(group.push_time_ms.saturating_add(1)),
        }
        if push.replaces_group && families.is_some() {
            group.parts.clear();
        }
        let mut families = families.unwrap_or_default().to_vec();
        for (mut family, time_ms) in
            push.time_metrics.iter().cloned().zip([group.push_time_ms, group.failure_time_ms])
        {
            family
                .series
                .iter_mut()
                .for_each(|(_, value)| value.0 = float_body(time_ms as f64 / 1000.0).into());
            // Alerts depend on these series, so put them first in case the active series limit is reached.
            families.insert(0, Arc::new(family));
        }
        let replaced: HashSet<&str> = families.iter().map(|family| &*family.key).collect();
        group
            .parts
            .iter_mut()
            .for_each(|part| part.families.retain(|family| !replaced.contains(&*family.key)));
        // Only the families that this push keeps are left at this point. Record when each of them was pushed.
        if let Some(old) = old.filter(|old| old.push_time_ms != group.push_time_ms) {
            group.earlier_push_times_ms =
                group.families().map(|kept| (kept.key.clone(), old.pushed_ms(kept))).collect();
        }
        families.retain(|family| !family.series.is_empty());
        match group.parts.iter_mut().find(|part| part.rules == push.rules) {
            Some(part) => part.families.extend(families),
            None => group.parts.push(Part { rules: push.rules.clone(), families }),
        }
        group.parts.retain(|part| !part.families.is_empty());
        group
    }

    /// Returns the group after applying the `rules` that were added since its pushes, or `None` if no rule is
    /// new.
    pub(crate) fn after_new_rules(
        &self,
        tenant: &Tenant,
        rules: &ActiveRules,
        limits: &Limits,
    ) -> Result<Option<Self>> {
        let mut changed: Option<Self> = None;
        for (at, old) in self.parts.iter().enumerate() {
            let Some(new_rules) = rules.sample_rules_except(&old.rules)? else { continue };
            let part = &mut changed.get_or_insert_with(|| self.clone()).parts[at];
            for family in &mut part.families {
                let mut batch = BatchBuilder::new(tenant.clone(), Signal::Sample, 0);
                family.series.iter().for_each(|(labels, value)| add_sample(&mut batch, labels, 0, &value.0));
                let outcome = new_rules.apply(&batch.build(), limits)?;
                if outcome.rejected.rows > 0 {
                    tracing::warn!(%tenant, group = self.id, series = outcome.rejected.rows, "series of a Pushgateway group exceed a limit after a new ingest rule, and are removed");
                }
                Arc::make_mut(family).replace_series(&outcome);
            }
            part.families.retain(|family| !family.series.is_empty());
            part.rules.extend(rules.sample_rule_ids().into_iter().filter(|id| !old.rules.contains(id)));
        }
        Ok(changed)
    }

    pub(crate) fn encode(&self) -> Result<Box<[u8]>> {
        Ok(serde_json::to_vec(self)
            .map_err(|error| Error::bug("a group has no JSON").with_source(error))?
            .into())
    }
}

impl Family {
    pub fn replace_series(&mut self, outcome: &RuleOutcome) {
        self.is_relabelled |= outcome.effects.iter().any(|effect| effect.changed_rows > 0);
        self.series = series_of(&outcome.batch);
    }
}

/// Returns the labels and the value of each series in `batch`, which has one sample per series.
fn series_of(batch: &Batch) -> Vec<(Labels, Value)> {
    let mut series = Vec::with_capacity(batch.stream_count());
    for stream in batch.streams() {
        series.extend(stream.rows().map(|row| (stream.labels.to_owned(), Value(row.body.into()))));
    }
    series
}

pub fn add_sample(batch: &mut BatchBuilder, labels: &Labels, ts_ns: i64, body: &[u8]) {
    batch.add_rows(labels.as_ref(), [RowRef { ts_ns, body, metadata: LabelsRef::EMPTY }]);
}
