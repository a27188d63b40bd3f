//! Applies the defaults of the original charts, which `helm get values` does not show. Also turns off the defaults of Trefoil's chart that
//! would add features.

use super::remainder::is_disabled;
use super::{Chart, TranslatedValues, texts};
use crate::effect::KeyEffect;
use crate::tree;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The switches of the agent that are on by default, separated by spaces.
const FEATURES: &str = "logs.enabled events.enabled hostMetrics.enabled containers.enabled state.enabled kubelet.enabled \
    apiServer.enabled operator.enabled operator.alertmanagerConfigs.enabled dashboards.enabled otlp.enabled rules.alerts rules.records";

/// Default of `persistence.size` in Trefoil's chart.
const VOLUME_SIZE: &str = "20Gi";

/// Returns the sections for `chart` in `defaults.yaml`. That file documents them.
pub fn of(chart: Chart) -> &'static Value {
    static ALL: LazyLock<Value> =
        LazyLock::new(|| config::yaml::parse(include_str!("defaults.yaml")).unwrap_or_default());
    &ALL[chart.name()]
}

/// Merges `file` over `defaults` as Helm does: null removes a default.
pub fn effective(defaults: &Value, file: &Value) -> Value {
    let (Value::Object(defaults), Value::Object(keys)) = (defaults, file) else { return file.clone() };
    let mut keys = keys.clone();
    for (key, default) in defaults {
        match keys.get(key) {
            Some(Value::Null) => keys.remove(key),
            value => keys.insert(key.clone(), effective(default, value.unwrap_or(default))),
        };
    }
    keys.into()
}

/// Completes the translated values, and turns off each feature that the original has not turned on.
pub fn complete(translated: &mut TranslatedValues) {
    let values = &mut translated.values;
    tree::add_defaults(values, &of(translated.chart)["result"]);
    tree::set_default(values, "agent.enabled", false.into());
    if tree::is_true(values, "agent.enabled") {
        for feature in FEATURES.split_whitespace() {
            tree::set_default(values, &format!("agent.{feature}"), false.into());
        }
    }
}

/// Removes the effects of the original chart's defaults, except for refusals, so that the report lists only
/// the values in `written`, which the user set. Adds notes about dropped defaults, about values that the
/// original chart ignores, and about a different volume size.
pub fn report(written: &Value, translated: &mut TranslatedValues) {
    let TranslatedValues { chart, values, effects, notes, .. } = translated;
    let defaults = of(*chart);
    let is_default = |path: &str| {
        tree::at(written, path).is_none() && tree::schema_at(&defaults["values"], path).is_some()
    };
    let mut lost = BTreeMap::<_, Vec<_>>::new();
    for (path, effect) in
        effects.extract_if(.., |(path, effect)| is_default(path) && !matches!(effect, KeyEffect::Refused(_)))
    {
        if let KeyEffect::Ignored(reason) = effect {
            lost.entry(reason).or_default().push(path);
        }
    }
    notes
        .extend(lost.iter().map(|(reason, paths)| format!("{} (on by default): {reason}", paths.join(", "))));
    for (_, path) in texts(defaults, "unread") {
        if tree::at(written, path).is_some_and(|value| !tree::is_empty(value)) {
            notes.push(format!(
                "{path} is translated, although the latest version of the chart {chart} ignores it."
            ));
        }
    }
    let [own, original] = [json!({"size": VOLUME_SIZE}), defaults["volume"].clone()].map(|mut volume| {
        tree::merge(&mut volume, values["persistence"].clone());
        let size = volume["size"].as_str().filter(|_| !is_disabled(&volume));
        size.map_or_else(|| "no volume".to_owned(), |size| format!("a volume of {size}"))
    });
    if own != original {
        notes.push(format!("Each pod that stores data gets {own}, where the original has {original}; the value persistence sets that."));
    }
}

#[cfg(test)]
mod tests;
