//! Recognises spans that a sender repeats, because it has missed the answer to their push.

use base::unit::MINUTE_NS;
use hashbrown::HashSet;
use model::Batch;
use model::stream::fingerprint;

/// Time for which a stream of a push is remembered at least. Exporters of OpenTelemetry retry for this long.
const GENERATION_NS: i64 = 5 * MINUTE_NS;

/// Streams in each of the two generations. Both take about 5 MB when they are full.
const GENERATION_STREAMS: usize = 200_000;

/// Hashes of the streams of recent pushes, for all tenants.
#[derive(Default)]
pub struct CountedStreams {
    /// The newer one first.
    generations: [HashSet<u64>; 2],
    since_ns: i64,
}

/// A hash for each stream of `batch`. The bodies have the ids of the spans.
pub fn hashes(batch: &Batch) -> Vec<u64> {
    let tenant = fingerprint(batch.tenant().as_str().as_bytes());
    let hashes = batch.streams().map(|stream| {
        let first_ns = stream.row_headers().next().map_or(0, |row| row.ts_ns);
        let parts = [tenant, stream.fingerprint(), first_ns as u64, fingerprint(stream.bodies)];
        fingerprint(parts.map(u64::to_le_bytes).as_flattened())
    });
    hashes.collect()
}

impl CountedStreams {
    /// Adds `hashes`, and returns the ascending positions of those that were known.
    pub fn add(&mut self, hashes: &[u64], monotonic_ns: i64) -> Vec<usize> {
        let [newer, older] = &mut self.generations;
        if monotonic_ns.saturating_sub(self.since_ns) >= GENERATION_NS || newer.len() >= GENERATION_STREAMS {
            (*older, self.since_ns) = (std::mem::take(newer), monotonic_ns);
        }
        (0..hashes.len()).filter(|at| !newer.insert(hashes[*at]) || older.contains(&hashes[*at])).collect()
    }
}
