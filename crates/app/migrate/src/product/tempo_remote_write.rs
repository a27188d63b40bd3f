//! Translates the remote write settings of Tempo's metrics-generator, so that span metrics still go to the
//! same servers.

use crate::effect::{KeyEffect, ignored, not_needed, refused};
use crate::tree;
use crate::walk::Translation;
use serde_json::{Value, json};

/// Tempo's key of the servers.
pub const KEY: &str = "metrics_generator.storage.remote_write";
/// Tempo's key of the labels that it adds to all span metrics.
pub const LABELS: &str = "metrics_generator.registry.external_labels";

/// Names of the metrics that Tempo generates.
pub const SPAN_METRICS: &str = "traces_(spanmetrics|service_graph)_.+|traces_target_info";

/// Keys that can turn on Tempo's generator. Without them it sends nothing, whereas Trefoil generates span metrics by default.
const SWITCHES: [&str; 4] = [
    "overrides.defaults.metrics_generator.processors",
    "overrides.metrics_generator_processors",
    "overrides.per_tenant_override_config",
    "overrides.user_configurable_overrides.enabled",
];

const IS_OFF: KeyEffect = not_needed("no processor of the metrics-generator is on, so nothing is sent");
const SEVERAL_TENANTS: KeyEffect = refused(
    "a server with several tenants cannot send span metrics, because it would mix them; remove the key, and let Grafana and rules \
     query the span metrics in Trefoil",
);

/// Adds relabel rules to `remote_write`, which would otherwise get every sample of the server, so that it
/// sends only the span metrics and adds Tempo's external labels. Removes `remote_write` if Tempo's generator
/// is off, and rejects it if there are several tenants.
pub fn complete(original: &Value, translation: &mut Translation) {
    let Translation { file, effects } = translation;
    let is_on = SWITCHES.iter().any(|key| tree::at(original, key).is_some_and(|value| !tree::is_off(value)));
    let has_servers = tree::at(file, "remote_write").is_some_and(|servers| !tree::is_empty(servers));
    let labels = tree::at(original, LABELS).and_then(Value::as_object).cloned().unwrap_or_default();
    let mut replace = |key: &str, effect| {
        effects.retain(|(path, _)| path != key && !path.starts_with(&format!("{key}.")));
        effects.push((key.to_owned(), effect));
    };
    if !labels.is_empty() && !is_on {
        replace(LABELS, IS_OFF);
    } else if !labels.is_empty() && !has_servers {
        replace(LABELS, ignored("only span metrics that are sent by remote write get these labels"));
    }
    if !has_servers {
        return;
    }
    if !is_on || tree::is_true(file, "auth_enabled") {
        tree::take(file, "remote_write");

        return replace(KEY, if is_on { SEVERAL_TENANTS } else { IS_OFF });
    }
    let servers = file.get_mut("remote_write").and_then(Value::as_array_mut).into_iter().flatten();
    for server in servers.filter_map(Value::as_object_mut) {
        let mut rules = vec![json!({"action": "keep", "source_labels": ["__name__"], "regex": SPAN_METRICS})];
        rules.extend(labels.iter().map(|(name, value)| {
            let value = value.as_str().map_or_else(|| value.to_string(), |text| text.replace('$', "$$"));
            json!({"target_label": name, "replacement": value})
        }));
        // A value of another type is rejected when the settings are read.
        if let Value::Array(own) = server.entry("write_relabel_configs").or_insert(json!([])) {
            own.splice(..0, rules);
        }
    }
}
