use super::*;
use proptest::prelude::*;
use serde_json::{Value, json};

/// The push as nested lists: labels, then timestamp, line and metadata of each entry.
fn to_json(push: &Push<'_>) -> Value {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let streams = push.streams().iter().map(|stream| {
        let labels: Vec<_> = stream.labels.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let entries = push.entries(stream).map(|entry| {
            let metadata: Vec<_> = entry
                .metadata
                .iter()
                .map(|(name, value)| format!("{}={}", text(name), text(value)))
                .collect();
            json!([entry.ts_ns, text(entry.line), metadata])
        });
        json!([labels, entries.collect::<Vec<_>>()])
    });
    streams.collect()
}

fn read(body: &str) -> Result<Value, String> {
    push(body.as_bytes(), None).map(|push| to_json(&push)).map_err(|error| error.to_string())
}

fn entries(value: &str) -> Result<Value, String> {
    let streams = read(&format!(r#"{{"streams":[{{"stream":{{"a":"b"}},"values":[{value}]}}]}}"#))?;
    Ok(streams[0][1].clone())
}

#[test]
fn decodes_streams_entries_and_metadata() {
    let body = r#" {"other":[1,{"x":null}],"streams":[{"stream":{"b":"2","a":"1","e":""},"more":true,
        "values":[["5","x",{"k":"v","k2":"\u00e9"}],["-6","\"q\"\ud83d\ude00"],["7","y",{},"z"]]},{}]} trailing"#;
    assert_eq!(
        read(body),
        Ok(json!([
            [["a=1", "b=2"], [[5, "x", ["k=v", "k2=é"]], [-6, "\"q\"😀", []], [7, "y", []]]],
            [[], []]
        ]))
    );
    assert_eq!(read("null"), Ok(json!([])));
    assert_eq!(read(r#"{"Streams":[{"Stream":{"a":"1"}}]}"#), Ok(json!([[[], []]])));
    assert_eq!(
        read(r#"{"streams":[{"stream":{"a":"1","a":"2"},"values":null}]}"#),
        Ok(json!([[["a=2"], []]]))
    );
    assert_eq!(entries(r#"["9"]"#), Ok(json!([[9, "", []]])));
    assert_eq!(entries("[], null"), Ok(json!([[i64::MIN, "", []]])));
}

#[test]
fn label_values_of_any_type_become_text_and_names_are_checked() {
    let labels =
        |object: &str| read(&format!(r#"{{"streams":[{{"stream":{object}}}]}}"#)).map(|v| v[0][0].clone());
    assert_eq!(
        labels(r#"{"a":5,"b":true,"c":{"d":1},"e":null}"#),
        Ok(json!(["a=5", "b=true", "c={\"d\":1}", "e=null"]))
    );
    let error = |text: &str| Err(format!("couldn't parse labels: {text}"));
    assert_eq!(
        labels(r#"{"a-b":"c","z":"1"}"#),
        error("1:3: parse error: unexpected character inside braces: '-'")
    );
    assert_eq!(
        labels(r#"{"":"c","z":"1"}"#),
        error("1:2: parse error: unexpected \"=\" in label set, expected identifier or \"}\"")
    );
    let late = r#"{"streams":[{"stream":{"a b":"c"}},{"stream":{"a":"1"},"values":[5]}]}"#;
    assert!(read(late).unwrap_err().contains("Value is array"), "labels are checked last");
}

#[test]
fn an_invalid_entry_or_stream_costs_only_itself() {
    let body = br#"{"streams":[{"stream":{"a b":"c"},"values":[["1","x"],["2","y"]]},
        {"stream":{"a":"1"},"values":[["3","x",{"k":"v","n":5}],["4","kept"],7]}]}"#;
    let push = push(body, None).unwrap();
    assert_eq!((to_json(&push), push.invalid.count), (json!([[["a=1"], [[4, "kept", []]]]]), 4));
}

#[test]
fn errors_of_the_second_pass_come_at_the_end_of_the_stream() {
    let error = |value: &str| {
        let text = entries(value).unwrap_err();
        let start = "loghttp.PushRequest.Streams: []loghttp.LogProtoStream: unmarshalerDecoder: ";
        text.split_once(start).unwrap().1.split(", error found").next().unwrap().to_owned()
    };
    for value in [
        r#"[5,"x"]"#,
        r#"["","x"]"#,
        r#"["1.5","x"]"#,
        r#"["99999999999999999999","x"]"#,
        r#"["1","\ud83d"]"#,
    ] {
        assert_eq!(error(value), VALUE_ERROR, "{value}");
    }
    assert_eq!(error("[5]"), STRING_ERROR);
    assert_eq!(error(r#"["99999999999999999999"]"#), OVERFLOW_ERROR);
    assert_eq!(error(r#"["1",5]"#), STRING_ERROR);
    assert_eq!(error(r#"["1","x",{"a":5}]"#), STRING_ERROR);
    assert_eq!(error(r#"["1","x","m"]"#), OBJECT_ERROR);
    assert_eq!(error(r#"{"ts":"1"}"#), ARRAY_ERROR);
    let body = r#"{"streams":[{"stream":{"a":"b"},"values":[[12345,"x"]]}]}"#;
    assert_eq!(
        read(body).unwrap_err(),
        "the timestamp is 12345, but must be Unix nanoseconds in quotes, such as \"1700000000000000000\". In Loki's words: \
         loghttp.PushRequest.Streams: []loghttp.LogProtoStream: unmarshalerDecoder: Value looks like \
         Number/Boolean/None, but can't find its end: ',' or '}' symbol, error found in #10 byte of \
         ...|345,\"x\"]]}]}|..., bigger context ...|eams\":[{\"stream\":{\"a\":\"b\"},\"values\":[[12345,\"x\"]]}]}|..."
    );
}

#[test]
fn errors_of_the_second_pass_name_the_value_and_the_fix() {
    for (entry, start) in [
        (
            r#"["1","x",{"count":5}]"#,
            r#"the structured metadata "count" is 5, but must be a JSON string; put it in quotes."#,
        ),
        (r#"["1","x","m"]"#, r#"the structured metadata is "m", but must be an object"#),
        (r#"["1.5","x"]"#, r#"the timestamp is "1.5", but must be Unix nanoseconds"#),
        (r#"["1",{"a":1}]"#, r#"the line is {"a":1}, but must be a JSON string"#),
        (r#"["1","\ud83d"]"#, r"the line is \ud83d, but must be text with valid escape sequences"),
        (r#"{"ts":"1"}"#, r#"an entry is {"ts":"1"}, but must be an array"#),
    ] {
        let error = entries(entry).unwrap_err();
        assert!(error.starts_with(start), "{error}");
    }
    let long = entries(&format!("\"{}\"", "x".repeat(1000))).unwrap_err();
    assert!(long.starts_with(&format!("an entry is \"{}..., but", "x".repeat(63))), "{long}");
}

#[test]
fn errors_of_the_first_pass_quote_the_input() {
    for (body, expected) in [
        (
            "[]",
            "readObjectStart: expect { or n, but found [, error found in #1 byte of ...|[]|..., bigger context ...|[]|...",
        ),
        (
            r#"{"streams":{}}"#,
            "loghttp.PushRequest.Streams: []loghttp.LogProtoStream: decode slice: expect [ or n, but found {, \
             error found in #10 byte of ...|streams\":{}}|..., bigger context ...|{\"streams\":{}}|...",
        ),
        (
            r#"{"streams":[[1,]]}"#,
            "loghttp.PushRequest.Streams: []loghttp.LogProtoStream: Skip: do not know how to skip: 93, error found \
             in #10 byte of ...|ms\":[[1,]]}|..., bigger context ...|{\"streams\":[[1,]]}|...",
        ),
        (
            r#"{"streams":[{"a":""#,
            "loghttp.PushRequest.Streams: []loghttp.LogProtoStream: readStringSlowPath: unexpected end of input, \
             error found in #10 byte of ...|:[{\"a\":\"|..., bigger context ...|{\"streams\":[{\"a\":\"|...",
        ),
    ] {
        let error = read(body).unwrap_err();
        let error_head = error.split("error found").next();
        let expected_head = expected.split("error found").next();
        assert_eq!(error_head, expected_head, "{body}");
        assert_eq!(error.split("bigger context").nth(1), expected.split("bigger context").nth(1), "{body}");
    }
    assert_eq!(push(b"", None).unwrap_err().text(), b"EOF");
    let truncated = push(br#"{"stre"#, Some(WireError::invalid("unexpected EOF"))).unwrap_err();
    assert_eq!(truncated.text(), b"loghttp.PushRequest.unexpected EOF");
    let damaged = push(br#"{"streams":[]}"#, Some(WireError::invalid("gzip: invalid checksum"))).unwrap_err();
    assert_eq!(damaged.text(), b"gzip: invalid checksum");
    let not_utf8 = push(b"\xc8{", None).unwrap_err();
    assert!(
        not_utf8
            .text()
            .starts_with(b"readObjectStart: expect { or n, but found \xc8, error found in #1 byte")
    );
}

#[test]
fn errors_quote_only_the_current_chunk() {
    let body = format!(r#"{{"pad":"{}","streams":5}}"#, "x".repeat(600));
    let error = read(&body).unwrap_err();
    let context = error.split("bigger context ...|").nth(1).unwrap();
    assert!(context.starts_with(&"x".repeat(10)) && context.ends_with(",\"streams\":5}|..."), "{context}");
}

proptest! {
    /// Encoded by serde_json, a push decodes to the same content.
    #[test]
    fn decodes_what_serde_encodes(
        streams in proptest::collection::vec((
            proptest::collection::btree_map("[a-z]{1,3}", ".{1,6}", 0..4),
            proptest::collection::vec((any::<i64>(), ".{0,12}", proptest::collection::btree_map("[a-z]{1,3}", ".{0,5}", 0..3)), 0..4),
        ), 0..4),
        pretty: bool,
    ) {
        let body = json!({"streams": streams.iter().map(|(labels, entries)| json!({
            "stream": labels,
            "values": entries.iter().map(|(ts, line, metadata)| json!([ts.to_string(), line, metadata])).collect::<Vec<_>>(),
        })).collect::<Vec<_>>()});
        let text = if pretty { serde_json::to_string_pretty(&body) } else { serde_json::to_string(&body) };
        let expected: Vec<Value> = streams.iter().map(|(labels, entries)| {
            let labels: Vec<_> = labels.iter().map(|(n, v)| format!("{n}={v}")).collect();
            let entries: Vec<_> = entries.iter().map(|(ts, line, metadata)| {
                let pairs: Vec<_> = metadata.iter().map(|(n, v)| format!("{n}={v}")).collect();
                json!([ts, line, pairs])
            }).collect();
            json!([labels, entries])
        }).collect();
        prop_assert_eq!(read(&text.unwrap()), Ok(Value::Array(expected)));
    }

    #[test]
    fn damaged_bodies_are_decoded_or_refused(at in 0usize..120, to: u8, cut in 0usize..120) {
        let mut body = br#"{"streams":[{"stream":{"a":"b\n"},"values":[["5","x\u00e9",{"k":"v"}],["6","y"]]}],"o":[1.5e3,true,null]}"#.to_vec();
        let at = at % body.len();
        body[at] = to;
        body.truncate(cut.max(1));
        let _ = push(&body, None);
        let _ = push(&body, Some(WireError::invalid("unexpected EOF")));
    }

    #[test]
    fn any_bytes_are_decoded_or_refused(body in proptest::collection::vec(any::<u8>(), 0..60), shape in "[{}\\[\\]\":,a0nt.\\\\u-]{0,40}") {
        let _ = push(&body, None);
        let _ = push(format!("{{\"streams\":[{shape}").as_bytes(), None);
    }
}

#[test]
fn empty_entries_do_not_fill_the_memory() {
    let body = |count: usize| {
        format!("{{\"streams\":[{{\"stream\":{{}},\"values\":[{}]}}]}}", vec!["[]"; count].join(","))
    };
    assert_eq!(push(body(1000).as_bytes(), None).unwrap().entry_count(), 1000);
    assert_eq!(push(body(600_000).as_bytes(), None).unwrap_err().kind(), base::ErrorKind::Limit);
}
