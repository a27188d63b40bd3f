//! Conversion of attribute names into label names, by the rules of Prometheus' OTLP translator
//! (`github.com/prometheus/otlptranslator`). Loki applies them to structured metadata, too.

use base::{Error, Result};
use model::labels::GoQuoted;
use std::borrow::Cow;
use std::fmt::Write as _;

/// Converts `name` into a label name: each run of characters other than ASCII letters and digits becomes one `_`, and a
/// leading digit gets the prefix `key_`. Names like `__reserved__` keep their double underscores.
///
/// # Errors
/// An empty name, or a name of which only underscores remain. The error messages are those of the translator.
pub fn normalize(name: &[u8]) -> Result<Cow<'_, str>> {
    if let Some(text) = as_label_name(name) {
        return Ok(Cow::Borrowed(text));
    }
    let mut out = Vec::with_capacity(name.len() + 4);
    put_normalized(&mut out, name)?;
    Ok(Cow::Owned(String::from_utf8(out).unwrap_or_default()))
}

/// Like [`normalize`], but appends the label name, which is ASCII, to `out`.
///
/// # Errors
/// The errors of [`normalize`]; `out` may then hold a part of the name.
fn put_normalized(out: &mut Vec<u8>, name: &[u8]) -> Result<()> {
    if as_label_name(name).is_some() {
        out.extend_from_slice(name);
        return Ok(());
    }
    let Some(first) = name.first() else { return Err(Error::invalid("label name is empty")) };
    let start = out.len();
    let reserved = name.strip_prefix(b"__").and_then(|rest| rest.strip_suffix(b"__"));
    out.extend_from_slice(match reserved {
        Some(_) => b"__",
        None if first.is_ascii_digit() => b"key_",
        None => b"",
    });
    let body_start = out.len();
    for byte in reserved.unwrap_or(name) {
        if byte.is_ascii_alphanumeric() {
            out.push(*byte);
        } else if out.len() == body_start || out.last() != Some(&b'_') {
            out.push(b'_');
        }
    }
    if reserved.is_some() {
        out.extend_from_slice(b"__");
    }
    let normal = out.get(start..).unwrap_or(&[]);
    if normal.iter().all(|byte| *byte == b'_') {
        return Err(Error::invalid(format!(
            "normalization for label name {} resulted in invalid name {}",
            GoQuoted(&String::from_utf8_lossy(name)),
            GoQuoted(&String::from_utf8_lossy(normal))
        )));
    }
    Ok(())
}

/// The lowest code point that is escaped. The letters below it are Latin, and a name stays recognizable if a few of them are dropped.
const FIRST_ESCAPED: char = '\u{250}';

/// Like [`normalize`], but never fails. A non-Latin character becomes a word with its code point, so that `用户.id` is `u7528_u6237_id` and
/// differs from `订单.id`. If nothing would remain of a name otherwise, all its characters are escaped this way.
pub fn escape(name: &[u8]) -> String {
    let mut out = Vec::with_capacity(name.len() + 4);
    put_escaped(&mut out, name);
    String::from_utf8(out).unwrap_or_default()
}

/// Like [`escape`], but appends the label name to `out`.
pub fn put_escaped(out: &mut Vec<u8>, name: &[u8]) {
    let start = out.len();
    if name.is_ascii() && put_normalized(out, name).is_ok() {
        return;
    }
    out.truncate(start);
    let text = String::from_utf8_lossy(name);
    let is_usable = text.contains(|letter: char| letter.is_ascii_alphanumeric() || letter >= FIRST_ESCAPED);
    let mut words = String::new();
    let mut follows_escape = false;
    for letter in text.chars() {
        let is_escaped = letter >= FIRST_ESCAPED || !is_usable;
        if (is_escaped || follows_escape) && !words.is_empty() {
            words.push('_');
        }
        if is_escaped {
            let _ = write!(words, "u{:04x}", u32::from(letter));
        } else {
            words.push(letter);
        }
        follows_escape = is_escaped;
    }
    if put_normalized(out, words.as_bytes()).is_err() {
        out.extend_from_slice(b"empty_name");
    }
}

/// `name` as text if it is a normalized label name already, as most are.
fn as_label_name(name: &[u8]) -> Option<&str> {
    let mut last = b'_';
    for (at, byte) in name.iter().enumerate() {
        let is_valid = byte.is_ascii_alphabetic()
            || (byte.is_ascii_digit() && at > 0)
            || (*byte == b'_' && (last != b'_' || at == 0));
        if !is_valid {
            return None;
        }
        last = *byte;
    }
    (!matches!(name, b"" | b"_")).then(|| std::str::from_utf8(name).ok()).flatten()
}

#[cfg(test)]
mod tests;
