//! Writes the results of rules to the store of metrics.

use crate::expand::METRIC_NAME;
use base::{Error, Result};
use model::sample::{STALE_BITS, Sample, float_body};
use model::{Append, BatchBuilder, Labels, LabelsRef, RowRef, Signal, Tenant};
use query::promql::run::sample::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Samples that wait for the store at most. More are dropped.
const WAITING_SAMPLES_MAX: usize = 1_000_000;

/// Collects samples of one tenant and writes them together: each write waits for the disk.
pub struct Recorder {
    append: Arc<dyn Append>,
    tenant: Tenant,
    /// Time and encoded value of new samples by series.
    samples: BTreeMap<Labels, Vec<(i64, Vec<u8>)>>,
    sample_count: usize,
    /// Names of the metrics in `samples`.
    metric_names: BTreeSet<String>,
}

impl Recorder {
    /// Creates a recorder for the metrics of `tenant`.
    pub fn new(append: Arc<dyn Append>, tenant: Tenant) -> Self {
        Self { append, tenant, samples: BTreeMap::new(), sample_count: 0, metric_names: BTreeSet::new() }
    }

    /// Adds a sample.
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
        if self.sample_count == WAITING_SAMPLES_MAX {
            tracing::error!(tenant = %self.tenant, samples = self.sample_count, "dropped samples of rules: the store does not accept them");
            self.clear();
        }
        if let Some(name) = labels.get(METRIC_NAME)
            && !self.metric_names.contains(name)
        {
            self.metric_names.insert(name.to_owned());
        }
        self.samples.entry(labels).or_default().push((ts_ns, body));
        self.sample_count += 1;
    }

    /// Names of the metrics with samples that are not written yet.
    pub fn metric_names(&self) -> impl Iterator<Item = &str> {
        self.metric_names.iter().map(String::as_str)
    }

    /// Writes the collected samples. They are stored when this returns.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] if series were rejected; errors of the store, after which the samples are kept.
    pub async fn flush(&mut self, now_ns: i64) -> Result<()> {
        if self.samples.is_empty() {
            return Ok(());
        }
        let mut batch = BatchBuilder::new(self.tenant.clone(), Signal::Sample, now_ns);
        for (labels, samples) in &self.samples {
            let rows = samples.iter().map(|(ts_ns, body)| RowRef {
                ts_ns: *ts_ns,
                body,
                metadata: LabelsRef::EMPTY,
            });
            batch.add_rows(labels.as_ref(), rows);
        }
        let batch = batch.build();
        let ack = self.append.append(batch.clone()).await?;
        self.clear();
        let Some(why) = ack.series_text(&batch) else { return Ok(()) };
        Err(Error::limit(format!("{} new series of the rules were rejected: {why}", ack.rejected.len())))
    }

    fn clear(&mut self) {
        self.samples.clear();
        self.metric_names.clear();
        self.sample_count = 0;
    }
}
