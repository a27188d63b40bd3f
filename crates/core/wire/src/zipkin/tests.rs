use super::*;
use crate::protobuf::{put_bytes, put_message, put_varint};
use crate::thrift::Protocol;
use crate::thrift::tests::Item;
use model::span::Span;
use model::trace::ScopeSpans;

const START_US: i64 = 1_741_640_400_000_000;

const JSON_V2: &str = r#"[{"traceId":"1234","id":"7","parentId":"6","name":"get","kind":"SERVER",
    "timestamp":1741640400000000,"duration":1500,"shared":true,
    "localEndpoint":{"serviceName":"shop","ipv4":"10.0.0.1","port":80},
    "remoteEndpoint":{"serviceName":"front"},
    "annotations":[{"timestamp":1741640400000005,"value":"retry"}],
    "tags":{"http.path":"/x","error":"no stock","service.version":"2"}}]"#;

const JSON_V1: &str = r#"[{"traceId":"0000000000001234","id":"0000000000000007","parentId":"0000000000000006","name":"get",
    "annotations":[
        {"timestamp":1741640400000000,"value":"sr","endpoint":{"serviceName":"shop","ipv4":"10.0.0.1","port":80}},
        {"timestamp":1741640400000005,"value":"retry"},{"timestamp":1741640400001500,"value":"ss"}],
    "binaryAnnotations":[{"key":"http.path","value":"/x"},{"key":"error","value":"no stock"},
        {"key":"service.version","value":"2"},{"key":"ca","value":true,"endpoint":{"serviceName":"front"}}]}]"#;

fn string(text: &str) -> Value {
    Value::String(text.to_owned())
}

fn expected() -> ScopeSpans {
    let mut origin = Origin::default();
    origin.resource.attributes =
        vec![("service.name".into(), string("shop")), ("service.version".into(), string("2"))];
    let mut span = Span {
        trace_id: 0x1234u128.to_be_bytes(),
        span_id: 7u64.to_be_bytes(),
        parent_id: 6u64.to_be_bytes(),
        start_ns: START_US * 1000,
        duration_ns: 1_500_000,
        name: "get".into(),
        kind: 2,
        status: 2,
        status_message: "no stock".into(),
        attributes: vec![
            ("http.path".into(), string("/x")),
            ("error".into(), string("no stock")),
            ("net.host.ip".into(), string("10.0.0.1")),
            ("net.host.port".into(), Value::Int(80)),
            ("peer.service".into(), string("front")),
        ],
        ..Span::default()
    };
    span.details.events =
        vec![Event { ts_ns: (START_US + 5) * 1000, name: "retry".into(), ..Event::default() }];
    ScopeSpans { origin, spans: vec![span] }
}

#[test]
fn json_of_both_versions_is_decoded() {
    assert_eq!(json_v2(JSON_V2.as_bytes()).unwrap().scopes, [expected()]);
    assert_eq!(json_v1(JSON_V1.as_bytes()).unwrap().scopes, [expected()]);
    assert_eq!(json_v2(b"[]").unwrap(), DecodedTraces::default());
    assert!(json_v2(b"{").is_err());
}

#[test]
fn protobuf_is_decoded() {
    let mut body = Vec::new();
    put_message(&mut body, 1, |out| {
        put_bytes(out, 1, &0x1234u64.to_be_bytes());
        put_bytes(out, 2, &6u64.to_be_bytes());
        put_bytes(out, 3, &7u64.to_be_bytes());
        put_varint(out, 4, 2);
        put_bytes(out, 5, b"get");
        out.push(6 << 3 | 1);
        out.extend(START_US.to_le_bytes());
        put_varint(out, 7, 1500);
        put_message(out, 8, |out| {
            put_bytes(out, 1, b"shop");
            put_bytes(out, 2, &[10, 0, 0, 1]);
            put_varint(out, 4, 80);
        });
        put_message(out, 9, |out| put_bytes(out, 1, b"front"));
        put_message(out, 10, |out| {
            out.push(1 << 3 | 1);
            out.extend((START_US + 5).to_le_bytes());
            put_bytes(out, 2, b"retry");
        });
        for (name, value) in [("http.path", "/x"), ("error", "no stock"), ("service.version", "2")] {
            put_message(out, 11, |out| {
                put_bytes(out, 1, name.as_bytes());
                put_bytes(out, 2, value.as_bytes());
            });
        }
    });
    assert_eq!(proto(&body).unwrap().scopes, [expected()]);
}

