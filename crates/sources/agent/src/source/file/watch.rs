//! Delivers file system notifications about changes in folders to the jobs that watch them.
//!
//! Linux allows a user only 128 inotify instances, so all jobs share one `Notifier`. Each job has a
//! `Subscription` with an inbox, in which events are merged by path until the job takes them. Opening and
//! reading a file causes no notification.

use notify::event::ModifyKind;
use notify::{ErrorKind, Event, EventKind, EventKindMask, PathOp, RecommendedWatcher, Watcher, WatcherKind};
use parking_lot::Mutex;
use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Once};
use tokio::sync::Notify;

/// Maximum number of watches for this process. Kernels before 5.11 allow 8,192 for all programs of a user,
/// and other programs need some too.
const WATCHES_MAX: usize = 4096;
/// Maximum number of changed paths that are queued for one job.
const CHANGES_MAX: usize = 16_384;

/// Starts the watcher that sends to the inboxes; `None` if the system has no suitable one.
pub type StartWatcher = fn(Inboxes) -> notify::Result<Option<Box<dyn Watcher + Send>>>;

/// The source of notifications.
pub struct Notifier {
    start: StartWatcher,
    /// Calls to the watcher wait for its thread, which locks `inboxes`. That lock must therefore not be held
    /// during a call.
    watcher: Mutex<Option<Box<dyn Watcher + Send>>>,
    inboxes: Inboxes,
    warning: Once,
}

/// The inboxes of the jobs that watch each folder.
#[derive(Clone, Default)]
pub struct Inboxes(Arc<Mutex<HashMap<PathBuf, Vec<Arc<Inbox>>>>>);

#[derive(Default)]
struct Inbox {
    changes: Mutex<Changes>,
    arrival: Notify,
}

/// Notifications that a job has not seen yet.
#[derive(Default)]
pub struct Changes {
    pub by_path: HashMap<PathBuf, Change>,
    /// Whether notifications were lost, so that anything may have changed.
    pub is_incomplete: bool,
}

/// The notifications about one path.
#[derive(Clone, Copy, Default)]
pub struct Change {
    pub count: usize,
    /// Whether a file was created, renamed or removed there, and not only written.
    pub is_of_name: bool,
}

/// The folders that one job watches. Their paths are absolute.
pub struct Subscription {
    notifier: Arc<Notifier>,
    inbox: Arc<Inbox>,
    folders: HashSet<PathBuf>,
}

impl Notifier {
    pub fn new(start: StartWatcher) -> Arc<Self> {
        Arc::new(Self { start, watcher: Mutex::new(None), inboxes: Inboxes::default(), warning: Once::new() })
    }

    /// The notifier that all jobs share.
    pub fn of_process() -> Arc<Self> {
        static SHARED: LazyLock<Arc<Notifier>> = LazyLock::new(|| Notifier::new(start_inotify));
        SHARED.clone()
    }

    fn warn(&self, error: &notify::Error) {
        self.warning.call_once(|| {
            tracing::warn!(
                %error,
                "cannot watch a folder for changes, so its logs are polled, which takes more CPU time; check its permissions, and the \
                 sysctls fs.inotify.max_user_watches and fs.inotify.max_user_instances"
            );
        });
    }
}

/// Starts an inotify watcher; `None` on other systems. On macOS, FSEvents may report a write only when the
/// file is closed, and kqueue needs a descriptor for every file in a folder.
pub fn start_inotify(inboxes: Inboxes) -> notify::Result<Option<Box<dyn Watcher + Send>>> {
    if RecommendedWatcher::kind() != WatcherKind::Inotify {
        return Ok(None);
    }
    let config = notify::Config::default().with_event_kinds(EventKindMask::CORE);
    Ok(Some(Box::new(RecommendedWatcher::new(move |event| inboxes.deliver(event), config)?)))
}

impl Inboxes {
    /// Passes an event to the jobs that watch its path, or the folder above it.
    pub fn deliver(&self, event: notify::Result<Event>) {
        let inboxes = self.0.lock();
        let Some(event) = event.ok().filter(|event| !event.need_rescan()) else {
            return inboxes.values().flatten().for_each(|inbox| inbox.note_loss());
        };
        let is_write = matches!(event.kind, EventKind::Modify(ModifyKind::Data(_) | ModifyKind::Metadata(_)));
        for path in &event.paths {
            for inbox in path.ancestors().take(2).filter_map(|folder| inboxes.get(folder)).flatten() {
                inbox.note(path, !is_write);
            }
        }
    }
}

