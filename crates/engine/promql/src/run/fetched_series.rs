//! Series that were read for a query, until they are evaluated.

use super::sample::Samples;
use super::sample::packed::PackedFloats;
use super::sample::sparse::LinePoints;
use base::{Lease, Result};
use model::{Labels, ReducedBodies, ReducedRows, RunRows};
use smallvec::{SmallVec, smallvec};
use std::borrow::Cow;

/// Bytes of a float with its time.
const FLOAT_BYTES: u64 = size_of::<(i64, f64)>() as u64;

/// Floats of a series, run by run. Most series have one run.
type PackedRuns = SmallVec<[PackedFloats; 1]>;

/// Stored series with its samples in the range of a scan.
#[derive(Debug)]
pub struct FetchedSeries {
    pub labels: Labels,
    samples: SeriesSamples,
    /// Whether there may be staleness markers.
    may_have_markers: bool,
}

/// Samples in the form in which a query holds them.
#[derive(Debug)]
enum SeriesSamples {
    /// Runs in time order that do not overlap.
    Packed(PackedRuns),
    /// Histograms, or floats of a time with few samples.
    Plain(Samples),
}

impl FetchedSeries {
    /// Sorts `samples`, adds the points of `line`, and finds the resets of histograms. `lease` counts the memory of the samples.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if the memory does not suffice for the points.
    pub fn new(
        labels: Labels,
        mut samples: ReadSamples,
        line: Option<LinePoints>,
        lease: &mut Lease,
    ) -> Result<Self> {
        samples.packed.sort_unstable_by_key(PackedFloats::times_ns);
        let are_apart = samples.packed.is_sorted_by(|one, next| one.times_ns().1 < next.times_ns().0);
        if line.is_none() && samples.plain.is_empty() && are_apart {
            let may_have_markers = samples.packed.iter().any(PackedFloats::may_have_markers);
            return Ok(Self { labels, samples: SeriesSamples::Packed(samples.packed), may_have_markers });
        }
        let mut samples = samples.into_plain();
        samples.sort_and_dedup();
        samples.detect_resets();
        if let Some(line) = line {
            samples.add_line_points(line, |points| lease.grow(points * FLOAT_BYTES))?;
            samples.add_histogram_points(line, |bytes| lease.grow(bytes))?;
        }
        let may_have_markers = samples.has_stale_markers();
        let samples = match samples.pack() {
            Some(floats) => SeriesSamples::Packed(smallvec![floats]),
            None => SeriesSamples::Plain(samples),
        };
        Ok(Self { labels, samples, may_have_markers })
    }

    /// Whether there are histograms.
    pub fn has_histograms(&self) -> bool {
        matches!(&self.samples, SeriesSamples::Plain(samples) if !samples.histograms.is_empty())
    }

    /// Samples including staleness markers, for instant selectors.
    pub fn samples(&self) -> Cow<'_, Samples> {
        match &self.samples {
            SeriesSamples::Packed(runs) => Cow::Owned(Samples::unpack(runs)),
            SeriesSamples::Plain(samples) => Cow::Borrowed(samples),
        }
    }

    /// Samples without staleness markers, for range selectors.
    pub fn samples_without_markers(&self) -> Cow<'_, Samples> {
        let samples = self.samples();
        match self.may_have_markers {
            true => Cow::Owned(samples.without_stale_markers()),
            false => samples,
        }
    }
}

/// Samples of a series as they are read, run by run.
#[derive(Debug, Default)]
pub struct ReadSamples {
    packed: PackedRuns,
    plain: Samples,
}

impl ReadSamples {
    /// Samples of a run.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] for a body that cannot be read.
    pub fn from_run(rows: RunRows) -> Result<Self> {
        if let RunRows::Reduced(ReducedRows { ts_ns, bodies: ReducedBodies::Floats(values), .. }) = &rows {
            return Ok(match PackedFloats::new(ts_ns, values) {
                Some(floats) => Self { packed: smallvec![floats], ..Self::default() },
                None => {
                    let floats = ts_ns.iter().copied().zip(values.iter().copied()).collect();
                    Self { plain: Samples { floats, ..Samples::default() }, ..Self::default() }
                }
            });
        }
        Ok(Self { plain: Samples::read(rows.as_ref())?, ..Self::default() })
    }

    /// Adds samples of any time.
    pub fn append(&mut self, mut other: Self) {
        self.packed.append(&mut other.packed);
        self.plain.append(other.plain);
    }

    /// Number of samples, see [`Samples::count`].
    pub fn count(&self) -> u64 {
        self.plain.count() + self.packed.iter().map(|floats| floats.count() as u64).sum::<u64>()
    }

    /// Memory in bytes, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        self.plain.held_bytes() + self.packed.iter().map(PackedFloats::held_bytes).sum::<u64>()
    }

    /// Memory that the packed samples take while they are evaluated: unpacked, and copied without staleness markers.
    pub fn unpacked_bytes(&self) -> u64 {
        2 * FLOAT_BYTES * self.packed.iter().map(|floats| floats.count() as u64).sum::<u64>()
    }

    fn into_plain(self) -> Samples {
        let mut samples = self.plain;
        samples.floats.reserve(self.packed.iter().map(PackedFloats::count).sum());
        self.packed.iter().for_each(|floats| floats.unpack(&mut samples.floats));
        samples
    }
}
