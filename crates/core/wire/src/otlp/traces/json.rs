//! Decoder for `ExportTraceServiceRequest` in JSON. [`crate::otlp::json`] describes the encoding.

use crate::error::{InvalidItems, WireError};
use crate::go_json::Reader;
use crate::otlp::json::{any_value, key_values, list, next_member, number};
use crate::otlp::traces::{
    DecodedTraces, RejectedSpans, SpanBuilder, add_scope, enum_number, to_attributes, to_text, to_value,
};
use base::hex;
use model::attribute::Value;
use model::labels::GoQuoted;
use model::span::{Event, InstrumentationScope, Link, Resource, SPAN_KINDS, STATUS_CODES, Span};

/// Spans of a scope. They are collected until the resource is complete, because it may come after them in the JSON.
type PendingScope = (InstrumentationScope, Vec<Span>);

/// Decodes a request. A response of Tempo's `/api/traces/{id}`, whose spans are in `batches`, is accepted, too.
///
/// # Errors
/// The errors of [`crate::otlp::json::logs`].
pub fn traces(body: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut reader = Reader::new(body);
    let reader = &mut reader;
    let mut traces = DecodedTraces::default();
    let mut invalid = InvalidItems::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resourceSpans" | b"resource_spans" | b"batches" => {
                while reader.next_element()? {
                    resource_spans(reader, &mut traces, &mut invalid)?;
                }
            }
            _ => drop(reader.skip()?),
        }
    }
    traces.with_invalid(&invalid)
}

/// Decodes a single `AnyValue`.
///
/// # Errors
/// The errors of [`traces`].
pub fn attribute_value(text: &[u8]) -> Result<Value, WireError> {
    any_value(&mut Reader::new(text), 0).map(to_value)
}

fn resource_spans(
    reader: &mut Reader<'_>,
    traces: &mut DecodedTraces,
    invalid: &mut InvalidItems,
) -> Result<(), WireError> {
    let mut resource = Resource::default();
    let mut scopes = Vec::<PendingScope>::new();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resource" => decode_resource(reader, &mut resource)?,
            b"scopeSpans"
            | b"scope_spans"
            | b"instrumentationLibrarySpans"
            | b"instrumentation_library_spans" => {
                while reader.next_element()? {
                    let scope = scope_spans(reader, &mut traces.rejected, invalid)?;
                    reader.budget.push(&mut scopes, scope)?;
                }
            }
            b"schemaUrl" | b"schema_url" => resource.schema_url = to_text(reader.string()?),
            _ => drop(reader.skip()?),
        }
    }
    scopes
        .into_iter()
        .try_for_each(|(scope, spans)| add_scope(traces, &reader.budget, &resource, scope, spans))
}

fn decode_resource(reader: &mut Reader<'_>, out: &mut Resource) -> Result<(), WireError> {
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"attributes" => out.attributes = to_attributes(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                out.dropped_attributes = number(reader, "ReadUint32")?;
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(())
}

fn scope_spans(
    reader: &mut Reader<'_>,
    rejected: &mut RejectedSpans,
    invalid: &mut InvalidItems,
) -> Result<PendingScope, WireError> {
    let mut scope = InstrumentationScope::default();
    let mut spans = Vec::new();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"scope" | b"instrumentationLibrary" | b"instrumentation_library" => {
                decode_scope(reader, &mut scope)?;
            }
            b"spans" => {
                while reader.next_element()? {
                    match reader.attempt(decode_span)? {
                        Ok(span) => span.finish(&reader.budget, &mut spans, rejected)?,
                        Err(error) => invalid.add(1, error)?,
                    }
                }
            }
            b"schemaUrl" | b"schema_url" => scope.schema_url = to_text(reader.string()?),
            _ => drop(reader.skip()?),
        }
    }
    Ok((scope, spans))
}

