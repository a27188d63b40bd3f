//! Finds the last lines of a log whose symbolic link was changed while its file was not open.

use super::position::FileId;
use super::reader::FileReader;
use super::{FileFollower, Log, OpenFile, is_at_path};
use std::fs::{self, File};
use std::path::Path;

/// The real path of the file `id`, if `path` leads to it through a link.
pub fn target_of(path: &Path, id: FileId) -> Option<String> {
    let target = fs::canonicalize(path).ok().filter(|target| target != path && is_at_path(id, target))?;
    target.into_os_string().into_string().ok()
}

impl FileFollower {
    /// Opens the unread rest of the file that `path` led to when it was last read. Returns whether that file is still there, and `path`
    /// no longer leads to it.
    pub(super) fn open_former_target(&mut self, path: &Path, log: &mut Log) -> bool {
        let Some((id, last)) = self.known.last_of_log(path) else { return false };
        let is_former =
            |target: &String| is_at_path(id, Path::new(target)) && log.files().all(|file| file.id != id);
        let Some(target) = last.target.clone().filter(is_former) else { return false };
        let Ok(file) = File::open(&target) else { return false };
        // A pattern may match the target too, which has then been read further under its own name.
        let own = self.known.of_file(id).filter(|own| !own.is_older_than(&file) && own.matches(&file));
        let Some(offset) = own.map(|own| own.offset).max() else { return false };
        if log.current.is_some() {
            tracing::warn!(
                file = %path.display(), previous = target,
                "a link to a log file has a new target; the previous target is read to its end, but any targets in between are \
                 read only if they are named like rotated files or match a pattern"
            );
        }
        if !self.is_open(id) && file.metadata().is_ok_and(|file| file.len() > offset) {
            let Ok(reader) = FileReader::plain(file, offset, self.encoding) else { return false };
            log.rotated.insert(0, OpenFile { target: Some(target), ..self.open_file(path, id, reader) });
        }
        true
    }
}
