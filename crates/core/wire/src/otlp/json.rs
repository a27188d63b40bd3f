//! Decoder for `ExportLogsServiceRequest` in JSON.
//!
//! OTLP/JSON is protobuf's JSON encoding with ids in hexadecimal digits. Integers may be numbers or strings, and names of
//! fields may be in camel case or snake case.

use crate::error::{InvalidItems, WireError};
use crate::go_json::Reader;
use crate::otlp::value::{AnyValue, DEPTH_MAX, KeyValue, from_base64};
use crate::otlp::{LogRecord, LogsData, ResourceLogs, Scope, ScopeLogs};
use model::labels::GoQuoted;
use std::borrow::Cow;
use std::str::FromStr;

/// Decodes a request.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of the OpenTelemetry collector, [`base::ErrorKind::Limit`] when the request would
/// take too much memory.
pub fn logs(body: &[u8]) -> Result<LogsData<'_>, WireError> {
    let mut reader = Reader::new(body);
    let reader = &mut reader;
    let mut logs = LogsData::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resourceLogs" | b"resource_logs" => {
                list(reader, &mut logs.resources, |reader| resource_logs(reader, &mut logs.invalid))?;
            }
            _ => drop(reader.skip()?),
        }
    }
    logs.invalid.finish(logs.record_count() > 0)?;
    Ok(logs)
}

/// Like [`Reader::next_field`], but skips members that are `null`, which protobuf's JSON treats as absent.
pub(super) fn next_member<'a>(reader: &mut Reader<'a>) -> Result<Option<Cow<'a, [u8]>>, WireError> {
    loop {
        match reader.next_field()? {
            Some(_) if reader.peek_token() == b'n' => drop(reader.skip()?),
            name => return Ok(name),
        }
    }
}

/// Decodes the elements of an array and appends them to `out`.
pub(super) fn list<'a, T>(
    reader: &mut Reader<'a>,
    out: &mut Vec<T>,
    mut decode: impl FnMut(&mut Reader<'a>) -> Result<T, WireError>,
) -> Result<(), WireError> {
    while reader.next_element()? {
        let item = decode(reader)?;
        reader.budget.push(out, item)?;
    }
    Ok(())
}

fn resource_logs<'a>(
    reader: &mut Reader<'a>,
    invalid: &mut InvalidItems,
) -> Result<ResourceLogs<'a>, WireError> {
    let mut out = ResourceLogs::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"resource" => resource(reader, &mut out.attributes)?,
            b"scopeLogs"
            | b"scope_logs"
            | b"instrumentationLibraryLogs"
            | b"instrumentation_library_logs" => {
                list(reader, &mut out.scopes, |reader| scope_logs(reader, invalid))?;
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes a resource, and replaces `attributes` with the resource's attributes.
pub(super) fn resource<'a>(
    reader: &mut Reader<'a>,
    attributes: &mut Vec<KeyValue<'a>>,
) -> Result<(), WireError> {
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"attributes" => *attributes = key_values(reader, 0)?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(())
}

fn scope_logs<'a>(reader: &mut Reader<'a>, invalid: &mut InvalidItems) -> Result<ScopeLogs<'a>, WireError> {
    let mut out = ScopeLogs::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"scope" | b"instrumentationLibrary" | b"instrumentation_library" => {
                scope(reader, &mut out.scope)?;
            }
            b"logRecords" | b"log_records" => {
                while reader.next_element()? {
                    if let Some(record) = invalid.check(reader.attempt(log_record)?)? {
                        reader.budget.push(&mut out.records, record)?;
                    }
                }
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes a scope into `out`.
pub(super) fn scope<'a>(reader: &mut Reader<'a>, out: &mut Scope<'a>) -> Result<(), WireError> {
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"name" => out.name = reader.string()?,
            b"version" => out.version = reader.string()?,
            b"attributes" => out.attributes = key_values(reader, 0)?,
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                out.dropped_attributes = number(reader, "ReadUint32")?;
            }
            _ => drop(reader.skip()?),
        }
    }
    Ok(())
}

fn log_record<'a>(reader: &mut Reader<'a>) -> Result<LogRecord<'a>, WireError> {
    let mut out = LogRecord::default();
    while let Some(name) = next_member(reader)? {
        match name.as_ref() {
            b"timeUnixNano" | b"time_unix_nano" => out.time_ns = number(reader, "ReadUint64")?,
            b"observedTimeUnixNano" | b"observed_time_unix_nano" => {
                out.observed_ns = number(reader, "ReadUint64")?;
            }
            b"severityNumber" | b"severity_number" => out.severity_number = severity(reader)?,
            b"severityText" | b"severity_text" => out.severity_text = reader.string()?,
            b"body" => out.body = any_value(reader, 0)?,
            b"attributes" if out.attributes.is_empty() => out.attributes = key_values(reader, 0)?,
            b"attributes" => out.attributes.extend(key_values(reader, 0)?),
            b"droppedAttributesCount" | b"dropped_attributes_count" => {
                out.dropped_attributes = number(reader, "ReadUint32")?;
            }
            b"flags" => out.flags = number(reader, "ReadUint32")?,
            b"traceId" | b"trace_id" => out.trace_id = record_id(reader, "trace_id", &mut out)?,
            b"spanId" | b"span_id" => out.span_id = record_id(reader, "span_id", &mut out)?,
            b"eventName" | b"event_name" => out.event_name = reader.string()?,
            _ => drop(reader.skip()?),
        }
    }
    Ok(out)
}

