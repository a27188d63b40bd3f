//! Spans in the formats of Jaeger: Thrift, which its older clients send over HTTP and UDP, and protobuf, which its agent and
//! collector send over gRPC. [`response`] encodes traces for its query API.
//!
//! Tags with a meaning in OpenTelemetry (`span.kind`, `error`, `otel.status_code` and others) become fields of the span, by the
//! rules of the OpenTelemetry Collector.

mod proto;
pub mod response;
mod thrift;

pub use proto::post_spans;
pub use thrift::{batch, packet};

use crate::otlp::traces::SpanBuilder;
use model::attribute::Value;
use model::span::{
    Attributes, Event, InstrumentationScope, Link, Resource, SERVER, STATUS_ERROR, STATUS_OK, SpanId, TraceId,
};

/// Names of `SpanKind` in the tag `span.kind`, by number.
const SPAN_KINDS: [&str; 6] = ["", "internal", "server", "client", "producer", "consumer"];

/// Reference to another span.
#[derive(Clone, Copy, Debug, Default)]
struct Reference {
    trace_id: TraceId,
    span_id: SpanId,
    /// `FOLLOWS_FROM` instead of `CHILD_OF`.
    follows: bool,
}

/// A span of either format.
#[derive(Debug, Default)]
struct JaegerSpan {
    /// Ids, name, times, flags and tags.
    builder: SpanBuilder,
    references: Vec<Reference>,
}

impl JaegerSpan {
    /// Converts the span to the model of OpenTelemetry.
    fn into_parts(self) -> (InstrumentationScope, SpanBuilder) {
        let Self { mut builder, references } = self;
        let span = &mut builder.span;
        // Without a parent id, the parent is the first `CHILD_OF` reference within the same trace, or else
        // any reference within it. All other references become links.
        if span.parent_id == [0; 8] {
            let of_trace = || references.iter().filter(|reference| reference.trace_id == span.trace_id);
            let parent = of_trace().find(|reference| !reference.follows).or_else(|| of_trace().next());
            span.parent_id = parent.map_or([0; 8], |parent| parent.span_id);
        }
        let is_parent = |reference: &&Reference| {
            reference.span_id == span.parent_id && reference.trace_id == span.trace_id
        };
        let links: Vec<Link> = references.iter().filter(|other| !is_parent(other)).map(link).collect();
        span.details.links = links;
        let mut scope = InstrumentationScope::default();
        let mut tags = std::mem::take(&mut span.attributes);
        if let Some(name) = take_text(&mut tags, &["otel.scope.name", "otel.library.name"]) {
            scope.name = name;
            let version = take_text(&mut tags, &["otel.scope.version", "otel.library.version"]);
            scope.version = version.unwrap_or_default();
        }
        if let Some(kind) = take_text(&mut tags, &["span.kind"]) {
            let number = SPAN_KINDS.iter().position(|name| *name == kind);
            span.kind = number.unwrap_or(0) as u8;
        }
        span.details.trace_state = take_text(&mut tags, &["w3c.tracestate"]).unwrap_or_default();
        (span.status, span.status_message) = take_status(&mut tags, span.kind);
        span.attributes = tags;
        (scope, builder)
    }
}

fn link(reference: &Reference) -> Link {
    let kind = if reference.follows { "follows_from" } else { "child_of" };
    Link {
        trace_id: reference.trace_id,
        span_id: reference.span_id,
        attributes: vec![("opentracing.ref_type".to_owned(), Value::String(kind.to_owned()))],
        ..Link::default()
    }
}

/// Removes all string tags with one of `names`, and returns the value of the first. Some clients repeat tags.
fn take_text(tags: &mut Attributes, names: &[&str]) -> Option<String> {
    let is_text =
        |(name, value): &(String, Value)| names.contains(&name.as_str()) && matches!(value, Value::String(_));
    let at = tags.iter().position(is_text)?;
    let first = tags.remove(at).1;
    tags.retain(|tag| !is_text(tag));
    match first {
        Value::String(text) => Some(text),
        _ => None,
    }
}

/// Removes the tags that describe the status of a span of `kind`. Returns the `StatusCode` and the description.
fn take_status(tags: &mut Attributes, kind: u8) -> (u8, String) {
    let is_error = |(name, value): &(String, Value)| {
        // Some clients send the text "true".
        name == "error" && (*value == Value::Bool(true) || *value == Value::String("true".to_owned()))
    };
    let has_error = tags.iter().any(is_error);
    tags.retain(|tag| !is_error(tag));
    let code = take_text(tags, &["otel.status_code"]);
    let description = take_text(tags, &["otel.status_description"]);
    let status = match code.as_deref() {
        _ if has_error => STATUS_ERROR,
        Some("OK" | "Ok" | "ok") => STATUS_OK,
        Some("ERROR" | "Error" | "error") => STATUS_ERROR,
        Some(_) => 0,
        None => status_of_http(tags, kind),
    };
    let message_of_http = || match tags.iter().find(|(name, _)| name == "http.status_message") {
        Some((_, Value::String(text))) if status == STATUS_ERROR => text.clone(),
        _ => String::new(),
    };
    (status, description.unwrap_or_else(message_of_http))
}

/// Derives the span status from the HTTP status code: 400 and above is an error, but for server spans only 500 and above.
fn status_of_http(tags: &Attributes, kind: u8) -> u8 {
    let tag = tags.iter().find(|(name, _)| name == "http.status_code");
    let code = match tag {
        Some((_, Value::Int(code))) => *code,
        // Node.js clients send all numbers as doubles.
        Some((_, Value::Double(code))) => *code as i64,
        Some((_, Value::String(code))) => code.parse().unwrap_or(0),
        _ => 0,
    };
    let errors_from = if kind == SERVER { 500 } else { 400 };
    if code >= errors_from { STATUS_ERROR } else { 0 }
}

/// Converts a Jaeger log to a span event. Its name is the field `event`, or else `message`, which OpenTelemetry's Python exporter uses.
fn event(ts_ns: i64, mut fields: Attributes) -> Event {
    let name = take_text(&mut fields, &["event"]).or_else(|| take_text(&mut fields, &["message"]));
    let name = name.unwrap_or_default();
    Event { ts_ns, name, attributes: fields, ..Event::default() }
}

/// Converts a Jaeger process to a resource.
fn resource(service: String, tags: Attributes) -> Resource {
    let mut attributes = tags;
    if let Some((name, _)) = attributes.iter_mut().find(|(name, _)| name == "hostname") {
        "host.name".clone_into(name);
    }
    if !service.is_empty() {
        attributes.push(("service.name".to_owned(), Value::String(service)));
    }
    Resource { attributes, ..Resource::default() }
}

#[cfg(test)]
mod tests;
