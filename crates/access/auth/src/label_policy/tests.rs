use super::*;

#[test]
fn entries_are_repeated_or_joined_by_commas() {
    let values = [r#"a:%7Bx=~%22.+%22%2Cy=%22%C3%A4:1%22%7D, b:{x="2"}"#, "a:%7bx%3D%223%22%7d"];
    let parsed = parse(&values.map(str::as_bytes)).unwrap();
    let selectors = |id| &parsed[&Tenant::new(id).unwrap()].selectors;
    assert_eq!(selectors("a"), &[r#"{x=~".+",y="ä:1"}"#, r#"{x="3"}"#]);
    assert_eq!(selectors("b"), &[r#"{x="2"}"#]);
}

#[test]
fn malformed_entries_are_rejected() {
    let many = ["a:x"; ENTRIES_MAX + 1].join(",");
    let long = format!("a:{}", "x".repeat(BYTES_MAX));
    for value in [
        "",
        "a",
        "a:",
        "a:%20",
        ":x",
        "a/b:x",
        "a:%7",
        "a:%zz",
        "a:%ff",
        "a:x,",
        r#"a:{x="1",y="2"}"#,
        &many,
        &long,
    ] {
        assert!(parse(&[value.as_bytes()]).is_err(), "{value}");
    }
}

#[test]
fn the_limits_count_all_values_together() {
    let entry = b"a:x".as_slice();
    assert!(parse(&[entry; ENTRIES_MAX]).is_ok() && parse(&[entry; ENTRIES_MAX + 1]).is_err());
    let half = format!("a:{}", "x".repeat(BYTES_MAX / 2 - 2));
    assert!(parse(&[half.as_bytes(), half.as_bytes()]).is_ok());
    assert!(parse(&[half.as_bytes(), format!("{half}x").as_bytes()]).is_err());
}
