//! Reads the pages of a Parquet column chunk, and checks what the decoders of the `parquet` crate take on trust.

use crate::tempo_files::chunk_reader::BufferedChunk;
use crate::tempo_files::footer::range_of;
use crate::tempo_files::{ReadOptions, Source, catch_damage};
use base::{Error, Result};
use bytes::Bytes;
use model::varint;
use parquet::basic::Encoding;
use parquet::column::page::{Page, PageReader as _};
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::reader::SerializedPageReader;
use std::sync::Arc;

/// Default size of a ranged read.
pub const READ_BYTES: u64 = 1 << 20;
/// Maximum number of values and nulls in a data page. Tempo begins a new page after 256 kB, but never within a trace.
const PAGE_VALUES_MAX: u32 = 1 << 22;
/// Maximum memory of a decoded value with its levels.
pub const VALUE_BYTES: usize = 40;
/// The shortest value of a dictionary is a 32-bit integer, or the length of an empty text.
const DICTIONARY_VALUE_BYTES_MIN: usize = 4;

pub struct Pages<'a> {
    reader: SerializedPageReader<BufferedChunk<'a>>,
    input: BufferedChunk<'a>,
    memory_bytes: usize,
}

impl<'a> Pages<'a> {
    /// `first_bytes` is the beginning of `chunk`.
    pub fn new(
        source: &'a dyn Source,
        options: &ReadOptions,
        chunk: &ColumnChunkMetaData,
        first_bytes: Bytes,
    ) -> Result<Self> {
        let input = BufferedChunk::new(source, range_of(chunk), first_bytes, options.read_bytes);
        // The reader uses the number of rows only with a page index.
        let reader = catch_damage(|| SerializedPageReader::new(Arc::new(input.clone()), chunk, 0, None))?;
        Ok(Self { reader, input, memory_bytes: options.memory_bytes })
    }

    /// Returns the next page, or `None` after the last. Fails if the decoded page could take more than
    /// `free_bytes`.
    pub fn next(&mut self, free_bytes: usize) -> Result<Option<Page>> {
        let next_page = catch_damage(|| self.reader.get_next_page());
        if let Some(error) = self.input.take_source_error() {
            return Err(error);
        }
        let Some(page) = next_page? else { return Ok(None) };
        let needed_bytes = page.buffer().len() as u64 + u64::from(page.num_values()) * VALUE_BYTES as u64;
        if needed_bytes > free_bytes as u64 {
            return Err(Error::limit(format!(
                "a page needs {needed_bytes} bytes of memory, but only {free_bytes} of {} are free",
                self.memory_bytes
            )));
        }
        check(&page)?;
        Ok(Some(page))
    }
}

/// Checks the header of a page against its content. The checksum does not cover the header.
fn check(page: &Page) -> Result<()> {
    match page {
        Page::DictionaryPage { buf, num_values, .. } => {
            if *num_values as usize > buf.len() / DICTIONARY_VALUE_BYTES_MIN {
                return Err(Error::corrupt("a dictionary has more values than its page can hold"));
            }
            Ok(())
        }
        Page::DataPageV2 { buf, num_values, encoding, def_levels_byte_len, rep_levels_byte_len, .. } => {
            let level_bytes = def_levels_byte_len.saturating_add(*rep_levels_byte_len) as usize;
            let Some(values) = buf.get(level_bytes..) else {
                return Err(Error::corrupt("the levels of a page are longer than the page"));
            };
            check_values(values, *encoding, *num_values)
        }
        Page::DataPage { .. } => Err(Error::corrupt("a data page has version 1, which Tempo does not use")),
    }
}

fn check_values(values: &[u8], encoding: Encoding, count: u32) -> Result<()> {
    if count > PAGE_VALUES_MAX {
        return Err(Error::limit(format!("a page has {count} values; the limit is {PAGE_VALUES_MAX}")));
    }
    match encoding {
        Encoding::PLAIN | Encoding::RLE_DICTIONARY => Ok(()),
        Encoding::DELTA_BINARY_PACKED | Encoding::DELTA_LENGTH_BYTE_ARRAY => check_deltas(values, count),
        other => Err(Error::corrupt(format!("a page has the encoding {other}, which Tempo does not use"))),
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
    let _first_value = varint::take(&mut input)?;
    let miniblock_values = block_values / miniblocks;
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
