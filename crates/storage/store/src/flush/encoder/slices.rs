//! Rows of a frozen head in the order of a block with time slices.

use crate::block::SlicePlanner;
use crate::head::Run;
use model::{RowColumns, RowRef, Stream, TimeRange};
use std::collections::VecDeque;
use std::sync::Arc;

/// Returns the rows of each time slice, stream by stream.
pub struct HeadSlices {
    slices: Vec<TimeRange>,
    /// Remaining pieces, by slice and stream.
    pieces: VecDeque<SlicePiece>,
}

/// The runs of one stream that have rows in one slice, in the order of their arrival.
struct SlicePiece {
    slice: usize,
    stream: Arc<Stream>,
    runs: Vec<Arc<Run>>,
}

/// Rows of one stream in one slice.
pub struct SliceRows {
    pub stream: Arc<Stream>,
    /// At least one row, sorted by time.
    pub rows: RowColumns,
    /// Number of duplicate rows that were dropped.
    pub duplicates: u64,
    /// Whether no further stream has rows in the slice.
    pub ends_slice: bool,
}

/// Returns the position of the slice that contains `ts_ns`. The first slice begins at `i64::MIN`.
fn slice_of(slices: &[TimeRange], ts_ns: i64) -> usize {
    slices.partition_point(|slice| slice.start_ns <= ts_ns).saturating_sub(1)
}

impl HeadSlices {
    /// Divides the runs of `streams`, which are in the order of a block.
    ///
    /// A run is assigned to slices by the times of its rows, not by its time range, because a single long
    /// span makes a run reach far back.
    pub fn new(streams: &[(Arc<Stream>, Vec<Arc<Run>>)]) -> Self {
        let times = |run: &Run| run.rows_and_metadata().0.ts_ns;
        let mut planner = SlicePlanner::default();
        for (number, (_, runs)) in (0..).zip(streams) {
            runs.iter().for_each(|run| planner.add_rows(number, &run.stats, &times(run)));
        }
        let slices = planner.slices(0);
        let mut by_slice: Vec<Vec<SlicePiece>> = slices.iter().map(|_| Vec::new()).collect();
        for (stream, run) in
            streams.iter().flat_map(|(stream, runs)| runs.iter().map(move |run| (stream, run)))
        {
            let mut positions: Vec<usize> =
                times(run).iter().map(|ts_ns| slice_of(&slices, *ts_ns)).collect();
            positions.sort_unstable();
            positions.dedup();
            for slice in positions {
                let pieces = &mut by_slice[slice];
                match pieces.last_mut().filter(|last| Arc::ptr_eq(&last.stream, stream)) {
                    Some(last) => last.runs.push(run.clone()),
                    None => {
                        pieces.push(SlicePiece { slice, stream: stream.clone(), runs: vec![run.clone()] });
                    }
                }
            }
        }
        Self { slices, pieces: by_slice.into_iter().flatten().collect() }
    }

    /// Returns the rows of the next stream or slice.
    pub fn next_rows(&mut self) -> Option<SliceRows> {
        let SlicePiece { slice, stream, runs } = self.pieces.pop_front()?;
        let runs: Vec<_> = runs.iter().map(|run| run.rows_and_metadata()).collect();
        let range = self.slices[slice];
        let is_last = slice + 1 == self.slices.len();
        // Ranges exclude their end, so the last slice must include `i64::MAX` explicitly.
        let is_inside = |ts_ns: i64| range.contains(ts_ns) || is_last && ts_ns == i64::MAX;
        let mut rows = Vec::new();
        for (run, sets) in &runs {
            let inside = run.ts_ns.iter().enumerate().filter(|(_, ts_ns)| is_inside(**ts_ns));
            rows.extend(inside.map(|(at, _)| RowRef { metadata: sets.row(at), ..run.row(at) }));
        }
        let (rows, duplicates) = page::sort_rows(rows);
        let ends_slice = self.pieces.front().is_none_or(|next| next.slice != slice);
        Some(SliceRows { stream, rows, duplicates, ends_slice })
    }
}
