//! Retention: removes rows that are older than the retention period of their tenant or stream, and the oldest
//! blocks if the total size of the blocks exceeds its limit.
//!
//! A block whose rows have all expired is removed from the catalogue at once. Its object is deleted later, because
//! running queries may still read it. If only some streams or rows of a block have expired, the block is rewritten without
//! them (`Engine::drop_expired_streams`). So is a block that overlaps a pin.

pub mod pinned;
pub mod preview;
mod streams;
mod tenant_rules;
pub mod total;

use crate::block::BlockMeta;
use crate::catalogue::{Change, NameHash, State, Tombstone};
use crate::compact::{CompactionMode, DayScope};
use crate::engine::Engine;
use crate::sync_points::SyncPoint;
use base::Result;
use base::unit::{DAY_NS, MINUTE_NS, Period};
use model::{BoxFuture, PinnedRows, Tenant};
use pinned::PinReader;
use std::sync::Arc;
use tenant_rules::RulesByTenant;

/// Time within which other nodes learn of a block's removal and finish their queries. A compactor deletes an
/// object only after it has known the tombstone for this long. If it waited for the whole
/// `compactor.retention_delete_delay`, a compactor that often restarts would never delete anything.
const LAST_READ_NS: i64 = 20 * MINUTE_NS;

/// Delay before removed blocks are deleted if space is short. Queries that read them have usually ended by
/// then.
pub(crate) const DELETE_DELAY: Period = Period::seconds(60);

/// Result of applying retention.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionStats {
    /// Blocks removed from the catalogue.
    pub removed: usize,
    /// Blocks rewritten without some of their streams.
    pub rewritten: usize,
    /// Objects deleted from the bucket.
    pub deleted: usize,
}

/// Blocks that lose all or some of their rows.
#[derive(Debug, Default)]
struct ExpiredBlocks {
    /// Blocks whose rows have all expired, by tenant.
    whole: Vec<Arc<BlockMeta>>,
    /// Blocks of several days that are beyond the size limit, each with the time of the oldest row that it keeps.
    cut: Vec<(Arc<BlockMeta>, i64)>,
}

/// Chooses the oldest rows that must be removed so that the other blocks have at most `size_max` bytes.
///
/// An import leaves blocks that hold history beside current rows. It is unknown how their size is spread over
/// their days, so they lose the older half of their time in each pass until they fit.
fn beyond_size(mut blocks: Vec<Arc<BlockMeta>>, size_max: u64) -> ExpiredBlocks {
    // Blocks are ranked newest first, by their last row or by the end of their first 24 hours, whichever is
    // earlier. A block with history and current rows therefore counts as old.
    let first_day_end_ns = |meta: &BlockMeta| meta.max_ns.min(meta.min_ns.saturating_add(DAY_NS));
    blocks.sort_by_key(|meta| std::cmp::Reverse(first_day_end_ns(meta)));
    let mut size = 0;
    let kept = blocks.iter().take_while(|meta| {
        size += meta.size_bytes;
        size <= size_max
    });
    let kept = kept.count();
    let beyond = blocks.split_off(kept);
    let mut expired = ExpiredBlocks::default();
    let expired_until_ns = beyond.first().map_or(i64::MIN, |newest| first_day_end_ns(newest));
    for meta in beyond {
        if meta.max_ns <= expired_until_ns {
            expired.whole.push(meta);
        } else {
            let kept_from_ns = meta.min_ns.midpoint(meta.max_ns).max(expired_until_ns);
            expired.cut.push((meta, kept_from_ns));
        }
    }
    expired
}

/// Chooses the `blocks` that are beyond their period at `now_ns`, or beyond `size_max`.
fn expired_blocks(
    blocks: Vec<Arc<BlockMeta>>,
    rules_by_tenant: &mut RulesByTenant<'_>,
    size_max: u64,
    now_ns: i64,
) -> ExpiredBlocks {
    let (beyond_period, kept): (Vec<_>, Vec<_>) = blocks.into_iter().partition(|meta| {
        rules_by_tenant.get(&meta.tenant).is_some_and(|rules| rules.has_expired(meta, now_ns))
    });
    let mut expired = if size_max > 0 { beyond_size(kept, size_max) } else { ExpiredBlocks::default() };
    expired.whole.extend(beyond_period);
    expired.whole.sort_by(|a, b| a.tenant.cmp(&b.tenant));
    expired
}

