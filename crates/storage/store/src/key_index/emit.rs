//! Stores the keys of the blocks that this process writes, so that no process has to read these blocks for an index.
//!
//! ```text
//! seal a page: collect its keys ─▶ put the block: keep them in memory ─▶ commit ─▶ in the background: one index of several blocks
//! ```
//!
//! A flush only computes. It sends no request for its keys, and continues without them after any error.

use super::{BLOCKS_MIN, TIMEOUT};
use crate::block::{Block, BlockMeta};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::head::Head;
use crate::loaded_indexes::BlockIndex;
use base::Result;
use bytes::Bytes;
use model::{BoxFuture, Tenant, TimeRange};
use page::index_keys::BlockKeys;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

/// Keys that wait to be stored take at most this many bytes, and this fraction of the memory for compaction.
const PENDING_BYTES_MAX: u64 = 64 << 20;
const PENDING_SHARE: u64 = 4;
/// The lowest compression ratio that is expected of a block. Key classes with a size limit get only as many
/// keys as a block with this ratio would, even if the block turns out larger.
const COMPRESSION_RATIO_MIN: u64 = 3;
/// Interval between the merges for busy tenants, and the pause after keys could not be stored.
const INTERVAL: Duration = Duration::from_secs(60);

/// Stores the keys of new blocks. Once a minute, it frees memory and merges the small indexes of busy tenants.
pub async fn run_key_loops(engine: &Engine) {
    let storing = async {
        loop {
            if engine.bucket.outage().is_none()
                && let Err(error) = engine.store_keys(CompactionMode::Background).await
            {
                tracing::warn!(%error, "cannot store the keys of new blocks; will try again");
                tokio::time::sleep(INTERVAL).await;
            }
            tokio::time::sleep(engine.config.tuning.tick.duration()).await;
        }
    };
    let merging = async {
        loop {
            tokio::time::sleep(INTERVAL).await;
            engine.key_indexes.free_memory(engine.clock.now_ns());
            if let Err(error) = engine.merge_new_indexes().await {
                tracing::warn!(%error, "cannot compact new key indexes; will try again");
            }
        }
    };
    let ((), ()) = tokio::join!(storing, merging);
}

impl Engine {
    /// Whether a block with `raw_bytes` of rows gets an index from its writer. Without compaction, nothing would merge these indexes.
    fn emits_keys(&self, raw_bytes: u64) -> bool {
        raw_bytes >= self.full_block_bytes() && self.config.compactor.compaction_interval.ns() > 0
    }

    pub(super) fn pending_bytes_max(&self) -> u64 {
        (self.memory.merge_bytes / PENDING_SHARE).min(PENDING_BYTES_MAX)
    }

    /// Total size of the rows with keys in a frozen `head`.
    ///
    /// # Errors
    /// Errors of [`base::Pool::run`].
    pub async fn bytes_with_keys(&self, head: &Arc<Head>) -> Result<u64> {
        if !BlockKeys::needs_rows(self.signal) {
            return Ok(0);
        }
        let head = head.clone();
        let sum = move || {
            head.stream_stats(&[], TimeRange::ALL)
                .iter()
                .flat_map(|(_, runs)| runs)
                .map(|run| run.bytes)
                .sum()
        };
        self.pool.run(sum).await
    }

    /// Returns a collector for the keys of the next block. `raw_bytes` is the size of all rows to write, and
    /// `written` are the blocks that are finished. `None` if the block will be so small that it is compacted
    /// with others.
    pub fn key_collector(&self, raw_bytes: u64, written: &[BlockMeta]) -> Option<Box<BlockKeys>> {
        let left_bytes = raw_bytes.saturating_sub(written.iter().map(|meta| meta.raw_bytes).sum());
        let size_bytes_max = left_bytes.min(self.config.tuning.block_bytes.0) / COMPRESSION_RATIO_MIN;
        self.emits_keys(left_bytes).then(|| Box::new(BlockKeys::new(self.signal, size_bytes_max)))
    }

    /// Keeps the keys of a new block with the content `object` until they are stored. `keys` were collected
    /// from its rows.
    pub fn keep_keys<'a>(
        &'a self,
        meta: &'a BlockMeta,
        object: Bytes,
        keys: Option<Box<BlockKeys>>,
    ) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let only_labels =
                || (!BlockKeys::needs_rows(self.signal)).then(|| BlockKeys::new(self.signal, 0));
            let Some(keys) =
                keys.map(|keys| *keys).or_else(only_labels).filter(|_| self.emits_keys(meta.raw_bytes))
            else {
                return;
            };
            let own = meta.clone();
            let index = move || {
                // A copy, so that the memory of the object is free before the keys are sorted.
                let tail = Bytes::copy_from_slice(&super::build::slice(&object, &own.tail_range())?);
                drop(object);
                BlockIndex::new(&Block::open(own, &tail)?, keys)
            };
            match self.pool.run(index).await.flatten() {
                Ok(index) => {
                    if !self.key_indexes.pending.add(
                        meta,
                        index,
                        self.pending_bytes_max(),
                        self.clock.now_ns(),
                    ) {
                        tracing::warn!(
                            block = meta.name,
                            "too many keys wait to be stored; the block will be read for its key index"
                        );
                    }
                }
                Err(error) => {
                    tracing::warn!(block = meta.name, %error, "cannot collect keys; the block will be read for its key index");
                }
            }
        })
    }

    /// Stores the keys of committed blocks: the keys that are due, or all keys if the call is forced. The
    /// future can be dropped at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. The keys then stay in memory.
    pub fn store_keys(&self, mode: CompactionMode) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let pending = &self.key_indexes.pending;
            let _turn = pending.storing.lock().await;
            let state = self.catalogue.state();
            let now_ns = self.clock.now_ns();
            pending.update(|tenant, name| state.has(tenant, name), now_ns);
            let is_large = |tenant: &Tenant| {
                !state.is_complete() || state.blocks_of(tenant).is_some_and(|all| all.len() >= BLOCKS_MIN)
            };
            let bytes_max = if mode == CompactionMode::Forced { 0 } else { self.pending_bytes_max() / 2 };
            for (tenant, blocks) in pending.due(is_large, bytes_max, now_ns) {
                let index = self.write_index_of_blocks(&tenant, blocks, CompactionMode::Forced).await?;
                pending.mark_stored(&tenant, &index.manifest);
                self.key_indexes.of(&tenant).replace(&[], Some(&index), self.clock.now_ns());
                self.key_indexes.has_new_index.store(true, Relaxed);
            }
            Ok(())
        })
    }

    /// Stores all keys, unless that takes long.
    pub async fn store_keys_before_exit(&self) {
        let stored = tokio::time::timeout(TIMEOUT, self.store_keys(CompactionMode::Forced)).await;
        if !matches!(stored, Ok(Ok(()))) {
            tracing::warn!("cannot store the keys of the last blocks; they will be read for their key index");
        }
    }
}
