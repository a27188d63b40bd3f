//! Version 2: a list of spans in JSON, or `ListOfSpans` in protobuf.

use super::{
    CLIENT, CONSUMER, Endpoint, PRODUCER, SERVER, ZipkinSpan, id, json_endpoint, json_integer, json_spans,
    json_text,
};
use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::go_json::Reader;
use crate::otlp::traces::{DecodedTraces, SpanCollector, to_text};
use crate::protobuf::FieldReader;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

/// Decodes a list of spans in JSON.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for malformed JSON; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn json(body: &[u8]) -> Result<DecodedTraces, WireError> {
    json_spans(body, json_span)
}

fn json_span(reader: &mut Reader<'_>) -> Result<ZipkinSpan, WireError> {
    let mut out = ZipkinSpan::default();
    while let Some(name) = reader.next_field()? {
        let builder = &mut out.builder;
        match name.as_ref() {
            b"traceId" => builder.span.trace_id = id(builder, "trace id", &reader.string()?),
            b"id" => builder.span.span_id = id(builder, "span id", &reader.string()?),
            b"parentId" => builder.span.parent_id = id(builder, "parent's span id", &reader.string()?),
            b"name" => builder.span.name = to_text(reader.string()?),
            b"kind" => {
                builder.span.kind = match reader.string()?.as_ref() {
                    b"CLIENT" => CLIENT,
                    b"SERVER" => SERVER,
                    b"PRODUCER" => PRODUCER,
                    b"CONSUMER" => CONSUMER,
                    _ => 0,
                };
            }
            b"timestamp" => out.start_us = json_integer(reader)?,
            b"duration" => out.duration_us = json_integer(reader)?,
            b"shared" => out.is_shared = json_text(reader)? == "true",
            b"localEndpoint" => out.local = json_endpoint(reader)?,
            b"remoteEndpoint" => out.remote = json_endpoint(reader)?,
            b"annotations" => {
                while reader.next_element()? {
                    let (time_us, name) = json_annotation(reader)?;
                    out.add_event(time_us, name, &reader.budget)?;
                }
            }
            b"tags" => {
                while let Some(name) = reader.next_field()? {
                    let tag = (to_text(name), json_text(reader)?);
                    reader.budget.push(&mut out.tags, tag)?;
                }
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

fn json_annotation(reader: &mut Reader<'_>) -> Result<(i64, String), WireError> {
    let mut time_us = 0;
    let mut value = String::new();
    while let Some(name) = reader.next_field()? {
        match name.as_ref() {
            b"timestamp" => time_us = json_integer(reader)?,
            b"value" => value = to_text(reader.string()?),
            _ => drop(reader.skip()?),
        }
    }
    Ok((time_us, value))
}

/// Decodes a `ListOfSpans`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for malformed protobuf; [`base::ErrorKind::Limit`] when the spans would take too much memory.
pub fn proto(body: &[u8]) -> Result<DecodedTraces, WireError> {
    let mut spans = SpanCollector::default();
    let budget = DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "ListOfSpans");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            let (origin, builder) = proto_span(value.bytes("Spans")?, &budget)?.into_parts();
            spans.add(&Arc::new(origin.resource), origin.scope, builder, &budget)?;
        }
    }
    Ok(spans.into_traces())
}

fn proto_span(bytes: &[u8], budget: &DecodeBudget) -> Result<ZipkinSpan, WireError> {
    let mut out = ZipkinSpan::default();
    let mut fields = FieldReader::new(bytes, "Span");
    while let Some((number, value)) = fields.next_field()? {
        let builder = &mut out.builder;
        match number {
            1 => builder.span.trace_id = builder.padded_id("trace id", value.bytes("TraceId")?),
            2 => builder.span.parent_id = builder.padded_id("parent's span id", value.bytes("ParentId")?),
            3 => builder.span.span_id = builder.padded_id("span id", value.bytes("Id")?),
            4 => {
                let kinds = [0, CLIENT, SERVER, PRODUCER, CONSUMER];
                let kind = usize::try_from(value.varint("Kind")?).unwrap_or(0);
                builder.span.kind = kinds.get(kind).copied().unwrap_or(0);
            }
            5 => builder.span.name = to_text(value.bytes("Name")?.into()),
            6 => out.start_us = value.fixed64("Timestamp")? as i64,
            7 => out.duration_us = value.varint("Duration")? as i64,
            8 => out.local = proto_endpoint(value.bytes("LocalEndpoint")?)?,
            9 => out.remote = proto_endpoint(value.bytes("RemoteEndpoint")?)?,
            10 => {
                let (time_us, name) = proto_annotation(value.bytes("Annotations")?)?;
                out.add_event(time_us, name, budget)?;
            }
            11 => budget.push(&mut out.tags, proto_tag(value.bytes("Tags")?)?)?,
            13 => out.is_shared = value.varint("Shared")? != 0,
            _ => {}
        }
    }
    Ok(out)
}

fn proto_endpoint(bytes: &[u8]) -> Result<Endpoint, WireError> {
    let mut endpoint = Endpoint::default();
    let mut fields = FieldReader::new(bytes, "Endpoint");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => endpoint.service = to_text(value.bytes("ServiceName")?.into()),
            2 if endpoint.ip.is_empty() => {
                let ip = <[u8; 4]>::try_from(value.bytes("Ipv4")?);
                endpoint.ip = ip.map(|ip| Ipv4Addr::from(ip).to_string()).unwrap_or_default();
            }
            3 if endpoint.ip.is_empty() => {
                let ip = <[u8; 16]>::try_from(value.bytes("Ipv6")?);
                endpoint.ip = ip.map(|ip| Ipv6Addr::from(ip).to_string()).unwrap_or_default();
            }
            4 => endpoint.port = i64::from(value.varint("Port")? as i32),
            _ => {}
        }
    }
    Ok(endpoint)
}

fn proto_annotation(bytes: &[u8]) -> Result<(i64, String), WireError> {
    let mut time_us = 0;
    let mut text = String::new();
    let mut fields = FieldReader::new(bytes, "Annotation");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => time_us = value.fixed64("Timestamp")? as i64,
            2 => text = to_text(value.bytes("Value")?.into()),
            _ => {}
        }
    }
    Ok((time_us, text))
}

fn proto_tag(bytes: &[u8]) -> Result<(String, String), WireError> {
    let mut tag = (String::new(), String::new());
    let mut fields = FieldReader::new(bytes, "TagsEntry");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => tag.0 = to_text(value.bytes("Key")?.into()),
            2 => tag.1 = to_text(value.bytes("Value")?.into()),
            _ => {}
        }
    }
    Ok(tag)
}
