//! Removal of secrets from rows and documents.

use crate::names::{self, Secrecy};
use crate::replacement::{self, Edit};
use crate::rules::Rules;
use base::{Error, Result};
use model::attribute::{TextType, Value};
use model::go_regex::GoRegex;
use model::row::RowColumnsBuilder;
use model::span::Span;
use model::{Labels, LabelsRef, RowColumns, RowRef, Signal};
use std::borrow::Cow;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::str::Utf8Chunk;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Maximum number of regular expressions that the user can add.
const EXPRESSIONS_MAX: usize = 20;

/// Maximum length of a value that is also searched as `name=value`. The rule for random keys does not match longer values.
const NAMED_VALUE_BYTES_MAX: usize = 256;

/// Fields that hold the value of a variable, header or parameter, whose name is in a sibling field `name` or `key`.
const VALUE_FIELDS: [&str; 8] =
    ["value", "values", "default", "current", "options", "query", "text", "definition"];

/// The field name used for list items that are known to be secret, because of the preceding item or the name of the list.
const SECRET_ITEM: &str = "password";

/// Replaces each secret by `REDACTED-` and a hash. Equal secrets stay equal and different ones stay
/// different, so series do not merge and people can follow a value. The key of the hash is random and never
/// stored, so nobody can test guesses against a hash.
pub struct Redactor {
    rules: Arc<Rules>,
    expressions: Vec<GoRegex>,
    key: RandomState,
    count: AtomicU64,
}

impl Redactor {
    /// Removes what the built-in rules find, and every match of `expressions`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for an invalid expression, and for too many.
    pub fn new(expressions: &[&str]) -> Result<Self> {
        if expressions.len() > EXPRESSIONS_MAX {
            let count = expressions.len();
            return Err(Error::invalid(format!(
                "redact has {count} expressions; the maximum is {EXPRESSIONS_MAX}"
            )));
        }
        let compile = |text: &&str| GoRegex::new(text).map_err(|e| Error::invalid(format!("redact: {e}")));
        Ok(Self {
            rules: Rules::load("")?,
            expressions: expressions.iter().map(compile).collect::<Result<_>>()?,
            key: RandomState::new(),
            count: AtomicU64::new(0),
        })
    }

