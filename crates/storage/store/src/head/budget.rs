//! Memory budget for the heads of all stores of a process.
//!
//! Rows that are in the WAL must be inserted, so heads may exceed the limit. The limit is enforced earlier:
//! an append reserves the memory for its rows before it writes to the WAL, and waits or fails if there is not
//! enough.
//!
//! The budget also counts the share of each store. A store may use all of it if the others are idle. When
//! memory gets short, only stores with a large share flush, because a store with few rows would write many
//! small blocks.
//!
//! Samples may exceed the limit by a margin. They are small, and most alerts depend on them, so a backlog of
//! lines or spans must not keep them out while nothing can be flushed.

use base::{Error, Result};
use model::{PerSignal, Signal};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Notify;

/// A store's share is large if it is at least the limit divided by this number.
const LARGE_SHARE: u64 = 8;
/// Samples may exceed the limit by the limit divided by this number.
const SAMPLE_MARGIN_SHARE: u64 = 8;
/// A replay may exceed the limit by the limit divided by this number. Replayed rows need not take exactly the memory that they
/// had, because they are in one head instead of two, and buffers grow in steps.
const REPLAY_MARGIN_SHARE: u64 = 2;

/// Memory budget as seen by the store of one signal. Clones share it.
#[derive(Clone, Debug)]
pub struct HeadBudget {
    inner: Arc<Inner>,
    signal: Signal,
}

#[derive(Debug)]
struct Inner {
    limit_bytes: u64,
    used_bytes: AtomicU64,
    /// Bytes used by each store.
    shares_bytes: PerSignal<AtomicU64>,
    freed: Notify,
}

/// Memory reserved for rows that are about to be inserted. Released when dropped.
#[derive(Debug)]
pub struct Reservation {
    budget: HeadBudget,
    bytes: u64,
}

impl HeadBudget {
    /// Creates a budget of `limit_bytes`.
    pub fn new(limit_bytes: u64) -> Self {
        let inner = Inner {
            limit_bytes,
            used_bytes: AtomicU64::new(0),
            shares_bytes: PerSignal::default(),
            freed: Notify::new(),
        };
        Self { inner: Arc::new(inner), signal: Signal::default() }
    }

    /// View of the same budget for the store of `signal`.
    pub fn for_signal(&self, signal: Signal) -> Self {
        Self { inner: self.inner.clone(), signal }
    }

    /// The limit in bytes.
    pub fn limit_bytes(&self) -> u64 {
        self.inner.limit_bytes
    }

    /// Bytes used and reserved by all stores.
    pub fn used_bytes(&self) -> u64 {
        self.inner.used_bytes.load(Ordering::Relaxed)
    }

    /// Bytes used and reserved by this store.
    pub fn share_bytes(&self) -> u64 {
        self.share().load(Ordering::Relaxed)
    }

    fn share(&self) -> &AtomicU64 {
        &self.inner.shares_bytes[self.signal]
    }

    /// Whether this store should flush: more than three quarters of the budget are used, and its share is
    /// large.
    pub fn should_flush(&self) -> bool {
        self.used_bytes() > self.inner.limit_bytes / 4 * 3 && self.has_large_share()
    }

    /// Whether this store must flush before it replays more rows: the limit and the margin of a replay are
    /// exceeded, and its share is large.
    pub fn must_flush(&self) -> bool {
        self.used_bytes() > self.limit_with_margin(REPLAY_MARGIN_SHARE) && self.has_large_share()
    }

    fn limit_with_margin(&self, share: u64) -> u64 {
        self.inner.limit_bytes.saturating_add(self.inner.limit_bytes / share)
    }

    /// Whether the share of this store is large, or the largest of all.
    fn has_large_share(&self) -> bool {
        let share = self.share_bytes();
        let others = self.inner.shares_bytes.values().into_iter().map(|bytes| bytes.load(Ordering::Relaxed));
        share >= self.inner.limit_bytes / LARGE_SHARE || others.max().is_none_or(|most| share >= most)
    }

    /// Reserves `bytes` if they are available.
    pub fn try_reserve(&self, bytes: u64) -> Option<Reservation> {
        let inner = &self.inner;
        let limit_bytes = if self.signal.has_floats() {
            self.limit_with_margin(SAMPLE_MARGIN_SHARE)
        } else {
            inner.limit_bytes
        };
        let fits = |used: u64| used.checked_add(bytes).filter(|sum| *sum <= limit_bytes);
        inner.used_bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, fits).ok()?;
        self.share().fetch_add(bytes, Ordering::Relaxed);
        Some(Reservation { budget: self.clone(), bytes })
    }

    /// Reserves `bytes`, and waits at most `wait` for them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when the whole budget is smaller than `bytes`,
    /// [`base::ErrorKind::Busy`] when too little memory was released in time.
    pub async fn reserve(&self, bytes: u64, wait: Duration) -> Result<Reservation> {
        if bytes > self.inner.limit_bytes {
            return Err(Error::limit(format!(
                "the batch needs {bytes} bytes of memory, more than the whole budget of {} bytes \
                 (trefoil.head_memory); send smaller batches",
                self.inner.limit_bytes
            )));
        }
        let waiting = async {
            loop {
                let freed = self.inner.freed.notified();
                tokio::pin!(freed);
                // Registers for notifications before checking, so that a release in between is not missed.
                freed.as_mut().enable();
                if let Some(reservation) = self.try_reserve(bytes) {
                    return reservation;
                }
                freed.await;
            }
        };
        tokio::time::timeout(wait, waiting).await.map_err(|_| {
            Error::busy(format!(
                "memory for new data is full until blocks are written to the bucket: {} of {} bytes are in \
                 use, {bytes} more are needed; try again later or raise trefoil.head_memory",
                self.used_bytes(),
                self.inner.limit_bytes
            ))
        })
    }

    /// Counts bytes taken by rows.
    pub fn charge(&self, bytes: u64) {
        self.inner.used_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.share().fetch_add(bytes, Ordering::Relaxed);
    }

    /// Releases bytes counted by [`HeadBudget::charge`].
    pub fn release(&self, bytes: u64) {
        if bytes > 0 {
            self.inner.used_bytes.fetch_sub(bytes, Ordering::Relaxed);
            self.share().fetch_sub(bytes, Ordering::Relaxed);
            self.inner.freed.notify_waiters();
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.release(self.bytes);
    }
}

#[cfg(test)]
mod tests;
