//! Admission of samples, native histograms and exemplars: checks each series while the request is decoded and
//! turns it into rows. Samples may arrive in any order of time.
//!
//! The decoder calls `visit_series` for each series. That skips series from HA replicas that are not elected,
//! checks the labels, and then adds the floats, histograms and exemplars. `visit_simple_series` is a fast
//! path for a series with one float. If anything is unusual, it returns false and leaves the series to
//! `visit_series`.

mod ha_tracker;
mod histogram;
mod labels;
mod metric_metadata;
mod rejections;
mod request_rows;
mod sample_time;
mod standby;
mod stored_metadata;

use crate::delta::Delta;
use base::unit::MS_NS;
pub use ha_tracker::{Arbiter, Candidate, Election, HaTracker};
pub use metric_metadata::{CachedMetadata, MetadataByMetric, MetricMetadataCache};
use rejections::SampleRejection;
pub use rejections::{SampleRejectReason, SampleRejections, count_discarded};
pub use standby::StandbyRequests;
pub use stored_metadata::StoredMetricMetadata;

use labels::SeriesLabels;
use limits::Limits;
use model::sample::{Sample, exemplar_body, float_body, is_stale};
use model::stream::fingerprint;
use model::{Batch, BatchBuilder, FLOAT_BODY_BYTES, LabelsRef, RowRef, Signal, Tenant};
use request_rows::RequestRows;
use sample_time::{AcceptedTimes, TimeProblem};
use std::hash::BuildHasher as _;
use wire::WireError;
pub use wire::port::SampleCounts;
use wire::prometheus::{write_v1, write_v2};
use wire::series::{Exemplar, MetricMetadata, Series, SeriesVisitor, SimpleSeries};

/// Maximum total length of an exemplar's labels in characters, as in OpenMetrics.
const EXEMPLAR_CHARS_MAX: usize = 128;

/// The HA replica that sent a request: one of several Prometheus servers that scrape the same targets.
#[derive(Clone, Debug)]
pub struct RequestReplica {
    /// Name of the HA cluster.
    pub cluster: Vec<u8>,
    /// Name of the replica within its HA cluster.
    pub name: Vec<u8>,
    /// Whether its samples are stored.
    pub is_accepted: bool,
}

/// A write request after admission.
#[derive(Debug)]
pub struct AdmittedSamples {
    /// The replica that sent the last series, if the tenant uses HA deduplication.
    pub replica: Option<RequestReplica>,
    /// A replica whose samples were skipped pending [`HaTracker::elect`]. The request must be admitted again after the election.
    pub candidate: Option<Candidate>,
    /// Samples that passed all checks.
    pub batch: Batch,
    /// Whether `batch` has deltas, which only [`crate::delta_sums::DeltaSums`] can store.
    pub has_deltas: bool,
    /// Number of samples in `batch`.
    pub admitted: SampleCounts,
    /// Number of samples in the request.
    pub received: SampleCounts,
    /// Number of samples that another replica of the same Prometheus cluster sends, too.
    pub duplicates: SampleCounts,
    /// Samples that failed a check.
    pub rejections: SampleRejections,
    /// Metric metadata in the request.
    pub metadata: MetadataByMetric,
}

/// Tells whether ingest rules drop a series with these labels, or bring them within the limits.
pub type RepairTest<'a> = &'a dyn Fn(LabelsRef<'_>) -> bool;

/// Admits the series of one write request as they are decoded.
pub struct SampleAdmission<'a> {
    tenant: &'a Tenant,
    limits: &'a Limits,
    /// Decides which replicas are accepted; `None` accepts all.
    ha_tracker: Option<&'a HaTracker>,
    /// Whether every replica is accepted without an election. Its label is still removed.
    accepts_any_replica: bool,
    is_repaired: Option<RepairTest<'a>>,
    has_deltas: bool,
    /// Cluster and replica of the last series, and whether it was accepted. They are usually the same for all
    /// series of a request.
    last_replica: (Vec<u8>, Vec<u8>, bool),
    candidate: Option<Candidate>,
    now_ns: i64,
    times: AcceptedTimes,
    /// Whether series without samples are rejected, as remote write 2.0 demands.
    rejects_empty_series: bool,
    bytes_max: usize,
    bytes: usize,
    batch: BatchBuilder,
    admitted: SampleCounts,
    received: SampleCounts,
    duplicates: SampleCounts,
    rejections: SampleRejections,
    metadata: MetadataByMetric,
    rows: RequestRows,
    hasher: foldhash::fast::RandomState,
    // Buffers that are reused for every series and row.
    labels: Vec<u8>,
    body: Vec<u8>,
}

