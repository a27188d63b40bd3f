//! Merging of the rows that several sources (blocks and heads) have of one stream. A run is returned as soon
//! as no pending task can have rows that come before it or overlap it, so little is held in memory.
//!
//! The merger neither waits nor reads. The scan drives it:
//!
//! - `expect` announces a run that a task may return.
//! - `add_run` and `finish_expected` report the task's result.
//! - `take_complete` returns the rows that come before all pending runs, as groups that `OverlapGroup::merge`
//!   deduplicates.
//!
//! Times are expressed as *keys*, and larger keys are read first (see `ReadOrder`). The *near* key of a run
//! is its largest. If a run with the keys 30 down to 10 has arrived while one with the near key 20 is
//! pending, only its rows above 20 are complete.

use super::read_order::{KeyRange, ReadOrder};
use super::row_hash::hash_bodies;
use super::shared_times::Overlap;
use hashbrown::{HashSet, HashTable};
use model::{Labels, ReducedRows, RowColumns, RunRows, Stream};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// Approximate memory of a stream in the merger.
pub const STREAM_BYTES: u64 = 256;
/// Approximate memory of an expected run in the merger.
pub const EXPECTED_RUN_BYTES: u64 = 48;

/// Origin of a run. Sources are numbered from the oldest, so that rows with equal timestamps keep the order
/// of their arrival.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RunOrigin {
    /// Number of the block or head.
    pub source: u32,
    /// The run's number in a head, or 0 in a block. In a block, all of a stream's rows are sorted and free of
    /// duplicates; in a head, that holds only within one run.
    pub run: u32,
    /// Whether the rows have hashes instead of bodies, see [`super::row_hash`].
    pub has_hashes: bool,
}

/// Rows of one stream from one source, oldest first and without duplicates.
#[derive(Debug)]
pub struct SourceRun {
    /// Origin of the rows.
    pub origin: RunOrigin,
    /// Number of the page in the block, 0 in a head.
    pub page: u32,
    /// At least one row.
    pub rows: RunRows,
}

/// Runs of one stream that overlap each other in time, but no other run of the stream.
#[derive(Debug)]
pub struct OverlapGroup {
    /// Stream of the runs.
    pub stream: Arc<Stream>,
    runs: Vec<SourceRun>,
    /// Memory that the scan holds for the runs, in bytes.
    pub held_bytes: u64,
    /// Number of streams that return their first rows in this group.
    pub new_streams: u32,
}

/// Merged rows of an [`OverlapGroup`].
#[derive(Debug)]
pub struct MergedRun {
    /// Stream of the rows.
    pub stream: Arc<Stream>,
    /// Rows, oldest first and without duplicates.
    pub rows: RunRows,
    /// Number of duplicates that were dropped.
    pub duplicates: u64,
    /// Number of streams that return rows for the first time.
    pub new_streams: u32,
}

/// Fingerprints of the streams that have returned rows.
pub type ReturnedStreams = HashSet<u64, foldhash::fast::RandomState>;

/// Merger for all streams of one selection.
#[derive(Debug)]
pub struct RunMerger {
    order: ReadOrder,
    streams: Vec<StreamState>,
    /// Indices into `streams`, by fingerprint.
    numbers: HashTable<u32>,
    /// Fingerprints of the streams that have returned rows.
    returned: ReturnedStreams,
    /// Pairs of a stream and two sources (in ascending order) in which the stream overlaps in time, but has
    /// no duplicates.
    distinct: HashSet<(u32, [u32; 2]), foldhash::fast::RandomState>,
}

#[derive(Debug)]
struct StreamState {
    stream: Arc<Stream>,
    /// Keys that the rows of the stream cover in each source.
    source_keys: Vec<(u32, KeyRange)>,
    /// The source, run number and keys for each head run whose spans are not merged.
    head_runs: Vec<(u32, u32, KeyRange)>,
    pending: PendingKeys,
    /// Runs that have arrived and may overlap a pending one.
    runs: Vec<SourceRun>,
    /// Whether rows of the stream were returned.
    is_returned: bool,
}

/// Near keys of the expected runs with the number of runs for each, nearest first. Runs are mostly expected
/// and received in this order, so updates rarely move entries.
#[derive(Debug, Default)]
struct PendingKeys(VecDeque<(i64, u32)>);

