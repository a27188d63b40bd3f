//! Reconstructs the samples that the [`Segment`]s of downsampled and aggregated series represent.
//!
//! A segment stands for samples on a straight line between two stored samples. `restore` visits each pair of
//! adjacent stored samples (`neighbours`), asks `portions` which of the segment's samples each pane needs,
//! and interpolates those. Functions then see the series like any stored series.
//!
//! Only the samples that [`Pruning`] would keep are created, and an [`OmittedSamples`] summarises the others.
//! The work therefore grows with the number of steps, not with the time range.

use super::pruning::Pruning;
use super::sample::histogram::Histogram;
use super::sample::sparse::LegacyLine;
use super::sample::{OmittedSamples, Samples};
use crate::plan::{Need, SeriesScan};
use base::pool::check_cancelled;
use base::{Lease, Result};
use model::day_border::is_on_grid;
use model::sample::has_counter_suffix;
use model::sample::{ResetHint, is_stale};
use model::segment::{Segment, locate};
use model::{Labels, SparseTime, TimeRange};
use query_shared::eval::kahan::KahanSum;
use query_shared::eval::series::METRIC_NAME;
use std::ops::Range;
use std::sync::Arc;

/// Up to this many samples in a pane take less memory than an [`OmittedSamples`] that summarizes them.
const FEW_SAMPLES: u32 = 2;

/// Rules by which the series of one scan are restored.
#[derive(Debug)]
pub(super) struct Restoration {
    /// `None` if the scan needs all samples in `range`.
    pruning: Option<Pruning>,
    range: TimeRange,
    legacy: Option<LegacyLine>,
    /// Whether any function treats a decrease as a counter reset.
    reads_counters: bool,
    /// Length of the shortest window.
    window_ns: i64,
}

/// The indexes, counted from 1, of a segment's samples within one pane. The samples between `head` and `tail`
/// are omitted.
struct Portion {
    head: Range<u32>,
    tail: Range<u32>,
}

/// Samples that are added to a series.
struct AddedSamples<'a, T> {
    samples: Vec<(i64, T)>,
    omitted: &'a mut Vec<(i64, OmittedSamples)>,
    lease: &'a mut Lease,
}

impl Restoration {
    /// Creates the rules for `scan`. `legacy` is the period of the scan whose blocks were downsampled without segments.
    pub fn new(scan: &SeriesScan, legacy: Option<SparseTime>) -> Self {
        Self {
            pruning: Pruning::new(scan.windows.clone()),
            range: scan.range,
            window_ns: scan.window_ns,
            legacy: legacy.map(|time| LegacyLine::new(time, scan.window_ns)),
            reads_counters: scan.windows.iter().any(|one| matches!(one.need, Need::Resets | Need::LastTwo)),
        }
    }

    /// Whether samples may have to be restored for a series with `segments`.
    pub fn concerns(&self, segments: &[Segment]) -> bool {
        self.legacy.is_some() || !segments.is_empty()
    }

    /// Adds the samples of `segments` to the sorted `samples`, whose resets must have been detected.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if `lease` cannot grow by their memory; the error of a cancelled query.
    pub fn restore(
        &self,
        labels: &Labels,
        samples: &mut Samples,
        segments: &[Segment],
        lease: &mut Lease,
    ) -> Result<()> {
        check_cancelled()?;
        let may_be_counter = self.reads_counters || labels.get(METRIC_NAME).is_some_and(has_counter_suffix);
        samples.is_sparse =
            self.legacy.zip(samples.floats.first()).is_some_and(|(line, first)| line.covers(first.0));
        // Histograms are restored first, because a stored float between two histograms prevents
        // interpolation, but a restored float must not.
        self.restore_histograms(samples, segments, lease)?;
        self.restore_floats(samples, segments, may_be_counter, lease)?;
        samples.sort_omitted();
        Ok(())
    }

    fn restore_floats(
        &self,
        samples: &mut Samples,
        segments: &[Segment],
        may_be_counter: bool,
        lease: &mut Lease,
    ) -> Result<()> {
        let mut restored = AddedSamples { samples: Vec::new(), omitted: &mut samples.omitted, lease };
        for (&(start_ns, start), &(end_ns, end), segment) in neighbours(&samples.floats, segments) {
            let segment = segment.or_else(|| self.legacy?.segment(start_ns, end_ns, may_be_counter));
            let Some(segment) = segment.filter(|_| !is_stale(start) && !is_stale(end)) else { continue };
            // Record the slope if a window may be too short to hold enough samples for a rate. The factor 3
            // leaves a margin for rounded timestamps and for the irregular intervals at the ends of the
            // segment.
            if self.reads_counters && self.window_ns < 3 * segment.spacing_ns() && start <= end {
                restored.lease.grow(2 * size_of::<(Segment, f64)>() as u64)?;
                samples.segment_rates.push((segment, (end - start) * 1e9 / (end_ns - start_ns) as f64));
            }
            let value = |number| segment.value(number, start, end);
            // A summary is not enough if its sum could overflow, or if it would hide changes or decreases
            // that a function needs.
            let overflows = start.is_finite() && (start * f64::from(segment.count)).is_infinite();
            let needs_each = overflows
                || self.needs(Need::Changes) && start.to_bits() != end.to_bits()
                || self.needs(Need::Resets) && value(1) < start;
            for portion in self.portions(&segment, needs_each) {
                // The omitted values lie on a line, so their sum is the mean of the first and the last times
                // their count.
                let first = portion.head.end;
                let last = portion.tail.start - 1;
                let sum = f64::midpoint(value(first), value(last)) * f64::from(portion.omitted_count());
                restored.add(&segment, portion, sum, 0, |number| Some(value(number)))?;
            }
        }
        merge(&mut samples.floats, restored.samples);
        Ok(())
    }

