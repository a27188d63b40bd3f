//! Returns spans in columns, without restoring their bodies.
//!
//! `scan` tries the cheapest ways to rule out the page first: the span status, then the trace ids. Only then
//! does it open the page and filter by time and metadata. `runs_of` returns either views of the page's
//! columns or, if rows were filtered, a copy of the matching rows.

mod distinct;

use crate::bitmap::Bitmap;
use crate::codec::Codec;
use crate::condition::Condition;
use crate::rows::metadata_reader::{self, MetadataReader};
use crate::rows::page_scan::{PageScan, RunSelection, read_times};
use crate::rows::{BODIES_TAG, is_needed};
use crate::scan_request::ScanRequest;
use crate::section::{PageBody, Tag};
use crate::span;
use base::Result;
use model::span::TraceId;
use model::span_columns::{AttributeColumns, Dictionary};
use model::{RunRows, ScanStats, SpanFields, SpanRows};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Returns the spans of `runs` that match `request`, by the position of their run. Runs without such spans are left out.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn scan(
    body: &PageBody<'_>,
    runs: &RunSelection<'_>,
    request: &ScanRequest,
    fields: SpanFields,
    stats: &ScanStats,
) -> Result<Vec<(u32, RunRows)>> {
    count_scanned(body, runs, request, stats);
    if fields.distinct_values
        && let Some(values) = distinct::scan(body, runs, request, fields)?
    {
        return Ok(values);
    }
    let with_status = fields.status.map(|status| span::rows_with_status(body, runs.row_count(), status));
    let with_status = with_status.transpose()?;
    if with_status.as_ref().is_some_and(|rows| runs.iter().all(|run| rows.iter(run.rows).next().is_none())) {
        return Ok(Vec::new());
    }
    let trace_ids = span::trace_ids(body, runs.row_count())?;
    let whole_traces = rows_with_keys(&trace_ids, request);
    let mut matching = whole_traces.clone();
    if matching.as_ref().is_some_and(Bitmap::is_empty) {
        return Ok(Vec::new());
    }
    let Some(page) = PageScan::open(body, runs, request)? else { return Ok(Vec::new()) };
    if request.filters_rows() || with_status.is_some() {
        let matching = matching.get_or_insert_with(|| page.candidate_rows());
        with_status.iter().for_each(|rows| matching.intersect_with(rows));
        matching.intersect_with(&page.visible_rows(request));
        page.filter_by_times(request, matching);
        for condition in request.conditions() {
            if let Condition::Metadata(matcher) = condition {
                page.filter_by_metadata(matcher, matching);
            }
        }
        if matching.is_empty() {
            return Ok(Vec::new());
        }
    }
    stats.rows_passed.fetch_add(page.result_count(matching.as_ref()) as u64, Ordering::Relaxed);
    // If few rows are selected, only they are copied. Otherwise the ids of all rows would be copied, although the query's budget counts
    // only the selected rows.
    if matching.is_none()
        && !fields.ignores_span_ids
        && page.candidate_count() * GATHERED_ONE_IN < page.row_count
    {
        matching = Some(page.candidate_rows());
    }
    // The short runs of a time slice share one time column, so decoding a part costs as much as the whole, which can be cached.
    let starts_ns = read_times(body, runs.run_rows, |_| true)?;
    let attributes = if fields.attribute_names {
        attribute_names(body, runs, request)?
    } else {
        page.metadata.as_ref().map(MetadataReader::attributes).unwrap_or_default()
    };
    let columns = span::PageColumns::open(body, trace_ids, starts_ns, attributes, fields)?;
    runs_of(page, columns, matching.as_ref(), whole_traces.as_ref())
}

