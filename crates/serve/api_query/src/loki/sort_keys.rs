//! Explains a `sort by` that has no effect, because the lines lack its label.

use model::{ResultLine, ResultStream};
use query::logql::parse::ast::{Expr, Stage};

/// Returns one warning for each label of the `sort by` in `query` that none of the lines in `streams` has.
/// Lines without the label are sorted last. So if no returned line has the first sort label, then no matching
/// line has it.
pub fn warnings(query: &str, streams: &[ResultStream]) -> Vec<String> {
    let may_sort = query.as_bytes().windows(4).any(|word| word.eq_ignore_ascii_case(b"sort"));
    if streams.is_empty() || !may_sort {
        return Vec::new();
    }
    let Ok(Expr::Log(log)) = query::logql::parse(query) else { return Vec::new() };
    let Some(Stage::Sort(keys)) = log.stages.iter().find(|stage| matches!(stage, Stage::Sort(_))) else {
        return Vec::new();
    };
    let is_present = |name: &str| {
        let is_set = |value: Option<&str>| value.is_some_and(|value| !value.is_empty());
        let has_label = |line: &ResultLine| is_set(line.parsed.get(name)) || is_set(line.metadata.get(name));
        streams.iter().any(|stream| is_set(stream.labels.get(name)) || stream.lines.iter().any(has_label))
    };
    let warning = |name: &str| {
        format!(
            "the lines are not sorted by {name}, because none of them has that label; if it is a field of their text, add a \
             parser such as json or logfmt before the sort"
        )
    };
    keys.iter().map(|key| key.label.as_str()).filter(|name| !is_present(name)).map(warning).collect()
}
