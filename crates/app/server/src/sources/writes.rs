//! Detects that this node is running but its writes do not reach the ingesters.

use base::unit::{MINUTE_NS, SECOND_NS};
use base::{Clock, ErrorKind, Result};
use model::{Ack, Append, Batch, BoxFuture};
use parking_lot::Mutex;
use std::ops::Range;
use std::sync::Arc;

/// Time for which writes must keep failing before the node reports it. A failover takes less time.
const FAILING_NS_MIN: i64 = 20 * SECOND_NS;

/// Time after which failures are forgotten if no further write fails.
const FORGET_NS: i64 = 2 * MINUTE_NS;

/// A leaky bucket of failed writes: a failure raises the level by 2, up to 10, and a success lowers it by 1.
/// A node that is cut off still stores the streams that it leads, so a single success must not clear the
/// failure state.
#[derive(Default)]
pub struct Failures {
    level: u8,
    /// Monotonic times of the first and the last failure since the level was 0.
    time_ns: Range<i64>,
}

impl Failures {
    fn note(&mut self, has_failed: bool, now_ns: i64) {
        if has_failed {
            let is_first = self.level == 0 || now_ns - self.time_ns.end > FORGET_NS;
            self.time_ns = if is_first { now_ns } else { self.time_ns.start }..now_ns;
        }
        self.level = if has_failed { (self.level + 2).min(10) } else { self.level.saturating_sub(1) };
    }

    /// Whether the failures persist: they have lasted for at least `FAILING_NS_MIN`, and the latest one is
    /// recent.
    pub fn last(&self, now_ns: i64) -> bool {
        let Range { start, end } = self.time_ns;
        self.level > 0 && end - start >= FAILING_NS_MIN && now_ns - end <= FORGET_NS
    }
}

/// Wraps a store, and notes in `Failures` whether each write has failed because the store was unavailable.
pub struct WatchedAppend(pub Arc<dyn Append>, pub Arc<Mutex<Failures>>, pub Clock);

impl Append for WatchedAppend {
    fn append(&self, batch: Batch) -> BoxFuture<'_, Result<Ack>> {
        let Self(store, failures, clock) = self;
        Box::pin(async move {
            let result = store.append(batch).await;
            let has_failed = result.as_ref().is_err_and(|error| error.kind() == ErrorKind::Unavailable);
            failures.lock().note(has_failed, clock.monotonic_ns());
            result
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_last_while_they_are_frequent_and_outlive_a_failover() {
        // One write every five seconds; `x` fails.
        for (writes, expected) in [
            ("xxxx", false),
            ("xxxxx", true),
            ("x.x.x.", true),
            ("x..x..x", false),
            ("xxxxx..........", false),
        ] {
            let mut failures = Failures::default();
            let mut now_ns = 0;
            for write in writes.chars() {
                now_ns += 5 * SECOND_NS;
                failures.note(write == 'x', now_ns);
            }
            assert_eq!(failures.last(now_ns), expected, "{writes}");
            assert!(!failures.last(now_ns + FORGET_NS + 1));
        }
    }
}
