//! Sequential reader of a block.
//!
//! The cursor does no I/O itself. Its caller repeats these steps: fetch the `ranges_to_fetch`, pass the bytes
//! to `add_fetched`, call `decode_next`, and take the result with `next_stream` and `next_run`.
//! `Engine::read_next_run` does all of this for one run.

use crate::block::{Block, Layout, PagePlan, PlannedRun, sort_key};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use base::{ByteBudget, Error, Lease, Result};
use bytes::Bytes;
use model::{Labels, RowColumns, ScanStats, Stream, TimeRange};
use page::ScanRequest;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

/// Approximate number of stored bytes that are fetched at once.
const FETCH_BYTES: u64 = 1 << 20;

/// Approximate bytes of rows that are decoded at once if the runs of a stream lie in several time slices.
const BATCH_BYTES: u64 = page::PAGE_BYTES;

/// Sort key of a stream in a block, see [`sort_key`].
pub type SortKey = (Vec<u8>, Labels);

/// Runs that are decoded together, grouped by page. All runs of a batch come before those of the next batch.
type Batch = Vec<PagePlan>;

/// Cursor over the runs of some streams of a block. The runs of each stream come oldest first. Streams ascend if the block has no
/// time slices, and after [`BlockCursor::seek`].
pub struct BlockCursor {
    /// Block that is being read.
    pub block: Arc<Block>,
    request: ScanRequest,
    /// Number of rows in all runs.
    row_count: u64,
    /// All pages with runs of the streams, in the order of the block.
    pages: Vec<PagePlan>,
    /// The time range that `seek` has set, whose rows are returned sorted by stream. `None` if all rows are
    /// returned in the order of the block.
    window: Option<TimeRange>,
    /// Batches that were not decoded yet.
    pending: VecDeque<Batch>,
    /// Positions in `pages` of the pages whose bytes were requested.
    requested: Vec<usize>,
    /// Stored bytes of pages, by their positions in `pages`.
    fetched: BTreeMap<usize, Vec<Bytes>>,
    /// Runs of the last decoded batch, by ordinal.
    runs: VecDeque<(u32, RowColumns)>,
    /// The ordinal, the stream and the sort key of the next run.
    next: Option<(u32, Arc<Stream>, SortKey)>,
    /// Memory of fetched and decoded pages.
    lease: Lease,
    /// Sizes of the last two decoded batches. Rows of the older one may still wait to be merged.
    decoded_bytes: [u64; 2],
}

impl BlockCursor {
    /// Creates a cursor over the streams `ordinals` of `block`, ascending. Its memory counts against `budget`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`], [`base::ErrorKind::Limit`].
    pub fn new(block: Arc<Block>, ordinals: &[u32], budget: &ByteBudget) -> Result<Self> {
        let request = ScanRequest::all();
        let pages = block.plan(ordinals, &request).pages;
        Ok(Self {
            block,
            request,
            row_count: pages.iter().flat_map(|page| &page.runs).map(|run| run.rows).sum(),
            window: None,
            pending: pages.iter().map(|page| vec![page.clone()]).collect(),
            pages,
            requested: Vec::new(),
            fetched: BTreeMap::new(),
            runs: VecDeque::new(),
            next: None,
            lease: budget.lease(0)?,
            decoded_bytes: [0; 2],
        })
    }

    /// Number of rows of all its streams.
    pub fn row_count(&self) -> u64 {
        self.row_count
    }

    /// All pages with runs of its streams.
    pub fn pages(&self) -> &[PagePlan] {
        &self.pages
    }

    /// All runs of its streams.
    pub fn planned_runs(&self) -> impl Iterator<Item = &PlannedRun> {
        self.pages.iter().flat_map(|page| &page.runs)
    }

