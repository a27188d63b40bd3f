use super::*;
use model::ResultLine;

fn stream(labels: &[(&str, &str)], texts: &[&str]) -> ResultStream {
    let line = |text: &&str| ResultLine {
        ts_ns: 0,
        text: (*text).to_owned().into(),
        metadata: Labels::default(),
        parsed: Labels::default(),
    };
    ResultStream {
        labels: Labels::from_pairs(labels.iter().copied()),
        lines: texts.iter().map(line).collect(),
    }
}

/// Text and filter for `lines`, beside a rarer message.
fn found(labels: &[(&str, &str)], lines: &[&str]) -> [String; 2] {
    most_frequent_error(&[stream(&[], &["something rare"]), stream(labels, lines)]).unwrap().into()
}

#[test]
fn messages_are_found_in_lines_of_all_forms() {
    for (line, text, constant) in [
        (r#"level=error msg="pool exhausted" pool=bank"#, "pool exhausted", "pool exhausted"),
        (r#"{"level":"error","msg":"order \"a\" has failed"}"#, r#"order "a" has failed"#, "has failed"),
        (r#"{"kind": "x", "message" : "too late"}"#, "too late", "too late"),
        (r#"GET "/" 500"#, r#"GET "/" 500"#, r#"GET "/""#),
        (r#"msg="" err="no disk""#, "no disk", "no disk"),
        (r#"msg="cannot save" err="no disk""#, "cannot save: no disk", "cannot save"),
        (r#"msg="cut off here"#, "cut off here", "cut off here"),
        ("2026-01-05 13:01:00,123 ERROR [http-7] org.shop.Stock - no disk", "no disk", "no disk"),
    ] {
        assert_eq!(found(&[], &[line, line]), [text.to_owned(), format!("|= {}", GoQuoted(constant))]);
    }
}

#[test]
fn failed_requests_without_a_message_are_found_by_their_status() {
    for line in [
        r#"192.0.2.1 - - [30/Dec/2026:21:00:00 +0000] "GET /cart HTTP/1.1" 503 12 "-" "curl/8.5.0""#,
        r#"{"request":"GET /cart HTTP/1.1","status":"503","request_time":"0.250"}"#,
    ] {
        let alone: [String; 2] = most_frequent_error(&[stream(&[], &[line, line])]).unwrap().into();
        assert_eq!(alone, ["status 503", r#"| parse | status="503""#]);
        assert_eq!(found(&[], &[line, line])[0], "something rare");
    }
    let line = r#"{"level":"error","msg":"pool exhausted","method":"GET","path":"/cart","status":503}"#;
    assert_eq!(found(&[], &[line, line])[1], r#"|= "pool exhausted""#);
}

#[test]
fn messages_that_differ_in_a_word_are_one() {
    let lines = ["anna", "ben", "carla"].map(|name| format!("there is no account for the user {name}"));
    assert_eq!(
        found(&[], &lines.each_ref().map(String::as_str))[1],
        r#"|= "there is no account for the user""#
    );
}

#[test]
fn an_exception_in_the_attributes_replaces_the_sentence_of_the_framework() {
    let attributes = [("exception_message", "certificate expired"), ("exception_type", "TlsError")];
    let expected = ["TlsError: certificate expired", r#"| exception_type="TlsError""#];
    assert_eq!(found(&attributes, &["Request failed"]), expected);
}

#[test]
fn the_filter_has_no_secret_that_all_lines_share() {
    let line = "cannot reach the database: postgres://shop:hushhushhush@db/shop";
    let [_, filter] = found(&[], &[line, line]);
    assert!(filter.contains("cannot reach the database") && !filter.contains("hush"), "{filter}");
}
