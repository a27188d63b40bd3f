//! Conversions between steps and times, and helpers that clean, sum and compare series.

use crate::observations::{Grid, Observations, Series};
pub use crate::thresholds::time::PRESENT_SECONDS;
use std::ops::Range;

/// Larger values are clamped, so that sums and squares stay finite.
const VALUE_MAX: f64 = 1e30;

/// The grid of a diagnosis, with its range.
#[derive(Clone, Copy, Debug)]
pub struct Timeline {
    pub grid: Grid,
    pub steps: usize,
    pub step_seconds: f64,
    /// First step of the range.
    pub range_start: usize,
    /// Steps before this one have all their data. Only they can show that something is missing.
    pub settled: usize,
}

impl Timeline {
    /// Returns `None` for an empty grid.
    pub fn new(observations: &Observations) -> Option<Self> {
        let grid = observations.grid;
        if grid.steps == 0 || grid.step_ns <= 0 {
            return None;
        }
        let before = observations.range_start_ns.saturating_sub(grid.start_ns).max(0) / grid.step_ns;
        let unsettled = (observations.unsettled_ns.max(0) as u64).div_ceil(grid.step_ns as u64);
        Some(Self {
            grid,
            steps: grid.steps,
            step_seconds: grid.step_ns as f64 / 1e9,
            range_start: (before as usize).min(grid.steps - 1),
            settled: grid.steps.saturating_sub(unsettled as usize),
        })
    }

    pub fn start_ms(&self, step: usize) -> i64 {
        self.grid.start_of(step) / 1_000_000
    }

    /// Number of steps that cover a duration; at least one.
    pub fn steps_in(&self, seconds: f64) -> usize {
        ((seconds / self.step_seconds).ceil() as usize).clamp(1, self.steps)
    }

    pub fn seconds_of(&self, steps: &Range<usize>) -> f64 {
        steps.len() as f64 * self.step_seconds
    }

    /// The last five minutes.
    pub fn present(&self) -> Range<usize> {
        self.steps - self.steps_in(PRESENT_SECONDS)..self.steps
    }

    /// Whether `steps` reach into the last five minutes, or up to the end of the settled steps.
    pub fn is_ongoing(&self, steps: &Range<usize>) -> bool {
        steps.end > self.present().start || steps.end >= self.settled
    }

    pub fn zeros(&self) -> Series {
        vec![0.0; self.steps]
    }

    /// Adds counts of any length to `sums`, leaving out those that are negative or NaN.
    pub fn add(sums: &mut [f64], counts: &[f64]) {
        for (sum, count) in sums.iter_mut().zip(counts).filter(|(_, count)| **count > 0.0) {
            *sum += count.min(VALUE_MAX);
        }
    }

    /// A copy with the length of the grid, in which unusable counts are 0.
    pub fn counts(&self, counts: &[f64]) -> Series {
        self.sum([counts])
    }

    /// Adds up several count series step by step, treating unusable counts as 0.
    pub fn sum(&self, all: impl IntoIterator<Item = impl AsRef<[f64]>>) -> Series {
        let mut sums = self.zeros();
        all.into_iter().for_each(|counts| Self::add(&mut sums, counts.as_ref()));
        sums
    }

    /// A copy with the length of the grid, in which unusable values are NaN.
    pub fn values(&self, values: &[f64]) -> Series {
        let usable = |step| values.get(step).copied().filter(|value| (0.0..VALUE_MAX).contains(value));
        (0..self.steps).map(|step| usable(step).unwrap_or(f64::NAN)).collect()
    }

    /// Weights of 1 within `steps`, and of 0 elsewhere.
    pub fn ones(&self, steps: Range<usize>) -> Series {
        (0..self.steps).map(|step| f64::from(steps.contains(&step))).collect()
    }
}

/// Returns the index of the first step with a positive count, or the length of `counts` if there is none.
pub fn first_step(counts: &[f64]) -> usize {
    counts.iter().position(|count| *count > 0.0).unwrap_or(counts.len())
}

/// Sum over some steps. A series that was never filled is empty, and sums to 0.
pub fn total(series: &[f64], steps: &Range<usize>) -> f64 {
    series.get(steps.clone()).map_or(0.0, |part| part.iter().sum())
}

/// Whether two ranges of steps overlap, or are less than `slack` steps apart.
pub fn overlap(a: &Range<usize>, b: &Range<usize>, slack: usize) -> bool {
    a.start < b.end + slack && b.start < a.end + slack
}

/// Divides two numbers. Returns 0 unless the divisor is positive.
pub fn ratio(dividend: f64, divisor: f64) -> f64 {
    if divisor > 0.0 { dividend / divisor } else { 0.0 }
}

/// Quotients by step; NaN where the divisor is 0.
pub fn ratios(dividends: &[f64], divisors: &[f64]) -> Series {
    dividends.iter().zip(divisors).map(|(a, b)| if *b > 0.0 { a / b } else { f64::NAN }).collect()
}

/// The value below which `share` of the values lie; NaN if there are none. Reorders the values.
pub fn quantile(values: &mut [f64], share: f64) -> f64 {
    if values.is_empty() {
        return f64::NAN;
    }
    let rank = ((values.len() as f64 * share) as usize).min(values.len() - 1);
    *values.select_nth_unstable_by(rank, f64::total_cmp).1
}

/// Returns the quantile of `(value, weight)` pairs. With weights of 1, it equals [`quantile`].
///
/// This is quickselect: each round partitions `rest` around its median, and keeps the side that contains the
/// cumulative weight `rank`.
pub fn weighted_quantile(values: &mut [(f64, f64)], share: f64) -> f64 {
    let mut rank = share * values.iter().map(|(_, weight)| weight).sum::<f64>();
    let mut rest = values;
    while !rest.is_empty() {
        let middle = rest.len() / 2;
        let (below, &mut (value, weight), above) =
            rest.select_nth_unstable_by(middle, |a, b| a.0.total_cmp(&b.0));
        let before: f64 = below.iter().map(|(_, weight)| weight).sum();
        if rank < before && !below.is_empty() {
            rest = below;
        } else if rank < before + weight || above.is_empty() {
            return value;
        } else {
            (rank, rest) = (rank - before - weight, above);
        }
    }
    f64::NAN
}

/// Returns the item with the largest key. On a tie, returns the first.
pub fn largest<T>(items: impl IntoIterator<Item = (T, f64)>) -> Option<(T, f64)> {
    items.into_iter().reduce(|best, item| if item.1 > best.1 { item } else { best })
}
