//! Prefilter of log queries: finds the times of lines that may pass the pipeline, so that only these lines
//! are read whole.
//!
//! The prefilter runs the query's pipeline on reduced rows ([`Reduction`]), which hold only the fields that
//! the filters read. A line that it keeps may still be dropped when it is read whole, but a line that it
//! drops cannot pass. Timestamps are converted to ranks (`time_rank`), so that one heap can keep the first
//! `limit` of them in either direction. Once the heap is full, its lowest rank is the cutoff, and rows beyond
//! it are *surplus*.
//!
//! A running selection cannot be told about the cutoff. If the store keeps returning surplus rows, as when
//! many streams each have one page for the whole range, `prefilter` restarts the search on the range up to
//! the cutoff.

use super::context::QueryContext;
use super::fetch::{FetchedRun, RunSink};
use super::memo::{Memo, StreamGroups};
use super::pipeline::{Pipeline, Scratch};
use base::pool::is_cancelled;
use base::{Lease, Result};
use model::filter::TimeSet;
use model::{Direction, Projection, Reduction, RowsRef, RunRows, Selection, TimeRange};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};

/// A thread's cache is discarded after a job if it has more stream groups than this.
const GROUPS_MAX: usize = 16_384;

/// Number of rows with shared contents that take as long to process as one evaluation of the pipeline.
const SHARED_ROWS_PER_EVALUATION: usize = 256;

/// Number of rows beyond the limit after which the first search restarts. Reading them costs about as much as planning a search
/// and reading its first pages.
const FIRST_SURPLUS_ROWS_MAX: usize = 1 << 15;
/// Factor by which the tolerated number of surplus rows grows with each restart, which keeps restarts few.
const SURPLUS_GROWTH: usize = 8;
/// A search restarts only if it has received more than this many rows beyond the limit for each row that it needed.
const SURPLUS_PER_NEEDED_ROW: usize = 2;

/// Result of the prefilter.
pub(super) struct PrefilteredLines {
    /// Part of the range that was searched. With a limit it ends at the last line that the limit allows.
    pub range: TimeRange,
    /// The times in `range` at which a line may pass. No line passes at any other time in `range`.
    pub times: TimeSet,
}

/// Finds the times of the first `limit` lines of `selections` that may pass. `None` if the pipeline has no
/// filter on fields of the text, or if nothing is selected.
///
/// # Errors
/// Errors of [`QueryContext::fetch`].
pub(super) async fn prefilter(
    context: &QueryContext<'_>,
    pipeline: &Pipeline,
    mut selections: Vec<Selection>,
    limit: usize,
) -> Result<Option<PrefilteredLines>> {
    let Some(reduction) = pipeline.prefilter_reduction() else { return Ok(None) };
    let Some((mut range, direction)) = selections.first().map(|first| (first.range, first.direction)) else {
        return Ok(None);
    };
    // A duplicate row only displaces another timestamp. The caller then finds fewer lines than it needs and continues reading.
    let reduction = Arc::new(Reduction { tolerates_duplicates: true, ..reduction.clone() });
    for selection in &mut selections {
        selection.projection = Projection { body: reduction.fields.is_some(), metadata: true };
        selection.reduction = Some(reduction.clone());
        selection.row_limit = None;
    }
    let mut surplus_rows_max = FIRST_SURPLUS_ROWS_MAX;
    loop {
        let sink = Arc::new(Prefilter {
            pipeline: pipeline.clone(),
            used_labels: reduction.names.clone(),
            caches: Mutex::default(),
            direction,
            limit,
            last_rank: AtomicI64::new(i64::MIN),
            nearest: Mutex::new((BinaryHeap::new(), context.budget.lease(0)?)),
            surplus: SurplusRows { rows_max: surplus_rows_max, ..SurplusRows::default() },
        });
        context.fetch(selections.clone(), sink.clone()).await?;
        range = match sink.last_rank.load(Ordering::Relaxed) {
            i64::MIN => range,
            rank => range_up_to(range, direction, time_of_rank(direction, rank)),
        };
        if !sink.surplus.has_stopped_search.load(Ordering::Relaxed) {
            let ranks = std::mem::take(&mut sink.nearest.lock().0).into_vec();
            let times = ranks.into_iter().map(|Reverse(rank)| time_of_rank(direction, rank));
            return Ok(Some(PrefilteredLines { range, times: TimeSet::new(times.collect()) }));
        }
        for selection in &mut selections {
            // Many pages have rows in this range, so reading them in small steps, as a limit hint requests,
            // would not pay off.
            (selection.range, selection.limit_hint) = (range, None);
        }
        surplus_rows_max = surplus_rows_max.saturating_mul(SURPLUS_GROWTH);
    }
}

