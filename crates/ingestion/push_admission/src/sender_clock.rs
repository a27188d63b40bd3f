//! Detects from the timestamps of incoming rows that this server's clock is behind.
//!
//! Rows from the future are rejected, and their senders drop them. That is correct if the sender's clock is wrong, but loses data if the
//! server's clock is. So such rows are accepted while nearly all pushes agree that the server's clock is behind.

use base::unit::{DAY_NS, MINUTE_NS, MS_NS, Period};
use limits::Limits;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// Number of pushes that are compared.
const VOTES_MAX: usize = 10;
/// Minimum number of pushes with future timestamps before the server's clock is suspected.
const VOTES_MIN: usize = 3;
/// Required share of pushes with future timestamps, as a count out of [`VOTES_MAX`].
const MAJORITY: usize = 8;
/// A push no longer counts once it has reached this age.
const VOTE_AGE_NS: i64 = 5 * MINUTE_NS;
/// Rows must be at least this far in the future to indicate a wrong clock.
const AHEAD_MIN_NS: i64 = MINUTE_NS;
/// The most that a clock can be behind if it was ever set. Rows further in the future have bogus timestamps or use the wrong unit.
const AHEAD_MAX_NS: i64 = 366 * DAY_NS;
/// A clock that shows a time before 2020 was never set.
const NEVER_SET_NS: i64 = 50 * 365 * DAY_NS;
/// Maximum age of rows that count as live traffic. Older rows say nothing about clocks.
const DELAY_MAX_NS: i64 = 2 * MINUTE_NS;
/// Maximum difference between senders' clocks, including delivery delay, for the senders to count as agreeing.
const AGREEMENT_NS: i64 = 2 * MINUTE_NS;
/// Minimum interval between two votes while the server's clock appears correct.
const VOTE_INTERVAL_NS: i64 = 100 * MS_NS;

/// Estimates how far this server's clock is behind. Each recent push casts a vote.
#[derive(Debug, Default)]
pub struct SenderClock {
    votes: Mutex<VecDeque<Vote>>,
    /// Time by which this server's clock is behind; 0 if it is not.
    behind_ns: AtomicI64,
    /// Time of the last vote.
    voted_ns: AtomicI64,
    /// Caches the most recently corrected limits: the original, and the copy that accepts rows from the future.
    lenient: Mutex<Option<(Arc<Limits>, Arc<Limits>)>>,
}

#[derive(Clone, Copy, Debug)]
struct Vote {
    at_ns: i64,
    /// Time by which rows were ahead; 0 if they were in time.
    ahead_ns: i64,
}

impl SenderClock {
    /// Records a push that arrived at `now_ns` with a row of the time `row_ns`. If the estimate has changed,
    /// returns how far this server's clock is behind, which is 0 once it appears correct again.
    pub fn observe(&self, row_ns: i64, now_ns: i64) -> Option<i64> {
        let ahead_ns = match row_ns.saturating_sub(now_ns) {
            ahead_ns if ahead_ns > AHEAD_MAX_NS && now_ns > NEVER_SET_NS => return None,
            ahead_ns if ahead_ns >= AHEAD_MIN_NS => ahead_ns,
            ahead_ns if ahead_ns >= -DELAY_MAX_NS => 0,
            _ => return None,
        };
        let before_ns = self.behind_ns.load(Ordering::Relaxed);
        let passed_ns = now_ns.saturating_sub(self.voted_ns.load(Ordering::Relaxed));
        if ahead_ns == 0 && before_ns == 0 && (0..VOTE_INTERVAL_NS).contains(&passed_ns) {
            return None;
        }
        self.voted_ns.store(now_ns, Ordering::Relaxed);
        let mut votes = self.votes.lock();
        // The clock may have been set meanwhile, forward or back.
        votes.retain(|vote| (0..VOTE_AGE_NS).contains(&now_ns.saturating_sub(vote.at_ns)));
        votes.push_back(Vote { at_ns: now_ns, ahead_ns });
        if votes.len() > VOTES_MAX {
            votes.pop_front();
        }
        let behind_ns = agreed_ns(&votes);
        // Ignore small changes: delivery delays vary, and every change creates a new copy of the limits.
        let is_changed =
            (behind_ns == 0) != (before_ns == 0) || behind_ns.abs_diff(before_ns) > AHEAD_MIN_NS as u64;
        if is_changed {
            self.behind_ns.store(behind_ns, Ordering::Relaxed);
            *self.lenient.lock() = None;
        }
        is_changed.then_some(behind_ns)
    }