impl<'a> SampleAdmission<'a> {
    /// Admission of a request of `tenant` at `now_ns`, whose rows and labels may take `bytes_max`.
    pub fn new(tenant: &'a Tenant, limits: &'a Limits, now_ns: i64, bytes_max: usize) -> Self {
        Self {
            tenant,
            limits,
            ha_tracker: None,
            accepts_any_replica: false,
            is_repaired: None,
            has_deltas: false,
            last_replica: (Vec::new(), Vec::new(), true),
            candidate: None,
            now_ns,
            times: AcceptedTimes::new(limits, now_ns),
            rejects_empty_series: false,
            bytes_max,
            bytes: 0,
            batch: BatchBuilder::new(tenant.clone(), Signal::Sample, now_ns),
            admitted: SampleCounts::default(),
            received: SampleCounts::default(),
            duplicates: SampleCounts::default(),
            rejections: SampleRejections::default(),
            metadata: MetadataByMetric::default(),
            rows: RequestRows::default(),
            hasher: foldhash::fast::RandomState::default(),
            labels: Vec::new(),
            body: Vec::new(),
        }
    }

    /// Rejects series without samples, as remote write 2.0 demands.
    #[must_use]
    pub fn rejecting_empty_series(self) -> Self {
        Self { rejects_empty_series: true, ..self }
    }

    /// Accepts samples that are older than the tenant's limit.
    #[must_use]
    pub fn accepting_any_age(self) -> Self {
        Self { times: self.times.of_any_age(), ..self }
    }

    /// Accepts one replica of each Prometheus cluster if the tenant has `accept_ha_samples`.
    #[must_use]
    pub fn with_ha_tracker(self, tracker: &'a HaTracker) -> Self {
        Self { ha_tracker: self.limits.accept_ha_samples.then_some(tracker), ..self }
    }

    /// Accepts samples from any HA replica without changing the election, because historical data does not show which replica is live.
    #[must_use]
    pub fn accepting_any_replica(self) -> Self {
        Self { accepts_any_replica: true, ..self }
    }

    /// Admits series whose labels exceed the limits if they pass `test`.
    #[must_use]
    pub fn with_repair_test(self, test: RepairTest<'a>) -> Self {
        Self { is_repaired: Some(test), ..self }
    }

    /// Reserves memory for the series of a message of size `bytes`, which is also roughly the size of the resulting rows.
    #[must_use]
    pub fn expecting(mut self, bytes: usize) -> Self {
        /// The assumed minimum size in a message of a series with one sample.
        const SERIES_BYTES: usize = 100;
        let bytes = bytes.min(self.bytes_max);
        self.batch.reserve(bytes);
        self.batch.reserve_streams(bytes / SERIES_BYTES);
        self.rows.reserve(bytes / SERIES_BYTES);
        self
    }

    /// Admits the series of a message of remote write 1.0.
    ///
    /// This wrapper exists because the generic decoders are compiled in the crate that calls them. The
    /// handlers' crate is optimised for size, so there the decoders would call a function for each label that
    /// they copy.
    ///
    /// # Errors
    /// Errors of [`write_v1::decode`].
    #[inline(never)]
    pub fn read_write_v1(&mut self, message: &[u8]) -> Result<(), WireError> {
        write_v1::decode(message, self)
    }

    /// Like [`SampleAdmission::read_write_v1`], for remote write 2.0.
    ///
    /// # Errors
    /// Errors of [`write_v2::decode`].
    #[inline(never)]
    pub fn read_write_v2(&mut self, message: &[u8]) -> Result<(), WireError> {
        write_v2::decode(message, self)
    }

    /// Ends the request.
    pub fn finish(self) -> AdmittedSamples {
        let (cluster, name, is_accepted) = self.last_replica;
        AdmittedSamples {
            replica: (!name.is_empty()).then_some(RequestReplica { cluster, name, is_accepted }),
            candidate: self.candidate,
            batch: self.batch.build(),
            has_deltas: self.has_deltas,
            admitted: self.admitted,
            received: self.received,
            duplicates: self.duplicates,
            rejections: self.rejections,
            metadata: self.metadata,
        }
    }

