//! Samples of metrics, and the functions of PromQL over them.
//!
//! Rows of a series are decoded to [`Samples`]: floats and native histograms in time order, at most one at each time.
//! Functions over windows ([`range`]) and operators ([`operator`]) compute values from these. They know nothing of the
//! syntax tree and report annotations to a closure.

pub mod bucket;
pub mod calendar;
pub mod histogram;
pub mod operator;
pub mod packed;
pub mod range;
pub mod sparse;
pub mod trend;

use base::{Error, Result};
use histogram::Histogram;
use model::RowsRef;
use model::sample::{ResetHint, Sample, decode_float, is_stale};
use model::segment::Segment;
use packed::PackedFloats;
use query_shared::eval::counter::is_continuous;
use query_shared::eval::kahan::KahanSum;
use std::sync::Arc;

/// Value of a series at one time.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// Number.
    Float(f64),
    /// Native histogram.
    Histogram(Arc<Histogram>),
}

impl Value {
    /// Returns the number, or `None` for a histogram.
    pub fn float(&self) -> Option<f64> {
        match self {
            Self::Float(value) => Some(*value),
            Self::Histogram(_) => None,
        }
    }

    /// Returns the histogram, or `None` for a number.
    pub fn histogram(&self) -> Option<&Histogram> {
        match self {
            Self::Float(_) => None,
            Self::Histogram(histogram) => Some(histogram),
        }
    }

    /// Heap memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        self.histogram().map_or(0, Histogram::held_bytes)
    }
}

impl From<f64> for Value {
    fn from(value: f64) -> Self {
        Self::Float(value)
    }
}

impl From<Histogram> for Value {
    fn from(histogram: Histogram) -> Self {
        Self::Histogram(Arc::new(histogram))
    }
}

/// Samples of one series: Unix nanoseconds and value. After [`Samples::sort_and_dedup`] they are in time order, with at
/// most one at each time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Samples {
    /// Floats, including staleness markers.
    pub floats: Vec<(i64, f64)>,
    /// Native histograms, including staleness markers.
    pub histograms: Vec<(i64, Arc<Histogram>)>,
    /// Whether most samples may have been removed without segments, see [`sparse`].
    pub is_sparse: bool,
    /// Summaries of the samples that pruning has left out, each with the timestamp of the kept sample that
    /// precedes them.
    pub omitted: Vec<(i64, OmittedSamples)>,
    /// Segments whose samples are too far apart for the windows of the query, in time order, with their increase per second.
    pub segment_rates: Vec<(Segment, f64)>,
}

/// A summary of the samples dropped between two adjacent samples in [`Samples`]. The query needs only their count and sum. A window
/// contains either all of them and both neighbours, or none of these.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct OmittedSamples {
    /// Number of samples.
    pub count: u32,
    /// Number of earlier omitted samples of the series, modulo 2^32. [`Samples::sort_omitted`] sets it.
    pub count_before: u32,
    /// Sum of the floats, if the query needs it.
    pub sum: KahanSum,
}

impl Samples {
    /// Decodes the samples of `rows`. Exemplars are skipped.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a body that cannot be read.
    pub fn read(rows: RowsRef<'_>) -> Result<Self> {
        let mut samples = Self::default();
        for row in rows.rows() {
            if let Some(value) = decode_float(row.body) {
                samples.floats.push((row.ts_ns, value));
                continue;
            }
            let damaged = || Error::corrupt(format!("the sample at {} ns cannot be read", row.ts_ns));
            match Sample::decode(row.body).ok_or_else(damaged)? {
                Sample::Float(value) => samples.floats.push((row.ts_ns, value)),
                Sample::Exemplar(_) => {}
                Sample::Histogram(stored) => {
                    samples.histograms.push((row.ts_ns, Arc::new(Histogram::from_stored(&stored))));
                }
            }
        }
        Ok(samples)
    }

    /// Appends the floats, histograms and omitted samples of `other`, without sorting them.
    pub fn append(&mut self, mut other: Self) {
        self.floats.append(&mut other.floats);
        self.histograms.append(&mut other.histograms);
        // Amortized growth would allocate spare capacity that no memory budget accounts for.
        self.omitted.reserve_exact(other.omitted.len());
        self.omitted.append(&mut other.omitted);
    }

