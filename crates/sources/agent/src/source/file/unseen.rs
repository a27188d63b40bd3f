//! Finds logs that the job has never seen, and of which only rotated files exist.
//!
//! For example, the pattern `*.log` matches nothing if `app.log` was rotated to `app.log.1` and has not been
//! recreated. The name `app.log.1` still reveals the log `app.log`, whose unread text can then be found.

use super::FileFollower;
use super::names::{doubtful_scheme, has_rotated_ending, is_packed, logs_around, logs_before};
use super::position::unix_ns;
use super::survey::content_of;
use super::targets::{DEPTH_MAX, FILES_MAX, PathPattern, alternatives};
use crate::outbox::Delivery;
use logfile::content::Content;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

impl FileFollower {
    /// Stores a horizon for each such log, so that the next search treats it like any other log without a
    /// file. Returns whether any was found.
    pub(super) async fn note_unseen(&mut self) -> bool {
        let rotations: Vec<_> = if self.is_first_round {
            self.targets.file_patterns().iter().flat_map(|pattern| rotations_of(pattern)).collect()
        } else {
            let with_log =
                |file: &PathBuf| Some((log_of(file, |log| !has_rotated_ending(log))?, file.clone()));
            self.numbered.keys().filter(|file| self.log_before(file).is_none()).filter_map(with_log).collect()
        };
        if rotations.is_empty() {
            return false;
        }
        let mut positions = Vec::new();
        for log in self.unseen_logs(rotations) {
            let horizon = self.horizon_of(&log, true);
            positions.extend(self.note_horizon(&log, horizon));
        }
        let has_unseen = !positions.is_empty();
        if has_unseen {
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
        has_unseen
    }

    /// Returns the logs that should be followed from now on. `rotations` has pairs of a log and a file that
    /// is named like its rotation.
    fn unseen_logs(&self, rotations: Vec<(PathBuf, PathBuf)>) -> BTreeSet<PathBuf> {
        let followed: HashSet<&PathBuf> =
            self.known.logs().chain(self.horizons.keys()).chain(self.logs.keys()).collect();
        // For each file name, the latest time at which a followed log of that name was read, in any folder.
        let mut read_ns_by_name = HashMap::new();
        for log in &followed {
            let read_ns = self.known.last_of_log(log).map_or(self.since_ns, |(_, last)| last.read_ns);
            let last_ns = read_ns_by_name.entry(log.file_name()).or_insert(read_ns);
            *last_ns = read_ns.max(*last_ns);
        }
        let mut unseen = BTreeSet::new();
        for (log, file) in rotations {
            let modified_ns = fs::metadata(&file).and_then(|file| file.modified()).map_or(0, unix_ns);
            let is_numbered = |file: &PathBuf| self.numbered.contains_key(file);
            let is_log =
                |other: &PathBuf| !is_numbered(other) && (followed.contains(other) || other.is_file());
            // The horizon marks where an old file ends, in case it grows and the job skips old text.
            let needs_mark = self.skipped_until_ns.is_some() && is_numbered(&file);
            // Skip a file that is old, is followed as a log itself, may belong to a followed or existing log,
            // or is neither text nor an archive.
            if (modified_ns < self.horizon_of(&log, true).since_ns && !needs_mark)
                || (followed.contains(&file) && !is_numbered(&file))
                || logs_around(&file).iter().any(is_log)
                || !(is_packed(&file) || matches!(content_of(&file, self.encoding), Ok(Content::Text)))
            {
                continue;
            }
            // A folder that existed at the last read may be the `olddir` of a followed log with this name.
            // Reading it as a new log would send every line twice from now on.
            let folder = fs::metadata(file.with_file_name("."));
            let folder_ns = folder.and_then(|folder| folder.created()).map_or(0, unix_ns);
            match read_ns_by_name.get(&log.file_name()).filter(|read_ns| folder_ns <= **read_ns) {
                None => _ = unseen.insert(log),
                Some(read_ns) if modified_ns > *read_ns && self.is_first_round => tracing::warn!(
                    file = %file.display(),
                    "a rotated log file is not read, because it may belong to a log of the same name in another folder; send it with \
                     `trefoil load` if its lines are missing"
                ),
                Some(_) => {}
            }
        }
        unseen
    }
}

/// Returns the path that satisfies `is_log` and of which `file` is unambiguously a rotation by name.
fn log_of(file: &Path, is_log: impl Fn(&Path) -> bool) -> Option<PathBuf> {
    logs_before(file).into_iter().find(|log| is_log(log) && doubtful_scheme(log, file).is_none())
}

/// Returns pairs of a log path that matches `pattern`, and an existing file that is clearly named like its
/// rotation.
fn rotations_of(pattern: &str) -> Vec<(PathBuf, PathBuf)> {
    let is_folder = Path::new(pattern).is_dir();
    let paths = PathPattern::new(pattern);
    let is_log = |path: &Path| paths.matches(path) && !(is_folder && has_rotated_ending(path));
    let with_log = |file: PathBuf| {
        let log = log_of(&file, is_log)?;
        // With `*.log`, `a-20260101.log` and its archive are a log of their own, which the job may exclude.
        let original = if is_packed(&file) { file.with_extension("") } else { file.clone() };
        (!is_log(&original) && file.is_file()).then_some((log, file))
    };
    let globs: BTreeSet<_> =
        alternatives(pattern).iter().map(|one| Path::new(one).with_file_name("*")).collect();
    let beside = globs.iter().flat_map(|one| glob::glob(&one.to_string_lossy())).flatten().flatten();
    let files: Box<dyn Iterator<Item = PathBuf>> =
        if is_folder { files_below(pattern.into(), 0) } else { Box::new(beside) };
    files.filter_map(with_log).take(FILES_MAX).collect()
}

/// The files at or below `path` that are not hidden.
fn files_below(path: PathBuf, depth: usize) -> Box<dyn Iterator<Item = PathBuf>> {
    if depth > DEPTH_MAX || !path.is_dir() {
        return Box::new(std::iter::once(path));
    }
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    Box::new(visible.flat_map(move |entry| files_below(entry.path(), depth + 1)))
}
