//! Sections: parts of a page that are stored, checked and fetched separately.

use crate::cached_page::{CacheKey, CachedPage, HeapSize};
use crate::codec::{self, Codec, DenseCompressor};
use crate::planes;
pub use crate::tag::Tag;
use base::{Error, Result};
use bytes::Bytes;
use model::varint;
use std::any::Any;
use std::ops::Range;
use std::sync::Arc;

/// Maximum number of sections of a page.
const SECTIONS_MAX: u64 = 1024;

/// The error cause when a scan needs this section and it is missing.
#[derive(Debug)]
pub(crate) struct MissingSection(pub Tag);

impl std::fmt::Display for MissingSection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "section {} was not fetched", self.0.number())
    }
}

impl std::error::Error for MissingSection {}

/// Directory entry of a section. The sections of a body follow each other without gaps, and so do the sections of a page in
/// the search region. So the offset of a section is the sum of the lengths before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Section {
    /// Identifies the section in its page.
    pub tag: Tag,
    /// Encoding of the stored bytes.
    pub codec: Codec,
    /// Stored length in bytes.
    pub stored_len: u32,
    /// Length after decoding in bytes.
    pub raw_len: u32,
    /// [`checksum`] of the stored bytes.
    pub checksum: u32,
}

/// Lower half of the xxh3-64 hash of `bytes`.
pub fn checksum(bytes: &[u8]) -> u32 {
    xxhash_rust::xxh3::xxh3_64(bytes) as u32
}

impl Section {
    fn put(&self, out: &mut Vec<u8>) {
        varint::put(out, u64::from(self.tag.raw()));
        out.push(self.codec as u8);
        varint::put(out, u64::from(self.stored_len));
        varint::put(out, u64::from(self.raw_len));
        out.extend_from_slice(&self.checksum.to_le_bytes());
    }

    fn take(input: &mut &[u8]) -> Result<Self> {
        let cut = || Error::corrupt("page directory: cut section");
        let tag = varint::take(input).and_then(|tag| u16::try_from(tag).ok()).ok_or_else(cut)?;
        let (codec, rest) = input.split_first().ok_or_else(cut)?;
        *input = rest;
        let mut length = || varint::take(input).and_then(|v| u32::try_from(v).ok()).ok_or_else(cut);
        let stored_len = length()?;
        let raw_len = length()?;
        let (checksum, rest) = input.split_first_chunk::<4>().ok_or_else(cut)?;
        *input = rest;
        let codec = Codec::from_byte(*codec)
            .ok_or_else(|| Error::corrupt(format!("page directory: unknown codec {codec}")))?;
        Ok(Self {
            tag: Tag::from_raw(tag),
            codec,
            stored_len,
            raw_len,
            checksum: u32::from_le_bytes(*checksum),
        })
    }
}

/// Appends a list of sections.
pub fn put_sections(sections: &[Section], out: &mut Vec<u8>) {
    varint::put(out, sections.len() as u64);
    for section in sections {
        section.put(out);
    }
}

/// Reads a list of sections from the front of `input`.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn take_sections(input: &mut &[u8]) -> Result<Vec<Section>> {
    let count = varint::take(input).filter(|count| *count <= SECTIONS_MAX);
    let count = count.ok_or_else(|| Error::corrupt("page directory: wrong number of sections"))?;
    (0..count).map(|_| Section::take(input)).collect()
}

/// Writes the sections of a page.
#[derive(Debug, Default)]
pub struct SectionWriter {
    /// Stored bytes of all sections.
    pub bytes: Vec<u8>,
    /// Directory entries of the sections.
    pub sections: Vec<Section>,
    /// The compressor for a dense page; `None` for other pages.
    dense: Option<DenseCompressor>,
}

impl SectionWriter {
    /// Creates a writer, which uses a higher compression level if `is_dense` is set.
    pub fn new(is_dense: bool) -> Self {
        Self { dense: is_dense.then(DenseCompressor::default), ..Self::default() }
    }

    /// Adds a section with the content `raw`, compressed if that is smaller.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] if a codec fails or `raw` is longer than readers accept.
    pub fn add_bytes(&mut self, tag: Tag, raw: &[u8]) -> Result<()> {
        self.add_compressed(tag, raw, &[], |out| codec::compress(raw, out))
    }

    /// Adds a section of numbers in parts that end at `ends`; see [`codec::compress_parts`].
    ///
    /// # Errors
    /// See [`SectionWriter::add_bytes`].
    pub fn add_parts(&mut self, tag: Tag, raw: &[u8], ends: impl Iterator<Item = usize>) -> Result<()> {
        let ends: Vec<usize> = ends.collect();
        self.add_compressed(tag, raw, &ends, |out| codec::compress_parts(raw, ends.iter().copied(), out))
    }

