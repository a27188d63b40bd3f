//! Holds the series that a query has read until they are evaluated.
//!
//! `ReadSamples` accumulates the runs of one series as they arrive, and prunes each run if that saves memory.
//! `FetchedSeries::new` then puts the runs in order, detects histogram resets and restores downsampled
//! samples. Series that contain only floats are kept packed where possible, and are unpacked each time they
//! are evaluated.

use super::pruning::{PrunedSamples, Pruning};
use super::restoration::Restoration;
use super::sample::packed::PackedFloats;
use super::sample::{OmittedSamples, Samples};
use base::{Lease, Result};
use model::segment::Segment;
use model::{EncodedFloats, Labels, RunRows};
use smallvec::SmallVec;
use std::borrow::Cow;

/// Bytes of a float with its time.
pub(super) const FLOAT_BYTES: u64 = size_of::<(i64, f64)>() as u64;

/// A run with fewer samples than this takes more memory for its overhead than for its samples.
const SHORT_RUN_SAMPLES: usize = 8;

/// Floats of a series, run by run. Most series have one run.
type PackedRuns = SmallVec<PackedFloats, 1>;

/// Where the samples of a series come from.
#[derive(Clone, Copy, Debug)]
pub(super) enum Origin<'a> {
    /// The store. The restoration is present if the scan has reached downsampled or aggregated blocks.
    Store(Option<&'a Restoration>),
    /// A subquery, whose histograms have no reset hints.
    Subquery,
}

/// Stored series with its samples in the range of a scan, or a series of a subquery.
#[derive(Debug)]
pub struct FetchedSeries {
    pub labels: Labels,
    /// See [`StepSeries::drops_name`](query_shared::eval::series::StepSeries::drops_name).
    pub drops_name: bool,
    samples: SeriesSamples,
    /// Whether there may be staleness markers.
    may_have_markers: bool,
}

/// Samples in the form in which a query holds them.
#[derive(Debug)]
enum SeriesSamples {
    /// Runs in time order that do not overlap, and [`Samples::omitted`].
    Packed(PackedRuns, Vec<(i64, OmittedSamples)>),
    /// Unpacked samples: histograms, or floats from a downsampled period.
    Plain(Samples),
}

impl FetchedSeries {
    /// Sorts `samples`, finds the resets of histograms, and restores the samples of segments. `lease` counts the memory of the samples.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the memory does not suffice for the restored samples.
    pub(super) fn new(
        (labels, drops_name): (Labels, bool),
        mut samples: ReadSamples,
        origin: Origin<'_>,
        lease: &mut Lease,
    ) -> Result<Self> {
        samples.packed.sort_unstable_by_key(PackedFloats::times_ns);
        samples.plain.sort_omitted();
        let are_apart = samples.packed.is_sorted_by(|one, next| one.times_ns().1 < next.times_ns().0);
        let segments = std::mem::take(&mut samples.segments);
        let restoration = match origin {
            Origin::Store(restoration) => restoration.filter(|restoration| restoration.concerns(&segments)),
            Origin::Subquery => None,
        };
        // Packed runs that do not overlap and need no restoration are kept without unpacking them.
        if restoration.is_none() && samples.plain.is_empty() && are_apart {
            let may_have_markers = samples.packed.iter().any(PackedFloats::may_have_markers);
            let samples = SeriesSamples::Packed(samples.packed, samples.plain.omitted);
            return Ok(Self { labels, drops_name, samples, may_have_markers });
        }
        let mut samples = samples.into_plain();
        if matches!(origin, Origin::Store(_)) {
            samples.detect_resets();
        }
        if let Some(restoration) = restoration {
            restoration.restore(&labels, &mut samples, &segments, lease)?;
        }
        let may_have_markers = samples.has_stale_markers();
        let samples = match samples.pack() {
            Some(floats) => SeriesSamples::Packed(SmallVec::from([floats]), samples.omitted),
            None => SeriesSamples::Plain(samples),
        };
        Ok(Self { labels, drops_name, samples, may_have_markers })
    }

    /// Whether there are histograms.
    pub fn has_histograms(&self) -> bool {
        matches!(&self.samples, SeriesSamples::Plain(samples) if !samples.histograms.is_empty())
    }

    /// Number of samples, see [`Samples::count`].
    pub fn count(&self) -> u64 {
        match &self.samples {
            SeriesSamples::Packed(runs, _) => runs.iter().map(|floats| floats.count() as u64).sum(),
            SeriesSamples::Plain(samples) => samples.count(),
        }
    }

    /// Memory that the samples take while they are evaluated: unpacked, and copied without staleness markers.
    pub fn unpacked_bytes(&self) -> u64 {
        2 * FLOAT_BYTES * self.count()
    }