/// Returns the `matching` rows of each candidate run of `page`, or all its rows if `matching` is `None`. If known, `whole_traces` has all
/// rows of the traces that these rows belong to.
fn runs_of(
    page: PageScan,
    columns: span::PageColumns<'_>,
    matching: Option<&Bitmap>,
    whole_traces: Option<&Bitmap>,
) -> Result<Vec<(u32, RunRows)>> {
    let mut results = Vec::with_capacity(page.candidates.len());
    let Some(matching) = matching else {
        let columns = Arc::new(columns.all()?);
        results.extend(page.candidates.into_iter().map(|run| {
            let spans = SpanRows::within(columns.clone(), run.rows);
            (run.position, RunRows::Spans(spans))
        }));
        return Ok(results);
    };
    // Copied, so that a few spans do not hold a whole page in memory.
    let mut rows = Vec::with_capacity(matching.count());
    let mut ranges = Vec::with_capacity(page.candidates.len());
    for run in &page.candidates {
        let start = rows.len();
        rows.extend(matching.iter(run.rows.clone()).map(|row| row as u32));
        if start < rows.len() {
            ranges.push((run.position, start..rows.len()));
        }
    }
    let columns = Arc::new(columns.gather(&rows, whole_traces)?);
    results.extend(ranges.into_iter().map(|(position, range)| {
        let spans = SpanRows::within(columns.clone(), range);
        (position, RunRows::Spans(spans))
    }));
    Ok(results)
}

/// Names of the attributes of all spans in the page.
fn attribute_names(
    body: &PageBody<'_>,
    runs: &RunSelection<'_>,
    request: &ScanRequest,
) -> Result<AttributeColumns> {
    let names = metadata_reader::read_all_names(body, runs.row_count(), request)?;
    Ok(AttributeColumns::of_names(names.iter().map(String::as_str)))
}

/// Returns the rows whose trace id satisfies all key conditions of `request`, or `None` if it has no such
/// condition.
fn rows_with_keys(trace_ids: &Dictionary<TraceId>, request: &ScanRequest) -> Option<Bitmap> {
    let mut matching: Option<Vec<u32>> = None;
    for condition in request.conditions() {
        let numbers = match condition {
            Condition::Key(key) => numbers_of_key(&trace_ids.values, key),
            Condition::Keys(keys) => keys.positions_in(&trace_ids.values),
            _ => continue,
        };
        matching = Some(match matching {
            Some(before) => {
                before.into_iter().filter(|number| numbers.binary_search(number).is_ok()).collect()
            }
            None => numbers,
        });
    }
    Some(Bitmap::of_numbers(&trace_ids.numbers, &matching?, trace_ids.values.len()))
}

/// Selected rows are gathered if they are fewer than one in this many of a page.
const GATHERED_ONE_IN: usize = 4;

/// Number of ids that are compared without a branch, so that the comparisons can be vectorized.
const COMPARED_TOGETHER: usize = 64;

/// Positions of `key` in `ids`, ascending.
fn numbers_of_key(ids: &[TraceId], key: &TraceId) -> Vec<u32> {
    let key = u128::from_ne_bytes(*key);
    let is_key = |id: &TraceId| u128::from_ne_bytes(*id) == key;
    let mut numbers = Vec::new();
    for (at, chunk) in ids.chunks(COMPARED_TOGETHER).enumerate() {
        if chunk.iter().fold(false, |is_found, id| is_found | is_key(id)) {
            let found = chunk.iter().enumerate().filter(|(_, id)| is_key(id));
            numbers.extend(found.map(|(offset, _)| (at * COMPARED_TOGETHER + offset) as u32));
        }
    }
    numbers
}

/// Adds the rows of `runs` and the bytes of their columns to `stats`.
fn count_scanned(body: &PageBody<'_>, runs: &RunSelection<'_>, request: &ScanRequest, stats: &ScanStats) {
    let rows: usize = runs.iter().map(|run| run.rows.len()).sum();
    // The BODIES section of a span page in columns stores nothing, so its raw length must not count as bytes
    // read.
    let is_read = |tag: Tag, codec: Codec| {
        (tag != BODIES_TAG || codec != Codec::Spans) && is_needed(tag, request) == Some(true)
    };
    let sections = body
        .sections
        .iter()
        .filter(|section| !section.tag.in_search() && is_read(section.tag, section.codec));
    let bytes: u64 = sections.map(|section| u64::from(section.raw_len)).sum();
    stats.block_rows.fetch_add(rows as u64, Ordering::Relaxed);
    stats.block_bytes.fetch_add(bytes * rows as u64 / runs.row_count().max(1) as u64, Ordering::Relaxed);
}
