//! Hides the secrets in the text of a configuration, so that users can read and edit it.
//!
//! `EditableText::new` replaces each secret with a numbered placeholder, and `EditableText::restore` puts the
//! secrets back when the text is saved. The replacement is made in the original text (`in_place`), which
//! preserves its layout, and is then verified (`stands_for`). If that fails, the document is serialised again
//! and the replacement is repeated. If that fails too, the text is empty.

use super::masked::{ConfigValue, values};
use crate::secrets::PLACEHOLDER;
use base::{Error, Result};
use config::{Secret, yaml};
use std::ops::Range;

/// Maximum number of bytes that restoring secrets may add to a text. Without it, many copies of a long
/// secret's placeholder could make the text huge.
const RESTORED_BYTES_MAX: usize = 16 << 20;

/// Configuration whose secrets have placeholders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EditableText {
    /// YAML with placeholders.
    pub text: String,
    /// Values that the placeholders stand for, as they are written in YAML. The first one has the number 1.
    secrets: Vec<Secret>,
}

impl EditableText {
    /// Replaces the secrets in `text`, which must be a valid configuration, with placeholders. Comments can contain secrets in
    /// any form, so they are removed unless `keeps_comments` is set, which is only for clients that may see secrets.
    pub fn new(text: &str, keeps_comments: bool) -> Self {
        // A value that comes from a YAML merge key (`<<`) and is then overridden is never deserialised, so no
        // type marks it as a secret. Such a text therefore takes the fallback below, which drops that value,
        // unless the client may see secrets.
        let editable = (keeps_comments || !text.contains("<<")).then(|| Self::in_place(text, keeps_comments));
        let editable = editable.flatten().filter(|editable| editable.stands_for(text));
        editable.unwrap_or_else(|| {
            // Serialize the document again in a normal form, in which the position of every value can be found.
            let document = yaml::parse_inferring_types(text).unwrap_or_default();
            let text = yaml::to_string(&document).unwrap_or_default();
            Self::in_place(&text, false).filter(|editable| editable.stands_for(&text)).unwrap_or_default()
        })
    }

    /// Replaces the secrets in `text` with placeholders, and removes the comments or hides the secrets in
    /// them. Everything else stays as written.
    fn in_place(text: &str, keeps_comments: bool) -> Option<Self> {
        let (text, scalars) = values(text)?;
        // Byte ranges to replace: with a placeholder if the flag is true, otherwise with nothing.
        let secrets = scalars.iter().filter(|value| value.is_hidden);
        let mut pieces: Vec<(Range<usize>, bool)> =
            secrets.map(|value| (value.scalar.range.clone(), true)).collect();
        for comment in comments(text, &scalars) {
            if keeps_comments {
                pieces.extend(secret_in_comment(text, &comment).map(|range| (range, true)));
            } else {
                pieces.push((with_its_line(text, comment), false));
            }
        }
        pieces.sort_by_key(|(range, _)| range.start);
        // Several aliases can stand for one secret.
        pieces.dedup();
        let mut editable = Self::default();
        let mut end = 0;
        for (range, is_secret) in pieces {
            editable.text.push_str(text.get(end..range.start)?);
            if is_secret {
                editable.secrets.push(Secret::new(written(text.get(range.clone())?)?));
                editable.text.push_str(&format!("{PLACEHOLDER}{}>", editable.secrets.len()));
            }
            end = range.end;
        }
        editable.text.push_str(text.get(end..)?);
        Some(editable)
    }

    /// Whether restoring the secrets gives the same YAML document as `text`, and every secret has been replaced by a placeholder.
    fn stands_for(&self, text: &str) -> bool {
        let document = |text: &str| yaml::parse_inferring_types(text).ok();
        let is_same = self.restore(&self.text).is_ok_and(|restored| document(&restored) == document(text));
        let is_safe = |value: &ConfigValue| !value.is_hidden || value.text.starts_with(PLACEHOLDER);
        is_same && values(&self.text).is_some_and(|(_, values)| values.iter().all(is_safe))
    }

