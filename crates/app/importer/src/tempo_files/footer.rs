//! Reads the footer of a Parquet file: the schema, and the positions of the columns of each row group.
//!
//! The file ends with the footer, its length in four bytes, and `PAR1`. The footer is a Thrift struct, and
//! the field numbers in this file are those of `parquet.thrift`.

use crate::tempo_files::thrift::read_struct;
use crate::tempo_files::{Source, read_range};
use base::{Error, Result};
use std::ops::Range;
use wire::thrift::{Protocol, Reader, Type};

/// Maximum size of a footer. A row group takes about 15 kB of it.
const FOOTER_BYTES_MAX: u64 = 128 << 20;
/// The first read has this size, so that most footers need no second one.
const TAIL_BYTES: u64 = 256 << 10;
const SCHEMA_ELEMENTS_MAX: usize = 1000;
/// This limit on the path of a column also bounds the depth of the schema.
const PATH_BYTES_MAX: usize = 200;

/// A column of the schema.
#[derive(Clone, Default)]
pub struct Leaf {
    /// The field names from the root of the schema, each preceded by a dot.
    pub path: String,
    pub physical_type: i64,
    /// Definition level of a value that is present.
    pub definition: i16,
    /// Number of lists around the values.
    pub repetition: i16,
}

impl Leaf {
    /// Returns the path without the groups that wrap lists before vParquet5.
    pub fn name(&self) -> String {
        self.path.trim_start_matches('.').replace(".list.element", "")
    }
}

/// The pages of one column in one row group.
pub struct Chunk {
    pub range: Range<u64>,
    pub codec: i64,
}

pub struct RowGroup {
    pub rows: u64,
    /// One chunk for each leaf.
    pub chunks: Vec<Chunk>,
}

#[derive(Default)]
pub struct Footer {
    pub leaves: Vec<Leaf>,
    pub row_groups: Vec<RowGroup>,
}

impl Footer {
    pub fn read(source: &dyn Source) -> Result<Self> {
        let size = source.size();
        let truncated = || Error::corrupt("the file is truncated or is not Parquet");
        let end = size.checked_sub(8).ok_or_else(truncated)?;
        let tail_start = size.saturating_sub(TAIL_BYTES);
        let tail = read_range(source, tail_start..size)?;
        let length = tail.strip_suffix(b"PAR1").and_then(<[u8]>::last_chunk).ok_or_else(truncated)?;
        let length = u64::from(u32::from_le_bytes(*length));
        let start = end.checked_sub(length).ok_or_else(truncated)?;
        if length > FOOTER_BYTES_MAX {
            return Err(Error::limit(format!(
                "the footer has {length} bytes; the limit is {FOOTER_BYTES_MAX}"
            )));
        }
        let bytes = match start.checked_sub(tail_start) {
            Some(offset) => tail.slice(offset as usize..),
            None => read_range(source, start..end)?,
        };
        Self::parse(&bytes, start).map_err(|error| Error::corrupt(format!("the footer is damaged: {error}")))
    }

