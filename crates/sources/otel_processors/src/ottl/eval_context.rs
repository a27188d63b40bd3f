//! The record that a statement runs on, together with its enclosing records.

use super::call::Expression;
use super::path::{
    Access, DOUBLE_FIELD, INT_FIELD, IntegerEncoding, KIND_FIELD, Path, RecordLevel, VALUE_DOUBLE, VALUE_INT,
};
use super::value::{NIL, Value};
use crate::data::{Attributes, FieldContent, Record, attribute, checked, put_value, set_attribute};
use base::{Error, Result};
use model::varint::{unzigzag, zigzag};
use std::borrow::Cow;
use wire::otlp::proto::any_value;
use wire::otlp::value::AnyValue;
use wire::protobuf::{FieldReader, FieldValue, put_bytes, put_varint};

/// Protobuf field numbers in an OTLP log record (`BODY`), a span (`STATUS`, `TRACE_STATE`) and a span's
/// status.
const BODY: u32 = 5;
const STATUS: u32 = 15;
const TRACE_STATE: u32 = 3;
const STATUS_MESSAGE: u32 = 2;
const STATUS_CODE: u32 = 3;
/// The field numbers in a `Metric` of a gauge, sum, histogram, exponential histogram and summary. The
/// position plus one is the value of the metric's type in OTTL.
const METRIC_TYPES: [u32; 5] = [5, 7, 9, 10, 11];

/// The record that a statement runs on, together with its enclosing records.
#[derive(Debug)]
pub struct EvalContext<'c, 'a> {
    /// The resource.
    pub resource: &'c mut Record<'a>,
    /// The scope, unless the statement runs on the resource.
    pub scope: Option<&'c mut Record<'a>>,
    /// The log record, span or metric.
    pub item: Option<&'c mut Record<'a>>,
    /// The event of a span, or the point of a metric.
    pub inner: Option<&'c mut Record<'a>>,
    /// Metrics that functions have created in addition to the current one.
    pub added: Vec<Record<'a>>,
    /// OTTL's `cache`, in which statements pass values on to later ones.
    pub cache: Attributes<'a>,
    /// Parameters of the lambdas that are being evaluated.
    pub variables: Vec<Value<'a>>,
    /// Present time, Unix nanoseconds.
    pub now_ns: i64,
}

impl<'c, 'a> EvalContext<'c, 'a> {
    /// A context with the resource alone.
    pub fn new(resource: &'c mut Record<'a>, now_ns: i64) -> Self {
        let added = Vec::new();
        let cache = Vec::new();
        let variables = Vec::new();
        Self { resource, scope: None, item: None, inner: None, added, cache, variables, now_ns }
    }

