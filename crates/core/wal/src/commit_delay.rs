//! Adaptive group commit: decides whether a small record waits for others, so that they share one sync and one wake-up.
//!
//! Waiting helps if many independent senders push often, but slows down a sender that waits for each
//! acknowledgement. The WAL cannot tell senders apart, so it first measures the rate of records without a
//! delay, and then keeps the delay only while that rate holds.
//!
//! For example, at a measured 200 records per second, a delayed group that follows the previous one after 20
//! ms must have 0.75 × 200 × 0.02 = 3 records. A group of 5 earns 2 credits, and a group of 1 costs 2. When
//! the credit is used up, the delay ends and the rate is measured again.

use std::time::Duration;

/// Longest time for which a record waits.
pub const DELAY: Duration = Duration::from_millis(20);
/// A record that arrives this soon after an acknowledgement probably comes from a sender that was waiting for that acknowledgement.
const REPLY_TIME: Duration = Duration::from_millis(2);
/// Minimum rate for a delay, in records per second. At lower rates, most records would wait without being joined by another.
const RATE_MIN: f64 = 50.0;

/// Number of records over which the rate is measured. Each time the delay does not pay off, the number is quadrupled, up to the maximum.
const MEASURED_MIN: usize = 64;
const MEASURED_MAX: usize = 16_384;
/// The rate is measured again after this many waits, because the senders may have changed.
const WAITS_MAX: u32 = 512;

/// The delay stays on only while the rate of records is at least this fraction of the rate measured without it.
const RATE_SHARE: f64 = 0.75;
/// Minimum average number of records in a group for the wait to be worthwhile.
const GROUP_MIN: f64 = 2.0;
/// Initial and maximum credit, in records. Groups that are smaller than required use up credit, and the delay ends when none is left.
const CREDIT_FIRST: f64 = 4.0;
const CREDIT_MAX: f64 = 32.0;

/// State of the adaptive commit delay of one WAL.
#[derive(Debug)]
pub struct CommitDelay {
    phase: Phase,
    measured_records: usize,
}

#[derive(Debug)]
enum Phase {
    Measuring {
        records: usize,
        time: Duration,
    },
    Waiting {
        /// Records per second without waiting.
        rate: f64,
        /// Surplus of records over the number required to justify the delay. The delay ends when it drops to zero.
        credit: f64,
        waits: u32,
    },
}

const UNMEASURED: Phase = Phase::Measuring { records: 0, time: Duration::ZERO };

impl Default for CommitDelay {
    fn default() -> Self {
        Self { phase: UNMEASURED, measured_records: MEASURED_MIN }
    }
}

impl CommitDelay {
    /// Whether a small record should wait for others. `idle` is the time from the last acknowledgement to the record's arrival.
    pub fn should_wait(&self, idle: Duration) -> bool {
        matches!(self.phase, Phase::Waiting { .. }) && idle >= REPLY_TIME
    }

    /// Records that a group of `count` records is being written, `elapsed` after the previous group.
    pub fn note_group(&mut self, count: usize, elapsed: Duration, has_waited: bool) {
        match &mut self.phase {
            Phase::Measuring { records, time } => {
                (*records, *time) = (*records + count, time.saturating_add(elapsed));
                if *records >= self.measured_records {
                    let rate = *records as f64 / time.as_secs_f64();
                    let waiting = Phase::Waiting { rate, credit: CREDIT_FIRST, waits: 0 };
                    self.phase = if rate >= RATE_MIN { waiting } else { UNMEASURED };
                }
            }
            Phase::Waiting { rate, credit, waits } if has_waited => {
                let required = GROUP_MIN.max(RATE_SHARE * *rate * elapsed.as_secs_f64());
                (*credit, *waits) = (CREDIT_MAX.min(*credit + count as f64 - required), *waits + 1);
                if *credit <= 0.0 {
                    *self = Self {
                        phase: UNMEASURED,
                        measured_records: MEASURED_MAX.min(4 * self.measured_records),
                    };
                } else if *waits == WAITS_MAX {
                    *self = Self::default();
                }
            }
            Phase::Waiting { .. } => {}
        }
    }
}

#[cfg(test)]
mod tests;