/// Decodes the id `name` of `record`; all zero if it is empty or not valid.
fn record_id<'a, const LEN: usize>(
    reader: &mut Reader<'a>,
    name: &'static str,
    record: &mut LogRecord<'a>,
) -> Result<[u8; LEN], WireError> {
    let text = reader.string()?;
    let id = base::hex::decode(&text).and_then(|bytes| <[u8; LEN]>::try_from(bytes).ok());
    if id.is_none() && !text.is_empty() {
        reader.budget.take(size_of::<KeyValue<'_>>())?;
        record.keep_invalid_id(name, text);
    }
    Ok(id.unwrap_or([0; LEN]))
}

/// Decodes a number, which may be in quotes. `operation` is the function of the collector that would report
/// an error. It must begin with `Read`, as in `ReadInt64`, because the rest names the type in the error text.
pub(super) fn number<T: FromStr>(reader: &mut Reader<'_>, operation: &str) -> Result<T, WireError> {
    let text = match reader.peek_token() {
        b'"' => reader.string()?,
        b'-' | b'0'..=b'9' => Cow::Borrowed(reader.number()?.as_bytes()),
        _ => return Err(reader.error(operation, "unsupported value type")),
    };
    let text = String::from_utf8_lossy(&text);
    text.parse().map_err(|_| {
        let message =
            format!("strconv.Parse{}: parsing {}: invalid syntax", &operation[4..], GoQuoted(&text));
        reader.error(operation, message)
    })
}

/// Decodes a `SeverityNumber`, which is a number or the name of a constant such as `SEVERITY_NUMBER_WARN2`.
pub(super) fn severity(reader: &mut Reader<'_>) -> Result<i32, WireError> {
    if reader.peek_token() != b'"' {
        return number(reader, "ReadInt32");
    }
    let name = reader.string()?;
    let name = String::from_utf8_lossy(&name);
    let short = name.strip_prefix("SEVERITY_NUMBER_").unwrap_or("");
    if short == "UNSPECIFIED" {
        return Ok(0);
    }
    // Each level has four numbers, counted from 1: `WARN` is 13, and `WARN2` is 14.
    let (word, step) = match short.strip_suffix(['2', '3', '4']) {
        Some(word) => (word, i32::from(short.as_bytes()[word.len()] - b'0')),
        None => (short, 1),
    };
    const WORDS: [&str; 6] = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];
    match WORDS.iter().position(|other| *other == word) {
        Some(at) => Ok(at as i32 * 4 + step),
        None => Err(reader.error("ReadEnumValue", format!("unknown string value {}", GoQuoted(&name)))),
    }
}

/// Decodes an id of `LEN` bytes in hexadecimal digits. An empty string is the id with all bytes zero.
pub(super) fn id<const LEN: usize>(reader: &mut Reader<'_>, name: &str) -> Result<[u8; LEN], WireError> {
    let text = reader.string()?;
    let mut out = [0; LEN];
    if text.is_empty() {
        return Ok(out);
    }
    if text.len() != LEN * 2 {
        return Err(reader.error(name, format!("length mismatch: {} digits, not {}", text.len(), LEN * 2)));
    }
    for (byte, digits) in out.iter_mut().zip(text.chunks(2)) {
        let digits = std::str::from_utf8(digits).ok().filter(|d| d.bytes().all(|b| b.is_ascii_hexdigit()));
        let value = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
        *byte = value.ok_or_else(|| reader.error(name, "encoding/hex: invalid byte"))?;
    }
    Ok(out)
}

pub(super) fn key_values<'a>(reader: &mut Reader<'a>, depth: usize) -> Result<Vec<KeyValue<'a>>, WireError> {
    let mut out = Vec::new();
    list(reader, &mut out, |reader| {
        let mut pair = KeyValue::default();
        while let Some(name) = next_member(reader)? {
            match name.as_ref() {
                b"key" => pair.key = reader.string()?,
                b"value" => pair.value = any_value(reader, depth)?,
                _ => drop(reader.skip()?),
            }
        }
        Ok(pair)
    })?;
    Ok(out)
}

pub(super) fn any_value<'a>(reader: &mut Reader<'a>, depth: usize) -> Result<AnyValue<'a>, WireError> {
    if depth > DEPTH_MAX {
        return Err(reader.error("ReadValue", "exceeded max depth"));
    }
    let mut out = AnyValue::Empty;
    while let Some(name) = next_member(reader)? {
        out = match name.as_ref() {
            b"stringValue" | b"string_value" => AnyValue::String(reader.string()?),
            b"boolValue" | b"bool_value" => AnyValue::Bool(reader.bool()?),
            b"intValue" | b"int_value" => AnyValue::Int(number(reader, "ReadInt64")?),
            b"doubleValue" | b"double_value" => AnyValue::Double(number(reader, "ReadFloat64")?),
            b"bytesValue" | b"bytes_value" => {
                let text = reader.string()?;
                let bytes = from_base64(&text);
                AnyValue::Bytes(
                    bytes.ok_or_else(|| reader.error("bytesValue", "illegal base64 data"))?.into(),
                )
            }
            b"arrayValue" | b"array_value" => {
                let mut values = Vec::new();
                while let Some(name) = next_member(reader)? {
                    match name.as_ref() {
                        b"values" => list(reader, &mut values, |reader| any_value(reader, depth + 1))?,
                        _ => drop(reader.skip()?),
                    }
                }
                AnyValue::Array(values)
            }
            b"kvlistValue" | b"kvlist_value" => {
                let mut pairs = Vec::new();
                while let Some(name) = next_member(reader)? {
                    match name.as_ref() {
                        b"values" => pairs = key_values(reader, depth + 1)?,
                        _ => drop(reader.skip()?),
                    }
                }
                AnyValue::Map(pairs)
            }
            _ => {
                reader.skip()?;
                out
            }
        };
    }
    Ok(out)
}
