//! `compare({selection})`: counts the values of all attributes, apart for the spans of the selection and for all others.
//!
//! Each attribute gives series with its most frequent values, and one with the number of spans that have it. The label
//! [`META_TYPE_LABEL`] tells which spans a series counts. Ids, times and durations are left out, as hardly two are equal.

use super::partial_series::PartialSeries;
use super::span_aggregate::{NIL, fill_with_zeros, set_label};
use crate::run::fetch::SpanRun;
use crate::run::pipeline::{GroupKey, OriginSpan, Trace, Value};
use crate::run::search::to_attribute;
use hashbrown::HashMap;
use model::attribute;
use model::span::Attributes;
use model::{Labels, LabelsBuilder, SpanRef, SpanWeights};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind};
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::{Steps, Windows};
use query_shared::eval::window_function::WindowFunction;
use query_shared::operators::RangeOp;
use traceql_syntax::ast::{Compare, FieldExpr, Intrinsic, Pipeline, Scope};
use traceql_syntax::prefilter::is_span_local;

/// Label that tells which spans a series counts.
pub const META_TYPE_LABEL: &str = "__meta_type";

/// Label of the message that an attribute has more values than the result.
const META_ERROR_LABEL: &str = "__meta_error";

/// Comparison of the attributes of selected spans with those of all others.
pub(super) struct CompareAggregate {
    /// Pipeline that selects the spans of both groups.
    pub pipeline: Pipeline,
    /// Windows of the steps.
    pub windows: Windows,
    weights: SpanWeights,
    compare: Compare,
    kind: AccumulatorKind,
}

/// Series that a label set belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct AttributeKey {
    is_selection: bool,
    name: String,
}

impl CompareAggregate {
    /// Creates a comparison over windows of `range_ns` that end at `steps`.
    pub fn new(
        pipeline: &Pipeline,
        compare: &Compare,
        steps: &Steps,
        range_ns: i64,
        weights: SpanWeights,
    ) -> Self {
        let windows = Windows::new(steps, range_ns, 0);
        let kind = WindowFunction::new(RangeOp::CountOverTime, None, range_ns).accumulator_kind();
        Self { pipeline: pipeline.clone(), windows, weights, compare: compare.clone(), kind }
    }

    /// Whether each single span decides to which group it belongs.
    pub fn is_span_local(&self) -> bool {
        super::span_aggregate::is_local_pipeline(&self.pipeline) && is_span_local(&self.compare.selection)
    }

