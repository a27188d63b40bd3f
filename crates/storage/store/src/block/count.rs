//! Answers from the counts of pages, without reading rows.
//!
//! A page of log lines may store how many rows each run has by time and level. If a selection only counts
//! rows, these numbers are sufficient. Selections often do not tell all streams apart, for example if they
//! group by `app`. The counts of such streams are added up and cached, so that the next selection looks at a
//! few groups instead of each stream.

use super::Block;
use super::hidden::{HiddenPage, HiddenPages};
use super::open::PlacedPage;
use super::scan::{PlannedRun, ScanPlan};
use base::{Error, Result};
use hashbrown::HashMap;
use model::{ReducedRows, RunStats};
use page::{CountAccumulator, CountTable, HiddenRows, Page, ScanRequest, Tag};
use parking_lot::Mutex;
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Release};

/// Counts that were not read yet, with their ranges in the object.
pub type UnreadCounts = Vec<(StoredCounts, Range<u64>)>;

/// A section with counts.
#[derive(Clone, Copy, Debug)]
pub enum StoredCounts {
    OfPage(u32),
    OfBlock,
}

/// Rows computed from counts. Each entry represents one group of streams, and has the ordinal of one stream
/// in that group.
pub type CountedRows = Vec<(u32, ReducedRows)>;

/// Maximum number of groupings that are cached for a page.
const GROUPINGS_MAX: usize = 2;
/// Grouped counts are only cached if they have at most this fraction (1/8) of the cells of the page. So they
/// take at most a quarter of the memory of the counts themselves.
const CELLS_FRACTION: usize = 8;

/// Counts of a page, added up for groups of streams that have equal values of some labels.
#[derive(Debug)]
pub(super) struct GroupedCounts {
    /// Names of the labels.
    names: Vec<String>,
    /// The grouped counts. `None` if grouping saves too little.
    groups: Option<CountGroups>,
}

#[derive(Debug)]
struct CountGroups {
    /// Counts with one run for each group.
    counts: CountTable,
    /// Ordinal of the first stream of each group, and combined statistics of its runs.
    runs: Vec<(u32, RunStats)>,
}

impl GroupedCounts {
    /// Groups the `counts` of a page by the labels `names`. `first_ordinals` has the first ordinal of the
    /// group of each run in `runs`, which are all runs of the page.
    fn new(counts: &CountTable, runs: &[PlannedRun], first_ordinals: &[u32], names: &[String]) -> Self {
        Self { names: names.to_vec(), groups: CountGroups::new(counts, runs, first_ordinals) }
    }

    /// Rows for `request`. `None` if the groups are too coarse; the counts of single runs may still be
    /// sufficient then.
    fn count(&self, page: &Page, request: &ScanRequest) -> Option<CountedRows> {
        let groups = self.groups.as_ref()?;
        let query = page.count_query(Some(&groups.counts), request)?;
        let runs = (0..).zip(&groups.runs).map(|(group, (ordinal, stats))| (group, *stats, *ordinal));
        let mut accumulator = CountAccumulator::new(request);
        query.add(runs, &mut accumulator)?;
        accumulator.into_rows()
    }
}

impl CountGroups {
    fn new(counts: &CountTable, runs: &[PlannedRun], first_ordinals: &[u32]) -> Option<Self> {
        let mut groups: Vec<(u32, RunStats)> = Vec::new();
        let mut numbers: HashMap<u32, u32, foldhash::fast::RandomState> = HashMap::default();
        let mut group_of_run = Vec::with_capacity(runs.len());
        let cells_max = counts.cell_count() / CELLS_FRACTION;
        for (run, first_ordinal) in runs.iter().zip(first_ordinals) {
            let group_count = groups.len();
            let group = *numbers.entry(*first_ordinal).or_insert(group_count as u32);
            group_of_run.push(group);
            match groups.get_mut(group as usize) {
                Some((_, stats)) => {
                    stats.min_ns = stats.min_ns.min(run.min_ns);
                    stats.max_ns = stats.max_ns.max(run.max_ns);
                    stats.rows += run.rows;
                    stats.bytes += run.bytes;
                }
                // Each group has at least one cell.
                None if group_count >= cells_max => return None,
                None => groups.push((*first_ordinal, run.stats())),
            }
        }
        let counts = counts.merge_runs(&group_of_run, groups.len())?;
        (counts.cell_count() <= cells_max).then_some(Self { counts, runs: groups })
    }
}

/// The counts for a page's rows, without the hidden rows.
struct VisibleCounts<'a> {
    page: &'a Page,
    /// The decoded counts. `None` unless a query has read them.
    table: Option<&'a CountTable>,
    grouped_counts: &'a Mutex<Vec<Arc<GroupedCounts>>>,
    hidden: Option<&'a HiddenRows>,
}

