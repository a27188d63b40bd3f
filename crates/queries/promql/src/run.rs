//! Evaluation of PromQL queries over the samples of any [`model::Select`].
//!
//! A query is evaluated one batch of steps at a time (`batches`). For each batch:
//!
//! - The planned scans are read (`fetch`), without the samples that no step needs (`pruning`).
//! - The expensive leaves of the syntax tree are evaluated on all threads (`parts`).
//! - The rest of the tree is evaluated for all steps of the batch at once (`evaluator`).
//!
//! Vector matching, grouping, quantiles and extrapolation are shared with LogQL ([`query_shared::eval`]).
//!
//! Like in Prometheus 3, functions such as `rate` drop the metric name only at the end of the query. So an aggregation
//! over `rate(x[5m])` can still group by the name.

mod aggregation;
mod annotations;
mod answer;
mod batches;
mod binary;
mod call;
mod engine;
mod evaluator;
mod exemplars;
mod fetch;
mod fetched_data;
mod fetched_series;
mod histogram_functions;
mod info;
mod join;
mod label_functions;
mod parts;
mod pruning;
mod range_functions;
mod restoration;
pub mod sample;
mod sample_counts;
mod selector;
mod series_collector;
mod streamed_aggregation;
mod subquery;

pub use annotations::Annotations;
pub use engine::MetricEngine;
pub use exemplars::{Exemplar, ExemplarOutcome, ExemplarQuery};
pub use sample_counts::SampleCounts;

use super::plan::{self, Evaluation};
use super::query::MetricQuery;
use answer::AnswerSink;
use base::{Error, ErrorKind, Lease, Result};
use batches::QueryRun;
use fetch::{FetchedSeriesLimit, SeriesFetcher};
use limits::Limits;
use model::{BoxFuture, Labels, ScanCounts};
use query_shared::engine::QueryStats;
use query_shared::join::JoinScope;
use sample::Value;
use std::sync::Arc;
use std::time::{Duration, Instant};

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
    /// Evaluates a PromQL query. `limits` are the tenant's limits; with several tenants, the strictest value
    /// of each limit applies. There is no deadline: callers drop the future to cancel the query.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] and [`base::ErrorKind::Limit`] with Prometheus's error messages; errors of the store.
    pub fn metrics<'a>(
        &'a self,
        query: MetricQuery,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<MetricOutcome>> {
        Box::pin(async move {
            let started = Instant::now();
            let scan_stats = self.joins.scan_stats();
            let budget = self.memory(limits);
            let samples_max = if limits.max_query_samples == 0 { u64::MAX } else { limits.max_query_samples };
            let query = Arc::new(query);
            let scope = JoinScope {
                tenants: &query.tenants,
                limits,
                budget: budget.clone(),
                scan: scan_stats.clone(),
            };
            let joined = join::evaluate(&self.joins, plan::plan(&query)?.joined, scope).await?;
            let mut run = QueryRun {
                query: query.clone(),
                fetcher: SeriesFetcher {
                    select: &*self.select,
                    pool: &self.pool,
                    tenants: &query.tenants,
                    budget: budget.clone(),
                    scan_stats: scan_stats.clone(),
                    series: FetchedSeriesLimit::new(limits.max_fetched_series_per_query),
                    samples_max,
                    is_sliced: true,
                    selections: 0,
                },
                joined: joined.into(),
                part_points: self.part_points,
                annotations: Annotations::default(),
                peak_samples: 0,
                compute_time: Duration::ZERO,
            };
            let whole =
                Evaluation { expr: Arc::new(query.expr.clone()), steps: query.steps, sees_resets: false };
            let (sink, counts) =
                run.evaluate(&whole, AnswerSink::new(query.clone(), samples_max, budget.lease(0)?)).await?;
            let AnswerSink { answer, points, memory, .. } = sink;
            let stats = QueryStats {
                exec_seconds: started.elapsed().as_secs_f64(),
                compute_seconds: run.compute_time.as_secs_f64(),
                selections: run.fetcher.selections,
                entries_returned: points,
                peak_memory_bytes: budget.peak_bytes(),
                scan: ScanCounts::from(&*scan_stats),
                ..QueryStats::default()
            };
            let samples = SampleCounts { peak: run.peak_samples, ..counts };
            run.annotations.inform_of_sparse_blocks(&scan_stats);
            Ok(MetricOutcome { answer, annotations: run.annotations, stats, samples, memory })
        })
    }
}

/// Error for a part of PromQL that the parser accepts and the engine does not evaluate.
fn unsupported(what: &str) -> Error {
    Error::new(ErrorKind::Invalid, format!("{what} is not supported yet; it is to come"))
}

#[cfg(test)]
mod tests;
