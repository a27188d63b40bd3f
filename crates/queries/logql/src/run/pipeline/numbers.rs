//! Readers with which the store turns the values of a field into numbers, for comparisons and for `unwrap`.

use model::fields::{EXACT_NUMBERS_END, NumberReader};
use query_shared::go;

/// Reads `12.5`.
pub const FLOATS: NumberReader = NumberReader {
    name: "float",
    unit: "",
    read: |value| short_decimal(value).or_else(|| exact(go::parse_float(plain_text(value)?).ok()?)),
};

/// Reads `1.5s`, in nanoseconds.
pub const DURATIONS: NumberReader = NumberReader {
    name: "duration",
    unit: "ns",
    read: |value| {
        // `0` is the only duration without a unit. It is excluded because it may be a JSON number, to which no unit can be appended.
        let text = plain_text(value).filter(|text| *text != "0")?;
        exact(go::parse_duration_ns(text).ok()? as f64)
    },
};

/// Reads `2KiB`, in bytes.
pub const SIZES: NumberReader = NumberReader {
    name: "size",
    unit: "",
    read: |value| exact(go::parse_size(plain_text(value)?).ok()? as f64),
};

/// Returns the value as a string if line parsers would treat it the same as the plain decimal number that may replace it.
fn plain_text(value: &[u8]) -> Option<&str> {
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'+' | 0x80..);
    let is_number = value.first()?.is_ascii_digit() && value.iter().all(is_plain);
    std::str::from_utf8(value).ok().filter(|_| is_number)
}

fn exact(number: f64) -> Option<f64> {
    (number < EXACT_NUMBERS_END).then_some(number)
}

/// Parses a decimal number of at most 15 bytes, such as `12.5`, that starts with a digit and has at most one
/// point. The digits and the power of ten are both exact as floats, so their quotient is the correctly
/// rounded value that any parser would return.
pub fn short_decimal(text: &[u8]) -> Option<f64> {
    const BYTES_MAX: usize = 15;
    if !(1..=BYTES_MAX).contains(&text.len()) {
        return None;
    }
    let mut digits = 0i64;
    let mut divisor = None;
    for (at, byte) in text.iter().copied().enumerate() {
        match (byte, divisor) {
            (b'0'..=b'9', _) => {
                digits = digits * 10 + i64::from(byte - b'0');
                divisor = divisor.map(|divisor: i64| divisor * 10);
            }
            (b'.', None) if at > 0 => divisor = Some(1),
            _ => return None,
        }
    }
    Some(digits as f64 / divisor.unwrap_or(1) as f64)
}

#[cfg(test)]
mod tests;
