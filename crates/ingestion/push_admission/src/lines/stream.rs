//! Checks the streams and lines of one push and adds those that pass to its batch.
//!
//! `StreamAdmission::stream` checks a stream's labels, and whether its tenant or ingestion policy is blocked.
//! A failure rejects the whole stream. `lines` then checks each line's time and size, and `add_line`
//! truncates the text, detects the level and encodes the metadata. `finish` returns the batch with the counts
//! of received and rejected lines.

use crate::lines::labels::{StreamLabels, check_enforced};
use crate::lines::level::LevelDetector;
use crate::lines::metadata::{
    MetadataSet, add_replaced_values, counted_bytes, counted_pairs, only_level, sent_pairs, shortened_pairs,
    write_canonical,
};
use crate::lines::rejections::{
    LineRejectReason, LineRejection, LineRejections, LineTotals, RejectionListener,
};
use crate::lines::stream_cache::{CachedStream, StreamCache, StreamLookup};
use crate::lines::{AdmissionContext, AdmittedLines, PushTotals, Repeats};
use crate::truncation;
use http::StatusCode;
use limits::{IngestionPolicies, Limits};
use model::time::{parse_rfc3339, rfc3339};
use model::{Batch, BatchBuilder, LabelsRef, RowRef, Tenant};
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::Push;
use wire::push::{MISSING_TS_NS, MetadataPair, PushEntry, PushStream};

/// Admission of one push.
pub struct StreamAdmission<'a> {
    tenant: &'a Tenant,
    limits: &'a Arc<Limits>,
    policies: &'a IngestionPolicies,
    streams: &'a StreamCache,
    /// `None` when the tenant has level detection turned off.
    levels: Option<LevelDetector>,
    /// Older lines are rejected.
    oldest_ns: i64,
    /// Newer lines are rejected.
    newest_ns: i64,
    now_ns: i64,
    /// The time until which ingestion is blocked for the tenant, if it is blocked.
    blocked_until_ns: Option<i64>,
    /// Lines of the current ingestion policy that are not in `received_by_policy` yet.
    received: PushTotals,
    received_by_policy: BTreeMap<String, PushTotals>,
    /// Bytes of text and metadata in the admitted lines.
    bytes: u64,
    truncated: LineTotals,
    truncated_metadata: LineTotals,
    /// The number of lines in which a metadata name had conflicting values, and the first such name.
    ambiguous_metadata: Option<(u64, String)>,
    /// Whether long lines are shortened instead of rejected.
    pub shortens_lines: bool,
    pub repeats: Repeats,
    rejections: LineRejections,
    // Buffers that are reused for every line.
    own: MetadataSet,
    shared: MetadataSet,
    canonical: Vec<u8>,
    truncated_text: Vec<u8>,
}

/// Moves lines with equal times apart, for tenants with `increment_duplicate_timestamp`: a line that has the time of the
/// line before it, but another text, gets a time one nanosecond later.
#[derive(Default)]
struct TimestampIncrementer<'p> {
    /// Time and text of the line before.
    previous: Option<(i64, &'p [u8])>,
    /// Time of the last line that was not moved.
    original_ns: i64,
}

impl<'p> TimestampIncrementer<'p> {
    /// Time of the next line, which has `text` and was pushed with `ts_ns`.
    fn next(&mut self, ts_ns: i64, text: &'p [u8]) -> i64 {
        let result_ns = match self.previous {
            Some((previous_ns, previous))
                if previous != text && (ts_ns == self.original_ns || ts_ns == previous_ns) =>
            {
                previous_ns.saturating_add(1)
            }
            _ => {
                self.original_ns = ts_ns;
                ts_ns
            }
        };
        self.previous = Some((result_ns, text));
        result_ns
    }
}

