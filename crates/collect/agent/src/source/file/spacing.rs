//! Keeps the equal lines of a log apart across its files and across restarts.

use super::COPY_STEP;
use crate::entry::{Entry, SourceId};
use crate::source::job::way_of;
use base::unit::MS_NS;
use logfile::{DuplicateSpacer, SpacingMark};
use std::collections::HashMap;

/// Moves equal lines of one log apart. The job does the same, but forgets a file at its end.
#[derive(Default)]
pub struct LogSpacer {
    /// Mark behind the previous file, or from the previous process.
    resumed: Option<SpacingMark>,
    /// Spacers by the copy of the log and by the way of its lines.
    spacers: HashMap<(SourceId, usize), DuplicateSpacer>,
}

impl LogSpacer {
    /// A spacer that goes on from `mark`.
    pub fn new(mark: Option<SpacingMark>) -> Self {
        Self { resumed: mark, spacers: HashMap::new() }
    }

    /// Forgets all but the last seconds. A file that was rewritten with its old lines gives the earlier ones their old times, so the
    /// server stores those once. Lines of the last seconds cannot be told from new ones, and are stored again.
    pub fn begin_file(&mut self) {
        *self = Self::new(self.mark());
    }

    /// Moves `entry` behind equal lines of its time. Times finer than a millisecond do not recur in another file.
    pub fn space(&mut self, entry: &mut Entry) {
        if entry.record.is_none() && entry.ts_ns % MS_NS == 0 {
            let key = (entry.source / COPY_STEP, way_of(entry));
            let spacer = self.spacers.entry(key).or_insert_with(|| DuplicateSpacer::of_log(self.resumed));
            entry.ts_ns = spacer.next(entry.ts_ns, entry.line.as_bytes());
        }
    }

    /// Returns the mark behind all lines so far.
    pub fn mark(&self) -> Option<SpacingMark> {
        let marks = self.spacers.values().filter_map(DuplicateSpacer::mark);
        marks.reduce(|one, other| (one.0.max(other.0), one.1.max(other.1))).or(self.resumed)
    }
}
