//! Disk cache for remote objects. Objects are divided into pages of 256 KiB. Each page has one file, which holds the 4 KiB chunks that have
//! been fetched. Concurrent readers of a range share one fetch, and a page is evicted when other pages are read more often.
//!
//! Files are verified when they are read, so nothing has to be synced: a damaged page is fetched again. A
//! failing disk makes reads slower, never wrong.

mod files;
pub mod page;
mod reader;
mod single_flight;

use crate::fetch::fetch_ranges;
use crate::metrics::BucketMetrics;
use crate::ranges;
use base::{Error, Result};
use bytes::Bytes;
use files::CacheFiles;
use page::{CHUNK_BYTES, PAGE_BYTES, PageKey, in_object, pages_of};
use parking_lot::Mutex;
use reader::Reader;
use single_flight::{Leader, SingleFlight};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_128;

/// Grace period in which [`DiskCache::retain`] keeps a new object, because this node's catalogue may not list it yet.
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

/// Maximum object size that the cache supports, because page numbers are 32-bit.
const OBJECT_BYTES_MAX: u64 = (PAGE_BYTES as u64) << u32::BITS;

/// Unit to which a read widens the ranges that it has to fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rounding {
    /// Rounds to chunks, for readers that know exactly what they need. A single-page object is still fetched whole, which saves later
    /// requests.
    Chunks,
    /// Rounds to pages, for readers that will probably need the neighbouring bytes next.
    Pages,
}

/// Disjoint ranges of one object by their start.
type Pieces = BTreeMap<u64, Bytes>;

impl DiskCache {
    /// Opens a cache of at most `bytes_max` in `directory`, for the backend called `address`. A background
    /// thread adds the files that an earlier process left there.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when the directory cannot be created or the thread cannot be started.
    pub fn open(directory: &Path, bytes_max: u64, address: &str, metrics: BucketMetrics) -> Result<Self> {
        let cache = Self::open_empty(directory, bytes_max, address, metrics)?;
        let files = Arc::clone(&cache.files);
        let thread = base::task::spawn_job_thread("cache", move || files.load_existing());
        thread.map_err(|e| Error::unavailable("cannot start the thread of the disk cache").with_source(e))?;
        Ok(cache)
    }

    /// Opens a cache and ignores existing files.
    fn open_empty(directory: &Path, bytes_max: u64, address: &str, metrics: BucketMetrics) -> Result<Self> {
        let files = Arc::new(CacheFiles::open(directory, bytes_max, metrics.cache_bytes.clone())?);
        let (single_flight, spared) = Default::default();
        Ok(Self { address: address.to_owned(), files, single_flight, spared, metrics })
    }

    /// Reads `ranges` of the object `name`, whose size is `object_bytes`. The ranges must lie inside the
    /// object.
    ///
    /// The cached parts are read from the disk (`load`). The missing parts are widened as `rounding` says and
    /// requested from `fetch` (`fetch_once`). `assemble` then builds each range from the pieces.
    ///
    /// # Errors
    /// Errors of `fetch`.
    pub async fn read<F>(
        &self,
        name: &str,
        object_bytes: u64,
        ranges: &[Range<u64>],
        rounding: Rounding,
        fetch: impl Fn(Range<u64>) -> F,
    ) -> Result<Vec<Bytes>>
    where
        F: Future<Output = Result<Bytes>>,
    {
        check_offset(object_bytes)?;
        let is_exact = rounding == Rounding::Chunks && object_bytes > PAGE_BYTES as u64;
        let unit = if is_exact { CHUNK_BYTES } else { PAGE_BYTES } as u64;
        let object = self.object(name);
        let mut pieces = Pieces::new();
        // Only overlapping ranges are joined, so that each of the others is read into its own buffer.
        let (mut cached, mut missing) = self.partition(object, &ranges::join(ranges, 0, 0));
        self.count_lookups(&cached, &missing);
        loop {
            missing.extend(self.load(object, cached, &mut pieces).await?);
            let rounded = missing.iter().flat_map(pages_of).map(|(page, within)| {
                let Range { start, end } = in_object(page, &within);
                start / unit * unit..end.next_multiple_of(unit).min(object_bytes)
            });
            for (range, bytes) in self.fetch_once(object, rounded.collect(), &fetch).await? {
                for part in ranges::remove(&mut missing, &range) {
                    pieces.insert(part.start, cut(range.start, &bytes, &part)?);
                }
            }
            if missing.is_empty() {
                return ranges.iter().map(|range| assemble(range, &pieces)).collect();
            }
            // Bytes are still missing because another reader's fetch failed, so try again.
            (cached, missing) = self.partition(object, &missing);
        }
    }