impl Inbox {
    fn note(&self, path: &Path, is_of_name: bool) {
        let mut changes = self.changes.lock();
        if let Some(change) = changes.by_path.get_mut(path) {
            change.count = change.count.saturating_add(1);
            change.is_of_name |= is_of_name;
        } else if changes.by_path.len() < CHANGES_MAX {
            changes.by_path.insert(path.to_owned(), Change { count: 1, is_of_name });
            self.arrival.notify_one();
        } else {
            changes.is_incomplete = true;
        }
    }

    fn note_loss(&self) {
        self.changes.lock().is_incomplete = true;
        self.arrival.notify_one();
    }

    fn is_empty(&self) -> bool {
        let changes = self.changes.lock();
        changes.by_path.is_empty() && !changes.is_incomplete
    }
}

impl Subscription {
    pub fn new(notifier: Arc<Notifier>) -> Self {
        Self { notifier, inbox: Arc::default(), folders: HashSet::new() }
    }

    /// Watches the folders that are at these paths now. Returns those that cannot be watched.
    pub fn watch(&mut self, folders: Vec<PathBuf>) -> Vec<PathBuf> {
        let notifier = self.notifier.clone();
        let mut watcher = notifier.watcher.lock();
        if watcher.is_none() && !folders.is_empty() {
            let started = (notifier.start)(notifier.inboxes.clone());
            *watcher = started.inspect_err(|error| notifier.warn(error)).ok().flatten();
        }
        let Some(watcher) = watcher.as_mut() else { return folders };
        let (accepted, mut failed): (Vec<_>, Vec<_>) =
            folders.into_iter().partition(|folder| self.add(folder));
        let mut operations: Vec<_> = accepted.into_iter().map(PathOp::watch_non_recursive).collect();
        // `update_paths` stops at the first failure. Continue with the remaining folders, unless the error is
        // not specific to one folder or the kernel's limit of watches is reached.
        while let Err(error) = watcher.update_paths(operations) {
            let is_gone = match &error.source.kind {
                ErrorKind::PathNotFound => true,
                ErrorKind::Io(error) => error.kind() == io::ErrorKind::NotFound,
                _ => false,
            };
            if !is_gone {
                notifier.warn(&error.source);
            }
            operations = error.remaining;
            let is_hopeless = error.origin.is_none() || matches!(error.source.kind, ErrorKind::MaxFilesWatch);
            failed.extend(error.origin.map(PathOp::into_path));
            if is_hopeless {
                failed.extend(operations.into_iter().map(PathOp::into_path));
                break;
            }
        }
        failed
    }

    /// Directs the events of `folder` to this job. Returns `false` at the limit of watches.
    fn add(&mut self, folder: &Path) -> bool {
        if self.folders.contains(folder) {
            return true;
        }
        let mut inboxes = self.notifier.inboxes.0.lock();
        if inboxes.len() >= WATCHES_MAX && !inboxes.contains_key(folder) {
            static NOTE: Once = Once::new();
            NOTE.call_once(|| {
                tracing::info!("{WATCHES_MAX} folders are watched; logs in further folders are polled")
            });
            return false;
        }
        inboxes.entry(folder.to_owned()).or_default().push(self.inbox.clone());
        self.folders.insert(folder.to_owned())
    }

    /// Stops watching the folders for which `keep` is false.
    pub fn retain(&mut self, keep: impl Fn(&Path) -> bool) {
        let ended: Vec<PathBuf> = self.folders.extract_if(|folder| !keep(folder)).collect();
        let mut watcher = self.notifier.watcher.lock();
        let Some(watcher) = watcher.as_mut() else { return };
        let mut operations = Vec::new();
        for folder in ended {
            let mut inboxes = self.notifier.inboxes.0.lock();
            let Some(of_folder) = inboxes.get_mut(&folder) else { continue };
            of_folder.retain(|inbox| !Arc::ptr_eq(inbox, &self.inbox));
            if of_folder.is_empty() {
                inboxes.remove(&folder);
                operations.push(PathOp::unwatch(folder));
            }
        }
        // Errors are skipped, because the watch of a removed folder has already ended.
        while !operations.is_empty()
            && let Err(error) = watcher.update_paths(std::mem::take(&mut operations))
        {
            operations = if error.origin.is_some() { error.remaining } else { Vec::new() };
        }
    }

    /// Takes the notifications since the last call.
    pub fn take_changes(&self) -> Changes {
        std::mem::take(&mut *self.inbox.changes.lock())
    }

    /// Waits until there is a notification to take.
    pub async fn changed(&self) {
        while self.inbox.is_empty() {
            self.inbox.arrival.notified().await;
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.retain(|_| false);
    }
}
