//! Alertmanagers of all tenants.

use crate::tenant::{Alertmanager, Environment, PostedAlert, Setup};
use base::Result;
use model::{BoxFuture, Tenant};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Alertmanagers of all tenants. Each starts when it is first used.
pub struct AlertmanagerService {
    /// Time of the start, Unix nanoseconds.
    pub started_ns: i64,
    environment: Arc<Environment>,
    state: Mutex<State>,
}

struct State {
    fallback: Arc<Setup>,
    tenants: BTreeMap<Tenant, Arc<Alertmanager>>,
}

impl AlertmanagerService {
    /// Creates the service. Tenants without a configuration of their own use `fallback`.
    pub fn new(environment: Environment, fallback: Setup) -> Self {
        let state = State { fallback: Arc::new(fallback), tenants: BTreeMap::new() };
        let started_ns = environment.clock.now_ns();
        Self { started_ns, environment: Arc::new(environment), state: Mutex::new(state) }
    }

    /// The Alertmanager of `tenant`. Must be called inside a tokio runtime.
    pub fn for_tenant(&self, tenant: &Tenant) -> Arc<Alertmanager> {
        let mut state = self.state.lock();
        if let Some(alertmanager) = state.tenants.get(tenant) {
            return alertmanager.clone();
        }
        let alertmanager =
            Alertmanager::start(tenant.clone(), self.environment.clone(), state.fallback.clone());
        let alertmanager = Arc::new(alertmanager);
        state.tenants.insert(tenant.clone(), alertmanager.clone());
        alertmanager
    }

    /// Gives alerts to the Alertmanager of `tenant`.
    ///
    /// # Errors
    /// Errors of [`Alertmanager::put`].
    pub fn put(&self, tenant: &Tenant, alerts: Vec<PostedAlert>) -> Result<()> {
        self.for_tenant(tenant).put(alerts)
    }

    /// Replaces the configuration of tenants that have set none.
    pub fn set_fallback(&self, fallback: Setup) {
        let mut state = self.state.lock();
        state.fallback = Arc::new(fallback);
        for alertmanager in state.tenants.values() {
            alertmanager.set_fallback(state.fallback.clone());
        }
    }

    /// Reads configurations and silences that other servers have changed, and stops Alertmanagers without alerts.
    ///
    /// # Errors
    /// Errors of the bucket.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let tenants: Vec<_> = {
                let mut state = self.state.lock();
                state
                    .tenants
                    .retain(|_, alertmanager| Arc::strong_count(alertmanager) > 1 || !alertmanager.is_idle());
                state.tenants.values().cloned().collect()
            };
            if tenants.is_empty() {
                return Ok(());
            }
            let versions = self.environment.documents.watched_versions("").await?;
            for alertmanager in tenants {
                if let Err(error) = alertmanager.refresh(&versions).await {
                    tracing::error!(%error, "cannot read a changed configuration or silence of the Alertmanager");
                }
            }
            Ok(())
        })
    }
}
