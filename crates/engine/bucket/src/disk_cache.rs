//! Disk cache for remote objects. Objects are divided into pages of 256 KiB. A page is fetched once, however
//! many readers need it at the same time, and kept in a file until other pages are read more often.
//!
//! Files are verified when they are read, so nothing has to be synced: a damaged page is fetched again. A
//! failing disk makes reads slower, never wrong.

mod files;
pub mod page;
mod single_flight;

use crate::fetch::fetch_ranges;
use crate::metrics::BucketMetrics;
use crate::ranges;
use base::{Error, Result};
use bytes::{Bytes, BytesMut};
use files::CacheFiles;
use page::{PAGE_BYTES, PageKey};
use parking_lot::Mutex;
use single_flight::{Leader, PageFuture, Role, SingleFlight};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_128;

/// Time within which the catalogue of this node lists a new object. Until then [`DiskCache::retain`] spares it.
const SPARED_FOR: Duration = Duration::from_secs(300);

/// Disk cache for the objects of one backend.
#[derive(Debug)]
pub struct DiskCache {
    /// Name of the backend. It is part of every key: the directory may have been used for another backend
    /// before.
    address: String,
    files: Arc<CacheFiles>,
    single_flight: SingleFlight,
    /// New objects, with the time of their insertion.
    spared: Arc<Mutex<HashMap<u128, Instant>>>,
    metrics: BucketMetrics,
}

/// Pages of one object by their number.
type Pages = BTreeMap<u32, Bytes>;

impl DiskCache {
    /// Opens a cache of at most `bytes_max` in `directory`, for the backend called `address`. A background
    /// thread adds the files that an earlier process left there.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be created or the thread cannot be started.
    pub fn open(directory: &Path, bytes_max: u64, address: &str, metrics: BucketMetrics) -> Result<Self> {
        let cache = Self::open_empty(directory, bytes_max, address, metrics)?;
        let files = Arc::clone(&cache.files);
        let thread = task::spawn_job_thread("cache", move || files.load_existing());
        thread.map_err(|e| Error::unavailable("cannot start the thread of the disk cache").with_source(e))?;
        Ok(cache)
    }

    /// Opens a cache and ignores existing files.
    fn open_empty(directory: &Path, bytes_max: u64, address: &str, metrics: BucketMetrics) -> Result<Self> {
        let files = Arc::new(CacheFiles::open(directory, bytes_max, metrics.cache_bytes.clone())?);
        let (single_flight, spared) = Default::default();
        Ok(Self { address: address.to_owned(), files, single_flight, spared, metrics })
    }

    /// Reads `ranges` of the object `name`, which has `object_bytes`. Missing pages are requested from `fetch`.
    /// The ranges must lie inside the object.
    ///
    /// # Errors
    /// Errors of `fetch`.
    pub async fn read<F>(
        &self,
        name: &str,
        object_bytes: u64,
        ranges: &[Range<u64>],
        fetch: impl Fn(Range<u64>) -> F,
    ) -> Result<Vec<Bytes>>
    where
        F: Future<Output = Result<Bytes>>,
    {
        let object = self.object(name);
        let mut needed = page_numbers(ranges)?;
        let mut pages = Pages::new();
        let mut is_first_round = true;
        while !needed.is_empty() {
            let (cached, missing) = needed
                .iter()
                .partition::<Vec<u32>, _>(|page| self.files.contains(PageKey { object, page: **page }));
            if std::mem::take(&mut is_first_round) {
                self.metrics.cache_hits.add(cached.len() as f64);
                self.metrics.cache_misses.add(missing.len() as f64);
            }
            // Another round is needed for pages that were evicted meanwhile, are damaged, or whose fetch by
            // another reader failed.
            self.load(object, cached, &mut pages).await?;
            self.fetch_missing(object, object_bytes, missing, &mut pages, &fetch).await?;
            needed.retain(|page| !pages.contains_key(page));
        }
        ranges.iter().map(|range| assemble(range, &pages)).collect()
    }

