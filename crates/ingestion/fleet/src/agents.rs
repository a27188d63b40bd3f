//! The agents that report to this process. They are kept in memory, and a single-node server also persists them.

use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, MS_NS};
use base::{ErrorKind, Result};
use model::Tenant;
use parking_lot::Mutex;
use quota::{Charge, ObjectKind, Quotas, limit};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use tokio::sync::Notify;
use wire::agents::{AgentReport, ListedAgent};

/// Agents are forgotten after this time without a report.
const SILENCE_MS_MAX: i64 = DAY_NS / MS_NS;
/// Time between two searches for such agents.
const SWEEP_MS: i64 = HOUR_NS / MS_NS;
/// Reports that may be missing before an agent counts as silent.
const MISSING_REPORTS_MAX: i64 = 3;
/// Time after a rejected report for which the list says that it is incomplete.
const WARNING_MS: i64 = 10 * MINUTE_NS / MS_NS;
/// Memory overhead in bytes of an agent's entries in its tenant's two trees, and of one allocation.
const TREE_BYTES: usize = 120;
const ALLOCATION_BYTES: usize = 16;

/// The newest report of each agent, by tenant and name.
#[derive(Debug)]
pub struct AgentRegistry {
    quotas: Quotas,
    state: Mutex<State>,
    /// Notified when an agent is new or a tenant is removed.
    membership: Notify,
}

/// The newest report of an agent as it is saved. It has no errors, because these can quote data that is deleted later.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedAgent {
    tenant: Tenant,
    received_ms: i64,
    report: AgentReport,
}

#[derive(Debug, Default)]
struct State {
    /// This state belongs to [`tenant_state::StateKind::Agents`].
    tenants: HashMap<Tenant, TenantAgents>,
    swept_ms: i64,
}

#[derive(Debug)]
struct TenantAgents {
    by_name: BTreeMap<Arc<str>, Arc<ReceivedReport>>,
    /// Agent names, ordered by the time after which each agent counts as silent.
    by_silence: BTreeSet<(i64, Arc<str>)>,
    charge: Charge,
    /// Time and reason of the last rejection.
    refusal: Option<(i64, String)>,
}

/// The newest report of an agent.
#[derive(Debug)]
pub struct ReceivedReport {
    report: AgentReport,
    received_ms: i64,
}

/// The agents of some tenants.
#[derive(Debug, Default)]
pub struct AgentSnapshot {
    /// Sorted by tenant and name.
    pub reports: Vec<Arc<ReceivedReport>>,
    /// Reasons why agents are missing.
    pub warnings: Vec<String>,
}

impl ReceivedReport {
    /// The agent as a list shows it at `now_ms`.
    pub fn listed(&self, now_ms: i64) -> ListedAgent {
        let is_silent = self.is_silent(now_ms);
        ListedAgent { report: self.report.clone(), reported_ms: self.received_ms, is_silent }
    }

    /// Whether the next report is overdue at `now_ms`.
    pub fn is_silent(&self, now_ms: i64) -> bool {
        now_ms > self.silent_after_ms()
    }

    fn silent_after_ms(&self) -> i64 {
        let overdue_ms = self.report.interval_ms.saturating_mul(MISSING_REPORTS_MAX);
        self.received_ms.saturating_add(overdue_ms.min(SILENCE_MS_MAX))
    }

    fn is_forgotten(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.received_ms) >= SILENCE_MS_MAX
    }

    fn memory_bytes(&self) -> u64 {
        let AgentReport { name, version, errors, .. } = &self.report;
        let texts = [name, name, version].into_iter().chain(errors);
        let texts: usize = texts.map(|text| text.len() + ALLOCATION_BYTES).sum();
        (size_of::<Self>() + TREE_BYTES + errors.capacity() * size_of::<String>() + texts) as u64
    }
}

impl TenantAgents {
    fn remove(&mut self, name: &str) {
        if let Some((name, received)) = self.by_name.remove_entry(name) {
            self.by_silence.remove(&(received.silent_after_ms(), name));
            self.charge.shrink(received.memory_bytes());
        }
    }

    /// Forgets the agent that has been silent for the longest time. Returns `false` if none is silent.
    fn forget_silent(&mut self, now_ms: i64) -> bool {
        let silent = self.by_silence.first().filter(|(after_ms, _)| now_ms > *after_ms).cloned();
        silent.inspect(|(_, name)| self.remove(name)).is_some()
    }

