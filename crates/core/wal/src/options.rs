//! Options of a WAL.

use base::metrics::Registry;
use std::time::Duration;

/// When appended records are synced to disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sync {
    /// Before the append is acknowledged: records survive a power failure.
    Always,
    /// At most this long after the acknowledgement: records survive `kill -9`; a power failure can lose those of one
    /// interval.
    Interval(Duration),
    /// At the end of each segment, otherwise left to the operating system: records survive `kill -9`.
    Off,
}

/// Options of a WAL.
#[derive(Clone, Debug)]
pub struct Options {
    /// A segment is closed at this size. Its last group of records may exceed it.
    pub segment_bytes: u64,
    /// Maximum size of records that wait for the writer thread. Further appends wait until there is room.
    pub queue_bytes: u32,
    /// When appended records are synced to disk.
    pub sync: Sync,
    /// Version of the payloads, from 1 to [`crate::segment::VERSION_MAX`]. Releases that only know lower versions refuse to open the WAL,
    /// because they would skip records that they cannot read.
    pub version: u32,
    /// Name of the WAL in metrics.
    pub name: &'static str,
    /// Registry for the WAL's metrics.
    pub registry: Registry,
}
