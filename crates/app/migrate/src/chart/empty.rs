//! Handles empty values. Most have no effect and are left out. An empty value that overrides a default is a real setting, so it is either
//! kept or reported.

use super::remainder::is_in_disabled;
use super::{TranslatedValues, defaults, texts};
use crate::effect::KeyEffect;
use crate::review::is_unset;
use crate::tree::{self, is_within};
use config::Config;
use serde_json::Value;
use std::sync::LazyLock;

/// Paths in the original and translated values at which an empty list is kept, because it overrides a default
/// or the limit for all tenants.
const KEPT_LISTS: &str = "config runtimeConfig loki.runtimeConfig per_tenant_overrides tempo.per_tenant_overrides alertmanager.config \
    promtail.tolerations agent.tolerations";

/// Names of the maps in which an empty text is a value, as in the selector `node-role.kubernetes.io/worker: ""`.
const LABEL_MAPS: [&str; 6] =
    ["nodeSelector", "labels", "annotations", "podLabels", "podAnnotations", "commonLabels"];

/// Values that have a default in Trefoil's chart. Each also counts below `roles.NAME`.
const WITH_DEFAULTS: &str = "replicas resources autoscaling.maxReplicas autoscaling.cpuPercent persistence.enabled persistence.size \
    serviceAccount.create networkPolicy.enabled sidecar.rules.label agent.resources agent.tolerations agent.priorityClassName \
    agent.rbac.create agent.interval agent.dashboards.selector agent.operator.alertmanagerConfigs.matcherStrategy";

/// Removes keys without a value, and empty sections and lists, from all `values` of a chart. In the items of a list, an empty value has
/// a meaning and stays, as in `replacement: ""` or `labelSelector: {}`.
pub fn remove(values: &mut Value) {
    remove_below(values, "");
}

fn remove_below(section: &mut Value, path: &str) {
    let Value::Object(keys) = section else { return remove_nulls(section) };
    // The maps below `podLogs` in k8s-monitoring are an exception. They name labels of pods, and an empty
    // name turns one off.
    let has_labels =
        path.rsplit('.').next().is_some_and(|name| LABEL_MAPS.contains(&name)) && !is_within(path, "podLogs");
    keys.retain(|key, value| {
        let path = tree::joined(path, key);
        remove_below(value, &path);
        !tree::is_empty(value)
            || value.is_string() && has_labels
            || value.is_array() && KEPT_LISTS.split_whitespace().any(|place| is_within(&path, place))
    });
}

fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(keys) => {
            keys.retain(|_, value| !value.is_null());
            keys.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

/// The value at `path`, even if it is null.
pub fn written_at<'a>(tree: &'a Value, path: &str) -> Option<&'a Value> {
    path.split('.').try_fold(tree, |section, key| section.get(key))
}

/// Adds a note about the values that the user left empty in `written`, but whose targets in Trefoil's chart
/// are not empty. `file` is `written` together with the defaults of the original chart.
pub fn note_replaced(written: &Value, file: &Value, translated: &mut TranslatedValues) {
    let TranslatedValues { chart, values, effects, notes, targets } = translated;
    let used = effects.iter().filter_map(|(path, effect)| match effect {
        KeyEffect::UsedAs(target) => Some((path.as_str(), &**target)),
        _ => None,
    });
    let used = Vec::from_iter(used);
    let harmless = texts(defaults::of(*chart), "harmless_if_empty");
    let mut replaced = Vec::new();
    for (path, target) in
        targets.iter().map(|(path, target)| (path.as_str(), target.as_str())).chain(used.clone())
    {
        // No note is needed if another value sets the same target, if an empty value is known to be harmless,
        // or if its section is disabled.
        let is_replaced = written_at(written, path).is_some_and(tree::is_empty)
            && has_value(values, target)
            && !used.iter().any(|other| other.1 == target && other.0 != path)
            && !harmless.iter().any(|(_, other)| *other == path)
            && !is_in_disabled(file, path);
        let name = format!("{path} (now {target})");
        if is_replaced && !replaced.contains(&name) {
            replaced.push(name);
        }
    }
    if !replaced.is_empty() {
        notes.push(format!(
            "These values are empty, but a default applies in their place: {}.",
            replaced.join(", ")
        ));
    }
}

/// Whether `target` is set once Helm has merged the translated `values` over the defaults of Trefoil's chart.
fn has_value(values: &Value, target: &str) -> bool {
    match written_at(values, target) {
        Some(section @ Value::Object(_)) => !is_unset(section) || has_default(target),
        Some(value) => !is_unset(value),
        None => has_default(target),
    }
}

fn has_default(target: &str) -> bool {
    static CONFIG: LazyLock<Value> = LazyLock::new(Config::default_keys);
    if let Some(key) = target.strip_prefix("config.") {
        return tree::at(&CONFIG, key).is_some_and(|default| !is_unset(default));
    }
    let of_role = target.strip_prefix("roles.").and_then(|rest| rest.split_once('.'));
    WITH_DEFAULTS.split_whitespace().any(|known| known == of_role.map_or(target, |(_, key)| key))
}

#[cfg(test)]
mod tests;
