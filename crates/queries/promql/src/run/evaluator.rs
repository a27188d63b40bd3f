//! Evaluates the syntax tree. Every expression is evaluated for all steps of a batch at once.

use super::MetricSeries;
use super::annotations::Annotations;
use super::fetched_data::FetchedData;
use super::fetched_series::FetchedSeries;
use super::sample::Value;
use super::sample_counts::SampleCounts;
use super::series_collector::too_many_samples;
use crate::plan::{Evaluation, NodeId};
use crate::query::MetricQuery;
use base::pool::check_cancelled;
use base::{Error, Lease, Result};
use hashbrown::HashMap;
use model::Labels;
use promql_syntax::ast::{AggregateOp, Expr, Unary};
use promql_syntax::functions::Function;
use promql_syntax::span::Span;
use query_shared::eval::operand_memory::{OperandMemory, operand_bytes};
use query_shared::eval::series::{StepSeries, is_metric_label};
use query_shared::eval::window::Steps;
use std::cell::{Cell, RefCell};

/// Series of an intermediate result.
pub(super) type Series = StepSeries<Value>;

/// A callback that receives the series of a vector one at a time. Its arguments are the labels, the points (which it may take out of the
/// buffer), and [`drops_name`](StepSeries::drops_name).
pub(super) type SeriesSink<'s> = dyn FnMut(&Labels, &mut Vec<(u32, Value)>, bool) -> Result<()> + 's;

/// Value of an expression.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Operand {
    /// Number at each step.
    Scalar(Vec<f64>),
    /// String, the same at each step.
    String(String),
    /// Instant vector at each step.
    Vector(Vec<Series>),
    /// Range vector. Only a whole query can have this value; functions read ranges by [`Evaluator::range_vector`].
    Matrix(Vec<MetricSeries>),
}

/// The value of a node that was evaluated ahead of the rest of the tree, with the annotations, sample counts and memory of that evaluation.
pub(super) struct Leaf<V> {
    pub value: V,
    pub annotations: Annotations,
    pub counts: SampleCounts,
    /// Points that count against the limit of samples.
    pub points: u64,
    pub lease: Lease,
}

/// Evaluator of one batch.
pub(super) struct Evaluator<'a> {
    pub query: &'a MetricQuery,
    pub data: &'a FetchedData,
    /// Positions of the stored series that are evaluated; `None` for all.
    positions: Option<&'a [u32]>,
    leaves: RefCell<Vec<(NodeId, Leaf<Vec<Series>>)>>,
    annotations: RefCell<Annotations>,
    memory: OperandMemory,
    /// Number of samples in memory, including intermediate results.
    samples: Cell<u64>,
    samples_max: u64,
    largest_result_points: Cell<u64>,
    counts: RefCell<SampleCounts>,
    /// Whether histograms returned by selectors keep their counter reset hint; see
    /// [`Histogram::as_stored`](super::sample::histogram::Histogram::as_stored).
    pub sees_resets: Cell<bool>,
}

impl<'a> Evaluator<'a> {
    /// Creates an evaluator over the `data` of `evaluation`.
    pub fn new(
        query: &'a MetricQuery,
        evaluation: &Evaluation,
        data: &'a FetchedData,
        memory: OperandMemory,
        samples_max: u64,
    ) -> Self {
        Self {
            query,
            data,
            positions: None,
            leaves: RefCell::default(),
            annotations: RefCell::default(),
            memory,
            samples: Cell::new(data.samples()),
            samples_max,
            largest_result_points: Cell::new(0),
            counts: RefCell::new(SampleCounts::new(&evaluation.steps)),
            sees_resets: Cell::new(evaluation.sees_resets),
        }
    }

    /// Restricts the evaluator of a single selector to the series at `positions` of its scan, in this order.
    #[must_use]
    pub fn only_for(self, positions: &'a [u32]) -> Self {
        Self { positions: Some(positions), ..self }
    }

    /// Supplies the precomputed values of some nodes.
    #[must_use]
    pub fn with_leaves(self, leaves: Vec<(NodeId, Leaf<Vec<Series>>)>) -> Self {
        Self { leaves: RefCell::new(leaves), ..self }
    }