impl<'a> StreamAdmission<'a> {
    pub fn new(context: AdmissionContext<'a>) -> Self {
        let AdmissionContext { tenant, limits, policies, streams, now_ns, is_backfill } = context;
        let oldest_ns = if is_backfill { 0 } else { limits.oldest_line_ns(now_ns) };
        Self {
            tenant,
            limits,
            policies,
            streams,
            levels: LevelDetector::new(limits),
            oldest_ns,
            newest_ns: now_ns.saturating_add(limits.creation_grace_period.ns()),
            now_ns,
            blocked_until_ns: future_ns(&limits.block_ingestion_until, now_ns),
            received: PushTotals::default(),
            received_by_policy: BTreeMap::new(),
            bytes: 0,
            truncated: LineTotals::default(),
            truncated_metadata: LineTotals::default(),
            ambiguous_metadata: None,
            shortens_lines: limits.truncates_lines(),
            repeats: Repeats::InRequest,
            rejections: LineRejections::default(),
            own: MetadataSet::default(),
            shared: MetadataSet::default(),
            canonical: Vec::new(),
            truncated_text: Vec::new(),
        }
    }

    /// Adds the lines of `stream`, a stream of `push`, to `batch`. When `lookup` found the stream in the cache, its
    /// labels are not read and may be missing.
    pub fn stream(
        &mut self,
        push: &Push<'_>,
        stream: &PushStream<'_>,
        lookup: Option<&StreamLookup<'_>>,
        batch: &mut BatchBuilder,
        on_rejected: RejectionListener<'_>,
    ) {
        if stream.entry_count() == 0 {
            return;
        }
        let cached = lookup.and_then(|lookup| lookup.stream.clone());
        let checked = cached.map_or_else(|| self.check_labels(stream, lookup), Ok);
        let policies = self.policies;
        let policy =
            checked.as_ref().map_or("", |checked| policies.of_stream(checked.labels()).name.as_str());
        if policy != self.rejections.policy {
            self.begin_policy(policy);
        }
        let checked = checked.and_then(|checked| {
            check_enforced(checked.labels(), policy, self.limits, self.tenant).map(|()| checked)
        });
        match (checked, self.blocked(policy)) {
            (Err((reason, text)), _) => {
                let rejected = self.count_rejected_stream(push, stream);
                on_rejected(0..stream.entry_count(), StatusCode::BAD_REQUEST, &text);
                self.rejections.add(reason, rejected, text);
            }
            (Ok(_), Some((reason, text))) => {
                let rejected = self.count_rejected_stream(push, stream);
                let status = StatusCode::from_u16(self.limits.block_ingestion_status_code);
                let status = status.unwrap_or(StatusCode::FORBIDDEN);
                on_rejected(0..stream.entry_count(), status, &text);
                self.rejections.block(reason, rejected, status, text);
            }
            (Ok(checked), None) => {
                self.lines(push, stream, &checked, batch, on_rejected);
                batch.end_stream_with_fingerprint(checked.labels(), checked.fingerprint());
            }
        }
    }

    /// Rejects `lines` that could not be decoded.
    pub fn reject_invalid(&mut self, lines: u64, text: String) {
        self.begin_policy("");
        self.received.lines += lines;
        self.rejections.add(LineRejectReason::InvalidRecord, LineTotals { lines, bytes: 0 }, text);
    }

    /// Counts the following lines for the ingestion policy `name`.
    fn begin_policy(&mut self, name: &str) {
        let ended = std::mem::replace(&mut self.rejections.policy, name.to_owned());
        if self.received.lines > 0 {
            self.received_by_policy.entry(ended).or_default().add(std::mem::take(&mut self.received));
        }
    }

    /// The rejection of the streams of `policy`, if it or the tenant is blocked.
    fn blocked(&self, policy: &str) -> Option<LineRejection> {
        let of_policy = || {
            let until =
                self.limits.block_ingestion_policy_until.get(if policy.is_empty() { "*" } else { policy })?;
            Some((LineRejectReason::BlockedPolicy, future_ns(until, self.now_ns)?))
        };
        let of_tenant = self.blocked_until_ns.map(|until_ns| (LineRejectReason::BlockedIngestion, until_ns));
        let (reason, until_ns) = of_tenant.or_else(of_policy)?;
        let tenant = self.tenant;
        let until = seconds_text(until_ns);
        let code = self.limits.block_ingestion_status_code;
        let policy = if of_tenant.is_some() { String::new() } else { format!(" (policy: '{policy}')") };
        let text = format!(
            "ingestion blocked for user '{tenant}'{policy} until '{until}' with status code '{code}'"
        );
        Some((reason, text))
    }

