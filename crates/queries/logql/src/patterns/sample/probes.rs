//! Chooses from the index which stored runs to read.
//!
//! Blocks are sorted by stream, so reading even one instant of all streams would cost a page per stream. A
//! *probe* therefore reads one run of one stream, which lies in one page.
//!
//! `numbered_runs` sorts all runs by time slice and then by stream, and numbers their rows consecutively.
//! `Probes::choose` divides each slice's row numbers into equal ranges, one per probe. A probe picks one row
//! of its range and reads the run that contains it. For example, if a probe represents rows 0 to 9,000 and
//! its run has 300 rows, each line that it reads stands for 30.

use super::Slices;
use crate::volume::overlap;
use base::{Lease, Result};
use model::{MatchOp, Matcher, Selection, StreamStats, TimeRange};
use std::collections::BTreeSet;
use std::ops::Range;

/// Maximum number of bytes that a probe plans to read. A run in a block is smaller. Larger runs, and runs that overlap others, are read
/// only in part.
pub const PROBE_BYTES: u64 = 4 << 20;

/// Fractional part of the golden ratio. Its multiples spread evenly, so the probes of successive slices meet different streams.
const SLICE_SHIFT: f64 = 0.618_033_988_75;

/// The probes of a sample, and the runs that they stand for.
pub struct Probes {
    pub list: Vec<Probe>,
    /// Runs, sorted by the time slice that contains their midpoint, then by stream, then by time.
    runs: Vec<NumberedRun>,
    _lease: Lease,
}

/// A read of one stream in a short time range.
pub struct Probe {
    /// Position of the selection that has the stream.
    pub selection: usize,
    /// Number of rows that the index has for the stream in the time range.
    pub indexed_rows: f64,
    /// Matchers that no other stream of the selection matches.
    matchers: Vec<Matcher>,
    range: TimeRange,
    /// Position of the run in [`Probes::runs`].
    run: usize,
    /// Numbers of the rows that the probe stands for.
    rows: Range<f64>,
}

/// The part of a stored run that lies in the time range of the sample.
struct NumberedRun {
    selection: usize,
    /// Position among the streams of the selection.
    stream: usize,
    range: TimeRange,
    /// Its range in the consecutive numbering of rows. The bounds can be fractional, because the row count of
    /// a clipped run is an estimate.
    rows: Range<f64>,
}

impl NumberedRun {
    fn middle_ns(&self) -> i64 {
        self.range.start_ns.midpoint(self.range.end_ns)
    }

    /// Time of the row with `number` if the rows are spread evenly.
    fn time_ns(&self, number: f64) -> i64 {
        let fraction = (number - self.rows.start) / (self.rows.end - self.rows.start);
        let elapsed_ns = (fraction * self.range.length_ns() as f64) as i64;
        self.range.start_ns.saturating_add(elapsed_ns).min(self.range.end_ns - 1)
    }
}

impl Probes {
    /// Chooses at most `count` probes among the `streams` of each selection. Each non-empty time slice gets one probe, and the rest are
    /// distributed in proportion to row counts. `lease` covers the memory of `streams`.
    pub fn choose(
        streams: &[Vec<StreamStats>],
        slices: Slices,
        count: usize,
        mut lease: Lease,
    ) -> Result<Self> {
        let run_count: usize = streams.iter().flatten().map(|stats| stats.runs.len()).sum();
        let run_bytes = (run_count * size_of::<NumberedRun>()) as u64;
        lease.grow(run_bytes)?;
        let runs = numbered_runs(streams, slices, run_count);
        let is_same_slice = |a: &NumberedRun, b: &NumberedRun| {
            slices.position(a.middle_ns()) == slices.position(b.middle_ns())
        };
        let rows_of = |runs: &[NumberedRun]| Some(runs.first()?.rows.start..runs.last()?.rows.end);
        let slice_rows: Vec<Range<f64>> = runs.chunk_by(is_same_slice).filter_map(rows_of).collect();
        let shared_per_row =
            count.saturating_sub(slice_rows.len()) as f64 / runs.last().map_or(1.0, |run| run.rows.end);
        let mut list: Vec<Probe> = Vec::new();
        for (slice, rows) in slice_rows.into_iter().enumerate() {
            let offset = (0.5 + slice as f64 * SLICE_SHIFT).fract();
            // One probe, plus the slice's share of the rest. Rounding the cumulative shares keeps the total
            // within `count`.
            let own = 1 + (rows.end * shared_per_row) as usize - (rows.start * shared_per_row) as usize;
            for at in 0..own {
                let border = |at: usize| point(&rows, at as f64 / own as f64);
                let probe = Probe::new(streams, &runs, border(at)..border(at + 1), offset)?;
                // Consecutive probes that would read the same lines are merged.
                match list.last_mut() {
                    Some(last) if (last.run, last.range) == (probe.run, probe.range) => {
                        last.rows.end = probe.rows.end;
                    }
                    _ => list.push(probe),
                }
            }
        }
        lease.resize(run_bytes)?;
        Ok(Self { list, runs, _lease: lease })
    }

