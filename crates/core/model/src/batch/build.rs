//! Encoder of batches.

use super::rows::{BatchStream, RowHeaders, STREAM_HEADER_BYTES, StreamHeader, StreamSummary};
use super::{Batch, MAGIC, VERSION, buffer_pool};
use crate::labels::LabelsRef;
use crate::row::RowRef;
use crate::sample::{FLOAT_BODY_BYTES, float_body};
use crate::signal::Signal;
use crate::stream::fingerprint;
use crate::tenant::Tenant;
use crate::varint;
use std::ops::Range;

/// Maximum number of a stream's metadata sets that the metadata of a new row is compared with.
///
/// A stream has only a few sets that repeat, such as log levels. If each row has a unique set, such as a
/// trace id, comparing with all earlier sets would take quadratic time.
const RECENT_SETS_MAX: usize = 16;

/// Encodes a batch stream by stream and row by row.
#[derive(Debug)]
pub struct BatchBuilder {
    tenant: Tenant,
    signal: Signal,
    received_ns: i64,
    bytes: Vec<u8>,
    header_len: usize,
    row_count: u64,
    summaries: Vec<StreamSummary>,
    stream: OpenStream,
}

/// The stream that rows are added to.
///
/// Bodies are written to the batch at once. The rest of the stream follows the last body, so it is collected here.
#[derive(Debug, Default)]
struct OpenStream {
    /// Position of the stream in the batch.
    start: usize,
    row_count: u32,
    /// Encoded [`RowHeaders`].
    headers: Vec<u8>,
    /// Timestamp of the previous row.
    last_ns: i64,
    /// Bytes of bodies and metadata.
    row_bytes: u64,
    /// Number of metadata sets so far. Sets are numbered from 1 on.
    set_count: u32,
    /// The sets that new rows are compared with. The most recently used set comes first.
    recent_sets: Vec<MetadataSet>,
}

/// A metadata set that rows of the open stream have.
#[derive(Clone, Debug)]
struct MetadataSet {
    number: u32,
    /// Its canonical bytes, as a range of [`OpenStream::headers`].
    range: Range<usize>,
    pair_bytes: u64,
    /// [`LabelsRef::tail_hash`].
    tail_hash: u64,
}

