//! Sends each request to the bucket that is in use, and holds writes back during a pause.

use super::steps::{Position, Step};
use super::{directory, target};
use crate::backend::{self, Backend, Conflicts, Router};
use crate::{Bucket, Writers};
use base::metrics::Registry;
use base::{Error, Result};
use bytes::Bytes;
use config::Config;
use futures_util::future::{BoxFuture, Either, select};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt as _, TryStreamExt as _};
use object_store::path::Path;
use object_store::{ObjectMeta, PutMode};
use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// Name of the file in the data directory that names both buckets of the last move that this server has seen end.
const NOTE_FILE: &str = "last-move";

/// The bucket that is in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Previous,
    New,
}

/// Both buckets of a move, each with a connection of its own.
#[derive(Debug)]
pub struct Route {
    pub previous: Bucket,
    pub new: Bucket,
    /// `None` until a bucket has answered. Once it is [`Side::New`], it never changes.
    side: parking_lot::Mutex<Option<Side>>,
    /// Held while the side in use is being determined.
    asking: Mutex<()>,
    /// Every write holds this lock in shared mode, and a pause holds it exclusively.
    writes: RwLock<()>,
    /// Whether this process is a server. A command does not confirm pauses, so it must not write to the previous bucket.
    is_server: AtomicBool,
    /// Path of [`NOTE_FILE`]. It shows the end of the move when the previous bucket is gone and the new one has lost its mark.
    pub(super) note: Option<PathBuf>,
}

impl Route {
    /// The route to `new`; `None` if `config` names no previous bucket, and no move from its directory has begun.
    pub fn open(new: &Backend, config: &Config, writers: Writers) -> Result<Option<Self>> {
        let Some(mut previous) = open_previous(new, config)? else { return Ok(None) };
        let mut config = config.clone();
        config.trefoil.cache_size.0 = 0;
        let mut previous_config = config.clone();
        previous_config.common.storage = config.trefoil.previous_storage.as_storage();
        previous.single_writer = new.single_writer.as_ref().map(|_| Arc::default());
        let previous = Bucket::open_backend(previous, &previous_config, &Registry::default())?;
        let new = Bucket::open_backend(new.clone(), &config, &Registry::default())?;
        new.require_check(writers);
        new.expect_move();
        let note = Some(PathBuf::from(&config.common.path_prefix).join(NOTE_FILE));
        Ok(Some(Self { note, ..Self::new(previous, new) }))
    }

    pub(super) fn new(previous: Bucket, new: Bucket) -> Self {
        let (side, asking, writes, is_server) = Default::default();
        Self { previous, new, side, asking, writes, is_server, note: None }
    }

    /// Returns a bucket whose requests go through this route. It has the address of the new bucket.
    pub fn into_bucket(self, config: &Config, registry: &Registry) -> Result<Bucket> {
        let backend = self.new.inner.backend.clone();
        let route = Arc::new(self);
        // `Route::put` gives status 409 the meaning that it has in the bucket that is in use.
        let backend = Backend { route: Some(route.clone()), conflicts: Conflicts::Exists, ..backend };
        let bucket = Bucket::open_backend(backend, config, registry)?;
        let _ = bucket.inner.route.set(route);
        Ok(bucket)
    }

    pub(super) fn become_server(&self) {
        self.is_server.store(true, Ordering::Release);
        self.new.become_writer();
    }

    pub(super) fn is_from_directory(&self) -> bool {
        self.previous.local_directory().is_some()
    }

    pub(super) fn known_side(&self) -> Option<Side> {
        *self.side.lock()
    }

    /// The side that is in use. The first call asks the buckets.
    pub(super) async fn side(&self) -> Result<Side> {
        if let Some(side) = self.known_side() {
            return Ok(side);
        }
        let _turn = self.asking.lock().await;
        loop {
            if let Some(side) = self.known_side() {
                return Ok(side);
            }
            if self.has_ended_before().await? {
                self.arrive().await?;
                continue;
            }
            let position = self.read_position().await?;
            match &position.step {
                Step::Switch { .. } => self.switch(&position.step).await?,
                // A server that starts during a pause has not confirmed it, so it ends the pause.
                Step::Pause { .. } if self.is_server.load(Ordering::Acquire) => {
                    position.append(&self.previous, &Step::Run).await?;
                }
                Step::Pause { .. } | Step::Run => self.start_on_previous().await?,
            }
        }
    }

