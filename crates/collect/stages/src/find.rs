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
/// Longest joined entry. Servers reject longer lines.
const ENTRY_BYTES_MAX: usize = 256 << 10;
/// Lines without any time after which a source has none.
const LINES_WITHOUT_TIME_MAX: usize = 500;

/// Gives lines their own times, or that of reading them if the source has no times.
pub struct FindTimes {
    clock: Clock,
    sources: HashMap<SourceId, SourceTimes>,
}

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
    changed_ns: i64,
}

impl FindTimes {
    pub fn new(context: &StageContext) -> Self {
        Self { clock: context.clock.clone(), sources: HashMap::new() }
    }
}

impl Stage for FindTimes {
    fn learn(&mut self, source: SourceId, lines: &[&str], is_past: bool) {
        let now_ns = self.clock.now_ns();
        let known = self.sources.get_mut(&source);
        let needs_more =
            |known: &SourceTimes| !known.times.has_times() && known.learned_lines < LINES_WITHOUT_TIME_MAX;
        if lines.is_empty() || known.as_deref().is_some_and(|known| !needs_more(known)) {
            return;
        }
        let settings =
            TimeSettings { zone: TimeZone::system(), order: None, first_year: None, latest_ns: now_ns };
        let mut times = LiveTimes::learn(lines.iter().map(|line| line.as_bytes()), &settings);
        if is_past {
            // Lines that were sent before a restart. Equal ones that follow must get other times.
            for line in lines {
                times.next(line.as_bytes(), now_ns);
            }
        }
        match known {
            Some(known) => {
                known.learned_lines += lines.len();
                if times.has_times() {
                    known.times = times;
                }
            }
            None => {
                let new = SourceTimes { times, learned_lines: lines.len(), open: None };
                self.sources.insert(source, new);
            }
        }
    }

    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let Some(source) = self.sources.get_mut(&entry.source) else { return Some(entry) };
        let (line, now_ns) = (entry.line.as_bytes(), self.clock.now_ns());
        if let Some(open) = &mut source.open
            && open.entry.line.len() + line.len() < ENTRY_BYTES_MAX
            && source.times.continues(open.entry.line.as_bytes(), line, open.is_in_trace)
        {
            open.is_in_trace |= begins_trace(line);
            open.entry.line.push('\n');
            open.entry.line.push_str(&entry.line);
            open.changed_ns = now_ns;
            return None;
        }
        entry.ts_ns = source.times.next(line, now_ns);
        if !source.times.has_times() {
            return Some(entry);
        }
        let is_in_trace = begins_trace(line);
        let new = OpenEntry { entry, is_in_trace, changed_ns: now_ns };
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
