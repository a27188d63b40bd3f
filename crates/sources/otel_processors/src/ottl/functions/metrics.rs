//! Functions that modify a metric, or derive new metrics from it.

mod aggregate;
mod buckets;
mod derive;
pub mod points;

pub use aggregate::add_histogram;

use super::function;
use crate::data::{FieldContent, Record};
use crate::ottl::call::{Call, Function};
use crate::ottl::eval_context::EvalContext;
use crate::ottl::path::RecordLevel;
use crate::ottl::value::{NIL, Value};
use base::{Error, Result};
use points::{
    GAUGE, HISTOGRAM, Number, SUM, SUMMARY, change_messages, fixed_values, float, set_fixed_values, set_float,
};

/// Fields of a metric.
const NAME: u32 = 1;
const DESCRIPTION: u32 = 2;
const UNIT: u32 = 3;
/// Temporality of metrics that count since their start.
const CUMULATIVE: u64 = 2;

pub const FUNCTIONS: &[Function] = &[
    function("convert_sum_to_gauge", "", |_, ctx| {
        let metric = ctx.record(RecordLevel::Item)?;
        if metric.inner_number() == SUM {
            // Clears the fields that only a sum has: `aggregation_temporality` (2) and `is_monotonic` (3).
            metric.set_inner_field(2, 0);
            metric.set_inner_field(3, 0);
            metric.set_inner_number(GAUGE);
        }
        Ok(NIL)
    }),
    function("convert_gauge_to_sum", "aggregation_temporality is_monotonic", gauge_to_sum),
    function("copy_metric", "name? description/desc? unit?", copy),
    function("scale_metric", "factor unit?", scale),
    function("extract_count_metric", "is_monotonic suffix?", |call, ctx| derive::extract(call, ctx, true)),
    function("extract_sum_metric", "is_monotonic suffix?", |call, ctx| derive::extract(call, ctx, false)),
    function(
        "convert_summary_count_val_to_sum",
        "aggregation_temporality is_monotonic suffix?",
        |call, ctx| derive::of_summary(call, ctx, true),
    ),
    function(
        "convert_summary_sum_val_to_sum",
        "aggregation_temporality is_monotonic suffix?",
        |call, ctx| derive::of_summary(call, ctx, false),
    ),
    function("convert_summary_quantile_val_to_gauge", "attribute_key? suffix?", derive::quantiles),
    function("extract_percentile_metric", "percentile suffix?", buckets::percentile),
    function(
        "convert_exponential_histogram_to_histogram",
        "distribution explicit_bounds",
        buckets::with_bounds,
    ),
    function("aggregate_on_attributes", "function attributes?", aggregate::on_attributes),
    function(
        "aggregate_on_attribute_value",
        "function attribute values new_value",
        aggregate::on_attribute_value,
    ),
    MERGE_BUCKETS,
];

/// The functions that run on a single data point.
pub const OF_POINTS: &[Function] = &[MERGE_BUCKETS];

const MERGE_BUCKETS: Function = function("merge_histogram_buckets", "target_value method?", buckets::merge);

/// Converts the name of a temporality to its value in OTLP's `AggregationTemporality`.
fn temporality(name: &str) -> Result<u64> {
    match name {
        "delta" => Ok(1),
        "cumulative" => Ok(CUMULATIVE),
        other => Err(Error::invalid(format!("the temporality is delta or cumulative, not {other:?}"))),
    }
}

fn gauge_to_sum<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let temporality = temporality(&call.text(0, ctx)?)?;
    let is_monotonic = call.flag(1, false, ctx)?;
    let metric = ctx.record(RecordLevel::Item)?;
    if metric.inner_number() == GAUGE {
        metric.set_inner_number(SUM);
        metric.set_inner_field(2, temporality);
        metric.set_inner_field(3, u64::from(is_monotonic));
    }
    Ok(NIL)
}