    /// Samples including staleness markers, for instant selectors.
    pub fn samples(&self) -> Cow<'_, Samples> {
        match &self.samples {
            SeriesSamples::Packed(runs, omitted) => {
                Cow::Owned(Samples { omitted: omitted.clone(), ..Samples::unpack(runs) })
            }
            SeriesSamples::Plain(samples) => Cow::Borrowed(samples),
        }
    }

    /// Samples without staleness markers, for range selectors.
    pub fn samples_without_markers(&self) -> Cow<'_, Samples> {
        let mut samples = self.samples();
        if self.may_have_markers && samples.has_stale_markers() {
            samples = Cow::Owned(samples.without_stale_markers());
        }
        samples
    }
}

/// Samples of a series as they are read, run by run.
#[derive(Debug, Default)]
pub struct ReadSamples {
    packed: PackedRuns,
    /// Histograms, the floats of runs that contain histograms, and all omitted samples.
    plain: Samples,
    /// Times of the first and the last sample of each run, before it was pruned.
    runs_ns: SmallVec<(i64, i64), 1>,
    /// Start of the oldest run from which samples were dropped.
    pruned_from_ns: Option<i64>,
    segments: Vec<Segment>,
}

impl ReadSamples {
    /// Reads the samples of a run. A run with segments is not pruned, because a segment needs the samples at both its ends.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a body that cannot be read.
    pub fn from_run(rows: RunRows, pruning: Option<&Pruning>) -> Result<Self> {
        let rows = match rows {
            RunRows::Encoded(rows) if !is_worth_pruning(&rows.floats, pruning) => {
                let runs_ns = SmallVec::from([rows.floats.times_ns]);
                return Ok(Self {
                    packed: SmallVec::from([PackedFloats::Stored(rows.floats)]),
                    runs_ns,
                    ..Self::default()
                });
            }
            rows => rows,
        };
        let Some((ts_ns, values)) = rows.floats() else {
            let rows = rows.as_ref();
            let described = rows.rows().take(if rows.has_metadata() { usize::MAX } else { 0 });
            let segments: Vec<Segment> = described.filter_map(|row| Segment::of_row(&row)).collect();
            let samples = Self::new(Samples::read(rows)?, pruning.filter(|_| segments.is_empty()));
            return Ok(Self { segments, ..samples });
        };
        Ok(Self::from_floats(ts_ns, values, Vec::new(), pruning).unwrap_or_else(|| {
            let floats = ts_ns.iter().copied().zip(values.iter().copied()).collect();
            Self::new(Samples { floats, ..Samples::default() }, pruning)
        }))
    }

    /// Creates a run from `samples`, which must include every sample of the series between their first and last timestamp.
    pub fn new(mut samples: Samples, pruning: Option<&Pruning>) -> Self {
        samples.sort_and_dedup();
        let Some(times_ns) = samples.times_ns() else { return Self::default() };
        if samples.histograms.is_empty() {
            let (ts_ns, values): (Vec<i64>, Vec<f64>) = samples.floats.iter().copied().unzip();
            if let Some(floats) = Self::from_floats(&ts_ns, &values, samples.omitted.clone(), pruning) {
                return floats;
            }
        }
        // A mix of floats and histograms is not pruned, because its samples cannot be summarized by their neighbours.
        let pruning = pruning.filter(|pruning| {
            samples.floats.is_empty() && pruning.is_worthwhile(samples.histograms.len(), times_ns)
        });
        let pruned = pruning.and_then(|pruning| pruning.histograms(&samples.histograms, &samples.omitted));
        let pruned_from_ns = pruned.is_some().then_some(times_ns.0);
        if let Some(PrunedSamples { kept, omitted }) = pruned {
            samples = Samples {
                histograms: at_positions(&samples.histograms, &kept),
                omitted,
                ..Samples::default()
            };
        }
        Self { plain: samples, runs_ns: SmallVec::from([times_ns]), pruned_from_ns, ..Self::default() }
    }

    /// Packs and prunes floats. Returns `None` unless the timestamps are strictly increasing.
    fn from_floats(
        ts_ns: &[i64],
        values: &[f64],
        omitted: Vec<(i64, OmittedSamples)>,
        pruning: Option<&Pruning>,
    ) -> Option<Self> {
        let times_ns = (*ts_ns.first()?, *ts_ns.last()?);
        let pruning = pruning.filter(|pruning| pruning.is_worthwhile(ts_ns.len(), times_ns));
        let (packed, omitted) = match pruning {
            None => (SmallVec::from([PackedFloats::new(ts_ns, values)?]), omitted),
            Some(pruning) => {
                let PrunedSamples { kept, omitted } = pruning.floats(ts_ns, values, &omitted)?;
                let packed = PackedFloats::new(&at_positions(ts_ns, &kept), &at_positions(values, &kept));
                (packed.into_iter().collect(), omitted)
            }
        };
        let plain = Samples { omitted, ..Samples::default() };
        let pruned_from_ns = pruning.map(|_| times_ns.0);
        Some(Self {
            packed,
            plain,
            runs_ns: SmallVec::from([times_ns]),
            pruned_from_ns,
            segments: Vec::new(),
        })
    }

