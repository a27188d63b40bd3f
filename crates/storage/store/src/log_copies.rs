//! Copies of records from the write-ahead logs of other nodes (`docs/internals/design/cluster.md`).
//!
//! ```text
//! add ─▶ log of copies (synced) ─▶ index: what must be kept until when
//! query for a log without writer ─▶ its copies are read into heads, which later copies join
//! catalogue covers a segment ─▶ it is removed
//! ```
//!
//! A node that gets no copies has neither directory nor thread for them.

mod index;

use crate::catalogue::{Catalogue, State};
use crate::head::{Head, HeadBudget};
use crate::writer_name;
use base::file::replace_file;
use base::{Error, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use index::Index;
use model::{Batch, BoxFuture, LogCopy, LogName, Tenant};
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::{OnceCell, RwLock};
use tokio::time::Instant;
use wal::{Options, Position, Replay, Wal};

/// Time without a query after which the heads of a log are dropped.
const UNUSED_AFTER: Duration = Duration::from_secs(120);

/// Damaged copies are kept in a directory with this extension beside the log's directory.
const DAMAGED_EXTENSION: &str = "damaged";

/// Log of copies of one store. It is opened when the first copy arrives, or at the start if there are copies.
pub struct CopyLog {
    dir: PathBuf,
    options: Options,
    opened: OnceCell<OpenCopyLog>,
}

/// Open log of copies.
pub struct OpenCopyLog {
    /// Name of this log. It changes when copies are lost, which tells their owners about the loss.
    pub name: Arc<str>,
    /// Whether copies were lost since the last start.
    pub has_damage: bool,
    /// Directory for damaged copies.
    pub damaged_dir: PathBuf,
    wal: Wal,
    index: Mutex<Index>,
    /// Held in shared mode from before a copy is written until the copy is in the index. Segments are removed
    /// only while nobody holds it.
    gate: RwLock<()>,
    /// Heads for the logs that queries have asked for.
    loaded: Mutex<HashMap<LogName, Arc<LoadedLog>>>,
    /// Held while copies are read into heads.
    loading: tokio::sync::Mutex<()>,
    /// First segment without copies that are to be erased.
    erase_before: AtomicU64,
    /// Memory for these heads. It is separate from the budget for the node's own rows, so that another node's
    /// failure never stops this node from ingesting.
    pub budget: HeadBudget,
}

/// Rows of one log of another node.
struct LoadedLog {
    heads: Mutex<HashMap<Tenant, Arc<Head>>>,
    used_at: Mutex<Instant>,
}

impl CopyLog {
    /// Creates the log of copies in `dir`. Opens it if the directory exists.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be used.
    pub async fn open(dir: PathBuf, options: Options) -> Result<Self> {
        let has_copies = dir.is_dir();
        let log = Self { dir, options, opened: OnceCell::new() };
        if has_copies {
            log.get_or_open().await?;
        }
        Ok(log)
    }

    /// Opens the log if it is not open.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be used.
    pub async fn get_or_open(&self) -> Result<&OpenCopyLog> {
        let open = || async {
            let dir = self.dir.clone();
            let options = self.options.clone();
            let opened =
                base::task::spawn_blocking_job("copies_read", move || OpenCopyLog::open(&dir, options)).await;
            opened.map_err(|e| Error::bug("opening the log of copies panicked").with_source(e))?
        };
        self.opened.get_or_try_init(open).await
    }

    /// The open log, or `None` if there never was a copy.
    pub fn get(&self) -> Option<&OpenCopyLog> {
        self.opened.get()
    }

    /// Names of the logs with copies whose rows may be in no block.
    pub fn names(&self) -> Vec<Arc<str>> {
        self.get().map(|log| log.index.lock().names()).unwrap_or_default()
    }

    /// Rejects new copies and waits until the directory can be opened again.
    pub async fn close(&self) {
        if let Some(log) = self.get() {
            log.wal.close().await;
        }
    }
}

impl OpenCopyLog {
    fn open(dir: &std::path::Path, options: Options) -> Result<Self> {
        let (wal, mut replay) = Wal::open(dir, options)?;
        let mut name = writer_name::load_or_create(dir, wal.usage().segments == 0)?;
        let index = Index::read(&mut replay)?;
        let has_damage = replay.damage().places > 0;
        if has_damage {
            name = writer_name::replace(dir);
        }
        let (loaded, loading) = Default::default();
        let index = Mutex::new(index);
        let gate = RwLock::default();
        let budget = HeadBudget::new(u64::MAX);
        let erase_before = AtomicU64::new(0);
        Ok(Self {
            name: name.into(),
            has_damage,
            damaged_dir: dir.with_extension(DAMAGED_EXTENSION),
            wal,
            index,
            gate,
            loaded,
            loading,
            erase_before,
            budget,
        })
    }

    /// The log that holds the copies.
    pub fn wal(&self) -> &Wal {
        &self.wal
    }

    /// Continues with the segment files that still exist, and forgets the copies that were in the missing
    /// ones.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub async fn accept_losses(&self) -> Result<()> {
        let _gate = self.gate.write().await;
        if self.wal.accept_losses().await? {
            let mut replay = self.read().await?;
            let read = base::task::spawn_blocking_job("copies_read", move || Index::read(&mut replay)).await;
            *self.index.lock() = read.map_err(|e| Error::bug("reading copies panicked").with_source(e))??;
        }
        Ok(())
    }

    /// Writes a copy and syncs it.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when it is not on the disk.
    pub async fn add(&self, bytes: Bytes) -> Result<()> {
        let copy = LogCopy::decode(bytes.clone())?;
        let (_, tenant) = copy.owner()?;
        let gate = self.gate.read().await;
        let position = self.wal.append(bytes).await?;
        self.index.lock().add(position.segment, &copy, tenant);
        drop(gate);
        let loaded = self.loaded.lock().get(&copy.log).cloned();
        if let Some(loaded) = loaded {
            loaded.insert(&self.budget, &Batch::decode(copy.batch)?);
        }
        Ok(())
    }

    /// All copies that were added before the call, oldest first. Later ones may be among them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk cannot be read.
    pub async fn read(&self) -> Result<Replay> {
        self.wal.read_again().await
    }

    /// Heads with the rows of `tenant` from copies of `logs`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk cannot be read.
    pub fn heads<'a>(
        &'a self,
        catalogue: &'a Catalogue,
        tenant: &'a Tenant,
        logs: &'a [LogName],
    ) -> BoxFuture<'a, Result<Vec<Arc<Head>>>> {
        Box::pin(async move {
            let _loading = self.loading.lock().await;
            let is_missing = |log: &&LogName| !self.loaded.lock().contains_key(*log);
            let missing: Vec<LogName> = logs.iter().filter(is_missing).copied().collect();
            if !missing.is_empty()
                && let Err(error) = self.load(catalogue, &missing).await
            {
                missing.iter().for_each(|log| drop(self.loaded.lock().remove(log)));
                return Err(error);
            }
            let loaded = self.loaded.lock();
            let heads = logs.iter().filter_map(|log| {
                let log = loaded.get(log)?;
                *log.used_at.lock() = Instant::now();
                log.heads.lock().get(tenant).cloned()
            });
            Ok(heads.collect())
        })
    }

    async fn load(&self, catalogue: &Catalogue, logs: &[LogName]) -> Result<()> {
        // The logs are registered in `loaded` before the copies are read, so that a copy which arrives too late for this read
        // is inserted on arrival.
        let new: HashMap<LogName, Arc<LoadedLog>> = logs.iter().map(|log| (*log, Arc::default())).collect();
        self.loaded.lock().extend(new.iter().map(|(log, loaded)| (*log, loaded.clone())));
        let replay = self.read().await?;
        let state = catalogue.state();
        let budget = self.budget.clone();
        let read = move || -> Result<()> {
            for record in replay {
                let Ok(copy) = LogCopy::decode(record?.payload) else { continue };
                if let Some(loaded) = new.get(&copy.log)
                    && is_stored(&state, &copy).is_ok_and(|is_stored| !is_stored)
                {
                    match Batch::decode(copy.batch) {
                        Ok(batch) => loaded.insert(&budget, &batch),
                        // A damaged copy is skipped, because other nodes have copies of the same record.
                        Err(error) => tracing::error!(log = %copy.log, %error, "left out a damaged copy"),
                    }
                }
            }
            Ok(())
        };
        let read = base::task::spawn_blocking_job("copies_read", read).await;
        read.map_err(|e| Error::bug("reading copies panicked").with_source(e))?
    }

    /// Drops heads that no query needs, and segments whose rows are all in blocks of `state`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. The next call removes the remaining segments.
    pub fn clean<'a>(&'a self, state: &'a State) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.loaded.lock().retain(|_, log| log.used_at.lock().elapsed() < UNUSED_AFTER);
            let taken = self.index.lock().forget_stored(state);
            for log in taken {
                self.count_again(log, state).await?;
            }
            let gate = self.gate.write().await;
            let first = self.index.lock().first_segment();
            let keep_from = match first {
                Some(segment) => Position { segment, sequence: 0 },
                None => self.wal.rotate().await?,
            };
            drop(gate);
            self.wal.truncate_before(keep_from).await.map(drop)
        })
    }

    /// Starts a new segment, so that later copies share no file with earlier ones.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk fails.
    pub async fn start_new_file(&self) -> Result<()> {
        let position = self.wal.rotate().await?;
        self.erase_before.store(position.segment, Ordering::Relaxed);
        Ok(())
    }

    /// Removes all files with copies that were added before [`OpenCopyLog::start_new_file`]. The rows of
    /// these copies must be in blocks of `state`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when some are not, or when the disk fails.
    pub fn erase_stored<'a>(&'a self, state: &'a State) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.clean(state).await?;
            let needed = self.index.lock().first_segment();
            if needed.is_some_and(|segment| segment < self.erase_before.load(Ordering::Relaxed)) {
                return Err(Error::unavailable(
                    "data of an ingester that does not answer is not flushed yet",
                ));
            }
            Ok(())
        })
    }

    /// Rereads the copies of `log` to find those that are still needed, after other nodes have taken over
    /// some of its records. Damaged copies do not count as needed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the disk cannot be read.
    pub fn count_again<'a>(&'a self, log: LogName, state: &'a State) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let replay = self.read().await?;
            let state = state.clone();
            let count = move || -> Result<(Index, u64)> {
                let mut needed = Index::default();
                let mut last = 0;
                for record in replay {
                    let record = record?;
                    last = last.max(record.position.segment);
                    let Ok(copy) = LogCopy::decode(record.payload) else { continue };
                    let is_needed = || is_stored(&state, &copy).is_ok_and(|is_stored| !is_stored);
                    if copy.log == log && is_needed() && Batch::decode(copy.batch.clone()).is_ok() {
                        needed.add(record.position.segment, &copy, copy.owner()?.1);
                    }
                }
                Ok((needed, last))
            };
            let counted = base::task::spawn_blocking_job("copies_read", count).await;
            let (needed, last) =
                counted.map_err(|e| Error::bug("reading copies panicked").with_source(e))??;
            self.index.lock().replace(log, needed, last);
            Ok(())
        })
    }
}

