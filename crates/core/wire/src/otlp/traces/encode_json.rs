//! Encoder for traces in JSON, by the rules of protobuf's JSON encoding: fields with default values are left out, and integers
//! of 64 bits are strings.

use crate::json_text::{put_array, put_integer, put_key, put_number, put_string};
use crate::otlp::value::put_base64;
use base::hex;
use model::attribute::Value;
use model::span::{Attributes, Event, Link, SPAN_KINDS, STATUS_CODES, Span};
use model::trace::{ScopeSpans, group_by_resource};

/// Variant of the JSON encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonDialect {
    /// OTLP/JSON: ids are hexadecimal digits, enumerations are numbers.
    Otlp,
    /// Responses of Tempo: ids are base64, enumerations are names.
    Tempo,
}

/// Appends a trace as an array of `ResourceSpans`.
pub fn put_resource_spans(out: &mut Vec<u8>, scopes: &[ScopeSpans], dialect: JsonDialect) {
    put_array(out, group_by_resource(scopes), |out, (resource, scopes)| {
        out.push(b'{');
        put_key(out, "resource");
        out.push(b'{');
        put_attributes(out, &resource.attributes);
        put_count(out, "droppedAttributesCount", resource.dropped_attributes);
        out.push(b'}');
        put_key(out, "scopeSpans");
        put_array(out, scopes, |out, scope| scope_spans(out, scope, dialect));
        put_text(out, "schemaUrl", &resource.schema_url);
        out.push(b'}');
    });
}

fn scope_spans(out: &mut Vec<u8>, scope_spans: &ScopeSpans, dialect: JsonDialect) {
    let scope = &scope_spans.origin.scope;
    out.push(b'{');
    put_key(out, "scope");
    out.push(b'{');
    put_text(out, "name", &scope.name);
    put_text(out, "version", &scope.version);
    put_attributes(out, &scope.attributes);
    put_count(out, "droppedAttributesCount", scope.dropped_attributes);
    out.push(b'}');
    put_key(out, "spans");
    put_array(out, &scope_spans.spans, |out, item| span(out, item, dialect));
    put_text(out, "schemaUrl", &scope.schema_url);
    out.push(b'}');
}

fn span(out: &mut Vec<u8>, span: &Span, dialect: JsonDialect) {
    let details = &span.details;
    out.push(b'{');
    put_id(out, "traceId", &span.trace_id, dialect);
    put_id(out, "spanId", &span.span_id, dialect);
    put_text(out, "traceState", &details.trace_state);
    put_id(out, "parentSpanId", &span.parent_id, dialect);
    put_text(out, "name", &span.name);
    put_enum(out, "kind", span.kind, &SPAN_KINDS, dialect);
    put_u64(out, "startTimeUnixNano", span.start_ns as u64);
    put_u64(out, "endTimeUnixNano", span.start_ns.wrapping_add(span.duration_ns) as u64);
    put_attributes(out, &span.attributes);
    put_count(out, "droppedAttributesCount", details.dropped_attributes);
    if !details.events.is_empty() {
        put_key(out, "events");
        put_array(out, &details.events, event);
    }
    put_count(out, "droppedEventsCount", details.dropped_events);
    if !details.links.is_empty() {
        put_key(out, "links");
        put_array(out, &details.links, |out, item| link(out, item, dialect));
    }
    put_count(out, "droppedLinksCount", details.dropped_links);
    put_key(out, "status");
    out.push(b'{');
    put_text(out, "message", &span.status_message);
    put_enum(out, "code", span.status, &STATUS_CODES, dialect);
    out.push(b'}');
    put_count(out, "flags", details.flags);
    out.push(b'}');
}

fn event(out: &mut Vec<u8>, event: &Event) {
    out.push(b'{');
    put_u64(out, "timeUnixNano", event.ts_ns as u64);
    put_text(out, "name", &event.name);
    put_attributes(out, &event.attributes);
    put_count(out, "droppedAttributesCount", event.dropped_attributes);
    out.push(b'}');
}