impl<'a> VisibleCounts<'a> {
    fn new(placed: &'a PlacedPage, hidden: Option<&'a HiddenPage>) -> Self {
        let page = &placed.page;
        let table = placed.counts.get();
        let Some(hidden) = hidden else {
            return Self { page, table, grouped_counts: &placed.grouped_counts, hidden: None };
        };
        let table = table.and_then(|all| hidden.counts.get_or_init(|| all.without(&hidden.rows)).as_ref());
        Self { page, table, grouped_counts: &hidden.grouped_counts, hidden: Some(&hidden.rows) }
    }

    /// Returns how many of the `rows` rows of the run at `position` are not hidden.
    fn rows_of(&self, position: u32, rows: u64) -> u64 {
        rows.saturating_sub(self.hidden.map_or(0, |hidden| hidden.count_in(position).into()))
    }

    /// The same runs with the numbers of their visible rows.
    fn runs<'r>(&self, runs: &'r [PlannedRun]) -> Cow<'r, [PlannedRun]> {
        let visible = |run: &PlannedRun| PlannedRun { rows: self.rows_of(run.position, run.rows), ..*run };
        if self.hidden.is_some() { runs.iter().map(visible).collect() } else { Cow::Borrowed(runs) }
    }

    fn cached_groups(&self, names: &[String]) -> Option<Arc<GroupedCounts>> {
        self.grouped_counts.lock().iter().find(|grouped| grouped.names == names).cloned()
    }

    fn cache_groups(&self, grouped: GroupedCounts) {
        let mut cached = self.grouped_counts.lock();
        cached.truncate(GROUPINGS_MAX - 1);
        cached.insert(0, Arc::new(grouped));
    }
}

