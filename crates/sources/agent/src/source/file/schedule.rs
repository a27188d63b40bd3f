//! Decides when a follower searches for files and when it reads each log.
//!
//! A log is idle until a file system notification names it. It is polled only while it has a deadline, or
//! while notifications are unavailable or too frequent.
//!
//! `FileFollower::run` is the main loop. A *check* runs periodically and reads all idle logs, which reveals
//! those whose file system sends no notifications. A *search* looks for new files: after a change in a
//! folder, and with some of the checks.

use super::folder_watch::{FolderWatch, News};
use super::folders::SearchedFolders;
use super::targets::FoundFiles;
use super::watch::Notifier;
use super::{FileFollower, Log, OpenFile};
use crate::source::stop::Stop;
use agent_config::TargetConfig;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Shortest time between two searches for new files.
const SEARCH_PAUSE: Duration = Duration::from_secs(1);
/// While nothing changes, only one in this many checks includes a search.
const CHECKS_PER_SEARCH: u64 = 30;
/// There can be many closed files, so their longest polling interval is multiplied by this factor.
const CLOSED_FACTOR: u32 = 4;
/// A log with fewer unread bytes has no backlog, and can wait for a larger batch.
const BACKLOG_BYTES: u64 = 64 << 10;

/// Intervals for polling files and searching for new ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileTimes {
    /// Shortest time between two reads of a log without a backlog.
    pub poll_min: Duration,
    /// Interval for idle files that are polled.
    pub poll_max: Duration,
    /// Interval between checks of all logs and folders. A folder that has changed is searched earlier.
    pub search: Duration,
}

impl FileTimes {
    /// The times in the settings.
    pub fn new(watch: &agent_config::FileWatchConfig, targets: &TargetConfig) -> Self {
        let poll_min = watch.min_poll_frequency.duration().max(Duration::from_millis(1));
        let poll_max = watch.max_poll_frequency.duration().max(poll_min);
        Self { poll_min, poll_max, search: targets.sync_period.duration().max(poll_min) }
    }
}

/// The state from which a follower chooses its next step.
pub struct Schedule {
    times: FileTimes,
    folders: FolderWatch,
    /// See [`SearchedFolders::is_complete`].
    knows_all_folders: bool,
    last_search: Instant,
    last_check: Instant,
    /// Number of checks since the last change that required a search.
    quiet_checks: u64,
    /// See [`News`].
    has_new_names: bool,
    has_other_writes: bool,
    /// Minimum time between searches that are triggered by writes to files that are not logs. It grows,
    /// because an ignored file may be written all day.
    write_pause: Duration,
}

/// Schedule of one log. By default, the log is due at once.
pub struct Turn {
    /// Time of the next read; `None` while the log waits for a notification.
    next_look: Option<Instant>,
    last_look: Instant,
    pause: Duration,
    /// Whether the next read is only a periodic check, which is expected to find nothing.
    is_check: bool,
    /// Whether the log has changed without a notification, so that it must be polled.
    is_silent: bool,
    /// Whether the last read returned lines and left no backlog.
    has_caught_up: bool,
}

impl Default for Turn {
    fn default() -> Self {
        let now = Instant::now();
        Self {
            next_look: Some(now),
            last_look: now,
            pause: Duration::ZERO,
            is_check: false,
            is_silent: false,
            has_caught_up: false,
        }
    }
}

impl Schedule {
    pub fn new(times: FileTimes) -> Self {
        Self::with_notifier(times, Notifier::of_process())
    }

    pub fn with_notifier(times: FileTimes, notifier: Arc<Notifier>) -> Self {
        Self {
            times,
            folders: FolderWatch::new(notifier, times.search),
            knows_all_folders: false,
            last_search: Instant::now(),
            last_check: Instant::now(),
            quiet_checks: 0,
            has_new_names: false,
            has_other_writes: false,
            write_pause: SEARCH_PAUSE,
        }
    }

