//! Replays a WAL when it is opened. Records are read oldest first and one at a time, and damaged bytes are
//! skipped.

use crate::directory::Directory;
use crate::metrics::Metrics;
use crate::segment::{Event, HEADER_BYTES, Header, HeaderError, Position, Scanner, unknown_version};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read as _};
use std::sync::Arc;

/// A record read back from the WAL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Position of the record in the WAL.
    pub position: Position,
    /// Payload as it was appended.
    pub payload: Bytes,
}

/// Progress of a replay in bytes of segments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Bytes read or skipped so far.
    pub done_bytes: u64,
    /// Size of all segments when the WAL was opened.
    pub total_bytes: u64,
}

/// Damage that a replay has skipped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Damage {
    /// Number of damaged ranges.
    pub places: u64,
    /// Total size of the damaged ranges.
    pub bytes: u64,
}

/// Iterator over the records that the WAL had when it was opened. Reading blocks on the disk, so run it on a
/// thread of its own.
///
/// Damaged bytes are skipped, counted and logged. An error means that a segment could not be read at all; it
/// ends the iteration. The caller must not truncate the WAL after an error, because that would remove records
/// that were not replayed.
#[derive(Debug)]
pub struct Replay {
    directory: Arc<Directory>,
    metrics: Metrics,
    pending_segments: VecDeque<u64>,
    current: Option<(u64, Scanner<File>)>,
    /// Size of the segments before the current one.
    finished_bytes: u64,
    total_bytes: u64,
    damage: Damage,
    torn_bytes: u64,
}

impl Replay {
    /// Checks that this program knows the version of every segment, and truncates the torn tail of the last
    /// one.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] when a segment has an unknown version, [`ErrorKind::Unavailable`] when the
    /// disk fails.
    pub fn open(directory: Arc<Directory>, metrics: Metrics) -> Result<Self> {
        let torn_bytes = truncate_torn_tail(&directory)?;
        let sizes = directory.sizes();
        for segment in sizes.keys() {
            check_version(&directory, *segment)?;
        }
        Ok(Self {
            directory,
            metrics,
            pending_segments: sizes.keys().copied().collect(),
            current: None,
            finished_bytes: 0,
            total_bytes: sizes.values().sum(),
            damage: Damage::default(),
            torn_bytes,
        })
    }

    /// Reads the segments before `end`, which are closed.
    pub fn of_segments_before(end: u64, directory: Arc<Directory>, metrics: Metrics) -> Self {
        let sizes = directory.sizes();
        let closed = || sizes.range(..end);
        Self {
            directory,
            metrics,
            pending_segments: closed().map(|(segment, _)| *segment).collect(),
            current: None,
            finished_bytes: 0,
            total_bytes: closed().map(|(_, bytes)| *bytes).sum(),
            damage: Damage::default(),
            torn_bytes: 0,
        }
    }

    /// Progress so far.
    pub fn progress(&self) -> Progress {
        let current = self.current.as_ref().map_or(0, |(_, scanner)| scanner.offset());
        Progress { done_bytes: self.finished_bytes + current, total_bytes: self.total_bytes }
    }

    /// Damage skipped so far.
    pub fn damage(&self) -> Damage {
        self.damage
    }

    /// Bytes truncated after the last valid record: incomplete records, which were never acknowledged, and remains of an older segment in a
    /// file that an earlier release has reused.
    pub fn torn_bytes(&self) -> u64 {
        self.torn_bytes
    }

    /// Returns the next record of the current segment or of the one after it.
    fn next_record(&mut self) -> Result<Option<Record>> {
        loop {
            let (segment, scanner) = match &mut self.current {
                Some(current) => current,
                None => {
                    let Some(segment) = self.pending_segments.pop_front() else { return Ok(None) };
                    let file = self.directory.open_segment(segment);
                    let scanner = file.and_then(|file| Scanner::new(file, Some(segment)));
                    let scanner = scanner.map_err(|e| read_error(&self.directory, segment, e))?;
                    self.current.insert((segment, scanner))
                }
            };
            let segment = *segment;
            match scanner.next().map_err(|e| read_error(&self.directory, segment, e))? {
                Some(Event::Record { sequence, payload }) => {
                    return Ok(Some(Record { position: Position { segment, sequence }, payload }));
                }
                Some(Event::Damage { offset, bytes }) => {
                    let path = self.directory.path().display();
                    tracing::warn!(segment, offset, bytes, "skipped damaged bytes in wal directory {path}");
                    self.metrics.corruptions.inc();
                    self.damage.places += 1;
                    self.damage.bytes += bytes;
                }
                None => {
                    self.finished_bytes += scanner.length();
                    self.current = None;
                }
            }
        }
    }
}

impl Iterator for Replay {
    type Item = Result<Record>;

    fn next(&mut self) -> Option<Result<Record>> {
        let next = self.next_record();
        if next.is_err() {
            self.pending_segments.clear();
            self.current = None;
        }
        next.transpose()
    }
}

/// Truncates the newest segment after its last valid record and returns the number of bytes removed. These bytes were being written when
/// the process ended, or an earlier release has reused the file. Damage before the last valid record stays, and the replay reports it. Also
/// records the position after the last valid record as the directory's reach.
fn truncate_torn_tail(directory: &Directory) -> Result<u64> {
    let Some(segment) = directory.newest() else { return Ok(0) };
    let scan = || -> io::Result<(u64, u64)> {
        let mut scanner = Scanner::new(directory.open_segment(segment)?, Some(segment))?;
        directory.advance_reach(Position { segment, sequence: 0 });
        while let Some(event) = scanner.next()? {
            if let Event::Record { sequence, .. } = event {
                directory.advance_reach(Position { segment, sequence: sequence + 1 });
            }
        }
        Ok((scanner.valid_end(), scanner.length()))
    };
    let (valid_end, length) = scan().map_err(|e| read_error(directory, segment, e))?;
    // A segment without a valid header is not a torn tail, because the header is synced before the file gets
    // its name.
    if valid_end == 0 || valid_end == length {
        return Ok(0);
    }
    directory.truncate(segment, valid_end).map_err(|e| read_error(directory, segment, e))?;
    let path = directory.path().display();
    let bytes = length - valid_end;
    tracing::info!(segment, bytes, "truncated the torn tail of the newest segment in wal directory {path}");
    Ok(bytes)
}

fn check_version(directory: &Directory, segment: u64) -> Result<()> {
    let read = || -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(HEADER_BYTES);
        directory.open_segment(segment)?.take(HEADER_BYTES as u64).read_to_end(&mut bytes)?;
        Ok(bytes)
    };
    let bytes = read().map_err(|e| read_error(directory, segment, e))?;
    match Header::decode(&bytes) {
        Err(HeaderError::Version(version)) => {
            let what = unknown_version(version);
            Err(read_error(directory, segment, io::Error::new(io::ErrorKind::Unsupported, what)))
        }
        // The replay reports a damaged header.
        Ok(_) | Err(HeaderError::Damaged) => Ok(()),
    }
}

/// The error of a segment that cannot be read.
pub fn read_error(directory: &Directory, segment: u64, e: io::Error) -> Error {
    let kind =
        if e.kind() == io::ErrorKind::Unsupported { ErrorKind::Invalid } else { ErrorKind::Unavailable };
    let path = directory.path().display();
    Error::new(kind, format!("cannot read segment {segment} in wal directory {path}")).with_source(e)
}
