//! Ranges with the modifiers `anchored` and `smoothed`. The values at both ends of such a range come from samples around
//! them, so functions need not extrapolate. The windows contain these samples, see [`super::Samples::extended_window`].

use super::change::is_reset;
use super::check_single_kind;
use crate::run::sample::operator::Operator;
use crate::run::sample::{Annotation, AnnotationSink, Value, Window};
use model::sample::ResetHint;
use promql_syntax::ast::BinaryOp;
use query_shared::eval::counter::is_aggregated_between;

/// Sample: Unix nanoseconds and value.
type Sample = (i64, Value);

/// Returns the change from the start to the end of the range. An end that lies between two samples is
/// interpolated if `is_smoothed`, and otherwise takes the earlier sample's value. For counters (`is_counter`)
/// a decrease is a reset to zero.
pub fn change_between_ends(
    window: Window<'_>,
    is_smoothed: bool,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Value> {
    if !check_single_kind(window, annotate) {
        return None;
    }
    let gauge_count = window.histograms.iter().filter(|sample| sample.1.hint == ResetHint::Gauge).count();
    if is_counter && gauge_count > 0 {
        annotate(Annotation::NotCounter);
    }
    if !is_counter && gauge_count < window.histograms.len() {
        annotate(Annotation::NotGauge);
    }
    let samples = window.samples();
    // The increase between two parts is not counted here, because label aggregation has moved it into an aggregated series.
    let mut parts = samples.chunk_by(|one, next| !is_counter || !is_aggregated_between(one.0, next.0));
    let mut change = change_of_part(parts.next()?, window, is_smoothed, is_counter, annotate)?;
    for part in parts {
        let later = change_of_part(part, window, is_smoothed, is_counter, annotate)?;
        change = calculate(BinaryOp::Add, &change, &later, annotate)?;
    }
    Some(match change {
        Value::Histogram(histogram) => {
            let mut histogram = histogram.without_empty_buckets();
            histogram.hint = ResetHint::Gauge;
            histogram.into()
        }
        number => number,
    })
}

/// Returns the change over `samples`, a part of `window` that label aggregation does not interrupt. For a
/// counter, the value before each reset is added back.
fn change_of_part(
    samples: &[Sample],
    window: Window<'_>,
    is_smoothed: bool,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Value> {
    let (start, end) = values_at_ends(samples, window, is_smoothed, is_counter, annotate)?;
    let mut change = calculate(BinaryOp::Sub, &end, &start, annotate)?;
    if is_counter {
        // An interpolated value at the start already takes a reset before the next sample into account.
        let is_start_interpolated = is_smoothed && samples.first()?.0 < window.before_ns;
        let counted = samples.get(usize::from(is_start_interpolated)..)?;
        for pair in counted.windows(2).filter(|pair| is_reset(&pair[0].1, &pair[1].1)) {
            change = calculate(BinaryOp::Add, &change, &pair[0].1, annotate)?;
        }
    }
    Some(change)
}

/// Samples within the range, with one at its start and one at its end.
pub fn samples_with_ends(
    window: Window<'_>,
    is_smoothed: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Vec<Sample>> {
    if !check_single_kind(window, annotate) {
        return None;
    }
    let mut samples = window.samples();
    let (start, end) = values_at_ends(&samples, window, is_smoothed, false, annotate)?;
    samples.retain(|sample| window.before_ns < sample.0 && sample.0 < window.end_ns);
    samples.insert(0, (window.before_ns, start));
    samples.push((window.end_ns, end));
    Some(samples)
}

/// Returns the value at `window.end_ns`, where `window` holds the samples on either side of that time. The
/// value is interpolated between them. Without a later sample, it is the earlier sample's value.
pub fn smoothed_value(window: Window<'_>, annotate: AnnotationSink<'_>) -> Option<Value> {
    if !check_single_kind(window, annotate) {
        return None;
    }
    // Only histograms record whether they are counters.
    let is_counter = window.histograms.iter().any(|sample| sample.1.hint != ResetHint::Gauge);
    if let [(_, before), (_, after), ..] = window.histograms
        && before.is_custom() != after.is_custom()
    {
        annotate(Annotation::MixedSchemas);
        return None;
    }
    match window.samples().as_slice() {
        [before, after, ..] => interpolate(before, after, window.end_ns, is_counter, annotate),
        [(ts_ns, value)] if *ts_ns <= window.end_ns => Some(value.clone()),
        _ => None,
    }
}

/// Values at the start and at the end of the range.
fn values_at_ends(
    samples: &[Sample],
    window: Window<'_>,
    is_smoothed: bool,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<(Value, Value)> {
    let start = match samples {
        [first, second, ..] if is_smoothed && first.0 < window.before_ns => {
            interpolate(first, second, window.before_ns, is_counter, annotate)?
        }
        _ => samples.first()?.1.clone(),
    };
    let end = match samples {
        [.., before, last] if last.0 > window.end_ns => {
            interpolate(before, last, window.end_ns, is_counter, annotate)?
        }
        _ => samples.last()?.1.clone(),
    };
    Some((start, end))
}

/// Value at `ts_ns` on the line between two samples. A counter that was reset between them is taken to start from zero
/// at the first one.
fn interpolate(
    before: &Sample,
    after: &Sample,
    ts_ns: i64,
    is_counter: bool,
    annotate: AnnotationSink<'_>,
) -> Option<Value> {
    let fraction = Value::Float((ts_ns - before.0) as f64 / (after.0 - before.0) as f64);
    if is_counter && is_reset(&before.1, &after.1) {
        return calculate(BinaryOp::Mul, &after.1, &fraction, annotate);
    }
    let change = calculate(BinaryOp::Sub, &after.1, &before.1, annotate)?;
    let change = calculate(BinaryOp::Mul, &change, &fraction, annotate)?;
    calculate(BinaryOp::Add, &before.1, &change, annotate)
}

/// Evaluates `a op b`. Resets are handled by the callers, so reset hints cannot conflict here.
fn calculate(op: BinaryOp, a: &Value, b: &Value, annotate: AnnotationSink<'_>) -> Option<Value> {
    let mut annotate_others = |annotation: Annotation| {
        if !matches!(annotation, Annotation::ResetConflict(_)) {
            annotate(annotation);
        }
    };
    Operator { op, return_bool: false }.apply(a, b, a, &mut annotate_others)
}
