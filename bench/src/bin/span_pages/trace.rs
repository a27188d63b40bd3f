//! Builds traces, and sorts their spans into streams.

use crate::random::Random;
use model::attribute::Value;
use model::span::{Event, InstrumentationScope, Origin, Resource, Span, SpanDetails, SpanId};
use model::{Labels, RowColumns, RowRef};
use std::collections::BTreeMap;

/// A span with its service and instrumentation scope.
pub struct ServiceSpan {
    pub service: String,
    pub scope: String,
    pub span: Span,
}

/// Spans of one trace. The first one is the root.
pub type Trace = Vec<ServiceSpan>;

/// Average time from the start of one trace to the next.
const INTERVAL_NS: i64 = 20_000_000;
/// Unix nanoseconds of the first trace.
const FIRST_NS: i64 = 1_795_275_005_256_123_456;
/// OTLP flags of a span whose parent is in the same process: sampled, and known not to be remote.
const LOCAL_PARENT_FLAGS: u32 = 0x101;
/// OTLP flags of a span whose parent is in another process.
const REMOTE_PARENT_FLAGS: u32 = 0x301;

/// An empty trace, and its start in Unix nanoseconds.
pub fn new_trace(random: &mut Random, number: usize) -> (Trace, i64) {
    let delay_ns = (random.next() * INTERVAL_NS as f64) as i64;
    (Vec::new(), FIRST_NS + number as i64 * INTERVAL_NS + delay_ns)
}

/// Values of a new span.
pub struct SpanFields<'a> {
    pub service: &'a str,
    pub scope: &'a str,
    pub name: &'a str,
    pub kind: u8,
    pub start_ns: i64,
    pub duration_ns: i64,
    pub attributes: Vec<(String, Value)>,
}

/// Adds a span as a child of `parent`, and returns its index in the trace. One span in 50 fails, one in 10 has an event.
pub fn add_span(
    trace: &mut Trace,
    random: &mut Random,
    parent: Option<usize>,
    fields: SpanFields<'_>,
) -> usize {
    let parent = parent.and_then(|at| trace.get(at));
    let is_remote = parent.is_some_and(|parent| parent.service != fields.service);
    let new_id = u128::from(random.bits()) << 64 | u128::from(random.bits());
    let mut span = Span {
        trace_id: trace.first().map_or(new_id.to_be_bytes(), |first| first.span.trace_id),
        span_id: random.bits().to_be_bytes(),
        parent_id: parent.map_or(SpanId::default(), |parent| parent.span.span_id),
        start_ns: fields.start_ns,
        duration_ns: fields.duration_ns,
        name: fields.name.to_owned(),
        kind: fields.kind,
        attributes: fields.attributes,
        details: SpanDetails {
            flags: if is_remote { REMOTE_PARENT_FLAGS } else { LOCAL_PARENT_FLAGS },
            ..SpanDetails::default()
        },
        ..Span::default()
    };
    if random.below(50) == 0 {
        span.status = 2;
        span.status_message = format!("deadline exceeded after {}ms", random.below(900));
        span.details.events.push(event(&span, "exception", "exception.message", &span.status_message));
    } else if random.below(10) == 0 {
        let text = format!("{} items in {} us", random.below(20), random.below(5000));
        span.details.events.push(event(&span, "message", "message.uncompressed_size", &text));
    }
    trace.push(ServiceSpan { service: fields.service.to_owned(), scope: fields.scope.to_owned(), span });
    trace.len() - 1
}

fn event(span: &Span, name: &str, attribute: &str, value: &str) -> Event {
    Event {
        ts_ns: span.start_ns + span.duration_ns / 2,
        name: name.to_owned(),
        attributes: vec![(attribute.to_owned(), Value::String(value.to_owned()))],
        dropped_attributes: 0,
    }
}

/// A text attribute.
pub fn text(name: &str, value: impl Into<String>) -> (String, Value) {
    (name.to_owned(), Value::String(value.into()))
}

/// An integer attribute.
pub fn int(name: &str, value: usize) -> (String, Value) {
    (name.to_owned(), Value::Int(value as i64))
}

/// Time, body and metadata.
type Row = (i64, Vec<u8>, Labels);

/// Streams in the order of a block, each with its spans sorted by time.
pub fn streams(traces: &[Trace]) -> Vec<RowColumns> {
    let mut streams: BTreeMap<(&str, &str), Vec<Row>> = BTreeMap::new();
    for service_span in traces.iter().flatten() {
        let mut body = Vec::new();
        service_span.span.encode_body(&mut body);
        let rows = streams.entry((&service_span.service, &service_span.scope)).or_default();
        rows.push((service_span.span.start_ns, body, service_span.span.metadata()));
    }
    let columns = |rows: Vec<Row>| {
        let rows = rows.iter().map(|(ts_ns, body, metadata)| RowRef {
            ts_ns: *ts_ns,
            body,
            metadata: metadata.as_ref(),
        });
        page::sort_rows(rows.collect()).0
    };
    let origin = |service: &str, scope: &str| Origin {
        resource: Resource { attributes: vec![text("service.name", service)], ..Resource::default() },
        scope: InstrumentationScope { name: scope.to_owned(), ..InstrumentationScope::default() },
    };
    let labeled = streams.into_iter().map(|((service, scope), rows)| (origin(service, scope).labels(), rows));
    let mut labeled: Vec<(Labels, _)> = labeled.collect();
    labeled.sort_by(|a, b| a.0.cmp(&b.0));
    labeled.into_iter().map(|(_, rows)| columns(rows)).collect()
}