    /// Whether all `ranges` of the object `name` are cached.
    pub fn contains(&self, name: &str, ranges: &[Range<u64>]) -> bool {
        let object = self.object(name);
        let has_chunks = |(page, within): (u32, Range<usize>)| {
            page::chunk_mask(&within) & !self.files.mask(PageKey { object, page }) == 0
        };
        ranges.iter().all(|range| range.end <= OBJECT_BYTES_MAX && pages_of(range).all(has_chunks))
    }

    /// Reads `range` of the object `name` if all of it is cached.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] for a range beyond the largest object.
    pub async fn read_cached(&self, name: &str, range: &Range<u64>) -> Result<Option<Bytes>> {
        check_offset(range.end)?;
        let mut pieces = Pieces::new();
        if !range.is_empty() && self.contains(name, std::slice::from_ref(range)) {
            self.load(self.object(name), vec![range.clone()], &mut pieces).await?;
        }
        Ok(assemble(range, &pieces).ok())
    }

    /// Caches `bytes`, which begin at offset `start` of the new object `name`. `object_bytes` is the size of the whole object.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] unless the bytes are whole pages.
    pub async fn insert(&self, name: &str, object_bytes: u64, start: u64, bytes: Bytes) -> Result<()> {
        let range = start..start.saturating_add(bytes.len() as u64);
        let is_border = |offset: u64| offset.is_multiple_of(PAGE_BYTES as u64) || offset == object_bytes;
        if !is_border(range.start) || !is_border(range.end) || range.end > object_bytes {
            return Err(Error::invalid(format!("{range:?} are no whole pages of {name}")));
        }
        check_offset(object_bytes)?;
        let object = self.object(name);
        self.spared.lock().insert(object, Instant::now());
        self.store(object, vec![(range, bytes)]).await
    }

    /// Shrinks the cache if other files have filled its disk since the last write.
    pub async fn follow_free_space(&self) {
        let files = Arc::clone(&self.files);
        base::task::run_blocking(move || files.follow_free_space()).await;
    }

    /// Lets [`DiskCache::retain`] delete the object `name` although it is new.
    pub fn stop_sparing(&self, name: &str) {
        self.spared.lock().remove(&self.object(name));
    }

