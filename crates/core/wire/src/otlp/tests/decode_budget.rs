//! Requests that are made to fill the memory are rejected, other requests are not.

use super::*;
use crate::otlp::{metrics, traces};
use crate::protobuf::put_bytes;
use base::ErrorKind;

/// Number of empty messages that exceeds the budget of a short body. Messages that take less memory than
/// [`crate::decode_budget::DECODED_BYTES_PER_BYTE`] per byte cannot exceed it.
const MANY: usize = 600_000;

/// An unknown field: a message that is not empty and has no effect.
const UNKNOWN_FIELD: &[u8] = b"\x98\x06\x01";

/// Nests `message` in messages with these field numbers, the outermost first.
fn nested(fields: &[u32], message: &[u8]) -> Vec<u8> {
    fields.iter().rev().fold(message.to_vec(), |message, field| {
        let mut out = Vec::new();
        put_bytes(&mut out, *field, &message);
        out
    })
}

/// Repeats the field `number` with `message` [`MANY`] times.
fn repeated(number: u32, message: &[u8]) -> Vec<u8> {
    let mut field = Vec::new();
    put_bytes(&mut field, number, message);
    if message.is_empty() {
        field = vec![(number as u8) << 3 | 2, 0];
    }
    field.repeat(MANY)
}

#[track_caller]
fn assert_refused<T>(result: Result<T, crate::error::WireError>) {
    let error = result.err().expect("it is refused");
    assert_eq!(error.kind(), ErrorKind::Limit);
    let text = error.to_string();
    assert!(
        text.starts_with("a body of ") && text.ends_with("send fewer or less empty items at once"),
        "{text}"
    );
}

#[test]
fn empty_messages_do_not_fill_the_memory() {
    for (fields, repeats) in [(&[][..], 1), (&[1], 2), (&[1, 2], 2), (&[1, 2, 2], 6)] {
        assert_refused(proto::logs(&nested(fields, &repeated(repeats, b""))));
    }
    for (fields, repeats) in [
        (&[][..], 1),
        (&[1], 2),
        (&[1, 2], 2),
        (&[1, 2, 2, 5], 1),
        (&[1, 2, 2, 9, 1], 8),
        (&[1, 2, 2, 5, 1], 7),
    ] {
        assert_refused(metrics::proto::metrics(&nested(fields, &repeated(repeats, b""))));
    }
    for (fields, repeats) in [(&[1, 1][..], 1), (&[1, 2, 2], 9), (&[1, 2, 2], 11), (&[1, 2, 2], 13)] {
        assert_refused(traces::proto::traces(&nested(fields, &repeated(repeats, b""))));
    }
}

#[test]
fn empty_objects_do_not_fill_the_memory() {
    let objects = |count: usize| vec!["{}"; count].join(",");
    let many = objects(MANY);
    let few = objects(1000);
    let bodies = |items: &str, shapes: &[&str]| -> Vec<Vec<u8>> {
        shapes.iter().map(|shape| shape.replace('?', items).into_bytes()).collect()
    };
    let of_logs = [
        r#"{"resourceLogs":[{"scopeLogs":[?]}]}"#,
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[?]}]}]}"#,
        r#"{"resourceLogs":[{"resource":{"attributes":[?]}}]}"#,
    ];
    for body in bodies(&many, &of_logs) {
        assert_refused(json::logs(&body));
    }
    bodies(&few, &of_logs).iter().for_each(|body| assert!(json::logs(body).is_ok()));
    let of_metrics = [
        r#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[?]}]}]}"#,
        r#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"gauge":{"dataPoints":[?]}}]}]}]}"#,
        r#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"sum":{"dataPoints":[{"exemplars":[?]}]}}]}]}]}"#,
    ];
    bodies(&many, &of_metrics).iter().for_each(|body| assert_refused(metrics::json::metrics(body)));
    bodies(&few, &of_metrics).iter().for_each(|body| assert!(metrics::json::metrics(body).is_ok()));
    let of_traces = [
        r#"{"resourceSpans":[{"scopeSpans":[?]}]}"#,
        r#"{"resourceSpans":[{"scopeSpans":[{"spans":[{"events":[?]}]}]}]}"#,
        r#"{"resourceSpans":[{"scopeSpans":[{"spans":[{"links":[?]}]}]}]}"#,
    ];
    bodies(&many, &of_traces).iter().for_each(|body| assert_refused(traces::json::traces(body)));
    bodies(&few, &of_traces).iter().for_each(|body| assert!(traces::json::traces(body).is_ok()));
}

