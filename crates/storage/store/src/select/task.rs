//! Scan tasks: each reads some pages of a block or some runs of a head.
//!
//! `ScanTask::start` picks the method. Counted pages and blocks already have their result, and
//! `scan_head_runs` reads a head. `CachedPagesScan` reads pages, by alternating between fetching the ranges
//! that the page cache lacks and scanning. From a local disk it fetches only the sections that a page needs
//! first, and repeats the scan if it turns out to need another.

use super::page_search::PageDeletions;
use super::plan::ReadPlan;
use super::read_ahead::Prefetches;
use super::read_order::{KeyRange, ReadOrder};
use super::run_merger::{RunOrigin, SourceRun};
use crate::block::{Block, CountedRows, PagePlan};
use crate::block_cache::{BlockCache, RoundTrips, WeighedPage};
use crate::damage::{DamagedPart, skip_damaged};
use crate::engine::Engine;
use crate::head::{Head, HeadContent, RunView, StreamId};
use crate::lost_block_list::LostBlockList;
use base::{Error, Pool, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use model::select::BoxFuture;
use model::{
    Completeness, Deletion, FLOAT_BODY_BYTES, Labels, ReducedRows, RowColumns, RunRows, ScanStats,
    SpanColumns, SpanRows,
};
use page::{HiddenRows, ScanRequest};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

/// Memory of a row of a head in a task, in addition to its bytes.
const HEAD_ROW_BYTES: u64 = 24;

/// Maximum number of samples of a head that are read on the current thread.
const SHORT_SCAN_FLOATS: u64 = 4096;

/// Maximum scan attempts for a page whose large sections are not fetched. Each attempt fetches only the
/// section that it needs, except the last, which fetches all.
const ATTEMPTS_MAX: u32 = 3;

/// Once a query has fetched this much, further pages are cached only at their second read. A long scan then reuses the same few
/// buffers, instead of paying a page fault for every 4 KiB and displacing the pages of dashboards.
const FIRST_READ_CACHED_BYTES: u64 = 8 << 20;

/// Unit of work of a scan. Returns the rows of some streams from one source.
#[derive(Debug)]
pub struct ScanTask {
    /// Keys that the rows cover.
    pub keys: KeyRange,
    /// Runs that the merger expects from this task. For counted pages they are added by
    /// [`ScanTask::split_overlapping`].
    pub expected: Vec<ExpectedRun>,
    /// Number of the block or head.
    pub source: u32,
    /// Data to read.
    pub input: TaskInput,
}

/// Data that a task reads.
#[derive(Debug)]
pub enum TaskInput {
    Pages(Arc<OpenBlock>, Vec<PagePlan>),
    /// Pages of a block whose counts are sufficient, so that no rows are read.
    CountedPages(Arc<OpenBlock>, Vec<CountedPage>),
    /// Result for a whole block, computed from its counts. The merger expects runs only of the streams that
    /// overlap another source in time.
    CountedBlock(Arc<OpenBlock>, CountedRows),
    /// Runs of a head, in the order of the expected runs.
    HeadRuns(Arc<Head>, Vec<(StreamId, RunView)>),
}

/// Page that is answered from its counts, and the runs that the merger expects from it.
pub type CountedPage = (PagePlan, Vec<ExpectedRun>);

/// Run that the merger expects: number of its stream, and the near key it was registered with.
pub type ExpectedRun = (u32, i64);

/// Open block of a selection.
#[derive(Debug)]
pub struct OpenBlock {
    pub block: Arc<Block>,
    /// Ordinals of the selected streams, ascending, with their numbers in the merger.
    pub streams: Vec<(u32, u32)>,
    /// Far key of all selected rows of the block.
    pub far: i64,
    /// Requests to the bucket that had to wait for each other.
    pub round_trips: RoundTrips,
}

/// Result of a task.
#[derive(Debug, Default)]
pub struct TaskOutput {
    /// Runs with the numbers of their streams.
    pub runs: Vec<(u32, SourceRun)>,
    /// Rows that each stand for several rows, computed from counts. They may belong to several streams that
    /// the selection does not tell apart, and have the number of one of them. No other rows of these streams
    /// overlap them.
    pub counted: Vec<(u32, ReducedRows)>,
    /// Set if `counted` has the result for a whole block.
    pub counted_block: Option<Arc<OpenBlock>>,
}

impl ScanTask {
    /// Memory that the task and its result take, in bytes.
    pub fn cost_bytes(&self) -> u64 {
        match &self.input {
            TaskInput::Pages(_, pages) => {
                pages.iter().map(|page| page.decoded_bytes + page.fetch_bytes()).sum()
            }
            // The memory was reserved with the plan.
            TaskInput::CountedPages(..) | TaskInput::CountedBlock(..) => 0,
            TaskInput::HeadRuns(_, runs) => {
                runs.iter().map(|(_, run)| run.stats.bytes + HEAD_ROW_BYTES * run.stats.rows).sum()
            }
        }
    }

    /// Stored bytes of the sections that the task is planned to read.
    pub fn stored_bytes(&self) -> u64 {
        match &self.input {
            TaskInput::Pages(_, pages) => pages.iter().map(PagePlan::fetch_bytes).sum(),
            _ => 0,
        }
    }

    /// Number of pages whose rows the task reads.
    pub fn page_count(&self) -> u64 {
        match &self.input {
            TaskInput::Pages(_, pages) => pages.len() as u64,
            _ => 0,
        }
    }

    pub fn add_counted_page(&mut self, page: PagePlan, expected: Vec<ExpectedRun>) {
        if let TaskInput::CountedPages(_, pages) = &mut self.input {
            pages.push((page, expected));
        }
    }

    /// Splits off the counted pages with a stream that overlaps another source. Duplicates can only be found
    /// by reading the rows, so these pages get tasks that read them.
    pub fn split_overlapping(
        mut self,
        order: ReadOrder,
        overlaps_other_source: impl Fn(u32, KeyRange) -> bool,
    ) -> (Self, Vec<Self>) {
        let task_keys = self.keys;
        let source = self.source;
        let mut read_tasks = Vec::new();
        if let TaskInput::CountedPages(block, pages) = &mut self.input {
            for (page, expected) in std::mem::take(pages) {
                let keys = order.key_range(page.min_ns(), page.max_ns());
                let keys = keys.intersection(task_keys).unwrap_or(task_keys);
                if expected.iter().any(|(stream, _)| overlaps_other_source(*stream, keys)) {
                    let input = TaskInput::Pages(block.clone(), vec![page]);
                    read_tasks.push(Self { keys, expected, source, input });
                } else {
                    self.expected.extend_from_slice(&expected);
                    pages.push((page, expected));
                }
            }
        }
        (self, read_tasks)
    }

    /// Splits off the pages with a run that overlaps another source, and returns them as a new task. If all
    /// pages have such a run, none is split off. The flag says whether the pages that stay in this task
    /// overlap.
    pub fn split_pages(
        &mut self,
        order: ReadOrder,
        overlaps_other_source: impl Fn(u32, KeyRange) -> bool,
    ) -> (Option<Self>, bool) {
        let TaskInput::Pages(block, pages) = &mut self.input else { return (None, false) };
        // `expected` has the runs of all pages in order, so each page takes its own from the front.
        let mut expected = self.expected.as_slice();
        let [mut apart, mut overlapping]: [(Vec<PagePlan>, Vec<ExpectedRun>); 2] = Default::default();
        for page in std::mem::take(pages) {
            let keys = page
                .runs
                .iter()
                .filter_map(|run| order.key_range(run.min_ns, run.max_ns).intersection(self.keys));
            let own = expected.split_off(..keys.clone().count()).unwrap_or_default();
            let has_overlap =
                own.iter().zip(keys).any(|((stream, _), keys)| overlaps_other_source(*stream, keys));
            let (pages, runs) = if has_overlap { &mut overlapping } else { &mut apart };
            runs.extend_from_slice(own);
            pages.push(page);
        }
        debug_assert!(expected.is_empty(), "each run in the time range is expected");
        if apart.0.is_empty() {
            *pages = overlapping.0;
            return (None, true);
        }
        let input = TaskInput::Pages(block.clone(), overlapping.0);
        (*pages, self.expected) = apart;
        let other = Self { keys: self.keys, expected: overlapping.1, source: self.source, input };
        (Some(other).filter(|other| !other.expected.is_empty()), false)
    }

    /// All blocks with rows at this key or nearer must be open before the task starts. Only then is it known
    /// which streams overlap.
    pub fn requires_open_until(&self) -> i64 {
        match &self.input {
            TaskInput::Pages(block, _)
            | TaskInput::CountedPages(block, _)
            | TaskInput::CountedBlock(block, _) => block.far,
            TaskInput::HeadRuns(..) => self.keys.far,
        }
    }

    /// Starts the task so that it skips deleted rows. Pages that have not been searched for `deletions` yet are searched first.
    pub fn start_without(
        self,
        deletions: Arc<PageDeletions>,
        engine: &Arc<Engine>,
        request: ScanRequest,
        plan: &ReadPlan,
        prefetches: Prefetches,
    ) -> StartedTask {
        let TaskInput::Pages(open, pages) = &self.input else {
            return self.start(engine, request, plan, prefetches);
        };
        let hidden = deletions.known(&engine.block_cache, &open.block);
        if pages.iter().all(|page| hidden.knows(page.page)) {
            return self.start(engine, request, &ReadPlan { hidden, ..plan.clone() }, prefetches);
        }
        let open = open.clone();
        let pages: Vec<u32> = pages.iter().map(|page| page.page).collect();
        let engine = engine.clone();
        let plan = plan.clone();
        let output = async move {
            let costs = (&*plan.stats, &open.round_trips);
            let (hidden, searched) = deletions.search(&engine, &open.block, pages, costs).await;
            if let Err(error) = searched {
                engine.skip_unreadable(open.block.meta(), error, &plan.completeness).await?;
            }
            let started = self.start(&engine, request, &ReadPlan { hidden, ..plan }, prefetches);
            started.output.await
        };
        StartedTask { fetches: true, output: Box::pin(output) }
    }

    /// Starts the task. Rows of blocks have the columns that `request` projects, rows of heads have all columns.
    pub fn start(
        self,
        engine: &Arc<Engine>,
        request: ScanRequest,
        plan: &ReadPlan,
        prefetches: Prefetches,
    ) -> StartedTask {
        let stats = plan.stats.clone();
        let pool = plan.pool.clone();
        match self.input {
            TaskInput::Pages(block, pages) => {
                let scan = CachedPagesScan::new(engine, self.source, block, pages, request, plan, prefetches);
                let engine = engine.clone();
                if scan.needs_fetch() {
                    return StartedTask { fetches: true, output: Box::pin(scan.finish(engine, pool)) };
                }
                // Further steps read only from the local disk, which needs no polling.
                let first_step = pool.run(move || scan.run(&[]));
                let output = async move { first_step.await??.finish(engine, pool).await };
                StartedTask { fetches: false, output: Box::pin(output) }
            }
            TaskInput::CountedPages(block, pages) => {
                StartedTask::done(counted_pages_output(&block, pages, &stats))
            }
            TaskInput::CountedBlock(block, rows) => {
                StartedTask::done(counted_block_output(block, rows, &stats))
            }
            TaskInput::HeadRuns(head, runs) => {
                let source = self.source;
                let streams = self.expected.into_iter().map(|(stream, _)| stream);
                let runs: Vec<_> = streams.zip(runs).collect();
                let rows: u64 = runs.iter().map(|(_, (_, run))| run.stats.rows).sum();
                let is_short = request.returns_floats() && rows <= SHORT_SCAN_FLOATS;
                let scan =
                    move || scan_head_runs(source, &head, &runs, &request, &stats).with_spans_for(&request);
                if is_short {
                    StartedTask::computing(async move { pool.run_unless_short(true, scan).await })
                } else {
                    StartedTask::computing(pool.run(scan))
                }
            }
        }
    }
}

/// Task that runs, or waits for the bucket.
pub struct StartedTask {
    /// Whether the output must be polled continuously, because the task reads from the bucket. Other tasks
    /// make progress on the pool without being polled.
    pub fetches: bool,
    pub output: BoxFuture<'static, Result<TaskOutput>>,
}

impl StartedTask {
    fn computing(output: impl Future<Output = Result<Result<TaskOutput>>> + Send + 'static) -> Self {
        Self { fetches: false, output: Box::pin(async move { output.await? }) }
    }

    fn done(output: TaskOutput) -> Self {
        Self { fetches: false, output: Box::pin(std::future::ready(Ok(output))) }
    }
}

fn counted_pages_output(block: &OpenBlock, pages: Vec<CountedPage>, stats: &ScanStats) -> TaskOutput {
    stats.pages_counted.fetch_add(pages.len() as u64, Relaxed);
    let rows = pages.into_iter().flat_map(|(page, _)| page.counted).flatten();
    TaskOutput { counted: with_stream_numbers(block, rows, stats), ..TaskOutput::default() }
}

fn counted_block_output(block: Arc<OpenBlock>, rows: CountedRows, stats: &ScanStats) -> TaskOutput {
    let pages = block.block.page_count() as u64;
    stats.blocks.fetch_add(1, Relaxed);
    stats.pages_considered.fetch_add(pages, Relaxed);
    stats.pages_counted.fetch_add(pages, Relaxed);
    let counted = with_stream_numbers(&block, rows.into_iter(), stats);
    TaskOutput { counted, counted_block: Some(block), ..TaskOutput::default() }
}

/// Replaces the ordinals of streams by their numbers in the merger, and adds the rows to `stats`.
fn with_stream_numbers(
    block: &OpenBlock,
    rows: impl Iterator<Item = (u32, ReducedRows)>,
    stats: &ScanStats,
) -> Vec<(u32, ReducedRows)> {
    let rows: Vec<_> =
        rows.filter_map(|(ordinal, rows)| Some((block.stream_number(ordinal)?, rows))).collect();
    let counts = rows.iter().flat_map(|(_, rows)| rows.counts.iter().flatten());
    stats.rows_passed.fetch_add(counts.map(|count| u64::from(*count)).sum(), Relaxed);
    rows
}

/// A scan of pages that may be partly cached.
struct CachedPagesScan {
    source: u32,
    open: Arc<OpenBlock>,
    /// Pages that are not in `output` yet.
    pages: Vec<PendingPage>,
    output: TaskOutput,
    prefetches: Prefetches,
    /// See [`ReadPlan::cached_bytes`].
    cached_bytes: Arc<AtomicU64>,
    request: ScanRequest,
    stats: Arc<ScanStats>,
    cache: BlockCache,
    lost_blocks: Arc<LostBlockList>,
    completeness: Completeness,
}

/// Page that waits for its scan.
struct PendingPage {
    plan: PagePlan,
    /// Set if some rows of the planned runs are hidden.
    hidden: Option<Arc<HiddenRows>>,
    cached: WeighedPage,
    /// Ranges that are fetched before the next scan.
    missing: Vec<Range<u64>>,
    /// Number of scans that may still fail for lack of a section. At 0, all missing ranges are fetched before
    /// the next scan.
    attempts_left: u32,
    /// Whether missing ranges were fetched ahead. They share a large buffer then.
    is_prefetched: bool,
    /// Whether the page stays out of the cache, because this scan has already filled the cache.
    bypasses_cache: bool,
    /// Whether any range was not in the cache.
    is_miss: bool,
}

impl CachedPagesScan {
    fn new(
        engine: &Engine,
        source: u32,
        open: Arc<OpenBlock>,
        mut pages: Vec<PagePlan>,
        request: ScanRequest,
        plan: &ReadPlan,
        prefetches: Prefetches,
    ) -> Self {
        let has_hidden = pages.iter().any(|page| plan.hidden.of(page.page).is_some());
        let request = if has_hidden { request.with_own_attribute_names() } else { request };
        pages.retain_mut(|page| plan.hidden.keep_visible_runs(page));
        let hidden_pages = &plan.hidden;
        // The request may project more columns than the one that the pages were planned for.
        open.block.set_fetch_ranges(&mut pages, &request);
        let cache = engine.block_cache.clone();
        // Further pages would displace the first ones of the same scan, so its repetition would find none of them.
        let is_cache_full = plan.cached_bytes.load(Relaxed) >= cache.page_capacity_bytes();
        let pending = |plan: PagePlan| {
            let cached = cache.cached_page(&open.block, plan.page);
            let bypasses_cache = is_cache_full && cached.is_empty();
            let cached = if bypasses_cache { cache.new_page() } else { cached };
            let hidden = hidden_pages.of(plan.page).map(|hidden| &hidden.rows);
            let hidden =
                hidden.filter(|rows| plan.runs.iter().any(|run| rows.count_in(run.position) > 0)).cloned();
            let is_decoded = hidden.is_none() && cached.page.has_floats_for(&request);
            let all = if is_decoded { Vec::new() } else { open.block.missing_ranges(&plan, &cached.page) };
            let is_prefetched = all.iter().any(|range| prefetches.contains(range));
            // A request to an object store takes as long as the transfer of a whole page, so only the disk is read by section.
            let by_section =
                !all.is_empty() && !is_prefetched && engine.bucket.is_on_disk(open.block.name(), &all);
            let first =
                by_section.then(|| open.block.first_missing_ranges(&plan, &cached.page, &request)).flatten();
            let (missing, attempts_left) = first.map_or((all, 0), |first| (first, ATTEMPTS_MAX));
            PendingPage {
                plan,
                hidden,
                cached,
                missing,
                attempts_left,
                is_prefetched,
                bypasses_cache,
                is_miss: false,
            }
        };
        let pages = pages.into_iter().map(pending).collect();
        let lost_blocks = engine.lost_blocks.clone();
        let stats = plan.stats.clone();
        let completeness = plan.completeness.clone();
        Self {
            source,
            open,
            pages,
            output: TaskOutput::default(),
            prefetches,
            cached_bytes: plan.cached_bytes.clone(),
            request,
            stats,
            cache,
            lost_blocks,
            completeness,
        }
    }

    fn needs_fetch(&self) -> bool {
        self.pages.iter().any(|page| !page.missing.is_empty())
    }

    /// Fetches and scans until no page is left. If the block cannot be read, its remaining pages are left out.
    async fn finish(mut self, engine: Arc<Engine>, pool: Pool) -> Result<TaskOutput> {
        while !self.pages.is_empty() {
            let fetched = match self.fetch_missing().await {
                Ok(fetched) => fetched,
                Err(error) => {
                    self.cache.record_lookups(0, self.pages.len());
                    engine.skip_unreadable(self.open.block.meta(), error, &self.completeness).await?;
                    break;
                }
            };
            self = pool.run(move || self.run(&fetched)).await??;
        }
        Ok(self.output)
    }

    /// Returns the missing ranges of all pages. Fetches the ranges that were not prefetched.
    async fn fetch_missing(&self) -> Result<Vec<Bytes>> {
        let mut found = Vec::new();
        let mut rest = Vec::new();
        for range in self.pages.iter().flat_map(|page| &page.missing) {
            let bytes = self.prefetches.get(range).await;
            rest.extend(bytes.is_none().then(|| range.clone()));
            found.push(bytes);
        }
        let fetched = if rest.is_empty() {
            Vec::new()
        } else {
            self.cache
                .fetch_ranges(self.open.block.meta(), &rest, &self.stats, &self.open.round_trips)
                .await?
        };
        let mut fetched = fetched.into_iter();
        Ok(found.into_iter().filter_map(|bytes| bytes.or_else(|| fetched.next())).collect())
    }

    /// Scans the pages. `fetched` has their missing ranges. Pages that need another section stay pending.
    fn run(mut self, mut fetched: &[Bytes]) -> Result<Self> {
        let started = Instant::now();
        if self.request.returns_spans() {
            self.output.runs.reserve(self.pages.iter().map(|page| page.plan.runs.len()).sum());
        }
        for page in std::mem::take(&mut self.pages) {
            let too_few = || Error::bug("the bucket returned fewer ranges than requested");
            let (parts, rest) = fetched.split_at_checked(page.missing.len()).ok_or_else(too_few)?;
            fetched = rest;
            self.scan_page(page, parts)?;
        }
        add_scan_time(started, &self.stats);
        self.output = self.output.with_spans_for(&self.request)?;
        Ok(self)
    }

    /// Scans one page with its fetched `parts`, and updates the cache. If it needs another section, it is
    /// queued again.
    fn scan_page(&mut self, mut page: PendingPage, parts: &[Bytes]) -> Result<()> {
        let block = &self.open.block;
        let number = page.plan.page;
        page.is_miss |= !parts.is_empty();
        let is_long_scan = self.stats.fetched_bytes.load(Relaxed) > FIRST_READ_CACHED_BYTES;
        let is_kept = !(page.bypasses_cache || is_long_scan && page.cached.is_new());
        // The work of a scan that is repeated counts once.
        let attempt_stats = ScanStats::default();
        let stats: &ScanStats = if page.attempts_left > 0 { &attempt_stats } else { &self.stats };
        let fetched = (page.missing.as_slice(), parts);
        let visible = page.hidden.clone().map(|hidden| self.request.without_rows(hidden));
        let scanned = block.scan_cached_page(
            &page.plan,
            &page.cached.page,
            fetched,
            !(is_kept && page.is_prefetched),
            visible.as_ref().unwrap_or(&self.request),
            stats,
        );
        if page.attempts_left > 0 {
            let unfetched = scanned.as_ref().err().and_then(|error| block.unfetched_range(number, error));
            if let Some(range) = unfetched {
                page.attempts_left -= 1;
                page.missing = match page.attempts_left {
                    0 => block.missing_ranges(&page.plan, &page.cached.page),
                    _ => vec![range],
                };
                self.pages.push(page);
                return Ok(());
            }
            self.stats.add_values(&attempt_stats.values());
        }
        self.cache.record_lookups(usize::from(!page.is_miss), usize::from(page.is_miss));
        self.stats.compressed_bytes.fetch_add(page.plan.fetch_bytes(), Relaxed);
        self.stats.pages_read.fetch_add(1, Relaxed);
        let runs = match scanned {
            Ok(runs) => runs,
            Err(error) => {
                // The bytes may be damaged in the cache only. The next query fetches them again.
                self.cache.remove_page(block, number);
                let part = DamagedPart::Page(number);
                return skip_damaged(block.meta(), part, error, &self.lost_blocks, &self.completeness);
            }
        };
        if is_kept {
            // Floats compress little, so their stored bytes would nearly double the size of the entry.
            if page.is_miss && page.hidden.is_none() && page.cached.page.has_floats_for(&self.request) {
                page.cached.page = Arc::new(page.cached.page.with_floats_only());
            }
            self.cached_bytes.fetch_add(page.cached.page.held_bytes(), Relaxed);
            self.cache.insert_page(block, number, page.cached);
        } else {
            self.cache.note_read(block, number);
        }
        for (ordinal, mut rows) in runs {
            let Some(stream) = self.open.stream_number(ordinal) else { continue };
            if let RunRows::Spans(spans) = &mut rows {
                // The scan clears this flag again if other sources have rows at nearby times.
                spans.has_no_versions = block.has_no_versions();
            }
            self.output.add(
                stream,
                RunOrigin { source: self.source, run: 0, has_hashes: false },
                number,
                rows,
            );
        }
        Ok(())
    }
}

impl TaskOutput {
    /// If `request` asks for spans, converts all runs to spans in columns, and sets their order of arrival.
    pub fn with_spans_for(mut self, request: &ScanRequest) -> Result<Self> {
        if !request.returns_spans() {
            return Ok(self);
        }
        for (_, SourceRun { origin, rows, .. }) in &mut self.runs {
            let arrival = u64::from(origin.source) << 32 | u64::from(origin.run);
            if let RunRows::Spans(spans) = rows {
                spans.arrival = arrival;
                continue;
            }
            let plain = std::mem::replace(rows, RunRows::Plain(RowColumns::default())).into_plain();
            let columns =
                SpanColumns::from_rows(&plain).ok_or_else(|| Error::corrupt("a span cannot be read"))?;
            *rows = RunRows::Spans(SpanRows { arrival, ..SpanRows::new(columns) });
        }
        Ok(self)
    }

    /// The same output without the rows that `deletions` remove. `streams` has the labels of its streams.
    pub fn without(mut self, deletions: &[Arc<dyn Deletion>], streams: &HashMap<u32, Labels>) -> Self {
        let remaining = |(stream, run): (u32, SourceRun)| {
            let labels = streams.get(&stream)?;
            let rows = run.rows.without(labels.as_ref(), deletions)?;
            Some((stream, SourceRun { rows, ..run }))
        };
        self.runs = self.runs.into_iter().filter_map(remaining).collect();
        self
    }

    fn add(&mut self, stream: u32, origin: RunOrigin, page: u32, rows: RunRows) {
        match rows {
            // A row with a count stands for several rows at different times, so it cannot be merged by time.
            RunRows::Reduced(rows) if rows.counts.is_some() => self.counted.push((stream, rows)),
            rows => self.runs.push((stream, SourceRun { origin, page, rows })),
        }
    }
}

impl OpenBlock {
    /// Number of the stream `ordinal` in the merger.
    pub fn stream_number(&self, ordinal: u32) -> Option<u32> {
        let at = self.streams.binary_search_by_key(&ordinal, |(other, _)| *other).ok()?;
        self.streams.get(at).map(|(_, number)| *number)
    }
}

fn scan_head_runs(
    source: u32,
    head: &Head,
    runs: &[(u32, (StreamId, RunView))],
    request: &ScanRequest,
    stats: &ScanStats,
) -> TaskOutput {
    let started = Instant::now();
    let mut output = TaskOutput::default();
    // Rows of other nodes were searched and counted there.
    let is_own = head.content() == HeadContent::Rows;
    let all_rows = request.for_rows_of_others();
    let uncounted = ScanStats::default();
    let (request, counted) = if is_own { (request, stats) } else { (&all_rows, &uncounted) };
    let has_hashes = head.content() == HeadContent::MatchingHashes;
    let returns_floats = request.returns_floats();
    for (stream, (id, view)) in runs {
        if returns_floats && let Some(rows) = head.read_floats(*id, view, request.range) {
            add_floats(&mut output, *stream, RunOrigin { source, run: view.run, has_hashes }, rows, counted);
            continue;
        }
        let Some(run) = head.read_run(*id, view) else { continue };
        let origin = RunOrigin { source, run: view.run, has_hashes };
        if request.span_fields().is_some()
            && let (Some(columns), new_bytes) = run.span_columns()
        {
            // Runs that are still open are copied for each query, so their columns are not kept.
            head.charge(if Arc::strong_count(&run) > 1 { new_bytes } else { 0 });
            let spans = page::filter_spans(&columns, request, counted);
            if !spans.is_empty() {
                output.runs.push((*stream, SourceRun { origin, page: 0, rows: RunRows::Spans(spans) }));
            }
            continue;
        }
        let matching = run.scan(request, counted);
        let rows: RowColumns = if run.is_ascending {
            matching
        } else {
            let (sorted, duplicates) = page::sort(&[&matching]);
            stats.duplicates.fetch_add(duplicates, Relaxed);
            sorted
        };
        if !rows.is_empty() {
            output.runs.push((*stream, SourceRun { origin, page: 0, rows: RunRows::Plain(rows) }));
        }
    }
    if !is_own {
        stats.rows_passed.fetch_add(uncounted.rows_passed.load(Relaxed), Relaxed);
    }
    add_scan_time(started, stats);
    output
}

/// Adds samples of a run of a head.
fn add_floats(
    output: &mut TaskOutput,
    stream: u32,
    origin: RunOrigin,
    rows: ReducedRows,
    counted: &ScanStats,
) {
    let count = rows.ts_ns.len() as u64;
    counted.head_rows.fetch_add(count, Relaxed);
    counted.head_bytes.fetch_add(count * FLOAT_BODY_BYTES as u64, Relaxed);
    counted.rows_passed.fetch_add(count, Relaxed);
    if count > 0 {
        output.runs.push((stream, SourceRun { origin, page: 0, rows: RunRows::Reduced(rows) }));
    }
}

fn add_scan_time(started: Instant, stats: &ScanStats) {
    let elapsed_ns = u64::try_from(started.elapsed().as_nanos()).unwrap_or(u64::MAX);
    stats.scan_ns.fetch_add(elapsed_ns, Relaxed);
}