    pub(super) fn record(&mut self, place: RecordLevel) -> Result<&mut Record<'a>> {
        let record = match place {
            RecordLevel::Resource => Some(&mut *self.resource),
            RecordLevel::Scope => self.scope.as_deref_mut(),
            RecordLevel::Item => self.item.as_deref_mut(),
            RecordLevel::Inner => self.inner.as_deref_mut(),
        };
        record.ok_or_else(|| Error::invalid("there is no such record here"))
    }

    /// The value at a path.
    pub(super) fn get(&mut self, path: &'a Path) -> Result<Value<'a>> {
        if let Some(key) = attribute_key(path) {
            let value = attribute(self.record(path.place)?.attributes(), key);
            return Ok(Value::Any(value.cloned().unwrap_or_default()));
        }
        let keys = self.keys(path)?;
        if path.access == Access::Cache {
            return Ok(Value::Any(in_map(&self.cache, &keys)?));
        }
        let record = self.record(path.place)?;
        let value = match path.access {
            Access::Attributes => return Ok(Value::Any(in_map(record.attributes(), &keys)?)),
            access => field(record, access),
        };
        match (keys.as_slice(), path.access) {
            ([], _) => Ok(value),
            ([Value::Any(AnyValue::String(key))], Access::TraceState) => {
                let state = record.text(TRACE_STATE);
                let pairs = state.split(|byte| *byte == b',').filter_map(split_pair);
                let found = pairs.into_iter().find(|(name, _)| *name == &**key);
                Ok(found.map_or(NIL, |(_, value)| Value::Any(AnyValue::String(value.to_vec().into()))))
            }
            _ => Ok(Value::Any(in_value(&value.into_any(), &keys)?)),
        }
    }

    fn keys(&mut self, path: &'a Path) -> Result<Vec<Value<'a>>> {
        path.keys.iter().map(|key| key.run(self)).collect()
    }

    /// Sets the value at a path.
    pub(super) fn set(&mut self, path: &'a Path, value: Value<'a>) -> Result<()> {
        if let Some(key) = attribute_key(path) {
            set_attribute(self.record(path.place)?.attributes_mut(), key.into(), value.into_any());
            return Ok(());
        }
        let keys = self.keys(path)?;
        if path.access == Access::Cache {
            return set_in_map(&mut self.cache, &keys, value.into_any());
        }
        let record = self.record(path.place)?;
        match (path.access, keys.as_slice()) {
            (Access::Attributes, _) => set_in_map(record.attributes_mut(), &keys, value.into_any()),
            (_, []) => set_field(record, path.access, value),
            (Access::TraceState, [Value::Any(AnyValue::String(key))]) => {
                let state = record.text(TRACE_STATE);
                let others = state.split(|byte| *byte == b',').filter(|part| !part.is_empty());
                let others = others.filter(|part| split_pair(part).is_none_or(|(name, _)| name != &**key));
                let own = [&**key, b"=", &value.into_any().text()].concat();
                let parts: Vec<&[u8]> = std::iter::once(own.as_slice()).chain(others).collect();
                let state = parts.join(&b',');
                record.set_field(TRACE_STATE, Some(FieldContent::Bytes(state.into())));
                Ok(())
            }
            (Access::Body, keys) => {
                let mut body = field(record, Access::Body).into_any();
                set_in_value(&mut body, keys, value.into_any())?;
                set_field(record, Access::Body, Value::Any(body))
            }
            _ => Err(Error::invalid("this field has no keys")),
        }
    }
}

/// The key of a path such as `attributes["key"]`, which most paths are.
fn attribute_key(path: &Path) -> Option<&[u8]> {
    match (path.access, path.keys.as_slice()) {
        (Access::Attributes, [Expression::Literal(AnyValue::String(key))]) => Some(key),
        _ => None,
    }
}

fn split_pair(part: &[u8]) -> Option<(&[u8], &[u8])> {
    let at = part.iter().position(|byte| *byte == b'=')?;
    Some((part[..at].trim_ascii(), part[at + 1..].trim_ascii()))
}

/// Reads a field of `record`. The kinds of data points number their fields differently, so some variants of
/// `Access` list a field number for each `Kind::form`. The number 0 means that this kind lacks the field.
fn field<'a>(record: &mut Record<'a>, access: Access) -> Value<'a> {
    let form = record.kind().form;
    match access {
        Access::Text(number) => Value::Any(AnyValue::String(record.text(number))),
        Access::TraceState => Value::Any(AnyValue::String(record.text(TRACE_STATE))),
        Access::Int(numbers, wire) => match (numbers[form], wire) {
            (0, _) => NIL,
            (number, IntegerEncoding::ZigZag) => Value::int(unzigzag(record.number(number))),
            _ if access == VALUE_INT && record.field(INT_FIELD).is_none() => NIL,
            (number, _) => Value::int(record.number(number) as i64),
        },
        Access::Float(numbers) => match record.field(numbers[form]) {
            Some(FieldContent::Fixed64(bits)) => Value::float(f64::from_bits(*bits)),
            _ => NIL,
        },
        Access::Time(numbers) => Value::Time(record.number(numbers[form]) as i64),
        Access::Id(number, length) | Access::IdText(number, length) => {
            let id = record.text(number);
            let id = if id.is_empty() { Cow::Owned(vec![0; length]) } else { id };
            match access {
                Access::Id(..) => Value::Any(AnyValue::Bytes(id)),
                _ => Value::text(base::hex::encode(&id)),
            }
        }
        Access::Body | Access::BodyText => {
            let body = body(record);
            if access == Access::Body {
                Value::Any(body)
            } else {
                Value::Any(AnyValue::String(body.into_text()))
            }
        }
        Access::KindName(names) => {
            let name = names.get(record.number(KIND_FIELD) as usize).unwrap_or(&"");
            Value::Any(AnyValue::String(name.as_bytes().into()))
        }
        Access::StatusCode => Value::int(status(record).0 as i64),
        Access::StatusMessage => Value::Any(AnyValue::String(status(record).1)),
        Access::MetricType => {
            let number = record.inner_number();
            let place = METRIC_TYPES.iter().position(|other| *other == number);
            Value::int(place.map_or(0, |place| place as i64 + 1))
        }
        Access::OfPoints(number) => Value::int(record.inner_field(number) as i64),
        Access::IsMonotonic => Value::bool(record.inner_field(3) != 0),
        Access::Attributes | Access::Cache => NIL,
    }
}

