//! Needle search in the values of a column, in their encoded form where possible.
//!
//! A dictionary is searched once per entry, not once per value. Packed hexadecimal digits are compared with
//! the packed needle. Numbers are compared numerically first: only a number of at least 404 can contain the
//! digits `404`, so smaller ones are never formatted.

use super::table_search::TableSearch;
use super::{MatchSet, SearchContext, SearchStop};
use crate::bitmap::Bitmap;
use crate::line::layout::hex::{self, HexCase};
use crate::line::layout::index_coding::IndexCoding;
use crate::line::layout::integers::{DIGITS_MAX, IntegerLayout};
use crate::line::layout::span::Span;
use crate::line::layout::streams::StreamId;
use crate::line::layout::table::{Column, ColumnEncoding, Table};
use crate::line::read::{DECIMAL_BYTES_MAX, HexUnpacker, StreamBytes, value_spans, write_decimal};
use memchr::memmem::{self, Finder};
use std::ops::Range;

/// Place of a part of the needle in a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum MatchKind {
    /// Anywhere in the value.
    Substring,
    /// At the start of the value.
    Prefix,
    /// At the end of the value.
    Suffix,
    /// The whole value.
    Exact,
}

impl MatchKind {
    fn matches(self, value: &[u8], part: &[u8]) -> bool {
        match self {
            Self::Substring => memmem::find(value, part).is_some(),
            Self::Prefix => value.starts_with(part),
            Self::Suffix => value.ends_with(part),
            Self::Exact => value == part,
        }
    }

    /// Whether a value of `value_len` bytes is long enough for `part`.
    fn fits(self, part: &[u8], value_len: usize) -> bool {
        if self == Self::Exact { part.len() == value_len } else { part.len() <= value_len }
    }
}

impl<'s> TableSearch<'_, 's, '_> {
    /// Values of `column` that match the needle's bytes from `from` to `to`.
    pub fn match_values(
        &mut self,
        column: u32,
        kind: MatchKind,
        from: usize,
        to: usize,
    ) -> Result<MatchSet, SearchStop> {
        if self.context.has_anchor(&(from..to)) && self.places.of_column(column as usize).is_nowhere() {
            return Ok(MatchSet::None);
        }
        let key = (column, kind, from as u32, to as u32);
        if let Some(known) = self.column_matches.get(&key) {
            return Ok(known.clone());
        }
        let table: &'s Table = self.table;
        let matches = match table.columns.get(column as usize) {
            Some(values) if values.value_count > 0 => {
                self.search_column(column as usize, values, kind, from..to)?
            }
            _ => MatchSet::None,
        };
        self.column_matches.insert(key, matches.clone());
        Ok(matches)
    }

    fn search_column(
        &mut self,
        at: usize,
        column: &'s Column,
        kind: MatchKind,
        range: Range<usize>,
    ) -> Result<MatchSet, SearchStop> {
        let context = self.context;
        let part = context.needle().get(range.clone()).unwrap_or(&[]);
        let count = column.value_count as usize;
        let streams = &context.reader.streams;
        match &column.encoding {
            ColumnEncoding::Constant(value) => {
                Ok(if kind.matches(value, part) { MatchSet::All } else { MatchSet::None })
            }
            ColumnEncoding::Integer { layout, .. } if !can_match_number(layout, kind, part) => {
                Ok(MatchSet::None)
            }
            ColumnEncoding::Integer { layout, planes } => {
                context.charge(count * 2)?;
                let numbers = layout.decode(streams.get(*planes)?.bytes, count);
                context.search_numbers(&numbers, layout.fixed_digits, kind, part)
            }
            ColumnEncoding::Hex { digits, case, packed } => {
                let digits = *digits as usize;
                if !kind.fits(part, digits) || !part.iter().all(|byte| case.has_digit(*byte)) {
                    return Ok(MatchSet::None);
                }
                let packed = streams.get(*packed)?.bytes;
                if part.len() == digits {
                    return context.search_packed(packed, part, count);
                }
                context.charge(packed.len())?;
                Ok(search_unpacked(packed, digits, *case, count, kind, part))
            }
            ColumnEncoding::Dictionary { .. } | ColumnEncoding::Raw { .. } | ColumnEncoding::Fixed { .. }
                if kind == MatchKind::Substring && !context.is_in_words()? =>
            {
                Ok(MatchSet::None)
            }
            ColumnEncoding::Dictionary { entry_count, coding, indexes, lengths, words } => {
                let words = streams.get(*words)?;
                let lengths = streams.get(*lengths)?.bytes;
                let entry_count = *entry_count as usize;
                let entries = context.search_words(&words, lengths, entry_count, kind, part)?;
                let MatchSet::Some(entries) = entries else { return Ok(MatchSet::None) };
                context.match_indexes(count, (*coding, *indexes), entry_count, &entries)
            }
            ColumnEncoding::Raw { lengths, words } => {
                let words = streams.get(*words)?;
                let lengths = streams.get(*lengths)?.bytes;
                context.search_words(&words, lengths, count, kind, part)
            }
            ColumnEncoding::Fixed { value_len, words } => {
                let words = streams.get(*words)?;
                if !kind.fits(part, *value_len as usize) {
                    return Ok(MatchSet::None);
                }
                context.charge(words.bytes.len() / 8)?;
                Ok(search_fixed(words.bytes, *value_len as usize, count, kind, part))
            }
            ColumnEncoding::Table(table) => self.search_table(at, table, kind, range),
            ColumnEncoding::Reference(to) => context.search_restored(column, to.source.bytes(), kind, part),
        }
    }

