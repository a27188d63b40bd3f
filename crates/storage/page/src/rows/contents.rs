//! Builds the reduced rows of a page ([`model::Reduction`]), for queries that aggregate and need only some
//! fields.
//!
//! A *content* is a body, with only the fields that the request needs, together with its metadata.
//! `ContentDictionary::new` finds the distinct contents once for the page. `reduce_run` returns a run's rows
//! with the position of each row's content.
//!
//! If the request has a time grid, rows with the same content in the same cell can be merged into one row
//! with a count: 1,000 lines with three distinct statuses become three rows. `count_runs` does that for runs
//! within one cell, and `count_cells` for runs that span several.

use super::bodies::BodyReader;
use super::byte_range;
use super::metadata_reader::MetadataReader;
use crate::bitmap::Bitmap;
use crate::line::{FieldTester, ProjectedLines};
use crate::value_ids::ValueIds;
use base::Result;
use bytes::Bytes;
use model::{NumberBodies, ReducedBodies, ReducedRows, Reduction, TimeGrid};
use std::ops::Range;
use std::sync::Arc;

/// Up to this many contents are counted with one pass over the rows each. These vectorized comparisons are faster than incrementing the
/// same few counters, where each increment must wait for the previous one.
const COMPARED_CONTENTS_MAX: usize = 8;

/// Distinct contents of the rows that a scan returns.
pub struct ContentDictionary {
    rows: ResultRows,
    grid: Option<TimeGrid>,
    /// Content of each returned row.
    ids: Arc<ValueIds>,
    bodies: ContentBodies,
    metadata: TextColumn,
    /// Number of runs that were renumbered; see [`ContentDictionary::renumber`].
    renumbered_runs: u32,
    /// For each content, the last renumbered run that contains it, and its position in that run.
    positions_in_run: Vec<(u32, u32)>,
    /// Number of rows of each content while runs are counted, otherwise 0.
    counts: Vec<u32>,
}

/// Rows of a page that a scan returns.
pub struct ResultRows {
    /// Positions of the rows, ascending; `None` if the scan returns all rows of the page.
    positions: Option<Vec<u32>>,
    count: usize,
}

/// A list of concatenated texts. It has no texts if `ends` is empty.
#[derive(Clone, Default)]
struct TextColumn {
    bytes: Bytes,
    ends: Arc<Vec<u32>>,
}

/// Body of each content.
#[derive(Clone)]
enum ContentBodies {
    Texts(TextColumn),
    Numbers(Arc<NumberBodies>),
}

impl ResultRows {
    /// Selects the rows of `candidates`, which are ascending ranges in a page with `row_count` rows. If `matching` is given, only its rows
    /// are selected.
    pub fn new<'r>(
        matching: Option<&Bitmap>,
        candidates: impl Iterator<Item = &'r Range<usize>> + Clone,
        row_count: usize,
    ) -> Self {
        let count = match matching {
            Some(matching) => matching.count(),
            None => candidates.clone().map(ExactSizeIterator::len).sum(),
        };
        let positions = || match matching {
            Some(matching) => matching.iter(0..row_count).map(|row| row as u32).collect(),
            None => candidates.flat_map(Clone::clone).map(|row| row as u32).collect(),
        };
        Self { positions: (count < row_count).then(positions), count }
    }

    /// Converts the range `rows` of the page to the corresponding range of returned rows.
    fn within(&self, rows: &Range<usize>) -> Range<usize> {
        let Some(positions) = &self.positions else { return rows.clone() };
        let count_before = |end: usize| positions.partition_point(|row| (*row as usize) < end);
        count_before(rows.start)..count_before(rows.end)
    }

    /// Time of the returned row `at`. `ts_ns` has the times of all rows of the page.
    fn time(&self, ts_ns: &[i64], at: usize) -> i64 {
        let row = match &self.positions {
            None => Some(at),
            Some(positions) => positions.get(at).map(|row| *row as usize),
        };
        row.and_then(|row| ts_ns.get(row)).copied().unwrap_or(0)
    }

    /// Values of the returned rows `range`, from a column with a value for each row of the page.
    fn select<T: Copy>(&self, column: &[T], range: &Range<usize>) -> Vec<T> {
        match &self.positions {
            None => column.get(range.clone()).unwrap_or(&[]).to_vec(),
            Some(positions) => {
                let rows = positions.get(range.clone()).unwrap_or(&[]).iter();
                rows.filter_map(|row| column.get(*row as usize)).copied().collect()
            }
        }
    }
}

impl TextColumn {
    fn get(&self, at: usize) -> &[u8] {
        self.bytes.get(byte_range(&self.ends, &(at..at + 1))).unwrap_or(&[])
    }

