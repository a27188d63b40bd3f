//! Turns the body of a push into a batch: decompresses, decodes and admits it.

use super::exports::OtlpExports;
use crate::body::BodyLease;
use crate::context::PushContext;
use crate::push::{Decoder, Push};
use limits::Limits;
use model::LabelsRef;
use push_admission::otlp_senders::UnsettledProcess;
use push_admission::samples::{AdmittedSamples, SampleAdmission};
use std::cell::Cell;
use wire::decompress::{Encoding, snappy};
use wire::otlp::metrics::translate::{RejectedPoints, TranslationOptions, to_series};
use wire::otlp::metrics::{json, proto};
use wire::port::{MessageFormat, PushError};

/// Largest batch of one request, in bytes. Its record in the write-ahead log may take twice as much.
const BATCH_BYTES_MAX: u64 = 128 << 20;

/// Largest buffer for messages that a thread keeps, in bytes.
const KEPT_BUFFER_BYTES: usize = 2 << 20;

thread_local! {
    /// Buffer for decompressed remote write messages. Zeroing a new buffer for each message takes half as
    /// long as decompressing the message.
    static MESSAGE: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// A push after admission.
pub struct DecodedSamples {
    pub admitted: AdmittedSamples,
    /// Points of OTLP that have no equivalent in Prometheus.
    pub untranslatable: RejectedPoints,
    pub(super) exports: Option<Box<OtlpExports>>,
    pub(super) unsettled: Vec<UnsettledProcess>,
}

impl DecodedSamples {
    fn new(admission: SampleAdmission<'_>) -> Self {
        Self {
            admitted: admission.finish(),
            untranslatable: RejectedPoints::default(),
            exports: None,
            unsettled: Vec::new(),
        }
    }
}

/// Decompresses, decodes and admits `push`.
///
/// # Errors
/// 400 for an invalid body, 413 for one that is too large after decompression.
pub fn decode(
    context: &PushContext,
    push: &Push,
    lease: &mut BodyLease,
) -> Result<DecodedSamples, PushError> {
    let config = &context.config().distributor;
    let state = context.admission();
    let batch_bytes_max = BATCH_BYTES_MAX.min(lease.decompressed_bytes_max()) as usize;
    let is_repaired = |labels: LabelsRef<'_>| push.intake.repairs_series(&push.tenant, labels, &push.limits);
    let new_admission = || {
        let mut admission =
            SampleAdmission::new(&push.tenant, &push.limits, push.received_ns, batch_bytes_max)
                .with_repair_test(&is_repaired);
        if push.is_backfill {
            admission = admission.accepting_any_age();
        }
        if push.is_import {
            admission = admission.accepting_any_replica();
        }
        if config.ha_tracker.enable_ha_tracker {
            admission = admission.with_ha_tracker(&state.ha_tracker);
        }
        admission
    };
    let mut admission = new_admission();
    if let Some(Decoder::Samples(decode)) = &push.decoder {
        decode(&mut admission)?;
        return Ok(DecodedSamples::new(admission));
    }
    // Samples are small, so `max_recv_msg_size` also limits the size after decompression.
    let bytes_max = config.max_recv_msg_size.0.min(config.max_decompressed_size.0);
    let otlp_message = match &push.format.message {
        MessageFormat::RemoteWriteV1 => {
            admission = with_message(push, lease, bytes_max, |message| {
                let mut admission = admission.expecting(message.len());
                admission.read_write_v1(message)?;
                Ok(admission)
            })?;
            None
        }
        MessageFormat::RemoteWriteV2 => {
            admission = admission.rejecting_empty_series();
            with_message(push, lease, bytes_max, |message| Ok(admission.read_write_v2(message)?))?;
            None
        }
        MessageFormat::OtlpProto | MessageFormat::OtlpJson => {
            Some(lease.unpack(&push.format, &push.body, bytes_max)?)
        }
        other => return Err(other.unsupported_error()),
    };
    let Some(message) = otlp_message else { return Ok(DecodedSamples::new(admission)) };
    push.format.message.check_content(model::Signal::Sample, &message)?;
    let is_json = push.format.message == MessageFormat::OtlpJson;
    let mut metrics = if is_json { json::metrics(&message)? } else { proto::metrics(&message)? };
    let options = translation(&push.limits);
    options.name_processes(&mut metrics);
    let unsettled = state.otlp_processes.name(&push.tenant, &mut metrics, &options, push.received_ns);
    let untranslatable = to_series(&metrics, &options, &mut admission)?;
    let exports = OtlpExports::new(context, push, &metrics, &options, &new_admission)?;
    Ok(DecodedSamples {
        admitted: admission.finish(),
        untranslatable,
        exports: Some(Box::new(exports)),
        unsettled,
    })
}

/// Decompresses the body of a remote write, up to `bytes_max`, and passes the message to `read`.
fn with_message<T>(
    push: &Push,
    lease: &BodyLease,
    bytes_max: u64,
    read: impl FnOnce(&[u8]) -> Result<T, PushError>,
) -> Result<T, PushError> {
    let read = |message: &[u8]| {
        push.format.message.check_content(model::Signal::Sample, message)?;
        read(message)
    };
    let mut buffer = MESSAGE.take();
    let bytes_max = bytes_max.min(lease.decompressed_bytes_max());
    let is_snappy = push.format.compression == Some(Encoding::Snappy);
    let result = lease.decode(|| {
        if is_snappy && let Ok(message) = snappy(&push.body, bytes_max, &mut buffer) {
            return read(message);
        }
        // The general path handles framed snappy and other encodings, and produces the error messages.
        read(&push.format.unpack(&push.body, bytes_max)?)
    });
    if buffer.capacity() <= KEPT_BUFFER_BYTES {
        MESSAGE.set(buffer);
    }
    result
}

fn translation(limits: &Limits) -> TranslationOptions {
    let promoted = limits.promote_otel_resource_attributes.split(',').map(str::trim);
    let keeps_series_apart = !limits.otel_prometheus_translation_enabled;
    TranslationOptions {
        has_suffixes: limits.otel_metric_suffixes_enabled,
        keeps_utf8: limits.otel_utf8_names_enabled,
        promoted_attributes: promoted.filter(|name| !name.is_empty()).map(str::to_owned).collect(),
        has_identifying_attributes: limits.otel_keep_identifying_resource_attributes,
        has_scope_labels: limits.otel_promote_scope_metadata,
        keeps_series_apart,
        value_bytes_max: keeps_series_apart.then_some(limits.label_value_bytes_max()),
    }
}