fn decode_scope(reader: &mut Reader<'_>, scope: &mut InstrumentationScope) -> Result<(), WireError> {
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"name" => scope.name = to_text(reader.string()?),
            b"version" => scope.version = to_text(reader.string()?),
            b"attributes" => scope.attributes = to_attributes(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                scope.dropped_attributes = number(reader, "ReadUint32")?;
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(())
}

fn decode_span(reader: &mut Reader<'_>) -> Result<SpanBuilder, WireError> {
    let mut builder = SpanBuilder::default();
    while let Some(name) = next_member(reader)? {
        let span = &mut builder.span;
        match name.as_ref() {
            b"traceId" | b"trace_id" => builder.span.trace_id = id(reader, "trace id", &mut builder)?,
            b"spanId" | b"span_id" => builder.span.span_id = id(reader, "span id", &mut builder)?,
            b"parentSpanId" | b"parent_span_id" => {
                builder.span.parent_id = id(reader, "parent's span id", &mut builder)?;
            }
            b"traceState" | b"trace_state" => span.details.trace_state = to_text(reader.string()?),
            b"name" => span.name = to_text(reader.string()?),
            b"kind" => span.kind = decode_enum(reader, &SPAN_KINDS)?,
            b"startTimeUnixNano" | b"start_time_unix_nano" => {
                builder.start_ns = number(reader, "ReadUint64")?;
            }
            b"endTimeUnixNano" | b"end_time_unix_nano" => builder.end_ns = number(reader, "ReadUint64")?,
            b"attributes" => span.attributes = to_attributes(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                span.details.dropped_attributes = number(reader, "ReadUint32")?;
            }
            b"events" => list(reader, &mut span.details.events, event)?,
            b"droppedEventsCount" | b"dropped_events_count" => {
                span.details.dropped_events = number(reader, "ReadUint32")?;
            }
            b"links" => {
                while reader.next_element()? {
                    let link = link(reader, &mut builder)?;
                    reader.budget.push(&mut builder.span.details.links, link)?;
                }
            }
            b"droppedLinksCount" | b"dropped_links_count" => {
                span.details.dropped_links = number(reader, "ReadUint32")?;
            }
            b"status" => status(reader, span)?,
            b"flags" => span.details.flags = number(reader, "ReadUint32")?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(builder)
}

fn status(reader: &mut Reader<'_>, span: &mut Span) -> Result<(), WireError> {
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"message" => span.status_message = to_text(reader.string()?),
            b"code" => span.status = decode_enum(reader, &STATUS_CODES)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(())
}

fn event(reader: &mut Reader<'_>) -> Result<Event, WireError> {
    let mut out = Event::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"timeUnixNano" | b"time_unix_nano" => out.ts_ns = number::<u64>(reader, "ReadUint64")? as i64,
            b"name" => out.name = to_text(reader.string()?),
            b"attributes" => out.attributes = to_attributes(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                out.dropped_attributes = number(reader, "ReadUint32")?;
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn link(reader: &mut Reader<'_>, builder: &mut SpanBuilder) -> Result<Link, WireError> {
    let mut out = Link::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"traceId" | b"trace_id" => out.trace_id = id(reader, "link's trace id", builder)?,
            b"spanId" | b"span_id" => out.span_id = id(reader, "link's span id", builder)?,
            b"traceState" | b"trace_state" => out.trace_state = to_text(reader.string()?),
            b"attributes" => out.attributes = to_attributes(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                out.dropped_attributes = number(reader, "ReadUint32")?;
            }
            b"flags" => out.flags = number(reader, "ReadUint32")?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes an id in hexadecimal digits. An invalid one rejects the span, not the request.
fn id<const LEN: usize>(
    reader: &mut Reader<'_>,
    name: &str,
    builder: &mut SpanBuilder,
) -> Result<[u8; LEN], WireError> {
    let digits = reader.string()?;
    match hex::decode(&digits) {
        Some(bytes) => Ok(builder.check_id(name, &bytes)),
        None => {
            builder.reject(|| format!("its {name} is not {} hexadecimal digits", LEN * 2));
            Ok([0; LEN])
        }
    }
}

/// Decodes an enumeration, which is a number or a name.
fn decode_enum(reader: &mut Reader<'_>, names: &[&str]) -> Result<u8, WireError> {
    if reader.peek_token() != b'"' {
        return Ok(enum_number(number::<i32>(reader, "ReadInt32")? as u64));
    }
    let name = to_text(reader.string()?);
    let at = names.iter().position(|other| *other == name);
    at.map(|at| at as u8)
        .ok_or_else(|| reader.error("ReadEnumValue", format!("unknown string value {}", GoQuoted(&name))))
}
