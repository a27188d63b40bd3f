//! TraceQL metrics: series of numbers that are computed from spans. They use the windows, aggregations and operators of
//! LogQL.
//!
//! Each aggregate of a query, such as `{ … } | rate() by(…)`, is a [`SpanAggregate`]. First the spans of every
//! aggregate are read and accumulated (`accumulate`). Then operators and second stages are applied to the series
//! (`expression`). A window is right-closed: step `t` covers the spans that start in `(t - step, t]`. Counts
//! and rates are 0 at steps without spans, if the series has spans at any step; other functions have no value
//! there.
//!
//! A sampled span counts as the number of spans for which it stands ([`model::SpanWeights`]).
//!
//! If each span can be filtered and assigned to a series on its own, spans are evaluated as they are read. Otherwise complete traces are
//! read.
//!
//! [`TraceEngine::metrics`] returns a complete result or fails. Only [`TraceEngine::chart`] may return a partial result, and its caller
//! must provide a [`Completeness`] that collects the reasons.
//!
//! Label names include the type of the attribute, in the form of `model::attribute`. So `by(span.a)` can have strings,
//! numbers, and `nil` for spans without the attribute. Durations are in seconds.

mod accumulate;
mod chart;
mod collector;
mod compare;
mod exemplars;
mod expression;
mod last_versions;
mod newer_versions;
mod partial_series;
mod rounding;
mod span_aggregate;
mod version_finder;

pub(super) use accumulate::TRACE_SLICE_NS;
pub(super) use last_versions::{SpanSink, read_last_versions, version_prefilters};
pub use span_aggregate::NIL;
pub(super) use span_aggregate::{is_local_pipeline, local_condition};

use super::{TraceEngine, TraceQueryStats};
use accumulate::{Aggregate, ResultOptions};
use base::{Error, Lease, Result};
use limits::Limits;
use model::trace::SpanExemplar;
use model::{BoxFuture, Completeness, Series, Tenant};
use query_shared::eval::operand_memory::operand_bytes;
use query_shared::eval::series::{into_matrix, matrix_bytes};
use query_shared::eval::window::{Steps, Windows};
use traceql_syntax::ast::{MetricsAggregate, MetricsExpr};

/// Label with the quantile of a series.
pub const QUANTILE_LABEL: &str = "p";

/// Label with the upper bound of a histogram bucket.
pub const BUCKET_LABEL: &str = "__bucket";

/// Query memory budgeted for each value that `compare()` counts, in bytes. The value needs only a fraction of this; the rest is for the
/// spans.
const COMPARED_VALUE_BYTES: u64 = 2048;

/// Advice for a query with too many series.
const FEWER_SERIES: &str = "group by fewer values, select fewer spans, or keep the greatest with topk()";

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
}

/// Options of a query from a client of Tempo's API.
#[derive(Clone, Debug)]
pub struct ChartOptions {
    /// Maximum number of exemplars in the result.
    pub exemplars: usize,
    /// The parameter `maxSeries`, which may lower `max_query_series`; 0 without it.
    pub series_max: usize,
    /// Whether the client has asked for a part of the series if there are too many. Otherwise the query fails.
    pub accepts_part: bool,
    /// Receives the reasons why series or spans are missing.
    pub completeness: Completeness,
}

/// Result of a metrics query.
#[derive(Debug)]
pub struct SpanMetricsOutcome {
    /// Series in a stable order.
    pub series: Vec<Series>,
    /// Exemplars of each of `series`, by time; empty except for charts.
    pub exemplars: Vec<Vec<SpanExemplar>>,
    /// Whether the values are estimates, because sampled spans were weighted.
    pub is_extrapolated: bool,
    /// Statistics of the query.
    pub stats: TraceQueryStats,
    /// Lease on the memory of the series.
    pub memory: Lease,
}

impl TraceEngine {
    /// Evaluates a metrics query completely, without exemplars.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] beyond `max_query_memory` and `max_query_series`.
    pub fn metrics<'a>(
        &'a self,
        request: SpanMetricsRequest,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<SpanMetricsOutcome>> {
        Box::pin(async move {
            let limit = SeriesLimit::new(limits, 0).filter(|_| !request.expr.is_compare());
            let Evaluation { series, is_extrapolated, stats, memory, .. } =
                self.evaluate(request, limits, None).await?;
            match limit.filter(|limit| series.len() > limit.count) {
                Some(limit) => Err(limit.error()),
                None => {
                    Ok(SpanMetricsOutcome { series, exemplars: Vec::new(), is_extrapolated, stats, memory })
                }
            }
        })
    }

