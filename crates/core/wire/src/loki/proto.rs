//! Decoder for `logproto.PushRequest`, the protobuf body of `/loki/api/v1/push`.
//!
//! Messages and field numbers follow `pkg/push/push.proto` in Loki 3: `PushRequest` with `StreamAdapter`s,
//! these with `EntryAdapter`s, whose structured metadata are `LabelPairAdapter`s. The field `parsed` of
//! entries is only used in Loki's responses and is ignored.

use crate::decode_budget::DecodeBudget;
use crate::error::WireError;
use crate::loki::{StreamsBuilder, parse_labels};
use crate::protobuf::{FieldReader, FieldValue};
use crate::push::{ENTRY_BYTES, LabelPairs, MISSING_TS_NS, Push, PushBuilder};
use model::varint;

/// Decodes a body after decompression. Texts are borrowed from it.
///
/// # Errors
/// [`base::ErrorKind::Invalid`] with the text of Go's protobuf decoder or of Prometheus' label parser,
/// [`base::ErrorKind::Limit`] when the body would take too much memory.
pub fn push(body: &[u8]) -> Result<Push<'_>, WireError> {
    let mut streams = StreamsBuilder::default();
    let budget = DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "PushRequest");
    while let Some(field) = fields.next_field()? {
        if let Some(labels) = request_field(field, &budget, &mut streams.push)? {
            streams.end_stream(parse_labels(labels))?;
        }
    }
    streams.build()
}

/// A stream whose labels are not parsed yet.
pub struct RawStream<'p, 'a> {
    /// Labels as text.
    pub labels: &'a [u8],
    /// Holds the entries of the stream and nothing else.
    builder: &'p mut PushBuilder<'a>,
}

impl<'p, 'a> RawStream<'p, 'a> {
    /// Parses the labels.
    ///
    /// # Errors
    /// [`base::ErrorKind::Invalid`] with the text of Prometheus' label parser.
    pub fn parse_labels(&self) -> Result<LabelPairs<'a>, WireError> {
        parse_labels(self.labels)
    }

    /// Number of entries.
    pub fn entry_count(&self) -> usize {
        self.builder.entry_count()
    }

    /// Makes a push of this stream alone, with `labels`.
    pub fn into_push(self, labels: LabelPairs<'a>) -> &'p Push<'a> {
        self.builder.end_only_stream(labels)
    }
}

/// Decodes a body like [`push`], but passes each stream to `visit` as soon as it is complete. Its entries are then still in
/// the processor's cache, and labels that the caller knows need not be parsed.
///
/// # Errors
/// The errors of [`push`], except for errors in labels.
pub fn each_stream<'a>(body: &'a [u8], mut visit: impl FnMut(RawStream<'_, 'a>)) -> Result<(), WireError> {
    let mut builder = PushBuilder::default();
    let budget = DecodeBudget::new(body.len());
    let mut fields = FieldReader::new(body, "PushRequest");
    while let Some(field) = fields.next_field()? {
        if let Some(labels) = request_field(field, &budget, &mut builder)? {
            visit(RawStream { labels, builder: &mut builder });
            builder.clear();
        }
    }
    Ok(())
}

/// Decodes a field of `PushRequest`. For a stream, adds its entries to `builder` and returns its labels as text.
#[inline]
fn request_field<'a>(
    field: (u32, FieldValue<'a>),
    budget: &DecodeBudget,
    builder: &mut PushBuilder<'a>,
) -> Result<Option<&'a [u8]>, WireError> {
    match field {
        (1, value) => Ok(Some(stream(value.bytes("Streams")?, budget, builder)?)),
        (2, value) => value.bytes("Format").map(|_| None),
        _ => Ok(None),
    }
}

/// Decodes a `StreamAdapter`: adds its entries to `builder` and returns its labels as text.
fn stream<'a>(
    bytes: &'a [u8],
    budget: &DecodeBudget,
    builder: &mut PushBuilder<'a>,
) -> Result<&'a [u8], WireError> {
    let mut labels: &[u8] = b"";
    let mut fields = FieldReader::new(bytes, "StreamAdapter");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => labels = value.bytes("Labels")?,
            2 => entry(value.bytes("Entries")?, budget, builder)?,
            3 => drop(value.varint("Hash")?),
            _ => {}
        }
    }
    Ok(labels)
}

