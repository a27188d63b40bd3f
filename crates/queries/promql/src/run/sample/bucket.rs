//! Estimates from the buckets of histograms: quantiles, fractions and variance. Classic histograms are cumulative
//! buckets, which come from series with the label `le`.

use super::histogram::{Bucket, Histogram};
use query_shared::eval::kahan::KahanSum;

/// Two counts are treated as equal up to this relative difference, which may be a rounding error.
const SMALL_DELTA: f64 = 1e-12;

/// Bucket of a classic histogram.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CumulativeBucket {
    /// Upper bound.
    pub upper: f64,
    /// Number of observations up to the bound, including those of smaller buckets.
    pub count: f64,
}

/// Quantile of a classic histogram.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct QuantileEstimate {
    /// Estimated value.
    pub value: f64,
    /// Whether a bucket had fewer observations than a smaller one, by more than a rounding error, and was corrected.
    pub forced_monotonicity: bool,
}

/// Sorts the buckets, merges those with the same bound, and raises each count that is less than the preceding
/// one. Returns whether a count was raised by more than a rounding error.
fn ensure_monotonicity(buckets: &mut Vec<CumulativeBucket>) -> bool {
    buckets.sort_by(|a, b| a.upper.total_cmp(&b.upper));
    buckets.dedup_by(|next, first| {
        let is_same = next.upper == first.upper;
        if is_same {
            first.count += next.count;
        }
        is_same
    });
    let mut forced_monotonicity = false;
    let mut before = buckets.first().map_or(0.0, |bucket| bucket.count);
    for bucket in buckets.iter_mut().skip(1) {
        if bucket.count == before {
            continue;
        }
        if almost_equal(before, bucket.count) {
            bucket.count = before;
        } else if bucket.count < before {
            bucket.count = before;
            forced_monotonicity = true;
        } else {
            before = bucket.count;
        }
    }
    forced_monotonicity
}

fn almost_equal(a: f64, b: f64) -> bool {
    if a.is_nan() && b.is_nan() || a == b {
        return true;
    }
    let sum = a.abs() + b.abs();
    let difference = (a - b).abs();
    if a == 0.0 || b == 0.0 || sum < f64::MIN_POSITIVE {
        return difference < SMALL_DELTA * f64::MIN_POSITIVE;
    }
    difference / sum.min(f64::MAX) < SMALL_DELTA
}

/// Estimates the `q` quantile of a classic histogram by linear interpolation within a bucket. For example,
/// with 50 observations up to 1 and all 100 up to 2, the 0.75 quantile is 1.5. A quantile in the `+Inf`
/// bucket is reported as the highest finite bound.
pub fn quantile(q: f64, mut buckets: Vec<CumulativeBucket>) -> QuantileEstimate {
    let estimate = |value| QuantileEstimate { value, forced_monotonicity: false };
    if let Some(value) = out_of_range_quantile(q) {
        return estimate(value);
    }
    let has_infinite_bucket = buckets.iter().any(|bucket| bucket.upper == f64::INFINITY);
    if !has_infinite_bucket {
        return estimate(f64::NAN);
    }
    let forced_monotonicity = ensure_monotonicity(&mut buckets);
    let [.., second_last, last] = buckets.as_slice() else { return estimate(f64::NAN) };
    if last.count == 0.0 || last.count.is_nan() {
        return estimate(f64::NAN);
    }
    let rank = q * last.count;
    let finite = buckets.get(..buckets.len() - 1).unwrap_or_default();
    let at = finite.partition_point(|bucket| bucket.count < rank);
    let value = match finite.get(at) {
        None => second_last.upper,
        Some(bucket) if at == 0 && bucket.upper <= 0.0 => bucket.upper,
        Some(bucket) => {
            let before = at.checked_sub(1).and_then(|at| finite.get(at));
            let (start, count_before) = before.map_or((0.0, 0.0), |before| (before.upper, before.count));
            start + (bucket.upper - start) * ((rank - count_before) / (bucket.count - count_before))
        }
    };
    QuantileEstimate { value, forced_monotonicity }
}

/// Result of a quantile outside of 0..=1, or `None` for a valid one.
fn out_of_range_quantile(q: f64) -> Option<f64> {
    if q.is_nan() {
        return Some(f64::NAN);
    }
    if q < 0.0 {
        return Some(f64::NEG_INFINITY);
    }
    (q > 1.0).then_some(f64::INFINITY)
}

