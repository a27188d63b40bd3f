//! Matches the pieces of a pattern against a text.

use super::pattern::{Kind, METHOD, PATH, Piece, SEVERITY, Slot};
use super::sink::Sink;
use super::{extras, prefix};
use crate::continuation::exception_name;
use crate::request::roles::{is_method, parse_status};
use crate::time::{self, digits};
use crate::value::split_string;
use model::log_level::{Ambiguity, LogLevel};

/// A value of the kind `text` has at most this many bytes.
const TEXT_BYTES_MAX: usize = 1024;
/// The length of `OPTIONS`.
const METHOD_BYTES_MAX: usize = 7;

/// The result of a match, apart from its fields. Positions count from the start of the text.
#[derive(Clone, Copy, Debug, Default)]
pub struct Match {
    pub level: Option<LogLevel>,
    /// The level of syslog's priority, which senders often leave at its default.
    pub priority: Option<LogLevel>,
    pub status: Option<u16>,
    /// The start of the text that may have a format of its own.
    pub inner: Option<usize>,
    /// The start of the message.
    pub message: Option<usize>,
}

pub struct Matcher<'t, 's, S> {
    pub text: &'t [u8],
    pub at: usize,
    /// The end of the time that leads the text, or 0.
    pub time_end: usize,
    pub found: Match,
    pub sink: &'s mut S,
}

impl<'t, S: Sink> Matcher<'t, '_, S> {
    /// Matches `pieces` at the current position. If they do not match, nothing changes.
    pub fn attempt(&mut self, pieces: &[Piece]) -> bool {
        let at = self.at;
        let found = self.found;
        let count = self.sink.count();
        let is_match = pieces.iter().all(|piece| self.piece(piece).map(|length| self.at += length).is_some());
        if !is_match {
            self.at = at;
            self.found = found;
            self.sink.truncate(count);
        }
        is_match
    }

    /// Matches `piece`, and returns the number of bytes to skip.
    #[inline(always)]
    fn piece(&mut self, piece: &Piece) -> Option<usize> {
        let rest = self.text.get(self.at..)?;
        match piece {
            Piece::Literal(text) => begins_with(rest, text).then_some(text.len()),
            Piece::Spaces(count) => {
                let length = run(rest, |byte| byte == b' ');
                (length >= *count || is_line_end(&rest[length..])).then_some(length)
            }
            Piece::LineBreak => {
                let length = usize::from(rest.first() == Some(&b'\r'));
                (rest.get(length) == Some(&b'\n')).then_some(length + 1)
            }
            Piece::Optional(pieces) => {
                self.attempt(pieces);
                Some(0)
            }
            Piece::Value(slot) => self.value(slot, rest),
        }
    }

    fn value(&mut self, slot: &Slot, rest: &'t [u8]) -> Option<usize> {
        let length = match slot.kind {
            Kind::Level | Kind::Letter | Kind::Mark => {
                let (level, length) = level(slot.kind, rest)?;
                self.found.level = Some(level);
                length
            }
            Kind::Priority => {
                let number = rest.strip_prefix(b"<")?;
                let (number, _) =
                    number.split_at_checked(digits(number)).filter(|(_, end)| end.starts_with(b">"))?;
                let severity = str::from_utf8(number).ok()?.parse::<u8>().ok()? % 8;
                self.found.priority = Some(LogLevel::of_field(b"PRIORITY", &[b'0' + severity])?.level);
                number.len() + 2
            }
            Kind::Status => {
                let length = run(rest, |byte| byte.is_ascii_alphanumeric() || byte == b'.');
                let digits = &rest[..length];
                self.found.status = Some(if digits == b"0" { 0 } else { parse_status(digits)? });
                length
            }
            Kind::Quoted => {
                let (contents, _) = split_string(rest.strip_prefix(b"\"")?)?;
                self.keep(slot.name, contents);
                return Some(contents.len() + 2);
            }
            Kind::Request => self.request(rest)?,
            Kind::Extras => {
                extras::find(rest).keep_in(self.sink);
                0
            }
            Kind::Message => {
                self.found.inner = Some(self.at);
                self.found.message = Some(self.at);
                0
            }
            Kind::Header => self.header().map(|()| 0)?,
            _ => plain_length(slot, rest)?,
        };
        self.keep(slot.name, &rest[..length]);
        Some(length)
    }

    fn keep(&mut self, name: &'static str, value: &'t [u8]) {
        if S::KEEPS && !name.is_empty() && !matches!(value.trim_ascii(), b"" | b"-") {
            self.sink.push(name, value.trim_ascii());
        }
    }

    fn request(&mut self, rest: &'t [u8]) -> Option<usize> {
        let quoted = rest.strip_prefix(b"\"")?;
        let method = run(quoted, |byte| byte.is_ascii_uppercase());
        let (contents, _) = split_string(quoted[method..].strip_prefix(b" ").filter(|_| method >= 3)?)?;
        if S::KEEPS {
            self.keep(METHOD, &quoted[..method]);
            self.keep(PATH, &contents[..memchr::memchr(b' ', contents).unwrap_or(contents.len())]);
        }
        Some(method + contents.len() + 3)
    }

    fn header(&mut self) -> Option<()> {
        let has_time = self.time_end > 0;
        let mut end = self.time_end + run(&self.text[self.time_end..], |byte| byte == b']');
        let rest = &self.text[end..];
        match prefix::find_level(rest, has_time) {
            Some(found) => {
                self.found.level = Some(found.level);
                self.keep(SEVERITY, found.word);
                end += found.end;
            }
            None if has_time => {}
            None => return None,
        }
        self.found.inner = Some(end + run(&self.text[end..], |byte| matches!(byte, b' ' | b':' | b'|')));
        if S::KEEPS {
            let message = prefix::skip_details(&self.text[end..], self.found.level.is_some());
            self.found.message = Some(self.text.len() - message.len());
        }
        Some(())
    }
}

