//! Pushes of spans: OTLP, Jaeger and Zipkin.

use crate::body::BodyLease;
use crate::context::{LimitKind, PushContext};
use crate::push::{INLINE_BYTES_MAX, Push};
use crate::rows::{AdmittedRows, scaled_bytes};
use base::metrics::Metric;
use http::StatusCode;
use limits::Limits;
use model::{Ack, Batch, RejectReason, Signal};
use push_admission::RateLimit;
use push_admission::samples::{CachedMetadata, MetadataByMetric};
use push_admission::spans::{AdmittedSpans, admit};
use wire::port::{self, PushError, PushOutcome};
use wire::series::MetricType;

static SPANS_RECEIVED: Metric = Metric::counter(
    "tempo_distributor_spans_received_total",
    "Spans in exports, before any check.",
    &["tenant"],
);

static BYTES_RECEIVED: Metric =
    Metric::counter("tempo_distributor_bytes_received_total", "Bytes of admitted spans.", &["tenant"]);

static DISCARDED: Metric =
    Metric::counter("tempo_discarded_spans_total", "Spans that were not stored.", &["reason", "tenant"]);

static ATTRIBUTES_TRUNCATED: Metric = Metric::counter(
    "tempo_distributor_attributes_truncated_total",
    "Truncated names and texts of attributes.",
    &["tenant"],
);

impl AdmittedRows for AdmittedSpans {
    const SIGNAL: Signal = Signal::Span;

    fn decode(context: &PushContext, push: &Push, lease: &mut BodyLease) -> Result<Self, PushError> {
        let bytes_max = context.config().distributor.max_decompressed_size.0;
        let message = lease.unpack(&push.format, &push.body, bytes_max)?;
        push.format.message.check_content(Signal::Span, &message)?;
        let spans = port::spans(&push.format.message, &message)?;
        let sizes = &context.admission().trace_sizes;
        Ok(admit(spans, &push.tenant, &push.limits, sizes, push.received_ns))
    }

    fn replace_batch(&mut self, batch: Batch) {
        self.bytes = scaled_bytes(self.bytes, &self.batch, &batch);
        self.batch = batch;
    }

    fn count(&self, context: &PushContext, push: &Push) {
        let registry = context.registry();
        let labels = [push.tenant.as_str()];
        registry.counter(&SPANS_RECEIVED, &labels).add(self.received as f64);
        registry.counter(&BYTES_RECEIVED, &labels).add(self.bytes as f64);
        if self.truncated > 0 {
            registry.counter(&ATTRIBUTES_TRUNCATED, &labels).add(self.truncated as f64);
        }
        count_discarded(context, push, "invalid_span", self.invalid, &self.rejected.reason);
        count_discarded(context, push, "trace_too_large", self.too_large, &self.too_large_text);
    }

    fn rate(&self, limits: &Limits) -> Option<(RateLimit, u64)> {
        let rate = limits.ingestion_rate_limit_bytes.0;
        let burst = limits.ingestion_burst_size_bytes.0;
        let limit = RateLimit { per_second: rate as f64, burst: burst as f64 };
        (rate > 0).then_some((limit, self.bytes))
    }

    fn above_rate(&self, context: &PushContext, push: &Push) -> PushError {
        let spans = self.batch.row_count();
        let limits = &push.limits;
        context.note_rejection(&push.tenant, Signal::Span, LimitKind::Rate);
        let text = format!(
            "RATE_LIMITED: ingestion rate limit (ingestion_rate_limit_bytes: {} bytes per second, \
             ingestion_burst_size_bytes: {} bytes) exceeded by {spans} spans of {} bytes of tenant {}; \
             send fewer spans or raise the limit",
            limits.ingestion_rate_limit_bytes.0, limits.ingestion_burst_size_bytes.0, self.bytes, push.tenant
        );
        count_discarded(context, push, "rate_limited", spans, &text);
        PushError::new(StatusCode::TOO_MANY_REQUESTS, text)
    }

    async fn finish(self, context: &PushContext, push: &Push, ack: &Ack) -> Result<PushOutcome, PushError> {
        let Self { batch, mut rejected, .. } = self;
        if !push.is_import {
            count_in_metrics(context, &batch, ack).await?;
        }
        let mut stored = batch.row_count();
        for (stream, reason) in ack.rejected_streams(&batch) {
            let is_rate = matches!(reason, RejectReason::StreamRate { .. });
            context.note_rejection(
                &push.tenant,
                Signal::Span,
                if is_rate { LimitKind::Rate } else { LimitKind::Cardinality },
            );
            let (reason, limit) = match reason {
                RejectReason::StreamLimit { limit, .. } | RejectReason::OwnerLimit { limit } => {
                    ("live_traces_exceeded", format!("{limit} streams"))
                }
                RejectReason::StreamRate { limit_bytes, .. } => {
                    ("rate_limited", format!("{limit_bytes} bytes per second"))
                }
                RejectReason::LateDeltas { .. } => continue,
            };
            let text = format!("the store rejected spans of {}, its limit is {limit}", stream.labels);
            count_discarded(context, push, reason, stream.row_count, &text);
            stored -= stream.row_count;
            (0..stream.row_count).for_each(|_| rejected.add(|| text.clone()));
        }
        let error = (rejected.count > 0).then(|| PushError::bad_request(rejected.reason));
        Ok(PushOutcome { stored, rejected: rejected.count, error, ..PushOutcome::default() })
    }
}

/// Counts the stored spans of `batch` in the span metrics.
async fn count_in_metrics(context: &PushContext, batch: &Batch, ack: &Ack) -> Result<(), PushError> {
    let Some(span_metrics) = context.parts().span_metrics.clone().filter(|_| !batch.is_empty()) else {
        return Ok(());
    };
    let rejected: Vec<_> = ack.rejected.iter().map(|rejected| rejected.stream).collect();
    let stored = if rejected.is_empty() { batch.clone() } else { batch.without_streams(&rejected) };
    let is_short = stored.bytes().len() <= INLINE_BYTES_MAX;
    let is_new_tenant = span_metrics.clone().count(stored, context.pool().clone(), is_short).await?;
    if is_new_tenant {
        context.admission().metric_metadata.put(batch.tenant(), metric_metadata());
    }
    span_metrics.keep_counts(batch.tenant()).await;
    Ok(())
}

/// Type and help text of the span metrics.
fn metric_metadata() -> MetadataByMetric {
    let counters = spanmetrics::COUNTERS.map(|metric| (metric, MetricType::Counter));
    let histograms = spanmetrics::HISTOGRAMS.map(|metric| (metric, MetricType::Histogram));
    let metadata = |((name, help), kind): ((&str, &str), MetricType)| {
        (name.to_owned(), CachedMetadata { kind, help: help.to_owned(), unit: String::new() })
    };
    counters.into_iter().chain(histograms).map(metadata).collect()
}

fn count_discarded(context: &PushContext, push: &Push, reason: &str, spans: u64, example: &str) {
    if spans > 0 {
        context.registry().counter(&DISCARDED, &[reason, push.tenant.as_str()]).add(spans as f64);
        push.note_discard(context, Signal::Span, reason, spans, example);
    }
}
