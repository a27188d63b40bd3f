//! Evaluation of LogQL queries: check the limits, plan, read from the store, compute on the pool.

mod attempts;
mod context;
mod engine;
pub mod explain;
mod fetch;
mod join;
pub mod limits;
mod log_query;
mod memo;
mod metric_query;
mod pane_sums;
mod patterns;
pub mod pipeline;
mod predicate;
mod prefilter;
mod range_aggregation;
mod request;
mod result_stages;
mod root;
mod row_order;
mod scan;
mod series_limit;
mod split_pipeline;
mod subquery;
mod table;

pub use engine::LogEngine;
pub use patterns::{PatternOutcome, PatternQuery};
pub use predicate::compile_predicate;
pub use request::{Cursor, InstantQuery, PartialResults, QueryOutcome, RangeQuery};
pub use row_order::stream_rank;
pub use scan::LineScan;
pub use series_limit::ExcessSeries;

use super::plan::Plan;
use ::limits::Limits;
use base::{Error, ErrorKind, Result};
use context::QueryContext;
use logql_syntax::loki_differences;
use model::{BoxFuture, QueryResult, Tenant, TimeRange};
use query_shared::eval::binary::Operand;
use query_shared::eval::series::{StepSeries, into_matrix, into_vector};
use query_shared::eval::window::Steps;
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
            let (plan, warnings) = plan(&query.query)?;
            if matches!(plan, Plan::Log(_)) {
                limits::check_line_limit(limits, query.limit)?;
            }
            limits::check_length(limits, query.start_ns, query.end_ns)?;
            check_plan(limits, &query.query, &plan, false)?;
            let context = QueryContext::new(self, limits, &query.tenants, query.partial);
            let start_ns = limits::clip_to_lookback(limits, query.start_ns, query.end_ns, query.now_ns);
            let read_range = match (&plan, start_ns) {
                (_, None) => TimeRange::new(0, 0),
                (Plan::Metric(plan), Some(start_ns)) => {
                    metric_query::read_range(plan, &query.steps(start_ns))
                }
                (_, Some(start_ns)) => limits::line_range(start_ns, query.end_ns),
            };
            let plan = &plan;
            let query = &query;
            let evaluate =
                |context| async move { evaluate_range(&context, plan, query, start_ns, started).await };
            Ok(context.in_attempts(read_range, evaluate).await?.with_warnings(warnings))
        })
    }

    /// Checks the limits on the text of `query` and on the size of its streams, for a caller that reads them itself.
    ///
    /// # Errors
    /// The errors that [`LogEngine::range`] returns before it reads any row.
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
            let (plan, warnings) = plan(&query.query)?;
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
            if !is_in_lookback {
                return context.outcome(QueryResult::Vector(Vec::new()), started);
            }
            let plan = &plan;
            let steps = Steps::instant(ts_ns);
            let evaluate = |context| async move {
                let answer = match metric_query::evaluate(&context, plan, steps, true).await? {
                    Operand::Scalar(value) => QueryResult::Scalar { ts_ns, value },
                    Operand::Vector(series) => {
                        QueryResult::Vector(into_vector(series, ts_ns, plan.is_sorted))
                    }
                };
                context.outcome(answer, started)
            };
            Ok(context
                .in_attempts(metric_query::read_range(plan, &steps), evaluate)
                .await?
                .with_warnings(warnings))
        })
    }
}

/// Plans `query`. The warnings report line filters with an empty alternative, which is what an empty dashboard variable produces.
fn plan(query: &str) -> Result<(Plan, Vec<String>)> {
    let expr = logql_syntax::parse(query)?;
    let mut found = loki_differences::find_in(&expr);
    found.retain(|(_, difference)| *difference == loki_differences::Difference::EmptyAlternative);
    let warnings = found.iter().map(|(filter, difference)| format!("{filter}: {}", difference.advice()));
    Ok((Plan::new(expr)?, warnings.collect()))
}

impl QueryOutcome {
    fn with_warnings(mut self, warnings: Vec<String>) -> Self {
        self.warnings.extend(warnings);
        self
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

/// Evaluates `plan` for `query` from `start_ns`, which is `None` if all of its range is too old to be read.
async fn evaluate_range(
    context: &QueryContext<'_>,
    plan: &Plan,
    query: &RangeQuery,
    start_ns: Option<i64>,
    started: Instant,
) -> Result<QueryOutcome> {
    let mut next_cursor = None;
    let answer = match (plan, start_ns) {
        (Plan::Log(_), None) => QueryResult::Streams(Vec::new()),
        (Plan::Log(log), Some(start_ns)) => {
            let (streams, cursor) = log_query::evaluate(context, log, query, start_ns).await?;
            next_cursor = cursor;
            QueryResult::Streams(streams)
        }
        (Plan::Table(_), None) => QueryResult::Vector(Vec::new()),
        (Plan::Table(table), Some(start_ns)) => {
            let range = limits::line_range(start_ns, query.end_ns);
            let row_limit = table::row_limit(table, query.limit, context.limits)?;
            QueryResult::Vector(table::evaluate(context, table, range, row_limit).await?)
        }
        (Plan::Metric(_), None) => QueryResult::Matrix(Vec::new()),
        (Plan::Metric(plan), Some(start_ns)) => {
            let steps = query.steps(start_ns);
            let series = match metric_query::evaluate(context, plan, steps, false).await? {
                Operand::Vector(series) => series,
                Operand::Scalar(number) => vec![StepSeries::constant(number, steps.count())],
            };
            QueryResult::Matrix(into_matrix(series, &steps))
        }
    };
    let columns = if let Plan::Table(table) = plan { Some(table::columns(table)) } else { None };
    Ok(QueryOutcome { next_cursor, columns, ..context.outcome(answer, started)? })
}

impl RangeQuery {
    /// Steps of the query if it begins at `start_ns`.
    fn steps(&self, start_ns: i64) -> Steps {
        let steps = Steps { start_ns, end_ns: self.end_ns, step_ns: self.step_ns };
        if self.align { steps.aligned() } else { steps }
    }
}

#[cfg(test)]
mod tests;
