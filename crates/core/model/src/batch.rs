//! Batches: rows of one tenant and signal, encoded once when a push is admitted (`docs/internals/format/batch.md`).
//!
//! The first node that stores or sends a batch compresses it. The write-ahead log and all copies get those bytes, so nothing is
//! encoded twice.

use crate::labels::LabelsRef;
use crate::sample::{GROUP_EVALUATION, METRIC_NAME};
use crate::signal::Signal;
use crate::tenant::Tenant;
use crate::varint;
use base::{Error, Pool, Result};
use bytes::Bytes;
use std::sync::Arc;

mod buffer_pool;
mod build;
mod compressed;
mod rows;
mod split;
mod version_1;

pub use build::BatchBuilder;
use compressed::COMPRESSED_VERSION;
pub use compressed::Compression;
use rows::StreamSummary;
pub use rows::{BatchStream, RowHeader, RowHeaders, Rows};
pub use split::BatchPart;

/// First bytes of a batch.
const MAGIC: &[u8; 3] = b"TFB";
/// Version of the layout in memory, and of batches that are not compressed. Version 1 is read, too.
const VERSION: u8 = 2;

/// Size of the largest batch that is compressed on the calling thread. Up to this size, switching to a
/// compute thread costs more than compressing.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// An encoded batch that has been validated. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Batch {
    tenant: Tenant,
    signal: Signal,
    received_ns: i64,
    /// See [`Batch::is_backfill`]. It is not encoded, because it only matters for admission.
    is_backfill: bool,
    /// See [`Batch::is_import`]. It is not encoded.
    is_import: bool,
    /// See [`Batch::leaders`]. It is not encoded.
    leaders: u64,
    row_count: u64,
    /// The whole batch, header included.
    bytes: Bytes,
    /// The compressed form of `bytes`, if the batch has arrived in it.
    compressed: Option<Bytes>,
    /// Length of the header: position of the first stream in `bytes`.
    header_len: usize,
    /// One summary for each stream. This is a `Vec`, because converting to `Arc<[_]>` would copy the
    /// summaries.
    summaries: Arc<Vec<StreamSummary>>,
}

