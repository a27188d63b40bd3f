//! Appends samples and stale markers of one tenant.

use crate::environment::Environment;
use crate::group::{Family, add_sample};
use base::Result;
use base::unit::{MS_NS, SECOND_NS};
use model::sample::STALE_BITS;
use model::{Batch, BatchBuilder, Labels, Signal, Tenant, float_body};
use push_admission::samples::{SampleRejectReason, count_discarded};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// Size at which a batch ends.
const BATCH_BYTES: usize = 1 << 20;

pub struct SampleWriter {
    environment: Arc<Environment>,
    tenant: Tenant,
    last_ns: i64,
}

/// Series for which the limits of the store have no room.
#[derive(Default)]
pub struct RejectedSeries {
    pub series: HashSet<Labels>,
    pub reason: String,
}

impl SampleWriter {
    pub fn new(environment: Arc<Environment>, tenant: Tenant) -> Self {
        Self { environment, tenant, last_ns: 0 }
    }

    /// Appends a sample for each series of `families`, and a staleness marker for each series in `ended`. If a series occurs twice, the
    /// first wins.
    pub async fn write(
        &mut self,
        families: Vec<Arc<Family>>,
        ended: HashSet<Labels>,
    ) -> Result<RejectedSeries> {
        let mut rejected = RejectedSeries::default();
        if families.is_empty() && ended.is_empty() {
            return Ok(rejected);
        }
        // Timestamps must increase, because queries return the greater of two samples with the same time.
        // They go back only if the clock was set back by a second or more.
        let now_ns = self.environment.clock.now_ns() / MS_NS * MS_NS;
        self.last_ns =
            if (0..SECOND_NS).contains(&(self.last_ns - now_ns)) { self.last_ns + MS_NS } else { now_ns };
        let tenant = self.tenant.clone();
        let ts_ns = self.last_ns;
        let (batches, ended) =
            base::task::run_blocking(move || (batches(&tenant, ts_ns, &families, &ended), ended)).await;
        let mut discarded = BTreeMap::new();
        for batch in batches {
            let ack = self.environment.append.append(batch.clone()).await?;
            for (stream, reason) in ack.rejected_streams(&batch) {
                let labels = stream.labels.to_owned();
                if !ended.contains(&labels) && rejected.series.insert(labels) {
                    *discarded.entry(SampleRejectReason::of_series(reason)).or_default() += 1;
                }
            }
            rejected.reason = ack.series_text(&batch).unwrap_or(rejected.reason);
        }
        for (reason, samples) in discarded {
            count_discarded(&self.environment.registry, &self.tenant, reason, samples);
        }
        Ok(rejected)
    }
}

fn batches(tenant: &Tenant, ts_ns: i64, families: &[Arc<Family>], ended: &HashSet<Labels>) -> Vec<Batch> {
    let stale = float_body(f64::from_bits(STALE_BITS));
    let mut seen = HashSet::new();
    let values = families.iter().flat_map(|family| &family.series).map(|(labels, value)| (labels, &*value.0));
    let new = || BatchBuilder::new(tenant.clone(), Signal::Sample, ts_ns);
    let mut batches = Vec::new();
    let mut batch = new();
    let mut bytes = 0;
    for (labels, body) in values
        .filter(|(labels, _)| seen.insert(*labels))
        .chain(ended.iter().map(|labels| (labels, &stale[..])))
    {
        if bytes >= BATCH_BYTES {
            batches.push(std::mem::replace(&mut batch, new()).build());
            bytes = 0;
        }
        add_sample(&mut batch, labels, ts_ns, body);
        bytes += labels.bytes().len() + body.len();
    }
    batches.push(batch.build());
    batches
}
