//! Pushes of log lines.

mod metrics;

use crate::body::BodyLease;
use crate::context::{LimitKind, PushContext};
use crate::push::{Decoder, Push, mapped_policies};
use crate::rows::{AdmittedRows, scaled_bytes};
use http::StatusCode;
use limits::{IngestionPolicies, Limits};
use model::{Ack, Batch, RejectReason, Signal};
use push_admission::RateLimit;
use push_admission::lines::{
    AdmissionContext, AdmittedLines, LineAdmission, LinePush, LineRejectReason, LineRejections, LineTotals,
    NO_STREAM_TEXT, Repeats, count_discarded, decode, rate_limit, rate_limit_error, store_error,
    totals_by_policy,
};
use wire::port::{PushError, PushErrorReason, PushOutcome};

/// Counts the lines of a push that exceeds a rate limit.
pub(crate) fn count_rate_limited(context: &PushContext, push: &Push, batch: &Batch, error: &base::Error) {
    let reason = LineRejectReason::RateLimited.as_str();
    push.note_discard(context, Signal::Line, reason, batch.row_count(), error.message());
    context.note_rejection(&push.tenant, Signal::Line, LimitKind::Rate);
    for (policy, totals) in totals_by_policy(batch, &push.policies) {
        count_discarded(context.registry(), &push.tenant, policy, LineRejectReason::RateLimited, totals);
    }
}

/// Checks that a retry can succeed for the streams that exceeded their per-stream rate limit.
///
/// # Errors
/// 413 for a stream that exceeds its burst.
pub fn check_burst(outcome: &PushOutcome) -> Result<(), PushError> {
    let bytes = outcome.rate_limited_bytes;
    let burst_bytes = outcome.burst_bytes;
    if bytes > burst_bytes {
        let text = format!(
            "a stream has {bytes} bytes at once, more than per_stream_rate_limit_burst of {burst_bytes}; raise it"
        );
        return Err(PushError::new(StatusCode::PAYLOAD_TOO_LARGE, text));
    }
    Ok(())
}

/// Begins admission for the lines in `push`. `batch_bytes` is the expected size of their batch.
pub fn admission<'a>(context: &'a PushContext, push: &'a Push, batch_bytes: usize) -> LineAdmission<'a> {
    let context = AdmissionContext {
        tenant: &push.tenant,
        limits: &push.limits,
        policies: &push.policies,
        streams: &context.admission().streams,
        now_ns: push.received_ns,
        is_backfill: push.is_backfill,
    };
    LineAdmission::new(context, batch_bytes)
}

/// The error about the lines that admission has rejected, if there are any.
fn rejection_error(rejections: &LineRejections) -> Option<PushError> {
    let (status, text) = rejections.response()?;
    let has_old_lines = rejections.discarded().any(|(_, reason, _)| reason == LineRejectReason::TooOld);
    let mut error = PushError::new(status, text);
    error.reason = has_old_lines.then_some(PushErrorReason::LinesTooOld);
    Some(error)
}

/// Whether the equal lines of a push in Loki's format are copies of one line. OTLP shows this in its message, because an agent also
/// passes on records of others unchanged.
fn has_copies(context: &PushContext, push: &Push) -> bool {
    // Trefoil's senders move equal events apart themselves, and may put a line that they have read twice into one request. An import
    // sends the chunks of several replicas.
    let has_distinct_events = push.is_from_trefoil || push.is_import;
    let replaces_loki = context.config().file_product == "loki";
    !push.is_otlp() && (has_distinct_events || replaces_loki)
}

impl AdmittedRows for AdmittedLines {
    const SIGNAL: Signal = Signal::Line;

    fn decode(context: &PushContext, push: &Push, lease: &mut BodyLease) -> Result<Self, PushError> {
        if let Some(Decoder::Lines(decode)) = &push.decoder {
            let mut admission = admission(context, push, push.input_bytes);
            decode(&mut admission)?;
            return Ok(admission.finish());
        }
        let bytes_max = context.config().distributor.max_decompressed_size.0;
        let lines = LinePush {
            format: push.format.clone(),
            body: push.body.clone(),
            tenant: push.tenant.clone(),
            limits: push.limits.clone(),
            policies: push.policies.clone(),
            streams: context.admission().streams.clone(),
            received_ns: push.received_ns,
            is_backfill: push.is_backfill,
            decompressed_bytes_max: bytes_max.min(lease.decompressed_bytes_max()),
        };
        let mut admitted = lease.decode(|| decode(&lines))?;
        if has_copies(context, push) {
            admitted.repeats = Repeats::Copies;
        }
        Ok(admitted)
    }

