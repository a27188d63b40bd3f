//! Translates values for the Loki, Mimir and Tempo charts. They contain pod settings, and keys of the
//! product's configuration, which are translated like a configuration file.
//!
//! `translate` works on a copy of the values. Each `take_` function removes the values that need special
//! handling, and `remainder::walk` translates the rest by tables. The last steps adjust the result, such as
//! its bucket and its rule folders.

use super::pods::{self, Pods};
use super::remainder::{self, replaced_pods};
use super::tables::{COMMON, LOKI_STACK, REPLACED, STORES};
use super::{
    Chart, TranslatedValues, configuration, empty, exposure, ingress, is_in_folder, items, objects, promtail,
    texts, volumes,
};
use crate::effect::{Effects, KeyEffect, not_needed, refused, used_as};
use crate::tree::{self, is_empty, take};
use serde_json::{Map, Value, json};

/// Keys of the configuration that name a folder of rules.
const RULE_FOLDERS: [&str; 3] = [
    "ruler.storage.local.directory",
    "ruler_storage.local.directory",
    "common.storage.filesystem.rules_directory",
];

/// Translates `file`, which has values for `chart`.
pub fn translate(chart: Chart, file: &Value) -> TranslatedValues {
    let mut translated = TranslatedValues::new(chart);
    let mut rest = file.clone();
    configuration::take_all(&mut rest, &mut translated);
    if chart == Chart::LokiStack {
        promtail::take_all(&mut rest, &mut translated);
        if remainder::is_disabled(&rest["loki"]) {
            let reason = "the release has no Loki; for agents alone, set server.enabled to false and agent.client in Trefoil's chart";
            translated.report("loki.enabled", refused(reason));
        }
    }
    empty::remove(&mut rest);
    remainder::take_disabled(&mut rest, &mut translated);
    let pods = Pods::take_mode(&mut rest, &mut translated);
    pods.take_lists(&mut rest, &mut translated);
    pods.take_claims(&mut rest, &mut translated);
    take_bucket_name(&mut rest, &mut translated);
    take_receivers(&mut rest, &mut translated);
    take_rules(&mut rest, &mut translated);
    take_own_zones(&mut rest, &mut translated);
    take_arguments(&mut rest, &mut translated);
    ingress::take_all(&mut rest, &pods.owners(), &mut translated);
    exposure::take_services(&mut rest, &pods.owners(), &mut translated);
    exposure::take_policy_clients(&mut rest, &mut translated);
    let mut rows = pods.rows();
    for (places, more, reason) in REPLACED {
        rows.extend(places.split_whitespace().map(|place| replaced_pods(place, more, reason)));
    }
    let table = [if chart == Chart::LokiStack { LOKI_STACK } else { &[] }, COMMON].concat();
    remainder::walk(&table, &rows, &rest, &mut translated);
    pods::remove_switched_off(&mut translated);
    complete_bucket(file, &mut translated);
    keep_default_sidecar(file, &mut translated);
    remove_folders_of_chart(&mut translated);
    if translated.values.get("rules").is_some() && tree::is_true(&translated.values, "sidecar.rules.enabled")
    {
        take(&mut translated.values, "sidecar");
        translated.notes.push("The sidecar for rules is off, because the values have rules; name further ConfigMaps in `rules`.".to_owned());
    }
    empty::remove(&mut translated.values);
    if chart == Chart::Mimir && tree::is_true(&translated.values, "multiTenant") {
        let note = "Every client must send X-Scope-OrgID. Mimir's gateway uses the tenant `anonymous` for requests without it; if that is your only tenant, set multiTenant to false.";
        translated.notes.push(note.to_owned());
    }
    translated
}

/// Takes the bucket name from the store's section in Loki's values, unless `bucketNames.chunks` or the configuration already sets one.
fn take_bucket_name(file: &mut Value, translated: &mut TranslatedValues) {
    let kind = tree::text(file, "loki.storage.type").unwrap_or("s3");
    let Some((key, _)) = STORES.iter().find(|(_, store)| *store == kind) else { return };
    let place = key.replacen("common", "loki", 1);
    if tree::at(file, "loki.storage.bucketNames.chunks").is_none()
        && tree::at(&translated.values, "bucket.name").is_none()
        && let Some(name) = take(file, &place)
    {
        translated.keep(place, "bucket.name", name);
    }
}

