//! The object stores in which Loki, Mimir or Tempo keeps its data, for imports. All other keys of the file are ignored, also those with
//! which a server would not start.

use crate::{Product, effect, product, public, storage, tree};
use anyhow::{Result, anyhow, bail};
use config::Config;
use config::storage::StorageConfig;
use serde_json::{Value, json};
use std::path::Path;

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

/// Returns the store of one schema `period`. It builds a minimal Loki file with only that period and the
/// storage sections of `file`, and reads it as the server would.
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

/// Returns the store in which the ruler of Loki's `file` keeps the rules of its API; `None` if the file names no object store for it.
///
/// # Errors
/// The store is not supported.
pub fn of_loki_rules(file: &Value) -> Result<Option<StorageConfig>> {
    let text = |path: &str| tree::text(file, path).filter(|text| !text.is_empty());
    let is_common =
        |kind: &&str| tree::at(file, &format!("common.storage.{kind}")).is_some_and(tree::is_section);
    let (kind, own) = if tree::at(file, "storage_config.use_thanos_objstore") == Some(&true.into()) {
        let section = json!({"use_thanos_objstore": true, "object_store": file["ruler_storage"]});
        (text("ruler_storage.backend"), section)
    } else {
        let of = |kind: &str| {
            tree::at(file, &format!("ruler.storage.{kind}")).cloned().unwrap_or_else(tree::empty)
        };
        let section = json!({"aws": of("s3"), "azure": of("azure"), "gcs": of("gcs")});
        (text("ruler.storage.type").or_else(|| ["s3", "azure", "gcs"].into_iter().find(is_common)), section)
    };
    let Some(kind) = kind.filter(|kind| *kind != "local") else { return Ok(None) };
    let part = json!({"common": {"storage": file["common"]["storage"]}, "storage_config": own});
    of_period(&part, &json!({"object_store": kind})).map(Some)
}

/// Returns the ruler store and the Alertmanager store that Mimir's `file` configures, without duplicates.
///
/// # Errors
/// A store is not supported, or there is none.
pub fn of_mimir_objects(file: &Value) -> Result<Vec<StorageConfig>> {
    let mut stores = Vec::new();
    let mut absent = Vec::new();
    for (section, directory) in [("ruler_storage", "ruler"), ("alertmanager_storage", "alertmanager")] {
        let mut keys = json!({"backend": "filesystem", "filesystem": {"dir": directory}});
        for part in ["common.storage", section].into_iter().filter_map(|path| tree::at(file, path)) {
            tree::merge(&mut keys, if part.is_object() { part.clone() } else { tree::empty() });
        }
        let backend = tree::text(&keys, "backend").unwrap_or_default().to_owned();
        let directory = tree::text(&keys, "filesystem.dir").unwrap_or_default();
        // Mimir creates a directory only for a component that has stored something.
        if backend == "local" || backend == "filesystem" && !Path::new(directory).is_dir() {
            absent.push(if backend == "local" {
                format!("{section} has local files")
            } else {
                format!("{directory} is missing")
            });
            continue;
        }
        // The store decrypts objects without these settings.
        tree::take(&mut keys, "s3.sse");
        let mut own = json!({"backend": backend, &backend: keys[&backend]});
        if let Some(prefix) = keys.get("storage_prefix") {
            own["storage_prefix"] = prefix.clone();
        }
        let translation = product::translate(Product::Mimir, &json!({"blocks_storage": own}));
        effect::check(&translation.effects)?;
        let store = read(&translation.file)?;
        if !stores.contains(&store) {
            stores.push(store);
        }
    }
    if stores.is_empty() {
        bail!("it leads to no stored rules or receivers: {}", absent.join(", and "));
    }
    Ok(stores)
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

#[cfg(test)]
mod tests {
    use super::*;

    fn place(store: &StorageConfig) -> String {
        let StorageConfig { s3, gcs, object_store, .. } = store;
        format!("{}{} {} {}", s3.bucketnames, gcs.bucket_name, s3.region, object_store.storage_prefix)
            .trim()
            .to_owned()
    }

    #[test]
    fn rules_are_in_the_common_store_unless_their_section_names_another() {
        let common = "common: {storage: {s3: {bucketnames: logs, region: eu}}}";
        let thanos = "common: {storage: {object_store: {s3: {bucket_name: logs, region: eu}}}}, \
                      storage_config: {use_thanos_objstore: true}";
        for (text, expected) in [
            (format!("{{{common}}}"), Some("logs eu")),
            (
                format!("{{{common}, ruler: {{storage: {{type: s3, s3: {{bucketnames: rules}}}}}}}}"),
                Some("rules eu"),
            ),
            ("ruler: {storage: {type: gcs, gcs: {bucket_name: rules}}}".to_owned(), Some("rules")),
            (format!("{{{common}, ruler: {{storage: {{type: local}}}}}}"), None),
            (
                format!("{{{thanos}, ruler_storage: {{backend: s3, s3: {{bucket_name: rules}}}}}}"),
                Some("rules eu"),
            ),
        ] {
            let store = of_loki_rules(&config::yaml::parse(&text).unwrap()).unwrap();
            assert_eq!(store.as_ref().map(place).as_deref(), expected, "{text}");
        }
        let common = "common: {storage: {backend: s3, s3: {bucket_name: all, region: eu}}}";
        for (sections, expected) in [
            ("blocks_storage: {storage_prefix: blocks}", &["all eu"][..]),
            (
                "ruler_storage: {s3: {bucket_name: rules}}, alertmanager_storage: {storage_prefix: am}",
                &["rules eu", "all eu am"],
            ),
            ("ruler_storage: {backend: local}", &["all eu"]),
        ] {
            let stores =
                of_mimir_objects(&config::yaml::parse(&format!("{{{common}, {sections}}}")).unwrap())
                    .unwrap();
            assert_eq!(Vec::from_iter(stores.iter().map(place)), expected, "{sections}");
        }
    }
}
