//! Counters of the work that a selection causes.

use crate::sparse_time::SparseTimes;
use serde::Serialize;
use std::sync::atomic::{AtomicU64, Ordering};

/// The way in which the counters of several nodes are combined.
#[derive(Clone, Copy)]
enum Merge {
    Sum,
    Max,
}

/// Declares the counters, each with its [`Merge`]. Nodes exchange the values in declaration order, so add new
/// counters at the end.
macro_rules! counters {
    ($($(#[doc = $doc:literal])+ $name:ident: $merge:ident,)+) => {
        /// Counters of the work that a selection causes, updated while it runs.
        #[derive(Debug, Default)]
        pub struct ScanStats {
            $($(#[doc = $doc])+ pub $name: AtomicU64,)+
            /// Period in which series may have [segments](crate::segment).
            pub sparse: SparseTimes,
            /// Period covered by blocks that were downsampled without segments.
            pub legacy_sparse: SparseTimes,
        }

        /// Values of the counters of [`ScanStats`].
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
        #[serde(rename_all = "camelCase")]
        pub struct ScanCounts {
            $($(#[doc = $doc])+ pub $name: u64,)+
        }

        impl From<&ScanStats> for ScanCounts {
            fn from(stats: &ScanStats) -> Self {
                Self { $($name: stats.$name.load(Ordering::Relaxed),)+ }
            }
        }

        impl ScanStats {
            fn counters(&self) -> impl Iterator<Item = (&AtomicU64, Merge)> {
                [$((&self.$name, Merge::$merge),)+].into_iter()
            }
        }
    };
}

counters! {
    /// Blocks that overlap the time range.
    blocks: Sum,
    /// Pages of these blocks that have rows of matching streams in the time range.
    pages_considered: Sum,
    /// Pages that filters ruled out.
    pages_skipped: Sum,
    /// Pages that were answered from their table of row counts, without reading rows.
    pages_counted: Sum,
    /// Pages whose rows were read.
    pages_read: Sum,
    /// Bytes read from the bucket or its disk cache.
    fetched_bytes: Sum,
    /// Requests to the bucket that the disk cache could not serve.
    bucket_requests: Sum,
    /// Longest sequence of bucket requests that had to wait for each other, in any one block.
    bucket_rounds: Max,
    /// Nanoseconds that threads spent searching and decoding rows.
    scan_ns: Sum,
    /// Stored bytes of the pages that were read.
    compressed_bytes: Sum,
    /// Bytes of bodies and metadata that were scanned in blocks.
    block_bytes: Sum,
    /// Rows that were scanned in blocks.
    block_rows: Sum,
    /// Bytes of bodies and metadata that were scanned in heads.
    head_bytes: Sum,
    /// Rows that were scanned in heads.
    head_rows: Sum,
    /// Bytes of metadata among `block_bytes` and `head_bytes`.
    metadata_bytes: Sum,
    /// Rows that match all predicates.
    rows_passed: Sum,
    /// Rows dropped as duplicates.
    duplicates: Sum,
}

impl ScanStats {
    /// Values of all counters, for another node.
    pub fn values(&self) -> Vec<u64> {
        self.counters().map(|(counter, _)| counter.load(Ordering::Relaxed)).collect()
    }

    /// Adds the work of another node, from its [`ScanStats::values`].
    pub fn add_values(&self, values: &[u64]) {
        for ((counter, merge), &value) in self.counters().zip(values) {
            match merge {
                Merge::Sum => counter.fetch_add(value, Ordering::Relaxed),
                Merge::Max => counter.fetch_max(value, Ordering::Relaxed),
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_add_up_and_rounds_keep_their_maximum() {
        let total = ScanStats::default();
        for count in [3, 2] {
            let part = ScanStats {
                bucket_requests: count.into(),
                bucket_rounds: count.into(),
                ..ScanStats::default()
            };
            total.add_values(&part.values());
        }
        let counts = ScanCounts::from(&total);
        assert_eq!((counts.bucket_requests, counts.bucket_rounds), (5, 3));
    }
}
