//! Reads records while the WAL is written, for consumers that follow the writer.

use crate::directory::Directory;
use crate::metrics::Metrics;
use crate::replay::{Record, read_error};
use crate::segment::{Event, Position, Scanner, Source};
use base::Result;
use std::fs::File;
use std::io;
use std::sync::Arc;

/// Reads the records from a position on, oldest first. Reading blocks on the disk.
///
/// Damaged bytes are skipped, counted and logged, like those of a replay. The caller must not remove segments that the reader has
/// not passed, except before [`Reader::skip_to`].
#[derive(Debug)]
pub struct Reader {
    directory: Arc<Directory>,
    metrics: Metrics,
    /// Records before this position are skipped.
    next: Position,
    current: Option<(u64, Scanner<GrowingSegment>)>,
}

impl Reader {
    pub(crate) fn new(directory: Arc<Directory>, metrics: Metrics, from: Position) -> Self {
        Self { directory, metrics, next: from, current: None }
    }

    /// The position from which the next record is read.
    pub fn position(&self) -> Position {
        self.next
    }

    /// Continues at `position`, for example after segments before it were removed.
    pub fn skip_to(&mut self, position: Position) {
        self.next = position;
        self.current = None;
    }

    /// The next record, or `None` if there is none yet.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails. A later call tries again.
    pub fn next_record(&mut self) -> Result<Option<Record>> {
        loop {
            if self.current.is_none() && !self.open_segment()? {
                return Ok(None);
            }
            let Some((segment, scanner)) = &mut self.current else { return Ok(None) };
            let segment = *segment;
            // Check for a newer segment before reading the length, because a segment can grow until a newer one exists.
            let has_newer = self.directory.newest().is_some_and(|newest| newest > segment);
            let event = scanner.refresh_length().and_then(|()| scanner.next());
            let event = event.map_err(|error| {
                self.current = None;
                read_error(&self.directory, segment, error)
            })?;
            match event {
                Some(Event::Record { sequence, payload }) => {
                    let position = Position { segment, sequence };
                    if position >= self.next {
                        self.next = Position { segment, sequence: sequence + 1 };
                        return Ok(Some(Record { position, payload }));
                    }
                }
                Some(Event::Damage { offset, bytes }) => {
                    let path = self.directory.path().display();
                    tracing::warn!(segment, offset, bytes, "skipped damaged bytes in wal directory {path}");
                    self.metrics.corruptions.inc();
                }
                None if has_newer => self.skip_to(Position { segment: segment + 1, sequence: 0 }),
                None => return Ok(None),
            }
        }
    }

    /// Opens the first segment at or after the position. Returns `false` if there is none yet.
    fn open_segment(&mut self) -> Result<bool> {
        let Some(segment) = self.directory.first_from(self.next.segment) else { return Ok(false) };
        let open = || {
            let file = self.directory.open_segment(segment)?;
            Scanner::new(GrowingSegment { file, segment, directory: self.directory.clone() }, Some(segment))
        };
        let scanner = open().map_err(|error| read_error(&self.directory, segment, error))?;
        self.current = Some((segment, scanner));
        Ok(true)
    }
}

/// A segment that may still be written. Its file may end with an incomplete record.
#[derive(Debug)]
struct GrowingSegment {
    file: File,
    segment: u64,
    directory: Arc<Directory>,
}

impl Source for GrowingSegment {
    fn length(&self) -> io::Result<u64> {
        match self.directory.size_of_newest() {
            Some((newest, bytes)) if newest == self.segment => Ok(bytes),
            // A closed segment ends with its last record.
            _ => self.file.length(),
        }
    }

    fn read_at(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        self.file.read_at(offset, into)
    }
}
