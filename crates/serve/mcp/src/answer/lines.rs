//! Log lines.

use super::{cut, fields, integer_of, items, labels, text_of, time_text};
use crate::schema::{self, object, text};
use serde_json::{Value, json};

/// Maximum number of characters of a line.
const LINE_CHARS_MAX: usize = 400;

/// A line in an answer of the API.
pub struct Line<'a> {
    pub ts_ns: i64,
    pub text: &'a str,
    stream: &'a Value,
    /// Structured metadata and parsed labels.
    categories: &'a Value,
}

/// The lines of the `result` of a query, in the order of the API.
pub fn read(result: &Value) -> Vec<Line<'_>> {
    let lines = items(result).iter().flat_map(|stream| {
        items(&stream["values"]).iter().map(|line| Line {
            ts_ns: integer_of(&line[0]),
            text: text_of(&line[1]),
            stream: &stream["stream"],
            categories: &line[2],
        })
    });
    lines.collect()
}

/// The lines of the `result` of a query, the newest first.
pub fn newest_first(result: &Value) -> Vec<Line<'_>> {
    let mut lines = read(result);
    lines.sort_by_key(|line| std::cmp::Reverse(line.ts_ns));
    lines
}

impl Line<'_> {
    /// A label, or structured metadata.
    pub fn label(&self, name: &str) -> &str {
        text_of(self.stream.get(name).unwrap_or(&self.categories["structuredMetadata"][name]))
    }

    pub fn short_text(&self) -> String {
        cut(self.text, LINE_CHARS_MAX)
    }

    /// Leaves out the parsed labels whose values the shown text has.
    pub fn json(&self) -> Value {
        let text = self.short_text();
        let metadata = fields(&self.categories["structuredMetadata"]);
        let parsed = fields(&self.categories["parsed"]).filter(|(_, value)| !text.contains(text_of(value)));
        let labels = labels(fields(self.stream).chain(metadata).chain(parsed));
        json!({"time": time_text(self.ts_ns), "text": text, "labels": labels})
    }
}

/// Lines as JSON, and the labels that all have in common, which they are given without.
pub fn with_common_labels(lines: &[Line<'_>]) -> (Vec<Value>, Value) {
    let mut lines: Vec<Value> = lines.iter().map(Line::json).collect();
    let first = lines.first().map_or(&Value::Null, |line| &line["labels"]);
    let common =
        fields(first).filter(|(name, value)| lines.iter().all(|line| line["labels"][name] == **value));
    let common = labels(common);
    for own in lines.iter_mut().filter_map(|line| line["labels"].as_object_mut()) {
        own.retain(|name, _| !common.contains_key(name));
    }
    (lines, common.into())
}

pub fn schema() -> Value {
    let labels = schema::labels(
        "Labels and structured metadata besides the common ones, and parsed labels that the text lacks.",
    );
    object([("time", text("")), ("text", text("Long texts end with …")), ("labels", labels)])
}
