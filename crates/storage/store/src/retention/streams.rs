//! Retention by stream: rewrites blocks that hold expired streams beside others.
//!
//! ```text
//! blocks that are due ─▶ open ─▶ which streams have expired? ─▶ copy the others into a new block ─▶ replace the old one
//! ```
//!
//! If a stream has both expired and newer rows, the expired rows wait up to a day for the others, and are
//! then removed on their own. A rewrite is a compaction of one block. An interrupted one changes nothing.

use super::RetentionStats;
use super::pinned::PinReader;
use crate::block::{Block, BlockMeta, Downsampling};
use crate::block_cache::RoundTrips;
use crate::catalogue::Tombstone;
use crate::compact::{BlockCursor, CompactionMode, MergeError};
use crate::engine::Engine;
use crate::retention_rules::{BlockRetention, NextExpiry, RetentionRules, RowRetention};
use crate::sync_points::SyncPoint;
use base::Result;
use model::{BoxFuture, Deletion, PinnedRows, ScanStats};
use std::sync::Arc;

/// Returns the catalogue mark which records that the row-level rules with `due_hash` were applied to the
/// block, or `None` if the block already has this mark. The mark is a `Downsampling` with an interval of 0.
pub(super) fn missing_mark(meta: &BlockMeta, due_hash: u64, pinned: &PinnedRows) -> Option<Downsampling> {
    let applied =
        Downsampling { interval_ns: 0, rules: due_hash ^ pinned.fingerprint(), has_segments: false };
    Some(applied).filter(|applied| meta.downsampled != Some(*applied))
}

