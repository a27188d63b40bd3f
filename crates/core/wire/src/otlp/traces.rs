//! OTLP traces: requests are decoded from protobuf and JSON, and stored traces are encoded in both.
//!
//! A trace is sent to clients as it was received, with these exceptions: attributes are sorted by name, invalid UTF-8 in texts
//! is replaced by U+FFFD, and entity references of resources are dropped.
//!
//! Spans that cannot be stored are rejected, while the other spans of the request are accepted. These are damaged spans, and spans with ids that
//! have the wrong length or are all zero, with a start after the year 2262, or with attributes nested deeper than
//! [`DEPTH_MAX`].

mod encode_json;
pub mod encode_proto;
pub mod json;
pub mod proto;

pub use encode_json::{JsonDialect, put_double, put_resource_spans, put_value};

use crate::decode_budget::DecodeBudget;
use crate::error::{InvalidItems, WireError};
use crate::otlp::value::{AnyValue, KeyValue};
use base::hex;
use model::attribute::{DEPTH_MAX, Value};
use model::span::{self, Attributes, InstrumentationScope, Origin, Resource, Span};
use model::trace::ScopeSpans;
use std::borrow::Cow;
use std::sync::Arc;

/// The accepted and the rejected spans of one push. The Jaeger and Zipkin decoders return this type too.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DecodedTraces {
    /// Spans grouped by resource and scope. A resource and scope may have several groups.
    pub scopes: Vec<ScopeSpans>,
    /// Spans that cannot be stored.
    pub rejected: RejectedSpans,
}

impl DecodedTraces {
    /// Rejects the spans that could not be decoded.
    fn with_invalid(mut self, invalid: &InvalidItems) -> Result<Self, WireError> {
        invalid.finish(!self.scopes.is_empty())?;
        if let Some(error) = &invalid.first_error {
            (0..invalid.count)
                .for_each(|_| self.rejected.add(|| format!("a span cannot be decoded: {error}")));
        }
        Ok(self)
    }
}

/// Spans of a request that are not stored. They are reported as `partial_success`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejectedSpans {
    /// Number of spans.
    pub count: u64,
    /// Reason why the first span was rejected; empty if no span was rejected.
    pub reason: String,
}

impl RejectedSpans {
    /// Counts a rejected span. `reason` is called only for the first one.
    pub fn add(&mut self, reason: impl FnOnce() -> String) {
        if self.count == 0 {
            self.reason = reason();
        }
        self.count += 1;
    }
}

/// A span that is being decoded.
#[derive(Debug, Default)]
pub(crate) struct SpanBuilder {
    /// All fields but the times.
    pub(crate) span: Span,
    /// Start in Unix nanoseconds.
    pub(crate) start_ns: u64,
    /// End in Unix nanoseconds.
    pub(crate) end_ns: u64,
    /// The first reason to reject the span.
    error: Option<String>,
}

impl SpanBuilder {
    /// Marks the span as rejected. `error` is called only for the first error.
    pub(crate) fn reject(&mut self, error: impl FnOnce() -> String) {
        self.error.get_or_insert_with(error);
    }

    /// Checks the length of an id. An empty one is the id with all bytes zero.
    fn check_id<const LEN: usize>(&mut self, name: &str, bytes: &[u8]) -> [u8; LEN] {
        match <[u8; LEN]>::try_from(bytes) {
            Ok(id) => id,
            Err(_) if bytes.is_empty() => [0; LEN],
            Err(_) => {
                self.reject(|| format!("its {name} has {} bytes instead of {LEN}", bytes.len()));
                [0; LEN]
            }
        }
    }

    /// Checks the length of an id of Jaeger or Zipkin. An 8-byte trace ID is padded with leading zeros.
    pub(crate) fn padded_id<const LEN: usize>(&mut self, name: &str, bytes: &[u8]) -> [u8; LEN] {
        match (LEN.checked_sub(bytes.len()), bytes.len()) {
            (Some(zeros), 8) => {
                let mut id = [0; LEN];
                id[zeros..].copy_from_slice(bytes);
                id
            }
            _ => self.check_id(name, bytes),
        }
    }

    /// Adds the span to `spans` or to `rejected`.
    pub(crate) fn finish(
        mut self,
        budget: &DecodeBudget,
        spans: &mut Vec<Span>,
        rejected: &mut RejectedSpans,
    ) -> Result<(), WireError> {
        self.check();
        let Self { mut span, start_ns, end_ns, error } = self;
        if let Some(error) = error {
            rejected.add(|| reason(&span, &error));
            return Ok(());
        }
        span.start_ns = start_ns as i64;
        span.duration_ns = end_ns.wrapping_sub(start_ns) as i64;
        budget.push(spans, span)
    }

    fn check(&mut self) {
        if self.span.trace_id == [0; 16] {
            self.reject(|| "it has no trace id, which is 16 bytes that are not all zero".to_owned());
        }
        if self.span.span_id == [0; 8] {
            self.reject(|| "it has no span id, which is 8 bytes that are not all zero".to_owned());
        }
        let start_ns = self.start_ns;
        if i64::try_from(start_ns).is_err() {
            self.reject(|| format!("its start, {start_ns} ns, lies after the year 2262"));
        }
        let details = &self.span.details;
        let of_events = details.events.iter().map(|event| &event.attributes);
        let of_links = details.links.iter().map(|link| &link.attributes);
        let of_span = [&self.span.attributes].into_iter();
        let can_store = of_span.chain(of_events).chain(of_links).all(span::can_store);
        if !can_store {
            self.reject(too_deep);
        }
    }
}