impl Block {
    /// Answers `request` for the pages of `plan` whose counts are sufficient. Returns the counts that
    /// must be read first and passed to [`Block::load_counts`]. `hidden` rows do not count.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn count_pages(
        &self,
        plan: &mut ScanPlan,
        request: &ScanRequest,
        hidden: &HiddenPages,
    ) -> Result<UnreadCounts> {
        let mut unread = Vec::new();
        let mut lacks_counts = false;
        if !request.is_count_only() {
            return Ok(unread);
        }
        let has_loaded_counts = self.has_loaded_counts.load(Acquire);
        for page in plan.pages.iter_mut().filter(|page| page.counted.is_none() && hidden.knows(page.page)) {
            let Some(placed) = self.pages.get(page.page as usize) else { continue };
            let counts = placed.counts.get();
            let visible = VisibleCounts::new(placed, hidden.of(page.page));
            page.counted = self.count_page(&visible, &page.runs, request)?;
            if page.counted.is_none() && counts.is_none() {
                let start = placed.search_start;
                let range = placed.page.counts_range();
                unread.extend(
                    range.map(|range| {
                        (StoredCounts::OfPage(page.page), start + range.start..start + range.end)
                    }),
                );
                lacks_counts = true;
            }
        }
        if lacks_counts && !has_loaded_counts {
            unread.extend(self.section(Tag::BLOCK_COUNTS).map(|(_, range)| (StoredCounts::OfBlock, range)));
        }
        if plan.pages.iter().all(|page| page.counted.is_some()) {
            plan.needs_filters = false;
        }
        Ok(unread)
    }

    /// Rows for `runs` of one page. `None` if the counts are not sufficient.
    fn count_page(
        &self,
        visible: &VisibleCounts<'_>,
        runs: &[PlannedRun],
        request: &ScanRequest,
    ) -> Result<Option<CountedRows>> {
        let counts = visible.table;
        let names = request.merge_labels();
        // Groups are only used and cached for all runs of the page.
        let groupable = counts.zip(names).filter(|_| runs.len() == visible.page.run_rows().len());
        let cached = groupable.and_then(|(_, names)| visible.cached_groups(names));
        if let Some(rows) = cached.as_ref().and_then(|grouped| grouped.count(visible.page, request)) {
            return Ok(Some(rows));
        }
        let Some(query) = visible.page.count_query(counts, request) else { return Ok(None) };
        let first_ordinals = self.group_runs(runs, request)?;
        let runs = visible.runs(runs);
        if let Some((counts, names)) = groupable.filter(|_| cached.is_none()) {
            visible.cache_groups(GroupedCounts::new(counts, &runs, &first_ordinals, names));
        }
        // A single run covers less time than its group. So it may lie on one side of a time limit where its
        // group does not.
        let runs = runs.iter().zip(first_ordinals);
        let runs = runs.map(|(run, first_ordinal)| (run.position, run.stats(), first_ordinal));
        let mut accumulator = CountAccumulator::new(request);
        Ok(query.add(runs, &mut accumulator).and_then(|()| accumulator.into_rows()))
    }

    /// Rows for all streams of the block, without the `hidden` ones. `None` if some pages have no cached groups for this request yet, or
    /// if the counts are not sufficient.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn count_block(&self, request: &ScanRequest, hidden: &HiddenPages) -> Result<Option<CountedRows>> {
        let min_ns = self.meta().min_ns;
        let max_ns = self.meta().max_ns;
        let names = request.merge_labels().filter(|_| request.is_count_only());
        let Some(names) = names.filter(|_| request.range.covers(min_ns, max_ns)) else { return Ok(None) };
        let visible = (0..).zip(&self.pages);
        let visible = visible
            .map(|(page, placed)| hidden.knows(page).then(|| VisibleCounts::new(placed, hidden.of(page))));
        let Some(visible) = visible.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let cached = visible.iter().map(|visible| visible.cached_groups(names));
        let Some(cached) = cached.collect::<Option<Vec<_>>>() else { return Ok(None) };
        // Pages where grouping saves too little are counted run by run.
        let mut end = 0;
        let single_runs = |(visible, grouped): (&VisibleCounts<'_>, &Arc<GroupedCounts>)| {
            let start = end;
            end += visible.page.run_rows().len();
            let mut runs = grouped.groups.is_none().then(|| self.runs_at(start..end))?;
            for (position, (_, stats)) in (0..).zip(&mut runs) {
                stats.rows = visible.rows_of(position, stats.rows);
            }
            Some(runs)
        };
        let single_runs: Vec<Option<Vec<(u32, RunStats)>>> =
            visible.iter().zip(&cached).map(single_runs).collect();
        // For each page, take the counts and runs of its groups, or those of its single runs if it has no
        // groups.
        let pages = visible.iter().zip(&cached).zip(&single_runs).map(|((visible, grouped), single)| {
            let single = single.as_ref().map(|runs| (visible.table, runs));
            let groups = || grouped.groups.as_ref().map(|groups| (Some(&groups.counts), &groups.runs));
            Some((visible.page, single.or_else(groups)?))
        });
        let Some(pages) = pages.collect::<Option<Vec<_>>>() else { return Ok(None) };
        // The groups of all pages are grouped once more, because a group may have other streams in each page.
        let ordinals = pages.iter().flat_map(|(_, (_, runs))| runs.iter().map(|(ordinal, _)| *ordinal));
        let mut first_ordinals = self.index().group_by_labels(ordinals, names)?.into_iter();
        let mut accumulator = CountAccumulator::new(request);
        for (page, (counts, runs)) in pages {
            let Some(query) = page.count_query(counts, request) else { return Ok(None) };
            let runs = (0..).zip(runs).zip(first_ordinals.by_ref());
            let runs = runs.map(|((run, (_, stats)), first_ordinal)| (run, *stats, first_ordinal));
            if query.add(runs, &mut accumulator).is_none() {
                return Ok(None);
            }
        }
        Ok(accumulator.into_rows())
    }

    /// Groups `runs` by the labels that `request` distinguishes. Returns, for each run, the ordinal of the
    /// first stream in its group, which identifies the group.
    pub(super) fn group_runs(&self, runs: &[PlannedRun], request: &ScanRequest) -> Result<Vec<u32>> {
        let ordinals = runs.iter().map(|run| run.ordinal);
        match request.merge_labels() {
            Some(names) => self.index().group_by_labels(ordinals, names),
            None => Ok(ordinals.collect()),
        }
    }

    /// Decodes and keeps counts. `stored` has the bytes of the range that [`Block::count_pages`] returned for them.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn load_counts(&self, counts: StoredCounts, stored: &[u8]) -> Result<()> {
        let loaded = match counts {
            StoredCounts::OfPage(page) => self.load_page_counts(page, stored),
            StoredCounts::OfBlock => self.load_block_counts(stored),
        };
        loaded.map_err(|e| Error::new(e.kind(), format!("block {}", self.meta().name)).with_source(e))
    }

    fn load_page_counts(&self, page: u32, stored: &[u8]) -> Result<()> {
        let placed = self.pages.get(page as usize).ok_or_else(|| self.missing_page_error(page))?;
        let counts = placed.page.read_counts(stored)?;
        placed.counts.get_or_init(|| counts);
        Ok(())
    }

    fn load_block_counts(&self, stored: &[u8]) -> Result<()> {
        let (section, _) = self.section(Tag::BLOCK_COUNTS).ok_or_else(|| Error::bug("no counts"))?;
        let tables =
            page::read_block_counts(&section.decode(stored)?, self.pages.iter().map(|placed| &placed.page))?;
        for (placed, table) in self.pages.iter().zip(tables) {
            if let Some(table) = table {
                placed.counts.get_or_init(|| table);
            }
        }
        self.has_loaded_counts.store(true, Release);
        Ok(())
    }
}
