//! Distribution of batches: the rows of each stream go to the ingester that leads it.
//!
//! ```text
//! batch ─▶ split by leader ─┬▶ this node:  its store is called
//!                           └▶ other node: operation `append_part`
//! ```
//!
//! A node that is unreachable or accepts no rows is skipped at once, and the next in rank gets the batch. If
//! a node does not answer within a second, the next in rank gets the same bytes too, and the first
//! acknowledgement counts. Readers deduplicate rows that are stored twice.
//!
//! A node without memory for new rows reports that it is busy, and is not skipped. Otherwise its load would
//! fill the next node.

mod ack;
mod owner;
mod part;
mod relay;
mod retry_budget;
mod service;
mod widths;

pub use owner::OwnerAppend;
pub use relay::Relay;
pub use service::AppendPartService;

use crate::ring::{Token, token};
use crate::suspects::Suspects;
use crate::transport::{MESSAGE_BYTES_MAX, Request, Transport};
use crate::view::{View, ViewReceiver};
use base::{Error, ErrorKind, Pool, Result};
use futures_util::future::{Either, join_all, select};
use model::batch::Compression;
use model::{Ack, Append, Batch, BoxFuture, RejectedStream};
use retry_budget::RetryBudget;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};
use widths::Widths;

/// Name of the operation that appends a part of a push, with the metadata that the ingester needs for its
/// limits.
pub const APPEND_PART: &str = "append_part";

/// Time after which a batch also goes to the next ingester.
const SECOND_TRY_AFTER: Duration = Duration::from_secs(1);
/// Time after which the client is told that its rows may not be stored. OpenTelemetry exporters give up after
/// five seconds.
const APPEND_TIMEOUT: Duration = Duration::from_secs(4);

/// Appends to the ingesters of a cluster. Clones share their state.
#[derive(Clone)]
pub struct Distributor(Arc<Inner>);

struct Inner {
    local: Option<Arc<dyn Append>>,
    transport: Arc<dyn Transport>,
    view: ViewReceiver,
    suspects: Suspects,
    pool: Pool,
    retry_budget: RetryBudget,
    widths: Widths,
}

/// One push on its way to the ingesters.
struct Push {
    view: Arc<View>,
    /// The tenant's streams are spread over at most 2^`width` leaders.
    width: u32,
    deadline: Instant,
}

/// Ingesters that a push skips, and the reason for skipping the last of them.
#[derive(Clone)]
struct SkippedIngesters {
    names: Vec<Arc<str>>,
    reason: String,
}

impl SkippedIngesters {
    fn with(&self, name: &Arc<str>, reason: String) -> Self {
        let mut names = self.names.clone();
        names.push(name.clone());
        Self { names, reason }
    }
}

impl Push {
    fn leader(&self, token: Token, passed_over: &SkippedIngesters) -> Option<Arc<str>> {
        self.view.ring().leader(token, |name| passed_over.names.contains(name)).cloned()
    }
}

impl Distributor {
    /// Distributes over the ingesters in `view`. `local` is the store of this node, if it is an ingester. Batches are compressed
    /// on `pool`.
    pub fn new(
        local: Option<Arc<dyn Append>>,
        transport: Arc<dyn Transport>,
        view: ViewReceiver,
        suspects: Suspects,
        pool: Pool,
    ) -> Self {
        let retry_budget = RetryBudget::default();
        let widths = Widths::default();
        Self(Arc::new(Inner { local, transport, view, suspects, pool, retry_budget, widths }))
    }
}

impl Append for Distributor {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let view = self.0.view.borrow().clone();
        match &self.0.local {
            Some(local) if view.is_alone() => local.append(batch),
            _ => Box::pin(self.0.distribute(view, batch)),
        }
    }
}

impl Inner {
    async fn distribute(&self, view: Arc<View>, batch: Batch) -> Result<Ack> {
        self.retry_budget.allow_for(batch.bytes().len());
        let width = self.widths.observe(&batch, &view);
        let leaders = (1u64 << width).min(view.ring().names().len() as u64);
        let batch = batch.with_leaders(leaders);
        let push = Push { view, width, deadline: Instant::now() + APPEND_TIMEOUT };
        let mut names = self.suspects.names();
        // Suspected nodes are skipped from the start, unless that would leave none.
        if push.view.ring().names().iter().all(|name| names.contains(name)) {
            names.clear();
        }
        let passed_over = SkippedIngesters { names, reason: "no ingester accepts data now".to_owned() };
        let sent = timeout_at(push.deadline, self.send(&push, batch, passed_over)).await;
        sent.unwrap_or_else(|_| {
            let seconds = APPEND_TIMEOUT.as_secs();
            Err(Error::unavailable(format!(
                "the ingesters did not acknowledge the data within {seconds} s; send it again"
            )))
        })
    }