/// Moves Mimir's `alertmanager.fallbackConfig`, a YAML text with alert routes and receivers, into the value
/// `alertmanager`.
fn take_receivers(file: &mut Value, translated: &mut TranslatedValues) {
    let place = "alertmanager.fallbackConfig";
    let Some(text) = take(file, place) else { return };
    match config::yaml::parse(text.as_str().unwrap_or_default()) {
        Ok(receivers @ Value::Object(_)) => translated.keep(place, "alertmanager", receivers),
        _ => translated.report(
            place,
            refused("the text is no configuration of Alertmanager, so nobody would be notified; write it into the value alertmanager"),
        ),
    }
}

/// Moves the rules that are defined in the values of Loki's charts into `ConfigMap`s.
fn take_rules(file: &mut Value, translated: &mut TranslatedValues) {
    let groups = items(file, "loki.alerting_groups").to_vec();
    if !groups.is_empty() {
        take(file, "loki.alerting_groups");
        // The groups are written as JSON, which is valid YAML.
        let files = Map::from_iter([("rules.yaml".to_owned(), json!({"groups": groups}).to_string().into())]);
        objects::add_rules(translated, "fake", "additional-rules", &files);
        translated.report("loki.alerting_groups", used_as("rules"));
    }
    let Some(tenants) = tree::at(file, "ruler.directories").and_then(Value::as_object).cloned() else {
        return;
    };
    for (number, (tenant, files)) in (1..).zip(&tenants) {
        let Some(files) = files.as_object() else { return };
        // File names must end with `.yaml`, whereas those in the charts' examples end with `.txt`.
        let files = files
            .iter()
            .map(|(name, text)| (format!("{}.yaml", name.trim_end_matches(".yaml")), text.clone()));
        objects::add_rules(translated, tenant, &format!("additional-rules-{number}"), &files.collect());
    }
    take(file, "ruler.directories");
    translated.report("ruler.directories", used_as("rules"));
}

/// Removes zones with their own node selectors from `file` and rejects them, because Trefoil runs all ingesters as one set of pods.
fn take_own_zones(file: &mut Value, translated: &mut TranslatedValues) {
    let place = "ingester.zoneAwareReplication";
    let Some(section) = tree::at(file, place).filter(|section| !remainder::is_disabled(section)) else {
        return;
    };
    let named = section.as_object().into_iter().flat_map(Map::values);
    if items(section, "zones").iter().chain(named).any(|zone| tree::is_section(&zone["nodeSelector"])) {
        take(file, place);
        let reason = "zones with a nodeSelector of their own are not kept: ingesters are spread over all zones; choose their nodes with \
                      roles.ingester.affinity, and remove the key";
        translated.report(place, refused(reason));
    }
}

/// Removes from `file` the `extraArgs` that only enable variable expansion. Other arguments are left for the translation tables.
fn take_arguments(file: &mut Value, translated: &mut TranslatedValues) {
    let is_expansion = |argument: &str| argument.contains("config.expand-env");
    for (name, section) in file.as_object_mut().into_iter().flatten() {
        let only_expands = match section.get("extraArgs") {
            Some(Value::Array(flags)) => flags.iter().all(|flag| flag.as_str().is_some_and(is_expansion)),
            Some(Value::Object(flags)) => flags.keys().all(|flag| is_expansion(flag)),
            _ => false,
        };
        if only_expands {
            take(section, "extraArgs");
            translated
                .report(format!("{name}.extraArgs"), not_needed("Trefoil's chart always expands variables"));
        }
    }
}

