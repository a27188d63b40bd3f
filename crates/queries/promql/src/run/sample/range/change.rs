//! Change of samples over a window, for `rate`, `increase`, `delta`, `irate`, `idelta`, `resets` and `changes`.

use super::check_single_kind;
use crate::run::sample::histogram::Histogram;
use crate::run::sample::{Annotation, AnnotationSink, Samples, Value, Window};
use model::sample::ResetHint;
use query_shared::eval::counter::{SampledInterval, distance_of_zero, increase, is_aggregated_between};
use std::sync::Arc;

/// Change from the first to the last sample, extrapolated to the whole window. For counters (`is_counter`) a decrease
/// is a reset to zero. `None` for fewer than two samples.
pub fn extrapolated_change(
    window: Window<'_>,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Value> {
    if !check_single_kind(window, annotate) {
        return None;
    }
    let before_ns = window.before_ns;
    let end_ns = window.end_ns;
    if let [first, .., last] = window.histograms {
        let sampled = SampledInterval { first_ns: first.0, last_ns: last.0, count: window.count() };
        let change = histogram_change(window.histograms, is_counter, annotate)?;
        let zero = distance_of_zero(first.1.count, change.count).filter(|_| is_counter);
        return Some(change.multiply(sampled.extrapolation_factor(before_ns, end_ns, zero)).into());
    }
    let [first, .., last] = window.floats else { return None };
    let sampled = SampledInterval { first_ns: first.0, last_ns: last.0, count: window.count() };
    if !is_counter {
        return Some(Value::Float(
            (last.1 - first.1) * sampled.extrapolation_factor(before_ns, end_ns, None),
        ));
    }
    let change = if window.never_decreases { last.1 - first.1 } else { increase(window.floats) };
    let zero = distance_of_zero(first.1, change);
    Some(Value::Float(change * sampled.extrapolation_factor(before_ns, end_ns, zero)))
}

/// Whether `samples` cover the whole lifetime of a counter that ended before `end_ns`, and are so few that extrapolating by half a sample
/// interval adds 2 % or more.
pub fn is_short_counter(samples: &Samples, end_ns: i64) -> bool {
    const INTERVALS_MAX: usize = 25;
    let (first, last, intervals) = match (&samples.floats[..], &samples.histograms[..]) {
        ([first, others @ .., last], []) => (*first, *last, others.len() + 1),
        ([], [first, others @ .., last]) => {
            ((first.0, first.1.count), (last.0, last.1.count), others.len() + 1)
        }
        _ => return false,
    };
    let distance_ns = last.0.saturating_sub(first.0) / intervals as i64;
    first.1 == 0.0
        && last.1 > 0.0
        && intervals <= INTERVALS_MAX
        && samples.omitted.is_empty()
        && end_ns.saturating_sub(last.0) > distance_ns.saturating_mul(2)
}

