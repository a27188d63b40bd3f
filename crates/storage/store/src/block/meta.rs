//! Catalogue data of a block.

use crate::late_rows::LateRows;
use model::{Signal, Tenant, TimeRange};
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Description of a block in the catalogue. It is sufficient to decide whether a query needs the block, and
/// to open it with one request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BlockMeta {
    /// Key in the bucket: `<tenant>/<signal>/<day of the oldest row>/<hash of the content>.block`.
    pub name: String,
    /// Tenant that owns the rows.
    pub tenant: Tenant,
    /// Kind of the rows.
    pub signal: Signal,
    /// Time of the oldest row.
    pub min_ns: i64,
    /// Time of the newest row.
    pub max_ns: i64,
    /// Time at which the first rows were received.
    pub received_min_ns: i64,
    /// Time at which the last rows were received.
    pub received_max_ns: i64,
    /// Number of rows.
    pub rows: u64,
    /// Number of streams.
    pub streams: u32,
    /// Bytes of text and structured metadata.
    pub raw_bytes: u64,
    /// Size of the object in bytes.
    pub size_bytes: u64,
    /// Size of the tail, which [`super::Block::open`] needs, in bytes.
    pub tail_bytes: u64,
    /// How its rows were downsampled; `None` if they were not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub downsampled: Option<Downsampling>,
    /// Whether the block has the dense encoding, or a sample has shown that it would gain too little from it.
    #[serde(default, rename = "dense", skip_serializing_if = "std::ops::Not::not")]
    pub is_dense: bool,
    /// Describes the rows that arrived late, for rules. This is stored only in the catalogue, not in the
    /// object. A rewrite keeps only the arrivals of the last day.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub late: Vec<LateRows>,
}

/// How the rows of a block were downsampled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Downsampling {
    /// The longest interval to which the samples were downsampled. 0 if rows were removed for another reason.
    pub interval_ns: i64,
    /// Hash of the rules that were applied.
    pub rules: u64,
    /// Whether [segments](model::segment) stand for all samples that were removed.
    #[serde(default, rename = "segments", skip_serializing_if = "std::ops::Not::not")]
    pub has_segments: bool,
}

impl Downsampling {
    /// Whether samples were removed without segments, so that queries must connect all that are left.
    pub fn is_legacy(self) -> bool {
        self.interval_ns > 0 && !self.has_segments
    }
}

impl BlockMeta {
    /// Range of the tail in the object.
    pub fn tail_range(&self) -> Range<u64> {
        self.size_bytes.saturating_sub(self.tail_bytes)..self.size_bytes
    }

    /// Day of the oldest row, counted from the Unix epoch. The block belongs to that day.
    pub fn day(&self) -> i64 {
        self.min_ns.div_euclid(base::unit::DAY_NS)
    }

    /// Whether the block may have rows in `range`.
    pub fn overlaps(&self, range: TimeRange) -> bool {
        range.overlaps(self.min_ns, self.max_ns)
    }
}