    /// Adds a section that `usual` compresses. For a dense page, the dense compressor runs instead, and
    /// receives `usual` and the `ends` of the parts of `raw`.
    fn add_compressed(
        &mut self,
        tag: Tag,
        raw: &[u8],
        ends: &[usize],
        usual: impl FnOnce(&mut Vec<u8>) -> Result<Codec>,
    ) -> Result<()> {
        let Some(mut dense) = self.dense.take() else { return self.add(tag, raw.len(), usual) };
        let added = self.add(tag, raw.len(), |out| dense.compress(raw, ends.iter().copied(), out, usual));
        self.dense = Some(dense);
        added
    }

    /// An empty writer that compresses like this one, for sections that may be [appended](SectionWriter::append).
    pub fn sibling(&self) -> Self {
        Self::new(self.dense.is_some())
    }

    /// Adds a section with the byte planes of `numbers`. [`PageBody::numbers`] reads it.
    ///
    /// # Errors
    /// See [`SectionWriter::add_bytes`].
    pub fn add_planes(&mut self, tag: Tag, numbers: &[u32]) -> Result<()> {
        let raw = planes::encode(numbers);
        let ends = (numbers.len()..raw.len()).step_by(numbers.len().max(1));
        self.add_parts(tag, &raw, ends)
    }

    /// Adds a section of `raw_len` bytes. `store` appends their stored form and returns its codec.
    ///
    /// # Errors
    /// See [`SectionWriter::add_bytes`].
    pub fn add(
        &mut self,
        tag: Tag,
        raw_len: usize,
        store: impl FnOnce(&mut Vec<u8>) -> Result<Codec>,
    ) -> Result<()> {
        let start = self.bytes.len();
        let codec = store(&mut self.bytes)?;
        let stored = &self.bytes[start..];
        let too_long =
            || Error::bug(format!("section {} of {raw_len} bytes cannot be read back", tag.number()));
        if raw_len > codec::DECODED_BYTES_MAX {
            return Err(too_long());
        }
        let section = Section {
            tag,
            codec,
            stored_len: u32::try_from(stored.len()).map_err(|_| too_long())?,
            raw_len: u32::try_from(raw_len).map_err(|_| too_long())?,
            checksum: checksum(stored),
        };
        self.sections.push(section);
        Ok(())
    }

    /// Adds all sections of `other`.
    pub fn append(&mut self, mut other: Self) {
        self.bytes.append(&mut other.bytes);
        self.sections.append(&mut other.sections);
    }

    /// Stored length of all sections and their directory entries in bytes.
    pub fn stored_bytes(&self) -> usize {
        let mut entries = Vec::new();
        put_sections(&self.sections, &mut entries);
        self.bytes.len() + entries.len()
    }
}

/// Byte ranges of the sections of a body for which `is_needed` returns true. Adjacent sections form one range.
pub fn ranges(sections: &[Section], is_needed: impl Fn(Tag) -> bool) -> Vec<Range<u64>> {
    let mut out: Vec<Range<u64>> = Vec::new();
    let mut start = 0;
    for section in sections.iter().filter(|section| !section.tag.in_search()) {
        let end = start + u64::from(section.stored_len);
        if is_needed(section.tag) && start < end {
            match out.last_mut() {
                Some(last) if last.end == start => last.end = end,
                _ => out.push(start..end),
            }
        }
        start = end;
    }
    out
}

/// Decoded content of a section; empty if the page has no such section.
#[derive(Debug)]
pub struct SectionContent {
    pub bytes: Bytes,
    /// Whether `bytes` is a separate allocation instead of a slice of the stored bytes.
    is_copy: bool,
}

impl HeapSize for SectionContent {
    fn heap_bytes(&self) -> usize {
        if self.is_copy { self.bytes.len() } else { 0 }
    }
}

/// Fetched parts of the body of a page.
#[derive(Clone, Copy, Debug)]
pub struct PageBody<'a> {
    pub sections: &'a [Section],
    /// Number of rows of each run.
    pub run_rows: &'a [u32],
    /// Offset of each part in the body.
    pub starts: &'a [u64],
    /// Stored bytes.
    pub parts: &'a [Bytes],
    /// Whether checksums are compared. Only fuzz targets switch this off.
    pub has_checksums: bool,
    /// Cache for decoded values.
    pub cache: Option<&'a CachedPage>,
}

impl<'a> PageBody<'a> {
    /// Section `tag` with its stored bytes; `None` if the page has no such section.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`] if its checksum is wrong, [`base::ErrorKind::Bug`] if it was not fetched.
    pub fn stored(&self, tag: Tag) -> Result<Option<(Section, &'a [u8])>> {
        let mut start = 0;
        for section in self.sections.iter().filter(|section| !section.tag.in_search()) {
            if section.tag == tag {
                return self.slice(section, start).map(|bytes| Some((*section, bytes)));
            }
            start += u64::from(section.stored_len);
        }
        Ok(None)
    }

