//! Gives equal lines of a log distinct timestamps, across its files and across restarts. Otherwise the server
//! would drop repeated lines with the same timestamp as duplicates.

use super::COPY_STEP;
use crate::entry::{Entry, SourceId};
use crate::source::job::RouteKey;
use base::unit::MS_NS;
use logfile::{DuplicateSpacer, SpacingMark};
use std::collections::HashMap;

/// Gives equal lines of one log distinct timestamps. The job does the same, but discards its state when a
/// file ends.
#[derive(Default)]
pub struct LogSpacer {
    /// The state that was carried over from the previous file or the previous process.
    resumed: Option<SpacingMark>,
    /// One spacer for each combination of a target's copy of the log and the route of its lines.
    spacers: HashMap<(SourceId, RouteKey), DuplicateSpacer>,
}

impl LogSpacer {
    /// A spacer that goes on from `mark`.
    pub fn new(mark: Option<SpacingMark>) -> Self {
        Self { resumed: mark, spacers: HashMap::new() }
    }

    /// Starts a new file, and keeps only the state of the last seconds. If a file is rewritten with its old
    /// lines, the earlier lines get the same timestamps as before, so the server drops them as duplicates.
    /// Lines of the last seconds cannot be distinguished from new ones, and are stored again.
    pub fn begin_file(&mut self) {
        *self = Self::new(self.mark());
    }

    /// Shifts the timestamp of `entry` past equal lines with the same time. Timestamps finer than a
    /// millisecond are left alone, because they do not recur in another file.
    pub fn space(&mut self, entry: &mut Entry) {
        if entry.record.is_none() && entry.ts_ns % MS_NS == 0 {
            let key = (entry.source / COPY_STEP, RouteKey::of(entry));
            let spacer = self.spacers.entry(key).or_insert_with(|| DuplicateSpacer::of_log(self.resumed));
            entry.ts_ns = spacer.next(entry.ts_ns, entry.line.as_bytes());
        }
    }

    /// Returns the state from which spacing can resume after all lines so far.
    pub fn mark(&self) -> Option<SpacingMark> {
        let marks = self.spacers.values().filter_map(DuplicateSpacer::mark);
        marks.reduce(SpacingMark::merge).or(self.resumed)
    }
}

/// The stored form of a mark, which is an array of two numbers.
pub mod stored_mark {
    use logfile::SpacingMark;
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    pub fn serialize<S: Serializer>(mark: &Option<SpacingMark>, out: S) -> Result<S::Ok, S::Error> {
        mark.map(|mark| [mark.newest_ns, mark.free_offset_ns]).serialize(out)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Option<SpacingMark>, D::Error> {
        let numbers = Option::<[i64; 2]>::deserialize(input)?;
        Ok(numbers.map(|[newest_ns, free_offset_ns]| SpacingMark { newest_ns, free_offset_ns }))
    }
}
