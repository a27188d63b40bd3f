//! Finds the time in the lines of a file.
//!
//! Most programs write it at the start of a line. Others write a level, an address or a file name before it,
//! or the line is a JSON object. Messages can contain times, too.
//!
//! `TimeFinder::learn` therefore examines a sample of the file. Each line votes for the place and layout of
//! its first time (`first_time`), and `Sample::best_vote` picks the winner. `TimeFinder::find` uses the
//! result to tell a line's own timestamp from other times in it.

use super::assumption::Assumption;
use super::calendar::{Date, days_between};
use super::parse::{DateLayout, WrittenTime, parse};
use super::zone::{self, WrittenZone};
use super::{json, names};
use crate::colors::without_colors;
use crate::continuation::looks_like_continuation;

/// Times are searched in this many bytes of a line.
const SEARCHED_BYTES: usize = 512;
/// In a file whose times are usually at the start of the line, a time after a short prefix such as a level
/// still counts if it begins within this many bytes.
const HEAD_BYTES: usize = 40;
/// Maximum number of words before such a time.
const HEAD_WORDS_MAX: usize = 2;
/// Maximum number of lines without a timestamp per line that has one, in a log whose entries begin with a date. Up to this ratio,
/// the lines without a timestamp continue the entry before them.
const UNTIMED_MAX: usize = 30;
/// A number after the time, such as `+07`, is certainly a zone offset if it is the same in at least this many
/// lines. With fewer lines, reading it as one is reported as an assumption.
const SURE_LINES: usize = 10;
/// Prefixes of level names. Any other word before a timestamp is treated as message text.
const LEVELS: &[&[u8]] = &[
    b"trace", b"debug", b"verbose", b"info", b"notice", b"warn", b"err", b"crit", b"fatal", b"alert",
    b"emerg",
];
/// Words before a time at the start of a line.
const LABELS: &[&[u8]] = &[b"Time: ", b"time: ", b"Date: ", b"date: ", b"Timestamp: ", b"timestamp: "];

/// Place of the time in a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Start,
    Inside,
    Json,
}

/// Knows where the lines of one file have their time.
#[derive(Clone, Debug, Default)]
pub struct TimeFinder {
    /// Layout of most times.
    layout: Option<DateLayout>,
    /// Most lines have text before their time.
    is_inside: bool,
    /// Number of words before a Unix timestamp that is not at the start of the line.
    column: usize,
    /// Some lines are JSON objects.
    has_json: bool,
    /// Lines without a time are rare, so each continues the entry before it.
    is_regular: bool,
    /// Whether a number such as `+07` after the timestamp is message text instead of a zone, because it varies too much between lines.
    has_numbers_behind: bool,
    /// All times of the sample occur in sentences, such as `Last backup: 2026-12-01 03:00:00`.
    has_only_mentions: bool,
    assumptions: Vec<Assumption>,
}

/// Facts about the lines of a sample.
#[derive(Default)]
struct Sample {
    /// Places and layouts, with the number of lines that have them.
    votes: Vec<(Place, DateLayout, usize)>,
    /// The columns at which lines have numbers that could be Unix times, with their frequency.
    columns: Vec<(usize, usize)>,
    timed: usize,
    untimed: usize,
    /// Number of times that occur in a sentence, the first of them, and whether another one differs from it.
    mentioned: usize,
    first_mention: Option<WrittenTime>,
    has_other_mention: bool,
    /// The distinct numbers that could be zone offsets, and the number of lines that have such a number.
    zone_hours: (Vec<i32>, usize),
    /// Number of lines that begin like a date with an unknown month name, and the day of the month in the
    /// last such line.
    unknown_dates: usize,
    last_unknown_day: u8,
    /// Number of lines whose month name means a different month in Croatian, and number of lines with any
    /// other month name.
    shifted_months: usize,
    other_months: usize,
}

