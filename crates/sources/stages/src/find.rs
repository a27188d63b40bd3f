//! `find_times`: joins the lines of one log call, such as a stack trace, and takes the timestamps of entries
//! from their text.
//!
//! `apply` appends a line to the last held entry of the same source and output stream if it continues that
//! entry. Otherwise the line begins a new entry, and the held entries are released. They stay held if the
//! line only interrupts an entry on a container's other output stream (stdout or stderr). `flush` releases
//! the entries that have waited long enough for another line.

mod times;

use super::{Flush, LineAge, Stage, StageContext};
use crate::entry::{Entry, SourceId};
use base::Clock;
use base::unit::SECOND_NS;
use logline::joining::{Part, Relation};
use std::collections::HashMap;
use times::SourceTimes;

/// An entry ends when no line was read for this long.
const WAIT_NS: i64 = SECOND_NS;
/// Lines whose times are this far apart are never joined. Syslog has whole seconds, so one second would split entries.
const GAP_NS: i64 = 2 * SECOND_NS;
/// An entry ends this long after its first line. Lines that keep coming are new events.
const JOIN_NS_MAX: i64 = 10 * SECOND_NS;
/// A container's other output can interrupt an entry for this long.
const INTERRUPTION_NS_MAX: i64 = SECOND_NS / 10;
/// Maximum number of entries held for a source while an interrupted entry may still continue.
const HELD_ENTRIES_MAX: usize = 256;
/// Longest joined entry. Servers reject longer lines.
const ENTRY_BYTES_MAX: usize = 256 << 10;

/// The kind of lines that a source has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LineKind {
    /// Lines of a file or a command, whose only time is in their text.
    Plain,
    /// Lines of a container. They keep the times of its runtime.
    Container,
    /// Messages, as of syslog. They keep their times too, and an empty one can have its content in its labels.
    Message,
}

/// The stage of jobs with `find_times`.
pub struct FindTimes {
    clock: Clock,
    kind: LineKind,
    /// The timestamp parser of each source with plain lines, from the first call of `learn` until the source
    /// ends.
    times: HashMap<SourceId, SourceTimes>,
    /// The held entries of each source, in the order of their first lines. The last entry of each output stream may still continue. They
    /// are released together, because after a restart the source is re-read from the first held line, and must not include a line that was
    /// already sent.
    held: HashMap<SourceId, Vec<HeldEntry>>,
    /// Entries that the next flush returns.
    released: Vec<Entry>,
}

struct HeldEntry {
    entry: Entry,
    part: Part,
    is_error_output: bool,
    /// The timestamps with which the entry's first and last lines entered the stage: the runtime's timestamps, or the times of reading.
    first_ns: i64,
    last_ns: i64,
    /// Time of the clock at its last line.
    changed_ns: i64,
}

impl HeldEntry {
    fn is_continued_by(&self, line: &Entry) -> bool {
        line.ts_ns.abs_diff(self.last_ns) < GAP_NS.unsigned_abs()
            && line.ts_ns.saturating_sub(self.first_ns) < JOIN_NS_MAX
            && self.entry.line.len() + line.line.len() < ENTRY_BYTES_MAX
            && matches!(
                self.part.relation(self.entry.line.as_bytes(), line.line.as_bytes()),
                Relation::Continues | Relation::RepeatsHeader
            )
    }

    fn append(&mut self, line: &Entry, now_ns: i64) {
        self.part = self.part.after(line.line.as_bytes());
        self.entry.line.push('\n');
        self.entry.line.push_str(&line.line);
        (self.last_ns, self.changed_ns) = (line.ts_ns, now_ns);
    }

    /// Whether the entry is likely to continue after a line that was written to the other output stream at `ts_ns`.
    fn is_interrupted_at(&self, ts_ns: i64) -> bool {
        ts_ns.saturating_sub(self.last_ns) < INTERRUPTION_NS_MAX
            && self.part.expects_more(self.entry.line.as_bytes())
    }

