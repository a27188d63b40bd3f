use super::*;

fn filter(args: &[&str]) -> Result<String, String> {
    let args: Vec<String> = args.iter().map(ToString::to_string).collect();
    Parts::parse(&args, &packages::all()).map(|parts| parts.filter())
}

#[test]
fn modules_narrow_only_the_process_tests() {
    assert_eq!(filter(&[]).unwrap(), "all()");
    assert_eq!(
        filter(&["base", "trefoil/crash", "trefoil/chaos"]).unwrap(),
        "(package(=base) | package(=trefoil)) & (not binary_id(=trefoil::it) | test(/^(crash|chaos)::/))"
    );
    assert_eq!(filter(&["trefoil/crash", "trefoil"]).unwrap(), "package(=trefoil)");
}

#[test]
fn a_misspelt_part_fails() {
    for part in ["bsae", "trefoil/crahs", "base/crash", "--ignored"] {
        assert!(filter(&[part]).unwrap_err().starts_with(part));
    }
}

#[test]
fn a_selected_test_that_is_not_in_the_report_fails() {
    let cases = junit::test_cases(r#"<testcase name="a::b" classname="api::it" time="1"/>"#);
    assert_eq!(check_ran("api", &["a::b".to_owned()], &cases), Ok(()));
    assert!(check_ran("api", &["a::b".to_owned(), "a::c".to_owned()], &cases).is_err());
    assert!(check_ran("agent", &["a::b".to_owned()], &cases).is_err());
}
