//! Keeps reads working during a bucket outage. A new object is kept in the disk caches of its writer and of one other node, and a node that
//! cannot reach the bucket reads from the caches of its peers.

use crate::disk_cache::{DiskCache, Rounding};
use crate::metrics::BucketMetrics;
use crate::{Bucket, Inner};
use base::metrics::Registry;
use base::{Error, OpaqueArc, Result};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use object_store::path::Path;
use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

/// Disk caches of the other nodes of a cluster.
pub trait PeerCaches: Debug + Send + Sync {
    /// Returns `range` of the object `name` if any other node has it.
    fn read<'a>(&'a self, name: &'a str, range: Range<u64>) -> BoxFuture<'a, Option<Bytes>>;

    /// Copies the object `name`, which has `object_bytes`, from the cache of `bucket` to that of another node, in the background.
    fn spread(&self, bucket: &Bucket, name: &str, object_bytes: u64);
}

/// Where to fetch a range that is not in the local cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sources {
    /// The backend, with the timeouts of its requests.
    Backend,
    /// The backend, with a fallback to the caches of other nodes if the backend is unavailable.
    Any,
}

impl Bucket {
    /// Lets this bucket use the caches of other nodes. Only the first call has an effect.
    pub fn set_peer_caches(&self, peers: Arc<dyn PeerCaches>) {
        let _ = self.inner.peer_caches.set(peers);
    }

    /// Like [`Bucket::reconnect`], with a disk cache in `directory`, for tests.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be created.
    pub fn reconnect_with_cache(&self, directory: &std::path::Path) -> Result<Self> {
        let metrics = BucketMetrics::new(&Registry::default());
        let cache = Some(DiskCache::open(directory, 1 << 30, self.address(), metrics)?);
        let inner = Inner { cache, ..self.reconnected(&config::storage::FaultInjectionConfig::default()) };
        Ok(Self { inner: OpaqueArc::new(inner), prefix: self.prefix.clone() })
    }

    /// Like [`Bucket::reconnect`], with the disk cache, faults and prefix of `config`, for tests.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory of the cache cannot be created.
    pub fn reconnect_as(&self, config: &config::Config, registry: &Registry) -> Result<Self> {
        Self::open_backend(self.inner.backend.clone(), config, registry)
    }

