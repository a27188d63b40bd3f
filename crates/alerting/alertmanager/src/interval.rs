//! Time intervals in which routes are muted or active: working hours, weekends, days of the month.

use base::{Error, Result};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

/// Names of months, beginning with January.
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

/// Names of weekdays, beginning with Sunday.
pub const WEEKDAYS: [&str; 7] =
    ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];

/// Interval as written. An empty list allows every value.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TimeIntervalConfig {
    times: Vec<TimeRangeConfig>,
    weekdays: Vec<String>,
    days_of_month: Vec<String>,
    months: Vec<String>,
    years: Vec<String>,
    location: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct TimeRangeConfig {
    start_time: String,
    end_time: String,
}

/// Set of times that repeats. All conditions must hold.
#[derive(Clone, Debug)]
pub struct TimeInterval {
    /// The interval as written.
    pub config: TimeIntervalConfig,
    /// Minutes of the day; the end is not part of a range.
    minutes: Vec<(i32, i32)>,
    /// Days from 0 for Sunday.
    weekdays: Vec<RangeInclusive<i32>>,
    /// Days from 1, or from -1 backwards from the end of the month.
    days_of_month: Vec<RangeInclusive<i32>>,
    months: Vec<RangeInclusive<i32>>,
    years: Vec<RangeInclusive<i32>>,
    zone: TimeZone,
}

impl TimeInterval {
    /// Parses an interval.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the value that cannot be read.
    pub fn parse(config: &TimeIntervalConfig) -> Result<Self> {
        let minutes = config.times.iter().map(|range| {
            let start = minute(&range.start_time)?;
            let end = minute(&range.end_time)?;
            if start >= end {
                let start = &range.start_time;
                let end = &range.end_time;
                return Err(Error::invalid(format!("start time {start} must be before end time {end}")));
            }
            Ok((start, end))
        });
        let all = |texts: &[String], names: &[&str], first: i32| {
            texts.iter().map(|text| range(text, names, first)).collect::<Result<Vec<_>>>()
        };
        Ok(Self {
            config: config.clone(),
            minutes: minutes.collect::<Result<_>>()?,
            weekdays: all(&config.weekdays, &WEEKDAYS, 0)?,
            days_of_month: all(&config.days_of_month, &[], 0)?,
            months: all(&config.months, &MONTHS, 1)?,
            years: all(&config.years, &[], 0)?,
            zone: zone(&config.location)?,
        })
    }

    /// Whether the time `now_ns`, in Unix nanoseconds, lies in the interval.
    pub fn contains(&self, now_ns: i64) -> bool {
        let now = Timestamp::from_nanosecond(now_ns.into())
            .unwrap_or_default()
            .to_zoned_datetime(self.zone.clone());
        let minute = i32::from(now.hour()) * 60 + i32::from(now.minute());
        let is_in = |ranges: &[RangeInclusive<i32>], value: i32| {
            ranges.is_empty() || ranges.iter().any(|range| range.contains(&value))
        };
        (self.minutes.is_empty() || self.minutes.iter().any(|(start, end)| (*start..*end).contains(&minute)))
            && is_in(&self.weekdays, now.weekday().to_sunday_zero_offset().into())
            && is_in(&self.months, now.month().into())
            && is_in(&self.years, now.year().into())
            && (self.days_of_month.is_empty() || self.days_of_month.iter().any(|days| has_day(days, &now)))
    }
}

/// Whether the day of `now` lies in a range that may count from the end of the month.
fn has_day(days: &RangeInclusive<i32>, now: &ZonedDateTime) -> bool {
    let length = i32::from(now.days_in_month());
    let from_start = |day: i32| if day < 0 { length + day + 1 } else { day };
    (from_start(*days.start())..=from_start(*days.end())).contains(&i32::from(now.day()))
}

/// Time zone of this name; UTC for an empty one.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for an unknown name.
pub fn zone(name: &str) -> Result<TimeZone> {
    match name {
        "" | "UTC" => Ok(TimeZone::UTC),
        "Local" => Ok(TimeZone::system()),
        name => TimeZone::get(name).map_err(|_| Error::invalid(format!("unknown time zone {name}"))),
    }
}

/// Minute of the day of a time such as `17:30`; `24:00` is the end of the day.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for another text.
pub fn minute(text: &str) -> Result<i32> {
    let invalid = || Error::invalid(format!("couldn't parse timestamp {text}, invalid format"));
    let (hour, minute) = text.split_once(':').ok_or_else(invalid)?;
    let (Ok(hour), Ok(minute)) = (hour.parse::<i32>(), minute.parse::<i32>()) else { return Err(invalid()) };
    let total = hour.saturating_mul(60).saturating_add(minute);
    if (0..60).contains(&minute) && (0..=24 * 60).contains(&total) { Ok(total) } else { Err(invalid()) }
}

/// Parses `monday:friday`, `1:3` or a single value. Names are numbered from `first`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for another text.
pub fn range(text: &str, names: &[&str], first: i32) -> Result<RangeInclusive<i32>> {
    let invalid = || Error::invalid(format!("{text:?} is not a valid range of a time interval"));
    let value = |text: &str| {
        let text = text.trim().to_lowercase();
        let name = names.iter().position(|name| *name == text);
        name.and_then(|at| i32::try_from(at).ok()).map(|at| at + first).or_else(|| text.parse().ok())
    };
    let (start, end) = text.split_once(':').unwrap_or((text, text));
    let start = value(start).ok_or_else(invalid)?;
    let end = value(end).ok_or_else(invalid)?;
    // Negative days count from the end of the month, so `25:-1` is valid. Only bounds with the same sign can
    // be compared.
    let is_empty = start > end && (start < 0) == (end < 0);
    if is_empty { Err(invalid()) } else { Ok(start..=end) }
}

#[cfg(test)]
mod tests;
