//! Catalogue: the list of blocks, stored as a log of objects in the bucket (`docs/format/catalogue.md`).
//!
//! ```text
//! catalogue/logs/00000000000000000041            entry 41: blocks added, removed or deleted; checkpoints
//! catalogue/logs/00000000000000000041.snapshot   combined effect of the entries 1 to 41
//! catalogue/logs/00000000000000000042            entry 42
//! catalogue/logs/outlines/00000000000000000042   a snapshot with only the newest blocks, for a quick start
//! ```
//!
//! Creating the next entry is the commit. If several writers try the same number, one succeeds; the others
//! read its entry and try the next number. The catalogue repeats what the blocks say about themselves, so
//! [`Catalogue::rebuild`] can restore it from a listing. Opening does so when the catalogue is damaged.
//!
//! Old entries are deleted an hour after a snapshot has replaced them. A writer with outdated state could
//! then create a number again that others have already passed. So a writer only creates an entry if it has
//! read the newest one in the last ten minutes, and ignores its own entry if creating it took longer.

mod blocks;
mod entry;
mod group;
mod load;
mod outline;
mod peer_outline;
mod rebuild;
mod state;

pub(crate) use blocks::{Day, ListedBlock, TenantBlocks};
pub use entry::{Change, Checkpoint, Header, ObjectKind, TakenRecords, Tombstone, decode, encode};
use group::FlushGroup;
pub use outline::OUTLINE_ENTRIES;
pub use state::State;

use arc_swap::ArcSwap;
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Clock, Error, ErrorKind, Result};
use bucket::{Bucket, ChangeMark, OtherServers};
use model::{BoxFuture, Signal};
use parking_lot::RwLock;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Mutex;

/// After this time the state must be read again before an entry is created.
const STALE_NS: i64 = 10 * MINUTE_NS;
/// Time after which the only server of a bucket looks for entries that nobody has announced. It keeps the state from becoming stale.
const UNANNOUNCED_NS: i64 = 8 * MINUTE_NS;
/// Time for which the catalogues of all signals share one reading of the change mark.
const MARK_AGE: Duration = Duration::from_secs(5);
/// Time for which entries are kept after a snapshot has replaced them.
const KEEP_NS: i64 = HOUR_NS;
/// Minimum number of entries for a snapshot. Fewer entries are read faster than a snapshot is written.
const SNAPSHOT_ENTRIES_MIN: usize = 64;
/// A snapshot is due when it would have at most this many times the lines of the entries behind the last one. A request for an
/// entry takes as long as a thousand lines of a snapshot.
const SNAPSHOT_RATIO: usize = 64;
/// Most lines of a snapshot that are encoded or decoded without another thread.
const SHORT_JOB_LINES: usize = 1000;
/// Maximum number of attempts to create an entry. More lost races in a row mean that the bucket contradicts
/// itself.
const RACES_MAX: usize = 1000;

/// Catalogue of one store.
#[derive(Debug)]
pub struct Catalogue {
    bucket: Bucket,
    signal: Signal,
    writer: RwLock<Arc<str>>,
    clock: Clock,
    state: ArcSwap<State>,
    /// Held while the log is read or written.
    log: Mutex<LogStatus>,
    /// Held while the blocks are read that an outline lacks.
    completing: Mutex<()>,
    /// Flushes that wait for their commit.
    flushes: FlushGroup,
    /// See [`Catalogue::is_confirmed`].
    is_confirmed: AtomicBool,
}

/// Status of the log, in addition to the state it describes.
#[derive(Debug, Default)]
struct LogStatus {
    /// Time at which the state was last known to be the newest. `None` before the log was read.
    read_ns: Option<i64>,
    /// Numbers of the snapshots and the times at which they were first seen, oldest first.
    snapshots: Vec<(u64, i64)>,
    /// Number of entries behind the newest snapshot, and of the lines in them.
    entries: usize,
    lines: usize,
    /// Change mark of the bucket before the last reading of [`Catalogue::refresh_if_changed`].
    mark: Option<ChangeMark>,
    /// Whether a part of the log cannot be read.
    is_damaged: bool,
}

impl Catalogue {
    /// Creates the catalogue of `signal` in `bucket` without reading it. `writer` is the name of the
    /// write-ahead log of this process.
    pub fn new(bucket: Bucket, signal: Signal, writer: String, clock: Clock) -> Self {
        let (writer, state, log) = (RwLock::new(writer.into()), ArcSwap::default(), Mutex::default());
        Self {
            bucket,
            signal,
            writer,
            clock,
            state,
            log,
            completing: Mutex::default(),
            flushes: FlushGroup::default(),
            is_confirmed: AtomicBool::new(true),
        }
    }