    /// Notes that a search begins.
    pub fn note_search(&mut self) {
        self.folders.note_search();
        let longer = (self.write_pause * 2).min(self.times.search);
        self.write_pause = if self.has_other_writes { longer } else { SEARCH_PAUSE };
        (self.has_new_names, self.has_other_writes) = (false, false);
    }

    /// Notes a check. Returns whether it includes a search.
    fn note_check(&mut self) -> bool {
        if self.folders.has_polled() || !self.knows_all_folders {
            self.quiet_checks = 0;
        }
        let has_search = self.quiet_checks.is_multiple_of(CHECKS_PER_SEARCH);
        (self.last_check, self.quiet_checks) = (Instant::now(), self.quiet_checks + 1);
        has_search
    }

    /// Computes the schedule of the log at `path` after it was read.
    fn next_turn(&self, path: &Path, log: &Log, has_read: bool) -> Turn {
        let FileTimes { poll_min, poll_max, search } = self.times;
        let now = Instant::now();
        // If a periodic check found lines, no notification announced them, so the log must be polled.
        let is_silent = log.turn.is_silent || (log.turn.is_check && has_read);
        let is_near_end = |file: &OpenFile| file.lag_bytes.is_some_and(|bytes| bytes < BACKLOG_BYTES);
        let has_caught_up =
            has_read && log.rotated.is_empty() && log.current.as_ref().is_some_and(is_near_end);
        let slower = log.turn.pause.max(poll_min) * 2;
        let pause = if has_read {
            // After catching up, read once more immediately, to notice a rotation at once. Further immediate
            // reads would chase a busy writer line by line.
            Some(if has_caught_up && log.turn.has_caught_up { poll_min } else { Duration::ZERO })
        } else if !log.failure.is_empty() {
            Some(search)
        } else if log.has_deadline() {
            Some(slower.min(poll_max))
        } else if is_silent || self.folders.is_polled(path) {
            let is_closed = log.current.as_ref().is_some_and(|file| file.reader.is_closed());
            Some(slower.min(poll_max * if is_closed { CLOSED_FACTOR } else { 1 }))
        } else {
            None
        };
        Turn {
            next_look: pause.map(|pause| now + pause),
            last_look: now,
            pause: pause.unwrap_or_default(),
            is_check: false,
            is_silent,
            has_caught_up: has_caught_up && pause == Some(Duration::ZERO),
        }
    }
}

impl FileFollower {
    /// Follows files until `stop` is set. Runs on a thread of its own, because reading blocks.
    pub async fn run(mut self, mut stop: Stop) {
        self.prepare().await;
        let mut is_first = true;
        while !stop.is_set() {
            let news = self.schedule.folders.take_news();
            self.note_news(news);
            if self.check_if_due() || is_first || self.needs_search() {
                self.find_logs(std::mem::take(&mut is_first)).await;
                self.schedule.last_search = Instant::now();
                // A search can change labels and the state of rotated files, so idle logs are read again.
                self.check_resting_logs();
            }
            let has_more = self.look_at_all().await;
            self.end_round();
            self.flush_idle().await;
            if !has_more {
                self.wait(&mut stop).await;
            }
        }
        self.job.sources.remove_job(&self.job.name);
    }

    /// Reads new lines of all logs whose turn it is. Returns whether one of them is due again at once.
    async fn look_at_all(&mut self) -> bool {
        let now = Instant::now();
        let is_due = |log: &Log| log.turn.next_look.is_some_and(|next_look| next_look <= now);
        let due: Vec<PathBuf> =
            self.logs.iter().filter(|(_, log)| is_due(log)).map(|(path, _)| path.clone()).collect();
        let mut has_more = false;
        for path in due {
            // The log is taken out of the map, so that it and the follower can both be borrowed mutably.
            let Some(mut log) = self.logs.remove(&path) else { continue };
            let has_read = self.take_turn(&path, &mut log).await;
            log.turn = self.schedule.next_turn(&path, &log, has_read);
            has_more |= has_read && log.turn.pause.is_zero();
            self.logs.insert(path, log);
        }
        has_more
    }

