//! Records since when a job and each of its logs have been followed, and opens the rotated files that were
//! written since then.
//!
//! These times separate rotated files with unread text from old ones that must be skipped. They are stored in
//! the outbox like file positions: for the job (`note_first_search`), for each pattern (`note_patterns`) and
//! for each log (`note_horizon`). An empty value deletes a stored entry. `open_unread` uses them to search
//! for a log's rotated files, and handles each file according to its `Role`.

use super::lines::FileLines;
use super::links::real_path;
use super::live::Role;
use super::names::is_rotated_path;
use super::position::{FileId, FilePosition, modified_ns};
use super::rotation::{Horizon, LogState, RotatedFiles, UnreadFile};
use super::survey::Reason;
use super::targets::PathPattern;
use super::{FileFollower, Job, Log, OpenFile, is_at_path};
use crate::outbox::Delivery;
use std::collections::HashMap;
use std::path::{Path, PathBuf};

/// Positions of files that are gone are kept for this long.
const POSITION_NS_MAX: i64 = 30 * base::unit::DAY_NS;
/// Kind of the stored entry with the time at which a job first searched for its files.
const SEARCH_KIND: &str = "search";
/// Kind of the stored entries with the time at which each pattern was added to a job.
const PATTERN_KIND: &str = "pattern";
/// Kind of the positions with the [`Horizon`] of a log.
const HORIZON_KIND: &str = "horizon";
/// Logs that were rotated within this time before the first search count as new, because on a busy host that
/// search begins long after the agent starts.
const START_NS_MAX: i64 = 30 * base::unit::SECOND_NS;

/// The result of a search for the rotated files of a log.
#[derive(Default)]
pub(super) struct RotationSummary {
    pub has_unread: bool,
    /// Whether the log was read before, and no rotated file has that text.
    pub lacks_known_text: bool,
    /// Whether the files need no further search until they change.
    pub is_final: bool,
}

pub(super) fn stored_horizons(job: &Job) -> HashMap<PathBuf, Horizon> {
    let texts = job.positions(HORIZON_KIND).into_iter();
    texts.filter_map(|(path, text)| Some((path.into(), serde_json::from_str(&text).ok()?))).collect()
}

pub(super) fn warn_of_lost_file(path: &Path) {
    tracing::warn!(
        file = %path.display(),
        "a log file was replaced or removed, and its previous file is neither beside it nor in a subfolder; any lines that were \
         written to that file after the last read are missing"
    );
}

impl FileFollower {
    /// Determines when the job first searched for its files. The time is stored before any file is read, so that after a crash
    /// the next process knows which rotated files are new.
    pub(super) async fn note_first_search(&mut self) {
        let id = format!("{:016x}", self.targets.fingerprint());
        let mut known = self.job.positions(SEARCH_KIND);
        if let Some(since_ns) = known.remove(&id).and_then(|text| text.parse().ok()) {
            self.since_ns = since_ns;
            self.skipped_until_ns = None;
            return;
        }
        self.since_ns = self.since_ns.saturating_sub(START_NS_MAX);
        // If the job has run with other settings, `start_at_end` skips only the files that existed then. Newer files are read in full.
        let searched_ns = known.values().filter_map(|text| text.parse().ok());
        let last_ns = searched_ns.chain(self.known.all().map(|(_, position)| position.read_ns)).max();
        self.skipped_until_ns = self.skipped_until_ns.map(|until_ns| last_ns.unwrap_or(until_ns));
        // The search times that were stored for other settings no longer apply, so they are deleted.
        let mut positions: Vec<_> =
            known.into_keys().map(|id| (self.job.key(SEARCH_KIND, &id), String::new())).collect();
        positions.push((self.job.key(SEARCH_KIND, &id), self.since_ns.to_string()));
        self.job.store(Delivery { positions, ..Delivery::default() }).await;
    }

