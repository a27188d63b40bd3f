//! Detects changes in the folders of a job, through file system notifications or else by polling.
//!
//! `FolderWatch::watch` subscribes to the searched folders and to those that hold logs or their link targets.
//! `take_news` turns notifications into a list of logs to check. A folder is polled by its modification time
//! instead if it cannot be watched, is on a remote file system, produces too many notifications, or has
//! changed without one (`check_watched`).

use super::watch::{Change, Notifier, Subscription};
use std::collections::{HashMap, HashSet};
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

/// A folder is polled instead of watched if it gets more notifications per second than this number plus one
/// for each of its logs. Polling is cheaper at that rate.
const BUSY_EVENTS: usize = 20;
const BUSY_WINDOW: Duration = Duration::from_secs(1);
/// Maximum number of symbolic links that are followed from the path of a log to its file.
const LINKS_MAX: usize = 8;
/// Magic numbers of file systems that can change without a local notification: NFS, three versions of SMB,
/// FUSE (including virtiofs), 9p and Ceph.
const REMOTE_TYPES: [u32; 7] =
    [0x6969, 0x517b, 0xff53_4d42, 0xfe53_4d42, 0x6573_5546, 0x0102_1997, 0x00c3_6400];

/// The folders of a job, by their absolute paths.
pub struct FolderWatch {
    subscription: Subscription,
    folders: HashMap<PathBuf, Folder>,
    /// Time for which a busy folder is polled.
    busy_time: Duration,
    /// Logs whose path and link targets are all in watched folders, so that they need no polling.
    watched_logs: HashSet<PathBuf>,
}

#[derive(Default)]
struct Folder {
    /// Whether any file in it may be a log. Otherwise only `names` matter.
    is_searched: bool,
    /// For each file name in the folder, the logs that have this name or whose symbolic links lead to it. A
    /// missing subfolder is listed too, with the logs that are expected in it, if any.
    names: HashMap<OsString, Vec<PathBuf>>,
    state: State,
    /// Modification time of the folder at the start of the last search.
    time: Option<SystemTime>,
    /// Whether a change since the last search is already known, so that a new modification time does not
    /// indicate a missed notification.
    is_explained: bool,
    /// Start of the current counting window, and the number of notifications in it.
    recent: Option<(Instant, usize)>,
}

/// How changes in a folder are noticed. In every state except `Watched`, the folder is polled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Unwatched,
    Watched,
    /// The folder has a watch, but has changed without a notification.
    Silent,
    /// The folder is not watched until this instant, because each write would wake the agent.
    Busy(Instant),
    Remote,
}

/// Changes that were noticed and need to be handled.
#[derive(Debug, Default)]
pub struct News {
    /// Logs that may have changed.
    pub logs: Vec<PathBuf>,
    /// Files may have been created, renamed or removed.
    pub has_new_names: bool,
    /// A file was written that belongs to no log.
    pub has_other_writes: bool,
}

impl FolderWatch {
    pub fn new(notifier: Arc<Notifier>, busy_time: Duration) -> Self {
        let subscription = Subscription::new(notifier);
        Self { subscription, folders: HashMap::new(), busy_time, watched_logs: HashSet::new() }
    }

    /// Records the modification time of each folder at the start of a search.
    pub fn note_search(&mut self) {
        for (path, folder) in &mut self.folders {
            (folder.time, folder.is_explained) = (time_of(path), false);
        }
    }

