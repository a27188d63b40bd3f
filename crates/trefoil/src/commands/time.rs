//! Times and durations on the command line, as people type them.
//!
//! `TimeContext::time` tries these forms in order: a Unix time, a relative time such as `1 hour ago`, a day
//! such as `yesterday` with an optional time of day, and finally any format that the parser of log timestamps
//! knows.

use crate::args::TimeRangeOptions;
use anyhow::{Context, Result, bail};
use base::unit::{DAY_NS, HOUR_NS, Period, SECOND_NS};
use jiff::tz::TimeZone;
use logfile::TimeSettings;
use logfile::time::parse_unix_ns;

/// Words for units of time, with the letters of [`Period`].
const UNITS: &[(&str, &[&str])] = &[
    ("ms", &["ms", "millisecond", "milliseconds"]),
    ("s", &["s", "sec", "secs", "second", "seconds"]),
    ("m", &["m", "min", "mins", "minute", "minutes"]),
    ("h", &["h", "hr", "hrs", "hour", "hours"]),
    ("d", &["d", "day", "days"]),
    ("w", &["w", "week", "weeks"]),
    ("y", &["y", "year", "years"]),
];

/// Longest time range of a request, a little less than Loki allows by default (`limits_config.max_query_length`).
pub const REQUEST_RANGE_NS: i64 = 30 * DAY_NS;

const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// The current time and time zone against which user input is interpreted.
#[derive(Clone, Debug)]
struct TimeContext {
    now_ns: i64,
    zone: TimeZone,
}

impl TimeRangeOptions {
    /// Start and end of the time range in Unix nanoseconds.
    pub fn resolve(&self, now_ns: i64) -> Result<(i64, i64)> {
        let context = TimeContext { now_ns, zone: TimeZone::system() };
        let end = self.to.as_deref().map_or(Ok(now_ns), |to| context.parse("--to", to))?;
        let start = match (&self.from, duration(&self.since)) {
            (Some(from), _) => context.parse("--from", from)?,
            (None, Some(since)) => end.saturating_sub(since.ns()),
            // `--since yesterday`
            (None, None) => context.parse("--since", &self.since)?,
        };
        if start >= end {
            bail!(
                "the time range is empty: it begins at {} and ends at {}",
                model::time::rfc3339(start),
                model::time::rfc3339(end)
            );
        }
        Ok((start, end))
    }
}

/// Splits a time range into parts that servers accept, the oldest first.
pub fn request_ranges((start_ns, end_ns): (i64, i64)) -> impl Iterator<Item = (i64, i64)> {
    let mut at_ns = start_ns;
    std::iter::from_fn(move || {
        let part = (at_ns, end_ns.min(at_ns.saturating_add(REQUEST_RANGE_NS)));
        at_ns = part.1;
        (part.0 < part.1).then_some(part)
    })
}

/// Parses the time in the value of `flag` to Unix nanoseconds.
pub fn parse_time(flag: &str, text: &str) -> Result<i64> {
    TimeContext { now_ns: base::Clock::System.now_ns(), zone: TimeZone::system() }.parse(flag, text)
}

/// Parses the duration in the value of `flag`, such as `1h30m` or `90 minutes`.
pub fn parse_duration(flag: &str, text: &str) -> Result<Period> {
    duration(text)
        .with_context(|| format!("{flag} {text:?} is no duration; examples are 30s, 1h30m and 2 days"))
}

/// Parses a duration: `1h30m`, `1 hour`, `1.5 days`.
fn duration(text: &str) -> Option<Period> {
    let mut letters = String::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let number = rest.find(|c: char| !(c.is_ascii_digit() || c == '.')).filter(|length| *length > 0)?;
        let behind = rest[number..].trim_start();
        let length = behind.find(|c: char| !c.is_alphabetic()).unwrap_or(behind.len());
        let word = behind[..length].to_lowercase();
        let (unit, _) = UNITS.iter().find(|(_, words)| words.contains(&word.as_str()))?;
        letters.push_str(&rest[..number]);
        letters.push_str(unit);
        rest = behind[length..].trim_start_matches([' ', ',']);
    }
    letters.parse().ok().filter(|_| !letters.is_empty())
}

impl TimeContext {
    fn parse(&self, flag: &str, text: &str) -> Result<i64> {
        self.time(text.trim()).with_context(|| {
            format!(
                "{flag} {text:?} is no time; examples are now, -1h, yesterday, 02:00 and \"2026-12-20 02:00\""
            )
        })
    }

