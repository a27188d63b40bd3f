//! Times of rows (`docs/internals/format/page.md`, "TIMES").
//!
//! A long run has a column of its own, and shorter neighbouring runs share one. A *rise* is the difference
//! between two neighbouring times. A column stores each rise minus the smallest rise of its run, so runs of
//! steady but different rates can share a column at no cost. The times 100, 110, 120, 135 are stored as the
//! first time 100, the smallest rise 10, and the numbers 0, 0, 5.

use crate::codec::{self, Codec};
use base::{Error, Result};
use model::varint::{self, unzigzag, zigzag};
use std::ops::Range;

/// A run with at least this many rows gets its own column. Each column costs 15 µs and about 40 bytes, which outweighs the savings for a
/// shorter run.
const OWN_COLUMN_ROWS: usize = 512;

/// Appends the times of `runs`, each of which must ascend and have at least one row.
///
/// # Errors
/// [`base::ErrorKind::Bug`] if pco fails.
pub fn encode<'a>(runs: impl IntoIterator<Item = &'a [i64]>, out: &mut Vec<u8>) -> Result<Codec> {
    let mut section = SectionEncoder::default();
    let mut column = ColumnEncoder::default();
    for run in runs {
        if run.len() >= OWN_COLUMN_ROWS {
            section.finish_column(&mut column)?;
        }
        column.add(run);
        if run.len() >= OWN_COLUMN_ROWS {
            section.finish_column(&mut column)?;
        }
    }
    section.finish_column(&mut column)?;
    varint::put(out, section.columns);
    out.extend_from_slice(&section.heads);
    out.extend_from_slice(&section.content);
    Ok(Codec::Rises)
}

#[derive(Default)]
struct SectionEncoder {
    /// Number of columns.
    columns: u64,
    /// The number of runs and the length in bytes of each column.
    heads: Vec<u8>,
    content: Vec<u8>,
}

/// Encodes the runs of one column.
#[derive(Default)]
struct ColumnEncoder {
    runs: u64,
    /// For each run, its first timestamp as a delta from the previous run's first timestamp, followed by its smallest rise.
    heads: Vec<u8>,
    /// First time of the last run.
    first_ns: i64,
    /// Rises of all runs, less the smallest rise of their run.
    rises: Vec<u64>,
}

impl ColumnEncoder {
    fn add(&mut self, run: &[i64]) {
        let Some(first_ns) = run.first() else { return };
        varint::put(&mut self.heads, zigzag(first_ns.wrapping_sub(self.first_ns)));
        (self.first_ns, self.runs) = (*first_ns, self.runs + 1);
        let rises = || run.windows(2).map(|pair| pair[1].wrapping_sub(pair[0]) as u64);
        if let Some(least) = rises().min() {
            varint::put(&mut self.heads, least);
            self.rises.extend(rises().map(|rise| rise - least));
        }
    }
}

impl SectionEncoder {
    /// Writes a column and resets it. Does nothing if it has no runs.
    fn finish_column(&mut self, column: &mut ColumnEncoder) -> Result<()> {
        if column.runs > 0 {
            let start = self.content.len();
            self.content.extend_from_slice(&column.heads);
            if !column.rises.is_empty() {
                codec::compress_multiples(&column.rises, common_divisor(&column.rises), &mut self.content)?;
            }
            self.columns += 1;
            varint::put(&mut self.heads, column.runs);
            varint::put(&mut self.heads, (self.content.len() - start) as u64);
            *column = ColumnEncoder::default();
        }
        Ok(())
    }
}

/// Greatest common divisor of `numbers`. For example, it is a multiple of 1,000,000 if all times are whole
/// milliseconds.
fn common_divisor(numbers: &[u64]) -> u64 {
    let mut divisor = 0;
    for number in numbers {
        let mut rest = *number;
        while rest != 0 {
            (divisor, rest) = (rest, divisor % rest);
        }
        if divisor == 1 {
            break;
        }
    }
    divisor
}

