//! Notices series to which rules give equal labels. Their samples are mixed, which makes rates wrong.

use base::unit::{MINUTE_NS, MS_NS};
use foldhash::HashSet;
use model::{Batch, Labels};
use std::sync::atomic::{AtomicI64, Ordering};

/// Shortest time between two searches. Series collide in every push, so few pushes need to pay for a search.
const SEARCH_PAUSE_NS: i64 = 100 * MS_NS;

/// Shortest time between two reports.
const REPORT_PAUSE_NS: i64 = 10 * MINUTE_NS;

/// Searches some of the batches of one tenant.
#[derive(Default)]
pub struct CollisionWatch {
    next_ns: AtomicI64,
}

impl CollisionWatch {
    /// Returns a series that `after` has twice at one time, unless the sender itself has repeated a series in `before`.
    pub fn find(&self, before: &Batch, after: &Batch) -> Option<Labels> {
        let now_ns = before.received_ns();
        if now_ns < self.next_ns.load(Ordering::Relaxed) {
            return None;
        }
        let found = repeated_series(after).filter(|_| repeated_series(before).is_none());
        let pause_ns = if found.is_some() { REPORT_PAUSE_NS } else { SEARCH_PAUSE_NS };
        self.next_ns.store(now_ns.saturating_add(pause_ns), Ordering::Relaxed);
        found
    }
}

fn repeated_series(batch: &Batch) -> Option<Labels> {
    let mut seen = HashSet::default();
    batch.streams().find_map(|stream| {
        // Exemplars, which are the only samples with metadata, can be split from their series.
        let first_ns = stream.rows().find(|row| row.metadata.is_empty())?.ts_ns;
        (!seen.insert((stream.fingerprint(), first_ns))).then(|| stream.labels.to_owned())
    })
}
