//! Drops the samples of a series on which no value of the query depends.
//!
//! Time is cut into *panes* at every window start and end, so a window consists of whole panes. Panes outside
//! all windows are dropped. In the other panes, only the samples that the functions need are kept (see
//! [`Need`]), and an [`OmittedSamples`] summarises the samples between two kept ones. The functions then give
//! the same values from a few samples per step as from all samples. Pruned samples can be concatenated and
//! pruned again, so a one-month window takes no more memory than a one-day window.
//!
//! A *break* is a position at which a sample must be kept together with its predecessor, such as a counter
//! reset. For example, if a pane holds the counter values 1, 2, 3, 4, 0, 1, 2, 3, 4, `Need::Resets` keeps the
//! first and the last sample, and the 4 and the 0 around the reset.

use super::sample::OmittedSamples;
use super::sample::histogram::Histogram;
use crate::plan::{Need, Windows};
use model::day_border;
use model::sample::is_stale;
use query_shared::eval::kahan::KahanSum;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

/// Pruning saves memory if a pane has at least this many samples on average. A pane keeps about 60 bytes.
const PANE_SAMPLES_MIN: u64 = 12;
/// A scan is pruned only if it has at most this many windows, so that the pane list stays small.
const WINDOWS_MAX: u64 = 1 << 17;
/// Floats of at least this magnitude are never omitted, so that the sum of omitted floats cannot overflow.
const OMITTED_FLOAT_MAX: f64 = 1e290;

/// Rules by which the series of one scan are pruned.
#[derive(Debug)]
pub(super) struct Pruning {
    windows: Vec<Windows>,
    /// All panes in time order, without gaps. They are computed lazily because most queries never need them.
    panes: OnceLock<Vec<Pane>>,
}

#[derive(Clone, Copy, Debug)]
struct Pane {
    /// Last nanosecond of the pane. The pane begins just after the previous one ends.
    end_ns: i64,
    is_in_window: bool,
}

/// Result of pruning some samples.
#[derive(Debug, Default, PartialEq)]
pub(super) struct PrunedSamples {
    /// Positions of the samples that stay, ascending.
    pub kept: Vec<usize>,
    /// See [`Samples::omitted`](super::sample::Samples::omitted).
    pub omitted: Vec<(i64, OmittedSamples)>,
}

impl Pruning {
    /// Creates the rules for samples that are read only through `windows`. Returns `None` if the windows need nearly all samples.
    pub fn new(windows: Vec<Windows>) -> Option<Self> {
        let has_wide_gaps = |one: &Windows| one.steps.count() > 1 && one.range_ns <= one.steps.step_ns / 2;
        let needs_most = windows.iter().any(|one| one.need == Need::All && !has_wide_gaps(one));
        let count: u64 = windows.iter().map(|one| u64::from(one.steps.count())).sum();
        (!needs_most && count <= WINDOWS_MAX).then(|| Self { windows, panes: OnceLock::new() })
    }

    /// Whether pruning is likely to save memory for `count` samples between `first_ns` and `last_ns`.
    pub fn is_worthwhile(&self, count: usize, (first_ns, last_ns): (i64, i64)) -> bool {
        // Estimates the number of panes. Each window adds two edges.
        let panes = |one: &Windows| {
            let steps = last_ns.abs_diff(first_ns) / one.steps.step_ns.unsigned_abs();
            2 * steps.saturating_add(1).min(u64::from(one.steps.count()))
        };
        count as u64 >= 2 * PANE_SAMPLES_MIN
            && count as u64 >= PANE_SAMPLES_MIN * self.windows.iter().map(panes).sum::<u64>()
    }

    /// Prunes floats that are in time order. `omitted` describes the samples that earlier pruning removed between them. Returns `None` if
    /// two floats have the same timestamp.
    pub fn floats(
        &self,
        ts_ns: &[i64],
        values: &[f64],
        omitted: &[(i64, OmittedSamples)],
    ) -> Option<PrunedSamples> {
        let mut breaks = day_cuts(ts_ns)?;
        let panes = self.positions_of_panes(ts_ns);
        let mut kept = Vec::with_capacity(2 * panes.len());
        if self.needs_only(Need::Newest) {
            kept.extend(panes.iter().map(|pane| pane.end - 1));
            return Some(PrunedSamples { kept, omitted: Vec::new() });
        }
        if !self.needs(Need::All) {
            self.add_float_breaks(values, &mut breaks);
            self.add_ends_and_breaks(&panes, &breaks, &mut kept);
        }
        if self.needs(Need::Extremes) {
            kept.extend(panes.iter().flat_map(|pane| extremes(values, pane.clone())).flatten());
        }
        let sum = |positions: Range<usize>| {
            if self.needs(Need::Sum) {
                values[positions].iter().copied().collect()
            } else {
                KahanSum::default()
            }
        };
        Some(self.finish(kept, &panes, (ts_ns, omitted), self.needs(Need::All), sum))
    }

