//! Candidates of a search: traces with a span that passes a prefilter, newest first.
//!
//! `Candidates::next_batch` works through one pass at a time. `read_runs` reads more spans, and queues each
//! trace by the start of its newest passing span. A trace leaves the queue only once it is newer than the
//! *bound*, the latest time at which an unread span can start. That keeps the order right without reading the
//! whole range first.

use super::fetch::{PrefilteredRun, PrefilteredRuns, SHORT_JOB_SPANS, SpanFetcher, SpanRun};
use super::needed_columns::NeededColumns;
use super::run_filter::RunFilter;
use base::unit::MINUTE_NS;
use base::{Lease, Result};
use hashbrown::HashMap;
use hashbrown::hash_map::Entry;
use model::BoxFuture;
use model::TimeRange;
use model::span::TraceId;
use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::sync::Arc;
use traceql_syntax::prefilter::Prefilter;

/// Estimated memory of a candidate in [`CandidateQueue`].
const CANDIDATE_BYTES: u64 = 72;

/// Maximum number of spans that a cheap filter examines inline, without the compute pool.
const QUICK_JOB_SPANS: usize = 32 << 10;

/// When a time range is searched in slices, the newest slice has this length.
const FIRST_SLICE_NS: i64 = 15 * MINUTE_NS;

/// Factor by which each slice is longer than the one before. Each slice with candidates costs a read of their traces.
const SLICE_GROWTH: i64 = 4;

/// A time range and its prefilters. A span in the range must pass at least one prefilter.
pub(super) type Pass = (TimeRange, Vec<Prefilter>);

/// Iterator over candidates, which reads spans only as far as necessary.
pub(super) struct Candidates<'a> {
    fetcher: &'a SpanFetcher<'a>,
    /// Filter for the spans of each prefilter of the current pass; `None` if all pass.
    filters: Vec<Option<Arc<RunFilter>>>,
    limit_hint: Option<usize>,
    /// Passes that were not begun yet.
    passes: VecDeque<Pass>,
    /// Remaining spans of the current pass; `None` between passes.
    runs: Option<PrefilteredRuns>,
    queue: CandidateQueue,
    /// Lease on the memory of `queue`; `None` before the first run.
    lease: Option<Lease>,
}

impl<'a> Candidates<'a> {
    /// Creates an iterator that runs `passes` in order and returns each trace once. `limit_hint` is the
    /// number of traces after which the caller will probably stop.
    pub fn new(fetcher: &'a SpanFetcher<'a>, passes: Vec<Pass>, limit_hint: Option<usize>) -> Self {
        let passes = passes.into_iter().filter(|(range, _)| range.start_ns < range.end_ns).collect();
        Self {
            fetcher,
            filters: Vec::new(),
            limit_hint,
            passes,
            runs: None,
            queue: CandidateQueue::default(),
            lease: None,
        }
    }

    /// Returns the next `count` candidates, newest first, or fewer at the end of a pass. The result is empty when no candidates remain.
    ///
    /// # Errors
    /// Errors of the store; [`base::ErrorKind::Limit`] if the memory of the query does not suffice for the candidates.
    pub fn next_batch(&mut self, count: usize) -> BoxFuture<'_, Result<Vec<TraceId>>> {
        Box::pin(async move {
            let mut batch = Vec::new();
            loop {
                let Some(runs) = &self.runs else {
                    self.queue.pop_into(&mut batch, None, count);
                    if !batch.is_empty() || !self.begin_pass() {
                        return Ok(batch);
                    }
                    continue;
                };
                if let Some(bound_ns) = runs.bound_ns() {
                    self.queue.pop_into(&mut batch, Some(bound_ns), count);
                }
                if batch.len() >= count {
                    return Ok(batch);
                }
                self.read_runs().await?;
            }
        })
    }

    /// Selects the spans of the next pass. Returns false if there is none.
    fn begin_pass(&mut self) -> bool {
        let Some((range, prefilters)) = self.passes.pop_front() else { return false };
        let conditions = prefilters.iter().map(|prefilter| prefilter.span_condition.as_deref());
        let fields: Vec<_> = conditions.clone().flatten().flat_map(|condition| condition.fields()).collect();
        self.filters = conditions.map(|condition| condition.map(RunFilter::new).map(Arc::new)).collect();
        let shortest = self.filters.iter().map(|filter| filter.as_deref()?.duration_min_ns()).min().flatten();
        let mut columns = NeededColumns::of_any_span(&fields).lasting(shortest);
        if self.filters.iter().all(|filter| filter.as_deref().is_some_and(RunFilter::needs_error)) {
            columns = columns.with_errors_only();
        }
        self.runs = Some(self.fetcher.prefiltered_runs(&prefilters, range, &columns, self.limit_hint));
        true
    }

    async fn read_runs(&mut self) -> Result<()> {
        let Some(remaining) = &mut self.runs else { return Ok(()) };
        let runs = self.fetcher.next_runs(remaining).await?;
        if runs.is_empty() {
            self.runs = None;
            return Ok(());
        }
        let spans: usize = runs.iter().map(|run| run.run.spans.range.len()).sum();
        let filters = self.filters.clone();
        let is_quick = filters.iter().flatten().all(|filter| filter.is_quick());
        let is_short = spans <= if is_quick { QUICK_JOB_SPANS } else { SHORT_JOB_SPANS };
        let filter = move || {
            let mut testers: Vec<_> =
                filters.iter().map(|filter| filter.as_deref().map(RunFilter::tester)).collect();
            let mut newest = NewestSpans::default();
            for PrefilteredRun { prefilter, run, .. } in &runs {
                match testers.get_mut(*prefilter).and_then(Option::as_mut) {
                    Some(tester) => newest.add(run, tester.rows(run).into_iter().map(|row| row as usize)),
                    None => newest.add(run, run.spans.range.clone()),
                }
            }
            newest.found
        };
        let newest = self.fetcher.pool.run_unless_short(is_short, filter).await?;
        self.add(newest)
    }

    /// Queues traces, each given with the start time of one of its spans. Traces that were already returned
    /// are ignored.
    pub fn add(&mut self, newest: Vec<(i64, TraceId)>) -> Result<()> {
        let known = self.count();
        self.queue.push(newest);
        let new_bytes = (self.count() - known) * CANDIDATE_BYTES;
        match &mut self.lease {
            Some(lease) => lease.grow(new_bytes),
            None => self.fetcher.budget.lease(new_bytes).map(|lease| self.lease = Some(lease)),
        }
    }

    /// Number of candidates found so far.
    pub fn count(&self) -> u64 {
        self.queue.newest_ns.len() as u64
    }
}

