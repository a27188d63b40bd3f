//! Scrape targets that agents report, and the objects of Kubernetes that this server rejects. Both are kept only in memory.

use base::Result;
use model::Tenant;
use parking_lot::Mutex;
use quota::{Charge, ObjectKind, Quotas};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use wire::targets::{RejectedObject, TargetList, TargetReport};

/// Number of missed reports after which an agent's targets are removed. The following constants bound the resulting time.
const MISSING_REPORTS_MAX: i64 = 3;
const LIFETIME_MS_MIN: i64 = 5000;
const LIFETIME_MS_MAX: i64 = 3_600_000;
/// Time for which lists mention a silent agent or a rejected report.
const WARNING_MS: i64 = 300_000;
/// Time after the start in which agents with the default interval may not have reported yet.
const START_MS: i64 = 30_000;
/// Time between two searches for silent agents.
const SWEEP_MS: u64 = 1000;
/// Memory of a report without entries, and of an entry besides its JSON.
const REPORT_BYTES: usize = 400;
const ENTRY_BYTES: usize = 200;
/// Longest name of an agent in a warning.
const NAME_CHARS_MAX: usize = 253;

/// The newest target report of each agent, by tenant.
#[derive(Debug)]
pub struct TargetRegistry {
    quotas: Quotas,
    start_ms: i64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// This state belongs to [`tenant_state::StateKind::Agents`].
    tenants: HashMap<Tenant, TenantTargets>,
    swept_ms: i64,
}

#[derive(Debug, Default)]
struct TenantTargets {
    /// By agent and instance.
    reports: BTreeMap<(String, String), Entry>,
    /// Time by which all agents should have reported: one interval after the first report to this node.
    complete_ms: i64,
    /// Time and reason of the last rejection.
    rejection: Option<(i64, String)>,
}

#[derive(Debug)]
struct Entry {
    list: Arc<TargetList>,
    expires_ms: i64,
    charge: Charge,
}

impl State {
    fn sweep(&mut self, now_ms: i64) {
        if now_ms.abs_diff(self.swept_ms) < SWEEP_MS {
            return;
        }
        self.swept_ms = now_ms;
        self.tenants.retain(|_, own| {
            own.reports.retain(|_, entry| now_ms < entry.expires_ms + WARNING_MS);
            own.rejection.take_if(|(at_ms, _)| now_ms >= *at_ms + WARNING_MS);
            !own.reports.is_empty() || own.rejection.is_some()
        });
    }
}

impl TargetRegistry {
    /// A registry without targets, in a process that starts at `start_ms`.
    pub fn new(quotas: Quotas, start_ms: i64) -> Self {
        Self { quotas, start_ms, state: Mutex::default() }
    }

    /// Replaces the targets of an agent with a report that had `json_bytes` and came at `now_ms`, in Unix milliseconds.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] or [`base::ErrorKind::Busy`] if there is no room.
    pub fn add(&self, tenant: &Tenant, report: TargetReport, json_bytes: usize, now_ms: i64) -> Result<()> {
        let TargetReport { agent, instance, interval_ms, list } = report;
        let entries = list.pools.len() + list.targets.len() + list.rejected.len() + list.warnings.len();
        let mut state = self.state.lock();
        let key = (agent, instance);
        state.sweep(now_ms);
        let own = state.tenants.entry(tenant.clone()).or_default();
        // Without a current report, the tenant may have just moved to this node, so its agents get one interval to report.
        if own.reports.values().all(|entry| now_ms > entry.expires_ms) {
            own.complete_ms = now_ms + interval_ms.clamp(0, WARNING_MS);
        }
        let known = own.reports.remove(&key);
        if entries == 0 {
            return Ok(());
        }
        let mut charge =
            known.map_or_else(|| self.quotas.charge(tenant, ObjectKind::TargetReport), |entry| entry.charge);
        self.quotas
            .check_count(tenant, ObjectKind::TargetReport, own.reports.len() + 1)
            .and_then(|()| charge.resize((REPORT_BYTES + json_bytes + entries * ENTRY_BYTES) as u64))
            .inspect_err(|error| own.rejection = Some((now_ms, error.to_string())))?;
        let lifetime_ms =
            interval_ms.saturating_mul(MISSING_REPORTS_MAX).clamp(LIFETIME_MS_MIN, LIFETIME_MS_MAX);
        own.reports.insert(key, Entry { list: Arc::new(list), expires_ms: now_ms + lifetime_ms, charge });
        Ok(())
    }

