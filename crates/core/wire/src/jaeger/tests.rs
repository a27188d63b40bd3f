use super::*;
use crate::protobuf::{put_bytes, put_message, put_varint};
use crate::thrift::Protocol;
use crate::thrift::tests::Item;
use model::span::{Origin, Span};
use model::trace::ScopeSpans;

const START_US: i64 = 1_741_640_400_000_000;

fn text(text: &str) -> Item {
    Item::Text(text.to_owned())
}

fn tag(key: &str, number: i16, value: Item) -> Item {
    Item::Struct(vec![(1, text(key)), (2, Item::I32(0)), (number, value)])
}

/// A batch with one span, as Jaeger's clients send it.
fn thrift_batch() -> Item {
    let tags = vec![
        tag("span.kind", 3, text("server")),
        // Written by the client for Node.js.
        Item::Struct(vec![
            (1, text("error")),
            (2, Item::I32(2)),
            (3, text("")),
            (4, Item::Double(0.0)),
            (5, Item::Bool(true)),
            (6, Item::I64(0)),
            (7, text("\0")),
        ]),
        tag("http.status_code", 6, Item::I64(500)),
        tag("share", 4, Item::Double(0.5)),
    ];
    let log = Item::Struct(vec![
        (1, Item::I64(START_US + 5)),
        (2, Item::List(vec![tag("event", 3, text("retry")), tag("attempt", 6, Item::I64(2))])),
    ]);
    let span = Item::Struct(vec![
        (1, Item::I64(0x1234)),
        (2, Item::I64(1)),
        (3, Item::I64(7)),
        (4, Item::I64(0)),
        (5, text("get")),
        (
            6,
            Item::List(vec![Item::Struct(vec![
                (1, Item::I32(0)),
                (2, Item::I64(0x1234)),
                (3, Item::I64(1)),
                (4, Item::I64(6)),
            ])]),
        ),
        (7, Item::I32(1)),
        (8, Item::I64(START_US)),
        (9, Item::I64(1500)),
        (10, Item::List(tags)),
        (11, Item::List(vec![log])),
    ]);
    let process = Item::Struct(vec![(1, text("shop")), (2, Item::List(vec![tag("hostname", 3, text("a"))]))]);
    Item::Struct(vec![(1, process), (2, Item::List(vec![span])), (3, Item::I64(9))])
}

