//! The decoded COUNTS section of a page: its row counts by run, time cell and level.
//!
//! The counts of each run are kept cumulative, so that the rows in any range of cells take one subtraction.
//! Cells with 3, 1 and 5 rows are stored as 3, 4 and 9, and the last two hold 9 - 3 = 6 rows.

use super::{LEVELS_MAX, MINUTE_NS, NAMES_MAX, WIDTHS};
use crate::hidden_rows::HiddenRows;
use base::{Error, Result};
use model::varint;
use std::ops::Range;

/// Maximum number of cells of a merged table, counting every cell between the first and the last of each
/// merge group, even empty ones.
const MERGED_CELLS_MAX: usize = 1 << 14;

/// Row counts of a page by run, time cell and level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CountTable {
    /// Distinct metadata names of the page, ascending.
    pub(super) names: Vec<String>,
    /// Distinct levels.
    pub(super) levels: Vec<String>,
    /// Width of a cell.
    pub(super) width_ns: i64,
    /// End of each run in `cells`.
    run_ends: Vec<u32>,
    /// Numbers of the cells with rows, ascending within a run. Cell `n` has the times after `n · width_ns` and up to
    /// `(n + 1) · width_ns`.
    cells: Vec<i64>,
    /// Cumulative row counts. For each cell, these are the run's rows up to the end of the cell: first the rows without a level, then the
    /// rows of each level.
    sums: Vec<u32>,
    /// Cumulative counts of each cell, over all levels.
    totals: Vec<u32>,
}

/// Cells of one run, oldest first.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunCells<'a> {
    /// Numbers of the cells, ascending.
    pub numbers: &'a [i64],
    sums: &'a [u32],
    totals: &'a [u32],
    stride: usize,
}

fn corrupt(what: &str) -> Error {
    Error::corrupt(format!("counts: {what}"))
}

impl CountTable {
    /// Decodes the raw section of a page. `run_rows` has the number of rows of each run.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`], also if the counts do not add up to the rows of the runs.
    pub fn read(mut raw: &[u8], run_rows: &[u32]) -> Result<Self> {
        let input = &mut raw;
        let names = take_texts(input, NAMES_MAX)?;
        let levels = take_texts(input, LEVELS_MAX)?;
        let minutes = take(input)?;
        let width = WIDTHS.iter().find(|width| width.unsigned_abs() == minutes);
        let width_ns = MINUTE_NS * width.ok_or_else(|| corrupt("unknown width of cells"))?;
        if !names.is_sorted_by(|a, b| a < b) {
            return Err(corrupt("names not ascending"));
        }
        let mut table = Self::empty(names, levels, width_ns);
        table.take_cells(input, run_rows)?;
        table.take_counts(input)?;
        if !input.is_empty() || !table.has_run_rows(run_rows) {
            return Err(corrupt("do not add up to the rows of the page"));
        }
        Ok(table)
    }

    /// Builds a table from `runs`. Each run yields its cells in ascending order, as a cell number and row counts: first the rows without a
    /// level, then the rows for each of `levels`.
    pub(crate) fn of_cells<'c>(
        names: &[String],
        levels: &[String],
        width_ns: i64,
        runs: impl Iterator<Item = impl Iterator<Item = (i64, &'c [u32])>>,
    ) -> Self {
        let mut table = Self::empty(names.to_vec(), levels.to_vec(), width_ns);
        let mut sums = vec![0u32; table.stride()];
        for cells in runs {
            sums.fill(0);
            for (number, rows) in cells {
                sums.iter_mut().zip(rows).for_each(|(sum, rows)| *sum = sum.saturating_add(*rows));
                table.cells.push(number);
                table.sums.extend_from_slice(&sums);
                table.totals.push(sums.iter().fold(0, |total, sum| sum.saturating_add(total)));
            }
            table.run_ends.push(table.cells.len() as u32);
        }
        table
    }

    fn empty(names: Vec<String>, levels: Vec<String>, width_ns: i64) -> Self {
        Self {
            names,
            levels,
            width_ns,
            run_ends: Vec::new(),
            cells: Vec::new(),
            sums: Vec::new(),
            totals: Vec::new(),
        }
    }

    /// Number of rows of the run at the position `run`.
    pub fn rows_of(&self, run: u32) -> u64 {
        self.cells_of(run as usize).totals.last().map_or(0, |total| u64::from(*total))
    }

