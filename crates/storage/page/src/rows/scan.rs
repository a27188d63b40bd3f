//! Scans a page: returns the rows that match a request.
//!
//! 1. The names of metadata may rule out the page, and so may the column filter, which tests conditions on texts.
//! 2. The other conditions are tested, cheap ones first: times, keys, metadata, texts, numbers in fields.
//! 3. The row limit is applied.
//! 4. Rows are returned, reduced if the request permits it.

mod spans;

use super::bodies::{self, BodyReader, ColumnMatches};
use super::body_ends::BodyEnds;
use super::column_filter::{ColumnFilter, SPARSE_ONE_IN};
use super::contents::{ContentDictionary, ResultRows};
use super::float_scan;
use super::metadata_reader::{MetadataReader, lacks_name};
use super::page_scan::{CandidateRun, PageScan, RunSelection};
use super::text_search::{self, TextBlock};
use crate::bitmap::Bitmap;
use crate::condition::{Condition, TextCondition};
use crate::scan_request::ScanRequest;
use crate::section::PageBody;
use crate::span;
use base::Result;
use bytes::Bytes;
use model::{Matcher, Projection, ReducedRows, RowColumns, RunRows, ScanStats};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::atomic::Ordering;

/// Rows are tested in chunks of this size. A chunk is skipped if no wanted time lies between its first and last timestamp.
const TIMES_TESTED_TOGETHER: usize = 16;

/// Returns the rows of `runs` that match `request`, by the position of their run. Runs without such rows are left out.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn scan(
    body: &PageBody<'_>,
    runs: &RunSelection<'_>,
    request: &ScanRequest,
    stats: &ScanStats,
) -> Result<Vec<(u32, RunRows)>> {
    if request.returns_floats() {
        match float_scan::scan(body, runs, request, stats)? {
            Some(floats) => return Ok(floats),
            // The reduction must stay, because it names the only metadata column that was fetched.
            None if request.projection.metadata => {}
            None => return scan(body, runs, &request.with_projection(request.projection), stats),
        }
    }
    if let Some(fields) = request.span_fields().filter(|_| span::has_columns(body)) {
        return spans::scan(body, runs, request, fields, stats);
    }
    for condition in request.conditions() {
        if let Condition::Metadata(matcher) = condition
            && !matcher.matches_empty()
            && lacks_name(body, &matcher.name)?
        {
            return Ok(Vec::new());
        }
    }
    let lines = if request.reads_bodies() { bodies::open_lines(body)? } else { None };
    let has_attributes = super::has_attributes(body.sections);
    let column_filter = lines.as_ref().map(|lines| ColumnFilter::new(lines, runs, request, has_attributes));
    let column_filter = column_filter.transpose()?.unwrap_or_default();
    if column_filter.rules_out_page() {
        return count_ruled_out_page(body, runs, request, stats).map(|()| Vec::new());
    }
    let Some(mut page) = PageScan::open(body, runs, request)? else { return Ok(Vec::new()) };
    let body_ends = BodyEnds::new(body, page.row_count);
    if !request.ignores_lengths() && page.candidate_count() < page.row_count {
        body_ends.get()?;
    }
    count_scanned(&page, &body_ends, request, stats);
    let mut bodies = BodyReader::open(body, runs.run_rows, &body_ends, lines, request.reads_bodies())?;
    let mut matching = page.match_conditions(&mut bodies, column_filter, request)?;
    page.filter_by_ranges(body, &bodies, request, &mut matching)?;
    page.limit_runs(matching.as_mut(), request);
    if page.result_count(matching.as_ref()) == 0 {
        bodies.close();
        return Ok(Vec::new());
    }
    let contents = page.contents(matching.as_ref(), &bodies, request)?;
    page.read_times(body, runs, |candidate| {
        let has_results =
            matching.as_ref().is_none_or(|matching| matching.iter(candidate.rows.clone()).next().is_some());
        has_results && (contents.is_none() || candidate.cell.is_none())
    })?;
    if contents.is_none() {
        page.limit_page(matching.as_mut(), request);
    }
    stats.rows_passed.fetch_add(page.result_count(matching.as_ref()) as u64, Ordering::Relaxed);
    let results = match contents {
        Some(contents) => page.reduced_runs(contents),
        None => {
            if request.projection.body {
                page.load_results(&mut bodies, matching.as_ref())?;
            } else {
                bodies.read_ends()?;
            }
            page.plain_runs(matching.as_ref(), &bodies, request)
        }
    };
    bodies.close();
    Ok(results)
}

