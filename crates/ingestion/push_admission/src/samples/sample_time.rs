//! Limits on the times of samples.

use base::unit::MS_NS;
use limits::Limits;

/// Timestamps from 0 up to this value in milliseconds (April 1970) are rejected: the sender used seconds by mistake, or sent no timestamp.
const SECONDS_MAX: i64 = 10_000_000_000;

/// Times that samples may have, in Unix nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct AcceptedTimes {
    min_ns: i64,
    max_ns: i64,
}

/// Why a time is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeProblem {
    /// It is too far in the future.
    Future,
    /// It is a number of seconds, or missing.
    Seconds,
    /// It is too far in the past.
    Past,
}

impl AcceptedTimes {
    /// Times that `limits` accept at `now_ns`.
    pub(super) fn new(limits: &Limits, now_ns: i64) -> Self {
        let future_ns = limits.creation_grace_period.0;
        let past_ns = limits.past_grace_period.0;
        let min_ns = if past_ns > 0 { now_ns.saturating_sub(past_ns) } else { i64::MIN };
        // Exclude `i64::MIN` and `i64::MAX`, because out-of-range timestamps saturate to these values.
        Self { min_ns: min_ns.max(i64::MIN + 1), max_ns: now_ns.saturating_add(future_ns).min(i64::MAX - 1) }
    }

    /// Removes the limit on age.
    pub(super) fn of_any_age(self) -> Self {
        Self { min_ns: i64::MIN + 1, ..self }
    }

    /// Converts `ts_ms`, in Unix milliseconds, to nanoseconds.
    ///
    /// # Errors
    /// The time is not accepted.
    #[inline]
    pub(super) fn check(self, ts_ms: i64) -> Result<i64, TimeProblem> {
        let ts_ns = ts_ms.saturating_mul(MS_NS);
        if ts_ns > self.max_ns {
            Err(TimeProblem::Future)
        } else if (0..SECONDS_MAX).contains(&ts_ms) {
            Err(TimeProblem::Seconds)
        } else if ts_ns < self.min_ns {
            Err(TimeProblem::Past)
        } else {
            Ok(ts_ns)
        }
    }
}