    /// Returns the time at which a line of `probe` is counted. The lines are spread over all runs that the
    /// probe represents, each according to its `fraction`, so that counts over time follow the index and have
    /// no peak at each probe. A line that falls into a run that the probe read in full keeps its own
    /// timestamp `ts_ns`.
    pub fn represented_time_ns(&self, probe: &Probe, ts_ns: i64, fraction: f64) -> i64 {
        let number = point(&probe.rows, fraction);
        let at = position_of(&self.runs, number);
        let is_read = at == probe.run && self.runs[at].range == probe.range;
        if is_read { ts_ns } else { self.runs[at].time_ns(number) }
    }
}

impl Probe {
    /// Creates a probe that represents the range `rows` within the rows of `runs`. It reads at the fraction `offset` of that
    /// range.
    fn new(
        streams: &[Vec<StreamStats>],
        runs: &[NumberedRun],
        rows: Range<f64>,
        offset: f64,
    ) -> Result<Self> {
        let number = point(&rows, offset);
        let at = position_of(runs, number);
        let run = &runs[at];
        let streams = &streams[runs[at].selection];
        let stats = &streams[run.stream];
        let bytes: f64 = stats.runs.iter().map(|other| other.bytes as f64 * overlap(other, run.range)).sum();
        let range = part_around(run.range, run.time_ns(number), PROBE_BYTES as f64 / bytes);
        let indexed_rows = stats.runs.iter().map(|other| other.rows as f64 * overlap(other, range)).sum();
        let matchers = matchers_of(stats, streams)?;
        Ok(Self { selection: run.selection, indexed_rows, matchers, range, run: at, rows })
    }

    /// Number of rows in the index that the probe stands for.
    pub fn represented_rows(&self) -> f64 {
        self.rows.end - self.rows.start
    }

    /// Restricts the probe's `selection` to the lines that it reads.
    pub fn narrow(&self, selection: &Selection) -> Selection {
        let matchers = [&selection.matchers[..], &self.matchers[..]].concat();
        Selection { matchers, range: self.range, ..selection.clone() }
    }
}

/// Clips the runs of all `streams` to the sample's time range, sorts them, and numbers their rows
/// consecutively from 0.
fn numbered_runs(streams: &[Vec<StreamStats>], slices: Slices, run_count: usize) -> Vec<NumberedRun> {
    let range = slices.range;
    let mut runs = Vec::with_capacity(run_count);
    for (selection, streams) in streams.iter().enumerate() {
        for (stream, stats) in streams.iter().enumerate() {
            runs.extend(stats.runs.iter().map(|run| NumberedRun {
                selection,
                stream,
                range: TimeRange::new(
                    run.min_ns.max(range.start_ns),
                    run.max_ns.saturating_add(1).min(range.end_ns),
                ),
                rows: 0.0..run.rows as f64 * overlap(run, range),
            }));
        }
    }
    runs.retain(|run| !run.rows.is_empty());
    let labels = |run: &NumberedRun| &streams[run.selection][run.stream].stream.labels;
    runs.sort_unstable_by_key(|run| {
        (slices.position(run.middle_ns()), run.selection, labels(run), run.middle_ns())
    });
    let mut next = 0.0;
    for run in &mut runs {
        run.rows = next..next + run.rows.end;
        next = run.rows.end;
    }
    runs
}

/// Position of the run that has the row with `number`. There is at least one run.
fn position_of(runs: &[NumberedRun], number: f64) -> usize {
    runs.partition_point(|run| run.rows.end <= number).min(runs.len() - 1)
}

/// Returns the subrange around `ts_ns` whose length is `fraction` of `range`, or the whole range if `fraction` is at least 1.
fn part_around(range: TimeRange, ts_ns: i64, fraction: f64) -> TimeRange {
    if fraction >= 1.0 {
        return range;
    }
    let length_ns = ((range.length_ns() as f64 * fraction) as i64).max(1);
    let start_ns = ts_ns.saturating_sub(length_ns / 2).min(range.end_ns - length_ns).max(range.start_ns);
    TimeRange::new(start_ns, start_ns.saturating_add(length_ns).min(range.end_ns))
}

/// Returns matchers that select only the stream `own`. They require its labels. If another stream in
/// `streams` has the same labels and more, the additional labels are required to be empty.
fn matchers_of(own: &StreamStats, streams: &[StreamStats]) -> Result<Vec<Matcher>> {
    let own = &own.stream.labels;
    let all = streams.iter().map(|stats| &stats.stream.labels);
    let longer = all.filter(|labels| labels.bytes().len() > own.bytes().len());
    let supersets = longer.filter(|labels| own.iter().all(|(name, value)| labels.get(name) == Some(value)));
    let names: BTreeSet<&str> =
        supersets.chain([own]).flat_map(|labels| labels.iter().map(|(name, _)| name)).collect();
    names
        .into_iter()
        .map(|name| Matcher::new(name, MatchOp::Equal, own.get(name).unwrap_or_default()))
        .collect()
}

fn point(range: &Range<f64>, fraction: f64) -> f64 {
    range.start + fraction * (range.end - range.start)
}
