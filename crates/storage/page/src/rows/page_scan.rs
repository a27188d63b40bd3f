//! State of scanning one page: the rows that may match, and their times and metadata.

use super::metadata_reader::MetadataReader;
use super::{TIMES_TAG, times};
use crate::bitmap::Bitmap;
use crate::cached_page::CacheKey;
use crate::codec::{self, Codec};
use crate::condition::Condition;
use crate::sample;
use crate::scan_request::ScanRequest;
use crate::section::PageBody;
use crate::time_search::rows_in_range;
use base::Result;
use model::{Direction, RunStats, TimeGrid, TimeRange};
use std::ops::Range;
use std::sync::Arc;

/// Properties of a run that are known before its page is read.
#[derive(Clone, Copy, Debug)]
pub struct RunSummary {
    /// Statistics of all rows of the run.
    pub stats: RunStats,
    /// Runs with the same number may be merged when rows are counted in a time grid, because their streams have the same needed
    /// labels ([`model::Reduction::grid`]).
    pub merge_group: u32,
}

/// Runs of a page that are scanned.
#[derive(Clone, Copy, Debug)]
pub struct RunSelection<'r> {
    /// Row count for each run in the page.
    pub run_rows: &'r [u32],
    /// Positions of the selected runs, ascending.
    pub positions: &'r [u32],
    /// Summary of each selected run, or empty.
    pub summaries: &'r [RunSummary],
}

pub struct SelectedRun<'r> {
    /// Position in the page.
    pub position: u32,
    /// Rows in the page.
    pub rows: Range<usize>,
    pub summary: Option<&'r RunSummary>,
}

impl<'r> RunSelection<'r> {
    /// Number of rows of the page.
    pub fn row_count(&self) -> usize {
        self.run_rows.iter().map(|rows| *rows as usize).sum()
    }

    fn contains(&self, run: usize) -> bool {
        u32::try_from(run).is_ok_and(|run| self.positions.binary_search(&run).is_ok())
    }

    /// The selected runs.
    pub fn iter(&self) -> impl Iterator<Item = SelectedRun<'r>> + use<'r> {
        let mut start = 0;
        let summaries = self.summaries;
        let mut selected = self.positions.iter().enumerate().peekable();
        (0u32..).zip(self.run_rows).filter_map(move |(position, rows)| {
            let rows = start..start + *rows as usize;
            start = rows.end;
            let (at, _) = selected.next_if(|(_, selected)| **selected == position)?;
            Some(SelectedRun { position, rows, summary: summaries.get(at) })
        })
    }
}

/// A selected run with rows in the request's time range.
#[derive(Clone, Debug)]
pub struct CandidateRun {
    /// Position in the page.
    pub position: u32,
    /// Rows in the page that are in the time range.
    pub rows: Range<usize>,
    /// Bytes of the bodies and metadata of these rows, if known.
    pub bytes: Option<u64>,
    /// Cell of the time grid that contains all rows, if that is known without reading times.
    pub cell: Option<GridCell>,
    /// See [`RunSummary::merge_group`]. `None` if the run is merged with no other.
    pub merge_group: Option<u32>,
}

/// Cell of a time grid that contains all rows of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GridCell {
    /// Last nanosecond of the cell.
    pub end_ns: i64,
    /// Time that may replace the times of all rows.
    pub ts_ns: i64,
}

impl RunSummary {
    /// The cell of `grid` that contains all rows of the run.
    fn cell(&self, grid: TimeGrid) -> Option<GridCell> {
        let RunStats { min_ns, max_ns, .. } = self.stats;
        let cell = GridCell { end_ns: grid.cell_end_ns(min_ns), ts_ns: min_ns };
        grid.is_one_cell(min_ns, max_ns).then_some(cell)
    }
}

/// A page that is scanned. Columns are decoded as far as the request needs them.
pub struct PageScan {
    /// Number of rows of the page.
    pub row_count: usize,
    /// Time of each row, or empty as long as times were not needed. Rows of other runs may have the time 0.
    pub ts_ns: Arc<Vec<i64>>,
    pub metadata: Option<MetadataReader>,
    /// Selected runs with rows in the time range.
    pub candidates: Vec<CandidateRun>,
}