    /// Prunes histograms in time order, with at most one at each time. See [`Pruning::floats`].
    pub fn histograms(
        &self,
        samples: &[(i64, Arc<Histogram>)],
        omitted: &[(i64, OmittedSamples)],
    ) -> Option<PrunedSamples> {
        let ts_ns: Vec<i64> = samples.iter().map(|sample| sample.0).collect();
        let mut breaks = day_cuts(&ts_ns)?;
        breaks.extend((1..samples.len()).filter(|at| !continues(&samples[at - 1].1, &samples[*at].1)));
        let panes = self.positions_of_panes(&ts_ns);
        let mut kept = Vec::new();
        // Breaks outside the windows stay, too, because reset hints are derived from neighbouring samples.
        self.add_ends_and_breaks(&panes, &breaks, &mut kept);
        let keeps_panes = [Need::All, Need::Sum, Need::Changes].into_iter().any(|need| self.needs(need));
        Some(self.finish(kept, &panes, (&ts_ns, omitted), keeps_panes, |_| KahanSum::default()))
    }

    /// Returns the panes that lie in a window and overlap `start_ns` to `end_ns`, each as its exclusive start and inclusive end.
    pub fn panes_in_windows(&self, start_ns: i64, end_ns: i64) -> impl Iterator<Item = (i64, i64)> {
        let panes = self.panes.get_or_init(|| panes_of(&self.windows));
        let first = panes.partition_point(|pane| pane.end_ns <= start_ns).saturating_sub(1);
        let pairs = panes[first..].windows(2).take_while(move |pair| pair[0].end_ns < end_ns);
        pairs.filter(|pair| pair[1].is_in_window).map(|pair| (pair[0].end_ns, pair[1].end_ns))
    }

    /// Whether a window has this need.
    pub fn needs(&self, need: Need) -> bool {
        self.windows.iter().any(|windows| windows.need == need)
    }

    fn needs_only(&self, need: Need) -> bool {
        self.windows.iter().all(|windows| windows.need == need)
    }

    /// Returns the range of sample positions for each pane that has samples and lies in a window.
    fn positions_of_panes(&self, ts_ns: &[i64]) -> Vec<Range<usize>> {
        let mut panes = self.panes.get_or_init(|| panes_of(&self.windows)).as_slice();
        let mut positions = Vec::new();
        let mut start = 0;
        while let Some(first_ns) = ts_ns.get(start) {
            panes = &panes[leading_count(panes, |pane| pane.end_ns < *first_ns)..];
            let Some(pane) = panes.first() else { break };
            let end = start + leading_count(&ts_ns[start..], |ts_ns| *ts_ns <= pane.end_ns);
            if pane.is_in_window {
                positions.push(start..end);
            }
            start = end;
        }
        positions
    }

    /// Adds the index of each float that must be kept together with its predecessor. This includes staleness markers, so that the first and
    /// last real values are kept too.
    fn add_float_breaks(&self, values: &[f64], breaks: &mut Vec<usize>) {
        let has_resets = self.needs(Need::Resets);
        let has_changes = self.needs(Need::Changes);
        let is_ordinary = |value: f64| value.abs() < OMITTED_FLOAT_MAX;
        if has_resets && !has_changes && !self.needs(Need::Sum) {
            return add_breaks(values, |before, value| value >= before, breaks);
        }
        let continues = |before: f64, value: f64| {
            let follows = (!has_resets | (value >= before)) & (!has_changes | (value == before));
            follows & is_ordinary(before) & is_ordinary(value)
        };
        add_breaks(values, continues, breaks);
    }

    /// Adds the positions of the samples at both ends of each pane, and on both sides of each break.
    fn add_ends_and_breaks(&self, panes: &[Range<usize>], breaks: &[usize], kept: &mut Vec<usize>) {
        let before_count = if self.needs(Need::LastTwo) { 2 } else { 1 };
        for pane in panes {
            kept.push(pane.start);
            kept.extend(pane.end.saturating_sub(before_count).max(pane.start)..pane.end);
        }
        kept.extend(breaks.iter().flat_map(|at| at.saturating_sub(before_count)..=*at));
    }

