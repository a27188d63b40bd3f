//! Reads the latest version of each span that satisfies a per-span condition.
//!
//! A span that was sent several times is stored in several versions, and only the last one counts, even if an
//! earlier one passes the condition and the last does not. For each time slice, `version_prefilters`
//! therefore first widens the selection to all versions. `read_slice` then splits each run in two. *Own*
//! spans cannot have a version with the same start in another run, so `add_own_spans` handles them at once.
//! *Shared* spans are set aside until the whole slice has been read, and `add_shared_spans` then picks the
//! version that arrived last. A `VersionFinder` detects versions whose start times differ.

use super::version_finder::{RunVersions, VersionFinder};
use crate::run::NoteLevel;
use crate::run::fetch::{JOB_SPANS, PrefilteredRun, PrefilteredRuns, SpanFetcher, SpanRun};
use crate::run::needed_columns::NeededColumns;
use crate::run::run_filter::{RunFilter, RunTester};
use base::unit::HOUR_NS;
use base::{Lease, Result};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use hashbrown::{HashMap, HashSet};
use model::filter::TimeSet;
use model::span::{SpanId, TraceId};
use model::{Matcher, Predicate, SpanRef, SpanRows, TimeRange};
use query_shared::engine::time_slices;
use std::ops::Range;
use std::sync::Arc;
use traceql_syntax::ast::{FieldExpr, Literal};
use traceql_syntax::prefilter::{self, Prefilter};

/// Maximum number of jobs that evaluate runs concurrently.
const CONCURRENT_JOBS: usize = 8;

/// A job starts once its runs take this much memory, even if they have few spans. The threshold is capped at the query's memory divided by
/// [`JOB_BYTES_PARTS`].
const JOB_BYTES_MAX: u64 = 4 << 20;
const JOB_BYTES_PARTS: u64 = 32;

/// If more than one span in this many passes a prefilter, all spans are read, because selecting the passing
/// ones by their start times would take longer.
const SELECTIVE_ONE_IN: u64 = 16;

/// Length of a time slice.
const SPAN_SLICE_NS: i64 = 6 * HOUR_NS;

/// Consumer of spans. Each job adds its spans to a part of the result.
pub(in crate::run) trait SpanSink: Send + Sync + 'static {
    type Part: Send + 'static;

    fn new_part(&self) -> Self::Part;

    fn add_run(&self, run: &SpanRun, rows: impl Iterator<Item = usize>, out: &mut Self::Part);

    fn add_range(&self, run: &SpanRun, rows: Range<usize>, out: &mut Self::Part) {
        self.add_run(run, rows, out);
    }
}

/// Spans that may have other versions in other runs, with the lease on their memory.
type SharedSpans = (SpanRun, Lease);

/// A run that waits for its job, with the lease on its memory.
type OwnSpans = (SpanRun, RunVersions, Lease);

/// State while one time slice is being read.
struct SliceReading<'a> {
    range: TimeRange,
    prefilters: Vec<Prefilter>,
    runs: PrefilteredRuns,
    versions: &'a mut VersionFinder,
    shared: Vec<SharedSpans>,
    /// Identifies the pages that `shared` keeps alive, by the address of each page's trace id dictionary.
    held_pages: HashSet<usize>,
}

