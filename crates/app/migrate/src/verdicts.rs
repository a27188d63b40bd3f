//! Verifies the effects from the tables against the result: a key counts as used only if it changes the
//! settings that the program reads.
//!
//! `mark_idle` tests this by experiment. For each key, it loads the file once with another value and once
//! without the key. If the settings are the same both times, the key is reported as having no effect.
//! `mark_unmet` reports the keys that lack a prerequisite.

use crate::chart::{self, TranslatedValues};
use crate::effect::{Effects, KeyEffect, ignored, not_needed};
use crate::product::{self, Product};
use crate::server::{Sources, resolve};
use crate::tree::{self, is_within};
use crate::{differences, prerequisites};
use config::Config;
use config::storage::{AzureConfig, GcsConfig, LegacyStorageConfig, S3Config};
use serde_json::Value;
use std::collections::BTreeMap;

const REASON: &str =
    "other keys override it or leave it off, so neither changing nor removing it changes a setting";

/// Keys whose value is one of a fixed set of names. A made-up name behaves like the default, so changing such a key would wrongly seem to
/// have no effect.
const CHOICES: [&str; 8] = [
    ".backend",
    ".bucket_lookup_type",
    ".discoveryMethod",
    ".environment",
    ".gatherMethod",
    ".object_store",
    ".pathType",
    ".translation_strategy",
];

/// Corrects the `effects` of the values in `file` that count as used, but change nothing. `file` is the file
/// from `sources`.
pub fn verify(sources: &Sources<'_>, file: &Value, effects: &mut Effects) {
    let Ok((loaded, own)) = resolve(sources, file) else { return };
    let runtime = differences::read_runtime_files(&loaded.config, &|path| Some(path.to_owned()));
    mark_unmet(&product::translate(Product::Trefoil, &own).file, &runtime, "", effects);
    mark_overridden(sources, file, effects);
}

/// Like [`verify`], but does not mark settings that lack a prerequisite, because those are also reported as differences.
pub(crate) fn mark_overridden(sources: &Sources<'_>, file: &Value, effects: &mut Effects) {
    mark_idle(file, effects, &|file| {
        resolve(sources, file).ok().map(|(loaded, _)| read_settings(loaded.config))
    });
}

/// Like [`verify`], for the translation of the Helm values in `file`.
pub fn verify_values(file: &Value, translated: &mut TranslatedValues) {
    let TranslatedValues { chart, values, effects, .. } = translated;
    mark_unmet(&values["config"], &values["runtimeConfig"], "config", effects);
    mark_idle(chart.own_values(file), effects, &|file| {
        let TranslatedValues { values, mut effects, .. } = chart::translate(*chart, file);
        effects.retain(|(_, effect)| matches!(effect, KeyEffect::Ignored(_) | KeyEffect::Refused(_)));
        // A removed value can leave an empty section.
        effects.retain(|(path, _)| !tree::at(file, path).is_some_and(tree::is_empty));
        Some((values, effects))
    });
}

/// Like [`verify`], for a `file` of the agent or Promtail.
pub fn verify_agent(file: &Value, effects: &mut Effects) {
    mark_idle(file, effects, &|file| crate::agent::parse(file).ok().map(|parsed| parsed.config));
}

/// Marks the keys that lack a prerequisite. In the targets of `effects`, the `settings` are under `section`.
fn mark_unmet(settings: &Value, runtime: &Value, section: &str, effects: &mut Effects) {
    for (key, reason) in prerequisites::unmet(settings, runtime) {
        for (path, effect) in effects.iter_mut() {
            if effect.target(path).is_some_and(|target| is_within(target, &tree::joined(section, &key))) {
                *effect = KeyEffect::Ignored(reason.clone().into());
            }
        }
    }
}

/// Marks the used keys of `file` that change nothing. `settings` computes the result of a file, or `None` if
/// the file is invalid.
fn mark_idle<T: PartialEq>(file: &Value, effects: &mut Effects, settings: &dyn Fn(&Value) -> Option<T>) {
    let Some(original) = settings(file) else { return };
    let mut places = BTreeMap::new();
    collect_places(file, "", "", &mut places);
    for (path, pointers) in places {
        let values: Vec<_> = pointers.iter().filter_map(|pointer| file.pointer(pointer)).collect();
        let is_off = values.iter().all(|value| tree::is_off(value) || **value == "0s");
        if CHOICES.iter().any(|end| path.ends_with(end))
            || !counts_as_used(effects, &path)
            || values.iter().all(|value| another(value).is_none())
        {
            continue;
        }
        // Sign-in also requires tokens, but a protection that is in effect must not be reported as ignored.
        if path == "trefoil.require_token" && !is_off {
            continue;
        }
        let mut changed = file.clone();
        let mut removed = file.clone();
        for pointer in &pointers {
            if let Some(value) = changed.pointer_mut(pointer)
                && let Some(other) = another(value)
            {
                *value = other;
            }
            if let Some((section, _)) = pointer.rsplit_once('/')
                && let Some(section) = removed.pointer_mut(section)
            {
                tree::take(section, path.rsplit('.').next().unwrap_or_default());
            }
        }
        // A value that is rejected was read, so an error counts as a change.
        if [changed, removed].iter().all(|file| settings(file).is_some_and(|result| result == original)) {
            let effect = if path.contains("schema_config.") {
                not_needed("blocks have one format, so a schema can only choose their store")
            } else if is_off {
                not_needed(REASON)
            } else {
                ignored(REASON)
            };
            // A key inside a list can have one effect for each item. All that count it as used are replaced
            // by the new one.
            let at = effects.iter().position(|(key, _)| *key == path).unwrap_or(effects.len());
            effects.retain(|(key, verdict)| *key != path || verdict.target(&path).is_none());
            effects.insert(at, (path, effect));
        }
    }
}