/// Completes the bucket. Loki's chart sets the bucket name separately from the store type, which defaults to S3. A bucket in the original
/// release's `MinIO` disappears with that release.
fn complete_bucket(file: &Value, translated: &mut TranslatedValues) {
    let kind = tree::text(&translated.values, "bucket.type").unwrap_or("s3").to_owned();
    let endpoint = tree::text(&translated.values, "bucket.endpoint");
    let is_in_minio = kind == "s3"
        && tree::is_true(file, "minio.enabled")
        && endpoint.is_none_or(|endpoint| endpoint.contains("minio"));
    if is_in_minio && !translated.has_several_pods() {
        // The pod's volume takes the place of MinIO's.
        tree::set(&mut translated.values, "persistence.enabled", true.into());
    }
    if kind == "filesystem" || is_in_minio {
        take(&mut translated.values, "bucket");
        for store in ["s3", "azure", "gcs"] {
            take(&mut translated.values, &format!("config.common.storage.{store}"));
        }
        let is_of_store = |target: &str| {
            target.starts_with("bucket.")
                || target.starts_with("config.common.storage.") && !target.ends_with("rules_directory")
        };
        for (_, effect) in &mut translated.effects {
            if matches!(effect, KeyEffect::UsedAs(target) if is_of_store(target)) {
                *effect = not_needed(if is_in_minio {
                    "it describes the MinIO of the original release"
                } else {
                    "blocks are on the volume"
                });
            }
        }
    } else if tree::at(&translated.values, "bucket.name").is_some() || has_unread_store(&translated.effects) {
        tree::set(&mut translated.values, "bucket.type", kind.into());
    }
}

/// Whether the original keeps its blocks in an object store that is not translated. A volume must not replace such a store.
fn has_unread_store(effects: &Effects) -> bool {
    let names_store =
        |path: &str| [".s3", ".named_stores", ".object_store"].iter().any(|end| path.ends_with(end));
    effects.iter().any(|(path, effect)| *effect == configuration::UNREAD_STORE && names_store(path))
}

/// Enables the rules sidecar if the original relies on it without saying so. The chart `loki` runs that
/// sidecar by default, and its rules take effect if the ruler reads the sidecar's folder.
fn keep_default_sidecar(file: &Value, translated: &mut TranslatedValues) {
    let written = tree::text(file, "sidecar.rules.folder").unwrap_or("/rules");
    let mut read = RULE_FOLDERS.iter().filter_map(|key| tree::text(&translated.values["config"], key));
    let is_default = translated.chart == Chart::Loki && tree::at(file, "sidecar.rules.enabled").is_none();
    let Some(folder) = read.find(|folder| is_default && is_in_folder(written, folder)) else { return };
    if is_mounted(&translated.values, folder) {
        let note = format!(
            "ConfigMaps with the label loki_rule are not collected, because rules are mounted in {folder}; mount those too."
        );
        translated.notes.push(note);
    } else {
        tree::set(&mut translated.values, "sidecar.rules.enabled", true.into());
    }
}

/// Whether a volume provides the folder `path`, or a part of it.
fn is_mounted(values: &Value, path: &str) -> bool {
    texts(values, "").iter().any(|(key, folder)| key.ends_with(".mountPath") && is_in_folder(folder, path))
        || volumes::provides(values, "", path)
}

/// Removes configuration keys that name files mounted by the other chart. Trefoil's chart sets its own paths.
fn remove_folders_of_chart(translated: &mut TranslatedValues) {
    let values = &mut translated.values;
    let has_rules = tree::is_true(values, "sidecar.rules.enabled") || !is_empty(&values["rules"]);
    let has_receivers = !is_empty(&values["alertmanager"]);
    for key in RULE_FOLDERS {
        let key = format!("config.{key}");
        if tree::text(values, &key).is_some_and(|folder| has_rules || !is_mounted(values, folder)) {
            take(values, &key);
            mark_set_by_chart(&mut translated.effects, &key);
        }
    }
    let key = "config.alertmanager.fallback_config_file";
    if has_receivers && take(values, key).is_some() {
        mark_set_by_chart(&mut translated.effects, key);
    }
}

fn mark_set_by_chart(effects: &mut Effects, key: &str) {
    for (_, effect) in
        effects.iter_mut().filter(|(_, effect)| matches!(effect, KeyEffect::UsedAs(target) if target == key))
    {
        *effect = configuration::SET_BY_CHART;
    }
}
