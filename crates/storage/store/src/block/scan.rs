//! Scanning of a block: plans which pages and byte ranges to read, and returns the matching rows.
//!
//! The caller fetches the bytes between these steps:
//!
//! - `Block::plan` lists the pages that have runs of the selected streams in the time range.
//! - If the plan `needs_filters`, `Block::check_search` verifies the fetched *search regions* (the filters
//!   and counts of pages), and `Block::prune` drops the pages that the filters rule out.
//! - `Block::scan_page` or `Block::scan_cached_page` decodes each remaining page.

use super::Block;
use super::open::{PlacedPage, PlacedRun};
use base::{Error, Result};
use bytes::Bytes;
use model::{ReducedRows, RunRows, RunStats, ScanStats};
use page::{CachedPage, RunSummary, ScanRequest};
use std::ops::Range;
use std::sync::Arc;

/// Pages of a block that a scan request has to read.
#[derive(Clone, Debug, Default)]
pub struct ScanPlan {
    /// Whether filters may exclude pages. If so, [`Block::prune`] or [`Block::keep_pages`] must be called before pages are read.
    pub needs_filters: bool,
    /// Pages in the order of the block.
    pub pages: Vec<PagePlan>,
}

/// Filters and counts of neighbouring pages. Their checksums were verified.
#[derive(Clone, Debug)]
pub struct SearchRegions {
    /// Offset of the first byte in the object.
    start: u64,
    bytes: Bytes,
    /// The range of each page's word filter in `bytes`. It is set only if `bytes` has these filters for all pages, and nothing else.
    word_filters: Option<Arc<[Range<usize>]>>,
    /// Pages with a wrong checksum. Their filters exclude nothing.
    damaged_pages: Vec<u32>,
}

impl SearchRegions {
    /// Whether the filters or counts of a page are damaged.
    pub fn is_damaged(&self, page: u32) -> bool {
        self.damaged_pages.contains(&page)
    }

    /// Size in bytes.
    pub fn bytes(&self) -> u64 {
        (self.bytes.len() + self.word_filters.as_deref().map_or(0, size_of_val)) as u64
    }
}

/// Part of a page to read.
#[derive(Clone, Debug)]
pub struct PagePlan {
    /// Number of the page in the block.
    pub page: u32,
    /// Runs with candidate rows, in the order of the page. Set by [`Block::prune`] if filters are needed and
    /// rows are not only counted.
    pub runs: Vec<PlannedRun>,
    /// Ranges of the object that [`Block::scan_page`] needs, ascending and not adjacent. Set by
    /// [`Block::prune`] if filters are needed.
    pub parts: Vec<Range<u64>>,
    /// Size of the decoded page in bytes. A scan holds this in addition to its result.
    pub decoded_bytes: u64,
    /// Result for the page, if its counts are sufficient. Nothing has to be fetched then.
    pub counted: Option<Vec<(u32, ReducedRows)>>,
}

/// Run of a stream in one page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedRun {
    /// Ordinal of the stream.
    pub ordinal: u32,
    /// Number of the run in the page.
    pub position: u32,
    /// Time of the oldest row, which may be outside of the requested range.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
    /// Number of rows.
    pub rows: u64,
    /// Bytes of text and structured metadata.
    pub bytes: u64,
}

impl PlannedRun {
    /// Statistics of the run.
    pub fn stats(&self) -> RunStats {
        RunStats { min_ns: self.min_ns, max_ns: self.max_ns, rows: self.rows, bytes: self.bytes }
    }
}

impl ScanPlan {
    /// Numbers of the pages.
    pub fn page_numbers(&self) -> impl DoubleEndedIterator<Item = u32> {
        self.pages.iter().map(|page| page.page)
    }
}

impl PagePlan {
    /// Time of the oldest row of the planned runs.
    pub fn min_ns(&self) -> i64 {
        self.runs.iter().map(|run| run.min_ns).min().unwrap_or(i64::MAX)
    }

    /// Time of the newest row of the planned runs.
    pub fn max_ns(&self) -> i64 {
        self.runs.iter().map(|run| run.max_ns).max().unwrap_or(i64::MIN)
    }

