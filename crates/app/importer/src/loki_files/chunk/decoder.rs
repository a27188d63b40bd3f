//! Decodes the lines of a chunk, one block at a time.

use super::{Block, Chunk};
use crate::loki_files::binary::{take_signed, take_size};
use crate::loki_files::compression::Decompressor;
use crate::loki_files::symbols::Symbols;
use base::{Error, Result};
use model::varint;
use std::fmt;

/// The largest decompressed block or symbol table. Loki cuts blocks at 256 KiB.
const MAX_BLOCK_BYTES: usize = 64 << 20;
/// Maximum total decompressed size of the blocks of a chunk.
const MAX_TEXT_BYTES: u64 = 4 << 30;
/// The limits on the structured metadata of one line. Loki's defaults are 128 pairs and 64 kB.
const MAX_METADATA_PAIRS: usize = 10_000;
const MAX_METADATA_BYTES: usize = 16 << 20;
/// The capacity that the block buffer keeps between chunks.
const IDLE_BUFFER_BYTES: usize = 4 << 20;
/// The replacement for a metadata name without any letter or digit.
const FALLBACK_NAME: &str = "key_";

/// A log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    pub time_ns: i64,
    pub line: &'a [u8],
    /// The structured metadata. The decoder gives normalized, sorted and unique names, and no empty values.
    pub metadata: &'a [(&'a str, &'a str)],
}

/// The data that was lost from a chunk that could still be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub lost_lines: u64,
    /// The first defect that was found.
    pub reason: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (lines lost: {})", self.reason, self.lost_lines)
    }
}

/// The buffers for decoding chunks. Each thread should keep one.
#[derive(Default)]
pub struct Decoder {
    decompressor: Decompressor,
    block: Vec<u8>,
}

impl Decoder {
    /// Passes the lines of all sound blocks to `each`. They are sorted within a block, but blocks may overlap in time.
    ///
    /// # Errors
    /// Returns only the errors of `each`.
    pub fn read(
        &mut self,
        chunk: &Chunk<'_>,
        each: &mut dyn FnMut(Entry<'_>) -> Result<()>,
    ) -> Result<Option<Damage>> {
        let mut table = match self.load_symbols(chunk) {
            Ok(table) => table,
            Err(error) => {
                return Ok(Some(Damage {
                    lost_lines: chunk.lines(),
                    reason: format!("structured metadata: {error}"),
                }));
            }
        };
        let mut lost_lines = 0;
        let mut reason = None;
        let mut text_bytes = 0;
        for (number, block) in (1..).zip(&chunk.blocks) {
            if let Err(error) = self.load_block(chunk, block, &mut table, &mut text_bytes) {
                lost_lines += u64::from(block.lines);
                reason.get_or_insert_with(|| format!("block {number} of {}: {error}", chunk.blocks.len()));
                continue;
            }
            let mut rest = &self.block[..];
            let mut metadata = Vec::new();
            while let Some(record) = Record::take(&mut rest, chunk.symbols.is_some()) {
                table.resolve(&record, &mut metadata);
                each(Entry { time_ns: record.time_ns, line: record.line, metadata: &metadata })?;
            }
        }
        self.block.clear();
        self.block.shrink_to(IDLE_BUFFER_BYTES);
        if !chunk.is_intact {
            reason.get_or_insert_with(|| "the checksum differs from the one in the name".to_owned());
        }
        Ok(reason.map(|reason| Damage { lost_lines, reason }))
    }

    fn load_symbols(&mut self, chunk: &Chunk<'_>) -> Result<MetadataTable> {
        let mut section = chunk.symbols.unwrap_or_default();
        let count = take_size(&mut section).unwrap_or(0);
        let mut bytes = Vec::new();
        if count > 0 {
            self.decompressor.decompress(chunk.encoding, section, MAX_BLOCK_BYTES, &mut bytes)?;
        }
        Ok(MetadataTable { symbols: Symbols::decode(bytes, 0, count)?, names: vec![0; count] })
    }

    /// Decompresses and validates a block, so that either all or none of its lines are passed on.
    fn load_block(
        &mut self,
        chunk: &Chunk<'_>,
        block: &Block<'_>,
        table: &mut MetadataTable,
        text_bytes: &mut u64,
    ) -> Result<()> {
        if *text_bytes > MAX_TEXT_BYTES {
            return Err(Error::limit(format!(
                "the decompressed chunk exceeds the limit of {MAX_TEXT_BYTES} bytes"
            )));
        }
        let bytes = block.bytes.ok_or_else(|| Error::corrupt("the checksum is wrong"))?;
        let result = self.decompressor.decompress(chunk.encoding, bytes, MAX_BLOCK_BYTES, &mut self.block);
        *text_bytes += self.block.len() as u64;
        result?;
        let mut rest = &self.block[..];
        let mut lines = 0;
        while !rest.is_empty() {
            let record = Record::take(&mut rest, chunk.symbols.is_some());
            table.prepare(&record.ok_or_else(|| Error::corrupt("a line is truncated"))?)?;
            lines += 1;
        }
        // Only the checksum in the object name covers the version and the encoding. If it does not match, the line count has to confirm
        // them.
        if !chunk.is_intact && lines != block.lines {
            return Err(Error::corrupt(format!("it has {lines} lines instead of {}", block.lines)));
        }
        Ok(())
    }
}

/// A line whose metadata are still positions in the symbol table.
struct Record<'a> {
    time_ns: i64,
    line: &'a [u8],
    pair_count: usize,
    positions: &'a [u8],
}

