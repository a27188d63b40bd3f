//! Translates the titles, labels and annotations of rules: environment variables, and `$values` in templates.

use super::Variables;
use super::condition::Translator;
use base::{Error, Result};
use regex::{Captures, Regex};
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Matches `$$` and environment variables. A lower-case name without braces is a template variable, and does not match.
static DOLLARS: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\$\$|\$\{(\w+)\}|\$([A-Z][A-Z0-9_]+)\b").ok());

/// An action of a template.
static ACTIONS: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"(?s)\{\{.*?\}\}").ok());

/// `$values.B`, `$values.B.Value` and `$values.B.Labels`, also with `index` and as `.Values`.
static VALUES: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let all = r"(?:\$values|\$?\.Values)";
    Regex::new(&format!(
        r#"(?:{all}\.(\w+)|\(\s*index {all} "([^"]*)"\s*\)|index {all} "([^"]*)")(\.Value|\.Labels)?"#
    ))
    .ok()
});

/// A template that sets `VARIABLE` to the value of the `QUERY` series whose labels match the alert's.
const LOOKUP: &str = "{{ VARIABLE := 0.0 }}{{ range query QUERY }}{{ $fits := true }}{{ range $name, $text := .Labels }}\
    {{ if and (ne $name `__name__`) (ne $text (index $labels $name)) }}{{ $fits = false }}{{ end }}{{ end }}\
    {{ if $fits }}{{ VARIABLE = .Value }}{{ end }}{{ end }}";

/// Reads a title or label as Grafana's provisioning does.
///
/// # Errors
/// A variable that is not set.
pub fn interpolate(text: &str, variables: Variables<'_>) -> Result<String> {
    let (Some(dollars), mut unset) = (&*DOLLARS, None) else { return Ok(text.to_owned()) };
    let replaced = dollars.replace_all(text, |found: &Captures<'_>| match found.get(1).or(found.get(2)) {
        Some(name) => variables(name.as_str()).unwrap_or_else(|| {
            unset = Some(name.as_str().to_owned());
            String::new()
        }),
        None => "$".to_owned(),
    });
    match unset {
        Some(name) => Err(Error::invalid(format!(
            "{text:?} needs the variable {name}; set it for this command, or write $$ for $"
        ))),
        None => Ok(replaced.into_owned()),
    }
}

/// Translates a label or annotation template of a rule whose queries are `data`.
///
/// A Prometheus template has only `$value`, which holds the value of the expression `shown`. A reference such
/// as `$values.B.Value` becomes `$value` if `B` is that expression. Otherwise it becomes a variable such as
/// `$value0`, which a `LOOKUP` at the start of the template fills by running the query.
///
/// # Errors
/// A use of `$values` that names no query.
pub fn template(
    text: &str,
    data: &[Value],
    shown: Option<&str>,
    notes: &mut BTreeSet<&'static str>,
) -> Result<String> {
    let (Some(actions), Some(values)) = (&*ACTIONS, &*VALUES) else { return Ok(text.to_owned()) };
    let mut queries = Vec::new();
    let mut variable = |found: &Captures<'_>| {
        if found.get(4).is_some_and(|field| field.as_str() == ".Labels") {
            return "$labels".to_owned();
        }
        let name = (1..4).find_map(|group| found.get(group)).map_or("", |name| name.as_str());
        match Translator::new(data).reference(name) {
            Ok(operand) if Some(operand.text.as_str()) == shown => "$value".to_owned(),
            Ok(operand) => {
                let at = queries.iter().position(|known| *known == operand.text).unwrap_or(queries.len());
                if at == queries.len() {
                    queries.push(operand.text);
                }
                format!("$value{at}")
            }
            Err(_) => {
                notes.insert(
                    "$values has become $value, which is the left side of the comparison; check the texts",
                );
                "$value".to_owned()
            }
        }
    };
    let text = actions.replace_all(text, |action: &Captures<'_>| {
        values.replace_all(&action[0], &mut variable).into_owned()
    });
    let mut left = actions.find_iter(&text).map(|action| action.as_str());
    if let Some(action) = left.find(|action| action.contains("$values") || action.contains(".Values")) {
        return Err(Error::invalid(format!("{action} uses all values; name one, as in $values.B.Value")));
    }
    let lookup = |(at, query): (usize, String)| {
        LOOKUP.replace("VARIABLE", &format!("$value{at}")).replace("QUERY", &Value::from(query).to_string())
    };
    Ok(queries.into_iter().enumerate().map(lookup).chain([text.to_string()]).collect())
}
