//! Stores the id of the disk that holds the write-ahead logs, and the history file beside it. Other nodes use
//! the id to tell which copies of records they can rely on.

use crate::writer_name;
use base::file::replace_file;
use base::{Error, Result};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::sync::Arc;

/// Folder of the id, beside the logs.
const FOLDER: &str = "disk";
/// File in it that records how far the logs have reached.
const HISTORY_FILE: &str = "history";
/// Maximum number of bytes that are read from the history file.
const HISTORY_BYTES_MAX: u64 = 64 << 10;

/// The id of the disk that has the logs in `wal_directory`. An empty disk gets a new one.
pub fn of(wal_directory: &Path) -> Arc<str> {
    load_or_create(wal_directory, false)
}

/// The id that a server has stored in `wal_directory`. Does blocking disk I/O.
pub fn read(wal_directory: &Path) -> Option<String> {
    writer_name::read(&wal_directory.join(FOLDER))
}

/// Gives the disk a new id, because it has lost records. Does blocking disk I/O.
pub fn replace(wal_directory: &Path) -> Arc<str> {
    load_or_create(wal_directory, true)
}

fn load_or_create(wal_directory: &Path, is_new: bool) -> Arc<str> {
    let dir = wal_directory.join(FOLDER);
    let id = match base::file::create_directory(&dir) {
        Ok(()) => writer_name::load_or_create(&dir, is_new).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    id.unwrap_or_else(|error| {
        // With another id at each start, other nodes cannot count on the copies on this disk. That wastes bytes, but loses no
        // rows.
        tracing::warn!(error, "cannot keep the id of the disk in {}", dir.display());
        format!("{:032x}", rand::random::<u128>())
    })
    .into()
}

/// The bytes that [`write_history`] has stored; none if they cannot be read. Does blocking disk I/O.
pub fn read_history(wal_directory: &Path) -> Vec<u8> {
    let file = File::open(wal_directory.join(FOLDER).join(HISTORY_FILE));
    let mut bytes = Vec::new();
    let read = file.and_then(|file| file.take(HISTORY_BYTES_MAX).read_to_end(&mut bytes));
    read.map(|_| bytes).unwrap_or_default()
}

/// Whether the history is stored. Does blocking disk I/O.
pub fn has_history(wal_directory: &Path) -> bool {
    wal_directory.join(FOLDER).join(HISTORY_FILE).exists()
}

/// Stores the history of the disk called `id`, and the id if it was removed. Does blocking disk I/O.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the disk is full or fails.
pub fn write_history(wal_directory: &Path, id: &str, history: &[u8]) -> Result<()> {
    let dir = wal_directory.join(FOLDER);
    base::file::create_directory(&dir).and_then(|()| writer_name::restore(&dir, id)).map_err(|error| {
        Error::unavailable(format!("cannot write to {}", dir.display())).with_source(error)
    })?;
    replace_file(&dir.join(HISTORY_FILE), history)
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
        std::fs::remove_dir_all(directory.path().join(FOLDER)).unwrap();
        write_history(directory.path(), &second, b"history").unwrap();
        assert_eq!((of(directory.path()), read_history(directory.path())), (second, b"history".to_vec()));
    }
}
