//! Metadata columns that store each distinct value once (`docs/internals/format/page.md`, "Metadata").
//!
//! Nearly every span has a distinct metadata set, but most individual attributes have few values. Dictionary codes are smaller than the
//! compressed values, and faster to decode.

use super::PAGE_BYTES;
use crate::cached_page::HeapSize;
use crate::planes;
use crate::section::{SectionWriter, Tag};
use base::{Error, Result};
use hashbrown::HashMap;
use model::span_columns::OptionalTexts;
use model::varint;
use std::sync::Arc;

/// The code of a metadata set that lacks this name.
const NONE: u32 = 0;
/// The code of a value that occurs for the first time. A later occurrence has the code `FIRST_KNOWN` plus the
/// index of the value, so the values `a b a b` get the codes 1 1 2 3.
const NEW: u32 = 1;
const FIRST_KNOWN: u32 = 2;

/// Maximum total size of the restored values, over all metadata sets. Without a limit, a small damaged column
/// could restore to gigabytes.
const RESTORED_BYTES_MAX: u64 = 2 * PAGE_BYTES;

/// The values of one metadata name across all metadata sets of a page.
#[derive(Debug)]
pub struct ValueColumn<'a> {
    /// Name of the metadata.
    pub name: &'a [u8],
    /// Distinct values, in the order in which they first occur.
    pub values: Vec<&'a [u8]>,
    numbers: HashMap<&'a [u8], u32, foldhash::fast::RandomState>,
    /// For each set that has this name, in ascending order: the index of the set and the index of its value.
    entries: Vec<(u32, u32)>,
    restored_bytes: u64,
}

impl<'a> ValueColumn<'a> {
    /// An empty column for `name`.
    pub fn new(name: &'a [u8]) -> Self {
        Self { name, values: Vec::new(), numbers: HashMap::default(), entries: Vec::new(), restored_bytes: 0 }
    }

    /// Adds the value of the set with index `set`. Sets must be added in ascending order.
    pub fn add(&mut self, set: u32, value: &'a [u8]) {
        let next = self.values.len() as u32;
        let number = match self.values.as_slice() {
            [only] if *only == value => 0,
            _ => *self.numbers.entry(value).or_insert(next),
        };
        if number == next {
            self.values.push(value);
        }
        self.entries.push((set, number));
        self.restored_bytes += value.len() as u64;
    }

    /// Number of sets with the name.
    pub fn set_count(&self) -> usize {
        self.entries.len()
    }

    /// Whether values repeat often enough for a dictionary.
    pub fn is_worth_a_dictionary(&self) -> bool {
        2 * self.values.len() <= self.entries.len() && self.restored_bytes <= RESTORED_BYTES_MAX
    }

    /// Value of each of `set_count` sets.
    pub fn of_sets(&self, set_count: usize) -> impl Iterator<Item = Option<&'a [u8]>> {
        let mut entries = self.entries.iter().peekable();
        (0..set_count as u32).map(move |set| {
            let (_, number) = entries.next_if(|(other, _)| *other == set)?;
            self.values.get(*number as usize).copied()
        })
    }

    /// Writes the column of `set_count` sets as a dictionary.
    ///
    /// # Errors
    /// See [`SectionWriter::add`].
    pub fn write_dictionary(&self, tag: Tag, set_count: usize, out: &mut SectionWriter) -> Result<()> {
        let mut codes = vec![NONE; set_count];
        let mut next = 0;
        for (set, number) in &self.entries {
            let is_new = *number == next;
            next += u32::from(is_new);
            if let Some(code) = codes.get_mut(*set as usize) {
                *code = if is_new { NEW } else { FIRST_KNOWN + number };
            }
        }
        let mut raw = Vec::new();
        varint::put(&mut raw, self.values.len() as u64);
        self.values.iter().for_each(|value| varint::put(&mut raw, value.len() as u64));
        self.values.iter().for_each(|value| raw.extend_from_slice(value));
        let codes_start = raw.len();
        raw.append(&mut planes::encode(&codes));
        out.add_parts(tag, &raw, (codes_start..raw.len()).step_by(set_count.max(1)))
    }
}

/// Distinct values of a dictionary, without the sets that have them.
#[derive(Debug)]
pub struct DistinctValues {
    pub texts: Arc<OptionalTexts>,
    pub count: usize,
}

impl HeapSize for DistinctValues {
    fn heap_bytes(&self) -> usize {
        self.texts.held_bytes()
    }
}

/// A stored dictionary, split into its parts.
struct DictionaryParts<'a> {
    /// The start and end in `values` for each code. An end before the start marks a missing value.
    by_code: Vec<(u32, u32)>,
    values: &'a [u8],
    codes: &'a [u8],
}

fn corrupt() -> Error {
    Error::corrupt("metadata: wrong dictionary")
}

/// Splits a stored dictionary, which consists of the number of values (at most `count_max`), their lengths,
/// their bytes, and the byte planes of the codes.
fn split(raw: &[u8], count_max: usize) -> Result<DictionaryParts<'_>> {
    let mut rest = raw;
    let count = varint::take(&mut rest).filter(|count| *count <= count_max as u64).ok_or_else(corrupt)?;
    let mut by_code = vec![(1, 0); FIRST_KNOWN as usize];
    let mut end = 0u32;
    for _ in 0..count {
        let length = varint::take(&mut rest).and_then(|length| u32::try_from(length).ok());
        let start = end;
        end = length.and_then(|length| end.checked_add(length)).ok_or_else(corrupt)?;
        by_code.push((start, end));
    }
    let (values, codes) = rest.split_at_checked(end as usize).ok_or_else(corrupt)?;
    Ok(DictionaryParts { by_code, values, codes })
}

/// Decodes only the distinct values of a dictionary. There may be at most `count_max` of them.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read_values(raw: &[u8], count_max: usize) -> Result<DistinctValues> {
    let DictionaryParts { mut by_code, values, .. } = split(raw, count_max)?;
    let places = by_code.split_off(FIRST_KNOWN as usize);
    Ok(DistinctValues {
        count: places.len(),
        texts: Arc::new(OptionalTexts::new(values.to_vec().into(), places)),
    })
}

/// Decodes a column that [`ValueColumn::write_dictionary`] wrote. Sets with equal values share their bytes.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn read(raw: &[u8], set_count: usize) -> Result<OptionalTexts> {
    let DictionaryParts { by_code, values, codes } = split(raw, set_count)?;
    let mut spans = vec![(1, 0); set_count];
    let mut next = FIRST_KNOWN;
    let mut restored_bytes = 0;
    for (span, code) in spans.iter_mut().zip(planes::decode(codes, set_count)?) {
        let is_new = code == NEW;
        // `next` is the code that the next new value gets, so a code from `next` upwards refers to a value
        // that has not occurred yet.
        let known = by_code.get(if is_new { next } else { code } as usize).filter(|_| code < next);
        *span = *known.ok_or_else(corrupt)?;
        next += u32::from(is_new);
        restored_bytes += u64::from(span.1.saturating_sub(span.0));
    }
    if next as usize != by_code.len() || restored_bytes > RESTORED_BYTES_MAX {
        return Err(corrupt());
    }
    Ok(OptionalTexts::new(values.to_vec().into(), spans))
}

#[cfg(test)]
mod tests;
