//! Finds the time in the lines of a file.
//!
//! Most programs write it at the start of a line. Others write a level, an address or a file name before it,
//! or the line is a JSON object. Messages can contain times, too.
//!
//! `TimeFinder::learn` therefore examines a sample of the file. Each line votes for the place and layout of
//! its first time (`first_time`), and `Sample::best_vote` picks the winner. `TimeFinder::find` uses the
//! result to tell a line's own timestamp from other times in it.

use super::assumption::Assumption;
use super::calendar::days_between;
use logline::continuation::looks_like_continuation;
use logline::time::parse::{Date, DateLayout, WrittenTime, parse};
use logline::time::search::{
    has_date_and_time, has_fraction, is_sentence_word, time_at_start, times_inside, words_in,
};
use logline::time::zone::WrittenZone;
use logline::time::{json, names};
use model::colours;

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
            sample.add(&colours::remove(line));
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
        let mut time = self.find_in(&colours::remove(line), layout)?;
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

#[cfg(test)]
mod tests;
