//! Finds where a value ends. When in doubt, the value is extended, because ending it too early would leak part of a secret.

use super::decode::ENCODED_SPACE;
use crate::names::{is_among, is_part};
use std::ops::Range;

/// Maximum number of bytes that are looked at to decide what follows.
pub const LOOKAHEAD_BYTES: usize = 64;

/// Schemes of `Authorization` that stay readable. Any other first word may itself be the key.
const SCHEMES: [&str; 13] = [
    "bearer",
    "basic",
    "token",
    "digest",
    "negotiate",
    "ntlm",
    "oauth",
    "dpop",
    "apikey",
    "splunk",
    "geniekey",
    "ssws",
    "aws4-hmac-sha256",
];

pub fn is_scheme(word: &[u8]) -> bool {
    is_among(&SCHEMES, word)
}

pub fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | ENCODED_SPACE)
}

pub fn is_space(byte: u8) -> bool {
    is_blank(byte) || matches!(byte, b'\n' | b'\r')
}

pub fn is_quote(byte: u8) -> bool {
    matches!(byte, b'"' | b'\'' | b'`')
}

/// The first position at or after `at` whose byte does not satisfy `skipped`.
pub fn skip(text: &[u8], at: usize, skipped: fn(u8) -> bool) -> usize {
    at + text.iter().skip(at).take_while(|byte| skipped(**byte)).count()
}

/// Position of the quote that closes the one at `at`, or the end of a text that was cut off.
pub fn closing_quote(text: &[u8], at: usize) -> usize {
    let mut end = at + 1;
    while end < text.len() && text[end] != text[at] {
        end += if text[end] == b'\\' { 2 } else { 1 };
    }
    end.min(text.len())
}

/// Whether a multi-word key of a connection string begins at `at`, as in `User Id=ann`.
fn is_keyword(text: &[u8], at: usize) -> bool {
    const FIRST_WORDS: [&str; 13] = [
        "application",
        "command",
        "connect",
        "connection",
        "data",
        "initial",
        "integrated",
        "max",
        "min",
        "persist",
        "ssl",
        "trust",
        "user",
    ];
    let text = &text[..text.len().min(at + LOOKAHEAD_BYTES)];
    let start = skip(text, at, is_blank);
    let first = &text[start..skip(text, start, is_part)];
    FIRST_WORDS.iter().any(|word| word.as_bytes().eq_ignore_ascii_case(first))
        && text.get(skip(text, start, |byte| is_part(byte) || byte == b' ')) == Some(&b'=')
}

/// Whether another field begins at `at`, as in `user=ann` or `'user': 1`.
pub fn is_field(text: &[u8], at: usize) -> bool {
    let text = &text[..text.len().min(at + LOOKAHEAD_BYTES)];
    let start = skip(text, at, |byte| is_blank(byte) || is_quote(byte) || byte == b'[');
    let end = skip(text, start, |byte| is_part(byte) || b"[]%".contains(&byte));
    // An `=` counts as a separator only if a value follows, because base64 padding also uses `=`.
    let is_separator = match text.get(skip(text, end, is_quote)..).unwrap_or_default() {
        [b'=', next, ..] => *next != b'=' && !is_space(*next),
        [b':', ..] | [b' ', b'=', b'>' | b' ', ..] => true,
        _ => false,
    };
    end > start && is_separator
}

/// Whether the byte at `at` can follow a value. Used to decide whether the bracket or quote just before `at` ends the value.
fn is_border(text: &[u8], at: usize) -> bool {
    text.get(at).is_none_or(|byte| is_space(*byte) || b",)]}>\"'".contains(byte))
}