    /// Number of replacements so far.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    fn replacement(&self, secret: &str) -> String {
        self.count.fetch_add(1, Ordering::Relaxed);
        format!("REDACTED-{:012x}", self.key.hash_one(secret) >> 16)
    }

    /// The byte ranges in `text` of secrets and of matches of the user's expressions, each with its rule name.
    fn secrets<'a>(&'a self, text: &str) -> Vec<(&'a str, Range<usize>)> {
        let mut found = self.rules.find(text);
        let matches = self.expressions.iter().flat_map(|regex| regex.compiled().find_iter(text.as_bytes()));
        found.extend(matches.map(|place| ("", place.range())));
        found
    }

    fn replace<'a>(&self, text: &'a str, found: Vec<(&str, Range<usize>)>) -> Cow<'a, str> {
        if found.iter().all(|(_, place)| place.is_empty()) {
            Cow::Borrowed(text)
        } else {
            Cow::Owned(replacement::replace(text, found, |_, secret| self.replacement(secret)))
        }
    }

    /// `text` without secrets.
    pub fn text<'a>(&self, text: &'a str) -> Cow<'a, str> {
        self.replace(text, self.secrets(text))
    }

    /// Returns `value` without secrets. The field's `name` is needed, because the rules recognise many secrets only by it.
    pub fn field<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        if is_secret(name, value.as_bytes()) {
            return Cow::Owned(self.replacement(value));
        }
        let mut found = self.secrets(value);
        // Some rules match only `name=value`, so a value that is a single word is also searched in that form.
        // The ranges that are found are shifted back into `value`.
        let is_word = value.bytes().all(|byte| names::is_part(byte) || b"+/~=".contains(&byte));
        if is_word && !name.is_empty() && value.len() <= NAMED_VALUE_BYTES_MAX {
            let in_value = |at: usize| at.saturating_sub(name.len() + 1);
            let named = self.rules.find(&format!("{name}={value}")).into_iter();
            found.extend(named.map(|(rule, place)| (rule, in_value(place.start)..in_value(place.end))));
        }
        self.replace(value, found)
    }

    fn set_field(&self, name: &str, value: &mut String) {
        if let Cow::Owned(changed) = self.field(name, value) {
            *value = changed;
        }
    }

    /// Appends `bytes` to `out` without secrets. Invalid UTF-8 is copied unchanged.
    fn bytes(&self, bytes: &[u8], out: &mut Vec<u8>) {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return out.extend(self.text(text).as_bytes());
        }
        // Replace each invalid byte by `?`, so that offsets stay the same and a secret can continue after invalid bytes.
        let masked = |chunk: Utf8Chunk<'_>| chunk.valid().to_owned() + &"?".repeat(chunk.invalid().len());
        let text = bytes.utf8_chunks().map(masked).collect::<String>();
        let mut copied = 0;
        for Edit { place, quote, .. } in replacement::edits(&text, self.secrets(&text)) {
            out.extend(&bytes[copied..place.start]);
            out.extend(format!("{quote}{}{quote}", self.replacement(&text[place.clone()])).as_bytes());
            copied = place.end;
        }
        out.extend(&bytes[copied..]);
    }

    fn attribute(&self, name: &str, value: &mut Value) {
        match value {
            Value::String(text) => self.set_field(name, text),
            Value::Bytes(bytes) if is_secret(name, bytes) => {
                *bytes = self.replacement(&String::from_utf8_lossy(bytes)).into_bytes();
            }
            Value::Bytes(bytes) => self.bytes(&std::mem::take(bytes), bytes),
            Value::Int(number) if is_secret_name(name) => {
                *value = Value::String(self.replacement(&number.to_string()));
            }
            Value::Array(values) => {
                // `is_named` says that the previous item, such as `--password`, marks this item as a secret.
                let mut is_named = false;
                for value in values {
                    let names_next =
                        matches!(value, Value::String(text) if names::precedes_secret(text.as_bytes()));
                    self.attribute(if is_named { SECRET_ITEM } else { name_of_items(name) }, value);
                    is_named = names_next;
                }
            }
            Value::Map(pairs) => self.attributes(name, pairs),
            Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => {}
        }
    }

    /// Removes secrets from the `pairs` of the map that is called `name`.
    fn attributes(&self, name: &str, pairs: &mut [(String, Value)]) {
        let subject = subject(pairs.iter().filter_map(|(key, value)| match value {
            Value::String(text) => Some((key.as_str(), text.as_str())),
            _ => None,
        }));
        pairs.iter_mut().for_each(|(key, value)| self.attribute(deciding_name(name, &subject, key), value));
    }

    /// Labels, structured metadata or attributes without secrets in their values.
    pub fn labels(&self, labels: LabelsRef<'_>) -> Labels {
        let cleaned = |(label, text)| match TextType::of_label(label) {
            (_, TextType::String) => (Cow::Borrowed(label), self.field(label, text)),
            (name, text_type) if text_type == TextType::Encoded || is_secret_name(&name) => {
                let (name, mut value) = Value::from_label(label, text);
                self.attribute(&name, &mut value);
                // Redaction turns a number into a string, and the label name depends on the type, so it changes too.
                let (label, text) = value.to_label(&name);
                (Cow::Owned(label.into_owned()), Cow::Owned(text.into_owned()))
            }
            _ => (Cow::Borrowed(label), Cow::Borrowed(text)),
        };
        let pairs: Vec<_> = labels.iter().map(cleaned).collect();
        if pairs.iter().all(|(_, value)| matches!(value, Cow::Borrowed(_))) {
            labels.to_owned()
        } else {
            Labels::from_pairs(pairs.iter().map(|(label, value)| (&**label, &**value)))
        }
    }

    fn span(&self, row: &RowRef<'_>, out: &mut Vec<u8>) -> Result<()> {
        let span = Span::decode_body(row.ts_ns, row.body);
        let mut span = span.ok_or_else(|| Error::corrupt("a stored span cannot be read"))?;
        for text in [&mut span.name, &mut span.status_message, &mut span.details.trace_state] {
            self.set_field("", text);
        }
        for event in &mut span.details.events {
            self.set_field("", &mut event.name);
            self.attributes("", &mut event.attributes);
        }
        for link in &mut span.details.links {
            self.set_field("", &mut link.trace_state);
            self.attributes("", &mut link.attributes);
        }
        span.encode_body(out);
        Ok(())
    }

    /// `rows` without secrets in bodies and metadata.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a span that cannot be read: it may have any secret.
    pub fn rows(&self, signal: Signal, rows: RowColumns) -> Result<RowColumns> {
        if signal.has_floats() && rows.metadata.is_empty() {
            return Ok(rows);
        }
        let mut builder = RowColumnsBuilder::default();
        let mut body = Vec::new();
        // The previous row's metadata and its redacted form, which is reused while the metadata repeats.
        let mut last = (LabelsRef::EMPTY, Labels::default());
        for row in rows.rows() {
            body.clear();
            match signal {
                Signal::Line => self.bytes(row.body, &mut body),
                Signal::Sample => body.extend(row.body),
                Signal::Span => self.span(&row, &mut body)?,
            }
            if row.metadata.bytes() != last.0.bytes() {
                last = (row.metadata, self.labels(row.metadata));
            }
            builder.push(RowRef { ts_ns: row.ts_ns, body: &body, metadata: last.1.as_ref() });
        }
        Ok(builder.build())
    }

    /// Removes secrets from all strings in `value`. `name` is the key under which `value` appears in its parent.
    pub fn json(&self, name: &str, value: &mut serde_json::Value) {
        match value {
            // Keep these ids: other documents and panels refer to them, and random ids look like keys.
            serde_json::Value::String(_) if matches!(name, "uid" | "folder") => {}
            serde_json::Value::String(text) => self.set_field(name, text),
            serde_json::Value::Number(number) if is_secret_name(name) => {
                *value = self.replacement(&number.to_string()).into();
            }
            serde_json::Value::Array(values) => {
                let mut is_named = false;
                for value in values {
                    let names_next =
                        value.as_str().is_some_and(|text| names::precedes_secret(text.as_bytes()));
                    self.json(if is_named { SECRET_ITEM } else { name_of_items(name) }, value);
                    is_named = names_next;
                }
            }
            serde_json::Value::Object(fields) => {
                let subject =
                    subject(fields.iter().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?))));
                fields
                    .iter_mut()
                    .for_each(|(key, value)| self.json(deciding_name(name, &subject, key), value));
            }
            _ => {}
        }
    }
}