fn string(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn expected() -> ScopeSpans {
    let mut origin = Origin::default();
    origin.resource.attributes =
        vec![("host.name".into(), string("a")), ("service.name".into(), string("shop"))];
    let mut span = Span {
        trace_id: (1u128 << 64 | 0x1234).to_be_bytes(),
        span_id: 7u64.to_be_bytes(),
        parent_id: 6u64.to_be_bytes(),
        start_ns: START_US * 1000,
        duration_ns: 1_500_000,
        name: "get".into(),
        kind: 2,
        status: 2,
        attributes: vec![("http.status_code".into(), Value::Int(500)), ("share".into(), Value::Double(0.5))],
        ..Span::default()
    };
    span.details.flags = 1;
    span.details.events = vec![Event {
        ts_ns: (START_US + 5) * 1000,
        name: "retry".into(),
        attributes: vec![("attempt".into(), Value::Int(2))],
        ..Event::default()
    }];
    ScopeSpans { origin, spans: vec![span] }
}

#[test]
fn a_batch_is_decoded_from_both_protocols_and_from_packets() {
    for protocol in [Protocol::Binary, Protocol::Compact] {
        let mut body = Vec::new();
        thrift_batch().put(&mut body, protocol);
        assert_eq!(batch(&body, protocol).unwrap().scopes, [expected()]);
        let mut call = match protocol {
            Protocol::Binary => b"\x80\x01\0\x04\0\0\0\x09emitBatch\0\0\0\x01".to_vec(),
            Protocol::Compact => b"\x82\x81\x01\x09emitBatch".to_vec(),
        };
        Item::Struct(vec![(1, thrift_batch())]).put(&mut call, protocol);
        assert_eq!(packet(&call).unwrap().scopes, [expected()]);
        assert!(packet(&body).is_err(), "a batch is no call");
    }
}

#[test]
fn a_large_process_is_not_copied_for_each_span() {
    let span = |id| Item::Struct(vec![(1, Item::I64(1)), (3, Item::I64(id)), (8, Item::I64(START_US))]);
    let process =
        Item::Struct(vec![(1, text("shop")), (2, Item::List(vec![tag("a", 3, text(&"b".repeat(2 << 20)))]))]);
    let spans = Item::List((1..=20_000).map(span).collect());
    let mut body = Vec::new();
    Item::Struct(vec![(1, process), (2, spans)]).put(&mut body, Protocol::Binary);
    let started = std::time::Instant::now();
    let traces = batch(&body, Protocol::Binary).unwrap();
    assert_eq!((traces.scopes.len(), traces.scopes[0].spans.len()), (1, 20_000));
    assert!(started.elapsed().as_secs() < 3, "copies of 40 GB take longer");
}

/// Appends a `KeyValue` with the value that `put` writes.
fn put_tag(out: &mut Vec<u8>, number: u32, key: &str, kind: u64, put: impl FnOnce(&mut Vec<u8>)) {
    put_message(out, number, |out| {
        put_bytes(out, 1, key.as_bytes());
        put_varint(out, 2, kind);
        put(out);
    });
}

fn put_time(out: &mut Vec<u8>, number: u32, time_us: i64) {
    put_message(out, number, |out| {
        put_varint(out, 1, (time_us / 1_000_000) as u64);
        put_varint(out, 2, (time_us % 1_000_000 * 1000) as u64);
    });
}

#[test]
fn a_request_over_grpc_is_decoded() {
    let trace_id = (1u128 << 64 | 0x1234).to_be_bytes();
    let mut body = Vec::new();
    put_message(&mut body, 1, |out| {
        put_message(out, 1, |out| {
            put_bytes(out, 1, &trace_id);
            put_bytes(out, 2, &7u64.to_be_bytes());
            put_bytes(out, 3, b"get");
            put_message(out, 4, |out| {
                put_bytes(out, 1, &trace_id);
                put_bytes(out, 2, &6u64.to_be_bytes());
            });
            put_varint(out, 5, 1);
            put_time(out, 6, START_US);
            put_time(out, 7, 1500);
            put_tag(out, 8, "span.kind", 0, |out| put_bytes(out, 3, b"server"));
            put_tag(out, 8, "error", 1, |out| put_varint(out, 4, 1));
            put_tag(out, 8, "http.status_code", 2, |out| put_varint(out, 5, 500));
            put_tag(out, 8, "share", 3, |out| {
                out.push(6 << 3 | 1);
                out.extend(0.5f64.to_le_bytes());
            });
            put_message(out, 9, |out| {
                put_time(out, 1, START_US + 5);
                put_tag(out, 2, "event", 0, |out| put_bytes(out, 3, b"retry"));
                put_tag(out, 2, "attempt", 2, |out| put_varint(out, 5, 2));
            });
        });
        put_message(out, 2, |out| {
            put_bytes(out, 1, b"shop");
            put_tag(out, 2, "hostname", 0, |out| put_bytes(out, 3, b"a"));
        });
    });
    assert_eq!(post_spans(&body).unwrap().scopes, [expected()]);
}

#[test]
fn the_status_follows_from_tags() {
    let pair = |name: &str, value: Value| (name.to_owned(), value);
    for (tags, kind, expected) in [
        (vec![pair("error", string("true"))], 0, (2, "")),
        (vec![pair("error", Value::Bool(false))], 0, (0, "")),
        (vec![pair("otel.status_code", string("OK")), pair("http.status_code", Value::Int(500))], 0, (1, "")),
        (vec![pair("http.status_code", Value::Int(404))], 2, (0, "")),
        (vec![pair("http.status_code", Value::Int(404))], 3, (2, "")),
        (vec![pair("http.status_code", Value::Double(500.0))], 2, (2, "")),
        (
            vec![pair("otel.status_code", string("ERROR")), pair("otel.status_description", string("x"))],
            0,
            (2, "x"),
        ),
    ] {
        let (status, message) = take_status(&mut tags.clone(), kind);
        assert_eq!((status, message.as_str()), expected, "{tags:?}");
    }
}

#[test]
fn traces_are_encoded_for_jaegers_ui() {
    let body = response::traces(&[vec![expected()]], &[]);
    let json: serde_json::Value = serde_json::from_slice(&body).unwrap();
    let trace = &json["data"][0];
    assert_eq!(trace["traceID"], "00000000000000010000000000001234");
    assert_eq!(trace["processes"]["p1"]["serviceName"], "shop");
    let span = &trace["spans"][0];
    assert_eq!((&span["processID"], &span["startTime"]), (&"p1".into(), &START_US.into()));
    assert_eq!((&span["duration"], &span["operationName"]), (&1500.into(), &"get".into()));
    assert_eq!(span["references"][0]["spanID"], "0000000000000006");
    assert_eq!(span["logs"][0]["fields"][0]["value"], "retry");
    let tags = span["tags"].as_array().unwrap();
    let has = |key: &str, kind: &str, value: serde_json::Value| {
        tags.contains(&serde_json::json!({"key": key, "type": kind, "value": value}))
    };
    assert!(has("span.kind", "string", "server".into()) && has("error", "bool", true.into()), "{tags:?}");
    assert!(has("http.status_code", "int64", 500.into()) && has("share", "float64", 0.5.into()), "{tags:?}");
}
