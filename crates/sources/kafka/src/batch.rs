//! Encodes and decodes Kafka record batches (format version 2), as producers send them and brokers store
//! them.
//!
//! A batch has a fixed header of 61 bytes, followed by its records, which may be compressed. Each record
//! stores its offset and time as varint deltas from those in the header. `encode` builds a batch. `Batches`
//! iterates over the batches in a fetch response, and `Records` over the records of one batch.

mod compression;

pub use compression::Compression;

use crate::protocol::NO_EPOCH;
use crate::protocol::codec::{Reader, Writer};
pub use crate::protocol::log::AbortedTransaction;
use base::unit::MS_NS;
use base::{Error, Result};
use bytes::Bytes;

/// Bytes of a batch before its records.
pub const HEADER_BYTES: usize = 61;
/// Largest batch after decompression.
const RECORDS_BYTES_MAX: u64 = 64 << 20;
/// Bytes up to the end of the base offset, which is the first field of the header.
const OFFSET_END: usize = 8;
/// Bytes up to the end of the length.
const LENGTH_END: usize = 12;
/// Position of the version, which follows the leader epoch. Kafka calls it the magic byte.
const VERSION_AT: usize = 16;
/// Bytes before the checksum.
const CHECKSUM_START: usize = 17;
/// Bytes up to the end of the checksum.
pub const CHECKSUM_END: usize = 21;
/// Bytes of the producer epoch and the base sequence, which follow the producer id.
const EPOCH_AND_SEQUENCE_BYTES: usize = size_of::<i16>() + size_of::<i32>();
/// Bytes of the attributes of a record, which the format does not use.
const RECORD_ATTRIBUTES_BYTES: usize = 1;
/// Upper bound of the bytes that a record takes besides its key, value and headers.
const RECORD_OVERHEAD_BYTES: usize = 32;
// The values that a producer without idempotence sends.
const NO_PRODUCER: i64 = -1;
const NO_PRODUCER_EPOCH: i16 = -1;
const NO_SEQUENCE: i32 = -1;
/// Length that marks a key as null.
const NULL_LENGTH: i64 = -1;
/// The encoding of an empty list of headers.
const NO_HEADERS: &[u8] = &[0];
const VERSION: u8 = 2;
/// Bits of the attributes.
const COMPRESSION: i16 = 7;
const LOG_APPEND_TIME: i16 = 8;
const TRANSACTIONAL: i16 = 16;
const CONTROL: i16 = 32;

/// A record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// Offset in its partition.
    pub offset: i64,
    /// Unix milliseconds; negative if it has no time.
    pub time_ms: i64,
    /// Key; empty if it has none.
    pub key: Bytes,
    /// Content.
    pub value: Bytes,
    /// Headers, as [`headers`] encodes them.
    pub headers: Bytes,
}

impl Record {
    /// Returns the value of the header `name`, which is compared case-insensitively.
    pub fn header(&self, name: &str) -> Option<Bytes> {
        let mut headers = Reader(self.headers.clone());
        for _ in 0..headers.varint().ok()? {
            let found = headers.varint_bytes().ok()?;
            let value = headers.varint_bytes().ok()?;
            if found.eq_ignore_ascii_case(name.as_bytes()) {
                return Some(value);
            }
        }
        None
    }

    /// Upper bound of the bytes that the record takes in a batch.
    pub fn bytes(&self) -> usize {
        self.key.len() + self.value.len() + self.headers.len() + RECORD_OVERHEAD_BYTES
    }

    /// Returns a timestamp that is the same on every read; `None` if the record has no valid time. The offset
    /// supplies the nanoseconds within the millisecond, so that equal log lines stay distinct. Each partition
    /// adds its own shift, because partitions often have similar offsets.
    pub fn time_ns(&self, partition: i32) -> Option<i64> {
        const PARTITION_STEP_NS: i64 = 618_033;
        let within_ns = (self.offset % MS_NS + i64::from(partition) * PARTITION_STEP_NS).rem_euclid(MS_NS);
        self.time_ms.checked_mul(MS_NS)?.checked_add(within_ns).filter(|_| self.time_ms > 0)
    }
}

