//! Looks for the rotated files of a log in its folder. The logs of a large folder share one listing.

use super::names::{is_rotated_path, logs_before};
use super::position::{FileId, unix_ns};
use base::unit::SECOND_NS;
use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

/// Maximum number of rotated files that are examined for one log.
const FILES_MAX: usize = 1000;
/// Maximum number of subfolders that are searched for rotated files.
const FOLDERS_MAX: usize = 100;
/// A folder with fewer entries is listed again for each lookup.
const SHARED_ENTRIES_MIN: usize = 32;
/// The coarsest timestamp resolution for file systems with sub-second times, and for those with whole seconds
/// only.
const FINE_TICK: Duration = Duration::from_millis(20);
const COARSE_TICK: Duration = Duration::from_secs(2);

#[derive(Default)]
struct Listing {
    /// The files into which each log may have been rotated.
    rotations: HashMap<PathBuf, BTreeSet<PathBuf>>,
    subfolders: BTreeSet<PathBuf>,
    entry_count: usize,
}

impl Listing {
    /// Lists `folder`. Given a file, `logs_of` returns the logs that may have been rotated into it.
    fn read(folder: &Path, logs_of: impl Fn(&Path) -> Vec<PathBuf>) -> Self {
        let mut listing = Self::default();
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let path = entry.path();
            for log in logs_of(&path) {
                listing.rotations.entry(log).or_default().insert(path.clone());
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                listing.subfolders.insert(path);
            }
            listing.entry_count += 1;
        }
        listing
    }
}

/// Cache entry for a large folder, valid until its modification time changes.
struct UnchangedFolder {
    modified_ns: i64,
    /// Until this instant, a change could leave `modified_ns` the same, because file times are coarse.
    settled: Instant,
    /// A listing that began after `settled`.
    listing: Option<Rc<Listing>>,
}

/// Cached listings of large folders. Some file systems do not update the times of folders, so the cache must
/// not outlive one round through the logs.
#[derive(Default)]
pub struct Listings(RefCell<HashMap<PathBuf, UnchangedFolder>>);

impl Listings {
    /// Returns the path next to which the rotated files of the log at `path` appear. For a link without
    /// rotated files of its own, this is its target: Docker, for example, rotates the target of a pod's link.
    pub fn origin(&self, path: &Path) -> PathBuf {
        let is_link = path.is_symlink() && self.rotations(path).is_empty();
        is_link.then(|| fs::canonicalize(path).ok()).flatten().unwrap_or_else(|| path.to_owned())
    }

    /// Returns the paths into which the log at `path` may have been rotated. With `has_history`, subfolders
    /// are searched too, as for logrotate's `olddir`. A subfolder that has a file with the log's own name
    /// belongs to another log, and is skipped.
    pub fn rotated_paths(&self, path: &Path, has_history: bool) -> Vec<PathBuf> {
        let mut places = vec![path.to_owned()];
        if has_history && let Some(name) = path.file_name() {
            let listing = self.around(path);
            let others = listing.subfolders.iter().map(|folder| folder.join(name));
            places.extend(others.filter(|other| !other.exists()).take(FOLDERS_MAX));
        }
        places.iter().flat_map(|place| self.rotations(place)).take(FILES_MAX).collect()
    }

    /// Whether the file `id` has one of the names into which the log at `path` is rotated.
    pub fn is_rotated(&self, path: &Path, id: FileId) -> bool {
        self.rotations(path).iter().flat_map(fs::metadata).any(|metadata| FileId::of(&metadata) == id)
    }

    fn rotations(&self, path: &Path) -> Vec<PathBuf> {
        let listing = self.around(path);
        let mut paths: Vec<&PathBuf> = listing.rotations.get(path).into_iter().flatten().collect();
        if paths.len() > FILES_MAX {
            // Unread text is in the newest files.
            paths.sort_by_cached_key(|path| fs::metadata(path).and_then(|file| file.modified()).ok());
            paths.drain(..paths.len() - FILES_MAX);
            paths.sort();
        }
        paths.into_iter().cloned().collect()
    }

    /// Returns an up-to-date listing of the folder that contains `path`.
    ///
    /// Normally the folder is read again, and only the rotations of `path` are collected, which is cheaper.
    /// Once a large folder has kept its modification time for a full timestamp tick, the rotations of all
    /// logs are collected once and cached.
    fn around(&self, path: &Path) -> Rc<Listing> {
        let folder = path.parent().unwrap_or(path);
        let Ok(modified_ns) = fs::metadata(folder).and_then(|folder| folder.modified()).map(unix_ns) else {
            return Rc::default();
        };
        let mut folders = self.0.borrow_mut();
        let now = Instant::now();
        let own_log = |other: &Path| Vec::from_iter(is_rotated_path(path, other).then(|| path.to_owned()));
        let read = || Rc::new(Listing::read(folder, own_log));
        let read_all = || Rc::new(Listing::read(folder, logs_before));
        if let Some(known) = folders.get_mut(folder).filter(|known| known.modified_ns == modified_ns) {
            return if now < known.settled {
                read()
            } else {
                known.listing.get_or_insert_with(read_all).clone()
            };
        }
        let listing = read();
        if listing.entry_count >= SHARED_ENTRIES_MIN {
            let settled = now + if modified_ns % SECOND_NS == 0 { COARSE_TICK } else { FINE_TICK };
            folders.insert(folder.to_owned(), UnchangedFolder { modified_ns, settled, listing: None });
        }
        listing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_listing_misses_no_change() {
        let folder = tempfile::tempdir().unwrap();
        let listings = Listings::default();
        let log = folder.path().join("a.log");
        for count in 1..4 * SHARED_ENTRIES_MIN {
            fs::write(folder.path().join(format!("a.log.{count}")), "").unwrap();
            assert_eq!(listings.rotations(&log).len(), count);
            if count % SHARED_ENTRIES_MIN == 0 {
                let settled = listings.0.borrow()[folder.path()].settled;
                std::thread::sleep(settled.saturating_duration_since(Instant::now()));
                assert!(Rc::ptr_eq(&listings.around(&log), &listings.around(&log)));
            }
        }
    }
}
