//! Converts parsed timestamps to Unix nanoseconds, filling in a missing zone, year or date.
//!
//! A `Survey` first collects statistics about a file's timestamps. `Calendar::new` uses them to choose the
//! order of day, month and year in ambiguous dates such as `10/11/12` (`Misfit`). `Calendar::resolve_ns` then
//! converts the timestamps one by one.
//!
//! Lines are in chronological order, so if dates have no year, a jump back by more than a month means a new
//! year. The survey counts these jumps in the whole file, and the calendar counts back from the latest
//! possible year of the last line. For example, a file that runs from `Dec 30` to `Jan 2` and was last
//! written in January 2027 begins in 2026. Times without a date are handled in the same way, by counting
//! days.

use super::TimeSettings;
use super::assumption::Assumption;
use super::local::{LocalClock, Moments};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS, SECOND_NS};
use jiff::tz::TimeZone;
use logline::time::parse::{Date, DateLayout, DateOrder, WrittenTime};
use logline::time::zone::{Region, WrittenZone};

/// Clocks of other hosts may be this much ahead.
const AHEAD_NS_MAX: i64 = DAY_NS;
/// If the last line is newer than this, the file is assumed to be still being written.
const LIVE_NS_MAX: i64 = MINUTE_NS;

/// Days since 1970 of the month and day of `date` in `year`.
fn unix_day_in(date: Date, year: i32) -> i64 {
    days_since_1970(year, date.month, date.day)
}

/// Days since 1970. Dates without a year lie long before all others, but keep their order.
fn unix_day(date: Date) -> i64 {
    unix_day_in(date, date.year.unwrap_or(0))
}

/// Position of the day for [`PeriodCounter::years`].
fn position_in_year(date: Date) -> i64 {
    i64::from((date.month - 1) * 31 + date.day - 1)
}

/// Counts year or day rollovers in a sequence of timestamps that omit the year or the day.
#[derive(Clone, Debug)]
struct PeriodCounter {
    /// Length of a period, in the unit of the positions.
    length: i64,
    /// Times may go back this far without a new period.
    disorder_max: i64,
    /// Position of the last time in its period.
    last: Option<i64>,
    /// Periods since the first time.
    passed: i64,
}

impl PeriodCounter {
    /// Creates a counter of years. A position is the day of the year, counting 31 days for every month.
    fn years() -> Self {
        Self { length: 12 * 31, disorder_max: 31, last: None, passed: 0 }
    }

    /// Counts days. Positions are nanoseconds.
    fn days() -> Self {
        Self { length: DAY_NS, disorder_max: HOUR_NS, last: None, passed: 0 }
    }

    /// Records the next time, which is at `position` within its period. Returns the number of periods since
    /// the first time.
    fn next(&mut self, position: i64) -> i64 {
        if let Some(last) = self.last {
            if position < last - self.disorder_max {
                self.passed += 1;
            // A jump forward by almost a whole period is a late line from the previous period.
            } else if position > last + self.length - self.disorder_max {
                self.passed -= 1;
            }
        }
        self.last = Some(position);
        self.passed
    }
}

/// Evidence about one order of dates.
#[derive(Clone, Debug)]
struct OrderEvidence {
    /// Number of dates that are not valid in this order.
    invalid: u64,
    /// Number of dates that are earlier than the date of the previous line.
    backward: u64,
    last_date: Option<Date>,
    years: PeriodCounter,
}

/// How badly a date order fits a file. The fields are compared from top to bottom, and the order with the
/// smallest misfit wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Misfit {
    invalid_dates: u64,
    ends_in_future: bool,
    backward_steps: u64,
    /// This counts against the order, because the newest lines of most files are close to the file's modification time.
    ends_before_last_change: bool,
    /// Recent years are preferred: `10/10/25` is more likely a day in 2025 than in 2010.
    age_decades: i32,
    is_unusual: bool,
}

impl OrderEvidence {
    /// Adds the date of the next line, which is `None` if it is invalid in this order.
    fn add(&mut self, date: Option<Date>) {
        let Some(date) = date else {
            self.invalid += 1;
            return;
        };
        self.years.next(position_in_year(date));
        if self.last_date.is_some_and(|last| last != date && unix_day(date) < unix_day(last)) {
            self.backward += 1;
        }
        self.last_date = Some(date);
    }

