//! Executes a read plan: starts tasks in read order, merges their runs and sends them to the client.
//!
//! A *source* is a block or a head. Times are expressed as *keys*, and a larger key is *nearer*, that is,
//! read earlier. After `find_sources`, `Scan::run` alternates between two steps until no job is left:
//!
//! - `start_jobs` opens the nearest blocks, which turns them into tasks, and starts the nearest tasks. A task
//!   waits until all blocks that overlap it are open, because only then is it known whether it may have
//!   duplicates.
//! - `handle` takes the result of one job. Rows go to the `RunMerger`, and `send` passes on those that are
//!   complete.

use super::block_window::{BlockWindow, OPENING_MIN};
use super::deletions::{ScanDeletions, SourceDeletions};
use super::plan::{self, BlockPlan, ReadPlan};
use super::read_ahead::{Prefetches, WindowLease};
use super::read_order::KeyRange;
use super::run_merger::{EXPECTED_RUN_BYTES, MergedRun, OverlapGroup, ReturnedStreams, RunMerger, keys_of};
use super::shared_times::Overlap;
use super::span_runs;
use super::task::{ExpectedRun, ScanTask, StartedTask, TaskInput, TaskOutput};
use super::task_queue::{TaskQueue, WindowShare};
use super::time_parts;
use crate::block::BlockMeta;
use crate::engine::Engine;
use crate::head::{Head, HeadContent, StreamView};
use crate::key_index::{RowConditions, find_blocks};
use base::{Error, Lease, Result};
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use hashbrown::HashMap;
use model::{Deletions, Projection, Run, Selection};
use page::ScanRequest;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use tokio::sync::mpsc;

/// Maximum number of parallel tasks.
const TASKS_MAX: usize = 16;
/// Number of parallel tasks at the start of a limited selection. It grows while more rows are needed.
const LIMITED_TASKS: usize = 2;
/// A block's times are compared with at most this many other blocks. With more, reading its rows once takes
/// fewer requests.
const COMPARED_BLOCKS_MAX: usize = 4;

/// Number of parts per thread into which the prefilter of a head is divided.
const PREFILTER_PARTS: usize = 4;
/// Minimum number of streams in such a part.
const PREFILTER_STREAMS_MIN: usize = 8;

/// Block that is not open yet.
struct UnopenedBlock {
    meta: Arc<BlockMeta>,
    source: u32,
    near: i64,
    /// Whether the local disk had all of it when that was first asked.
    is_on_disk: OnceLock<bool>,
}

/// Result of a background job.
enum JobOutput {
    BlockPlanned {
        source: u32,
        block: BlockPlan,
    },
    BlockSkipped {
        source: u32,
    },
    TimesCompared {
        source: u32,
        /// Overlaps that have no duplicates.
        distinct: Vec<Overlap>,
    },
    TaskFinished {
        number: u64,
        expected: Vec<ExpectedRun>,
        output: TaskOutput,
        needs_merge: bool,
        share: WindowShare,
        lease: Lease,
    },
}

/// Running selection.
pub struct Scan {
    engine: Arc<Engine>,
    selection: Selection,
    plan: ReadPlan,
    /// Scan request with all columns, for streams that overlap in several sources. Duplicates can only be
    /// found by comparing all columns.
    full_request: ScanRequest,
    merger: RunMerger,
    /// Keys that each source covers.
    source_keys: Vec<(u32, KeyRange)>,
    /// Deletions that remove rows from a source.
    deletions: HashMap<u32, SourceDeletions>,
    /// All blocks, by source.
    blocks: Vec<Arc<BlockMeta>>,
    /// Blocks that are not open yet. The nearest one is last.
    unopened: Vec<UnopenedBlock>,
    block_window: BlockWindow,
    /// Near keys of the blocks that are being opened, by source.
    opening: BTreeMap<u32, i64>,
    /// For each block that is being planned again, the runs of its earlier plan, which stay expected
    /// meanwhile. Without them, the merger would return the rows of a running task before it knows that the
    /// block has duplicates of them.
    replanned: HashMap<u32, Vec<ExpectedRun>>,
    /// Tasks that have not started.
    tasks: TaskQueue,
    /// Near keys of the running tasks, by task number.
    running: BTreeMap<u64, i64>,
    next_number: u64,
    /// Number of tasks that may run in parallel at the moment.
    parallel_tasks: usize,
    /// Upper limit for `parallel_tasks`.
    parallel_tasks_max: usize,
    jobs: base::task::Group<Result<JobOutput>>,
    /// Tasks that only compute. They are polled here instead of being spawned as jobs, which would wake
    /// another thread.
    computing: FuturesUnordered<BoxFuture<'static, Result<JobOutput>>>,
    /// Memory of plans, and of runs that wait to be merged.
    lease: Lease,
    output: mpsc::Sender<Result<Vec<Run>>>,
    /// Number of rows that were sent.
    sent_rows: u64,
}

