//! Finds the logs whose sibling files have changed, and may therefore contain unread text.
//!
//! `changed_logs` hashes the names, lengths and modification times of the files that are named like a log's
//! rotations. These files need to be examined again only if the hash has changed. `check_beside` examines
//! them for a log that has a current file, and `check_missing` for a log without one.

use super::history::warn_of_lost_file;
use super::names::{is_packed, logs_around, logs_before};
use super::position::{hash, unix_ns};
use super::rotation::Horizon;
use super::{FileFollower, Log, is_at_path};
use crate::outbox::Delivery;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Logs without a file, each with the hash of its rotated files.
pub type MissingLogs = BTreeMap<PathBuf, u64>;

/// Logs, each with a hash of the files that are named like its rotations and are not open as logs themselves.
pub struct ChangedLogs {
    /// The logs without a file whose hash has changed since they were last checked.
    pub missing: MissingLogs,
    /// The open logs that have such files.
    pub open: HashMap<PathBuf, u64>,
}

impl FileFollower {
    /// Lists the folders of all followed logs, and hashes the rotated files of each log.
    pub(super) fn changed_logs(&self) -> ChangedLogs {
        let followed: HashSet<&PathBuf> =
            self.known.logs().chain(self.horizons.keys()).chain(self.logs.keys()).collect();
        let is_open = |log: &Path| self.logs.get(log).is_some_and(|log| log.current.is_some());
        let is_missing =
            |log: &Path| !is_open(log) && !is_packed(log) && matches!(log.try_exists(), Ok(false));
        let mut rotated: HashMap<PathBuf, Vec<PathBuf>> =
            followed.iter().filter(|log| is_missing(log)).map(|log| ((*log).clone(), Vec::new())).collect();
        let folders: HashSet<&Path> = followed.iter().filter_map(|log| log.parent()).collect();
        // The log paths without their digits, so that `app-20260101.log` and `app-20260102.log` belong to one
        // series.
        let series = std::cell::LazyCell::new(|| {
            followed.iter().map(|log| without_digits(log)).collect::<HashSet<_>>()
        });
        let mut beside_open = HashMap::<PathBuf, Vec<PathBuf>>::new();
        for file in folders.into_iter().flat_map(fs::read_dir).flatten().flatten().map(|entry| entry.path()) {
            if is_open(&file) {
                continue;
            }
            // A log with a date in its name may have been created and compressed without ever being seen.
            let original = file.with_extension("");
            if is_packed(&file) && series.contains(&without_digits(&original)) && is_missing(&original) {
                rotated.entry(original).or_default();
            }
            for log in logs_before(&file) {
                if is_open(&log) {
                    beside_open.entry(log).or_default().push(file.clone());
                } else {
                    rotated.entry(log).and_modify(|files| files.push(file.clone()));
                }
            }
        }
        // With the pattern `a.log*`, the text of a missing `a.log.1` is found among the rotated files of `a.log`.
        let is_rotation = |log: &PathBuf, files: &[PathBuf]| {
            logs_around(files.first().unwrap_or(log)).iter().any(|other| {
                other.as_os_str().len() < log.as_os_str().len()
                    && (followed.contains(other) || other.exists())
            })
        };
        // With decompression, an archive can be a log of its own.
        let reads_archives = self.targets.config().decompression.enabled;
        let is_log = |file: &PathBuf| reads_archives && is_packed(file) && self.targets.has_pattern_for(file);
        rotated.retain(|log, files| !is_rotation(log, files) && !files.iter().any(is_log));
        let checked = |log: &Path| self.horizons.get(log).and_then(|horizon| horizon.checked);
        // In the first round, any log with rotated files is due. Other logs may have been reading these files
        // at the last check, and the earlier process may not have finished them.
        let is_due = |log: &Path, hash: u64| {
            checked(log) != Some(hash) || (self.is_first_round && hash != hash_of(&[]))
        };
        let hashes = rotated.into_iter().map(|(log, files)| (log, hash_of(&files)));
        ChangedLogs {
            missing: hashes.filter(|(log, hash)| is_due(log, *hash)).collect(),
            open: beside_open.into_iter().map(|(log, files)| (log, hash_of(&files))).collect(),
        }
    }

    /// Opens the siblings of a log's current file that have unread text. Returns whether any of them is a
    /// rotated file.
    pub(super) async fn check_beside(&mut self, path: &Path, log: &mut Log) -> bool {
        let summary = self.open_unread(path, log).await;
        // If the current file has been rotated away meanwhile, `unchecked` stays set, so that the check is
        // repeated.
        if log.current.as_ref().is_some_and(|current| is_at_path(current.id, path)) {
            log.checked = log.unchecked.take().filter(|_| summary.is_final).or(log.checked);
        }
        summary.has_unread
    }

    /// Opens the unread rotated files of a log whose own file the last search found missing. If there are
    /// none, stores the hash of the rotated files, so that they are not examined again.
    pub(super) async fn check_missing(&mut self, path: &Path, log: &mut Log) {
        let Some(hash) = log.unchecked.take() else { return };
        let summary = self.open_unread(path, log).await;
        if !self.open_former_target(path, log) && summary.lacks_known_text && !log.is_followed {
            warn_of_lost_file(path);
        }
        if summary.is_final
            && log.rotated.is_empty()
            && let Some(horizon) = self.horizons.get(path)
        {
            let positions =
                Vec::from_iter(self.note_horizon(path, Horizon { checked: Some(hash), ..horizon.clone() }));
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
    }

    /// Returns the logs among `untargeted` that are gone with their folder, like those of a removed pod or container. They are stored as
    /// checked, so that each is returned once, even across restarts.
    pub(super) async fn note_removed(&mut self, mut untargeted: MissingLogs) -> Vec<PathBuf> {
        untargeted.retain(|log, _| matches!(log.with_file_name(".").try_exists(), Ok(false)));
        let mut positions = Vec::new();
        for log in untargeted.keys() {
            let horizon = Horizon { checked: Some(hash_of(&[])), ..self.horizon_of(log, true) };
            positions.extend(self.note_horizon(log, horizon));
        }
        if !positions.is_empty() {
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
        untargeted.into_keys().collect()
    }
}

/// Logs one warning for all of `logs`, because draining a node removes hundreds.
pub(super) fn warn_of_removed(job: &str, logs: &[PathBuf]) {
    if let Some(first) = logs.first() {
        tracing::warn!(
            job, count = logs.len(), example = %first.display(),
            "log files were removed with their pod, container or folder while the job was not running; any lines that were written \
             to them after the last read are missing"
        );
    }
}

fn without_digits(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(name.replace(|c: char| c.is_ascii_digit(), ""))
}

/// Hashes the names, lengths and times of `files`, in any order.
fn hash_of(files: &[PathBuf]) -> u64 {
    let of_file = |path: &PathBuf| {
        let file = fs::metadata(path).ok()?;
        Some(hash(format!("{} {} {}", path.display(), file.len(), unix_ns(file.modified().ok()?)).as_bytes()))
    };
    files.iter().filter_map(of_file).fold(0, u64::wrapping_add)
}
