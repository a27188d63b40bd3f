//! Times of the lines of a file that is still written.

use super::finder::Mentions;
use super::{LineTimes, TimeSettings};
use base::unit::{MINUTE_NS, SECOND_NS};

/// A line cannot be newer than the moment in which it is read, apart from small differences of clocks.
const AHEAD_NS_MAX: i64 = MINUTE_NS;
/// A line without a time inherits that of an earlier line only if it is read within this time. Otherwise it was written later.
const INHERIT_NS_MAX: i64 = 2 * SECOND_NS;

/// Whether `ts_ns` is too late for a line that is read at `now_ns`, as happens when its time zone is unknown.
pub fn is_ahead_of_clock(ts_ns: i64, now_ns: i64) -> bool {
    ts_ns > now_ns.saturating_add(AHEAD_NS_MAX)
}

/// Gives each line its own time, or that of reading it if it has no usable one.
pub struct LiveTimes {
    /// `None` while the lines have no timestamps.
    times: Option<LineTimes>,
    /// Counts of all samples without timestamps.
    mentions: Mentions,
    /// Time of the last line.
    last_ns: i64,
    /// Time until which lines without a time get `last_ns`.
    inherits_until_ns: i64,
    has_time_ahead: bool,
}

impl Default for LiveTimes {
    fn default() -> Self {
        Self {
            times: None,
            mentions: Mentions::default(),
            last_ns: i64::MIN,
            inherits_until_ns: i64::MIN,
            has_time_ahead: false,
        }
    }
}

impl LiveTimes {
    /// Learns from further lines of the file where its times are and how they are written.
    pub fn learn<'a>(&mut self, sample: impl Iterator<Item = &'a [u8]> + Clone, settings: &TimeSettings) {
        let times = LineTimes::learn(sample, settings, || None);
        if let Some(Mentions { timed, untimed }) = times.mentions() {
            self.mentions.timed += timed;
            self.mentions.untimed += untimed;
            if self.mentions.are_rare() {
                return;
            }
        }
        self.times = Some(times).filter(LineTimes::has_times);
    }

    /// Notes a line that was read before a restart. Its date helps to complete later ones, but no line inherits its time.
    pub fn skip(&mut self, line: &[u8], now_ns: i64) {
        self.time_ns_of(line, now_ns);
    }

    /// Whether `line` has no time of its own and belongs to `entry`, the text before it, which `is_in_trace` if it has the start of a
    /// stack trace.
    pub fn continues(&self, entry: &[u8], line: &[u8], is_in_trace: bool) -> bool {
        match &self.times {
            Some(times) => !times.has_time(line) && times.continues(entry, line, is_in_trace),
            None => super::lines::continues_without_times(entry, line, is_in_trace),
        }
    }

    /// Whether lines have times of their own.
    pub fn has_times(&self) -> bool {
        self.times.is_some()
    }

    /// Whether the time of any line was ahead of the clock, and was replaced.
    pub fn has_time_ahead(&self) -> bool {
        self.has_time_ahead
    }

    /// Time of the next line, which is read at `now_ns`.
    pub fn next(&mut self, line: &[u8], now_ns: i64) -> i64 {
        // These times all differ, which keeps the order of lines and equal lines apart.
        let read_ns = now_ns.max(self.last_ns.saturating_add(1));
        let Some(ts_ns) = self.time_ns_of(line, now_ns) else {
            if now_ns >= self.inherits_until_ns {
                self.last_ns = read_ns;
            }
            return self.last_ns;
        };
        let is_ahead = is_ahead_of_clock(ts_ns, now_ns);
        self.has_time_ahead |= is_ahead;
        self.last_ns = if is_ahead { read_ns } else { ts_ns };
        self.inherits_until_ns = now_ns.saturating_add(INHERIT_NS_MAX);
        self.last_ns
    }

    fn time_ns_of(&mut self, line: &[u8], now_ns: i64) -> Option<i64> {
        let times = self.times.as_mut()?;
        times.set_latest(now_ns);
        times.time_ns_of(line)
    }
}

#[cfg(test)]
mod tests;
