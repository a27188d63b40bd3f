use super::*;
use crate::tests::{permits, policy};
use std::hash::{BuildHasher as _, RandomState};

fn selectors(texts: &[&str]) -> Selectors {
    Selectors::new(&Vec::from_iter(texts.iter().map(ToString::to_string))).unwrap()
}

/// Selectors for `count` values of the label `name`.
fn values(name: &str, count: usize) -> Vec<String> {
    (0..count).map(|value| format!("{{{name}=\"v{value}\"}}")).collect()
}

#[test]
fn equality_and_hashes_depend_on_the_selectors_but_not_on_their_order() {
    let one = selectors(&[r#"{b="2",a="1"}"#, r#"{c="3"}"#]);
    let same = selectors(&[r#"{ c = "3" }"#, r#"{a="1", b="2", a="1"}"#, r#"{c="3"}"#]);
    assert_eq!(one.texts(), [r#"{a="1", b="2"}"#, r#"{c="3"}"#]);
    let hasher = RandomState::new();
    assert_eq!((&one, hasher.hash_one(&one)), (&same, hasher.hash_one(&same)));
    for other in [selectors(&[r#"{c="3"}"#]), Selectors::ALL] {
        assert_ne!(one, other);
        assert_ne!(hasher.hash_one(&one), hasher.hash_one(&other));
    }
}

#[test]
fn names_are_quoted_where_the_parser_needs_it() {
    for text in [r#"{a_1="x"}"#, r#"{"a.b"="x"}"#, r#"{"1a"!~"x"}"#] {
        assert_eq!(selectors(&[text]).texts(), [text]);
    }
}

#[test]
fn an_intersection_is_limited_by_the_number_of_its_combinations() {
    let of = |name, count| Selectors::parse(&values(name, count)).unwrap();
    assert_eq!(of("a", 2).intersect(&of("b", SELECTORS_MAX / 2)).unwrap().texts().len(), SELECTORS_MAX);
    let error = of("a", 17).intersect(&of("b", 16)).unwrap_err();
    assert!(error.message().contains("272 combinations"), "{error}");
    let wide = of("a", 30);
    let narrow = of("a", 20);
    assert_eq!(
        [wide.intersect(&narrow).unwrap(), narrow.intersect(&wide).unwrap()],
        [narrow.clone(), narrow]
    );
}

#[test]
fn the_limits_are_exact_and_do_not_apply_to_stored_selectors() {
    let with_matchers = |count| {
        let matchers = Vec::from_iter((0..count).map(|value| format!("a!=\"{value}\"")));
        vec![format!("{{{}}}", matchers.join(","))]
    };
    let with_bytes = |count: usize| vec![format!("{{a=\"x\"{}}}", " ".repeat(count - 7))];
    for (largest, too_large, things) in [
        (values("a", SELECTORS_MAX), values("a", SELECTORS_MAX + 1), "257 selectors"),
        (with_matchers(MATCHERS_MAX), with_matchers(MATCHERS_MAX + 1), "17 matchers"),
        (with_bytes(TEXT_BYTES_MAX), with_bytes(TEXT_BYTES_MAX + 1), "32769 bytes"),
    ] {
        Selectors::new(&largest).unwrap();
        assert!(Selectors::new(&too_large).unwrap_err().message().contains(things), "{things}");
        serde_json::from_value::<Selectors>(serde_json::json!(too_large)).unwrap();
    }
}

#[test]
fn a_selector_includes_those_whose_values_it_matches() {
    for (wide, narrow, expected) in [
        (r#"{a=~"x.*"}"#, r#"{a="xy", b="z"}"#, true),
        (r#"{a=~"x.*"}"#, r#"{a="y"}"#, false),
        (r#"{a=~"x.*"}"#, r#"{b="xy"}"#, false),
        (r#"{a=~"x.*"}"#, r#"{a!="xy"}"#, false),
        // The exclusion also tests other spellings of the label.
        (r#"{a!="y"}"#, r#"{a="x"}"#, false),
    ] {
        assert_eq!(selectors(&[wide]).includes(&selectors(&[narrow])), expected, "{wide} {narrow}");
    }
}

#[test]
fn joining_selectors_does_not_change_the_meaning_of_their_patterns() {
    let policy = policy(&[r#"{a=~"(?i)x"}"#, r#"{a="y.z"}"#, r#"{a=~"q"}"#]);
    for (value, expected) in
        [("X", true), ("y.z", true), ("q", true), ("y-z", false), ("Y.Z", false), ("Q", false)]
    {
        assert_eq!(permits(&policy, Signal::Line, &[("a", value)]), expected, "{value}");
    }
}
