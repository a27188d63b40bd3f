//! Reads the spans of an aggregate and accumulates them to series, span by span or trace by trace.
//!
//! The time range is read in slices, newest first. The ids of traces and the plans of the store are held only for one
//! slice, so their memory does not grow with the range.

use super::collector::{Collector, ReadingOutcome};
use super::compare::CompareAggregate;
use super::exemplars::Exemplars;
use super::last_versions::{SpanSink, read_last_versions};
use super::partial_series::PartialSeries;
use super::rounding::QuantileRounding;
use super::span_aggregate::{SpanAggregate, local_condition};
use crate::run::fetch::{SpanFetcher, SpanRun};
use crate::run::needed_columns::NeededColumns;
use crate::run::pipeline::OriginSpan;
use crate::run::trace_reader::TraceReader;
use base::unit::DAY_NS;
use base::{ByteBudget, Error, Lease, Result};
use limits::Limits;
use model::{Labels, SpanWeights, TimeRange};
use query_shared::engine::time_slices;
use query_shared::eval::accumulator::{Accumulator, SeriesAccumulators};
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::{Steps, Windows};
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use traceql_syntax::ast::{Field, FirstStage, MetricsAggregate, Pipeline};
use traceql_syntax::prefilter;

/// Maximum number of series that a job holds while it evaluates traces. The memory of the query counts them only once they are
/// merged.
const JOB_SERIES_MAX: usize = 4096;

/// Length of a time slice if traces are evaluated. A trace is read for each slice in which it has a candidate span.
pub(in crate::run) const TRACE_SLICE_NS: i64 = DAY_NS;

/// Options for the size and precision of an aggregate's result.
#[derive(Clone, Copy)]
pub(super) struct ResultOptions {
    /// Number of exemplars that are wanted.
    pub exemplars: usize,
    /// Maximum number of series. Above it, the groups with the fewest spans are dropped, which requires reading the spans twice. For
    /// `compare()`, the limit counts the values of all attributes.
    pub series_max: Option<usize>,
    /// Whether the values of quantiles are rounded when they take too much memory.
    pub may_round: bool,
}

pub(super) struct AggregateSeries {
    /// Sorted by labels.
    pub series: Vec<StepSeries>,
    /// Lease on the memory of `series`.
    pub lease: Lease,
    /// Example spans for the series.
    pub exemplars: Exemplars,
    /// Number of complete traces that were evaluated; 0 if spans were evaluated.
    pub traces: u64,
    /// Number of traces with a span that passed a prefilter; 0 if spans were evaluated.
    pub candidates: u64,
    /// Reason why spans are missing; `None` if all were counted.
    pub partial: Option<String>,
    /// Whether sampled spans were weighted.
    pub is_extrapolated: bool,
    /// Whether the groups with the fewest spans were left out.
    pub is_cut: bool,
    /// Reason why quantiles are approximate; `None` if they are exact.
    pub rounding: Option<String>,
}

/// First stage of a metrics query.
pub(super) enum Aggregate {
    /// Function such as `rate() by(…)`.
    Range(SpanAggregate),
    /// `compare(…)`.
    Compare(CompareAggregate),
}

impl Aggregate {
    /// Creates an aggregate over windows of `range_ns` that end at `steps`.
    pub fn new(aggregate: &MetricsAggregate, steps: &Steps, range_ns: i64, limits: &Limits) -> Self {
        let weights = match aggregate.extrapolate {
            None => limits.span_weights(),
            Some(true) => SpanWeights { reads_trace_state: true, ..limits.span_weights() },
            Some(false) => SpanWeights::default(),
        };
        match &aggregate.stage {
            FirstStage::Range { function, by } => {
                Self::Range(SpanAggregate::new(&aggregate.spans, function, by, steps, range_ns, weights))
            }
            FirstStage::Compare(compare) => {
                Self::Compare(CompareAggregate::new(&aggregate.spans, compare, steps, range_ns, weights))
            }
        }
    }

    fn pipeline(&self) -> &Pipeline {
        match self {
            Self::Range(aggregate) => &aggregate.pipeline,
            Self::Compare(aggregate) => &aggregate.pipeline,
        }
    }

    fn windows(&self) -> &Windows {
        match self {
            Self::Range(aggregate) => &aggregate.windows,
            Self::Compare(aggregate) => &aggregate.windows,
        }
    }

    fn is_span_local(&self) -> bool {
        match self {
            Self::Range(aggregate) => aggregate.is_span_local(),
            Self::Compare(aggregate) => aggregate.is_span_local(),
        }
    }

    fn has_quantiles(&self) -> bool {
        matches!(self, Self::Range(aggregate) if aggregate.has_quantiles())
    }

