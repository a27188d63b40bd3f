//! Tables (`| stats`). All statistics of all groups are computed in one pass over the lines.

mod groups;
mod rows;
mod summaries;

use super::context::{QueryContext, QueryCost};
use super::fetch::{FetchedRun, RunSink};
use super::memo::StreamGroups;
use super::pipeline::{Pipeline, PipelineOutput, SampleValue, Scratch, StreamPipeline};
use super::split_pipeline::SplitPipeline;
use base::pool::check_cancelled;
use base::{Error, Result};
use groups::{Groups, Layout, LineBatch};
use limits::Limits;
use logql_syntax::ast::{Grouping, Statistic, TableExpr};
use model::{Point, Reduction, RowsRef, Selection, TableColumns, TimeGrid, TimeRange};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Bytes of labels that a thread collects before it adds them to the groups.
const BATCH_BYTES: usize = 64 << 10;

/// Names of the columns of `table`.
pub(super) fn columns(table: &TableExpr) -> TableColumns {
    TableColumns { by: table.by.clone(), statistics: table.statistics.iter().map(Statistic::name).collect() }
}

/// Returns the maximum number of result rows: the value of `| limit`, or else `requested`. If that is 0, the
/// tenant's `max_entries_limit_per_query` applies. A result of 0 means no limit.
///
/// # Errors
/// [`base::ErrorKind::Limit`] for more than `max_entries_limit_per_query`.
pub(super) fn row_limit(table: &TableExpr, requested: usize, limits: &Limits) -> Result<usize> {
    let allowed = limits.max_entries_limit_per_query;
    match table.limit.unwrap_or(requested) {
        0 => Ok(allowed),
        limit => super::limits::check_line_limit(limits, limit).map(|()| limit),
    }
}

/// Compiles the stages before `| stats`. The pipeline gives each line the labels that the table reads.
///
/// # Errors
/// Errors of [`SplitPipeline::compile`].
pub(super) fn compile(table: &TableExpr) -> Result<SplitPipeline> {
    let read = table.statistics.iter().filter_map(|statistic| statistic.label.as_ref());
    let grouping = Grouping { without: false, labels: table.by.iter().chain(read).cloned().collect() };
    let output = PipelineOutput::Samples { value: SampleValue::Count, grouping: Some(&grouping) };
    SplitPipeline::compile(&table.log.stages, output)
}

/// Selections of the lines of `table`. No statistic depends on time, so the store may merge all equal rows.
pub(super) fn selections(
    context: &QueryContext<'_>,
    table: &TableExpr,
    stages: &SplitPipeline,
    range: TimeRange,
) -> Vec<Selection> {
    let width_ns = range.end_ns.saturating_sub(range.start_ns).max(1);
    let grid = Some(TimeGrid { edge_ns: range.start_ns.saturating_sub(1), width_ns });
    let reduction = stages.pipeline.reduction().map(|reduction| Reduction { grid, ..reduction.clone() });
    let reduction = reduction.map(Arc::new);
    let mut selections = context.selections(&table.log.matchers, &stages.pushdown, range);
    for selection in &mut selections {
        selection.projection = stages.pipeline.projection();
        selection.reduction = reduction.clone();
    }
    selections
}

/// Evaluates `table` over `range`. Returns the cells of at most `row_limit` rows, row after row.
///
/// # Errors
/// Limits, errors of the store, and stages that do not compile.
pub(super) async fn evaluate(
    context: &QueryContext<'_>,
    table: &TableExpr,
    range: TimeRange,
    row_limit: usize,
) -> Result<Vec<Point>> {
    let table = &TableExpr { log: context.joined(&table.log, range).await?.into_owned(), ..table.clone() };
    let matchers = &table.log.matchers;
    let Some(stages) = context.ignore_error_without_streams(compile(table), matchers, range).await? else {
        return Ok(Vec::new());
    };
    context.check_bytes_to_read(matchers, range).await?;
    let layout = Arc::new(Layout::new(table));
    let sink = Arc::new(TableSink {
        pipeline: stages.pipeline.clone(),
        layout: layout.clone(),
        cost: context.cost.clone(),
        groups: Mutex::new(Some(Groups::new(layout, context.budget.lease(0)?))),
    });
    context.fetch(selections(context, table, &stages, range), sink.clone()).await?;
    let groups = sink.groups.lock().take().ok_or_else(|| Error::bug("a table without its groups"))?;
    let table = table.clone();
    let lease = context.budget.lease(0)?;
    let finish = move || rows::finish(&table, groups, row_limit, range.end_ns, lease);
    let (cells, warnings) = context.pool.run(finish).await??;
    context.warnings.lock().extend(warnings);
    Ok(cells)
}

/// Runs the pipeline on any thread, and adds its results to one set of groups. So a group takes its memory
/// once, however many threads there are.
struct TableSink {
    pipeline: Pipeline,
    layout: Arc<Layout>,
    cost: Arc<QueryCost>,
    /// The groups, or `None` once the rows of the answer were made. A job that outlives a partial answer finds `None` here.
    groups: Mutex<Option<Groups>>,
}

impl RunSink for TableSink {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        let used_labels = self.pipeline.reduction().and_then(|reduction| reduction.names.as_deref());
        let mut streams = StreamGroups::default();
        let mut batch = LineBatch::default();
        let mut scratch = Scratch::default();
        for FetchedRun { labels, run } in runs {
            let stream = streams.group_of(&self.pipeline, used_labels, labels);
            let pipeline =
                streams.pipeline(stream).ok_or_else(|| Error::bug("a stream without a pipeline"))?;
            self.add_rows(&pipeline, run.rows.as_ref(), &mut scratch, &mut batch)?;
        }
        self.flush(&mut batch)
    }

    fn is_done(&self, _bound_ns: i64) -> bool {
        false
    }
}

impl TableSink {
    /// Adds rows to `batch`. Rows with equal contents go through the pipeline once.
    fn add_rows(
        &self,
        pipeline: &StreamPipeline,
        rows: RowsRef<'_>,
        scratch: &mut Scratch,
        batch: &mut LineBatch,
    ) -> Result<()> {
        let mut counts = vec![0u64; rows.shared_contents()];
        if !counts.is_empty() {
            for at in 0..rows.len() {
                if let Some(count) = counts.get_mut(rows.content(at)) {
                    *count += u64::from(rows.count(at));
                }
            }
        }
        for at in 0..rows.len() {
            // The first row with a shared content takes the count of all such rows, and leaves 0 for the
            // others.
            let count = counts.get_mut(rows.content(at)).map_or(rows.count(at).into(), std::mem::take);
            if count == 0 {
                continue;
            }
            // After the deadline of a partial answer, the job that makes the rows waits for this thread.
            check_cancelled()?;
            if let Some(sample) = pipeline.sample(scratch, rows.row(at), rows.body_len(at)) {
                batch.add(&self.layout, &sample, count);
            }
            if batch.held_bytes() >= BATCH_BYTES {
                self.flush(batch)?;
            }
        }
        Ok(())
    }

    fn flush(&self, batch: &mut LineBatch) -> Result<()> {
        check_cancelled()?;
        self.cost.lines_passed.fetch_add(batch.line_count(), Ordering::Relaxed);
        let result = self.groups.lock().as_mut().map_or(Ok(()), |groups| groups.add(batch));
        batch.clear();
        result
    }
}
