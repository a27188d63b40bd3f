//! The integrations of a server, and the alerts that its configuration enables.

use crate::stores::Stores;
use alert_analysis::integration_alerts::{apply_setting, default_group};
use anyhow::{Context as _, Result};
use config::Config;
use integrations::Catalog;
use model::{Signal, Tenant};
use rules::Ruler;
use rules::store::RuleStore;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// Time between two checks for new metrics and rules. It is shorter than the default rule interval, so that
/// an alert ends before the stored rule that replaces it can fire.
const INTERVAL: Duration = Duration::from_secs(30);

/// Delay before the first check. Rule files, objects and stored rules are read during it.
const FIRST_DELAY: Duration = Duration::from_secs(5);

/// Reads the integrations that `config` names.
///
/// # Errors
/// An invalid file, and an unknown name in `integrations.enable_alerts`.
pub fn open_catalog(config: &Config) -> Result<Catalog> {
    let catalog = Catalog::open(&config.integrations).context("cannot load the integrations")?;
    for integration in catalog.of_operator() {
        let directory = &config.integrations.directory;
        let name = &integration.name;
        default_group(integration).with_context(|| format!("invalid alerts in {directory}/{name}.yaml"))?;
    }
    Ok(catalog)
}

/// Keeps the groups of `integrations.enable_alerts` up to date. Never returns.
pub async fn follow(ruler: Arc<Ruler>, catalog: Catalog, store: Option<Arc<RuleStore>>, stores: Stores) {
    tokio::time::sleep(FIRST_DELAY).await;
    loop {
        // Before the stored rules are read, it is not known which alerts they replace.
        if store.as_ref().is_none_or(|store| store.is_read()) {
            apply_to_all(&ruler, &catalog, &stores).await;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// All nodes must derive the same groups, so only the tenants that all nodes know are used.
async fn apply_to_all(ruler: &Arc<Ruler>, catalog: &Catalog, stores: &Stores) {
    let shared = stores.shared();
    let mut tenants =
        BTreeSet::from_iter(Signal::ALL.into_iter().flat_map(|signal| shared[signal].tenants_with_blocks()));
    tenants.extend(ruler.tenants().into_iter().chain([Tenant::single()]));
    let mut failures = Vec::new();
    for tenant in tenants {
        failures.extend(apply_setting(ruler, catalog, &tenant).await.err().map(|error| (tenant, error)));
    }
    ruler.set_loaded(rules::group::GroupSource::Integrations, failures.is_empty());
    if let Some((tenant, error)) = failures.first() {
        let tenants = failures.len();
        tracing::warn!(%error, %tenant, tenants, "cannot look for new integrations; the enabled alerts stay as they are");
    }
}
