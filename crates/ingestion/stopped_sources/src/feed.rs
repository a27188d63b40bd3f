//! Describes the data that a source writes. A description may cover too much, but never too little.

use model::{Labels, LabelsRef, Matcher, Signal, Tenant};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of values of one label. A label with more is left out.
const VALUES_MAX: usize = 10_000;

/// Data that a source may write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Feed {
    /// `None` stands for all tenants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenants: Option<BTreeSet<Tenant>>,
    pub signals: BTreeSet<Signal>,
    #[serde(default)]
    pub labels: LabelValues,
    /// The [`target_id`] of each of its streams, if it consists of scrapes. Such a feed is never announced.
    #[serde(skip)]
    pub targets: Option<BTreeSet<u64>>,
}

/// Hash of `job` and `instance`. It is stored, so it must never change.
pub fn target_id(labels: LabelsRef<'_>) -> u64 {
    let [job, instance] = ["job", "instance"].map(|name| labels.get(name).unwrap_or_default());
    model::stream::fingerprint([job, instance].join("\0").as_bytes())
}

/// Describes a set of streams by the labels that all of them have, each with all the values that occur. The
/// default includes every stream.
///
/// For example, the streams `{job="a", pod="x"}` and `{job="b"}` give `job` with the values `a` and `b`.
/// `pod` is left out, because one stream lacks it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabelValues(BTreeMap<String, BTreeSet<String>>);

impl Feed {
    /// All signals of all tenants.
    pub fn everything() -> Self {
        Self { tenants: None, signals: Signal::ALL.into(), labels: LabelValues::default(), targets: None }
    }

    /// A feed of the series of `tenants` that match `labels`.
    pub fn series(tenants: Option<BTreeSet<Tenant>>, labels: LabelValues) -> Self {
        Self { tenants, signals: [Signal::Sample].into(), labels, targets: None }
    }

    /// Whether a selector of `tenant` may match a stream of this feed.
    pub fn may_match(&self, tenant: &Tenant, signal: Signal, matchers: &[Matcher]) -> bool {
        self.has_tenant(tenant) && self.signals.contains(&signal) && self.labels.may_match(matchers)
    }

    pub fn includes(&self, labels: &Labels) -> bool {
        self.labels.includes(labels)
            && self.targets.as_ref().is_none_or(|ids| ids.contains(&target_id(labels.as_ref())))
    }

    pub(crate) fn has_tenant(&self, tenant: &Tenant) -> bool {
        self.tenants.as_ref().is_none_or(|tenants| tenants.contains(tenant))
    }

    /// Widens the feed until it names at most `count_max` tenants and at most `count_max` values per label. A
    /// longer list is dropped, which then stands for any tenant or any value.
    pub(crate) fn widen(&mut self, count_max: usize) {
        self.tenants.take_if(|tenants| tenants.len() > count_max);
        self.labels.0.retain(|_, values| values.len() <= count_max);
    }
}

impl LabelValues {
    /// Creates a set that includes no stream yet and tracks the values of the labels in `names`.
    pub fn of_names<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        Self(names.into_iter().map(|name| (name.to_owned(), BTreeSet::new())).collect())
    }

    /// Includes the stream with `labels`.
    pub fn add(&mut self, labels: &Labels) {
        self.0.retain(|name, values| {
            let Some(value) = labels.get(name) else { return false };
            if !values.contains(value) {
                values.insert(value.to_owned());
            }
            values.len() <= VALUES_MAX
        });
    }

    /// Includes all streams that `other` includes.
    pub fn merge(&mut self, other: &Self) {
        self.0.retain(|name, values| {
            let Some(more) = other.0.get(name) else { return false };
            values.extend(more.iter().cloned());
            values.len() <= VALUES_MAX
        });
    }

    pub fn includes(&self, labels: &Labels) -> bool {
        self.0.iter().all(|(name, values)| labels.get(name).is_some_and(|value| values.contains(value)))
    }

    /// Whether one of `labels` has a value that no included stream has.
    pub fn excludes(&self, labels: &Labels) -> bool {
        self.0.iter().any(|(name, values)| labels.get(name).is_some_and(|value| !values.contains(value)))
    }

    fn may_match(&self, matchers: &[Matcher]) -> bool {
        self.0.iter().all(|(name, values)| {
            let of_name = || matchers.iter().filter(|matcher| matcher.name == *name);
            values.iter().any(|value| of_name().all(|matcher| matcher.matches(value)))
        })
    }
}

#[cfg(test)]
mod tests;
