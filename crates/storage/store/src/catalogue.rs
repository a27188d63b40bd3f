//! Catalogue: the list of blocks, stored as a log of objects in the bucket (`docs/internals/format/catalogue.md`).
//!
//! ```text
//! catalogue/logs/00000000000000000041            entry 41: blocks added, removed or deleted; checkpoints
//! catalogue/logs/00000000000000000041.snapshot   combined effect of the entries 1 to 41
//! catalogue/logs/00000000000000000042            entry 42
//! catalogue/logs/outlines/00000000000000000042   a snapshot with only the newest blocks, for a quick start
//! catalogue/parts/logs/00000000000000000041-7c…  some blocks of one day, for the snapshots of a large catalogue
//! ```
//!
//! Creating the next entry is the commit. If several writers try the same number, one succeeds; the others
//! read its entry and try the next number. A number may also be free because the bucket has lost objects, so a commit counts only
//! if the object before it, its anchor, is still there afterwards. Otherwise the writer repairs the log from its own state and
//! from the blocks, which describe themselves.
//!
//! Old entries are deleted an hour after a snapshot has replaced them. A writer with outdated state could
//! then create a number again that others have already passed. So a writer only creates an entry if it has
//! read the newest one in the last ten minutes, and ignores its own entry if creating it took longer.

mod blocks;
mod entry;
mod follow;
mod group;
mod listing;
mod load;
mod local;
mod lost_parts;
mod older_days;
mod outline;
mod own_days;
mod parts;
mod peer_outline;
mod repair;
mod state;
mod union;

pub(crate) use blocks::{Day, ListedBlock, NameHash, TenantBlocks, date_of, folder_of};
pub use entry::{
    Change, Checkpoint, Header, ObjectKind, PartList, PartMeta, TakenRecords, Tombstone, decode, decode_part,
    decode_with_parts, encode, encode_part, encode_with_parts,
};
use group::FlushGroup;
use listing::ObjectId;
pub(crate) use load::unless_missing;
use load::{Anchor, LogObject};
use local::LocalStatus;
use older_days::OlderDays;
pub use outline::OUTLINE_ENTRIES;
pub use parts::PartPolicy;
use parts::StoredDays;
pub(crate) use peer_outline::PeerCatalogue;
pub use state::State;

use crate::block::BlockMeta;
use arc_swap::ArcSwap;
use base::unit::{HOUR_NS, MINUTE_NS};
use base::{Clock, Error, ErrorKind, Result};
use bucket::{Bucket, ChangeMark};
use model::{BoxFuture, Signal};
use parking_lot::RwLock;
use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tokio::sync::Mutex;

/// After this time the state must be read again before an entry is created.
const STALE_NS: i64 = 10 * MINUTE_NS;
/// Number of deleted blocks whose names are remembered.
const DELETED_MAX: usize = 1024;
/// Time for which entries are kept after a snapshot has replaced them.
const KEEP_NS: i64 = HOUR_NS;
/// Minimum number of entries for a snapshot. Fewer entries are read faster than a snapshot is written.
const SNAPSHOT_ENTRIES_MIN: usize = 64;
/// A snapshot is due when its line count would be at most this many times that of the entries since the last
/// snapshot. Fetching one entry takes as long as reading a thousand snapshot lines.
const SNAPSHOT_RATIO: usize = 64;
/// Maximum number of entries that a query reads after a snapshot with parts. More entries suggest that no
/// process maintains the signal, so any process that has read all blocks writes a snapshot.
const UNMAINTAINED_ENTRIES: usize = 1 << 16;
/// Maximum number of snapshot lines that are encoded or decoded on the current thread.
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
    /// Held while `state` is replaced.
    tip: parking_lot::Mutex<Tip>,
    /// Held while a query reads the entries up to a number that another node has reported.
    following: Mutex<()>,
    /// Held while the log is written, or read to its end.
    log: Mutex<LogStatus>,
    /// Held while missing blocks are loaded into the state, and while older blocks are evicted from it.
    completing: Mutex<()>,
    /// Set permanently by [`Catalogue::complete_state`], whose callers treat a block that the state lacks as deleted.
    needs_all_blocks: AtomicBool,
    /// Set permanently by [`Catalogue::state_for_maintenance`], whose callers do the same with a name that the state lacks.
    needs_all_names: AtomicBool,
    policy: PartPolicy,
    /// Blocks for queries that the state does not cover.
    older: OlderDays,
    /// Flushes that wait for their commit.
    flushes: FlushGroup,
    /// Whether the log has yet to be read. See [`Catalogue::is_read`].
    is_unread: AtomicBool,
    local: LocalStatus,
}