    /// Sorts the omitted samples by time and fills in their `count_before`.
    pub fn sort_omitted(&mut self) {
        self.omitted.sort_by_key(|omitted| omitted.0);
        let mut count = 0u32;
        for (_, omitted) in &mut self.omitted {
            (omitted.count_before, count) = (count, count.wrapping_add(omitted.count));
        }
    }

    /// Times of the first and the last sample, which must be sorted.
    pub fn times_ns(&self) -> Option<(i64, i64)> {
        let floats = [self.floats.first(), self.floats.last()].map(|end| end.map(|sample| sample.0));
        let histograms =
            [self.histograms.first(), self.histograms.last()].map(|end| end.map(|sample| sample.0));
        let ends_ns = floats.into_iter().chain(histograms).flatten();
        ends_ns.clone().min().zip(ends_ns.max())
    }

    /// Sorts by time and removes duplicates. If several samples share a timestamp, the one with the largest bit pattern is kept, and
    /// histograms win over floats. The result therefore does not depend on the order in which the store returns rows.
    pub fn sort_and_dedup(&mut self) {
        let bits = |sample: &(i64, f64)| (sample.0, sample.1.to_bits());
        if !self.floats.is_sorted_by(|a, b| a.0 < b.0) {
            self.floats.sort_unstable_by_key(|sample| std::cmp::Reverse(bits(sample)));
            self.floats.dedup_by_key(|sample| sample.0);
            self.floats.reverse();
        }
        if !self.histograms.is_sorted_by(|a, b| a.0 < b.0) {
            self.histograms.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| b.1.sort_key().cmp(&a.1.sort_key())));
            self.histograms.dedup_by_key(|sample| sample.0);
            self.histograms.reverse();
        }
        if !self.histograms.is_empty() {
            let histograms = &self.histograms;
            self.floats.retain(|(ts_ns, _)| histograms.binary_search_by_key(ts_ns, |h| h.0).is_err());
        }
    }

    /// Sets the reset hint of each histogram whose sender left it unknown, by comparing it with its
    /// predecessor. The samples must be sorted. Sums need these hints, because they warn if only some of
    /// their counters were reset. The first sample has no known predecessor, so it is assumed not to be a
    /// reset, which is the common case.
    pub fn detect_resets(&mut self) {
        if let Some((_, first)) = self.histograms.first_mut()
            && first.hint == ResetHint::Unknown
            && !is_stale(first.sum)
        {
            Arc::make_mut(first).hint = ResetHint::NotReset;
        }
        for at in 1..self.histograms.len() {
            let (earlier, later) = self.histograms.split_at_mut(at);
            let (Some((_, before)), Some((_, histogram))) = (earlier.last(), later.first_mut()) else {
                return;
            };
            let is_comparable = !is_stale(before.sum) && !is_stale(histogram.sum);
            if histogram.hint == ResetHint::Unknown && before.hint != ResetHint::Gauge && is_comparable {
                let is_reset = histogram.is_reset_after(before);
                Arc::make_mut(histogram).hint = if is_reset { ResetHint::Reset } else { ResetHint::NotReset };
            }
        }
    }

    /// Returns the newest sample in `(before_ns, end_ns]`, or `None` if it is a staleness marker.
    pub fn newest(&self, before_ns: i64, end_ns: i64) -> Option<(i64, Value)> {
        self.window(before_ns, end_ns).newest()
    }

    /// Returns the window of length `range_ns` that ends at each of `ends_ns`, which must be non-decreasing. This is faster than calling
    /// [`Samples::window`] repeatedly, because each sample is visited only once. With `is_counter`, resets are also searched for only once.
    pub fn moving_window<'s>(
        &'s self,
        range_ns: i64,
        ends_ns: &'s [i64],
        is_counter: bool,
    ) -> impl Iterator<Item = Window<'s>> {
        let never_decreases = is_counter && is_continuous(&self.floats);
        let mut floats = MovingSlice { samples: &self.floats, start: 0, end: 0 };
        let mut histograms = MovingSlice { samples: &self.histograms, start: 0, end: 0 };
        let mut omitted = MovingSlice { samples: &self.omitted, start: 0, end: 0 };
        ends_ns.iter().map(move |end_ns| {
            let before_ns = end_ns.saturating_sub(range_ns);
            let end_ns = *end_ns;
            Window {
                floats: floats.advance(before_ns, end_ns),
                histograms: histograms.advance(before_ns, end_ns),
                omitted: omitted.advance(before_ns, end_ns),
                before_ns,
                end_ns,
                never_decreases,
                is_sparse: self.is_sparse,
            }
        })
    }

    /// Returns the rate from [`Samples::segment_rates`] that applies just before `ts_ns`.
    pub fn segment_rate(&self, ts_ns: i64) -> Option<f64> {
        let at = self.segment_rates.partition_point(|(segment, _)| segment.end_ns < ts_ns);
        self.segment_rates.get(at).filter(|(segment, _)| segment.start_ns < ts_ns).map(|(_, rate)| *rate)
    }

    /// Whether there are staleness markers.
    pub fn has_stale_markers(&self) -> bool {
        self.floats.iter().any(|sample| is_stale(sample.1))
            || self.histograms.iter().any(|sample| is_stale(sample.1.sum))
    }

    /// Returns a copy without staleness markers, which functions over windows ignore.
    #[must_use]
    pub fn without_stale_markers(&self) -> Self {
        let floats = self.floats.iter().filter(|sample| !is_stale(sample.1)).copied();
        let histograms = self.histograms.iter().filter(|sample| !is_stale(sample.1.sum)).cloned();
        Self {
            floats: floats.collect(),
            histograms: histograms.collect(),
            is_sparse: self.is_sparse,
            omitted: self.omitted.clone(),
            segment_rates: self.segment_rates.clone(),
        }
    }

    /// Packs the floats. Returns `None` if there are none, if they are not sorted, or if the series has
    /// histograms, has segment rates or is sparse. `omitted` is not packed, so the caller must keep it.
    pub fn pack(&self) -> Option<PackedFloats> {
        if self.is_sparse || !self.segment_rates.is_empty() || !self.histograms.is_empty() {
            return None;
        }
        let (ts_ns, values): (Vec<i64>, Vec<f64>) = self.floats.iter().copied().unzip();
        PackedFloats::new(&ts_ns, &values)
    }

    /// Samples that were packed in `parts`.
    pub fn unpack(parts: &[PackedFloats]) -> Self {
        let mut floats = Vec::with_capacity(parts.iter().map(PackedFloats::count).sum());
        parts.iter().for_each(|part| part.unpack(&mut floats));
        Self { floats, ..Self::default() }
    }

    /// Whether there are no samples.
    pub fn is_empty(&self) -> bool {
        self.floats.is_empty() && self.histograms.is_empty()
    }

    /// Returns the samples in `(before_ns, end_ns]`.
    pub fn window(&self, before_ns: i64, end_ns: i64) -> Window<'_> {
        Window {
            floats: between(&self.floats, before_ns, end_ns),
            histograms: between(&self.histograms, before_ns, end_ns),
            omitted: between(&self.omitted, before_ns, end_ns),
            before_ns,
            end_ns,
            never_decreases: false,
            is_sparse: self.is_sparse,
        }
    }

    /// Returns the samples in `(before_ns, end_ns]` together with their neighbours: the newest sample at or
    /// before `before_ns`, and the oldest at or after `end_ns`. `extension_ns` is the maximum distance of
    /// these neighbours, before and after the range. The window is empty if all samples are on one side of
    /// the range.
    pub fn extended_window(&self, before_ns: i64, end_ns: i64, extension_ns: (i64, i64)) -> Window<'_> {
        let window = self.with_neighbours(before_ns, end_ns, extension_ns);
        let floats = window.floats;
        let histograms = window.histograms;
        let first_ns = [floats.first().map(|sample| sample.0), histograms.first().map(|sample| sample.0)];
        let last_ns = [floats.last().map(|sample| sample.0), histograms.last().map(|sample| sample.0)];
        let starts_before_end = first_ns.into_iter().flatten().any(|first_ns| first_ns <= end_ns);
        let reaches_start = last_ns.into_iter().flatten().any(|last_ns| last_ns > before_ns);
        if starts_before_end && reaches_start {
            window
        } else {
            Window { floats: &[], histograms: &[], ..window }
        }
    }

    /// Returns the sample at `ts_ns`. If there is none, returns its neighbours, which may be `extension_ns` away.
    pub fn neighbours(&self, ts_ns: i64, extension_ns: (i64, i64)) -> Window<'_> {
        self.with_neighbours(ts_ns, ts_ns, extension_ns)
    }

    fn with_neighbours(&self, before_ns: i64, end_ns: i64, extension_ns: (i64, i64)) -> Window<'_> {
        let first_ns = before_ns.saturating_sub(extension_ns.0);
        let last_ns = end_ns.saturating_add(extension_ns.1);
        let reachable = self.window(first_ns, last_ns);
        let mut floats = trim_to_neighbours(reachable.floats, before_ns, end_ns);
        let mut histograms = trim_to_neighbours(reachable.histograms, before_ns, end_ns);
        // Floats and histograms were trimmed separately. If both have a neighbour on the same side, keep only
        // the closer one.
        if let ([float, later_floats @ ..], [histogram, later_histograms @ ..]) = (floats, histograms)
            && float.0.max(histogram.0) <= before_ns
        {
            if float.0 < histogram.0 { floats = later_floats } else { histograms = later_histograms }
        }
        if let ([earlier_floats @ .., float], [earlier_histograms @ .., histogram]) = (floats, histograms)
            && float.0.min(histogram.0) >= end_ns
        {
            if float.0 > histogram.0 { floats = earlier_floats } else { histograms = earlier_histograms }
        }
        Window { floats, histograms, before_ns, end_ns, ..reachable }
    }

    /// Number of samples for the limit of a query. A histogram counts as one sample for each 16 bytes, as in
    /// Prometheus.
    pub fn count(&self) -> u64 {
        let histograms = self.histograms.iter().map(|sample| sample.1.sample_count()).sum::<u64>();
        self.floats.len() as u64 + histograms
    }

    /// Memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        let histograms = self.histograms.iter().map(|sample| 32 + sample.1.held_bytes()).sum::<u64>();
        self.floats.len() as u64 * 16 + histograms + size_of_val(self.omitted.as_slice()) as u64
    }
}

