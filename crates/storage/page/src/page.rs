//! A page as its entry in a block's directory describes it, and the steps of reading it.
//!
//! `entry_may_match` and `may_match` rule a page out by its entry and by its filters, without its body.
//! `count_query` answers some requests from row counts alone. Otherwise `needed_ranges` gives the bytes to
//! fetch, and `scan` or one of its variants decodes the matching rows.

use crate::cached_page::CachedPage;
use crate::codec::DECODED_BYTES_MAX;
use crate::condition::{Condition, Filters};
use crate::counts::{CountQuery, CountTable};
use crate::filter::Filter;
use crate::line::FieldBounds;
use crate::rows::{self, PAGE_ROWS_MAX, RunSelection, RunSummary};
use crate::scan_request::ScanRequest;
use crate::section::{self, PageBody, Section, Tag};
use crate::summary::PageSummary;
use base::{Error, Result};
use bytes::Bytes;
use model::{RunRows, ScanStats, Signal, varint};
use std::ops::Range;

/// Encoding of the rows of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum PageKind {
    /// Columns for times, lengths and metadata, and all bodies in one zstd frame. Rows of any signal may be stored so.
    Text = 0,
    /// Log lines as templates and columns of values.
    LineColumns = 1,
    /// Samples as shared clocks and columns of floats.
    Samples = 2,
    /// Spans as columns of ids, durations and common parts.
    Spans = 3,
    /// Like [`PageKind::Spans`], with a summary in the directory entry and dictionaries for metadata.
    SummarizedSpans = 4,
    /// Like [`PageKind::LineColumns`], with columns that are restored from the times and the metadata of the rows.
    LineReferences = 5,
}

impl PageKind {
    /// Kind of a page with rows of `signal`, whose bodies are in columns or not.
    pub(crate) fn new(signal: Signal, has_columns: bool) -> Self {
        match signal {
            Signal::Line if has_columns => Self::LineColumns,
            Signal::Sample if has_columns => Self::Samples,
            Signal::Span if has_columns => Self::Spans,
            Signal::Line | Signal::Sample | Signal::Span => Self::Text,
        }
    }

    fn from_byte(byte: u8) -> Option<Self> {
        let all = [
            Self::Text,
            Self::LineColumns,
            Self::Samples,
            Self::Spans,
            Self::SummarizedSpans,
            Self::LineReferences,
        ];
        all.into_iter().find(|kind| *kind as u8 == byte)
    }
}

/// Directory entry of a page. Its body and its filters are stored elsewhere in the block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    pub(crate) kind: PageKind,
    /// Number of rows of each run.
    pub(crate) run_rows: Vec<u32>,
    pub(crate) sections: Vec<Section>,
    /// Present in pages of the kind [`PageKind::SummarizedSpans`], whose filter has no trace ids.
    pub(crate) summary: Option<Box<PageSummary>>,
    /// Min and max of the numeric log fields, or of the span durations. The directory stores them after its
    /// last entry.
    pub(crate) bounds: FieldBounds,
}

impl Page {
    /// Encoding of the rows.
    pub fn kind(&self) -> PageKind {
        self.kind
    }

    /// Whether the page was sealed with [`crate::SealOptions::is_dense`].
    pub fn is_dense(&self) -> bool {
        self.sections.iter().any(|section| section.tag == Tag::DENSE)
    }

    /// Number of rows of each run.
    pub fn run_rows(&self) -> &[u32] {
        &self.run_rows
    }

    /// Number of rows.
    pub fn rows(&self) -> u64 {
        self.run_rows.iter().map(|rows| u64::from(*rows)).sum()
    }

    /// Estimated size of the decoded page in bytes.
    pub fn decoded_bytes(&self) -> u64 {
        let sections: u64 = self.sections.iter().map(|section| u64::from(section.raw_len)).sum();
        match self.kind {
            // The TIMES section stores shared timestamps only once, but they decode to one timestamp per row.
            PageKind::Samples => sections + size_of::<i64>() as u64 * self.rows(),
            // A dictionary decodes to a start and an end for each set.
            PageKind::SummarizedSpans => {
                let columns = self.sections.iter().filter_map(|section| rows::metadata_column(section.tag));
                sections + 2 * size_of::<u32>() as u64 * columns.count() as u64 * self.rows()
            }
            PageKind::Text | PageKind::LineColumns | PageKind::LineReferences | PageKind::Spans => sections,
        }
    }

