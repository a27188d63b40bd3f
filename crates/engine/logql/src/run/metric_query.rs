//! Metric queries: the leaves of the plan read rows, and its root combines their series.
//!
//! No operator combines different steps. So an attempt in time slices evaluates the whole plan for a batch of steps at a time, and
//! keeps only the results. The series of operands and the values of quantiles are then those of one batch.

use super::context::QueryContext;
use super::join::has_joins;
use super::root::RootEvaluator;
use super::series_limit::{ExcessSeries, SeriesLimit};
use super::{limits, range_aggregation, subquery};
use crate::plan::{MetricPlan, Node};
use base::{Error, Lease, Result};
use model::{Labels, TimeRange};
use query_shared::engine::time_slices;
use query_shared::eval::binary::Operand;
use query_shared::eval::operand_memory::OperandMemory;
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::Steps;
use std::collections::BTreeMap;
use std::ops::Range;

/// A batch is at least this many times as long as the overlap of successive windows, which two batches read.
const OVERLAPS_PER_BATCH_MIN: i64 = 4;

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
    subquery::check_steps(plan, &steps)?;
    for leaf in &plan.leaves {
        context.check_bytes_to_read(&leaf.range.log.matchers, leaf.windows(&steps).time_range()).await?;
    }
    let batches = step_batches(plan, &steps, context.attempt.slice_ns);
    if batches.len() <= 1 {
        return evaluate_batch(context, plan, steps, is_instant).await;
    }
    let mut results = BatchResults::new(context.series_limit, context.budget.lease(0)?);
    for batch in batches {
        let of_batch =
            Steps { start_ns: steps.ts_ns(batch.start), end_ns: steps.ts_ns(batch.end - 1), ..steps };
        match evaluate_batch(context, plan, of_batch, is_instant).await? {
            Operand::Vector(series) => results.add(series, batch.start)?,
            scalar @ Operand::Scalar(_) => return Ok(scalar),
        }
    }
    let mut series = results.into_series();
    if let Some(warning) = context.series_limit.apply(&mut series, false)? {
        context.warn(warning);
    }
    Ok(Operand::Vector(series))
}

/// Divides the numbers of `steps` into batches of about `slice_ns`. None is empty, unless there are no steps.
fn step_batches(plan: &MetricPlan, steps: &Steps, slice_ns: i64) -> Vec<Range<u32>> {
    let count = steps.count();
    // A join compares with the values of the whole time range.
    if count <= 1 || plan.leaves.iter().any(|leaf| has_joins(&leaf.range.log)) {
        return std::iter::once(0..count).collect();
    }
    let window_ns = read_range(plan, &Steps::instant(steps.start_ns)).length_ns();
    let overlap_ns = window_ns.saturating_sub(steps.step_ns);
    let batch_ns = slice_ns.max(overlap_ns.saturating_mul(OVERLAPS_PER_BATCH_MIN));
    // A window ends with its step, so a step at the end of a slice belongs to that slice.
    let times = TimeRange::new(steps.start_ns.saturating_sub(1), steps.end_ns);
    let steps_until = |end_ns| Steps { end_ns, ..*steps }.count();
    let slices = time_slices(times, batch_ns).into_iter();
    let batches = slices.map(|slice| steps_until(slice.start_ns)..steps_until(slice.end_ns));
    batches.filter(|batch| !batch.is_empty()).collect()
}

/// Evaluates the leaves and then the root at all `steps` together.
async fn evaluate_batch(
    context: &QueryContext<'_>,
    plan: &MetricPlan,
    steps: Steps,
    is_instant: bool,
) -> Result<Operand> {
    let (mut leaves, mut leases) = (Vec::new(), Vec::new());
    let limit = context.series_limit;
    // Operators need all series of their operands.
    let leaf_limit = if matches!(plan.root, Node::Leaf(_)) { limit } else { SeriesLimit::default() };
    for leaf in &plan.leaves {
        // Loki drops labels without a value where it merges the parts of a split range.
        let drops_empty_labels = is_instant && limits::splits_range(context.limits, plan, leaf);
        let evaluation = range_aggregation::evaluate(context, leaf, &steps, drops_empty_labels, leaf_limit);
        let (series, lease) = evaluation.await?;
        leaves.push(series);
        leases.push(lease);
    }
    let memory = OperandMemory::new(context.budget.lease(0)?);
    let evaluator = RootEvaluator { leaves, memory };
    let (root, is_ordered) = (plan.root.clone(), is_instant && plan.is_sorted);
    let result = context.pool.run(move || {
        let mut operand = evaluator.evaluate(&root, &steps)?;
        let warning = match &mut operand {
            Operand::Vector(series) => limit.apply(series, is_ordered)?,
            Operand::Scalar(_) => None,
        };
        drop(leases);
        Ok::<_, Error>((operand, warning))
    });
    let (operand, warning) = result.await??;
    if let Some(warning) = warning {
        context.warn(warning);
    }
    Ok(operand)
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
