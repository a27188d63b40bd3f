//! Fields of a log line in JSON, in logfmt, or in its structured metadata.

use crate::pairs::{take_pair, take_quoted};
use crate::{TEXT_BYTES_MAX, cut, message};
use model::log_fields::{ERROR, ERROR_TYPE, Field, LINES, LOG4J_FRAMES, MESSAGE, STACK_TRACE, is_named};
use serde_json::Value;

/// The field or attribute with which a sender chooses the group of an error.
pub const FINGERPRINT_FIELD: &str = "error.fingerprint";

const FIELDS_MAX: usize = 256;
const DEPTH_MAX: usize = 3;
/// Maximum number of positions in a sentence at which the parser tries to read key-value pairs.
const PAIR_STARTS_MAX: usize = 4;

/// Names and values. Nested objects are flattened.
#[derive(Default)]
pub struct Fields(Vec<(String, String)>);

impl Fields {
    /// `None` unless the whole line is a JSON object, logfmt, or a sentence followed by pairs that name an error.
    pub fn parse(line: &str) -> Option<Self> {
        let line = line.trim();
        if line.starts_with('{') {
            let mut fields = Self::default();
            fields.add_json("", model::json::from_str(line).ok()?, 0);
            return Some(fields);
        }
        Self::parse_pairs(line).or_else(|| Self::parse_sentence_with_pairs(line))
    }

    /// Combines the fields in `line` with the `metadata` fields that describe an error. Returns `None` if the
    /// metadata has no such field. This covers structured records whose message was stored as the line, and
    /// whose other fields became metadata.
    pub fn with_metadata(line: &str, metadata: &[(&str, &str)]) -> Option<Self> {
        let mut pairs = metadata.iter().filter(|(name, _)| describes_error(name)).peekable();
        pairs.peek()?;
        let mut fields =
            Self::parse(line).unwrap_or_else(|| Self(vec![("message".to_owned(), line.to_owned())]));
        for (name, value) in pairs {
            let value = message::without_colours(cut(value, TEXT_BYTES_MAX));
            // Arrays stay JSON in metadata.
            match value.starts_with('[').then(|| model::json::from_str::<Value>(&value)) {
                Some(Ok(array)) => fields.add_json(name, array, 0),
                _ => fields.add(name, value.into_owned()),
            }
        }
        Some(fields)
    }

    /// Reads the text layout of Go's `slog`, klog and Rust's `tracing`: `ERROR no charge order=17 err="timeout"`.
    fn parse_sentence_with_pairs(line: &str) -> Option<Self> {
        let text = Some(line).filter(|line| !line.contains('\n')).map(message::of_text)?;
        // Each word that contains `=` may begin the pairs. The search starts after the first space, so that
        // every backward search for a space succeeds. Otherwise a long word full of `=` would take quadratic
        // time.
        let first = text.find(' ')?;
        let starts = text[first..].match_indices('=').filter_map(|(at, _)| text[..first + at].rfind(' '));
        let (start, mut fields) = starts
            .take(PAIR_STARTS_MAX)
            .find_map(|start| Some((start, Self::parse_pairs(&text[start + 1..])?)))?;
        // Gives up unless the pairs include an error or a stack trace.
        fields.all(ERROR).chain(fields.all(STACK_TRACE)).next()?;
        let sentence = text[..start].trim_end();
        let quoted = take_quoted(sentence).filter(|(_, rest)| rest.is_empty());
        fields.0.insert(
            0,
            ("message".to_owned(), quoted.map_or_else(|| sentence.to_owned(), |(inner, _)| inner)),
        );
        Some(fields)
    }

    /// Parses a line that consists only of `name=value` pairs.
    fn parse_pairs(line: &str) -> Option<Self> {
        let mut rest = line;
        let mut fields = Self::default();
        while let Some((name, value, after)) = take_pair(rest) {
            fields.add(name, value);
            rest = after.trim_start_matches(' ');
        }
        // Pairs before a sentence or a stack trace are only a prefix.
        (rest.is_empty() && !fields.0.is_empty()).then_some(fields)
    }

    fn add(&mut self, name: &str, value: String) {
        if self.0.len() < FIELDS_MAX && !matches!(value.as_str(), "" | "null" | "<nil>") {
            // Rust's `tracing` nests the message.
            let name = if is_named(name, "fields.message") { "message" } else { name };
            self.0.push((name.to_owned(), value));
        }
    }