/// Decodes an `EntryAdapter`.
fn entry<'a>(bytes: &'a [u8], budget: &DecodeBudget, builder: &mut PushBuilder<'a>) -> Result<(), WireError> {
    let (mut ts_ns, mut line, rest) = timestamp_and_line(bytes).unwrap_or((MISSING_TS_NS, b"", bytes));
    let mut fields = FieldReader::new(rest, "EntryAdapter");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => ts_ns = timestamp(value)?,
            2 => line = value.bytes("Line")?,
            3 => {
                let (name, value) = label_pair(value)?;
                budget.take(ENTRY_BYTES)?;
                builder.add_metadata(name, value);
            }
            _ => {}
        }
    }
    budget.take(ENTRY_BYTES)?;
    builder.end_entry(ts_ns, line);
    Ok(())
}

/// Fast path for entries that begin with a timestamp and a line, as all clients write them. Returns both and the rest of the
/// entry. `None` when it begins in another way or may be invalid; then all of it is decoded field by field.
#[inline(always)]
fn timestamp_and_line(bytes: &[u8]) -> Option<(i64, &[u8], &[u8])> {
    // Match field 1 (the timestamp) with a one-byte length, followed by the tag of the timestamp's field 1 (seconds).
    let [0x0a, timestamp_len @ ..0x80, 0x08, rest @ ..] = bytes else { return None };
    let mut rest = rest;
    let seconds = varint::take_word(&mut rest)?;
    // Field 2 of the timestamp: nanoseconds.
    rest = rest.strip_prefix(b"\x10")?;
    let nanos = varint::take_word(&mut rest)?;
    let is_whole_timestamp = bytes.len() - rest.len() == usize::from(*timestamp_len) + 2;
    if !is_whole_timestamp || seconds >= SAFE_SECONDS_END || nanos >= NANOS_PER_SECOND {
        return None;
    }
    // Field 2 of the entry: line.
    rest = rest.strip_prefix(b"\x12")?;
    let line = varint::take_bytes(&mut rest)?;
    Some(((seconds * NANOS_PER_SECOND + nanos) as i64, line, rest))
}

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// Seconds below this fit an `i64` of nanoseconds.
const SAFE_SECONDS_END: u64 = i64::MAX as u64 / NANOS_PER_SECOND;

/// Decodes a `LabelPairAdapter`.
fn label_pair(value: FieldValue<'_>) -> Result<(&[u8], &[u8]), WireError> {
    let mut name: &[u8] = b"";
    let mut text: &[u8] = b"";
    let mut fields = FieldReader::new(value.bytes("StructuredMetadata")?, "LabelPairAdapter");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => name = value.bytes("Name")?,
            2 => text = value.bytes("Value")?,
            _ => {}
        }
    }
    Ok((name, text))
}

/// First second of the year 1, the start of the range of protobuf timestamps.
const SECONDS_START: i64 = -62_135_596_800;

/// First second of the year 10000, the end of that range.
const SECONDS_END: i64 = 253_402_300_800;

/// Decodes a `google.protobuf.Timestamp`.
fn timestamp(value: FieldValue<'_>) -> Result<i64, WireError> {
    let mut seconds = 0;
    let mut nanos = 0;
    let mut fields = FieldReader::new(value.bytes("Timestamp")?, "Timestamp");
    while let Some((number, value)) = fields.next_field()? {
        match number {
            1 => seconds = value.varint("Seconds")? as i64,
            2 => nanos = value.varint("Nanos")? as i32,
            _ => {}
        }
    }
    timestamp_ns(seconds, nanos)
}

/// Converts a timestamp to Unix nanoseconds. Valid timestamps beyond the range of `i64` become its minimum or maximum.
fn timestamp_ns(seconds: i64, nanos: i32) -> Result<i64, WireError> {
    let error =
        |text: &str| WireError::invalid(format!("timestamp: seconds:{seconds} nanos:{nanos} : {text}"));
    match (seconds, nanos) {
        (..SECONDS_START, _) => Err(error("before 0001-01-01")),
        (SECONDS_END.., _) => Err(error("after 10000-01-01")),
        (_, 0..1_000_000_000) => {
            let ns = i128::from(seconds) * 1_000_000_000 + i128::from(nanos);
            Ok(ns.clamp(i128::from(i64::MIN), i128::from(i64::MAX)) as i64)
        }
        _ => Err(error("nanos not in range [0, 1e9)")),
    }
}

#[cfg(test)]
mod tests;
