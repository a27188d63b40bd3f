//! A Parquet file that is written row by row, and whose bytes are taken out after each row group.

use crate::columns::Columns;
use base::{ByteBudget, Error, Lease, Result};
use bytes::Bytes;
use model::Signal;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::errors::ParquetError;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use parquet::file::reader::SerializedFileReader;
use parquet::file::writer::SerializedFileWriter;
use parquet::record::reader::RowIter;
use std::sync::Arc;

/// Expansion of `STRING_MAP` in schemas.
const STRING_MAP: &str =
    "(MAP) { repeated group key_value { required binary key (STRING); required binary value (STRING); } }";

/// Memory that the footer takes for one column of one row group, including its encoded form.
const FOOTER_COLUMN_BYTES: u64 = 1024;

/// A table's memory use as a multiple of the row group size. It covers the columns with their spare capacity, and the encoded group.
const GROUP_COPIES: u64 = 3;

/// Maximum total string size of a row group, as a multiple of its memory size. Repeated strings use no memory here, but readers expand
/// them.
const EXPANSION_MAX: usize = 8;

/// Memory of the rows of one row group.
pub fn group_bytes(memory: &ByteBudget) -> u64 {
    (memory.limit_bytes() / 32).min(32 << 20)
}

pub struct Table {
    writer: SerializedFileWriter<Vec<u8>>,
    columns: Columns,
    group_bytes: usize,
    lease: Lease,
    pub rows: u64,
}

impl Table {
    pub fn new(signal: Signal, memory: &ByteBudget) -> Result<Self> {
        let schema = match signal {
            Signal::Line => crate::schema::LINES,
            Signal::Sample => crate::schema::SAMPLES,
            Signal::Span => crate::schema::SPANS,
        };
        let schema = parquet::schema::parser::parse_message_type(&schema.replace("STRING_MAP", STRING_MAP))
            .map_err(failed)?;
        // Indexes of pages would stay in memory until the end of the file.
        let properties = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            .set_offset_index_disabled(true)
            // String statistics keep the whole column's buffer alive, and float statistics ignore NaN.
            .set_statistics_enabled(EnabledStatistics::None)
            .set_column_statistics_enabled("timestamp".into(), EnabledStatistics::Chunk)
            .set_column_dictionary_enabled("timestamp".into(), false)
            .set_column_encoding("timestamp".into(), Encoding::DELTA_BINARY_PACKED)
            .set_column_dictionary_enabled("line".into(), false)
            .build();
        let writer =
            SerializedFileWriter::new(Vec::new(), Arc::new(schema), Arc::new(properties)).map_err(failed)?;
        let columns = Columns::new(writer.schema_descr());
        let group_bytes = group_bytes(memory);
        let lease = memory.lease(GROUP_COPIES * group_bytes)?;
        Ok(Self { writer, columns, group_bytes: group_bytes as usize, lease, rows: 0 })
    }

    /// Adds the row that `fill` writes.
    pub fn row(&mut self, fill: impl FnOnce(&mut Columns)) -> Result<()> {
        fill(&mut self.columns);
        self.columns.end_row();
        self.rows += 1;
        if self.columns.held_bytes.max(self.columns.text_bytes / EXPANSION_MAX) < self.group_bytes {
            return Ok(());
        }
        base::pool::check_cancelled()?;
        self.write_group().map_err(failed)?;
        // The footer grows with each column chunk. Encoded bytes that nobody has taken yet also count, beyond
        // the one group that `GROUP_COPIES` covers.
        let chunks = (self.writer.flushed_row_groups().len() * self.columns.leaves.len()) as u64;
        let excess_bytes = self.writer.inner().len().saturating_sub(self.group_bytes) as u64;
        self.lease
            .resize(GROUP_COPIES * self.group_bytes as u64 + chunks * FOOTER_COLUMN_BYTES + excess_bytes)
    }

    fn write_group(&mut self) -> Result<(), ParquetError> {
        let columns = std::mem::replace(&mut self.columns, Columns::new(self.writer.schema_descr()));
        let mut group = self.writer.next_row_group()?;
        for column in columns.leaves {
            let Some(mut writer) = group.next_column()? else { break };
            column.write(writer.untyped())?;
            writer.close()?;
        }
        group.close()?;
        Ok(self.writer.flush()?)
    }

    /// Removes the bytes of the finished row groups.
    pub fn take_bytes(&mut self) -> Bytes {
        std::mem::take(self.writer.inner_mut()).into()
    }

    /// Returns the rest of the file, with its footer.
    pub fn finish(mut self) -> Result<Bytes> {
        if self.columns.held_bytes > 0 {
            self.write_group().map_err(failed)?;
        }
        Ok(self.writer.into_inner().map_err(failed)?.into())
    }
}

fn failed(error: ParquetError) -> Error {
    Error::bug("cannot write Parquet").with_source(error)
}

/// Prints each row of a file, for tests.
///
/// # Errors
/// The bytes are not a complete Parquet file.
pub fn rows_as_text(file: Bytes) -> Result<Vec<String>> {
    let rows = SerializedFileReader::new(file).and_then(|reader| {
        RowIter::from_file_into(Box::new(reader)).map(|row| Ok(row?.to_string())).collect()
    });
    rows.map_err(|error| Error::corrupt("cannot read Parquet").with_source(error))
}
