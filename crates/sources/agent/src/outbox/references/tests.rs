use super::*;
use wire::prometheus::encode::write_request;
use wire::protobuf::{put_bytes, put_varint};

const ID: [u8; 16] = [0xab; 16];

fn nested(path: &[u32], inner: &[u8]) -> Vec<u8> {
    path.iter().rfold(inner.to_vec(), |inner, number| {
        let mut outer = Vec::new();
        put_bytes(&mut outer, *number, &inner);
        outer
    })
}

fn points_to_trace(protocol: Protocol, body: Vec<u8>) -> bool {
    let mut is_found = false;
    let request = SignalRequest { protocol, tenant: None, body: body.into() };
    in_request(&request, &mut |id| is_found |= id == ID).unwrap();
    is_found
}

#[test]
fn only_error_lines_point_to_traces() {
    let id = base::hex::encode(&ID);
    for (level, text, expected) in [
        ("", "level=error trace_id=ID", true),
        ("", r#"{"msg": "no info", "traceId": "ID", "level": "FATAL"}"#, true),
        ("", "12:00 ERROR [trace=ID] no info", true),
        ("", "err=nil level=info trace_id=ID", false),
        ("", "WARN error ahead trace_id=ID", false),
        ("", "level=error order=ID", false),
        ("", r#"{"error": null, "Level": "Information", "TraceId": "ID"}"#, false),
        ("", "level=trace err=nil trace_id=ID", false),
        ("", "trace=ID ERROR", true),
        ("", "\x1b[31mERROR\x1b[0m trace_id=ID", true),
        ("", r#"{"level":50,"trace_id":"ID"}"#, true),
        ("", r#"{"level":30,"msg":"no error","trace_id":"ID"}"#, false),
        ("", r#"msg="cannot set level=info" level=error trace_id=ID"#, true),
        ("ERROR2", "trace_id=ID", true),
        ("emergency", "trace_id=ID", true),
        ("unknown", "ERROR trace_id=ID", true),
        ("Error", "trace_id=ID", true),
        ("info", "error trace_id=ID", false),
    ] {
        for name in ["level", "Level", "SeverityText"] {
            let labels = Labels::from_pairs([(name, level)]);
            let mut is_found = false;
            let line = text.replace("ID", &id);
            in_line([LabelsRef::EMPTY, labels.as_ref()], line.as_bytes(), &mut |id| is_found |= id == ID);
            assert_eq!(is_found, expected, "{name}={level} {text}");
        }
    }
}

#[test]
fn log_records_and_exemplars_point_to_traces() {
    for (severity, text, expected) in
        [(17, "done", true), (13, "error", false), (0, "error", true), (0, "done", false)]
    {
        let mut record = [nested(&[9], &ID), nested(&[5, 1], text.as_bytes())].concat();
        put_varint(&mut record, 2, severity);
        assert_eq!(
            points_to_trace(Protocol::OtlpLogs, nested(&ITEMS, &record)),
            expected,
            "{severity} {text}"
        );
    }
    for (name, expected) in [("traceID", true), ("order", false)] {
        let id = base::hex::encode(&ID);
        let labels = vec![(name.as_bytes(), id.as_bytes())];
        let exemplars = vec![wire::series::Exemplar { ts_ms: 1, value: 1.0, labels }];
        let series = wire::series::Series { exemplars, ..Default::default() };
        let body = snap::raw::Encoder::new().compress_vec(&write_request(&[series], &[])).unwrap();
        assert_eq!(points_to_trace(Protocol::RemoteWrite, body), expected, "{name}");
    }
}

#[test]
fn the_oldest_references_are_forgotten() {
    let references = TraceReferences::default();
    (0..=2 * GENERATION_TRACES).for_each(|at| references.add(None, &at.to_le_bytes()));
    let keys = [GENERATION_TRACES - 1, GENERATION_TRACES].map(|at| reference_key(None, &at.to_le_bytes()));
    assert_eq!(references.take_referenced(&mut keys.to_vec()), [keys[1]]);
}
