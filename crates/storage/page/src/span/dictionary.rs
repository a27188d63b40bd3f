//! A dictionary of byte strings. A row has code 0 if its value occurs for the first time, and otherwise the
//! value's index plus 1. If all values are distinct, all codes are 0 and take no space.
//!
//! For example, the rows `a, b, a, b` have the values `[a, b]`, the codes `[0, 0, 1, 2]` and, once decoded,
//! the value numbers `[0, 1, 0, 1]`.

use crate::planes;
use base::{Error, Result};
use hashbrown::HashMap;
use model::varint;

/// Encodes one value per row.
#[derive(Debug, Default)]
pub struct DictionaryEncoder<'a> {
    numbers: HashMap<&'a [u8], u32, foldhash::fast::RandomState>,
    lengths: Vec<u8>,
    values: Vec<u8>,
    codes: Vec<u32>,
    /// Value of the previous row and its number. Neighbouring rows often have equal values.
    last: Option<(&'a [u8], u32)>,
}

impl<'a> DictionaryEncoder<'a> {
    /// Adds the value of the next row.
    pub fn add(&mut self, value: &'a [u8]) {
        if let Some((_, number)) = self.last.filter(|(last, _)| *last == value) {
            return self.codes.push(number + 1);
        }
        let next = self.numbers.len() as u32;
        let number = *self.numbers.entry(value).or_insert(next);
        if number == next {
            varint::put(&mut self.lengths, value.len() as u64);
            self.values.extend_from_slice(value);
        }
        self.codes.push(if number == next { 0 } else { number + 1 });
        self.last = Some((value, number));
    }

    /// Returns the content of two sections: the distinct values, preceded by their lengths, and the code of each row.
    pub fn finish(mut self) -> (Vec<u8>, Vec<u8>) {
        self.lengths.append(&mut self.values);
        (self.lengths, planes::encode(&self.codes))
    }
}

/// Decoded dictionary with the value of each row.
#[derive(Debug)]
pub struct Dictionary {
    raw: Vec<u8>,
    /// Start and end in `raw` of each distinct value.
    spans: Vec<(u32, u32)>,
    /// Number of each row's value.
    numbers: Vec<u32>,
}

impl Dictionary {
    /// Decodes the sections that [`DictionaryEncoder::finish`] returned for `rows` rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read(raw: Vec<u8>, codes: &[u8], rows: usize) -> Result<Self> {
        Self::read_values(raw, rows)?.with_rows(codes, rows)
    }

    /// Decodes only the distinct values of `rows` rows. Their count is not stored: the list of lengths ends when their sum equals the
    /// number of remaining bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read_values(raw: Vec<u8>, rows: usize) -> Result<Self> {
        let mut rest = raw.as_slice();
        let mut end = 0u32;
        let mut spans = Vec::new();
        while rest.len() > end as usize && spans.len() < rows {
            let length = varint::take(&mut rest).and_then(|length| u32::try_from(length).ok());
            let start = end;
            end = length.and_then(|length| end.checked_add(length)).ok_or_else(corrupt)?;
            spans.push((start, end));
        }
        if rest.len() != end as usize {
            return Err(corrupt());
        }
        let values_start = (raw.len() - rest.len()) as u32;
        spans.iter_mut().for_each(|span| *span = (span.0 + values_start, span.1 + values_start));
        Ok(Self { raw, spans, numbers: Vec::new() })
    }

    /// Adds the value of each row to the result of [`Dictionary::read_values`].
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn with_rows(self, codes: &[u8], rows: usize) -> Result<Self> {
        let mut numbers = planes::decode(codes, rows)?;
        // Replace each code by the index of its value. `count` is the number of distinct values seen so far.
        let mut count = 0;
        for number in &mut numbers {
            let code = *number;
            if code > count {
                return Err(corrupt());
            }
            *number = code.checked_sub(1).unwrap_or(count);
            count += u32::from(code == 0);
        }
        if count as usize == self.spans.len() { Ok(Self { numbers, ..self }) } else { Err(corrupt()) }
    }

    /// Distinct values.
    pub fn values(&self) -> impl Iterator<Item = &[u8]> {
        let value = |(start, end): &(u32, u32)| self.raw.get(*start as usize..*end as usize).unwrap_or(&[]);
        self.spans.iter().map(value)
    }

    /// Number of each row's value.
    pub fn into_numbers(self) -> Vec<u32> {
        self.numbers
    }

    /// Value of `row`; empty if there is no such row.
    pub fn get(&self, row: usize) -> &[u8] {
        let span = self.numbers.get(row).and_then(|number| self.spans.get(*number as usize));
        span.and_then(|(start, end)| self.raw.get(*start as usize..*end as usize)).unwrap_or(&[])
    }
}

fn corrupt() -> Error {
    Error::corrupt("spans: wrong values")
}
