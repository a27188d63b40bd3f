//! Determines the timestamps of lines in a log that is still being written.
//!
//! A *live* line is appended while the agent tails the file, so it was written just now (`of_live_line`). A
//! timestamp is read only where the log format puts it, and is used if it is close to the clock. An older,
//! unambiguous one is kept too, unless its age looks like a difference between time zones: a line without a
//! zone that is almost exactly two hours old gets the time of reading instead.
//!
//! *Old* text was already in the file (`of_old_line`). Only this text is also searched for timestamps, at the
//! place that `learn` has found in a sample.

use super::calendar::{Calendar, Survey};
use super::{LineTimes, TimeSettings};
use base::unit::{HOUR_NS, MINUTE_NS, Period, SECOND_NS};
use jiff::tz::TimeZone;
use logline::continuation::looks_like_continuation;
use logline::time::own::{OwnTime, TimePlace, own_time};
use logline::time::parse::DateLayout;
use model::colours;
use std::fmt;

/// A time this close to the clock counts as the current time. Clocks differ a little, and some formats have
/// no seconds.
const NOW_NS_MAX: i64 = MINUTE_NS;
/// Zones differ by multiples of this step, up to a maximum.
const ZONE_STEP_NS: i64 = 15 * MINUTE_NS;
const ZONE_DIFFERENCE_NS_MAX: i64 = 26 * HOUR_NS;
/// Maximum delay between writing and reading a line for which a time zone difference is still detected.
const DELAY_NS_MAX: i64 = 15 * SECOND_NS;
/// Number of consecutive old timestamps that indicates that an old log is being copied into the file.
const COPIED_LINES_MIN: u8 = 2;
/// Learning the place of times stops once this many entries of old text have been sampled. A batch is always
/// sampled in full.
const SAMPLE_LINES_MAX: usize = 500;

/// Whether `ts_ns` is too late for a line that is read at `now_ns`, as happens when its time zone is unknown.
pub fn is_ahead_of_clock(ts_ns: i64, now_ns: i64) -> bool {
    ts_ns > now_ns.saturating_add(NOW_NS_MAX)
}

/// Where the time of an entry comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeOrigin {
    /// The line has no usable timestamp, and gets the time at which it was read.
    Reading,
    /// The line gets the time at which it is read, because its own time is ahead of the clock or is in
    /// another time zone.
    Replaced {
        /// Distance of its own time from the clock; negative if it is behind.
        ahead_ns: i64,
    },
    /// A line of old text has no time, and gets that of the entry before it.
    Inherited,
    /// The line has the time in its text.
    Text(DateLayout, TimePlace),
}

impl fmt::Display for TimeOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Reading => f.write_str("time of reading"),
            Self::Replaced { ahead_ns } => {
                let minutes = ahead_ns.saturating_abs().saturating_add(MINUTE_NS / 2) / MINUTE_NS;
                let side = if ahead_ns > 0 { "ahead" } else { "behind" };
                write!(f, "time of reading; the log is {} {side}", Period(minutes * MINUTE_NS))
            }
            Self::Inherited => f.write_str("time of the entry before"),
            Self::Text(layout, place) => {
                let layout = match layout {
                    DateLayout::Unix => "Unix time",
                    DateLayout::NoDate => "time of day",
                    DateLayout::NoYear | DateLayout::TwoNumbers => "time without a year",
                    _ => "date and time",
                };
                let place = match place {
                    TimePlace::Start => "at the start",
                    TimePlace::Json => "in JSON",
                    TimePlace::Logfmt => "in logfmt",
                    TimePlace::AccessLog => "of an access log",
                    TimePlace::BehindPrefix => "behind a prefix",
                    TimePlace::Learned => "found by a search",
                };
                write!(f, "{layout} {place}")
            }
        }
    }
}

