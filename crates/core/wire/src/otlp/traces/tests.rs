use super::*;
use model::span::{Event, Link, SpanDetails};
use proptest::prelude::*;

fn any_value() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Empty),
        ".{0,6}".prop_map(Value::String),
        any::<i64>().prop_map(Value::Int),
        any::<bool>().prop_map(Value::Bool),
        any::<f64>().prop_filter("equal to itself", |number| !number.is_nan()).prop_map(Value::Double),
        Just(Value::Double(f64::INFINITY)),
        prop::collection::vec(any::<u8>(), 0..5).prop_map(Value::Bytes),
    ];
    leaf.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::Array),
            prop::collection::vec((".{0,3}", inner), 0..3).prop_map(Value::Map),
        ]
    })
}

fn some_attributes() -> impl Strategy<Value = Attributes> {
    prop::collection::vec((".{0,4}", any_value()), 0..3)
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let event = (any::<i64>(), ".{0,4}", some_attributes(), any::<u32>());
    let event = event.prop_map(|(ts_ns, name, attributes, dropped_attributes)| Event {
        ts_ns,
        name,
        attributes,
        dropped_attributes,
    });
    prop::collection::vec(event, 0..3)
}

fn links() -> impl Strategy<Value = Vec<Link>> {
    let link = (any::<[u8; 16]>(), any::<[u8; 8]>(), ".{0,4}", some_attributes(), any::<[u32; 2]>());
    let link = link.prop_map(|(trace_id, span_id, trace_state, attributes, [dropped_attributes, flags])| {
        Link { trace_id, span_id, trace_state, attributes, dropped_attributes, flags }
    });
    prop::collection::vec(link, 0..3)
}

fn spans() -> impl Strategy<Value = Vec<Span>> {
    let ids = (any::<[u8; 16]>(), any::<[u8; 8]>(), any::<[u8; 8]>());
    let fields = (0..=i64::MAX, any::<i64>(), ".{0,8}", 0u8..6, 0u8..3, ".{0,4}");
    let details = (".{0,4}", any::<[u32; 4]>(), events(), links());
    let span = (ids, fields, some_attributes(), details);
    let span = span.prop_map(|((mut trace_id, mut span_id, parent_id), fields, attributes, details)| {
        trace_id[0] |= 1;
        span_id[0] |= 1;
        let (start_ns, duration_ns, name, kind, status, status_message) = fields;
        let (trace_state, numbers, events, links) = details;
        let [flags, dropped_attributes, dropped_events, dropped_links] = numbers;
        let details = SpanDetails {
            trace_state,
            flags,
            dropped_attributes,
            dropped_events,
            dropped_links,
            events,
            links,
        };
        Span {
            trace_id,
            span_id,
            parent_id,
            start_ns,
            duration_ns,
            name,
            kind,
            status,
            status_message,
            attributes,
            details,
        }
    });
    prop::collection::vec(span, 1..3)
}

fn resource() -> impl Strategy<Value = Resource> {
    (some_attributes(), any::<u32>(), ".{0,4}").prop_map(|(attributes, dropped_attributes, schema_url)| {
        Resource { attributes, dropped_attributes, schema_url }
    })
}

fn scope() -> impl Strategy<Value = InstrumentationScope> {
    let scope = (".{0,4}", ".{0,4}", some_attributes(), any::<u32>(), ".{0,4}");
    scope.prop_map(|(name, version, attributes, dropped_attributes, schema_url)| InstrumentationScope {
        name,
        version,
        attributes,
        dropped_attributes,
        schema_url,
    })
}

fn scopes() -> impl Strategy<Value = Vec<ScopeSpans>> {
    let scope_spans = (resource(), scope(), spans())
        .prop_map(|(resource, scope, spans)| ScopeSpans { origin: Origin { resource, scope }, spans });
    prop::collection::vec(scope_spans, 0..3)
}

fn otlp_json(scopes: &[ScopeSpans]) -> Vec<u8> {
    let mut out = b"{\"resourceSpans\":".to_vec();
    put_resource_spans(&mut out, scopes, JsonDialect::Otlp);
    out.push(b'}');
    out
}

proptest! {
    #[test]
    fn encoded_traces_decode_to_the_same(scopes in scopes()) {
        let expected = DecodedTraces { scopes, rejected: RejectedSpans::default() };
        prop_assert_eq!(&proto::traces(&encode_proto::traces(&expected.scopes)).unwrap(), &expected);
        let body = otlp_json(&expected.scopes);
        prop_assert_eq!(&json::traces(&body).unwrap(), &expected, "{}", String::from_utf8_lossy(&body));
        serde_json::from_slice::<serde_json::Value>(&body).unwrap();
    }

    #[test]
    fn any_bytes_are_decoded_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..64)) {
        drop(proto::traces(&bytes));
        drop(json::traces(&bytes));
    }
}

