//! Checks, while a block is written, that the block contains no two versions of the same span.
//!
//! Versions have the same stream, trace id and span id, and start at most `VERSION_DISTANCE_NS` apart. To
//! bound the memory, the check keeps the hashes of two generations of spans, and forgets the older generation
//! when the newer one is full. If a forgotten span is recent enough to be a version of a new span, the check
//! is inconclusive and `add` returns false.

use crate::rows::RunSlice;
use hashbrown::HashTable;
use model::span::{SpanId, TraceId, VERSION_DISTANCE_NS};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Number of spans per generation, which fill a hash table of 2 MB. If more spans than this start within [`VERSION_DISTANCE_NS`], the check
/// is inconclusive.
const GENERATION_SPANS: usize = 229_376;

/// Remembers the ids of the latest spans of a block with time slices.
#[derive(Debug)]
pub struct VersionCheck {
    newer: Generation,
    older: Generation,
    generation_spans: usize,
    /// Latest start of a forgotten span.
    forgotten_ns: Option<i64>,
}

#[derive(Debug, Default)]
struct Generation {
    /// Hashes of stream, trace id and span id. A collision only makes the check inconclusive.
    hashes: HashTable<u64>,
    last_start_ns: Option<i64>,
}

impl Default for VersionCheck {
    fn default() -> Self {
        let (newer, older) = Default::default();
        Self { newer, older, generation_spans: GENERATION_SPANS, forgotten_ns: None }
    }
}

impl VersionCheck {
    /// Spans whose starts are further apart are not versions of each other.
    pub const DISTANCE_NS: i64 = VERSION_DISTANCE_NS;

    /// Adds spans of the stream with this number. Returns false if one of them may be a version of an earlier span.
    pub fn add(&mut self, stream: u32, spans: &RunSlice<'_>) -> bool {
        spans.range.clone().map(|at| spans.rows.row(at)).all(|row| {
            let ids = row.body.get(..size_of::<TraceId>() + size_of::<SpanId>());
            ids.is_some_and(|ids| self.add_span(xxh3_64_with_seed(ids, stream.into()), row.ts_ns))
        })
    }

    fn add_span(&mut self, hash: u64, start_ns: i64) -> bool {
        if self.newer.hashes.len() >= self.generation_spans {
            std::mem::swap(&mut self.newer, &mut self.older);
            self.newer.hashes.clear();
            self.forgotten_ns = self.forgotten_ns.max(self.newer.last_start_ns.take());
        }
        let earliest_version_ns = Some(start_ns.saturating_sub(VERSION_DISTANCE_NS));
        let has_span = |generation: &Generation| {
            generation.last_start_ns >= earliest_version_ns
                && generation.hashes.find(hash, |known| *known == hash).is_some()
        };
        if self.forgotten_ns >= earliest_version_ns || has_span(&self.newer) || has_span(&self.older) {
            return false;
        }
        self.newer.hashes.insert_unique(hash, hash, |known| *known);
        self.newer.last_start_ns = self.newer.last_start_ns.max(Some(start_ns));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::unit::SECOND_NS;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn no_version_escapes_while_spans_are_forgotten(
            spans in prop::collection::vec((0u64..40, 0i64..12), 0..14),
            step_s in 0i64..12,
            generation_spans in 1usize..6,
        ) {
            let start_ns = |at: usize| (at as i64 * step_s + spans[at].1) * SECOND_NS;
            let mut check = VersionCheck { generation_spans, ..VersionCheck::default() };
            let is_proved = (0..spans.len()).all(|at| check.add_span(spans[at].0, start_ns(at)));
            let pairs = (0..spans.len()).flat_map(|at| (0..at).map(move |before| (before, at)));
            let distances_ns = pairs.filter(|(a, b)| spans[*a].0 == spans[*b].0).map(|(a, b)| (start_ns(a) - start_ns(b)).abs());
            match distances_ns.min() {
                Some(distance_ns) => prop_assert!(!is_proved || distance_ns > VERSION_DISTANCE_NS),
                // Start times vary by 12 seconds, so a generation must last that much longer than the version distance.
                None => prop_assert!(is_proved || generation_spans as i64 * step_s < 22),
            }
        }
    }
}
