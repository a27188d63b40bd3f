//! The signs that releases without a format version leave in the folder of the write-ahead logs.

use bucket::formats::OLDEST_VERSION;
use cluster::format_record::UNSTORED_VERSION;
use cluster::format_version::DiskTraces;
use std::fs;
use std::path::{Path, PathBuf};
use store::disk_id;

/// Reads the signs in `wal_directory`, before the stores change them.
pub fn read(wal_directory: &Path) -> DiskTraces {
    let files: Vec<PathBuf> = entries(wal_directory).flat_map(|log| entries(&log)).collect();
    let locks = || files.iter().filter(|file| file.ends_with("LOCK"));
    let version = if disk_id::has_history(wal_directory) {
        Some(UNSTORED_VERSION)
    } else {
        locks().next().map(|_| OLDEST_VERSION)
    };
    // Releases of the oldest version empty the lock files, in which later ones keep the inventory of the segments.
    let has_segment = files.iter().any(|file| file.extension().is_some_and(|extension| extension == "wal"));
    let has_inventory = locks().any(|lock| lock.metadata().is_ok_and(|metadata| metadata.len() > 0));
    DiskTraces { version, was_rolled_back: has_segment && !has_inventory }
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}
