//! The regular expressions of a query have a total bound in every language.

use query::{logql, promql, traceql};

#[test]
fn many_large_expressions_are_refused() {
    let filters = format!("{{app=`shop`}}{}", r" !~ `\pL{100}`".repeat(130));
    // This one is refused before it is compiled.
    let large = r"\pL{1000}\pL{1000}";
    let errors = [
        logql::parse(&filters).err(),
        logql::parse(&format!("{{app=~`{large}`}}")).err(),
        promql::parse(&format!("up{{app=~`{large}`}}")).err(),
        promql::parse_selector(&format!("up{{app=~`{large}`}}")).err(),
        traceql::parse(&format!("{{ name =~ `{large}` }}")).err(),
    ];
    for error in errors {
        let error = error.unwrap();
        assert!(error.message().starts_with("the regular expressions would take"), "{error}");
    }
}