    /// Reads the cell numbers of each run: their count, the first number as a difference from the previous
    /// run's first, and then the number of empty cells before each further one.
    fn take_cells(&mut self, input: &mut &[u8], run_rows: &[u32]) -> Result<()> {
        let mut last_first = 0i64;
        for rows in run_rows {
            let count = take(input)?;
            if count == 0 || count > u64::from(*rows) {
                return Err(corrupt("wrong number of cells"));
            }
            let mut cell = last_first.wrapping_add(varint::unzigzag(take(input)?));
            last_first = cell;
            self.cells.push(cell);
            for _ in 1..count {
                let gap = i64::try_from(take(input)?).ok().and_then(|gap| gap.checked_add(1));
                cell = gap.and_then(|gap| cell.checked_add(gap)).ok_or_else(|| corrupt("wrong cell"))?;
                self.cells.push(cell);
            }
            self.run_ends.push(self.cells.len() as u32);
        }
        Ok(())
    }

    /// Reads the counts, and makes those of each run cumulative.
    fn take_counts(&mut self, input: &mut &[u8]) -> Result<()> {
        let stride = self.stride();
        (self.sums, self.totals) = (vec![0; stride * self.cells.len()], vec![0; self.cells.len()]);
        let too_many = || corrupt("more rows than a run may have");
        for level in 0..stride {
            for run in 0..self.run_ends.len() as u32 {
                let cells = self.cell_range(run);
                // Most runs lack most levels, so skip a row of zero counts at once. Each zero takes one byte.
                if let Some((counts, rest)) = input.split_at_checked(cells.len())
                    && counts.iter().fold(0, |bits, byte| bits | byte) == 0
                {
                    *input = rest;
                    continue;
                }
                let mut sum = 0u32;
                for cell in cells {
                    sum = u32::try_from(take(input)?.saturating_add(sum.into())).map_err(|_| too_many())?;
                    self.sums[cell * stride + level] = sum;
                    self.totals[cell] = self.totals[cell].checked_add(sum).ok_or_else(too_many)?;
                }
            }
        }
        Ok(())
    }

    fn has_run_rows(&self, run_rows: &[u32]) -> bool {
        let count_rows = |run| {
            let cells = self.cells_of(run);
            cells.rows(0..cells.numbers.len()).map(u64::from).sum::<u64>()
        };
        run_rows.iter().enumerate().all(|(run, rows)| u64::from(*rows) == count_rows(run))
    }

    /// Merges the runs of each merge group into one run of a new table. `groups` has the merge group of each run, less than
    /// `group_count`. Returns `None` if the runs of a group are so far apart that the table would be large.
    pub fn merge_runs(&self, groups: &[u32], group_count: usize) -> Option<Self> {
        // First cell of each group, and the end of its last cell.
        let mut spans = vec![(i64::MAX, i64::MIN); group_count];
        for (run, group) in groups.iter().enumerate() {
            let numbers = self.cells_of(run).numbers;
            let span = spans.get_mut(*group as usize)?;
            *span = (span.0.min(*numbers.first()?), span.1.max(numbers.last()?.checked_add(1)?));
        }
        let mut ends = Vec::with_capacity(group_count);
        let mut cell_count = 0usize;
        for (first, end) in &spans {
            cell_count += usize::try_from(end.checked_sub(*first)?).ok()?;
            ends.push(cell_count);
        }
        if cell_count > MERGED_CELLS_MAX {
            return None;
        }
        let rows = self.sum_groups(groups, &spans, &ends)?;
        let stride = self.stride();
        let by_cell = |(first, end): &(i64, i64), end_position: &usize| {
            let own = &rows[(end_position - (end - first) as usize) * stride..end_position * stride];
            (*first..*end).zip(own.chunks_exact(stride)).filter(|(_, rows)| rows.iter().any(|rows| *rows > 0))
        };
        let groups = spans.iter().zip(&ends).map(|(span, end)| by_cell(span, end));
        Some(Self::of_cells(&self.names, &self.levels, self.width_ns, groups))
    }

    /// Sums the rows of each group by cell and level, for every cell from the group's first to its last. `spans` has each group's range of
    /// cell numbers, and `ends` the cell position at which each group ends in the result.
    fn sum_groups(&self, groups: &[u32], spans: &[(i64, i64)], ends: &[usize]) -> Option<Vec<u32>> {
        let stride = self.stride();
        let mut rows = vec![0u32; ends.last().copied().unwrap_or(0) * stride];
        for (run, group) in groups.iter().enumerate() {
            let (_, end_number) = spans.get(*group as usize)?;
            let end = ends.get(*group as usize)?;
            let cells = self.cells_of(run);
            let mut last = None::<&[u32]>;
            for (number, cumulative) in cells.numbers.iter().zip(cells.sums.chunks_exact(stride)) {
                let position = end.checked_sub(usize::try_from(end_number - number).ok()?)?;
                let sums = rows.get_mut(position * stride..(position + 1) * stride)?;
                for (level, (sum, cumulative)) in sums.iter_mut().zip(cumulative).enumerate() {
                    let last = last.and_then(|last| last.get(level)).copied().unwrap_or(0);
                    *sum = sum.saturating_add(cumulative.saturating_sub(last));
                }
                last = Some(cumulative);
            }
        }
        Some(rows)
    }

