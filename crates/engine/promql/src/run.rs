//! Evaluation of PromQL queries over the samples of any [`model::Select`].
//!
//! First all planned scans are read (`fetch`). Then the syntax tree is evaluated on the compute pool, for all steps at
//! once (`evaluator`). Vector matching, grouping, quantiles and extrapolation are shared with LogQL
//! ([`query_shared::eval`]).
//!
//! Like in Prometheus 3, functions such as `rate` drop the metric name only at the end of the query. So an aggregation
//! over `rate(x[5m])` can still group by the name.

mod aggregation;
mod annotations;
mod binary;
mod call;
mod engine;
mod evaluator;
mod exemplars;
mod fetch;
mod fetched_series;
mod histogram_functions;
mod info;
mod join;
mod label_functions;
mod range_functions;
pub mod sample;
mod sample_counts;
mod selector;
mod streamed_aggregation;
mod tenants;

pub use annotations::Annotations;
pub use engine::MetricEngine;
pub use exemplars::{Exemplar, ExemplarOutcome, ExemplarQuery};
pub use sample_counts::SampleCounts;

use super::plan;
use super::query::MetricQuery;
use base::{Error, ErrorKind, Lease, Result};
use evaluator::{Evaluator, Operand};
use fetch::SeriesFetcher;
use model::{BoxFuture, Labels, Limits, ScanCounts};
use promql_syntax::ast::Expr;
use query_shared::engine::QueryStats;
use query_shared::eval::operand_memory::OperandMemory;
use query_shared::eval::series::StepSeries;
use query_shared::join::JoinScope;
use sample::Value;
use std::time::Instant;

/// Samples times steps that are evaluated without another thread. A function may look at each sample in each step.
const SHORT_JOB_SAMPLE_STEPS: u64 = 100_000;

/// Result of a query, by its type.
#[derive(Clone, Debug, PartialEq)]
pub enum MetricAnswer {
    /// Unix nanoseconds and a number.
    Scalar(i64, f64),
    /// Unix nanoseconds and a string.
    String(i64, String),
    /// Series with one value each, in the order of the response.
    Vector(Vec<MetricSeries>),
    /// Series sorted by labels.
    Matrix(Vec<MetricSeries>),
}

/// Series of a result.
#[derive(Clone, Debug, PartialEq)]
pub struct MetricSeries {
    pub labels: Labels,
    /// Unix nanoseconds and values, ascending.
    pub points: Vec<(i64, Value)>,
}

/// Result of a query with its annotations and statistics.
#[derive(Debug)]
pub struct MetricOutcome {
    /// Result.
    pub answer: MetricAnswer,
    /// Warnings and infos about the query and its data.
    pub annotations: Annotations,
    /// Statistics of the evaluation.
    pub stats: QueryStats,
    /// Numbers of samples that were used.
    pub samples: SampleCounts,
    /// Lease on the memory of the result.
    pub memory: Lease,
}

impl MetricEngine {
    /// Evaluates a PromQL query. `limits` are those of the tenant; with several tenants the strictest of each. There is
    /// no deadline: callers drop the future to cancel the query.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] and [`base::ErrorKind::Limit`] with the texts of Prometheus; errors of the store.
    pub fn metrics<'a>(
        &'a self,
        query: MetricQuery,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<MetricOutcome>> {
        Box::pin(async move {
            let started = Instant::now();
            let scan_stats = self.joins.scan_stats();
            let budget = self.memory(limits);
            let fetcher = SeriesFetcher {
                select: &*self.select,
                pool: &self.pool,
                tenants: &query.tenants,
                budget: budget.clone(),
                scan_stats: scan_stats.clone(),
                series_max: limits.cardinality_limit,
                samples_max: query.samples_max,
            };
            let plan = plan::plan(&query)?;
            let scope = JoinScope {
                tenants: &query.tenants,
                limits,
                budget: budget.clone(),
                scan: scan_stats.clone(),
            };
            let joined = join::evaluate(&self.joins, plan.joined, scope).await?;
            let mut data = fetcher.fetch(plan.scans).await?;
            data.joined = joined;
            let selections = data.selections;
            let (memory, mut answer_memory) = (OperandMemory::new(budget.lease(0)?), budget.lease(0)?);
            let is_short = is_simple(&query.expr)
                && data.samples.saturating_mul(u64::from(query.steps.count())) <= SHORT_JOB_SAMPLE_STEPS;
            let evaluation = self.pool.run_unless_short(is_short, move || {
                let started = Instant::now();
                let evaluator = Evaluator::new(&query, &data, memory);
                let operand = evaluator.evaluate()?;
                let answer = answer(operand, &query)?;
                let (annotations, samples) = (evaluator.annotations(), evaluator.counts());
                drop(evaluator);
                drop(data);
                answer_memory.grow(answer.held_bytes())?;
                Ok::<_, base::Error>((answer, answer_memory, annotations, samples, started.elapsed()))
            });
            let (answer, memory, annotations, samples, compute_time) = evaluation.await??;
            let entries = match &answer {
                MetricAnswer::Scalar(..) | MetricAnswer::String(..) => 1,
                MetricAnswer::Vector(series) | MetricAnswer::Matrix(series) => {
                    series.iter().map(|series| series.points.len()).sum()
                }
            };
            let stats = QueryStats {
                exec_seconds: started.elapsed().as_secs_f64(),
                compute_seconds: compute_time.as_secs_f64(),
                selections,
                entries_returned: entries as u64,
                peak_memory_bytes: budget.peak_bytes(),
                scan: ScanCounts::from(&*scan_stats),
                ..QueryStats::default()
            };
            Ok(MetricOutcome { answer, annotations, stats, samples, memory })
        })
    }
}

