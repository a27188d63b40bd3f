//! Keeps lines apart that rules make equal.
//!
//! A store keeps equal rows once, and many logs have times in whole seconds. So a line that has become equal to another one takes the
//! next free nanosecond. A table remembers for some minutes which pushed line has which time, so a repeated push gets the same times.
//! Without an entry, the times begin again at the first one: a forgotten line is not stored twice.
//!
//! In a cluster, a keyed hash of lost labels or of masked text moves a line within its millisecond first, which needs no shared table.
//! Other rules may change every line, and such shifts would lose the order of all. Their lines make [`claims`] instead.

mod claims;

pub use claims::{Claim, SharedTimes};

use aws_lc_rs::hmac::{self, HMAC_SHA256, Key};
use base::unit::{MINUTE_NS, MS_NS, SECOND_NS};
use foldhash::HashMap;
use model::{Batch, LabelsRef, RowRef};
use parking_lot::Mutex;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Once};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Entries in each of the two generations of a table. All four take about 10 MB when they are full.
const GENERATION_ENTRIES: usize = 50_000;

/// Time after which a generation is replaced. It is short, because pushing a guess at a masked line reveals whether the guess is
/// right for as long as the line is remembered.
const GENERATION_NS: i64 = 10 * MINUTE_NS;

/// A generation that fills faster may be forgotten between two pushes with lines of the same second.
const GENERATION_MIN_NS: i64 = 10 * SECOND_NS;

/// A time that is less than this behind a whole millisecond counts as coarse: senders move their own repeats by a few nanoseconds.
const COARSE_NS: i64 = 100;

/// Keyed shifts are below this, so that a line stays in its millisecond.
const SHIFT_END_NS: u64 = 999_000;

/// Gives the lines that rules have changed their times. One is shared by all tenants.
pub struct LineSpacer {
    /// Random or secret where possible, so that the hashes tell nothing. The nodes of a cluster have the same one.
    seed: u64,
    /// Separate tables for fine and for coarse times. Only coarse times often recur in another push, so fine times must not
    /// displace them.
    tables: [Mutex<Table>; 2],
    /// The key of shifts, in a cluster.
    key: Option<Key>,
    /// The tables that hold for all nodes, in a cluster.
    shared: Option<Arc<dyn SharedTimes>>,
    shift_warning: Once,
}

impl Default for LineSpacer {
    fn default() -> Self {
        Self {
            seed: RandomState::new().hash_one(0),
            tables: Default::default(),
            key: None,
            shared: None,
            shift_warning: Once::new(),
        }
    }
}

/// The identity of a line as it was pushed, after a rule has removed a part of it.
#[derive(Clone, Copy, Debug)]
pub struct PushedLine {
    hash: u64,
    shift_ns: u64,
    /// Whether the shift depends on everything that the rules have removed.
    is_shift_complete: bool,
}

impl LineSpacer {
    /// The spacer of a node in a cluster. All nodes have the same `secret`, which may have other uses.
    pub fn in_cluster(secret: Option<&str>, shared: Arc<dyn SharedTimes>) -> Self {
        let derive = |purpose: &[u8]| Some(hmac::sign(&Key::new(HMAC_SHA256, secret?.as_bytes()), purpose));
        Self {
            seed: derive(b"trefoil hashes of changed lines")
                .map_or(0, |tag| xxh3_64_with_seed(tag.as_ref(), 0)),
            key: derive(b"trefoil times of masked lines").map(|tag| Key::new(HMAC_SHA256, tag.as_ref())),
            shared: Some(shared),
            ..Self::default()
        }
    }

    /// The spacer for the lines that were pushed in `batch` with these `labels`.
    pub fn for_stream<'a>(&'a self, batch: &'a Batch, labels: LabelsRef<'a>) -> StreamSpacer<'a> {
        let tenant_hash = xxh3_64_with_seed(batch.tenant().as_str().as_bytes(), self.seed);
        StreamSpacer { spacer: self, batch, labels, tenant_hash }
    }
}

