//! Matches the steps of a pattern against a text.

use super::pattern::{Kind, METHOD, Optional, PATH, SEVERITY, STATUS, Step, level_of_letter};
use super::sink::Sink;
use super::{extras, prefix};
use crate::continuation::exception_name;
use crate::request::roles::{is_method, parse_status};
use crate::scan::{letters, run, word};
use crate::time::{self, digits};
use crate::value::split_string;
use model::log_level::{Ambiguity, LogLevel};

/// A value of the kind `text` has at most this many bytes.
const TEXT_BYTES_MAX: usize = 1024;
/// The length of `GET`.
const METHOD_BYTES_MIN: usize = 3;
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
    /// The end of the time that leads the text, or 0.
    pub time_end: usize,
    pub found: Match,
    pub sink: &'s mut S,
}

impl<'t, S: Sink> Matcher<'t, '_, S> {
    /// Matches `steps` at the start of `rest`, the end of the text, and returns the text behind them. If they do not match, no field is
    /// kept.
    pub fn attempt(&mut self, steps: &[Step], mut rest: &'t [u8]) -> Option<&'t [u8]> {
        let count = self.sink.count();
        for step in steps {
            let Some(behind) = self.step(step, rest) else {
                self.sink.truncate(count);
                return None;
            };
            rest = behind;
        }
        Some(rest)
    }

    #[inline(always)]
    fn step(&mut self, step: &Step, rest: &'t [u8]) -> Option<&'t [u8]> {
        let rest = skip_spaces(rest, step.spaces)?;
        let rest = skip_literal(rest, step.before)?;
        let rest = self.value(step, rest)?;
        skip_literal(rest, step.after)
    }

    /// Matches the value of `step`, and returns the text behind it.
    #[inline(always)]
    fn value(&mut self, step: &Step, rest: &'t [u8]) -> Option<&'t [u8]> {
        let length = match step.kind {
            Kind::Nothing => return Some(rest),
            Kind::Optional => return Some(self.optional(step.optional.as_ref()?, rest)),
            Kind::Word => nonzero(word(rest, step.stop()).len())?,
            Kind::Number => nonzero(digits(rest))?,
            Kind::Text => text_length(rest, step.until)?,
            Kind::Level | Kind::Letter | Kind::Mark => self.level(step.kind, rest)?,
            Kind::Priority => self.priority(rest)?,
            Kind::Status => self.status(rest)?,
            Kind::Quoted => return self.quoted(step.name, rest),
            Kind::Request => return self.request(rest),
            Kind::CommonLog => return self.common_log(rest),
            Kind::Header => return self.header().map(|()| rest),
            Kind::Extras => {
                extras::find(rest).keep_in(self.sink);
                return Some(rest);
            }
            Kind::Message => {
                self.found.inner = Some(self.text.len() - rest.len());
                self.found.message = self.found.inner;
                return Some(rest);
            }
            _ => plain_length(step, rest)?,
        };
        let (value, behind) = rest.split_at_checked(length)?;
        self.keep(step.name, value);
        Some(behind)
    }

    #[inline(always)]
    fn optional(&mut self, optional: &Optional, rest: &'t [u8]) -> &'t [u8] {
        let first = rest.iter().find(|byte| **byte != b' ').unwrap_or(&b'\n');
        if optional.first_bytes[usize::from(*first)] {
            self.attempt(&optional.steps, rest).unwrap_or(rest)
        } else {
            rest
        }
    }

    #[inline(always)]
    fn keep(&mut self, name: &'static str, value: &'t [u8]) {
        if !S::KEEPS || name.is_empty() {
            return;
        }
        let value = value.trim_ascii();
        if !matches!(value, b"" | b"-") {
            self.sink.push(name, value);
        }
    }

    /// Notes the level at the start of `rest`, and returns its length.
    fn level(&mut self, kind: Kind, rest: &[u8]) -> Option<usize> {
        let first = *rest.first()?;
        let mut length = 1;
        self.found.level = match (kind, first) {
            (Kind::Letter, _) => level_of_letter(first),
            (Kind::Mark, b'.' | b'-') => Some(LogLevel::Debug),
            (Kind::Mark, b'*') => Some(LogLevel::Info),
            (Kind::Mark, b'#') => Some(LogLevel::Warn),
            (Kind::Mark, _) => None,
            _ => {
                let name = letters(rest);
                // PostgreSQL has `DEBUG1`, and Apache `trace8`.
                length = name.len() + digits(&rest[name.len()..]);
                LogLevel::of_word(name, Ambiguity::High)
            }
        };
        self.found.level.and(Some(length))
    }

    /// Notes the priority at the start of `rest`, and returns its length.
    #[inline(never)]
    fn priority(&mut self, rest: &[u8]) -> Option<usize> {
        let inside = rest.strip_prefix(b"<")?;
        let (number, [b'>', ..]) = inside.split_at(digits(inside)) else { return None };
        let text = str::from_utf8(number).ok()?;
        let severity = text.parse::<u8>().ok()? % 8;
        self.found.priority = Some(LogLevel::of_field(b"PRIORITY", &[b'0' + severity])?.level);
        Some(number.len() + "<>".len())
    }

    /// Notes the status at the start of `rest`, and returns its length.
    fn status(&mut self, rest: &[u8]) -> Option<usize> {
        let (number, behind) = rest.split_at(digits(rest));
        if behind.first().is_some_and(|next| next.is_ascii_alphabetic() || *next == b'.') {
            return None;
        }
        self.found.status = Some(if number == b"0" { 0 } else { parse_status(number)? });
        Some(number.len())
    }

    fn quoted(&mut self, name: &'static str, rest: &'t [u8]) -> Option<&'t [u8]> {
        let quoted = rest.strip_prefix(b"\"")?;
        let (contents, behind) = split_string(quoted)?;
        self.keep(name, contents);
        Some(behind)
    }

    #[inline(always)]
    fn request(&mut self, rest: &'t [u8]) -> Option<&'t [u8]> {
        let quoted = rest.strip_prefix(b"\"")?;
        let method = &quoted[..run(quoted, |byte| byte.is_ascii_uppercase())];
        let target =
            quoted[method.len()..].strip_prefix(b" ").filter(|_| method.len() >= METHOD_BYTES_MIN)?;
        let (contents, behind) = split_string(target)?;
        if S::KEEPS {
            self.keep(METHOD, method);
            self.keep(PATH, word(contents, b' '));
        }
        Some(behind)
    }

    #[inline(never)]
    fn common_log(&mut self, rest: &'t [u8]) -> Option<&'t [u8]> {
        let rest = self.column("client", skip_virtual_host(rest))?;
        let rest = self.column("", rest)?;
        let rest = self.column("user", rest)?;
        let time = rest.strip_prefix(b"[")?;
        let time_length = text_length(time, b"] ")?;
        let rest = skip_spaces(&time[time_length + "]".len()..], 1)?;
        // A client that speaks no HTTP leaves any text in the place of the request.
        let rest = self.request(rest).or_else(|| self.quoted("", rest))?;
        let rest = skip_spaces(rest, 1)?;
        let (status, behind) = rest.split_at(self.status(rest)?);
        self.keep(STATUS, status);
        Some(behind)
    }

    /// Matches a word and the spaces behind it.
    #[inline(always)]
    fn column(&mut self, name: &'static str, rest: &'t [u8]) -> Option<&'t [u8]> {
        let (value, behind) = rest.split_at(nonzero(word(rest, b' ').len())?);
        self.keep(name, value);
        skip_spaces(behind, 1)
    }

    #[inline(never)]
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

/// The length of a value that tells nothing but its text.
#[inline(never)]
fn plain_length(step: &Step, text: &[u8]) -> Option<usize> {
    let length_if = |value: &[u8], is_valid: bool| if is_valid { value.len() } else { 0 };
    nonzero(match step.kind {
        Kind::LineBreak if text.starts_with(b"\r\n") => 2,
        Kind::LineBreak => usize::from(text.starts_with(b"\n")),
        Kind::Thread if prefix::begins_with_level(text) => return None,
        Kind::Thread => return text_length(text, step.until),
        Kind::ToRequest => return distance_to_request(text),
        Kind::ToMethod => return distance_to_method(text),
        Kind::End => return is_line_end(text.trim_ascii_start()).then_some(0),
        Kind::Outcome => return extras::ends_request(text).then_some(0),
        Kind::Time => time::length(text)?,
        Kind::Decimal => run(text, |byte| byte.is_ascii_digit() || byte == b'.'),
        Kind::Hex => run(text, |byte| byte.is_ascii_hexdigit()),
        Kind::Capitals => run(text, |byte| byte.is_ascii_uppercase()),
        Kind::Count => {
            let count = word(text, b' ');
            length_if(count, count == b"-" || digits(count) == count.len())
        }
        Kind::Address => {
            let address = &text[..run(text, |byte| byte.is_ascii_hexdigit() || matches!(byte, b'.' | b':'))];
            length_if(address, address.iter().any(|byte| matches!(byte, b'.' | b':')))
        }
        Kind::Host => {
            let is_of_host =
                |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-' | b'/');
            let host = &text[..run(text, is_of_host)];
            length_if(host, LogLevel::of_word(host, Ambiguity::Medium).is_none())
        }
        Kind::Name => {
            let name = word(text, b' ');
            let name = name.strip_suffix(b":").unwrap_or(name);
            length_if(name, prefix::is_qualified(name) && exception_name(name).is_none())
        }
        Kind::Place => {
            let place = word(text, step.stop());
            length_if(place, place.contains(&b':') && place.last().is_some_and(u8::is_ascii_digit))
        }
        Kind::Method => {
            let method = word(text, step.stop());
            length_if(method, is_method(method))
        }
        _ => 0,
    })
}

/// Skips a start such as `shop.example:443 `.
#[inline(always)]
fn skip_virtual_host(text: &[u8]) -> &[u8] {
    let ([_, ..], [b':', port @ ..]) = text.split_at(word(text, b':').len()) else { return text };
    let ([_, ..], behind) = port.split_at(digits(port)) else { return text };
    skip_spaces(behind, 1).unwrap_or(text)
}

fn nonzero(length: usize) -> Option<usize> {
    (length > 0).then_some(length)
}

/// The number of bytes before `until` in the first line of `text`. A space at the end of `until` also matches the end of a line.
#[inline(always)]
fn text_length(text: &[u8], until: &[u8]) -> Option<usize> {
    let wanted = until.trim_ascii_end();
    let first = *wanted.first()?;
    let mut at = 0;
    loop {
        let searched = text.get(at..text.len().min(TEXT_BYTES_MAX))?;
        at += memchr::memchr2(first, b'\n', searched)?;
        let is_followed =
            wanted.len() == until.len() || text.get(at + wanted.len()).is_none_or(|byte| *byte <= b' ');
        if is_followed && skip_literal(&text[at..], wanted).is_some() {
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

/// Skips all spaces at the start of `text` if `count` is not 0. There must be that many, unless the line ends.
#[inline(always)]
fn skip_spaces(text: &[u8], count: usize) -> Option<&[u8]> {
    match (count, text) {
        (0, _) => Some(text),
        (1, [b' ', b'!'..=u8::MAX, ..]) => Some(&text[1..]),
        _ => {
            let (spaces, behind) = text.split_at(run(text, |byte| byte == b' '));
            (spaces.len() >= count || is_line_end(behind)).then_some(behind)
        }
    }
}

/// Like `strip_prefix`, but faster for the few bytes of a literal, because it calls no function.
#[inline(always)]
fn skip_literal<'t>(text: &'t [u8], literal: &[u8]) -> Option<&'t [u8]> {
    if literal.is_empty() {
        return Some(text);
    }
    let (start, behind) = text.split_at_checked(literal.len())?;
    start.iter().zip(literal).all(|(one, other)| one == other).then_some(behind)
}

fn is_line_end(text: &[u8]) -> bool {
    matches!(text.first(), None | Some(b'\r' | b'\n'))
}
