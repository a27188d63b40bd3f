//! Conditions on single spans, evaluated for many spans at once.
//!
//! Most conditions depend only on what many spans have in common: their *origin* (resource and
//! instrumentation scope) or their *form* (name, kind and status). `RunFilter::new` splits a condition at
//! `&&` and sorts the parts by what they depend on. `RunTester::rows` then applies the cheapest parts first.
//!
//! In `{ resource.service.name = "shop" && status = error && duration > 1s && span.user = "a" }`, the service
//! is tested once per run, the status once per distinct form, and the duration directly on its column. Only
//! the last part needs the general evaluator for each remaining span.

use super::fetch::SpanRun;
use super::pipeline::{Items, OriginSpan, Trace, Value};
use model::filter::KeySet;
use model::span_columns::{Dictionary, SpanForm};
use model::{Predicate, SpanRef};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use traceql_syntax::ast::{
    Comparison, Field, FieldBinary, FieldExpr, FieldOp, Intrinsic, Literal, Scope, Status,
};
use traceql_syntax::prefilter::{Prefilter, is_root_condition};

/// The part of a span that determines an expression's value. The variants are ordered from coarse to fine: a value that is constant within
/// a stream is also constant for its spans with the same form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Decisive {
    /// Resource and instrumentation scope.
    Origin,
    /// Name, kind and status.
    Form,
    /// Anything else.
    Span,
}

impl Decisive {
    /// Part that decides the value of `field`.
    pub fn of_field(field: &Field) -> Self {
        match field {
            Field::Attribute(attribute) => match attribute.scope {
                Scope::Resource | Scope::Instrumentation => Self::Origin,
                Scope::Any | Scope::Span | Scope::Event | Scope::Link => Self::Span,
            },
            Field::Intrinsic(intrinsic) => match intrinsic {
                Intrinsic::InstrumentationName | Intrinsic::InstrumentationVersion => Self::Origin,
                Intrinsic::Name | Intrinsic::Status | Intrinsic::StatusMessage | Intrinsic::Kind => {
                    Self::Form
                }
                _ => Self::Span,
            },
        }
    }

    fn of(expr: &FieldExpr) -> Self {
        match expr {
            FieldExpr::Literal(_) => Self::Origin,
            FieldExpr::Field(field) | FieldExpr::Join(field, _) => Self::of_field(field),
            FieldExpr::Not(inner) | FieldExpr::Negate(inner) => Self::of(inner),
            FieldExpr::Match(regex_match) => Self::of(&regex_match.value),
            FieldExpr::Binary(binary) => Self::of(&binary.left).max(Self::of(&binary.right)),
        }
    }
}

/// Condition on single spans, divided into parts that must all hold.
#[derive(Clone, Debug, Default)]
pub(super) struct RunFilter {
    of_origin: Vec<FieldExpr>,
    of_form: Vec<FieldExpr>,
    /// Whether a condition of `of_form` reads the origin too.
    forms_depend_on_origin: bool,
    /// Whether only spans without a parent pass.
    only_roots: bool,
    /// Least and greatest duration in nanoseconds.
    durations_ns: Vec<RangeInclusive<i64>>,
    /// A span passes only if its trace id is in these sets.
    trace_ids: Vec<KeySet>,
    of_span: Vec<FieldExpr>,
}

impl RunFilter {
    /// Filter for the spans for which `condition` is true. It must depend on single spans only.
    pub fn new(condition: &FieldExpr) -> Self {
        let mut filter = Self::default();
        filter.add(condition);
        // The parts must hold for the same event or link, so they are evaluated together.
        if filter.of_span.len() > 1 && condition.fields().iter().any(|field| Items::of(field).is_some()) {
            filter.of_span = vec![condition.clone()];
        }
        filter
    }

    fn add(&mut self, condition: &FieldExpr) {
        match condition {
            FieldExpr::Binary(binary) if binary.op == FieldOp::And => {
                self.add(&binary.left);
                self.add(&binary.right);
            }
            FieldExpr::Binary(binary) if is_root_condition(binary) => self.only_roots = true,
            FieldExpr::Join(Field::Intrinsic(Intrinsic::TraceId), join) if !join.is_negated => {
                self.trace_ids.extend(join.keys.iter().map(|keys| keys.ids().clone()));
            }
            condition => match (Decisive::of(condition), allowed_durations_ns(condition)) {
                (Decisive::Origin, _) => self.of_origin.push(condition.clone()),
                (Decisive::Form, _) => {
                    let is_of_origin = |field: &Field| Decisive::of_field(field) == Decisive::Origin;
                    self.forms_depend_on_origin |= condition.fields().iter().any(is_of_origin);
                    self.of_form.push(condition.clone());
                }
                (Decisive::Span, Some(allowed)) => self.durations_ns.push(allowed),
                (Decisive::Span, None) => self.of_span.push(condition.clone()),
            },
        }
    }

