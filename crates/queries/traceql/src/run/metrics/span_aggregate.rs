//! Aggregate functions over spans, such as `rate() by(…)`: which spans count, the labels of their series, and
//! the values of the series over windows.
//!
//! Each span is assigned to a series and a pane, and added to a `PartialSeries`. `SpanAggregate::series`
//! later evaluates the windows. `add_trace` is the general path, for queries that need whole traces.
//! `add_run`, `count_run` and `add_range` are successively faster paths for conditions on single spans. They
//! avoid evaluating `by(…)` for every span by caching the series number per `Decisive` part: the span's
//! origin (resource and scope), or its form (name, kind and status).

use super::partial_series::{PartialSeries, SpanCount};
use super::{BUCKET_LABEL, QUANTILE_LABEL};
use crate::run::fetch::SpanRun;
use crate::run::pipeline::{GroupKey, Items, OriginSpan, Trace, Value};
use crate::run::run_filter::Decisive;
use crate::run::search::to_attribute;
use base::unit::go_duration_text;
use hashbrown::HashMap;
use model::attribute::{self, TextType};
use model::span::Origin;
use model::{Labels, LabelsBuilder, SpanRef, SpanWeights, TimeRange};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind};
use query_shared::eval::series::{METRIC_NAME, StepSeries};
use query_shared::eval::window::{Steps, Windows};
use query_shared::eval::window_function::WindowFunction;
use query_shared::operators::RangeOp;
use smallvec::SmallVec;
use std::ops::Range;
use traceql_syntax::ast::{
    AggregateOp, Attribute, Field, FieldBinary, FieldExpr, FieldOp, Literal, Pipeline, RangeFunction, Scope,
    SpansetBinary, SpansetExpr, SpansetOp, Stage,
};
use traceql_syntax::prefilter::{is_span_local, is_span_local_field};

/// Label value for a missing attribute.
pub const NIL: &str = "nil";

/// Aggregate function over windows of spans.
pub(super) struct SpanAggregate {
    /// Pipeline that selects the spans.
    pub pipeline: Pipeline,
    /// Windows of the steps.
    pub windows: Windows,
    pub weights: SpanWeights,
    function: RangeFunction,
    accumulator_kind: AccumulatorKind,
    /// Fields of `by(…)` with the names of their labels.
    by: Vec<(String, Field)>,
    /// Part of a span that decides to which series it belongs.
    decisive: Decisive,
    /// The span attribute that, together with the origin, determines a span's series, if there is such an attribute.
    decisive_attribute: Option<String>,
    /// Name of the function. It is a label only if the series have no others.
    name: Option<String>,
}

impl SpanAggregate {
    /// Creates an aggregate over windows of `range_ns` that end at `steps`.
    pub fn new(
        pipeline: &Pipeline,
        function: &RangeFunction,
        by: &[Field],
        steps: &Steps,
        range_ns: i64,
        weights: SpanWeights,
    ) -> Self {
        let windows = Windows::new(steps, range_ns, 0);
        let window_function = WindowFunction::new(range_op(function), None, windows.range_ns());
        Self {
            pipeline: pipeline.clone(),
            windows,
            weights,
            accumulator_kind: window_function.accumulator_kind(),
            function: function.clone(),
            by: by.iter().map(|field| (field.to_string(), field.clone())).collect(),
            decisive: by.iter().map(Decisive::of_field).max().unwrap_or(Decisive::Origin),
            decisive_attribute: decisive_attribute(by),
            name: series_name(function, by),
        }
    }

    fn value_field(&self) -> Option<&Field> {
        match &self.function {
            RangeFunction::Rate | RangeFunction::Count => None,
            RangeFunction::Over(_, field)
            | RangeFunction::Quantile(field, _)
            | RangeFunction::Histogram(field) => Some(field),
        }
    }

    /// All fields that the aggregate reads.
    pub fn fields(&self) -> Vec<Field> {
        let own = self.by.iter().map(|(_, field)| field).chain(self.value_field()).cloned();
        self.pipeline.fields().into_iter().chain(own).collect()
    }

    /// Number of series that each accumulator gives.
    pub fn series_per_accumulator(&self) -> usize {
        match &self.function {
            RangeFunction::Quantile(_, quantiles) => quantiles.len().max(1),
            _ => 1,
        }
    }

    /// Whether the function needs all values, for quantiles.
    pub fn has_quantiles(&self) -> bool {
        matches!(self.function, RangeFunction::Quantile(..))
    }

