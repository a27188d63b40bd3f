//! Query engine of LogQL and PromQL, and the statistics of a query.

use super::join::Joins;
use super::syntax::byte_size;
use base::{ByteBudget, Error, Pool, Result};
use model::{Limits, ScanCounts, ScanStats, Select};
use serde::Serialize;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Evaluates queries over the rows of a [`Select`]. Clones share the store and the compute pool.
///
/// Each language adds methods: `range` and `instant` for LogQL ([`crate::logql::run`]), `metrics` and `exemplars` for
/// PromQL ([`crate::promql::run`]). TraceQL has its own engine, [`crate::traceql::run::TraceEngine`].
#[derive(Clone)]
pub struct Engine {
    pub(crate) select: Arc<dyn Select>,
    pub(crate) pool: Pool,
    memory: Option<ByteBudget>,
    pub(crate) joins: Joins,
}

impl Engine {
    /// Creates an engine that reads from `select` and computes on `pool`.
    pub fn new(select: Arc<dyn Select>, pool: Pool) -> Self {
        Self { select, pool, memory: None, joins: Joins::default() }
    }

    pub(crate) fn with_joins(self, joins: Joins) -> Self {
        Self { joins, ..self }
    }

    /// Sets the memory for all queries of the engine together. Without it each query has `max_query_memory` for itself.
    #[must_use]
    pub fn with_memory(self, memory: ByteBudget) -> Self {
        Self { memory: Some(memory), ..self }
    }

    /// Memory for a query with `limits`.
    pub(crate) fn memory(&self, limits: &Limits) -> ByteBudget {
        memory(self.memory.as_ref(), limits)
    }
}

/// Returns the memory that an engine was given, or makes a budget of `max_query_memory`.
pub(crate) fn memory(given: Option<&ByteBudget>, limits: &Limits) -> ByteBudget {
    given.cloned().unwrap_or_else(|| ByteBudget::new("query", limits.max_query_memory.0))
}

/// Statistics of one query, for the response and for the query log.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QueryStats {
    /// Seconds from the start of the query to its result.
    pub exec_seconds: f64,
    /// Seconds of computing, summed over all threads.
    pub compute_seconds: f64,
    /// Selections sent to the store.
    pub selections: u64,
    /// Runs returned by the store.
    pub runs: u64,
    /// Lines or points in the result.
    pub entries_returned: u64,
    /// Lines that passed the whole pipeline.
    pub lines_passed: u64,
    pub peak_memory_bytes: u64,
    /// Statistics of the store.
    pub scan: ScanCounts,
}

impl QueryStats {
    /// Lines scanned in heads and blocks.
    pub fn lines_processed(&self) -> u64 {
        self.scan.head_rows + self.scan.block_rows
    }

    /// Bytes of text and metadata scanned in heads and blocks.
    pub fn bytes_processed(&self) -> u64 {
        self.scan.head_bytes + self.scan.block_bytes
    }
}

/// Checks the bytes that a query has scanned against `max_querier_bytes_read`.
///
/// # Errors
/// [`base::ErrorKind::Limit`] with the text of Loki.
pub fn check_scanned_bytes(stats: &ScanStats, limits: &Limits) -> Result<()> {
    let limit = limits.max_querier_bytes_read.0;
    let bytes = stats.head_bytes.load(Ordering::Relaxed) + stats.block_bytes.load(Ordering::Relaxed);
    if limit == 0 || bytes <= limit {
        return Ok(());
    }
    Err(Error::limit(format!(
        "query too large to execute on a single querier: (query: {}, limit: {}); consider adding more specific \
         stream selectors, reduce the time range of the query, or adjust parallelization settings",
        byte_size::write(bytes),
        byte_size::write(limit)
    )))
}
