//! Notices new files by the times of their folders, which costs less than a search.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirEntry};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

/// Folders with the times of their last changes, as they were before the last search.
#[derive(Debug, Default)]
pub struct FolderWatch(BTreeMap<PathBuf, Option<SystemTime>>);

impl FolderWatch {
    /// Notes that the folders are searched now.
    pub fn note_search(&mut self) {
        for (folder, time) in &mut self.0 {
            *time = time_of(folder);
        }
    }

    /// Watches `folders` instead of the former ones. New ones count as changed, because files may have come since the search.
    pub fn watch(&mut self, folders: BTreeSet<PathBuf>) {
        let old = std::mem::take(&mut self.0);
        self.0 = folders
            .into_iter()
            .map(|folder| {
                let time = old.get(&folder).copied().flatten();
                (folder, time)
            })
            .collect();
    }

    /// Whether files were created, renamed or removed since the last search.
    pub fn has_changed(&self) -> bool {
        self.0.iter().any(|(folder, time)| time_of(folder) != *time)
    }
}

/// A folder that the settings name.
#[derive(Debug)]
pub struct NamedFolder {
    path: PathBuf,
    is_failing: AtomicBool,
}

impl NamedFolder {
    /// The folder at `path`.
    pub fn new(path: &str) -> Self {
        Self { path: PathBuf::from(path), is_failing: AtomicBool::new(false) }
    }

    /// Everything in the folder. If it cannot be read, the reason is logged once.
    pub fn entries(&self) -> Vec<DirEntry> {
        let entries = fs::read_dir(&self.path).and_then(Iterator::collect);
        let has_failed = self.is_failing.swap(entries.is_err(), Ordering::Relaxed);
        entries.unwrap_or_else(|error: io::Error| {
            if !has_failed {
                tracing::warn!(folder = %self.path.display(), %error, "cannot look for log files");
            }
            Vec::new()
        })
    }
}

/// Time of the last change; `None` if there is no such folder.
fn time_of(folder: &Path) -> Option<SystemTime> {
    fs::metadata(folder).and_then(|metadata| metadata.modified()).ok()
}

/// The folder above the first wildcard of `pattern`, or above a file.
pub fn folder_of(pattern: &str) -> PathBuf {
    let path = Path::new(pattern);
    if path.is_dir() {
        return path.to_owned();
    }
    let has_wildcard = |part: &Path| part.to_string_lossy().contains(['*', '?', '[', '{']);
    path.ancestors().skip(1).find(|part| !has_wildcard(part)).unwrap_or(Path::new("/")).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_files_are_noticed() {
        assert_eq!(folder_of("/none/log/*/a-*.log"), Path::new("/none/log"));
        assert_eq!(folder_of("/none/log/a.log"), Path::new("/none/log"));
        let dir = tempfile::tempdir().unwrap();
        let mut watch = FolderWatch::default();
        watch.watch([dir.path().to_owned(), dir.path().join("later")].into());
        assert!(watch.has_changed(), "a new folder was never searched");
        watch.note_search();
        assert!(!watch.has_changed());
        // Times of files have steps of a few milliseconds.
        std::thread::sleep(std::time::Duration::from_millis(20));
        std::fs::write(dir.path().join("a.log"), "").unwrap();
        assert!(watch.has_changed());
    }
}
