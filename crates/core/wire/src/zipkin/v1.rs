//! Version 1: a list of spans in JSON or in Thrift's binary protocol. Kind, times and service of a span follow from its
//! annotations: `cs` and `cr` when a client sends and receives, `sr` and `ss` when a server does, `ms` and `mr` for messages.

use super::{
    CLIENT, CONSUMER, Endpoint, PRODUCER, SERVER, ZipkinSpan, id, json_endpoint, json_integer, json_spans,
    json_text,
};
use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::go_json::Reader;
use crate::otlp::traces::{DecodedTraces, SpanCollector, to_text};
use crate::thrift::{self, Fields, Protocol, Type};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// Earliest and latest annotation of a span, Unix microseconds.
#[derive(Default)]
struct Times(Option<(i64, i64)>);

/// An annotation or a binary annotation.
#[derive(Default)]
struct Annotation {
    time_us: i64,
    key: String,
    value: String,
    endpoint: Endpoint,
}

impl ZipkinSpan {
    /// Adds an annotation, which is either an event or one of the core codes such as `cs` and `sr`.
    fn annotate(
        &mut self,
        annotation: Annotation,
        times: &mut Times,
        budget: &DecodeBudget,
    ) -> Result<(), WireError> {
        let Annotation { time_us, value, endpoint, .. } = annotation;
        if time_us > 0 {
            let (first, last) = times.0.unwrap_or((time_us, time_us));
            times.0 = Some((first.min(time_us), last.max(time_us)));
        }
        let kind = match value.as_str() {
            "cs" | "cr" => CLIENT,
            "sr" | "ss" => SERVER,
            "ms" => PRODUCER,
            "mr" => CONSUMER,
            _ => 0,
        };
        if self.local.service.is_empty() {
            self.local = endpoint;
        }
        if kind == 0 {
            return self.add_event(time_us, value, budget);
        }
        if self.builder.span.kind == 0 {
            self.builder.span.kind = kind;
        }
        Ok(())
    }

    /// Adds a binary annotation: a tag, the address of the other side, or the name of a local component.
    fn add_tag(&mut self, annotation: Annotation, budget: &DecodeBudget) -> Result<(), WireError> {
        let Annotation { key, value, endpoint, .. } = annotation;
        match key.as_str() {
            "ca" | "sa" | "ma" => {
                self.remote = endpoint;
                return Ok(());
            }
            _ if self.local.service.is_empty() => self.local = endpoint,
            _ => {}
        }
        let key = if key == "lc" { "component".to_owned() } else { key };
        budget.push(&mut self.tags, (key, value))
    }

    /// Takes the start and duration from the annotations if the span has no timestamp. Only the side that
    /// created the span's ID reports a timestamp, so a span without one is marked as shared.
    fn complete(mut self, times: &Times) -> Self {
        self.is_shared = self.start_us == 0;
        if let (0, Some((first, last))) = (self.start_us, times.0) {
            self.start_us = first;
            self.duration_us = last - first;
        }
        self
    }
}

/// Decodes a list of spans in JSON.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for malformed JSON; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn json(body: &[u8]) -> Result<DecodedTraces, WireError> {
    json_spans(body, json_span)
}

