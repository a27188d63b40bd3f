//! Reads, checks and decompresses the pages of a Parquet column chunk.
//!
//! Page headers are Thrift structs, whose fields are looked up here by their ids in the Parquet format.

use crate::tempo_files::footer::Chunk;
use crate::tempo_files::thrift::{Numbers, read_struct};
use crate::tempo_files::{ReadOptions, Source, read_range};
use base::{Error, Result};
use bytes::{Buf as _, Bytes};
use crc_fast::CrcAlgorithm;
use model::varint;
use parquet::basic::Encoding;
use parquet::column::page::Page;
use std::ops::Range;
use wire::decompress;
use wire::thrift::{Protocol, Reader, Type};

/// Default size of a ranged read.
pub const READ_BYTES: u64 = 1 << 20;
/// Maximum size of a page header, which may contain the page's min and max values.
const HEADER_BYTES_MAX: usize = 64 << 20;
/// Maximum number of values and nulls in a data page. Tempo begins a new page after 256 kB, but never within a trace.
const PAGE_VALUES_MAX: u32 = 1 << 22;
/// Maximum memory of a decoded value with its levels.
pub const VALUE_BYTES: usize = 40;

const DICTIONARY_PAGE: i64 = 2;
const DATA_PAGE_V2: i64 = 3;

pub struct Pages<'a> {
    source: &'a dyn Source,
    options: &'a ReadOptions,
    codec: i64,
    buffer: Bytes,
    /// The part of the chunk that follows the buffer.
    unread: Range<u64>,
}

struct Header {
    common: Numbers,
    /// Fields that depend on the type of the page.
    specific: Numbers,
}

impl<'a> Pages<'a> {
    /// `buffer` holds the first bytes of `chunk`.
    pub fn new(source: &'a dyn Source, options: &'a ReadOptions, chunk: &Chunk, buffer: Bytes) -> Self {
        let unread = chunk.range.start + buffer.len() as u64..chunk.range.end;
        Self { source, options, codec: chunk.codec, buffer, unread }
    }

    /// Returns the next page, or `None` after the last. Fails if the decoded page could take more than
    /// `free_bytes`.
    pub fn next(&mut self, free_bytes: usize) -> Result<Option<Page>> {
        if self.buffer.is_empty() && self.unread.is_empty() {
            return Ok(None);
        }
        let Header { common, specific } = self.read_header()?;
        let size = common.required::<u32>(2, "size of a page")? as usize;
        let stored_size = common.required::<u32>(3, "stored size of a page")? as usize;
        let num_values: u32 = specific.required(1, "number of values of a page")?;
        let needed = size.max(stored_size) as u64 + u64::from(num_values) * VALUE_BYTES as u64;
        if needed > free_bytes as u64 {
            return Err(Error::limit(format!(
                "a page needs {needed} bytes of memory, but only {free_bytes} of {} are free",
                self.options.memory_bytes
            )));
        }
        let stored = self.take(stored_size)?;
        if let Some(checksum) = common.get(4).filter(|_| self.options.verifies_checksums)
            && checksum as u32 != crc_fast::checksum(CrcAlgorithm::Crc32IsoHdlc, &stored) as u32
        {
            return Err(Error::corrupt("a page has a wrong checksum"));
        }
        // Field 1 is the page type. The size of a dictionary must allow at least 4 bytes for each of its
        // values.
        match common.get(1) {
            Some(DICTIONARY_PAGE) if num_values as usize <= size / 4 => {
                let buf = self.decompress(stored, size)?;
                Ok(Some(Page::DictionaryPage {
                    buf,
                    num_values,
                    encoding: Encoding::PLAIN,
                    is_sorted: false,
                }))
            }
            Some(DATA_PAGE_V2) => self.data_page(&specific, stored, size, num_values).map(Some),
            _ => Err(Error::corrupt("a page is neither a valid dictionary nor a data page of version 2")),
        }
    }

    fn data_page(&self, header: &Numbers, mut stored: Bytes, size: usize, num_values: u32) -> Result<Page> {
        if num_values > PAGE_VALUES_MAX {
            return Err(Error::limit(format!(
                "a page has {num_values} values; the limit is {PAGE_VALUES_MAX}"
            )));
        }
        let def_levels_byte_len: u32 = header.required(5, "size of the definition levels")?;
        let rep_levels_byte_len: u32 = header.required(6, "size of the repetition levels")?;
        let level_bytes = def_levels_byte_len.saturating_add(rep_levels_byte_len) as usize;
        if level_bytes > stored.len().min(size) {
            return Err(Error::corrupt("the levels of a page are longer than the page"));
        }
        // In version 2, the levels come first and are never compressed. Field 7 says whether the values are.
        let levels = stored.split_to(level_bytes);
        let values =
            if header.get(7) == Some(0) { stored } else { self.decompress(stored, size - level_bytes)? };
        let encoding = match header.required::<i64>(4, "encoding of a page")? {
            0 => Encoding::PLAIN,
            5 => check_deltas(&values, num_values).map(|()| Encoding::DELTA_BINARY_PACKED)?,
            6 => check_deltas(&values, num_values).map(|()| Encoding::DELTA_LENGTH_BYTE_ARRAY)?,
            8 => Encoding::RLE_DICTIONARY,
            other => {
                return Err(Error::corrupt(format!(
                    "a page has the encoding {other}, which Tempo does not use"
                )));
            }
        };
        Ok(Page::DataPageV2 {
            buf: [levels, values].concat().into(),
            num_values,
            encoding,
            num_nulls: header.required(2, "number of nulls of a page")?,
            num_rows: header.required(3, "number of rows of a page")?,
            def_levels_byte_len,
            rep_levels_byte_len,
            is_compressed: false,
            statistics: None,
        })
    }