    /// Returns the subset of a scan's `series` that this evaluator is responsible for.
    pub fn own_series<'s>(&'s self, series: &'s [FetchedSeries]) -> impl Iterator<Item = &'s FetchedSeries> {
        let listed = self.positions.into_iter().flatten().filter_map(|at| series.get(*at as usize));
        listed.chain(if self.positions.is_none() { series } else { &[] })
    }

    /// Wraps `value` in a [`Leaf`] with the evaluator's annotations, sample counts and memory lease.
    pub fn into_leaf<V>(self, value: V) -> Leaf<V> {
        let points = self.samples.get() - self.data.samples();
        let lease = self.memory.into_lease();
        Leaf {
            value,
            annotations: self.annotations.into_inner(),
            counts: self.counts.into_inner(),
            points,
            lease,
        }
    }

    /// Returns the value of `expr` if it is a leaf, and counts it as if it were evaluated now.
    fn take_leaf(&self, expr: &Expr) -> Result<Option<Vec<Series>>> {
        let mut leaves = self.leaves.borrow_mut();
        let Some(at) = leaves.iter().position(|(node, _)| *node == NodeId::of(expr)) else { return Ok(None) };
        let Leaf { value, annotations, counts, points, lease } = leaves.swap_remove(at).1;
        let bytes = lease.bytes();
        drop(lease);
        self.reserve_bytes(bytes)?;
        self.count_points(points as usize)?;
        if matches!(expr, Expr::Aggregation(_)) {
            self.note_peak();
        }
        self.counts.borrow_mut().add_all(&counts);
        self.annotations.borrow_mut().extend(annotations);
        Ok(Some(value))
    }

    /// Returns the annotations and the numbers of samples that were used.
    pub fn finish(self) -> (Annotations, SampleCounts) {
        (self.annotations.into_inner(), self.counts.into_inner())
    }

    /// Memory for the points of the largest intermediate result and for the operator that consumed it.
    pub fn largest_result_bytes(&self) -> u64 {
        2 * self.largest_result_points.get() * size_of::<(u32, Value)>() as u64
    }

    /// Calls `count` with mutable access to the sample counts.
    pub fn count_samples<T>(&self, count: impl FnOnce(&mut SampleCounts) -> T) -> T {
        count(&mut self.counts.borrow_mut())
    }

    /// Evaluates a whole query or subquery. Series still have the metric names that [`drop_names`] removes.
    ///
    /// # Errors
    /// See [`super::MetricEngine::metrics`].
    pub fn evaluate(&self, evaluation: &Evaluation) -> Result<Operand> {
        let mut expr = &*evaluation.expr;
        while let Expr::Paren(paren) = expr {
            expr = &paren.expr;
        }
        match expr {
            Expr::Range(_) | Expr::Subquery(_) => self.matrix(expr, &evaluation.steps).map(Operand::Matrix),
            _ => self.eval(expr, &evaluation.steps),
        }
    }

    /// Evaluates `expr` at `steps`.
    pub fn eval(&self, expr: &Expr, steps: &Steps) -> Result<Operand> {
        let samples = self.samples.get();
        let operand = self.memory.evaluate(|| self.eval_expr(expr, steps), Operand::held_bytes)?;
        // The operands of `expr` were dropped, so only its result still counts.
        let points = operand.points();
        self.largest_result_points.set(self.largest_result_points.get().max(points));
        let samples = samples + points;
        self.samples.set(samples);
        let mut counts = self.counts.borrow_mut();
        counts.peak = counts.peak.max(samples);
        if samples > self.samples_max {
            return Err(too_many_samples(self.samples_max));
        }
        Ok(operand)
    }