/// Adds the spans in `range` that satisfy `condition` to `sink`, and passes each partial result to `merge`.
/// If outdated versions may have been included, returns a message that says why.
///
/// # Errors
/// Errors of the store and of `merge`; [`base::ErrorKind::Limit`] beyond the memory of the query.
pub(in crate::run) async fn read_last_versions<S: SpanSink>(
    fetcher: &SpanFetcher<'_>,
    (condition, columns): (&FieldExpr, &NeededColumns),
    range: TimeRange,
    sink: Arc<S>,
    mut merge: impl FnMut(S::Part) -> Result<()>,
) -> Result<Option<String>> {
    let versions = &mut VersionFinder::new(&fetcher.budget)?;
    for range in time_slices(range, SPAN_SLICE_NS).into_iter().rev() {
        let filter =
            (*condition != FieldExpr::Literal(Literal::Bool(true))).then(|| RunFilter::new(condition));
        let (prefilters, _lease) =
            version_prefilters(fetcher, prefilter::filter_prefilters(condition), range).await?;
        let filter = filter.and_then(|filter| filter.after(&prefilters)).map(Arc::new);
        let runs = fetcher.prefiltered_runs(&prefilters, range, columns, None);
        let reading = SliceReading {
            range,
            prefilters,
            runs,
            versions,
            shared: Vec::new(),
            held_pages: HashSet::new(),
        };
        read_slice(fetcher, reading, filter, sink.clone(), &mut merge).await?;
    }
    let uncertainty = versions.uncertainty();
    // If there is no evidence that a client changes start times, a large number of spans only causes a warning and must not fail a rule.
    if uncertainty.is_none() && versions.has_gaps() {
        let text = "there are too many spans to compare their ids, so a span that was sent again with another start would count \
                    twice; select fewer spans";
        (fetcher.notes)(NoteLevel::Warning, text);
    }
    if versions.has_moved_spans() {
        let text = "some spans were sent again with another start; they count twice if their starts are over ten seconds apart";
        (fetcher.notes)(NoteLevel::Scope, text);
    }
    Ok(uncertainty)
}

/// Reads the spans of one slice. Many runs share a job, because most are short.
async fn read_slice<S: SpanSink>(
    fetcher: &SpanFetcher<'_>,
    mut reading: SliceReading<'_>,
    filter: Option<Arc<RunFilter>>,
    sink: Arc<S>,
    merge: &mut impl FnMut(S::Part) -> Result<()>,
) -> Result<()> {
    let mut jobs = FuturesUnordered::new();
    let mut has_more = true;
    loop {
        while has_more && jobs.len() < CONCURRENT_JOBS.min(fetcher.pool.threads() + 1) {
            let own = runs_of_job(fetcher, &mut reading).await?;
            has_more = !own.is_empty();
            let sink = sink.clone();
            let filter = filter.clone();
            let add = move || {
                let mut part = sink.new_part();
                let mut tester = filter.as_deref().map(RunFilter::tester);
                // Accumulators are fastest in time order.
                for (run, versions, _) in own.iter().rev() {
                    add_own_spans(&*sink, tester.as_mut(), (run, versions), &mut part);
                }
                let leases: Vec<Lease> = own.into_iter().map(|(.., lease)| lease).collect();
                (part, leases)
            };
            jobs.extend(has_more.then(|| fetcher.pool.run(add)));
        }
        let Some(part) = jobs.next().await else { break };
        let (part, _leases) = part?;
        merge(part)?;
    }
    let shared = reading.shared;
    if shared.is_empty() {
        return Ok(());
    }
    let job = fetcher.pool.run(move || {
        let mut part = sink.new_part();
        add_shared_spans(&*sink, filter.as_deref(), &shared, &mut part);
        part
    });
    merge(job.await?)
}

/// Reads the runs of the next job, and returns no runs at the end. Spans that may have versions in other runs are set aside.
async fn runs_of_job(fetcher: &SpanFetcher<'_>, reading: &mut SliceReading<'_>) -> Result<Vec<OwnSpans>> {
    let bytes_max = JOB_BYTES_MAX.min(fetcher.budget.limit_bytes() / JOB_BYTES_PARTS);
    let mut own = Vec::new();
    let mut spans = 0;
    let mut bytes = 0;
    while (own.is_empty() || spans < JOB_SPANS && bytes < bytes_max)
        && let Some(next) = fetcher.next_run(&mut reading.runs).await?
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
            reading.shared.push((part, fetcher.budget.lease(bytes)?));
        }
        (spans, bytes) = (spans + run.spans.range.len(), bytes + lease.bytes());
        own.push((run, versions, lease));
    }
    Ok(own)
}

