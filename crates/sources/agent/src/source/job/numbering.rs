//! Gives equal lines distinct timestamps in sources whose many senders never resend a line.
//!
//! A [`logfile::DuplicateSpacer`] remembers the latest timestamps of one input. Equal syslog lines can also
//! arrive over other connections, between the lines of other senders, or after a restart. Numbering all lines
//! needs no memory of earlier ones.

use base::unit::{MS_NS, SECOND_NS};
use std::sync::atomic::{AtomicI64, Ordering};

/// A counter that fills the nanoseconds of coarse timestamps.
#[derive(Debug)]
pub struct LineNumbers(AtomicI64);

impl LineNumbers {
    /// Creates a counter whose start depends on the clock, so that it differs between agents and between restarts.
    pub fn new(now_ns: i64) -> Self {
        // Lines with the same timestamp lose their order when the counter wraps, so it starts in the lower
        // half of its range.
        let microseconds = now_ns.rem_euclid(SECOND_NS) / 1000;
        Self(AtomicI64::new(microseconds / 2))
    }

    /// Returns the timestamp for the next line. If `ts_ns` is a whole millisecond, the counter is added to it
    /// as nanoseconds, so the result stays within that millisecond. A finer timestamp is returned unchanged.
    pub fn next(&self, ts_ns: i64) -> i64 {
        if ts_ns % MS_NS != 0 {
            return ts_ns;
        }
        ts_ns.saturating_add(self.0.fetch_add(1, Ordering::Relaxed) % MS_NS)
    }
}
