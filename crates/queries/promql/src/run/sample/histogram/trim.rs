//! Trimming of histograms: `h </ 2` keeps the observations below 2, and `h >/ 2` keeps those above 2.

use super::{Bucket, Buckets, Histogram};
use crate::run::sample::bucket::fraction_below;

/// Observations that trimming keeps.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TrimRange {
    /// Observations below the limit.
    Below(f64),
    /// Observations above the limit.
    Above(f64),
}

/// How many observations are kept in a bucket, and their estimated mean.
#[derive(Clone, Copy, Debug, PartialEq)]
struct KeptObservations {
    count: f64,
    mean: f64,
}

impl Histogram {
    /// Keeps the observations in `range`. A bucket around the limit is divided by interpolation, as for quantiles. If
    /// any observations are removed, the sum is estimated from the buckets.
    #[must_use]
    pub fn trim(&self, range: TrimRange) -> Self {
        let mut count = 0.0;
        let mut sum = 0.0;
        let mut is_trimmed = false;
        let mut keep = |bucket: Bucket, is_linear: bool| {
            let kept = range.keep(&bucket, is_linear);
            is_trimmed |= kept.count != bucket.count;
            count += kept.count;
            sum += if kept.count == 0.0 { 0.0 } else { kept.count * kept.mean };
            kept.count
        };
        let mut keep_buckets = |buckets: &Buckets, is_negative: bool| -> Buckets {
            let trimmed = buckets.iter().map(|(index, count)| {
                let (lower, upper) = self.bucket_bounds(*index);
                let (lower, upper) = if is_negative { (-upper, -lower) } else { (lower, upper) };
                let bucket = Bucket { lower, upper, count: *count, closed: (false, true) };
                (*index, keep(bucket, self.is_custom()))
            });
            trimmed.collect()
        };
        let positive = keep_buckets(&self.positive, false);
        let negative = keep_buckets(&self.negative, true);
        let zero_count = keep(self.zero_bucket(), true);
        if !is_trimmed {
            return self.clone();
        }
        Self { positive, negative, zero_count, count, sum, bounds: self.bounds.clone(), ..*self }
            .without_empty_buckets()
    }

    /// Returns the zero bucket. If all other observations are positive, or all are negative, its observations are assumed to have the same
    /// sign.
    fn zero_bucket(&self) -> Bucket {
        let has_observations = |buckets: &Buckets| buckets.iter().any(|bucket| bucket.1 != 0.0);
        let has_positive = has_observations(&self.positive);
        let has_negative = has_observations(&self.negative);
        Bucket {
            lower: if has_positive && !has_negative { 0.0 } else { -self.zero_threshold },
            upper: if has_negative && !has_positive { 0.0 } else { self.zero_threshold },
            count: self.zero_count,
            closed: (true, true),
        }
    }
}

impl TrimRange {
    /// Trims one bucket. Observations are spread evenly over its width if `is_linear`, otherwise over the exponent.
    fn keep(self, bucket: &Bucket, is_linear: bool) -> KeptObservations {
        let Bucket { lower, upper, count, .. } = *bucket;
        let all = KeptObservations { count, mean: mean_between(lower, upper, is_linear) };
        let none = KeptObservations { count: 0.0, mean: 0.0 };
        match self {
            _ if count == 0.0 => none,
            Self::Below(limit) | Self::Above(limit) if limit.is_nan() => none,
            Self::Below(limit) if limit <= lower => none,
            Self::Below(limit) if limit >= upper => all,
            Self::Above(limit) if limit <= lower => all,
            Self::Above(limit) if limit >= upper => none,
            Self::Below(limit) | Self::Above(limit) => self.divide(bucket, limit, is_linear),
        }
    }

    /// Trims a bucket that contains the limit.
    fn divide(self, bucket: &Bucket, limit: f64, is_linear: bool) -> KeptObservations {
        let mut bucket = *bucket;
        // The first custom bucket begins at minus infinity, but if it ends above 0, its observations are rarely negative.
        if bucket.lower == f64::NEG_INFINITY && bucket.upper.is_finite() && limit >= 0.0 {
            bucket.lower = 0.0;
        }
        let Bucket { lower, upper, count, .. } = bucket;
        if lower.is_infinite() || upper.is_infinite() {
            // An unbounded bucket cannot be interpolated, so it is kept or dropped whole. `Below` keeps it if
            // it has no positive values, and `Above` if its lower bound is finite. Kept observations are
            // taken to lie at the limit.
            let is_kept = match self {
                Self::Below(_) => upper <= 0.0,
                Self::Above(_) => lower.is_finite(),
            };
            return KeptObservations { count: if is_kept { count } else { 0.0 }, mean: limit };
        }
        let count_below = count * fraction_below(&bucket, limit, is_linear);
        match self {
            Self::Below(_) => {
                KeptObservations { count: count_below, mean: mean_between(lower, limit, is_linear) }
            }
            Self::Above(_) => {
                KeptObservations { count: count - count_below, mean: mean_between(limit, upper, is_linear) }
            }
        }
    }
}

/// Estimated mean of observations between two bounds: the middle, or the geometric mean if they are exponential.
fn mean_between(lower: f64, upper: f64, is_linear: bool) -> f64 {
    match (lower.is_infinite(), upper.is_infinite()) {
        (true, true) => 0.0,
        (true, false) if upper > 0.0 => upper / 2.0,
        (true, false) => upper,
        (false, true) => lower,
        (false, false) if is_linear => f64::midpoint(lower, upper),
        (false, false) => (lower * upper).abs().sqrt() * if upper > 0.0 { 1.0 } else { -1.0 },
    }
}
