//! The places in the folder of a backup, its locks, and the choice of a state.

use super::files::unless_absent;
use super::record::Record;
use anyhow::{Context as _, Result};
use base::Clock;
use bucket::Bucket;
use model::{Signal, Tenant};
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;
use store::block::BlockMeta;

const STATES: &str = "@states";
const LOCK: &str = "lock";
pub const RECORD: &str = "record";
pub const DOCUMENTS: &str = "documents";

/// Time between two attempts to get the lock of the folder.
const LOCK_PAUSE: Duration = Duration::from_millis(100);

/// Number of a state. The first is 1, and no number is used twice.
pub type StateId = u64;

/// The folder of a backup.
#[derive(Clone)]
pub struct Folder {
    pub path: PathBuf,
    /// The clock of the storage, for a run that writes.
    clock: Option<Clock>,
}

/// Whether `folder` is a backup with states.
pub fn has_states(folder: &Path) -> bool {
    states_directory(folder).is_dir()
}

/// The part of the backup in `folder` that servers do not read.
pub fn states_directory(folder: &Path) -> PathBuf {
    folder.join(STATES)
}

/// Whether another process is writing to the backup in `folder`, so that a run has to wait.
pub fn is_busy(folder: &Path) -> bool {
    let lock = File::open(folder.join(STATES).join(LOCK));
    lock.is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

impl Folder {
    pub fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), clock: None }
    }

    pub fn with_clock(self, clock: &Clock) -> Self {
        Self { clock: Some(clock.clone()), ..self }
    }

    /// The folder of the blocks of all states.
    pub fn blocks(&self) -> PathBuf {
        self.path.join(STATES).join("blocks")
    }

    pub fn state(&self, id: StateId) -> PathBuf {
        self.path.join(STATES).join(id.to_string())
    }

    pub fn documents(&self, id: StateId) -> PathBuf {
        self.state(id).join(DOCUMENTS)
    }

    /// The folder of a state that is being made or removed. Renaming it adds or removes the state as a whole.
    pub fn unfinished(&self) -> PathBuf {
        self.path.join(STATES).join("unfinished")
    }

    /// Opens `path` as a bucket, and creates it if necessary.
    pub fn bucket(&self, path: &Path) -> Result<Bucket> {
        let bucket = store::folder_bucket(path)?;
        if let Some(clock) = &self.clock {
            bucket.set_clock(clock.clone());
        }
        Ok(bucket)
    }

    /// Waits until no other run writes to the folder. The lock ends with the file, or with the process.
    pub async fn lock(&self) -> Result<File> {
        let path = self.path.join(STATES).join(LOCK);
        let failure = || format!("cannot lock {}", path.display());
        base::file::create_directory(&self.path.join(STATES)).with_context(failure)?;
        let file = File::options().create(true).append(true).open(&path).with_context(failure)?;
        loop {
            match file.try_lock() {
                Ok(()) => return Ok(file),
                Err(TryLockError::WouldBlock) => tokio::time::sleep(LOCK_PAUSE).await,
                Err(TryLockError::Error(error)) => return Err(error).with_context(failure),
            }
        }
    }

    /// Keeps a state from being pruned while the result exists. The caller must read the record afterwards, which shows that it has not
    /// been pruned before. `None` if the file system has no locks, in which case nothing can be pruned either.
    pub fn hold(&self, id: StateId) -> Option<File> {
        File::open(self.state(id).join(RECORD)).ok().filter(|file| file.try_lock_shared().is_ok())
    }

    /// The states, oldest first.
    pub fn ids(&self) -> Result<Vec<StateId>> {
        let (path, mut ids) = (self.path.join(STATES), Vec::new());
        let failure = || format!("cannot list {}", path.display());
        for entry in unless_absent(fs::read_dir(&path)).with_context(failure)?.into_iter().flatten() {
            let name = entry.with_context(failure)?.file_name();
            ids.extend(name.to_str().and_then(|name| name.parse::<StateId>().ok()));
        }
        ids.sort_unstable();
        Ok(ids)
    }

    pub async fn read(&self, id: StateId) -> Result<Record> {
        let state = self.state(id);
        task::run_blocking(move || {
            let path = state.join(RECORD);
            let bytes = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
            Ok(Record::decode(&format!("the state {}", state.display()), &bytes)?)
        })
        .await
    }

    /// The newest state that passes `test`.
    async fn find(&self, test: impl Fn(&Record) -> bool) -> Result<Option<(StateId, Record)>> {
        for id in self.ids()?.into_iter().rev() {
            let record = self.read(id).await?;
            if test(&record) {
                return Ok(Some((id, record)));
            }
        }
        Ok(None)
    }

    /// Returns the newest state that is a copy of a storage or, without one, the newest state that was made from content found in
    /// the folder.
    pub async fn newest(&self) -> Result<Option<(StateId, Record)>> {
        match self.find(|record| !record.is_found).await? {
            Some(copy) => Ok(Some(copy)),
            None => self.find(|_| true).await,
        }
    }

    /// The state that a restore takes unless it is told another: the newest that has all blocks of `tenant`, if any has.
    pub async fn default_state(&self, tenant: Option<&Tenant>) -> Result<Option<(StateId, Record)>> {
        match self.find(|record| !record.is_found && record.is_complete(tenant)).await? {
            Some(complete) => Ok(Some(complete)),
            None => self.newest().await,
        }
    }

    /// The blocks that the catalogues in the folder itself list.
    pub async fn listed_blocks(&self) -> Result<Vec<BlockMeta>> {
        let (bucket, mut blocks) = (self.bucket(&self.path)?, Vec::new());
        for signal in Signal::ALL {
            blocks.extend(store::read_block_list(&bucket, signal).await?);
        }
        Ok(blocks)
    }
}
