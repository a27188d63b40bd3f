//! Column reader: decodes all values of a column, or those at some positions.

use super::hex::HexUnpacker;
use super::positions::{Positions, select};
use super::streams::StreamBytes;
use super::{Reader, corrupt, decimal};
use crate::line::layout::hex;
use crate::line::layout::integers::IntegerLayout;
use crate::line::layout::span::Span;
use crate::line::layout::streams::PADDING_BYTES;
use crate::line::layout::table::{Column, ColumnEncoding};
use base::Result;
use model::varint;
use std::borrow::Cow;

/// Decoded values of a column.
#[derive(Debug)]
pub struct ColumnValues<'a> {
    /// Buffer with the values, and at least [`PADDING_BYTES`] after each of them.
    pub bytes: Cow<'a, [u8]>,
    /// The values as spans of the buffer.
    pub spans: Vec<Span>,
}

impl ColumnValues<'_> {
    const EMPTY: Self = Self { bytes: Cow::Borrowed(&[]), spans: Vec::new() };
}

impl Reader<'_> {
    /// Total length of the values in `column`, in bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn value_bytes(&self, column: &Column) -> Result<u64> {
        if let ColumnEncoding::Constant(value) = &column.encoding {
            return Ok(u64::from(column.value_count).saturating_mul(value.len() as u64));
        }
        Ok(self.read_column(column, None)?.spans.iter().map(|span| u64::from(span.len)).sum())
    }

    /// Returns the values of `column` at `positions`. A constant column yields no values, because constants are part of the literals of an
    /// [`Assembler`](super::Assembler).
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_column(&self, column: &Column, positions: Positions<'_>) -> Result<ColumnValues<'_>> {
        let count = column.value_count as usize;
        if positions.is_some_and(<[u32]>::is_empty) {
            return Ok(ColumnValues::EMPTY);
        }
        match &column.encoding {
            ColumnEncoding::Constant(_) => Ok(ColumnValues::EMPTY),
            ColumnEncoding::Integer { layout, planes } => {
                Ok(read_integers(layout, self.streams.get(*planes)?.bytes, count, positions))
            }
            ColumnEncoding::Hex { digits, case, packed } => {
                let packed = self.streams.get(*packed)?.bytes;
                Ok(read_hex(&HexUnpacker::new(*case), packed, *digits as usize, positions))
            }
            ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words } => {
                let lengths = self.streams.get(*lengths)?.bytes;
                let words = self.streams.get(*words)?;
                let entries = value_spans(lengths, &words, *entry_count as usize)?;
                let indexes = self.select_indexes((*coding, *indexes), count, entries.len(), positions)?;
                let entry = |index: &u32| entries.get(*index as usize).copied().unwrap_or_default();
                let spans = indexes.iter().map(entry).collect();
                Ok(ColumnValues { bytes: Cow::Borrowed(words.section), spans })
            }
            ColumnEncoding::Raw { lengths, words } => {
                let words = self.streams.get(*words)?;
                let lengths = self.streams.get(*lengths)?.bytes;
                let selected = positions.and_then(|at| selected_value_spans(lengths, &words, count, at));
                let spans = match selected {
                    Some(spans) => spans,
                    None => select(value_spans(lengths, &words, count)?.into(), positions).into_owned(),
                };
                Ok(ColumnValues { bytes: Cow::Borrowed(words.section), spans })
            }
            ColumnEncoding::Fixed { value_len, words } => {
                let words = self.streams.get(*words)?;
                let start = words.start as u32;
                let span = |at: u32| Span { start: start + at * value_len, len: *value_len };
                let spans = match positions {
                    None => (0..column.value_count).map(span).collect(),
                    Some(positions) => {
                        positions.iter().copied().filter(|at| *at < column.value_count).map(span).collect()
                    }
                };
                Ok(ColumnValues { bytes: Cow::Borrowed(words.section), spans })
            }
            ColumnEncoding::Table(table) => self.read_nested_table(table, positions),
            ColumnEncoding::Reference(reference) => self.read_references(reference, count, positions),
        }
    }
}