impl PageScan {
    /// Returns the distinct contents of the returned rows, if the request allows reduced rows and the columns can provide them.
    fn contents(
        &mut self,
        matching: Option<&Bitmap>,
        bodies: &BodyReader<'_>,
        request: &ScanRequest,
    ) -> Result<Option<ContentDictionary>> {
        let Some(reduction) = request.reduction() else { return Ok(None) };
        let candidates = self.candidates.iter().map(|candidate| &candidate.rows);
        let rows = ResultRows::new(matching, candidates, self.row_count);
        let metadata = self.metadata.as_mut().filter(|_| request.projection.metadata);
        let bodies = request.projection.body.then_some(bodies);
        ContentDictionary::new(reduction, request.testers(), rows, bodies, metadata)
    }

    /// Returns the reduced rows of each run. Within a merge group, runs that lie in the same cell of the time grid are merged, and so are
    /// the runs that span several cells.
    fn reduced_runs(&mut self, mut contents: ContentDictionary) -> Vec<(u32, RunRows)> {
        let mut candidates = std::mem::take(&mut self.candidates);
        let merge_key =
            |run: &CandidateRun| run.merge_group.map(|group| (group, run.cell.map(|cell| cell.end_ns)));
        candidates.sort_by_key(merge_key);
        let mut runs = Vec::new();
        let mut add = |run: &CandidateRun, rows: ReducedRows| {
            if !rows.ts_ns.is_empty() {
                runs.push((run.position, RunRows::Reduced(rows)));
            }
        };
        for group in candidates.chunk_by(|a, b| merge_key(a).is_some() && merge_key(a) == merge_key(b)) {
            let Some(first) = group.first() else { continue };
            let ranges = group.iter().map(|run| &run.rows);
            let merged = match first.cell {
                Some(cell) => Some(contents.count_runs(ranges, cell.ts_ns)),
                None => contents.count_cells(ranges, &self.ts_ns),
            };
            match merged {
                Some(rows) => add(first, rows),
                None => group.iter().for_each(|run| add(run, contents.reduce_run(&run.rows, &self.ts_ns))),
            }
        }
        runs.sort_unstable_by_key(|(position, _)| *position);
        runs
    }

    /// Complete rows of each run.
    fn plain_runs(
        &mut self,
        matching: Option<&Bitmap>,
        bodies: &BodyReader<'_>,
        request: &ScanRequest,
    ) -> Vec<(u32, RunRows)> {
        let candidates = std::mem::take(&mut self.candidates);
        let runs = candidates.iter().map(|run| {
            let rows = self.collect_rows(&run.rows, matching, bodies, request);
            (run.position, RunRows::Plain(rows))
        });
        runs.filter(|(_, rows)| !rows.is_empty()).collect()
    }

    /// Reads the bodies of the returned rows. If they are most of the page, the rows share its memory. Otherwise bodies are read
    /// into the scratch buffer and copied, so that a few rows do not hold a whole page in memory.
    fn load_results(&self, bodies: &mut BodyReader<'_>, matching: Option<&Bitmap>) -> Result<()> {
        let rows = matching.map_or_else(|| Cow::Owned(self.candidate_rows()), Cow::Borrowed);
        if rows.is_empty() {
            return Ok(());
        }
        bodies.load(&rows, matching.is_none() && self.candidate_count() * 2 >= self.row_count)
    }

