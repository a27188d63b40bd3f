//! Sends the outbox to topics of Kafka instead of a server.

use super::Client;
use super::request::Request;
use base::{Backoff, Error};
use kafka::Producer;
use std::time::{Duration, Instant};

/// First backoff after a failure. It is short, because most failures only mean that a partition has a new
/// leader.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// Maximum backoff. It can be short, because brokers do not ask for pauses and reject requests cheaply.
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl Client {
    /// Produces `request` to Kafka, retrying until all of it is either stored or permanently rejected.
    pub(super) async fn produce(&self, producer: &Producer, request: &Request<'_>) {
        let tenant = Some(("X-Scope-OrgID", request.tenant())).filter(|(_, tenant)| !tenant.is_empty());
        let headers: Vec<_> = tenant.into_iter().chain(self.config.headers.iter()).collect();
        let note = |error: &Error| self.note_failure(&error.to_string());
        let pauses = &self.config.backoff_config;
        let pauses = Backoff::new(
            FIRST_PAUSE.min(pauses.min_period.duration()),
            PAUSE_MAX.min(pauses.max_period.duration()),
        );
        let streams = request.streams();
        let started = Instant::now();
        let result = producer.write(request.outgoing(&streams), &headers, pauses, &note).await;
        self.status.lock().error = None;
        let written = match result {
            Ok(written) => written,
            Err(error) => return self.note_rejection(request, request.lines(), 400, &error.to_string()),
        };
        self.metrics.request_seconds("200").observe(started.elapsed().as_secs_f64());
        self.metrics.encoded_bytes.add(written.bytes as f64);
        self.metrics.sent_bytes.add(written.bytes as f64);
        if written.too_large > 0 {
            let text = "a log line, sample or span is larger than the topic's max.message.bytes or the \
                 broker's request limit";
            return self.note_rejection(request, written.too_large, 413, text);
        }
        self.note_sent(request);
    }
}