impl<'a> Record<'a> {
    fn take(input: &mut &'a [u8], has_metadata: bool) -> Option<Self> {
        let time_ns = take_signed(input)?;
        let line = varint::take_bytes(input)?;
        if !has_metadata {
            return Some(Self { time_ns, line, pair_count: 0, positions: &[] });
        }
        // The length of the metadata section is ignored. Loki never reads it either, so a wrong length would
        // have gone unnoticed.
        let _length = varint::take(input)?;
        let pair_count = take_size(input)?;
        let start = *input;
        for _ in 0..pair_count.checked_mul(2)? {
            take_size(input)?;
        }
        Some(Self { time_ns, line, pair_count, positions: &start[..start.len() - input.len()] })
    }

    /// Returns the symbol positions of each name and value. Pairs beyond the symbol table are skipped: Loki's
    /// compactor writes them when it deletes lines, and Loki still returns their lines.
    fn pairs(&self, symbol_count: usize) -> impl Iterator<Item = (usize, usize)> {
        let mut rest = self.positions;
        std::iter::from_fn(move || Some((take_size(&mut rest)?, take_size(&mut rest)?)))
            .filter(move |(name, value)| *name.max(value) < symbol_count)
    }
}

struct MetadataTable {
    /// The stored symbols, followed by the normalized names.
    symbols: Symbols,
    /// The position of each stored symbol's normalized form, or 0 until it is used as a name.
    names: Vec<u32>,
}

impl MetadataTable {
    /// Checks the limits, and normalizes the names that are new.
    fn prepare(&mut self, record: &Record<'_>) -> Result<()> {
        let mut bytes = 0u64;
        for (name, value) in record.pairs(self.names.len()) {
            bytes += (self.text(name).len() + self.text(value).len()) as u64;
            if self.names[name] == 0 {
                let normal = wire::label_name::normalize(self.text(name).as_bytes());
                let normal = normal.as_deref().unwrap_or(FALLBACK_NAME).to_owned();
                self.names[name] = self.symbols.push(&normal) as u32;
            }
        }
        if record.pair_count > MAX_METADATA_PAIRS || bytes > MAX_METADATA_BYTES as u64 {
            return Err(Error::limit(format!(
                "a line has {} pairs and {bytes} bytes of metadata, and the limits are {MAX_METADATA_PAIRS} and {MAX_METADATA_BYTES}",
                record.pair_count
            )));
        }
        Ok(())
    }

    /// Replaces `out` with the metadata of a record that `prepare` has accepted. A repeated name keeps its last value.
    fn resolve<'a>(&'a self, record: &Record<'_>, out: &mut Vec<(&'a str, &'a str)>) {
        out.clear();
        let pairs = record
            .pairs(self.names.len())
            .map(|(name, value)| (self.text(self.names[name] as usize), self.text(value)));
        out.extend(pairs.filter(|(_, value)| !value.is_empty()));
        if !out.is_sorted_by(|left, right| left.0 < right.0) {
            // The sort is stable and `dedup_by_key` keeps the first entry, so reversing makes the last value
            // win.
            out.reverse();
            out.sort_by_key(|(name, _)| *name);
            out.dedup_by_key(|(name, _)| *name);
        }
    }

    fn text(&self, position: usize) -> &str {
        self.symbols.get(position).unwrap_or_default()
    }
}