/// Returns the change from the first to the last of at least two histograms, as a gauge. For a counter, the
/// value before each reset is added back.
fn histogram_change(
    samples: &[(i64, Arc<Histogram>)],
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Histogram> {
    let [(_, first), .., (_, last)] = samples else { return None };
    let is_gauge = |histogram: &Histogram| histogram.hint == ResetHint::Gauge;
    if is_counter && samples.iter().any(|sample| is_gauge(&sample.1)) {
        annotate(Annotation::NotCounter);
    }
    let are_gauges = is_gauge(first) && is_gauge(last);
    if !is_counter && !are_gauges {
        annotate(Annotation::NotGauge);
    }
    // If a reset follows the first sample, that sample is replaced by an empty histogram, so its schema need
    // not be compatible.
    let second = samples.get(1).map(|sample| &sample.1)?;
    let begins_with_reset = is_counter && second.is_reset_after(first);
    let begin = if begins_with_reset {
        Histogram {
            schema: second.schema,
            bounds: second.bounds.clone(),
            zero_threshold: second.zero_threshold,
            ..Histogram::default()
        }
    } else {
        (**first).clone()
    };
    let later = || samples.iter().skip(1).map(|sample| &sample.1);
    if later().any(|histogram| histogram.is_custom() != begin.is_custom()) {
        annotate(Annotation::MixedSchemas);
        return None;
    }
    let coarsest = if is_counter { later().map(|h| h.schema).min()? } else { last.schema };
    // Reset hints are checked one by one below, so they cannot conflict here.
    let mut annotate_others = |annotation: Annotation| {
        if !matches!(annotation, Annotation::ResetConflict(_)) {
            annotate(annotation);
        }
    };
    let mut change = last.with_schema(coarsest).subtract(&begin, &mut annotate_others).ok()?;
    if is_counter {
        let mut before = &begin;
        for ((before_ns, _), (ts_ns, histogram)) in samples.iter().zip(samples.iter().skip(1)) {
            // Cancel the change between these two samples, because label aggregation has moved it into an
            // aggregated series.
            if is_aggregated_between(*before_ns, *ts_ns) {
                change = change.add(before, &mut annotate_others).ok()?;
                change = change.subtract(histogram, &mut annotate_others).ok()?;
            } else if histogram.is_reset_after(before) {
                change = change.add(before, &mut annotate_others).ok()?;
            }
            before = histogram;
        }
    }
    change.hint = ResetHint::Gauge;
    Some(change.without_empty_buckets())
}

/// Change between the last two samples, and the seconds between them. For counters a decrease is a reset to zero.
pub fn instant_change(
    window: Window<'_>,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<(Value, f64)> {
    let seconds = |before_ns: i64, last_ns: i64| last_ns.saturating_sub(before_ns) as f64 / 1e9;
    let float_change = |a: f64, b: f64| Value::Float(if is_counter && b < a { b } else { b - a });
    if let ([.., before, last], []) = (window.floats, window.histograms) {
        return Some((float_change(before.1, last.1), seconds(before.0, last.0)));
    }
    let floats = window.floats.iter().rev().take(2).map(|sample| (sample.0, Value::Float(sample.1)));
    let histograms = window.histograms.iter().rev().take(2);
    let histograms = histograms.map(|sample| (sample.0, Value::Histogram(sample.1.clone())));
    let mut newest: Vec<(i64, Value)> = floats.chain(histograms).collect();
    newest.sort_by_key(|sample| std::cmp::Reverse(sample.0));
    let [(last_ns, last), (before_ns, before), ..] = newest.as_slice() else { return None };
    let change = match (before, last) {
        (Value::Float(a), Value::Float(b)) => float_change(*a, *b),
        (Value::Histogram(a), Value::Histogram(b)) => {
            let gauge_count = [a, b].iter().filter(|h| h.hint == ResetHint::Gauge).count();
            if is_counter && gauge_count > 0 {
                annotate(Annotation::NotCounter);
            }
            if !is_counter && gauge_count < 2 {
                annotate(Annotation::NotGauge);
            }
            let change = if is_counter && b.is_reset_after(a) {
                Histogram { hint: ResetHint::Gauge, ..(**b).clone() }
            } else {
                match b.subtract(a, annotate) {
                    Ok(change) => change,
                    Err(_) => {
                        annotate(Annotation::MixedSchemas);
                        return None;
                    }
                }
            };
            change.without_empty_buckets().into()
        }
        _ => {
            annotate(Annotation::MixedKinds);
            return None;
        }
    };
    Some((change, seconds(*before_ns, *last_ns)))
}

/// Number of samples that are less than the one before. A change between float and histogram counts as a reset. `None`
/// without samples.
pub fn resets(window: Window<'_>) -> Option<f64> {
    count_pairs(window, is_reset)
}

/// Whether a counter was reset between two neighbouring samples.
pub(super) fn is_reset(before: &Value, now: &Value) -> bool {
    match (before, now) {
        (Value::Float(a), Value::Float(b)) => b < a,
        (Value::Histogram(a), Value::Histogram(b)) => b.is_reset_after(a),
        _ => true,
    }
}

/// Number of samples that differ from the one before. `None` without samples.
pub fn changes(window: Window<'_>) -> Option<f64> {
    count_pairs(window, |before, now| match (before, now) {
        (Value::Float(a), Value::Float(b)) => a != b && !(a.is_nan() && b.is_nan()),
        (Value::Histogram(a), Value::Histogram(b)) => !a.equals(b),
        _ => true,
    })
}

/// Counts the pairs of neighbours for which `is_counted` returns true.
fn count_pairs(window: Window<'_>, is_counted: impl Fn(&Value, &Value) -> bool) -> Option<f64> {
    if window.is_empty() {
        return None;
    }
    if window.histograms.is_empty() {
        let pairs = window.floats.windows(2).filter(|pair| is_counted(&pair[0].1.into(), &pair[1].1.into()));
        return Some(pairs.count() as f64);
    }
    let samples = window.samples();
    Some(samples.windows(2).filter(|pair| is_counted(&pair[0].1, &pair[1].1)).count() as f64)
}
