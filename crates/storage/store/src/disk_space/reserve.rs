//! The reserve on the disk of the blocks: the space that flushes, the catalogue and retention need, and that pushes may not take.
//!
//! It is a fixed margin plus the space needed to flush all heads. A disk with only the write-ahead log needs
//! no reserve, because truncating the log takes no space.

use crate::engine::Engine;
use base::disk::DiskSpace;
use base::unit::MINUTE_NS;
use base::{Error, Result};
use model::batch::BatchStream;
use model::{Batch, OwnStream, Signal};
use std::sync::atomic::Ordering::Relaxed;

/// The margin is this fraction of the disk, and at most the size of two large blocks, so that retention can rewrite one.
const MARGIN_SHARE: u64 = 64;
const MARGIN_BYTES_MAX: u64 = 256 << 20;

/// After a push is rejected, the disk counts as full for this long unless that push would fit again, even if
/// smaller pushes fit.
const FULL_FOR_NS: i64 = MINUTE_NS;

/// Time for which a shortage of space hastens retention. The objects of removed blocks are deleted within it.
const SHORTAGE_NS: i64 = 3 * MINUTE_NS;

/// Upper bound for the bytes of blocks, with their filters and keys, that one byte of the write-ahead log
/// turns into.
const BLOCK_BYTES_PER_WAL_BYTE: u64 = 2;

/// The part of the reserve that does not depend on the heads.
pub fn margin_bytes(space: DiskSpace) -> u64 {
    (space.total_bytes / MARGIN_SHARE).min(MARGIN_BYTES_MAX)
}

impl Engine {
    /// The present size of the reserve on a disk with `space`.
    pub(super) fn reserve_bytes(&self, space: DiskSpace) -> u64 {
        // The next blocks are bounded both by the heads' memory and by the WAL's size. The smaller bound is
        // used, because series take many times as much memory as their WAL records.
        let wal_bytes: u64 =
            Signal::ALL.iter().map(|signal| self.block_disk.wal_bytes[*signal].load(Relaxed)).sum();
        margin_bytes(space) + self.head_budget.used_bytes().min(BLOCK_BYTES_PER_WAL_BYTE * wal_bytes)
    }

    /// Free bytes beyond the reserve; `u64::MAX` if the blocks are on no disk.
    pub fn spare_bytes(&self) -> u64 {
        let space = self.block_disk.space(self.clock.monotonic_ns());
        space.map_or(u64::MAX, |space| space.free_bytes.saturating_sub(self.reserve_bytes(space)))
    }

    /// Whether the disk of the blocks has no space for pushes.
    pub fn is_disk_full(&self) -> bool {
        let rejection = *self.block_disk.last_rejection.lock();
        let recent = rejection.filter(|(at_ns, _)| self.clock.monotonic_ns() - at_ns < FULL_FOR_NS);
        self.spare_bytes() < recent.map_or(1, |(_, needed_bytes)| needed_bytes)
    }

    /// Whether the disk is full or nearly so, or was a moment ago. A compactor has no heads, and so must not wait until its own
    /// reserve is reached.
    pub(super) fn is_short_of_space(&self) -> bool {
        let is_short = self.is_disk_full()
            || self
                .block_disk
                .space(self.clock.monotonic_ns())
                .is_some_and(|space| self.spare_bytes() < margin_bytes(space));
        let now_ns = self.clock.monotonic_ns();
        let mut last_ns = self.block_disk.last_shortage_ns.lock();
        if is_short {
            *last_ns = Some(now_ns);
        }
        last_ns.is_some_and(|last_ns| now_ns - last_ns < SHORTAGE_NS)
    }

    /// Whether `batch` belongs to the notification log and fits into the first half of the margin. Without that log, a restart on a
    /// full disk would leave incidents open.
    fn may_use_margin(&self, batch: &Batch, needed_bytes: u64) -> bool {
        let own_stream = |stream: BatchStream<'_>| OwnStream::of(self.signal, stream.labels);
        let fits = |space: DiskSpace| {
            space.free_bytes >= self.reserve_bytes(space) - margin_bytes(space) / 2 + needed_bytes
        };
        batch.streams().all(|stream| own_stream(stream) == Some(OwnStream::SentNotifications))
            && self.block_disk.space(self.clock.monotonic_ns()).is_some_and(fits)
    }

    /// Checks that the reserve stays free if `batch` is stored in a block, and also in the write-ahead log if
    /// that is on the same disk.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Any tenant may see the message, so it has no paths and no sizes.
    pub fn check_reserve(&self, batch: &Batch) -> Result<()> {
        let batch_bytes = batch.bytes().len() as u64;
        let needed_bytes = if self.block_disk.has_wal { 2 * batch_bytes } else { batch_bytes };
        if self.spare_bytes() >= needed_bytes || self.may_use_margin(batch, needed_bytes) {
            self.block_disk.wal_bytes[self.signal].fetch_add(batch_bytes, Relaxed);
            return Ok(());
        }
        *self.block_disk.last_rejection.lock() = Some((self.clock.monotonic_ns(), needed_bytes));
        if self.block_disk.has_wal {
            self.wal.metrics().disk_full.inc();
        }
        Err(Error::unavailable(
            "the disk of the server is full; try again when its operator has enlarged the disk or set retention",
        ))
    }
}
