//! Keys as a tree of JSON values, in which a dotted path such as `server.http_listen_port` leads to a value.

use serde_json::{Map, Value};

/// A tree without keys.
pub fn empty() -> Value {
    Value::Object(Map::new())
}

/// The path of `key` in the section `path`, which is empty for the whole file.
pub fn joined(path: &str, key: &str) -> String {
    match (path, key) {
        ("", key) => key.to_owned(),
        (path, "") => path.to_owned(),
        _ => format!("{path}.{key}"),
    }
}

/// Whether the dotted `path` is `section` or a key below it.
pub fn is_within(path: &str, section: &str) -> bool {
    path.strip_prefix(section).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// Characters that no key has. After a typing error in `key: value`, they separate the key from its value, which may be a secret.
pub const KEY_ENDS: [char; 4] = [' ', '\t', ':', '='];

/// Returns `path` in a form that is safe to show, without a value that a typo has made part of the key.
pub fn without_value(path: &str) -> &str {
    path.split(KEY_ENDS).next().unwrap_or_default()
}

/// The value at `path`, unless it is null.
pub fn at<'a>(tree: &'a Value, path: &str) -> Option<&'a Value> {
    path.split('.').try_fold(tree, |section, key| section.get(key)).filter(|value| !value.is_null())
}

/// The text at `path`.
pub fn text<'a>(tree: &'a Value, path: &str) -> Option<&'a str> {
    at(tree, path).and_then(Value::as_str)
}

/// Whether the value at `path` is true, in any spelling of YAML.
pub fn is_true(tree: &Value, path: &str) -> bool {
    at(tree, path).cloned().is_some_and(|value| config::yaml::read(value).unwrap_or(false))
}

/// Whether `value` has keys.
pub fn is_section(value: &Value) -> bool {
    value.as_object().is_some_and(|keys| !keys.is_empty())
}

/// Whether there is nothing in `value`, or it is false.
pub fn is_off(value: &Value) -> bool {
    is_empty(value) || config::yaml::read::<bool>(value.clone()).is_ok_and(|value| !value)
}

/// Whether there is nothing in `value`.
pub fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(values) => values.is_empty(),
        Value::Object(keys) => keys.is_empty(),
        _ => false,
    }
}

/// Whether `path` leads to a key of `schema`, or into a section that accepts arbitrary keys.
pub fn has_key(schema: &Value, path: &str) -> bool {
    schema_at(schema, path).is_some()
}

/// Returns the part of `schema` at `path`. An empty section accepts arbitrary keys, and any path inside it gives null.
pub fn schema_at<'a>(schema: &'a Value, path: &str) -> Option<&'a Value> {
    let mut section = schema;
    for key in path.split('.').filter(|key| !key.is_empty()) {
        match section.get(key) {
            Some(below) => section = below,
            None => return section.as_object().is_some_and(Map::is_empty).then_some(&Value::Null),
        }
    }
    Some(section)
}

/// The paths of all keys and sections in `tree`.
pub fn paths(tree: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for (key, value) in tree.as_object().into_iter().flatten() {
        found.push(key.clone());
        found.extend(paths(value).iter().map(|below| joined(key, below)));
    }
    found
}

/// Returns the paths of all keys in `tree` that are not sections.
pub fn leaves(tree: &Value) -> Vec<String> {
    paths(tree).into_iter().filter(|path| !at(tree, path).is_some_and(Value::is_object)).collect()
}

/// Sets the value at `path` and creates the sections on the way.
pub fn set(tree: &mut Value, path: &str, value: Value) {
    if !tree.is_object() {
        *tree = empty();
    }
    let Value::Object(keys) = tree else { return };
    match path.split_once('.') {
        Some((first, rest)) => set(keys.entry(first).or_insert(Value::Null), rest, value),
        None => {
            keys.insert(path.to_owned(), value);
        }
    }
}

/// Sets the value at `path` unless there is one.
pub fn set_default(tree: &mut Value, path: &str, value: Value) {
    if at(tree, path).is_none() {
        set(tree, path, value);
    }
}

/// Adds the keys of `defaults` for which `tree` has no value.
pub fn add_defaults(tree: &mut Value, defaults: &Value) {
    let given = std::mem::replace(tree, defaults.clone());
    merge(tree, given);
}

/// Removes the value at `path` and returns it.
pub fn take(tree: &mut Value, path: &str) -> Option<Value> {
    match path.split_once('.') {
        Some((first, rest)) => take(tree.get_mut(first)?, rest),
        None => tree.as_object_mut()?.remove(path),
    }
}

/// Merges `over` into `base`. Values from `over` win, unless they are null.
pub fn merge(base: &mut Value, over: Value) {
    match (base, over) {
        (Value::Object(base), Value::Object(over)) => {
            for (key, value) in over {
                merge(base.entry(key).or_insert(Value::Null), value);
            }
        }
        (_, Value::Null) => {}
        (base, over) => *base = over,
    }
}

/// Removes keys without a value, and empty sections and lists.
pub fn remove_empty(section: &mut Value) {
    match section {
        Value::Object(keys) => {
            keys.values_mut().for_each(remove_empty);
            keys.retain(|_, value| !is_empty(value));
        }
        Value::Array(items) => items.iter_mut().for_each(remove_empty),
        _ => {}
    }
}

/// Returns a copy of `section` without the keys that have their default value.
pub fn without_defaults(section: &Value, defaults: &Value) -> Value {
    let (Value::Object(keys), Value::Object(_)) = (section, defaults) else { return section.clone() };
    let changed = keys.iter().filter(|(key, value)| defaults.get(*key) != Some(value));
    let changed = changed.map(|(key, value)| (key.clone(), without_defaults(value, &defaults[key])));
    Value::Object(changed.collect())
}

/// Builds a tree from `KEY=VALUE` pairs.
///
/// # Errors
/// A pair without `=`.
pub fn from_pairs<'p>(pairs: impl IntoIterator<Item = &'p String>) -> anyhow::Result<Value> {
    let mut tree = empty();
    for pair in pairs {
        let Some((key, value)) = pair.split_once('=') else {
            // The text after the key may be a secret.
            let pair = without_value(pair);
            anyhow::bail!(
                "--set {pair:?} must have the form KEY=VALUE, as in --set server.http_listen_port=3200"
            );
        };
        set(&mut tree, key, parse_value(value));
    }
    Ok(tree)
}

/// Parses the value of a flag as a JSON list or quoted string, or else as plain text. Text is converted to a number or boolean later, where
/// the setting declares that type.
fn parse_value(text: &str) -> Value {
    match serde_json::from_str(text) {
        Ok(value @ (Value::Null | Value::String(_))) => value,
        Ok(Value::Array(_)) => config::yaml::parse(text).unwrap_or_default(),
        _ => text.into(),
    }
}