    /// Memory of the rows that were computed from counts, in bytes.
    pub fn counted_bytes(&self) -> u64 {
        self.counted.iter().flatten().map(|(_, rows)| rows.held_bytes()).sum()
    }

    /// Number of bytes to fetch.
    pub fn fetch_bytes(&self) -> u64 {
        self.parts.iter().map(|part| part.end - part.start).sum()
    }
}

impl Block {
    /// Plans which pages to read for `request`. `ordinals` are the selected streams, ascending, as returned
    /// by [`Block::matching_streams`].
    pub fn plan(&self, ordinals: &[u32], request: &ScanRequest) -> ScanPlan {
        let mut plan = ScanPlan::default();
        if self.slices.is_some() {
            let has_run = |page: &u32| self.sliced_candidates(*page, ordinals, request).next().is_some();
            // Times are quicker to test than many keys.
            let pages = (0..)
                .zip(&self.pages)
                .filter(|(page, placed)| has_run(page) && placed.page.entry_may_match(request));
            plan.pages.extend(pages.filter_map(|(page, _)| self.page_plan(page)));
        } else {
            for (_, run) in self.candidate_runs(ordinals, request) {
                if plan.pages.last().is_none_or(|last| last.page != run.page) {
                    plan.pages.extend(self.page_plan(run.page));
                }
            }
        }
        if let Some(filtering) = self.with_range_filters(request) {
            plan.pages
                .retain(|plan| self.page(plan.page).is_some_and(|page| page.entry_may_match(&filtering)));
        }
        let has_filters =
            |plan: &PagePlan| self.page(plan.page).is_some_and(|page| page.has_filters_for(request));
        plan.needs_filters = plan.pages.iter().any(has_filters);
        if !plan.needs_filters || request.is_count_only() {
            self.list_runs(&mut plan.pages, ordinals, request);
        }
        if !plan.needs_filters {
            self.set_fetch_ranges(&mut plan.pages, request);
        }
        plan
    }

    /// `request` with its filters on numeric fields, except for fields that a stream label of the block may hide.
    fn with_range_filters(&self, request: &ScanRequest) -> Option<ScanRequest> {
        request.with_range_filters(|name| self.index().value_count(name) > 0)
    }

    /// Runs of the streams `ordinals` that overlap the requested times, by stream.
    fn candidate_runs(
        &self,
        ordinals: &[u32],
        request: &ScanRequest,
    ) -> impl Iterator<Item = (u32, &PlacedRun)> {
        let runs = ordinals
            .iter()
            .flat_map(|ordinal| self.placed_runs(*ordinal, request.range).map(|run| (*ordinal, run)));
        runs.filter(|(_, run)| request.may_match_times(run.stats.min_ns, run.stats.max_ns))
    }

    /// Like `candidate_runs`, for one page of a block with time slices.
    fn sliced_candidates(
        &self,
        page: u32,
        ordinals: &[u32],
        request: &ScanRequest,
    ) -> impl Iterator<Item = (u32, &PlacedRun)> {
        let needed = |placed: &PlacedPage| Some((placed.runs.clone(), placed.page.needed_start_ns(request)?));
        let (positions, start_ns) = self.pages.get(page as usize).and_then(needed).unwrap_or_default();
        let streams = self.slices.as_ref().and_then(|slices| slices.ordinals.get(positions.clone()));
        let runs = streams.unwrap_or(&[]).iter().copied().zip(self.runs.get(positions).unwrap_or(&[]));
        runs.filter(move |(ordinal, run)| {
            run.stats.max_ns >= start_ns
                && request.may_match_times(run.stats.min_ns, run.stats.max_ns)
                && ordinals.binary_search(ordinal).is_ok()
        })
    }

