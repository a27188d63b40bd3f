//! Narrows a scan plan with the template index of a block. Pages whose templates cannot match are left out.
//! If the templates alone decide which lines match, these lines are counted without reading their pages.

use super::Block;
use super::hidden::HiddenPages;
use super::scan::{PagePlan, PlannedRun, ScanPlan};
use base::{Error, Result};
use model::ReducedRows;
use page::{CountAccumulator, CountQuery, RunMatch, ScanRequest, Tag, TemplateIndex, TemplateMatches};
use std::ops::Range;

/// The pages of a plan that the index has decided on.
#[derive(Debug, Default)]
pub struct DecidedPages {
    /// Pages that are counted or must be read, and that filters cannot rule out.
    pub kept: Vec<PagePlan>,
    /// Number of pages without a match.
    pub skipped: u64,
}

impl Block {
    /// Returns the range of the template index in the object. `None` unless the block has an index that
    /// `request` can use, and that is smaller than the `pages` which it may save reading.
    pub fn template_index_range(
        &self,
        pages: impl Iterator<Item = u32>,
        request: &ScanRequest,
    ) -> Option<Range<u64>> {
        let (section, range) = self.section(Tag::TEMPLATE_INDEX).filter(|_| request.can_use_templates())?;
        // A page that the index covers has no word filter.
        let indexed =
            pages.filter_map(|page| self.page(page)).filter(|page| page.word_filter_range().is_empty());
        let page_bytes: u64 = indexed.map(|page| page.decoded_bytes()).sum();
        (page_bytes > u64::from(section.raw_len)).then_some(range)
    }

    /// Decodes the bytes at [`Block::template_index_range`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_template_index(&self, stored: &[u8]) -> Result<TemplateIndex> {
        let (section, _) =
            self.section(Tag::TEMPLATE_INDEX).ok_or_else(|| Error::bug("no template index"))?;
        let run_counts = self.pages.iter().map(|placed| placed.page.run_rows().len());
        TemplateIndex::read(&section.decode(stored)?.into(), run_counts)
    }

    /// Removes from `plan` the pages that need no further check against filters, given `matches`. A page is
    /// skipped if no run can match. It is returned in `kept` if the index has counted it, or if it has no
    /// filters for `request`. All other pages stay in `plan`.
    ///
    /// `ordinals` are the streams that the plan was made for. Pages that may have `hidden` rows are not
    /// counted.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decide_by_templates(
        &self,
        plan: &mut ScanPlan,
        ordinals: &[u32],
        matches: &TemplateMatches<'_>,
        request: &ScanRequest,
        hidden: &HiddenPages,
    ) -> Result<DecidedPages> {
        self.keep_pages(plan, ordinals, request);
        let mut decided = DecidedPages::default();
        let counting = request.without_text_conditions();
        for mut page in std::mem::take(&mut plan.pages) {
            let entry = self.page(page.page).ok_or_else(|| self.missing_page_error(page.page))?;
            if !matches.has_page(page.page) || !entry.is_searched_by_text_alone(request) {
                plan.pages.push(page);
                continue;
            }
            let mut is_undecided = false;
            page.runs.retain(|run| {
                let answer = matches.of_run(page.page, run.position, request.range);
                is_undecided |= answer == RunMatch::Undecided;
                answer != RunMatch::None
            });
            if page.runs.is_empty() {
                decided.skipped += 1;
                continue;
            }
            let has_hidden = !hidden.knows(page.page) || hidden.of(page.page).is_some();
            if counting.is_count_only() && !is_undecided && !has_hidden {
                page.counted = self.count_matches(&page, matches, &counting)?;
            }
            let is_decided = page.counted.is_some() || !entry.has_filters_for(request);
            if is_decided { decided.kept.push(page) } else { plan.pages.push(page) }
        }
        plan.needs_filters &= !plan.pages.is_empty();
        Ok(decided)
    }

    /// Whether `matches`, which were found for `request`, permit that a row of `page` matches it.
    pub fn templates_may_match(
        &self,
        page: u32,
        matches: &TemplateMatches<'_>,
        request: &ScanRequest,
    ) -> bool {
        self.page(page).is_none_or(|entry| {
            let mut runs = 0..entry.run_rows().len() as u32;
            !entry.is_searched_by_text_alone(request)
                || runs.any(|run| matches.of_run(page, run, request.range) != RunMatch::None)
        })
    }

    /// Computes the result for the runs of `page` from the counts in the index. `None` if its time cells are
    /// too coarse for `request`.
    fn count_matches(
        &self,
        page: &PagePlan,
        matches: &TemplateMatches<'_>,
        request: &ScanRequest,
    ) -> Result<Option<Vec<(u32, ReducedRows)>>> {
        let Some(table) = matches.counts(page.page) else { return Ok(None) };
        let Some(query) = CountQuery::new(Some(&table), request) else { return Ok(None) };
        let runs = page.runs.iter().zip(self.group_runs(&page.runs, request)?).map(|(run, first_ordinal)| {
            let matching = PlannedRun { rows: table.rows_of(run.position), ..*run };
            (run.position, matching.stats(), first_ordinal)
        });
        let mut accumulator = CountAccumulator::new(request);
        Ok(query.add(runs, &mut accumulator).and_then(|()| accumulator.into_rows()))
    }
}
