//! Restores the values of a column that refers to the times or the metadata of rows.

use super::columns::ColumnValues;
use super::positions::{Positions, select};
use super::{Reader, corrupt};
use crate::cached_page::CacheKey;
use crate::codec;
use crate::line::layout::reference::{ID_LENS, Reference, Source};
use crate::line::layout::span::Span;
use crate::line::layout::streams::{PADDING_BYTES, StreamId};
use base::Result;
use model::varint;
use std::borrow::Cow;
use std::sync::Arc;

/// Usual length of a value, for the capacity of buffers.
const VALUE_BYTES: usize = 32;

/// The columns of a page's rows to which lines refer.
pub trait RowValues {
    /// Times of all rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    fn row_times(&self) -> Result<Arc<Vec<i64>>>;

    /// Converts the metadata value called `name` for each row in `rows`, and appends the results to `out`.
    /// Adjacent rows with equal metadata share a result. Returns false if no row in the page has that name.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`], and errors of `convert`.
    fn map_metadata<T: Copy>(
        &self,
        name: &str,
        rows: &[u32],
        out: &mut Vec<T>,
        convert: impl FnMut(Option<&[u8]>) -> Result<T>,
    ) -> Result<bool>;
}

impl Reader<'_> {
    /// Values at `positions` of a column with `count` values.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_references(
        &self,
        Reference { rows, source }: &Reference,
        count: usize,
        positions: Positions<'_>,
    ) -> Result<ColumnValues<'static>> {
        let selected = positions.map_or(count, <[u32]>::len);
        let mut bytes = Vec::with_capacity(selected * VALUE_BYTES + PADDING_BYTES);
        let mut spans = Vec::with_capacity(selected);
        match source {
            Source::Time(format, offsets) => {
                let ts_ns = self.streams.body().row_times()?;
                let ticks_of = format.ticks();
                let rows =
                    self.streams.get_or_decode(CacheKey::Indexes(rows.0), || self.read_rows(*rows, count))?;
                let offsets = self
                    .streams
                    .get_or_decode(CacheKey::Offsets(offsets.0), || self.read_offsets(*offsets, count))?;
                let offsets = select(Cow::Borrowed(offsets.as_slice()), positions);
                for (row, offset) in select(Cow::Borrowed(rows.as_slice()), positions).iter().zip(&*offsets) {
                    let row_ns = ts_ns.get(*row as usize).ok_or_else(|| corrupt("rows of a reference"))?;
                    let start = bytes.len();
                    format.write(ticks_of(*row_ns, *offset), &mut bytes);
                    spans.push(Span::new(start..bytes.len()));
                }
            }
            Source::Metadata(name) => {
                let missing = || corrupt("reference to metadata");
                let rows =
                    self.streams.get_or_decode(CacheKey::Indexes(rows.0), || self.read_rows(*rows, count))?;
                let rows = select(Cow::Borrowed(rows.as_slice()), positions);
                let append = |value: Option<&[u8]>| {
                    let value = value.filter(|value| ID_LENS.contains(&value.len()));
                    let start = bytes.len();
                    bytes.extend_from_slice(value.ok_or_else(missing)?);
                    Ok(Span::new(start..bytes.len()))
                };
                if !self.streams.body().map_metadata(name, &rows, &mut spans, append)? {
                    return Err(missing());
                }
            }
        }
        bytes.resize(bytes.len() + PADDING_BYTES, 0);
        Ok(ColumnValues { bytes: Cow::Owned(bytes), spans })
    }

    /// Decodes the row number of each of `count` values. The numbers are not checked against the page's row
    /// count.
    ///
    /// The stream holds the differences between consecutive row numbers as varints. An empty stream means
    /// that value `n` belongs to row `n`.
    fn read_rows(&self, stream: StreamId, count: usize) -> Result<Vec<u32>> {
        let mut differences = self.streams.get(stream)?.bytes;
        if differences.is_empty() {
            return Ok((0..count as u32).collect());
        }
        let mut row = 0u32;
        let next = |_| {
            row = row.checked_add(u32::try_from(varint::take(&mut differences)?).ok()?)?;
            Some(row)
        };
        (0..count).map(next).collect::<Option<_>>().ok_or_else(|| corrupt("rows of a reference"))
    }

    fn read_offsets(&self, stream: StreamId, count: usize) -> Result<Vec<u64>> {
        let mut offsets = vec![0u64; count];
        codec::decompress_numbers(self.streams.get(stream)?.bytes, &mut offsets)?;
        Ok(offsets)
    }
}
