//! Storage of immutable objects in a local directory, S3, Azure Blob Storage, Google Cloud Storage or memory,
//! with the same operations for all of them.
//!
//! ```text
//! put                      stores an object whose name is derived from its content
//! create                   compare-and-swap: of many writers exactly one succeeds
//! get, get_ranges, list, delete
//! ```
//!
//! Every request has a timeout and a bounded number of retries. A backend that hangs becomes
//! [`ErrorKind::Unavailable`], with backend, operation and object in the message. Ranges of remote objects are
//! joined, fetched in parallel and kept in a cache on the local disk.
//!
//! No put is sent before the store has passed its check: see [`Bucket::check`].
//!
//! Only operations that all backends support are used: no reads from the end of an object (Azure), no
//! conditional replacement (local directory), no conditional copy (S3). An object is uploaded in one request.

mod access;
mod admission;
mod availability;
mod backend;
mod changes;
mod check;
mod create_only;
mod disk_cache;
mod fault_injection;
mod fetch;
mod folder_outage;
pub mod formats;
mod hard_links;
mod local_copy;
mod local_file;
mod lost_blocks;
mod metrics;
mod mount_guard;
mod moving;
mod outage;
mod own_time;
mod peer_caches;
pub mod ranges;
mod read_only;
mod repairs;
mod request;
mod temporary_files;
mod trial;
mod write_failures;
mod wrong_setting;

pub use access::Access;
pub use changes::{ChangeCounters, ChangeCounts, ChangeCursor, ChangeMark, Coverage, OtherServers};
pub use check::{Verdict, Writers};
pub use disk_cache::{Rounding, page};
pub use fault_injection::Connection;
pub use formats::StoredFormat;
pub use lost_blocks::LostBlocks;
pub use metrics::RepairKind;
pub use moving::{
    BlockLister, Move, Participants, Process, current_directory, earlier_directory, prepare_move,
};
pub use peer_caches::PeerCaches;
pub use read_only::ReadOnlyBucket;
pub use repairs::Repairs;
pub use trial::Trial;
pub use write_failures::{WriteFailure, copy_error, is_full_bucket};

use backend::Backend;
use base::metrics::Registry;
use base::{Clock, Error, ErrorKind, OpaqueArc, Result};
use bytes::Bytes;
use changes::Changes;
use config::Config;
use config::storage::FaultInjectionConfig;
use disk_cache::DiskCache;
use fetch::fetch_ranges;
use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use metrics::{BucketMetrics, Operation};
use object_store::path::Path;
use object_store::{GetOptions, ObjectMeta, PutMode, collect_bytes};
use peer_caches::Sources;
use repairs::RepairLog;
use request::{ATTEMPT_TIMEOUT, Progress, RETRIES_MAX, Request, RequestExecutor};
use std::any::Any;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Storage of objects, or the part of it below a prefix. Clones share one connection.
#[derive(Clone, Debug)]
pub struct Bucket {
    inner: OpaqueArc<Inner>,
    /// Prefix of every name: empty, or ends with `/`.
    prefix: Arc<str>,
}

#[derive(Debug)]
struct Inner {
    backend: Backend,
    /// The configured prefix of all objects, without a `/` at its ends.
    root: String,
    requests: RequestExecutor,
    cache: Option<DiskCache>,
    changes: Changes,
    check: check::StoreCheck,
    format_gate: formats::FormatGate,
    folder_probes: folder_outage::FolderProbes,
    local_copy: OnceLock<Bucket>,
    /// Set during a move from another bucket.
    route: OnceLock<Arc<moving::Route>>,
    repairs: RepairLog,
    /// Lost blocks by the name of their signal.
    lost_blocks: parking_lot::Mutex<BTreeMap<String, LostBlocks>>,
    write_failures: write_failures::WriteFailures,
    peer_caches: OnceLock<Arc<dyn PeerCaches>>,
    attachment: OnceLock<Box<dyn Any + Send + Sync>>,
    clock: OnceLock<Clock>,
}

