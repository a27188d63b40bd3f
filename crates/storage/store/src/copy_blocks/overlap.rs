//! Rows that a restore leaves out, because the storage counts them already in another form (`docs/internals/design/backup.md`).
//!
//! Identical rows are deduplicated, so only rewrites that produce different rows can cause double counting:
//! label aggregation, the sampling of traces and the erasure of values. Compaction, downsampling, retention
//! and the removal of rows keep some of the rows as they are.

use super::content::BlockContent;
use base::Result;
use model::{Deletion, LabelsRef, Matcher, RowColumns, Tenant, TimeRange};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The form in which the storage holds data that a backup holds in a different form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StoredForm {
    /// The storage has the sums of series.
    Sums,
    /// The backup has sums, and the storage their series or other sums of them.
    Series,
    /// The storage has a weighted sample of spans.
    Sample,
    /// The backup has a weighted sample, and the storage these spans with other weights.
    Spans,
    /// The storage has the same rows, but a delete request has erased values on one side.
    OtherVersion,
}

/// The reason to leave a row out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conflict {
    pub stored: StoredForm,
    /// Whether the storage lacks a part of the data in that form, too.
    pub is_missing: bool,
}

/// Times of the oldest and the newest row that were left out for each reason.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeftOutRows(pub BTreeMap<(Tenant, Conflict), (i64, i64)>);

impl LeftOutRows {
    fn add(&mut self, key: (Tenant, Conflict), (min_ns, max_ns): (i64, i64)) {
        let known = self.0.entry(key).or_insert((min_ns, max_ns));
        *known = (known.0.min(min_ns), known.1.max(max_ns));
    }

    pub(super) fn extend(&mut self, other: Self) {
        other.0.into_iter().for_each(|(key, times_ns)| self.add(key, times_ns));
    }
}

/// The conflicts between a storage and the rows of some blocks.
pub trait Overlap: Send + Sync {
    /// The conflict of each of `rows`, if it has one.
    fn conflicts(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Vec<Option<Conflict>>;
}

/// The rows of a tenant that have a conflict.
pub struct ConflictingRows {
    pub tenant: Tenant,
    pub overlap: Arc<dyn Overlap>,
}

impl ConflictingRows {
    pub fn find_in(&self, content: &BlockContent) -> Result<LeftOutRows> {
        let mut found = LeftOutRows::default();
        content.visit(&content.ordinals(), |stream, rows| {
            let conflicts = self.overlap.conflicts(stream.labels.as_ref(), rows);
            let mut first = 0;
            for equal in conflicts.chunk_by(|one, next| one == next) {
                let times_ns = (rows.ts_ns[first], rows.ts_ns[first + equal.len() - 1]);
                if let Some(conflict) = equal[0] {
                    found.add((self.tenant.clone(), conflict), times_ns);
                }
                first += equal.len();
            }
        })?;
        Ok(found)
    }
}

impl Deletion for ConflictingRows {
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

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let conflicts = self.overlap.conflicts(labels, rows);
        let kept = rows.rows().zip(&conflicts).filter(|(_, conflict)| conflict.is_none());
        conflicts.iter().any(Option::is_some).then(|| RowColumns::from_rows(kept.map(|(row, _)| row)))
    }
}
