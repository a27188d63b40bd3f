//! Reads answers as strictly as the clients with the strictest decoder: an unknown field, a value of another type or a number out of
//! its range rejects the whole answer. In Grafana's backend protobuf's JSON decoder does so.

use serde_json::Value;
use testkit::schemas::{Fields, Kind};

/// Spelling of integers of 64 bits in JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// Text or number: protobuf's JSON allows both.
    Protobuf,
    /// Number: Go's `encoding/json` accepts no text.
    Go,
}

/// Faults of `value`, each with its path.
pub fn faults_of_json(value: &Value, kind: &Kind, dialect: Dialect) -> Vec<String> {
    let mut faults = Vec::new();
    check_json("", value, kind, dialect, &mut faults);
    faults
}

fn check_json(path: &str, value: &Value, kind: &Kind, dialect: Dialect, faults: &mut Vec<String>) {
    let is_valid = match (kind, value) {
        // Protobuf and Go read null as a missing value.
        (_, Value::Null) => true,
        (Kind::Text, Value::String(_)) | (Kind::Bool, Value::Bool(_)) | (Kind::Double, Value::Number(_)) => {
            true
        }
        (Kind::Bytes, Value::String(text)) => {
            let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/=".contains(c);
            text.len() % 4 == 0 && text.chars().all(is_base64)
        }
        (Kind::Double, Value::String(text)) => {
            dialect == Dialect::Protobuf && ["NaN", "Infinity", "-Infinity"].contains(&text.as_str())
        }
        (Kind::NumberText, Value::String(text)) => {
            ["NaN", "+Inf", "-Inf"].contains(&text.as_str()) || text.parse::<f64>().is_ok_and(f64::is_finite)
        }
        (Kind::Enum(names), Value::String(name)) => names.contains(&name.as_str()),
        (Kind::Message(fields), Value::Object(keys)) => {
            for (name, value) in keys {
                let path = format!("{path}.{name}");
                match fields().iter().find(|(_, known, _)| known == name) {
                    Some((_, _, kind)) => check_json(&path, value, kind, dialect, faults),
                    None => faults.push(format!("{path}: unknown field")),
                }
            }
            true
        }
        (Kind::Map(kind), Value::Object(keys)) => {
            for (name, value) in keys {
                check_json(&format!("{path}.{name}"), value, kind, dialect, faults);
            }
            true
        }
        (Kind::List(kind), Value::Array(values)) => {
            for (at, value) in values.iter().enumerate() {
                check_json(&format!("{path}[{at}]"), value, kind, dialect, faults);
            }
            true
        }
        (Kind::Tuple(kinds), Value::Array(values)) => {
            for (at, (value, kind)) in values.iter().zip(*kinds).enumerate() {
                check_json(&format!("{path}[{at}]"), value, kind, dialect, faults);
            }
            values.len() == kinds.len()
        }
        _ => integer_range(kind)
            .is_some_and(|range| integer(value, kind, dialect).is_some_and(|n| range.contains(&n))),
    };
    if !is_valid {
        faults.push(format!("{path}: {value}"));
    }
}

fn integer_range(kind: &Kind) -> Option<std::ops::RangeInclusive<i128>> {
    let range = match kind {
        Kind::Int32 => (i32::MIN.into(), i32::MAX.into()),
        Kind::Uint32 | Kind::Fixed32 => (0, u32::MAX.into()),
        Kind::Int64 => (i64::MIN.into(), i64::MAX.into()),
        Kind::Uint64 | Kind::Fixed64 => (0, u64::MAX.into()),
        _ => return None,
    };
    Some(range.0..=range.1)
}

fn integer(value: &Value, kind: &Kind, dialect: Dialect) -> Option<i128> {
    match value {
        // Without a fraction or an exponent.
        Value::Number(number) => number.to_string().parse().ok(),
        Value::String(text) if dialect == Dialect::Protobuf => match kind {
            Kind::Int64 | Kind::Uint64 | Kind::Fixed64 => text.parse().ok(),
            _ => None,
        },
        _ => None,
    }
}

/// Checks `bytes`, a message in protobuf.
///
/// # Errors
/// The path of the first fault.
pub fn check_protobuf(path: &str, mut bytes: &[u8], message: &Fields) -> Result<(), String> {
    while !bytes.is_empty() {
        let tag = varint(&mut bytes).ok_or_else(|| format!("{path}: cut"))?;
        let number = tag >> 3;
        let wire_type = tag & 7;
        let field = message.iter().find(|(known, _, _)| u64::from(*known) == number);
        let (_, name, kind) = field.ok_or_else(|| format!("{path}: unknown field {number}"))?;
        let path = format!("{path}.{name}");
        // Repeated messages and texts are not packed, and Tempo has no lists of numbers.
        let kind = if let Kind::List(kind) = kind { kind } else { kind };
        check_protobuf_value(&path, &mut bytes, wire_type, kind)?;
    }
    Ok(())
}

fn check_protobuf_value(path: &str, bytes: &mut &[u8], wire_type: u64, kind: &Kind) -> Result<(), String> {
    let fault = |text: &str| Err(format!("{path}: {text}"));
    match (wire_type, kind) {
        (0, Kind::Bool | Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Enum(_)) => {
            let Some(value) = varint(bytes) else { return fault("cut") };
            let is_valid = match kind {
                Kind::Bool => value <= 1,
                Kind::Uint32 => value <= u32::MAX.into(),
                Kind::Enum(names) => value < names.len() as u64,
                _ => true,
            };
            if is_valid { Ok(()) } else { fault("out of range") }
        }
        (1, Kind::Fixed64 | Kind::Double) => split(bytes, 8).map_or_else(|| fault("cut"), |_| Ok(())),
        (5, Kind::Fixed32) => split(bytes, 4).map_or_else(|| fault("cut"), |_| Ok(())),
        (2, Kind::Text | Kind::Bytes | Kind::Message(_)) => {
            let value = varint(bytes).and_then(|len| split(bytes, len as usize));
            match (value, kind) {
                (None, _) => fault("cut"),
                (Some(value), Kind::Text) if std::str::from_utf8(value).is_err() => fault("no UTF-8"),
                (Some(value), Kind::Message(fields)) => check_protobuf(path, value, fields()),
                _ => Ok(()),
            }
        }
        _ => fault("another type"),
    }
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        value |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

fn split<'a>(bytes: &mut &'a [u8], len: usize) -> Option<&'a [u8]> {
    let (value, rest) = bytes.split_at_checked(len)?;
    *bytes = rest;
    Some(value)
}
