//! A weighted sample of stored lines, at a cost that does not grow with their number.
//!
//! `sample` first estimates from the index how many bytes the selections cover. If that is little, `read_all`
//! reads every line. Otherwise `read_probes` reads only some stored runs ([`probes`]), and scales each line's
//! weight by the number of rows that its probe represents. Either way, a [`Reservoir`] keeps a bounded number
//! of the lines.

mod probes;
mod reservoir;

use crate::volume::index_stats;
use base::{ByteBudget, Lease, Pool, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{Run, Select, Selection, Stream, StreamStats, TimeRange};
use parking_lot::Mutex;
use probes::{PROBE_BYTES, Probes};
use reservoir::Reservoir;
use std::borrow::Cow;
use std::sync::Arc;

/// All lines are read if they total at most this many bytes per allowed probe, because probing would decode about as many pages.
const COMPLETE_BYTES_PER_PROBE: u64 = 512 << 10;
/// Number of bytes after which a probe stops reading. It is reached only if the lines are much denser than
/// the index suggests.
const PROBE_BYTES_MAX: u64 = 4 * PROBE_BYTES;
/// Minimum and maximum number of concurrent probes. On an object store, each probe waits for a round trip.
const PARALLEL_PROBES: (u64, u64) = (4, 16);
/// Query memory required per concurrent probe, which is several times the size of the probe's pages.
const PROBE_MEMORY_BYTES: u64 = 32 << 20;
/// Maximum number of runs per job on the compute pool.
const JOB_RUNS: usize = 8;
/// Probes for each slice of time, on average.
const SLICE_PROBES: usize = 4;

/// Bounds of a sample.
#[derive(Clone, Copy, Debug)]
pub struct SampleSize {
    /// Maximum number of lines to keep. It must be at least 16 per probe.
    pub lines: usize,
    /// Maximum number of stored runs to read when sampling. Each run costs about one page read.
    pub probes: usize,
}

/// A sampled line, which represents `weight` stored lines.
#[derive(Clone, Debug)]
pub struct SampledLine {
    /// Stream of the line.
    pub stream: Arc<Stream>,
    /// Timestamp at which the line is counted, in Unix nanoseconds: its own, or that of a line that it represents.
    pub ts_ns: i64,
    /// Detected level; empty if unknown.
    pub level: Cow<'static, str>,
    /// The line's text, truncated to [`super::LINE_BYTES_MAX`] + 1 bytes.
    pub text: Vec<u8>,
    /// Bytes of the whole text and of the metadata.
    pub bytes: u64,
    /// Number of stored lines that the line stands for.
    pub weight: f64,
}

/// A weighted sample that represents all lines of the given selections.
#[derive(Debug)]
pub struct Sample {
    /// The lines, oldest first.
    pub lines: Vec<SampledLine>,
    /// Whether the sample contains every line, each with its own timestamp and a weight of 1.
    pub is_complete: bool,
    /// Lease on the memory of the lines.
    pub memory: Lease,
}

/// Equal parts of a time range. Each gets its share of a sample, so that a burst does not hide the lines of other times.
#[derive(Clone, Copy)]
struct Slices {
    range: TimeRange,
    count: usize,
}

impl Slices {
    fn position(self, ts_ns: i64) -> usize {
        let length_ns = self.range.length_ns() / self.count as i64 + 1;
        (ts_ns.saturating_sub(self.range.start_ns) / length_ns) as usize
    }
}

/// Samples the lines of `selections`. Each selection must have the time range `range`, have no predicates,
/// and request complete rows. The same stored runs always give the same sample.
///
/// # Errors
/// Errors of the store; [`base::ErrorKind::Limit`] if the list of streams or the sample does not fit into `memory`.
pub async fn sample(
    (store, pool, memory): (&dyn Select, &Pool, &ByteBudget),
    selections: Vec<Selection>,
    range: TimeRange,
    size: SampleSize,
) -> Result<Sample> {
    let mut streams = Vec::new();
    let mut lease = memory.lease(0)?;
    for selection in &selections {
        let own = store.streams(selection.stream_query()).await?;
        lease.grow(own.iter().map(StreamStats::held_bytes).sum())?;
        streams.push(own);
    }
    let slices = Slices { range, count: (size.probes / SLICE_PROBES).max(1) };
    let choose = move || {
        let bytes: u64 = streams.iter().map(|own| index_stats(own, range).bytes).sum();
        let is_large = bytes > size.probes as u64 * COMPLETE_BYTES_PER_PROBE;
        is_large.then(|| Probes::choose(&streams, slices, size.probes, lease)).transpose()
    };
    let reservoir = Arc::new(Mutex::new(Reservoir::new(size.lines, memory)?));
    let reader = Reader { store, pool, reservoir };
    match pool.run(choose).await?? {
        None => reader.read_all(selections, slices).await,
        Some(probes) => reader.read_probes(&selections, probes).await,
    }
}

/// Moves lines from the store to a reservoir.
struct Reader<'a> {
    store: &'a dyn Select,
    pool: &'a Pool,
    reservoir: Arc<Mutex<Reservoir>>,
}