impl BatchBuilder {
    /// Starts a batch of `signal` rows of `tenant`, received at `received_ns` (Unix nanoseconds).
    pub fn new(tenant: Tenant, signal: Signal, received_ns: i64) -> Self {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&[VERSION, signal.tag()]);
        bytes.extend_from_slice(&received_ns.to_le_bytes());
        varint::put_bytes(&mut bytes, tenant.as_str().as_bytes());
        Self {
            tenant,
            signal,
            received_ns,
            header_len: bytes.len(),
            bytes,
            row_count: 0,
            summaries: Vec::new(),
            stream: OpenStream::default(),
        }
    }

    /// Reserves capacity for about this many bytes of rows.
    pub fn reserve(&mut self, bytes: usize) {
        if let Some(mut buffer) = buffer_pool::take(self.bytes.len() + bytes) {
            buffer.extend_from_slice(&self.bytes);
            self.bytes = buffer;
        }
        self.bytes.reserve_exact(bytes);
    }

    /// Reserves capacity for about this many streams.
    pub fn reserve_streams(&mut self, streams: usize) {
        self.summaries.reserve_exact(streams);
    }

    /// Adds a stream with its rows. A stream without rows is left out.
    pub fn add_rows<'a>(&mut self, labels: LabelsRef<'_>, rows: impl IntoIterator<Item = RowRef<'a>>) {
        for row in rows {
            self.add_row(row);
        }
        self.end_stream(labels);
    }

    /// Adds a row to the current stream, whose labels are given to [`BatchBuilder::end_stream`].
    pub fn add_row(&mut self, row: RowRef<'_>) {
        let stream = &mut self.stream;
        if stream.row_count == 0 {
            stream.begin(self.bytes.len());
            // Filled in when the stream ends.
            self.bytes.extend_from_slice(&[0; STREAM_HEADER_BYTES]);
        }
        self.bytes.extend_from_slice(row.body);
        stream.add(&row);
    }

    /// Ends the current stream. Has no effect when no row was added since the last stream ended.
    pub fn end_stream(&mut self, labels: LabelsRef<'_>) {
        if self.stream.row_count > 0 {
            self.end_stream_with_fingerprint(labels, fingerprint(labels.bytes()));
        }
    }

    /// Like [`BatchBuilder::end_stream`], for callers that know the fingerprint of `labels` already.
    pub fn end_stream_with_fingerprint(&mut self, labels: LabelsRef<'_>, fingerprint: u64) {
        let stream = &mut self.stream;
        if stream.row_count == 0 {
            return;
        }
        let bodies_len = self.bytes.len() - stream.start - STREAM_HEADER_BYTES;
        self.bytes.extend_from_slice(&stream.headers);
        self.bytes.extend_from_slice(labels.bytes());
        // The lengths fit into `u32`: the write-ahead log rejects records at a limit far below 4 GiB.
        let lengths = [labels.bytes().len(), bodies_len, stream.headers.len()];
        let [labels_len, bodies_len, headers_len] = lengths.map(|len| u32::try_from(len).unwrap_or(u32::MAX));
        let header: StreamHeader = [labels_len, stream.row_count, bodies_len, headers_len];
        if let Some(space) = self.bytes.get_mut(stream.start..stream.start + STREAM_HEADER_BYTES) {
            let fields = space.as_chunks_mut().0.iter_mut().zip(header);
            fields.for_each(|(field, number)| *field = number.to_le_bytes());
        }
        self.summaries.push(StreamSummary::new(labels, fingerprint, stream.row_bytes));
        self.row_count += u64::from(stream.row_count);
        stream.row_count = 0;
    }

    /// Adds a stream whose only row is the float `value`. `fingerprint` must be the fingerprint of `labels`.
    /// No other stream may be open.
    #[inline]
    pub fn add_float(&mut self, labels: LabelsRef<'_>, fingerprint: u64, ts_ns: i64, value: f64) {
        /// End of the row's header, after its time: the length of the body, and no metadata.
        const LENGTH_AND_SET: [u8; 2] = [FLOAT_BODY_BYTES as u8, 0];
        let body = float_body(value);
        let time = varint::zigzag(ts_ns);
        // The lengths fit into `u32`; see `end_stream_with_fingerprint`.
        let lengths = [labels.bytes().len(), 1, body.len(), varint::len(time) + LENGTH_AND_SET.len()];
        let header: StreamHeader = lengths.map(|len| u32::try_from(len).unwrap_or(u32::MAX));
        // Write directly to the batch. Copying from a freshly written buffer would stall until all earlier writes have reached
        // the cache.
        self.bytes.extend_from_slice(header.map(u32::to_le_bytes).as_flattened());
        self.bytes.extend_from_slice(&body);
        varint::put_long(&mut self.bytes, time);
        self.bytes.extend_from_slice(&LENGTH_AND_SET);
        self.bytes.extend_from_slice(labels.bytes());
        let summary = StreamSummary::new(labels, fingerprint, body.len() as u64);
        self.summaries.push(StreamSummary { only_float: Some((ts_ns, value)), ..summary });
        self.row_count += 1;
    }

    /// Copies a stream of another batch without decoding its rows. No other stream may be open.
    #[inline]
    pub fn copy_stream(&mut self, stream: &BatchStream<'_>) {
        self.bytes.extend_from_slice(stream.bytes());
        self.summaries.push(stream.summary);
        self.row_count += stream.row_count;
    }

    /// Like [`BatchBuilder::copy_stream`], but gives the copy other `labels`.
    pub fn copy_stream_as(&mut self, stream: &BatchStream<'_>, labels: LabelsRef<'_>) {
        // A stream begins with the length of its labels, and ends with them.
        let rows_end = stream.bytes().len() - stream.labels.bytes().len();
        self.bytes.extend_from_slice(&u32::try_from(labels.bytes().len()).unwrap_or(u32::MAX).to_le_bytes());
        self.bytes.extend_from_slice(&stream.bytes()[size_of::<u32>()..rows_end]);
        self.bytes.extend_from_slice(labels.bytes());
        let summary = StreamSummary::new(labels, fingerprint(labels.bytes()), stream.row_bytes());
        self.summaries.push(StreamSummary { only_float: stream.only_float(), ..summary });
        self.row_count += stream.row_count;
    }

    /// Finishes the batch.
    pub fn build(mut self) -> Batch {
        // The reserved capacity was an estimate, and no memory budget accounts for its unused part.
        self.summaries.shrink_to(2 * self.summaries.len());
        Batch {
            tenant: self.tenant,
            signal: self.signal,
            received_ns: self.received_ns,
            is_backfill: false,
            is_import: false,
            leaders: 1,
            row_count: self.row_count,
            bytes: buffer_pool::into_bytes(self.bytes),
            compressed: None,
            header_len: self.header_len,
            summaries: self.summaries.into(),
        }
    }
}

impl OpenStream {
    fn begin(&mut self, start: usize) {
        (self.start, self.last_ns, self.row_bytes, self.set_count) = (start, 0, 0, 0);
        self.headers.clear();
        self.recent_sets.clear();
    }

    fn add(&mut self, row: &RowRef<'_>) {
        let (set, pair_bytes, is_new) =
            if row.metadata.is_empty() { (0, 0, false) } else { self.number_of(row.metadata) };
        let new_set = is_new.then_some(row.metadata.bytes());
        RowHeaders::put(&mut self.headers, self.last_ns, row.ts_ns, row.body.len(), set, new_set);
        if let Some(new_set) = new_set
            && self.recent_sets.len() < RECENT_SETS_MAX
        {
            let range = self.headers.len() - new_set.len()..self.headers.len();
            let tail_hash = row.metadata.tail_hash();
            self.recent_sets.insert(0, MetadataSet { number: set, range, pair_bytes, tail_hash });
        }
        self.last_ns = row.ts_ns;
        self.row_count += 1;
        self.row_bytes += row.body.len() as u64 + pair_bytes;
    }

    /// Returns the number that identifies `set` in this stream, the total length of its names and values, and
    /// whether the number is newly assigned.
    #[inline]
    fn number_of(&mut self, set: LabelsRef<'_>) -> (u32, u64, bool) {
        let tail_hash = set.tail_hash();
        let is_equal = |recent: &MetadataSet| {
            recent.tail_hash == tail_hash && self.headers.get(recent.range.clone()) == Some(set.bytes())
        };
        if let Some(at) = self.recent_sets.iter().position(is_equal)
            && let Some(recent) = self.recent_sets.get(at)
        {
            let number = recent.number;
            let pair_bytes = recent.pair_bytes;
            self.recent_sets.swap(0, at);
            return (number, pair_bytes, false);
        }
        self.set_count += 1;
        (self.set_count, set.pair_bytes(), true)
    }
}
