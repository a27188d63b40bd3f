//! Converts series to the form that clients of Tempo's API expect. Rules and joins do not use this form: labels identify their alerts and
//! recorded series, and an aggregate without spans has no series there, as in PromQL.

use super::aggregates;
use super::span_aggregate::{NIL, fill_with_zeros, series_name, set_label};
use model::attribute::Value;
use model::{Labels, LabelsBuilder, Series};
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use traceql_syntax::ast::{FirstStage, MetricsAggregate, MetricsExpr, RangeFunction};

/// Returns the series for an `aggregate` that found no spans: all zeros for an ungrouped count or rate, otherwise `None`.
pub(super) fn series_without_spans(aggregate: &MetricsAggregate, step_count: u32) -> Option<StepSeries> {
    let FirstStage::Range { function: function @ (RangeFunction::Rate | RangeFunction::Count), by } =
        &aggregate.stage
    else {
        return None;
    };
    let labels = Labels::from_pairs([(METRIC_NAME, series_name(function, by)?.as_str())]);
    Some(StepSeries::new(labels, fill_with_zeros(&[], step_count)))
}

/// Keeps the `count` series with the greatest sums of absolute values, in their order.
pub(super) fn keep_greatest(series: &mut Vec<Series>, count: usize) {
    let sums: Vec<f64> =
        series.iter().map(|one| one.points.iter().map(|(_, value)| value.abs()).sum()).collect();
    let mut positions: Vec<usize> = (0..series.len()).collect();
    positions.sort_by(|a, b| sums[*b].total_cmp(&sums[*a]));
    let mut is_kept = vec![false; series.len()];
    positions.into_iter().take(count).for_each(|at| is_kept[at] = true);
    let mut is_kept = is_kept.into_iter();
    series.retain(|_| is_kept.next().unwrap_or(false));
}

/// Removes the labels of missing attributes from the series of `expr`. Grafana names a series by its labels, so a series with no labels
/// left gets the first `by(…)` field with the value `nil`. Without grouping, it gets the name of the expression.
pub(super) fn relabel(series: &mut [Series], expr: &MetricsExpr) {
    // The series of `compare()` keep their labels, because there `nil` marks the total of an attribute.
    if expr.is_compare() {
        return;
    }
    let first_field = aggregates(expr).into_iter().find_map(|aggregate| match &aggregate.stage {
        FirstStage::Range { by, .. } => by.first().map(ToString::to_string),
        FirstStage::Compare(_) => None,
    });
    let fallback = match first_field {
        Some(field) => {
            let mut builder = LabelsBuilder::default();
            set_label(&mut builder, &field, &Value::String(NIL.to_owned()));
            Some(builder.build())
        }
        None => name(expr).map(|name| Labels::from_pairs([(METRIC_NAME, name.as_str())])),
    };
    for one in series {
        let mut builder = LabelsBuilder::default();
        for (name, value) in one.labels.iter().filter(|(_, value)| *value != NIL) {
            builder.set(name, value);
        }
        one.labels = fallback.clone().filter(|_| builder.is_empty()).unwrap_or_else(|| builder.build());
    }
}

/// Name of the series of an expression without groups, such as `(rate / rate)`. Numbers do not change a name.
fn name(expr: &MetricsExpr) -> Option<String> {
    match expr {
        MetricsExpr::Aggregate(aggregate) => match &aggregate.stage {
            FirstStage::Range { function, by } => series_name(function, by),
            FirstStage::Compare(_) => None,
        },
        MetricsExpr::Number(_) => None,
        MetricsExpr::SecondStages(inner, _) => name(inner),
        MetricsExpr::Binary(binary) => match (name(&binary.left), name(&binary.right)) {
            (Some(left), Some(right)) => Some(format!("({left} {} {right})", binary.op.text())),
            (left, right) => left.or(right),
        },
    }
}
