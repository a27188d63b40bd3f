//! Converts the blocks of Tempo (vParquet3, vParquet4 and vParquet5) to OTLP.
//!
//! ```text
//! meta, footer ─▶ layout: the columns of each OTLP field
//! pages ─▶ column ─▶ rows ─▶ message, traces ─▶ OTLP requests
//! ```
//!
//! The `parquet` crate reads the footer and the pages, and decodes levels and values.
//! docs/guide/migrate/import-tempo.md lists the limits.

mod chunk_reader;
mod column;
mod footer;
mod layout;
mod message;
mod meta;
mod pages;
mod rows;
mod traces;

pub use meta::{BlockMeta, Version};
pub use pages::READ_BYTES;

use base::{Error, Result};
use bytes::Bytes;
use footer::Footer;
use layout::Layout;
use rows::Rows;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// The file `data.parquet` of a block.
pub trait Source: Sync {
    /// Returns the size in bytes.
    fn size(&self) -> u64;

    /// Reads ranges that lie within the file.
    ///
    /// # Errors
    /// They reach the caller of [`Block`] with their kind unchanged.
    fn read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>>;
}

impl Source for Bytes {
    fn size(&self) -> u64 {
        self.len() as u64
    }

    fn read(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        Ok(ranges.iter().map(|range| self.slice(range.start as usize..range.end as usize)).collect())
    }
}

fn read_range(source: &dyn Source, range: Range<u64>) -> Result<Bytes> {
    let length = range.end - range.start;
    let bytes = source.read(&[range])?.pop().filter(|bytes| bytes.len() as u64 == length);
    bytes.ok_or_else(|| Error::corrupt("the file is shorter than its size says"))
}

/// Calls the `parquet` crate, which does not promise to return an error for every damaged page.
fn catch_damage<T>(call: impl FnOnce() -> parquet::errors::Result<T>) -> Result<T> {
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(Error::corrupt(format!("a page is damaged: {error}"))),
        Err(_) => Err(Error::corrupt("a page is damaged: the Parquet decoder panicked")),
    }
}

/// Settings for reading a row group.
#[derive(Clone, Debug)]
pub struct ReadOptions {
    /// Spans that start outside these Unix nanoseconds are left out.
    pub range: Range<i64>,
    /// A request ends with the span that brings it to this size.
    pub request_bytes: usize,
    /// Bytes of a column that are read at once.
    pub read_bytes: u64,
    /// Memory for the dictionaries and the current pages of all columns.
    pub memory_bytes: usize,
}

impl Default for ReadOptions {
    fn default() -> Self {
        Self {
            range: i64::MIN..i64::MAX,
            request_bytes: 1 << 20,
            read_bytes: READ_BYTES,
            memory_bytes: 1 << 30,
        }
    }
}

/// Receives an `ExportTraceServiceRequest` in protobuf, and the number of its spans.
pub type Sink<'a> = dyn FnMut(&[u8], u64) -> Result<()> + 'a;

/// A block whose footer has been read.
pub struct Block<'a> {
    source: &'a dyn Source,
    footer: Footer,
    layout: Layout,
}

impl<'a> Block<'a> {
    /// Reads the footer.
    ///
    /// # Errors
    /// The errors of `source`, [`base::ErrorKind::Corrupt`] and [`base::ErrorKind::Limit`].
    pub fn open(meta: &BlockMeta, source: &'a dyn Source) -> Result<Self> {
        let footer = Footer::read(source)?;
        let layout = Layout::new(meta, &footer.leaves)?;
        Ok(Self { source, footer, layout })
    }

    /// Returns the number of row groups. Each holds whole traces, and can be read without the others.
    pub fn row_groups(&self) -> usize {
        self.footer.metadata.num_row_groups()
    }

    /// Converts a row group.
    ///
    /// # Errors
    /// The errors of [`Block::open`] and of `sink`. Spans before the damage may have been delivered.
    pub fn read(&self, row_group: usize, options: &ReadOptions, sink: &mut Sink<'_>) -> Result<()> {
        let group = self.footer.metadata.row_groups().get(row_group);
        let group = group.ok_or_else(|| Error::bug(format!("the block has no row group {row_group}")))?;
        let chunks: Vec<_> =
            self.layout.leaves.iter().map(|at| (&self.footer.leaves[*at], group.column(*at))).collect();
        let mut rows = Rows::open(self.source, &chunks, options)?;
        let row_count = u64::try_from(group.num_rows())
            .map_err(|_| Error::corrupt("the row group has a negative number of rows"))?;
        traces::convert(&self.layout, &mut rows, row_count, options, sink)
    }
}

#[cfg(test)]
mod tests;
