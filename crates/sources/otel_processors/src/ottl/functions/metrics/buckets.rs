//! Functions that work on the buckets of histograms.
//!
//! Data points are accessed by their OTLP field numbers. In both kinds, 4 is `count`, 5 is `sum` and 10 is
//! `flags`.
//!
//! - With explicit bounds: 6 `bucket_counts`, 7 `explicit_bounds`, 11 `min`, 12 `max`.
//! - Exponential: 6 `scale`, 7 `zero_count`, 8 `positive`, 9 `negative`, 12 `min`, 13 `max`, 14
//!   `zero_threshold`.

use super::derive::beside;
use super::points::{
    Buckets, EXPONENTIAL, GAUGE, HISTOGRAM, Number, START, TIME, fixed_values, float, number_point,
    set_fixed_values,
};
use super::{DESCRIPTION, metric_of};
use crate::data::{FieldContent, POINTS, Record};
use crate::ottl::call::Call;
use crate::ottl::eval_context::EvalContext;
use crate::ottl::path::RecordLevel;
use crate::ottl::value::{NIL, Value};
use base::{Error, Result};
use template::go;
use wire::otlp::value::AnyValue;

/// Difference up to which two bounds are the same.
const TOLERANCE: f64 = 1e-12;

/// Lower bound of the bucket `index` of an exponential histogram.
fn bound(index: i64, scale: i64) -> f64 {
    (index as f64 * (-scale as f64).exp2()).exp2()
}

fn scale_of(point: &mut Record<'_>) -> i64 {
    // Scales far outside of this range have no meaning.
    model::varint::unzigzag(point.number(6)).clamp(-64, 64)
}

/// Implements `extract_percentile_metric`, which adds a gauge with the percentile of each histogram point.
pub fn percentile<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let percentile = call.float(0, ctx)?;
    if !(percentile > 0.0 && percentile < 100.0) {
        return Err(Error::invalid(format!("the percentile must be between 0 and 100, not {percentile}")));
    }
    let short = go::format_g(percentile);
    let suffix = if call.has(1) { call.text(1, ctx)?.into_owned() } else { format!("_p{short}") };
    let Some(metric) = metric_of(ctx, &[HISTOGRAM, EXPONENTIAL])? else { return Ok(NIL) };
    let is_exponential = metric.inner_number() == EXPONENTIAL;
    let mut histograms = metric.take_inner();
    let points: Result<Vec<_>> = histograms
        .iter_mut()
        .map(|point| {
            let value =
                if is_exponential { of_exponential(point, percentile) } else { of_bounds(point, percentile) };
            let value = value.ok_or_else(|| {
                Error::invalid("extract_percentile_metric: the buckets count less than the histogram")
            })?;
            Ok(number_point(point, Number::Float(value)))
        })
        .collect();
    metric.put_inner(histograms, false);
    let points = points?;
    if !points.is_empty() {
        let mut new = beside(metric, &suffix, GAUGE, points);
        let description = [&*metric.text(DESCRIPTION), format!(" (p{short})").as_bytes()].concat();
        new.set_field(DESCRIPTION, Some(FieldContent::Bytes(description.into())));
        ctx.added.push(new);
    }
    Ok(NIL)
}

/// Returns the rank of the observation at `percentile`, counting from 1.
fn rank(point: &mut Record<'_>, percentile: f64) -> u64 {
    (point.number(4) as f64 * percentile / 100.0).ceil() as u64
}

/// The index of the bucket that holds the observation with `rank`, and the fraction of that bucket up to the observation.
fn place_of(counts: &[u64], rank: u64) -> Option<(usize, f64)> {
    let mut below = 0u64;
    for (at, count) in counts.iter().enumerate() {
        if below.saturating_add(*count) >= rank && *count > 0 {
            return Some((at, (rank - below) as f64 / *count as f64));
        }
        below = below.saturating_add(*count);
    }
    None
}