    /// Whether this server has seen the move end, and the new bucket has not been emptied for another move since.
    async fn has_ended_before(&self) -> Result<bool> {
        if !self.has_note().await {
            return Ok(false);
        }
        if target::has_arrived(&self.new).await? {
            return Ok(true);
        }
        let is_claimed = target::read_claim(&self.new).await?.is_some();
        Ok(!is_claimed && !self.new.folders().await?.is_empty())
    }

    fn note_text(&self) -> String {
        format!("{}\n{}\n", self.previous.place(), self.new.place())
    }

    async fn has_note(&self) -> bool {
        let Some(path) = self.note.clone() else { return false };
        let found = base::task::run_blocking(move || std::fs::read_to_string(path)).await;
        found.is_ok_and(|text| text == self.note_text())
    }

    async fn write_note(&self) {
        let Some(path) = self.note.clone() else { return };
        let text = self.note_text();
        let write = move || {
            let mut file = std::fs::File::create(path)?;
            file.write_all(text.as_bytes())?;
            file.sync_data()
        };
        // A full disk must not hold up the switch.
        if let Err(error) = base::task::run_blocking(write).await {
            tracing::warn!(%error, "cannot note the end of the move in the data directory");
        }
    }

    async fn start_on_previous(&self) -> Result<()> {
        if !self.previous.folders().await?.is_empty() {
            self.side.lock().get_or_insert(Side::Previous);
            return Ok(());
        }
        // The previous bucket may have been emptied after the move, and merely responded before the new one.
        if target::has_arrived(&self.new).await? {
            return self.arrive().await;
        }
        Err(Error::invalid(format!(
            "{} is empty, so there is nothing to move; correct trefoil.previous_storage, or remove it",
            self.previous.place()
        )))
    }

    /// Reads the latest step. Either bucket can report that the move has ended, so the other one may be unavailable.
    pub(super) async fn read_position(&self) -> Result<Position> {
        // The mark in the new bucket may be that of another server's directory.
        if self.is_from_directory() {
            return Position::read(&self.previous).await;
        }
        let step = Step::Switch { claim: String::new(), to: self.new.place() };
        // The arrival marker in the new bucket counts as a switch that comes after all other steps.
        let arrival = Position { number: u64::MAX, step };
        let arrived = pin!(target::has_arrived(&self.new));
        let read = pin!(Position::read(&self.previous));
        match select(arrived, read).await {
            Either::Left((Ok(true), _)) => Ok(arrival),
            Either::Left((_, read)) => read.await,
            Either::Right((Err(error), arrived)) => {
                matches!(arrived.await, Ok(true)).then_some(arrival).ok_or(error)
            }
            Either::Right((read, _)) => read,
        }
    }

    /// Carries out a [`Step::Switch`]. Fails unless the new bucket has the arrival marker or the claim that
    /// the step names.
    pub(super) async fn switch(&self, step: &Step) -> Result<()> {
        if target::has_arrived(&self.new).await? {
            return self.arrive().await;
        }
        let own_claim = target::read_claim(&self.new).await?;
        match step {
            Step::Switch { claim, to } if own_claim.is_none_or(|own| own.id != *claim) => {
                Err(Error::invalid(format!(
                    "the data of {} has moved to {to}, and {} is not marked as that bucket; set common.storage to the one that has the \
                 data, and remove trefoil.previous_storage",
                    self.previous.place(),
                    self.new.place()
                )))
            }
            _ => self.arrive().await,
        }
    }

    /// Switches to the new bucket. The arrival marker is written first, so that no process writes to a bucket that counts as an unfinished
    /// copy.
    pub(super) async fn arrive(&self) -> Result<()> {
        if self.is_server.load(Ordering::Acquire) {
            if !target::has_arrived(&self.new).await? {
                target::mark_arrival(&self.new).await?;
            }
            // A directory has its own mark, which no bucket can lose.
            if !self.is_from_directory() && !self.has_note().await {
                self.write_note().await;
            }
        }
        *self.side.lock() = Some(Side::New);
        Ok(())
    }

    /// Waits for the writes that are under way, and holds later ones back until the guard is dropped.
    pub(super) async fn pause_writes(&self) -> RwLockWriteGuard<'_, ()> {
        self.writes.write().await
    }

    async fn bucket_in_use(&self) -> object_store::Result<&Bucket> {
        match self.side().await.map_err(|error| failure(error.to_string()))? {
            Side::Previous => Ok(&self.previous),
            Side::New => Ok(&self.new),
        }
    }

    async fn admit_write(&self) -> object_store::Result<RwLockReadGuard<'_, ()>> {
        self.bucket_in_use().await?;
        if self.known_side() == Some(Side::Previous) && !self.is_server.load(Ordering::Acquire) {
            return Err(failure("only servers may write until the move to this bucket has ended".to_owned()));
        }
        Ok(self.writes.read().await)
    }
}

