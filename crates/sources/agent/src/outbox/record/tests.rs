use super::*;
use model::{BatchBuilder, Labels, RowRef, Signal};

/// A record with every kind of content, as it is stored. It must stay readable forever.
const GOLDEN: &[u8] = include_bytes!("golden/v1.record");
/// The same with content for some servers.
const GOLDEN_WITH_SERVERS: &[u8] = include_bytes!("golden/v2.record");

fn record() -> Record {
    let mut batch = BatchBuilder::new(Tenant::new("a").unwrap(), Signal::Line, 7);
    let metadata = Labels::from_pairs([("trace_id", "1")]);
    let row = RowRef { ts_ns: 5, body: b"line", metadata: metadata.as_ref() };
    batch.add_rows(Labels::from_pairs([("job", "j")]).as_ref(), [row]);
    let request =
        SignalRequest { protocol: Protocol::OtlpTraces, tenant: None, body: Bytes::from_static(b"spans") };
    Record {
        positions: vec![("file|j|1-2".to_owned(), "{}".to_owned()), ("gone".to_owned(), String::new())],
        parts: vec![
            Part { servers: None, importance: Importance::High, content: Content::Lines(batch.build()) },
            Part { servers: None, importance: Importance::Normal, content: Content::Request(request) },
        ],
    }
}

fn check(decoded: &Record) {
    let expected = record();
    assert_eq!(decoded.positions, expected.positions);
    assert_eq!(decoded.parts.len(), 2);
    match (&decoded.parts[0].content, &expected.parts[0].content) {
        (Content::Lines(decoded), Content::Lines(expected)) => assert_eq!(decoded.bytes(), expected.bytes()),
        other => panic!("{other:?}"),
    }
    match (&decoded.parts[1].content, &expected.parts[1].content) {
        (Content::Request(decoded), Content::Request(expected)) => assert_eq!(decoded, expected),
        other => panic!("{other:?}"),
    }
    assert_eq!(decoded.parts[0].importance, Importance::High);
}

#[test]
fn records_are_decoded_as_they_were_encoded() {
    let bytes = record().encode().unwrap();
    assert_eq!(bytes[3], 2);
    check(&Record::decode(&bytes).unwrap());
    check(&Record::decode(GOLDEN).unwrap());
    assert_eq!(Record::decode_positions(&bytes).unwrap(), record().positions);
}

#[test]
fn content_can_be_for_some_servers() {
    let mut record = record();
    record.parts[0].servers = Some(Arc::new(["a".to_owned(), "b".to_owned()]));
    record.parts[1].servers = Some(Arc::new([]));
    let logs =
        SignalRequest { protocol: Protocol::OtlpLogs, tenant: None, body: Bytes::from_static(b"logs") };
    record.parts.push(Part { servers: None, importance: Importance::Low, content: Content::Request(logs) });
    let bytes = record.encode().unwrap();
    if std::env::var_os("TREFOIL_WRITE_GOLDEN").is_some() {
        std::fs::write("src/outbox/record/golden/v2.record", &bytes).unwrap();
    }
    for bytes in [&bytes[..], GOLDEN_WITH_SERVERS] {
        let decoded = Record::decode(bytes).unwrap();
        let is_for = |at: usize| ["a", "b", "c"].map(|name| decoded.parts[at].is_for(name));
        assert_eq!([is_for(0), is_for(1), is_for(2)], [[true, true, false], [false; 3], [true; 3]]);
        assert_eq!(Record::decode_positions(bytes).unwrap(), record.positions);
        assert!(
            matches!(&decoded.parts[2].content, Content::Request(logs) if logs.protocol == Protocol::OtlpLogs)
        );
    }
    assert_eq!((GOLDEN[3], GOLDEN_WITH_SERVERS[3], bytes[3]), (1, 2, 2));
}

#[test]
fn damaged_records_are_errors() {
    let bytes = record().encode().unwrap();
    for length in 0..bytes.len() {
        assert!(Record::decode(&bytes[..length]).is_err(), "{length} of {} bytes", bytes.len());
    }
    for at in 0..bytes.len() {
        let mut damaged = bytes.to_vec();
        damaged[at] ^= 0x41;
        // The write-ahead log has a checksum; decoding must only not panic.
        let _ = Record::decode(&damaged);
    }
}
