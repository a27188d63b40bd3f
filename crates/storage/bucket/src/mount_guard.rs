//! Keeps a server from using the empty mount point of a volume that is not mounted.
//!
//! Deleting an object leaves its folder behind, so a bucket directory that was ever used has a folder. A
//! marker file in the data directory records that use. If the marker exists but no folder does, all requests
//! fail as in an outage: nothing is written that the next mount would hide, and nothing counts as deleted.

use crate::Bucket;
use base::{Error, Result};
use config::Config;
use std::fs::{self, DirEntry};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Watches the directory of a bucket.
#[derive(Debug)]
pub struct MountGuard {
    directory: PathBuf,
    /// Empty file in the data directory that exists if `directory` has had objects.
    note: PathBuf,
    is_used: AtomicBool,
    /// Whether `note` exists. It lags behind `is_used` while the file cannot be written, as on a full disk.
    has_note: AtomicBool,
    /// Result of the last check.
    is_missing: AtomicBool,
}

impl MountGuard {
    /// Whether the last check found objects and the marker file exists. If so, a successful request has nothing to update.
    pub fn is_settled(&self) -> bool {
        self.has_note.load(Ordering::Acquire) && !self.is_missing()
    }

    /// Whether the last check has failed.
    pub fn is_missing(&self) -> bool {
        self.is_missing.load(Ordering::Acquire)
    }

    /// Checks that the directory still has its content.
    ///
    /// Fails with [`base::ErrorKind::Unavailable`] if the directory once had objects and is now empty.
    pub async fn check(self: &Arc<Self>) -> Result<()> {
        let guard = self.clone();
        let is_missing = base::task::run_blocking(move || guard.look()).await;
        self.is_missing.store(is_missing, Ordering::Release);
        if is_missing {
            Err(Error::unavailable(format!(
                "the directory {} has had data and is empty now; its volume may not be mounted",
                self.directory.display()
            )))
        } else {
            Ok(())
        }
    }

    /// Whether the content is missing. Does blocking disk I/O.
    fn look(&self) -> bool {
        // The flag is read before the directory, because the first object may be written during this check.
        let was_used = self.is_used.load(Ordering::Acquire);
        match has_folder(&self.directory) {
            Ok(true) => {
                self.record_use();
                false
            }
            Ok(false) => was_used,
            // The request itself reports other errors.
            Err(error) => was_used && error.kind() == io::ErrorKind::NotFound,
        }
    }

    /// Records that the directory has objects. Every check retries writing the marker file until it succeeds, but only the first failure is
    /// logged.
    fn record_use(&self) {
        let is_first = !self.is_used.swap(true, Ordering::AcqRel);
        if self.has_note.load(Ordering::Acquire) {
            return;
        }
        match fs::write(&self.note, []) {
            Ok(()) => self.has_note.store(true, Ordering::Release),
            Err(error) if is_first => tracing::warn!(%error, "cannot write {}", self.note.display()),
            Err(_) => {}
        }
    }
}

/// Whether `directory` has a folder other than those that file systems and their tools create.
fn has_folder(directory: &Path) -> io::Result<bool> {
    let is_own = |entry: &DirEntry| {
        let name = entry.file_name();
        name != "lost+found" && !name.as_encoded_bytes().starts_with(b".") && entry.path().is_dir()
    };
    for entry in fs::read_dir(directory)? {
        if is_own(&entry?) {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Bucket {
    /// Makes all requests fail while the bucket's directory is empty, if the data directory of `config` records that it once had objects.
    /// Does nothing if the data directory holds no local copy of this bucket. Only the first call has an effect.
    pub fn guard_mount(&self, config: &Config) {
        let copy = self.local_copy_folder(config);
        let Some(directory) = self.local_directory().filter(|_| copy.is_dir()) else { return };
        let note = copy.with_extension("used");
        let has_note = note.exists();
        let guard = MountGuard {
            directory: directory.to_owned(),
            note,
            is_used: AtomicBool::new(has_note),
            has_note: AtomicBool::new(has_note),
            is_missing: AtomicBool::new(false),
        };
        let _ = self.inner.requests.mount_guard.set(Arc::new(guard));
    }

    /// Checks that the bucket's directory is still mounted.
    ///
    /// Fails with [`base::ErrorKind::Unavailable`] if the directory once had objects and is now empty.
    pub async fn check_mount(&self) -> Result<()> {
        self.inner.requests.check_mount().await
    }

    /// Returns the bucket's directory if the last request found it empty although it once had objects.
    pub fn missing_directory(&self) -> Option<&Path> {
        let guard = self.inner.requests.mount_guard.get()?;
        guard.is_missing().then_some(&guard.directory)
    }

    /// Accepts that the directory has lost its content, so that requests succeed again.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the data directory cannot be changed.
    pub async fn accept_empty_directory(&self) -> Result<()> {
        let Some(guard) = self.inner.requests.mount_guard.get() else { return Ok(()) };
        let note = guard.note.clone();
        if let Err(error) = base::task::run_blocking(move || fs::remove_file(note)).await
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(
                Error::unavailable(format!("cannot delete {}", guard.note.display())).with_source(error)
            );
        }
        guard.is_used.store(false, Ordering::Release);
        guard.has_note.store(false, Ordering::Release);
        self.check_mount().await
    }
}

#[cfg(test)]
mod tests;
