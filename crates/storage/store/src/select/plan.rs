//! Planning: finds the parts of heads and blocks that a selection has to read, and divides them into tasks.
//!
//! `plan_block` opens a block and answers from its counts if it can. Otherwise it lists the candidate pages,
//! and narrows them with templates and filters. `BlockPlan::into_tasks` and `head_tasks` then group pages or
//! runs into tasks, and tell the `RunMerger` which runs to expect. *Keys* are timestamps mapped so that
//! larger keys are read first (see `ReadOrder`).

use super::page_choice::PageChoice;
use super::page_search::PageDeletions;
use super::read_order::{KeyRange, ReadOrder};
use super::run_merger::{EXPECTED_RUN_BYTES, RunMerger, STREAM_BYTES};
use super::task::{ExpectedRun, OpenBlock, ScanTask, TaskInput};
use crate::block::{Block, BlockMeta, CountedRows, HiddenPages, Layout, PagePlan, ScanPlan, UnreadCounts};
use crate::block_cache::RoundTrips;
use crate::engine::Engine;
use crate::head::{Head, RunView, StreamId, StreamView};
use base::{ByteBudget, Error, Pool, Result};
use model::{Completeness, Matcher, ScanStats, Selection, SparseTime, Stream, TimeRange};
use page::ScanRequest;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Approximate bytes of rows in one task: enough to be worth a job, few enough to be held in memory.
const TASK_BYTES: u64 = 8 << 20;
/// Replaces [`TASK_BYTES`] for samples. Metric queries hold little else, so the rows of running tasks are a large part of their
/// memory.
const FLOAT_TASK_BYTES: u64 = 4 << 20;
/// Approximate bytes of rows in one task if the selection is selective.
const SELECTIVE_TASK_BYTES: u64 = 16 << 20;
/// Approximate bytes of rows in one task of a limited selection, if its pages follow each other in time.
const LIMITED_TASK_BYTES: u64 = 4 << 20;
/// A selection is selective if filters leave at most this many pages of a block.
const SELECTIVE_PAGES_MAX: usize = 16;
/// Bytes of rows of a head in one task.
const HEAD_TASK_BYTES: u64 = 1 << 20;
/// Maximum number of runs of a head in one task.
const HEAD_TASK_RUNS: usize = 1024;

/// Read plan of a selection. All its tasks are planned from this.
#[derive(Clone)]
pub struct ReadPlan {
    /// Matchers for the streams.
    pub matchers: Arc<[Matcher]>,
    /// Scan request for pages and runs.
    pub request: ScanRequest,
    pub order: ReadOrder,
    /// Keys of the selected time range.
    pub keys: KeyRange,
    /// Whether the client needs only a limited number of rows.
    pub is_limited: bool,
    /// Counts the work for the selection.
    pub stats: Arc<ScanStats>,
    /// Receives the parts of blocks that cannot be read.
    pub completeness: Completeness,
    /// Rows that deletions hide, if the plan is for one block.
    pub hidden: HiddenPages,
    /// Memory of the pages that the scan has found in the page cache or put there.
    pub cached_bytes: Arc<AtomicU64>,
    /// Runs the tasks, which a long scan keeps out of the way of short ones.
    pub pool: Pool,
}

impl ReadPlan {
    /// Plan for `selection`, or `None` if its time range is empty.
    pub fn new(selection: &Selection, pool: &Pool) -> Option<Self> {
        let order = ReadOrder(selection.direction);
        let keys = order.keys_in(selection.range)?;
        let request = ScanRequest::new(selection.range, &selection.predicates, selection.projection)
            .with_reduction(selection.reduction.clone())
            .with_row_limit(selection.direction, selection.row_limit);
        Some(Self {
            matchers: selection.matchers.clone().into(),
            request,
            order,
            keys,
            is_limited: selection.limit_hint.is_some(),
            stats: selection.stats.clone(),
            completeness: selection.completeness.clone(),
            hidden: HiddenPages::default(),
            cached_bytes: Arc::default(),
            pool: pool.for_work(),
        })
    }
}

/// Plan for one open block.
pub struct BlockPlan {
    /// The open block.
    pub block: Arc<Block>,
    /// Streams that may have matching rows, by ordinal.
    pub streams: Vec<(u32, Arc<Stream>)>,
    /// Pages to read.
    pub pages: Vec<PagePlan>,
    /// Result for the whole block, if its counts are sufficient. `pages` is empty then, and `streams` has
    /// only the streams that this refers to.
    counted: Option<CountedBlock>,
    /// Size of the filters and the template index that were read for this plan.
    pub filter_bytes: u64,
    /// Number of pages that these excluded.
    pub skipped_pages: u64,
    round_trips: RoundTrips,
}

