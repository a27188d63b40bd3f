//! `compare({selection})`: counts the values of all attributes, separately for the selected spans and for all other spans.
//!
//! Each attribute gives one series for each of its most frequent values, and one series with the number of spans that have the attribute.
//! The label [`META_TYPE_LABEL`] tells which spans a series counts. Ids, times and durations are omitted because they are almost all
//! distinct. A total above the sum of the values shows that the attribute has more values.

use super::partial_series::PartialSeries;
use super::span_aggregate::{NIL, fill_with_zeros, is_local_pipeline, local_condition, set_label};
use crate::run::fetch::SpanRun;
use crate::run::pipeline::{GroupKey, OriginSpan, Trace, Value};
use crate::run::search::to_attribute;
use hashbrown::HashMap;
use model::attribute::{self, TextType};
use model::{Labels, LabelsBuilder, SpanRef, SpanWeights, TimeRange};
use query_shared::eval::accumulator::{Accumulator, AccumulatorKind};
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::{Steps, Windows};
use query_shared::eval::window_function::WindowFunction;
use query_shared::operators::RangeOp;
use smallvec::SmallVec;
use traceql_syntax::ast::{Compare, Field, FieldExpr, FieldOp, Intrinsic, Pipeline};
use traceql_syntax::prefilter::{is_root_condition, is_span_local};

/// Label that tells which spans a series counts.
pub const META_TYPE_LABEL: &str = "__meta_type";

/// Intrinsic fields whose values are counted.
const INTRINSICS: [Intrinsic; 8] = [
    Intrinsic::Name,
    Intrinsic::Kind,
    Intrinsic::Status,
    Intrinsic::StatusMessage,
    Intrinsic::RootName,
    Intrinsic::RootServiceName,
    Intrinsic::InstrumentationName,
    Intrinsic::InstrumentationVersion,
];

/// Compares the attributes in the selected spans with the attributes in all other spans.
pub(super) struct CompareAggregate {
    /// Pipeline that selects the spans of both groups.
    pub pipeline: Pipeline,
    /// Windows of the steps.
    pub windows: Windows,
    weights: SpanWeights,
    compare: Compare,
    kind: AccumulatorKind,
}