    /// Adds the runs of `other`, which may come before, after or between the existing runs.
    pub fn append(&mut self, mut other: Self) {
        self.packed.append(&mut other.packed);
        self.plain.append(other.plain);
        self.runs_ns.append(&mut other.runs_ns);
        self.pruned_from_ns = self.pruned_from_ns.into_iter().chain(other.pruned_from_ns).min();
        self.segments.append(&mut other.segments);
    }

    /// Whether samples were dropped.
    pub fn is_pruned(&self) -> bool {
        self.pruned_from_ns.is_some()
    }

    /// Whether pruning may have dropped samples that are needed. One cause is overlapping runs, each of which
    /// was pruned without seeing the other's samples. That happens if several stored series look identical to
    /// a reader because the labels that distinguish them are hidden. The other cause is a segment whose
    /// start, or late samples within it, may have been dropped.
    pub fn is_pruned_wrongly(&mut self) -> bool {
        let Some(pruned_from_ns) = self.pruned_from_ns else { return false };
        !self.are_runs_apart() || self.segments.iter().any(|segment| pruned_from_ns <= segment.end_ns)
    }

    /// Sorts the time ranges of the runs, and returns whether none of them overlap.
    fn are_runs_apart(&mut self) -> bool {
        self.runs_ns.sort_unstable();
        self.runs_ns.is_sorted_by(|one, next| one.1 < next.0)
    }

    /// Joins the runs and prunes them again, if that saves memory. All runs between the first and the last
    /// must already have been added.
    pub fn prune_again(&mut self, pruning: &Pruning) {
        if self.runs_ns.len() < 2 || !self.segments.is_empty() || !self.are_runs_apart() {
            return;
        }
        let times_ns = (self.runs_ns[0].0, self.runs_ns[self.runs_ns.len() - 1].1);
        let count = self.packed_count() as usize + self.plain.floats.len() + self.plain.histograms.len();
        let is_worthwhile = pruning.is_worthwhile(count, times_ns);
        if is_worthwhile || count < SHORT_RUN_SAMPLES * self.runs_ns.len() {
            let pruned_from_ns = (self.is_pruned() || is_worthwhile).then_some(times_ns.0);
            self.packed.sort_unstable_by_key(PackedFloats::times_ns);
            self.plain.sort_omitted();
            let joined = Self::new(std::mem::take(self).into_plain(), Some(pruning));
            *self = Self { runs_ns: SmallVec::from([times_ns]), pruned_from_ns, ..joined };
        }
    }

    /// Number of samples, see [`Samples::count`].
    pub fn count(&self) -> u64 {
        self.plain.count() + self.packed_count()
    }

    fn packed_count(&self) -> u64 {
        self.packed.iter().map(|floats| floats.count() as u64).sum()
    }

    /// Memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        let packed_bytes = self.packed.iter().map(PackedFloats::held_bytes).sum::<u64>();
        let listed_bytes = size_of_val(self.runs_ns.as_slice()) + size_of_val(self.segments.as_slice());
        self.plain.held_bytes() + packed_bytes + listed_bytes as u64
    }

    /// Memory that the packed samples take while they are evaluated: unpacked, and copied without staleness markers.
    pub fn unpacked_bytes(&self) -> u64 {
        2 * (FLOAT_BYTES * self.packed_count() + size_of_val(self.plain.omitted.as_slice()) as u64)
    }

    /// All samples in time order.
    fn into_plain(self) -> Samples {
        let count = self.packed_count() as usize;
        let mut samples = self.plain;
        samples.floats.reserve(count);
        self.packed.iter().for_each(|floats| floats.unpack(&mut samples.floats));
        samples.sort_and_dedup();
        samples
    }
}

/// Whether `floats` are decoded and pruned when they are read. Otherwise they stay encoded until they are evaluated.
pub(super) fn is_worth_pruning(floats: &EncodedFloats, pruning: Option<&Pruning>) -> bool {
    pruning.is_some_and(|pruning| pruning.is_worthwhile(floats.count as usize, floats.times_ns))
}

fn at_positions<T: Clone>(items: &[T], positions: &[usize]) -> Vec<T> {
    positions.iter().map(|at| items[*at].clone()).collect()
}
