//! Keeps identical log lines distinct, whether the sender repeated them or rules made them identical.
//!
//! The store deduplicates identical rows, and many logs have second or millisecond resolution. So a line that
//! equals another one gets the next free nanosecond from a [`Table`]: three identical lines at time `t`
//! become `t`, `t + 1` and `t + 2`. This happens in two steps:
//!
//! - A per-request table separates the lines of that request and preserves their order (`space_in_request`).
//! - A long-lived table, kept for some minutes, separates them from the lines of other requests, and gives a
//!   retry the same timestamps. If that table has no entry, the timestamps from the first step apply, so a
//!   forgotten request is still not stored twice.
//!
//! The nodes of a cluster share the long-lived table through [`claims`].

mod claims;
mod table;

pub use claims::{Claim, SharedTimes};

use aws_lc_rs::hmac::{self, HMAC_SHA256, Key};
use base::unit::MS_NS;
use foldhash::{HashMap, HashSet};
use model::batch::BatchStream;
use model::{Batch, BatchBuilder, LabelsRef, RowRef};
use parking_lot::Mutex;
use push_admission::lines::Repeats;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use table::{Place, Table};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A timestamp less than this far past a whole millisecond counts as coarse, because senders shift their own repeats by a few nanoseconds.
const COARSE_NS: i64 = 100;

/// Assigns distinct timestamps to identical lines. One instance is shared by all tenants.
pub struct LineSpacer {
    /// The hash seed. It is random or secret where possible, so that the hashes reveal nothing. All nodes of a cluster use the same seed.
    seed: u64,
    /// Separate tables for fine and for coarse times. Only coarse times often recur in another push, so fine times must not
    /// displace them.
    tables: [Mutex<Table>; 2],
    /// In a cluster, the tables that all nodes share.
    shared: Option<Arc<dyn SharedTimes>>,
}

impl Default for LineSpacer {
    fn default() -> Self {
        Self { seed: RandomState::new().hash_one(0), tables: Default::default(), shared: None }
    }
}

/// The hash of a line as it was pushed, with its labels and time.
pub type PushedLine = u64;

/// A line from which rules have removed a part, with its position among the rows of their result.
pub type ChangedLine = (usize, PushedLine);

/// A line that may need another time.
struct Line {
    /// Position among the rows of the batch.
    at: usize,
    /// Fingerprint of its stream.
    stream: u64,
    /// The hash of the line without its time, and the timestamp that it currently has.
    place: Place,
    /// The time before any move.
    sent_ns: i64,
    /// The same for all copies of the line, also in a retry.
    id: u64,
    /// Whether other requests are likely to have equal lines.
    may_recur: bool,
}

impl LineSpacer {
    /// The spacer of a node in a cluster. All nodes have the same `secret`, which may have other uses.
    pub fn in_cluster(secret: Option<&str>, shared: Arc<dyn SharedTimes>) -> Self {
        let derive = |secret: &str| {
            let tag =
                hmac::sign(&Key::new(HMAC_SHA256, secret.as_bytes()), b"trefoil hashes of changed lines");
            xxh3_64_with_seed(tag.as_ref(), 0)
        };
        Self { seed: secret.map_or(0, derive), shared: Some(shared), ..Self::default() }
    }

