//! Decoder for `ExportLogsServiceRequest` in protobuf. Texts are borrowed from the body.

use crate::decode_budget::DecodeBudget;
use crate::error::{InvalidItems, WireError};
use crate::otlp::value::{AnyValue, DEPTH_MAX, KeyValue};
use crate::otlp::{LogRecord, LogsData, ResourceLogs, Scope, ScopeLogs};
use crate::protobuf::{FieldReader, FieldValue};

/// Decodes a request.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Go's protobuf decoder, [`base::ErrorKind::Limit`] when the request would take
/// too much memory.
pub fn logs(body: &[u8]) -> Result<LogsData<'_>, WireError> {
    let mut logs = LogsData::default();
    let budget = &DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "ExportLogsServiceRequest");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            let resource = resource_logs(value.bytes("ResourceLogs")?, budget, &mut logs.invalid)?;
            budget.push(&mut logs.resources, resource)?;
        }
    }
    logs.invalid.finish(logs.record_count() > 0)?;
    Ok(logs)
}

fn resource_logs<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
    invalid: &mut InvalidItems,
) -> Result<ResourceLogs<'a>, WireError> {
    let mut out = ResourceLogs::default();
    let mut fields = FieldReader::new(bytes, "ResourceLogs");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => resource(value.bytes("Resource")?, budget, &mut out.attributes)?,
            2 => budget.push(&mut out.scopes, scope_logs(value.bytes("ScopeLogs")?, budget, invalid)?)?,
            3 => out.schema_url = value.bytes("SchemaUrl")?.into(),
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes a resource and adds its attributes to `out`.
pub(super) fn resource<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
    out: &mut Vec<KeyValue<'a>>,
) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, "Resource");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            budget.push(out, key_value(value.bytes("Attributes")?, 0, budget)?)?;
        }
    }
    Ok(())
}

fn scope_logs<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
    invalid: &mut InvalidItems,
) -> Result<ScopeLogs<'a>, WireError> {
    let mut out = ScopeLogs::default();
    let mut fields = FieldReader::new(bytes, "ScopeLogs");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => scope(value.bytes("Scope")?, budget, &mut out.scope)?,
            2 => {
                if let Some(record) = invalid.check(log_record(value.bytes("LogRecords")?, budget))? {
                    budget.push(&mut out.records, record)?;
                }
            }
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes a scope into `out`. If a message has several, their fields are merged.
pub(super) fn scope<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
    out: &mut Scope<'a>,
) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, "InstrumentationScope");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.name = value.bytes("Name")?.into(),
            2 => out.version = value.bytes("Version")?.into(),
            3 => budget.push(&mut out.attributes, key_value(value.bytes("Attributes")?, 0, budget)?)?,
            4 => out.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            _ => {}
        }
    }
    Ok(())
}

fn log_record<'a>(bytes: &'a [u8], budget: &DecodeBudget) -> Result<LogRecord<'a>, WireError> {
    let mut out = LogRecord::default();
    let mut fields = FieldReader::new(bytes, "LogRecord");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.time_ns = value.fixed64("TimeUnixNano")?,
            2 => out.severity_number = value.varint("SeverityNumber")? as i32,
            3 => out.severity_text = value.bytes("SeverityText")?.into(),
            5 => out.body = any_value(value.bytes("Body")?, 0, budget)?,
            6 => budget.push(&mut out.attributes, key_value(value.bytes("Attributes")?, 0, budget)?)?,
            7 => out.dropped_attributes = value.varint("DroppedAttributesCount")? as u32,
            8 => out.flags = value.fixed32("Flags")?,
            9 => out.trace_id = record_id(value.bytes("TraceID")?, "trace_id", &mut out, budget)?,
            10 => out.span_id = record_id(value.bytes("SpanID")?, "span_id", &mut out, budget)?,
            11 => out.observed_ns = value.fixed64("ObservedTimeUnixNano")?,
            12 => out.event_name = value.bytes("EventName")?.into(),
            _ => {}
        }
    }
    Ok(out)
}

