use super::*;
use proptest::prelude::*;

fn attributes() -> impl Strategy<Value = Attributes> {
    let value = prop_oneof![
        ".{0,6}".prop_map(Value::String),
        any::<i64>().prop_map(Value::Int),
        any::<bool>().prop_map(Value::Bool),
        Just(Value::Array(vec![Value::String("a".into()), Value::Int(-1)])),
    ];
    prop::collection::btree_map("[a-z.]{1,6}", value, 0..4).prop_map(|map| map.into_iter().collect())
}

fn event() -> impl Strategy<Value = Event> {
    (any::<i64>(), "[a-z]{0,5}", attributes(), any::<u32>()).prop_map(
        |(ts_ns, name, attributes, dropped_attributes)| Event { ts_ns, name, attributes, dropped_attributes },
    )
}

fn link() -> impl Strategy<Value = Link> {
    (any::<TraceId>(), any::<SpanId>(), "[a-z]{0,5}", attributes(), any::<u32>(), any::<u32>()).prop_map(
        |(trace_id, span_id, trace_state, attributes, dropped_attributes, flags)| Link {
            trace_id,
            span_id,
            trace_state,
            attributes,
            dropped_attributes,
            flags,
        },
    )
}

fn details() -> impl Strategy<Value = SpanDetails> {
    let numbers = any::<[u32; 4]>();
    let lists = (prop::collection::vec(event(), 0..3), prop::collection::vec(link(), 0..3));
    prop_oneof![
        Just(SpanDetails::default()),
        ("[a-z=]{0,5}", numbers, lists).prop_map(|(trace_state, numbers, (events, links))| {
            let [flags, dropped_attributes, dropped_events, dropped_links] = numbers;
            SpanDetails {
                trace_state,
                flags,
                dropped_attributes,
                dropped_events,
                dropped_links,
                events,
                links,
            }
        })
    ]
}

fn span() -> impl Strategy<Value = Span> {
    let ids = (any::<TraceId>(), any::<SpanId>(), any::<SpanId>());
    let fields = (any::<i64>(), any::<i64>(), ".{0,8}", 0u8..6, 0u8..3, ".{0,8}");
    (ids, fields, attributes(), details()).prop_map(
        |((trace_id, span_id, parent_id), fields, attributes, details)| {
            let (start_ns, duration_ns, name, kind, status, status_message) = fields;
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
        },
    )
}

fn sorted(attributes: &Attributes) -> Attributes {
    let mut pairs = attributes.clone();
    let key = |pair: &(String, Value)| pair.1.to_label(&pair.0).0.into_owned();
    pairs.sort_by_key(key);
    pairs
}

proptest! {
    #[test]
    fn rows_read_back(span in span()) {
        let metadata = span.metadata();
        let mut body = Vec::new();
        span.encode_body(&mut body);
        prop_assert_eq!(trace_id_of(&body), Some(span.trace_id));
        let row = RowRef { ts_ns: span.start_ns, body: &body, metadata: metadata.as_ref() };
        let expected = Span { attributes: sorted(&span.attributes), ..span.clone() };
        prop_assert_eq!(Span::decode(&row), Some(expected));
        for cut in 0..body.len() {
            let read = Span::decode_body(span.start_ns, &body[..cut]);
            prop_assert!(read.is_none_or(|read| read.details == SpanDetails::default()));
        }
    }

    #[test]
    fn origins_read_back(resource in attributes(), scope in attributes(), dropped: u32, text in "[a-z]{0,4}") {
        let resource =
            Resource { attributes: sorted(&resource), dropped_attributes: dropped, schema_url: text.clone() };
        let scope = InstrumentationScope {
            name: text.clone(),
            version: text.clone(),
            attributes: sorted(&scope),
            dropped_attributes: dropped,
            schema_url: text.clone(),
        };
        let origin = Origin { resource, scope };
        prop_assert_eq!(Origin::from_labels(origin.labels().as_ref()), origin);
    }

    #[test]
    fn damaged_bodies_never_panic(body in prop::collection::vec(any::<u8>(), 0..120)) {
        if let Some(span) = Span::decode_body(0, &body) {
            let mut again = Vec::new();
            span.encode_body(&mut again);
            prop_assert_eq!(again.first_chunk::<16>(), body.first_chunk::<16>());
        }
    }
}

#[test]
fn the_head_has_the_fields_of_the_span() {
    let mut span = Span {
        trace_id: [1; 16],
        span_id: [2; 8],
        parent_id: [3; 8],
        duration_ns: -5,
        name: "get".into(),
        kind: 3,
        status: 2,
        status_message: "no".into(),
        ..Span::default()
    };
    for flags in [0, 1] {
        span.details.flags = flags;
        let mut body = Vec::new();
        span.encode_body(&mut body);
        let head = SpanHead::read(&body).unwrap();
        assert_eq!(
            (head.trace_id, head.span_id, head.parent_id),
            (span.trace_id, span.span_id, span.parent_id)
        );
        assert_eq!((head.duration_ns, head.kind, head.status), (span.duration_ns, span.kind, span.status));
        assert_eq!((head.name, head.status_message), (span.name.as_str(), span.status_message.as_str()));
    }
    assert_eq!(SpanHead::read(&[0; 20]), None);
}
