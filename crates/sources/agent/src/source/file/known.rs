//! The positions of all files that a job has read, indexed so that lookups by log or by file need no scan.

use super::names::logs_around;
use super::position::{FileId, FilePosition};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

/// Positions by log and file. A position stays valid when its file is renamed. It is stored under the log
/// that read it, because inodes of removed files are reused for other logs, and because copied or compressed
/// text can only be found by name.
#[derive(Default)]
pub struct KnownPositions {
    by_log: HashMap<PathBuf, BTreeMap<FileId, FilePosition>>,
    /// The logs that have a position for each file.
    logs_of_file: BTreeSet<(FileId, PathBuf)>,
    /// Index for `of_family`. An entry `(log, file, other)` says that the position of `file`, stored under
    /// the path `other`, may also belong to `log`. For example, a position under `app.log.1` is related to
    /// `app.log`.
    related: BTreeSet<(PathBuf, FileId, PathBuf)>,
}

/// Returns the other logs that may share the file of `position`: the target of its link, and the logs of
/// which it could be a rotated file, judging by its name.
fn related_logs(position: &FilePosition) -> Vec<PathBuf> {
    let mut logs = logs_around(&position.path);
    if let Some(target) = &position.target {
        logs.extend(logs_around(Path::new(target)));
        logs.push(target.into());
    }
    logs
}

impl KnownPositions {
    pub fn insert(&mut self, id: FileId, position: FilePosition) {
        let path = position.path.clone();
        if self.get(id, &path).is_none_or(|known| known.target != position.target) {
            self.remove(id, &path);
            self.related.extend(related_logs(&position).into_iter().map(|log| (log, id, path.clone())));
            self.logs_of_file.insert((id, path.clone()));
        }
        self.by_log.entry(path).or_default().insert(id, position);
    }

    /// Returns whether there was such a position.
    pub fn remove(&mut self, id: FileId, path: &Path) -> bool {
        let Some(files) = self.by_log.get_mut(path) else { return false };
        let Some(position) = files.remove(&id) else { return false };
        if files.is_empty() {
            self.by_log.remove(path);
        }
        for log in related_logs(&position) {
            self.related.remove(&(log, id, path.to_owned()));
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

    /// The positions in all files that a log with these `names` may have, oldest first. They include files that were read through a link,
    /// and rotated files that were read under their own names.
    pub fn of_family(&self, names: &[&Path]) -> Vec<(FileId, &FilePosition)> {
        let mut positions = BTreeMap::new();
        for name in names {
            let first = (name.to_path_buf(), FileId { device: 0, inode: 0 }, PathBuf::new());
            let related = self.related.range(first..).take_while(|(log, ..)| log == name);
            let related = related.filter_map(|(_, id, path)| Some((*id, self.get(*id, path)?)));
            for (id, position) in self.of_log(name).chain(related) {
                positions.insert((position.order, position.read_ns, id, &position.path), (id, position));
            }
        }
        positions.into_values().collect()
    }
}
