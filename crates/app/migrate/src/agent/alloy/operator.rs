//! The components `prometheus.operator.KIND` of Alloy as sections of `prometheus_operator`.

use super::super::network::{Kind, Network, missing};
use super::syntax::Block;
use super::values::Values;
use super::{NO_SETTING, client, targets};
use crate::effect::{KeyEffect, refused, used_as};
use config::keys::Keys;
use model::PerSignal;
use serde_json::{Value, json};

/// Keys of the `scrape` block, written as `alloy_name=agent_name`, or as a single name if both are the same.
const DEFAULTS: &[&str] = &[
    "default_scrape_interval=scrape_interval",
    "default_scrape_timeout=scrape_timeout",
    "default_sample_limit=sample_limit",
    "scrape_native_histograms",
];

/// Keys of the block `scrape` that the agent supports only when they are off.
const SWITCHES: &[&str] = &[
    "convert_classic_histograms_to_nhcb",
    "enable_type_and_unit_labels",
    "scrape_classic_histograms",
    "start_timestamp_zero_ingestion",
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
    let keys = values.keys(block);
    let defaults = keys.section("scrape");
    SWITCHES.iter().for_each(|key| defaults.only(key, &false.into(), NO_SETTING));
    for key in ["native_histogram_bucket_limit", "native_histogram_min_bucket_factor"] {
        defaults.only(key, &0.into(), NO_SETTING);
    }
    let mut section = Value::from(defaults.renamed(DEFAULTS));
    section["enabled"] = true.into();
    section["divided"] = keys.section("clustering").flag("enabled").unwrap_or(false).into();
    section["selector"] = selector(&keys.section("selector")).into();
    section["namespaces"] = keys.texts("namespaces").into();
    section["relabel_configs"] = targets::rules(&keys, "rule").into();
    let mut common = client::kubernetes(&keys);
    if key == "service_monitors" {
        common.extend(keys.renamed(&["kubernetes_role=service_discovery_role"]));
        if keys.flag("allow_arbitrary_file_access") == Some(true) {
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
    network.add(keys.path(), Kind::Monitors { key, section, common }, next);
    used_as("prometheus_operator")
}

/// Takes a block `selector`, and returns it in the syntax of `kubectl -l`.
fn selector(keys: &Keys) -> String {
    let labels: config::TextMap = keys.read("match_labels").unwrap_or_default();
    let mut parts: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    for expression in keys.items("match_expression") {
        let key = expression.text("key").unwrap_or_default();
        let list = expression.texts("values").join(",");
        match expression.text("operator").as_deref() {
            Some("In") => parts.push(format!("{key} in ({list})")),
            Some("NotIn") => parts.push(format!("{key} notin ({list})")),
            Some("Exists") if list.is_empty() => parts.push(key),
            Some("DoesNotExist") if list.is_empty() => parts.push(format!("!{key}")),
            _ => expression
                .refuse("operator", "it must be In or NotIn, or Exists or DoesNotExist without values"),
        }
    }
    parts.join(",")
}
