//! Texts with parts that are known only when the agent starts: variables of the environment as `${NAME}`, and values of Kubernetes as
//! `${kubernetes:secret/NAMESPACE/NAME/KEY}`.
//!
//! A text with such a part has `$$` for each dollar sign that means nothing else. Other texts are as they are.

use crate::variables;
use serde_json::Value;

/// The value of a key in a secret or configmap.
pub fn of_kubernetes(kind: &str, namespace: &str, name: &str, key: &str) -> String {
    format!("${{{}:{kind}/{namespace}/{name}/{key}}}", variables::KUBERNETES)
}

/// A value that has no such parts, whatever is in its texts.
pub fn literal(mut value: Value) -> Value {
    match &mut value {
        Value::String(text) if text.contains("${") => *text = escaped(text),
        Value::Array(items) => items.iter_mut().for_each(|item| *item = literal(item.take())),
        Value::Object(fields) => fields.values_mut().for_each(|field| *field = literal(field.take())),
        _ => {}
    }
    value
}

/// A value with what its variables stand for now.
pub fn replaced(value: &Value) -> Value {
    match value {
        Value::String(text) if text.contains("${") => variables::expand(text).into(),
        Value::Array(items) => items.iter().map(replaced).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), replaced(field))).collect(),
        _ => value.clone(),
    }
}

/// Texts behind each other.
pub fn join<'t>(parts: impl IntoIterator<Item = &'t str>) -> String {
    let parts: Vec<&str> = parts.into_iter().collect();
    if !parts.iter().any(|part| part.contains("${")) {
        return parts.concat();
    }
    let part = |part: &&str| if part.contains("${") { (*part).to_owned() } else { escaped(part) };
    parts.iter().map(part).collect()
}

/// The text with its dollar signs, if they could be taken for a variable.
fn escaped(text: &str) -> String {
    if variables::expand_with(text, |_, _| None) == text { text.to_owned() } else { text.replace('$', "$$") }
}
