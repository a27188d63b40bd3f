//! Exports of VictoriaMetrics: the native format of `/api/v1/export/native`, and the JSON lines of `/api/v1/export`.

use crate::metric_files::bytes::Reader;
use crate::metric_files::file::{LineReader, unreadable};
use crate::metric_files::series::{SeriesPart, Visit};
use base::{Error, Result};
use model::sample::STALE_BITS;
use model::{Labels, LabelsBuilder};
use serde::de::{Unexpected, Visitor};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::io::{BufReader, Read, Seek as _, SeekFrom};
use std::path::Path;
use wire::decompress::{Encoding, decompress};

/// Time range at the start of a native export.
const HEADER_BYTES: u64 = 16;

/// Largest name and block, as in VictoriaMetrics.
const PART_BYTES_MAX: usize = 1 << 20;

/// Maximum number of samples of a block.
const SAMPLES_MAX: u64 = 16 << 10;

/// Largest column of a block after decompression.
const COLUMN_BYTES_MAX: u64 = SAMPLES_MAX * 10;

/// Longest line of the JSON export. VictoriaMetrics writes all samples of a series on one line unless it is told otherwise.
const JSON_LINE_BYTES_MAX: u64 = 256 << 20;

/// Passes on the blocks of a native export from `position` on, which is 0 for all.
///
/// # Errors
/// A file that cannot be read or is damaged, and the errors of `visit`.
pub fn read_native(path: &Path, position: u64, visit: &mut Visit<'_>) -> Result<()> {
    let mut position = position.max(HEADER_BYTES);
    let mut file = File::open(path).map_err(|error| unreadable(path, error))?;
    file.seek(SeekFrom::Start(position)).map_err(|error| unreadable(path, error))?;
    let mut reader = BufReader::with_capacity(1 << 20, file);
    let damaged = |error: Error| Error::corrupt(format!("{} is damaged", path.display())).with_source(error);
    while let Some(name) = sized_part(&mut reader).map_err(damaged)? {
        let block = sized_part(&mut reader)
            .map_err(damaged)?
            .ok_or_else(|| damaged(Error::corrupt("it ends too early")))?;
        position += (name.len() + block.len()) as u64 + 8;
        let labels = labels(&name).map_err(damaged)?;
        let floats = samples(&block).map_err(damaged)?;
        visit(SeriesPart { labels, floats, histograms: Vec::new() }, position)?;
    }
    Ok(())
}

/// Reads length-prefixed bytes. Returns `None` at the end of the file.
fn sized_part(reader: &mut impl Read) -> Result<Option<Vec<u8>>> {
    let cut = |error| Error::corrupt("it ends too early").with_source(error);
    let mut length = [0; 4];
    if reader.read(&mut length[..1]).map_err(cut)? == 0 {
        return Ok(None);
    }
    reader.read_exact(&mut length[1..]).map_err(cut)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > PART_BYTES_MAX {
        return Err(Error::corrupt(format!("a part has {length} bytes")));
    }
    let mut part = vec![0; length];
    reader.read_exact(&mut part).map_err(cut)?;
    Ok(Some(part))
}

/// Decodes a series name, which is a sequence of strings that each end with the byte 1. The byte 0 begins an escape. The first string is
/// the metric name.
fn labels(name: &[u8]) -> Result<Labels> {
    let texts = name.split(|byte| *byte == 1).map(|text| {
        let mut bytes = Vec::new();
        let mut rest = text.iter();
        while let Some(byte) = rest.next() {
            bytes.push(match byte {
                0 => match rest.next() {
                    Some(escaped @ b'0'..=b'2') => escaped - b'0',
                    _ => return Err(Error::corrupt("a name has an unknown escape")),
                },
                byte => *byte,
            });
        }
        String::from_utf8(bytes).map_err(|_| Error::corrupt("a name is not UTF-8"))
    });
    let mut texts = texts.collect::<Result<Vec<_>>>()?.into_iter();
    let mut labels = LabelsBuilder::default();
    labels.set("__name__", &texts.next().unwrap_or_default());
    while let (Some(name), Some(value)) = (texts.next(), texts.next()) {
        labels.set(&name, &value);
    }
    Ok(labels.build())
}

/// Decodes the samples of a block. Versions before 1.81.2 write neither the last timestamp nor the precision. Nothing marks the format, so
/// both are tried.
fn samples(block: &[u8]) -> Result<Vec<(i64, f64)>> {
    samples_in_form(block, true).or_else(|error| samples_in_form(block, false).map_err(|_| error))
}

/// Decodes the timestamps and values of a block. `is_new` selects the format from version 1.81.2 on. Both
/// columns are integers, and the values share a decimal exponent, `scale`.
fn samples_in_form(block: &[u8], is_new: bool) -> Result<Vec<(i64, f64)>> {
    let mut reader = Reader::new(block);
    let first_ms = reader.signed_varint()?;
    let last_ms = if is_new { reader.signed_varint()? } else { i64::MAX };
    let first_value = reader.signed_varint()?;
    let count = reader.varint()?;
    let scale = reader.signed_varint()? as i32;
    let times_kind = reader.byte()?;
    let values_kind = reader.byte()?;
    let precision = if is_new { reader.byte()? } else { 64 };
    if !(1..=SAMPLES_MAX).contains(&count) || !(1..=64).contains(&precision) {
        return Err(Error::corrupt(format!("a block has {count} samples of {precision} bits")));
    }
    let mut times = column(times_kind, reader.sized_bytes()?, first_ms, count as usize)?;
    // Lossy encoding can make timestamps go backwards slightly.
    for at in 1..times.len() {
        times[at] = times[at].max(times[at - 1]).min(last_ms);
    }
    let values = column(values_kind, reader.sized_bytes()?, first_value, count as usize)?;
    if !reader.rest.is_empty() {
        return Err(Error::corrupt("a block is longer than its samples"));
    }
    Ok(times.into_iter().zip(values.into_iter().map(|value| float(value, scale))).collect())
}