impl TimeFinder {
    /// Learns from the first lines of a file.
    pub fn learn<'a>(lines: impl IntoIterator<Item = &'a [u8]>) -> Self {
        let mut sample = Sample::default();
        for line in lines {
            sample.add(&without_colors(line));
        }
        let has_only_mentions = sample.mentioned == sample.timed;
        // A *mention* is a time inside a sentence. `are_rare` means that all times are mentions, and that at
        // most half of the lines have one.
        let are_rare = has_only_mentions && sample.timed <= sample.untimed;
        // A single date, such as that of a build in a banner, says nothing about the other lines.
        let best = sample.best_vote().filter(|_| !are_rare || sample.has_other_mention);
        let mut assumptions = sample.assumptions();
        assumptions.extend((are_rare && best.is_some()).then_some(Assumption::Mentions));
        // If records begin with a date, the lines without one belong to them, so many more such lines are
        // tolerated.
        let has_headers =
            best.is_some_and(|(place, layout)| place == Place::Start && has_date_and_time(layout));
        let untimed_max = if has_headers { sample.timed * UNTIMED_MAX } else { sample.timed / 2 };
        Self {
            layout: best.map(|(_, layout)| layout),
            is_inside: best.is_some_and(|(place, _)| place == Place::Inside),
            column: most_frequent(&sample.columns).unwrap_or(0),
            has_json: sample.votes.iter().any(|vote| vote.0 == Place::Json),
            is_regular: sample.untimed <= untimed_max,
            // A zone has at most two offsets, for summer and winter. More distinct numbers must belong to the text.
            has_numbers_behind: sample.zone_hours.0.len() > 2,
            has_only_mentions,
            assumptions,
        }
    }

    /// Whether all times of the sample occur in sentences.
    pub fn has_only_mentions(&self) -> bool {
        self.has_only_mentions
    }

    /// Whether the sample had any time.
    pub fn has_times(&self) -> bool {
        self.layout.is_some()
    }

    /// Whether most times have no date.
    pub fn lacks_dates(&self) -> bool {
        self.layout == Some(DateLayout::NoDate)
    }

    /// Whether lines without a time are so rare that each continues the entry before it.
    pub fn is_regular(&self) -> bool {
        self.is_regular
    }

    /// The assumptions made to interpret ambiguous timestamps in the sample.
    pub fn assumptions(&self) -> &[Assumption] {
        &self.assumptions
    }

    /// The time of `line`, or `None` if the line has none of its own.
    pub fn find(&self, line: &[u8]) -> Option<WrittenTime> {
        let layout = self.layout?;
        let mut time = self.find_in(&without_colors(line), layout)?;
        if self.has_numbers_behind && matches!(time.zone, Some(WrittenZone::Hours(_))) {
            time.zone = None;
        }
        Some(time)
    }

    fn find_in(&self, line: &[u8], layout: DateLayout) -> Option<WrittenTime> {
        if self.has_json && line.first() == Some(&b'{') {
            return json::time_of(line);
        }
        if let Some(time) = time_at_start(line)
            && (time.layout == layout || has_date_and_time(time.layout))
        {
            return Some(time);
        }
        if looks_like_continuation(line) {
            return None;
        }
        if !self.is_inside {
            let mut times = times_inside(line, HEAD_BYTES);
            let found = times.find(|(at, time)| time.layout == layout && is_head(&line[..*at]));
            return found.map(|(_, time)| time);
        }
        let mut times = times_inside(line, SEARCHED_BYTES).filter(|(_, time)| time.layout == layout);
        let first = times.next()?;
        // Other numbers can look like Unix times, so the column decides.
        if layout == DateLayout::Unix && words_in(&line[..first.0]) != self.column {
            let same = times.find(|(at, _)| words_in(&line[..*at]) == self.column);
            return Some(same.unwrap_or(first).1);
        }
        Some(first.1)
    }
}