/// Bookkeeping about the newest log objects that were applied to the state.
#[derive(Debug, Default)]
struct Tip {
    anchor: Option<Anchor>,
    /// Number of entries since the newest snapshot; `lines` is their total line count.
    entries: usize,
    lines: usize,
    /// Names of the most recently deleted blocks. Without this list, a repair by a lagging process would
    /// treat them as lost.
    deleted: Vec<String>,
}

impl Tip {
    fn note_deleted(&mut self, names: &[String]) {
        self.deleted.extend(names.iter().skip(names.len().saturating_sub(DELETED_MAX)).cloned());
        self.deleted.drain(..self.deleted.len().saturating_sub(DELETED_MAX));
    }
}

/// Removes the blocks that `change` adds again from the `deleted` names, so that a later loss of such a block is not mistaken
/// for a deletion. A repair (a change with `reset`) removes no names, because its writer may not have known of the deletion.
fn forget_restored(deleted: &mut Vec<String>, change: &Change) {
    if !change.reset && !change.added.is_empty() && !deleted.is_empty() {
        let added: HashSet<&str> = change.added.iter().map(|meta| meta.name.as_str()).collect();
        deleted.retain(|name| !added.contains(name.as_str()));
    }
}

/// Status of the log, in addition to the state it describes.
#[derive(Debug, Default)]
struct LogStatus {
    /// Time at which the state was last known to be the newest. `None` before the log was read.
    read_ns: Option<i64>,
    /// Time of the last check for changes, even a failed one. It stops advancing if this process has paused
    /// since `read_ns`.
    watched_ns: Option<i64>,
    /// Numbers of the snapshots and the monotonic times at which they were first seen, oldest first.
    snapshots: Vec<(u64, i64)>,
    /// Time of the last listing of the log.
    listed_ns: Option<i64>,
    /// Oldest object that a new process needs; `None` for the first entry.
    base: Option<ObjectId>,
    /// The bucket's change mark, as read just before [`Catalogue::refresh_if_changed`] last read the log.
    mark: Option<ChangeMark>,
    /// Highest entry number that another node has reported, and that could not be reached by reading entry
    /// after entry.
    told: u64,
    /// Objects before a gap in the log that the bucket has refused to delete. The log already has their
    /// content.
    undeletable: BTreeSet<ObjectId>,
    /// Whether the catalogue is being opened. During that time, finding blocks but an empty log means that
    /// the log was lost. Later, such blocks may come from the first flush.
    is_opening: bool,
    /// Parts that the next snapshot can use again.
    days: StoredDays,
    /// Time of the last search for lost and unused parts.
    parts_audited_ns: Option<i64>,
}

impl Catalogue {
    /// Creates the catalogue of `signal` in `bucket` without reading it. `writer` is the name of the
    /// write-ahead log of this process.
    pub fn new(bucket: Bucket, signal: Signal, writer: String, clock: Clock) -> Self {
        let writer = RwLock::new(writer.into());
        let state = ArcSwap::default();
        let log = Mutex::default();
        Self {
            bucket,
            signal,
            writer,
            clock,
            state,
            log,
            completing: Mutex::default(),
            needs_all_blocks: AtomicBool::new(false),
            needs_all_names: AtomicBool::new(false),
            policy: PartPolicy::default(),
            older: OlderDays::default(),
            flushes: FlushGroup::default(),
            tip: parking_lot::Mutex::default(),
            following: Mutex::default(),
            is_unread: AtomicBool::new(false),
            local: LocalStatus::default(),
        }
    }

    /// Sets when snapshots have parts, and how many blocks stay in memory.
    #[must_use]
    pub fn with_policy(self, policy: PartPolicy) -> Self {
        Self { policy, ..self }
    }

    /// State as of the last time the log was read or written. After [`Catalogue::open_recent`] or [`Catalogue::maintain`] it may lack
    /// older blocks.
    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    fn anchor(&self) -> Option<Anchor> {
        self.tip.lock().anchor
    }

    /// Name of the write-ahead log of this process.
    pub fn writer(&self) -> Arc<str> {
        self.writer.read().clone()
    }

    /// Notes that the write-ahead log has a new name.
    pub fn set_writer(&self, writer: String) {
        *self.writer.write() = writer.into();
    }

