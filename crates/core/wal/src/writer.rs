//! The writer thread. It takes all queued records, writes them together, syncs once and replies to all
//! callers.
//!
//! **Failed syncs.** After a failed sync the state of the written bytes is unknown. The operating system may
//! have marked the pages clean and dropped them, so a second sync of the same file would succeed without
//! having written anything. A segment whose sync failed is therefore never written or synced again: no record
//! of the group is acknowledged, and the next record goes to a new file.
//!
//! **Failed writes.** The incomplete bytes are truncated and the segment continues.

use crate::directory::Directory;
use crate::metrics::Metrics;
use crate::options::{Options, Sync};
use crate::queue::{PendingRecord, Queue, WriterTask};
use crate::segment::{HEADER_BYTES, Header, Position, RECORD_HEADER_BYTES, RecordHeader};
use base::Error;
use std::fs::File;
use std::io::{self, IoSlice, Seek, SeekFrom, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

#[cfg(test)]
mod faults;

#[cfg(test)]
pub use faults::{Faults, Operation};

/// State of the writer thread.
#[derive(Debug)]
pub struct Writer {
    directory: Arc<Directory>,
    queue: Arc<Queue>,
    segment_bytes: u64,
    sync: Sync,
    /// Format version for new segments.
    version: u32,
    metrics: Metrics,
    next_segment: u64,
    /// The open segment. It is `None` after a failed sync, and before the first record, so that a WAL can be opened on a full disk.
    active: Option<ActiveSegment>,
    /// Time of the oldest acknowledged record that is not synced yet. Used by [`Sync::Interval`].
    unsynced_since: Option<Instant>,
    /// Whether the last group failed. A series of failures is logged once.
    is_failing: bool,
    #[cfg(test)]
    pub faults: Faults,
    /// Lock file of the directory, held until the thread ends.
    _lock: File,
}

/// Segment that receives new records.
#[derive(Debug)]
struct ActiveSegment {
    header: Header,
    file: File,
    next_sequence: u64,
    /// End of the last complete record.
    written_bytes: u64,
    /// End of the bytes that were synced.
    synced_bytes: u64,
}

/// Reason why a group of records was not written, sent to each caller.
struct WriteFailure {
    message: String,
    is_disk_full: bool,
}

impl ActiveSegment {
    /// Truncates bytes after the last complete record, so that the next record is written there.
    fn truncate_torn_write(&mut self) -> io::Result<()> {
        self.file.set_len(self.written_bytes)?;
        self.file.seek(SeekFrom::Start(self.written_bytes))?;
        Ok(())
    }
}

impl Writer {
    /// Creates the writer of `directory`. `lock` is the locked file of the directory.
    pub fn new(
        directory: Arc<Directory>,
        lock: File,
        queue: Arc<Queue>,
        options: &Options,
        metrics: Metrics,
    ) -> Self {
        Self {
            next_segment: directory.next_segment(),
            directory,
            queue,
            segment_bytes: options.segment_bytes,
            sync: options.sync,
            version: options.version,
            metrics,
            active: None,
            unsynced_since: None,
            is_failing: false,
            #[cfg(test)]
            faults: Faults::default(),
            _lock: lock,
        }
    }

    /// Processes requests until the queue is closed and empty.
    pub fn run(mut self) {
        let close_on_exit = CloseOnExit(Arc::clone(&self.queue));
        loop {
            let sync_due = self.sync_due();
            if sync_due.is_some_and(|sync_due| sync_due <= Instant::now()) {
                self.sync_acknowledged();
                continue;
            }
            match self.queue.next_task(sync_due) {
                WriterTask::Write(group) => self.commit_group(group),
                WriterTask::Rotate(reply) => {
                    let position = self.rotate().map_err(|failure| Error::unavailable(failure.message));
                    let _ = reply.send(position);
                }
                WriterTask::Sync => {}
                WriterTask::Closed => break,
            }
        }
        if let Err(failure) = self.close_segment() {
            tracing::error!(
                "cannot close the last segment of the write-ahead log, its end may be damaged: {}",
                failure.message
            );
        }
        self.directory.unlock();
        drop(close_on_exit);
    }

    /// Time at which acknowledged records have to be synced.
    fn sync_due(&self) -> Option<Instant> {
        match self.sync {
            Sync::Interval(interval) => {
                // The sum overflows for huge intervals, which are treated as a very long one.
                let since = self.unsynced_since?;
                since.checked_add(interval).or_else(|| since.checked_add(Duration::from_secs(1 << 30)))
            }
            Sync::Always | Sync::Off => None,
        }
    }

    /// Syncs records that are already acknowledged. There is no caller left to report to, so a failure is
    /// only logged.
    fn sync_acknowledged(&mut self) {
        if let Err(failure) = self.sync_active() {
            tracing::error!(
                "cannot sync acknowledged records, a power loss may lose them: {}",
                failure.message
            );
        }
    }

    /// Writes `group`, syncs it if `Sync::Always` is set, and replies to every record. Callers that asked for
    /// an early position get it before the sync.
    fn commit_group(&mut self, mut group: Vec<PendingRecord>) {
        let mut written = self.write(&group);
        if let Ok(first) = &written {
            for (number, record) in (first.sequence..).zip(&mut group) {
                if let Some(written) = record.written.take() {
                    let _ = written.send(Position { sequence: number, ..*first });
                }
            }
        }
        if self.sync == Sync::Always && written.is_ok() {
            written = self.sync_active().and(written);
        }
        match written {
            Ok(first) => {
                if std::mem::take(&mut self.is_failing) {
                    tracing::info!(
                        "writing to wal directory {} works again",
                        self.directory.path().display()
                    );
                }
                self.directory
                    .advance_reach(Position { sequence: first.sequence + group.len() as u64, ..first });
                for (number, record) in (first.sequence..).zip(group) {
                    let _ = record.reply.send(Ok(Position { sequence: number, ..first }));
                }
            }
            Err(failure) => {
                if failure.is_disk_full {
                    self.metrics.disk_full.add(group.len() as f64);
                }
                if !std::mem::replace(&mut self.is_failing, true) {
                    tracing::error!(
                        "cannot write to the write-ahead log, appends are rejected: {}",
                        failure.message
                    );
                }
                for record in group {
                    let _ = record.reply.send(Err(Error::unavailable(failure.message.clone())));
                }
            }
        }
    }

    /// Writes `group` and returns the position of its first record. Removes all of it again if writing fails.
    fn write(&mut self, group: &[PendingRecord]) -> Result<Position, WriteFailure> {
        if self.active.as_ref().is_some_and(|active| active.written_bytes >= self.segment_bytes) {
            self.close_segment()?;
        }
        let mut active = match self.active.take() {
            Some(active) => active,
            None => self.create_segment()?,
        };
        let group_bytes = group_bytes(group);
        if let Err(e) = self.write_records(&mut active, group) {
            let failure = self.failure("write to", group_bytes, &e);
            // If truncating fails as well, the segment is abandoned. Replay will report its end as damaged,
            // but no record in there was acknowledged.
            if active.truncate_torn_write().is_ok() {
                self.active = Some(active);
            }
            return Err(failure);
        }
        let first = Position { segment: active.header.segment, sequence: active.next_sequence };
        active.next_sequence += group.len() as u64;
        active.written_bytes += group_bytes;
        self.directory.set_size(first.segment, active.written_bytes);
        self.active = Some(active);
        self.unsynced_since.get_or_insert_with(Instant::now);
        self.metrics.records.add(group.len() as f64);
        self.metrics.bytes.add(group_bytes as f64);
        Ok(first)
    }

    fn write_records(&self, active: &mut ActiveSegment, group: &[PendingRecord]) -> io::Result<()> {
        let headers: Vec<_> = (active.next_sequence..)
            .zip(group)
            .map(|(sequence, record)| {
                let payload_checksum = record.payload_checksum;
                let length = record.payload.len() as u32;
                RecordHeader { mark: active.header.mark, sequence, payload_checksum, length }.encode()
            })
            .collect();
        let mut slices: Vec<_> = headers
            .iter()
            .zip(group)
            .flat_map(|(header, record)| [IoSlice::new(header), IoSlice::new(&record.payload)])
            .collect();
        #[cfg(test)]
        self.faults.write_half(&mut active.file, &slices)?;
        write_all(&mut active.file, &mut slices)
    }

    fn create_segment(&mut self) -> Result<ActiveSegment, WriteFailure> {
        let segment = self.next_segment;
        let mark = rand::random();
        let header = Header { segment, mark, version: self.version };
        let file = self.directory.create(&header);
        let file = file.map_err(|e| self.failure("create a segment in", HEADER_BYTES as u64, &e))?;
        self.next_segment = self.next_segment.saturating_add(1);
        let bytes = HEADER_BYTES as u64;
        Ok(ActiveSegment { header, file, next_sequence: 0, written_bytes: bytes, synced_bytes: bytes })
    }

    /// Closes the segment and returns the first position of the next one.
    fn rotate(&mut self) -> Result<Position, WriteFailure> {
        match &self.active {
            Some(active) if active.next_sequence == 0 => {
                Ok(Position { segment: active.header.segment, sequence: 0 })
            }
            _ => {
                self.close_segment()?;
                Ok(Position { segment: self.next_segment, sequence: 0 })
            }
        }
    }

    /// Syncs and closes the segment. The next segment is created when its first record arrives: closing needs
    /// no free space, so a full disk can always be emptied.
    fn close_segment(&mut self) -> Result<(), WriteFailure> {
        self.sync_active()?;
        self.active = None;
        Ok(())
    }

    /// Syncs the segment. The module documentation explains why a failure ends the segment.
    fn sync_active(&mut self) -> Result<(), WriteFailure> {
        self.unsynced_since = None;
        let Some(active) = self.active.as_mut().filter(|a| a.synced_bytes < a.written_bytes) else {
            return Ok(());
        };
        let start = Instant::now();
        #[cfg(test)]
        let synced = self.faults.check(Operation::Sync).and_then(|()| active.file.sync_data());
        #[cfg(not(test))]
        let synced = active.file.sync_data();
        self.metrics.sync_seconds.observe(start.elapsed().as_secs_f64());
        let Err(e) = synced else {
            active.synced_bytes = active.written_bytes;
            return Ok(());
        };
        let failure = self.failure("sync", 0, &e);
        if let Some(active) = self.active.take() {
            // With `Sync::Always`, records after the last sync were not acknowledged and are removed. With the other settings they were
            // acknowledged, so they stay, and a replay returns those that reached the disk.
            let end = if self.sync == Sync::Always { active.synced_bytes } else { active.written_bytes };
            self.directory.set_size(active.header.segment, end);
            let _ = active.file.set_len(end);
        }
        Err(failure)
    }

    fn failure(&self, action: &str, needed_bytes: u64, e: &io::Error) -> WriteFailure {
        let path = self.directory.path().display();
        let is_disk_full = matches!(e.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded);
        let message = match self.directory.free_bytes() {
            Some(free) if is_disk_full => {
                format!(
                    "the disk of wal directory {path} is full: {free} bytes free, {needed_bytes} needed ({e})"
                )
            }
            _ => format!("cannot {action} wal directory {path}: {e}"),
        };
        WriteFailure { message, is_disk_full }
    }
}

fn group_bytes(group: &[PendingRecord]) -> u64 {
    group.iter().map(|record| (RECORD_HEADER_BYTES + record.payload.len()) as u64).sum()
}

/// Writes all `slices` without copying them into one buffer.
fn write_all(file: &mut File, mut slices: &mut [IoSlice<'_>]) -> io::Result<()> {
    // Removes leading empty slices, for which a write correctly returns 0.
    IoSlice::advance_slices(&mut slices, 0);
    while !slices.is_empty() {
        match file.write_vectored(slices) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => IoSlice::advance_slices(&mut slices, count),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}

/// Closes the queue when the writer thread ends, even by a panic, so that no caller waits forever.
struct CloseOnExit(Arc<Queue>);

impl Drop for CloseOnExit {
    fn drop(&mut self) {
        self.0.close_and_clear();
    }
}
