//! Fields of a log line in JSON, in logfmt, or in its structured metadata.

use crate::{TEXT_BYTES_MAX, cut, message};
use logline::{Format, Line};
use model::colours;
use model::log_fields::{ERROR, ERROR_TYPE, Field, LINES, LOG4J_FRAMES, MESSAGE, STACK_TRACE, is_named};
use serde_json::Value;

/// The field or attribute with which a sender chooses the group of an error.
pub const FINGERPRINT_FIELD: &str = "error.fingerprint";

/// Rust's `tracing` nests the message.
const TRACING_MESSAGE: &str = "fields.message";
const FIELDS_MAX: usize = 256;
const DEPTH_MAX: usize = 3;

/// Names and values. Nested objects are flattened.
#[derive(Default)]
pub struct Fields(Vec<(String, String)>);

impl Fields {
    /// `None` unless the whole line is a record, or a sentence followed by fields that name an error.
    pub fn of(line: &Line<'_>) -> Option<Self> {
        let text = String::from_utf8_lossy(line.text());
        let text = text.trim();
        let first = text.lines().next()?.trim_end();
        let is_one_line = first.len() == text.len();
        // Further lines are a stack trace, unless the record is still open at the end of the first.
        match line.format() {
            Format::Json if is_one_line || !first.ends_with('}') => Some(Self::of_json(line, text)),
            Format::Logfmt if is_one_line || first.matches('"').count() % 2 == 1 => {
                let fields = Self::of_pairs(line);
                let has_text = [MESSAGE, ERROR, ERROR_TYPE, STACK_TRACE].map(|field| fields.first(field));
                has_text.iter().any(|text| !text.is_empty()).then_some(fields)
            }
            Format::Json | Format::Logfmt => None,
            _ => is_one_line.then(|| Self::of_sentence(line)).flatten(),
        }
    }

    /// Combines the fields in `line` with the `metadata` fields that describe an error. Returns `None` if the
    /// metadata has no such field. This covers structured records whose message was stored as the line, and
    /// whose other fields became metadata.
    pub fn with_metadata(line: &Line<'_>, metadata: &[(&str, &str)]) -> Option<Self> {
        let mut pairs = metadata.iter().filter(|(name, _)| describes_error(name)).peekable();
        pairs.peek()?;
        let of_text =
            || Self(vec![("message".to_owned(), String::from_utf8_lossy(line.text()).into_owned())]);
        let mut fields = Self::of(line).unwrap_or_else(of_text);
        for (name, value) in pairs {
            let value = colours::remove(cut(value, TEXT_BYTES_MAX).as_bytes());
            let value = String::from_utf8_lossy(&value);
            // Arrays stay JSON in metadata.
            match value.starts_with('[').then(|| model::json::from_str::<Value>(&value)) {
                Some(Ok(array)) => fields.add_arrays(name, array, 0),
                _ => fields.add(name, value.into_owned()),
            }
        }
        Some(fields)
    }

    fn of_json(line: &Line<'_>, text: &str) -> Self {
        let mut fields = Self::default();
        line.fields(is_relevant, |name, value| {
            // A number or a boolean, as in `"error":true`, is no text of an error.
            if matches!(value, logline::Value::Quoted(_)) || is_named(name, FINGERPRINT_FIELD) {
                fields.add(name, String::from_utf8_lossy(&value.text()).into_owned());
            }
        });
        // Arrays are no fields of a line, but some loggers put the frames into one.
        if text.contains('[')
            && let Ok(record) = model::json::from_str(text)
        {
            fields.add_arrays("", record, 0);
        }
        fields
    }

    fn of_pairs(line: &Line<'_>) -> Self {
        let mut fields = Self::default();
        line.fields(is_relevant, |name, value| {
            fields.add(name, String::from_utf8_lossy(&value.text()).into_owned());
        });
        fields
    }

