//! Shard of a head: a hash table of streams and their runs.

use super::active_run::ActiveRun;
use super::batch_cursor::{BatchCursor, BatchSet};
use super::chunked_vec::ChunkedVec;
use super::run::Run;
use super::{InsertStats, PREFETCH_STREAMS, StreamId};
use crate::label_set::{LabelPart, TextSet};
use foldhash::fast::RandomState;
use hashbrown::HashTable;
use model::batch::BatchStream;
use model::{Matcher, ReducedRows, RunStats, Stream, StreamQuery, TimeRange};
use page::RequiredBytes;
use std::hash::BuildHasher;
use std::sync::Arc;

/// Memory of a stream without its rows and labels: its entry and two allocations.
const STREAM_BYTES: u64 = size_of::<StreamEntry>() as u64 + 96;
/// Memory of a full run without its columns.
const RUN_BYTES: u64 = size_of::<Run>() as u64 + 48;

/// Stream and its runs at the time of a query.
#[derive(Clone, Debug)]
pub struct StreamView {
    /// Identifies the stream in its head.
    pub id: StreamId,
    /// Labels and fingerprint of the stream.
    pub stream: Arc<Stream>,
    /// Runs in the order of arrival.
    pub runs: Vec<RunView>,
}

/// Run at the time of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunView {
    /// Index among the runs of the stream.
    pub run: u32,
    /// Statistics at that time. The run may have grown since.
    pub stats: RunStats,
}

#[derive(Debug, Default)]
pub(super) struct Shard {
    /// Indices into `entries`, by fingerprint.
    table: HashTable<TableSlot>,
    /// Seeded at random, so that clients cannot choose labels whose hashes collide.
    hasher: RandomState,
    entries: ChunkedVec<StreamEntry>,
    held_bytes: u64,
    runs: u64,
    times: RowTimes,
}

/// Times of the oldest and the newest row.
#[derive(Clone, Copy, Debug)]
struct RowTimes {
    min_ns: i64,
    max_ns: i64,
}

impl Default for RowTimes {
    fn default() -> Self {
        Self { min_ns: i64::MAX, max_ns: i64::MIN }
    }
}

/// Position of a stream in `entries`.
#[derive(Clone, Copy, Debug)]
struct TableSlot {
    /// Lower half of the fingerprint.
    tag: u32,
    index: u32,
}

#[derive(Debug)]
struct StreamEntry {
    /// [`BatchStream::label_check`].
    label_check: u64,
    stream: Arc<Stream>,
    full: Vec<Arc<Run>>,
    open: ActiveRun,
}

impl StreamEntry {
    fn has_rows_in(&self, range: TimeRange) -> bool {
        let open = (!self.open.is_empty()).then(|| self.open.stats());
        let mut stats = self.full.iter().map(|run| run.stats).chain(open);
        stats.any(|stats| range.overlaps(stats.min_ns, stats.max_ns))
    }

    /// Reads a byte of each place that inserting will use, so that it is in the CPU cache.
    fn touch(&self) -> u64 {
        self.label_check ^ self.open.touch()
    }
}

impl Shard {
    pub fn held_bytes(&self) -> u64 {
        self.held_bytes
    }

    pub fn run_count(&self) -> u64 {
        self.runs
    }

