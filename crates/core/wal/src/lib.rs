//! Write-ahead log. An acknowledged record survives `kill -9` and power loss. The WAL does not interpret the
//! bytes of a record. The file layout is described in `docs/internals/format/wal.md`.
//!
//! ```text
//! append ─▶ queue (bounded in bytes) ─▶ writer thread: write a group, sync once ─▶ acknowledge all
//! open   ─▶ Replay: every record, oldest first; torn tails and damaged bytes are skipped
//! rotate ─▶ starts a segment and returns a position that separates old records from new ones
//! truncate_before(position) ─▶ removes segments that only hold records before the position
//! ```
//!
//! On a full disk, appends fail with [`base::ErrorKind::Unavailable`] and succeed again as soon as there is
//! space. Opening, replaying, rotating and truncating need no free space.
//!
//! Files are not preallocated: that makes syncs no cheaper on file systems that convert extents at the first write, and it hides
//! how full the disk is.

mod commit_delay;
mod directory;
mod inventory;
mod metrics;
mod options;
mod queue;
mod reader;
mod replay;
mod rewrite;
pub mod segment;
mod writer;

pub use metrics::Metrics;
pub use options::{Options, Sync};
pub use reader::Reader;
pub use replay::{Damage, Progress, Record, Replay};
pub use segment::Position;

use base::{Error, Result};
use bytes::Bytes;
use directory::Directory;
use futures_util::future::BoxFuture;
use queue::Queue;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::{oneshot, watch};
use writer::Writer;

/// A WAL that is open for appending. Clones share it. When the last clone is dropped, queued records are written and the WAL is closed.
#[derive(Clone, Debug)]
pub struct Wal(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    directory: Arc<Directory>,
    queue: Arc<Queue>,
    metrics: Metrics,
    at_open: Contents,
    /// The writer thread holds the sender and drops it when it ends.
    ended: watch::Receiver<()>,
    #[cfg(test)]
    faults: writer::Faults,
}

/// The state of the WAL's files at the time it was opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contents {
    /// The value of [`Wal::reach`] when the WAL was opened.
    pub reach: Position,
    /// Whether segments were missing that the WAL had not removed itself.
    pub lacks_segments: bool,
}

/// Disk usage of a WAL.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Number of segments.
    pub segments: usize,
    /// Total size of the segments.
    pub bytes: u64,
}

impl Wal {
    /// Opens the WAL in `dir` and creates the directory if it is missing. Blocks while it reads the last
    /// segment and truncates its torn tail. Records can be appended before the replay is finished.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be used or another process uses it;
    /// [`base::ErrorKind::Invalid`] when a newer program wrote it. Damage is not an error.
    pub fn open(dir: &Path, options: Options) -> Result<(Self, Replay)> {
        let metrics = Metrics::new(&options.registry, options.name);
        let (directory, lock) = Directory::open(dir)?;
        let directory = Arc::new(directory);
        let replay = Replay::open(Arc::clone(&directory), metrics.clone())?;
        let at_open = Contents { reach: directory.reach(), lacks_segments: directory.lacks_segments() };
        let queue = Arc::new(Queue::new(options.queue_bytes));
        let writer = Writer::new(Arc::clone(&directory), lock, Arc::clone(&queue), &options, metrics.clone());
        #[cfg(test)]
        let faults = writer.faults.clone();
        let (end, ended) = watch::channel(());
        let run = move || {
            writer.run();
            drop(end);
        };
        base::task::spawn_thread("wal", run).map_err(|e| {
            Error::unavailable("cannot start the writer thread of the write-ahead log").with_source(e)
        })?;
        let inner = Inner {
            directory,
            queue,
            metrics,
            at_open,
            ended,
            #[cfg(test)]
            faults,
        };
        Ok((Self(Arc::new(inner)), replay))
    }