/// Returns `number` times ten to the power of `scale`. The extreme values stand for infinities and the staleness marker.
fn float(number: i64, scale: i32) -> f64 {
    const END: i64 = i64::MAX - 1;
    match number {
        i64::MAX => f64::INFINITY,
        i64::MIN => f64::NEG_INFINITY,
        END => f64::from_bits(STALE_BITS),
        number if scale < 0 => number as f64 / 10f64.powi(scale.saturating_neg()),
        number => number as f64 * 10f64.powi(scale),
    }
}

/// Decodes a column of `count` numbers that begins with `first`. `kind` is the encoding:
///
/// - 3: all numbers are equal.
/// - 2: one constant delta.
/// - 4 and 6: a delta for each further number.
/// - 1 and 5: one delta, and then deltas of deltas.
///
/// Kinds 1 and 4 are compressed with zstd.
fn column(kind: u8, data: &[u8], first: i64, count: usize) -> Result<Vec<i64>> {
    let decompressed;
    let data = match kind {
        1 | 4 => {
            let content = decompress(Encoding::Zstd, data, COLUMN_BYTES_MAX);
            decompressed = content.map_err(|error| Error::corrupt(error.error.to_string()))?;
            &decompressed[..]
        }
        _ => data,
    };
    let mut reader = Reader::new(data);
    let mut numbers = vec![first];
    let mut value = first;
    let mut delta = 0i64;
    if kind == 2 {
        delta = reader.signed_varint()?;
    }
    for at in 1..count {
        match kind {
            2 | 3 => {}
            1 | 5 if at == 1 => delta = reader.signed_varint()?,
            1 | 5 => delta = delta.wrapping_add(reader.signed_varint()?),
            4 | 6 => delta = reader.signed_varint()?,
            other => return Err(Error::corrupt(format!("a block has the unknown encoding {other}"))),
        }
        value = value.wrapping_add(delta);
        numbers.push(value);
    }
    Ok(numbers)
}

/// A line of the JSON export.
#[derive(Deserialize)]
struct JsonLine {
    metric: BTreeMap<String, String>,
    values: Vec<JsonFloat>,
    /// Unix milliseconds.
    timestamps: Vec<i64>,
}

/// A sample value in JSON. JSON has no infinite numbers, so they are written as strings. A staleness marker
/// is null.
struct JsonFloat(f64);

impl<'de> Deserialize<'de> for JsonFloat {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonFloatVisitor).map(Self)
    }
}

struct JsonFloatVisitor;

impl Visitor<'_> for JsonFloatVisitor {
    type Value = f64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number, \"Infinity\", \"-Infinity\" or null")
    }

    fn visit_f64<E>(self, value: f64) -> Result<f64, E> {
        Ok(value)
    }

    fn visit_i64<E>(self, value: i64) -> Result<f64, E> {
        Ok(value as f64)
    }

    fn visit_u64<E>(self, value: u64) -> Result<f64, E> {
        Ok(value as f64)
    }

    fn visit_unit<E>(self) -> Result<f64, E> {
        Ok(f64::from_bits(STALE_BITS))
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<f64, E> {
        text.parse().map_err(|_| E::invalid_value(Unexpected::Str(text), &self))
    }
}

/// Passes on the lines of a JSON export from `position` on.
///
/// # Errors
/// A file that cannot be read, a line of another form or of more than 256 MB, and the errors of `visit`.
pub fn read_json(path: &Path, position: u64, visit: &mut Visit<'_>) -> Result<()> {
    let mut file = File::open(path).map_err(|error| unreadable(path, error))?;
    file.seek(SeekFrom::Start(position)).map_err(|error| unreadable(path, error))?;
    let remedy = "export the series with the option max_rows_per_line=100000";
    let mut lines = LineReader { path, reader: BufReader::new(file), bytes_max: JSON_LINE_BYTES_MAX, remedy };
    let mut line = Vec::new();
    let mut position = position;
    loop {
        let length = lines.next(&mut line)?;
        if length == 0 {
            return Ok(());
        }
        position += length;
        if !line.trim_ascii().is_empty() {
            let part = json_series(&line).map_err(|error| {
                Error::invalid(format!(
                    "{}: the line that ends at byte {position} is no series",
                    path.display()
                ))
                .with_source(error)
            })?;
            visit(part, position)?;
        }
    }
}

fn json_series(line: &[u8]) -> Result<SeriesPart, serde_json::Error> {
    let JsonLine { metric, values, timestamps } = serde_json::from_slice(line)?;
    if values.len() != timestamps.len() {
        let values = values.len();
        let timestamps = timestamps.len();
        let message = format!("it has {values} values and {timestamps} timestamps");
        return Err(serde::de::Error::custom(message));
    }
    let pairs = metric.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let floats = timestamps.into_iter().zip(values.into_iter().map(|value| value.0)).collect();
    Ok(SeriesPart { labels: Labels::from_pairs(pairs), floats, histograms: Vec::new() })
}

#[cfg(test)]
mod tests;