    fn time(&self, text: &str) -> Option<i64> {
        let lower = text.to_lowercase();
        if let Some(ts_ns) = unix_time(text).or_else(|| self.relative(&lower)) {
            return Some(ts_ns);
        }
        let (day, clock) = lower.split_once(' ').unwrap_or((&lower, ""));
        if let Some(days_ago) = self.days_ago(day) {
            let midnight = self.midnight_ns(days_ago)?;
            return if clock.is_empty() { Some(midnight) } else { self.clock_on(midnight, clock) };
        }
        // The parser of log times allows a time of day up to an hour after `latest_ns`, so that hour is
        // subtracted here.
        let latest_ns = self.now_ns.saturating_sub(HOUR_NS);
        let settings = TimeSettings { zone: self.zone.clone(), order: None, first_year: None, latest_ns };
        // The parser of log times requires seconds, so also try the text with the missing parts added.
        let forms =
            [text.to_owned(), format!("{text}:00"), format!("{text} 00:00"), text.replacen(' ', ":00 ", 1)];
        forms.iter().find_map(|form| parse_unix_ns(form, &settings))
    }

    /// `now`, `now-1h`, `-1h`, `1 hour ago`, `1h`.
    fn relative(&self, text: &str) -> Option<i64> {
        let rest = text.strip_prefix("now").unwrap_or(text).trim();
        if rest.is_empty() {
            return (text == "now").then_some(self.now_ns);
        }
        if let Some(ahead) = rest.strip_prefix('+') {
            return Some(self.now_ns.saturating_add(duration(ahead)?.ns()));
        }
        let ago = rest.strip_prefix('-').unwrap_or(rest);
        let ago = ago.strip_suffix("ago").unwrap_or(ago);
        Some(self.now_ns.saturating_sub(duration(ago)?.ns()))
    }

    /// Returns how many days ago `day` was, for names such as `yesterday` or `monday`.
    fn days_ago(&self, day: &str) -> Option<i64> {
        match day {
            "today" => Some(0),
            "yesterday" => Some(1),
            "tomorrow" => Some(-1),
            _ => {
                let weekday = WEEKDAYS
                    .iter()
                    .position(|name| *name == day || (day.len() == 3 && name.starts_with(day)))?;
                let today = self.now()?.weekday().to_monday_zero_offset() as i64;
                Some((today - weekday as i64).rem_euclid(7))
            }
        }
    }

    fn now(&self) -> Option<jiff::ZonedDateTime> {
        Some(
            jiff::Timestamp::from_nanosecond(i128::from(self.now_ns))
                .ok()?
                .to_zoned_datetime(self.zone.clone()),
        )
    }

    fn midnight_ns(&self, days_ago: i64) -> Option<i64> {
        let date = self.now()?.date().checked_sub(jiff::Span::new().days(days_ago)).ok()?;
        i64::try_from(date.to_zoned_datetime(self.zone.clone()).ok()?.timestamp().as_nanosecond()).ok()
    }

    /// The time of day `clock` on the day that begins at `midnight_ns`.
    fn clock_on(&self, midnight_ns: i64, clock: &str) -> Option<i64> {
        let latest_ns = midnight_ns.saturating_add(DAY_NS - 2 * HOUR_NS);
        let settings = TimeSettings { zone: self.zone.clone(), order: None, first_year: None, latest_ns };
        let clock = clock.trim_start_matches("at ");
        let ts_ns = ["", ":00"].iter().find_map(|end| parse_unix_ns(&format!("{clock}{end}"), &settings))?;
        // The newest such time may have been taken from the day before.
        Some(if ts_ns < midnight_ns { ts_ns.saturating_add(DAY_NS) } else { ts_ns })
    }
}

/// A Unix time in seconds, milliseconds, microseconds or nanoseconds, by its number of digits.
fn unix_time(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if whole.is_empty() || !(whole.bytes().chain(fraction.bytes())).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let unit_ns = match whole.len() {
        ..=10 => SECOND_NS,
        11..=13 => 1_000_000,
        14..=16 => 1000,
        _ => 1,
    };
    let fraction_ns = format!("0.{fraction}").parse::<f64>().unwrap_or(0.0) * unit_ns as f64;
    whole.parse::<i64>().ok()?.checked_mul(unit_ns)?.checked_add(fraction_ns as i64)
}

#[cfg(test)]
mod tests;
