//! The destination of a backup (a folder or a bucket), and selection of a state in it.

use super::documents;
use super::folder::{BLOCKS, DOCUMENTS, Folder, RECORD, STATES, StateId};
use super::lease::with_lease;
use super::record::Record;
use anyhow::{Context as _, Result, anyhow, bail};
use base::metrics::Registry;
use base::unit::ByteSize;
use base::{Clock, ErrorKind};
use bucket::Bucket;
use config::Config;
use config::storage::StorageConfig;
use model::Tenant;
use std::fmt;
use std::path::Path;

const LOCKS: &str = "locks";

/// The folder or bucket that holds a backup.
#[derive(Clone)]
pub struct Destination {
    pub(super) place: Place,
    /// See [`Destination::with_owner`].
    owner: Option<String>,
}

#[derive(Clone)]
pub(super) enum Place {
    Folder(Folder),
    Bucket(BucketStates),
}

/// The backup states in an object store. A state exists only while its record exists, so the record is written last and deleted first.
#[derive(Clone)]
pub(super) struct BucketStates {
    url: String,
    root: Bucket,
    states: Bucket,
}

/// Opens the storage of `config` for a backup. It has neither the disk cache nor the local copy, which belong to the server.
///
/// # Errors
/// A wrong configuration, and a directory whose volume is not mounted.
pub async fn open_storage(config: &Config) -> Result<Bucket> {
    let mut config = config.clone();
    config.trefoil.cache_size = ByteSize(0);
    let storage = Bucket::open(&config, &Registry::default())?;
    storage.guard_mount(&config);
    storage.check_mount().await.context("nothing was copied")?;
    Ok(storage)
}

/// Returns the backup's own configuration section if it is set, and the storage's section otherwise.
fn own_or<T: Clone + Default + PartialEq>(own: &T, of_storage: &T) -> T {
    if *own == T::default() { of_storage.clone() } else { own.clone() }
}

impl Destination {
    /// The backup in the folder `path`.
    pub fn folder(path: &Path) -> Self {
        Self { place: Place::Folder(Folder::new(path)), owner: None }
    }

    /// The backup in `root`, which is called `url` in messages.
    pub(crate) fn bucket(url: &str, root: Bucket) -> Result<Self> {
        let states = root.with_prefix(STATES)?;
        Ok(Self { place: Place::Bucket(BucketStates { url: url.to_owned(), root, states }), owner: None })
    }

    /// Whether `text` names a bucket and not a folder.
    pub fn is_url(text: &str) -> bool {
        text.contains("://")
    }

    /// The settings of the bucket at `url`.
    pub(crate) fn store_at(url: &str, config: &Config) -> Result<StorageConfig> {
        let own = &config.trefoil.backup;
        let storage = &config.common.storage;
        if [&own.s3.bucketnames, &own.azure.container_name, &own.gcs.bucket_name]
            .iter()
            .any(|name| !name.is_empty())
        {
            bail!(
                "trefoil.backup names a bucket in its section s3, azure or gcs; name it only in trefoil.backup.destination, as in \
                 s3://BUCKET/PREFIX"
            );
        }
        let s3 = own_or(&own.s3, &storage.s3);
        let azure = own_or(&own.azure, &storage.azure);
        let gcs = own_or(&own.gcs, &storage.gcs);
        // The URL may hold a secret, so the error does not repeat it.
        StorageConfig { s3, azure, gcs, ..StorageConfig::default() }.at_url(url).context(
            "the destination of a backup must be a folder, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or azure://CONTAINER/PREFIX; its \
             endpoint and credentials belong in trefoil.backup.s3, azure or gcs",
        )
    }

    /// The backup at `text`, a path or a URL. A bucket gets its endpoint and credentials from `config`. Sends no request.
    ///
    /// # Errors
    /// A wrong URL, and wrong settings of its store.
    pub fn open(text: &str, config: &Config) -> Result<Self> {
        if !Self::is_url(text) {
            return Ok(Self::folder(Path::new(text)));
        }
        let mut own = Config::default();
        (own.common.storage, own.trefoil.cache_size) = (Self::store_at(text, config)?, ByteSize(0));
        // Its requests must not count in the metrics of the storage.
        let root = Bucket::open_unchecked(&own, &Registry::default()).map_err(|error| {
            anyhow!("{text}: {}", error.to_string().replace("common.storage.", "trefoil.backup."))
        })?;
        Self::bucket(text, root)
    }

    /// Names the writer, so that after a crash it can take over its own stale lock without waiting. No two running processes may use the
    /// same `owner`.
    #[must_use]
    pub fn with_owner(self, owner: String) -> Self {
        Self { owner: Some(owner), ..self }
    }

    pub(super) fn with_clock(&self, clock: &Clock) -> Self {
        let place = match &self.place {
            Place::Folder(folder) => Place::Folder(folder.clone().with_clock(clock)),
            Place::Bucket(bucket) => {
                bucket.root.set_clock(clock.clone());
                self.place.clone()
            }
        };
        Self { place, owner: self.owner.clone() }
    }

    /// The folder with the states; `None` for a bucket.
    pub fn states_directory(&self) -> Option<std::path::PathBuf> {
        self.as_folder().map(Folder::states)
    }

    pub(super) fn as_folder(&self) -> Option<&Folder> {
        match &self.place {
            Place::Folder(folder) => Some(folder),
            Place::Bucket(_) => None,
        }
    }