    /// Removes the conditions that the store has already applied through `prefilters`. Returns `None` if no condition remains.
    pub fn after(mut self, prefilters: &[Prefilter]) -> Option<Self> {
        self.trace_ids.retain(|ids| {
            let tested = Predicate::Keys(ids.clone());
            !prefilters.iter().all(|prefilter| prefilter.predicates.contains(&tested))
        });
        let Self {
            of_origin,
            of_form,
            only_roots,
            durations_ns,
            trace_ids,
            of_span,
            forms_depend_on_origin: _,
        } = &self;
        let count = of_origin.len() + of_form.len() + durations_ns.len() + trace_ids.len() + of_span.len();
        (count > 0 || *only_roots).then_some(self)
    }

    /// Whether only spans with the status `error` pass.
    pub fn needs_error(&self) -> bool {
        let status = Field::Intrinsic(Intrinsic::Status);
        let error = Literal::Status(Status::Error);
        let left = FieldExpr::Field(status);
        let right = FieldExpr::Literal(error);
        let is_error = FieldBinary { op: FieldOp::Compare(Comparison::Equal), left, right };
        self.of_form.contains(&FieldExpr::Binary(Box::new(is_error)))
    }

    /// A duration below which no span passes.
    pub fn duration_min_ns(&self) -> Option<i64> {
        self.durations_ns.iter().map(|allowed| *allowed.start()).max()
    }

    /// Whether no condition has to be evaluated for each span.
    pub fn is_quick(&self) -> bool {
        self.of_span.is_empty()
    }

    /// Returns a tester for several runs in a row.
    pub fn tester(&self) -> RunTester<'_> {
        RunTester { filter: self, forms: FormOutcomes::default() }
    }
}

/// Applies a filter to runs. The runs in one page are consecutive and share their forms, so each form is
/// tested only once.
pub(super) struct RunTester<'f> {
    filter: &'f RunFilter,
    forms: FormOutcomes,
}

impl RunTester<'_> {
    /// Returns the rows in `run`'s columns that pass the filter, ascending.
    pub fn rows(&mut self, run: &SpanRun) -> Vec<u32> {
        let filter = self.filter;
        let columns = &*run.spans.columns;
        let origin = &*run.origin;
        let holds = |conditions: &[FieldExpr], row: usize| {
            let spans = [OriginSpan { span: SpanRef::new(columns, row), origin }];
            let trace = Trace::new(&spans);
            conditions.iter().all(|condition| trace.value(condition, 0) == Value::Bool(true))
        };
        let range = run.spans.range.clone();
        if range.is_empty() || !filter.of_origin.is_empty() && !holds(&filter.of_origin, range.start) {
            return Vec::new();
        }
        let mut rows = if filter.of_form.is_empty() {
            range.map(|row| row as u32).collect()
        } else {
            if filter.forms_depend_on_origin {
                self.forms.values = None;
            }
            self.forms.rows(&columns.forms, range, |row| holds(&filter.of_form, row))
        };
        if filter.only_roots {
            rows.retain(|row| columns.parent_ids.get(*row as usize).is_none_or(|parent| *parent == [0; 8]));
        }
        for allowed in &filter.durations_ns {
            rows.retain(|row| columns.durations_ns.get(*row as usize).is_some_and(|ns| allowed.contains(ns)));
        }
        for ids in &filter.trace_ids {
            // Spans of a trace are mostly neighbours.
            let mut last = None;
            rows.retain(|row| {
                let id = SpanRef::new(columns, *row as usize).trace_id();
                let passes = last
                    .filter(|(other, _)| *other == id)
                    .map_or_else(|| ids.contains(&id), |(_, passes)| passes);
                last = Some((id, passes));
                passes
            });
        }
        if !filter.of_span.is_empty() {
            rows.retain(|row| holds(&filter.of_span, *row as usize));
        }
        rows
    }
}

/// Durations that `condition` allows, if it compares them with a constant.
fn allowed_durations_ns(condition: &FieldExpr) -> Option<RangeInclusive<i64>> {
    let FieldExpr::Binary(binary) = condition else { return None };
    let (FieldExpr::Field(Field::Intrinsic(Intrinsic::Duration)), FieldExpr::Literal(Literal::Duration(ns))) =
        (&binary.left, &binary.right)
    else {
        return None;
    };
    let allowed = match binary.op {
        FieldOp::Compare(Comparison::Equal) => Some(*ns..=*ns),
        FieldOp::Compare(Comparison::Greater) => Some(ns.checked_add(1)?..=i64::MAX),
        FieldOp::Compare(Comparison::GreaterEqual) => Some(*ns..=i64::MAX),
        FieldOp::Compare(Comparison::Less) => Some(i64::MIN..=ns.checked_sub(1)?),
        FieldOp::Compare(Comparison::LessEqual) => Some(i64::MIN..=*ns),
        _ => None,
    }?;
    // A span that ends before it starts is stored with a negative duration, which queries take for 0.
    let start = if allowed.contains(&0) { i64::MIN } else { *allowed.start() };
    (*allowed.end() >= 0).then_some(start..=*allowed.end())
}