    /// Returns the last date in days since 1970. If it has no year and `may_lack_year` is set, it gets the
    /// newest year that does not put it after `latest_day`.
    fn newest_day(&self, latest_day: i64, may_lack_year: bool) -> Option<i64> {
        let date = self.last_date?;
        if date.year.is_some() || !may_lack_year {
            return Some(unix_day(date));
        }
        let latest_year = latest_year(latest_day.saturating_mul(DAY_NS));
        let days = (latest_year - 1..=latest_year).map(|year| unix_day_in(date, year));
        days.filter(|day| *day <= latest_day).max()
    }
}

/// Statistics over all timestamps in a file, used to resolve what is ambiguous in a single line.
#[derive(Clone, Debug)]
pub struct Survey {
    /// One for each of [`DateOrder::ALL`].
    orders: [OrderEvidence; 3],
    /// Counts year rollovers between dates that have a month name.
    years: PeriodCounter,
    days: PeriodCounter,
    /// The last timestamp that was incomplete or ambiguous.
    last: Option<WrittenTime>,
}

impl Default for Survey {
    fn default() -> Self {
        let order = OrderEvidence { invalid: 0, backward: 0, last_date: None, years: PeriodCounter::years() };
        let orders = [order.clone(), order.clone(), order];
        Self { orders, years: PeriodCounter::years(), days: PeriodCounter::days(), last: None }
    }
}

impl Survey {
    /// Adds the time of the next line.
    pub fn add(&mut self, time: &WrittenTime) {
        match time.layout {
            DateLayout::Unix | DateLayout::Complete => return,
            DateLayout::NoYear => {
                let [_, month, day] = time.date;
                self.years.next(position_in_year(Date { year: None, month, day }));
            }
            DateLayout::NoDate => drop(self.days.next(time.ns)),
            DateLayout::YearLast
            | DateLayout::ShortYear
            | DateLayout::TwoNumbers
            | DateLayout::NameBetween => {
                for (order, evidence) in DateOrder::ALL.into_iter().zip(&mut self.orders) {
                    evidence.add(order.date_of(time));
                }
            }
        }
        self.last = Some(*time);
    }

    /// Whether the times of these lines depend on the rest of the file.
    pub fn needs_whole_file(&self) -> bool {
        match self.last.map(|last| last.layout) {
            Some(DateLayout::YearLast | DateLayout::ShortYear | DateLayout::NameBetween) => {
                self.has_open_order()
            }
            Some(_) => true,
            None => false,
        }
    }

    /// Whether the date order is still ambiguous, because all dates are valid in more than one order.
    fn has_open_order(&self) -> bool {
        let is_numeric = |last: WrittenTime| {
            !matches!(
                last.layout,
                DateLayout::Unix | DateLayout::Complete | DateLayout::NoYear | DateLayout::NoDate
            )
        };
        self.last.is_some_and(is_numeric) && self.orders.iter().filter(|order| order.invalid == 0).count() > 1
    }

    /// The order of dates that fits best.
    fn order(&self, latest_ns: i64) -> DateOrder {
        let Some(last) = self.last else { return DateOrder::YearMonthDay };
        let usual = DateOrder::usual_for(&last);
        let latest_day = latest_ns.saturating_add(AHEAD_NS_MAX).div_euclid(DAY_NS);
        let latest_year = latest_year(latest_ns);
        let may_lack_year = last.layout == DateLayout::NameBetween;
        let misfit = |(order, evidence): &(DateOrder, &OrderEvidence)| {
            let last_day = evidence.newest_day(latest_day, may_lack_year);
            let last_year = evidence.last_date.and_then(|date| date.year);
            Misfit {
                invalid_dates: evidence.invalid,
                ends_in_future: last_day.is_some_and(|day| day > latest_day),
                backward_steps: evidence.backward,
                ends_before_last_change: last_day.is_none_or(|day| day < latest_day - 2),
                age_decades: last_year.map_or(0, |year| (latest_year - year) / 10),
                is_unusual: *order != usual,
            }
        };
        DateOrder::ALL.into_iter().zip(&self.orders).min_by_key(misfit).map_or(usual, |(order, _)| order)
    }