    /// Rows that match all conditions; `None` if there are no conditions.
    fn match_conditions(
        &self,
        bodies: &mut BodyReader<'_>,
        column_filter: ColumnFilter,
        request: &ScanRequest,
    ) -> Result<Option<Bitmap>> {
        if !request.filters_rows() {
            return Ok(None);
        }
        let mut matching = self.visible_rows(request);
        let ranges = self.candidate_ranges();
        self.filter_by_times(request, &mut matching);
        // Keys in columns come next, because few rows have a key.
        let mut remaining_keys = Vec::new();
        for key in request.conditions().iter().filter_map(Condition::key) {
            match bodies.find_key(key) {
                Some(rows) => matching.intersect_with(&rows),
                None => remaining_keys.push(key),
            }
        }
        // Metadata is cheap to test, and leaves fewer texts to search.
        for condition in request.conditions() {
            if let Condition::Metadata(matcher) = condition {
                self.filter_by_metadata(matcher, &mut matching);
            }
        }
        let undecided = self.search_columns(bodies, column_filter, request, &mut matching)?;
        let reads_results = request.projection.body || !remaining_keys.is_empty();
        test_undecided(&undecided, bodies, reads_results, &ranges, &mut matching)?;
        for key in remaining_keys {
            if !matching.is_empty() {
                bodies.load(&matching, false)?;
                text_search::filter_by_key(key, self.row_count, |row| bodies.row(row), &mut matching);
            }
        }
        for condition in request.conditions() {
            if let Condition::Keys(keys) = condition
                && !matching.is_empty()
            {
                bodies.load(&matching, false)?;
                text_search::filter_by_keys(keys, self.row_count, |row| bodies.row(row), &mut matching);
            }
        }
        Ok(Some(matching))
    }

    /// Removes from `matching` the rows whose numeric fields lie outside the request's range filters, if that
    /// saves work. A filter is used only if no metadata in the page can have its field's name.
    fn filter_by_ranges(
        &self,
        body: &PageBody<'_>,
        bodies: &BodyReader<'_>,
        request: &ScanRequest,
        matching: &mut Option<Bitmap>,
    ) -> Result<()> {
        let mut filters = Vec::new();
        for filter in request.range_filters() {
            if lacks_name(body, &filter.field.name)? {
                filters.push(filter);
            }
        }
        let Some(lines) = bodies.lines().filter(|_| !filters.is_empty()) else { return Ok(()) };
        let mut rows = matching.clone().unwrap_or_else(|| self.candidate_rows());
        lines.filter_by_ranges(&filters, &mut rows)?;
        // Reading whole columns is faster than selecting most of their values, so the result is used only if it removes over half.
        if rows.count() * 2 < self.result_count(matching.as_ref()) {
            *matching = Some(rows);
        }
        Ok(())
    }

    /// Rows of the candidate runs, as few ranges as possible.
    fn candidate_ranges(&self) -> Vec<Range<usize>> {
        let mut ranges: Vec<Range<usize>> = Vec::new();
        for CandidateRun { rows, .. } in &self.candidates {
            match ranges.last_mut() {
                Some(last) if last.end == rows.start => last.end = rows.end,
                _ => ranges.push(rows.clone()),
            }
        }
        ranges
    }

    fn filter_by_times(&self, request: &ScanRequest, matching: &mut Bitmap) {
        for condition in request.conditions() {
            if let Condition::Times(times) = condition {
                let mut with_time = matching.to_empty();
                for CandidateRun { rows, .. } in &self.candidates {
                    let chunks = self.ts_ns.get(rows.clone()).unwrap_or(&[]).chunks(TIMES_TESTED_TOGETHER);
                    for (first_row, chunk) in rows.clone().step_by(TIMES_TESTED_TOGETHER).zip(chunks) {
                        if times.overlaps(chunk[0], chunk[chunk.len() - 1]) {
                            let rows = (first_row..).zip(chunk).filter(|(_, ts_ns)| times.contains(**ts_ns));
                            rows.for_each(|(row, _)| with_time.insert(row));
                        }
                    }
                }
                matching.intersect_with(&with_time);
            }
        }
    }

    fn filter_by_metadata(&self, matcher: &Matcher, matching: &mut Bitmap) {
        let Some(metadata) = &self.metadata else {
            if !matcher.matches_empty() {
                *matching = matching.to_empty();
            }
            return;
        };
        let sets = metadata.matching_sets(matcher);
        let with_value = Bitmap::of_numbers(metadata.row_numbers(), &sets, metadata.set_count() + 1);
        matching.intersect_with(&with_value);
    }

