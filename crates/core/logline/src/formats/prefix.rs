//! Reads the header of a logger that has no row of its own. Behind the time, if there is one, it consists of a level and of details such
//! as a thread, a logger and ids, in any order. For example, `2026-03-01 12:00:00 [main] ERROR com.shop.Cart - no stock` has the
//! message `no stock`.

use crate::continuation::exception_name;
use crate::pairs::begins_with_pair;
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

/// The level in capitals between spaces that `text` begins with, perhaps behind a thread in brackets.
pub fn leading_level(text: &[u8]) -> Option<LogLevel> {
    let text = match text {
        [b' ', b'[', thread @ ..] if !begins_with_level(thread) => {
            &thread[memchr::memchr2(b']', b'\n', thread)? + 1..]
        }
        _ => text,
    };
    let text = text.strip_prefix(b" ")?.trim_ascii_start();
    let (word, rest) = text.split_at(text.iter().take_while(|byte| byte.is_ascii_uppercase()).count());
    LogLevel::of_word(rest.starts_with(b" ").then_some(word)?, Ambiguity::Low)
}

/// Whether the first word of `text` is a level.
pub fn begins_with_level(text: &[u8]) -> bool {
    let text = text.trim_ascii_start();
    let letters = text.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
    LogLevel::of_word(&text[..letters], Ambiguity::High).is_some()
}

/// Finds the level among the first words of `text`. It must stand out from a sentence: by capitals, by brackets or by a colon.
pub fn find_level(text: &[u8], has_time: bool) -> Option<HeaderLevel<'_>> {
    let mut rest = text;
    // One plain word can be the name of a logger, but two begin a sentence.
    let mut has_plain_word = false;
    for position in 0..TOKENS_BEFORE_LEVEL_MAX {
        let (token, behind) = take_token(rest);
        let is_enclosed = matches!(token, [b'[' | b'<' | b'(', .., b']' | b'>' | b')']);
        let inside = if is_enclosed { token[1..token.len() - 1].trim_ascii() } else { token };
        let (word, suffix) =
            inside.split_at(inside.iter().take_while(|byte| byte.is_ascii_alphabetic()).count());
        let is_capitals = word.iter().all(u8::is_ascii_uppercase);
        let is_cell = behind.starts_with(b"\t") || behind.trim_ascii_start().starts_with(b"|");
        let follows_time = has_time && position == 0 && word.iter().all(u8::is_ascii_lowercase);
        let is_marked = is_enclosed || is_cell || is_capitals;
        let ambiguity_max = match suffix {
            b"" if is_marked => Some(Ambiguity::Medium),
            [b':' | b'[' | b'/' | b',', ..] if is_capitals => Some(Ambiguity::Medium),
            b":" if !has_plain_word => Some(Ambiguity::Low),
            b"" if follows_time => Some(Ambiguity::Low),
            _ => None,
        };
        if let Some(level) = ambiguity_max.and_then(|ambiguity_max| LogLevel::of_word(word, ambiguity_max)) {
            let is_of_message = token == b"panic:" || (suffix.is_empty() && !is_marked);
            let taken = if is_enclosed { token.len() } else { word.len() };
            let start = text.len() - behind.len() - token.len();
            return Some(HeaderLevel { level, word, end: if is_of_message { start } else { start + taken } });
        }
        let is_plain = !is_enclosed && matches!(suffix, b"" | b":" | b",") && !word.is_empty();
        let ends_header =
            token.is_empty() || token.starts_with(b"/") || (!is_enclosed && suffix.contains(&b'"'));
        if ends_header || (is_plain && has_plain_word) {
            return None;
        }
        has_plain_word |= is_plain;
        rest = behind;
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
    &text[text.iter().take_while(|byte| matches!(byte, b' ' | b'\t' | b'|')).count()..]
}

/// Splits a word, or a bracket with all that it contains, from the start of `text`. It is empty at the end of the first line.
fn take_token(text: &[u8]) -> (&[u8], &[u8]) {
    let text = skip_gap(text);
    let word_end = || text.iter().position(|byte| *byte <= b' ' || *byte == b'|').unwrap_or(text.len());
    text.split_at(bracket_end(text).unwrap_or_else(word_end))
}

fn bracket_end(text: &[u8]) -> Option<usize> {
    let mut depth = 0usize;
    text.first().filter(|first| **first == b'[')?;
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
