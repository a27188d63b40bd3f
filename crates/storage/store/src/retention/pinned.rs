//! Retention of blocks that overlap a pin: they are rewritten without the expired rows that are not pinned.
//!
//! The pinned rows that remain have expired too, so the catalogue cannot tell a trimmed block from one that still needs trimming.
//! A process therefore reads such a block once, and remembers a hash of the pins and rules under which there was nothing to
//! remove.

use super::RetentionStats;
use crate::block::{Block, BlockMeta};
use crate::block_cache::RoundTrips;
use crate::compact::{BlockCursor, CompactionMode, MergeError};
use crate::engine::Engine;
use crate::retention_rules::{RetentionRules, RowRetention};
use base::Result;
use hashbrown::{HashMap, HashSet};
use model::{BoxFuture, PinnedRows, ScanStats, Tenant};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Reads the pins of a tenant when one of its blocks first needs them.
pub struct PinReader<'e> {
    engine: &'e Engine,
    now_ns: i64,
    last: Option<(Tenant, Option<PinnedRows>)>,
}

impl<'e> PinReader<'e> {
    pub fn new(engine: &'e Engine, now_ns: i64) -> Self {
        Self { engine, now_ns, last: None }
    }

    /// The pins that overlap a block. `None` if they cannot be read.
    pub async fn overlapping(&mut self, meta: &BlockMeta) -> Option<PinnedRows> {
        if self.last.as_ref().is_none_or(|(tenant, _)| *tenant != meta.tenant) {
            self.last = Some((meta.tenant.clone(), self.engine.pinned_rows(&meta.tenant, self.now_ns).await));
        }
        Some(self.last.as_ref()?.1.as_ref()?.overlapping(meta.min_ns, meta.max_ns))
    }

    /// Whether the block is known to overlap no pin. Returns false if the pins cannot be read.
    pub async fn is_unpinned(&mut self, meta: &BlockMeta) -> bool {
        self.overlapping(meta).await.is_some_and(|pinned| pinned.is_empty())
    }

    /// Makes the next call read the pins again, because a pin may have been added during a rewrite.
    pub fn invalidate(&mut self) {
        self.last = None;
    }
}

impl Engine {
    /// Removes the rows beyond their retention period or the size limit from this node's blocks that overlap a pin. Pinned rows stay.
    pub(super) async fn trim_pinned_blocks(
        &self,
        now_ns: i64,
        mode: CompactionMode,
        done: &mut RetentionStats,
    ) -> Result<()> {
        let scope = self.retention_scope(mode);
        let mut blocks = self.own_blocks(scope).await?;
        let state = self.catalogue.state();
        let mut rules_by_tenant = self.retention_rules();
        self.trimmed_blocks.lock().retain(|name, (tenant, _)| state.has(tenant, name));
        let whole: HashSet<String> =
            self.expired_blocks(now_ns, scope).await?.whole.iter().map(|meta| meta.name.clone()).collect();
        let mut expired_rows = |meta: &BlockMeta| {
            expired_beside_pins(
                meta,
                rules_by_tenant.get(&meta.tenant).as_ref(),
                whole.contains(&meta.name),
                now_ns,
            )
        };
        blocks.retain(|meta| expired_rows(meta).is_some());
        let mut round = self.round("pinned_retention", scope, blocks);
        let mut pins = PinReader::new(self, now_ns);
        while let Some(meta) = round.next() {
            let pinned = pins.overlapping(&meta).await.filter(|pinned| !pinned.is_empty());
            let Some((expired, pinned)) = expired_rows(&meta).zip(pinned) else { continue };
            // `Some(None)`: the block is unchanged. `Some(Some(bytes))`: it was replaced by this many bytes.
            // `None`: the job has failed.
            match round.note(&meta, self.trim(&meta, expired, pinned, mode).await).await {
                Some(None) => continue,
                Some(Some(0)) => done.removed += 1,
                Some(Some(_)) => done.rewritten += 1,
                None => {}
            }
            pins.invalidate();
        }
        round.finish(())
    }

    /// Removes the oldest rows from the blocks of several days that are beyond the size limit.
    pub(super) async fn cut_blocks_beyond_size(
        &self,
        now_ns: i64,
        mode: CompactionMode,
        done: &mut RetentionStats,
    ) -> Result<()> {
        let scope = self.retention_scope(mode);
        let cut = self.expired_blocks(now_ns, scope).await?.cut;
        let kept_from_ns: HashMap<&str, i64> =
            cut.iter().map(|(meta, time_ns)| (&*meta.name, *time_ns)).collect();
        let mut round =
            self.round("size_retention", scope, cut.iter().map(|(meta, _)| meta.clone()).collect());
        while let Some(meta) = round.next() {
            let Some(pinned) = PinReader::new(self, now_ns).overlapping(&meta).await else { continue };
            let expired = RowRetention::before(&meta, kept_from_ns[&*meta.name]);
            let trimmed = round.note(&meta, self.trim(&meta, expired, pinned, mode).await).await;
            done.rewritten += usize::from(trimmed.flatten().is_some());
        }
        round.finish(())
    }

