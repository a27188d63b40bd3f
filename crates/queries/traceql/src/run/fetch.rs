//! Reads spans from the store, in columns: those that pass a prefilter, newest first, and all spans of some traces.

use super::needed_columns::NeededColumns;
use super::trace_batch::{FoundRuns, TraceBatch};
use super::{NoteLevel, NoteSink, TraceQueryStats, surroundings};
use base::{ByteBudget, Error, ErrorKind, Lease, Pool, Result};
use futures_util::stream::SelectAll;
use futures_util::{FutureExt as _, StreamExt as _};
use hashbrown::HashMap;
use limits::Limits;
use model::filter::KeySet;
use model::span::{Origin, TraceId};
use model::{
    BoxFuture, Completeness, Direction, PartialResponse, Predicate, Run, RunRows, RunStream, ScanStats,
    Select, Selection, Signal, SpanColumns, SpanRows, Stream, Tenant, TimeRange,
};
use std::pin::Pin;
use std::sync::Arc;
use traceql_syntax::prefilter::Prefilter;

/// Target number of spans per filter job.
pub(super) const JOB_SPANS: usize = 1 << 16;

/// Number of runs taken from a selection at once. Switching between selections costs more than processing a short run.
const CHUNK_RUNS: usize = 64;

/// Maximum number of spans that are filtered, grouped or evaluated inline, without the compute pool.
pub(super) const SHORT_JOB_SPANS: usize = 512;

/// Reads spans within the limits of one query.
#[derive(Clone)]
pub(super) struct SpanFetcher<'a> {
    pub select: &'a dyn Select,
    pub pool: &'a Pool,
    pub limits: &'a Limits,
    pub tenants: &'a [Tenant],
    /// See [`super::TraceEngine::with_lookups_max`].
    pub lookups_max: usize,
    /// See [`Selection::running_at_ns`].
    pub running_at_ns: Option<i64>,
    pub budget: ByteBudget,
    pub scan_stats: Arc<ScanStats>,
    pub completeness: Completeness,
    pub notes: &'a NoteSink,
}

/// Spans of one stream.
#[derive(Clone, Debug)]
pub(super) struct SpanRun {
    pub spans: SpanRows,
    pub stream: Arc<Stream>,
    pub origin: Arc<Origin>,
}

/// Run of spans that passed a prefilter.
pub(super) struct PrefilteredRun {
    /// Index of the prefilter.
    pub prefilter: usize,
    pub run: SpanRun,
    /// Upper bound for the starts of the spans of all later runs.
    pub bound_ns: i64,
    /// Lease on the memory of the spans.
    pub lease: Lease,
}

/// The index of a selection and its next runs. An empty list marks the end of the selection.
type SelectionItem = (usize, Vec<Result<Run>>);

/// Runs of spans that pass any of several prefilters, newest first within each selection.
pub(super) struct PrefilteredRuns {
    runs: SelectAll<Pin<Box<dyn futures_util::Stream<Item = SelectionItem> + Send>>>,
    /// Runs that were taken from a selection and not returned yet, with its index.
    taken: (usize, std::vec::IntoIter<Result<Run>>),
    /// Upper bound for the times of the remaining rows of each selection; `None` before its first run.
    bounds_ns: Vec<Option<i64>>,
    prefilter_count: usize,
    origins: OriginCache,
}

impl PrefilteredRuns {
    /// Upper bound for the times of all remaining rows; `None` before every selection has returned a run.
    pub fn bound_ns(&self) -> Option<i64> {
        self.bounds_ns.iter().copied().try_fold(i64::MIN, |max, bound_ns| Some(max.max(bound_ns?)))
    }

    /// Waits until a run was taken from a selection. Returns false at the end. Nothing is lost if the future is dropped.
    async fn fill(&mut self) -> bool {
        while self.taken.1.as_slice().is_empty() {
            let Some((index, runs)) = self.runs.next().await else { return false };
            if runs.is_empty() {
                self.bounds_ns[index] = Some(i64::MIN);
            }
            self.taken = (index, runs.into_iter());
        }
        true
    }

    /// Whether a run can be returned without waiting.
    fn is_ready(&mut self) -> bool {
        !self.taken.1.as_slice().is_empty() || self.fill().now_or_never() == Some(true)
    }
}

