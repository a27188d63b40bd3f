//! Explanation of a query: where each stage is evaluated, and how much the store would read. No rows are read
//! for it.

mod table;
mod text;

use super::context::{QueryContext, split_by_id};
use super::log_query::LineReader;
use super::pane_sums::PaneSum;
use super::pipeline::PipelineOutput;
use super::request::{InstantQuery, RangeQuery};
use super::result_stages::ResultStages;
use super::split_pipeline::SplitPipeline;
use super::{check_plan, join, limits, range_aggregation, subquery};
use crate::plan::pushdown::Placement;
use crate::plan::{Leaf, MetricPlan, Plan};
use crate::run::LogEngine;
use ::limits::Limits;
use base::{Error, Result};
use logql_syntax::ast::LogExpr;
use model::{BoxFuture, Direction, Estimate, Matcher, ScanCounts, Selection, TimeRange};
use query_shared::eval::window::{Steps, Windows};
use serde::Serialize;
use std::sync::Arc;

/// Explanation of a query.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    /// The query in canonical form.
    pub query: String,
    /// `logql`, or the language of another query with a join.
    pub language: &'static str,
    /// Operators above the leaves of a metric query, as a tree with one node per line. Empty for log queries.
    pub root: Vec<String>,
    /// Parts of the query that read lines.
    pub leaves: Vec<ExplainedLeaf>,
    /// Cost of the explanation itself.
    pub cost: ScanCounts,
}

/// Part of a query that reads lines.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExplainedLeaf {
    /// The log query or range aggregation.
    pub text: String,
    /// The stream selector.
    pub selector: String,
    /// Start of the time range that is read, inclusive, in Unix nanoseconds.
    pub start_ns: i64,
    /// End of the time range that is read, exclusive, in Unix nanoseconds.
    pub end_ns: i64,
    /// Stages of the pipeline, in the order of the query.
    pub stages: Vec<ExplainedStage>,
    /// Describes which parts of a row are read besides its timestamp and length, and when reading stops.
    pub reads: String,
    /// Number of selections for the store.
    pub selections: u64,
    /// Amount of data that the selections would read.
    pub estimate: Estimate,
}

/// Stage of a pipeline.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExplainedStage {
    /// The stage in canonical form.
    pub text: String,
    /// Place of evaluation: `store`, `engine` or `both`.
    pub done_by: &'static str,
    /// How the store evaluates the stage, or why the engine has to evaluate it.
    pub why: String,
}

impl LogEngine {
    /// Explains a query over a time range.
    ///
    /// # Errors
    /// Errors of [`LogEngine::range`], except for errors that only rows can cause.
    pub fn explain_range<'a>(
        &'a self,
        query: &'a RangeQuery,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<Explanation>> {
        Box::pin(async move {
            limits::check_steps(query.start_ns, query.end_ns, query.step_ns)?;
            let expr = logql_syntax::parse(&query.query)?;
            let text = expr.to_string();
            let plan = Plan::new(expr)?;
            limits::check_length(limits, query.start_ns, query.end_ns)?;
            check_plan(limits, &query.query, &plan, false)?;
            let context = QueryContext::new(self, limits, &query.tenants, None);
            let start_ns = limits::clip_to_lookback(limits, query.start_ns, query.end_ns, query.now_ns);
            let start_ns = start_ns.unwrap_or(query.end_ns);
            match &plan {
                Plan::Log(log) => {
                    let leaf = explain_log_query(&context, log, query, start_ns).await?;
                    Ok(explanation(&context, text, Vec::new(), vec![leaf]))
                }
                Plan::Table(table) => {
                    let leaf =
                        table::explain(&context, table, limits::line_range(start_ns, query.end_ns)).await?;
                    Ok(explanation(&context, text, Vec::new(), vec![leaf]))
                }
                Plan::Metric(plan) => {
                    let steps = Steps { start_ns, end_ns: query.end_ns, step_ns: query.step_ns };
                    let steps = if query.align { steps.aligned() } else { steps };
                    explain_metric(&context, text, plan, &steps).await
                }
            }
        })
    }

    /// Explains a query at one point in time.
    ///
    /// # Errors
    /// Errors of [`LogEngine::instant`], except for errors that only rows can cause.
    pub fn explain_instant<'a>(
        &'a self,
        query: &'a InstantQuery,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<Explanation>> {
        Box::pin(async move {
            let expr = logql_syntax::parse(&query.query)?;
            let text = expr.to_string();
            let plan = Plan::new(expr)?;
            check_plan(limits, &query.query, &plan, true)?;
            let Plan::Metric(plan) = plan else {
                return Err(Error::invalid("a query for lines has no single time: explain it over a range"));
            };
            let context = QueryContext::new(self, limits, &query.tenants, None);
            explain_metric(&context, text, &plan, &Steps::instant(query.time_ns)).await
        })
    }
}

fn explanation(
    context: &QueryContext<'_>,
    query: String,
    root: Vec<String>,
    leaves: Vec<ExplainedLeaf>,
) -> Explanation {
    Explanation { query, language: "logql", root, leaves, cost: ScanCounts::from(&*context.scan) }
}

