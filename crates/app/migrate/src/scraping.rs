//! Prepares the sections that Trefoil shares with Prometheus: `scrape_configs` and `alerting`. Prometheus resolves file paths relative to
//! its configuration file.

use crate::effect::RefusedKey;
use crate::{product, read_yaml, tree};
use anyhow::{Result, bail};
use config::scrape::{GlobalConfig, ScrapeConfig};
use config::yaml::ToTree;
use model::path_pattern::matching_files;
use serde_json::{Value, json};
use std::path::Path;

/// Sections in which addresses are discovered.
const SECTIONS: [&str; 2] = ["scrape_configs", "alerting"];

/// Keys that name files, besides those that end with `_file`.
const FILES: [&str; 3] = ["files", "rule_files", "scrape_config_files"];

/// Adds the jobs in `scrape_config_files` to `scrape_configs`.
///
/// # Errors
/// A file that cannot be read, and a [`RefusedKey`] for discovery that does not exist here.
pub fn prepare(file: &mut Value) -> Result<()> {
    let Some(sections) = file.as_object_mut() else { return Ok(()) };
    let patterns = sections.get("scrape_config_files").and_then(Value::as_array).cloned().unwrap_or_default();
    let mut jobs = Vec::new();
    for pattern in patterns.iter().filter_map(Value::as_str) {
        for path in matching_files(pattern)? {
            jobs.extend(jobs_in(&path)?);
        }
    }
    if !jobs.is_empty() {
        let own = sections.entry("scrape_configs").or_insert_with(|| Value::Array(Vec::new()));
        match own {
            Value::Array(own) => own.append(&mut jobs),
            Value::Null => *own = Value::Array(jobs),
            _ => bail!("scrape_configs must be a list"),
        }
    }
    for name in SECTIONS {
        if let Some(section) = sections.get(name) {
            refuse_discovery(name, section)?;
        }
    }
    Ok(())
}

/// The jobs in a file of `scrape_config_files`.
fn jobs_in(path: &Path) -> Result<Vec<Value>> {
    let mut file = read_yaml(path, false)?;
    resolve_paths(&mut file, path.parent().unwrap_or(Path::new("")));
    let unknown = file.as_object().into_iter().flatten().find(|(key, _)| *key != "scrape_configs");
    if let Some((key, _)) = unknown {
        bail!("{}: unknown key {key:?}; only scrape_configs may stand there", path.display());
    }
    match file.get_mut("scrape_configs").map(Value::take) {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(Value::Array(jobs)) => Ok(jobs),
        Some(_) => bail!("{}: scrape_configs must be a list", path.display()),
    }
}

/// Rejects service discovery that Trefoil does not support, because its targets would silently be missing.
fn refuse_discovery(path: &str, section: &Value) -> Result<()> {
    match section {
        Value::Object(keys) => {
            for (key, value) in keys {
                let path = format!("{path}.{key}");
                if let Some(kind) = key.strip_suffix("_sd_configs")
                    && !ScrapeConfig::SETTINGS.iter().any(|setting| setting.name == key)
                {
                    let reason = format!(
                        "Trefoil does not discover targets in {kind}; let a program write them to a file for \
                         file_sd_configs, or answer http_sd_configs"
                    );
                    return Err(RefusedKey::error(path, reason));
                }
                refuse_discovery(&path, value)?;
            }
            Ok(())
        }
        Value::Array(items) => items
            .iter()
            .enumerate()
            .try_for_each(|(at, item)| refuse_discovery(&format!("{path}[{at}]"), item)),
        _ => Ok(()),
    }
}

/// Resolves the relative paths in a Prometheus file against `directory`, which contains that file. Labels and
/// URL parameters are skipped, even if their names end with `_file`.
pub fn resolve_paths(value: &mut Value, directory: &Path) {
    let resolve = |path: &mut Value| {
        if let Some(text) = path.as_str().filter(|text| !text.is_empty()) {
            *path = directory.join(text).to_string_lossy().into_owned().into();
        }
    };
    match value {
        Value::Object(keys) => {
            for (key, value) in keys {
                match value {
                    Value::String(_) if key.ends_with("_file") => resolve(value),
                    Value::Array(paths) if FILES.contains(&key.as_str()) => {
                        paths.iter_mut().for_each(resolve);
                    }
                    _ if ["labels", "external_labels", "params"].contains(&key.as_str()) => {}
                    _ => resolve_paths(value, directory),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| resolve_paths(item, directory)),
        _ => {}
    }
}

/// The settings of `config` with Prometheus' keys, without those that have their defaults.
pub fn prometheus_form(config: &config::Config) -> Result<Value> {
    /// Keys of `global` that clients look for.
    const ALWAYS: [&str; 3] = ["scrape_interval", "scrape_timeout", "external_labels"];
    let mut global = config.global.to_value()?;
    let defaults = GlobalConfig::default().to_value()?;
    if let Value::Object(global) = &mut global {
        global.retain(|key, value| ALWAYS.contains(&key.as_str()) || defaults.get(key) != Some(value));
        let interval = serde_json::to_value(config.ruler.evaluation_interval)?;
        global.insert("evaluation_interval".to_owned(), interval);
    }
    Ok(json!({
        "global": global,
        "alerting": {
            "alert_relabel_configs": changes(&config.alerting.alert_relabel_configs)?,
            "alertmanagers": changes(&config.alerting.alertmanagers)?,
        },
        "rule_files": config.rule_files.iter().map(|name| product::named_file(name)).collect::<Vec<_>>(),
        "scrape_configs": changes(&config.scrape_configs)?,
        "remote_write": changes(&config.remote_write)?,
    }))
}

/// The settings of each entry that differ from their defaults.
fn changes<T: ToTree + Default>(entries: &[T]) -> Result<Vec<Value>> {
    let defaults = T::default().to_value()?;
    let changes = entries.iter().map(|entry| {
        let mut changes = tree::without_defaults(&entry.to_value()?, &defaults);
        tree::remove_empty(&mut changes);
        Ok(changes)
    });
    changes.collect()
}

#[cfg(test)]
mod tests;
