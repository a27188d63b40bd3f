//! Range aggregations such as `rate({app="a"}[5m])`, the leaves of a metric plan: from rows to numbers per
//! step.
//!
//! `evaluate` feeds the selected runs to a `RangeAggregator`. Each job runs the pipeline on its rows and
//! accumulates their samples by series and pane in its own `PartialSeries`, which is then merged into the
//! shared `MergedSeries`. At the end, `MergedSeries::finish` applies the aggregation function to the window
//! of each step.

mod partial_series;

use super::context::{QueryContext, QueryCost};
use super::fetch::{FetchedRun, RunSink};
use super::pane_sums::{PaneSum, is_one_series};
use super::pipeline::{Pipeline, PipelineOutput, SampleValue};
use super::series_limit::{ExcessSeries, SeriesLimit, SeriesTruncation};
use super::split_pipeline::SplitPipeline;
use super::{join, limits};
use crate::plan::Leaf;
use crate::plan::pushdown::Pushdown;
use crate::reserved_labels::ERROR_LABEL;
use base::{ByteBudget, Error, Lease, Result};
use logql_syntax::ast::{Grouping, RangeOp, Unwrap};
use model::{Labels, LabelsBuilder, MatchOp, Matcher, Reduction, Selection, TimeRange};
use parking_lot::Mutex;
use partial_series::PartialSeries;
use query_shared::eval::accumulator::{AccumulatorKind, SeriesAccumulators};
use query_shared::eval::plateau::{PlateauSeries, push_plateau};
use query_shared::eval::window::{Steps, Windows};
use query_shared::eval::window_function::WindowFunction;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Result of a leaf.
pub(super) struct LeafSeries {
    /// The series, ordered by label hash. A fixed order makes floating-point sums reproducible, and is much cheaper than sorting by labels.
    pub series: Vec<PlateauSeries>,
    pub lease: Lease,
    /// Memory that the accumulated rows took.
    pub row_bytes: u64,
}

/// Evaluates `leaf` in a query with `steps`. Its joins must already be evaluated. With `drops_empty_labels`, labels with empty values are
/// removed from the series. `limit` is the series limit if the leaf's series are the final result; series that truncation would remove are
/// then dropped early.
///
/// # Errors
/// Limits, errors of the store, stages that do not compile, and lines with a pipeline error.
pub(super) async fn evaluate(
    context: &QueryContext<'_>,
    leaf: &Leaf,
    steps: &Steps,
    drops_empty_labels: bool,
    limit: SeriesLimit,
) -> Result<LeafSeries> {
    let range = &leaf.range;
    let windows = leaf.windows(steps);
    let function = WindowFunction::new(range.op, range.parameter, range.range_ns);
    let matchers = &range.log.matchers;
    let time_range = windows.time_range();
    let absent_labels = (range.op == RangeOp::AbsentOverTime).then(|| absent_labels(matchers));
    let Some(stages) = context.ignore_error_without_streams(compile(leaf), matchers, time_range).await?
    else {
        let series = absent_labels.map(|labels| absent_series(&[], labels, windows.count()));
        return Ok(LeafSeries {
            series: Vec::from_iter(series),
            lease: context.budget.lease(0)?,
            row_bytes: 0,
        });
    };
    let aggregate = async |(matchers, stages): &(Vec<Matcher>, SplitPipeline), reduces: bool, merged| {
        let pipeline = &stages.pipeline;
        let reduction = reduction(leaf, pipeline, &windows).filter(|_| reduces);
        let aggregator = Arc::new(RangeAggregator {
            pipeline: pipeline.clone(),
            used_labels: reduction.as_ref().and_then(|reduction| reduction.names.clone()),
            ignores_bodies: reduction.is_some() && !pipeline.projection().body,
            pane_sum: PaneSum::for_aggregation(range, &stages.pushdown.remaining_stages),
            grouping: leaf.grouping.clone(),
            outer_grouping: leaf.outer_grouping.clone(),
            drops_empty_labels,
            windows,
            accumulator_kind: function.accumulator_kind(),
            depends_on_order: function.depends_on_order(),
            limit,
            cost: context.cost.clone(),
            budget: context.budget.clone(),
            partial_series: Mutex::default(),
            merged: Mutex::new(merged),
        });
        let mut selections = selections(context, leaf, (matchers, &stages.pushdown), time_range);
        let reduction = reduction.map(Arc::new);
        for selection in &mut selections {
            selection.projection = pipeline.projection();
            selection.reduction = reduction.clone();
        }
        context.fetch(selections, aggregator.clone()).await?;
        let merged = aggregator.merged.lock().take(context.budget.lease(0)?);
        Ok::<_, Error>(merged)
    };
    let is_reduced = reduction(leaf, &stages.pipeline, &windows).is_some();
    let parts = join::parts(leaf, stages)?;
    let mut merged = MergedSeries::new(context.budget.lease(0)?, limit);
    for part in &parts {
        merged = aggregate(part, true, merged).await?;
    }
    if is_reduced && merged.error.is_some() {
        // The aggregation is repeated with whole rows, because the error text lists all labels of the line, and reduced rows lack
        // some.
        merged = MergedSeries::new(context.budget.lease(0)?, limit);
        for part in &parts {
            merged = aggregate(part, false, merged).await?;
        }
    }
    let budget = context.budget.clone();
    context.pool.run(move || merged.finish(&function, &windows, absent_labels, &budget)).await?
}

