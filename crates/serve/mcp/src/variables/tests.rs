use super::*;

#[test]
fn variables_are_expanded_outside_of_strings_and_comments() {
    let length_ns = |variable| if variable == Variable::Interval { 1500 * MS_NS } else { 240_000 * MS_NS };
    for (text, expected) in [
        ("rate(a[$__rate_interval]) / ${__interval_ms}", "rate(a[240s]) / 1500"),
        (
            "a[$__auto] b[${__rate_interval_ms}ms] $__intervals ${__interval $",
            "a[1500ms] b[240000ms] $__intervals ${__interval $",
        ),
        (r#"a{b="é\"$__interval", c=`\`}[$__interval]"#, r#"a{b="é\"$__interval", c=`\`}[1500ms]"#),
        ("# it's $__interval\na[$__interval]", "# it's $__interval\na[1500ms]"),
    ] {
        assert_eq!(expand(text, length_ns), expected);
        assert_eq!(with_placeholders(text).len(), text.len());
    }
}
