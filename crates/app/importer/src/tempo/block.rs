//! Decides which part of a block an import needs.

use crate::plan::Amount;
use crate::source::work_id;
use crate::state::State;
use crate::target::Target;
use crate::tempo_files::BlockMeta;
use std::ops::Range;
use std::sync::Arc;

/// The assumed number of OTLP bytes per stored byte, for estimates.
const COMPRESSION_RATIO: u64 = 6;
const ALL_TIMES: Range<i64> = i64::MIN..i64::MAX;

#[derive(PartialEq, Eq)]
pub enum Status {
    /// The block is outside the time range of the import.
    Outside,
    Done,
    Expired,
    Pending,
}

pub struct Block {
    pub target: Arc<Target>,
    /// `TENANT/BLOCK_ID`.
    pub folder: String,
    pub meta: BlockMeta,
}

impl Block {
    pub fn amount(&self) -> Amount {
        let stored_bytes = self.meta.size_bytes;
        Amount { objects: 1, stored_bytes, bytes: stored_bytes.saturating_mul(COMPRESSION_RATIO) }
    }

    /// Returns `range` with each bound removed that does not lie inside the time range of the block. Late
    /// spans start before their block, and imports of adjacent ranges would otherwise both leave them out.
    ///
    /// For a block from 10:00 to 11:00, the range from 9:00 to 10:30 becomes everything before 10:30.
    pub fn cut(&self, range: &Range<i64>) -> Range<i64> {
        let start = if range.start > self.meta.range.start { range.start } else { i64::MIN };
        let end = if range.end < self.meta.range.end { range.end } else { i64::MAX };
        start..end
    }

    /// Identifies the spans within `range` of a row group, or of the whole block.
    pub fn work_id(&self, range: &Range<i64>, row_group: Option<usize>) -> u64 {
        let Range { start, end } = self.cut(range);
        let [start, end, part] = [start, end, row_group.map_or(-1, |at| at as i64)].map(i64::to_le_bytes);
        work_id(&[self.folder.as_bytes(), self.target.name.as_bytes(), &start, &end, &part])
    }

    pub fn status(&self, range: &Range<i64>, state: &State) -> Status {
        let times = &self.meta.range;
        if times.end <= range.start || times.start >= range.end {
            Status::Outside
        } else if state.contains(self.work_id(range, None)) || state.contains(self.work_id(&ALL_TIMES, None))
        {
            Status::Done
        } else if times.end <= self.target.oldest_ns {
            Status::Expired
        } else {
            Status::Pending
        }
    }

    /// Whether a compaction of `input` can have produced this block. Tempo does not record the inputs.
    pub fn may_replace(&self, input: &Self) -> bool {
        let own = &self.meta;
        let other = &input.meta;
        own.compaction_level > other.compaction_level
            && own.range.start < other.range.end
            && other.range.start < own.range.end
    }
}
