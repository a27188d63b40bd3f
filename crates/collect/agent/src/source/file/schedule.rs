//! Decides when a follower searches for files and when it looks at each log.

use super::folders::FolderWatch;
use super::targets::FoundFiles;
use super::{FileFollower, Log};
use crate::source::stop::Stop;
use agent_config::TargetConfig;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// Shortest time between two searches for new files.
const SEARCH_PAUSE: Duration = Duration::from_secs(1);
/// Closed files are many, so they are polled this many times less often.
const CLOSED_FACTOR: u32 = 4;

/// Polling intervals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileTimes {
    /// Interval for files that are growing.
    pub poll_min: Duration,
    /// Interval for idle files.
    pub poll_max: Duration,
    /// Interval between searches of all folders for new files. A folder that has changed is searched earlier.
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

/// What a follower needs to know to choose its next step.
pub struct Schedule {
    times: FileTimes,
    folders: FolderWatch,
}

/// When a log is looked at next. By default it is due at once.
pub struct Turn {
    next_look: Instant,
    pause: Duration,
}

impl Default for Turn {
    fn default() -> Self {
        Self { next_look: Instant::now(), pause: Duration::ZERO }
    }
}

impl Schedule {
    pub fn new(times: FileTimes) -> Self {
        Self { times, folders: FolderWatch::default() }
    }

    /// Notes that a search begins.
    pub fn note_search(&mut self) {
        self.folders.note_search();
    }

    fn next_turn(&self, log: &Log, has_read: bool) -> Turn {
        if has_read {
            return Turn::default();
        }
        let is_closed = log.current.as_ref().is_some_and(|file| file.reader.is_closed());
        let poll_max = self.times.poll_max * if is_closed && !log.has_deadline() { CLOSED_FACTOR } else { 1 };
        let pause = if log.failure.is_empty() {
            (log.turn.pause.max(self.times.poll_min) * 2).min(poll_max)
        } else {
            self.times.search
        };
        Turn { next_look: Instant::now() + pause, pause }
    }
}

impl FileFollower {
    /// Follows files until `stop` is set. Runs on a thread of its own, because reading blocks.
    pub async fn run(mut self, mut stop: Stop) {
        self.prepare().await;
        let mut last_search = None;
        while !stop.is_set() {
            let age = last_search.as_ref().map_or(Duration::MAX, Instant::elapsed);
            if age >= self.schedule.times.search || (age >= SEARCH_PAUSE && self.needs_search()) {
                self.find_logs(last_search.is_none()).await;
                last_search = Some(Instant::now());
            }
            let has_more = self.look_at_all().await;
            self.end_round();
            self.flush_idle().await;
            if !has_more {
                stop.sleep(self.schedule.times.poll_min).await;
            }
        }
        self.job.sources.remove_job(&self.job.name);
    }

    /// Reads new lines of all logs whose turn it is. Returns whether there may be more.
    async fn look_at_all(&mut self) -> bool {
        let now = Instant::now();
        let due: Vec<PathBuf> = self
            .logs
            .iter()
            .filter(|(_, log)| log.turn.next_look <= now)
            .map(|(path, _)| path.clone())
            .collect();
        let mut has_more = false;
        for path in due {
            // Taken out, so that its files and the follower can be changed together.
            let Some(mut log) = self.logs.remove(&path) else { continue };
            let has_read = self.take_turn(&path, &mut log).await;
            has_more |= has_read;
            log.turn = self.schedule.next_turn(&log, has_read);
            self.logs.insert(path, log);
        }
        has_more
    }

    /// Watches the folders of the files that a search has `found`.
    pub(super) fn watch_found(&mut self, found: &FoundFiles) {
        self.schedule.folders.watch(self.targets.folders(found));
    }

    /// Whether there may be new files or labels before the next regular search.
    fn needs_search(&self) -> bool {
        self.targets.waits_for_labels()
            || self.logs.values().any(|log| log.labels.are_pending)
            || self.schedule.folders.has_changed()
    }
}
