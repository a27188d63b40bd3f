//! Concurrency permits that the tenants of a ruler share, with a limit for each tenant.

use crate::file::GroupDraft;
use crate::records::Records;
use base::Result;
use model::Tenant;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tenant_state::KnownErasures;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Maximum number of groups whose YAML is decoded concurrently. With aliases, each can briefly take a hundred
/// megabytes.
const DECODINGS_MAX: usize = 2;

/// Once this many tenants are held, the tenants without groups are removed.
const TENANTS_MAX: usize = 1024;

/// Maximum number of rules that are checked for blindness at the same time.
const BLIND_CHECKS_MAX: usize = 2;

/// Permits for the work of all tenants. Clones share them.
#[derive(Clone, Debug)]
pub struct Shares {
    evaluations: Arc<Semaphore>,
    evaluations_per_tenant: usize,
    blind_checks: Arc<Semaphore>,
    decodings: Arc<Semaphore>,
    /// The share of each tenant. This state has the kind [`tenant_state::StateKind::RuleAlerts`].
    tenants: Arc<Mutex<HashMap<Tenant, Arc<TenantShare>>>>,
    /// The delete requests that the ruler has learned of.
    pub(crate) erasures: Arc<KnownErasures>,
}

/// Permits and counts of one tenant.
#[derive(Debug)]
pub(crate) struct TenantShare {
    evaluations: Semaphore,
    blind_check: Semaphore,
    decoding: Semaphore,
    /// One job at a time, so that slow templates do not fill the queue of the pool.
    pub templates: Semaphore,
    /// Pending and firing alerts.
    pub alerts: Arc<AtomicUsize>,
    /// Number of evaluators that write the metrics of a group, by its label. A changed group has two for a moment.
    pub metric_groups: Mutex<HashMap<String, usize>>,
    /// Metrics that its rules record.
    pub records: Records,
}

impl Shares {
    /// Creates permits for `evaluations` concurrent rule evaluations. One tenant may use three quarters of
    /// them.
    pub fn new(evaluations: usize) -> Self {
        let evaluations = evaluations.clamp(1, Semaphore::MAX_PERMITS);
        Self {
            evaluations: Arc::new(Semaphore::new(evaluations)),
            evaluations_per_tenant: (evaluations - evaluations.div_ceil(4)).max(1),
            blind_checks: Arc::new(Semaphore::new(BLIND_CHECKS_MAX)),
            decodings: Arc::new(Semaphore::new(DECODINGS_MAX)),
            tenants: Arc::default(),
            erasures: Arc::default(),
        }
    }

    pub(crate) fn of(&self, tenant: &Tenant) -> Arc<TenantShare> {
        let mut tenants = self.tenants.lock();
        if tenants.len() >= TENANTS_MAX && !tenants.contains_key(tenant) {
            tenants.retain(|_, share| Arc::strong_count(share) > 1);
        }
        let new = || TenantShare {
            evaluations: Semaphore::new(self.evaluations_per_tenant),
            blind_check: Semaphore::new(1),
            decoding: Semaphore::new(1),
            templates: Semaphore::new(1),
            alerts: Arc::default(),
            metric_groups: Mutex::default(),
            records: Records::default(),
        };
        tenants.entry(tenant.clone()).or_insert_with(|| Arc::new(new())).clone()
    }

    /// Waits for the permits to check whether a rule has gone blind. Checks have their own permits, so they
    /// never delay an evaluation.
    pub(crate) async fn blind_check<'a>(
        &'a self,
        share: &'a TenantShare,
    ) -> [Option<SemaphorePermit<'a>>; 2] {
        [share.blind_check.acquire().await.ok(), self.blind_checks.acquire().await.ok()]
    }

    /// Waits until the tenant with `share` may evaluate a rule. The tenant's permit is acquired first, so
    /// that one tenant cannot flood the global queue.
    pub(crate) async fn evaluation<'a>(&'a self, share: &'a TenantShare) -> [Option<SemaphorePermit<'a>>; 2] {
        // The semaphores are never closed.
        [share.evaluations.acquire().await.ok(), self.evaluations.acquire().await.ok()]
    }

    /// Reads the YAML of a group of `tenant`, on another thread.
    pub(crate) async fn decode(&self, tenant: &Tenant, text: String) -> Result<GroupDraft> {
        let share = self.of(tenant);
        let _turn = share.decoding.acquire().await;
        let permit = self.decodings.clone().acquire_owned().await;
        base::task::run_blocking(move || {
            // The job keeps running even if its request is cancelled.
            let _permit = permit;
            GroupDraft::decode(&text)
        })
        .await
    }
}

/// One contribution to a tenant-wide count. Dropping it subtracts the contribution.
#[derive(Debug)]
pub(crate) struct CountPart {
    total: Arc<AtomicUsize>,
    own: usize,
}

impl CountPart {
    pub fn new(total: &Arc<AtomicUsize>) -> Self {
        Self { total: total.clone(), own: 0 }
    }

    /// Sets this contribution, and returns the new total.
    pub fn set(&mut self, own: usize) -> usize {
        // Wrapping arithmetic lets one atomic addition also lower the total.
        let change = own.wrapping_sub(std::mem::replace(&mut self.own, own));
        self.total.fetch_add(change, Ordering::Relaxed).wrapping_add(change)
    }

    /// Raises this contribution to `own`, and returns the new total; `None` if it was already that high.
    pub fn raise(&mut self, own: usize) -> Option<usize> {
        (own > self.own).then(|| self.set(own))
    }
}

impl Drop for CountPart {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    #[test]
    fn one_tenant_leaves_permits_for_the_others() {
        let shares = Shares::new(8);
        let [busy, other] = ["busy", "other"].map(|name| shares.of(&Tenant::new(name).unwrap()));
        let taken: Vec<_> = (0..100).filter_map(|_| shares.evaluation(&busy).now_or_never()).collect();
        let left: Vec<_> = (0..100).filter_map(|_| shares.evaluation(&other).now_or_never()).collect();
        assert_eq!((taken.len(), left.len()), (6, 2));
    }
}