    /// Searches the `table` in the column `at`. Its search is kept for the other parts of the needle.
    fn search_table(
        &mut self,
        at: usize,
        table: &'s Table,
        kind: MatchKind,
        range: Range<usize>,
    ) -> Result<MatchSet, SearchStop> {
        let Some(slot) = self.nested.get_mut(at) else { return Ok(MatchSet::None) };
        let nested = match slot.take() {
            Some(nested) => nested,
            None => Box::new(TableSearch::new(self.context, table, self.places.of_column(at).clone())?),
        };
        slot.insert(nested).find(kind, range)
    }
}

impl SearchContext<'_, '_> {
    /// Restores the values of `column` and searches them for `part`. `alphabet` lists all bytes that the
    /// values can contain, which often rules out a match without restoring them.
    fn search_restored(
        &self,
        column: &Column,
        alphabet: &[u8],
        kind: MatchKind,
        part: &[u8],
    ) -> Result<MatchSet, SearchStop> {
        if !part.iter().all(|byte| alphabet.contains(byte)) {
            return Ok(MatchSet::None);
        }
        self.charge(column.value_count as usize * 8)?;
        let values = self.reader.read_column(column, None)?;
        let finder = Finder::new(part);
        if finder.find(&values.bytes).is_none() {
            return Ok(MatchSet::None);
        }
        let is_match = |value: &[u8]| match kind {
            MatchKind::Substring => finder.find(value).is_some(),
            _ => kind.matches(value, part),
        };
        Ok(MatchSet::from_fn(values.spans.len(), |at| is_match(values.spans[at].bytes_in(&values.bytes))))
    }

    /// Searches numbers for `part`, which has only digits.
    fn search_numbers(
        &self,
        numbers: &[u64],
        fixed_digits: u8,
        kind: MatchKind,
        part: &[u8],
    ) -> Result<MatchSet, SearchStop> {
        let digit_value = |digit: &u8| u64::from(digit.wrapping_sub(b'0'));
        let part_value =
            part.iter().fold(0u64, |value, digit| value.wrapping_mul(10).wrapping_add(digit_value(digit)));
        if kind == MatchKind::Exact {
            return Ok(MatchSet::from_fn(numbers.len(), |at| numbers.get(at) == Some(&part_value)));
        }
        // A number that contains these digits cannot be smaller than the number that they spell.
        let candidates = || numbers.iter().enumerate().filter(|(_, number)| **number >= part_value);
        self.charge(candidates().count() * 8)?;
        let mut matches = Bitmap::new(numbers.len());
        let mut text = [0; DECIMAL_BYTES_MAX];
        for (at, number) in candidates() {
            let end = write_decimal(*number, fixed_digits, &mut text, 0);
            if kind.matches(&text[..end], part) {
                matches.insert(at);
            }
        }
        Ok(MatchSet::from_bits(matches))
    }

    /// Values of a dictionary column whose entries are in `entries`.
    pub fn match_indexes(
        &self,
        count: usize,
        (coding, indexes): (IndexCoding, StreamId),
        entry_count: usize,
        entries: &Bitmap,
    ) -> Result<MatchSet, SearchStop> {
        self.charge(count * 2)?;
        let stored = self.reader.streams.get(indexes)?.bytes;
        if let Some(bytes) = coding.as_bytes(stored, count) {
            let is_match: [bool; 256] = std::array::from_fn(|index| entries.contains(index));
            return Ok(MatchSet::from_fn(count, |at| {
                bytes.get(at).is_some_and(|index| is_match[usize::from(*index)])
            }));
        }
        let indexes = self.reader.read_indexes((coding, indexes), count, entry_count)?;
        Ok(MatchSet::from_fn(count, |at| {
            indexes.get(at).is_some_and(|index| entries.contains(*index as usize))
        }))
    }

