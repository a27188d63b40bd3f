//! The fields of documents that have a meaning: message, time, level, trace and labels.

use foldhash::HashMap;
use model::Limits;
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

/// Fields with a level, besides those in `log_level_fields`.
const LEVEL_FIELDS: [&str; 6] =
    ["levelname", "log_level", "@l", "priority", "PRIORITY", "log.syslog.severity.name"];
const TRACE_ID_FIELDS: [&str; 7] =
    ["trace_id", "trace.id", "traceId", "traceID", "TraceId", "traceid", "otelTraceID"];
const SPAN_ID_FIELDS: [&str; 7] =
    ["span_id", "span.id", "spanId", "spanID", "SpanId", "spanid", "otelSpanID"];

/// Most fields in one parameter.
const PARAMETER_FIELDS_MAX: usize = 64;

/// Parameters of VictoriaLogs that remove or add data. They must not be ignored.
const UNSUPPORTED_PARAMETERS: [&str; 2] = ["ignore_fields", "extra_fields"];

/// The rules by which the documents of one request become log lines.
#[derive(Debug)]
pub struct FieldMapping {
    /// The slots that each field can fill, with its rank there. The lowest rank wins.
    pub(crate) slots: HashMap<Vec<u8>, Vec<(usize, usize)>>,
    /// Names of the labels, ascending.
    pub(crate) labels: Vec<String>,
    pub(crate) metadata_pairs_max: usize,
    pub(crate) metadata_bytes_max: usize,
}

impl FieldMapping {
    /// Takes the lists of fields from the URL, whose values `parameter` returns, or else from the tenant's `limits`.
    ///
    /// # Errors
    /// A list is too long or names an invalid label, or a parameter is not supported.
    pub fn new<'a>(limits: &'a Limits, parameter: &dyn Fn(&str) -> &'a str) -> Result<Self, WireError> {
        if let Some(name) = UNSUPPORTED_PARAMETERS.iter().find(|name| !parameter(name).is_empty()) {
            return Err(WireError::invalid(format!(
                "the parameter {name} is not supported; use an ingest rule"
            )));
        }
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
        by_label
            .entry(SERVICE_NAME.to_owned())
            .or_default()
            .extend(list("_service_field", &limits.document_service_fields)?);
        let levels = limits.log_level_fields.iter().map(String::as_str).chain(LEVEL_FIELDS);
        let fixed: [Vec<&str>; FIRST_LABEL] = [
            list("_msg_field", &limits.document_message_fields)?,
            list("_time_field", &limits.document_time_fields)?,
            levels.filter(|_| limits.discover_log_levels).collect(),
            TRACE_ID_FIELDS.into(),
            SPAN_ID_FIELDS.into(),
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
            metadata_pairs_max: bound(limits.max_structured_metadata_entries_count),
            metadata_bytes_max: bound(limits.max_structured_metadata_size.0 as usize),
        })
    }
}

/// The level that the field `name` states in the terms of syslog, Python, Java, .NET, pino or Bunyan.
pub fn level(name: &[u8], value: &[u8]) -> Option<&'static str> {
    const LEVELS: [(&str, &[&str]); 7] = [
        ("info", &["info", "information", "informational", "inf", "notice", "30", "5", "6"]),
        ("error", &["error", "err", "severe", "50", "3"]),
        ("warn", &["warn", "warning", "wrn", "40", "4"]),
        ("debug", &["debug", "dbg", "fine", "20", "7"]),
        ("trace", &["trace", "trc", "verbose", "finer", "finest", "10"]),
        ("critical", &["critical", "crit", "alert", "1", "2"]),
        ("fatal", &["fatal", "emerg", "emergency", "panic", "60", "0"]),
    ];
    // Other fields count in other ways.
    if matches!(value, [b'0'..=b'9']) && name != b"PRIORITY" || matches!(value, [_, b'0']) && name != b"level"
    {
        return None;
    }
    let is_named = |word: &&str| value.eq_ignore_ascii_case(word.as_bytes());
    LEVELS.iter().find(|(_, words)| words.iter().any(is_named)).map(|(level, _)| *level)
}