/// A [`LineSpacer`] for one pushed stream.
#[derive(Clone, Copy)]
pub struct StreamSpacer<'a> {
    spacer: &'a LineSpacer,
    batch: &'a Batch,
    /// Labels as they were pushed.
    pub labels: LabelsRef<'a>,
    tenant_hash: u64,
}

impl StreamSpacer<'_> {
    /// Notes that a rule turns the row `old` into `new`. `pushed` is the result for the rules before it.
    pub fn note_change(
        &self,
        pushed: Option<PushedLine>,
        old: RowRef<'_>,
        new: RowRef<'_>,
        is_mask: bool,
    ) -> Option<PushedLine> {
        if old.ts_ns == new.ts_ns && old.body == new.body && contains(new.metadata, old.metadata) {
            return pushed;
        }
        let mut pushed = pushed.unwrap_or_else(|| self.unchanged(old));
        if is_mask && self.spacer.key.is_some() && is_coarse(old.ts_ns) {
            pushed.shift_ns += self.shift_ns(old.ts_ns, [old.body, old.metadata.bytes()]);
            self.spacer.shift_warning.call_once(|| {
                tracing::warn!(
                    tenant = %self.batch.tenant(),
                    "masked log lines lose their order within a millisecond, because their timestamps are whole milliseconds; send \
                     finer timestamps"
                );
            });
        } else {
            pushed.is_shift_complete = false;
        }
        Some(pushed)
    }

    /// Whether lines of other streams can become equal to those that get the `labels`.
    pub fn loses_labels(&self, labels: LabelsRef<'_>) -> bool {
        !contains(labels, self.labels)
    }

    /// Returns the time with which `row` is stored in the stream with `labels`. `loses_labels` is the result of the method of
    /// that name for `labels`. If the row is added to `claims`, [`LineSpacer::settle`] may still move it.
    pub fn time_ns(
        &self,
        (labels, loses_labels): (LabelsRef<'_>, bool),
        row: RowRef<'_>,
        pushed: Option<PushedLine>,
        claims: &mut Vec<Claim>,
    ) -> i64 {
        let Some(mut pushed) = pushed.or_else(|| loses_labels.then(|| self.unchanged(row))) else {
            return row.ts_ns;
        };
        if loses_labels {
            // It is the same for all lines of the pushed stream in this millisecond, so they keep their order.
            pushed.shift_ns += self.shift_ns(row.ts_ns, [&[], &[]]);
        }
        let place =
            (self.hash(labels, row), row.ts_ns.saturating_add((pushed.shift_ns % SHIFT_END_NS) as i64));
        if self.spacer.shared.is_some() && is_coarse(row.ts_ns) && !pushed.is_shift_complete {
            let numbers = [place.0.to_le_bytes(), place.1.to_le_bytes()];
            claims.push(Claim { place, line: xxh3_64_with_seed(numbers.as_flattened(), pushed.hash) });
            return place.1;
        }
        let mut table = self.spacer.tables[usize::from(is_coarse(row.ts_ns))].lock();
        table.expire(self.batch.received_ns());
        table.take(place, pushed.hash)
    }

    fn unchanged(&self, row: RowRef<'_>) -> PushedLine {
        PushedLine {
            hash: xxh3_64_with_seed(&row.ts_ns.to_le_bytes(), self.hash(self.labels, row)),
            shift_ns: 0,
            is_shift_complete: self.spacer.key.is_some(),
        }
    }

    /// Hash of a row without its time.
    fn hash(&self, labels: LabelsRef<'_>, row: RowRef<'_>) -> u64 {
        let parts = [labels.bytes(), row.metadata.bytes(), row.body];
        parts.into_iter().fold(self.tenant_hash, |seed, part| xxh3_64_with_seed(part, seed))
    }

    /// A shift that all nodes derive from the pushed labels, the millisecond and `parts`; 0 outside a cluster, and for a fine time.
    fn shift_ns(&self, ts_ns: i64, parts: [&[u8]; 2]) -> u64 {
        let Some(key) = self.spacer.key.as_ref().filter(|_| is_coarse(ts_ns)) else { return 0 };
        let (mut context, ms) = (hmac::Context::with_key(key), ts_ns.div_euclid(MS_NS).to_le_bytes());
        for part in
            [self.batch.tenant().as_str().as_bytes(), self.labels.bytes(), ms.as_slice(), parts[0], parts[1]]
        {
            context.update(&(part.len() as u64).to_le_bytes());
            context.update(part);
        }
        context.sign().as_ref().first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes) % SHIFT_END_NS)
    }
}

