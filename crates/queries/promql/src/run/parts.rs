//! Evaluates the heavy leaves of an expression on all threads, before the rest of its tree.
//!
//! A *leaf* is a selector or a range function, together with any streamed aggregation directly above it. Its series are divided into parts.
//! Each part is a short job, so other queries can run in between. The division depends only on the data and the results are merged in
//! order, so the result does not depend on the number of threads.

use super::evaluator::{Evaluator, Leaf, Operand, Series};
use super::fetched_data::FetchedData;
use super::fetched_series::FetchedSeries;
use super::sample::Value;
use super::series_collector::too_many_samples;
use super::streamed_aggregation::{
    PartialGroups, grouping_of, is_streamed, returns_stored_floats, without_parentheses,
};
use crate::plan::{Evaluation, NodeId, is_of_single_series, sees_resets};
use crate::query::MetricQuery;
use base::{ByteBudget, Error, Pool, Result};
use futures_util::StreamExt as _;
use promql_syntax::ast::Expr;
use promql_syntax::functions::Function;
use query_shared::eval::aggregate::GroupIndex;
use query_shared::eval::batches::has_room;
use query_shared::eval::operand_memory::OperandMemory;
use std::sync::Arc;

/// Work per part, counted as the samples plus the steps of its series. This much takes about a millisecond.
pub(super) const PART_POINTS: u64 = 400_000;

/// Work for the labels of a series, in the unit of [`PART_POINTS`].
const SERIES_POINTS: u64 = 100;

/// The combined results of several leaves without aggregations may take at most the query's memory limit
/// divided by this number.
const HELD_LEAVES_PARTS: u64 = 4;

/// The value of a leaf, or of some of its parts.
enum LeafValue {
    Series(Vec<Series>),
    Groups(PartialGroups),
}

/// The series of a leaf divided into parts. Each part lists series indexes within the scan.
struct Parts {
    parts: Vec<Vec<u32>>,
    /// Memory that one thread needs to unpack the largest series.
    unpacked_bytes: u64,
}

/// Everything that the evaluation of a batch reads.
#[derive(Clone)]
pub(super) struct BatchInput {
    pub query: Arc<MetricQuery>,
    pub data: Arc<FetchedData>,
    pub budget: ByteBudget,
    pub samples_max: u64,
}