/// Returns a percentile of a histogram with explicit bounds, interpolated linearly within its bucket. It is
/// NaN without observations or bounds, and `None` if the buckets hold too few observations.
fn of_bounds(point: &mut Record<'_>, percentile: f64) -> Option<f64> {
    let counts = fixed_values(point, 6);
    let bounds: Vec<f64> = fixed_values(point, 7).into_iter().map(f64::from_bits).collect();
    if point.number(4) == 0 || counts.is_empty() || bounds.is_empty() {
        return Some(f64::NAN);
    }
    let (at, share) = place_of(&counts, rank(point, percentile))?;
    let min = float(point, 11);
    let max = float(point, 12);
    // The outer buckets are open-ended. Close them with `min` and `max` if these are known. Otherwise the
    // first one starts at 0 unless its bound is negative, and the last one gives its lower bound.
    let (lower, upper) = match at {
        0 => match min {
            Some(min) => (min, bounds[0]),
            None if bounds[0] >= 0.0 => (0.0, bounds[0]),
            None => return Some(bounds[0]),
        },
        at => {
            let lower = *bounds.get(at - 1)?;
            match bounds.get(at).copied().or(max.filter(|max| *max > lower)) {
                Some(upper) => (lower, upper),
                None => return Some(lower),
            }
        }
    };
    Some(lower + share * (upper - lower))
}

/// Returns a percentile of an exponential histogram, interpolated logarithmically within its bucket.
fn of_exponential(point: &mut Record<'_>, percentile: f64) -> Option<f64> {
    let positive = Buckets::of(point, 8);
    let negative = Buckets::of(point, 9);
    let zero = point.number(7);
    let scale = scale_of(point);
    if point.number(4) == 0 {
        return Some(f64::NAN);
    }
    let rank = rank(point, percentile);
    let value = |buckets: &Buckets, at: usize, share: f64| {
        let index = buckets.offset.saturating_add(at as i64);
        let lower = bound(index, scale);
        let upper = bound(index.saturating_add(1), scale);
        (lower.log2() + share * (upper.log2() - lower.log2())).exp2()
    };
    // The lowest values are in the last negative bucket, so these buckets are searched in reverse.
    let reversed: Vec<u64> = negative.counts.iter().rev().copied().collect();
    if let Some((at, share)) = place_of(&reversed, rank) {
        return Some(-value(&negative, reversed.len() - 1 - at, 1.0 - share));
    }
    let below = reversed.iter().fold(0u64, |sum, count| sum.saturating_add(*count));
    if below.saturating_add(zero) >= rank {
        let width = float(point, 14).unwrap_or_default();
        let lower = if negative.counts.is_empty() && !positive.counts.is_empty() { 0.0 } else { -width };
        let upper = if positive.counts.is_empty() && !negative.counts.is_empty() { 0.0 } else { width };
        return Some(lower + (rank - below) as f64 / zero as f64 * (upper - lower));
    }
    let (at, share) = place_of(&positive.counts, rank - below - zero)?;
    Some(value(&positive, at, share))
}

/// `merge_histogram_buckets`, for one point or for all of a metric.
pub fn merge<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let target = call.float(0, ctx)?;
    let method = call.text_or(1, "remove_explicit_bound", ctx)?;
    let merge = match &*method {
        "remove_explicit_bound" => remove_bound,
        "limit_buckets" if target >= 1.0 && target.fract() == 0.0 => limit_buckets,
        "limit_buckets" => {
            return Err(Error::invalid(format!("limit_buckets needs a positive whole number, not {target}")));
        }
        other => {
            return Err(Error::invalid(format!(
                "the method is remove_explicit_bound or limit_buckets, not {other:?}"
            )));
        }
    };
    if let Ok(point) = ctx.record(RecordLevel::Inner) {
        if std::ptr::eq(point.kind(), &POINTS[1]) {
            change_buckets(point, target, merge);
        }
    } else if let Some(metric) = metric_of(ctx, &[HISTOGRAM])? {
        let mut points = metric.take_inner();
        points.iter_mut().for_each(|point| change_buckets(point, target, merge));
        metric.put_inner(points, false);
    }
    Ok(NIL)
}

type Merge = fn(&mut Vec<f64>, &mut Vec<u64>, f64);

fn change_buckets(point: &mut Record<'_>, target: f64, merge: Merge) {
    let mut bounds: Vec<f64> = fixed_values(point, 7).into_iter().map(f64::from_bits).collect();
    let mut counts = fixed_values(point, 6);
    if bounds.is_empty() || bounds.len() + 1 != counts.len() {
        return;
    }
    let before = counts.len();
    merge(&mut bounds, &mut counts, target);
    if counts.len() < before {
        set_fixed_values(point, 7, bounds.into_iter().map(f64::to_bits));
        set_fixed_values(point, 6, counts.into_iter());
    }
}

fn remove_bound(bounds: &mut Vec<f64>, counts: &mut Vec<u64>, target: f64) {
    if let Some(at) = bounds.iter().position(|bound| (bound - target).abs() < TOLERANCE) {
        bounds.remove(at);
        let count = counts.remove(at);
        counts[at] = counts[at].saturating_add(count);
    }
}

