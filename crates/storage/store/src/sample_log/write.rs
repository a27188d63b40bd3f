//! Encodes records of samples.

use super::{EXACT_TIME, FLOAT, HAS_COUNT, HAS_LABELS, KIND_BITS, MAGIC, MS_NS, ROW, SERIES_FLAG_BITS};
use crate::decimals::{SCALES, put_number, to_integer};
use bytes::Bytes;
use hashbrown::HashTable;
use model::batch::BatchStream;
use model::varint::{self, zigzag};
use model::{Batch, RowRef, decode_float};

/// Series of one tenant whose labels are in the current segment of the WAL.
#[derive(Debug, Default)]
pub struct LoggedSeries {
    segment: u64,
    /// The series, in the order in which their labels were written.
    series: Vec<NumberedSeries>,
    /// Positions in `series`, by fingerprint.
    positions: HashTable<u32>,
    next_number: u32,
}

/// Series with its number. Fingerprint and check together identify its labels.
#[derive(Clone, Copy, Debug)]
struct NumberedSeries {
    fingerprint: u64,
    /// [`BatchStream::label_check`].
    label_check: u64,
    number: u32,
}

impl NumberedSeries {
    fn is_same(&self, other: &Self) -> bool {
        (self.fingerprint, self.label_check) == (other.fingerprint, other.label_check)
    }
}

/// Record that is ready to be written.
#[derive(Debug)]
pub struct EncodedRecord {
    /// Content of the record.
    pub payload: Bytes,
    /// Segment in which the references of the record hold.
    segment: u64,
    has_references: bool,
    /// Series whose labels the record has.
    new: Vec<NumberedSeries>,
}

impl LoggedSeries {
    /// Encodes the samples of `batch` for the current segment.
    pub fn encode(&mut self, batch: &Batch) -> EncodedRecord {
        let mut out = Vec::with_capacity(64 + 16 * batch.row_count() as usize);
        out.extend_from_slice(MAGIC);
        varint::put(&mut out, self.segment);
        out.extend_from_slice(&batch.received_ns().to_le_bytes());
        varint::put_bytes(&mut out, batch.tenant().as_str().as_bytes());
        let mut new = Vec::new();
        let mut has_references = false;
        let mut last_ns = 0;
        let mut last_number = 0;
        let mut next_position = 0;
        for stream in batch.streams() {
            let count = if stream.row_count == 1 { 0 } else { HAS_COUNT };
            let (number, flags, labels) = match self.find(&stream, next_position) {
                Ok((position, number)) => {
                    has_references = true;
                    next_position = position + 1;
                    (number, count, None)
                }
                Err(one) => {
                    new.push(one);
                    (one.number, count | HAS_LABELS, Some(stream.labels))
                }
            };
            let number = i64::from(number);
            varint::put(&mut out, zigzag(number - last_number) << SERIES_FLAG_BITS | flags);
            last_number = number;
            if let Some(labels) = labels {
                varint::put_bytes(&mut out, labels.bytes());
            }
            if count != 0 {
                varint::put(&mut out, stream.row_count);
            }
            if let Some((ts_ns, value)) = stream.only_float() {
                put_time(&mut out, ts_ns, last_ns);
                last_ns = ts_ns;
                put_float(&mut out, value);
                continue;
            }
            for row in stream.rows() {
                put_time(&mut out, row.ts_ns, last_ns);
                last_ns = row.ts_ns;
                put_value(&mut out, &row);
            }
        }
        EncodedRecord { payload: out.into(), segment: self.segment, has_references, new }
    }

    /// Returns the position and the number of a series in the current segment. If the segment does not have
    /// its labels, returns `Err` with a new number for it. Senders repeat their series in the same order, so
    /// the position `likely` is tried first.
    #[inline]
    fn find(&mut self, stream: &BatchStream<'_>, likely: u32) -> Result<(u32, u32), NumberedSeries> {
        let fingerprint = stream.fingerprint();
        let label_check = stream.label_check();
        let new = NumberedSeries { fingerprint, label_check, number: self.next_number };
        if let Some(position) = self.position(&new, likely)
            && let Some(known) = self.series.get(position as usize)
        {
            return Ok((position, known.number));
        }
        self.next_number = new.number.wrapping_add(1);
        Err(new)
    }

    /// Position of a series with the same labels.
    #[inline]
    fn position(&self, one: &NumberedSeries, likely: u32) -> Option<u32> {
        let is_same =
            |position: &u32| self.series.get(*position as usize).is_some_and(|known| known.is_same(one));
        if is_same(&likely) {
            return Some(likely);
        }
        self.positions.find(one.fingerprint, is_same).copied()
    }

    /// Notes that `record` was written to `segment`. Returns false if it cannot be read there, because it refers to labels in
    /// another segment. Then the samples must be encoded and written again.
    pub fn add_written(&mut self, record: EncodedRecord, segment: u64) -> bool {
        if segment > self.segment {
            (self.segment, self.next_number) = (segment, 0);
            (self.series, self.positions) = (Vec::new(), HashTable::new());
        }
        if record.segment != segment {
            return !record.has_references;
        }
        if self.segment == segment {
            record.new.into_iter().for_each(|one| self.add(one));
        }
        true
    }

    fn add(&mut self, one: NumberedSeries) {
        let position = self.series.len() as u32;
        // A record that was encoded at the same time may have the labels, too.
        if self.position(&one, position).is_none() {
            self.series.push(one);
            let fingerprint = |at: &u32| self.series.get(*at as usize).map_or(0, |known| known.fingerprint);
            self.positions.insert_unique(one.fingerprint, position, fingerprint);
        }
    }
}

/// Appends `ts_ns`. A whole number of milliseconds after `last_ns` becomes an even varint. Any other time
/// becomes the odd marker `EXACT_TIME`, followed by the time itself.
fn put_time(out: &mut Vec<u8>, ts_ns: i64, last_ns: i64) {
    let delta_ns = ts_ns.wrapping_sub(last_ns);
    if delta_ns % MS_NS == 0 {
        varint::put(out, zigzag(delta_ns / MS_NS) << 1);
    } else {
        varint::put(out, EXACT_TIME);
        out.extend_from_slice(&ts_ns.to_le_bytes());
    }
}

/// Appends the value of a sample.
fn put_value(out: &mut Vec<u8>, row: &RowRef<'_>) {
    let Some(value) = decode_float(row.body).filter(|_| row.metadata.is_empty()) else {
        varint::put(out, ROW);
        varint::put_bytes(out, row.body);
        varint::put_bytes(out, row.metadata.bytes());
        return;
    };
    put_float(out, value);
}

/// Appends a float, as an integer if that restores the same bits.
fn put_float(out: &mut Vec<u8>, value: f64) {
    for (kind, scale) in (0..).zip(SCALES) {
        if let Some(integer) = to_integer(value, scale) {
            return put_number(out, zigzag(integer) << KIND_BITS | kind);
        }
    }
    varint::put(out, FLOAT);
    out.extend_from_slice(&value.to_bits().to_le_bytes());
}
