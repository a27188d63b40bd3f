//! The known differences from Promtail and Alloy that apply to a configuration. `trefoil check` and the agent's log report them.

use agent_config::{AgentConfig, DropStageConfig, LogSourceConfig};
use model::go_regex::GoRegex;
use serde_json::Value;
use std::collections::BTreeSet;

/// Returns a sentence for each difference, which begins with its job or processor.
pub fn find(config: &AgentConfig) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for job in &config.scrape_configs {
        let fixed = job.static_configs.iter().flat_map(|group| group.labels.0.keys());
        let labels =
            fixed.chain(job.relabel_configs.iter().map(|rule| &rule.target_label)).cloned().collect();
        let texts = of_job(job).chain(of_stages(&job.pipeline_stages, labels));
        found.extend(texts.map(|text| format!("job {:?}: {text}", job.job_name)));
    }
    for step in config.processors.iter().filter(|step| step.r#type == "stages") {
        let texts =
            step.settings.as_array().into_iter().flat_map(|stages| of_stages(stages, BTreeSet::new()));
        found.extend(texts.map(|text| format!("processor {:?}: {text}", step.name)));
    }
    found
}

fn of_job(job: &LogSourceConfig) -> impl Iterator<Item = &'static str> {
    let mut paths = BTreeSet::new();
    let mut groups = job.static_configs.iter().filter_map(|group| group.labels.0.get("__path__"));
    let source = LogSourceConfig { pipeline_stages: Vec::new(), ..job.clone() };
    [
        (
            !job.keep_all_targets && groups.any(|path| !paths.insert(path)),
            "of several targets with one path, only the last gets the lines; set keep_all_targets: true to send them for each",
        ),
        (
            job.docker_sd_configs.iter().any(|docker| docker.filters.iter().all(|filter| filter.name != "status")),
            "docker_sd_configs also reads stopped containers; the filter {name: status, values: [running]} leaves them out",
        ),
        (
            job.docker_sd_configs.iter().any(|docker| !docker.host.is_empty()),
            "docker_sd_configs finds the containers of this host in /var/lib/docker/containers, not at the daemon; in a container, mount that folder",
        ),
        (
            serde_json::to_string(&source).is_ok_and(|text| text.contains("\"__tenant_id__\"")),
            "__tenant_id__ chooses no tenant in the labels or rules of a source; set another label, and name it in a tenant stage",
        ),
    ]
    .into_iter()
    .filter_map(|(applies, text)| applies.then_some(text))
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

/// `labels` are the names of the source's labels.
fn of_stages(stages: &[Value], mut labels: BTreeSet<String>) -> Vec<&'static str> {
    let (stages, mut found) = (flatten(stages), Vec::new());
    // The names of the extracted values, and of the labels that may differ from the value of their name.
    let (mut values, mut differing) = (labels.clone(), BTreeSet::new());
    for (at, &(name, keys)) in stages.iter().enumerate() {
        let regex = || GoRegex::new(keys["expression"].as_str()?).ok();
        let fields = [&keys["expressions"], &keys["mapping"]].into_iter().filter_map(Value::as_object);
        let mut written: BTreeSet<String> = fields.flat_map(|fields| fields.keys().cloned()).collect();
        written.extend(regex().iter().flat_map(GoRegex::group_names).flatten().cloned());
        written.extend(
            keys["source"].as_str().filter(|_| matches!(name, "template" | "replace")).map(str::to_owned),
        );
        let overwrites = !written.is_disjoint(&values);
        differing.extend(written.intersection(&labels).cloned());
        values.extend(written);
        for (label, source) in
            keys.as_object().filter(|_| matches!(name, "labels" | "static_labels")).into_iter().flatten()
        {
            labels.insert(label.clone());
            differing.extend(
                source.as_str().filter(|source| !["", label].contains(source)).map(|_| label.clone()),
            );
        }
        let is_used_later = |label: &String| {
            stages[at..].iter().any(|(name, keys)| *name != "match" && keys.to_string().contains(label))
        };
        found.push(match name {
            "json" if overwrites => "json keeps an earlier value or label of the same name if a field is missing; use another name",
            "match" if keys["stages"].is_array() && differing.iter().any(is_used_later) => {
                "match does not replace extracted values by the labels of the same names; set such a value with a template stage"
            }
            "structured_metadata" if differing.iter().any(|label| keys.to_string().contains(label)) => {
                "structured_metadata takes an extracted value instead of the label of the same name; use another name"
            }
            "labelallow" if stages[..at].iter().any(|(name, _)| *name == "tenant") => {
                "labelallow does not undo an earlier tenant stage"
            }
            "replace" if regex().is_some_and(|regex| regex.group_names().len() <= 1) => {
                "replace has no group, so it replaces the whole match instead of nothing; put the expression in parentheses"
            }
            "drop" if may_match_missing_source(keys, regex()) => {
                "drop keeps a line whose source is missing or null; to drop it, give the source a value with a template stage"
            }
            "docker" => "docker removes the line break at the end of a line",
            "cri" => "cri gives a joined line the time of its first part instead of its last",
            "pack" => "pack sorts its keys instead of putting _entry last",
            _ => continue,
        });
    }
    found
}

/// Promtail leaves missing sources out of the text that it compares, and counts a key of `json` as present even if it is null.
fn may_match_missing_source(keys: &Value, regex: Option<GoRegex>) -> bool {
    let Ok(drop) = config::yaml::read::<DropStageConfig>(keys.clone()) else { return false };
    match drop.source.0.iter().flat_map(|names| names.split(',')).count() {
        0 => false,
        1 => drop.value.is_none_or(|value| value.is_empty()) && regex.is_none_or(|regex| regex.is_match(b"")),
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_is_reported_only_where_it_applies() {
        for (job, differing, equal) in [
            ("pipeline_stages: [{match: {stages: [{replace: {expression: '%'}}]}}]", "(?:a)", "(a)"),
            ("pipeline_stages: [{drop: {source: a, expression: '%'}}]", "b*", "b+"),
            ("pipeline_stages: [{drop: {source: a%}}]", "", ", value: b"),
            ("pipeline_stages: [{drop: {source: [%], value: b}}]", "a, b", "a"),
            ("static_configs: [{labels: {__path__: a}}, {labels: {__path__: %}}]", "a", "b"),
            ("pipeline_stages: [{template: {source: a}}, {json: {expressions: {%: c}}}]", "a", "b"),
            (
                "pipeline_stages: [{static_labels: {x: z}}, {match: {stages: [{output: {source: %}}]}}]",
                "x",
                "z",
            ),
            ("pipeline_stages: [{%: {}}, {labelallow: [a]}]", "tenant", "output"),
            ("docker_sd_configs: [{filters: [{name: %}]}]", "label", "status"),
            ("docker_sd_configs: [{%: a, filters: [{name: status}]}]", "host", "directory"),
            ("%: [{labels: {__tenant_id__: a}}]", "static_configs", "pipeline_stages"),
        ] {
            let counts = [differing, equal].map(|text| {
                let file = format!("scrape_configs: [{{{}}}]", job.replace('%', text));
                find(&config::yaml::from_str(&file).unwrap()).len()
            });
            assert_eq!(counts, [1, 0], "{job}");
        }
    }
}