    /// Evicts all objects that are not in `names`. A newly inserted object is spared until a call has listed
    /// it, or for at most `SPARED_FOR`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub async fn retain(&self, names: impl Iterator<Item = String>) -> Result<()> {
        let objects: HashSet<u128> = names.map(|name| self.object(&name)).collect();
        self.spared.lock().retain(|object, since| !objects.contains(object) && since.elapsed() < SPARED_FOR);
        let files = Arc::clone(&self.files);
        let spared = Arc::clone(&self.spared);
        let is_kept =
            move |key: PageKey| objects.contains(&key.object) || spared.lock().contains_key(&key.object);
        let retained = base::task::spawn_blocking_job("disk_cache", move || files.retain(is_kept));
        retained.await.map_err(|e| Error::bug("cleaning the disk cache panicked").with_source(e))
    }

    /// Deletes the pages of the object `name`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub async fn remove(&self, name: &str) -> Result<()> {
        let object = self.object(name);
        let files = Arc::clone(&self.files);
        let removed =
            base::task::spawn_blocking_job("disk_cache", move || files.retain(|key| key.object != object));
        removed.await.map_err(|e| Error::bug("cleaning the disk cache panicked").with_source(e))
    }

    /// Returns the hash that identifies the object `name` in the keys of its pages.
    fn object(&self, name: &str) -> u128 {
        xxh3_128(format!("{}\n{name}", self.address).as_bytes())
    }

    /// Divides `ranges` into their cached and their missing parts.
    fn partition(&self, object: u128, ranges: &[Range<u64>]) -> (Vec<Range<u64>>, Vec<Range<u64>>) {
        let (mut cached, mut missing): (Vec<Range<u64>>, Vec<Range<u64>>) = Default::default();
        for range in ranges {
            for (page, within) in pages_of(range) {
                let mask = self.files.mask(PageKey { object, page });
                for chunk in within.start / CHUNK_BYTES..within.end.div_ceil(CHUNK_BYTES) {
                    let start = chunk * CHUNK_BYTES;
                    let end = (chunk + 1) * CHUNK_BYTES;
                    let part = in_object(page, &(start.max(within.start)..end.min(within.end)));
                    let parts = if mask >> chunk & 1 == 1 { &mut cached } else { &mut missing };
                    match parts.last_mut() {
                        // Extend the previous part, but never across the start of a requested range.
                        Some(last) if last.end == part.start && part.start != range.start => {
                            last.end = part.end
                        }
                        _ => parts.push(part),
                    }
                }
            }
        }
        (cached, missing)
    }

    /// Counts the pages of a read. A page that lacks any of the bytes is a miss.
    fn count_lookups(&self, cached: &[Range<u64>], missing: &[Range<u64>]) {
        let [cached, missing]: [BTreeSet<u32>; 2] =
            [cached, missing].map(|ranges| ranges.iter().flat_map(pages_of).map(|(page, _)| page).collect());
        self.metrics.cache_hits.add(cached.difference(&missing).count() as f64);
        self.metrics.cache_misses.add(missing.len() as f64);
    }

    /// Reads the `cached` ranges into `pieces`. Returns the ranges that were evicted in the meantime or are
    /// damaged.
    async fn load(
        &self,
        object: u128,
        cached: Vec<Range<u64>>,
        pieces: &mut Pieces,
    ) -> Result<Vec<Range<u64>>> {
        if cached.is_empty() {
            return Ok(Vec::new());
        }
        // The buffers are allocated here and not on the blocking thread; `local_file` explains why.
        let mut reader = Reader::new(Arc::clone(&self.files), object);
        let with_buffer =
            |range: Range<u64>| (range.clone(), Vec::with_capacity((range.end - range.start) as usize));
        let buffers: Vec<_> = cached.into_iter().map(with_buffer).collect();
        let read = move || {
            let mut found = Vec::new();
            let mut lost = Vec::new();
            buffers.into_iter().for_each(|buffer| reader.read(buffer, &mut found, &mut lost));
            (found, lost)
        };
        let read = base::task::spawn_blocking_job("disk_cache", read).await;
        let (found, lost) = read.map_err(|e| Error::bug("reading the disk cache").with_source(e))?;
        pieces.extend(found.into_iter().filter(|(_, bytes)| !bytes.is_empty()));
        Ok(lost)
    }

    /// Fetches the `wanted` ranges that no other reader is already fetching, then waits for the remaining ranges. The returned ranges may
    /// overlap. A range is missing if another reader's fetch of it failed.
    async fn fetch_once<F>(
        &self,
        object: u128,
        wanted: Vec<Range<u64>>,
        fetch: &impl Fn(Range<u64>) -> F,
    ) -> Result<Vec<(Range<u64>, Bytes)>>
    where
        F: Future<Output = Result<Bytes>>,
    {
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let (leaders, followers) = self.single_flight.join(object, wanted);
        let mut fetched = fetch_ranges(leaders.iter().map(Leader::range).collect(), fetch).await?;
        leaders.iter().zip(&fetched).for_each(|(leader, (_, bytes))| leader.publish(bytes.clone()));
        if !fetched.is_empty()
            && let Err(error) = self.store(object, fetched.clone()).await
        {
            tracing::error!(%error, "fetched bytes are not cached");
        }
        // Leadership ends only now, so that no other reader fetches the ranges again before they are on the disk.
        drop(leaders);
        for follower in followers {
            fetched.extend(follower.wait().await);
        }
        Ok(fetched)
    }

    /// Writes ranges that consist of whole chunks to the disk.
    async fn store(&self, object: u128, ranges: Vec<(Range<u64>, Bytes)>) -> Result<()> {
        let files = Arc::clone(&self.files);
        let write = move || {
            for (range, bytes) in ranges {
                let mut rest = &bytes[..];
                for (page, within) in pages_of(&range) {
                    let Some(part) = rest.split_off(..within.len()) else { break };
                    files.write(PageKey { object, page }, within.start, part);
                }
            }
        };
        let written = base::task::spawn_blocking_job("disk_cache", write).await;
        written.map_err(|e| Error::bug("writing the disk cache panicked").with_source(e))
    }
}

fn check_offset(offset: u64) -> Result<()> {
    if offset > OBJECT_BYTES_MAX {
        return Err(Error::limit(format!(
            "offset {offset} is beyond the largest object the disk cache takes"
        )));
    }
    Ok(())
}

/// Cuts `part` out of `bytes`, which begin at offset `start` of the object.
fn cut(start: u64, bytes: &Bytes, part: &Range<u64>) -> Result<Bytes> {
    ranges::cut(start, bytes, part).ok_or_else(|| Error::bug(format!("the disk cache has not read {part:?}")))
}

/// Assembles `range` from `pieces`.
fn assemble(range: &Range<u64>, pieces: &Pieces) -> Result<Bytes> {
    let mut parts = Vec::with_capacity(1);
    let mut position = range.start;
    while position < range.end {
        let piece = pieces.range(..=position).next_back();
        let piece = piece.filter(|(start, bytes)| position - **start < bytes.len() as u64);
        let (start, bytes) =
            piece.ok_or_else(|| Error::bug(format!("the disk cache has not read byte {position}")))?;
        let end = range.end.min(start + bytes.len() as u64);
        parts.push(cut(*start, bytes, &(position..end))?);
        position = end;
    }
    Ok(match parts.as_slice() {
        [only] => only.clone(),
        _ => parts.concat().into(),
    })
}

#[cfg(test)]
#[expect(clippy::single_range_in_vec_init, reason = "a slice of one range is meant")]
mod tests;