    /// Bytes on the heap that the entry holds, for caches.
    pub fn held_bytes(&self) -> usize {
        let summary = self.summary.as_deref().map_or(0, PageSummary::held_bytes);
        let bounds = self.bounds.bytes().len();
        size_of_val(self.run_rows.as_slice()) + size_of_val(self.sections.as_slice()) + summary + bounds
    }

    /// Stored length of the body in bytes.
    pub fn body_len(&self) -> u64 {
        let body = self.sections.iter().filter(|section| !section.tag.in_search());
        body.map(|section| u64::from(section.stored_len)).sum()
    }

    /// Stored length of the page's part of the search region in bytes.
    pub fn search_len(&self) -> u64 {
        let search = self.sections.iter().filter(|section| section.tag.in_search());
        search.map(|section| u64::from(section.stored_len)).sum()
    }

    /// All sections, in the order in which they are stored.
    pub fn sections(&self) -> &[Section] {
        &self.sections
    }

    /// Byte ranges of the body that `request` needs.
    pub fn needed_ranges(&self, request: &ScanRequest) -> Vec<Range<u64>> {
        section::ranges(&self.sections, self.needs(request))
    }

    /// Sections of the body that `request` needs.
    pub fn needed_sections(&self, request: &ScanRequest) -> impl Iterator<Item = &Section> {
        let body = self.sections.iter().filter(|section| !section.tag.in_search());
        let needs = self.needs(request);
        body.filter(move |section| needs(section.tag))
    }

    /// Returns a predicate that says whether `request` needs a section. Without a summary, the names of the metadata columns are unknown,
    /// so no column can be skipped by name.
    pub(crate) fn needs(&self, request: &ScanRequest) -> impl Fn(Tag) -> bool {
        // `columns` has one bit for each needed metadata column. Lines with references need all metadata to
        // be restored.
        let columns = self.summary.as_ref().map_or(u64::MAX, |summary| summary.needed_columns(request));
        let restores_from_metadata = self.kind == PageKind::LineReferences && request.reads_bodies();
        move |tag| {
            rows::metadata_column(tag).is_none_or(|at| columns >> at & 1 == 1)
                && rows::is_needed(tag, request).unwrap_or(false)
                || restores_from_metadata && rows::is_metadata(tag)
        }
    }

    /// Whether any row may match `request`, judging by the directory entry alone.
    pub fn entry_may_match(&self, request: &ScanRequest) -> bool {
        self.summary.as_ref().is_none_or(|summary| summary.may_match(request))
            && !request.range_filters().iter().any(|filter| self.bounds.rule_out(filter))
    }

    /// Returns the earliest time at which a span in this page can start and still end late enough for `request`. Returns `None` if no span
    /// in the page is long enough.
    pub fn needed_start_ns(&self, request: &ScanRequest) -> Option<i64> {
        let Some((fields, longest_ns)) = request.span_fields().zip(self.bounds.duration_max_ns()) else {
            return Some(i64::MIN);
        };
        let start_ns = fields.end_min_ns.map_or(i64::MIN, |end_ns| end_ns.saturating_sub(longest_ns.max(0)));
        fields.duration_min_ns.is_none_or(|min_ns| min_ns <= longest_ns).then_some(start_ns)
    }

    /// Whether [`Page::may_match`] can rule out this page for `request` where the directory entry alone cannot.
    pub fn has_filters_for(&self, request: &ScanRequest) -> bool {
        request.can_use_filters_of(self.summary.is_none())
            && self.sections.iter().any(|section| request.can_use_filter(section.tag))
    }

    /// Whether any row may match `request`, judging by the page's filters. `search` is the page's part of the search region.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] if a filter has a wrong layout.
    pub fn may_match(&self, search: &[u8], request: &ScanRequest) -> Result<bool> {
        let mut filters = self.unread_filters();
        for section in self.search_sections(search) {
            let (section, bytes) = section?;
            if !request.can_use_filter(section.tag) {
                continue;
            }
            let filter = Some(Filter::read(bytes)?);
            match section.tag {
                Tag::WORD_FILTER => filters.words = filter,
                _ => filters.ids = filter,
            }
        }
        Ok(request.may_match(&filters))
    }

