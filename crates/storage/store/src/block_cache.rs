//! Cache of open blocks, their filters and their pages, shared by all stores of a process. Entries are keyed
//! by block name, which contains the tenant and the signal.

use crate::block::{Block, BlockMeta, PagePlan, PageVerdict, SearchRegions};
use crate::metrics::PageCacheMetrics;
use base::metrics::Registry;
use base::{ByteBudget, Error, ErrorKind, Result};
use bucket::{Bucket, Rounding};
use bytes::Bytes;
use config::MemoryPlan;
use hashbrown::HashSet;
use index::keys::{LabelSummary, PartMeta};
use model::ScanStats;
use page::{CachedPage, ScanRequest, TemplateIndex};
use parking_lot::Mutex;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder};
use std::hash::Hash;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The verdicts of the pages of each block, by its name.
type VerdictCache = Cache<Arc<str>, Arc<[PageVerdict]>, ByteWeighter>;

/// Expected number of open blocks, used as initial size of the tables.
const EXPECTED_BLOCKS: usize = 1000;

/// Expected number of cached pages, used as initial size of the table.
const EXPECTED_PAGES: usize = 1000;

/// Filters are read in part if a query needs less than this fraction (1/8) of them, otherwise in full.
const PARTIAL_READ_FACTOR: u64 = 8;

/// Key indexes get this fraction (1/8) of the memory for filters. That pays off, because they let queries
/// skip more than this amount of filters.
const KEY_SHARE: u64 = 8;

/// The positions of hidden rows get this fraction (1/16) of the memory for filters.
const VERDICT_SHARE: u64 = 16;

/// Template indexes get this fraction (1/4) of the memory for tables.
const TEMPLATE_SHARE: u64 = 4;

/// All scans together may use at most this fraction (1/8) of the query memory for read-ahead.
const READ_AHEAD_SHARE: u64 = 8;

/// Cache of blocks, filters and pages. Concurrent queries for one block fetch it once. Clones share the
/// cache.
#[derive(Clone, Debug)]
pub struct BlockCache {
    bucket: Bucket,
    blocks: Arc<Cache<String, Arc<Block>, ByteWeighter>>,
    /// Filters and counts of all pages of a block, or only their filters of words.
    filters: Arc<Cache<FilterKey, SearchRegions, ByteWeighter>>,
    /// Template indexes by the names of their blocks.
    templates: Arc<Cache<Arc<str>, Arc<TemplateIndex>, ByteWeighter>>,
    pages: Arc<Cache<PageKey, WeighedPage, ByteWeighter>>,
    /// Directories, segments and label summaries of key indexes, and comparisons of the times of two blocks.
    keys: Arc<Cache<KeyRange, Bytes, ByteWeighter>>,
    /// Rows that deletions hide in each page of a block. The lock keeps searches of different pages from losing each other's results.
    verdicts: Arc<Mutex<VerdictCache>>,
    /// Whether pages keep the outcomes of filters, too.
    caches_results: bool,
    read_ahead_memory: ByteBudget,
    metrics: PageCacheMetrics,
}

/// Cache key: a hash that identifies a key index part or a summary's name, and the offset at which the cached
/// range starts.
type KeyRange = (u128, u64);

fn summary_key(name: &str) -> KeyRange {
    (xxhash_rust::xxh3::xxh3_128(name.as_bytes()), 0)
}

/// Name of a block, and the part of its search region.
type FilterKey = (Arc<str>, SearchPart);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum SearchPart {
    All,
    WordFilters,
}

/// Name of a block and number of a page in it.
type PageKey = (Arc<str>, u32);

/// Cached page. It grows while queries read more of its sections, so its weight at the last insertion is
/// stored as well.
#[derive(Clone, Debug)]
pub struct WeighedPage {
    /// Sections that were read so far, as stored and decoded.
    pub page: Arc<CachedPage>,
    weight: u64,
}

impl WeighedPage {
    /// Whether the cache knows of no earlier read of the page.
    pub fn is_new(&self) -> bool {
        self.weight == 0
    }

    /// Whether the cache holds no data of the page. It may still hold the empty entry that
    /// `BlockCache::note_read` inserts.
    pub fn is_empty(&self) -> bool {
        self.weight <= size_of::<CachedPage>() as u64
    }
}

