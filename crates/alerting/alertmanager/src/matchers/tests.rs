use super::*;

#[test]
fn forms_of_matchers() {
    for (text, expected) in [
        ("severity=\"page\"", "{severity=\"page\"}"),
        (" severity = page ", "{severity=\"page\"}"),
        ("{b=~\"x|y, z\", a != c,}", "{a!=\"c\",b=~\"x|y, z\"}"),
        ("\"a b\"!~\"c\\\"d\"", "{a b!~\"c\\\"d\"}"),
        ("a=", "{a=\"\"}"),
        ("{}", "{}"),
        ("", "{}"),
    ] {
        assert_eq!(Matchers::parse(text).unwrap().to_string(), expected, "{text}");
    }
    for text in ["a", "=b", "a=\"b", "a=b\"c", "a=~\"(\"", "\"a=b"] {
        assert!(Matchers::parse(text).is_err(), "{text}");
    }
}

#[test]
fn a_missing_label_is_empty() {
    let labels = Labels::from_pairs([("a", "b")]);
    assert!(Matchers::parse("a=~b|c,d=\"\"").unwrap().matches(&labels));
    assert!(!Matchers::parse("a=b,d=~\".+\"").unwrap().matches(&labels));
}
