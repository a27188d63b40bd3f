//! Functions that merge data points with the same attributes into one.

use super::metric_of;
use super::points::{
    Buckets, EXPONENTIAL, GAUGE, HISTOGRAM, Number, START, SUM, TIME, fixed_values, float, set_fixed_values,
    set_float,
};
use crate::data::{FieldContent, RESOURCE, Record};
use crate::ottl::call::Call;
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{NIL, Value};
use base::{Error, Result};
use indexmap::IndexMap;
use wire::otlp::value::{AnyValue, KeyValue};

const KINDS: [u32; 4] = [GAUGE, SUM, HISTOGRAM, EXPONENTIAL];
const FUNCTIONS: [&str; 6] = ["sum", "max", "min", "mean", "median", "count"];
const DELTA: u64 = 1;

/// `aggregate_on_attributes`.
pub fn on_attributes<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let function = function(call, ctx)?;
    let kept = if call.has(1) { Some(call.list(1, ctx)?) } else { None };
    aggregate(call, ctx, function, |point| {
        let is_kept = |pair: &KeyValue<'_>| {
            kept.as_ref().is_none_or(|kept| {
                kept.iter().any(|key| matches!(key, AnyValue::String(key) if *key == pair.key))
            })
        };
        point.attributes_mut().retain(is_kept);
    })
}

/// `aggregate_on_attribute_value`.
pub fn on_attribute_value<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let function = function(call, ctx)?;
    let key = call.text(1, ctx)?.into_owned();
    let values = call.list(2, ctx)?;
    let new = AnyValue::String(call.text(3, ctx)?.into_owned().into_bytes().into());
    aggregate(call, ctx, function, |point| {
        for pair in point.attributes_mut() {
            if *pair.key == *key.as_bytes() && values.contains(&pair.value) {
                pair.value = new.clone();
            }
        }
    })
}

fn function<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<&'static str> {
    let name = call.text(0, ctx)?;
    let known = FUNCTIONS.into_iter().find(|known| *known == name);
    known.ok_or_else(|| {
        Error::invalid(format!("the function is one of {}, not {name:?}", FUNCTIONS.join(", ")))
    })
}

/// Applies `change` to each point of the metric, groups the points by `key_of`, and merges each group into
/// one point with `function`.
fn aggregate<'a>(
    call: &Call,
    ctx: &mut EvalContext<'_, 'a>,
    function: &str,
    change: impl Fn(&mut Record<'a>),
) -> Result<Value<'a>> {
    let Some(metric) = metric_of(ctx, &KINDS)? else {
        return Err(Error::invalid(format!(
            "{}: the metric is no gauge, sum or histogram",
            call.function.name
        )));
    };
    let kind = metric.inner_number();
    if [HISTOGRAM, EXPONENTIAL].contains(&kind) && function != "sum" {
        return Err(Error::invalid(format!("{}: histograms can only be added", call.function.name)));
    }
    let is_delta = kind != GAUGE && metric.inner_field(2) == DELTA;
    let mut groups: IndexMap<Vec<u8>, Vec<Record<'a>>> = IndexMap::new();
    for mut point in metric.take_inner() {
        change(&mut point);
        groups.entry(key_of(&mut point, kind, is_delta)).or_default().push(point);
    }
    let merged = groups.into_values().filter_map(|group| merge(group, kind, function)).collect();
    metric.put_inner(merged, true);
    Ok(NIL)
}

/// Builds the key that is equal for points that can be merged.
///
/// It consists of the sorted attributes, the time and, for delta temporality, the start time. A histogram
/// adds its bounds (field 7). An exponential histogram adds its scale (6) and the offsets of its positive (8)
/// and negative (9) buckets.
fn key_of(point: &mut Record<'_>, kind: u32, is_delta: bool) -> Vec<u8> {
    let mut sorted = Record::new(&RESOURCE);
    sorted.attributes_mut().clone_from(point.attributes());
    sorted.attributes_mut().sort_by(|left, right| left.key.cmp(&right.key));
    let mut key = Vec::new();
    sorted.encode(&mut key);
    let mut numbers = vec![point.number(TIME), if is_delta { point.number(START) } else { 0 }];
    match kind {
        HISTOGRAM => numbers.extend(fixed_values(point, 7)),
        EXPONENTIAL => {
            numbers.push(point.number(6));
            numbers.extend([8, 9].map(|field| Buckets::of(point, field).offset as u64));
        }
        _ => {}
    }
    key.extend(numbers.into_iter().flat_map(u64::to_le_bytes));
    key
}