fn span() -> Span {
    Span { trace_id: [1; 16], span_id: [2; 8], name: "x".into(), ..Span::default() }
}

fn decoded(spans: Vec<Span>) -> DecodedTraces {
    proto::traces(&encode_proto::traces(&[ScopeSpans { origin: Origin::default(), spans }])).unwrap()
}

fn nested(depth: usize) -> Value {
    (0..depth).fold(Value::Int(1), |value, _| Value::Array(vec![value]))
}

#[test]
fn spans_that_cannot_be_stored_are_rejected_with_a_reason() {
    let with = |change: fn(&mut Span)| {
        let mut span = span();
        change(&mut span);
        span
    };
    let cases: [(Span, &str); 5] = [
        (with(|span| span.trace_id = [0; 16]), "it has no trace id"),
        (with(|span| span.span_id = [0; 8]), "it has no span id"),
        (with(|span| span.start_ns = -1), "its start, 18446744073709551615 ns, lies after the year 2262"),
        (with(|span| span.attributes = vec![("a".into(), nested(17))]), "nested deeper than 16"),
        (
            with(|span| {
                let attributes = vec![("a".into(), nested(17))];
                span.details.events.push(Event { attributes, ..Event::default() });
            }),
            "nested deeper than 16",
        ),
    ];
    for (invalid, reason) in cases {
        let traces = decoded(vec![invalid, span()]);
        assert_eq!((traces.rejected.count, traces.scopes[0].spans.as_slice()), (1, [span()].as_slice()));
        assert!(traces.rejected.reason.contains(reason), "{}", traces.rejected.reason);
        assert!(traces.rejected.reason.starts_with("span \"x\" of trace 0"), "{}", traces.rejected.reason);
    }
    let deepest = Span { attributes: vec![(String::new(), nested(16))], ..span() };
    assert_eq!(decoded(vec![deepest.clone()]).scopes[0].spans, [deepest]);
}

#[test]
fn a_resource_nested_too_deep_rejects_its_spans() {
    let mut origin = Origin::default();
    origin.resource.attributes = vec![("a".into(), nested(17))];
    let scopes = [ScopeSpans { origin, spans: vec![span(), span()] }];
    let traces = proto::traces(&encode_proto::traces(&scopes)).unwrap();
    assert_eq!((traces.rejected.count, traces.scopes.len()), (2, 0));
}

#[test]
fn json_may_use_names_and_snake_case() {
    let body = br#"{"resource_spans":[{"scope_spans":[{"spans":[
        {"trace_id":"0102030405060708090A0B0C0D0E0F10","span_id":"0102030405060708","kind":"SPAN_KIND_CLIENT",
         "startTimeUnixNano":5,"endTimeUnixNano":"9","status":{"code":"STATUS_CODE_ERROR"},"other":{}},
        {"traceId":"01","spanId":"0102030405060708","name":"short"},
        {"traceId":"zz","spanId":"0102030405060708","name":"no hex"}]}],
        "resource":{"attributes":[{"key":"a","value":{"intValue":"7"}}]}}]}"#;
    let traces = json::traces(body).unwrap();
    let [scope] = traces.scopes.as_slice() else { panic!("{traces:?}") };
    assert_eq!(scope.origin.resource.attributes, [("a".to_owned(), Value::Int(7))]);
    let [span] = scope.spans.as_slice() else { panic!("{scope:?}") };
    assert_eq!((span.kind, span.status, span.start_ns, span.duration_ns), (3, 2, 5, 4));
    assert_eq!(span.trace_id[15], 0x10);
    assert_eq!(traces.rejected.count, 2);
    let reason = "span \"short\" of trace 00000000000000000000000000000000 rejected: \
               its trace id has 1 bytes instead of 16";
    assert_eq!(traces.rejected.reason, reason);
    for wrong in
        [r#"{"resourceSpans":5}"#, r#"{"resourceSpans":[{"scopeSpans":[{"spans":[{"kind":"X"}]}]}]}"#]
    {
        assert_eq!(json::traces(wrong.as_bytes()).unwrap_err().kind(), base::ErrorKind::Invalid, "{wrong}");
    }
}
