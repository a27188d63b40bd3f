//! Rows that pins protect from retention, downsampling and sampling. Delete requests ignore pins.

use crate::deletion::Deletion;
use crate::filter::Predicate;
use crate::labels::LabelsRef;
use crate::matcher::Matcher;
use crate::row::{RowColumns, RowRef};
use crate::run_stats::RunStats;
use crate::select::BoxFuture;
use crate::signal::Signal;
use crate::tenant::Tenant;
use crate::time::TimeRange;
use base::Result;
use std::sync::Arc;

/// Reads the pins of tenants.
pub trait ReadPins: Send + Sync {
    /// Returns the rows that are pinned at `now_ns`. After an error, no row of the tenant may be removed.
    fn pinned_rows<'a>(
        &'a self,
        tenant: &'a Tenant,
        signal: Signal,
        now_ns: i64,
    ) -> BoxFuture<'a, Result<PinnedRows>>;
}

/// Pinned rows of the streams that match one selector.
#[derive(Clone, Debug)]
pub struct PinnedSelection {
    /// Hash of the pin's definition. All processes compute the same hash.
    pub hash: u64,
    /// Time range of the rows.
    pub range: TimeRange,
    /// Conditions on the labels of streams; all must match.
    pub matchers: Vec<Matcher>,
    /// Condition on single rows.
    pub predicate: Option<Predicate>,
}

impl PinnedSelection {
    /// Whether the labels of a stream match.
    pub fn matches_stream(&self, labels: LabelsRef<'_>) -> bool {
        self.matchers.iter().all(|matcher| matcher.matches_labels(labels))
    }

    /// Whether a row of a matching stream is pinned.
    pub fn matches_row(&self, row: &RowRef<'_>) -> bool {
        self.range.contains(row.ts_ns) && self.predicate.as_ref().is_none_or(|one| one.matches(row))
    }
}

/// Pinned rows of one tenant and signal.
#[derive(Clone, Debug, Default)]
pub struct PinnedRows(pub Vec<Arc<PinnedSelection>>);

impl PinnedRows {
    /// Whether nothing is pinned.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The selections that overlap the time from `min_ns` to `max_ns`, both included.
    #[must_use]
    pub fn overlapping(&self, min_ns: i64, max_ns: i64) -> Self {
        Self(self.0.iter().filter(|one| one.range.overlaps(min_ns, max_ns)).cloned().collect())
    }

    /// Returns a hash that changes whenever the selections change, or 0 if there are no selections.
    pub fn fingerprint(&self) -> u64 {
        self.0.iter().fold(0, |sum: u64, one| sum.wrapping_add(one.hash))
    }

    /// Whether a stream with these labels may have pinned rows.
    pub fn matches_stream(&self, labels: LabelsRef<'_>) -> bool {
        self.0.iter().any(|one| one.matches_stream(labels))
    }

    /// Estimates the pinned share of a run as if its rows were spread evenly. Selections with a predicate do not count.
    pub fn share_of(&self, labels: LabelsRef<'_>, run: &RunStats) -> f64 {
        let whole = self.0.iter().filter(|one| one.predicate.is_none() && one.matches_stream(labels));
        let mut ranges: Vec<TimeRange> = whole.map(|one| one.range).collect();
        ranges.sort_by_key(|range| range.start_ns);
        let run_end_ns = run.max_ns.saturating_add(1);
        // Sums the length of the union of the ranges within the run. `counted_until_ns` keeps overlapping
        // ranges from counting twice.
        let mut counted_until_ns = run.min_ns;
        let mut pinned_ns = 0u64;
        for range in ranges {
            let start_ns = range.start_ns.max(counted_until_ns);
            let end_ns = range.end_ns.min(run_end_ns);
            if start_ns < end_ns {
                pinned_ns += end_ns.abs_diff(start_ns);
                counted_until_ns = end_ns;
            }
        }
        pinned_ns as f64 / run_end_ns.abs_diff(run.min_ns).max(1) as f64
    }

    /// Wraps `deletion` so that it spares pinned rows. The inner deletion is applied separately to each
    /// stretch of unpinned rows.
    pub fn exempt_from(&self, deletion: Arc<dyn Deletion>) -> Arc<dyn Deletion> {
        if self.is_empty() {
            return deletion;
        }
        Arc::new(UnpinnedDeletion { pinned: self.clone(), deletion })
    }
}

struct UnpinnedDeletion {
    pinned: PinnedRows,
    deletion: Arc<dyn Deletion>,
}

impl Deletion for UnpinnedDeletion {
    fn tenant(&self) -> &Tenant {
        self.deletion.tenant()
    }

    fn range(&self) -> TimeRange {
        self.deletion.range()
    }

    fn matchers(&self) -> &[Matcher] {
        self.deletion.matchers()
    }

    fn removes_streams(&self) -> bool {
        false
    }

    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let selections: Vec<_> = self.pinned.0.iter().filter(|one| one.matches_stream(labels)).collect();
        if selections.is_empty() {
            return self.deletion.remaining(labels, rows);
        }
        let is_pinned: Vec<bool> =
            rows.rows().map(|row| selections.iter().any(|one| one.matches_row(&row))).collect();
        let mut parts: Vec<RowColumns> = Vec::new();
        let mut start = 0;
        let mut is_changed = false;
        for stretch in is_pinned.chunk_by(|a, b| a == b) {
            let part = rows.slice(start..start + stretch.len());
            start += stretch.len();
            let remaining = if stretch[0] { None } else { self.deletion.remaining(labels, &part) };
            is_changed |= remaining.is_some();
            parts.push(remaining.unwrap_or(part));
        }
        is_changed.then(|| RowColumns::from_rows(parts.iter().flat_map(|part| part.rows())))
    }
}