impl MetricAnswer {
    /// Bytes held, for memory budgets.
    fn held_bytes(&self) -> u64 {
        let (Self::Vector(series) | Self::Matrix(series)) = self else { return 0 };
        let point_bytes = |(_, value): &(i64, Value)| size_of::<(i64, Value)>() as u64 + value.held_bytes();
        let series_bytes = |one: &MetricSeries| {
            let points = one.points.iter().map(point_bytes).sum::<u64>();
            (size_of::<MetricSeries>() + one.labels.bytes().len()) as u64 + points
        };
        series.iter().map(series_bytes).sum()
    }
}

/// Whether an expression is a selector, or a function or an aggregation of one. The time for it depends on the number of samples and
/// steps alone.
fn is_simple(expr: &Expr) -> bool {
    match expr {
        Expr::Selector(_) | Expr::Range(_) | Expr::Number(_) => true,
        Expr::Aggregation(aggregation) => is_simple(&aggregation.inner),
        Expr::Call(call) => call.args.iter().all(is_simple),
        _ => false,
    }
}

/// Converts the value of the whole expression to the result of an instant or range query.
fn answer(operand: Operand, query: &MetricQuery) -> Result<MetricAnswer> {
    let steps = query.steps;
    let with_times = |series: StepSeries<Value>| MetricSeries {
        labels: series.labels,
        points: series.points.into_iter().map(|(step, value)| (steps.ts_ns(step), value)).collect(),
    };
    Ok(match operand {
        Operand::String(text) => MetricAnswer::String(steps.start_ns, text),
        Operand::Matrix(series) => MetricAnswer::Matrix(sort_by_labels(series)),
        Operand::Scalar(values) if query.instant => {
            MetricAnswer::Scalar(steps.start_ns, values.first().copied().unwrap_or(f64::NAN))
        }
        Operand::Scalar(values) => {
            let points = (0u32..).zip(values).map(|(step, value)| (step, Value::Float(value))).collect();
            MetricAnswer::Matrix(vec![with_times(StepSeries::new(Labels::default(), points))])
        }
        Operand::Vector(series) => {
            let series = evaluator::drop_names(series)?.into_iter().map(with_times).collect();
            match query.instant {
                true if evaluator::is_ordered(&query.expr) => MetricAnswer::Vector(series),
                true => MetricAnswer::Vector(sort_by_labels(series)),
                false => MetricAnswer::Matrix(sort_by_labels(series)),
            }
        }
    })
}

fn sort_by_labels(mut series: Vec<MetricSeries>) -> Vec<MetricSeries> {
    series.retain(|series| !series.points.is_empty());
    series.sort_by(|a, b| a.labels.cmp(&b.labels));
    series
}

/// Error for a part of PromQL that the parser accepts and the engine does not evaluate.
fn unsupported(what: &str) -> Error {
    Error::new(ErrorKind::Invalid, format!("{what} is not supported yet; it is to come"))
}

#[cfg(test)]
mod tests;
