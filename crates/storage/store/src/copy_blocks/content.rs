//! A whole block in memory, for a process that has no store.

use super::read_whole;
use crate::block::{Block, BlockMeta, BlockOptions};
use crate::compact::{BlockCursor, MergeError, MergeStep, MergeTarget, Merger};
use base::{ByteBudget, Error, ErrorKind, Result};
use bucket::Bucket;
use bytes::Bytes;
use model::{Deletion, RowColumns, ScanStats, Stream};
use page::ScanRequest;
use std::ops::Range;
use std::sync::Arc;

/// An open block with the bytes of its object. Damaged parts are skipped, as they are by queries.
pub struct BlockContent {
    pub block: Arc<Block>,
    bytes: Bytes,
}

fn unless_damaged<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::Corrupt => Ok(None),
        result => result.map(Some),
    }
}

fn slice(bytes: &Bytes, range: &Range<u64>) -> Result<Bytes> {
    let part = bytes.get(range.start as usize..range.end as usize);
    part.map(|part| bytes.slice_ref(part)).ok_or_else(|| Error::corrupt("a page lies outside of its block"))
}

impl BlockContent {
    /// Opens the object `bytes`; `None` if its tail is damaged.
    pub fn open(meta: &BlockMeta, bytes: &Bytes) -> Result<Option<Self>> {
        let block = slice(bytes, &meta.tail_range()).and_then(|tail| Block::open(meta.clone(), &tail));
        Ok(unless_damaged(block)?.map(|block| Self { block: Arc::new(block), bytes: bytes.clone() }))
    }

    /// Reads a block; `None` if it is lost. Reading ranges instead would write into the disk cache of the server.
    pub async fn read(bucket: &Bucket, meta: &BlockMeta) -> Result<Option<Self>> {
        read_whole(bucket, meta).await?.map_or(Ok(None), |bytes| Self::open(meta, &bytes))
    }

    pub fn ordinals(&self) -> Vec<u32> {
        (0..self.block.meta().streams).collect()
    }

    /// Calls `visit` with each run of the streams `ordinals`, which ascend.
    pub fn visit(&self, ordinals: &[u32], mut visit: impl FnMut(&Stream, &RowColumns)) -> Result<()> {
        let request = ScanRequest::all();
        for page in self.block.plan(ordinals, &request).pages {
            let runs = self
                .slices(&page.parts)
                .and_then(|parts| self.block.scan_page(&page, &parts, &request, &ScanStats::default()));
            for (ordinal, rows) in unless_damaged(runs)?.unwrap_or_default() {
                let stream = self.block.stream(ordinal)?;
                visit(&stream, &rows.into_plain());
            }
        }
        Ok(())
    }

    fn slices(&self, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        ranges.iter().map(|range| slice(&self.bytes, range)).collect()
    }

    /// Encodes the rows that `deletion` leaves, in the formats of this block.
    pub fn without(&self, deletion: Arc<dyn Deletion>) -> Result<Vec<(BlockMeta, Bytes)>> {
        // No memory budget is needed, because only one block is processed.
        let meta = self.block.meta();
        let budget = ByteBudget::unbounded("restore");
        let target = MergeTarget {
            tenant: meta.tenant.clone(),
            signal: meta.signal,
            received_ns: meta.received_min_ns..=meta.received_max_ns,
            limit_bytes: u64::MAX,
            stored_bytes_max: u64::MAX,
            is_limited_by_keys: false,
            options: BlockOptions { layout: self.block.layout(), is_dense: self.block.is_dense() },
            deletion: Some(deletion),
        };
        let input = BlockCursor::new(self.block.clone(), &self.ordinals(), &budget)?;
        let mut merger = Merger::new(target, vec![input], &budget)?;
        let mut blocks = Vec::new();
        loop {
            let (next, step) = merger.step();
            merger = next;
            match step.map_err(|(MergeError::Input(_, error) | MergeError::Other(error))| error)? {
                MergeStep::Continue => {}
                MergeStep::Fetch(input, ranges) => merger.add_fetched(input, self.slices(&ranges)?),
                MergeStep::Block(block) => {
                    blocks.push((BlockMeta { downsampled: meta.downsampled, ..block.meta }, block.bytes));
                }
                MergeStep::End => return Ok(blocks),
            }
        }
    }
}
