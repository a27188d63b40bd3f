//! Keeps the first `limit` lines of all runs, ordered by time or by the labels of `sort by`.
//!
//! `TopLines::consume_run` takes a run through the pipeline without a lock, and `TopLines::add` merges the
//! resulting lines into a heap whose top is the last line of the answer. With `distinct`, a map of the first
//! line for each key replaces the heap. Once enough lines are kept and the order is by time, the timestamp of
//! the last one lets the readers stop early.

use super::LineReader;
use crate::run::context::QueryCost;
use crate::run::fetch::{FetchedRun, RunSink};
use crate::run::pipeline::{Pipeline, ProcessedLine, Scratch};
use crate::run::result_stages::{ResultStages, SortValue};
use crate::run::stream_rank;
use base::pool::is_cancelled;
use base::{ByteBudget, Lease, Result};
use bytes::Bytes;
use hashbrown::{HashMap, HashSet};
use model::{Direction, Labels, LabelsRef, ResultLine};
use parking_lot::Mutex;
use std::cmp::Ordering as Order;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// A line that may be in the answer. Lines compare by their order in the answer: the first is the least.
pub(super) struct CandidateLine {
    /// Values of `sort by`; empty without that stage.
    sort_key: Box<[SortValue]>,
    /// Values of `distinct`; empty without that stage.
    distinct_key: Box<[u8]>,
    pub ts_ns: i64,
    /// Order of streams at equal times.
    stream_rank: u64,
    /// Position in the run. All rows of one stream and time are in one run, so this orders them.
    row: usize,
    direction: Direction,
    /// Labels under which the answer lists the line.
    pub labels: Labels,
    pub result: ResultLine,
}

impl CandidateLine {
    /// Key for the [order of lines](crate::run::row_order).
    pub fn place(&self) -> (i64, u64, usize) {
        (self.ts_ns, self.stream_rank, self.row)
    }

    fn held_bytes(&self) -> u64 {
        let labels = [&self.labels, &self.result.metadata, &self.result.parsed];
        let labels: usize = labels.iter().map(|labels| labels.bytes().len()).sum();
        // The map of distinct lines holds the key a second time.
        let keys =
            2 * self.distinct_key.len() + self.sort_key.iter().map(SortValue::held_bytes).sum::<usize>();
        (size_of::<Self>() + self.result.text.len() + labels + keys) as u64
    }
}

impl Ord for CandidateLine {
    fn cmp(&self, other: &Self) -> Order {
        let time = self.ts_ns.cmp(&other.ts_ns);
        let row = self.row.cmp(&other.row);
        let stream = self.stream_rank.cmp(&other.stream_rank);
        let by_time = match self.direction {
            Direction::Forward => time.then(stream).then(row),
            Direction::Backward => time.reverse().then(stream).then(row.reverse()),
        };
        let by_labels = self.sort_key.iter().zip(&other.sort_key).map(|(own, other)| own.cmp(other));
        by_labels.fold(Order::Equal, Order::then).then(by_time)
    }
}

impl PartialOrd for CandidateLine {
    fn partial_cmp(&self, other: &Self) -> Option<Order> {
        Some(self.cmp(other))
    }
}

impl PartialEq for CandidateLine {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for CandidateLine {}

/// Keeps the first `limit` lines of the runs that it consumes.
pub(super) struct TopLines {
    pipeline: Pipeline,
    result_stages: ResultStages,
    categorize: bool,
    direction: Direction,
    limit: usize,
    /// Time of the last kept line once there are `limit` lines. Lines beyond it cannot be in the answer.
    last_ns: AtomicI64,
    cost: Arc<QueryCost>,
    budget: ByteBudget,
    lines: Mutex<KeptLines>,
}

/// The first lines so far, with the lease on their memory.
struct KeptLines {
    /// Lines of a query without `distinct`, the last one on top.
    heap: BinaryHeap<CandidateLine>,
    /// Lines of a query with `distinct`: the first line of each key.
    by_distinct_key: HashMap<Box<[u8]>, CandidateLine>,
    /// Timestamp and stream rank of every line seen so far. It is tracked only if a stream can span several selections.
    places: Option<HashSet<(i64, u64)>>,
    has_lost_order: bool,
    lease: Lease,
}

impl KeptLines {
    /// Notes whether an earlier run had lines of the same time and stream as one of `lines`, which all come
    /// from one run.
    fn check_places(&mut self, lines: &[CandidateLine]) -> Result<()> {
        let Some(places) = &mut self.places else { return Ok(()) };
        for same_time in lines.chunk_by(|a, b| a.ts_ns == b.ts_ns) {
            self.lease.grow(2 * size_of::<(i64, u64)>() as u64)?;
            self.has_lost_order |= !places.insert((same_time[0].ts_ns, same_time[0].stream_rank));
        }
        Ok(())
    }

