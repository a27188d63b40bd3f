//! Parses the structure of a chunk: its header, its symbols and its table of blocks.
//!
//! An object is a Snappy-compressed JSON header and the data, each preceded by its length. The data holds, in
//! order: `DATA_START`, the version, the encoding (from version 2), the symbols (version 4), the blocks of
//! lines, the table of blocks, and a trailer that locates the table and the symbols. The symbols, each block
//! and the table are followed by their own checksums.

pub mod decoder;

use crate::loki_files::binary::{
    self, CHECKSUM_BYTES, take_array, take_signed, take_size, take_u32, take_u64, verified,
};
use crate::loki_files::compression::{Decompressor, Encoding};
use base::{Error, Result};
use model::{Labels, varint};
use std::collections::BTreeMap;

/// The largest stored chunk. Loki aims at 1.5 MB.
pub const MAX_CHUNK_BYTES: usize = 64 << 20;
const MAX_HEADER_BYTES: usize = 1 << 20;
const MAX_BLOCKS: usize = 100_000;
pub const DATA_START: [u8; 4] = [0x01, 0x2e, 0xe5, 0x6a];

/// A chunk whose blocks are located but not yet decompressed.
#[derive(Debug)]
pub struct Chunk<'a> {
    pub tenant: String,
    /// The labels as they are stored, with Loki's internal ones.
    pub labels: Labels,
    encoding: Encoding,
    /// The symbol table of the structured metadata, from version 4.
    symbols: Option<&'a [u8]>,
    blocks: Vec<Block<'a>>,
    /// Whether the object matches the checksum in its name.
    is_intact: bool,
}

#[derive(Debug)]
struct Block<'a> {
    lines: u32,
    /// The compressed lines, or `None` if their checksum is wrong.
    bytes: Option<&'a [u8]>,
}

#[derive(serde::Deserialize)]
struct Header {
    #[serde(rename = "userID")]
    tenant: String,
    metric: BTreeMap<String, String>,
}

impl<'a> Chunk<'a> {
    /// Opens an object, given the checksum in its name. A wrong checksum is no error yet, because each part has its own.
    ///
    /// # Errors
    /// Fails if no line of the chunk can be read.
    pub fn open(object: &'a [u8], checksum: u32) -> Result<Self> {
        let size = object.len();
        if size > MAX_CHUNK_BYTES {
            return Err(Error::limit(format!(
                "the chunk has {size} bytes, and the limit is {MAX_CHUNK_BYTES}"
            )));
        }
        let (header, data) = split(object).ok_or_else(|| {
            Error::corrupt(format!("the object of {size} bytes is truncated or is not a chunk"))
        })?;
        let header = decode_header(header)
            .map_err(|error| Error::new(error.kind(), "the header is unreadable").with_source(error))?;
        let (version, encoding, mut first_block) = decode_format(data)?;
        let mut symbols = None;
        if version >= 4 {
            // Lines without their metadata could escape a delete request, so none are read.
            let (section, end) =
                section(data, 2).ok_or_else(|| Error::corrupt("the structured metadata are damaged"))?;
            (symbols, first_block) = (Some(section), end);
        }
        let damaged = || Error::corrupt("the table of blocks is damaged");
        let mut table = block_table(data, version).ok_or_else(damaged)?;
        let count = take_size(&mut table).ok_or_else(damaged)?;
        if count > MAX_BLOCKS {
            return Err(Error::limit(format!("the chunk has {count} blocks, and the limit is {MAX_BLOCKS}")));
        }
        Ok(Self {
            labels: Labels::from_pairs(header.metric.iter().map(|(name, value)| (&**name, &**value))),
            tenant: header.tenant,
            encoding,
            symbols,
            blocks: locate_blocks(data, version, table, count, first_block).ok_or_else(damaged)?,
            is_intact: binary::checksum(object) == checksum,
        })
    }

