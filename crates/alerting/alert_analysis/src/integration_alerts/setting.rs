//! The groups that `integrations.enable_alerts` stands for. Each ruler derives them for itself, as it does with rule files, so
//! nothing is stored and they end with the setting.

use super::{AlertState, ExistingRules, rule};
use base::Result;
use integrations::{Catalog, Integration, Recogniser, StoredNames};
use label_access::Policy;
use model::{Completeness, Tenant};
use rules::file::RuleGroup;
use rules::group::{GroupKey, Origin, SETTING_NAMESPACE};
use rules::ruler::Ruler;
use std::sync::Arc;

/// Gives `ruler` the enabled alerts of the integrations that `tenant` has metrics of, except those that a client has stored.
///
/// # Errors
/// Errors of the store, also if data may be missing. The groups then stay as they are.
pub async fn apply_setting(ruler: &Arc<Ruler>, catalog: &Catalog, tenant: &Tenant) -> Result<()> {
    let engines = ruler.engines();
    let limits = ruler.engines().limits_of(tenant);
    let recogniser = Recogniser {
        stores: engines.stores().clone(),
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
    let ruler = ruler.clone();
    let catalog = catalog.clone();
    let tenant = tenant.clone();
    base::task::run_blocking(move || {
        let groups = ruler.groups(&tenant);
        let policy = Policy::unrestricted();
        let existing = ExistingRules::new(&groups, &policy);
        let wanted = enabled.into_iter().filter_map(|(name, names)| {
            let group = group_of_setting(&tenant, catalog.get(&name)?, &names, &existing);
            let key = GroupKey::new(&tenant, Origin::File, SETTING_NAMESPACE, &name);
            (!group.rules.is_empty()).then_some((key, group))
        });
        ruler.set_groups(|key| key.is_of_integration_setting() && key.tenant == tenant, wanted.collect());
    })
    .await;
    Ok(())
}

fn group_of_setting(
    tenant: &Tenant,
    integration: &Integration,
    names: &StoredNames,
    existing: &ExistingRules<'_>,
) -> RuleGroup {
    let alerts = integration.alerts.iter().filter(|alert| match existing.state(integration, alert) {
        AlertState::Enabled(_) | AlertState::Edited(_) => false,
        AlertState::EnabledBySetting(_) => true,
        AlertState::Offered => {
            if let Some(similar) = existing.similar_rule(alert) {
                tracing::warn!(
                    %tenant, alert = alert.name, rule = similar.alert,
                    "integrations.enable_alerts enables an alert that is similar to a rule; \
                     silence one of them if both report the same problem"
                );
            }
            true
        }
    });
    let rules = alerts.map(|alert| rule(alert, None, names)).collect();
    RuleGroup { name: integration.name.clone(), rules, ..RuleGroup::default() }
}
