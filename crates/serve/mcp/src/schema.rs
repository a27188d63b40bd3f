//! Parts of JSON Schemas.

use serde_json::{Map, Value, json};

pub fn text(description: &str) -> Value {
    described(json!({"type": "string"}), description)
}

pub fn integer(description: &str) -> Value {
    described(json!({"type": "integer"}), description)
}

pub fn boolean(description: &str) -> Value {
    described(json!({"type": "boolean"}), description)
}

pub fn number(description: &str) -> Value {
    described(json!({"type": "number"}), description)
}

/// Schema for a number that is null if it is missing or not finite.
pub fn number_or_null(description: &str) -> Value {
    described(json!({"type": ["number", "null"]}), description)
}

pub fn list(items: Value, description: &str) -> Value {
    described(json!({"type": "array", "items": items}), description)
}

pub fn texts(description: &str) -> Value {
    list(text(""), description)
}

/// Schema for a map from names to strings.
pub fn labels(description: &str) -> Value {
    described(json!({"type": "object", "additionalProperties": {"type": "string"}}), description)
}

/// An object with these fields. A field whose name ends with `?` may be missing. Other fields are allowed, because a client may
/// validate the answers of a newer server with this schema.
pub fn object<'a>(fields: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    let mut properties = Map::new();
    let mut required = Vec::new();
    for (name, schema) in fields {
        required.extend((!name.ends_with('?')).then_some(name));
        properties.insert(name.trim_end_matches('?').to_owned(), schema);
    }
    json!({"type": "object", "properties": properties, "required": required})
}

fn described(mut schema: Value, description: &str) -> Value {
    if !description.is_empty() {
        schema["description"] = description.into();
    }
    schema
}