    /// Checks the labels of a stream that is not in the cache, and adds it to the cache when they pass.
    fn check_labels(
        &self,
        stream: &PushStream<'_>,
        lookup: Option<&StreamLookup<'_>>,
    ) -> Result<Arc<CachedStream>, LineRejection> {
        let labels = StreamLabels::new(&stream.labels, &self.limits.discover_service_name);
        labels.check(self.limits)?;
        let checked = Arc::new(CachedStream::new(&labels, self.limits));
        if let Some(lookup) = lookup {
            self.streams.insert(self.tenant, self.limits, lookup.text, checked.clone());
        }
        Ok(checked)
    }

    /// Counts the lines in a stream that is rejected as a whole.
    fn count_rejected_stream(&mut self, push: &Push<'_>, stream: &PushStream<'_>) -> LineTotals {
        let mut shared_bytes = SharedBytes::default();
        let mut line_bytes = 0;
        let mut metadata_bytes = 0;
        for entry in push.entries(stream) {
            line_bytes += entry.line.len() as u64;
            metadata_bytes += counted_bytes(entry.metadata) + shared_bytes.get(entry.shared_metadata);
        }
        let lines = stream.entry_count() as u64;
        self.received.lines += lines;
        self.received.line_bytes += line_bytes;
        self.received.metadata_bytes += metadata_bytes;
        LineTotals { lines, bytes: line_bytes + metadata_bytes }
    }

