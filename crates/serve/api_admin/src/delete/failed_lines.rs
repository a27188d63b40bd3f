//! Detects delete requests that would remove more log lines than they appear to. A comparison lets through lines whose value is not a
//! number, and a negation lets through lines that the parser cannot read.

use api_common::error::{HttpError, HttpResult};
use query::logql::parse::ast::{Expr, LabelFilter, Stage};

const ERROR_LABEL: &str = "__error__";

/// Whether `test` holds for any comparison in `filter`.
fn has_comparison(filter: &LabelFilter, test: &dyn Fn(&LabelFilter) -> bool) -> bool {
    match filter {
        LabelFilter::And(left, right) | LabelFilter::Or(left, right) => {
            has_comparison(left, test) || has_comparison(right, test)
        }
        comparison => test(comparison),
    }
}

/// Whether `filter` passes only lines that have a certain label. Such a filter rejects lines from which the
/// parser extracted nothing.
fn needs_label(filter: &LabelFilter) -> bool {
    match filter {
        LabelFilter::And(left, right) => needs_label(left) || needs_label(right),
        LabelFilter::Or(left, right) => needs_label(left) && needs_label(right),
        LabelFilter::Text(matcher) => !matcher.matches_empty(),
        _ => false,
    }
}

fn filters(stages: &[Stage]) -> impl Iterator<Item = &LabelFilter> {
    stages.iter().filter_map(|stage| match stage {
        Stage::LabelFilter(filter) => Some(filter),
        _ => None,
    })
}

/// Rejects a LogQL `query` that selects lines which it fails to parse or compare, and has no `__error__` filter to show that this is
/// intended.
///
/// # Errors
/// 400 with both ways to decide.
pub fn check_failed_lines(query: &str) -> HttpResult<()> {
    let Ok(Expr::Log(log)) = query::logql::parse(query) else { return Ok(()) };
    let has =
        |test: &dyn Fn(&LabelFilter) -> bool| filters(&log.stages).any(|filter| has_comparison(filter, test));
    if has(&|one| matches!(one, LabelFilter::Text(matcher) if matcher.name == ERROR_LABEL)) {
        return Ok(());
    }
    let may_fail =
        |stage: &Stage| matches!(stage, Stage::Json(_) | Stage::Unpack | Stage::Logfmt { strict: true, .. });
    let parsed = log.stages.iter().position(may_fail).map(|at| &log.stages[at..]);
    let passes_unparsed = parsed.is_some_and(|stages| !filters(stages).any(needs_label));
    // Two cases select failed lines: a parser that may fail without a later filter that requires a label, and
    // any comparison that is not a text matcher, such as `status > 500`.
    if passes_unparsed || has(&|one| !matches!(one, LabelFilter::Text(_))) {
        return Err(HttpError::bad_request(format!(
            "nothing was deleted: `{query}` also selects the lines that it cannot parse or compare; end it with \
             `| {ERROR_LABEL}=\"\"` to keep them, or delete them too with --include-errors (in the API, include_errors=true)"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_that_passes_failed_lines_must_say_so() {
        let warns = |stages: &str| check_failed_lines(&format!(r#"{{app="shop"}} {stages}"#)).is_err();
        for stages in [
            "| json | status >= 500",
            "| logfmt | took > 1s",
            r#"| json | level!="error""#,
            r#"| a="b" | json"#,
        ] {
            assert!(warns(stages), "{stages}");
        }
        for stages in
            ["", r#"|= "a""#, r#"| json | user="7" or user="8""#, r#"| json | status >= 500 | __error__="""#]
        {
            assert!(!warns(stages), "{stages}");
        }
    }
}
