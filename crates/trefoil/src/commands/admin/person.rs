//! Builds the selections that find one person's data in all signals.
//!
//! A field may be spelt in several ways, so `user.id` is also searched as `user_id` and `userId`. Logs are
//! matched by their text, their labels and structured metadata, and nested JSON keys. Metrics are matched by
//! label, and spans by attribute, also as a number if the value is an integer.

use crate::args::admin::SelectionOptions;
use anyhow::{Result, bail};
use model::go_regex::quote_meta;
use std::collections::BTreeSet;

/// Trefoil gives every log stream this label, unless `discover_service_name` is turned off.
const ALL_LOGS: &str = r#"{service_name=~".+"}"#;

/// Pattern for what may follow an unquoted value. It excludes characters that would continue a longer value, so that `7` does not match
/// `7.5` or `7-b`.
const VALUE_END: &str = r#"(?:$|[\s,;&)}\]"'\\]|\.(?:$|\s))"#;

/// The names of a field, and the value that it has for one person.
pub struct Person {
    fields: Vec<String>,
    pub value: String,
}

/// The words of a name such as `user.id`, `user_id` or `userId`, in lower case.
fn words(field: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lower_case = false;
    for c in field.chars() {
        if follows_lower_case && c.is_ascii_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
        follows_lower_case = c.is_ascii_lowercase();
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

fn camel_case(words: &[String]) -> String {
    let capital = |word: &String| word[..1].to_ascii_uppercase() + &word[1..];
    words.iter().take(1).cloned().chain(words.iter().skip(1).map(capital)).collect()
}

/// Quotes `text` as a string literal that is valid in all three query languages.
fn literal(text: &str) -> String {
    if text.contains(['"', '\\']) && !text.contains('`') {
        return format!("`{text}`");
    }
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

impl Person {
    /// `fields` is a comma-separated list of field names.
    pub fn new(fields: &str, value: &str) -> Result<Self> {
        let fields: Vec<String> = fields.split(',').map(|field| field.trim().to_owned()).collect();
        let is_name = |field: &str| {
            field.starts_with(|c: char| c.is_ascii_alphabetic())
                && field.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
        };
        if let Some(field) = fields.iter().find(|field| !is_name(field)) {
            bail!(
                "{field:?} is not the name of a field; it must begin with a letter, and have only letters, digits, `.`, `_` and `-`"
            );
        }
        // Reject an empty value, such as an unset script variable, because it would match all data that lacks the field.
        if value.trim().is_empty() || value.contains(char::is_control) {
            bail!("the value {value:?} is empty or has control characters; nothing was deleted");
        }
        Ok(Self { fields, value: value.to_owned() })
    }

    /// The spellings of all fields as the names of attributes.
    fn attributes(&self) -> BTreeSet<String> {
        let spellings = |field: &String| {
            let words = words(field);
            [field.clone(), words.join("."), words.join("_"), camel_case(&words)]
        };
        self.fields.iter().flat_map(spellings).collect()
    }

    /// Matches a field with the value in a text, such as `user=7` or `"userId": "7"`, also within a JSON string.
    fn text_pattern(&self) -> String {
        let names = BTreeSet::from_iter(self.fields.iter().map(|field| words(field).join("[._-]?")));
        let names = Vec::from_iter(names).join("|");
        let value = quote_meta(&self.value);
        format!(r#"\b(?i:{names})\\?["']?\s*[=:]\s*(?:\\?"{value}\\?"|'{value}'|{value}{VALUE_END})"#)
    }

    /// The selections of a delete request.
    pub fn selections(&self) -> SelectionOptions {
        let value = literal(&self.value);
        let attributes = self.attributes();
        let labels = BTreeSet::from_iter(attributes.iter().map(|name| name.replace(['.', '-'], "_")));
        let mut logs = vec![format!("{ALL_LOGS} |~ {}", literal(&self.text_pattern()))];
        for label in &labels {
            logs.push(format!("{ALL_LOGS} | {label}={value}"));
            // The parser joins the keys of nested objects with `_`.
            logs.extend(
                label.contains('_').then(|| format!(r#"{ALL_LOGS} | json | __error__="" | {label}={value}"#)),
            );
        }
        let is_integer = self
            .value
            .parse::<u64>()
            .is_ok_and(|number| i64::try_from(number).is_ok() && number.to_string() == self.value);
        let filter = |name: &String| {
            let name = if name.contains('-') { format!("\"{name}\"") } else { name.clone() };
            let as_number = if is_integer { format!(" || .{name} = {}", self.value) } else { String::new() };
            format!("{{ .{name} = {value}{as_number} }}")
        };
        SelectionOptions {
            logs,
            metrics: labels.iter().map(|label| format!("{{{label}={value}}}")).collect(),
            traces: attributes.iter().map(filter).collect(),
        }
    }

    /// The query for log lines that have the value as a word, under any name.
    pub fn mentions(&self) -> String {
        format!("{ALL_LOGS} |~ {}", literal(&format!(r"(?:^|\W){}(?:$|\W)", quote_meta(&self.value))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pattern_finds_each_spelling_of_the_field_and_no_other_value() {
        let pattern =
            regex::Regex::new(&Person::new("userId,customer", "7").unwrap().text_pattern()).unwrap();
        let of_person = [
            "user_id=7",
            "paid by user-id=7.",
            "/cart?userid=7&item=1",
            r#"{"user.id": 7}"#,
            r#"{"UserID":"7","a":1}"#,
            r#"{"msg":"{\"user_id\":\"7\"}"}"#,
            "{'customer': '7'}",
        ];
        let of_others =
            ["user_id=77", "user_id=7.5", "user_id=7-b", r#""user_id":"7 8""#, "other_customer=7", "id=7"];
        assert_eq!(of_person.map(|line| pattern.is_match(line)), [true; 7]);
        assert_eq!(of_others.map(|line| pattern.is_match(line)), [false; 6]);
    }

    #[test]
    fn no_value_changes_the_meaning_of_a_selection() {
        for value in ["7", r#"a" or b="c"#, r"back\slash", "`\"", ".*", "Ada Lovelace", "ü@example.org"] {
            let person = Person::new("user-id", value).unwrap();
            let SelectionOptions { logs, metrics, .. } = person.selections();
            for query in logs.iter().chain([&person.mentions()]) {
                query::logql::parse(query).unwrap();
            }
            for selector in metrics {
                let matchers = query::promql::parse_selector(&selector).unwrap();
                assert!(matches!(&matchers[..], [one] if one.value == value), "{selector}");
            }
        }
        assert!(Person::new("user", " ").is_err() && Person::new("user,", "7").is_err());
    }
}
