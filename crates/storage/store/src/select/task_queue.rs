//! Tasks that have not started, in read order. The pages of the nearest ones are fetched ahead.
//!
//! ```text
//! finished │ running │ requested │ waiting │ blocks that are not open
//!          └────── window ───────┘
//! ```
//!
//! The window is measured in stored bytes. It is filled again only when half of it is free, because many tasks together have
//! neighbouring pages, which one request fetches. Pages in memory or on the local disk are left to their tasks.

use super::plan::ReadPlan;
use super::read_ahead::{Prefetch, Prefetches, REQUEST_BYTES_MIN, WindowMemory};
use super::task::{OpenBlock, ScanTask, TaskInput};
use crate::block_cache::BlockCache;
use base::ByteBudget;
use bucket::ranges;
use model::ScanStats;
use page::ScanRequest;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// Longest request, unless one page is larger. Its first task has to wait for all of it.
const REQUEST_BYTES_MAX: u64 = 4 << 20;
/// The window of a limited selection is this many times the bytes that it has needed so far, which bounds the
/// bytes that it fetches in vain.
const LIMITED_GROWTH: u64 = 3;

/// Near key of a task, and its number, which keeps tasks with equal keys in the order of their block.
type Place = (Reverse<i64>, u64);

/// The source, the block and the byte ranges that a task must fetch from the object store. `None` if there
/// are none.
type Missing = Option<(u32, Arc<OpenBlock>, Vec<Range<u64>>)>;

/// Requests by the source whose ranges they fetch.
type Requests = BTreeMap<u32, (Arc<OpenBlock>, Vec<Range<u64>>)>;

/// Tasks of one scan.
pub struct TaskQueue {
    cache: BlockCache,
    request: ScanRequest,
    stats: Arc<ScanStats>,
    memory: WindowMemory,
    is_limited: bool,
    /// Tasks in the window.
    requested: BTreeMap<Place, (ScanTask, Prefetches)>,
    waiting: BTreeMap<Place, ScanTask>,
    next_number: u64,
    /// Stored bytes of the requested and the running tasks.
    window_bytes: u64,
    /// Stored bytes that a limited selection's finished tasks needed from the object store. Cached pages do
    /// not count, or each repetition of a query would fetch ahead in vain.
    fetched_bytes: u64,
}

/// The part of the window that a running task takes.
pub struct WindowShare {
    stored_bytes: u64,
    widens_window: bool,
}

impl TaskQueue {
    pub fn new(cache: &BlockCache, plan: &ReadPlan, budget: &ByteBudget) -> Self {
        Self {
            cache: cache.clone(),
            request: plan.request.clone(),
            stats: plan.stats.clone(),
            memory: WindowMemory::new(budget, cache),
            is_limited: plan.is_limited,
            requested: BTreeMap::new(),
            waiting: BTreeMap::new(),
            next_number: 0,
            window_bytes: 0,
            fetched_bytes: 0,
        }
    }

    /// Adds `tasks`. If they are parts of another task, they get its `prefetches`.
    pub fn extend(&mut self, tasks: impl IntoIterator<Item = ScanTask>, prefetches: &Prefetches) {
        for task in tasks {
            let place = (Reverse(task.keys.near), self.next_number);
            self.next_number += 1;
            if prefetches.0.is_empty() {
                self.waiting.insert(place, task);
            } else {
                self.add_requested(place, task, prefetches.clone());
            }
        }
    }

    fn add_requested(&mut self, place: Place, task: ScanTask, prefetches: Prefetches) {
        self.window_bytes += task.stored_bytes();
        self.requested.insert(place, (task, prefetches));
    }

    fn nearest(&self) -> Option<(&Place, &ScanTask)> {
        let requested = self.requested.first_key_value().map(|(place, (task, _))| (place, task));
        requested.into_iter().chain(self.waiting.first_key_value()).min_by_key(|(place, _)| **place)
    }

    /// The nearest task.
    pub fn peek(&self) -> Option<&ScanTask> {
        self.nearest().map(|(_, task)| task)
    }

    /// Removes the nearest task.
    pub fn pop(&mut self) -> Option<(ScanTask, Prefetches)> {
        let place = *self.nearest()?.0;
        let Some((task, prefetches)) = self.requested.remove(&place) else {
            return self.waiting.remove(&place).map(|task| (task, Prefetches::default()));
        };
        self.window_bytes -= task.stored_bytes();
        Some((task, prefetches))
    }

    /// Keeps `task` in the window while it runs.
    pub fn note_start(&mut self, task: &ScanTask, prefetches: &Prefetches) -> WindowShare {
        let stored_bytes = task.stored_bytes();
        self.window_bytes += stored_bytes;
        let widens_window = self.is_limited && (!prefetches.0.is_empty() || self.missing(task).is_some());
        WindowShare { stored_bytes, widens_window }
    }