    /// Whether the series comes from an accepted replica. Removes the label of the replica, so that all replicas write the same
    /// series.
    ///
    /// # Errors
    /// The tenant has too many clusters.
    fn accepts_replica(&mut self, labels: &mut SeriesLabels<'_, '_>) -> Result<bool, SampleRejection> {
        let Some(tracker) = self.ha_tracker else { return Ok(true) };
        let replica_label = self.limits.ha_replica_label.as_bytes();
        let cluster = labels.get(self.limits.ha_cluster_label.as_bytes());
        let (Some(cluster), Some(replica)) = (cluster, labels.get(replica_label)) else { return Ok(true) };
        if !self.accepts_any_replica && (self.last_replica.0 != cluster || self.last_replica.1 != replica) {
            let clusters_max = self.limits.ha_max_clusters;
            if clusters_max > 0 && tracker.exceeds(self.tenant, cluster, clusters_max) {
                let text = format!(
                    "the tenant has more pairs of Prometheus servers than ha_max_clusters ({clusters_max}); raise the limit"
                );
                return Err((SampleRejectReason::TooManyHaClusters, text));
            }
            // A request waits for at most one election. This node decides alone on further clusters in it.
            if self.candidate.is_none() && tracker.needs_arbiter(self.tenant, cluster, self.now_ns) {
                let tenant = self.tenant.clone();
                let cluster = cluster.to_vec();
                let replica = replica.to_vec();
                self.candidate = Some(Candidate { tenant, cluster, replica, received_ns: self.now_ns });
            }
            let is_undecided = self.candidate.as_ref().is_some_and(|candidate| candidate.cluster == cluster);
            let is_accepted = !is_undecided && tracker.accepts(self.tenant, cluster, replica, self.now_ns);
            self.last_replica = (cluster.to_vec(), replica.to_vec(), is_accepted);
        }
        labels.remove(replica_label);
        Ok(self.last_replica.2)
    }

    /// Adds a row with the body in `self.body`, whose hash is `body_hash`. Returns false, and adds nothing, when the request has
    /// another value of the series at that time.
    fn add_row(
        &mut self,
        labels: &SeriesLabels<'_, '_>,
        series_hash: u64,
        ts_ns: i64,
        body_hash: u64,
    ) -> Result<bool, WireError> {
        if !self.rows.add(series_hash, ts_ns, body_hash) {
            self.rejections.add(SampleRejectReason::DuplicateTimestamp, 1, || {
                format!("series {labels} has two values at {} ms; the first is kept", ts_ns / MS_NS)
            });
            return Ok(false);
        }
        self.reserve(self.body.len())?;
        self.batch.add_row(RowRef { ts_ns, body: &self.body, metadata: LabelsRef::EMPTY });
        Ok(true)
    }

    /// Counts `bytes` against the size limit of the request.
    #[inline]
    fn reserve(&mut self, bytes: usize) -> Result<(), WireError> {
        /// Bytes of a row in a batch besides body and metadata.
        const ROW_BYTES: usize = 12;
        self.bytes += bytes + ROW_BYTES;
        if self.bytes > self.bytes_max {
            return Err(self.too_large());
        }
        Ok(())
    }

    #[cold]
    fn too_large(&self) -> WireError {
        WireError::too_large(format!(
            "the series of the request take more than {} bytes; send fewer at once \
             (err-mimir-distributor-max-write-message-size)",
            self.bytes_max
        ))
    }

    /// Converts `ts_ms` to nanoseconds. Rejects the sample, and returns `None`, when its time is outside the limits.
    fn check_time(&mut self, labels: &SeriesLabels<'_, '_>, ts_ms: i64) -> Option<i64> {
        let (reason, problem) = match self.times.check(ts_ms) {
            Ok(ts_ns) => return Some(ts_ns),
            Err(TimeProblem::Future) => {
                self.rejections.future_ns = Some(ts_ms.saturating_mul(MS_NS));
                let limit = self.limits.creation_grace_period;
                let problem = format!(
                    "more than {limit} in the future; check the clock of its source, and that it sends milliseconds"
                );
                (SampleRejectReason::TooFarInFuture, problem)
            }
            Err(TimeProblem::Seconds) => {
                let problem = "which is in 1970; send Unix milliseconds, not seconds".to_owned();
                (SampleRejectReason::TooFarInPast, problem)
            }
            Err(TimeProblem::Past) => {
                let limit = self.limits.past_grace_period;
                (
                    SampleRejectReason::TooFarInPast,
                    format!("more than past_grace_period ({limit}) in the past"),
                )
            }
        };
        let text = || format!("series {labels} has a sample at {ts_ms} ms, {problem}");
        self.rejections.add(reason, 1, text);
        None
    }

