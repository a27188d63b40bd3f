//! Writes the columns of a resource, a scope or a span as protobuf.

use crate::tempo_files::column::Value;
use crate::tempo_files::layout::{Attributes, Field, Message};
use crate::tempo_files::rows::{ColumnId, Rows};
use base::{Error, Result};
use model::varint;
use wire::error::WireError;
use wire::otlp::traces::encode_proto::{self, put_fixed64};
use wire::otlp::traces::json::attribute_value;
use wire::protobuf::{FieldReader, put_bytes, put_message, put_varint};

/// Maximum size of the output buffer. With a dictionary, a few bytes of a file can repeat a long value millions of times.
const BUFFER_BYTES_MAX: usize = 64 << 20;

/// Appends the field `number` with the message that `put` writes.
#[inline]
pub fn put_nested(
    out: &mut Vec<u8>,
    number: u32,
    put: impl FnOnce(&mut Vec<u8>) -> Result<()>,
) -> Result<()> {
    let mut result = Ok(());
    put_message(out, number, |out| result = put(out));
    result?;
    check_size(out)
}

#[inline]
fn check_size(out: &[u8]) -> Result<()> {
    if out.len() > BUFFER_BYTES_MAX {
        return Err(Error::limit(format!(
            "a span, scope or resource is larger than {BUFFER_BYTES_MAX} bytes"
        )));
    }
    Ok(())
}

/// Consumes one element from the columns of `message`. `start_ns` is the start of its span.
pub fn put_fields(out: &mut Vec<u8>, rows: &mut Rows<'_>, message: &Message, start_ns: u64) -> Result<()> {
    for &(number, ref field) in message {
        match field {
            Field::Scalar(column) => match rows.take(*column) {
                Value::Bytes(bytes) => put_bytes(out, number, bytes),
                Value::Int(value) => put_varint(out, number, value as u64),
                _ => return Err(Error::corrupt("a required value is missing")),
            },
            Field::Time(column) => put_fixed64(out, number, rows.number(*column)),
            Field::Offset(column) => put_fixed64(out, number, start_ns.wrapping_add(rows.number(*column))),
            Field::Message(fields) => put_nested(out, number, |out| put_fields(out, rows, fields, start_ns))?,
            Field::Messages(list, fields) => {
                rows.each(list, |rows| {
                    put_nested(out, number, |out| put_fields(out, rows, fields, start_ns))
                })?;
            }
            Field::EncodedLinks(column) => put_links(out, number, rows.bytes(*column)).map_err(damaged)?,
            Field::Attributes(attributes) => rows.each(&attributes.list, |rows| {
                put_nested(out, number, |out| {
                    put_bytes(out, 1, rows.bytes(attributes.list.start));
                    put_nested(out, 2, |out| put_general_value(out, rows, attributes))
                })
            })?,
            Field::ServiceName(column) => match rows.bytes(*column) {
                [] => {}
                name => put_message(out, number, |out| {
                    put_bytes(out, 1, b"service.name");
                    put_message(out, 2, |out| put_scalar(out, Value::Bytes(name)));
                }),
            },
            Field::Attribute { key, column, depth } if rows.is_defined(*column) => {
                put_nested(out, number, |out| {
                    put_bytes(out, 1, key.as_bytes());
                    put_nested(out, 2, |out| put_values(out, rows, *column, *depth, false))
                })?;
            }
            Field::Attribute { column, .. } => _ = rows.take(*column),
        }
    }
    Ok(())
}

fn damaged(error: WireError) -> Error {
    Error::corrupt(format!("the links of a span are damaged: {error}"))
}

fn put_links(out: &mut Vec<u8>, number: u32, encoded: &[u8]) -> Result<(), WireError> {
    let mut links = FieldReader::new(encoded, "links");
    while let Some((_, link)) = links.next_field()? {
        let link = link.bytes("link")?;
        put_message(out, number, |out| out.extend_from_slice(link));
    }
    Ok(())
}

/// Appends the fields of an `AnyValue` from the one column of `attributes` that has a value.
fn put_general_value(out: &mut Vec<u8>, rows: &mut Rows<'_>, attributes: &Attributes) -> Result<()> {
    let start = out.len();
    let is_array = attributes.is_array.is_some_and(|column| matches!(rows.take(column), Value::Bool(true)));
    for &column in &attributes.typed {
        if rows.is_defined(column) {
            put_values(out, rows, column, attributes.depth, is_array)?;
        } else {
            rows.take(column);
        }
    }
    for &column in &attributes.encoded {
        match rows.bytes(column) {
            // No `AnyValue` in protobuf begins with this byte.
            json @ [b'{', ..] => match attribute_value(json) {
                Ok(value) => encode_proto::put_value(out, &value),
                // Tempo accepts deeper nesting than the decoder does. Such a value must not fail the whole row group.
                Err(_) => put_scalar(out, Value::Bytes(json)),
            },
            protobuf => out.extend_from_slice(protobuf),
        }
    }
    // An empty array has no value in any column. Field 5 of `AnyValue` is `array_value`.
    if is_array && out.len() == start {
        put_message(out, 5, |_| {});
    }
    Ok(())
}

/// Appends the values of one attribute as the fields of an `AnyValue`. Several values are always an array.
#[inline]
fn put_values(
    out: &mut Vec<u8>,
    rows: &mut Rows<'_>,
    column: ColumnId,
    depth: i16,
    is_array: bool,
) -> Result<()> {
    let start = out.len();
    put_scalar(out, rows.take(column));
    if !is_array && !rows.continues(column, depth) {
        return Ok(());
    }
    // The value is an array after all, so its first element is moved into the `array_value` field.
    let first = out.split_off(start);
    put_nested(out, 5, |out| {
        put_bytes(out, 1, &first);
        while rows.continues(column, depth) {
            put_message(out, 1, |out| put_scalar(out, rows.take(column)));
            check_size(out)?;
        }
        Ok(())
    })
}

#[inline]
fn put_scalar(out: &mut Vec<u8>, value: Value<'_>) {
    match value {
        Value::Null => {}
        Value::Bytes(text) => {
            // The tag of field 1, `string_value`, which is length-delimited.
            out.push(1 << 3 | 2);
            varint::put_bytes(out, text);
        }
        Value::Bool(flag) => encode_proto::put_value(out, &model::attribute::Value::Bool(flag)),
        Value::Int(number) => encode_proto::put_value(out, &model::attribute::Value::Int(number)),
        Value::Double(number) => encode_proto::put_value(out, &model::attribute::Value::Double(number)),
    }
}
