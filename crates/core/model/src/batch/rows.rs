//! Rows of one stream in a batch.
//!
//! A stream has a header of four numbers, then the bodies of all rows one after the other, then the header of each
//! row (timestamp, length, metadata), then the labels. So a reader can copy many bodies at once.

use super::corrupt;
use crate::labels::LabelsRef;
use crate::row::RowRef;
use crate::sample::decode_float;
use crate::stream::{fingerprint, label_check};
use crate::varint::{self, unzigzag, zigzag};
use base::Result;

/// First bytes of a stream: length of the labels, number of rows, length of all bodies, length of the row headers.
pub(super) type StreamHeader = [u32; 4];
/// Encoded size of a [`StreamHeader`].
pub(super) const STREAM_HEADER_BYTES: usize = size_of::<StreamHeader>();

/// A stream of a batch.
#[derive(Clone, Copy, Debug)]
pub struct BatchStream<'a> {
    /// Labels, which identify the stream.
    pub labels: LabelsRef<'a>,
    /// Number of rows.
    pub row_count: u64,
    /// Bodies of all rows, one after the other.
    pub bodies: &'a [u8],
    /// Encoded [`RowHeaders`].
    headers: &'a [u8],
    /// The whole stream.
    bytes: &'a [u8],
    pub(super) summary: StreamSummary,
}

/// Numbers about a stream that are computed once for each batch and are not part of its bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct StreamSummary {
    /// Fingerprint of the labels.
    pub fingerprint: u64,
    /// See [`label_check`].
    pub label_check: u64,
    /// Bytes of bodies and metadata.
    pub row_bytes: u64,
    /// Time in Unix nanoseconds and value of the stream's only row, if that row is a float. In most metrics
    /// requests, every stream has this shape.
    pub only_float: Option<(i64, f64)>,
}

impl StreamSummary {
    /// Summary of a stream with these labels, whose `fingerprint` is known.
    #[inline]
    pub fn new(labels: LabelsRef<'_>, fingerprint: u64, row_bytes: u64) -> Self {
        Self { fingerprint, label_check: label_check(labels.bytes()), row_bytes, only_float: None }
    }
}

/// Header of a row in a batch: everything but the body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RowHeader<'a> {
    /// Unix nanoseconds.
    pub ts_ns: i64,
    /// Length of the body in bytes. The bodies are concatenated in [`BatchStream::bodies`].
    pub len: usize,
    /// Number of the row's metadata set within the stream; 0 for no metadata.
    pub set: u32,
    /// The metadata set itself, at its first use in the stream. Sets are numbered in this order, from 1 on.
    pub new_set: Option<LabelsRef<'a>>,
}

impl<'a> BatchStream<'a> {
    /// Reads a stream from the front of `rest`. Returns `None` if the stream is truncated.
    #[inline]
    pub(super) fn take(rest: &mut &'a [u8], summary: StreamSummary) -> Option<Self> {
        let input = *rest;
        let mut take_u32 = || {
            let (bytes, tail) = rest.split_first_chunk::<4>()?;
            *rest = tail;
            Some(u32::from_le_bytes(*bytes) as usize)
        };
        let [labels_len, row_count, bodies_len, headers_len] =
            [take_u32()?, take_u32()?, take_u32()?, take_u32()?];
        let mut take = |len: usize| {
            let (bytes, tail) = rest.split_at_checked(len)?;
            *rest = tail;
            Some(bytes)
        };
        let bodies = take(bodies_len)?;
        let headers = take(headers_len)?;
        let labels = LabelsRef::from_canonical(take(labels_len)?);
        let bytes = &input[..input.len() - rest.len()];
        Some(Self { labels, row_count: row_count as u64, bodies, headers, bytes, summary })
    }

    /// Checks the headers of all rows and computes the summary.
    pub(super) fn check(&self) -> Result<StreamSummary> {
        let mut headers = self.row_headers();
        let mut bodies_len = 0usize;
        let mut set_count = 0;
        for _ in 0..self.row_count {
            let row = headers.next().ok_or_else(|| corrupt("cut row"))?;
            bodies_len = bodies_len.checked_add(row.len).ok_or_else(|| corrupt("a row is too long"))?;
            if let Some(set) = row.new_set {
                LabelsRef::check(set.bytes())?;
                set_count += 1;
            }
            if row.set > set_count {
                return Err(corrupt("a row refers to metadata that do not come before it"));
            }
        }
        if !headers.rest.is_empty() {
            return Err(corrupt("bytes after the last row of a stream"));
        }
        if bodies_len != self.bodies.len() {
            return Err(corrupt("the lengths of the rows do not add up to that of the bodies"));
        }
        let fingerprint = fingerprint(self.labels.bytes());
        let summary = StreamSummary::new(self.labels, fingerprint, self.rows().map(row_bytes).sum());
        let mut rows = self.rows().filter(|row| self.row_count == 1 && row.metadata.is_empty());
        let only_float = rows.next().and_then(|row| Some((row.ts_ns, decode_float(row.body)?)));
        Ok(StreamSummary { only_float, ..summary })
    }

