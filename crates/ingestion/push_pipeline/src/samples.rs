//! Pushes of samples: remote write 1.0 and 2.0 of Prometheus, and OTLP.

mod decode;
mod exports;
mod overwrites;

pub use decode::DecodedSamples;

use crate::body::{self, BodyLease};
use crate::context::{LimitKind, PushContext};
use crate::push::Push;
use crate::rows::AdmittedRows;
use crate::steps::{self, append};
use base::metrics::Metric;
use http::StatusCode;
use ingest_rules::{AdmittedAppend, CheckedRows};
use limits::Limits;
use model::sample::Sample;
use model::{Ack, Batch, BoxFuture, RejectReason, Signal};
use push_admission::otlp_senders::UnsettledProcess;
use push_admission::samples::{
    AdmittedSamples, Candidate, RequestReplica, SampleCounts, SampleRejectReason, count_discarded,
};
use push_admission::{AdmissionState, RateLimit};
use std::sync::Arc;
use wire::port::{PushError, PushOutcome};

/// Counts the samples of all protocols, including those that bypass this pipeline.
pub static SAMPLES_RECEIVED: Metric = Metric::counter(
    "cortex_distributor_received_samples_total",
    "Samples and native histograms in requests, before any check.",
    &["user"],
);

static SAMPLES_DEDUPLICATED: Metric = Metric::counter(
    "cortex_distributor_deduped_samples_total",
    "Samples that were not stored because another replica of the Prometheus cluster sends them, too.",
    &["user"],
);

static EXEMPLARS_RECEIVED: Metric = Metric::counter(
    "cortex_distributor_received_exemplars_total",
    "Exemplars in requests, before any check.",
    &["user"],
);

impl DecodedSamples {
    /// Number of admitted samples that ingest rules have left. The batch may also have rows for the starts of counters.
    fn remaining(&self) -> u64 {
        self.admitted.admitted.total().min(self.admitted.batch.row_count())
    }
}

/// Counts `samples` that are not stored.
fn discard(context: &PushContext, push: &Push, reason: SampleRejectReason, samples: u64, example: &str) {
    if samples > 0 {
        count_discarded(context.registry(), &push.tenant, reason, samples);
        push.note_discard(context, Signal::Sample, &reason.label(), samples, example);
    }
}

impl CheckedRows for DecodedSamples {
    fn batch(&self) -> &Batch {
        &self.admitted.batch
    }
}

impl AdmittedRows for DecodedSamples {
    const SIGNAL: Signal = Signal::Sample;

    fn decode(context: &PushContext, push: &Push, lease: &mut BodyLease) -> Result<Self, PushError> {
        decode::decode(context, push, lease)
    }

    fn candidate(&self) -> Option<&Candidate> {
        self.admitted.candidate.as_ref()
    }

    fn unsettled_processes(&self) -> &[UnsettledProcess] {
        &self.unsettled
    }

