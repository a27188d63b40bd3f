//! Times of the lines of one file, and the lines that belong together.

use super::assumption::Assumption;
use super::calendar::{Calendar, Survey};
use super::finder::{Mentions, TimeFinder};
use super::w3c::{self, W3cLog};
use super::{TimeSettings, WrittenTime};
use crate::colors::without_colors;
use crate::continuation::{begins_crash, begins_second_traceback, continues_trace, looks_like_continuation};
use jiff::tz::TimeZone;

/// First lines of the entries in MySQL's log of slow queries. The time stands before the first query of a second alone.
const QUERY_TIME: &[u8] = b"# Time: ";
const QUERY_USER: &[u8] = b"# User@Host: ";

/// Knows the times of the lines of one file.
#[derive(Clone, Debug)]
pub struct LineTimes {
    finder: TimeFinder,
    calendar: Calendar,
    /// The file has W3C's format, whose directives are no entries.
    is_w3c: bool,
    /// The file is a log of MySQL's slow queries.
    has_queries: bool,
    /// Each line of PHP's stack traces has a time.
    has_timed_traces: bool,
    /// Whether the user's zone is another one than that of the format.
    has_other_zone: bool,
}

impl LineTimes {
    /// Learns from the first lines of a file where its times are and how they are written. `survey_all` surveys the whole file where
    /// the sample leaves times open. Without a result, each line gets the newest possible time.
    pub fn learn<'a>(
        sample: impl Iterator<Item = &'a [u8]> + Clone,
        settings: &TimeSettings,
        survey_all: impl FnOnce() -> Option<Survey>,
    ) -> Self {
        let (finder, w3c) = Self::learn_places(sample.clone());
        let mut settings = settings.clone();
        let has_other_zone = w3c.is_some_and(|log| !log.is_local) && settings.zone != TimeZone::UTC;
        if has_other_zone {
            settings.zone = TimeZone::UTC;
        }
        let mut part = Survey::default();
        sample.clone().filter_map(|line| finder.find(line)).for_each(|time| part.add(&time));
        let whole = if part.needs_whole_file() { survey_all() } else { None };
        let calendar = Calendar::new(&settings, whole.as_ref().unwrap_or(&part), whole.is_some());
        let has_queries = sample.clone().any(|line| line.starts_with(QUERY_USER));
        let has_timed_traces = sample.clone().any(is_php_frame);
        Self { finder, calendar, is_w3c: w3c.is_some(), has_queries, has_timed_traces, has_other_zone }
    }

    /// Finds out where the times of lines are, and whether the file has W3C's format.
    pub(crate) fn learn_places<'a>(
        sample: impl Iterator<Item = &'a [u8]> + Clone,
    ) -> (TimeFinder, Option<W3cLog>) {
        let w3c = W3cLog::find(sample.clone());
        let has_times = |line: &&[u8]| w3c.is_none() || !w3c::is_directive(line);
        (TimeFinder::learn(sample.filter(has_times)), w3c)
    }

    /// Whether lines have times of their own.
    pub fn has_times(&self) -> bool {
        self.finder.has_times()
    }

    /// Counts of the sample, unless one of its lines has a time outside a sentence.
    pub(super) fn mentions(&self) -> Option<Mentions> {
        self.finder.mentions()
    }

    /// Assumptions that were made where times have several readings.
    pub fn assumptions(&self) -> Vec<Assumption> {
        let mut assumptions = self.calendar.assumptions();
        assumptions.extend(self.finder.assumptions());
        // W3C's format has the date in a directive.
        if self.finder.lacks_dates() && !self.is_w3c && !assumptions.contains(&Assumption::UnknownDates) {
            assumptions.push(Assumption::NoDates);
        }
        if self.has_other_zone {
            assumptions.push(Assumption::FormatInUtc);
        }
        assumptions
    }

    /// Sets the time at which the next line was written at the latest, for files that are still written.
    pub fn set_latest(&mut self, latest_ns: i64) {
        self.calendar.set_latest(latest_ns);
    }

    /// Unix nanoseconds of the time that `line` has itself.
    pub fn time_ns_of(&mut self, line: &[u8]) -> Option<i64> {
        if self.is_directive(line) {
            let start = w3c::start_time(line)?;
            self.calendar.begin_day(&start);
            return self.calendar.resolve_ns(&start);
        }
        let time = self.written_time(line)?;
        self.calendar.resolve_ns(&time)
    }

    /// Whether `line` has a time of its own.
    pub fn has_time(&self, line: &[u8]) -> bool {
        !self.is_directive(line) && self.written_time(line).is_some()
    }

    fn written_time(&self, line: &[u8]) -> Option<WrittenTime> {
        let is_frame = self.has_timed_traces && is_php_frame(line);
        if is_frame { None } else { self.finder.find(line) }
    }

    fn is_directive(&self, line: &[u8]) -> bool {
        self.is_w3c && w3c::is_directive(line)
    }

    /// Whether `line`, which has no time of its own, goes on with `entry`, which `is_in_trace` if it has the start of a stack trace.
    pub fn continues(&self, entry: &[u8], line: &[u8], is_in_trace: bool) -> bool {
        if self.is_directive(line) {
            return false;
        }
        if self.is_directive(entry) {
            return line.is_empty();
        }
        if !self.has_times() {
            return continues_without_times(entry, line, is_in_trace);
        }
        let line = without_colors(line);
        if ends_entry(entry, &line) {
            return false;
        }
        if self.has_queries && line.starts_with(QUERY_USER) {
            return entry.starts_with(QUERY_TIME) && !entry.contains(&b'\n');
        }
        is_in_trace || self.finder.is_regular() || looks_like_continuation(&line)
    }
}

/// Like [`LineTimes::continues`] for a log without times.
pub(super) fn continues_without_times(entry: &[u8], line: &[u8], is_in_trace: bool) -> bool {
    let line = without_colors(line);
    // The message of a panic of Rust has a line of its own.
    let is_message = entry.ends_with(b":") && begins_crash(entry) && !entry.contains(&b'\n');
    (is_message || continues_trace(&line, is_in_trace)) && !ends_entry(entry, &line)
}

fn ends_entry(entry: &[u8], line: &[u8]) -> bool {
    // An object in JSON ends with its line.
    entry.starts_with(b"{") || begins_crash(line) || begins_second_traceback(entry, line)
}

/// Whether `line` is a part of a stack trace that PHP has written: `[time] PHP Stack trace:` or `[time] PHP   1. {main}()`.
fn is_php_frame(line: &[u8]) -> bool {
    const MARK: &[u8] = b"] PHP ";
    let Some(at) = memchr::memmem::find(line, MARK) else { return false };
    let text = &line[at + MARK.len()..];
    text.starts_with(b"Stack trace:")
        || text.starts_with(b"  ") && text.trim_ascii_start().first().is_some_and(u8::is_ascii_digit)
}