impl Inner {
    fn new(backend: Backend, requests: RequestExecutor) -> Self {
        let (cache, changes, local_copy, repairs, write_failures, peer_caches, attachment, clock) =
            Default::default();
        Self {
            backend,
            root: String::new(),
            requests,
            cache,
            changes,
            check: check::StoreCheck::default(),
            format_gate: formats::FormatGate::default(),
            folder_probes: folder_outage::FolderProbes::default(),
            local_copy,
            route: OnceLock::new(),
            repairs,
            lost_blocks: parking_lot::Mutex::default(),
            write_failures,
            peer_caches,
            attachment,
            clock,
        }
    }
}

/// Entry of a listing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Object {
    /// Name without the prefix of the bucket.
    pub name: String,
    /// Size in bytes.
    pub bytes: u64,
}

impl Bucket {
    /// Opens the storage that `config` names. Sends no request, so wrong credentials show with the first
    /// operation. All operations need a tokio runtime.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] for a wrong configuration, [`ErrorKind::Unavailable`] when a local directory
    /// cannot be created.
    pub fn open(config: &Config, registry: &Registry) -> Result<Self> {
        let writers = Writers::of(config)?;
        let mut backend = backend::open(config)?;
        backend.single_writer = (writers == Writers::SingleWriter).then(Arc::default);
        let bucket = match moving::Route::open(&backend, config, writers)? {
            Some(route) => route.into_bucket(config, registry)?,
            None => Self::open_backend(backend, config, registry)?,
        };
        bucket.require_check(writers);
        Ok(bucket)
    }

    /// Like [`Bucket::open`], for objects that may be overwritten without harm. The store is not checked.
    ///
    /// # Errors
    /// Errors of [`Bucket::open`].
    pub fn open_unchecked(config: &Config, registry: &Registry) -> Result<Self> {
        Self::open_backend(backend::open(config)?, config, registry)
    }

    /// Opens `backend` with the disk cache, faults and prefix of `config`.
    fn open_backend(backend: Backend, config: &Config, registry: &Registry) -> Result<Self> {
        let metrics = BucketMetrics::new(registry);
        let cache_bytes = config.trefoil.cache_size.0;
        let is_cached = backend.directory.is_none() && cache_bytes > 0;
        let open_cache =
            || DiskCache::open(&config.cache_directory(), cache_bytes, &backend.address, metrics.clone());
        let cache = is_cached.then(open_cache).transpose()?;
        let faults = &config.trefoil.bucket_faults;
        let requests = RequestExecutor::new(&backend, RETRIES_MAX, faults, metrics);
        let root = config.common.storage.object_store.storage_prefix.trim_matches('/');
        let changes = Changes::new(root);
        let bucket =
            Self::new(Inner { root: root.to_owned(), cache, changes, ..Inner::new(backend, requests) });
        match root {
            "" => Ok(bucket),
            prefix => bucket.with_prefix(prefix),
        }
    }

    /// Sets the clock of this bucket and its clones. Only the first call has an effect.
    pub fn set_clock(&self, clock: Clock) {
        let _ = self.inner.clock.set(clock);
    }

    /// The clock of the server that opened this bucket. A bucket opened by a command uses the system clock.
    pub fn clock(&self) -> &Clock {
        self.inner.clock.get().unwrap_or(&Clock::System)
    }

    /// Returns the state that the document layer attaches to this connection, creating it on the first call. All handles of a connection
    /// share the state, because it holds their locks. Returns `None` if an earlier call requested a different type.
    pub fn attachment<T: Any + Send + Sync + Default>(&self) -> Option<&T> {
        self.inner.attachment.get_or_init(|| Box::new(T::default())).downcast_ref()
    }

    /// An empty bucket in memory, for tests.
    pub fn memory() -> Self {
        Self::faulty_memory(&FaultInjectionConfig::default(), RETRIES_MAX)
    }

