use super::*;

const EXCEPTIONS: &[Exception] = &[Exception { reason: "rounded", cases: &["a", "b"] }];

fn differences(cases: &[&str]) -> Vec<(String, String)> {
    cases.iter().map(|case| ((*case).to_owned(), "1 is not 2".to_owned())).collect()
}

#[test]
fn the_listed_differences_pass() {
    assert_only_exceptions_differ(&differences(&["b", "a"]), EXCEPTIONS);
}

#[test]
#[should_panic(expected = "c differs: 1 is not 2\nb does not differ; remove its exception (rounded)")]
fn a_new_difference_cannot_replace_a_fixed_one() {
    assert_only_exceptions_differ(&differences(&["a", "c"]), EXCEPTIONS);
}
