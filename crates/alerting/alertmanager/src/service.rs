//! Alertmanagers of all tenants.

mod stored;

pub use stored::StoredObjects;

use crate::tenant::{Alertmanager, Environment, PostedAlert, Setup, Siblings, refresh_all};
use base::Result;
use futures_util::future::join_all;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tenant_state::{Erasure, KnownErasures};

/// Number of running Alertmanagers at which the ones without alerts are stopped at once, without waiting for
/// [`AlertmanagerService::stop_idle`].
const TENANTS_BEFORE_SWEEP: usize = 256;

/// Maximum number of tenants that wait for their Alertmanager to be restarted after a sweep.
const UNREAD_MAX: usize = 16_384;
/// Maximum number of these Alertmanagers that are restarted at a time.
const RESUMED_MAX: usize = 64;

/// Alertmanagers of all tenants. Each starts when it is first used, and stops when it has no alerts and is not used.
pub struct AlertmanagerService {
    /// Time of the start, Unix nanoseconds.
    pub started_ns: i64,
    environment: Arc<Environment>,
    erasures: Arc<KnownErasures>,
    state: Arc<Mutex<State>>,
}

struct State {
    fallback: Arc<Setup>,
    is_fallback_outdated: bool,
    /// The running Alertmanagers. This state has the kind [`tenant_state::StateKind::Alerts`].
    tenants: BTreeMap<Tenant, Running>,
    /// Number of tenants at which the next sweep happens.
    sweep_at: usize,
    /// Tenants whose Alertmanager was stopped before it had read its log. Their receivers may wait for the end of alerts.
    unread: BTreeSet<Tenant>,
}

struct Running {
    alertmanager: Arc<Alertmanager>,
    /// Whether it was used since the last search for idle ones. Starting it again means reading all its silences.
    was_used: bool,
}

impl Running {
    fn is_in_use(&self) -> bool {
        Arc::strong_count(&self.alertmanager) > 1
    }
}

impl State {
    fn running(&self) -> Vec<Arc<Alertmanager>> {
        self.tenants.values().map(|running| running.alertmanager.clone()).collect()
    }

    /// Stops the Alertmanagers without alerts if many are running, so that requests with ever new tenant names do not accumulate
    /// memory. An Alertmanager that is still reading its state may find alerts there, so its tenant is added to `unread` and it
    /// is restarted later.
    fn sweep(&mut self) {
        if self.tenants.len() >= self.sweep_at {
            self.tenants.retain(|tenant, running| {
                let is_idle = running.alertmanager.is_idle();
                let is_kept = running.is_in_use() || !running.alertmanager.is_empty();
                if !is_kept && !is_idle && self.unread.len() < UNREAD_MAX {
                    self.unread.insert(tenant.clone());
                }
                is_kept
            });
            self.sweep_at = TENANTS_BEFORE_SWEEP.max(2 * self.tenants.len());
        }
    }
}