fn copy<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let mut new = ctx.record(RecordLevel::Item)?.clone();
    for (at, field) in [(0, NAME), (1, DESCRIPTION), (2, UNIT)] {
        if call.has(at) {
            let text = call.text(at, ctx)?.into_owned().into_bytes();
            new.set_field(field, Some(FieldContent::Bytes(text.into())));
        }
    }
    ctx.added.push(new);
    Ok(NIL)
}

fn scale<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let factor = call.float(0, ctx)?;
    let unit = if call.has(1) { Some(call.text(1, ctx)?.into_owned()) } else { None };
    let metric = ctx.record(RecordLevel::Item)?;
    let kind = metric.inner_number();
    if ![GAUGE, SUM, HISTOGRAM, SUMMARY].contains(&kind) {
        return Err(Error::invalid("scale_metric: the metric is no gauge, sum, histogram or summary"));
    }
    let mut points = metric.take_inner();
    for point in &mut points {
        match kind {
            HISTOGRAM => scale_histogram(point, factor),
            SUMMARY => {
                // In a summary point, field 5 is the sum and field 6 holds the quantiles, each with its value
                // in field 2.
                let sum = float(point, 5).unwrap_or_default();
                set_float(point, 5, sum * factor);
                change_messages(point, 6, |number, value| (number == 2).then(|| scaled(value, factor)));
            }
            _ => {
                if let Some(number) = Number::of(point) {
                    number.scaled(factor).set(point);
                }
            }
        }
    }
    metric.put_inner(points, true);
    if let Some(unit) = unit {
        metric.set_field(UNIT, Some(FieldContent::Bytes(unit.into_bytes().into())));
    }
    Ok(NIL)
}

/// Scales the sum, minimum, maximum, bucket bounds (field 7) and exemplars (field 8) of a histogram point. An
/// exemplar's value is a float in field 3 or an integer in field 6.
fn scale_histogram(point: &mut Record<'_>, factor: f64) {
    // Sum, minimum and maximum.
    for field in [5, 11, 12] {
        if let Some(value) = float(point, field) {
            set_float(point, field, value * factor);
        }
    }
    let bounds = fixed_values(point, 7);
    set_fixed_values(point, 7, bounds.into_iter().map(|bits| (f64::from_bits(bits) * factor).to_bits()));
    change_messages(point, 8, |number, value| match number {
        3 => Some(scaled(value, factor)),
        6 => Some((value as i64 as f64 * factor) as i64 as u64),
        _ => None,
    });
}

/// Multiplies the `f64` stored in `bits` by `factor`, and returns the bits of the result.
fn scaled(bits: u64, factor: f64) -> u64 {
    (f64::from_bits(bits) * factor).to_bits()
}

/// Returns the metric on which a function runs, or `None` if its type is not one of `kinds`.
fn metric_of<'s, 'a>(ctx: &'s mut EvalContext<'_, 'a>, kinds: &[u32]) -> Result<Option<&'s mut Record<'a>>> {
    let metric = ctx.record(RecordLevel::Item)?;
    let is_one_of = kinds.contains(&metric.inner_number());
    Ok(is_one_of.then_some(metric))
}

pub const CONVERTERS: &[Function] = &[
    function("HasAttrKeyOnDatapoint", "key", has_attribute),
    function("HasAttrOnDatapoint", "key value", has_attribute),
];

/// Whether a point of the metric has an attribute, with the value if one is named.
fn has_attribute<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let key = call.text(0, ctx)?;
    let wanted = if call.has(1) { Some(call.text(1, ctx)?) } else { None };
    let metric = ctx.record(RecordLevel::Item)?;
    let mut points = metric.take_inner();
    let has = points.iter_mut().any(|point| {
        let value = crate::data::attribute(point.attributes(), key.as_bytes());
        value.is_some_and(|value| wanted.as_ref().is_none_or(|wanted| *value.text() == *wanted.as_bytes()))
    });
    metric.put_inner(points, false);
    Ok(Value::bool(has))
}

#[cfg(test)]
mod tests;
