use super::*;

#[test]
fn no_part_of_a_cell_becomes_a_formula() {
    for (text, expected) in [
        ("a-b=c", "a-b=c"),
        ("-1.5", "-1.5"),
        ("-Inf", "'-Inf"),
        ("=1+1", "'=1+1"),
        (" ＠a", " '＠a"),
        ("x;=1+1", "x;'=1+1"),
        ("x\t+1", "x\t'+1"),
        ("x;\"=1", "\"x;\"\"'=1\""),
        ("x\n-1", "\"x\n'-1\""),
    ] {
        assert_eq!(cell(text, Quotes::IfNeeded), expected);
    }
    assert_eq!(cell("a", Quotes::Always), "\"a\"");
}
