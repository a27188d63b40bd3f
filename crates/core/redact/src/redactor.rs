//! Removal of secrets from rows and documents.

use crate::rules::{self, Rules};
use base::{Error, Result};
use model::attribute::{TextType, Value};
use model::go_regex::GoRegex;
use model::row::RowColumnsBuilder;
use model::span::Span;
use model::{Labels, LabelsRef, RowColumns, RowRef, Signal};
use std::borrow::Cow;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Most expressions of the user.
const EXPRESSIONS_MAX: usize = 20;

/// Ends of the names of fields whose values are secret, however plain they look.
const SECRET_NAMES: [&str; 6] = ["password", "passwd", "pwd", "secret", "authorization", "cookie"];

/// Such fields in a text, and keys and tokens. The rules of the agent let weak passwords pass, to keep lines readable; a file
/// leaves the company. The value is in the one group that takes part in a match.
const SECRET_FIELDS: &str = concat!(
    r#"(?i)cookie: *([^\s"'\\\[][^\r\n"]*)|"#,
    r#"(?:(?:passw(?:or)?d|pwd|secret|authorization|cookie|api[_-]?key|(?:access|refresh|auth|id)[_-]?token)(?:\\?")?\s*[:=]\s*\[?|"#,
    // Options of commands, also in lists of arguments.
    r#"--[\w-]*(?:passw(?:or)?d|pwd|secret|api[_-]?key|token)(?: +|\\?", *))"#,
    r#"(?:\\"((?:[^\\]|\\[^"])+)|"((?:[^"\\]|\\.)+)|'([^']+)|(?:(?:bearer|basic) +)?([^\s,;&"'\\}]+))"#,
);

/// Values of JSON, or their starts, that are no secrets. Without them, parsers could not read the line any more.
const JSON_VALUES: [&str; 6] = ["{", "[", "]", "null", "true", "false"];

/// Replaces secrets by `REDACTED-` and a hash. Equal secrets stay equal and different ones different, so series do not merge and
/// people can follow a value. The key of the hash is random and kept nowhere, so nobody can try guesses.
pub struct Redactor {
    rules: Arc<Rules>,
    fields: GoRegex,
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
            fields: GoRegex::new(SECRET_FIELDS)?,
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

