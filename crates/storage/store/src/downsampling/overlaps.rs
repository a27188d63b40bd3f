//! Brings the samples of a series together before they are downsampled.
//!
//! A repeated push can leave samples of a series for the same times in two blocks. Downsampled separately,
//! each block would keep different samples, and a line through the samples of both would preserve neither
//! block's average.

use crate::block::{Block, BlockMeta};
use crate::block_cache::RoundTrips;
use crate::compact::{CompactionMode, MergeError};
use crate::engine::Engine;
use base::Result;
use hashbrown::HashMap;
use model::{ScanStats, TimeRange};
use std::sync::Arc;

impl Engine {
    /// Compacts `meta` with the first block that `is_due` and overlaps it in one of its series. Returns the blocks that replace both, or
    /// `None` if `meta` can be downsampled alone.
    ///
    /// # Errors
    /// [`MergeError`]. Nothing has changed then.
    pub(super) async fn merge_overlap(
        &self,
        meta: &Arc<BlockMeta>,
        is_due: impl Fn(&BlockMeta) -> bool,
        mode: CompactionMode,
    ) -> Result<Option<Vec<BlockMeta>>, MergeError> {
        // A delete request needs the rows received before it to stay in different blocks from later rows.
        if !self.separation_times(&meta.tenant).is_ok_and(|times| times.is_empty()) {
            return Ok(None);
        }
        let _turn = self.unmergeable_blocks.lock().await;
        let range = TimeRange::new(meta.min_ns, meta.max_ns.saturating_add(1));
        let mut blocks = self.catalogue.blocks(&meta.tenant, range).await?;
        blocks.retain(|other| other.downsampled == meta.downsampled && is_due(other));
        let stats = ScanStats::default();
        let round_trips = RoundTrips::default();
        let Some(position) = blocks.iter().position(|listed| listed.name == meta.name) else {
            return Ok(None);
        };
        for (at, other) in blocks.iter().enumerate().filter(|(at, _)| *at != position) {
            let own = self.block_cache.get(meta, &stats, &round_trips).await?;
            let other = self.block_cache.get(other, &stats, &round_trips).await?;
            if self.pool.run(move || overlap_in_a_series(&own, &other)).await?? {
                let inputs = [at.min(position), at.max(position)].map(|at| blocks[at].clone());
                let outputs = self.write_merged(self.open_inputs(&inputs).await?, mode).await?.metas;
                let marked = outputs
                    .iter()
                    .map(|output| BlockMeta { downsampled: meta.downsampled, ..output.clone() });
                let marked = marked.collect();
                // If the compactor that owns the other block's day has replaced it first, the overlap may now
                // be with its output. The next round checks again.
                return Ok(Some(if self.replace(&inputs, outputs).await? { marked } else { Vec::new() }));
            }
        }
        Ok(None)
    }
}

/// Whether both blocks have a series whose runs overlap in time.
fn overlap_in_a_series(one: &Block, other: &Block) -> Result<bool> {
    let ordinals: HashMap<u64, u32> = other.fingerprints()?.iter().copied().zip(0..).collect();
    let overlaps = |(fingerprint, ordinal): (&u64, u32)| {
        let Some(other_ordinal) = ordinals.get(fingerprint) else { return false };
        let ranges = one.run_stats(ordinal, TimeRange::ALL).into_iter();
        let mut ranges = ranges.map(|run| TimeRange::new(run.min_ns, run.max_ns.saturating_add(1)));
        ranges.any(|range| !other.run_stats(*other_ordinal, range).is_empty())
    };
    Ok(one.fingerprints()?.iter().zip(0..).any(overlaps))
}
