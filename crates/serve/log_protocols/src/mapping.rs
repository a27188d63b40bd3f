//! The fields of documents that have a meaning: message, time, level, trace and labels.

use crate::victoria_logs;
use foldhash::HashMap;
use model::Limits;
use model::log_fields::{self, DOCUMENTS};
use wire::WireError;
use wire::label_name::normalize;
use wire::otlp::translate::SERVICE_NAME;

// A slot is something that one field of a document provides. Those of labels follow the others.
pub const MESSAGE: usize = 0;
pub const TIME: usize = 1;
pub const LEVEL: usize = 2;
pub const TRACE_ID: usize = 3;
pub const SPAN_ID: usize = 4;
pub const FIRST_LABEL: usize = 5;

/// Most fields in one parameter.
const PARAMETER_FIELDS_MAX: usize = 64;

/// The rules by which the documents of one request become log lines.
#[derive(Debug)]
pub struct FieldMapping {
    /// The slots that each field can fill, with its rank there. The lowest rank wins.
    pub(crate) slots: HashMap<Vec<u8>, Vec<(usize, usize)>>,
    /// Names of the labels, ascending.
    pub(crate) labels: Vec<String>,
    /// The slot of `service_name`, unless the user has chosen its fields.
    pub(crate) default_service_slot: Option<usize>,
    /// A later time without a time zone cannot be in UTC.
    pub(crate) latest_ns: i64,
    pub(crate) metadata_pairs_max: usize,
    pub(crate) metadata_bytes_max: usize,
}

impl FieldMapping {
    /// Takes the lists of fields from the URL, whose values `parameter` returns, or else from the tenant's `limits`.
    ///
    /// # Errors
    /// A list is too long or names an invalid label, or a parameter is not supported.
    pub fn new<'a>(limits: &'a Limits, parameter: &dyn Fn(&str) -> &'a str) -> Result<Self, WireError> {
        victoria_logs::reject_unsupported(parameter)?;
        let list = |name: &str, setting: &'a [String]| match parameter(name) {
            "" => Ok(setting.iter().map(String::as_str).collect::<Vec<_>>()),
            "-" => Ok(Vec::new()),
            text if text.split(',').count() > PARAMETER_FIELDS_MAX => Err(WireError::invalid(format!(
                "{name} has more than {PARAMETER_FIELDS_MAX} fields; name fewer"
            ))),
            text => Ok(text.split(',').map(str::trim).filter(|field| !field.is_empty()).collect()),
        };
        let mut by_label = std::collections::BTreeMap::<String, Vec<&str>>::new();
        for entry in list("_stream_fields", &limits.document_label_fields)? {
            let (label, field) = entry.split_once('=').unwrap_or((entry, entry));
            let label = normalize(label.as_bytes()).map_err(|error| {
                WireError::invalid(format!("{entry:?} in _stream_fields or document_label_fields: {error}"))
            })?;
            by_label.entry(label.into_owned()).or_default().push(field);
        }
        let services = by_label.entry(SERVICE_NAME.to_owned()).or_default();
        services.extend(list("_service_field", &limits.document_service_fields)?);
        let has_default_services = services.iter().copied().eq(log_fields::SERVICE.names(DOCUMENTS));
        let service_at = by_label.keys().position(|label| label == SERVICE_NAME);
        let mut levels: Vec<&str> = limits.log_level_fields.iter().map(String::as_str).collect();
        log_fields::OTHER_LEVEL.names(DOCUMENTS).for_each(|name| levels.push(name));
        let fixed: [Vec<&str>; FIRST_LABEL] = [
            list("_msg_field", &limits.document_message_fields)?,
            list("_time_field", &limits.document_time_fields)?,
            if limits.discover_log_levels { levels } else { Vec::new() },
            log_fields::TRACE_ID.names(DOCUMENTS).collect(),
            log_fields::SPAN_ID.names(DOCUMENTS).collect(),
        ];
        let mut slots = HashMap::<Vec<u8>, Vec<(usize, usize)>>::default();
        for (slot, fields) in fixed.iter().chain(by_label.values()).enumerate() {
            for (rank, field) in fields.iter().enumerate() {
                slots.entry(field.as_bytes().to_vec()).or_default().push((slot, rank));
            }
        }
        let bound = |limit: usize| match limit {
            _ if !limits.allow_structured_metadata => 0,
            0 => usize::MAX,
            limit => limit,
        };
        Ok(Self {
            slots,
            labels: by_label.into_keys().collect(),
            default_service_slot: service_at.filter(|_| has_default_services).map(|at| FIRST_LABEL + at),
            latest_ns: i64::MAX,
            metadata_pairs_max: bound(limits.max_structured_metadata_entries_count),
            metadata_bytes_max: bound(limits.max_structured_metadata_size.0 as usize),
        })
    }

    /// Ignores times without a time zone that `limits` would reject as too far ahead of `now_ns`. They are local times east of Greenwich.
    #[must_use]
    pub fn received_at(self, now_ns: i64, limits: &Limits) -> Self {
        Self { latest_ns: now_ns.saturating_add(limits.creation_grace_period.0), ..self }
    }
}
