//! Derives requests for detail from queries and alerts.

use super::{AHEAD_MS, RANGE_MS};
use base::unit::MS_NS;
use base::{Error, Result};
use deletion::deletes::query_memory_bytes;
use logql_syntax::ast::{Expr, LabelFilter, LogExpr, Stage};
use model::log_fields::LEVEL_LABELS;
use model::{Labels, MatchOp, Matcher, TimeRange};

/// Annotation of an alert with the selector of its detail, or with `off`.
pub const ALERT_ANNOTATION: &str = "detail";

/// Maximum memory of a compiled selector. Every agent of the tenant compiles it.
const SELECTOR_MEMORY_BYTES_MAX: u64 = 1 << 20;

/// Labels of alerts that identify what fails, each with the corresponding label of log lines. The first one that an alert has is
/// used.
const ALERT_LABELS: [(&str, &str); 5] = [
    ("service_name", "service_name"),
    ("service", "service_name"),
    ("app", "app"),
    ("pod", "pod"),
    ("namespace", "namespace"),
];

/// A selector and a range in Unix milliseconds.
type Selection = (String, (i64, i64));

/// Formats a selector without its level matchers, because detail contains only debug lines, and spans have no level.
fn selector_text(matchers: &[Matcher]) -> String {
    let mut matchers = matchers.to_vec();
    matchers
        .retain(|matcher| !LEVEL_LABELS.contains(&matcher.name.as_str()) && !matcher.name.starts_with("__"));
    matchers.sort_by(|a, b| a.name.cmp(&b.name));
    if matchers.iter().all(Matcher::matches_empty) {
        // Every stream has a service, and a selector needs a matcher that rejects the empty value.
        matchers.extend(
            Matcher::new("service_name", MatchOp::NotEqual, "").ok().filter(|_| !matchers.is_empty()),
        );
    }
    LogExpr { matchers, stages: Vec::new() }.to_string()
}

/// Normalises `selector` to the form that requests store. An empty selector becomes `{}`, which selects all
/// streams. This compiles its regular expressions, so call it inside [`deletion::deletes::compile_in_turn`].
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a text that is no selector, [`base::ErrorKind::Limit`] for one that takes too much memory.
pub fn canonical(selector: &str) -> Result<String> {
    let bytes = query_memory_bytes(selector)?;
    if bytes > SELECTOR_MEMORY_BYTES_MAX {
        return Err(Error::limit(format!(
            "the selector would take {bytes} bytes of memory with its compiled regular expressions, but the limit for \
             detail is {SELECTOR_MEMORY_BYTES_MAX}; use fewer or simpler expressions"
        )));
    }
    match selector.trim() {
        "" | "{}" => Ok("{}".to_owned()),
        selector => Ok(selector_text(&logql_syntax::parse_selector(selector)?)),
    }
}

/// Whether a matcher explicitly selects the debug or trace level. A matcher that accepts all levels, or only excludes others, does not.
fn names_debug(matcher: &Matcher) -> bool {
    let value = matcher.value.to_lowercase();
    LEVEL_LABELS.contains(&matcher.name.as_str())
        && !matcher.matches_empty()
        && ["debug", "trace"].iter().any(|level| value.contains(level))
}

fn filter_names_debug(filter: &LabelFilter) -> bool {
    match filter {
        LabelFilter::Text(matcher) => names_debug(matcher),
        LabelFilter::And(left, right) | LabelFilter::Or(left, right) => {
            filter_names_debug(left) || filter_names_debug(right)
        }
        _ => false,
    }
}

/// If a log or table query explicitly selects debug lines by level, returns its selector and the last ten minutes of its range. Returns
/// `None` for any other query.
pub fn for_query(query: &str, range: TimeRange, now_ns: i64) -> Option<Selection> {
    // Most queries need no second parsing.
    if !query.contains("level") && !query.contains("severity") {
        return None;
    }
    let log = match logql_syntax::parse(query).ok()? {
        Expr::Log(log) => log,
        Expr::Table(table) => table.log,
        Expr::Metric(_) => return None,
    };
    let is_asking = |stage: &Stage| matches!(stage, Stage::LabelFilter(filter) if filter_names_debug(filter));
    if !log.matchers.iter().any(names_debug) && !log.stages.iter().any(is_asking) {
        return None;
    }
    let now_ms = now_ns / MS_NS;
    let end_ms = range.end_ns / MS_NS;
    // A query that ends at about the present is likely to be repeated, so extend the range into the future.
    let end_ms = if end_ms > now_ms - AHEAD_MS / 2 { now_ms + AHEAD_MS } else { end_ms };
    Some((selector_text(&log.matchers), ((range.start_ns / MS_NS).max(end_ms - RANGE_MS), end_ms)))
}

/// The ten minutes around the time at which an alert began to fire. `annotation` is its [`ALERT_ANNOTATION`].
pub fn for_alert(labels: &Labels, annotation: Option<&str>, starts_ns: i64) -> Option<Selection> {
    let selector = match annotation.map(str::trim) {
        Some("off") => return None,
        Some(selector) => selector.to_owned(),
        None => {
            let matcher = |(own, of_lines): &(&str, &str)| {
                Matcher::new(of_lines, MatchOp::Equal, labels.get(own)?).ok()
            };
            selector_text(ALERT_LABELS.iter().find_map(matcher).as_slice())
        }
    };
    let end_ms = starts_ns / MS_NS + AHEAD_MS;
    Some((selector, (end_ms - RANGE_MS, end_ms)))
}