/// The body of a log record, which was checked with the record.
pub fn body<'a>(record: &mut Record<'a>) -> AnyValue<'a> {
    match record.field(BODY) {
        Some(FieldContent::Bytes(Cow::Borrowed(bytes))) => {
            any_value(bytes, 0, &checked()).unwrap_or_default()
        }
        // It was set by a statement before.
        Some(FieldContent::Bytes(Cow::Owned(bytes))) => {
            owned(any_value(bytes, 0, &checked()).unwrap_or_default())
        }
        _ => AnyValue::Empty,
    }
}

/// A copy of `value` that borrows nothing.
fn owned(value: AnyValue<'_>) -> AnyValue<'static> {
    let text = |text: Cow<'_, [u8]>| Cow::Owned(text.into_owned());
    match value {
        AnyValue::Empty => AnyValue::Empty,
        AnyValue::String(value) => AnyValue::String(text(value)),
        AnyValue::Bytes(value) => AnyValue::Bytes(text(value)),
        AnyValue::Bool(value) => AnyValue::Bool(value),
        AnyValue::Int(value) => AnyValue::Int(value),
        AnyValue::Double(value) => AnyValue::Double(value),
        AnyValue::Array(values) => AnyValue::Array(values.into_iter().map(owned).collect()),
        AnyValue::Map(pairs) => {
            let pair = |pair: wire::otlp::value::KeyValue<'_>| wire::otlp::value::KeyValue {
                key: text(pair.key),
                value: owned(pair.value),
            };
            AnyValue::Map(pairs.into_iter().map(pair).collect())
        }
    }
}

/// Code and message of a span's status.
fn status<'a>(record: &mut Record<'a>) -> (u64, Cow<'a, [u8]>) {
    let status = record.text(STATUS);
    let mut code = 0;
    let mut message = Vec::new();
    let mut fields = FieldReader::new(&status, "Status");
    while let Ok(Some(field)) = fields.next_field() {
        match field {
            (STATUS_MESSAGE, FieldValue::Bytes(text)) => message = text.to_vec(),
            (STATUS_CODE, FieldValue::Varint(number)) => code = number,
            _ => {}
        }
    }
    (code, message.into())
}

/// Encodes the status of a span.
fn with_status(code: u64, message: &[u8]) -> FieldContent<'static> {
    let mut out = Vec::new();
    put_bytes(&mut out, STATUS_MESSAGE, message);
    put_varint(&mut out, STATUS_CODE, code);
    FieldContent::Bytes(out.into())
}

fn integer<'a>(wire: IntegerEncoding, value: i64) -> FieldContent<'a> {
    match wire {
        IntegerEncoding::Varint => FieldContent::Varint(value as u64),
        IntegerEncoding::ZigZag => FieldContent::Varint(zigzag(value)),
        IntegerEncoding::Fixed64 => FieldContent::Fixed64(value as u64),
        IntegerEncoding::Fixed32 => FieldContent::Fixed32(value as u32),
    }
}

fn set_field<'a>(record: &mut Record<'a>, access: Access, value: Value<'a>) -> Result<()> {
    let wrong = |value: &Value<'_>| Error::invalid(format!("the field cannot hold {}", value.type_name()));
    let form = record.kind().form;
    let int = |value: &Value<'a>| match value {
        Value::Any(AnyValue::Int(number)) | Value::Time(number) => Ok(*number),
        other => Err(wrong(other)),
    };
    let (number, content) = match access {
        Access::Text(_) | Access::TraceState => {
            let Value::Any(AnyValue::String(text)) = value else { return Err(wrong(&value)) };
            (if let Access::Text(number) = access { number } else { TRACE_STATE }, FieldContent::Bytes(text))
        }
        Access::Int(numbers, wire) => (numbers[form], integer(wire, int(&value)?)),
        Access::Float(numbers) => {
            let Value::Any(AnyValue::Double(value)) = value else { return Err(wrong(&value)) };
            (numbers[form], FieldContent::Fixed64(value.to_bits()))
        }
        Access::Time(numbers) => (numbers[form], FieldContent::Fixed64(int(&value)? as u64)),
        Access::Id(number, length) => match value {
            Value::Any(AnyValue::Bytes(id)) if id.len() == length => (number, FieldContent::Bytes(id)),
            other => return Err(wrong(&other)),
        },
        Access::IdText(number, length) => {
            let Value::Any(AnyValue::String(text)) = &value else { return Err(wrong(&value)) };
            let id = base::hex::decode(text).filter(|id| id.len() == length).ok_or_else(|| wrong(&value))?;
            (number, FieldContent::Bytes(id.into()))
        }
        Access::Body | Access::BodyText => {
            let mut out = Vec::new();
            put_value(&mut out, &value.into_any());
            (BODY, FieldContent::Bytes(out.into()))
        }
        Access::KindName(names) => {
            let Value::Any(AnyValue::String(text)) = &value else { return Err(wrong(&value)) };
            // As in the Collector, any other name sets the kind to "unspecified".
            let kind = names.iter().position(|name| name.as_bytes() == &**text).unwrap_or(0);
            (KIND_FIELD, FieldContent::Varint(kind as u64))
        }
        Access::StatusCode => (STATUS, with_status(int(&value)? as u64, &status(record).1)),
        Access::StatusMessage => match value {
            Value::Any(AnyValue::String(text)) => (STATUS, with_status(status(record).0, &text)),
            other => return Err(wrong(&other)),
        },
        Access::OfPoints(number) => {
            record.set_inner_field(number, int(&value)? as u64);
            return Ok(());
        }
        Access::IsMonotonic => {
            let Value::Any(AnyValue::Bool(value)) = value else { return Err(wrong(&value)) };
            record.set_inner_field(3, u64::from(value));
            return Ok(());
        }
        Access::MetricType | Access::Attributes | Access::Cache => {
            return Err(Error::invalid("the field cannot be set"));
        }
    };
    if number == 0 {
        return Err(Error::invalid("points of this type do not have the field"));
    }
    match access {
        VALUE_INT => record.set_field(DOUBLE_FIELD, None),
        VALUE_DOUBLE => record.set_field(INT_FIELD, None),
        _ => {}
    }
    record.set_field(number, Some(content));
    Ok(())
}

