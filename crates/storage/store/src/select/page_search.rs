//! Finds the rows that deletions hide in pages.
//!
//! ```text
//! cached verdict ─▶ labels and times of runs ─▶ templates and filters ─▶ read once ─▶ prefilter ─▶ the deletion itself
//! ```
//!
//! Each step leaves fewer deletions for the next. A *prefilter* is a cheap condition that selects the rows
//! which a deletion may remove, and a `Probe` is one prefilter applied to one block. The result for a page,
//! its *verdict*, is cached, so a page is searched again only for new deletions.

use super::page_choice::read_template_index;
use crate::block::{Block, HiddenPage, HiddenPages, PagePlan, PageVerdict, PlannedRun, SearchRegions};
use crate::block_cache::{BlockCache, RoundTrips};
use crate::deletion::removed_rows;
use crate::engine::Engine;
use base::{Error, ErrorKind, Result};
use bucket::Rounding;
use model::deletion::{DeletionId, DeletionPrefilter};
use model::{Deletion, Matcher, Projection, RowColumns, RowRef, ScanStats, TimeRange};
use page::{HiddenRows, ScanRequest};
use std::sync::{Arc, OnceLock};

/// A deletion with an identity. Its prefilters are prepared when the first page has to be searched.
pub struct PreparedDeletion {
    id: DeletionId,
    deletion: Arc<dyn Deletion>,
    prefilters: OnceLock<Vec<(Vec<Matcher>, ScanRequest)>>,
}

impl PreparedDeletion {
    /// Prepares `deletion`. Returns `None` if it has no identity.
    pub fn new(deletion: &Arc<dyn Deletion>) -> Option<Self> {
        Some(Self { id: deletion.id()?, deletion: deletion.clone(), prefilters: OnceLock::new() })
    }

    /// One probe for each prefilter that some streams of `block` pass.
    fn probes(&self, block: &Block) -> Result<Vec<Probe>> {
        let prepare = |DeletionPrefilter { mut matchers, predicates }| {
            matchers.extend_from_slice(self.deletion.matchers());
            (matchers, ScanRequest::new(TimeRange::ALL, &predicates, Projection::ALL))
        };
        let prefilters =
            self.prefilters.get_or_init(|| self.deletion.prefilters().into_iter().map(prepare).collect());
        let mut probes = Vec::new();
        for (matchers, request) in prefilters {
            let ordinals = block.matching_streams(matchers, TimeRange::ALL)?;
            if !ordinals.is_empty() {
                let deletion = self.deletion.clone();
                let request = request.clone();
                probes.push(Probe { id: self.id, deletion, ordinals, request });
            }
        }
        Ok(probes)
    }
}

/// Deletions whose rows are left out by their positions in pages.
pub struct PageDeletions {
    /// Ascending by identity.
    deletions: Vec<Arc<PreparedDeletion>>,
    ids: Arc<[DeletionId]>,
}

impl PageDeletions {
    pub fn new(deletions: impl Iterator<Item = Arc<PreparedDeletion>>) -> Self {
        let mut deletions: Vec<_> = deletions.collect();
        deletions.sort_by_key(|prepared| prepared.id);
        Self { ids: deletions.iter().map(|prepared| prepared.id).collect(), deletions }
    }

    /// The deletions that `is_wanted` accepts; `None` without any.
    pub fn filtered(self: &Arc<Self>, is_wanted: impl Fn(&dyn Deletion) -> bool) -> Option<Arc<Self>> {
        let wanted = || self.deletions.iter().filter(|prepared| is_wanted(&*prepared.deletion));
        match wanted().count() {
            0 => None,
            count if count == self.deletions.len() => Some(self.clone()),
            _ => Some(Arc::new(Self::new(wanted().cloned()))),
        }
    }

    /// The results of earlier searches in `block`.
    pub fn known(&self, cache: &BlockCache, block: &Block) -> HiddenPages {
        HiddenPages { ids: self.ids.clone(), verdicts: cache.verdicts(block) }
    }