/// Outcomes of a condition for the forms of one dictionary.
#[derive(Default)]
struct FormOutcomes {
    /// The dictionary's forms. Holding them prevents another dictionary from being allocated at the same address.
    values: Option<Arc<Vec<SpanForm>>>,
    /// Outcome for each form; `None` before it was tested.
    outcomes: Vec<Option<bool>>,
}

impl FormOutcomes {
    /// Returns the rows in `range` whose form passes. `passes` is called for only one row of each form.
    fn rows(
        &mut self,
        forms: &Dictionary<SpanForm>,
        range: Range<usize>,
        passes: impl Fn(usize) -> bool,
    ) -> Vec<u32> {
        if !self.values.as_ref().is_some_and(|values| Arc::ptr_eq(values, &forms.values)) {
            self.values = Some(forms.values.clone());
            self.outcomes.clear();
            self.outcomes.resize(forms.values.len(), None);
        }
        let outcomes = self.outcomes.as_mut_slice();
        let mut rows = Vec::new();
        let numbers = forms.numbers.get(range.clone()).unwrap_or_default();
        for (row, form) in range.zip(numbers) {
            let is_passing = match outcomes.get_mut(*form as usize) {
                Some(Some(false)) | None => continue,
                Some(Some(true)) => true,
                Some(unknown) => *unknown.insert(passes(row)),
            };
            if is_passing {
                rows.push(row as u32);
            }
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use traceql_syntax::ast::{Expr, SpansetExpr, Stage};

    fn filter_of(text: &str) -> RunFilter {
        let Expr::Spans(pipeline) = traceql_syntax::parse(text).unwrap().expr else { panic!("{text}") };
        let [Stage::Spansets(SpansetExpr::Filter(filter))] = pipeline.stages.as_slice() else {
            panic!("{text}")
        };
        RunFilter::new(filter)
    }

    #[test]
    fn outcomes_of_forms_are_reused_only_where_they_hold() {
        use crate::run::tests::{origin, span};
        use model::{Labels, SpanColumns, SpanRows, Stream};
        let page =
            |ids: [u8; 4]| SpanRows::new(SpanColumns::from_spans(&ids.map(|id| span(1, id, 0, 0, &[]))));
        let run = |spans, service| SpanRun {
            spans,
            stream: Arc::new(Stream::new(Labels::default())),
            origin: Arc::new(origin(service)),
        };
        let first = page([1, 2, 1, 2]);
        let second = page([2, 1, 1, 2]);
        let runs = [run(first.slice(0..2), "op1"), run(first.slice(2..4), "op2"), run(second, "op2")];
        for (text, expected) in [
            ("{ name = \"op1\" }", [vec![0], vec![2], vec![1, 2]]),
            ("{ name = resource.service.name }", [vec![0], vec![3], vec![0, 3]]),
        ] {
            let filter = filter_of(text);
            let mut tester = filter.tester();
            assert_eq!(runs.each_ref().map(|run| tester.rows(run)), expected, "{text}");
        }
    }

    #[test]
    fn comparisons_of_durations_become_ranges() {
        for (text, allowed) in [
            ("{ duration > 2ns }", 3..=i64::MAX),
            ("{ duration >= 2ns }", 2..=i64::MAX),
            ("{ duration < 2ns }", i64::MIN..=1),
            ("{ duration <= 2ns }", i64::MIN..=2),
            ("{ duration = 2ns }", 2..=2),
            ("{ duration > 0s }", 1..=i64::MAX),
            ("{ duration >= 0s }", i64::MIN..=i64::MAX),
            ("{ duration = 0s }", i64::MIN..=0),
        ] {
            let filter = filter_of(text);
            assert_eq!((filter.durations_ns, filter.of_span.len()), (vec![allowed], 0), "{text}");
        }
        for text in ["{ duration != 2ns }", "{ duration < 0s }", "{ duration > 2.5 }", "{ span.wait > 2ns }"]
        {
            let filter = filter_of(text);
            assert_eq!((filter.durations_ns.len(), filter.of_span.len()), (0, 1), "{text}");
        }
    }
}