    /// An empty bucket in memory with injected faults and up to `retries_max` retries of each request, for
    /// tests.
    pub fn faulty_memory(faults: &FaultInjectionConfig, retries_max: u32) -> Self {
        let backend = backend::memory();
        let metrics = BucketMetrics::new(&Registry::default());
        let requests = RequestExecutor::new(&backend, retries_max, faults, metrics);
        Self::new(Inner::new(backend, requests))
    }

    /// Opens the same objects as a separate process would, without a cache or a local copy. For tests.
    #[must_use]
    pub fn reconnect(&self) -> Self {
        self.reconnect_with(&FaultInjectionConfig::default())
    }

    /// Like [`Bucket::reconnect`], with injected faults.
    #[must_use]
    pub fn reconnect_with(&self, faults: &FaultInjectionConfig) -> Self {
        Self { inner: OpaqueArc::new(self.reconnected(faults)), prefix: self.prefix.clone() }
    }

    fn reconnected(&self, faults: &FaultInjectionConfig) -> Inner {
        let backend = self.inner.backend.clone();
        let metrics = BucketMetrics::new(&Registry::default());
        let requests = RequestExecutor::new(&backend, RETRIES_MAX, faults, metrics);
        Inner::new(backend, requests)
    }

    /// Breaks or repairs the connection of this bucket and its clones, for tests.
    pub fn set_connection(&self, connection: Connection) {
        self.inner.requests.faults.set_connection(connection);
    }

    fn new(inner: Inner) -> Self {
        Self { inner: OpaqueArc::new(inner), prefix: Arc::from("") }
    }

    /// The part of this bucket whose names begin with `prefix` and a `/`.
    ///
    /// # Errors
    /// [`ErrorKind::Invalid`] when `prefix` cannot be part of a name.
    pub fn with_prefix(&self, prefix: &str) -> Result<Self> {
        let path = self.path(prefix)?;
        Ok(Self { inner: self.inner.clone(), prefix: Arc::from(format!("{path}/")) })
    }

    /// Name of the backend in messages, such as `s3 bucket logs`.
    pub fn address(&self) -> &str {
        &self.inner.backend.address
    }

    /// Prefix of every name: empty, or ends with `/`.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Directory of the objects; `None` for an object store.
    pub fn local_directory(&self) -> Option<&std::path::Path> {
        self.inner.backend.directory.as_deref()
    }

