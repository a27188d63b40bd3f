//! Checks of a query against the limits of its tenant. Their error texts are Loki's, because clients know
//! them.

use super::RangeQuery;
use super::result_stages::ResultStages;
use crate::plan::{Leaf, MetricPlan, Plan};
use base::fnv32::fnv1;
use base::unit::{Period, go_duration_text};
use base::{Error, ErrorKind, ErrorReason, Result};
use limits::BlockedQuery;
use limits::Limits;
use logql_syntax::ast::Stage;
use model::{Matcher, TimeRange};
use query_shared::syntax::byte_size;

/// Maximum number of steps in a range query.
const STEPS_MAX: i64 = 11_000;

/// Rejects a range query whose step is not positive or that has too many steps.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn check_steps(start_ns: i64, end_ns: i64, step_ns: i64) -> Result<()> {
    if step_ns <= 0 {
        return Err(Error::invalid(
            "zero or negative query resolution step widths are not accepted. Try a positive integer",
        ));
    }
    if end_ns.saturating_sub(start_ns) / step_ns > STEPS_MAX {
        return Err(Error::invalid(
            "exceeded maximum resolution of 11,000 points per time series. \
             Try increasing the value of the step parameter",
        ));
    }
    Ok(())
}

/// Rejects a time range longer than `max_query_length`.
///
/// # Errors
/// [`base::ErrorKind::Limit`].
pub fn check_length(limits: &Limits, start_ns: i64, end_ns: i64) -> Result<()> {
    let limit = limits.max_query_length;
    let length_ns = end_ns.saturating_sub(start_ns);
    if limit.is_zero() || length_ns <= limit.ns() {
        return Ok(());
    }
    Err(Error::limit(format!(
        "the query time range exceeds the limit (query length: {}, limit: {})",
        go_duration_text(length_ns),
        limit.prometheus_text()
    )))
}

/// Rejects a cursor if the query selects or orders lines by anything other than time, because the next page
/// could then not resume from a timestamp.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub(super) fn check_cursor(query: &RangeQuery, result_stages: &ResultStages) -> Result<()> {
    let obstacle = match query.interval_ns > 0 {
        true => "an interval",
        false if result_stages.is_empty() => return Ok(()),
        false => "distinct or sort by",
    };
    match query.cursor {
        None => Ok(()),
        Some(_) => Err(Error::invalid(format!("a query with {obstacle} cannot be read with a cursor"))),
    }
}

/// Moves `start_ns` to the oldest time that `max_query_lookback` allows. `None` if the whole range is older.
pub fn clip_to_lookback(limits: &Limits, start_ns: i64, end_ns: i64, now_ns: i64) -> Option<i64> {
    if limits.max_query_lookback.is_zero() {
        return Some(start_ns);
    }
    let oldest_ns = now_ns.saturating_sub(limits.max_query_lookback.ns());
    (end_ns >= oldest_ns).then(|| start_ns.max(oldest_ns))
}

/// Rejects a log query for more lines than `max_entries_limit_per_query`.
///
/// # Errors
/// [`base::ErrorKind::Limit`].
pub fn check_line_limit(limits: &Limits, requested: usize) -> Result<()> {
    let limit = limits.max_entries_limit_per_query;
    if limit == 0 || requested <= limit {
        return Ok(());
    }
    Err(Error::limit(format!(
        "max entries limit per query exceeded, limit > max_entries_limit_per_query ({requested} > {limit})"
    )))
}

/// Rejects a selector with too many or too few matchers, or without a matcher on a required label.
///
/// # Errors
/// [`base::ErrorKind::Limit`].
pub fn check_matchers(limits: &Limits, matchers: &[Matcher]) -> Result<()> {
    let limit = limits.max_streams_matchers_per_query;
    let count = matchers.len();
    if count > limit {
        return Err(Error::limit(format!(
            "max streams matchers per query exceeded, matchers-count > limit ({count} > {limit})"
        )));
    }
    let present: Vec<&str> = matchers.iter().map(|matcher| matcher.name.as_str()).collect();
    let missing: Vec<&str> =
        limits.required_labels.iter().map(String::as_str).filter(|name| !present.contains(name)).collect();
    if !missing.is_empty() {
        return Err(Error::limit(format!(
            "stream selector is missing required matchers [{}], labels present in the query were [{}]",
            missing.join(", "),
            present.join(", ")
        )));
    }
    if count < limits.minimum_labels_number {
        return Err(Error::limit(format!(
            "stream selector has less label matchers than required: \
             (present: [{}], number_present: {count}, required_number_label_matchers: {})",
            present.join(", "),
            limits.minimum_labels_number
        )));
    }
    Ok(())
}

