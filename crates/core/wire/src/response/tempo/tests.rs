use super::*;
use model::attribute::Value;
use model::span::{Event, InstrumentationScope, Origin, Resource, Span};
use model::trace::ServiceCounts;

fn scopes() -> Vec<ScopeSpans> {
    let attributes = vec![("service.name".to_owned(), Value::String("shop".into()))];
    let resource = Resource { attributes, ..Resource::default() };
    let span = Span {
        trace_id: [0xab; 16],
        span_id: [1; 8],
        start_ns: 1_000,
        duration_ns: 500,
        name: "GET /".into(),
        kind: 2,
        status: 2,
        status_message: "boom".into(),
        attributes: vec![
            ("big".into(), Value::Int(i64::MAX)),
            ("list".into(), Value::Array(vec![Value::Bool(false), Value::Empty])),
        ],
        details: model::span::SpanDetails {
            events: vec![Event { ts_ns: 1_200, name: "e".into(), ..Event::default() }],
            ..Default::default()
        },
        ..Span::default()
    };
    let other = Span { trace_id: [0xab; 16], span_id: [2; 8], parent_id: [1; 8], ..Span::default() };
    let origin = |scope: &str| Origin {
        resource: resource.clone(),
        scope: InstrumentationScope { name: scope.to_owned(), ..InstrumentationScope::default() },
    };
    vec![
        ScopeSpans { origin: origin("a"), spans: vec![span] },
        ScopeSpans { origin: origin("b"), spans: vec![other] },
    ]
}

const SPANS: &str = concat!(
    r#"[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}]},"scopeSpans":["#,
    r#"{"scope":{"name":"a"},"spans":[{"traceId":"q6urq6urq6urq6urq6urqw==","spanId":"AQEBAQEBAQE=","#,
    r#""name":"GET /","kind":"SPAN_KIND_SERVER","startTimeUnixNano":"1000","endTimeUnixNano":"1500","#,
    r#""attributes":[{"key":"big","value":{"intValue":"9223372036854775807"}},"#,
    r#"{"key":"list","value":{"arrayValue":{"values":[{"boolValue":false},{}]}}}],"#,
    r#""events":[{"timeUnixNano":"1200","name":"e"}],"#,
    r#""status":{"message":"boom","code":"STATUS_CODE_ERROR"}}]},"#,
    r#"{"scope":{"name":"b"},"spans":[{"traceId":"q6urq6urq6urq6urq6urqw==","spanId":"AgICAgICAgI=","#,
    r#""parentSpanId":"AQEBAQEBAQE=","status":{}}]}]}]"#,
);

