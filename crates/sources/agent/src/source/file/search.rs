//! Keeps the logs of a follower in step with the files that its targets name.

use super::missing::{ChangedLogs, MissingLogs};
use super::position::FileId;
use super::survey::Reason;
use super::targets::{RemovedFile, Survey, Targets};
use super::unread::{LeftOutFiles, SeenFile};
use super::{FileFollower, Log};
use std::collections::{BTreeMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Time after its opening for which a removed file waits for the labels of its pod. Then it is read with the labels in its path.
const REMOVED_LABELS_WAIT: Duration = Duration::from_secs(5);

impl FileFollower {
    /// Warns of the unreadable ones among `left_out` that the previous search did not find.
    fn warn_of_unreadable(&self, left_out: &BTreeMap<PathBuf, SeenFile>) {
        let mut new_paths = Vec::new();
        for (path, file) in left_out {
            let previous_reason = self.left_out.files.get(path).map(|previous| previous.reason);
            if file.reason == Reason::Unreadable && previous_reason != Some(Reason::Unreadable) {
                new_paths.push(path);
            }
        }
        self.targets.warn_of_unreadable(&new_paths);
    }

    /// Adds logs that are new, and forgets logs whose files are gone. Returns the missing logs that no target names any more.
    pub(super) fn search(&mut self) -> MissingLogs {
        self.schedule.note_search();
        self.searched_ns = self.job.clock.now_ns();
        let ChangedLogs { mut missing, open } = self.changed_logs();
        let Survey { mut found, numbered, left_out, unmatched } = self.targets.search(&missing);
        self.targets.warn_of_unmatched(&self.job.sources.set_unmatched(&self.job.name, unmatched));
        let seen = |(path, reason): (PathBuf, _)| SeenFile::at(&path, reason).map(|file| (path, file));
        let mut files = left_out.into_iter().filter_map(seen).collect();
        self.numbered = numbered;
        self.sort_numbered(&mut found, &mut files);
        self.warn_of_unreadable(&files);
        self.left_out = LeftOutFiles { files, is_stale: true };
        self.watch_found(&found);
        for (path, labels) in &found {
            let log = self
                .logs
                .entry(path.clone())
                .or_insert_with(|| Log::new(labels.clone(), self.is_first_round));
            let changed = open.get(path).filter(|hash| log.checked != Some(**hash));
            log.unchecked = missing.get(path).or(changed).copied();
            if !labels.are_pending {
                log.labels = labels.clone();
            }
        }
        let job = &self.job;
        let targets = &self.targets;
        self.logs.retain(|path, log| {
            if found.contains_key(path) {
                return true;
            }
            // A file that awaits labels and still exists, but was not found, was dropped by a relabeling
            // rule.
            let is_dropped = log.labels.are_pending && (path.exists() || !label_removed(targets, path, log));
            let is_kept = !is_dropped && log.files().next().is_some();
            if !is_kept {
                job.sources.remove(&job.name, &path.to_string_lossy());
            }
            is_kept
        });
        self.spacers.retain(|path, _| self.logs.contains_key(path));
        let open: HashSet<FileId> = self.logs.values().flat_map(Log::files).map(|file| file.id).collect();
        self.opened_by.retain(|id, _| open.contains(id));
        missing.retain(|path, _| !self.logs.contains_key(path));
        missing
    }

    /// Fails if `path` is a dangling link to a log that was never read. For a log that was read, a dangling
    /// link is normal during a rotation and after its container is removed.
    pub(super) fn check_link(&self, path: &Path, log: &Log) -> io::Result<()> {
        match std::fs::read_link(path) {
            Ok(target) if log.rotated.is_empty() && self.known.last_of_log(path).is_none() => {
                Err(io::Error::other(format!(
                    "it is a link to {}, which does not exist; in a container, mount that folder at the same path",
                    target.display()
                )))
            }
            _ => Ok(()),
        }
    }
}

/// Updates the labels of a log whose file was removed while it waited for its pod's labels. Returns `false`
/// if the relabelling rules drop the log.
fn label_removed(targets: &Targets, path: &Path, log: &mut Log) -> bool {
    match targets.relabel_removed(path) {
        RemovedFile::Dropped => return false,
        RemovedFile::Kept(labels) => {
            log.labels.add(None, labels);
            log.labels.are_pending = false;
        }
        RemovedFile::Unknown => {
            let is_recent = log.files().any(|file| file.changed.elapsed() < REMOVED_LABELS_WAIT);
            log.labels.are_pending = is_recent;
        }
    }
    true
}
