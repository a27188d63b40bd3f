//! Dashboards from files that the operator provides. Their names in the API begin with `file-`. Each subdirectory is a folder.

use crate::entry::Entry;
use crate::memory::leased;
use crate::provisioned::{ReadOnlyEntries, in_folder};
use base::{ByteBudget, Result};
use bytes::Bytes;
use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::time::Instant;

const PREFIX: &str = "file-";
const EXTENSION: &str = "json";
/// Stands for `/` in the name of a dashboard, which is one segment of a URL.
const SEPARATOR: &str = ":";

/// Maximum number of dashboards that are listed.
const FILES_MAX: usize = 1000;
/// Maximum number of files and directories that a scan looks at.
const VISITS_MAX: usize = 20_000;

/// A directory with dashboards.
pub struct Files {
    /// Empty without a directory.
    directory: PathBuf,
    /// The latest scan. The lock is held during a scan, so that concurrent callers share it.
    scan: tokio::sync::Mutex<Option<Arc<Scan>>>,
}

struct Scan {
    began: Instant,
    /// The state of each file by name; `None` for a broken symlink. A file is parsed again when its state changes.
    states: HashMap<String, Option<FileState>>,
    listing: Listing,
    entries: Arc<ReadOnlyEntries>,
}

#[derive(Default)]
struct Listing {
    /// Files by the names of their dashboards.
    files: BTreeMap<String, ListedFile>,
    /// Why files are left out.
    problems: Vec<String>,
}

#[derive(Clone)]
struct ListedFile {
    path: PathBuf,
    /// The subdirectory, such as `shop/databases`; empty at the top level.
    folder: String,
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
        self.recent_scan(age).await.entries.clone()
    }

    async fn recent_scan(&self, age: Duration) -> Arc<Scan> {
        let called = Instant::now();
        let mut known = self.scan.lock().await;
        if let Some(scan) = known.as_ref().filter(|scan| scan.began + age > called) {
            return scan.clone();
        }
        let directory = self.directory.clone();
        let before = known.clone();
        let scan = base::task::run_blocking(move || scan(&directory, before.as_deref())).await;
        known.insert(Arc::new(scan)).clone()
    }

    /// Content of a dashboard that [`Files::entries`] names; `None` for any other name.
    ///
    /// # Errors
    /// The rejection of `memory`.
    pub async fn read(&self, name: &str, memory: &ByteBudget) -> Result<Option<Bytes>> {
        // A name with a separator could leave the directory.
        let stem = name.strip_prefix(PREFIX).filter(|stem| !stem.contains(['/', '\\', '\0']));
        let Some(stem) = stem.filter(|_| !self.directory.as_os_str().is_empty()) else { return Ok(None) };
        let file = if stem.contains(SEPARATOR) {
            self.recent_scan(super::FILES_AGE_MAX).await.listing.files.get(name).cloned()
        } else {
            Some(ListedFile {
                path: self.directory.join(format!("{stem}.{EXTENSION}")),
                folder: String::new(),
            })
        };
        let (Some(ListedFile { path, folder }), memory) = (file, memory.clone()) else { return Ok(None) };
        base::task::run_blocking(move || {
            let lease = memory.lease(fs::metadata(&path).map_or(0, |metadata| metadata.len()))?;
            let content = base::text_file::read_bytes(path).ok();
            Ok(content.map(|content| leased(in_folder(content, &folder).into(), lease)))
        })
        .await
    }
}

/// Finds the dashboards breadth-first, so that a limit or a name clash leaves out the deeper ones.
fn list(directory: &Path) -> Listing {
    let mut listing = Listing::default();
    let mut seen = HashSet::new();
    let mut visits = 0;
    let mut waiting = VecDeque::from([(directory.to_owned(), String::new())]);
    while let Some((directory, folder)) = waiting.pop_front() {
        // Links can form a cycle.
        if fs::canonicalize(&directory).is_ok_and(|real| !seen.insert(real)) {
            continue;
        }
        let mut paths: Vec<_> = match fs::read_dir(&directory) {
            Ok(files) => files.flatten().take(VISITS_MAX + 1).map(|file| file.path()).collect(),
            Err(error) => {
                listing.problems.push(format!("{} cannot be read: {error}", directory.display()));
                continue;
            }
        };
        paths.sort();
        for path in paths {
            visits += 1;
            let is_dashboard = path.extension().is_some_and(|end| end == EXTENSION);
            if visits > VISITS_MAX || is_dashboard && listing.files.len() == FILES_MAX {
                listing.problems.push(format!(
                    "there are more than {FILES_MAX} dashboards or {VISITS_MAX} files, from {} on; remove some",
                    path.display()
                ));
                return listing;
            }
            let Some(own) = path.file_name().and_then(|name| name.to_str()) else { continue };
            let relative = if folder.is_empty() { own.to_owned() } else { format!("{folder}/{own}") };
            if path.is_dir() {
                // Hidden directories belong to git, or hold the versions of a mounted ConfigMap.
                if !own.starts_with('.') {
                    waiting.push_back((path, relative));
                }
            } else if is_dashboard {
                listing.add(&relative, ListedFile { path, folder: folder.clone() });
            }
        }
    }
    listing
}

impl Listing {
    fn add(&mut self, relative: &str, file: ListedFile) {
        let stem = relative.rsplit_once('.').map_or(relative, |(stem, _)| stem);
        let name = format!("{PREFIX}{}", stem.replace('/', SEPARATOR));
        if self.files.contains_key(&name) {
            return self.problems.push(format!("{relative} would have the name {name} too; rename it"));
        }
        self.files.insert(name, file);
    }
}

/// Lists the dashboards in `directory` and builds their entries. The entry of a file whose state is unchanged
/// since `before` is reused, and a problem is logged only when it is new.
fn scan(directory: &Path, before: Option<&Scan>) -> Scan {
    let began = Instant::now();
    let mut states = HashMap::new();
    let listing = list(directory);
    if before.is_none_or(|before| before.listing.problems != listing.problems) {
        for problem in &listing.problems {
            tracing::warn!(%problem, "dashboards of trefoil.dashboards_directory are left out");
        }
    }
    let entries = listing.files.iter().filter_map(|(name, ListedFile { path, folder })| {
        let name = name.clone();
        let state = fs::metadata(path).ok().map(|file| FileState::of(&file));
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
            known => {
                let content = read_and_report(path, known.is_none());
                let bytes = content.len() as u64;
                Arc::new(Entry { bytes, ..Entry::new(&name, 0, &in_folder(content, folder)) })
            }
        };
        states.insert(name, state);
        Some(entry)
    });
    let entries = Arc::new(entries.collect());
    Scan { began, states, listing, entries }
}

/// Returns the content of a file, which is empty if the file cannot be read. If the file `has_changed` and is
/// unreadable or not valid JSON, logs a warning.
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
