//! Keeps the values of records that cannot be stored, one file each, so that somebody can look at them.

use crate::protocol::PartitionId;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};

/// Maximum number of files, and their maximum total size, for one group. Beyond these limits the oldest files
/// are removed.
const FILES_MAX: usize = 1000;
const BYTES_MAX: u64 = 256 << 20;

/// The folder with the broken records of a group.
pub struct BrokenRecords {
    directory: PathBuf,
    /// Paths and sizes, oldest first; `None` until the folder was read.
    files: Mutex<Option<VecDeque<(PathBuf, u64)>>>,
}

/// `name` without the characters that have a meaning in paths.
fn file_name(name: &str) -> String {
    let safe = |c: char| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' };
    name.chars().take(200).map(safe).collect()
}

impl BrokenRecords {
    pub fn new(directory: PathBuf, group: &str) -> Self {
        Self { directory: directory.join("kafka-broken").join(file_name(group)), files: Mutex::default() }
    }

    /// Writes `value` to a file, and returns its path.
    pub fn keep(&self, id: &PartitionId, offset: i64, value: &[u8]) -> io::Result<PathBuf> {
        std::fs::create_dir_all(&self.directory)?;
        let mut files = self.files.lock();
        let files = files.get_or_insert_with(|| list(&self.directory));
        let path = self.directory.join(format!("{}-{}-{offset}", file_name(&id.topic), id.index));
        std::fs::write(&path, value)?;
        files.retain(|(other, _)| *other != path);
        files.push_back((path.clone(), value.len() as u64));
        while files.len() > FILES_MAX || files.iter().map(|(_, bytes)| bytes).sum::<u64>() > BYTES_MAX {
            // Somebody may have removed it already.
            _ = files.pop_front().map(|(oldest, _)| std::fs::remove_file(oldest));
        }
        Ok(path)
    }
}

fn list(directory: &Path) -> VecDeque<(PathBuf, u64)> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut files: Vec<_> =
        entries.filter_map(|entry| Some((entry.path(), entry.metadata().ok()?))).collect();
    files.sort_unstable_by_key(|(_, facts)| facts.modified().ok());
    files.into_iter().map(|(path, facts)| (path, facts.len())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_records_are_kept_inside_the_folder() {
        let directory = tempfile::tempdir().unwrap();
        let id = PartitionId { topic: "../a".to_owned(), index: 3 };
        let open = || BrokenRecords::new(directory.path().to_owned(), "..");
        let first = open().keep(&id, 0, b"x").unwrap();
        let later = open();
        assert_eq!(first, directory.path().join("kafka-broken/__/___a-3-0"));
        (1..=FILES_MAX as i64).for_each(|offset| _ = later.keep(&id, offset, b"x").unwrap());
        assert!(!first.exists());
        assert_eq!(list(&later.directory).len(), FILES_MAX);
    }
}
