//! The reader for JSON that other programs wrote, such as log lines. It differs from `serde_json` in accepting lone surrogates.
//!
//! JavaScript writes a lone surrogate for a string that is cut inside an emoji, and Python for a file name
//! that is not UTF-8. Go's parsers read it as U+FFFD, while `serde_json` rejects the whole document.

use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::ops::Range;

const HIGH: Range<u32> = 0xd800..0xdc00;
const LOW: Range<u32> = 0xdc00..0xe000;
const REPLACEMENT: &str = r"\ufffd";

/// Reads one JSON document.
///
/// # Errors
/// The text is not JSON, or does not have the form of `T`.
pub fn from_str<T: DeserializeOwned>(json: &str) -> serde_json::Result<T> {
    serde_json::from_str(&replace_lone(json))
}

/// Replaces each escaped lone surrogate in `json`, such as `\ud800`, with the escape for U+FFFD, which has
/// the same length. This is for callers whose result borrows from the text.
pub fn replace_lone(json: &str) -> Cow<'_, str> {
    let mut replaced = Cow::Borrowed(json);
    let mut at = 0;
    while let Some(distance) = json.as_bytes().get(at..).and_then(|rest| memchr::memchr(b'\\', rest)) {
        at += distance;
        let end = at + REPLACEMENT.len();
        at = match code_unit(json, at) {
            Some(unit)
                if HIGH.contains(&unit) && code_unit(json, end).is_some_and(|next| LOW.contains(&next)) =>
            {
                end + REPLACEMENT.len()
            }
            Some(unit) if HIGH.contains(&unit) || LOW.contains(&unit) => {
                replaced.to_mut().replace_range(at..end, REPLACEMENT);
                end
            }
            // Skip the escaped character too, because it may be a backslash.
            _ => at + 2,
        };
    }
    replaced
}

/// Reads the escape `\uXXXX` at `at`.
fn code_unit(json: &str, at: usize) -> Option<u32> {
    let digits = json.get(at..at + REPLACEMENT.len())?.strip_prefix(r"\u")?;
    digits.chars().try_fold(0, |unit, digit| Some(unit << 4 | digit.to_digit(16)?))
}

#[cfg(test)]
mod tests;
