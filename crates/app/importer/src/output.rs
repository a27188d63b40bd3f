//! Sends the data of one worker to the server, with the rate limit and retries, and records finished work.

use crate::state::State;
use crate::target::{Server, Target};
use crate::{Options, Progress, halves};
use base::{Backoff, Error, Result};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::Deserialize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until};

/// Uncompressed size of a push.
pub const PUSH_BYTES: usize = 1 << 20;
/// How long a push is retried, so that an import survives a restart of the server.
const RETRY_TIME: Duration = Duration::from_secs(600);
/// Maximum number of rejections whose reasons are shown.
const SHOWN_REJECTIONS_MAX: u64 = 20;

/// The part of the output that all workers share.
pub struct Sender {
    server: Arc<dyn Server>,
    path: String,
    progress: Arc<Progress>,
    state: Arc<State>,
    rate_bytes: u64,
    /// The time until which earlier pushes have used up the rate limit.
    reserved_until: Mutex<Instant>,
    rejections: AtomicU64,
    runtime: Handle,
}

#[derive(Default, Deserialize)]
struct PushResponse {
    rejected: u64,
    #[serde(default)]
    deleted: u64,
    error: Option<String>,
    #[serde(skip)]
    is_too_large: bool,
}

impl Sender {
    pub fn new(
        options: &Options,
        server: Arc<dyn Server>,
        progress: Arc<Progress>,
        state: Arc<State>,
    ) -> Arc<Self> {
        Arc::new(Self {
            server,
            path: options.path(),
            progress,
            state,
            rate_bytes: options.rate_bytes,
            reserved_until: Mutex::new(Instant::now()),
            rejections: AtomicU64::new(0),
            runtime: Handle::current(),
        })
    }

    /// Returns the time at which the rate limit allows `bytes` more.
    fn reserve(&self, bytes: u64) -> Instant {
        let mut until = self.reserved_until.lock();
        *until = Instant::now().max(*until) + Duration::from_secs_f64(bytes as f64 / self.rate_bytes as f64);
        *until
    }

    /// Returns whether the server has accepted all rows.
    async fn send(&self, tenant: &str, body: Bytes, bytes: u64, rows: u64) -> Result<bool> {
        if self.rate_bytes > 0 {
            sleep_until(self.reserve(bytes)).await;
        }
        let PushResponse { rejected, deleted, error, .. } = self.send_in_parts(tenant, body, rows).await?;
        if rejected > 0 && self.rejections.fetch_add(1, Ordering::Relaxed) < SHOWN_REJECTIONS_MAX {
            // With `block_ingestion_status_code: 200`, the server discards rows without an error.
            let error = error.as_deref().unwrap_or("it gave no reason; check block_ingestion_until");
            let reason: String = error.trim().chars().take(1000).collect();
            (self.progress.warn)(&format!("the server rejected data of the tenant {tenant:?}: {reason}"));
        }
        let mut totals = self.progress.totals.lock();
        totals.rows += rows.saturating_sub(rejected).saturating_sub(deleted);
        totals.server_deleted_rows += deleted.min(rows);
        totals.rejected_rows += rejected.min(rows);
        totals.bytes += bytes;
        Ok(rejected == 0)
    }

    /// Sends `body`, splitting it in half as long as it is too large, and adds up the responses.
    async fn send_in_parts(&self, tenant: &str, body: Bytes, rows: u64) -> Result<PushResponse> {
        let mut parts = vec![(body, rows)];
        let mut total = PushResponse::default();
        while let Some((body, rows)) = parts.pop() {
            let response = self.send_with_retries(tenant, body.clone(), rows).await?;
            if response.is_too_large
                && let Some([first, second]) = halves(&body)
            {
                // `parts` is a stack, so the first half is pushed last. The row counts of the halves are
                // estimates.
                parts.extend([(second.into(), rows - rows / 2), (first.into(), rows / 2)]);
                continue;
            }
            total.rejected = total.rejected.saturating_add(response.rejected);
            total.deleted = total.deleted.saturating_add(response.deleted);
            total.error = total.error.or(response.error);
        }
        Ok(total)
    }

