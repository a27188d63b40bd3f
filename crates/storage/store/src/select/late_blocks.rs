//! Finds the late rows that have been flushed since a reader last asked.

use crate::block::BlockMeta;
use crate::engine::Engine;
use crate::late_rows::runs_since;
use base::unit::{DAY_NS, SECOND_NS};
use model::{RunStats, StreamQuery, TimeRange};
use std::sync::Arc;

/// Extra look-back time for blocks, because their writer has a different clock, and the rows of a cut-off
/// ingester appear only with their block.
const MARGIN_NS: i64 = 30 * SECOND_NS;

/// Maximum age of the rows that are searched. Every rule group runs this search in each evaluation, so it
/// must not go through a year of blocks.
const AGE_NS_MAX: i64 = 2 * DAY_NS;

/// Time ranges of the late rows in `meta` that have arrived in the last `within_ns`.
pub(super) fn runs(engine: &Engine, meta: &BlockMeta, query: &StreamQuery, within_ns: i64) -> Vec<RunStats> {
    let since_ns = engine.clock.now_ns().saturating_sub(within_ns).saturating_sub(MARGIN_NS);
    runs_since(&meta.late, since_ns, query.range)
}

/// Returns the blocks with late rows that have arrived in the last `within_ns`. New blocks are always in
/// memory, so this needs no bucket.
pub(super) fn find(engine: &Engine, query: &StreamQuery, within_ns: i64) -> Vec<Arc<BlockMeta>> {
    let start_ns = query.range.start_ns.max(engine.clock.now_ns().saturating_sub(AGE_NS_MAX));
    let mut blocks =
        engine.known_state().known_blocks_in(&query.tenant, TimeRange { start_ns, ..query.range });
    blocks.retain(|meta| !runs(engine, meta, query, within_ns).is_empty());
    blocks
}
