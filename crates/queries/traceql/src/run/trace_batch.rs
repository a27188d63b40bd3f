//! The spans of several traces, grouped by trace.
//!
//! A span may have been sent several times, for example when it began and when it ended. Only the last
//! version counts. `TraceBatch::new` groups the spans with a counting sort (`positions_by_trace`), then sorts
//! each trace by time and drops the earlier versions (`sort_versions`). The spans stay in their runs, and the
//! batch stores only their positions.

use super::fetch::{SHORT_JOB_SPANS, SpanRun};
use super::pipeline::OriginSpan;
use base::{Lease, Pool, Result};
use futures_util::future::try_join_all;
use hashbrown::{HashMap, HashSet};
use model::span::{SpanId, TraceId};
use model::{SpanColumns, SpanRef};
use std::ops::Range;
use std::sync::Arc;

/// Up to this many spans, versions are found by comparing each span with all others.
const COMPARED_SPANS_MAX: usize = 24;

/// Spans that were found so far.
#[derive(Default)]
pub(super) struct FoundRuns {
    pub runs: Vec<SpanRun>,
    pub leases: Vec<Lease>,
    /// Reason why spans are missing.
    pub partial: Option<String>,
}

/// Traces with their spans.
pub(super) struct TraceBatch {
    runs: Vec<SpanRun>,
    /// The spans of all traces. Each trace's spans are adjacent and sorted by time.
    spans: Vec<SpanPosition>,
    traces: Vec<TraceSpans>,
    /// Reason why spans are missing.
    pub partial: Option<String>,
    /// Held until the traces were evaluated.
    leases: Vec<Lease>,
}

/// Place of a span in the runs of its batch.
#[derive(Clone, Copy, Debug)]
struct SpanPosition {
    run: u32,
    row: u32,
}

/// A trace of a batch.
#[derive(Clone, Debug)]
struct TraceSpans {
    id: TraceId,
    range: Range<usize>,
}

/// Sort key of a span within its trace. Versions with the same start time and stream are adjacent, with the latest version last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct SpanKey {
    start_ns: i64,
    id: SpanId,
    /// Client and server of a call may share an id.
    kind: u8,
    /// Fingerprint of the stream.
    stream: u64,
    arrival: u64,
    run: u32,
    row: u32,
}

impl SpanKey {
    /// Identifies a span within its trace.
    fn identity(&self) -> (SpanId, u8) {
        (self.id, self.kind)
    }
}

impl TraceBatch {
    /// Groups the spans of `runs` by trace, in the order of `ids`. Traces without spans are left out.
    pub fn new(ids: &[TraceId], FoundRuns { runs, leases, partial }: FoundRuns) -> Self {
        let (spans, ends) = positions_by_trace(ids, &runs);
        let mut traces = Vec::new();
        let mut sorted = Vec::with_capacity(spans.len());
        let mut keys = Vec::new();
        let mut start = 0;
        for (id, end) in ids.iter().zip(ends) {
            let positions = spans.get(start..end).unwrap_or_default();
            start = end;
            let first = sorted.len();
            sort_versions(positions, &runs, &mut keys);
            sorted.extend(keys.drain(..).map(|key| SpanPosition { run: key.run, row: key.row }));
            if first < sorted.len() {
                traces.push(TraceSpans { id: *id, range: first..sorted.len() });
            }
        }
        Self { runs, spans: sorted, traces, partial, leases }
    }

    /// Returns the runs of the batch, followed by `more`.
    pub fn into_runs_with(self, more: FoundRuns) -> FoundRuns {
        let Self { mut runs, mut leases, partial, .. } = self;
        runs.extend(more.runs);
        leases.extend(more.leases);
        FoundRuns { runs, leases, partial: partial.or(more.partial) }
    }

    /// Number of traces.
    pub fn len(&self) -> usize {
        self.traces.len()
    }

    /// Memory of the spans.
    pub fn held_bytes(&self) -> u64 {
        self.leases.iter().map(Lease::bytes).sum()
    }

