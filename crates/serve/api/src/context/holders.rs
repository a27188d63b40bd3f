//! Passes delete requests and removed tenants on to the state that only handlers use.

use super::Context;
use std::sync::Arc;
use tenant_state::{Holders, StateKind};

impl Context {
    /// Adds the holders of slow queries, agents and targets. They do not keep the context alive.
    pub fn add_holders(&self, holders: &mut Holders) {
        let (slow_queries, inner) = (self.slow_queries().clone(), Arc::downgrade(&self.0));
        holders.add_cache(StateKind::SlowQueries, move |tenant| slow_queries.forget_tenant(tenant));
        holders.add_cache(StateKind::Agents, move |tenant| {
            if let Some(inner) = inner.upgrade() {
                inner.agents.forget_tenant(tenant);
                inner.targets.forget_tenant(tenant);
            }
        });
    }
}
