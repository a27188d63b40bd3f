//! The unit of timestamps.

use base::unit::{HOUR_NS, MINUTE_NS, MS_NS, SECOND_NS};
use wire::WireError;

/// Timestamps from 0 up to this value (April 1970) indicate a wrong unit.
const PLAUSIBLE_MIN_NS: i64 = 10_i64.pow(16);

/// The unit of the timestamps of a request. By default it follows from the size of each timestamp.
#[derive(Clone, Copy, Debug, Default)]
pub struct Precision {
    unit_ns: Option<i64>,
}

impl Precision {
    /// Parses the parameter `precision`, which may be empty.
    ///
    /// # Errors
    /// The unit is unknown.
    pub fn parse(text: &str) -> Result<Self, WireError> {
        let unit_ns = match text {
            "" => return Ok(Self::default()),
            "n" | "ns" => 1,
            "u" | "us" | "µ" => 1000,
            "ms" => MS_NS,
            "s" => SECOND_NS,
            "m" => MINUTE_NS,
            "h" => HOUR_NS,
            _ => {
                return Err(WireError::invalid(format!(
                    "invalid precision {text:?}; use ns, us, ms, s, m or h"
                )));
            }
        };
        Ok(Self { unit_ns: Some(unit_ns) })
    }

    /// Converts `timestamp` to nanoseconds. Without a known unit, up to 11 digits are seconds, up to 14 are
    /// milliseconds, up to 17 are microseconds, and more are nanoseconds.
    pub(crate) fn to_ns(self, timestamp: i64) -> Result<i64, &'static str> {
        let unit_ns = self.unit_ns.unwrap_or(match timestamp.unsigned_abs().checked_ilog10() {
            None | Some(..11) => SECOND_NS,
            Some(11..14) => MS_NS,
            Some(14..17) => 1000,
            Some(_) => 1,
        });
        match timestamp.checked_mul(unit_ns) {
            None => Err("the timestamp is out of range; check the parameter precision"),
            Some(0..PLAUSIBLE_MIN_NS) => Err("the timestamp is in 1970; check the parameter precision"),
            Some(ts_ns) => Ok(ts_ns),
        }
    }
}