    /// Returns the number of lines, including those in damaged blocks.
    pub fn lines(&self) -> u64 {
        self.blocks.iter().map(|block| u64::from(block.lines)).sum()
    }
}

/// Splits an object into header and data. Writers differ in whether the header's length counts its own four bytes.
fn split(mut object: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = take_u32(&mut object)? as usize;
    [length.saturating_sub(4), length].into_iter().find_map(|length| {
        let (header, mut data) = object.split_at_checked(length)?;
        (take_u32(&mut data)? as usize == data.len()).then_some((header, data))
    })
}

fn decode_header(compressed: &[u8]) -> Result<Header> {
    let mut json = Vec::new();
    Decompressor::default().decompress(Encoding::Snappy, compressed, MAX_HEADER_BYTES, &mut json)?;
    serde_json::from_str(&String::from_utf8_lossy(&json)).map_err(|error| Error::corrupt(error.to_string()))
}

/// Returns the version, the encoding and the offset after them.
fn decode_format(data: &[u8]) -> Result<(u8, Encoding, usize)> {
    match data.strip_prefix(&DATA_START).and_then(|mut rest| take_array(&mut rest)) {
        Some([1, _]) => Ok((1, Encoding::Gzip, DATA_START.len() + 1)),
        Some([version @ 2..=4, code]) => match Encoding::from_code(code) {
            Some(encoding) => Ok((version, encoding, DATA_START.len() + 2)),
            None => Err(Error::corrupt(format!("the chunk has the unknown encoding {code}"))),
        },
        Some([version, _]) => {
            Err(Error::corrupt(format!("the chunk has version {version}, and only 1 to 4 are supported")))
        }
        None => Err(Error::corrupt("the chunk does not hold log lines")),
    }
}

/// Returns a section of a version 4 chunk and the offset after it. The data ends with the length and offset of each section, and `number`
/// counts these pairs from the end.
fn section(data: &[u8], number: usize) -> Option<(&[u8], usize)> {
    let mut pair = data.get(data.len().checked_sub(16 * number)?..)?;
    let mut next = || usize::try_from(take_u64(&mut pair)?).ok();
    let length = next()?;
    let offset = next()?;
    Some((verified(data, offset, length)?, offset + length + CHECKSUM_BYTES))
}

fn block_table(data: &[u8], version: u8) -> Option<&[u8]> {
    if version >= 4 {
        return Some(section(data, 1)?.0);
    }
    let (data, offset) = data.split_last_chunk()?;
    let offset = usize::try_from(u64::from_be_bytes(*offset)).ok()?;
    verified(data, offset, data.len().checked_sub(offset)?.checked_sub(CHECKSUM_BYTES)?)
}

/// Reads `count` entries from the table of blocks, and finds each block in `data`. `next_offset` is the start
/// of the first block.
fn locate_blocks<'a>(
    data: &'a [u8],
    version: u8,
    mut table: &[u8],
    count: usize,
    mut next_offset: usize,
) -> Option<Vec<Block<'a>>> {
    let table = &mut table;
    let locate = |_| {
        let lines = varint::take(table)?.try_into().ok()?;
        let _first_ns = take_signed(table)?;
        let _last_ns = take_signed(table)?;
        let stated_offset = take_size(table)?;
        if version >= 3 {
            let _uncompressed_bytes = varint::take(table)?;
        }
        let length = take_size(table)?;
        // Blocks are contiguous, and Loki has written wrong offsets, so the stated offset is only a fallback.
        let bytes = verified(data, next_offset, length).or_else(|| verified(data, stated_offset, length));
        next_offset = next_offset.checked_add(length).filter(|end| *end <= data.len())? + CHECKSUM_BYTES;
        Some(Block { lines, bytes })
    };
    let blocks = (0..count).map(locate).collect::<Option<_>>()?;
    // Bytes are left over if a corrupted version number made the entries look shorter.
    table.is_empty().then_some(blocks)
}

#[cfg(test)]
mod tests;