    /// Adds a line unless an earlier one has its distinct key.
    fn add_distinct(&mut self, line: CandidateLine) -> Result<()> {
        match self.by_distinct_key.get_mut(&line.distinct_key) {
            Some(first) if *first <= line => {}
            Some(first) => {
                self.lease.grow(line.held_bytes())?;
                self.lease.shrink(first.held_bytes());
                *first = line;
            }
            None => {
                self.lease.grow(line.held_bytes())?;
                self.by_distinct_key.insert(line.distinct_key.clone(), line);
            }
        }
        Ok(())
    }

    /// Removes all but the first `limit` distinct lines and returns the time of the last one left. A removed
    /// key can come back only with an earlier line, so the result stays right.
    fn truncate_distinct(&mut self, limit: usize) -> Option<i64> {
        let mut lines: Vec<CandidateLine> = std::mem::take(&mut self.by_distinct_key).into_values().collect();
        lines.sort_unstable();
        for line in lines.drain(limit.min(lines.len())..) {
            self.lease.shrink(line.held_bytes());
        }
        let last_ns = lines.last().map(|line| line.ts_ns);
        self.by_distinct_key.extend(lines.into_iter().map(|line| (line.distinct_key.clone(), line)));
        last_ns
    }
}

/// Whether `a_ns` comes after `b_ns` in `direction`.
fn is_beyond(direction: Direction, a_ns: i64, b_ns: i64) -> bool {
    if direction == Direction::Forward { a_ns > b_ns } else { a_ns < b_ns }
}

impl RunSink for TopLines {
    fn consume(&self, runs: &[FetchedRun]) -> Result<()> {
        runs.iter().try_for_each(|run| self.consume_run(run))
    }

    fn is_done(&self, bound_ns: i64) -> bool {
        is_beyond(self.direction, bound_ns, self.last_ns.load(Ordering::Relaxed))
    }
}

impl TopLines {
    /// A collector for the first `limit` lines that `reader` reads. With `divides_streams`, several selections have lines of one stream.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the budget of the query is spent.
    pub fn new(reader: &LineReader<'_>, limit: usize, divides_streams: bool) -> Result<Self> {
        let context = reader.context;
        let direction = reader.request.direction;
        let lines = KeptLines {
            heap: BinaryHeap::new(),
            by_distinct_key: HashMap::new(),
            places: divides_streams.then(HashSet::new),
            has_lost_order: false,
            lease: context.budget.lease(0)?,
        };
        Ok(Self {
            pipeline: reader.stages.pipeline.clone(),
            result_stages: reader.result_stages.clone(),
            categorize: reader.request.categorize,
            direction,
            limit,
            last_ns: AtomicI64::new(if direction == Direction::Forward { i64::MAX } else { i64::MIN }),
            cost: context.cost.clone(),
            budget: context.budget.clone(),
            lines: Mutex::new(lines),
        })
    }

    /// Whether lines of one time and stream came in several runs, so that their order is unknown.
    pub fn has_lost_order(&self) -> bool {
        self.lines.lock().has_lost_order
    }

    /// Takes out the kept lines, in the order of the answer, with the lease on their memory.
    ///
    /// # Errors
    /// Errors of [`TopLines::new`].
    pub fn take_sorted(&self) -> Result<(Vec<CandidateLine>, Lease)> {
        let mut kept = self.lines.lock();
        let lease = std::mem::replace(&mut kept.lease, self.budget.lease(0)?);
        let mut lines = std::mem::take(&mut kept.heap).into_vec();
        lines.extend(std::mem::take(&mut kept.by_distinct_key).into_values());
        lines.sort_unstable();
        Ok((lines, lease))
    }

