//! Float samples of one series, in the order of arrival. They are compressed on arrival, which works well
//! because samples usually come at regular intervals and have similar values.
//!
//! Each sample begins with a byte that says how its time and its value are encoded, and these follow. If the
//! interval is the same as before and a counter has risen by 3, the sample is the byte `SAME_STEP |
//! DIFFERENCE` and one byte for the 3. A counter that is scraped at steady times thus takes two or three
//! bytes for each sample instead of 25 in an [`OpenRun`](super::run::OpenRun).
//!
//! A run consists of *segments* whose first sample depends on none before it, so that queries for the last minutes skip the others.
//! A complete segment whose values have one scale is *packed*: its times and its values become [`packed_integers`], which take about
//! one byte for each sample and are read faster.

mod tail;

use super::batch_cursor::BatchCursor;
use super::packed_integers;
use crate::decimals::{SCALES, to_integer};
use base::unit::MS_NS;
use bytes::Bytes;
use model::varint::{self, unzigzag, zigzag};
use model::{FLOAT_BODY_BYTES, ReducedRows, RowColumns, RunStats, TimeRange, decode_float, float_body};
use tail::Tail;

/// Maximum number of samples of a run.
const ROWS_MAX: u32 = 512;
/// Number of samples in a segment. A reader must decode the segment's samples that come before the ones it
/// needs, and each segment takes about 12 more bytes.
const SEGMENT_ROWS: u32 = 128;
/// The buffer grows by at least this many bytes, and otherwise by half.
const GROWTH_BYTES: usize = 48;
/// Maximum number of bytes of a sample, and of bytes that are overwritten when one is appended.
const SAMPLE_BYTES_MAX: usize = 17;
/// Largest buffer with which a run begins.
const FIRST_BYTES_MAX: usize = 512;

/// Time encodings, stored in the upper four bits of a sample's first byte: the same interval as before, a
/// change of the interval in milliseconds, or the full timestamp.
const SAME_STEP: u8 = 0;
const STEP_CHANGE: u8 = 1 << 4;
const WHOLE_TIME: u8 = 2 << 4;
/// Marks the start of a packed segment instead of a sample. The lower four bits hold the scale. The first
/// timestamp follows, then the offsets from it in milliseconds, then the values.
const PACKED: u8 = 3 << 4;
const TIME_MASK: u8 = 0xf0;
/// Value encodings, stored in the lower four bits: the same value as before, or all 64 bits. Codes from
/// [`DIFFERENCE`] on mean a delta of scaled integers, and the code selects the scale.
const SAME_VALUE: u8 = 0;
const ALL_BITS: u8 = 1;
const DIFFERENCE: u8 = 2;

/// Run of floats that receives samples.
#[derive(Debug)]
pub struct OpenFloats {
    /// Encoded samples, which continue in `tail`.
    bytes: Vec<u8>,
    tail: Tail,
    last: PreviousRow,
    stats: RunStats,
    segments: Segments,
}

/// Where the segments of a run begin.
#[derive(Clone, Copy, Debug)]
struct Segments {
    /// Offset of each segment but the first one.
    starts: [u16; (ROWS_MAX / SEGMENT_ROWS) as usize - 1],
    /// Whether each sample is newer than the one before. Only then can segments be skipped.
    is_ascending: bool,
}

/// Complete run of floats, or the first samples of one. Cheap to clone.
#[derive(Clone, Debug)]
pub struct FloatRun {
    bytes: Bytes,
    rows: u32,
    segments: Segments,
}

/// The previous sample, relative to which the next one is encoded.
#[derive(Clone, Copy, Debug, Default)]
struct PreviousRow {
    ts_ns: i64,
    /// Distance from the sample before it.
    step_ns: i64,
    value: f64,
    /// The code of the value's scale, and the value as a scaled integer. It is `None` if the value was not
    /// stored as a delta.
    integer: Option<(u8, i64)>,
}

impl PreviousRow {
    /// Returns the value as an integer, at the scale that the code `number` selects.
    #[inline]
    fn to_integer(self, number: u8) -> Option<i64> {
        match self.integer {
            Some((known, integer)) if known == number => Some(integer),
            _ => scaled(self.value, number),
        }
    }
}