fn samples_until<T>(samples: &[(i64, T)], end_ns: i64) -> &[(i64, T)] {
    samples.get(..samples.partition_point(|sample| sample.0 <= end_ns)).unwrap_or_default()
}

fn between<T>(samples: &[(i64, T)], before_ns: i64, end_ns: i64) -> &[(i64, T)] {
    let samples = samples_until(samples, end_ns);
    samples.get(samples.partition_point(|sample| sample.0 <= before_ns)..).unwrap_or_default()
}

/// Samples of a window that only moves forward.
struct MovingSlice<'a, T> {
    samples: &'a [(i64, T)],
    /// First sample after the start of the last window.
    start: usize,
    /// First sample after the end of the last window.
    end: usize,
}

impl<'a, T> MovingSlice<'a, T> {
    /// Samples in `(before_ns, end_ns]`. Neither time may be before that of the last call.
    fn advance(&mut self, before_ns: i64, end_ns: i64) -> &'a [(i64, T)] {
        let next = |from: usize, last_ns: i64| {
            let later = self.samples.get(from..).unwrap_or_default();
            from + later.iter().take_while(|sample| sample.0 <= last_ns).count()
        };
        self.end = next(self.end, end_ns);
        self.start = next(self.start, before_ns);
        self.samples.get(self.start..self.end).unwrap_or_default()
    }
}

