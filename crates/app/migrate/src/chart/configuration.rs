//! Assembles the Loki, Mimir or Tempo configuration from the values as the original chart does, and
//! translates it like a configuration file.
//!
//! `take_all` works in three steps:
//!
//! - It merges the chart's default configuration with the values that `sections` lists.
//! - It translates the result, and reports each key's effect under its path in the values (`place_of`).
//! - It adds the translation to the new values, moving some settings to dedicated chart values (`lift`).

use super::config_text::ConfigText;
use super::remainder::is_disabled;
use super::tables::{self, CHART_SETS, LIFTED, OLD_STORES, OPEN_TO_ALL_PODS, STORES};
use super::{Chart, TranslatedValues, defaults, is_within, items, runtime_file, texts};
use crate::effect::{KeyEffect, ignored, not_needed, used_as};
use crate::product::{self, Defaults, Product};
use crate::tree::{self, is_empty, merge, take};
use crate::walk::Translation;
use config::Config;
use serde_json::{Value, json};
use std::sync::LazyLock;

/// Effect of a key for which Trefoil's chart has a setting of its own.
pub const SET_BY_CHART: KeyEffect = not_needed("Trefoil's chart sets it");

/// Effect of a URL or a named section that specifies Loki's object store.
pub const UNREAD_STORE: KeyEffect =
    ignored("this way to name a store is not translated; name the store in the value bucket");

const LISTEN_ADDRESSES: [&str; 2] = ["server.http_listen_address", "server.grpc_listen_address"];

const TEMPO_RETENTION: &str = "limits_config.block_retention";

/// Pods that a release may lack, each with a key of the configuration that only these pods act on.
const OPTIONAL_PODS: [(&str, &str); 5] = [
    ("alertmanager", "alertmanager.enable_api"),
    ("compactor", "compactor.retention_enabled"),
    ("tableManager", "table_manager.retention_deletes_enabled"),
    ("metricsGenerator", "overrides.defaults.metrics_generator.processors"),
    ("metricsGenerator", "overrides.metrics_generator_processors"),
];

/// The trace receivers other than OTLP. Each entry has the value in the tempo-distributed chart, the configuration key and the port.
pub const TRACE_RECEIVERS: [(&str, &str, u16); 5] = [
    ("jaeger.grpc", "jaeger.protocols.grpc", 14250),
    ("jaeger.thriftHttp", "jaeger.protocols.thrift_http", 14268),
    ("jaeger.thriftCompact", "jaeger.protocols.thrift_compact", 6831),
    ("jaeger.thriftBinary", "jaeger.protocols.thrift_binary", 6832),
    ("zipkin", "zipkin", 9411),
];

/// A part of the product's configuration that the Helm values contain.
struct ConfigPart {
    /// Path in the Helm values.
    place: &'static str,
    /// Path in the configuration; empty for the whole file.
    section: &'static str,
    value: Value,
}