    /// Starts again with the rows in `window`, sorted by stream and time. Windows must ascend.
    pub fn seek(&mut self, window: TimeRange) {
        let is_inside = |run: &&PlannedRun| window.overlaps(run.min_ns, run.max_ns);
        let of_page = |(at, page): (usize, &'_ PagePlan)| -> Vec<(usize, PlannedRun)> {
            page.runs.iter().filter(is_inside).map(|run| (at, *run)).collect()
        };
        let mut runs: Vec<_> = self.pages.iter().enumerate().flat_map(of_page).collect();
        runs.sort_by_key(|(_, run)| run.ordinal);
        // Cut the runs into batches of about `BATCH_BYTES`. Each batch groups its runs by the page's position
        // in `pages`.
        let mut batches = Vec::<BTreeMap<usize, Vec<PlannedRun>>>::new();
        let mut bytes = 0u64;
        for (at, run) in runs {
            bytes = bytes.saturating_add(run.bytes);
            if batches.is_empty() || bytes > BATCH_BYTES {
                batches.push(BTreeMap::new());
                bytes = run.bytes;
            }
            if let Some(batch) = batches.last_mut() {
                batch.entry(at).or_default().push(run);
            }
        }
        let plan = |(at, runs): (usize, Vec<PlannedRun>)| {
            let PagePlan { page, parts, decoded_bytes, .. } = &self.pages[at];
            PagePlan { page: *page, runs, parts: parts.clone(), decoded_bytes: *decoded_bytes, counted: None }
        };
        self.pending = batches.into_iter().map(|batch| batch.into_iter().map(plan).collect()).collect();
        (self.window, self.next, self.request.range) = (Some(window), None, window);
        self.runs.clear();
        self.lease.shrink(std::mem::take(&mut self.decoded_bytes).iter().sum());
        self.drop_fetched(|page| page.max_ns() < window.start_ns);
    }

    fn position_of(&self, page: &PagePlan) -> usize {
        self.pages.partition_point(|other| other.page < page.page)
    }

    fn drop_fetched(&mut self, is_done: impl Fn(&PagePlan) -> bool) {
        let done = self.fetched.extract_if(.., |at, _| is_done(&self.pages[*at]));
        self.lease.shrink(done.map(|(at, _)| self.pages[at].fetch_bytes()).sum());
    }

    /// Ranges that must be fetched and passed to [`BlockCursor::add_fetched`] before
    /// [`BlockCursor::decode_next`]. Empty if enough pages are in memory, or at the end of the block.
    ///
    /// # Errors
    /// [`base::ErrorKind::Limit`] when the budget is spent.
    pub fn ranges_to_fetch(&mut self) -> Result<Vec<Range<u64>>> {
        let Some(batch) = self.pending.front().filter(|_| self.runs.is_empty()) else {
            return Ok(Vec::new());
        };
        let is_missing = |at: &usize| !self.fetched.contains_key(at);
        let mut wanted: Vec<usize> =
            batch.iter().map(|page| self.position_of(page)).filter(is_missing).collect();
        let Some(last) = wanted.last().copied() else { return Ok(Vec::new()) };
        let mut bytes: u64 = wanted.iter().map(|at| self.pages[*at].fetch_bytes()).sum();
        // The following pages are needed soon, in this window or the next ones.
        for at in (last + 1..self.pages.len()).take_while(is_missing) {
            if bytes + self.pages[at].fetch_bytes() > FETCH_BYTES {
                break;
            }
            bytes += self.pages[at].fetch_bytes();
            wanted.push(at);
        }
        self.lease.grow(bytes)?;
        self.requested = wanted;
        Ok(self.requested.iter().flat_map(|at| &self.pages[*at].parts).cloned().collect())
    }

    /// Adds the bytes of the requested ranges.
    pub fn add_fetched(&mut self, mut parts: VecDeque<Bytes>) {
        for at in std::mem::take(&mut self.requested) {
            let count = self.pages[at].parts.len().min(parts.len());
            self.fetched.insert(at, parts.drain(..count).collect());
        }
    }