/// Rejects a `[range]` that, together with the ranges of enclosing subqueries, is longer than `max_query_range`. Loki splits the ranges of
/// some instant queries by `split_queries_by_interval` and checks each part, so long ranges are accepted in those queries.
///
/// # Errors
/// [`base::ErrorKind::Limit`].
pub fn check_ranges(limits: &Limits, plan: &MetricPlan, is_instant: bool) -> Result<()> {
    let limit = limits.max_query_range;
    if limit.is_zero() {
        return Ok(());
    }
    for leaf in &plan.leaves {
        let range_ns = if is_instant && splits_range(limits, plan, leaf) {
            limits.split_queries_by_interval.ns()
        } else {
            leaf.range.range_ns
        };
        let range_ns =
            leaf.subqueries.iter().fold(range_ns, |sum, window| sum.saturating_add(window.range_ns));
        if range_ns > limit.ns() {
            return Err(Error::limit(format!(
                "[interval] value exceeds limit: [{}] > [{}]",
                Period(range_ns).prometheus_text(),
                limit.prometheus_text()
            )));
        }
    }
    Ok(())
}

/// Whether Loki splits the range of `leaf` in an instant query.
pub fn splits_range(limits: &Limits, plan: &MetricPlan, leaf: &Leaf) -> bool {
    let split_ns = limits.split_queries_by_interval.ns();
    plan.is_splittable && split_ns > 0 && leaf.range.range_ns > split_ns
}

/// Rejects queries that match a rule in `blocked_queries`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`].
pub fn check_blocked(limits: &Limits, query: &str, plan: &Plan) -> Result<()> {
    if limits.blocked_queries.iter().any(|rule| is_blocked(rule, query, query_type(plan))) {
        return Err(Error::invalid("query blocked by policy"));
    }
    Ok(())
}

fn is_blocked(rule: &BlockedQuery, query: &str, query_type: &str) -> bool {
    let matches = if rule.hash != 0 {
        rule.hash == fnv1(query.bytes())
    } else if rule.pattern.is_empty() || rule.pattern.trim() == query.trim() {
        true
    } else {
        // A pattern that does not compile blocks nothing.
        rule.regex && regex::Regex::new(&rule.pattern).is_ok_and(|regex| regex.is_match(query))
    };
    matches && (rule.types.is_empty() || rule.types.iter().any(|blocked| blocked == query_type))
}

/// Type of a query in `blocked_queries`: `metric`, `filter` (a log query that can drop lines) or `limited`
/// (one that returns all lines of its streams).
pub fn query_type(plan: &Plan) -> &'static str {
    match plan {
        Plan::Metric(_) | Plan::Table(_) => "metric",
        Plan::Log(log) if log.stages.iter().any(can_filter) => "filter",
        Plan::Log(_) => "limited",
    }
}

fn can_filter(stage: &Stage) -> bool {
    stage.properties().can_drop_lines && !stage.is_result_stage()
}

/// Error of a metric query with more series than `max_query_series`.
pub fn too_many_series(limit: usize) -> Error {
    Error::limit(format!(
        "maximum number of series ({limit}) reached for a single query; consider reducing query cardinality by \
         adding more specific stream selectors, reducing the time range, or aggregating results with functions \
         like sum(), count() or topk()"
    )).with_reason(ErrorReason::TooManySeries)
}

/// Whether `error` may mean that the query ran out of memory. Stores and joins word that error differently, so every limit error counts
/// except the series and bytes-read limits. The remaining limits are checked before the first attempt.
pub(super) fn may_lack_memory(error: &Error) -> bool {
    let is_other_limit =
        matches!(error.reason(), Some(ErrorReason::TooManySeries | ErrorReason::TooManyBytes));
    error.kind() == ErrorKind::Limit && !is_other_limit
}

/// Rejects a query that would read more bytes than `max_query_bytes_read`.
///
/// # Errors
/// [`base::ErrorKind::Limit`].
pub fn check_bytes_to_read(limits: &Limits, bytes: u64) -> Result<()> {
    let limit = limits.max_query_bytes_read.0;
    if limit == 0 || bytes <= limit {
        return Ok(());
    }
    Err(Error::limit(format!(
        "the query would read too many bytes (query: {}, limit: {}); consider adding more specific stream \
         selectors or reduce the time range of the query",
        byte_size::write(bytes),
        byte_size::write(limit)
    ))
    .with_reason(ErrorReason::TooManyBytes))
}

/// Number of parts into which Loki splits a query of `range`, at least 1.
pub fn split_count(limits: &Limits, range: TimeRange) -> u64 {
    let split_ns = limits.split_queries_by_interval.ns();
    if split_ns <= 0 {
        return 1;
    }
    range.length_ns().unsigned_abs().div_ceil(split_ns.unsigned_abs()).max(1)
}

/// Time range of a log query. An empty range such as `start=5&end=5` still contains its one instant.
pub fn line_range(start_ns: i64, end_ns: i64) -> TimeRange {
    TimeRange::new(start_ns, end_ns.max(start_ns.saturating_add(i64::from(start_ns == end_ns))))
}

#[cfg(test)]
mod tests;
