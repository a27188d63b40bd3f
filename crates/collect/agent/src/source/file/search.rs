//! Keeps the logs of a follower in step with the files that its targets name.

use super::{FileFollower, Log};
use std::io;
use std::path::Path;
use std::time::Instant;

impl FileFollower {
    /// Whether there may be new files or labels before the next regular search.
    pub(super) fn needs_search(&self) -> bool {
        self.targets.waits_for_labels() || self.folders.has_changed()
    }

    /// Adds logs that are new, and forgets logs whose files are gone.
    pub(super) fn search(&mut self) {
        self.folders.note_search();
        let found = self.targets.find();
        self.folders.watch(self.targets.folders(&found));
        let now = Instant::now();
        for (path, labels) in &found {
            let log = self.logs.entry(path.clone()).or_insert_with(|| Log {
                labels: labels.clone(),
                current: None,
                rotated: Vec::new(),
                damaged: Vec::new(),
                failure: String::new(),
                next_look: now,
                pause: self.times.poll_min,
            });
            if !labels.are_pending {
                log.labels = labels.clone();
            }
        }
        let job = &self.job;
        self.logs.retain(|path, log| {
            if found.contains_key(path) {
                return true;
            }
            // A waiting file that still exists was dropped by a rule. A removed one is read with the labels in its path.
            let is_dropped = std::mem::take(&mut log.labels.are_pending) && path.exists();
            let is_kept = !is_dropped && log.files().next().is_some();
            if !is_kept {
                job.sources.remove(&job.name, &path.to_string_lossy());
            }
            is_kept
        });
    }

    /// Fails if the missing file at `path` is a link that was never read. Links of logs that were read dangle during a rotation, and
    /// after their container is removed.
    pub(super) fn check_link(&self, path: &Path, log: &Log) -> io::Result<()> {
        match std::fs::read_link(path) {
            Ok(target) if log.rotated.is_empty() && self.last_position(path).is_none() => {
                Err(io::Error::other(format!(
                    "it is a link to {}, which does not exist; in a container, mount that folder at the same path",
                    target.display()
                )))
            }
            _ => Ok(()),
        }
    }
}
