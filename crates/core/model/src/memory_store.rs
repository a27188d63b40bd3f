//! A store in memory for tests.
//!
//! It implements all storage traits in the simplest way: it keeps a list of rows per stream and scans it for each
//! selection. Tests of `query` and `api` run on it, and tests of the real store compare their results with it.
//! [`MemoryStore::shuffled`] returns the same rows in other runs and another order, as heads, blocks and replicas
//! would.

use crate::append::{Ack, Append};
use crate::batch::Batch;
use crate::labels::Labels;
use crate::row::{RowColumns, RowRef};
use crate::select::{
    BoxFuture, Direction, Follow, FollowEvent, Operate, Run, RunStats, RunStream, Select, Selection,
    StreamQuery, StreamStats,
};
use crate::signal::Signal;
use crate::stream::Stream;
use crate::tenant::Tenant;
use base::Result;
use bytes::Bytes;
use futures_channel::mpsc;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashSet};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Maximum number of batches queued for a follower. Further batches are counted as missed.
const FOLLOWER_QUEUE: usize = 1024;

/// The store. Cloning shares the rows.
#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    state: Arc<Mutex<State>>,
    /// Seed for the random order of runs; `None` for one run per stream in strict order.
    shuffle_seed: Option<u64>,
}

#[derive(Debug, Default)]
struct State {
    streams: BTreeMap<(Tenant, Signal, Labels), StreamRows>,
    followers: Vec<Follower>,
    flushes: u64,
}

/// Rows of one stream, oldest first. Rows with equal timestamps are in the order in which they were appended.
#[derive(Debug)]
struct StreamRows {
    stream: Arc<Stream>,
    rows: Vec<Row>,
    /// Number of rows that were dropped as duplicates of a stored row.
    duplicates: u64,
}

#[derive(Clone, Debug, PartialEq)]
struct Row {
    ts_ns: i64,
    body: Bytes,
    metadata: Labels,
}

#[derive(Debug)]
struct Follower {
    tenant: Tenant,
    queue: mpsc::Sender<FollowEvent>,
    /// Batches lost since the last event.
    missed: u64,
}

impl Row {
    fn as_ref(&self) -> RowRef<'_> {
        RowRef { ts_ns: self.ts_ns, body: &self.body, metadata: self.metadata.as_ref() }
    }

    fn metadata_bytes(&self) -> u64 {
        self.metadata.as_ref().pair_bytes()
    }
}

impl MemoryStore {
    /// Makes an empty store that returns each stream as one run.
    pub fn new() -> Self {
        Self::default()
    }

    /// The same store, but streams are cut into several runs, which come in random order. `seed` makes it repeatable.
    #[must_use]
    pub fn shuffled(&self, seed: u64) -> Self {
        Self { state: self.state.clone(), shuffle_seed: Some(seed) }
    }

    /// Number of calls of [`Operate::flush`].
    pub fn flushes(&self) -> u64 {
        self.state.lock().flushes
    }

    /// Number of rows of all tenants.
    pub fn row_count(&self) -> usize {
        self.state.lock().streams.values().map(|stream| stream.rows.len()).sum()
    }

    fn runs(&self, selection: &Selection) -> Vec<Run> {
        let state = self.state.lock();
        let mut random = self.shuffle_seed.map(Random);
        let mut runs = Vec::new();
        for ((tenant, signal, labels), stream) in &state.streams {
            let is_selected = *tenant == selection.tenant
                && *signal == selection.signal
                && selection.matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()));
            if is_selected {
                let rows = stream.filter(selection);
                runs.extend(split(&rows, &mut random).map(|rows| stream.run(rows, selection)));
            }
        }
        drop(state);
        order(&mut runs, selection, &mut random);
        let mut seen = HashSet::new();
        runs.iter_mut().for_each(|run| run.new_streams = seen.insert(run.stream.labels.clone()).into());
        runs
    }
}

impl StreamRows {
    /// Inserts `row` unless an equal one is there.
    fn insert(&mut self, row: RowRef<'_>) {
        let from = self.rows.partition_point(|other| other.ts_ns < row.ts_ns);
        let to = self.rows.partition_point(|other| other.ts_ns <= row.ts_ns);
        if self.rows[from..to].iter().any(|other| other.as_ref() == row) {
            self.duplicates += 1;
            return;
        }
        let body = Bytes::copy_from_slice(row.body);
        let metadata = row.metadata.to_owned();
        self.rows.insert(to, Row { ts_ns: row.ts_ns, body, metadata });
    }

    /// Rows in the selection's time range that match its predicates.
    fn filter(&self, selection: &Selection) -> Vec<&Row> {
        let stats = &selection.stats;
        let in_range = self.rows.iter().filter(|row| selection.range.contains(row.ts_ns));
        let rows: Vec<&Row> = in_range
            .inspect(|row| {
                let metadata_bytes = row.metadata_bytes();
                stats.head_rows.fetch_add(1, Ordering::Relaxed);
                stats.head_bytes.fetch_add(row.body.len() as u64 + metadata_bytes, Ordering::Relaxed);
                stats.metadata_bytes.fetch_add(metadata_bytes, Ordering::Relaxed);
            })
            .filter(|row| selection.predicates.iter().all(|predicate| predicate.matches(&row.as_ref())))
            .collect();
        stats.rows_passed.fetch_add(rows.len() as u64, Ordering::Relaxed);
        stats.duplicates.fetch_add(self.duplicates, Ordering::Relaxed);
        rows
    }

    fn run(&self, rows: &[&Row], selection: &Selection) -> Run {
        let mut columns = RowColumns::from_rows(rows.iter().map(|row| row.as_ref()));
        columns.project(selection.projection);
        Run { stream: self.stream.clone(), rows: columns.into(), new_streams: 0, bound_ns: 0 }
    }

