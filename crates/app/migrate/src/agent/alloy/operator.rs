//! The components `prometheus.operator.KIND` of Alloy as sections of `prometheus_operator`.

use super::super::network::{Kind, Network, missing};
use super::components::{client, renamed};
use super::id;
use super::syntax::Block;
use super::values::Values;
use crate::effect::{KeyEffect, refused, used_as};
use model::PerSignal;
use serde_json::{Map, Value, json};

/// Keys of the block `scrape`, as `theirs=ours` or the name that both have.
const DEFAULTS: &[&str] = &[
    "default_scrape_interval=scrape_interval",
    "default_scrape_timeout=scrape_timeout",
    "default_sample_limit=sample_limit",
    "scrape_native_histograms",
];

/// Adds a component `prometheus.operator.KIND`.
pub fn monitors(
    block: &Block,
    values: &Values<'_>,
    next: PerSignal<Vec<String>>,
    network: &mut Network,
) -> KeyEffect {
    let key = match block.name.rsplit('.').next() {
        Some("servicemonitors") => "service_monitors",
        Some("podmonitors") => "pod_monitors",
        Some("probes") => "probes",
        Some("scrapeconfigs") => "scrape_configs",
        _ => return missing("component"),
    };
    let (name, settings) = (id(block), values.object(block));
    let inner = |name: &str| block.inner(name).next().map(|inner| values.object(inner)).unwrap_or_default();
    let Some(selector) =
        block.inner("selector").next().map_or(Some(String::new()), |own| selector(own, values))
    else {
        return refused("the operator of a match_expression must be In, NotIn, Exists or DoesNotExist");
    };
    let defaults = inner("scrape");
    for key in
        defaults.keys().filter(|key| !DEFAULTS.iter().any(|known| known.split('=').next() == Some(key)))
    {
        values.note_problem(&format!("{name}.scrape.{key}"));
    }
    let mut section = renamed(&defaults, DEFAULTS);
    section["enabled"] = true.into();
    section["divided"] = inner("clustering").get("enabled").is_some_and(|enabled| enabled == true).into();
    section["selector"] = selector.into();
    section["namespaces"] =
        settings.get("namespaces").filter(|names| names.is_array()).cloned().unwrap_or(json!([]));
    section["relabel_configs"] = values.rules(block).into();
    let cluster = inner("client");
    let mut common = client(&cluster).1;
    common.extend(object(renamed(&cluster, &["api_server", "kubeconfig_file"])));
    if key == "service_monitors" {
        common.extend(object(renamed(&settings, &["kubernetes_role=service_discovery_role"])));
        if settings.get("allow_arbitrary_file_access").is_some_and(|allow| allow == true) {
            common.insert("allowed_files".to_owned(), json!(["/"]));
        }
    }
    let conflicts = |other: &Kind| match other {
        Kind::Monitors { key: own, common: theirs, .. } => {
            *own == key
                || ["api_server", "kubeconfig_file"].iter().any(|key| theirs.get(*key) != common.get(*key))
        }
        _ => false,
    };
    if network.has(conflicts) {
        return refused(
            "the agent follows each kind once, and all in one cluster; join the components, or run another agent",
        );
    }
    network.add(name, Kind::Monitors { key, section, common }, next);
    used_as("prometheus_operator")
}

fn object(value: Value) -> Map<String, Value> {
    if let Value::Object(object) = value { object } else { Map::new() }
}

/// A block `selector` as `kubectl -l` takes it; `None` for an unknown operator.
fn selector(block: &Block, values: &Values<'_>) -> Option<String> {
    let labels = object(values.object(block).remove("match_labels").unwrap_or_default());
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut parts: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={}", text(value))).collect();
    for expression in block.inner("match_expression") {
        let expression = Value::Object(values.object(expression));
        let key = text(&expression["key"]);
        let list: Vec<String> = expression["values"].as_array().into_iter().flatten().map(text).collect();
        parts.push(match expression["operator"].as_str()? {
            "In" => format!("{key} in ({})", list.join(",")),
            "NotIn" => format!("{key} notin ({})", list.join(",")),
            "Exists" => key,
            "DoesNotExist" => format!("!{key}"),
            _ => return None,
        });
    }
    Some(parts.join(","))
}
