//! Recognises the header that a logger puts before a message: a timestamp, a level, or both.

use crate::level::{LevelReader, LevelSource};
use crate::request::roles::is_method;
use crate::scan::letters;
use crate::time::own::{TimePlace, own_time};
use crate::time::parse::parse;
use model::log_level::{Ambiguity, LogLevel};

/// A level is recognised only within this many bytes of the start of a line.
const LEVEL_BYTES_MAX: usize = 100;
/// Loggers pad a level with at most this many spaces.
const PADDING_MAX: usize = 3;
/// Koa writes these before a request that arrives, is answered, fails or is aborted.
const KOA_ARROWS: [&[u8]; 4] = [b"  <-- ", b"  --> ", b"  xxx ", b"  -x- "];

/// The kind of an entry, as its first line tells it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Header {
    /// The level is a warning or worse.
    Problem,
    /// The level is below warning.
    Ordinary,
    /// The line describes a request in an access log.
    Request,
    /// The line has a timestamp, but no level.
    Time,
    /// The line is a bare message.
    Missing,
}

impl Header {
    pub(crate) fn of(line: &[u8]) -> Self {
        let time = own_time(line);
        if is_request(line) || time.is_some_and(|time| time.place == TimePlace::AccessLog) {
            return Self::Request;
        }
        match LevelReader::standard().read(line) {
            Some(found) if found.source == LevelSource::Status => Self::Request,
            Some(found) if found.source.is_stated() => Self::of_level(found.level),
            _ => match first_level(line) {
                Some((_, level)) => Self::of_level(level),
                None if time.is_some() => Self::Time,
                None => Self::Missing,
            },
        }
    }

    fn of_level(level: LogLevel) -> Self {
        if level >= LogLevel::Warn { Self::Problem } else { Self::Ordinary }
    }
}

/// Whether `line` begins with a header, so that it is the first line of an entry.
pub(crate) fn has_header(line: &[u8]) -> bool {
    let text = line.trim_ascii_start();
    let padding = line.len() - text.len();
    if padding == 0 {
        let begins_with_level = first_level(line).is_some_and(|(at, _)| matches!(line[..at], [] | [b'[']));
        return line.starts_with(b"{\"") || is_request(line) || begins_with_level || own_time(line).is_some();
    }
    // An indented line has a header only if it starts with a padded level in capitals, or with one space
    // before a time or request. The fields of a printed object must not match: they are indented by two
    // spaces, and can be dates or have the name `error`.
    let has_padded_level =
        || first_level(text).is_some_and(|(at, _)| at == 0 && text[1].is_ascii_uppercase());
    line[0] == b' '
        && (is_request(line)
            || (padding <= PADDING_MAX && has_padded_level())
            || (padding == 1 && (is_request(text) || parse(text).is_some())))
}

/// Whether `line` is the header of a message that begins on the following line, `next`. Such a header is a
/// timestamp, either alone or followed by a class and a method, as `java.util.logging` writes it.
pub(crate) fn is_header_of(line: &[u8], next: &[u8]) -> bool {
    let Some((_, length)) = parse(line) else { return false };
    let source = line[length..].trim_ascii();
    if source.is_empty() {
        return !has_header(next);
    }
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"._$<> ".contains(byte);
    // The level may be localised, so any word in capitals counts.
    let level = next.iter().take_while(|byte| byte.is_ascii_uppercase() || !byte.is_ascii()).count();
    level > 0
        && matches!(next[level..], [b':', b' '] | [b':', b' ', b'!'..=u8::MAX, ..])
        && source.iter().all(is_name)
        && source.split(|byte| *byte == b' ').count() <= 2
        && first_level(source).is_none()
}

fn is_request(line: &[u8]) -> bool {
    let line = KOA_ARROWS.iter().find_map(|arrow| line.strip_prefix(*arrow)).unwrap_or(line);
    let method = letters(line);
    is_method(method) && line[method.len()..].starts_with(b" /")
}

/// Returns the first level in `line`, with its offset. A word in capitals always counts. A word in
/// lower case counts only after `[` or `=`, or before `]` or `:`.
fn first_level(line: &[u8]) -> Option<(usize, LogLevel)> {
    let head = &line[..line.len().min(LEVEL_BYTES_MAX)];
    let mut start = 0;
    for word in head.split(|byte| !byte.is_ascii_alphabetic()) {
        let is_marked = word.iter().all(u8::is_ascii_uppercase)
            || (word.iter().all(u8::is_ascii_lowercase)
                && (matches!(head[..start].last(), Some(b'[' | b'='))
                    || matches!(head.get(start + word.len()), Some(b']' | b':'))));
        if is_marked && let Some(level) = LogLevel::of_word(word, Ambiguity::Medium) {
            return Some((start, level));
        }
        start = (start + word.len() + 1).min(head.len());
    }
    None
}
