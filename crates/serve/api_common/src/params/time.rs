//! Times and durations in the forms that clients of Loki and Prometheus send. Error texts are those of Loki and
//! Prometheus.

use base::Error;
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS};

/// A timestamp with up to this many digits is in seconds, such as `1741640400`. A longer one is in nanoseconds.
const SECONDS_DIGITS_MAX: usize = 10;

/// Units of a duration in nanoseconds, in the order in which a text must name them.
const UNITS: [(&str, i64); 7] = [
    ("y", 365 * DAY_NS),
    ("w", 7 * DAY_NS),
    ("d", DAY_NS),
    ("h", HOUR_NS),
    ("m", MINUTE_NS),
    ("s", SECOND_NS),
    ("ms", 1_000_000),
];

/// Parses a time into Unix nanoseconds: seconds with a fraction (to the millisecond), whole seconds, nanoseconds or
/// RFC 3339. An empty text gives `default_ns`.
///
/// # Errors
/// The text of Go's `strconv.ParseInt` for any other text.
pub fn timestamp_ns(text: &str, default_ns: i64) -> base::Result<i64> {
    if text.is_empty() {
        return Ok(default_ns);
    }
    if text.contains('.')
        && let Ok(seconds) = text.parse::<f64>()
    {
        let milliseconds = (seconds.fract() * 1000.0).round() as i64;
        let whole_ns = (seconds.trunc() as i64).saturating_mul(SECOND_NS);
        return Ok(whole_ns.saturating_add(milliseconds * 1_000_000));
    }
    match integer("ParseInt", text) {
        Ok(number) if text.len() <= SECONDS_DIGITS_MAX => Ok(number.saturating_mul(SECOND_NS)),
        Ok(number) => Ok(number),
        Err(error) => model::time::parse_rfc3339(text).map_err(|_| error),
    }
}

/// Parses a whole number. Error texts are those of `function` in Go's `strconv`.
pub fn integer(function: &str, text: &str) -> base::Result<i64> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    let error = if is_number { "value out of range" } else { "invalid syntax" };
    text.parse()
        .ok()
        .filter(|_| is_number)
        .ok_or_else(|| Error::invalid(format!("strconv.{function}: parsing {text:?}: {error}")))
}

/// Parses a Prometheus duration, such as `1h30m`, into nanoseconds.
///
/// # Errors
/// Invalid input fails with the same message as in Prometheus' parser.
pub fn duration_ns(text: &str) -> base::Result<i64> {
    let invalid = || Error::invalid(format!("not a valid duration string: {text:?}"));
    match text {
        "" => return Err(Error::invalid("empty duration string")),
        "0" => return Ok(0),
        _ => {}
    }
    let mut rest = text;
    let mut total_ns = 0i64;
    let mut units = UNITS.as_slice();
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).ok_or_else(invalid)?;
        let number: i64 = rest[..digits].parse().map_err(|_| invalid())?;
        rest = &rest[digits..];
        let letters = rest.find(|c: char| c.is_ascii_digit()).unwrap_or(rest.len());
        let unit = &rest[..letters];
        rest = &rest[letters..];
        let Some(at) = units.iter().position(|(name, _)| *name == unit) else {
            let is_unit = UNITS.iter().any(|(name, _)| *name == unit);
            return Err(if is_unit {
                invalid()
            } else {
                Error::invalid(format!("unknown unit {unit:?} in duration {text:?}"))
            });
        };
        let sum = number.checked_mul(units[at].1).and_then(|ns| total_ns.checked_add(ns));
        total_ns = sum.ok_or_else(|| Error::invalid("duration out of range"))?;
        // Only smaller units may follow.
        units = &units[at + 1..];
    }
    Ok(total_ns)
}

/// Parses a number of seconds, or a Prometheus duration, into nanoseconds.
///
/// # Errors
/// Invalid input fails with the same message as in Prometheus' HTTP API.
pub fn float_or_duration_ns(text: &str) -> base::Result<i64> {
    if let Ok(seconds) = text.parse::<f64>()
        && !seconds.is_nan()
    {
        let ns = seconds * SECOND_NS as f64;
        if ns > i64::MAX as f64 || ns < i64::MIN as f64 {
            return Err(Error::invalid(format!(
                "cannot parse {text:?} to a valid duration. It overflows int64"
            )));
        }
        return Ok(ns as i64);
    }
    duration_ns(text).map_err(|_| Error::invalid(format!("cannot parse {text:?} to a valid duration")))
}
