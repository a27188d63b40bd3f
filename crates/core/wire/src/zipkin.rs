//! Spans in the formats of Zipkin: JSON and Thrift of version 1, JSON and protobuf of version 2.
//!
//! Attributes have the names that the OpenTelemetry Collector gives them, so that spans of both kinds of clients are found by the
//! same queries. A tag `error` with a text other than `true` is the description of an error, and is kept as an attribute.

pub mod response;
mod v1;
mod v2;

pub use v1::{json as json_v1, thrift as thrift_v1};
pub use v2::{json as json_v2, proto};

use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::go_json::Reader;
use crate::otlp::traces::{DecodedTraces, SpanBuilder, SpanCollector, to_text};
use base::hex;
use model::attribute::Value;
use model::span::{Attributes, CLIENT, CONSUMER, Event, Origin, PRODUCER, SERVER, STATUS_ERROR};
use std::sync::Arc;

/// Attribute that marks a server span which shares its ID with the client span and has no parent ID. Nothing else distinguishes such a span
/// from a root span.
const SHARED: &str = "zipkin.shared";

/// Prefixes of tags that describe the resource. OpenTelemetry exporters copy the resource's attributes to each span.
const RESOURCE_TAGS: &[&str] = &[
    "telemetry.",
    "service.",
    "k8s.",
    "host.",
    "container.",
    "cloud.",
    "deployment.",
    "process.",
    "os.",
    "faas.",
];

/// Host that takes part in a span.
#[derive(Debug, Default)]
struct Endpoint {
    service: String,
    ip: String,
    port: i64,
}

/// A span of any format.
#[derive(Debug, Default)]
struct ZipkinSpan {
    /// Ids, name, kind and events.
    builder: SpanBuilder,
    /// Unix microseconds; 0 when unknown.
    start_us: i64,
    duration_us: i64,
    local: Endpoint,
    remote: Endpoint,
    tags: Vec<(String, String)>,
    /// Whether the span shares its ID with the caller's span.
    is_shared: bool,
}

impl ZipkinSpan {
    /// Adds an event at `time_us`, Unix microseconds.
    fn add_event(&mut self, time_us: i64, name: String, budget: &DecodeBudget) -> Result<(), WireError> {
        let event = Event { ts_ns: time_us.saturating_mul(1000), name, ..Event::default() };
        budget.push(&mut self.builder.span.details.events, event)
    }

    /// Converts the span to the model of OpenTelemetry.
    fn into_parts(self) -> (Origin, SpanBuilder) {
        let Self { mut builder, start_us, duration_us, local, remote, tags, is_shared } = self;
        let mut origin = Origin::default();
        if !local.service.is_empty() {
            origin.resource.attributes.push(("service.name".to_owned(), Value::String(local.service)));
        }
        let span = &mut builder.span;
        for (name, value) in tags {
            match name.as_str() {
                "otel.scope.name" | "otel.library.name" => origin.scope.name = value,
                "otel.scope.version" | "otel.library.version" => origin.scope.version = value,
                "w3c.tracestate" => span.details.trace_state = value,
                "otel.status_description" => span.status_message = value,
                "otel.status_code" => span.status = status(&value).unwrap_or(span.status),
                // Zipkin has no kind for internal spans, so a tag supplies it. In OTLP, 0 is unspecified and
                // 1 is internal.
                "span.kind" if span.kind == 0 => span.kind = u8::from(value == "internal"),
                "error" if value == "false" => {}
                "error" => {
                    span.status = STATUS_ERROR;
                    if !matches!(value.as_str(), "" | "true") {
                        if span.status_message.is_empty() {
                            span.status_message.clone_from(&value);
                        }
                        span.attributes.push((name, Value::String(value)));
                    }
                }
                _ if RESOURCE_TAGS.iter().any(|prefix| name.starts_with(prefix)) => {
                    if name != "service.name" {
                        origin.resource.attributes.push((name, Value::String(value)));
                    }
                }
                _ => span.attributes.push((name, Value::String(value))),
            }
        }
        put_endpoint(&mut span.attributes, local.ip, local.port, ["net.host.ip", "net.host.port"]);
        put_endpoint(&mut span.attributes, remote.ip, remote.port, ["net.peer.ip", "net.peer.port"]);
        if !remote.service.is_empty() {
            span.attributes.push(("peer.service".to_owned(), Value::String(remote.service)));
        }
        if span.parent_id == span.span_id {
            span.parent_id = [0; 8];
        }
        if is_shared && span.kind == SERVER && span.parent_id == [0; 8] {
            span.attributes.push((SHARED.to_owned(), Value::Bool(true)));
        }
        // A span without a timestamp starts at its earliest event.
        let events = span.details.events.iter();
        let start_us = match start_us {
            ..1 => events.map(|event| event.ts_ns / 1000).min().unwrap_or(0),
            _ => start_us,
        };
        match u64::try_from(start_us) {
            Ok(start_us @ 1..) => {
                builder.start_ns = start_us.saturating_mul(1000);
                let duration_ns = (duration_us.max(0) as u64).saturating_mul(1000);
                builder.end_ns = builder.start_ns.saturating_add(duration_ns);
            }
            _ => builder.reject(|| "it has no timestamp".to_owned()),
        }
        (origin, builder)
    }
}

