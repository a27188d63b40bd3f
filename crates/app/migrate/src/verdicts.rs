//! Tests the verdicts of the tables against the result: a key is used only if it changes the settings that the program reads.

use crate::chart::{self, TranslatedValues};
use crate::effect::{Effects, KeyEffect, ignored, not_needed};
use crate::product::{self, Product};
use crate::server::{Sources, resolve};
use crate::tree::{self, is_within};
use crate::{differences, prerequisites};
use config::Config;
use config::storage::{AzureConfig, GcsConfig, LegacyStorageConfig, S3Config};
use serde_json::Value;

const REASON: &str =
    "other keys override it or leave it off, so neither changing nor removing it changes a setting";

/// Keys that choose among fixed names. An invented name acts like their default, which would then seem to be without effect.
const CHOICES: [&str; 6] = [
    ".backend",
    ".bucket_lookup_type",
    ".discoveryMethod",
    ".environment",
    ".gatherMethod",
    ".translation_strategy",
];

/// Corrects the `effects` of the values in `file` that count as used, but change nothing. `file` is that of `sources`.
pub fn verify(sources: &Sources<'_>, file: &Value, effects: &mut Effects) {
    let Ok((loaded, own)) = resolve(sources, file) else { return };
    let runtime = differences::read_runtime_files(&loaded.config, &|path| Some(path.to_owned()));
    mark_unmet(&product::translate(Product::Trefoil, &own).file, &runtime, "", effects);
    mark_overridden(sources, file, effects);
}

/// Like [`verify`], but without the settings that lack a prerequisite, which are among the differences too.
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

/// Marks the keys that lack a prerequisite. The targets of `effects` have the `settings` in `section`.
fn mark_unmet(settings: &Value, runtime: &Value, section: &str, effects: &mut Effects) {
    for (key, reason) in prerequisites::unmet(settings, runtime) {
        for (path, effect) in effects.iter_mut() {
            if effect.target(path).is_some_and(|target| is_within(target, &tree::joined(section, &key))) {
                *effect = KeyEffect::Ignored(reason.clone().into());
            }
        }
    }
}

fn mark_idle<T: PartialEq>(file: &Value, effects: &mut Effects, settings: &dyn Fn(&Value) -> Option<T>) {
    let Some(original) = settings(file) else { return };
    for path in tree::paths(file).into_iter().filter(|path| !CHOICES.iter().any(|end| path.ends_with(end))) {
        let Some(value) = tree::at(file, &path).filter(|_| counts_as_used(effects, &path)) else { continue };
        // Sign-in requires tokens too, but a protection that holds must not be called ignored.
        if path == "trefoil.require_token" && !tree::is_off(value) {
            continue;
        }
        let Some(other) = another(value) else { continue };
        let (mut changed, mut removed) = (file.clone(), file.clone());
        tree::set(&mut changed, &path, other);
        tree::take(&mut removed, &path);
        // A value that is rejected was read, so an error counts as a change.
        if [changed, removed].iter().all(|file| settings(file).is_some_and(|result| result == original)) {
            let effect =
                if tree::is_off(value) || *value == "0s" { not_needed(REASON) } else { ignored(REASON) };
            match effects.iter_mut().find(|(key, _)| *key == path) {
                Some((_, verdict)) => *verdict = effect,
                None => effects.push((path, effect)),
            }
        }
    }
}

/// The verdict on a key is that on its innermost section that has one. A value that another one replaces may have none.
fn counts_as_used(effects: &Effects, path: &str) -> bool {
    let covering = effects.iter().filter(|(key, _)| is_within(path, key));
    covering.max_by_key(|(key, _)| key.len()).is_none_or(|(_, effect)| effect.target(path).is_some())
}

/// Another value of the same type. A digit in front keeps names, sizes and durations valid.
fn another(value: &Value) -> Option<Value> {
    match value {
        Value::Bool(flag) => Some((!flag).into()),
        Value::Number(number) => Some(number.as_i64().unwrap_or(0).wrapping_add(1).into()),
        Value::String(text) if !text.is_empty() => Some(format!("1{text}").into()),
        Value::Array(items) if !items.is_empty() => Some(Value::Array(Vec::new())),
        _ => None,
    }
}

/// `config` without the stores that are not opened.
fn read_settings(mut config: Config) -> Config {
    config.storage_config = LegacyStorageConfig::default();
    let storage = &mut config.common.storage;
    let (has_s3, has_azure) = (!storage.s3.bucketnames.is_empty(), !storage.azure.container_name.is_empty());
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