/// Selections of the lines of `leaf`.
pub(super) fn selections(
    context: &QueryContext<'_>,
    leaf: &Leaf,
    (matchers, pushdown): (&[Matcher], &Pushdown),
    range: TimeRange,
) -> Vec<Selection> {
    if depends_on_order(leaf) {
        context.ordered_selections(matchers, pushdown, range)
    } else {
        context.selections(matchers, pushdown, range)
    }
}

/// Reduction of rows that is enough for `leaf`; `None` if it needs whole rows. Where the order of rows does
/// not matter, rows of one window may be merged.
pub(super) fn reduction(leaf: &Leaf, pipeline: &Pipeline, windows: &Windows) -> Option<Reduction> {
    let grid = (!depends_on_order(leaf)).then(|| windows.grid());
    Some(Reduction { grid, ..pipeline.reduction()?.clone() })
}

fn depends_on_order(leaf: &Leaf) -> bool {
    WindowFunction::new(leaf.range.op, None, 0).depends_on_order()
}

/// Compiles the stages of `leaf`.
///
/// # Errors
/// Errors of [`SplitPipeline::compile`].
pub(super) fn compile(leaf: &Leaf) -> Result<SplitPipeline> {
    let value = sample_value(leaf.range.op, leaf.range.unwrap.as_ref());
    let compile = |grouping| {
        SplitPipeline::compile(&leaf.range.log.stages, PipelineOutput::Samples { value, grouping })
    };
    let mut stages = compile(leaf.grouping.as_ref())?;
    if let (None, Some(outer)) = (&leaf.grouping, &leaf.outer_grouping) {
        // Only the reduction uses the outer grouping. A store leaves out fields only from well-formed lines,
        // so the parsers still meet all errors.
        stages.pipeline.reduce_like(&compile(Some(outer))?.pipeline);
    }
    Ok(stages)
}

fn sample_value(op: RangeOp, unwrap: Option<&Unwrap>) -> SampleValue<'_> {
    match (op, unwrap) {
        (RangeOp::BytesOverTime | RangeOp::BytesRate, _) => SampleValue::Bytes,
        (_, Some(unwrap)) => SampleValue::Unwrap(unwrap),
        (_, None) => SampleValue::Count,
    }
}

/// Returns the labels of the `absent_over_time` series: each label that appears in exactly one matcher, if that matcher uses `=`.
fn absent_labels(matchers: &[Matcher]) -> Labels {
    let mut labels = LabelsBuilder::default();
    for (at, matcher) in matchers.iter().enumerate() {
        let is_only = matchers.iter().enumerate().all(|(other, m)| other == at || m.name != matcher.name);
        if is_only && matcher.op == MatchOp::Equal && !matcher.value.is_empty() {
            labels.set(&matcher.name, &matcher.value);
        }
    }
    labels.build()
}

/// Aggregates the rows of runs by series and window.
struct RangeAggregator {
    pipeline: Pipeline,
    /// Names of the labels that the query uses; `None` stands for all.
    used_labels: Option<Vec<String>>,
    /// Whether the sample of a row follows from its labels and metadata alone.
    ignores_bodies: bool,
    /// Set if whole runs can be summed without the pipeline.
    pane_sum: Option<PaneSum>,
    grouping: Option<Grouping>,
    /// See [`Leaf::outer_grouping`].
    outer_grouping: Option<Grouping>,
    drops_empty_labels: bool,
    windows: Windows,
    accumulator_kind: AccumulatorKind,
    depends_on_order: bool,
    limit: SeriesLimit,
    cost: Arc<QueryCost>,
    budget: ByteBudget,
    /// Idle per-thread states. They hold no samples, but keep the cached results of earlier runs.
    partial_series: Mutex<Vec<PartialSeries>>,
    merged: Mutex<MergedSeries>,
}

/// Series of all runs so far.
struct MergedSeries {
    series: SeriesAccumulators,
    truncation: SeriesTruncation,
    error: Option<PipelineError>,
}

/// A line whose pipeline error fails the query. If there are several, the first by step and labels is reported, so that the message does
/// not depend on the order of runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PipelineError {
    /// First step whose window holds the line.
    step: u32,
    labels: Labels,
}

impl PipelineError {
    fn keep_least(least: &mut Option<Self>, new: Self) {
        if least.as_ref().is_none_or(|least| new < *least) {
            *least = Some(new);
        }
    }

