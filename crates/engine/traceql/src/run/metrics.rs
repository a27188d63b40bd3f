//! TraceQL metrics: series of numbers that are computed from spans. They use the windows, aggregations and operators of
//! LogQL.
//!
//! Each aggregate of a query, such as `{ … } | rate() by(…)`, is a [`SpanAggregate`]. First the spans of every
//! aggregate are read and accumulated (`accumulate`). Then operators and second stages are applied to the series
//! (`expression`). A window is right-closed: at step `t` the spans count that start in `(t - step, t]`. Counts and
//! rates are 0 at steps without spans, if the series has spans at any step; other functions have no value there.
//!
//! A sampled span counts as the number of spans for which it stands ([`model::SpanWeights`]).
//!
//! If it depends only on each single span whether and where it counts, spans are evaluated as they are read. Otherwise
//! complete traces are read.
//!
//! Label names include the type of the attribute, in the form of `model::attribute`. So `by(span.a)` can have strings,
//! numbers, and `nil` for spans without the attribute. Durations are in seconds.

mod accumulate;
mod compare;
mod expression;
mod newer_versions;
mod partial_series;
mod span_aggregate;

pub(super) use accumulate::version_prefilters;
pub use span_aggregate::NIL;
pub(super) use span_aggregate::{is_local_pipeline, local_condition, selects_only_prefiltered};

use super::{TraceEngine, TraceQueryStats};
use accumulate::{Aggregate, AggregateSeries};
use base::{Error, Lease, Result};
use model::attribute::TextType;
use model::trace::SpanExemplar;
use model::{BoxFuture, Labels, LabelsBuilder, Limits, Series, Tenant};
use query_shared::eval::operand_memory::operand_bytes;
use query_shared::eval::series::{METRIC_NAME, into_matrix, matrix_bytes};
use query_shared::eval::window::{Steps, Windows};
use traceql_syntax::ast::{MetricsAggregate, MetricsExpr};

/// Label with the quantile of a series.
pub const QUANTILE_LABEL: &str = "p";

/// Label with the upper bound of a histogram bucket.
pub const BUCKET_LABEL: &str = "__bucket";

/// Metrics query over spans.
#[derive(Clone, Debug)]
pub struct SpanMetricsRequest {
    /// Tenants whose spans are read.
    pub tenants: Vec<Tenant>,
    /// Query.
    pub expr: MetricsExpr,
    /// Evaluation times: one for an instant query.
    pub steps: Steps,
    /// Length of the windows in nanoseconds. Equal to the step, except for instant queries.
    pub range_ns: i64,
    /// Most exemplars in the result.
    pub exemplars: usize,
}

/// Result of a metrics query.
#[derive(Debug)]
pub struct SpanMetricsOutcome {
    /// Series sorted by labels.
    pub series: Vec<Series>,
    /// Exemplars of each of `series`, by time.
    pub exemplars: Vec<Vec<SpanExemplar>>,
    /// Reason why spans are missing; `None` if all were counted.
    pub partial: Option<String>,
    /// Whether the values are estimates, because sampled spans were weighted.
    pub is_extrapolated: bool,
    /// Statistics of the query.
    pub stats: TraceQueryStats,
    /// Lease on the memory of the series.
    pub memory: Lease,
}

impl TraceEngine {
    /// Evaluates a metrics query.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] beyond `max_query_memory`, `max_querier_bytes_read` and
    /// `max_query_series`.
    pub fn metrics<'a>(
        &'a self,
        request: SpanMetricsRequest,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<SpanMetricsOutcome>> {
        Box::pin(async move {
            let SpanMetricsRequest { tenants, expr, steps, range_ns, exemplars: exemplar_count } = request;
            let fetcher = self.fetcher(&tenants, limits);
            let (mut operands, mut leases, mut partial) = (Vec::new(), Vec::new(), None);
            let (mut traces, mut candidates, mut exemplars) = (0, 0, Vec::new());
            let (is_compare, mut is_extrapolated) = (expr.is_compare(), false);
            for aggregate in aggregates(&expr) {
                let mut aggregate = aggregate.clone();
                self.join_aggregate(&fetcher, &mut aggregate, Windows::new(&steps, range_ns, 0).time_range())
                    .await?;
                let aggregate = Aggregate::new(&aggregate, &steps, range_ns, limits);
                let result = accumulate::accumulate(&fetcher, aggregate, exemplar_count).await?;
                let AggregateSeries { series, lease, .. } = result;
                operands.push(series);
                leases.push(lease);
                is_extrapolated |= result.is_extrapolated;
                traces += result.traces;
                candidates += result.candidates;
                partial = partial.or(result.partial);
                exemplars.extend(result.exemplars.into_sorted());
            }
            let mut memory = fetcher.budget.lease(0)?;
            let job = self.pool.run(move || {
                // Operators make results of about the size of their operands.
                memory.grow(operands.iter().map(|series| operand_bytes(series)).sum())?;
                let series = into_matrix(expression::evaluate(&expr, operands, steps.count())?, &steps);
                drop(leases);
                memory.resize(matrix_bytes(&series))?;
                Ok::<_, base::Error>((series, memory))
            });
            let (series, memory) = job.await??;
            let series_max = limits.max_query_series;
            if series_max > 0 && series.len() > series_max && !is_compare {
                return Err(Error::limit(format!(
                    "the query returns more than {series_max} series, the limit max_query_series; group by fewer values, \
                 select fewer spans, or keep the greatest with topk()"
                )));
            }
            let exemplars = exemplars_by_series(&series, exemplars);
            let stats = TraceQueryStats { traces, candidates, ..fetcher.stats() };
            Ok(SpanMetricsOutcome { series, exemplars, partial, is_extrapolated, stats, memory })
        })
    }
}

/// Distributes `exemplars` to the series that they belong to. Operators remove names of series, and quantiles add a label.
fn exemplars_by_series(series: &[Series], exemplars: Vec<SpanExemplar>) -> Vec<Vec<SpanExemplar>> {
    let mut by_series = vec![Vec::new(); series.len()];
    if exemplars.is_empty() {
        return by_series;
    }
    let own_labels = |labels: &Labels| {
        let mut builder = LabelsBuilder::default();
        for (name, value) in labels.iter() {
            if name != METRIC_NAME && TextType::of_label(name).0 != QUANTILE_LABEL {
                builder.set(name, value);
            }
        }
        builder.build()
    };
    let known: Vec<Labels> = series.iter().map(|one| own_labels(&one.labels)).collect();
    for exemplar in exemplars {
        let labels = own_labels(&exemplar.series);
        if let Some(at) = known.iter().position(|known| *known == labels) {
            by_series[at].push(exemplar);
        }
    }
    by_series
}

/// Returns the aggregates of a query from left to right.
pub fn aggregates(expr: &MetricsExpr) -> Vec<&MetricsAggregate> {
    match expr {
        MetricsExpr::Aggregate(aggregate) => vec![aggregate],
        MetricsExpr::Number(_) => Vec::new(),
        MetricsExpr::Binary(binary) => [aggregates(&binary.left), aggregates(&binary.right)].concat(),
        MetricsExpr::SecondStages(inner, _) => aggregates(inner),
    }
}

#[cfg(test)]
mod tests;