async fn explain_metric(
    context: &QueryContext<'_>,
    text: String,
    plan: &MetricPlan,
    steps: &Steps,
) -> Result<Explanation> {
    subquery::check_steps(plan, steps)?;
    let mut leaves = Vec::with_capacity(plan.leaves.len());
    for leaf in &plan.leaves {
        leaves.push(explain_range_aggregation(context, leaf, &leaf.steps(steps)).await?);
    }
    Ok(explanation(context, text, text::root_tree(plan), leaves))
}

async fn explain_log_query(
    context: &QueryContext<'_>,
    log: &LogExpr,
    request: &RangeQuery,
    start_ns: i64,
) -> Result<ExplainedLeaf> {
    let log = &join::assumed(log)?;
    let (line_stages, result_stages) = ResultStages::split(&log.stages);
    let stages = SplitPipeline::compile(line_stages, PipelineOutput::Lines)?;
    let SplitPipeline { pushdown, pipeline } = &stages;
    let mut placements = pushdown.placements.clone();
    placements.resize(log.stages.len(), Placement::Engine);
    let has_limit = request.limit > 0 && request.interval_ns == 0 && result_stages.is_empty();
    let mut reads = text::projection(pipeline.projection());
    let first = if request.direction == Direction::Backward { "newest" } else { "oldest" };
    reads.push_str(&match has_limit {
        true if pushdown.remaining_stages.is_empty() => {
            format!("; {first} first, until {} lines are found", request.limit)
        }
        true => format!("; {first} first, until {} lines pass the engine's stages", request.limit),
        false => "; all of the range".to_owned(),
    });
    let prefilter = pipeline.prefilter_reduction();
    let prefilter = prefilter.filter(|_| result_stages.is_empty() && request.interval_ns == 0);
    if let Some(fields) = prefilter.and_then(|reduction| reduction.fields.as_ref()) {
        reads.push_str(&format!(
            "; a first read of only the columns of {} finds the lines that may pass",
            fields.names.join(", ")
        ));
    } else if prefilter.is_some() {
        reads.push_str("; a first read of only the metadata finds the lines that may pass");
    }
    let range = limits::line_range(start_ns, request.end_ns);
    let limit = if has_limit { request.limit } else { usize::MAX };
    let reader = LineReader { context, log, request, result_stages: &result_stages, stages: &stages };
    let selections = split_by_id(&reader.selections(range, limit));
    let stages = text::stages(&log.stages, &placements);
    explained_leaf(context, log.to_string(), (&log.matchers, range), selections, stages, reads).await
}

async fn explain_range_aggregation(
    context: &QueryContext<'_>,
    leaf: &Leaf,
    steps: &Steps,
) -> Result<ExplainedLeaf> {
    let mut leaf = leaf.clone();
    leaf.range.log = join::assumed(&leaf.range.log)?;
    let range = &leaf.range;
    let leaf = &leaf;
    let SplitPipeline { pushdown, pipeline } = range_aggregation::compile(leaf)?;
    let mut stages = text::stages(&range.log.stages, &pushdown.placements);
    stages.extend(range.unwrap.as_ref().map(|unwrap| ExplainedStage {
        text: unwrap.to_string(),
        done_by: text::placement(Placement::Engine),
        why: "takes the number of each line from a label".to_owned(),
    }));
    let mut reads = text::projection(pipeline.projection());
    if PaneSum::for_aggregation(range, &pushdown.remaining_stages).is_some() {
        reads.push_str("; lines of one series are counted from their timestamps");
    }
    let windows = Windows::new(steps, range.range_ns, range.offset_ns.unwrap_or(0));
    let reduction = range_aggregation::reduction(leaf, &pipeline, &windows).map(Arc::new);
    if let Some(fields) = reduction.as_ref().and_then(|reduction| reduction.fields.as_ref()) {
        reads.push_str(&format!("; of lines in columns, only {} is decoded", fields.names.join(", ")));
    }
    let matchers = &range.log.matchers;
    let time_range = windows.time_range();
    let mut selections = range_aggregation::selections(context, leaf, (matchers, &pushdown), time_range);
    for selection in &mut selections {
        selection.projection = pipeline.projection();
        selection.reduction = reduction.clone();
    }
    explained_leaf(context, text::leaf(leaf), (matchers, time_range), selections, stages, reads).await
}

async fn explained_leaf(
    context: &QueryContext<'_>,
    text: String,
    (matchers, range): (&[Matcher], TimeRange),
    selections: Vec<Selection>,
    stages: Vec<ExplainedStage>,
    reads: String,
) -> Result<ExplainedLeaf> {
    Ok(ExplainedLeaf {
        text,
        selector: LogExpr { matchers: matchers.to_vec(), stages: Vec::new() }.to_string(),
        start_ns: range.start_ns,
        end_ns: range.end_ns,
        stages,
        reads,
        selections: selections.len() as u64,
        estimate: context.estimate(selections).await?,
    })
}

#[cfg(test)]
mod tests;
