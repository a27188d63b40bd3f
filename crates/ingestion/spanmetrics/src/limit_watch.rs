//! The tenants whose span metrics are at their limit on series, for the log and the built-in alert.

use crate::tenant::TenantCounts;
use base::unit::MINUTE_NS;
use model::Tenant;
use std::collections::BTreeMap;

/// Time after the last overflow for which a limit counts as reached, so that rare spans do not make the alert flap.
const HOLD_NS: i64 = 15 * MINUTE_NS;

/// A limit on series that a tenant has reached in this process. Times are Unix nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReachedLimit {
    /// Time of the first overflow.
    pub since_ns: i64,
    /// Time at which the limit no longer counts as reached, unless another span exceeds it.
    pub until_ns: i64,
    /// Whether, since the first overflow, any spans were counted without even their service label.
    pub has_lost_services: bool,
}

impl ReachedLimit {
    /// Describes the loss of detail, and how to fix it.
    pub fn description(&self) -> String {
        let loss = if self.has_lost_services {
            "Some spans are counted without their service, so error ratios and SLOs may be wrong."
        } else {
            "Further spans are counted without their name and dimensions; the figures of whole services stay correct."
        };
        format!(
            "{loss} These series have the label metric_overflow. Keep ids out of the names of spans and services, or raise \
             metrics_generator_max_active_series."
        )
    }
}

/// The series limits that tenants have reached. This state belongs to [`tenant_state::StateKind::SpanMetrics`].
#[derive(Debug, Default)]
pub(crate) struct LimitWatch(BTreeMap<Tenant, ReachedLimit>);

impl LimitWatch {
    /// Updates the tenant's state from the `counts` of a collection at `now_ns`. Logs a warning when the
    /// limit is first reached, and again when spans start to be counted without their service.
    pub fn update(&mut self, tenant: &Tenant, counts: &TenantCounts, now_ns: i64) {
        if counts.overflowed == 0 {
            return;
        }
        let before = self.0.get(tenant).copied().filter(|limit| limit.until_ns > now_ns);
        let limit = ReachedLimit {
            since_ns: before.map_or(now_ns, |limit| limit.since_ns),
            until_ns: now_ns.saturating_add(HOLD_NS),
            has_lost_services: counts.unattributed > 0 || before.is_some_and(|limit| limit.has_lost_services),
        };
        if before.is_none_or(|before| before.has_lost_services != limit.has_lost_services) {
            let series = counts.series;
            let effect = limit.description();
            tracing::warn!(%tenant, series, effect, "span metrics have reached their limit on series");
        }
        self.0.insert(tenant.clone(), limit);
    }

    pub fn forget_tenant(&mut self, tenant: &Tenant) {
        self.0.remove(tenant);
    }

    /// The limits that count as reached at `now_ns`. The others are forgotten.
    pub fn reached(&mut self, now_ns: i64) -> Vec<(Tenant, ReachedLimit)> {
        self.0.retain(|_, limit| limit.until_ns > now_ns);
        self.0.iter().map(|(tenant, limit)| (tenant.clone(), *limit)).collect()
    }
}