    /// Waits for a notification or the next deadline, but at least for `poll_min`, so that lines accumulate
    /// into batches.
    async fn wait(&self, stop: &mut Stop) {
        let schedule = &self.schedule;
        let now = Instant::now();
        let others = [
            self.next_search(),
            self.holds_lines().then_some(now),
            schedule.folders.has_polled().then(|| now + schedule.times.poll_max.min(SEARCH_PAUSE)),
        ];
        let deadlines = self.logs.values().map(|log| log.turn.next_look).chain(others).flatten();
        let deadline = deadlines.fold(schedule.last_check + schedule.times.search, Instant::min);
        tokio::select! {
            () = stop.sleep(deadline.saturating_duration_since(now).max(schedule.times.poll_min)) => return,
            () = schedule.folders.changed() => {}
        }
        stop.sleep(schedule.times.poll_min.saturating_sub(now.elapsed())).await;
    }

    /// Whether stages hold lines, which a timer must flush.
    fn holds_lines(&self) -> bool {
        let pipeline = self.job.pipeline.lock();
        let mut sources = self.logs.values().flat_map(Log::files).flat_map(OpenFile::sources);
        sources.any(|source| pipeline.kept_from(source).is_some())
    }

    /// Watches the folders of the job, and the files that a search has `found`.
    pub(super) fn watch_found(&mut self, found: &FoundFiles) {
        let SearchedFolders { mut paths, is_complete } = SearchedFolders::of(&self.targets);
        paths.extend(self.targets.folders(found));
        let lost = self.logs.keys().filter(|path| !found.contains_key(*path));
        let news =
            self.schedule.folders.watch(paths.into_iter(), found.keys().chain(lost).map(PathBuf::as_path));
        self.schedule.knows_all_folders = is_complete;
        self.note_news(news);
    }

    /// Records the changes in `news`, and schedules each log that it names for `poll_min` after its last read
    /// at the latest.
    fn note_news(&mut self, news: News) {
        let schedule = &mut self.schedule;
        schedule.has_new_names |= news.has_new_names;
        schedule.has_other_writes |= news.has_other_writes;
        if news.has_new_names || news.has_other_writes {
            schedule.quiet_checks = 0;
        }
        for path in news.logs {
            let Some(Log { turn, .. }) = self.logs.get_mut(&path) else { continue };
            let earliest = turn.last_look + schedule.times.poll_min;
            turn.next_look = Some(turn.next_look.map_or(earliest, |next_look| next_look.min(earliest)));
            (turn.is_check, turn.is_silent) = (false, false);
        }
    }

    /// Checks all logs and folders if it is time. Returns whether that includes a search.
    fn check_if_due(&mut self) -> bool {
        if self.schedule.last_check.elapsed() < self.schedule.times.search {
            return false;
        }
        let news = self.schedule.folders.check_watched();
        self.note_news(news);
        self.check_resting_logs();
        self.schedule.note_check()
    }

    /// Makes every log that is waiting for a notification due now.
    fn check_resting_logs(&mut self) {
        let now = Instant::now();
        for log in self.logs.values_mut().filter(|log| log.turn.next_look.is_none()) {
            (log.turn.next_look, log.turn.is_check) = (Some(now), !log.has_deadline());
        }
    }

    /// The time of the next search, if there may be new files or labels.
    fn next_search(&self) -> Option<Instant> {
        let schedule = &self.schedule;
        if schedule.has_new_names
            || self.targets.waits_for_labels()
            || self.logs.values().any(|log| log.labels.are_pending)
        {
            return Some(schedule.last_search + SEARCH_PAUSE);
        }
        schedule.has_other_writes.then(|| schedule.last_search + schedule.write_pause)
    }

    fn needs_search(&self) -> bool {
        self.next_search().is_some_and(|next_search| next_search <= Instant::now())
            || (self.schedule.last_search.elapsed() >= SEARCH_PAUSE
                && self.schedule.folders.has_polled_changed())
    }
}