    /// Reads `range` of the object `name` if all of it is cached.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for a range beyond the largest object.
    pub async fn read_cached(&self, name: &str, range: &Range<u64>) -> Result<Option<Bytes>> {
        let (object, needed) = (self.object(name), page_numbers(std::slice::from_ref(range))?);
        let mut pages = Pages::new();
        if needed.iter().all(|page| self.files.contains(PageKey { object, page: *page })) {
            self.load(object, needed.into_iter().collect(), &mut pages).await?;
        }
        Ok(assemble(range, &pages).ok())
    }

    /// Adds the `bytes` from `start` on of the new object `name`, which has `object_bytes`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] unless the bytes are whole pages.
    pub async fn insert(&self, name: &str, object_bytes: u64, start: u64, bytes: Bytes) -> Result<()> {
        let range = start..start.saturating_add(bytes.len() as u64);
        let is_border = |offset: u64| offset.is_multiple_of(PAGE_BYTES as u64) || offset == object_bytes;
        if !is_border(range.start) || !is_border(range.end) || range.end > object_bytes {
            return Err(Error::invalid(format!("{range:?} are no whole pages of {name}")));
        }
        let (object, files, numbers) = (self.object(name), Arc::clone(&self.files), page_numbers(&[range])?);
        self.spared.lock().insert(object, Instant::now());
        let write = move || {
            for (page, payload) in numbers.into_iter().zip(bytes.chunks(PAGE_BYTES)) {
                files.write(PageKey { object, page }, payload);
            }
        };
        let written = task::spawn_blocking_job("disk_cache", write).await;
        written.map_err(|e| Error::bug("writing the disk cache panicked").with_source(e))
    }

    /// Shrinks the cache if others have filled its disk since the last write.
    pub async fn follow_free_space(&self) {
        let files = Arc::clone(&self.files);
        task::run_blocking(move || files.follow_free_space()).await;
    }

    /// Lets [`DiskCache::retain`] delete the object `name` although it is new.
    pub fn stop_sparing(&self, name: &str) {
        self.spared.lock().remove(&self.object(name));
    }

    /// Deletes the pages of all objects that are not among `names`, except for new ones that never were.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub async fn retain(&self, names: impl Iterator<Item = String>) -> Result<()> {
        let objects: HashSet<u128> = names.map(|name| self.object(&name)).collect();
        self.spared.lock().retain(|object, since| !objects.contains(object) && since.elapsed() < SPARED_FOR);
        let (files, spared) = (Arc::clone(&self.files), Arc::clone(&self.spared));
        let is_kept =
            move |key: PageKey| objects.contains(&key.object) || spared.lock().contains_key(&key.object);
        let retained = task::spawn_blocking_job("disk_cache", move || files.retain(is_kept));
        retained.await.map_err(|e| Error::bug("cleaning the disk cache panicked").with_source(e))
    }

    /// Deletes the pages of the object `name`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub async fn remove(&self, name: &str) -> Result<()> {
        let (object, files) = (self.object(name), Arc::clone(&self.files));
        let removed =
            task::spawn_blocking_job("disk_cache", move || files.retain(|key| key.object != object));
        removed.await.map_err(|e| Error::bug("cleaning the disk cache panicked").with_source(e))
    }

    /// Number that stands for an object in the keys of its pages.
    fn object(&self, name: &str) -> u128 {
        xxh3_128(format!("{}\n{name}", self.address).as_bytes())
    }

    /// Adds the undamaged ones of the `cached` pages.
    async fn load(&self, object: u128, cached: Vec<u32>, pages: &mut Pages) -> Result<()> {
        if cached.is_empty() {
            return Ok(());
        }
        let files = Arc::clone(&self.files);
        let read = move || -> Vec<(u32, Bytes)> {
            let read_one = |page: u32| Some((page, files.read(PageKey { object, page })?));
            cached.into_iter().filter_map(read_one).collect()
        };
        let read = task::spawn_blocking_job("disk_cache", read).await;
        pages.extend(read.map_err(|e| Error::bug("reading the disk cache").with_source(e))?);
        Ok(())
    }

    /// Fetches the `missing` pages that no other reader is fetching, then waits for the others.
    async fn fetch_missing<F>(
        &self,
        object: u128,
        object_bytes: u64,
        missing: Vec<u32>,
        pages: &mut Pages,
        fetch: &impl Fn(Range<u64>) -> F,
    ) -> Result<()>
    where
        F: Future<Output = Result<Bytes>>,
    {
        let (mut leaders, mut followers): (Vec<Leader>, Vec<(u32, PageFuture)>) = Default::default();
        for page in missing {
            match self.single_flight.join(PageKey { object, page }) {
                Role::Leader(leader) => leaders.push(leader),
                Role::Follower(future) => followers.push((page, future)),
            }
        }
        let wanted: Vec<_> =
            leaders.iter().map(|leader| page_range(leader.key().page, object_bytes)).collect();
        // Only adjacent pages are joined: the pages in a gap are cached already.
        let joined = ranges::join(&wanted, 1, ranges::FETCH_BYTES_MAX);
        let fetched = fetch_ranges(joined, fetch).await?;
        let slices = ranges::slice(&wanted, &fetched)
            .ok_or_else(|| Error::bug("joined pages do not contain the requested ones"))?;
        for (leader, bytes) in leaders.iter().zip(slices) {
            leader.publish(bytes.clone());
            pages.insert(leader.key().page, bytes);
        }
        self.store(leaders, pages).await;
        for (page, future) in followers {
            pages.extend(future.await.map(|bytes| (page, bytes)));
        }
        Ok(())
    }

    /// Writes fetched pages to disk. Leadership ends only then, so that no other reader fetches them again in
    /// between.
    async fn store(&self, leaders: Vec<Leader>, pages: &Pages) {
        if leaders.is_empty() {
            return;
        }
        let fetched: Vec<_> = leaders
            .iter()
            .filter_map(|leader| Some((leader.key(), pages.get(&leader.key().page)?.clone())))
            .collect();
        let files = Arc::clone(&self.files);
        let write = move || fetched.iter().for_each(|(key, bytes)| files.write(*key, bytes));
        if let Err(error) = task::spawn_blocking_job("disk_cache", write).await {
            tracing::error!(%error, "writing the disk cache panicked");
        }
        drop(leaders);
    }
}

