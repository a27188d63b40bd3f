//! Reads the index of a Prometheus block. Only its symbols and series are needed, because the series are
//! stored in the order of their chunks.
//!
//! The table of contents at the end of the file has the offsets of six sections, of which the first two are
//! the symbols and the series. A series entry is a varint length, the labels as pairs of symbol numbers, the
//! chunk references, and a checksum.

use crate::metric_files::bytes::Reader;
use base::{Error, Result};
use model::LabelsBuilder;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use wire::prometheus::chunk::checksum;

/// The magic number at the start of an index.
const FIRST_BYTES: u32 = 0xbaaa_d700;

/// Length of the table of contents at the end of the file.
const CONTENTS_BYTES: u64 = 52;

/// Series begin at offsets that are multiples of this value. A series id is its offset divided by this value.
const ALIGNMENT: u64 = 16;

/// Largest entry of a series.
const ENTRY_BYTES_MAX: u64 = 64 << 20;

/// Index of a block.
pub struct Index {
    file: File,
    symbols: Symbols,
    /// Range of the series in the file.
    start: u64,
    end: u64,
}

/// The symbol table: the strings that labels refer to.
struct Symbols {
    bytes: Vec<u8>,
    /// The offset of each length-prefixed string.
    positions: Vec<u32>,
}

/// A series with references to its chunks.
pub struct IndexedSeries {
    /// The series id that tombstones refer to.
    pub id: u64,
    pub labels: LabelsBuilder,
    pub chunks: Vec<u64>,
    /// Position of the next series.
    pub next: u64,
}

/// Reads the series one after the other.
pub struct SeriesCursor<'a> {
    index: &'a Index,
    reader: BufReader<&'a File>,
    position: u64,
    entry: Vec<u8>,
}

impl Index {
    /// Opens the file at `path`.
    pub fn open(path: &Path) -> Result<Self> {
        let name = path.display();
        let unreadable = |error| crate::metric_files::file::unreadable(path, error);
        let damaged = || Error::corrupt(format!("{name} is damaged"));
        let file = File::open(path).map_err(unreadable)?;
        let length = file.metadata().map_err(unreadable)?.len();
        let contents = length.checked_sub(CONTENTS_BYTES).filter(|at| *at >= 5).ok_or_else(damaged)?;
        let mut head = [0; 5];
        file.read_exact_at(&mut head, 0).map_err(unreadable)?;
        let mut head = Reader::new(&head);
        let magic = head.u32()?;
        let version = head.byte()?;
        if magic != FIRST_BYTES {
            return Err(damaged());
        }
        if !(2..=3).contains(&version) {
            return Err(Error::invalid(format!(
                "{name} has version {version}; versions 2 and 3 can be read"
            )));
        }
        let mut table = [0; CONTENTS_BYTES as usize];
        file.read_exact_at(&mut table, contents).map_err(unreadable)?;
        let (table, sum) = table.split_last_chunk::<4>().ok_or_else(damaged)?;
        if checksum(table) != u32::from_be_bytes(*sum) {
            return Err(damaged());
        }
        let mut table = Reader::new(table);
        let mut places = [0; 6];
        for place in &mut places {
            *place = table.u64()?;
        }
        let [symbols, start, others @ ..] = places;
        // The series end where the next section begins.
        let end = others.into_iter().filter(|place| *place > start).min().unwrap_or(contents).min(contents);
        let symbols = Symbols::read(&file, symbols, length).map_err(|_| damaged())?;
        Ok(Self { file, symbols, start, end })
    }

    /// Position after the last series.
    pub fn end(&self) -> u64 {
        self.end
    }

    /// Reads the series from `position` on; 0 stands for the first.
    pub fn series_from(&self, position: u64) -> Result<SeriesCursor<'_>> {
        let position = position.max(self.start);
        let mut reader = BufReader::with_capacity(1 << 20, &self.file);
        reader
            .seek(SeekFrom::Start(position))
            .map_err(|error| Error::invalid("cannot read an index").with_source(error))?;
        Ok(SeriesCursor { index: self, reader, position, entry: Vec::new() })
    }
}