    fn future_ns(&self) -> Option<i64> {
        self.rejections.future_ns
    }

    fn replace_batch(&mut self, batch: Batch) {
        self.received.lines -= self.batch.row_count() - batch.row_count();
        self.bytes = scaled_bytes(self.bytes, &self.batch, &batch);
        self.batch = batch;
    }

    fn count(&self, context: &PushContext, push: &Push) {
        metrics::count(context.registry(), &push.tenant, self);
        if let Some((lines, name)) = &self.ambiguous_metadata {
            let example = format!(
                "the line is stored, but {name:.200} is the stored name of several attributes of the record or its resource, so the \
                 other values have a suffix such as _2; rename one of them"
            );
            push.note_discard(context, Signal::Line, metrics::AMBIGUOUS_METADATA, *lines, &example);
        }
        for (_, reason, totals) in self.rejections.discarded() {
            push.note_discard(
                context,
                Signal::Line,
                reason.as_str(),
                totals.lines,
                self.rejections.example(reason),
            );
        }
    }

    fn rate(&self, limits: &Limits) -> Option<(RateLimit, u64)> {
        Some((rate_limit(limits), self.bytes))
    }

    fn above_rate(&self, context: &PushContext, push: &Push) -> PushError {
        let error = rate_limit_error(&push.tenant, &push.limits, self);
        count_rate_limited(context, push, &self.batch, &error);
        PushError::from(error)
    }

    async fn finish(self, context: &PushContext, push: &Push, ack: &Ack) -> Result<PushOutcome, PushError> {
        let mut stored = self.batch.row_count();
        // Describes the worst rate-limited stream: whether it exceeds its burst, its bytes, and the burst. A
        // stream that exceeds its burst ranks first, because no retry can help it.
        let mut rate_limited = (false, 0_u64, 0_u64);
        // The store assigns policies by their selectors, regardless of the policy that the sender named.
        let policies = if ack.rejected.is_empty() {
            IngestionPolicies::default()
        } else {
            mapped_policies(Signal::Line, &push.limits)?
        };
        for (stream, reason) in ack.rejected_streams(&self.batch) {
            let policy = policies.of_stream(stream.labels);
            let reason = match reason {
                RejectReason::StreamLimit { .. } | RejectReason::OwnerLimit { .. } => {
                    LineRejectReason::StreamLimit
                }
                RejectReason::StreamRate { requested_bytes, .. } => {
                    let burst =
                        policy.stream_rate(Signal::Line, &push.limits).map_or(0, |(_, burst)| burst.0);
                    rate_limited = rate_limited.max((*requested_bytes > burst, *requested_bytes, burst));
                    LineRejectReason::StreamRateLimit
                }
                RejectReason::LateDeltas { .. } => continue,
            };
            let totals = LineTotals { lines: stream.row_count, bytes: stream.row_bytes() };
            count_discarded(context.registry(), &push.tenant, &policy.name, reason, totals);
            let (limit, setting) = if reason == LineRejectReason::StreamLimit {
                (LimitKind::Cardinality, "max_global_streams_per_user")
            } else {
                (LimitKind::Rate, "per_stream_rate_limit")
            };
            let example = format!("the stream {} exceeds {setting}", stream.labels);
            push.note_discard(context, Signal::Line, reason.as_str(), totals.lines, &example);
            context.note_rejection(&push.tenant, Signal::Line, limit);
            stored -= stream.row_count;
        }
        let (_, rate_limited_bytes, burst_bytes) = rate_limited;
        let of_admission = || match self.received.streams {
            0 => Some(PushError::new(StatusCode::UNPROCESSABLE_ENTITY, NO_STREAM_TEXT)),
            _ => rejection_error(&self.rejections),
        };
        let error = store_error(&self.batch, ack, &policies).map(PushError::from).or_else(of_admission);
        Ok(PushOutcome {
            stored,
            rejected: self.received.lines - stored,
            error,
            rate_limited_bytes,
            burst_bytes,
            ..PushOutcome::default()
        })
    }
}
