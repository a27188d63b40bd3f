//! Samples of a time from which only few of each interval are left, see [`SparseTime`].
//!
//! The samples that are left lie so that a line through them has the shape of the series. Windows that are short for them see
//! points on that line. Longer ones have enough samples of their own.

use super::{Samples, is_stale};
use base::Result;
use model::SparseTime;
use model::day_border::is_on_grid;
use model::sample::ResetHint;
use std::sync::Arc;

/// Points on the line in each window. `rate` extrapolates to the ends of a window by the average distance of samples. With fewer
/// points, the samples around a reset would change that distance.
const POINTS_PER_WINDOW: i64 = 20;

/// A series that falls more often than once in so many samples is no counter.
const RISES_PER_RESET: usize = 4;

/// Points to add between samples.
#[derive(Clone, Copy, Debug)]
pub struct LinePoints {
    time: SparseTime,
    /// Longest distance between two points.
    spacing_ns: i64,
}

impl LinePoints {
    /// Points for windows of at least `window_ns`.
    pub fn new(time: SparseTime, window_ns: i64) -> Self {
        Self { time, spacing_ns: (window_ns / POINTS_PER_WINDOW).max(1_000_000) }
    }

    /// Number of points between two neighbouring samples. There are none in a gap of the series, or after its end.
    fn count(&self, (start_ns, start): (i64, f64), (end_ns, end): (i64, f64)) -> i64 {
        let gap_ns = end_ns - start_ns;
        let is_gap = gap_ns > 2 * self.time.interval_ns || is_stale(start) || is_stale(end);
        if is_gap || end_ns > self.time.until_ns { 0 } else { (gap_ns - 1) / self.spacing_ns }
    }
}

impl Samples {
    /// Adds points on the line through the floats, which must be sorted. `reserve` is called with their number before.
    ///
    /// # Errors
    /// Errors of `reserve`.
    pub fn add_line_points(
        &mut self,
        line: LinePoints,
        reserve: impl FnOnce(u64) -> Result<()>,
    ) -> Result<()> {
        self.is_sparse = self.floats.first().is_some_and(|first| first.0 <= line.time.until_ns);
        let added: i64 = self.floats.windows(2).map(|pair| line.count(pair[0], pair[1])).sum();
        if added == 0 {
            return Ok(());
        }
        reserve(added as u64)?;
        let falls = self.floats.windows(2).filter(|pair| pair[1].1 < pair[0].1).count();
        let is_counter = falls * RISES_PER_RESET <= self.floats.len();
        let mut floats = Vec::with_capacity(self.floats.len() + added as usize);
        for pair in self.floats.windows(2) {
            let ((start_ns, start), (end_ns, end)) = (pair[0], pair[1]);
            floats.push(pair[0]);
            let count = line.count(pair[0], pair[1]);
            floats.extend((1..=count).map(|point| {
                let part = point as f64 / (count + 1) as f64;
                // The fall of a counter is a reset. Points on the way down would be further ones.
                let value = if is_counter && end < start { start } else { start + (end - start) * part };
                (start_ns + ((end_ns - start_ns) as f64 * part) as i64, value)
            }));
        }
        floats.extend(self.floats.last());
        self.floats = floats;
        Ok(())
    }

    /// Adds points between the histograms that label aggregation has written. Resets must have been detected. `reserve` is called
    /// with the bytes of each point.
    ///
    /// # Errors
    /// Errors of `reserve`.
    pub fn add_histogram_points(
        &mut self,
        line: LinePoints,
        mut reserve: impl FnMut(u64) -> Result<()>,
    ) -> Result<()> {
        let mut added = Vec::new();
        for pair in self.histograms.windows(2) {
            let [(start_ns, start), (end_ns, end)] = pair else { continue };
            let count = line.count((*start_ns, start.sum), (*end_ns, end.sum));
            let next_float = self.floats.get(self.floats.partition_point(|float| float.0 < *start_ns));
            let is_interrupted =
                end.hint == ResetHint::Reset || next_float.is_some_and(|float| float.0 < *end_ns);
            if count == 0 || is_interrupted || !is_on_grid(*start_ns) || !is_on_grid(*end_ns) {
                continue;
            }
            let Ok(change) = end.subtract(start, &mut |_| {}) else { continue };
            for part in (1..=count).map(|point| point as f64 / (count + 1) as f64) {
                let Ok(mut point) = start.add(&change.multiply(part), &mut |_| {}) else { continue };
                point.hint = end.hint;
                reserve(point.held_bytes())?;
                added.push((start_ns + ((end_ns - start_ns) as f64 * part) as i64, Arc::new(point)));
            }
        }
        self.histograms.append(&mut added);
        self.histograms.sort_by_key(|sample| sample.0);
        Ok(())
    }
}

/// Average of the line through `samples`, which their irregular distances do not change.
pub fn line_average(samples: &[(i64, f64)]) -> Option<f64> {
    let (first, last) = (samples.first()?, samples.last()?);
    if first.0 == last.0 {
        return Some(last.1);
    }
    let area = |pair: &[(i64, f64)]| (pair[0].1 + pair[1].1) / 2.0 * (pair[1].0 - pair[0].0) as f64;
    Some(samples.windows(2).map(area).sum::<f64>() / (last.0 - first.0) as f64)
}

#[cfg(test)]
mod tests;
