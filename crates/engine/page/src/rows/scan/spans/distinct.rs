//! Returns the distinct values of each column instead of spans. Lists of names and values need no more, and a page has far fewer
//! of them than spans.

use super::attribute_names;
use crate::rows::metadata_reader::MetadataReader;
use crate::rows::page_scan::{PageScan, RunSelection};
use crate::scan_request::ScanRequest;
use crate::section::PageBody;
use crate::span;
use base::Result;
use model::{RunRows, SpanFields, SpanRows};

/// Returns the distinct values of a page as spans of its first run: row `i` has the `i`-th value of each column. `None` if the
/// request does not select all spans of the page.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn scan(
    body: &PageBody<'_>,
    runs: &RunSelection<'_>,
    request: &ScanRequest,
    fields: SpanFields,
) -> Result<Option<Vec<(u32, RunRows)>>> {
    if request.filters_rows() {
        return Ok(None);
    }
    let Some(mut page) = PageScan::open(body, runs, request)? else { return Ok(Some(Vec::new())) };
    let Some(first) = page.candidates.first().cloned().filter(|_| page.candidate_count() == page.row_count)
    else {
        return Ok(None);
    };
    page.read_times(body, runs, |run| run.position == first.position)?;
    let start_ns = page.ts_ns.get(first.rows.start).copied().unwrap_or_default();
    let metadata = page.metadata.as_ref();
    let (attributes, sets) = match fields.attribute_names {
        true => (attribute_names(body, runs, request)?, 0),
        false => (
            metadata.map(MetadataReader::distinct_attributes).unwrap_or_default(),
            metadata.map_or(0, MetadataReader::set_count),
        ),
    };
    let columns = span::distinct_columns(body, page.row_count, start_ns, (attributes, sets), fields)?;
    Ok(Some(vec![(first.position, RunRows::Spans(SpanRows::new(columns)))]))
}
