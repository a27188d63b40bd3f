//! Limits on the objects that tenants create: rule groups, alerts, silences, dashboards and the others of [`ObjectKind`].
//!
//! | limit | who checks it |
//! |---|---|
//! | size and rate of requests | the router, for every endpoint that declares a kind |
//! | number of objects | the owner of the objects, with [`Quotas::check_count`] |
//! | memory | the owner of the objects, which holds a [`Charge`] for them |
//!
//! Limits reject growth only. Objects that are already stored are always loaded, and can be made smaller or
//! deleted.

#![deny(missing_docs)]

mod kind;
mod memory;

pub use kind::{Limit, ObjectKind, ObjectLimits};
pub use memory::Charge;

use base::metrics::{Metric, Registry};
use base::unit::MINUTE_NS;
use base::{Clock, Error, ErrorKind, OpaqueArc, Result, TokenBucket};
use limits::{Limits, TenantLimits};
use memory::Ledger;
use model::Tenant;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

static REFUSALS: Metric = Metric::counter(
    "trefoil_object_refusals_total",
    "Rule groups, alerts, silences, dashboards and other objects that were rejected, by the exceeded limit.",
    &["tenant", "kind", "limit"],
);

/// A burst may contain as many requests as the rate allows in this many seconds.
const BURST_SECONDS: f64 = 60.0;

/// When there are this many token buckets, those that have been idle long enough to refill are removed.
const BUCKETS_MAX: usize = 4096;

/// Kind of a request. Each kind has its own rate limit, so that a client that creates too many objects does not keep others from
/// removing them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Creates or changes objects.
    Store,
    /// Deletes or ends objects.
    Remove,
}

/// The limits of all tenants, and what they use. Clones share everything.
#[derive(Clone)]
pub struct Quotas(OpaqueArc<Inner>);

struct Inner {
    limits: TenantLimits,
    clock: Clock,
    registry: Registry,
    ledger: Mutex<Ledger>,
    rates: Mutex<HashMap<(Tenant, ObjectKind, Action), TokenBucket>>,
}

impl Quotas {
    /// Creates quotas that limit the objects of all tenants together to `memory_bytes`.
    pub fn new(limits: TenantLimits, memory_bytes: u64, clock: Clock, registry: Registry) -> Self {
        let ledger = Mutex::new(Ledger::new(memory_bytes, &registry));
        Self(OpaqueArc::new(Inner { limits, clock, registry, ledger, rates: Mutex::default() }))
    }

    /// Quotas with the same `limits` for every tenant and no limit on memory, for commands and tests.
    pub fn fixed(limits: Limits) -> Self {
        Self::new(limits.fixed(), u64::MAX, Clock::System, Registry::default())
    }

    /// Current limits of `tenant`.
    pub fn limits(&self, tenant: &Tenant) -> Arc<Limits> {
        (self.0.limits)(tenant)
    }

    /// An empty charge for objects of `kind`.
    pub fn charge(&self, tenant: &Tenant, kind: ObjectKind) -> Charge {
        Charge::new(self.clone(), tenant.clone(), kind)
    }

    /// Checks the limit on the number of objects. `count` is how many of `kind` the tenant would have after the change.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`].
    pub fn check_count(&self, tenant: &Tenant, kind: ObjectKind, count: usize) -> Result<()> {
        let Some(limit) = kind.limits(&self.limits(tenant)).count else { return Ok(()) };
        self.check(tenant, kind, limit, count as u64, &format!("the number of {}", kind.plural()))
    }

    /// Checks `value` against any limit on objects of `kind`. `subject` says what `value` is, as in "the number of SLOs".
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] with the value, the limit and its setting.
    pub fn check(
        &self,
        tenant: &Tenant,
        kind: ObjectKind,
        limit: Limit,
        value: u64,
        subject: &str,
    ) -> Result<()> {
        if limit.allows(value) {
            return Ok(());
        }
        self.count_refusal(tenant, kind, limit.setting);
        let advice = match limit.setting {
            Limit::FIXED => "no setting raises it, so stay below it".to_owned(),
            setting => format!("stay below it, or raise {setting} for this tenant"),
        };
        Err(Error::limit(format!("{subject} would be {value}, but the limit is {}; {advice}", limit.value)))
    }

    /// Counts one request against the tenant's rate limit for `kind` and `action`.
    ///
    /// # Errors
    /// [`ErrorKind::Rate`].
    pub fn take_request(&self, tenant: &Tenant, kind: ObjectKind, action: Action) -> Result<()> {
        let (setting, per_second) = kind.limits(&self.limits(tenant)).rate;
        if per_second <= 0.0 {
            return Ok(());
        }
        let now_ns = self.0.clock.now_ns();
        let burst = (per_second * BURST_SECONDS).max(1.0);
        let mut rates = self.0.rates.lock();
        let key = (tenant.clone(), kind, action);
        if rates.len() >= BUCKETS_MAX && !rates.contains_key(&key) {
            rates.retain(|_, bucket| now_ns.saturating_sub(bucket.filled_ns) < MINUTE_NS);
        }
        let bucket = rates.entry(key).or_insert(TokenBucket::full(burst, now_ns));
        bucket.fill(per_second, burst, now_ns);
        if bucket.try_take(1.0) {
            return Ok(());
        }
        drop(rates);
        self.count_refusal(tenant, kind, setting);
        let text = format!(
            "too many requests for {}: the limit is {per_second} in a second, and {burst} in a burst; \
             send them more slowly, or raise {setting} for this tenant",
            kind.plural()
        );
        Err(Error::new(ErrorKind::Rate, text))
    }

    /// Counts a rejection by the limit named `setting` in the metrics. The check methods of this type already call it.
    pub fn count_refusal(&self, tenant: &Tenant, kind: ObjectKind, setting: &str) {
        self.0.registry.counter(&REFUSALS, &[tenant.as_str(), kind.name(), setting]).inc();
    }

    /// Memory that is charged to `tenant` for objects of `kind`.
    pub fn charged_bytes(&self, tenant: &Tenant, kind: ObjectKind) -> u64 {
        self.0.ledger.lock().bytes_of(tenant, kind)
    }
}

impl Default for Quotas {
    fn default() -> Self {
        Self::fixed(Limits::default())
    }
}

impl std::fmt::Debug for Quotas {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Quotas").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
