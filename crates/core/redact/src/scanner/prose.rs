//! Distinguishes error messages from secret values. Errors are chained with colons, so `cannot read password: open /run/db` looks like a
//! field.

use super::extent::{self, LOOKAHEAD_BYTES, is_quote, skip};
use crate::names::{Secrecy, is_among};
use std::ops::Range;

/// Unquoted values that are not secrets: constants, outcomes, masks, and the first words of error messages.
const HARMLESS: &[&str] = &[
    "null",
    "nil",
    "none",
    "undefined",
    "true",
    "false",
    "yes",
    "no",
    "not",
    "invalid",
    "missing",
    "required",
    "expired",
    "failed",
    "denied",
    "error",
    "timeout",
    "unable",
    "allow",
    "deny",
    "requested",
    "success",
    "str",
    "filtered",
    "redacted",
];

/// Masks that frameworks put in quotes.
const MASKS: [&str; 2] = ["[filtered]", "[redacted]"];

/// Prefixes of the validation messages that frameworks list under a field's name.
const COMPLAINTS: [&str; 4] = ["is too short", "is too long", "can't be blank", "doesn't match"];

/// Words that are more likely to follow a secret value than to be the second word of a message, as `for` in
/// `password: hunter for ann`.
const CONNECTIVES: [&str; 12] =
    ["for", "from", "and", "with", "on", "at", "in", "to", "as", "is", "was", "via"];

/// Maximum length of a word in a message. Anything longer is more likely a key.
const WORD_BYTES_MAX: usize = 15;

/// Whether an unquoted value is known not to be a secret.
pub fn is_harmless(value: &[u8]) -> bool {
    value.iter().all(|byte| *byte == b'*') || is_among(HARMLESS, value)
}

/// Whether a value is a mask or a validation message, which is not a secret even in quotes.
pub fn is_placeholder(value: &[u8]) -> bool {
    is_among(&MASKS, value) || COMPLAINTS.iter().any(|start| value.starts_with(start.as_bytes()))
}

/// Whether `name` and its colon are part of a sentence that continues at `start`.
pub fn is_sentence(text: &[u8], name: &Range<usize>, start: usize, secrecy: Secrecy) -> bool {
    let text = &text[..text.len().min(start + 2 * LOOKAHEAD_BYTES)];
    if text.get(name.end..start) != Some(b": ") {
        return false;
    }
    let Some(second) = after_word(text, start) else { return false };
    if secrecy == Secrecy::Authorization {
        // A scheme and a key are two words already, so a third must follow.
        return text[start].is_ascii_lowercase()
            && !extent::is_scheme(&text[start..second - 1])
            && after_word(text, second).is_some_and(|third| continues_message(text, third));
    }
    // Otherwise, a word must precede the name, and the text after the colon must continue after its first
    // word.
    matches!(text[..name.start], [.., letter, b' '] if letter.is_ascii_alphabetic())
        && continues_message(text, second)
}

/// The position after the plain word at `at` and the space that follows it.
fn after_word(text: &[u8], at: usize) -> Option<usize> {
    let end = skip(text, at + 1, |byte| byte.is_ascii_lowercase() || byte == b'\'');
    (text.get(at)?.is_ascii_alphabetic() && end - at <= WORD_BYTES_MAX && text.get(end) == Some(&b' '))
        .then_some(end + 1)
}

/// Whether the text at `at` continues a message: it is a word, a path or a quoted name, and not a connective or another field.
fn continues_message(text: &[u8], at: usize) -> bool {
    let Some(&first) = text.get(at) else { return false };
    let word = &text[at..skip(text, at, |byte| byte.is_ascii_alphanumeric())];
    let is_word = first.is_ascii_alphabetic()
        && word.iter().all(u8::is_ascii_alphabetic)
        && !is_among(&CONNECTIVES, word);
    (is_word || first == b'/' || is_quote(first)) && !extent::is_field(text, at)
}