    /// Whether a span can be filtered and assigned to a series without the rest of its trace.
    pub fn is_span_local(&self) -> bool {
        let mut fields = self.by.iter().map(|(_, field)| field).chain(self.value_field());
        is_local_pipeline(&self.pipeline) && fields.all(is_span_local_field)
    }

    /// Adds `rows` of `run`, ascending, to `out`.
    pub fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        if self.value_field().is_none() && self.decisive != Decisive::Span {
            return self.count_run(run, rows, out);
        }
        let columns = &*run.spans.columns;
        let origin = &*run.origin;
        // Series numbers are cached in `known` by form or for the whole run, or in `by_text` by the value of
        // the decisive attribute.
        let mut known = match self.decisive {
            Decisive::Form => vec![None; columns.forms.values.len()],
            Decisive::Origin | Decisive::Span => vec![None],
        };
        let mut by_text = HashMap::new();
        // The query's conditions select array elements separately for each span, so this shortcut cannot be used with arrays.
        let decisive_attribute = self.decisive_attribute.as_ref().filter(|_| !has_array(origin));
        // Neighbouring spans are mostly in the same pane.
        let mut last: Option<(i64, Option<u64>)> = None;
        for row in rows {
            let spans = [OriginSpan { span: SpanRef::new(columns, row), origin }];
            let start_ns = spans[0].span.start_ns();
            let pane = match last.filter(|(end_ns, _)| start_ns <= *end_ns) {
                Some((_, pane)) => pane,
                None => {
                    let pane = self.windows.pane(start_ns);
                    last = Some((self.windows.pane_end(start_ns), pane));
                    pane
                }
            };
            let Some(pane) = pane else { continue };
            let form = columns.forms.numbers.get(row).map_or(0, |form| *form as usize);
            let mut unknown = None;
            let number = match self.decisive {
                Decisive::Origin => known.first_mut(),
                Decisive::Form => known.get_mut(form),
                Decisive::Span => {
                    let text = decisive_attribute.map(|name| columns.attributes.get(row, name));
                    let text =
                        text.filter(|text| text.is_none_or(|text| text.text_type != TextType::Encoded));
                    text.map(|text| by_text.entry(text).or_default())
                }
            };
            self.add(&Trace::new(&spans), 0, pane, number.unwrap_or(&mut unknown), out);
        }
    }

    /// Adds a contiguous range of `rows` to `out`. If every row counts once for the same series, only the pane boundaries need to be found.
    pub fn add_range(&self, run: &SpanRun, rows: Range<usize>, out: &mut PartialSeries) {
        let columns = &*run.spans.columns;
        let origin = &*run.origin;
        let has_weights = || {
            let has_states = columns.details.values.iter().any(|details| !details.trace_state.is_empty());
            self.weights.attribute.is_some() || self.weights.reads_trace_state && has_states
        };
        if self.value_field().is_some() || self.decisive != Decisive::Origin || has_weights() {
            return self.add_run(run, rows, out);
        }
        let span_at = |row| OriginSpan { span: SpanRef::new(columns, row), origin };
        let mut first = rows.start;
        while let Some(starts_ns @ [start_ns, ..]) = columns.starts_ns.get(first..rows.end) {
            let end_ns = self.windows.pane_end(*start_ns);
            let count = count_until(starts_ns, end_ns).max(1);
            if let Some(pane) = self.windows.pane(*start_ns) {
                let number = out.number_of_origin(origin, |out| {
                    self.series_number(&Trace::new(&[span_at(first)]), 0, None, out)
                });
                let place = Some((number, pane));
                let weight = count as f64;
                let spans = count as u32;
                out.add_count(&SpanCount { form: 0, end_ns, place, weight, spans }, self.accumulator_kind);
                let mut at = 0;
                while let Some(wanted) = out.exemplars.first_wanted(&starts_ns[at..count]) {
                    out.add_exemplar(number, &span_at(first + at + wanted), None);
                    at += wanted + 1;
                }
            }
            first += count;
        }
    }

    /// A faster [`SpanAggregate::add_run`] for counting functions, when a span's form determines its series. Consecutive spans with the
    /// same series and pane are counted first and added together.
    fn count_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        let columns = &*run.spans.columns;
        let origin = &*run.origin;
        let has_forms = self.decisive == Decisive::Form;
        let mut numbers: Vec<Option<u32>> =
            vec![None; if has_forms { columns.forms.values.len() } else { 1 }];
        let mut group = SpanCount::default();
        for row in rows {
            let spans = [OriginSpan { span: SpanRef::new(columns, row), origin }];
            let weight = out.weigh(&self.weights, &spans[0]);
            if weight == 0.0 {
                continue;
            }
            let start_ns = columns.starts_ns[row];
            let form = columns.forms.numbers.get(row).filter(|_| has_forms).map_or(0, |form| *form as usize);
            if start_ns > group.end_ns || form != group.form {
                out.add_count(&group, self.accumulator_kind);
                let pane = self.windows.pane(start_ns);
                let end_ns = self.windows.pane_end(start_ns);
                group = SpanCount { form, end_ns, ..SpanCount::default() };
                if let Some(pane) = pane {
                    let known = numbers.get(form).copied().flatten();
                    let number =
                        known.unwrap_or_else(|| self.series_number(&Trace::new(&spans), 0, None, out));
                    if let Some(known) = numbers.get_mut(form) {
                        *known = Some(number);
                    }
                    group.place = Some((number, pane));
                }
            }
            group.weight += weight;
            group.spans += 1;
            if let Some((number, _)) = group.place {
                out.add_exemplar(number, &spans[0], None);
            }
        }
        out.add_count(&group, self.accumulator_kind);
    }

    /// Adds the spans that the pipeline selects in a trace, and that start in `slice`, to `out`.
    pub fn add_trace(&self, spans: &[OriginSpan<'_>], slice: TimeRange, out: &mut PartialSeries) {
        let trace = Trace::new(spans);
        let selected = trace.run(&self.pipeline).into_iter().flat_map(|set| set.spans);
        let mut by_time: Vec<(i64, usize)> = selected.map(|at| (spans[at].span.start_ns(), at)).collect();
        by_time.retain(|(start_ns, _)| slice.contains(*start_ns));
        // Accumulators are fastest in time order.
        by_time.sort_unstable();
        by_time.dedup();
        for (start_ns, at) in by_time {
            if let Some(pane) = self.windows.pane(start_ns) {
                self.add(&trace, at, pane, &mut None, out);
            }
        }
    }

    /// Adds the span at index `at` to `pane`. `known` caches the number of its series, and is filled in here.
    /// It is not used for histograms, whose series also depend on the bucket.
    fn add(&self, trace: &Trace<'_>, at: usize, pane: u64, known: &mut Option<u32>, out: &mut PartialSeries) {
        let span = &trace.spans()[at];
        let kind = self.accumulator_kind;
        let weight = out.weigh(&self.weights, span);
        if weight == 0.0 {
            return;
        }
        for (bucket, value) in self.values(trace, at) {
            let number = match (bucket, *known) {
                (None, Some(number)) => number,
                _ => self.series_number(trace, at, bucket, out),
            };
            *known = bucket.is_none().then_some(number);
            let exemplar_value = self.value_field().map(|_| value).filter(|_| bucket.is_none());
            out.update(number, kind, pane, (value, weight), span, exemplar_value);
        }
    }

    /// Number of the series to which the span at `at` belongs, for histograms with its bucket.
    fn series_number(
        &self,
        trace: &Trace<'_>,
        at: usize,
        bucket: Option<f64>,
        out: &mut PartialSeries,
    ) -> u32 {
        let keys = self.by.iter().map(|(_, field)| GroupKey(trace.group_value(&self.pipeline, field, at)));
        let keys: SmallVec<GroupKey<'_>, 3> =
            keys.chain(bucket.map(|bucket| GroupKey(Value::Float(bucket)))).collect();
        out.number(&keys, self.accumulator_kind, || self.labels(trace, at, bucket))
    }

    /// Values that the span at `at` adds, for histograms with their bucket.
    fn values(&self, trace: &Trace<'_>, at: usize) -> SmallVec<(Option<f64>, f64), 1> {
        match &self.function {
            RangeFunction::Rate | RangeFunction::Count => SmallVec::from([(None, 1.0)]),
            RangeFunction::Over(_, field) | RangeFunction::Quantile(field, _) => {
                let value = trace.group_value(&self.pipeline, field, at);
                elements(&value).filter_map(|value| Some((None, number(value)?))).collect()
            }
            RangeFunction::Histogram(field) => {
                let value = trace.group_value(&self.pipeline, field, at);
                elements(&value).filter_map(|value| Some((Some(bucket(value)?), 1.0))).collect()
            }
        }
    }

    fn labels(&self, trace: &Trace<'_>, at: usize, bucket: Option<f64>) -> Labels {
        let mut builder = LabelsBuilder::default();
        if let Some(name) = &self.name {
            builder.set(METRIC_NAME, name);
        }
        for (name, field) in &self.by {
            set_label(&mut builder, name, &label_value(trace.group_value(&self.pipeline, field, at)));
        }
        if let Some(bucket) = bucket {
            set_label(&mut builder, BUCKET_LABEL, &attribute::Value::Double(bucket));
        }
        builder.build()
    }

    /// Evaluates the function at each step. `quantile_over_time` gives one series for each quantile.
    pub fn series(&self, labels: Labels, accumulator: Accumulator) -> Vec<StepSeries> {
        let windows = &self.windows;
        let op = range_op(&self.function);
        let function = |parameter| WindowFunction::new(op, parameter, windows.range_ns());
        match &self.function {
            RangeFunction::Quantile(_, quantiles) => {
                let series = |quantile: &f64| {
                    let mut builder = LabelsBuilder::from(labels.as_ref());
                    set_label(&mut builder, QUANTILE_LABEL, &attribute::Value::Double(*quantile));
                    let points = function(Some(*quantile)).evaluate(accumulator.clone(), windows);
                    StepSeries::new(builder.build(), points)
                };
                quantiles.iter().map(series).collect()
            }
            RangeFunction::Over(..) => {
                vec![StepSeries::new(labels, function(None).evaluate(accumulator, windows))]
            }
            RangeFunction::Rate | RangeFunction::Count | RangeFunction::Histogram(_) => {
                let points = function(None).evaluate(accumulator, windows);
                vec![StepSeries::new(labels, fill_with_zeros(&points, windows.count()))]
            }
        }
    }
}