/// Encodes the headers of a record.
pub fn headers(pairs: &[(&str, &str)]) -> Bytes {
    let mut out = Writer::default();
    out.varint(pairs.len() as i64);
    for (name, value) in pairs {
        out.varint_bytes(name.as_bytes()).varint_bytes(value.as_bytes());
    }
    out.0.into()
}

/// Returns the CRC-32C of `bytes`, the part of a batch after its checksum field.
pub fn checksum(bytes: &[u8]) -> [u8; 4] {
    (crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32Iscsi, bytes) as u32).to_be_bytes()
}

/// Encodes a batch of `records`. The broker gives them their offsets.
///
/// # Errors
/// A failure of the compressor.
pub fn encode(records: &[Record], compression: Compression) -> Result<Vec<u8>> {
    let first_ms = records.first().map_or(0, |record| record.time_ms);
    // `all` collects the encoded records. `start` is scratch space for the fields before a record's value,
    // whose size is needed for the record's length prefix.
    let mut all = Writer(Vec::with_capacity(records.iter().map(Record::bytes).sum()));
    let mut start = Writer::default();
    for (at, record) in (0..).zip(records) {
        start.0.clear();
        start.raw(&[0; RECORD_ATTRIBUTES_BYTES]).varint(record.time_ms - first_ms).varint(at);
        if record.key.is_empty() {
            start.varint(NULL_LENGTH)
        } else {
            start.varint_bytes(&record.key)
        };
        start.varint(record.value.len() as i64);
        let headers: &[u8] = if record.headers.is_empty() { NO_HEADERS } else { &record.headers };
        all.varint((start.0.len() + record.value.len() + headers.len()) as i64);
        all.raw(&start.0).raw(&record.value).raw(headers);
    }
    let body = compression.compress(all.0)?;
    let count = records.len() as i32;
    let last_ms = records.iter().map(|record| record.time_ms).max();
    let mut out = Writer(Vec::with_capacity(HEADER_BYTES + body.len()));
    let base_offset = 0;
    let checksum_placeholder = 0;
    let length = (HEADER_BYTES - LENGTH_END + body.len()) as i32;
    out.i64(base_offset).i32(length).i32(NO_EPOCH).raw(&[VERSION]).i32(checksum_placeholder);
    out.i16(compression as i16).i32(count - 1).i64(first_ms).i64(last_ms.unwrap_or(0));
    out.i64(NO_PRODUCER).i16(NO_PRODUCER_EPOCH).i32(NO_SEQUENCE).i32(count).raw(&body);
    let sum = checksum(&out.0[CHECKSUM_END..]);
    out.0[CHECKSUM_START..CHECKSUM_END].copy_from_slice(&sum);
    Ok(out.0)
}

/// The batches in a broker's response. Batches from aborted transactions, and transaction markers, yield no
/// records.
pub struct Batches {
    rest: Bytes,
    /// The aborted transactions that have not ended yet.
    aborted: Vec<AbortedTransaction>,
}

/// A batch that was read.
pub struct Batch {
    /// The batch as the broker has sent it.
    pub bytes: Bytes,
    /// Offset of its first record.
    pub offset: i64,
    /// Offset after its last record; `None` if corruption has made that uncertain.
    pub end: Option<i64>,
    /// Epoch of the leader that has appended it; negative if it has none.
    pub leader_epoch: i32,
    /// Its records, or the reason why they cannot be read.
    pub records: Result<Records>,
}

/// Fields before the records.
#[derive(Clone, Copy, Default)]
struct Header {
    offset: i64,
    attributes: i16,
    last_delta: i32,
    first_ms: i64,
    last_ms: i64,
    producer: i64,
    count: i32,
}

impl Header {
    fn read(bytes: &Bytes) -> Result<Self> {
        let mut fields = Reader(bytes.clone());
        Ok(Self {
            offset: fields.i64()?,
            attributes: fields.skip(CHECKSUM_END - OFFSET_END)?.i16()?,
            last_delta: fields.i32()?,
            first_ms: fields.i64()?,
            last_ms: fields.i64()?,
            producer: fields.i64()?,
            count: fields.skip(EPOCH_AND_SEQUENCE_BYTES)?.i32()?,
        })
    }
}

