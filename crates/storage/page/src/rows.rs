//! Rows of any signal in a page (`docs/internals/format/page.md`), and operations on rows that are not in a page yet.
//!
//! Times, lengths and metadata are columns, the same for all signals. Bodies are stored by [`crate::line`], [`crate::sample`]
//! and [`crate::span`], or as text in one zstd frame.
//!
//! | module | contents |
//! |---|---|
//! | `row_buffer`, `encode`, `verify` | encoding rows into a page |
//! | `scan`, `page_scan`, `column_filter` | returning the rows that match a request |
//! | `float_scan` | returning samples as floats |
//! | `contents` | rows that share bodies and metadata |
//! | `times`, `body_ends`, `metadata_encoder`, `metadata_reader`, `dictionary_column`, `bodies` | the columns |
//! | `merge`, `row_filter`, `span_rows`, `metadata_sets` | rows that are not in a page |

mod bodies;
mod body_ends;
mod column_choice;
mod column_filter;
mod contents;
mod dictionary_column;
mod encode;
mod float_scan;
mod merge;
mod metadata_encoder;
mod metadata_reader;
mod metadata_sets;
mod page_scan;
mod row_buffer;
mod row_filter;
mod row_values;
mod scan;
mod span_rows;
mod text_search;
mod times;
mod verify;

pub(crate) use encode::encode;
pub use encode::{BodyEncoding, SealOptions};
pub use merge::{are_sorted_and_distinct, merge, sort, sort_rows};
pub(crate) use metadata_reader::{MetadataReader, read_names as metadata_names};
pub use metadata_sets::MetadataSets;
pub use page_scan::RunSummary;
pub(crate) use page_scan::{RunSelection, read_times};
pub(crate) use row_buffer::RowBuffer;
pub use row_filter::filter_rows;
pub(crate) use scan::scan;
pub use span_rows::{filter_spans, span_columns};
pub(crate) use verify::contains_exactly;

use crate::line;
use crate::sample;
use crate::scan_request::ScanRequest;
use crate::section::Tag;
use crate::span;
use model::RowColumns;
use std::ops::Range;

/// Target size of a page: bytes of bodies and metadata.
pub const PAGE_BYTES: u64 = 2 << 20;

/// Maximum number of rows of a page.
pub const PAGE_ROWS_MAX: usize = 65_536;

/// Consecutive rows of one stream that are to be sealed.
#[derive(Clone, Debug)]
pub struct RunSlice<'a> {
    /// Rows of the stream.
    pub rows: &'a RowColumns,
    /// Metadata of the stream's rows, if `rows` has none.
    pub metadata: Option<&'a MetadataSets>,
    /// Positions of the consecutive rows.
    pub range: Range<usize>,
    /// Whether the rows belong to the same run as the slice before.
    pub continues_run: bool,
}

impl<'a> RunSlice<'a> {
    /// Creates a slice that starts a new run. The metadata is taken from `rows` itself.
    pub fn new(rows: &'a RowColumns, range: Range<usize>) -> Self {
        Self { rows, metadata: None, range, continues_run: false }
    }

    /// Size of the bodies and the encoded metadata in bytes. The page size limit applies to this measure.
    pub fn raw_bytes(&self) -> u64 {
        let metadata = match self.metadata {
            Some(sets) => sets.bytes_of(self.range.clone()),
            None => byte_range(&self.rows.metadata_ends, &self.range).len(),
        };
        (byte_range(&self.rows.ends, &self.range).len() + metadata) as u64
    }

    /// Returns the end of the longest prefix of this slice that fits into a page which already holds
    /// `used_bytes` and `used_rows`. That is the start of the slice if not even one row fits.
    pub fn fitting_end(&self, used_bytes: u64, used_rows: usize) -> usize {
        let Range { start, end } = self.range;
        let end = end.min(start.saturating_add(PAGE_ROWS_MAX.saturating_sub(used_rows)));
        let fits = |end: usize| {
            used_bytes + RunSlice { range: start..end, ..self.clone() }.raw_bytes() <= PAGE_BYTES
        };
        if fits(end) {
            return end;
        }
        let mut low = start;
        let mut high = end;
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            if fits(middle) { low = middle } else { high = middle - 1 }
        }
        low
    }
}

