//! Downsampling of one series: removes samples, and leaves [`Segment`]s that stand for them.
//!
//! ```text
//! rows ─▶ stretches that a line may connect ─▶ one line for each interval ─▶ the samples that it needs ─▶ rows with segments
//! ```
//!
//! Existing segments are read as the samples that they represent, so a series can be downsampled again.

mod choice;
mod points;

use crate::MetricType;
use crate::metric_type::Changes;
use base::unit::DAY_NS;
use model::row::RowColumnsBuilder;
use model::sample::is_stale;
use model::segment::{COUNT_MAX, Segment};
use model::{RowColumns, RowRef};
use points::{Kind, Point, Points};

/// How a series is downsampled.
#[derive(Clone, Copy, Debug)]
pub struct Resolution {
    /// Length of the intervals. Like a window of PromQL, each includes its end.
    pub interval_ns: i64,
    /// Whether these rows were downsampled earlier without segments. Queries then interpolate between all neighbouring samples, so no
    /// segments are written.
    pub is_legacy: bool,
}

/// Downsamples one series of the metric `name` and returns the remaining rows, or `None` if no row can be removed. `evident` is the result
/// of [`crate::evident_type`] for the series.
pub fn downsample(
    name: &str,
    evident: Option<MetricType>,
    rows: &RowColumns,
    resolution: Resolution,
) -> Option<RowColumns> {
    let Points { samples, exemplars, mut keeps } = Points::read(rows, resolution);
    let mut changes = Changes::default();
    let floats = samples.iter().filter(|point| point.kind == Kind::Float && !is_stale(point.value));
    changes.add(floats.map(|point| point.value));
    let float_type = changes.metric_type(name, evident);
    // `keeps` and `segments` are indexed by row. A segment is stored with the row at its end.
    let mut segments = vec![None; rows.len()];
    let stretches =
        samples.chunk_by(|one, next| next.continues && is_same_period(one.ts_ns, next.ts_ns, DAY_NS));
    for stretch in stretches {
        let metric_type = match stretch[0].kind {
            Kind::Float => float_type,
            Kind::Histogram(metric_type) => Some(metric_type),
        };
        keeps[stretch[0].row] = true;
        // Carry over the segment that ends at the first sample: the row that described it may be a removed
        // duplicate, or the end of a longer segment that is being replaced. A segment that may hide a reset
        // is kept only for a gauge, because a counter interpolated along a falling line would seem to reset
        // at every sample.
        segments[stretch[0].row] = stretch[0]
            .segment
            .filter(|segment| !segment.may_hide_reset || metric_type == Some(MetricType::Gauge));
        for line in lines(stretch, resolution.interval_ns) {
            let kept = choice::choose(line, metric_type, resolution);
            kept.iter().for_each(|at| keeps[line[*at].row] = true);
            for pair in kept.windows(2).filter(|_| !resolution.is_legacy) {
                segments[line[pair[1]].row] = segment(&line[pair[0]], &line[pair[1]], resolution.interval_ns);
            }
        }
    }
    // Keep the exemplar with the highest value in each interval.
    let by_interval = exemplars.chunk_by(|one, next| is_same_period(one.0, next.0, resolution.interval_ns));
    for (.., row) in by_interval.filter_map(|interval| interval.iter().max_by(|a, b| a.1.total_cmp(&b.1))) {
        keeps[*row] = true;
    }
    keeps.contains(&false).then(|| remaining(rows, &keeps, &segments))
}

/// Whether two times lie in the same period. Periods are counted from 1970, and each includes its end.
fn is_same_period(one_ns: i64, other_ns: i64, period_ns: i64) -> bool {
    let number = |ts_ns: i64| ts_ns.saturating_sub(1).div_euclid(period_ns.max(1));
    number(one_ns) == number(other_ns)
}

/// Splits a stretch into one line per interval. A line also starts with the preceding sample if that is at most one interval away.
fn lines(stretch: &[Point], interval_ns: i64) -> impl Iterator<Item = &[Point]> {
    let intervals = stretch.chunk_by(move |one, next| is_same_period(one.ts_ns, next.ts_ns, interval_ns));
    let mut end = 0;
    // Intervals are divided further, because the time to choose samples can grow with the square of a line's length.
    intervals.flat_map(|interval| interval.chunks(COUNT_MAX as usize)).map(move |interval| {
        let start = end;
        end += interval.len();
        let is_near = start > 0 && stretch[start].ts_ns - stretch[start - 1].ts_ns <= interval_ns;
        &stretch[start - usize::from(is_near)..end]
    })
}

/// Returns the segment that represents the samples between two kept samples, or `None` if there are none in between.
fn segment(start: &Point, end: &Point, interval_ns: i64) -> Option<Segment> {
    let count = u32::try_from(end.position - start.position - 1).ok()?;
    Segment::new(start.ts_ns, end.ts_ns, count, interval_ns)
}

/// Builds the kept rows. A row without a new segment keeps its metadata, which may describe an earlier
/// segment.
fn remaining(rows: &RowColumns, keeps: &[bool], segments: &[Option<Segment>]) -> RowColumns {
    let mut remaining = RowColumnsBuilder::default();
    for ((row, segment), _) in rows.rows().zip(segments).zip(keeps).filter(|(_, keeps)| **keeps) {
        match segment {
            Some(segment) => remaining.push(RowRef { metadata: segment.metadata().as_ref(), ..row }),
            None => remaining.push(row),
        }
    }
    remaining.build()
}

#[cfg(test)]
mod tests;