/// Number of consecutive requests that a query has waited for because of one block. Requests that are sent at
/// the same time count once.
#[derive(Debug, Default)]
pub struct RoundTrips(AtomicU64);

#[derive(Clone, Debug)]
struct ByteWeighter;

impl quick_cache::Weighter<String, Arc<Block>> for ByteWeighter {
    fn weight(&self, name: &String, block: &Arc<Block>) -> u64 {
        name.len() as u64 + block.held_bytes()
    }
}

impl quick_cache::Weighter<FilterKey, SearchRegions> for ByteWeighter {
    fn weight(&self, (name, _): &FilterKey, search: &SearchRegions) -> u64 {
        name.len() as u64 + search.bytes()
    }
}

impl quick_cache::Weighter<Arc<str>, Arc<TemplateIndex>> for ByteWeighter {
    fn weight(&self, name: &Arc<str>, index: &Arc<TemplateIndex>) -> u64 {
        name.len() as u64 + index.held_bytes()
    }
}

impl quick_cache::Weighter<PageKey, WeighedPage> for ByteWeighter {
    fn weight(&self, (block, _): &PageKey, page: &WeighedPage) -> u64 {
        block.len() as u64 + page.weight
    }
}

impl quick_cache::Weighter<Arc<str>, Arc<[PageVerdict]>> for ByteWeighter {
    fn weight(&self, name: &Arc<str>, verdicts: &Arc<[PageVerdict]>) -> u64 {
        name.len() as u64 + PageVerdict::held_bytes(verdicts)
    }
}

impl quick_cache::Weighter<KeyRange, Bytes> for ByteWeighter {
    fn weight(&self, _: &KeyRange, bytes: &Bytes) -> u64 {
        (size_of::<(KeyRange, Bytes)>() + bytes.len()) as u64
    }
}

/// Creates a cache of tables or filters with a single shard. A sharded cache, which is the default, rejects entries that are
/// larger than one shard, so each query would decode the tables of a block with very many streams again. One lock is enough,
/// because a query takes it once for each block.
fn undivided_cache<K: Eq + Hash, V: Clone>(bytes: u64) -> Cache<K, V, ByteWeighter>
where
    ByteWeighter: quick_cache::Weighter<K, V>,
{
    let mut options = OptionsBuilder::new();
    options.estimated_items_capacity(EXPECTED_BLOCKS).weight_capacity(bytes).shards(1);
    new_cache(&options, EXPECTED_BLOCKS, bytes)
}

/// Cache of pages. Half of it is for new entries. Otherwise the pages of frequent queries, such as
/// dashboards, would displace new pages before they are used again.
fn page_cache(bytes: u64) -> Cache<PageKey, WeighedPage, ByteWeighter> {
    let mut options = OptionsBuilder::new();
    options.estimated_items_capacity(EXPECTED_PAGES).weight_capacity(bytes).hot_allocation(0.5);
    new_cache(&options, EXPECTED_PAGES, bytes)
}

fn new_cache<K: Eq + Hash, V: Clone>(
    options: &OptionsBuilder,
    expected: usize,
    bytes: u64,
) -> Cache<K, V, ByteWeighter>
where
    ByteWeighter: quick_cache::Weighter<K, V>,
{
    match options.build() {
        Ok(options) => Cache::with_options(
            options,
            ByteWeighter,
            DefaultHashBuilder::default(),
            DefaultLifecycle::default(),
        ),
        // Building the options fails only without a capacity.
        Err(_) => Cache::with_weighter(expected, bytes, ByteWeighter),
    }
}