    /// Adds the candidate runs of `ordinals` to `pages`. Runs of pages that were excluded are skipped.
    fn list_runs(&self, pages: &mut [PagePlan], ordinals: &[u32], request: &ScanRequest) {
        let planned = |(ordinal, run): (u32, &PlacedRun)| {
            let RunStats { min_ns, max_ns, rows, bytes } = run.stats;
            PlannedRun { ordinal, position: run.position, min_ns, max_ns, rows, bytes }
        };
        if self.slices.is_some() {
            for page in pages {
                page.runs.extend(self.sliced_candidates(page.page, ordinals, request).map(planned));
            }
            return;
        }
        let mut pages = pages.iter_mut().peekable();
        for (ordinal, run) in self.candidate_runs(ordinals, request) {
            while pages.next_if(|page| page.page < run.page).is_some() {}
            let Some(page) = pages.peek_mut() else { return };
            if page.page == run.page {
                page.runs.push(planned((ordinal, run)));
            }
        }
    }

    /// Sets the ranges that have to be fetched for `request`.
    pub fn set_fetch_ranges(&self, pages: &mut [PagePlan], request: &ScanRequest) {
        for plan in pages {
            let Some(placed) = self.pages.get(plan.page as usize) else { continue };
            let start = placed.body_start;
            let parts = placed.page.needed_ranges(request).into_iter();
            plan.parts = parts.map(|part| start + part.start..start + part.end).collect();
        }
    }

    fn page_plan(&self, page: u32) -> Option<PagePlan> {
        let placed = self.pages.get(page as usize)?;
        let decoded_bytes = placed.page.decoded_bytes();
        Some(PagePlan { page, runs: Vec::new(), parts: Vec::new(), decoded_bytes, counted: None })
    }

    /// Range of the filters and counts of all pages in the object.
    pub fn search_range(&self) -> Range<u64> {
        let start = self.pages.first().map_or(0, |placed| placed.search_start);
        start..self.pages.last().map_or(start, |placed| placed.search_range().end)
    }

    /// Byte range with the filters and counts for the pages that have filters for `request`. If the request
    /// can use no filter, the range covers all pages.
    pub fn search_range_for(&self, request: &ScanRequest) -> Range<u64> {
        let has_filters = |page: &u32| self.page(*page).is_some_and(|page| page.has_filters_for(request));
        let range = self.search_range_of((0..self.pages.len() as u32).filter(has_filters));
        if range.is_empty() { self.search_range() } else { range }
    }

    /// Range of the filters and counts of the pages in `plan`.
    pub fn planned_search_range(&self, plan: &ScanPlan) -> Range<u64> {
        self.search_range_of(plan.page_numbers())
    }

    /// Range of the filters and counts of `pages`, which ascend.
    pub fn search_range_of(&self, pages: impl DoubleEndedIterator<Item = u32>) -> Range<u64> {
        let mut ranges = pages.filter_map(|page| self.pages.get(page as usize).map(PlacedPage::search_range));
        let first = ranges.next().unwrap_or_default();
        first.start..ranges.next_back().map_or(first.end, |last| last.end)
    }

    /// Verifies the checksums of `bytes`, which were read from `range`, before they are passed to
    /// [`Block::prune`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] when `bytes` is too short.
    pub fn check_search(&self, range: Range<u64>, bytes: Bytes) -> Result<SearchRegions> {
        let mut search =
            SearchRegions { start: range.start, bytes, word_filters: None, damaged_pages: Vec::new() };
        let inside = |placed: &PlacedPage| {
            let own = placed.search_range();
            range.start <= own.start && own.end <= range.end
        };
        for (page, placed) in (0..).zip(&self.pages).filter(|(_, placed)| inside(placed)) {
            if let Err(error) = placed.page.check_search(self.search_of(placed, &search)?) {
                self.note_damaged_filters(page, &error, &mut search.damaged_pages);
            }
        }
        Ok(search)
    }

    fn note_damaged_filters(&self, page: u32, error: &Error, damaged_pages: &mut Vec<u32>) {
        let block = &self.meta().name;
        tracing::error!(
            block, page, %error,
            "the filters of a page are damaged; queries read the whole page"
        );
        damaged_pages.push(page);
    }

    /// Byte range of each page's word filter in the object.
    pub fn word_filter_ranges(&self) -> Vec<Range<u64>> {
        let range_of = |placed: &PlacedPage| {
            let within = placed.page.word_filter_range();
            placed.search_start + within.start..placed.search_start + within.end
        };
        self.pages.iter().map(range_of).collect()
    }

