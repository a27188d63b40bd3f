//! Rewrites export requests from protobuf to JSON, for agents that write them to Kafka.

use super::json_to_proto::Kind::{self, *};
use super::json_to_proto::{ANY_VALUE, Field, KEY_VALUE, LOGS_REQUEST, REQUEST, RESOURCE, SCOPE};
use crate::error::WireError;
use crate::json_text::{put_integer, put_key, put_number, put_plain_string};
use crate::otlp::value::{DEPTH_MAX, put_base64};
use crate::protobuf::{FieldReader, FieldValue};
use model::{Signal, varint};

static TRACES_REQUEST: [Field; 1] = [Field("resourceSpans", 1, Message(&RESOURCE_SPANS))];
static RESOURCE_SPANS: [Field; 3] = [
    Field("resource", 1, Message(&RESOURCE)),
    Field("scopeSpans", 2, Message(&SCOPE_SPANS)),
    Field("schemaUrl", 3, Text),
];
static SCOPE_SPANS: [Field; 3] =
    [Field("scope", 1, Message(&SCOPE)), Field("spans", 2, Message(&SPAN)), Field("schemaUrl", 3, Text)];
static SPAN: [Field; 16] = [
    Field("traceId", 1, TraceId),
    Field("spanId", 2, SpanId),
    Field("traceState", 3, Text),
    Field("parentSpanId", 4, SpanId),
    Field("name", 5, Text),
    Field("kind", 6, Unsigned),
    Field("startTimeUnixNano", 7, Fixed64),
    Field("endTimeUnixNano", 8, Fixed64),
    Field("attributes", 9, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 10, Unsigned),
    Field("events", 11, Message(&EVENT)),
    Field("droppedEventsCount", 12, Unsigned),
    Field("links", 13, Message(&LINK)),
    Field("droppedLinksCount", 14, Unsigned),
    Field("status", 15, Message(&[Field("message", 2, Text), Field("code", 3, Unsigned)])),
    Field("flags", 16, Fixed32),
];
static EVENT: [Field; 4] = [
    Field("timeUnixNano", 1, Fixed64),
    Field("name", 2, Text),
    Field("attributes", 3, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 4, Unsigned),
];
static LINK: [Field; 6] = [
    Field("traceId", 1, TraceId),
    Field("spanId", 2, SpanId),
    Field("traceState", 3, Text),
    Field("attributes", 4, Message(&KEY_VALUE)),
    Field("droppedAttributesCount", 5, Unsigned),
    Field("flags", 6, Fixed32),
];

/// Rewrites a request with rows of `signal`.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] for a damaged request.
pub fn request(signal: Signal, body: &[u8]) -> Result<Vec<u8>, WireError> {
    let fields = match signal {
        Signal::Line => &LOGS_REQUEST,
        Signal::Sample => &REQUEST,
        Signal::Span => &TRACES_REQUEST,
    };
    let mut out = Vec::with_capacity(body.len() * 2);
    put_object(&mut out, body, fields, 0)?;
    Ok(out)
}

/// Whether the field `name` is repeated. OTLP gives repeated fields plural names, with a few exceptions.
fn is_list(name: &str) -> bool {
    name == "metadata" || name.ends_with('s') && !matches!(name, "flags" | "status")
}

/// Writes `message` as a JSON object. It is scanned once for each of `fields`, because the values of a
/// repeated field need not be adjacent. For a field that is not repeated, the last value counts.
fn put_object(out: &mut Vec<u8>, message: &[u8], fields: &[Field], depth: usize) -> Result<(), WireError> {
    out.push(b'{');
    for Field(name, number, kind) in fields {
        let mut values = Vec::new();
        let mut reader = FieldReader::new(message, "request");
        while let Some((found, value)) = reader.next_field()? {
            if found == *number {
                unpack(value, kind, &mut values);
            }
        }
        let Some(last) = values.last() else { continue };
        put_key(out, name);
        if !is_list(name) {
            put_value(out, *last, kind, depth)?;
            continue;
        }
        for (at, value) in values.into_iter().enumerate() {
            out.push(if at == 0 { b'[' } else { b',' });
            put_value(out, value, kind, depth)?;
        }
        out.push(b']');
    }
    out.push(b'}');
    Ok(())
}

