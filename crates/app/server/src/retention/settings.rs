//! The settings that delete stored data, as they are saved in the installation's record.
//!
//! Both kinds of mismatch between releases are safe. A missing field defaults to keeping everything. An
//! unknown field makes the settings unreadable, which also keeps everything.

use base::unit::Period;
use config::Config;
use limits::Limits;
use limits::{AggregationRule, DownsamplingRule, StreamRetention};
use model::{PerSignal, Signal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use store::SizeLimits;

const MILLION: f64 = 1e6;

/// The settings of one node. Those without effect are left out, so nodes that delete the same data have equal settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RetentionSettings {
    /// Maximum sizes in the order of [`Signal::ALL`]; 0 for no limit.
    pub size_bytes: [u64; 3],
    pub(super) free_bytes: u64,
    /// `retention.total`. It is left out if there is none, so that the previous release can read the settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) total_bytes: Option<u64>,
    pub defaults: TenantRetention,
    /// The tenants that differ from `defaults`.
    pub overrides: BTreeMap<String, TenantRetention>,
}

/// The limits of one tenant that destroy data.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TenantRetention {
    /// In the order of [`Signal::ALL`]; 0 keeps data forever.
    pub periods: [Period; 3],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub streams: Vec<StreamRetention>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub downsampling: Vec<DownsamplingRule>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub label_aggregation: Vec<AggregationRule>,
    /// Age at which traces are sampled, and the share that is kept, in millionths. It is an integer because a
    /// float might not be read back exactly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace_sampling: Option<(Period, u32)>,
}

impl RetentionSettings {
    /// The settings in `config`, without overrides.
    pub fn new(config: &Config) -> Self {
        let compactor = &config.compactor;
        let is_enabled = config.compactor.retention_enabled;
        Self {
            size_bytes: compactor.retention_sizes().map(|size| if is_enabled { size.0 } else { 0 }),
            free_bytes: compactor.retention_free_space.0,
            total_bytes: config.retention.total.map(|size| size.0).filter(|bytes| *bytes > 0),
            defaults: TenantRetention::new(&config.limits_config, is_enabled),
            overrides: BTreeMap::new(),
        }
    }

    /// These settings with other `overrides`. `is_enabled` is `compactor.retention_enabled`.
    #[must_use]
    pub fn with_overrides(&self, is_enabled: bool, overrides: &BTreeMap<String, Arc<Limits>>) -> Self {
        let all = overrides
            .iter()
            .map(|(tenant, limits)| (tenant.clone(), TenantRetention::new(limits, is_enabled)));
        Self { overrides: all.filter(|(_, retention)| *retention != self.defaults).collect(), ..self.clone() }
    }

    pub(super) fn of(&self, tenant: &str) -> &TenantRetention {
        self.overrides.get(tenant).unwrap_or(&self.defaults)
    }

    /// Whether these settings keep some data that `other` would delete.
    pub fn holds_back(&self, other: &Self) -> bool {
        let is_larger = |own: u64, other: u64| other > 0 && (own == 0 || own > other);
        let keeps_more =
            self.size_bytes.into_iter().zip(other.size_bytes).any(|(own, other)| is_larger(own, other))
                || is_larger(self.total_bytes.unwrap_or(0), other.total_bytes.unwrap_or(0))
                || self.free_bytes < other.free_bytes;
        let mut tenants = self.overrides.keys().chain(other.overrides.keys());
        keeps_more
            || self.defaults.holds_back(&other.defaults)
            || tenants.any(|tenant| self.of(tenant).holds_back(other.of(tenant)))
    }

    /// Returns size limits that delete only data that both `limits` and these settings would delete.
    pub(super) fn extend_sizes(&self, limits: SizeLimits) -> SizeLimits {
        let own = PerSignal::from(self.size_bytes);
        let largest = |one: u64, other: u64| match (one, other) {
            (0, _) | (_, 0) => 0,
            (one, other) => u64::max(one, other),
        };
        SizeLimits {
            block_bytes: PerSignal::new(|signal| largest(limits.block_bytes[signal], own[signal])),
            total_bytes: largest(limits.total_bytes, self.total_bytes.unwrap_or(0)),
            free_bytes: limits.free_bytes.min(self.free_bytes),
            ..limits
        }
    }
}

