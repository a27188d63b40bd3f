//! Expands recurrence rules (RFC 5545, 3.3.10). They work with wall-clock times, without a time zone.
//!
//! `Recurrence::times` steps through the periods (days, weeks, months or years) that `FREQ` and `INTERVAL`
//! select. In each, it combines the days that pass the `BY…` filters with the times of day, and then applies
//! `BYSETPOS`, `UNTIL` and `COUNT`.
//!
//! Calendars are untrusted, so a `Budget` bounds this work. The crate `rrule` 0.14 expands a whole period
//! before it applies its limit: it needs 1.5 GB of memory for the first date of a 465-byte yearly rule that
//! lists every weekday, hour, minute and second.

use super::syntax::local_time;
use base::{Error, Result};
use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::{Span, ToSpan as _};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Maximum number of days and times that are looked at for all rules of a calendar.
const STEPS_MAX: usize = 4_000_000;

/// Days of the week as rules name them, from Monday.
const WEEKDAYS: [&str; 7] = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

/// Work that the rules of a calendar have taken.
#[derive(Default)]
pub struct Budget(usize);

impl Budget {
    pub fn spend(&mut self, steps: usize) -> Result<()> {
        self.0 = self.0.saturating_add(steps);
        if self.0 > STEPS_MAX {
            return Err(Error::invalid(format!(
                "the events are repeated over more than {STEPS_MAX} days and times; let them begin later"
            )));
        }
        Ok(())
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Frequency {
    Hourly,
    #[default]
    Daily,
    Weekly,
    Monthly,
    Yearly,
}

/// Values of a `BY…` part; empty for all. Negative ones count from the end.
#[derive(Default)]
struct Numbers(BTreeSet<i16>);

impl Numbers {
    fn parse(text: &str, range: RangeInclusive<i16>) -> Option<Self> {
        let is_valid = |number: &i16| range.contains(number) && (*number != 0 || *range.start() == 0);
        text.split(',').map(|item| item.trim().parse().ok().filter(is_valid)).collect::<Option<_>>().map(Self)
    }

    /// Whether the values include item `number` (from 1) of `count`, counted from either end. For example,
    /// both 31 and -1 allow day 31 of 31.
    fn allow(&self, number: i16, count: i16) -> bool {
        self.0.is_empty() || self.0.contains(&number) || self.0.contains(&(number - count - 1))
    }

    fn default_to(&mut self, number: i8) {
        if self.0.is_empty() {
            self.0.insert(number.into());
        }
    }
}

/// A parsed `RRULE`.
#[derive(Default)]
pub struct Recurrence {
    first: DateTime,
    frequency: Frequency,
    interval: i64,
    count: Option<usize>,
    until: Option<DateTime>,
    week_start: Option<Weekday>,
    /// Days since Monday, each with its position in the month or year, or 0 for all.
    weekdays: BTreeSet<(i8, i16)>,
    months: Numbers,
    weeks: Numbers,
    year_days: Numbers,
    month_days: Numbers,
    hours: Numbers,
    minutes: Numbers,
    seconds: Numbers,
    positions: Numbers,
}

impl Recurrence {
    /// Parses `FREQ=WEEKLY;BYDAY=MO,TU` for a series that begins at `first`. `from_utc` converts to the clock of the series.
    pub fn parse(text: &str, first: DateTime, from_utc: &dyn Fn(DateTime) -> DateTime) -> Result<Self> {
        let text = text.to_ascii_uppercase();
        if !text.contains("FREQ=") {
            return Err(Error::invalid("RRULE has no FREQ"));
        }
        let mut rule = Self { first, interval: 1, ..Self::default() };
        for part in text.split(';').filter(|part| !part.is_empty()) {
            rule.set(part, from_utc).ok_or_else(|| {
                Error::invalid(format!(
                    "RRULE has {part}, but must be a rule of RFC 5545 with a FREQ from HOURLY to YEARLY"
                ))
            })?;
        }
        if rule.frequency == Frequency::Hourly && !rule.positions.0.is_empty() {
            return Err(Error::invalid("RRULE has BYSETPOS with FREQ=HOURLY; use BYMINUTE alone"));
        }
        rule.complete();
        Ok(rule)
    }

    fn set(&mut self, part: &str, from_utc: &dyn Fn(DateTime) -> DateTime) -> Option<()> {
        match part.split_once('=')? {
            ("FREQ", "HOURLY") => self.frequency = Frequency::Hourly,
            ("FREQ", "DAILY") => self.frequency = Frequency::Daily,
            ("FREQ", "WEEKLY") => self.frequency = Frequency::Weekly,
            ("FREQ", "MONTHLY") => self.frequency = Frequency::Monthly,
            ("FREQ", "YEARLY") => self.frequency = Frequency::Yearly,
            ("INTERVAL", text) => self.interval = text.parse::<u16>().ok().filter(|n| *n > 0)?.into(),
            ("COUNT", text) => self.count = Some(text.parse::<usize>().ok().filter(|n| *n > 0)?),
            ("UNTIL", text) => {
                let time = local_time(text).ok()?;
                self.until = Some(match (text.contains('T'), text.ends_with('Z')) {
                    (false, _) => time.end_of_day(),
                    (true, true) => from_utc(time),
                    (true, false) => time,
                });
            }
            ("WKST", text) => self.week_start = Some(Weekday::Monday.wrapping_add(weekday(text)?.0)),
            ("BYDAY", text) => self.weekdays = text.split(',').map(weekday).collect::<Option<_>>()?,
            ("BYMONTH", text) => self.months = Numbers::parse(text, 1..=12)?,
            ("BYWEEKNO", text) => self.weeks = Numbers::parse(text, -53..=53)?,
            ("BYYEARDAY", text) => self.year_days = Numbers::parse(text, -366..=366)?,
            ("BYMONTHDAY", text) => self.month_days = Numbers::parse(text, -31..=31)?,
            ("BYHOUR", text) => self.hours = Numbers::parse(text, 0..=23)?,
            ("BYMINUTE", text) => self.minutes = Numbers::parse(text, 0..=59)?,
            ("BYSECOND", text) => self.seconds = Numbers::parse(text, 0..=59)?,
            ("BYSETPOS", text) => self.positions = Numbers::parse(text, -366..=366)?,
            _ => return None,
        }
        Some(())
    }

    /// Fills in the `BY…` parts that the rule omits from the start of the series. For example, a weekly rule
    /// without `BYDAY` repeats on the weekday of its start.
    fn complete(&mut self) {
        let first = self.first;
        if self.weekdays.is_empty() && self.year_days.0.is_empty() && self.month_days.0.is_empty() {
            if self.frequency == Frequency::Weekly || !self.weeks.0.is_empty() {
                self.weekdays.insert((first.weekday().to_monday_zero_offset(), 0));
            } else if self.frequency == Frequency::Monthly {
                self.month_days.default_to(first.day());
            } else if self.frequency == Frequency::Yearly {
                self.month_days.default_to(first.day());
                self.months.default_to(first.month());
            }
        }
        if self.frequency == Frequency::Hourly && self.hours.0.is_empty() {
            self.hours.0.extend(0..24_i16);
        }
        self.hours.default_to(first.hour());
        self.minutes.default_to(first.minute());
        self.seconds.default_to(first.second());
    }

    /// Whether the series ends before its first time, which is how programs delete all of its occurrences.
    pub fn ends_before_first(&self) -> bool {
        self.until.is_some_and(|until| until < self.first)
    }

    /// The times of the series within `window`, in order.
    pub fn times(&self, window: &RangeInclusive<DateTime>, budget: &mut Budget) -> Result<Vec<DateTime>> {
        let last = self.until.unwrap_or(DateTime::MAX).min(*window.end());
        let clock_times = self.clock_times();
        let mut found = Vec::new();
        budget.spend(clock_times.len())?;
        let mut left = self.count.unwrap_or(usize::MAX);
        // Hourly rules step through every day, and `has_hour` applies their interval.
        let interval = if self.frequency == Frequency::Hourly { 1 } else { self.interval };
        for period in (0_i64..).map(|number| number * interval) {
            let Some(start) = self.period_start(period).filter(|day| *day <= last.date() && left > 0) else {
                break;
            };
            let end = self.period_start(period + 1).unwrap_or(Date::MAX);
            budget.spend(1)?;
            // Periods before the window matter only if their times count towards `COUNT`.
            if self.count.is_none() && end <= window.start().date() {
                continue;
            }
            let mut times = Vec::new();
            for day in start.series(1.day()).take_while(|day| *day < end) {
                let of_day = if self.has_day(day) { &clock_times[..] } else { &[] };
                budget.spend(of_day.len().max(1))?;
                times.extend(
                    of_day.iter().map(|time| day.to_datetime(*time)).filter(|time| self.has_hour(*time)),
                );
            }
            let mut times = self.at_positions(times);
            times.retain(|time| (self.first..=last).contains(time));
            times.truncate(left);
            left -= times.len();
            found.extend(times.into_iter().filter(|time| window.contains(time)));
        }
        Ok(found)
    }

    /// Applies `BYSETPOS` to the `times` of one period: 1 selects the first, and -1 the last.
    fn at_positions(&self, times: Vec<DateTime>) -> Vec<DateTime> {
        let positions = &self.positions.0;
        let count = times.len() as i64;
        let has = |position: i64| i16::try_from(position).is_ok_and(|position| positions.contains(&position));
        let chosen =
            (0_i64..).zip(times).filter(|(at, _)| positions.is_empty() || has(at + 1) || has(at - count));
        chosen.map(|(_, time)| time).collect()
    }

    fn clock_times(&self) -> Vec<Time> {
        let mut times = Vec::new();
        for &hour in &self.hours.0 {
            for &minute in &self.minutes.0 {
                let time = |second: &i16| Time::new(hour as i8, minute as i8, *second as i8, 0).ok();
                times.extend(self.seconds.0.iter().filter_map(time));
            }
        }
        times
    }

    /// The first day of the period (day, week, month or year) that is `number` periods after the one in which
    /// the series begins.
    fn period_start(&self, number: i64) -> Option<Date> {
        let day = self.first.date();
        let span = Span::new();
        let (start, span) = match self.frequency {
            Frequency::Hourly | Frequency::Daily => (day, span.try_days(number)),
            Frequency::Weekly => (self.first_of_week(day), span.try_weeks(number)),
            Frequency::Monthly => (day.first_of_month(), span.try_months(number)),
            Frequency::Yearly => (day.first_of_year(), span.try_years(number)),
        };
        start.checked_add(span.ok()?).ok()
    }

    fn first_of_week(&self, day: Date) -> Date {
        day.saturating_sub(day.weekday().since(self.week_start.unwrap_or(Weekday::Monday)).days())
    }

    /// Whether `time` is a multiple of `INTERVAL` hours after the start of an hourly series. Always true for
    /// other frequencies.
    fn has_hour(&self, time: DateTime) -> bool {
        let hours = || {
            time.date().duration_since(self.first.date()).as_hours()
                + i64::from(time.hour() - self.first.hour())
        };
        self.frequency != Frequency::Hourly || hours() % self.interval == 0
    }

    fn has_day(&self, day: Date) -> bool {
        self.months.allow(day.month().into(), 12)
            && self.month_days.allow(day.day().into(), day.days_in_month().into())
            && self.year_days.allow(day.day_of_year(), day.days_in_year())
            && (self.weekdays.is_empty() || self.has_weekday(day))
            && (self.weeks.0.is_empty() || self.has_week(day))
    }

    fn has_weekday(&self, day: Date) -> bool {
        let positions = if self.frequency == Frequency::Yearly && self.months.0.is_empty() {
            week_positions(day.day_of_year(), day.days_in_year())
        } else {
            week_positions(day.day().into(), day.days_in_month().into())
        };
        let weekday = day.weekday().to_monday_zero_offset();
        positions.into_iter().chain([0]).any(|position| self.weekdays.contains(&(weekday, position)))
    }

    fn has_week(&self, day: Date) -> bool {
        // A week belongs to the year that has its fourth day.
        let fourth = self.first_of_week(day).saturating_add(3.days());
        week_positions(fourth.day_of_year(), fourth.days_in_year())
            .iter()
            .any(|week| self.weeks.0.contains(week))
    }
}

/// Returns which occurrence of its weekday `day` is in a period with `days` days, counted from the start and
/// from the end. For example, day 10 of 31 gives `[2, -4]`: the second such weekday, and the fourth from
/// last.
fn week_positions(day: i16, days: i16) -> [i16; 2] {
    [(day - 1) / 7 + 1, -((days - day) / 7 + 1)]
}

/// Parses `MO` or `-1SU` as the days since Monday and the position.
fn weekday(text: &str) -> Option<(i8, i16)> {
    let (day, position) =
        (0_i8..).zip(WEEKDAYS).find_map(|(day, name)| Some((day, text.trim().strip_suffix(name)?)))?;
    let position: i16 = if position.is_empty() { 0 } else { position.parse().ok()? };
    (-53..=53).contains(&position).then_some((day, position))
}