    /// Stores an object whose name is derived from its content. It is durable when this returns. Storing it
    /// again has no effect.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; [`ErrorKind::Corrupt`] when there is an object of this name with another
    /// size.
    pub fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let size = bytes.len() as u64;
            let attempts = AtomicU64::new(0);
            match self.put_new_counting(name, bytes, &attempts).await {
                Ok(()) => return Ok(()),
                Err(e) if e.kind() == ErrorKind::Conflict => {}
                Err(e) => {
                    let look = Box::pin(async { Ok((self.size(name).await? == size).then_some(())) });
                    return self.look_after_failure(e, &attempts, look).await;
                }
            }
            let existing = self.size(name).await.map_err(|error| match error.kind() {
                ErrorKind::Missing => {
                    Error::unavailable(format!("{}: {name} was deleted while it was put", self.address()))
                }
                _ => error,
            })?;
            if existing != size {
                let address = self.address();
                return Err(Error::corrupt(format!(
                    "{address}: {name} exists with {existing} bytes, but its content has {size}"
                )));
            }
            Ok(())
        })
    }

    /// Creates an object unless one of this name exists. Returns `true` to exactly one of all callers.
    ///
    /// The bytes must differ between callers: a caller that finds its own bytes counts as the winner, because
    /// the response to its first attempt may have been lost. For the same reason it can retry after any error.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; the object may have been created or not.
    pub fn create<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let attempts = AtomicU64::new(0);
            match self.put_new_counting(name, bytes.clone(), &attempts).await {
                Ok(()) => return Ok(true),
                Err(e) if e.kind() == ErrorKind::Conflict => {}
                Err(e) => {
                    return self
                        .look_after_failure(e, &attempts, Box::pin(self.has_content(name, &bytes)))
                        .await;
                }
            }
            self.has_content(name, &bytes).await?.ok_or_else(|| {
                Error::unavailable(format!("{}: another writer creates and deletes {name}", self.address()))
            })
        })
    }

    /// Returns what `look` finds of the object whose create has failed with `error`, or else that error. The answer to a create can be
    /// lost, and a gateway turns a refusal that comes before the end of the body into status 502, each time.
    async fn look_after_failure<T>(
        &self,
        error: Error,
        attempts: &AtomicU64,
        look: BoxFuture<'_, Result<Option<T>>>,
    ) -> Result<T> {
        let was_sent = error.kind() == ErrorKind::Unavailable && attempts.load(Ordering::Relaxed) > 0;
        // After a failed sync, a file exists without being durable.
        let can_tell = self.outage().is_none() && self.local_directory().is_none();
        if was_sent
            && can_tell
            && let Ok(Ok(Some(found))) = tokio::time::timeout(LOOK_TIMEOUT, look).await
        {
            self.inner.requests.availability.note_result(Access::Write, false);
            return Ok(found);
        }
        Err(error)
    }

    /// Creates an object with a single request and its retries.
    ///
    /// # Errors
    /// [`ErrorKind::Conflict`] if the name is taken, [`ErrorKind::Unavailable`].
    pub fn put_new<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.put_new_counting(name, bytes, &AtomicU64::new(0)).await })
    }

    /// Like [`Bucket::put_new`], but also adds the number of requests sent to `attempts`.
    fn put_new_counting<'a>(
        &'a self,
        name: &'a str,
        bytes: Bytes,
        attempts: &'a AtomicU64,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.check_formats_of(name, &bytes)?;
            let path = self.path(name)?;
            self.admit_put().await?;
            self.send_put_counting(&path, bytes, PutMode::Create, attempts).await
        })
    }

    /// Sends a put without waiting for the check of the store.
    async fn send_put(&self, name: &str, bytes: Bytes, mode: PutMode) -> Result<()> {
        self.send_put_counting(&self.path(name)?, bytes, mode, &AtomicU64::new(0)).await
    }

    fn send_put_counting<'a>(
        &'a self,
        path: &'a Path,
        bytes: Bytes,
        mode: PutMode,
        attempts: &'a AtomicU64,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let put = || {
                attempts.fetch_add(1, Ordering::Relaxed);
                self.inner.backend.put(path, bytes.clone(), mode.clone())
            };
            let size = bytes.len() as u64;
            self.inner.requests.execute(Request::new(Operation::Upload, path.as_ref(), size), put).await?;
            self.inner.requests.count_bytes(Operation::Upload, size);
            Ok(())
        })
    }

    /// Reads a whole object into memory, without the cache.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], [`ErrorKind::Unavailable`].
    pub fn get<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let path = self.path(name)?;
            self.receive(Operation::Get, &path, GetOptions::default()).await
        })
    }

    /// Reads the object at `path`, or the part of it that `options` select.
    async fn receive(&self, operation: Operation, path: &Path, options: GetOptions) -> Result<Bytes> {
        let progress = Progress::default();
        let get = || async {
            let response = self.inner.backend.get(path, options.clone()).await?;
            let length = response.range.end - response.range.start;
            let note_part = || {
                progress.note();
                self.inner.requests.availability.note_answer();
            };
            note_part();
            collect_bytes(response.into_stream().inspect_ok(|_| note_part()), Some(length)).await
        };
        let request = Request::new(operation, path.as_ref(), 0);
        let bytes = self.inner.requests.execute_with_progress(request, &progress, get).await?;
        self.inner.requests.count_bytes(operation, bytes.len() as u64);
        Ok(bytes)
    }

    /// Reads one range of an object, like [`Bucket::get_ranges`].
    ///
    /// # Errors
    /// Errors of [`Bucket::get_ranges`].
    pub fn get_range<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        range: Range<u64>,
    ) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let mut bytes = self.get_ranges(name, object_bytes, std::slice::from_ref(&range)).await?;
            bytes.pop().ok_or_else(|| Error::bug("a request for one range returned none"))
        })
    }

    /// Reads `ranges` of the object `name`, whose size is `object_bytes`, and returns them in the same order. No returned buffer keeps a
    /// much larger allocation alive. A deleted object may still be served from the cache.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], [`ErrorKind::Unavailable`]; [`ErrorKind::Corrupt`] when the object has another
    /// size; [`ErrorKind::Bug`] when a range lies outside of the object.
    pub fn get_ranges<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        ranges: &'a [Range<u64>],
    ) -> BoxFuture<'a, Result<Vec<Bytes>>> {
        Box::pin(async move { self.get_ranges_counted(name, object_bytes, ranges, &AtomicU64::new(0)).await })
    }

    /// Reads ranges like [`Bucket::get_ranges`] and adds the number of requests to the backend to `requests`.
    /// Cached ranges need no request, and retries do not count. All requests run in parallel.
    ///
    /// # Errors
    /// Errors of [`Bucket::get_ranges`].
    pub fn get_ranges_counted<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        ranges: &'a [Range<u64>],
        requests: &'a AtomicU64,
    ) -> BoxFuture<'a, Result<Vec<Bytes>>> {
        self.read_ranges(name, object_bytes, ranges, Rounding::Pages, requests, Sources::Backend)
    }

    /// Reads ranges from a local file, through the disk cache, or directly from the remote backend. An object
    /// whose size differs from `object_bytes` is reported as corrupt if the read fails.
    fn read_ranges<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        ranges: &'a [Range<u64>],
        rounding: Rounding,
        requests: &'a AtomicU64,
        sources: Sources,
    ) -> BoxFuture<'a, Result<Vec<Bytes>>> {
        Box::pin(async move {
            let path = self.path(name)?;
            if let Some(range) = ranges.iter().find(|r| r.start > r.end || r.end > object_bytes) {
                return Err(Error::bug(format!("range {range:?} of {path}, which has {object_bytes} bytes")));
            }
            let inner = &self.inner;
            let fetch = |range: Range<u64>| {
                requests.fetch_add(1, Ordering::Relaxed);
                self.fetch_from(sources, (name, &path), range)
            };
            let result = match (&inner.backend.directory, &inner.cache) {
                (Some(directory), _) => {
                    requests.fetch_add(1, Ordering::Relaxed);
                    self.wait_for(sources, Box::pin(self.read_local(directory, &path, ranges))).await
                }
                (None, Some(cache)) => cache.read(path.as_ref(), object_bytes, ranges, rounding, fetch).await,
                (None, None) => {
                    let joined = ranges::join(ranges, ranges::GAP_BYTES, ranges::FETCH_BYTES_MAX);
                    fetch_ranges(joined, fetch).await.and_then(|fetched| {
                        ranges::slice(ranges, &fetched)
                            .ok_or_else(|| Error::bug("joined ranges do not contain the requested ones"))
                    })
                }
            };
            let Err(error) = result else { return result };
            // Backends report a range beyond the end of an object in different ways, so its size is checked.
            if matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Corrupt)
                && let Ok(size) = self.wait_for(sources, self.size(name)).await
                && size != object_bytes
            {
                let address = self.address();
                return Err(Error::corrupt(format!(
                    "{address}: {path} has {size} bytes instead of {object_bytes}"
                )));
            }
            Err(error)
        })
    }

    /// Reads ranges of a local file. They are not joined: a seek costs little.
    async fn read_local(
        &self,
        directory: &std::path::Path,
        path: &Path,
        ranges: &[Range<u64>],
    ) -> Result<Vec<Bytes>> {
        let non_empty: Vec<_> = ranges.iter().filter(|range| !range.is_empty()).cloned().collect();
        let bytes = non_empty.iter().map(|range| range.end - range.start).sum();
        let read = || local_file::read_ranges(directory.join(path.as_ref()), &non_empty);
        let request = Request::new(Operation::GetRange, path.as_ref(), bytes);
        let mut parts = self.inner.requests.execute(request, read).await?.into_iter();
        self.inner.requests.count_bytes(Operation::GetRange, bytes);
        let part_of = |range: &Range<u64>| {
            if range.is_empty() {
                Some(Bytes::new())
            } else {
                parts.next().filter(|bytes| bytes.len() as u64 == range.end - range.start)
            }
        };
        let parts: Option<Vec<_>> = ranges.iter().map(part_of).collect();
        parts.ok_or_else(|| Error::corrupt(format!("{}: {path} is truncated", self.address())))
    }

    /// Fetches one range from a remote backend.
    async fn fetch(&self, path: &Path, range: Range<u64>) -> Result<Bytes> {
        let length = range.end - range.start;
        let options = GetOptions::new().with_range(Some(range.clone()));
        let bytes = self.receive(Operation::GetRange, path, options).await?;
        if bytes.len() as u64 != length {
            let address = self.address();
            let received = bytes.len();
            return Err(Error::corrupt(format!("{address}: {path} returned {received} bytes for {range:?}")));
        }
        Ok(bytes)
    }

    /// Size of an object in bytes.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], [`ErrorKind::Unavailable`].
    pub fn size<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move { Ok(self.attributes(name).await?.size) })
    }

    /// Time at which an object was written, in Unix nanoseconds by the clock of the backend.
    ///
    /// # Errors
    /// [`ErrorKind::Missing`], [`ErrorKind::Unavailable`].
    pub fn modified_ns<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<i64>> {
        Box::pin(async move {
            // Only a nonsensical time does not fit into 64 bits.
            Ok(self.attributes(name).await?.last_modified.timestamp_nanos_opt().unwrap_or(i64::MAX))
        })
    }

    async fn attributes(&self, name: &str) -> Result<ObjectMeta> {
        let path = self.path(name)?;
        let head = || self.inner.backend.head(&path);
        self.inner.requests.execute(Request::new(Operation::Attributes, path.as_ref(), 0), head).await
    }

    /// Lists the objects whose names begin with `prefix` and a `/`, sorted by name. An empty prefix lists all
    /// objects.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<Object>>> {
        Box::pin(async move { self.list_from(prefix, None).await })
    }

    /// Like [`Bucket::list`], for the objects whose names sort after `name`. Some backends also return the earlier objects.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn list_after<'a>(&'a self, prefix: &'a str, name: &'a str) -> BoxFuture<'a, Result<Vec<Object>>> {
        Box::pin(async move { self.list_from(prefix, Some(&self.path(name)?)).await })
    }

    fn list_from<'a>(
        &'a self,
        prefix: &'a str,
        after: Option<&'a Path>,
    ) -> BoxFuture<'a, Result<Vec<Object>>> {
        Box::pin(async move {
            let entry = |name: &str, meta: &ObjectMeta| Object { name: name.to_owned(), bytes: meta.size };
            let mut objects = self.list_as(prefix, after, &entry).await?;
            objects.sort_unstable();
            Ok(objects)
        })
    }

    /// Lists objects in the backend's order, and calls `entry` with the name and attributes of each to build the result.
    fn list_as<'a, T: Send + 'a>(
        &'a self,
        prefix: &'a str,
        after: Option<&'a Path>,
        entry: &'a (dyn Fn(&str, &ObjectMeta) -> T + Sync),
    ) -> BoxFuture<'a, Result<Vec<T>>> {
        Box::pin(async move {
            let directory = if prefix.is_empty() {
                Path::from(self.prefix.trim_end_matches('/'))
            } else {
                self.path(prefix)?
            };
            let list = || async {
                let mut listing = self.inner.backend.list(&directory, after);
                let mut objects = Vec::new();
                while let Some(object) = next_object(&mut listing).await? {
                    let name = object.location.as_ref().strip_prefix(&*self.prefix);
                    objects.extend(name.map(|name| entry(name, &object)));
                }
                Ok(objects)
            };
            let request =
                Request { operation: Operation::Iter, name: directory.as_ref(), transfer_time: LISTING_TIME };
            self.inner.requests.execute(request, list).await
        })
    }

    /// Lists the top-level folders, that is, the parts of object names before the first `/`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn folders(&self) -> BoxFuture<'_, Result<Vec<String>>> {
        Box::pin(async move {
            let directory = Path::from(self.prefix.trim_end_matches('/'));
            let list = || self.inner.backend.folders(&directory);
            let request = Request::new(Operation::Iter, directory.as_ref(), 0);
            let folders = self.inner.requests.execute(request, list).await?;
            Ok(folders.iter().filter_map(Path::filename).map(str::to_owned).collect())
        })
    }

    /// Deletes an object. Deleting a missing object is not an error.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let path = self.path(name)?;
            self.check_is_writer()?;
            let delete = || self.inner.backend.delete(&path);
            let request = Request::new(Operation::Delete, path.as_ref(), 0);
            match self.inner.requests.execute(request, delete).await {
                Err(e) if e.kind() == ErrorKind::Missing => Ok(()),
                result => result,
            }
        })
    }

    /// Shrinks the cache on the local disk if space has become short there.
    pub fn yield_disk_space(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(cache) = &self.inner.cache {
                cache.follow_free_space().await;
            }
        })
    }

    /// Evicts all objects except `names` from the disk cache, because the others were deleted. Objects added by [`Bucket::put_cached`] are
    /// kept for some minutes, unless an earlier call listed them in `names`.
    ///
    /// Fails with [`ErrorKind::Invalid`] if one of `names` is not a valid object name. It can also fail with
    /// [`ErrorKind::Bug`].
    pub fn retain_cached<'a>(&'a self, names: &'a [&'a str]) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(cache) = &self.inner.cache else { return Ok(()) };
            let paths =
                names.iter().map(|name| self.path(name).map(String::from)).collect::<Result<Vec<_>>>()?;
            cache.retain(paths.into_iter()).await
        })
    }

    /// Removes temporary files that interrupted puts left in a local directory at least `min_age` ago, and returns their number. Other
    /// backends clean up by themselves.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`] when the directory cannot be read.
    pub fn remove_temporary_files(&self, min_age: Duration) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            let Some(directory) = self.inner.backend.directory.clone() else { return Ok(0) };
            let message = format!("cannot remove temporary files from {}", self.address());
            match base::task::spawn_blocking_job("temporary_files_cleanup", move || {
                temporary_files::remove(&directory, min_age)
            })
            .await
            {
                Ok(Ok(count)) => Ok(count),
                Ok(Err(e)) => Err(Error::unavailable(message).with_source(e)),
                Err(e) => Err(Error::bug(message).with_source(e)),
            }
        })
    }

    fn path(&self, name: &str) -> Result<Path> {
        let invalid = || Error::invalid(format!("{name:?} cannot be the name of an object"));
        // `#` marks temporary files in a local directory.
        if name.contains('#') || name.split('/').any(str::is_empty) {
            return Err(invalid());
        }
        Path::parse(format!("{}{name}", self.prefix)).map_err(|e| invalid().with_source(e))
    }
}

/// Time to look for an object after its create has failed. It prolongs each write to a store that hangs.
const LOOK_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for a whole listing. A listing's length is unknown, so the timeout that matters is the one for
/// each part.
const LISTING_TIME: Duration = Duration::from_secs(3600);

/// Next object of a listing, or an error when the backend does not send it in time.
async fn next_object(
    listing: &mut (impl futures_util::Stream<Item = object_store::Result<ObjectMeta>> + Unpin),
) -> object_store::Result<Option<ObjectMeta>> {
    let next = tokio::time::timeout(ATTEMPT_TIMEOUT, listing.try_next()).await;
    let timeout = |_| format!("no response within {ATTEMPT_TIMEOUT:?}").into();
    next.unwrap_or_else(|e| Err(object_store::Error::Generic { store: "list", source: timeout(e) }))
}

#[cfg(test)]
#[expect(clippy::single_range_in_vec_init, reason = "a slice of one range is meant")]
mod tests;