    /// Sends each stream of `batch` to its first leader that is not in `passed_over`.
    fn send<'a>(
        &'a self,
        push: &'a Push,
        batch: Batch,
        passed_over: SkippedIngesters,
    ) -> BoxFuture<'a, Result<Ack>> {
        Box::pin(async move {
            let parts = batch.split(|stream| {
                let token = token(batch.tenant().as_str(), stream.fingerprint(), push.width);
                push.leader(token, &passed_over)
            });
            let passed_over = &passed_over;
            let sent = parts.into_iter().map(|part| async move {
                let leader = part.key.ok_or_else(|| Error::unavailable(passed_over.reason.clone()))?;
                let ack = self.send_part(push, &leader, part.batch, passed_over).await?;
                Ok::<_, Error>((ack, part.positions))
            });
            // All parts are awaited even if one fails, so that the other parts are not cancelled and sent again in vain.
            let mut rejected = Vec::new();
            for sent in join_all(sent).await {
                let (ack, positions) = sent?;
                rejected.extend(rejected_in_whole(ack, &positions));
            }
            rejected.sort_by_key(|rejected| rejected.stream);
            Ok(Ack { rejected })
        })
    }

    /// Sends `batch` to `leader`. If the leader is unavailable, the batch goes to the next in rank. If it is
    /// slow and the retry budget allows it, both are tried, and the first success counts.
    async fn send_part(
        &self,
        push: &Push,
        leader: &Arc<str>,
        batch: Batch,
        passed_over: &SkippedIngesters,
    ) -> Result<Ack> {
        let mut first = self.send_to(push, leader, batch.clone());
        match timeout(SECOND_TRY_AFTER, &mut first).await {
            Ok(Ok(ack)) => {
                self.suspects.remove(leader);
                return Ok(ack);
            }
            Ok(Err(error)) if error.kind() == ErrorKind::Unavailable => {
                self.suspects.add(leader);
                let reason = format!("ingester {leader} accepted no data: {error}");
                return self.send(push, batch, passed_over.with(leader, reason)).await;
            }
            Ok(Err(error)) => return Err(error),
            Err(_) => self.suspects.add(leader),
        }
        if !self.retry_budget.take(batch.bytes().len()) {
            return first.await;
        }
        let reason = format!("ingester {leader} does not answer");
        let second = self.send(push, batch, passed_over.with(leader, reason));
        match select(first, second).await {
            Either::Left((Ok(ack), _)) | Either::Right((Ok(ack), _)) => Ok(ack),
            Either::Left((Err(_), other)) | Either::Right((Err(_), other)) => other.await,
        }
    }

    fn send_to<'a>(&'a self, push: &'a Push, name: &'a str, batch: Batch) -> BoxFuture<'a, Result<Ack>> {
        if push.view.is_own(name)
            && let Some(local) = &self.local
        {
            return local.append(batch);
        }
        Box::pin(async move {
            let member = push.view.member(name).map(|status| &status.member);
            let member = member.ok_or_else(|| Error::unavailable(format!("ingester {name} has left")))?;
            let mut rejected: Vec<RejectedStream> = Vec::new();
            for chunk in batch.chunks(MESSAGE_BYTES_MAX - part::HEADER_BYTES_MAX) {
                let compressed = chunk.batch.compress(&self.pool, Compression::Small).await?;
                let body = part::encode(&compressed, &batch);
                let timeout = push.deadline.saturating_duration_since(Instant::now());
                let request = Request { operation: APPEND_PART, body, timeout };
                let answer = self.transport.send(&member.address, request).await?;
                rejected.extend(rejected_in_whole(ack::decode(&answer)?, &chunk.positions));
            }
            // A stream that comes in several chunks may be rejected in each.
            rejected.dedup_by_key(|rejected| rejected.stream);
            Ok(Ack { rejected })
        })
    }
}

/// Decodes `bytes` as each kind of message. The fuzz target calls this.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = ack::decode(bytes);
    let _ = part::decode(bytes::Bytes::copy_from_slice(bytes));
}

/// Maps the rejected streams of a part to their positions in the whole batch.
fn rejected_in_whole(ack: Ack, positions: &[usize]) -> impl Iterator<Item = RejectedStream> {
    let whole = move |rejected: RejectedStream| {
        positions.get(rejected.stream).map(|stream| RejectedStream { stream: *stream, ..rejected })
    };
    ack.rejected.into_iter().filter_map(whole)
}

#[cfg(test)]
mod tests;