/// Writes a damaged copy to a file in `dir`, because the log is removed when its other rows are in blocks.
/// Does blocking disk I/O.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`] when the disk is full or fails.
pub fn keep_aside(copy: &LogCopy, damage: &Error, dir: &Path) -> Result<()> {
    let file = dir.join(format!("{}-{}-{}", copy.log, copy.segment, copy.sequence));
    base::file::create_directory(dir)
        .map_err(|error| Error::unavailable(format!("cannot create {}", dir.display())).with_source(error))?;
    replace_file(&file, &copy.encode())?;
    tracing::error!(
        tenant = %copy.owner()?.1, error = %damage, file = %file.display(),
        "a copy of another ingester's data is damaged and was kept aside; unless another node has this data, \
         it is missing"
    );
    Ok(())
}

/// Whether the rows of `copy` are in blocks.
pub fn is_stored(state: &State, copy: &LogCopy) -> Result<bool> {
    let position = Position { segment: copy.segment, sequence: copy.sequence };
    Ok(state.is_stored(&copy.log.to_string(), &copy.owner()?.1, position))
}

impl Default for LoadedLog {
    fn default() -> Self {
        Self { heads: Mutex::default(), used_at: Mutex::new(Instant::now()) }
    }
}

impl LoadedLog {
    fn insert(&self, budget: &HeadBudget, batch: &Batch) {
        let new = || Arc::new(Head::new(budget.clone()));
        let head = self.heads.lock().entry(batch.tenant().clone()).or_insert_with(new).clone();
        // The position is not used: these heads are never flushed.
        head.insert(batch, Position { segment: 0, sequence: 0 });
        head.note_arrival(batch, batch.received_ns());
    }
}

#[cfg(test)]
mod tests;