impl Symbols {
    /// Reads the section at the offset `place`: a 4-byte length, the number of symbols, the symbols, and a
    /// checksum.
    fn read(file: &File, place: u64, file_bytes: u64) -> Result<Self> {
        let unreadable =
            |error: std::io::Error| Error::corrupt("the symbols cannot be read").with_source(error);
        let mut length = [0; 4];
        file.read_exact_at(&mut length, place).map_err(unreadable)?;
        let length = u64::from(u32::from_be_bytes(length));
        if place + length + 8 > file_bytes {
            return Err(Error::corrupt("the symbols are longer than the index"));
        }
        let mut bytes = vec![0; length as usize + 4];
        file.read_exact_at(&mut bytes, place + 4).map_err(unreadable)?;
        let sum = bytes.split_off(length as usize);
        if checksum(&bytes).to_be_bytes() != *sum {
            return Err(Error::corrupt("the checksum of the symbols is wrong"));
        }
        let mut reader = Reader::new(&bytes);
        let count = reader.u32()?;
        let mut positions = Vec::new();
        for _ in 0..count {
            positions.push((bytes.len() - reader.rest.len()) as u32);
            reader.sized_bytes()?;
        }
        Ok(Self { bytes, positions })
    }

    fn get(&self, number: u64) -> Result<&str> {
        let position = usize::try_from(number).ok().and_then(|number| self.positions.get(number));
        let position = position.ok_or_else(|| Error::corrupt(format!("there is no symbol {number}")))?;
        Reader::new(&self.bytes[*position as usize..]).text()
    }
}

impl SeriesCursor<'_> {
    /// The next series; `None` after the last.
    pub fn advance(&mut self) -> Result<Option<IndexedSeries>> {
        let unreadable = |error: std::io::Error| Error::corrupt("an entry cannot be read").with_source(error);
        let aligned = self.position.next_multiple_of(ALIGNMENT);
        self.skip((aligned - self.position) as usize)?;
        if aligned + 5 > self.index.end {
            return Ok(None);
        }
        // Reads the length of the entry, which is a varint.
        let mut length = 0u64;
        let mut shift = 0;
        loop {
            let mut byte = [0];
            self.reader.read_exact(&mut byte).map_err(unreadable)?;
            self.position += 1;
            length |= u64::from(byte[0] & 0x7f) << shift;
            shift += 7;
            if byte[0] < 0x80 || shift > 35 {
                break;
            }
        }
        // Zeros fill the space up to the next section.
        if length == 0 {
            return Ok(None);
        }
        if length > ENTRY_BYTES_MAX {
            return Err(Error::corrupt(format!("a series has an entry of {length} bytes")));
        }
        self.entry.resize(length as usize + 4, 0);
        self.reader.read_exact(&mut self.entry).map_err(unreadable)?;
        self.position += length + 4;
        let (entry, sum) = self.entry.split_at(length as usize);
        if checksum(entry).to_be_bytes() != *sum {
            return Err(Error::corrupt("the checksum of a series is wrong"));
        }
        let mut reader = Reader::new(entry);
        let mut labels = LabelsBuilder::default();
        for _ in 0..reader.count()? {
            let name = reader.varint()?;
            let value = reader.varint()?;
            labels.set(self.index.symbols.get(name)?, self.index.symbols.get(value)?);
        }
        let chunks = chunk_references(&mut reader)?;
        Ok(Some(IndexedSeries { id: aligned / ALIGNMENT, labels, chunks, next: self.position }))
    }

    fn skip(&mut self, bytes: usize) -> Result<()> {
        let mut missing = bytes;
        while missing > 0 {
            let available = self.reader.fill_buf().map(<[u8]>::len).unwrap_or(0).min(missing);
            if available == 0 {
                break;
            }
            self.reader.consume(available);
            missing -= available;
        }
        self.position += bytes as u64;
        Ok(())
    }
}

/// Reads the references to the chunks of a series. Their time ranges are skipped, because the chunks contain the times too.
fn chunk_references(reader: &mut Reader<'_>) -> Result<Vec<u64>> {
    let count = reader.count()?;
    let mut references = Vec::with_capacity(count);
    let mut last = 0i64;
    // Each chunk has a start time, a duration and a reference. After the first chunk, the start time and the
    // reference are deltas.
    for at in 0..count {
        if at == 0 {
            reader.signed_varint()?;
        } else {
            reader.varint()?;
        }
        reader.varint()?;
        last = if at == 0 { reader.varint()? as i64 } else { last.wrapping_add(reader.signed_varint()?) };
        references.push(last as u64);
    }
    Ok(references)
}
