//! Times of the lines of a file that is still written.

use super::{LineTimes, TimeSettings};
use crate::spacing::DuplicateSpacer;
use base::unit::MINUTE_NS;

/// A line cannot be newer than the moment in which it is read, apart from small differences of clocks.
const AHEAD_NS_MAX: i64 = MINUTE_NS;

/// Gives each line its own time, or that of reading it if the file has no times.
pub struct LiveTimes {
    times: LineTimes,
    /// Time of the last line.
    last_ns: i64,
    spacer: DuplicateSpacer,
}

impl LiveTimes {
    /// Learns from lines of the file where its times are and how they are written.
    pub fn learn<'a>(sample: impl Iterator<Item = &'a [u8]> + Clone, settings: &TimeSettings) -> Self {
        let times = LineTimes::learn(sample, settings, || None);
        Self { times, last_ns: i64::MIN, spacer: DuplicateSpacer::default() }
    }

    /// Whether `line` has no time of its own and belongs to `entry`, the text before it, which `is_in_trace` if it has the start of a
    /// stack trace.
    pub fn continues(&self, entry: &[u8], line: &[u8], is_in_trace: bool) -> bool {
        self.times.has_times() && !self.times.has_time(line) && self.times.continues(entry, line, is_in_trace)
    }

    /// Whether lines have times of their own.
    pub fn has_times(&self) -> bool {
        self.times.has_times()
    }

    /// Time of the next line, which is read at `now_ns`.
    pub fn next(&mut self, line: &[u8], now_ns: i64) -> i64 {
        if !self.times.has_times() {
            // All times differ, which keeps the order of lines and equal lines apart.
            self.last_ns = now_ns.max(self.last_ns.saturating_add(1));
            return self.last_ns;
        }
        self.times.set_latest(now_ns);
        let time = self.times.time_of(line);
        self.last_ns = match time.filter(|ts_ns| *ts_ns <= now_ns.saturating_add(AHEAD_NS_MAX)) {
            Some(ts_ns) => ts_ns,
            // A stack trace follows its line.
            None if self.last_ns > i64::MIN => self.last_ns,
            None => now_ns,
        };
        self.spacer.next(self.last_ns, line)
    }
}

#[cfg(test)]
mod tests;
