//! Functions about spans.

use super::function;
use crate::data::FieldContent;
use crate::data::{Record, attribute, set_attribute};
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::path::RecordLevel;
use crate::ottl::value::{NIL, Value};
use base::Result;
use wire::otlp::value::AnyValue;

const NAME: u32 = 5;
const KIND: u32 = 6;
const PARENT: u32 = 4;
const SERVER: u64 = 2;

pub const CONVERTERS: &[Function] = &[function("IsRootSpan", "", |_, ctx| {
    let parent = ctx.record(RecordLevel::Item)?.text(PARENT);
    Ok(Value::bool(parent.iter().all(|byte| *byte == 0)))
})];

pub const EDITORS: &[Function] =
    &[function("set_semconv_span_name", "semconv_version original_span_name_attribute?", semconv_name)];

/// Renames a span according to the semantic conventions for HTTP, RPC, messaging and databases. Such names
/// contain no IDs: `GET /users/{id}`, for example.
fn semconv_name<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let original = if call.has(1) { Some(call.text(1, ctx)?) } else { None };
    let span = ctx.record(RecordLevel::Item)?;
    let old = span.text(NAME);
    let Some(new) = name_by_conventions(span).filter(|new| new.as_bytes() != &*old) else { return Ok(NIL) };
    if let Some(original) = original {
        let key = original.into_owned().into_bytes();
        set_attribute(span.attributes_mut(), key.into(), AnyValue::String(old));
    }
    span.set_field(NAME, Some(FieldContent::Bytes(new.into_bytes().into())));
    Ok(NIL)
}

/// Builds the conventional name from the span's attributes. Returns `None` if they are not those of an HTTP,
/// RPC, messaging or database span.
fn name_by_conventions(span: &mut Record<'_>) -> Option<String> {
    let is_server = span.number(KIND) == SERVER;
    let attributes = span.attributes();
    // The newer name of each attribute comes first.
    let text = |names: &[&str]| -> Option<String> {
        let found = names.iter().find_map(|name| attribute(attributes, name.as_bytes()))?;
        Some(String::from_utf8_lossy(&found.text()).into_owned()).filter(|text| !text.is_empty())
    };
    let joined = |first: Option<String>, second: Option<String>| match (first, second) {
        (Some(first), Some(second)) => Some(format!("{first} {second}")),
        (first, second) => first.or(second),
    };
    if let Some(method) = text(&["http.request.method", "http.method"]) {
        let method = if method == "_OTHER" { "HTTP".to_owned() } else { method };
        let place = if is_server { text(&["http.route"]) } else { text(&["url.template"]) };
        return joined(Some(method), place);
    }
    if let Some(system) = text(&["rpc.system.name", "rpc.system"]) {
        let service = text(&["rpc.service", "rpc.grpc.service"]);
        let method = text(&["rpc.method", "rpc.grpc.method"]);
        return Some(match (service, method) {
            (Some(service), Some(method)) if !method.contains('/') => format!("{service}/{method}"),
            (service, method) => method.or(service).unwrap_or(system),
        });
    }
    if text(&["messaging.system"]).is_some() {
        let target =
            text(&["messaging.destination.template", "messaging.destination.name", "messaging.destination"]);
        return joined(text(&["messaging.operation.name", "messaging.operation"]), target);
    }
    let system = text(&["db.system.name", "db.system"])?;
    if let Some(summary) = text(&["db.query.summary"]) {
        return Some(summary);
    }
    let target = text(&["db.collection.name", "db.namespace", "db.name", "server.address"]);
    Some(joined(text(&["db.operation.name", "db.operation"]), target).unwrap_or(system))
}
