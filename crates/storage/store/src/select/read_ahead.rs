//! Requests that a scan sends before it needs their bytes, and the memory for them.
//!
//! Reading ahead only saves time. So it takes no memory that is scarce, and reports no error: a task whose bytes have not come
//! fetches them itself.

use crate::block_cache::BlockCache;
use base::{ByteBudget, Lease, Result};
use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use std::ops::Range;
use std::sync::Arc;
use tokio::task::AbortHandle;

/// Most bytes in flight. At 100 ms for each request, they allow over 300 MB/s, which is more than 16 threads scan.
const WINDOW_BYTES_MAX: u64 = 64 << 20;
/// The bytes in flight take at most this fraction (1/8) of the budget of a query.
const BUDGET_SHARE: u64 = 8;
/// A request counts as at least this size, for the buffers of its connection. That also limits the number of requests.
pub const REQUEST_BYTES_MIN: u64 = 512 << 10;

/// Maximum number of bytes that a query with this `budget` has in flight for pages. The same limit applies to
/// opening blocks.
pub fn window_bytes(budget: &ByteBudget) -> u64 {
    WINDOW_BYTES_MAX.min(budget.limit_bytes() / BUDGET_SHARE)
}

/// Memory for bytes in flight.
pub struct WindowMemory {
    query: ByteBudget,
    /// Part of `query`.
    window: ByteBudget,
    /// Limit for the windows of all queries, which would otherwise take the memory of a further query.
    process: ByteBudget,
}

/// Memory of one request, leased from both the query's window and the limit of the process.
pub type WindowLease = [Lease; 2];

impl WindowMemory {
    pub fn new(query: &ByteBudget, cache: &BlockCache) -> Self {
        let window = query.part("read-ahead", window_bytes(query), Default::default());
        Self { query: query.clone(), window, process: cache.read_ahead_memory().clone() }
    }

    pub fn limit_bytes(&self) -> u64 {
        self.window.limit_bytes()
    }

    pub fn used_bytes(&self) -> u64 {
        self.window.used_bytes()
    }

    /// Bytes that can be leased. There are none once the query uses half of its budget.
    pub fn free_bytes(&self) -> u64 {
        let free = |budget: &ByteBudget, share: u64| {
            (budget.limit_bytes() / share).saturating_sub(budget.used_bytes())
        };
        free(&self.window, 1).min(free(&self.process, 1)).min(free(&self.query, 2))
    }

    /// Whether the query is about to need the memory for its rows.
    pub fn is_scarce(&self) -> bool {
        self.query.used_bytes() > self.query.limit_bytes() / 4 * 3
    }

    /// Memory for a request of `bytes`, if it is free.
    pub fn lease(&self, bytes: u64) -> Option<WindowLease> {
        let bytes = Some(bytes.max(REQUEST_BYTES_MIN)).filter(|bytes| *bytes <= self.free_bytes())?;
        Some([self.window.lease(bytes).ok()?, self.process.lease(bytes).ok()?])
    }
}

/// A request for a range of a block, which several tasks share. Dropping it cancels it.
pub struct Prefetch {
    range: Range<u64>,
    /// `None` after a failure.
    response: Shared<BoxFuture<'static, Option<Bytes>>>,
    job: AbortHandle,
    _lease: WindowLease,
}

impl Prefetch {
    /// Runs `fetch`, which returns `range` alone. The fetch continues while the scan waits for its client.
    pub fn start(
        range: Range<u64>,
        fetch: impl Future<Output = Result<Vec<Bytes>>> + Send + 'static,
        lease: WindowLease,
    ) -> Self {
        let job = base::task::spawn_job("scan_fetch", async move {
            fetch.await.inspect_err(|error| tracing::debug!(%error, "cannot read ahead")).ok()?.pop()
        });
        let abort_handle = job.abort_handle();
        let response = job.map(|joined| joined.ok().flatten());
        Self { range, response: response.boxed().shared(), job: abort_handle, _lease: lease }
    }

    /// Whether the request fetches all of `range`.
    pub fn contains(&self, range: &Range<u64>) -> bool {
        self.range.start <= range.start && range.end <= self.range.end
    }
}

impl Drop for Prefetch {
    fn drop(&mut self) {
        self.job.abort();
    }
}

/// The requests with the pages of one task.
#[derive(Clone, Default)]
pub struct Prefetches(pub Vec<Arc<Prefetch>>);

impl Prefetches {
    /// Whether one of the requests fetches all of `range`.
    pub fn contains(&self, range: &Range<u64>) -> bool {
        self.0.iter().any(|request| request.contains(range))
    }

    /// Waits for `range`, which shares the buffer of its response. `None` unless a request has fetched it.
    pub async fn get(&self, range: &Range<u64>) -> Option<Bytes> {
        let request = self.0.iter().find(|request| request.contains(range))?;
        let bytes = request.response.clone().await?;
        let start = request.range.start;
        bytes
            .get((range.start - start) as usize..(range.end - start) as usize)
            .map(|part| bytes.slice_ref(part))
    }
}