/// Returns prefilters that select all versions of the spans in `range` that pass any of `prefilters`. The returned prefilters share the
/// same predicates. A span may have been sent several times, and only its last version counts, even if that version does not pass. Versions
/// share their start time and stream, so they are selected by time. The lease covers the memory of these times.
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
    // If every prefilter is selective and some have predicates, a first read collects the start times of the
    // passing spans.
    if prefilters.iter().all(|prefilter| !prefilter.predicates.is_empty() || !prefilter.matchers.is_empty())
        && prefilters.iter().any(|prefilter| !prefilter.predicates.is_empty())
    {
        let columns = NeededColumns::of_any_span(&[]);
        let earlier_spans = fetcher.stats().spans;
        let mut runs = fetcher.prefiltered_runs(&prefilters, range, &columns, None);
        let mut starts_ns = Vec::new();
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
    // Keep each distinct list of matchers. An empty list selects all streams and makes the others redundant.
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

/// Returns the rows of `run` in the time range where other runs may have versions of the same spans.
fn shared_rows(run: &SpanRun) -> Range<usize> {
    let all = &run.spans.range;
    let Some((first_ns, last_ns)) = run.spans.shared_ns else { return all.end..all.end };
    let starts_ns = run.spans.starts_ns();
    let start = starts_ns.partition_point(|start_ns| *start_ns < first_ns);
    let end = starts_ns.partition_point(|start_ns| *start_ns <= last_ns);
    all.start + start..all.start + end.max(start)
}

/// Returns the spans in the [`shared_rows`] of `run`, except the `replaced` ones. They are copied, because
/// they are held until all runs of the slice have been read.
fn shared_part(run: &SpanRun, replaced: &HashSet<usize>) -> Option<SpanRun> {
    let rows = Some(shared_rows(run)).filter(|rows| !rows.is_empty())?;
    let rows: Vec<u32> = rows.filter(|row| !replaced.contains(row)).map(|row| row as u32).collect();
    let copied = SpanRows::new(run.spans.columns.gather(&rows));
    Some(SpanRun { spans: SpanRows { arrival: run.spans.arrival, ..copied }, ..run.clone() })
}

/// Adds the spans in `run` that have no version in another run, unless a later version replaces them.
fn add_own_spans<S: SpanSink>(
    sink: &S,
    tester: Option<&mut RunTester<'_>>,
    (run, versions): (&SpanRun, &RunVersions),
    out: &mut S::Part,
) {
    let mut earlier = if versions.may_repeat_ids { earlier_versions(run) } else { HashSet::new() };
    earlier.extend(&versions.replaced);
    let all = run.spans.range.clone();
    let shared = shared_rows(run);
    let counts = |row: &usize| !shared.contains(row) && (earlier.is_empty() || !earlier.contains(row));
    match tester {
        Some(tester) => {
            let rows = tester.rows(run);
            if !rows.is_empty() {
                sink.add_run(run, rows.into_iter().map(|row| row as usize).filter(counts), out);
            }
        }
        None if earlier.is_empty() => {
            for rows in [all.start..shared.start, shared.end..all.end] {
                if !rows.is_empty() {
                    sink.add_range(run, rows, out);
                }
            }
        }
        None => sink.add_run(run, all.filter(counts), out),
    }
}

/// Returns the rows of `run` that a later row supersedes. Versions of a span have the same start time, and
/// are stored in order of arrival.
fn earlier_versions(run: &SpanRun) -> HashSet<usize> {
    let columns = &run.spans.columns;
    let mut earlier = HashSet::new();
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
fn add_shared_spans<S: SpanSink>(
    sink: &S,
    filter: Option<&RunFilter>,
    shared: &[SharedSpans],
    out: &mut S::Part,
) {
    // An identity is the stream labels, start, trace id, span id and kind. It maps to the latest version's
    // arrival, index in `shared` and row.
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
        sink.add_run(run, passing, out);
    }
}
