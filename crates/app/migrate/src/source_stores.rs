//! The object stores in which Loki or Tempo keeps its data, for imports. All other keys of the file are ignored, also those with
//! which a server would not start.

use crate::{Product, effect, product, public, storage, tree};
use anyhow::{Result, anyhow, bail};
use config::Config;
use config::storage::StorageConfig;
use serde_json::{Value, json};

/// Returns the stores of all schema periods of Loki's `file`, each once.
///
/// # Errors
/// The file names no store, or one that is not supported.
pub fn of_loki(file: &Value) -> Result<Vec<StorageConfig>> {
    let Some(periods) = tree::at(file, "schema_config.configs").and_then(Value::as_array) else {
        bail!("it has no schema_config, so it is not a configuration of Loki");
    };
    let mut stores = Vec::new();
    for period in periods {
        let store = of_period(file, period)?;
        // Loki distributes objects over the buckets of a list.
        for bucket in store.s3.bucketnames.split(',') {
            let mut store = store.clone();
            bucket.trim().clone_into(&mut store.s3.bucketnames);
            if !stores.contains(&store) {
                stores.push(store);
            }
        }
    }
    Ok(stores)
}

fn of_period(file: &Value, period: &Value) -> Result<StorageConfig> {
    let mut part = json!({"schema_config": {"configs": [period]}});
    // Loki takes `common.storage` as the defaults of `storage_config`.
    for (common, own) in [
        ("s3", "aws"),
        ("azure", "azure"),
        ("gcs", "gcs"),
        ("object_store", "object_store"),
        ("filesystem.chunks_directory", "filesystem.directory"),
    ] {
        if let Some(value) = tree::at(file, &format!("common.storage.{common}")) {
            tree::set(&mut part, &format!("storage_config.{own}"), value.clone());
        }
    }
    if let Some(section) = file.get("storage_config").filter(|section| section.is_object()) {
        tree::merge(&mut part, json!({"storage_config": section}));
    }
    // The store decrypts objects without these settings.
    tree::take(&mut part, "storage_config.aws.sse");
    tree::take(&mut part, "storage_config.object_store.s3.sse");
    let mut store = read(&part)?;
    let name = tree::text(period, "object_store").unwrap_or_default();
    let directory = &mut store.filesystem.chunks_directory;
    if let Some(named) = tree::text(file, &format!("storage_config.named_stores.filesystem.{name}.directory"))
    {
        named.clone_into(directory);
    } else if directory.is_empty()
        && let Some(prefix) = tree::text(file, "common.path_prefix")
    {
        *directory = format!("{prefix}/chunks");
    }
    if let Some(prefix) = tree::text(file, "storage_config.object_prefix").filter(|prefix| !prefix.is_empty())
    {
        prefix.clone_into(&mut store.object_store.storage_prefix);
    }
    Ok(store)
}

/// Returns the store of Tempo's `file`.
///
/// # Errors
/// The file names no store, or one that is not supported.
pub fn of_tempo(file: &Value) -> Result<StorageConfig> {
    let Some(trace) = tree::at(file, "storage.trace") else {
        bail!("it has no storage.trace, so it is not a configuration of Tempo");
    };
    let translation = product::translate(Product::Tempo, &json!({"storage": {"trace": trace}}));
    effect::check(&translation.effects)?;
    read(&translation.file)
}

fn read(file: &Value) -> Result<StorageConfig> {
    let mut config = Config::from_value(product::translate(Product::Trefoil, file).file)
        .map_err(|error| anyhow!("invalid {}", public::value_error(&error)))?;
    storage::apply(&mut config, file)?;
    Ok(config.common.storage.clone())
}