fn too_deep() -> String {
    format!("an attribute is nested deeper than {DEPTH_MAX} arrays and maps")
}

/// Text for the client about a rejected span.
fn reason(span: &Span, error: &str) -> String {
    format!("span {:?} of trace {} rejected: {error}", span.name, hex::encode(&span.trace_id))
}

/// Adds the spans of a scope to `traces`, unless attributes of the resource or the scope cannot be stored.
fn add_scope(
    traces: &mut DecodedTraces,
    budget: &DecodeBudget,
    resource: &Resource,
    scope: InstrumentationScope,
    spans: Vec<Span>,
) -> Result<(), WireError> {
    if spans.is_empty() {
        return Ok(());
    }
    // Each scope gets a copy of the resource.
    budget.take(resource.schema_url.len() + attribute_bytes(&resource.attributes))?;
    if !(span::can_store(&resource.attributes) && span::can_store(&scope.attributes)) {
        spans.iter().for_each(|span| traces.rejected.add(|| reason(span, &too_deep())));
        return Ok(());
    }
    let origin = Origin { resource: resource.clone(), scope };
    budget.push(&mut traces.scopes, ScopeSpans { origin, spans })
}

/// Collects individual spans into groups, for formats in which each span names its own service.
#[derive(Debug, Default)]
pub(crate) struct SpanCollector {
    traces: DecodedTraces,
    /// Resource of the last group. Callers pass the same one for many spans, so its attributes are rarely compared.
    last_resource: Option<Arc<Resource>>,
}

impl SpanCollector {
    /// Adds a span of `resource` and `scope`. Neighbouring spans that have both in common share a group.
    ///
    /// # Errors
    /// The budget is used up.
    pub(crate) fn add(
        &mut self,
        resource: &Arc<Resource>,
        scope: InstrumentationScope,
        builder: SpanBuilder,
        budget: &DecodeBudget,
    ) -> Result<(), WireError> {
        let DecodedTraces { scopes, rejected } = &mut self.traces;
        let last_resource = self.last_resource.as_ref();
        let is_same_resource =
            last_resource.is_some_and(|last| Arc::ptr_eq(last, resource) || last == resource);
        if !is_same_resource || scopes.last().is_none_or(|last| last.origin.scope != scope) {
            budget.take(attribute_bytes(&resource.attributes))?;
            let origin = Origin { resource: Resource::clone(resource), scope };
            budget.push(scopes, ScopeSpans { origin, spans: Vec::new() })?;
            self.last_resource = Some(resource.clone());
        }
        match scopes.last_mut() {
            Some(last) => builder.finish(budget, &mut last.spans, rejected),
            None => Ok(()),
        }
    }

    /// The collected spans.
    pub(crate) fn into_traces(self) -> DecodedTraces {
        let mut traces = self.traces;
        traces.scopes.retain(|scope| !scope.spans.is_empty());
        traces
    }
}

/// Memory that attributes take.
fn attribute_bytes(attributes: &Attributes) -> usize {
    let pairs = attributes.iter();
    pairs.map(|(name, value)| size_of::<(String, Value)>() + name.len() + heap_bytes(value)).sum()
}

/// Memory that a value takes besides its own size.
fn heap_bytes(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Array(values) => values.iter().map(|value| size_of::<Value>() + heap_bytes(value)).sum(),
        Value::Map(pairs) => attribute_bytes(pairs),
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
    }
}

/// Converts the number of a kind or status. OTLP defines none above 255, so larger ones become 0, the default.
fn enum_number(number: u64) -> u8 {
    u8::try_from(number).unwrap_or(0)
}

fn to_attributes(pairs: Vec<KeyValue<'_>>) -> Attributes {
    pairs.into_iter().map(|pair| (to_text(pair.key), to_value(pair.value))).collect()
}

fn to_value(value: AnyValue<'_>) -> Value {
    match value {
        AnyValue::Empty => Value::Empty,
        AnyValue::String(bytes) => Value::String(to_text(bytes)),
        AnyValue::Bool(flag) => Value::Bool(flag),
        AnyValue::Int(number) => Value::Int(number),
        AnyValue::Double(number) => Value::Double(number),
        AnyValue::Bytes(bytes) => Value::Bytes(bytes.into_owned()),
        AnyValue::Array(values) => Value::Array(values.into_iter().map(to_value).collect()),
        AnyValue::Map(pairs) => Value::Map(to_attributes(pairs)),
    }
}

/// Converts bytes to a string and replaces invalid UTF-8 by U+FFFD.
pub(crate) fn to_text(bytes: Cow<'_, [u8]>) -> String {
    match bytes {
        Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Cow::Owned(bytes) => String::from_utf8(bytes)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned()),
    }
}

#[cfg(test)]
mod tests;
