//! Checks role bindings, hidden-field rules and local users for values that YAML parses differently from what the author meant.

use crate::effect::RefusedKey;
use crate::tree;
use anyhow::Result;
use serde_json::Value;

const BINDINGS: &str = "trefoil.role_bindings";
const HIDDEN_FIELDS: &str = "trefoil.hidden_fields";
const USERS: &str = "trefoil.sign_in.users";

/// Rejects keys without values, and selectors without quotes. A key without a value has its default, so `selectors: ${UNSET}` would
/// permit all data.
pub fn check(file: &Value) -> Result<()> {
    for (at, binding) in tree::at(file, BINDINGS).and_then(Value::as_array).into_iter().flatten().enumerate()
    {
        let path = format!("{BINDINGS}[{at}]");
        let selectors = &binding["selectors"];
        if selectors.is_object()
            || selectors.as_array().is_some_and(|items| items.iter().any(Value::is_object))
        {
            let reason =
                r#"YAML reads braces as a map; write a list with quotes, such as ['{namespace="shop"}']"#;
            return Err(RefusedKey::error(format!("{path}.selectors"), reason));
        }
        check_values(&path, binding)?;
    }
    for path in [HIDDEN_FIELDS, USERS] {
        tree::at(file, path)
            .filter(|section| section.is_object())
            .map_or(Ok(()), |section| check_values(path, section))?;
    }
    Ok(())
}

fn check_values(path: &str, value: &Value) -> Result<()> {
    match value {
        Value::Null => Err(RefusedKey::error(
            path,
            "a value is missing; write it behind a colon and a space, or remove the key. If the value is a variable, set it",
        )),
        Value::Array(items) => items.iter().try_for_each(|item| check_values(path, item)),
        Value::Object(keys) => keys
            .iter()
            .try_for_each(|(key, value)| check_values(&tree::joined(path, tree::without_value(key)), value)),
        _ => Ok(()),
    }
}
