//! The groups that `integrations.enable_alerts` stands for. Each ruler derives them for itself, as it does with rule files, so
//! nothing is stored and they end with the setting.

use super::{AlertState, ExistingRules, rule};
use base::Result;
use integrations::{Catalog, Integration, Recogniser, StoredNames};
use model::{Completeness, Tenant};
use policy::Policy;
use rules::file::RuleGroup;
use rules::group::{GroupKey, Origin, SETTING_NAMESPACE};
use rules::ruler::Ruler;
use std::sync::Arc;

/// Gives `ruler` the enabled alerts of the integrations that `tenant` has metrics of, except those that its other rules cover.
///
/// # Errors
/// Errors of the store, also if data may be missing. The groups then stay as they are.
pub async fn apply_setting(ruler: &Arc<Ruler>, catalog: &Catalog, tenant: &Tenant) -> Result<()> {
    let (engines, limits) = (ruler.engines(), ruler.engines().limits_of(tenant));
    let recogniser = Recogniser {
        store: engines.stores().metrics.clone(),
        tenant: tenant.clone(),
        memory: engines.budget(&limits),
        limits,
        now_ns: engines.clock().now_ns(),
        completeness: Completeness::REQUIRED,
    };
    let mut enabled = Vec::new();
    for integration in recogniser.recognised(catalog).await? {
        if catalog.enables_alerts_of(integration) && !integration.alerts.is_empty() {
            enabled.push((integration.name.clone(), recogniser.stored_names(integration).await?));
        }
    }
    let (ruler, catalog, tenant) = (ruler.clone(), catalog.clone(), tenant.clone());
    task::run_blocking(move || {
        let (groups, policy) = (ruler.groups(&tenant), Policy::unrestricted());
        let existing = ExistingRules::new(&groups, &policy);
        let wanted = enabled.into_iter().filter_map(|(name, names)| {
            let group = uncovered_alerts(&tenant, catalog.get(&name)?, &names, &existing);
            let namespace = SETTING_NAMESPACE.to_owned();
            let key = GroupKey { tenant: tenant.clone(), origin: Origin::File, namespace, name };
            (!group.rules.is_empty()).then_some((key, group))
        });
        ruler.set_groups(|key| key.is_of_integration_setting() && key.tenant == tenant, wanted.collect());
    })
    .await;
    Ok(())
}

fn uncovered_alerts(
    tenant: &Tenant,
    integration: &Integration,
    names: &StoredNames,
    existing: &ExistingRules<'_>,
) -> RuleGroup {
    let mut covered = Vec::new();
    let alerts = integration.alerts.iter().filter(|alert| match existing.state(integration, alert) {
        AlertState::Offered | AlertState::EnabledBySetting(_) => true,
        AlertState::Enabled(_) => false,
        AlertState::Covered(other) => {
            if existing.rule_of_setting(integration, alert).is_some() {
                tracing::warn!(%tenant, alert = alert.name, rule = other.alert, "an alert of integrations.enable_alerts ends, because a new rule watches the same metrics; enable it in the UI to keep both");
            }
            covered.push((alert.name.clone(), other.alert.clone()));
            false
        }
    });
    let rules: Vec<_> = alerts.map(|alert| rule(alert, None, names)).collect();
    // This runs every 30 seconds, so the alerts that are left out are logged only when their group begins.
    let has_group =
        integration.alerts.iter().any(|alert| existing.rule_of_setting(integration, alert).is_some());
    if !has_group && !rules.is_empty() {
        for (alert, covering) in covered {
            tracing::info!(%tenant, %alert, rule = %covering, "integrations.enable_alerts leaves out an alert, because a rule watches the same metrics; enable it in the UI to have both");
        }
    }
    RuleGroup { name: integration.name.clone(), rules, ..RuleGroup::default() }
}
