//! The alerts of integrations as rules, and their state among the rules of a tenant. `docs/internals/design/alerts.md#integrations` has the reasons.

mod setting;

pub use setting::apply_setting;

use base::Result;
use integrations::coverage::{Recordings, WatchedMetrics};
use integrations::file::Alert;
use integrations::{Integration, StoredNames};
use label_access::Policy;
use model::Tenant;
use rules::expression::Syntax;
use rules::file::{Rule, RuleGroup, parse_group, to_yaml};
use rules::group::{Group, GroupKey, Origin, ParsedRule};
use std::sync::Arc;

/// Namespace of the alerts that clients have enabled.
pub const NAMESPACE: &str = "integrations";

/// The rule for `alert`. Without a `threshold` the default applies.
pub fn rule(alert: &Alert, threshold: Option<f64>, names: &StoredNames) -> Rule {
    let annotations = [("summary", &alert.summary), ("description", &alert.description)];
    let annotations = annotations.into_iter().filter(|(_, template)| !template.is_empty());
    Rule {
        alert: alert.name.clone(),
        expr: alert.expression(threshold, names),
        hold: alert.pending_period,
        keep_firing_for: alert.keep_firing_for,
        labels: alert
            .labels
            .clone()
            .into_iter()
            .chain([("severity".to_owned(), alert.severity.clone())])
            .collect(),
        annotations: annotations
            .map(|(name, text)| (name.to_owned(), alert.text(text.trim(), threshold)))
            .chain(alert.annotations.clone())
            .collect(),
        ..Rule::default()
    }
}

/// Returns a rule group with all alerts of `integration` at their default thresholds. It is validated like a
/// group that a client posts.
///
/// # Errors
/// [`base::ErrorKind::Invalid`], as for a template that cannot be parsed.
pub fn default_group(integration: &Integration) -> Result<RuleGroup> {
    let rules = integration.alerts.iter().map(|alert| rule(alert, None, &StoredNames::default())).collect();
    let group = RuleGroup { name: integration.name.clone(), rules, ..RuleGroup::default() };
    if group.rules.is_empty() { Ok(group) } else { parse_group(&to_yaml(&group)?) }
}

/// Runs the tests of `integration` on its alerts with their default thresholds, and returns the failures.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a malformed test or alert.
pub async fn run_tests(integration: &Integration, pool: &base::Pool) -> Result<Vec<String>> {
    rules::unit_test::run_on_group(default_group(integration)?, &integration.tests, pool).await
}

/// The stored group with the alerts of `integration` that callers with `policy` enable. Each team has its own, because a group reads
/// only the data of its owner.
pub fn group_key(tenant: &Tenant, integration: &Integration, policy: &Policy) -> GroupKey {
    let name = match policy.selectors_id() {
        Some(id) => format!("{}-{id}", integration.name),
        None => integration.name.clone(),
    };
    GroupKey { tenant: tenant.clone(), origin: Origin::PrometheusApi, namespace: NAMESPACE.to_owned(), name }
}

/// The state of an alert among the rules of a tenant.
#[derive(Debug, PartialEq)]
pub enum AlertState<'a> {
    /// The integration offers the alert, but it is not enabled.
    Offered,
    /// A client has enabled it, as this rule.
    Enabled(&'a Rule),
    /// `integrations.enable_alerts` has enabled it, as this rule.
    EnabledBySetting(&'a Rule),
    /// A client has enabled it as this rule, which now has another expression than the integration.
    Edited(&'a Rule),
}

/// The rules of a tenant that watch all data of one policy.
pub struct ExistingRules<'a> {
    policy: &'a Policy,
    /// The alerting rules of integrations.
    of_integrations: Vec<(&'a GroupKey, &'a Rule)>,
    of_users: Vec<(&'a Rule, WatchedMetrics)>,
}

impl<'a> ExistingRules<'a> {
    /// Analyses the expressions of `groups`, which takes long for many rules. A group counts only if it reads
    /// its own tenant, and is either unrestricted or has the same selectors as `policy`.
    pub fn new(groups: &'a [Arc<Group>], policy: &'a Policy) -> Self {
        let watches_all = |group: &&Arc<Group>| {
            let owner = group.definition.policy();
            group.source_tenants.contains(&group.key.tenant)
                && (owner.selectors().is_empty() || owner.selectors() == policy.selectors())
        };
        let rules = groups.iter().filter(watches_all).flat_map(|group| {
            let rules = group.rules.iter().zip(&group.definition.rules);
            rules.map(|(parsed, written)| (&group.key, parsed, written))
        });
        let (alerts, records): (Vec<_>, Vec<_>) = rules.partition(|(_, _, rule)| rule.is_alert());
        let mut recordings = Recordings::new();
        for (_, parsed, rule) in records {
            recordings.entry(&rule.record).or_default().extend(promql_of(parsed));
        }
        let mut existing = Self { policy, of_integrations: Vec::new(), of_users: Vec::new() };
        for (key, parsed, rule) in alerts {
            if key.is_of_integration_setting()
                || (key.origin, &*key.namespace) == (Origin::PrometheusApi, NAMESPACE)
            {
                existing.of_integrations.push((key, rule));
            } else if !parsed.is_paused {
                let watched = promql_of(parsed).map(|expr| WatchedMetrics::by_expression(expr, &recordings));
                existing.of_users.push((rule, watched.unwrap_or_default()));
            }
        }
        existing
    }

    /// Whether and how `alert` of `integration` is enabled. A rule that a client has stored takes precedence
    /// over the setting.
    pub fn state(&self, integration: &Integration, alert: &Alert) -> AlertState<'a> {
        let is_own = |(key, rule): &&(&GroupKey, &Rule)| {
            rule.alert == alert.name && **key == group_key(&key.tenant, integration, self.policy)
        };
        if let Some(&(_, rule)) = self.of_integrations.iter().find(is_own) {
            // A different expression means that the user has edited it, so a new threshold must not overwrite
            // it.
            return if alert.has_expression(&rule.expr) {
                AlertState::Enabled(rule)
            } else {
                AlertState::Edited(rule)
            };
        }
        let of_setting = self.of_integrations.iter().find(|(key, rule)| {
            key.is_of_integration_setting() && key.name == integration.name && rule.alert == alert.name
        });
        of_setting.map_or(AlertState::Offered, |&(_, rule)| AlertState::EnabledBySetting(rule))
    }

    /// A rule of the user with the name of `alert`, or about the same metric. It is shown as a suggestion, and decides nothing.
    pub fn similar_rule(&self, alert: &Alert) -> Option<&'a Rule> {
        let watched = WatchedMetrics::by_alert(alert);
        let mut rules = self.of_users.iter();
        rules.find(|(rule, other)| rule.alert == alert.name || watched.overlaps(other)).map(|(rule, _)| *rule)
    }
}

fn promql_of(rule: &ParsedRule) -> Option<&query::promql::parse::ast::Expr> {
    match &rule.expression.syntax {
        Syntax::PromQl(expr) => Some(expr),
        _ => None,
    }
}
