//! Turns the body of a push into a batch: decompresses, decodes and admits it. Without I/O, so that it runs on compute
//! threads, in benchmarks and in fuzz targets.

use crate::lines::{AdmissionContext, AdmittedLines, LineAdmission, Repeats, StreamCache, admit};
use bytes::Bytes;
use limits::{IngestionPolicies, Limits};
use model::Tenant;
use std::cell::RefCell;
use std::sync::Arc;
use wire::decompress::{DecompressError, decompress, snappy};
use wire::otlp::rules::AttributeRules;
use wire::otlp::translate::to_push;
use wire::port::{BodyFormat, MessageFormat, PushError};
use wire::{InvalidItems, WireError, loki, port};

/// Largest buffer that a thread keeps for its next push, in bytes.
const KEPT_BUFFER_BYTES: usize = 4 << 20;

thread_local! {
    /// Buffer for decompressed messages. Allocating a new one for each push takes as long as filling it.
    static MESSAGE: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Body of a push with everything that decoding and admission depend on.
pub struct LinePush {
    /// Format of `body`.
    pub format: BodyFormat,
    /// The body as sent.
    pub body: Bytes,
    pub tenant: Tenant,
    /// Limits of the tenant.
    pub limits: Arc<Limits>,
    /// Ingestion policies that apply to the push.
    pub policies: IngestionPolicies,
    /// Streams whose labels passed the checks before.
    pub streams: StreamCache,
    /// Time of arrival in Unix nanoseconds.
    pub received_ns: i64,
    /// Whether the lines were written long ago and are loaded now.
    pub is_backfill: bool,
    /// Largest size of the body after decompression.
    pub decompressed_bytes_max: u64,
}

/// Decompresses, decodes and admits a push.
///
/// # Errors
/// 400 for an invalid body, 413 for one that is too large after decompression.
pub fn decode(push: &LinePush) -> Result<AdmittedLines, PushError> {
    let Some(compression) = push.format.compression else {
        return decode_message(push, &push.body);
    };
    match decompress(compression, &push.body, push.decompressed_bytes_max) {
        Ok(message) => decode_message(push, &message),
        Err(DecompressError { partial_output: Some(start), error }) => {
            Err(truncated_error(push, &start, error))
        }
        Err(DecompressError { partial_output: None, error }) => Err(error.into()),
    }
}

fn decode_message(push: &LinePush, message: &[u8]) -> Result<AdmittedLines, PushError> {
    match &push.format.message {
        MessageFormat::LokiProto => {
            let mut buffer = MESSAGE.take();
            let decompressed = snappy(message, push.decompressed_bytes_max, &mut buffer);
            let result = admit_proto(push, decompressed.map_err(|error| error.error)?);
            if buffer.capacity() <= KEPT_BUFFER_BYTES {
                MESSAGE.set(buffer);
            }
            result
        }
        MessageFormat::LokiPlainProto => admit_proto(push, message),
        other => {
            other.check_content(model::Signal::Line, message)?;
            // The callback runs only for OTLP, so `otlp_repeats` stays `None` for the other formats.
            let mut otlp_repeats = None;
            let decoded = port::lines(other, message, |logs, budget| {
                // The agent has already given its identical lines distinct timestamps.
                otlp_repeats =
                    Some(if logs.is_from_agent() { Repeats::Copies } else { Repeats::AcrossRequests });
                let rules = AttributeRules::new(&push.limits.otlp_config);
                let rules = rules.map_err(|error| WireError::invalid(error.to_string()))?;
                to_push(logs, &rules, &push.limits.discover_service_name, push.received_ns, budget)
            })?;
            let Some(repeats) = otlp_repeats else { return Ok(admit(&decoded, push.admission_context())) };
            let mut admission = LineAdmission::for_push(&decoded, push.admission_context());
            admission.set_repeats(repeats);
            admission.admission.shortens_lines = true;
            admission.add(&decoded, None);
            Ok(admission.finish())
        }
    }
}

/// Returns the error for a push whose decompression failed after `start`. Loki decodes JSON while it
/// decompresses, so a syntax error in `start` comes before the error of decompression.
fn truncated_error(push: &LinePush, start: &[u8], error: WireError) -> PushError {
    let result = match &push.format.message {
        MessageFormat::LokiJson => loki::json::push(start, Some(error.clone())),
        MessageFormat::LegacyJson => loki::legacy_json::push(start, Some(error.clone())),
        _ => Err(error.clone()),
    };
    result.err().unwrap_or(error).into()
}

/// Admits each stream as soon as it is decoded, while its lines are in the processor's cache. Labels of streams in the
/// stream cache are not even decoded.
fn admit_proto(push: &LinePush, message: &[u8]) -> Result<AdmittedLines, PushError> {
    push.format.message.check_content(model::Signal::Line, message)?;
    // Estimate the size of the batch. The protobuf framing of a line takes about as many bytes as its time
    // and lengths in a batch, and the extra quarter is for detected levels.
    let mut admission = LineAdmission::new(push.admission_context(), message.len() + message.len() / 4);
    let mut invalid = InvalidItems::default();
    let mut has_valid_lines = false;
    let mut size_check = Ok(());
    loki::proto::each_stream(message, |stream| {
        let lookup = push.streams.get(&push.tenant, &push.limits, stream.labels);
        let labels = match lookup.stream {
            Some(_) => Ok(Vec::new()),
            None => stream.parse_labels(),
        };
        match labels {
            Ok(labels) => {
                has_valid_lines |= stream.entry_count() > 0;
                admission.add(stream.into_push(labels), Some(&lookup));
            }
            Err(error) if size_check.is_ok() => size_check = invalid.add(stream.entry_count() as u64, error),
            Err(_) => {}
        }
    })?;
    size_check?;
    invalid.finish(has_valid_lines)?;
    admission.reject_invalid(&invalid);
    Ok(admission.finish())
}

impl LinePush {
    fn admission_context(&self) -> AdmissionContext<'_> {
        let Self { tenant, limits, policies, streams, received_ns, is_backfill, .. } = self;
        AdmissionContext {
            tenant,
            limits,
            policies,
            streams,
            now_ns: *received_ns,
            is_backfill: *is_backfill,
        }
    }
}