    /// Texts at `positions`.
    fn select(&self, positions: &[u32]) -> Self {
        let mut bytes = Vec::new();
        let mut ends = Vec::new();
        if !self.ends.is_empty() {
            for at in positions {
                bytes.extend_from_slice(self.get(*at as usize));
                ends.push(bytes.len() as u32);
            }
        }
        Self { bytes: bytes.into(), ends: Arc::new(ends) }
    }

    /// Texts in `range`. Shares their bytes.
    fn slice(&self, range: &Range<usize>) -> Self {
        let within = byte_range(&self.ends, range);
        let ends = self.ends.get(range.clone()).unwrap_or(&[]).iter();
        let ends = Arc::new(ends.map(|end| end - within.start as u32).collect());
        let bytes = if within.end <= self.bytes.len() { self.bytes.slice(within) } else { Bytes::new() };
        Self { bytes, ends }
    }
}

impl ContentBodies {
    /// Bodies at `positions`.
    fn select(&self, positions: &[u32]) -> Self {
        match self {
            Self::Texts(texts) => Self::Texts(texts.select(positions)),
            Self::Numbers(bodies) => Self::Numbers(Arc::new(bodies.select(positions))),
        }
    }

    /// Bodies in `range`.
    fn slice(&self, range: &Range<usize>) -> Self {
        match self {
            Self::Texts(texts) => Self::Texts(texts.slice(range)),
            Self::Numbers(bodies) => Self::Numbers(Arc::new(bodies.slice(range.clone()))),
        }
    }

    fn has_texts(&self) -> bool {
        matches!(self, Self::Texts(texts) if !texts.bytes.is_empty())
    }
}

