//! The stages of `loki.process` as those of the agent.

use super::syntax::Block;
use super::values::Values;
use crate::effect::{KeyEffect, refused};
use agent_config::STAGES;
use serde_json::{Map, Value, json};

/// Stages with another name in Promtail, whose only attribute is their value.
const RENAMED: &[(&str, &str)] = &[
    ("label_drop", "labeldrop"),
    ("label_keep", "labelallow"),
    ("labels", "labels"),
    ("static_labels", "static_labels"),
    ("structured_metadata", "structured_metadata"),
    ("structured_metadata_drop", "structured_metadata_drop"),
];
/// Stages without attributes.
const PLAIN: &[&str] = &["docker", "decolorize"];

/// Stages that choose lines or change them for good, so that none of their attributes may be left out.
const CHOOSING: &[&str] = &["drop", "limit", "luhn", "match", "replace", "sampling", "tenant"];
const NO_CHOICE: KeyEffect =
    refused("the agent does not have this, and would send something else than the file says");

/// The stages in a block.
pub fn of_block(values: &Values<'_>, block: &Block) -> Vec<Value> {
    let stages = |stage: &Block| {
        // The agent has a stage of its own for this attribute.
        let regex = stage.attribute("regex").filter(|_| stage.name == "stage.structured_metadata");
        let regex = regex.map(|regex| values.value(regex)).filter(|regex| regex != "");
        of_stage(values, stage)
            .into_iter()
            .chain(regex.map(|regex| json!({"structured_metadata_regex": regex})))
    };
    block.blocks.iter().flat_map(stages).collect()
}

fn of_stage(values: &Values<'_>, block: &Block) -> Option<Value> {
    let name = block.name.strip_prefix("stage.")?;
    if let Some((_, renamed)) = RENAMED.iter().find(|(alloy, _)| *alloy == name) {
        let value = block.attribute("values").map(|value| values.value(value));
        let source = block.attribute("source_type").map(|source| values.value(source));
        let renamed = if source.is_some_and(|source| source == "structured_metadata") {
            "labels_from_metadata"
        } else {
            renamed
        };
        let empty = if renamed.ends_with("drop") || renamed == "labelallow" { json!([]) } else { json!({}) };
        return Some(json!({renamed: value.filter(|value| !value.is_null()).unwrap_or(empty)}));
    }
    if PLAIN.contains(&name) {
        return Some(json!({name: {}}));
    }
    let Some((_, settings)) = STAGES.iter().find(|(other, _)| *other == name) else {
        let is_empty = block.attributes.is_empty() && block.blocks.is_empty();
        match is_empty {
            true => values.note_problem(&block.name),
            false => values.refuse(&block.name, NO_CHOICE),
        }
        return None;
    };
    if name == "metrics" {
        return Some(json!({"metrics": metrics(values, block)}));
    }
    if name == "truncate" {
        return Some(
            json!({"truncate": {"rules": block.inner("rule").map(|rule| values.object(rule)).collect::<Vec<_>>()}}),
        );
    }
    let mut keys = values.object(block);
    keys.retain(|key, _| {
        let is_known = settings.iter().any(|setting| setting.name == key);
        if !is_known && !key.starts_with("stage.") {
            let part = format!("{}.{key}", block.name);
            if CHOOSING.contains(&name) {
                values.refuse(&part, NO_CHOICE)
            } else {
                values.note_problem(&part)
            }
        }
        is_known
    });
    if name == "match" {
        keys.insert("stages".to_owned(), of_block(values, block).into());
    }
    Some(json!({name: keys}))
}

/// Metrics by name, each with its settings.
fn metrics(values: &Values<'_>, block: &Block) -> Map<String, Value> {
    const OWN: &[&str] = &["description", "prefix", "source", "max_idle_duration"];
    let metric = |metric: &Block| {
        let kind = metric.name.strip_prefix("metric.")?;
        let mut keys = values.object(metric);
        let name = keys.remove("name")?.as_str()?.to_owned();
        let mut own = Map::new();
        let mut letters = kind.chars();
        let first = letters.next()?.to_uppercase();
        own.insert("type".to_owned(), format!("{first}{}", letters.as_str()).into());
        for key in OWN {
            own.extend(keys.remove(*key).map(|value| ((*key).to_owned(), value)));
        }
        own.insert("config".to_owned(), keys.into());
        Some((name, own.into()))
    };
    block.blocks.iter().filter_map(metric).collect()
}
