//! Rewrites export requests with metrics or logs from JSON to protobuf, for agents that forward them
//! unchanged. The conversion is lossless, even for the fields that [`super::MetricsData`] lacks.
//!
//! Static tables of `Field`s describe the OTLP messages. `put_fields` looks up each JSON member in the table
//! of its message, and writes it with that field's number and type. Unknown members are skipped.

use crate::error::{InvalidItems, WireError};
use crate::go_json::Reader;
use crate::otlp::json::{id, number, severity};
use crate::otlp::metrics::json::temporality;
use crate::otlp::value::{DEPTH_MAX, from_base64};
use crate::protobuf::{put_bytes, put_message};
use model::varint::{self, zigzag};
use std::borrow::Cow;

/// Name in JSON, number and type of a field. Lists are written element by element, which all decoders of protobuf accept.
pub(super) struct Field(pub &'static str, pub u32, pub Kind);

pub(super) enum Kind {
    Text,
    Base64,
    TraceId,
    SpanId,
    Bool,
    Unsigned,
    Signed,
    ZigZag,
    Fixed32,
    Fixed64,
    SignedFixed64,
    Double,
    Temporality,
    Severity,
    Message(&'static [Field]),
    /// An `AnyValue`, which may contain others.
    Value,
}

use Kind::*;

pub(super) static REQUEST: [Field; 1] = [Field("resourceMetrics", 1, Message(&RESOURCE_METRICS))];
static RESOURCE_METRICS: [Field; 3] = [
    Field("resource", 1, Message(&RESOURCE)),
    Field("scopeMetrics", 2, Message(&SCOPE_METRICS)),
    Field("schemaUrl", 3, Text),
];
pub(super) static RESOURCE: [Field; 3] = [
    Field("attributes", 1, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 2, Unsigned),
    Field("entityRefs", 3, Message(&ENTITY)),
];
static ENTITY: [Field; 4] = [
    Field("schemaUrl", 1, Text),
    Field("type", 2, Text),
    Field("idKeys", 3, Text),
    Field("descriptionKeys", 4, Text),
];
static SCOPE_METRICS: [Field; 3] =
    [Field("scope", 1, Message(&SCOPE)), Field("metrics", 2, Message(&METRIC)), Field("schemaUrl", 3, Text)];
pub(super) static SCOPE: [Field; 4] = [
    Field("name", 1, Text),
    Field("version", 2, Text),
    Field("attributes", 3, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 4, Unsigned),
];
static METRIC: [Field; 9] = [
    Field("name", 1, Text),
    Field("description", 2, Text),
    Field("unit", 3, Text),
    Field("gauge", 5, Message(&NUMBERS)),
    Field("sum", 7, Message(&NUMBERS)),
    Field("histogram", 9, Message(&HISTOGRAM)),
    Field("exponentialHistogram", 10, Message(&EXPONENTIAL_HISTOGRAM)),
    Field("summary", 11, Message(&SUMMARY)),
    Field("metadata", 12, Message(&KEY_VALUE)),
];
/// A `Gauge` has only the first field of a `Sum`.
static NUMBERS: [Field; 3] = [
    Field("dataPoints", 1, Message(&NUMBER_POINT)),
    Field("aggregationTemporality", 2, Temporality),
    Field("isMonotonic", 3, Bool),
];
static HISTOGRAM: [Field; 2] =
    [Field("dataPoints", 1, Message(&HISTOGRAM_POINT)), Field("aggregationTemporality", 2, Temporality)];
static EXPONENTIAL_HISTOGRAM: [Field; 2] =
    [Field("dataPoints", 1, Message(&EXPONENTIAL_POINT)), Field("aggregationTemporality", 2, Temporality)];
static SUMMARY: [Field; 1] = [Field("dataPoints", 1, Message(&SUMMARY_POINT))];
static NUMBER_POINT: [Field; 7] = [
    Field("startTimeUnixNano", 2, Fixed64),
    Field("timeUnixNano", 3, Fixed64),
    Field("asDouble", 4, Double),
    Field("exemplars", 5, Message(&EXEMPLAR)),
    Field("asInt", 6, SignedFixed64),
    Field("attributes", 7, Message(&KEY_VALUE)),
    Field("flags", 8, Unsigned),
];
static HISTOGRAM_POINT: [Field; 11] = [
    Field("startTimeUnixNano", 2, Fixed64),
    Field("timeUnixNano", 3, Fixed64),
    Field("count", 4, Fixed64),
    Field("sum", 5, Double),
    Field("bucketCounts", 6, Fixed64),
    Field("explicitBounds", 7, Double),
    Field("exemplars", 8, Message(&EXEMPLAR)),
    Field("attributes", 9, Message(&KEY_VALUE)),
    Field("flags", 10, Unsigned),
    Field("min", 11, Double),
    Field("max", 12, Double),
];
static EXPONENTIAL_POINT: [Field; 14] = [
    Field("attributes", 1, Message(&KEY_VALUE)),
    Field("startTimeUnixNano", 2, Fixed64),
    Field("timeUnixNano", 3, Fixed64),
    Field("count", 4, Fixed64),
    Field("sum", 5, Double),
    Field("scale", 6, ZigZag),
    Field("zeroCount", 7, Fixed64),
    Field("positive", 8, Message(&BUCKETS)),
    Field("negative", 9, Message(&BUCKETS)),
    Field("flags", 10, Unsigned),
    Field("exemplars", 11, Message(&EXEMPLAR)),
    Field("min", 12, Double),
    Field("max", 13, Double),
    Field("zeroThreshold", 14, Double),
];
static BUCKETS: [Field; 2] = [Field("offset", 1, ZigZag), Field("bucketCounts", 2, Unsigned)];
static SUMMARY_POINT: [Field; 7] = [
    Field("startTimeUnixNano", 2, Fixed64),
    Field("timeUnixNano", 3, Fixed64),
    Field("count", 4, Fixed64),
    Field("sum", 5, Double),
    Field("quantileValues", 6, Message(&QUANTILE)),
    Field("attributes", 7, Message(&KEY_VALUE)),
    Field("flags", 8, Unsigned),
];
pub(super) static LOGS_REQUEST: [Field; 1] = [Field("resourceLogs", 1, Message(&RESOURCE_LOGS))];
static RESOURCE_LOGS: [Field; 3] = [
    Field("resource", 1, Message(&RESOURCE)),
    Field("scopeLogs", 2, Message(&SCOPE_LOGS)),
    Field("schemaUrl", 3, Text),
];
static SCOPE_LOGS: [Field; 3] = [
    Field("scope", 1, Message(&SCOPE)),
    Field("logRecords", 2, Message(&LOG_RECORD)),
    Field("schemaUrl", 3, Text),
];
static LOG_RECORD: [Field; 11] = [
    Field("timeUnixNano", 1, Fixed64),
    Field("severityNumber", 2, Severity),
    Field("severityText", 3, Text),
    Field("body", 5, Value),
    Field("attributes", 6, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 7, Unsigned),
    Field("flags", 8, Fixed32),
    Field("traceId", 9, TraceId),
    Field("spanId", 10, SpanId),
    Field("observedTimeUnixNano", 11, Fixed64),
    Field("eventName", 12, Text),
];
static QUANTILE: [Field; 2] = [Field("quantile", 1, Double), Field("value", 2, Double)];
static EXEMPLAR: [Field; 6] = [
    Field("timeUnixNano", 2, Fixed64),
    Field("asDouble", 3, Double),
    Field("spanId", 4, SpanId),
    Field("traceId", 5, TraceId),
    Field("asInt", 6, SignedFixed64),
    Field("filteredAttributes", 7, Message(&KEY_VALUE)),
];
pub(super) static KEY_VALUE: [Field; 2] = [Field("key", 1, Text), Field("value", 2, Value)];
pub(super) static ANY_VALUE: [Field; 7] = [
    Field("stringValue", 1, Text),
    Field("boolValue", 2, Bool),
    Field("intValue", 3, Signed),
    Field("doubleValue", 4, Double),
    Field("arrayValue", 5, Message(&[Field("values", 1, Value)])),
    Field("kvlistValue", 6, Message(&[Field("values", 1, Message(&KEY_VALUE))])),
    Field("bytesValue", 7, Base64),
];

/// The data points of a rewritten request.
#[derive(Debug, Default)]
pub struct PointCounts {
    /// Number of points that were rewritten.
    pub valid: u64,
    /// Points that were left out, because they cannot be decoded.
    pub invalid: InvalidItems,
}

/// Rewrites a request, without the data points that cannot be decoded.
///
/// # Errors
/// The errors of [`super::json::metrics`], and that of the first point if none is valid.
pub fn metrics(body: &[u8]) -> Result<Vec<u8>, WireError> {
    counted_metrics(body, &mut PointCounts::default())
}

/// Like [`metrics`], and counts the data points in `points`.
///
/// # Errors
/// The errors of [`metrics`].
pub fn counted_metrics(body: &[u8], points: &mut PointCounts) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::new();
    put_fields(&mut out, &mut Reader::new(body), &REQUEST, 0, points)?;
    points.invalid.finish(points.valid > 0)?;
    Ok(out)
}

/// Rewrites a request with logs.
///
/// # Errors
/// The errors of [`crate::otlp::json::logs`].
pub fn logs(body: &[u8]) -> Result<Vec<u8>, WireError> {
    let mut out = Vec::new();
    put_fields(&mut out, &mut Reader::new(body), &LOGS_REQUEST, 0, &mut PointCounts::default())?;
    Ok(out)
}

/// Appends the fields of a message. `depth` is its nesting depth within attribute values.
fn put_fields(
    out: &mut Vec<u8>,
    reader: &mut Reader<'_>,
    fields: &'static [Field],
    depth: usize,
    points: &mut PointCounts,
) -> Result<(), WireError> {
    // Only log records and exemplars have a trace ID. In these messages, an invalid value becomes an
    // attribute instead of an error.
    let attributes = fields.iter().find(|field| matches!(field.0, "attributes" | "filteredAttributes"));
    let has_ids = fields.iter().any(|field| matches!(field.2, TraceId));
    let attributes = attributes.filter(|_| has_ids);
    let mut put = |out: &mut Vec<u8>, reader: &mut Reader<'_>, field: &Field| match attributes {
        Some(attributes) => put_field_or_attribute(out, reader, (field, attributes), depth, points),
        None if field.0 == "dataPoints" => put_point(out, reader, field, points),
        None => put_field(out, reader, field, depth, points),
    };
    while let Some(name) = reader.next_field()? {
        match (fields.iter().find(|field| is_name(field.0, &name)), reader.peek_token()) {
            // JavaScript writes NaN and the infinities as `null`. Insert the NaN at the front: decoders keep the last value of a field, so
            // a real value overrides it.
            (Some(Field("asDouble", number, _)), b'n') if !has_ids => {
                reader.skip()?;
                out.splice(..0, [*number as u8 * 8 + 1].into_iter().chain(f64::NAN.to_le_bytes()));
            }
            (None, _) | (_, b'n') => drop(reader.skip()?),
            (Some(field), b'[') => {
                while reader.next_element()? {
                    put(out, reader, field)?;
                }
            }
            (Some(field), _) => put(out, reader, field)?,
        }
    }
    Ok(())
}

