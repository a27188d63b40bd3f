//! Buffers the rows of all runs of a page, column by column, before they are encoded.

use super::metadata_encoder::MetadataEncoder;
use super::{PAGE_BYTES, RunSlice, byte_range};
use base::{Error, Result};
use model::{LabelsRef, RunStats};
use std::borrow::Cow;
use std::cell::RefCell;
use std::ops::Range;

/// Largest text buffer that a thread keeps for its next page.
const REUSED_BUFFER_BYTES: usize = 2 * PAGE_BYTES as usize;

thread_local! {
    /// Text buffer of the last page of this thread. Allocating fresh memory of that size costs more than filling it.
    static TEXT_BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Rows of a page in columns.
#[derive(Debug, Default)]
pub struct RowBuffer<'a> {
    /// Number of rows of each run.
    pub run_rows: Vec<u32>,
    /// Statistics of each run.
    pub run_stats: Vec<RunStats>,
    /// Time of each row, Unix nanoseconds.
    pub ts_ns: Vec<i64>,
    /// Length of each body in bytes.
    pub lengths: Vec<u32>,
    /// Bodies without separators.
    pub text: Cow<'a, [u8]>,
    pub metadata: MetadataEncoder<'a>,
}

/// Times and bodies of one run.
#[derive(Clone, Copy, Debug)]
pub struct BufferedRun<'b> {
    /// Time of each row, Unix nanoseconds.
    pub ts_ns: &'b [i64],
    lengths: &'b [u32],
    text: &'b [u8],
}

impl<'a> RowBuffer<'a> {
    /// Collects the rows of `slices`.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] if a slice is empty or has no bodies, or if slices of a run are not in order.
    pub fn new(slices: &[RunSlice<'a>]) -> Result<Self> {
        let mut buffer = Self::default();
        let rows = slices.iter().map(|slice| slice.range.len()).sum();
        buffer.ts_ns.reserve_exact(rows);
        buffer.lengths.reserve_exact(rows);
        for slice in slices {
            buffer.add(slice)?;
        }
        buffer.text = join_bodies(slices)?;
        Ok(buffer)
    }

    /// Adds everything of a slice except its bodies.
    fn add(&mut self, slice: &RunSlice<'a>) -> Result<()> {
        let RunSlice { rows, range, .. } = slice;
        let ts_ns = rows.ts_ns.get(range.clone()).unwrap_or(&[]);
        let (Some(min_ns), Some(max_ns)) = (ts_ns.first(), ts_ns.last()) else {
            return Err(Error::bug("a run without rows was to be sealed"));
        };
        self.ts_ns.extend_from_slice(ts_ns);
        let bodies = byte_range(&rows.ends, range);
        let mut start = bodies.start as u32;
        self.lengths.extend(rows.ends.get(range.clone()).unwrap_or(&[]).iter().map(|end| {
            let length = end - start;
            start = *end;
            length
        }));
        let bytes = bodies.len() as u64 + self.add_metadata(slice);
        let stats = RunStats { min_ns: *min_ns, max_ns: *max_ns, rows: range.len() as u64, bytes };
        match (self.run_stats.last_mut(), self.run_rows.last_mut()) {
            (Some(run_stats), Some(run_rows)) if slice.continues_run => {
                if run_stats.max_ns > stats.min_ns {
                    return Err(Error::bug("slices of a run are out of order"));
                }
                *run_rows += range.len() as u32;
                run_stats.max_ns = stats.max_ns;
                run_stats.rows += stats.rows;
                run_stats.bytes += stats.bytes;
            }
            _ => {
                self.run_rows.push(range.len() as u32);
                self.run_stats.push(stats);
            }
        }
        Ok(())
    }

    /// Adds the metadata of a slice. Returns the bytes of names and values, counted for each row.
    fn add_metadata(&mut self, slice: &RunSlice<'a>) -> u64 {
        let Some(sets) = slice.metadata else {
            let pair_bytes = row_metadata(slice).map(|set| {
                let number = self.metadata.add(LabelsRef::from_canonical(set));
                self.metadata.pair_bytes(number)
            });
            return pair_bytes.sum();
        };
        // Maps each set to its number in the page and its size. An entry is filled when a row first uses the set.
        let mut page_sets: Vec<Option<(u32, u64)>> = vec![None; sets.count() + 1];
        let mut bytes = 0;
        for row in slice.range.clone() {
            let page_set = &mut page_sets[sets.number(row)];
            bytes += match page_set {
                Some((number, pair_bytes)) => {
                    self.metadata.add_repeated(*number);
                    *pair_bytes
                }
                None => {
                    let number = self.metadata.add(sets.row(row));
                    page_set.insert((number, self.metadata.pair_bytes(number))).1
                }
            };
        }
        bytes
    }

    pub fn runs(&self) -> impl Iterator<Item = BufferedRun<'_>> {
        let mut ts_ns = self.ts_ns.as_slice();
        let mut lengths = self.lengths.as_slice();
        let mut text = &*self.text;
        self.run_rows.iter().map_while(move |rows| {
            let run_ts_ns = ts_ns.split_off(..*rows as usize)?;
            let run_lengths = lengths.split_off(..*rows as usize)?;
            let bytes = run_lengths.iter().map(|length| *length as usize).sum();
            Some(BufferedRun { ts_ns: run_ts_ns, lengths: run_lengths, text: text.split_off(..bytes)? })
        })
    }

    /// Returns the text buffer to the thread, for its next page.
    pub fn recycle(self) {
        if let Cow::Owned(text) = self.text
            && text.capacity() <= REUSED_BUFFER_BYTES
        {
            TEXT_BUFFER.set(text);
        }
    }
}

impl<'b> BufferedRun<'b> {
    /// Body of each row.
    pub fn bodies(&self) -> impl ExactSizeIterator<Item = &'b [u8]> + use<'b> {
        let mut rest = self.text;
        self.lengths.iter().map(move |length| rest.split_off(..*length as usize).unwrap_or(&[]))
    }
}

/// Bodies of all slices without separators. Copies them to the thread's buffer, unless there is only one slice.
fn join_bodies<'a>(slices: &[RunSlice<'a>]) -> Result<Cow<'a, [u8]>> {
    let bodies_of = |slice: &RunSlice<'a>| {
        let bodies = slice.rows.bodies.get(byte_range(&slice.rows.ends, &slice.range));
        bodies.ok_or_else(|| Error::bug("rows without bodies were to be sealed"))
    };
    if let [slice] = slices {
        return bodies_of(slice).map(Cow::Borrowed);
    }
    let mut text = TEXT_BUFFER.take();
    text.clear();
    text.reserve(slices.iter().map(|slice| byte_range(&slice.rows.ends, &slice.range).len()).sum());
    for slice in slices {
        text.extend_from_slice(bodies_of(slice)?);
    }
    Ok(Cow::Owned(text))
}

/// Returns the canonical metadata bytes of each row, for a slice whose `rows` hold the metadata themselves.
fn row_metadata<'a>(slice: &RunSlice<'a>) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    let columns = slice.rows;
    let range: &Range<usize> = &slice.range;
    let mut start = byte_range(&columns.metadata_ends, range).start;
    let ends = columns.metadata_ends.get(range.clone()).unwrap_or(&[]);
    let rows_without_metadata = if ends.is_empty() { range.len() } else { 0 };
    let sets = ends.iter().map(move |end| {
        let set = columns.metadata.get(start..*end as usize).unwrap_or(&[]);
        start = *end as usize;
        set
    });
    sets.chain(std::iter::repeat_n(&[][..], rows_without_metadata))
}

#[cfg(test)]
mod tests;