    /// Removes the positions of deleted files that have not been read for a long time. A position stays while
    /// a rotated file may still contain its text.
    pub(super) async fn forget_old_files(&mut self) {
        let oldest_ns = self.forgotten_ns();
        let is_gone = |path: &Path| !path.exists() && self.listings.rotated_paths(path, true).is_empty();
        let old =
            self.known.all().filter(|(_, position)| position.read_ns < oldest_ns && is_gone(&position.path));
        let old: Vec<_> = old.map(|(id, position)| (id, position.path.clone())).collect();
        let is_old = |path: &PathBuf, horizon: &mut Horizon| {
            let last_ns = self.known.last_of_log(path).map_or(horizon.since_ns, |(_, last)| last.read_ns);
            last_ns < oldest_ns && is_gone(path)
        };
        let ended: Vec<_> = self.horizons.extract_if(is_old).collect();
        let mut positions: Vec<_> =
            old.iter().filter_map(|(id, path)| self.forget_position(*id, path)).collect();
        for (path, _) in ended {
            positions.push((self.job.key(HORIZON_KIND, &path.to_string_lossy()), String::new()));
        }
        if !positions.is_empty() {
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
    }

    /// Time before which positions are forgotten, Unix nanoseconds.
    fn forgotten_ns(&self) -> i64 {
        self.job.clock.confirmed_ns().saturating_sub(POSITION_NS_MAX)
    }

    /// Opens the rotated files of a log that contain unread text.
    pub(super) async fn open_unread(&mut self, path: &Path, log: &mut Log) -> RotationSummary {
        if let Some(current) = &mut log.current {
            current.searched_ns = current.reader.file().map(modified_ns);
        }
        let last = self.known.last_of_log(path).filter(|(_, last)| last.offset > 0).map(|(id, _)| id);
        // If this file may itself be a rotation of another log, that log searches the siblings.
        if let Some(before) = self.log_before(path) {
            let is_lost = last.is_some_and(|id| !self.listings.is_rotated(&before, id));
            let lacks_known_text = is_lost && log.rotated.is_empty();
            return RotationSummary { has_unread: false, lacks_known_text, is_final: true };
        }
        let origin = self.listings.origin(path);
        let real = real_path(&origin);
        let Some(found) = self.rotated_files(path, &origin, &real, log) else {
            return RotationSummary::default();
        };
        let was_checked = self.horizons.get(path).is_some_and(|horizon| horizon.checked.is_some());
        let target = real.to_str().filter(|_| real != path).map(str::to_owned);
        let current = log.current.as_ref().map(|current| current.id);
        let mut positions = Vec::from_iter(self.note_horizon(path, found.horizon));
        // Old positions are removed first, because a new file can reuse the inode of a removed one.
        for from in found.moved.iter().map(|moved| moved.from).filter(|from| Some(*from) != current) {
            positions.extend(self.forget_position(from, path));
        }
        for moved in found.moved {
            let position = FilePosition { path: path.to_owned(), target: target.clone(), ..moved.position };
            positions.extend(self.note_position(moved.to, position));
        }
        let is_own =
            |id: &FileId| self.known.get(*id, path).is_some() || log.files().any(|file| file.id == *id);
        let is_renamed = found.known_plain.iter().any(is_own);
        let mut summary = RotationSummary { is_final: !found.awaits_original, ..RotationSummary::default() };
        let reported = std::mem::take(&mut log.unnamed);
        for file in found.unread {
            match self.role_of(path, log, &file, is_renamed) {
                Role::Rotated => {
                    tracing::info!(file = %file.path.display(), offset = file.reader.offset(), "reading the rest of a rotated log file");
                    // The position is stored under the path of the log, so that a restart resumes in this file.
                    let file = self.open_file(path, log, file.id, file.reader);
                    log.rotated.push(OpenFile { target: target.clone(), ..file });
                    summary.has_unread = true;
                    log.current
                        .iter_mut()
                        .flat_map(|current| &mut current.lines)
                        .for_each(FileLines::forget_waiting);
                }
                Role::Live => positions.extend(self.follow_live(&file)),
                Role::Unsearched => summary.is_final = false,
                Role::Unnamed => log.unnamed.extend(self.report_unnamed(file, &reported)),
                Role::Excluded => {}
            }
        }
        if !positions.is_empty() {
            // These positions must be stored before a position in the new content of the current file replaces the previous one.
            self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
        }
        self.left_out.is_stale = true;
        summary.lacks_known_text =
            last.is_some() && !was_checked && !found.has_known_text && log.rotated.is_empty();
        summary
    }

    /// Examines the sibling files of `origin` for rotated text. `origin` is `path` or its link target, and
    /// `real` is `origin` with all links resolved. Returns `None` if the current file cannot be compared with
    /// its siblings.
    fn rotated_files(&self, path: &Path, origin: &Path, real: &Path, log: &Log) -> Option<RotatedFiles> {
        let current = match &log.current {
            Some(current) => Some((current.id, current.reader.file()?)),
            None => None,
        };
        let begun = log.current.as_ref().filter(|current| !current.is_new);
        let own = log.rotated.iter().map(|file| (file.id, file.reader.file()));
        let is_related = |file: &&OpenFile| {
            let name = file.target.as_deref().map_or(file.path.as_path(), Path::new);
            name == real || is_rotated_path(real, name)
        };
        let related_files = || {
            let files = self.logs.values().flat_map(Log::files).filter(is_related);
            files.filter_map(|file| file.reader.file()).collect()
        };
        let state = LogState {
            path: origin,
            current,
            open: own.chain(log.damaged.iter().map(|id| (*id, None))).collect(),
            reader_elsewhere: &|id| self.open_elsewhere(id).map(|file| &file.reader),
            related_files: &related_files,
            listings: &self.listings,
            known: self.known.of_family(&[path, origin, real]),
            positions: &self.known,
            horizon: self.horizon_of(path, begun.is_none()),
            encoding: self.encoding,
        };
        let found = state.rotated_files();
        // Discard the result if a partly read current file has been rotated or truncated unnoticed. Its last
        // lines would otherwise be read twice: by its own reader, and from a rotated file.
        begun.is_none_or(|file| is_at_path(file.id, path) && !file.reader.is_truncated()).then_some(found)
    }

    /// Warns about an uncompressed file that has new text but matches no pattern of the job, unless it is in
    /// `reported`. Returns its path for the status; `None` if it is compressed, or the search skips it for
    /// another reason.
    fn report_unnamed(&self, file: UnreadFile, reported: &[PathBuf]) -> Option<PathBuf> {
        let seen = self.left_out.files.get(&file.path);
        if file.reader.is_compressed() || seen.is_some_and(|seen| seen.reason != Reason::Rotated) {
            return None;
        }
        if !reported.contains(&file.path) {
            tracing::warn!(
                job = %self.job.name, file = %file.path.display(),
                "a file beside a log has new text, but is not read, because no pattern of the job names it; name its folder, or end the \
                 pattern with `*`"
            );
        }
        Some(file.path)
    }

    /// Stores a horizon for the log at `path`, whose file `id` another log is already reading, for example
    /// through a link. This log is then checked after a restart even if its file is gone, and skips the same
    /// old files as the other log.
    pub(super) async fn note_shared(&mut self, path: &Path, id: FileId) {
        if self.horizons.contains_key(path) {
            return;
        }
        let Some(other) = self.opened_by.get(&id).filter(|other| is_at_path(id, other)) else { return };
        let skipped = self.horizons.get(other).map(|horizon| horizon.skipped.clone()).unwrap_or_default();
        let horizon = Horizon { skipped, ..self.horizon_of(path, true) };
        let positions = Vec::from_iter(self.note_horizon(path, horizon));
        self.job.deliver(Delivery { positions, ..Delivery::default() }).await;
    }

    /// Stores the time at which each pattern was added to the job. `since_ns` is not enough, because an edit
    /// of labels or of other patterns resets it.
    pub(super) async fn note_patterns(&mut self) {
        let mut stored = self.job.positions(PATTERN_KIND);
        let mut positions = Vec::new();
        for pattern in self.targets.static_patterns() {
            let since = stored.entry(pattern.to_owned()).or_insert_with(|| self.since_ns.to_string());
            positions.push((self.job.key(PATTERN_KIND, pattern), since.clone()));
        }
        for (pattern, since) in stored {
            let since_ns = since.parse().ok().filter(|since_ns| *since_ns < self.since_ns);
            self.earlier_patterns.extend(since_ns.map(|since_ns| (PathPattern::new(&pattern), since_ns)));
        }
        self.job.store(Delivery { positions, ..Delivery::default() }).await;
    }

    /// Returns the horizon of a log. Without a position, everything written since the job first searched for
    /// the log counts as unread.
    pub(super) fn horizon_of(&self, path: &Path, is_new: bool) -> Horizon {
        if let Some(horizon) = self.horizons.get(path) {
            return horizon.clone();
        }
        let since_ns = match self.known.last_of_log(path) {
            // If reading begins in the middle of the current file, all rotated files are older and are
            // skipped.
            _ if !is_new => self.job.clock.now_ns(),
            Some((_, position)) => position.read_ns,
            None => {
                let earlier = self.earlier_patterns.iter().filter(|(pattern, _)| pattern.matches(path));
                earlier.map(|(_, since_ns)| *since_ns).min().unwrap_or(self.since_ns).max(self.forgotten_ns())
            }
        };
        Horizon { since_ns, ..Horizon::default() }
    }

    /// Notes the horizon of a log, and returns it for the outbox if it has changed.
    pub(super) fn note_horizon(&mut self, path: &Path, horizon: Horizon) -> Option<(String, String)> {
        if self.horizons.get(path) == Some(&horizon) {
            return None;
        }
        let stored =
            (self.job.key(HORIZON_KIND, &path.to_string_lossy()), serde_json::to_string(&horizon).ok()?);
        self.horizons.insert(path.to_owned(), horizon);
        Some(stored)
    }
}