    /// Reads the text layout of Go's `slog`, klog and Rust's `tracing`: `ERROR no charge order=17 err="timeout"`.
    fn of_sentence(line: &Line<'_>) -> Option<Self> {
        let message = message::of_line(line);
        if !message.contains('=') && !message.starts_with('"') {
            return None;
        }
        let sentence = without_pairs(&message, line);
        // Structured klog quotes the message.
        let unquoted = model::json::from_str::<String>(sentence).ok();
        let mut fields = Self::of_pairs(line);
        let names_error = fields.all(ERROR).chain(fields.all(STACK_TRACE)).next().is_some();
        if unquoted.is_none() && !(names_error && sentence.len() < message.len()) {
            return None;
        }
        fields.0.insert(0, ("message".to_owned(), unquoted.unwrap_or_else(|| sentence.to_owned())));
        Some(fields)
    }

    fn add(&mut self, name: &str, value: String) {
        if self.0.len() < FIELDS_MAX && !matches!(value.as_str(), "" | "null" | "<nil>") {
            let name = if is_named(name, TRACING_MESSAGE) { "message" } else { name };
            self.0.push((name.to_owned(), value));
        }
    }

    fn add_arrays(&mut self, name: &str, value: Value, depth: usize) {
        match value {
            Value::Array(frames) if is_named(name, LOG4J_FRAMES) => {
                self.add(name, frames.iter().filter_map(log4j_frame).collect::<Vec<_>>().join("\n"));
            }
            Value::Array(items) if is_relevant(name) => {
                let lines: Vec<&str> = items.iter().filter_map(Value::as_str).map(str::trim_end).collect();
                self.add(name, lines.join("\n"));
            }
            Value::Object(members) if depth < DEPTH_MAX && name.len() < 64 => {
                for (key, value) in members {
                    let name = if name.is_empty() { key } else { format!("{name}_{key}") };
                    self.add_arrays(&name, value, depth + 1);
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
        let text = if Some(text) == self.get("log") { &message::of_text(text) } else { text };
        let first_line = |text: &'_ str| text.trim().lines().next().unwrap_or("").to_owned();
        message::join(&first_line(text), &first_line(self.first(ERROR)))
    }
}

fn is_relevant(name: &str) -> bool {
    describes_error(name) || MESSAGE.names(LINES).chain([TRACING_MESSAGE]).any(|known| is_named(name, known))
}

/// `message` without the pairs of `line` that it ends with.
fn without_pairs<'m>(message: &'m str, line: &Line<'_>) -> &'m str {
    let mut ends = Vec::new();
    line.fields(
        |_| true,
        |_, value| {
            let quote = if matches!(value, logline::Value::Quoted(_)) { "\"" } else { "" };
            ends.push(format!("={quote}{}{quote}", String::from_utf8_lossy(value.source())));
        },
    );
    let mut rest = message;
    for end in ends.iter().rev() {
        let Some(with_key) = rest.strip_suffix(end.as_str()) else { continue };
        // Without a space, each further pair would search the whole text in vain.
        let Some((sentence, _)) = with_key.rsplit_once(' ') else { break };
        rest = sentence.trim_end();
    }
    rest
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

/// The value of [`FINGERPRINT_FIELD`] among the fields of `line`; empty if there is none.
pub(crate) fn fingerprint_in(line: &Line<'_>) -> String {
    if !String::from_utf8_lossy(line.text()).contains("fingerprint") {
        return String::new();
    }
    let fields = Fields::of(line).unwrap_or_else(|| Fields::of_pairs(line));
    fields.get(FINGERPRINT_FIELD).unwrap_or("").to_owned()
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
    let line = Line::parse(cut(line, TEXT_BYTES_MAX).trim().as_bytes());
    message_in(&line, Fields::of(&line).as_ref())
}

/// [`message_of`] for a line that is parsed.
pub(crate) fn message_in(line: &Line<'_>, fields: Option<&Fields>) -> String {
    if let Some(message) = fields.map(Fields::message).filter(|text| !text.is_empty()) {
        return message;
    }
    let text = message::of_line(line);
    // The console layout of zap appends JSON after a tab.
    let (message, rest) = text.split_at(text.find("\t{").unwrap_or(text.len()));
    match Fields::of(&Line::parse(rest.trim_start().as_bytes())) {
        Some(fields) => message::join(message, &fields.message()),
        None => message::join(&text, ""),
    }
}
