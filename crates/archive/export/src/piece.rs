//! A piece is a part of the selected rows. It can be read in several attempts, and divided between attempts,
//! without repeating a row.
//!
//! `accept` records the time span of each run that is read, and advances the start of the range. After
//! `end_attempt`, the next attempt skips the rows in those spans. `divide` splits a piece that needs too much
//! memory: first into eight time ranges, and, once the range is a minute or less, into four shards of rows.

use base::unit::MINUTE_NS;
use model::{RowColumns, RowShard, Run, RunRows, Signal, TimeRange};
use std::collections::HashMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_128;

/// Length of a time range that is not divided further.
const RANGE_MIN_NS: i64 = MINUTE_NS;
const RANGE_PARTS: u64 = 8;
const SHARD_PARTS: u64 = 4;
/// Maximum number of shards. It is capped because every shard scans all rows of its time range.
const SHARDS_MAX: u64 = 1024;

/// The first and last timestamp of each run, keyed by the hash of its stream's labels. A run contains all rows of its stream between these
/// times.
type RunTimes = HashMap<u128, Vec<(i64, i64)>>;

#[derive(Clone)]
pub struct Piece {
    /// Range of the rows that may be unread.
    pub range: TimeRange,
    pub shard: Option<RowShard>,
    /// The runs that earlier attempts have read.
    earlier: Arc<RunTimes>,
    /// The runs that the current attempt has read.
    current: RunTimes,
}

impl Piece {
    pub fn new(range: TimeRange) -> Self {
        Self { range, shard: None, earlier: Arc::default(), current: RunTimes::new() }
    }

    /// Records `run` as read, and returns it without the rows of earlier attempts.
    pub fn accept(&mut self, mut run: Run) -> Option<Run> {
        self.range.start_ns = run.bound_ns.clamp(self.range.start_ns, self.range.end_ns);
        let stream = xxh3_128(run.stream.labels.bytes());
        let first_ns = *run.rows.ts_ns().first()?;
        let last_ns = *run.rows.ts_ns().last()?;
        if let Some(earlier) = self.earlier.get(&stream) {
            let is_read =
                |ts_ns| earlier.iter().any(|(first_ns, last_ns)| (*first_ns..=*last_ns).contains(&ts_ns));
            if run.rows.ts_ns().iter().copied().any(is_read) {
                run.rows =
                    RunRows::Plain(RowColumns::from_rows(run.rows.rows().filter(|row| !is_read(row.ts_ns))));
            }
        }
        if run.rows.is_empty() {
            return None;
        }
        // A run that ends before the range cannot be read again, so it need not be recorded.
        if last_ns >= self.range.start_ns {
            self.current.entry(stream).or_default().push((first_ns, last_ns));
        }
        Some(run)
    }

    /// Ends an attempt, so that the next one leaves out its rows.
    pub fn end_attempt(&mut self) {
        let earlier = Arc::make_mut(&mut self.earlier);
        for (stream, times) in std::mem::take(&mut self.current) {
            earlier.entry(stream).or_default().extend(times);
        }
        earlier.retain(|_, times| {
            times.retain(|(_, last_ns)| *last_ns >= self.range.start_ns);
            !times.is_empty()
        });
    }

    /// Divides the piece into parts that need less memory, the last part first. Returns `None` if there are no such parts.
    pub fn divide(&self, signal: Signal) -> Option<Vec<Self>> {
        if let Some(ranges) = divide_range(self.range) {
            return Some(ranges.into_iter().map(|range| Self { range, ..self.clone() }).collect());
        }
        let RowShard { index, count, seed } =
            self.shard.unwrap_or_else(|| RowShard { index: 0, count: 1, seed: crate::random() });
        let part = |part| {
            let shard = RowShard { index: index + part * count, count: count * SHARD_PARTS, seed };
            Self { shard: Some(shard), ..self.clone() }
        };
        // Samples with equal times must stay together, because only one of them counts.
        (!signal.replaces_equal_times() && count < SHARDS_MAX).then(|| (0..SHARD_PARTS).map(part).collect())
    }
}

/// Divides `range` into equal parts, the last part first. Returns `None` for a short range.
pub fn divide_range(range: TimeRange) -> Option<Vec<TimeRange>> {
    let step_ns = range.length_ns() / RANGE_PARTS as i64;
    let border =
        |part| if part == RANGE_PARTS { range.end_ns } else { range.start_ns + part as i64 * step_ns };
    let parts = (0..RANGE_PARTS).rev().map(|part| TimeRange::new(border(part), border(part + 1)));
    (range.length_ns() > RANGE_MIN_NS).then(|| parts.collect())
}
