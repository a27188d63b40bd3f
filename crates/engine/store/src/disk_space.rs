//! Free space on the disks of this process: metrics that warn before it ends, and deletion of the oldest blocks where the settings
//! want it.
//!
//! The disk of the bucket has blocks of all signals. So they are chosen together, those with the oldest rows first.

use crate::block::BlockMeta;
use crate::catalogue::{Change, Tombstone};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::retention::pinned::PinReader;
use crate::retention_rules::RowRetention;
use base::Result;
use base::disk::DiskSpace;
use base::metrics::Metric;
use base::unit::{DAY_NS, Period};
use model::{BoxFuture, PerSignal, PinnedRows};
use std::sync::Arc;

/// Time for which removed blocks stay if space is short. Queries that read them have ended then, as a rule.
const DELETE_DELAY: Period = Period::seconds(60);

/// Age of the newest rows that can be removed. Another program may have filled the disk, and nothing that is deleted here would help.
const KEPT_NS: i64 = DAY_NS;

static FREE_BYTES: Metric = Metric::gauge(
    "trefoil_disk_free_bytes",
    "Free space on a disk in bytes: that of the write-ahead logs, and that of the blocks if they are in a directory.",
    &["disk"],
);

static TOTAL_BYTES: Metric = Metric::gauge("trefoil_disk_size_bytes", "Size of a disk in bytes.", &["disk"]);

/// Updates the metrics about the disks, and removes blocks if `compactor.retention_free_space` is not free. `engines` are those of all
/// signals.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`]. Blocks that were already removed stay removed.
pub fn check<'a>(engines: &'a [&'a Arc<Engine>]) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let Some(first) = engines.first() else { return Ok(()) };
        let observe = |disk, space: Option<DiskSpace>| {
            let space = space?;
            first.registry.gauge(&FREE_BYTES, &[disk]).set(space.free_bytes as f64);
            first.registry.gauge(&TOTAL_BYTES, &[disk]).set(space.total_bytes as f64);
            Some(space)
        };
        observe("wal", DiskSpace::of(&first.config.wal_directory()));
        let blocks = observe("blocks", first.bucket.local_directory().and_then(DiskSpace::of));
        let wanted_bytes = first.config.compactor.retention_free_space.0;
        match blocks {
            Some(space) if space.free_bytes < wanted_bytes => {
                free(engines, wanted_bytes - space.free_bytes).await
            }
            _ => Ok(()),
        }
    })
}

/// Removes the oldest blocks until `missing_bytes` are free, or will be when the objects of removed blocks are deleted.
///
/// # Errors
/// Errors of [`check`].
pub fn free<'a>(engines: &'a [&'a Arc<Engine>], missing_bytes: u64) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let engines = engines.iter().filter(|engine| (engine.maintains)(engine.signal));
        let (mut blocks, mut freed_bytes) = (Vec::new(), 0);
        for engine in engines {
            let now_ns = engine.clock.confirmed_ns();
            engine.catalogue.complete_state().await?;
            engine.catalogue.refresh().await?;
            // Before the deletion: the missing bytes were counted when these objects were there.
            for tombstone in engine.catalogue.state().tombstones() {
                freed_bytes += engine.bucket.size(&tombstone.name).await.unwrap_or(0);
            }
            engine.delete_removed_after(now_ns, DELETE_DELAY).await?;
            let state = engine.catalogue.state();
            // By the confirmed time, all blocks since an unconfirmed step would be too new, and the disk would fill up.
            let kept_since_ns = engine.clock.now_ns().saturating_sub(KEPT_NS);
            let is_old = |meta: &&Arc<BlockMeta>| meta.max_ns < kept_since_ns;
            blocks.extend(state.all_blocks().filter(is_old).map(|meta| (meta.clone(), engine)));
        }
        blocks.sort_by_key(|(meta, _)| meta.max_ns);
        let mut readers = PerSignal::new(|_| None);
        for (meta, engine) in blocks {
            if freed_bytes >= missing_bytes {
                break;
            }
            let new_reader = || PinReader::new(engine, engine.clock.confirmed_ns());
            let pins = readers[engine.signal].get_or_insert_with(new_reader);
            let Some(pinned) = pins.overlapping(&meta).await else { continue };
            if !pinned.is_empty() {
                freed_bytes += free_unpinned(engine, &meta, pinned).await;
                continue;
            }
            freed_bytes += meta.size_bytes;
            let (tenant, name, at_ns) = (meta.tenant.clone(), meta.name.clone(), engine.clock.confirmed_ns());
            tracing::warn!(
                %tenant, block = name, rows = meta.rows, bytes = meta.size_bytes,
                "removing the oldest block, because less than compactor.retention_free_space is free"
            );
            let removed = vec![Tombstone { tenant, name, at_ns }];
            engine.catalogue.commit(&Change { removed, ..Change::default() }).await?;
            engine.metrics.blocks_retired.inc();
        }
        Ok(())
    })
}

/// Reduces a block to its pinned rows, and returns the bytes that this frees.
async fn free_unpinned(engine: &Engine, meta: &Arc<BlockMeta>, pinned: PinnedRows) -> u64 {
    let (tenant, block) = (&meta.tenant, &meta.name);
    match engine.trim(meta, RowRetention::all(meta), pinned, CompactionMode::Forced).await {
        Ok(None) => 0,
        Ok(Some(remaining_bytes)) => {
            tracing::warn!(%tenant, block, "kept only the pinned data of the oldest block, because less than \
                 compactor.retention_free_space is free");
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
