//! Reads columns as numbers. Decimals, durations and sizes are parsed once per page, and then reused by all filters and aggregations.

use super::classes::COMPARED_ENTRIES_MAX;
use crate::cached_page::{CacheKey, HeapSize};
use crate::line::layout::table::{Column, ColumnEncoding};
use crate::line::read::{Positions, Reader, SlotProjection, corrupt, select, value_spans};
use base::Result;
use model::fields::{EXACT_NUMBERS_END, NumberReader};
use std::borrow::Cow;
use std::sync::Arc;

/// If fewer than one value in this many is needed, only those are parsed, and they are not cached.
pub const SPARSE_ONE_IN: usize = 8;

/// Values of a column as numbers.
#[derive(Debug)]
pub struct Numbers {
    /// NaN stands for a value that must be treated as text.
    pub values: Vec<f64>,
    /// A lower and an upper bound of the values, or `None` if any value is NaN.
    pub bounds: Option<(f64, f64)>,
}

impl HeapSize for Numbers {
    fn heap_bytes(&self) -> usize {
        self.values.heap_bytes()
    }
}

impl Numbers {
    pub fn new(values: Vec<f64>) -> Self {
        let mut min = f64::INFINITY;
        let mut max = f64::NEG_INFINITY;
        let mut has_text = false;
        // Each comparison is one instruction, unlike `f64::min`, which must handle NaN.
        for value in values.iter().copied() {
            min = if value < min { value } else { min };
            max = if value > max { value } else { max };
            has_text |= value.is_nan();
        }
        Self { bounds: (!has_text).then_some((min, max)), values }
    }

    fn select(&self, positions: &[u32]) -> Self {
        let values = select(Cow::Borrowed(self.values.as_slice()), Some(positions)).into_owned();
        if self.bounds.is_some() { Self { values, bounds: self.bounds } } else { Self::new(values) }
    }
}

/// Iterates over the numbers in one of the columns that [`Reader::read_number_columns`] returns.
pub fn values_of(column: &Option<Arc<Numbers>>) -> impl Iterator<Item = f64> {
    column.as_ref().map_or(&[][..], |numbers| &numbers.values).iter().copied()
}

impl Reader<'_> {
    /// Reads the values in the projected `slots` of `rows` as numbers. Returns one entry per column of the
    /// outermost table, which is `None` if no value of that column is needed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn read_number_columns(
        &self,
        slots: &SlotProjection,
        template_ids: &[u32],
        rows: Positions<'_>,
        reader: Option<&NumberReader>,
    ) -> Result<Vec<Option<Arc<Numbers>>>> {
        let columns = slots.value_positions(template_ids, rows).into_iter().enumerate();
        columns
            .map(|(column, positions)| match positions.as_deref() {
                Some([]) => Ok(None),
                positions => self.read_numbers(column, positions, reader).map(Some),
            })
            .collect()
    }

    /// Reads the values at `positions` of the line column `column_index` as numbers. Without a `reader`, only integers are read.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub(super) fn read_numbers(
        &self,
        column_index: usize,
        positions: Positions<'_>,
        reader: Option<&NumberReader>,
    ) -> Result<Arc<Numbers>> {
        let column = self.lines().table.columns.get(column_index).ok_or_else(|| corrupt("columns"))?;
        let count = column.value_count as usize;
        let decode = |positions| self.decode_numbers(column, positions, reader).map(Numbers::new);
        // The cache is bypassed if little must be parsed: plain integers, a small dictionary, or only a few
        // of the values.
        let is_cheap = match column.encoding {
            ColumnEncoding::Integer { layout, .. } if layout.fixed_digits == 0 => true,
            ColumnEncoding::Dictionary { entry_count: ..=COMPARED_ENTRIES_MAX, .. } => true,
            _ => positions.is_some_and(|positions| positions.len() * SPARSE_ONE_IN < count),
        };
        let Some(NumberReader { name, .. }) = reader.filter(|_| !is_cheap) else {
            return decode(positions).map(Arc::new);
        };
        let all = self.streams.get_or_decode(CacheKey::Numbers(column_index, name), || decode(None))?;
        Ok(match positions {
            Some(positions) => Arc::new(all.select(positions)),
            None => all,
        })
    }

    fn decode_numbers(
        &self,
        column: &Column,
        positions: Positions<'_>,
        reader: Option<&NumberReader>,
    ) -> Result<Vec<f64>> {
        let parse = |text: &[u8]| reader.and_then(|reader| (reader.read)(text)).unwrap_or(f64::NAN);
        Ok(match &column.encoding {
            ColumnEncoding::Integer { layout, planes }
                if layout.fixed_digits == 0 && reader.is_none_or(|reader| reader.unit.is_empty()) =>
            {
                let planes = self.streams.get(*planes)?.bytes;
                let integers = layout.decode_selected(planes, column.value_count as usize, positions);
                let floats = integers.into_iter().map(|integer| integer as f64);
                floats.map(|number| if number < EXACT_NUMBERS_END { number } else { f64::NAN }).collect()
            }
            ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words }
                if positions.is_none_or(|positions| positions.len() >= *entry_count as usize) =>
            {
                let words = self.streams.get(*words)?;
                let lengths = self.streams.get(*lengths)?.bytes;
                let entries = value_spans(lengths, &words, *entry_count as usize)?;
                let entries: Vec<f64> =
                    entries.iter().map(|entry| parse(entry.bytes_in(words.section))).collect();
                let indexes = self.select_indexes(
                    (*coding, *indexes),
                    column.value_count as usize,
                    entries.len(),
                    positions,
                )?;
                indexes
                    .iter()
                    .map(|index| entries.get(*index as usize).copied().unwrap_or(f64::NAN))
                    .collect()
            }
            _ => {
                let texts = self.read_column(column, positions)?;
                texts.spans.iter().map(|span| parse(span.bytes_in(&texts.bytes))).collect()
            }
        })
    }
}