    /// Evaluates a metrics query for a client of Tempo's API. A part of too many series lacks the smallest ones, and the others keep
    /// their exact values. Quantiles are rounded if their values do not fit into memory.
    ///
    /// # Errors
    /// Errors of the store and of `options.completeness`; [`base::ErrorKind::Limit`] beyond `max_query_memory`, and beyond the limit on
    /// series unless `options.accepts_part`.
    pub fn chart<'a>(
        &'a self,
        request: SpanMetricsRequest,
        options: &'a ChartOptions,
        limits: &'a Limits,
    ) -> BoxFuture<'a, Result<SpanMetricsOutcome>> {
        Box::pin(async move {
            let expr = request.expr.clone();
            let range_ns = request.range_ns;
            let limit = SeriesLimit::new(limits, options.series_max).filter(|_| !expr.is_compare());
            let Evaluation { mut series, mut exemplars, is_extrapolated, stats, memory } =
                self.evaluate(request, limits, Some(options)).await?;
            let exceeded = limit.filter(|limit| series.len() > limit.count);
            if let Some(limit) = exceeded {
                options.completeness.report_missing(limit.cut_reason(options)?)?;
            }
            let job = self.pool.run(move || {
                if let Some(limit) = exceeded {
                    chart::keep_greatest(&mut series, limit.count);
                }
                // After an operator, the value of a span is not on the scale of its series.
                if has_operator(&expr) {
                    exemplars.iter_mut().for_each(|exemplar| exemplar.value = None);
                }
                let exemplars = exemplars::by_series(&series, exemplars, range_ns);
                chart::relabel(&mut series, &expr);
                SpanMetricsOutcome { series, exemplars, is_extrapolated, stats, memory }
            });
            job.await
        })
    }

    /// Evaluates all aggregates and the expression around them. Without `chart`, the result is complete.
    async fn evaluate(
        &self,
        request: SpanMetricsRequest,
        limits: &Limits,
        chart: Option<&ChartOptions>,
    ) -> Result<Evaluation> {
        let SpanMetricsRequest { tenants, expr, steps, range_ns } = request;
        let fetcher = self.fetcher(&tenants, limits);
        let report_missing = |reason: String| match chart {
            Some(options) => options.completeness.report_missing(reason),
            None => Err(Error::limit(reason)),
        };
        let (series_max, mut cut_reason) =
            chart.and_then(|options| limit_while_reading(&expr, options, limits)).unzip();
        let exemplar_count = chart.map_or(0, |options| options.exemplars) / aggregates(&expr).len().max(1);
        let mut operands = Vec::new();
        let mut leases = Vec::new();
        let mut exemplars = Vec::new();
        let mut traces = 0;
        let mut candidates = 0;
        let mut is_extrapolated = false;
        for aggregate in aggregates(&expr) {
            let mut aggregate = aggregate.clone();
            self.join_aggregate(&fetcher, &mut aggregate, Windows::new(&steps, range_ns, 0).time_range())
                .await?;
            let to_read = Aggregate::new(&aggregate, &steps, range_ns, limits);
            let options = ResultOptions { exemplars: exemplar_count, series_max, may_round: chart.is_some() };
            let mut result = accumulate::accumulate(&fetcher, to_read, options).await?;
            let cut = cut_reason.take_if(|_| result.is_cut).transpose()?;
            result.partial.into_iter().chain(cut).chain(result.rounding).try_for_each(report_missing)?;
            if chart.is_some() && result.series.is_empty() {
                result.series.extend(chart::series_without_spans(&aggregate, steps.count()));
            }
            operands.push(result.series);
            leases.push(result.lease);
            is_extrapolated |= result.is_extrapolated;
            traces += result.traces;
            candidates += result.candidates;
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
        let stats = TraceQueryStats { traces, candidates, ..fetcher.stats() };
        Ok(Evaluation { series, exemplars, is_extrapolated, stats, memory })
    }
}

/// Result of an expression, before the limit on its series.
struct Evaluation {
    series: Vec<Series>,
    exemplars: Vec<SpanExemplar>,
    is_extrapolated: bool,
    stats: TraceQueryStats,
    memory: Lease,
}

/// The maximum number of series in a result, with the name of the setting or parameter that sets it.
#[derive(Clone, Copy, Debug)]
struct SeriesLimit {
    count: usize,
    name: &'static str,
}

impl SeriesLimit {
    /// The lower of the tenant's limit and `requested`, where 0 means no limit.
    fn new(limits: &Limits, requested: usize) -> Option<Self> {
        let both = [(limits.max_query_series, "max_query_series"), (requested, "maxSeries")];
        let set = both.into_iter().filter(|(count, _)| *count > 0).map(|(count, name)| Self { count, name });
        set.min_by_key(|limit| limit.count)
    }

    fn error(self) -> Error {
        let Self { count, name } = self;
        Error::limit(format!("the query returns more than {count} series, the limit {name}; {FEWER_SERIES}"))
    }

    /// Returns the reason why series are missing, or the error for a client that has not asked for a part.
    fn cut_reason(self, options: &ChartOptions) -> Result<String> {
        if !options.accepts_part {
            return Err(self.error());
        }
        let Self { count, name } = self;
        Ok(format!(
            "the query has more than {count} series, the limit {name}, so the smallest are left out; raise the limit, \
             {FEWER_SERIES}"
        ))
    }
}

/// Returns the maximum number of series that a chart's aggregate may hold while spans are read, and the reason or the error if it is
/// exceeded. Operators and second stages need all series, so only `max_query_memory` limits their input.
fn limit_while_reading(
    expr: &MetricsExpr,
    options: &ChartOptions,
    limits: &Limits,
) -> Option<(usize, Result<String>)> {
    match expr {
        MetricsExpr::Aggregate(_) if expr.is_compare() => {
            let count = usize::try_from(limits.max_query_memory.0 / COMPARED_VALUE_BYTES).ok()?;
            let reason = format!(
                "the attributes have more than {count} values, too many for max_query_memory ({}), so the rarest are left out; \
                 raise the limit, or select fewer spans",
                limits.max_query_memory
            );
            (count > 0).then_some((count, Ok(reason)))
        }
        MetricsExpr::Aggregate(_) => {
            SeriesLimit::new(limits, options.series_max).map(|limit| (limit.count, limit.cut_reason(options)))
        }
        _ => None,
    }
}

/// Whether `expr` has an arithmetic operator.
fn has_operator(expr: &MetricsExpr) -> bool {
    match expr {
        MetricsExpr::Binary(_) => true,
        MetricsExpr::SecondStages(inner, _) => has_operator(inner),
        MetricsExpr::Aggregate(_) | MetricsExpr::Number(_) => false,
    }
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
