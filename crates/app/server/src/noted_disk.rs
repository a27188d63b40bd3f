//! Keeps the note in the data directory that lists the installations to which the directory has belonged.

use cluster::installation::DiskNote;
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
        let ids = DiskNote::read(&directory).unwrap_or_default().ids;
        let note = Mutex::new(DiskNote { ids, is_new: true });
        let is_new = !has_write_ahead_log(&config.wal_directory());
        Arc::new(Self { directory, note, is_new })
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