    /// Puts the secrets into `edited`, a changed version of the text. Placeholders can be moved and copied.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a placeholder that does not belong to this text.
    pub fn restore(&self, edited: &str) -> Result<String> {
        let mut restored = String::with_capacity(edited.len());
        let mut rest = edited;
        while let Some(at) = rest.find(PLACEHOLDER) {
            let before = &rest[..at];
            let after = &rest[at + PLACEHOLDER.len()..];
            let digits = after.find(|c: char| !c.is_ascii_digit()).unwrap_or(after.len());
            let number: usize = after[..digits].parse().unwrap_or(0);
            let secret = number.checked_sub(1).and_then(|at| self.secrets.get(at));
            let (Some(secret), Some(after)) = (secret, after[digits..].strip_prefix('>')) else {
                let placeholder = &rest[at..at + PLACEHOLDER.len() + digits];
                return Err(Error::invalid(format!(
                    "{placeholder}> matches no secret of the stored configuration; write the value itself"
                )));
            };
            // Drop quotation marks around the placeholder, because the stored secret includes its own if it
            // needs them.
            let quote =
                before.chars().next_back().filter(|c| matches!(c, '"' | '\'') && after.starts_with(*c));
            if restored.len() > RESTORED_BYTES_MAX + edited.len() {
                return Err(Error::limit(format!(
                    "the placeholders stand for more than {RESTORED_BYTES_MAX} bytes; use fewer copies of them"
                )));
            }
            restored.push_str(&before[..before.len() - quote.map_or(0, char::len_utf8)]);
            restored.push_str(secret.reveal());
            rest = &after[quote.map_or(0, char::len_utf8)..];
        }
        restored.push_str(rest);
        Ok(restored)
    }
}

/// Rewrites a YAML scalar so that it is valid at any indentation.
fn written(scalar: &str) -> Option<String> {
    if !scalar.contains('\n') {
        return Some(scalar.to_owned());
    }
    // The lines of a multi-line scalar are indented for its original position, so it is rewritten as a quoted string.
    let value = yaml::parse_inferring_types(&format!("{scalar}\n")).ok()?;
    value.is_string().then(|| value.to_string())
}

/// Comments of a document, from their `#` to the end of the line.
fn comments(text: &str, scalars: &[ConfigValue]) -> Vec<Range<usize>> {
    let mut scalars: Vec<_> = scalars.iter().map(|value| value.scalar.range.clone()).collect();
    scalars.sort_by_key(|range| range.start);
    let mut comments = Vec::new();
    let mut at = 0;
    while let Some(found) = text[at..].find('#') {
        let start = at + found;
        let before = scalars.partition_point(|range| range.start <= start);
        let scalar = before.checked_sub(1).map(|at| &scalars[at]).filter(|range| range.contains(&start));
        // Continue after the scalar or comment that contains this `#`. Outside a scalar, `#` starts a comment
        // only after whitespace or at the start of the text.
        at = match scalar {
            Some(scalar) => scalar.end,
            None if text[..start].chars().next_back().is_none_or(char::is_whitespace) => {
                let end = text[start..].find('\n').map_or(text.len(), |length| start + length);
                comments.push(start..end);
                end
            }
            None => start + 1,
        };
    }
    comments
}

/// The value in a comment such as `# api_key: abc`.
fn secret_in_comment(text: &str, comment: &Range<usize>) -> Option<Range<usize>> {
    let written = &text[comment.clone()];
    let (before, value) = written.split_once(": ")?;
    let key = before.rsplit(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
    // A comment has no types, so the name of the key decides whether the value is a secret.
    let is_hidden = !value.trim().is_empty() && (key.ends_with("url") || base::masked::is_secret(key));
    is_hidden.then(|| comment.end - value.len()..comment.end)
}

/// Extends the range of a comment over the preceding spaces, and over the whole line if nothing else is on
/// it.
fn with_its_line(text: &str, comment: Range<usize>) -> Range<usize> {
    let start = text[..comment.start].trim_end_matches([' ', '\t']).len();
    let is_alone = start == 0 || text[..start].ends_with('\n');
    let end = if is_alone && comment.end < text.len() { comment.end + 1 } else { comment.end };
    start..end
}

#[cfg(test)]
mod tests;
