//! Takes the timestamps of a file's or command's entries from their text, and warns if they disagree with the
//! clock.

use crate::LineAge;
use crate::decisions::READING_TIME;
use crate::entry::Entry;
use base::unit::{MINUTE_NS, Period, SECOND_NS};
use jiff::tz::TimeZone;
use logfile::time::{LiveTimes, TimeOrigin};
use std::sync::Arc;

/// Lines that stay this far behind the clock probably come from a host whose clock is wrong.
const LAG_NS_MAX: i64 = 25 * MINUTE_NS;
/// How long the lag is watched before a warning. In this time the lag of a backlog shrinks noticeably, while
/// that of new lines does not.
const LAG_WATCH_NS: i64 = 10 * SECOND_NS;
const FIX: &str = "if the log is written in another time zone, set TZ for the agent or use a timestamp stage with a location";

/// The state for parsing the timestamps of one source.
pub struct SourceTimes {
    times: LiveTimes,
    age: LineAge,
    /// The origin of the last entry's time, with its text for the status.
    origin: (TimeOrigin, Arc<str>),
    /// The read time and the lag for the reference line, with which later lags are compared.
    watched_lag: Option<(i64, i64)>,
    has_warned_of_lag: bool,
    has_warned_of_replacement: bool,
}

impl SourceTimes {
    pub fn new(now_ns: i64) -> Self {
        Self {
            times: LiveTimes::new(TimeZone::system(), now_ns),
            age: LineAge::Live,
            origin: (TimeOrigin::Reading, Arc::from(READING_TIME)),
            watched_lag: None,
            has_warned_of_lag: false,
            has_warned_of_replacement: false,
        }
    }

    pub fn learn(&mut self, lines: &[&str], age: LineAge, now_ns: i64) {
        self.age = age;
        let lines = lines.iter().map(|line| line.as_bytes());
        if age != LineAge::Live {
            self.times.learn(lines.clone(), now_ns);
        }
        if age == LineAge::Processed {
            lines.for_each(|line| self.times.skip(line, now_ns));
        }
    }

    /// Sets the timestamp of `entry`, which so far holds the time at which it was read.
    pub fn set_time(&mut self, entry: &mut Entry) {
        let line = entry.line.as_bytes();
        let now_ns = entry.ts_ns;
        let (ts_ns, origin) = match self.age {
            LineAge::Live => self.times.of_live_line(line, now_ns),
            LineAge::Old | LineAge::Processed => self.times.of_old_line(line, now_ns),
        };
        entry.ts_ns = ts_ns;
        if origin != self.origin.0 {
            self.origin = (origin, origin.to_string().into());
        }
        let is_timed = !matches!(origin, TimeOrigin::Reading | TimeOrigin::Inherited);
        entry.note(|decisions| decisions.note_time(&self.origin.1, is_timed));
        if let TimeOrigin::Replaced { ahead_ns } = origin
            && !std::mem::replace(&mut self.has_warned_of_replacement, true)
        {
            let file = entry.labels.get("filename");
            let side = if ahead_ns > 0 { "ahead of" } else { "behind" };
            tracing::warn!(
                file,
                "timestamps of a log are {side} the clock, so its lines get the time of reading; {FIX}"
            );
        }
        let lag_ns = now_ns.saturating_sub(ts_ns);
        if lag_ns > LAG_NS_MAX && !self.has_warned_of_lag && self.is_lag_steady(lag_ns, now_ns) {
            self.has_warned_of_lag = true;
            let file = entry.labels.get("filename");
            let lag = Period(lag_ns / MINUTE_NS * MINUTE_NS);
            tracing::warn!(file, %lag, "new lines of a log have old timestamps, so alerts may miss them; {FIX}");
        }
    }

    /// Whether the lag has stayed within half of `LAG_WATCH_NS` of the reference lag for at least
    /// `LAG_WATCH_NS`. A larger change makes this line the new reference.
    fn is_lag_steady(&mut self, lag_ns: i64, now_ns: i64) -> bool {
        let (since_ns, earlier_lag_ns) = *self.watched_lag.get_or_insert((now_ns, lag_ns));
        if (lag_ns - earlier_lag_ns).abs() > LAG_WATCH_NS / 2 {
            self.watched_lag = Some((now_ns, lag_ns));
            return false;
        }
        now_ns - since_ns >= LAG_WATCH_NS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lag_of_new_lines_is_steady() {
        // In each second of the clock, the times of the lines advance by this many seconds.
        for (speed, is_steady) in [(0, false), (1, true), (2, false), (50, false)] {
            let mut source = SourceTimes::new(0);
            let mut times_ns = (0..60).map(|second| second * SECOND_NS);
            let found = times_ns
                .any(|now_ns| source.is_lag_steady(120 * MINUTE_NS + now_ns - speed * now_ns, now_ns));
            assert_eq!(found, is_steady, "{speed}");
        }
    }
}