/// The level at the start of `text`, with its length.
fn level(kind: Kind, text: &[u8]) -> Option<(LogLevel, usize)> {
    match (kind, text.first()?) {
        (Kind::Letter, letter) => Some((LogLevel::of_letter(*letter)?, 1)),
        (Kind::Mark, b'.' | b'-') => Some((LogLevel::Debug, 1)),
        (Kind::Mark, b'*') => Some((LogLevel::Info, 1)),
        (Kind::Mark, b'#') => Some((LogLevel::Warn, 1)),
        (Kind::Mark, _) => None,
        _ => {
            let letters = run(text, |byte| byte.is_ascii_alphabetic());
            // PostgreSQL has `DEBUG1`, and Apache `trace8`.
            Some((LogLevel::of_word(&text[..letters], Ambiguity::High)?, letters + digits(&text[letters..])))
        }
    }
}

/// The length of a value that tells nothing but its text.
fn plain_length(slot: &Slot, text: &[u8]) -> Option<usize> {
    let stop = slot.until.first().copied().unwrap_or(b' ');
    let word = || &text[..run(text, |byte| byte > b' ' && byte != stop)];
    let length_if = |value: &[u8], is_valid: bool| if is_valid { value.len() } else { 0 };
    let length = match slot.kind {
        Kind::Text => return text_length(text, slot.until),
        Kind::Thread => return text_length(text, slot.until).filter(|_| !prefix::begins_with_level(text)),
        Kind::ToRequest => return distance_to_request(text),
        Kind::ToMethod => return distance_to_method(text),
        Kind::End => return is_line_end(text.trim_ascii_start()).then_some(0),
        Kind::Outcome => return extras::ends_request(text).then_some(0),
        Kind::Time | Kind::MonthTime => time::length(text)?,
        Kind::Number => digits(text),
        Kind::Decimal => run(text, |byte| byte.is_ascii_digit() || byte == b'.'),
        Kind::Hex => run(text, |byte| byte.is_ascii_hexdigit()),
        Kind::Capitals => run(text, |byte| byte.is_ascii_uppercase()),
        Kind::Count => {
            let word = &text[..run(text, |byte| byte > b' ')];
            length_if(word, word == b"-" || digits(word) == word.len())
        }
        Kind::Address => {
            let address = &text[..run(text, |byte| byte.is_ascii_hexdigit() || matches!(byte, b'.' | b':'))];
            length_if(address, address.iter().any(|byte| matches!(byte, b'.' | b':')))
        }
        Kind::Host => {
            let host = &text[..run(text, |byte| byte.is_ascii_alphanumeric() || b"._-/".contains(&byte))];
            length_if(host, LogLevel::of_word(host, Ambiguity::Medium).is_none())
        }
        Kind::Name => {
            let name = &text[..run(text, |byte| byte > b' ')];
            let name = name.strip_suffix(b":").unwrap_or(name);
            length_if(name, prefix::is_qualified(name) && exception_name(name).is_none())
        }
        Kind::Place => length_if(word(), word().contains(&b':') && word().last()?.is_ascii_digit()),
        Kind::Method => length_if(word(), is_method(word())),
        _ => word().len(),
    };
    (length > 0).then_some(length)
}

/// The number of bytes before `until` in the first line of `text`. A space at the end of `until` also matches the end of a line.
fn text_length(text: &[u8], until: &[u8]) -> Option<usize> {
    let wanted = until.trim_ascii_end();
    let first = *wanted.first()?;
    let mut at = 0;
    loop {
        at += memchr::memchr2(first, b'\n', text.get(at..text.len().min(TEXT_BYTES_MAX))?)?;
        let is_followed =
            wanted.len() == until.len() || text.get(at + wanted.len()).is_none_or(|byte| *byte <= b' ');
        if is_followed && begins_with(&text[at..], wanted) {
            return Some(at);
        }
        if text[at] == b'\n' {
            return None;
        }
        at += 1;
    }
}

fn distance_to_request(text: &[u8]) -> Option<usize> {
    let at = memchr::memchr2(b'"', b'\n', text)?;
    // Python's `urllib3` writes the URL of a server before its own calls.
    let last_word = text[..at].trim_ascii_end().rsplit(|byte| *byte == b' ').next()?;
    (!last_word.windows(3).any(|bytes| bytes == b"://")).then_some(at)
}

fn distance_to_method(text: &[u8]) -> Option<usize> {
    let slash = memchr::memchr2(b'/', b'\n', text).filter(|at| text[*at] == b'/')?;
    let before = text[..slash].strip_suffix(b" ")?;
    let letters =
        before.iter().rev().take(METHOD_BYTES_MAX + 1).take_while(|byte| byte.is_ascii_alphabetic());
    Some(before.len() - letters.count())
}

/// Like `starts_with`, but faster for the few bytes of a literal, because it calls no function.
#[inline(always)]
fn begins_with(text: &[u8], start: &[u8]) -> bool {
    text.len() >= start.len() && text.iter().zip(start).all(|(one, other)| one == other)
}

fn is_line_end(text: &[u8]) -> bool {
    matches!(text.first(), None | Some(b'\r' | b'\n'))
}

/// The number of bytes at the start of `text` that are `wanted`.
#[inline(always)]
fn run(text: &[u8], wanted: impl Fn(u8) -> bool) -> usize {
    text.iter().position(|byte| !wanted(*byte)).unwrap_or(text.len())
}