    /// Adds the sample of `series` in `self.body`, whose hash is `body_hash`. Returns whether it was added.
    fn add_sample(
        &mut self,
        (labels, series_hash): (&SeriesLabels<'_, '_>, u64),
        series: &Series<'_>,
        (ts_ns, value): (i64, f64),
        body_hash: u64,
    ) -> Result<bool, WireError> {
        if !series.is_delta || is_stale(value) {
            return self.add_row(labels, series_hash, ts_ns, body_hash);
        }
        // Several senders may have a delta at one time, and all of them count.
        Delta::wrap(&mut self.body, series.starts_ms.first().copied());
        self.reserve(self.body.len())?;
        self.batch.add_row(RowRef { ts_ns, body: &self.body, metadata: LabelsRef::EMPTY });
        self.has_deltas = true;
        Ok(true)
    }

    fn floats(
        &mut self,
        labels: &SeriesLabels<'_, '_>,
        hash: u64,
        series: &Series<'_>,
    ) -> Result<(), WireError> {
        for (ts_ms, value) in &series.floats {
            let Some(ts_ns) = self.check_time(labels, *ts_ms) else { continue };
            self.body.clear();
            self.body.extend_from_slice(&float_body(*value));
            let is_added = self.add_sample((labels, hash), series, (ts_ns, *value), value.to_bits())?;
            self.admitted.samples += u64::from(is_added);
        }
        Ok(())
    }

    /// Adds a 0 at the start of a counter. A sample of the request at that time takes precedence.
    fn zero(&mut self, hash: u64, ts_ms: i64) -> Result<(), WireError> {
        let ts_ns = ts_ms.saturating_mul(MS_NS);
        if !self.rows.has_row(hash, ts_ns) {
            let body = float_body(0.0);
            self.reserve(body.len())?;
            self.batch.add_row(RowRef { ts_ns, body: &body, metadata: LabelsRef::EMPTY });
        }
        Ok(())
    }

    fn histograms(
        &mut self,
        labels: &SeriesLabels<'_, '_>,
        hash: u64,
        series: &Series<'_>,
    ) -> Result<(), WireError> {
        if !self.limits.native_histograms_ingestion_enabled && !series.histograms.is_empty() {
            self.rejections.add(
                SampleRejectReason::HistogramDisabled,
                series.histograms.len() as u64,
                || {
                    format!(
                        "series {labels} has native histograms, native_histograms_ingestion_enabled is off"
                    )
                },
            );
            return Ok(());
        }
        for (ts_ms, histogram) in &series.histograms {
            let Some(ts_ns) = self.check_time(labels, *ts_ms) else { continue };
            let mut histogram = histogram.clone();
            if let Err((reason, problem)) = histogram::normalize(&mut histogram, self.limits) {
                let text = || format!("the native histogram of {labels} at {ts_ms} ms {problem}");
                self.rejections.add(reason, 1, text);
                continue;
            }
            let sum = histogram.sum;
            self.body.clear();
            Sample::Histogram(Box::new(histogram)).encode(&mut self.body);
            let body_hash = self.hasher.hash_one(&self.body);
            let is_added = self.add_sample((labels, hash), series, (ts_ns, sum), body_hash)?;
            self.admitted.histograms += u64::from(is_added);
        }
        Ok(())
    }