    /// State as of the last time the log was read or written. After [`Catalogue::open_recent`] it may lack older blocks.
    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    /// False from an opening without the bucket until its log was read, unless the local state is known to be the newest. Blocks
    /// may be missing in the state meanwhile.
    pub fn is_confirmed(&self) -> bool {
        self.is_confirmed.load(Ordering::Acquire)
    }

    /// Name of the write-ahead log of this process.
    pub fn writer(&self) -> Arc<str> {
        self.writer.read().clone()
    }

    /// Notes that the write-ahead log has a new name.
    pub fn set_writer(&self, writer: String) {
        *self.writer.write() = writer.into();
    }

    /// Reads new entries of other writers, or the whole log the first time. Rebuilds a damaged catalogue from
    /// the blocks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]; [`base::ErrorKind::Invalid`] when a newer program wrote it.
    pub fn refresh(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            self.catch_up(&mut log).await?;
            self.rebuild_if_damaged(&mut log).await
        })
    }

    /// Like [`Catalogue::refresh`], but the only server of a bucket does so only after a command has announced a change, and now
    /// and then.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn refresh_if_changed(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.bucket.other_servers() != OtherServers::None {
                return self.refresh().await;
            }
            let mark = self.bucket.change_mark(MARK_AGE).await;
            let mut log = self.log.lock().await;
            let is_recent = |read_ns: i64| (0..UNANNOUNCED_NS).contains(&(self.clock.now_ns() - read_ns));
            if mark.is_some() && mark == log.mark && log.read_ns.is_some_and(is_recent) {
                return Ok(());
            }
            let known = self.state().sequence;
            self.catch_up(&mut log).await?;
            log.mark = mark;
            if self.state().sequence != known {
                // An older program that has restored blocks may have restored requests to delete their rows, too.
                self.bucket.forget_listings();
            }
            self.rebuild_if_damaged(&mut log).await
        })
    }

    /// Commits `change`. Repeating a commit is harmless.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], in which case the change may or may not be committed.
    /// [`base::ErrorKind::Conflict`] when an added block has a tombstone; it must be put again later. Errors
    /// of [`Catalogue::refresh`].
    pub fn commit<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match self.commit_when(change, |_| true).await? {
                true => Ok(()),
                false => Err(Error::new(
                    ErrorKind::Conflict,
                    "a new block is marked for deletion because it was uncommitted for too long; put it again later",
                )),
            }
        })
    }

    /// Commits `change` if `condition` holds for the state before it, and no added block has a tombstone.
    /// Returns false otherwise.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`].
    pub async fn commit_when(&self, change: &Change, condition: impl Fn(&State) -> bool) -> Result<bool> {
        let mut log = self.log.lock().await;
        let is_free = |state: &State| !change.added.iter().any(|meta| state.has_tombstone(&meta.name));
        let done =
            self.commit_with_lock(&mut log, change, |state| is_free(state) && condition(state)).await?;
        self.maintain_log(&mut log).await;
        self.rebuild_if_damaged(&mut log).await?;
        Ok(done)
    }

    async fn rebuild_if_damaged(&self, log: &mut LogStatus) -> Result<()> {
        if log.is_damaged {
            tracing::error!("the catalogue is damaged; rebuilding it from the blocks");
            self.rebuild_with_lock(log).await?;
        }
        Ok(())
    }

    /// Returns false if `condition` does not hold.
    async fn commit_with_lock(
        &self,
        log: &mut LogStatus,
        change: &Change,
        condition: impl Fn(&State) -> bool,
    ) -> Result<bool> {
        let nonce = rand::random();
        for race in 0..RACES_MAX {
            if race > 0 || self.is_stale(log) {
                self.catch_up(log).await?;
            }
            let state = self.state();
            if state.is_committed(change) {
                return Ok(true);
            }
            if !condition(&state) {
                return Ok(false);
            }
            if self.create_entry(log, change, nonce).await? {
                return Ok(true);
            }
        }
        Err(too_many_races())
    }

    /// Creates the next entry. Returns false if another writer has created one with its number.
    fn create_entry<'a>(
        &'a self,
        log: &'a mut LogStatus,
        change: &'a Change,
        nonce: u64,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let (began_ns, sequence) = (self.clock.now_ns(), self.state().sequence + 1);
            let header = Header::new(ObjectKind::Entry, self.signal, sequence, &self.writer(), nonce);
            let name = object_name(self.signal, sequence, ObjectKind::Entry);
            if !self.bucket.create(&name, encode(&header, change)?).await? {
                return Ok(false);
            }
            if self.clock.now_ns() - began_ns > STALE_NS {
                log.read_ns = None;
                return Err(Error::unavailable(format!("writing catalogue entry {sequence} took too long")));
            }
            self.apply_entry(log, sequence, change);
            Ok(true)
        })
    }

    fn is_stale(&self, log: &LogStatus) -> bool {
        // A time in the future was noted before the clock was set back.
        log.read_ns.is_none_or(|read_ns| !(0..=STALE_NS).contains(&(self.clock.now_ns() - read_ns)))
    }

    /// Applies entry `sequence` to the state.
    fn apply_entry(&self, log: &mut LogStatus, sequence: u64, change: &Change) {
        let mut state = (*self.state()).clone();
        state.apply(sequence, change);
        self.state.store(Arc::new(state));
        log.read_ns = Some(self.clock.now_ns());
        log.is_damaged &= !change.reset;
        log.entries += 1;
        log.lines += change.added.len()
            + change.removed.len()
            + change.deleted.len()
            + change.checkpoints.len()
            + change.taken.len();
    }

    /// Writes an outline and a snapshot if they are due, and deletes replaced objects. Errors are only logged, because a later commit
    /// tries again.
    fn maintain_log<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let state = self.state();
            if !state.is_complete() {
                return;
            }
            if !log.is_damaged
                && let Err(error) = self.write_outline(&state).await
            {
                tracing::warn!(%error, "cannot write an outline of the catalogue; will try again");
            }
            if log.entries < SNAPSHOT_ENTRIES_MIN || log.lines * SNAPSHOT_RATIO < state.line_count() {
                return;
            }
            if let Err(error) = self.write_snapshot(log, &state).await {
                tracing::warn!(%error, "cannot write a snapshot of the catalogue; will try again");
            } else if let Err(error) = self.delete_superseded(log).await {
                tracing::warn!(%error, "cannot delete old entries of the catalogue; will try again");
            }
        })
    }

    async fn write_snapshot(&self, log: &mut LogStatus, state: &Arc<State>) -> Result<()> {
        let header =
            Header::new(ObjectKind::Snapshot, self.signal, state.sequence, &self.writer(), rand::random());
        let name = object_name(self.signal, state.sequence, ObjectKind::Snapshot);
        let (shared, now_ns) = (state.clone(), self.clock.now_ns());
        let bytes =
            run_snapshot_job(state.line_count(), move || encode(&header, &shared.as_change(now_ns))).await?;
        // Fails if another writer has created this snapshot, which has the same content.
        self.bucket.create(&name, bytes).await?;
        log.snapshots.push((state.sequence, self.clock.now_ns()));
        (log.entries, log.lines) = (0, 0);
        Ok(())
    }

    /// Deletes the objects before the newest snapshot that is old enough, oldest first.
    async fn delete_superseded(&self, log: &mut LogStatus) -> Result<()> {
        let now_ns = self.clock.now_ns();
        let Some(at) = log.snapshots.iter().rposition(|(_, since_ns)| now_ns - since_ns > KEEP_NS) else {
            return Ok(());
        };
        let (keep, _) = log.snapshots[at];
        for object in self.bucket.list(&key_prefix(self.signal)).await? {
            match parse_name(self.signal, &object.name) {
                Some((sequence, kind))
                    if sequence < keep || sequence == keep && kind == ObjectKind::Entry =>
                {
                    self.bucket.delete(&object.name).await?;
                }
                _ => {}
            }
        }
        log.snapshots.drain(..at);
        Ok(())
    }
}