/// Converts `value` to an integer, at the scale that the code `number` selects.
#[inline]
fn scaled(value: f64, number: u8) -> Option<i64> {
    to_integer(value, *SCALES.get(usize::from(number - DIFFERENCE))?)
}

impl Default for OpenFloats {
    fn default() -> Self {
        let stats = RunStats { min_ns: i64::MAX, max_ns: i64::MIN, rows: 0, bytes: 0 };
        let segments = Segments { starts: Default::default(), is_ascending: true };
        Self { bytes: Vec::new(), tail: Tail::default(), last: PreviousRow::default(), stats, segments }
    }
}

impl OpenFloats {
    /// Creates the successor of this run. The series has proved long-lived, so the buffer is preallocated.
    pub fn successor(&self) -> Self {
        Self { bytes: Vec::with_capacity(self.bytes.len().min(FIRST_BYTES_MAX)), ..Self::default() }
    }

    /// Whether the next row is a float without metadata, which this run can store losslessly. The text of the
    /// accepted rows must have been taken before.
    pub fn accepts(rows: &BatchCursor<'_, '_>) -> bool {
        next_float(rows).is_some()
    }

    /// Appends samples from the front of `rows` while they are floats and fit. Returns the number of samples that were dropped
    /// because they repeat the one before them.
    pub fn append(&mut self, rows: &mut BatchCursor<'_, '_>) -> u64 {
        let mut duplicates = 0;
        while !self.is_full()
            && let Some((ts_ns, value)) = next_float(rows)
        {
            rows.skip();
            duplicates += u64::from(!self.add(ts_ns, value));
        }
        duplicates
    }

    /// Whether no further sample fits.
    pub fn is_full(&self) -> bool {
        self.stats.rows >= u64::from(ROWS_MAX)
    }

    /// Appends a sample. Returns false, and drops it, if it repeats the one before.
    #[inline]
    pub fn add(&mut self, ts_ns: i64, value: f64) -> bool {
        let PreviousRow { ts_ns: last_ns, value: last_value, .. } = self.last;
        let is_first = self.stats.rows == 0;
        if !is_first && last_ns == ts_ns && last_value.to_bits() == value.to_bits() {
            return false;
        }
        self.segments.is_ascending &= is_first || ts_ns > self.stats.max_ns;
        self.stats.min_ns = self.stats.min_ns.min(ts_ns);
        self.stats.max_ns = self.stats.max_ns.max(ts_ns);
        if self.stats.rows.is_multiple_of(SEGMENT_ROWS.into()) {
            self.begin_segment(ts_ns, value);
        } else {
            self.put(ts_ns, value);
        }
        self.stats.rows += 1;
        self.stats.bytes += FLOAT_BODY_BYTES as u64;
        if self.stats.rows.is_multiple_of(SEGMENT_ROWS.into()) {
            self.pack_segment();
        }
        true
    }

    /// Packs the last segment, which is complete, if that is possible and makes it shorter.
    #[inline(never)]
    fn pack_segment(&mut self) -> Option<()> {
        self.move_tail();
        // The first segment has no entry in `starts`, so segment `n` (counted from 0) begins at `starts[n -
        // 1]`.
        let before = (self.stats.rows as usize / SEGMENT_ROWS as usize).checked_sub(2);
        let start = before.and_then(|at| self.segments.starts.get(at)).map_or(0, |start| usize::from(*start));
        // A series keeps the finest scale that it has needed, so the last sample's scale suits the other
        // samples.
        let number = self.last.integer.map_or(DIFFERENCE, |(number, _)| number);
        let segment = self.bytes.get(start..)?;
        let first_ns = first_time_ns(segment)?;
        let mut times_ms = [0; SEGMENT_ROWS as usize];
        let mut integers = [0; SEGMENT_ROWS as usize];
        let mut input = segment;
        let mut last = PreviousRow::default();
        for (row, (time_ms, integer)) in times_ms.iter_mut().zip(&mut integers).enumerate() {
            take_sample(&mut input, &mut last)?;
            if row == 0 {
                last.step_ns = 0;
            }
            let since_ns = last.ts_ns.wrapping_sub(first_ns);
            *time_ms = (since_ns % MS_NS == 0).then_some(since_ns / MS_NS)?;
            *integer = last.to_integer(number)?;
        }
        let mut packed = Vec::with_capacity(segment.len());
        packed.push(PACKED | number);
        packed.extend_from_slice(&first_ns.to_le_bytes());
        packed_integers::put(&times_ms, &mut packed);
        packed_integers::put(&integers, &mut packed);
        if packed.len() < segment.len() {
            self.bytes.truncate(start);
            self.bytes.extend_from_slice(&packed);
        }
        Some(())
    }

