use super::*;
use http::{HeaderMap, HeaderValue, StatusCode, header};

/// Status, content type and text of an answer.
type Read<'a> = (u16, &'a str, &'a str);

fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
    pairs.iter().map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_str(value).unwrap())).collect()
}

#[test]
fn media_types_are_parsed_as_by_go() {
    let format = |content_type: &str| {
        let read = Protocol::Loki.read(&headers(&[("content-type", content_type)]), bytes::Bytes::new());
        read.map(|(format, _)| format.message).map_err(|error| error.message())
    };
    for ok in [
        "application/json",
        " Application/JSON ;charset=\"utf-8; x\"",
        "application/json;",
        "application/json; a=b; c=d",
    ] {
        assert_eq!(format(ok), Ok(MessageFormat::LokiJson), "{ok}");
    }
    assert_eq!(format("application/jsonx"), Ok(MessageFormat::LokiProto));
    assert_eq!(format("anything"), Ok(MessageFormat::LokiProto));
    for (wrong, why) in [
        (";;", "mime: no media type"),
        ("a b", "mime: expected slash after first token"),
        ("a/", "mime: expected token after slash"),
        ("a/b c", "mime: unexpected content after media subtype"),
        ("a/b; c", "mime: invalid media parameter"),
        ("a/b; c=\"x", "mime: invalid media parameter"),
        ("a/b; c=1; C=2", "mime: duplicate parameter name"),
    ] {
        assert_eq!(format(wrong), Err(why.to_owned()), "{wrong}");
    }
}

/// Answer as a client of `protocol` reads it: status, content type and text.
fn read(format: AnswerFormat, result: Result<PushOutcome, PushError>) -> (u16, String, String) {
    let answer = format.answer(result);
    let content_type = answer.headers.get(header::CONTENT_TYPE).map_or("", |value| value.to_str().unwrap());
    let grpc_status = answer.trailers.as_ref().unwrap_or(&answer.headers).get("grpc-status");
    let status = grpc_status.map_or(answer.status.as_str(), |code| code.to_str().unwrap());
    let text = String::from_utf8_lossy(&answer.body).into_owned();
    (status.parse().unwrap(), content_type.to_owned(), text)
}

#[test]
fn each_protocol_has_its_answers() {
    let partial = || PushOutcome {
        stored: 1,
        rejected: 2,
        error: Some(PushError::bad_request("bad")),
        ..PushOutcome::default()
    };
    let all = PushOutcome::default();
    let nothing = PushOutcome { stored: 0, ..partial() };
    let limited = PushError::new(StatusCode::TOO_MANY_REQUESTS, "slower");
    let json = headers(&[("content-type", "application/json")]);
    let grpc = headers(&[]);
    let text = "text/plain; charset=utf-8";
    let of_json = "application/json";
    let of_grpc = "application/grpc";
    let metrics = Protocol::Otlp(Signal::Sample);
    // Protocol and headers; then status, content type and body after a full and a partial success, if nothing was stored, and
    // above the rate limit.
    let table: [(Protocol, &HeaderMap, [Read<'_>; 4]); 8] = [
        (
            Protocol::Loki,
            &json,
            [(204, "", ""), (400, text, "bad\n"), (400, text, "bad\n"), (429, text, "slower\n")],
        ),
        (
            Protocol::LokiOtlp,
            &json,
            [
                (204, "", ""),
                (200, of_json, r#"{"partialSuccess":{"rejectedLogRecords":"2","errorMessage":"bad"}}"#),
                (400, "application/octet-stream", "\u{12}\u{3}bad"),
                (429, "application/octet-stream", "\u{12}\u{6}slower"),
            ],
        ),
        (
            Protocol::RemoteWrite,
            &grpc,
            [(204, "", ""), (400, text, "bad\n"), (400, text, "bad\n"), (503, text, "slower\n")],
        ),
        (
            metrics,
            &json,
            [
                (200, of_json, "{}"),
                (200, of_json, r#"{"partialSuccess":{"rejectedDataPoints":"2","errorMessage":"bad"}}"#),
                (400, of_json, r#"{"message":"bad"}"#),
                (429, of_json, r#"{"message":"slower"}"#),
            ],
        ),
        (
            Protocol::Otlp(Signal::Line),
            &grpc,
            [
                (200, "application/x-protobuf", ""),
                (200, "application/x-protobuf", "\u{a}\u{7}\u{8}\u{2}\u{12}\u{3}bad"),
                (400, "application/x-protobuf", "\u{12}\u{3}bad"),
                (429, "application/x-protobuf", "\u{12}\u{6}slower"),
            ],
        ),
        (
            Protocol::Jaeger,
            &grpc,
            [(202, "", ""), (202, "", ""), (400, text, "bad\n"), (429, text, "slower\n")],
        ),
        (
            Protocol::OtlpGrpc(Signal::Line),
            &grpc,
            [
                (0, of_grpc, "\0\0\0\0\0"),
                (0, of_grpc, "\0\0\0\0\u{9}\u{a}\u{7}\u{8}\u{2}\u{12}\u{3}bad"),
                (3, of_grpc, ""),
                (14, of_grpc, ""),
            ],
        ),
        (
            Protocol::LokiGrpc,
            &grpc,
            [(0, of_grpc, "\0\0\0\0\0"), (3, of_grpc, ""), (3, of_grpc, ""), (14, of_grpc, "")],
        ),
    ];
    for (protocol, headers, expected) in table {
        let format = AnswerFormat::new(protocol, headers);
        let results = [Ok(all.clone()), Ok(partial()), Ok(nothing.clone()), Err(limited.clone())];
        for (result, (status, content_type, body)) in results.into_iter().zip(expected) {
            let answer = read(format, result.clone());
            let expected = (status, content_type.to_owned(), body.to_owned());
            assert_eq!(answer, expected, "{protocol:?} {result:?}");
        }
    }
}

#[test]
fn an_export_without_rows_succeeds() {
    let empty = || {
        let error = PushError::new(StatusCode::UNPROCESSABLE_ENTITY, "nothing");
        Ok(PushOutcome { error: Some(error), ..PushOutcome::default() })
    };
    let of = |protocol| read(AnswerFormat::new(protocol, &HeaderMap::new()), empty()).0;
    assert_eq!(of(Protocol::Otlp(Signal::Line)), 200);
    assert_eq!(of(Protocol::OtlpGrpc(Signal::Line)), 0);
    assert_eq!(of(Protocol::LokiOtlp), 422);
}

#[test]
fn errors_may_quote_bytes_that_are_not_utf_8() {
    let error = PushError::bad_request(b"found \xc8".as_slice());
    let answer = AnswerFormat::new(Protocol::Loki, &HeaderMap::new()).refusal(error);
    assert_eq!(answer.body.as_ref(), b"found \xc8\n");
}

#[test]
fn a_long_rejection_keeps_its_start_and_its_end() {
    let text = PushError::bad_request(format!("stream {} is too long", "x".repeat(1 << 20))).message();
    assert!(text.len() < 9000 && text.starts_with("stream x") && text.ends_with("x is too long"));
}