/// Runs a job on a snapshot with `lines`. A long one must not hold up the requests on this thread.
async fn run_snapshot_job<T: Send + 'static>(
    lines: usize,
    job: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    if lines <= SHORT_JOB_LINES {
        return job();
    }
    task::spawn_blocking_job("catalogue_snapshot", job)
        .await
        .map_err(|e| Error::bug("work on a snapshot panicked").with_source(e))?
}

fn too_many_races() -> Error {
    Error::unavailable(format!(
        "cannot create a catalogue entry: other writers were faster {RACES_MAX} times in a row"
    ))
}

/// Key prefix of the objects of a catalogue.
fn key_prefix(signal: Signal) -> String {
    format!("catalogue/{}", signal.name())
}

fn object_name(signal: Signal, sequence: u64, kind: ObjectKind) -> String {
    let ending = match kind {
        ObjectKind::Entry => "",
        ObjectKind::Snapshot => ".snapshot",
    };
    format!("{}/{sequence:020}{ending}", key_prefix(signal))
}

/// Number and kind of the object `name`. `None` for other objects, such as blocks of a tenant called
/// "catalogue".
fn parse_name(signal: Signal, name: &str) -> Option<(u64, ObjectKind)> {
    let name = name.strip_prefix(&key_prefix(signal))?.strip_prefix('/')?;
    let (digits, kind) = match name.strip_suffix(".snapshot") {
        Some(digits) => (digits, ObjectKind::Snapshot),
        None => (name, ObjectKind::Entry),
    };
    let is_numeric = digits.len() == 20 && digits.bytes().all(|byte| byte.is_ascii_digit());
    Some((is_numeric.then(|| digits.parse().ok())??, kind))
}

#[cfg(test)]
mod tests;