    /// Appends the first sample of a segment. It is encoded relative to zero, so that decoding can begin
    /// here.
    fn begin_segment(&mut self, ts_ns: i64, value: f64) {
        let segment = self.stats.rows as usize / SEGMENT_ROWS as usize;
        if let Some(start) = segment.checked_sub(1).and_then(|at| self.segments.starts.get_mut(at)) {
            *start = self.bytes.len() as u16;
        }
        self.last = PreviousRow::default();
        self.put(ts_ns, value);
        self.last.step_ns = 0;
    }

    /// Moves the bytes of the tail to the main buffer.
    #[inline(never)]
    fn move_tail(&mut self) {
        if self.bytes.capacity() - self.bytes.len() < self.tail.len() {
            self.bytes.reserve_exact(GROWTH_BYTES.max(self.bytes.len() / 2));
        }
        self.bytes.extend_from_slice(self.tail.bytes());
        self.tail.clear();
    }

    /// Returns a copy of all encoded samples.
    fn all_bytes(&self) -> Vec<u8> {
        [self.bytes.as_slice(), self.tail.bytes()].concat()
    }

    /// Encodes a sample. Its first byte is reserved at the start, and filled in once both encodings are
    /// known.
    fn put(&mut self, ts_ns: i64, value: f64) {
        const { assert!(ROWS_MAX as usize * SAMPLE_BYTES_MAX <= u16::MAX as usize) };
        if self.tail.room() < SAMPLE_BYTES_MAX {
            self.move_tail();
        }
        let at = self.tail.skip_byte();
        let last = self.last;
        let step_ns = ts_ns.wrapping_sub(last.ts_ns);
        let change_ns = step_ns.wrapping_sub(last.step_ns);
        let time = match change_ns {
            0 => SAME_STEP,
            _ if change_ns % MS_NS == 0 => {
                self.tail.put_number(zigzag(change_ns / MS_NS));
                STEP_CHANGE
            }
            _ => {
                self.tail.put_word(ts_ns as u64);
                WHOLE_TIME
            }
        };
        let (kind, integer) = if last.value.to_bits() == value.to_bits() {
            (SAME_VALUE, last.integer)
        } else {
            self.put_value(value)
        };
        self.tail.set(at, time | kind);
        self.last = PreviousRow { ts_ns, step_ns, value, integer };
    }

    /// Appends a value that differs from the previous one. Returns the code of its encoding, and the new
    /// value for `PreviousRow::integer`.
    fn put_value(&mut self, value: f64) -> (u8, Option<(u8, i64)>) {
        // The values of a series mostly have one scale.
        if let Some((number, before)) = self.last.integer
            && let Some(integer) = scaled(value, number)
        {
            self.tail.put_number(zigzag(integer - before));
            return (number, Some((number, integer)));
        }
        for number in (DIFFERENCE..).take(SCALES.len()) {
            if let (Some(integer), Some(before)) = (scaled(value, number), self.last.to_integer(number)) {
                self.tail.put_number(zigzag(integer - before));
                return (number, Some((number, integer)));
            }
        }
        self.tail.put_word(value.to_bits());
        (ALL_BITS, None)
    }

    /// Statistics of the samples so far.
    pub fn stats(&self) -> RunStats {
        self.stats
    }

    /// Whether each sample is newer than the one before.
    pub fn is_ascending(&self) -> bool {
        self.segments.is_ascending
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.bytes.capacity() as u64
    }

