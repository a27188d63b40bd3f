//! Dense encoding: rewrites each old block once, with more CPU time than ingest has (`docs/internals/design/storage.md`).
//!
//! ```text
//! blocks that are old enough ─▶ merge of one block, with dense pages ─▶ clearly smaller? ─▶ replace the old one
//! ```
//!
//! An interrupted rewrite changes nothing. The catalogue says which blocks are done ([`BlockMeta::is_dense`]). Older releases
//! drop that field from their snapshots, so the pages of a dense block are marked too.

use super::merger::{MergeError, MergedBlock, Merger};
use super::{BlockCursor, CompactionMode};
use crate::block::BlockMeta;
use crate::catalogue::{Change, State};
use crate::engine::Engine;
use crate::sync_points::SyncPoint;
use base::Result;
use base::unit::DAY_NS;
use hashbrown::HashSet;
use model::BoxFuture;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Instant;

/// Smallest block that is rewritten. The requests for a smaller one would cost more than storing the saved bytes for years.
const SIZE_BYTES_MIN: u64 = 128 << 10;
/// A block is replaced if its dense form takes at most this percentage of its size.
const WORTH_PERCENT: u64 = 95;
/// A block that retention removes within this time is not rewritten.
const LIFETIME_NS_MIN: i64 = DAY_NS;
/// Blocks that are rewritten before the next ones are chosen, so that a long history does not hold up the blocks of new days.
const PLANNED_BLOCKS_MAX: usize = 256;

impl Engine {
    /// Rewrites the blocks that are due for the dense encoding, and returns the number of those that were replaced. Adds blocks that
    /// cannot be read to `failed`, and skips the blocks there. The future can be dropped at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Blocks that were already rewritten stay so.
    pub fn encode_old_blocks<'a>(
        &'a self,
        mode: CompactionMode,
        failed: &'a mut HashSet<String>,
    ) -> BoxFuture<'a, Result<usize>> {
        Box::pin(async move {
            let is_enabled = self.config.compactor.dense_encoding_after.ns() > 0
                && page::has_dense_encoding(self.signal)
                && self.bucket.may_write(bucket::StoredFormat::DensePages);
            if !is_enabled {
                return Ok(0);
            }
            let mut round =
                self.round("dense_encoding", mode.scope(), self.blocks_to_encode(mode, failed).await?);
            let mut replaced = 0usize;
            while let Some(meta) = round.next().filter(|meta| meta.size_bytes <= self.spare_bytes()) {
                let result = self.encode_block(&meta, mode).await.or_else(|error| {
                    self.give_up_unless_passing("encode a block densely", &meta, error)?;
                    failed.insert(meta.name.clone());
                    Ok(false)
                });
                if round.note(&meta, result).await == Some(true) {
                    replaced += 1;
                    if mode == CompactionMode::Background && replaced.is_multiple_of(PLANNED_BLOCKS_MAX) {
                        round.waiting = self.blocks_to_encode(mode, failed).await?.into();
                    }
                }
            }
            round.finish(replaced)
        })
    }

    /// The own blocks that are due. The newest come first, because they are stored for the longest time.
    async fn blocks_to_encode(
        &self,
        mode: CompactionMode,
        failed: &HashSet<String>,
    ) -> Result<Vec<Arc<BlockMeta>>> {
        let mut due = self.own_blocks(mode.scope()).await?;
        let (now_ns, compactor) = (self.clock.confirmed_ns(), &self.config.compactor);
        let mut rules_by_tenant = self.retention_rules();
        let mut expires_soon = |meta: &BlockMeta| {
            let rules = compactor.retention_enabled.then(|| rules_by_tenant.get(&meta.tenant)).flatten();
            rules.is_some_and(|rules| rules.has_expired(meta, now_ns.saturating_add(LIFETIME_NS_MIN)))
        };
        due.retain(|meta| {
            !meta.is_dense
                && meta.size_bytes >= SIZE_BYTES_MIN
                && now_ns.saturating_sub(meta.received_max_ns) >= compactor.dense_encoding_after.ns()
                && !failed.contains(&meta.name)
                && !expires_soon(meta)
        });
        due.sort_by_key(|meta| Reverse(meta.max_ns));
        Ok(due)
    }

    /// Replaces a block by its dense form, or notes in the catalogue that it stays. Returns whether it was replaced.
    async fn encode_block(&self, meta: &Arc<BlockMeta>, mode: CompactionMode) -> Result<bool, MergeError> {
        // Held during compaction as well, so that only one store at a time needs the memory for it.
        let _turn = self.unmergeable_blocks.lock().await;
        // If the block's entry in the catalogue has changed meanwhile, the block waits for the next round, because committing
        // the old `meta` would undo that change.
        let is_unchanged = |state: &State| state.loaded_block(&meta.tenant, &meta.name) == Some(meta);
        if !is_unchanged(&self.catalogue.state()) {
            return Ok(false);
        }
        let (began, blocks) = (Instant::now(), std::slice::from_ref(meta));
        let Some(dense) = self.build_dense(self.open_inputs(blocks).await?, meta, mode).await? else {
            let added = vec![BlockMeta { is_dense: true, ..(**meta).clone() }];
            self.catalogue.commit_when(&Change { added, ..Change::default() }, is_unchanged).await?;
            return Ok(false);
        };
        let dense = self.put_merged(dense).await?;
        let (from_bytes, to_bytes) = (meta.size_bytes, dense.size_bytes);
        if !self.replace(blocks, vec![dense]).await? {
            return Ok(false);
        }
        self.sync_points.reach(SyncPoint::Committed).await;
        self.metrics.dense_saved_bytes.add((from_bytes - to_bytes) as f64);
        tracing::info!(
            tenant = %meta.tenant, block = meta.name, from_bytes, to_bytes,
            seconds = began.elapsed().as_secs_f64(), "encoded a block densely"
        );
        Ok(true)
    }

    /// The dense form of the block `meta`, which `input` reads. `None` if the block is dense already, or would not be clearly smaller.
    async fn build_dense(
        &self,
        input: Vec<BlockCursor>,
        meta: &BlockMeta,
        mode: CompactionMode,
    ) -> Result<Option<MergedBlock>, MergeError> {
        if input.iter().any(|input| input.block.is_dense()) {
            return Ok(None);
        }
        let mut target = self.merge_target(&input)?;
        (target.options.is_dense, target.limit_bytes) = (true, u64::MAX);
        let mut merger = Merger::new(target, input, &self.compaction_memory)?;
        merger.next_keys = self.key_collector(meta.raw_bytes, &[]);
        let (_, block) = self.next_block(merger, mode).await?;
        // Rows are missing only if the labels need a second block, which is not worth it.
        Ok(block.filter(|MergedBlock { meta: dense, .. }| {
            dense.rows == meta.rows && dense.size_bytes * 100 <= meta.size_bytes * WORTH_PERCENT
        }))
    }
}
