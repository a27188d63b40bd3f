//! Functions over the samples of a window.

mod change;
mod extended;
mod moving;

pub use change::{changes, extrapolated_change, instant_change, is_short_counter, resets};
pub use extended::{change_between_ends, samples_with_ends, smoothed_value};
pub use moving::{FloatWindow, MovingWindows};

use super::histogram::HistogramSum;
use super::sparse::line_average;
use super::{Annotation, AnnotationSink, Value, Window};
use query_shared::eval::kahan::{KahanMean, KahanSum};
use query_shared::eval::partial_aggregate::{AggregateKind, max_ignoring_nan, min_ignoring_nan};
use query_shared::eval::quantile::quantile;

/// Applies `function` to the floats and ignores histograms. `None` if there are no floats. `values` is a scratch buffer.
pub fn map_floats(
    window: Window<'_>,
    values: &mut Vec<f64>,
    annotate: AnnotationSink<'_>,
    function: impl FnOnce(&mut [f64]) -> f64,
) -> Option<Value> {
    if window.floats.is_empty() {
        return None;
    }
    if !window.histograms.is_empty() {
        annotate(Annotation::HistogramsIgnored);
    }
    values.clear();
    values.extend(window.floats.iter().map(|sample| sample.1));
    Some(Value::Float(function(values)))
}

/// Largest number; NaN only if all are NaN.
pub fn max(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::NAN, max_ignoring_nan)
}

/// Smallest number; NaN only if all are NaN.
pub fn min(values: &[f64]) -> f64 {
    values.iter().copied().fold(f64::NAN, min_ignoring_nan)
}

/// Population variance.
pub fn variance(values: &[f64]) -> f64 {
    let mut aggregates = values.iter().map(|value| AggregateKind::Moments.of_value(*value));
    let Some(mut total) = aggregates.next() else { return f64::NAN };
    aggregates.for_each(|aggregate| total.merge(&aggregate));
    total.variance()
}

/// Median of the distances from the median. NaN if any number is.
pub fn median_deviation(values: &[f64]) -> f64 {
    if values.iter().any(|value| value.is_nan()) {
        return f64::NAN;
    }
    let mut values = values.to_vec();
    let median = quantile(0.5, &mut values);
    values.iter_mut().for_each(|value| *value = (*value - median).abs());
    quantile(0.5, &mut values)
}

/// Whether the samples are all floats or all histograms. Adds an annotation if not.
pub fn check_single_kind(window: Window<'_>, annotate: AnnotationSink<'_>) -> bool {
    let mixed = !window.floats.is_empty() && !window.histograms.is_empty();
    if mixed {
        annotate(Annotation::MixedKinds);
    }
    !mixed
}

/// Sum of all samples, or their mean, of floats or histograms. `sees_resets` has the same meaning as in
/// [`Histogram::as_stored`].
///
/// [`Histogram::as_stored`]: super::histogram::Histogram::as_stored
pub fn sum_or_mean(
    window: Window<'_>,
    is_mean: bool,
    sees_resets: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Value> {
    if window.is_empty() || !check_single_kind(window, annotate) {
        return None;
    }
    if window.histograms.is_empty() {
        if is_mean && window.is_sparse {
            return line_average(window.floats).map(Value::Float);
        }
        return Some(Value::Float(float_sum_or_mean(window, is_mean)));
    }
    let mut sum = HistogramSum::new(is_mean);
    for (_, histogram) in window.histograms {
        sum.add(&histogram.as_stored(sees_resets), annotate);
    }
    Some(sum.finish(annotate)?.without_empty_buckets().into())
}

fn float_sum_or_mean(window: Window<'_>, is_mean: bool) -> f64 {
    let values = window.floats.iter().map(|sample| sample.1);
    if window.omitted.is_empty() {
        return if is_mean {
            values.collect::<KahanMean>().value()
        } else {
            values.collect::<KahanSum>().value()
        };
    }
    let values = values.chain(window.omitted.iter().flat_map(|omitted| omitted.1.sum.parts()));
    let sum = values.clone().collect::<KahanSum>().value();
    let divisor = if is_mean { count(window) } else { 1.0 };
    // A mean must not overflow when only the sum does.
    if sum.is_finite() {
        sum / divisor
    } else {
        values.map(|value| value / divisor).collect::<KahanSum>().value()
    }
}

/// Number of samples.
pub fn count(window: Window<'_>) -> f64 {
    window.count() as f64
}

/// Oldest sample with its time.
pub fn oldest(window: Window<'_>) -> Option<(i64, Value)> {
    let float = window.floats.first().map(|sample| (sample.0, Value::Float(sample.1)));
    let histogram = window.histograms.first().map(|sample| (sample.0, Value::Histogram(sample.1.clone())));
    [float, histogram].into_iter().flatten().min_by_key(|sample| sample.0)
}

/// Newest sample with its time.
pub fn newest(window: Window<'_>) -> Option<(i64, Value)> {
    let float = window.floats.last().map(|sample| (sample.0, Value::Float(sample.1)));
    let histogram = window.histograms.last().map(|sample| (sample.0, Value::Histogram(sample.1.clone())));
    [float, histogram].into_iter().flatten().max_by_key(|sample| sample.0)
}

/// Returns the timestamp of the largest float, or of the smallest if `smallest` is set. On a tie, the newest
/// sample wins.
pub fn time_of_extreme(window: Window<'_>, smallest: bool) -> Option<i64> {
    let mut extreme: Option<&(i64, f64)> = None;
    for sample in window.floats {
        let replaces = |known: &(i64, f64)| {
            let is_as_extreme = if smallest { sample.1 <= known.1 } else { sample.1 >= known.1 };
            is_as_extreme || known.1.is_nan()
        };
        if extreme.is_none_or(replaces) {
            extreme = Some(sample);
        }
    }
    extreme.map(|sample| sample.0)
}

#[cfg(test)]
mod tests;
