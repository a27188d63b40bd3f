//! The `recombine` operator, which joins consecutive records of a source into one.
//!
//! Each source has at most one open batch. A record that matches the operator's condition either starts a new
//! batch (`is_first_entry`) or ends the open one. A batch is also emitted when it reaches a size limit, or
//! when `flush` finds that it has waited long enough.

use crate::container::FILE_PATH;
use crate::field::{Field, Root};
use crate::record::LogRecord;
use crate::settings::{choice, is_set, optional, required};
use crate::value::{Value, text};
use config::keys::Keys;
use std::collections::BTreeMap;
use template::go::{parse_duration_ns, parse_size};

/// A batch that uses more memory than this is emitted, regardless of the settings.
const BATCH_BYTES_MAX: usize = 16 << 20;

/// If the open batches together use more memory than this, all of them are emitted.
const HELD_BYTES_MAX: usize = 64 << 20;

/// The settings and open batches of one operator. A limit of 0 is no limit.
pub struct Recombine<T> {
    /// Whether a matching record begins a batch. Otherwise it ends one.
    matches_first: bool,
    field: Field,
    separator: String,
    source: Field,
    keeps_newest: bool,
    wait_ns: i64,
    records_max: usize,
    unmatched_max: usize,
    sources_max: usize,
    text_bytes_max: usize,
    batches: BTreeMap<Vec<u8>, Batch<T>>,
    held_bytes: usize,
}

/// The caller's tokens for all records that were joined into one. All of them are kept, because records from
/// several files can have the same source identifier, and each of these files then has a record held back.
#[derive(Clone)]
pub struct Tokens<T> {
    pub first: T,
    pub later: Vec<T>,
}

struct Batch<T> {
    record: LogRecord,
    tokens: Tokens<T>,
    records: usize,
    joined: Vec<u8>,
    has_match: bool,
    started_ns: i64,
    counted_bytes: usize,
}

impl<T> Recombine<T> {
    /// Joins the parts into which a container runtime has split a long line.
    pub fn for_container(keys: &Keys) -> Self {
        Self {
            matches_first: false,
            field: Field::BODY,
            separator: String::new(),
            source: Field::new(Root::Attributes, FILE_PATH),
            keeps_newest: false,
            wait_ns: 5_000_000_000,
            records_max: 0,
            unmatched_max: 0,
            sources_max: 1000,
            text_bytes_max: optional(keys, "max_log_size", parse_size).unwrap_or(1 << 20) as usize,
            batches: BTreeMap::new(),
            held_bytes: 0,
        }
    }

    pub fn new(keys: &Keys) -> Self {
        let default = Self::for_container(keys);
        Self {
            matches_first: is_set(keys, "is_first_entry"),
            field: required(keys, "combine_field", Field::parse).unwrap_or(default.field),
            separator: keys.text("combine_with").unwrap_or_else(|| "\n".to_owned()),
            source: optional(keys, "source_identifier", Field::parse).unwrap_or(default.source),
            keeps_newest: choice(keys, "overwrite_with", &[("oldest", false), ("newest", true)])
                .unwrap_or(false),
            wait_ns: optional(keys, "force_flush_period", parse_duration_ns).unwrap_or(default.wait_ns),
            records_max: keys.read("max_batch_size").unwrap_or(1000),
            unmatched_max: keys.read("max_unmatched_batch_size").unwrap_or(100),
            sources_max: keys.read("max_sources").unwrap_or(default.sources_max),
            text_bytes_max: optional(keys, "max_log_size", parse_size).unwrap_or(0) as usize,
            ..default
        }
    }

    /// Whether `record` is complete by itself, and need not be added.
    pub fn passes(&self, record: &LogRecord, matches: bool) -> bool {
        matches
            && !self.matches_first
            && string(&self.field, record).is_some()
            && (self.batches.is_empty()
                || !self.batches.contains_key(string(&self.source, record).unwrap_or_default()))
    }

