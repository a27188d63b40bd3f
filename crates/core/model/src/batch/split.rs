//! Splitting of a batch between several receivers.

use super::rows::StreamSummary;
use super::{Batch, BatchBuilder, BatchStream};
use std::collections::BTreeMap;

/// Upper bound on the encoding overhead of a row, beyond its body and metadata.
const ROW_BYTES: usize = 32;
/// Upper bound on the encoding overhead of a stream, beyond its labels and rows.
const STREAM_BYTES: usize = 32;

/// Streams of a batch that have the same receiver.
#[derive(Clone, Debug)]
pub struct BatchPart<K> {
    /// Receiver of these streams.
    pub key: K,
    /// The streams, as a batch that keeps the original header. Splitting the same batch again therefore
    /// yields the same bytes.
    pub batch: Batch,
    /// Position of each stream in the whole batch.
    pub positions: Vec<usize>,
}

/// Streams that were found for one receiver so far.
#[derive(Default)]
struct PartBuilder {
    bytes: Vec<u8>,
    summaries: Vec<StreamSummary>,
    row_count: u64,
    positions: Vec<usize>,
}

impl Batch {
    /// Splits the batch by the receiver that `key` gives for each stream. If there is only one receiver, nothing is copied.
    pub fn split<K: Ord + Clone>(&self, key: impl Fn(&BatchStream<'_>) -> K) -> Vec<BatchPart<K>> {
        let keys: Vec<K> = self.streams().map(|stream| key(&stream)).collect();
        let Some(first) = keys.first() else { return Vec::new() };
        if keys.iter().all(|key| key == first) {
            let positions = (0..keys.len()).collect();
            return vec![BatchPart { key: first.clone(), batch: self.clone(), positions }];
        }
        let mut parts: BTreeMap<&K, PartBuilder> = BTreeMap::new();
        for (position, (stream, key)) in self.streams().zip(&keys).enumerate() {
            let part = parts.entry(key).or_default();
            if part.bytes.is_empty() {
                part.bytes.extend_from_slice(&self.bytes[..self.header_len]);
            }
            part.bytes.extend_from_slice(stream.bytes());
            part.summaries.push(stream.summary);
            part.row_count += stream.row_count;
            part.positions.push(position);
        }
        let finish = |(key, part): (&K, PartBuilder)| {
            let PartBuilder { bytes, summaries, row_count, positions } = part;
            BatchPart { key: key.clone(), batch: self.with_streams(bytes, summaries, row_count), positions }
        };
        parts.into_iter().map(finish).collect()
    }

    /// Splits the batch into parts of at most `bytes_max` bytes, whose keys count from 0. A larger stream is spread over several
    /// parts, and only a part with a single row can exceed the limit. Nothing is copied if the whole batch is small enough.
    pub fn chunks(&self, bytes_max: usize) -> Vec<BatchPart<usize>> {
        if self.bytes.len() <= bytes_max {
            let positions = (0..self.stream_count()).collect();
            return vec![BatchPart { key: 0, batch: self.clone(), positions }];
        }
        let new = || BatchBuilder::new(self.tenant.clone(), self.signal, self.received_ns);
        let mut chunks = Vec::new();
        let mut builder = new();
        let mut positions = Vec::new();
        let mut bytes = self.header_len;
        for (position, stream) in self.streams().enumerate() {
            // `is_open` tells whether the current chunk already has rows of this stream, so that its labels
            // are counted.
            let mut is_open = false;
            for row in stream.rows() {
                let row_bytes = ROW_BYTES + row.body.len() + row.metadata.bytes().len();
                let needed = row_bytes + if is_open { 0 } else { STREAM_BYTES + stream.labels.bytes().len() };
                if bytes + needed > bytes_max && bytes > self.header_len {
                    builder.end_stream(stream.labels);
                    let batch = std::mem::replace(&mut builder, new()).build();
                    chunks.push(BatchPart {
                        key: chunks.len(),
                        batch,
                        positions: std::mem::take(&mut positions),
                    });
                    (bytes, is_open) = (self.header_len, false);
                }
                if !std::mem::replace(&mut is_open, true) {
                    positions.push(position);
                    bytes += STREAM_BYTES + stream.labels.bytes().len();
                }
                bytes += row_bytes;
                builder.add_row(row);
            }
            builder.end_stream(stream.labels);
        }
        chunks.push(BatchPart { key: chunks.len(), batch: builder.build(), positions });
        chunks
    }
}
