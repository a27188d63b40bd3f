//! Admission of log lines: turns a decoded [`wire::Push`] into a [`Batch`] in one pass.
//!
//! The order is the same as in Loki: first the labels of a stream are checked, then age, size and metadata of
//! each line. Lines that pass get their metadata in canonical form and a detected level.

mod decode;
mod labels;
mod level;
mod metadata;
mod policy_rates;
mod rejections;
mod stream;
mod stream_cache;
mod surplus_labels;

pub use decode::{LinePush, decode};
pub use level::LevelDetector;
pub use metadata::is_free_record;
pub use policy_rates::{PolicyRates, TenantStreams, totals_by_policy};
pub use rejections::{LineRejectReason, LineRejections, LineTotals, RejectionListener, count_discarded};
pub use stream::truncate_line;
pub use stream_cache::{StreamCache, StreamLookup};
pub use surplus_labels::move_surplus_labels;

use crate::RateLimit;
use base::{Error, ErrorKind};
use limits::{IngestionPolicies, Limits};
use model::time::rfc3339;
use model::{Ack, Batch, BatchBuilder, RejectReason, Signal, Tenant};
use std::collections::BTreeMap;
use std::sync::Arc;
use stream::StreamAdmission;
use wire::{InvalidItems, Push};

/// Approximate bytes of a line in a batch besides its text: time, lengths and level.
const ROW_BYTES: usize = 40;

/// Approximate bytes of a stream's labels in a batch.
const STREAM_BYTES: usize = 128;

/// How to treat identical lines with the same timestamp.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Repeats {
    /// They are copies of one line, because distinct events have got distinct timestamps before.
    #[default]
    Copies,
    /// Identical lines within one request are distinct events. The sender may regroup lines into different batches when it retries.
    InRequest,
    /// Like [`Repeats::InRequest`], but a retry resends the same batch, so a run of identical lines can continue in the next request.
    AcrossRequests,
}

/// A push after admission.
#[derive(Debug)]
pub struct AdmittedLines {
    /// Lines that passed all checks.
    pub batch: Batch,
    /// Bytes of text and metadata in `batch`, as the client sent them. Rate limits count these.
    pub bytes: u64,
    /// Contents of the push before any check.
    pub received: PushTotals,
    /// Contents of the push by ingestion policy, without the number of streams. The empty name stands for no policy.
    pub received_by_policy: BTreeMap<String, PushTotals>,
    /// Lines that failed a check.
    pub rejections: LineRejections,
    /// Lines that were truncated, and the bytes that were removed from them.
    pub truncated: LineTotals,
    /// Lines whose metadata was truncated, and the bytes that were removed from it.
    pub truncated_metadata: LineTotals,
    /// The number of lines that had conflicting values for one metadata name, and the first such name.
    pub ambiguous_metadata: Option<(u64, String)>,
    pub repeats: Repeats,
}

/// Contents of a push.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PushTotals {
    /// Streams, also those without lines.
    pub streams: u64,
    pub lines: u64,
    /// Bytes of text.
    pub line_bytes: u64,
    /// Bytes of structured metadata.
    pub metadata_bytes: u64,
}

impl PushTotals {
    fn add(&mut self, other: Self) {
        self.lines += other.lines;
        self.line_bytes += other.line_bytes;
        self.metadata_bytes += other.metadata_bytes;
    }
}

/// Tenant, limits and time of a push.
#[derive(Clone, Copy, Debug)]
pub struct AdmissionContext<'a> {
    /// Tenant of the push.
    pub tenant: &'a Tenant,
    /// Limits of the tenant.
    pub limits: &'a Arc<Limits>,
    /// Ingestion policies that apply to the push.
    pub policies: &'a IngestionPolicies,
    /// Streams whose labels passed the checks before.
    pub streams: &'a StreamCache,
    /// Time of arrival in Unix nanoseconds.
    pub now_ns: i64,
    /// Whether lines of any age are accepted.
    pub is_backfill: bool,
}

/// Admits a push that is decoded as a whole.
pub fn admit(push: &Push<'_>, context: AdmissionContext<'_>) -> AdmittedLines {
    let mut admission = LineAdmission::for_push(push, context);
    admission.add(push, None);
    admission.finish()
}

/// Admits a push that is decoded stream by stream.
pub struct LineAdmission<'a> {
    admission: StreamAdmission<'a>,
    batch: BatchBuilder,
    streams: u64,
}

impl<'a> LineAdmission<'a> {
    /// Admission of a push whose batch will have about `batch_bytes`.
    pub fn new(context: AdmissionContext<'a>, batch_bytes: usize) -> Self {
        let mut batch = BatchBuilder::new(context.tenant.clone(), Signal::Line, context.now_ns);
        batch.reserve(batch_bytes);
        Self { admission: StreamAdmission::new(context), batch, streams: 0 }
    }

    fn for_push(push: &Push<'_>, context: AdmissionContext<'a>) -> Self {
        Self::new(
            context,
            push.line_bytes() + ROW_BYTES * push.entry_count() + STREAM_BYTES * push.streams().len(),
        )
    }

    /// Sets the meaning of equal lines in this push, which is [`Repeats::InRequest`] otherwise.
    pub fn set_repeats(&mut self, repeats: Repeats) {
        self.admission.repeats = repeats;
    }

