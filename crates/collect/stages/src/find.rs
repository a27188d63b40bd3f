//! Finds the times of lines, wherever they stand and however they are spelled, and joins stack traces.

use super::{Flush, Stage, StageContext};
use crate::entry::{Entry, SourceId};
use base::Clock;
use base::unit::SECOND_NS;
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

/// Gives lines their own times, or that of reading them if the source has no times.
pub struct FindTimes {
    clock: Clock,
    sources: HashMap<SourceId, SourceTimes>,
}

#[derive(Default)]
struct SourceTimes {
    times: LiveTimes,
    /// Lines from which the times were learned.
    learned_lines: usize,
    /// The last entry, which may go on.
    open: Option<OpenEntry>,
}

struct OpenEntry {
    entry: Entry,
    is_in_trace: bool,
    begun_ns: i64,
    changed_ns: i64,
}

impl FindTimes {
    pub fn new(context: &StageContext) -> Self {
        Self { clock: context.clock.clone(), sources: HashMap::new() }
    }
}

impl Stage for FindTimes {
    fn learn(&mut self, source: SourceId, lines: &[&str], is_past: bool) {
        if lines.is_empty() {
            return;
        }
        let known = self.sources.entry(source).or_default();
        if known.times.has_times() || known.learned_lines >= LINES_WITHOUT_TIME_MAX {
            return;
        }
        let now_ns = self.clock.now_ns();
        let settings =
            TimeSettings { zone: TimeZone::system(), order: None, first_year: None, latest_ns: now_ns };
        known.times.learn(lines.iter().map(|line| line.as_bytes()), &settings);
        known.learned_lines += lines.len();
        if is_past {
            lines.iter().for_each(|line| known.times.skip(line.as_bytes(), now_ns));
        }
    }

    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(source) = self.sources.get_mut(&entry.source) else { return Some(entry) };
        let (line, now_ns) = (entry.line.as_bytes(), self.clock.now_ns());
        if let Some(open) = &mut source.open
            && open.entry.line.len() + line.len() < ENTRY_BYTES_MAX
            && (open.is_in_trace || now_ns.saturating_sub(open.begun_ns) < JOIN_NS_MAX)
            && source.times.continues(open.entry.line.as_bytes(), line, open.is_in_trace)
        {
            open.is_in_trace |= begins_trace(line);
            open.entry.line.push('\n');
            open.entry.line.push_str(&entry.line);
            open.changed_ns = now_ns;
            return None;
        }
        let has_warned = source.times.has_time_ahead();
        entry.ts_ns = source.times.next(line, now_ns);
        if source.times.has_time_ahead() && !has_warned {
            tracing::warn!(
                file = entry.labels.get("filename"),
                "timestamps of a log are ahead of the clock, so its lines get the time of reading; if the log is written in \
                 another time zone, set TZ for the agent or use a timestamp stage with a location"
            );
        }
        if !source.times.has_times() {
            return Some(entry);
        }
        let is_in_trace = begins_trace(line);
        let new = OpenEntry { entry, is_in_trace, begun_ns: now_ns, changed_ns: now_ns };
        source.open.replace(new).map(|finished| finished.entry)
    }

    fn can_keep(&self) -> bool {
        true
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        for (source, times) in &mut self.sources {
            let is_due = times.open.as_ref().is_some_and(|open| match which {
                Flush::Idle(now_ns) => now_ns.saturating_sub(open.changed_ns) >= WAIT_NS,
                Flush::Source(ended) => *source == ended,
                Flush::All => true,
            });
            if is_due {
                out.extend(times.open.take().map(|open| open.entry));
            }
        }
        if let Flush::Source(ended) = which {
            self.sources.remove(&ended);
        }
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        self.sources.get(&source)?.open.as_ref().map(|open| open.entry.offset)
    }
}
