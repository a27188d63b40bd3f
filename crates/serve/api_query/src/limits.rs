//! Limits of a query. Queries that read rows are checked where they are planned, in the crate `query`; the others
//! are checked here.

use api_common::error::{HttpError, HttpResult};
use api_common::tenant::Tenants;
use base::unit::go_duration_text;
use limits::{Limits, TenantLimits};
use model::TimeRange;
use model::go_regex::GoRegex;
use std::sync::Arc;

/// Cuts `range` at `max_query_lookback`.
///
/// # Errors
/// 400 when the whole range is older, or when it is longer than `max_query_length`.
pub fn clamp_range(range: TimeRange, limits: &Limits, now_ns: i64) -> HttpResult<TimeRange> {
    let lookback_ns = limits.max_query_lookback.ns();
    let oldest_ns = if lookback_ns > 0 { now_ns.saturating_sub(lookback_ns) } else { i64::MIN };
    let range = TimeRange::new(range.start_ns.max(oldest_ns), range.end_ns);
    if range.end_ns < range.start_ns {
        return Err(HttpError::bad_request(format!(
            "this data is no longer available, it is past now - max_query_lookback ({})",
            limits.max_query_lookback.prometheus_text()
        )));
    }
    let longest_ns = limits.max_query_length.ns();
    if longest_ns > 0 && range.length_ns() > longest_ns {
        return Err(HttpError::bad_request(format!(
            "the query time range exceeds the limit (query length: {}, limit: {})",
            go_duration_text(range.length_ns()),
            limits.max_query_length.prometheus_text()
        )));
    }
    Ok(range)
}

/// Checks the text of a PromQL or TraceQL query against `max_query_expression_size_bytes`, before it is parsed.
///
/// # Errors
/// 400 for a longer text.
pub fn check_expression_size(text: &str, limits: &Limits) -> HttpResult<()> {
    let limit_bytes = limits.max_query_expression_size_bytes.0;
    if limit_bytes == 0 || text.len() as u64 <= limit_bytes {
        return Ok(());
    }
    Err(HttpError::bad_request(format!(
        "the query has {} bytes, more than max_query_expression_size_bytes ({limit_bytes}); shorten it, or raise the limit",
        text.len()
    )))
}

/// Checks a PromQL query against those rules of `blocked_queries` that Mimir also supports: the ones with a
/// pattern but no types or hash. `given` is the query as it was sent, and `formatted` its canonical form, so
/// that different spacing or quoting cannot bypass a rule.
///
/// # Errors
/// 400 if a pattern matches the whole query.
pub fn check_blocked_promql(
    given: &str,
    formatted: &dyn std::fmt::Display,
    limits: &Limits,
) -> HttpResult<()> {
    let texts = std::cell::LazyCell::new(|| [given.trim().to_owned(), formatted.to_string()]);
    for rule in limits.blocked_queries.iter().filter(|rule| rule.types.is_empty() && rule.hash == 0) {
        let pattern = rule.pattern.trim();
        let matches = if rule.regex {
            GoRegex::anchored(pattern)
                .is_ok_and(|regex| texts.iter().any(|text| regex.is_match(text.as_bytes())))
        } else {
            query::promql::parse(pattern).is_ok_and(|expr| texts.contains(&expr.to_string()))
        };
        if matches || texts.iter().any(|text| text == pattern) {
            return Err(HttpError::bad_request(
                "query blocked by policy: it matches a pattern in blocked_queries",
            ));
        }
    }
    Ok(())
}

/// The limits for a query across `tenants`. Each limit takes its strictest value, as the crate `limits` defines it.
pub fn strictest(limits_of: &TenantLimits, tenants: &Tenants) -> Arc<Limits> {
    let mut all = tenants.all().iter().map(|tenant| limits_of(tenant));
    // `Tenants` is never empty.
    let first = all.next().unwrap_or_default();
    all.fold(first, |strictest, other| Arc::new(strictest.combined(&other)))
}

#[cfg(test)]
mod tests;