    fn add_json(&mut self, name: &str, value: Value, depth: usize) {
        match value {
            Value::String(text) => self.add(name, text),
            Value::Number(number) if is_named(name, FINGERPRINT_FIELD) => self.add(name, number.to_string()),
            Value::Array(frames) if is_named(name, LOG4J_FRAMES) => {
                self.add(name, frames.iter().filter_map(log4j_frame).collect::<Vec<_>>().join("\n"));
            }
            Value::Array(items) => {
                let lines: Vec<&str> = items.iter().filter_map(Value::as_str).map(str::trim_end).collect();
                self.add(name, lines.join("\n"));
            }
            Value::Object(members) if depth < DEPTH_MAX && name.len() < 64 => {
                for (key, value) in members {
                    let name = if name.is_empty() { key } else { format!("{name}_{key}") };
                    self.add_json(&name, value, depth + 1);
                }
            }
            _ => {}
        }
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(own, _)| is_named(own, name)).map(|(_, value)| value.as_str())
    }

    /// Values of `field`, in the order of its names.
    pub fn all(&self, field: Field) -> impl Iterator<Item = &str> {
        field.names(LINES).filter_map(|name| self.get(name))
    }

    /// Empty if the line lacks `field`.
    pub fn first(&self, field: Field) -> &str {
        self.all(field).next().unwrap_or("")
    }

    /// The message, followed by the error value.
    pub fn message(&self) -> String {
        let text = self.first(MESSAGE);
        // Docker's field `log` holds a whole line, with its time and level.
        let text = if Some(text) == self.get("log") { message::of_text(text) } else { text };
        let first_line = |text: &'_ str| text.trim().lines().next().unwrap_or("").to_owned();
        message::join(&first_line(text), &first_line(self.first(ERROR)))
    }
}

/// Whether the structured metadata `name` holds the type, the text, the stack trace or the fingerprint of an error.
pub fn describes_error(name: &str) -> bool {
    is_named(name, FINGERPRINT_FIELD)
        || [ERROR_TYPE, ERROR, STACK_TRACE]
            .iter()
            .any(|field| field.names(LINES).any(|known| is_named(name, known)))
}

/// The value of [`FINGERPRINT_FIELD`] among metadata or attributes; empty if there is none.
pub fn custom_fingerprint<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> &'a str {
    pairs.into_iter().find(|(name, _)| is_named(name, FINGERPRINT_FIELD)).map_or("", |(_, value)| value)
}

/// The value of [`FINGERPRINT_FIELD`] in a JSON line, or as a pair in the first line of a text; empty if there is none.
pub(crate) fn fingerprint_in(line: &str) -> String {
    let line = cut(line, TEXT_BYTES_MAX).trim_start();
    if !line.contains("fingerprint") {
        return String::new();
    }
    if line.starts_with('{') {
        let fields = Fields::parse(line).unwrap_or_default();
        return fields.get(FINGERPRINT_FIELD).unwrap_or("").to_owned();
    }
    let first = line.lines().next().unwrap_or("");
    let mut starts = first.match_indices("error").map(|(at, _)| &first[at..]);
    let has_name = |rest: &&str| {
        let parts = rest.split_at_checked(FINGERPRINT_FIELD.len());
        parts.is_some_and(|(name, after)| is_named(name, FINGERPRINT_FIELD) && after.starts_with('='))
    };
    starts.find(has_name).and_then(take_pair).map(|(_, value, _)| value).unwrap_or_default()
}

/// A frame of Log4j's JSON layout, as Java prints it.
fn log4j_frame(frame: &Value) -> Option<String> {
    let class = frame["class"].as_str()?;
    let method = frame["method"].as_str()?;
    let file = frame["file"].as_str().unwrap_or("Unknown Source");
    let line = frame["line"].as_u64().map_or_else(String::new, |line| format!(":{line}"));
    Some(format!("\tat {class}.{method}({file}{line})"))
}

/// The message of a line in JSON, logfmt or a common text layout, as one line. A line of an unknown layout is its own message.
pub fn message_of(line: &str) -> String {
    let line = message::without_colours(cut(line, TEXT_BYTES_MAX));
    if let Some(message) = Fields::parse(&line).map(|fields| fields.message()).filter(|text| !text.is_empty())
    {
        return message;
    }
    let text = message::of_text(&line);
    // Structured klog quotes the message, and appends pairs.
    if let Some((message, rest)) = take_quoted(text)
        && let Some(pairs) = Fields::parse(rest)
    {
        return message::join(message.lines().next().unwrap_or(""), &pairs.message());
    }
    // The console layout of zap appends JSON after a tab.
    let (message, rest) = text.split_at(text.find("\t{").unwrap_or(text.len()));
    match Fields::parse(rest) {
        Some(fields) => message::join(message, &fields.message()),
        None => message::join(text, ""),
    }
}
