use super::*;
use crate::go_regex::GoRegex;
use crate::labels::Labels;
use std::sync::Arc;

fn passes(filter: &RecordFilter, text: &str, metadata: &[(&str, &str)]) -> bool {
    let metadata = Labels::from_pairs(metadata.iter().copied());
    filter.matches(&RowRef { ts_ns: 0, body: text.as_bytes(), metadata: metadata.as_ref() })
}

fn of_word(word: &str) -> RecordFilter {
    RecordFilter::of_words(&[word], false).unwrap()
}

fn of_field(name: &str, value: &str) -> RecordFilter {
    let mut filter = of_word(&format!("{name}:{value}"));
    filter.add_field(&FieldTerm { name, value, is_prefix: false }).unwrap();
    filter
}

#[test]
fn a_word_is_found_in_any_spelling() {
    for (word, text) in [
        ("MÜLLER", r"M\u00fcller"),
        ("müller", r"M\u00DCLLER"),
        ("Müller", r"M\\u00fcller"),
        ("Müller", r"M\xC3\xBCller"),
        ("支付", r"\u652f\u4ed8"),
        ("ok😀", r"ok\ud83d\ude00"),
        ("/api/orders", r"\/api\/orders"),
        ("<nil>", r"\u003cnil\u003e"),
        (r"C:\new", r"C:\\new"),
        (r"C:\new", r"C:\new"),
        (r#"a"b"#, r#"a\"b"#),
        ("card refused", "\x1b[1mcard\x1b[0m \x1b[31;1mrefused"),
        ("card refused", r"card\u001b[0m refused"),
    ] {
        assert!(passes(&of_word(word), text, &[]), "{word} in {text}");
    }
    assert!(!passes(&of_word("Müller"), r"M\u00f6ller", &[]));
}

#[test]
fn a_plain_word_costs_as_much_as_a_line_filter() {
    assert_eq!(of_word("10.0.0.1").text.any, [Needle::text(b"10.0.0.1")]);
    let expected = Needle::Regex(Arc::new(GoRegex::new("(?i)order-7f3a").unwrap()));
    assert_eq!(of_word("order-7f3a").text.any, [expected]);
}

#[test]
fn the_description_of_the_process_is_found_only_by_name() {
    let process = [("process_command_args", "-XX:+HeapDumpOnOutOfMemoryError"), ("process_pid", "41")];
    assert!(!passes(&of_word("error"), "placed", &process));
    assert!(passes(&of_field("process.pid", "41"), "placed", &process));
    assert!(passes(&of_word("error"), "placed", &[("process_step", "error page")]));
}

#[test]
fn a_field_is_found_in_text_and_metadata() {
    let filter = of_field("http.status", "500");
    for text in [
        "http.status:500",
        r#"{"http.status": "500"}"#,
        r#"{"http":{"client":{"port":1},"status":500}}"#,
        r#"{"log":"{\"http_status\":500}"}"#,
        "\x1b[36mhttp.status\x1b[0m=500",
    ] {
        assert!(passes(&filter, text, &[]), "{text}");
    }
    for text in [r#"{"http":{"port":500},"job":{"status":500}}"#, "http_status=5000", "xhttp_status=500"] {
        assert!(!passes(&filter, text, &[("http_status", "200"), ("size", "500")]), "{text}");
    }
    assert!(passes(&filter, "", &[("http_status", "500")]));
    assert!(passes(&of_field("level", "ERROR"), "", &[(DETECTED_LEVEL, "error")]));
    assert!(passes(&of_field("span_id", "00F067AA0BA902B7"), "", &[("span_id", "00f067aa0ba902b7")]));
}
