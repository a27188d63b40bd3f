//! `jaeger.thrift`: a `Batch` over HTTP, and the call `emitBatch` in packets over UDP.

use super::{JaegerSpan, Reference, event, resource};
use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::otlp::traces::{DecodedTraces, SpanCollector, to_text};
use crate::thrift::{Fields, Protocol, Reader, Type};
use model::attribute::Value;
use model::span::{Attributes, Event, Resource, TraceId};
use std::sync::Arc;

/// Decodes a `Batch`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged input; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn batch(body: &[u8], protocol: Protocol) -> Result<DecodedTraces, WireError> {
    let budget = DecodeBudget::new(body.len());
    read_batch(&mut Reader::new(body, protocol), &budget)
}

/// Decodes a packet: a call of `emitBatch`, whose only argument is a `Batch`. Its first byte tells the protocol.
///
/// # Errors
/// Errors of [`batch`], and [`base::ErrorKind::Invalid`] for another method.
pub fn packet(packet: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut reader = Reader::of_message(packet);
    let budget = DecodeBudget::new(packet.len());
    let method = reader.message()?;
    if method != b"emitBatch" {
        let name = String::from_utf8_lossy(method);
        return Err(WireError::invalid(format!("thrift: unknown method {name:?}, expected \"emitBatch\"")));
    }
    let mut fields = Fields::default();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::Struct) => return read_batch(&mut reader, &budget),
            _ => reader.skip(kind)?,
        }
    }
    Ok(DecodedTraces::default())
}

fn read_batch(reader: &mut Reader<'_>, budget: &DecodeBudget) -> Result<DecodedTraces, WireError> {
    let mut fields = Fields::default();
    let mut process = Resource::default();
    let mut spans = Vec::new();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::Struct) => process = read_process(reader, budget)?,
            (2, Type::List) => {
                let (_, count) = reader.list()?;
                for _ in 0..count {
                    let span = read_span(reader, budget)?;
                    budget.push(&mut spans, span)?;
                }
            }
            _ => reader.skip(kind)?,
        }
    }
    let mut collector = SpanCollector::default();
    let process = Arc::new(process);
    for span in spans {
        let (scope, builder) = span.into_parts();
        collector.add(&process, scope, builder, budget)?;
    }
    Ok(collector.into_traces())
}

fn read_process(reader: &mut Reader<'_>, budget: &DecodeBudget) -> Result<Resource, WireError> {
    let mut fields = Fields::default();
    let mut service = String::new();
    let mut tags = Attributes::new();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::Binary) => service = to_text(reader.binary()?.into()),
            (2, Type::List) => tags = read_tags(reader, budget)?,
            _ => reader.skip(kind)?,
        }
    }
    Ok(resource(service, tags))
}

fn read_span(reader: &mut Reader<'_>, budget: &DecodeBudget) -> Result<JaegerSpan, WireError> {
    let mut out = JaegerSpan::default();
    let mut fields = Fields::default();
    let mut start_us = 0i64;
    let mut duration_us = 0i64;
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        let span = &mut out.builder.span;
        match (number, kind) {
            (1, Type::I64) => span.trace_id[8..].copy_from_slice(&reader.integer(kind)?.to_be_bytes()),
            (2, Type::I64) => span.trace_id[..8].copy_from_slice(&reader.integer(kind)?.to_be_bytes()),
            (3, Type::I64) => span.span_id = reader.integer(kind)?.to_be_bytes(),
            (4, Type::I64) => span.parent_id = reader.integer(kind)?.to_be_bytes(),
            (5, Type::Binary) => span.name = to_text(reader.binary()?.into()),
            (6, Type::List) => {
                let (_, count) = reader.list()?;
                for _ in 0..count {
                    let reference = read_reference(reader)?;
                    budget.push(&mut out.references, reference)?;
                }
            }
            (7, Type::I32) => span.details.flags = reader.integer(kind)? as u32,
            (8, Type::I64) => start_us = reader.integer(kind)?,
            (9, Type::I64) => duration_us = reader.integer(kind)?,
            (10, Type::List) => span.attributes = read_tags(reader, budget)?,
            (11, Type::List) => {
                let (_, count) = reader.list()?;
                for _ in 0..count {
                    let event = read_log(reader, budget)?;
                    budget.push(&mut span.details.events, event)?;
                }
            }
            _ => reader.skip(kind)?,
        }
    }
    out.builder.start_ns = (start_us as u64).saturating_mul(1000);
    out.builder.end_ns =
        out.builder.start_ns.saturating_add((duration_us.max(0) as u64).saturating_mul(1000));
    Ok(out)
}

fn read_reference(reader: &mut Reader<'_>) -> Result<Reference, WireError> {
    let mut fields = Fields::default();
    let mut follows = 0;
    let mut low = 0;
    let mut high = 0;
    let mut span = 0;
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::I32) => follows = reader.integer(kind)?,
            (2, Type::I64) => low = reader.integer(kind)?,
            (3, Type::I64) => high = reader.integer(kind)?,
            (4, Type::I64) => span = reader.integer(kind)?,
            _ => reader.skip(kind)?,
        }
    }
    let trace_id: TraceId = (u128::from(high as u64) << 64 | u128::from(low as u64)).to_be_bytes();
    Ok(Reference { trace_id, span_id: span.to_be_bytes(), follows: follows == 1 })
}

fn read_log(reader: &mut Reader<'_>, budget: &DecodeBudget) -> Result<Event, WireError> {
    let mut fields = Fields::default();
    let mut time_us = 0i64;
    let mut tags = Attributes::new();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::I64) => time_us = reader.integer(kind)?,
            (2, Type::List) => tags = read_tags(reader, budget)?,
            _ => reader.skip(kind)?,
        }
    }
    Ok(event(time_us.saturating_mul(1000), tags))
}

fn read_tags(reader: &mut Reader<'_>, budget: &DecodeBudget) -> Result<Attributes, WireError> {
    let mut tags = Attributes::new();
    let (_, count) = reader.list()?;
    for _ in 0..count {
        let tag = read_tag(reader)?;
        budget.push(&mut tags, tag)?;
    }
    Ok(tags)
}

/// Reads a tag. Some clients fill the value fields of all types, so `vType` selects the one to use. If that
/// field is missing, the first value present is used.
fn read_tag(reader: &mut Reader<'_>) -> Result<(String, Value), WireError> {
    let mut fields = Fields::default();
    let mut key = String::new();
    let mut named = None;
    // One slot per tag type, indexed by the type's number: string, double, boolean, integer, bytes.
    let mut values = [const { None }; 5];
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::Binary) => key = to_text(reader.binary()?.into()),
            (2, Type::I32) => named = usize::try_from(reader.integer(kind)?).ok(),
            (3, Type::Binary) => values[0] = Some(Value::String(to_text(reader.binary()?.into()))),
            (4, Type::Double) => values[1] = Some(Value::Double(reader.double()?)),
            (5, Type::Bool) => values[2] = Some(Value::Bool(reader.bool()?)),
            (6, Type::I64) => values[3] = Some(Value::Int(reader.integer(kind)?)),
            (7, Type::Binary) => values[4] = Some(Value::Bytes(reader.binary()?.to_vec())),
            _ => reader.skip(kind)?,
        }
    }
    let named = named.and_then(|at| values.get_mut(at)?.take());
    let value = named.or_else(|| values.into_iter().flatten().next());
    Ok((key, value.unwrap_or_else(|| Value::String(String::new()))))
}
