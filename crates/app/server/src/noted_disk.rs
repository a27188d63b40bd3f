//! Keeps the note in the data directory that lists the installations to which the directory has belonged.

use cluster::installation::DiskNote;
use parking_lot::Mutex;
use std::path::PathBuf;
use std::sync::Arc;

/// The note in the data directory, as this process has last written it.
pub struct NotedDisk {
    directory: PathBuf,
    note: Mutex<DiskNote>,
    /// Whether no server has run in the directory before.
    pub is_new: bool,
    /// Whether only earlier releases have run there, so that the note cannot tell to which installation it has belonged.
    pub has_unknown_past: bool,
}

impl NotedDisk {
    pub fn open(directory: PathBuf, is_new: bool) -> Arc<Self> {
        let note = DiskNote::read(&directory).unwrap_or(DiskNote { ids: Vec::new(), is_new });
        let has_unknown_past = note.ids.is_empty() && !note.is_new;
        Arc::new(Self { directory, note: Mutex::new(note), is_new, has_unknown_past })
    }

    /// Whether a server on this disk has been part of the installation `id`, or has replaced it.
    pub fn has_belonged_to(&self, id: &str) -> bool {
        self.note.lock().has(id)
    }

    /// See [`DiskNote::is_new`].
    pub fn is_installation_new(&self) -> bool {
        self.note.lock().is_new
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