    /// Tests the text conditions against the columns, and removes from `matching` the rows that certainly
    /// fail. Returns each condition with the rows that are still undecided, whose texts must be tested.
    /// `None` stands for all rows.
    fn search_columns<'r>(
        &self,
        bodies: &BodyReader<'_>,
        column_filter: ColumnFilter,
        request: &'r ScanRequest,
        matching: &mut Bitmap,
    ) -> Result<Vec<(&'r TextCondition, Option<Bitmap>)>> {
        let mut undecided = Vec::new();
        let mut known_matches = column_filter.into_matches();
        for condition in request.conditions() {
            let Condition::Text(text) = condition else { continue };
            let is_sparse = matching.count() * SPARSE_ONE_IN < self.row_count;
            let matches: Option<ColumnMatches> = match known_matches.next() {
                Some(matches) => matches,
                None if is_sparse => None,
                None => bodies.search_columns(text)?,
            };
            let hits = self.metadata_hits(text, matching);
            if let Some(matches) = &matches {
                matches.filter(text.negated, matching);
            }
            let mut rows = matches.map(|matches| matches.undecided);
            // A hit in the metadata decides the row, whatever its text is.
            if let Some(hits) = hits {
                rows.get_or_insert_with(|| matching.clone()).subtract(&hits);
                if text.negated { matching.subtract(&hits) } else { matching.union_with(&hits) }
            }
            undecided.push((text, rows));
        }
        Ok(undecided)
    }

    /// Returns the rows of `matching` whose metadata matches the filter of `condition`, or `None` if no metadata does.
    fn metadata_hits(&self, condition: &TextCondition, matching: &Bitmap) -> Option<Bitmap> {
        let record = condition.record.as_ref()?;
        let metadata = self.metadata.as_ref()?;
        let sets = Some(metadata.sets_with_hit(record)).filter(|sets| !sets.is_empty())?;
        let mut hits = Bitmap::of_numbers(metadata.row_numbers(), &sets, metadata.set_count() + 1);
        hits.intersect_with(matching);
        Some(hits)
    }

    /// Returned rows of one run, oldest first.
    fn collect_rows(
        &mut self,
        range: &Range<usize>,
        matching: Option<&Bitmap>,
        bodies: &BodyReader<'_>,
        request: &ScanRequest,
    ) -> RowColumns {
        let mut out = RowColumns::default();
        match matching {
            None => out.ts_ns.extend_from_slice(self.ts_ns.get(range.clone()).unwrap_or(&[])),
            Some(matching) => {
                let ts_ns = matching.iter(range.clone()).filter_map(|row| self.ts_ns.get(row));
                out.ts_ns.extend(ts_ns.copied());
            }
        }
        if out.is_empty() {
            return out;
        }
        let rows = || -> Box<dyn Iterator<Item = usize> + '_> {
            match matching {
                None => Box::new(range.clone()),
                Some(matching) => Box::new(matching.iter(range.clone())),
            }
        };
        out.ends = collect_ends(bodies, range, matching);
        if request.projection.body {
            let is_complete = matching.is_none() || out.len() == range.len();
            let bytes = if is_complete { bodies.bytes_of(range) } else { None };
            let copy_rows = || {
                let mut text = Vec::with_capacity(out.ends.last().map_or(0, |end| *end as usize));
                rows().for_each(|row| text.extend_from_slice(bodies.row(row)));
                text.into()
            };
            out.bodies = bytes.unwrap_or_else(copy_rows);
        }
        if request.projection.metadata
            && let Some(metadata) = &mut self.metadata
        {
            (out.metadata, out.metadata_ends) = collect_metadata(metadata, rows());
        }
        out
    }
}

/// Tests the texts of the undecided rows, and removes from `matching` those that fail. With `reads_results`,
/// the bodies of all matching rows are needed later anyway, so they are loaded in the same pass.
fn test_undecided(
    conditions: &[(&TextCondition, Option<Bitmap>)],
    bodies: &mut BodyReader<'_>,
    reads_results: bool,
    ranges: &[Range<usize>],
    matching: &mut Bitmap,
) -> Result<()> {
    let rows_to_test = |undecided: &Option<Bitmap>, matching: &Bitmap| {
        let mut rows = matching.clone();
        if let Some(undecided) = undecided {
            rows.intersect_with(undecided);
        }
        rows
    };
    let mut needed = matching.to_empty();
    conditions.iter().for_each(|(_, undecided)| needed.union_with(&rows_to_test(undecided, matching)));
    if needed.is_empty() {
        return Ok(());
    }
    // If only one condition is open and the bodies are not needed afterwards, try to decide it from the ends
    // of the lines.
    let mut open = conditions.iter().filter(|(_, undecided)| !rows_to_test(undecided, matching).is_empty());
    if let (false, Some((condition, _)), None) = (reads_results, open.next(), open.next())
        && let Some(failing) = bodies.failing_by_tails(condition, &needed)?
    {
        matching.subtract(&failing);
        return Ok(());
    }
    bodies.load(if reads_results { matching } else { &needed }, false)?;
    for (condition, undecided) in conditions {
        let tested = rows_to_test(undecided, matching);
        if !tested.is_empty() {
            let mut passed = tested.clone();
            bodies.filter_by_text(condition, ranges, &mut passed);
            matching.subtract(&tested);
            matching.union_with(&passed);
        }
    }
    Ok(())
}