/// Returns the end of the unquoted value that begins at `start`. `has_spaces` says whether the value may
/// contain spaces.
///
/// A separator such as `,` ends the value only if another field follows: the value is `a,b` in
/// `password=a,b`, but `a` in `password=a,user=b`. A closing bracket ends it only if the bracket was not
/// opened within the value.
pub fn bare(text: &[u8], start: usize, has_spaces: bool) -> usize {
    let mut end = start;
    let mut open = 0usize;
    while let Some(&byte) = text.get(end) {
        let is_end = match byte {
            b'\n' | b'\r' => true,
            b' ' | b'\t' => !has_spaces || is_field(text, end),
            b'&' => is_field(text, end + 1) || text[end..].starts_with(b"&amp;"),
            b',' => is_field(text, end + 1),
            b';' => is_field(text, end + 1) || is_keyword(text, end + 1),
            b')' | b']' | b'}' => open == 0 && is_border(text, end + 1),
            b'"' | b'\'' => is_border(text, end + 1),
            b'\\' => text.get(end + 1) == Some(&b'"') && is_border(text, end + 2),
            b'<' => text.get(end + 1) == Some(&b'/'),
            _ => false,
        };
        if is_end {
            break;
        }
        open += usize::from(b"([{".contains(&byte));
        open = open.saturating_sub(usize::from(b")]}".contains(&byte)));
        end += 1;
    }
    end
}

/// `place` without the punctuation that follows a value.
pub fn trimmed(text: &[u8], place: Range<usize>) -> Range<usize> {
    let last = text[place.clone()].iter().rposition(|byte| !is_blank(*byte) && !b",;".contains(byte));
    place.start..last.map_or(place.start, |last| place.start + last + 1)
}

/// End of a list such as `a=1; b="x y"` or `a="1", b="2"`, which ends at a space that does not follow one of `joiners`.
pub fn parameters(text: &[u8], start: usize, joiners: &[u8]) -> usize {
    let mut end = start;
    while let Some(&byte) = text.get(end) {
        let before = if end > start { text[end - 1] } else { 0 };
        match byte {
            b'"' if before == b'=' && !is_border(text, end + 1) => end = closing_quote(text, end),
            b'\n' | b'\r' => break,
            b' ' | b'\t' if !joiners.contains(&before) => break,
            b',' if !joiners.contains(&b',')
                && text.get(end + 1) == Some(&b' ')
                && is_field(text, end + 1) =>
            {
                break;
            }
            b')' | b']' | b'}' | b'"' | b'\'' if is_border(text, end + 1) => break,
            _ => {}
        }
        end += 1;
    }
    end.min(text.len())
}

/// Returns the range of the credentials in the `Authorization` value at `start`.
///
/// A known scheme is left out, so `Bearer abc` gives `abc`. An unknown first word is included, because it may
/// be the key. Fields that follow an unknown word count as its parameters only if `is_header` is set.
pub fn credentials(text: &[u8], start: usize, is_header: bool) -> Range<usize> {
    let word_end = skip(text, start, is_part);
    let next = skip(text, word_end, is_blank);
    let word = &text[start..word_end];
    let is_known = is_scheme(word);
    let has_parameters = is_field(text, next);
    if next == word_end || !is_known && !is_header && has_parameters {
        return start..bare(text, start, false);
    }
    let end = if has_parameters { parameters(text, next, b",") } else { bare(text, next, false) };
    (if is_known { next } else { start })..end
}

/// The indented lines of a block scalar of YAML, whose `|` or `>` is at `at`.
pub fn block(text: &[u8], at: usize) -> Option<Range<usize>> {
    let line_end = skip(text, at + 1, |byte| b"+-\r".contains(&byte));
    let start = skip(text, line_end + 1, is_blank);
    let indent = start - line_end - 1;
    if text.get(line_end) != Some(&b'\n') || indent == 0 {
        return None;
    }
    let mut end = skip(text, start, |byte| byte != b'\n');
    while end < text.len() && skip(text, end + 1, is_blank) - end > indent {
        end = skip(text, end + 1, |byte| byte != b'\n');
    }
    Some(start..end)
}
