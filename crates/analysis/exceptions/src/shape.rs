//! A cheap key for texts that have the same fingerprint, so that a flood of one error is parsed only once.

use crate::status;

const FINGERPRINT: &[u8] = b"fingerprint";
/// Longest part of a custom fingerprint that is compared.
const VALUE_BYTES_MAX: usize = 256;

/// Appends `text` to `shape` without its words that have digits, such as times, ids and line numbers. Status codes and a custom
/// fingerprint stay.
pub fn push_shape(shape: &mut Vec<u8>, text: &[u8]) {
    let mut word_start = shape.len();
    let mut has_digit = false;
    let mut has_error_object = false;
    // Each word is copied, and removed again at its end if it has a digit. The extra zero byte ends the last
    // word.
    for (at, byte) in text.iter().copied().chain([0]).enumerate() {
        if byte.is_ascii_alphanumeric() {
            has_digit |= byte.is_ascii_digit();
            shape.push(byte);
            continue;
        }
        let word = &shape[word_start..];
        let (before, after) = text.split_at(at);
        if has_digit {
            // Access logs have no word that marks their status.
            let is_failure =
                matches!(before, [.., b' ' | b'[', b'5', b'0', b'0'..=b'4']) && matches!(byte, b' ' | b']');
            if !is_failure && (word.len() != 3 || !status::is_at(text, at - 3)) {
                shape.truncate(word_start);
            }
        } else if word == b"error" {
            has_error_object |= after.starts_with(b"\":{") || after.starts_with(b"\": {");
        } else if word == FINGERPRINT {
            // Keep the whole value of a field such as `error.fingerprint`, or of a `fingerprint` that follows
            // the start of an `error` object.
            let name_start = &before[..at - FINGERPRINT.len()];
            if has_error_object || name_start.split_last().is_some_and(|(_, rest)| rest.ends_with(b"error")) {
                shape.extend_from_slice(value_in(after));
            }
        }
        shape.push(byte);
        (word_start, has_digit) = (shape.len(), false);
    }
}

/// The value at the start of `text`, which follows the name of a field in JSON or logfmt.
fn value_in(text: &[u8]) -> &[u8] {
    let text = &text[..text.len().min(VALUE_BYTES_MAX)];
    let text = text.strip_prefix(b"\"").unwrap_or(text).get(1..).unwrap_or_default().trim_ascii_start();
    let ends: &[u8] = match text.first() {
        Some(b'"') => b"\"",
        Some(b'[') => b"]",
        _ => b" ,}\n",
    };
    let length = text.iter().skip(1).position(|byte| ends.contains(byte));
    &text[..length.map_or(text.len(), |length| length + 1)]
}