/// Chooses the time of each entry of one log.
pub struct LiveTimes {
    zone: TimeZone,
    calendar: Calendar,
    /// The place of times in old text, if most of its entries have one.
    learned: Option<LineTimes>,
    /// Number of entries sampled from old text, and how many of them have a time.
    sampled_entries: usize,
    timed_entries: usize,
    /// The time that the next entry of old text gets if it has none.
    inherited_ns: Option<i64>,
    /// The number of consecutive live lines with old timestamps, and the time at which the last one was read.
    copied: (u8, i64),
    zone_lag: Option<ZoneLag>,
}

/// The apparent age of live lines, if it equals a difference between two time zones.
#[derive(Clone, Copy)]
struct ZoneLag {
    lag_ns: i64,
    /// The time at which the first line with this lag was read.
    since_ns: i64,
    /// Whether a line that was read later had the same lag. When an old log is copied in, the lag shrinks instead.
    is_steady: bool,
}

impl LiveTimes {
    /// Times of a log whose timestamps are in `zone` unless they name another.
    pub fn new(zone: TimeZone, now_ns: i64) -> Self {
        let calendar = Calendar::new(&settings(&zone, now_ns), &Survey::default(), false);
        Self {
            zone,
            calendar,
            learned: None,
            sampled_entries: 0,
            timed_entries: 0,
            inherited_ns: None,
            copied: (0, now_ns),
            zone_lag: None,
        }
    }

