//! Decides which files are live although they are named like rotated files.
//!
//! logrotate moves old text to `app.log.1`, while winston writes new text there, and `java.util.logging` has
//! no `app.log` at all. The name alone therefore decides nothing: [`super::rotation`] finds the unread text,
//! and this module chooses the log that reads it.

use super::names::logs_before;
use super::position::{FileId, FilePosition, created_ns, is_start_of, modified_ns};
use super::rotation::UnreadFile;
use super::survey::Reason;
use super::targets::FoundFiles;
use super::unread::SeenFile;
use super::{FileFollower, Log};
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

/// How a sibling file with unread text is treated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It is read as an earlier file of the log.
    Rotated,
    /// It is followed as a log of its own.
    Live,
    /// The file is newer than the last search, so it waits for the next search to find its labels.
    Unsearched,
    /// The file is live, but matches no pattern of the job.
    Unnamed,
    /// The job's settings exclude it.
    Excluded,
}

impl FileFollower {
    /// Chooses the role of `file`, a sibling of the `log` at `path`. `is_renamed` means that an uncompressed
    /// sibling contains text that was read from this log.
    pub(super) fn role_of(&self, path: &Path, log: &Log, file: &UnreadFile, is_renamed: bool) -> Role {
        let has_target = self.numbered.contains_key(&file.path) || self.logs.contains_key(&file.path);
        if self.is_excluded(log, &file.path) && !self.continues_log(path, file) {
            // Another target may still read a file that this log's target excludes.
            return if has_target { Role::Live } else { Role::Excluded };
        }
        // Only a log that begins a new file can have left unread files behind.
        let is_rotating = log.current.as_ref().is_none_or(|current| current.is_new);
        // Only an uncompressed file can be live.
        let Some(plain) = file.reader.file() else {
            return if is_rotating { Role::Rotated } else { Role::Unnamed };
        };
        let current = log.current.as_ref().and_then(|current| current.reader.file());
        let is_older = current.is_some_and(|current| modified_ns(plain) <= modified_ns(current));
        if is_rotating && (is_renamed || is_older) {
            Role::Rotated
        } else if has_target {
            Role::Live
        } else if created_ns(plain) >= self.searched_ns {
            Role::Unsearched
        } else if is_rotating || file.reader.offset() > 0 {
            Role::Rotated
        } else {
            Role::Unnamed
        }
    }

    /// Whether the job excludes `other`, a sibling file of `log`. The result of the search is not enough,
    /// because it covers only the files that `__path__` matches.
    fn is_excluded(&self, log: &Log, other: &Path) -> bool {
        let patterns = log.labels.exclusions.iter().flat_map(|patterns| patterns.iter());
        self.targets.is_excluded(other, patterns)
            || self.left_out.files.get(other).is_some_and(|seen| seen.reason == Reason::Excluded)
    }

    /// Whether `file`, or the file that it was made from, is one that the log at `path` was reading. Users
    /// exclude the names of rotated files to avoid duplicates, but still want the last lines of their log.
    fn continues_log(&self, path: &Path, file: &UnreadFile) -> bool {
        // Both checks are needed: an offset alone may be the former end of an old file, and a position alone
        // may belong to a removed file with the same inode.
        self.known.get(file.id, path).is_some_and(|position| file.reader.offset() > 0 || position.offset == 0)
    }

    /// Begins to follow a live file. Returns its first position if the job skips old text.
    pub(super) fn follow_live(&mut self, file: &UnreadFile) -> Option<(String, String)> {
        let labels = self.numbered.get(&file.path).filter(|_| !self.logs.contains_key(&file.path))?;
        self.logs.insert(file.path.clone(), Log::new(labels.clone(), self.is_first_round));
        let plain = file.reader.file().filter(|_| self.targets.config().start_at_end)?;
        let is_skipped = self.skipped_until_ns.is_some_and(|ns| created_ns(plain) <= ns);
        let offset = if is_skipped { plain.metadata().ok()?.len() } else { file.reader.offset() };
        self.note_position(file.id, FilePosition::in_file(&file.path, plain, offset).ok()?)
    }

    /// Returns the followed log of which the numbered file at `path` may be a rotation. That log is
    /// responsible for finding unread text in the file and its siblings.
    pub(super) fn log_before(&self, path: &Path) -> Option<PathBuf> {
        let is_followed = |log: &PathBuf| {
            !self.numbered.contains_key(log)
                && (self.logs.contains_key(log) || (self.horizons.contains_key(log) && !log.exists()))
        };
        self.numbered.contains_key(path).then(|| logs_before(path).into_iter().find(is_followed))?
    }

    /// Adds the numbered files that are live to `found`, and the others to `left_out`. A file is live if it
    /// is already followed, has a position under its own name, or has grown since the last search and belongs
    /// to no other log.
    pub(super) fn sort_numbered(&self, found: &mut FoundFiles, left_out: &mut BTreeMap<PathBuf, SeenFile>) {
        for (path, labels) in &self.numbered {
            let Some(file) = SeenFile::at(path, Reason::Rotated) else { continue };
            let has_grown = |before: &SeenFile| before.id == file.id && before.bytes < file.bytes;
            if self.logs.contains_key(path)
                || self.known.get(file.id, path).is_some()
                || (self.left_out.files.get(path).is_some_and(has_grown) && self.is_orphan(path, file.id))
            {
                found.insert(path.clone(), labels.clone());
            } else {
                left_out.insert(path.clone(), file);
            }
        }
    }

    /// Whether the file `id` at `path` belongs to no log: none has it open or checks it as a rotated file,
    /// and it is not a copy in progress of a log with a matching name.
    fn is_orphan(&self, path: &Path, id: FileId) -> bool {
        if self.is_open(id) || self.log_before(path).is_some() {
            return false;
        }
        let names = logs_before(path);
        let file = File::open(path);
        let mut namesakes =
            self.logs.keys().filter(|log| names.iter().any(|name| name.file_name() == log.file_name()));
        !namesakes.any(|log| file.as_ref().is_ok_and(|file| is_start_of(file, log)))
    }
}
