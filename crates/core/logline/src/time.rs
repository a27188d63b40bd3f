//! Times as one line writes them. `logfile::time` adds the year, the zone and the order of a date, which only a whole file tells.

pub mod json;
pub mod names;
pub mod own;
pub mod parse;
pub mod search;
pub mod zone;

use model::log_level::{Ambiguity, LogLevel};
use parse::DateLayout;

/// The length of the time at the start of `text`. It runs for each pushed line, so it only checks the shape of the usual times, and
/// leaves the others to [`parse::parse`].
pub(crate) fn length(text: &[u8]) -> Option<usize> {
    let clock_end = match text {
        [
            b'1' | b'2',
            b'0'..=b'9',
            _,
            b'0'..=b'9',
            b'-' | b'/',
            _,
            _,
            b'-' | b'/',
            _,
            _,
            b'T' | b' ',
            rest @ ..,
        ] if begins_with_clock(rest) => "2026-12-20T10:00:00".len(),
        _ if begins_with_clock(text) => "10:00:00".len(),
        // Syslog's `Dec 20 10:00:00`.
        [b'A'..=b'S', b'a'..=b'z', b'a'..=b'z', b' ', b' ' | b'0'..=b'3', b'0'..=b'9', b' ', rest @ ..]
            if begins_with_clock(rest) && matches!(rest[8..], [b' ', b'a'..=b'z', ..]) =>
        {
            return Some("Dec 20 10:00:00".len());
        }
        // zerolog's `3:04PM`.
        [b'1'..=b'9', b':', _, _, b'A' | b'P', b'M', ..] => return Some("3:04PM".len()),
        [b'1', _, b':', _, _, b'A' | b'P', b'M', ..] => return Some("12:04PM".len()),
        // An address of IPv4.
        [_, b'.', ..] | [_, _, _, b'.', ..] | [_, _, b'.', _, b'.', ..] => return None,
        [b'0'..=b'9', ..] | [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ' | b',', ..] => {
            return parsed_length(text);
        }
        _ => return None,
    };
    let end = match &text[clock_end..] {
        [b'.' | b',', rest @ ..] if digits(rest) > 0 => clock_end + 1 + digits(rest),
        _ => clock_end,
    };
    match &text[end..] {
        [b'Z', ..] => Some(end + 1),
        [b' ', b'U', b'T', b'C', b' ' | b']', ..] => Some(end + " UTC".len()),
        [b' ', b'A' | b'P', b'M', ..] => parsed_length(text),
        rest if may_begin_with_zone(rest) => Some(end + zone::parse(rest).map_or(0, |(_, length)| length)),
        [next, ..] if next.is_ascii_alphanumeric() || *next == b':' && digits(&text[end + 1..]) > 0 => {
            parsed_length(text)
        }
        _ => Some(end),
    }
}

fn parsed_length(text: &[u8]) -> Option<usize> {
    let (time, length) = parse::parse(text)?;
    // A long number is more likely an id, unless it has decimals, or a colon behind it as with Mosquitto.
    let is_id =
        time.layout == DateLayout::Unix && !search::has_fraction(text) && !text[length..].starts_with(b": ");
    (!is_id).then_some(length)
}

fn begins_with_clock(text: &[u8]) -> bool {
    matches!(
        text,
        [b'0'..=b'2', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'6', b'0'..=b'9', ..]
    )
}

fn may_begin_with_zone(text: &[u8]) -> bool {
    let text = text.strip_prefix(b" ").unwrap_or(text);
    let capitals = &text[..text.iter().take_while(|byte| byte.is_ascii_uppercase()).count()];
    matches!(text, [b'+' | b'-', b'0'..=b'9', ..])
        || (capitals.len() >= 2 && LogLevel::of_word(capitals, Ambiguity::High).is_none())
}

/// The number of digits at the start of `text`.
pub(crate) fn digits(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_digit()).count()
}