    /// Admits the streams of `push`. If `lookup` is given, `push` has a single stream, and `lookup` is the cache lookup for its labels.
    pub fn add(&mut self, push: &Push<'_>, lookup: Option<&StreamLookup<'_>>) {
        self.add_reporting(push, lookup, &mut |_, _, _| ());
    }

    /// Like [`LineAdmission::add`], for protocols that answer with a status for each line.
    pub fn add_reporting(
        &mut self,
        push: &Push<'_>,
        lookup: Option<&StreamLookup<'_>>,
        on_rejected: RejectionListener<'_>,
    ) {
        for stream in push.streams() {
            self.streams += 1;
            self.admission.stream(push, stream, lookup, &mut self.batch, on_rejected);
        }
        self.reject_invalid(&push.invalid);
    }

    /// Counts the lines that a decoder has left out.
    fn reject_invalid(&mut self, invalid: &InvalidItems) {
        if let Some(error) = &invalid.first_error {
            self.admission.reject_invalid(invalid.count, error.to_string());
        }
    }

    /// Ends the push.
    pub fn finish(self) -> AdmittedLines {
        self.admission.finish(self.batch.build(), self.streams)
    }
}

/// Text of the response, 422, to a push without any stream.
pub const NO_STREAM_TEXT: &str = "error at least one valid stream is required for ingestion";

/// Rate limit of a tenant in bytes of text and metadata.
pub fn rate_limit(limits: &Limits) -> RateLimit {
    rate_of_megabytes(limits.ingestion_rate_mb, limits.ingestion_burst_size_mb)
}

fn rate_of_megabytes(rate_mb: f64, burst_mb: f64) -> RateLimit {
    const MB: f64 = 1_048_576.0;
    RateLimit { per_second: rate_mb * MB, burst: (burst_mb * MB).floor() }
}

/// Response to a push that exceeds the rate limit of its tenant: 429 for the whole push.
pub fn rate_limit_error(tenant: &Tenant, limits: &Limits, admitted: &AdmittedLines) -> Error {
    let totals = LineTotals { lines: admitted.batch.row_count(), bytes: admitted.bytes };
    rate_error(tenant.as_str(), rate_limit(limits), totals)
}

fn rate_error(user: &str, limit: RateLimit, LineTotals { lines, bytes }: LineTotals) -> Error {
    let limit_bytes = limit.per_second as i64;
    let text = format!(
        "ingestion rate limit exceeded for user {user} (limit: {limit_bytes} bytes/sec) while attempting to \
         ingest '{lines}' lines totaling '{bytes}' bytes, reduce log volume or contact your Loki administrator \
         to see if the limit can be increased"
    );
    Error::new(ErrorKind::Rate, text)
}

/// For a rejected stream, an error names at most this many lines individually.
const NAMED_LINES_MAX: usize = 10;

/// The response to a push in which the store rejected streams: a 429 that names the last rejected stream, as in Loki. Returns `None` if the
/// store rejected no stream.
pub fn store_error(batch: &Batch, ack: &Ack, policies: &IngestionPolicies) -> Option<Error> {
    let last = ack.rejected.last()?;
    let stream = batch.streams().nth(last.stream)?;
    let labels = stream.labels;
    let user = batch.tenant();
    let text = match last.reason {
        RejectReason::StreamLimit { .. } | RejectReason::OwnerLimit { .. } => {
            let used_by = last.reason.used_by(Signal::Line, labels);
            let used_by = used_by.map(|(selector, streams)| format!(", {selector} has {streams} streams"));
            let policy = Some(policies.of_stream(labels)).filter(|policy| policy.limits.counts_streams());
            let policy = policy.map(|policy| format!(" (policy: '{}')", policy.name)).unwrap_or_default();
            format!(
                "maximum active stream limit exceeded when trying to create stream {labels}, reduce the number of \
                 active streams (reduce labels or reduce label values), or contact your Loki administrator to see if \
                 the limit can be increased, user: '{user}'{policy}{}",
                used_by.unwrap_or_default()
            )
        }
        RejectReason::LateDeltas { .. } => return None,
        RejectReason::StreamRate { limit_bytes, .. } => {
            let limit = base::unit::ByteSize(limit_bytes);
            let mut text = String::new();
            for line in stream.rows().take(NAMED_LINES_MAX) {
                let time = go_time(line.ts_ns);
                let size = base::unit::ByteSize(line.body.len() as u64);
                text.push_str(&format!(
                    "entry with timestamp {time} ignored, reason: 'Per stream rate limit exceeded (limit: \
                     {limit}/sec) while attempting to ingest for stream '{labels}' totaling {size}, consider \
                     splitting a stream via additional labels or contact your Loki administrator to see if the \
                     limit can be increased',\n"
                ));
            }
            let lines = stream.row_count;
            format!("{text}user '{user}', total ignored: {lines} out of {lines} for stream: {labels}")
        }
    };
    Some(Error::new(ErrorKind::Rate, text))
}

/// `ts_ns` as Go prints a time: `2025-03-10 22:00:00.000000001 +0000 UTC`.
fn go_time(ts_ns: i64) -> String {
    rfc3339(ts_ns).replace('T', " ").replace('Z', " +0000 UTC")
}

#[cfg(test)]
mod tests;
