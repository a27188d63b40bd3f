//! Span metrics for the shop's past. The server leaves these spans out of its metrics, because they are late.

use super::scrape::ScrapedSample;
use super::shop::ShopSpan;
use base::metrics::Registry;
use base::unit::{MS_NS, SECOND_NS};
use base::{Clock, Result, hex};
use limits::Limits;
use model::attribute::Value;
use model::sample::decode_float;
use model::span::{Origin, Span};
use model::{Ack, Append, Batch, BatchBuilder, BoxFuture, RowRef, Signal, Tenant};
use spanmetrics::SpanMetrics;
use std::sync::Arc;
use tokio::sync::Mutex;

/// The maximum age, in seconds, of spans that the demo's server counts itself. At startup it counts all of these at once.
pub const SLACK_S: i64 = 20;

/// Samples with their times in Unix milliseconds.
#[derive(Default)]
struct SampleBuffer(Mutex<Vec<(i64, ScrapedSample)>>);

impl Append for SampleBuffer {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        Box::pin(async move {
            let mut samples = self.0.lock().await;
            for stream in batch.streams() {
                let labels: Vec<_> =
                    stream.labels.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
                for row in stream.rows() {
                    if let Some(value) = decode_float(row.body) {
                        samples.push((row.ts_ns / MS_NS, (labels.clone(), value)));
                    }
                }
            }
            Ok(Ack::default())
        })
    }
}

/// The server's generator of span metrics, with a clock in the past.
pub struct PastMetrics {
    metrics: SpanMetrics,
    clock: Clock,
    buffer: Arc<SampleBuffer>,
}

impl PastMetrics {
    /// Begins at the Unix time `second`.
    pub fn new(second: i64) -> Self {
        let clock = Clock::manual(second * SECOND_NS);
        let buffer = Arc::<SampleBuffer>::default();
        let metrics = SpanMetrics::new(
            buffer.clone(),
            Limits::default().fixed(),
            clock.clone(),
            Registry::default(),
            None,
        );
        Self { metrics, clock, buffer }
    }

    /// Counts the spans of `second`.
    pub fn observe(&self, second: i64, spans: &[ShopSpan]) {
        let mut batch = BatchBuilder::new(Tenant::single(), Signal::Span, 0);
        for span in spans {
            add_span(&mut batch, span);
        }
        self.clock.advance(second * SECOND_NS - self.clock.now_ns());
        self.metrics.observe(&batch.build());
        self.clock.advance(SECOND_NS);
    }

    /// Returns the samples for the end of the last second.
    pub async fn collect(&self) -> Vec<(i64, ScrapedSample)> {
        self.metrics.flush().await;
        std::mem::take(&mut *self.buffer.0.lock().await)
    }
}

fn add_span(batch: &mut BatchBuilder, span: &ShopSpan) {
    let id = |text: &str| hex::decode(text.as_bytes()).unwrap_or_default();
    let text = |(name, value): (&str, &str)| (name.to_owned(), Value::String(value.to_owned()));
    let stored = Span {
        trace_id: id(&span.trace_id).try_into().unwrap_or_default(),
        span_id: id(&span.span_id).try_into().unwrap_or_default(),
        parent_id: id(&span.parent_id).try_into().unwrap_or_default(),
        name: span.name.into(),
        kind: span.kind as u8,
        status: if span.error.is_some() { 2 } else { 0 },
        duration_ns: span.duration_ns,
        attributes: span.attributes.iter().copied().map(text).collect(),
        ..Span::default()
    };
    let mut body = Vec::new();
    let mut origin = Origin::default();
    stored.encode_body(&mut body);
    origin.resource.attributes = span.moment.pod(span.service).attributes().map(text).into();
    batch.add_row(RowRef { ts_ns: span.start_ns, body: &body, metadata: stored.metadata().as_ref() });
    batch.end_stream(origin.labels().as_ref());
}