/// The id `name` of `record`; all zero if it is empty or has another length than `LEN`.
fn record_id<const LEN: usize>(
    bytes: &[u8],
    name: &'static str,
    record: &mut LogRecord<'_>,
    budget: &DecodeBudget,
) -> Result<[u8; LEN], WireError> {
    if !bytes.is_empty() && bytes.len() != LEN {
        budget.take(size_of::<KeyValue<'_>>() + 2 * bytes.len())?;
        record.keep_invalid_id(name, base::hex::encode(bytes).into_bytes().into());
    }
    Ok(bytes.try_into().unwrap_or([0; LEN]))
}

/// Decodes an id of `LEN` bytes. An empty field is the id with all bytes zero.
pub(super) fn id<const LEN: usize>(value: FieldValue<'_>, name: &str) -> Result<[u8; LEN], WireError> {
    match value.bytes(name)? {
        [] => Ok([0; LEN]),
        bytes => {
            <[u8; LEN]>::try_from(bytes).map_err(|_| WireError::invalid(format!("invalid length for {name}")))
        }
    }
}

/// Decodes a `KeyValue`. `depth` is its nesting depth within attribute values.
///
/// # Errors
/// The errors of [`logs`].
pub fn key_value<'a>(
    bytes: &'a [u8],
    depth: usize,
    budget: &DecodeBudget,
) -> Result<KeyValue<'a>, WireError> {
    let mut out = KeyValue::default();
    let mut fields = FieldReader::new(bytes, "KeyValue");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.key = value.bytes("Key")?.into(),
            2 => out.value = any_value(value.bytes("Value")?, depth, budget)?,
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes an `AnyValue`. `depth` is its nesting depth within attribute values.
///
/// # Errors
/// The errors of [`logs`].
pub fn any_value<'a>(
    bytes: &'a [u8],
    depth: usize,
    budget: &DecodeBudget,
) -> Result<AnyValue<'a>, WireError> {
    if depth > DEPTH_MAX {
        return Err(WireError::invalid(format!("value nested deeper than {DEPTH_MAX}")));
    }
    let mut out = AnyValue::Empty;
    let mut fields = FieldReader::new(bytes, "AnyValue");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out = AnyValue::String(value.bytes("StringValue")?.into()),
            2 => out = AnyValue::Bool(value.varint("BoolValue")? != 0),
            3 => out = AnyValue::Int(value.varint("IntValue")? as i64),
            4 => out = AnyValue::Double(f64::from_bits(value.fixed64("DoubleValue")?)),
            5 => out = AnyValue::Array(array(value.bytes("ArrayValue")?, depth + 1, budget)?),
            6 => out = AnyValue::Map(map(value.bytes("KvlistValue")?, depth + 1, budget)?),
            7 => out = AnyValue::Bytes(value.bytes("BytesValue")?.into()),
            _ => {}
        }
    }
    Ok(out)
}

fn array<'a>(bytes: &'a [u8], depth: usize, budget: &DecodeBudget) -> Result<Vec<AnyValue<'a>>, WireError> {
    let mut out = Vec::new();
    let mut fields = FieldReader::new(bytes, "ArrayValue");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            budget.push(&mut out, any_value(value.bytes("Values")?, depth, budget)?)?;
        }
    }
    Ok(out)
}

fn map<'a>(bytes: &'a [u8], depth: usize, budget: &DecodeBudget) -> Result<Vec<KeyValue<'a>>, WireError> {
    let mut out = Vec::new();
    let mut fields = FieldReader::new(bytes, "KeyValueList");
    while let Some((number, value)) = fields.next_field()? {
        if number == 1 {
            budget.push(&mut out, key_value(value.bytes("Values")?, depth, budget)?)?;
        }
    }
    Ok(out)
}
