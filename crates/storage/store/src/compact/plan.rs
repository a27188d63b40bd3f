//! Compaction plan: chooses the blocks to compact next.
//!
//! `compatible_blocks` splits a tenant's blocks into sets that may be mixed. Within a set, the candidates are
//! the blocks that are less than half full. `longest_group` picks the longest sequence of candidates that
//! fits into memory and meets the `MergeThreshold`.
//!
//! The threshold avoids rewriting a large block for a small gain. Blocks of 40, 5, 5 and 5 MiB are not all
//! compacted together while their day still receives rows, because 40 is more than 15. Once the day is cold
//! they are, because 40 is less than 4 × 15.

use crate::block::BlockMeta;
use base::unit::HOUR_NS;
use hashbrown::HashSet;
use model::deletion::CLOCK_DIFFERENCE_MAX_NS;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of blocks in one compaction.
const INPUTS_MAX: usize = 32;
/// Memory for the pages of one block that a compaction has read.
const INPUT_BYTES: u64 = 2 * page::PAGE_BYTES;
/// Memory for the labels and tables of each stream of a block in a compaction.
const STREAM_BYTES: u64 = 400;
/// Maximum amount of rows in one compaction, as a multiple of a full block.
const FULL_BLOCKS_MAX: u64 = 4;
/// Minimum number of blocks in one compaction, while more blocks of this day are expected.
pub const INPUTS_MIN: usize = 4;
/// If no rows were received for a day in this time, only few more are expected. The day is then called cold.
const COLD_NS: i64 = 2 * HOUR_NS;
/// On a cold day, the largest block may be this many times larger than the others together.
const COLD_RATIO: u64 = 4;

/// Stored size of a full block, however little memory there is. A group of old blocks fits into that.
const STORED_BYTES_MIN: u64 = 40 << 20;

/// Stored size at which a block is full if compactions have `memory_bytes`. Only rows that hardly compress reach it.
pub fn stored_bytes_max(memory_bytes: u64) -> u64 {
    memory_bytes.max(STORED_BYTES_MIN)
}

/// Settings and time for the choice.
#[derive(Clone, Copy, Debug)]
pub struct CompactionPolicy<'t> {
    /// Bytes of rows in a full block.
    pub block_bytes: u64,
    /// Memory for the blocks of one compaction. [`INPUTS_MIN`] blocks are compacted even if they need more.
    pub memory_bytes: u64,
    /// Current time.
    pub now_ns: i64,
    /// Blocks that received rows more recently than this are not compacted yet.
    pub fresh_ns: i64,
    /// Whether blocks are compacted even if it saves little.
    pub is_forced: bool,
    /// Receive times, ascending, that compaction must not cross. Blocks on different sides of such a time are
    /// not compacted together, and a block with rows on both sides is not compacted with others.
    pub separation_times: &'t [i64],
}

/// Condition for a compaction to be worth the work: the minimum number of blocks, and how much larger than
/// the others together the largest one may be.
#[derive(Clone, Copy, Debug)]
struct MergeThreshold {
    inputs_min: usize,
    ratio: u64,
}

/// Chooses the next blocks to compact from the `blocks` of a tenant, in the order of the catalogue. Skips the
/// blocks in `unmergeable`.
pub fn plan_merge(
    blocks: &[Arc<BlockMeta>],
    unmergeable: &HashSet<String>,
    policy: CompactionPolicy<'_>,
) -> Option<Vec<Arc<BlockMeta>>> {
    compatible_blocks(blocks, policy.separation_times).iter().find_map(|day| {
        let last_ns = day.iter().filter_map(|at| Some(blocks.get(*at)?.received_max_ns)).max();
        let is_cold = last_ns.is_some_and(|last_ns| policy.now_ns.saturating_sub(last_ns) >= COLD_NS);
        let threshold = match (policy.is_forced, is_cold) {
            (true, _) => MergeThreshold { inputs_min: 2, ratio: u64::MAX },
            (false, true) => MergeThreshold { inputs_min: 2, ratio: COLD_RATIO },
            (false, false) => MergeThreshold { inputs_min: INPUTS_MIN, ratio: 1 },
        };
        let small: Vec<usize> =
            day.iter().copied().filter(|at| is_candidate(&blocks[*at], unmergeable, policy)).collect();
        longest_group(blocks, &small, threshold, policy)
    })
}