impl ContentDictionary {
    /// Finds the distinct contents of `rows`. `bodies` and `metadata` are `None` if the request does not
    /// return them. Returns `None` if complete rows must be returned, because the request needs whole bodies
    /// or the fields cannot be taken from the columns.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn new(
        reduction: &Reduction,
        testers: &[FieldTester],
        rows: ResultRows,
        bodies: Option<&BodyReader<'_>>,
        metadata: Option<&mut MetadataReader>,
    ) -> Result<Option<Self>> {
        let (ids, bodies) = match (bodies, &reduction.fields) {
            (None, _) => {
                (Arc::new(ValueIds::all_equal(rows.count)), ContentBodies::Texts(TextColumn::default()))
            }
            (Some(_), None) => return Ok(None),
            (Some(bodies), Some(fields)) => {
                match bodies.project_fields(fields, testers, rows.positions.as_deref())? {
                    None => return Ok(None),
                    Some(ProjectedLines { ids, numbers: Some(numbers), .. }) => {
                        (ids, ContentBodies::Numbers(numbers))
                    }
                    Some(ProjectedLines { ids, bytes, ends, .. }) => {
                        (ids, ContentBodies::Texts(TextColumn { bytes, ends }))
                    }
                }
            }
        };
        let mut contents = Self {
            rows,
            grid: reduction.grid,
            ids,
            bodies,
            metadata: TextColumn::default(),
            renumbered_runs: 0,
            positions_in_run: Vec::new(),
            counts: Vec::new(),
        };
        if let Some(metadata) = metadata {
            contents.add_metadata(metadata);
        }
        let count = contents.ids.firsts.len();
        if let ContentBodies::Texts(texts) = &mut contents.bodies
            && texts.ends.is_empty()
        {
            texts.ends = Arc::new(vec![0; count]);
        }
        Ok(Some(contents))
    }

    /// Distinguishes contents by their metadata as well.
    fn add_metadata(&mut self, metadata: &mut MetadataReader) {
        let distinct_sets = metadata.distinct_sets();
        let sets = self.rows.select(metadata.row_numbers(), &(0..self.rows.count));
        let set_id = |number: &u32| distinct_sets.ids.get(*number as usize).copied().unwrap_or(0);
        let set_ids: Vec<u32> = sets.iter().map(set_id).collect();
        let metadata_ids = ValueIds::from_keys(set_ids.into_iter(), distinct_sets.firsts.len());
        let ids = ValueIds::clone(&self.ids).combine(metadata_ids);
        let value = |column: &[u32], row: &u32| column.get(*row as usize).map_or(0, |value| *value as usize);
        if ids.firsts.len() > self.ids.firsts.len() {
            let body_positions = ids.firsts.iter().map(|first| value(&self.ids.ids, first) as u32);
            self.bodies = self.bodies.select(&body_positions.collect::<Vec<_>>());
        }
        let mut bytes = Vec::new();
        let mut ends = Vec::new();
        for first in &ids.firsts {
            bytes.extend_from_slice(metadata.canonical_bytes(value(&sets, first)));
            ends.push(bytes.len() as u32);
        }
        if !bytes.is_empty() {
            self.metadata = TextColumn { bytes: bytes.into(), ends: Arc::new(ends) };
        }
        self.ids = Arc::new(ids);
    }

    /// Whether rows may share contents.
    fn is_shared(&self) -> bool {
        !self.ids.is_all_different()
    }

    /// Returns the reduced rows of the run that occupies `rows` of the page. `ts_ns` has the times of all rows of the page.
    pub fn reduce_run(&mut self, rows: &Range<usize>, ts_ns: &[i64]) -> ReducedRows {
        let range = self.rows.within(rows);
        if range.is_empty() {
            return ReducedRows::default();
        }
        if self.is_shared()
            && let Some(cell_ns) = self.cell_ns(&range, ts_ns)
        {
            return self.count_runs(std::iter::once(rows), cell_ns);
        }
        let run_ts_ns = self.rows.select(ts_ns, &range);
        if !self.is_shared() {
            return reduced_rows(run_ts_ns, self.bodies.slice(&range), self.metadata.slice(&range));
        }
        if matches!(self.bodies, ContentBodies::Numbers(_)) && self.metadata.ends.is_empty() {
            // A number takes hardly more memory than a reference to it, so numbers are copied instead of shared.
            return self.select(run_ts_ns, self.ids.ids.get(range).unwrap_or(&[]));
        }
        // A run with at least as many rows as the page has contents returns all contents. A shorter run
        // returns only its own.
        if self.ids.firsts.len() <= run_ts_ns.len() {
            let contents = Some(self.ids.ids.get(range).unwrap_or(&[]).to_vec());
            let rows = reduced_rows(run_ts_ns, self.bodies.clone(), self.metadata.clone());
            return ReducedRows { contents, ..rows };
        }
        let (contents, ids) = self.renumber(&range);
        ReducedRows { contents: Some(contents), ..self.select(run_ts_ns, &ids) }
    }

    /// Returns one row with a count for each content in `runs`, which are ranges of the page's rows. All these rows must be in the grid
    /// cell that contains `ts_ns`.
    pub fn count_runs<'r>(
        &mut self,
        runs: impl Iterator<Item = &'r Range<usize>>,
        ts_ns: i64,
    ) -> ReducedRows {
        let runs: Vec<&Range<usize>> = runs.collect();
        let mut ids: Vec<u32> = Vec::new();
        self.counts.resize(self.ids.firsts.len(), 0);
        // If most contents occur anyway, it is cheaper to find them in `counts` afterwards.
        let rows: usize = runs.iter().map(|run| run.len()).sum();
        let has_most_contents = rows >= self.counts.len() || self.counts.len() == 1;
        for run in runs {
            let run_ids = self.ids.ids.get(self.rows.within(run)).unwrap_or(&[]);
            if let [only] = self.counts.as_mut_slice() {
                *only += run_ids.len() as u32;
                continue;
            }
            if has_most_contents && self.counts.len() <= COMPARED_CONTENTS_MAX {
                for (content, count) in (0u32..).zip(&mut self.counts) {
                    *count += run_ids.iter().map(|id| u32::from(*id == content)).sum::<u32>();
                }
                continue;
            }
            for id in run_ids {
                let Some(count) = self.counts.get_mut(*id as usize) else { continue };
                if *count == 0 && !has_most_contents {
                    ids.push(*id);
                }
                *count += 1;
            }
        }
        if has_most_contents {
            ids.extend((0..).zip(&self.counts).filter(|(_, count)| **count > 0).map(|(id, _)| id));
        }
        let mut take_count = |id: &u32| self.counts.get_mut(*id as usize).map(std::mem::take);
        let counts = ids.iter().filter_map(&mut take_count).collect();
        // Each content occurs once here, but other pages may have the same texts. Setting `contents` tells the consumer to memoize its
        // results for these texts.
        let may_recur = self.is_shared() && self.bodies.has_texts();
        let contents = may_recur.then(|| (0..ids.len() as u32).collect());
        ReducedRows { contents, counts: Some(counts), ..self.select(vec![ts_ns; ids.len()], &ids) }
    }

    /// Returns one row with a count for each combination of content and grid cell that occurs in `runs`. `ts_ns` has the times of all rows
    /// of the page. Returns `None` if there are too many combinations for merging to pay off.
    pub fn count_cells<'r>(
        &self,
        runs: impl Iterator<Item = &'r Range<usize>>,
        ts_ns: &[i64],
    ) -> Option<ReducedRows> {
        let grid = self.grid.filter(|_| self.is_shared())?;
        let runs: Vec<Range<usize>> =
            runs.map(|run| self.rows.within(run)).filter(|run| !run.is_empty()).collect();
        let first_end_ns = grid.cell_end_ns(runs.iter().map(|run| self.rows.time(ts_ns, run.start)).min()?);
        let last_ns = runs.iter().map(|run| self.rows.time(ts_ns, run.end - 1)).max()?;
        let cell_of = |ts_ns: i64| {
            ts_ns.max(first_end_ns).abs_diff(first_end_ns).div_ceil(grid.width_ns.unsigned_abs())
        };
        let cell_count = usize::try_from(cell_of(last_ns)).ok()?.checked_add(1)?;
        let content_count = self.ids.firsts.len();
        let row_count: usize = runs.iter().map(ExactSizeIterator::len).sum();
        // One counter for each cell and content, unless that is more counters than rows.
        let mut counts = vec![0u32; cell_count.checked_mul(content_count).filter(|size| *size <= row_count)?];
        // Each cell is represented by the time of one of its rows, because the cell's edges may lie outside the requested range.
        let mut cells_ns = vec![0; cell_count];
        for run in runs {
            let mut cell_start = 0;
            let mut cell_end_ns = None;
            for (at, id) in run.clone().zip(self.ids.ids.get(run)?) {
                let row_ns = self.rows.time(ts_ns, at);
                if cell_end_ns.is_none_or(|end_ns| row_ns > end_ns) {
                    let cell = cell_of(row_ns) as usize;
                    *cells_ns.get_mut(cell)? = row_ns;
                    cell_start = cell * content_count;
                    cell_end_ns = Some(
                        first_end_ns
                            .saturating_add_unsigned((cell as u64).saturating_mul(grid.width_ns as u64)),
                    );
                }
                *counts.get_mut(cell_start + *id as usize)? += 1;
            }
        }
        let mut times_ns = Vec::new();
        let mut contents = Vec::new();
        for (cell_ns, counts) in cells_ns.into_iter().zip(counts.chunks(content_count)) {
            contents.extend((0..).zip(counts).filter(|(_, count)| **count > 0).map(|(id, _)| id));
            times_ns.resize(contents.len(), cell_ns);
        }
        counts.retain(|count| *count > 0);
        let rows = reduced_rows(times_ns, self.bodies.clone(), self.metadata.clone());
        Some(ReducedRows { contents: Some(contents), counts: Some(counts), ..rows })
    }

    /// Returns the time of the first row in `range`, a range of returned rows, if all these rows lie in one
    /// cell of the grid.
    fn cell_ns(&self, range: &Range<usize>, ts_ns: &[i64]) -> Option<i64> {
        let first = self.rows.time(ts_ns, range.start);
        let last = self.rows.time(ts_ns, range.end - 1);
        self.grid.filter(|grid| grid.is_one_cell(first, last)).map(|_| first)
    }

    /// Rows with the given times and the contents `ids`.
    fn select(&self, ts_ns: Vec<i64>, ids: &[u32]) -> ReducedRows {
        reduced_rows(ts_ns, self.bodies.select(ids), self.metadata.select(ids))
    }

    /// Renumbers the contents of the returned rows `range`, so that a short run need not return all contents
    /// of the page. Returns the new position of each row's content, and the old position of each content.
    fn renumber(&mut self, range: &Range<usize>) -> (Vec<u32>, Vec<u32>) {
        self.renumbered_runs += 1;
        self.positions_in_run.resize(self.ids.firsts.len(), (0, 0));
        let ids = self.ids.ids.get(range.clone()).unwrap_or(&[]);
        let mut contents = Vec::with_capacity(ids.len());
        let mut old_ids = Vec::new();
        for id in ids {
            let Some(position) = self.positions_in_run.get_mut(*id as usize) else { continue };
            if position.0 != self.renumbered_runs {
                *position = (self.renumbered_runs, old_ids.len() as u32);
                old_ids.push(*id);
            }
            contents.push(position.1);
        }
        (contents, old_ids)
    }
}

/// Builds reduced rows in which each row has its own content.
fn reduced_rows(ts_ns: Vec<i64>, bodies: ContentBodies, metadata: TextColumn) -> ReducedRows {
    let bodies = match bodies {
        ContentBodies::Texts(TextColumn { bytes, ends }) => {
            ReducedBodies::Texts { bytes, ends: Arc::unwrap_or_clone(ends) }
        }
        ContentBodies::Numbers(bodies) => ReducedBodies::Numbers(bodies),
    };
    let metadata_ends = Arc::unwrap_or_clone(metadata.ends);
    ReducedRows { ts_ns, bodies, metadata: metadata.bytes, metadata_ends, contents: None, counts: None }
}

#[cfg(test)]
mod tests;