    /// Removes a finished task from the window.
    pub fn note_end(&mut self, share: WindowShare) {
        self.window_bytes -= share.stored_bytes;
        if share.widens_window {
            self.fetched_bytes += share.stored_bytes;
        }
    }

    /// Gives up all that was fetched ahead. Returns whether that has freed memory.
    pub fn release(&mut self) -> bool {
        let before = self.memory.used_bytes();
        for (place, (task, _)) in std::mem::take(&mut self.requested) {
            self.window_bytes -= task.stored_bytes();
            self.waiting.insert(place, task);
        }
        self.memory.used_bytes() < before
    }

    /// Fills the window. Blocks that are not open yet may have tasks at the key `unplanned` or after it in
    /// read order, so only nearer tasks are requested.
    pub fn read_ahead(&mut self, unplanned: Option<i64>) {
        if self.memory.is_scarce() {
            self.release();
            return;
        }
        let limit = self.memory.limit_bytes();
        let window = if self.is_limited { limit.min(LIMITED_GROWTH * self.fetched_bytes) } else { limit };
        while self.window_bytes <= window / 2 && self.memory.used_bytes() <= limit / 2 {
            let free = self.memory.free_bytes().min(limit / 2);
            let batch = self.take_waiting(free.min(window - self.window_bytes), unplanned);
            if batch.is_empty() || !self.request(batch, free) {
                return;
            }
        }
    }

    /// Removes the nearest waiting tasks that together have at most `bytes`.
    fn take_waiting(&mut self, mut bytes: u64, unplanned: Option<i64>) -> Vec<(Place, ScanTask)> {
        let mut batch = Vec::new();
        while let Some(first) = self.waiting.first_entry().filter(|_| bytes > 0)
            && Some(first.get().keys.near) > unplanned
            && let Some(rest) = bytes.checked_sub(first.get().stored_bytes())
        {
            bytes = rest;
            batch.push(first.remove_entry());
        }
        batch
    }

    /// Sends the requests for as many tasks of `batch` as `free` bytes of memory allow. Returns false if that is none.
    fn request(&mut self, mut batch: Vec<(Place, ScanTask)>, free: u64) -> bool {
        let mut missing: Vec<Missing> = batch.iter().map(|(_, task)| self.missing(task)).collect();
        let mut requests = join(&missing);
        // Drop the last quarter of the tasks until the joined requests fit into the memory.
        while memory_bytes(&requests) > free {
            missing.truncate(missing.len() * 3 / 4);
            requests = join(&missing);
        }
        self.waiting.extend(batch.split_off(missing.len()));
        let start = |(source, (open, ranges)): (u32, (Arc<OpenBlock>, Vec<Range<u64>>))| {
            let started = ranges.into_iter().filter_map(|range| {
                let lease = self.memory.lease(range.end - range.start)?;
                let cache = self.cache.clone();
                let open = open.clone();
                let stats = self.stats.clone();
                let ranges = [range.clone()];
                let fetch = async move {
                    cache.fetch_ranges(open.block.meta(), &ranges, &stats, &open.round_trips).await
                };
                Some(Arc::new(Prefetch::start(range, fetch, lease)))
            });
            (source, started.collect())
        };
        let started: BTreeMap<u32, Vec<Arc<Prefetch>>> = requests.into_iter().map(start).collect();
        for ((place, task), missing) in batch.into_iter().zip(&missing) {
            let own = missing.iter().flat_map(|(source, _, ranges)| {
                let of_block = started.get(source).into_iter().flatten();
                of_block.filter(|request| ranges.iter().any(|range| request.contains(range)))
            });
            self.add_requested(place, task, Prefetches(own.cloned().collect()));
        }
        !missing.is_empty()
    }

    fn missing(&self, task: &ScanTask) -> Missing {
        let TaskInput::Pages(open, pages) = &task.input else { return None };
        let ranges: Vec<_> = pages
            .iter()
            .flat_map(|page| self.cache.remote_ranges(&open.block, page, &self.request))
            .collect();
        (!ranges.is_empty()).then(|| (task.source, open.clone(), ranges))
    }
}

/// Joins ranges that are adjacent or have only small gaps between them.
fn join(missing: &[Missing]) -> Requests {
    let mut requests = Requests::new();
    for (source, open, ranges) in missing.iter().flatten() {
        requests.entry(*source).or_insert_with(|| (open.clone(), Vec::new())).1.extend_from_slice(ranges);
    }
    for (_, wanted) in requests.values_mut() {
        *wanted = ranges::join(wanted, ranges::GAP_BYTES, REQUEST_BYTES_MAX);
    }
    requests
}

fn memory_bytes(requests: &Requests) -> u64 {
    let ranges = requests.values().flat_map(|(_, ranges)| ranges);
    ranges.map(|range| REQUEST_BYTES_MIN.max(range.end - range.start)).sum()
}
