//! The parts of a delete query that a store can evaluate. They let the store skip most pages, so the full query runs on few rows.

use logql::plan::pushdown::{Pushdown, needle};
use logql_syntax::ast::{LineOp, Stage};
use model::deletion::DeletionPrefilter;
use model::{FieldValue, LineFilter, MatchOp, Matcher, Predicate};
use traceql::SpanFilter;

/// Matches JSON and logfmt escapes that may encode a character that needs no escaping.
const NEEDLESS_ESCAPE: &str = r#"\\[^"\\/bfnrt]"#;

pub(super) fn of_spans(filter: &SpanFilter) -> Vec<DeletionPrefilter> {
    let prefilters = filter.prefilters().iter();
    prefilters
        .map(|one| DeletionPrefilter { matchers: one.matchers.clone(), predicates: one.predicates.clone() })
        .collect()
}

/// Returns alternative prefilters for a log pipeline. Every line that the pipeline selects passes at least
/// one of them. For example, a label filter gives one alternative for a stream label and one for structured
/// metadata.
pub(super) fn of_lines(stages: &[Stage]) -> Vec<DeletionPrefilter> {
    let Ok(Pushdown { predicates, label_matchers, fields, .. }) = Pushdown::new(stages) else {
        return vec![DeletionPrefilter::default()];
    };
    let with = |matchers: Vec<Matcher>, predicate: Option<Predicate>| DeletionPrefilter {
        matchers,
        predicates: predicates.iter().cloned().chain(predicate).collect(),
    };
    let in_labels = |matcher: Matcher| {
        vec![with(vec![matcher.clone()], None), with(Vec::new(), Some(Predicate::Metadata(matcher)))]
    };
    if let Some(matcher) = label_matchers.into_iter().find(|one| !one.matches_empty() && !one.is_hint()) {
        return in_labels(matcher);
    }
    // The filter after a parser also sees the labels of the stream and the structured metadata.
    let in_any_place = |field: &FieldValue| {
        let mut places = in_labels(Matcher::new(&field.name, MatchOp::Equal, &field.value).ok()?);
        places.push(with(Vec::new(), Some(in_text(&field.value)?)));
        Some(places)
    };
    fields.iter().find_map(in_any_place).unwrap_or_else(|| vec![with(Vec::new(), None)])
}

/// Returns a predicate that passes every JSON or logfmt line that has a field with `value`. Returns `None` if the value has characters that
/// parsers change or that are usually escaped.
fn in_text(value: &str) -> Option<Predicate> {
    if !value.chars().all(|c| c.is_ascii_alphanumeric() || "_-.:@+".contains(c)) {
        return None;
    }
    // A quote, a space or punctuation stands on each side of a value.
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let [before, after] =
        [value.starts_with(is_word), value.ends_with(is_word)].map(|is| if is { r"\b" } else { "" });
    let literal = format!("{before}{}{after}", value.replace('.', r"\.").replace('+', r"\+"));
    let any = [literal.as_str(), NEEDLESS_ESCAPE].into_iter().map(|regex| needle(LineOp::Regex, regex).ok());
    Some(Predicate::Line(LineFilter { negated: false, any: any.collect::<Option<_>>()? }))
}