/// Appends a data point, or counts it as invalid.
fn put_point(
    out: &mut Vec<u8>,
    reader: &mut Reader<'_>,
    field: &Field,
    points: &mut PointCounts,
) -> Result<(), WireError> {
    let written = reader.attempt(|reader| put_field(out, reader, field, 0, points))?;
    if points.invalid.check(written)?.is_some() {
        points.valid += 1;
    }
    Ok(())
}

/// Appends a field of a log record or an exemplar. A value that does not fit its type must not fail the request, so its text becomes
/// one of the `attributes`.
fn put_field_or_attribute(
    out: &mut Vec<u8>,
    reader: &mut Reader<'_>,
    (field, attributes): (&Field, &Field),
    depth: usize,
    points: &mut PointCounts,
) -> Result<(), WireError> {
    let Err((_, json)) = reader.attempt_or_text(|reader| put_field(out, reader, field, depth, points))?
    else {
        return Ok(());
    };
    // Use the attribute names under which the server keeps invalid IDs.
    let name = match field.2 {
        TraceId => "trace_id",
        SpanId => "span_id",
        _ => field.0,
    };
    let json = json.trim_ascii_start();
    let text = if json.starts_with(b"\"") { Reader::new(json).string()? } else { json.into() };
    put_message(out, attributes.1, |pair| {
        put_bytes(pair, 1, name.as_bytes());
        put_message(pair, 2, |any| put_bytes(any, 1, &text));
    });
    Ok(())
}

