//! Names of fields, compared by their words. One field is `user.email` in a span, `user_email` in structured metadata and
//! `userEmail` in a log line, and collectors put prefixes and suffixes around it when they flatten objects.

use base::{Error, Result};

/// Longest name in a rule.
pub const NAME_BYTES_MAX: usize = 128;

/// The words of a name. There is at least one, and none is empty.
#[derive(Clone)]
pub struct FieldName(Vec<Vec<u8>>);

impl FieldName {
    pub fn new(name: &str) -> Result<Self> {
        let words = words(name.as_bytes());
        if words.is_empty() || name.len() > NAME_BYTES_MAX || name.contains(['*', '?', '|', ',']) {
            return Err(Error::invalid(format!(
                "{name:?} is not a field name; write one name of 1 to {NAME_BYTES_MAX} bytes without wildcards, such as user.email"
            )));
        }
        Ok(Self(words))
    }

    /// Returns the name as it appears in a label or in structured metadata, where `_` replaces non-ASCII
    /// characters. For example, `größe` becomes the words `gr` and `e`. Returns `None` if that changes
    /// nothing or if a whole word would be lost.
    pub fn as_label(&self) -> Option<Self> {
        let parts = self.0.iter().flat_map(|word| word.split(|byte| !byte.is_ascii()));
        let words: Vec<_> = parts.filter(|part| !part.is_empty()).map(<[u8]>::to_vec).collect();
        (words != self.0 && self.0.iter().all(|word| word.iter().any(u8::is_ascii))).then_some(Self(words))
    }

    /// Returns the name as admission escapes it in structured metadata. Each non-Latin character becomes a
    /// word that holds its code point: `я` is written as `_u044f_`. A Latin name without any ASCII letter or
    /// digit is escaped in the same way. Returns `None` if nothing is escaped.
    pub fn as_escaped(&self) -> Option<Self> {
        let name = String::from_utf8(self.0.join(&b'_')).ok()?;
        let is_foreign = |letter: char| letter >= '\u{250}';
        let is_latin = !name.contains(is_foreign);
        if is_latin && name.contains(|letter: char| letter.is_ascii_alphanumeric()) {
            return None;
        }
        let escape = |letter: char| match letter {
            _ if letter.is_ascii() => letter.to_string(),
            _ if is_latin || is_foreign(letter) => format!("_u{:04x}_", u32::from(letter)),
            _ => "_".to_owned(),
        };
        Some(Self(words(name.chars().map(escape).collect::<String>().as_bytes())))
    }

    /// Whether the name is just `name` or `id`. Many unrelated field names end with these words.
    pub fn is_generic(&self) -> bool {
        matches!(&self.0[..], [word] if word == b"name" || word == b"id")
    }

    pub fn longest_word(&self) -> &[u8] {
        self.0.iter().max_by_key(|word| word.len()).map_or(&[], Vec::as_slice)
    }

    /// Whether `path` has the words of this name one after the other.
    pub fn is_in(&self, path: &[u8]) -> bool {
        self.ends_in(path).next().is_some()
    }

    /// Whether `path` ends with the words.
    pub fn is_end_of(&self, path: &[u8]) -> bool {
        self.ends_in(path).any(|end| end == path.len())
    }

    /// Returns the end offset of each occurrence of the name's words in `path`.
    fn ends_in(&self, path: &[u8]) -> impl Iterator<Item = usize> {
        let first = self.0[0][0];
        let starts = (0..path.len())
            .filter(move |&at| path[at].to_ascii_lowercase() == first && is_boundary(path, at));
        starts.filter_map(move |at| self.end_from(path, at))
    }

    /// Matches the name's words against `path` from offset `at`, and returns the offset after the last word.
    /// Case is ignored and separators are optional, so `user.email` also matches `useremail`.
    fn end_from(&self, path: &[u8], mut at: usize) -> Option<usize> {
        for word in &self.0 {
            at += path[at..].iter().take_while(|byte| !is_word_byte(**byte)).count();
            if !path.get(at..at + word.len()).is_some_and(|part| part.eq_ignore_ascii_case(word)) {
                return None;
            }
            at += word.len();
        }
        is_boundary(path, at).then_some(at)
    }
}

/// The words of `name` in lower case.
fn words(name: &[u8]) -> Vec<Vec<u8>> {
    let mut words = Vec::<Vec<u8>>::new();
    for (at, byte) in name.iter().enumerate().filter(|(_, byte)| is_word_byte(**byte)) {
        match words.last_mut() {
            Some(word) if !is_boundary(name, at) => word.push(byte.to_ascii_lowercase()),
            _ => words.push(vec![byte.to_ascii_lowercase()]),
        }
    }
    words
}

/// Whether `byte` belongs to a letter or digit. All characters beyond ASCII count as letters.
pub fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || !byte.is_ascii()
}

/// Whether a word may begin or end just before offset `at`. Words are split at punctuation, between letters
/// and digits, and by case: `HTTPServer2_id` has the words `HTTP`, `Server`, `2` and `id`.
fn is_boundary(name: &[u8], at: usize) -> bool {
    let (Some(&before), Some(&byte)) = (name[..at].last(), name.get(at)) else { return true };
    let begins_capitalized_word = byte.is_ascii_uppercase()
        && (!before.is_ascii_uppercase() || name.get(at + 1).is_some_and(u8::is_ascii_lowercase));
    !is_word_byte(before)
        || !is_word_byte(byte)
        || before.is_ascii_digit() != byte.is_ascii_digit()
        || begins_capitalized_word
}