    /// Whether the page has section `tag`.
    pub fn has(&self, tag: Tag) -> bool {
        self.sections.iter().any(|section| section.tag == tag)
    }

    /// Returns the cached value of `key`. If there is none, caches and returns the one that `decode` returns.
    ///
    /// # Errors
    /// Errors of `decode`.
    pub fn get_or_decode<T: Any + Send + Sync + HeapSize>(
        &self,
        key: CacheKey,
        decode: impl FnOnce() -> Result<T>,
    ) -> Result<Arc<T>> {
        match self.cache {
            Some(cache) => cache.get_or_insert(key, decode),
            None => decode().map(Arc::new),
        }
    }

    /// Returns the cached value of `key`.
    pub fn get_cached<T: Any + Send + Sync>(&self, key: &CacheKey) -> Option<Arc<T>> {
        self.cache?.get(key)
    }

    /// Section `tag` with its stored bytes.
    ///
    /// # Errors
    /// See [`PageBody::stored`]; also [`base::ErrorKind::Corrupt`] if the page has no such section.
    pub fn required(&self, tag: Tag) -> Result<(Section, &'a [u8])> {
        self.stored(tag)?.ok_or_else(|| Error::corrupt(format!("page without section {}", tag.number())))
    }

    /// Decodes section `tag` into `out`, which is cleared first.
    ///
    /// # Errors
    /// See [`PageBody::required`].
    pub fn decode(&self, tag: Tag, out: &mut Vec<u8>) -> Result<()> {
        let (section, stored) = self.required(tag)?;
        codec::decompress(section.codec, stored, section.raw_len as usize, out)
    }

    /// Decodes one number for each of `rows` rows from section `tag`. The section holds byte planes or, in old pages, a pco file.
    ///
    /// # Errors
    /// See [`PageBody::required`].
    pub fn numbers(&self, tag: Tag, rows: usize) -> Result<Vec<u32>> {
        let (section, stored) = self.required(tag)?;
        if section.codec == Codec::Pco {
            let mut numbers = vec![0u32; rows];
            codec::decompress_numbers(stored, &mut numbers)?;
            return Ok(numbers);
        }
        let mut raw = Vec::new();
        codec::decompress(section.codec, stored, section.raw_len as usize, &mut raw)?;
        planes::decode(&raw, rows)
    }

    /// Decoded content of section `tag`; `None` if the page has no such section.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decoded(&self, tag: Tag) -> Result<Option<Vec<u8>>> {
        let Some((section, stored)) = self.stored(tag)? else { return Ok(None) };
        let mut raw = Vec::new();
        codec::decompress(section.codec, stored, section.raw_len as usize, &mut raw)?;
        Ok(Some(raw))
    }

    /// Like [`PageBody::decoded`], but shares the stored bytes if they are not compressed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn shared(&self, tag: Tag) -> Result<SectionContent> {
        if let Some((section, stored)) = self.stored(tag)?
            && (section.codec, section.raw_len) == (Codec::None, section.stored_len)
            && let Some(part) = self.parts.iter().find(|part| part.as_ptr_range().contains(&stored.as_ptr()))
        {
            return Ok(SectionContent { bytes: part.slice_ref(stored), is_copy: false });
        }
        Ok(SectionContent { bytes: self.decoded(tag)?.unwrap_or_default().into(), is_copy: true })
    }

    /// Returns the stored bytes of `section`, which begins at offset `start` of the body, and verifies its
    /// checksum.
    fn slice(&self, section: &Section, start: u64) -> Result<&'a [u8]> {
        let tag = section.tag.number();
        let len = section.stored_len as usize;
        let bytes = if len == 0 { Some(&[][..]) } else { self.find(start, len) };
        let bytes =
            bytes.ok_or_else(|| Error::bug("incomplete page").with_source(MissingSection(section.tag)))?;
        if self.has_checksums && checksum(bytes) != section.checksum {
            return Err(Error::corrupt(format!("section {tag}: wrong checksum")));
        }
        Ok(bytes)
    }

    /// Returns `len` bytes at offset `start` of the body, or `None` unless a single fetched part contains
    /// them all.
    fn find(&self, start: u64, len: usize) -> Option<&'a [u8]> {
        let part = self.starts.partition_point(|part_start| *part_start <= start).checked_sub(1)?;
        let offset = usize::try_from(start - self.starts.get(part)?).ok()?;
        self.parts.get(part)?.get(offset..offset.checked_add(len)?)
    }
}
