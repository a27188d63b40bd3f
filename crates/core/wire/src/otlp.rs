//! OpenTelemetry protocol (OTLP) for logs, metrics and traces.
//!
//! Requests are decoded from protobuf and JSON. Messages and field numbers follow `opentelemetry-proto` 1.8,
//! in `opentelemetry/proto/{common,resource,logs,metrics,trace}/v1` and `opentelemetry/proto/collector/*/v1`.
//! Fields that have no use here are skipped. This module is about logs; [`metrics`] and [`traces`] are
//! modules of their own.
//!
//! Loki stores logs and Prometheus stores metrics in their own data models. [`translate`] and [`metrics::translate`] convert
//! requests by the same rules as these servers. Traces are stored as they are.

pub mod encode_logs;
pub mod json;
pub mod metrics;
pub mod proto;
pub mod rules;
pub mod traces;
pub mod translate;
pub mod value;

use crate::error::InvalidItems;
use crate::json_text::{put_key, put_string};
use crate::protobuf::{FieldReader, FieldValue, put_bytes, put_varint};
use std::borrow::Cow;
use std::io::Write as _;
use value::{AnyValue, KeyValue};

/// A decoded `ExportLogsServiceRequest`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LogsData<'a> {
    /// Logs grouped by resource.
    pub resources: Vec<ResourceLogs<'a>>,
    /// Records that cannot be decoded.
    pub invalid: InvalidItems,
}

/// Logs of one resource.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ResourceLogs<'a> {
    /// Attributes of the resource.
    pub attributes: Vec<KeyValue<'a>>,
    /// The resource's schema URL. The value [`encode_logs::LABELS`] marks its attributes as stream labels.
    pub schema_url: Cow<'a, [u8]>,
    /// Logs grouped by instrumentation scope.
    pub scopes: Vec<ScopeLogs<'a>>,
}

/// Instrumentation scope of logs or metrics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scope<'a> {
    /// Name of the scope.
    pub name: Cow<'a, [u8]>,
    /// Version of the scope.
    pub version: Cow<'a, [u8]>,
    /// Attributes of the scope.
    pub attributes: Vec<KeyValue<'a>>,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
}

/// Logs of one instrumentation scope.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScopeLogs<'a> {
    /// The scope.
    pub scope: Scope<'a>,
    /// Log records.
    pub records: Vec<LogRecord<'a>>,
}

/// A log record.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LogRecord<'a> {
    /// Time of the event, Unix nanoseconds; 0 when unknown.
    pub time_ns: u64,
    /// Time at which the event was observed, Unix nanoseconds; 0 when unknown.
    pub observed_ns: u64,
    /// `SeverityNumber`: 1 (trace) to 24 (fatal); 0 when unknown.
    pub severity_number: i32,
    /// Severity as the source names it.
    pub severity_text: Cow<'a, [u8]>,
    /// The logged text or value.
    pub body: AnyValue<'a>,
    /// Attributes of the record.
    pub attributes: Vec<KeyValue<'a>>,
    /// Number of attributes that the sender dropped.
    pub dropped_attributes: u32,
    /// W3C trace flags in the lowest byte.
    pub flags: u32,
    /// Trace in which the record was logged; all zero when there is none.
    pub trace_id: [u8; 16],
    /// Span in which the record was logged; all zero when there is none.
    pub span_id: [u8; 8],
    /// Name of the event, if the record is one.
    pub event_name: Cow<'a, [u8]>,
}

impl<'a> LogRecord<'a> {
    /// Keeps an id that is not valid as the attribute `name`. OTLP requires receivers to treat such a record as having no trace.
    fn keep_invalid_id(&mut self, name: &'static str, text: Cow<'a, [u8]>) {
        self.attributes.push(KeyValue { key: name.as_bytes().into(), value: AnyValue::String(text) });
    }
}

impl LogsData<'_> {
    /// Whether the records are lines that an agent has encoded with [`encode_logs`].
    pub fn is_from_agent(&self) -> bool {
        self.resources.iter().all(|resource| *resource.schema_url == *encode_logs::LABELS.as_bytes())
    }

    /// Whether every record has a timestamp. Records without one get their arrival time.
    pub fn has_all_times(&self) -> bool {
        let scopes = self.resources.iter().flat_map(|resource| &resource.scopes);
        scopes.flat_map(|scope| &scope.records).all(|record| (record.time_ns, record.observed_ns) != (0, 0))
    }

    /// Number of log records.
    pub fn record_count(&self) -> usize {
        self.resources.iter().flat_map(|resource| &resource.scopes).map(|scope| scope.records.len()).sum()
    }
}

/// Formats a trace or span ID as hex. An all-zero ID means "none" and gives an empty string.
fn id_text(id: &[u8]) -> Cow<'static, [u8]> {
    if id.iter().all(|byte| *byte == 0) {
        Cow::Borrowed(&[])
    } else {
        Cow::Owned(base::hex::encode(id).into_bytes())
    }
}

/// Compresses the body of a request with gzip, which every OTLP server accepts.
pub fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    // Writing to memory does not fail.
    let _ = encoder.write_all(body);
    encoder.finish().unwrap_or_default()
}

/// Encodes an `ExportLogsServiceResponse`, `ExportMetricsServiceResponse` or `ExportTraceServiceResponse`. Its
/// `partial_success` tells how many rows were rejected, and the reason; if both are empty the response is empty, too.
pub fn export_response(rejected: u64, reason: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut partial_success = Vec::new();
    put_varint(&mut partial_success, 1, rejected);
    put_bytes(&mut partial_success, 2, reason);
    put_bytes(&mut out, 1, &partial_success);
    out
}

/// Reads what [`export_response`] writes: how many rows a server has rejected, and the reason. `None` if it accepted everything.
pub fn rejected_rows(response: &[u8]) -> Option<(u64, String)> {
    let mut fields = FieldReader::new(response, "export response");
    let mut partial_success: &[u8] = &[];
    while let Ok(Some(field)) = fields.next_field() {
        if let (1, FieldValue::Bytes(message)) = field {
            partial_success = message;
        }
    }
    let mut rejected = 0;
    let mut reason = String::new();
    let mut fields = FieldReader::new(partial_success, "partial success");
    while let Ok(Some(field)) = fields.next_field() {
        match field {
            (1, FieldValue::Varint(rows)) => rejected = rows,
            (2, FieldValue::Bytes(text)) => reason = String::from_utf8_lossy(text).into_owned(),
            _ => {}
        }
    }
    (rejected > 0).then_some((rejected, reason))
}

/// Like [`export_response`], as JSON. `field` is the name of the number: `rejectedSpans` or `rejectedDataPoints`.
pub fn export_response_json(field: &str, rejected: u64, reason: &[u8]) -> Vec<u8> {
    let mut out = b"{".to_vec();
    if rejected > 0 || !reason.is_empty() {
        put_key(&mut out, "partialSuccess");
        out.push(b'{');
        put_key(&mut out, field);
        put_string(&mut out, rejected.to_string().as_bytes());
        put_key(&mut out, "errorMessage");
        put_string(&mut out, reason);
        out.push(b'}');
    }
    out.push(b'}');
    out
}

/// Encodes a `google.rpc.Status` with `message`. OTLP over HTTP has it as the body of an error response.
pub fn status(message: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(message.len() + 4);
    put_bytes(&mut out, 2, message);
    out
}

/// Like [`status`], as JSON.
pub fn status_json(message: &[u8]) -> Vec<u8> {
    let mut out = b"{".to_vec();
    put_key(&mut out, "message");
    put_string(&mut out, message);
    out.push(b'}');
    out
}

#[cfg(test)]
mod tests;
