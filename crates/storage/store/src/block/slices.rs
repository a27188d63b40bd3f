//! Time slices of blocks of spans (`docs/internals/format/block.md`).
//!
//! The spans of a trace belong to many streams, but start at nearly the same time. So the rows of a block are
//! first divided by time, and only the rows of one slice are sorted by stream. A trace then lies in one page.
//!
//! `SlicePlanner` samples timestamps from each run, and weights each sample with the bytes that it
//! represents. `SlicePlanner::slices` walks through the samples in time order, and ends a slice as soon as it
//! has enough bytes.

use hashbrown::HashMap;
use model::{RunStats, TimeRange};

/// Bytes of rows in a slice, unless it has many streams. Half a page, so that a slice fits into one although its size is
/// estimated.
const SLICE_BYTES: u64 = page::PAGE_BYTES / 2;

/// Minimum number of rows in a slice for each stream that continues after it, and so gets one more run. A
/// query spends as much time on a run as on some dozens of rows.
const RUN_ROWS_MIN: u64 = 48;

/// Approximate bytes of rows that one sampled timestamp represents.
const SAMPLE_BYTES: u64 = 16 << 10;

/// Divides the time of some runs into slices with about equal bytes.
#[derive(Debug, Default)]
pub struct SlicePlanner {
    /// Sampled timestamps, each with the bytes of rows that it represents.
    samples: Vec<(i64, u64)>,
    /// First and last time of each stream.
    streams: HashMap<u64, (i64, i64)>,
    runs: u64,
    rows: u64,
    bytes: u64,
}

impl SlicePlanner {
    /// Adds a run whose rows have the times `ts_ns`, in any order. `stream` is any number that identifies its stream.
    pub fn add_rows(&mut self, stream: u64, run: &RunStats, ts_ns: &[i64]) {
        self.add(stream, run, |position| ts_ns.get(position.of(ts_ns.len() as u64) as usize).copied());
    }

    /// Adds a run whose rows are assumed to be evenly spread over its time.
    pub fn add_run(&mut self, stream: u64, run: &RunStats) {
        let length_ns = run.max_ns.abs_diff(run.min_ns);
        self.add(stream, run, |position| Some(run.min_ns.saturating_add_unsigned(position.of(length_ns))));
    }

    /// Samples `run` at evenly spaced positions. `time_at` returns the time at a given fraction of the run.
    fn add(&mut self, stream: u64, run: &RunStats, time_at: impl Fn(Fraction) -> Option<i64>) {
        const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
        let count = run.bytes.div_ceil(SAMPLE_BYTES).clamp(1, run.rows.max(1));
        // Each run is shifted differently, so that many small runs over the same range do not all give one time.
        let step = u64::MAX / count;
        let shift = self.runs.wrapping_mul(GOLDEN_RATIO) / count;
        let times = (0..count).filter_map(|at| time_at(Fraction((at * step).saturating_add(shift))));
        self.samples.extend(times.map(|ts_ns| (ts_ns, run.bytes / count)));
        let (first_ns, last_ns) = self.streams.entry(stream).or_insert((run.min_ns, run.max_ns));
        (*first_ns, *last_ns) = (run.min_ns.min(*first_ns), run.max_ns.max(*last_ns));
        self.runs += 1;
        self.rows = self.rows.saturating_add(run.rows);
        self.bytes = self.bytes.saturating_add(run.bytes);
    }

    /// Returns the slices. They ascend and cover all times without gaps, and each but the last has about `bytes_min` or more.
    pub fn slices(mut self, bytes_min: u64) -> Vec<TimeRange> {
        let (mut firsts_ns, mut lasts_ns): (Vec<i64>, Vec<i64>) = self.streams.into_values().unzip();
        firsts_ns.sort_unstable();
        lasts_ns.sort_unstable();
        let run_bytes = RUN_ROWS_MIN.saturating_mul(self.bytes / self.rows.max(1));
        // The minimum size of a slice that ends at `end_ns`. It grows with the number of streams that have
        // rows on both sides of that time, because the cut gives each of them another run.
        let bytes_to_end_at = |end_ns: i64| {
            let before = |times_ns: &[i64]| times_ns.partition_point(|ts_ns| *ts_ns < end_ns) as u64;
            let continued_streams = before(&firsts_ns).saturating_sub(before(&lasts_ns));
            continued_streams.saturating_mul(run_bytes).max(SLICE_BYTES).max(bytes_min)
        };
        self.samples.sort_unstable();
        let mut slices = Vec::new();
        let mut start_ns = i64::MIN;
        let mut bytes = 0u64;
        for (ts_ns, sample_bytes) in self.samples {
            if bytes >= bytes_to_end_at(ts_ns) && start_ns < ts_ns && ts_ns < i64::MAX {
                slices.push(TimeRange::new(start_ns, ts_ns));
                (start_ns, bytes) = (ts_ns, 0);
            }
            bytes = bytes.saturating_add(sample_bytes);
        }
        slices.push(TimeRange::new(start_ns, i64::MAX));
        slices
    }
}

/// A number from 0 up to 1, in units of 2^-64.
#[derive(Clone, Copy)]
struct Fraction(u64);

impl Fraction {
    fn of(self, whole: u64) -> u64 {
        ((u128::from(self.0) * u128::from(whole)) >> 64) as u64
    }
}

#[cfg(test)]
mod tests;
