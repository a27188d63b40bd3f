//! The rows that deletions hide in the pages of a block. A block never changes, so each page is searched once for each deletion.

use super::Block;
use super::count::GroupedCounts;
use super::open::COUNTS_FACTOR;
use super::scan::{PagePlan, PlannedRun};
use model::RunStats;
use model::deletion::DeletionId;
use page::{CountTable, HiddenRows, Page, ScanRequest};
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};

/// The hidden rows of a page, and the counts of its visible rows.
#[derive(Debug)]
pub struct HiddenPage {
    /// At least one row.
    pub rows: Arc<HiddenRows>,
    /// Counts without the hidden rows, computed at first use; `None` if the stored counts of the page are wrong.
    pub(super) counts: OnceLock<Option<CountTable>>,
    pub(super) grouped_counts: Mutex<Vec<Arc<GroupedCounts>>>,
    held_bytes: u64,
}

impl HiddenPage {
    /// Hides `rows` in `page`.
    pub fn new(page: &Page, rows: HiddenRows) -> Self {
        let held_bytes = size_of::<Self>() as u64 + rows.held_bytes() + COUNTS_FACTOR * page.counts_len();
        Self { rows: Arc::new(rows), counts: OnceLock::new(), grouped_counts: Mutex::default(), held_bytes }
    }
}

/// Result of searching one page. The default value stands for a page that was never searched.
#[derive(Clone, Debug, Default)]
pub struct PageVerdict {
    /// Deletions that the page was searched for, ascending.
    pub searched: Arc<[DeletionId]>,
    /// The searched deletions that have rows in the page.
    pub matched: Vec<DeletionId>,
    /// The rows that the `matched` deletions hide.
    pub hidden: Option<Arc<HiddenPage>>,
}

impl PageVerdict {
    /// Whether all hidden rows belong to the deletions `ids`, which ascend. This becomes false when a request that hides rows
    /// of the page is cancelled.
    pub fn hides_only_for(&self, ids: &[DeletionId]) -> bool {
        *self.searched == *ids || self.matched.iter().all(|id| ids.binary_search(id).is_ok())
    }

    /// Whether the page was searched for the deletion `id`.
    pub fn has_searched(&self, id: DeletionId) -> bool {
        self.searched.binary_search(&id).is_ok()
    }

    /// Approximate memory of `verdicts` in bytes. Neighbours mostly share the list of deletions.
    pub fn held_bytes(verdicts: &[Self]) -> u64 {
        let lists = verdicts.chunk_by(|a, b| Arc::ptr_eq(&a.searched, &b.searched)).filter_map(<[_]>::first);
        let ids = lists.map(|first| first.searched.len()).chain(verdicts.iter().map(|one| one.matched.len()));
        let pages: u64 = verdicts.iter().filter_map(|one| Some(one.hidden.as_ref()?.held_bytes)).sum();
        (size_of_val(verdicts) + size_of::<DeletionId>() * ids.sum::<usize>()) as u64 + pages
    }
}

/// The rows that a set of deletions hides in one block, as far as they are known. The default value has no
/// deletions.
#[derive(Clone, Debug, Default)]
pub struct HiddenPages {
    /// The deletions, ascending.
    pub ids: Arc<[DeletionId]>,
    /// Verdict of each page; empty if none was searched.
    pub verdicts: Arc<[PageVerdict]>,
}

impl HiddenPages {
    /// Whether the hidden rows of `page` are known. Until they are, no row of the page may be returned or counted.
    pub fn knows(&self, page: u32) -> bool {
        let is_complete = |verdict: &PageVerdict| {
            verdict.searched == self.ids
                || verdict.hides_only_for(&self.ids) && self.ids.iter().all(|id| verdict.has_searched(*id))
        };
        self.ids.is_empty() || self.verdicts.get(page as usize).is_some_and(is_complete)
    }

    /// The hidden rows of `page`, which must be known; `None` if it has none.
    pub fn of(&self, page: u32) -> Option<&HiddenPage> {
        self.verdicts.get(page as usize)?.hidden.as_deref()
    }

    /// Removes the runs from `plan` whose rows are all hidden. Returns whether the hidden rows of the page are known and the
    /// plan still has runs.
    pub fn keep_visible_runs(&self, plan: &mut PagePlan) -> bool {
        let Some(hidden) = self.of(plan.page) else { return self.knows(plan.page) };
        plan.runs.retain(|run| !hidden.rows.hides_run(run.position));
        self.knows(plan.page) && !plan.runs.is_empty()
    }
}

impl Block {
    /// Returns a verdict for each page. A verdict in `found` overrides the `known` verdict of its page.
    pub fn with_verdicts(&self, known: &[PageVerdict], found: &[(u32, PageVerdict)]) -> Arc<[PageVerdict]> {
        let mut verdicts = known.to_vec();
        verdicts.resize_with(self.page_count(), PageVerdict::default);
        for (page, verdict) in found {
            if let Some(known) = verdicts.get_mut(*page as usize) {
                known.clone_from(verdict);
            }
        }
        verdicts.into()
    }

    /// All runs of `page`.
    pub fn planned_runs_of(&self, page: u32) -> Vec<PlannedRun> {
        let positions = self.pages.get(page as usize).map_or(0..0, |placed| placed.runs.clone());
        let planned = |(position, (ordinal, stats))| {
            let RunStats { min_ns, max_ns, rows, bytes } = stats;
            PlannedRun { ordinal, position, min_ns, max_ns, rows, bytes }
        };
        (0u32..).zip(self.runs_at(positions)).map(planned).collect()
    }

    /// Plans to read the complete rows of some `runs` of `page`.
    pub fn plan_runs(&self, page: u32, runs: Vec<PlannedRun>) -> PagePlan {
        let decoded_bytes = self.page(page).map_or(0, Page::decoded_bytes);
        let mut plan = PagePlan { page, runs, parts: Vec::new(), decoded_bytes, counted: None };
        self.set_fetch_ranges(std::slice::from_mut(&mut plan), &ScanRequest::all());
        plan
    }
}