    /// Adds exemplars. Those without labels or with invalid ones are dropped without an error, because clients send them
    /// by default.
    fn exemplars(
        &mut self,
        labels: &SeriesLabels<'_, '_>,
        exemplars: &[Exemplar<'_>],
    ) -> Result<(), WireError> {
        for exemplar in exemplars {
            let chars = |text: &[u8]| String::from_utf8_lossy(text).chars().count();
            let length: usize = exemplar.labels.iter().map(|(name, value)| chars(name) + chars(value)).sum();
            if exemplar.labels.is_empty() || length > EXEMPLAR_CHARS_MAX || exemplar.ts_ms == 0 {
                continue;
            }
            let exemplar_labels = SeriesLabels::new(&exemplar.labels);
            let (Ok(()), Some(ts_ns)) =
                (exemplar_labels.check_pairs(false), self.check_time(labels, exemplar.ts_ms))
            else {
                continue;
            };
            let mut metadata = Vec::new();
            exemplar_labels.write(&mut metadata);
            self.reserve(9 + metadata.len())?;
            let metadata = LabelsRef::from_canonical(&metadata);
            self.batch.add_row(RowRef { ts_ns, body: &exemplar_body(exemplar.value), metadata });
            self.admitted.exemplars += 1;
        }
        Ok(())
    }

    /// Checks `labels`, and adds the rows of `series` under them.
    fn add_series(&mut self, labels: &SeriesLabels<'_, '_>, series: &Series<'_>) -> Result<(), WireError> {
        let mut bytes = std::mem::take(&mut self.labels);
        bytes.clear();
        labels.write(&mut bytes);
        // Nearly all labels are ASCII, and checking the whole buffer at once is faster than checking each label.
        let checked = labels.check(self.limits, bytes.is_ascii());
        self.labels = bytes;
        let passes = |test: RepairTest<'_>| {
            labels.check_pairs(false).is_ok() && test(LabelsRef::from_canonical(&self.labels))
        };
        if let Err((reason, text)) = checked
            && !self.is_repaired.is_some_and(passes)
        {
            // Values are shortened only now, so that an ingest rule that repairs the series sees them whole.
            if let Some(short) = labels.shorten(self.limits) {
                let pairs = Vec::from_iter(short.iter().map(|(name, value)| (*name, &**value)));
                return self.add_series(&SeriesLabels::new(&pairs), series);
            }
            let samples = series.floats.len() + series.histograms.len();
            self.rejections.add(reason, samples as u64, || text);
            return Ok(());
        }
        if series.is_empty() && self.rejects_empty_series {
            self.rejections.add(SampleRejectReason::Empty, 0, || {
                format!("series {labels} has no sample and no histogram")
            });
            return Ok(());
        }
        let bytes = std::mem::take(&mut self.labels);
        let hash = fingerprint(&bytes);
        self.reserve(bytes.len())?;
        let admitted = self.admitted.samples;
        self.floats(labels, hash, series)?;
        if self.admitted.samples > admitted && !series.is_delta {
            // Add a 0 at the counter's start time, so that a first sample of 5 counts as an increase of 5.
            series.starts_ms.iter().try_for_each(|start_ms| self.zero(hash, *start_ms))?;
        }
        self.histograms(labels, hash, series)?;
        self.exemplars(labels, &series.exemplars)?;
        self.batch.end_stream_with_fingerprint(LabelsRef::from_canonical(&bytes), hash);
        self.labels = bytes;
        Ok(())
    }
}

impl SeriesVisitor for SampleAdmission<'_> {
    fn visit_series(&mut self, series: &Series<'_>) -> Result<(), WireError> {
        let samples = series.floats.len() as u64;
        let histograms = series.histograms.len() as u64;
        self.received.samples += samples;
        self.received.histograms += histograms;
        self.received.exemplars += series.exemplars.len() as u64;
        let mut labels = SeriesLabels::new(&series.labels);
        match self.accepts_replica(&mut labels) {
            Ok(true) => {}
            Ok(false) => {
                self.duplicates.samples += samples;
                self.duplicates.histograms += histograms;
                self.duplicates.exemplars += series.exemplars.len() as u64;
                return Ok(());
            }
            Err((reason, text)) => {
                self.rejections.add(reason, samples + histograms, || text);
                return Ok(());
            }
        }
        self.add_series(&labels, series)
    }

    #[inline]
    fn visit_simple_series(&mut self, series: &SimpleSeries<'_>) -> Result<bool, WireError> {
        if self.ha_tracker.is_some() || !labels::is_within(series, self.limits) {
            return Ok(false);
        }
        let Ok(ts_ns) = self.times.check(series.ts_ms) else { return Ok(false) };
        let hash = fingerprint(series.labels);
        if !self.rows.add_new_series(hash, ts_ns, series.value.to_bits()) {
            return Ok(false);
        }
        self.received.samples += 1;
        self.admitted.samples += 1;
        self.reserve(series.labels.len())?;
        self.reserve(FLOAT_BODY_BYTES)?;
        self.batch.add_float(LabelsRef::from_canonical(series.labels), hash, ts_ns, series.value);
        Ok(true)
    }

    fn visit_metadata(&mut self, metadata: MetricMetadata<'_>) {
        let Ok(name) = std::str::from_utf8(metadata.name) else { return };
        let length_max = self.limits.max_metadata_length;
        if name.is_empty() || name.len() > length_max {
            return;
        }
        if self.metadata.get(name).is_some_and(|cached| cached.is_copy_of(&metadata)) {
            return;
        }
        let metadata = CachedMetadata::new(&metadata, length_max);
        match self.metadata.get_mut(name) {
            Some(entry) => *entry = metadata,
            None => drop(self.metadata.insert(name.to_owned(), metadata)),
        }
    }
}

#[cfg(test)]
mod tests;
