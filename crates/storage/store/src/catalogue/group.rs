//! Commits of several flushes as one entry.
//!
//! Each entry costs requests to the bucket, and a copy of the state with all tenants. When many tenants are
//! flushed at the same time, their changes therefore wait for each other and become one entry.
//!
//! Each flush queues its change and then takes the lock of the log. The first to get the lock waits briefly
//! for the other announced flushes, commits all queued changes, and sends each flush its outcome. The others
//! find their outcome when they get the lock.

use super::entry::Change;
use super::{Catalogue, LogStatus, RACES_MAX, too_many_races};
use base::Result;
use model::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, timeout_at};

/// Maximum time for which a change waits for others.
const WAIT_MAX: Duration = Duration::from_millis(250);

/// Flushes that commit their changes together.
#[derive(Debug, Default)]
pub struct FlushGroup {
    /// Number of announced flushes.
    announced: AtomicUsize,
    waiting: Mutex<Vec<WaitingChange>>,
    /// Notified when `announced` or `waiting` has changed.
    changed: Notify,
}

#[derive(Debug)]
struct WaitingChange {
    change: Arc<Change>,
    reply: oneshot::Sender<Result<bool>>,
}

/// Announces that a flush is about to commit its change. Other changes wait for it until this is dropped.
#[derive(Debug)]
pub struct FlushAnnouncement<'c>(&'c FlushGroup);

impl Drop for FlushAnnouncement<'_> {
    fn drop(&mut self) {
        self.0.announced.fetch_sub(1, Ordering::Relaxed);
        self.0.changed.notify_one();
    }
}

impl FlushGroup {
    /// Waits until the changes of all announced flushes are here, at most [`WAIT_MAX`].
    async fn wait_for_announced(&self) {
        let deadline = Instant::now() + WAIT_MAX;
        while self.waiting.lock().len() < self.announced.load(Ordering::Relaxed) {
            if timeout_at(deadline, self.changed.notified()).await.is_err() {
                return;
            }
        }
    }
}

impl Catalogue {
    /// Announces a flush that will soon call [`Catalogue::commit_flush`].
    pub fn announce_flush(&self) -> FlushAnnouncement<'_> {
        self.flushes.announced.fetch_add(1, Ordering::Relaxed);
        FlushAnnouncement(&self.flushes)
    }

    /// Commits a flush's change, in one entry together with the changes from other flushes. Returns false if
    /// an added block has a tombstone or was deleted. Repeating a commit is harmless.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`].
    pub fn commit_flush<'a>(&'a self, change: &'a Arc<Change>) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            loop {
                let (reply, mut outcome) = oneshot::channel();
                self.flushes.waiting.lock().push(WaitingChange { change: change.clone(), reply });
                self.flushes.changed.notify_one();
                let mut log = self.log.lock().await;
                match outcome.try_recv() {
                    Ok(outcome) => return outcome,
                    // The task that was committing this change was cancelled.
                    Err(TryRecvError::Closed) => continue,
                    Err(TryRecvError::Empty) => {}
                }
                self.flushes.wait_for_announced().await;
                let waiting = std::mem::take(&mut *self.flushes.waiting.lock());
                self.commit_waiting(&mut log, waiting).await;
                self.maintain_log(&mut log).await;
                if let Ok(outcome) = outcome.try_recv() {
                    return outcome;
                }
            }
        })
    }

    async fn commit_waiting(&self, log: &mut LogStatus, mut waiting: Vec<WaitingChange>) {
        // A cancelled flush is repeated later.
        waiting.retain(|waiting| !waiting.reply.is_closed());
        let changes: Vec<Arc<Change>> = waiting.iter().map(|waiting| waiting.change.clone()).collect();
        match self.commit_together(log, &changes).await {
            Ok(committed) => {
                for (waiting, is_committed) in waiting.into_iter().zip(committed) {
                    let _ = waiting.reply.send(Ok(is_committed));
                }
            }
            Err(error) => {
                for waiting in waiting {
                    let _ = waiting.reply.send(Err(bucket::copy_error(&error)));
                }
            }
        }
    }

    /// Commits `changes` as one entry. Returns for each whether it is committed. Those whose blocks may not be added
    /// are left out.
    async fn commit_together(&self, log: &mut LogStatus, changes: &[Arc<Change>]) -> Result<Vec<bool>> {
        let nonce = rand::random();
        for race in 0..RACES_MAX {
            let state = self.state_for_commit(log, race > 0).await?;
            let mut entry = Change::default();
            let mut committed = Vec::with_capacity(changes.len());
            for change in changes {
                let is_done = state.is_committed(change);
                let is_free = !is_done && self.may_add_blocks(&state, change).await?;
                if is_free {
                    entry.added.extend_from_slice(&change.added);
                    entry.checkpoints.extend_from_slice(&change.checkpoints);
                }
                committed.push(is_done || is_free);
            }
            if entry == Change::default() || self.create_entry(log, state.sequence + 1, &entry, nonce).await?
            {
                return Ok(committed);
            }
        }
        Err(too_many_races())
    }
}
