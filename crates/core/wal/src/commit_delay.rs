//! Decides whether a small record waits for others, so that they share one sync and one wake-up.
//!
//! Waiting helps if independent senders push often. It harms a sender that waits for each answer, and the log does not know who sends.
//! So it tries: a wait has helped if a record still arrived late in it. Senders that wait for their answers are all there early.

use std::time::Duration;

/// Longest time for which a record waits.
pub const DELAY: Duration = Duration::from_millis(20);
/// A record that arrives this late in a wait shows that senders are independent.
const LATE: Duration = Duration::from_millis(8);
/// A record that follows an answer this closely probably comes from a sender that has waited for it.
const REPLY_TIME: Duration = Duration::from_millis(2);
/// After a longer pause, a record would probably stay alone.
const PAUSE_MAX: Duration = Duration::from_millis(40);

/// Frequent records before the first try.
const TRY_AFTER_MIN: u32 = 128;
/// Each failed try multiplies that number by four, up to this one.
const TRY_AFTER_MAX: u32 = 8192;
/// Most waits in a row that may be in vain, after many that have helped.
const CREDIT_MAX: u32 = 16;

/// The experience that a log has with its senders.
#[derive(Debug)]
pub struct CommitDelay {
    /// Waits that have helped, less those that have not. Records wait only while it is positive.
    credit: u32,
    /// Frequent records since the last wait, less the rare ones.
    frequent: u32,
    try_after: u32,
}

impl Default for CommitDelay {
    fn default() -> Self {
        Self { credit: 0, frequent: 0, try_after: TRY_AFTER_MIN }
    }
}

impl CommitDelay {
    /// Whether a small record waits, which has arrived `idle` after the last answer.
    pub fn should_wait(&mut self, idle: Duration) -> bool {
        if idle > PAUSE_MAX {
            self.frequent = self.frequent.saturating_sub(1);
        }
        if !(REPLY_TIME..=PAUSE_MAX).contains(&idle) {
            return false;
        }
        if self.credit == 0 {
            self.frequent += 1;
            if self.frequent >= self.try_after {
                *self = Self { credit: 1, frequent: 0, try_after: TRY_AFTER_MAX.min(4 * self.try_after) };
            }
        }
        self.credit > 0
    }

    /// Notes a whole wait, whose last record has arrived after `last_arrival`.
    pub fn note_wait(&mut self, last_arrival: Duration) {
        self.credit = if last_arrival >= LATE {
            CREDIT_MAX.min(self.credit + 2)
        } else {
            self.credit.saturating_sub(1)
        };
        if self.credit == CREDIT_MAX {
            self.try_after = TRY_AFTER_MIN;
        }
    }
}

#[cfg(test)]
mod tests;
