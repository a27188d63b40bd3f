//! Finds the times of lines, wherever they stand and however they are spelled, and joins stack traces.

use super::{Flush, LineAge, Stage, StageContext};
use crate::entry::{Entry, SourceId};
use base::Clock;
use base::unit::{MINUTE_NS, Period, SECOND_NS};
use jiff::tz::TimeZone;
use logfile::TimeSettings;
use logfile::continuation::begins_trace;
use logfile::time::LiveTimes;
use std::collections::HashMap;

/// An entry ends when no line came for this long.
const WAIT_NS: i64 = SECOND_NS;
/// An entry ends this long after its first line, unless it has a stack trace. Lines that keep coming are new events.
const JOIN_NS_MAX: i64 = 10 * SECOND_NS;
/// Longest joined entry. Servers reject longer lines.
const ENTRY_BYTES_MAX: usize = 256 << 10;
/// Lines without any time after which a source has none.
const LINES_WITHOUT_TIME_MAX: usize = 500;
/// Lines that stay this far behind the clock probably have another time zone.
const LAG_NS_MAX: i64 = 25 * MINUTE_NS;
/// Time in which the lag of a backlog shrinks noticeably, and that of new lines does not.
const LAG_WATCH_NS: i64 = 10 * SECOND_NS;
/// Maximum number of streams without an open entry that are remembered. Those of ports and of the journal never end.
const IDLE_STREAMS_MAX: usize = 10_000;

/// The kind of lines that a source has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LineKind {
    /// Lines of a file or a command, whose only time is in their text.
    Plain,
    /// Lines of a container. They keep the times of its runtime, which have a zone.
    Container,
    /// Messages, as of syslog. They keep their times too. Many programs can share a stream, so no format is learned.
    Message,
}

/// Gives lines their own times, or that of reading them if the source has no times.
pub struct FindTimes {
    clock: Clock,
    kind: LineKind,
    sources: HashMap<SourceId, SourceTimes>,
}

#[derive(Default)]
struct SourceTimes {
    output: LearnedTimes,
    /// A container's standard error, which often has another format.
    error_output: LearnedTimes,
    /// The last entry, which may go on.
    open: Option<OpenEntry>,
    /// The time of reading and the lag of the line with which later lags are compared.
    watched_lag: Option<(i64, i64)>,
    has_warned_of_lag: bool,
}

#[derive(Default)]
struct LearnedTimes {
    times: LiveTimes,
    /// Lines from which the times were learned.
    line_count: usize,
}

impl LearnedTimes {
    fn learn(&mut self, lines: &[&str], is_past: bool, now_ns: i64) {
        if self.times.has_times() || self.line_count >= LINES_WITHOUT_TIME_MAX {
            return;
        }
        let settings =
            TimeSettings { zone: TimeZone::system(), order: None, first_year: None, latest_ns: now_ns };
        self.times.learn(lines.iter().map(|line| line.as_bytes()), &settings);
        self.line_count += lines.len();
        if is_past {
            lines.iter().for_each(|line| self.times.skip(line.as_bytes(), now_ns));
        }
    }
}

impl SourceTimes {
    /// Gives `entry` its time, and warns once if the times of the source do not fit the clock.
    fn set_time(&mut self, entry: &mut Entry, now_ns: i64) {
        const FIX: &str = "if the log is written in another time zone, set TZ for the agent or use a timestamp stage with a location";
        let times = &mut self.output.times;
        let has_warned = times.has_time_ahead();
        entry.ts_ns = times.next(entry.line.as_bytes(), now_ns);
        if times.has_time_ahead() && !has_warned {
            let file = entry.labels.get("filename");
            tracing::warn!(
                file,
                "timestamps of a log are ahead of the clock, so its lines get the time of reading; {FIX}"
            );
        }
        let lag_ns = now_ns.saturating_sub(entry.ts_ns);
        if lag_ns > LAG_NS_MAX && !self.has_warned_of_lag && self.is_lag_steady(lag_ns, now_ns) {
            self.has_warned_of_lag = true;
            let (file, lag) = (entry.labels.get("filename"), Period(lag_ns / MINUTE_NS * MINUTE_NS));
            tracing::warn!(file, %lag, "new lines of a log have old timestamps, so alerts may miss them; {FIX}");
        }
    }

