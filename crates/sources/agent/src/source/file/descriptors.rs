//! Closes files between reads when the process is near its limit of open files.
//!
//! The stages keep their state for a closed file. If the file is rotated meanwhile, its text is found as
//! after a restart.

use super::reader::FileReader;
use super::{FileFollower, Log};
use rustix::process::{Resource, getrlimit};
use std::fs::{self, File};
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::time::Duration;

/// Maximum number of descriptors that are left for connections, the disk buffer and the search of rotated files.
const RESERVE_MAX: u64 = 4096;
/// After the limit has been reached once, a file without new lines for this long is closed to free its
/// descriptor.
const IDLE_WAIT: Duration = Duration::from_secs(60);

/// Detects that file descriptors are running out. The system always assigns the lowest free descriptor, so
/// the number of a newly opened file shows how many all jobs and connections are using.
pub struct DescriptorLimit {
    /// The highest descriptor that a log may keep.
    pub number_max: u64,
    was_reached: bool,
}

impl DescriptorLimit {
    pub fn of_process() -> Self {
        let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        Self { number_max: limit - RESERVE_MAX.min(limit / 2), was_reached: false }
    }

    pub fn is_exceeded_by(&self, reader: &FileReader) -> bool {
        reader.file().is_some_and(|file| u64::from(file.as_raw_fd().unsigned_abs()) > self.number_max)
    }
}

impl FileFollower {
    /// Closes the current file of a log if descriptors are scarce.
    pub(super) fn close_if_needed(&mut self, log: &mut Log) {
        // A file with pending labels stays open, because a short-lived pod's file may be removed before they
        // arrive.
        let Some(file) = log.current.as_mut().filter(|_| !log.labels.are_pending) else {
            return;
        };
        let limit = &mut self.descriptors;
        if limit.is_exceeded_by(&file.reader) || (limit.was_reached && file.changed.elapsed() >= IDLE_WAIT) {
            file.reader.close();
            if !std::mem::replace(&mut limit.was_reached, true) {
                tracing::warn!(
                    job = %self.job.name,
                    "the agent is near its limit of open files, so it closes logs between reads; a log that is deleted while it is \
                     closed can lose its last lines; raise the limit, or set ignore_older_than"
                );
            }
        }
    }

    /// Opens the closed file of a log again, or ends it if it has left its path. Returns `false` if there is nothing to read.
    pub(super) async fn reopen_if_changed(&mut self, path: &Path, log: &mut Log) -> bool {
        let Some(closed) = log.current.as_mut().filter(|file| file.reader.is_closed()) else { return true };
        if log.rotated.is_empty()
            && log.unchecked.is_none()
            && fs::metadata(path).is_ok_and(|now| closed.reader.is_unchanged(&now))
        {
            return false;
        }
        if !File::open(path).is_ok_and(|file| closed.reader.resume(file)) {
            self.finish(closed).await;
            log.current = None;
        }
        true
    }
}
