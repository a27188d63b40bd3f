//! Samples in the write-ahead log (`docs/internals/format/wal.md`, "Samples").
//!
//! A sample takes a few bytes, but the labels of its series take hundreds. So a record includes the labels
//! only of series that are new to its segment, and refers to the others by number. Each segment can be read
//! without the earlier ones, which may be gone.
//!
//! The segment of a record is known only when it is written. If a record with references lands in another
//! segment than the one it was encoded for, it is encoded and written again, and readers skip the first
//! version.

mod read;
mod write;

pub use read::SeriesLogReader;
pub use write::{EncodedRecord, LoggedSeries};

/// First bytes of a record, and its version.
const MAGIC: &[u8; 4] = b"TFS\x01";

/// Flags in the lowest bits of the varint that begins a series. `HAS_LABELS` means that its labels follow.
/// `HAS_COUNT` means that its number of samples follows; otherwise it has one sample.
const HAS_LABELS: u64 = 1;
const HAS_COUNT: u64 = 2;
const SERIES_FLAG_BITS: u32 = 2;

/// A value begins with a varint whose lowest `KIND_BITS` bits give its kind. Kinds 0 to 2 are indexes into
/// [`SCALES`](crate::decimals::SCALES), and the other bits hold the scaled integer. For the kind `OTHER`, the
/// other bits distinguish `FLOAT` from `ROW`.
const OTHER: u64 = 3;
const KIND_BITS: u32 = 2;
/// Eight bytes with a float.
const FLOAT: u64 = OTHER;
/// Body and metadata of a row that is not a float.
const ROW: u64 = OTHER | 1 << KIND_BITS;

/// Nanoseconds of a millisecond, the unit of most times.
const MS_NS: i64 = 1_000_000;
/// Marks a time that is not a whole number of milliseconds after the one before. Eight bytes with the time follow.
const EXACT_TIME: u64 = 1;

/// Whether `payload` is a record of samples and not a batch.
pub fn is_record(payload: &[u8]) -> bool {
    payload.starts_with(MAGIC)
}

#[cfg(test)]
mod tests;