    /// Adds `record` to the batch of its source, and appends any finished batches to `out`. `matches` says
    /// whether the record meets the operator's condition.
    pub fn add(
        &mut self,
        record: LogRecord,
        tokens: Tokens<T>,
        matches: bool,
        now_ns: i64,
        out: &mut Vec<(LogRecord, Tokens<T>)>,
    ) {
        let source = string(&self.source, &record).unwrap_or_default();
        let (source, mut open) = match self.batches.remove_entry(source) {
            Some((source, batch)) => (source, Some(batch)),
            None => (source.to_vec(), None),
        };
        self.held_bytes -= open.as_ref().map_or(0, |batch| batch.counted_bytes);
        out.extend(open.take_if(|_| matches && self.matches_first).map(|batch| batch.finish(&self.field)));
        if self.batches.len() >= self.sources_max || self.held_bytes > HELD_BYTES_MAX {
            self.flush(&|_| true, None, out);
        }
        let part = string(&self.field, &record);
        let mut batch = if let Some(mut batch) = open {
            if part.is_some() && !batch.joined.is_empty() {
                batch.joined.extend_from_slice(self.separator.as_bytes());
            }
            batch.joined.extend_from_slice(part.unwrap_or_default());
            batch.tokens.later.push(tokens.first);
            batch.tokens.later.extend(tokens.later);
            batch.records += 1;
            if self.keeps_newest {
                batch.record = record;
            }
            batch
        } else {
            let joined = part.unwrap_or_default().to_vec();
            Batch {
                record,
                tokens,
                records: 1,
                joined,
                has_match: matches,
                started_ns: now_ns,
                counted_bytes: 0,
            }
        };
        batch.counted_bytes = batch.record.bytes() + batch.joined.len() + size_of_val(&*batch.tokens.later);
        if (matches && !self.matches_first) || self.is_full(&batch) {
            out.push(batch.finish(&self.field));
        } else {
            self.held_bytes += batch.counted_bytes;
            self.batches.insert(source, batch);
        }
    }

    fn is_full(&self, batch: &Batch<T>) -> bool {
        let has_records = |limit: usize| limit > 0 && batch.records >= limit;
        batch.counted_bytes > BATCH_BYTES_MAX
            || (self.text_bytes_max > 0 && batch.joined.len() > self.text_bytes_max)
            || has_records(self.records_max)
            || (!batch.has_match && has_records(self.unmatched_max))
    }

    /// Emits the batches that have a token for which `which` is true. If `idle_at_ns` is given, also emits
    /// those that have waited long enough by that time.
    pub fn flush(
        &mut self,
        which: &dyn Fn(&T) -> bool,
        idle_at_ns: Option<i64>,
        out: &mut Vec<(LogRecord, Tokens<T>)>,
    ) {
        let is_due = |batch: &Batch<T>| {
            idle_at_ns.is_some_and(|now_ns| now_ns.saturating_sub(batch.started_ns) >= self.wait_ns)
        };
        for (_, batch) in self.batches.extract_if(.., |_, batch| is_due(batch) || batch.tokens().any(which)) {
            self.held_bytes -= batch.counted_bytes;
            out.push(batch.finish(&self.field));
        }
    }

    pub fn held(&self) -> impl Iterator<Item = &T> {
        self.batches.values().flat_map(Batch::tokens)
    }
}

impl<T> Batch<T> {
    fn tokens(&self) -> impl Iterator<Item = &T> {
        std::iter::once(&self.tokens.first).chain(&self.tokens.later)
    }

    fn finish(mut self, field: &Field) -> (LogRecord, Tokens<T>) {
        // Setting a string fails only for a field that stands for all attributes, and `Field::parse` never
        // returns such a field.
        let _ = field.set(&mut self.record, text(self.joined));
        (self.record, self.tokens)
    }
}

fn string<'r>(field: &Field, record: &'r LogRecord) -> Option<&'r [u8]> {
    match field.get(record)? {
        Value::String(text) => Some(text),
        _ => None,
    }
}