/// Rows and bytes read from a selection.
#[derive(Clone, Copy, Default)]
struct Amount {
    rows: u64,
    bytes: u64,
}

impl Reader<'_> {
    async fn read_all(self, selections: Vec<Selection>, slices: Slices) -> Result<Sample> {
        for selection in selections {
            self.read(selection, u64::MAX, move |ts_ns| slices.position(ts_ns)).await?;
        }
        let reservoir = self.reservoir;
        self.pool.run(move || reservoir.lock().take(|_, _, _| ())).await?
    }

    async fn read_probes(self, selections: &[Selection], probes: Probes) -> Result<Sample> {
        self.reservoir.lock().expect_parts(probes.list.len());
        let mut reads = Vec::new();
        for (at, probe) in probes.list.iter().enumerate() {
            reads.push(self.read(probe.narrow(&selections[probe.selection]), PROBE_BYTES_MAX, move |_| at));
        }
        let memory_bytes = selections.first().map_or(0, |selection| selection.budget.limit_bytes());
        let parallel = (memory_bytes / PROBE_MEMORY_BYTES).clamp(PARALLEL_PROBES.0, PARALLEL_PROBES.1);
        let amounts: Vec<Amount> =
            futures_util::stream::iter(reads).buffered(parallel as usize).try_collect().await?;
        let scale = move |at: usize, fraction: f64, line: &mut SampledLine| {
            let probe = &probes.list[at];
            let Amount { rows, bytes } = amounts[at];
            // The index also counts deleted lines and duplicates. Dividing by the index's row count, and not
            // by the number of lines that were read, leaves them out of the estimate. A probe that stopped
            // early has to use the number of lines read.
            let covered_rows = if bytes > PROBE_BYTES_MAX { rows as f64 } else { probe.indexed_rows };
            line.weight *= probe.represented_rows() / covered_rows.max(1.0);
            line.ts_ns = probes.represented_time_ns(probe, line.ts_ns, fraction);
        };
        let reservoir = self.reservoir;
        let sample = self.pool.run(move || reservoir.lock().take(scale)).await??;
        Ok(Sample { is_complete: false, ..sample })
    }

    /// Feeds `selection` to the reservoir, and stops once more than `bytes_max` bytes have been read.
    /// `part_at` maps a line's timestamp to its part of the sample: a time slice or a probe.
    async fn read(
        &self,
        selection: Selection,
        bytes_max: u64,
        part_at: impl Fn(i64) -> usize + Copy + Send + 'static,
    ) -> Result<Amount> {
        let budget = selection.budget.clone();
        let mut amount = Amount::default();
        let mut jobs = self.store.select(selection).ready_chunks(JOB_RUNS);
        while amount.bytes <= bytes_max
            && let Some(runs) = jobs.next().await
        {
            let runs: Vec<Run> = runs.into_iter().collect::<Result<_>>()?;
            let _lease = budget.lease(runs.iter().map(|run| run.rows.held_bytes()).sum())?;
            for rows in runs.iter().map(|run| run.rows.as_ref()) {
                amount.rows += rows.len() as u64;
                amount.bytes += rows.body_bytes(0..rows.len());
            }
            let reservoir = self.reservoir.clone();
            self.pool
                .run(move || runs.iter().try_for_each(|run| reservoir.lock().add(run, part_at)))
                .await??;
        }
        Ok(amount)
    }
}

#[cfg(test)]
mod tests;
