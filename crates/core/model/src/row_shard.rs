//! Division of rows by a hash of their content.
//!
//! To find duplicates, a store holds in memory all rows of a stream that share a timestamp. If there are too
//! many such rows, a reader can read them one shard at a time.

use crate::{Deletion, LabelsRef, Matcher, RowColumns, RowRef, Selection, Signal, Tenant, TimeRange};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// One of `count` disjoint parts of all rows. Duplicates are in the same shard, and so are the spans of a trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowShard {
    /// Number of the shard, below `count`.
    pub index: u64,
    /// Number of shards.
    pub count: u64,
    /// Seed of the hash. With a secret seed, the shard of a row says nothing about its hidden fields.
    pub seed: u64,
}

impl RowShard {
    /// Returns a deletion of the rows outside the shard of `selection`; `None` if it reads all shards.
    pub fn excluded_rows(selection: &Selection) -> Option<Arc<dyn Deletion>> {
        let shard = selection.shard?;
        let signal = selection.signal;
        Some(Arc::new(OtherShards { shard, signal, tenant: selection.tenant.clone() }))
    }

    fn contains(self, signal: Signal, row: &RowRef<'_>) -> bool {
        let hash = match signal {
            Signal::Span => {
                xxh3_64_with_seed(&crate::span::trace_id_of(row.body).unwrap_or_default(), self.seed)
            }
            Signal::Line | Signal::Sample => {
                xxh3_64_with_seed(row.body, xxh3_64_with_seed(row.metadata.bytes(), self.seed))
            }
        };
        hash % self.count.max(1) == self.index
    }
}

struct OtherShards {
    shard: RowShard,
    signal: Signal,
    tenant: Tenant,
}

impl Deletion for OtherShards {
    fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    fn range(&self) -> TimeRange {
        TimeRange::ALL
    }

    fn matchers(&self) -> &[Matcher] {
        &[]
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, _: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        Some(RowColumns::from_rows(rows.rows().filter(|row| self.shard.contains(self.signal, row))))
    }
}
