//! The disk of this node, and whether it still holds what it has confirmed. `docs/internals/format/cluster.md` describes its history.
//!
//! | finding | consequence |
//! |---|---|
//! | at the start, a log lacks segments or ends too early | a new id |
//! | somebody knows a [`Reach`] that the disk does not hold: it is an old snapshot, or a clone | a new id |
//! | files of copies vanish while the node runs | a new id |
//! | files of its own logs vanish while it runs | the heads have these rows, and are written to blocks |
//!
//! The others then see that the disk with the old id is gone, and repair that like any lost disk.

mod witnesses;

use crate::checked_json;
use crate::members::Members;
use crate::reach::{Ends, History, Reach, covers};
use crate::transport::Transport;
use base::Result;
use model::{BoxFuture, LogState, RecordPosition};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::{Arc, OnceLock};
pub use witnesses::{DISKS, DisksService, ask_witnesses, tell_reaches};

const MAGIC: &str = "trefoil disk history";

/// Files of a node with its write-ahead logs and copies.
pub trait Volume: Send + Sync {
    /// Ends of the logs when they were opened, and whether the logs were complete then.
    fn at_start(&self) -> (Ends, bool);

    /// Ends of the logs now.
    fn ends(&self) -> Ends;

    /// Finds files that were removed or truncated since the start.
    fn find_losses(&self) -> BoxFuture<'_, Losses>;

    /// Accepts `losses`, so that the affected logs continue with their remaining files.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    fn accept_losses(&self, losses: Losses) -> BoxFuture<'_, Result<()>>;

    /// Returns a position for each of [`model::Signal::ALL`]. Once [`LogState::stored_to`] reaches that
    /// position, the rows of all records that were written before the call are in blocks.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    fn rotate_logs(&self) -> BoxFuture<'_, Result<Vec<RecordPosition>>>;

    /// Gives the disk a new id.
    fn replace_id(&self) -> BoxFuture<'_, Arc<str>>;

    /// Returns the bytes that [`Volume::write_history`] stored last; empty if there are none.
    fn read_history(&self) -> BoxFuture<'_, Vec<u8>>;

    /// Stores the history of the disk called `id`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk is full or fails.
    fn write_history(&self, id: Arc<str>, bytes: Vec<u8>) -> BoxFuture<'_, Result<()>>;

    /// Returns the error that keeps rows in the logs from being flushed to blocks, if any.
    fn failure(&self) -> Option<String>;
}

/// Kinds of files that a running node has lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Losses {
    /// Whether files of the node's own write-ahead logs are lost.
    pub own: bool,
    /// Whether files with copies for other nodes are lost.
    pub copies: bool,
    /// Whether the id or the history of the disk is lost.
    pub history: bool,
}

/// Content of the history file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct HistoryFile {
    disk: Arc<str>,
    #[serde(flatten)]
    history: History,
    /// Lower bounds of the ends of the logs. A log whose folder was removed starts again below its bound,
    /// which reveals the loss.
    ends: Ends,
    /// Whether the write-ahead logs have lost rows that now exist only in memory.
    lacks_rows: bool,
}

/// The disk of this node.
pub struct OwnDisk {
    members: Members,
    transport: Arc<dyn Transport>,
    volume: OnceLock<Arc<dyn Volume>>,
    state: Mutex<State>,
    /// Held during a check.
    checking: tokio::sync::Mutex<()>,
    /// Held while copies may still go to files that are gone, although the disk has its new id.
    repairing: tokio::sync::RwLock<()>,
}

#[derive(Default)]
struct State {
    file: HistoryFile,
    /// The history file as it is on the disk. The reach of the current run is not reported until the file has this run, because
    /// the next start would take an unknown run for a loss.
    stored: Option<HistoryFile>,
    /// Result of [`Volume::rotate_logs`] after a loss. It is cleared once the rows up to these positions are
    /// in blocks.
    lost_to: Vec<RecordPosition>,
    /// Id that the disk had until it lost copies. The node's own rows from that time are intact.
    former_id: Option<Arc<str>>,
    /// Id that the disk had before the current one, for whatever cause.
    previous_id: Option<Arc<str>>,
}