/// Result for a whole block, computed from its counts.
struct CountedBlock {
    rows: CountedRows,
    /// Streams whose rows overlap another source in time, by ordinal, with the keys of these rows. If the
    /// other source has rows of the same stream, the result is wrong, because duplicates would be counted
    /// twice.
    overlapping: Vec<(u32, KeyRange)>,
}

/// First part of planning a block.
enum BlockCandidates {
    Planned(BlockPlan),
    /// Templates, filters or counts have to be read before it is known which pages are needed. The first
    /// field has the ordinals of the matching streams.
    Pages(Vec<u32>, ScanPlan, UnreadCounts),
}

/// Opens a block and plans which pages to read. `other_sources` holds the keys of the sources that overlap it, if
/// the whole block may be answered from its counts. Searches for the rows of `deletions` take their memory from the budget.
///
/// # Errors
/// Errors of reading the block.
pub async fn plan_block(
    engine: &Engine,
    meta: &BlockMeta,
    mut plan: ReadPlan,
    other_sources: Option<Vec<KeyRange>>,
    deletions: Option<(Arc<PageDeletions>, ByteBudget)>,
) -> Result<BlockPlan> {
    let round_trips = RoundTrips::default();
    let block = engine.block_cache.get(meta, &plan.stats, &round_trips).await?;
    match deletions {
        Some((deletions, budget)) if plan.request.is_count_only() => {
            plan.hidden = hidden_in_counts(engine, &block, &plan, (deletions, &budget), &round_trips).await?;
        }
        Some((deletions, _)) => plan.hidden = deletions.known(&engine.block_cache, &block),
        None => {}
    }
    let candidates = {
        let block = block.clone();
        let plan = plan.clone();
        move || find_candidates(block, &plan, other_sources)
    };
    let (ordinals, scan, unread) = match engine.pool.run(candidates).await?? {
        BlockCandidates::Planned(planned) => return Ok(BlockPlan { round_trips, ..planned }),
        BlockCandidates::Pages(ordinals, scan, unread) => (ordinals, scan, unread),
    };
    let ReadPlan { request, hidden, stats, .. } = plan;
    let choice = PageChoice { block, ordinals, request, hidden, scan, filter_bytes: 0, skipped_pages: 0 };
    let PageChoice { block, scan, filter_bytes, skipped_pages, .. } =
        choice.finish(engine, unread, (&stats, &round_trips)).await?;
    stats.pages_skipped.fetch_add(skipped_pages, Relaxed);
    let is_short = scan.pages.is_empty();
    let planned = engine.pool.run_unless_short(is_short, move || BlockPlan::of_pages(block, scan)).await??;
    Ok(BlockPlan { filter_bytes, skipped_pages, round_trips, ..planned })
}

/// Finds the hidden rows of the pages that `plan` counts. Pages whose rows are read are searched by their
/// tasks instead, because a limited selection starts only a few of its tasks.
async fn hidden_in_counts(
    engine: &Engine,
    block: &Arc<Block>,
    plan: &ReadPlan,
    (deletions, budget): (Arc<PageDeletions>, &ByteBudget),
    round_trips: &RoundTrips,
) -> Result<HiddenPages> {
    let known = deletions.known(&engine.block_cache, block);
    if (0..block.page_count() as u32).all(|page| known.knows(page)) {
        return Ok(known);
    }
    let opened = block.clone();
    let matchers = plan.matchers.clone();
    let request = plan.request.clone();
    let unknown = move || -> Result<(Vec<u32>, u64)> {
        let mut pages = opened.plan(&opened.matching_streams(&matchers, request.range)?, &request).pages;
        pages.retain(|page| !known.knows(page.page));
        let bytes_max = pages.iter().map(|page| page.decoded_bytes).max().unwrap_or(0);
        Ok((pages.iter().map(|page| page.page).collect(), bytes_max))
    };
    let (pages, bytes_max) = engine.pool.run(unknown).await??;
    // A page that stays unknown is not counted. Its task waits for memory, searches it, and reports an error.
    let Ok(_lease) = budget.lease(bytes_max) else { return Ok(deletions.known(&engine.block_cache, block)) };
    Ok(deletions.search(engine, block, pages, (&*plan.stats, round_trips)).await.0)
}