    /// Stores a report in place of the agent's previous one. If the tenant is at its limit on agents or on
    /// memory, silent agents are evicted until the report fits.
    fn add(&mut self, quotas: &Quotas, tenant: &Tenant, received: ReceivedReport) -> Result<()> {
        let name = Arc::<str>::from(received.report.name.as_str());
        let now_ms = received.received_ms;
        if !self.by_name.contains_key(&name) {
            let limits = quotas.limits(tenant);
            let limit = limit!(limits.max_agents_count);
            while !limit.allows(self.by_name.len() as u64 + 1) && self.forget_silent(now_ms) {}
            quotas.check_count(tenant, ObjectKind::Agent, self.by_name.len() + 1)?;
        }
        let bytes = received.memory_bytes();
        loop {
            let before = self.by_name.get(&name).map_or(0, |known| known.memory_bytes());
            match self.charge.grow(bytes.saturating_sub(before)) {
                // Only the tenant's own limit evicts a silent agent. A shortage of memory that other tenants cause does not.
                Err(error) if error.kind() == ErrorKind::Limit && self.forget_silent(now_ms) => {}
                Err(error) => return Err(error),
                Ok(()) => {
                    self.charge.shrink(before.saturating_sub(bytes));
                    break;
                }
            }
        }
        let silent_after_ms = received.silent_after_ms();
        // Reuse the stored key, so that both trees share one allocation of the name.
        let name = self.by_name.get_key_value(&name).map_or(name, |(known, _)| known.clone());
        if let Some(before) = self.by_name.insert(name.clone(), Arc::new(received)) {
            self.by_silence.remove(&(before.silent_after_ms(), name.clone()));
        }
        self.by_silence.insert((silent_after_ms, name));
        Ok(())
    }
}

impl State {
    /// Removes the agents that lists no longer show, at most once in [`SWEEP_MS`].
    fn sweep(&mut self, now_ms: i64) {
        if now_ms.abs_diff(self.swept_ms) < SWEEP_MS.unsigned_abs() {
            return;
        }
        self.swept_ms = now_ms;
        self.tenants.retain(|_, agents| {
            let forgotten = agents.by_name.iter().filter(|(_, received)| received.is_forgotten(now_ms));
            for name in forgotten.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
                agents.remove(&name);
            }
            !agents.by_name.is_empty()
        });
    }
}

impl AgentRegistry {
    /// A registry without agents.
    pub fn new(quotas: Quotas) -> Self {
        Self { quotas, state: Mutex::default(), membership: Notify::new() }
    }

