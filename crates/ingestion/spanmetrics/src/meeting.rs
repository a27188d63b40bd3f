//! Forwards unpaired spans to the cluster node that pairs the spans of their trace.

use crate::SpanMetrics;
use crate::moving_spans::{MovingSpan, decode, encode};
use base::Result;
use futures_util::future::join_all;
use model::span::TraceId;
use model::{BoxFuture, Tenant};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Number of groups that traces are sharded into. All spans of a group are paired on one node.
const GROUPS: usize = 64;

/// Interval between checks for spans to forward.
const INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of spans in one message. With long names, such a message takes a few megabytes.
const MESSAGE_SPANS_MAX: usize = 10_000;

/// The other nodes of a cluster that generate span metrics.
pub trait MeetingPlaces: Send + Sync {
    /// Name of the node that pairs the spans of the traces in `group`, or `None` if it is this node.
    fn node(&self, group: usize) -> Option<Arc<str>>;

    /// Sends a message to the node called `name`, which passes it to [`SpanMetrics::receive`].
    fn send<'a>(&'a self, name: &'a str, message: Vec<u8>) -> BoxFuture<'a, Result<()>>;

    /// Passes `message` through [`SpanMetrics::answer_claim`] on the nodes of `tenant`. `local` answers for this node.
    fn relay<'a>(
        &'a self,
        tenant: &'a Tenant,
        message: Vec<u8>,
        local: &'a (dyn Fn(&[u8]) -> Result<Vec<u8>> + Sync),
    ) -> BoxFuture<'a, Result<Vec<u8>>>;
}

/// The group of a trace. It uses the last byte of the trace ID, which is random in every ID format.
fn group(trace: &TraceId) -> usize {
    usize::from(trace[15]) % GROUPS
}

impl SpanMetrics {
    /// Periodically forwards unpaired spans to the nodes that pair their traces. Never returns.
    pub(crate) async fn run_moves(&self) {
        while let Some(places) = &self.meeting_places {
            tokio::time::sleep(INTERVAL).await;
            self.move_spans(&**places).await;
        }
    }

    /// Forwards the spans that are paired on other nodes. Spans that cannot be sent keep waiting on this node.
    async fn move_spans(&self, places: &dyn MeetingPlaces) {
        let nodes: Vec<Option<Arc<str>>> = (0..GROUPS).map(|group| places.node(group)).collect();
        let mut moves: BTreeMap<&str, Vec<MovingSpan>> = BTreeMap::new();
        for (tenant, metrics) in self.tenants() {
            for (key, span) in metrics.lock().take_moving(|trace| nodes[group(trace)].is_some()) {
                if let Some(node) = &nodes[group(&key.0)] {
                    moves.entry(node).or_default().push(MovingSpan { tenant: tenant.clone(), key, span });
                }
            }
        }
        join_all(moves.into_iter().map(|(node, spans)| self.send_spans(places, node, spans))).await;
    }

    async fn send_spans(&self, places: &dyn MeetingPlaces, node: &str, spans: Vec<MovingSpan>) {
        let mut is_reached = true;
        for spans in spans.chunks(MESSAGE_SPANS_MAX) {
            if is_reached && let Err(error) = places.send(node, encode(spans)).await {
                tracing::debug!(%node, %error, "cannot send spans for the service graph to another node");
                is_reached = false;
            }
            if !is_reached {
                self.pair(spans);
            }
        }
    }

    /// Receives spans that another node has forwarded because this node pairs the spans of their traces.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] for a damaged message.
    pub fn receive(&self, message: &[u8]) -> Result<()> {
        self.pair(&decode(message)?);
        Ok(())
    }

    /// Looks for the counterparts of `spans` here. They do not move again.
    fn pair(&self, spans: &[MovingSpan]) {
        for spans in spans.chunk_by(|span, next| span.tenant == next.tenant) {
            let Some(MovingSpan { tenant, .. }) = spans.first() else { continue };
            self.with_metrics(tenant, |metrics, now_ns| metrics.pair(spans, now_ns));
        }
    }
}

#[cfg(test)]
mod tests;
