//! Finds the rows of a block that match a request, using only the verdict for each template.
//!
//! A *cell* is one time interval of one run. The *postings* of a template list the cells that contain its
//! rows, with the number of rows in each. `matches` adds up the postings of the templates that always match,
//! and marks the cells of those that may match as undecided. `of_run` then tells whether a run can be
//! skipped, counted from the index, or must be read.

use super::read::TemplateIndex;
use super::verdicts::verdicts;
use crate::bitmap::Bitmap;
use crate::counts::CountTable;
use crate::scan_request::ScanRequest;
use crate::template_query::Verdict;
use base::Result;
use model::TimeRange;

/// The postings of undecided templates are read only if the pages have at least this many decoded bytes per byte of postings. Reading one
/// byte of postings takes about as long as searching 16 bytes of a page.
const PAGE_BYTES_PER_POSTING_BYTE: u64 = 32;

/// The rows of a block that match a request's text conditions, as far as the templates can decide.
#[derive(Debug)]
pub struct TemplateMatches<'i> {
    index: &'i TemplateIndex,
    /// For each cell, the number of matching rows without a level, followed by the number for each level.
    rows: Vec<u32>,
    /// Cells with rows that match or may match.
    candidates: Bitmap,
    /// Cells with rows that match or not depending on their variable parts.
    undecided: Bitmap,
}

/// The result of an index search for one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunMatch {
    /// No row matches.
    None,
    /// The rows must be read to find those that match.
    Undecided,
    /// [`TemplateMatches::counts`] has exactly the matching rows.
    Counted,
}

impl TemplateIndex {
    /// Tests the conditions on texts of `request`. Metadata is not searched.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn search(&self, request: &ScanRequest) -> Result<TemplateMatches<'_>> {
        self.matches(verdicts(request.template_query(), self)?)
    }

    /// Like [`TemplateIndex::search`], but returns `None` if it is faster to search `page_bytes` of readily available pages. That happens,
    /// for example, when searching for a number that most templates could contain.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn search_instead_of(
        &self,
        page_bytes: u64,
        request: &ScanRequest,
    ) -> Result<Option<TemplateMatches<'_>>> {
        let verdicts = verdicts(request.template_query(), self)?;
        let undecided = verdicts.iter().enumerate().filter(|(_, verdict)| **verdict == Verdict::Maybe);
        let posting_bytes: u64 = undecided.map(|(template, _)| self.posting_bytes(template)).sum();
        (posting_bytes * PAGE_BYTES_PER_POSTING_BYTE <= page_bytes)
            .then(|| self.matches(verdicts))
            .transpose()
    }

    fn matches(&self, verdicts: Vec<Verdict>) -> Result<TemplateMatches<'_>> {
        let cell_count = self.cells.len();
        let stride = 1 + self.levels.len();
        let mut candidates = Bitmap::new(cell_count);
        let mut undecided = Bitmap::new(cell_count);
        let mut rows = vec![0u32; cell_count * stride];
        for (template, verdict) in verdicts.into_iter().enumerate() {
            let level = self.level(template);
            match verdict {
                Verdict::Never => {}
                Verdict::Maybe => self.for_each_posting(template, |cell, _| undecided.insert(cell))?,
                Verdict::Always => self.for_each_posting(template, |cell, count| {
                    candidates.insert(cell);
                    rows[cell * stride + level] = rows[cell * stride + level].saturating_add(count);
                })?,
            }
        }
        candidates.union_with(&undecided);
        Ok(TemplateMatches { index: self, rows, candidates, undecided })
    }
}

impl TemplateMatches<'_> {
    /// Whether the index has the rows of `page`.
    pub fn has_page(&self, page: u32) -> bool {
        self.index.pages.get(page as usize).is_some_and(Option::is_some)
    }

    /// The answer for the rows in `range` of the run at the position `run` of `page`.
    pub fn of_run(&self, page: u32, run: u32, range: TimeRange) -> RunMatch {
        let Some(Some(cells)) = self.index.pages.get(page as usize) else { return RunMatch::Undecided };
        let Some(of_run) = cells.runs.get(run as usize) else { return RunMatch::Undecided };
        let is_in_range = |cell: &usize| {
            let number = self.index.cells[*cell];
            let [start_ns, end_ns] =
                [number, number.saturating_add(1)].map(|edge| edge.saturating_mul(cells.width_ns));
            range.overlaps(start_ns.saturating_add(i64::from(start_ns > i64::MIN)), end_ns)
        };
        let mut candidates = self.candidates.iter(of_run.clone()).filter(is_in_range).peekable();
        if candidates.peek().is_none() {
            RunMatch::None
        } else if candidates.any(|cell| self.undecided.contains(cell)) {
            RunMatch::Undecided
        } else {
            RunMatch::Counted
        }
    }

    /// The rows of `page` that match for certain; `None` if the index leaves the page out.
    pub fn counts(&self, page: u32) -> Option<CountTable> {
        let index = self.index;
        let stride = 1 + self.index.levels.len();
        let cells = index.pages.get(page as usize)?.as_ref()?;
        let with_rows = |cell: usize| (index.cells[cell], &self.rows[cell * stride..][..stride]);
        let runs = cells.runs.iter().map(|of_run| self.candidates.iter(of_run.clone()).map(with_rows));
        Some(CountTable::of_cells(&index.names, &index.levels, cells.width_ns, runs))
    }
}
