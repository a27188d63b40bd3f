//! Writes the results of rules to the store of metrics.
//!
//! `add` buffers samples, and `flush` writes them in a background job for which it waits only briefly. A
//! write that takes too long keeps running, and the next `flush` collects its result first. The samples of a
//! failed write return to the buffer, and are dropped if the tenant has no memory for them.

use crate::expand::METRIC_NAME;
use base::{Error, Result};
use model::sample::{STALE_BITS, Sample, float_body};
use model::{Append, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use query::promql::run::sample::Value;
use quota::Charge;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

/// Maximum number of buffered samples. When it is reached, the whole buffer is dropped.
const WAITING_SAMPLES_MAX: usize = 1_000_000;

/// Once the samples reach this size, they are written without waiting for the group to finish.
const FULL_BYTES: usize = 8 << 20;

/// Memory of a waiting series besides its labels, and of a sample besides its value.
const SERIES_BYTES: usize = 200;
const SAMPLE_BYTES: usize = 48;

/// Min and max time that an evaluation waits for a write. The write continues afterwards.
const PATIENCE_MIN: Duration = Duration::from_secs(2);
const PATIENCE_MAX: Duration = Duration::from_secs(5);

/// Time for which an evaluation waits for a write after a failure. It is short, so that a store that is down does not slow down
/// each evaluation.
const RETRY_PATIENCE: Duration = Duration::from_millis(100);

/// Buffers the samples of one tenant and writes them in batches, because each write waits for the disk.
pub struct Recorder {
    append: Arc<dyn Append>,
    tenant: Tenant,
    waiting: Samples,
    write: Option<Write>,
    patience: Duration,
    is_failing: bool,
    /// Charged for the samples that wait after a failed write.
    charge: Option<Charge>,
}

#[derive(Default)]
struct Samples {
    /// Time and encoded value by series.
    by_series: BTreeMap<Labels, Vec<(i64, Vec<u8>)>>,
    count: usize,
    bytes: usize,
    metric_names: BTreeSet<String>,
}

/// Write under way.
struct Write {
    samples: Samples,
    /// The job returns `Some` error if the write succeeded, but some series were rejected.
    job: JoinHandle<Result<Option<Error>>>,
    deadline: Instant,
}

impl Samples {
    fn add(&mut self, labels: Labels, new: impl IntoIterator<Item = (i64, Vec<u8>)>) {
        if let Some(name) = labels.get(METRIC_NAME)
            && !self.metric_names.contains(name)
        {
            self.metric_names.insert(name.to_owned());
        }
        let series_bytes = SERIES_BYTES + labels.bytes().len();
        let samples = self.by_series.entry(labels).or_default();
        for (ts_ns, body) in new {
            self.bytes += SAMPLE_BYTES + body.len() + if samples.is_empty() { series_bytes } else { 0 };
            samples.push((ts_ns, body));
            self.count += 1;
        }
    }
}

impl Recorder {
    pub fn new(append: Arc<dyn Append>, tenant: Tenant) -> Self {
        let waiting = Samples::default();
        Self { append, tenant, waiting, write: None, patience: PATIENCE_MAX, is_failing: false, charge: None }
    }

    /// Makes writes wait for about half of `interval_ns` at most.
    pub fn set_interval(&mut self, interval_ns: i64) {
        self.patience =
            Duration::from_nanos(interval_ns.unsigned_abs() / 2).clamp(PATIENCE_MIN, PATIENCE_MAX);
    }

    /// Returns how long an evaluation waits for the next write.
    pub fn patience(&self) -> Duration {
        if self.is_failing() { RETRY_PATIENCE } else { self.patience }
    }

    /// Whether the last write failed or timed out.
    pub fn is_failing(&self) -> bool {
        self.is_failing
    }

    /// Keeps samples that the store does not accept only while `charge` has room for them.
    #[must_use]
    pub fn with_charge(self, charge: Charge) -> Self {
        Self { charge: Some(charge), ..self }
    }

    /// Whether enough samples have been added since the last write attempt that the caller should flush now.
    pub fn is_full(&self) -> bool {
        self.waiting.bytes as u64 >= self.charge.as_ref().map_or(0, Charge::bytes) + FULL_BYTES as u64
    }

    pub fn add(&mut self, labels: Labels, ts_ns: i64, value: &Value) {
        let mut body = Vec::new();
        match value {
            Value::Float(value) => body.extend(float_body(*value)),
            Value::Histogram(histogram) => {
                Sample::Histogram(Box::new(histogram.to_stored())).encode(&mut body);
            }
        }
        self.add_body(labels, ts_ns, body);
    }

    /// Marks the end of a series, so that queries do not return its last value any more.
    pub fn end_series(&mut self, labels: Labels, ts_ns: i64) {
        self.add_body(labels, ts_ns, float_body(f64::from_bits(STALE_BITS)).to_vec());
    }

    fn add_body(&mut self, labels: Labels, ts_ns: i64, body: Vec<u8>) {
        if self.waiting.count >= WAITING_SAMPLES_MAX {
            tracing::error!(tenant = %self.tenant, samples = self.waiting.count, "dropped samples of rules: the store does not accept them");
            self.waiting = Samples::default();
        }
        self.waiting.add(labels, [(ts_ns, body)]);
    }

    fn unwritten(&self) -> impl Iterator<Item = &Samples> {
        self.write.iter().map(|write| &write.samples).chain([&self.waiting])
    }

    /// Names of the metrics with samples that are not written yet.
    pub fn metric_names(&self) -> impl Iterator<Item = &str> {
        self.unwritten().flat_map(|samples| &samples.metric_names).map(String::as_str)
    }

    /// Writes the collected samples. They are stored when this succeeds.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if series were rejected; errors of the store, and [`base::ErrorKind::Unavailable`] if it takes too
    /// long. After these the samples are kept if there is memory for them.
    pub async fn flush(&mut self, now_ns: i64) -> Result<()> {
        let mut outcome = Ok(());
        let mut is_late = self.write.is_some();
        while let Some(mut write) = self.write.take().or_else(|| self.begin_write(now_ns)) {
            let is_earlier = std::mem::take(&mut is_late);
            let Ok(joined) = timeout_at(write.deadline, &mut write.job).await else {
                self.write = Some(write);
                return Err(
                    self.fail(Error::unavailable("the store takes too long to accept the results of rules"))
                );
            };
            match joined
                .unwrap_or_else(|_| Err(Error::bug("the write of the results of rules has ended early")))
            {
                Ok(rejection) => {
                    self.is_failing = false;
                    outcome = outcome.and(rejection.map_or(Ok(()), Err));
                }
                Err(error) => {
                    // Put the failed samples back, in front of those that were added since.
                    for (labels, newer) in std::mem::replace(&mut self.waiting, write.samples).by_series {
                        self.waiting.add(labels, newer);
                    }
                    // If the failed write began in an earlier evaluation, the store may have recovered, so it
                    // is retried now.
                    if !is_earlier {
                        return Err(self.fail(error));
                    }
                }
            }
        }
        self.keep_or_drop();
        outcome
    }

    fn begin_write(&mut self, now_ns: i64) -> Option<Write> {
        if self.waiting.count == 0 {
            return None;
        }
        let samples = std::mem::take(&mut self.waiting);
        let mut batch = BatchBuilder::new(self.tenant.clone(), Signal::Sample, now_ns);
        for (labels, samples) in &samples.by_series {
            let rows = samples.iter().map(|(ts_ns, body)| RowRef {
                ts_ns: *ts_ns,
                body,
                metadata: LabelsRef::EMPTY,
            });
            batch.add_rows(labels.as_ref(), rows);
        }
        let batch = batch.build();
        let append = self.append.clone();
        let job = base::task::spawn_job("rule_results", async move {
            let ack = append.append(batch.clone()).await?;
            let rejected =
                |why| format!("{} new series of the rules were rejected: {why}", ack.rejected.len());
            Ok(ack.series_text(&batch).map(rejected).map(Error::limit))
        });
        Some(Write { samples, job, deadline: Instant::now() + self.patience() })
    }

    fn fail(&mut self, error: Error) -> Error {
        self.is_failing = true;
        self.keep_or_drop();
        error
    }

    /// Charges the unwritten samples to the tenant's memory, and drops the waiting ones if they do not fit.
    fn keep_or_drop(&mut self) {
        let bytes = self.unwritten().map(|samples| samples.bytes as u64).sum();
        if let Some(Err(error)) = self.charge.as_mut().map(|charge| charge.resize(bytes)) {
            tracing::error!(tenant = %self.tenant, samples = self.waiting.count, %error, "dropped samples of rules: the store does not accept them");
            self.waiting = Samples::default();
        }
    }
}