impl PageScan {
    /// Finds the rows in the request's time range, and opens their metadata. `None` if there are no such rows. Reads times only
    /// if the request depends on them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(body: &PageBody<'_>, runs: &RunSelection<'_>, request: &ScanRequest) -> Result<Option<Self>> {
        let row_count = runs.row_count();
        let is_on_times = |condition: &Condition| matches!(condition, Condition::Times(_));
        let mut ts_ns = Arc::default();
        if request.range != TimeRange::ALL || request.conditions().iter().any(is_on_times) {
            ts_ns = read_times(body, runs.run_rows, |run| runs.contains(run))?;
        }
        let grid = request.reduction().and_then(|reduction| reduction.grid);
        let mut candidates = Vec::new();
        for run in runs.iter() {
            let rows = rows_in_range(&ts_ns, run.rows.clone(), request.range);
            let is_complete = rows.len() == run.rows.len();
            let bytes = run.summary.filter(|_| is_complete).map(|summary| summary.stats.bytes);
            let is_covered =
                |RunSummary { stats, .. }: &&RunSummary| request.range.covers(stats.min_ns, stats.max_ns);
            let cell =
                run.summary.filter(is_covered).zip(grid).and_then(|(summary, grid)| summary.cell(grid));
            if !rows.is_empty() {
                let merge_group = run.summary.zip(grid).map(|(summary, _)| summary.merge_group);
                candidates.push(CandidateRun { position: run.position, rows, bytes, cell, merge_group });
            }
        }
        if candidates.is_empty() {
            return Ok(None);
        }
        let metadata =
            if request.reads_metadata() { MetadataReader::open(body, row_count, request)? } else { None };
        Ok(Some(Self { row_count, ts_ns, metadata, candidates }))
    }

    /// Reads the times of the candidate runs for which `is_needed` returns true. Does nothing if times were already read.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_times(
        &mut self,
        body: &PageBody<'_>,
        runs: &RunSelection<'_>,
        is_needed: impl Fn(&CandidateRun) -> bool,
    ) -> Result<()> {
        let needed = self.candidates.iter().filter(|candidate| is_needed(candidate));
        let positions: Vec<u32> = needed.map(|candidate| candidate.position).collect();
        if self.ts_ns.is_empty() && !positions.is_empty() {
            let needed = RunSelection { positions: &positions, summaries: &[], ..*runs };
            self.ts_ns = read_times(body, runs.run_rows, |run| needed.contains(run))?;
        }
        Ok(())
    }

    /// Applies the row limit to each run. `matching` holds the rows that match the conditions, or is `None` if there are no conditions.
    pub fn limit_runs(&mut self, matching: Option<&mut Bitmap>, request: &ScanRequest) {
        let Some(matching) = matching else {
            for CandidateRun { rows, .. } in &mut self.candidates {
                let limited = request.limit_rows(rows.len());
                *rows = rows.start + limited.start..rows.start + limited.end;
            }
            return;
        };
        if request.row_limit().is_none() {
            return;
        }
        for CandidateRun { rows, .. } in &mut self.candidates {
            let limited = request.limit_rows(matching.iter(rows.clone()).count());
            let mut limited_rows = matching.iter(rows.clone()).skip(limited.start).take(limited.len());
            let first = limited_rows.next();
            let last = limited_rows.last();
            *rows = first.map_or(rows.start..rows.start, |first| first..last.unwrap_or(first) + 1);
        }
        self.retain_candidates(matching);
    }

    /// Applies the row limit to the whole page, after [`PageScan::limit_runs`]. The times of all candidates
    /// must have been read. Rows that tie with the last row within the limit are all kept, because the order
    /// of streams is not known here.
    pub fn limit_page(&mut self, matching: Option<&mut Bitmap>, request: &ScanRequest) {
        let Some((direction, limit)) = request.row_limit() else { return };
        // Keys are greater for rows that come earlier in the read direction. `!` reverses the order without
        // overflow.
        let key = |ts_ns: &i64| if direction == Direction::Backward { *ts_ns } else { !*ts_ns };
        let mut keys: Vec<i64> = Vec::with_capacity(self.candidate_count());
        for CandidateRun { rows, .. } in &self.candidates {
            match &matching {
                None => keys.extend(self.ts_ns.get(rows.clone()).unwrap_or(&[]).iter().map(key)),
                Some(matching) => {
                    let ts_ns = matching.iter(rows.clone()).filter_map(|row| self.ts_ns.get(row));
                    keys.extend(ts_ns.map(key));
                }
            }
        }
        if limit == 0 || keys.len() <= limit {
            return;
        }
        let last_within_limit = keys.len() - limit;
        let (_, last_key, _) = keys.select_nth_unstable(last_within_limit);
        let last_key = *last_key;
        for CandidateRun { rows, .. } in &mut self.candidates {
            let ts_ns = self.ts_ns.get(rows.clone()).unwrap_or(&[]);
            *rows = match direction {
                Direction::Backward => {
                    rows.start + ts_ns.partition_point(|ts_ns| key(ts_ns) < last_key)..rows.end
                }
                Direction::Forward => {
                    rows.start..rows.start + ts_ns.partition_point(|ts_ns| key(ts_ns) >= last_key)
                }
            };
        }
        self.candidates.retain(|candidate| !candidate.rows.is_empty());
        if let Some(matching) = matching {
            self.retain_candidates(matching);
        }
    }

    /// Removes from `matching` the rows that are in no candidate run.
    fn retain_candidates(&self, matching: &mut Bitmap) {
        matching.intersect_with(&self.candidate_rows());
    }

    /// Rows of all candidate runs.
    pub fn candidate_rows(&self) -> Bitmap {
        let mut rows = Bitmap::new(self.row_count);
        self.candidates.iter().for_each(|candidate| rows.insert_range(candidate.rows.clone()));
        rows
    }

    /// Rows of all candidate runs that `request` does not hide.
    pub fn visible_rows(&self, request: &ScanRequest) -> Bitmap {
        let mut rows = self.candidate_rows();
        if let Some(hidden) = request.hidden_rows() {
            rows.subtract(hidden.rows());
        }
        rows
    }

    /// Number of rows of all candidate runs.
    pub fn candidate_count(&self) -> usize {
        self.candidates.iter().map(|candidate| candidate.rows.len()).sum()
    }

    /// Number of rows that are returned. `matching` has those that match the conditions; `None` if there are no conditions.
    pub fn result_count(&self, matching: Option<&Bitmap>) -> usize {
        matching.map_or_else(|| self.candidate_count(), Bitmap::count)
    }
}

