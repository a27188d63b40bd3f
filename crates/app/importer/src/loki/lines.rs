//! Turns chunks into pushes, without deleted lines and without the copies of replicas.
//!
//! Replicas store the same lines in chunks whose time ranges overlap. Within a day, the chunks of a stream
//! arrive in the order of their start, so only a line at or after the start of the next chunk can occur
//! again. `send_chunk` remembers the timestamps and hashes of those lines, and skips a line that it has
//! already seen.

use super::Detection;
use super::deletes::LineFilter;
use super::inventory::times_ns;
use super::jobs::PlannedChunk;
use crate::loki_files::{Chunk, Decoder, Entry};
use crate::output::Output;
use crate::target::Target;
use base::Result;
use base::unit::SECOND_NS;
use logql::run::pipeline::Scratch;
use model::{DETECTED_LEVEL, Labels, RowRef};
use std::ops::Range;
use std::sync::Arc;
use wire::protobuf::{put_bytes, put_message, put_varint};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Maximum number of lines that a worker remembers for deduplication, which takes at most 18 MB. Further duplicates are sent, and the
/// server stores them once.
const REMEMBERED_LINES_MAX: usize = 450_000;

/// The result of one chunk.
pub enum Outcome {
    Complete,
    /// Lines that Loki deletes were left out.
    Filtered,
    /// Some lines were lost. The text completes a sentence about the chunk.
    Failed(String),
}

/// Sends the lines of one job.
pub struct LineSender {
    range: Range<i64>,
    detection: Detection,
    decoder: Decoder,
    scratch: Scratch,
    /// Times and hashes of sent lines that the next chunks may repeat.
    seen: foldhash::HashSet<(i64, u64)>,
    push: PushBuilder,
}

impl LineSender {
    pub fn new(range: Range<i64>, detection: Detection) -> Self {
        let (decoder, scratch, seen, push) = Default::default();
        Self { range, detection, decoder, scratch, seen, push }
    }

    /// Sends the lines of `object`. `next` is the chunk that follows in the job.
    pub fn send_chunk(
        &mut self,
        planned: &PlannedChunk,
        next: Option<&PlannedChunk>,
        object: &[u8],
        output: &mut Output,
    ) -> Result<Outcome> {
        let tenant = &planned.tenant;
        let times = times_ns(planned.chunk);
        let chunk = match Chunk::open(object, planned.chunk.checksum) {
            Ok(chunk) if chunk.tenant == tenant.target.source => chunk,
            Ok(chunk) => return Ok(Outcome::Failed(format!("belongs to the tenant {:?}", chunk.tenant))),
            Err(error) => return Ok(Outcome::Failed(format!("is damaged: {error}"))),
        };
        let Some(labels) = crate::loki_files::stream_labels(&chunk.labels) else {
            return Ok(Outcome::Complete);
        };
        // Loki's selectors also match against the stream shard labels.
        let selected = chunk.labels.as_ref().filtered(|name, _| name != b"__name__");
        if !planned.is_indexed && *times.end() < tenant.deletes.retention.oldest_ns_of(selected.as_ref()) {
            output.progress().totals.lock().deleted_rows += chunk.lines();
            return Ok(Outcome::Filtered);
        }
        let filters = tenant.deletes.filters(&selected, &times, planned.is_indexed);
        let Self { range, detection, decoder, scratch, seen, push } = self;
        push.begin_stream(&tenant.target, &labels, output)?;
        // The start of the next chunk of this stream, or `i64::MAX` if there is none.
        let next_ns = next
            .filter(|next| next.has_stream_of(planned))
            .map_or(i64::MAX, |next| *times_ns(next.chunk).start());
        let seed = xxh3_64_with_seed(labels.bytes(), super::inventory::tenant_key(&chunk.tenant));
        let mut duplicates = 0;
        let mut deleted = 0;
        let push_bytes = output.push_bytes();
        let damage = decoder.read(&chunk, &mut |entry| {
            if !range.contains(&entry.time_ns) {
                return Ok(());
            }
            if is_deleted(&filters, &entry, scratch) {
                deleted += 1;
                return Ok(());
            }
            // The entry is encoded first, because its encoded bytes are hashed. A duplicate is then removed
            // again.
            let start = push.entries.len();
            put_entry(&mut push.entries, &entry, *detection);
            let is_remembered = entry.time_ns >= next_ns && seen.len() < REMEMBERED_LINES_MAX;
            if is_remembered || !seen.is_empty() {
                let key = (entry.time_ns, xxh3_64_with_seed(&push.entries[start..], seed));
                let is_duplicate = if is_remembered { !seen.insert(key) } else { seen.contains(&key) };
                if is_duplicate {
                    push.entries.truncate(start);
                    duplicates += 1;
                    return Ok(());
                }
            }
            push.rows += 1;
            if push.message.len() + push.entries.len() >= push_bytes { push.send(output) } else { Ok(()) }
        })?;
        forget_before(seen, next_ns);
        let mut totals = output.progress().totals.lock();
        totals.duplicate_rows += duplicates;
        totals.deleted_rows += deleted;
        Ok(match damage {
            Some(damage) => Outcome::Failed(format!("is partly damaged: {damage}")),
            None if deleted > 0 => Outcome::Filtered,
            None => Outcome::Complete,
        })
    }

