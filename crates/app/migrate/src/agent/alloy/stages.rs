//! Translates the stages of `loki.process` into the agent's stages.

use super::NO_SETTING;
use super::client::declared;
use super::syntax::Block;
use agent_config::{MetricActionConfig, STAGES, TruncateRuleConfig};
use config::keys::Keys;
use serde_json::{Map, Value, json};
use std::collections::HashMap;

/// The prefix that Alloy gives a metric that does not set one.
const METRIC_PREFIX: &str = "loki_process_custom_";

/// Takes the stages in `keys`, in the order given by `block`, because `keys` does not preserve it.
pub fn of_block(block: &Block, keys: &Keys) -> Vec<Value> {
    let mut stages = Vec::new();
    let mut by_name = HashMap::new();
    for inner in &block.blocks {
        let Some(name) = inner.name.strip_prefix("stage.") else { continue };
        let same = by_name.entry(name).or_insert_with(|| keys.items(&inner.name).into_iter());
        let Some(keys) = same.next() else { continue };
        if name == "metrics" {
            stages.push(json!({"metrics": with_prefixes(metrics(&keys))}));
            continue;
        }
        stages.extend(of_stage(name, inner, &keys));
        // The agent has a stage of its own for this attribute.
        if name == "structured_metadata" {
            let regex = keys.take("regex").filter(|regex| regex != "");
            stages.extend(regex.map(|regex| json!({"structured_metadata_regex": regex})));
        }
    }
    stages
}

fn of_stage(name: &str, block: &Block, keys: &Keys) -> Option<Value> {
    let values = |empty: Value| keys.take("values").unwrap_or(empty);
    Some(match name {
        "label_drop" => json!({"labeldrop": values(json!([]))}),
        "label_keep" => json!({"labelallow": values(json!([]))}),
        "structured_metadata_drop" => json!({name: values(json!([]))}),
        "static_labels" | "structured_metadata" => json!({name: values(json!({}))}),
        "labels" if keys.take("source_type").is_some_and(|source| source == "structured_metadata") => {
            json!({"labels_from_metadata": values(json!({}))})
        }
        "labels" => {
            keys.only("source_type", &"extracted".into(), "it must be extracted or structured_metadata");
            json!({name: values(json!({}))})
        }
        "docker" | "decolorize" => {
            // Opening the block marks the block itself as known. Any key in it is still reported as unknown.
            keys.entries();
            json!({name: {}})
        }
        "truncate" => {
            let rule = |rule: &Keys| declared(rule, TruncateRuleConfig::SETTINGS);
            json!({name: {"rules": keys.items("rule").iter().map(rule).collect::<Value>()}})
        }
        _ => {
            let Some((_, settings)) = STAGES.iter().find(|(other, _)| *other == name) else {
                keys.refuse("", "the agent has no such stage; check its spelling, or remove it");
                return None;
            };
            let mut settings = declared(keys, settings);
            match name {
                "match" => drop(settings.insert("stages".to_owned(), of_block(block, keys).into())),
                "multiline" => keys.only("trim_newlines", &true.into(), NO_SETTING),
                "timestamp" => keys.only("action_on_duplicate_timestamp", &"keep".into(), NO_SETTING),
                _ => {}
            }
            json!({name: settings})
        }
    })
}

/// Gives Alloy's default prefix to each metric that has none.
fn with_prefixes(mut metrics: Map<String, Value>) -> Map<String, Value> {
    for metric in metrics.values_mut() {
        if metric["prefix"].as_str().is_none_or(str::is_empty) {
            crate::tree::set(metric, "prefix", METRIC_PREFIX.into());
        }
    }
    metrics
}

/// Metrics by name, each with its settings.
fn metrics(stage: &Keys) -> Map<String, Value> {
    let mut metrics = Map::new();
    for kind in ["Counter", "Gauge", "Histogram"] {
        for keys in stage.items(&format!("metric.{}", kind.to_lowercase())) {
            let mut metric = keys.renamed(&["description", "prefix", "source", "max_idle_duration"]);
            metric.insert("type".to_owned(), kind.into());
            metric.insert("config".to_owned(), declared(&keys, MetricActionConfig::SETTINGS).into());
            if keys.text("name").is_none_or(|name| metrics.insert(name, metric.into()).is_some()) {
                keys.refuse("name", "each metric of a stage needs a name of its own");
            }
        }
    }
    metrics
}