/// Keeps only the samples in `(before_ns, end_ns]`, the last one at or before `before_ns`, and the first one
/// at or after `end_ns`.
fn trim_to_neighbours<T>(samples: &[(i64, T)], before_ns: i64, end_ns: i64) -> &[(i64, T)] {
    let from = samples.partition_point(|sample| sample.0 <= before_ns).saturating_sub(1);
    let to = samples.partition_point(|sample| sample.0 < end_ns) + 1;
    samples.get(from..to.min(samples.len())).unwrap_or_default()
}

/// Samples of one series in the window `(before_ns, end_ns]`.
#[derive(Clone, Copy, Debug)]
pub struct Window<'a> {
    /// Floats in time order.
    pub floats: &'a [(i64, f64)],
    /// Native histograms in time order.
    pub histograms: &'a [(i64, Arc<Histogram>)],
    /// See [`Samples::omitted`].
    pub omitted: &'a [(i64, OmittedSamples)],
    /// Last nanosecond before the window.
    pub before_ns: i64,
    /// Last nanosecond of the window.
    pub end_ns: i64,
    /// Whether a counter was neither reset nor interrupted by aggregated days. False if that is not known.
    pub never_decreases: bool,
    /// See [`Samples::is_sparse`].
    pub is_sparse: bool,
}