    /// Checks that a backup here would not become a part of `storage`.
    pub(crate) fn check_apart_from(&self, storage: &Bucket) -> Result<()> {
        match &self.place {
            Place::Folder(folder) => {
                let own =
                    storage.local_directory().and_then(|own| own.join(storage.prefix()).canonicalize().ok());
                if own.is_some() && own == folder.path.canonicalize().ok() {
                    bail!("{self} is the storage itself; back up to another folder");
                }
            }
            Place::Bucket(BucketStates { root, .. }) => {
                if root.address() == storage.address() && root.prefix().starts_with(storage.prefix()) {
                    bail!("{self} lies within the storage; back up to another bucket");
                }
            }
        }
        Ok(())
    }

    /// Whether another process seems to write to the backup, so that a run has to wait.
    pub async fn is_busy(&self) -> bool {
        match &self.place {
            Place::Folder(folder) => folder.is_busy(),
            Place::Bucket(bucket) => bucket.states.list(LOCKS).await.is_ok_and(|locks| !locks.is_empty()),
        }
    }

    /// Runs `work` when no other process writes to the backup.
    pub(super) async fn locked<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        match &self.place {
            Place::Folder(folder) => {
                let _lock = folder.lock().await?;
                work.await
            }
            Place::Bucket(bucket) => {
                with_lease(&bucket.states.with_prefix(LOCKS)?, self.owner.as_deref(), work).await
            }
        }
    }

    /// The blocks of all states.
    pub(super) fn blocks(&self) -> Result<Bucket> {
        match &self.place {
            Place::Folder(folder) => folder.bucket(&folder.blocks()),
            Place::Bucket(bucket) => Ok(bucket.states.with_prefix(BLOCKS)?),
        }
    }

    /// The documents of the state `id`.
    pub(super) fn documents(&self, id: StateId) -> Result<Bucket> {
        match &self.place {
            Place::Folder(folder) => folder.bucket(&folder.documents(id)),
            Place::Bucket(bucket) => Ok(bucket.states.with_prefix(&format!("{id}/{DOCUMENTS}"))?),
        }
    }

    /// The states, oldest first.
    pub(super) async fn ids(&self) -> Result<Vec<StateId>> {
        match &self.place {
            Place::Folder(folder) => folder.ids(),
            Place::Bucket(bucket) => Ok(bucket.numbered_folders().await?.0),
        }
    }

    pub(super) async fn read(&self, id: StateId) -> Result<Record> {
        match &self.place {
            Place::Folder(folder) => folder.read(id).await,
            Place::Bucket(bucket) => {
                let bytes = bucket.states.get(&record_name(id)).await?;
                let what = format!("the state {id} of {self}");
                Ok(base::task::run_blocking(move || Record::decode(&what, &bytes)).await?)
            }
        }
    }

    /// The newest state that passes `test`.
    pub(super) async fn find(&self, test: impl Fn(&Record) -> bool) -> Result<Option<(StateId, Record)>> {
        for id in self.ids().await?.into_iter().rev() {
            let record = self.read(id).await?;
            if test(&record) {
                return Ok(Some((id, record)));
            }
        }
        Ok(None)
    }

    /// Returns the newest state that was backed up from a storage. If there is none, returns the newest state
    /// that was made from content already found in the folder.
    pub(super) async fn newest(&self) -> Result<Option<(StateId, Record)>> {
        match self.find(|record| !record.is_found).await? {
            Some(copy) => Ok(Some(copy)),
            None => self.find(|_| true).await,
        }
    }

    /// Returns the state that a restore uses by default: the newest that has all blocks of `tenant`, or else the newest state.
    pub(super) async fn default_state(&self, tenant: Option<&Tenant>) -> Result<Option<(StateId, Record)>> {
        match self.find(|record| !record.is_found && record.is_complete(tenant)).await? {
            Some(complete) => Ok(Some(complete)),
            None => self.newest().await,
        }
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.place {
            Place::Folder(folder) => write!(f, "{}", folder.path.display()),
            Place::Bucket(bucket) => f.write_str(&bucket.url),
        }
    }
}

fn record_name(id: StateId) -> String {
    format!("{id}/{RECORD}")
}

impl BucketStates {
    /// Returns the ids of the states, and the ids of folders that an interrupted backup or prune left without a record. Both are in
    /// ascending order.
    async fn numbered_folders(&self) -> Result<(Vec<StateId>, Vec<StateId>)> {
        let mut ids: Vec<StateId> =
            self.states.folders().await?.iter().filter_map(|name| name.parse().ok()).collect();
        ids.sort_unstable();
        let mut states = Vec::new();
        let mut remains = Vec::new();
        for id in ids {
            match self.states.size(&record_name(id)).await {
                Ok(_) => states.push(id),
                Err(error) if error.kind() == ErrorKind::Missing => remains.push(id),
                Err(error) => return Err(error.into()),
            }
        }
        Ok((states, remains))
    }

    /// Deletes the folders without a record, and returns the number of the next state. The caller holds the lock.
    pub async fn clean(&self) -> Result<StateId> {
        let (states, remains) = self.numbered_folders().await?;
        // Folders without a record count too, because a dead process may still have an upload to the last of
        // them in flight.
        let next = states.iter().chain(&remains).max().map_or(1, |last| last.saturating_add(1));
        for id in remains {
            self.remove(id).await?;
        }
        Ok(next)
    }

    /// Commits the state `id` by writing its record. Its blocks and documents must already be stored.
    pub async fn add(&self, id: StateId, record: Vec<u8>) -> Result<()> {
        if !self.states.create(&record_name(id), record.into()).await? {
            bail!("another process has added the state {id} to {}; repeat the backup", self.url);
        }
        Ok(())
    }

    pub async fn remove(&self, id: StateId) -> Result<()> {
        self.states.delete(&record_name(id)).await?;
        let objects = self.states.list(&id.to_string()).await?;
        documents::remove(&self.states, objects.into_iter().map(|object| object.name).collect()).await
    }
}