impl Sample {
    fn add(&mut self, line: &[u8]) {
        if looks_like_continuation(line) {
            return;
        }
        let Some((place, time)) = first_time(line) else {
            self.untimed += 1;
            return;
        };
        self.timed += 1;
        if place == Place::Inside && is_mentioned(line, &time) {
            self.mentioned += 1;
            self.has_other_mention |= *self.first_mention.get_or_insert(time) != time;
        }
        match self.votes.iter_mut().find(|vote| (vote.0, vote.1) == (place, time.layout)) {
            Some(vote) => vote.2 += 1,
            None => self.votes.push((place, time.layout, 1)),
        }
        if (place, time.layout) == (Place::Inside, DateLayout::Unix) {
            let numbers =
                times_inside(line, SEARCHED_BYTES).filter(|(_, time)| time.layout == DateLayout::Unix);
            for column in numbers.map(|(at, _)| words_in(&line[..at])) {
                match self.columns.iter_mut().find(|(known, _)| *known == column) {
                    Some((_, count)) => *count += 1,
                    None => self.columns.push((column, 1)),
                }
            }
        }
        if let Some(WrittenZone::Hours(offset_s)) = time.zone {
            self.zone_hours.1 += 1;
            if !self.zone_hours.0.contains(&offset_s) {
                self.zone_hours.0.push(offset_s);
            }
        }
        self.note_month(line, time.layout);
    }

    /// Examines the first word of a line such as `lis 10 10:00:00 host`, and counts month names that are
    /// ambiguous or unknown.
    fn note_month(&mut self, line: &[u8], layout: DateLayout) {
        let length = line.iter().take_while(|byte| byte.is_ascii_alphabetic() || **byte >= 0x80).count();
        let (word, behind) = line.split_at(length);
        if layout == DateLayout::NoYear && length > 0 {
            let is_shifted = names::is_shifted_in_croatian(word);
            *(if is_shifted { &mut self.shifted_months } else { &mut self.other_months }) += 1;
        }
        // In this format the day is padded to two characters.
        let behind = behind.strip_prefix(b".").unwrap_or(behind);
        if let [b' ', tens @ (b' ' | b'0'..=b'3'), ones @ b'0'..=b'9', b' ', rest @ ..] = behind
            && layout == DateLayout::NoDate
            && length > 1
            && parse(rest).is_some()
        {
            let day = 10 * tens.saturating_sub(b'0') + (ones - b'0');
            self.unknown_dates += usize::from(day >= self.last_unknown_day);
            self.last_unknown_day = day;
        }
    }

    /// Returns the place and layout that most likely belong to the lines' own timestamps.
    fn best_vote(&self) -> Option<(Place, DateLayout)> {
        let votes = |is_counted: fn(Place, DateLayout) -> bool| -> Vec<_> {
            let counted = self.votes.iter().filter(|(place, layout, _)| is_counted(*place, *layout));
            counted.map(|(place, layout, count)| ((*place, *layout), *count)).collect()
        };
        let best = most_frequent(&votes(|_, _| true))?;
        if best.0 != Place::Inside || has_date_and_time(best.1) {
            return Some(best);
        }
        // Numbers in the text can be more frequent than the dates with which records begin.
        let dated = votes(|place, layout| place == Place::Start && has_date_and_time(layout));
        let is_enough = dated.iter().any(|(_, count)| count * UNTIMED_MAX >= self.timed);
        most_frequent(&dated).filter(|_| is_enough).or(Some(best))
    }

    fn assumptions(&self) -> Vec<Assumption> {
        let mut assumptions = Vec::new();
        let (hours, lines) = &self.zone_hours;
        if let [offset_s] = hours[..]
            && *lines < SURE_LINES
        {
            assumptions.push(Assumption::ZoneHours(offset_s));
        }
        if self.shifted_months > 0 && self.other_months == 0 {
            assumptions.push(Assumption::Months);
        }
        if self.unknown_dates * 2 > self.timed {
            assumptions.push(Assumption::UnknownDates);
        }
        assumptions
    }
}

/// The value with the highest count, or the first such value on a tie.
fn most_frequent<T: Copy>(counts: &[(T, usize)]) -> Option<T> {
    // `max_by_key` returns the last of equal maxima, so the order is reversed.
    counts.iter().rev().max_by_key(|(_, count)| *count).map(|(value, _)| *value)
}

/// Whether `layout` has both a date and a time of day in a form that other text at the start of a line is unlikely to have.
pub(super) fn has_date_and_time(layout: DateLayout) -> bool {
    !matches!(layout, DateLayout::Unix | DateLayout::TwoNumbers | DateLayout::NoDate)
}

