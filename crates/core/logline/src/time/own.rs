//! Finds the time of a line in the places where log formats put it, without knowledge of other lines.

use super::json;
use super::parse::{DateLayout, WrittenTime};
use super::search::{has_date_and_time, has_fraction, is_sentence_word, time_at_start, times_inside};

/// A time that is not at the start of its line begins within this many bytes.
const PREFIX_BYTES_MAX: usize = 100;
/// Maximum number of words before such a time.
const PREFIX_WORDS_MAX: usize = 5;
/// Keys of logfmt that hold the time of a line.
const KEYS: &[&[u8]] = &[b"time=", b"ts=", b"t=", b"timestamp="];

/// The place of a time in its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimePlace {
    /// The time leads the line.
    Start,
    /// The time is in a field such as `time` or `@timestamp` of an object in JSON.
    Json,
    /// The time is in a field such as `time` or `ts`, before any text.
    Logfmt,
    /// The time is in brackets after the client and the user.
    AccessLog,
    /// The time follows a level, a process id or a name.
    BehindPrefix,
    /// The time is elsewhere, in a place that a sample of the file has shown.
    Learned,
}

/// The time of a line with its place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnTime {
    /// The time as it is written.
    pub written: WrittenTime,
    /// Its place in the line.
    pub place: TimePlace,
    /// Whether the text could also be part of the message, such as an id, a duration, or a date after the level.
    pub is_doubtful: bool,
}

/// The timestamp of `line`, if it has one where a known log format puts it. `line` must not contain colour codes.
pub fn own_time(line: &[u8]) -> Option<OwnTime> {
    let (written, place) = if line.starts_with(b"{\"") {
        (json::logged_time_of(line)?, TimePlace::Json)
    } else if let Some(written) = time_at_start(line) {
        (written, TimePlace::Start)
    } else {
        let (at, written) = times_inside(line, PREFIX_BYTES_MAX).next()?;
        (written, place_behind(&line[..at], written.layout)?)
    };
    let is_doubtful = match (place, written.layout) {
        (TimePlace::BehindPrefix, _) => true,
        (TimePlace::Start, DateLayout::Unix) => !has_fraction(line),
        (_, DateLayout::Unix) => false,
        (_, layout) => !has_date_and_time(layout),
    };
    Some(OwnTime { written, place, is_doubtful })
}

/// Classifies a timestamp by the `prefix` before it. Returns `None` if the timestamp is part of the message.
///
/// - After `level=info ts=` it is a logfmt field.
/// - After `10.0.0.1 - frank [` it belongs to an access log.
/// - After other words, such as a level, it counts only if they do not look like a sentence.
fn place_behind(prefix: &[u8], layout: DateLayout) -> Option<TimePlace> {
    let words = || prefix.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    if prefix.first().is_some_and(u8::is_ascii_whitespace) || words().count() > PREFIX_WORDS_MAX {
        return None;
    }
    let last = words().next_back()?;
    if KEYS.contains(&last.strip_suffix(b"\"").unwrap_or(last)) {
        let is_field =
            |word: &[u8]| word.contains(&b'=') && !word.contains(&b'"') && !word.starts_with(b"msg=");
        return words().rev().skip(1).all(is_field).then_some(TimePlace::Logfmt);
    }
    if prefix.iter().any(|byte| matches!(byte, b'"' | b'\'' | b'=')) || layout == DateLayout::Unix {
        return None;
    }
    // The identity of the client stands before the user, and is always a dash.
    if last == b"[" && words().nth_back(2).is_some_and(|word| word == b"-") {
        return Some(TimePlace::AccessLog);
    }
    (!words().any(is_sentence_word)).then_some(TimePlace::BehindPrefix)
}