/// A resource with an attribute of `bytes` bytes and with `scopes` scopes of one item each.
fn large_resource(bytes: usize, scopes: usize, item: &[u8]) -> Vec<u8> {
    let key_value = [nested(&[1], b"a"), nested(&[2, 1], &vec![b'x'; bytes])].concat();
    let scope = nested(&[2, 2], item);
    nested(&[1], &[nested(&[1, 1], &key_value), scope.repeat(scopes)].concat())
}

#[test]
fn copies_of_a_large_resource_are_limited() {
    let ids = [nested(&[1], &[1; 16]), nested(&[2], &[1; 8])].concat();
    assert_refused(traces::proto::traces(&large_resource(100_000, 1000, &ids)));
    assert_eq!(traces::proto::traces(&large_resource(1000, 1000, &ids)).unwrap().scopes.len(), 1000);
    // The resource is not copied for scopes without spans.
    assert_eq!(
        traces::proto::traces(&large_resource(100_000, 1000, UNKNOWN_FIELD)).unwrap().rejected.count,
        1000
    );
}

/// Number of streams that the logs in `body` become with the default rules.
fn streams(body: &[u8]) -> Result<usize, crate::error::WireError> {
    let rules = AttributeRules::new(&OtlpConfig::default()).unwrap();
    translate::to_push(proto::logs(body)?, &rules, &[], 77, &DecodeBudget::new(body.len()))
        .map(|push| push.streams().len())
}

#[test]
fn copies_of_names_and_labels_are_limited() {
    // A map whose long name is copied for each of its values.
    let pair = |key: &[u8], value: &[u8]| [nested(&[1], key), nested(&[2], value)].concat();
    let map =
        |key: &[u8], count: usize| pair(key, &nested(&[6], &nested(&[1], &pair(b"k", b"")).repeat(count)));
    let resource = |attribute: &[u8], scopes: usize| {
        nested(&[1], &[nested(&[1, 1], attribute), nested(&[2, 2], UNKNOWN_FIELD).repeat(scopes)].concat())
    };
    assert_refused(streams(&resource(&map(&vec![b'x'; 10_000], 1000), 1)));
    assert_eq!(streams(&resource(&map(b"x", 1000), 1)).unwrap(), 1);
    // A long label, or many pairs of metadata, copied for each scope.
    assert_refused(streams(&resource(&pair(b"service.name", &nested(&[1], &vec![b'x'; 100_000])), 100)));
    assert_refused(streams(&resource(&map(b"x", 10_000), 100)));
    assert_eq!(streams(&resource(&map(b"x", 100), 100)).unwrap(), 1);
}

#[test]
fn small_records_are_accepted() {
    let record = [nested(&[5, 1], b"a line"), b"\x09\x01\x00\x00\x00\x00\x00\x00\x00".to_vec()].concat();
    let body = nested(&[1, 2], &nested(&[2], &record).repeat(200_000));
    assert_eq!(proto::logs(&body).unwrap().record_count(), 200_000);
    let point = b"\x19\x01\x00\x00\x00\x00\x00\x00\x00\x21\x01\x00\x00\x00\x00\x00\x00\x00";
    let body = nested(&[1, 2, 2, 5], &nested(&[1], point).repeat(200_000));
    assert_eq!(metrics::proto::metrics(&body).unwrap().resources.len(), 1);
}
