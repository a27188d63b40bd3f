//! Detects stalls, in which records wait in Kafka because of this consumer. A topic that is merely quiet is
//! not a stall.

use super::metrics::Failure;
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// Shortest stall that is reported. A start or a leader change takes less time.
const STALL_TIME_MIN: Duration = Duration::from_secs(5);

/// After this long without failures, the next failure starts a new stall. An unreadable topic fails more often than this.
const QUIET_TIME: Duration = Duration::from_secs(10);

/// The latest run of failures. It ends when all partitions have been read to their ends, so it includes the time for the backlog.
pub struct Stall(Mutex<State>);

struct State {
    /// Times of the first and the last failure. Both are initially the start of the consumer.
    first: Instant,
    last: Instant,
    /// `None` for the start of the consumer.
    cause: Option<Failure>,
    has_caught_up: bool,
}

impl State {
    fn is_over(&self) -> bool {
        self.has_caught_up && self.last.elapsed() >= QUIET_TIME
    }
}

impl Stall {
    pub fn new() -> Self {
        let now = Instant::now();
        Self(Mutex::new(State { first: now, last: now, cause: None, has_caught_up: false }))
    }

    pub fn note_failure(&self, cause: Failure) {
        let mut state = self.0.lock();
        let now = Instant::now();
        // A failure begins a new stall if the previous one is over, or if the consumer has caught up after
        // its start without any failure. Otherwise it extends the current stall.
        let first =
            if state.is_over() || state.cause.is_none() && state.has_caught_up { now } else { state.first };
        *state = State { first, last: now, cause: Some(cause), has_caught_up: false };
    }

    /// Records progress. `ends_read` has, for each partition of this member, the time at which it was last
    /// read to its end. The consumer has caught up once none of these times is before the last failure.
    pub fn note_progress(&self, mut ends_read: impl Iterator<Item = Option<Instant>>) {
        let mut state = self.0.lock();
        let last = state.last;
        state.has_caught_up = state.has_caught_up || ends_read.all(|read| read >= Some(last));
    }

    pub fn reason(&self) -> Option<&'static str> {
        let state = self.0.lock();
        let length = if state.has_caught_up { state.last - state.first } else { state.first.elapsed() };
        (length >= STALL_TIME_MIN && !state.is_over()).then_some(match state.cause {
            None => "it has not read its backlog since the start",
            Some(Failure::Broker) => "it cannot read from its brokers, or is still catching up",
            Some(Failure::Store) => "it cannot store its records, or is still catching up",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stall_lasts_until_every_partition_has_caught_up() {
        let stall = Stall::new();
        let is_reported_after = async |seconds| {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            stall.reason().is_some()
        };
        let now = || Some(Instant::now());
        assert!(!is_reported_after(4).await && is_reported_after(1).await, "a slow start");
        stall.note_progress([now(), now()].into_iter());
        assert!(!is_reported_after(0).await && !is_reported_after(600).await, "quiet topics");
        stall.note_failure(Failure::Broker);
        stall.note_progress([now(), now()].into_iter());
        assert!(!is_reported_after(6).await && !is_reported_after(60).await, "a single failure");
        let before = now();
        assert!(!is_reported_after(1).await);
        stall.note_failure(Failure::Store);
        assert!(is_reported_after(600).await);
        stall.note_progress([now(), before].into_iter());
        assert!(is_reported_after(1).await, "one partition has a backlog");
        stall.note_progress([now(), now()].into_iter());
        assert!(!is_reported_after(0).await);
    }
}