    /// Returns a copy of the table with the `hidden` rows subtracted. Returns `None` if a hidden row is missing from the counts, which
    /// means that the table is wrong.
    pub fn without(&self, hidden: &HiddenRows) -> Option<Self> {
        let mut table = self.clone();
        let stride = self.stride();
        for (cell, rows) in hidden.cells() {
            let cells = self.cell_range(cell.run);
            let number = cell.minute.div_euclid(self.width_ns / MINUTE_NS);
            let first = cells.start + self.cells.get(cells.clone())?.binary_search(&number).ok()?;
            let level = match &cell.level {
                Some(level) => 1 + self.levels.iter().position(|known| known == level)?,
                None => 0,
            };
            // The counts are cumulative.
            for at in first..cells.end {
                let sum = table.sums.get_mut(at * stride + level)?;
                let total = table.totals.get_mut(at)?;
                (*sum, *total) = (sum.checked_sub(rows)?, total.checked_sub(rows)?);
            }
        }
        for run in (0..self.run_ends.len() as u32).filter(|run| hidden.hides_run(*run)) {
            let cells = self.cell_range(run);
            table.sums.get_mut(cells.start * stride..cells.end * stride)?.fill(0);
            table.totals.get_mut(cells)?.fill(0);
        }
        Some(table)
    }

    /// Positions of the cells of run `run`.
    fn cell_range(&self, run: u32) -> Range<usize> {
        let end = |run: u32| self.run_ends.get(run as usize).map_or(0, |end| *end as usize);
        run.checked_sub(1).map_or(0, end).min(end(run))..end(run)
    }

    /// Number of cells of all runs.
    pub fn cell_count(&self) -> usize {
        self.cells.len()
    }

    /// Number of counts per cell.
    fn stride(&self) -> usize {
        1 + self.levels.len()
    }

    /// Cells of run `run`.
    pub(super) fn cells_of(&self, run: usize) -> RunCells<'_> {
        let Range { start, end } = self.cell_range(run as u32);
        let stride = self.stride();
        RunCells {
            numbers: self.cells.get(start..end).unwrap_or(&[]),
            sums: self.sums.get(start * stride..end * stride).unwrap_or(&[]),
            totals: self.totals.get(start..end).unwrap_or(&[]),
            stride,
        }
    }
}

impl RunCells<'_> {
    /// Row counts of the non-empty range of `cells`: first the rows without a level, then the rows of each level.
    pub fn rows(&self, cells: Range<usize>) -> impl Iterator<Item = u32> {
        let sums_of = |cell: usize| self.sums.get(cell * self.stride..(cell + 1) * self.stride);
        let end_sums = cells.end.checked_sub(1).and_then(sums_of).unwrap_or(&[]);
        let start_sums = cells.start.checked_sub(1).and_then(sums_of).unwrap_or(&[]);
        let start_sums = start_sums.iter().copied().chain(std::iter::repeat(0));
        end_sums.iter().zip(start_sums).map(|(end, start)| end.saturating_sub(start))
    }

    /// Total number of rows in the non-empty range of `cells`.
    pub fn all_rows(&self, cells: Range<usize>) -> u32 {
        let rows_before =
            |end: usize| end.checked_sub(1).and_then(|last| self.totals.get(last)).copied().unwrap_or(0);
        rows_before(cells.end).saturating_sub(rows_before(cells.start))
    }

    /// Position of the first cell, at or after position `from`, whose number is at least `number`.
    pub fn position_of(&self, from: usize, number: i64) -> usize {
        let Some(first) = self.numbers.get(from) else { return from };
        // Cell numbers ascend, so the result is exactly `end` if they have no gaps, and lies before `end` otherwise.
        let end = usize::try_from(number.saturating_sub(*first)).unwrap_or(0).saturating_add(from);
        let end = end.min(self.numbers.len());
        let is_before = |at: usize| self.numbers.get(at).is_none_or(|cell| *cell < number);
        if end == 0 || is_before(end - 1) {
            return end;
        }
        let candidates = self.numbers.get(from..end).unwrap_or(&[]);
        from + candidates.partition_point(|cell| *cell < number)
    }
}

#[inline]
fn take(input: &mut &[u8]) -> Result<u64> {
    varint::take(input).ok_or_else(|| corrupt("cut"))
}

/// Reads a list of at most `count_max` names or levels.
pub fn take_texts(input: &mut &[u8], count_max: usize) -> Result<Vec<String>> {
    let count = take(input)?;
    if count > count_max as u64 {
        return Err(corrupt("too many names"));
    }
    let text = |_| {
        let bytes = varint::take_bytes(input).ok_or_else(|| corrupt("cut"))?;
        std::str::from_utf8(bytes).map(str::to_owned).map_err(|_| corrupt("not UTF-8"))
    };
    (0..count).map(text).collect()
}
