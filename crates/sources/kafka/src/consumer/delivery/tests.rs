use super::*;

fn records(values: &[&[u8]]) -> Vec<Record> {
    let record = |(offset, value): (i64, &&[u8])| Record {
        offset,
        time_ms: 5,
        value: value.to_vec().into(),
        ..Record::default()
    };
    (7..).zip(values).map(record).collect()
}

fn message(encoding: Encoding, records: &[Record]) -> Result<Bytes, PushError> {
    let delivery = Delivery {
        topic: "t",
        partition: 0,
        member_id: "",
        signal: Signal::Line,
        encoding,
        tenant: None,
        records,
        position: String::new(),
    };
    Ok(delivery.message(&TextMap::default())?.1)
}

#[test]
fn raw_lines_get_the_time_of_their_record_and_nanoseconds_of_its_offset() {
    let message = message(Encoding::Raw, &records(&[b"same", b"same"])).unwrap();
    let push = wire::loki::proto::push(&message).unwrap();
    let times: Vec<i64> = push.entries(&push.streams()[0]).map(|entry| entry.ts_ns).collect();
    assert_eq!(times, [5_000_007, 5_000_008]);
}

#[test]
fn logs_without_a_time_get_that_of_their_record() {
    let logs = br#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"3"},{"body":{"stringValue":"a"}}]}]}]}"#;
    let message = message(Encoding::OtlpJson, &records(&[logs, logs])).unwrap();
    let logs = wire::otlp::proto::logs(&message).unwrap();
    let found = logs.resources.iter().flat_map(|resource| &resource.scopes[0].records);
    let times: Vec<_> = found.map(|log| (log.time_ns, log.observed_ns)).collect();
    assert_eq!(times, [(3, 0), (0, 5_000_007), (3, 0), (0, 5_000_008)]);
}

#[test]
fn pushes_may_have_snappy_and_a_cut_one_does_not_swallow_the_next() {
    let push = message(Encoding::Raw, &records(&[b"one"])).unwrap();
    let next = message(Encoding::Raw, &records(&[b"two"])).unwrap();
    let packed = snap::raw::Encoder::new().compress_vec(&next).unwrap();
    assert_eq!(message(Encoding::Loki, &records(&[&push, &packed])).unwrap(), [&push[..], &next].concat());
    assert!(message(Encoding::Loki, &records(&[&push[..push.len() - 2], b"\x0a\x00"])).is_err());
    assert!(message(Encoding::OtlpProto, &records(&[b"hi"])).is_err(), "valid protobuf, but no request");
}

#[test]
fn a_push_that_its_producer_has_written_twice_is_delivered_once() {
    let push = message(Encoding::Raw, &records(&[b"one"])).unwrap();
    assert_eq!(message(Encoding::Loki, &records(&[&push, &push])).unwrap(), push);
}
