//! Reads log lines from API responses and formats them for tool results.

use super::{VALUE_CHARS_MAX, cut, fields, integer_of, items, labels, text_of, time_text};
use crate::schema::{self, object, text};
use exceptions::Exception;
use serde_json::{Map, Value, json};

/// Maximum number of characters of a line.
const LINE_CHARS_MAX: usize = 400;

/// Prefixes of the attribute names that OpenTelemetry SDKs and the Collector use to describe the sender.
const SENDER_PREFIXES: [&str; 9] =
    ["cloud_", "container_", "deployment_", "host_", "k8s_", "os_", "process_", "service_", "telemetry_"];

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

    /// The text, or the name of an event that has no body.
    pub fn shown_text(&self) -> &str {
        if self.text.is_empty() { self.label("event_name") } else { self.text }
    }

    pub fn short_text(&self) -> String {
        cut(self.shown_text(), LINE_CHARS_MAX)
    }

    /// The exception that the attributes report.
    pub fn exception(&self) -> Option<Exception> {
        let metadata = fields(&self.categories["structuredMetadata"]);
        Exception::from_attributes(metadata.map(|(name, value)| (name, text_of(value))))
    }

    /// Adds the type and message of [`Line::exception`] to the `json` about this line.
    pub fn with_exception(&self, mut json: Value) -> Value {
        if let Some(Exception { kind, message, .. }) = self.exception() {
            let parts = Vec::from_iter([kind, message].into_iter().filter(|part| !part.is_empty()));
            json["exception"] = cut(&parts.join(": "), 2 * VALUE_CHARS_MAX).into();
        }
        json
    }

    /// Converts the line to JSON, omitting parsed labels whose values already appear in the shown text. If there are too many labels, those
    /// that describe the sender are dropped first.
    pub fn json(&self) -> Value {
        let text = self.short_text();
        let metadata = fields(&self.categories["structuredMetadata"]);
        let parsed = fields(&self.categories["parsed"]).filter(|(_, value)| !text.contains(text_of(value)));
        let mut pairs = Vec::from_iter(parsed.chain(metadata).chain(fields(self.stream)));
        // Order by importance: service, ids and level; then searchable attributes; then stream labels; then
        // sender attributes and the rest.
        pairs.sort_by_key(|(name, _)| match *name {
            "service_name" | "trace_id" | "span_id" | model::DETECTED_LEVEL => 0,
            _ if self.stream.get(name).is_some() => 2,
            _ if SENDER_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) => 3,
            _ if model::filter::is_indexed(name.as_bytes(), b"") => 1,
            _ => 3,
        });
        let labels = labels(pairs);
        json!({"time": time_text(self.ts_ns), "text": text, "labels": labels})
    }
}

/// Converts `lines` to JSON. Labels that all lines share are removed from each line and returned separately.
pub fn with_common_labels(lines: &[Line<'_>]) -> (Vec<Value>, Value) {
    let mut lines: Vec<Value> = lines.iter().map(Line::json).collect();
    let first = lines.first().map_or(&Value::Null, |line| &line["labels"]);
    let common =
        fields(first).filter(|(name, value)| lines.iter().all(|line| line["labels"][name] == **value));
    let common = Map::from_iter(common.map(|(name, value)| (name.to_owned(), value.clone())));
    for own in lines.iter_mut().filter_map(|line| line["labels"].as_object_mut()) {
        own.retain(|name, _| !common.contains_key(name));
    }
    (lines, common.into())
}

pub fn exception_schema() -> Value {
    text("Type and message of the exception in the attributes of the line.")
}

pub fn schema() -> Value {
    let labels = schema::labels(
        "Labels and structured metadata besides the common ones, and parsed labels that the text lacks.",
    );
    object([("time", text("")), ("text", text("Long texts end with …")), ("labels", labels)])
}