impl Batches {
    /// The batches in `bytes`, with the aborted transactions among them.
    pub fn new(bytes: Bytes, aborted: Vec<AbortedTransaction>) -> Self {
        Self { rest: bytes, aborted }
    }

    /// Checks and decompresses one batch. Returns the values for `Batch::end` and `Batch::records`.
    fn open(&mut self, bytes: &Bytes, offset: i64) -> (Option<i64>, Result<Records>) {
        if bytes.get(VERSION_AT).is_some_and(|version| *version < VERSION) {
            let error = Error::corrupt("the message has a format from before Kafka 0.11");
            return (offset.checked_add(1), Err(error));
        }
        let header = match Header::read(bytes) {
            Ok(header) => header,
            Err(error) => return (None, Err(error)),
        };
        let end = offset.checked_add(i64::from(header.last_delta) + 1);
        if bytes[CHECKSUM_START..CHECKSUM_END] != checksum(&bytes[CHECKSUM_END..]) {
            // The header itself may be damaged. Trust its end offset only if the record count agrees.
            let is_certain = i64::from(header.count) == i64::from(header.last_delta) + 1;
            return (end.filter(|_| is_certain), Err(Error::corrupt("the checksum of the batch is wrong")));
        }
        let has_begun = |transaction: &AbortedTransaction| {
            transaction.producer == header.producer && transaction.first_offset <= offset
        };
        let is_aborted = header.attributes & TRANSACTIONAL != 0 && self.aborted.iter().any(has_begun);
        // A control batch marks the end of its producer's transaction.
        if header.attributes & CONTROL != 0 {
            self.aborted.retain(|transaction| !has_begun(transaction));
        }
        if is_aborted || header.attributes & CONTROL != 0 || header.count <= 0 {
            return (end, Ok(Records { header: Header::default(), rest: Reader(Bytes::new()) }));
        }
        let body = compression::decompress(
            header.attributes & COMPRESSION,
            bytes.slice(HEADER_BYTES..),
            RECORDS_BYTES_MAX,
        );
        (end, body.map(|body| Records { header, rest: Reader(body) }))
    }
}

impl Iterator for Batches {
    type Item = Batch;

    fn next(&mut self) -> Option<Batch> {
        let mut start = Reader(self.rest.clone());
        let offset = start.i64().ok()?;
        let length = start.bytes().ok()?.len();
        let bytes = self.rest.split_to(LENGTH_END + length);
        let (end, records) = self.open(&bytes, offset);
        let leader_epoch = match bytes[LENGTH_END..] {
            [a, b, c, d, VERSION, ..] => i32::from_be_bytes([a, b, c, d]),
            _ => NO_EPOCH,
        };
        Some(Batch { bytes, offset, end, leader_epoch, records })
    }
}

/// The records of a batch, decoded one by one. The iteration ends after an error.
pub struct Records {
    header: Header,
    rest: Reader,
}

impl Records {
    fn read(&mut self) -> Result<Record> {
        let Header { offset, attributes, first_ms, last_ms, last_delta, .. } = self.header;
        let mut fields = Reader(self.rest.varint_bytes()?);
        let after_ms = fields.skip(RECORD_ATTRIBUTES_BYTES)?.varint()?;
        let delta = fields.varint()?;
        if !(0..=i64::from(last_delta)).contains(&delta) {
            return Err(Error::corrupt("the offset of a record is outside of its batch"));
        }
        Ok(Record {
            offset: offset.saturating_add(delta),
            time_ms: if attributes & LOG_APPEND_TIME == 0 {
                first_ms.saturating_add(after_ms)
            } else {
                last_ms
            },
            key: fields.varint_bytes()?,
            value: fields.varint_bytes()?,
            headers: fields.0,
        })
    }
}

impl Iterator for Records {
    type Item = Result<Record>;

    fn next(&mut self) -> Option<Result<Record>> {
        if self.header.count <= 0 {
            return None;
        }
        let record = self.read();
        self.header.count = if record.is_ok() { self.header.count - 1 } else { 0 };
        Some(record)
    }
}

#[cfg(test)]
mod tests;
