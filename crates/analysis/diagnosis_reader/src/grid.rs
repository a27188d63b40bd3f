//! The steps of a diagnosis, and arithmetic on them.

use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use diagnosis::observations::{Grid, Series};
use model::{StreamStats, TimeRange};

/// Lengths of steps in seconds. The shortest is the interval of span metrics.
const STEP_SECONDS: [i64; 13] = [15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200];
const STEPS_MAX: i64 = 360;
const BASELINE_NS_MIN: i64 = 30 * MINUTE_NS;
/// Maximum length of the range, even if the limits allow more. It keeps time arithmetic from overflowing.
const RANGE_NS_MAX: i64 = 3650 * DAY_NS;

/// The grid for `range` and its baseline, which is as long as the range but at least 30 minutes. The grid
/// ends with the range, or now, and never begins a whole step before `oldest_ns`.
///
/// The step is the shortest that needs at most `STEPS_MAX` steps. For example, a range of one hour gives 240
/// steps of 30 s.
pub fn of_range(range: TimeRange, oldest_ns: i64, now_ns: i64) -> Grid {
    let end_ns = range.end_ns.min(now_ns).max(0);
    let range_ns = end_ns.saturating_sub(range.start_ns).clamp(0, RANGE_NS_MAX);
    let length_ns = (range_ns + range_ns.max(BASELINE_NS_MIN)).min(end_ns.saturating_sub(oldest_ns)).max(1);
    let fitting =
        STEP_SECONDS.iter().map(|seconds| seconds * SECOND_NS).find(|ns| ns * STEPS_MAX >= length_ns);
    let step_ns = fitting.unwrap_or((length_ns / STEPS_MAX / DAY_NS + 1) * DAY_NS);
    let steps = (length_ns + step_ns - 1) / step_ns;
    Grid { start_ns: end_ns - steps * step_ns, step_ns, steps: steps as usize }
}

/// Adds `amount` to `series`, evenly over the time from `from_ns` to `to_ns`. The part outside the grid is dropped.
pub fn spread(grid: Grid, series: &mut [f64], (from_ns, to_ns): (i64, i64), amount: f64) {
    let to_ns = to_ns.max(from_ns.saturating_add(1));
    let per_ns = amount / to_ns.saturating_sub(from_ns) as f64;
    let mut at_ns = from_ns.max(grid.start_ns);
    let Some(first) = grid.step_of(at_ns) else { return };
    for (step, value) in series.iter_mut().enumerate().skip(first) {
        if at_ns >= to_ns {
            break;
        }
        let until_ns = grid.start_of(step + 1).min(to_ns);
        *value += per_ns * (until_ns - at_ns) as f64;
        at_ns = until_ns;
    }
}

/// Estimates the rows of `streams` in each step, by spreading each run evenly over its time range in the
/// index.
pub fn rows<'a>(grid: Grid, streams: impl IntoIterator<Item = &'a StreamStats>) -> Series {
    let mut rows = zeros(grid);
    let runs = streams.into_iter().flat_map(|stats| &stats.runs);
    runs.for_each(|run| spread(grid, &mut rows, (run.min_ns, run.max_ns), run.rows as f64));
    rows
}

pub fn zeros(grid: Grid) -> Series {
    vec![0.0; grid.steps]
}

/// Adds `values` to `sums`. NaN counts as missing, so a sum is NaN only if both operands are.
pub fn add(sums: &mut [f64], values: &[f64]) {
    for (sum, value) in sums.iter_mut().zip(values).filter(|(_, value)| !value.is_nan()) {
        *sum = if sum.is_nan() { *value } else { *sum + value };
    }
}

pub fn total(series: &[f64]) -> f64 {
    series.iter().filter(|value| !value.is_nan()).sum()
}
