//! Fields of a log line in JSON or logfmt.

use crate::pairs::{ERRORS, MESSAGES, STACKS, take_pair, take_quoted};
use crate::{TEXT_BYTES_MAX, cut, message};
use serde_json::Value;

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
