//! Resolves the overlap of two blocks from their times alone. Duplicates have equal times, so a stream whose rows merely alternate
//! between the blocks has none, and can be counted in each block on its own.

use super::plan::ReadPlan;
use crate::block::{Block, BlockMeta, PagePlan};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use base::{ByteBudget, Error, Lease, Result};
use bytes::Bytes;
use model::{Projection, Reduction, ScanStats, TimeRange};
use page::ScanRequest;
use std::sync::Arc;
use xxhash_rust::xxh3::Xxh3;

/// Streams whose rows overlap in two sources.
#[derive(Debug)]
pub struct Overlap {
    /// Numbers of the sources.
    pub sources: [u32; 2],
    /// Fingerprints of the streams with their numbers in the merger, ascending. No fingerprint occurs twice.
    pub streams: Vec<(u64, u32)>,
    /// Contains all times at which one of the streams overlaps.
    pub range: TimeRange,
}

/// For each stream of an [`Overlap`], its timestamps in one block, ascending.
type StreamTimes = Vec<Vec<i64>>;

impl Overlap {
    /// Keeps only the streams for which no timestamp occurs in both `blocks`. Blocks never change, so the
    /// result is cached.
    ///
    /// # Errors
    /// Errors of reading the blocks; [`base::ErrorKind::Limit`] if their times do not fit into the `budget`.
    pub async fn without_shared_times(
        mut self,
        engine: &Engine,
        blocks: [Arc<BlockMeta>; 2],
        plan: &ReadPlan,
        budget: &ByteBudget,
    ) -> Result<Self> {
        let compare = async {
            let [one, other] = blocks.each_ref().map(|meta| self.read_times(engine, meta, plan, budget));
            let ((one, _one_lease), (other, _other_lease)) =
                futures_util::future::try_join(one, other).await?;
            let flags =
                move || one.iter().zip(&other).map(|(one, other)| u8::from(intersect(one, other))).collect();
            engine.pool.run::<Bytes>(flags).await
        };
        let flags = engine.block_cache.shared_times(self.hash(&blocks), compare).await?;
        let streams = self.streams.into_iter().zip(flags);
        self.streams =
            streams.filter(|(_, has_shared_time)| *has_shared_time == 0).map(|(stream, _)| stream).collect();
        Ok(self)
    }

    fn hash(&self, blocks: &[Arc<BlockMeta>; 2]) -> u128 {
        let mut hasher = Xxh3::new();
        blocks.iter().for_each(|block| hasher.update(block.name.as_bytes()));
        hasher.update(&self.range.start_ns.to_le_bytes());
        hasher.update(&self.range.end_ns.to_le_bytes());
        self.streams.iter().for_each(|(fingerprint, _)| hasher.update(&fingerprint.to_le_bytes()));
        hasher.digest128()
    }

    /// For each stream in `block` that is also in `streams`, returns its ordinal and its position in
    /// `streams`.
    fn positions_in(&self, block: &Block, plan: &ReadPlan) -> Result<Vec<(u32, usize)>> {
        let mut positions = Vec::new();
        for ordinal in block.matching_streams(&plan.matchers, self.range)? {
            let found =
                self.streams.binary_search_by_key(&block.stream(ordinal)?.fingerprint, |(key, _)| *key);
            positions.extend(found.ok().map(|position| (ordinal, position)));
        }
        Ok(positions)
    }

    async fn read_times(
        &self,
        engine: &Engine,
        meta: &BlockMeta,
        plan: &ReadPlan,
        budget: &ByteBudget,
    ) -> Result<(StreamTimes, Lease)> {
        let round_trips = RoundTrips::default();
        let block = engine.block_cache.get(meta, &plan.stats, &round_trips).await?;
        let (ordinals, positions): (Vec<u32>, Vec<usize>) =
            self.positions_in(&block, plan)?.into_iter().unzip();
        // Reduced rows need no lengths.
        let request = ScanRequest::new(self.range, &[], Projection { body: false, metadata: false })
            .with_reduction(Some(Arc::new(Reduction::default())));
        let pages = block.plan(&ordinals, &request).pages;
        let rows: u64 = pages.iter().flat_map(|page| &page.runs).map(|run| run.rows).sum();
        let bytes = rows * size_of::<i64>() as u64 + pages.iter().map(PagePlan::fetch_bytes).sum::<u64>();
        // The comparison only saves time, so it must not take memory that the query needs.
        if budget.used_bytes().saturating_add(bytes) > budget.limit_bytes() / 4 {
            return Err(Error::limit("the times of overlapping blocks need too much memory"));
        }
        let lease = budget.lease(bytes)?;
        let ranges: Vec<_> = pages.iter().flat_map(|page| &page.parts).cloned().collect();
        let fetched = engine.block_cache.fetch_ranges(meta, &ranges, &plan.stats, &round_trips).await?;
        let mut times = vec![Vec::new(); self.streams.len()];
        let scan = move || -> Result<StreamTimes> {
            let mut fetched = fetched.as_slice();
            for page in &pages {
                let parts = fetched.split_off(..page.parts.len()).unwrap_or_default();
                for (ordinal, rows) in block.scan_page(page, parts, &request, &ScanStats::default())? {
                    let position = positions[ordinals.partition_point(|other| *other < ordinal)];
                    times[position].extend_from_slice(rows.ts_ns());
                }
            }
            // Only streams with colliding fingerprints are out of order.
            times.iter_mut().for_each(|times| times.sort_unstable());
            Ok(times)
        };
        Ok((engine.pool.run(scan).await??, lease))
    }
}

/// Whether two ascending lists have a common time.
fn intersect(one: &[i64], other: &[i64]) -> bool {
    let mut other = other.iter().peekable();
    one.iter().any(|time| {
        while other.next_if(|next| *next < time).is_some() {}
        other.peek() == Some(&time)
    })
}