impl Window<'_> {
    /// The newest sample, or `None` if it is a staleness marker.
    pub fn newest(&self) -> Option<(i64, Value)> {
        match (self.floats.last(), self.histograms.last()) {
            (Some((ts_ns, value)), other) if other.is_none_or(|other| other.0 < *ts_ns) => {
                (!is_stale(*value)).then_some((*ts_ns, Value::Float(*value)))
            }
            (_, Some((ts_ns, histogram))) => {
                let value = Value::Histogram(histogram.clone());
                (!is_stale(histogram.sum)).then_some((*ts_ns, value))
            }
            _ => None,
        }
    }

    /// All samples in time order.
    pub fn samples(&self) -> Vec<(i64, Value)> {
        let floats = self.floats.iter().map(|sample| (sample.0, Value::Float(sample.1)));
        let histograms = self.histograms.iter().map(|sample| (sample.0, Value::Histogram(sample.1.clone())));
        let mut samples: Vec<(i64, Value)> = floats.chain(histograms).collect();
        samples.sort_by_key(|sample| sample.0);
        samples
    }

    /// Number of samples, including omitted ones.
    pub fn count(&self) -> usize {
        self.floats.len() + self.histograms.len() + self.omitted_count()
    }

    /// Number of omitted samples.
    pub fn omitted_count(&self) -> usize {
        let (Some((_, first)), Some((_, last))) = (self.omitted.first(), self.omitted.last()) else {
            return 0;
        };
        // `count_before` is a running total, so the first and the last summary are enough.
        last.count_before.wrapping_sub(first.count_before) as usize + last.count as usize
    }

    /// Whether the window has no samples.
    pub fn is_empty(&self) -> bool {
        self.floats.is_empty() && self.histograms.is_empty()
    }
}

/// Problem that a function or operator found in its input. [`super::Annotations`] turns it into a message with a position in the query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Annotation {
    /// Floats and histograms are mixed, so there is no result.
    MixedKinds,
    /// Histograms were ignored, as there are also floats.
    HistogramsIgnored,
    /// Histograms with exponential and with custom buckets are mixed, so there is no result.
    MixedSchemas,
    /// Custom buckets with different bounds were reduced to their common bounds.
    BoundsReconciled(HistogramOperation),
    /// A function of counters got a gauge histogram.
    NotCounter,
    /// A function of gauges got a counter histogram.
    NotGauge,
    /// The counter reset hints of two histograms contradict each other.
    ResetConflict(HistogramOperation),
    /// A quantile is NaN, because it lies among observations of NaN.
    QuantileIsNan,
    /// A quantile is too high, because some observations are NaN.
    QuantileIsSkewed,
    /// NaN observations are excluded from all fractions.
    FractionWithoutNan,
    /// The operator does not support these kinds of operands.
    IncompatibleKinds {
        /// Whether the left operand is a histogram.
        left: bool,
        /// Whether the right operand is a histogram.
        right: bool,
    },
}

/// Operation that combines two histograms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum HistogramOperation {
    /// `a + b`
    Addition,
    /// `a - b`
    Subtraction,
    /// Sum or mean of any number of histograms.
    Aggregation,
}

/// Receiver of annotations.
pub type AnnotationSink<'a> = &'a mut dyn FnMut(Annotation);

#[cfg(test)]
mod tests;
