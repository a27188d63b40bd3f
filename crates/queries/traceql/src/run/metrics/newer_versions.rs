//! Finds spans that were sent again with a different start time.
//!
//! Versions with the same start time sort next to each other, wherever they are stored. But a client that recomputes the start time for
//! each version shifts it slightly, so the versions may lie in different runs. Runs are read newest first, and among versions that are
//! close in time, the first one read counts as the latest.

use crate::run::fetch::SpanRun;
use base::{ByteBudget, Lease, Result};
use hashbrown::{DefaultHashBuilder, HashSet, HashTable};
use model::span::VERSION_DISTANCE_NS;
use std::hash::BuildHasher as _;

/// Minimum table size at which spans that are too far away in time are forgotten.
const FORGETTING_LEN_MIN: usize = 4096;

/// Estimated memory of a remembered span.
const SPAN_BYTES: u64 = 32;

/// Maximum memory for remembered spans. If it is exceeded, all of them are forgotten. An eighth of the query's memory always stays free for
/// runs.
const HELD_BYTES_MAX: u64 = 16 << 20;

/// The identity and the start time of a span. The identity is a seeded hash of the stream, trace id, span id
/// and kind, which takes a quarter of the memory of those fields. The kind is included because the client and
/// server spans of a call may share an id.
type KnownSpan = (u64, i64);

/// Remembers the newest version of each recently read span.
pub struct NewerVersions {
    spans: HashTable<KnownSpan>,
    /// Some spans are forgotten once this many are remembered.
    forgetting_len: usize,
    hasher: DefaultHashBuilder,
    lease: Lease,
    held_bytes_max: u64,
    /// Whether spans were forgotten early for lack of memory, so that some versions may have gone undetected.
    pub has_gaps: bool,
}

impl NewerVersions {
    /// Creates an empty table whose memory is charged to `budget`.
    pub fn new(budget: &ByteBudget) -> Result<Self> {
        Ok(Self {
            spans: HashTable::new(),
            forgetting_len: 0,
            hasher: DefaultHashBuilder::default(),
            lease: budget.lease(0)?,
            held_bytes_max: HELD_BYTES_MAX.min(budget.limit_bytes() / 8 * 7),
            has_gaps: false,
        })
    }

    /// Returns the rows in `run` for which a newer version was already read. Remembers the other rows.
    pub fn replaced(&mut self, run: &SpanRun) -> HashSet<usize> {
        let mut replaced = HashSet::new();
        for span in run.spans.spans().rev() {
            let ids = (u128::from_ne_bytes(span.trace_id()), u64::from_ne_bytes(span.id()));
            let identity = self.hasher.hash_one((ids, run.stream.fingerprint ^ u64::from(span.kind())));
            let entry = self.spans.entry(identity, |known| known.0 == identity, |known| known.0);
            let start_ns = span.start_ns();
            let (_, newer_ns) = entry.or_insert((identity, start_ns)).into_mut();
            // Versions with the same start time are skipped here, because their arrival order decides between
            // them.
            if (1..=VERSION_DISTANCE_NS as u64).contains(&newer_ns.abs_diff(start_ns)) {
                replaced.insert(span.row());
            } else {
                *newer_ns = start_ns;
            }
        }
        let held_bytes = self.spans.len() as u64 * SPAN_BYTES;
        // Out of memory: forget all spans. Counting a resent span twice is better than failing the query.
        if held_bytes > self.held_bytes_max || self.lease.resize(held_bytes).is_err() {
            (self.spans, self.forgetting_len, self.has_gaps) = (HashTable::new(), 0, true);
            self.lease.shrink(self.lease.bytes());
        }
        replaced
    }

    /// If many spans are remembered, forgets those for which no further version can arrive. All spans that
    /// are still to be read start at `bound_ns` or earlier.
    pub fn advance(&mut self, bound_ns: i64) {
        if self.spans.len() < self.forgetting_len.max(FORGETTING_LEN_MIN) {
            return;
        }
        // Removing entries one by one would leave tombstones that slow down later insertions.
        let last_ns = bound_ns.saturating_add(VERSION_DISTANCE_NS);
        let kept: Vec<KnownSpan> = self.spans.iter().copied().filter(|known| known.1 <= last_ns).collect();
        self.spans.clear();
        self.forgetting_len = 2 * kept.len();
        for span in kept {
            self.spans.insert_unique(span.0, span, |known| known.0);
        }
    }
}

#[cfg(test)]
mod tests;