/// Whether `name` is `camel_case` in camel case or in snake case. Before OTLP 0.15, a scope was an instrumentation library.
fn is_name(camel_case: &str, name: &[u8]) -> bool {
    let old = name
        .strip_prefix(b"instrumentationLibrary")
        .or_else(|| name.strip_prefix(b"instrumentation_library"));
    let (start, rest): (&[u8], &[u8]) = old.map_or((&b""[..], name), |rest| (&b"scope"[..], rest));
    let letters = start.iter().chain(rest).filter(|byte| **byte != b'_');
    letters.map(u8::to_ascii_lowercase).eq(camel_case.bytes().map(|byte| byte.to_ascii_lowercase()))
}

fn put_field(
    out: &mut Vec<u8>,
    reader: &mut Reader<'_>,
    field: &Field,
    depth: usize,
    points: &mut PointCounts,
) -> Result<(), WireError> {
    let Field(_, field_number, kind) = field;
    let mut nested = Vec::new();
    let bytes: Cow<'_, [u8]> = match kind {
        Text => reader.string()?,
        TraceId => id::<16>(reader, "TraceID")?.to_vec().into(),
        SpanId => id::<8>(reader, "SpanID")?.to_vec().into(),
        Base64 => {
            let bytes = from_base64(&reader.string()?);
            bytes.ok_or_else(|| reader.error("bytesValue", "illegal base64 data"))?.into()
        }
        Message(fields) => {
            put_fields(&mut nested, reader, fields, depth, points)?;
            nested.into()
        }
        Value if depth > DEPTH_MAX => return Err(reader.error("ReadValue", "exceeded max depth")),
        Value => {
            put_fields(&mut nested, reader, &ANY_VALUE, depth + 1, points)?;
            nested.into()
        }
        _ => return put_number(out, reader, *field_number, kind),
    };
    put_message(out, *field_number, |out| out.extend_from_slice(&bytes));
    Ok(())
}

