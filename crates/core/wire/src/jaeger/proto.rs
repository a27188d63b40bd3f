//! `jaeger.api_v2.PostSpansRequest`.

use super::{JaegerSpan, Reference, event, resource};
use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::otlp::traces::{DecodedTraces, SpanBuilder, SpanCollector, to_text};
use crate::protobuf::FieldReader;
use base::unit::SECOND_NS;
use model::attribute::Value;
use model::span::{Attributes, Event, Resource};
use std::sync::Arc;

/// Decodes the message of the call `CollectorService/PostSpans`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for malformed protobuf; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn post_spans(body: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut spans = SpanCollector::default();
    let budget = DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "PostSpansRequest");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            read_batch(value.bytes("Batch")?, &mut spans, &budget)?;
        }
    }
    Ok(spans.into_traces())
}

fn read_batch(bytes: &[u8], out: &mut SpanCollector, budget: &DecodeBudget) -> Result<(), WireError> {
    let mut process = Resource::default();
    let mut spans = Vec::new();
    let mut fields = FieldReader::new(bytes, "Batch");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => budget.push(&mut spans, value.bytes("Spans")?)?,
            2 => process = read_process(value.bytes("Process")?, budget)?,
            _ => {}
        }
    }
    let process = Arc::new(process);
    for bytes in spans {
        let (span, own_process) = read_span(bytes, budget)?;
        let (scope, builder) = span.into_parts();
        // The process of the span takes precedence.
        out.add(own_process.as_ref().unwrap_or(&process), scope, builder, budget)?;
    }
    Ok(())
}

fn read_process(bytes: &[u8], budget: &DecodeBudget) -> Result<Resource, WireError> {
    let mut service = String::new();
    let mut tags = Attributes::new();
    let mut fields = FieldReader::new(bytes, "Process");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => service = to_text(value.bytes("ServiceName")?.into()),
            2 => budget.push(&mut tags, read_tag(value.bytes("Tags")?)?)?,
            _ => {}
        }
    }
    Ok(resource(service, tags))
}

fn read_span(bytes: &[u8], budget: &DecodeBudget) -> Result<(JaegerSpan, Option<Arc<Resource>>), WireError> {
    let mut out = JaegerSpan::default();
    let mut process = None;
    let mut duration_ns = 0;
    let mut fields = FieldReader::new(bytes, "Span");
    while let Some((number, value)) = fields.next_field()? {
        let builder = &mut out.builder;
        match number {
            1 => builder.span.trace_id = builder.padded_id("trace id", value.bytes("TraceID")?),
            2 => builder.span.span_id = builder.padded_id("span id", value.bytes("SpanID")?),
            3 => builder.span.name = to_text(value.bytes("OperationName")?.into()),
            4 => {
                let reference = read_reference(value.bytes("References")?, builder)?;
                budget.push(&mut out.references, reference)?;
            }
            5 => builder.span.details.flags = value.varint("Flags")? as u32,
            6 => builder.start_ns = read_time(value.bytes("StartTime")?)? as u64,
            7 => duration_ns = read_time(value.bytes("Duration")?)?,
            8 => budget.push(&mut builder.span.attributes, read_tag(value.bytes("Tags")?)?)?,
            9 => {
                let event = read_log(value.bytes("Logs")?, budget)?;
                budget.push(&mut builder.span.details.events, event)?;
            }
            10 => process = Some(Arc::new(read_process(value.bytes("Process")?, budget)?)),
            _ => {}
        }
    }
    out.builder.end_ns = out.builder.start_ns.saturating_add(duration_ns.max(0) as u64);
    Ok((out, process))
}

fn read_reference(bytes: &[u8], builder: &mut SpanBuilder) -> Result<Reference, WireError> {
    let mut reference = Reference::default();
    let mut fields = FieldReader::new(bytes, "SpanRef");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => reference.trace_id = builder.padded_id("reference's trace id", value.bytes("TraceID")?),
            2 => reference.span_id = builder.padded_id("reference's span id", value.bytes("SpanID")?),
            3 => reference.follows = value.varint("RefType")? == 1,
            _ => {}
        }
    }
    Ok(reference)
}

/// Reads a `Timestamp` or a `Duration`, in nanoseconds.
fn read_time(bytes: &[u8]) -> Result<i64, WireError> {
    let mut time_ns = 0i64;
    let mut fields = FieldReader::new(bytes, "Timestamp");
    while let Some((number, value)) = fields.next_field()? {
        let part_ns = match number {
            1 => (value.varint("Seconds")? as i64).saturating_mul(SECOND_NS),
            2 => value.varint("Nanos")? as i64,
            _ => 0,
        };
        time_ns = time_ns.saturating_add(part_ns);
    }
    Ok(time_ns)
}

fn read_log(bytes: &[u8], budget: &DecodeBudget) -> Result<Event, WireError> {
    let mut ts_ns = 0;
    let mut tags = Attributes::new();
    let mut fields = FieldReader::new(bytes, "Log");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => ts_ns = read_time(value.bytes("Timestamp")?)?,
            2 => budget.push(&mut tags, read_tag(value.bytes("Fields")?)?)?,
            _ => {}
        }
    }
    Ok(event(ts_ns, tags))
}

fn read_tag(bytes: &[u8]) -> Result<(String, Value), WireError> {
    let mut key = String::new();
    let mut kind = 0;
    let mut text = String::new();
    let mut number = 0;
    let mut double = 0.0;
    let mut binary = &[][..];
    let mut fields = FieldReader::new(bytes, "KeyValue");
    while let Some((field, value)) = fields.next_field()? {
        match field {
            1 => key = to_text(value.bytes("Key")?.into()),
            2 => kind = value.varint("VType")?,
            3 => text = to_text(value.bytes("VStr")?.into()),
            4 => number = i64::from(value.varint("VBool")? != 0),
            5 => number = value.varint("VInt64")? as i64,
            6 => double = f64::from_bits(value.fixed64("VFloat64")?),
            7 => binary = value.bytes("VBinary")?,
            _ => {}
        }
    }
    let value = match kind {
        1 => Value::Bool(number != 0),
        2 => Value::Int(number),
        3 => Value::Double(double),
        4 => Value::Bytes(binary.to_vec()),
        _ => Value::String(text),
    };
    Ok((key, value))
}
