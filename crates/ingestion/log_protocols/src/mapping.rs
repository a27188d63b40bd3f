//! The fields of documents that have a meaning: message, time, level, trace and labels.

use crate::{time, victoria_logs};
use base::unit::{HOUR_NS, MINUTE_NS};
use foldhash::HashMap;
use limits::Limits;
use model::log_fields::{self, DOCUMENTS};
use std::ops::RangeInclusive;
use wire::WireError;
use wire::label_name::normalize;
use wire::otlp::translate::SERVICE_NAME;

// A slot is something that one field of a document provides. The label slots come after all other slots.
pub const MESSAGE: usize = 0;
pub const TIME: usize = 1;
pub const LEVEL: usize = 2;
pub const TRACE_ID: usize = 3;
pub const SPAN_ID: usize = 4;
pub const FIRST_LABEL: usize = 5;

/// How old a current local time from west of Greenwich appears to be if it has no zone and is read as UTC.
/// For example, 09:00 at UTC-5 appears to be five hours old.
const ZONE_OFFSETS_NS: RangeInclusive<i64> = 15 * MINUTE_NS..=13 * HOUR_NS;

/// Maximum number of fields in one parameter.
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
    /// Whether the default time fields are used, because the user configured none.
    has_default_times: bool,
    /// The time of arrival, and the times that the tenant's limits accept then.
    arrival: Option<(i64, RangeInclusive<i64>)>,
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
            has_default_times: fixed[TIME].iter().copied().eq(log_fields::TIME.names(DOCUMENTS)),
            arrival: None,
            metadata_pairs_max: bound(limits.max_structured_metadata_entries_count),
            metadata_bytes_max: bound(limits.max_structured_metadata_size.0 as usize),
        })
    }

    /// Lets the mapping ignore times that are implausible for documents that arrive at `now_ns`.
    #[must_use]
    pub fn received_at(self, now_ns: i64, limits: &Limits) -> Self {
        // An older time in a field such as `date` is more likely that of an order or a birth than of the event.
        let age_max_ns = if limits.reject_old_samples { 7 * base::unit::DAY_NS } else { i64::MAX };
        let oldest_ns = now_ns.saturating_sub(age_max_ns).max(limits.oldest_line_ns(now_ns));
        let accepted = oldest_ns..=now_ns.saturating_add(limits.creation_grace_period.0);
        Self { arrival: Some((now_ns, accepted)), ..self }
    }

    /// Whether `ts_ns` is plausible as the time of a document. It was parsed from `value`, the text of the
    /// field `name`.
    pub(crate) fn is_plausible_time(&self, name: &[u8], value: &[u8], ts_ns: i64) -> bool {
        let Some((now_ns, accepted)) = &self.arrival else { return true };
        if self.has_default_times && log_fields::UNCERTAIN_TIMES.iter().any(|known| known.as_bytes() == name)
        {
            let may_be_local =
                time::lacks_zone(value) && ZONE_OFFSETS_NS.contains(&now_ns.saturating_sub(ts_ns));
            return accepted.contains(&ts_ns) && !may_be_local;
        }
        // A time without a zone that lies too far in the future is taken for a local time east of Greenwich,
        // and is ignored.
        ts_ns <= *accepted.end() || !time::lacks_zone(value)
    }
}