    /// Adds `rows` of `run` to `out`.
    pub fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        for row in rows {
            let spans = [OriginSpan { span: SpanRef::new(&run.spans.columns, row), origin: &run.origin }];
            self.add(&Trace::new(&spans), 0, out);
        }
    }

    /// Adds the spans that the pipeline selects in a trace to `out`.
    pub fn add_trace(&self, spans: &[OriginSpan<'_>], out: &mut PartialSeries) {
        let trace = Trace::new(spans);
        let mut selected: Vec<usize> =
            trace.run(&self.pipeline).into_iter().flat_map(|set| set.spans).collect();
        selected.sort_unstable();
        selected.dedup();
        selected.into_iter().for_each(|at| self.add(&trace, at, out));
    }

    fn is_selected(&self, trace: &Trace<'_>, at: usize) -> bool {
        let start_ns = trace.spans()[at].span.start_ns();
        let is_in_window = |(from_ns, to_ns): (i64, i64)| from_ns < start_ns && start_ns <= to_ns;
        let selection: &FieldExpr = &self.compare.selection;
        self.compare.window_ns.is_none_or(is_in_window) && trace.value(selection, at) == Value::Bool(true)
    }

    fn add(&self, trace: &Trace<'_>, at: usize, out: &mut PartialSeries) {
        let span = trace.spans()[at];
        let Some(pane) = self.windows.pane(span.span.start_ns()) else { return };
        let (is_selection, weight) = (self.is_selected(trace, at), out.weigh(&self.weights, &span));
        if weight == 0.0 {
            return;
        }
        let mut count = |scope: &str, name: &str, value: Value<'_>| {
            if matches!(value, Value::Nil | Value::Opaque | Value::Duration(_)) {
                return;
            }
            for value in [Some(value), None] {
                let keys = [
                    GroupKey(Value::Bool(is_selection)),
                    GroupKey(Value::Text(scope.into())),
                    GroupKey(Value::Text(name.into())),
                    GroupKey(value.clone().unwrap_or(Value::Nil)),
                ];
                let labels = || series_labels(is_selection, value.clone(), &format!("{scope}{name}"));
                let number = out.number(&keys, self.kind, labels);
                out.update(number, self.kind, pane, (1.0, weight), &span, None);
            }
        };
        for (name, text) in span.span.attributes() {
            count("span.", &name, Value::from_text(text));
        }
        let mut of_origin = |scope: Scope, attributes: &Attributes| {
            for (name, value) in attributes {
                count(&format!("{}.", scope.text()), name, Value::from_attribute(value));
            }
        };
        of_origin(Scope::Resource, &span.origin.resource.attributes);
        of_origin(Scope::Instrumentation, &span.origin.scope.attributes);
        let is_root = span.span.parent_id() == [0; 8];
        let of_root = [Intrinsic::RootName, Intrinsic::RootServiceName].into_iter().filter(|_| is_root);
        let of_span = [Intrinsic::Name, Intrinsic::Kind, Intrinsic::Status, Intrinsic::StatusMessage];
        for intrinsic in of_span.into_iter().chain(of_root) {
            let value = trace.field(&traceql_syntax::ast::Field::Intrinsic(intrinsic), at);
            if value != Value::Text("".into()) {
                count("", intrinsic.text(), value);
            }
        }
    }

    /// Series of the result: for each attribute and group the most frequent values, and the totals.
    pub fn series(&self, series: Vec<(Labels, Accumulator)>) -> Vec<StepSeries> {
        let function = WindowFunction::new(RangeOp::CountOverTime, None, self.windows.range_ns());
        let mut by_attribute: HashMap<AttributeKey, Vec<(f64, StepSeries)>> = HashMap::new();
        let mut results = Vec::new();
        for (labels, accumulator) in series {
            let points =
                fill_with_zeros(&function.evaluate(accumulator, &self.windows), self.windows.count());
            let total: f64 = points.iter().map(|(_, count)| count).sum();
            let meta_type = labels.get(META_TYPE_LABEL).unwrap_or_default().to_owned();
            let name = labels.iter().map(|(label, _)| label).find(|label| *label != META_TYPE_LABEL);
            let name = attribute::TextType::of_label(name.unwrap_or_default()).0.into_owned();
            let one = StepSeries::new(labels, points);
            match meta_type.as_str() {
                "selection" | "baseline" => {
                    let key = AttributeKey { is_selection: meta_type == "selection", name };
                    by_attribute.entry(key).or_default().push((total, one));
                }
                _ => results.push(one),
            }
        }
        let top = usize::try_from(self.compare.top).unwrap_or(0);
        for (AttributeKey { name, .. }, mut values) in by_attribute {
            values.sort_by(|(a, one), (b, other)| b.total_cmp(a).then_with(|| one.labels.cmp(&other.labels)));
            if values.len() > top {
                let mut builder = LabelsBuilder::default();
                builder.set(META_ERROR_LABEL, "__too_many_values__");
                builder.set(&name, NIL);
                results.push(StepSeries::new(builder.build(), vec![(0, 0.0)]));
            }
            results.extend(values.into_iter().take(top).map(|(_, one)| one));
        }
        // An attribute may have too many values in both groups.
        results.sort_by(|a, b| a.labels.cmp(&b.labels));
        results.dedup_by(|a, b| a.labels == b.labels);
        results
    }
}

/// Labels of the series that counts spans with `value`, or all spans that have the attribute.
fn series_labels(is_selection: bool, value: Option<Value<'_>>, name: &str) -> Labels {
    let mut builder = LabelsBuilder::default();
    let meta_type = match (is_selection, value.is_some()) {
        (true, true) => "selection",
        (false, true) => "baseline",
        (true, false) => "selection_total",
        (false, false) => "baseline_total",
    };
    builder.set(META_TYPE_LABEL, meta_type);
    let value = value.and_then(to_attribute).unwrap_or_else(|| attribute::Value::String(NIL.to_owned()));
    set_label(&mut builder, name, &value);
    builder.build()
}
