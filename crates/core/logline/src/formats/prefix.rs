//! Reads the header of a logger that has no row of its own. Behind the time, if there is one, it consists of a level and of details such
//! as a thread, a logger and ids, in any order. For example, `2026-03-01 12:00:00 [main] ERROR com.shop.Cart - no stock` has the
//! message `no stock`.

use crate::continuation::exception_name;
use crate::pairs::begins_with_pair;
use crate::scan::{self, letters, run};
use crate::time;
use model::log_fields::{ERROR, LINES, MESSAGE, is_named};
use model::log_level::{Ambiguity, LogLevel};

/// Maximum number of words and brackets before a level.
const TOKENS_BEFORE_LEVEL_MAX: usize = 8;
/// Maximum number of words and brackets between the level and the message.
const DETAILS_MAX: usize = 24;
/// A longer text in brackets is no detail.
const BRACKET_BYTES_MAX: usize = 256;
/// The shortest text of hexadecimal digits that is taken for an id.
const ID_BYTES_MIN: usize = 16;

/// The level in a header.
pub struct HeaderLevel<'t> {
    pub level: LogLevel,
    pub word: &'t [u8],
    /// The position behind the level; before it if the word also belongs to the message.
    pub end: usize,
}

/// The level in capitals that `text` begins with, behind a space and perhaps a thread in brackets.
pub fn leading_level(text: &[u8]) -> Option<LogLevel> {
    let text = match text {
        [b' ', b'[', thread @ ..] if !begins_with_level(thread) => {
            &thread[memchr::memchr2(b']', b'\n', thread)? + 1..]
        }
        _ => text,
    };
    let text = text.strip_prefix(b" ")?.trim_ascii_start();
    match text.split_at(run(text, |byte| byte.is_ascii_uppercase())) {
        (word, [b' ', ..]) => LogLevel::of_word(word, Ambiguity::Low),
        (word, [b':', b' ', ..]) => LogLevel::of_word(word, Ambiguity::Medium),
        _ => None,
    }
}

/// Whether the first word of `text` is a level.
pub fn begins_with_level(text: &[u8]) -> bool {
    LogLevel::of_word(letters(text.trim_ascii_start()), Ambiguity::High).is_some()
}

/// A word of a header, or a bracket with its contents.
struct Token<'t> {
    text: &'t [u8],
    is_enclosed: bool,
    /// The letters at its start, within any brackets.
    word: &'t [u8],
    /// The text behind these letters, within any brackets.
    suffix: &'t [u8],
    /// The rest of the line.
    behind: &'t [u8],
}

impl<'t> Token<'t> {
    #[inline(always)]
    fn first_of(line: &'t [u8]) -> Self {
        let (text, behind) = take_token(line);
        let is_enclosed = matches!(text, [b'[' | b'<' | b'(', .., b']' | b'>' | b')']);
        let inside = if is_enclosed { text[1..text.len() - 1].trim_ascii() } else { text };
        let word = letters(inside);
        Self { text, is_enclosed, word, suffix: &inside[word.len()..], behind }
    }

    /// Whether it can be a word of a sentence.
    fn is_plain(&self) -> bool {
        !self.is_enclosed && matches!(self.suffix, b"" | b":" | b",") && !self.word.is_empty()
    }

    /// Whether it is the end of the line, a path or a quotation.
    fn ends_header(&self) -> bool {
        matches!(self.text, [] | [b'/', ..]) || (!self.is_enclosed && self.suffix.contains(&b'"'))
    }

    /// The level that it states, if its word stands out from a sentence. The `end` of the result counts from the start of the token.
    fn level(&self, follows_time: bool, follows_plain_word: bool) -> Option<HeaderLevel<'t>> {
        let is_capitals = self.word.iter().all(u8::is_ascii_uppercase);
        let is_cell = self.behind.starts_with(b"\t") || self.behind.trim_ascii_start().starts_with(b"|");
        let is_marked = self.is_enclosed || is_cell || is_capitals;
        let ambiguity_max = match self.suffix {
            b"" if is_marked => Ambiguity::Medium,
            [b':' | b'[' | b'/' | b',', ..] if is_capitals => Ambiguity::Medium,
            b":" if !follows_plain_word => Ambiguity::Low,
            b"" if follows_time && self.word.iter().all(u8::is_ascii_lowercase) => Ambiguity::Low,
            _ => return None,
        };
        let level = LogLevel::of_word(self.word, ambiguity_max)?;
        let is_of_message = self.text == b"panic:" || (self.suffix.is_empty() && !is_marked);
        let taken = if self.is_enclosed { self.text } else { self.word };
        Some(HeaderLevel { level, word: self.word, end: if is_of_message { 0 } else { taken.len() } })
    }
}

