//! The limits on the groups that a tenant sends to the API. They reject only growth, so a tenant beyond a limit can still replace
//! a group with one that is no larger.

use super::document::StoredGroup;
use super::index::Totals;
use crate::file::{GroupSize, error_budgets};
use crate::group::Group;
use base::unit::Period;
use base::{Error, Result};
use limits::Limits;
use model::Tenant;
use quota::{Charge, Limit, ObjectKind, Quotas, limit};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of keys and values in a group's YAML. The parser reads no more than 250,000, and SLOs
/// expand to many more than the request has.
const YAML_NODES_MAX: Limit = Limit::fixed(240_000);

/// The limits for a change of one group.
pub(super) struct Admission<'a> {
    pub quotas: &'a Quotas,
    pub limits: Arc<Limits>,
    pub tenant: &'a Tenant,
    pub namespace: &'a str,
    pub totals: Totals,
    /// The group that is replaced.
    pub old: Option<Arc<StoredGroup>>,
}

impl Admission<'_> {
    fn old_size(&self) -> GroupSize {
        self.old.as_ref().map(|old| old.size).unwrap_or_default()
    }

    /// Checks the numbers of groups, rules and SLOs for a group of `size`.
    pub fn check_counts(&self, size: GroupSize) -> Result<()> {
        let limits = &self.limits;
        let old = self.old_size();
        if size.slos > old.slos {
            let slos = self.totals.slos - old.slos + size.slos;
            self.check(limit!(limits.ruler_max_slos_per_tenant), slos as u64, "the number of SLOs")?;
        }
        if size.rules > old.rules {
            let limit = self
                .of_namespace(
                    &limits.ruler_max_rules_per_rule_group_by_namespace,
                    "ruler_max_rules_per_rule_group_by_namespace",
                )
                .unwrap_or(limit!(limits.ruler_max_rules_per_rule_group));
            self.check_as_loki(limit, size.rules, "rules per rule group", "split the group")?;
            let rules = self.totals.rules - old.rules + size.rules;
            self.check(limit!(limits.ruler_max_rules_per_tenant), rules as u64, "the number of rules")?;
        }
        if self.old.is_none() {
            // The limit of a namespace is compared with the groups of all namespaces, as in Mimir.
            let limit = self
                .of_namespace(
                    &limits.ruler_max_rule_groups_per_tenant_by_namespace,
                    "ruler_max_rule_groups_per_tenant_by_namespace",
                )
                .unwrap_or(limit!(limits.ruler_max_rule_groups_per_tenant));
            self.check_as_loki(limit, self.totals.groups + 1, "rule groups", "delete or merge groups")?;
        }
        Ok(())
    }

    /// Checks the interval of a group that has its own.
    pub fn check_interval(&self, interval: Option<Period>) -> Result<()> {
        const SETTING: &str = "ruler_min_rule_evaluation_interval";
        let limit = self.limits.ruler_min_rule_evaluation_interval;
        let old = self.old.as_ref().and_then(|old| old.group.definition.interval);
        let is_too_short = |interval: &Period| *interval < limit && old.is_none_or(|old| *interval < old);
        let Some(interval) = interval.filter(is_too_short) else { return Ok(()) };
        self.quotas.count_refusal(self.tenant, ObjectKind::RuleGroup, SETTING);
        Err(Error::limit(format!(
            "the interval of the group is {interval}, but the minimum is {limit}; use a longer one, or lower {SETTING} for this tenant"
        )))
    }

    /// Reserves the memory for a group of `size`.
    pub fn charge(&self, size: GroupSize) -> Result<Charge> {
        self.check(YAML_NODES_MAX, size.yaml_nodes, "the number of YAML keys and values in the group")?;
        // The memory of the replaced group counts as free, unless its own predecessor is still alive. Otherwise replacements
        // could pile up behind a slow evaluation.
        let is_settled = self.old.as_ref().is_some_and(|old| old.replaced.strong_count() == 0);
        let freed_bytes = if is_settled { self.old_size().bytes } else { 0 };
        let mut charge = self.quotas.charge(self.tenant, ObjectKind::RuleGroup);
        // Only the growth is checked against the limit, but the whole size is charged.
        charge.resize(size.bytes.saturating_sub(freed_bytes))?;
        charge.set(size.bytes);
        Ok(charge)
    }

    fn of_namespace(&self, limits: &BTreeMap<String, usize>, setting: &'static str) -> Option<Limit> {
        limits.get(self.namespace).map(|value| Limit { setting, value: *value as u64 })
    }

    fn check(&self, limit: Limit, value: u64, subject: &str) -> Result<()> {
        self.quotas.check(self.tenant, ObjectKind::RuleGroup, limit, value, subject)
    }

    /// Checks a limit. The error begins with the same words as in Loki and Mimir, because clients search for
    /// them.
    fn check_as_loki(&self, limit: Limit, actual: usize, subject: &str, advice: &str) -> Result<()> {
        let Limit { setting, value } = limit;
        self.check(limit, actual as u64, subject).map_err(|_| {
            Error::limit(format!(
                "per-user {subject} limit (limit: {value} actual: {actual}) exceeded; {advice}, or raise {setting} for this tenant"
            ))
        })
    }
}

/// Rejects a new SLO of `group` that would count different requests towards the error budget of an `existing`
/// SLO. An identical SLO is accepted, because tools move an SLO by creating its new group first.
pub(super) fn check_slo_names(group: &Group, existing: &[Arc<Group>]) -> Result<()> {
    let mut new = BTreeMap::from_iter(error_budgets(&group.definition));
    let replaced = existing.iter().filter(|old| old.key == group.key);
    for (key, _) in replaced.flat_map(|old| error_budgets(&old.definition)) {
        new.remove(&key);
    }
    let mut budgets = existing.iter().flat_map(|other| error_budgets(&other.definition));
    match budgets.find(|(key, sli)| new.get(key).is_some_and(|own| own != sli)) {
        Some((key, _)) => Err(Error::invalid(format!(
            "another group has an SLO named {:?}, and both would share one error budget; set another name",
            key.slo
        ))),
        None => Ok(()),
    }
}
