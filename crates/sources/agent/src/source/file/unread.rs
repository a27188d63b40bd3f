//! Maintains the list of files in a job's folders that the job does not read.

use super::FileFollower;
use super::position::{FileId, FilePosition, unix_ns};
use super::survey::Reason;
use crate::status::UnreadFile;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// A file that is not followed, as a search has seen it.
#[derive(Clone, Copy)]
pub struct SeenFile {
    pub id: FileId,
    pub bytes: u64,
    /// Unix nanoseconds; 0 where the file system does not tell.
    created_ns: i64,
    pub reason: Reason,
}

impl SeenFile {
    /// `None` if there is no file at `path`.
    pub fn at(path: &Path, reason: Reason) -> Option<Self> {
        let metadata = fs::metadata(path).ok()?;
        let bytes = if metadata.is_file() { metadata.len() } else { 0 };
        let created_ns = metadata.created().map_or(0, unix_ns);
        Some(Self { id: FileId::of(&metadata), bytes, created_ns, reason })
    }

    /// Whether `position` shows that this file was read to its end. Any position counts for an archive,
    /// because it inherits the position of its original and is then read from there.
    fn ends_at(&self, position: &FilePosition) -> bool {
        position.read_ns >= self.created_ns
            && (position.is_complete || position.offset == self.bytes || self.reason == Reason::Compressed)
    }
}

/// The files that the last search has left out.
#[derive(Default)]
pub struct LeftOutFiles {
    pub files: BTreeMap<PathBuf, SeenFile>,
    /// Whether the status may no longer agree with these files and with the logs.
    pub is_stale: bool,
}

impl FileFollower {
    /// Updates the status's list of unread files. Files that are open, or were read to their end under
    /// another name, are omitted.
    pub(super) fn list_unread(&mut self) {
        if !std::mem::take(&mut self.left_out.is_stale) {
            return;
        }
        let mut files: BTreeMap<&Path, SeenFile> =
            self.left_out.files.iter().map(|(path, file)| (path.as_path(), *file)).collect();
        for (path, log) in &self.logs {
            let copy = log.is_copy.then_some((path, Reason::Copy));
            for (path, reason) in log.unnamed.iter().map(|path| (path, Reason::Unnamed)).chain(copy) {
                let file = SeenFile::at(path, reason).filter(|file| file.bytes > 0);
                files.extend(file.map(|file| (path.as_path(), file)));
            }
        }
        files.retain(|_, file| {
            !self.is_open(file.id) && !self.known.of_file(file.id).any(|position| file.ends_at(position))
        });
        let listed = files.into_iter().map(|(path, file)| UnreadFile {
            path: path.to_string_lossy().into_owned(),
            bytes: file.bytes,
            reason: file.reason.text().to_owned(),
        });
        self.job.sources.set_unread(&self.job.name, listed);
    }
}
