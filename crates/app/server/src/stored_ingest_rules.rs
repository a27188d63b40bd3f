//! The stored ingest rules in this process.

use crate::cluster::ClusterNode;
use anyhow::Result;
use api::context::Core;
use bucket::Bucket;
use ingest_rules::stored::IngestRuleStore;
use ingest_rules::{HashKey, TenantRules};
use std::sync::Arc;
use tenant_state::{Documents, StateKind};

/// Starts following the stored ingest rules. Returns their store, and the combined rules that apply to
/// pushes.
///
/// # Errors
/// Errors of [`IngestRuleStore::new`].
pub fn start(
    core: &Core,
    bucket: &Bucket,
    node: &ClusterNode,
) -> Result<(Arc<IngestRuleStore>, Arc<TenantRules>)> {
    let Core { config, registry, quotas, .. } = core;
    let store = Arc::new(IngestRuleStore::new(
        Documents::open(bucket, StateKind::IngestRules),
        quotas.clone(),
        core.clock.clone(),
    ));
    let followed = store.clone();
    base::task::spawn_restarting("ingest_rule_store", move || followed.clone().run());
    let rules = TenantRules::new(HashKey::of_config(config), Some(store.clone()), registry.clone());
    Ok((store, node.share_line_times(rules, config, &core.clock)))
}
