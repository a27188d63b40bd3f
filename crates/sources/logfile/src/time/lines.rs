//! Determines the timestamps of a file's lines, using the position and format learned from a sample.

use super::assumption::Assumption;
use super::calendar::{Calendar, Survey};
use super::finder::TimeFinder;
use super::w3c::{self, W3cLog};
use super::{DateLayout, TimeSettings};
use jiff::tz::TimeZone;
use logline::time::own::own_time;
use model::colours;

/// Knows the times of the lines of one file.
#[derive(Clone, Debug)]
pub struct LineTimes {
    finder: TimeFinder,
    calendar: Calendar,
    /// Whether the file is in W3C extended log format, whose directives are not log entries.
    is_w3c: bool,
    /// Whether the user's time zone differs from the zone that the format prescribes.
    has_other_zone: bool,
}

impl LineTimes {
    /// Learns from the first lines of a file where its timestamps are and how they are written. If this
    /// sample leaves them ambiguous, `survey_all` is called to survey the whole file. If it returns `None`,
    /// each line gets the newest possible time.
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
        Self { finder, calendar, is_w3c: w3c.is_some(), has_other_zone }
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

    /// Whether all times of the sample occur in sentences.
    pub(super) fn has_only_mentions(&self) -> bool {
        self.finder.has_only_mentions()
    }

    /// Whether lines without a time are so rare that each belongs to the entry before it.
    pub fn is_regular(&self) -> bool {
        self.has_times() && self.finder.is_regular()
    }

    /// The assumptions made to interpret ambiguous timestamps.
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

    /// Updates the upper bound on the time of the next line, for files that are still being written.
    pub fn set_latest(&mut self, latest_ns: i64) {
        self.calendar.set_latest(latest_ns);
    }

    /// The layout of the line's own timestamp, and its value in Unix nanoseconds.
    pub fn time_of(&mut self, line: &[u8]) -> Option<(DateLayout, i64)> {
        let time = if self.is_directive(line) {
            w3c::start_time(line).inspect(|start| self.calendar.begin_day(start))?
        } else {
            self.finder.find(line)?
        };
        Some((time.layout, self.calendar.resolve_ns(&time)?))
    }

    /// Like [`LineTimes::time_of`], for a line in another format than the learned one. The timestamp counts
    /// only if it cannot be part of the message.
    pub fn time_in_format(&mut self, line: &[u8]) -> Option<(DateLayout, i64)> {
        let time =
            own_time(&colours::remove(line)).filter(|time| !time.is_doubtful && self.has_times())?.written;
        Some((time.layout, self.calendar.resolve_ns(&time)?))
    }

    /// Whether `line` has a time of its own.
    pub fn has_time(&self, line: &[u8]) -> bool {
        !self.is_directive(line) && self.finder.find(line).is_some()
    }

    /// Whether `line` is a directive of W3C's format, which stands alone.
    pub fn is_directive(&self, line: &[u8]) -> bool {
        self.is_w3c && w3c::is_directive(line)
    }
}