/// Returns the spans of `count` values, relative to the section that holds `words`. `lengths` has their
/// lengths as varints.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`] unless the values fill the stream.
pub fn value_spans(mut lengths: &[u8], words: &StreamBytes<'_>, count: usize) -> Result<Vec<Span>> {
    let mut spans = Vec::with_capacity(count.min(lengths.len()));
    let mut at = words.start as u64;
    let end = at + words.bytes.len() as u64;
    for _ in 0..count {
        let len = varint::take(&mut lengths).filter(|len| *len <= end - at);
        let len = len.ok_or_else(|| corrupt("lengths"))?;
        spans.push(Span { start: at as u32, len: len as u32 });
        at += len;
    }
    if at != end || !lengths.is_empty() {
        return Err(corrupt("lengths"));
    }
    Ok(spans)
}

/// Like [`value_spans`], but only for the values at `positions`. It requires every length to take one byte,
/// so that lengths can be summed without decoding them, and returns `None` otherwise.
fn selected_value_spans(
    lengths: &[u8],
    words: &StreamBytes<'_>,
    count: usize,
    positions: &[u32],
) -> Option<Vec<Span>> {
    let sum = |lengths: &[u8]| lengths.iter().map(|len| u32::from(*len)).sum::<u32>();
    let has_byte_lengths =
        lengths.len() == count && lengths.is_ascii() && sum(lengths) as usize == words.bytes.len();
    let mut start = words.start as u32;
    let mut summed = 0;
    has_byte_lengths
        .then_some(positions)?
        .iter()
        .map(|at| *at as usize)
        .filter(|at| *at < count)
        .map(|at| {
            start += sum(lengths.get(summed..at)?);
            summed = at;
            Some(Span { start, len: u32::from(*lengths.get(at)?) })
        })
        .collect()
}

fn read_integers(
    layout: &IntegerLayout,
    planes: &[u8],
    count: usize,
    positions: Positions<'_>,
) -> ColumnValues<'static> {
    // In a single plane there are at most 256 distinct numbers: each is formatted once.
    if layout.plane_count == 1 && !layout.is_delta && count > 256 && positions.is_none() {
        let numbers = (0..256).map(|offset| layout.base.wrapping_add(offset));
        let distinct = format_decimals(numbers, layout, 256);
        let spans = planes.iter().map(|offset| distinct.spans[usize::from(*offset)]).collect();
        return ColumnValues { spans, ..distinct };
    }
    let numbers = layout.decode_selected(planes, count, positions);
    let count = numbers.len();
    format_decimals(numbers.into_iter(), layout, count)
}

/// Formats `count` numbers of a column.
fn format_decimals(
    numbers: impl Iterator<Item = u64>,
    layout: &IntegerLayout,
    count: usize,
) -> ColumnValues<'static> {
    let fixed_digits = layout.fixed_digits;
    // The buffer is zeroed, so it should not be larger than necessary.
    let number_max = if layout.is_delta { u64::MAX } else { layout.upper_bound() };
    let digits_max = number_max.to_string().len().max(usize::from(fixed_digits));
    let mut bytes = vec![0; count * digits_max + PADDING_BYTES];
    let mut spans = Vec::with_capacity(count);
    let mut at = 0;
    for number in numbers {
        let end = decimal::write_decimal(number, fixed_digits, &mut bytes, at);
        spans.push(Span::new(at..end));
        at = end;
    }
    bytes.truncate(at + PADDING_BYTES);
    ColumnValues { bytes: Cow::Owned(bytes), spans }
}

fn read_hex(
    unpacker: &HexUnpacker,
    packed: &[u8],
    digits: usize,
    positions: Positions<'_>,
) -> ColumnValues<'static> {
    let mut values = packed.chunks_exact(hex::packed_len(digits).max(1));
    let count = positions.map_or(values.len(), <[u32]>::len);
    let mut bytes = Vec::with_capacity(count * digits + PADDING_BYTES);
    match positions {
        None => values.for_each(|value| unpacker.unpack(value, digits, &mut bytes)),
        Some(positions) => {
            let mut next = 0;
            for at in positions {
                if let Some(value) = values.nth((*at - next) as usize) {
                    unpacker.unpack(value, digits, &mut bytes);
                }
                next = at + 1;
            }
        }
    }
    let spans = (0..bytes.len() / digits).map(|at| Span::new(at * digits..(at + 1) * digits)).collect();
    bytes.resize(bytes.len() + PADDING_BYTES, 0);
    ColumnValues { bytes: Cow::Owned(bytes), spans }
}