/// Decodes the times of all rows. `run_rows` has each run's row count, and `codec` is the section's codec.
/// Rows of runs for which `is_needed` is false may get the time 0.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(
    mut stored: &[u8],
    codec: Codec,
    run_rows: &[u32],
    is_needed: impl Fn(usize) -> bool,
) -> Result<Vec<i64>> {
    let input = &mut stored;
    let columns = take_column_heads(input, run_rows.len())?;
    let row_count = |runs: &[u32]| runs.iter().map(|rows| *rows as usize).sum::<usize>();
    let mut ts_ns = vec![0; row_count(run_rows)];
    let mut rest = ts_ns.as_mut_slice();
    for (runs, length) in columns {
        let (column, later) = input.split_at_checked(length).ok_or_else(corrupt)?;
        *input = later;
        let column_rows = run_rows.get(runs.clone()).ok_or_else(corrupt)?;
        let (column_ts_ns, later) = rest.split_at_mut(row_count(column_rows));
        rest = later;
        if !runs.clone().any(&is_needed) {
            continue;
        }
        match codec {
            Codec::Rises => {
                decode_rises(column, column_rows, column_ts_ns, |run| is_needed(runs.start + run))?;
            }
            _ => codec::decompress_numbers(column, column_ts_ns)?,
        }
    }
    Ok(ts_ns)
}

/// Reads the runs and the length in bytes of each column. The columns must contain all `run_count` runs.
fn take_column_heads(input: &mut &[u8], run_count: usize) -> Result<Vec<(Range<usize>, usize)>> {
    let count = varint::take(input).filter(|count| *count <= run_count as u64).ok_or_else(corrupt)?;
    let mut heads = Vec::new();
    let mut next = 0usize;
    for _ in 0..count {
        let runs = varint::take(input).and_then(|v| usize::try_from(v).ok()).ok_or_else(corrupt)?;
        let length = varint::take(input).and_then(|v| usize::try_from(v).ok()).ok_or_else(corrupt)?;
        let end = next.checked_add(runs).filter(|end| *end <= run_count).ok_or_else(corrupt)?;
        heads.push((next..end, length));
        next = end;
    }
    if next == run_count { Ok(heads) } else { Err(corrupt()) }
}

fn corrupt() -> Error {
    Error::corrupt("times: wrong columns")
}

/// Decodes the runs of one column for which `is_needed` returns true into `ts_ns`, which has room for all rows of the column.
fn decode_rises(
    mut column: &[u8],
    run_rows: &[u32],
    ts_ns: &mut [i64],
    is_needed: impl Fn(usize) -> bool,
) -> Result<()> {
    let mut first_ns = 0i64;
    let mut heads = Vec::with_capacity(run_rows.len());
    for rows in run_rows {
        first_ns = first_ns.wrapping_add(unzigzag(varint::take(&mut column).ok_or_else(corrupt)?));
        let least_rise = if *rows > 1 { varint::take(&mut column).ok_or_else(corrupt)? } else { 0 };
        heads.push((first_ns, least_rise));
    }
    let mut rises = vec![0u64; ts_ns.len().saturating_sub(run_rows.len())];
    match rises.is_empty() {
        true if column.is_empty() => {}
        true => return Err(corrupt()),
        false => codec::decompress_numbers(column, &mut rises)?,
    }
    let mut ts_ns = ts_ns;
    let mut rises = rises.as_slice();
    for (run, (rows, (first_ns, least_rise))) in run_rows.iter().zip(heads).enumerate() {
        let (run_ts_ns, later_ts_ns) = ts_ns.split_at_mut_checked(*rows as usize).ok_or_else(corrupt)?;
        let rise_count = run_ts_ns.len().saturating_sub(1);
        let (run_rises, later_rises) = rises.split_at_checked(rise_count).ok_or_else(corrupt)?;
        (ts_ns, rises) = (later_ts_ns, later_rises);
        let Some((first, others)) = run_ts_ns.split_first_mut().filter(|_| is_needed(run)) else { continue };
        *first = first_ns;
        let mut now_ns = first_ns;
        for (time, rise) in others.iter_mut().zip(run_rises) {
            now_ns = now_ns.wrapping_add(least_rise.wrapping_add(*rise) as i64);
            *time = now_ns;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
