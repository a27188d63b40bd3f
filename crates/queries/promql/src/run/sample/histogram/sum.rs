//! Sum and mean of many histograms, for aggregations over series and over time.

use super::{Buckets, Histogram};
use crate::run::sample::{Annotation, AnnotationSink, HistogramOperation};
use model::sample::ResetHint;

/// A running sum or mean of histograms. Like [`KahanSum`](query_shared::eval::kahan::KahanSum), it uses
/// compensated summation: the rounding errors of each bucket are accumulated separately, and added back in
/// `finish`.
#[derive(Debug, Default)]
pub struct HistogramSum {
    is_mean: bool,
    /// The running sum, or the running mean if `is_incremental`, and its accumulated rounding errors.
    total: Option<(Histogram, Histogram)>,
    count: f64,
    /// Set when the sum overflowed. From then on the mean is updated with each histogram.
    is_incremental: bool,
    hints: SeenHints,
    /// Whether histograms with exponential and with custom buckets were added, which have no sum.
    has_mixed_schemas: bool,
}

/// Reset hints of the histograms in a sum.
#[derive(Debug, Default)]
struct SeenHints {
    unknown: bool,
    reset: bool,
    not_reset: bool,
    gauge: bool,
}

impl HistogramSum {
    /// Creates an empty sum, or mean.
    pub fn new(is_mean: bool) -> Self {
        Self { is_mean, ..Self::default() }
    }

    /// Adds `histogram`.
    pub fn add(&mut self, histogram: &Histogram, annotate: AnnotationSink<'_>) {
        match histogram.hint {
            ResetHint::Unknown => self.hints.unknown = true,
            ResetHint::Reset => self.hints.reset = true,
            ResetHint::NotReset => self.hints.not_reset = true,
            ResetHint::Gauge => self.hints.gauge = true,
        }
        self.count += 1.0;
        let Some((total, errors)) = self.total.take() else {
            let errors = histogram.map_counts(|_| 0.0, histogram.hint);
            self.total = Some((histogram.clone(), errors));
            return;
        };
        if self.has_mixed_schemas {
            return;
        }
        let added = if self.is_incremental {
            self.update_mean(&total, &errors, histogram, annotate)
        } else {
            add_compensated(&total, &errors, histogram, annotate)
        };
        let Some((sum, sum_errors)) = added else {
            annotate(Annotation::MixedSchemas);
            self.has_mixed_schemas = true;
            self.total = Some((total, errors));
            return;
        };
        if self.is_mean && !self.is_incremental && sum.has_overflow() && !total.has_overflow() {
            self.is_incremental = true;
            let before = self.count - 1.0;
            let mean = total.divide(before);
            let errors = errors.divide(before);
            self.total = self.update_mean(&mean, &errors, histogram, annotate);
            return;
        }
        self.total = Some((sum, sum_errors));
    }

    /// Returns the new running mean and its rounding errors, given the `mean` and `errors` from before
    /// `histogram` was added.
    fn update_mean(
        &self,
        mean: &Histogram,
        errors: &Histogram,
        histogram: &Histogram,
        annotate: AnnotationSink<'_>,
    ) -> Option<(Histogram, Histogram)> {
        let weight = (self.count - 1.0) / self.count;
        let mean = mean.multiply(weight);
        let errors = errors.multiply(weight);
        add_compensated(&mean, &errors, &histogram.divide(self.count), annotate)
    }

    /// Returns the sum, or the mean. `None` without histograms, and for a mix of exponential and custom buckets.
    pub fn finish(self, annotate: AnnotationSink<'_>) -> Option<Histogram> {
        if self.has_mixed_schemas {
            return None;
        }
        let SeenHints { unknown, reset, not_reset, gauge } = self.hints;
        if reset && not_reset {
            annotate(Annotation::ResetConflict(HistogramOperation::Aggregation));
        }
        let (total, errors) = self.total?;
        // An infinite sum has no error that could correct it.
        let corrected = |sum: f64, error: f64| if sum.is_infinite() { sum } else { sum + error };
        let mut result = combine(&total, &errors, corrected);
        result.hint = match (gauge, unknown, reset, not_reset) {
            (true, ..) => ResetHint::Gauge,
            (_, false, true, false) => ResetHint::Reset,
            (_, false, false, true) => ResetHint::NotReset,
            _ => ResetHint::Unknown,
        };
        let is_sum = !self.is_mean || self.is_incremental;
        Some(if is_sum { result } else { result.divide(self.count) })
    }
}

/// Adds `histogram` to `total`, and the rounding errors to `errors`. `None` if only one of them has custom buckets.
fn add_compensated(
    total: &Histogram,
    errors: &Histogram,
    histogram: &Histogram,
    annotate: AnnotationSink<'_>,
) -> Option<(Histogram, Histogram)> {
    let (total, histogram) = total.align(histogram, HistogramOperation::Aggregation, annotate).ok()?;
    let errors = if total.is_custom() {
        errors.with_bounds(&total.bounds)
    } else {
        errors.with_schema(total.schema).with_zero_threshold(total.zero_threshold)
    };
    let sum = combine(&total, &histogram, |a, b| a + b);
    // The rounding error of each addition, as in Neumaier's variant of Kahan summation.
    let new_errors = combine(&total, &histogram, |a, b| {
        let sum = a + b;
        match () {
            () if sum.is_infinite() => 0.0,
            () if a.abs() >= b.abs() => a - sum + b,
            () => b - sum + a,
        }
    });
    Some((sum, combine(&errors, &new_errors, |a, b| a + b)))
}

/// Applies `map` to each pair of counts, and to the sums. Both histograms must have the same bucket bounds.
fn combine(a: &Histogram, b: &Histogram, map: impl Fn(f64, f64) -> f64) -> Histogram {
    Histogram {
        zero_count: map(a.zero_count, b.zero_count),
        count: map(a.count, b.count),
        sum: map(a.sum, b.sum),
        positive: combine_buckets(&a.positive, &b.positive, &map),
        negative: combine_buckets(&a.negative, &b.negative, &map),
        bounds: a.bounds.clone(),
        ..*a
    }
}

/// Applies `map` to the counts of each bucket that `a` or `b` has.
fn combine_buckets(a: &Buckets, b: &Buckets, map: impl Fn(f64, f64) -> f64) -> Buckets {
    let mut out = Buckets::with_capacity(a.len().max(b.len()));
    let mut a = a.iter().peekable();
    let mut b = b.iter().peekable();
    while let Some(index) = [a.peek(), b.peek()].into_iter().flatten().map(|bucket| bucket.0).min() {
        let count = |buckets: &mut std::iter::Peekable<std::slice::Iter<'_, (i32, f64)>>| {
            buckets.next_if(|bucket| bucket.0 == index).map_or(0.0, |bucket| bucket.1)
        };
        let x = count(&mut a);
        let y = count(&mut b);
        out.push((index, map(x, y)));
    }
    out
}
