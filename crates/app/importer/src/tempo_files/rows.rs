//! Walks the nested lists of a row group by the repetition and definition levels of its columns, without building rows in memory.
//!
//! Version 2 pages begin at a row boundary, so all input for a row is decoded before the row is walked.

use crate::tempo_files::column::{Column, Value};
use crate::tempo_files::footer::{Leaf, range_of};
use crate::tempo_files::pages::Pages;
use crate::tempo_files::{ReadOptions, Source};
use base::{Error, Result};
use parquet::file::metadata::ColumnChunkMetaData;
use std::ops::Range;

/// Position of a column among those that are read.
pub type ColumnId = usize;

/// All columns within a list. The first has exactly one value for each element.
pub type List = Range<ColumnId>;

pub struct Rows<'a> {
    columns: Vec<Column<'a>>,
    free_bytes: usize,
}

impl<'a> Rows<'a> {
    pub fn open(
        source: &'a dyn Source,
        chunks: &[(&'a Leaf, &ColumnChunkMetaData)],
        options: &ReadOptions,
    ) -> Result<Self> {
        // Most columns are small, so one call reads the beginnings of all.
        let beginning = |range: Range<u64>| range.start..range.end.min(range.start + options.read_bytes);
        let ranges: Vec<_> = chunks.iter().map(|(_, chunk)| beginning(range_of(chunk))).collect();
        let mut buffers = source.read(&ranges)?.into_iter();
        let mut columns = Vec::with_capacity(chunks.len());
        for (leaf, chunk) in chunks {
            let pages = Pages::new(source, options, chunk, buffers.next().unwrap_or_default())?;
            columns.push(Column::new(leaf, pages)?);
        }
        Ok(Self { columns, free_bytes: options.memory_bytes })
    }

    /// Checks that all columns are at the end of a row, and that another row follows if and only if `has_row` is set.
    pub fn advance(&mut self, has_row: bool) -> Result<()> {
        for column in &mut self.columns {
            let leaf = column.leaf;
            let named = |error: Error| Error::new(error.kind(), format!("column {}: {error}", leaf.name()));
            if column.is_drained() && column.is_between_rows() {
                column.refill(&mut self.free_bytes).map_err(named)?;
            }
            if !column.is_between_rows() || column.is_drained() == has_row {
                return Err(named(Error::corrupt("its rows do not match those of the other columns")));
            }
        }
        Ok(())
    }

    /// Calls `element` for each element of a list. It must consume the element from all columns of the list.
    #[inline]
    pub fn each(&mut self, list: &List, mut element: impl FnMut(&mut Self) -> Result<()>) -> Result<()> {
        if !self.is_defined(list.start) {
            // An empty list is one null in each column.
            for column in &mut self.columns[list.clone()] {
                column.take();
            }
            return Ok(());
        }
        loop {
            element(self)?;
            if !self.continues(list.start, 0) {
                return Ok(());
            }
        }
    }

    #[inline]
    pub fn is_defined(&self, id: ColumnId) -> bool {
        self.columns[id].is_defined()
    }

    /// Whether the next entry continues the innermost list of its column, and this list is deeper than `depth`.
    #[inline]
    pub fn continues(&self, id: ColumnId, depth: i16) -> bool {
        let column = &self.columns[id];
        column.repetition() == column.leaf.repetition && column.leaf.repetition > depth
    }

    #[inline]
    pub fn take(&mut self, id: ColumnId) -> Value<'_> {
        self.columns[id].take()
    }

    /// Consumes a text or bytes. A null is empty.
    #[inline]
    pub fn bytes(&mut self, id: ColumnId) -> &[u8] {
        if let Value::Bytes(bytes) = self.take(id) { bytes } else { &[] }
    }

    /// Consumes an integer. A null is 0.
    #[inline]
    pub fn number(&mut self, id: ColumnId) -> u64 {
        if let Value::Int(number) = self.take(id) { number as u64 } else { 0 }
    }
}
