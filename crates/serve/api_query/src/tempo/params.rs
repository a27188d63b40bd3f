//! Parameters of Tempo's API. Times are Unix seconds, Unix nanoseconds or RFC 3339. An end in whole seconds includes that
//! second.

use crate::QueryRequest;
use api_common::error::{HttpError, HttpResult};
use api_common::params::timestamp_ns;
use base::unit::{HOUR_NS, Period, SECOND_NS, go_duration_text};
use limits::Limits;
use model::TimeRange;

/// Length of a range without `start`, in nanoseconds.
pub const SINCE_DEFAULT_NS: i64 = HOUR_NS;

/// The time in the parameter `name`; `None` without one.
pub fn time(request: &QueryRequest, name: &str) -> HttpResult<Option<i64>> {
    let text = request.params.get(name);
    // Clients of Tempo send 0 for an unknown time.
    if text.is_empty() || text == "0" {
        return Ok(None);
    }
    let error = |error: base::Error| HttpError::bad_request(format!("could not parse {name:?}: {error}"));
    timestamp_ns(text, 0).map(Some).map_err(error)
}

/// Parses the `start` and `end` parameters; `None` if both are missing.
pub fn range(request: &QueryRequest) -> HttpResult<Option<TimeRange>> {
    let start_ns = time(request, "start")?;
    let end_ns = time(request, "end")?;
    if start_ns.is_none() && end_ns.is_none() {
        return Ok(None);
    }
    let end_ns = end_ns.unwrap_or(request.now_ns);
    let start_ns = start_ns.unwrap_or(end_ns.saturating_sub(SINCE_DEFAULT_NS));
    if start_ns > end_ns {
        let text = format!("start ({start_ns} ns) lies after end ({end_ns} ns)");
        return Err(HttpError::bad_request(text));
    }
    let included_ns = if end_ns % SECOND_NS == 0 { SECOND_NS } else { 1 };
    Ok(Some(TimeRange::new(start_ns, end_ns.saturating_add(included_ns))))
}

/// The range of a search, within the limits of the tenant.
pub fn search_range(request: &QueryRequest) -> HttpResult<TimeRange> {
    let limits = request.limits();
    let range = match range(request)? {
        Some(range) => range,
        // Extend one second into the future, because other hosts' clocks may be ahead.
        None => TimeRange::new(
            request.now_ns.saturating_sub(SINCE_DEFAULT_NS),
            request.now_ns.saturating_add(SECOND_NS),
        ),
    };
    // The second that was added at the end does not count against the limit.
    let requested = TimeRange::new(range.start_ns, range.end_ns.saturating_sub(SECOND_NS));
    check_length(requested, limits.max_search_duration, "max_search_duration")?;
    Ok(apply_lookback(range, &limits, request.now_ns))
}

/// Checks `range` against the limit called `name`; 0 means no limit.
///
/// # Errors
/// 400 for a longer range.
pub fn check_length(range: TimeRange, length_max: Period, name: &str) -> HttpResult<()> {
    if length_max.is_zero() || range.length_ns() <= length_max.ns() {
        return Ok(());
    }
    Err(HttpError::bad_request(format!(
        "the range from start to end is {} long, longer than {name} ({}); choose a shorter one",
        go_duration_text(range.length_ns()),
        length_max.prometheus_text()
    )))
}

/// Cuts `range` at `max_query_lookback`.
pub fn apply_lookback(range: TimeRange, limits: &Limits, now_ns: i64) -> TimeRange {
    let lookback_ns = limits.max_query_lookback.ns();
    let oldest_ns = if lookback_ns > 0 { now_ns.saturating_sub(lookback_ns) } else { i64::MIN };
    TimeRange::new(range.start_ns.max(oldest_ns), range.end_ns)
}

/// The whole number in the parameter `name`; `default` without one.
///
/// # Errors
/// 400 for an invalid number, or one above `max`.
pub fn number(request: &QueryRequest, name: &str, default: usize, max: usize) -> HttpResult<usize> {
    let text = request.params.get(name);
    if text.is_empty() {
        return Ok(default);
    }
    match text.parse::<usize>() {
        Ok(number) if number <= max => Ok(number),
        Ok(number) => Err(HttpError::bad_request(format!("{name} is {number}, the most is {max}"))),
        Err(_) => Err(HttpError::bad_request(format!("{name} must be a whole number, not {text:?}"))),
    }
}

/// Parses the parameter `name` as a boolean, in the spellings that Go accepts. The default is false.
///
/// # Errors
/// 400 for any other value.
pub fn boolean(request: &QueryRequest, name: &str) -> HttpResult<bool> {
    match request.params.get(name) {
        "1" | "t" | "T" | "true" | "TRUE" | "True" => Ok(true),
        "" | "0" | "f" | "F" | "false" | "FALSE" | "False" => Ok(false),
        other => Err(HttpError::bad_request(format!("{name} must be true or false, not {other:?}"))),
    }
}

/// Reads the parameter `name` as a tree depth, where -1 means all levels; `default` if it is missing.
///
/// # Errors
/// 400 for an invalid number.
pub fn levels(request: &QueryRequest, name: &str, default: usize) -> HttpResult<usize> {
    match request.params.get(name) {
        "" => Ok(default),
        "-1" => Ok(usize::MAX),
        text => text.parse().map_err(|_| {
            HttpError::bad_request(format!("{name} must be a number of levels, or -1 for all, not {text:?}"))
        }),
    }
}
