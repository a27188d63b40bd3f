//! Decoder for `ExportTraceServiceRequest` in protobuf. `TracesData` and Tempo's `Trace` have the same fields.

use crate::decode_budget::DecodeBudget;
use crate::error::{InvalidItems, WireError};
use crate::otlp::proto::key_value;
use crate::otlp::traces::{DecodedTraces, SpanBuilder, add_scope, enum_number, to_attributes, to_text};
use crate::otlp::value::KeyValue;
use crate::protobuf::{FieldReader, FieldValue};
use model::span::{Attributes, Event, InstrumentationScope, Link, Resource, Span};

/// Decodes a request.
///
/// # Errors
/// The errors of [`crate::otlp::proto::logs`].
pub fn traces(body: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut traces = DecodedTraces::default();
    let budget = DecodeBudget::new(body.len());
    let mut invalid = InvalidItems::default();
    let mut fields = FieldReader::new(body, "ExportTraceServiceRequest");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            resource_spans(value.bytes("ResourceSpans")?, &budget, &mut traces, &mut invalid)?;
        }
    }
    traces.with_invalid(&invalid)
}

fn resource_spans(
    bytes: &[u8],
    budget: &DecodeBudget,
    traces: &mut DecodedTraces,
    invalid: &mut InvalidItems,
) -> Result<(), WireError> {
    let mut resource = Resource::default();
    let mut scopes = Vec::new();
    let mut fields = FieldReader::new(bytes, "ResourceSpans");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => {
                let mut pairs = AttributePairs::default();
                let mut fields = FieldReader::new(value.bytes("Resource")?, "Resource");
                while let Some((number, value)) = fields.next_field()? {
                    match number {
                        1 => pairs.push(value, budget)?,
                        2 => resource.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
                        _ => {}
                    }
                }
                resource.attributes = pairs.into_attributes();
            }
            2 => budget.push(&mut scopes, value.bytes("ScopeSpans")?)?,
            3 => resource.schema_url = to_text(value.bytes("SchemaUrl")?.into()),
            _ => {}
        }
    }
    scopes.into_iter().try_for_each(|bytes| scope_spans(bytes, &resource, budget, traces, invalid))
}

fn scope_spans(
    bytes: &[u8],
    resource: &Resource,
    budget: &DecodeBudget,
    traces: &mut DecodedTraces,
    invalid: &mut InvalidItems,
) -> Result<(), WireError> {
    let mut scope = InstrumentationScope::default();
    let mut spans = Vec::new();
    let mut fields = FieldReader::new(bytes, "ScopeSpans");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => decode_scope(value.bytes("Scope")?, budget, &mut scope)?,
            2 => match decode_span(value.bytes("Spans")?, budget) {
                Ok(span) => span.finish(budget, &mut spans, &mut traces.rejected)?,
                Err(error) => invalid.add(1, error)?,
            },
            3 => scope.schema_url = to_text(value.bytes("SchemaUrl")?.into()),
            _ => {}
        }
    }
    add_scope(traces, budget, resource, scope, spans)
}

fn decode_scope(
    bytes: &[u8],
    budget: &DecodeBudget,
    scope: &mut InstrumentationScope,
) -> Result<(), WireError> {
    let mut pairs = AttributePairs::default();
    let mut fields = FieldReader::new(bytes, "InstrumentationScope");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => scope.name = to_text(value.bytes("Name")?.into()),
            2 => scope.version = to_text(value.bytes("Version")?.into()),
            3 => pairs.push(value, budget)?,
            4 => scope.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            _ => {}
        }
    }
    scope.attributes = pairs.into_attributes();
    Ok(())
}

fn decode_span(bytes: &[u8], budget: &DecodeBudget) -> Result<SpanBuilder, WireError> {
    let mut builder = SpanBuilder::default();
    let mut pairs = AttributePairs::default();
    let mut fields = FieldReader::new(bytes, "Span");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => builder.span.trace_id = builder.check_id("trace id", value.bytes("TraceId")?),
            2 => builder.span.span_id = builder.check_id("span id", value.bytes("SpanId")?),
            3 => builder.span.details.trace_state = to_text(value.bytes("TraceState")?.into()),
            4 => builder.span.parent_id = builder.check_id("parent's span id", value.bytes("ParentSpanId")?),
            5 => builder.span.name = to_text(value.bytes("Name")?.into()),
            6 => builder.span.kind = enum_number(value.varint("Kind")?),
            7 => builder.start_ns = value.fixed64("StartTimeUnixNano")?,
            8 => builder.end_ns = value.fixed64("EndTimeUnixNano")?,
            9 => pairs.push(value, budget)?,
            10 => builder.span.details.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            11 => budget.push(&mut builder.span.details.events, event(value.bytes("Events")?, budget)?)?,
            12 => builder.span.details.dropped_events = value.varint("DroppedEventsCount")? as u32,
            13 => {
                let link = link(value.bytes("Links")?, budget, &mut builder)?;
                budget.push(&mut builder.span.details.links, link)?;
            }
            14 => builder.span.details.dropped_links = value.varint("DroppedLinksCount")? as u32,
            15 => status(value.bytes("Status")?, &mut builder.span)?,
            16 => builder.span.details.flags = value.fixed32("Flags")?,
            _ => {}
        }
    }
    builder.span.attributes = pairs.into_attributes();
    Ok(builder)
}

fn status(bytes: &[u8], span: &mut Span) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, "Status");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            2 => span.status_message = to_text(value.bytes("Message")?.into()),
            3 => span.status = enum_number(value.varint("Code")?),
            _ => {}
        }
    }
    Ok(())
}

fn event(bytes: &[u8], budget: &DecodeBudget) -> Result<Event, WireError> {
    let mut out = Event::default();
    let mut pairs = AttributePairs::default();
    let mut fields = FieldReader::new(bytes, "Event");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.ts_ns = value.fixed64("TimeUnixNano")? as i64,
            2 => out.name = to_text(value.bytes("Name")?.into()),
            3 => pairs.push(value, budget)?,
            4 => out.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            _ => {}
        }
    }
    out.attributes = pairs.into_attributes();
    Ok(out)
}

fn link(bytes: &[u8], budget: &DecodeBudget, builder: &mut SpanBuilder) -> Result<Link, WireError> {
    let mut out = Link::default();
    let mut pairs = AttributePairs::default();
    let mut fields = FieldReader::new(bytes, "Link");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.trace_id = builder.check_id("link's trace id", value.bytes("TraceId")?),
            2 => out.span_id = builder.check_id("link's span id", value.bytes("SpanId")?),
            3 => out.trace_state = to_text(value.bytes("TraceState")?.into()),
            4 => pairs.push(value, budget)?,
            5 => out.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            6 => out.flags = value.fixed32("Flags")?,
            _ => {}
        }
    }
    out.attributes = pairs.into_attributes();
    Ok(out)
}

/// Attributes of a message that is being decoded.
#[derive(Default)]
struct AttributePairs<'a>(Vec<KeyValue<'a>>);

impl<'a> AttributePairs<'a> {
    fn push(&mut self, value: FieldValue<'a>, budget: &DecodeBudget) -> Result<(), WireError> {
        budget.push(&mut self.0, key_value(value.bytes("Attributes")?, 0, budget)?)
    }

    fn into_attributes(self) -> Attributes {
        to_attributes(self.0)
    }
}