    fn restore_histograms(
        &self,
        samples: &mut Samples,
        segments: &[Segment],
        lease: &mut Lease,
    ) -> Result<()> {
        let needs_each = self.needs(Need::Sum) || self.needs(Need::Changes);
        let floats = &samples.floats;
        let mut restored = AddedSamples { samples: Vec::new(), omitted: &mut samples.omitted, lease };
        for ((start_ns, start), (end_ns, end), segment) in neighbours(&samples.histograms, segments) {
            // In blocks without segments, only the histograms that label aggregation has written are
            // interpolated.
            let are_sums = is_on_grid(*start_ns) && is_on_grid(*end_ns);
            let segment =
                segment.or_else(|| self.legacy.filter(|_| are_sums)?.segment(*start_ns, *end_ns, false));
            let next_float = floats.get(floats.partition_point(|float| float.0 < *start_ns));
            let is_interrupted = end.hint == ResetHint::Reset
                || is_stale(start.sum)
                || is_stale(end.sum)
                || next_float.is_some_and(|float| float.0 < *end_ns);
            let Some(segment) = segment.filter(|_| !is_interrupted) else { continue };
            let mut change = None;
            for portion in self.portions(&segment, needs_each) {
                let Ok(change) = change.get_or_insert_with(|| end.subtract(start, &mut |_| {})) else {
                    break;
                };
                let value = |number| {
                    let sample = start.add(&change.multiply(segment.fraction(number)), &mut |_| {}).ok()?;
                    Some(Arc::new(Histogram { hint: end.hint, ..sample }))
                };
                restored.add(&segment, portion, 0.0, change.held_bytes(), value)?;
            }
        }
        merge(&mut samples.histograms, restored.samples);
        Ok(())
    }

    fn needs(&self, need: Need) -> bool {
        self.pruning.as_ref().is_none_or(|pruning| pruning.needs(need))
    }

    /// Returns the samples of `segment` that the windows need, pane by pane. A pane keeps its first and its
    /// last sample, which include its extremes because the line is straight. With `needs_each`, no sample is
    /// omitted.
    fn portions(&self, segment: &Segment, needs_each: bool) -> impl Iterator<Item = Portion> {
        let TimeRange { start_ns, end_ns } = self.range;
        let whole = self.pruning.is_none().then(|| (start_ns.saturating_sub(1), end_ns.saturating_sub(1)));
        let panes = self
            .pruning
            .iter()
            .flat_map(|pruning| pruning.panes_in_windows(segment.start_ns, segment.end_ns));
        let needs_each = needs_each || self.needs(Need::All);
        let needs_last_two = self.needs(Need::LastTwo);
        panes.chain(whole).filter_map(move |(before_ns, end_ns)| {
            let first = segment.count_until(before_ns) + 1;
            let end = segment.count_until(end_ns) + 1;
            // If a stored end of the segment lies in this pane, it normally serves as the first or last
            // sample, and none is created for that side.
            let head_count = u32::from(segment.start_ns <= before_ns);
            let tail_count =
                if needs_last_two { 2 } else { u32::from(segment.end_ns > end_ns || segment.may_hide_reset) };
            (first < end).then(|| {
                if needs_each || end - first <= head_count + tail_count + FEW_SAMPLES {
                    Portion { head: first..end, tail: end..end }
                } else {
                    Portion { head: first..first + head_count, tail: end - tail_count..end }
                }
            })
        })
    }
}

impl Portion {
    fn omitted_count(&self) -> u32 {
        self.tail.start - self.head.end
    }
}

impl<T> AddedSamples<'_, T> {
    /// Adds the samples of `portion`. `sum` is the sum of its omitted samples, and `value_bytes` the heap
    /// memory of each value.
    fn add(
        &mut self,
        segment: &Segment,
        portion: Portion,
        sum: f64,
        value_bytes: u64,
        value: impl Fn(u32) -> Option<T>,
    ) -> Result<()> {
        let count = portion.omitted_count();
        let sample_bytes =
            (portion.head.len() + portion.tail.len()) as u64 * (size_of::<(i64, T)>() as u64 + value_bytes);
        self.lease.grow(sample_bytes + u64::from(count > 0) * size_of::<(i64, OmittedSamples)>() as u64)?;
        if count > 0 {
            let sum: KahanSum = std::iter::once(sum).collect();
            self.omitted.push((
                segment.time_ns(portion.head.end - 1),
                OmittedSamples { count, count_before: 0, sum },
            ));
        }
        let numbers = portion.head.chain(portion.tail);
        self.samples.extend(numbers.filter_map(|number| Some((segment.time_ns(number), value(number)?))));
        Ok(())
    }
}

/// Returns each pair of adjacent samples, with the segment between them if there is one.
fn neighbours<'s, T>(
    samples: &'s [(i64, T)],
    segments: &[Segment],
) -> impl Iterator<Item = (&'s (i64, T), &'s (i64, T), Option<Segment>)> {
    let times_ns: Vec<i64> = samples.iter().map(|sample| sample.0).collect();
    let located = locate(segments, &times_ns).into_iter().skip(1);
    samples.windows(2).zip(located).map(|(pair, segment)| (&pair[0], &pair[1], segment))
}

fn merge<T>(samples: &mut Vec<(i64, T)>, mut added: Vec<(i64, T)>) {
    // Amortized growth would allocate spare capacity that no memory budget accounts for.
    samples.reserve_exact(added.len());
    samples.append(&mut added);
    samples.sort_by_key(|sample| sample.0);
}

#[cfg(test)]
mod tests;