/// Finds the pages of `block` that may have matching rows, or computes the result from the counts of the
/// block.
fn find_candidates(
    block: Arc<Block>,
    plan: &ReadPlan,
    other_sources: Option<Vec<KeyRange>>,
) -> Result<BlockCandidates> {
    let ordinals = block.matching_streams(&plan.matchers, plan.request.range)?;
    if let Some(other_sources) = other_sources.filter(|_| ordinals.len() == block.meta().streams as usize)
        && let Some(rows) = block.count_block(&plan.request, &plan.hidden)?
    {
        return Ok(BlockCandidates::Planned(BlockPlan::counted(block, rows, plan, &other_sources)?));
    }
    let mut scan = block.plan(&ordinals, &plan.request);
    let unread = block.count_pages(&mut scan, &plan.request, &plan.hidden)?;
    let meta = block.meta();
    let stats = &plan.stats;
    stats.blocks.fetch_add(u64::from(!scan.pages.is_empty()), Relaxed);
    // Note in the statistics that the query has met downsampled data. This applies even if no page is read,
    // because the range may lie between two runs of a series, within a segment.
    if let Some(downsampled) = meta.downsampled.filter(|known| known.interval_ns > 0)
        && (!scan.pages.is_empty()
            || downsampled.has_segments
                && !block.matching_streams(&plan.matchers, TimeRange::ALL)?.is_empty())
    {
        let times = if downsampled.has_segments { &stats.sparse } else { &stats.legacy_sparse };
        times.add(SparseTime { interval_ns: downsampled.interval_ns, until_ns: meta.max_ns });
    }
    stats.pages_considered.fetch_add(scan.pages.len() as u64, Relaxed);
    if scan.needs_filters
        || !unread.is_empty()
        || block.template_index_range(scan.page_numbers(), &plan.request).is_some()
    {
        return Ok(BlockCandidates::Pages(ordinals, scan, unread));
    }
    BlockPlan::of_pages(block, scan).map(BlockCandidates::Planned)
}

impl BlockPlan {
    /// Plan for all pages of `scan`.
    fn of_pages(block: Arc<Block>, scan: ScanPlan) -> Result<Self> {
        let runs = scan.pages.iter().flat_map(|page| &page.runs);
        let mut ordinals: Vec<u32> = runs.map(|run| run.ordinal).collect();
        ordinals.sort_unstable();
        ordinals.dedup();
        let streams = ordinals.into_iter().map(|ordinal| Ok((ordinal, block.stream(ordinal)?)));
        let streams = streams.collect::<Result<_>>()?;
        Ok(Self {
            block,
            streams,
            pages: scan.pages,
            counted: None,
            filter_bytes: 0,
            skipped_pages: 0,
            round_trips: RoundTrips::default(),
        })
    }

    /// Plan for a block whose counts give the result `rows`.
    fn counted(
        block: Arc<Block>,
        rows: CountedRows,
        plan: &ReadPlan,
        other_sources: &[KeyRange],
    ) -> Result<Self> {
        let overlaps = |keys: &KeyRange| other_sources.iter().any(|other| other.overlaps(keys));
        let mut overlapping: Vec<(u32, KeyRange)> = Vec::new();
        if overlaps(&plan.order.key_range(block.meta().min_ns, block.meta().max_ns)) {
            for ordinal in 0..block.meta().streams {
                let runs = block.run_stats(ordinal, plan.request.range).into_iter();
                let keys = runs.map(|run| plan.order.key_range(run.min_ns, run.max_ns));
                overlapping.extend(keys.filter(overlaps).map(|keys| (ordinal, keys)));
            }
        }
        let mut ordinals: Vec<u32> = rows.iter().map(|(ordinal, _)| *ordinal).collect();
        ordinals.extend(overlapping.iter().map(|(ordinal, _)| *ordinal));
        ordinals.sort_unstable();
        ordinals.dedup();
        let streams = ordinals.into_iter().map(|ordinal| Ok((ordinal, block.stream(ordinal)?)));
        let streams = streams.collect::<Result<_>>()?;
        Ok(Self {
            block,
            streams,
            pages: Vec::new(),
            counted: Some(CountedBlock { rows, overlapping }),
            filter_bytes: 0,
            skipped_pages: 0,
            round_trips: RoundTrips::default(),
        })
    }

