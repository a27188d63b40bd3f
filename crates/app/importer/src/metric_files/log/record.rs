//! Decodes the records of Prometheus' write-ahead log. The first byte of a record is its type.

use crate::metric_files::bytes::Reader;
use base::Result;
use model::sample::{Buckets, CUSTOM_SCHEMA, Histogram, ResetHint};
use model::{Labels, LabelsBuilder};
use std::ops::RangeInclusive;

/// Types of the records that are read before the samples.
const SERIES: u8 = 1;
const TOMBSTONES: u8 = 3;

/// Content of a record.
pub enum Record {
    /// The ids and labels of new series.
    Series(Vec<(u64, Labels)>),
    /// Series, Unix milliseconds and value.
    Floats(Vec<(u64, i64, f64)>),
    /// Series, Unix milliseconds and native histogram.
    Histograms(Vec<(u64, i64, Histogram)>),
    /// Series, and the deleted range in Unix milliseconds.
    Tombstones(Vec<(u64, RangeInclusive<i64>)>),
    /// A record that holds no samples.
    Other,
}

/// Decodes a record.
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode(record: &[u8]) -> Result<Record> {
    let mut reader = Reader::new(record);
    if record.is_empty() {
        return Ok(Record::Other);
    }
    Ok(match reader.byte()? {
        SERIES => Record::Series(series(&mut reader)?),
        TOMBSTONES => Record::Tombstones(tombstones(&mut reader)?),
        2 => Record::Floats(samples(&mut reader, |reader| reader.f64())?),
        7 | 9 => Record::Histograms(samples(&mut reader, |reader| histogram(reader, true))?),
        8 | 10 => Record::Histograms(samples(&mut reader, |reader| histogram(reader, false))?),
        11 => Record::Floats(samples_with_start(&mut reader, |reader| reader.f64())?),
        12 => Record::Histograms(samples_with_start(&mut reader, |reader| histogram(reader, true))?),
        13 => Record::Histograms(samples_with_start(&mut reader, |reader| histogram(reader, false))?),
        _ => Record::Other,
    })
}

/// Decodes a record of series or tombstones. Any other is [`Record::Other`].
///
/// # Errors
/// [`base::ErrorKind::Corrupt`].
pub fn decode_without_samples(record: &[u8]) -> Result<Record> {
    if matches!(record.first(), Some(&(SERIES | TOMBSTONES))) { decode(record) } else { Ok(Record::Other) }
}

fn tombstones(reader: &mut Reader<'_>) -> Result<Vec<(u64, RangeInclusive<i64>)>> {
    let mut found = Vec::new();
    while !reader.rest.is_empty() {
        found.push((reader.u64()?, reader.signed_varint()?..=reader.signed_varint()?));
    }
    Ok(found)
}

fn series(reader: &mut Reader<'_>) -> Result<Vec<(u64, Labels)>> {
    let mut found = Vec::new();
    while !reader.rest.is_empty() {
        let id = reader.u64()?;
        let mut labels = LabelsBuilder::default();
        for _ in 0..reader.count()? {
            labels.set(reader.text()?, reader.text()?);
        }
        found.push((id, labels.build()));
    }
    Ok(found)
}

/// Reads samples whose series ids and timestamps are deltas from those at the start of the record.
fn samples<T>(
    reader: &mut Reader<'_>,
    mut value: impl FnMut(&mut Reader<'_>) -> Result<T>,
) -> Result<Vec<(u64, i64, T)>> {
    let mut found = Vec::new();
    if reader.rest.is_empty() {
        return Ok(found);
    }
    let first_id = reader.u64()?;
    let first_ms = reader.u64()? as i64;
    while !reader.rest.is_empty() {
        let id = first_id.wrapping_add(reader.signed_varint()? as u64);
        let ts_ms = first_ms.wrapping_add(reader.signed_varint()?);
        found.push((id, ts_ms, value(reader)?));
    }
    Ok(found)
}

/// Reads samples and skips their start timestamps. Each series id is a delta from the previous id, and each timestamp is a delta from the
/// first timestamp.
fn samples_with_start<T>(
    reader: &mut Reader<'_>,
    mut value: impl FnMut(&mut Reader<'_>) -> Result<T>,
) -> Result<Vec<(u64, i64, T)>> {
    let mut found: Vec<(u64, i64, T)> = Vec::new();
    while !reader.rest.is_empty() {
        let id = found.last().map_or(0, |last| last.0).wrapping_add(reader.signed_varint()? as u64);
        let ts_ms = found.first().map_or(0, |first| first.1).wrapping_add(reader.signed_varint()?);
        // Marker 0 means no start timestamp, and marker 1 means the same start timestamp as before.
        if found.is_empty() || reader.byte()? > 1 {
            reader.signed_varint()?;
        }
        found.push((id, ts_ms, value(reader)?));
    }
    Ok(found)
}

/// Reads a native histogram. If `is_integer` is set, the counts are varints, and each bucket count is a delta
/// from the previous bucket. Otherwise the counts are absolute floats.
fn histogram(reader: &mut Reader<'_>, is_integer: bool) -> Result<Histogram> {
    let reset_hint = ResetHint::from_number(reader.byte()?).unwrap_or_default();
    let schema = reader.signed_varint()? as i32;
    let zero_threshold = reader.f64()?;
    let number = |reader: &mut Reader<'_>| {
        if is_integer { reader.varint().map(|number| number as f64) } else { reader.f64() }
    };
    let zero_count = number(reader)?;
    let count = number(reader)?;
    let sum = reader.f64()?;
    let spans = |reader: &mut Reader<'_>| {
        let count = reader.count()?;
        let span = |_| Ok((reader.signed_varint()? as i32, reader.varint()? as u32));
        (0..count).map(span).collect::<Result<Vec<_>>>()
    };
    let positive = spans(reader)?;
    let negative = spans(reader)?;
    let counts = |reader: &mut Reader<'_>| {
        let length = reader.count()?;
        let mut total = 0i64;
        let mut counts = Vec::with_capacity(length);
        for _ in 0..length {
            counts.push(if is_integer {
                total = total.wrapping_add(reader.signed_varint()?);
                total as f64
            } else {
                reader.f64()?
            });
        }
        Ok::<_, base::Error>(counts)
    };
    let positive = Buckets { spans: positive, counts: counts(reader)? };
    let negative = Buckets { spans: negative, counts: counts(reader)? };
    let mut custom_values = Vec::new();
    if schema == CUSTOM_SCHEMA {
        for _ in 0..reader.count()? {
            custom_values.push(reader.f64()?);
        }
    }
    Ok(Histogram {
        schema,
        is_integer,
        reset_hint,
        zero_threshold,
        zero_count,
        count,
        sum,
        positive,
        negative,
        custom_values,
    })
}
