//! Samples in blocks that were downsampled without [`Segment`]s.
//!
//! Only the catalogue records that such a block is downsampled, and it does not say which series lost samples or how many. So all adjacent
//! samples that are close enough are interpolated, with as many points as the query's windows need.

use model::SparseTime;
use model::segment::{SPACING_MIN_NS, Segment};

/// Number of interpolated points in each window. `rate` extrapolates to the ends of a window by the average
/// distance between samples. With fewer points, the samples around a reset would change that distance.
const POINTS_PER_WINDOW: i64 = 20;

/// Linear interpolation between the samples of a period that was downsampled without segments.
#[derive(Clone, Copy, Debug)]
pub struct LegacyLine {
    time: SparseTime,
    /// Longest distance between two points.
    spacing_ns: i64,
}

impl LegacyLine {
    /// The line for windows of at least `window_ns`.
    pub fn new(time: SparseTime, window_ns: i64) -> Self {
        Self { time, spacing_ns: (window_ns / POINTS_PER_WINDOW).max(2 * SPACING_MIN_NS) }
    }

    /// Whether `ts_ns` lies in the period in which downsampling may have removed samples.
    pub fn covers(&self, ts_ns: i64) -> bool {
        ts_ns <= self.time.until_ns
    }

    /// Returns the segment of interpolated points between two neighbouring samples. Returns `None` if they
    /// are too close to need points, lie after the downsampled period, or are more than two intervals apart,
    /// which counts as a gap in the series.
    pub fn segment(&self, start_ns: i64, end_ns: i64, may_be_counter: bool) -> Option<Segment> {
        let length_ns = end_ns.checked_sub(start_ns)?;
        let interval_ns = self.time.interval_ns;
        let count = ((length_ns - 1) / self.spacing_ns).min(i64::from(u32::MAX / 2)) as u32;
        let is_connected = count > 0 && length_ns <= interval_ns.saturating_mul(2) && self.covers(end_ns);
        is_connected.then_some(Segment {
            start_ns,
            end_ns,
            count,
            interval_ns,
            may_hide_reset: may_be_counter,
        })
    }
}

/// Returns the time-weighted average of the line through `samples`, which is not affected by irregular spacing.
pub fn line_average(samples: &[(i64, f64)]) -> Option<f64> {
    let first = samples.first()?;
    let last = samples.last()?;
    if first.0 == last.0 {
        return Some(last.1);
    }
    let area = |pair: &[(i64, f64)]| (pair[0].1 + pair[1].1) / 2.0 * (pair[1].0 - pair[0].0) as f64;
    Some(samples.windows(2).map(area).sum::<f64>() / (last.0 - first.0) as f64)
}
