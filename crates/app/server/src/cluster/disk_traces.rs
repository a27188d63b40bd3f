//! Infers the format version from the files that releases without a stored version leave in the WAL
//! directory.

use bucket::formats::OLDEST_VERSION;
use cluster::format_record::UNSTORED_VERSION;
use cluster::format_version::DiskTraces;
use std::fs;
use std::path::{Path, PathBuf};
use store::disk_id;

/// Inspects `wal_directory`. Call it before the stores open and change the files.
pub fn read(wal_directory: &Path) -> DiskTraces {
    let files: Vec<PathBuf> = entries(wal_directory).flat_map(|log| entries(&log)).collect();
    let locks = || files.iter().filter(|file| file.ends_with("LOCK"));
    let version = if disk_id::has_history(wal_directory) {
        Some(UNSTORED_VERSION)
    } else {
        locks().next().map(|_| OLDEST_VERSION)
    };
    // Later releases list the WAL segments in the lock files, and releases with the oldest format truncate
    // these files. Segments without such a list therefore mean that an old release has run last.
    let has_segment = files.iter().any(|file| file.extension().is_some_and(|extension| extension == "wal"));
    let has_inventory = locks().any(|lock| lock.metadata().is_ok_and(|metadata| metadata.len() > 0));
    DiskTraces { version, was_rolled_back: has_segment && !has_inventory }
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}
