//! Reads the rows of some series from one block at a time, so that memory use does not depend on the number
//! of blocks.

use super::Job;
use super::plan::PlannedSeries;
use crate::block::Block;
use crate::block_cache::RoundTrips;
use crate::compact::BlockCursor;
use crate::engine::Engine;
use aggregation::Neighbours;
use base::{ByteBudget, Error, Result};
use hashbrown::HashMap;
use model::{Labels, RowColumns, ScanStats, TimeRange};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum size of one series' rows. Decoded histograms take up to 16 times as much.
const SERIES_BYTES_MAX: u64 = 6 << 20;

/// The rows of one series.
pub struct SeriesRows {
    /// Rows in the range of the job, without duplicates; `None` if there are too many.
    pub rows: Option<RowColumns>,
    pub neighbours: Neighbours,
}

impl Default for SeriesRows {
    fn default() -> Self {
        Self { rows: Some(RowColumns::default()), neighbours: Neighbours::default() }
    }
}

pub type RowsBySeries = HashMap<Labels, SeriesRows>;

/// Reads the rows of `batch` in the range of `job`.
///
/// # Errors
/// Errors of reading blocks. A sum must not lack the rows of a damaged one.
pub async fn read(engine: &Engine, job: &Job, batch: &[PlannedSeries]) -> Result<RowsBySeries> {
    let mut by_block: BTreeMap<usize, Vec<u32>> = BTreeMap::new();
    for place in batch.iter().flat_map(|series| &series.places) {
        by_block.entry(place.block).or_default().push(place.ordinal);
    }
    let mut rows = RowsBySeries::new();
    let range = job.range;
    let day = job.day;
    let add_run = move |rows: &mut RowsBySeries, labels: Labels, run: &RowColumns| {
        let series = rows.entry(labels).or_default();
        add(&mut series.rows, run, range);
        series.neighbours.add(day, run);
        Ok(())
    };
    for (at, mut ordinals) in by_block {
        ordinals.sort_unstable();
        let block =
            engine.block_cache.get(&job.blocks[at], &ScanStats::default(), &RoundTrips::default()).await?;
        rows = fold_runs(engine, (block, ordinals), engine.compaction_memory.clone(), rows, add_run).await?;
    }
    Ok(rows)
}

/// Adds each run of the series with the ascending `ordinals` to `state`, on the compute threads.
///
/// # Errors
/// Errors of reading the block, and of `add_run`.
pub async fn fold_runs<S: Send + 'static>(
    engine: &Engine,
    (block, ordinals): (Arc<Block>, Vec<u32>),
    budget: ByteBudget,
    mut state: S,
    add_run: impl Fn(&mut S, Labels, &RowColumns) -> Result<()> + Copy + Send + 'static,
) -> Result<S> {
    let stats = ScanStats::default();
    let round_trips = RoundTrips::default();
    let read = block.clone();
    let mut cursor = engine.pool.run(move || BlockCursor::new(read, &ordinals, &budget)).await??;
    let mut ranges = cursor.ranges_to_fetch()?;
    while !ranges.is_empty() {
        cursor.add_fetched(
            engine.block_cache.fetch_ranges(block.meta(), &ranges, &stats, &round_trips).await?.into(),
        );
        let decode = move || {
            loop {
                cursor.decode_next()?;
                let labels = cursor.next_stream().map(|(stream, _)| stream.labels.clone());
                let Some((labels, run)) = labels.zip(cursor.next_run()) else {
                    return Ok::<_, Error>((cursor, state, Vec::new()));
                };
                add_run(&mut state, labels, &run)?;
                let ranges = cursor.ranges_to_fetch()?;
                if !ranges.is_empty() {
                    return Ok((cursor, state, ranges));
                }
            }
        };
        (cursor, state, ranges) = engine.pool.run(decode).await??;
    }
    Ok(state)
}

/// Merges the rows of `run` that lie in `range` into `known`. Once they exceed `SERIES_BYTES_MAX`, `known`
/// becomes `None` and stays so.
fn add(known: &mut Option<RowColumns>, run: &RowColumns, range: TimeRange) {
    let Some(rows) = known else { return };
    // A slice would keep the whole page in memory.
    let added = RowColumns::from_rows(run.rows().filter(|row| range.contains(row.ts_ns)));
    if !added.is_empty() {
        let merged = if rows.is_empty() { added } else { page::merge(&[rows, &added]).0 };
        *known = (merged.held_bytes() <= SERIES_BYTES_MAX).then_some(merged);
    }
}