/// Ends of the bodies of the returned rows in `range`.
fn collect_ends(bodies: &BodyReader<'_>, range: &Range<usize>, matching: Option<&Bitmap>) -> Vec<u32> {
    let mut end = 0;
    let mut add = |row: usize| {
        end += bodies.length(row);
        end
    };
    match matching {
        None => range.clone().map(add).collect(),
        Some(matching) => matching.iter(range.clone()).map(&mut add).collect(),
    }
}

/// Returns the concatenated canonical metadata of `rows` and the end offset for each row. The offsets are empty if no row has metadata.
fn collect_metadata(metadata: &mut MetadataReader, rows: impl Iterator<Item = usize>) -> (Bytes, Vec<u32>) {
    let mut bytes = Vec::new();
    let mut ends = Vec::new();
    for row in rows {
        bytes.extend_from_slice(metadata.canonical_bytes(metadata.row_number(row)));
        ends.push(bytes.len() as u32);
    }
    if bytes.is_empty() {
        ends = Vec::new();
    }
    (bytes.into(), ends)
}

/// Counts the scanned rows of a page that the column filter has ruled out. Does not read metadata for that.
fn count_ruled_out_page(
    body: &PageBody<'_>,
    runs: &RunSelection<'_>,
    request: &ScanRequest,
    stats: &ScanStats,
) -> Result<()> {
    let request = request.with_projection(Projection { body: false, metadata: false });
    if let Some(page) = PageScan::open(body, runs, &request)? {
        let body_ends = BodyEnds::new(body, page.row_count);
        if page.candidate_count() < page.row_count {
            body_ends.get()?;
        }
        count_scanned(&page, &body_ends, &request, stats);
    }
    Ok(())
}

/// Total size in bytes of the metadata names and values in `candidates`. A set that several rows share counts
/// once for each row.
fn metadata_bytes(metadata: &MetadataReader, candidates: &[CandidateRun]) -> u64 {
    let mut set_bytes: Vec<Option<u64>> = vec![None; metadata.set_count() + 1];
    let rows = candidates.iter().flat_map(|candidate| candidate.rows.clone());
    let row_bytes = |row| {
        let number = metadata.row_number(row);
        let bytes = set_bytes.get_mut(number);
        bytes.map_or(0, |bytes| *bytes.get_or_insert_with(|| metadata.pair_bytes(number)))
    };
    rows.map(row_bytes).sum()
}

/// Adds the rows in the time range and their bytes to `stats`. Metadata counts only if it is decoded completely. If lengths of
/// bodies are not decoded, their bytes are estimated from the number of rows.
fn count_scanned(page: &PageScan, body_ends: &BodyEnds<'_>, request: &ScanRequest, stats: &ScanStats) {
    let rows = page.candidate_count() as u64;
    let row_count = page.row_count as u64;
    let body_bytes = match body_ends.get_decoded() {
        None => body_ends.total_bytes() * rows / row_count.max(1),
        Some(ends) => {
            let texts = TextBlock { bytes: &[], ends };
            page.candidates.iter().map(|run| texts.byte_range(&run.rows).len() as u64).sum()
        }
    };
    let metadata = page.metadata.as_ref().filter(|metadata| metadata.returns_all_names());
    let metadata_bytes = metadata.filter(|_| request.projection.metadata).map_or(0, |metadata| {
        let run_bytes: Option<u64> = page.candidates.iter().map(|candidate| candidate.bytes).sum();
        let is_exact = body_ends.get_decoded().is_some() || rows == row_count;
        match run_bytes.filter(|_| is_exact) {
            Some(run_bytes) => run_bytes.saturating_sub(body_bytes),
            None => metadata_bytes(metadata, &page.candidates),
        }
    });
    stats.block_rows.fetch_add(rows, Ordering::Relaxed);
    stats.block_bytes.fetch_add(body_bytes + metadata_bytes, Ordering::Relaxed);
    stats.metadata_bytes.fetch_add(metadata_bytes, Ordering::Relaxed);
}
