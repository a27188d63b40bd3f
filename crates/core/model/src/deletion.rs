//! Selects the rows that a deletion removes from stored data.

use crate::filter::Predicate;
use crate::labels::LabelsRef;
use crate::matcher::Matcher;
use crate::row::RowColumns;
use crate::run_stats::RunStats;
use crate::tenant::Tenant;
use crate::time::TimeRange;
use base::unit::SECOND_NS;
use std::sync::atomic::{AtomicU64, Ordering};

/// Largest expected clock skew between two nodes.
pub const CLOCK_DIFFERENCE_MAX_NS: i64 = 2 * SECOND_NS;

/// Identity of a deletion within one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeletionId(u64);

impl DeletionId {
    /// An identity that no other deletion has.
    pub fn unique() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

/// Conditions that a store can test, and that must all hold. The default has none, so every row passes.
#[derive(Clone, Debug, Default)]
pub struct DeletionPrefilter {
    /// Conditions on the labels of the stream.
    pub matchers: Vec<Matcher>,
    /// Conditions on the row.
    pub predicates: Vec<Predicate>,
}

/// Selects the rows to remove. The query languages implement this trait, so that a store does not depend on them.
pub trait Deletion: Send + Sync {
    /// Owner of the rows.
    fn tenant(&self) -> &Tenant;

    /// Time range of the rows.
    fn range(&self) -> TimeRange;

    /// Conditions on the labels of streams; all must match.
    fn matchers(&self) -> &[Matcher];

    /// Only rows that were received up to this time are removed, Unix nanoseconds. Rows that were ingested again later stay.
    fn received_until_ns(&self) -> i64 {
        i64::MAX
    }

    /// Id under which a store may cache which rows are removed. A deletion may have an id only if it decides on each row
    /// independently and deterministically, and does not rewrite rows.
    fn id(&self) -> Option<DeletionId> {
        None
    }

    /// Returns prefilters such that each removed row passes at least one of them. Other rows may pass as well. The call may
    /// compile regular expressions.
    fn prefilters(&self) -> Vec<DeletionPrefilter> {
        vec![DeletionPrefilter::default()]
    }

    /// Whether all rows of matching streams in the time range are removed.
    fn removes_streams(&self) -> bool;

    /// Returns the rows of a matching stream that remain, or `None` if all remain. Rows outside the time
    /// range always remain.
    ///
    /// A deletion may instead keep all rows and rewrite their bodies. Such a deletion returns `None` for rows
    /// that it has already rewritten. A store tests predicates on the stored bodies, so a caller that passes
    /// such a deletion to a selection must test the predicates on the result.
    fn remaining(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns>;

    /// Whether the labels of a stream match.
    fn matches(&self, labels: LabelsRef<'_>) -> bool {
        self.matchers().iter().all(|matcher| matcher.matches_labels(labels))
    }

    /// Applies the deletion to a stream that need not match. Returns the remaining rows, or `None` if all remain.
    fn apply(&self, labels: LabelsRef<'_>, rows: &RowColumns) -> Option<RowColumns> {
        let first_ns = rows.ts_ns.first()?;
        let last_ns = rows.ts_ns.last()?;
        let concerns_rows = self.range().overlaps(*first_ns, *last_ns) && self.matches(labels);
        if concerns_rows { self.remaining(labels, rows) } else { None }
    }

    /// Whether the deletion can affect a group of rows that are stored together and were received from `first_ns` to `last_ns`.
    fn concerns(&self, first_ns: i64, _last_ns: i64) -> bool {
        first_ns <= self.received_until_ns()
    }

    /// Whether the deletion removes every row of `run`, a stored run of the stream with `labels`.
    fn removes_run(&self, labels: LabelsRef<'_>, run: &RunStats) -> bool {
        self.removes_streams() && self.range().covers(run.min_ns, run.max_ns) && self.matches(labels)
    }
}