/// Maps a timestamp to a rank that is highest for the lines that come first in `direction`. Bitwise NOT
/// reverses the order without overflow, and is its own inverse.
fn time_rank(direction: Direction, ts_ns: i64) -> i64 {
    if direction == Direction::Backward { ts_ns } else { !ts_ns }
}

/// Inverse of [`time_rank`].
fn time_of_rank(direction: Direction, rank: i64) -> i64 {
    time_rank(direction, rank)
}

/// Returns the part of `range` that is read in `direction` up to and including `ts_ns`.
fn range_up_to(range: TimeRange, direction: Direction, ts_ns: i64) -> TimeRange {
    match direction {
        Direction::Backward => TimeRange::new(ts_ns.max(range.start_ns), range.end_ns),
        Direction::Forward => TimeRange::new(range.start_ns, ts_ns.saturating_add(1).min(range.end_ns)),
    }
}

impl PrefilteredLines {
    /// Part of `range` after the part that was searched.
    pub fn unsearched_range(&self, range: TimeRange, direction: Direction) -> TimeRange {
        match direction {
            Direction::Backward => TimeRange::new(range.start_ns, self.range.start_ns),
            Direction::Forward => TimeRange::new(self.range.end_ns, range.end_ns),
        }
    }
}

/// Results of earlier runs, kept by one thread.
#[derive(Default)]
struct ThreadCache {
    groups: StreamGroups,
    /// Whether the pipeline passes a row.
    memo: Memo<bool>,
}

/// Counts of the rows that came after the limit was reached.
#[derive(Default)]
struct SurplusRows {
    /// Rows that lay beyond the last line within the limit.
    rows: AtomicUsize,
    /// Rows that were still within the limit when they arrived.
    needed_rows: AtomicUsize,
    rows_max: usize,
    /// Whether surplus rows stopped the search early, in which case it may have missed lines.
    has_stopped_search: AtomicBool,
}

impl SurplusRows {
    /// Whether the search should end here and start again. The caller must then end it.
    fn stop_search(&self) -> bool {
        let needed_rows = self.needed_rows.load(Ordering::Relaxed);
        let rows_max = self.rows_max.max(needed_rows.saturating_mul(SURPLUS_PER_NEEDED_ROW));
        let is_exceeded = self.rows.load(Ordering::Relaxed) > rows_max;
        self.has_stopped_search.fetch_or(is_exceeded, Ordering::Relaxed);
        is_exceeded
    }
}

/// Collects the times of rows that pass the pipeline.
struct Prefilter {
    pipeline: Pipeline,
    /// Names of the labels that the filters use; `None` stands for all.
    used_labels: Option<Vec<String>>,
    /// Caches that no thread uses at the moment.
    caches: Mutex<Vec<ThreadCache>>,
    direction: Direction,
    limit: usize,
    /// The cutoff: the lowest rank in `nearest` once that is full, and [`i64::MIN`] until then.
    last_rank: AtomicI64,
    /// A min-heap with the ranks of the first `limit` passing rows found so far, and the lease on its memory.
    nearest: Mutex<(BinaryHeap<Reverse<i64>>, Lease)>,
    surplus: SurplusRows,
}

impl RunSink for Prefilter {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        let mut cache = self.caches.lock().pop().unwrap_or_default();
        for FetchedRun { labels, run } in runs {
            self.count_surplus(run.rows.ts_ns());
            let group = cache.groups.group_of(&self.pipeline, self.used_labels.as_deref(), labels);
            self.add(self.passing_ranks(&mut cache, group, run.rows.as_ref()))?;
        }
        if cache.groups.count() <= GROUPS_MAX {
            self.caches.lock().push(cache);
        }
        Ok(())
    }

    fn work(&self, rows: &RunRows) -> usize {
        match rows.as_ref().shared_contents() {
            0 => rows.len(),
            contents => contents + rows.len() / SHARED_ROWS_PER_EVALUATION,
        }
    }

    fn is_done(&self, bound_ns: i64) -> bool {
        let last_rank = self.last_rank.load(Ordering::Relaxed);
        last_rank > i64::MIN && time_rank(self.direction, bound_ns) < last_rank || self.surplus.stop_search()
    }
}

