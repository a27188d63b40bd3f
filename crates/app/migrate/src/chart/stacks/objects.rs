//! Rules, monitors and other objects that are defined in the values of kube-prometheus-stack, as `extraObjects`.

use crate::chart::TranslatedValues;
use crate::chart::objects::{add_rules, template};
use crate::effect::{ignored, refused, used_as};
use crate::tree::{self, is_empty, take};
use serde_json::{Value, json};

/// Moves all objects from `file` into `own`.
pub fn take_all(file: &mut Value, own: &mut TranslatedValues) {
    let mut objects = match take(file, "extraManifests").filter(|objects| !is_empty(objects)) {
        Some(Value::Array(objects)) => objects,
        Some(Value::Object(named)) => named.into_iter().map(|(_, object)| object).collect(),
        other => other.into_iter().collect(),
    };
    if !objects.is_empty() {
        own.effects.push(("extraManifests".to_owned(), used_as("extraObjects")));
    }
    for kind in ["ServiceMonitor", "PodMonitor"] {
        let path = format!("prometheus.additional{kind}s");
        let Some(list) = take(file, &path).filter(|list| !is_empty(list)) else { continue };
        let monitors: Option<Vec<Value>> =
            list.as_array().and_then(|list| list.iter().map(|spec| monitor(kind, spec)).collect());
        let effect = if monitors.is_some() {
            used_as("extraObjects")
        } else {
            refused("write a list of monitors, each with a name")
        };
        objects.extend(monitors.unwrap_or_default());
        own.effects.push((path, effect));
    }
    if !objects.is_empty() {
        tree::set(&mut own.values, "extraObjects", objects.into());
    }
    take_rules(file, own);
}

fn monitor(kind: &str, spec: &Value) -> Option<Value> {
    let mut spec = spec.clone();
    let name = take(&mut spec, "name").filter(Value::is_string)?;
    let labels = take(&mut spec, "additionalLabels").filter(Value::is_object).unwrap_or_else(tree::empty);
    let metadata = json!({"name": name, "labels": labels});
    Some(template(
        json!({"apiVersion": "monitoring.coreos.com/v1", "kind": kind, "metadata": metadata, "spec": spec}),
    ))
}

/// Moves the user's rules from `file` into a ConfigMap, which `own` names.
fn take_rules(file: &mut Value, own: &mut TranslatedValues) {
    let mut files = serde_json::Map::new();
    for path in ["additionalPrometheusRulesMap", "additionalPrometheusRules"] {
        let named: Vec<(String, Value)> = match take(file, path) {
            Some(Value::Object(rules)) => rules.into_iter().collect(),
            Some(Value::Array(rules)) => (1..).map(|number| format!("rules-{number}")).zip(rules).collect(),
            _ => continue,
        };
        for (name, rules) in named {
            let others = rules
                .as_object()
                .into_iter()
                .flatten()
                .filter(|(key, _)| !["groups", "name"].contains(&key.as_str()));
            own.effects.extend(
                others.map(|(key, _)| (format!("{path}.{name}.{key}"), ignored("only the groups are read"))),
            );
            // JSON is YAML.
            let text = json!({"groups": rules["groups"]}).to_string();
            files.insert(format!("{name}.yaml"), text.into());
        }
        own.effects.push((path.to_owned(), used_as("rules")));
    }
    if !files.is_empty() {
        add_rules(own, "fake", "additional-rules", &files);
    }
}