#[test]
fn traces_of_both_versions() {
    let text = |bytes| String::from_utf8(bytes).unwrap();
    assert_eq!(text(trace(&scopes())), format!("{{\"batches\":{SPANS}}}"));
    let metrics = Metrics { inspected_bytes: 7, ..Metrics::default() };
    let complete = ResponseStatus { is_extrapolated: false, partial: None, metrics };
    assert_eq!(
        text(trace_v2(&scopes(), &complete)),
        format!(
            r#"{{"trace":{{"resourceSpans":{SPANS}}},"metrics":{{"inspectedBytes":"7"}},"status":"COMPLETE"}}"#
        )
    );
    let partial = ResponseStatus { is_extrapolated: false, partial: Some("too large".into()), metrics };
    let answer = text(trace_v2(&scopes(), &partial));
    assert!(answer.ends_with(r#""status":"PARTIAL","message":"too large"}"#), "{answer}");
    let spans = trace_proto(&scopes());
    let mut expected = Vec::new();
    put_bytes(&mut expected, 1, &spans);
    expected.extend([0x12, 2, 8, 7, 0x18, 1, 0x22, 9]);
    expected.extend(b"too large");
    assert_eq!(trace_v2_proto(&scopes(), &partial), expected);
}

#[test]
fn searches() {
    let span = SpanMatch {
        id: [1; 8],
        name: "GET /".into(),
        start_ns: 1_000,
        duration_ns: 500,
        attributes: vec![("n".into(), Value::Int(1)), ("d".into(), Value::Double(0.5))],
    };
    let spanset =
        SpansetMatch { spans: vec![span], matched: 4, attributes: vec![("count()".into(), Value::Int(4))] };
    let mut id = [0; 16];
    id[15] = 0xab;
    let trace = TraceMatch {
        id,
        root_service: Some("shop".into()),
        root_name: Some("GET /".into()),
        start_ns: 1_000,
        duration_ns: 2_999_999,
        spansets: vec![spanset],
        services: vec![("shop".into(), ServiceCounts { spans: 4, errors: 1 })],
    };
    let orphan = TraceMatch { id, ..TraceMatch::default() };
    let metrics = Metrics { inspected_traces: 2, completed_jobs: 1, total_jobs: 1, ..Metrics::default() };
    let spanset = concat!(
        r#"{"spans":[{"spanID":"0101010101010101","name":"GET /","startTimeUnixNano":"1000","#,
        r#""durationNanos":"500","attributes":[{"key":"n","value":{"intValue":"1"}},"#,
        r#"{"key":"d","value":{"doubleValue":0.5}}]}],"matched":4,"#,
        r#""attributes":[{"key":"count()","value":{"intValue":"4"}}]}"#,
    );
    let expected = format!(
        concat!(
            r#"{{"traces":[{{"traceID":"000000000000000000000000000000ab","rootServiceName":"shop","#,
            r#""rootTraceName":"GET /","startTimeUnixNano":"1000","durationMs":2,"spanSet":{spanset},"#,
            r#""spanSets":[{spanset}],"serviceStats":{{"shop":{{"spanCount":4,"errorCount":1}}}}}},"#,
            r#"{{"traceID":"000000000000000000000000000000ab","#,
            r#""rootServiceName":"\u003croot span not yet received\u003e","#,
            r#""startTimeUnixNano":"0","durationMs":0,"serviceStats":{{}}}}],{METRICS}}}"#,
        ),
        spanset = spanset,
        METRICS = METRICS,
    );
    assert_eq!(String::from_utf8(search(&[trace, orphan], &metrics)).unwrap(), expected);
}

const METRICS: &str = concat!(
    r#""metrics":{"inspectedTraces":2,"inspectedSpans":"0","totalBlocks":0,"completedJobs":1,"totalJobs":1,"#,
    r#""inspectedBytes":"0","totalBlockBytes":"0"}"#,
);

const TAG_METRICS: &str = r#""metrics":{"totalBlocks":0,"completedJobs":1,"totalJobs":1,"inspectedBytes":"0","totalBlockBytes":"0"}"#;

#[test]
fn numbers_stay_in_the_range_of_their_fields() {
    let span = SpanMatch { start_ns: -5, duration_ns: -7, ..SpanMatch::default() };
    let spanset = SpansetMatch { spans: vec![span], matched: u64::MAX, ..SpansetMatch::default() };
    let counts = ServiceCounts { spans: 1 << 32, errors: u64::MAX };
    let trace = TraceMatch {
        duration_ns: i64::MAX,
        start_ns: -1,
        spansets: vec![spanset],
        services: vec![("shop".into(), counts)],
        ..TraceMatch::default()
    };
    let metrics = Metrics {
        inspected_traces: u64::MAX,
        total_jobs: 1 << 40,
        inspected_bytes: u64::MAX,
        ..Metrics::default()
    };
    let backwards = TraceMatch { duration_ns: -1, ..TraceMatch::default() };
    let response: serde_json::Value = serde_json::from_slice(&search(&[trace, backwards], &metrics)).unwrap();
    let found = &response["traces"][0];
    let span = &found["spanSet"]["spans"][0];
    for number in [
        &found["durationMs"],
        &found["spanSet"]["matched"],
        &found["serviceStats"]["shop"]["spanCount"],
        &found["serviceStats"]["shop"]["errorCount"],
        &response["metrics"]["inspectedTraces"],
        &response["metrics"]["totalJobs"],
    ] {
        assert_eq!(*number, u32::MAX, "{response}");
    }
    for number in [&found["startTimeUnixNano"], &span["startTimeUnixNano"], &span["durationNanos"]] {
        assert_eq!(*number, "0", "{response}");
    }
    assert_eq!(response["traces"][1]["durationMs"], 0);
    assert_eq!(response["metrics"]["inspectedBytes"], u64::MAX.to_string());
}

#[test]
fn tags_and_values() {
    let metrics = Metrics { inspected_traces: 2, completed_jobs: 1, total_jobs: 1, ..Metrics::default() };
    let text = |bytes| String::from_utf8(bytes).unwrap();
    assert_eq!(text(tags(&["a", "b"], &metrics)), format!(r#"{{"tagNames":["a","b"],{TAG_METRICS}}}"#));
    assert_eq!(
        text(scoped_tags(&[("span", vec!["a".into()]), ("resource", vec![])], &metrics)),
        format!(
            r#"{{"scopes":[{{"name":"span","tags":["a"]}},{{"name":"resource","tags":[]}}],{TAG_METRICS}}}"#
        )
    );
    assert_eq!(text(tag_values(&["x"], &metrics)), format!(r#"{{"tagValues":["x"],{TAG_METRICS}}}"#));
    let value = |kind, text: &str| TagValue { kind, text: text.to_owned() };
    let values = [value("int", "5"), value("float", "1.5"), value("bool", "true"), value("string", "s")];
    assert_eq!(
        text(typed_tag_values(&values, &metrics)),
        format!(
            r#"{{"tagValues":[{{"type":"int","value":"5"}},{{"type":"float","value":"1.5"}},{{"type":"bool","value":"true"}},{{"type":"string","value":"s"}}],{TAG_METRICS}}}"#
        )
    );
}

/// The contents of the fields `number` in each of `messages`.
fn fields<'a>(messages: &[&'a [u8]], number: u32) -> Vec<&'a [u8]> {
    let mut found = Vec::new();
    for message in messages {
        let mut reader = crate::protobuf::FieldReader::new(message, "message");
        while let Some((own, value)) = reader.next_field().unwrap() {
            if own == number {
                found.push(value.bytes("field").unwrap());
            }
        }
    }
    found
}

/// Grafana reads these three messages without testing whether they are there.
#[test]
fn resource_scope_and_status_are_sent_even_if_they_are_empty() {
    let span = |id, status| Span { trace_id: [7; 16], span_id: [id; 8], status, ..Span::default() };
    let scopes = [ScopeSpans { origin: Origin::default(), spans: vec![span(1, 2), span(2, 0), span(3, 1)] }];
    let v1 = trace_proto(&scopes);
    let v2 = trace_v2_proto(&scopes, &ResponseStatus::default());
    for trace in [&v1[..], fields(&[&v2], 1)[0]] {
        let resource_spans = fields(&[trace], 1);
        let scope_spans = fields(&resource_spans, 2);
        assert_eq!(fields(&resource_spans, 1), [b""]);
        assert_eq!(fields(&scope_spans, 1), [b""]);
        assert_eq!(fields(&fields(&scope_spans, 2), 15), [&[3 << 3, 2][..], &[], &[3 << 3, 1]]);
        assert_eq!(crate::otlp::traces::proto::traces(trace).unwrap().scopes, scopes);
    }
    let json: serde_json::Value = serde_json::from_slice(&trace(&scopes)).unwrap();
    for path in ["resource", "scopeSpans/0/scope", "scopeSpans/0/spans/1/status"] {
        assert_eq!(json.pointer(&format!("/batches/0/{path}")), Some(&serde_json::json!({})), "{path}");
    }
}
