//! Makes room on the disk of the blocks, as far as the settings allow it (`docs/internals/design/storage.md#disk-space`).
//!
//! The disk of the bucket has blocks of all signals. So blocks are chosen across all signals, oldest rows
//! first.

mod measure;
mod reserve;

pub use measure::{Disk, DiskKind, measure};

use crate::background::rewriting_interval;
use crate::block::BlockMeta;
use crate::catalogue::{Change, Tombstone};
use crate::compact::CompactionMode;
use crate::engine::{Engine, Phase};
use crate::retention::DELETE_DELAY;
use crate::retention::pinned::PinReader;
use crate::retention_rules::RowRetention;
use base::unit::DAY_NS;
use base::{ErrorReason, Result};
use model::{BoxFuture, PerSignal, PinnedRows};
use std::sync::Arc;

/// Blocks with rows younger than this are never removed to make room. Another program may have filled the
/// disk, and then deleting data would not help.
const KEPT_NS: i64 = DAY_NS;

/// Shrinks the cache and applies retention at once if the disk is nearly full, and removes blocks if
/// they exceed `retention.total`, or if `compactor.retention_free_space` is not free. `engines` has one engine
/// for each signal. They may still replay their logs.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], after all steps were tried. Blocks that were already removed stay removed.
pub fn make_room<'a>(engines: &'a [&'a Arc<Engine>]) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let Some(first) = engines.first() else { return Ok(()) };
        first.bucket.yield_disk_space().await;
        if !engines.iter().all(|engine| engine.has_read_catalogue()) {
            return Ok(());
        }
        let mut result = Ok(());
        let is_short = first.is_short_of_space();
        if is_short {
            for engine in engines {
                result = result.and(engine.delete_unneeded().await);
            }
        }
        if first.begins_total_check() || is_short {
            result = result.and(keep_within_total(engines, (first.size_limits)().total_bytes).await);
        }
        match missing_bytes(first).await {
            0 => result,
            missing_bytes => result.and(free(engines, missing_bytes).await),
        }
    })
}

/// Removes the oldest blocks of all signals until the rest has at most `total_bytes`, unless that is 0. The free
/// space plays no part, so the files of other programs cause no deletion.
async fn keep_within_total(engines: &[&Arc<Engine>], total_bytes: u64) -> Result<()> {
    if total_bytes == 0 || !engines.iter().any(|engine| engine.division.leads(engine.signal)) {
        return Ok(());
    }
    let mut blocks = Vec::new();
    let mut used_bytes = 0;
    for engine in engines {
        if engine.division.shares(engine.signal) {
            // Another compactor may just have made room.
            engine.catalogue.refresh().await?;
        }
        let state = engine.catalogue.complete_state().await?;
        blocks.extend(state.all_blocks().map(|meta| (meta.clone(), *engine)));
        used_bytes += engine.used_bytes();
    }
    if used_bytes <= total_bytes {
        return Ok(());
    }
    // The key indexes shrink with their blocks, so the blocks give only their share of the excess.
    let block_bytes: u64 = blocks.iter().map(|(meta, _)| meta.size_bytes).sum();
    let block_share = block_bytes as f64 / used_bytes as f64;
    let excess_bytes = ((used_bytes - total_bytes) as f64 * block_share).ceil() as u64;
    remove_up_to(engines, blocks, excess_bytes).await
}

/// Bytes by which the free space is below `compactor.retention_free_space`. A setting within the reserve would never take effect,
/// because pushes are rejected first, so it counts as a little more than the reserve.
async fn missing_bytes(engine: &Engine) -> u64 {
    let setting_bytes = (engine.size_limits)().free_bytes;
    let disk = engine.block_disk.clone();
    if setting_bytes == 0 {
        return 0;
    }
    let Some(space) = base::task::run_blocking(move || disk.measure()).await else { return 0 };
    let least_bytes = engine.reserve_bytes(space) + reserve::margin_bytes(space);
    setting_bytes.max(least_bytes).saturating_sub(space.free_bytes)
}