    fn lines(
        &mut self,
        push: &Push<'_>,
        stream: &PushStream<'_>,
        checked: &CachedStream,
        batch: &mut BatchBuilder,
        on_rejected: RejectionListener<'_>,
    ) {
        let labels = checked.labels();
        let label_level = checked.level();
        let mut timestamps = self.limits.increment_duplicate_timestamp.then(TimestampIncrementer::default);
        let mut shared_bytes = SharedBytes::default();
        let mut shared: &[MetadataPair<'_>] = &[];
        self.shared.fill(&[]);
        for (at, entry) in push.entries(stream).enumerate() {
            let size = LineSize {
                text: entry.line.len() as u64,
                metadata: counted_bytes(entry.metadata) + shared_bytes.get(entry.shared_metadata),
            };
            self.received.lines += 1;
            self.received.line_bytes += size.text;
            self.received.metadata_bytes += size.metadata;
            // Metadata that can be truncated to fit is checked as if its size were 0.
            let value_bytes_max = self.value_bytes_max(&entry, size.metadata);
            let checked_size = LineSize { metadata: value_bytes_max.map_or(size.metadata, |_| 0), ..size };
            if let Err((reason, text)) = self.check_line(&entry, checked_size, labels) {
                if reason == LineRejectReason::TooNew {
                    self.rejections.future_ns = Some(entry.ts_ns);
                }
                on_rejected(at..at + 1, StatusCode::BAD_REQUEST, &text);
                self.rejections.add(reason, LineTotals { lines: 1, bytes: size.text + size.metadata }, text);
                continue;
            }
            let ts_ns = timestamps
                .as_mut()
                .map_or(entry.ts_ns, |timestamps| timestamps.next(entry.ts_ns, entry.line));
            if let Some(bytes_max) = value_bytes_max {
                self.add_shortened(PushEntry { ts_ns, ..entry }, size, bytes_max, label_level, batch);
                // Restore the shared metadata, which `add_shortened` has replaced.
                self.shared.fill(shared);
                continue;
            }
            if !is_same_slice(shared, entry.shared_metadata) {
                shared = entry.shared_metadata;
                self.shared.fill(shared);
            }
            self.add_line(&entry, ts_ns, label_level, batch);
            self.bytes += size.metadata;
        }
    }

    /// The length to which values must be truncated so that metadata of size `bytes` fits its limit. Returns `None` if the metadata already
    /// fits, or cannot be made to fit.
    fn value_bytes_max(&self, entry: &PushEntry<'_, '_>, bytes: u64) -> Option<usize> {
        let limit = self.limits.max_structured_metadata_size.0;
        if limit == 0 || bytes <= limit {
            return None;
        }
        let pairs = counted_pairs(entry.metadata).chain(counted_pairs(entry.shared_metadata));
        truncation::value_bytes_max(pairs, (bytes - limit) as usize)
    }

    /// Adds a line after truncating each of its metadata values to `bytes_max`. This replaces the shared metadata.
    #[cold]
    fn add_shortened(
        &mut self,
        entry: PushEntry<'_, '_>,
        size: LineSize,
        bytes_max: usize,
        label_level: Option<&[u8]>,
        batch: &mut BatchBuilder,
    ) {
        let [own, shared] =
            [entry.metadata, entry.shared_metadata].map(|pairs| shortened_pairs(pairs, bytes_max));
        let bytes = counted_bytes(&own) + counted_bytes(&shared);
        self.truncated_metadata.add(1, size.metadata.saturating_sub(bytes));
        self.bytes += bytes;
        self.shared.fill(&shared);
        let shortened =
            PushEntry { ts_ns: entry.ts_ns, line: entry.line, metadata: &own, shared_metadata: &shared };
        self.add_line(&shortened, entry.ts_ns, label_level, batch);
    }

    /// Adds a line that passed its checks, with its detected level.
    fn add_line(
        &mut self,
        entry: &PushEntry<'_, '_>,
        ts_ns: i64,
        label_level: Option<&[u8]>,
        batch: &mut BatchBuilder,
    ) {
        let text = truncate_line(entry.line, self.limits, &mut self.truncated_text);
        if text.len() != entry.line.len() {
            self.truncated.add(1, entry.line.len().saturating_sub(text.len()) as u64);
        }
        if !(entry.metadata.is_empty() && self.own.is_empty()) {
            self.own.fill(entry.metadata);
        }
        let level =
            self.levels.as_ref().map(|detector| match (label_level, entry.metadata, entry.shared_metadata) {
                // Without labels and metadata that could name a level, only the text is searched.
                (None, [], []) => detector.of_text(text).as_bytes(),
                _ => {
                    detector.level(label_level, detector.hints(&self.own), detector.hints(&self.shared), text)
                }
            });
        let level = level.filter(|level| !level.is_empty());
        // Most lines have no metadata but their level, which has a constant encoding.
        let has_metadata = !(self.own.is_empty() && self.shared.is_empty());
        let metadata = match level.filter(|_| !has_metadata).and_then(only_level) {
            Some(constant) => constant,
            None => {
                self.canonical.clear();
                if let Some(name) = write_canonical(&mut self.canonical, &self.own, &self.shared, level) {
                    let first = || (0, String::from_utf8_lossy(name).into_owned());
                    self.ambiguous_metadata.get_or_insert_with(first).0 += 1;
                    add_replaced_values(&mut self.canonical, entry.metadata, entry.shared_metadata);
                }
                &self.canonical
            }
        };
        self.bytes += text.len() as u64;
        batch.add_row(RowRef { ts_ns, body: text, metadata: LabelsRef::from_canonical(metadata) });
    }

    /// Checks time and size of a line of the stream with `labels`.
    ///
    /// # Errors
    /// Reason and text of the first failed check. The texts match Loki's.
    fn check_line(
        &self,
        entry: &PushEntry<'_, '_>,
        size: LineSize,
        labels: LabelsRef<'_>,
    ) -> Result<(), LineRejection> {
        let limits = self.limits;
        let ts_ns = entry.ts_ns;
        if ts_ns < self.oldest_ns {
            let time = seconds_text(ts_ns);
            let oldest = seconds_text(self.oldest_ns);
            let text = format!(
                "entry for stream '{labels}' has timestamp too old: {time}, oldest acceptable timestamp is: {oldest}"
            );
            return Err((LineRejectReason::TooOld, text));
        }
        if ts_ns > self.newest_ns {
            let time = seconds_text(ts_ns);
            let text = format!("entry for stream '{labels}' has timestamp too new: {time}");
            return Err((LineRejectReason::TooNew, text));
        }
        let line_max = limits.max_line_size.0;
        if line_max != 0 && size.text > line_max && !self.shortens_lines {
            let text = format!(
                "max entry size '{line_max}' bytes exceeded for stream '{labels}' while adding an entry with length \
                 '{}' bytes",
                size.text
            );
            return Err((LineRejectReason::LineTooLong, text));
        }
        match sent_pairs(entry.metadata).len() + entry.shared_metadata.len() {
            0 => Ok(()),
            count => self.check_metadata(count, size.metadata, labels),
        }
    }

    fn check_metadata(&self, count: usize, bytes: u64, labels: LabelsRef<'_>) -> Result<(), LineRejection> {
        let limits = self.limits;
        let bytes_max = limits.max_structured_metadata_size.0;
        let count_max = limits.max_structured_metadata_entries_count;
        let (reason, problem, setting, remedy) = if !limits.allow_structured_metadata {
            let problem = "includes structured metadata, but this feature is disallowed".to_owned();
            (LineRejectReason::DisallowedMetadata, problem, "allow_structured_metadata", "enable")
        } else if bytes_max != 0 && bytes > bytes_max {
            let problem =
                format!("has structured metadata too large: '{bytes}' bytes, limit: '{bytes_max}' bytes");
            (LineRejectReason::MetadataTooLarge, problem, "max_structured_metadata_size", "increase")
        } else if count_max != 0 && count > count_max {
            let problem = format!("has too many structured metadata labels: '{count}', limit: '{count_max}'");
            (LineRejectReason::MetadataTooMany, problem, "max_structured_metadata_entries_count", "increase")
        } else {
            return Ok(());
        };
        let text = format!(
            "stream '{labels}' {problem}. Please see `limits_config.{setting}` or contact your Loki administrator to \
             {remedy} it"
        );
        Err((reason, text))
    }

    /// Ends a push that had `streams` streams and became `batch`.
    pub fn finish(mut self, batch: Batch, streams: u64) -> AdmittedLines {
        self.begin_policy("");
        let mut received = PushTotals { streams, ..PushTotals::default() };
        self.received_by_policy.values().for_each(|totals| received.add(*totals));
        AdmittedLines {
            batch,
            bytes: self.bytes,
            received,
            received_by_policy: self.received_by_policy,
            rejections: self.rejections,
            truncated: self.truncated,
            truncated_metadata: self.truncated_metadata,
            ambiguous_metadata: self.ambiguous_metadata,
            repeats: self.repeats,
        }
    }
}

/// Bytes of a line that count against limits.
#[derive(Clone, Copy)]
struct LineSize {
    text: u64,
    metadata: u64,
}

/// Size of the metadata that consecutive lines share. It is computed again only when the metadata changes.
#[derive(Default)]
struct SharedBytes<'p, 'a> {
    pairs: &'p [MetadataPair<'a>],
    bytes: u64,
}