    /// Reads ranges like [`Bucket::get_ranges_counted`], but waits only as long as [`Bucket::unless_away`], and then reads the caches
    /// of other nodes. `rounding` says how much more the disk cache fetches.
    ///
    /// Fails with the errors of [`Bucket::get_ranges`]. Use [`Bucket::is_outage`] to check whether an outage
    /// caused the error.
    pub fn get_ranges_anywhere<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        ranges: &'a [Range<u64>],
        rounding: Rounding,
        requests: &'a AtomicU64,
    ) -> BoxFuture<'a, Result<Vec<Bytes>>> {
        self.read_ranges(name, object_bytes, ranges, rounding, requests, Sources::Any)
    }

    /// Whether `ranges` of the object `name` can be read without a round trip, from a directory or from the disk cache.
    pub fn is_on_disk(&self, name: &str, ranges: &[Range<u64>]) -> bool {
        let contains =
            |cache: &DiskCache| self.path(name).is_ok_and(|path| cache.contains(path.as_ref(), ranges));
        self.local_directory().is_some() || self.inner.cache.as_ref().is_some_and(contains)
    }

    /// Fetches one range of a remote object from `sources`.
    pub(crate) async fn fetch_from(
        &self,
        sources: Sources,
        (name, path): (&str, &Path),
        range: Range<u64>,
    ) -> Result<Bytes> {
        let error = match self.wait_for(sources, Box::pin(self.fetch(path, range.clone()))).await {
            Err(error) if sources == Sources::Any && self.is_outage(&error) => error,
            fetched => return fetched,
        };
        let Some(peers) = self.inner.peer_caches.get() else { return Err(error) };
        let length = range.end - range.start;
        peers.read(name, range).await.filter(|bytes| bytes.len() as u64 == length).ok_or(error)
    }

    /// Awaits a backend read. With [`Sources::Any`], it gives up early if the bucket is unavailable.
    pub(crate) async fn wait_for<T>(&self, sources: Sources, read: BoxFuture<'_, Result<T>>) -> Result<T> {
        match sources {
            Sources::Backend => read.await,
            Sources::Any => self.unless_away(read).await,
        }
    }

    /// Stores a newly written object in the disk cache, and has it copied to the cache of another node.
    ///
    /// # Errors
    /// Errors of [`Bucket::put_cached`].
    pub fn keep_cached<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let object_bytes = bytes.len() as u64;
            self.put_cached(name, object_bytes, 0, bytes).await?;
            if let Some(peers) = self.inner.peer_caches.get().filter(|_| self.inner.cache.is_some()) {
                peers.spread(self, name, object_bytes);
            }
            Ok(())
        })
    }

    /// Writes `bytes`, which begin at offset `start` of a new object, to the disk cache if there is one. [`Bucket::retain_cached`] keeps
    /// the object for some minutes, because the catalogue may not list it yet.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] unless the bytes are whole pages of an object with `object_bytes`.
    pub fn put_cached<'a>(
        &'a self,
        name: &'a str,
        object_bytes: u64,
        start: u64,
        bytes: Bytes,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(cache) = &self.inner.cache else { return Ok(()) };
            cache.insert(self.path(name)?.as_ref(), object_bytes, start, bytes).await
        })
    }

    /// Reads a range from the disk cache alone.
    ///
    /// # Errors
    /// [`base::ErrorKind::Missing`] unless all of it is cached.
    pub fn get_cached<'a>(&'a self, name: &'a str, range: Range<u64>) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let cached = match &self.inner.cache {
                Some(cache) => cache.read_cached(self.path(name)?.as_ref(), &range).await?,
                None => None,
            };
            cached.ok_or_else(|| Error::new(base::ErrorKind::Missing, format!("{name} is not cached")))
        })
    }

    /// Drops an object from the disk cache, so that the next read fetches it again.
    ///
    /// Fails with [`base::ErrorKind::Invalid`] if `name` is not a valid object name. It can also fail with
    /// [`base::ErrorKind::Bug`].
    pub fn remove_cached<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let Some(cache) = &self.inner.cache else { return Ok(()) };
            cache.remove(self.path(name)?.as_ref()).await
        })
    }

    /// Records that an object was deleted, so that the next [`Bucket::retain_cached`] evicts it even if it is new.
    pub fn note_deleted(&self, name: &str) {
        if let (Some(cache), Ok(path)) = (&self.inner.cache, self.path(name)) {
            cache.stop_sparing(path.as_ref());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::page::PAGE_BYTES;
    use crate::{Bucket, Connection, Rounding};
    use base::ErrorKind;
    use bytes::Bytes;
    use std::sync::atomic::AtomicU64;

    #[tokio::test]
    async fn a_new_object_is_cached_until_it_is_deleted() {
        let directory = tempfile::tempdir().unwrap();
        let bucket = Bucket::memory().reconnect_with_cache(directory.path()).unwrap();
        let bytes: Bytes = (0..PAGE_BYTES + 100).map(|number| (number % 251) as u8).collect();
        let size = bytes.len() as u64;
        let range = PAGE_BYTES as u64 - 5..PAGE_BYTES as u64 + 5;
        for name in ["listed", "deleted", "new"] {
            bucket.keep_cached(name, bytes.clone()).await.unwrap();
        }
        bucket.retain_cached(&["listed"]).await.unwrap();
        bucket.note_deleted("deleted");
        bucket.retain_cached(&[]).await.unwrap();
        bucket.set_connection(Connection::Refuses);
        let ranges = [range];
        let requests = AtomicU64::new(0);
        for name in ["listed", "deleted"] {
            let error = bucket
                .get_ranges_anywhere(name, size, &ranges, Rounding::Chunks, &requests)
                .await
                .unwrap_err();
            assert!(bucket.is_outage(&error), "{error}");
        }
        let read =
            bucket.get_ranges_anywhere("new", size, &ranges, Rounding::Chunks, &requests).await.unwrap();
        assert_eq!(read, [bytes.slice(PAGE_BYTES - 5..PAGE_BYTES + 5)]);
        for (start, length) in [(1, PAGE_BYTES), (0, 7), (PAGE_BYTES as u64, 101), (u64::MAX, 1)] {
            let put = bucket.put_cached("cut", size, start, bytes.slice(..length)).await;
            assert_eq!(put.unwrap_err().kind(), ErrorKind::Invalid);
        }
    }
}
