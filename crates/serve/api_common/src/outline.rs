//! Finds operators and dashboard variables in the text of a query, and parses queries that contain such
//! variables.
//!
//! An `Outline` is a copy of the query in which strings and comments are blanked out, so a plain byte search
//! cannot match inside them, and all offsets stay valid. `Outline::with_placeholders` uses it to make a query
//! parsable: `rate(x[$range]) > $max` becomes `rate(x[00001m]) > 0001`.

use query::join::Language;
use query::shared::syntax::concrete::Node;
use std::ops::Range;

/// Maximum query size. A syntax tree takes over 100 times the memory of its text, so PromQL gets the same limit as the other languages.
const TEXT_BYTES_MAX: usize = 131_072;

/// Parses a query that may have variables.
pub fn syntax_tree(text: &str, language: Language) -> base::Result<Vec<Node>> {
    if text.len() > TEXT_BYTES_MAX {
        let message =
            format!("the query has {} bytes; shorten it to {TEXT_BYTES_MAX}, or edit it as text", text.len());
        return Err(base::Error::invalid(message));
    }
    let text = Outline::with_placeholders(text, language);
    match language {
        Language::PromQl => query::promql::parse::concrete_tree(&text),
        Language::LogQl => query::logql::parse::concrete_tree(&text),
        Language::TraceQl => query::traceql::parse::concrete_tree(&text),
    }
}

/// A lowercased copy of a query in which every byte of a comment is replaced by a space, and every byte of a string by a quote.
pub struct Outline(Vec<u8>);

impl Outline {
    pub fn of(text: &str, language: Language) -> Self {
        let mut bytes = text.to_ascii_lowercase().into_bytes();
        let mut at = 0;
        while at < bytes.len() {
            // The length of the opening delimiter, the closing delimiter, and the byte that overwrites the
            // whole string or comment.
            let (opening, closing, filler): (usize, &[u8], u8) = match &bytes[at..] {
                [b'"', ..] => (1, b"\"", b'"'),
                [b'`', ..] => (1, b"`", b'"'),
                [b'\'', ..] if language == Language::PromQl => (1, b"'", b'"'),
                // The name of an attribute may contain backticks and slashes.
                [b'.', name @ ..]
                    if language == Language::TraceQl
                        && !bytes[..at].last().is_some_and(u8::is_ascii_digit) =>
                {
                    at +=
                        1 + name.iter().take_while(|byte| !b" \t\r\n{}()=~!<>&|^,\"".contains(byte)).count();
                    continue;
                }
                [b'#', ..] if language != Language::TraceQl => (1, b"\n", b' '),
                [b'/', b'/', ..] => (2, b"\n", b' '),
                [b'/', b'*', ..] => (2, b"*/", b' '),
                _ => {
                    at += 1;
                    continue;
                }
            };
            let mut end = at + opening;
            while end < bytes.len() && !bytes[end..].starts_with(closing) {
                end += 1 + usize::from(matches!(closing, b"\"" | b"'") && bytes[end] == b'\\');
            }
            end = bytes.len().min(end + closing.len());
            bytes[at..end].fill(filler);
            at = end;
        }
        Self(bytes)
    }

    /// Replaces each variable in `text` with a duration, a number or a name of the same length, so that a
    /// parser accepts the query and reports positions that are valid in the original.
    pub fn with_placeholders(text: &str, language: Language) -> String {
        let Self(bytes) = Self::of(text, language);
        let mut result = text.to_owned();
        let mut is_in_window = false;
        for (at, byte) in bytes.iter().enumerate() {
            is_in_window = *byte == b'[' || (is_in_window && *byte != b']');
            let (before, rest) = bytes.split_at(at);
            let Some(len) = variable_len(rest) else { continue };
            let before = before.trim_ascii_end();
            let is_time = is_in_window || before.ends_with(b"offset");
            let is_built_in = rest.starts_with(b"$__") || rest.starts_with(b"${__");
            // A letter after the variable is its unit, as in `${n}m`.
            let has_unit = rest.get(len).is_some_and(u8::is_ascii_alphabetic);
            let placeholder = if language == Language::TraceQl && !has_unit {
                // Only an attribute can be compared with a value of any type.
                ".".to_owned() + &"_".repeat(len - 1)
            } else if is_time && !has_unit {
                "0".repeat(len - 2) + "1m"
            } else if is_time || is_built_in || before.last().is_some_and(|last| b"<>=+-*/@".contains(last)) {
                "0".repeat(len - 1) + "1"
            } else {
                "_".repeat(len)
            };
            result.replace_range(at..at + len, &placeholder);
        }
        result
    }

    /// The query without the spaces and comments around it.
    pub fn whole(&self) -> Range<usize> {
        self.trimmed(0..self.0.len())
    }

    fn part(&self, place: &Range<usize>) -> &[u8] {
        self.0.get(place.clone()).unwrap_or_default()
    }

    fn trimmed(&self, place: Range<usize>) -> Range<usize> {
        let part = self.part(&place);
        let start = place.start + part.len() - part.trim_ascii_start().len();
        start..start + part.trim_ascii().len()
    }

    /// Splits `place` at the last occurrence of `word` that is outside of brackets. Parentheses around all of `place` are ignored.
    pub fn split(&self, place: &Range<usize>, word: &str) -> Option<[Range<usize>; 2]> {
        let part = self.part(place);
        let mut depth = 0;
        let is_letter =
            |at: usize| part.get(at).is_some_and(|byte| byte.is_ascii_alphabetic() || *byte == b'_');
        for (at, byte) in part.iter().enumerate().skip(1).rev() {
            depth += i32::from(b")]}".contains(byte)) - i32::from(b"([{".contains(byte));
            let is_in_name = is_letter(at) && (is_letter(at - 1) || is_letter(at + word.len()));
            if depth == 0 && !is_in_name && part[at..].starts_with(word.as_bytes()) {
                let at = place.start + at;
                return Some([self.trimmed(place.start..at), self.trimmed(at + word.len()..place.end)]);
            }
        }
        let is_wrapped = part.starts_with(b"(") && part.ends_with(b")");
        is_wrapped.then(|| self.split(&self.trimmed(place.start + 1..place.end - 1), word)).flatten()
    }

    /// The right side of a comparison without the modifier `bool`.
    pub fn without_bool(&self, place: Range<usize>) -> Range<usize> {
        let rest = self.part(&place).strip_prefix(b"bool");
        rest.map_or(place.clone(), |rest| self.trimmed(place.end - rest.len()..place.end))
    }
}

/// The length of `$name`, `${name}` or `${name:format}` at the start of `text`.
fn variable_len(text: &[u8]) -> Option<usize> {
    let run = |rest: &[u8], signs: &[u8]| {
        rest.iter().take_while(|byte| byte.is_ascii_alphanumeric() || signs.contains(byte)).count()
    };
    match text {
        [b'$', b'{', rest @ ..] => Some(run(rest, b"_:.") + 3).filter(|len| text.get(len - 1) == Some(&b'}')),
        [b'$', rest @ ..] => Some(run(rest, b"_") + 1).filter(|len| *len > 1),
        _ => None,
    }
}