    fn is_lag_steady(&mut self, lag_ns: i64, now_ns: i64) -> bool {
        let (since_ns, earlier_lag_ns) = *self.watched_lag.get_or_insert((now_ns, lag_ns));
        if (lag_ns - earlier_lag_ns).abs() > LAG_WATCH_NS / 2 {
            self.watched_lag = Some((now_ns, lag_ns));
            return false;
        }
        now_ns - since_ns >= LAG_WATCH_NS
    }
}

struct OpenEntry {
    entry: Entry,
    is_in_trace: bool,
    is_error_output: bool,
    begun_ns: i64,
    changed_ns: i64,
}

impl FindTimes {
    pub fn new(context: &StageContext, kind: LineKind) -> Self {
        Self { clock: context.clock.clone(), kind, sources: HashMap::new() }
    }
}

impl Stage for FindTimes {
    fn learn(&mut self, source: SourceId, lines: &[&str], age: LineAge) {
        let is_past = age == LineAge::Processed;
        if !lines.is_empty() && self.kind == LineKind::Plain {
            self.sources.entry(source).or_default().output.learn(lines, is_past, self.clock.now_ns());
        }
    }

    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        if self.kind != LineKind::Plain {
            self.sources.entry(entry.source).or_default();
        }
        let Some(source) = self.sources.get_mut(&entry.source) else { return Some(entry) };
        let (line, now_ns) = (entry.line.as_bytes(), self.clock.now_ns());
        let is_error_output =
            self.kind == LineKind::Container && entry.labels.get("stream") == Some("stderr");
        let learned = if is_error_output { &mut source.error_output } else { &mut source.output };
        if self.kind == LineKind::Container {
            learned.learn(&[&entry.line], false, now_ns);
        }
        if let Some(open) = &mut source.open
            && open.is_error_output == is_error_output
            && open.entry.line.len() + line.len() < ENTRY_BYTES_MAX
            && (open.is_in_trace || now_ns.saturating_sub(open.begun_ns) < JOIN_NS_MAX)
            && learned.times.continues(open.entry.line.as_bytes(), line, open.is_in_trace)
        {
            open.is_in_trace |= begins_trace(line);
            open.entry.line.push('\n');
            open.entry.line.push_str(&entry.line);
            open.changed_ns = now_ns;
            return None;
        }
        let (is_json, is_in_trace) = (line.starts_with(b"{"), begins_trace(line));
        if self.kind == LineKind::Plain {
            source.set_time(&mut entry, now_ns);
        }
        // Nothing continues an object in JSON. It must not overtake an open entry, because the position stays before that.
        if is_json && source.open.is_none() {
            return Some(entry);
        }
        let new = OpenEntry { entry, is_in_trace, is_error_output, begun_ns: now_ns, changed_ns: now_ns };
        source.open.replace(new).map(|finished| finished.entry)
    }

    fn can_keep(&self) -> bool {
        true
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        let due_ns = match which {
            Flush::Source(ended) => {
                return out.extend(self.sources.remove(&ended).and_then(|times| Some(times.open?.entry)));
            }
            Flush::Idle(now_ns) => now_ns.saturating_sub(WAIT_NS),
            Flush::All => i64::MAX,
        };
        for times in self.sources.values_mut() {
            out.extend(times.open.take_if(|open| open.changed_ns <= due_ns).map(|open| open.entry));
        }
        if self.kind != LineKind::Plain && self.sources.len() > IDLE_STREAMS_MAX {
            self.sources.retain(|_, times| times.open.is_some());
        }
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        self.sources.get(&source)?.open.as_ref().map(|open| open.entry.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lag_of_new_lines_is_steady() {
        // In each second of the clock, the times of the lines advance by this many seconds.
        for (speed, is_steady) in [(0, false), (1, true), (2, false), (50, false)] {
            let mut source = SourceTimes::default();
            let mut times_ns = (0..60).map(|second| second * SECOND_NS);
            let found = times_ns
                .any(|now_ns| source.is_lag_steady(120 * MINUTE_NS + now_ns - speed * now_ns, now_ns));
            assert_eq!(found, is_steady, "{speed}");
        }
    }
}
