//! Parts that the engines of all languages share: the memory of a query, and its statistics.

use super::syntax::byte_size;
use base::{ByteBudget, Error, Result};
use model::{Limits, ScanCounts, ScanStats};
use serde::Serialize;
use std::sync::atomic::Ordering;

/// Returns the memory that an engine was given, or makes a budget of `max_query_memory`.
pub fn memory(given: Option<&ByteBudget>, limits: &Limits) -> ByteBudget {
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
