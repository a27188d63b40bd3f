//! Times in the fields of documents.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

/// Number of digits in a Unix nanosecond timestamp since September 2001.
const NS_DIGITS: usize = 19;

/// Parses ISO 8601, in UTC if it has no offset, or Unix time in seconds, milliseconds, microseconds or nanoseconds.
pub fn parse_ns(text: &[u8]) -> Option<i64> {
    let text = std::str::from_utf8(text).ok()?;
    // In an ISO 8601 time such as `2026-01-31T12:00:00`, byte 13 is the colon after the hour.
    if text.as_bytes().get(13) == Some(&b':') {
        let in_utc = || Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok();
        return i64::try_from(text.parse::<Timestamp>().ok().or_else(in_utc)?.as_nanosecond()).ok();
    }
    if text.contains(['e', 'E']) { unix_ns(&text.parse::<f64>().ok()?.to_string()) } else { unix_ns(text) }
}

/// Whether `text` is a date and a time without an offset from UTC.
pub fn lacks_zone(text: &[u8]) -> bool {
    text.get(13) == Some(&b':') && !text[13..].iter().any(|byte| matches!(byte, b'Z' | b'z' | b'+' | b'-'))
}

/// Parses a Unix time with 10, 13, 16 or 19 digits before the point: seconds, milliseconds, microseconds or
/// nanoseconds. A number of another length is more likely a duration or a counter, and gives `None`. The
/// digits are parsed directly, because a float would round them.
fn unix_ns(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = whole.bytes().chain(fraction.bytes());
    if !matches!(whole.len(), 10 | 13 | 16 | NS_DIGITS) || !digits.clone().all(|digit| digit.is_ascii_digit())
    {
        return None;
    }
    let mut padded = digits.chain(std::iter::repeat(b'0')).take(NS_DIGITS);
    padded.try_fold(0_i64, |ns, digit| ns.checked_mul(10)?.checked_add(i64::from(digit - b'0')))
}