    /// Searches packed values for `digits`, which are as long as a value.
    fn search_packed(&self, packed: &[u8], digits: &[u8], count: usize) -> Result<MatchSet, SearchStop> {
        self.charge(packed.len() / 8)?;
        let mut packed_digits = Vec::new();
        hex::pack(digits, &mut packed_digits);
        Ok(search_fixed(packed, packed_digits.len(), count, MatchKind::Exact, &packed_digits))
    }

    /// Searches `count` values of the given lengths for `part`.
    fn search_words(
        &self,
        words: &StreamBytes<'_>,
        lengths: &[u8],
        count: usize,
        kind: MatchKind,
        part: &[u8],
    ) -> Result<MatchSet, SearchStop> {
        self.charge(words.bytes.len() / 8)?;
        let finder = Finder::new(part);
        let Some(first) = finder.find(words.bytes) else { return Ok(MatchSet::None) };
        self.charge(lengths.len())?;
        let spans = value_spans(lengths, words, count)?;
        if kind != MatchKind::Substring {
            self.charge(count)?;
            return Ok(MatchSet::from_fn(count, |at| {
                spans.get(at).is_some_and(|span| kind.matches(span.bytes_in(words.section), part))
            }));
        }
        // Searches the concatenated values in one pass, and then finds the value that contains each occurrence.
        let mut matches = Bitmap::new(count);
        let mut at = first;
        let mut value = 0;
        loop {
            let start = (words.start + at) as u32;
            let rest = spans.get(value..).unwrap_or(&[]);
            value += rest.partition_point(|span| end(*span) <= start);
            let Some(span) = spans.get(value) else { break };
            // An occurrence that crosses the end of its value is no match. After a match, skip to the next
            // value.
            if start + part.len() as u32 <= end(*span) {
                matches.insert(value);
                at = end(*span) as usize - words.start;
            } else {
                at += 1;
            }
            match words.bytes.get(at..).and_then(|rest| finder.find(rest)) {
                Some(found) => at += found,
                None => break,
            }
        }
        Ok(MatchSet::from_bits(matches))
    }
}

fn end(span: Span) -> u32 {
    span.start + span.len
}

/// Searches values of `value_len` bytes each, without separators, for `part`.
fn search_fixed(bytes: &[u8], value_len: usize, count: usize, kind: MatchKind, part: &[u8]) -> MatchSet {
    let finder = Finder::new(part);
    let mut matches = Bitmap::new(count);
    let mut at = 0;
    while let Some(found) = bytes.get(at..).and_then(|rest| finder.find(rest)) {
        let start = at + found;
        let value = start / value_len.max(1);
        let value_bytes = bytes.get(value * value_len..(value + 1) * value_len).unwrap_or(&[]);
        if kind.matches(value_bytes, part) {
            matches.insert(value);
            at = (value + 1) * value_len;
        } else {
            at = start + 1;
        }
    }
    MatchSet::from_bits(matches)
}

/// Searches packed values for digits that are shorter than a value.
fn search_unpacked(
    packed: &[u8],
    digits: usize,
    case: HexCase,
    count: usize,
    kind: MatchKind,
    part: &[u8],
) -> MatchSet {
    let unpacker = HexUnpacker::new(case);
    let mut unpacked = Vec::with_capacity(count * digits);
    for value in packed.chunks_exact(hex::packed_len(digits).max(1)) {
        unpacker.unpack(value, digits, &mut unpacked);
    }
    search_fixed(&unpacked, digits, count, kind, part)
}

/// Whether `part` could match a number with this layout, judging only by its digits and their count.
fn can_match_number(layout: &IntegerLayout, kind: MatchKind, part: &[u8]) -> bool {
    if !part.iter().all(u8::is_ascii_digit) {
        return false;
    }
    match layout.fixed_digits {
        0 => {
            let is_at_start = matches!(kind, MatchKind::Exact | MatchKind::Prefix);
            let has_leading_zero = is_at_start && part.len() > 1 && part[0] == b'0';
            part.len() <= layout.digits_max() && !has_leading_zero
        }
        digits => kind.fits(part, usize::from(digits)) && part.len() <= DIGITS_MAX,
    }
}