    /// Searches the `pages` in `block` whose hidden rows are not known yet. `pages` must ascend. Reads one
    /// page at a time. A page that cannot be read stays unknown, and its error is returned beside the results
    /// for the other pages.
    pub async fn search(
        self: Arc<Self>,
        engine: &Engine,
        block: &Arc<Block>,
        mut pages: Vec<u32>,
        costs: (&ScanStats, &RoundTrips),
    ) -> (HiddenPages, Result<()>) {
        let known = self.known(&engine.block_cache, block);
        pages.retain(|page| !known.knows(*page));
        if pages.is_empty() {
            return (known, Ok(()));
        }
        let opened = block.clone();
        let verdicts = known.verdicts.clone();
        let searches = async {
            let searches = engine.pool.run(move || self.plan(&opened, &verdicts, &pages)).await??;
            let searches = apply_templates(engine, block, searches, costs).await?;
            apply_filters(engine, block, searches, costs).await
        };
        let searches = match searches.await {
            Ok(searches) => searches,
            Err(error) => return (known, Err(error)),
        };
        let mut found = Vec::new();
        let mut result = Ok(());
        for search in searches {
            match search.finish(engine, block, costs).await {
                Ok(search) => found.push((search.page, search.into_verdict(block, &known.ids))),
                Err(error) if error.kind() == ErrorKind::Corrupt => result = Err(error),
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        engine.block_cache.insert_verdicts(block, &found);
        (HiddenPages { verdicts: block.with_verdicts(&known.verdicts, &found), ids: known.ids }, result)
    }

    /// Decides as much as is possible from the runs' labels and times.
    fn plan(&self, block: &Block, verdicts: &[PageVerdict], pages: &[u32]) -> Result<Vec<PageSearch>> {
        let begin = |page: &u32| {
            let earlier = verdicts.get(*page as usize).filter(|verdict| verdict.hides_only_for(&self.ids));
            let earlier = earlier.cloned().unwrap_or_default();
            let runs = block.planned_runs_of(*page);
            PageSearch { page: *page, earlier, runs, changed: None, probes: Vec::new() }
        };
        let mut searches: Vec<PageSearch> = pages.iter().map(begin).collect();
        for prepared in &self.deletions {
            let is_open = |search: &PageSearch| !search.earlier.has_searched(prepared.id);
            if !searches.iter().any(is_open) {
                continue;
            }
            for probe in prepared.probes(block)?.into_iter().map(Arc::new) {
                for search in searches.iter_mut().filter(|search| is_open(search)) {
                    search.add(block, &probe)?;
                }
            }
        }
        Ok(searches)
    }
}

/// One prefilter of a deletion in one block.
struct Probe {
    id: DeletionId,
    deletion: Arc<dyn Deletion>,
    /// Streams that pass, ascending.
    ordinals: Vec<u32>,
    request: ScanRequest,
}

impl Probe {
    fn concerns(&self, run: &PlannedRun) -> bool {
        self.ordinals.binary_search(&run.ordinal).is_ok()
            && self.deletion.range().overlaps(run.min_ns, run.max_ns)
    }
}

/// The search of one page.
struct PageSearch {
    page: u32,
    /// The verdict that the search extends. The deletions that it finds are added to its `matched`.
    earlier: PageVerdict,
    runs: Vec<PlannedRun>,
    /// All hidden rows of the page, including those of `earlier`. `None` until this search finds a row to
    /// hide.
    changed: Option<HiddenRows>,
    /// Probes for which rows have to be read.
    probes: Vec<Arc<Probe>>,
}

impl PageSearch {
    fn page(&self) -> u32 {
        self.page
    }

    /// Hides the runs that the deletion of `probe` removes as a whole, and keeps the probe if it concerns others.
    fn add(&mut self, block: &Block, probe: &Arc<Probe>) -> Result<()> {
        let mut whole = Vec::new();
        let mut needs_rows = false;
        for run in self.runs.iter().filter(|run| probe.concerns(run)) {
            let deletion = &probe.deletion;
            if deletion.removes_streams()
                && deletion.removes_run(block.stream(run.ordinal)?.labels.as_ref(), &run.stats())
            {
                whole.push(run.position);
            } else {
                needs_rows = true;
            }
        }
        for position in whole {
            self.rows_for(block, probe.id)?.hide_run(position);
        }
        if needs_rows && block.page(self.page).is_some_and(|page| page.entry_may_match(&probe.request)) {
            self.probes.push(probe.clone());
        }
        Ok(())
    }

    /// Notes that the deletion `id` matches this page, and returns the hidden rows so that the caller can add
    /// to them.
    fn rows_for(&mut self, block: &Block, id: DeletionId) -> Result<&mut HiddenRows> {
        let page = block.page(self.page).ok_or_else(|| Error::bug("a page of another block is searched"))?;
        if !self.earlier.matched.contains(&id) {
            self.earlier.matched.push(id);
        }
        let earlier = self.earlier.hidden.as_ref();
        let begin = || {
            earlier.map_or_else(|| HiddenRows::new(page.run_rows()), |hidden| HiddenRows::clone(&hidden.rows))
        };
        Ok(self.changed.get_or_insert_with(begin))
    }

    /// Reads the runs that the remaining probes concern, through the cache of pages.
    async fn finish(
        mut self,
        engine: &Engine,
        block: &Arc<Block>,
        (stats, round_trips): (&ScanStats, &RoundTrips),
    ) -> Result<Self> {
        if self.probes.is_empty() {
            return Ok(self);
        }
        let runs = self.runs.iter().filter(|run| self.probes.iter().any(|probe| probe.concerns(run)));
        let plan = block.plan_runs(self.page, runs.copied().collect());
        let cache = engine.block_cache.clone();
        let cached = cache.cached_page(block, self.page);
        let missing = block.missing_ranges(&plan, &cached.page);
        let fetched = if missing.is_empty() {
            Vec::new()
        } else {
            // Pages are searched one after the other, so the next one should come with this request.
            cache.fetch_rounded(block.meta(), &missing, Rounding::Pages, stats, round_trips).await?
        };
        let block = block.clone();
        let search = move || -> Result<Self> {
            // These rows are not read for the query's result, so they count against none of its limits.
            let all = ScanRequest::all();
            let uncounted = ScanStats::default();
            let fetched = (missing.as_slice(), fetched.as_slice());
            let runs = block.scan_cached_page(&plan, &cached.page, fetched, true, &all, &uncounted);
            let runs = runs.inspect_err(|_| cache.remove_page(&block, plan.page))?;
            cache.insert_page(&block, plan.page, cached);
            self.search_rows(&block, &plan, runs.into_iter().map(|(_, rows)| rows.into_plain()).collect())?;
            Ok(self)
        };
        engine.pool.run(search).await?
    }

    /// Hides the rows that the deletions remove. `runs` has all rows of each run of `plan`.
    fn search_rows(&mut self, block: &Block, plan: &PagePlan, runs: Vec<RowColumns>) -> Result<()> {
        if !runs.iter().map(|rows| rows.len() as u64).eq(plan.runs.iter().map(|run| run.rows)) {
            let name = block.name();
            let page = plan.page;
            return Err(Error::corrupt(format!(
                "block {name}: page {page} has other rows than the table of runs"
            )));
        }
        let probes = std::mem::take(&mut self.probes);
        let uncounted = ScanStats::default();
        for (run, rows) in plan.runs.iter().zip(runs) {
            let stream = block.stream(run.ordinal)?;
            for probe in probes.iter().filter(|probe| probe.concerns(run)) {
                base::pool::check_cancelled()?;
                let candidates =
                    page::filter_rows(&rows, None, Some(&run.stats()), &probe.request, &uncounted);
                let Some(remaining) = probe.deletion.apply(stream.labels.as_ref(), &candidates) else {
                    continue;
                };
                let hidden = self.rows_for(block, probe.id)?;
                for at in positions_of(removed_rows(&candidates, &remaining), &rows) {
                    hidden.hide_row(run.position, at, rows.row(at));
                }
            }
        }
        Ok(())
    }

    fn into_verdict(self, block: &Block, ids: &Arc<[DeletionId]>) -> PageVerdict {
        let changed =
            self.changed.zip(block.page(self.page)).map(|(rows, page)| Arc::new(HiddenPage::new(page, rows)));
        PageVerdict {
            searched: ids.clone(),
            matched: self.earlier.matched,
            hidden: changed.or(self.earlier.hidden),
        }
    }
}

/// Removes the probes that the template index rules out.
async fn apply_templates(
    engine: &Engine,
    block: &Arc<Block>,
    mut searches: Vec<PageSearch>,
    costs: (&ScanStats, &RoundTrips),
) -> Result<Vec<PageSearch>> {
    let mut probes: Vec<Arc<Probe>> = searches.iter().flat_map(|search| &search.probes).cloned().collect();
    probes.sort_unstable_by_key(Arc::as_ptr);
    probes.dedup_by_key(|probe| Arc::as_ptr(probe));
    probes.retain(|probe| probe.request.can_use_templates());
    let pages = searches.iter().filter(|search| !search.probes.is_empty()).map(PageSearch::page);
    let Some(range) = probes.first().and_then(|probe| block.template_index_range(pages, &probe.request))
    else {
        return Ok(searches);
    };
    let Some(index) = read_template_index(engine, block, range, costs).await? else { return Ok(searches) };
    let block = block.clone();
    let prune = move || {
        for probe in probes {
            let matches = index.search(&probe.request)?;
            for PageSearch { page, probes, .. } in &mut searches {
                probes.retain(|own| {
                    !Arc::ptr_eq(own, &probe) || block.templates_may_match(*page, &matches, &probe.request)
                });
            }
        }
        Ok(searches)
    };
    engine.pool.run(prune).await?
}

/// Removes the probes that the filters of their pages rule out.
async fn apply_filters(
    engine: &Engine,
    block: &Arc<Block>,
    mut searches: Vec<PageSearch>,
    (stats, round_trips): (&ScanStats, &RoundTrips),
) -> Result<Vec<PageSearch>> {
    let Some(filters) = read_filters(engine, block, &searches, stats, round_trips).await else {
        return Ok(searches);
    };
    let block = block.clone();
    let prune = move || {
        for PageSearch { page, probes, .. } in &mut searches {
            // A filter that cannot be read rules out nothing.
            probes.retain(|probe| block.may_match(*page, &filters, &probe.request).unwrap_or(true));
        }
        searches
    };
    engine.pool.run(prune).await
}

/// The filters that the probes can use. `None` without any, or if they cannot be read: they only save work.
async fn read_filters(
    engine: &Engine,
    block: &Block,
    searches: &[PageSearch],
    stats: &ScanStats,
    round_trips: &RoundTrips,
) -> Option<SearchRegions> {
    let request = widest_request(block, searches)?;
    let range = block.search_range_of(searches.iter().map(PageSearch::page));
    engine.block_cache.search_regions(block, range, request, stats, round_trips).await.ok()
}

/// Returns the probe request that needs the most filter kinds, so that the filters it needs serve all probes.
fn widest_request<'s>(block: &Block, searches: &'s [PageSearch]) -> Option<&'s ScanRequest> {
    let requests = searches.iter().flat_map(|search| {
        let page = block.page(search.page);
        let requests = search.probes.iter().map(|probe| &probe.request);
        requests.filter(move |request| page.is_some_and(|page| page.has_filters_for(request)))
    });
    requests.min_by_key(|request| request.needs_only_word_filters())
}

/// Returns the positions in `rows` of the `wanted` rows. `rows` is sorted by time, and `wanted` is a
/// subsequence of it.
fn positions_of<'r>(
    wanted: impl Iterator<Item = RowRef<'r>>,
    rows: &'r RowColumns,
) -> impl Iterator<Item = usize> {
    let mut from = 0;
    wanted.filter_map(move |row| {
        let first = rows.ts_ns.partition_point(|ts_ns| *ts_ns < row.ts_ns).max(from);
        let at = (first..rows.len()).find(|at| rows.row(*at) == row)?;
        from = at + 1;
        Some(at)
    })
}