impl Router for Route {
    fn name(&self) -> String {
        format!("{} (or its previous storage, {})", self.new.address(), self.previous.address())
    }

    fn resolve<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, object_store::Result<(&'a Backend, Path)>> {
        Box::pin(async move {
            let bucket = self.bucket_in_use().await?;
            Ok((&bucket.inner.backend, with_root(path, &self.new, bucket)))
        })
    }

    fn put<'a>(
        &'a self,
        path: &'a Path,
        bytes: Bytes,
        mode: PutMode,
    ) -> BoxFuture<'a, object_store::Result<()>> {
        Box::pin(async move {
            let _admission = self.admit_write().await?;
            let (backend, path) = self.resolve(path).await?;
            match backend.put(&path, bytes, mode).await {
                Err(error @ object_store::Error::AlreadyExists { .. })
                    if backend.conflicts.asks_to_repeat(&error) =>
                {
                    Err(failure(error.to_string()))
                }
                result => result,
            }
        })
    }

    fn delete<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, object_store::Result<()>> {
        Box::pin(async move {
            let _admission = self.admit_write().await?;
            let (backend, path) = self.resolve(path).await?;
            backend.delete(&path).await
        })
    }

    fn list(
        self: Arc<Self>,
        directory: Path,
        after: Option<Path>,
    ) -> BoxStream<'static, object_store::Result<ObjectMeta>> {
        let listing = async move {
            let used = self.bucket_in_use().await?.clone();
            let new = self.new.clone();
            let after = after.map(|after| with_root(&after, &new, &used));
            let objects = used.inner.backend.list(&with_root(&directory, &new, &used), after.as_ref());
            let rename = move |meta: ObjectMeta| ObjectMeta {
                location: with_root(&meta.location, &used, &new),
                ..meta
            };
            Ok::<_, object_store::Error>(objects.map_ok(rename))
        };
        stream::once(listing).try_flatten().boxed()
    }

    fn folders<'a>(&'a self, directory: &'a Path) -> BoxFuture<'a, object_store::Result<BTreeSet<Path>>> {
        Box::pin(async move {
            let used = self.bucket_in_use().await?;
            let folders = used.inner.backend.folders(&with_root(directory, &self.new, used)).await?;
            Ok(folders.iter().map(|folder| with_root(folder, used, &self.new)).collect())
        })
    }
}

/// Opens the store of `trefoil.previous_storage`, or else the directory whose move to `new` has begun.
fn open_previous(new: &Backend, config: &Config) -> Result<Option<Backend>> {
    let storage = config.trefoil.previous_storage.as_storage();
    if storage == config::storage::StorageConfig::default() {
        let path = if new.directory.is_none() { directory::moving_directory(config) } else { None };
        return path.map(|path| backend::open_directory(&path)).transpose();
    }
    let mut previous_config = config.clone();
    previous_config.common.storage = storage;
    let rename = |error: Error| {
        Error::invalid(error.to_string().replace("common.storage", "trefoil.previous_storage"))
    };
    let Some(previous) = backend::open_store(&previous_config).map_err(rename)? else {
        return Err(Error::invalid(
            "trefoil.previous_storage names no bucket; name one, or remove the section",
        ));
    };
    if new.directory.is_some() {
        return Err(Error::invalid(
            "trefoil.previous_storage is set, but common.storage names no bucket; a server moves only to an object store, so use \
             `trefoil backup` and `trefoil restore` for a directory",
        ));
    }
    Ok(Some(previous))
}

/// Replaces the prefix of the bucket `from` in `path` by that of `to`.
fn with_root(path: &Path, from: &Bucket, to: &Bucket) -> Path {
    let [old_root, new_root] = [from, to].map(|bucket| Path::parse(&bucket.inner.root).unwrap_or_default());
    match path.prefix_match(&old_root) {
        Some(rest) => new_root.parts().chain(rest).collect(),
        None => path.clone(),
    }
}

fn failure(text: String) -> object_store::Error {
    object_store::Error::Generic { store: "move", source: text.into() }
}