fn is_coarse(ts_ns: i64) -> bool {
    ts_ns.rem_euclid(MS_NS) < COARSE_NS
}

/// Whether `labels` has all pairs of `part`.
fn contains(labels: LabelsRef<'_>, part: LabelsRef<'_>) -> bool {
    // Both are sorted.
    let mut pairs = labels.pairs();
    part.pairs().all(|wanted| pairs.any(|pair| pair == wanted))
}

/// The hash of a stored row without its time, and that time.
type Place = (u64, i64);

#[derive(Clone, Copy)]
struct Occupant {
    /// Hash of the pushed line.
    line: u64,
    /// The timestamp at which the search for a free timestamp for another line starts.
    next_ns: i64,
}

#[derive(Default)]
struct Generation {
    places: HashMap<Place, Occupant>,
    /// Times of the pushed lines that have found their place taken, or may have found it taken on another node.
    moved_ns: HashMap<u64, i64>,
    has_equal_lines: bool,
}

#[derive(Default)]
struct Table {
    /// The newer one first.
    generations: [Generation; 2],
    since_ns: i64,
    has_warned: bool,
}

impl Table {
    fn expire(&mut self, now_ns: i64) {
        let age_ns = now_ns.saturating_sub(self.since_ns);
        if age_ns >= GENERATION_NS || self.generations[0].places.len() >= GENERATION_ENTRIES {
            let newer = std::mem::take(&mut self.generations[0]);
            if newer.has_equal_lines
                && age_ns < GENERATION_MIN_NS
                && !std::mem::replace(&mut self.has_warned, true)
            {
                tracing::warn!(
                    "ingest rules change log lines too fast to remember them, so lines of different pushes that become equal can be \
                     stored as one; send finer timestamps, or keep a field that tells the lines apart"
                );
            }
            self.generations[1] = if age_ns < 2 * GENERATION_NS { newer } else { Generation::default() };
            self.since_ns = now_ns;
        }
    }

    fn occupant(&mut self, place: Place) -> Option<&mut Occupant> {
        self.generations.iter_mut().find_map(|generation| generation.places.get_mut(&place))
    }

    fn occupy(&mut self, place: Place, line: u64) -> i64 {
        self.generations[0].places.insert(place, Occupant { line, next_ns: place.1.saturating_add(1) });
        place.1
    }

    fn moved_ns(&self, line: u64) -> Option<i64> {
        self.generations.iter().find_map(|generation| generation.moved_ns.get(&line).copied())
    }

    /// The time of a claim. It stays the same if the node before this one proposes another time for a retry.
    fn grant(&mut self, Claim { place, line }: Claim) -> i64 {
        self.moved_ns(line).unwrap_or_else(|| {
            let ts_ns = self.take(place, line);
            self.generations[0].moved_ns.insert(line, ts_ns);
            ts_ns
        })
    }

    /// The time of the pushed `line`: that of `wanted`, or the next one that no other line has.
    fn take(&mut self, wanted: Place, line: u64) -> i64 {
        let Some(&mut first) = self.occupant(wanted) else { return self.occupy(wanted, line) };
        if first.line == line {
            return wanted.1;
        }
        if let Some(ts_ns) = self.moved_ns(line) {
            return ts_ns;
        }
        self.generations[0].has_equal_lines = true;
        let mut times_ns = first.next_ns..i64::MAX;
        let ts_ns = times_ns.find(|ts_ns| self.occupant((wanted.0, *ts_ns)).is_none()).unwrap_or(wanted.1);
        if let Some(first) = self.occupant(wanted) {
            first.next_ns = ts_ns.saturating_add(1);
        }
        self.generations[0].moved_ns.insert(line, ts_ns);
        self.occupy((wanted.0, ts_ns), line)
    }
}

#[cfg(test)]
mod tests;
