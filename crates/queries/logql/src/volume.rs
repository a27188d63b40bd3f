//! Statistics of streams for `index/stats` and `index/volume`, from the statistics of their stored runs.
//!
//! A run that overlaps a time range only in part counts in proportion to the overlap, as if its rows were spread evenly. [`Recount`]
//! replaces such runs by exact counts where that is cheap.

mod recount;

pub use recount::{Exactness, Recount};

use base::pool::check_cancelled;
use base::{Lease, Result};
use hashbrown::HashMap;
use model::{Labels, RunStats, StreamStats, TimeRange};
use std::cmp::Reverse;

/// Approximate bytes of a group besides its labels and sums: map entry and allocations.
const GROUP_BYTES: usize = 128;

/// Estimated size of streams in a time range.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IndexStats {
    /// Number of streams.
    pub streams: u64,
    /// Number of stored runs.
    pub runs: u64,
    /// Number of rows.
    pub rows: u64,
    /// Bytes of text and structured metadata.
    pub bytes: u64,
}

/// Estimates the size of `streams` in `range`.
pub fn index_stats(streams: &[StreamStats], range: TimeRange) -> IndexStats {
    let mut stats = IndexStats::default();
    let mut rows = 0.0;
    let mut bytes = 0.0;
    for stream in streams {
        let overlapping: Vec<_> =
            stream.runs.iter().filter(|run| range.overlaps(run.min_ns, run.max_ns)).collect();
        stats.streams += u64::from(!overlapping.is_empty());
        stats.runs += overlapping.len() as u64;
        for run in overlapping {
            rows += run.rows as f64 * overlap(run, range);
            bytes += run.bytes as f64 * overlap(run, range);
        }
    }
    IndexStats { rows: rows.round() as u64, bytes: bytes.round() as u64, ..stats }
}

/// Fraction of a run's time that lies in `range`, from 0 to 1.
pub(crate) fn overlap(run: &RunStats, range: TimeRange) -> f64 {
    if !range.overlaps(run.min_ns, run.max_ns) {
        return 0.0;
    }
    let from_ns = run.min_ns.max(range.start_ns);
    let to_ns = run.max_ns.min(range.end_ns);
    let length_ns = run.max_ns.saturating_sub(run.min_ns);
    if length_ns == 0 { 1.0 } else { to_ns.saturating_sub(from_ns) as f64 / length_ns as f64 }
}

/// Grouping of volumes.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupBy {
    /// One group for each stream.
    Stream,
    /// One group for each combination of values of these labels.
    Series(Vec<String>),
    /// One group for each of these label names, or for every label name if the list is empty.
    Names(Vec<String>),
}

/// Volume of one group.
#[derive(Clone, Debug, PartialEq)]
pub struct Volume {
    /// Labels of the group. With [`GroupBy::Names`] this is one label without a value.
    pub labels: Labels,
    /// Pairs of a time range's index and the group's bytes in that range, in ascending order. Ranges without
    /// rows are omitted.
    pub bytes: Vec<(usize, f64)>,
}

impl Volume {
    /// Bytes in all time ranges.
    pub fn total(&self) -> f64 {
        self.bytes.iter().map(|(_, bytes)| bytes).sum()
    }
}

/// Sums the bytes of `streams` by group, for each of `ranges`, which must not overlap. Groups are ordered by
/// size, the largest first, and then by labels. `lease` grows with them.
///
/// # Errors
/// The errors of [`Lease::grow`], and [`base::ErrorKind::Cancelled`].
pub fn volumes(
    streams: &[StreamStats],
    ranges: &[TimeRange],
    group_by: &GroupBy,
    lease: &mut Lease,
) -> Result<Vec<Volume>> {
    let mut groups: HashMap<Labels, Vec<Option<f64>>> = HashMap::new();
    for stream in streams {
        check_cancelled()?;
        let stream_bytes = bytes_by_range(stream, ranges);
        for labels in group_by.groups_of(&stream.stream.labels) {
            if !groups.contains_key(&labels) {
                let sums_bytes = ranges.len() * size_of::<Option<f64>>();
                lease.grow((GROUP_BYTES + labels.bytes().len() + sums_bytes) as u64)?;
            }
            let sums = groups.entry(labels).or_insert_with(|| vec![None; ranges.len()]);
            for (sum, bytes) in sums.iter_mut().zip(&stream_bytes) {
                *sum = sum.map_or(*bytes, |sum| Some(sum + bytes.unwrap_or(0.0)));
            }
        }
    }
    let mut volumes: Vec<Volume> = groups
        .into_iter()
        .map(|(labels, sums)| {
            let bytes = sums.into_iter().enumerate().filter_map(|(at, sum)| Some((at, sum?))).collect();
            Volume { labels, bytes }
        })
        .filter(|volume: &Volume| !volume.bytes.is_empty())
        .collect();
    volumes.sort_by_cached_key(|volume| (Reverse(volume.total().round() as u64), volume.labels.clone()));
    Ok(volumes)
}

/// Bytes of a stream in each range; `None` where it has no run.
fn bytes_by_range(stream: &StreamStats, ranges: &[TimeRange]) -> Vec<Option<f64>> {
    let bytes_in = |range: &TimeRange| {
        let overlapping = stream.runs.iter().filter(|run| range.overlaps(run.min_ns, run.max_ns));
        overlapping.map(|run| run.bytes as f64 * overlap(run, *range)).reduce(|a, b| a + b)
    };
    ranges.iter().map(bytes_in).collect()
}

impl GroupBy {
    /// Labels of the groups to which a stream belongs.
    fn groups_of(&self, labels: &Labels) -> Vec<Labels> {
        let contains = |names: &[String], name: &str| names.iter().any(|n| n == name);
        match self {
            Self::Stream => vec![labels.clone()],
            Self::Series(names) => {
                let pairs: Vec<_> = labels.iter().filter(|(name, _)| contains(names, name)).collect();
                if pairs.is_empty() { Vec::new() } else { vec![Labels::from_pairs(pairs)] }
            }
            Self::Names(names) => labels
                .iter()
                .filter(|(name, _)| names.is_empty() || contains(names, name))
                .map(|(name, _)| Labels::from_pairs([(name, "")]))
                .collect(),
        }
    }
}

/// Splits `range` at multiples of `step_ns`.
pub fn aligned_ranges(range: TimeRange, step_ns: i64) -> Vec<TimeRange> {
    let mut ranges = Vec::new();
    let mut start_ns = range.start_ns;
    while start_ns < range.end_ns {
        let next_ns = start_ns.saturating_sub(start_ns.rem_euclid(step_ns)).saturating_add(step_ns);
        let end_ns = next_ns.min(range.end_ns);
        ranges.push(TimeRange::new(start_ns, end_ns));
        start_ns = end_ns;
    }
    ranges
}

#[cfg(test)]
mod tests;
