//! Values in the points of metrics.

use crate::data::{FieldContent, POINTS, Record};
use model::varint;
use model::varint::{unzigzag, zigzag};
use wire::protobuf::{FieldReader, FieldValue, put_bytes, put_message, put_varint};

/// The field numbers in an OTLP `Metric` of the data of each metric type.
pub const GAUGE: u32 = 5;
pub const SUM: u32 = 7;
pub const HISTOGRAM: u32 = 9;
pub const EXPONENTIAL: u32 = 10;
pub const SUMMARY: u32 = 11;
/// Fields that all points have.
pub const START: u32 = 2;
pub const TIME: u32 = 3;

/// The value of a gauge or sum.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Number {
    Int(i64),
    Float(f64),
}

impl Number {
    pub fn of(point: &mut Record<'_>) -> Option<Self> {
        let int = point.field(6).is_some().then(|| Self::Int(point.number(6) as i64));
        int.or_else(|| float(point, 4).map(Self::Float))
    }

    pub fn set(self, point: &mut Record<'_>) {
        let (int, float) = match self {
            Self::Int(value) => (Some(FieldContent::Fixed64(value as u64)), None),
            Self::Float(value) => (None, Some(FieldContent::Fixed64(value.to_bits()))),
        };
        point.set_field(6, int);
        point.set_field(4, float);
    }

    pub fn scaled(self, factor: f64) -> Self {
        match self {
            Self::Int(value) => Self::Int((value as f64 * factor) as i64),
            Self::Float(value) => Self::Float(value * factor),
        }
    }

    pub fn as_float(self) -> f64 {
        match self {
            Self::Int(value) => value as f64,
            Self::Float(value) => value,
        }
    }
}

/// A point of a gauge or sum with the attributes and times of `other`.
pub fn number_point<'a>(other: &mut Record<'a>, value: Number) -> Record<'a> {
    let mut point = Record::new(&POINTS[0]);
    point.attributes_mut().clone_from(other.attributes());
    for field in [START, TIME] {
        point.set_field(field, other.field(field).cloned());
    }
    value.set(&mut point);
    point
}

pub fn float(point: &mut Record<'_>, number: u32) -> Option<f64> {
    match point.field(number) {
        Some(FieldContent::Fixed64(bits)) => Some(f64::from_bits(*bits)),
        _ => None,
    }
}

pub fn set_float(point: &mut Record<'_>, number: u32, value: f64) {
    point.set_field(number, Some(FieldContent::Fixed64(value.to_bits())));
}

/// Reads a repeated field of 64-bit values, whether it is packed or not.
pub fn fixed_values(point: &mut Record<'_>, number: u32) -> Vec<u64> {
    let mut values = Vec::new();
    for content in point.all_fields(number) {
        match content {
            FieldContent::Fixed64(value) => values.push(*value),
            FieldContent::Bytes(packed) => {
                values.extend(packed.as_chunks::<8>().0.iter().map(|bytes| u64::from_le_bytes(*bytes)));
            }
            _ => {}
        }
    }
    values
}

pub fn set_fixed_values(point: &mut Record<'_>, number: u32, values: impl Iterator<Item = u64>) {
    let packed: Vec<u8> = values.flat_map(u64::to_le_bytes).collect();
    point.set_field(number, (!packed.is_empty()).then(|| FieldContent::Bytes(packed.into())));
}

/// Rewrites the fixed 64-bit fields of each message in the repeated field `number`. `change` receives a
/// field's number and bits, and returns the new bits, or `None` to keep them.
pub fn change_messages(point: &mut Record<'_>, number: u32, change: impl Fn(u32, u64) -> Option<u64>) {
    let messages: Vec<Vec<u8>> = point
        .all_fields(number)
        .filter_map(|content| match content {
            FieldContent::Bytes(message) => Some(changed(message, &change)),
            _ => None,
        })
        .collect();
    point.set_field(number, None);
    messages.into_iter().for_each(|message| point.add_field(number, FieldContent::Bytes(message.into())));
}

fn changed(message: &[u8], change: &impl Fn(u32, u64) -> Option<u64>) -> Vec<u8> {
    let mut out = Vec::new();
    let mut fields = FieldReader::new(message, "message");
    while let Ok(Some((number, value))) = fields.next_field() {
        match value {
            FieldValue::Fixed64(bits) => {
                varint::put(&mut out, u64::from(number) << 3 | 1);
                out.extend(change(number, bits).unwrap_or(bits).to_le_bytes());
            }
            FieldValue::Bytes(bytes) => put_message(&mut out, number, |out| out.extend_from_slice(bytes)),
            FieldValue::Varint(value) => put_varint(&mut out, number, value),
            FieldValue::Fixed32(value) => {
                varint::put(&mut out, u64::from(number) << 3 | 5);
                out.extend(value.to_le_bytes());
            }
        }
    }
    out
}

/// Buckets of one sign of an exponential histogram.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Buckets {
    pub offset: i64,
    pub counts: Vec<u64>,
}

impl Buckets {
    /// The buckets in the field `number` of a point.
    pub fn of(point: &mut Record<'_>, number: u32) -> Self {
        let mut buckets = Self::default();
        let message = point.text(number);
        let mut fields = FieldReader::new(&message, "buckets");
        while let Ok(Some(field)) = fields.next_field() {
            match field {
                (1, FieldValue::Varint(offset)) => buckets.offset = unzigzag(offset),
                (2, FieldValue::Varint(count)) => buckets.counts.push(count),
                (2, FieldValue::Bytes(mut packed)) => {
                    while let Some(count) = varint::take(&mut packed) {
                        buckets.counts.push(count);
                    }
                }
                _ => {}
            }
        }
        buckets
    }

    pub fn set(&self, point: &mut Record<'_>, number: u32) {
        let mut message = Vec::new();
        let mut packed = Vec::new();
        put_varint(&mut message, 1, zigzag(self.offset));
        self.counts.iter().for_each(|count| varint::put(&mut packed, *count));
        put_bytes(&mut message, 2, &packed);
        point.set_field(number, Some(FieldContent::Bytes(message.into())));
    }
}
