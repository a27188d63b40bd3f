//! Batches: rows of one tenant and signal, encoded once when a push is admitted (`docs/format/batch.md`).
//!
//! The write-ahead log stores these bytes as they are, and replay decodes them, so nothing is encoded twice.

use crate::labels::LabelsRef;
use crate::signal::Signal;
use crate::tenant::Tenant;
use crate::varint;
use base::{Error, Result};
use bytes::Bytes;
use std::sync::Arc;

mod buffer_pool;
mod build;
mod rows;
mod split;
mod version_1;

pub use build::BatchBuilder;
use rows::StreamSummary;
pub use rows::{BatchStream, RowHeader, RowHeaders, Rows};
pub use split::BatchPart;

/// First bytes of a batch.
const MAGIC: &[u8; 3] = b"TFB";
/// Version of the layout that is written. Version 1 is read, too.
const VERSION: u8 = 2;

/// An encoded batch that was checked. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Batch {
    tenant: Tenant,
    signal: Signal,
    received_ns: i64,
    /// Not encoded: it only matters for admission.
    is_backfill: bool,
    /// Not encoded, either.
    is_import: bool,
    /// Not encoded, either.
    leaders: u64,
    row_count: u64,
    /// The whole batch, header included.
    bytes: Bytes,
    /// Length of the header: position of the first stream in `bytes`.
    header_len: usize,
    /// One for each stream.
    summaries: Arc<[StreamSummary]>,
}

impl Batch {
    /// Decodes a batch. Everything is checked here, so that iterating over streams and rows cannot fail later.
    /// A batch of version 1 is converted to the current version.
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
            other => {
                return Err(corrupt(&format!("version {other} is not known; this program reads 1 and 2")));
            }
        }
        let (mut summaries, mut row_count) = (Vec::new(), 0u64);
        while !rest.is_empty() {
            let stream = BatchStream::take(&mut rest, StreamSummary::default())
                .ok_or_else(|| corrupt("cut stream"))?;
            LabelsRef::check(stream.labels.bytes())?;
            summaries.push(stream.check()?);
            row_count += stream.row_count;
        }
        let summaries = summaries.into();
        let (is_backfill, leaders) = (false, 1);
        Ok(Self {
            tenant,
            signal,
            received_ns,
            is_backfill,
            is_import: false,
            leaders,
            row_count,
            bytes,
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

    /// Whether the rows were written long ago and are loaded now, so that their rate says nothing about their source.
    pub fn is_backfill(&self) -> bool {
        self.is_backfill
    }

    /// Marks the rows as written long ago.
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

    /// Number of nodes over which the streams of the tenant are spread. Each of them has to keep its part of the tenant's limits.
    pub fn leaders(&self) -> u64 {
        self.leaders
    }

    /// Sets the result of [`Batch::leaders`], which is 1 otherwise.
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

    /// The encoded batch.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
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

    /// A copy without the streams at `positions`, which ascend.
    #[must_use]
    pub fn without_streams(&self, positions: &[usize]) -> Self {
        let mut out = self.bytes[..self.header_len].to_vec();
        let (mut summaries, mut row_count) = (Vec::new(), 0);
        for (at, stream) in self.streams().enumerate() {
            if positions.binary_search(&at).is_err() {
                out.extend_from_slice(stream.bytes());
                summaries.push(stream.summary);
                row_count += stream.row_count;
            }
        }
        Self { row_count, bytes: out.into(), summaries: summaries.into(), ..self.clone() }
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