    /// Replaces the watched folders with `searched` and the folders of `logs`. Returns what may have changed
    /// while it was not being watched.
    pub fn watch<'l>(
        &mut self,
        searched: impl Iterator<Item = PathBuf>,
        logs: impl Iterator<Item = &'l Path>,
    ) -> News {
        let old = std::mem::replace(&mut self.folders, wanted_folders(searched, logs));
        let mut news = News::default();
        let now = Instant::now();
        for (path, folder) in &mut self.folders {
            let known = old.get(path);
            folder.time = known.and_then(|known| known.time);
            folder.state = match known.map(|known| known.state) {
                Some(State::Busy(until)) if now < until => State::Busy(until),
                Some(state @ (State::Watched | State::Silent)) => state,
                _ if is_remote(path) => State::Remote,
                _ => State::Watched,
            };
            let watched = known.filter(|known| known.is_watched());
            let unseen = folder
                .names
                .iter()
                .filter(|(name, _)| watched.is_none_or(|old| !old.names.contains_key(*name)));
            if folder.state == State::Watched || known.is_none() {
                news.logs.extend(unseen.flat_map(|(_, logs)| logs).cloned());
            }
        }
        self.subscription.retain(|path| self.folders.get(path).is_some_and(Folder::is_watched));
        // Old watches are renewed, because another folder may have taken the path.
        let watched = self.folders.iter().filter(|(_, folder)| folder.is_watched());
        // `watch` returns the folders that could not be watched.
        for path in self.subscription.watch(watched.map(|(path, _)| path.clone()).collect()) {
            let Some(folder) = self.folders.get_mut(&path) else { continue };
            folder.state = State::Unwatched;
            news.logs.extend(folder.logs().cloned());
        }
        // Files may have been created between the search and the start of the watch.
        for (path, folder) in &mut self.folders {
            folder.is_explained = time_of(path) != folder.time;
            news.has_new_names |= folder.is_explained;
        }
        self.list_watched_logs();
        news
    }

    /// Takes the notifications since the last call.
    pub fn take_news(&mut self) -> News {
        let changes = self.subscription.take_changes();
        let mut news = News::default();
        let mut has_new_states = false;
        for (path, change) in changes.by_path {
            if let Some(itself) = self.folders.get_mut(&path) {
                (itself.is_explained, news.has_new_names) = (true, true);
            }
            let Some(folder) = path.parent().and_then(|parent| self.folders.get_mut(parent)) else {
                continue;
            };
            let logs = path.file_name().and_then(|name| folder.names.get(name));
            news.logs.extend(logs.into_iter().flatten().cloned());
            news.has_new_names |= change.is_of_name && (folder.is_searched || logs.is_some());
            news.has_other_writes |= folder.is_searched && logs.is_none();
            let before = folder.state;
            folder.note(change, self.busy_time);
            if folder.state != before {
                news.logs.extend(folder.logs().cloned());
                has_new_states = true;
            }
        }
        if changes.is_incomplete {
            news.logs.extend(self.folders.values().flat_map(Folder::logs).cloned());
            news.has_new_names = true;
            self.folders.values_mut().for_each(|folder| folder.is_explained = true);
        }
        if has_new_states {
            self.subscription.retain(|path| self.folders.get(path).is_some_and(Folder::is_watched));
            self.list_watched_logs();
        }
        news
    }

    /// Finds the watched folders that have changed without a notification, and polls them from now on.
    pub fn check_watched(&mut self) -> News {
        let mut news = News::default();
        for (path, folder) in &mut self.folders {
            if folder.state == State::Watched && !folder.is_explained && time_of(path) != folder.time {
                folder.state = State::Silent;
                news.logs.extend(folder.logs().cloned());
                news.has_new_names = true;
            }
        }
        for log in &news.logs {
            self.watched_logs.remove(log);
        }
        news
    }

    /// Whether files were created, renamed or removed in a polled folder since the last search.
    pub fn has_polled_changed(&self) -> bool {
        self.folders
            .iter()
            .any(|(path, folder)| folder.state != State::Watched && time_of(path) != folder.time)
    }

    /// Whether any folder is polled.
    pub fn has_polled(&self) -> bool {
        self.folders.values().any(|folder| folder.state != State::Watched)
    }

    /// Whether the log at `path` can change without a notification.
    pub fn is_polled(&self, path: &Path) -> bool {
        !self.watched_logs.contains(path)
    }

    /// Waits until there is a notification to take.
    pub async fn changed(&self) {
        self.subscription.changed().await;
    }

    fn list_watched_logs(&mut self) {
        self.watched_logs = self.folders.values().flat_map(Folder::logs).cloned().collect();
        let polled = self.folders.values().filter(|folder| folder.state != State::Watched);
        for log in polled.flat_map(Folder::logs) {
            self.watched_logs.remove(log);
        }
    }
}

impl Folder {
    fn logs(&self) -> impl Iterator<Item = &PathBuf> {
        self.names.values().flatten()
    }

    fn is_watched(&self) -> bool {
        matches!(self.state, State::Watched | State::Silent)
    }

    /// Counts the notifications in `change`, and switches the folder to polling if there are too many.
    fn note(&mut self, change: Change, busy_time: Duration) {
        let now = Instant::now();
        let (since, count) = self.recent.filter(|(since, _)| now - *since < BUSY_WINDOW).unwrap_or((now, 0));
        let count = count.saturating_add(change.count);
        self.recent = Some((since, count));
        self.is_explained |= change.is_of_name;
        if self.is_watched() && count > BUSY_EVENTS + self.names.len() {
            self.state = State::Busy(now + busy_time);
        } else if self.is_watched() && change.is_of_name {
            // A silent folder is trusted again: the notification may just have been in flight when it was
            // checked.
            self.state = State::Watched;
        }
    }
}

/// Returns the folders to watch for changes of the `searched` folders and of `logs`. A missing folder is
/// replaced by its nearest existing ancestor.
fn wanted_folders<'l>(
    searched: impl Iterator<Item = PathBuf>,
    logs: impl Iterator<Item = &'l Path>,
) -> HashMap<PathBuf, Folder> {
    let absolute = |path: &Path| std::path::absolute(Path::new(".").join(path)).ok();
    let mut folders = HashMap::<PathBuf, Folder>::new();
    for path in searched.filter_map(|path| absolute(&path)) {
        folders.entry(path).or_default().is_searched = true;
    }
    for log in logs {
        let target = |link: &PathBuf| Some(link.parent()?.join(fs::read_link(link).ok()?));
        for path in std::iter::successors(absolute(log), target).take(1 + LINKS_MAX) {
            let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { continue };
            let names = &mut folders.entry(parent.to_owned()).or_default().names;
            names.entry(name.to_owned()).or_default().push(log.to_owned());
        }
    }
    let missing: Vec<_> = folders.extract_if(|path, _| !path.is_dir()).collect();
    for (path, folder) in missing {
        let Some(first) = path.ancestors().find(|path| path.parent().is_some_and(Path::is_dir)) else {
            continue;
        };
        let (Some(parent), Some(name)) = (first.parent(), first.file_name()) else { continue };
        let names = &mut folders.entry(parent.to_owned()).or_default().names;
        names.entry(name.to_owned()).or_default().extend(folder.logs().cloned());
    }
    folders
}

/// Time of the last change; `None` if there is no such folder.
fn time_of(folder: &Path) -> Option<SystemTime> {
    fs::metadata(folder).and_then(|metadata| metadata.modified()).ok()
}

fn is_remote(folder: &Path) -> bool {
    // The integer type of the field differs between systems.
    rustix::fs::statfs(folder).is_ok_and(|system| REMOTE_TYPES.contains(&(i128::from(system.f_type) as u32)))
}