fn json_span(reader: &mut Reader<'_>) -> Result<ZipkinSpan, WireError> {
    let mut out = ZipkinSpan::default();
    let mut times = Times::default();
    while let Some(name) = reader.next_field()? {
        let builder = &mut out.builder;
        match name.as_ref() {
            b"traceId" => builder.span.trace_id = id(builder, "trace id", &reader.string()?),
            b"id" => builder.span.span_id = id(builder, "span id", &reader.string()?),
            b"parentId" => builder.span.parent_id = id(builder, "parent's span id", &reader.string()?),
            b"name" => builder.span.name = to_text(reader.string()?),
            b"timestamp" => out.start_us = json_integer(reader)?,
            b"duration" => out.duration_us = json_integer(reader)?,
            b"annotations" => {
                while reader.next_element()? {
                    let annotation = json_annotation(reader)?;
                    out.annotate(annotation, &mut times, &reader.budget)?;
                }
            }
            b"binaryAnnotations" => {
                while reader.next_element()? {
                    let annotation = json_annotation(reader)?;
                    out.add_tag(annotation, &reader.budget)?;
                }
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(out.complete(&times))
}

fn json_annotation(reader: &mut Reader<'_>) -> Result<Annotation, WireError> {
    let mut out = Annotation::default();
    while let Some(name) = reader.next_field()? {
        match name.as_ref() {
            b"timestamp" => out.time_us = json_integer(reader)?,
            b"key" => out.key = to_text(reader.string()?),
            b"value" => out.value = json_text(reader)?,
            b"endpoint" => out.endpoint = json_endpoint(reader)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes a list of spans in the binary protocol.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for damaged input; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn thrift(body: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut reader = thrift::Reader::new(body, Protocol::Binary);
    let mut spans = SpanCollector::default();
    let budget = DecodeBudget::new(body.len());
    let (kind, count) = reader.list()?;
    for _ in 0..count {
        if kind != Type::Struct {
            return Err(WireError::invalid("thrift: this is no list of spans"));
        }
        let (origin, builder) = thrift_span(&mut reader, &budget)?.into_parts();
        spans.add(&Arc::new(origin.resource), origin.scope, builder, &budget)?;
    }
    Ok(spans.into_traces())
}

fn thrift_span(reader: &mut thrift::Reader<'_>, budget: &DecodeBudget) -> Result<ZipkinSpan, WireError> {
    let mut out = ZipkinSpan::default();
    let mut times = Times::default();
    let mut fields = Fields::default();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        let span = &mut out.builder.span;
        match (number, kind) {
            (1, Type::I64) => span.trace_id[8..].copy_from_slice(&reader.integer(kind)?.to_be_bytes()),
            (3, Type::Binary) => span.name = to_text(reader.binary()?.into()),
            (4, Type::I64) => span.span_id = reader.integer(kind)?.to_be_bytes(),
            (5, Type::I64) => span.parent_id = reader.integer(kind)?.to_be_bytes(),
            (6, Type::List) => {
                let (_, count) = reader.list()?;
                for _ in 0..count {
                    let annotation = thrift_annotation(reader)?;
                    out.annotate(annotation, &mut times, budget)?;
                }
            }
            (8, Type::List) => {
                let (_, count) = reader.list()?;
                for _ in 0..count {
                    let annotation = thrift_binary_annotation(reader)?;
                    out.add_tag(annotation, budget)?;
                }
            }
            (10, Type::I64) => out.start_us = reader.integer(kind)?,
            (11, Type::I64) => out.duration_us = reader.integer(kind)?,
            (12, Type::I64) => span.trace_id[..8].copy_from_slice(&reader.integer(kind)?.to_be_bytes()),
            _ => reader.skip(kind)?,
        }
    }
    Ok(out.complete(&times))
}

fn thrift_annotation(reader: &mut thrift::Reader<'_>) -> Result<Annotation, WireError> {
    let mut out = Annotation::default();
    let mut fields = Fields::default();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::I64) => out.time_us = reader.integer(kind)?,
            (2, Type::Binary) => out.value = to_text(reader.binary()?.into()),
            (3, Type::Struct) => out.endpoint = thrift_endpoint(reader)?,
            _ => reader.skip(kind)?,
        }
    }
    Ok(out)
}

fn thrift_binary_annotation(reader: &mut thrift::Reader<'_>) -> Result<Annotation, WireError> {
    // The default type, 6, is `STRING`.
    let mut out = Annotation::default();
    let mut fields = Fields::default();
    let mut value = &[][..];
    let mut value_type = 6;
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::Binary) => out.key = to_text(reader.binary()?.into()),
            (2, Type::Binary) => value = reader.binary()?,
            (3, Type::I32) => value_type = reader.integer(kind)?,
            (4, Type::Struct) => out.endpoint = thrift_endpoint(reader)?,
            _ => reader.skip(kind)?,
        }
    }
    out.value = annotation_text(value_type, value);
    Ok(out)
}

/// Formats a value as text. `value_type` is the number of its `AnnotationType`.
fn annotation_text(value_type: i64, value: &[u8]) -> String {
    let text = match value_type {
        0 => Some((value == [1]).to_string()),
        2 => value.try_into().ok().map(|bytes| i16::from_be_bytes(bytes).to_string()),
        3 => value.try_into().ok().map(|bytes| i32::from_be_bytes(bytes).to_string()),
        4 => value.try_into().ok().map(|bytes| i64::from_be_bytes(bytes).to_string()),
        5 => value.try_into().ok().map(|bytes| f64::from_be_bytes(bytes).to_string()),
        _ => None,
    };
    text.unwrap_or_else(|| String::from_utf8_lossy(value).into_owned())
}

fn thrift_endpoint(reader: &mut thrift::Reader<'_>) -> Result<Endpoint, WireError> {
    let mut endpoint = Endpoint::default();
    let mut fields = Fields::default();
    while let Some((number, kind)) = reader.next_field(&mut fields)? {
        match (number, kind) {
            (1, Type::I32) => {
                let ip = reader.integer(kind)? as u32;
                endpoint.ip = if ip == 0 { String::new() } else { Ipv4Addr::from(ip).to_string() };
            }
            // The port is unsigned, although Thrift sends it as a signed 16-bit integer.
            (2, Type::I16) => endpoint.port = reader.integer(kind)? & 0xffff,
            (3, Type::Binary) => endpoint.service = to_text(reader.binary()?.into()),
            _ => reader.skip(kind)?,
        }
    }
    Ok(endpoint)
}
