//! Finds the last lines of a log whose symbolic link was changed while its file was not open.

use super::names::has_archive;
use super::position::{FileId, FilePosition};
use super::reader::FileReader;
use super::{FileFollower, Log, OpenFile, is_at_path};
use crate::outbox::Delivery;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The real path of the file `id`, if `path` leads to it through a link.
pub fn target_of(path: &Path, id: FileId) -> Option<String> {
    let target = fs::canonicalize(path).ok().filter(|target| target != path && is_at_path(id, target))?;
    target.into_os_string().into_string().ok()
}

/// Resolves the symbolic links among the folders of `path`, but not the last component. The file need not
/// exist.
pub fn real_path(path: &Path) -> PathBuf {
    let folder = fs::canonicalize(path.with_file_name(".")).ok();
    folder.zip(path.file_name()).map_or_else(|| path.to_owned(), |(folder, name)| folder.join(name))
}

impl FileFollower {
    /// Handles a link whose new target `file` has reused the inode of its removed former target. The former
    /// position is saved under that target's own name, because it would otherwise be overwritten, and it
    /// still says how much of the target's archive was read.
    pub(super) async fn keep_former_position(&mut self, file: &OpenFile) {
        let Some(former) = self.known.get(file.id, &file.path) else { return };
        let is_other = |target: &&String| {
            file.target.as_ref().is_some_and(|now| now != *target) && !file.reader.has_head_of(former)
        };
        let Some(target) = former.target.as_ref().filter(is_other) else { return };
        if self.known.get(file.id, Path::new(target)).is_some_and(|own| own.order > former.order) {
            return;
        }
        let position = FilePosition { path: target.into(), target: None, ..former.clone() };
        let positions = Vec::from_iter(self.note_position(file.id, position));
        self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
    }

    /// Opens the unread rest of the file that the link `path` pointed to when it was last read. Returns
    /// `true` if the link points elsewhere now, but the job can still find that file's text.
    pub(super) fn open_former_target(&mut self, path: &Path, log: &mut Log) -> bool {
        let Some((id, last)) = self.known.last_of_log(path) else { return false };
        // If a pattern matches the former target's name in the link's folder, and the target has an archive,
        // its text can be found without this link.
        let is_watched = |target: &String| {
            let beside = path.with_file_name(Path::new(target).file_name().unwrap_or_default());
            beside != path && has_archive(target) && self.targets.has_pattern_for(&beside)
        };
        if last.target.as_ref().is_some_and(is_watched) {
            return true;
        }
        let is_former =
            |target: &String| is_at_path(id, Path::new(target)) && log.files().all(|file| file.id != id);
        let Some(target) = last.target.clone().filter(is_former) else { return false };
        let Ok(file) = File::open(&target) else { return false };
        // A pattern may match the target too, which has then been read further under its own name.
        let own = self.known.of_file(id).filter(|own| !own.is_older_than(&file) && own.matches(&file));
        let Some(offset) = own.map(|own| own.offset).max() else { return false };
        if log.current.is_some() && !self.targets.has_pattern_for(Path::new(&target)) {
            tracing::warn!(
                file = %path.display(), previous = target,
                "a link to a log file has a new target; the previous target is read to its end, but any targets in between are \
                 read only if they are named like rotated files or match a pattern"
            );
        }
        if !self.is_open(id) && file.metadata().is_ok_and(|file| file.len() > offset) {
            let Ok(reader) = FileReader::plain(file, offset, self.encoding) else { return false };
            let file = self.open_file(path, log, id, reader);
            log.rotated.insert(0, OpenFile { target: Some(target), ..file });
        }
        true
    }
}