    fn into_error(self) -> Error {
        let name = self.labels.get(ERROR_LABEL).unwrap_or("");
        Error::invalid(format!(
            "pipeline error: '{name}' for series: '{}'.\n\
             Use a label filter to intentionally skip this error. (e.g | {ERROR_LABEL}!=\"{name}\").\n\
             To skip all potential errors you can match empty errors.(e.g {ERROR_LABEL}=\"\")\n\
             The label filter can also be specified after unwrap. (e.g | unwrap latency | {ERROR_LABEL}=\"\" )\n",
            self.labels
        ))
    }
}

impl RunSink for RangeAggregator {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        let idle = self.partial_series.lock().pop();
        let mut partial = match idle {
            Some(partial) => partial,
            None => PartialSeries::new(self.budget.lease(0)?),
        };
        let mut lines_passed = 0;
        for FetchedRun { labels, run } in runs {
            let group = partial.begin_stream(self, labels);
            let pane_sum =
                self.pane_sum.filter(|_| is_one_series(labels, run.rows.as_ref(), self.grouping.as_ref()));
            lines_passed += match pane_sum {
                Some(pane_sum) => partial.add_pane_sums(self, group, run.rows.as_ref(), pane_sum),
                None => partial.add(self, group, &run.rows),
            };
            partial.check_memory().map_err(|error| self.explain(error, partial.series_count()))?;
        }
        self.cost.lines_passed.fetch_add(lines_passed, Ordering::Relaxed);
        let mut merged = self.merged.lock();
        let result = merged.merge(&mut partial, self.accumulator_kind);
        result.map_err(|error| self.explain(error, merged.series.series_count()))?;
        drop(merged);
        if partial.is_reusable() {
            self.partial_series.lock().push(partial);
        }
        Ok(())
    }

    fn is_done(&self, _bound_ns: i64) -> bool {
        false
    }
}

impl RangeAggregator {
    /// Error of a query whose `series_count` series do not fit into its memory. If the limit on series is exceeded too, that
    /// error is returned, because it explains better how to change the query.
    fn explain(&self, error: Error, series_count: usize) -> Error {
        match self.limit.excess {
            ExcessSeries::Reject if self.limit.is_exceeded_by(series_count) => {
                limits::too_many_series(self.limit.max_series)
            }
            _ => error,
        }
    }
}

impl MergedSeries {
    fn new(lease: Lease, limit: SeriesLimit) -> Self {
        Self { series: SeriesAccumulators::new(lease), truncation: SeriesTruncation::new(limit), error: None }
    }

    /// Moves the samples of `partial` here.
    fn merge(&mut self, partial: &mut PartialSeries, kind: AccumulatorKind) -> Result<()> {
        if let Some(error) = partial.error.take() {
            PipelineError::keep_least(&mut self.error, error);
        }
        partial
            .take_series(kind)
            .try_for_each(|(labels, new)| self.truncation.merge(&mut self.series, labels, new))
    }

    /// Moves the contents out, leaving an empty value that uses the lease `empty`.
    fn take(&mut self, empty: Lease) -> Self {
        Self {
            series: self.series.take(empty),
            truncation: self.truncation.clone(),
            error: self.error.take(),
        }
    }

    /// Evaluates the function of the aggregation in each window. `absent_labels` are set for
    /// `absent_over_time`, which is 1 where no series has a value.
    fn finish(
        self,
        function: &WindowFunction,
        windows: &Windows,
        absent_labels: Option<Labels>,
        budget: &ByteBudget,
    ) -> Result<LeafSeries> {
        if let Some(error) = self.error {
            return Err(error.into_error());
        }
        let mut lease = budget.lease(0)?;
        let row_bytes = self.series.held_bytes();
        let mut all = Vec::with_capacity(self.series.series_count());
        self.series.try_for_each(|labels, accumulator| {
            let points = function.plateaus(accumulator, windows);
            if !points.is_empty() {
                let series = PlateauSeries::new(labels, points);
                lease.grow(series.held_bytes())?;
                all.push(series);
            }
            Ok(())
        })?;
        if let Some(labels) = absent_labels {
            all = vec![absent_series(&all, labels, windows.count())];
        }
        all.sort_by_cached_key(|one| xxhash_rust::xxh3::xxh3_64(one.labels.bytes()));
        Ok(LeafSeries { series: all, lease, row_bytes })
    }
}

/// Series that is 1 at each step at which none of `series` has a point.
fn absent_series(series: &[PlateauSeries], labels: Labels, count: u32) -> PlateauSeries {
    let mut is_present = vec![false; count as usize];
    for (step, _) in series.iter().flat_map(PlateauSeries::steps) {
        if let Some(is_present) = is_present.get_mut(step as usize) {
            *is_present = true;
        }
    }
    let mut plateaus = Vec::new();
    for (step, _) in (0..count).zip(is_present).filter(|(_, is_present)| !is_present) {
        push_plateau(&mut plateaus, step..step + 1, 1.0);
    }
    PlateauSeries::new(labels, plateaus)
}
