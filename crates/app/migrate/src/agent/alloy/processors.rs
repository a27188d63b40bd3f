//! Alloy's names for processor settings. Most are the same as in the Collector, but the Collector's lists are
//! blocks in Alloy, with singular names.

use config::keys::Keys;
use serde_json::{Map, Value, json};

/// The agent's processors, which have the same settings as in the Collector.
const PROCESSORS: &[&str] = &[
    "attributes",
    "deltatocumulative",
    "filter",
    "groupbyattrs",
    "k8sattributes",
    "probabilistic_sampler",
    "redaction",
    "resource",
    "resourcedetection",
    "tail_sampling",
    "transform",
];

/// For each section path, the Alloy blocks that represent list items, with the name of the Collector's list.
const ITEMS: &[(&str, &[(&str, &str)])] = &[
    ("attributes", &[("action", "actions")]),
    ("attributes.include", MATCH_ITEMS),
    ("attributes.exclude", MATCH_ITEMS),
    ("resource", &[("action", "attributes")]),
    ("spanmetrics", &[("dimension", "dimensions"), ("calls_dimension", "calls_dimensions")]),
    ("spanmetrics.events", &[("dimension", "dimensions")]),
    ("spanmetrics.histogram", &[("dimension", "dimensions")]),
    ("tail_sampling", &[("policy", "policies")]),
    ("k8sattributes", &[("pod_association", "pod_association")]),
    ("k8sattributes.pod_association", &[("source", "sources")]),
    ("k8sattributes.extract", &[("label", "labels"), ("annotation", "annotations")]),
    ("k8sattributes.exclude", &[("pod", "pods")]),
    ("k8sattributes.filter", &[("label", "labels"), ("field", "fields")]),
    (
        "transform",
        &[
            ("trace_statements", "trace_statements"),
            ("metric_statements", "metric_statements"),
            ("log_statements", "log_statements"),
        ],
    ),
    (
        "filter",
        &[
            ("trace_conditions", "trace_conditions"),
            ("metric_conditions", "metric_conditions"),
            ("log_conditions", "log_conditions"),
        ],
    ),
];
const MATCH_ITEMS: &[(&str, &str)] = &[
    ("attribute", "attributes"),
    ("resource", "resources"),
    ("library", "libraries"),
    ("log_severity", "log_severity_number"),
];

/// The type of the processor or connector `name` in the agent.
pub fn known(name: &str) -> Option<&'static str> {
    let (name, known) = match name.strip_prefix("otelcol.connector.") {
        Some(name) => (name, &["servicegraph", "spanlogs", "spanmetrics"][..]),
        None => (name.strip_prefix("otelcol.processor.")?, PROCESSORS),
    };
    known.iter().find(|known| **known == name).copied()
}

/// Takes the settings of a processor and renames them to the Collector's keys. The processor itself rejects unknown keys.
pub fn settings(kind: &str, keys: &Keys) -> Value {
    let statements = (kind == "transform").then(|| keys.section("statements"));
    let mut settings = with_lists(kind, keys.take_rest());
    // Statements listed by signal, whose context is inferred from their text. They run after the statements with an explicit context.
    for (signal, texts) in statements.iter().flat_map(|block| block.renamed(&["log", "metric", "trace"])) {
        match &mut settings[format!("{signal}_statements")] {
            Value::Array(groups) => groups.push(json!({"statements": texts})),
            other => *other = texts,
        }
    }
    match (kind, settings.as_object_mut()) {
        ("filter", Some(settings)) => _ = settings.entry("error_mode").or_insert_with(|| "ignore".into()),
        ("spanmetrics", Some(settings)) => span_metrics(settings),
        ("servicegraph", Some(settings)) => {
            if let Some(name) = settings.remove("database_name_attribute") {
                settings.entry("database_name_attributes").or_insert_with(|| json!([name]));
            }
        }
        _ => {}
    }
    settings
}

fn span_metrics(settings: &mut Map<String, Value>) {
    if let Some(Value::String(temporality)) = settings.get_mut("aggregation_temporality") {
        temporality.insert_str(0, "AGGREGATION_TEMPORALITY_");
    }
    if settings.remove("include_collector_instance_id").is_none_or(|include| include != true)
        && let Value::Array(names) = settings.entry("exclude_dimensions").or_insert_with(|| json!([]))
    {
        names.push("collector.instance.id".into());
    }
}

/// Renames the keys in the section at `path`, and in the sections below it, to the Collector's names. For
/// example, the `action` blocks of the processor `attributes` become the list `actions`, even if there is
/// only one block.
fn with_lists(path: &str, keys: Map<String, Value>) -> Value {
    let items = ITEMS.iter().find(|(place, _)| *place == path).map_or(&[][..], |(_, items)| items);
    let key = |(name, value): (String, Value)| {
        let renamed = items.iter().find(|(old, _)| *old == name).map(|(_, new)| *new);
        let inner = format!("{path}.{name}");
        let value = match value {
            Value::Object(keys) => with_lists(&inner, keys),
            Value::Array(values) => {
                let item = |value| match value {
                    Value::Object(keys) => with_lists(&inner, keys),
                    value => value,
                };
                values.into_iter().map(item).collect()
            }
            value => value,
        };
        match renamed {
            Some("log_severity_number") => ("log_severity_number".to_owned(), value),
            Some(list) => (list.to_owned(), if value.is_array() { value } else { Value::Array(vec![value]) }),
            None => (name, value),
        }
    };
    // A processor has to see a key without a value, to reject it if it is unknown.
    let is_processor = PROCESSORS.iter().any(|kind| path.split('.').next() == Some(*kind));
    Value::Object(keys.into_iter().filter(|(_, value)| is_processor || !value.is_null()).map(key).collect())
}
