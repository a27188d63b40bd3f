//! Time ranges and RFC 3339.
//!
//! Timestamps are Unix nanoseconds in an `i64` everywhere, and their names end with `_ns`.

use base::{Error, Result};

/// A half-open time range: `start_ns <= t < end_ns`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeRange {
    /// First nanosecond of the range.
    pub start_ns: i64,
    /// First nanosecond after the range.
    pub end_ns: i64,
}

impl TimeRange {
    /// The range from `start_ns` up to, but not including, `end_ns`.
    pub fn new(start_ns: i64, end_ns: i64) -> Self {
        Self { start_ns, end_ns }
    }

    /// All timestamps but `i64::MAX`.
    pub const ALL: Self = Self { start_ns: i64::MIN, end_ns: i64::MAX };

    /// Whether `ts_ns` lies in the range.
    #[inline]
    pub fn contains(&self, ts_ns: i64) -> bool {
        self.start_ns <= ts_ns && ts_ns < self.end_ns
    }

    /// Whether any time from `min_ns` to `max_ns`, both included, lies in the range.
    pub fn overlaps(&self, min_ns: i64, max_ns: i64) -> bool {
        min_ns < self.end_ns && self.start_ns <= max_ns
    }

    /// Whether all times from `min_ns` to `max_ns`, both included, lie in the range.
    pub fn covers(&self, min_ns: i64, max_ns: i64) -> bool {
        self.start_ns <= min_ns && max_ns < self.end_ns
    }

    /// Length of the range, at most `i64::MAX`.
    pub fn length_ns(&self) -> i64 {
        self.end_ns.saturating_sub(self.start_ns)
    }

    /// The range with `margin_ns` more at both ends.
    #[must_use]
    pub fn widened(self, margin_ns: i64) -> Self {
        Self::new(self.start_ns.saturating_sub(margin_ns), self.end_ns.saturating_add(margin_ns))
    }

    /// The shortest range that contains both.
    #[must_use]
    pub fn hull(self, other: Self) -> Self {
        Self::new(self.start_ns.min(other.start_ns), self.end_ns.max(other.end_ns))
    }

    /// The times that lie in both ranges; `None` if there are none.
    pub fn intersection(self, other: Self) -> Option<Self> {
        let start_ns = self.start_ns.max(other.start_ns);
        let end_ns = self.end_ns.min(other.end_ns);
        (start_ns < end_ns).then(|| Self::new(start_ns, end_ns))
    }
}

/// Formats `ts_ns` as RFC 3339 in UTC, without trailing zeros in the fraction (Go's `RFC3339Nano`).
pub fn rfc3339(ts_ns: i64) -> String {
    match jiff::Timestamp::from_nanosecond(i128::from(ts_ns)) {
        Ok(ts) => ts.to_string(),
        Err(_) => ts_ns.to_string(),
    }
}

/// Parses RFC 3339 with any offset.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] when `text` is not RFC 3339 or the time does not fit an `i64`.
pub fn parse_rfc3339(text: &str) -> Result<i64> {
    let error = || Error::invalid(format!("cannot parse {text:?} as an RFC 3339 time"));
    // jiff accepts more than RFC 3339: another separator than `T`, or times without seconds.
    let shape = text.as_bytes();
    if shape.len() < 20 || !matches!(shape[10], b'T' | b't') || shape[13] != b':' || shape[16] != b':' {
        return Err(error());
    }
    let ts: jiff::Timestamp = text.parse().map_err(|_| error())?;
    i64::try_from(ts.as_nanosecond()).map_err(|_| error())
}
