//! Expressions between backticks in the texts of settings.

use base::{Error, Result};
use otel_operators::expr::Expr;
use serde_json::Value;

type Evaluate<'a> = &'a dyn Fn(&Expr) -> Result<Value>;

/// Values that are valid for the keys with these endings. They substitute for expressions while settings are
/// checked.
const EXAMPLES: &[(&str, &str)] = &[
    ("interval", "1h"),
    ("timeout", "1s"),
    ("period", "1s"),
    ("delay", "1s"),
    ("scheme", "http"),
    ("metrics_path", "/metrics"),
    ("start_at", "end"),
    ("encoding", "utf-8"),
    ("insecure", "true"),
    ("verify", "true"),
    ("enabled", "true"),
];

/// Replaces the expressions in all texts below `value`.
pub fn expand(value: &mut Value, evaluate: Evaluate<'_>) -> Result<()> {
    replace_texts(value, "", &|_, text| expand_text(text, evaluate))
}

/// Checks the syntax of all expressions, and replaces them by plausible values.
pub fn fill_with_examples(value: &mut Value) -> Result<()> {
    replace_texts(value, "", &|key, text| {
        let is_whole = text.starts_with('`') && text.ends_with('`');
        let example = EXAMPLES.iter().find(|(ending, _)| is_whole && key.ends_with(ending));
        expand_text(text, &|_| Ok(example.map_or("1", |row| row.1).into()))
    })
}

/// The recursion is bounded, because the YAML parser limits the nesting depth.
fn replace_texts(value: &mut Value, key: &str, replace: &dyn Fn(&str, &str) -> Result<Value>) -> Result<()> {
    match value {
        Value::String(text) => *value = replace(key, text)?,
        Value::Array(items) => items.iter_mut().try_for_each(|item| replace_texts(item, key, replace))?,
        Value::Object(fields) => {
            fields.iter_mut().try_for_each(|(key, item)| replace_texts(item, key, replace))?;
        }
        _ => {}
    }
    Ok(())
}

/// Replaces the expressions in `text` with their values. If the whole text is one expression, the result
/// keeps that expression's type; otherwise it is a string. A backslash escapes a backtick.
pub fn expand_text(text: &str, evaluate: Evaluate<'_>) -> Result<Value> {
    let mut parts = Vec::new();
    let mut current = String::new();
    let mut is_expression = false;
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => current.push(letters.next_if_eq(&'`').unwrap_or('\\')),
            '`' => {
                let part = std::mem::take(&mut current);
                parts.push(if is_expression { evaluate(&Expr::parse(&part)?)? } else { part.into() });
                is_expression = !is_expression;
            }
            _ => current.push(letter),
        }
    }
    if is_expression {
        return Err(Error::invalid(
            "a backtick is not closed; close it, or write \\` for the character itself",
        ));
    }
    Ok(match &parts[..] {
        [before, result] if before == "" && current.is_empty() => result.clone(),
        _ => parts.iter().map(as_text).chain([current]).collect::<String>().into(),
    })
}

pub fn as_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
