//! Agents that report to this process. They are kept in memory: after a restart, the next reports bring them back.

use base::unit::{DAY_NS, MS_NS};
use model::Tenant;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use wire::agents::{AgentList, AgentReport, ListedAgent};

/// Agents of all tenants. With more, those that were silent for the longest time are forgotten.
const AGENTS_MAX: usize = 10_000;
/// Agents are forgotten after this time without a report.
const SILENCE_MS_MAX: i64 = DAY_NS / MS_NS;
/// Reports that may be missing before an agent counts as silent.
const MISSING_REPORTS_MAX: i64 = 3;

/// The newest report of each agent, by tenant and name.
#[derive(Debug, Default)]
pub struct AgentRegistry(Mutex<BTreeMap<(Tenant, String), ReceivedReport>>);

#[derive(Debug)]
struct ReceivedReport {
    report: AgentReport,
    received_ms: i64,
}

impl AgentRegistry {
    /// Notes a report that came at `now_ms`, in Unix milliseconds.
    pub fn add(&self, tenant: &Tenant, report: AgentReport, now_ms: i64) {
        let mut agents = self.0.lock();
        let key = (tenant.clone(), report.name.clone());
        if agents.len() >= AGENTS_MAX && !agents.contains_key(&key) {
            let oldest = agents.iter().min_by_key(|(_, received)| received.received_ms);
            if let Some(oldest) = oldest.map(|(key, _)| key.clone()) {
                agents.remove(&oldest);
            }
        }
        agents.insert(key, ReceivedReport { report, received_ms: now_ms });
    }

    /// The agents of `tenants` by name.
    pub fn list(&self, tenants: &[Tenant], now_ms: i64) -> AgentList {
        let mut agents = self.0.lock();
        agents.retain(|_, received| now_ms.saturating_sub(received.received_ms) < SILENCE_MS_MAX);
        let own = agents.iter().filter(|((tenant, _), _)| tenants.contains(tenant));
        let listed = own.map(|(_, ReceivedReport { report, received_ms })| ListedAgent {
            report: report.clone(),
            reported_ms: *received_ms,
            is_silent: now_ms.saturating_sub(*received_ms)
                > report.interval_ms.saturating_mul(MISSING_REPORTS_MAX),
        });
        AgentList { agents: listed.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silent_agents_are_marked_and_forgotten() {
        let (registry, tenant) = (AgentRegistry::default(), Tenant::single());
        let report =
            |name: &str| AgentReport { name: name.to_owned(), interval_ms: 1000, ..AgentReport::default() };
        registry.add(&tenant, report("a"), 0);
        registry.add(&tenant, report("b"), 9000);
        let list = registry.list(std::slice::from_ref(&tenant), 10_000);
        let names: Vec<_> =
            list.agents.iter().map(|agent| (agent.report.name.as_str(), agent.is_silent)).collect();
        assert_eq!(names, [("a", true), ("b", false)]);
        assert!(registry.list(&[Tenant::new("other").unwrap()], 10_000).agents.is_empty());
        assert_eq!(registry.list(std::slice::from_ref(&tenant), SILENCE_MS_MAX).agents.len(), 1);
        for agent in 0..AGENTS_MAX {
            registry.add(&tenant, report(&format!("new-{agent}")), SILENCE_MS_MAX + 1);
        }
        let list = registry.list(&[tenant], SILENCE_MS_MAX + 1);
        assert_eq!((list.agents.len(), list.agents[0].report.name.as_str()), (AGENTS_MAX, "new-0"));
    }
}