impl<'p, 'a> SharedBytes<'p, 'a> {
    fn get(&mut self, pairs: &'p [MetadataPair<'a>]) -> u64 {
        if !is_same_slice(self.pairs, pairs) {
            *self = Self { pairs, bytes: counted_bytes(pairs) };
        }
        self.bytes
    }
}

/// Whether both slices have the same address and length.
fn is_same_slice<T>(a: &[T], b: &[T]) -> bool {
    std::ptr::eq(a, b)
}

/// Truncates `text` to `max_line_size`. Tenants with `max_line_size_truncate` can configure the truncation suffix.
pub fn truncate_line<'p>(text: &'p [u8], limits: &Limits, buffer: &'p mut Vec<u8>) -> &'p [u8] {
    let max = limits.max_line_size.0 as usize;
    if max == 0 || text.len() <= max {
        return text;
    }
    let own_mark = limits.max_line_size_truncate_identifier.as_str();
    let (start, mark) = if limits.max_line_size_truncate {
        (&text[..max.saturating_sub(own_mark.len())], own_mark)
    } else {
        truncation::cut(text, max)
    };
    buffer.clear();
    buffer.extend_from_slice(start);
    buffer.extend_from_slice(mark.as_bytes());
    buffer
}

/// The time `text` in Unix nanoseconds, if it lies after `now_ns`.
fn future_ns(text: &str, now_ns: i64) -> Option<i64> {
    parse_rfc3339(text).ok().filter(|ts_ns| now_ns < *ts_ns)
}

/// `ts_ns` in RFC 3339, rounded down to a second.
fn seconds_text(ts_ns: i64) -> String {
    if ts_ns == MISSING_TS_NS {
        return "0001-01-01T00:00:00Z".to_owned();
    }
    rfc3339(ts_ns.div_euclid(base::unit::SECOND_NS).saturating_mul(base::unit::SECOND_NS))
}
