//! Parses parameters as Prometheus does, with the same error texts.

use crate::error::{HttpError, HttpResult};
use crate::params::{Params, float_or_duration_ns};
use base::Error;
use base::unit::SECOND_NS;
use model::TimeRange;
use std::fmt::Display;

/// 400 for an invalid value of the parameter `name`.
pub fn invalid(name: &str, error: impl Display) -> HttpError {
    HttpError::bad_request(format!("invalid parameter {name:?}: {error}"))
}

/// Parses fractional Unix seconds (rounded to milliseconds) or RFC 3339 into Unix nanoseconds.
///
/// # Errors
/// Any other input fails with Prometheus' error message.
fn parse_time(text: &str) -> base::Result<i64> {
    let error = || Error::invalid(format!("cannot parse {text:?} to a valid timestamp"));
    if let Ok(seconds) = text.parse::<f64>() {
        let ms = (seconds * 1000.0).round();
        // Clients send extreme timestamps for an open-ended range, so saturate instead of failing.
        return if ms.is_nan() { Err(error()) } else { Ok((ms as i64).saturating_mul(1_000_000)) };
    }
    model::time::parse_rfc3339(text).map_err(|_| error())
}

/// The time in the parameter `name`; `default_ns` without one.
///
/// # Errors
/// 400 for an invalid time.
pub fn time(params: &Params, name: &str, default_ns: i64) -> HttpResult<i64> {
    match params.get(name) {
        "" => Ok(default_ns),
        text => parse_time(text).map_err(|error| invalid(name, error)),
    }
}

/// Parses the `start` and `end` parameters. If either is missing, the range is unbounded on that side.
///
/// # Errors
/// 400 for an invalid time, or an end before the start.
pub fn range(params: &Params) -> HttpResult<TimeRange> {
    let range = TimeRange::new(time(params, "start", i64::MIN)?, time(params, "end", i64::MAX)?);
    if range.end_ns < range.start_ns {
        return Err(invalid("end", "end timestamp must not be before start time"));
    }
    Ok(range)
}

/// The duration in the parameter `name`, in nanoseconds; `None` without one.
///
/// # Errors
/// 400 for an invalid duration.
pub fn duration(params: &Params, name: &str) -> HttpResult<Option<i64>> {
    match params.get(name) {
        "" => Ok(None),
        text => float_or_duration_ns(text).map(Some).map_err(|error| invalid(name, error)),
    }
}

/// The parameter `step` in nanoseconds, at least a millisecond.
///
/// # Errors
/// 400 for an invalid duration, or one that is not positive.
pub fn step(params: &Params) -> HttpResult<i64> {
    let text = params.get("step");
    let step_ns = float_or_duration_ns(text).map_err(|error| invalid("step", error))?;
    if step_ns <= 0 {
        let error = "zero or negative query resolution step widths are not accepted. Try a positive integer";
        return Err(invalid("step", error));
    }
    Ok(step_ns.max(SECOND_NS / 1000))
}

/// The parameter `limit`; `None` when it is missing or 0.
///
/// # Errors
/// 400 for an invalid or negative number.
pub fn limit(params: &Params) -> HttpResult<Option<usize>> {
    let text = params.get("limit");
    if text.is_empty() {
        return Ok(None);
    }
    let limit = crate::params::integer("ParseUint", text).map_err(|error| invalid("limit", error))?;
    let limit = usize::try_from(limit).map_err(|_| invalid("limit", "limit must be non-negative"))?;
    Ok(Some(limit).filter(|limit| *limit > 0))
}

/// The parameter `limit` for metadata endpoints. Only there, Prometheus treats a negative number as no limit.
///
/// # Errors
/// 400 for an invalid number.
pub fn metadata_limit(params: &Params) -> HttpResult<usize> {
    if params.get("limit").parse::<i64>().is_ok_and(i64::is_negative) {
        return Ok(usize::MAX);
    }
    Ok(limit(params)?.unwrap_or(usize::MAX))
}

/// Matchers of each selector in `match[]`.
///
/// # Errors
/// 400 for a syntax error, and for a selector whose matchers all match the empty string.
pub fn selectors(params: &Params) -> HttpResult<Vec<Vec<model::Matcher>>> {
    let parse = |text: &str| {
        let matchers = query::promql::parse_selector(text).map_err(|error| invalid("match[]", error))?;
        if matchers.iter().all(model::Matcher::matches_empty) {
            return Err(invalid("match[]", "match[] must contain at least one non-empty matcher"));
        }
        Ok(matchers)
    };
    model::go_regex::within_total(|| params.all("match[]").map(parse).collect())
}

#[cfg(test)]
mod tests;