/// Adds the JSON pointers of all keys below `value`, by their dotted paths. All items of a list share one
/// path, so the number of tests does not grow with the length of a list. For example, `clients.url` maps to
/// `/clients/0/url` and `/clients/1/url`.
fn collect_places(value: &Value, path: &str, pointer: &str, places: &mut BTreeMap<String, Vec<String>>) {
    for (at, item) in value.as_array().into_iter().flatten().enumerate() {
        collect_places(item, path, &format!("{pointer}/{at}"), places);
    }
    for (key, below) in
        value.as_object().into_iter().flatten().filter(|(key, _)| !key.is_empty() && !key.contains('.'))
    {
        let path = tree::joined(path, key);
        let pointer = format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1"));
        collect_places(below, &path, &pointer, places);
        places.entry(path).or_default().push(pointer);
    }
}

/// Whether the key at `path` counts as used, according to the innermost section with an effect. A value that another value overrides may
/// have no effect recorded.
fn counts_as_used(effects: &Effects, path: &str) -> bool {
    let covering = effects.iter().filter(|(key, _)| is_within(path, key));
    covering.max_by_key(|(key, _)| key.len()).is_none_or(|(_, effect)| effect.target(path).is_some())
}

/// Returns a different value of the same type. Prepending a digit keeps names, sizes and durations valid.
fn another(value: &Value) -> Option<Value> {
    match value {
        Value::Bool(flag) => Some((!flag).into()),
        Value::Number(number) => Some(number.as_i64().unwrap_or(0).wrapping_add(1).into()),
        Value::String(text) if !text.is_empty() => Some(format!("1{text}").into()),
        // A list that repeats its default acts like an empty one, so its keys are changed instead.
        Value::Array(items) if items.iter().any(tree::is_section) => {
            Some(items.iter().map(with_other_values).collect())
        }
        Value::Array(items) if !items.is_empty() => Some(Value::Array(Vec::new())),
        _ => None,
    }
}

fn with_other_values(value: &Value) -> Value {
    match value {
        Value::Object(keys) => {
            keys.iter().map(|(key, value)| (key.clone(), with_other_values(value))).collect()
        }
        _ => another(value).unwrap_or_else(|| value.clone()),
    }
}

/// Returns `config` without the settings of object stores that are not opened. S3 takes precedence over
/// Azure, and Azure over GCS.
fn read_settings(mut config: Config) -> Config {
    config.storage_config = LegacyStorageConfig::default();
    let storage = &mut config.common.storage;
    let has_s3 = !storage.s3.bucketnames.is_empty();
    let has_azure = !storage.azure.container_name.is_empty();
    if !has_s3 {
        storage.s3 = S3Config::default();
    }
    if has_s3 || !has_azure {
        storage.azure = AzureConfig::default();
    }
    if has_s3 || has_azure {
        storage.gcs = GcsConfig::default();
    }
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_in_the_items_of_a_list_is_tested() {
        let claims =
            "ingester: {persistence: {enabled: true, claims: [{name: data, size: 5Gi, volumeMode: Block}]}}";
        let file = config::yaml::parse(claims).unwrap();
        let mut translated = chart::translate(chart::Chart::LokiDistributed, &file);
        verify_values(&file, &mut translated);
        let is_used =
            |key| counts_as_used(&translated.effects, &format!("ingester.persistence.claims.{key}"));
        assert_eq!(["size", "volumeMode"].map(is_used), [true, false]);
    }

    #[test]
    fn exactly_the_overridden_keys_lose_their_verdict() {
        for (text, expected) in [
            (
                "{server: {http_listen_port: 3100}, storage_config: {aws: {bucketnames: a, region: b}}}",
                &[][..],
            ),
            (
                "{common: {storage: {s3: {bucketnames: a}, gcs: {bucket_name: b}}}, storage_config: {aws: {region: c}}}",
                &["common.storage.gcs.bucket_name", "storage_config.aws.region"],
            ),
            (
                "{table_manager: {retention_deletes_enabled: false, retention_period: 7d}}",
                &["table_manager.retention_period"],
            ),
            (
                "{schema_config: {configs: [{from: '2024-01-01', store: tsdb, object_store: gcs, schema: v13}]}, storage_config: {gcs: {bucket_name: a}}}",
                &[],
            ),
            ("{storage: {trace: {backend: local, s3: {bucket: a}}}}", &["storage.trace.s3.bucket"]),
        ] {
            let file = config::yaml::parse(text).unwrap();
            let mut effects = crate::product::translate(Product::of(&file), &file).effects;
            verify(&Sources { file: Some("a.yaml".as_ref()), ..Sources::default() }, &file, &mut effects);
            effects.retain(|(_, effect)| *effect == ignored(REASON));
            assert_eq!(Vec::from_iter(effects.iter().map(|(key, _)| key.as_str())), expected, "{text}");
        }
    }
}