    /// Places of the user's expressions in `text`.
    fn matches<'a>(&'a self, text: &'a str) -> impl Iterator<Item = Range<usize>> {
        let found = self.expressions.iter().flat_map(|regex| regex.compiled().find_iter(text.as_bytes()));
        found.map(|found| found.range())
    }

    /// Places of the secrets that rules find in `text`.
    fn secrets(&self, text: &str) -> Vec<Range<usize>> {
        let mut places: Vec<_> = self.rules.find(text).into_iter().map(|(_, place)| place).collect();
        if self.fields.is_match(text.as_bytes()) {
            let fields = self.fields.compiled().captures_iter(text.as_bytes());
            let values = fields.filter_map(|groups| groups.iter().skip(1).flatten().next());
            let is_secret = |value: &[u8]| !JSON_VALUES.iter().any(|plain| plain.as_bytes() == value);
            places.extend(values.filter(|value| is_secret(value.as_bytes())).map(|value| value.range()));
        }
        places
    }

    fn replace<'a>(&self, text: &'a str, places: impl Iterator<Item = Range<usize>>) -> Cow<'a, str> {
        let whole =
            |place: Range<usize>| text.floor_char_boundary(place.start)..text.ceil_char_boundary(place.end);
        let mut places: Vec<_> =
            places.filter(|place| !place.is_empty()).map(|place| ("", whole(place))).collect();
        if places.is_empty() {
            return Cow::Borrowed(text);
        }
        // A number of JSON becomes a string, so that parsers can still read the line.
        let numbers = json_numbers(text);
        for (quote, place) in &mut places {
            let next = numbers.get(numbers.partition_point(|number| number.end < place.end));
            if let Some(number) = next.filter(|number| number.start <= place.start) {
                (*quote, *place) = ("\"", number.clone());
            }
        }
        Cow::Owned(rules::replace(text, places, |quote, secret| {
            format!("{quote}{}{quote}", self.replacement(secret))
        }))
    }

    /// `text` without secrets.
    pub fn text<'a>(&self, text: &'a str) -> Cow<'a, str> {
        self.replace(text, self.secrets(text).into_iter().chain(self.matches(text)))
    }

    /// `value` without secrets. Rules know many of them only by the `name` in front.
    pub fn field<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str> {
        let ends_with = |end: &&str| {
            let start = name.len().checked_sub(end.len());
            start.is_some_and(|start| name.as_bytes()[start..].eq_ignore_ascii_case(end.as_bytes()))
        };
        if !value.is_empty() && SECRET_NAMES.iter().any(ends_with) {
            return Cow::Owned(self.replacement(value));
        }
        let shift = name.len() + 1;
        let places = self.secrets(&format!("{name}={value}")).into_iter();
        let places = places.map(|place| place.start.saturating_sub(shift)..place.end.saturating_sub(shift));
        self.replace(value, places.chain(self.matches(value)))
    }

    fn set_field(&self, name: &str, value: &mut String) {
        if let Cow::Owned(changed) = self.field(name, value) {
            *value = changed;
        }
    }

    /// Parts that are no UTF-8 stay as they are.
    fn bytes(&self, bytes: &[u8], out: &mut Vec<u8>) {
        if let Ok(text) = std::str::from_utf8(bytes) {
            return out.extend(self.text(text).as_bytes());
        }
        for chunk in bytes.utf8_chunks() {
            out.extend(self.text(chunk.valid()).as_bytes());
            out.extend(chunk.invalid());
        }
    }

    fn attribute(&self, name: &str, value: &mut Value) {
        match value {
            Value::String(text) => self.set_field(name, text),
            Value::Bytes(bytes) => self.bytes(&std::mem::take(bytes), bytes),
            Value::Array(values) => values.iter_mut().for_each(|value| self.attribute(name, value)),
            Value::Map(pairs) => self.attributes(pairs),
            Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => {}
        }
    }

    fn attributes(&self, pairs: &mut [(String, Value)]) {
        pairs.iter_mut().for_each(|(name, value)| self.attribute(name, value));
    }

    /// Labels, structured metadata or attributes without secrets in their values.
    pub fn labels(&self, labels: LabelsRef<'_>) -> Labels {
        let value_of = |label, text| match TextType::of_label(label) {
            (_, TextType::String) => self.field(label, text),
            (_, TextType::Encoded) => {
                let (name, mut value) = Value::from_label(label, text);
                self.attribute(&name, &mut value);
                Cow::Owned(value.to_label(&name).1.into_owned())
            }
            _ => Cow::Borrowed(text),
        };
        let pairs: Vec<_> = labels.iter().map(|(label, text)| (label, value_of(label, text))).collect();
        match pairs.iter().all(|(_, value)| matches!(value, Cow::Borrowed(_))) {
            true => labels.to_owned(),
            false => Labels::from_pairs(pairs.iter().map(|(label, value)| (*label, &**value))),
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
            self.attributes(&mut event.attributes);
        }
        for link in &mut span.details.links {
            self.set_field("", &mut link.trace_state);
            self.attributes(&mut link.attributes);
        }
        span.encode_body(out);
        Ok(())
    }

    /// `rows` without secrets in bodies and metadata.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a span that cannot be read: it may have any secret.
    pub fn rows(&self, signal: Signal, rows: RowColumns) -> Result<RowColumns> {
        if signal == Signal::Sample && rows.metadata.is_empty() {
            return Ok(rows);
        }
        let (mut builder, mut body) = (RowColumnsBuilder::default(), Vec::new());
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

    /// Removes secrets from all texts of a document, which is the field `name` of another one.
    pub fn json(&self, name: &str, value: &mut serde_json::Value) {
        match value {
            // Other documents and panels refer to these, and random names look like keys.
            serde_json::Value::String(_) if matches!(name, "uid" | "folder") => {}
            serde_json::Value::String(text) => self.set_field(name, text),
            serde_json::Value::Array(values) => values.iter_mut().for_each(|value| self.json(name, value)),
            serde_json::Value::Object(fields) => {
                fields.iter_mut().for_each(|(name, value)| self.json(name, value))
            }
            _ => {}
        }
    }
}

/// Places of the numbers in `text`, if it is an object of JSON.
fn json_numbers(text: &str) -> Vec<Range<usize>> {
    let (mut numbers, mut is_in_string, mut is_escaped) = (Vec::<Range<usize>>::new(), false, false);
    for (at, byte) in text.bytes().enumerate().take_while(|_| text.starts_with('{')) {
        match (byte, numbers.last_mut()) {
            _ if is_escaped => is_escaped = false,
            (b'\\', _) => is_escaped = true,
            (b'"', _) => is_in_string = !is_in_string,
            (b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E', Some(last)) if last.end == at => last.end += 1,
            (b'0'..=b'9' | b'-', _) if !is_in_string => numbers.push(at..at + 1),
            _ => {}
        }
    }
    numbers
}

#[cfg(test)]
mod tests;