    /// Learns from old text where its times are and how they are written.
    pub fn learn<'a>(&mut self, sample: impl Iterator<Item = &'a [u8]> + Clone, now_ns: i64) {
        if self.sampled_entries >= SAMPLE_LINES_MAX {
            return;
        }
        let times = LineTimes::learn(sample.clone(), &settings(&self.zone, now_ns), || None);
        let mut found_entries = 0;
        for line in sample.map(colours::remove).filter(|line| !looks_like_continuation(line)) {
            let is_found = !times.has_only_mentions() && times.has_time(&line);
            found_entries += usize::from(is_found);
            self.sampled_entries += 1;
            self.timed_entries +=
                usize::from(is_found || own_time(&line).is_some_and(|time| !time.is_doubtful));
        }
        if !self.is_mostly_timed() {
            self.learned = None;
        } else if self.learned.is_none() && found_entries > 0 {
            self.learned = Some(times);
        }
    }

    fn is_mostly_timed(&self) -> bool {
        self.timed_entries * 2 >= self.sampled_entries
    }

    /// Records a line that was read before a restart. Its date helps to complete later dates, but no line
    /// inherits its time.
    pub fn skip(&mut self, line: &[u8], now_ns: i64) {
        self.learned_time(line, now_ns);
    }

    /// The time of an entry that begins with `line`, was written just now, and is read at `now_ns`.
    pub fn of_live_line(&mut self, line: &[u8], now_ns: i64) -> (i64, TimeOrigin) {
        let Some((time, ts_ns)) = self.time_in_format(&colours::remove(line), now_ns) else {
            return (now_ns, TimeOrigin::Reading);
        };
        let ahead_ns = ts_ns.saturating_sub(now_ns);
        let origin = TimeOrigin::Text(time.written.layout, time.place);
        if ahead_ns.saturating_abs() <= NOW_NS_MAX {
            return (ts_ns, origin);
        }
        if time.is_doubtful {
            return (now_ns, TimeOrigin::Reading);
        }
        let (copied_lines, copied_ns) = self.copied;
        // Lines count as consecutive only if they are read less than a second apart.
        let copied_lines = if now_ns.saturating_sub(copied_ns) < SECOND_NS { copied_lines } else { 0 };
        let age_ns = ahead_ns.saturating_neg();
        let has_other_zone = time.written.zone.is_none()
            && (self.has_steady_lag(age_ns, now_ns)
                || (copied_lines < COPIED_LINES_MIN && is_zone_difference(age_ns)));
        if ahead_ns > 0 || has_other_zone {
            return (now_ns, TimeOrigin::Replaced { ahead_ns });
        }
        self.copied = (copied_lines.saturating_add(1), now_ns);
        (ts_ns, origin)
    }

    /// Records the age of a live line. Returns whether the log is known to be written in another time zone and this line matches that
    /// offset, even if it is read a few minutes late.
    fn has_steady_lag(&mut self, age_ns: i64, now_ns: i64) -> bool {
        if is_zone_difference(age_ns) {
            let lag_ns = (age_ns + SECOND_NS) / ZONE_STEP_NS * ZONE_STEP_NS;
            let since_ns =
                self.zone_lag.filter(|known| known.lag_ns == lag_ns).map_or(now_ns, |known| known.since_ns);
            self.zone_lag =
                Some(ZoneLag { lag_ns, since_ns, is_steady: now_ns.saturating_sub(since_ns) >= SECOND_NS });
        }
        self.zone_lag.is_some_and(|known| {
            known.is_steady
                && (-NOW_NS_MAX..ZONE_STEP_NS - NOW_NS_MAX).contains(&age_ns.saturating_sub(known.lag_ns))
        })
    }

    /// The time of an entry that begins with `line`, and was written at an unknown time before `now_ns`.
    pub fn of_old_line(&mut self, line: &[u8], now_ns: i64) -> (i64, TimeOrigin) {
        let line = colours::remove(line);
        let own = self.time_in_format(&line, now_ns);
        let learned = self.learned_time(&line, now_ns);
        let (layout, place, ts_ns) = match (own, learned) {
            // Prefer the learned reading, because the sample has settled the order of day and month and
            // confirmed that this is a timestamp.
            (Some((own, _)), Some((layout, ts_ns))) if own.written.layout == layout => {
                (layout, own.place, ts_ns)
            }
            (Some((own, ts_ns)), _) if !own.is_doubtful => (own.written.layout, own.place, ts_ns),
            (_, Some((layout, ts_ns))) => (layout, TimePlace::Learned, ts_ns),
            (_, None) => {
                let inherited_ns = self.inherited_ns.filter(|_| self.is_mostly_timed());
                return inherited_ns
                    .map_or((now_ns, TimeOrigin::Reading), |ts_ns| (ts_ns, TimeOrigin::Inherited));
            }
        };
        if is_ahead_of_clock(ts_ns, now_ns) {
            self.inherited_ns = None;
            return (now_ns, TimeOrigin::Replaced { ahead_ns: ts_ns.saturating_sub(now_ns) });
        }
        if place != TimePlace::Learned {
            self.inherited_ns = Some(ts_ns);
        }
        (ts_ns, TimeOrigin::Text(layout, place))
    }

    fn time_in_format(&mut self, line: &[u8], now_ns: i64) -> Option<(OwnTime, i64)> {
        let time = own_time(line)?;
        Some((time, self.calendar.resolve_near_ns(&time.written, now_ns)?))
    }

    fn learned_time(&mut self, line: &[u8], now_ns: i64) -> Option<(DateLayout, i64)> {
        let times = self.learned.as_mut()?;
        times.set_latest(now_ns);
        times.time_of(line)
    }
}

fn settings(zone: &TimeZone, latest_ns: i64) -> TimeSettings {
    TimeSettings { zone: zone.clone(), order: None, first_year: None, latest_ns }
}

/// Whether a line that appears to be `age_ns` old was more likely written just now in another time zone. That
/// is assumed if the age is just above a multiple of 15 minutes, from 30 minutes to 26 hours.
fn is_zone_difference(age_ns: i64) -> bool {
    // The clock of the writer may be a little ahead.
    let delay_ns = age_ns.saturating_add(SECOND_NS) % ZONE_STEP_NS;
    (2 * ZONE_STEP_NS - SECOND_NS..=ZONE_DIFFERENCE_NS_MAX + DELAY_NS_MAX).contains(&age_ns)
        && delay_ns <= DELAY_NS_MAX
}

#[cfg(test)]
mod tests;
