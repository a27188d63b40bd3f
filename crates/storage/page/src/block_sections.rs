//! Sections that describe all pages of a block (`docs/internals/format/block.md`, "Sections of the block"), so that one request
//! fetches them. The last page lists them as optional sections, which older readers ignore.

use crate::codec::{self, Codec};
use crate::counts::CountTable;
use crate::page::Page;
use crate::section::{self, Section, SectionWriter, Tag};
use crate::template_index::TemplateIndexBuilder;
use base::{Error, Result};
use model::varint;

/// A template index is omitted if it would grow the block by more than 1/`BODY_BYTES_PER_INDEX_BYTE` of the
/// size of the page bodies.
const BODY_BYTES_PER_INDEX_BYTE: u64 = 16;
/// The lowest level of zstd whose window reaches across most of an index.
const ZSTD_LEVEL: i32 = 3;
/// Replaces [`ZSTD_LEVEL`] in a dense block.
const DENSE_ZSTD_LEVEL: i32 = 9;

/// Appends the block-level sections to the search region of a log block. `search` holds the search parts of all `pages`, and `templates`
/// must have received their rows.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if a codec fails or `search` is too short.
pub fn add_block_sections(
    pages: &mut [Page],
    search: &mut Vec<u8>,
    templates: TemplateIndexBuilder,
) -> Result<()> {
    let level = if pages.iter().any(Page::is_dense) { DENSE_ZSTD_LEVEL } else { ZSTD_LEVEL };
    let compressed = |tag: Tag, raw: &[u8]| {
        let mut writer = SectionWriter::default();
        writer.add(tag, raw.len(), |out| {
            *out = zstd::bulk::compress(raw, level)
                .map_err(|e| Error::bug("zstd cannot compress").with_source(e))?;
            Ok(Codec::Zstd)
        })?;
        Ok::<_, Error>(writer)
    };
    let mut all = SectionWriter::default();
    // If several pages have counts, move them into one section of the block.
    if pages.iter().filter(|page| page.counts_range().is_some()).count() > 1 {
        let mut raw = Vec::new();
        take_sections(pages, search, |_, tag| tag == Tag::COUNTS)?
            .iter()
            .for_each(|counts| varint::put_bytes(&mut raw, counts));
        all.append(compressed(Tag::BLOCK_COUNTS, &raw)?);
    }
    if let Some((raw, is_indexed)) = templates.finish() {
        let index = compressed(Tag::TEMPLATE_INDEX, &raw)?;
        // The index contains the words of the pages that it covers, so these need no word filter.
        let is_needless =
            |page: usize, tag: Tag| tag == Tag::WORD_FILTER && is_indexed.get(page) == Some(&true);
        let sections = pages
            .iter()
            .enumerate()
            .flat_map(|(at, page)| page.sections.iter().map(move |section| (at, section)));
        let needless = sections.filter(|(at, section)| is_needless(*at, section.tag));
        let saved_bytes = needless.map(|(_, section)| u64::from(section.stored_len)).sum();
        let added_bytes = (index.bytes.len() as u64).saturating_sub(saved_bytes);
        if added_bytes * BODY_BYTES_PER_INDEX_BYTE <= pages.iter().map(Page::body_len).sum() {
            take_sections(pages, search, is_needless)?;
            all.append(index);
        }
    }
    if let Some(last) = pages.last_mut() {
        last.sections.append(&mut all.sections);
        search.append(&mut all.bytes);
    }
    Ok(())
}

/// Removes from each of `pages`, and from `search`, the section for which `is_taken(page position, tag)` is true. Returns the decoded
/// content removed from each page.
fn take_sections(
    pages: &mut [Page],
    search: &mut Vec<u8>,
    is_taken: impl Fn(usize, Tag) -> bool,
) -> Result<Vec<Vec<u8>>> {
    let mut taken = vec![Vec::new(); pages.len()];
    let mut kept = Vec::with_capacity(search.len());
    let mut rest = search.as_slice();
    for (at, page) in pages.iter_mut().enumerate() {
        for section in page.sections.iter().filter(|section| section.tag.in_search()) {
            let stored = rest.split_off(..section.stored_len as usize);
            let stored =
                stored.ok_or_else(|| Error::bug("the search region is shorter than its sections"))?;
            if is_taken(at, section.tag) {
                taken[at] = section.decode(stored)?;
            } else {
                kept.extend_from_slice(stored);
            }
        }
        page.sections.retain(|section| !is_taken(at, section.tag));
    }
    *search = kept;
    Ok(taken)
}

/// Decodes the raw content of [`Tag::BLOCK_COUNTS`]: the counts of each of `pages`, or `None` if it has none.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_block_counts<'p>(
    mut raw: &[u8],
    pages: impl Iterator<Item = &'p Page>,
) -> Result<Vec<Option<CountTable>>> {
    let read = |page: &Page| {
        let counts = varint::take_bytes(&mut raw).ok_or_else(|| Error::corrupt("counts: cut"))?;
        (!counts.is_empty()).then(|| CountTable::read(counts, &page.run_rows)).transpose()
    };
    pages.map(read).collect()
}

impl Page {
    /// Removes the sections of the block from the end of this entry, and returns them in the order in which they are stored.
    pub fn split_off_block_sections(&mut self) -> Vec<Section> {
        let of_block = self.sections.iter().rev().take_while(|section| section.tag.is_of_block()).count();
        self.sections.split_off(self.sections.len() - of_block)
    }
}

impl Section {
    /// Verifies and decodes the `stored` bytes of this section, which are either uncompressed or compressed with zstd.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(&self, stored: &[u8]) -> Result<Vec<u8>> {
        if section::checksum(stored) != self.checksum {
            return Err(Error::corrupt(format!(
                "search region: wrong checksum of section {}",
                self.tag.number()
            )));
        }
        let mut raw = Vec::new();
        codec::decompress(self.codec, stored, self.raw_len as usize, &mut raw)?;
        Ok(raw)
    }
}
