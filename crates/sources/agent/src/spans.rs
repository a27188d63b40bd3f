//! Inspects and filters the spans of encoded OTLP requests without decoding the whole request.

use wire::WireError;
use wire::protobuf::{FieldReader, FieldValue, put_bytes, with_bytes};

/// Status of a span that has failed.
const ERROR_STATUS: u64 = 2;

/// Number of the field `trace_state` of a span.
const TRACE_STATE: u32 = 3;

/// The outcome for a span when its request is copied.
pub enum Outcome {
    Removed,
    /// The span stays, with this trace state if one is given.
    Kept(Option<String>),
}

/// Facts about a span.
#[derive(Default)]
pub struct Span<'s> {
    pub trace_id: &'s [u8],
    pub trace_state: &'s [u8],
    pub start_ns: u64,
    pub end_ns: u64,
    pub has_error: bool,
}

/// Calls `look` for each span of the export request `body`, in order.
pub fn spans(body: &[u8], look: &mut dyn FnMut(&Span<'_>)) -> Result<(), WireError> {
    each_field(body, "ExportTraceServiceRequest", 1, |resource| {
        each_field(resource, "ResourceSpans", 2, |scope| {
            each_field(scope, "ScopeSpans", 2, |span| read_span(span).map(|span| look(&span)))
        })
    })
}

/// Visits the fields of a message that have the number `wanted`.
pub fn each_field(
    bytes: &[u8],
    name: &'static str,
    wanted: u32,
    mut visit: impl FnMut(&[u8]) -> Result<(), WireError>,
) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, name);
    while let Some((number, value)) = fields.next_field()? {
        if let (true, FieldValue::Bytes(value)) = (number == wanted, value) {
            visit(value)?;
        }
    }
    Ok(())
}

/// The export request `body` with the spans for which `keep` is true. Resources and scopes without any are left out.
pub fn filter(body: &[u8], keep: &mut dyn FnMut(&Span<'_>) -> bool) -> Result<Vec<u8>, WireError> {
    filter_resources(body, &mut |_| Ok(true), keep)
}

/// Filters spans as [`filter`] does, in the encoded `ResourceSpans` for which `keep_resource` is true.
pub fn filter_resources(
    body: &[u8],
    keep_resource: &mut dyn FnMut(&[u8]) -> Result<bool, WireError>,
    keep: &mut dyn FnMut(&Span<'_>) -> bool,
) -> Result<Vec<u8>, WireError> {
    copy_spans(body, keep_resource, &mut |span| {
        if keep(span) { Outcome::Kept(None) } else { Outcome::Removed }
    })
}

/// Filters spans as [`filter`] does, and replaces their trace states.
pub fn rewrite(body: &[u8], outcome: &mut dyn FnMut(&Span<'_>) -> Outcome) -> Result<Vec<u8>, WireError> {
    copy_spans(body, &mut |_| Ok(true), outcome)
}

fn copy_spans(
    body: &[u8],
    keep_resource: &mut dyn FnMut(&[u8]) -> Result<bool, WireError>,
    outcome: &mut dyn FnMut(&Span<'_>) -> Outcome,
) -> Result<Vec<u8>, WireError> {
    copy_message(body, "ExportTraceServiceRequest", 1, &mut |resource| {
        if !keep_resource(resource)? {
            return Ok(None);
        }
        let resource = copy_message(resource, "ResourceSpans", 2, &mut |scope| {
            let scope = copy_message(scope, "ScopeSpans", 2, &mut |span| match outcome(&read_span(span)?) {
                Outcome::Removed => Ok(None),
                Outcome::Kept(None) => Ok(Some(span.to_vec())),
                Outcome::Kept(Some(state)) => with_bytes(span, TRACE_STATE, state.as_bytes()).map(Some),
            })?;
            Ok(has_field(&scope, 2)?.then_some(scope))
        })?;
        Ok(has_field(&resource, 2)?.then_some(resource))
    })
}

/// Calls `look` with the name and value of each string attribute on the resource in an encoded
/// `ResourceSpans`.
pub fn resource_texts(resource_spans: &[u8], look: &mut dyn FnMut(&str, &str)) -> Result<(), WireError> {
    // The field numbers are `ResourceSpans.resource` (1), `Resource.attributes` (1), `KeyValue.key` (1),
    // `KeyValue.value` (2) and `AnyValue.string_value` (1).
    for resource in fields_of(resource_spans, 1)? {
        for attribute in fields_of(resource, 1)? {
            let Some(value) = fields_of(attribute, 2)?.pop() else { continue };
            if let (Some(name), Some(text)) = (fields_of(attribute, 1)?.pop(), fields_of(value, 1)?.pop()) {
                look(&String::from_utf8_lossy(name), &String::from_utf8_lossy(text));
            }
        }
    }
    Ok(())
}

/// Returns the length-delimited protobuf fields (strings and messages) that have the field number `wanted`.
pub fn fields_of(bytes: &[u8], wanted: u32) -> Result<Vec<&[u8]>, WireError> {
    let mut fields = FieldReader::new(bytes, "message");
    let mut found = Vec::new();
    while let Some((number, value)) = fields.next_field()? {
        if let (true, FieldValue::Bytes(value)) = (number == wanted, value) {
            found.push(value);
        }
    }
    Ok(found)
}

type Change<'c> = dyn FnMut(&[u8]) -> Result<Option<Vec<u8>>, WireError> + 'c;

/// Copies the length-delimited fields of a message, and omits all others. A field with the number `changed`
/// is replaced by the result of `change`, or removed if that is `None`.
fn copy_message(
    bytes: &[u8],
    name: &'static str,
    changed: u32,
    change: &mut Change<'_>,
) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::new();
    let mut fields = FieldReader::new(bytes, name);
    while let Some((number, value)) = fields.next_field()? {
        let FieldValue::Bytes(value) = value else { continue };
        if number != changed {
            put_bytes(&mut out, number, value);
        } else if let Some(value) = change(value)? {
            put_bytes(&mut out, number, &value);
        }
    }
    Ok(out)
}

fn has_field(bytes: &[u8], wanted: u32) -> Result<bool, WireError> {
    let mut fields = FieldReader::new(bytes, "message");
    while let Some((number, _)) = fields.next_field()? {
        if number == wanted {
            return Ok(true);
        }
    }
    Ok(false)
}

fn read_span(bytes: &[u8]) -> Result<Span<'_>, WireError> {
    let mut span = Span::default();
    let mut fields = FieldReader::new(bytes, "Span");
    while let Some((number, value)) = fields.next_field()? {
        match (number, value) {
            (1, FieldValue::Bytes(id)) => span.trace_id = id,
            (TRACE_STATE, FieldValue::Bytes(state)) => span.trace_state = state,
            (7, FieldValue::Fixed64(start_ns)) => span.start_ns = start_ns,
            (8, FieldValue::Fixed64(end_ns)) => span.end_ns = end_ns,
            (15, FieldValue::Bytes(status)) => {
                let mut fields = FieldReader::new(status, "Status");
                while let Some((number, value)) = fields.next_field()? {
                    span.has_error |= number == 3 && value == FieldValue::Varint(ERROR_STATUS);
                }
            }
            _ => {}
        }
    }
    Ok(span)
}
