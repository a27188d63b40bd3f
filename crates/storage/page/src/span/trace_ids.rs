//! Trace ids: each distinct id once, and the number of each row's id.
//!
//! Traces are numbered in order of first occurrence. Spans of one trace are close together, and concurrent
//! traces have similar numbers. So each row stores a small code: 0 for a new trace, and otherwise 1 plus the
//! zigzag-encoded difference from the previous row's trace number. The traces A B B A have the numbers 0 1 1
//! 0 and the codes 0 0 1 2.

use super::parts::TRACE_ID_BYTES;
use crate::bitmap::Bitmap;
use crate::planes;
use base::{Error, Result};
use hashbrown::HashMap;
use model::span::TraceId;
use model::varint::{unzigzag, zigzag};

/// Encodes one trace id per row.
#[derive(Debug, Default)]
pub struct TraceIdEncoder {
    numbers_by_id: HashMap<TraceId, u32, foldhash::fast::RandomState>,
    ids: Vec<u8>,
    /// Number of each row's trace.
    pub numbers: Vec<u32>,
    codes: Vec<u32>,
}

impl TraceIdEncoder {
    /// Adds the trace id of the next row.
    pub fn add(&mut self, id: TraceId) {
        let next = self.numbers_by_id.len() as u32;
        let last = self.numbers.last().copied().unwrap_or(0);
        let number = *self.numbers_by_id.entry(id).or_insert(next);
        if number == next {
            self.ids.extend_from_slice(&id);
            self.codes.push(0);
        } else {
            self.codes.push(1 + zigzag(i64::from(number) - i64::from(last)) as u32);
        }
        self.numbers.push(number);
    }

    /// Number of distinct ids.
    pub fn count(&self) -> usize {
        self.numbers_by_id.len()
    }

    /// Content of two sections: the distinct ids, and the code of each row.
    pub fn finish(self) -> (Vec<u8>, Vec<u8>) {
        (self.ids, planes::encode(&self.codes))
    }
}

/// Decoded trace ids.
#[derive(Debug)]
pub struct TraceIds {
    /// Distinct ids without separators.
    pub ids: Vec<u8>,
    /// Number of each row's trace, less than [`TraceIds::count`].
    pub numbers: Vec<u32>,
}

impl TraceIds {
    /// Decodes the sections that [`TraceIdEncoder::finish`] returned for `rows` rows.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn read(ids: Vec<u8>, codes: &[u8], rows: usize) -> Result<Self> {
        let corrupt = || Error::corrupt("spans: wrong trace ids");
        let mut numbers = planes::decode(codes, rows)?;
        let mut count = 0i64;
        let mut last = 0i64;
        for number in &mut numbers {
            let is_new = *number == 0;
            let known = last + unzigzag(u64::from(number.wrapping_sub(1)));
            // New and known traces alternate unpredictably, so a branch would often be mispredicted.
            last = std::hint::select_unpredictable(is_new, count, known);
            count += i64::from(is_new);
            if !(0..count).contains(&last) {
                return Err(corrupt());
            }
            *number = last as u32;
        }
        if ids.len() != TRACE_ID_BYTES * count as usize {
            return Err(corrupt());
        }
        Ok(Self { ids, numbers })
    }

    /// Number of distinct ids.
    pub fn count(&self) -> usize {
        self.ids.len() / TRACE_ID_BYTES
    }

    /// Trace id of `row`; zeros if there is no such row.
    pub fn get(&self, row: usize) -> TraceId {
        let id = self.numbers.get(row).and_then(|number| self.ids.get(TRACE_ID_BYTES * *number as usize..));
        id.and_then(|ids| ids.first_chunk()).copied().unwrap_or_default()
    }

    /// Rows with this trace id.
    pub fn find(&self, id: &TraceId) -> Bitmap {
        let mut rows = Bitmap::new(self.numbers.len());
        if let Some(number) = self.ids.as_chunks::<TRACE_ID_BYTES>().0.iter().position(|known| known == id) {
            let numbers = self.numbers.iter().enumerate();
            numbers.filter(|(_, other)| **other as usize == number).for_each(|(row, _)| rows.insert(row));
        }
        rows
    }
}