impl OwnDisk {
    /// The disk in this node's record in `members`. It reports no reach until [`OwnDisk::open`].
    pub fn new(members: Members, transport: Arc<dyn Transport>) -> Self {
        let (volume, state, checking, repairing) = Default::default();
        Self { members, transport, volume, state, checking, repairing }
    }

    /// Compares `volume` with everything that is known about it, and gives it a new id if it holds fewer
    /// records than it has confirmed. Call it after [`ask_witnesses`], and before the node accepts rows or
    /// copies. `owner` is another running node whose disk has the same id. `run` must be unique to this
    /// start.
    pub fn open(&self, volume: Arc<dyn Volume>, run: u64, owner: Option<Arc<str>>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let _checking = self.checking.lock().await;
            let id = self.id();
            let (found, is_complete) = volume.at_start();
            let stored = decode_history(&volume.read_history().await).ok().filter(|file| file.disk == id);
            let is_complete = is_complete
                && stored.as_ref().is_none_or(|file| !file.lacks_rows && covers(&found, &file.ends));
            let mut history = History { run, earlier: Vec::new() };
            if let Some(stored) = stored {
                history = stored.history;
                // The number must grow even if the clock was set back. The step depends on `run`, so that two clones still get
                // different numbers.
                history.begin(run.max(history.run.saturating_add(1 + run % 1_000_000)), found);
            }
            self.state.lock().file = HistoryFile { disk: id, history, ..HistoryFile::default() };
            match owner {
                Some(owner) => {
                    self.replace_id(&*volume, &format!("it is a clone of the disk of {owner}")).await;
                }
                None if !is_complete => {
                    self.replace_id(&*volume, "files of its write-ahead logs are missing or damaged").await;
                }
                None => self.compare(&*volume).await,
            }
            if let Err(error) = volume.accept_losses(Losses { own: true, copies: true, history: false }).await
            {
                tracing::warn!(%error, "cannot record which segments the write-ahead logs have");
            }
            if let Err(error) = self.store(&*volume).await {
                tracing::warn!(%error, "cannot record how far the write-ahead logs reach; will try again");
            }
            let _ = self.volume.set(volume);
            self.members.reaches().note(self.reach(self.id()).as_slice());
        })
    }

    /// Checks the files for losses, compares the disk with its known reaches, and repairs any loss.
    pub fn check(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(volume) = self.volume.get() else { return };
            let _checking = self.checking.lock().await;
            self.members.reaches().note(self.reach(self.id()).as_slice());
            self.compare(&**volume).await;
            if let Err(error) = self.repair(&**volume, volume.find_losses().await).await {
                tracing::error!(%error, "cannot continue after the loss of files; will try again");
            }
            // `open` has already logged a warning if the history cannot be written to the disk.
            let _ = self.store(&**volume).await;
            self.members.reaches().note(self.reach(self.id()).as_slice());
        })
    }

    async fn compare(&self, volume: &dyn Volume) {
        let history = self.state.lock().file.history.clone();
        if !self.members.reaches().verify(&self.id(), &history) {
            let cause = "it lacks records that it has confirmed, as an old snapshot or a clone does";
            self.replace_id(volume, cause).await;
        }
    }

    /// Handles lost files. If this node's own logs are affected, they are rotated, and `lacks_rows` stays set
    /// until the earlier rows have been flushed from memory. If copies for other nodes are affected, the disk
    /// gets a new id.
    async fn repair(&self, volume: &dyn Volume, losses: Losses) -> Result<()> {
        if losses.history {
            self.state.lock().stored = None;
        }
        // An earlier repair has set `lacks_rows`, but failed before it rotated the logs.
        let is_unfinished = {
            let state = self.state.lock();
            state.file.lacks_rows && state.lost_to.is_empty()
        };
        if losses.own || is_unfinished {
            tracing::error!("files of the write-ahead log were removed; flushing all recent data to blocks");
            {
                let state = &mut *self.state.lock();
                state.file.lacks_rows = true;
                state.lost_to.clear();
            }
            // `accept_losses` removes the evidence of the loss from the logs, so the history file must have it for the next
            // start.
            let _ = self.store(volume).await;
            volume.accept_losses(Losses { own: true, ..Losses::default() }).await?;
            let lost_to = volume.rotate_logs().await?;
            self.state.lock().lost_to = lost_to;
        }
        if losses.copies {
            let _repairing = self.repairing.write().await;
            let former_id = self.id();
            self.replace_id(volume, "files with copies for other nodes were removed").await;
            self.state.lock().former_id = Some(former_id);
            volume.accept_losses(Losses { copies: true, ..Losses::default() }).await?;
        }
        Ok(())
    }

    async fn replace_id(&self, volume: &dyn Volume, cause: &str) {
        let old_id = self.id();
        let id = volume.replace_id().await;
        tracing::warn!(%old_id, %id, "the disk of this node gets a new id, and the old one counts as lost, because {cause}");
        {
            let state = &mut *self.state.lock();
            state.previous_id = Some(old_id);
            state.file.disk = id.clone();
            state.file.history.earlier.clear();
        }
        self.members.change(|membership, _| membership.replace_own_disk(id));
        witnesses::tell_new_id(&*self.transport, &self.members).await;
    }

    /// Writes the history file if it has changed.
    async fn store(&self, volume: &dyn Volume) -> Result<()> {
        let file = {
            let state = &mut *self.state.lock();
            // The file notes only that a log has begun, and not its exact end, which would need a write for each record.
            let ends = state.file.ends.iter_mut().zip(volume.ends());
            ends.filter(|(_, now)| now.0 > 0).for_each(|(end, _)| *end = (1, 0));
            if state.stored.as_ref() == Some(&state.file) {
                return Ok(());
            }
            state.file.clone()
        };
        volume.write_history(file.disk.clone(), checked_json::encode(MAGIC, &file)?).await?;
        self.state.lock().stored = Some(file);
        Ok(())
    }

    /// Id of the disk.
    pub fn id(&self) -> Arc<str> {
        self.members.own().disk_id()
    }

    /// Returns the disk id under which a copy that is written from now on can be confirmed. Waits for a
    /// running repair.
    pub async fn id_for_copy(&self) -> Arc<str> {
        let _repairing = self.repairing.read().await;
        self.id()
    }

    /// Returns the current reach of this disk under the id `disk`; `None` until the disk is open and its
    /// history is stored.
    pub fn reach(&self, disk: Arc<str>) -> Option<Reach> {
        let run = self.state.lock().stored.as_ref()?.history.run;
        Some(Reach { disk, run, ends: self.volume.get()?.ends() })
    }

    /// Returns the id of the disk and its history of runs; `None` until the disk is open.
    pub fn history(&self) -> Option<(Arc<str>, History)> {
        let file = &self.state.lock().file;
        self.volume.get().map(|_| (file.disk.clone(), file.history.clone()))
    }

    /// Whether rows that the write-ahead logs have lost are still unflushed. `logs` is the current state of
    /// these logs.
    pub fn lacks_rows(&self, logs: &[LogState]) -> bool {
        let state = &mut *self.state.lock();
        if !state.lost_to.is_empty()
            && logs.iter().zip(&state.lost_to).all(|(log, lost)| log.stored_to >= *lost)
        {
            state.lost_to.clear();
            state.file.lacks_rows = false;
        }
        state.file.lacks_rows
    }

    /// Id that the disk had before the current one. A clone may still have that id, without the records that this disk has
    /// confirmed.
    pub fn previous_id(&self) -> Option<Arc<str>> {
        self.state.lock().previous_id.clone()
    }

    /// Returns the id that the disk had until it lost copies, to the first caller only. The disk still has all of this node's
    /// own rows from that time.
    pub fn take_former_id(&self) -> Option<Arc<str>> {
        self.state.lock().former_id.take()
    }

    /// Returns the error that keeps rows in the logs from being flushed to blocks, if any.
    pub fn failure(&self) -> Option<String> {
        self.volume.get()?.failure()
    }
}

fn decode_history(bytes: &[u8]) -> Result<HistoryFile> {
    checked_json::decode(MAGIC, "the history of the disk", bytes)
}

/// Decodes `bytes` as a history and as each kind of message. The fuzz target calls this.
pub fn decode_untrusted(bytes: &[u8]) {
    let _ = decode_history(bytes);
    witnesses::decode_untrusted(bytes);
}

#[cfg(test)]
mod tests;
