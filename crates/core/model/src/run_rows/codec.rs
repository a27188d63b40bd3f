//! Encoding of rows that are sent from node to node.
//!
//! The encoding starts with one byte for the kind of rows. The columns follow, each prefixed with its length.
//! Timestamps are zigzag varint deltas. Bodies and metadata are concatenated bytes, followed by the length of
//! each item as a varint. Reduced rows also have contents and counts: varints, after a byte that says whether
//! the column is present.

use super::{ReducedBodies, ReducedRows, RunRows};
use crate::labels::LabelsRef;
use crate::row::RowColumns;
use crate::varint::{self, unzigzag, zigzag};
use base::{Error, Result};
use bytes::Bytes;

const PLAIN: u8 = 0;
const REDUCED: u8 = 1;

impl RunRows {
    /// Appends the encoded rows to `out`.
    pub fn encode(self, out: &mut Vec<u8>) {
        match self.with_texts() {
            Self::Plain(RowColumns { ts_ns, bodies, ends, metadata, metadata_ends }) => {
                out.push(PLAIN);
                put_times(out, &ts_ns);
                put_texts(out, &bodies, &ends);
                put_texts(out, &metadata, &metadata_ends);
            }
            // Nodes send each other only plain rows and counts.
            Self::Spans(spans) => Self::Plain(Self::Spans(spans).into_plain()).encode(out),
            Self::Encoded(rows) => Self::Reduced(rows.into_decoded()).encode(out),
            Self::Reduced(rows) => {
                out.push(REDUCED);
                put_times(out, &rows.ts_ns);
                if let ReducedBodies::Texts { bytes, ends } = &rows.bodies {
                    put_texts(out, bytes, ends);
                }
                put_texts(out, &rows.metadata, &rows.metadata_ends);
                put_column(out, rows.contents.as_deref());
                put_column(out, rows.counts.as_deref());
            }
        }
    }

    /// Reads rows that [`RunRows::encode`] appended from the front of `bytes`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let corrupt = || Error::corrupt("another node sent damaged data");
        let rows = take(bytes).ok_or_else(corrupt)?;
        let metadata = match &rows {
            Self::Plain(rows) => (&rows.metadata, &rows.metadata_ends),
            Self::Reduced(rows) => (&rows.metadata, &rows.metadata_ends),
            Self::Spans(_) | Self::Encoded(_) => return Err(corrupt()),
        };
        let mut start = 0;
        for end in metadata.1 {
            LabelsRef::check(metadata.0.get(start..*end as usize).ok_or_else(corrupt)?)?;
            start = *end as usize;
        }
        Ok(rows)
    }
}

/// Reads rows without validating label sets. Returns `None` if the columns are truncated or inconsistent.
fn take(bytes: &mut &[u8]) -> Option<RunRows> {
    let (kind, rest) = bytes.split_first()?;
    *bytes = rest;
    let ts_ns = take_times(bytes)?;
    let (bodies, ends) = take_texts(bytes)?;
    let (metadata, metadata_ends) = take_texts(bytes)?;
    if !metadata_ends.is_empty() && metadata_ends.len() != ends.len() {
        return None;
    }
    match *kind {
        PLAIN if ends.len() == ts_ns.len() => {
            Some(RunRows::Plain(RowColumns { ts_ns, bodies, ends, metadata, metadata_ends }))
        }
        REDUCED => {
            let contents = take_column(bytes)?;
            let counts = take_column(bytes)?;
            let has_contents = match &contents {
                Some(contents) => {
                    contents.len() == ts_ns.len()
                        && contents.iter().all(|content| (*content as usize) < ends.len())
                }
                None => ends.len() == ts_ns.len(),
            };
            let fits = has_contents && counts.as_ref().is_none_or(|counts| counts.len() == ts_ns.len());
            let bodies = ReducedBodies::Texts { bytes: bodies, ends };
            let rows = ReducedRows { ts_ns, bodies, metadata, metadata_ends, contents, counts };
            fits.then_some(RunRows::Reduced(rows))
        }
        _ => None,
    }
}

fn put_times(out: &mut Vec<u8>, ts_ns: &[i64]) {
    varint::put(out, ts_ns.len() as u64);
    let mut last_ns = 0i64;
    for ts_ns in ts_ns {
        varint::put(out, zigzag(ts_ns.wrapping_sub(last_ns)));
        last_ns = *ts_ns;
    }
}

fn take_times(bytes: &mut &[u8]) -> Option<Vec<i64>> {
    let mut last_ns = 0i64;
    let times: Vec<i64> = take_numbers(bytes, |delta| {
        last_ns = last_ns.wrapping_add(unzigzag(delta));
        Some(last_ns)
    })?;
    times.is_sorted().then_some(times)
}

/// Appends texts. A projection may have left out their bytes, but not their ends.
fn put_texts(out: &mut Vec<u8>, texts: &[u8], ends: &[u32]) {
    varint::put_bytes(out, texts);
    varint::put(out, ends.len() as u64);
    let mut last = 0;
    for end in ends {
        varint::put(out, u64::from(end - last));
        last = *end;
    }
}

fn take_texts(bytes: &mut &[u8]) -> Option<(Bytes, Vec<u32>)> {
    let texts = varint::take_bytes(bytes)?;
    let mut last = 0u32;
    let ends: Vec<u32> = take_numbers(bytes, |length| {
        last = last.checked_add(u32::try_from(length).ok()?)?;
        Some(last)
    })?;
    let is_complete = texts.is_empty() || last as usize == texts.len();
    is_complete.then(|| (Bytes::copy_from_slice(texts), ends))
}

fn put_column(out: &mut Vec<u8>, column: Option<&[u32]>) {
    out.push(column.is_some().into());
    if let Some(column) = column {
        varint::put(out, column.len() as u64);
        column.iter().for_each(|number| varint::put(out, u64::from(*number)));
    }
}

/// Reads a column that `put_column` wrote. Returns `None` if the bytes are damaged, and `Some(None)` if the
/// column is absent.
fn take_column(bytes: &mut &[u8]) -> Option<Option<Vec<u32>>> {
    let (is_some, rest) = bytes.split_first()?;
    *bytes = rest;
    match is_some {
        0 => Some(None),
        1 => take_numbers(bytes, |number| u32::try_from(number).ok()).map(Some),
        _ => None,
    }
}

/// Reads a column of varints after its length.
fn take_numbers<T>(bytes: &mut &[u8], mut number: impl FnMut(u64) -> Option<T>) -> Option<Vec<T>> {
    let length = usize::try_from(varint::take(bytes)?).ok()?;
    // Each number takes at least one byte, so a corrupt length cannot cause a huge allocation.
    let mut numbers = Vec::with_capacity(length.min(bytes.len()));
    for _ in 0..length {
        numbers.push(number(varint::take(bytes)?)?);
    }
    Some(numbers)
}

#[cfg(test)]
mod tests;
