//! Settings whose effect differs from the one that they have in their product, or that their author probably expects. The start,
//! `trefoil check` and `trefoil compose` report the same ones.

use crate::product::Product;
use crate::{limits, number_labels, storage, tree};
use anyhow::Result;
use config::Config;
use serde_json::Value;
use std::path::PathBuf;

/// Returns the warnings about `file`, which has Trefoil's keys and has led to `config`. `rule_files` are paths on this host.
///
/// # Errors
/// A [`crate::RefusedKey`] for a difference that would leave data unprotected.
pub fn of_server(
    product: Product,
    file: &Value,
    config: &Config,
    rule_files: &[PathBuf],
) -> Result<Vec<String>> {
    let mut notes = storage::overridden_stores(config)?;
    notes.extend(limits::unapplied_retention(file));
    match product {
        Product::Loki | Product::Trefoil => notes.extend(retention_of_tables(file, config)),
        Product::Prometheus => notes.extend(number_labels::warnings(config, rule_files)),
        Product::Tempo => notes.extend(azure_emulator(config)),
        Product::Mimir | Product::Alertmanager => {}
    }
    Ok(notes)
}

fn retention_of_tables(file: &Value, config: &Config) -> Option<String> {
    let period = config.limits_config.retention_period;
    let applies = tree::is_true(file, "table_manager.retention_deletes_enabled")
        && tree::at(file, "limits_config.retention_period").is_none()
        && config.compactor.retention_enabled;
    (applies && !period.is_zero()).then(|| {
        format!(
            "table_manager deletes logs after {period} here, although a single Loki 3 ignores that section; remove it to keep \
             them, or set limits_config.retention_period and compactor.retention_enabled instead"
        )
    })
}

fn azure_emulator(config: &Config) -> Option<String> {
    let suffix = &config.common.storage.azure.endpoint_suffix;
    (!suffix.is_empty() && !suffix.starts_with("blob.")).then(|| {
        format!(
            "endpoint_suffix means https://ACCOUNT.{suffix} here, but http://{suffix}/ACCOUNT in Tempo; for that address, set \
             BlobEndpoint in common.storage.azure.connection_string instead"
        )
    })
}