    /// Sends the buffered lines.
    pub fn push(&mut self, output: &mut Output) -> Result<()> {
        self.push.send(output)
    }
}

/// Forgets the lines before `next_ns`, which no later chunk can repeat.
fn forget_before(seen: &mut foldhash::HashSet<(i64, u64)>, next_ns: i64) {
    seen.retain(|(time_ns, _)| *time_ns >= next_ns);
    if seen.is_empty() {
        // The cost of each `retain` grows with the capacity of the set, not with its length.
        seen.shrink_to(1024);
    }
}

fn is_deleted(filters: &[LineFilter], entry: &Entry<'_>, scratch: &mut Scratch) -> bool {
    let mut metadata = None;
    filters.iter().filter(|(times_ns, _)| times_ns.contains(&entry.time_ns)).any(|(_, pipeline)| {
        let metadata: &Labels =
            metadata.get_or_insert_with(|| Labels::from_pairs(entry.metadata.iter().copied()));
        pipeline
            .line(scratch, RowRef { ts_ns: entry.time_ns, body: entry.line, metadata: metadata.as_ref() })
            .is_some()
    })
}

/// Appends an entry of a stream in Loki's `PushRequest`.
fn put_entry(out: &mut Vec<u8>, entry: &Entry<'_>, detection: Detection) {
    put_message(out, 2, |out| {
        put_message(out, 1, |out| {
            put_varint(out, 1, entry.time_ns.div_euclid(SECOND_NS) as u64);
            put_varint(out, 2, entry.time_ns.rem_euclid(SECOND_NS) as u64);
        });
        put_bytes(out, 2, entry.line);
        for (name, value) in
            entry.metadata.iter().filter(|(name, _)| detection != Detection::Again || *name != DETECTED_LEVEL)
        {
            put_message(out, 3, |out| {
                put_bytes(out, 1, name.as_bytes());
                put_bytes(out, 2, value.as_bytes());
            });
        }
    });
}

/// A push that is being encoded.
#[derive(Default)]
struct PushBuilder {
    target: Option<Arc<Target>>,
    /// The streams before the current one.
    message: Vec<u8>,
    labels: Labels,
    entries: Vec<u8>,
    rows: u64,
}

impl PushBuilder {
    fn begin_stream(&mut self, target: &Arc<Target>, labels: &Labels, output: &mut Output) -> Result<()> {
        if self.target.as_ref().is_none_or(|current| current.name != target.name) {
            self.send(output)?;
            self.target = Some(target.clone());
        }
        if self.labels != *labels {
            self.end_stream();
            self.labels = labels.clone();
        }
        Ok(())
    }

    fn end_stream(&mut self) {
        if !self.entries.is_empty() {
            put_message(&mut self.message, 1, |out| {
                put_bytes(out, 1, self.labels.to_string().as_bytes());
                out.append(&mut self.entries);
            });
        }
    }

    fn send(&mut self, output: &mut Output) -> Result<()> {
        self.end_stream();
        if let Some(target) = self.target.as_ref().filter(|_| self.rows > 0) {
            output.push(target, &self.message, std::mem::take(&mut self.rows))?;
        }
        self.message.clear();
        Ok(())
    }
}