    /// Like [`Evaluator::eval`], but keeps the reservations that were made during the computation, instead of
    /// replacing them by the size of the result.
    pub fn eval_expr(&self, expr: &Expr, steps: &Steps) -> Result<Operand> {
        check_cancelled()?;
        if let Some(series) = self.take_leaf(expr)? {
            return Ok(Operand::Vector(series));
        }
        match expr {
            Expr::Number(number) => Ok(Operand::Scalar(vec![number.value; steps.count() as usize])),
            Expr::String(literal) => Ok(Operand::String(literal.value.clone())),
            Expr::Selector(selector) => self.selector(selector, steps).map(Operand::Vector),
            Expr::Range(_) | Expr::Subquery(_) => {
                Err(Error::bug("a range vector has no value at an instant"))
            }
            Expr::Call(call) => self.call(call, steps),
            Expr::Aggregation(aggregation) => self.aggregation(aggregation, steps).map(Operand::Vector),
            Expr::Unary(unary) => self.unary(unary, steps),
            Expr::Binary(binary) => self.binary(binary, steps),
            Expr::Paren(paren) => self.eval_expr(&paren.expr, steps),
        }
    }

    /// Reserves memory for `points` of a result while it is computed. [`Evaluator::eval`] replaces the reservation by
    /// the exact size of the result.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if a limit of the query is exceeded.
    pub fn reserve(&self, points: usize) -> Result<()> {
        self.count_points(points)?;
        self.reserve_bytes((points * size_of::<(u32, Value)>()) as u64)
    }

    /// Counts `points` against the sample limit without reserving memory. Streamed points count too, because Prometheus would hold them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the query has too many samples.
    pub fn count_points(&self, points: usize) -> Result<()> {
        let samples = self.samples.get().saturating_add(points as u64);
        if samples > self.samples_max {
            return Err(too_many_samples(self.samples_max));
        }
        self.samples.set(samples);
        Ok(())
    }

    /// Updates the peak sample count with the samples counted so far.
    pub fn note_peak(&self) {
        let mut counts = self.counts.borrow_mut();
        counts.peak = counts.peak.max(self.samples.get());
    }

    /// Reserves memory, see [`Evaluator::reserve`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the query takes too much.
    pub fn reserve_bytes(&self, bytes: u64) -> Result<()> {
        self.memory.reserve(bytes)
    }

    /// Evaluates an expression that the parser has checked to be an instant vector.
    pub fn vector(&self, expr: &Expr, steps: &Steps) -> Result<Vec<Series>> {
        match self.eval(expr, steps)? {
            Operand::Vector(series) => Ok(series),
            _ => Err(Error::bug("the expression is not an instant vector")),
        }
    }

    /// Evaluates an expression that the parser has checked to be a scalar.
    pub fn scalar(&self, expr: &Expr, steps: &Steps) -> Result<Vec<f64>> {
        match self.eval(expr, steps)? {
            Operand::Scalar(values) => Ok(values),
            _ => Err(Error::bug("the expression is not a scalar")),
        }
    }

    /// Evaluates an expression that the parser has checked to be a string.
    pub fn string(&self, expr: &Expr, steps: &Steps) -> Result<String> {
        match self.eval(expr, steps)? {
            Operand::String(text) => Ok(text),
            _ => Err(Error::bug("the expression is not a string")),
        }
    }

    fn unary(&self, unary: &Unary, steps: &Steps) -> Result<Operand> {
        let operand = self.eval(&unary.expr, steps)?;
        if !unary.negative {
            return Ok(operand);
        }
        Ok(match operand {
            Operand::Scalar(values) => Operand::Scalar(values.into_iter().map(|value| -value).collect()),
            Operand::Vector(series) => Operand::Vector(map_values(series, |_, value| {
                Some(match value {
                    Value::Float(value) => Value::Float(-value),
                    Value::Histogram(histogram) => histogram.multiply(-1.0).into(),
                })
            })),
            other => other,
        })
    }

    /// Adds a warning about the part of the query at `span`.
    pub fn warn(&self, span: Span, message: &str) {
        self.annotations.borrow_mut().warn(&self.query.text, span, message);
    }

    /// Adds an info about the part of the query at `span`.
    pub fn inform(&self, span: Span, message: &str) {
        self.annotations.borrow_mut().inform(&self.query.text, span, message);
    }