fn put_number(
    out: &mut Vec<u8>,
    reader: &mut Reader<'_>,
    field_number: u32,
    kind: &Kind,
) -> Result<(), WireError> {
    let value = match kind {
        Bool => u64::from(reader.bool()?),
        Signed => number::<i64>(reader, "ReadInt64")? as u64,
        ZigZag => zigzag(number(reader, "ReadInt32")?),
        Temporality => temporality(reader)? as u64,
        Severity => severity(reader)? as u64,
        Fixed32 => {
            let bytes = number::<u32>(reader, "ReadUint32")?.to_le_bytes();
            varint::put(out, u64::from(field_number) << 3 | 5);
            out.extend(bytes);
            return Ok(());
        }
        Fixed64 | SignedFixed64 | Double => {
            let bytes = match kind {
                Fixed64 => number::<u64>(reader, "ReadUint64")?.to_le_bytes(),
                Double => number::<f64>(reader, "ReadFloat64")?.to_le_bytes(),
                _ => number::<i64>(reader, "ReadInt64")?.to_le_bytes(),
            };
            varint::put(out, u64::from(field_number) << 3 | 1);
            out.extend(bytes);
            return Ok(());
        }
        _ => number(reader, "ReadUint64")?,
    };
    varint::put(out, u64::from(field_number) << 3);
    varint::put(out, value);
    Ok(())
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::otlp::metrics::{json, proto};

    /// A request with every field that servers read.
    pub const REQUEST: &str = r#"{"resourceMetrics": [{
        "resource": {"attributes": [
            {"key": "service.name", "value": {"stringValue": "shop"}},
            {"key": "l", "value": {"arrayValue": {"values": [{"intValue": "-7"}, {"boolValue": true}, {}]}}},
            {"key": "m", "value": {"kvlistValue": {"values": [{"key": "b", "value": {"bytesValue": "AQI="}}]}}}
        ]},
        "scope_metrics": [{
            "scope": {"name": "s", "version": "1", "attributes": [], "droppedAttributesCount": 2},
            "schemaUrl": "https://example.org",
            "metrics": [
                {"name": "g", "description": "d", "unit": "By", "gauge": {"dataPoints": [
                    {"timeUnixNano": "1700000000000000001", "asDouble": 0, "flags": 1, "unknown": [1, {"a": null}]}]}},
                {"name": "c", "sum": {"aggregationTemporality": "AGGREGATION_TEMPORALITY_CUMULATIVE", "isMonotonic": true,
                    "dataPoints": [{"start_time_unix_nano": 5, "timeUnixNano": 9, "asInt": "-3", "exemplars": [
                        {"timeUnixNano": 8, "asDouble": 1.5, "spanId": "0102030405060708",
                         "traceId": "0102030405060708090a0b0c0d0e0f10", "filteredAttributes": []}]}]}},
                {"name": "h", "histogram": {"aggregationTemporality": 1, "dataPoints": [
                    {"count": "3", "sum": 4.5, "bucketCounts": ["1", 2], "explicitBounds": [0.5], "min": 1, "max": 2}]}},
                {"name": "e", "exponentialHistogram": {"aggregationTemporality": 2, "dataPoints": [
                    {"count": 3, "scale": -2, "zeroCount": 1, "zeroThreshold": 0.1,
                     "positive": {"offset": -4, "bucketCounts": [1, "300"]}, "negative": null}]}},
                {"name": "s", "summary": {"dataPoints": [
                    {"count": 1, "sum": 2, "quantileValues": [{"quantile": 0.5, "value": "NaN"}, {"quantile": 1, "value": 3}]}]}}
            ]}]}]}"#;

    #[test]
    fn a_request_means_the_same_in_both_encodings() {
        let rewritten = metrics(REQUEST.as_bytes()).unwrap();
        let of_json = json::metrics(REQUEST.as_bytes()).unwrap();
        let of_proto = proto::metrics(&rewritten).unwrap();
        // NaN is not equal to itself.
        assert_eq!(format!("{of_proto:?}"), format!("{of_json:?}"));
        let has = |bytes: &[u8]| rewritten.windows(bytes.len()).any(|window| window == bytes);
        assert!(has(&[[11 << 3 | 1].as_slice(), &1f64.to_le_bytes()].concat()), "the minimum is kept");
    }

    #[test]
    fn no_value_of_a_log_record_fails_its_request() {
        let values = [r#""abc""#, "-1.5", "true", r#"{"intValue": "x"}"#, r#"[{"key": 5}]"#];
        for (Field(name, ..), value) in LOG_RECORD.iter().flat_map(|field| values.map(|value| (field, value)))
        {
            let records = format!(r#"[{{"severityText": "a", "{name}": {value}}}, {{"severityText": "b"}}]"#);
            let request = format!(r#"{{"resourceLogs": [{{"scopeLogs": [{{"logRecords": {records}}}]}}]}}"#);
            let rewritten = logs(request.as_bytes()).unwrap();
            let decoded = crate::otlp::proto::logs(&rewritten).unwrap();
            assert_eq!(decoded.record_count(), 2, "{request}");
            if name.ends_with("Id") && value == values[0] {
                let direct = crate::otlp::json::logs(request.as_bytes()).unwrap();
                assert_eq!(format!("{decoded:?}"), format!("{direct:?}"));
            }
        }
    }

    #[test]
    fn damaged_requests_are_refused() {
        for body in ["", "[]", r#"{"resourceMetrics": [{"#, r#"{"resourceMetrics": [{"resource": 5}]}"#] {
            let rewritten = metrics(body.as_bytes());
            let decoded = json::metrics(body.as_bytes());
            assert_eq!(rewritten.unwrap_err(), decoded.unwrap_err(), "{body}");
        }
        let start = r#"{"resourceMetrics":[{"resource":{"attributes":[{"value":"#;
        let deep = [start, &r#"{"arrayValue":{"values":["#.repeat(10_000)].concat();
        assert!(metrics(deep.as_bytes()).is_err());
    }
}
