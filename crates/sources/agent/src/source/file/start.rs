//! Finds the offset at which reading a file begins. `FileFollower::start_of` uses the first of these that
//! applies:
//!
//! - a position stored for the same inode, if the content still matches;
//! - the last position of the same path, if the content matches;
//! - the position of a log of which the file is a rotated copy;
//! - 0, if an earlier file at this path was read;
//! - another collector's offset, the end of the file if the job skips old text, or else 0.

use super::position::{self, FileId, FilePosition};
use super::{FileFollower, FileLabels, names};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

impl FileFollower {
    /// Returns the offset at which to start reading `file`, which is now at `path`. Returns `None` if reading
    /// must wait, because the file may be the copy of a log that is about to be truncated. `imported` is the
    /// offset of another collector.
    pub(super) fn start_of(
        &self,
        path: &Path,
        id: FileId,
        file: &File,
        imported: Option<u64>,
    ) -> Option<u64> {
        let own =
            self.known.of_file(id).filter(|position| !position.is_older_than(file) && position.matches(file));
        if let Some(position) = own.max_by_key(|position| position.offset) {
            return Some(position.offset);
        }
        // On a restored file system the inodes differ, so the content is compared. Short content alone is not enough, because a
        // new log can begin with the same text.
        let last = self.known.last_of_log(path);
        if let Some((last_id, position)) = last
            && position.matches(file)
            && (position.is_unique() || position::modified_ns(file) == position.read_ns)
            && !self.listings.is_rotated(&self.listings.origin(path), last_id)
        {
            return Some(position.offset);
        }
        // If this folder has its own log of the same name, the file is not a rotation of the log in the
        // parent folder.
        let has_own_log = |log: &Path| {
            log.parent() != path.parent()
                && log.file_name().is_some_and(|name| self.logs.contains_key(&path.with_file_name(name)))
        };
        let mut originals = names::logs_around(path);
        originals.retain(|log| !has_own_log(log));
        // Two live logs can begin with the same text. A copy differs in that it is a prefix of its original
        // until the original is truncated.
        let is_read = |log: &PathBuf| {
            let state = self.logs.get(log);
            state.is_some_and(|state| state.current.is_some() || self.known.last_of_log(log).is_some())
        };
        if originals.iter().any(|log| is_read(log) && position::is_start_of(file, log)) {
            return None;
        }
        // The file is a copy if it contains the text before one of an original's positions, and that original
        // has either lost this text or begins with the whole file.
        let is_copy = |(_, position): &(FileId, &FilePosition)| {
            let is_newest =
                || self.known.last_of_log(&position.path).is_some_and(|(_, last)| last == *position);
            let is_uncut = || File::open(&position.path).is_ok_and(|original| position.matches(&original));
            position.matches(file)
                && (is_newest() || (last.is_none() && position.is_unique()))
                && (!is_uncut() || position::is_start_of(file, &position.path))
        };
        // If the original is a log's current file, that log reads the copy when it notices the truncation.
        let is_current = |id: FileId, log: &Path| {
            self.logs.get(log).and_then(|log| log.current.as_ref()).is_some_and(|current| current.id == id)
        };
        let length = file.metadata().map_or(0, |metadata| metadata.len());
        match originals.iter().flat_map(|log| self.known.of_log(log)).find(is_copy) {
            Some((id, position)) if is_current(id, &position.path) => None,
            Some((_, position)) => Some(position.offset),
            None if last.is_some() => Some(0),
            None => {
                let is_skipped = || self.skipped_until_ns.is_some_and(|ns| position::created_ns(file) <= ns);
                Some(imported.unwrap_or_else(|| if is_skipped() { length } else { 0 }))
            }
        }
    }

    /// Returns the offset at which to start reading a compressed file that has no position. With `filelog`,
    /// the text that was read before the rotation is skipped.
    pub(super) fn start_of_compressed(
        &self,
        path: &Path,
        file: &File,
        labels: &FileLabels,
    ) -> io::Result<u64> {
        if self.targets.filelog().is_none() {
            return self.take_over_compressed(path, file, labels);
        }
        let mut offset = 0;
        for (_, known) in self.known.all().filter(|(_, known)| known.path.parent() == path.parent()) {
            let is_same_log = known.is_unique() || names::is_rotated_path(&known.path, path);
            if is_same_log
                && known.offset > offset
                && known.find_in_compressed(path, File::open(path)?)?.is_some()
            {
                offset = known.offset;
            }
        }
        if offset == 0
            && self.skipped_until_ns.is_some_and(|ns| position::created_ns(file) <= ns)
            && let Some(mut text) =
                logfile::open_compressed(path, File::open(path)?).map_err(io::Error::other)?
        {
            return io::copy(&mut text, &mut io::sink());
        }
        Ok(offset)
    }
}
