//! Chooses the key indexes to merge next.
//!
//! Few indexes make lookups cheap, and few merges make ingest cheap. So indexes are merged early as long as
//! that costs little work per second. When they arrive faster, they are merged only in large groups of a
//! similar size.
//!
//! `plan_merge` sorts the indexes by size, and takes the first sequence of neighbours that `group_len`
//! accepts. An early merge must wait until its largest index has *rested*, that is, reached an age in
//! proportion to its size: one minute for 30 MiB.

use super::build::PART_BYTES_MAX;
use base::unit::SECOND_NS;

/// An index with this many blocks is merged no further, and a merge has at most [`BLOCKS_MAX`]. This bounds the time of a merge, and
/// the manifests that a query of a short range reads.
const FULL_BLOCKS: usize = 1 << 16;
const BLOCKS_MAX: usize = 4 * FULL_BLOCKS;
/// A merge takes up to [`INPUTS_MIN`] indexes whatever the memory is, and never more than [`INPUTS_MAX`].
const INPUTS_MIN: usize = 8;
const INPUTS_MAX: usize = 64;
/// Indexes are always merged if they are this many times as large together as the largest of them.
const TIER_RATIO: u64 = 16;
/// An index that has rested is merged with all smaller ones unless it is this many times larger than they are together.
const SIZE_RATIO: u64 = 4;
/// An index has rested when its age is one second for each this many of its bytes.
const REST_BYTES_PER_SECOND: u64 = 512 << 10;
/// A forced merge takes indexes of any sizes up to this total.
const FORCED_BYTES_MAX: u64 = 16 * PART_BYTES_MAX;

/// Properties of an index that decide about its merges.
#[derive(Clone, Copy, Debug)]
pub struct IndexSize {
    pub bytes: u64,
    pub blocks: usize,
    /// Size of its largest part, which a merge holds in memory.
    pub part_bytes: u64,
    pub age_ns: i64,
}

/// Settings for the choice.
#[derive(Clone, Copy, Debug)]
pub struct MergePolicy {
    /// Memory for one part of each input.
    pub memory_bytes: u64,
    /// Whether indexes are merged even if it saves little.
    pub is_forced: bool,
}

/// Returns the positions of the `indexes` to merge next: none, or at least two.
pub fn plan_merge(indexes: &[IndexSize], policy: MergePolicy) -> Vec<usize> {
    let mut by_size: Vec<usize> = (0..indexes.len()).filter(|at| indexes[*at].blocks < FULL_BLOCKS).collect();
    by_size.sort_by_key(|at| indexes[*at].bytes);
    let sorted: Vec<IndexSize> = by_size.iter().map(|at| indexes[*at]).collect();
    let group = (0..sorted.len()).find_map(|start| {
        let count = group_len(&sorted[start..], start == 0, policy)?;
        Some(by_size[start..start + count].to_vec())
    });
    group.unwrap_or_default()
}

/// Length of the longest prefix of `sorted` that is worth merging. `is_smallest` says that no index is
/// smaller.
fn group_len(sorted: &[IndexSize], is_smallest: bool, policy: MergePolicy) -> Option<usize> {
    let mut blocks = 0;
    let mut memory_bytes = 0u64;
    let fits = |(at, index): &(usize, &IndexSize)| {
        blocks += index.blocks;
        memory_bytes = memory_bytes.saturating_add(index.part_bytes);
        blocks <= BLOCKS_MAX && (*at < INPUTS_MIN || memory_bytes <= policy.memory_bytes)
    };
    let count_max = sorted.iter().take(INPUTS_MAX).enumerate().take_while(fits).count();
    let mut total = 0u64;
    let mut best = None;
    for (count, largest) in (1..=count_max).zip(sorted) {
        let others = total;
        total = total.saturating_add(largest.bytes);
        let is_last = count == sorted.len();
        let is_tier = total / TIER_RATIO >= largest.bytes;
        // The group has reached its maximum length, and the mean size of its other indexes is at least half the size of the
        // largest.
        let is_full =
            count == count_max && !is_last && others / (count as u64 - 1).max(1) >= largest.bytes / 2;
        let has_rested =
            largest.age_ns.unsigned_abs() / SECOND_NS as u64 >= largest.bytes / REST_BYTES_PER_SECOND;
        let is_early = (has_rested || policy.is_forced) && largest.bytes <= others.saturating_mul(SIZE_RATIO);
        // All indexes but the largest are merged into one, as long as the result fits into a single part. A lookup then takes
        // two requests.
        let is_cheap =
            if policy.is_forced { total <= FORCED_BYTES_MAX } else { !is_last && total <= PART_BYTES_MAX };
        if count >= 2 && (is_tier || is_full || is_smallest && (is_early || is_cheap)) {
            best = Some(count);
        }
    }
    best
}

#[cfg(test)]
mod tests;
