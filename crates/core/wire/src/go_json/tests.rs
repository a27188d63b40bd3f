use super::*;
use proptest::prelude::*;
use std::borrow::Cow;

#[test]
fn escape_sequences_are_decoded() {
    assert_eq!(unescape(br#"a\"\\\/\b\f\n\r\t\u0041"#).unwrap().as_ref(), b"a\"\\/\x08\x0c\n\r\tA");
    assert_eq!(unescape(br"\ud83d\ude00").unwrap().as_ref(), "😀".as_bytes());
    for lone in [r"\ud83d", r"\ud83dx", r"\ude00", r"\ud83d\u0041"] {
        assert_eq!(unescape(lone.as_bytes()), None, "{lone}");
        assert!(
            String::from_utf8(unescape_lossy(lone.as_bytes()).into_owned()).unwrap().starts_with('\u{fffd}')
        );
    }
    assert!(matches!(unescape(b"plain"), Some(Cow::Borrowed(b"plain"))));
}

#[test]
fn whole_values_are_skipped() {
    for (text, kind) in [
        (r#" {"a":[1,{"b":null},"x\"y"],"c":{}} "#, ValueKind::Object),
        ("[[],[true,false]]", ValueKind::Array),
        ("-1.5e+3", ValueKind::Number),
        ("\"\\u00e9\"", ValueKind::String),
        ("null", ValueKind::Null),
        ("false", ValueKind::Bool),
    ] {
        let mut reader = Reader::new(text.as_bytes());
        assert_eq!(reader.raw(), Ok((kind, text.trim().as_bytes())), "{text}");
        assert_eq!(reader.next_token(), 0, "{text}");
    }
    for text in [
        "",
        "tru",
        "nul",
        "01",
        "1.",
        "-",
        ".5",
        "[1",
        "[1 2]",
        "{\"a\"}",
        "{a:1}",
        "\"\\x\"",
        "\"\\u12g4\"",
        "\"\n\"",
        "]",
    ] {
        assert!(Reader::new(text.as_bytes()).skip().is_err(), "{text}");
    }
}

#[test]
fn nesting_is_limited() {
    let deep = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    assert!(Reader::new(deep(9_000).as_bytes()).skip().is_ok());
    let error = Reader::new(deep(20_000).as_bytes()).skip().unwrap_err();
    assert!(error.to_string().starts_with("skip: exceeded max depth"));
}

proptest! {
    /// Accepts the same input as serde_json. The characters leave out numbers that are too large for a float, on which the
    /// two differ.
    #[test]
    fn accepts_the_same_input_as_serde(text in "[{}\\[\\]\":,a1-9e.ntrufls \\\\-]{0,12}") {
        let mut reader = Reader::new(text.as_bytes());
        let is_valid = reader.skip().is_ok() && reader.next_token() == 0;
        prop_assert_eq!(is_valid, serde_json::from_str::<serde_json::Value>(&text).is_ok(), "{}", text);
    }
}
