//! Evaluation of LogQL queries: check the limits, plan, read from the store, compute on the pool.

mod context;
mod engine;
pub mod explain;
mod fetch;
mod join;
pub mod limits;
mod log_query;
mod memo;
mod pane_sums;
mod patterns;
pub mod pipeline;
mod predicate;
mod prefilter;
mod range_aggregation;
mod request;
mod result_stages;
mod root;
mod scan;
mod series_limit;
mod split_pipeline;
mod subquery;
mod table;

pub use engine::LogEngine;
pub use patterns::{PatternOutcome, PatternQuery};
pub use predicate::compile_predicate;
pub use request::{Cursor, InstantQuery, PartialResults, QueryOutcome, RangeQuery};
pub use scan::LineScan;
pub use series_limit::ExcessSeries;

use super::plan::{MetricPlan, Node, Plan};
use base::{Error, ErrorKind, Result};
use context::QueryContext;
use model::{BoxFuture, Limits, QueryResult, Tenant, TimeRange};
use query_shared::eval::binary::Operand;
use query_shared::eval::operand_memory::OperandMemory;
use query_shared::eval::series::{StepSeries, into_matrix, into_vector};
use query_shared::eval::window::Steps;
use root::RootEvaluator;
use series_limit::SeriesLimit;
use std::time::Instant;

impl LogEngine {
    /// Answers a query over a time range. With several tenants, `limits` are the strictest of them. Dropping
    /// the future ends the query, also on the compute pool; the caller sets the deadline.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] and [`base::ErrorKind::Limit`] with Loki's messages,
    /// [`base::ErrorKind::Bug`] for invalid queries that Loki answers with status 500, and errors of the
    /// store.
    pub fn range<'a>(&'a self, query: RangeQuery, limits: &'a Limits) -> BoxFuture<'a, Result<QueryOutcome>> {
        Box::pin(async move {
            let started = Instant::now();
            limits::check_steps(query.start_ns, query.end_ns, query.step_ns)?;
            let plan = Plan::new(logql_syntax::parse(&query.query)?)?;
            if matches!(plan, Plan::Log(_)) {
                limits::check_line_limit(limits, query.limit)?;
            }
            limits::check_length(limits, query.start_ns, query.end_ns)?;
            check_plan(limits, &query.query, &plan, false)?;
            let context = QueryContext::new(self, limits, &query.tenants, query.partial);
            let mut next_cursor = None;
            let start_ns = limits::clip_to_lookback(limits, query.start_ns, query.end_ns, query.now_ns);
            let answer = match (&plan, start_ns) {
                (Plan::Log(_), None) => QueryResult::Streams(Vec::new()),
                (Plan::Log(log), Some(start_ns)) => {
                    let (streams, cursor) = log_query::evaluate(&context, log, &query, start_ns).await?;
                    next_cursor = cursor;
                    QueryResult::Streams(streams)
                }
                (Plan::Table(_), None) => QueryResult::Vector(Vec::new()),
                (Plan::Table(table), Some(start_ns)) => {
                    let range = limits::line_range(start_ns, query.end_ns);
                    let row_limit = table::row_limit(table, query.limit, limits)?;
                    QueryResult::Vector(table::evaluate(&context, table, range, row_limit).await?)
                }
                (Plan::Metric(_), None) => QueryResult::Matrix(Vec::new()),
                (Plan::Metric(plan), Some(start_ns)) => {
                    let steps = Steps { start_ns, end_ns: query.end_ns, step_ns: query.step_ns };
                    let steps = if query.align { steps.aligned() } else { steps };
                    let series = match evaluate_metric(&context, plan, steps, false).await? {
                        Operand::Vector(series) => series,
                        Operand::Scalar(number) => vec![StepSeries::constant(number, steps.count())],
                    };
                    QueryResult::Matrix(into_matrix(series, &steps))
                }
            };
            let columns = if let Plan::Table(table) = &plan { Some(table::columns(table)) } else { None };
            Ok(QueryOutcome { next_cursor, columns, ..context.outcome(answer, started)? })
        })
    }