    /// Sorts `kept` and summarizes the samples omitted between the kept ones. All samples of `panes` are kept if `keeps_panes` is set or if
    /// pruning would save too little memory. `sum` adds up the samples in an index range.
    fn finish(
        &self,
        mut kept: Vec<usize>,
        panes: &[Range<usize>],
        (ts_ns, mut earlier): (&[i64], &[(i64, OmittedSamples)]),
        keeps_panes: bool,
        sum: impl Fn(Range<usize>) -> KahanSum,
    ) -> PrunedSamples {
        if keeps_panes || kept.len() > ts_ns.len() / 2 {
            kept.extend(panes.iter().flat_map(Range::clone));
        }
        kept.sort();
        kept.dedup();
        let mut omitted = Vec::with_capacity(panes.len());
        let mut panes = panes.iter().peekable();
        for pair in kept.windows(2) {
            let one = pair[0];
            let next = pair[1];
            while panes.next_if(|pane| pane.end <= next).is_some() {}
            // Samples are summarised only if both kept neighbours lie in the same pane.
            if panes.peek().is_none_or(|pane| one < pane.start) {
                continue;
            }
            let mut count = (next - one - 1) as u32;
            let mut total = sum(one + 1..next);
            // Fold in the summaries that earlier pruning left in this gap.
            while let Some((_, before)) = earlier.first().filter(|before| before.0 < ts_ns[next]) {
                count = count.saturating_add(before.count);
                before.sum.parts().into_iter().for_each(|part| total.add(part));
                earlier = &earlier[1..];
            }
            if count > 0 {
                omitted.push((ts_ns[one], OmittedSamples { count, count_before: 0, sum: total }));
            }
        }
        PrunedSamples { kept, omitted }
    }
}

/// Cuts time at each start and end of `windows`.
fn panes_of(windows: &[Windows]) -> Vec<Pane> {
    // Each edge is a time, with 1 where a window begins and -1 where one ends.
    let mut edges: Vec<(i64, i32)> = Vec::new();
    for one in windows {
        edges.extend(one.ends_ns().map(|end_ns| (end_ns.saturating_sub(one.range_ns), 1)));
        edges.extend(one.ends_ns().map(|end_ns| (end_ns, -1)));
    }
    edges.sort_by_key(|edge| edge.0);
    let mut open_windows = 0;
    let pane = |same_time: &[(i64, i32)]| {
        let pane = Pane { end_ns: same_time[0].0, is_in_window: open_windows > 0 };
        open_windows += same_time.iter().map(|edge| edge.1).sum::<i32>();
        pane
    };
    edges.chunk_by(|one, next| one.0 == next.0).map(pane).collect()
}

/// Returns the length of the prefix of `items` for which `holds` is true, like `partition_point` but faster for short prefixes.
fn leading_count<T>(items: &[T], holds: impl Fn(&T) -> bool) -> usize {
    let mut end = 4;
    while items.get(end).is_some_and(&holds) {
        end *= 4;
    }
    items[..end.min(items.len())].partition_point(holds)
}

/// Returns the indexes of the samples that follow a day boundary created by label aggregation, where the gap to the previous sample
/// matters. Returns `None` unless the timestamps are strictly increasing.
fn day_cuts(ts_ns: &[i64]) -> Option<Vec<usize>> {
    // A gap of zero or less sets the sign bit of `distance_bits`. Without an early exit and without
    // comparisons, the compiler can vectorise the loop.
    let pairs = ts_ns.iter().zip(ts_ns.get(1..)?);
    let (distance_bits, time_bits) = pairs.fold((0, 0), |(distance_bits, time_bits), (one, next)| {
        (distance_bits | next.wrapping_sub(*one).wrapping_sub(1), time_bits | next)
    });
    let candidates = if day_border::may_be_cut(time_bits, ts_ns[0]) { 1..ts_ns.len() } else { 0..0 };
    (distance_bits >= 0).then(|| {
        candidates
            .filter(|at| day_border::is_start(ts_ns[*at]) || day_border::is_end(ts_ns[at - 1]))
            .collect()
    })
}

/// Adds the index of each value for which `continues(previous, value)` is false.
fn add_breaks(values: &[f64], continues: impl Fn(f64, f64) -> bool, breaks: &mut Vec<usize>) {
    let pairs = || values.iter().zip(values.get(1..).unwrap_or_default());
    // Most series have no break, and this loop has no branch.
    if !pairs().fold(true, |holds, (before, value)| holds & continues(*before, *value)) {
        let found = (1..).zip(pairs()).filter(|(_, (before, value))| !continues(**before, **value));
        breaks.extend(found.map(|(at, _)| at));
    }
}

/// Positions of the first smallest and the first largest number in `pane`.
fn extremes(values: &[f64], pane: Range<usize>) -> [Option<usize>; 2] {
    let numbers = &values[pane.clone()];
    let (least, most) = numbers.iter().fold((f64::INFINITY, f64::NEG_INFINITY), |(least, most), value| {
        (if *value < least { *value } else { least }, if *value > most { *value } else { most })
    });
    [least, most].map(|extreme| Some(pane.start + numbers.iter().position(|value| *value == extreme)?))
}

/// Whether `histogram` has the same bucket layout and reset hint as `before`, and only adds observations to
/// it.
fn continues(before: &Histogram, histogram: &Histogram) -> bool {
    let has_same_layout = histogram.schema == before.schema
        && histogram.zero_threshold == before.zero_threshold
        && histogram.bounds == before.bounds;
    has_same_layout
        && histogram.hint == before.hint
        && !is_stale(before.sum)
        && !is_stale(histogram.sum)
        && !histogram.is_reset_after(before)
}
