//! Metric queries: the leaves of the plan read rows, and its root combines their series.
//!
//! No operator combines different steps. So if the memory does not suffice for all steps, the whole plan is evaluated for one
//! [batch](query_shared::eval::batches) of them at a time, and only the results are kept.

use super::context::QueryContext;
use super::root::RootEvaluator;
use super::series_limit::{ExcessSeries, SeriesLimit};
use super::{limits, range_aggregation, subquery};
use crate::plan::{MetricPlan, Node};
use base::{Error, Lease, Result};
use model::{Labels, TimeRange};
use query_shared::eval::batches::{BatchBytes, StepBatches, has_room};
use query_shared::eval::binary::Operand;
use query_shared::eval::operand_memory::OperandMemory;
use query_shared::eval::plateau::PlateauSeries;
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::Steps;
use std::cell::Cell;
use std::collections::BTreeMap;

/// Longest time range that a leaf of `plan` reads for `steps`.
pub(super) fn read_range(plan: &MetricPlan, steps: &Steps) -> TimeRange {
    let ranges = plan.leaves.iter().map(|leaf| leaf.windows(steps).time_range());
    ranges.max_by_key(TimeRange::length_ns).unwrap_or(TimeRange::new(0, 0))
}

/// Evaluates `plan` at `steps`.
///
/// # Errors
/// Limits, and errors of the leaves and of the root.
pub(super) async fn evaluate(
    context: &QueryContext<'_>,
    plan: &MetricPlan,
    steps: Steps,
    is_instant: bool,
) -> Result<Operand> {
    if let Node::Scalar(number) = plan.root {
        return Ok(Operand::Scalar(number));
    }
    subquery::check_steps(plan, &steps)?;
    let mut plan = plan.clone();
    for leaf in &mut plan.leaves {
        let range = leaf.windows(&steps).time_range();
        context.check_bytes_to_read(&leaf.range.log.matchers, range).await?;
        // Joins are evaluated over the whole time range, so that every batch uses the same join keys.
        leaf.range.log = context.joined(&leaf.range.log, range).await?.into_owned();
    }
    let window_ns = read_range(&plan, &Steps::instant(steps.start_ns)).length_ns();
    let overlap_ns = window_ns.saturating_sub(steps.step_ns).max(0);
    let mut batches =
        StepBatches::new(steps, context.attempt.slice_ns, overlap_ns, context.budget.limit_bytes());
    let mut results = BatchResults::new(context.series_limit, context.budget.lease(0)?);
    loop {
        // In the last attempt, a batch that runs out of memory is retried with fewer steps. An earlier
        // attempt fails instead, so that the next one can use more memory.
        let may_reduce = context.attempt.is_last && has_room(&context.budget);
        let (series, bytes) = match evaluate_batch(context, &plan, batches.current(), is_instant).await {
            Err(error) if may_reduce && limits::may_lack_memory(&error) && batches.reduce(false) => continue,
            batch => batch?,
        };
        if batches.current() == steps {
            return Ok(Operand::Vector(series));
        }
        results.add(series, batches.done)?;
        if !batches.advance(bytes) {
            break;
        }
    }
    let mut series = results.into_series();
    if let Some(warning) = context.series_limit.apply(&mut series, false)? {
        context.warn(warning);
    }
    Ok(Operand::Vector(series))
}

/// Evaluates the leaves and then the root at all `steps` together.
async fn evaluate_batch(
    context: &QueryContext<'_>,
    plan: &MetricPlan,
    steps: Steps,
    is_instant: bool,
) -> Result<(Vec<StepSeries>, BatchBytes)> {
    let mut leaves = Vec::new();
    let mut leases = Vec::new();
    let mut leaf_bytes = 0;
    let limit = context.series_limit;
    // Operators need all series of their operands.
    let leaf_limit = if matches!(plan.root, Node::Leaf(_)) { limit } else { SeriesLimit::default() };
    for leaf in &plan.leaves {
        // Loki drops labels without a value where it merges the parts of a split range.
        let drops_empty_labels = is_instant && limits::splits_range(context.limits, plan, leaf);
        let evaluation = range_aggregation::evaluate(context, leaf, &steps, drops_empty_labels, leaf_limit);
        let range_aggregation::LeafSeries { series, lease, row_bytes } = evaluation.await?;
        leaf_bytes += row_bytes + lease.bytes();
        leaves.push(series);
        leases.push(lease);
    }
    let memory = OperandMemory::new(context.budget.lease(0)?);
    let mut evaluator = RootEvaluator { leaves, memory, decoded_bytes: Cell::new(0) };
    let root = plan.root.clone();
    let is_ordered = is_instant && plan.is_sorted;
    let result = context.pool.run(move || {
        let mut series = match root {
            Node::Leaf(at) => evaluator.leaves.swap_remove(at),
            root => evaluator.evaluate(&root, &steps)?.into_owned(),
        };
        let warning = limit.apply(&mut series, is_ordered)?;
        evaluator.memory.reserve(series.iter().map(PlateauSeries::decoded_bytes).sum())?;
        let series = series.iter().map(PlateauSeries::decode).collect();
        drop(leases);
        Ok::<_, Error>((series, warning, evaluator.decoded_bytes.get()))
    });
    let (series, warning, decoded_bytes) = result.await??;
    if let Some(warning) = warning {
        context.warn(warning);
    }
    // A series may be a single line, so the labels grow with the batch as the points do.
    Ok((series, BatchBytes { labels: 0, points: leaf_bytes + decoded_bytes }))
}

/// Points of the batches so far, by series.
struct BatchResults {
    points: BTreeMap<Labels, Vec<(u32, f64)>>,
    limit: SeriesLimit,
    lease: Lease,
}

impl BatchResults {
    fn new(limit: SeriesLimit, lease: Lease) -> Self {
        Self { points: BTreeMap::new(), limit, lease }
    }

    /// Adds the result of the batch that begins at `first_step`. A series that is among the first of the whole answer is among the
    /// first of each batch, so it loses no point if batches are truncated.
    fn add(&mut self, series: Vec<StepSeries>, first_step: u32) -> Result<()> {
        for StepSeries { labels, points, .. } in series {
            let points = points.into_iter().map(|(step, value)| (first_step + step, value));
            self.points.entry(labels).or_default().extend(points);
        }
        if self.limit.excess == ExcessSeries::Reject && self.limit.is_exceeded_by(self.points.len()) {
            return Err(limits::too_many_series(self.limit.max_series));
        }
        // One series beyond the limit is kept, so that `SeriesLimit::apply` can detect the excess.
        while self.limit.is_exceeded_by(self.points.len().saturating_sub(1)) {
            self.points.pop_last();
        }
        let bytes = self.points.iter().map(|(labels, points)| {
            size_of::<StepSeries>() + labels.bytes().len() + points.capacity() * size_of::<(u32, f64)>()
        });
        self.lease.resize(bytes.sum::<usize>() as u64)
    }

    fn into_series(self) -> Vec<StepSeries> {
        let series = self.points.into_iter().map(|(labels, mut points)| {
            // `label_replace` can give several series of a batch the same labels.
            points.sort_by_key(|(step, _)| *step);
            StepSeries::new(labels, points)
        });
        series.collect()
    }
}