/// Merges neighbouring buckets in groups of equal size, so that at most `target` remain. For example, 5
/// buckets with a target of 3 are merged as 2, 2 and 1.
fn limit_buckets(bounds: &mut Vec<f64>, counts: &mut Vec<u64>, target: f64) {
    let most = target as usize;
    if counts.len() <= most || !bounds.is_sorted() {
        return;
    }
    let group = counts.len().div_ceil(most);
    let sum = |counts: &[u64]| counts.iter().fold(0u64, |sum, count| sum.saturating_add(*count));
    *counts = counts.chunks(group).map(sum).collect();
    // The last bucket has no upper bound.
    *bounds =
        bounds.chunks(group).filter(|bounds| bounds.len() == group).map(|bounds| bounds[group - 1]).collect();
    bounds.truncate(counts.len() - 1);
}

/// Implements `convert_exponential_histogram_to_histogram`.
pub fn with_bounds<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let distribution = call.text(0, ctx)?.into_owned();
    if !["upper", "midpoint", "uniform", "random"].contains(&&*distribution) {
        return Err(Error::invalid(format!(
            "the distribution is upper, midpoint, uniform or random, not {distribution:?}"
        )));
    }
    let bounds: Option<Vec<f64>> = call
        .list(1, ctx)?
        .iter()
        .map(|bound| match bound {
            AnyValue::Double(bound) => Some(*bound),
            AnyValue::Int(bound) => Some(*bound as f64),
            _ => None,
        })
        .collect();
    let bounds = bounds
        .filter(|bounds| !bounds.is_empty())
        .ok_or_else(|| Error::invalid("the bounds must be numbers"))?;
    let Some(metric) = metric_of(ctx, &[EXPONENTIAL])? else { return Ok(NIL) };
    let points = metric.take_inner().into_iter();
    let points = points.map(|mut point| with_own_bounds(&mut point, &distribution, &bounds)).collect();
    metric.set_inner_number(HISTOGRAM);
    metric.put_inner(points, true);
    Ok(NIL)
}

/// Converts an exponential point into one with explicit `bounds`. Negative buckets are dropped, and the zero
/// count is kept only if the first bound is 0.
fn with_own_bounds<'a>(old: &mut Record<'a>, distribution: &str, bounds: &[f64]) -> Record<'a> {
    let mut point = Record::new(&POINTS[1]);
    point.attributes_mut().clone_from(old.attributes());
    // The minimum and maximum have different field numbers in the two kinds of points.
    for (from, to) in [(START, START), (TIME, TIME), (4, 4), (5, 5), (10, 10), (12, 11), (13, 12)] {
        point.set_field(to, old.field(from).cloned());
    }
    let mut counts = vec![0u64; bounds.len() + 1];
    if bounds[0] == 0.0 {
        counts[0] = old.number(7);
    }
    let buckets = Buckets::of(old, 8);
    let scale = scale_of(old);
    for (at, count) in buckets.counts.iter().enumerate().filter(|(_, count)| **count > 0) {
        let index = buckets.offset.saturating_add(at as i64);
        let lower = bound(index, scale);
        let upper = bound(index.saturating_add(1), scale);
        spread(&mut counts, *count, (lower, upper), distribution, bounds);
    }
    set_fixed_values(&mut point, 6, counts.into_iter());
    set_fixed_values(&mut point, 7, bounds.iter().map(|bound| bound.to_bits()));
    point
}

/// Distributes `count` observations that lie between `lower` and `upper` over the buckets that `bounds`
/// defines.
fn spread(counts: &mut [u64], count: u64, (lower, upper): (f64, f64), distribution: &str, bounds: &[f64]) {
    let place = |value: f64| bounds.iter().position(|bound| value <= *bound).unwrap_or(bounds.len());
    let add = |counts: &mut [u64], at: usize, count: u64| counts[at] = counts[at].saturating_add(count);
    match distribution {
        "upper" => return add(counts, place(upper), count),
        "midpoint" => return add(counts, place(f64::midpoint(lower, upper)), count),
        _ => {}
    }
    let first = place(lower);
    let last = place(upper).min(bounds.len() - 1).max(first);
    let places = (last - first + 1) as u64;
    let mut rest = count % places;
    // Each bucket gets an equal share. The remainder goes to the first buckets with `uniform`, and to random ones otherwise.
    for at in first..=last {
        let more = u64::from(distribution == "uniform" && rest > 0);
        rest -= more;
        add(counts, at, count / places + more);
    }
    for _ in 0..rest {
        add(counts, first + rand::random_range(0..places) as usize, 1);
    }
}
