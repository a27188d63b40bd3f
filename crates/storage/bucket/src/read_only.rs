//! Read-only access to another program's bucket, which must never be modified.

use crate::backend;
use crate::metrics::{BucketMetrics, Operation};
use crate::request::{Request, RequestExecutor};
use crate::{Bucket, Inner, Object, next_object};
use base::metrics::Registry;
use base::{Error, Result};
use bytes::Bytes;
use config::Config;
use config::storage::{FaultInjectionConfig, StorageConfig};
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use object_store::ObjectMeta;
use object_store::path::Path;
use std::ops::Range;

/// Maximum number of retries. No query waits for these requests, so they are retried for longer than a server's requests.
const RETRIES_MAX: u32 = 7;

/// A bucket without operations that write. Opening it creates no directory, cache or object.
#[derive(Clone, Debug)]
pub struct ReadOnlyBucket(Bucket);

impl From<Bucket> for ReadOnlyBucket {
    fn from(bucket: Bucket) -> Self {
        Self(bucket)
    }
}

impl ReadOnlyBucket {
    /// Opens the object store that `storage` names, otherwise its `chunks_directory`. Sends no request.
    ///
    /// # Errors
    /// The settings are wrong, or the directory does not exist.
    pub fn open(storage: &StorageConfig) -> Result<Self> {
        let mut config = Config::default();
        config.common.storage = storage.clone();
        let backend = backend::open_existing(&config)?;
        let metrics = BucketMetrics::new(&Registry::default());
        let requests = RequestExecutor::new(&backend, RETRIES_MAX, &FaultInjectionConfig::default(), metrics);
        let bucket = Bucket::new(Inner::new(backend, requests));
        match storage.object_store.storage_prefix.trim_matches('/') {
            "" => Ok(Self(bucket)),
            prefix => bucket.with_prefix(prefix).map(Self),
        }
    }

    /// Names the backend and the prefix for messages.
    pub fn address(&self) -> String {
        match self.0.prefix() {
            "" => self.0.address().to_owned(),
            prefix => format!("{}, prefix {prefix}", self.0.address()),
        }
    }

    /// Whether the objects are files of a local directory.
    pub fn is_local(&self) -> bool {
        self.0.local_directory().is_some()
    }

    /// See [`Bucket::get`].
    pub fn get<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Bytes>> {
        self.0.get(name)
    }

    /// See [`Bucket::get_range`].
    pub fn get_range<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        range: Range<u64>,
    ) -> BoxFuture<'a, Result<Bytes>> {
        self.0.get_range(name, object_bytes, range)
    }

    /// See [`Bucket::get_ranges`].
    pub fn get_ranges<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        ranges: &'a [Range<u64>],
    ) -> BoxFuture<'a, Result<Vec<Bytes>>> {
        self.0.get_ranges(name, object_bytes, ranges)
    }

    /// See [`Bucket::size`].
    pub fn size<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<u64>> {
        self.0.size(name)
    }

    /// See [`Bucket::list`].
    pub fn list<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<Object>>> {
        self.0.list(prefix)
    }

    /// Lists the folders directly below `prefix`, which may be empty.
    pub fn folders<'a>(&'a self, prefix: &'a str) -> BoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            let part = if prefix.is_empty() { self.0.clone() } else { self.0.with_prefix(prefix)? };
            part.folders().await
        })
    }

    /// Streams the objects below `prefix` whose names sort after `after`, in bounded memory. An object store
    /// lists them in name order, and the listing resumes after a failure. A directory lists them in any
    /// order.
    pub fn scan(&self, prefix: &str, after: Option<&str>) -> BoxStream<'static, Result<Object>> {
        let scan = Scan {
            bucket: self.0.clone(),
            prefix: prefix.to_owned(),
            after: after.unwrap_or_default().to_owned(),
            last: String::new(),
            is_sorted: !self.is_local(),
            listing: None,
        };
        Box::pin(stream::try_unfold(scan, |mut scan| async move {
            let object = scan.next().await;
            object.map(|object| object.map(|object| (object, scan)))
        }))
    }
}

type Listing = BoxStream<'static, object_store::Result<ObjectMeta>>;

/// A listing in progress.
struct Scan {
    bucket: Bucket,
    prefix: String,
    /// Names up to this one are left out. Some backends ignore the offset of a listing.
    after: String,
    /// Name of the last object returned. A listing that has failed resumes after it.
    last: String,
    /// Whether the names have ascended so far. Only such a listing can continue after a failure.
    is_sorted: bool,
    listing: Option<Listing>,
}

impl Scan {
    async fn next(&mut self) -> Result<Option<Object>> {
        let mut restarts = 0;
        loop {
            let next = match &mut self.listing {
                Some(listing) => Some(next_object(listing).await),
                None => None,
            };
            let object = match next {
                Some(Ok(object)) => object,
                Some(Err(error)) if !self.is_sorted || restarts > RETRIES_MAX => {
                    let address = self.bucket.address();
                    return Err(Error::unavailable(format!("{address}: cannot list the objects: {error}")));
                }
                // Start the first listing, or restart a failed one after the last name returned.
                _ => {
                    restarts += 1;
                    if self.last > self.after {
                        self.after.clone_from(&self.last);
                    }
                    let (first, listing) = start_listing(&self.bucket, &self.prefix, &self.after).await?;
                    self.listing = Some(listing);
                    first
                }
            };
            let Some(object) = object else { return Ok(None) };
            let location: &str = object.location.as_ref();
            let name = location.strip_prefix(self.bucket.prefix()).unwrap_or_default();
            if name > self.after.as_str() {
                self.is_sorted &= name > self.last.as_str();
                name.clone_into(&mut self.last);
                return Ok(Some(Object { name: name.to_owned(), bytes: object.size }));
            }
        }
    }
}

/// Returns the first object of a listing, and the rest.
fn start_listing<'a>(
    bucket: &'a Bucket,
    prefix: &'a str,
    after: &'a str,
) -> BoxFuture<'a, Result<(Option<ObjectMeta>, Listing)>> {
    Box::pin(async move {
        let directory = if prefix.is_empty() {
            Path::from(bucket.prefix().trim_end_matches('/'))
        } else {
            bucket.path(prefix)?
        };
        let offset = if after.is_empty() { None } else { bucket.path(after).ok() };
        let list = || async {
            let mut listing = bucket.inner.backend.list(&directory, offset.as_ref());
            let first = next_object(&mut listing).await?;
            Ok::<_, object_store::Error>((first, listing))
        };
        bucket.inner.requests.execute(Request::new(Operation::Iter, directory.as_ref(), 0), list).await
    })
}