    /// Whether the text conditions of `request` can be satisfied in this page only by the row bodies, and not by their metadata.
    pub fn is_searched_by_text_alone(&self, request: &ScanRequest) -> bool {
        let has_attributes = rows::has_attributes(&self.sections);
        let tests_metadata = |condition: &Condition| matches!(condition, Condition::Text(text) if text.tests_metadata(has_attributes));
        !request.conditions().iter().any(tests_metadata)
    }

    /// Returns `Filters` with no filter loaded, holding only the facts known from the directory entry.
    pub(crate) fn unread_filters<'a>(&self) -> Filters<'a> {
        let has_attributes = rows::has_attributes(&self.sections);
        Filters { lacks_body_keys: self.summary.is_some(), has_attributes, ..Filters::default() }
    }

    /// Compares the checksums of the page's part of the search region. Must be called once before [`Page::may_match`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn check_search(&self, search: &[u8]) -> Result<()> {
        for section in self.search_sections(search) {
            let (section, bytes) = section?;
            if section::checksum(bytes) != section.checksum {
                return Err(Error::corrupt(format!(
                    "search region: wrong checksum of section {:?}",
                    section.tag
                )));
            }
        }
        Ok(())
    }

    /// Sections in the search region with their stored bytes.
    fn search_sections<'a>(
        &'a self,
        search: &'a [u8],
    ) -> impl Iterator<Item = Result<(&'a Section, &'a [u8])>> {
        let mut rest = search;
        self.sections.iter().filter(|section| section.tag.in_search()).map(move |section| {
            let too_short = || Error::corrupt(format!("search region of {} bytes", search.len()));
            let (bytes, later) = rest.split_at_checked(section.stored_len as usize).ok_or_else(too_short)?;
            rest = later;
            Ok((section, bytes))
        })
    }

    /// Byte range of the row counts within the page's part of the search region; `None` if the page has none.
    pub fn counts_range(&self) -> Option<Range<u64>> {
        let mut start = 0;
        for section in self.sections.iter().filter(|section| section.tag.in_search()) {
            let end = start + u64::from(section.stored_len);
            if section.tag == Tag::COUNTS {
                return Some(start..end);
            }
            start = end;
        }
        None
    }

    /// Decoded length of the row counts in bytes.
    pub fn counts_len(&self) -> u64 {
        let counts = self.sections.iter().find(|section| section.tag == Tag::COUNTS);
        counts.map_or(0, |section| u64::from(section.raw_len))
    }

    /// Decodes the row counts. `stored` are the bytes at [`Page::counts_range`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_counts(&self, stored: &[u8]) -> Result<CountTable> {
        let section = self.sections.iter().find(|section| section.tag == Tag::COUNTS);
        let section = section.ok_or_else(|| Error::bug("page without counts"))?;
        CountTable::read(&section.decode(stored)?, &self.run_rows)
    }

    /// Prepares to answer `request` from row counts; `None` if rows must be read. Without `table`, only the number of rows of
    /// each run is known, which is enough if metadata does not matter.
    pub fn count_query<'a>(
        &self,
        table: Option<&'a CountTable>,
        request: &ScanRequest,
    ) -> Option<CountQuery<'a>> {
        let has_metadata = || self.sections.iter().any(|section| section.tag == rows::SETS_TAG);
        if table.is_none() && request.reads_metadata() && has_metadata() {
            return None;
        }
        CountQuery::new(table, request)
    }

    /// Returns the rows that match `request`, of the runs at positions `runs`, which must ascend. Runs without such rows are
    /// left out. `parts` has the bytes at [`Page::needed_ranges`], or the complete body as one part.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn scan(
        &self,
        parts: &[Bytes],
        runs: &[u32],
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        self.scan_summarized(parts, runs, &[], request, stats)
    }

    /// Like [`Page::scan`], with a summary of each of `runs`. Summaries can make it unnecessary to read
    /// timestamps, and allow the rows of several runs to be merged. Merged rows are returned as rows of the
    /// first of those runs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn scan_summarized(
        &self,
        parts: &[Bytes],
        runs: &[u32],
        summaries: &[RunSummary],
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        let is_complete = parts.len() == 1 && parts[0].len() as u64 == self.body_len();
        let starts: Vec<u64> = if is_complete {
            vec![0]
        } else {
            self.needed_ranges(request).iter().map(|range| range.start).collect()
        };
        let body = PageBody {
            sections: &self.sections,
            run_rows: &self.run_rows,
            starts: &starts,
            parts,
            has_checksums: true,
            cache: None,
        };
        self.scan_body(&body, runs, summaries, request, stats)
    }

    /// Like [`Page::scan_summarized`], but reads from a cached page that contains all of [`Page::needed_ranges`]. Adds decoded columns to
    /// the cache.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn scan_cached(
        &self,
        cached: &CachedPage,
        runs: &[u32],
        summaries: &[RunSummary],
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        let (starts, parts): (Vec<u64>, Vec<Bytes>) =
            cached.parts().into_iter().map(|part| (part.start, part.bytes)).unzip();
        let body = PageBody {
            sections: &self.sections,
            run_rows: &self.run_rows,
            starts: &starts,
            parts: &parts,
            has_checksums: true,
            cache: Some(cached),
        };
        self.scan_body(&body, runs, summaries, request, stats)
    }

    pub(crate) fn scan_body(
        &self,
        body: &PageBody<'_>,
        runs: &[u32],
        summaries: &[RunSummary],
        request: &ScanRequest,
        stats: &ScanStats,
    ) -> Result<Vec<(u32, RunRows)>> {
        let selection = RunSelection { run_rows: &self.run_rows, positions: runs, summaries };
        rows::scan(body, &selection, request, stats)
    }

    /// Appends the stored form of the entry.
    pub fn put(&self, out: &mut Vec<u8>) {
        out.push(self.kind as u8);
        varint::put(out, self.run_rows.len() as u64);
        for rows in &self.run_rows {
            varint::put(out, u64::from(*rows));
        }
        section::put_sections(&self.sections, out);
        if let Some(summary) = &self.summary {
            summary.put(out);
        }
    }

    /// Reads an entry from the front of `input`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`], also for kinds and sections that this version does not know.
    pub fn take(input: &mut &[u8]) -> Result<Self> {
        let corrupt = |what: &str| Error::corrupt(format!("page directory: {what}"));
        let (kind, rest) = input.split_first().ok_or_else(|| corrupt("cut page"))?;
        *input = rest;
        let kind =
            PageKind::from_byte(*kind).ok_or_else(|| corrupt(&format!("page of unknown kind {kind}")))?;
        let count = varint::take(input).filter(|count| *count <= PAGE_ROWS_MAX as u64);
        let count = count.ok_or_else(|| corrupt("wrong number of runs"))?;
        let mut run_rows = Vec::new();
        for _ in 0..count {
            let rows = varint::take(input).filter(|rows| (1..=PAGE_ROWS_MAX as u64).contains(rows));
            run_rows.push(rows.ok_or_else(|| corrupt("wrong number of rows"))? as u32);
        }
        let sections = section::take_sections(input)?;
        let summary = (kind == PageKind::SummarizedSpans).then(|| PageSummary::take(input).map(Box::new));
        let page =
            Self { kind, run_rows, sections, summary: summary.transpose()?, bounds: FieldBounds::default() };
        page.check()?;
        Ok(page)
    }

    /// Checks the limits of the format.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(crate) fn check(&self) -> Result<()> {
        if self.rows() > PAGE_ROWS_MAX as u64 {
            return Err(Error::corrupt(format!("page of {} rows, limit {PAGE_ROWS_MAX}", self.rows())));
        }
        let request = ScanRequest::all();
        let is_unknown = |tag: Tag| !tag.is_optional() && rows::is_needed(tag, &request).is_none();
        if let Some(section) = self.sections.iter().find(|section| is_unknown(section.tag)) {
            return Err(Error::corrupt(format!("page with unknown section {}", section.tag.number())));
        }
        if self.decoded_bytes() > 2 * DECODED_BYTES_MAX as u64 {
            return Err(Error::corrupt(format!("page decodes to {} bytes", self.decoded_bytes())));
        }
        Ok(())
    }
}