impl Engine {
    /// Whether retention runs now.
    pub(crate) fn has_retention(&self) -> bool {
        (self.size_limits)().is_enabled
    }

    /// Current rules of all tenants.
    pub(crate) fn retention_rules(&self) -> RulesByTenant<'_> {
        RulesByTenant::new(&self.limits, self.signal, self.parse_selector)
    }

    /// Rows of `tenant` that are pinned at `now_ns`. `None` if the pins cannot be read; no row may be removed then.
    pub async fn pinned_rows(&self, tenant: &Tenant, now_ns: i64) -> Option<PinnedRows> {
        let Some(pins) = &self.pins else { return Some(PinnedRows::default()) };
        let pinned = pins.pinned_rows(tenant, self.signal, now_ns).await;
        if let Err(error) = &pinned {
            tracing::error!(
                %tenant, %error,
                "cannot read the pins; no data of this tenant expires until the pins can be read"
            );
            // An outage of the bucket has its own alert.
            if error.kind() != base::ErrorKind::Unavailable {
                self.metrics.compaction_failures.inc();
            }
        }
        pinned.ok()
    }

    /// Returns the days that retention covers in `mode`. The leader applies a size limit to the days of all
    /// compactors. If each compactor applied the limit to its own days, older blocks would fit again as soon
    /// as a larger block was removed, and the history would get gaps.
    fn retention_scope(&self, mode: CompactionMode) -> DayScope {
        let applies_size_limit =
            (self.size_limits)().block_bytes[self.signal] > 0 && self.division.leads(self.signal);
        if applies_size_limit { DayScope::All } else { mode.scope() }
    }

    /// The blocks of `scope` that are beyond their period at `now_ns`, or beyond the size limit if that scope has all days.
    async fn expired_blocks(&self, now_ns: i64, scope: DayScope) -> Result<ExpiredBlocks> {
        let size_max = if scope == DayScope::All { (self.size_limits)().block_bytes[self.signal] } else { 0 };
        if size_max > 0 && self.division.shares(self.signal) {
            // Another compactor may just have made room.
            self.catalogue.refresh().await?;
        }
        Ok(expired_blocks(self.own_blocks(scope).await?, &mut self.retention_rules(), size_max, now_ns))
    }

    /// Whether retention removes this whole block in its next round. Its object may be gone already, which is
    /// no loss. Every process has to decide that by itself, because a full bucket accepts no catalogue entry
    /// that could announce it.
    pub(crate) fn has_expired<'a>(&'a self, meta: &'a BlockMeta) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            if !self.has_retention() || !self.clock.has_confirmed_time() {
                return false;
            }
            let now_ns = self.clock.confirmed_ns();
            let state = self.catalogue.state();
            let size_max = (self.size_limits)().block_bytes[self.signal];
            // A partial state is safe here: the missing blocks could only make more blocks expire.
            let blocks = if size_max > 0 && state.has(&meta.tenant, &meta.name) {
                state.known_blocks().cloned().collect()
            } else {
                vec![Arc::new(meta.clone())]
            };
            let whole = expired_blocks(blocks, &mut self.retention_rules(), size_max, now_ns).whole;
            whole.iter().any(|one| one.name == meta.name)
                && PinReader::new(self, now_ns).is_unpinned(meta).await
        })
    }

    /// Removes the blocks of this process's days that are beyond their retention period or the size limit at
    /// `now_ns`. The leader then deletes the objects that were removed long enough ago.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Blocks that were already removed stay removed.
    pub fn retain(&self, now_ns: i64) -> BoxFuture<'_, Result<RetentionStats>> {
        Box::pin(async move {
            let mut removed = Vec::new();
            let mut pins = PinReader::new(self, now_ns);
            for meta in
                self.expired_blocks(now_ns, self.retention_scope(CompactionMode::Background)).await?.whole
            {
                if pins.is_unpinned(&meta).await {
                    removed.push(Tombstone {
                        tenant: meta.tenant.clone(),
                        name: meta.name.clone(),
                        at_ns: now_ns,
                    });
                }
            }
            let mut done = RetentionStats { removed: removed.len(), ..RetentionStats::default() };
            if !removed.is_empty() {
                tracing::info!(
                    blocks = removed.len(),
                    "removing blocks that are beyond their retention period or size"
                );
                self.remove_blocks(removed).await?;
            }
            if self.division.leads(self.signal) {
                done.deleted = self.delete_removed(now_ns).await?;
            }
            Ok(done)
        })
    }

    /// Deletes the objects of blocks that were removed at least `compactor.retention_delete_delay` before
    /// `now_ns`, and returns their number. A full bucket shortens that delay.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. The next call deletes the remaining objects.
    pub fn delete_removed(&self, now_ns: i64) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            let usual = self.config.compactor.retention_delete_delay;
            self.delete_removed_after(now_ns, if self.bucket.is_full() { DELETE_DELAY } else { usual }).await
        })
    }

    /// Begins to measure the age of new tombstones, so that their objects need not wait for a further round.
    pub(crate) fn note_tombstones(&self) {
        if self.division.takes_part(self.signal) {
            self.tombstones_known_for(&self.catalogue.state(), 0);
        }
    }

    /// Returns the tombstones that this process has known for at least `age_ns`, and records when it first
    /// saw the new ones. Their timestamps are not used, because the writer's clock may have been behind.
    fn tombstones_known_for<'s>(&self, state: &'s State, age_ns: i64) -> Vec<&'s Tombstone> {
        let now_ns = self.clock.monotonic_ns();
        let mut seen_ns = self.tombstones_seen_ns.lock();
        let before = std::mem::take(&mut *seen_ns);
        let mut known = Vec::new();
        for tombstone in state.tombstones() {
            let key = (NameHash::of(&tombstone.name), tombstone.at_ns);
            let since_ns = before.get(&key).copied().unwrap_or(now_ns);
            seen_ns.insert(key, since_ns);
            known.extend((now_ns >= since_ns + age_ns).then_some(tombstone));
        }
        known
    }

    /// Like [`Engine::delete_removed`], for blocks that were removed at least `delay` ago.
    ///
    /// # Errors
    /// Errors of [`Engine::delete_removed`].
    pub fn delete_removed_after(&self, now_ns: i64, delay: Period) -> BoxFuture<'_, Result<usize>> {
        Box::pin(async move {
            let delay_ns = delay.min(self.config.compactor.retention_delete_delay).ns();
            if self.clock.since_confirmed_jump_ns() < delay_ns {
                // Tombstones from before the jump look old, although queries may still read their blocks.
                return Ok(0);
            }
            let is_due = |tombstone: &&Tombstone| now_ns.saturating_sub(tombstone.at_ns) >= delay_ns;
            let is_alone = self.bucket.other_servers() == bucket::OtherServers::None;
            if is_alone && !self.catalogue.state().tombstones().any(|tombstone| is_due(&tombstone)) {
                return Ok(0);
            }
            // Another process may have deleted the object and put the same block again. Without the refresh, this
            // would delete the new object.
            self.catalogue.refresh().await?;
            let state = self.catalogue.state();
            let mut deleted = Vec::new();
            let has_other_readers = !is_alone && self.peers.get().is_some();
            let known_ns = if has_other_readers { delay_ns.min(LAST_READ_NS) } else { 0 };
            let mut due = self.tombstones_known_for(&state, known_ns);
            due.retain(is_due);
            for tombstone in due {
                self.bucket.delete(&tombstone.name).await?;
                self.block_cache.remove(&tombstone.name);
                deleted.push(tombstone.name.clone());
            }
            let count = deleted.len();
            if count > 0 {
                self.sync_points.reach(SyncPoint::ObjectDeleted).await;
                self.catalogue.commit(&Change { deleted, ..Change::default() }).await?;
            }
            Ok(count)
        })
    }
}
