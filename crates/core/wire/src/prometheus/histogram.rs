//! Decoder for native histograms. Both versions of remote write have the same fields, and scraped protobuf has similar ones.

use crate::error::WireError;
use crate::prometheus::{PARTS_MAX, push_bounded};
use crate::protobuf::{FieldReader, FieldValue};
use model::sample::{Histogram, ResetHint};
use model::varint::{self, unzigzag};

/// Counts of buckets in one of two encodings: differences for integer histograms, absolute floats for others.
#[derive(Default)]
pub(crate) struct BucketCounts {
    pub(crate) deltas: Vec<i64>,
    pub(crate) floats: Vec<f64>,
}

/// Decodes a histogram and its timestamp in Unix milliseconds. Admission checks that its fields are consistent.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Go's protobuf decoder.
pub(super) fn histogram(bytes: &[u8]) -> Result<(i64, Histogram), WireError> {
    let mut ts_ms = 0;
    let mut out = Histogram { is_integer: true, ..Histogram::default() };
    let mut negative = BucketCounts::default();
    let mut positive = BucketCounts::default();
    let mut fields = FieldReader::new(bytes, "Histogram");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => (out.count, out.is_integer) = (value.varint("CountInt")? as f64, true),
            2 => (out.count, out.is_integer) = (float(value, "CountFloat")?, false),
            3 => out.sum = float(value, "Sum")?,
            4 => out.schema = unzigzag(value.varint("Schema")?) as i32,
            5 => out.zero_threshold = float(value, "ZeroThreshold")?,
            6 => out.zero_count = value.varint("ZeroCountInt")? as f64,
            7 => out.zero_count = float(value, "ZeroCountFloat")?,
            8 => push_bounded(
                &mut out.negative.spans,
                span(value.bytes("NegativeSpans")?)?,
                PARTS_MAX,
                "spans",
            )?,
            9 => deltas(value, "NegativeDeltas", &mut negative.deltas)?,
            10 => floats(value, "NegativeCounts", &mut negative.floats)?,
            11 => push_bounded(
                &mut out.positive.spans,
                span(value.bytes("PositiveSpans")?)?,
                PARTS_MAX,
                "spans",
            )?,
            12 => deltas(value, "PositiveDeltas", &mut positive.deltas)?,
            13 => floats(value, "PositiveCounts", &mut positive.floats)?,
            14 => out.reset_hint = reset_hint(value.varint("ResetHint")?),
            15 => ts_ms = value.varint("Timestamp")? as i64,
            16 => floats(value, "CustomValues", &mut out.custom_values)?,
            _ => {}
        }
    }
    out.negative.counts = negative.absolute(out.is_integer);
    out.positive.counts = positive.absolute(out.is_integer);
    Ok((ts_ms, out))
}

impl BucketCounts {
    /// The absolute counts.
    pub(crate) fn absolute(self, is_integer: bool) -> Vec<f64> {
        if !is_integer {
            return self.floats;
        }
        let counts = self.deltas.into_iter().scan(0i64, |count, delta| {
            *count = count.wrapping_add(delta);
            Some(*count as f64)
        });
        counts.collect()
    }
}

fn reset_hint(number: u64) -> ResetHint {
    u8::try_from(number).ok().and_then(ResetHint::from_number).unwrap_or_default()
}

/// Decodes a span: the distance to the one before, and the number of buckets.
pub(crate) fn span(bytes: &[u8]) -> Result<(i32, u32), WireError> {
    let mut out = (0, 0);
    let mut fields = FieldReader::new(bytes, "BucketSpan");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => out.0 = unzigzag(value.varint("Offset")?) as i32,
            2 => out.1 = value.varint("Length")? as u32,
            _ => {}
        }
    }
    Ok(out)
}

/// Decodes a double.
pub(crate) fn float(value: FieldValue<'_>, field: &str) -> Result<f64, WireError> {
    value.fixed64(field).map(f64::from_bits)
}

/// Decodes a repeated field of signed varints, which may be packed or not.
pub(crate) fn deltas(value: FieldValue<'_>, field: &str, out: &mut Vec<i64>) -> Result<(), WireError> {
    let FieldValue::Bytes(mut packed) = value else {
        return push_bounded(out, unzigzag(value.varint(field)?), PARTS_MAX, "buckets");
    };
    while !packed.is_empty() {
        let delta = varint::take(&mut packed).ok_or_else(|| WireError::invalid("unexpected EOF"))?;
        push_bounded(out, unzigzag(delta), PARTS_MAX, "buckets")?;
    }
    Ok(())
}

/// Decodes a repeated field of doubles, which may be packed or not.
pub(crate) fn floats(value: FieldValue<'_>, field: &str, out: &mut Vec<f64>) -> Result<(), WireError> {
    let FieldValue::Bytes(packed) = value else {
        return push_bounded(out, float(value, field)?, PARTS_MAX, "buckets");
    };
    let (chunks, rest) = packed.as_chunks::<8>();
    if !rest.is_empty() {
        return Err(WireError::invalid("unexpected EOF"));
    }
    chunks.iter().try_for_each(|chunk| push_bounded(out, f64::from_le_bytes(*chunk), PARTS_MAX, "buckets"))
}