    /// Drops the agents of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        self.state.lock().tenants.remove(tenant);
        self.membership.notify_one();
    }

    /// Waits until an agent is new or a tenant is removed.
    pub async fn membership_changed(&self) {
        self.membership.notified().await;
    }

    /// The agents of all tenants, sorted by tenant and name.
    pub fn saved(&self, now_ms: i64) -> Vec<SavedAgent> {
        let mut state = self.state.lock();
        let mut all = Vec::new();
        state.sweep(now_ms);
        for (tenant, agents) in BTreeMap::from_iter(&state.tenants) {
            all.extend(agents.by_name.values().map(|one| SavedAgent {
                tenant: tenant.clone(),
                received_ms: one.received_ms,
                report: AgentReport { errors: Vec::new(), ..one.report.clone() },
            }));
        }
        all
    }

    /// Adds the agents of an earlier process, before any report has arrived.
    pub fn restore(&self, agents: Vec<SavedAgent>) {
        for SavedAgent { tenant, received_ms, report } in agents {
            // An agent beyond a lowered limit is rejected again, with a warning, when it reports.
            let _ = self.add(&tenant, report, received_ms);
        }
    }

    /// Notes a report that came at `now_ms`, in Unix milliseconds. At a limit, silent agents of `tenant` make room for it.
    ///
    /// # Errors
    /// [`ErrorKind::Limit`] or [`ErrorKind::Busy`] if there is no room.
    pub fn add(&self, tenant: &Tenant, report: AgentReport, now_ms: i64) -> Result<()> {
        let mut state = self.state.lock();
        state.sweep(now_ms);
        let agents = state.tenants.entry(tenant.clone()).or_insert_with(|| TenantAgents {
            by_name: BTreeMap::new(),
            by_silence: BTreeSet::new(),
            charge: self.quotas.charge(tenant, ObjectKind::Agent),
            refusal: None,
        });
        let is_new = !agents.by_name.contains_key(report.name.as_str());
        let added = agents.add(&self.quotas, tenant, ReceivedReport { report, received_ms: now_ms });
        if is_new && added.is_ok() {
            self.membership.notify_one();
        }
        added.inspect_err(|error| agents.refusal = Some((now_ms, error.to_string())))
    }

    /// The agents of `tenants`.
    pub fn list(&self, tenants: &[Tenant], now_ms: i64) -> AgentSnapshot {
        let mut state = self.state.lock();
        let mut list = AgentSnapshot::default();
        state.sweep(now_ms);
        for agents in tenants.iter().filter_map(|tenant| state.tenants.get(tenant)) {
            list.reports.extend(agents.by_name.values().filter(|one| !one.is_forgotten(now_ms)).cloned());
            let recent =
                agents.refusal.iter().filter(|(at_ms, _)| now_ms.saturating_sub(*at_ms) < WARNING_MS);
            list.warnings.extend(
                recent.map(|(_, reason)| format!("the reports of some agents are missing: {reason}")),
            );
        }
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Clock;
    use limits::Limits;

    fn report(name: &str) -> AgentReport {
        AgentReport { name: name.to_owned(), interval_ms: 1000, ..AgentReport::default() }
    }

    /// The names in the list, with `?` after those of silent agents.
    fn names(registry: &AgentRegistry, tenant: &Tenant, now_ms: i64) -> String {
        let reports = registry.list(std::slice::from_ref(tenant), now_ms).reports;
        let listed = reports.iter().map(|one| one.listed(now_ms));
        listed.map(|one| one.report.name + if one.is_silent { "?" } else { "" }).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn silent_agents_are_marked_and_forgotten() {
        let quotas = Quotas::default();
        let tenant = Tenant::single();
        let registry = AgentRegistry::new(quotas.clone());
        registry.add(&tenant, report("a"), 0).unwrap();
        registry.add(&tenant, report("b"), 9000).unwrap();
        assert_eq!(names(&registry, &tenant, 10_000), "a? b");
        assert_eq!(names(&registry, &Tenant::new("other").unwrap(), 10_000), "");
        assert_eq!(names(&registry, &tenant, SILENCE_MS_MAX), "b?");
        assert_eq!(names(&registry, &tenant, 2 * SILENCE_MS_MAX), "");
        assert_eq!(quotas.charged_bytes(&tenant, ObjectKind::Agent), 0);
    }

    #[test]
    fn at_the_limit_only_silent_agents_of_the_same_tenant_make_room() {
        let registry = AgentRegistry::new(Quotas::fixed(Limits { max_agents_count: 2, ..Limits::default() }));
        let [shop, till] = ["shop", "till"].map(|name| Tenant::new(name).unwrap());
        for (tenant, name, now_ms) in [(&till, "t", 0), (&shop, "a", 1), (&shop, "b", 2), (&shop, "a", 3000)]
        {
            registry.add(tenant, report(name), now_ms).unwrap();
        }
        assert!(registry.add(&shop, report("c"), 3001).unwrap_err().message().contains("max_agents_count"));
        assert_eq!(registry.list(std::slice::from_ref(&shop), 3001).warnings.len(), 1);
        registry.add(&shop, report("c"), 3003).unwrap();
        assert_eq!([&shop, &till].map(|tenant| names(&registry, tenant, 3003)), ["a c", "t?"]);
    }

    #[test]
    fn large_reports_are_limited_by_memory() {
        let quotas = Quotas::new(Limits::default().fixed(), 50_000, Clock::System, Default::default());
        let registry = AgentRegistry::new(quotas.clone());
        let tenant = Tenant::single();
        let large = |name| AgentReport { errors: vec!["x".repeat(10_000)], ..report(name) };
        for name in ["a", "b", "a", "b"] {
            registry.add(&tenant, large(name), 0).unwrap();
        }
        assert!(registry.add(&tenant, large("c"), 0).unwrap_err().message().contains("object_memory"));
        registry.add(&tenant, large("c"), 9000).unwrap();
        registry.add(&tenant, report("b"), 9000).unwrap();
        assert_eq!(names(&registry, &tenant, 9000), "b c");
        assert!((10_000..12_000).contains(&quotas.charged_bytes(&tenant, ObjectKind::Agent)));
    }
}