    /// The hasher for the lines of `batch` that have these `labels`.
    pub fn for_stream<'a>(&self, batch: &Batch, labels: LabelsRef<'a>) -> StreamHasher<'a> {
        StreamHasher { labels, tenant_hash: xxh3_64_with_seed(batch.tenant().as_str().as_bytes(), self.seed) }
    }

    /// Moves the equal lines of `batch` apart. `changed` is in the order of the rows. [`LineSpacer::settle`] may still move the lines
    /// of the returned claims.
    pub fn space(&self, batch: Batch, changed: &[ChangedLine], repeats: Repeats) -> (Batch, Vec<Claim>) {
        let has_equal_lines = (repeats != Repeats::Copies || !changed.is_empty()) && has_equal_rows(&batch);
        let mut claims = Vec::new();
        if changed.is_empty() && !has_equal_lines {
            return (batch, claims);
        }
        let mut lines = self.lines(&batch, changed, has_equal_lines);
        if has_equal_lines {
            identify_repeats(&mut lines, repeats);
            space_in_request(&mut lines);
        }
        for line in lines.iter_mut().filter(|line| line.may_recur) {
            let claim = Claim { place: line.place, line: line.id };
            let is_coarse = is_coarse(line.sent_ns);
            if is_coarse && self.shared.is_some() {
                claims.push(claim);
            } else {
                let mut table = self.tables[usize::from(is_coarse)].lock();
                table.expire(batch.received_ns());
                line.place.1 = table.grant(claim);
            }
        }
        let mut moved = lines.iter().filter(|line| line.place.1 != line.sent_ns).peekable();
        if moved.peek().is_none() {
            return (batch, claims);
        }
        let time_ns = |at, _: LabelsRef<'_>, row: RowRef<'_>| {
            moved.next_if(|line| line.at == at).map_or(row.ts_ns, |line| line.place.1)
        };
        (with_times(&batch, time_ns), claims)
    }

    /// Returns all lines of `batch` if `takes_all` is set, and otherwise only the `changed` ones.
    fn lines(&self, batch: &Batch, changed: &[ChangedLine], takes_all: bool) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut changed = changed.iter().peekable();
        let mut first = 0;
        for stream in batch.streams() {
            let hasher = self.for_stream(batch, stream.labels);
            for (at, row) in (first..).zip(stream.rows()) {
                let pushed = changed.next_if(|(position, _)| *position == at).map(|(_, pushed)| *pushed);
                if takes_all || pushed.is_some() {
                    let content = hasher.content(row);
                    let id = mix(mix(content, row.ts_ns as u64), pushed.unwrap_or(0));
                    let stream = stream.fingerprint();
                    let place = (content, row.ts_ns);
                    lines.push(Line {
                        at,
                        stream,
                        place,
                        sent_ns: row.ts_ns,
                        id,
                        may_recur: pushed.is_some(),
                    });
                }
            }
            first += stream.row_count as usize;
        }
        lines
    }
}

/// Whether two rows of `batch` are equal. The usual stream occurs once in its push and has strictly ascending timestamps, so its
/// rows need not be compared.
fn has_equal_rows(batch: &Batch) -> bool {
    let mut counts = HashMap::<u64, usize>::default();
    for stream in batch.streams() {
        *counts.entry(stream.fingerprint()).or_default() += 1;
    }
    let is_plain = |stream: &BatchStream<'_>| {
        counts.get(&stream.fingerprint()) == Some(&1)
            && stream.row_headers().is_sorted_by(|one, next| one.ts_ns < next.ts_ns)
    };
    let mut rows = Vec::new();
    for stream in batch.streams().filter(|stream| !is_plain(stream)) {
        rows.extend(
            stream.rows().map(|row| (stream.fingerprint(), row.ts_ns, row.body, row.metadata.bytes())),
        );
    }
    rows.sort_unstable();
    rows.windows(2).any(|pair| pair[0] == pair[1])
}

/// Gives each repeat its own id, unless `repeats` says that repeats are copies of one line. Sets `may_recur`
/// on every line whose content is repeated.
fn identify_repeats(lines: &mut [Line], repeats: Repeats) {
    let mut counts = HashMap::<u64, u64>::default();
    let mut first_ids = HashMap::<Place, u64>::default();
    let mut stream_hashes = HashMap::<u64, u64>::default();
    let mut repeated = HashSet::default();
    for line in &mut *lines {
        if repeats != Repeats::Copies {
            let count = *counts.entry(line.id).and_modify(|count| *count += 1).or_default();
            line.id = if count == 0 { line.id } else { mix(line.id, count) };
        }
        if *first_ids.entry(line.place).or_insert(line.id) != line.id {
            repeated.insert(line.place.0);
        }
        let stream_hash = stream_hashes.entry(line.stream).or_default();
        *stream_hash = stream_hash.wrapping_add(line.id);
    }
    for line in lines.iter_mut().filter(|line| repeated.contains(&line.place.0)) {
        line.may_recur = true;
        // The request is identified only by the lines of the same stream, because a collector may combine
        // them with lines from other senders.
        if repeats == Repeats::AcrossRequests {
            line.id = mix(line.id, stream_hashes.get(&line.stream).copied().unwrap_or(0));
        }
    }
}

