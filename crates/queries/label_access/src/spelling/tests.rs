use super::*;
use crate::tests::{permits, policy};

#[test]
fn a_label_has_the_spellings_of_each_signal_in_the_order_of_precedence() {
    for (name, lines, samples, spans) in [
        ("team", "team", "team", "team"),
        ("a_b", "a_b", "a_b", "a.b a_b"),
        ("a.b_c", "a_b_c", "a_b_c a.b_c", "a.b_c a_b_c"),
        ("resource.a-b", "a_b", "a_b a-b", "a-b a_b"),
        ("pod", "pod k8s_pod_name", "pod k8s_pod_name", "k8s.pod.name pod"),
        ("k8s.pod.name", "k8s_pod_name pod", "k8s_pod_name k8s.pod.name pod", "k8s.pod.name pod"),
    ] {
        assert_eq!(stored_names(Signal::Line, name).join(" "), lines);
        assert_eq!(stored_names(Signal::Sample, name).join(" "), samples);
        let attributes = Vec::from_iter(spans.split(' ').map(|name| format!("resource.{name}")));
        assert_eq!(stored_names(Signal::Span, name), attributes);
    }
}

#[test]
fn attributes_that_are_integers_or_booleans_are_matched_by_their_text() {
    let values = [Value::Int(7), Value::Int(-7), Value::Bool(true), Value::Bool(false)];
    for (selector, expected) in [
        (r#"{id="7"}"#, [true, false, false, false]),
        (r#"{id="-7"}"#, [false, true, false, false]),
        (r#"{id=~"shop|-7"}"#, [false, true, false, false]),
        (r#"{id=~"-7.*"}"#, [false, true, false, false]),
        (r#"{id="true"}"#, [false, false, true, false]),
        (r#"{id="false"}"#, [false, false, false, true]),
        (r#"{id=~".+"}"#, [true; 4]),
        (r#"{id!=""}"#, [true; 4]),
        (r#"{id!~"shop|"}"#, [true; 4]),
    ] {
        let policy = policy(&[selector]);
        let is_permitted = |value: &Value| {
            let (name, text) = value.to_label("resource.id");
            permits(&policy, Signal::Span, &[(&name, &text)])
        };
        assert_eq!(values.each_ref().map(is_permitted), expected, "{selector}");
    }
}

#[test]
fn a_word_needs_no_selections_for_other_types() {
    for selector in [r#"{id="shop"}"#, r#"{id=~"shop-1|bank"}"#, r#"{id=~"shop.*"}"#] {
        assert_eq!(policy(&[selector]).conditions(Signal::Span, &[]).unwrap().len(), 1, "{selector}");
    }
}

#[test]
fn an_exclusion_holds_for_dotted_names_and_both_ends_of_an_edge() {
    for (name, signal, stored) in [
        ("a_b", Signal::Sample, "a.b"),
        ("a_b", Signal::Sample, "client_a_b"),
        ("a_b", Signal::Sample, "server_a_b"),
        ("pod", Signal::Line, "k8s_pod_name"),
        ("a_b_c_d_e", Signal::Span, "resource.a.b_c.d_e"),
        ("a_b_c_d_e_f", Signal::Span, "resource.a.b.c.d.e.f"),
    ] {
        let policy = policy(&[&format!("{{{name}!=\"x\"}}")]);
        assert_eq!(
            ["x", "y"].map(|value| permits(&policy, signal, &[(stored, value)])),
            [false, true],
            "{stored}"
        );
    }
}

#[test]
fn a_label_that_is_stored_as_metadata_does_not_count_as_missing() {
    for selector in [r#"{zone!="east"}"#, r#"{zone=~"west|"}"#] {
        let policy = policy(&[selector]);
        let is_permitted = |moved| permits(&policy, Signal::Line, &[(SURPLUS_LABELS, moved)]);
        assert_eq!(
            ["zone", "a,zone,zoo", "a,ozone,zones"].map(is_permitted),
            [false, false, true],
            "{selector}"
        );
    }
}

#[test]
fn excluding_a_label_that_never_moves_takes_no_further_condition() {
    let matcher = Matcher::new("env", MatchOp::NotEqual, "prod").unwrap();
    assert_eq!(exclusion(Signal::Line, &matcher).unwrap().len(), 1);
}