    fn columns(&self) -> NeededColumns {
        match self {
            Self::Range(aggregate) => {
                let fields: Vec<Field> = aggregate.fields();
                NeededColumns::of(&fields).with_weights(&aggregate.weights)
            }
            Self::Compare(_) => NeededColumns::all(),
        }
    }

    fn add_trace(&self, spans: &[OriginSpan<'_>], slice: TimeRange, out: &mut PartialSeries) {
        match self {
            Self::Range(aggregate) => aggregate.add_trace(spans, slice, out),
            Self::Compare(aggregate) => aggregate.add_trace(spans, slice, out),
        }
    }
}

/// Adds single spans to the series of an aggregate.
struct SeriesSink {
    aggregate: Arc<Aggregate>,
    no_exemplars: Exemplars,
}

impl SpanSink for SeriesSink {
    type Part = PartialSeries;

    fn new_part(&self) -> PartialSeries {
        PartialSeries::new(self.no_exemplars.clone())
    }

    fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        match &*self.aggregate {
            Aggregate::Range(aggregate) => aggregate.add_run(run, rows, out),
            Aggregate::Compare(aggregate) => aggregate.add_run(run, rows, out),
        }
    }

    fn add_range(&self, run: &SpanRun, rows: Range<usize>, out: &mut PartialSeries) {
        match &*self.aggregate {
            Aggregate::Range(aggregate) => aggregate.add_range(run, rows, out),
            Aggregate::Compare(aggregate) => aggregate.add_run(run, rows, out),
        }
    }
}

/// Reads and accumulates the spans of `aggregate`.
///
/// # Errors
/// Errors of the store; [`base::ErrorKind::Limit`] beyond the memory of the query.
pub(super) async fn accumulate(
    fetcher: &SpanFetcher<'_>,
    aggregate: Aggregate,
    ResultOptions { exemplars, series_max, may_round }: ResultOptions,
) -> Result<AggregateSeries> {
    let (exemplars, accumulators_max) = match &aggregate {
        Aggregate::Range(range) => (exemplars, series_max.map(|max| max / range.series_per_accumulator())),
        Aggregate::Compare(_) => (0, series_max),
    };
    let no_exemplars = Exemplars::new(aggregate.windows().time_range(), exemplars);
    let rounding = (may_round && aggregate.has_quantiles()).then(|| QuantileRounding::new(&fetcher.budget));
    let memory = rounding.as_ref().map_or(&fetcher.budget, QuantileRounding::memory);
    let aggregate = Arc::new(aggregate);
    let mut collector = Collector::new(memory, accumulators_max)?;
    // The loop makes one pass over the spans, and a second one if the first exceeds `series_max`.
    loop {
        let totals = Totals {
            collector,
            rounding: rounding.clone(),
            exemplars: no_exemplars.clone(),
            is_extrapolated: false,
        };
        let mut accumulation = SpanAccumulation {
            fetcher,
            aggregate: aggregate.clone(),
            totals: SharedTotals(Arc::new(Mutex::new(Some(totals)))),
            no_exemplars: no_exemplars.clone(),
            partial: None,
        };
        let (traces, candidates) = if aggregate.is_span_local() {
            accumulation.read_spans().await.map(|()| (0, 0))?
        } else {
            accumulation.read_traces().await?
        };
        let Totals { collector: filled, rounding, exemplars, is_extrapolated } =
            accumulation.totals.take()?;
        match filled.finish() {
            ReadingOutcome::ReadAgain(next) => collector = next,
            ReadingOutcome::Accumulators { accumulators, is_cut } => {
                let budget = fetcher.budget.clone();
                let partial = accumulation.partial;
                let (series, lease) =
                    fetcher.pool.run(move || evaluate_windows(&aggregate, accumulators, &budget)).await??;
                return Ok(AggregateSeries {
                    series,
                    lease,
                    exemplars,
                    traces,
                    candidates,
                    partial,
                    is_extrapolated,
                    is_cut,
                    rounding: rounding.and_then(|rounding| rounding.reason()),
                });
            }
        }
    }
}

fn evaluate_windows(
    aggregate: &Aggregate,
    accumulators: Vec<SeriesAccumulators>,
    budget: &ByteBudget,
) -> Result<(Vec<StepSeries>, Lease)> {
    let mut lease = budget.lease(0)?;
    let mut series = Vec::new();
    let mut compared: Vec<(Labels, Accumulator)> = Vec::new();
    let mut evaluate = |labels: Labels, accumulator: Accumulator| -> Result<()> {
        match aggregate {
            Aggregate::Compare(_) => compared.push((labels, accumulator)),
            Aggregate::Range(aggregate) => {
                // Several quantiles of a series need a copy of its accumulator.
                let copy_lease = budget.lease(accumulator.held_bytes())?;
                for one in aggregate.series(labels, accumulator) {
                    lease.grow(one.held_bytes())?;
                    series.push(one);
                }
                drop(copy_lease);
            }
        }
        Ok(())
    };
    accumulators.into_iter().try_for_each(|some| some.try_for_each(&mut evaluate))?;
    if let Aggregate::Compare(aggregate) = aggregate {
        series = aggregate.series(compared);
        lease.grow(series.iter().map(StepSeries::held_bytes).sum())?;
    }
    // The accumulators come from a hash map. Sorting makes the result of `topk` independent of its order.
    series.sort_by(|a, b| a.labels.cmp(&b.labels));
    Ok((series, lease))
}

