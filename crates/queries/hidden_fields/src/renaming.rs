//! Fields that are stored under a different name than they were sent with, such as `hostname` as `host`. A rule that hides the
//! original name also hides the value under the stored name.
//!
//! A log line that was created from a document carries a record of its renamings. Indexes and filters cannot read that record, so the
//! labels that a reader sees are masked according to all possible renamings instead.

use crate::field_name::{FieldName, is_word_byte};
use limits::Limits;
use model::log_fields::{DOCKER_TAG, DOCUMENTS, SPAN_ID, TRACE_ID};
use model::{DETECTED_LEVEL, LabelsRef};
use std::sync::LazyLock;

/// Name of the structured metadata that records a log line's renamings, such as `body as __line__,hostname as host`.
pub const RECORD: &str = model::RENAMED_FIELDS;

/// Stands for the text of the log line in a [`Renaming`].
pub const LINE: &str = "__line__";

/// Separator between the two names of a renaming. It has no `=` and no `:`, so the search for hidden fields does not mistake the
/// record for key-value pairs.
const BETWEEN_NAMES: &str = " as ";

/// Standard values of the detected level. They are not treated as copies of a field's value.
const STANDARD_LEVELS: [&str; 8] =
    ["trace", "debug", "info", "warn", "error", "critical", "fatal", "unknown"];

/// The name of a field as it was sent, and the label or metadata that has its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Renaming<'a> {
    pub sent: &'a str,
    pub stored: &'a str,
}

/// The attributes of a resource that identify a series of OTLP.
pub const OTLP_METRICS: [Renaming<'static>; 3] = [
    Renaming { sent: "service.name", stored: "job" },
    Renaming { sent: "service.namespace", stored: "job" },
    Renaming { sent: "service.instance.id", stored: "instance" },
];

/// The renamings in the record of a log line.
pub fn recorded(metadata: LabelsRef<'_>) -> impl Iterator<Item = Renaming<'_>> {
    let entries = metadata.get(RECORD).into_iter().flat_map(|record| record.split(','));
    entries
        .filter_map(|entry| entry.split_once(BETWEEN_NAMES))
        .map(|(sent, stored)| Renaming { sent, stored })
}

/// The value of [`RECORD`] for fields with these sent and stored names; `None` if all keep their names.
pub fn record<'a>(names: impl IntoIterator<Item = (&'a [u8], &'a str)>) -> Option<Vec<u8>> {
    let mut record = Vec::new();
    for (sent, stored) in names {
        // Rules compare only the words of names.
        let sent = sent.iter().skip_while(|byte| !is_word_byte(**byte));
        let sent = sent.map(|byte| if is_word_byte(*byte) { *byte } else { b'_' });
        if sent.clone().eq(stored.bytes()) {
            continue;
        }
        if !record.is_empty() {
            record.push(b',');
        }
        record.extend(sent.chain(BETWEEN_NAMES.bytes()).chain(stored.bytes()));
    }
    Some(record).filter(|record| !record.is_empty())
}

/// A label that may have the value of a field with another name.
#[derive(Clone, Copy)]
pub(crate) struct PossibleCopy {
    renaming: Renaming<'static>,
    /// Whether a value of the label can have come from the field.
    fits: fn(&str) -> bool,
}

impl PossibleCopy {
    pub fn label(&self) -> &'static str {
        self.renaming.stored
    }

    pub fn includes(&self, label: &str, value: &str) -> bool {
        label == self.renaming.stored && !value.is_empty() && (self.fits)(value)
    }
}

static DEFAULTS: LazyLock<Limits> = LazyLock::new(Limits::default);

/// Fields that provide the service name only if no other field does. Hiding one of them must not hide the service names of all
/// data.
const LAST_RESORTS: [&str; 3] = ["_sourcetype", "_index", DOCKER_TAG];

/// The stream labels that `limits` make of the fields of documents.
fn label_renamings(limits: &Limits) -> impl Iterator<Item = Renaming<'_>> {
    let labels = limits.document_label_fields.iter().filter_map(|entry| entry.split_once('='));
    let services =
        limits.document_service_fields.iter().filter(|sent| !LAST_RESORTS.contains(&sent.as_str()));
    labels
        .chain(services.map(|sent| ("service_name", sent.as_str())))
        .map(|(stored, sent)| Renaming { sent, stored })
}

fn is_named(fields: &[FieldName], renaming: Renaming<'_>) -> bool {
    fields.iter().any(|field| field.is_in(renaming.sent.as_bytes()))
}

fn with_any_value(renaming: Renaming<'static>) -> PossibleCopy {
    PossibleCopy { renaming, fits: |_| true }
}

/// Returns the copies of `fields` that are not recorded in any row: a non-standard log level, and the host name of Jaeger spans.
pub(crate) fn unrecorded_copies(fields: &[FieldName]) -> Vec<PossibleCopy> {
    let levels = DEFAULTS.log_level_fields.iter().map(|sent| PossibleCopy {
        renaming: Renaming { sent, stored: DETECTED_LEVEL },
        fits: |level| !STANDARD_LEVELS.contains(&level),
    });
    let host = with_any_value(Renaming { sent: "hostname", stored: "resource.host.name" });
    levels.chain([host]).filter(|copy| is_named(fields, copy.renaming)).collect()
}

/// All copies that the default settings can make of `fields`, except the text of a log line.
pub(crate) fn possible_copies(fields: &[FieldName]) -> Vec<PossibleCopy> {
    // A rule for `name` or `id` would otherwise hide `namespace`, `host`, `job` or `instance` in all data.
    let fields: &[_] = &fields.iter().filter(|field| !field.is_generic()).cloned().collect::<Vec<_>>();
    let ids = [(TRACE_ID, "trace_id"), (SPAN_ID, "span_id")]
        .into_iter()
        .flat_map(|(field, stored)| field.names(DOCUMENTS).map(move |sent| Renaming { sent, stored }));
    let [service, namespace, instance] = OTLP_METRICS;
    let renamings = label_renamings(&DEFAULTS).chain(ids).chain([service, instance]);
    // The `job` label contains the service namespace only if it has the form `namespace/name`.
    let namespace = PossibleCopy { renaming: namespace, fits: |job| job.contains('/') };
    let copies = renamings.map(with_any_value).chain([namespace]);
    // A rule for `labels` or `kubernetes` targets other members of these objects, so the rule's name must match the end of the path.
    let is_meant =
        |copy: &PossibleCopy| fields.iter().any(|field| field.is_end_of(copy.renaming.sent.as_bytes()));
    copies.filter(is_meant).chain(unrecorded_copies(fields)).collect()
}

/// Returns the labels that `limits` derive from `fields` in addition to those that the default settings derive.
pub(crate) fn configured_labels<'a>(fields: &[FieldName], limits: &'a Limits) -> Vec<&'a str> {
    let is_default = |renaming: Renaming<'_>| label_renamings(&DEFAULTS).any(|default| default == renaming);
    let own =
        label_renamings(limits).filter(|renaming| is_named(fields, *renaming) && !is_default(*renaming));
    own.map(|renaming| renaming.stored).collect()
}