/// Numbers of the pages that contain `ranges`.
fn page_numbers(ranges: &[Range<u64>]) -> Result<BTreeSet<u32>> {
    let mut numbers = BTreeSet::new();
    for range in ranges.iter().filter(|range| !range.is_empty()) {
        let number = |offset: u64| {
            u32::try_from(offset / PAGE_BYTES as u64).map_err(|_| {
                Error::limit(format!("offset {offset} is beyond the largest object the disk cache takes"))
            })
        };
        numbers.extend(number(range.start)?..=number(range.end - 1)?);
    }
    Ok(numbers)
}

fn page_range(page: u32, object_bytes: u64) -> Range<u64> {
    let start = u64::from(page) * PAGE_BYTES as u64;
    start..(start + PAGE_BYTES as u64).min(object_bytes)
}

/// Assembles `range` from `pages`, without copying when it lies in one page.
fn assemble(range: &Range<u64>, pages: &Pages) -> Result<Bytes> {
    let mut parts = Vec::with_capacity(2);
    let mut position = range.start;
    while position < range.end {
        let (page, offset) = ((position / PAGE_BYTES as u64) as u32, (position % PAGE_BYTES as u64) as usize);
        let page = pages.get(&page).filter(|bytes| bytes.len() > offset);
        let page =
            page.ok_or_else(|| Error::corrupt(format!("a cached page ends before byte {position}")))?;
        let length = (page.len() - offset).min((range.end - position) as usize);
        parts.push(page.slice(offset..offset + length));
        position += length as u64;
    }
    match parts.as_slice() {
        [only] => Ok(only.clone()),
        _ => {
            let mut bytes = BytesMut::with_capacity((range.end - range.start) as usize);
            parts.iter().for_each(|part| bytes.extend_from_slice(part));
            Ok(bytes.freeze())
        }
    }
}

#[cfg(test)]
#[expect(clippy::single_range_in_vec_init, reason = "a slice of one range is meant")]
mod tests;
