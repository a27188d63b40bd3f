//! Parts that the engines of all languages share: the memory of a query, its statistics, and the division of its time range.

use super::syntax::byte_size;
use base::{ByteBudget, Error, ErrorReason, Result};
use limits::Limits;
use model::{ScanCounts, ScanStats, TimeRange};
use serde::Serialize;
use std::sync::atomic::Ordering;

/// Maximum number of bytes of a shard in Loki, by default. Loki divides each larger split into shards.
const SHARD_BYTES_MAX: u64 = 600 << 20;

/// Maximum number of time slices per range; a longer range gets longer slices. One-hour slices cover up to 400 days.
const SLICES_MAX: u64 = 10_000;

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

/// Whether `range` is more than a quarter longer than `slice_ns`, and is therefore divided into slices. The
/// margin is there because a chart of one day reads a little more than a day.
pub fn exceeds_slice(range: TimeRange, slice_ns: i64) -> bool {
    range.length_ns() > slice_ns.saturating_add(slice_ns / 4)
}

/// Divides `range` at multiples of `slice_ns`, which is positive, if it [exceeds](exceeds_slice) a slice. The oldest slice is first.
///
/// A store keeps the streams and pages of all selected blocks in memory until the selection ends. With one selection per slice, that memory
/// does not grow with the time range.
pub fn time_slices(range: TimeRange, slice_ns: i64) -> Vec<TimeRange> {
    if !exceeds_slice(range, slice_ns) {
        return vec![range];
    }
    let factor = (range.end_ns.abs_diff(range.start_ns) / slice_ns.unsigned_abs()).div_ceil(SLICES_MAX);
    let slice_ns = slice_ns.saturating_mul(i64::try_from(factor).unwrap_or(i64::MAX));
    let mut slices = Vec::new();
    let mut start_ns = range.start_ns;
    while start_ns < range.end_ns {
        let end_ns = start_ns.saturating_add(slice_ns - start_ns.rem_euclid(slice_ns)).min(range.end_ns);
        slices.push(TimeRange::new(start_ns, end_ns));
        start_ns = end_ns;
    }
    slices
}

/// Bytes of text and metadata that were scanned in heads and blocks so far.
pub fn scanned_bytes(stats: &ScanStats) -> u64 {
    stats.head_bytes.load(Ordering::Relaxed) + stats.block_bytes.load(Ordering::Relaxed)
}

/// Checks a read that is not split by time, as [`check_split_bytes`] does.
///
/// # Errors
/// [`base::ErrorKind::Limit`] with Loki's error message.
pub fn check_scanned_bytes(stats: &ScanStats, limits: &Limits) -> Result<()> {
    check_split_bytes(scanned_bytes(stats), limits)
}

/// Maximum number of bytes that one split of a query may scan, or `None` for no limit. Loki applies
/// `max_querier_bytes_read` to each shard of a split, so a value of `SHARD_BYTES_MAX` or more never rejects a
/// query.
pub fn split_bytes_max(limits: &Limits) -> Option<u64> {
    Some(limits.max_querier_bytes_read.0).filter(|limit| (1..SHARD_BYTES_MAX).contains(limit))
}

/// Checks the `bytes` that were scanned for one split of a query against [`split_bytes_max`].
///
/// # Errors
/// [`base::ErrorKind::Limit`] with Loki's error message.
pub fn check_split_bytes(bytes: u64, limits: &Limits) -> Result<()> {
    let Some(limit) = split_bytes_max(limits).filter(|limit| bytes > *limit) else { return Ok(()) };
    Err(Error::limit(format!(
        "query too large to execute on a single querier: (query: {}, limit: {}); consider adding more specific \
         stream selectors, reduce the time range of the query, or raise max_querier_bytes_read",
        byte_size::write(bytes),
        byte_size::write(limit)
    )).with_reason(ErrorReason::TooManyBytes))
}

#[cfg(test)]
mod tests;
