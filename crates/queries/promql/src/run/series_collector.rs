//! Collects the runs of a scan or a subquery by series, within the memory of the query.

use super::fetched_series::{FLOAT_BYTES, FetchedSeries, Origin, ReadSamples};
use super::pruning::Pruning;
use base::pool::check_cancelled;
use base::{ByteBudget, Error, Lease, Result};
use indexmap::IndexMap;
use indexmap::map::Entry;
use model::Labels;
use std::sync::Arc;

/// Bytes of a series besides its labels and samples: map entry, list entry and allocations.
const SERIES_BYTES: u64 = 320;

/// Labels of a series, and whether it [`drops_name`](FetchedSeries::drops_name).
pub(super) type SeriesKey = (Labels, bool);

/// Series that are being read.
#[derive(Debug)]
pub(super) struct SeriesCollector {
    /// The series in the order of their first runs. The store returns them nearly sorted, so sorting takes
    /// little time.
    series: IndexMap<SeriesKey, ReadSamples, foldhash::fast::RandomState>,
    pub pruning: Option<Arc<Pruning>>,
    /// Number of samples held.
    pub samples: u64,
    samples_max: u64,
    /// Part of the lease that does not depend on the number of samples.
    label_bytes: u64,
    lease: Lease,
}

/// Series that were read completely. They are freed before the lease, so that the budget never counts less than is held.
#[derive(Debug)]
pub(super) struct CollectedSeries {
    pub series: Vec<FetchedSeries>,
    /// Number of samples held.
    pub samples: u64,
    /// Part of the lease that does not depend on the number of samples.
    pub label_bytes: u64,
    pub lease: Lease,
}

impl SeriesCollector {
    /// Creates a collector for at most `samples_max` samples.
    ///
    /// # Errors
    /// Errors of [`ByteBudget::lease`].
    pub fn new(pruning: Option<Pruning>, samples_max: u64, budget: &ByteBudget) -> Result<Self> {
        let series = IndexMap::default();
        let pruning = pruning.map(Arc::new);
        Ok(Self { series, pruning, samples: 0, samples_max, label_bytes: 0, lease: budget.lease(0)? })
    }

    /// Adds runs of any series and time.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for too many samples or bytes.
    pub fn add(&mut self, runs: impl Iterator<Item = (SeriesKey, ReadSamples)>) -> Result<()> {
        let mut sample_bytes = 0;
        let mut label_bytes = 0;
        for (key, samples) in runs.filter(|(_, samples)| samples.count() > 0) {
            self.samples += samples.count();
            sample_bytes += samples.held_bytes();
            match self.series.entry(key) {
                Entry::Occupied(mut entry) => entry.get_mut().append(samples),
                Entry::Vacant(entry) => {
                    label_bytes += entry.key().0.bytes().len() as u64 + SERIES_BYTES;
                    entry.insert(samples);
                }
            }
        }
        if self.samples > self.samples_max {
            return Err(too_many_samples(self.samples_max));
        }
        self.label_bytes += label_bytes;
        self.lease.grow(sample_bytes + label_bytes)
    }

    /// Prunes the runs of each series together. All runs up to the newest one must have been added.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if a series cannot be unpacked; the error of a cancelled query.
    pub fn prune_again(&mut self) -> Result<()> {
        let Some(pruning) = self.pruning.clone() else { return Ok(()) };
        let mut count = 0;
        let mut bytes = self.label_bytes;
        self.reserve_unpacked()?;
        for samples in self.series.values_mut() {
            check_cancelled()?;
            samples.prune_again(&pruning);
            (count, bytes) = (count + samples.count(), bytes + samples.held_bytes());
        }
        self.samples = count;
        self.lease.resize(bytes)
    }

    /// Whether pruning dropped samples that may be needed. `has_line` means that blocks downsampled without segments are interpolated,
    /// which needs all samples.
    pub fn lacks_samples(&mut self, has_line: bool) -> bool {
        let lacks = |samples: &mut ReadSamples| {
            if has_line { samples.is_pruned() } else { samples.is_pruned_wrongly() }
        };
        self.series.values_mut().any(lacks)
    }

    /// Sorts the samples of each series by time, and stored series by their labels.
    ///
    /// # Errors
    /// See [`FetchedSeries::new`].
    pub fn finish(mut self, origin: Origin<'_>) -> Result<CollectedSeries> {
        self.reserve_unpacked()?;
        let Self { series, samples, samples_max, label_bytes, mut lease, .. } = self;
        let stored_bytes = lease.bytes();
        let series =
            series.into_iter().map(|(key, samples)| FetchedSeries::new(key, samples, origin, &mut lease));
        let mut series = series.collect::<Result<Vec<FetchedSeries>>>()?;
        // Restored samples count by their memory, as histograms do.
        let samples = samples + (lease.bytes() - stored_bytes) / FLOAT_BYTES;
        if samples > samples_max {
            return Err(too_many_samples(samples_max));
        }
        if matches!(origin, Origin::Store(_)) {
            series.sort_by(|a, b| a.labels.cmp(&b.labels));
        }
        Ok(CollectedSeries { series, samples, label_bytes, lease })
    }

    /// Reserves memory for unpacking samples. Series are unpacked one after the other, so the memory for the
    /// largest one suffices.
    fn reserve_unpacked(&mut self) -> Result<()> {
        self.lease.grow(self.series.values().map(ReadSamples::unpacked_bytes).max().unwrap_or(0))
    }
}

/// Error for a query that exceeds its limit of samples. It begins with Prometheus's error message.
pub(super) fn too_many_samples(limit: u64) -> Error {
    Error::limit(format!(
        "query processing would load too many samples into memory in query execution (limit {limit}); query \
         fewer series or steps, or raise limits_config.max_query_samples"
    ))
}