fn merge<'a>(mut group: Vec<Record<'a>>, kind: u32, function: &str) -> Option<Record<'a>> {
    let start = group.iter_mut().map(|point| point.number(START)).min()?;
    let mut merged = group.first()?.clone();
    if group.len() > 1 {
        merged.set_field(START, Some(FieldContent::Fixed64(start)));
    }
    match kind {
        HISTOGRAM | EXPONENTIAL => {
            for other in &mut group[1..] {
                add_histogram(&mut merged, other, kind);
            }
        }
        _ => {
            let numbers: Vec<Number> = group.iter_mut().filter_map(Number::of).collect();
            if let Some(number) = combined(&numbers, function) {
                number.set(&mut merged);
            }
        }
    }
    Some(merged)
}

/// Aggregates `numbers` with `function`. The result has the type of the first number.
fn combined(numbers: &[Number], function: &str) -> Option<Number> {
    let is_int = matches!(numbers.first()?, Number::Int(_));
    if is_int {
        let mut ints: Vec<i64> = numbers
            .iter()
            .map(|number| match number {
                Number::Int(value) => *value,
                Number::Float(value) => *value as i64,
            })
            .collect();
        let sum = ints.iter().fold(0i64, |sum, value| sum.wrapping_add(*value));
        let count = ints.len() as i64;
        ints.sort_unstable();
        let middle = ints.len() / 2;
        return Some(Number::Int(match function {
            "sum" => sum,
            "mean" => sum / count,
            "max" => *ints.last()?,
            "min" => *ints.first()?,
            "count" => count,
            _ if ints.len() % 2 == 1 => ints[middle],
            _ => ints[middle - 1].midpoint(ints[middle]),
        }));
    }
    let mut floats: Vec<f64> = numbers.iter().map(|number| number.as_float()).collect();
    let sum: f64 = floats.iter().sum();
    let count = floats.len() as f64;
    floats.sort_unstable_by(f64::total_cmp);
    let middle = floats.len() / 2;
    Some(Number::Float(match function {
        "sum" => sum,
        "mean" => sum / count,
        "max" => *floats.last()?,
        "min" => *floats.first()?,
        "count" => count,
        _ if floats.len() % 2 == 1 => floats[middle],
        _ => f64::midpoint(floats[middle - 1], floats[middle]),
    }))
}

/// Adds `other` to `merged`. Both must have the same bounds, or the same scale and offsets.
///
/// In both kinds of point, OTLP field 4 is the count and 5 is the sum. A histogram has its bucket counts in
/// field 6. An exponential histogram has its zero count in field 7, and its positive and negative buckets in
/// 8 and 9.
pub fn add_histogram(merged: &mut Record<'_>, other: &mut Record<'_>, kind: u32) {
    let count = merged.number(4).saturating_add(other.number(4));
    merged.set_field(4, Some(FieldContent::Fixed64(count)));
    if let Some(sum) = float(other, 5) {
        let sum = sum + float(merged, 5).unwrap_or_default();
        set_float(merged, 5, sum);
    }
    let add = |one: &mut Vec<u64>, other: &[u64]| {
        one.resize(one.len().max(other.len()), 0);
        one.iter_mut().zip(other).for_each(|(one, other)| *one = one.saturating_add(*other));
    };
    let (min, max) = if kind == HISTOGRAM { (11, 12) } else { (12, 13) };
    for (field, choose) in [(min, f64::min as fn(f64, f64) -> f64), (max, f64::max)] {
        // If either point lacks the minimum or maximum, that of the merged point is unknown.
        match (float(merged, field), float(other, field)) {
            (Some(one), Some(two)) => set_float(merged, field, choose(one, two)),
            _ => merged.set_field(field, None),
        }
    }
    if kind == HISTOGRAM {
        let mut counts = fixed_values(merged, 6);
        add(&mut counts, &fixed_values(other, 6));
        set_fixed_values(merged, 6, counts.into_iter());
        return;
    }
    for field in [8, 9] {
        let mut buckets = Buckets::of(merged, field);
        add(&mut buckets.counts, &Buckets::of(other, field).counts);
        buckets.set(merged, field);
    }
    let zero = merged.number(7).saturating_add(other.number(7));
    merged.set_field(7, Some(FieldContent::Fixed64(zero)));
}