    fn consume_run(&self, run: &FetchedRun) -> Result<()> {
        let rows = run.run.rows.as_ref();
        let stream_rank = stream_rank(run.labels.as_ref());
        let pipeline = self.pipeline.for_stream(&run.labels);
        let mut scratch = Scratch::default();
        let mut label_cache = LabelCache::default();
        let mut lines = Vec::new();
        // The lease on the run covers only its rows, and a pipeline can make long lines of short ones.
        let mut lease = self.budget.lease(0)?;
        for at in 0..rows.len() {
            let row = if self.direction == Direction::Forward { at } else { rows.len() - 1 - at };
            let stored = rows.row(row);
            let is_complete = is_beyond(self.direction, stored.ts_ns, self.last_ns.load(Ordering::Relaxed))
                || (lines.len() >= self.limit && self.result_stages.is_empty());
            if is_complete || is_cancelled() {
                break;
            }
            let Some(mut processed) = pipeline.line(&mut scratch, stored) else { continue };
            let (sort_key, distinct_key) = if self.result_stages.is_empty() {
                Default::default()
            } else {
                let labels = processed.labels();
                (self.result_stages.sort_key(labels), self.result_stages.distinct_key(labels))
            };
            let ts_ns = stored.ts_ns;
            let direction = self.direction;
            let (labels, result) = label_cache.result_line(&mut processed, ts_ns, self.categorize);
            let line =
                CandidateLine { sort_key, distinct_key, ts_ns, stream_rank, row, direction, labels, result };
            if !is_duplicate(&lines, &line) {
                lease.grow(line.held_bytes())?;
                lines.push(line);
            }
        }
        self.cost.lines_passed.fetch_add(lines.len() as u64, Ordering::Relaxed);
        self.add(lines)
    }

    fn add(&self, lines: Vec<CandidateLine>) -> Result<()> {
        let mut kept = self.lines.lock();
        kept.check_places(&lines)?;
        if self.result_stages.has_distinct() {
            return self.add_distinct(&mut kept, lines);
        }
        let KeptLines { heap, lease, .. } = &mut *kept;
        for line in lines {
            if heap.len() < self.limit {
                lease.grow(line.held_bytes())?;
                heap.push(line);
            } else if let Some(mut last) = heap.peek_mut().filter(|last| line < **last) {
                lease.grow(line.held_bytes())?;
                lease.shrink(last.held_bytes());
                *last = line;
            }
        }
        if heap.len() >= self.limit
            && !self.result_stages.has_sort()
            && let Some(last) = heap.peek()
        {
            self.last_ns.store(last.ts_ns, Ordering::Relaxed);
        }
        Ok(())
    }

    fn add_distinct(&self, kept: &mut KeptLines, lines: Vec<CandidateLine>) -> Result<()> {
        for line in lines {
            kept.add_distinct(line)?;
        }
        // Truncating sorts all keys, so it waits until there are twice as many as needed.
        if kept.by_distinct_key.len() / 2 >= self.limit
            && let Some(last_ns) = kept.truncate_distinct(self.limit)
            && !self.result_stages.has_sort()
        {
            self.last_ns.store(last_ns, Ordering::Relaxed);
        }
        Ok(())
    }
}

/// Whether `lines` already has an identical line with the same timestamp and stream. Stored lines are distinct, but a pipeline can remove
/// their differences.
fn is_duplicate(lines: &[CandidateLine], line: &CandidateLine) -> bool {
    let same_time = lines.iter().rev().take_while(|other| other.ts_ns == line.ts_ns);
    same_time.into_iter().any(|other| other.labels == line.labels && other.result == line.result)
}

/// Label sets of the previous line. Neighbouring lines mostly share them, and then share their memory too.
#[derive(Default)]
struct LabelCache {
    labels: Labels,
    metadata: Labels,
    parsed: Labels,
}

/// Returns `labels` as an owned set, without a copy if `cached` is equal.
fn share(cached: &mut Labels, labels: LabelsRef<'_>) -> Labels {
    if cached.as_ref() != labels {
        *cached = labels.to_owned();
    }
    cached.clone()
}

impl LabelCache {
    /// Returns the result line and the labels under which it is listed. With `categorize`, these are only the stream labels, and the other
    /// labels are attached to the line.
    fn result_line(
        &mut self,
        line: &mut ProcessedLine<'_>,
        ts_ns: i64,
        categorize: bool,
    ) -> (Labels, ResultLine) {
        let text = Bytes::copy_from_slice(line.text());
        if categorize {
            let labels = share(&mut self.labels, line.stream_labels());
            let metadata = share(&mut self.metadata, line.metadata_labels());
            let parsed = share(&mut self.parsed, line.parsed_labels());
            return (labels, ResultLine { ts_ns, text, metadata, parsed });
        }
        let labels = share(&mut self.labels, line.labels());
        (labels, ResultLine { ts_ns, text, metadata: Labels::default(), parsed: Labels::default() })
    }
}