impl PendingKeys {
    fn add(&mut self, near: i64) {
        let is_last = self.0.back().is_some_and(|(last, _)| *last >= near);
        let end = if is_last { self.0.len() } else { self.0.partition_point(|(other, _)| *other >= near) };
        match end.checked_sub(1).and_then(|before| self.0.get_mut(before)) {
            Some((other, count)) if *other == near => *count += 1,
            _ => self.0.insert(end, (near, 1)),
        }
    }

    fn remove(&mut self, near: i64) {
        let index = self.0.partition_point(|(other, _)| *other > near);
        if let Some((_, count)) = self.0.get_mut(index).filter(|(other, _)| *other == near) {
            *count -= 1;
            if *count == 0 {
                self.0.remove(index);
            }
        }
    }

    fn nearest(&self) -> Option<i64> {
        self.0.front().map(|(near, _)| *near)
    }
}

impl RunMerger {
    /// Creates a merger without streams. Rows of `returned` streams were returned before.
    pub fn new(order: ReadOrder, returned: ReturnedStreams) -> Self {
        Self { order, streams: Vec::new(), numbers: HashTable::new(), returned, distinct: HashSet::default() }
    }

    /// Streams that have returned rows.
    pub fn into_returned(self) -> ReturnedStreams {
        self.returned
    }

    /// Number of `stream` in this selection. Adds the stream if it is new.
    pub fn add_stream(&mut self, stream: &Arc<Stream>) -> u32 {
        let stream_of = |number: &u32| self.streams.get(*number as usize).map(|state| &state.stream);
        let is_same = |number: &u32| stream_of(number).is_some_and(|other| other.labels == stream.labels);
        if let Some(number) = self.numbers.find(stream.fingerprint, is_same) {
            return *number;
        }
        let number = self.streams.len() as u32;
        let hash = |number: &u32| stream_of(number).map_or(0, |other| other.fingerprint);
        self.numbers.insert_unique(stream.fingerprint, number, hash);
        self.streams.push(StreamState {
            stream: stream.clone(),
            source_keys: Vec::new(),
            head_runs: Vec::new(),
            pending: PendingKeys::default(),
            runs: Vec::new(),
            is_returned: false,
        });
        number
    }

    /// Labels of `stream`.
    pub fn labels(&self, stream: u32) -> Labels {
        self.streams.get(stream as usize).map_or_else(Labels::default, |state| state.stream.labels.clone())
    }

    /// Registers a run of `stream` with rows in `keys` that `source` may return.
    pub fn expect(&mut self, stream: u32, source: u32, keys: KeyRange) {
        let Some(state) = self.streams.get_mut(stream as usize) else { return };
        state.pending.add(keys.near);
        self.cover(stream, source, keys);
    }

    /// Notes that `source` has rows of `stream` in `keys`. Unlike `expect`, this does not make other rows
    /// wait for them.
    pub fn cover(&mut self, stream: u32, source: u32, keys: KeyRange) {
        let Some(state) = self.streams.get_mut(stream as usize) else { return };
        // Searches from the end, because consecutive calls usually have the same source.
        match state.source_keys.iter_mut().rev().find(|(other, _)| *other == source) {
            Some((_, known)) => *known = known.union(keys),
            None => state.source_keys.push((source, keys)),
        }
    }

    /// Whether the rows of `stream` in `source` overlap its rows in another source at a key in `within`. Such
    /// rows may be duplicates.
    pub fn overlaps_other_source(&self, stream: u32, source: u32, within: KeyRange) -> bool {
        self.shared_keys(stream, source, within).next().is_some()
    }

    /// Returns, for each other source, the keys in `within` at which `stream` may have the same rows there as
    /// in `source`.
    pub fn shared_keys(&self, stream: u32, source: u32, within: KeyRange) -> impl Iterator<Item = KeyRange> {
        self.shared_keys_by_sources(stream, source, within).map(|(_, keys)| keys)
    }