/// Gives the identical `lines` of one request distinct timestamps. To preserve the order, a line never gets
/// an earlier timestamp than a preceding line that was sent with the same stream and time.
fn space_in_request(lines: &mut [Line]) {
    let mut table = Table::default();
    let mut latest_ns = HashMap::<(u64, i64), i64>::default();
    for line in lines {
        let latest_ns = latest_ns.entry((line.stream, line.sent_ns)).or_insert(line.sent_ns);
        line.place.1 = table.grant(Claim { place: (line.place.0, *latest_ns), line: line.id });
        *latest_ns = line.place.1.max(*latest_ns);
    }
}

/// Copies `batch` with new timestamps. `time_ns` gets the position, the labels and the content of each row,
/// and returns its timestamp.
fn with_times(batch: &Batch, mut time_ns: impl FnMut(usize, LabelsRef<'_>, RowRef<'_>) -> i64) -> Batch {
    let mut output = BatchBuilder::new(batch.tenant().clone(), batch.signal(), batch.received_ns());
    output.reserve(batch.bytes().len());
    let mut first = 0;
    for stream in batch.streams() {
        for (at, row) in (first..).zip(stream.rows()) {
            output.add_row(RowRef { ts_ns: time_ns(at, stream.labels, row), ..row });
        }
        output.end_stream_with_fingerprint(stream.labels, stream.fingerprint());
        first += stream.row_count as usize;
    }
    output.build()
}

/// Hashes the lines of one stream.
#[derive(Clone, Copy)]
pub struct StreamHasher<'a> {
    pub labels: LabelsRef<'a>,
    tenant_hash: u64,
}

impl StreamHasher<'_> {
    /// Returns the hash of the line as it was pushed, once a rule has removed or replaced part of it. Returns
    /// `None` while rules have only added metadata.
    ///
    /// The current rule turns the row `old` into `new`, and `pushed` is the result for the rules before it.
    pub fn note_change(
        &self,
        pushed: Option<PushedLine>,
        old: RowRef<'_>,
        new: RowRef<'_>,
    ) -> Option<PushedLine> {
        let loses_nothing =
            old.ts_ns == new.ts_ns && old.body == new.body && contains(new.metadata, old.metadata);
        pushed.or_else(|| (!loses_nothing).then(|| self.pushed(old)))
    }

    /// Whether `labels` lacks one of the stream's original pairs, so that its lines can become equal to those
    /// of other streams.
    pub fn loses_labels(&self, labels: LabelsRef<'_>) -> bool {
        !contains(labels, self.labels)
    }

    /// The hash of a row that no rule has changed.
    pub fn pushed(&self, row: RowRef<'_>) -> PushedLine {
        mix(self.content(row), row.ts_ns as u64)
    }

    /// The hash of a row without its time.
    fn content(&self, row: RowRef<'_>) -> u64 {
        let parts = [self.labels.bytes(), row.metadata.bytes(), row.body];
        parts.into_iter().fold(self.tenant_hash, |seed, part| xxh3_64_with_seed(part, seed))
    }
}

fn mix(hash: u64, number: u64) -> u64 {
    xxh3_64_with_seed([hash, number].map(u64::to_le_bytes).as_flattened(), 0)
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

#[cfg(test)]
mod tests;