/// Estimates the fraction of observations between `lower` and `upper` of a classic histogram.
pub fn fraction(lower: f64, upper: f64, mut buckets: Vec<CumulativeBucket>) -> f64 {
    let has_infinite_bucket = buckets.iter().any(|bucket| bucket.upper == f64::INFINITY);
    ensure_monotonicity(&mut buckets);
    let total = buckets.last().map_or(0.0, |bucket| bucket.count);
    if !has_infinite_bucket || total == 0.0 || lower.is_nan() || upper.is_nan() {
        return f64::NAN;
    }
    if lower >= upper {
        return 0.0;
    }
    // Convert the cumulative buckets to disjoint ones. The first begins at 0 if its upper bound is positive.
    let first_is_positive = buckets.first().is_some_and(|bucket| bucket.upper > 0.0);
    let mut start = if first_is_positive { 0.0 } else { f64::NEG_INFINITY };
    let mut count_before = 0.0;
    let mut separate = Vec::with_capacity(buckets.len());
    for bucket in &buckets {
        let count = bucket.count - count_before;
        separate.push(Bucket { lower: start, upper: bucket.upper, count, closed: (false, true) });
        (start, count_before) = (bucket.upper, bucket.count);
    }
    let rank = |value: f64| rank_of(value, &separate, total, &linear_fraction);
    (rank(upper) - rank(lower)) / total
}

/// The fraction of a bucket's width that lies below `value`.
fn linear_fraction(bucket: &Bucket, value: f64) -> f64 {
    if bucket.lower == f64::NEG_INFINITY {
        return 1.0;
    }
    if bucket.upper == f64::INFINITY {
        return 0.0;
    }
    (value - bucket.lower) / (bucket.upper - bucket.lower)
}

/// Estimates the number of observations below `value`, at most `total`. `fraction_below` estimates the fraction of a
/// bucket.
fn rank_of(value: f64, buckets: &[Bucket], total: f64, fraction_below: &dyn Fn(&Bucket, f64) -> f64) -> f64 {
    let mut rank = 0.0;
    for bucket in buckets {
        if bucket.lower >= value {
            return f64::min(rank, total);
        }
        if bucket.upper > value {
            return f64::min(rank + bucket.count * fraction_below(bucket, value), total);
        }
        rank += bucket.count;
    }
    rank.min(total)
}

/// Estimates the `q` quantile of a native histogram. Interpolation is exponential within exponential buckets, and
/// linear within the zero bucket and custom buckets.
pub fn native_quantile(q: f64, histogram: &Histogram) -> f64 {
    if let Some(value) = out_of_range_quantile(q) {
        return value;
    }
    if histogram.count == 0.0 || histogram.count.is_nan() {
        return f64::NAN;
    }
    let buckets = buckets_with_sided_zero(histogram);
    // Count from the nearer end of the distribution. NaN observations are counted but are in no bucket, so if
    // there may be any, counting must begin at the smallest bucket.
    let forward = histogram.sum.is_nan() || q < 0.5;
    let mut rank = if forward { q * histogram.count } else { (1.0 - q) * histogram.count };
    let filled = buckets.iter().filter(|bucket| bucket.count != 0.0);
    let filled: Vec<&Bucket> = if forward { filled.collect() } else { filled.rev().collect() };
    let mut count = 0.0;
    let mut reached = None;
    for bucket in filled {
        count += bucket.count;
        reached = Some(bucket);
        if count >= rank {
            break;
        }
    }
    let Some(bucket) = reached else { return f64::NAN };
    if histogram.is_custom() {
        if bucket.lower == f64::NEG_INFINITY && bucket.upper <= 0.0 {
            return bucket.upper;
        }
        if bucket.upper == f64::INFINITY {
            return bucket.lower;
        }
    }
    let bucket = &with_finite_lower_bound(histogram, bucket);
    count = count.min(histogram.count);
    // The buckets hold fewer observations than the rank.
    if count < rank {
        return if histogram.sum.is_nan() { f64::NAN } else { bucket.upper };
    }
    // Convert to the rank within the bucket, counted from its lower bound.
    rank = if forward { rank - (count - bucket.count) } else { count - rank };
    let fraction = rank / bucket.count;
    if histogram.is_custom() || (bucket.lower <= 0.0 && bucket.upper >= 0.0) {
        return bucket.lower + (bucket.upper - bucket.lower) * fraction;
    }
    let lower = bucket.lower.abs().log2();
    let upper = bucket.upper.abs().log2();
    if bucket.lower > 0.0 {
        (lower + (upper - lower) * fraction).exp2()
    } else {
        -(upper + (lower - upper) * (1.0 - fraction)).exp2()
    }
}