impl BatchInput {
    /// Creates an evaluator whose results are leased from the budget.
    pub fn evaluator(&self, evaluation: &Evaluation) -> Result<Evaluator<'_>> {
        let memory = OperandMemory::new(self.budget.lease(0)?);
        Ok(Evaluator::new(&self.query, evaluation, &self.data, memory, self.samples_max))
    }

    /// Evaluates in parallel each leaf of `evaluation` whose work exceeds `part_points`. Returns the results
    /// by node.
    ///
    /// # Errors
    /// See [`Evaluator::evaluate`].
    pub async fn heavy_leaves(
        &self,
        evaluation: &Evaluation,
        part_points: u64,
        pool: &Pool,
    ) -> Result<Vec<(NodeId, Leaf<Vec<Series>>)>> {
        let series_points = SERIES_POINTS + u64::from(evaluation.steps.count());
        let mut leaves = Vec::new();
        let mut results = Vec::new();
        if self.data.samples() + self.data.series_count() * series_points >= 2 * part_points {
            find_leaves(&evaluation.expr, evaluation, &self.data, &mut leaves);
        }
        let mut held_bytes = 0;
        for (node, leaf) in leaves {
            let input = self.clone();
            let divided = leaf.clone();
            let divide = move || {
                let is_worthwhile = input.is_worth_dividing(&divided, part_points, held_bytes)?;
                is_worthwhile.then(|| input.divide(&divided, part_points)).transpose()
            };
            if let Some(parts) = pool.run(divide).await??.filter(|parts| parts.parts.len() > 1) {
                let whole = self.evaluate_parts(&leaf, parts, pool).await?;
                held_bytes += whole.lease.bytes();
                results.push((node, pool.run(move || whole.finish()).await?));
            }
        }
        Ok(results)
    }

    /// Whether `leaf` has more work than one part, and its result fits beside the earlier leaves' results, which take `held_bytes`. With
    /// many large leaves, sequential evaluation needs less memory, because it drops each operand after use.
    fn is_worth_dividing(&self, leaf: &Evaluation, part_points: u64, held_bytes: u64) -> Result<bool> {
        let evaluator = self.evaluator(leaf)?;
        let series = evaluator.stored_series(source_of(&leaf.expr), &leaf.steps)?;
        let result_points = series.len() as u64 * u64::from(leaf.steps.count());
        // Dividing an aggregation changes its summation order, so that decision must not depend on the available memory.
        let fits = matches!(*leaf.expr, Expr::Aggregation(_))
            || held_bytes == 0
            || held_bytes + result_points * size_of::<(u32, Value)>() as u64
                <= self.budget.limit_bytes() / HELD_LEAVES_PARTS;
        Ok(fits && series.iter().map(|one| work_points(one, leaf)).sum::<u64>() > part_points)
    }

    /// Divides `leaf`'s series into parts. The series in one group are adjacent, so that few groups span
    /// several parts.
    fn divide(&self, leaf: &Evaluation, part_points: u64) -> Result<Parts> {
        let grouping =
            if let Expr::Aggregation(aggregation) = &*leaf.expr { grouping_of(aggregation) } else { None };
        let evaluator = self.evaluator(leaf)?;
        let series = evaluator.stored_series(source_of(&leaf.expr), &leaf.steps)?;
        let mut index = GroupIndex::new(grouping.as_ref());
        let groups = series.iter().map(|one| index.position(one.labels.as_ref()) as u32);
        // Pairs of a group index and a series index.
        let mut ordered: Vec<(u32, u32)> = groups.zip(0..).collect();
        ordered.sort_unstable();
        let mut parts = Vec::<Vec<u32>>::new();
        let mut points = 0;
        let mut unpacked_bytes = 0;
        for (_, position) in ordered {
            let one = &series[position as usize];
            match parts.last_mut() {
                Some(part) if points < part_points => part.push(position),
                _ => {
                    parts.push(vec![position]);
                    points = 0;
                }
            }
            points += work_points(one, leaf);
            unpacked_bytes = unpacked_bytes.max(one.unpacked_bytes());
        }
        Ok(Parts { parts, unpacked_bytes })
    }

    /// Evaluates the `parts` of `leaf` on the pool and merges the results in order. The parts run one at a
    /// time if there is not enough memory for all threads.
    async fn evaluate_parts(&self, leaf: &Evaluation, parts: Parts, pool: &Pool) -> Result<Leaf<LeafValue>> {
        // The scan has already leased the memory that one thread needs to unpack a series.
        let further_threads = self.budget.lease((pool.threads() as u64 - 1) * parts.unpacked_bytes).ok();
        let further_threads = further_threads.filter(|_| has_room(&self.budget));
        // Two jobs per thread keep one job queued, so that no thread idles while this task wakes up.
        let jobs_max = if further_threads.is_some() { 2 * pool.threads() } else { 1 };
        let start = |positions: Vec<u32>| {
            let input = self.clone();
            let leaf = leaf.clone();
            pool.run(move || input.evaluate_part(&leaf, &positions))
        };
        // Every part evaluates the scalar arguments, but their points must count only once towards the sample
        // limit.
        let constants = if let Expr::Call(call) = source_of(&leaf.expr) { call.args.len() - 1 } else { 0 };
        let constant_points = constants as u64 * u64::from(leaf.steps.count());
        let mut results = futures_util::stream::iter(parts.parts).map(start).buffered(jobs_max);
        let mut whole = results.next().await.ok_or_else(|| Error::bug("a leaf has no parts"))???;
        while let Some(part) = results.next().await {
            whole.append(part??)?;
            whole.points -= constant_points;
            if self.data.samples() + whole.points > self.samples_max {
                return Err(too_many_samples(self.samples_max));
            }
        }
        Ok(whole)
    }

    fn evaluate_part(&self, leaf: &Evaluation, positions: &[u32]) -> Result<Leaf<LeafValue>> {
        let evaluator = self.evaluator(leaf)?.only_for(positions);
        let value = match &*leaf.expr {
            Expr::Aggregation(aggregation) => {
                LeafValue::Groups(evaluator.partial_groups(aggregation, &leaf.steps)?)
            }
            expr => match evaluator.eval_expr(expr, &leaf.steps)? {
                Operand::Vector(series) => LeafValue::Series(series),
                _ => return Err(Error::bug("a leaf is not an instant vector")),
            },
        };
        Ok(evaluator.into_leaf(value))
    }
}

