use super::*;
use serde_json::{Value, json};

fn description(text: &str, metadata: &[(&str, &str)]) -> Value {
    let line = ResultLine {
        ts_ns: 1,
        text: text.as_bytes().to_vec().into(),
        metadata: Labels::from_pairs(metadata.iter().copied()),
        parsed: Labels::default(),
    };
    serde_json::from_slice(&describe(&Labels::default(), &line)).unwrap()
}

/// The message, or else the line, and the listed fields.
fn row(text: &str) -> String {
    let description = description(text, &[]);
    let listed = description["fields"].as_array().unwrap().iter().filter(|field| field["isListed"] == true);
    let pairs = listed
        .map(|field| format!(" {}={}", field["name"].as_str().unwrap(), field["value"].as_str().unwrap()));
    format!("{} |{}", description["message"].as_str().unwrap_or(text), String::from_iter(pairs))
}

#[test]
fn a_row_shows_each_value_once() {
    for (text, expected) in [
        (
            r#"{"ts":1,"level":"info","msg":"paid","date":"soon","a":{"b-c":1.50}}"#,
            "paid | date=soon a_b_c=1.50",
        ),
        (
            r#"{"req":{"method":"GET","url":"/a/7"},"res":{"statusCode":200}}"#,
            " | req_method=GET req_url=/a/7 res_statusCode=200",
        ),
        (r#"level=info msg="a \"b\"" took=1.5ms"#, r#"a "b" | took=1.5ms"#),
        ("level=info cart 7 saved", "level=info cart 7 saved |"),
        ("retry 3 of order=7", "retry 3 of order=7 |"),
        ("WARNING:shop.cart:slow order=7\n  at pay", "slow order=7\n  at pay | logger=shop.cart"),
        ("2027-01-04 09:02:08,123 shop INFO paid", "2027-01-04 09:02:08,123 shop INFO paid |"),
        (
            r#"192.0.2.1 - - [04/Jan/2027:09:01:45 +0000] "GET /a/7 HTTP/1.1" 503 12 "-" "curl" 0.250"#,
            "GET /a/7 503 | duration_s=0.250 client=192.0.2.1 bytes=12 user_agent=curl",
        ),
    ] {
        assert_eq!(row(text), expected);
    }
}

#[test]
fn the_level_is_the_stored_one() {
    assert_eq!(description("ERROR: no", &[("level", "WARNING")])["level"], "warn");
    assert_eq!(description("ERROR: no", &[("detected_level", "unknown")])["level"], Value::Null);
}

#[test]
fn ids_are_found_in_metadata_in_fields_and_in_the_text() {
    let trace = "a".repeat(32);
    let span = "c".repeat(16);
    let ids = |description: &Value| json!([description["traceId"], description["spanId"]]);
    let of_metadata =
        description("paid", &[("order", "7"), ("span_id", span.as_str()), ("trace_id", trace.as_str())]);
    assert_eq!(ids(&of_metadata), json!([trace, span]));
    assert_eq!(of_metadata["unlistedMetadata"], json!(["trace_id", "span_id"]));
    for text in [
        format!(r#"{{"otelTraceID":"{trace}","otelSpanID":"{span}"}}"#),
        format!("traceparent: 00-{trace}-{span}-01"),
        format!("[main] [{trace}-{span}] ok"),
        format!("[TraceId: {trace}] [span_id={span}]"),
        format!("TraceId: {trace}, SpanId: {span}"),
    ] {
        assert_eq!(ids(&description(&text, &[])), json!([trace, span]), "{text}");
    }
    for text in [format!("checksum [{trace}]"), format!("trace_id={}", "0".repeat(32))] {
        assert_eq!(description(&text, &[])["traceId"], Value::Null, "{text}");
    }
}
