//! Streams the series of a TSDB index.
//!
//! The end of the series is recorded at the end of the file, and gzip allows no seeking. The file is therefore read twice, which
//! spares memory or disk for its decompressed form. Postings are not used.

use crate::loki_files::binary::{CHECKSUM_BYTES, take_signed, take_size, take_u32, take_u64, verified};
use crate::loki_files::compression::GZIP_START;
use crate::loki_files::labels::{TENANT_LABEL, marks_internal_stream};
use crate::loki_files::name::ChunkRef;
use crate::loki_files::symbols::Symbols;
use base::{Error, Result};
use model::varint;
use std::io::{self, BufRead, BufReader, Read, Seek};

pub const INDEX_START: [u8; 4] = [0xba, 0xaa, 0xd7, 0x00];
pub const SERIES_ALIGNMENT: u64 = 16;
/// The table of contents has seven offsets and two times.
const CONTENTS_BYTES: usize = 9 * 8;
/// The largest index in which the format can address series.
const MAX_INDEX_BYTES: u64 = 64 << 30;
const MAX_SYMBOL_BYTES: u64 = 128 << 20;
/// This is room for about a million chunks of one stream in one day.
const MAX_SERIES_BYTES: u64 = 16 << 20;
const MAX_LABELS: usize = 10_000;
const BUFFER_BYTES: usize = 64 << 10;

/// A stream with its chunks.
#[derive(Clone, Copy, Debug)]
pub struct Series<'a> {
    /// The tenant, if the index holds several tenants. Otherwise the tenant is in the file name.
    pub tenant: Option<&'a str>,
    /// The stored labels, without that of the tenant.
    pub labels: &'a [(&'a str, &'a str)],
    pub chunks: &'a [IndexEntry],
}

impl Series<'_> {
    /// Tells whether Loki derives this stream from other streams.
    pub fn is_internal(&self) -> bool {
        self.labels.iter().any(|(name, _)| marks_internal_stream(name))
    }
}

/// A chunk as the index lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexEntry {
    pub chunk: ChunkRef,
    /// The uncompressed size in KiB. It is rounded, so small chunks have 0.
    pub kilobytes: u32,
    pub lines: u32,
}