#[test]
fn thrift_is_decoded() {
    let text = |text: &str| Item::Text(text.to_owned());
    let shop = Item::Struct(vec![(1, Item::I32(0x0a00_0001)), (2, Item::I16(80)), (3, text("shop"))]);
    let front = Item::Struct(vec![(3, text("front"))]);
    let event = |time_us: i64, value: &str| Item::Struct(vec![(1, Item::I64(time_us)), (2, text(value))]);
    let received = Item::Struct(vec![(1, Item::I64(START_US)), (2, text("sr")), (3, shop)]);
    let tag =
        |key: &str, value: &str| Item::Struct(vec![(1, text(key)), (2, text(value)), (3, Item::I32(6))]);
    let client = Item::Struct(vec![(1, text("ca")), (2, text("\u{1}")), (3, Item::I32(0)), (4, front)]);
    let tags = vec![tag("http.path", "/x"), tag("error", "no stock"), tag("service.version", "2"), client];
    let span = Item::Struct(vec![
        (1, Item::I64(0x1234)),
        (3, text("get")),
        (4, Item::I64(7)),
        (5, Item::I64(6)),
        (6, Item::List(vec![received, event(START_US + 5, "retry"), event(START_US + 1500, "ss")])),
        (8, Item::List(tags)),
    ]);
    let mut body = Vec::new();
    Item::List(vec![span]).put(&mut body, Protocol::Binary);
    assert_eq!(thrift_v1(&body).unwrap().scopes, [expected()]);
}

#[test]
fn spans_that_cannot_be_stored_are_rejected_alone() {
    let body = r#"[{"traceId":"1","id":"1"},{"traceId":"xyz","id":"1","timestamp":5},
        {"traceId":"1","id":"2","timestamp":"5"},{"traceId":"1","id":"2","timestamp":5.0}]"#;
    let traces = json_v2(body.as_bytes()).unwrap();
    assert_eq!(traces.scopes.iter().map(|scope| scope.spans.len()).sum::<usize>(), 2);
    assert_eq!(traces.rejected.count, 2);
    assert!(traces.rejected.reason.ends_with("it has no timestamp"), "{}", traces.rejected.reason);
}

#[test]
fn a_shared_span_without_a_parent_is_marked() {
    let is_marked = |traces: Result<DecodedTraces, WireError>| {
        traces.unwrap().scopes[0].spans[0].attributes == [(SHARED.to_owned(), Value::Bool(true))]
    };
    let list = |fields: &str| format!(r#"[{{"traceId":"1","id":"2",{fields}}}]"#).into_bytes();
    let shared = list(r#""kind":"SERVER","timestamp":5,"shared":true"#);
    assert!(is_marked(json_v2(&shared)));
    assert!(is_marked(json_v2(&response::trace(&json_v2(&shared).unwrap().scopes))), "as it is returned");
    assert!(!is_marked(json_v2(&list(r#""kind":"SERVER","timestamp":5,"shared":false"#))));
    let received = r#""annotations":[{"timestamp":5,"value":"sr"}]"#;
    assert!(is_marked(json_v1(&list(received))));
    assert!(!is_marked(json_v1(&list(&format!(r#""timestamp":5,{received}"#)))));
    let mut body = Vec::new();
    put_message(&mut body, 1, |out| {
        put_bytes(out, 1, &1u64.to_be_bytes());
        put_bytes(out, 3, &2u64.to_be_bytes());
        put_varint(out, 4, 2);
        out.push(6 << 3 | 1);
        out.extend(START_US.to_le_bytes());
        put_varint(out, 13, 1);
    });
    assert!(is_marked(proto(&body)));
}