    /// Reads the fields that appending uses, so that they are in the CPU cache.
    pub fn touch(&self) -> u64 {
        self.held_bytes() ^ self.tail.len() as u64 ^ self.last.ts_ns as u64 ^ self.stats.rows
    }

    /// The first `rows` samples.
    pub fn copy_prefix(&self, rows: usize) -> FloatRun {
        FloatRun { bytes: self.all_bytes().into(), rows: self.rows_up_to(rows), segments: self.segments }
    }

    /// Samples among the first `rows` that are in `range`.
    pub fn samples(&self, rows: usize, range: TimeRange) -> ReducedRows {
        decode(&self.all_bytes(), self.segments, self.rows_up_to(rows), range)
    }

    /// All samples, without spare memory.
    pub fn close(self) -> FloatRun {
        // Only a copy is sure to free the spare capacity.
        self.copy_prefix(usize::MAX)
    }

    fn rows_up_to(&self, rows: usize) -> u32 {
        rows.min(self.stats.rows as usize) as u32
    }
}

/// Time and value of the next of `rows`, if it is a float.
fn next_float(rows: &BatchCursor<'_, '_>) -> Option<(i64, f64)> {
    let header = rows.peek().filter(|row| row.len == FLOAT_BODY_BYTES && row.set == 0)?;
    Some((header.ts_ns, decode_float(rows.row(&header).body)?))
}

impl FloatRun {
    /// Number of samples.
    pub fn len(&self) -> usize {
        self.rows as usize
    }

