//! Finds the time in a line that is a JSON object.

use super::parse::{DateLayout, UNIX_SECONDS, WrittenTime, parse};
use super::zone::WrittenZone;
use crate::json::members;
use base::unit::SECOND_NS;
use model::log_fields::{FILES, LINES, NESTED, Readers, TIME};

/// Maximum depth of nested objects to search.
const DEPTH_MAX: usize = 4;

/// Returns the time of `line`, a JSON object. Its own fields are tried first, and then nested objects, such
/// as `_source` in exports from Elasticsearch and `result` in those from Splunk.
pub fn time_of(line: &[u8]) -> Option<WrittenTime> {
    own_time_of(line).or_else(|| nested_time_of(line, 1))
}

/// Returns the time in a top-level field of `line`. A time without a date is combined with the field `date`,
/// if there is one.
pub fn own_time_of(line: &[u8]) -> Option<WrittenTime> {
    let time = best_time(line, LINES.and(FILES))?;
    let date = (time.layout == DateLayout::NoDate).then(|| midnight_of_date(line)).flatten();
    Some(date.map_or(time, |date| WrittenTime { ns: time.ns, zone: time.zone, ..date }))
}

/// Returns the time in a top-level field of `line`, ignoring the fields that may hold application data.
pub fn logged_time_of(line: &[u8]) -> Option<WrittenTime> {
    best_time(line, LINES)
}

/// The start of the day in the field `date` of `line`.
fn midnight_of_date(line: &[u8]) -> Option<WrittenTime> {
    let (_, value) = members(line).find(|(name, _)| name.eq_ignore_ascii_case(b"date"))?;
    let [b'"', date @ .., b'"'] = value else { return None };
    let text = [date, b" 00:00:00"].concat();
    parse(&text).filter(|(_, length)| *length == text.len()).map(|(time, _)| time)
}

fn nested_time_of(line: &[u8], depth: usize) -> Option<WrittenTime> {
    if depth == DEPTH_MAX {
        return None;
    }
    let mut objects = members(line).map(|(_, value)| value).filter(|value| value.starts_with(b"{"));
    objects.find_map(|object| best_time(object, NESTED).or_else(|| nested_time_of(object, depth + 1)))
}

/// The time in the member of `line` whose name comes first among those of `readers`, ignoring case.
fn best_time(line: &[u8], readers: Readers) -> Option<WrittenTime> {
    let rank_of =
        |name: &[u8]| TIME.names(readers).position(|known| name.eq_ignore_ascii_case(known.as_bytes()));
    let mut best: Option<(usize, WrittenTime)> = None;
    for (name, value) in members(line) {
        if let Some(rank) = rank_of(name).filter(|rank| best.is_none_or(|(best, _)| *rank < best))
            && let Some(time) = time_in_value(value, 0)
        {
            if rank == 0 {
                return Some(time);
            }
            best = Some((rank, time));
        }
    }
    best.map(|(_, time)| time)
}

/// The time that a value holds: as text, as Unix time, or inside an object such as `{"$date": …}`. `depth` is the number of objects
/// around it in the field.
fn time_in_value(value: &[u8], depth: usize) -> Option<WrittenTime> {
    match value.first()? {
        b'"' => {
            // PowerShell writes "\/Date(1760104536678)\/".
            let text = value.get(1..)?;
            let date = memchr::memmem::find(text, b"Date(").and_then(|at| text.get(at + 5..));
            parse(date.unwrap_or(text)).map(|(time, _)| time)
        }
        b'{' if depth < DEPTH_MAX => {
            let (_, first) = members(value).next()?;
            let mut time = time_in_value(first, depth + 1)?;
            // log4j2 writes {"epochSecond":…,"nanoOfSecond":…}.
            let nanoseconds = members(value).find(|(name, _)| *name == b"nanoOfSecond");
            let digits = nanoseconds.map_or(&b""[..], |(_, value)| value).iter().take(9);
            time.ns += digits
                .take_while(|byte| byte.is_ascii_digit())
                .fold(0, |sum, byte| sum * 10 + i64::from(byte - b'0'));
            Some(time)
        }
        b'0'..=b'9' => {
            let length = value.iter().take_while(|byte| !matches!(byte, b',' | b'}' | b' ' | b']')).count();
            let number = &value[..length];
            if !number.iter().any(|byte| matches!(byte, b'e' | b'E')) {
                return parse(number).map(|(time, _)| time).filter(|time| time.layout == DateLayout::Unix);
            }
            let text = str::from_utf8(number).ok()?;
            let number: f64 = text.parse().ok()?;
            // The number has an exponent. Try seconds, milliseconds, microseconds and nanoseconds; a number
            // that is no plausible Unix time in any of these units is taken for a duration.
            let seconds = [1.0, 1e3, 1e6, 1e9].map(|unit| number / unit);
            let seconds = seconds.into_iter().find(|seconds| UNIX_SECONDS.contains(&(*seconds as i64)))?;
            let ns = (seconds * SECOND_NS as f64) as i64;
            let zone = Some(WrittenZone::Offset(0));
            Some(WrittenTime { layout: DateLayout::Unix, date: [0; 3], separator: 0, ns, zone })
        }
        _ => None,
    }
}
