//! Id of the disk with the write-ahead logs. Other nodes know by it which copies they can count on.

use crate::writer_name;
use std::path::Path;
use std::sync::Arc;

/// Folder of the id, beside the logs.
const FOLDER: &str = "disk";

/// The id of the disk that has the logs in `wal_directory`. An empty disk gets a new one.
pub fn of(wal_directory: &Path) -> Arc<str> {
    let dir = wal_directory.join(FOLDER);
    let id = match std::fs::create_dir_all(&dir) {
        Ok(()) => writer_name::load_or_create(&dir, false).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    id.unwrap_or_else(|error| {
        // With another id at each start, copies on this disk do not count for others. That costs bytes and no rows.
        tracing::warn!(error, "cannot keep the id of the disk in {}", dir.display());
        format!("{:032x}", rand::random::<u128>())
    })
    .into()
}

/// Gives the disk a new id, because copies on it are lost.
pub fn replace(wal_directory: &Path) -> Arc<str> {
    writer_name::replace(&wal_directory.join(FOLDER)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_keeps_its_id_until_copies_are_lost() {
        let directory = tempfile::tempdir().unwrap();
        let first = of(directory.path());
        assert_eq!(of(directory.path()), first);
        let second = replace(directory.path());
        assert_ne!(second, first);
        assert_eq!(of(directory.path()), second);
        assert_ne!(of(&directory.path().join("other")), second);
    }
}
