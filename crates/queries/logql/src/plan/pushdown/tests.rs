use super::*;
use logql_syntax::ast::{Expr, LogExpr};

/// Stages of the pipeline `text`.
fn stages(text: &str) -> Vec<Stage> {
    let query = format!("{{app=\"x\"}} {text}");
    match logql_syntax::parse(&query) {
        Ok(Expr::Log(LogExpr { stages, .. })) => stages,
        other => panic!("{query}: {other:?}"),
    }
}

#[test]
fn line_filters_on_stored_text_are_pushed_down() {
    let pushed = |text: &str| {
        let pushdown = Pushdown::new(&stages(text)).expect("it compiles");
        (
            pushdown.predicates.len(),
            pushdown.remaining_stages.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
        )
    };
    assert_eq!(
        pushed("|= `a` | json != `b` or `c` | line_format `x` |= `d`"),
        (2, r#"| json | line_format "x" |= "d""#.to_owned())
    );
    assert_eq!(
        pushed("|~ `a` |> `a<_> bc <_>d` |= ip(`1.2.3.4`)"),
        (2, r#"|> "a<_> bc <_>d" |= ip("1.2.3.4")"#.to_owned())
    );
    assert_eq!(pushed("| decolorize |= `a` | a=`b`"), (1, r#"| decolorize | a="b""#.to_owned()));
}

#[test]
fn label_filters_after_only_filters_are_pushed_down() {
    let pushed = |text: &str| {
        let pushdown = Pushdown::new(&stages(text)).expect("it compiles");
        let label_matchers =
            pushdown.label_matchers.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        (
            label_matchers,
            pushdown.remaining_stages.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
        )
    };
    let pair = |label_matchers: &str, rest: &str| (label_matchers.to_owned(), rest.to_owned());
    assert_eq!(pushed("| a=`b` |= `x` | a!=`c`"), pair(r#"a="b", a!="c""#, ""));
    assert_eq!(pushed("| a=`b` and b=~`c` | c=`d` | b!=`e`"), pair(r#"a="b", b=~"c", b!="e""#, r#"| c="d""#));
    assert_eq!(pushed("| a=`b` or b=`c` | a>5"), pair("", r#"| ( a="b" or b="c" ) | a>5"#));
    assert_eq!(pushed("| json | a=`b`"), pair("", r#"| json | a="b""#));
    assert_eq!(pushed("| __error__=`` | a_extracted=`b`"), pair("", r#"| __error__="" | a_extracted="b""#));
}

#[test]
fn values_of_parsed_fields_are_hints_while_they_come_from_the_stored_line() {
    let fields = |text: &str| {
        let fields = Pushdown::new(&stages(text)).expect("it compiles").fields;
        fields.iter().map(|field| format!("{}={}", field.name, field.value)).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(
        fields("| a=`1` | json | b=`2`, c!=`3` |= `x` | logfmt | d=`4` | e=`` | f_extracted=`5`"),
        "b=2 d=4"
    );
    assert_eq!(fields("| json | a=`1` or b=`2`"), "");
    assert_eq!(fields("| json | logfmt | drop __error__, __error_details__ | a=`1`"), "a=1");
    for stage in [
        "drop __error__, a",
        "line_format `a=1`",
        "label_format a=`1`",
        "unpack",
        "parse",
        "decolorize",
        "pattern `1<a>`",
    ] {
        assert_eq!(fields(&format!("| json | b=`2` | {stage} | logfmt | a=`1`")), "b=2");
    }
}
