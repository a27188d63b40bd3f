//! Temporary files of interrupted puts in a local directory. They are called `name#123` and are never listed as
//! objects.

use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime};

/// Removes the temporary files below `directory` that were last written at least `min_age` ago, and returns
/// their number. Younger ones may belong to a put that another process is executing.
pub fn remove(directory: &Path, min_age: Duration) -> io::Result<usize> {
    let mut removed = 0;
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                directories.push(entry.path());
            } else if entry.file_name().to_str().is_some_and(is_temporary) {
                // The file may have disappeared because its put has just finished.
                let Ok(modified) = entry.metadata().and_then(|metadata| metadata.modified()) else {
                    continue;
                };
                let is_old = SystemTime::now().duration_since(modified).is_ok_and(|age| age >= min_age);
                if is_old && fs::remove_file(entry.path()).is_ok() {
                    removed += 1;
                }
            }
        }
    }
    Ok(removed)
}

fn is_temporary(name: &str) -> bool {
    let suffix = name.rsplit_once('#').map(|(_, suffix)| suffix);
    suffix.is_some_and(|suffix| !suffix.is_empty() && suffix.bytes().all(|b| b.is_ascii_digit()))
}