/// Takes the configuration out of `file`, and adds its translation.
pub fn take_all(file: &mut Value, translated: &mut TranslatedValues) {
    let original = file.clone();
    let chart = translated.chart;
    let mut parts = Vec::new();
    // A configuration text replaces the template with the chart's defaults. Other values take effect only in its templated sections.
    let template = sections(chart).first().and_then(|(place, _)| tree::text(&original, place));
    let text = template.map(ConfigText::read);
    let is_fixed = |key: &str| text.as_ref().is_some_and(|text| text.fixes(key));
    let has_default =
        |key: &str| !is_fixed(key) && template.is_none_or(|text| text.is_empty() || text.contains(key));
    let mut configuration = defaults::of(chart)["configuration"].as_object().cloned().unwrap_or_default();
    configuration.retain(|key, _| has_default(key));
    let mut configuration = Value::from(configuration);
    add_targets(&configuration, translated);
    take_tempo_switches(file, &mut configuration, translated);
    for (place, section) in sections(chart) {
        let value = match take(file, place).filter(|value| !is_empty(value)) {
            None => continue,
            Some(Value::String(text)) if section.is_empty() => {
                let text = ConfigText::read(&text);
                translated
                    .effects
                    .extend(text.effect_of_rest(chart).map(|effect| ((*place).to_owned(), effect)));
                text.sections
            }
            // The configuration text already fixes this section, so the value is ignored. That is reported
            // unless the value is the chart's default.
            Some(value)
                if !section.is_empty() && is_fixed(section) && !place.starts_with("loki.storage.") =>
            {
                if tree::at(&defaults::of(chart)["values"], place) != Some(&value) {
                    translated
                        .report(*place, ignored("the text in `config` replaces it, as in the original"));
                }
                continue;
            }
            Some(value) => value,
        };
        parts.push(ConfigPart { place, section, value: value.clone() });
        merge(&mut configuration, in_section(section, value));
    }
    remove_work_of_missing_pods(&original, &mut configuration, translated);
    let Translation { file: mut own, effects } = product::translate(chart.product(), &configuration);
    for (path, effect) in effects {
        // A key that comes from the chart's defaults has no path in the values.
        match (place_of(&parts, &path), &effect) {
            (Some(place), _) => translated.report(place, effect_in_values(chart, &path, effect, &own)),
            (None, KeyEffect::Refused(_)) => translated.report(path, effect),
            (None, KeyEffect::Ignored(reason)) => translated.notes.push(format!("{path}: {reason}")),
            (None, _) => {}
        }
    }
    if chart == Chart::Mimir || expands_variables(&original) {
        unescape_dollars(&mut own);
    }
    add_server_defaults(&mut own, chart.product(), has_default("auth_enabled"));
    translated.notes.extend(product::add_migration_defaults(chart.product(), &mut own));
    // Mimir and Tempo have no retention switch, so retention can be turned off only in the translated configuration.
    if matches!(chart, Chart::Mimir | Chart::TempoDistributed) {
        remove_work_of_missing_pods(&original, &mut own, translated);
    }
    note_defaults(&original, &configuration, &own, translated);
    runtime_file::refuse_mounts(&original, &own, translated);
    lift(own, translated);
}

/// Adds the defaults of `product`. The templates of Loki's charts always set `auth_enabled`, so with them only the limits are added.
fn add_server_defaults(own: &mut Value, product: Product, has_template: bool) {
    let defaults = product.defaults(Defaults::Server);
    if has_template && product == Product::Loki {
        tree::add_defaults(own, &json!({"limits_config": defaults["limits_config"]}));
    } else {
        tree::add_defaults(own, defaults);
    }
}

/// A configuration that has only `value` at `section`, which is empty for the whole file.
fn in_section(section: &str, value: Value) -> Value {
    if section.is_empty() {
        return value;
    }
    let mut nested = tree::empty();
    tree::set(&mut nested, section, value);
    nested
}

/// Records the paths in the values at which an empty value would remove one of the chart's configuration `defaults`.
fn add_targets(defaults: &Value, translated: &mut TranslatedValues) {
    for key in tree::leaves(defaults) {
        for (place, section) in sections(translated.chart) {
            if section.is_empty() || is_within(&key, section) {
                let rest = key[section.len()..].trim_start_matches('.');
                translated.targets.push((tree::joined(place, rest), "config".to_owned()));
            }
        }
    }
}

/// Returns the paths in the values that hold the product's configuration, each with its section. Later entries win.
fn sections(chart: Chart) -> &'static [(&'static str, &'static str)] {
    match chart {
        Chart::Loki | Chart::LokiDistributed => tables::LOKI_SECTIONS,
        Chart::LokiStack => &[("loki.config", "")],
        Chart::Mimir => tables::MIMIR_SECTIONS,
        Chart::Tempo => tables::TEMPO_SECTIONS,
        Chart::TempoDistributed => tables::TEMPO_DISTRIBUTED_SECTIONS,
        Chart::PrometheusStack | Chart::K8sMonitoring => &[],
    }
}

/// Turns off the features in `configuration` whose pods the original release does not run. This is needed because Trefoil always runs all
/// roles.
fn remove_work_of_missing_pods(
    original: &Value,
    configuration: &mut Value,
    translated: &mut TranslatedValues,
) {
    for (name, key) in OPTIONAL_PODS {
        let is_missing = match translated.chart {
            Chart::Loki if name == "compactor" && original["deploymentMode"] != "Distributed" => false,
            Chart::Tempo => !tree::is_true(original, "tempo.metricsGenerator.enabled"),
            _ => is_disabled(&original[name]) || original[name]["replicas"] == 0,
        };
        if let Some(value) = tree::at(configuration, key).filter(|value| is_missing && !tree::is_off(value)) {
            let off = if value.is_array() { json!([]) } else { false.into() };
            tree::set(configuration, key, off);
            translated.notes.push(format!("{key} is turned off, because the original runs no {name}."));
        }
    }
}