/// Passes each series of an index, which may be compressed with gzip, to `each`. Only the symbols and one series are in memory.
///
/// # Errors
/// Fails at the first damage, exceeded limit or error of `each`. The series before it are valid.
pub fn read_index(mut file: impl Read + Seek, each: &mut dyn FnMut(Series<'_>) -> Result<()>) -> Result<()> {
    file.rewind().map_err(unreadable)?;
    let offsets = Input::open(&mut file)?.read_offsets()?;
    file.rewind().map_err(unreadable)?;
    read_series(Input::open(&mut file)?, offsets, each)
}

fn read_series(
    mut input: Input<'_>,
    [symbols_start, series_start, series_end]: [u64; 3],
    each: &mut dyn FnMut(Series<'_>) -> Result<()>,
) -> Result<()> {
    let [start @ .., version] = input.read_array::<5>()?;
    if start != INDEX_START {
        return Err(Error::corrupt("the file is not a TSDB index"));
    }
    if !(2..=4).contains(&version) {
        return Err(Error::corrupt(format!("the index has format {version}, and only 2 to 4 are supported")));
    }
    input.skip_to(symbols_start)?;
    let length = u32::from_be_bytes(input.read_array()?);
    let mut bytes = Vec::new();
    input.read_section("symbol table", length.into(), MAX_SYMBOL_BYTES, &mut bytes)?;
    let count = take_u32(&mut &bytes[..]).unwrap_or(0);
    let symbols = Symbols::decode(bytes, 4, count as usize)?;

    input.skip_to(series_start)?;
    let mut bytes = Vec::new();
    let mut labels = Vec::new();
    let mut chunks = Vec::new();
    loop {
        let start = input.position.next_multiple_of(SERIES_ALIGNMENT);
        if start >= series_end {
            return Ok(());
        }
        input.skip_to(start)?;
        let length = input.read_varint()?;
        input.read_section("series", length, MAX_SERIES_BYTES, &mut bytes)?;
        let rest = &mut &bytes[..];
        let malformed = || Error::corrupt(format!("the series at byte {start} is malformed"));
        let (fingerprint, count) = take_u64(rest).zip(take_size(rest)).ok_or_else(malformed)?;
        if count > MAX_LABELS {
            return Err(Error::limit(format!("a series has {count} labels, and the limit is {MAX_LABELS}")));
        }
        labels.clear();
        let mut tenant = None;
        for _ in 0..count {
            let mut next = || symbols.get(take_size(rest)?);
            match next().zip(next()).ok_or_else(malformed)? {
                (TENANT_LABEL, value) => tenant = Some(value),
                pair => labels.push(pair),
            }
        }
        decode_chunks(rest, version, fingerprint, &mut chunks).ok_or_else(malformed)?;
        each(Series { tenant, labels: &labels, chunks: &chunks })?;
    }
}

/// Replaces `out` with the chunks of one series. The times are delta-encoded: the start of a chunk is
/// relative to the end of the previous chunk, and its end is relative to its start.
fn decode_chunks(input: &mut &[u8], version: u8, fingerprint: u64, out: &mut Vec<IndexEntry>) -> Option<()> {
    out.clear();
    let count = take_size(input)?;
    if count == 0 {
        return Some(());
    }
    if version >= 3 {
        let page_summary_bytes = take_u32(input)? as usize;
        *input = input.get(page_summary_bytes..)?;
    }
    let mut through_ms = 0i64;
    for _ in 0..count {
        let from_ms = through_ms.checked_add(take_signed(input)?)?;
        through_ms = from_ms.checked_add_unsigned(varint::take(input)?)?;
        let kilobytes = varint::take(input)?.try_into().ok()?;
        let lines = varint::take(input)?.try_into().ok()?;
        let chunk = ChunkRef { fingerprint, from_ms, through_ms, checksum: take_u32(input)? };
        if version >= 4 {
            let _ingestion_day = varint::take(input)?;
        }
        out.push(IndexEntry { chunk, kilobytes, lines });
    }
    input.is_empty().then_some(())
}

/// The decompressed index, which is read forwards only.
struct Input<'a> {
    reader: Box<dyn BufRead + 'a>,
    position: u64,
}

impl<'a> Input<'a> {
    fn open(file: &'a mut dyn Read) -> Result<Self> {
        let mut reader: Box<dyn BufRead + 'a> = Box::new(BufReader::with_capacity(BUFFER_BYTES, file));
        if reader.fill_buf().map_err(unreadable)?.first() == GZIP_START.first() {
            reader = Box::new(BufReader::with_capacity(
                BUFFER_BYTES,
                flate2::bufread::MultiGzDecoder::new(reader),
            ));
        }
        Ok(Self { reader, position: 0 })
    }

    /// Returns the offsets of the symbols, the series and the section after the series.
    fn read_offsets(mut self) -> Result<[u64; 3]> {
        const TAIL_BYTES: usize = CONTENTS_BYTES + CHECKSUM_BYTES;
        let mut tail = Vec::new();
        while let bytes @ [_, ..] = self.reader.fill_buf().map_err(unreadable)? {
            let length = bytes.len();
            tail.extend_from_slice(&bytes[length.saturating_sub(TAIL_BYTES)..]);
            tail.drain(..tail.len().saturating_sub(TAIL_BYTES));
            self.reader.consume(length);
            self.position += length as u64;
            if self.position > MAX_INDEX_BYTES {
                return Err(Error::limit(format!("the index exceeds the limit of {MAX_INDEX_BYTES} bytes")));
            }
        }
        verified(&tail, 0, CONTENTS_BYTES)
            .and_then(|mut rest| Some([take_u64(&mut rest)?, take_u64(&mut rest)?, take_u64(&mut rest)?]))
            .filter(|offsets| offsets.is_sorted() && offsets[2] <= self.position)
            .ok_or_else(|| Error::corrupt("the index is truncated, or its table of contents is damaged"))
    }

    fn skip_to(&mut self, position: u64) -> Result<()> {
        let gap = position
            .checked_sub(self.position)
            .ok_or_else(|| Error::corrupt("the sections of the index overlap"))?;
        self.position +=
            io::copy(&mut self.reader.by_ref().take(gap), &mut io::sink()).map_err(unreadable)?;
        Ok(())
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let mut bytes = [0; N];
        self.reader.read_exact(&mut bytes).map_err(unreadable)?;
        self.position += N as u64;
        Ok(bytes)
    }

    fn read_varint(&mut self) -> Result<u64> {
        let mut bytes = [0; 10];
        for byte in &mut bytes {
            [*byte] = self.read_array()?;
            if *byte < 0x80 {
                break;
            }
        }
        varint::take(&mut &bytes[..]).ok_or_else(|| Error::corrupt("the length of a series is malformed"))
    }

    /// Replaces `out` with the next `length` bytes, and verifies the checksum that follows them.
    fn read_section(&mut self, name: &str, length: u64, max_bytes: u64, out: &mut Vec<u8>) -> Result<()> {
        let start = self.position;
        if length > max_bytes {
            return Err(Error::limit(format!(
                "the {name} at byte {start} has {length} bytes, and the limit is {max_bytes}"
            )));
        }
        let total = length + CHECKSUM_BYTES as u64;
        out.clear();
        out.reserve_exact(total as usize);
        self.position += self.reader.by_ref().take(total).read_to_end(out).map_err(unreadable)? as u64;
        verified(out, 0, length as usize)
            .ok_or_else(|| Error::corrupt(format!("the {name} at byte {start} has a wrong checksum")))?;
        out.truncate(length as usize);
        Ok(())
    }
}

fn unreadable(error: io::Error) -> Error {
    Error::corrupt("the index cannot be read").with_source(error)
}

#[cfg(test)]
mod tests;
