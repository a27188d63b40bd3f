//! Functions by which sources submit their data. Each of them waits under backpressure, and must not be
//! cancelled.

use super::Job;
use crate::entry::{Entry, SourceId};
use crate::held;
use crate::outbox::{Delivery, Protocol, SignalRequest};
use crate::stage::Flush;
use base::{Error, Result};
use bytes::Bytes;
use model::{Labels, Signal};
use std::net::IpAddr;
use std::sync::atomic::Ordering;
use tokio::sync::oneshot;
use wire::WireError;

/// Key of a source in the outbox, and its position after the lines that are sent. An empty position removes the key.
pub type SourcePosition = (String, String);

impl Job {
    /// Passes lines through the stages and on to the outbox. `name` is the source under which the status
    /// counts them. `Entry::source` identifies the input that they came from, such as a connection, or is 0.
    /// Lines that stages hold are stored together with `position`.
    pub async fn send(&self, name: &str, entries: Vec<Entry>, position: Option<SourcePosition>) {
        self.send_and_notify(name, entries, position, None).await;
    }

    /// Like [`Job::send`], but waits for the disk. The source may acknowledge the lines if it returns `true`.
    pub async fn send_durably(
        &self,
        name: &str,
        entries: Vec<Entry>,
        position: Option<SourcePosition>,
    ) -> bool {
        let (notify, stored) = oneshot::channel();
        self.send_and_notify(name, entries, position, Some(notify)).await;
        stored.await.is_ok()
    }

    async fn send_and_notify(
        &self,
        name: &str,
        entries: Vec<Entry>,
        position: Option<SourcePosition>,
        stored: Option<oneshot::Sender<()>>,
    ) {
        // A call that only stores a position must not add a source to the status.
        let has_lines = !entries.is_empty();
        if has_lines {
            let bytes = entries.iter().map(|entry| entry.line.len() as u64).sum();
            self.note_lines(name, entries.len() as u64, bytes, self.clock.now_ns(), None);
        }
        let mut held = self.held.lock().await;
        let (mut delivery, pause) = {
            let mut pipeline = if has_lines { self.stages_for(name) } else { self.pipeline.lock() };
            let mut delivery = held.process(&mut pipeline, entries);
            if self.is_closed.load(Ordering::Relaxed) {
                // A slow request can finish after the job has closed. No flush timer runs any more, and the
                // position keys belong to the next job, so nothing may be held.
                held.flush(&mut pipeline, Flush::All, &mut delivery);
                delivery = Delivery { entries: delivery.entries, ..Delivery::default() };
            }
            (delivery, pipeline.take_pause())
        };
        delivery.positions.extend(position);
        self.deliver_unless_empty(Delivery { stored, ..delivery }).await;
        drop(held);
        super::sleep_unless_zero(pause).await;
    }

    /// Lets the stages learn the timestamp format from lines that `input` is about to send.
    pub fn learn(&self, input: SourceId, labels: &Labels, lines: &[&str]) {
        self.pipeline.lock().learn(held::stream_id(input, labels, None), lines, crate::stage::LineAge::Live);
    }

    /// Sends the held lines of an input that has ended, and forgets the input.
    pub async fn end_input(&self, input: SourceId) {
        self.flush(Flush::Source(input)).await;
        self.end_source(input);
    }

    /// Sends a request in OTLP protobuf along `send_to`, and waits for the disk.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] if a processor rejects it; [`base::ErrorKind::Unavailable`] if it cannot be stored.
    pub async fn emit(&self, signal: Signal, body: Bytes) -> Result<()> {
        let protocol = match signal {
            Signal::Line => Protocol::OtlpLogs,
            Signal::Sample => Protocol::OtlpMetrics,
            Signal::Span => Protocol::OtlpTraces,
        };
        self.note_lines(&self.name, 1, body.len() as u64, self.clock.now_ns(), None);
        match self.store_requests(vec![SignalRequest { protocol, tenant: None, body }], None).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(Error::unavailable("the agent is shutting down, or its disk is full")),
            Err(error) => Err(Error::invalid(error.to_string())),
        }
    }

    /// Sends requests along `send_to`. The source may acknowledge them if it returns `true`.
    ///
    /// # Errors
    /// The errors of [`crate::graph::GraphInput::requests`].
    pub async fn store_requests(
        &self,
        requests: Vec<SignalRequest>,
        peer: Option<IpAddr>,
    ) -> std::result::Result<bool, WireError> {
        let has_entries =
            requests.iter().any(|request| crate::graph::becomes_entries(request.protocol.signal()));
        let turn = if has_entries { self.graph().turn().await } else { None };
        let delivery = self.input.requests(requests, peer, self.clock.now_ns())?;
        Ok(self.store_in_turn(delivery, turn).await)
    }

    /// Waits until everything that was sent so far is in the outbox.
    pub async fn wait_until_stored(&self) {
        self.context.intake.store(Delivery::default()).await;
    }

    /// Sends the lines that stages release.
    pub(in crate::source) async fn flush(&self, which: Flush) {
        let mut held = self.held.lock().await;
        let mut delivery = Delivery::default();
        held.flush(&mut self.pipeline.lock(), which, &mut delivery);
        self.deliver_unless_empty(delivery).await;
    }

    /// Sends all held lines, and holds none from now on.
    pub(in crate::source) async fn close(&self) {
        let mut held = self.held.lock().await;
        let mut delivery = Delivery::default();
        self.is_closed.store(true, Ordering::Relaxed);
        held.flush(&mut self.pipeline.lock(), Flush::All, &mut delivery);
        self.deliver_unless_empty(delivery).await;
    }

    /// Restores the lines that stages held when an earlier process was killed.
    pub(in crate::source) async fn restore(&self) {
        let mut held = self.held.lock().await;
        // Outboxes of older versions have held lines of these sources under the kind `push`.
        let had_old_keys = ["push_source", "kafka_source"]
            .iter()
            .any(|kind| held.prefix() == held::prefix(kind, &self.name));
        let mut prefixes = vec![held.prefix().to_owned()];
        prefixes.extend(had_old_keys.then(|| self.key("push", "")));
        for prefix in prefixes {
            let delivery = held.restore(&mut self.pipeline.lock(), self.outbox(), &prefix);
            self.deliver_unless_empty(delivery).await;
        }
    }

    async fn deliver_unless_empty(&self, delivery: Delivery) {
        if !delivery.entries.is_empty() || !delivery.positions.is_empty() || delivery.stored.is_some() {
            self.deliver(delivery).await;
        }
    }
}
