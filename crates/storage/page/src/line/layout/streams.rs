//! Placement of streams in sections.
//!
//! A column is stored in up to three *streams* of bytes, such as the indexes, the lengths and the bytes of a
//! dictionary. Streams of one class compress well together, so short ones share a section. A long stream of
//! numbers has a section of its own, so that a query reads only the streams for the columns that it needs.

use crate::section::Tag;
use std::ops::Range;

/// Section TEMPLATES: stream headers, tables and literals.
pub const TEMPLATES_TAG: Tag = Tag::body(7);
/// Section WORDS: all streams of [`StreamClass::Words`].
pub const WORDS_TAG: Tag = Tag::body(8);
/// Section PACKED: all streams of [`StreamClass::Packed`].
pub const PACKED_TAG: Tag = Tag::body(9);
/// Section SMALL: streams of [`StreamClass::Numbers`] without a section of their own.
pub const SMALL_TAG: Tag = Tag::body(10);
/// Section ALPHABETS: an [`Alphabet`](super::alphabet::Alphabet) for each column of the outermost table.
pub const ALPHABETS_TAG: Tag = Tag::optional(26);
/// Section number of the first LONG section. Further LONG sections are numbered consecutively.
pub const LONG_NUMBER: u16 = 128;
/// Maximum number of LONG sections. Further long streams go to section SMALL.
const LONG_SECTIONS_MAX: usize = 512;
/// A stream of numbers with at least this many bytes gets its own section.
const LONG_STREAM_BYTES: usize = 1024;
/// Number of zero bytes appended to each decoded section, so that short values can be copied in fixed-size chunks.
pub const PADDING_BYTES: usize = 64;

fn long_stream_tag(index: usize) -> Tag {
    Tag::body(LONG_NUMBER + index as u16)
}

/// Position of the LONG section `tag` among the LONG sections; `None` for other sections.
pub fn long_stream_index(tag: Tag) -> Option<usize> {
    let is_long = is_section(tag) && tag.number() >= LONG_NUMBER;
    is_long.then(|| usize::from(tag.number() - LONG_NUMBER))
}

/// Whether `tag` is one of the sections that store the templates and columns of log lines.
pub fn is_section(tag: Tag) -> bool {
    const LONG_NUMBERS: Range<u16> = LONG_NUMBER..LONG_NUMBER + LONG_SECTIONS_MAX as u16;
    match tag {
        TEMPLATES_TAG | WORDS_TAG | PACKED_TAG | SMALL_TAG => true,
        tag => tag == Tag::body(tag.number()) && LONG_NUMBERS.contains(&tag.number()),
    }
}

/// Kind of bytes in a stream. The discriminant is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamClass {
    /// Byte planes, indexes and lengths.
    Numbers = 0,
    /// Values as text: dictionary entries, raw and fixed-length values.
    Words = 1,
    /// Packed hexadecimal digits.
    Packed = 2,
}

/// Position of a stream among all streams of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamId(pub u32);

/// Class and length of a stream, as the TEMPLATES section lists them.
#[derive(Clone, Copy, Debug)]
pub struct StreamHeader {
    /// Kind of its bytes.
    pub class: StreamClass,
    /// Length in bytes.
    pub len: usize,
}

/// The section that contains a stream, and the stream's byte range in the decoded section.
#[derive(Clone, Debug)]
pub struct StreamLocation {
    /// The section.
    pub tag: Tag,
    /// Byte range in the decoded section.
    pub range: Range<usize>,
}

/// Locates all streams of a page. Locations follow from classes and lengths, so they are not stored.
pub fn locate_streams(headers: impl Iterator<Item = StreamHeader>) -> Vec<StreamLocation> {
    let mut words_end = 0usize;
    let mut packed_end = 0usize;
    let mut small_end = 0usize;
    let mut long_sections = 0;
    let locate = |StreamHeader { class, len }| {
        let (tag, end) = match class {
            StreamClass::Words => (WORDS_TAG, &mut words_end),
            StreamClass::Packed => (PACKED_TAG, &mut packed_end),
            StreamClass::Numbers if len >= LONG_STREAM_BYTES && long_sections < LONG_SECTIONS_MAX => {
                long_sections += 1;
                return StreamLocation { tag: long_stream_tag(long_sections - 1), range: 0..len };
            }
            StreamClass::Numbers => (SMALL_TAG, &mut small_end),
        };
        let start = *end;
        *end = start.saturating_add(len);
        StreamLocation { tag, range: start..*end }
    };
    headers.map(locate).collect()
}