    /// Memory of the plan and its tasks in bytes.
    pub fn cost_bytes(&self) -> u64 {
        let runs: usize = self.pages.iter().map(|page| page.runs.len()).sum();
        let counted_pages: u64 = self.pages.iter().map(PagePlan::counted_bytes).sum();
        let counted_block = self.counted.as_ref().map_or(0, |counted| {
            let rows: u64 = counted.rows.iter().map(|(_, rows)| rows.held_bytes()).sum();
            rows + 2 * EXPECTED_RUN_BYTES * counted.overlapping.len() as u64
        });
        STREAM_BYTES * self.streams.len() as u64
            + 2 * EXPECTED_RUN_BYTES * runs as u64
            + counted_pages
            + counted_block
    }

    /// Whether filters have excluded most pages. The remaining ones probably all have matching rows, so it is
    /// best to read them at once, even if only a few rows are needed.
    pub fn is_selective(&self) -> bool {
        self.skipped_pages > 0 && self.pages.len() <= SELECTIVE_PAGES_MAX
    }

    /// Divides the plan into tasks, and registers the runs that they will return with `merger`. Also returns
    /// the numbers that `merger` has given to the plan's streams.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] when the plan is inconsistent.
    pub fn into_tasks(
        self,
        merger: &mut RunMerger,
        source: u32,
        plan: &ReadPlan,
    ) -> Result<(Vec<ScanTask>, Vec<u32>)> {
        let bytes_max = match (self.is_selective(), plan.is_limited) {
            (true, _) => SELECTIVE_TASK_BYTES,
            (false, true) if self.block.layout() == Layout::TimeSlices => LIMITED_TASK_BYTES,
            // Each page gets its own task, because any page may be the last one that the query needs.
            (false, true) => 0,
            (false, false) if plan.request.returns_floats() => FLOAT_TASK_BYTES,
            (false, false) => TASK_BYTES,
        };
        let numbers = self.streams.iter().map(|(ordinal, stream)| (*ordinal, merger.add_stream(stream)));
        let streams: Vec<(u32, u32)> = numbers.collect();
        let numbers = streams.iter().map(|(_, number)| *number).collect();
        if let Some(counted) = self.counted {
            let block =
                OpenBlock { block: self.block, streams, far: i64::MAX, round_trips: self.round_trips };
            return Ok((counted.into_task(block, merger, source, plan).into_iter().collect(), numbers));
        }
        let keys_of =
            |page: &PagePlan| plan.order.key_range(page.min_ns(), page.max_ns()).intersection(plan.keys);
        let far = self.pages.iter().filter_map(|page| Some(keys_of(page)?.far)).min().unwrap_or(i64::MAX);
        let block = OpenBlock { block: self.block, streams, far, round_trips: self.round_trips };
        let mut tasks = PageTasks::new(Arc::new(block), source, bytes_max);
        for page in self.pages {
            // The plan only has pages with runs in the selected time range.
            let Some(keys) = keys_of(&page) else { continue };
            tasks.add(page, keys, merger, plan)?;
        }
        Ok((tasks.finish(), numbers))
    }
}

impl CountedBlock {
    /// Task that returns the result.
    fn into_task(
        self,
        mut block: OpenBlock,
        merger: &mut RunMerger,
        source: u32,
        plan: &ReadPlan,
    ) -> Option<ScanTask> {
        let meta = block.block.meta();
        let keys = plan.order.key_range(meta.min_ns, meta.max_ns).intersection(plan.keys)?;
        block.far = keys.far;
        let mut expected = Vec::with_capacity(self.overlapping.len());
        for (ordinal, keys) in self.overlapping {
            if let Some(stream) = block.stream_number(ordinal) {
                merger.expect(stream, source, keys);
                expected.push((stream, keys.near));
            }
        }
        Some(ScanTask { keys, expected, source, input: TaskInput::CountedBlock(Arc::new(block), self.rows) })
    }
}

/// Divides the pages of a block into tasks. All pages that are answered from their counts share one task.
struct PageTasks {
    block: Arc<OpenBlock>,
    source: u32,
    /// Maximum decoded size of the pages in a task.
    bytes_max: u64,
    tasks: Vec<ScanTask>,
    /// Decoded size of the pages in the last task.
    task_bytes: u64,
    counted: Option<ScanTask>,
}

impl PageTasks {
    fn new(block: Arc<OpenBlock>, source: u32, bytes_max: u64) -> Self {
        Self { block, source, bytes_max, tasks: Vec::new(), task_bytes: 0, counted: None }
    }

