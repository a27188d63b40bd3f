//! Decides how many blocks are opened at the same time. A few may always be opened. More help only while
//! requests wait for an object store, and are limited by the bytes that they fetch.

use super::plan::ReadPlan;
use super::read_ahead::{REQUEST_BYTES_MIN, WindowLease, WindowMemory, window_bytes};
use crate::block::BlockMeta;
use crate::block_cache::BlockCache;
use base::ByteBudget;
use bucket::Bucket;
use std::sync::Arc;

/// Blocks that a scan opens at the same time without memory from its window.
pub const OPENING_MIN: usize = 8;
/// Replaces [`OPENING_MIN`] for statistics and estimates, which run no tasks beside it.
const LISTING_MIN: usize = 16;

/// Memory of an open block, as a multiple of its stored tail.
const TAIL_FACTOR: u64 = 8;
/// The filters of a block are estimated as this fraction (1/8) of its size. The exact size is known only
/// after its tail is read.
const FILTER_SHARE: u64 = 8;
/// Replaces [`FILTER_SHARE`] for a selection that reads at most the counts.
const COUNT_SHARE: u64 = 64;

/// The blocks that a scan opens before a task needs them.
pub struct BlockWindow {
    memory: WindowMemory,
    reads_filters: bool,
    /// Far keys of the blocks that the scan has not passed yet. The nearest one is last.
    far_keys: Vec<i64>,
    /// Number of the blocks that it has passed.
    passed: usize,
    /// Number of blocks that may be opened, counted from the first one.
    size: usize,
}

impl BlockWindow {
    pub fn new(cache: &BlockCache, plan: &ReadPlan, budget: &ByteBudget) -> Self {
        Self {
            memory: WindowMemory::new(budget, cache),
            reads_filters: plan.request.can_use_filters() || plan.request.can_use_templates(),
            far_keys: Vec::new(),
            passed: 0,
            size: if plan.is_limited { 0 } else { usize::MAX },
        }
    }

    /// Sets the far keys of all blocks of the scan.
    pub fn set_blocks(&mut self, mut far_keys: Vec<i64>) {
        far_keys.sort_unstable();
        self.far_keys = far_keys;
    }

    /// Notes that all rows before the key `nearest` in read order were read. The window of a selection with a
    /// limit doubles when half of its blocks have been passed.
    pub fn advance(&mut self, nearest: Option<i64>) {
        while self.far_keys.pop_if(|far| Some(*far) > nearest).is_some() {
            self.passed += 1;
            let size = self.size.max(OPENING_MIN);
            if self.passed >= size / 2 {
                self.size = 2 * size;
            }
        }
    }

    /// Whether the next block may be opened, given that `unopened` blocks remain.
    pub fn has_next(&self, unopened: usize) -> bool {
        self.passed + self.far_keys.len() - unopened < self.size
    }

    /// Number of blocks on the local disk that a limited selection opens at the same time while it has no task. They save no round
    /// trip, and each costs the decoding of its template index.
    pub fn opening_on_disk(&self) -> usize {
        (self.passed + 1).min(OPENING_MIN)
    }

    /// Memory for opening the block of `meta`, if it is free.
    pub fn lease(&self, meta: &BlockMeta) -> Option<WindowLease> {
        self.memory.lease(opening_bytes(meta, self.reads_filters))
    }
}

fn opening_bytes(meta: &BlockMeta, reads_filters: bool) -> u64 {
    let share = if reads_filters { FILTER_SHARE } else { COUNT_SHARE };
    REQUEST_BYTES_MIN.max(TAIL_FACTOR * meta.tail_bytes + meta.size_bytes / share)
}

/// Number of `blocks` that statistics and estimates open at the same time.
pub fn parallel_blocks(
    bucket: &Bucket,
    blocks: &[Arc<BlockMeta>],
    reads_filters: bool,
    budget: &ByteBudget,
) -> usize {
    let remote = blocks.iter().filter(|meta| !bucket.is_on_disk(&meta.name, &[meta.tail_range()]));
    let fitting = remote.scan(window_bytes(budget), |free, meta| {
        *free = free.checked_sub(opening_bytes(meta, reads_filters))?;
        Some(())
    });
    fitting.count().max(LISTING_MIN)
}
