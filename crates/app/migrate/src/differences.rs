//! Finds settings that behave differently than in their original product, or than their author probably expects. Startup, `trefoil check`,
//! `trefoil compose` and the chart translation all report the same differences.

use crate::product::{self, Product, SPAN_PROCESSORS};
use crate::{number_labels, prerequisites, storage, tree};
use anyhow::Result;
use config::Config;
use serde_json::Value;
use std::path::{Path, PathBuf};

/// Keys for which a server that runs from a Tempo file does not get Tempo's default, each with its warning.
const DEFAULTS_OF_TEMPO: [(&str, &str); 2] = [
    (
        SPAN_PROCESSORS,
        "span metrics are on, although Tempo generates none with this file; if a collector generates them, calls count twice unless \
         you set overrides.defaults.metrics_generator.processors to []",
    ),
    (
        "limits_config.block_retention",
        "traces are kept forever, not for Tempo's default of 14 days; set compactor.compaction.block_retention to delete older ones",
    ),
];

/// Returns the warnings about `file`, which has Trefoil's keys and from which `config` was read. `rules` has
/// the name and the text of each rule file or expression.
///
/// # Errors
/// A [`crate::RefusedKey`] for a difference that would leave data unprotected.
pub fn of_server(
    product: Product,
    file: &Value,
    config: &Config,
    runtime: &Value,
    rules: &[(String, String)],
) -> Result<Vec<String>> {
    check_retention_of_single_tenant(config, runtime)?;
    let mut notes = storage::overridden_stores(config)?;
    let unmet = prerequisites::unmet(&product::translate(Product::Trefoil, file).file, runtime);
    notes.extend(unmet.iter().map(|(key, reason)| format!("{key}: {reason}")));
    match product {
        Product::Loki | Product::Trefoil => notes.extend(retention_of_tables(file, config)),
        Product::Prometheus => notes.extend(number_labels::warnings(config, rules)),
        Product::Tempo => {
            let unset = DEFAULTS_OF_TEMPO.into_iter().filter(|(key, _)| tree::at(file, key).is_none());
            notes.extend(unset.map(|(_, warning)| warning.to_owned()).chain(azure_emulator(config)));
        }
        Product::Mimir | Product::Alertmanager => {}
    }
    Ok(notes)
}

/// The names and texts of rule `files`. The ruler reports those that cannot be read.
pub fn read_rules(files: impl IntoIterator<Item = PathBuf>) -> Vec<(String, String)> {
    files
        .into_iter()
        .filter_map(|path| Some((path.display().to_string(), base::text_file::read(&path).ok()?)))
        .collect()
}

/// The keys of the runtime files of `config`, which `locate` finds on this host. The server reports those that cannot be read.
pub fn read_runtime_files(config: &Config, locate: &dyn Fn(&Path) -> Option<PathBuf>) -> Value {
    let mut keys = Value::Null;
    let paths = config.runtime_config.file.split(',').filter_map(|name| locate(name.trim().as_ref()));
    // A pipe can be read only once.
    for path in paths.filter(|path| path.is_file()) {
        tree::merge(&mut keys, crate::read_yaml(&path, false).unwrap_or_default());
    }
    keys
}

/// Checks the retention overrides that Tempo and Mimir apply to all data when multi-tenancy is off. Ignoring these overrides could delete
/// data early.
fn check_retention_of_single_tenant(config: &Config, runtime: &Value) -> Result<()> {
    let overrides = &runtime["overrides"];
    if !config.has_default_tenant() || !config.compactor.retention_enabled || overrides.get("fake").is_some()
    {
        return Ok(());
    }
    let has_retention =
        |name: &&str| tree::paths(&overrides[*name]).iter().any(|key| key.contains("retention"));
    let Some(name) = ["single-tenant", "anonymous"].into_iter().find(has_retention) else { return Ok(()) };
    let reason = "without auth_enabled, data belongs to the tenant `fake`, so this retention would not apply; rename the tenant to `fake`";
    Err(crate::RefusedKey::error(format!("overrides.{name}"), reason))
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
