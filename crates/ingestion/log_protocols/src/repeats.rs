//! Distinguishes real repeats of a log line from retries.
//!
//! The store deduplicates identical rows, and senders of these protocols often use one-second resolution. So lines of a stream with the
//! same timestamp get successive nanoseconds. If a request fails, the timestamps of its lines are remembered and reused for the retry.

use crate::documents::Documents;
use base::unit::{MINUTE_NS, MS_NS};
use foldhash::HashMap;
use foldhash::quality::FixedState;
use model::Tenant;
use std::collections::BTreeSet;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Entries in each generation of `State::offsets` and `State::waiting`. The four generations take about 12 MB
/// when they are full.
const GENERATION_ENTRIES: usize = 100_000;

/// Minimum time for which a failed line is remembered for its retry. Much later, an identical line without a timestamp is more likely to be
/// new.
const RETRY_NS: i64 = 5 * MINUTE_NS;

const US_NS: i64 = 1000;

/// The circumstances of a request.
#[derive(Clone, Copy, Debug)]
pub struct Arrival<'a> {
    pub tenant: &'a Tenant,
    pub now_ns: i64,
    /// The index of this node among the nodes that accept pushes, and the number of those nodes.
    pub node: (usize, usize),
    /// The body, if the sender retries it unchanged, so that no other request is mistaken for its retry. Empty otherwise.
    pub repeated_body: &'a [u8],
}

/// The state of one process, for all tenants.
#[derive(Clone)]
pub struct RepeatTracker {
    hasher: FixedState,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    entries_max: usize,
    /// The next offset by the hash of stream and time; the newer generation first.
    offsets: [HashMap<u64, i64>; 2],
    /// For each generation, the latest time whose offsets may have begun at 0.
    latest_ns: [i64; 2],
    /// Lines with timestamps up to this one may have been assigned offsets that are no longer remembered.
    horizon_ns: i64,
    /// Random value from which the first offset for timestamps before the horizon is derived.
    salt: u64,
    /// Hash and time of the lines that wait for a retry; the newer generation first.
    waiting: [BTreeSet<(u64, i64)>; 2],
    waiting_since_ns: i64,
}

/// The lines of a request in progress. If this is dropped without an acknowledgement, as when the client disconnects, the lines are
/// remembered for their retry.
pub struct PendingLines {
    tracker: RepeatTracker,
    lines: Vec<(u64, i64)>,
}

impl PendingLines {
    /// Notes that the sender will not repeat the lines.
    pub fn acknowledge(mut self) {
        self.lines.clear();
    }
}

impl Drop for PendingLines {
    fn drop(&mut self) {
        if !self.lines.is_empty() {
            let mut state = self.tracker.lock();
            self.lines.iter().for_each(|line| state.remember(*line));
        }
    }
}