    /// The encoded stream.
    pub(super) fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// The rows in the order of the batch.
    pub fn rows(&self) -> Rows<'a> {
        Rows { headers: self.row_headers(), bodies: self.bodies, sets: Vec::new() }
    }

    /// The headers of the rows, for readers that do not need each body by itself.
    pub fn row_headers(&self) -> RowHeaders<'a> {
        RowHeaders { rest: self.headers, ts_ns: 0, set_count: 0 }
    }

    /// Fingerprint of the labels.
    pub fn fingerprint(&self) -> u64 {
        self.summary.fingerprint
    }

    /// Second hash of the labels, see [`label_check`]. It differs from process to process.
    pub fn label_check(&self) -> u64 {
        self.summary.label_check
    }

    /// Time in Unix nanoseconds and value of the stream's only row, if that row is a float without metadata. This is a fast path:
    /// `None` does not prove that the stream has another shape.
    #[inline]
    pub fn only_float(&self) -> Option<(i64, f64)> {
        self.summary.only_float
    }

    /// Bytes of bodies and metadata. Rate limits apply to this number.
    pub fn row_bytes(&self) -> u64 {
        self.summary.row_bytes
    }
}

fn row_bytes(row: RowRef<'_>) -> u64 {
    row.body.len() as u64 + row.metadata.pair_bytes()
}

/// Iterator over the row headers of a stream.
#[derive(Clone, Debug)]
pub struct RowHeaders<'a> {
    rest: &'a [u8],
    /// Timestamp of the previous row; timestamps are stored as differences.
    ts_ns: i64,
    /// Metadata sets so far.
    set_count: u32,
}

impl<'a> RowHeaders<'a> {
    /// Appends the header of a row at `ts_ns` that follows one at `previous_ns`. `new_set` are the canonical bytes of
    /// the metadata set `set` at its first use.
    pub(super) fn put(
        out: &mut Vec<u8>,
        previous_ns: i64,
        ts_ns: i64,
        body_len: usize,
        set: u32,
        new_set: Option<&[u8]>,
    ) {
        put_numbers(out, zigzag(ts_ns.wrapping_sub(previous_ns)), body_len as u64, set);
        if let Some(new_set) = new_set {
            varint::put_bytes(out, new_set);
        }
    }
}

impl<'a> Iterator for RowHeaders<'a> {
    type Item = RowHeader<'a>;

    #[inline]
    fn next(&mut self) -> Option<RowHeader<'a>> {
        let delta = varint::take(&mut self.rest)?;
        let len = usize::try_from(varint::take(&mut self.rest)?).ok()?;
        let set = u32::try_from(varint::take(&mut self.rest)?).ok()?;
        self.ts_ns = self.ts_ns.wrapping_add(unzigzag(delta));
        let mut new_set = None;
        if Some(set) == self.set_count.checked_add(1) {
            new_set = Some(LabelsRef::from_canonical(varint::take_bytes(&mut self.rest)?));
            self.set_count = set;
        }
        Some(RowHeader { ts_ns: self.ts_ns, len, set, new_set })
    }
}

/// Appends three varints. For most rows they fit in 16 bytes and are written with one copy.
#[inline]
fn put_numbers(out: &mut Vec<u8>, delta: u64, body_len: u64, set: u32) {
    if delta < 1 << 56 && body_len < 1 << 14 && set < 1 << 7 {
        // Assemble the three varints in one little-endian integer. `body_len` takes one byte, or two if
        // `is_long`, in which case bit 7 is the continuation bit. `set` takes one byte.
        let (word, word_len) = varint::to_word(delta);
        let is_long = u64::from(body_len >= 1 << 7);
        let body_len = body_len & 0x7f | is_long << 7 | body_len >> 7 << 8;
        let rest = body_len | u64::from(set) << (8 + 8 * is_long);
        let all = u128::from(word) | u128::from(rest) << (8 * word_len);
        let end = out.len() + word_len as usize + is_long as usize + 2;
        // Copying a fixed number of bytes and cutting the surplus is faster than copying the exact number.
        out.extend_from_slice(&all.to_le_bytes());
        out.truncate(end);
        return;
    }
    varint::put_long(out, delta);
    varint::put(out, body_len);
    varint::put(out, u64::from(set));
}

/// Iterator over the rows of a stream.
#[derive(Clone, Debug)]
pub struct Rows<'a> {
    headers: RowHeaders<'a>,
    /// Bodies of the remaining rows.
    bodies: &'a [u8],
    /// Metadata sets so far; set 1 is the first.
    sets: Vec<LabelsRef<'a>>,
}

impl<'a> Iterator for Rows<'a> {
    type Item = RowRef<'a>;

    #[inline]
    fn next(&mut self) -> Option<RowRef<'a>> {
        let row = self.headers.next()?;
        let (body, rest) = self.bodies.split_at_checked(row.len)?;
        self.bodies = rest;
        self.sets.extend(row.new_set);
        let metadata = match row.set {
            0 => LabelsRef::EMPTY,
            set => *self.sets.get(set as usize - 1)?,
        };
        Some(RowRef { ts_ns: row.ts_ns, body, metadata })
    }
}