    /// Drops the targets of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        self.state.lock().tenants.remove(tenant);
    }

    /// Returns the current target lists of the agents of `tenant`, followed by one list that holds only
    /// warnings about missing agents.
    pub fn lists(&self, tenant: &Tenant, now_ms: i64) -> Vec<Arc<TargetList>> {
        let mut state = self.state.lock();
        state.sweep(now_ms);
        let unknown = TenantTargets { complete_ms: self.start_ms + START_MS, ..TenantTargets::default() };
        let own = state.tenants.get(tenant).unwrap_or(&unknown);
        let start = (now_ms < own.complete_ms).then(|| {
            "the targets of agents may be missing: this server has only just begun to collect their reports".to_owned()
        });
        let (current, silent): (Vec<_>, Vec<_>) =
            own.reports.iter().partition(|(_, entry)| now_ms <= entry.expires_ms);
        let silence = silent.first().map(|((name, _), _)| {
            let others =
                if silent.len() > 1 { format!(" and {} more", silent.len() - 1) } else { String::new() };
            format!("targets may be missing: the agent {name:.NAME_CHARS_MAX$}{others} stopped reporting")
        });
        let rejection = own
            .rejection
            .iter()
            .map(|(_, reason)| format!("the targets of some agents are missing: {reason}"));
        let warnings =
            TargetList { warnings: rejection.chain(silence).chain(start).collect(), ..TargetList::default() };
        current.into_iter().map(|(_, entry)| entry.list.clone()).chain([Arc::new(warnings)]).collect()
    }
}

/// Kubernetes objects that this server cannot use. Cheap to clone. This state belongs to [`tenant_state::StateKind::ConfiguredState`].
#[derive(Clone, Debug, Default)]
pub struct RejectedObjects(Arc<Mutex<HashMap<Tenant, Vec<RejectedObject>>>>);

impl RejectedObjects {
    /// Replaces the objects of `kind` with these names and reasons.
    pub fn set(&self, tenant: &Tenant, kind: &str, objects: impl Iterator<Item = (String, String)>) {
        let mut tenants = self.0.lock();
        let all = tenants.entry(tenant.clone()).or_default();
        all.retain(|object| object.kind != kind);
        all.extend(objects.map(|(name, reason)| RejectedObject { kind: kind.to_owned(), name, reason }));
    }

    /// The objects of `tenant`.
    pub fn of(&self, tenant: &Tenant) -> Vec<RejectedObject> {
        self.0.lock().get(tenant).cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::Clock;
    use limits::Limits;

    #[test]
    fn lists_say_which_targets_are_missing_and_memory_returns() {
        let quotas = Quotas::new(Limits::default().fixed(), 50_000, Clock::System, Default::default());
        let registry = TargetRegistry::new(quotas.clone(), 0);
        let tenant = Tenant::single();
        let add = |agent: &str| {
            let list = TargetList { targets: vec![Arc::default()], ..TargetList::default() };
            let report =
                TargetReport { agent: agent.to_owned(), instance: String::new(), interval_ms: 10_000, list };
            registry.add(&tenant, report, 20_000, 0).is_ok()
        };
        assert_eq!(["a", "a", "b"].map(add), [true, true, false]);
        let other = Tenant::new("other").unwrap();
        let nothing = [Arc::new(TargetList::default())];
        assert!(registry.lists(&other, 0)[0].warnings[0].contains("only just begun"));
        assert!(registry.lists(&tenant, 9999)[1].warnings[1].contains("only just begun"));
        assert_eq!(registry.lists(&tenant, 10_000)[1].warnings.len(), 1);
        assert_eq!(registry.lists(&other, START_MS), nothing);
        let lists = registry.lists(&tenant, 30_000);
        assert!(lists[0].targets.len() == 1 && lists[1].warnings[0].contains("object_memory"));
        assert!(registry.lists(&tenant, 30_001)[0].warnings[1].ends_with("the agent a stopped reporting"));
        assert_eq!(registry.lists(&tenant, 30_000 + WARNING_MS), nothing);
        assert_eq!(quotas.charged_bytes(&tenant, ObjectKind::TargetReport), 0);
    }
}