    fn add(&mut self, page: PagePlan, keys: KeyRange, merger: &mut RunMerger, plan: &ReadPlan) -> Result<()> {
        let expected = self.expect_runs(&page, merger, plan)?;
        if page.counted.is_some() {
            let task = self.counted.get_or_insert_with(|| ScanTask {
                keys,
                expected: Vec::new(),
                source: self.source,
                input: TaskInput::CountedPages(self.block.clone(), Vec::new()),
            });
            task.keys = task.keys.union(keys);
            task.add_counted_page(page, expected);
            return Ok(());
        }
        let task_bytes = self.task_bytes.saturating_add(page.decoded_bytes);
        match self.tasks.last_mut() {
            Some(ScanTask {
                keys: task_keys,
                expected: task_expected,
                input: TaskInput::Pages(_, pages),
                ..
            }) if task_bytes <= self.bytes_max => {
                self.task_bytes = task_bytes;
                *task_keys = task_keys.union(keys);
                task_expected.extend(expected);
                pages.push(page);
            }
            _ => {
                self.task_bytes = page.decoded_bytes;
                let input = TaskInput::Pages(self.block.clone(), vec![page]);
                self.tasks.push(ScanTask { keys, expected, source: self.source, input });
            }
        }
        Ok(())
    }

    /// Registers the runs of `page` with `merger`.
    fn expect_runs(
        &self,
        page: &PagePlan,
        merger: &mut RunMerger,
        plan: &ReadPlan,
    ) -> Result<Vec<ExpectedRun>> {
        let mut expected = Vec::with_capacity(page.runs.len());
        // The runs of a page ascend by ordinal, as the streams do.
        let first = page.runs.first().map_or(0, |run| run.ordinal);
        let before = self.block.streams.partition_point(|(ordinal, _)| *ordinal < first);
        let mut streams = self.block.streams.iter().skip(before);
        for run in &page.runs {
            let stream = streams.find(|(ordinal, _)| *ordinal == run.ordinal);
            let (_, stream) =
                *stream.ok_or_else(|| Error::bug("a planned run belongs to an unknown stream"))?;
            if let Some(keys) = plan.order.key_range(run.min_ns, run.max_ns).intersection(plan.keys) {
                if plan.request.returns_spans() {
                    merger.cover(stream, self.source, keys);
                } else {
                    merger.expect(stream, self.source, keys);
                }
                expected.push((stream, keys.near));
            }
        }
        Ok(expected)
    }

    fn finish(mut self) -> Vec<ScanTask> {
        self.tasks.extend(self.counted);
        self.tasks
    }
}

/// Run of a head that may have matching rows.
struct HeadRunPlan {
    keys: KeyRange,
    stream: u32,
    id: StreamId,
    view: RunView,
}

/// Divides the runs in `views` of `head` into tasks, and registers them with `merger`.
pub fn head_tasks(
    head: &Arc<Head>,
    views: Vec<StreamView>,
    merger: &mut RunMerger,
    source: u32,
    plan: &ReadPlan,
) -> Vec<ScanTask> {
    let mut runs = Vec::new();
    for StreamView { id, stream, runs: views } in views {
        let stream = merger.add_stream(&stream);
        for view in views {
            let keys = plan.order.key_range(view.stats.min_ns, view.stats.max_ns).intersection(plan.keys);
            if let Some(keys) = keys {
                merger.expect(stream, source, keys);
                if plan.request.returns_spans() {
                    merger.expect_spans(stream, source, view.run, keys);
                }
                runs.push(HeadRunPlan { keys, stream, id, view });
            }
        }
    }
    runs.sort_unstable_by_key(|run| std::cmp::Reverse(run.keys.near));
    let mut tasks: Vec<ScanTask> = Vec::new();
    let mut task_bytes = 0u64;
    for HeadRunPlan { keys, stream, id, view } in runs {
        task_bytes = task_bytes.saturating_add(view.stats.bytes);
        match tasks.last_mut() {
            Some(ScanTask { keys: task_keys, expected, input: TaskInput::HeadRuns(_, runs), .. })
                if task_bytes <= HEAD_TASK_BYTES && runs.len() < HEAD_TASK_RUNS =>
            {
                *task_keys = task_keys.union(keys);
                expected.push((stream, keys.near));
                runs.push((id, view));
            }
            _ => {
                task_bytes = view.stats.bytes;
                let input = TaskInput::HeadRuns(head.clone(), vec![(id, view)]);
                tasks.push(ScanTask { keys, expected: vec![(stream, keys.near)], source, input });
            }
        }
    }
    tasks
}

/// Memory of the tasks for `views` in bytes.
pub fn head_cost_bytes(views: &[StreamView]) -> u64 {
    let runs: usize = views.iter().map(|view| view.runs.len()).sum();
    STREAM_BYTES * views.len() as u64 + 2 * EXPECTED_RUN_BYTES * runs as u64
}
