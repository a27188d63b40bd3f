//! Reads the spans of an aggregate and accumulates them to series, span by span or trace by trace.
//!
//! A span may have several versions, of which only the last one counts. Those that lie in one run are neighbours. For the times
//! in which several runs may have versions of a span, spans wait until all runs of their time slice were read.
//!
//! The time range is read in slices, newest first. Such spans, the ids of traces and the plans of the store are held only for one
//! slice, so their memory does not grow with the range.

use super::collector::{Collector, ReadingOutcome};
use super::compare::CompareAggregate;
use super::exemplars::Exemplars;
use super::partial_series::PartialSeries;
use super::rounding::QuantileRounding;
use super::span_aggregate::{SpanAggregate, is_local_pipeline, local_condition, selects_only_prefiltered};
use super::version_finder::{RunVersions, VersionFinder};
use crate::run::fetch::{JOB_SPANS, PrefilteredRun, PrefilteredRuns, SpanFetcher, SpanRun};
use crate::run::needed_columns::NeededColumns;
use crate::run::pipeline::OriginSpan;
use crate::run::run_filter::{RunFilter, RunTester};
use crate::run::trace_reader::TraceReader;
use crate::run::with_margin;
use base::unit::{DAY_NS, HOUR_NS};
use base::{ByteBudget, Error, Lease, Result};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hashbrown::{HashMap, HashSet};
use model::filter::TimeSet;
use model::span::{SpanId, TraceId};
use model::{Labels, Limits, Matcher, Predicate, SpanRef, SpanRows, SpanWeights, TimeRange};
use query_shared::engine::time_slices;
use query_shared::eval::accumulator::{Accumulator, SeriesAccumulators};
use query_shared::eval::series::StepSeries;
use query_shared::eval::window::{Steps, Windows};
use std::ops::Range;
use std::sync::{Arc, Mutex, PoisonError};
use traceql_syntax::ast::{Field, FieldExpr, FirstStage, Literal, MetricsAggregate, Pipeline};
use traceql_syntax::prefilter::{self, Prefilter};

/// Most jobs that evaluate runs concurrently.
const CONCURRENT_JOBS: usize = 8;

/// Memory of runs from which on they get a job, however few spans they have. It is at most one part in [`JOB_BYTES_PARTS`] of the
/// memory of the query.
const JOB_BYTES_MAX: u64 = 4 << 20;
const JOB_BYTES_PARTS: u64 = 32;

/// If more than one span in this many passes a prefilter, all spans are read, because searching them by their times would take
/// longer.
const SELECTIVE_ONE_IN: u64 = 16;

/// Most series that a job holds while it evaluates traces. The memory of the query counts them only once they are merged.
const JOB_SERIES_MAX: usize = 4096;

/// Length of a time slice if spans are evaluated.
const SPAN_SLICE_NS: i64 = 6 * HOUR_NS;

/// Length of a time slice if traces are evaluated. These slices are longer, because each is read with a margin.
const TRACE_SLICE_NS: i64 = DAY_NS;

/// Size and precision of the result of an aggregate.
#[derive(Clone, Copy)]
pub(super) struct ResultOptions {
    /// Number of exemplars that are wanted.
    pub exemplars: usize,
    /// Beyond this, the groups with the fewest spans are left out, for which the spans are read twice. For `compare()` it counts
    /// the values of all attributes.
    pub series_max: Option<usize>,
    /// Whether the values of quantiles are rounded when they take too much memory.
    pub may_round: bool,
}

pub(super) struct AggregateSeries {
    /// Sorted by labels.
    pub series: Vec<StepSeries>,
    /// Lease on the memory of `series`.
    pub lease: Lease,
    /// Spans that stand for others.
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
            None => SpanWeights::new(limits),
            Some(true) => SpanWeights { reads_trace_state: true, ..SpanWeights::new(limits) },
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

    fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut PartialSeries) {
        match self {
            Self::Range(aggregate) => aggregate.add_run(run, rows, out),
            Self::Compare(aggregate) => aggregate.add_run(run, rows, out),
        }
    }

    fn add_range(&self, run: &SpanRun, rows: Range<usize>, out: &mut PartialSeries) {
        match self {
            Self::Range(aggregate) => aggregate.add_range(run, rows, out),
            Self::Compare(aggregate) => aggregate.add_run(run, rows, out),
        }
    }

    fn add_trace(&self, spans: &[OriginSpan<'_>], slice: TimeRange, out: &mut PartialSeries) {
        match self {
            Self::Range(aggregate) => aggregate.add_trace(spans, slice, out),
            Self::Compare(aggregate) => aggregate.add_trace(spans, slice, out),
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
    let (aggregate, mut collector) = (Arc::new(aggregate), Collector::new(memory, accumulators_max)?);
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
                let (budget, partial) = (fetcher.budget.clone(), accumulation.partial);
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
    let (mut lease, mut series) = (budget.lease(0)?, Vec::new());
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

/// Series and exemplars that the jobs of one reading have found so far.
struct Totals {
    collector: Collector,
    rounding: Option<QuantileRounding>,
    exemplars: Exemplars,
    is_extrapolated: bool,
}

/// [`Totals`] for all jobs of a reading; `None` after its end.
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

/// One reading of the spans of an aggregate.
struct SpanAccumulation<'a> {
    fetcher: &'a SpanFetcher<'a>,
    aggregate: Arc<Aggregate>,
    totals: SharedTotals,
    /// The exemplars with which each job begins.
    no_exemplars: Exemplars,
    partial: Option<String>,
}

/// Spans for whose times other runs may have versions, with the lease on their memory.
type SharedSpans = (SpanRun, Lease);

/// A run that waits for its job, with the lease on its memory.
type OwnSpans = (SpanRun, RunVersions, Lease);

/// State of the reading of one time slice.
struct SliceReading<'a> {
    range: TimeRange,
    prefilters: Vec<Prefilter>,
    runs: PrefilteredRuns,
    versions: &'a mut VersionFinder,
    shared: Vec<SharedSpans>,
    /// Addresses of the trace ids of the pages in `shared`.
    held_pages: HashSet<usize>,
}

impl SpanAccumulation<'_> {
    /// Accumulates spans as they are read.
    async fn read_spans(&self) -> Result<()> {
        let mut versions = VersionFinder::new(&self.fetcher.budget)?;
        for slice in time_slices(self.aggregate.windows().time_range(), SPAN_SLICE_NS).into_iter().rev() {
            self.read_spans_in(slice, &mut versions).await?;
        }
        Ok(())
    }

    /// Accumulates the spans of one slice. Many runs share a job, because most are short.
    async fn read_spans_in(&self, range: TimeRange, versions: &mut VersionFinder) -> Result<()> {
        debug_assert!(is_local_pipeline(self.aggregate.pipeline()), "spans do not decide alone");
        let condition = local_condition(self.aggregate.pipeline());
        let filter =
            (condition != FieldExpr::Literal(Literal::Bool(true))).then(|| RunFilter::new(&condition));
        let (prefilters, _lease) =
            version_prefilters(self.fetcher, prefilter::filter_prefilters(&condition), range).await?;
        let filter = filter.and_then(|filter| filter.after(&prefilters)).map(Arc::new);
        let columns = self.aggregate.columns();
        let runs = self.fetcher.prefiltered_runs(&prefilters, range, &columns, None);
        let mut reading = SliceReading {
            range,
            prefilters,
            runs,
            versions,
            shared: Vec::new(),
            held_pages: HashSet::new(),
        };
        let (mut jobs, mut has_more) = (FuturesUnordered::new(), true);
        loop {
            while has_more && jobs.len() < CONCURRENT_JOBS.min(self.fetcher.pool.threads() + 1) {
                let own = self.runs_of_job(&mut reading).await?;
                has_more = !own.is_empty();
                let (aggregate, filter) = (self.aggregate.clone(), filter.clone());
                let exemplars = self.no_exemplars.clone();
                let add = move || {
                    let mut part = PartialSeries::new(exemplars);
                    let mut tester = filter.as_deref().map(RunFilter::tester);
                    // Accumulators are fastest in time order.
                    for (run, versions, _) in own.iter().rev() {
                        add_own_spans(&aggregate, tester.as_mut(), (run, versions), &mut part);
                    }
                    let leases: Vec<Lease> = own.into_iter().map(|(.., lease)| lease).collect();
                    (part, leases)
                };
                jobs.extend(has_more.then(|| self.fetcher.pool.run(add)));
            }
            let Some(part) = jobs.next().await else { break };
            let (part, _leases) = part?;
            self.totals.merge(part)?;
        }
        let shared = reading.shared;
        if shared.is_empty() {
            return Ok(());
        }
        let (aggregate, exemplars) = (self.aggregate.clone(), self.no_exemplars.clone());
        let job = self.fetcher.pool.run(move || {
            let mut part = PartialSeries::new(exemplars);
            add_shared_spans(&aggregate, filter.as_deref(), &shared, &mut part);
            part
        });
        let part = job.await?;
        self.totals.merge(part)
    }

    /// Reads the runs of the next job, and returns no runs at the end. Spans that may have versions in other runs are set aside.
    async fn runs_of_job(&self, reading: &mut SliceReading<'_>) -> Result<Vec<OwnSpans>> {
        let bytes_max = JOB_BYTES_MAX.min(self.fetcher.budget.limit_bytes() / JOB_BYTES_PARTS);
        let (mut own, mut spans, mut bytes) = (Vec::new(), 0, 0);
        while (own.is_empty() || spans < JOB_SPANS && bytes < bytes_max)
            && let Some(next) = self.fetcher.next_run(&mut reading.runs).await?
        {
            if !counts_for_its_prefilter(&next, &reading.prefilters) {
                continue;
            }
            let PrefilteredRun { run, bound_ns, lease, .. } = next;
            let versions = reading.versions.find(&run, lease.bytes());
            // The spans of older slices are still to come.
            reading.versions.advance(bound_ns.max(reading.range.start_ns));
            if let Some(part) = shared_part(&run, &versions.replaced) {
                // Parts of one page share its distinct values and keep them alive, so their memory is counted with the first
                // part.
                let page = Arc::as_ptr(&part.spans.columns.trace_ids.values).addr();
                let bytes = if reading.held_pages.insert(page) {
                    part.spans.held_bytes()
                } else {
                    run.spans.columns.row_bytes() * part.spans.len() as u64
                };
                reading.shared.push((part, self.fetcher.budget.lease(bytes)?));
            }
            (spans, bytes) = (spans + run.spans.range.len(), bytes + lease.bytes());
            own.push((run, versions, lease));
        }
        Ok(own)
    }

    /// Accumulates complete traces. Returns the number of evaluated traces and of candidates.
    async fn read_traces(&mut self) -> Result<(u64, u64)> {
        let (mut traces, mut candidates) = (0, 0);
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
        // The span that passes a prefilter may lie outside of the slice if another span of its trace counts.
        let range = if selects_only_prefiltered(pipeline) { slice } else { with_margin(slice) };
        let prefilters = prefilter::pipeline_prefilters(pipeline);
        let mut reader = TraceReader::new(self.fetcher, &prefilters, range, self.aggregate.columns(), None);
        let mut evaluated = 0;
        while let Some(batch) = reader.next_batch(usize::MAX).await? {
            evaluated += batch.len() as u64;
            self.partial = self.partial.take().or(batch.partial.clone());
            let (aggregate, totals) = (self.aggregate.clone(), self.totals.clone());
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

/// Returns prefilters for all versions of the spans in `range` that pass any of `prefilters`. They have the same predicates. A
/// span may have been sent several times. Only its last version counts, and that may not pass. The versions have the same start
/// and stream, so they are found by their time. The lease is on the memory of the times.
pub(in crate::run) async fn version_prefilters(
    fetcher: &SpanFetcher<'_>,
    prefilters: Vec<Prefilter>,
    range: TimeRange,
) -> Result<(Vec<Prefilter>, Lease)> {
    let mut lease = fetcher.budget.lease(0)?;
    // All versions of a span have the same trace id.
    if matches!(&*prefilters, [one] if matches!(*one.predicates, [Predicate::Keys(_)])) {
        return Ok((prefilters, lease));
    }
    let mut predicates = Vec::new();
    if prefilters.iter().all(|prefilter| !prefilter.predicates.is_empty() || !prefilter.matchers.is_empty())
        && prefilters.iter().any(|prefilter| !prefilter.predicates.is_empty())
    {
        let (columns, earlier_spans) = (NeededColumns::of_any_span(&[]), fetcher.stats().spans);
        let (mut runs, mut starts_ns) =
            (fetcher.prefiltered_runs(&prefilters, range, &columns, None), Vec::new());
        while let Some(PrefilteredRun { run, .. }) = fetcher.next_run(&mut runs).await? {
            lease.grow(size_of_val(run.spans.starts_ns()) as u64)?;
            starts_ns.extend_from_slice(run.spans.starts_ns());
        }
        if starts_ns.is_empty() {
            return Ok((Vec::new(), lease));
        }
        let scanned_spans = fetcher.stats().spans - earlier_spans;
        if starts_ns.len() as u64 * SELECTIVE_ONE_IN < scanned_spans || starts_ns.len() < 1024 {
            let times = fetcher.pool.run(move || TimeSet::new(starts_ns)).await?;
            predicates.push(Predicate::Times(times));
        } else {
            lease.shrink(lease.bytes());
        }
    }
    let mut streams: Vec<Vec<Matcher>> = Vec::new();
    for Prefilter { matchers, .. } in prefilters {
        if !streams.contains(&matchers) {
            streams.push(matchers);
        }
    }
    if streams.iter().any(Vec::is_empty) {
        streams = vec![Vec::new()];
    }
    let of_streams = |matchers| Prefilter { matchers, predicates: predicates.clone(), span_condition: None };
    Ok((streams.into_iter().map(of_streams).collect(), lease))
}

/// Whether `run` comes from the first prefilter that its stream matches. The prefilters differ only in their matchers, so this
/// counts each stream once.
fn counts_for_its_prefilter(run: &PrefilteredRun, prefilters: &[Prefilter]) -> bool {
    let labels = run.run.stream.labels.as_ref();
    let matches = |earlier: &Prefilter| earlier.matchers.iter().all(|matcher| matcher.matches_labels(labels));
    !prefilters.iter().take(run.prefilter).any(matches)
}

/// Rows of `run` for whose times other runs may have versions.
fn shared_rows(run: &SpanRun) -> Range<usize> {
    let all = &run.spans.range;
    let Some((first_ns, last_ns)) = run.spans.shared_ns else { return all.end..all.end };
    let starts_ns = run.spans.starts_ns();
    let start = starts_ns.partition_point(|start_ns| *start_ns < first_ns);
    let end = starts_ns.partition_point(|start_ns| *start_ns <= last_ns);
    all.start + start..all.start + end.max(start)
}

/// Spans of the [`shared_rows`] of `run`, without those that are `replaced`. They are copied, because they are held until all runs of
/// the slice were read.
fn shared_part(run: &SpanRun, replaced: &HashSet<usize>) -> Option<SpanRun> {
    let rows = Some(shared_rows(run)).filter(|rows| !rows.is_empty())?;
    let rows: Vec<u32> = rows.filter(|row| !replaced.contains(row)).map(|row| row as u32).collect();
    let copied = SpanRows::new(run.spans.columns.gather(&rows));
    Some(SpanRun { spans: SpanRows { arrival: run.spans.arrival, ..copied }, ..run.clone() })
}

/// Adds the spans of `run` of which no other run has versions, and that no later version replaces.
fn add_own_spans(
    aggregate: &Aggregate,
    tester: Option<&mut RunTester<'_>>,
    (run, versions): (&SpanRun, &RunVersions),
    out: &mut PartialSeries,
) {
    let mut earlier = if versions.may_repeat_ids { earlier_versions(run) } else { HashSet::new() };
    earlier.extend(&versions.replaced);
    let (all, shared) = (run.spans.range.clone(), shared_rows(run));
    let counts = |row: &usize| !shared.contains(row) && (earlier.is_empty() || !earlier.contains(row));
    match tester {
        Some(tester) => {
            let rows = tester.rows(run);
            if !rows.is_empty() {
                aggregate.add_run(run, rows.into_iter().map(|row| row as usize).filter(counts), out);
            }
        }
        None if earlier.is_empty() => {
            for rows in [all.start..shared.start, shared.end..all.end] {
                if !rows.is_empty() {
                    aggregate.add_range(run, rows, out);
                }
            }
        }
        None => aggregate.add_run(run, all.filter(counts), out),
    }
}

/// Rows of `run` that a later row replaces as a newer version. Versions have the same start and are in the order of their
/// arrival.
fn earlier_versions(run: &SpanRun) -> HashSet<usize> {
    let (columns, mut earlier) = (&run.spans.columns, HashSet::new());
    if run.spans.starts_ns().array_windows().all(|[start_ns, next_ns]| start_ns != next_ns) {
        return earlier;
    }
    let mut later: HashSet<(TraceId, SpanId, u8)> = HashSet::new();
    let mut start = run.spans.range.start;
    for same_start in run.spans.starts_ns().chunk_by(|a, b| a == b) {
        let end = start + same_start.len();
        if same_start.len() > 1 {
            later.clear();
            let is_earlier = |row: &usize| {
                let span = SpanRef::new(columns, *row);
                !later.insert((span.trace_id(), span.id(), span.kind()))
            };
            earlier.extend((start..end).rev().filter(is_earlier));
        }
        start = end;
    }
    earlier
}

/// Adds the last versions of spans that several runs may have.
fn add_shared_spans(
    aggregate: &Aggregate,
    filter: Option<&RunFilter>,
    shared: &[SharedSpans],
    out: &mut PartialSeries,
) {
    type Identity<'a> = (&'a [u8], i64, TraceId, SpanId, u8);
    let mut last: HashMap<Identity<'_>, (u64, usize, usize)> = HashMap::new();
    for (at, (run, _)) in shared.iter().enumerate() {
        for span in run.spans.spans() {
            let labels = run.stream.labels.bytes();
            let identity = (labels, span.start_ns(), span.trace_id(), span.id(), span.kind());
            let arrival = (run.spans.arrival, at, span.row());
            let known = last.entry(identity).or_insert(arrival);
            *known = (*known).max(arrival);
        }
    }
    let mut rows: Vec<HashSet<usize>> = vec![HashSet::new(); shared.len()];
    for (_, at, row) in last.into_values() {
        rows[at].insert(row);
    }
    for ((run, _), last) in shared.iter().zip(rows) {
        let passing = match filter {
            Some(filter) => filter.tester().rows(run),
            None => run.spans.range.clone().map(|row| row as u32).collect(),
        };
        let passing = passing.into_iter().map(|row| row as usize).filter(|row| last.contains(row));
        aggregate.add_run(run, passing, out);
    }
}
