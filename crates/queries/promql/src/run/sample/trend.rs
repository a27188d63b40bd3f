//! Trends of samples: linear regression and double exponential smoothing.

use query_shared::eval::kahan::KahanSum;

/// Straight line.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RegressionLine {
    /// Change per second.
    pub slope: f64,
    /// Value at the reference time.
    pub intercept: f64,
}

/// Fits a line to `samples` (Unix nanoseconds, value) by least squares. The reference time of the intercept is `at_ns`.
/// Equal samples give a horizontal line, without rounding errors; if they are infinite, the line is NaN.
pub fn linear_regression(samples: &[(i64, f64)], at_ns: i64) -> RegressionLine {
    let first = samples.first().map_or(f64::NAN, |sample| sample.1);
    if samples.iter().all(|sample| sample.1 == first) {
        let level = if first.is_infinite() { f64::NAN } else { first };
        return RegressionLine { slope: if first.is_infinite() { f64::NAN } else { 0.0 }, intercept: level };
    }
    let n = samples.len() as f64;
    let x = |sample: &(i64, f64)| sample.0.saturating_sub(at_ns) as f64 / 1e9;
    let sum = |term: &dyn Fn(&(i64, f64)) -> f64| samples.iter().map(term).collect::<KahanSum>().value();
    let sum_x = sum(&x);
    let sum_y = sum(&|s| s.1);
    let sum_xy = sum(&|s| x(s) * s.1);
    let sum_xx = sum(&|s| x(s) * x(s));
    let slope = (sum_xy - sum_x * sum_y / n) / (sum_xx - sum_x * sum_x / n);
    RegressionLine { slope, intercept: sum_y / n - slope * sum_x / n }
}

/// Double exponential smoothing (Holt linear). Returns the last smoothed value, or `None` for fewer than two samples.
pub fn double_exponential_smoothing(
    samples: &[(i64, f64)],
    level_factor: f64,
    trend_factor: f64,
) -> Option<f64> {
    let [first, second, ..] = samples else { return None };
    let mut before = 0.0;
    let mut level = first.1;
    let mut trend = second.1 - first.1;
    for (at, (_, value)) in samples.iter().enumerate().skip(1) {
        if at > 1 {
            trend = trend_factor * (level - before) + (1.0 - trend_factor) * trend;
        }
        let next = level_factor * value + (1.0 - level_factor) * (level + trend);
        (before, level) = (level, next);
    }
    Some(level)
}

#[cfg(test)]
mod tests;