/// Times of all rows.
pub(crate) const TIMES_TAG: Tag = Tag::body(1);
/// Byte planes with the length of each body.
const LENGTHS_TAG: Tag = Tag::body(2);
/// Byte planes with the metadata set of each row.
pub(crate) const SETS_TAG: Tag = Tag::body(3);
/// Names of the metadata columns.
const NAMES_TAG: Tag = Tag::body(4);
/// The metadata whose names have no column of their own.
const REST_TAG: Tag = Tag::body(5);
/// Bodies without separators. Has no stored bytes if bodies are restored from other sections.
pub(crate) const BODIES_TAG: Tag = Tag::body(6);
/// Section number of the first metadata column. The others follow.
const COLUMN_NUMBER: u16 = 32;
/// Section number of the first metadata column if it is a dictionary.
const DICTIONARY_NUMBER: u16 = 1024;
/// Maximum number of metadata columns. Less frequent names go to REST.
const COLUMNS_MAX: usize = 64;

/// Tag of metadata column `column`.
fn column_tag(column: usize) -> Tag {
    Tag::body(COLUMN_NUMBER + column as u16)
}

/// Tag of metadata column `column` if it is a dictionary.
fn dictionary_tag(column: usize) -> Tag {
    Tag::body(DICTIONARY_NUMBER + column as u16)
}

/// Whether `request` needs section `tag`; `None` if this version does not know the section.
pub(crate) fn is_needed(tag: Tag, request: &ScanRequest) -> Option<bool> {
    match tag {
        TIMES_TAG => Some(true),
        LENGTHS_TAG => Some(request.reads_bodies() || !request.ignores_lengths()),
        BODIES_TAG => Some(request.reads_bodies()),
        SETS_TAG | NAMES_TAG | REST_TAG => Some(
            request.reads_metadata() || request.span_fields().is_some_and(|fields| fields.attribute_names),
        ),
        tag if metadata_column(tag).is_some() => Some(request.reads_metadata()),
        line::ALPHABETS_TAG => Some(request.fields().is_some()),
        tag if line::is_section(tag) => Some(request.reads_bodies()),
        tag => {
            let spans = request.span_fields().and_then(|fields| span::is_needed_for_fields(tag, fields));
            // The remaining sections belong to sample or span pages. Each helper returns `None` for a tag
            // that it does not know.
            match (sample::is_needed_without_bodies(tag), span::is_needed_for_lookup(tag)) {
                (Some(without_bodies), _) => Some(without_bodies || request.reads_bodies()),
                _ if spans.is_some() => spans,
                (_, Some(for_lookup)) => Some(request.reads_texts() || for_lookup && request.reads_bodies()),
                (None, None) => None,
            }
        }
    }
}

/// Whether section `tag` has metadata of the rows.
pub(crate) fn is_metadata(tag: Tag) -> bool {
    matches!(tag, SETS_TAG | NAMES_TAG | REST_TAG) || metadata_column(tag).is_some()
}

/// Whether a page with these sections may have metadata other than `detected_level`, which nearly every log line has. The directory entry
/// is enough to decide this: such a short list of names is stored uncompressed, so its length and checksum are known.
pub(crate) fn has_attributes(sections: &[crate::section::Section]) -> bool {
    const ONLY_LEVEL: &[u8] = b"\x0edetected_level";
    sections.iter().any(|section| match section.tag {
        NAMES_TAG => {
            section.raw_len as usize != ONLY_LEVEL.len()
                || section.checksum != crate::section::checksum(ONLY_LEVEL)
        }
        tag => tag == REST_TAG,
    })
}

/// Returns the index of the metadata column stored in section `tag`, or `None` for any other section.
pub(crate) fn metadata_column(tag: Tag) -> Option<usize> {
    let first = if tag.number() < DICTIONARY_NUMBER { COLUMN_NUMBER } else { DICTIONARY_NUMBER };
    let at = usize::from(tag.number().checked_sub(first)?);
    (at < COLUMNS_MAX && tag == Tag::body(tag.number())).then_some(at)
}

/// Whether the columns have consistent lengths and the rows are sorted by time.
pub fn is_well_formed(rows: &RowColumns) -> bool {
    let ends_fit = |ends: &[u32], bytes: &[u8]| {
        ends.is_sorted() && ends.last().is_none_or(|end| *end as usize == bytes.len())
    };
    rows.ends.len() == rows.len()
        && (rows.metadata_ends.is_empty() || rows.metadata_ends.len() == rows.len())
        && ends_fit(&rows.ends, &rows.bodies)
        && ends_fit(&rows.metadata_ends, &rows.metadata)
        && rows.ts_ns.is_sorted()
}

/// Returns the byte range that the texts at positions `range` occupy in a column whose texts end at the offsets `ends`.
fn byte_range(ends: &[u32], range: &Range<usize>) -> Range<usize> {
    let end_of = |text: usize| ends.get(text).map_or(0, |end| *end as usize);
    let start = range.start.checked_sub(1).map_or(0, end_of);
    start..range.end.checked_sub(1).map_or(0, end_of).max(start)
}

#[cfg(test)]
mod tests;
