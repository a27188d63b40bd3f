//! Finds spans that were sent again with another start.
//!
//! Versions with the same start are neighbours, wherever they are stored. A client that computes the start anew for each version
//! moves it a little, so the versions may lie in different runs. Runs come newest first: of the versions that are close to each other,
//! the first one that comes is the last one.

use crate::traceql::run::fetch::SpanRun;
use base::Lease;
use base::unit::SECOND_NS;
use hashbrown::{DefaultHashBuilder, HashMap, HashSet, HashTable};
use model::SpanRef;
use std::hash::BuildHasher as _;

/// Greatest distance between the starts of versions.
const DISTANCE_NS: i64 = 10 * SECOND_NS;

/// Most spans of a run that is searched for versions. Searching all spans of long runs would take as long as counting them, for
/// clients that hardly exist.
const SEARCHED_SPANS_MAX: usize = 4096;

/// Remembered spans of a stream from which on those too far away are forgotten.
const FORGETTING_LEN_MIN: usize = 256;

/// Estimated memory of a remembered span.
const SPAN_BYTES: u64 = 32;

/// Most memory of all remembered spans. Beyond it all are forgotten.
const HELD_BYTES_MAX: u64 = 16 << 20;

/// The newest versions of the spans that were read last, of each stream.
pub struct NewerVersions {
    /// Spans by the fingerprint of their stream.
    streams: HashMap<u64, KnownSpans>,
    hasher: DefaultHashBuilder,
    lease: Lease,
}

#[derive(Default)]
struct KnownSpans {
    /// Identity and start of each span. The identity is a seeded hash of 64 bits, so that the table fits into the processor's cache.
    starts_ns: HashTable<(u64, i64)>,
    /// Number of spans from which on some are forgotten.
    forgetting_len: usize,
}

impl NewerVersions {
    /// No spans yet. `lease` grows with them.
    pub fn new(lease: Lease) -> Self {
        Self { streams: HashMap::new(), hasher: DefaultHashBuilder::default(), lease }
    }

    /// Rows of `run` of which a newer version was read. Remembers the others.
    pub fn replaced(&mut self, run: &SpanRun) -> HashSet<usize> {
        let Some(first_ns) = run.spans.starts_ns().first().filter(|_| run.spans.len() <= SEARCHED_SPANS_MAX)
        else {
            return HashSet::new();
        };
        let known = self.streams.entry(run.stream.fingerprint).or_default();
        let before = known.starts_ns.len() as u64;
        known.forget_after(first_ns.saturating_add(DISTANCE_NS));
        let replaced = known.add(run, &self.hasher);
        let held_bytes = self.lease.bytes() + known.starts_ns.len() as u64 * SPAN_BYTES - before * SPAN_BYTES;
        // Counting such a span twice is better than no answer.
        if held_bytes > HELD_BYTES_MAX || self.lease.resize(held_bytes).is_err() {
            self.streams.clear();
            self.lease.shrink(self.lease.bytes());
        }
        replaced
    }
}

impl KnownSpans {
    /// Forgets spans that start after `last_ns`, if there are many.
    fn forget_after(&mut self, last_ns: i64) {
        if self.starts_ns.len() >= self.forgetting_len.max(FORGETTING_LEN_MIN) {
            self.starts_ns.retain(|(_, start_ns)| *start_ns <= last_ns);
            self.forgetting_len = 2 * self.starts_ns.len();
        }
    }

    /// Adds the spans of `run`, and returns the rows of those that are replaced.
    fn add(&mut self, run: &SpanRun, hasher: &DefaultHashBuilder) -> HashSet<usize> {
        let mut replaced = HashSet::new();
        self.starts_ns.reserve(run.spans.len(), |known| known.0);
        for row in run.spans.range.clone().rev() {
            let span = SpanRef::new(&run.spans.columns, row);
            let (trace, start_ns) = (u128::from_ne_bytes(span.trace_id()), span.start_ns());
            // Client and server of a call may share an id.
            let identity = hasher.hash_one((trace, u64::from_ne_bytes(span.id()), span.kind()));
            let entry = self.starts_ns.entry(identity, |known| known.0 == identity, |known| known.0);
            let (_, newer_ns) = entry.or_insert((identity, start_ns)).into_mut();
            // Versions with the same start are told apart by their arrival.
            if *newer_ns != start_ns && newer_ns.saturating_sub(start_ns) <= DISTANCE_NS {
                replaced.insert(row);
            } else {
                *newer_ns = start_ns;
            }
        }
        replaced
    }
}
