//! Times of log lines: where the lines of a file have them, and which moments they mean. `logline::time` parses them.

mod assumption;
mod calendar;
mod finder;
mod lines;
mod live;
mod local;
mod w3c;

pub use assumption::Assumption;
pub use calendar::{Calendar, Survey};
pub use finder::TimeFinder;
pub use lines::LineTimes;
pub use live::{LiveTimes, TimeOrigin, is_ahead_of_clock};
pub use logline::time::own::TimePlace;
pub use logline::time::parse::{Date, DateLayout, DateOrder, WrittenTime, parse};

use jiff::tz::TimeZone;

/// Defaults for the parts that a timestamp may omit.
#[derive(Clone, Debug)]
pub struct TimeSettings {
    /// The time zone for timestamps that do not specify one.
    pub zone: TimeZone,
    /// Order of day, month and year in dates such as `03/04/2026`. If `None`, it is inferred.
    pub order: Option<DateOrder>,
    /// Year of the first line, for dates without a year. If `None`, it is inferred.
    pub first_year: Option<i32>,
    /// Upper bound on the time of the newest line, in Unix nanoseconds.
    pub latest_ns: i64,
}

/// Parses `text`, which must be exactly one timestamp (for example one copied from a log line), into Unix nanoseconds.
pub fn parse_unix_ns(text: &str, settings: &TimeSettings) -> Option<i64> {
    let (time, length) = parse(text.as_bytes())?;
    let mut survey = Survey::default();
    survey.add(&time);
    (length == text.len()).then(|| Calendar::new(settings, &survey, true).resolve_ns(&time))?
}