    /// Returns one `Overlap` for each other source that shares keys in `within` with `source` for one of
    /// `streams`.
    pub fn overlaps(&self, streams: &[u32], source: u32, within: KeyRange) -> Vec<Overlap> {
        let mut overlaps = BTreeMap::new();
        for stream in streams {
            for (sources, keys) in self.shared_keys_by_sources(*stream, source, within) {
                let range = self.order.times_of(keys);
                let overlap =
                    overlaps.entry(sources).or_insert(Overlap { sources, streams: Vec::new(), range });
                overlap.range = overlap.range.hull(range);
                overlap.streams.push((self.streams[*stream as usize].stream.fingerprint, *stream));
            }
        }
        for overlap in overlaps.values_mut() {
            overlap.streams.sort_unstable();
            overlap.streams.dedup_by_key(|(fingerprint, _)| *fingerprint);
        }
        overlaps.into_values().collect()
    }

    /// Notes that the streams of `overlap` have no duplicates in its sources. Only for selections whose rows need no order.
    pub fn mark_distinct(&mut self, overlap: &Overlap) {
        self.distinct.extend(overlap.streams.iter().map(|(_, stream)| (*stream, overlap.sources)));
    }

    fn shared_keys_by_sources(
        &self,
        stream: u32,
        source: u32,
        within: KeyRange,
    ) -> impl Iterator<Item = ([u32; 2], KeyRange)> {
        let sources = self.streams.get(stream as usize).map_or(&[][..], |state| &state.source_keys);
        let own = sources.iter().find(|(other, _)| *other == source);
        let own = own.and_then(|(_, own)| own.intersection(within));
        sources
            .iter()
            .filter(move |(other, _)| *other != source)
            .filter_map(move |(other, keys)| {
                Some(([source.min(*other), source.max(*other)], keys.intersection(own?)?))
            })
            .filter(move |(sources, _)| !self.distinct.contains(&(stream, *sources)))
    }

    /// Marks an expected run as finished, whether it had rows or not. `near` is the near key it was expected
    /// with.
    pub fn finish_expected(&mut self, stream: u32, near: i64) {
        let Some(state) = self.streams.get_mut(stream as usize) else { return };
        state.pending.remove(near);
    }

    /// Group with rows that were computed from counts. They belong to `stream` and to other streams that the
    /// selection does not tell apart from it. No other rows of these streams may overlap them.
    pub fn counted_group(&self, stream: u32, rows: ReducedRows) -> Option<OverlapGroup> {
        let stream = self.streams.get(stream as usize)?.stream.clone();
        let held_bytes = rows.held_bytes();
        let rows = RunRows::Reduced(rows);
        let runs =
            vec![SourceRun { origin: RunOrigin { source: 0, run: 0, has_hashes: false }, page: 0, rows }];
        Some(OverlapGroup { stream, runs, held_bytes, new_streams: 0 })
    }

    /// Registers a head run whose spans are returned without merging.
    pub fn expect_spans(&mut self, stream: u32, source: u32, run: u32, keys: KeyRange) {
        if let Some(state) = self.streams.get_mut(stream as usize) {
            state.head_runs.push((source, run, keys));
        }
    }

    /// Returns the first and last time within `own` at which runs from another origin may also have spans for
    /// `stream`.
    pub fn shared_times(&self, stream: u32, origin: RunOrigin, own: KeyRange) -> Option<(i64, i64)> {
        let state = self.streams.get(stream as usize)?;
        let RunOrigin { source, run: number, .. } = origin;
        let sources = state.source_keys.iter().filter(|(other, _)| *other != source).map(|(_, keys)| *keys);
        let runs = state.head_runs.iter().filter(|(other, run, _)| *other == source && *run != number);
        let others = sources.chain(runs.map(|(.., keys)| *keys));
        let shared = others.filter_map(|keys| keys.intersection(own)).reduce(KeyRange::union)?;
        let one = self.order.key(shared.near);
        let other = self.order.key(shared.far);
        Some((one.min(other), one.max(other)))
    }

    /// Notes that rows of `stream` are returned. Gives the stream, and 1 if this is the first time.
    pub fn return_stream(&mut self, stream: u32) -> Option<(Arc<Stream>, u32)> {
        let state = self.streams.get_mut(stream as usize)?;
        Some((state.stream.clone(), state.mark_returned(&mut self.returned)))
    }

