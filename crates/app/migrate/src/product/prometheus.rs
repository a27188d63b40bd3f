//! The keys of Prometheus. Given a Prometheus file, Trefoil scrapes, evaluates rules and sends alerts in place of Prometheus.

use super::NO_SUCH_SETTING;
use crate::effect::{KeyEffect, ignored, not_needed, refused, used_as};
use crate::tree;
use crate::variables;
use crate::walk::Table;
use base::unit::{ByteSize, DAY_NS, Period};
use config::Config;
use serde_json::Value;

/// Effect of each key.
pub const KEYS: &Table<'_> = &[
    ("global", used_as("global")),
    ("global.evaluation_interval", used_as("ruler.evaluation_interval")),
    ("global.rule_query_offset", used_as("limits_config.ruler_evaluation_delay_duration")),
    ("global.query_log_file", ignored("the file is not written; the server's log has all queries")),
    ("runtime", not_needed("Trefoil has no garbage collector")),
    ("scrape_configs", used_as("scrape_configs")),
    ("scrape_config_files", used_as("scrape_config_files")),
    ("rule_files", used_as("rule_files")),
    ("alerting", used_as("alerting")),
    (
        "alertmanager",
        refused(
            "this section configures the built-in Alertmanager; name other Alertmanagers in alerting.alertmanagers",
        ),
    ),
    ("remote_write", used_as("remote_write")),
    ("remote_read", ignored("queries read only what is stored here; Trefoil itself answers remote read")),
    ("storage.tsdb.retention.time", used_as("limits_config.compactor_blocks_retention_period")),
    ("storage.tsdb.retention.size", used_as("compactor.blocks_retention_size")),
    (
        "storage.tsdb.retention.percentage",
        refused("a share of the disk is not supported; set storage.tsdb.retention.size"),
    ),
    ("storage.tsdb.out_of_order_time_window", not_needed("samples are accepted in any order")),
    ("storage.exemplars", not_needed("exemplars are stored with their samples")),
    ("storage", NO_SUCH_SETTING),
    ("otlp.promote_resource_attributes", KeyEffect::Used),
    (
        "otlp.keep_identifying_resource_attributes",
        used_as("limits_config.otel_keep_identifying_resource_attributes"),
    ),
    ("otlp.promote_scope_metadata", used_as("limits_config.otel_promote_scope_metadata")),
    ("otlp.translation_strategy", KeyEffect::Used),
    ("otlp", ignored("OTLP metrics are translated with Prometheus' defaults")),
    ("tracing", ignored("the server sends no traces about itself")),
];

/// The effect of keys that Prometheus does not have. Prometheus also refuses to start with such a key, and a misspelt section would disable
/// all rules or alerts.
pub const UNKNOWN: KeyEffect = refused("Prometheus has no such key; correct or remove it");

/// The subdirectory of Prometheus' data directory in which Trefoil keeps its data, so that both can coexist.
pub const DATA_DIRECTORY: &str = "trefoil";

/// The keys of the retention limits.
const RETENTION_PERIOD: &str = "limits_config.compactor_blocks_retention_period";
const RETENTION_SIZE: &str = "compactor.blocks_retention_size";

/// Time for which Prometheus keeps samples if neither time nor size is set.
pub const RETENTION: Period = Period(15 * DAY_NS);

/// The warning that [`RETENTION`] does not apply.
pub const RETENTION_OFF: &str = "metrics are kept forever, not for Prometheus' default of 15 days, because no setting says that they \
    may be deleted; set --storage.tsdb.retention.time=15d to delete older ones, or set it to 0 to end this warning";

/// Removes the sections that only Trefoil has from `file`, and returns them.
pub fn take_own_sections(file: &mut Value) -> Value {
    let names = Config::SETTINGS.iter().map(|setting| setting.name);
    // If the `alerting` section were misnamed `alertmanager` and accepted, no alerts would be sent.
    let is_alerting = |keys: &serde_json::Map<String, Value>| {
        ["alertmanagers", "static_configs"].iter().any(|key| keys.contains_key(*key))
    };
    let is_built_in = file["alertmanager"].as_object().is_some_and(|keys| !is_alerting(keys));
    let own = names
        .filter(|name| KEYS.iter().all(|(key, _)| key != name) || (*name == "alertmanager" && is_built_in));
    Value::Object(own.filter_map(|name| Some((name.to_owned(), tree::take(file, name)?))).collect())
}

/// Whether `file` sets a retention period or size for metrics. It must have Trefoil's keys, including those from flags.
pub fn has_retention(file: &Value) -> bool {
    tree::at(file, RETENTION_PERIOD).is_some() || has_size(file, RETENTION_SIZE)
}

/// Gives `file` the default retention period.
pub fn set_retention(file: &mut Value) {
    tree::set(file, RETENTION_PERIOD, format!("{}d", RETENTION.ns() / DAY_NS).into());
}

/// Whether a size limit is set at `path`. A size of 0 means no limit.
fn has_size(file: &Value, path: &str) -> bool {
    let size = tree::at(file, path).and_then(|size| config::yaml::read::<ByteSize>(size.clone()).ok());
    size.is_some_and(|size| size.0 > 0)
}

/// Translates the keys whose values have another form here. The retention period depends on flags; see [`has_retention`].
pub fn complete(original: &Value, file: &mut Value) {
    if let Some(names) = original.pointer("/otlp/promote_resource_attributes").and_then(Value::as_array) {
        let names: Vec<_> = names.iter().filter_map(Value::as_str).collect();
        tree::set(file, "limits_config.promote_otel_resource_attributes", names.join(",").into());
    }
    if let Some(strategy) = original.pointer("/otlp/translation_strategy").and_then(Value::as_str) {
        tree::set(
            file,
            "limits_config.otel_metric_suffixes_enabled",
            strategy.ends_with("WithSuffixes").into(),
        );
        if matches!(strategy, "NoTranslation" | "NoUTF8EscapingWithSuffixes") {
            tree::set(file, "limits_config.otel_utf8_names_enabled", true.into());
        }
    }
    // Prometheus starts even if rule files are missing. Trefoil allows that only for patterns, so turn each name into a pattern.
    for name in file.pointer_mut("/rule_files").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(pattern) = name.as_str().and_then(optional_file) {
            *name = pattern.into();
        }
    }
    let labels = file.pointer_mut("/global/external_labels").and_then(Value::as_object_mut);
    for (_, value) in labels.into_iter().flatten() {
        if let Some(text) = value.as_str() {
            *value = variables::expand(text).into();
        }
    }
}

/// Returns the file name from which [`optional_file`] has made `pattern`. Any other pattern is returned unchanged.
pub fn named_file(pattern: &str) -> String {
    let at = pattern.rfind('/').map_or(0, |at| at + 1);
    let name = pattern[at..].strip_prefix('[').and_then(|rest| rest.split_once(']'));
    match name.filter(|(first, _)| first.chars().count() == 1) {
        Some((first, rest)) => format!("{}{first}{rest}", &pattern[..at]),
        None => pattern.to_owned(),
    }
}

/// Returns a glob pattern that matches only the file `name`: `rules/node.yml` becomes `rules/[n]ode.yml`.
/// Returns `None` if `name` already has wildcards, or if its file name does not begin with a letter or digit.
fn optional_file(name: &str) -> Option<String> {
    let at = name.rfind('/').map_or(0, |at| at + 1);
    let first = name[at..].chars().next().filter(|first| first.is_alphanumeric())?;
    let rest = &name[at + first.len_utf8()..];
    (!name.contains(['*', '?', '['])).then(|| format!("{}[{first}]{rest}", &name[..at]))
}
