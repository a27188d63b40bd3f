//! Column filter: tests conditions on texts in the columns of a page before times, lengths and metadata are decoded.

use super::bodies::{self, ColumnMatches};
use super::page_scan::RunSelection;
use crate::bitmap::Bitmap;
use crate::condition::{Condition, TextCondition};
use crate::line;
use crate::scan_request::ScanRequest;
use base::Result;

/// If fewer than one row in this many is selected, it is cheaper to read the texts of these rows than to search the columns.
pub const SPARSE_ONE_IN: usize = 16;

/// Results of searching the columns of a page.
#[derive(Default)]
pub struct ColumnFilter {
    /// Matches of each condition on texts that was searched, in the order of the conditions.
    matches: Vec<Option<ColumnMatches>>,
    /// Whether no selected row matches the request.
    rules_out_page: bool,
}

impl ColumnFilter {
    /// Searches the columns of `lines` if the request has only text conditions and `runs` contain enough rows. A condition that
    /// the metadata of the page can also satisfy does not count as a text condition.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn new(
        lines: &line::Reader<'_>,
        runs: &RunSelection<'_>,
        request: &ScanRequest,
        has_attributes: bool,
    ) -> Result<Self> {
        let mut filter = Self::default();
        let texts = request.conditions().iter().map(|condition| match condition {
            Condition::Text(text) if !text.tests_metadata(has_attributes) => Some(text),
            _ => None,
        });
        let Some(texts) = texts.collect::<Option<Vec<&TextCondition>>>() else { return Ok(filter) };
        let row_count = runs.row_count();
        let mut matching = Bitmap::new(row_count);
        runs.iter().for_each(|run| matching.insert_range(run.rows));
        if texts.is_empty() || matching.count() * SPARSE_ONE_IN < row_count {
            return Ok(filter);
        }
        for text in texts {
            let matches = bodies::search_columns(lines, row_count, text)?;
            if let Some(matches) = &matches {
                matches.filter(text.negated, &mut matching);
            }
            filter.matches.push(matches);
            if matching.is_empty() {
                filter.rules_out_page = true;
                break;
            }
        }
        Ok(filter)
    }

    /// Whether no selected row matches the request.
    pub fn rules_out_page(&self) -> bool {
        self.rules_out_page
    }

    /// Matches of each condition on texts, in the order of the conditions. An entry is `None` if texts must be searched.
    pub fn into_matches(self) -> impl Iterator<Item = Option<ColumnMatches>> {
        self.matches.into_iter()
    }
}
