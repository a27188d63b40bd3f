//! The samples with which a counter goes on beyond a long gap at midnight.

use crate::Day;
use crate::series::{Point, Series};
use crate::value::Layout;
use model::sample::{Sample, is_stale};
use model::{RowColumns, RowRef};

/// The last sample of a series on the day before a given one, and its first sample on the day after. Each is at most one row.
#[derive(Debug, Default)]
pub struct Neighbours {
    before: RowColumns,
    after: RowColumns,
}

impl Neighbours {
    /// Takes those of the sorted `rows` that are nearer to `day` than the known samples.
    pub fn add(&mut self, day: Day, rows: &RowColumns) {
        let (own, all) = (day.range(), day.with_neighbours());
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

    /// Returns the earlier and the later sample, each if it can belong to a counter with `layout`.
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

fn has_value(row: &RowRef<'_>) -> bool {
    match Sample::decode(row.body) {
        Some(Sample::Float(value)) => !is_stale(value),
        Some(Sample::Histogram(histogram)) => !is_stale(histogram.sum),
        Some(Sample::Exemplar(_)) | None => false,
    }
}