impl RepeatTracker {
    /// The tracker of a process that starts at `now_ns`. `seed` is random.
    pub fn new(now_ns: i64, seed: u64) -> Self {
        let hasher = FixedState::with_seed(seed);
        let state = State {
            entries_max: GENERATION_ENTRIES,
            horizon_ns: now_ns,
            salt: hasher.hash_one(now_ns),
            ..State::default()
        };
        Self { hasher, state: Arc::new(Mutex::new(state)) }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives each line the time with which it is stored.
    pub fn assign_times(&self, documents: &mut Documents, arrival: Arrival<'_>) -> PendingLines {
        let body = self.hasher.hash_one(arrival.repeated_body);
        let arrival_ns = arrival.now_ns - arrival.now_ns.rem_euclid(MS_NS);
        let mut lines = Vec::new();
        self.lock().expire(arrival.now_ns);
        for stream in &mut documents.streams {
            let labels = self.hasher.hash_one((arrival.tenant.as_str(), &stream.labels));
            // Work in chunks, so that other requests can take the lock in between.
            for part in stream.lines.chunks_mut(256) {
                let mut state = self.lock();
                // A line with an id and a time needs no offset, because the id is stored with it and makes it unique.
                for line in part.iter_mut().filter(|line| !line.has_id || line.ts_ns.is_none()) {
                    let hash = self.hasher.hash_one((
                        labels,
                        body,
                        line.ts_ns,
                        &documents.bytes[line.bytes.clone()],
                    ));
                    let sent_ns = line.ts_ns.unwrap_or(arrival_ns);
                    let ts_ns = state.take_waiting(hash).unwrap_or_else(|| {
                        let key = self.hasher.hash_one((labels, sent_ns));
                        sent_ns.saturating_add(state.next_offset(key, sent_ns, arrival))
                    });
                    line.ts_ns = Some(ts_ns);
                    if line.has_id { state.remember((hash, ts_ns)) } else { lines.push((hash, ts_ns)) }
                }
            }
        }
        PendingLines { tracker: self.clone(), lines }
    }
}

impl State {
    /// Returns the nanoseconds to add to the next line with the time `sent_ns` in a stream. `key` is the hash of the stream and
    /// that time.
    fn next_offset(&mut self, key: u64, sent_ns: i64, arrival: Arrival<'_>) -> i64 {
        // When the newer generation is full, forget the older one, and move the horizon past the timestamps
        // that it covered.
        if self.offsets[0].len() >= self.entries_max {
            self.offsets.swap(0, 1);
            self.offsets[0].clear();
            self.horizon_ns = self.horizon_ns.max(self.latest_ns[1]);
            self.latest_ns[1] = self.latest_ns[0];
            self.salt = FixedState::with_seed(self.salt).hash_one(key);
        }
        self.latest_ns[0] = self.latest_ns[0].max(sent_ns.min(arrival.now_ns));
        let position = arrival.node.0 as i64;
        let nodes = arrival.node.1.max(1) as i64;
        let first = || {
            // Offsets may start at 0 only if no other process can have used 0 for this time, and none will after a restart.
            if nodes == 1 && self.horizon_ns < sent_ns && sent_ns <= arrival.now_ns {
                return 0;
            }
            // The unit is the resolution that the timestamp appears to have. It is 0 for nanosecond
            // resolution, so that the first offset is 0.
            let unit_ns = [MS_NS, US_NS].into_iter().find(|unit_ns| sent_ns % unit_ns == 0).unwrap_or(0);
            // Start in the middle half of the unit. The first quarter is reserved for a process that started at 0, and the last
            // quarter for the following lines.
            unit_ns / 4 + self.salt.checked_rem(unit_ns as u64 / 2).unwrap_or(0) as i64
        };
        let [newer, older] = &mut self.offsets;
        let next = newer.entry(key).or_insert_with(|| older.get(&key).copied().unwrap_or_else(first));
        // Each node uses its own residue modulo the node count, so the nodes need no other coordination. For
        // example, node 1 of 3 uses only the offsets 1, 4, 7 and so on.
        let offset = *next + (position - *next).rem_euclid(nodes);
        *next = offset + 1;
        offset
    }

    /// Removes and returns the timestamp that an earlier attempt gave to a line with `hash`. The older
    /// generation is searched first.
    fn take_waiting(&mut self, hash: u64) -> Option<i64> {
        self.waiting.iter_mut().rev().find_map(|lines| {
            let line = *lines.range((hash, i64::MIN)..=(hash, i64::MAX)).next()?;
            lines.remove(&line).then_some(line.1)
        })
    }

    fn remember(&mut self, line: (u64, i64)) {
        if self.waiting[0].len() >= self.entries_max {
            self.waiting[1] = std::mem::take(&mut self.waiting[0]);
        }
        self.waiting[0].insert(line);
    }

    /// Drops one generation of waiting lines for each `RETRY_NS` that has passed.
    fn expire(&mut self, now_ns: i64) {
        for _ in 0..(now_ns.saturating_sub(self.waiting_since_ns) / RETRY_NS).min(2) {
            self.waiting[1] = std::mem::take(&mut self.waiting[0]);
            self.waiting_since_ns = now_ns;
        }
    }
}

#[cfg(test)]
mod tests;