    fn spans_of<'b>(&'b self, trace: &TraceSpans) -> impl Iterator<Item = OriginSpan<'b>> {
        self.spans.get(trace.range.clone()).unwrap_or_default().iter().filter_map(move |position| {
            let run = self.runs.get(position.run as usize)?;
            let span = SpanRef::new(&run.spans.columns, position.row as usize);
            Some(OriginSpan { span, origin: &run.origin })
        })
    }

    /// Returns the traces that may have earlier spans than those in the batch. `ids` are the traces for which
    /// the batch was read, in the same order. The first list holds the traces that have no spans, or have a
    /// span whose parent is missing. The second holds the other traces in which a span starts before
    /// `start_ns`.
    pub fn traces_with_a_past(&self, ids: &[TraceId], start_ns: i64) -> (Vec<TraceId>, Vec<TraceId>) {
        let mut orphaned = Vec::new();
        let mut early = Vec::new();
        let mut span_ids = HashSet::new();
        let mut traces = self.traces.iter().peekable();
        for id in ids {
            let Some(trace) = traces.next_if(|trace| trace.id == *id) else {
                orphaned.push(*id);
                continue;
            };
            span_ids.clear();
            span_ids.extend(self.spans_of(trace).map(|one| one.span.id()));
            let mut parents = self.spans_of(trace).map(|one| one.span.parent_id());
            if parents.any(|parent| parent != [0; 8] && !span_ids.contains(&parent)) {
                orphaned.push(*id);
            } else if self.spans_of(trace).next().is_some_and(|first| first.span.start_ns() < start_ns) {
                early.push(*id);
            }
        }
        (orphaned, early)
    }

    /// Folds the traces into one state per thread of `pool`, and returns the states.
    ///
    /// # Errors
    /// Errors of [`TraceBatch::evaluate`].
    pub async fn fold<T: Send + 'static>(
        self,
        pool: &Pool,
        new: impl Fn() -> T + Send + Sync + 'static,
        add: impl Fn(&mut T, &[OriginSpan<'_>]) + Send + Sync + 'static,
    ) -> Result<Vec<T>> {
        let fold_chunk = move |batch: &Self, chunk: Range<usize>| {
            let mut state = new();
            batch.visit(chunk, |_, spans| add(&mut state, spans));
            state
        };
        self.run_chunks(pool, fold_chunk).await
    }

    /// Evaluates the traces on all threads of `pool`. Returns the results in the order of the traces.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] if `evaluate` panics; [`base::ErrorKind::Cancelled`].
    pub async fn evaluate<T: Send + 'static>(
        self,
        pool: &Pool,
        evaluate: impl Fn(TraceId, &[OriginSpan<'_>]) -> T + Send + Sync + 'static,
    ) -> Result<Vec<T>> {
        let evaluate_chunk = move |batch: &Self, chunk: Range<usize>| {
            let mut results = Vec::with_capacity(chunk.len());
            batch.visit(chunk, |id, spans| results.push(evaluate(id, spans)));
            results
        };
        Ok(self.run_chunks(pool, evaluate_chunk).await?.into_iter().flatten().collect())
    }

    /// Calls `run` with equal parts of the traces on all threads of `pool`. Returns the results in the order of the traces.
    async fn run_chunks<T: Send + 'static>(
        self,
        pool: &Pool,
        run: impl Fn(&Self, Range<usize>) -> T + Send + Sync + 'static,
    ) -> Result<Vec<T>> {
        if self.spans.len() <= SHORT_JOB_SPANS {
            return Ok(vec![pool.run_unless_short(true, move || run(&self, 0..self.len())).await?]);
        }
        let chunk_len = self.len().div_ceil(pool.threads().max(1)).max(1);
        let batch = Arc::new(self);
        let run = Arc::new(run);
        let jobs = (0..batch.len()).step_by(chunk_len).map(|start| {
            let batch = batch.clone();
            let run = run.clone();
            pool.run(move || run(&batch, start..(start + chunk_len).min(batch.len())))
        });
        try_join_all(jobs).await
    }

    /// Calls `visit` with the spans of each trace in `chunk`.
    fn visit(&self, chunk: Range<usize>, mut visit: impl FnMut(TraceId, &[OriginSpan<'_>])) {
        let mut spans = Vec::new();
        for trace in self.traces.get(chunk).unwrap_or_default() {
            spans.clear();
            spans.extend(self.spans_of(trace));
            visit(trace.id, &spans);
        }
    }
}

/// Positions of all spans whose trace is in `ids`, grouped in the order of `ids`, and the end of each group.
fn positions_by_trace(ids: &[TraceId], runs: &[SpanRun]) -> (Vec<SpanPosition>, Vec<usize>) {
    const UNKNOWN: u32 = u32::MAX;
    const OTHER: u32 = u32::MAX - 1;
    let traces: HashMap<&TraceId, u32> = ids.iter().zip(0u32..).collect();
    let mut found: Vec<(u32, SpanPosition)> = Vec::new();
    let mut lengths = vec![0usize; ids.len()];
    // Runs of the same page are adjacent and share their columns. For the current columns, `known` maps each
    // dictionary entry to its trace's index in `ids`: `UNKNOWN` until it is looked up, and `OTHER` if it is
    // not in `ids`.
    let mut known: (*const SpanColumns, Vec<u32>) = (std::ptr::null(), Vec::new());
    for (run, at) in runs.iter().zip(0u32..) {
        let columns = &run.spans.columns;
        if !std::ptr::eq(known.0, Arc::as_ptr(columns)) {
            known = (Arc::as_ptr(columns), vec![UNKNOWN; columns.trace_ids.values.len()]);
        }
        for row in run.spans.range.clone() {
            let Some(number) = columns.trace_ids.numbers.get(row).copied() else { continue };
            let Some(trace) = known.1.get_mut(number as usize) else { continue };
            if *trace == UNKNOWN {
                let id = columns.trace_ids.values.get(number as usize);
                *trace = id.and_then(|id| traces.get(id).copied()).unwrap_or(OTHER);
            }
            if *trace != OTHER {
                lengths[*trace as usize] += 1;
                found.push((*trace, SpanPosition { run: at, row: row as u32 }));
            }
        }
    }
    // Counting sort: turn each length into the start of its group. Each insertion advances it, so that it
    // finishes as the group's end.
    let mut sum = 0;
    for length in &mut lengths {
        sum += std::mem::replace(length, sum);
    }
    let mut spans = vec![SpanPosition { run: 0, row: 0 }; found.len()];
    for (trace, position) in found {
        let end = &mut lengths[trace as usize];
        spans[*end] = position;
        *end += 1;
    }
    (spans, lengths)
}

/// Fills `keys` with the last versions of the spans of one trace, sorted by time.
fn sort_versions(positions: &[SpanPosition], runs: &[SpanRun], keys: &mut Vec<SpanKey>) {
    let key = |position: &SpanPosition| {
        let SpanPosition { run: at, row } = *position;
        let run = runs.get(at as usize)?;
        let span = SpanRef::new(&run.spans.columns, row as usize);
        let stream = run.stream.fingerprint;
        let arrival = run.spans.arrival;
        Some(SpanKey {
            start_ns: span.start_ns(),
            id: span.id(),
            kind: span.kind(),
            stream,
            arrival,
            run: at,
            row,
        })
    };
    keys.extend(positions.iter().filter_map(key));
    keys.sort_unstable();
    keys.dedup_by(|next, last| {
        let first = |key: &SpanKey| (key.start_ns, key.id, key.kind, key.stream);
        let is_version = first(next) == first(last);
        if is_version {
            // `dedup_by` keeps `last`, so swap the later version into its place.
            std::mem::swap(next, last);
        }
        is_version
    });
    remove_earlier_versions(runs, keys);
}

/// Removes earlier versions of a span that differ from the last version in start time or origin. Their arrival order is unknown, so the
/// version that ends last counts as the last.
fn remove_earlier_versions(runs: &[SpanRun], keys: &mut Vec<SpanKey>) {
    let is_known = |(at, key): (usize, &SpanKey)| {
        keys.get(..at).unwrap_or_default().iter().any(|other| other.identity() == key.identity())
    };
    let has_versions = if keys.len() <= COMPARED_SPANS_MAX {
        keys.iter().enumerate().any(is_known)
    } else {
        let mut known = HashSet::with_capacity(keys.len());
        keys.iter().any(|key| !known.insert(key.identity()))
    };
    if !has_versions {
        return;
    }
    let end_ns = |key: &SpanKey| {
        let run = runs.get(key.run as usize);
        run.map_or(0, |run| SpanRef::new(&run.spans.columns, key.row as usize).end_ns())
    };
    let mut last_end_ns: HashMap<(SpanId, u8), Option<i64>> = HashMap::new();
    for key in keys.iter() {
        let last = last_end_ns.entry(key.identity()).or_default();
        *last = (*last).max(Some(end_ns(key)));
    }
    keys.retain(|key| {
        let last = last_end_ns.get_mut(&key.identity());
        // Taking the end time out of the map ensures that only one version is kept if several end at the same
        // time.
        last.is_some_and(|last| last.take_if(|last| *last == end_ns(key)).is_some())
    });
}