    /// Removes the `expired` rows of a block that are not `pinned`. Returns the remaining bytes; `None` if the block stays as it is.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn trim<'a>(
        &'a self,
        meta: &'a Arc<BlockMeta>,
        expired: RowRetention,
        pinned: PinnedRows,
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<Option<u64>>> {
        Box::pin(async move {
            // The block can be skipped if an earlier attempt under the same pins found nothing to remove,
            // either among these rows or among all rows.
            let hashes =
                [&expired, &RowRetention::all(meta)].map(|rows| rows.hash(meta) ^ pinned.fingerprint());
            if self.trimmed_blocks.lock().get(&meta.name).is_some_and(|(_, hash)| hashes.contains(hash)) {
                return Ok(None);
            }
            match self.try_trim(meta, Arc::new(expired), pinned, mode).await {
                Ok(None) => {}
                Ok(remaining_bytes) => return Ok(remaining_bytes),
                Err(error) => {
                    self.give_up_unless_passing("remove expired data from a pinned block", meta, error)?
                }
            }
            self.trimmed_blocks.lock().insert(meta.name.clone(), (meta.tenant.clone(), hashes[0]));
            Ok(None)
        })
    }

    async fn try_trim(
        &self,
        meta: &Arc<BlockMeta>,
        expired: Arc<RowRetention>,
        pinned: PinnedRows,
        mode: CompactionMode,
    ) -> Result<Option<u64>, MergeError> {
        // Compaction holds this lock too, so that only one store at a time needs the memory for a rewrite.
        let _turn = self.unmergeable_blocks.lock().await;
        if !self.catalogue.state().has(&meta.tenant, &meta.name) {
            return Ok(None);
        }
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let deletion = pinned.exempt_from(expired.clone());
        let budget = self.compaction_memory.clone();
        let open = move || -> Result<_> {
            let (with_expired, kept) = choose_streams(&block, &expired, &pinned)?;
            Ok((
                BlockCursor::new(block.clone(), &with_expired, &budget)?,
                BlockCursor::new(block, &kept, &budget)?,
            ))
        };
        let (with_expired, kept) = self.pool.run(open).await??;
        if kept.row_count() == meta.rows && !self.has_rows_of(with_expired, &deletion).await? {
            return Ok(None);
        }
        let remaining = self.write_remaining(vec![kept], Some(deletion), mode).await?.metas;
        let remaining_bytes: u64 = remaining.iter().map(|meta| meta.size_bytes).sum();
        if !self.replace_one(meta, remaining).await? {
            return Ok(None);
        }
        match remaining_bytes {
            0 => self.metrics.blocks_retired.inc(),
            _ => self.metrics.blocks_rewritten.inc(),
        }
        tracing::info!(
            tenant = %meta.tenant, block = meta.name, remaining_bytes,
            "removed the expired data of a block, except the pinned data"
        );
        Ok(Some(remaining_bytes))
    }
}

/// Returns the expired rows of a block that overlaps a pin, before the pinned rows are exempted. `is_whole` means that retention
/// would remove the whole block if there were no pin.
pub(super) fn expired_beside_pins(
    meta: &BlockMeta,
    rules: Option<&Arc<RetentionRules>>,
    is_whole: bool,
    now_ns: i64,
) -> Option<RowRetention> {
    match rules {
        _ if is_whole => Some(RowRetention::all(meta)),
        Some(rules) if rules.first_expiry_ns(meta) <= now_ns => {
            Some(RowRetention::daily(rules, meta, now_ns))
        }
        _ => None,
    }
}

/// Returns the ordinals of the streams that have expired rows, and of the streams that may keep rows.
fn choose_streams(
    block: &Block,
    expired: &RowRetention,
    pinned: &PinnedRows,
) -> Result<(Vec<u32>, Vec<u32>)> {
    let mut with_expired = Vec::new();
    let mut kept = BTreeSet::new();
    for selection in &pinned.0 {
        kept.extend(block.matching_streams(&selection.matchers, selection.range)?);
    }
    for (ordinal, [first, last]) in (0..).zip(expired.expired_ends(block)?) {
        with_expired.extend(first.then_some(ordinal));
        kept.extend((!last).then_some(ordinal));
    }
    Ok((with_expired, kept.into_iter().collect()))
}
