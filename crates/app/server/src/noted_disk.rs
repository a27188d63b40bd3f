//! Keeps the note in the data directory that lists the installations to which the directory has belonged.

use bucket::Bucket;
use cluster::installation::{DiskFacts, DiskNote};
use config::Config;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The note in the data directory, as this process has last written it.
pub struct NotedDisk {
    directory: PathBuf,
    note: Mutex<DiskNote>,
    /// Whether no server has run in the directory before.
    pub is_new: bool,
}

impl NotedDisk {
    /// Reads the note in the data directory of `config`. Call it before the stores create their write-ahead logs.
    pub fn open(config: &Config) -> Arc<Self> {
        let directory = PathBuf::from(&config.common.path_prefix);
        let is_new = !has_write_ahead_log(&config.wal_directory());
        let DiskNote { ids, owned, .. } = DiskNote::read(&directory).unwrap_or_default();
        let is_used_without_note = !is_new && ids.is_empty();
        let owned = owned.or_else(|| (!is_used_without_note).then(|| ids.clone()));
        let note = Mutex::new(DiskNote { ids, is_new: true, owned });
        Arc::new(Self { directory, note, is_new })
    }

    /// Returns the facts about this disk that decide the start on `bucket`.
    pub fn facts(&self, bucket: &Bucket) -> DiskFacts {
        // Only a bucket that is part of the data directory has no local copy there.
        let has_bucket_apart = bucket.local_copy().is_some();
        if has_bucket_apart { self.noted_facts() } else { DiskFacts { is_new: self.is_new, owned: None } }
    }

    /// Returns the facts about this disk as its note has them.
    pub fn noted_facts(&self) -> DiskFacts {
        DiskFacts { is_new: self.is_new, owned: self.note.lock().owned.clone() }
    }

    /// Whether a server on this disk has been part of the installation `id`, or has replaced it.
    pub fn has_belonged_to(&self, id: &str) -> bool {
        self.note.lock().has(id)
    }

    /// Applies `edit` to the note, and writes the note if the file differs from it.
    pub fn change(&self, edit: impl FnOnce(&mut DiskNote)) {
        let mut note = self.note.lock();
        edit(&mut note);
        if DiskNote::read(&self.directory).as_ref() != Some(&*note)
            && let Err(error) = note.write(&self.directory)
        {
            // A full disk must not keep a server from starting.
            tracing::warn!(%error, "cannot note the installation in the data directory");
        }
    }
}

/// Looks for the lock files of the logs, because Prometheus and Loki keep other files in a folder of that name.
fn has_write_ahead_log(wal_directory: &Path) -> bool {
    let Ok(entries) = std::fs::read_dir(wal_directory) else { return false };
    entries.flatten().any(|log| log.path().join("LOCK").exists())
}
