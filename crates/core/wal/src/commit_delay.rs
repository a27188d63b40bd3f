//! Decides whether a small record waits for others, so that they share one sync and one wake-up.
//!
//! Waiting helps if independent senders push often. It slows down senders that wait for each answer, and the log does not know who
//! sends. So it measures the rate of records without waiting, and then waits only as long as that rate holds.

use std::time::Duration;

/// Longest time for which a record waits.
pub const DELAY: Duration = Duration::from_millis(20);
/// A record that follows an answer this closely probably comes from a sender that has waited for it.
const REPLY_TIME: Duration = Duration::from_millis(2);
/// Records per second below which most would stay alone.
const RATE_MIN: f64 = 50.0;

/// Records from which the rate is measured. Each failed try multiplies that number by four, up to the maximum.
const MEASURED_MIN: usize = 64;
const MEASURED_MAX: usize = 16_384;
/// Waits after which the rate is measured again, because other senders may have come.
const WAITS_MAX: u32 = 512;

/// Share of the measured rate that must hold.
const RATE_SHARE: f64 = 0.75;
/// Records that a group must have on average to be worth its wait.
const GROUP_MIN: f64 = 2.0;
/// Records that may be lacking at the start of a try, and at most.
const CREDIT_FIRST: f64 = 4.0;
const CREDIT_MAX: f64 = 32.0;

/// The experience that a log has with its senders.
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
        /// Records that have arrived beyond the required ones.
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
    /// Whether a small record waits, which has arrived `idle` after the last answer.
    pub fn should_wait(&self, idle: Duration) -> bool {
        matches!(self.phase, Phase::Waiting { .. }) && idle >= REPLY_TIME
    }

    /// Notes a group of `count` records that is written `elapsed` after the one before.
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
