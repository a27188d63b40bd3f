//! Alloy's names for the settings of processors. Most are those of the Collector; lists there are blocks here, with names in the singular.

use super::syntax::Block;
use super::values::Values;
use serde_json::{Map, Value};

/// Processors of the agent, whose settings are those of the Collector.
const PROCESSORS: &[&str] = &[
    "attributes",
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

/// Blocks that stand for items of a list, with its name, by their place.
const ITEMS: &[(&str, &[(&str, &str)])] = &[
    ("attributes", &[("action", "actions")]),
    ("attributes.include", MATCH_ITEMS),
    ("attributes.exclude", MATCH_ITEMS),
    ("resource", &[("action", "attributes")]),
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

/// The type of the processor `otelcol.processor.NAME` in the agent.
pub fn known(name: &str) -> Option<&'static str> {
    let name = name.strip_prefix("otelcol.processor.")?;
    PROCESSORS.iter().find(|known| **known == name).copied()
}

/// The settings of a processor with the keys of the Collector.
pub fn settings(kind: &str, block: &Block, values: &Values<'_>) -> Value {
    let mut settings = values.object(block);
    for key in ["output", "debug_metrics"] {
        settings.remove(key);
    }
    // Statements by signal, whose context is found in them.
    if let Some(Value::Object(statements)) = settings.remove("statements").filter(|_| kind == "transform") {
        for (signal, texts) in statements {
            settings.insert(format!("{signal}_statements"), texts);
        }
    }
    if kind == "filter" {
        settings.entry("error_mode").or_insert_with(|| "ignore".into());
    }
    with_lists(kind, settings)
}

/// The keys in a section with the names of the Collector.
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
    Value::Object(keys.into_iter().filter(|(_, value)| !value.is_null()).map(key).collect())
}
