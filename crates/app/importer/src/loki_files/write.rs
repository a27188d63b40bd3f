//! Writes chunks and indexes for tests, benchmarks and fuzz targets. They hold only the parts that this crate reads.

use crate::loki_files::binary::checksum;
use crate::loki_files::chunk::DATA_START;
use crate::loki_files::chunk::decoder::Entry;
use crate::loki_files::compression::Encoding;
use crate::loki_files::index::{INDEX_START, IndexEntry, SERIES_ALIGNMENT, Series};
use crate::loki_files::labels::TENANT_LABEL;
use crate::loki_files::name::ChunkRef;
use base::{Error, Result};
use model::Labels;
use model::varint::{put, put_bytes, zigzag};
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hasher as _};
use std::io::{self, Read, Write as _};

/// The format of a chunk.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// The version, from 1 to 4. Version 1 always uses gzip, and only version 4 keeps metadata.
    pub version: u8,
    pub encoding: Encoding,
    /// The uncompressed size at which a block ends.
    pub block_bytes: usize,
}

impl Default for Format {
    fn default() -> Self {
        Self { version: 4, encoding: Encoding::Gzip, block_bytes: 256 << 10 }
    }
}

/// Encodes a chunk, and returns it with its index entry.
pub fn chunk(
    tenant: &str,
    labels: &Labels,
    entries: &[Entry<'_>],
    format: Format,
) -> Result<(IndexEntry, Vec<u8>)> {
    let object = envelope(tenant, labels, &chunk_data(entries, format, 0)?)?;
    let mut hasher = DefaultHasher::new();
    hasher.write(labels.bytes());
    let (first_ns, last_ns) = time_bounds(entries);
    let chunk = ChunkRef {
        fingerprint: hasher.finish(),
        from_ms: first_ns / 1_000_000,
        through_ms: last_ns.saturating_add(999_999) / 1_000_000,
        checksum: checksum(&object),
    };
    let bytes: usize = entries.iter().map(|entry| entry.line.len()).sum();
    Ok((IndexEntry { chunk, kilobytes: ((bytes + 512) / 1024) as u32, lines: entries.len() as u32 }, object))
}

/// Puts the header of a chunk before its data.
pub fn envelope(tenant: &str, labels: &Labels, data: &[u8]) -> Result<Vec<u8>> {
    let metric: BTreeMap<_, _> = labels.iter().chain([("__name__", "logs")]).collect();
    let json = serde_json::json!({ "userID": tenant, "metric": metric }).to_string();
    let header = compress(Encoding::Snappy, json.as_bytes())?;
    let lengths = [header.len() + 4, data.len()].map(|length| (length as u32).to_be_bytes());
    Ok([&lengths[0][..], &header, &lengths[1], data].concat())
}

/// Appends `section` and its checksum. Returns the section's length and offset as two big-endian `u64`, for
/// the trailer of a chunk.
pub fn put_section(out: &mut Vec<u8>, section: &[u8]) -> Vec<u8> {
    let place = [section.len(), out.len()].map(|number| (number as u64).to_be_bytes()).concat();
    out.extend_from_slice(section);
    out.extend(checksum(section).to_be_bytes());
    place
}

/// Encodes the data of a chunk. The stated offsets of the blocks are too large by `offset_error`.
pub(crate) fn chunk_data(entries: &[Entry<'_>], format: Format, offset_error: u64) -> Result<Vec<u8>> {
    let Format { version, block_bytes, .. } = format;
    let encoding = if version == 1 { Encoding::Gzip } else { format.encoding };
    let mut symbols = SymbolWriter::default();
    let mut blocks = Vec::new();
    let mut block = Vec::new();
    let mut first = 0;
    for (end, entry) in (1..).zip(entries) {
        put(&mut block, zigzag(entry.time_ns));
        put_bytes(&mut block, entry.line);
        if version >= 4 {
            put_bytes(&mut block, &symbols.encode(entry.metadata));
        }
        if block.len() >= block_bytes || end == entries.len() {
            blocks.push((&entries[first..end], block.len(), compress(encoding, &block)?));
            block.clear();
            first = end;
        }
    }
    let mut data = [&DATA_START[..], &[version]].concat();
    data.extend((version > 1).then_some(encoding as u8));
    let mut trailer = Vec::new();
    let mut table = Vec::new();
    if version >= 4 {
        let mut section = Vec::new();
        put(&mut section, symbols.positions.len() as u64);
        section.extend(compress(encoding, &symbols.bytes)?);
        trailer = put_section(&mut data, &section);
    }
    put(&mut table, blocks.len() as u64);
    for (entries, uncompressed_bytes, block) in blocks {
        let (first_ns, last_ns) = time_bounds(entries);
        for number in
            [entries.len() as u64, zigzag(first_ns), zigzag(last_ns), data.len() as u64 + offset_error]
        {
            put(&mut table, number);
        }
        if version >= 3 {
            put(&mut table, uncompressed_bytes as u64);
        }
        put(&mut table, block.len() as u64);
        put_section(&mut data, &block);
    }
    let place = put_section(&mut data, &table);
    data.extend(trailer);
    // Before version 4, the trailer has only the offset of the table, without its length.
    data.extend(if version >= 4 { &place[..] } else { &place[8..] });
    Ok(data)
}

/// Encodes an index of format 2, 3 or 4, compressed with gzip.
pub fn index(version: u8, series: &[Series<'_>]) -> Result<Vec<u8>> {
    let mut symbols = SymbolWriter::default();
    let mut records = Vec::new();
    for series in series {
        let mut record =
            series.chunks.first().map_or(0, |entry| entry.chunk.fingerprint).to_be_bytes().to_vec();
        let tenant = series.tenant.map(|tenant| (TENANT_LABEL, tenant));
        record.extend(symbols.encode(&[tenant.as_slice(), series.labels].concat()));
        put(&mut record, series.chunks.len() as u64);
        if version >= 3 {
            // The list of page summaries takes one byte and is empty.
            record.extend([0, 0, 0, 1, 0]);
        }
        let mut previous_ms = 0;
        for IndexEntry { chunk, kilobytes, lines } in series.chunks {
            put(&mut record, zigzag(chunk.from_ms - previous_ms));
            put(&mut record, chunk.through_ms.abs_diff(chunk.from_ms));
            put(&mut record, u64::from(*kilobytes));
            put(&mut record, u64::from(*lines));
            record.extend(chunk.checksum.to_be_bytes());
            record.extend((version >= 4).then_some(0));
            previous_ms = chunk.through_ms;
        }
        records.push(record);
    }
    let table = [&(symbols.positions.len() as u32).to_be_bytes()[..], &symbols.bytes].concat();
    compress(Encoding::Gzip, &index_file(version, &table, &records))
}

/// Assembles an uncompressed index from its encoded symbol table and series.
pub fn index_file(version: u8, symbols: &[u8], series: &[Vec<u8>]) -> Vec<u8> {
    let mut file = [&INDEX_START[..], &[version]].concat();
    // The table of contents has nine fields. The reader needs only the offsets of the symbols, the series and
    // the end of the series.
    let mut offsets = [0; 9];
    offsets[0] = file.len();
    file.extend((symbols.len() as u32).to_be_bytes());
    put_section(&mut file, symbols);
    offsets[1] = file.len();
    for record in series {
        file.resize(file.len().next_multiple_of(SERIES_ALIGNMENT as usize), 0);
        put(&mut file, record.len() as u64);
        put_section(&mut file, record);
    }
    offsets[2] = file.len();
    put_section(&mut file, &offsets.map(|offset| (offset as u64).to_be_bytes()).concat());
    file
}

fn time_bounds(entries: &[Entry<'_>]) -> (i64, i64) {
    let times = entries.iter().map(|entry| entry.time_ns);
    (times.clone().min().unwrap_or(0), times.max().unwrap_or(0))
}

#[derive(Default)]
struct SymbolWriter<'a> {
    positions: HashMap<&'a str, u64>,
    bytes: Vec<u8>,
}

impl<'a> SymbolWriter<'a> {
    /// Encodes the number of pairs and the positions of their strings.
    fn encode(&mut self, pairs: &[(&'a str, &'a str)]) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, pairs.len() as u64);
        for symbol in pairs.iter().flat_map(|(name, value)| [*name, *value]) {
            let next = self.positions.len() as u64;
            let position = *self.positions.entry(symbol).or_insert(next);
            if position == next {
                put_bytes(&mut self.bytes, symbol.as_bytes());
            }
            put(&mut out, position);
        }
        out
    }
}

pub(crate) fn compress(encoding: Encoding, bytes: &[u8]) -> Result<Vec<u8>> {
    let read = |reader: &mut dyn Read| {
        let mut out = Vec::new();
        reader.read_to_end(&mut out).map(|_| out)
    };
    let level = flate2::Compression::default();
    let result = match encoding {
        Encoding::None => Ok(bytes.to_vec()),
        Encoding::Gzip => read(&mut flate2::bufread::GzEncoder::new(bytes, level)),
        Encoding::Flate => read(&mut flate2::bufread::DeflateEncoder::new(bytes, level)),
        Encoding::Snappy => read(&mut snap::read::FrameEncoder::new(bytes)),
        Encoding::Zstd => zstd::bulk::compress(bytes, 0),
        Encoding::Lz4 => {
            let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
            encoder.write_all(bytes).and_then(|()| encoder.finish().map_err(io::Error::other))
        }
    };
    result.map_err(|error| Error::bug("compression failed").with_source(error))
}