/// Removes from `file` the Tempo chart values that enable configuration sections, such as
/// `tempo.metricsGenerator.enabled`.
fn take_tempo_switches(file: &mut Value, configuration: &mut Value, translated: &mut TranslatedValues) {
    for (value, key, port) in
        TRACE_RECEIVERS.iter().filter(|_| translated.chart == Chart::TempoDistributed).collect::<Vec<_>>()
    {
        let path = format!("traces.{value}.enabled");
        if tree::is_true(file, &path) {
            take(file, &path);
            let key = format!("distributor.receivers.{key}.endpoint");
            tree::set(configuration, &key, format!(":{port}").into());
            translated.report(path, KeyEffect::UsedAs(format!("config.{key}").into()));
        }
    }
    if translated.chart != Chart::Tempo {
        return;
    }
    if !tree::is_true(file, "tempo.metricsGenerator.enabled") {
        if take(file, "tempo.metricsGenerator").is_some() {
            translated.report("tempo.metricsGenerator", not_needed("it is off"));
        }
        return;
    }
    take(file, "tempo.metricsGenerator.enabled");
    translated.report("tempo.metricsGenerator.enabled", KeyEffect::Used);
    if !texts(file, "tempo").iter().any(|(path, _)| path.ends_with("processors")) {
        let processors = json!(["service-graphs", "span-metrics"]);
        tree::set(configuration, "overrides.defaults.metrics_generator.processors", processors);
        let note = "Span metrics are on, as in older versions of the chart tempo; its latest version generates none without processors.";
        translated.notes.push(note.to_owned());
    }
    if let Some(url) = take(file, "tempo.metricsGenerator.remoteWriteUrl") {
        tree::set(configuration, "metrics_generator.storage.remote_write", json!([{"url": url}]));
        translated.report("tempo.metricsGenerator.remoteWriteUrl", used_as("config.remote_write"));
    } else if items(file, "tempo.metricsGenerator.storage.remote_write").is_empty() {
        let note = "Span metrics are stored in Trefoil. To send them to a Prometheus as well, set config.remote_write.";
        translated.notes.push(note.to_owned());
    }
}

/// Adds notes about the defaults that affect stored data. `own` is the translation of `configuration`.
fn note_defaults(original: &Value, configuration: &Value, own: &Value, translated: &mut TranslatedValues) {
    let is_named = |wanted: &KeyEffect| translated.effects.iter().any(|(_, effect)| effect == wanted);
    let key = format!("config.{TEMPO_RETENTION}");
    if let Some(period) =
        tree::text(own, TEMPO_RETENTION).filter(|_| !is_named(&KeyEffect::UsedAs(key.clone().into())))
        && tree::is_true(own, "compactor.retention_enabled")
    {
        translated
            .notes
            .push(format!("Traces are deleted after {period}, as in the original; {key} sets that."));
    }
    let store = tree::text(configuration, "ruler.storage.type").or(tree::text(original, "loki.storage.type"));
    if translated.chart == Chart::Loki
        && !matches!(store, Some("local" | "filesystem"))
        && !is_named(&product::RULES_NOT_READ)
    {
        translated
            .notes
            .extend(crate::effect::warnings(&vec![("ruler.storage".to_owned(), product::RULES_NOT_READ)]));
        translated.notes.dedup();
    }
}

/// Returns the path in the Helm values from which the configuration key `path` came.
fn place_of(parts: &[ConfigPart], path: &str) -> Option<String> {
    parts.iter().rev().find_map(|ConfigPart { place, section, value }| {
        let rest = match *section {
            "" => path,
            section if path == section => "",
            section => path.strip_prefix(section)?.strip_prefix('.')?,
        };
        // A key inside a list item maps to the path of the list.
        let key = rest.split('[').next().unwrap_or(rest);
        (key.is_empty() || tree::at(value, key).is_some()).then(|| tree::joined(place, rest))
    })
}

/// Converts the `effect` that the key `path` has in a configuration file to the names of the chart's values. `own` is the translated
/// configuration.
fn effect_in_values(chart: Chart, path: &str, effect: KeyEffect, own: &Value) -> KeyEffect {
    static SCHEMA: LazyLock<Value> = LazyLock::new(Config::default_keys);
    let is_own = tree::has_key(&SCHEMA, path);
    match effect {
        KeyEffect::Used if path == "schema_config" => {
            not_needed("blocks have one format, and the value bucket names their store")
        }
        KeyEffect::Used if chart.product() == Product::Loki && path.contains("storage") && !is_own => {
            UNREAD_STORE
        }
        // Some keys only decide how others are read.
        KeyEffect::Used if !is_own => KeyEffect::Used,
        KeyEffect::Used => effect_of_own_key(chart, path, own),
        KeyEffect::UsedAs(target) => effect_of_own_key(chart, &target, own),
        other => other,
    }
}

