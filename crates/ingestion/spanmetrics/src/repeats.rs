//! Detects spans that a sender resends because it did not receive the response to its push.
//!
//! Each attempt of a push makes a `Claim` with one hash for each of its streams. `CountedStreams::grant`
//! gives each hash to the first attempt that claims it. `Claim::repeated` then lists the streams that were
//! not granted, which must not be counted again.

use base::{Error, Result};
use hashbrown::{HashMap, HashSet};
use model::Batch;
use model::stream::fingerprint;

/// Streams in each of the two generations. Both take about 9 MB when they are full. Streams are not forgotten by age,
/// because an agent repeats a push after an outage of any length.
const GENERATION_STREAMS: usize = 200_000;

/// Hashes of the streams of recent pushes, for all tenants, each with the attempt that counts it.
#[derive(Default)]
pub struct CountedStreams {
    /// The newer generation comes first.
    generations: [HashMap<u64, u64>; 2],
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

/// The streams that one attempt of a push wants to count. It is sent between nodes as a sequence of little-endian 64-bit numbers.
pub struct Claim {
    /// Id of the attempt. It distinguishes a message that is delivered twice from a push that is sent twice.
    pub attempt: u64,
    pub hashes: Vec<u64>,
}

impl Claim {
    pub fn encode(&self) -> Vec<u8> {
        [&self.attempt].into_iter().chain(&self.hashes).flat_map(|number| number.to_le_bytes()).collect()
    }

    pub fn decode(message: &[u8]) -> Result<Self> {
        let ([attempt, hashes @ ..], []) = message.as_chunks::<8>() else {
            return Err(Error::corrupt("another node sent a damaged message with hashes of spans"));
        };
        let hashes = hashes.iter().copied().map(u64::from_le_bytes).collect();
        Ok(Self { attempt: u64::from_le_bytes(*attempt), hashes })
    }

    /// The ascending positions of the streams that are not `granted`, or that repeat an earlier stream of the push.
    pub fn repeated(&self, granted: Self) -> Vec<usize> {
        let mut granted: HashSet<u64> = granted.hashes.into_iter().collect();
        (0..self.hashes.len()).filter(|at| !granted.remove(&self.hashes[*at])).collect()
    }
}

impl CountedStreams {
    /// Records `claim`, and returns it without the streams that other attempts have already claimed.
    pub fn grant(&mut self, claim: &Claim) -> Claim {
        let [newer, older] = &mut self.generations;
        let attempt = claim.attempt;
        if newer.len() >= GENERATION_STREAMS {
            *older = std::mem::take(newer);
        }
        let is_first = |hash: &u64| {
            *newer.entry(*hash).or_insert_with(|| older.get(hash).copied().unwrap_or(attempt)) == attempt
        };
        Claim { attempt, hashes: claim.hashes.iter().copied().filter(is_first).collect() }
    }
}