/// State that a scan leaves to the next one of the same query.
#[derive(Debug, Default)]
pub struct ScanEnd {
    /// Streams for which rows were sent.
    pub returned: ReturnedStreams,
    /// Number of rows that were sent.
    pub sent_rows: u64,
}

impl Scan {
    /// Sends the runs of `selection` without the rows of `deletions` to `output`, until all are sent or the
    /// receiver is dropped. `heads` hold the rows that may be in no block yet, older rows first; they are
    /// read before the catalogue. `before` is the state in which the same query's scan of another time range
    /// ended.
    ///
    /// # Errors
    /// Errors of reading blocks; [`base::ErrorKind::Limit`] when the memory budget of the selection is used
    /// up.
    pub fn run<'a>(
        engine: Arc<Engine>,
        selection: Selection,
        deletions: &'a Deletions,
        heads: &'a [Arc<Head>],
        before: ScanEnd,
        output: mpsc::Sender<Result<Vec<Run>>>,
    ) -> BoxFuture<'a, Result<ScanEnd>> {
        Box::pin(async move {
            let Some(plan) = ReadPlan::new(&selection, &engine.pool) else { return Ok(before) };
            let is_limited = plan.is_limited;
            let parallel_tasks_max = engine.pool.threads().saturating_mul(2).clamp(4, TASKS_MAX);
            let mut scan = Self {
                full_request: plan.request.for_merging(),
                merger: RunMerger::new(plan.order, before.returned),
                block_window: BlockWindow::new(&engine.block_cache, &plan, &selection.budget),
                tasks: TaskQueue::new(&engine.block_cache, &plan, &selection.budget),
                plan,
                source_keys: Vec::new(),
                deletions: HashMap::new(),
                blocks: Vec::new(),
                unopened: Vec::new(),
                opening: BTreeMap::new(),
                replanned: HashMap::new(),
                running: BTreeMap::new(),
                next_number: 0,
                parallel_tasks: if is_limited { LIMITED_TASKS } else { parallel_tasks_max },
                parallel_tasks_max,
                jobs: base::task::Group::new(),
                computing: FuturesUnordered::new(),
                lease: selection.budget.lease(0)?,
                output,
                sent_rows: before.sent_rows,
                engine,
                selection,
            };
            scan.find_sources(heads, deletions).await?;
            loop {
                scan.start_jobs()?;
                let Some(job) = scan.next_output().await? else { break };
                if is_limited {
                    scan.parallel_tasks = (scan.parallel_tasks + 1).min(parallel_tasks_max);
                }
                if !scan.handle(job).await? {
                    break;
                }
            }
            Ok(ScanEnd { returned: scan.merger.into_returned(), sent_rows: scan.sent_rows })
        })
    }

    /// Result of the job that ends next; `None` if none is running.
    async fn next_output(&mut self) -> Result<Option<JobOutput>> {
        tokio::select! {
            Some(output) = self.computing.next() => output.map(Some),
            Some(job) = self.jobs.join_next() => {
                job.map_err(|e| Error::bug("a task of a scan panicked").with_source(e))?.map(Some)
            }
            else => Ok(None),
        }
    }

    /// Finds the heads and blocks that may have matching rows. The heads come first: rows that are flushed in
    /// between are then seen twice and merged, instead of being missed.
    async fn find_sources(&mut self, heads: &[Arc<Head>], deletions: &Deletions) -> Result<()> {
        let Selection { tenant, range, stats, completeness, .. } = &self.selection;
        let wanted = RowConditions::of(&self.selection, &self.plan.request);
        let metas = find_blocks(&self.engine, (tenant, *range), wanted, stats, completeness).await?;
        let first_head = metas.len() as u32;
        if !deletions.is_empty() {
            let deletions = ScanDeletions::new(deletions);
            let blocks = metas.iter().map(|meta| deletions.of_block(meta));
            self.deletions =
                (0..).zip(blocks.chain(heads.iter().map(|head| deletions.of_head(head)))).collect();
        }
        for (source, head) in (first_head..).zip(heads) {
            self.plan_head(head, source).await?;
        }
        self.blocks.clone_from(&metas);
        let mut far_keys = Vec::with_capacity(metas.len());
        for (source, meta) in (0..).zip(metas) {
            let keys = self.plan.order.key_range(meta.min_ns, meta.max_ns).intersection(self.plan.keys);
            let Some(keys) = keys else { continue };
            self.source_keys.push((source, keys));
            self.unopened.push(UnopenedBlock { meta, source, near: keys.near, is_on_disk: OnceLock::new() });
            far_keys.push(keys.far);
        }
        self.block_window.set_blocks(far_keys);
        self.unopened.sort_by_key(|block| block.near);
        Ok(())
    }

    async fn plan_head(&mut self, head: &Arc<Head>, source: u32) -> Result<()> {
        if let Some(views) = head.quick_view(&self.plan.matchers, self.plan.request.range) {
            return self.add_head_tasks(head, views, source);
        }
        let viewed = head.clone();
        let plan = self.plan.clone();
        let view = move || {
            let views = viewed.view(&plan.matchers, plan.request.range);
            let is_rare = viewed.content() == HeadContent::Rows
                && plan.request.required_bytes().is_some_and(|required| viewed.is_rare(&views, &required));
            (views, is_rare)
        };
        let (mut views, is_rare) = self.engine.pool.run(view).await?;
        if is_rare {
            views = self.prefilter_head(head, views).await?;
        }
        self.add_head_tasks(head, views, source)
    }

    fn add_head_tasks(&mut self, head: &Arc<Head>, views: Vec<StreamView>, source: u32) -> Result<()> {
        self.lease.grow(plan::head_cost_bytes(&views))?;
        let tasks = plan::head_tasks(head, views, &mut self.merger, source, &self.plan);
        let keys = tasks.iter().map(|task| task.keys).reduce(KeyRange::union);
        self.source_keys.extend(keys.map(|keys| (source, keys)));
        self.tasks.extend(tasks, &Prefetches::default());
        Ok(())
    }

    /// Removes runs from `views` that lack bytes which the selection requires.
    async fn prefilter_head(
        &mut self,
        head: &Arc<Head>,
        mut views: Vec<StreamView>,
    ) -> Result<Vec<StreamView>> {
        let parts = PREFILTER_PARTS * self.engine.pool.threads();
        let streams = views.len().div_ceil(parts).max(PREFILTER_STREAMS_MIN);
        let mut filtered = Vec::with_capacity(parts);
        while !views.is_empty() {
            let mut part = views.split_off(views.len().saturating_sub(streams));
            let head = head.clone();
            let plan = self.plan.clone();
            filtered.push(self.engine.pool.run(move || {
                if let Some(required) = plan.request.required_bytes() {
                    head.prefilter(&mut part, plan.request.range, &required, &plan.stats);
                }
                part
            }));
        }
        Ok(futures_util::future::try_join_all(filtered).await?.into_iter().flatten().collect())
    }

    /// Opens blocks, reads ahead and starts tasks as far as limits and order allow.
    fn start_jobs(&mut self) -> Result<()> {
        self.block_window.advance(self.nearest_pending());
        loop {
            // A task must wait until all blocks that overlap it in time are open.
            let open_until = self.tasks.peek().map(ScanTask::requires_open_until);
            self.open_blocks(open_until);
            let unplanned = self.nearest_unplanned();
            self.tasks.read_ahead(unplanned);
            let is_blocked = open_until.is_none_or(|far| unplanned >= Some(far));
            // A further task would have to wait for a thread, and would only hold its rows in memory longer.
            let computes_enough = self.computing.len() > self.engine.pool.threads();
            // A limited selection must not run far ahead of a slow task. Later rows wait for that task, so the client cannot
            // stop the scan when it has enough.
            let is_slow = |number: &u64| self.next_number - number >= 2 * self.parallel_tasks_max as u64;
            let is_far_ahead = self.plan.is_limited && self.running.keys().next().is_some_and(is_slow);
            let is_busy = self.running.len() >= self.parallel_tasks || computes_enough || is_far_ahead;
            if is_blocked || is_busy {
                return Ok(());
            }
            if !self.start_task()? {
                return Ok(());
            }
        }
    }

    /// Opens the nearest blocks. The next task, if there is one, needs the blocks up to the key `open_until`.
    fn open_blocks(&mut self, open_until: Option<i64>) {
        while let Some(UnopenedBlock { meta, near, is_on_disk, .. }) = self.unopened.last() {
            let is_required = open_until.is_some_and(|far| *near >= far);
            let is_on_disk = || {
                let whole = 0..meta.size_bytes;
                *is_on_disk.get_or_init(|| self.engine.bucket.is_on_disk(&meta.name, &[whole]))
            };
            // Up to `opening_max` blocks are opened without a lease. Further ones are read ahead, which needs
            // memory.
            let opening_max = match open_until {
                _ if is_required || !self.plan.is_limited => OPENING_MIN,
                Some(_) => 0,
                None if is_on_disk() => self.block_window.opening_on_disk(),
                None => OPENING_MIN,
            };
            if self.opening.len() < opening_max {
                self.open_next(None);
                continue;
            }
            let is_worth_it =
                (is_required || self.block_window.has_next(self.unopened.len())) && !is_on_disk();
            let Some(lease) = is_worth_it.then(|| self.block_window.lease(meta)).flatten() else { return };
            self.open_next(Some(lease));
        }
    }

    /// Opens the nearest unopened block. For a count, it passes on the keys of the other sources that overlap
    /// the block.
    fn open_next(&mut self, lease: Option<WindowLease>) {
        let Some(UnopenedBlock { meta, source, near, .. }) = self.unopened.pop() else { return };
        let other_sources = self.plan.request.is_count_only().then(|| {
            let own = self.plan.order.key_range(meta.min_ns, meta.max_ns);
            let others =
                self.source_keys.iter().filter(|(other, keys)| *other != source && keys.overlaps(&own));
            others.map(|(_, keys)| *keys).collect()
        });
        self.open(meta, (source, near), other_sources, lease);
    }

    fn open(
        &mut self,
        meta: Arc<BlockMeta>,
        (source, near): (u32, i64),
        other_sources: Option<Vec<KeyRange>>,
        lease: Option<WindowLease>,
    ) {
        self.opening.insert(source, near);
        let engine = self.engine.clone();
        let plan = self.plan.clone();
        let deletions = self.deletions.get(&source).and_then(|deletions| deletions.by_position.clone());
        let deletions = deletions.map(|deletions| (deletions, self.selection.budget.clone()));
        self.jobs.spawn_job("scan_plan", async move {
            let completeness = plan.completeness.clone();
            let _lease = lease;
            match plan::plan_block(&engine, &meta, plan, other_sources, deletions).await {
                Ok(block) => Ok(JobOutput::BlockPlanned { source, block }),
                Err(error) => engine
                    .skip_unreadable(&meta, error, &completeness)
                    .await
                    .map(|()| JobOutput::BlockSkipped { source }),
            }
        });
    }

    fn has_grid(&self) -> bool {
        self.selection.reduction.as_ref().is_some_and(|reduction| reduction.grid.is_some())
    }

    /// Adds the tasks of a block. For a count, the block stays among the opening ones until its times are
    /// compared with the times in the blocks that it overlaps.
    fn add_block(&mut self, source: u32, block: BlockPlan) -> Result<()> {
        self.lease.grow(block.cost_bytes())?;
        if block.is_selective() {
            self.parallel_tasks = self.parallel_tasks_max;
        }
        let (tasks, streams) = block.into_tasks(&mut self.merger, source, &self.plan)?;
        self.tasks.extend(tasks, &Prefetches::default());
        let may_compare = self.has_grid() && !self.replanned.contains_key(&source);
        let overlaps =
            if may_compare { self.merger.overlaps(&streams, source, self.plan.keys) } else { Vec::new() };
        let with_blocks = |overlap: Overlap| {
            let [one, other] = overlap.sources.map(|source| self.blocks.get(source as usize).cloned());
            Some((overlap, [one?, other?]))
        };
        let overlaps: Vec<_> = overlaps.into_iter().filter_map(with_blocks).collect();
        if !(1..=COMPARED_BLOCKS_MAX).contains(&overlaps.len()) {
            self.opening.remove(&source);
            return Ok(());
        }
        let engine = self.engine.clone();
        let plan = self.plan.clone();
        let budget = self.selection.budget.clone();
        self.jobs.spawn_job("scan_plan", async move {
            let mut distinct = Vec::new();
            for (overlap, blocks) in overlaps {
                // After an error the tasks compare whole rows, and report what they cannot read.
                distinct.extend(overlap.without_shared_times(&engine, blocks, &plan, &budget).await.ok());
            }
            Ok(JobOutput::TimesCompared { source, distinct })
        });
        Ok(())
    }

    /// Plans the block of a [`TaskInput::CountedBlock`] again, page by page, because some of its rows may
    /// have duplicates in another source.
    fn plan_by_page(&mut self, task: ScanTask) {
        let TaskInput::CountedBlock(block, _) = &task.input else { return };
        self.open(Arc::new(block.block.meta().clone()), (task.source, task.keys.near), None, None);
        self.replanned.insert(task.source, task.expected);
    }

    /// Starts the nearest task. Returns false if there is no task, or too little memory until another job has
    /// finished.
    ///
    /// The parts of a task that overlap another source may have duplicates, and are read with all columns.
    /// They are split off and queued again where possible, so that the rest keeps the cheaper request. The
    /// task may thus be replaced by its parts, or its block be planned again, instead of being started.
    fn start_task(&mut self) -> Result<bool> {
        let Some(task) = self.tasks.peek() else { return Ok(false) };
        let lease = match self.selection.budget.lease(task.cost_bytes()) {
            Ok(lease) => lease,
            Err(_) if !self.running.is_empty() || !self.opening.is_empty() => return Ok(false),
            Err(exceeded) => {
                let cost_bytes = task.cost_bytes();
                if self.tasks.release() {
                    self.selection.budget.lease(cost_bytes)?
                } else {
                    return Err(exceeded);
                }
            }
        };
        let Some((task, prefetches)) = self.tasks.pop() else { return Ok(false) };
        if self.selection.reduction.as_ref().is_some_and(|reduction| reduction.tolerates_duplicates) {
            self.spawn((task, prefetches), self.plan.request.clone(), false, lease);
            return Ok(true);
        }
        let source = task.source;
        // Rows in a time grid need no order, so a block's rows are merged only at times at which another
        // source also has rows. Otherwise a run could be merged with its neighbour, and both need all
        // columns.
        let has_grid = self.has_grid();
        let overlaps = |stream: u32, keys: KeyRange| {
            self.merger.overlaps_other_source(stream, source, if has_grid { keys } else { self.plan.keys })
        };
        let has_overlap =
            |task: &ScanTask| task.expected.iter().any(|(stream, _)| overlaps(*stream, task.keys));
        if matches!(task.input, TaskInput::CountedBlock(..)) && has_overlap(&task) {
            self.plan_by_page(task);
            return Ok(true);
        }
        let (mut task, mut later_tasks) = task.split_overlapping(self.plan.order, overlaps);
        let (has_overlap, needs_merge) = match task.input {
            TaskInput::Pages(..) if has_grid => {
                let (other, has_overlap) = task.split_pages(self.plan.order, overlaps);
                later_tasks.extend(other);
                (has_overlap, has_overlap)
            }
            _ => (has_overlap(&task), true),
        };
        self.tasks.extend(later_tasks, &prefetches);
        if has_grid
            && has_overlap
            && let Some(parts) = time_parts::split(&task, &mut self.merger, self.plan.order)
        {
            // The statistics count a page once for each task that reads it.
            let repeated =
                parts.iter().map(ScanTask::page_count).sum::<u64>().saturating_sub(task.page_count());
            self.plan.stats.pages_considered.fetch_add(repeated, Relaxed);
            self.tasks.extend(parts, &prefetches);
            return Ok(true);
        }
        let mut request = if has_overlap && !self.plan.request.returns_spans() {
            self.full_request.clone()
        } else {
            self.plan.request.clone()
        };
        if has_grid && matches!(task.input, TaskInput::Pages(..)) {
            // Other tasks may read the other times of the same pages.
            request.range = self.plan.order.times_of(task.keys);
        }
        self.spawn((task, prefetches), request, needs_merge, lease);
        Ok(true)
    }

    /// Runs `task` without its deleted rows. Deletions by position are applied while pages are read.
    /// Deletions by content are applied afterwards, and need all columns and no row limit.
    fn spawn(
        &mut self,
        (task, prefetches): (ScanTask, Prefetches),
        mut request: ScanRequest,
        needs_merge: bool,
        lease: Lease,
    ) {
        let number = self.next_number;
        self.next_number += 1;
        self.running.insert(number, task.keys.near);
        let expected = task.expected.clone();
        let share = self.tasks.note_start(&task, &prefetches);
        let deletions = self.deletions.get(&task.source);
        let by_content = deletions.filter(|deletions| !deletions.by_content.is_empty()).map(|deletions| {
            let streams = expected.iter().map(|(stream, _)| (*stream, self.merger.labels(*stream)));
            (deletions.by_content.clone(), streams.collect::<HashMap<_, _>>(), self.plan.request.clone())
        });
        if by_content.is_some() {
            request = request.with_projection(Projection::ALL).with_row_limit(self.selection.direction, None);
        }
        let pool = self.plan.pool.clone();
        let StartedTask { fetches, output } = match deletions
            .and_then(|deletions| deletions.by_position.clone())
        {
            Some(deletions) => task.start_without(deletions, &self.engine, request, &self.plan, prefetches),
            None => task.start(&self.engine, request, &self.plan, prefetches),
        };
        let finished = async move {
            let mut output = output.await?;
            if let Some((deletions, streams, wanted)) = by_content {
                output =
                    pool.run(move || output.without(&deletions, &streams).with_spans_for(&wanted)).await??;
            }
            Ok(JobOutput::TaskFinished { number, expected, output, needs_merge, share, lease })
        };
        if fetches {
            drop(self.jobs.spawn_job("scan_fetch", finished));
        } else {
            self.computing.push(Box::pin(finished));
        }
    }

    /// Handles the result of a job. Returns false if the receiver was dropped.
    async fn handle(&mut self, job: JobOutput) -> Result<bool> {
        match job {
            JobOutput::BlockPlanned { source, block } => {
                self.add_block(source, block)?;
                self.end_planning(source).await
            }
            JobOutput::TimesCompared { source, distinct } => {
                self.opening.remove(&source);
                for overlap in &distinct {
                    self.lease.grow(EXPECTED_RUN_BYTES * overlap.streams.len() as u64)?;
                    self.merger.mark_distinct(overlap);
                }
                Ok(true)
            }
            JobOutput::BlockSkipped { source } => {
                self.opening.remove(&source);
                self.end_planning(source).await
            }
            JobOutput::TaskFinished { number, expected, output, needs_merge, share, lease } => {
                self.tasks.note_end(share);
                self.running.remove(&number);
                drop(lease);
                if self.plan.request.returns_spans() && output.counted.is_empty() {
                    return self.send_spans(output).await;
                }
                let groups = self.merge_output(expected, output, needs_merge)?;
                self.send(groups).await
            }
        }
    }

    /// Gives up the runs that were expected from an earlier plan of the block `source`. Returns false if the receiver was dropped.
    async fn end_planning(&mut self, source: u32) -> Result<bool> {
        if let Some(expected) = self.replanned.remove(&source) {
            let groups = self.merge_output(expected, TaskOutput::default(), true)?;
            self.send(groups).await?;
        }
        Ok(self.deliver(Vec::new()).await)
    }

    /// Passes the output of a task to the merger. Returns the groups that are now complete.
    fn merge_output(
        &mut self,
        expected: Vec<ExpectedRun>,
        output: TaskOutput,
        needs_merge: bool,
    ) -> Result<Vec<OverlapGroup>> {
        let mut groups: Vec<OverlapGroup> = Vec::new();
        for (stream, run) in output.runs {
            self.lease.grow(run.rows.held_bytes())?;
            if needs_merge {
                self.merger.add_run(stream, run);
            } else {
                groups.extend(self.merger.unmerged_group(stream, run));
            }
        }
        for (stream, near) in &expected {
            self.merger.finish_expected(*stream, *near);
        }
        let is_counted = !output.counted.is_empty();
        for (stream, rows) in output.counted {
            self.lease.grow(rows.held_bytes())?;
            groups.extend(self.merger.counted_group(stream, rows));
        }
        if let Some(first) = groups.first_mut().filter(|_| is_counted) {
            first.new_streams = self.merger.mark_returned(expected.iter().map(|(stream, _)| *stream));
            if let Some(open) = &output.counted_block {
                first.new_streams += self.merger.mark_fingerprints_returned(open.block.fingerprints()?);
            }
        }
        for (stream, _) in expected {
            self.lease.grow(self.merger.take_complete(stream, &mut groups))?;
        }
        Ok(groups)
    }

    /// Merges `groups` and sends their runs in read order. Returns false if the receiver was dropped.
    async fn send(&mut self, groups: Vec<OverlapGroup>) -> Result<bool> {
        let held_bytes: u64 = groups.iter().map(|group| group.held_bytes).sum();
        let merged = self.merge(groups).await?;
        let order = self.plan.order;
        let mut with_keys: Vec<(KeyRange, MergedRun)> = Vec::with_capacity(merged.len());
        for mut run in merged {
            self.selection.stats.duplicates.fetch_add(run.duplicates, Relaxed);
            run.rows.project(self.selection.projection);
            with_keys.extend(keys_of(order, &run.rows).map(|keys| (keys, run)));
        }
        if self.plan.request.returns_floats() {
            // Queries of samples read all runs and sort them by their labels, which is nearly the order of a block.
            with_keys.reverse();
        } else {
            with_keys.sort_by_key(|(keys, _)| keys.near);
        }
        // Goes from the last run to the first. The bound of a run is the nearest key of everything that is
        // sent after it.
        let mut bound = self.nearest_pending();
        let mut runs = Vec::with_capacity(with_keys.len());
        for (keys, MergedRun { stream, rows, new_streams, .. }) in with_keys {
            let bound_ns = bound.map_or(order.end_ns(self.selection.range), |key| order.key(key));
            self.sent_rows += rows.len() as u64;
            runs.push(Run { stream, rows, new_streams, bound_ns });
            bound = bound.max(Some(keys.near));
        }
        self.lease.shrink(held_bytes);
        runs.reverse();
        Ok(self.deliver(runs).await)
    }

    /// Sends the spans of a task. Returns false if the receiver was dropped.
    async fn send_spans(&mut self, output: TaskOutput) -> Result<bool> {
        let order = self.plan.order;
        let bound_ns =
            self.nearest_pending().map_or(order.end_ns(self.selection.range), |key| order.key(key));
        // Whether no other source has rows at `keys`. That is known only within the selected range.
        let is_alone = |source: u32, keys: KeyRange| {
            self.plan.keys.intersection(keys) == Some(keys)
                && self
                    .source_keys
                    .iter()
                    .all(|(other, covered)| *other == source || !covered.overlaps(&keys))
        };
        let runs = span_runs::in_read_order(&mut self.merger, order, output.runs, bound_ns, is_alone)?;
        self.sent_rows += runs.iter().map(|run| run.rows.len() as u64).sum::<u64>();
        Ok(self.deliver(runs).await)
    }

    /// Sends `runs`, and returns false if the receiver was dropped. While the pool is congested, even an
    /// empty list is sent, so that a client whose turn is over can also stop a scan that finds no rows.
    async fn deliver(&mut self, runs: Vec<Run>) -> bool {
        if runs.is_empty() && !self.engine.pool.is_congested() {
            return !self.output.is_closed();
        }
        self.output.send(Ok(runs)).await.is_ok()
    }

    async fn merge(&mut self, groups: Vec<OverlapGroup>) -> Result<Vec<MergedRun>> {
        let (single, several): (Vec<_>, Vec<_>) = groups.into_iter().partition(OverlapGroup::is_single);
        let mut merged: Vec<_> = single.into_iter().map(OverlapGroup::merge).collect();
        if !several.is_empty() {
            let _decoded =
                self.selection.budget.lease(several.iter().map(OverlapGroup::decoding_bytes).sum())?;
            let merge = move || several.into_iter().map(OverlapGroup::merge).collect::<Vec<_>>();
            merged.extend(self.plan.pool.run(merge).await?);
        }
        Ok(merged)
    }

    /// Returns the nearest key that a row which has not been read yet may have.
    fn nearest_pending(&self) -> Option<i64> {
        let task = self.tasks.peek().map(|task| task.keys.near);
        let running = self.running.values().max().copied();
        task.max(running).max(self.nearest_unplanned())
    }

    /// Nearest key of the blocks that have no tasks yet.
    fn nearest_unplanned(&self) -> Option<i64> {
        self.unopened.last().map(|block| block.near).max(self.opening.values().max().copied())
    }
}