/// Counts the sorted `times_ns` up to `last_ns`. The last time is checked first, because most runs lie in one pane and a binary search
/// would miss the cache at each step.
fn count_until(times_ns: &[i64], last_ns: i64) -> usize {
    match times_ns.last() {
        Some(time_ns) if *time_ns <= last_ns => times_ns.len(),
        _ => times_ns.partition_point(|time_ns| *time_ns <= last_ns),
    }
}

/// Returns the name of the span attribute in `by` if it is the only field there that the span's origin does not determine.
fn decisive_attribute(by: &[Field]) -> Option<String> {
    let mut fields = by.iter().filter(|field| Decisive::of_field(field) != Decisive::Origin);
    match (fields.next()?, fields.next()) {
        (Field::Attribute(Attribute { scope: Scope::Span | Scope::Any, name }), None) => Some(name.clone()),
        _ => None,
    }
}

/// Whether the pipeline is equivalent to one condition that can be tested on each span alone.
pub fn is_local_pipeline(pipeline: &Pipeline) -> bool {
    // Filters of different stages may match different events, which one condition with `&&` cannot express.
    let filters_items = |stage: &&Stage| {
        matches!(stage, Stage::Spansets(_)) && stage.fields().iter().any(|field| Items::of(field).is_some())
    };
    pipeline.stages.iter().filter(filters_items).count() <= 1
        && pipeline.stages.iter().all(|stage| match stage {
            Stage::Spansets(expr) => are_local_filters(expr),
            Stage::By(expr) => is_span_local(expr),
            Stage::Coalesce | Stage::Select(_) => true,
            Stage::Scalar(_) => false,
        })
}