/// Whether all of `value` is secret because of its `name`.
fn is_secret(name: &str, value: &[u8]) -> bool {
    names::secrecy(name.as_bytes()).is_some_and(|secrecy| secrecy.covers(value))
        && !names::is_object_name(name.as_bytes(), value)
}

/// Whether any value with this name is secret.
fn is_secret_name(name: &str) -> bool {
    names::secrecy(name.as_bytes()).is_some_and(Secrecy::is_certain)
}

/// The field name to use when deciding whether the items of the list or map `name` are secret.
fn name_of_items(name: &str) -> &str {
    if names::secrecy(name.as_bytes()) == Some(Secrecy::Collection) { SECRET_ITEM } else { name }
}

/// Returns the value of an object's field `name` or `key` if that value is a secret name, or else an empty
/// string. For example, the dashboard variable `{"name": "db_password", "query": "x"}` gives `db_password`.
fn subject<'a>(mut texts: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let named =
        texts.find(|(key, text)| matches!(*key, "name" | "key") && names::secrecy(text.as_bytes()).is_some());
    named.map(|(_, text)| text.to_owned()).unwrap_or_default()
}

/// Returns the name that decides whether the field `key` of the object `parent` is secret. `subject` is the
/// secret name that the object has in its field `name` or `key`, if any.
///
/// In `{"password": {"old": "x"}}`, the field `old` is judged as `password`. In `{"name": "db_password",
/// "value": "x"}`, the field `value` is judged as `db_password`.
fn deciding_name<'a>(parent: &'a str, subject: &'a str, key: &'a str) -> &'a str {
    let parent = name_of_items(parent);
    match key {
        _ if is_secret_name(key) || names::is_reference(parent.as_bytes(), key.as_bytes()) => key,
        _ if is_secret_name(parent) => parent,
        _ if !VALUE_FIELDS.contains(&key) => key,
        _ if !subject.is_empty() => subject,
        _ if names::secrecy(parent.as_bytes()).is_some() => parent,
        _ => key,
    }
}

#[cfg(test)]
mod tests;