    /// Decodes the next batch if all runs of the last one were taken. Returns false if it has no rows in the window, so that the
    /// one after it must be fetched and decoded; that happens only after [`BlockCursor::seek`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Limit`] when the budget is spent.
    pub fn decode_next(&mut self) -> Result<bool> {
        if self.runs.is_empty()
            && let Some(batch) = self.pending.pop_front()
        {
            self.decode(&batch)?;
        }
        let Some((ordinal, _)) = self.runs.front() else {
            return match (self.pending.is_empty(), self.window) {
                (true, _) => {
                    self.next = None;
                    Ok(true)
                }
                (false, Some(_)) => Ok(false),
                (false, None) => Err(Error::corrupt("a page has no rows")),
            };
        };
        if self.next.as_ref().is_none_or(|(current, ..)| current != ordinal) {
            let stream = self.block.stream(*ordinal)?;
            let key = sort_key(&stream.labels);
            let ascends = self.window.is_some() || self.block.layout() == Layout::ByStream;
            if ascends && self.next.as_ref().is_some_and(|(_, _, last)| *last >= key) {
                return Err(Error::corrupt(format!("stream {} is out of order", stream.labels)));
            }
            self.next = Some((*ordinal, stream, key));
        }
        Ok(true)
    }

    fn decode(&mut self, batch: &Batch) -> Result<()> {
        let row_bytes =
            batch.iter().flat_map(|page| &page.runs).map(|run| run.bytes).fold(0, u64::saturating_add);
        let page_bytes = batch.iter().map(|page| page.decoded_bytes).max().unwrap_or(0);
        self.lease.shrink(self.decoded_bytes[1]);
        self.decoded_bytes = [0, self.decoded_bytes[0]];
        self.lease.grow(row_bytes.max(page_bytes))?;
        self.decoded_bytes[0] = row_bytes.max(page_bytes);
        let mut runs = Vec::new();
        for page in batch {
            let missing = || Error::bug(format!("page {} was not fetched", page.page));
            let parts = self.fetched.get(&self.position_of(page)).ok_or_else(missing)?;
            runs.extend(self.block.scan_page(page, parts, &self.request, &ScanStats::default())?);
        }
        runs.sort_by_key(|(ordinal, _)| *ordinal);
        self.runs = runs.into_iter().map(|(ordinal, rows)| (ordinal, rows.into_plain())).collect();
        // Later batches and windows read the same pages of a time slice again.
        if self.window.is_none() || self.block.layout() == Layout::ByStream {
            let next = self.pending.front().and_then(|batch| batch.first()).map(|page| page.page);
            self.drop_fetched(|page| next.is_none_or(|next| page.page < next));
        }
        Ok(())
    }

    /// Stream of the next run, or `None` at the end. [`BlockCursor::decode_next`] must be called before.
    pub fn next_stream(&self) -> Option<(&Arc<Stream>, &SortKey)> {
        self.next.as_ref().map(|(_, stream, key)| (stream, key))
    }

    /// Takes the next run.
    pub fn next_run(&mut self) -> Option<RowColumns> {
        self.runs.pop_front().map(|(_, rows)| rows)
    }
}

impl Engine {
    /// Passes the next run of `cursor` to `read` on a compute thread. Returns `None` at the end.
    ///
    /// # Errors
    /// Errors of reading the block.
    pub async fn read_next_run<T: Send + 'static>(
        &self,
        mut cursor: BlockCursor,
        read: impl FnOnce(&Stream, RowColumns) -> T + Send + 'static,
    ) -> Result<Option<(BlockCursor, T)>> {
        let ranges = cursor.ranges_to_fetch()?;
        if !ranges.is_empty() {
            let stats = ScanStats::default();
            let round_trips = RoundTrips::default();
            let parts =
                self.block_cache.fetch_ranges(cursor.block.meta(), &ranges, &stats, &round_trips).await?;
            cursor.add_fetched(parts.into());
        }
        let step = move || {
            cursor.decode_next()?;
            let stream = cursor.next_stream().map(|(stream, _)| stream.clone());
            Ok(stream.zip(cursor.next_run()).map(|(stream, rows)| (cursor, read(&stream, rows))))
        };
        self.pool.run(step).await?
    }
}
