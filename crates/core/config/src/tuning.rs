//! Internal parameters that have no configuration key. They are defined here, and not in the crates that read
//! them, because tests change them.

use base::unit::{ByteSize, Period};

/// Values without a key.
#[derive(Clone, Debug, PartialEq)]
pub struct Tuning {
    /// A segment of the write-ahead log is closed at this size.
    pub wal_segment: ByteSize,
    /// Maximum size of the write-ahead log. Beyond it, the rows that keep its oldest segments are written to
    /// blocks.
    pub wal_size: ByteSize,
    /// A push waits this long for memory before it is rejected.
    pub append_timeout: Period,
    /// Maximum size of text and metadata in a block, before compression.
    pub block_bytes: ByteSize,
    /// Amount of uncompressed text in blocks above which it pays to let another querier count the rows.
    pub count_piece: ByteSize,
    /// Interval between checks of a store for background work.
    pub tick: Period,
    /// Queries of one tenant that may wait to run. Further ones are rejected with status 429.
    pub max_outstanding_per_tenant: usize,
}

impl Default for Tuning {
    fn default() -> Self {
        Self {
            wal_segment: ByteSize(128 << 20),
            wal_size: ByteSize(4 << 30),
            append_timeout: Period::seconds(5),
            block_bytes: ByteSize(128 << 20),
            count_piece: ByteSize(1 << 30),
            tick: Period::seconds(1),
            max_outstanding_per_tenant: 2048,
        }
    }
}