impl BlockCache {
    /// Creates a cache over `bucket` with the sizes in `memory`.
    pub fn new(bucket: Bucket, memory: &MemoryPlan, caches_results: bool, registry: &Registry) -> Self {
        let template_bytes = memory.table_cache_bytes / TEMPLATE_SHARE;
        let blocks = undivided_cache(memory.table_cache_bytes - template_bytes);
        let key_bytes = memory.filter_cache_bytes / KEY_SHARE;
        let keys = Arc::new(undivided_cache(key_bytes));
        let verdict_bytes = memory.filter_cache_bytes / VERDICT_SHARE;
        let filters = undivided_cache(memory.filter_cache_bytes - key_bytes - verdict_bytes);
        let pages = page_cache(memory.page_cache_bytes);
        let blocks = Arc::new(blocks);
        let filters = Arc::new(filters);
        let pages = Arc::new(pages);
        Self {
            bucket,
            blocks,
            filters,
            templates: Arc::new(undivided_cache(template_bytes)),
            pages,
            keys,
            verdicts: Arc::new(Mutex::new(undivided_cache(verdict_bytes))),
            caches_results,
            read_ahead_memory: ByteBudget::new("read-ahead", memory.query_bytes / READ_AHEAD_SHARE),
            metrics: PageCacheMetrics::new(registry),
        }
    }

    /// Cached page number `position` of `block`. Empty if the page was not read before.
    pub fn cached_page(&self, block: &Block, position: u32) -> WeighedPage {
        self.pages.get(&(block.name().clone(), position)).unwrap_or_else(|| self.new_page())
    }

    /// An empty page that is not in the cache.
    pub fn new_page(&self) -> WeighedPage {
        WeighedPage { page: Arc::new(CachedPage::new(self.caches_results)), weight: 0 }
    }

    /// Size of the cache of pages.
    pub fn page_capacity_bytes(&self) -> u64 {
        self.pages.capacity()
    }

    /// Limit on the bytes that all scans have fetched ahead. They also count in the budgets of their queries.
    pub fn read_ahead_memory(&self) -> &ByteBudget {
        &self.read_ahead_memory
    }

    /// Returns the ranges of `page` that `request` needs and that are not in memory. Returns no ranges if the
    /// local disk has all of them. Does not count as a read of the page.
    pub fn remote_ranges(&self, block: &Block, page: &PagePlan, request: &ScanRequest) -> Vec<Range<u64>> {
        let is_on_disk = |ranges: &[Range<u64>]| self.bucket.is_on_disk(block.name(), ranges);
        if is_on_disk(&page.parts) {
            return Vec::new();
        }
        let Some(cached) = self.pages.peek(&(block.name().clone(), page.page)) else {
            return page.parts.clone();
        };
        if cached.page.has_floats_for(request) {
            return Vec::new();
        }
        Some(block.missing_ranges(page, &cached.page))
            .filter(|missing| !is_on_disk(missing))
            .unwrap_or_default()
    }

    /// Reinserts a page that [`BlockCache::cached_page`] returned, if its size has changed, so that the cache
    /// knows its new weight.
    pub fn insert_page(&self, block: &Block, position: u32, mut cached: WeighedPage) {
        let weight = cached.page.held_bytes();
        if weight != cached.weight {
            cached.weight = weight;
            self.pages.insert((block.name().clone(), position), cached);
            self.metrics.bytes.set(self.pages.weight() as f64);
        }
    }

    /// Remembers that a page was read, without keeping any of it.
    pub fn note_read(&self, block: &Block, position: u32) {
        self.insert_page(block, position, self.cached_page(block, position));
    }

    /// Updates the metrics after reading `hits` pages from the cache and `misses` at least partly from the
    /// bucket.
    pub fn record_lookups(&self, hits: usize, misses: usize) {
        self.metrics.hits.add(hits as f64);
        self.metrics.misses.add(misses as f64);
    }

    /// The verdict of each page of `block`; empty if none is cached.
    pub fn verdicts(&self, block: &Block) -> Arc<[PageVerdict]> {
        self.verdicts.lock().get(block.name()).unwrap_or_default()
    }

    /// Replaces the verdicts of some pages of `block`.
    pub fn insert_verdicts(&self, block: &Block, found: &[(u32, PageVerdict)]) {
        let cache = self.verdicts.lock();
        let known = cache.get(block.name()).unwrap_or_default();
        cache.insert(block.name().clone(), block.with_verdicts(&known, found));
    }

    /// Removes a page from the cache.
    pub fn remove_page(&self, block: &Block, position: u32) {
        self.pages.remove(&(block.name().clone(), position));
    }

