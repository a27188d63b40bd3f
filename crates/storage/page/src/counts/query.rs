//! Answers requests that only count rows from a page's `CountTable`, without reading the rows.
//!
//! The table counts rows by run, level and time cell. The request has a time grid of its own.
//! `CountQuery::add_run` adds each cell of the table to the grid cell that contains it. If a table cell
//! straddles a border of the grid or of the request's time range, its rows cannot be divided, and the caller
//! must read them.

use super::{CountAccumulator, CountTable};
use crate::condition::Condition;
use crate::scan_request::ScanRequest;
use model::{DETECTED_LEVEL, RunStats, TimeGrid, TimeRange};

/// A request that can be answered from the row counts of one page, provided that the times of its runs align with the grid.
#[derive(Debug)]
pub struct CountQuery<'a> {
    table: Option<&'a CountTable>,
    range: TimeRange,
    grid: TimeGrid,
    /// Whether rows match the conditions: first for rows without a level, then for each level of the table.
    matches: Vec<bool>,
    /// Whether all rows match and the request does not distinguish levels.
    ignores_levels: bool,
    /// Whether each cell of the table lies within one cell of the request's grid.
    is_nested: bool,
}

impl<'a> CountQuery<'a> {
    /// Prepares `request` for a page with this table; `None` if rows must be read. Without a table, the rows of the page must
    /// have no metadata, or the request must not need any.
    pub fn new(table: Option<&'a CountTable>, request: &ScanRequest) -> Option<Self> {
        let grid = request.count_grid()?;
        let (names, levels) = table.map_or((&[][..], &[][..]), |table| (&table.names, &table.levels));
        if names.iter().any(|name| name != DETECTED_LEVEL && request.returns_metadata(name)) {
            return None;
        }
        let needs_levels = request.returns_metadata(DETECTED_LEVEL) && !levels.is_empty();
        let levels = std::iter::once("").chain(levels.iter().map(String::as_str));
        let matches: Vec<bool> =
            levels.map(|level| matches_level(request, names, level)).collect::<Option<_>>()?;
        let is_nested = table
            .is_some_and(|table| grid.width_ns % table.width_ns == 0 && grid.edge_ns % table.width_ns == 0);
        let ignores_levels = !needs_levels && matches.iter().all(|matches| *matches);
        Some(Self { table, range: request.range, grid, matches, ignores_levels, is_nested })
    }

    /// Adds the matching rows of `runs` to `counts`. Each run has its position in the table, its statistics and its merge
    /// group. Returns `None` if a run must be read, because a cell of the table overlaps several cells of the grid; then
    /// `counts` may contain a part of the rows.
    pub fn add(
        &self,
        runs: impl IntoIterator<Item = (u32, RunStats, u32)>,
        counts: &mut CountAccumulator,
    ) -> Option<()> {
        let levels = self.table.map_or(&[][..], |table| &table.levels);
        let levels = std::iter::once(None).chain(levels.iter().map(|level| Some(level.as_str())));
        let content = |(level, matches): (_, &bool)| {
            if *matches { counts.content(level).map(Some) } else { Some(None) }
        };
        let contents: Vec<Option<usize>> = levels.zip(&self.matches).map(content).collect::<Option<_>>()?;
        runs.into_iter()
            .try_for_each(|(run, stats, group)| self.add_run(run, &stats, group, &contents, counts))
    }

    /// Adds one run. `contents` has the accumulator's content index for rows without a level and for each level, or `None` for a level that
    /// does not match.
    fn add_run(
        &self,
        run: u32,
        stats: &RunStats,
        group: u32,
        contents: &[Option<usize>],
        counts: &mut CountAccumulator,
    ) -> Option<()> {
        // A run that lies within one grid cell needs only its statistics.
        if self.ignores_levels && self.grid.is_one_cell(stats.min_ns, stats.max_ns) {
            if self.contains(stats.min_ns, stats.max_ns)? {
                counts.add(group, self.grid.cell_end_ns(stats.max_ns), stats.max_ns, [(0, stats.rows)]);
            }
            return Some(());
        }
        let table = self.table?;
        let cells = table.cells_of(run as usize);
        // Each round handles the table cells `from..to`, which lie in the grid cell that ends at `end_ns`.
        let mut from = 0;
        let mut end_ns = i64::MIN;
        while let Some(cell) = cells.numbers.get(from) {
            let first_ns = cell.saturating_mul(table.width_ns).saturating_add(1).max(stats.min_ns);
            // This is usually the next cell of the grid, which saves a division.
            let next_end_ns = end_ns
                .checked_add(self.grid.width_ns)
                .filter(|next| from > 0 && end_ns < first_ns && first_ns <= *next);
            end_ns = next_end_ns.unwrap_or_else(|| self.grid.cell_end_ns(first_ns));
            let to = if self.is_nested {
                cells.position_of(from, end_ns.div_euclid(table.width_ns)).max(from + 1)
            } else {
                from + 1
            };
            let last_cell_end = cells.numbers.get(to - 1)?.saturating_add(1);
            let last_ns = last_cell_end.saturating_mul(table.width_ns).min(stats.max_ns);
            if first_ns > last_ns || end_ns < last_ns {
                return None;
            }
            let is_in_range = self.contains(first_ns, last_ns)?;
            if is_in_range && self.ignores_levels {
                counts.add(group, end_ns, last_ns, [(0, u64::from(cells.all_rows(from..to)))]);
            } else if is_in_range {
                let levels = contents.iter().zip(cells.rows(from..to));
                let rows = levels.filter_map(|(content, rows)| Some(((*content)?, rows.into())));
                counts.add(group, end_ns, last_ns, rows);
            }
            from = to;
        }
        Some(())
    }

    /// Whether the request's time range contains the times from `min_ns` to `max_ns`; `None` if it contains only some of them.
    fn contains(&self, min_ns: i64, max_ns: i64) -> Option<bool> {
        if self.range == TimeRange::ALL || self.range.covers(min_ns, max_ns) {
            return Some(true);
        }
        (!self.range.overlaps(min_ns, max_ns)).then_some(false)
    }
}

/// Whether rows with this level (`""` for none) match all conditions; `None` if that depends on other metadata. `names` are
/// the metadata names of the page, ascending.
fn matches_level(request: &ScanRequest, names: &[String], level: &str) -> Option<bool> {
    for condition in request.conditions() {
        let Condition::Metadata(matcher) = condition else { return None };
        let value = if matcher.name == DETECTED_LEVEL {
            level
        } else if names.binary_search(&matcher.name).is_ok() {
            return None;
        } else {
            ""
        };
        if !matcher.matches(value) {
            return Some(false);
        }
    }
    Some(true)
}