/// Finds the level among the first words of `text`. It must stand out from a sentence: by capitals, by brackets or by a colon.
pub fn find_level(text: &[u8], has_time: bool) -> Option<HeaderLevel<'_>> {
    let mut rest = text;
    // One plain word can be the name of a logger, but two begin a sentence.
    let mut has_plain_word = false;
    for position in 0..TOKENS_BEFORE_LEVEL_MAX {
        let token = Token::first_of(rest);
        let may_be_level = LogLevel::of_word(token.word, Ambiguity::Medium).is_some();
        if may_be_level && let Some(found) = token.level(has_time && position == 0, has_plain_word) {
            let start = text.len() - token.behind.len() - token.text.len();
            return Some(HeaderLevel { end: start + found.end, ..found });
        }
        if token.ends_header() || (has_plain_word && token.is_plain()) {
            return None;
        }
        has_plain_word |= token.is_plain();
        rest = token.behind;
    }
    None
}

/// Skips the details at the start of `text`, which follows the level, or the time in a line without a level.
pub fn skip_details(text: &[u8], has_level: bool) -> &[u8] {
    let mut rest = skip_gap(text.strip_prefix(b":").unwrap_or(text));
    let whole = rest;
    for _ in 0..DETAILS_MAX {
        let (token, behind) = take_token(rest);
        let (next, behind_next) = take_token(behind);
        let has_more = !take_token(behind_next).0.is_empty();
        rest = skip_gap(match time::length(rest) {
            Some(length) => &rest[length..],
            None if token.is_empty() => break,
            None if is_id_name(token) => behind_next,
            None if is_context(token) || is_logger(token) => behind,
            // The name of a logger before a separator.
            None if matches!(next, b"-" | b":") && has_more && exception_name(token).is_none() => behind,
            // A number between the level and a plain word begins the message.
            None if is_number(token) && has_level && !next.iter().all(u8::is_ascii_alphabetic) => behind,
            None => break,
        });
        if token == b":" {
            break;
        }
    }
    if rest.is_empty() { whole } else { rest }
}

fn skip_gap(text: &[u8]) -> &[u8] {
    &text[run(text, |byte| matches!(byte, b' ' | b'\t' | b'|'))..]
}

/// Splits a word, or a bracket with all that it contains, from the start of `text`. It is empty at the end of the first line.
#[inline(always)]
fn take_token(text: &[u8]) -> (&[u8], &[u8]) {
    let text = skip_gap(text);
    let bracket = if text.starts_with(b"[") { bracket_end(text) } else { None };
    text.split_at(bracket.unwrap_or_else(|| scan::word(text, b'|').len()))
}

/// The position behind the bracket that closes the one at the start of `text`.
fn bracket_end(text: &[u8]) -> Option<usize> {
    let mut depth = 0usize;
    let closing = text.iter().take(BRACKET_BYTES_MAX).take_while(|byte| **byte != b'\n').position(|byte| {
        depth = depth + usize::from(*byte == b'[') - usize::from(*byte == b']');
        depth == 0
    });
    Some(closing? + 1)
}

fn is_number(token: &[u8]) -> bool {
    token.iter().all(u8::is_ascii_digit)
}

/// Whether `token` is a label such as `TraceID:`, whose value is the next word.
fn is_id_name(token: &[u8]) -> bool {
    let letters = || token.iter().filter(|byte| !b"_-.".contains(byte)).map(u8::to_ascii_lowercase);
    ["traceid:", "spanid:", "requestid:"].iter().any(|name| letters().eq(name.bytes()))
}

/// Whether `token` is a bracket, a separator, an id, or a pair that holds no message.
fn is_context(token: &[u8]) -> bool {
    let is_id =
        token.len() >= ID_BYTES_MIN && token.iter().all(|byte| byte.is_ascii_hexdigit() || *byte == b'-');
    let key = token.split(|byte| *byte == b'=').next().and_then(|key| str::from_utf8(key).ok()).unwrap_or("");
    let holds_text = || MESSAGE.names(LINES).chain(ERROR.names(LINES)).any(|name| is_named(key, name));
    let is_pair = begins_with_pair(token) && !token.contains(&b'"') && !holds_text();
    is_id || is_pair || token.starts_with(b"[") || token.iter().all(|byte| b"-#:]".contains(byte))
}

/// Whether `token` names a logger, a source file, or a program such as `sshd[17]:`.
fn is_logger(token: &[u8]) -> bool {
    let name = token.strip_suffix(b":").unwrap_or(token);
    token.ends_with(b"]:") || (is_qualified(name) && exception_name(name).is_none())
}

/// Whether `name` is like `com.shop.Cart`, `shop::cart` or `Cart#add`.
pub fn is_qualified(name: &[u8]) -> bool {
    let has = |part: &[u8]| name.windows(part.len()).any(|bytes| bytes == part);
    (has(b".") || has(b"#") || has(b"::"))
        && name.first().is_some_and(u8::is_ascii_alphabetic)
        && !name.ends_with(b".")
        && !name.iter().any(|byte| b"(\"=".contains(byte))
        && !has(b"://")
}