/// Returns what happens to `key` when Trefoil's configuration `own` is set through the chart's values.
fn effect_of_own_key(chart: Chart, key: &str, own: &Value) -> KeyEffect {
    let moved = OLD_STORES.iter().find_map(|(from, to)| {
        key.strip_prefix(from).filter(|rest| rest.starts_with('.')).map(|rest| format!("{to}{rest}"))
    });
    let key = moved.as_deref().unwrap_or(key);
    if let Some((_, target)) = LIFTED.iter().find(|(from, _)| *from == key) {
        used_as(target)
    } else if LISTEN_ADDRESSES.contains(&key) {
        let address = tree::text(own, key).unwrap_or_default().trim_matches(['[', ']']);
        if address.starts_with("127.") || ["::1", "localhost"].contains(&address) {
            OPEN_TO_ALL_PODS
        } else {
            not_needed("pods listen on all their IPv4 and IPv6 addresses")
        }
    } else if key == runtime_file::KEY && !runtime_file::are_all_generated(chart, own) {
        runtime_file::OUTSIDE_VALUES
    } else if CHART_SETS.iter().any(|path| is_within(key, path)) {
        SET_BY_CHART
    } else {
        KeyEffect::UsedAs(format!("config.{key}").into())
    }
}

fn expands_variables(values: &Value) -> bool {
    texts(values, "").iter().any(is_expansion_flag) || has_expansion_key(values)
}

fn is_expansion_flag((path, text): &(String, &str)) -> bool {
    path.ends_with("extraArgs") && text.contains("config.expand-env") && !text.ends_with("false")
}

/// Whether any section has `config.expand-env` in an `extraArgs` map.
fn has_expansion_key(file: &Value) -> bool {
    let mut sections = file.as_object().into_iter().flatten();
    sections.any(|(_, section)| {
        section["extraArgs"].get("config.expand-env").is_some_and(|value| !tree::is_off(value))
    })
}

/// Replaces `$$` with `$` in a configuration whose original expanded variables. `$${` is kept, because
/// Trefoil's chart needs the escape only there.
fn unescape_dollars(value: &mut Value) {
    match value {
        Value::String(text) => {
            *text = text.split("$${").map(|part| part.replace("$$", "$")).collect::<Vec<_>>().join("$${");
        }
        Value::Array(items) => items.iter_mut().for_each(unescape_dollars),
        Value::Object(keys) => keys.values_mut().for_each(unescape_dollars),
        _ => {}
    }
}

/// Adds the translated configuration `own` to the values. Settings for which the chart has dedicated values are moved there
/// first.
fn lift(mut own: Value, translated: &mut TranslatedValues) {
    // Stores are moved from their legacy keys to the current ones, so that the chart's own settings are merged into them. In Loki,
    // the legacy keys win.
    for (from, to) in OLD_STORES {
        let Some(mut store) = take(&mut own, from) else { continue };
        tree::remove_empty(&mut store);
        tree::add_defaults(&mut store, &take(&mut own, to).unwrap_or_default());
        tree::set(&mut own, to, store);
    }
    for (from, kind) in STORES {
        if tree::text(&own, from).is_some_and(|name| !name.is_empty()) {
            tree::set(&mut translated.values, "bucket.type", (*kind).into());
        }
    }
    for (from, target) in LIFTED {
        if let Some(value) = take(&mut own, from).filter(|value| !is_empty(value)) {
            tree::set(&mut translated.values, target, value);
        }
    }
    for path in CHART_SETS.iter().chain(&LISTEN_ADDRESSES) {
        take(&mut own, path);
    }
    for (_, key, _) in TRACE_RECEIVERS {
        let key = format!("distributor.receivers.{key}.endpoint");
        // In Go, this address includes IPv6. In Trefoil, only the empty address does.
        if let Some(port) = tree::text(&own, &key).and_then(|endpoint| endpoint.strip_prefix("0.0.0.0")) {
            let port = port.into();
            tree::set(&mut own, &key, port);
        }
    }
    tree::set(&mut translated.values, "config", own);
}