impl Leaf<LeafValue> {
    /// Adds the next part.
    fn append(&mut self, later: Self) -> Result<()> {
        let Self { value, annotations, counts, points, lease } = later;
        let bytes = match (&mut self.value, value) {
            (LeafValue::Series(series), LeafValue::Series(later)) => {
                series.extend(later);
                self.lease.bytes() + lease.bytes()
            }
            (LeafValue::Groups(groups), LeafValue::Groups(later)) => {
                groups.append(later)?;
                groups.held_bytes
            }
            _ => return Err(Error::bug("the parts of a leaf have different types")),
        };
        self.annotations.extend(annotations);
        self.counts.add_all(&counts);
        self.points += points;
        drop(lease);
        self.lease.resize(bytes)
    }

    fn finish(self) -> Leaf<Vec<Series>> {
        let Self { value, annotations, counts, points, lease } = self;
        let value = match value {
            LeafValue::Series(series) => series,
            LeafValue::Groups(groups) => groups.into_series(),
        };
        Leaf { value, annotations, counts, points, lease }
    }
}

/// Work for one series of `leaf`, in the unit of [`PART_POINTS`].
fn work_points(series: &FetchedSeries, leaf: &Evaluation) -> u64 {
    SERIES_POINTS + u64::from(leaf.steps.count()) + series.count()
}

/// Returns the selector or range function of a leaf, without any aggregation above it.
fn source_of(leaf: &Expr) -> &Expr {
    if let Expr::Aggregation(aggregation) = leaf { without_parentheses(&aggregation.inner) } else { leaf }
}

/// Adds the leaves at or below `expr`, a node of `around`, to `leaves`. Subqueries are skipped because they are evaluated in their own
/// batches.
fn find_leaves(expr: &Expr, around: &Evaluation, data: &FetchedData, leaves: &mut Vec<(NodeId, Evaluation)>) {
    let is_source = |expr: &Expr| match without_parentheses(expr) {
        Expr::Call(call) => is_of_single_series(call) && data.sharded_call(call).is_none(),
        other => returns_stored_floats(other, data),
    };
    let is_leaf = match expr {
        Expr::Aggregation(aggregation) => is_streamed(aggregation, data) && is_source(&aggregation.inner),
        Expr::Call(_) | Expr::Selector(_) => is_source(expr),
        _ => false,
    };
    if is_leaf {
        leaves.push((NodeId::of(expr), Evaluation { expr: Arc::new(expr.clone()), ..around.clone() }));
        return;
    }
    match expr {
        Expr::Aggregation(aggregation) if !is_streamed(aggregation, data) => {
            find_leaves(&aggregation.inner, around, data, leaves);
        }
        // These two read their selectors themselves.
        Expr::Call(call) if !matches!(call.function, Function::Timestamp | Function::Info) => {
            let sees_resets = sees_resets(call.function).unwrap_or(around.sees_resets);
            let around = Evaluation { sees_resets, ..around.clone() };
            call.args.iter().for_each(|arg| find_leaves(arg, &around, data, leaves));
        }
        Expr::Binary(binary) => {
            find_leaves(&binary.left, around, data, leaves);
            find_leaves(&binary.right, around, data, leaves);
        }
        Expr::Paren(paren) => find_leaves(&paren.expr, around, data, leaves),
        Expr::Unary(unary) => find_leaves(&unary.expr, around, data, leaves),
        _ => {}
    }
}
