//! Files of the two logs of a store: how far they reach, and whether they still hold what was written to them.

use crate::engine::Engine;
use crate::log_copies::OpenCopyLog;
use base::Result;
use model::{BoxFuture, RecordPosition};
use std::sync::Arc;
use wal::{Position, Wal};

/// Files of the write-ahead log of a store, or of its log of copies.
#[derive(Clone)]
pub struct LogFiles {
    pub(crate) engine: Arc<Engine>,
    pub(crate) has_copies: bool,
}

impl LogFiles {
    fn copies(&self) -> Option<&OpenCopyLog> {
        self.engine.copies.get().filter(|_| self.has_copies)
    }

    /// The log; `None` if there never was a copy.
    fn wal(&self) -> Option<&Wal> {
        if self.has_copies { self.copies().map(OpenCopyLog::wal) } else { Some(&self.engine.wal) }
    }

    /// Position just after the newest acknowledged record, as in [`Wal::reach`].
    pub fn reach(&self) -> RecordPosition {
        self.wal().map(Wal::reach).map(record_position).unwrap_or_default()
    }

    /// The value of `reach` when the log was opened.
    pub fn reach_at_open(&self) -> RecordPosition {
        self.wal().map(|wal| record_position(wal.contents_at_open().reach)).unwrap_or_default()
    }

    /// Whether segments were missing, or copies damaged, when the log was opened.
    pub fn was_incomplete(&self) -> bool {
        let lacks_segments = self.wal().is_some_and(|wal| wal.contents_at_open().lacks_segments);
        lacks_segments || self.copies().is_some_and(|copies| copies.has_damage)
    }

    /// Whether files have been removed or truncated since the log was opened. Does blocking disk I/O.
    pub fn has_lost_files(&self) -> bool {
        self.wal().is_some_and(Wal::has_lost_files)
    }

    /// Accepts the loss of missing files, and continues with those that still exist.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub fn accept_losses(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            match self.copies() {
                Some(copies) => copies.accept_losses().await,
                None if self.has_copies => Ok(()),
                None => self.engine.wal.accept_losses().await.map(drop),
            }
        })
    }

    /// Starts a new segment of the write-ahead log. [`model::LogState::stored_to`] reaches the returned
    /// position when the rows of all earlier records are in blocks, including records that are still on their
    /// way to a head.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub fn rotate(&self) -> BoxFuture<'_, Result<RecordPosition>> {
        Box::pin(async move { self.engine.rotate_log().await.map(record_position) })
    }
}

fn record_position(Position { segment, sequence }: Position) -> RecordPosition {
    RecordPosition { segment, sequence }
}