fn link(out: &mut Vec<u8>, link: &Link, dialect: JsonDialect) {
    out.push(b'{');
    put_id(out, "traceId", &link.trace_id, dialect);
    put_id(out, "spanId", &link.span_id, dialect);
    put_text(out, "traceState", &link.trace_state);
    put_attributes(out, &link.attributes);
    put_count(out, "droppedAttributesCount", link.dropped_attributes);
    put_count(out, "flags", link.flags);
    out.push(b'}');
}

fn put_attributes(out: &mut Vec<u8>, attributes: &Attributes) {
    if !attributes.is_empty() {
        put_key(out, "attributes");
        put_pairs(out, attributes);
    }
}

fn put_pairs(out: &mut Vec<u8>, attributes: &Attributes) {
    put_array(out, attributes, |out, (name, value)| {
        out.extend_from_slice(b"{");
        put_key(out, "key");
        put_string(out, name.as_bytes());
        put_key(out, "value");
        put_value(out, value);
        out.push(b'}');
    });
}

/// Appends an `AnyValue`.
pub fn put_value(out: &mut Vec<u8>, value: &Value) {
    out.push(b'{');
    match value {
        Value::Empty => {}
        Value::String(text) => {
            put_key(out, "stringValue");
            put_string(out, text.as_bytes());
        }
        Value::Bool(flag) => {
            put_key(out, "boolValue");
            out.extend_from_slice(if *flag { b"true" } else { b"false" });
        }
        Value::Int(number) => {
            put_key(out, "intValue");
            put_quoted(out, *number);
        }
        Value::Double(number) => {
            put_key(out, "doubleValue");
            put_double(out, *number);
        }
        Value::Bytes(bytes) => {
            put_key(out, "bytesValue");
            out.push(b'"');
            put_base64(out, bytes);
            out.push(b'"');
        }
        Value::Array(values) => {
            out.extend_from_slice(b"\"arrayValue\":{\"values\":");
            put_array(out, values, put_value);
            out.push(b'}');
        }
        Value::Map(pairs) => {
            out.extend_from_slice(b"\"kvlistValue\":{\"values\":");
            put_pairs(out, pairs);
            out.push(b'}');
        }
    }
    out.push(b'}');
}

/// Appends a float. NaN and infinity are strings, because JSON has no numbers for them.
pub fn put_double(out: &mut Vec<u8>, number: f64) {
    if number.is_nan() {
        out.extend_from_slice(b"\"NaN\"");
    } else if number.is_infinite() {
        out.extend_from_slice(if number > 0.0 { b"\"Infinity\"" } else { b"\"-Infinity\"" });
    } else {
        put_number(out, number);
    }
}

fn put_text(out: &mut Vec<u8>, key: &str, text: &str) {
    if !text.is_empty() {
        put_key(out, key);
        put_string(out, text.as_bytes());
    }
}

fn put_count(out: &mut Vec<u8>, key: &str, count: u32) {
    if count != 0 {
        put_key(out, key);
        put_integer(out, count);
    }
}

fn put_u64(out: &mut Vec<u8>, key: &str, number: u64) {
    if number != 0 {
        put_key(out, key);
        put_quoted(out, number);
    }
}

fn put_quoted(out: &mut Vec<u8>, number: impl itoa::Integer) {
    out.push(b'"');
    put_integer(out, number);
    out.push(b'"');
}

/// Appends an id unless it is all zero, which means that there is none.
fn put_id(out: &mut Vec<u8>, key: &str, id: &[u8], dialect: JsonDialect) {
    if id.iter().all(|byte| *byte == 0) {
        return;
    }
    put_key(out, key);
    out.push(b'"');
    match dialect {
        JsonDialect::Otlp => out.extend_from_slice(hex::encode(id).as_bytes()),
        JsonDialect::Tempo => put_base64(out, id),
    }
    out.push(b'"');
}

fn put_enum(out: &mut Vec<u8>, key: &str, number: u8, names: &[&str], dialect: JsonDialect) {
    if number == 0 {
        return;
    }
    put_key(out, key);
    match names.get(usize::from(number)).filter(|_| dialect == JsonDialect::Tempo) {
        Some(name) => put_string(out, name.as_bytes()),
        None => put_integer(out, number),
    }
}