/// Whether `text` before a time is a level, a number or a name, and not the start of a message.
fn is_head(text: &[u8]) -> bool {
    words_in(text) <= HEAD_WORDS_MAX && !text.iter().any(|byte| matches!(byte, b'"' | b'\'' | b'=' | b'`'))
}

/// Whether `time` follows a word of a sentence in `line`, and not a level, a bracket or the name of a field.
fn is_mentioned(line: &[u8], time: &WrittenTime) -> bool {
    let found = times_inside(line, SEARCHED_BYTES).find(|(_, other)| other == time);
    let Some(before) = found.and_then(|(at, _)| line[..at].strip_suffix(b" ")) else { return false };
    before.trim_ascii_end().rsplit(|byte| matches!(byte, b' ' | b'(')).next().is_some_and(is_sentence_word)
}

/// Whether `word` belongs to a sentence, and is no level, number or name in brackets.
pub(super) fn is_sentence_word(word: &[u8]) -> bool {
    let word = word.strip_suffix(b":").unwrap_or(word);
    // Python puts only a colon between the name of the logger and the message.
    let word = word.rsplit(|byte| *byte == b':').next().unwrap_or_default();
    let is_level =
        |level: &&[u8]| word.get(..level.len()).is_some_and(|start| start.eq_ignore_ascii_case(level));
    word.iter().all(u8::is_ascii_alphabetic)
        && word.last().is_some_and(u8::is_ascii_lowercase)
        && !LEVELS.iter().any(is_level)
}

/// Number of words in `text`.
fn words_in(text: &[u8]) -> usize {
    let is_gap = |byte: &u8| matches!(byte, b' ' | b'\t' | b',' | b';' | b'|');
    text.split(is_gap).filter(|word| !word.is_empty()).count()
}

/// Returns the first plausible time in a line, with its place. Inside a line, a time with a full date takes
/// precedence over an earlier one without.
fn first_time(line: &[u8]) -> Option<(Place, WrittenTime)> {
    if line.first() == Some(&b'{')
        && let Some(time) = json::time_of(line)
    {
        return Some((Place::Json, time));
    }
    let at_start = time_at_start(line);
    if let Some(time) = at_start
        && (time.layout != DateLayout::Unix || has_fraction(line))
    {
        return Some((Place::Start, time));
    }
    let mut dated = None;
    let mut weak = None;
    for (_, time) in times_inside(line, SEARCHED_BYTES) {
        let found = (Place::Inside, time);
        if has_date_and_time(time.layout) {
            dated = Some(found);
            break;
        }
        weak = weak.or(Some(found));
    }
    match at_start {
        // A long number before a date is the line's Unix timestamp only if both fall on the same day.
        Some(unix) if dated.is_none_or(|(_, time)| is_same_day(&unix, &time)) => Some((Place::Start, unix)),
        _ => dated.or(weak),
    }
}

/// Whether the first number of a line has decimals, which no id has.
pub(super) fn has_fraction(line: &[u8]) -> bool {
    let mut behind =
        line.iter().skip_while(|byte| !byte.is_ascii_digit()).skip_while(|byte| byte.is_ascii_digit());
    behind.next() == Some(&b'.') && behind.next().is_some_and(u8::is_ascii_digit)
}

/// Whether a Unix timestamp falls on the date written next to it. An ambiguous date always matches.
fn is_same_day(unix: &WrittenTime, written: &WrittenTime) -> bool {
    let [year, month, day] = written.date;
    match written.layout {
        DateLayout::Complete => days_between(unix.ns, Date::new(year, month, day)) <= 1,
        // The last and the first day of a year are neighbours.
        DateLayout::NoYear => matches!(days_between(unix.ns, Date { year: None, month, day }), 0..=1 | 364..),
        _ => true,
    }
}

/// The time at the start of a line, after brackets, quotes and the priority of syslog.
pub(super) fn time_at_start(line: &[u8]) -> Option<WrittenTime> {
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
pub(super) fn times_inside(line: &[u8], bytes: usize) -> impl Iterator<Item = (usize, WrittenTime)> {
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

#[cfg(test)]
mod tests;
