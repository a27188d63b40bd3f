//! Fast path for remote write 1.0 series in the form that nearly all senders use: labels sorted by name, then one float.
//!
//! Their labels are turned into the encoding of [`model::Labels`] in one pass. That takes a quarter of the time of
//! [`crate::series::Series`], whose labels are read, sorted, checked and encoded one after the other.

use crate::series::{METRIC_NAME, SimpleSeries};
use model::varint;
use std::ops::Range;

/// Tag of the length-delimited field 1: a series in a request, a label in a series, or the name in a label.
const FIELD_1: u8 = 1 << 3 | 2;
/// Tag of the length-delimited field 2: a sample in a series, or the value in a label.
const FIELD_2: u8 = 2 << 3 | 2;
/// Tag of a sample's value.
const SAMPLE_VALUE: u8 = 1 << 3 | 1;
/// Tag of a sample's timestamp.
const SAMPLE_TIME: u8 = 2 << 3;
/// Lengths from here on take two bytes or more.
const SHORT_END: u8 = 0x80;

/// Maximum number of series in a group, chosen so that their labels stay in the L1 cache.
const GROUP_SERIES: usize = 32;
/// Longest message of a simple series.
const MESSAGE_BYTES_MAX: usize = 8 << 10;
/// Short strings are copied as this many bytes, which is faster than copying their exact length. Later writes overwrite the surplus.
const COPIED_BYTES: usize = 32;

/// Simple series that follow each other in a request. Several are read before the first one is used, because hashing labels that
/// were just written would wait until all earlier writes have reached the cache.
#[derive(Default)]
pub struct SimpleGroup<'a> {
    /// The encoded labels of all series, followed by unused bytes.
    labels: Vec<u8>,
    /// For each series: its protobuf message, the range of its labels in `labels`, and its other fields.
    series: Vec<(&'a [u8], Range<usize>, SimpleSeries<'static>)>,
}

impl<'a> SimpleGroup<'a> {
    /// Replaces the content of the group with the simple series at the front of `fields`, the fields of a `WriteRequest`, and
    /// advances `fields` past them.
    pub fn read(&mut self, fields: &mut &'a [u8]) {
        self.series.clear();
        let mut start = 0;
        while !self.is_full()
            && let [FIELD_1, after_tag @ ..] = *fields
        {
            let mut input = after_tag;
            let length = varint::take(&mut input).filter(|length| *length <= MESSAGE_BYTES_MAX as u64);
            let Some((message, rest)) = length.and_then(|length| input.split_at_checked(length as usize))
            else {
                return;
            };
            let room = start..start + message.len() + COPIED_BYTES;
            if self.labels.len() < room.end {
                self.labels.resize(2 * room.end, 0);
            }
            let Some((series, written)) = read(message, input, &mut self.labels[room]) else { return };
            self.series.push((message, start..start + written, series));
            start += written;
            *fields = rest;
        }
    }

    /// Whether the group has ended only because it has no room for more.
    #[inline]
    pub fn is_full(&self) -> bool {
        self.series.len() == GROUP_SERIES
    }

    /// The series in their order, each with its message.
    #[inline]
    pub fn series(&self) -> impl Iterator<Item = (&'a [u8], SimpleSeries<'_>)> {
        self.series.iter().map(|(message, place, series)| {
            (*message, SimpleSeries { labels: &self.labels[place.clone()], ..*series })
        })
    }
}

