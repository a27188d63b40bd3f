//! Values of attributes and intrinsics.

use super::value::Value;
use super::{OriginSpan, Trace};
use base::hex;
use model::SpanRef;
use model::span::{Attributes, Event, Link};
use traceql_syntax::ast::{Attribute, Field, Intrinsic, Scope, SpanKind, Status};

/// Returns the value of `field` for the span at `at`.
pub fn value<'q>(trace: &'q Trace<'_>, field: &Field, at: usize) -> Value<'q> {
    match field {
        Field::Attribute(attribute) => attribute_value(&trace.spans[at], attribute),
        Field::Intrinsic(intrinsic) => intrinsic_value(trace, *intrinsic, at),
    }
}

fn attribute_value<'q>(span: &'q OriginSpan<'_>, attribute: &Attribute) -> Value<'q> {
    let OriginSpan { span, origin } = span;
    let name = &attribute.name;
    let of_span = || span.attribute(name).map_or(Value::Nil, Value::from_text);
    match attribute.scope {
        Scope::Any => match of_span() {
            Value::Nil => lookup(&origin.resource.attributes, name),
            value => value,
        },
        Scope::Span => of_span(),
        Scope::Resource => lookup(&origin.resource.attributes, name),
        Scope::Instrumentation => lookup(&origin.scope.attributes, name),
        Scope::Event => Value::from_all(events(*span).map(|event| lookup(&event.attributes, name))),
        Scope::Link => Value::from_all(links(*span).map(|link| lookup(&link.attributes, name))),
    }
}

fn events(span: SpanRef<'_>) -> impl Iterator<Item = &Event> {
    span.details().into_iter().flat_map(|details| &details.events)
}

fn links(span: SpanRef<'_>) -> impl Iterator<Item = &Link> {
    span.details().into_iter().flat_map(|details| &details.links)
}

fn lookup<'q>(attributes: &'q Attributes, name: &str) -> Value<'q> {
    let attribute = attributes.iter().find(|(key, _)| key == name);
    attribute.map_or(Value::Nil, |(_, value)| Value::from_attribute(value))
}

fn intrinsic_value<'q>(trace: &'q Trace<'_>, intrinsic: Intrinsic, at: usize) -> Value<'q> {
    let OriginSpan { span, origin } = trace.spans[at];
    match intrinsic {
        // A span may end before it starts, if its clock was set back.
        Intrinsic::Duration => Value::Duration(span.duration_ns().max(0)),
        Intrinsic::Name => text(span.name()),
        Intrinsic::Status => Value::Status(status(span.status())),
        Intrinsic::StatusMessage => text(span.status_message()),
        Intrinsic::Kind => Value::Kind(kind(span.kind())),
        Intrinsic::RootName => trace.root().map_or(Value::Nil, |root| text(root.span.name())),
        Intrinsic::RootServiceName => {
            trace.root().map_or(Value::Nil, |root| lookup(&root.origin.resource.attributes, "service.name"))
        }
        Intrinsic::TraceDuration => Value::Duration(trace.duration_ns()),
        Intrinsic::NestedSetLeft => Value::Int(trace.tree().nested_set(at).left),
        Intrinsic::NestedSetRight => Value::Int(trace.tree().nested_set(at).right),
        Intrinsic::NestedSetParent => Value::Int(trace.tree().nested_set(at).parent),
        Intrinsic::ChildCount => Value::Int(i64::try_from(trace.tree().child_count(at)).unwrap_or(i64::MAX)),
        Intrinsic::TraceId => Value::Text(hex::encode(&span.trace_id()).into()),
        Intrinsic::SpanId => Value::Text(hex::encode(&span.id()).into()),
        Intrinsic::ParentId if span.parent_id() == [0; 8] => Value::Text("".into()),
        Intrinsic::ParentId => Value::Text(hex::encode(&span.parent_id()).into()),
        Intrinsic::EventName => Value::from_all(events(span).map(|event| text(&event.name))),
        Intrinsic::EventTimeSinceStart => {
            Value::from_all(events(span).map(|event| Value::Duration(event.ts_ns)))
        }
        Intrinsic::LinkTraceId => {
            Value::from_all(links(span).map(|link| Value::Text(hex::encode(&link.trace_id).into())))
        }
        Intrinsic::LinkSpanId => {
            Value::from_all(links(span).map(|link| Value::Text(hex::encode(&link.span_id).into())))
        }
        Intrinsic::InstrumentationName => text(&origin.scope.name),
        Intrinsic::InstrumentationVersion => text(&origin.scope.version),
    }
}

fn text(text: &str) -> Value<'_> {
    Value::Text(text.into())
}

/// Converts the status code of OTLP. Unknown codes count as unset.
pub fn status(code: u8) -> Status {
    match code {
        1 => Status::Ok,
        2 => Status::Error,
        _ => Status::Unset,
    }
}

/// Converts the span kind of OTLP. Unknown kinds count as unspecified.
pub fn kind(code: u8) -> SpanKind {
    SpanKind::ALL.get(usize::from(code)).copied().unwrap_or(SpanKind::Unspecified)
}
