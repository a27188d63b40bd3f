//! The positions of all files that a job has read. Finding those of one log or file does not go through the others.

use super::names::logs_around;
use super::position::{FileId, FilePosition};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

/// A position belongs to a file and its log, because the inodes of removed files are given to files of other logs.
#[derive(Default)]
pub struct KnownPositions {
    by_log: HashMap<PathBuf, BTreeMap<FileId, FilePosition>>,
    /// The logs that have a position for each file.
    logs_of_file: BTreeSet<(FileId, PathBuf)>,
    /// Pairs of a log, and another one with positions whose name could be that of its rotation.
    rotations: BTreeSet<(PathBuf, PathBuf)>,
}

impl KnownPositions {
    pub fn insert(&mut self, id: FileId, position: FilePosition) {
        let path = position.path.clone();
        if self.by_log.entry(path.clone()).or_default().insert(id, position).is_none() {
            self.rotations.extend(logs_around(&path).into_iter().map(|log| (log, path.clone())));
            self.logs_of_file.insert((id, path));
        }
    }

    /// Returns whether there was such a position.
    pub fn remove(&mut self, id: FileId, path: &Path) -> bool {
        let Some(files) = self.by_log.get_mut(path) else { return false };
        files.remove(&id);
        if files.is_empty() {
            self.by_log.remove(path);
            for log in logs_around(path) {
                self.rotations.remove(&(log, path.to_owned()));
            }
        }
        self.logs_of_file.remove(&(id, path.to_owned()))
    }

    pub fn get(&self, id: FileId, path: &Path) -> Option<&FilePosition> {
        self.by_log.get(path)?.get(&id)
    }

    pub fn all(&self) -> impl Iterator<Item = (FileId, &FilePosition)> {
        self.by_log.values().flatten().map(|(id, position)| (*id, position))
    }

    pub fn logs(&self) -> impl Iterator<Item = &PathBuf> {
        self.by_log.keys()
    }

    pub fn of_log(&self, path: &Path) -> impl Iterator<Item = (FileId, &FilePosition)> + use<'_> {
        self.by_log.get(path).into_iter().flatten().map(|(id, position)| (*id, position))
    }

    /// The newest position in the files of a log.
    pub fn last_of_log(&self, path: &Path) -> Option<(FileId, &FilePosition)> {
        self.of_log(path).max_by_key(|(_, position)| (position.order, position.read_ns))
    }

    pub fn of_file(&self, id: FileId) -> impl Iterator<Item = &FilePosition> {
        let logs = self.logs_of_file.range((id, PathBuf::new())..).take_while(move |(file, _)| *file == id);
        logs.filter_map(|(id, path)| self.get(*id, path))
    }

    /// The positions of rotated files of a log that were read under their own names, as with the pattern `*.log*`.
    pub fn of_rotations(&self, path: &Path) -> impl Iterator<Item = (FileId, &FilePosition)> {
        let pairs = self.rotations.range((path.to_owned(), PathBuf::new())..);
        pairs.take_while(move |(log, _)| log == path).flat_map(|(_, rotated)| self.of_log(rotated))
    }
}