/// Condition for the spans that a pipeline selects. [`is_local_pipeline`] must be true for the pipeline.
pub fn local_condition(pipeline: &Pipeline) -> FieldExpr {
    let join = |op, left, right| FieldExpr::Binary(Box::new(FieldBinary { op, left, right }));
    let conditions = pipeline.stages.iter().filter_map(|stage| match stage {
        Stage::Spansets(expr) => Some(any_filter(expr)),
        _ => None,
    });
    let all = conditions.reduce(|left, right| join(FieldOp::And, left, right));
    all.unwrap_or(FieldExpr::Literal(Literal::Bool(true)))
}

/// Condition that one of the filters in `expr` holds.
fn any_filter(expr: &SpansetExpr) -> FieldExpr {
    match expr {
        SpansetExpr::Filter(filter) => filter.clone(),
        SpansetExpr::Pipeline(pipeline) => local_condition(pipeline),
        SpansetExpr::Binary(binary) => {
            let left = any_filter(&binary.left);
            let right = any_filter(&binary.right);
            FieldExpr::Binary(Box::new(FieldBinary { op: FieldOp::Or, left, right }))
        }
    }
}

/// Whether `expr` consists only of filters joined by `||`, each of which depends on a single span.
fn are_local_filters(expr: &SpansetExpr) -> bool {
    match expr {
        SpansetExpr::Filter(filter) => is_span_local(filter),
        SpansetExpr::Pipeline(_) => false,
        SpansetExpr::Binary(binary) => {
            let SpansetBinary { op, left, right } = &**binary;
            *op == SpansetOp::Or && are_local_filters(left) && are_local_filters(right)
        }
    }
}