    /// Parses `FileMetaData`, in which field 2 is the schema, 3 the number of rows and 4 the row groups.
    /// `data_bytes` is the size of the file before the footer.
    fn parse(bytes: &[u8], data_bytes: u64) -> Result<Self> {
        let mut footer = Self::default();
        let numbers = read_struct(&mut Reader::new(bytes, Protocol::Compact), &mut |reader, field| {
            match field {
                (2, Type::List) if footer.leaves.is_empty() => {
                    let mut left = reader.list()?.1.min(SCHEMA_ELEMENTS_MAX);
                    footer.read_element(reader, None, &mut left)?;
                }
                (4, Type::List) if !footer.leaves.is_empty() => {
                    for _ in 0..reader.list()?.1 {
                        footer.row_groups.push(read_row_group(reader, &footer.leaves, data_bytes)?);
                    }
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        let rows: u128 = footer.row_groups.iter().map(|group| u128::from(group.rows)).sum();
        if rows != numbers.required::<u128>(3, "number of rows")? {
            return Err(Error::corrupt("the row groups do not add up to the number of rows"));
        }
        Ok(footer)
    }

    /// Reads an element of the schema and its descendants, which follow it in depth-first order. `left` is
    /// the number of elements that may still be read.
    ///
    /// Field 1 is the physical type, which only leaves have, 3 is the repetition type, 4 the name and 5 the
    /// number of children.
    fn read_element(
        &mut self,
        reader: &mut Reader<'_>,
        parent: Option<&Leaf>,
        left: &mut usize,
    ) -> Result<()> {
        *left = left.checked_sub(1).ok_or_else(|| Error::corrupt("the schema has too many elements"))?;
        let mut name: &[u8] = &[];
        let numbers = read_struct(reader, &mut |reader, field| {
            let (4, Type::Binary) = field else { return Ok(false) };
            name = reader.binary()?;
            Ok(true)
        })?;
        if parent.is_some_and(|parent| parent.path.len() + name.len() >= PATH_BYTES_MAX) {
            return Err(Error::corrupt(format!(
                "the path of a column is longer than {PATH_BYTES_MAX} bytes"
            )));
        }
        // A field is required (0), optional (1) or repeated (2).
        let element = parent.map_or_else(Leaf::default, |parent| Leaf {
            path: format!("{}.{}", parent.path, String::from_utf8_lossy(name)),
            physical_type: numbers.get(1).unwrap_or(-1),
            definition: parent.definition + i16::from(matches!(numbers.get(3), Some(1 | 2))),
            repetition: parent.repetition + i16::from(numbers.get(3) == Some(2)),
        });
        for _ in 0..numbers.get(5).unwrap_or(0) {
            self.read_element(reader, Some(&element), left)?;
        }
        if numbers.get(1).is_some() {
            self.leaves.push(element);
        }
        Ok(())
    }
}

fn read_row_group(reader: &mut Reader<'_>, leaves: &[Leaf], data_bytes: u64) -> Result<RowGroup> {
    let mut chunks = Vec::with_capacity(leaves.len());
    let mismatch = || Error::corrupt("a row group does not have the columns of the schema");
    let numbers = read_struct(reader, &mut |reader, field| {
        let (1, Type::List) = field else { return Ok(false) };
        for _ in 0..reader.list()?.1 {
            read_struct(reader, &mut |reader, field| {
                let (3, Type::Struct) = field else { return Ok(false) };
                chunks.push(read_chunk(reader, leaves.get(chunks.len()).ok_or_else(mismatch)?, data_bytes)?);
                Ok(true)
            })?;
        }
        Ok(true)
    })?;
    if chunks.len() != leaves.len() {
        return Err(mismatch());
    }
    Ok(RowGroup { rows: numbers.required(3, "number of rows")?, chunks })
}

/// Reads `ColumnMetaData`. The chunk starts at its dictionary page (field 11) if it has one, and otherwise at
/// its first data page (field 9).
fn read_chunk(reader: &mut Reader<'_>, leaf: &Leaf, data_bytes: u64) -> Result<Chunk> {
    let mut path = Vec::new();
    let numbers = read_struct(reader, &mut |reader, field| {
        let (3, Type::List) = field else { return Ok(false) };
        for _ in 0..reader.list()?.1 {
            path.push(b'.');
            path.extend_from_slice(reader.binary()?);
        }
        Ok(true)
    })?;
    let has_dictionary = numbers.get(11).is_some_and(|offset| offset > 0);
    let start: u64 = numbers.required(if has_dictionary { 11 } else { 9 }, "offset of a column")?;
    let end = start + numbers.required::<u64>(7, "size of a column")?;
    // The footer has no checksum, and a damaged name would make an optional column look absent.
    if path != leaf.path.as_bytes() || numbers.get(1) != Some(leaf.physical_type) || end > data_bytes {
        return Err(Error::corrupt(format!(
            "the column {:?} has a wrong name, type or position",
            leaf.name()
        )));
    }
    Ok(Chunk { range: start..end, codec: numbers.required(4, "codec of a column")? })
}
