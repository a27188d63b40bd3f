//! Texts with placeholders, whose values are known only when the agent starts: environment variables as `${NAME}`, and values
//! from Kubernetes as `${kubernetes:secret/NAMESPACE/NAME/KEY}`.
//!
//! In a text with a placeholder, each literal dollar sign is escaped as `$$`. Texts without placeholders are not escaped.

use crate::variables;
use serde_json::Value;

/// The value of a key in a secret or configmap.
pub fn of_kubernetes(kind: &str, namespace: &str, name: &str, key: &str) -> String {
    format!("${{{}:{kind}/{namespace}/{name}/{key}}}", variables::KUBERNETES)
}

/// Escapes the texts in `value`, so that nothing in them is read as a placeholder.
pub fn literal(mut value: Value) -> Value {
    match &mut value {
        Value::String(text) if text.contains("${") => *text = escaped(text),
        Value::Array(items) => items.iter_mut().for_each(|item| *item = literal(item.take())),
        Value::Object(fields) => fields.values_mut().for_each(|field| *field = literal(field.take())),
        _ => {}
    }
    value
}

/// Returns `value` with its variables replaced by their current values.
pub fn replaced(value: &Value) -> Value {
    match value {
        Value::String(text) if text.contains("${") => variables::expand(text).into(),
        Value::Array(items) => items.iter().map(replaced).collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), replaced(field))).collect(),
        _ => value.clone(),
    }
}

/// Concatenates `parts`. If any part has a placeholder, the other parts are escaped.
pub fn join<'t>(parts: impl IntoIterator<Item = &'t str>) -> String {
    let parts: Vec<&str> = parts.into_iter().collect();
    if !parts.iter().any(|part| part.contains("${")) {
        return parts.concat();
    }
    let part = |part: &&str| if part.contains("${") { (*part).to_owned() } else { escaped(part) };
    parts.iter().map(part).collect()
}

/// Escapes the dollar signs in `text` if they could be read as a variable.
fn escaped(text: &str) -> String {
    if variables::expand_with(text, |_, _| None) == text { text.to_owned() } else { text.replace('$', "$$") }
}
