//! Makes room in a full outbox by dropping the oldest of the least important data.
//!
//! Each line has a rank from `level::rank`, and a request ranks like an info line of its source.
//! `SegmentRanks::shed` starts with rank 0 and rewrites the segments without it, oldest first. It moves on to
//! the next rank only if the outbox is still too large.

use super::level::{self, LevelClass, RANKS, class_of};
use super::record::{Content, Importance, Record};
use ::outbox::Queue;
use base::Result;
use bytes::Bytes;
use model::{Batch, BatchBuilder, RowRef};
use std::collections::BTreeMap;

/// Counts of the data that was dropped.
#[derive(Debug, Default)]
pub struct Removal {
    /// Lines by importance and level.
    pub lines: BTreeMap<(Importance, LevelClass), u64>,
    /// Requests with metrics or traces.
    pub requests: u64,
}

/// The lowest rank that each segment may still contain. Lines of lower ranks have been removed from it.
#[derive(Debug, Default)]
pub struct SegmentRanks(BTreeMap<u64, u8>);

impl SegmentRanks {
    /// Removes lines from closed segments until the queue has at most `target_bytes`, or nothing more can be removed. Segments
    /// that a server is reading are not changed. Positions in segments before `saved_segment` are already saved in a file, so
    /// they are removed, too. Otherwise positions would fill the outbox during a long outage.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub fn shed(&mut self, queue: &Queue, target_bytes: u64, saved_segment: u64) -> Result<Removal> {
        let mut removed = Removal::default();
        for rank in 0..RANKS {
            let sizes = queue.segment_sizes();
            self.0.retain(|segment, _| sizes.contains_key(segment));
            for segment in sizes.into_keys() {
                if queue.bytes() <= target_bytes {
                    return Ok(removed);
                }
                // Lines of lower ranks are gone already.
                if self.0.get(&segment).is_some_and(|lowest| *lowest > rank) {
                    continue;
                }
                let mut lowest = RANKS;
                let are_saved = segment < saved_segment;
                let has_changed = queue.rewrite_segment(segment, |payload| {
                    without_rank(&payload, rank, are_saved, &mut lowest, &mut removed).unwrap_or(payload)
                })?;
                if has_changed {
                    self.0.insert(segment, lowest);
                }
            }
        }
        Ok(removed)
    }
}

/// Returns `payload` without the data of ranks up to and including `rank`, and without positions if they
/// `are_saved`; `None` if nothing changes. Lowers `lowest` to the lowest rank that remains.
fn without_rank(
    payload: &Bytes,
    rank: u8,
    are_saved: bool,
    lowest: &mut u8,
    removed: &mut Removal,
) -> Option<Bytes> {
    let Ok(mut record) = Record::decode(payload) else {
        // Damaged records are left to the readers, which report them.
        return None;
    };
    let mut has_changed = are_saved && !record.positions.is_empty();
    if are_saved {
        record.positions.clear();
    }
    record.parts.retain_mut(|part| match &part.content {
        Content::Lines(batch) => {
            let smaller = without_lines(batch, part.importance, rank, lowest, removed);
            has_changed |= smaller.row_count() < batch.row_count();
            let is_empty = smaller.is_empty();
            part.content = Content::Lines(smaller);
            !is_empty
        }
        Content::Request(_) => {
            let own = level::rank(part.importance, LevelClass::Info);
            if own > rank {
                *lowest = own.min(*lowest);
            }
            let is_kept = own > rank;
            has_changed |= !is_kept;
            removed.requests += u64::from(!is_kept);
            is_kept
        }
    });
    let record = has_changed.then_some(record)?;
    record.encode().ok()
}

fn without_lines(
    batch: &Batch,
    importance: Importance,
    rank: u8,
    lowest: &mut u8,
    removed: &mut Removal,
) -> Batch {
    let mut smaller = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
    for stream in batch.streams() {
        let mut keep = |row: &RowRef<'_>| {
            let class = class_of(stream.labels, row);
            let own = level::rank(importance, class);
            if own > rank {
                *lowest = own.min(*lowest);
                return true;
            }
            *removed.lines.entry((importance, class)).or_default() += 1;
            false
        };
        smaller.add_rows(stream.labels, stream.rows().filter(|row| keep(row)));
    }
    smaller.build()
}