/// Reads `message`, a `TimeSeries` at the front of `input`. Writes its labels to `out`, and returns its other parts and the length of
/// the labels. Returns `None` unless the message has strictly ascending labels of up to about a hundred ASCII characters, and one float.
#[inline(always)]
fn read(message: &[u8], input: &[u8], out: &mut [u8]) -> Option<(SimpleSeries<'static>, usize)> {
    let mut rest = input;
    let mut written = 0;
    let mut series = SimpleSeries::default();
    let mut last = Name::default();
    // Each label must have the bytes `FIELD_1 length FIELD_1 name_len name FIELD_2 value_len value`.
    while let [FIELD_1, length @ ..SHORT_END, FIELD_1, name_len, label @ ..] = rest {
        let [length, name_len] = [*length, *name_len].map(usize::from);
        let [FIELD_2, value_len, value @ ..] = label.get(name_len..)? else { return None };
        let value_len = usize::from(*value_len);
        // The name and value lengths each take one byte, because the length of the whole label does.
        if name_len + value_len + 4 != length || name_len == 0 || value_len == 0 {
            return None;
        }
        let name = Name::new(label, name_len)?;
        if !last.is_before(&name) {
            return None;
        }
        series.has_metric_name |= name.bytes == METRIC_NAME;
        series.label_count += 1;
        series.name_len_max = series.name_len_max.max(name_len);
        series.value_len_max = series.value_len_max.max(value_len);
        // Copy the name and the value, each with its length byte. That is already the encoding of `Labels`.
        written += copy(out.get_mut(written..)?, rest.get(3..)?, 1 + name_len)?;
        written += copy(out.get_mut(written..)?, label.get(name_len + 1..)?, 1 + value_len)?;
        last = name;
        rest = value.get(value_len..)?;
    }
    let (labels, sample_field) = message.split_at_checked(input.len() - rest.len())?;
    (series.ts_ms, series.value) = sample(sample_field)?;
    // The tags and lengths between the texts are ASCII, too.
    is_ascii(labels).then_some((series, written))
}

/// A faster [`slice::is_ascii`]. The standard version checks the trailing bytes one by one.
#[inline]
fn is_ascii(bytes: &[u8]) -> bool {
    const HIGH_BITS: u128 = u128::from_ne_bytes([0x80; 16]);
    let Some(last) = bytes.last_chunk::<16>() else { return bytes.is_ascii() };
    let (chunks, _) = bytes.as_chunks::<16>();
    let all = chunks.iter().fold(u128::from_ne_bytes(*last), |all, chunk| all | u128::from_ne_bytes(*chunk));
    all & HIGH_BITS == 0
}

/// A label name. Its first eight bytes are also kept as an integer, which decides most comparisons.
#[derive(Clone, Copy, Default)]
struct Name<'a> {
    start: u64,
    bytes: &'a [u8],
}

impl<'a> Name<'a> {
    /// The name in the first `length` bytes of `input`.
    #[inline]
    fn new(input: &'a [u8], length: usize) -> Option<Self> {
        let bytes = input.get(..length)?;
        // Big-endian order makes the integers compare like the bytes. Bytes after the end of the name are
        // zeroed.
        let start = match input.first_chunk() {
            Some(chunk) if length >= 8 => u64::from_be_bytes(*chunk),
            Some(chunk) => u64::from_be_bytes(*chunk) & !(u64::MAX >> (8 * length)),
            None => bytes
                .iter()
                .zip(0u32..8)
                .fold(0, |start, (byte, at)| start | u64::from(*byte) << (56 - 8 * at)),
        };
        Some(Self { start, bytes })
    }

    /// Whether the name sorts before `other`, bytewise.
    #[inline]
    fn is_before(&self, other: &Self) -> bool {
        self.start < other.start || self.start == other.start && self.bytes < other.bytes
    }
}

/// Copies the first `length` bytes of `input` to the front of `out`, and perhaps more. Returns `length`.
#[inline(always)]
fn copy(out: &mut [u8], input: &[u8], length: usize) -> Option<usize> {
    match (out.first_chunk_mut::<COPIED_BYTES>(), input.first_chunk::<COPIED_BYTES>()) {
        (Some(place), Some(chunk)) if length <= COPIED_BYTES => *place = *chunk,
        _ => out.get_mut(..length)?.copy_from_slice(input.get(..length)?),
    }
    Some(length)
}

/// Reads a field with one sample, which must be the last of its message: Unix milliseconds and value.
#[inline]
fn sample(field: &[u8]) -> Option<(i64, f64)> {
    let [FIELD_2, length, message @ ..] = field else { return None };
    if usize::from(*length) != message.len() {
        return None;
    }
    // Senders leave out a value of 0.
    let (value, mut rest) = match message {
        [SAMPLE_VALUE, rest @ ..] => {
            let (bits, rest) = rest.split_first_chunk()?;
            (f64::from_le_bytes(*bits), rest)
        }
        rest => (0.0, rest),
    };
    let [SAMPLE_TIME, time @ ..] = rest else { return None };
    rest = time;
    let ts_ms = varint::take(&mut rest)? as i64;
    rest.is_empty().then_some((ts_ms, value))
}
