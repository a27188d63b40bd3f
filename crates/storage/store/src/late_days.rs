//! Finds the days that have received late rows, which arrived after some work on that day was done.

use crate::block::BlockMeta;
use crate::block_cache::RoundTrips;
use crate::compact::BlockCursor;
use crate::engine::Engine;
use base::Result;
use base::unit::DAY_NS;
use model::late_days::{LateDays, LateDaysQuery};
use model::{RowColumns, ScanStats, Stream, TimeRange};
use std::collections::BTreeSet;

impl Engine {
    /// Answers `query` from the blocks.
    ///
    /// # Errors
    /// Errors of the catalogue and of the blocks.
    pub async fn late_days(&self, query: &LateDaysQuery) -> Result<LateDays> {
        let LateDaysQuery { ref tenant, range, delay_ns, received_after_ns } = *query;
        let mut days = LateDays::new();
        for meta in self.catalogue.state_of(tenant, range).await?.blocks(tenant, range) {
            // Rows are late if their day ended at least `delay_ns` before the block's last rows were
            // received.
            let end_ns = meta.received_max_ns.saturating_sub(delay_ns).div_euclid(DAY_NS) * DAY_NS;
            let late = TimeRange::new(range.start_ns, range.end_ns.min(end_ns));
            if meta.received_max_ns > received_after_ns && late.start_ns < late.end_ns && meta.overlaps(late)
            {
                for day in self.days_with_rows(&meta, late).await? {
                    let received_ns = days.entry(day).or_insert(i64::MIN);
                    *received_ns = meta.received_max_ns.max(*received_ns);
                }
            }
        }
        Ok(days)
    }

    /// Returns the days in `range` on which the block has a row. A single old row makes a block overlap all
    /// later days, so the rows are read if the block spans more than two days.
    async fn days_with_rows(&self, meta: &BlockMeta, range: TimeRange) -> Result<BTreeSet<i64>> {
        let day = |ts_ns: i64| ts_ns.div_euclid(DAY_NS);
        if day(meta.max_ns) - day(meta.min_ns) <= 1 {
            let ends_ns = [meta.min_ns, meta.max_ns].into_iter();
            return Ok(ends_ns.filter(|ts_ns| range.contains(*ts_ns)).map(day).collect());
        }
        let stats = ScanStats::default();
        let round_trips = RoundTrips::default();
        let block = self.block_cache.get(meta, &stats, &round_trips).await?;
        let budget = self.compaction_memory.clone();
        // Held during compaction as well, so that only one store at a time needs the memory for it.
        let _turn = self.unmergeable_blocks.lock().await;
        let open = move || BlockCursor::new(block.clone(), &block.matching_streams(&[], range)?, &budget);
        let mut cursor = self.pool.run(open).await??;
        let mut days = BTreeSet::new();
        loop {
            let read = move |_: &Stream, rows: RowColumns| {
                BTreeSet::from_iter(rows.ts_ns.into_iter().filter(|ts_ns| range.contains(*ts_ns)).map(day))
            };
            let Some((next, found)) = self.read_next_run(cursor, read).await? else { return Ok(days) };
            days.extend(found);
            cursor = next;
        }
    }
}
