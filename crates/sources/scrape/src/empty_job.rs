//! Explains why a job has no targets: discovery finds nothing, or a rule drops everything.

use crate::endpoint::discovered_labels;
use crate::settings::JobSettings;
use config::alerting::RelabelConfig;
use config::discovery::{KubernetesDiscoveryConfig, LabelRequirement};
use config::masked;
use model::Labels;
use relabel::Relabeling;
use std::collections::BTreeSet;

/// Maximum number of example values from dropped targets that a reason lists.
const EXAMPLES_MAX: usize = 8;

/// Explains why none of the `found` targets is left in a job.
pub fn reason(settings: &JobSettings, found: &[Labels]) -> String {
    if found.is_empty() {
        let selection = settings.config.kubernetes_sd_configs.first();
        return selection.map_or_else(|| "service discovery finds no targets".to_owned(), nothing_selected);
    }
    // The targets that pass the most rules are most likely the intended ones. So find the last rule that
    // drops a target, and collect the values on which it does.
    let mut last = None::<(usize, &RelabelConfig)>;
    let mut examples = BTreeSet::new();
    for labels in found {
        let mut labels = discovered_labels(settings, labels);
        let Some((at, rule)) = Relabeling::find_dropping(&settings.target_relabelings, &mut labels) else {
            return "no discovered target is valid".to_owned();
        };
        if last.is_none_or(|(known, _)| at > known) {
            (last, examples) = (Some((at, rule)), BTreeSet::new());
        }
        if last.is_some_and(|(known, _)| at == known) && examples.len() < EXAMPLES_MAX {
            let values =
                rule.source_labels.iter().map(|name| masked::label(name, labels.get(name).unwrap_or("")));
            examples.insert(format!("{:?}", values.collect::<Vec<_>>().join(&rule.separator)));
        }
    }
    last.map(|(_, rule)| all_dropped(rule, &Vec::from_iter(examples).join(", "))).unwrap_or_default()
}

fn all_dropped(rule: &RelabelConfig, examples: &str) -> String {
    let sources = rule.source_labels.join(", ");
    let action = &rule.action;
    let regex = &rule.regex;
    match sources.rsplit_once("_port_").filter(|_| action == "keep" && rule.source_labels.len() == 1) {
        Some((_, part @ ("name" | "number"))) => {
            format!("no selected target has the port {part} {regex:?}; their port {part}s include {examples}")
        }
        _ => format!(
            "relabelling drops all targets at the rule `{action}` with the regex {regex:?} on [{sources}]; their values include {examples}"
        ),
    }
}

fn nothing_selected(config: &KubernetesDiscoveryConfig) -> String {
    let objects = match config.role.as_str() {
        "pod" => "pod with an IP address",
        "endpoints" | "endpointslice" => "Service with endpoints",
        role => role,
    };
    let place = match config.namespaces.names.as_slice() {
        [] => String::new(),
        names => format!(" in the namespace {}", names.join(" or ")),
    };
    let requirement = |LabelRequirement { key, operator, values }: &LabelRequirement| match (
        operator.as_str(),
        values.as_slice(),
    ) {
        ("In", [value]) => format!("{key}={value}"),
        ("Exists", _) => key.clone(),
        ("DoesNotExist", _) => format!("!{key}"),
        _ => format!("{key} {} ({})", operator.to_lowercase(), values.join(",")),
    };
    match config.match_expressions.iter().map(requirement).collect::<Vec<_>>().join(",").as_str() {
        "" => format!("service discovery finds no {objects}{place}"),
        selector => format!("no {objects}{place} matches the selector {selector}"),
    }
}