/// Removes the oldest blocks until `missing_bytes` are free, or will be when the objects of removed blocks are deleted.
///
/// # Errors
/// Errors of [`make_room`].
pub fn free<'a>(engines: &'a [&'a Arc<Engine>], missing_bytes: u64) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let mut blocks = Vec::new();
        let mut freed_bytes = 0;
        let mut result = Ok(());
        for engine in engines.iter().filter(|engine| engine.division.leads(engine.signal)) {
            let now_ns = engine.clock.confirmed_ns();
            engine.catalogue.complete_state().await?;
            engine.catalogue.refresh().await?;
            // The objects of removed blocks are counted before they are deleted, because `missing_bytes` was computed while
            // they still took space.
            for tombstone in engine.catalogue.state().tombstones() {
                freed_bytes += engine.bucket.size(&tombstone.name).await.unwrap_or(0);
            }
            result = result.and(engine.delete_removed_after(now_ns, DELETE_DELAY).await.map(drop));
            let state = engine.catalogue.state();
            // This uses the wall clock. By the confirmed time, all blocks since an unconfirmed step of the clock would be too
            // new to remove, and the disk would fill up.
            let kept_since_ns = engine.clock.now_ns().saturating_sub(KEPT_NS);
            let is_old = |meta: &&Arc<BlockMeta>| meta.max_ns < kept_since_ns;
            blocks.extend(state.all_blocks().filter(is_old).map(|meta| (meta.clone(), *engine)));
        }
        result.and(remove_up_to(engines, blocks, missing_bytes.saturating_sub(freed_bytes)).await)
    })
}

/// Removes the oldest of `blocks` except for their pinned rows, until that frees `missing_bytes`. Blocks of a
/// signal that another process leads are only counted, because that process makes the same choice.
async fn remove_up_to(
    engines: &[&Arc<Engine>],
    mut blocks: Vec<(Arc<BlockMeta>, &Arc<Engine>)>,
    missing_bytes: u64,
) -> Result<()> {
    blocks.sort_by_key(|(meta, _)| meta.max_ns);
    let mut readers = PerSignal::new(|_| None);
    let mut chosen = Vec::new();
    let mut freed_bytes = 0;
    let mut result = Ok(());
    for (meta, engine) in blocks {
        if freed_bytes >= missing_bytes {
            break;
        }
        let leads = engine.division.leads(engine.signal);
        let new_reader = || PinReader::new(engine, engine.clock.confirmed_ns());
        let pins = readers[engine.signal].get_or_insert_with(new_reader);
        let Some(pinned) = pins.overlapping(&meta).await else { continue };
        if pinned.is_empty() {
            freed_bytes += meta.size_bytes;
            chosen.extend(leads.then_some(meta));
        } else if leads {
            // Remove the chosen blocks first, because the rewrite takes long enough for somebody to pin
            // them in the meantime.
            result = result.and(remove_oldest(engines, &std::mem::take(&mut chosen)).await);
            freed_bytes += free_unpinned(engine, &meta, pinned).await;
            pins.invalidate();
        }
    }
    result.and(remove_oldest(engines, &chosen).await)
}

/// Removes `blocks` with one catalogue entry for each signal.
async fn remove_oldest(engines: &[&Arc<Engine>], blocks: &[Arc<BlockMeta>]) -> Result<()> {
    let mut result = Ok(());
    for engine in engines {
        let mut removed = Vec::new();
        for meta in blocks.iter().filter(|meta| meta.signal == engine.signal) {
            let tenant = meta.tenant.clone();
            let name = meta.name.clone();
            let at_ns = engine.clock.confirmed_ns();
            tracing::warn!(
                %tenant, block = name, rows = meta.rows, bytes = meta.size_bytes,
                "removing the oldest block, because of retention.total or retention.free_space"
            );
            removed.push(Tombstone { tenant, name, at_ns });
        }
        result = result.and(engine.remove_blocks(removed).await);
    }
    result
}

