//! Metrics that are made of counts, sums and quantiles of another one.

use super::points::{EXPONENTIAL, GAUGE, HISTOGRAM, Number, SUM, SUMMARY, float, number_point};
use super::{CUMULATIVE, DESCRIPTION, NAME, UNIT, metric_of, temporality};
use crate::data::{FieldContent, METRIC, Record, set_attribute};
use crate::ottl::call::Call;
use crate::ottl::eval_context::EvalContext;
use crate::ottl::value::{NIL, Value};
use base::{Error, Result};
use template::go;
use wire::otlp::value::AnyValue;
use wire::protobuf::{FieldReader, FieldValue};

/// Creates a metric with the name of `of` plus `suffix`, and with the same description and unit.
pub fn beside<'a>(of: &mut Record<'a>, suffix: &str, kind: u32, points: Vec<Record<'a>>) -> Record<'a> {
    let mut new = Record::new(&METRIC);
    let name = [&*of.text(NAME), suffix.as_bytes()].concat();
    new.set_field(NAME, Some(FieldContent::Bytes(name.into())));
    for field in [DESCRIPTION, UNIT] {
        new.set_field(field, of.field(field).cloned());
    }
    new.set_inner_number(kind);
    new.put_inner(points, true);
    new
}

/// The counts or sums of a metric's points.
fn values<'a>(metric: &mut Record<'a>, is_count: bool) -> Vec<Record<'a>> {
    let is_summary = metric.inner_number() == SUMMARY;
    let mut points = metric.take_inner();
    let found = points.iter_mut().filter_map(|point| {
        let value = if is_count {
            Number::Int(point.number(4) as i64)
        } else {
            // A summary always has a sum.
            Number::Float(float(point, 5).or(is_summary.then_some(0.0))?)
        };
        Some(number_point(point, value))
    });
    let found = found.collect();
    metric.put_inner(points, false);
    found
}

/// `extract_count_metric` and `extract_sum_metric`.
pub fn extract<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>, is_count: bool) -> Result<Value<'a>> {
    let is_monotonic = call.flag(0, false, ctx)?;
    let suffix = call.text_or(1, if is_count { "_count" } else { "_sum" }, ctx)?.into_owned();
    let Some(metric) = metric_of(ctx, &[HISTOGRAM, EXPONENTIAL, SUMMARY])? else {
        return Err(Error::invalid(format!("{}: the metric is no histogram or summary", call.function.name)));
    };
    let temporality = if metric.inner_number() == SUMMARY { CUMULATIVE } else { metric.inner_field(2) };
    let points = values(metric, is_count);
    let mut new = beside(metric, &suffix, SUM, points);
    if is_count {
        new.set_field(UNIT, Some(FieldContent::Bytes(b"1".into())));
    }
    add_sum(ctx, new, temporality, is_monotonic);
    Ok(NIL)
}

fn add_sum<'a>(ctx: &mut EvalContext<'_, 'a>, mut new: Record<'a>, temporality: u64, is_monotonic: bool) {
    new.set_inner_field(2, temporality);
    new.set_inner_field(3, u64::from(is_monotonic));
    let points = new.take_inner();
    let is_empty = points.is_empty();
    new.put_inner(points, true);
    if !is_empty {
        ctx.added.push(new);
    }
}

/// `convert_summary_count_val_to_sum` and `convert_summary_sum_val_to_sum`.
pub fn of_summary<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>, is_count: bool) -> Result<Value<'a>> {
    let temporality = temporality(&call.text(0, ctx)?)?;
    let is_monotonic = call.flag(1, false, ctx)?;
    let suffix = call.text_or(2, if is_count { "_count" } else { "_sum" }, ctx)?.into_owned();
    if let Some(metric) = metric_of(ctx, &[SUMMARY])? {
        let points = values(metric, is_count);
        let new = beside(metric, &suffix, SUM, points);
        add_sum(ctx, new, temporality, is_monotonic);
    }
    Ok(NIL)
}

/// `convert_summary_quantile_val_to_gauge`.
pub fn quantiles<'a>(call: &'a Call, ctx: &mut EvalContext<'_, 'a>) -> Result<Value<'a>> {
    let key = call.text_or(0, "quantile", ctx)?.into_owned();
    let suffix = call.text_or(1, ".quantiles", ctx)?.into_owned();
    let Some(metric) = metric_of(ctx, &[SUMMARY])? else { return Ok(NIL) };
    let mut summaries = metric.take_inner();
    let mut points = Vec::new();
    for summary in &mut summaries {
        let messages: Vec<FieldContent<'_>> = summary.all_fields(6).cloned().collect();
        for message in messages {
            let FieldContent::Bytes(message) = message else { continue };
            let mut quantile = 0.0;
            let mut value = 0.0;
            let mut fields = FieldReader::new(&message, "quantile");
            while let Ok(Some((number, FieldValue::Fixed64(bits)))) = fields.next_field() {
                *(if number == 1 { &mut quantile } else { &mut value }) = f64::from_bits(bits);
            }
            let mut point = number_point(summary, Number::Float(value));
            let quantile = AnyValue::String(quantile_text(quantile).into_bytes().into());
            set_attribute(point.attributes_mut(), key.clone().into_bytes().into(), quantile);
            points.push(point);
        }
    }
    metric.put_inner(summaries, false);
    let new = beside(metric, &suffix, GAUGE, points);
    ctx.added.push(new);
    Ok(NIL)
}

/// Formats a quantile other than 0 and 1 with at least two decimals, such as `0.50`.
fn quantile_text(quantile: f64) -> String {
    let text = go::format_float(quantile, b'f', -1);
    if text.len() < 4 && text != "0" && text != "1" { text + "0" } else { text }
}