    /// Returns `limits`, with a longer `creation_grace_period` while the clock of this server is behind, so that rows from the
    /// future are accepted.
    pub fn correct(&self, limits: Arc<Limits>) -> Arc<Limits> {
        let behind_ns = self.behind_ns.load(Ordering::Relaxed);
        if behind_ns == 0 {
            return limits;
        }
        let mut known = self.lenient.lock();
        if let Some((_, lenient)) = known.as_ref().filter(|(strict, _)| Arc::ptr_eq(strict, &limits)) {
            return lenient.clone();
        }
        let grace_ns = limits.creation_grace_period.ns().saturating_add(behind_ns);
        let lenient = Arc::new(Limits { creation_grace_period: Period(grace_ns), ..(*limits).clone() });
        *known = Some((limits, lenient.clone()));
        lenient
    }
}

/// How far the server's clock is behind according to the votes, or 0 if they do not agree.
fn agreed_ns(votes: &VecDeque<Vote>) -> i64 {
    let ahead = || votes.iter().map(|vote| vote.ahead_ns).filter(|ahead_ns| *ahead_ns > 0);
    let count = ahead().count();
    let longest_ns = ahead().max().unwrap_or(0);
    let agrees = ahead().all(|ahead_ns| longest_ns.saturating_sub(ahead_ns) <= AGREEMENT_NS);
    let is_majority = count >= VOTES_MIN && count * VOTES_MAX >= votes.len() * MAJORITY;
    if agrees && is_majority { longest_ns } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::{HOUR_NS, SECOND_NS};

    const NOW_NS: i64 = 1_700_000_000 * SECOND_NS;

    /// Pushes one second after the other, with rows that are ahead by these minutes.
    fn observe(clock: &SenderClock, from_ns: i64, ahead_min: &[i64]) -> Vec<Option<i64>> {
        let push = |(number, ahead): (i64, &i64)| {
            let now_ns = from_ns + number * SECOND_NS;
            clock.observe(now_ns + ahead * MINUTE_NS, now_ns).map(|behind_ns| behind_ns / MINUTE_NS)
        };
        (0..).zip(ahead_min).map(push).collect()
    }

    #[test]
    fn a_clock_is_behind_when_all_senders_say_so() {
        let clock = SenderClock::default();
        let limits = Arc::new(Limits::default());
        assert_eq!(observe(&clock, NOW_NS, &[60, 61, 60, 60]), [None, None, Some(61), None]);
        let lenient = clock.correct(limits.clone());
        assert_eq!(lenient.creation_grace_period, Period(71 * MINUTE_NS));
        assert!(
            Arc::ptr_eq(&lenient, &clock.correct(limits.clone())),
            "labels of streams are cached by limits"
        );
        assert_eq!(observe(&clock, NOW_NS + HOUR_NS, &[0]), [Some(0)], "the clock was set");
        assert!(Arc::ptr_eq(&limits, &clock.correct(limits.clone())));
    }

    #[test]
    fn only_a_clock_that_was_never_set_is_behind_by_decades() {
        let decades_min = 55 * 365 * 24 * 60;
        assert_eq!(observe(&SenderClock::default(), NOW_NS, &[decades_min; 4]), [None; 4]);
        let since_1970 = observe(&SenderClock::default(), HOUR_NS, &[decades_min; 3]);
        assert_eq!(since_1970, [None, None, Some(decades_min)]);
    }

    #[test]
    fn a_sender_with_a_wrong_clock_is_one_of_several() {
        let clock = SenderClock::default();
        assert_eq!(observe(&clock, NOW_NS, &[0, 60, 0, 60, 60, 0, 60, 60, 60, 0, 60, 60]), [None; 12]);
        let clock = SenderClock::default();
        assert_eq!(observe(&clock, NOW_NS, &[60, 900, 4000, 60_000]), [None; 4], "no clocks, but mistakes");
        assert_eq!(observe(&clock, NOW_NS, &[-500; 5]), [None; 5], "old rows say nothing");
    }
}
