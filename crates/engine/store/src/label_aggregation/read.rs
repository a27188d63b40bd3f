//! Reads the rows of some series from one block after the other, so that the number of blocks does not affect the memory.

use super::Job;
use super::plan::PlannedSeries;
use crate::block_cache::RoundTrips;
use crate::compact::BlockCursor;
use crate::engine::Engine;
use base::{Error, Result};
use hashbrown::HashMap;
use model::{Labels, RowColumns, ScanStats, TimeRange};
use std::collections::BTreeMap;

/// Maximum number of bytes of rows of one series. Decoded histograms take up to 16 times as much.
const SERIES_BYTES_MAX: u64 = 6 << 20;

/// Rows of each series without duplicates; `None` if there are too many.
pub type RowsBySeries = HashMap<Labels, Option<RowColumns>>;

/// Reads the rows of `batch` in the range of `job`.
///
/// # Errors
/// Errors of reading blocks. A sum must not lack the rows of a damaged one.
pub async fn read(engine: &Engine, job: &Job, batch: &[PlannedSeries]) -> Result<RowsBySeries> {
    let mut by_block: BTreeMap<usize, Vec<u32>> = BTreeMap::new();
    for place in batch.iter().flat_map(|series| &series.places) {
        by_block.entry(place.block).or_default().push(place.ordinal);
    }
    let (mut rows, range) = (RowsBySeries::new(), job.range);
    let (stats, round_trips) = (ScanStats::default(), RoundTrips::default());
    for (at, mut ordinals) in by_block {
        ordinals.sort_unstable();
        let (meta, budget) = (&job.blocks[at], engine.compaction_memory.clone());
        let block = engine.block_cache.get(meta, &stats, &round_trips).await?;
        let mut cursor = engine.pool.run(move || BlockCursor::new(block, &ordinals, &budget)).await??;
        let mut ranges = cursor.ranges_to_fetch()?;
        while !ranges.is_empty() {
            cursor.add_fetched(
                engine.block_cache.fetch_ranges(meta, &ranges, &stats, &round_trips).await?.into(),
            );
            let decode = move || {
                loop {
                    cursor.decode_next()?;
                    let labels = cursor.next_stream().map(|(stream, _)| stream.labels.clone());
                    let Some((labels, run)) = labels.zip(cursor.next_run()) else {
                        return Ok::<_, Error>((cursor, rows, Vec::new()));
                    };
                    add(rows.entry(labels).or_insert_with(|| Some(RowColumns::default())), &run, range);
                    let ranges = cursor.ranges_to_fetch()?;
                    if !ranges.is_empty() {
                        return Ok((cursor, rows, ranges));
                    }
                }
            };
            (cursor, rows, ranges) = engine.pool.run(decode).await??;
        }
    }
    Ok(rows)
}

fn add(known: &mut Option<RowColumns>, run: &RowColumns, range: TimeRange) {
    let Some(rows) = known else { return };
    // A slice would keep the whole page in memory.
    let added = RowColumns::from_rows(run.rows().filter(|row| range.contains(row.ts_ns)));
    if !added.is_empty() {
        let merged = if rows.is_empty() { added } else { page::merge(&[rows, &added]).0 };
        *known = (merged.held_bytes() <= SERIES_BYTES_MAX).then_some(merged);
    }
}
