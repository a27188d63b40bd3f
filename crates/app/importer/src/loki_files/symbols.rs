//! The string tables of chunks and indexes.

use crate::loki_files::binary::take_size;
use base::{Error, Result};
use std::ops::Range;

const MAX_SYMBOLS: usize = 8_000_000;

/// Strings that are addressed by their position.
#[derive(Default)]
pub struct Symbols {
    text: String,
    ends: Vec<u32>,
}

impl Symbols {
    /// Decodes `count` length-prefixed strings that begin at `start`. The strings are moved together within
    /// `bytes`, whose allocation is kept, because the symbol table of an index is too large to copy. Invalid
    /// UTF-8 becomes U+FFFD.
    pub fn decode(mut bytes: Vec<u8>, mut start: usize, count: usize) -> Result<Self> {
        if count > MAX_SYMBOLS {
            return Err(Error::limit(format!(
                "the table has {count} symbols, and the limit is {MAX_SYMBOLS}"
            )));
        }
        let mut ends = Vec::with_capacity(count.min(bytes.len()));
        let mut end = 0;
        for _ in 0..count {
            let symbol =
                locate(&bytes, start).ok_or_else(|| Error::corrupt("the symbol table is truncated"))?;
            bytes.copy_within(symbol.clone(), end);
            (start, end) = (symbol.end, end + symbol.len());
            ends.push(end as u32);
        }
        bytes.truncate(end);
        Ok(match String::from_utf8(bytes) {
            Ok(text) if ends.iter().all(|end| text.is_char_boundary(*end as usize)) => Self { text, ends },
            Ok(text) => Self::from_lossy(text.as_bytes(), &ends),
            Err(error) => Self::from_lossy(error.as_bytes(), &ends),
        })
    }

    fn from_lossy(bytes: &[u8], ends: &[u32]) -> Self {
        let mut symbols = Self::default();
        let mut start = 0;
        for end in ends.iter().map(|end| *end as usize) {
            symbols.push(&String::from_utf8_lossy(&bytes[start..end]));
            start = end;
        }
        symbols
    }

    /// Appends a string and returns its position.
    pub fn push(&mut self, symbol: &str) -> usize {
        self.text.push_str(symbol);
        self.ends.push(self.text.len() as u32);
        self.ends.len() - 1
    }

    pub fn get(&self, position: usize) -> Option<&str> {
        let end = *self.ends.get(position)?;
        let start = position.checked_sub(1).map_or(0, |previous| self.ends[previous]);
        self.text.get(start as usize..end as usize)
    }
}

fn locate(bytes: &[u8], start: usize) -> Option<Range<usize>> {
    let mut rest = bytes.get(start..)?;
    let length = take_size(&mut rest)?;
    let start = bytes.len() - rest.len();
    (length <= rest.len()).then(|| start..start + length)
}
