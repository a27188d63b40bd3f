//! Regular expressions that find a text in a stored line, however a logger has escaped or coloured it.
//!
//! A search thus needs no decoded copy of a line, and the store derives its prefilters from the expression as from any other.
//!
//! The *plain* characters `[A-Za-z0-9_.-]` are an exception: they match only as themselves, and without a colour code between two
//! of them. No logger escapes them, and filters and indexes hold the words and ids of a line as they are stored, so another
//! spelling could be found only by reading every page.

use super::Needle;
use crate::go_regex::{GoRegex, quote_meta};
use base::Result;
use regex_syntax::hir::{ClassUnicode, ClassUnicodeRange};
use std::sync::Arc;

/// Any number of colour codes, which may be escaped themselves.
pub const COLOURS: &str = r"(?:(?:\x1b|\\+(?:u001b|x1b))\[[0-?]*[a-z])*";

/// The start of an escape. It has several backslashes in JSON that is quoted within JSON.
const BACKSLASHES: &str = r"\\+";

/// The needle for `text` in any case and spelling.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a text that is too long for a regular expression.
pub fn needle(text: &str) -> Result<Needle> {
    let has_one_spelling = text.chars().all(|letter| is_plain(letter) && !letter.is_ascii_alphabetic());
    if has_one_spelling { Ok(Needle::text(text.as_bytes())) } else { needle_of_pattern(&pattern(text)) }
}

/// The needle for the expression `pattern` in any case.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an expression that is too long.
pub fn needle_of_pattern(pattern: &str) -> Result<Needle> {
    Ok(Needle::Regex(Arc::new(GoRegex::new(&format!("(?i){pattern}"))?)))
}

/// The expression for `text` in any spelling. It must be compiled to ignore case.
pub fn pattern(text: &str) -> String {
    let mut pattern = String::new();
    let mut previous = None;
    for letter in text.chars() {
        if previous.is_some_and(|previous| !is_plain(previous) || !is_plain(letter)) {
            pattern += COLOURS;
        }
        // A match may begin at the last of several backslashes. It then begins with a literal, which is found faster.
        pattern += &pattern_of_letter(letter, if previous.is_none() { r"\\" } else { BACKSLASHES });
        previous = Some(letter);
    }
    pattern
}

fn is_plain(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '_' | '.' | '-')
}

/// Matches `ü` as itself, as JSON's `\u00fc` and as nginx's `\xC3\xBC`. Escapes begin with the expression `start`.
fn pattern_of_letter(letter: char, start: &str) -> String {
    let literal = quote_meta(&letter.to_string());
    if is_plain(letter) {
        return literal;
    }
    let mut escapes = Vec::from_iter(short_escape(letter).map(str::to_owned));
    let mut cases = ClassUnicode::new([ClassUnicodeRange::new(letter, letter)]);
    cases.case_fold_simple();
    for case in cases.iter().flat_map(|range| range.start()..=range.end()).map(String::from) {
        escapes
            .push(Vec::from_iter(case.encode_utf16().map(|unit| format!("u{unit:04x}"))).join(BACKSLASHES));
        escapes.push(Vec::from_iter(case.bytes().map(|byte| format!("x{byte:02x}"))).join(BACKSLASHES));
    }
    format!("(?:{literal}|{start}{})", escapes.join(&format!("|{start}")))
}

/// The expression for the rest of an escape such as `\n`, after its backslash.
fn short_escape(letter: char) -> Option<&'static str> {
    Some(match letter {
        '"' => "\"",
        '\'' => "'",
        '/' => "/",
        '\\' => r"\\",
        '\x08' => "b",
        '\x0c' => "f",
        '\n' => "n",
        '\r' => "r",
        '\t' => "t",
        _ => return None,
    })
}