/// Returns the buckets. If all observations are positive or all are negative, the zero bucket ends at 0.
fn buckets_with_sided_zero(histogram: &Histogram) -> Vec<Bucket> {
    let mut buckets = histogram.buckets();
    if histogram.is_custom() {
        return buckets;
    }
    let has_negative = !histogram.negative.is_empty();
    let has_positive = !histogram.positive.is_empty();
    for bucket in buckets.iter_mut().filter(|bucket| bucket.lower <= 0.0 && bucket.upper >= 0.0) {
        if has_positive && !has_negative {
            bucket.lower = 0.0;
        } else if has_negative && !has_positive {
            bucket.upper = 0.0;
        }
    }
    buckets
}

/// Sets the lower bound of the first custom bucket to 0, unless it ends below 0.
fn with_finite_lower_bound(histogram: &Histogram, bucket: &Bucket) -> Bucket {
    let is_first = histogram.is_custom() && bucket.lower == f64::NEG_INFINITY && bucket.upper > 0.0;
    Bucket { lower: if is_first { 0.0 } else { bucket.lower }, ..*bucket }
}

/// Estimates the fraction of observations between `lower` and `upper` of a native histogram.
pub fn native_fraction(lower: f64, upper: f64, histogram: &Histogram) -> f64 {
    if histogram.count == 0.0 || lower.is_nan() || upper.is_nan() || histogram.count.is_nan() {
        return f64::NAN;
    }
    if lower >= upper {
        return 0.0;
    }
    let buckets: Vec<Bucket> = buckets_with_sided_zero(histogram)
        .iter()
        .map(|bucket| with_finite_lower_bound(histogram, bucket))
        .collect();
    let fraction_below = |bucket: &Bucket, value: f64| {
        let is_linear = histogram.is_custom() || (bucket.lower <= 0.0 && bucket.upper >= 0.0);
        fraction_below(bucket, value, is_linear)
    };
    let in_buckets = buckets.iter().map(|bucket| bucket.count).sum::<f64>();
    let total = if histogram.sum.is_nan() { in_buckets } else { histogram.count };
    let rank = |value: f64| rank_of(value, &buckets, total, &fraction_below);
    (rank(upper) - rank(lower)) / histogram.count
}

/// Whether some observations are NaN: they are counted, but are in no bucket. The sum alone may also be NaN because infinite
/// observations cancelled out.
pub fn has_nan_observations(histogram: &Histogram) -> bool {
    let in_buckets = || histogram.buckets().iter().map(|bucket| bucket.count).sum::<f64>();
    histogram.sum.is_nan() && in_buckets() < histogram.count
}

/// Estimates the fraction of a bucket's observations that are below `value`, which lies in the bucket. They are spread
/// evenly over its width if `is_linear`, otherwise over the exponent.
pub fn fraction_below(bucket: &Bucket, value: f64, is_linear: bool) -> f64 {
    if is_linear {
        return linear_fraction(bucket, value);
    }
    let low = bucket.lower.abs().log2();
    let high = bucket.upper.abs().log2();
    let at = value.abs().log2();
    if value > 0.0 { (at - low) / (high - low) } else { 1.0 - (at - high) / (low - high) }
}

/// Estimates the variance of a native histogram, as if all observations were in the middle of their bucket.
pub fn native_variance(histogram: &Histogram) -> f64 {
    let mean = histogram.sum / histogram.count;
    let squares = histogram.buckets().into_iter().filter(|bucket| bucket.count != 0.0).map(|bucket| {
        let middle = if histogram.is_custom() {
            f64::midpoint(bucket.lower, bucket.upper)
        } else if bucket.lower <= 0.0 && bucket.upper >= 0.0 {
            0.0
        } else {
            (bucket.lower * bucket.upper).sqrt() * if bucket.upper < 0.0 { -1.0 } else { 1.0 }
        };
        bucket.count * (middle - mean) * (middle - mean)
    });
    squares.collect::<KahanSum>().value() / histogram.count
}

#[cfg(test)]
mod tests;
