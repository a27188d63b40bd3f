//! Times at which a silence is in force again and again, such as each Sunday night.

use crate::interval::{WEEKDAYS, minute, range, zone};
use base::{Error, Result};
use jiff::civil::{Date, Time};
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{Span, Timestamp};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;

const DAY_MINUTES: i32 = 24 * 60;

/// Repetition as in the API and in storage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RepetitionConfig {
    /// Days on which the silence begins, such as `sunday` or `monday:friday`; empty for all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub weekdays: Vec<String>,
    /// Time of the day at which it begins, such as `22:00`.
    pub start_time: String,
    /// Time at which it ends: on the next day, unless it is later than the start.
    pub end_time: String,
    /// Time zone, such as `Europe/Berlin`; empty for UTC.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub location: String,
}

/// Repetition whose times can be calculated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "RepetitionConfig", into = "RepetitionConfig")]
pub struct Repetition {
    config: RepetitionConfig,
    /// Days from 0 for Sunday.
    weekdays: Vec<RangeInclusive<i32>>,
    /// Start and end in minutes after midnight. The end can be on the next day.
    minutes: (i32, i32),
    zone: TimeZone,
}

impl TryFrom<RepetitionConfig> for Repetition {
    type Error = Error;

    fn try_from(config: RepetitionConfig) -> Result<Self> {
        let start = minute(&config.start_time)?;
        let end = minute(&config.end_time)?;
        if start >= DAY_MINUTES {
            let text = format!("startTime {:?} must be a time between 00:00 and 23:59", config.start_time);
            return Err(Error::invalid(text));
        }
        let weekdays = config.weekdays.iter().map(|text| range(text, &WEEKDAYS, 0));
        Ok(Self {
            weekdays: weekdays.collect::<Result<_>>()?,
            minutes: (start, if end > start { end } else { end + DAY_MINUTES }),
            zone: zone(&config.location)?,
            config,
        })
    }
}

impl From<Repetition> for RepetitionConfig {
    fn from(repetition: Repetition) -> Self {
        repetition.config
    }
}

impl Repetition {
    /// The start and end of the occurrence that contains `now_ns`, or else of the next one, in Unix
    /// nanoseconds. `None` if there is none within the range of representable times.
    pub fn next(&self, now_ns: i64) -> Option<(i64, i64)> {
        let now = Timestamp::from_nanosecond(now_ns.into()).ok()?.to_zoned_datetime(self.zone.clone());
        // Yesterday's occurrence may still be in force, and every weekday occurs within the next seven days.
        let days = (-1..=7).filter_map(|days| now.date().checked_add(Span::new().days(days)).ok());
        days.filter(|day| self.begins_on(*day)).find_map(|day| {
            let start_ns = self.time_ns(day, self.minutes.0)?;
            let end_ns = self.time_ns(day, self.minutes.1)?;
            // An occurrence that a change of the clocks skips entirely is empty, and is left out.
            (end_ns > now_ns && start_ns < end_ns).then_some((start_ns, end_ns))
        })
    }

    pub(super) fn weekday_count(&self) -> usize {
        self.weekdays.len()
    }

    fn begins_on(&self, day: Date) -> bool {
        let weekday = i32::from(day.weekday().to_sunday_zero_offset());
        self.weekdays.is_empty() || self.weekdays.iter().any(|range| range.contains(&weekday))
    }

    fn time_ns(&self, day: Date, minute: i32) -> Option<i64> {
        let day = day.checked_add(Span::new().days(minute / DAY_MINUTES)).ok()?;
        let minute = minute % DAY_MINUTES;
        let time = Time::new((minute / 60).try_into().ok()?, (minute % 60).try_into().ok()?, 0, 0).ok()?;
        let time = self.zone.to_ambiguous_timestamp(day.to_datetime(time));
        // A time that the clocks skip stands for the moment at which they change.
        let instant = if matches!(time.offset(), AmbiguousOffset::Gap { .. }) {
            self.zone.following(time.earlier().ok()?).next()?.timestamp()
        } else {
            time.compatible().ok()?
        };
        instant.as_nanosecond().try_into().ok()
    }
}

#[cfg(test)]
mod tests;