    /// Checks the limits on the text of `query` and on the size of its streams, for a caller that reads them itself.
    ///
    /// # Errors
    /// Errors that [`LogEngine::range`] has before it reads a row.
    pub fn check<'a>(
        &'a self,
        query: &'a str,
        range: TimeRange,
        tenants: &'a [Tenant],
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let plan = Plan::new(logql_syntax::parse(query)?)?;
            check_plan(limits, query, &plan, false)?;
            let context = QueryContext::new(self, limits, tenants, None);
            for matchers in plan.selectors() {
                context.check_bytes_to_read(matchers, range).await?;
            }
            Ok(())
        })
    }

    /// Answers a metric query at one point in time.
    ///
    /// # Errors
    /// Errors of [`LogEngine::range`].
    pub fn instant<'a>(
        &'a self,
        query: InstantQuery,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<QueryOutcome>> {
        Box::pin(async move {
            let started = Instant::now();
            let plan = Plan::new(logql_syntax::parse(&query.query)?)?;
            check_plan(limits, &query.query, &plan, true)?;
            let Plan::Metric(plan) = plan else {
                return Err(Error::invalid(
                    "log queries are not supported as an instant query type, please change your query to a range \
                 query type",
                ));
            };
            let ts_ns = query.time_ns;
            let context = QueryContext::new(self, limits, &query.tenants, query.partial);
            let is_in_lookback = limits::clip_to_lookback(limits, ts_ns, ts_ns, query.now_ns).is_some();
            let result = if is_in_lookback {
                evaluate_metric(&context, &plan, Steps::instant(ts_ns), true).await?
            } else {
                Operand::Vector(vec![])
            };
            let answer = match result {
                Operand::Scalar(value) => QueryResult::Scalar { ts_ns, value },
                Operand::Vector(series) => QueryResult::Vector(into_vector(series, ts_ns, plan.is_sorted)),
            };
            context.outcome(answer, started)
        })
    }
}

/// Checks a plan against all limits that do not depend on the time range.
fn check_plan(limits: &Limits, query: &str, plan: &Plan, is_instant: bool) -> Result<()> {
    limits::check_blocked(limits, query, plan)?;
    for matchers in plan.selectors() {
        limits::check_matchers(limits, matchers)?;
    }
    if is_instant && matches!(plan, Plan::Table(_)) {
        return Err(Error::invalid("stats needs a time range and not a single time: use query_range"));
    }
    let Plan::Metric(plan) = plan else { return Ok(()) };
    limits::check_ranges(limits, plan, is_instant)?;
    if plan.has_approx_topk && !is_instant {
        // Loki answers this with status 500 too.
        return Err(Error::new(ErrorKind::Bug, "count min sketches are only supported on instant queries"));
    }
    Ok(())
}

/// Evaluates a metric plan at `steps`: first the leaves, which read rows, then the root.
async fn evaluate_metric(
    context: &QueryContext<'_>,
    plan: &MetricPlan,
    steps: Steps,
    is_instant: bool,
) -> Result<Operand> {
    subquery::check_steps(plan, &steps)?;
    let (mut leaves, mut leases) = (Vec::new(), Vec::new());
    let limit = context.series_limit;
    // Operators need all series of their operands.
    let leaf_limit = if matches!(plan.root, Node::Leaf(_)) { limit } else { SeriesLimit::default() };
    for leaf in &plan.leaves {
        // Loki drops labels without a value where it merges the parts of a split range.
        let drops_empty_labels = is_instant && limits::splits_range(context.limits, plan, leaf);
        let steps = leaf.steps(&steps);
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
    context.warnings.lock().extend(warning);
    Ok(operand)
}

#[cfg(test)]
mod tests;
