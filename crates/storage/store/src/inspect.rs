//! Inspection of a block: its streams, pages and sections, and the bytes they take. These functions do not
//! access the bucket; the caller fetches three parts of the object:
//!
//! 1. the last [`FOOTER_BYTES`], from which [`tail_range`] computes the range of the tail;
//! 2. the tail, for [`Inspection::open`];
//! 3. [`Inspection::body_range`] of a page, for [`Inspection::page`].

use crate::block::{self, Block, BlockMeta};
use base::{Error, Result};
use bytes::Bytes;
use model::{Labels, RunStats, SectionKind, TimeRange};
pub use page::{ColumnStats, PageKind, TemplateStats};
use page::{Page, Section};
use std::ops::Range;

pub use crate::block::FOOTER_BYTES;

/// Smallest possible size of a block.
const OBJECT_BYTES_MIN: u64 = FOOTER_BYTES as u64 + 8;

/// Inspected block.
#[derive(Debug)]
pub struct Inspection {
    /// Catalogue data of the block.
    pub meta: BlockMeta,
    /// Bytes of the parts of its tail: index, run table, page directory, facts.
    pub tail_parts: [u64; 4],
    /// Streams, largest first.
    pub streams: Vec<InspectedStream>,
    /// Pages in the order of the block.
    pub pages: Vec<InspectedPage>,
    block: Block,
}

/// Stream of a block.
#[derive(Clone, Debug)]
pub struct InspectedStream {
    pub labels: Labels,
    /// Number of runs.
    pub runs: usize,
    /// Number of rows.
    pub rows: u64,
    /// Bytes of text and structured metadata.
    pub bytes: u64,
}

/// Page of a block.
#[derive(Clone, Debug)]
pub struct InspectedPage {
    /// Encoding of the rows.
    pub kind: PageKind,
    /// Number of runs.
    pub runs: usize,
    /// Number of rows.
    pub rows: u64,
    /// Bytes of text and structured metadata.
    pub raw_bytes: u64,
    /// Bytes as stored, body and filter together.
    pub stored_bytes: u64,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
    /// Sections in the order of the page. Metadata columns get their names from [`Inspection::page`].
    pub sections: Vec<InspectedSection>,
}

/// Section of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InspectedSection {
    pub name: String,
    /// Kind of the data in the section.
    pub kind: SectionKind,
    pub codec: &'static str,
    pub stored_bytes: u64,
    /// Bytes after decoding.
    pub raw_bytes: u64,
}

/// Details from the body of a page.
#[derive(Clone, Debug)]
pub struct InspectedBody {
    /// Sections, with the names of metadata columns.
    pub sections: Vec<InspectedSection>,
    /// Templates of the texts, most frequent first.
    pub templates: Vec<TemplateStats>,
    /// Columns of the texts, largest first.
    pub columns: Vec<ColumnStats>,
}

/// Range of the tail in an object of `size_bytes`. `footer` holds the last [`FOOTER_BYTES`] of the object.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] when the object is not a block.
pub fn tail_range(size_bytes: u64, footer: &[u8]) -> Result<Range<u64>> {
    if size_bytes < OBJECT_BYTES_MIN {
        return Err(Error::corrupt(format!("an object of {size_bytes} bytes is too small to be a block")));
    }
    let len = block::tail_len(footer)?;
    let start = size_bytes.checked_sub(len);
    let start = start.ok_or_else(|| {
        Error::corrupt(format!("a tail of {len} bytes does not fit into an object of {size_bytes} bytes"))
    })?;
    Ok(start..size_bytes)
}

impl Inspection {
    /// Reads the tail of the block called `name`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn open(name: &str, size_bytes: u64, tail: &Bytes) -> Result<Self> {
        let meta = block::read_meta(name, size_bytes, tail)?;
        let block = Block::open(meta.clone(), tail)?;
        let mut streams = Vec::new();
        for ordinal in 0..meta.streams {
            let runs = block.run_stats(ordinal, TimeRange::ALL);
            let sum = |of: fn(&RunStats) -> u64| runs.iter().map(of).fold(0, u64::saturating_add);
            streams.push(InspectedStream {
                labels: block.stream(ordinal)?.labels.clone(),
                runs: runs.len(),
                rows: sum(|run| run.rows),
                bytes: sum(|run| run.bytes),
            });
        }
        streams.sort_by_key(|stream| std::cmp::Reverse(stream.bytes));
        let pages = (0..block.page_count() as u32).filter_map(|at| page_of(&block, at)).collect();
        Ok(Self { tail_parts: block::tail_parts(tail)?, meta, streams, pages, block })
    }

    /// Range of the body of page `at` in the object.
    pub fn body_range(&self, at: usize) -> Option<Range<u64>> {
        self.block.body_range(u32::try_from(at).ok()?)
    }

    /// Reads `body`, the body of page `at`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`]; [`base::ErrorKind::Invalid`] when there is no such page.
    pub fn page(&self, at: usize, body: &Bytes) -> Result<InspectedBody> {
        let page = u32::try_from(at).ok().and_then(|at| self.block.page(at));
        let page = page.ok_or_else(|| {
            let pages = self.pages.len();
            Error::invalid(format!("there is no page {at}: the block has {pages} pages, numbered from 0"))
        })?;
        let described = page.describe(body)?;
        let sections = sections(&self.block, at as u32, |section| described.section_name(section));
        Ok(InspectedBody { sections, templates: described.templates, columns: described.columns })
    }
}

fn page_of(block: &Block, at: u32) -> Option<InspectedPage> {
    let page = block.page(at)?;
    let mut runs = block.runs_of_page(at).peekable();
    runs.peek()?;
    let mut min_ns = i64::MAX;
    let mut max_ns = i64::MIN;
    let mut raw_bytes = 0u64;
    for run in runs {
        min_ns = min_ns.min(run.min_ns);
        max_ns = max_ns.max(run.max_ns);
        raw_bytes = raw_bytes.saturating_add(run.bytes);
    }
    let unnamed = page::PageDescription::default();
    let sections = sections(block, at, |section| unnamed.section_name(section));
    Some(InspectedPage {
        kind: page.kind(),
        runs: page.run_rows().len(),
        rows: page.rows(),
        raw_bytes,
        stored_bytes: sections.iter().map(|section| section.stored_bytes).sum(),
        min_ns,
        max_ns,
        sections,
    })
}

/// Sections of page `at`. The last page also lists the block's own sections.
fn sections(block: &Block, at: u32, name: impl Fn(&Section) -> String) -> Vec<InspectedSection> {
    let inspected = |section: &Section| InspectedSection {
        name: name(section),
        kind: section.kind(),
        codec: section.codec.as_str(),
        stored_bytes: section.stored_len.into(),
        raw_bytes: section.raw_len.into(),
    };
    let of_block = block.sections().filter(|_| at as usize + 1 == block.page_count());
    block.page(at).into_iter().flat_map(Page::sections).chain(of_block).map(inspected).collect()
}

#[cfg(test)]
mod tests;