    /// Sends `body`, and retries connection errors and the statuses 408, 429 and 5xx for up to `RETRY_TIME`.
    /// The statuses 400, 413 and 422 count as a rejection of all `rows`, and any other status but 200 is an
    /// error.
    async fn send_with_retries(&self, tenant: &str, body: Bytes, rows: u64) -> Result<PushResponse> {
        let started = Instant::now();
        let mut has_warned = false;
        let mut backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
        loop {
            let failure = match self.server.request(tenant, &self.path, Some(body.clone())).await {
                Ok((200, text)) => {
                    let invalid =
                        |_| Error::invalid(format!("{} does not answer as Trefoil", self.server.address()));
                    return serde_json::from_str(&text).map_err(invalid);
                }
                Ok((status @ (400 | 413 | 422), text)) => {
                    let error = Some(text);
                    let is_too_large = status == 413;
                    return Ok(PushResponse { rejected: rows.max(1), deleted: 0, error, is_too_large });
                }
                Ok((status, text)) => {
                    let failure = format!("the server answered with status {status}: {}", text.trim());
                    if !matches!(status, 408 | 429 | 500..) {
                        return Err(Error::invalid(failure));
                    }
                    failure
                }
                Err(error) => error.to_string(),
            };
            if started.elapsed() >= RETRY_TIME {
                return Err(Error::unavailable(failure));
            }
            if started.elapsed() >= Duration::from_secs(2) && !std::mem::replace(&mut has_warned, true) {
                (self.progress.warn)(&format!(
                    "{failure}; retrying for up to {} minutes",
                    RETRY_TIME.as_secs() / 60
                ));
            }
            sleep(backoff.pause()).await;
        }
    }
}

/// The output of one worker. It has one push in flight while the next is prepared, so lines with equal times keep their order.
pub struct Output {
    sender: Arc<Sender>,
    in_flight: Option<JoinHandle<Result<bool>>>,
    has_rejection: bool,
}

impl Output {
    pub fn new(sender: Arc<Sender>) -> Self {
        Self { sender, in_flight: None, has_rejection: false }
    }

    pub fn block_on<F: Future>(&self, future: F) -> F::Output {
        self.sender.runtime.block_on(future)
    }

    pub fn progress(&self) -> &Progress {
        &self.sender.progress
    }

    /// Returns the size of pushes, which is smaller at a low rate so that the progress stays steady.
    pub fn push_bytes(&self) -> usize {
        match self.sender.rate_bytes {
            0 => PUSH_BYTES,
            rate => (rate / 8).min(PUSH_BYTES as u64) as usize,
        }
    }

    /// Starts to send the uncompressed protobuf `message`, when the push before it has ended.
    pub fn push(&mut self, target: &Arc<Target>, message: &[u8], rows: u64) -> Result<()> {
        let body = snap::raw::Encoder::new().compress_vec(message);
        let body =
            Bytes::from(body.map_err(|error| Error::bug("cannot compress a push").with_source(error))?);
        self.wait()?;
        let sender = self.sender.clone();
        let target = target.clone();
        let bytes = message.len() as u64;
        let _runtime = self.sender.runtime.enter();
        self.in_flight = Some(base::task::spawn_job("import_push", async move {
            sender.progress.unless_stopped(sender.send(&target.name, body, bytes, rows)).await
        }));
        Ok(())
    }

    fn wait(&mut self) -> Result<()> {
        if let Some(push) = self.in_flight.take() {
            let is_accepted =
                self.block_on(push).map_err(|error| Error::bug("a push failed").with_source(error))??;
            self.has_rejection |= !is_accepted;
        }
        Ok(())
    }

    /// Moves the progress bar.
    pub fn advance(&self, objects: u64, stored_bytes: u64) {
        let mut totals = self.progress().totals.lock();
        totals.objects += objects;
        totals.stored_bytes += stored_bytes;
    }

    /// Reports an object that cannot be read completely.
    pub fn problem(&self, text: String) {
        self.progress().totals.lock().problems += 1;
        (self.progress().warn)(&text);
    }

    /// Waits for the pushes. Returns whether the server has accepted all rows since the last call.
    pub fn flush(&mut self) -> Result<bool> {
        self.wait()?;
        Ok(!std::mem::take(&mut self.has_rejection))
    }

    /// Records `ids` as finished if [`Output::flush`] returns true.
    pub fn finish(&mut self, ids: &[u64]) -> Result<()> {
        if self.flush()? { self.sender.state.record(ids) } else { Ok(()) }
    }
}