/// Times of all rows. Rows of runs for which `is_needed` returns false may get the time 0.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_times(
    body: &PageBody<'_>,
    run_rows: &[u32],
    is_needed: impl Fn(usize) -> bool,
) -> Result<Arc<Vec<i64>>> {
    if let Some(cached) = body.get_cached(&CacheKey::Times) {
        return Ok(cached);
    }
    let needed_rows = run_rows.iter().enumerate().filter(|(run, _)| is_needed(*run));
    let needed_rows: u64 = needed_rows.map(|(_, rows)| u64::from(*rows)).sum();
    let all_rows: u64 = run_rows.iter().map(|rows| u64::from(*rows)).sum();
    // If at least half of the rows are needed, decoding the rest costs little, and the complete column can be cached.
    if body.cache.is_some() && needed_rows * 2 >= all_rows {
        body.get_or_decode(CacheKey::Times, || decode_times(body, run_rows, |_| true))
    } else {
        decode_times(body, run_rows, is_needed).map(Arc::new)
    }
}

/// Whether times are stored as in a page of samples.
pub fn has_clocks(body: &PageBody<'_>) -> bool {
    body.sections
        .iter()
        .any(|section| section.tag == TIMES_TAG && !matches!(section.codec, Codec::Pco | Codec::Rises))
}

fn decode_times(
    body: &PageBody<'_>,
    run_rows: &[u32],
    is_needed: impl Fn(usize) -> bool,
) -> Result<Vec<i64>> {
    let (section, stored) = body.required(TIMES_TAG)?;
    if !has_clocks(body) {
        return times::decode(stored, section.codec, run_rows, is_needed);
    }
    let mut raw = Vec::new();
    codec::decompress(section.codec, stored, section.raw_len as usize, &mut raw)?;
    sample::decode_times(&raw, body, run_rows, is_needed)
}
