//! Validates an encoded record without decoding it, so that decoding can be deferred and cannot fail later.

use super::Kind;
use wire::WireError;
use wire::decode_budget::DecodeBudget;
use wire::otlp::value::{DEPTH_MAX, KeyValue};
use wire::protobuf::{FieldReader, FieldValue};

/// Checks a record with everything in it, and takes the memory of its decoded form from `budget`.
pub fn record(kind: &'static Kind, bytes: &[u8], budget: &DecodeBudget) -> Result<(), WireError> {
    let mut fields = FieldReader::new(bytes, kind.name);
    while let Some((number, value)) = fields.next_field()? {
        budget.take(size_of::<super::Field<'_>>())?;
        if number == kind.attributes {
            pair(value.bytes("Attributes")?, 0, budget)?;
        } else if number == kind.value {
            self::value(value.bytes("Value")?, 0, budget)?;
        } else if let Some((_, inner)) = kind.inner.iter().find(|(other, _)| *other == number) {
            let bytes = value.bytes(inner.name)?;
            if !kind.is_inner_wrapped {
                record(inner, bytes, budget)?;
                continue;
            }
            let mut fields = FieldReader::new(bytes, inner.name);
            while let Some((number, value)) = fields.next_field()? {
                budget.take(size_of::<super::Record<'_>>())?;
                if let (1, FieldValue::Bytes(bytes)) = (number, value) {
                    record(inner, bytes, budget)?;
                }
            }
        }
    }
    Ok(())
}

fn pair(bytes: &[u8], depth: usize, budget: &DecodeBudget) -> Result<(), WireError> {
    budget.take(size_of::<KeyValue<'_>>())?;
    if super::short_text_pair(bytes).is_some() {
        return Ok(());
    }
    let mut fields = FieldReader::new(bytes, "KeyValue");
    while let Some((number, field)) = fields.next_field()? {
        match number {
            1 => drop(field.bytes("Key")?),
            2 => value(field.bytes("Value")?, depth, budget)?,
            _ => {}
        }
    }
    Ok(())
}

/// Checks an `AnyValue`. Field 1 is a string, 2 a boolean, 3 an integer, 4 a double, 5 an array, 6 a map and
/// 7 bytes.
fn value(bytes: &[u8], depth: usize, budget: &DecodeBudget) -> Result<(), WireError> {
    if depth > DEPTH_MAX {
        return Err(WireError::invalid(format!("value nested deeper than {DEPTH_MAX}")));
    }
    let mut fields = FieldReader::new(bytes, "AnyValue");
    while let Some((number, field)) = fields.next_field()? {
        match number {
            1 | 7 => drop(field.bytes("Value")?),
            2 | 3 => drop(field.varint("Value")?),
            4 => drop(field.fixed64("Value")?),
            5 | 6 => {
                let mut values = FieldReader::new(field.bytes("Values")?, "Values");
                while let Some((inner, item)) = values.next_field()? {
                    if inner != 1 {
                        continue;
                    }
                    let item = item.bytes("Values")?;
                    budget.take(size_of::<KeyValue<'_>>())?;
                    match number {
                        5 => value(item, depth + 1, budget)?,
                        _ => pair(item, depth + 1, budget)?,
                    }
                }
            }
            _ => {}
        }
    }
    Ok(())
}
