//! Searches a line for times: at its start, and behind other text.

use super::parse::{DateLayout, WrittenTime, parse};
use super::zone::{self, WrittenZone};
use model::log_level::{Ambiguity, LogLevel};

/// Words before a time at the start of a line.
const LABELS: &[&[u8]] = &[b"Time: ", b"time: ", b"Date: ", b"date: ", b"Timestamp: ", b"timestamp: "];

/// Whether `layout` has both a date and a time of day in a form that other text at the start of a line is unlikely to have.
pub fn has_date_and_time(layout: DateLayout) -> bool {
    !matches!(layout, DateLayout::Unix | DateLayout::TwoNumbers | DateLayout::NoDate)
}

/// Whether `word` belongs to a sentence, and is no level, number or name in brackets.
pub fn is_sentence_word(word: &[u8]) -> bool {
    let word = word.strip_suffix(b":").unwrap_or(word);
    // Python puts only a colon between the name of the logger and the message.
    let word = word.rsplit(|byte| *byte == b':').next().unwrap_or_default();
    word.iter().all(u8::is_ascii_alphabetic)
        && word.last().is_some_and(u8::is_ascii_lowercase)
        && LogLevel::of_word(word, Ambiguity::Medium).is_none()
}

/// Number of words in `text`.
pub fn words_in(text: &[u8]) -> usize {
    let is_gap = |byte: &u8| matches!(byte, b' ' | b'\t' | b',' | b';' | b'|');
    text.split(is_gap).filter(|word| !word.is_empty()).count()
}

/// Whether the first number of a line has decimals, which no id has.
pub fn has_fraction(line: &[u8]) -> bool {
    let mut behind =
        line.iter().skip_while(|byte| !byte.is_ascii_digit()).skip_while(|byte| byte.is_ascii_digit());
    behind.next() == Some(&b'.') && behind.next().is_some_and(u8::is_ascii_digit)
}

/// The time at the start of a line, after brackets, quotes and the priority of syslog.
pub fn time_at_start(line: &[u8]) -> Option<WrittenTime> {
    let mut at = 0;
    if line.first() == Some(&b'<') {
        let digits = line[1..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        if line.get(digits + 1) == Some(&b'>') {
            at = digits + 2;
            // RFC 5424 has a version after the priority.
            at += if line[at..].starts_with(b"1 ") { 2 } else { 0 };
        }
    }
    // Ruby's logger begins with the letter of the level.
    if line.len() > 4 && line[0].is_ascii_uppercase() && &line[1..4] == b", [" {
        at = 4;
    }
    if line.get(at) == Some(&b' ') {
        // Japanese and Chinese months have two digits or a space before one.
        return if is_padded_month(&line[at..]) {
            parse(&line[at + 1..]).map(|(time, _)| time)
        } else {
            None
        };
    }
    let rest = line.get(at..)?;
    let decoration =
        |byte: &&u8| matches!(byte, b'[' | b'(' | b'"' | b'\'' | b'*' | b'-' | b'#' | b'|' | b' ' | b'{');
    at += rest.iter().take(3).take_while(decoration).count();
    let rest = line.get(at..)?;
    let label = LABELS.iter().find(|label| rest.starts_with(label)).map_or(0, |label| label.len());
    parse(&rest[label..]).map(|(time, _)| time)
}

/// Whether `text` begins like ` 1月 05`.
pub fn is_padded_month(text: &[u8]) -> bool {
    matches!(text, [b' ', b'1'..=b'9', rest @ ..] if rest.starts_with("月".as_bytes()) || rest.starts_with("월".as_bytes()))
}

/// Times that begin in the first `bytes` of a line, after other text, with their positions.
pub fn times_inside(line: &[u8], bytes: usize) -> impl Iterator<Item = (usize, WrittenTime)> {
    let mut at = 1;
    std::iter::from_fn(move || {
        while at < line.len().min(bytes) {
            let start = at;
            at += 1;
            if is_start_of_word(line, start)
                && let Some((mut time, length)) = parse(&line[start..])
                && !ends_in_query(&line[..start])
            {
                at = start + length;
                if line[start..at].contains(&b'=') {
                    // Fields named `date` and `time` may be application data, such as the time of a booking.
                    // Skip them if the line has an ISO timestamp further on.
                    if words_in(&line[..start]) > 1 && has_iso_timestamp(&line[at..]) {
                        continue;
                    }
                    time.zone = time.zone.or_else(|| zone_in_field(&line[at..]));
                }
                return Some((start, time));
            }
        }
        None
    })
}

/// Whether `text` has a time such as `2026-12-20T10:00:00`.
fn has_iso_timestamp(text: &[u8]) -> bool {
    memchr::memchr_iter(b'T', text)
        .filter_map(|at| parse(&text[at.checked_sub("2026-12-20".len())?..]))
        .any(|(time, _)| time.layout == DateLayout::Complete)
}

/// The zone in a field such as FortiGate's `tz="+0200"`.
fn zone_in_field(text: &[u8]) -> Option<WrittenZone> {
    const KEY: &[u8] = b" tz=";
    let value = &text[memchr::memmem::find(text, KEY)? + KEY.len()..];
    zone::parse(value.strip_prefix(b"\"").unwrap_or(value)).map(|(zone, _)| zone)
}

/// Whether `text` ends at a parameter value in a URL's query string. A time there was chosen by a client.
fn ends_in_query(text: &[u8]) -> bool {
    text.ends_with(b"=")
        && text.iter().rev().take_while(|byte| !b" \t\",;|".contains(byte)).any(|byte| *byte == b'?')
}

/// Whether a time could begin at `at`: after a space, bracket, quote or equals sign, not inside a file name or number.
fn is_start_of_word(line: &[u8], at: usize) -> bool {
    let is_separator = match line[at - 1] {
        b' ' | b'\t' | b'[' | b'(' | b'{' | b'<' | b'>' | b'"' | b'\'' | b'=' | b'|' | b',' | b';' | b'*' => {
            true
        }
        // Cisco puts a point before the time while its clock is not synchronised.
        b'.' => line[..at].ends_with(b": ."),
        b':' => match line[..at] {
            // Two colons after a level, as in `INFO::`, unlike those in an IPv6 address.
            [.., letter, b':', b':'] => matches!(letter, b'G'..=b'Z'),
            [.., letter, b':'] => letter.is_ascii_alphabetic(),
            _ => false,
        },
        _ => false,
    };
    is_separator && (line[at].is_ascii_alphanumeric() || line[at] >= 0x80)
}
