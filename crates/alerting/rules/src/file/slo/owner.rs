//! Keeps SLOs with the same name apart if their owners have different policies. This is needed because a team
//! cannot see which names others use, and an SLO with a wider policy can read the team's series.
//!
//! Stored groups contain only the generated rules of their SLOs, so `separate_by_owner` rewrites these rules.
//! A team's recorded rates get the label `slo_owner`, and the rules that read them get a matcher on it. For
//! the owner id `a1`, `{slo="x"}` becomes `{slo_owner=~"|a1", slo="x"}`. For an unrestricted owner, it
//! becomes `{slo_owner="", slo="x"}`.

use super::{
    BUDGET_LEFT, ERROR_RATE, FAST_ALERT, FAST_RATIO, NO_DATA_ALERT, SLI, SLO, SLOW_ALERT, SLOW_RATIO,
};
use crate::file::{Rule, RuleGroup};
use crate::sli::REQUEST_RATE;
use label_access::Policy;
use template::go::quote;

/// Label of the rates that a restricted owner records, with the id of the owner's selectors.
const OWNER: &str = "slo_owner";

/// Metrics that other rules of an SLO read.
const MEASURES: [&str; 4] = [REQUEST_RATE, ERROR_RATE, FAST_RATIO, SLOW_RATIO];

/// Identifies an error budget in a tenant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BudgetKey<'a> {
    pub slo: &'a str,
    owner: Option<String>,
}

/// The error budgets of the SLOs in `group`, each with the hash of its SLI, which identifies the requests
/// that it counts. Rules of earlier releases have no hash.
pub(crate) fn error_budgets(group: &RuleGroup) -> impl Iterator<Item = (BudgetKey<'_>, Option<&String>)> {
    group.rules.iter().filter(|rule| rule.record == ERROR_RATE).filter_map(|rule| {
        let key = BudgetKey { slo: rule.labels.get("slo")?, owner: group.policy().selectors_id() };
        Some((key, rule.labels.get(SLI)))
    })
}

/// Whether both rules count different requests towards the same error budget.
pub(crate) fn shares_budget(rule: &Rule, other: &Rule) -> bool {
    let is_equal = |label| other.labels.get(label) == rule.labels.get(label);
    rule.record == ERROR_RATE && is_equal(SLO) && is_equal(OWNER) && !is_equal(SLI)
}

/// Returns the expression to evaluate for `rule`, and adds [`OWNER`] to the rates that it records. Rules that do not belong to an
/// SLO are not changed.
pub(crate) fn separate_by_owner(rule: &mut Rule, policy: &Policy) -> String {
    let mut expr = rule.expr.clone();
    if !rule.labels.contains_key("slo") {
        return expr;
    }
    if MEASURES.contains(&rule.name()) {
        rule.labels.extend(policy.selectors_id().map(|id| (OWNER.to_owned(), id)));
    }
    if [BUDGET_LEFT, FAST_RATIO, SLOW_RATIO, FAST_ALERT, SLOW_ALERT, NO_DATA_ALERT].contains(&rule.name()) {
        // Rates that an earlier release recorded for a team have no owner, and are still part of its budget.
        let own = policy.selectors_id().map_or("=\"\"".to_owned(), |id| format!("=~\"|{id}\""));
        for metric in MEASURES {
            expr = expr.replace(&format!("({metric}{{slo=\""), &format!("({metric}{{{OWNER}{own}, slo=\""));
        }
        let any_fast_alert = format!("unless on () ALERTS{{alertname=\"{FAST_ALERT}\"");
        expr = expr.replace(&any_fast_alert, &unless_own_fast_alert(rule, policy));
    }
    expr
}

/// Returns an `unless` clause, without its closing brace, that excludes the fast-burn alert of the SLO of
/// `rule`. That alert has only the labels of `rule` and of the policy. It does not get [`OWNER`], because a
/// new label would make firing alerts notify again.
fn unless_own_fast_alert(rule: &Rule, policy: &Policy) -> String {
    let fixed = policy.fixed_labels().map(|(name, _)| name);
    let names = Vec::from_iter(rule.labels.keys().cloned().chain(fixed).map(|name| quote(&name)));
    let plain = rule.labels.iter().filter(|(name, value)| *name != "severity" && !value.contains("{{"));
    let matchers: String = plain.map(|(name, value)| format!(", {}={}", quote(name), quote(value))).collect();
    format!(
        "unless ignoring (alertname, alertstate, {}) ALERTS{{alertname=\"{FAST_ALERT}\"{matchers}",
        names.join(", ")
    )
}
