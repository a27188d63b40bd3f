//! Defaults of limits that grow with the memory for unflushed rows. `docs/internals/design/memory.md` has the reasons for the numbers.

use crate::{Config, Limits, MemoryPlan};
use base::unit::ByteSize;

/// With several tenants, the defaults are derived from the head memory divided by this number. Even a tenant
/// that also uses its reserve of 20% then leaves more than half of the memory to the others.
const TENANT_SHARE_DIVISOR: u64 = 3;

/// Span metrics get at most this fraction of a tenant's series, so that its other metrics fit beside them.
const SPAN_METRICS_DIVISOR: u64 = 5;

/// A limit that nobody has set, with the value that it gets from the memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DerivedLimit {
    /// Key in `limits_config`.
    pub name: &'static str,
    /// Value in the unit of that key.
    pub value: u64,
}

impl DerivedLimit {
    /// Sets this limit in `limits`.
    pub fn apply(self, limits: &mut Limits) {
        if let Some(formula) = FORMULAS.iter().find(|formula| formula.name == self.name) {
            (formula.set)(limits, self.value);
        }
    }
}

/// How one limit grows.
struct Formula {
    name: &'static str,
    /// Value for each GiB of `trefoil.head_memory`.
    per_gib: u64,
    /// Raises the limit from its declared default to the given value, and returns the result.
    raise: fn(&mut Limits, u64) -> u64,
    /// Gives the limit a value that `raise` has returned.
    set: fn(&mut Limits, u64),
}

/// The order matters. The limit on span metrics depends on the limit on all series, and each burst size
/// depends on its rate, so the dependent limit comes second.
const FORMULAS: [Formula; 7] = [
    Formula {
        name: "max_global_series_per_user",
        per_gib: 500_000,
        set: |limits, value| limits.max_global_series_per_user = value,
        raise: |limits, value| raise_count(&mut limits.max_global_series_per_user, value),
    },
    Formula {
        name: "metrics_generator_max_active_series",
        per_gib: 100_000,
        set: |limits, value| {
            limits.metrics_generator_max_active_series = usize::try_from(value).unwrap_or(usize::MAX);
        },
        raise: raise_span_metrics,
    },
    Formula {
        name: "max_global_streams_per_user",
        per_gib: 100_000,
        set: |limits, value| limits.max_global_streams_per_user = value,
        raise: |limits, value| raise_count(&mut limits.max_global_streams_per_user, value),
    },
    Formula {
        name: "ingestion_rate_mb",
        per_gib: 32,
        set: |limits, value| limits.ingestion_rate_mb = value as f64,
        raise: |limits, value| raise_megabytes(&mut limits.ingestion_rate_mb, value),
    },
    Formula {
        name: "ingestion_burst_size_mb",
        per_gib: 64,
        set: |limits, value| limits.ingestion_burst_size_mb = value as f64,
        raise: |limits, value| {
            let value = burst(value, limits.ingestion_rate_mb as u64);
            raise_megabytes(&mut limits.ingestion_burst_size_mb, value)
        },
    },
    Formula {
        name: "ingestion_rate_limit_bytes",
        per_gib: 32_000_000,
        set: |limits, value| limits.ingestion_rate_limit_bytes = ByteSize(value),
        raise: |limits, value| raise_size(&mut limits.ingestion_rate_limit_bytes, value),
    },
    Formula {
        name: "ingestion_burst_size_bytes",
        per_gib: 64_000_000,
        set: |limits, value| limits.ingestion_burst_size_bytes = ByteSize(value),
        raise: |limits, value| {
            let rate_bytes = limits.ingestion_rate_limit_bytes.0;
            let value = if rate_bytes == 0 { value } else { burst(value, rate_bytes) };
            raise_size(&mut limits.ingestion_burst_size_bytes, value)
        },
    },
];

impl Config {
    /// Raises the memory-dependent limits to what a process with `available_bytes` can hold for a single
    /// tenant, and returns them. Limits for whose name `is_set` is true are skipped.
    pub fn derive_limits(
        &mut self,
        available_bytes: u64,
        is_set: &dyn Fn(&str) -> bool,
    ) -> Vec<DerivedLimit> {
        let head_mib = MemoryPlan::new(self, available_bytes).head_bytes >> 20;
        derive(&mut self.limits_config, head_mib, is_set)
    }

    /// The values that these limits have while the server has several tenants. Call it before [`Config::derive_limits`].
    pub fn shared_limits(&self, available_bytes: u64, is_set: &dyn Fn(&str) -> bool) -> Vec<DerivedLimit> {
        let head_mib = MemoryPlan::new(self, available_bytes).head_bytes >> 20;
        derive(&mut self.limits_config.clone(), head_mib / TENANT_SHARE_DIVISOR, is_set)
    }
}

fn derive(limits: &mut Limits, tenant_mib: u64, is_set: &dyn Fn(&str) -> bool) -> Vec<DerivedLimit> {
    let derive = |formula: &Formula| {
        let value = formula.per_gib.saturating_mul(tenant_mib) / 1024;
        DerivedLimit { name: formula.name, value: (formula.raise)(limits, value) }
    };
    FORMULAS.iter().filter(|formula| !is_set(formula.name)).map(derive).collect()
}

/// Caps the burst size `value` at two seconds of `rate`, which matters if the operator has set a lower rate.
fn burst(value: u64, rate: u64) -> u64 {
    value.min(rate.saturating_mul(2))
}

fn raise_count(limit: &mut u64, value: u64) -> u64 {
    *limit = value.max(*limit);
    *limit
}

fn raise_size(limit: &mut ByteSize, value: u64) -> u64 {
    raise_count(&mut limit.0, value)
}

fn raise_megabytes(limit: &mut f64, value: u64) -> u64 {
    *limit = limit.max(value as f64);
    *limit as u64
}

fn raise_span_metrics(limits: &mut Limits, value: u64) -> u64 {
    let value = match limits.max_global_series_per_user {
        0 => value,
        all_series => value.min(all_series / SPAN_METRICS_DIVISOR),
    };
    let limit = &mut limits.metrics_generator_max_active_series;
    *limit = usize::try_from(value).unwrap_or(usize::MAX).max(*limit);
    *limit as u64
}

#[cfg(test)]
mod tests;