    /// Bytes of memory.
    pub fn held_bytes(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// The first `rows` samples.
    pub fn prefix(&self, rows: usize) -> Self {
        Self { rows: self.rows.min(rows as u32), ..self.clone() }
    }

    /// Samples among the first `rows` that are in `range`.
    pub fn samples(&self, rows: usize, range: TimeRange) -> ReducedRows {
        decode(&self.bytes, self.segments, self.rows.min(rows as u32), range)
    }

    /// All samples as rows.
    pub fn columns(&self) -> RowColumns {
        let mut ts_ns = Vec::with_capacity(self.len());
        let mut values = Vec::with_capacity(self.len());
        take_segments(&self.bytes, self.len(), &mut ts_ns, &mut values);
        let bodies = values.iter().map(|value| float_body(*value)).collect::<Vec<_>>().into_flattened();
        let ends = (0..ts_ns.len() as u32).map(|row| (row + 1) * FLOAT_BODY_BYTES as u32).collect();
        RowColumns { ts_ns, bodies: bodies.into(), ends, ..RowColumns::default() }
    }
}

/// Decodes those of the first `rows` samples that are in `range`. If the times ascend, segments outside the
/// range are skipped.
fn decode(bytes: &[u8], segments: Segments, rows: u32, range: TimeRange) -> ReducedRows {
    let is_all = range == TimeRange::ALL;
    let mut start = 0;
    let mut needed = 0..rows;
    if segments.is_ascending && !is_all {
        for (offset, row) in segments.starts.into_iter().zip((0..rows).step_by(SEGMENT_ROWS as usize).skip(1))
        {
            let Some(first_ns) = bytes.get(offset.into()..).and_then(first_time_ns) else { break };
            if first_ns <= range.start_ns {
                (start, needed.start) = (offset.into(), row);
            } else if first_ns >= range.end_ns {
                needed.end = row;
                break;
            }
        }
    }
    let mut ts_ns = Vec::with_capacity(needed.len());
    let mut values = Vec::with_capacity(needed.len());
    take_segments(bytes.get(start..).unwrap_or_default(), needed.len(), &mut ts_ns, &mut values);
    if !is_all && segments.is_ascending {
        let end = ts_ns.partition_point(|time_ns| *time_ns < range.end_ns);
        let first = ts_ns.partition_point(|time_ns| *time_ns < range.start_ns).min(end);
        ts_ns.truncate(end);
        values.truncate(end);
        ts_ns.drain(..first);
        values.drain(..first);
    } else if !is_all {
        (ts_ns, values) =
            ts_ns.into_iter().zip(values).filter(|(time_ns, _)| range.contains(*time_ns)).unzip();
    }
    ReducedRows::from_floats(ts_ns, values)
}

/// Time of the first sample of `segment`.
fn first_time_ns(mut segment: &[u8]) -> Option<i64> {
    if segment.first()? & TIME_MASK == PACKED {
        return varint::take_i64(&mut segment.get(1..)?);
    }
    let mut first = PreviousRow::default();
    take_sample(&mut segment, &mut first).map(|()| first.ts_ns)
}

/// Appends the times and the values of the first `rows` samples of `bytes`, which begin with a segment. The bytes were written by this
/// process, so they are complete.
fn take_segments(mut bytes: &[u8], rows: usize, ts_ns: &mut Vec<i64>, values: &mut Vec<f64>) -> Option<()> {
    for start in (0..rows).step_by(SEGMENT_ROWS as usize) {
        let count = (rows - start).min(SEGMENT_ROWS as usize);
        if bytes.first()? & TIME_MASK == PACKED {
            take_packed(&mut bytes, count, ts_ns, values)?;
            continue;
        }
        let mut input = bytes;
        let mut last = PreviousRow::default();
        for row in 0..count {
            take_sample(&mut input, &mut last)?;
            if row == 0 {
                last.step_ns = 0;
            }
            ts_ns.push(last.ts_ns);
            values.push(last.value);
        }
        bytes = input;
    }
    Some(())
}

/// Reads a packed segment, and appends its first `rows` samples.
fn take_packed(input: &mut &[u8], rows: usize, ts_ns: &mut Vec<i64>, values: &mut Vec<f64>) -> Option<()> {
    let number = input.split_off_first()? & !TIME_MASK;
    let scale = *SCALES.get(usize::from(number - DIFFERENCE))?;
    let first_ns = varint::take_i64(input)?;
    let mut integers = [0; SEGMENT_ROWS as usize];
    packed_integers::take(input, &mut integers)?;
    ts_ns.extend(integers.get(..rows)?.iter().map(|time_ms| first_ns.wrapping_add(time_ms * MS_NS)));
    packed_integers::take(input, &mut integers)?;
    let floats = integers.get(..rows)?.iter().map(|integer| *integer as f64);
    match number {
        DIFFERENCE => values.extend(floats),
        _ => values.extend(floats.map(|float| float / scale)),
    }
    Some(())
}

/// Reads a signed integer. Lengths of differences vary at random, so this has no branches for them.
#[inline(always)]
fn take_difference(input: &mut &[u8]) -> Option<i64> {
    if let Some(number) = varint::take_word(input) {
        return Some(unzigzag(number));
    }
    // A call with `input` itself would keep it out of registers.
    let mut rest = *input;
    let number = varint::take(&mut rest)?;
    *input = rest;
    Some(unzigzag(number))
}

/// Reads the sample after `last`, which it replaces.
#[inline(always)]
fn take_sample(input: &mut &[u8], last: &mut PreviousRow) -> Option<()> {
    let (head, rest) = input.split_first()?;
    *input = rest;
    match head & TIME_MASK {
        SAME_STEP => {}
        STEP_CHANGE => {
            let change_ns = take_difference(input)?.wrapping_mul(MS_NS);
            last.step_ns = last.step_ns.wrapping_add(change_ns);
        }
        _ => last.step_ns = varint::take_i64(input)?.wrapping_sub(last.ts_ns),
    }
    last.ts_ns = last.ts_ns.wrapping_add(last.step_ns);
    match head & !TIME_MASK {
        SAME_VALUE => {}
        ALL_BITS => (last.value, last.integer) = (f64::from_bits(varint::take_i64(input)? as u64), None),
        number => {
            let integer = last.to_integer(number)?.wrapping_add(take_difference(input)?);
            last.value = match number {
                DIFFERENCE => integer as f64,
                _ => integer as f64 / SCALES.get(usize::from(number - DIFFERENCE))?,
            };
            last.integer = Some((number, integer));
        }
    }
    Some(())
}

#[cfg(test)]
mod tests;