/// Looks up the path `keys` in a map. With no keys, returns the map itself.
fn in_map<'a>(map: &Attributes<'a>, keys: &[Value<'_>]) -> Result<AnyValue<'a>> {
    match keys.split_first() {
        None => Ok(AnyValue::Map(map.clone())),
        Some((Value::Any(AnyValue::String(key)), rest)) => match attribute(map, key) {
            Some(value) => in_value(value, rest),
            None => Ok(AnyValue::Empty),
        },
        Some((other, _)) => Err(Error::invalid(format!("a map has no key that is {}", other.type_name()))),
    }
}

/// Looks up the path `keys` in the nested maps and lists of `value`.
pub(super) fn in_value<'a>(value: &AnyValue<'a>, keys: &[Value<'_>]) -> Result<AnyValue<'a>> {
    let Some((first, rest)) = keys.split_first() else { return Ok(value.clone()) };
    match (value, first) {
        (AnyValue::Map(map), _) => in_map(map, keys),
        (AnyValue::Array(items), Value::Any(AnyValue::Int(at))) => {
            let item = usize::try_from(*at).ok().and_then(|at| items.get(at));
            in_value(item.ok_or_else(|| Error::invalid(format!("the list has no item {at}")))?, rest)
        }
        (AnyValue::Empty, _) => Ok(AnyValue::Empty),
        (other, _) => Err(Error::invalid(format!("{} has no keys", Value::Any(other.clone()).type_name()))),
    }
}

fn set_in_map<'a>(map: &mut Attributes<'a>, keys: &[Value<'a>], value: AnyValue<'a>) -> Result<()> {
    match (keys.split_first(), value) {
        (None, AnyValue::Map(pairs)) => {
            *map = pairs;
            Ok(())
        }
        (None, other) => Err(Error::invalid(format!("a map cannot be {}", Value::Any(other).type_name()))),
        (Some((Value::Any(AnyValue::String(key)), [])), value) => {
            set_attribute(map, key.clone(), value);
            Ok(())
        }
        (Some((Value::Any(AnyValue::String(key)), rest)), value) => {
            if attribute(map, key).is_none() {
                set_attribute(map, key.clone(), AnyValue::Empty);
            }
            let inner = map.iter_mut().find(|pair| pair.key == *key);
            inner.map_or(Ok(()), |pair| set_in_value(&mut pair.value, rest, value))
        }
        (Some((other, _)), _) => {
            Err(Error::invalid(format!("a map has no key that is {}", other.type_name())))
        }
    }
}

fn set_in_value<'a>(target: &mut AnyValue<'a>, keys: &[Value<'a>], value: AnyValue<'a>) -> Result<()> {
    let Some((first, rest)) = keys.split_first() else {
        *target = value;
        return Ok(());
    };
    if *target == AnyValue::Empty {
        *target = AnyValue::Map(Vec::new());
    }
    match (target, first) {
        (AnyValue::Map(map), _) => set_in_map(map, keys, value),
        (AnyValue::Array(items), Value::Any(AnyValue::Int(at))) => {
            let item = usize::try_from(*at).ok().and_then(|at| items.get_mut(at));
            set_in_value(
                item.ok_or_else(|| Error::invalid(format!("the list has no item {at}")))?,
                rest,
                value,
            )
        }
        (other, _) => Err(Error::invalid(format!("{} has no keys", Value::Any(other.clone()).type_name()))),
    }
}