impl Engine {
    /// Removes the streams that have expired at `now_ns` from blocks with other streams. The future can be dropped
    /// at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Blocks that were already rewritten stay so.
    pub fn drop_expired_streams(
        &self,
        now_ns: i64,
        mode: CompactionMode,
    ) -> BoxFuture<'_, Result<RetentionStats>> {
        Box::pin(async move {
            let mut schedule = self.retention_schedule.lock().await;
            let mut blocks = self.own_blocks(mode.scope()).await?;
            let mut rules_by_tenant = self.retention_rules();
            let mut before = std::mem::take(&mut *schedule);
            blocks.retain(|meta| {
                let Some(rules) = rules_by_tenant.get(&meta.tenant) else { return false };
                // A block that has expired as a whole is removed without being opened.
                if rules.first_expiry_ns(meta) > now_ns || rules.has_expired(meta, now_ns) {
                    return false;
                }
                // A schedule entry is kept, and its block skipped, if the rules are unchanged and its time
                // has not come.
                let later = before
                    .remove_entry(&meta.name)
                    .filter(|(_, due)| due.rules == rules && due.at_ns > now_ns);
                let is_due = later.is_none();
                schedule.extend(later);
                is_due
            });
            let mut done = RetentionStats::default();
            let mut pins = PinReader::new(self, now_ns);
            let mut round = self.round("stream_retention", mode.scope(), blocks);
            while let Some(meta) = round.next() {
                let Some(rules) = rules_by_tenant.get(&meta.tenant) else { continue };
                if !pins.is_unpinned(&meta).await {
                    continue;
                }
                let done_before = done;
                let result =
                    self.retain_streams(&meta, &rules, now_ns, mode, &mut done).await.or_else(|error| {
                        self.give_up_unless_passing("remove expired streams from a block", &meta, error)
                            .map(|()| i64::MAX)
                    });
                if done != done_before || result.is_err() {
                    pins.invalidate();
                }
                if let Some(at_ns) = round.note(&meta, result).await {
                    schedule.insert(meta.name.clone(), NextExpiry { rules, at_ns });
                }
            }
            let trimmed = self.trim_pinned_blocks(now_ns, mode, &mut done).await;
            self.cut_blocks_beyond_size(now_ns, mode, &mut done).await.and(trimmed)?;
            round.finish(done)
        })
    }

    /// Removes rows that have expired by rules for single rows at `now_ns`. Returns the number of rewritten blocks. The future can be
    /// dropped at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Blocks that were already rewritten stay so.
    pub fn drop_expired_rows(&self, now_ns: i64, mode: CompactionMode) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            let mut blocks = self.own_blocks(mode.scope()).await?;
            let mut rules_by_tenant = self.retention_rules();
            let mut expired_rows = |meta: &BlockMeta| {
                let expired = RowRetention::new(&rules_by_tenant.get(&meta.tenant)?, meta, now_ns);
                Some((expired.due_hash(meta)?, expired))
            };
            blocks.retain(|meta| expired_rows(meta).is_some());
            let mut rewritten = 0;
            let mut pins = PinReader::new(self, now_ns);
            let mut round = self.round("row_retention", mode.scope(), blocks);
            while let Some(meta) = round.next() {
                let Some((due_hash, expired)) = expired_rows(&meta) else { continue };
                let Some(pinned) = pins.overlapping(&meta).await else { continue };
                if let Some(applied) = missing_mark(&meta, due_hash, &pinned) {
                    let result =
                        self.rewrite_rows(&meta, pinned.exempt_from(Arc::new(expired)), applied, mode).await;
                    rewritten += usize::from(round.note(&meta, result).await == Some(true));
                    pins.invalidate();
                }
            }
            round.finish(rewritten)
        })
    }

    /// Removes the expired streams of one block. Returns the time at which it has to be looked at again.
    async fn retain_streams(
        &self,
        meta: &Arc<BlockMeta>,
        rules: &Arc<RetentionRules>,
        now_ns: i64,
        mode: CompactionMode,
        done: &mut RetentionStats,
    ) -> Result<i64, MergeError> {
        if !self.catalogue.state().has(&meta.tenant, &meta.name) {
            return Ok(now_ns);
        }
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let opened = block.clone();
        let applied = rules.clone();
        let (kept, rows) = match self.pool.run(move || applied.apply(&opened, now_ns)).await?? {
            BlockRetention::Unchanged { until_ns } => return Ok(until_ns),
            BlockRetention::Expired => {
                let tenant = meta.tenant.clone();
                let name = meta.name.clone();
                self.remove_blocks(vec![Tombstone { tenant, name, at_ns: self.clock.confirmed_ns() }])
                    .await?;
                tracing::info!(tenant = %meta.tenant, block = meta.name, "removed a block whose streams have all expired");
                done.removed += 1;
                return Ok(now_ns);
            }
            BlockRetention::Partial(kept) => (kept, None),
            BlockRetention::Rows => {
                let expired: Arc<dyn Deletion> = Arc::new(RowRetention::new(rules, meta, now_ns));
                ((0..meta.streams).collect(), Some(expired))
            }
        };
        if self.rewrite(meta, block, kept, rows, mode).await? {
            done.rewritten += 1;
        }
        // The block is not looked at again, unless it could not be replaced.
        Ok(now_ns)
    }

    /// Replaces a block by one with only the streams `kept`, and without the `expired` rows. Returns false if another process was faster.
    async fn rewrite(
        &self,
        meta: &Arc<BlockMeta>,
        block: Arc<Block>,
        kept: Vec<u32>,
        expired: Option<Arc<dyn Deletion>>,
        mode: CompactionMode,
    ) -> Result<bool, MergeError> {
        // Held during compaction as well, so that only one store at a time needs the memory for it.
        let _turn = self.unmergeable_blocks.lock().await;
        let streams = kept.len();
        let budget = self.compaction_memory.clone();
        let input = self.pool.run(move || BlockCursor::new(block, &kept, &budget)).await??;
        let output = self.write_remaining(vec![input], expired, mode).await?;
        let rows: u64 = output.metas.iter().map(|meta| meta.rows).sum();
        if !self.replace_one(meta, output.metas).await? {
            return Ok(false);
        }
        self.sync_points.reach(SyncPoint::Committed).await;
        self.metrics.blocks_rewritten.inc();
        tracing::info!(
            tenant = %meta.tenant, block = meta.name,
            streams = u64::from(meta.streams) - streams as u64, rows = meta.rows.saturating_sub(rows),
            "removed expired data from a block"
        );
        Ok(true)
    }
}
