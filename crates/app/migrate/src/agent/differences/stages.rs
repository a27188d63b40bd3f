//! Differences in pipeline stages. Some depend on how values flow between stages, so this module also tracks that flow.

use super::{ALLOY, Difference, PROMTAIL, PROMTAIL_AND_ALLOY, Part};
use agent_config::DropStageConfig;
use model::go_regex::GoRegex;
use serde_json::Value;
use std::collections::BTreeSet;

pub const ROWS: &[Difference] = &[
    Difference::new(
        "Replacements without a group",
        PROMTAIL_AND_ALLOY,
        "stage.replace",
        "`replace` has no group, so it replaces the whole match, where the original changes nothing. Put the expression in parentheses.",
    )
    .when(|stage, _| expression(&stage.keys).is_some_and(|regex| regex.group_names().len() <= 1)),
    Difference::new(
        "Missing sources of drop",
        PROMTAIL_AND_ALLOY,
        "stage.drop",
        "`drop` keeps a line whose source is missing or null. The original compares the remaining sources, and counts each key of \
         `json` as present. To drop such a line, give the source a value with a `template` stage.",
    )
    .when(|stage, _| may_match_missing_source(&stage.keys)),
    Difference::new(
        "Missing fields of JSON",
        PROMTAIL_AND_ALLOY,
        "stage.json",
        "If a field is missing, `json` keeps an earlier value or label of the same name, which the original removes. Use another name.",
    )
    .when(|stage, _| stage.flow.contains(&Flow::OverwritesValue)),
    Difference::new(
        "Extracted values inside match",
        PROMTAIL_AND_ALLOY,
        "stage.match",
        "`match` keeps the extracted values, where the original first overwrites them with the labels of the same names. Set such a \
         value with a `template` stage.",
    )
    .when(|stage, _| stage.at("stages").is_array() && stage.flow.contains(&Flow::PrecedesAmbiguousName)),
    Difference::new(
        "A value and a label of one name",
        PROMTAIL_AND_ALLOY,
        "stage.structured_metadata",
        "`structured_metadata` takes the extracted value, where the original takes the label of the same name. Use another name.",
    )
    .when(|stage, _| stage.flow.contains(&Flow::ReadsAmbiguousName)),
    Difference::new(
        "Kept labels after tenant",
        PROMTAIL_AND_ALLOY,
        "stage.labelallow",
        "`labelallow` and `stage.label_keep` keep the tenant of an earlier `tenant` stage. The original removes it unless they list \
         `__tenant_id__`.",
    )
    .when(|stage, _| stage.flow.contains(&Flow::FollowsTenant) && !stage.mentions("__tenant_id__")),
    Difference::new(
        "Lines that the container runtime has split",
        PROMTAIL_AND_ALLOY,
        "stage.cri",
        "A line that `cri` joins has the time of its first part instead of its last.",
    )
    // The key `docker_fallback` is Trefoil's own. The translation of `loki.source.kubernetes` sets it.
    .when(|stage, _| !stage.has("docker_fallback")),
    Difference::new(
        "Order of packed fields",
        PROMTAIL_AND_ALLOY,
        "stage.pack",
        "`pack` sorts all keys of its JSON object instead of putting `_entry` last. `unpack` reads both alike.",
    ),
    Difference::new(
        "Equal timestamps",
        PROMTAIL_AND_ALLOY,
        "stage.timestamp",
        "Lines with the same timestamp are put a nanosecond apart only if they also have the same text, so that all are stored. \
         Promtail never moves them, so its counts can be lower. Alloy moves all lines with equal timestamps by default.",
    )
    .minor(),
    Difference::new(
        "Functions of templates",
        PROMTAIL_AND_ALLOY,
        "stage.template stage.replace",
        "In [templates](templates.md), `keys` and `values` are sorted by key, and `urlParse` does not fail on a malformed URL.",
    )
    .when(|stage, _| calls(stage.text("template")) || calls(stage.text("replace"))),
    Difference::new(
        "Rules for secrets",
        ALLOY,
        "stage.secretfilter",
        "`loki.secretfilter` has about fifty rules for common tokens and keys, and \
         [one for secret fields](../../guide/collect/agent-pipelines.md#remove-secrets-from-logs). Alloy has more than two hundred \
         from Gitleaks. Set `gitleaks_config` to use any Gitleaks file.",
    )
    .when(|stage, _| !stage.has("gitleaks_config")),
    Difference::new(
        "Metrics of stages",
        ALLOY,
        "stage.metrics",
        "Metrics of `stage.metrics` lack the labels `component_id` and `component_path`. They are served on the agent's port, which \
         is 9080 unless the command line names another.",
    ),
    Difference::new(
        "Empty prefixes of metrics",
        PROMTAIL,
        "stage.metrics",
        "A metric with an empty `prefix` has none, where Promtail uses `promtail_custom_`. Remove the key to get Promtail's name.",
    )
    .when(|stage, _| stage.mentions(r#""prefix":"""#)),
];

/// A relation between a stage and the others. A name is ambiguous if a label and an extracted value with that name may differ.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// The stage extracts a value under a name that a source label or an earlier stage has already set.
    OverwritesValue,
    /// The stage's settings mention an ambiguous name.
    ReadsAmbiguousName,
    /// This is a `match` stage, and a stage inside or after it reads an ambiguous name.
    PrecedesAmbiguousName,
    /// An earlier stage sets the tenant.
    FollowsTenant,
}

/// Returns a `Part` with its `Flow` for each of `stages`, including nested ones. `labels` are the names of
/// the source's labels.
///
/// The stages are walked in order, while the names of the labels and of the extracted values are tracked. A
/// name becomes ambiguous if a stage extracts a value under the name of a label, or sets a label from
/// something other than the value of the same name.
pub fn parts(place: &str, stages: &[Value], mut labels: BTreeSet<String>) -> Vec<Part> {
    let stages = flatten(stages);
    let mut parts = Vec::new();
    let mut values = labels.clone();
    let mut ambiguous = BTreeSet::<String>::new();
    for (at, &(name, keys)) in stages.iter().enumerate() {
        let fields = [&keys["expressions"], &keys["mapping"]].into_iter().filter_map(Value::as_object);
        let mut written: BTreeSet<String> = fields.flat_map(|fields| fields.keys().cloned()).collect();
        written.extend(expression(keys).iter().flat_map(GoRegex::group_names).flatten().cloned());
        written.extend(
            keys["source"].as_str().filter(|_| matches!(name, "template" | "replace")).map(str::to_owned),
        );
        let overwrites = !written.is_disjoint(&values);
        ambiguous.extend(written.intersection(&labels).cloned());
        values.extend(written);
        for (label, source) in
            keys.as_object().filter(|_| matches!(name, "labels" | "static_labels")).into_iter().flatten()
        {
            labels.insert(label.clone());
            ambiguous.extend(
                source.as_str().filter(|source| !["", label].contains(source)).map(|_| label.clone()),
            );
        }
        let reads = |keys: &Value| ambiguous.iter().any(|label| keys.to_string().contains(label));
        let is_read_later = || stages[at..].iter().any(|(name, keys)| *name != "match" && reads(keys));
        let flow = [
            (overwrites, Flow::OverwritesValue),
            (reads(keys), Flow::ReadsAmbiguousName),
            (name == "match" && is_read_later(), Flow::PrecedesAmbiguousName),
            (stages[..at].iter().any(|(name, _)| *name == "tenant"), Flow::FollowsTenant),
        ];
        let flow = flow.into_iter().filter_map(|(holds, flow)| holds.then_some(flow)).collect();
        parts.push(Part { flow, ..Part::new(format!("stage.{name}"), place, keys.clone()) });
    }
    parts
}

/// The names and settings of `stages` and of those inside them, in their order.
fn flatten(stages: &[Value]) -> Vec<(&str, &Value)> {
    let mut all = Vec::new();
    for (name, keys) in stages.iter().filter_map(Value::as_object).flatten() {
        all.push((name.as_str(), keys));
        all.extend(keys["stages"].as_array().into_iter().flat_map(|stages| flatten(stages)));
    }
    all
}

fn expression(keys: &Value) -> Option<GoRegex> {
    GoRegex::new(keys["expression"].as_str()?).ok()
}

/// Whether an action of `template` calls one of the functions that differ.
fn calls(template: &str) -> bool {
    let actions = template.split("{{").skip(1).filter_map(|rest| rest.split("}}").next());
    let mut words = actions.flat_map(|action| action.split([' ', '(', ')', '|']));
    words.any(|word| matches!(word, "keys" | "values" | "urlParse"))
}

/// Whether a `drop` stage could behave differently when a source is missing. With one source, that needs
/// conditions which accept an empty value. With several sources it is always possible.
fn may_match_missing_source(keys: &Value) -> bool {
    let Ok(drop) = config::yaml::read::<DropStageConfig>(keys.clone()) else { return false };
    match drop.source.0.iter().flat_map(|names| names.split(',')).count() {
        0 => false,
        1 => {
            drop.value.is_none_or(|value| value.is_empty())
                && expression(keys).is_none_or(|regex| regex.is_match(b""))
        }
        _ => true,
    }
}