    /// Statistics of the stream as one stored run; `None` when it has no rows.
    fn stats(&self) -> Option<RunStats> {
        Some(RunStats {
            min_ns: self.rows.first()?.ts_ns,
            max_ns: self.rows.last()?.ts_ns,
            rows: self.rows.len() as u64,
            bytes: self.rows.iter().map(|row| row.body.len() as u64 + row.metadata_bytes()).sum(),
        })
    }
}

/// Splits the rows of a stream into runs: one, or several random ones. Rows with equal timestamps stay together.
fn split<'a>(rows: &'a [&'a Row], random: &mut Option<Random>) -> impl Iterator<Item = &'a [&'a Row]> {
    let mut starts = vec![0];
    for at in 1..rows.len() {
        let is_later = rows[at - 1].ts_ns < rows[at].ts_ns;
        if is_later && random.as_mut().is_some_and(|random| random.below(4) == 0) {
            starts.push(at);
        }
    }
    starts.push(rows.len());
    let runs: Vec<_> = starts.windows(2).map(|pair| &rows[pair[0]..pair[1]]).collect();
    runs.into_iter().filter(|run| !run.is_empty())
}

/// Sorts runs in the selection's direction, with some random swaps, and sets [`Run::bound_ns`].
fn order(runs: &mut [Run], selection: &Selection, random: &mut Option<Random>) {
    let first_and_last = |run: &Run| {
        let ts_ns = run.rows.ts_ns();
        let ends = ts_ns.first().copied().zip(ts_ns.last().copied());
        ends.unwrap_or((selection.range.start_ns, selection.range.start_ns))
    };
    match selection.direction {
        Direction::Backward => runs.sort_by_key(|run| std::cmp::Reverse(first_and_last(run).1)),
        Direction::Forward => runs.sort_by_key(|run| first_and_last(run).0),
    }
    if let Some(random) = random {
        for at in 1..runs.len() {
            let other = at - (random.below(4) as usize).min(at);
            runs.swap(at, other);
        }
    }
    // A run's bound covers all runs after it, so the bounds are computed from the last run backwards.
    let mut bound = match selection.direction {
        Direction::Backward => selection.range.start_ns,
        Direction::Forward => selection.range.end_ns,
    };
    for run in runs.iter_mut().rev() {
        run.bound_ns = bound;
        let (oldest, newest) = first_and_last(run);
        bound = match selection.direction {
            Direction::Backward => bound.max(newest),
            Direction::Forward => bound.min(oldest),
        };
    }
}

/// Generator of repeatable random numbers.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        xxhash_rust::xxh3::xxh3_64(&self.0.to_le_bytes()) % limit
    }
}

impl Append for MemoryStore {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let mut state = self.state.lock();
        for stream in batch.streams() {
            let labels = stream.labels.to_owned();
            let key = (batch.tenant().clone(), batch.signal(), labels.clone());
            let rows = state.streams.entry(key).or_insert_with(|| StreamRows {
                stream: Arc::new(Stream::new(labels)),
                rows: Vec::new(),
                duplicates: 0,
            });
            stream.rows().for_each(|row| rows.insert(row));
        }
        state.followers.retain_mut(|follower| follower.send(&batch));
        drop(state);
        Box::pin(std::future::ready(Ok(Ack::default())))
    }
}

impl Follower {
    /// Sends `batch`, when it belongs to the follower's tenant. Returns false when the follower is gone.
    fn send(&mut self, batch: &Batch) -> bool {
        if self.tenant != *batch.tenant() {
            return !self.queue.is_closed();
        }
        if self.missed > 0 && self.queue.try_send(FollowEvent::Missed(self.missed)).is_ok() {
            self.missed = 0;
        }
        match self.queue.try_send(FollowEvent::Batch(batch.clone())) {
            Ok(()) => true,
            Err(error) => {
                self.missed += 1;
                !error.is_disconnected()
            }
        }
    }
}

impl Select for MemoryStore {
    fn select(&self, selection: Selection) -> RunStream {
        let mut runs = self.runs(&selection);
        if let Some(excluded) = crate::RowShard::excluded_rows(&selection) {
            runs = runs.into_iter().filter_map(|run| run.without(std::slice::from_ref(&excluded))).collect();
        }
        Box::pin(futures_util::stream::iter(runs.into_iter().map(Ok)))
    }

    fn streams(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<StreamStats>>> {
        let state = self.state.lock();
        let mut stats = Vec::new();
        for ((tenant, signal, labels), stream) in &state.streams {
            let is_selected = *tenant == query.tenant
                && *signal == query.signal
                && query.arrived_within_ns.is_none()
                && query.matchers.iter().all(|matcher| matcher.matches_labels(labels.as_ref()));
            let run = stream.stats().filter(|run| query.range.overlaps(run.min_ns, run.max_ns));
            if is_selected && let Some(run) = run {
                stats.push(StreamStats { stream: stream.stream.clone(), runs: vec![run] });
            }
        }
        Box::pin(std::future::ready(Ok(stats)))
    }
}

impl Follow for MemoryStore {
    fn follow(&self, tenant: &Tenant) -> Pin<Box<dyn futures_util::Stream<Item = FollowEvent> + Send>> {
        let (queue, events) = mpsc::channel(FOLLOWER_QUEUE);
        self.state.lock().followers.push(Follower { tenant: tenant.clone(), queue, missed: 0 });
        Box::pin(events)
    }
}

impl Operate for MemoryStore {
    fn flush(&self, _tenant: Option<Tenant>) -> BoxFuture<'_, Result<()>> {
        self.state.lock().flushes += 1;
        Box::pin(std::future::ready(Ok(())))
    }

    fn ready(&self) -> Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
