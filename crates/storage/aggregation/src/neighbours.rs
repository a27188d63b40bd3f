//! Finds the samples that continue a counter across a long gap at midnight.

use crate::Day;
use crate::coverage::has_value;
use crate::series::{Point, Series};
use crate::value::Layout;
use model::RowColumns;
use model::day_border::is_start;

/// The last sample of a series on the day before a given day, and its first sample on the day after. Each holds at most one row.
#[derive(Debug, Default)]
pub struct Neighbours {
    before: RowColumns,
    after: RowColumns,
}

impl Neighbours {
    /// Updates both neighbours from the sorted `rows`, if these contain samples that are closer to `day`.
    pub fn add(&mut self, day: Day, rows: &RowColumns) {
        let own = day.range();
        let all = day.with_neighbours();
        let position = |ts_ns: i64| rows.ts_ns.partition_point(|other_ns| *other_ns < ts_ns);
        let between = |from_ns: i64, to_ns: i64| (position(from_ns)..position(to_ns)).map(|at| rows.row(at));
        let from_ns = self.before.ts_ns.first().copied().unwrap_or(all.start_ns);
        if let Some(row) = between(from_ns, day.start_ns() + 1).rfind(has_value) {
            self.before = RowColumns::from_rows([row]);
        }
        let to_ns = self.after.ts_ns.first().copied().unwrap_or(all.end_ns);
        if let Some(row) = between(own.end_ns, to_ns).find(has_value) {
            self.after = RowColumns::from_rows([row]);
        }
    }

    /// Returns the earlier and the later sample. Each is `None` unless it can belong to a counter with `layout`.
    pub(crate) fn points(&self, day: Day, layout: &Layout) -> [Option<Point>; 2] {
        [&self.before, &self.after].map(|rows| {
            let mut series = Series::decode(rows, day, 0).ok()?;
            series
                .points
                .pop()
                .filter(|point| series.layout.as_ref() == Some(layout) && point.value.count >= 0.0)
        })
    }
}

/// Facts from the indexes about a series' rows outside a day and its two neighbouring days.
#[derive(Clone, Copy, Debug, Default)]
pub struct DistantRows {
    pub(crate) has_earlier: bool,
    /// Earliest known time of a later row.
    later_ns: Option<i64>,
}

impl DistantRows {
    /// Records a run whose first row is at `min_ns` and whose last row is at `max_ns`.
    pub fn add(&mut self, day: Day, min_ns: i64, max_ns: i64) {
        let near = day.with_neighbours();
        self.has_earlier |= min_ns < near.start_ns;
        self.later_ns =
            [min_ns, max_ns].into_iter().filter(|ts_ns| *ts_ns >= near.end_ns).chain(self.later_ns).min();
    }

    /// Whether the series continues later. A series that restarts after an aggregated day does not count, because it continues a sum.
    pub(crate) fn has_later(self) -> bool {
        self.later_ns.is_some_and(|ts_ns| !is_start(ts_ns))
    }
}