    /// Group with a run that is returned as it is.
    pub fn unmerged_group(&mut self, stream: u32, run: SourceRun) -> Option<OverlapGroup> {
        let state = self.streams.get_mut(stream as usize)?;
        let held_bytes = run.rows.held_bytes();
        let new_streams = state.mark_returned(&mut self.returned);
        Some(OverlapGroup { stream: state.stream.clone(), runs: vec![run], held_bytes, new_streams })
    }

    /// Notes that rows of `streams` are returned. Gives the number of streams for which this is the first
    /// time.
    pub fn mark_returned(&mut self, streams: impl Iterator<Item = u32>) -> u32 {
        let states = &mut self.streams;
        let returned = &mut self.returned;
        streams
            .map(|stream| states.get_mut(stream as usize).map_or(0, |state| state.mark_returned(returned)))
            .sum()
    }

    /// Like [`RunMerger::mark_returned`], for streams that may not have been added.
    pub fn mark_fingerprints_returned(&mut self, fingerprints: &[u64]) -> u32 {
        fingerprints.iter().map(|fingerprint| u32::from(self.returned.insert(*fingerprint))).sum()
    }

    /// Adds a run of `stream`.
    pub fn add_run(&mut self, stream: u32, run: SourceRun) {
        if let Some(state) = self.streams.get_mut(stream as usize) {
            // Most streams have one run at a time, and runs are large.
            state.runs.reserve_exact(usize::from(state.runs.is_empty()));
            state.runs.push(run);
        }
    }

    /// Moves the complete rows of `stream` to `groups`. Rows are complete if all pending runs of the stream
    /// start after them in read order. Returns the bytes by which runs have grown, because splitting has
    /// decoded them.
    pub fn take_complete(&mut self, stream: u32, groups: &mut Vec<OverlapGroup>) -> u64 {
        let Some(state) = self.streams.get_mut(stream as usize) else { return 0 };
        if state.runs.is_empty() {
            return 0;
        }
        let order = self.order;
        let nearest_pending = state.pending.nearest();
        if let [run] = state.runs.as_slice()
            && is_complete(order, run, nearest_pending)
        {
            let held_bytes = run.rows.held_bytes();
            let new_streams = state.mark_returned(&mut self.returned);
            let stream = state.stream.clone();
            let runs = std::mem::take(&mut state.runs);
            groups.push(OverlapGroup { stream, runs, held_bytes, new_streams });
            return 0;
        }
        let mut complete = Vec::new();
        let mut grown_bytes = 0;
        for run in std::mem::take(&mut state.runs) {
            let before_bytes = run.rows.held_bytes();
            let (done, rest) = split_complete(order, run, nearest_pending);
            let after_bytes: u64 = done.iter().chain(&rest).map(|part| part.rows.held_bytes()).sum();
            grown_bytes += after_bytes.saturating_sub(before_bytes);
            complete.extend(done);
            state.runs.extend(rest);
        }
        groups.extend(group_overlapping(order, complete).into_iter().map(|runs| {
            let held_bytes = runs.iter().map(|run| run.rows.held_bytes()).sum();
            let new_streams = state.mark_returned(&mut self.returned);
            OverlapGroup { stream: state.stream.clone(), runs, held_bytes, new_streams }
        }));
        grown_bytes
    }
}

impl StreamState {
    /// Notes that rows of the stream are returned. Gives 1 for the first time, otherwise 0.
    fn mark_returned(&mut self, returned: &mut ReturnedStreams) -> u32 {
        (!std::mem::replace(&mut self.is_returned, true) && returned.insert(self.stream.fingerprint)).into()
    }
}

impl OverlapGroup {
    /// Bytes that merging takes to decode the runs.
    pub fn decoding_bytes(&self) -> u64 {
        self.runs.iter().map(|run| run.rows.decoding_bytes()).sum()
    }

    /// Whether there is only one run, which needs no merging.
    pub fn is_single(&self) -> bool {
        self.runs.len() == 1
    }

