//! Turns runs, which come in any order, into blocks.

use super::Export;
use crate::file::check_size;
use base::{Lease, Pool, Result};
use bytes::Bytes;
use model::{Labels, RowColumns, Signal, Stream, Tenant};
use redact::Redactor;
use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Maximum size of a block's rows in bytes, and the divisor that limits them to a share of the memory budget.
const BLOCK_BYTES_MAX: u64 = 32 << 20;
const MEMORY_SHARES: u64 = 8;

/// Number of copies of a block's rows during encoding: the original, the redacted and the concatenated rows.
const COPIES: u64 = 3;

/// Memory of a run besides its rows and labels.
const RUN_BYTES: u64 = 256;

/// Encodes streams and their sorted rows as a block. The range gives the times at which the rows were received.
pub type BlockEncoder =
    fn(Tenant, Signal, Vec<(Arc<Stream>, RowColumns)>, RangeInclusive<i64>) -> Result<Bytes>;

type Runs = Vec<(Arc<Stream>, RowColumns)>;

pub struct BlockWriter {
    encoder: BlockEncoder,
    redactor: Option<Arc<Redactor>>,
    pool: Pool,
    /// The arrival time recorded in the blocks.
    received_ns: i64,
    block_bytes: u64,
    pending: Runs,
    pending_memory: Lease,
    blocks: Vec<Bytes>,
    block_memory: Lease,
}

impl BlockWriter {
    pub fn new(export: &Export) -> Result<Self> {
        Ok(Self {
            encoder: export.encoder,
            redactor: export.redactor.clone(),
            pool: export.pool.clone(),
            received_ns: export.manifest.range().end_ns,
            block_bytes: BLOCK_BYTES_MAX.min(export.memory.limit_bytes() / MEMORY_SHARES),
            pending: Vec::new(),
            pending_memory: export.memory.lease(0)?,
            blocks: Vec::new(),
            block_memory: export.memory.lease(0)?,
        })
    }

    /// Adds a run. All runs until the next [`BlockWriter::flush`] must be of one signal.
    pub async fn add(&mut self, signal: Signal, stream: Arc<Stream>, rows: RowColumns) -> Result<()> {
        if rows.is_empty() {
            return Ok(());
        }
        let bytes = COPIES * rows.held_bytes() + RUN_BYTES + stream.labels.bytes().len() as u64;
        self.pending_memory.grow(bytes)?;
        self.pending.push((stream, rows));
        if self.pending_memory.bytes() >= COPIES * self.block_bytes {
            self.flush(signal).await
        } else {
            Ok(())
        }
    }

    /// Encodes the pending runs as a block.
    pub async fn flush(&mut self, signal: Signal) -> Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let runs = std::mem::take(&mut self.pending);
        let redactor = self.redactor.clone();
        let encoder = self.encoder;
        let received_ns = self.received_ns;
        let encode = move || {
            let streams = by_stream(signal, runs, redactor.as_deref())?;
            // The encoder reserves much more than a small block takes.
            let block = encoder(Tenant::single(), signal, streams, received_ns..=received_ns)?;
            Ok::<_, base::Error>(Bytes::copy_from_slice(&block))
        };
        let block = self.pool.run(encode).await??;
        self.pending_memory.resize(0)?;
        check_size(self.block_memory.bytes() + block.len() as u64)?;
        self.block_memory.grow(block.len() as u64)?;
        self.blocks.push(block);
        Ok(())
    }

    pub fn finish(self) -> (Vec<Bytes>, Lease) {
        (self.blocks, self.block_memory)
    }
}

/// Merges the runs so that each stream appears once, with its rows sorted by time.
fn by_stream(signal: Signal, runs: Runs, redactor: Option<&Redactor>) -> Result<Runs> {
    let mut streams = HashMap::<Labels, Vec<RowColumns>>::new();
    for (stream, rows) in runs {
        base::pool::check_cancelled()?;
        let rows = match redactor {
            Some(redactor) => redactor.rows(signal, rows)?,
            None => rows,
        };
        streams.entry(stream.labels.clone()).or_default().push(rows);
    }
    let joined = streams.into_iter().map(|(labels, mut runs)| {
        runs.sort_by_key(|rows| (rows.ts_ns.first().copied(), rows.ts_ns.last().copied()));
        let labels = redactor.map_or_else(|| labels.clone(), |redactor| redactor.labels(labels.as_ref()));
        (Arc::new(Stream::new(labels)), RowColumns::concat(&runs.iter().collect::<Vec<_>>()))
    });
    Ok(joined.collect())
}
