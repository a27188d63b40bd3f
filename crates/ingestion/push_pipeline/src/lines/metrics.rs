//! Metrics about pushed lines, under the names of Loki.

use base::metrics::{Metric, Registry};
use model::Tenant;
use push_admission::lines::{AdmittedLines, LineRejectReason, count_discarded};

static BYTES_RECEIVED: Metric = Metric::counter(
    "loki_distributor_bytes_received_total",
    "Bytes of lines and structured metadata in pushes, before any check.",
    &["policy", "tenant"],
);

static METADATA_BYTES_RECEIVED: Metric = Metric::counter(
    "loki_distributor_structured_metadata_bytes_received_total",
    "Bytes of structured metadata in pushes, before any check.",
    &["policy", "tenant"],
);

static LINES_RECEIVED: Metric = Metric::counter(
    "loki_distributor_lines_received_total",
    "Lines in pushes, before any check.",
    &["policy", "tenant"],
);

static MUTATED_SAMPLES: Metric = Metric::counter(
    "loki_mutated_samples_total",
    "Lines that were changed before they were stored.",
    &["reason", "tenant"],
);

static MUTATED_BYTES: Metric = Metric::counter(
    "loki_mutated_bytes_total",
    "Bytes that were removed from lines that are too long.",
    &["reason", "tenant"],
);

/// The reason label for lines that had several values for one metadata name, which were stored under numbered names.
pub const AMBIGUOUS_METADATA: &str = "duplicate_attribute_name";

/// Counts a push after its admission.
pub fn count(registry: &Registry, tenant: &Tenant, admitted: &AdmittedLines) {
    for (policy, received) in &admitted.received_by_policy {
        let labels = [policy.as_str(), tenant.as_str()];
        let bytes = (received.line_bytes + received.metadata_bytes) as f64;
        registry.counter(&BYTES_RECEIVED, &labels).add(bytes);
        registry.counter(&METADATA_BYTES_RECEIVED, &labels).add(received.metadata_bytes as f64);
        registry.counter(&LINES_RECEIVED, &labels).add(received.lines as f64);
    }
    for (policy, reason, discarded) in admitted.rejections.discarded() {
        count_discarded(registry, tenant, policy, reason, discarded);
    }
    let truncated = [
        (LineRejectReason::LineTooLong, admitted.truncated),
        (LineRejectReason::MetadataTooLarge, admitted.truncated_metadata),
    ];
    for (reason, totals) in truncated.into_iter().filter(|(_, totals)| totals.lines > 0) {
        let labels = [reason.as_str(), tenant.as_str()];
        registry.counter(&MUTATED_SAMPLES, &labels).add(totals.lines as f64);
        registry.counter(&MUTATED_BYTES, &labels).add(totals.bytes as f64);
    }
    if let Some((lines, _)) = admitted.ambiguous_metadata {
        registry.counter(&MUTATED_SAMPLES, &[AMBIGUOUS_METADATA, tenant.as_str()]).add(lines as f64);
    }
}
