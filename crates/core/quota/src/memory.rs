//! Accounts for the memory that objects hold, by tenant and kind.
//!
//! The limits are fractions of `trefoil.object_memory`:
//!
//! - One kind of object of one tenant may use 1/2, and all objects of the tenant 3/4. So a tenant with too
//!   many alerts can still create the silence or change the rule that ends them.
//! - The last 1/8 is kept for tenants that use at most 1/64.
//! - Alerts and silences also have reserves beyond these limits (`RESERVED_KINDS`), so that no number of
//!   rules or dashboards can keep an alert from firing.

use crate::{ObjectKind, Quotas};
use base::metrics::{Gauge, Metric, Registry};
use base::{Error, Result};
use model::Tenant;
use std::collections::HashMap;

static USED: Metric = Metric::gauge(
    "trefoil_object_memory_bytes",
    "Memory that is charged for the rules, alerts, silences and other objects of all tenants.",
    &["kind"],
);
static LIMIT: Metric = Metric::gauge(
    "trefoil_object_memory_limit_bytes",
    "Memory that the objects of all tenants may take.",
    &[],
);

const SETTING: &str = "trefoil.object_memory";

/// Kinds with a reserve. Each reserve is an eighth of the memory for all tenants, and one tenant may use half of it.
const RESERVED_KINDS: [ObjectKind; 3] = [ObjectKind::RuleAlert, ObjectKind::Alert, ObjectKind::Silence];

/// Bytes by kind.
type Usage = [u64; ObjectKind::ALL.len()];

/// Totals of all charges, in bytes.
pub(crate) struct Ledger {
    limit_bytes: u64,
    used_bytes: u64,
    /// Tenants without any bytes have no entry.
    tenants: HashMap<Tenant, Usage>,
    /// For each kind, the bytes that count towards its reserve, summed over all tenants.
    reserved: Usage,
    gauges: [Gauge; ObjectKind::ALL.len()],
}

impl Ledger {
    pub(crate) fn new(limit_bytes: u64, registry: &Registry) -> Self {
        registry.gauge(&LIMIT, &[]).set(limit_bytes as f64);
        let gauges = ObjectKind::ALL.map(|kind| registry.gauge(&USED, &[kind.name()]));
        Self { limit_bytes, used_bytes: 0, tenants: HashMap::new(), reserved: Usage::default(), gauges }
    }

    pub(crate) fn bytes_of(&self, tenant: &Tenant, kind: ObjectKind) -> u64 {
        self.tenants.get(tenant).map_or(0, |usage| usage[kind as usize])
    }

    /// Checks that `tenant` may use `more` additional bytes for objects of `kind`.
    fn check_growth(&self, tenant: &Tenant, kind: ObjectKind, more: u64) -> Result<()> {
        let all = self.limit_bytes;
        let things = kind.plural();
        let of_kind = self.bytes_of(tenant, kind).saturating_add(more);
        let of_tenant =
            self.tenants.get(tenant).map_or(0, |usage| usage.iter().sum::<u64>()).saturating_add(more);
        let is_in_reserve =
            of_kind <= all / 16 && self.reserved[kind as usize].saturating_add(more) <= all / 8;
        if is_in_reserve && RESERVED_KINDS.contains(&kind) {
            return Ok(());
        }
        let own = |subject: &str, bytes: u64, limit: u64| {
            Err(Error::limit(format!(
                "the {subject} of this tenant would take {bytes} bytes of memory, but the limit is {limit}; \
                 remove some or make them smaller, or raise {SETTING}"
            )))
        };
        if of_kind > all / 2 {
            return own(things, of_kind, all / 2);
        }
        if of_tenant > all / 4 * 3 {
            return own("rules, alerts, silences and other objects", of_tenant, all / 4 * 3);
        }
        let limit = if of_tenant <= all / 64 { all } else { all / 8 * 7 };
        let of_all = self.used_bytes.saturating_add(more);
        if of_all > limit {
            return Err(Error::busy(format!(
                "there is no memory for more {things}: the objects of all tenants would take {of_all} bytes, \
                 but the limit is {limit}; raise {SETTING}"
            )));
        }
        Ok(())
    }

    /// Updates the totals when a charge changes from `before` to `after` bytes.
    fn replace(&mut self, tenant: &Tenant, kind: ObjectKind, before: u64, after: u64) {
        let usage = self.tenants.entry(tenant.clone()).or_default();
        let old = usage[kind as usize];
        let new = old - before + after;
        usage[kind as usize] = new;
        let reserve = self.limit_bytes / 16;
        let share = self.limit_bytes / 2;
        // Only the first sixteenth of the limit that a tenant uses for a kind counts towards that kind's
        // reserve.
        self.reserved[kind as usize] = self.reserved[kind as usize] - old.min(reserve) + new.min(reserve);
        if old <= share && new > share {
            tracing::warn!(
                %tenant,
                kind = kind.name(),
                limit_bytes = share,
                "stored objects take more memory than their share, so no more are accepted; raise {SETTING}"
            );
        }
        if *usage == Usage::default() {
            self.tenants.remove(tenant);
        }
        self.used_bytes = self.used_bytes - before + after;
        self.gauges[kind as usize].add(after as f64 - before as f64);
    }
}

/// Memory that is charged for some objects of a tenant. Their owner keeps the charge with them, and dropping it releases the
/// bytes.
#[derive(Debug)]
pub struct Charge {
    quotas: Quotas,
    tenant: Tenant,
    kind: ObjectKind,
    bytes: u64,
}

impl Charge {
    pub(crate) fn new(quotas: Quotas, tenant: Tenant, kind: ObjectKind) -> Self {
        Self { quotas, tenant, kind, bytes: 0 }
    }

    /// Size of the charge.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Resizes the charge to `bytes`. Call it before the objects grow. Shrinking is never rejected.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] beyond the share of the tenant, [`base::ErrorKind::Busy`] if others have used up the memory. The charge
    /// keeps its size then.
    pub fn resize(&mut self, bytes: u64) -> Result<()> {
        let mut ledger = self.quotas.0.ledger.lock();
        if bytes > self.bytes
            && let Err(refused) = ledger.check_growth(&self.tenant, self.kind, bytes - self.bytes)
        {
            drop(ledger);
            self.quotas.count_refusal(&self.tenant, self.kind, SETTING);
            return Err(refused);
        }
        ledger.replace(&self.tenant, self.kind, self.bytes, bytes);
        self.bytes = bytes;
        Ok(())
    }

    /// Adds `more` bytes.
    ///
    /// # Errors
    /// The errors of [`Charge::resize`].
    pub fn grow(&mut self, more: u64) -> Result<()> {
        self.resize(self.bytes.saturating_add(more))
    }

    /// Releases `less` bytes, or the whole charge if that is smaller.
    pub fn shrink(&mut self, less: u64) {
        self.set(self.bytes.saturating_sub(less));
    }

    /// Changes the size without a check, for objects that are stored already and must load whatever the limits say.
    pub fn set(&mut self, bytes: u64) {
        if bytes != self.bytes {
            self.quotas.0.ledger.lock().replace(&self.tenant, self.kind, self.bytes, bytes);
            self.bytes = bytes;
        }
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.set(0);
    }
}