impl Batch {
    /// Decodes a batch. Everything is checked here, so that iterating over streams and rows cannot fail later.
    /// Batches of other versions are converted to version 2.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decode(bytes: Bytes) -> Result<Self> {
        let mut rest = &bytes[..];
        let Header { version, signal, received_ns, tenant } = Header::take(&mut rest)?;
        let header_len = bytes.len() - rest.len();
        match version {
            1 => return version_1::convert(rest, BatchBuilder::new(tenant, signal, received_ns)),
            VERSION => {}
            COMPRESSED_VERSION => {
                let batch = Self::decode(compressed::decompress(&bytes[..header_len], rest)?)?;
                return Ok(Self { compressed: Some(bytes), ..batch });
            }
            other => {
                return Err(corrupt(&format!("version {other} is not known; this program reads 1 to 3")));
            }
        }
        let mut summaries = Vec::new();
        let mut row_count = 0u64;
        while !rest.is_empty() {
            let stream = BatchStream::take(&mut rest, StreamSummary::default())
                .ok_or_else(|| corrupt("cut stream"))?;
            LabelsRef::check(stream.labels.bytes())?;
            summaries.push(stream.check()?);
            row_count += stream.row_count;
        }
        let summaries = summaries.into();
        let is_backfill = false;
        let leaders = 1;
        Ok(Self {
            tenant,
            signal,
            received_ns,
            is_backfill,
            is_import: false,
            leaders,
            row_count,
            bytes,
            compressed: None,
            header_len,
            summaries,
        })
    }

    /// Signal and tenant of an encoded batch. The rows are not checked.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn owner(mut bytes: &[u8]) -> Result<(Signal, Tenant)> {
        Header::take(&mut bytes).map(|header| (header.signal, header.tenant))
    }

    /// Whether an encoded batch is compressed.
    pub fn is_compressed(bytes: &[u8]) -> bool {
        compressed::is_compressed(bytes)
    }

    /// Bytes that [`Batch::decode`] needs for the decompressed form of an encoded batch; 0 if it is not compressed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Corrupt`].
    pub fn decompressed_bytes(mut bytes: &[u8]) -> Result<usize> {
        if Header::take(&mut bytes)?.version != COMPRESSED_VERSION {
            return Ok(0);
        }
        compressed::streams_bytes(bytes)
    }

    /// Tenant that the rows belong to.
    pub fn tenant(&self) -> &Tenant {
        &self.tenant
    }

    /// Signal of all rows.
    pub fn signal(&self) -> Signal {
        self.signal
    }

    /// Time at which the push was received, Unix nanoseconds.
    pub fn received_ns(&self) -> i64 {
        self.received_ns
    }

    /// Whether the rows are historical data being loaded now, so that their ingestion rate says nothing about
    /// their source.
    pub fn is_backfill(&self) -> bool {
        self.is_backfill
    }

    /// Marks the rows as a backfill of historical data.
    #[must_use]
    pub fn into_backfill(self) -> Self {
        Self { is_backfill: true, ..self }
    }

    /// Whether the rows come from the storage of another system. Their streams do not become active, and tails do not show them.
    pub fn is_import(&self) -> bool {
        self.is_import
    }

    /// Marks the rows as imported, which includes [`Batch::into_backfill`].
    #[must_use]
    pub fn into_import(self) -> Self {
        Self { is_backfill: true, is_import: true, ..self }
    }

    /// Copies the flags [`Batch::is_backfill`] and [`Batch::is_import`] from `other`, the batch from which these rows were made.
    #[must_use]
    pub fn with_origin_of(self, other: &Self) -> Self {
        Self { is_backfill: other.is_backfill, is_import: other.is_import, ..self }
    }

    /// Number of nodes over which the tenant's streams are spread. Each node enforces its share of the
    /// tenant's limits.
    pub fn leaders(&self) -> u64 {
        self.leaders
    }

    /// Sets the value of [`Batch::leaders`]. The default and the minimum are 1.
    #[must_use]
    pub fn with_leaders(self, leaders: u64) -> Self {
        Self { leaders: leaders.max(1), ..self }
    }

    /// Number of streams.
    pub fn stream_count(&self) -> usize {
        self.summaries.len()
    }

    /// Number of rows in all streams.
    pub fn row_count(&self) -> u64 {
        self.row_count
    }

    /// Number of rows without the samples of [`GROUP_EVALUATION`]. If these samples counted, no alert could
    /// detect that a server with rules has stopped ingesting.
    pub fn ingested_row_count(&self) -> u64 {
        // One search of the bytes takes much less time than reading the labels of each series.
        if !self.signal().has_series()
            || memchr::memmem::find(&self.bytes, GROUP_EVALUATION.as_bytes()).is_none()
        {
            return self.row_count;
        }
        let ingested =
            self.streams().filter(|series| series.labels.get(METRIC_NAME) != Some(GROUP_EVALUATION));
        ingested.map(|series| series.row_count).sum()
    }

    /// The encoded batch.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Bytes held in memory: the encoded batch, plus its compressed form if the batch arrived compressed.
    pub fn held_bytes(&self) -> usize {
        self.bytes.len() + self.compressed.as_ref().map_or(0, Bytes::len)
    }

    /// Returns the encoded batch, compressed if that saves enough space. A large batch is compressed on
    /// `pool`. A batch that arrived compressed is returned as it arrived.
    ///
    /// # Errors
    /// Errors of [`Pool::run`].
    pub async fn compress(&self, pool: &Pool, compression: Compression) -> Result<Bytes> {
        if let Some(compressed) = &self.compressed {
            return Ok(compressed.clone());
        }
        let bytes = self.bytes.clone();
        let header_len = self.header_len;
        let compress = move || {
            compressed::compress(&bytes[..header_len], &bytes[header_len..], compression).unwrap_or(bytes)
        };
        pool.run_unless_short(self.bytes.len() <= INLINE_BYTES_MAX, compress).await
    }

    /// Whether the batch has no rows.
    pub fn is_empty(&self) -> bool {
        self.row_count == 0
    }

    /// The streams in the order of the batch.
    pub fn streams(&self) -> impl Iterator<Item = BatchStream<'_>> {
        let mut rest = &self.bytes[self.header_len..];
        self.summaries.iter().map_while(move |summary| BatchStream::take(&mut rest, *summary))
    }

    /// [`BatchStream::label_check`] of each stream, without reading the encoded bytes.
    pub fn label_checks(&self) -> impl Iterator<Item = u64> {
        self.summaries.iter().map(|summary| summary.label_check)
    }

    /// Returns a copy without the streams at `positions`, which must be in ascending order.
    #[must_use]
    pub fn without_streams(&self, positions: &[usize]) -> Self {
        let mut out = self.bytes[..self.header_len].to_vec();
        let mut summaries = Vec::new();
        let mut row_count = 0;
        for (at, stream) in self.streams().enumerate() {
            if positions.binary_search(&at).is_err() {
                out.extend_from_slice(stream.bytes());
                summaries.push(stream.summary);
                row_count += stream.row_count;
            }
        }
        self.with_streams(out, summaries, row_count)
    }

    /// Returns a batch with the properties of this one but other streams. `bytes` holds the header and these streams.
    fn with_streams(&self, bytes: Vec<u8>, summaries: Vec<StreamSummary>, row_count: u64) -> Self {
        Self { row_count, bytes: bytes.into(), compressed: None, summaries: summaries.into(), ..self.clone() }
    }
}

/// Fields before the first stream.
struct Header {
    version: u8,
    signal: Signal,
    received_ns: i64,
    tenant: Tenant,
}

impl Header {
    fn take(bytes: &mut &[u8]) -> Result<Self> {
        let mut rest = bytes.strip_prefix(MAGIC).ok_or_else(|| corrupt("wrong magic"))?;
        let ([version, tag], tail) = rest.split_first_chunk().ok_or_else(|| corrupt("cut header"))?;
        rest = tail;
        let signal = Signal::from_tag(*tag).ok_or_else(|| corrupt("unknown signal"))?;
        let received_ns = varint::take_i64(&mut rest).ok_or_else(|| corrupt("cut header"))?;
        let tenant = varint::take_bytes(&mut rest).ok_or_else(|| corrupt("cut tenant"))?;
        let tenant = std::str::from_utf8(tenant).ok().and_then(|t| Tenant::new(t).ok());
        let tenant = tenant.ok_or_else(|| corrupt("bad tenant"))?;
        *bytes = rest;
        Ok(Self { version: *version, signal, received_ns, tenant })
    }
}

fn corrupt(message: &str) -> Error {
    Error::corrupt(format!("batch: {message}"))
}

#[cfg(test)]
mod tests;