    /// Returns the open block for `meta`. Reads its tail if it is not cached.
    ///
    /// # Errors
    /// Errors of [`BlockCache::fetch_ranges`].
    pub async fn get(
        &self,
        meta: &BlockMeta,
        stats: &ScanStats,
        round_trips: &RoundTrips,
    ) -> Result<Arc<Block>> {
        let open = async {
            let tail = meta.tail_range();
            let mut fetched = self.fetch_ranges(meta, &[tail], stats, round_trips).await?;
            let tail = fetched.pop().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
            Block::open(meta.clone(), &tail).map(Arc::new)
        };
        self.blocks.get_or_insert_async(&meta.name, open).await
    }

    /// Returns filters and counts of `block` that contain `range`. Reads and caches all of them, unless only
    /// a small part is needed, or `request` needs only the filters of words and the local disk has them.
    ///
    /// # Errors
    /// Errors of [`BlockCache::fetch_ranges`].
    pub async fn search_regions(
        &self,
        block: &Block,
        range: Range<u64>,
        request: &ScanRequest,
        stats: &ScanStats,
        round_trips: &RoundTrips,
    ) -> Result<SearchRegions> {
        let read = async |range: Range<u64>| {
            let mut fetched =
                self.fetch_ranges(block.meta(), std::slice::from_ref(&range), stats, round_trips).await?;
            let bytes =
                fetched.pop().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
            block.check_search(range, bytes)
        };
        let key = (block.name().clone(), SearchPart::All);
        let all = block.search_range();
        if let Some(cached) = self.filters.get(&key) {
            return Ok(cached);
        }
        let len = |range: &Range<u64>| range.end.saturating_sub(range.start);
        let is_small_part_of = |whole: &Range<u64>| len(&range) * PARTIAL_READ_FACTOR < len(whole);
        // A request to an object store would also fetch the bytes between the word filters.
        if request.needs_only_word_filters()
            && !is_small_part_of(&block.search_range_for(request))
            && self.bucket.is_on_disk(block.name(), std::slice::from_ref(&all))
        {
            let read = async {
                let filters =
                    self.fetch_ranges(block.meta(), &block.word_filter_ranges(), stats, round_trips).await?;
                Ok(block.check_word_filters(&filters))
            };
            return self.filters.get_or_insert_async(&(key.0, SearchPart::WordFilters), read).await;
        }
        if is_small_part_of(&all) {
            return read(range).await;
        }
        self.filters.get_or_insert_async(&key, read(all)).await
    }

    /// Returns the template index of `block`. Runs `read` if it is not cached.
    ///
    /// # Errors
    /// Errors of `read`.
    pub async fn template_index(
        &self,
        block: &Block,
        read: impl Future<Output = Result<TemplateIndex>>,
    ) -> Result<Arc<TemplateIndex>> {
        self.templates.get_or_insert_async(block.name(), async { read.await.map(Arc::new) }).await
    }

    /// Reads `ranges` of a block at the same time and adds the cost to `stats`.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]; [`ErrorKind::Corrupt`], even if the object is missing. The caller asked
    /// for rows, so [`ErrorKind::Missing`] would be misleading.
    pub async fn fetch_ranges(
        &self,
        meta: &BlockMeta,
        ranges: &[Range<u64>],
        stats: &ScanStats,
        round_trips: &RoundTrips,
    ) -> Result<Vec<Bytes>> {
        self.fetch_rounded(meta, ranges, Rounding::Chunks, stats, round_trips).await
    }

