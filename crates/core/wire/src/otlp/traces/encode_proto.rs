//! Encoder for traces in protobuf: `TracesData` of OTLP, which has the same fields as Tempo's `Trace`.
//!
//! The messages of resource, scope and status are written even if they are empty, as in JSON. Tempo always sends them, and Grafana
//! cannot open a trace that lacks one.

use crate::protobuf::{put_bytes, put_message, put_varint};
use model::attribute::Value;
use model::span::{Attributes, Event, InstrumentationScope, Link, Span};
use model::trace::{ScopeSpans, group_by_resource};
use model::varint;

/// Encodes a trace.
pub fn traces(scopes: &[ScopeSpans]) -> Vec<u8> {
    let mut out = Vec::new();
    for (resource, scopes) in group_by_resource(scopes) {
        put_message(&mut out, 1, |out| {
            put_message(out, 1, |out| {
                put_attributes(out, 1, &resource.attributes);
                put_varint(out, 2, u64::from(resource.dropped_attributes));
            });
            for scope in scopes {
                put_message(out, 2, |out| scope_spans(out, scope));
            }
            put_bytes(out, 3, resource.schema_url.as_bytes());
        });
    }
    out
}

fn scope_spans(out: &mut Vec<u8>, scope_spans: &ScopeSpans) {
    let InstrumentationScope { name, version, attributes, dropped_attributes, schema_url } =
        &scope_spans.origin.scope;
    put_message(out, 1, |out| {
        put_bytes(out, 1, name.as_bytes());
        put_bytes(out, 2, version.as_bytes());
        put_attributes(out, 3, attributes);
        put_varint(out, 4, u64::from(*dropped_attributes));
    });
    for item in &scope_spans.spans {
        put_message(out, 2, |out| span(out, item));
    }
    put_bytes(out, 3, schema_url.as_bytes());
}

fn span(out: &mut Vec<u8>, span: &Span) {
    let details = &span.details;
    put_bytes(out, 1, &span.trace_id);
    put_bytes(out, 2, &span.span_id);
    put_bytes(out, 3, details.trace_state.as_bytes());
    if span.parent_id != [0; 8] {
        put_bytes(out, 4, &span.parent_id);
    }
    put_bytes(out, 5, span.name.as_bytes());
    put_varint(out, 6, u64::from(span.kind));
    put_fixed64(out, 7, span.start_ns as u64);
    put_fixed64(out, 8, span.start_ns.wrapping_add(span.duration_ns) as u64);
    put_attributes(out, 9, &span.attributes);
    put_varint(out, 10, u64::from(details.dropped_attributes));
    for item in &details.events {
        put_message(out, 11, |out| event(out, item));
    }
    put_varint(out, 12, u64::from(details.dropped_events));
    for item in &details.links {
        put_message(out, 13, |out| link(out, item));
    }
    put_varint(out, 14, u64::from(details.dropped_links));
    put_message(out, 15, |out| {
        put_bytes(out, 2, span.status_message.as_bytes());
        put_varint(out, 3, u64::from(span.status));
    });
    put_fixed32(out, 16, details.flags);
}

fn event(out: &mut Vec<u8>, event: &Event) {
    put_fixed64(out, 1, event.ts_ns as u64);
    put_bytes(out, 2, event.name.as_bytes());
    put_attributes(out, 3, &event.attributes);
    put_varint(out, 4, u64::from(event.dropped_attributes));
}

fn link(out: &mut Vec<u8>, link: &Link) {
    if link.trace_id != [0; 16] {
        put_bytes(out, 1, &link.trace_id);
    }
    if link.span_id != [0; 8] {
        put_bytes(out, 2, &link.span_id);
    }
    put_bytes(out, 3, link.trace_state.as_bytes());
    put_attributes(out, 4, &link.attributes);
    put_varint(out, 5, u64::from(link.dropped_attributes));
    put_fixed32(out, 6, link.flags);
}

fn put_attributes(out: &mut Vec<u8>, number: u32, attributes: &Attributes) {
    for (name, value) in attributes {
        put_message(out, number, |out| {
            put_bytes(out, 1, name.as_bytes());
            put_message(out, 2, |out| put_value(out, value));
        });
    }
}

/// Appends the fields of an `AnyValue`. The field number tells the type, so default values are written, too.
pub fn put_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Empty => {}
        Value::String(text) => put_message(out, 1, |out| out.extend_from_slice(text.as_bytes())),
        Value::Bool(flag) => out.extend([2 << 3, u8::from(*flag)]),
        Value::Int(number) => {
            out.push(3 << 3);
            varint::put(out, *number as u64);
        }
        Value::Double(number) => {
            out.push(4 << 3 | 1);
            out.extend(number.to_bits().to_le_bytes());
        }
        Value::Array(values) => put_message(out, 5, |out| {
            for value in values {
                put_message(out, 1, |out| put_value(out, value));
            }
        }),
        Value::Map(pairs) => put_message(out, 6, |out| put_attributes(out, 1, pairs)),
        Value::Bytes(bytes) => put_message(out, 7, |out| out.extend_from_slice(bytes)),
    }
}

/// Appends the field `number` with eight bytes, unless `value` is zero.
pub fn put_fixed64(out: &mut Vec<u8>, number: u32, value: u64) {
    if value != 0 {
        varint::put(out, u64::from(number) << 3 | 1);
        out.extend(value.to_le_bytes());
    }
}

fn put_fixed32(out: &mut Vec<u8>, number: u32, value: u32) {
    if value != 0 {
        varint::put(out, u64::from(number) << 3 | 5);
        out.extend(value.to_le_bytes());
    }
}
