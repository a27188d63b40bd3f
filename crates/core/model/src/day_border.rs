//! Times at which label aggregation cuts series at midnight UTC (`docs/internals/design/retention.md#label-aggregation`).
//!
//! Scraped samples have whole milliseconds, so these times identify a cut. They are stored and must never change.

use base::unit::DAY_NS;

/// Distance from midnight of the last sample before a cut.
pub const END_NS: i64 = -1;
/// Distance from midnight of the staleness marker that ends a day.
pub const MARKER_NS: i64 = 1;
/// Distance from midnight of the first sample after a cut.
pub const START_NS: i64 = 2;

/// Whether a sample at `ts_ns` is the last one before a cut.
pub fn is_end(ts_ns: i64) -> bool {
    ts_ns.rem_euclid(DAY_NS) == DAY_NS + END_NS
}

/// Whether a sample at `ts_ns` is the first one after a cut.
pub fn is_start(ts_ns: i64) -> bool {
    ts_ns.rem_euclid(DAY_NS) == START_NS
}

/// A quick test without division: if it returns false, neither time satisfies [`is_start`] or [`is_end`].
/// Midnight is a multiple of 4 ns, while the times 1 ns before it and 2 ns after it are not.
#[inline]
pub fn may_be_cut(first_ns: i64, last_ns: i64) -> bool {
    (first_ns | last_ns) & 3 != 0
}

/// Whether an aggregated series can have a sample at `ts_ns`.
pub fn is_on_grid(ts_ns: i64) -> bool {
    ts_ns % base::unit::MINUTE_NS == 0 || is_start(ts_ns) || is_end(ts_ns)
}
