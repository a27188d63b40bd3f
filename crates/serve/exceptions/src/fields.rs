//! Fields of a log line in JSON or logfmt.

use crate::message;
use serde_json::Value;

// Names are in lower case, with `_` between their parts. Earlier names take precedence.
pub const MESSAGES: [&str; 13] = [
    "message",
    "msg",
    "@m",
    "@message",
    "renderedmessage",
    "@mt",
    "messagetemplate",
    "short_message",
    "record_message",
    "event",
    "log",
    "body",
    "text",
];
pub const ERRORS: [&str; 7] =
    ["exception_message", "error_message", "err_message", "error", "err", "exception", "fields_error"];
pub const TYPES: [&str; 7] =
    ["exception_type", "exception_class", "error_type", "error_kind", "err_type", "error_name", "err_name"];
pub const STACKS: [&str; 15] = [
    "exception_stacktrace",
    "stack_trace",
    "stacktrace",
    "error_stack_trace",
    "error_stacktrace",
    "error_stack",
    "err_stack",
    "exc_info",
    "exc_text",
    "traceback",
    "stack",
    "throwable",
    "backtrace",
    "errorverbose",
    "@x",
];

const FIELDS_MAX: usize = 256;
const DEPTH_MAX: usize = 3;
/// Places in a sentence at which pairs are tried.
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
            fields.add_json("", serde_json::from_str(line).ok()?, 0);
            return Some(fields);
        }
        Self::parse_pairs(line).or_else(|| Self::parse_sentence_with_pairs(line))
    }

    /// Reads the text layout of Go's `slog`, klog and Rust's `tracing`: `ERROR no charge order=17 err="timeout"`.
    fn parse_sentence_with_pairs(line: &str) -> Option<Self> {
        let text = Some(line).filter(|line| !line.contains('\n')).map(message::of_text)?;
        // Each search for a space must succeed, or a long word full of `=` would take quadratic time.
        let first = text.find(' ')?;
        let starts = text[first..].match_indices('=').filter_map(|(at, _)| text[..first + at].rfind(' '));
        let (start, mut fields) = starts
            .take(PAIR_STARTS_MAX)
            .find_map(|start| Some((start, Self::parse_pairs(&text[start + 1..])?)))?;
        fields.all(&ERRORS).chain(fields.all(&STACKS)).next()?;
        let sentence = text[..start].trim_end();
        let quoted = take_quoted(sentence).filter(|(_, rest)| rest.is_empty());
        fields.0.insert(
            0,
            ("message".to_owned(), quoted.map_or_else(|| sentence.to_owned(), |(inner, _)| inner)),
        );
        Some(fields)
    }

    fn parse_pairs(line: &str) -> Option<Self> {
        let (mut rest, mut fields) = (line, Self::default());
        while let Some((name, value, after)) = take_pair(rest) {
            fields.add(name, value);
            rest = after.trim_start_matches(' ');
        }
        // Pairs before a sentence or a stack trace are only a prefix.
        (rest.is_empty() && !fields.0.is_empty()).then_some(fields)
    }

    fn add(&mut self, name: &str, value: String) {
        if self.0.len() < FIELDS_MAX && !matches!(value.as_str(), "" | "null" | "<nil>") {
            let name = name.to_ascii_lowercase().replace(['.', '-'], "_");
            // Rust's `tracing` nests the message.
            self.0.push((if name == "fields_message" { "message".to_owned() } else { name }, value));
        }
    }

    fn add_json(&mut self, name: &str, value: Value, depth: usize) {
        match value {
            Value::String(text) => self.add(name, text),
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

    /// Values of `names`, in the order of the names.
    pub fn all<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = &'a str> {
        names.iter().filter_map(|name| Some(self.0.iter().find(|(own, _)| own == name)?.1.as_str()))
    }

    /// Empty if the line has none of `names`.
    pub fn first<'a>(&'a self, names: &'a [&str]) -> &'a str {
        self.all(names).next().unwrap_or("")
    }

    /// The message, followed by the error value.
    pub fn message(&self) -> String {
        let text = self.first(&MESSAGES);
        // Docker's field `log` holds a whole line, with its time and level.
        let text = if text == self.first(&["log"]) { message::of_text(text) } else { text };
        let first_line = |text: &'_ str| text.trim().lines().next().unwrap_or("").to_owned();
        message::join(&first_line(text), &first_line(self.first(&ERRORS)))
    }
}

/// Splits `name=value` or `name="value"` from the start of `text`.
pub fn take_pair(text: &str) -> Option<(&str, String, &str)> {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"_.-@".contains(c))?;
    let (name, rest) = (&text[..end], text[end..].strip_prefix('=').filter(|_| end > 0)?);
    let (value, rest) = take_quoted(rest).unwrap_or_else(|| {
        let (value, rest) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
        (value.to_owned(), rest)
    });
    Some((name, value, rest))
}

/// Splits a text in double quotes from the start of `text`. A line that was cut off may lack the closing quote.
pub fn take_quoted(text: &str) -> Option<(String, &str)> {
    let (mut chars, mut value) = (text.strip_prefix('"')?.chars(), String::new());
    while let Some(c) = chars.next() {
        match c {
            '"' => break,
            '\\' => value.extend(chars.next().map(|escaped| match escaped {
                'n' => '\n',
                't' => '\t',
                'r' => '\r',
                other => other,
            })),
            other => value.push(other),
        }
    }
    Some((value, chars.as_str()))
}
