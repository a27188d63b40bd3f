//! Finds routes and inhibition rules that name default alerts of kube-prometheus-stack. Trefoil's chart has other alerts, so these
//! matchers stop matching when the stack is uninstalled.

use crate::chart::TranslatedValues;
use crate::tree::{self, at};
use regex::Regex;
use serde_json::Value;
use std::collections::BTreeSet;

/// Default alerts of the stack, each with the closest alerts of Trefoil's chart.
const RENAMED: [(&str, &str); 18] = [
    ("KubePodCrashLooping", "ContainerCrashes, ContainerOutOfMemory"),
    ("KubeContainerWaiting", "ContainerCannotStart"),
    ("KubePodNotReady", "PodsUnschedulable, ContainerCannotStart"),
    ("KubeDeploymentReplicasMismatch", "WorkloadDown, WorkloadLacksPods"),
    ("KubeStatefulSetReplicasMismatch", "WorkloadDown, WorkloadLacksPods"),
    ("KubeDaemonSetRolloutStuck", "WorkloadDown, WorkloadLacksPods"),
    ("KubeDeploymentRolloutStuck", "RolloutStuck"),
    ("KubeJobFailed", "JobFailed"),
    ("KubeHpaMaxedOut", "AutoscalerAtMaximum"),
    ("KubeQuotaAlmostFull", "QuotaAlmostUsed"),
    ("KubeQuotaFullyUsed", "QuotaAlmostUsed"),
    ("KubeQuotaExceeded", "QuotaAlmostUsed"),
    ("KubeNodeNotReady", "MachineNotReady"),
    ("KubeNodeUnreachable", "MachineNotReady"),
    ("KubeNodePressure", "MachineUnderPressure"),
    ("NodeFilesystemSpaceFillingUp", "MachineDiskFillsUp"),
    ("NodeFilesystemAlmostOutOfSpace", "MachineDiskFillsUp"),
    ("KubePersistentVolumeFillingUp", "VolumeFillsUp"),
];

/// Name prefixes of the stack's default alerts.
const PREFIXES: [&str; 7] =
    ["Kube", "Node", "Prometheus", "Alertmanager", "etcd", "CPUThrottling", "ConfigReloader"];

/// A regular expression that finds a matcher on `alertname`, such as `alertname=~"Kube.*"`. The first capture
/// group has a quoted value, and the second an unquoted one.
const NAME_MATCHER: &str = r#"\balertname"?\s*(?:=~|!~|!=|=)\s*(?:"([^"]*)"|([^,}]*))"#;

const OTHER_ALERTS: &str = "The chart's alerts replace the stack's default alerts. They are fewer, and have other names, labels and \
                            severities. Check silences and AlertmanagerConfigs against docs/guide/migrate/from-charts.md#default-alerts.";

/// Adds notes on the default alerts, unless the values turn them off.
pub fn add_notes(own: &mut TranslatedValues) {
    if at(&own.values, "agent.rules.alerts").is_some_and(tree::is_off) {
        return;
    }
    own.notes.push(OTHER_ALERTS.to_owned());
    let mut patterns = Vec::new();
    if let Ok(matcher) = Regex::new(NAME_MATCHER) {
        for path in ["alertmanager.route", "alertmanager.inhibit_rules"] {
            add_patterns(at(&own.values, path).unwrap_or(&Value::Null), &matcher, &mut patterns);
        }
    }
    let changes: BTreeSet<String> = patterns.iter().flat_map(|pattern| changes_of(pattern)).collect();
    if !changes.is_empty() {
        own.notes.push(format!(
            "Matchers in alertmanager.config name alerts that end with the stack. Change them, unless your own rules raise these alerts: {}.",
            Vec::from_iter(changes).join("; ")
        ));
    }
}

/// Collects the names and regular expressions with which matchers at or below `value` compare `alertname`.
fn add_patterns(value: &Value, matcher: &Regex, patterns: &mut Vec<String>) {
    match value {
        Value::String(text) => {
            let values =
                matcher.captures_iter(text).filter_map(|found| found.get(1).or_else(|| found.get(2)));
            patterns.extend(values.map(|found| found.as_str().trim().to_owned()));
        }
        Value::Array(items) => items.iter().for_each(|item| add_patterns(item, matcher, patterns)),
        Value::Object(fields) => {
            patterns.extend(fields.get("alertname").and_then(Value::as_str).map(str::to_owned));
            fields.values().for_each(|field| add_patterns(field, matcher, patterns));
        }
        _ => {}
    }
}

/// Describes what becomes of the default alerts that `pattern` selects.
fn changes_of(pattern: &str) -> Vec<String> {
    let regex = Regex::new(&format!("^(?:{pattern})$")).ok();
    let selects = |name: &str| regex.as_ref().is_some_and(|regex| regex.is_match(name));
    let mut changes = Vec::new();
    for (old, new) in RENAMED {
        if selects(old) && !new.split(", ").all(selects) {
            changes.push(format!("{old} is now {new}"));
        }
    }
    for word in pattern.split(|character: char| !character.is_ascii_alphanumeric()) {
        let is_default = PREFIXES.iter().any(|prefix| word.starts_with(prefix));
        if is_default && !RENAMED.iter().any(|(old, _)| old.starts_with(word)) {
            changes.push(format!("the chart has no counterpart of {word}"));
        }
    }
    changes
}