/// Identifies the series that compete for the most frequent values: one attribute, in either the selection or
/// the baseline.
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

    /// Whether the comparison can be evaluated on each span without the rest of its trace. This requires that only root spans are selected,
    /// because only they carry the root name and root service that are counted.
    pub fn is_span_local(&self) -> bool {
        is_local_pipeline(&self.pipeline)
            && is_span_local(&self.compare.selection)
            && holds_only_for_roots(&local_condition(&self.pipeline))
    }

    /// Adds `rows` of `run` to `out`.
    pub fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        for row in rows {
            let spans = [OriginSpan { span: SpanRef::new(&run.spans.columns, row), origin: &run.origin }];
            self.add(&Trace::new(&spans), 0, out);
        }
    }

    /// Adds the spans that the pipeline selects in a trace, and that start in `slice`, to `out`.
    pub fn add_trace(&self, spans: &[OriginSpan<'_>], slice: TimeRange, out: &mut PartialSeries) {
        let trace = Trace::new(spans);
        let mut selected: Vec<usize> =
            trace.run(&self.pipeline).into_iter().flat_map(|set| set.spans).collect();
        selected.retain(|at| slice.contains(spans[*at].span.start_ns()));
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

    /// Counts the span at `at` in two series for each of its attributes: the series of the value, and the
    /// total.
    fn add(&self, trace: &Trace<'_>, at: usize, out: &mut PartialSeries) {
        let span = trace.spans()[at];
        let Some(pane) = self.windows.pane(span.span.start_ns()) else { return };
        let is_selection = self.is_selected(trace, at);
        let weight = out.weigh(&self.weights, &span);
        if weight == 0.0 {
            return;
        }
        let update =
            |number, out: &mut PartialSeries| out.update(number, self.kind, pane, (1.0, weight), &span, None);
        for (name, text) in span.span.attributes() {
            // Only values stored as `TextType::Encoded` can be of a kind that is not counted.
            let numbers = match text.text_type {
                TextType::Encoded => {
                    self.numbers(is_selection, ("span.", &name), Value::from_text(text), out)
                }
                _ => Some(out.numbers_of_attribute((is_selection, &name, text), self.kind, |has_value| {
                    series_labels(
                        is_selection,
                        has_value.then(|| Value::from_text(text)),
                        &["span.", &name].concat(),
                    )
                })),
            };
            numbers.into_iter().flatten().for_each(|number| update(number, out));
        }
        // Many spans share all other values, so their series are looked up together. All origins of a job are allocated before it begins,
        // so an address identifies an origin.
        let intrinsics = INTRINSICS.map(|intrinsic| trace.field(&Field::Intrinsic(intrinsic), at));
        let origin = Value::Int(std::ptr::from_ref(span.origin).addr() as i64);
        let shared: SmallVec<GroupKey<'_>, 10> =
            intrinsics.into_iter().chain([Value::Bool(is_selection), origin]).map(GroupKey).collect();
        let numbers = out.number_list(&shared, |out| {
            let mut numbers = Vec::new();
            for (intrinsic, GroupKey(value)) in INTRINSICS.iter().zip(&shared) {
                numbers.extend(self.numbers(is_selection, ("", intrinsic.text()), value.clone(), out));
            }
            let resource = &span.origin.resource.attributes;
            let scope = &span.origin.scope.attributes;
            for (prefix, attributes) in [("resource.", resource), ("instrumentation.", scope)] {
                for (name, value) in attributes {
                    numbers.extend(self.numbers(
                        is_selection,
                        (prefix, name),
                        Value::from_attribute(value),
                        out,
                    ));
                }
            }
            numbers.concat()
        });
        numbers.iter().for_each(|number| update(*number, out));
    }

    /// Returns two series numbers: one for this attribute value and one for the attribute's total. Returns
    /// `None` for a value that is not counted.
    fn numbers(
        &self,
        is_selection: bool,
        (prefix, name): (&str, &str),
        value: Value<'_>,
        out: &mut PartialSeries,
    ) -> Option<[u32; 2]> {
        if matches!(value, Value::Nil | Value::Opaque | Value::Duration(_)) {
            return None;
        }
        Some([Some(value), None].map(|value| {
            let keys = [
                GroupKey(Value::Bool(is_selection)),
                GroupKey(Value::Text(prefix.into())),
                GroupKey(Value::Text(name.into())),
                GroupKey(value.clone().unwrap_or(Value::Nil)),
            ];
            out.number(&keys, self.kind, || series_labels(is_selection, value, &format!("{prefix}{name}")))
        }))
    }

    /// Returns the result series: the most frequent values of each attribute, separately for the selection
    /// and the baseline, and all totals.
    pub fn series(&self, series: Vec<(Labels, Accumulator)>) -> Vec<StepSeries> {
        let function = WindowFunction::new(RangeOp::CountOverTime, None, self.windows.range_ns());
        let mut by_attribute: HashMap<AttributeKey, Vec<(f64, StepSeries)>> = HashMap::new();
        let mut results = Vec::new();
        for (labels, accumulator) in series {
            let points = function.evaluate(accumulator, &self.windows);
            let total: f64 = points.iter().map(|(_, count)| count).sum();
            let meta_type = labels.get(META_TYPE_LABEL).unwrap_or_default().to_owned();
            let name = labels.iter().map(|(label, _)| label).find(|label| *label != META_TYPE_LABEL);
            let name = TextType::of_label(name.unwrap_or_default()).0.into_owned();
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
        for mut values in by_attribute.into_values() {
            if top < values.len() {
                values.select_nth_unstable_by(top, |(a, one), (b, other)| {
                    b.total_cmp(a).then_with(|| one.labels.cmp(&other.labels))
                });
            }
            results.extend(values.into_iter().take(top).map(|(_, one)| one));
        }
        // Zeros are filled in only after the most frequent values were chosen. Otherwise an attribute with a different value for
        // each span would get a point for each span and step.
        for one in &mut results {
            one.points = fill_with_zeros(&one.points, self.windows.count());
        }
        results
    }
}

/// Whether `condition` requires `nestedSetParent < 0`.
fn holds_only_for_roots(condition: &FieldExpr) -> bool {
    let FieldExpr::Binary(binary) = condition else { return false };
    is_root_condition(binary)
        || binary.op == FieldOp::And
            && (holds_only_for_roots(&binary.left) || holds_only_for_roots(&binary.right))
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
