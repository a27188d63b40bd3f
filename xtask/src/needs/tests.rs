use super::*;

const REPORT: &str = "\
test a::one ... ignored, needs root
test a::two ... ignored, needs root
test b ... ignored, needs a miracle
test c ... ignored
";

#[test]
fn the_need_of_a_test_is_its_reason() {
    assert_eq!(need_in(REPORT, "a::two"), Ok(Need::find("root").unwrap()));
}

#[test]
fn an_unknown_or_missing_reason_fails() {
    assert!(need_in(REPORT, "b").unwrap_err().starts_with("b: unknown need \"a miracle\""));
    assert!(need_in(REPORT, "c").unwrap_err().contains("must begin with"));
}
