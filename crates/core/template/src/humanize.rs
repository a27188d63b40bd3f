//! Formats numbers for people to read, by the rules of Prometheus' and Alertmanager's templates.

use crate::go::{format_float, parse_float};
use crate::value::Value;
use base::{Error, Result};

const LARGE: [&str; 8] = ["k", "M", "G", "T", "P", "E", "Z", "Y"];
const LARGE_BINARY: [&str; 8] = ["ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"];
const SMALL: [&str; 8] = ["m", "u", "n", "p", "f", "a", "z", "y"];

/// Converts an argument to a number. A duration is in seconds.
///
/// # Errors
/// A string that is not a number, or a value of another type. The error messages are those of Prometheus.
pub fn to_float(value: &Value<'_>) -> Result<f64> {
    match value.underlying() {
        Value::Float(value) => Ok(*value),
        Value::Text(text) => parse_float(text),
        Value::Duration(ns) => Ok(*ns as f64 / 1e9),
        other => match other.as_int() {
            Some(value) => Ok(value as f64),
            None => Err(Error::invalid(format!("can't convert {} to float", other.type_name()))),
        },
    }
}

/// Four significant digits.
fn short(value: f64) -> String {
    format_float(value, b'g', 4)
}

/// Divides by `base` until the number is smaller, and appends the prefix of the unit.
fn shrunk(mut value: f64, base: f64, prefixes: &[&str]) -> String {
    let mut prefix = "";
    for next in prefixes {
        if value.abs() < base {
            break;
        }
        prefix = next;
        value /= base;
    }
    format!("{}{prefix}", short(value))
}

/// Multiplies by 1000 until the number is at least 1, and appends the prefix of the unit.
fn enlarged(mut value: f64) -> String {
    let mut prefix = "";
    for next in SMALL {
        if value.abs() >= 1.0 {
            break;
        }
        prefix = next;
        value *= 1000.0;
    }
    format!("{}{prefix}", short(value))
}

/// Formats with metric prefixes: `1.235M`, `12m`.
pub fn number(value: f64) -> String {
    match value {
        value if value == 0.0 || !value.is_finite() => short(value),
        value if value.abs() >= 1.0 => shrunk(value, 1000.0, &LARGE),
        value => enlarged(value),
    }
}

/// Formats with binary prefixes: `1.177Mi`.
pub fn binary_number(value: f64) -> String {
    match value {
        value if value.abs() <= 1.0 || !value.is_finite() => short(value),
        value => shrunk(value, 1024.0, &LARGE_BINARY),
    }
}

/// Formats a ratio as percentage: `12.35%`.
pub fn percentage(ratio: f64) -> String {
    format!("{}%", short(ratio * 100.0))
}

/// Formats seconds: `1d 2h 3m 4s`, `1.5s`, `12ms`.
pub fn duration(seconds: f64) -> String {
    if !seconds.is_finite() {
        return short(seconds);
    }
    if seconds == 0.0 {
        return "0s".to_owned();
    }
    if seconds.abs() < 1.0 {
        return format!("{}s", enlarged(seconds));
    }
    let sign = if seconds < 0.0 { "-" } else { "" };
    let whole = seconds.abs() as i64;
    let days = whole / 86_400;
    let hours = whole / 3600 % 24;
    let minutes = whole / 60 % 60;
    let rest = whole % 60;
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{sign}{}s", short(seconds.abs())),
        (0, 0, _) => format!("{sign}{minutes}m {rest}s"),
        (0, _, _) => format!("{sign}{hours}h {minutes}m {rest}s"),
        _ => format!("{sign}{days}d {hours}h {minutes}m {rest}s"),
    }
}

#[cfg(test)]
mod tests;