/// Groups `blocks` into sets that may be compacted together: blocks from one day that lie on the same side of
/// all `separation_times`. Each set has ascending indices.
pub fn compatible_blocks(blocks: &[Arc<BlockMeta>], separation_times: &[i64]) -> Vec<Vec<usize>> {
    // Blocks whose samples were downsampled are not compacted with blocks that have yet to be downsampled.
    let mut days: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (at, meta) in blocks.iter().enumerate() {
        // The separation times cut the receive times into parts. `parts` says in which parts the block begins
        // and ends.
        let part = |ns: i64| separation_times.partition_point(|time_ns| *time_ns < ns);
        let last_ns = meta.received_max_ns.saturating_sub(CLOCK_DIFFERENCE_MAX_NS);
        let parts = (part(meta.received_min_ns), part(last_ns.max(meta.received_min_ns)));
        days.entry((meta.day(), meta.downsampled, parts)).or_default().push(at);
    }
    days.into_values().collect()
}

/// Whether a block may be compacted.
fn is_candidate(meta: &BlockMeta, unmergeable: &HashSet<String>, policy: CompactionPolicy<'_>) -> bool {
    let is_fresh = policy.now_ns.saturating_sub(meta.received_max_ns) < policy.fresh_ns;
    meta.raw_bytes < policy.block_bytes / 2
        && meta.size_bytes < stored_bytes_max(policy.memory_bytes) / 2
        && (policy.is_forced || !is_fresh)
        && !unmergeable.contains(&meta.name)
}

/// Longest group of neighbours among the blocks `small` (ascending indices) that is worth a compaction. The
/// first one if several have the same length.
fn longest_group(
    blocks: &[Arc<BlockMeta>],
    small: &[usize],
    threshold: MergeThreshold,
    policy: CompactionPolicy<'_>,
) -> Option<Vec<Arc<BlockMeta>>> {
    let bytes_max = policy.block_bytes.saturating_mul(FULL_BLOCKS_MAX);
    let mut best: &[usize] = &[];
    for start in 0..small.len() {
        let mut sum = 0u64;
        let mut largest = 0u64;
        for (length, meta) in (1..).zip(joinable_blocks(blocks, small, start, policy.memory_bytes)) {
            sum = sum.saturating_add(meta.raw_bytes);
            largest = largest.max(meta.raw_bytes);
            if sum > bytes_max {
                break;
            }
            let is_worth = largest <= (sum - largest).saturating_mul(threshold.ratio);
            if length >= threshold.inputs_min && length > best.len() && is_worth {
                best = small.get(start..start + length).unwrap_or(&[]);
            }
        }
    }
    (!best.is_empty()).then(|| best.iter().map(|at| blocks[*at].clone()).collect())
}

/// Returns the longest sequence of the blocks `small` (ascending indices), from position `start` on, that one
/// merge can take with `memory_bytes` of memory.
pub fn joinable_blocks<'b>(
    blocks: &'b [Arc<BlockMeta>],
    small: &'b [usize],
    start: usize,
    memory_bytes: u64,
) -> impl Iterator<Item = &'b Arc<BlockMeta>> {
    let first = small.get(start).copied().unwrap_or(0);
    let mut last = first;
    let mut needed_bytes = 0;
    (1..=INPUTS_MAX).zip(small.iter().skip(start)).map_while(move |(length, at)| {
        needed_bytes += INPUT_BYTES + STREAM_BYTES * u64::from(blocks[*at].streams);
        let joins = (length <= INPUTS_MIN || needed_bytes <= memory_bytes)
            && passed_bytes(blocks, small, first, *at) <= memory_bytes / 2
            && can_join(blocks, small, first, *at, std::mem::replace(&mut last, *at));
        joins.then_some(&blocks[*at])
    })
}

/// Whether block `at` can join a group from `first` to `last`. No block in between that is not in the group
/// may overlap it in time, because rows with equal time would change their order.
fn can_join(blocks: &[Arc<BlockMeta>], small: &[usize], first: usize, at: usize, last: usize) -> bool {
    let joining = &blocks[at];
    let shares_time = |other: &BlockMeta| other.min_ns <= joining.max_ns && joining.min_ns <= other.max_ns;
    (first..at).all(|between| {
        let is_member = between <= last && small.binary_search(&between).is_ok();
        is_member || !shares_time(&blocks[between])
    })
}

/// Returns the bytes of rows in the blocks that a group from `first` to `last` skips, although they lie
/// within its time range. A query holds all these rows at once, because it looks for duplicates wherever runs
/// of a stream overlap.
fn passed_bytes(blocks: &[Arc<BlockMeta>], small: &[usize], first: usize, last: usize) -> u64 {
    let is_within =
        |meta: &&Arc<BlockMeta>| meta.max_ns >= blocks[first].min_ns && meta.min_ns <= blocks[last].max_ns;
    let others = (first..last).filter(|between| small.binary_search(between).is_err());
    others.map(|between| &blocks[between]).filter(is_within).map(|meta| meta.raw_bytes).sum()
}

#[cfg(test)]
mod tests;