/// Divides `range` into slices, newest first. With one pass per slice, the first candidates are returned long before the whole range has
/// been read, even if they are rare. The candidates and their order stay the same.
pub(super) fn growing_slices(range: TimeRange) -> Vec<TimeRange> {
    let mut slices = Vec::new();
    let mut end_ns = range.end_ns;
    let mut length_ns = FIRST_SLICE_NS;
    while end_ns > range.start_ns {
        let start_ns = end_ns.saturating_sub(length_ns).max(range.start_ns);
        slices.push(TimeRange::new(start_ns, end_ns));
        (end_ns, length_ns) = (start_ns, length_ns.saturating_mul(SLICE_GROWTH));
    }
    slices
}

/// Collects the start of the newest span that each trace has in a run.
#[derive(Default)]
struct NewestSpans {
    found: Vec<(i64, TraceId)>,
    /// For each index in a run's dictionary of trace ids, the number of the last run that used it. Comparing
    /// with `run` detects a repeated trace without clearing the list between runs.
    last_runs: Vec<usize>,
    /// Number of the current run, starting at 1.
    run: usize,
}

impl NewestSpans {
    /// Adds the given `rows` of `run`, which must be in ascending order.
    fn add(&mut self, run: &SpanRun, rows: impl DoubleEndedIterator<Item = usize>) {
        let starts_ns = &run.spans.columns.starts_ns;
        let traces = &run.spans.columns.trace_ids;
        self.run += 1;
        self.last_runs.resize(self.last_runs.len().max(traces.values.len()), 0);
        for row in rows.rev() {
            let trace = traces.numbers.get(row).map_or(usize::MAX, |number| *number as usize);
            if let (Some(start_ns), Some(id)) = (starts_ns.get(row), traces.values.get(trace))
                && std::mem::replace(&mut self.last_runs[trace], self.run) != self.run
            {
                self.found.push((*start_ns, *id));
            }
        }
    }
}

/// Queue of candidates by the start of their newest span, without duplicates.
#[derive(Default)]
struct CandidateQueue {
    /// Start of the newest known span of each candidate; [`RETURNED`] for those that left the queue.
    newest_ns: HashMap<TraceId, i64>,
    /// Candidates that have not been returned yet. A trace is pushed again when a newer span is found, and
    /// its outdated entries are skipped when they are popped.
    waiting: BinaryHeap<(i64, Reverse<TraceId>)>,
}

/// Marks a candidate that has been returned. No start time is later, so the candidate is never queued again.
const RETURNED: i64 = i64::MAX;

impl CandidateQueue {
    fn push(&mut self, newest: Vec<(i64, TraceId)>) {
        for (start_ns, id) in newest {
            match self.newest_ns.entry(id) {
                Entry::Occupied(known) if *known.get() >= start_ns => continue,
                Entry::Occupied(mut known) => *known.get_mut() = start_ns,
                Entry::Vacant(free) => {
                    free.insert(start_ns);
                }
            }
            self.waiting.push((start_ns, Reverse(id)));
        }
    }

    /// Moves candidates to `batch`, newest first, until it holds `count`. Candidates at or before `bound_ns`
    /// stay queued, because unread spans may still yield newer candidates.
    fn pop_into(&mut self, batch: &mut Vec<TraceId>, bound_ns: Option<i64>, count: usize) {
        while batch.len() < count
            && let Some((start_ns, Reverse(id))) = self.waiting.peek().copied()
            && bound_ns.is_none_or(|bound_ns| start_ns > bound_ns)
        {
            self.waiting.pop();
            if let Some(newest_ns) = self.newest_ns.get_mut(&id).filter(|newest_ns| **newest_ns == start_ns) {
                *newest_ns = RETURNED;
                batch.push(id);
            }
        }
    }
}
