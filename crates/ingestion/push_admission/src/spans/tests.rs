use super::*;
use model::span::{Event, Origin};
use model::trace::ScopeSpans;

const NOW_NS: i64 = 1_741_640_400_000_000_000;

fn span(trace: u8, name: &str) -> Span {
    Span { trace_id: [trace; 16], span_id: [1; 8], start_ns: NOW_NS, name: name.into(), ..Span::default() }
}

fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn export(spans: Vec<Span>) -> DecodedTraces {
    let mut origin = Origin::default();
    origin.resource.attributes = vec![("service.name".into(), text("shop"))];
    let (first, rest) = spans.split_at(spans.len() / 2);
    let scopes = [first, rest].map(|spans| ScopeSpans { origin: origin.clone(), spans: spans.to_vec() });
    let scopes = scopes.into_iter().filter(|scope| !scope.spans.is_empty()).collect();
    DecodedTraces { scopes, ..DecodedTraces::default() }
}

fn admitted(export: DecodedTraces, limits: &Limits) -> AdmittedSpans {
    admit(export, &Tenant::single(), limits, &TraceSizes::default(), NOW_NS)
}

fn stored(batch: &Batch) -> Vec<Span> {
    batch
        .streams()
        .flat_map(|stream| stream.rows().map(|row| Span::decode(&row).unwrap()).collect::<Vec<_>>())
        .collect()
}

#[test]
fn spans_of_one_origin_become_one_stream() {
    let spans = vec![span(1, "a"), span(1, "b"), span(2, "c")];
    let out = admitted(export(spans.clone()), &Limits::default());
    assert_eq!(out.batch.stream_count(), 1);
    assert_eq!(stored(&out.batch), spans);
    let stream = out.batch.streams().next().unwrap();
    assert_eq!(stream.labels.get("resource.service.name"), Some("shop"));
    assert_eq!((out.received, out.rejected.count, out.truncated), (3, 0, 0));
}

#[test]
fn long_attributes_are_truncated() {
    let limits = Limits { ingestion_max_attribute_bytes: ByteSize(5), ..Limits::default() };
    let attributes = vec![
        ("longer name".to_owned(), Value::Int(123_456_789)),
        ("a".to_owned(), Value::Array(vec![text("123456"), text("12345")])),
        ("b".to_owned(), text("1234é")),
    ];
    let cut = vec![
        ("a".to_owned(), Value::Array(vec![text("12345"), text("12345")])),
        ("b".to_owned(), text("1234")),
        ("longe".to_owned(), Value::Int(123_456_789)),
    ];
    let mut of_event = span(1, "a");
    of_event.details.events = vec![Event { attributes: attributes[2..].to_vec(), ..Event::default() }];
    of_event.attributes = attributes;
    let out = admitted(export(vec![of_event]), &limits);
    let span = &stored(&out.batch)[0];
    assert_eq!(span.attributes, cut);
    assert_eq!(span.details.events[0].attributes, cut[1..2]);
    let stream = out.batch.streams().next().unwrap();
    assert_eq!(stream.labels.get("resource.servi"), Some("shop"));
    assert_eq!(out.truncated, 5);
}

#[test]
fn a_stack_trace_is_longer_only_at_tempos_default_limit() {
    let lengths = |ingestion_max_attribute_bytes| {
        let mut failed = span(1, "a");
        let attributes = ["exception.message", "exception.stacktrace"]
            .map(|name| (name.into(), text(&"x".repeat(40_000))));
        failed.details.events = vec![Event { attributes: attributes.into(), ..Event::default() }];
        let out =
            admitted(export(vec![failed]), &Limits { ingestion_max_attribute_bytes, ..Limits::default() });
        let length =
            |(_, value): &(String, Value)| if let Value::String(text) = value { text.len() } else { 0 };
        stored(&out.batch)[0].details.events[0].attributes.iter().map(length).collect::<Vec<_>>()
    };
    assert_eq!(lengths(Limits::default().ingestion_max_attribute_bytes), [40_000, 40_000]);
    assert_eq!(lengths(ByteSize(2048)), [2048, 32_768]);
    assert_eq!(lengths(ByteSize(2047)), [2047, 2047]);
    assert_eq!(lengths(ByteSize(4096)), [4096, 4096]);
    assert_eq!(lengths(ByteSize(0)), [40_000, 40_000]);
}

#[test]
fn spans_of_too_large_traces_are_rejected() {
    let limits = Limits { max_bytes_per_trace: ByteSize(150), ..Limits::default() };
    let long = "x".repeat(60);
    let sizes = TraceSizes::default();
    let once = |spans| admit(export(spans), &Tenant::single(), &limits, &sizes, NOW_NS);
    let out = once(vec![span(1, &long), span(2, "b"), span(1, &long), span(2, "c")]);
    assert_eq!(stored(&out.batch), [span(1, &long), span(2, "b"), span(2, "c")]);
    assert_eq!((out.too_large, out.rejected.count), (1, 1));
    let why =
        "TRACE_TOO_LARGE: trace 01010101010101010101010101010101 has reached max_bytes_per_trace (150 bytes)";
    assert!(out.rejected.reason.starts_with(why), "{}", out.rejected.reason);
    let out = once(vec![span(1, &long)]);
    assert!(out.batch.is_empty(), "sizes are kept between exports");
}
