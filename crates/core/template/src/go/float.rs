//! `strconv.ParseFloat` and `strconv.FormatFloat` of Go.

use super::quote::quote;
use base::{Error, Result};
use std::borrow::Cow;

/// Parses a float as `ParseFloat(text, 64)` does: decimal, hexadecimal with `p` exponent, underscores between digits,
/// `inf`, `infinity` and `nan` in any case.
///
/// # Errors
/// Texts of Go: `strconv.ParseFloat: parsing "x": invalid syntax` or `…: value out of range`.
pub fn parse_float(text: &str) -> Result<f64> {
    let error = |what: &str| Error::invalid(format!("strconv.ParseFloat: parsing {}: {what}", quote(text)));
    let value = parse(text).ok_or_else(|| error("invalid syntax"))?;
    if value.is_infinite() && !text.trim_start_matches(['+', '-']).starts_with(['i', 'I']) {
        return Err(error("value out of range"));
    }
    Ok(value)
}

fn parse(text: &str) -> Option<f64> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    match digits.as_bytes().first()? {
        b'0'..=b'9' | b'.' => {}
        b'i' | b'I' => {
            let known = digits.eq_ignore_ascii_case("inf") || digits.eq_ignore_ascii_case("infinity");
            return known.then(|| if text.starts_with('-') { f64::NEG_INFINITY } else { f64::INFINITY });
        }
        b'n' | b'N' => return text.eq_ignore_ascii_case("nan").then_some(f64::NAN),
        _ => return None,
    }
    let text = match text.contains('_') {
        true if do_underscores_separate_digits(digits) => Cow::Owned(text.replace('_', "")),
        true => return None,
        false => Cow::Borrowed(text),
    };
    let digits = text.strip_prefix(['+', '-']).unwrap_or(&text);
    if let Some(hex) = digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        let value = parse_hex(hex)?;
        return Some(if text.starts_with('-') { -value } else { value });
    }
    // Rust parses decimal floats like Go.
    text.parse().ok()
}

/// Whether each underscore is between two digits, or between a base prefix and a digit.
fn do_underscores_separate_digits(digits: &str) -> bool {
    let hex = digits.starts_with("0x") || digits.starts_with("0X");
    let body = if hex { &digits.as_bytes()[2..] } else { digits.as_bytes() };
    let is_digit = |c: u8| if hex { c.is_ascii_hexdigit() } else { c.is_ascii_digit() };
    let mut before_is_digit = hex;
    for (at, c) in body.iter().enumerate() {
        let after_is_digit = body.get(at + 1).is_some_and(|c| is_digit(*c));
        if *c == b'_' && !(before_is_digit && after_is_digit) {
            return false;
        }
        before_is_digit = is_digit(*c);
    }
    true
}

/// Parses a hexadecimal float after its `0x`: `1.8p3`. The exponent is required.
fn parse_hex(text: &str) -> Option<f64> {
    let (mantissa_text, exponent_text) = text.split_once(['p', 'P'])?;
    let exponent_digits = exponent_text.strip_prefix(['+', '-']).unwrap_or(exponent_text);
    if exponent_digits.is_empty() || !exponent_digits.bytes().all(|c| c.is_ascii_digit()) {
        return None;
    }
    let exponent = exponent_text.parse::<i32>().unwrap_or(if exponent_text.starts_with('-') {
        -100_000
    } else {
        100_000
    });
    // The digits read so far have the value `mantissa * 2^shift`.
    let mut mantissa = 0u64;
    let mut shift = 0i64;
    let mut has_digits = false;
    let mut after_point = false;
    for c in mantissa_text.chars() {
        if c == '.' && !after_point {
            after_point = true;
            continue;
        }
        let digit = u64::from(c.to_digit(16)?);
        has_digits = true;
        if mantissa >> 60 == 0 {
            mantissa = mantissa << 4 | digit;
            shift -= if after_point { 4 } else { 0 };
        } else {
            // This digit exceeds the precision. It only affects rounding, for which one bit suffices.
            mantissa |= u64::from(digit != 0);
            shift += if after_point { 0 } else { 4 };
        }
    }
    let power = (shift + i64::from(exponent)).clamp(-5000, 5000) as i32;
    // Multiply by two factors, because a single power of two could overflow even if the result is in range.
    has_digits.then(|| mantissa as f64 * 2f64.powi(power / 2) * 2f64.powi(power - power / 2))
}

/// Formats a float as `FormatFloat(value, format, precision, 64)` does. `format` is `e`, `f`, `g` or a capital of
/// these. With a negative `precision` the result is the shortest text that is parsed to the same value.
pub fn format_float(value: f64, format: u8, precision: i32) -> String {
    let precision = precision.min(PRECISION_MAX);
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "+Inf" } else { "-Inf" }.to_owned();
    }
    match format {
        b'e' | b'E' => exponent_form(value, format, precision),
        b'g' | b'G' => general_form(value, format, precision),
        _ if precision < 0 => format!("{value}"),
        _ => format!("{value:.*}", precision.unsigned_abs() as usize),
    }
}

/// Formats a float as `fmt.Sprint` does.
pub fn format_g(value: f64) -> String {
    format_float(value, b'g', -1)
}

/// Limit on the number of decimals. No float has more, except for trailing zeros.
const PRECISION_MAX: i32 = 1100;

/// Formats with an exponent: `d.ddde±dd`.
fn exponent_form(value: f64, format: u8, precision: i32) -> String {
    let text = match precision {
        ..0 => format!("{value:e}"),
        _ => format!("{value:.*e}", precision.unsigned_abs() as usize),
    };
    let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    with_exponent(digits, char::from(format), exponent.parse().unwrap_or(0))
}

fn with_exponent(digits: &str, letter: char, exponent: i32) -> String {
    let sign = if exponent < 0 { '-' } else { '+' };
    format!("{digits}{letter}{sign}{:02}", exponent.abs())
}

/// Formats small and large numbers with an exponent, others without, both without trailing zeros.
fn general_form(value: f64, format: u8, precision: i32) -> String {
    let text = match precision {
        ..0 => format!("{value:e}"),
        0 => format!("{value:.0e}"),
        _ => format!("{value:.*e}", precision.unsigned_abs() as usize - 1),
    };
    let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let digits =
        if digits.contains('.') { digits.trim_end_matches('0').trim_end_matches('.') } else { digits };
    let digit_count = digits.bytes().filter(u8::is_ascii_digit).count() as i32;
    // The smallest exponent that is printed in exponent form.
    let threshold = match precision {
        // For the shortest text, Go uses a precision of 6 in this decision.
        ..0 => 6,
        precision if precision > digit_count && digit_count > exponent => digit_count,
        precision => precision.max(1),
    };
    if exponent < -4 || exponent >= threshold {
        return with_exponent(digits, char::from(format - (b'g' - b'e')), exponent);
    }
    let decimals = (digit_count - 1 - exponent).max(0) as usize;
    format!("{value:.decimals$}")
}

/// Returns the larger number. As in Go's `math.Max`, +Inf wins over NaN, and NaN over all other numbers.
pub fn max(a: f64, b: f64) -> f64 {
    let larger = a.max(b);
    if (a.is_nan() || b.is_nan()) && larger != f64::INFINITY { f64::NAN } else { larger }
}

/// Returns the smaller number. As in Go's `math.Min`, -Inf wins over NaN, and NaN over all other numbers.
pub fn min(a: f64, b: f64) -> f64 {
    -max(-a, -b)
}