    /// Appends `payload`. The record is as durable as [`Options::sync`] promises when the future returns its
    /// position. Waits while the queue is full. If the future is dropped early, the record may or may not be
    /// in the WAL.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk is full or fails, or the WAL is closed. The record is
    /// not acknowledged then, but a later replay may still return it. [`base::ErrorKind::Limit`] when the
    /// payload is longer than [`segment::PAYLOAD_MAX_BYTES`].
    pub fn append(&self, payload: Bytes) -> BoxFuture<'_, Result<Position>> {
        self.append_noting(payload, None)
    }

    /// Like [`Wal::append`], and sends the position to `written` as soon as the record is written. It may not be durable
    /// then, but no other record ever gets this position.
    ///
    /// # Errors
    /// Errors of [`Wal::append`]. A position may have been sent all the same.
    pub fn append_noting(
        &self,
        payload: Bytes,
        written: Option<oneshot::Sender<Position>>,
    ) -> BoxFuture<'_, Result<Position>> {
        Box::pin(async move {
            if payload.len() > segment::PAYLOAD_MAX_BYTES {
                return Err(Error::limit(format!(
                    "a record of {} bytes is too long, the write-ahead log takes at most {} bytes",
                    payload.len(),
                    segment::PAYLOAD_MAX_BYTES
                )));
            }
            let payload_checksum = segment::payload_checksum(&payload);
            let (reply, position) = oneshot::channel();
            self.0.queue.append(payload, payload_checksum, reply, written).await?;
            position.await.unwrap_or_else(|_| Err(stopped()))
        })
    }

    /// Enables group commit with a delay: frequent small records from independent senders wait up to 20 ms, so that they share one sync.
    pub fn share_syncs(&self) {
        self.0.queue.enable_commit_delay();
    }

    /// Starts a new segment and returns its first position. Records acknowledged before the call are before that position, records appended
    /// after it returns are at or after it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails or the WAL is closed.
    pub fn rotate(&self) -> BoxFuture<'_, Result<Position>> {
        Box::pin(async move {
            let (reply, position) = oneshot::channel();
            self.0.queue.rotate(reply)?;
            position.await.unwrap_or_else(|_| Err(stopped()))
        })
    }

    /// Returns all records that were acknowledged before the call, and perhaps later ones, oldest first. A segment that is
    /// removed in the meantime ends the iteration with an error.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails or the WAL is closed.
    pub fn read_again(&self) -> BoxFuture<'_, Result<Replay>> {
        Box::pin(async move {
            // Rotate first, so that only closed segments are read, which no longer change.
            let end = self.rotate().await?;
            Ok(Replay::of_segments_before(end.segment, Arc::clone(&self.0.directory), self.0.metrics.clone()))
        })
    }

    /// Returns a reader that starts at `from` and follows new appends. The records it returns may not be durable yet.
    pub fn reader(&self, from: Position) -> Reader {
        Reader::new(Arc::clone(&self.0.directory), self.0.metrics.clone(), from)
    }

    /// Replaces the payload of every record in `segment` by the result of `change`. The segment must be older
    /// than the newest one. Records keep their positions. Does blocking disk I/O.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails, [`base::ErrorKind::Invalid`] for the newest segment. Nothing has changed
    /// then.
    pub fn rewrite_segment(&self, segment: u64, change: impl FnMut(Bytes) -> Bytes) -> Result<()> {
        if self.0.directory.newest().is_none_or(|newest| newest <= segment) {
            return Err(Error::invalid(format!("segment {segment} is still written")));
        }
        rewrite::rewrite(&self.0.directory, segment, change)
    }

    /// Size of each segment in bytes, by its number.
    pub fn segment_sizes(&self) -> std::collections::BTreeMap<u64, u64> {
        self.0.directory.sizes()
    }

    /// Removes the segments in which every record is before `position` and returns how many were removed. `position` must come from this
    /// log: from [`Wal::append`], [`Wal::rotate`] or a replay. Repeating a call is harmless.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails. The next call removes the remaining segments.
    pub fn truncate_before(&self, position: Position) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            let directory = Arc::clone(&self.0.directory);
            let removed = base::task::spawn_blocking_job("wal_cleanup", move || {
                let path = directory.path().display();
                let failed = format!("cannot remove segments from wal directory {path}");
                directory
                    .while_locked(|directory| directory.remove_before(position.segment))
                    .map_err(|e| Error::unavailable(failed).with_source(e))
            });
            removed
                .await
                .unwrap_or_else(|e| Err(Error::bug("truncating the write-ahead log panicked").with_source(e)))
        })
    }

    /// Position after the newest acknowledged record. It never decreases, even across truncations and restarts, unless the files
    /// lose records. Its segment is 0 in a new directory, until the first record or [`Wal::accept_losses`].
    pub fn reach(&self) -> Position {
        self.0.directory.reach()
    }

    /// The state of the files at the time the WAL was opened.
    pub fn contents_at_open(&self) -> Contents {
        self.0.at_open
    }

    /// Whether somebody has removed or shortened files of the WAL since it was opened. Does blocking disk
    /// I/O.
    pub fn has_lost_files(&self) -> bool {
        self.0.directory.has_lost_files()
    }

    /// Continues in a new segment with the files that still exist, so that lost files are not reported again. Returns whether
    /// segments were lost since the WAL was opened.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails or the WAL is closed.
    pub fn accept_losses(&self) -> BoxFuture<'_, Result<bool>> {
        Box::pin(async move {
            // Rotate first, because the writer may still be appending to a file that was deleted.
            self.rotate().await?;
            let directory = Arc::clone(&self.0.directory);
            let accepted = base::task::spawn_blocking_job("wal_cleanup", move || {
                let failed = format!("cannot repair wal directory {}", directory.path().display());
                directory
                    .while_locked(Directory::accept_losses)
                    .map_err(|e| Error::unavailable(failed).with_source(e))
            });
            accepted
                .await
                .unwrap_or_else(|e| Err(Error::bug("repairing the write-ahead log panicked").with_source(e)))
        })
    }

    /// Number and size of the segments on the disk.
    pub fn usage(&self) -> Usage {
        let sizes = self.0.directory.sizes();
        Usage { segments: sizes.len(), bytes: sizes.values().sum() }
    }

    /// Free bytes on the disk of the WAL, or `None` if they are unknown.
    pub fn free_bytes(&self) -> Option<u64> {
        self.0.directory.free_bytes()
    }

    /// Metrics of this log.
    pub fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }

    /// Rejects new records, then waits until queued records are written and synced and the directory can be
    /// opened again.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.queue.close();
            // Nothing is ever sent on this channel; `changed` fails when the writer thread drops the sender.
            while self.0.ended.clone().changed().await.is_ok() {}
        })
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.queue.close();
    }
}

fn stopped() -> Error {
    Error::unavailable("the writer of the write-ahead log has stopped")
}

#[cfg(test)]
mod tests;