    /// Loads the memory that inserting into `streams` will use into the CPU cache. The addresses do not
    /// depend on each other, so the processor waits for all of them at once instead of one after the other.
    /// Returns a slot for each stream that is probably its own.
    fn prefetch<'s, 'b: 's>(
        &self,
        streams: impl Iterator<Item = &'s BatchStream<'b>>,
    ) -> [Option<TableSlot>; PREFETCH_STREAMS] {
        let mut slots = [None; PREFETCH_STREAMS];
        for (slot, stream) in slots.iter_mut().zip(streams) {
            let fingerprint = stream.fingerprint();
            let same = |known: &TableSlot| known.tag == fingerprint as u32;
            *slot = self.table.find(self.hasher.hash_one(fingerprint), same).copied();
        }
        let entries = slots.iter().flatten().filter_map(|slot| self.entries.get(slot.index as usize));
        std::hint::black_box(entries.fold(0, |sum, entry| sum ^ entry.touch()));
        slots
    }

    /// Inserts the rows of the streams at up to [`PREFETCH_STREAMS`] `positions` of `streams`. `sets` is a reusable buffer.
    pub fn insert<'b>(
        &mut self,
        streams: &[BatchStream<'b>],
        positions: &[u8],
        sets: &mut Vec<BatchSet<'b>>,
    ) -> InsertStats {
        let chosen = || positions.iter().filter_map(|at| streams.get(usize::from(*at)));
        let slots = self.prefetch(chosen());
        let mut inserted = InsertStats::default();
        for (stream, slot) in chosen().zip(slots) {
            let index = match slot.filter(|slot| self.is_same(slot, stream)) {
                Some(slot) => slot.index as usize,
                None => self.find_or_add(stream),
            };
            inserted += self.insert_stream(index, stream, sets);
        }
        inserted
    }

    /// Whether the stream in `slot` is the stream in `batch`. The tag and the label check are two hashes that
    /// together identify the labels. Comparing the labels themselves would take longer.
    fn is_same(&self, slot: &TableSlot, batch: &BatchStream<'_>) -> bool {
        let entry = || self.entries.get(slot.index as usize);
        slot.tag == batch.fingerprint() as u32
            && entry().is_some_and(|entry| entry.label_check == batch.label_check())
    }

    fn insert_stream<'b>(
        &mut self,
        index: usize,
        batch: &BatchStream<'b>,
        sets: &mut Vec<BatchSet<'b>>,
    ) -> InsertStats {
        let mut inserted = InsertStats::default();
        let Some(entry) = self.entries.get_mut(index) else { return inserted };
        let open_before_bytes = entry.open.held_bytes();
        // Fast path for a stream that has a single float sample in this batch.
        if let Some((ts_ns, value)) = batch.only_float()
            && let Some(is_new) = entry.open.add_float(ts_ns, value)
        {
            self.times.min_ns = self.times.min_ns.min(ts_ns);
            self.times.max_ns = self.times.max_ns.max(ts_ns);
            self.held_bytes += entry.open.held_bytes() - open_before_bytes;
            return InsertStats { runs: 0, duplicates: u64::from(!is_new) };
        }
        let mut full_bytes = 0;
        let mut rows = BatchCursor::new(batch, sets);
        // Fill the open run. While rows remain, close it and start the next one.
        loop {
            inserted.duplicates += entry.open.append(&mut rows);
            let stats = entry.open.stats();
            self.times.min_ns = self.times.min_ns.min(stats.min_ns);
            self.times.max_ns = self.times.max_ns.max(stats.max_ns);
            let Some(row) = rows.peek() else { break };
            let next = entry.open.next(batch, &rows, row.len);
            let full = std::mem::replace(&mut entry.open, next);
            if !full.is_empty() {
                let full = full.close();
                full_bytes += full.held_bytes + RUN_BYTES;
                entry.full.push(Arc::new(full));
            }
            inserted.runs += 1;
        }
        self.held_bytes =
            (self.held_bytes + full_bytes + entry.open.held_bytes()).saturating_sub(open_before_bytes);
        self.runs += inserted.runs;
        inserted
    }

    fn find_or_add(&mut self, batch: &BatchStream<'_>) -> usize {
        let fingerprint = batch.fingerprint();
        let is_same = |slot: &TableSlot| self.is_same(slot, batch);
        if let Some(slot) = self.table.find(self.hasher.hash_one(fingerprint), is_same) {
            return slot.index as usize;
        }
        let index = self.entries.len();
        let stream = Arc::new(Stream { labels: batch.labels.to_owned(), fingerprint });
        self.held_bytes += STREAM_BYTES + batch.labels.bytes().len() as u64;
        let label_check = batch.label_check();
        self.entries.push(StreamEntry { label_check, stream, full: Vec::new(), open: ActiveRun::default() });
        let rehash = |slot: &TableSlot| {
            let entry = self.entries.get(slot.index as usize);
            self.hasher.hash_one(entry.map_or(0, |entry| entry.stream.fingerprint))
        };
        let slot = TableSlot { tag: fingerprint as u32, index: index as u32 };
        self.table.insert_unique(self.hasher.hash_one(fingerprint), slot, rehash);
        index
    }

    /// Number of streams.
    pub fn stream_count(&self) -> usize {
        self.entries.len()
    }

    /// Stream `index`.
    pub fn stream(&self, index: usize) -> Option<&Arc<Stream>> {
        self.entries.get(index).map(|entry| &entry.stream)
    }

    /// Fingerprints of the streams that match all `matchers`.
    pub fn fingerprints(&self, matchers: &[Matcher]) -> Vec<u64> {
        let matches = |stream: &&Arc<Stream>| {
            matchers.iter().all(|matcher| matcher.matches_labels(stream.labels.as_ref()))
        };
        self.entries
            .iter()
            .map(|entry| &entry.stream)
            .filter(matches)
            .map(|stream| stream.fingerprint)
            .collect()
    }

    /// Whether any row may be in `range`.
    pub fn overlaps(&self, range: TimeRange) -> bool {
        range.overlaps(self.times.min_ns, self.times.max_ns)
    }

    /// Whether all rows are in `range`.
    pub fn lies_in(&self, range: TimeRange) -> bool {
        range.covers(self.times.min_ns, self.times.max_ns)
    }

    /// Adds the label names or values in the streams that match `query` to `texts`.
    pub fn add_label_texts(&self, query: &StreamQuery, part: &LabelPart, texts: &mut TextSet) {
        if !self.overlaps(query.range) {
            return;
        }
        for entry in self.entries.iter().filter(|entry| entry.has_rows_in(query.range)) {
            let labels = entry.stream.labels.as_ref();
            if query.matchers.iter().all(|matcher| matcher.matches_labels(labels)) {
                part.add_of(labels, texts);
            }
        }
    }

    /// Calls `visit` for each matching stream that has runs in `range`.
    pub fn view(
        &self,
        matchers: &[Matcher],
        range: TimeRange,
        mut visit: impl FnMut(u32, Arc<Stream>, Vec<RunView>),
    ) {
        if !self.overlaps(range) {
            return;
        }
        for (index, entry) in (0..).zip(self.entries.iter()) {
            let labels = entry.stream.labels.as_ref();
            if matchers.iter().all(|matcher| matcher.matches_labels(labels))
                && let Some((stream, runs)) = self.view_stream(index, range)
            {
                visit(index, stream, runs);
            }
        }
    }

    /// Stream `index` with its runs in `range`. `None` without any.
    pub fn view_stream(&self, index: u32, range: TimeRange) -> Option<(Arc<Stream>, Vec<RunView>)> {
        let entry = self.entries.get(index as usize)?;
        let open = (!entry.open.is_empty()).then(|| entry.open.stats());
        let stats = entry.full.iter().map(|run| run.stats).chain(open);
        let runs: Vec<RunView> = (0..)
            .zip(stats)
            .filter(|(_, stats)| range.overlaps(stats.min_ns, stats.max_ns))
            .map(|(run, stats)| RunView { run, stats })
            .collect();
        (!runs.is_empty()).then(|| (entry.stream.clone(), runs))
    }

    /// Rows of a run, as many as there were when the view was taken.
    pub fn read(&self, index: u32, view: &RunView) -> Option<Arc<Run>> {
        let entry = self.entries.get(index as usize)?;
        let rows = usize::try_from(view.stats.rows).ok()?;
        // The run may have grown or been closed since the view was taken, so it is cut to the rows that the
        // view saw.
        match entry.full.get(view.run as usize) {
            Some(run) if run.stats.rows == view.stats.rows => Some(run.clone()),
            Some(run) => Some(Arc::new(run.prefix(rows))),
            None => Some(Arc::new(entry.open.copy_prefix(rows))),
        }
    }

    /// Samples of a run in `range`, see [`super::Head::read_floats`].
    pub fn read_floats(&self, index: u32, view: &RunView, range: TimeRange) -> Option<ReducedRows> {
        let entry = self.entries.get(index as usize)?;
        let rows = usize::try_from(view.stats.rows).ok()?;
        match entry.full.get(view.run as usize) {
            Some(run) => run.floats(rows, range),
            None => entry.open.floats(rows, range),
        }
    }

    /// Returns the text size of open run number `run` if no row in it contains the `required` bytes. Returns
    /// `None` if a row may contain them, or if the run was closed in the meantime.
    pub fn open_run_without(&self, index: u32, run: u32, required: &RequiredBytes<'_>) -> Option<u64> {
        let entry = self.entries.get(index as usize)?;
        let is_open = entry.full.len() == run as usize;
        entry.open.text_bytes_without(required).filter(|_| is_open)
    }

    pub fn close_open_runs(&mut self) {
        for entry in self.entries.iter_mut() {
            if !entry.open.is_empty() {
                let full = std::mem::take(&mut entry.open).close();
                entry.full.push(Arc::new(full));
            }
        }
    }

    pub fn streams(&self) -> Vec<Arc<Stream>> {
        self.entries.iter().map(|entry| entry.stream.clone()).collect()
    }

    pub fn raw_bytes(&self) -> u64 {
        self.entries.iter().flat_map(|entry| &entry.full).map(|run| run.stats.bytes).sum()
    }

    pub fn runs(&self, index: u32) -> Vec<Arc<Run>> {
        self.entries.get(index as usize).map(|entry| entry.full.clone()).unwrap_or_default()
    }
}