fn put_endpoint(attributes: &mut Attributes, ip: String, port: i64, [ip_name, port_name]: [&str; 2]) {
    if !ip.is_empty() {
        attributes.push((ip_name.to_owned(), Value::String(ip)));
    }
    if port > 0 {
        attributes.push((port_name.to_owned(), Value::Int(port)));
    }
}

/// Number of a `StatusCode` of OTLP.
fn status(name: &str) -> Option<u8> {
    match name.trim_start_matches("STATUS_CODE_") {
        "UNSET" => Some(0),
        "OK" => Some(1),
        "ERROR" => Some(STATUS_ERROR),
        _ => None,
    }
}

/// Decodes an id in hexadecimal digits, whose leading zeros may be missing. An invalid one rejects the span.
fn id<const LEN: usize>(builder: &mut SpanBuilder, name: &str, digits: &[u8]) -> [u8; LEN] {
    let mut padded = vec![b'0'; (LEN * 2).saturating_sub(digits.len())];
    padded.extend_from_slice(digits);
    let bytes = hex::decode(&padded).and_then(|bytes| <[u8; LEN]>::try_from(bytes).ok());
    bytes.unwrap_or_else(|| {
        builder.reject(|| format!("its {name} is not up to {} hexadecimal digits", LEN * 2));
        [0; LEN]
    })
}

/// Reads a JSON array of spans, which is the top-level value in all of Zipkin's JSON formats.
fn json_spans(
    body: &[u8],
    mut read: impl FnMut(&mut Reader<'_>) -> Result<ZipkinSpan, WireError>,
) -> Result<DecodedTraces, WireError> {
    let mut reader = Reader::new(body);
    let mut spans = SpanCollector::default();
    while reader.next_element()? {
        let (origin, builder) = read(&mut reader)?.into_parts();
        spans.add(&Arc::new(origin.resource), origin.scope, builder, &reader.budget)?;
    }
    Ok(spans.into_traces())
}

/// Reads a number that some clients write as a text or with a fraction.
fn json_integer(reader: &mut Reader<'_>) -> Result<i64, WireError> {
    let text = match reader.peek_token() {
        b'n' => {
            reader.skip()?;
            return Ok(0);
        }
        b'"' => to_text(reader.string()?),
        _ => reader.number()?.to_owned(),
    };
    let number = text.parse::<i64>().or_else(|_| text.parse::<f64>().map(|number| number as i64));
    number.map_err(|_| reader.error("ReadInt64", format!("{text:?} is no number")))
}

/// Reads a value as text. Tags should be texts, but some clients write numbers and booleans.
fn json_text(reader: &mut Reader<'_>) -> Result<String, WireError> {
    match reader.peek_token() {
        b'"' | b'n' => Ok(to_text(reader.string()?)),
        _ => {
            let (_, raw) = reader.raw()?;
            Ok(String::from_utf8_lossy(raw).into_owned())
        }
    }
}

fn json_endpoint(reader: &mut Reader<'_>) -> Result<Endpoint, WireError> {
    let mut endpoint = Endpoint::default();
    while let Some(name) = reader.next_field()? {
        match name.as_ref() {
            b"serviceName" => endpoint.service = to_text(reader.string()?),
            b"ipv4" | b"ipv6" => {
                let ip = to_text(reader.string()?);
                if endpoint.ip.is_empty() {
                    endpoint.ip = ip;
                }
            }
            b"port" => endpoint.port = json_integer(reader)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(endpoint)
}

#[cfg(test)]
mod tests;
