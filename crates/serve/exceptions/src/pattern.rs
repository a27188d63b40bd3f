//! The constant part of a message.

use crate::message::DATE_WORDS;
use crate::{MESSAGE_BYTES_MAX, cut};

/// Stands for a value in a pattern, as in the patterns of logs.
pub const PLACEHOLDER: &str = "<_>";

/// The first line of `message`, with [`PLACEHOLDER`] for words with digits, dates, mail addresses, quoted texts and the values of
/// pairs. Values that only punctuation separates become one, so that lists and addresses of any length are equal.
pub fn pattern_of(message: &str) -> String {
    let mut rest = cut(message, MESSAGE_BYTES_MAX).trim().lines().next().unwrap_or("");
    let mut pattern = String::with_capacity(rest.len());
    // Length of the pattern after the last placeholder, until a word follows.
    let mut value_end = None;
    while let Some(first) = rest.chars().next() {
        let (length, is_value) = if first.is_alphanumeric() {
            let is_end = |c: char| {
                (!c.is_alphanumeric() && !"_-.@+%".contains(c)) || is_unspaced(c) != is_unspaced(first)
            };
            let end = rest.find(is_end);
            let word = rest[..end.unwrap_or(rest.len())].trim_end_matches('.');
            let is_value = pattern.ends_with('=')
                || DATE_WORDS.contains(&word)
                || word.contains(|c: char| c.is_ascii_digit() || c == '@');
            value_end = value_end.filter(|_| is_value);
            (word.len(), is_value)
        } else if matches!(first, '"' | '\'' | '`')
            && !pattern.ends_with(char::is_alphanumeric)
            && let Some(inner) = rest[1..].find(first)
        {
            (inner + 2, true)
        } else {
            let is_sign = first == '-' && rest[1..].starts_with(|c: char| c.is_ascii_digit());
            (first.len_utf8(), is_sign)
        };
        match value_end {
            _ if !is_value => pattern.push_str(&rest[..length]),
            Some(end) => pattern.truncate(end),
            None => {
                pattern.push_str(PLACEHOLDER);
                value_end = Some(pattern.len());
            }
        }
        rest = &rest[length..];
    }
    pattern
}

/// Whether `c` belongs to a script without spaces between words: Thai and Lao, or Chinese, Japanese and Korean with its
/// particles. A number there must not turn the whole sentence into a value.
fn is_unspaced(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{eff}' | '\u{2e80}'..='\u{d7af}')
}