    /// Like [`Block::check_search`], for the bytes at [`Block::word_filter_ranges`].
    pub fn check_word_filters(&self, filters: &[Bytes]) -> SearchRegions {
        let mut ranges = Vec::<Range<usize>>::new();
        let mut damaged_pages = Vec::new();
        for ((page, placed), filter) in (0..).zip(&self.pages).zip(filters) {
            if let Err(error) = placed.page.check_word_filter(filter) {
                self.note_damaged_filters(page, &error, &mut damaged_pages);
            }
            let start = ranges.last().map_or(0, |last| last.end);
            ranges.push(start..start + filter.len());
        }
        SearchRegions {
            start: 0,
            bytes: filters.concat().into(),
            word_filters: Some(ranges.into()),
            damaged_pages,
        }
    }

    /// Filters and counts of one page.
    fn search_of<'a>(&self, placed: &PlacedPage, search: &'a SearchRegions) -> Result<&'a [u8]> {
        let start = usize::try_from(placed.search_start.wrapping_sub(search.start)).ok();
        let len = placed.page.search_len() as usize;
        start.and_then(|start| search.bytes.get(start..)?.get(..len)).ok_or_else(|| {
            let name = &self.meta().name;
            let bytes = search.bytes.len();
            Error::corrupt(format!("block {name}: the filters end after {bytes} bytes"))
        })
    }

    /// Removes pages from `plan` whose filters prove that no row matches. `ordinals` are the streams that the
    /// plan was made for. Returns the number of removed pages.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] when `search` is too short.
    pub fn prune(
        &self,
        plan: &mut ScanPlan,
        ordinals: &[u32],
        search: &SearchRegions,
        request: &ScanRequest,
    ) -> Result<u64> {
        let before = plan.pages.len();
        let mut remaining = Vec::new();
        for page in plan.pages.drain(..) {
            if self.may_match(page.page, search, request)? {
                remaining.push(page);
            }
        }
        plan.pages = remaining;
        self.keep_pages(plan, ordinals, request);
        Ok((before - plan.pages.len()) as u64)
    }

    /// Whether the filters of `page` permit that a row matches `request`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] when `search` is too short.
    pub fn may_match(&self, page: u32, search: &SearchRegions, request: &ScanRequest) -> Result<bool> {
        let placed = self.pages.get(page as usize).ok_or_else(|| self.missing_page_error(page))?;
        match &search.word_filters {
            _ if search.is_damaged(page) => Ok(true),
            Some(ranges) => {
                let filter = ranges.get(page as usize).and_then(|range| search.bytes.get(range.clone()));
                placed.page.may_match_words(filter.unwrap_or_default(), request)
            }
            None => placed.page.may_match(self.search_of(placed, search)?, request),
        }
    }

    /// Completes a plan that needs filters without excluding any page: fills in the runs and the byte ranges
    /// to read. Until then, the pages of such a plan have nothing to fetch.
    pub fn keep_pages(&self, plan: &mut ScanPlan, ordinals: &[u32], request: &ScanRequest) {
        if plan.pages.first().is_some_and(|page| page.runs.is_empty()) {
            self.list_runs(&mut plan.pages, ordinals, request);
        }
        self.set_fetch_ranges(&mut plan.pages, request);
    }

    /// Returns the matching rows of a page by ordinal, oldest first. Streams without matching rows are left
    /// out. `parts` has the bytes at [`PagePlan::parts`]. The work is added to `stats`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] when a checksum or a length is wrong.
    pub fn scan_page(
        &self,
        page: &PagePlan,
        parts: &[Bytes],
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        self.scan(page, request, |placed, run_numbers, summaries, request| {
            placed.page.scan_summarized(parts, run_numbers, summaries, request, stats)
        })
    }

    /// Ranges of `page` that are not in `cached`.
    pub fn missing_ranges(&self, page: &PagePlan, cached: &CachedPage) -> Vec<Range<u64>> {
        let Some(start) = self.pages.get(page.page as usize).map(|placed| placed.body_start) else {
            return Vec::new();
        };
        let within: Vec<_> = page.parts.iter().map(|part| part.start - start..part.end - start).collect();
        cached.missing(&within).into_iter().map(|part| start + part.start..start + part.end).collect()
    }

    /// Like [`Block::missing_ranges`], for the [`page::Page::first_ranges`] of `request`.
    pub fn first_missing_ranges(
        &self,
        page: &PagePlan,
        cached: &CachedPage,
        request: &ScanRequest,
    ) -> Option<Vec<Range<u64>>> {
        let PlacedPage { page: entry, body_start, .. } = self.pages.get(page.page as usize)?;
        let first = entry.first_ranges(request, page.runs.iter().map(PlannedRun::stats))?;
        Some(
            cached
                .missing(&first)
                .into_iter()
                .map(|part| body_start + part.start..body_start + part.end)
                .collect(),
        )
    }

    /// If a scan of `page` failed with `error` because a section was not fetched, returns that section's byte
    /// range.
    pub fn unfetched_range(&self, page: u32, error: &Error) -> Option<Range<u64>> {
        let placed = self.pages.get(page as usize)?;
        let part = placed.page.unfetched_range(error)?;
        Some(placed.body_start + part.start..placed.body_start + part.end)
    }

    /// Like [`Block::scan_page`], for a page that is partly cached. `fetched` has the bytes of the ranges
    /// `missing`, which are added to the cached page. They are copied unless each of them `has_own_buffer`.
    ///
    /// # Errors
    /// Errors of [`Block::scan_page`].
    pub fn scan_cached_page(
        &self,
        page: &PagePlan,
        cached: &CachedPage,
        (missing, fetched): (&[Range<u64>], &[Bytes]),
        has_own_buffer: bool,
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        self.scan(page, request, |placed, run_numbers, summaries, request| {
            for (range, bytes) in missing.iter().zip(fetched) {
                if has_own_buffer {
                    cached.add_buffer(range.start - placed.body_start, bytes);
                } else {
                    cached.add(range.start - placed.body_start, bytes);
                }
            }
            placed.page.scan_cached(cached, run_numbers, summaries, request, stats)
        })
    }

    /// Prepares the scan of `page`, and calls `scan` with the positions and summaries of the planned runs.
    /// `scan` returns rows by run position, which this function converts to stream ordinals.
    fn scan(
        &self,
        page: &PagePlan,
        request: &ScanRequest,
        scan: impl FnOnce(&PlacedPage, &[u32], &[RunSummary], &ScanRequest) -> Result<Vec<(u32, RunRows)>>,
    ) -> Result<Vec<(u32, RunRows)>> {
        let placed = self.pages.get(page.page as usize).ok_or_else(|| self.missing_page_error(page.page))?;
        let run_numbers: Vec<u32> = page.runs.iter().map(|run| run.position).collect();
        // If all runs lie in the requested range, timestamps need not be compared. Other filters may then
        // exclude rows before timestamps are decoded.
        let covered = page.runs.iter().all(|run| request.range.covers(run.min_ns, run.max_ns));
        let request = if covered { &request.with_all_times() } else { request };
        let filtering = self.with_range_filters(request);
        let request = filtering.as_ref().unwrap_or(request);
        let summaries = page.runs.iter().zip(self.group_runs(&page.runs, request)?);
        let summaries: Vec<RunSummary> = summaries
            .map(|(run, first_ordinal)| RunSummary { stats: run.stats(), merge_group: first_ordinal })
            .collect();
        let runs = scan(placed, &run_numbers, &summaries, request).map_err(|e| {
            let what = format!("block {}: page {}", self.meta().name, page.page);
            Error::new(e.kind(), what).with_source(e)
        })?;
        let ordinal_of = |position: u32| {
            let at = page.runs.binary_search_by_key(&position, |run| run.position).ok()?;
            page.runs.get(at).map(|run| run.ordinal)
        };
        Ok(runs.into_iter().filter_map(|(position, rows)| Some((ordinal_of(position)?, rows))).collect())
    }

    pub(super) fn missing_page_error(&self, page: u32) -> Error {
        Error::bug(format!("block {} has no page {page}", self.meta().name))
    }
}

impl PlacedPage {
    fn search_range(&self) -> Range<u64> {
        self.search_start..self.search_start + self.page.search_len()
    }
}