    fn destination<'c>(&self, context: &'c PushContext) -> &'c AdmittedAppend {
        if self.admitted.has_deltas { &context.parts().delta_sums } else { &context.parts().stores.metrics }
    }

    fn future_ns(&self) -> Option<i64> {
        self.admitted.rejections.future_ns
    }

    fn replace_batch(&mut self, batch: Batch) {
        self.admitted.batch = batch;
    }

    fn count(&self, context: &PushContext, push: &Push) {
        let registry = context.registry();
        let tenant = &push.tenant;
        let admitted = &self.admitted;
        let received = admitted.received;
        let labels = [tenant.as_str()];
        registry.counter(&SAMPLES_RECEIVED, &labels).add((received.samples + received.histograms) as f64);
        if received.exemplars > 0 {
            registry.counter(&EXEMPLARS_RECEIVED, &labels).add(received.exemplars as f64);
        }
        if admitted.duplicates.total() > 0 {
            registry.counter(&SAMPLES_DEDUPLICATED, &labels).add(admitted.duplicates.total() as f64);
        }
        for (reason, samples) in admitted.rejections.samples() {
            discard(context, push, reason, samples, admitted.rejections.example(reason));
        }
        let example = self.untranslatable.reasons.first().map_or("", String::as_str);
        discard(context, push, SampleRejectReason::Untranslatable, self.untranslatable.count, example);
        context.admission().sample_usage.add(tenant, received.total(), push.received_ns);
    }

    fn rate(&self, limits: &Limits) -> Option<(RateLimit, u64)> {
        RateLimit::of_samples(limits).map(|limit| (limit, self.remaining()))
    }

    fn above_rate(&self, context: &PushContext, push: &Push) -> PushError {
        let samples = self.remaining();
        let reason = SampleRejectReason::RateLimited;
        context.note_rejection(&push.tenant, Signal::Sample, LimitKind::Rate);
        let text = format!(
            "a request with {samples} samples exceeds the rate limit of tenant {} (ingestion_rate: {} per second, \
             ingestion_burst_size: {}); send fewer samples or raise the limits (err-mimir-{})",
            push.tenant,
            push.limits.ingestion_rate,
            push.limits.ingestion_burst_size,
            reason.id()
        );
        discard(context, push, reason, samples, &text);
        PushError::new(StatusCode::TOO_MANY_REQUESTS, text)
    }

    async fn finish(self, context: &PushContext, push: &Push, ack: &Ack) -> Result<PushOutcome, PushError> {
        let removed = self.admitted.admitted.total() - self.remaining();
        let Self { admitted, untranslatable, exports, .. } = self;
        let AdmittedSamples { batch, mut rejections, metadata, duplicates, replica, .. } = admitted;
        context.admission().metric_metadata.put(&push.tenant, metadata);
        if let Some(exports) = exports {
            Box::pin(exports.finish(context, push, &batch, ack)).await;
        }
        let rejected = rejected_samples(&batch, ack);
        for (reason, part) in SampleRejectReason::divide(ack) {
            let is_late = reason == SampleRejectReason::DeltaTooLate;
            if !is_late {
                context.note_rejection(&push.tenant, Signal::Sample, LimitKind::Cardinality);
            }
            let series = part.rejected.len();
            let samples = rejected_samples(&batch, &part).total();
            rejections.add(reason, samples, || {
                let why = part.series_text(&batch).unwrap_or_default();
                if is_late {
                    format!("{samples} deltas were not added: {why}; send deltas in order, or use cumulative temporality")
                } else {
                    format!("{series} new series were rejected: {why}; send fewer series or raise the limit")
                }
            });
            discard(context, push, reason, samples, rejections.example(reason));
        }
        // For an HA pair, buffer the request of a standby replica, or let the elected replica fill the gap
        // since a failover. A push with its own decoder has no body that could be decoded later.
        match replica.filter(|_| push.decoder.is_none()) {
            Some(replica) if replica.is_accepted => fill_gap(context, push, &replica).await,
            Some(replica) => {
                context.admission().standby.hold(&push.tenant, &replica, push.received_ns, push.body.clone());
            }
            None => {}
        }
        // Samples that another replica also sends count as written, or the client would conclude that they are lost. The
        // subtraction saturates, because a rejected series may also have rows for the start of its counter.
        let kept = |admitted: u64, rejected, duplicates| admitted.saturating_sub(rejected) + duplicates;
        let all = admitted.admitted;
        let samples = SampleCounts {
            samples: kept(all.samples, rejected.samples, duplicates.samples),
            histograms: kept(all.histograms, rejected.histograms, duplicates.histograms),
            exemplars: kept(all.exemplars, rejected.exemplars, duplicates.exemplars),
        };
        // For InfluxDB and Splunk senders, also report the samples that failed to overwrite a stored value.
        let ignored =
            if push.decoder.is_some() { overwrites::find_ignored(context, &batch).await } else { None };
        let (ignored, of_ignored) = ignored.unzip();
        let rejected = rejections.sample_count() + untranslatable.count + ignored.unwrap_or(0);
        let texts: Vec<String> =
            untranslatable.reasons.into_iter().chain(rejections.text()).chain(of_ignored).collect();
        let error = (!texts.is_empty()).then(|| PushError::bad_request(texts.join("\n")));
        let stored = samples.total().saturating_sub(removed);
        Ok(PushOutcome { stored, rejected, error, samples, ..PushOutcome::default() })
    }
}

/// Stores the buffered requests that `replica` sent while the previously elected replica was silent.
fn fill_gap<'a>(context: &'a PushContext, push: &'a Push, replica: &'a RequestReplica) -> BoxFuture<'a, ()> {
    let store = async |body| {
        let body = body::complete(context, body)?;
        let push = Arc::new(Push { input_bytes: body.bytes.len(), body: body.bytes, ..push.clone() });
        let (mut decoded, _lease) = steps::decode::<DecodedSamples>(context, &push, body.lease).await?;
        decoded.rows.admitted.replica = None;
        append(context, &push, decoded).await
    };
    // Boxed, because storing a request may fill a gap.
    Box::pin(async move {
        let AdmissionState { ha_tracker, standby, .. } = context.admission();
        let silent_since_ns = ha_tracker.predecessor_ns(&push.tenant, &replica.cluster);
        for body in standby.take(&push.tenant, replica, silent_since_ns) {
            if let Err(error) = store(body).await {
                let error = error.message();
                tracing::warn!(%error, "samples are missing since the last failover to another HA replica");
            }
        }
    })
}

/// Counts the samples in the streams of `batch` that the store has rejected.
fn rejected_samples(batch: &Batch, ack: &Ack) -> SampleCounts {
    let mut counts = SampleCounts::default();
    for (stream, reason) in ack.rejected_streams(batch) {
        if let RejectReason::LateDeltas { rows } = reason {
            counts.samples += rows;
            continue;
        }
        for row in stream.rows() {
            match Sample::decode(row.body) {
                Some(Sample::Histogram(_)) => counts.histograms += 1,
                Some(Sample::Exemplar(_)) => counts.exemplars += 1,
                _ => counts.samples += 1,
            }
        }
    }
    counts
}