    /// Commits `change`. Repeating a commit is harmless.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], in which case the change may or may not be committed.
    /// [`base::ErrorKind::Conflict`] when an added block has a tombstone; it must be put again later. Errors
    /// of [`Catalogue::refresh`].
    pub fn commit<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            if self.commit_when(change, |_| true).await? {
                Ok(())
            } else {
                Err(Error::new(
                    ErrorKind::Conflict,
                    "a new block is marked for deletion because it was uncommitted for too long; put it again later",
                ))
            }
        })
    }

    /// Commits `change` if `condition` holds for the state before it, and no added block has a tombstone or was deleted.
    /// Returns false otherwise.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`].
    pub async fn commit_when(&self, change: &Change, condition: impl Fn(&State) -> bool) -> Result<bool> {
        let mut log = self.log.lock().await;
        let done = self.commit_with_lock(&mut log, change, condition).await?;
        self.maintain_log(&mut log).await;
        Ok(done)
    }

    /// Commits `change` while the log is locked. Returns false if `condition` does not hold, or if an added
    /// block has a tombstone or was deleted.
    async fn commit_with_lock(
        &self,
        log: &mut LogStatus,
        change: &Change,
        condition: impl Fn(&State) -> bool,
    ) -> Result<bool> {
        // The loop repeats when another writer wins the race for the next number. The state is then read
        // again and rechecked.
        let nonce = rand::random();
        for race in 0..RACES_MAX {
            let state = self.state_for_commit(log, race > 0).await?;
            if state.is_committed(change) {
                return Ok(true);
            }
            if !condition(&state) || !self.may_add_blocks(&state, change).await? {
                return Ok(false);
            }
            if self.create_entry(log, state.sequence + 1, change, nonce).await? {
                return Ok(true);
            }
        }
        Err(too_many_races())
    }

    /// Whether the entry that follows `state` may add the blocks of `change`. A block that was put while it
    /// had a tombstone, or before it got one, may have been deleted since, and its tombstone is then gone
    /// too.
    async fn may_add_blocks(&self, state: &State, change: &Change) -> Result<bool> {
        for meta in &change.added {
            let was_deleted = self.tip.lock().deleted.contains(&meta.name);
            if state.has_tombstone(&meta.name) || (was_deleted && !self.has_object(meta).await?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether the object of a block is in the bucket.
    pub(crate) async fn has_object(&self, meta: &BlockMeta) -> Result<bool> {
        Ok(unless_missing(self.bucket.modified_ns(&meta.name).await)?.is_some())
    }

    /// Returns the state that the next entry follows. If the anchor is lost, the log is read again first, because the next
    /// number may have been used already.
    async fn state_for_commit(&self, log: &mut LogStatus, is_behind: bool) -> Result<Arc<State>> {
        if is_behind || self.is_stale(log) || !self.is_anchored(self.anchor()).await? {
            self.catch_up(log).await?;
        }
        Ok(self.state())
    }

    /// Creates the entry `sequence`. Returns false if another writer has created it, or if it does not continue the log.
    fn create_entry<'a>(
        &'a self,
        log: &'a mut LogStatus,
        sequence: u64,
        change: &'a Change,
        nonce: u64,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let began_ns = self.clock.now_ns();
            let anchor = self.anchor();
            let header = Header::new(ObjectKind::Entry, self.signal, sequence, &self.writer(), nonce);
            let name = object_name(self.signal, sequence, ObjectKind::Entry);
            let bytes = encode(&header, change)?;
            if self.state().sequence >= sequence || !self.put_entry(&name, bytes.clone()).await? {
                return Ok(false);
            }
            if self.clock.now_ns() - began_ns > STALE_NS {
                log.read_ns = None;
                return Err(Error::unavailable(format!("writing catalogue entry {sequence} took too long")));
            }
            if !self.is_anchored(anchor).await? {
                return Ok(false);
            }
            let id = (sequence, ObjectKind::Entry);
            let list = PartList::default();
            self.accept(&LogObject { id, bytes, change: change.clone(), list }).await;
            // Another writer may have added the next entry while this one waited for the bucket's answers.
            log.read_ns = Some(began_ns);
            Ok(true)
        })
    }

    fn is_stale(&self, log: &LogStatus) -> bool {
        !self.is_recent(log.read_ns, STALE_NS + 1)
    }

    /// Whether this process has read the log lately, or has kept trying since the bucket last answered.
    fn is_watching(&self, log: &LogStatus) -> bool {
        !self.is_stale(log) || self.is_recent(log.watched_ns, STALE_NS)
    }

    /// Whether `time_ns` is less than `age_ns` ago. A time in the future was noted before the clock was set back.
    fn is_recent(&self, time_ns: Option<i64>, age_ns: i64) -> bool {
        time_ns.is_some_and(|time_ns| (0..age_ns).contains(&(self.clock.now_ns() - time_ns)))
    }

    /// Does the periodic work on a large catalogue, after a refresh. The leader of the signal writes
    /// snapshots, because the processes that commit have not loaded enough blocks to do so. Each process
    /// evicts the older blocks that it does not work on from memory.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn maintain(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if !self.is_read() {
                return Ok(());
            }
            if self.older.has_met_damage() {
                self.read_all_blocks().await?;
            }
            {
                let mut log = self.log.lock().await;
                let state = self.state();
                if state.has_all_names() && !self.is_stale(&log) && self.writes_parts(&state, &log.days) {
                    self.maintain_log(&mut log).await;
                    self.audit_parts(&mut log).await?;
                }
            }
            self.limit_memory().await
        })
    }

    /// Whether this process should write a snapshot of `state` now.
    fn is_snapshot_due(&self, log: &LogStatus, state: &State) -> bool {
        let (entries, lines) = {
            let tip = self.tip.lock();
            (tip.entries, tip.lines)
        };
        if !state.has_all_names() || entries < SNAPSHOT_ENTRIES_MIN.min(self.policy.snapshot_entries) {
            return false;
        }
        let is_worth_it = lines * SNAPSHOT_RATIO >= state.line_count();
        if !self.writes_parts(state, &log.days) {
            return is_worth_it;
        }
        // Normally only the leader of the signal writes a snapshot with parts. Each process numbers the positions
        // of blocks differently, so two writers could not reuse each other's parts.
        if (self.policy.leads)() {
            is_worth_it || !log.days.has_parts() || entries >= self.policy.snapshot_entries
        } else {
            state.is_complete() && entries >= UNMAINTAINED_ENTRIES
        }
    }

    /// Writes an outline and a snapshot if they are due, and deletes replaced objects. Errors are only logged, because a later commit
    /// tries again.
    fn maintain_log<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let state = self.state();
            if (state.is_complete() || self.reads_by_day())
                && let Err(error) = self.write_outline(&state).await
            {
                tracing::warn!(%error, "cannot write an outline of the catalogue; will try again");
            }
            if !self.is_snapshot_due(log, &state) {
                return;
            }
            if let Err(error) = self.write_snapshot(log, &state).await {
                tracing::warn!(%error, "cannot write a snapshot of the catalogue; will try again");
            } else if let Err(error) = self.delete_superseded(log).await {
                tracing::warn!(%error, "cannot delete old entries of the catalogue; will try again");
            }
        })
    }

    /// Writes a snapshot of `state`. Returns false if another writer has already created it with the same
    /// content.
    async fn write_snapshot(&self, log: &mut LogStatus, state: &Arc<State>) -> Result<bool> {
        let header =
            Header::new(ObjectKind::Snapshot, self.signal, state.sequence, &self.writer(), rand::random());
        let name = object_name(self.signal, state.sequence, ObjectKind::Snapshot);
        let bytes = self.encode_state(header, state, Vec::new(), &mut log.days).await?;
        let is_new = self.bucket.create(&name, bytes).await?;
        log.snapshots.push((state.sequence, self.clock.monotonic_ns()));
        let mut tip = self.tip.lock();
        (tip.entries, tip.lines) = (0, 0);
        Ok(is_new)
    }

    /// Finds the newest snapshot that has been known for longer than `KEEP_NS`, and deletes the objects
    /// before it, oldest first.
    async fn delete_superseded(&self, log: &mut LogStatus) -> Result<()> {
        let now_ns = self.clock.monotonic_ns();
        let Some(at) = log.snapshots.iter().rposition(|(_, since_ns)| now_ns - since_ns > KEEP_NS) else {
            return Ok(());
        };
        let (keep, _) = log.snapshots[at];
        let listing = self.list_log().await?;
        // The objects before a gap may be a fork of the log. Nothing is deleted until an audit has looked at
        // them, and clearing `listed_ns` makes that audit due.
        if log.has_new_strays(&listing) {
            log.listed_ns = None;
            return Ok(());
        }
        for (sequence, kind) in listing.run.into_iter().take_while(|id| *id <= (keep, ObjectKind::Entry)) {
            self.bucket.delete(&object_name(self.signal, sequence, kind)).await?;
        }
        log.snapshots.drain(..at);
        Ok(())
    }
}

/// Runs `job` on a snapshot with `lines` lines. A long job moves to a blocking thread, so that it does not
/// stall the requests on this thread.
async fn run_snapshot_job<T: Send + 'static>(
    lines: usize,
    job: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    if lines <= SHORT_JOB_LINES {
        return job();
    }
    base::task::spawn_blocking_job("catalogue_snapshot", job)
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
