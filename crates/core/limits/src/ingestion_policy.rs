//! Ingestion policies: named groups of a tenant's log streams with limits of their own.

use crate::{Limits, PolicyLimits};
use base::Result;
use base::unit::ByteSize;
use model::labels::LabelsRef;
use model::matcher::RowSelector;
use model::signal::Signal;
use quick_cache::sync::Cache;
use std::cmp::Reverse;
use std::sync::{Arc, LazyLock};

/// Maximum number of selectors that stay parsed.
const SELECTORS_MAX: usize = 4096;

/// Parsed selectors by their text, because every push needs them.
static SELECTORS: LazyLock<Cache<String, Arc<RowSelector>>> = LazyLock::new(|| Cache::new(SELECTORS_MAX));

/// The policy of a stream. The default stands for no policy.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct IngestionPolicy {
    /// Name of the policy; empty for no policy.
    pub name: String,
    /// Limits that replace those of the tenant.
    pub limits: PolicyLimits,
}

/// Assigns streams to the policies of a tenant. The default has no policies.
#[derive(Clone, Debug, Default)]
pub struct IngestionPolicies {
    /// Selectors with their policies. The first that matches applies.
    selectors: Vec<(Arc<RowSelector>, IngestionPolicy)>,
    /// Policy of the streams that match no selector.
    others: IngestionPolicy,
}

impl IngestionPolicy {
    fn new(name: &str, limits: &Limits) -> Self {
        Self {
            name: name.to_owned(),
            limits: limits.policy_override_limits.get(name).copied().unwrap_or_default(),
        }
    }

    /// Like [`Limits::max_streams`], for the streams of this policy.
    pub fn max_streams(&self, signal: Signal, limits: &Limits, leaders: u64) -> u64 {
        if !self.limits.counts_streams() {
            return limits.max_streams(signal, leaders);
        }
        let global = self.limits.max_global_streams_per_user.unwrap_or(limits.max_global_streams_per_user);
        let local = self.limits.max_streams_per_user.unwrap_or(limits.max_streams_per_user);
        [global.div_ceil(leaders.max(1)), local].into_iter().filter(|limit| *limit > 0).min().unwrap_or(0)
    }

    /// Like [`Limits::stream_rate`], for the streams of this policy.
    pub fn stream_rate(&self, signal: Signal, limits: &Limits) -> Option<(ByteSize, ByteSize)> {
        let (rate, burst) = limits.stream_rate(signal)?;
        Some((
            self.limits.per_stream_rate_limit.unwrap_or(rate),
            self.limits.per_stream_rate_limit_burst.unwrap_or(burst),
        ))
    }
}

impl IngestionPolicies {
    /// Whether streams of `signal` can belong to a policy.
    pub fn apply_to(signal: Signal) -> bool {
        match signal {
            Signal::Line => true,
            Signal::Sample | Signal::Span => false,
        }
    }

    /// The policies that `limits` have for `signal`.
    ///
    /// # Errors
    /// The error of `parse` for an invalid selector.
    pub fn new(
        signal: Signal,
        limits: &Limits,
        parse: &dyn Fn(Signal, &str) -> Result<RowSelector>,
    ) -> Result<Self> {
        let mut policies = Self::default();
        if !Self::apply_to(signal) {
            return Ok(policies);
        }
        // Rank the selectors by descending priority, then by policy name. A default selector is skipped if
        // the tenant has the same selector for the same policy.
        let mut ranked = Vec::new();
        for (name, selectors) in &limits.policy_stream_mapping {
            ranked.extend(selectors.iter().map(|one| (Reverse(one.priority), name, &one.selector)));
        }
        for (name, selectors) in &limits.default_policy_stream_mappings {
            let own = limits.policy_stream_mapping.get(name).map(Vec::as_slice).unwrap_or_default();
            let added = selectors.iter().filter(|one| own.iter().all(|own| own.selector != one.selector));
            ranked.extend(added.map(|one| (Reverse(one.priority), name, &one.selector)));
        }
        ranked.sort_unstable();
        for (_, name, text) in ranked {
            let selector = SELECTORS.get_or_insert_with(text, || parse(signal, text).map(Arc::new))?;
            policies.selectors.push((selector, IngestionPolicy::new(name, limits)));
        }
        Ok(policies)
    }

    /// Assigns all streams to the policy `name`, which a sender has chosen. Returns `None` if `limits` do not
    /// mention that policy. Senders could otherwise invent policies that have no limits, and add arbitrary
    /// values to the label `policy` in metrics.
    pub fn named(name: &str, limits: &Limits) -> Option<Self> {
        let is_known = limits.policy_stream_mapping.contains_key(name)
            || limits.default_policy_stream_mappings.contains_key(name)
            || limits.policy_enforced_labels.contains_key(name)
            || limits.block_ingestion_policy_until.contains_key(name)
            || limits.policy_override_limits.contains_key(name);
        (is_known && name != "*")
            .then(|| Self { selectors: Vec::new(), others: IngestionPolicy::new(name, limits) })
    }

    /// The policy of the stream with `labels`.
    pub fn of_stream(&self, labels: LabelsRef<'_>) -> &IngestionPolicy {
        let found = self.selectors.iter().find(|(selector, _)| selector.matches_stream(labels));
        found.map_or(&self.others, |(_, policy)| policy)
    }

    /// Whether `condition` holds for the limits of any policy.
    pub fn any(&self, condition: impl Fn(&PolicyLimits) -> bool) -> bool {
        condition(&self.others.limits) || self.selectors.iter().any(|(_, policy)| condition(&policy.limits))
    }
}