    /// Number of years between the first and the last line, whose dates have no year.
    fn passed_years(&self, last: &WrittenTime, order: DateOrder) -> i64 {
        let numeric =
            DateOrder::ALL.iter().position(|other| *other == order).and_then(|at| self.orders.get(at));
        match (last.layout, numeric) {
            (DateLayout::TwoNumbers | DateLayout::NameBetween, Some(evidence)) => evidence.years.passed,
            _ => self.years.passed,
        }
    }
}

/// Days from 1970-01-01 to a date of the Gregorian calendar. Unlike `jiff`, it accepts a day beyond the end of its month, such as
/// February 29 in a year that was guessed.
fn days_since_1970(year: i32, month: i32, day: i32) -> i64 {
    // Years begin in March here, so that a leap day is the last day of its year.
    let year = i64::from(year) - i64::from(month <= 2);
    let era = year.div_euclid(400);
    let year_of_era = year.rem_euclid(400);
    let month = i64::from((month + 9) % 12);
    let day_of_year = (153 * month + 2) / 5 + i64::from(day) - 1;
    // An era of 400 years has 146,097 days, and 1970-01-01 is 719,468 days after 0000-03-01.
    era * 146_097 + year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year - 719_468
}

/// Days between a Unix time and a date. A date without a year is taken to be in the year of that time.
pub fn days_between(unix_ns: i64, date: Date) -> u64 {
    let year = date.year.unwrap_or_else(|| latest_year(unix_ns.saturating_sub(AHEAD_NS_MAX)));
    unix_day_in(date, year).abs_diff(unix_ns.div_euclid(DAY_NS))
}

/// Year of the newest possible line.
fn latest_year(latest_ns: i64) -> i32 {
    let day = latest_ns.saturating_add(AHEAD_NS_MAX).div_euclid(DAY_NS);
    (1970..2200).take_while(|year| days_since_1970(*year, 1, 1) <= day).last().unwrap_or(1970)
}

fn is_leap_year(year: i32) -> bool {
    days_since_1970(year, 3, 1) - days_since_1970(year, 2, 28) == 2
}

/// The progress of a file through the hour that clocks pass twice at the end of daylight saving time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RepeatedHour {
    NotSeen,
    /// All lines in that hour were assigned to its first pass, which is only an assumption.
    FirstPassOnly,
    /// The order of the lines has placed one of them in the second pass.
    SecondPass,
}

/// Turns written times of one file into Unix nanoseconds.
#[derive(Clone, Debug)]
pub struct Calendar {
    clock: LocalClock,
    /// The last region that a line has named.
    region: Option<(Region, LocalClock)>,
    /// The earliest expected time of the next line, allowing for out-of-order lines. While a file is still being written, this advances
    /// with the clock.
    expected_ns: Option<i64>,
    /// Time of the last line.
    last_ns: i64,
    /// Largest difference by which a line was older than the one before it.
    disorder_ns: i64,
    repeated_hour: RepeatedHour,
    assumptions: Vec<Assumption>,
    order: DateOrder,
    has_open_order: bool,
    order_assumption: Assumption,
    /// Upper bound on the time of any line.
    latest_ns: i64,
    /// Year of `latest_ns`.
    latest_year: i32,
    years: PeriodCounter,
    days: PeriodCounter,
    /// Year of the first line that has no year. If `None`, each line gets the latest possible year.
    first_year: Option<i32>,
    /// Day of the first line that has no date, in days since 1970. If `None`, each line gets the latest possible day.
    first_day: Option<i64>,
}