impl AlertmanagerService {
    /// Creates the service. Tenants without a configuration of their own use `fallback`.
    pub fn new(environment: Environment, fallback: Setup) -> Self {
        let tenants = BTreeMap::new();
        let unread = BTreeSet::new();
        let started_ns = environment.clock.now_ns();
        let state = State {
            fallback: Arc::new(fallback),
            is_fallback_outdated: false,
            tenants,
            sweep_at: TENANTS_BEFORE_SWEEP,
            unread,
        };
        Self {
            started_ns,
            environment: Arc::new(environment),
            erasures: Arc::default(),
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// The Alertmanager of `tenant`. Must be called inside a tokio runtime.
    pub fn for_tenant(&self, tenant: &Tenant) -> Arc<Alertmanager> {
        self.get_or_start(tenant, false)
    }

    /// Whether `tenant` is known to have a receiver. The call does not start an Alertmanager, because a
    /// running one keeps listing the bucket. A stored configuration therefore counts only while the tenant
    /// has alerts or requests.
    pub fn has_integrations(&self, tenant: &Tenant) -> bool {
        let (running, fallback) = {
            let state = self.state.lock();
            (state.tenants.get(tenant).map(|running| running.alertmanager.clone()), state.fallback.clone())
        };
        running.map_or(fallback, |alertmanager| alertmanager.setup()).has_integrations()
    }

    /// Starts the Alertmanager of a tenant that gets configuration fragments. The fragments are kept as long
    /// as the caller holds the returned `Arc`.
    pub fn start_with_fragments(&self, tenant: &Tenant) -> Arc<Alertmanager> {
        self.get_or_start(tenant, true)
    }

    fn get_or_start(&self, tenant: &Tenant, has_fragments: bool) -> Arc<Alertmanager> {
        let mut state = self.state.lock();
        if let Some(running) = state.tenants.get_mut(tenant) {
            running.was_used = true;
            return running.alertmanager.clone();
        }
        state.sweep();
        state.unread.remove(tenant);
        let alertmanager = Alertmanager::start_with(
            tenant.clone(),
            self.environment.clone(),
            state.fallback.clone(),
            has_fragments,
            self.erasures.clone(),
            self.siblings(),
        );
        let alertmanager = Arc::new(alertmanager);
        state.tenants.insert(tenant.clone(), Running { alertmanager: alertmanager.clone(), was_used: true });
        alertmanager
    }

    /// Stores the alerts of all tenants with their newest times, before the process ends.
    pub fn store_alerts(&self) -> BoxFuture<'_, ()> {
        let running = self.state.lock().running();
        Box::pin(async move { drop(join_all(running.iter().map(|one| one.store_alerts())).await) })
    }

    /// Gives alerts to the Alertmanager of `tenant`.
    ///
    /// # Errors
    /// Errors of [`Alertmanager::put`].
    pub fn put(&self, tenant: &Tenant, alerts: Vec<PostedAlert>) -> Result<()> {
        self.for_tenant(tenant).put(alerts)
    }

    /// Applies `erasure` to all alerts from before it, also to those that are still in flight to this node.
    pub fn erase(&self, erasure: &Erasure) {
        self.erasures.learn(erasure, self.environment.clock.now_ns());
    }

    /// Drops the alerts and notifications of `tenant` without a message.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        let running = {
            let mut state = self.state.lock();
            state.unread.remove(tenant);
            state.tenants.get(tenant).map(|running| running.alertmanager.clone())
        };
        if let Some(alertmanager) = running {
            alertmanager.forget_tenant();
        }
    }

    /// Number of Alertmanagers that run.
    #[cfg(test)]
    pub(crate) fn running_count(&self) -> usize {
        self.state.lock().tenants.len()
    }

    /// Replaces the configuration of tenants that have set none.
    pub fn set_fallback(&self, fallback: Setup) {
        let mut state = self.state.lock();
        state.fallback = Arc::new(fallback);
        for running in state.tenants.values() {
            running.alertmanager.set_fallback(state.fallback.clone());
        }
    }

    /// Notes whether the file of that configuration has a newer version that cannot be loaded.
    pub fn set_fallback_outdated(&self, is_outdated: bool) {
        self.state.lock().is_fallback_outdated = is_outdated;
    }

    /// The text about such a file for tenants. The error itself may quote a secret of the operator.
    pub fn fallback_problem(&self) -> Option<String> {
        let text = "the configuration file cannot be loaded, so its previous version is in force; the server's log has the error";
        self.state.lock().is_fallback_outdated.then(|| text.to_owned())
    }

    /// Starts some of the Alertmanagers that a sweep has interrupted, as far as that causes no further sweep.
    fn resume_unread(&self) {
        let mut state = self.state.lock();
        let room = state.sweep_at.saturating_sub(state.tenants.len()).min(RESUMED_MAX);
        let resumed: Vec<_> = std::iter::from_fn(|| state.unread.pop_first()).take(room).collect();
        drop(state);
        resumed.iter().for_each(|tenant| drop(self.for_tenant(tenant)));
    }

    /// Stops the Alertmanagers that have no alerts, and were not used since the last call.
    pub fn stop_idle(&self) {
        self.state.lock().tenants.retain(|_, running| {
            std::mem::take(&mut running.was_used) || running.is_in_use() || !running.alertmanager.is_idle()
        });
        self.resume_unread();
    }

    /// Reads configurations and silences whenever other servers change them. Never returns.
    pub fn follow(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move { self.environment.documents.follow(&|| self.refresh()).await })
    }

    fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        let running = self.state.lock().running();
        Box::pin(refresh_all(&self.environment.documents, running))
    }

    fn siblings(&self) -> Siblings {
        let state = Arc::downgrade(&self.state);
        Box::new(move || state.upgrade().map(|state| state.lock().running()).unwrap_or_default())
    }
}
