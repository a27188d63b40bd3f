use super::*;

const REPORT: &str = "\
test a::one ... ignored, needs root
test a::two ... ignored, needs root
test b ... ignored, needs a miracle
test c ... ignored
";

#[test]
fn tests_are_grouped_by_their_need() {
    let expected = [(find_need("root").unwrap(), vec!["a::one".to_owned(), "a::two".to_owned()])];
    assert_eq!(group_by_need(&["a::one", "a::two"], REPORT), Ok(expected.into()));
}

#[test]
fn an_unknown_or_missing_reason_fails() {
    assert!(group_by_need(&["b"], REPORT).unwrap_err().starts_with("b: unknown need \"a miracle\""));
    assert!(group_by_need(&["c"], REPORT).unwrap_err().contains("must begin with"));
}

#[test]
fn a_test_that_did_not_run_fails() {
    let report = "running 1 test\ntest result: ok. 1 passed; 0 failed; 0 ignored\n";
    assert_eq!(check_passed(report, 1), Ok(()));
    assert!(check_passed(report, 2).is_err());
    assert!(check_passed("", 1).is_err());
}