impl Calendar {
    /// A calendar for the times that `survey` describes. `is_whole` says that the survey has seen the whole file.
    pub fn new(settings: &TimeSettings, survey: &Survey, is_whole: bool) -> Self {
        let order = settings.order.unwrap_or_else(|| survey.order(settings.latest_ns));
        let mut calendar = Self {
            clock: LocalClock::new(settings.zone.clone()),
            region: None,
            expected_ns: None,
            last_ns: i64::MIN,
            disorder_ns: 0,
            repeated_hour: RepeatedHour::NotSeen,
            assumptions: Vec::new(),
            order,
            has_open_order: settings.order.is_none() && survey.has_open_order(),
            order_assumption: match (survey.last.map(|last| last.layout), order) {
                (Some(DateLayout::NameBetween), DateOrder::DayMonthYear) => Assumption::ShortYear,
                (Some(DateLayout::NameBetween), _) => Assumption::NumberBefore,
                _ => Assumption::DateOrder,
            },
            latest_ns: settings.latest_ns,
            latest_year: latest_year(settings.latest_ns),
            years: PeriodCounter::years(),
            days: PeriodCounter::days(),
            first_year: settings.first_year,
            first_day: None,
        };
        if is_whole {
            calendar.count_back(survey);
        }
        calendar
    }

    /// Determines the day or year of the first line. The last line gets the latest possible one, and the
    /// number of rollovers in the file is subtracted.
    fn count_back(&mut self, survey: &Survey) {
        let Some(last) = survey.last else { return };
        if last.layout == DateLayout::NoDate {
            self.first_day = Some(self.newest_day(last.ns) - survey.days.passed);
        } else if self.first_year.is_none()
            && let Some(date) = self.order.date_of(&last)
            && date.year.is_none()
        {
            let passed = survey.passed_years(&last, self.order);
            self.first_year = Some(self.newest_year(date, last.ns) - passed as i32);
        }
    }

    /// Updates the upper bound on the time of the next line, for files that are still being written.
    pub fn set_latest(&mut self, latest_ns: i64) {
        if latest_ns.abs_diff(self.latest_ns) > HOUR_NS as u64 {
            self.latest_year = latest_year(latest_ns);
        }
        if self.last_ns == i64::MIN || self.latest_ns.saturating_sub(self.last_ns) < LIVE_NS_MAX {
            self.expected_ns = Some(latest_ns);
        }
        self.latest_ns = latest_ns;
    }

    /// Sets the date and time of day from which lines without a date continue.
    pub fn begin_day(&mut self, time: &WrittenTime) {
        if let Some(date) = self.order.date_of(time).filter(|date| date.year.is_some()) {
            self.first_day = Some(unix_day(date));
            self.days = PeriodCounter::days();
            self.days.next(time.ns);
        }
    }

    /// The assumptions made to interpret ambiguous timestamps.
    pub fn assumptions(&self) -> Vec<Assumption> {
        let mut assumptions = self.assumptions.clone();
        if self.has_open_order {
            assumptions.push(self.order_assumption);
        }
        if self.repeated_hour == RepeatedHour::FirstPassOnly {
            assumptions.push(Assumption::RepeatedHour);
        }
        assumptions
    }

    /// Unix nanoseconds of `time`. `None` for a date that does not exist.
    pub fn resolve_ns(&mut self, time: &WrittenTime) -> Option<i64> {
        if time.layout == DateLayout::Unix {
            return Some(time.ns);
        }
        let day = if time.layout == DateLayout::NoDate {
            self.infer_day(time.ns)
        } else {
            let date = self.order.date_of(time)?;
            unix_day_in(date, date.year.unwrap_or_else(|| self.infer_year(date, time.ns)))
        };
        let ts_ns = self.moment(day.checked_mul(DAY_NS)?.checked_add(time.ns)?, time.zone);
        self.note_order(ts_ns);
        Some(ts_ns)
    }

    /// Like [`Calendar::resolve_ns`], for a line that is read at `now_ns`. If the date is ambiguous, the interpretation closest to `now_ns`
    /// wins.
    pub fn resolve_near_ns(&mut self, time: &WrittenTime, now_ns: i64) -> Option<i64> {
        let has_clear_order = matches!(
            time.layout,
            DateLayout::Unix | DateLayout::Complete | DateLayout::NoYear | DateLayout::NoDate
        );
        let orders = if has_clear_order { &DateOrder::ALL[..1] } else { &DateOrder::ALL };
        let readings = orders.iter().filter_map(|order| {
            self.set_latest(now_ns);
            (self.order, self.expected_ns) = (*order, Some(now_ns));
            self.resolve_ns(time)
        });
        readings.min_by_key(|ts_ns| (*ts_ns > now_ns.saturating_add(AHEAD_NS_MAX), ts_ns.abs_diff(now_ns)))
    }