    fn decompress(&self, stored: Bytes, size: usize) -> Result<Bytes> {
        let decode = |encoding| decompress::decompress(encoding, &stored, size as u64).ok().map(Bytes::from);
        let bytes = match self.codec {
            _ if size == 0 => Some(Bytes::new()),
            0 => Some(stored.clone()),
            1 => decode(decompress::Encoding::Snappy),
            6 => decode(decompress::Encoding::Zstd),
            other => {
                return Err(Error::corrupt(format!("it has the codec {other}, which Tempo does not use")));
            }
        };
        bytes
            .filter(|bytes| bytes.len() == size)
            .ok_or_else(|| Error::corrupt("a page cannot be decompressed"))
    }

    /// Parses a page header. Its length is not stored, so parsing is retried with more input each time it fails.
    fn read_header(&mut self) -> Result<Header> {
        loop {
            let (mut reader, mut specific) =
                (Reader::new(&self.buffer, Protocol::Compact), Numbers::default());
            let common = read_struct(&mut reader, &mut |reader, field| {
                // Fields 5, 7 and 8 are the headers of a data page, a dictionary page and a data page of
                // version 2.
                let (5 | 7 | 8, Type::Struct) = field else { return Ok(false) };
                specific = read_struct(reader, &mut |_, _| Ok(false))?;
                Ok(true)
            });
            if let Ok(common) = common {
                let length = self.buffer.len() - reader.rest().len();
                self.buffer.advance(length);
                return Ok(Header { common, specific });
            }
            if self.unread.is_empty() || self.buffer.len() >= HEADER_BYTES_MAX {
                return Err(Error::corrupt("the header of a page is damaged"));
            }
            self.read_more(self.buffer.len() as u64 + 1)?;
        }
    }

    fn take(&mut self, length: usize) -> Result<Bytes> {
        let missing = length.saturating_sub(self.buffer.len()) as u64;
        if self.unread.start + missing > self.unread.end {
            return Err(Error::corrupt("a page is longer than its column"));
        }
        if missing > 0 {
            self.read_more(missing)?;
        }
        Ok(self.buffer.split_to(length))
    }

    fn read_more(&mut self, bytes: u64) -> Result<()> {
        let end = self.unread.end.min(self.unread.start + bytes.max(self.options.read_bytes));
        let more = read_range(self.source, self.unread.start..end)?;
        self.buffer = [&self.buffer[..], &more[..]].concat().into();
        self.unread.start = end;
        Ok(())
    }
}

/// Validates a delta encoding before the Parquet decoder sees it. That decoder allocates memory according to
/// the stored counts, and panics if the last miniblock is truncated.
fn check_deltas(values: &[u8], count_max: u32) -> Result<()> {
    skip_deltas(values, count_max.into())
        .map(drop)
        .ok_or_else(|| Error::corrupt("a page has a damaged delta encoding"))
}

/// Returns the bytes that follow delta-encoded integers; `None` if they are damaged or more than `count_max`.
///
/// The header has the values per block, the miniblocks per block, the total count and the first value. Each
/// block has its minimum delta, a bit width for each miniblock, and the miniblocks that are in use.
fn skip_deltas(mut input: &[u8], count_max: u64) -> Option<&[u8]> {
    let block_values = varint::take(&mut input).filter(|values| *values <= 1 << 16)?;
    let miniblocks = varint::take(&mut input).filter(|count| (1..=block_values).contains(count))?;
    let mut left = varint::take(&mut input).filter(|count| *count <= count_max)?.saturating_sub(1);
    let (_first_value, miniblock_values) = (varint::take(&mut input)?, block_values / miniblocks);
    while left > 0 {
        let _lowest_delta = varint::take(&mut input)?;
        let bit_widths = input.split_off(..miniblocks as usize)?;
        for width in bit_widths.iter().take(left.div_ceil(miniblock_values) as usize) {
            input = input.get(usize::from(*width) * miniblock_values as usize / 8..)?;
        }
        left = left.saturating_sub(block_values);
    }
    Some(input)
}

#[cfg(test)]
mod tests;