/// Adds `value` to `values`, or the numbers that are packed in it.
fn unpack<'a>(value: FieldValue<'a>, kind: &Kind, values: &mut Vec<FieldValue<'a>>) {
    match (value, kind) {
        (FieldValue::Bytes(packed), Fixed64 | Double) => {
            values.extend(
                packed.as_chunks().0.iter().map(|bytes| FieldValue::Fixed64(u64::from_le_bytes(*bytes))),
            );
        }
        (FieldValue::Bytes(mut packed), Unsigned) => {
            values.extend(std::iter::from_fn(|| varint::take(&mut packed)).map(FieldValue::Varint));
        }
        _ => values.push(value),
    }
}

fn put_value(out: &mut Vec<u8>, value: FieldValue<'_>, kind: &Kind, depth: usize) -> Result<(), WireError> {
    let mut quoted = |put: &dyn Fn(&mut Vec<u8>)| {
        out.push(b'"');
        put(out);
        out.push(b'"');
    };
    match (kind, value) {
        (Base64, FieldValue::Bytes(bytes)) => quoted(&|out| put_base64(out, bytes)),
        (TraceId | SpanId, FieldValue::Bytes(id)) => {
            let digits = || id.iter().flat_map(|byte| [byte >> 4, byte & 15]);
            quoted(&|out| out.extend(digits().map(|digit| b"0123456789abcdef"[usize::from(digit)])));
        }
        (Fixed64, FieldValue::Fixed64(number)) => quoted(&|out| put_integer(out, number)),
        (Signed, FieldValue::Varint(number)) | (SignedFixed64, FieldValue::Fixed64(number)) => {
            quoted(&|out| put_integer(out, number as i64));
        }
        (Double, FieldValue::Fixed64(bits)) => match f64::from_bits(bits) {
            number if number.is_nan() => out.extend(br#""NaN""#),
            f64::INFINITY => out.extend(br#""Infinity""#),
            f64::NEG_INFINITY => out.extend(br#""-Infinity""#),
            number => put_number(out, number),
        },
        (Text, FieldValue::Bytes(text)) => put_plain_string(out, text),
        (Bool, FieldValue::Varint(number)) => out.extend(if number == 0 { "false" } else { "true" }.bytes()),
        (Unsigned | Temporality | Severity, FieldValue::Varint(number)) => put_integer(out, number),
        (ZigZag, FieldValue::Varint(number)) => put_integer(out, varint::unzigzag(number)),
        (Fixed32, FieldValue::Fixed32(number)) => put_integer(out, number),
        (Message(fields), FieldValue::Bytes(message)) => put_object(out, message, fields, depth)?,
        (Value, FieldValue::Bytes(message)) if depth <= DEPTH_MAX => {
            put_object(out, message, &ANY_VALUE, depth + 1)?;
        }
        _ => {
            return Err(WireError::invalid(
                "a field of the request has the wrong type, or is nested too deeply",
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::otlp::metrics::json_to_proto::{metrics, tests::REQUEST};
    use crate::otlp::metrics::{json, proto};
    use crate::otlp::traces;

    #[test]
    fn requests_mean_the_same_in_both_encodings() {
        let of_metrics = metrics(REQUEST.as_bytes()).unwrap();
        let text = request(Signal::Sample, &of_metrics).unwrap();
        assert_eq!(
            format!("{:?}", json::metrics(&text).unwrap()),
            format!("{:?}", proto::metrics(&of_metrics).unwrap())
        );
        let spans = br#"{"resourceSpans":[{"scopeSpans":[{"spans":[{"traceId":"0102030405060708090a0b0c0d0e0f10",
            "spanId":"01020304050607ff","name":"a\"b","kind":2,"startTimeUnixNano":"5","endTimeUnixNano":"9","status":{"code":2},
            "events":[{"timeUnixNano":"6","name":"e"}],"attributes":[{"key":"k","value":{"doubleValue":0.5}}]}]}]}]}"#;
        let scopes = traces::json::traces(spans).unwrap().scopes;
        let text = request(Signal::Span, &traces::encode_proto::traces(&scopes)).unwrap();
        assert_eq!(scopes[0].spans.len(), 1);
        assert_eq!(traces::json::traces(&text).unwrap().scopes, scopes);
    }
}
