//! Decodes Tempo's messages into JSON values, so that one comparison serves all encodings. A message that is present stays present,
//! even if it is empty, because Grafana dereferences some without a check.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Map, Value, json};
use testkit::schemas::{Fields, Kind};

/// The fields of a message. Those that `schema` lacks are skipped, as Grafana's decoder skips them.
pub fn decode(mut bytes: &[u8], schema: &Fields) -> Value {
    let mut message = Map::new();
    while !bytes.is_empty() {
        let tag = varint(&mut bytes);
        let raw = match tag & 7 {
            0 => Raw::Number(varint(&mut bytes)),
            1 => Raw::Number(u64::from_le_bytes(take(&mut bytes, 8).try_into().unwrap())),
            5 => Raw::Number(u32::from_le_bytes(take(&mut bytes, 4).try_into().unwrap()).into()),
            _ => {
                let len = varint(&mut bytes) as usize;
                Raw::Bytes(take(&mut bytes, len))
            }
        };
        let Some((_, name, kind)) = schema.iter().find(|(number, ..)| u64::from(*number) == tag >> 3) else {
            continue;
        };
        let field = message.entry(*name).or_insert(Value::Null);
        match (kind, raw) {
            (Kind::List(kind), raw) => match field {
                Value::Array(items) => items.push(value(raw, kind)),
                _ => *field = json!([value(raw, kind)]),
            },
            (Kind::Map(Kind::Message(schema)), Raw::Bytes(entry)) => {
                let entry = decode(entry, &[(1, "key", Kind::Text), (2, "value", Kind::Message(*schema))]);
                field[entry["key"].as_str().unwrap_or("")] = entry["value"].clone();
            }
            (kind, raw) => *field = value(raw, kind),
        }
    }
    Value::Object(message)
}

/// The messages in the body of a gRPC call.
pub fn messages(mut body: &[u8]) -> Vec<&[u8]> {
    let mut messages = Vec::new();
    while !body.is_empty() {
        let len = u32::from_be_bytes(take(&mut body, 5)[1..].try_into().unwrap());
        messages.push(take(&mut body, len as usize));
    }
    messages
}

#[derive(Clone, Copy, Debug)]
enum Raw<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

fn value(raw: Raw<'_>, kind: &Kind) -> Value {
    match (raw, kind) {
        (Raw::Bytes(bytes), Kind::Message(schema)) => decode(bytes, schema()),
        (Raw::Bytes(bytes), Kind::Text) => std::str::from_utf8(bytes).unwrap().into(),
        (Raw::Bytes(bytes), Kind::Bytes) => BASE64_STANDARD.encode(bytes).into(),
        (Raw::Number(bits), Kind::Double) if f64::from_bits(bits).is_finite() => f64::from_bits(bits).into(),
        (Raw::Number(bits), Kind::Double) => f64::from_bits(bits).to_string().into(),
        (Raw::Number(number), Kind::Int32 | Kind::Int64) => (number as i64).into(),
        (
            Raw::Number(number),
            Kind::Bool | Kind::Enum(_) | Kind::Uint32 | Kind::Uint64 | Kind::Fixed32 | Kind::Fixed64,
        ) => number.into(),
        _ => panic!("{raw:?} has another type in the schema"),
    }
}

fn varint(bytes: &mut &[u8]) -> u64 {
    let len = bytes.iter().position(|byte| byte & 0x80 == 0).unwrap() + 1;
    take(bytes, len).iter().rev().fold(0, |number, byte| number << 7 | u64::from(byte & 0x7f))
}

fn take<'a>(bytes: &mut &'a [u8], len: usize) -> &'a [u8] {
    bytes.split_off(..len).unwrap()
}
