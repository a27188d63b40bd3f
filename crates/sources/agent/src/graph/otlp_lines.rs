//! Converts log lines to OTLP log records. Labels and metadata become attributes, and the attribute
//! `loki.attribute.labels` lists those that were labels.

use super::loki_exporter::ATTRIBUTE_LABELS;
use crate::entry::Entry;
use model::Signal;
use otel_processors::Telemetry;
use otel_processors::data::{
    FieldContent, LOG, RESOURCE, Record, ResourceGroup, SCOPE, ScopeGroup, put_value, set_attribute,
};
use wire::otlp::value::AnyValue;

/// Label with the path of a file, which has a name of its own in OTLP.
const FILE_NAME: &str = "filename";

fn text(text: &str) -> AnyValue<'static> {
    AnyValue::String(text.as_bytes().to_vec().into())
}

/// Converts log lines to OTLP records. Each gets its own resource, because rules copy labels to the resource,
/// and labels differ from line to line.
pub fn of_entries(entries: &[Entry], now_ns: i64) -> Telemetry<'static> {
    let group = |entry: &Entry| {
        let items = vec![record(entry, now_ns)];
        let scope = ScopeGroup { scope: Record::new(&SCOPE), items, others: Vec::new() };
        ResourceGroup { resource: Record::new(&RESOURCE), scopes: vec![scope], others: Vec::new() }
    };
    Telemetry { signal: Signal::Line, peer: None, resources: entries.iter().map(group).collect() }
}

fn record(entry: &Entry, now_ns: i64) -> Record<'static> {
    let mut record = Record::new(&LOG);
    let mut body = Vec::new();
    put_value(&mut body, &text(&entry.line));
    // Field 1 is the time, 5 the body and 11 the observed time.
    record.set_field(1, Some(FieldContent::Fixed64(entry.ts_ns as u64)));
    record.set_field(5, Some(FieldContent::Bytes(body.into())));
    record.set_field(11, Some(FieldContent::Fixed64(now_ns as u64)));
    let labels = entry.labels.clone().build();
    let attributes = record.attributes_mut();
    let mut set = |name: &str, value: AnyValue<'static>| {
        set_attribute(attributes, name.as_bytes().to_vec().into(), value);
    };
    let mut names = Vec::new();
    for (name, value) in labels.iter() {
        if name == FILE_NAME {
            set("log.file.path", text(value));
            set("log.file.name", text(value.rsplit('/').next().unwrap_or(value)));
        }
        names.push(name);
        set(name, text(value));
    }
    for (name, value) in &entry.metadata {
        set(name, text(value));
    }
    if !names.is_empty() {
        set(ATTRIBUTE_LABELS, text(&names.join(",")));
    }
    record
}