/// Returns the equivalent function of LogQL.
fn range_op(function: &RangeFunction) -> RangeOp {
    match function {
        RangeFunction::Rate => RangeOp::Rate,
        RangeFunction::Count | RangeFunction::Histogram(_) => RangeOp::CountOverTime,
        RangeFunction::Over(AggregateOp::Avg, _) => RangeOp::AvgOverTime,
        RangeFunction::Over(AggregateOp::Max, _) => RangeOp::MaxOverTime,
        RangeFunction::Over(AggregateOp::Min, _) => RangeOp::MinOverTime,
        RangeFunction::Over(AggregateOp::Sum, _) => RangeOp::SumOverTime,
        RangeFunction::Quantile(..) => RangeOp::QuantileOverTime,
    }
}

/// Name of the series of `function`, as in queries; `None` if they have other labels.
pub(super) fn series_name(function: &RangeFunction, by: &[Field]) -> Option<String> {
    match function {
        _ if !by.is_empty() => None,
        RangeFunction::Rate => Some("rate".to_owned()),
        RangeFunction::Count => Some("count_over_time".to_owned()),
        RangeFunction::Over(op, _) => Some(format!("{}_over_time", op.text())),
        RangeFunction::Quantile(..) | RangeFunction::Histogram(_) => None,
    }
}

/// Returns the elements of an array, or the value itself.
fn elements<'v, 'a>(value: &'v Value<'a>) -> std::slice::Iter<'v, Value<'a>> {
    match value {
        Value::Array(values) => values.iter(),
        value => std::slice::from_ref(value).iter(),
    }
}

/// Converts to a number; durations to seconds. `None` for other values.
fn number(value: &Value<'_>) -> Option<f64> {
    match value {
        Value::Duration(ns) => Some(*ns as f64 / 1e9),
        value => value.as_f64(),
    }
}

/// Returns the upper bound of a value's histogram bucket: the smallest power of two that is not less than the
/// value. Durations are rounded up in nanoseconds, and the bound is then converted to seconds. Zero and
/// negative numbers are in bucket 0.
fn bucket(value: &Value<'_>) -> Option<f64> {
    let number = value.as_f64().filter(|number| !number.is_nan())?;
    let bound = if number > 0.0 { power_of_two(number) } else { 0.0 };
    Some(if matches!(value, Value::Duration(_)) { bound / 1e9 } else { bound })
}

/// Smallest power of two that is not less than `number`, which must be positive.
fn power_of_two(number: f64) -> f64 {
    const EXPONENT: u64 = 0x7ff0_0000_0000_0000;
    // Without its fraction bits, a number is the largest power of two that is not greater.
    let below = f64::from_bits(number.max(f64::MIN_POSITIVE).to_bits() & EXPONENT);
    if below < number { below * 2.0 } else { below }
}

fn label_value(value: Value<'_>) -> attribute::Value {
    match value {
        Value::Duration(ns) => attribute::Value::String(go_duration_text(ns)),
        value => to_attribute(value).unwrap_or_else(|| attribute::Value::String(NIL.to_owned())),
    }
}

pub(super) fn set_label(builder: &mut LabelsBuilder, name: &str, value: &attribute::Value) {
    let (name, text) = value.to_label(name);
    builder.set(&name, &text);
}

/// Adds points with the value 0 for the steps without a point.
pub(super) fn fill_with_zeros(points: &[(u32, f64)], step_count: u32) -> Vec<(u32, f64)> {
    let mut filled: Vec<(u32, f64)> = (0..step_count).map(|step| (step, 0.0)).collect();
    for (step, value) in points {
        if let Some(point) = filled.get_mut(*step as usize) {
            point.1 = *value;
        }
    }
    filled
}

fn has_array(origin: &Origin) -> bool {
    let mut attributes = origin.resource.attributes.iter().chain(&origin.scope.attributes);
    attributes.any(|(_, value)| matches!(value, attribute::Value::Array(_)))
}

#[cfg(test)]
mod tests;