    /// Like [`BlockCache::fetch_ranges`]. `rounding` says how much more the disk cache fetches.
    ///
    /// # Errors
    /// Errors of [`BlockCache::fetch_ranges`].
    pub async fn fetch_rounded(
        &self,
        meta: &BlockMeta,
        ranges: &[Range<u64>],
        rounding: Rounding,
        stats: &ScanStats,
        round_trips: &RoundTrips,
    ) -> Result<Vec<Bytes>> {
        let requests = AtomicU64::new(0);
        let round = round_trips.0.load(Ordering::Relaxed) + 1;
        let fetched =
            self.bucket.get_ranges_anywhere(&meta.name, meta.size_bytes, ranges, rounding, &requests).await;
        let requests = requests.into_inner();
        if requests > 0 {
            round_trips.0.fetch_max(round, Ordering::Relaxed);
            stats.bucket_rounds.fetch_max(round, Ordering::Relaxed);
        }
        stats.bucket_requests.fetch_add(requests, Ordering::Relaxed);
        let bytes = ranges.iter().map(|range| range.end.saturating_sub(range.start)).sum();
        stats.fetched_bytes.fetch_add(bytes, Ordering::Relaxed);
        fetched.map_err(|error| match error.kind() {
            ErrorKind::Missing => {
                let name = &meta.name;
                let rfc3339 = model::time::rfc3339;
                let min = rfc3339(meta.min_ns);
                let max = rfc3339(meta.max_ns);
                Error::corrupt(format!(
                    "block {name} with data from {min} to {max} is in the catalogue, but its object is \
                     missing in the bucket: restore it from a backup"
                ))
                .with_source(error)
            }
            _ => error,
        })
    }

    /// Returns a directory or a segment from the key index `part` called `name`.
    ///
    /// # Errors
    /// Errors of [`Bucket::get_ranges`].
    pub async fn key_range(
        &self,
        name: &str,
        part: &PartMeta,
        range: Range<u64>,
        stats: &ScanStats,
    ) -> Result<Bytes> {
        let key = (part.hash, range.start);
        let read = async {
            let ranges = std::slice::from_ref(&range);
            // A lookup of many keys reads many neighbouring segments.
            let mut fetched = self
                .bucket
                .get_ranges_anywhere(name, part.size_bytes, ranges, Rounding::Pages, &stats.bucket_requests)
                .await?;
            let bytes =
                fetched.pop().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))?;
            stats.fetched_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
            Ok(bytes)
        };
        self.keys.get_or_insert_async(&key, read).await
    }

    /// Returns the label summary `name` of a key index.
    ///
    /// # Errors
    /// Errors of [`Bucket::get`]; [`ErrorKind::Corrupt`].
    pub async fn label_summary(&self, name: &str) -> Result<Bytes> {
        let read = async {
            let bytes = self.bucket.unless_away(self.bucket.get(name)).await?;
            LabelSummary::check(&bytes).map(|()| bytes)
        };
        self.keys.get_or_insert_async(&summary_key(name), read).await
    }

    /// Returns the cached result of comparing two blocks' times, which `hash` identifies. Runs `compare` if
    /// it is not cached.
    ///
    /// # Errors
    /// Errors of `compare`.
    pub async fn shared_times(
        &self,
        hash: u128,
        compare: impl Future<Output = Result<Bytes>>,
    ) -> Result<Bytes> {
        self.keys.get_or_insert_async(&(hash, 0), compare).await
    }

    /// Removes a label summary that was written again.
    pub fn remove_label_summary(&self, name: &str) {
        self.keys.remove(&summary_key(name));
    }

    /// Removes what was read of a damaged part of a key index.
    pub fn remove_key_part(&self, part: &PartMeta) {
        self.keys.retain(|(hash, _), _| *hash != part.hash);
    }

    /// Drops all blocks except for `names` from memory and from the cache on the disk, because their objects were deleted.
    ///
    /// # Errors
    /// Errors of [`Bucket::retain_cached`].
    pub async fn retain(&self, names: &HashSet<&str>) -> Result<()> {
        self.blocks.retain(|name, _| names.contains(&**name));
        self.filters.retain(|(name, _), _| names.contains(&**name));
        self.templates.retain(|name, _| names.contains(&**name));
        self.pages.retain(|(name, _), _| names.contains(&**name));
        self.verdicts.lock().retain(|name, _| names.contains(&**name));
        self.bucket.retain_cached(&Vec::from_iter(names.iter().copied())).await
    }

    /// Removes a block whose object was deleted.
    pub fn remove(&self, name: &str) {
        if let Some((_, block)) = self.blocks.remove(name) {
            (0..block.page_count() as u32)
                .for_each(|page| drop(self.pages.remove(&(block.name().clone(), page))));
        }
        for part in [SearchPart::All, SearchPart::WordFilters] {
            self.filters.remove(&(Arc::<str>::from(name), part));
        }
        self.templates.remove(name);
        self.verdicts.lock().remove(name);
        self.bucket.note_deleted(name);
    }
}