impl SpanFetcher<'_> {
    /// Returns the store's statistics so far. The trace counts in the result are 0.
    pub fn stats(&self) -> TraceQueryStats {
        TraceQueryStats::from(&*self.scan_stats)
    }

    /// Returns a fetcher that skips unreadable data, and the collector of the reasons for skipping. These reasons are not added to the
    /// response.
    pub fn tolerant(&self) -> (Self, PartialResponse) {
        let missing = PartialResponse::default();
        (Self { completeness: missing.completeness(), ..self.clone() }, missing)
    }

    /// Adds a note if a tolerant fetcher has skipped the data in `missing`.
    pub fn note_skipped(&self, missing: &PartialResponse) {
        if !missing.reasons().is_empty() {
            (self.notes)(
                NoteLevel::Info,
                "some stored spans cannot be read, so traces may lack spans outside the time range",
            );
        }
    }

    /// Selects spans in `range` that pass any of `prefilters`. A span that passes several is returned several times. The
    /// span conditions of the prefilters are not tested. `limit_hint` is the number of spans after which the caller will
    /// probably stop.
    pub fn prefiltered_runs(
        &self,
        prefilters: &[Prefilter],
        range: TimeRange,
        columns: &NeededColumns,
        limit_hint: Option<usize>,
    ) -> PrefilteredRuns {
        let mut result = PrefilteredRuns {
            runs: SelectAll::new(),
            taken: (0, Vec::new().into_iter()),
            bounds_ns: Vec::new(),
            prefilter_count: prefilters.len(),
            origins: OriginCache::default(),
        };
        let reduction = columns.reduction();
        for tenant in self.tenants {
            for prefilter in prefilters {
                // Without an id to look up, the store would open all blocks.
                let has_no_id = |one: &Predicate| matches!(one, Predicate::Keys(ids) if ids.is_empty());
                if prefilter.predicates.iter().any(has_no_id) {
                    result.bounds_ns.push(Some(i64::MIN));
                    continue;
                }
                let selection = Selection {
                    matchers: prefilter.matchers.clone(),
                    predicates: prefilter.predicates.clone(),
                    reduction: Some(reduction.clone()),
                    direction: Direction::Backward,
                    limit_hint,
                    running_at_ns: self.running_at_ns,
                    stats: self.scan_stats.clone(),
                    completeness: self.completeness.clone(),
                    ..Selection::new(tenant.clone(), Signal::Span, range, self.budget.clone())
                };
                let index = result.bounds_ns.len();
                result.bounds_ns.push(None);
                let runs: RunStream = self.select.select(selection);
                let chunks = runs.ready_chunks(CHUNK_RUNS).chain(futures_util::stream::iter([Vec::new()]));
                result.runs.push(Box::pin(chunks.map(move |runs| (index, runs))));
            }
        }
        result
    }

    /// Returns the next run of `runs`, or `None` at the end.
    ///
    /// # Errors
    /// Errors of the store; [`ErrorKind::Limit`] if the run exceeds the memory of the query.
    pub async fn next_run(&self, runs: &mut PrefilteredRuns) -> Result<Option<PrefilteredRun>> {
        let Some((prefilter, run)) = self.next_spans(runs).await? else { return Ok(None) };
        let bound_ns = runs.bound_ns().unwrap_or(i64::MAX);
        let lease = self.budget.lease(run.spans.held_bytes())?;
        Ok(Some(PrefilteredRun { prefilter, run, bound_ns, lease }))
    }

    /// Returns the next run of `runs`, plus further runs that are ready, so that they can share a job. The result is empty at the end.
    ///
    /// # Errors
    /// See [`SpanFetcher::next_run`].
    pub async fn next_runs(&self, runs: &mut PrefilteredRuns) -> Result<Vec<PrefilteredRun>> {
        let mut ready = Vec::new();
        let mut spans = 0;
        while (ready.is_empty() || spans < JOB_SPANS && runs.is_ready())
            && let Some(next) = self.next_run(runs).await?
        {
            spans += next.run.spans.range.len();
            ready.push(next);
        }
        Ok(ready)
    }

    /// Returns the next run of `runs` with the index of its prefilter. The caller leases its memory.
    pub async fn next_spans(&self, runs: &mut PrefilteredRuns) -> Result<Option<(usize, SpanRun)>> {
        runs.fill().await;
        let (index, taken) = &mut runs.taken;
        let Some(Run { stream, rows, bound_ns, .. }) = taken.next().transpose()? else { return Ok(None) };
        runs.bounds_ns[*index] = Some(bound_ns);
        let spans = match rows {
            RunRows::Spans(spans) => spans,
            rows => {
                let columns = self.pool.run(move || SpanColumns::from_rows(&rows.into_plain())).await?;
                let corrupt = || Error::corrupt(format!("a span of {} cannot be read", stream.labels));
                SpanRows::new(columns.ok_or_else(corrupt)?)
            }
        };
        let origin = runs.origins.get(&stream);
        // Selections are ordered by tenant, then by prefilter.
        Ok(Some((*index % runs.prefilter_count.max(1), SpanRun { spans, stream, origin })))
    }

    /// Reads all spans of the traces `ids`, which have spans in `range`.
    ///
    /// With up to `lookups_max` ids, all stored data is searched in one pass. With more ids than the key
    /// indexes accept, that would make the store read its whole history, so there are two passes:
    ///
    /// - Read all spans that start later than an hour before `range`.
    /// - Search the older data, in chunks of `lookups_max` ids, only for traces that lack a parent span or
    ///   begin before `range`. The other traces already have their root, which is where a trace begins.
    ///
    /// The two passes are also used if the single pass meets unreadable data. Unreadable older data then
    /// fails the read only if a trace lacks a parent span.
    ///
    /// # Errors
    /// Errors of the store; [`ErrorKind::Limit`] if several traces exceed the memory of the query. A single trace that is too large is
    /// returned as partial.
    pub fn traces<'a>(
        &'a self,
        ids: &'a [TraceId],
        range: TimeRange,
        columns: &'a NeededColumns,
    ) -> BoxFuture<'a, Result<TraceBatch>> {
        Box::pin(async move {
            let is_few = ids.len() <= self.lookups_max;
            let (tolerant, missing) = self.tolerant();
            if is_few {
                let mut found = FoundRuns::default();
                tolerant.read_traces(ids, TimeRange::ALL, columns, &mut found).await?;
                if missing.reasons().is_empty() {
                    return self.batch(ids, found).await;
                }
            } else {
                let text = format!(
                    "more than {} traces were read, so spans that start over an hour before their root may be left out",
                    self.lookups_max
                );
                (self.notes)(NoteLevel::Scope, &text);
            }
            // Clock skew can make a child span start before its root.
            let border_ns = surroundings(range).start_ns;
            let mut found = FoundRuns::default();
            let past = TimeRange::new(i64::MIN, border_ns);
            let rest = TimeRange::new(border_ns, i64::MAX);
            self.read_traces(ids, rest, columns, &mut found).await?;
            let batch = self.batch(ids, found).await?;
            let mut older = FoundRuns::default();
            // `orphaned` traces lack a parent span. `early` traces begin before the given time, and are read
            // with the tolerant fetcher.
            let (orphaned, early) =
                batch.traces_with_a_past(ids, if is_few { i64::MAX } else { range.start_ns });
            for (fetcher, ids) in [(self, orphaned), (&tolerant, early)] {
                for ids in ids.chunks(self.lookups_max) {
                    fetcher.read_traces(ids, past, columns, &mut older).await?;
                }
            }
            self.note_skipped(&missing);
            match &older.partial {
                // The caller divides the batch.
                Some(reason) if ids.len() > 1 => Err(Error::limit(reason.clone())),
                None if older.runs.is_empty() => Ok(batch),
                _ => self.batch(ids, batch.into_runs_with(older)).await,
            }
        })
    }

    async fn batch(&self, ids: &[TraceId], found: FoundRuns) -> Result<TraceBatch> {
        let is_short = found.runs.iter().map(|run| run.spans.range.len()).sum::<usize>() <= SHORT_JOB_SPANS;
        let ids = ids.to_vec();
        self.pool.run_unless_short(is_short, move || TraceBatch::new(&ids, found)).await
    }

    /// Appends the spans that the traces `ids` have in `range` to `found`. If there is only one id, exceeding
    /// a limit sets `found.partial` instead of failing.
    async fn read_traces(
        &self,
        ids: &[TraceId],
        range: TimeRange,
        columns: &NeededColumns,
        found: &mut FoundRuns,
    ) -> Result<()> {
        let predicate = match ids {
            [id] => Predicate::Key(*id),
            ids => Predicate::Keys(ids.iter().copied().collect::<KeySet>()),
        };
        let prefilter = Prefilter { predicates: vec![predicate], ..Prefilter::default() };
        let mut runs = self.prefiltered_runs(&[prefilter], range, columns, None);
        let mut lease = self.budget.lease(0)?;
        let read = async {
            while let Some((_, run)) = self.next_spans(&mut runs).await? {
                lease.grow(run.spans.held_bytes())?;
                found.runs.push(run);
            }
            Ok::<_, Error>(())
        };
        match read.await {
            Err(error) if error.kind() == ErrorKind::Limit && ids.len() == 1 => {
                found.partial = Some(error.to_string());
            }
            read => read?,
        }
        found.leases.push(lease);
        Ok(())
    }
}

/// Decoded origins by the fingerprint of their stream.
#[derive(Default)]
struct OriginCache(HashMap<u64, Arc<Origin>>);

/// Number of origins at which the cache is cleared.
const CACHED_ORIGINS_MAX: usize = 10_000;

impl OriginCache {
    /// Returns the origin of the spans of `stream`.
    fn get(&mut self, stream: &Stream) -> Arc<Origin> {
        if self.0.len() >= CACHED_ORIGINS_MAX {
            self.0.clear();
        }
        let decode = || Arc::new(Origin::from_labels(stream.labels.as_ref()));
        self.0.entry(stream.fingerprint).or_insert_with(decode).clone()
    }
}