/// Reduces a block to its pinned rows, and returns the bytes that this frees.
async fn free_unpinned(engine: &Engine, meta: &Arc<BlockMeta>, pinned: PinnedRows) -> u64 {
    let tenant = &meta.tenant;
    let block = &meta.name;
    match engine.trim(meta, RowRetention::all(meta), pinned, CompactionMode::Forced).await {
        Ok(None) => 0,
        Ok(Some(remaining_bytes)) => {
            tracing::warn!(%tenant, block, "kept only the pinned data of the oldest block, because of \
                 retention.total or retention.free_space");
            meta.size_bytes.saturating_sub(remaining_bytes)
        }
        // The disk may be too full for a rewrite, and the next block can still make room.
        Err(error) => {
            tracing::warn!(
                %tenant, block, %error,
                "cannot reduce a block to its pinned data; will try again"
            );
            0
        }
    }
}

impl Engine {
    /// Whether the catalogue is read and the time confirmed, as retention needs them. The log may still be replayed.
    pub(crate) fn has_read_catalogue(&self) -> bool {
        let is_open = matches!(*self.phase().borrow(), Phase::Replaying { .. } | Phase::Ready);
        is_open && self.catalogue.is_read() && self.clock.has_confirmed_time()
    }

    /// Whether a check of `retention.total` is due, and begins the next interval if so. The interval also begins
    /// with a start and with each change of the retention, which leaves time to correct a mistake.
    fn begins_total_check(&self) -> bool {
        let revision = (self.size_limits)().revision;
        let now_ns = self.clock.monotonic_ns();
        let mut last = self.block_disk.last_total_check.lock();
        let last_ns = last.filter(|(checked, _)| *checked == revision).map(|(_, at_ns)| at_ns);
        let is_due = last_ns.is_some_and(|at_ns| now_ns - at_ns >= rewriting_interval(&self.config).ns());
        if is_due || last_ns.is_none() {
            *last = Some((revision, now_ns));
        }
        is_due
    }

    /// Deletes what the background work would delete later: expired blocks and the objects of removed ones.
    async fn delete_unneeded(&self) -> Result<()> {
        if !self.division.takes_part(self.signal) {
            return Ok(());
        }
        let now_ns = self.clock.confirmed_ns();
        let leads = self.division.leads(self.signal);
        let deleted = if leads { self.delete_removed_after(now_ns, DELETE_DELAY).await } else { Ok(0) };
        if self.has_retention() {
            self.retain(now_ns).await?;
        }
        deleted.map(drop)
    }

    /// Removes blocks from the catalogue whose rows retention has given up. If the disk or the bucket has no
    /// space for that entry, some of their objects are deleted first. Readers use [`Engine::has_expired`] to
    /// recognise that such objects are not lost.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub async fn remove_blocks(&self, removed: Vec<Tombstone>) -> Result<()> {
        if removed.is_empty() {
            return Ok(());
        }
        let change = Change { removed, ..Change::default() };
        let mut deleted = 0;
        while let Err(error) = self.catalogue.commit(&change).await {
            let is_full = error.reason() == Some(ErrorReason::DiskFull) || bucket::is_full_bucket(&error);
            if !is_full || deleted == change.removed.len() {
                return Err(error);
            }
            // Twice as many each time, because every attempt takes a while.
            let end = change.removed.len().min(2 * deleted + 1);
            for Tombstone { name, .. } in &change.removed[deleted..end] {
                tracing::warn!(block = name, "deleting a block at once, to make room for the catalogue");
                self.bucket.delete(name).await?;
                self.block_cache.remove(name);
            }
            deleted = end;
        }
        self.metrics.blocks_retired.add(change.removed.len() as f64);
        Ok(())
    }
}
