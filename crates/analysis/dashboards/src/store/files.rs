//! Dashboards from files of the operator. Their names in the API begin with `file-`.

use crate::entry::Entry;
use crate::memory::leased;
use crate::provisioned::ReadOnlyEntries;
use base::{ByteBudget, Result};
use bytes::Bytes;
use std::collections::HashMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::Instant;

const PREFIX: &str = "file-";
const EXTENSION: &str = "json";

/// Maximum number of files that are listed.
const FILES_MAX: usize = 1000;

/// A directory with dashboards.
pub struct Files {
    /// Empty without a directory.
    directory: PathBuf,
    /// Held during a scan, so that callers at the same time share it.
    scan: tokio::sync::Mutex<Option<Arc<Scan>>>,
}

struct Scan {
    began: Instant,
    /// States by name, with `None` for a link that leads nowhere. A file is parsed again when its state differs.
    states: HashMap<String, Option<FileState>>,
    entries: Arc<ReadOnlyEntries>,
}

#[derive(Clone, Copy, PartialEq)]
struct FileState {
    bytes: u64,
    modified: Option<SystemTime>,
    /// Change time in seconds and nanoseconds, because reproducible builds give all files one modification time. The inode number
    /// is left out, because it is not stable on some network and FUSE file systems.
    changed: (i64, i64),
}

impl FileState {
    fn of(file: &fs::Metadata) -> Self {
        Self { bytes: file.len(), modified: file.modified().ok(), changed: (file.ctime(), file.ctime_nsec()) }
    }
}

impl Files {
    pub fn new(directory: &str) -> Self {
        Self { directory: directory.into(), scan: tokio::sync::Mutex::default() }
    }

    /// The entries of the files as they were at most `age` ago.
    pub async fn entries(&self, age: Duration) -> Arc<ReadOnlyEntries> {
        if self.directory.as_os_str().is_empty() {
            return Arc::default();
        }
        let called = Instant::now();
        let mut known = self.scan.lock().await;
        if let Some(scan) = known.as_ref().filter(|scan| scan.began + age > called) {
            return scan.entries.clone();
        }
        let (directory, before) = (self.directory.clone(), known.clone());
        let scan = task::run_blocking(move || scan(&directory, before.as_deref())).await;
        known.insert(Arc::new(scan)).entries.clone()
    }

    /// Content of a dashboard that [`Files::entries`] names; `None` for any other name.
    ///
    /// # Errors
    /// The rejection of `memory`.
    pub async fn read(&self, name: &str, memory: &ByteBudget) -> Result<Option<Bytes>> {
        // A name with a separator could leave the directory.
        let stem = name.strip_prefix(PREFIX).filter(|stem| !stem.contains(['/', '\\', '\0']));
        let Some(stem) = stem.filter(|_| !self.directory.as_os_str().is_empty()) else { return Ok(None) };
        let (path, memory) = (self.directory.join(format!("{stem}.{EXTENSION}")), memory.clone());
        task::run_blocking(move || {
            let lease = memory.lease(fs::metadata(&path).map_or(0, |metadata| metadata.len()))?;
            Ok(base::text_file::read_bytes(path).ok().map(|content| leased(content.into(), lease)))
        })
        .await
    }
}

fn scan(directory: &Path, before: Option<&Scan>) -> Scan {
    let (began, mut states) = (Instant::now(), HashMap::new());
    let files = fs::read_dir(directory).into_iter().flatten().flatten().take(FILES_MAX);
    let entries = files.filter_map(|file| {
        let path = Some(file.path()).filter(|path| path.extension().is_some_and(|end| end == EXTENSION))?;
        let name = format!("{PREFIX}{}", path.file_stem()?.to_str()?);
        let state = fs::metadata(&path).ok().map(|file| FileState::of(&file));
        let unchanged = before.filter(|before| before.states.get(&name) == Some(&state));
        if state.is_none() {
            if unchanged.is_none() {
                tracing::warn!(file = %path.display(), "a dashboard is left out because its file cannot be opened");
            }
            states.insert(name, state);
            return None;
        }
        let entry = match unchanged.and_then(|before| before.entries.by_name.get(&name)) {
            // A file that could not be read is tried again.
            Some(entry) if entry.bytes > 0 => entry.clone(),
            known => Arc::new(Entry::new(&name, 0, &read_and_report(&path, known.is_none()))),
        };
        states.insert(name, state);
        Some(entry)
    });
    let entries = Arc::new(entries.collect());
    Scan { began, states, entries }
}

/// Returns the content of a file. Logs the file's name if it has changed and is not valid JSON.
fn read_and_report(path: &Path, has_changed: bool) -> Vec<u8> {
    let content = base::text_file::read_bytes(path);
    let error = match &content {
        Ok(content) => serde_json::from_slice::<serde::de::IgnoredAny>(content).err().map(|e| e.to_string()),
        Err(error) => Some(error.to_string()),
    };
    if let Some(error) = error.filter(|_| has_changed) {
        tracing::warn!(file = %path.display(), %error, "a dashboard is shown empty until its file is valid JSON");
    }
    content.unwrap_or_default()
}

#[cfg(test)]
mod tests;