    /// The clock time at which the entry ends unless another line arrives. The wait is longer for a crash
    /// report, because a dying process pauses the report to write a dump.
    fn end_ns(&self) -> i64 {
        self.changed_ns.saturating_add(if matches!(self.part, Part::Report { .. }) {
            GAP_NS
        } else {
            WAIT_NS
        })
    }

    /// The entry without blank lines at its end.
    fn finish(mut self) -> Entry {
        let text_end = self.entry.line.trim_ascii_end().len();
        if let Some(line_end) = self.entry.line[text_end..].find('\n').filter(|_| text_end > 0) {
            self.entry.line.truncate(text_end + line_end);
        }
        self.entry
    }
}

impl FindTimes {
    pub fn new(context: &StageContext, kind: LineKind) -> Self {
        Self {
            clock: context.clock.clone(),
            kind,
            times: HashMap::new(),
            held: HashMap::new(),
            released: Vec::new(),
        }
    }
}

impl Stage for FindTimes {
    fn learn(&mut self, source: SourceId, lines: &[&str], age: LineAge) {
        if self.kind == LineKind::Plain && !lines.is_empty() {
            let now_ns = self.clock.now_ns();
            self.times.entry(source).or_insert_with(|| SourceTimes::new(now_ns)).learn(lines, age, now_ns);
        }
    }

    fn apply(&mut self, mut entry: Entry) -> Option<Entry> {
        let times = self.times.get_mut(&entry.source);
        if self.kind == LineKind::Plain && times.is_none() {
            // The job has a further source of another kind, such as a push port, whose entries are complete.
            return Some(entry);
        }
        let held = self.held.entry(entry.source).or_default();
        let now_ns = self.clock.now_ns();
        let stamp_ns = entry.ts_ns;
        let is_error_output =
            self.kind == LineKind::Container && entry.labels.get("stream") == Some("stderr");
        let open = held.iter_mut().rfind(|open| open.is_error_output == is_error_output);
        if let Some(open) = open.filter(|open| open.is_continued_by(&entry)) {
            open.append(&entry, now_ns);
            entry.note(|decisions| decisions.joined.add(1));
            return None;
        }
        if self.kind != LineKind::Message && entry.line.trim_ascii().is_empty() {
            entry.note(|decisions| decisions.left_out.add(1));
            return None;
        }
        if let Some(times) = times {
            times.set_time(&mut entry);
        }
        let other = held.iter().rfind(|other| other.is_error_output != is_error_output);
        if held.len() >= HELD_ENTRIES_MAX || !other.is_some_and(|other| other.is_interrupted_at(stamp_ns)) {
            self.released.extend(held.drain(..).map(HeldEntry::finish));
        }
        let part = Part::of_first(entry.line.as_bytes());
        if part == Part::Object && held.is_empty() {
            self.released.push(entry);
        } else {
            held.push(HeldEntry {
                entry,
                part,
                is_error_output,
                first_ns: stamp_ns,
                last_ns: stamp_ns,
                changed_ns: now_ns,
            });
        }
        // `apply` can return only one entry. If several were released, the next flush returns them in order.
        if self.released.len() == 1 { self.released.pop() } else { None }
    }

    fn can_keep(&self) -> bool {
        true
    }

    fn can_split(&self) -> bool {
        true
    }

    fn flush(&mut self, which: Flush, out: &mut Vec<Entry>) {
        out.append(&mut self.released);
        let due_ns = match which {
            Flush::Source(ended) => {
                self.times.remove(&ended);
                return out.extend(self.held.remove(&ended).into_iter().flatten().map(HeldEntry::finish));
            }
            Flush::Idle(now_ns) => now_ns,
            Flush::All => i64::MAX,
        };
        let due = self.held.extract_if(|_, held| held.iter().all(|entry| entry.end_ns() <= due_ns));
        out.extend(due.flat_map(|(_, held)| held).map(HeldEntry::finish));
    }

    fn kept_from(&self, source: SourceId) -> Option<u64> {
        self.held.get(&source)?.first().map(|first| first.entry.offset)
    }
}

#[cfg(test)]
mod tests;
