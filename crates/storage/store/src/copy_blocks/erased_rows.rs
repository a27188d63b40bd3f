//! Finds rows of which a backup and the storage have different versions, because a delete request has erased
//! values in the row instead of removing it.
//!
//! `StoredVersions` keeps two hashes for each stored row: one of the whole row, and one of the part that no
//! request changes. A row of the backup is another version if only its second hash is known.

use super::content::BlockContent;
use super::overlap::{Conflict, Overlap, StoredForm};
use crate::block::BlockMeta;
use base::Result;
use bucket::Bucket;
use model::{LabelsRef, RowColumns, RowRef, Tenant};
use std::collections::HashSet;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// At most this many rows are compared for one tenant and day.
const ROWS_MAX: usize = 4 << 20;

/// Describes how to recognise the versions of one row.
#[derive(Clone, Copy)]
pub struct ErasableRows<'a> {
    /// The tenants that have had delete requests. The blocks of the others are not read.
    pub tenants: &'a [Tenant],
    /// Whether a stream has such rows.
    pub is_erasable: fn(LabelsRef<'_>) -> bool,
    /// Returns the part of a body that no request changes.
    pub remainder: fn(&[u8]) -> Vec<u8>,
}

/// Hashes of the erasable rows in some blocks of a storage.
pub struct StoredVersions {
    is_erasable: fn(LabelsRef<'_>) -> bool,
    remainder: fn(&[u8]) -> Vec<u8>,
    rows: HashSet<u64>,
    remainders: HashSet<u64>,
}

fn hash(labels: LabelsRef<'_>, ts_ns: i64, body: &[u8]) -> u64 {
    xxh3_64_with_seed(body, xxh3_64_with_seed(labels.bytes(), ts_ns as u64))
}

impl StoredVersions {
    /// Reads `blocks`; `None` if they have no erasable rows.
    pub async fn read(
        erasable: ErasableRows<'_>,
        bucket: &Bucket,
        blocks: &[Arc<BlockMeta>],
    ) -> Result<Option<Self>> {
        let ErasableRows { is_erasable, remainder, .. } = erasable;
        let mut rows = HashSet::new();
        let mut remainders = HashSet::new();
        for meta in blocks {
            let Some(content) = BlockContent::read(bucket, meta).await? else { continue };
            let mut ordinals = content.ordinals();
            ordinals.retain(|at| {
                content.block.stream(*at).is_ok_and(|stream| is_erasable(stream.labels.as_ref()))
            });
            content.visit(&ordinals, |stream, run| {
                for row in run.rows().take(ROWS_MAX - rows.len()) {
                    rows.insert(hash(stream.labels.as_ref(), row.ts_ns, row.body));
                    remainders.insert(hash(stream.labels.as_ref(), row.ts_ns, &remainder(row.body)));
                }
            })?;
            if rows.len() == ROWS_MAX {
                tracing::warn!(
                    block = meta.name,
                    "too much data to compare; some may show with and without erased values"
                );
                break;
            }
        }
        Ok((!rows.is_empty()).then_some(Self { is_erasable, remainder, rows, remainders }))
    }
}

impl Overlap for StoredVersions {
    fn conflicts(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<Option<Conflict>> {
        if !(self.is_erasable)(labels) {
            return vec![None; rows.len()];
        }
        let has_other_version = |row: RowRef<'_>| {
            !self.rows.contains(&hash(labels, row.ts_ns, row.body))
                && self.remainders.contains(&hash(labels, row.ts_ns, &(self.remainder)(row.body)))
        };
        let conflict = Conflict { stored: StoredForm::OtherVersion, is_missing: false };
        rows.rows().map(|row| has_other_version(row).then_some(conflict)).collect()
    }
}