    /// Calls `annotate` with the annotations and the text of the query.
    pub fn annotate(&self, annotate: impl FnOnce(&mut Annotations, &str)) {
        annotate(&mut self.annotations.borrow_mut(), &self.query.text);
    }
}

impl Operand {
    /// Bytes held, plus the bytes needed by the operator that consumes this value.
    pub fn held_bytes(&self) -> u64 {
        match self {
            Self::Scalar(values) => 2 * size_of_val(values.as_slice()) as u64,
            Self::String(_) | Self::Matrix(_) => 0,
            Self::Vector(series) => {
                let values = series.iter().flat_map(|one| &one.points).map(|point| &point.1);
                operand_bytes(series) + values.map(Value::held_bytes).sum::<u64>()
            }
        }
    }

    /// Whether the value has fewer than `points` points, where each series counts as ten extra points.
    pub fn is_smaller_than(&self, points: u64) -> bool {
        let series = match self {
            Self::Scalar(_) | Self::String(_) => 0,
            Self::Vector(series) => series.len(),
            Self::Matrix(series) => series.len(),
        };
        10 * (series as u64) < points && 10 * series as u64 + self.points() < points
    }

    fn points(&self) -> u64 {
        match self {
            Self::Scalar(values) => values.len() as u64,
            Self::String(_) | Self::Matrix(_) => 0,
            Self::Vector(series) => series.iter().map(|one| one.points.len() as u64).sum(),
        }
    }
}

/// Replaces every value by the result of `map`, and removes points for which it returns `None`. The series
/// lose their metric names at the end of the query, since they no longer have the stored metric's values.
pub(super) fn map_values(
    series: Vec<Series>,
    mut map: impl FnMut(u32, Value) -> Option<Value>,
) -> Vec<Series> {
    let mapped = series.into_iter().map(|one| {
        let points = one.points.into_iter().filter_map(|(step, value)| Some((step, map(step, value)?)));
        Series { points: points.collect(), drops_name: true, ..one }
    });
    mapped.filter(|one| !one.points.is_empty()).collect()
}

/// Removes the [`METRIC_LABELS`](query_shared::eval::series::METRIC_LABELS) of series with [`StepSeries::drops_name`].
///
/// # Errors
/// See [`merge_equal_labels`].
pub(super) fn drop_names(mut series: Vec<Series>) -> Result<Vec<Series>> {
    for one in series.iter_mut().filter(|one| one.drops_name) {
        one.labels = one.labels.as_ref().filtered(|name, _| !is_metric_label(name));
        one.drops_name = false;
    }
    merge_equal_labels(series)
}

/// Merges series with equal labels into the first of them.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] if two of them have a value at the same step.
pub(super) fn merge_equal_labels(series: Vec<Series>) -> Result<Vec<Series>> {
    let mut positions: HashMap<(Labels, bool), usize> = HashMap::new();
    let mut merged: Vec<Series> = Vec::with_capacity(series.len());
    for one in series {
        match positions.entry((one.labels.clone(), one.drops_name)) {
            hashbrown::hash_map::Entry::Vacant(vacant) => {
                vacant.insert(merged.len());
                merged.push(one);
            }
            hashbrown::hash_map::Entry::Occupied(at) => {
                let Some(first) = merged.get_mut(*at.get()) else { continue };
                first.points.extend(one.points);
                first.points.sort_by_key(|point| point.0);
                if first.points.windows(2).any(|pair| pair[0].0 == pair[1].0) {
                    return Err(Error::invalid("vector cannot contain metrics with the same labelset"));
                }
            }
        }
    }
    Ok(merged)
}

/// Whether `expr` defines the order of the series in an instant vector.
pub(super) fn is_ordered(expr: &Expr) -> bool {
    match expr {
        Expr::Paren(paren) => is_ordered(&paren.expr),
        Expr::Call(call) => matches!(
            call.function,
            Function::Sort | Function::SortDesc | Function::SortByLabel | Function::SortByLabelDesc
        ),
        Expr::Aggregation(aggregation) => {
            matches!(aggregation.op, AggregateOp::Topk | AggregateOp::Bottomk)
        }
        _ => false,
    }
}
