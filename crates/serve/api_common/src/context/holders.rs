//! Passes delete requests and removed tenants on to the state that only handlers use.

use super::Context;
use tenant_state::{Holders, StateKind};

impl Context {
    /// Registers callbacks that remove a tenant's slow queries, agents and targets from memory. The callbacks
    /// do not keep the context alive.
    pub fn add_holders(&self, holders: &mut Holders) {
        let slow_queries = self.slow_queries().clone();
        let agents = self.0.agents.clone();
        let targets = self.0.targets.clone();
        holders.add_cache(StateKind::SlowQueries, move |tenant| slow_queries.forget_tenant(tenant));
        holders.add_cache(StateKind::Agents, move |tenant| {
            agents.forget_tenant(tenant);
            targets.forget_tenant(tenant);
        });
    }
}
