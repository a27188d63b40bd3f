//! Sends each request to the bucket that is in use, and holds writes back during a pause.

use super::steps::{Position, Step};
use super::target;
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
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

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
}

impl Route {
    /// The route to `new`; `None` if `config` names no previous bucket.
    pub fn open(new: &Backend, config: &Config, writers: Writers) -> Result<Option<Self>> {
        let storage = config.trefoil.previous_storage.as_storage();
        if storage == config::storage::StorageConfig::default() {
            return Ok(None);
        }
        let mut config = config.clone();
        config.trefoil.cache_size.0 = 0;
        let mut previous_config = config.clone();
        previous_config.common.storage = storage;
        let rename = |error: Error| {
            Error::invalid(error.to_string().replace("common.storage", "trefoil.previous_storage"))
        };
        let Some(mut previous) = backend::open_store(&previous_config).map_err(rename)? else {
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
        previous.single_writer = new.single_writer.as_ref().map(|_| Arc::default());
        let previous = Bucket::open_backend(previous, &previous_config, &Registry::default())?;
        let new = Bucket::open_backend(new.clone(), &config, &Registry::default())?;
        new.require_check(writers);
        new.expect_move();
        Ok(Some(Self::new(previous, new)))
    }

    pub(super) fn new(previous: Bucket, new: Bucket) -> Self {
        let (side, asking, writes, is_server) = Default::default();
        Self { previous, new, side, asking, writes, is_server }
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

    async fn start_on_previous(&self) -> Result<()> {
        if !self.previous.folders().await?.is_empty() {
            self.side.lock().get_or_insert(Side::Previous);
            return Ok(());
        }
        // The previous bucket may have been emptied after the move, and merely responded before the new one.
        if target::has_arrived(&self.new).await? {
            *self.side.lock() = Some(Side::New);
            return Ok(());
        }
        Err(Error::invalid(format!(
            "{} is empty, so there is nothing to move; correct trefoil.previous_storage, or remove it",
            self.previous.place()
        )))
    }

    /// Reads the latest step. Either bucket can report that the move has ended, so the other one may be unavailable.
    pub(super) async fn read_position(&self) -> Result<Position> {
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
            *self.side.lock() = Some(Side::New);
            return Ok(());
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
            target::mark_arrival(&self.new).await?;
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