impl Prefilter {
    /// Counts the ascending timestamps `ts_ns` as surplus or needed. Does nothing until there is a cutoff.
    fn count_surplus(&self, ts_ns: &[i64]) {
        let last_rank = self.last_rank.load(Ordering::Relaxed);
        if last_rank == i64::MIN {
            return;
        }
        let last_ns = time_of_rank(self.direction, last_rank);
        let surplus = match self.direction {
            Direction::Backward => ts_ns.partition_point(|ts_ns| *ts_ns < last_ns),
            Direction::Forward => ts_ns.len() - ts_ns.partition_point(|ts_ns| *ts_ns <= last_ns),
        };
        self.surplus.rows.fetch_add(surplus, Ordering::Relaxed);
        self.surplus.needed_rows.fetch_add(ts_ns.len() - surplus, Ordering::Relaxed);
    }

    /// Returns the ranks of the first `limit` rows that pass the pipeline, ignoring rows beyond the cutoff.
    /// The pipeline runs once for rows that share their content.
    fn passing_ranks(&self, cache: &mut ThreadCache, group: usize, rows: RowsRef<'_>) -> Vec<i64> {
        let is_backward = self.direction == Direction::Backward;
        let positions = (0..rows.len()).map(|at| if is_backward { rows.len() - 1 - at } else { at });
        let mut candidates = positions
            .filter_map(|at| Some((at, time_rank(self.direction, *rows.ts_ns.get(at)?))))
            .take_while(|(_, rank)| *rank >= self.last_rank.load(Ordering::Relaxed))
            .peekable();
        let mut ranks = Vec::new();
        let Some(pipeline) = candidates.peek().and_then(|_| cache.groups.pipeline(group)) else {
            return ranks;
        };
        let mut scratch = Scratch::default();
        let hashes = cache.memo.content_hashes(group, rows, true);
        // `results` has one entry per shared content, which is `None` until the content has been evaluated.
        let mut results = match &hashes {
            Some(hashes) => cache.memo.lookup(group, hashes),
            None => vec![None; rows.shared_contents()],
        };
        let has_failed = |result: &Option<bool>| *result == Some(false);
        if !results.is_empty() && results.iter().all(has_failed) {
            return ranks;
        }
        for (at, rank) in candidates {
            let content = rows.content(at);
            if results.get(content).is_some_and(has_failed) {
                continue;
            }
            if ranks.len() >= self.limit || is_cancelled() {
                break;
            }
            let mut evaluate = || pipeline.line(&mut scratch, rows.row(at)).is_some();
            let passes = match results.get_mut(content) {
                Some(Some(passes)) => *passes,
                Some(result) => {
                    let passes = *result.insert(evaluate());
                    if let Some(hash) = hashes.as_ref().and_then(|hashes| hashes.get(content)) {
                        cache.memo.insert(group, *hash, passes);
                    }
                    passes
                }
                None => evaluate(),
            };
            if passes {
                ranks.push(rank);
            }
        }
        ranks
    }

    /// Merges `ranks` into the heap, keeping the `limit` highest, and updates the cutoff.
    fn add(&self, ranks: Vec<i64>) -> Result<()> {
        let mut nearest = self.nearest.lock();
        let (heap, lease) = &mut *nearest;
        for rank in ranks {
            if heap.len() < self.limit {
                lease.grow(size_of::<i64>() as u64)?;
                heap.push(Reverse(rank));
            } else if let Some(mut last) = heap.peek_mut().filter(|last| last.0 < rank) {
                last.0 = rank;
            }
        }
        if heap.len() >= self.limit
            && let Some(last) = heap.peek()
        {
            self.last_rank.store(last.0, Ordering::Relaxed);
        }
        Ok(())
    }
}