/// Series and exemplars that the jobs of one pass over the spans have found so far.
struct Totals {
    collector: Collector,
    rounding: Option<QuantileRounding>,
    exemplars: Exemplars,
    is_extrapolated: bool,
}

/// The [`Totals`] shared by all jobs of a pass; `None` after the pass has ended.
#[derive(Clone)]
struct SharedTotals(Arc<Mutex<Option<Totals>>>);

impl SharedTotals {
    fn merge(&self, part: PartialSeries) -> Result<()> {
        let mut totals = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let totals = totals.as_mut().ok_or_else(|| Error::bug("spans were added after the last"))?;
        totals.is_extrapolated |= part.is_extrapolated;
        let (series, exemplars) = part.into_parts();
        totals.exemplars.merge(exemplars);
        for mut one in series {
            if let Some(rounding) = &mut totals.rounding {
                rounding.apply(&mut one.accumulator);
            }
            totals.collector.add(one)?;
        }
        Ok(())
    }

    fn take(&self) -> Result<Totals> {
        let totals = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        totals.ok_or_else(|| Error::bug("a reading of spans has ended twice"))
    }
}

/// One pass over the spans of an aggregate.
struct SpanAccumulation<'a> {
    fetcher: &'a SpanFetcher<'a>,
    aggregate: Arc<Aggregate>,
    totals: SharedTotals,
    /// An empty exemplar collector that each job starts from.
    no_exemplars: Exemplars,
    partial: Option<String>,
}

impl SpanAccumulation<'_> {
    /// Accumulates spans as they are read.
    async fn read_spans(&mut self) -> Result<()> {
        let sink = Arc::new(SeriesSink {
            aggregate: self.aggregate.clone(),
            no_exemplars: self.no_exemplars.clone(),
        });
        let condition = local_condition(self.aggregate.pipeline());
        let columns = self.aggregate.columns();
        let range = self.aggregate.windows().time_range();
        let merge = |part| self.totals.merge(part);
        self.partial = read_last_versions(self.fetcher, (&condition, &columns), range, sink, merge).await?;
        Ok(())
    }

    /// Accumulates complete traces. Returns the number of evaluated traces and of candidates.
    async fn read_traces(&mut self) -> Result<(u64, u64)> {
        let mut traces = 0;
        let mut candidates = 0;
        for slice in time_slices(self.aggregate.windows().time_range(), TRACE_SLICE_NS).into_iter().rev() {
            let (more_traces, more_candidates) = self.read_traces_in(slice).await?;
            traces += more_traces;
            candidates += more_candidates;
        }
        Ok((traces, candidates))
    }

    /// Accumulates complete traces, counting only the spans that start in `slice`. A trace with spans in two slices is evaluated
    /// for each.
    async fn read_traces_in(&mut self, slice: TimeRange) -> Result<(u64, u64)> {
        let pipeline = self.aggregate.pipeline();
        let passes = vec![(slice, prefilter::pipeline_prefilters(pipeline))];
        let mut reader =
            TraceReader::open(self.fetcher, pipeline, passes, self.aggregate.columns(), None).await?;
        let mut evaluated = 0;
        while let Some(batch) = reader.next_batch(usize::MAX).await? {
            evaluated += batch.len() as u64;
            self.partial = self.partial.take().or(batch.partial.clone());
            let aggregate = self.aggregate.clone();
            let totals = self.totals.clone();
            let exemplars = self.no_exemplars.clone();
            let new = move || PartialSeries::new(exemplars.clone());
            let first = new.clone();
            let add = move |result: &mut Result<PartialSeries>, spans: &[OriginSpan<'_>]| {
                let Ok(part) = result else { return };
                aggregate.add_trace(spans, slice, part);
                if part.entry_count() > JOB_SERIES_MAX
                    && let Err(error) = totals.merge(std::mem::replace(part, new()))
                {
                    *result = Err(error);
                }
            };
            for part in batch.fold(self.fetcher.pool, move || Ok(first()), add).await? {
                self.totals.merge(part?)?;
            }
        }
        Ok((evaluated, reader.candidate_count()))
    }
}