impl TenantRetention {
    /// Extracts the retention settings from `limits`. `is_enabled` is `compactor.retention_enabled`.
    pub fn new(limits: &Limits, is_enabled: bool) -> Self {
        let after = limits.trace_sampling_after;
        let share = limits.trace_sampling_share.clamp(0.0, 1.0);
        // A rule without a period keeps its streams forever, which matters only if other data of the same
        // signal expires.
        let expires = |signal: &Signal| {
            let periods = limits.stream_retention(*signal).into_iter().map(|rule| rule.period);
            is_enabled && periods.chain([limits.retention(*signal)]).any(|period| !period.is_zero())
        };
        let expiring = Vec::from_iter(Signal::ALL.into_iter().filter(expires).map(Signal::name));
        let is_active = |rule: &&StreamRetention| expiring.contains(&rule.signal.as_str());
        Self {
            periods: Signal::ALL.map(|signal| if is_enabled { limits.retention(signal) } else { Period(0) }),
            streams: limits.retention_stream.iter().filter(is_active).cloned().collect(),
            downsampling: limits.downsampling.clone(),
            label_aggregation: limits.label_aggregation.clone(),
            trace_sampling: (!after.is_zero()).then(|| (after, (share * MILLION).round() as u32)),
        }
    }

    /// Whether [`TenantRetention::extend`] changes the limits that `other` stands for.
    fn holds_back(&self, other: &Self) -> bool {
        let [retention_period, compactor_blocks_retention_period, block_retention] = other.periods;
        let (trace_sampling_after, millionths) = other.trace_sampling.unwrap_or_default();
        let mut limits = Limits {
            retention_period,
            compactor_blocks_retention_period,
            block_retention,
            retention_stream: other.streams.clone(),
            downsampling: other.downsampling.clone(),
            label_aggregation: other.label_aggregation.clone(),
            trace_sampling_after,
            trace_sampling_share: f64::from(millionths) / MILLION,
            ..Limits::default()
        };
        self.extend(&mut limits);
        Self::new(&limits, true) != *other
    }

    /// Relaxes `limits` so that they delete only data that this retention would also delete.
    ///
    /// It is not possible to decide whether two selectors overlap. So if the stream rules of a signal differ,
    /// the longest period applies to all streams of that signal. Downsampling or aggregation rules that
    /// differ are suspended.
    pub fn extend(&self, limits: &mut Limits) {
        for (signal, period) in Signal::ALL.into_iter().zip(self.periods) {
            let own = limits.stream_retention(signal);
            let other = self.streams.iter().filter(|rule| rule.signal == signal.name());
            let mut period = longest(period, limits.retention(signal));
            if !other.clone().eq(&own) {
                period = other.chain(&own).map(|rule| rule.period).fold(period, longest);
                limits.retention_stream.retain(|rule| rule.signal != signal.name());
                // Aggregation keeps the labels that stream rules select by, so it is unsafe without those
                // rules.
                if signal.has_floats() {
                    limits.label_aggregation.clear();
                }
            }
            match signal {
                Signal::Line => limits.retention_period = period,
                Signal::Sample => limits.compactor_blocks_retention_period = period,
                Signal::Span => limits.block_retention = period,
            }
        }
        if limits.downsampling != self.downsampling {
            limits.downsampling.clear();
        }
        if limits.label_aggregation != self.label_aggregation {
            limits.label_aggregation.clear();
        }
        let (after, millionths) = self.trace_sampling.unwrap_or_default();
        limits.trace_sampling_after = longest(limits.trace_sampling_after, after);
        limits.trace_sampling_share = limits.trace_sampling_share.max(f64::from(millionths) / MILLION);
    }
}

/// Returns `limits` unchanged if retention `is_enabled`, and otherwise with all retention periods set to 0
/// (forever). Stream rules keep their selectors, because label aggregation preserves the labels that they
/// use.
pub fn enforced_limits(limits: &Arc<Limits>, is_enabled: bool) -> Arc<Limits> {
    if is_enabled || TenantRetention::new(limits, true) == TenantRetention::new(limits, false) {
        return limits.clone();
    }
    let mut limits = Limits::clone(limits);
    limits.retention_period = Period(0);
    limits.compactor_blocks_retention_period = Period(0);
    limits.block_retention = Period(0);
    limits.retention_stream.iter_mut().for_each(|rule| rule.period = Period(0));
    Arc::new(limits)
}

/// The longer period. 0 keeps data forever.
fn longest(a: Period, b: Period) -> Period {
    if a.is_zero() || b.is_zero() { Period(0) } else { a.max(b) }
}
