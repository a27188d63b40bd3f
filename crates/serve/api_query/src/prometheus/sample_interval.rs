//! Measures the sample interval of the most sparsely sampled series that a selector matches.
//! `docs/internals/design/queries.md#the-rate-window` has the reasons.
//!
//! `probes` uses the index to pick a few short time ranges, in the runs with the longest mean interval.
//! `longest_interval_ns` reads the samples in each range and takes the largest per-series median. `measure`
//! stops as soon as the next probe is unlikely to find a longer interval.

use base::unit::{DAY_NS, MINUTE_NS, SECOND_NS};
use base::{ErrorKind, Result};
use futures_util::StreamExt as _;
use hashbrown::HashMap;
use model::sample::Sample;
use model::segment::Segment;
use model::{Projection, RunStats, Select, Selection, StreamStats, TimeRange};
use std::cmp::Reverse;

/// Longest interval that is reported. Longer pauses are gaps, as they are for instant selectors.
pub const SAMPLE_INTERVAL_MAX_NS: i64 = 5 * MINUTE_NS;

/// The index is read for at most this much time at the end of the range.
const LISTED_NS: i64 = 4 * DAY_NS;

/// Length of a probe, a part of the range whose samples are read. It holds three samples of the slowest series.
const PROBE_NS: i64 = 2 * SAMPLE_INTERVAL_MAX_NS + MINUTE_NS;

const PROBES_MAX: usize = 3;

/// Number of samples per series that are used to estimate its interval.
const SAMPLES_MAX: usize = 8;

/// Approximate memory of a series in a probe.
const SERIES_BYTES: u64 = 448;

/// Returns the interval in nanoseconds, rounded to whole seconds, or 0 if no series has two samples.
///
/// The index gives only the mean interval of each run, which gaps lengthen and exemplars shorten. It is
/// therefore used only to decide where to probe.
///
/// # Errors
/// Errors of the store and of the memory budget.
pub async fn measure(store: &dyn Select, mut selection: Selection) -> Result<i64> {
    let TimeRange { start_ns, end_ns } = selection.range;
    selection.range.start_ns = start_ns.max(end_ns.saturating_sub(LISTED_NS));
    let mut probes = match store.streams(selection.stream_query()).await {
        Ok(streams) => probes(&streams, selection.range),
        // The series list is too large, so probe only the end of the range. The query itself may still
        // succeed, because it reads long ranges in batches.
        Err(error) if error.kind() == ErrorKind::Limit => vec![Probe::ending_at(end_ns, 0)],
        Err(error) => return Err(error),
    }
    .into_iter();
    let mut interval_ns = 0;
    while let Some(probe) = probes.next().filter(|probe| probe.may_exceed(interval_ns)) {
        let part = Selection { range: probe.range, ..selection.clone() };
        interval_ns = interval_ns.max(longest_interval_ns(store, part).await?);
    }
    Ok((interval_ns.min(SAMPLE_INTERVAL_MAX_NS) + SECOND_NS / 2) / SECOND_NS * SECOND_NS)
}

struct Probe {
    range: TimeRange,
    /// Mean interval of the run for which the probe was chosen.
    mean_ns: i64,
}

impl Probe {
    fn ending_at(end_ns: i64, mean_ns: i64) -> Self {
        Self { range: TimeRange::new(end_ns.saturating_sub(PROBE_NS), end_ns), mean_ns }
    }

    /// Whether the probe is worth reading: nothing has been measured yet, or its mean interval exceeds
    /// `interval_ns` by more than a quarter.
    fn may_exceed(&self, interval_ns: i64) -> bool {
        interval_ns == 0 || self.mean_ns > interval_ns.saturating_add(interval_ns / 4)
    }
}

/// Chooses probes at the starts and ends of the runs with the longest mean interval, within `range`.
fn probes(streams: &[StreamStats], range: TimeRange) -> Vec<Probe> {
    let mean_ns = |run: &RunStats| {
        run.max_ns.saturating_sub(run.min_ns).checked_div(run.rows.saturating_sub(1) as i64).unwrap_or(0)
    };
    let candidates = |run: &RunStats| {
        let last_end_ns = run.max_ns.saturating_add(1).min(range.end_ns);
        let first_end_ns = run.min_ns.max(range.start_ns).saturating_add(PROBE_NS).min(last_end_ns);
        [last_end_ns, first_end_ns].map(|end_ns| Probe::ending_at(end_ns, mean_ns(run)))
    };
    let mut chosen: Vec<Probe> = Vec::new();
    while chosen.len() < PROBES_MAX {
        let is_new = |probe: &Probe| {
            let distance_ns =
                |other: &Probe| other.range.end_ns.saturating_sub(probe.range.end_ns).saturating_abs();
            chosen.iter().all(|other| distance_ns(other) > PROBE_NS / 2)
        };
        let all = streams.iter().flat_map(|stream| &stream.runs).flat_map(candidates);
        let Some(probe) = all.filter(is_new).max_by_key(|probe| (probe.mean_ns, probe.range.end_ns)) else {
            break;
        };
        chosen.push(probe);
    }
    chosen
}

struct StoredSample {
    ts_ns: i64,
    /// Spacing of the samples that were removed before this one, which queries reconstruct.
    spacing_ns: Option<i64>,
}

/// Returns the largest median sample interval among the series. Using the median discounts outliers, such as
/// a missed scrape or the final export of a program that exits.
async fn longest_interval_ns(store: &dyn Select, selection: Selection) -> Result<i64> {
    let mut lease = selection.budget.lease(0)?;
    let mut runs =
        store.select(Selection { projection: Projection { body: true, metadata: true }, ..selection });
    let mut newest = HashMap::<u64, Vec<StoredSample>>::new();
    while let Some(run) = runs.next().await.transpose()? {
        let samples = newest.entry(run.stream.fingerprint).or_default();
        let rows = run
            .rows
            .rows()
            .rev()
            .filter(|row| !matches!(Sample::decode(row.body), Some(Sample::Exemplar(_))));
        samples.extend(rows.take(SAMPLES_MAX).map(|row| StoredSample {
            ts_ns: row.ts_ns,
            spacing_ns: Segment::of_row(&row).map(|segment| segment.spacing_ns()),
        }));
        samples.sort_unstable_by_key(|sample| Reverse(sample.ts_ns));
        samples.dedup_by_key(|sample| sample.ts_ns);
        samples.truncate(SAMPLES_MAX);
        lease.resize(newest.len() as u64 * SERIES_BYTES)?;
    }
    let median_ns = |samples: &Vec<StoredSample>| {
        let interval_before = |(at, sample): (usize, &StoredSample)| {
            sample.spacing_ns.or_else(|| Some(sample.ts_ns - samples.get(at + 1)?.ts_ns))
        };
        let mut intervals_ns: Vec<i64> = samples.iter().enumerate().filter_map(interval_before).collect();
        intervals_ns.sort_unstable();
        intervals_ns.get(intervals_ns.len() / 2).copied()
    };
    Ok(newest.values().filter_map(median_ns).max().unwrap_or(0))
}

#[cfg(test)]
mod tests;