    /// Merges the runs and drops duplicates.
    pub fn merge(mut self) -> MergedRun {
        let merged = |rows, duplicates| MergedRun {
            stream: self.stream,
            rows,
            duplicates,
            new_streams: self.new_streams,
        };
        if self.runs.len() == 1
            && let Some(only) = self.runs.pop()
        {
            return merged(only.rows, 0);
        }
        // A page may have several runs of a stream, one after the other.
        let first_ns = |run: &SourceRun| run.rows.ts_ns().first().copied();
        self.runs.sort_by_key(|run| (run.origin, run.page, first_ns(run)));
        let by_origin = self.runs.chunk_by(|a, b| a.origin == b.origin).map(|runs| {
            let rows: Vec<&RunRows> = runs.iter().map(|run| &run.rows).collect();
            // Pages of one block have no duplicates. They are not compared, because they may lack their
            // bodies.
            let has_hashes = runs.first().is_some_and(|run| run.origin.has_hashes);
            (RunRows::concat(&rows), has_hashes)
        });
        let mut by_origin: Vec<(RunRows, bool)> = by_origin.collect();
        if by_origin.len() == 1
            && let Some((rows, _)) = by_origin.pop()
        {
            return merged(rows, 0);
        }
        let needs_hashes = by_origin.iter().any(|(_, has_hashes)| *has_hashes);
        let comparable = |(rows, has_hashes): (RunRows, bool)| {
            if needs_hashes && !has_hashes { hash_bodies(&rows.into_plain()) } else { rows.into_plain() }
        };
        let by_origin: Vec<RowColumns> = by_origin.into_iter().map(comparable).collect();
        let (rows, duplicates) = page::merge(&by_origin.iter().collect::<Vec<_>>());
        merged(RunRows::Plain(rows), duplicates)
    }
}

/// Keys of sorted rows, or `None` if there are no rows.
pub fn keys_of(order: ReadOrder, rows: &RunRows) -> Option<KeyRange> {
    rows.times_ns().map(|(first_ns, last_ns)| order.key_range(first_ns, last_ns))
}

/// Whether all rows of `run` come before the pending ones.
fn is_complete(order: ReadOrder, run: &SourceRun, nearest_pending: Option<i64>) -> bool {
    nearest_pending.is_none_or(|pending| keys_of(order, &run.rows).is_some_and(|keys| keys.far > pending))
}

/// Splits `run` into the rows that come before the pending ones, and the rest.
fn split_complete(
    order: ReadOrder,
    run: SourceRun,
    nearest_pending: Option<i64>,
) -> (Option<SourceRun>, Option<SourceRun>) {
    let Some(pending) = nearest_pending else { return (Some(run), None) };
    // Most runs lie on one side, and encoded rows need not be decoded to find that out.
    match keys_of(order, &run.rows) {
        Some(keys) if keys.far > pending => return (Some(run), None),
        Some(keys) if keys.near <= pending => return (None, Some(run)),
        _ => {}
    }
    let times = run.rows.ts_ns();
    let is_complete = |ns: i64| order.key(ns) > pending;
    let all = 0..times.len();
    let (complete, rest) = if times.first().is_some_and(|first| is_complete(*first)) {
        // In forward order, the oldest rows are complete first.
        let at = times.partition_point(|ns| is_complete(*ns));
        (0..at, at..all.end)
    } else {
        let at = times.partition_point(|ns| !is_complete(*ns));
        (at..all.end, 0..at)
    };
    let slice = |range: Range<usize>| {
        let rows = (!range.is_empty()).then(|| run.rows.slice(range));
        rows.map(|rows| SourceRun { origin: run.origin, page: run.page, rows })
    };
    (slice(complete), slice(rest))
}

/// Groups runs that overlap in time. The groups are in read order.
fn group_overlapping(order: ReadOrder, runs: Vec<SourceRun>) -> Vec<Vec<SourceRun>> {
    let with_keys = runs.into_iter().filter_map(|run| Some((keys_of(order, &run.rows)?, run)));
    let mut with_keys: Vec<(KeyRange, SourceRun)> = with_keys.collect();
    with_keys.sort_by_key(|(keys, _)| std::cmp::Reverse(keys.near));
    let mut groups: Vec<(KeyRange, Vec<SourceRun>)> = Vec::new();
    for (keys, run) in with_keys {
        match groups.last_mut() {
            Some((group_keys, runs)) if group_keys.overlaps(&keys) => {
                *group_keys = group_keys.union(keys);
                runs.push(run);
            }
            _ => groups.push((keys, vec![run])),
        }
    }
    groups.into_iter().map(|(_, runs)| runs).collect()
}

#[cfg(test)]
mod tests;
