//! Reads the footer of a Parquet file: the schema, and the positions of the columns of each row group.

use crate::tempo_files::{Source, read_range};
use base::{Error, Result};
use parquet::basic::{Compression, Type};
use parquet::errors::ParquetError;
use parquet::file::FOOTER_SIZE;
use parquet::file::metadata::{
    ColumnChunkMetaData, PageIndexPolicy, ParquetMetaData, ParquetMetaDataOptions, ParquetMetaDataReader,
    ParquetStatisticsPolicy,
};
use parquet::schema::types::ColumnDescPtr;
use std::ops::Range;

/// Maximum size of a footer. A row group takes about 15 kB of it.
const FOOTER_BYTES_MAX: usize = 128 << 20;
/// The first read has this size, so that most footers need no second one.
const TAIL_BYTES: u64 = 256 << 10;

/// A column of the schema.
pub struct Leaf {
    pub descriptor: ColumnDescPtr,
    /// Definition level of a value that is present.
    pub definition: i16,
    /// Number of lists around the values.
    pub repetition: i16,
}

impl Leaf {
    fn new(descriptor: &ColumnDescPtr) -> Self {
        Self {
            descriptor: descriptor.clone(),
            definition: descriptor.max_def_level(),
            repetition: descriptor.max_rep_level(),
        }
    }

    /// Returns the path without the groups that wrap lists before vParquet5.
    pub fn name(&self) -> String {
        self.descriptor.path().string().replace(".list.element", "")
    }
}

pub struct Footer {
    pub leaves: Vec<Leaf>,
    pub metadata: ParquetMetaData,
}

impl Footer {
    pub fn read(source: &dyn Source) -> Result<Self> {
        let metadata = read_metadata(source)?;
        let leaves = metadata.file_metadata().schema_descr().columns().iter().map(Leaf::new).collect();
        let footer = Self { leaves, metadata };
        footer.check(source.size())?;
        Ok(footer)
    }

    /// Looks for damage that would lose or change spans without an error. The footer has no checksum.
    fn check(&self, file_bytes: u64) -> Result<()> {
        let groups = self.metadata.row_groups();
        let rows: i128 = groups.iter().map(|group| i128::from(group.num_rows())).sum();
        if rows != i128::from(self.metadata.file_metadata().num_rows()) {
            return Err(damaged("the row groups do not add up to the number of rows"));
        }
        for leaf in &self.leaves {
            // The other types have an annotation or an encoding that the library checks.
            if leaf.name().ends_with(".ValueDouble") && leaf.descriptor.physical_type() != Type::DOUBLE {
                return Err(damaged(format!("the column {} has a wrong type", leaf.name())));
            }
        }
        for chunk in groups.iter().flat_map(|group| group.columns()) {
            let is_outside_file = range_of(chunk).end > file_bytes;
            let lacks_codec = chunk.compression() == Compression::UNCOMPRESSED
                && chunk.compressed_size() != chunk.uncompressed_size();
            if is_outside_file || lacks_codec {
                let name = chunk.column_descr().path().string();
                return Err(damaged(format!("the column {name} has a wrong position, size or codec")));
            }
        }
        Ok(())
    }
}

/// Returns the position of the pages of `chunk` in the file.
pub fn range_of(chunk: &ColumnChunkMetaData) -> Range<u64> {
    let (start, length) = chunk.byte_range();
    start..start + length
}

fn read_metadata(source: &dyn Source) -> Result<ParquetMetaData> {
    let file_bytes = source.size();
    if file_bytes < FOOTER_SIZE as u64 {
        return Err(damaged(format!("the file has only {file_bytes} bytes")));
    }
    let without_statistics = ParquetMetaDataOptions::new()
        .with_column_stats_policy(ParquetStatisticsPolicy::SkipAll)
        .with_encoding_stats_policy(ParquetStatisticsPolicy::SkipAll)
        .with_size_stats_policy(ParquetStatisticsPolicy::SkipAll);
    let mut reader = ParquetMetaDataReader::new()
        .with_page_index_policy(PageIndexPolicy::Skip)
        .with_metadata_options(Some(without_statistics));
    let tail = read_range(source, file_bytes.saturating_sub(TAIL_BYTES)..file_bytes)?;
    let mut parsed = reader.try_parse_sized(&tail, file_bytes);
    if let Err(ParquetError::NeedMoreData(footer_bytes)) = parsed {
        if footer_bytes > FOOTER_BYTES_MAX {
            return Err(Error::limit(format!(
                "the footer has {footer_bytes} bytes; the limit is {FOOTER_BYTES_MAX}"
            )));
        }
        let tail = read_range(source, file_bytes.saturating_sub(footer_bytes as u64)..file_bytes)?;
        parsed = reader.try_parse_sized(&tail, file_bytes);
    }
    parsed.map_err(damaged)?;
    reader.finish().map_err(damaged)
}

fn damaged(cause: impl std::fmt::Display) -> Error {
    Error::corrupt(format!("the file is truncated or its footer is damaged: {cause}"))
}