    /// Days since 1970 of the next line, which has no date.
    fn infer_day(&mut self, time_of_day_ns: i64) -> i64 {
        match self.first_day {
            Some(first) => first + self.days.next(time_of_day_ns),
            None => self.newest_day(time_of_day_ns),
        }
    }

    /// Year of the next line, whose date has none.
    fn infer_year(&mut self, date: Date, time_of_day_ns: i64) -> i32 {
        let passed = self.years.next(position_in_year(date)) as i32;
        match self.first_year {
            Some(first) => first + passed,
            None => self.newest_year(date, time_of_day_ns),
        }
    }

    /// Converts a local time to Unix nanoseconds, using `zone` or else the file's time zone.
    fn moment(&mut self, local_ns: i64, zone: Option<WrittenZone>) -> i64 {
        match zone {
            Some(WrittenZone::Offset(offset_s) | WrittenZone::Hours(offset_s)) => {
                local_ns - i64::from(offset_s) * SECOND_NS
            }
            Some(WrittenZone::Abbreviation(zone)) => {
                // The host's own time zone resolves an ambiguous abbreviation.
                let own_ns = self.clock.offset_of(zone, local_ns);
                let assumption = Assumption::Zone(zone);
                if own_ns.is_none() && zone.other_region.is_some() && !self.assumptions.contains(&assumption)
                {
                    self.assumptions.push(assumption);
                }
                local_ns - own_ns.unwrap_or_else(|| i64::from(zone.offset_s()) * SECOND_NS)
            }
            Some(WrittenZone::Region(region)) => {
                let mut clock = match self.region.take() {
                    Some((known, clock)) if known == region => clock,
                    _ => LocalClock::new(TimeZone::get(region.name()).unwrap_or(TimeZone::UTC)),
                };
                let moments = clock.moments(local_ns);
                self.region = Some((region, clock));
                self.choose(moments)
            }
            None => {
                let moments = self.clock.moments(local_ns);
                self.choose(moments)
            }
        }
    }

    /// Picks one of `moments`, the instants that a line's local time can refer to.
    fn choose(&mut self, moments: Moments) -> i64 {
        if !moments.is_repeated() {
            return moments.first_ns;
        }
        let chosen_ns = moments.choose(self.expected_ns, 2 * self.disorder_ns, self.latest_ns);
        let pass = if chosen_ns == moments.second_ns {
            RepeatedHour::SecondPass
        } else {
            RepeatedHour::FirstPassOnly
        };
        self.repeated_hour = self.repeated_hour.max(pass);
        chosen_ns
    }

    /// Records the time of a line, and tracks how far lines are out of order.
    fn note_order(&mut self, ts_ns: i64) {
        let back_ns = self.last_ns.saturating_sub(ts_ns);
        if (1..HOUR_NS / 4).contains(&back_ns) {
            self.disorder_ns = self.disorder_ns.max(back_ns);
        }
        self.last_ns = ts_ns;
        self.expected_ns = Some(ts_ns);
    }

    /// The newest year in which the date is not in the future.
    fn newest_year(&self, date: Date, time_of_day_ns: i64) -> i32 {
        let latest_ns = self.latest_ns.saturating_add(AHEAD_NS_MAX);
        let is_possible = |year: &i32| {
            let has_day = (date.month, date.day) != (2, 29) || is_leap_year(*year);
            has_day && unix_day_in(date, *year) * DAY_NS + time_of_day_ns <= latest_ns
        };
        // Leap years are at most eight years apart.
        (self.latest_year - 9..=self.latest_year).rev().find(is_possible).unwrap_or(self.latest_year)
    }

    /// The newest day on which the time of day is not in the future.
    fn newest_day(&mut self, time_of_day_ns: i64) -> i64 {
        let latest_ns = self.latest_ns + self.clock.offset_ns(self.latest_ns) + HOUR_NS;
        let day = latest_ns.div_euclid(DAY_NS);
        if time_of_day_ns <= latest_ns.rem_euclid(DAY_NS) { day } else { day - 1 }
    }
}

#[cfg(test)]
mod tests;
