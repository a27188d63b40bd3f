//! Forwards delete requests to *holders*: the components that keep state derived from rows.

use super::removal::restored_removals;
use super::{DeleteRequest, DeleteRequests, ParsedRequest, TenantRequests};
use base::Result;
use model::{Signal, Tenant};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use tenant_state::{Erasure, ErasureStage, Holders};

/// Identifies one selection of a request.
type SelectionKey = (Tenant, String, i64, Signal, String);

/// The holders of derived state in this process, and the requests that they have received.
#[derive(Default)]
pub(super) struct DerivedState {
    /// The holders, and the time at which they were registered.
    holders: OnceLock<(Weak<Holders>, i64)>,
    /// The requests that every holder has received.
    applied: Mutex<BTreeSet<SelectionKey>>,
    /// Whether the requests have changed since the last round.
    has_changed: AtomicBool,
    /// Whether a holder failed in the last round. The lock is held for the duration of a round.
    has_failed: tokio::sync::Mutex<bool>,
}

impl DeleteRequests {
    /// Passes all requests to `holders` from now on, for as long as the caller keeps them. Only the first call counts.
    pub async fn set_holders(&self, holders: &Arc<Holders>) {
        let _ = self.derived.holders.set((Arc::downgrade(holders), self.clock.now_ns()));
        self.hide_derived().await;
    }

    /// Returns a live view of the current requests, for components that apply them to the state that they read. Processed requests have the
    /// stage [`ErasureStage::Due`].
    pub fn current_erasures(self: &Arc<Self>) -> tenant_state::CurrentErasures {
        let requests = self.clone();
        tenant_state::CurrentErasures::new(move |tenant| requests.known_erasures(tenant))
    }

    fn known_erasures(&self, tenant: &Tenant) -> Result<Vec<Erasure>> {
        let requests = self.of_tenant(tenant)?.requests;
        Ok(for_holders(&requests).map(|parsed| parsed.erasure(parsed.request.stage())).collect())
    }

    /// Replaces the requests of a tenant in `loaded`, unless newer ones are known already.
    pub(super) fn apply(
        &self,
        loaded: &mut BTreeMap<Tenant, TenantRequests>,
        tenant: Tenant,
        requests: TenantRequests,
    ) {
        let known = loaded.entry(tenant).or_default();
        if requests.version > known.version {
            *known = requests;
            self.derived.has_changed.store(true, Ordering::Relaxed);
        }
    }

    pub(super) fn holders(&self) -> Option<Arc<Holders>> {
        self.derived.holders.get()?.0.upgrade()
    }

    /// Sends the holders the requests that they have not received yet. After a failure, the next call tries again.
    pub(crate) async fn hide_derived(&self) {
        let Some(holders) = self.holders() else { return };
        let mut had_failed = self.derived.has_failed.lock().await;
        let mut failure = None;
        if !self.derived.has_changed.swap(false, Ordering::Relaxed) && !*had_failed {
            return;
        }
        let started_ns = self.derived.holders.get().map_or(0, |(_, started_ns)| *started_ns);
        for (key, parsed) in self.new_requests() {
            // A tenant is forgotten only for a removal since the holders started. After an earlier removal, all that the
            // holders have belongs to a new tenant with the same name.
            if parsed.request.removes_tenant() && parsed.request.created_ns >= started_ns {
                holders.forget_tenant(&key.0).await;
                self.derived.applied.lock().insert(key);
                continue;
            }
            match holders.erase(&parsed.erasure(ErasureStage::Hidden)).await {
                Ok(()) => drop(self.derived.applied.lock().insert(key)),
                Err(error) => failure = Some(error),
            }
        }
        if let Some(error) = failure.as_ref().filter(|_| !*had_failed) {
            tracing::warn!(%error, "copies of deleted data may still be visible; will try again");
        }
        *had_failed = failure.is_some();
    }

    /// Returns the requests that the holders have not received. This includes processed requests, because this node may have been
    /// disconnected for the whole cancel period.
    fn new_requests(&self) -> Vec<(SelectionKey, ParsedRequest)> {
        let loaded = self.loaded.read();
        let mut applied = self.derived.applied.lock();
        let known = std::mem::take(&mut *applied);
        let mut new = Vec::new();
        for (tenant, of_tenant) in loaded.iter().flatten() {
            for parsed in for_holders(&of_tenant.requests) {
                let DeleteRequest { id, created_ns, signal, query, .. } = &parsed.request;
                let key = (tenant.clone(), id.clone(), *created_ns, *signal, query.clone());
                if known.contains(&key) {
                    applied.insert(key);
                } else {
                    new.push((key, parsed.clone()));
                }
            }
        }
        new
    }

    /// Returns the requests of `tenant`, for callers that hide stored values while a request can still be cancelled.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] before the requests were read.
    pub async fn erasures(&self, tenant: &Tenant) -> Result<Vec<Erasure>> {
        self.refresh_if_old().await;
        self.known_erasures(tenant)
    }

    /// Removes the values of a due `request` from the documents of all holders.
    pub(crate) async fn erase_derived(&self, tenant: &Tenant, request: &DeleteRequest) -> Result<()> {
        let Some(holders) = self.holders() else { return Ok(()) };
        let requests = self.of_tenant(tenant)?.requests;
        let parsed = requests.iter().find(|parsed| parsed.request == *request).ok_or_else(super::missing)?;
        if restored_removals(&requests).contains(&*request.id) {
            return Ok(());
        }
        holders.erase(&parsed.erasure(ErasureStage::Due)).await
    }
}

/// The `requests` that concern derived state.
fn for_holders(requests: &[ParsedRequest]) -> impl Iterator<Item = &ParsedRequest> {
    let removals = restored_removals(requests);
    requests.iter().filter(move |parsed| !removals.contains(&*parsed.request.id))
}

impl DeleteRequest {
    pub(super) fn stage(&self) -> ErasureStage {
        if self.finished_ns.is_some() { ErasureStage::Due } else { ErasureStage::Hidden }
    }
}

impl ParsedRequest {
    pub(super) fn erasure(&self, stage: ErasureStage) -> Erasure {
        Erasure {
            stage,
            signal: self.request.signal,
            created_ns: self.request.received_until_ns(),
            rows: self.deletion.clone(),
            values: self.deletion.clone(),
        }
    }
}

#[cfg(test)]
mod tests;
