//! Flushing: moves the rows of a tenant from memory into blocks.
//!
//! ```text
//! freeze the head ─▶ encode blocks ─▶ put them into the bucket ─▶ commit to the catalogue with a checkpoint of the log
//!                 ─▶ drop the head ─▶ truncate the log
//! ```
//!
//! Many small tenants are flushed at the same time. Their blocks are committed as one catalogue entry, and
//! the WAL is truncated once for all.
//!
//! Each step is retried until it succeeds, and each can be repeated: the same rows give the same blocks, a
//! repeated commit is recognised by its checkpoint, and the next flush repeats dropping and truncating. After
//! a crash the WAL still has all rows since the last checkpoint, and replay skips the rows before it.

mod encoder;

use crate::block::{BlockMeta, rename_while};
use crate::catalogue::{Change, Checkpoint};
use crate::compact::ORPHAN_AGE_NS;
use crate::engine::Engine;
use crate::head::Head;
use crate::on_drop::OnDrop;
use crate::resources::FLUSH_PERMITS;
use crate::sync_points::SyncPoint;
use crate::tenant::TenantState;
use base::unit::HOUR_NS;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use encoder::{EncodeStep, HeadEncoder};
use futures_util::StreamExt as _;
use model::{BoxFuture, Tenant};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::sync::SemaphorePermit;

/// Maximum number of entries about late rows that the catalogue has for a block.
const LATE_ENTRIES_MAX: usize = 12;

/// Maximum number of permits that one flush takes. At most two large heads are therefore flushed at the same
/// time, each of which needs the memory of a block.
const PERMITS_MAX: usize = FLUSH_PERMITS / 2;
/// A flush needs one permit per this many bytes in the tenant's heads.
const PERMIT_BYTES: u64 = 256 << 10;
/// A block with a row that is younger than this is cached when it is written. Rules read such rows, also
/// while the bucket is unavailable.
const CACHED_AGE_NS: i64 = 3 * HOUR_NS;
/// Pause before a flush writes its blocks again because they were marked for deletion.
pub(crate) const TOMBSTONE_WAIT: Duration = Duration::from_secs(10);

/// Reason for a flush. Metrics use Loki's name for a reason if Loki has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FlushReason {
    /// The tenant has too many rows in memory.
    Full,
    /// The oldest rows of the tenant have been in memory for too long.
    MaxAge,
    /// The tenant has received no rows for a while.
    Idle,
    /// A flush was requested.
    Forced,
    /// Rows that were received until this time, in Unix nanoseconds, are to be stored apart from later ones.
    Separation(i64),
    /// The memory budget for heads is nearly used up.
    Memory,
    /// The rows of the tenant prevent old segments of the write-ahead log from being removed.
    Log,
    /// Too few other nodes have copies of the rows.
    Copies,
    /// The store shuts down.
    Shutdown,
}

impl FlushReason {
    /// Value of the label `reason` in metrics and log messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Full => "full",
            Self::MaxAge => "max_age",
            Self::Idle => "idle",
            Self::Forced | Self::Separation(_) => "forced",
            Self::Memory => "memory",
            Self::Log => "wal",
            Self::Copies => "copies",
            Self::Shutdown => "shutdown",
        }
    }
}

/// Number of permits for a flush of `tenant`.
fn needed_permits(tenant: &TenantState) -> usize {
    (tenant.held_bytes() / PERMIT_BYTES).clamp(1, PERMITS_MAX as u64) as usize
}

impl Engine {
    /// Flushes several tenants, small ones at the same time, and truncates the WAL. The future can be dropped
    /// at any point.
    ///
    /// # Errors
    /// Errors of [`Engine::flush`].
    pub fn flush_tenants(
        &self,
        tenants: Vec<Arc<TenantState>>,
        reason: FlushReason,
    ) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let with_rows = tenants.into_iter().filter(|tenant| tenant.needs_flush());
            let flushes = futures_util::stream::iter(with_rows).map(|tenant| async move {
                let _permits = self.acquire_flush_permits(&tenant).await?;
                self.flush(&tenant, reason).await
            });
            let mut flushes = flushes.buffer_unordered(FLUSH_PERMITS);
            while let Some(flushed) = flushes.next().await {
                flushed?;
            }
            self.try_truncate_log().await;
            Ok(())
        })
    }

    /// Waits until `tenant` can be flushed beside the flushes in progress.
    ///
    /// # Errors
    /// [`ErrorKind::Bug`].
    pub async fn acquire_flush_permits(&self, tenant: &TenantState) -> Result<SemaphorePermit<'_>> {
        let permits = self.flush_permits.acquire_many(needed_permits(tenant) as u32).await;
        permits.map_err(|e| Error::bug("the permits for flushes are closed").with_source(e))
    }

    /// Returns the largest `tenants` that can be flushed concurrently: one with a large head, or many with
    /// small heads. The result is empty while more than half of the permits are taken, because the running
    /// flushes will free memory soon.
    pub fn largest_tenants<'t>(&self, tenants: &'t [Arc<TenantState>]) -> Vec<&'t Arc<TenantState>> {
        if self.flush_permits.available_permits() < PERMITS_MAX {
            return Vec::new();
        }
        let mut by_size: Vec<_> = tenants.iter().filter(|tenant| !tenant.active().is_empty()).collect();
        by_size.sort_by_cached_key(|tenant| std::cmp::Reverse(tenant.active().held_bytes()));
        let mut permits = 0;
        let fits = |tenant: &&Arc<TenantState>| {
            permits += needed_permits(tenant);
            permits <= PERMITS_MAX
        };
        by_size.into_iter().take_while(fits).collect()
    }

    /// Truncates the WAL. Errors are only logged, because the next flush tries again.
    pub async fn try_truncate_log(&self) {
        if let Err(error) = self.truncate_log().await {
            tracing::warn!(%error, "cannot truncate the write-ahead log; the next flush will try again");
        }
    }

    /// Moves the rows that `tenant` has in memory into blocks. The future can be dropped at any point; the
    /// next flush continues from there. The background loop truncates the WAL later.
    ///
    /// # Errors
    /// [`base::ErrorKind::Cancelled`] when the store is closed before the flush is done.
    pub fn flush<'a>(&'a self, tenant: &'a TenantState, reason: FlushReason) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let _flushing = tenant.flushing.lock().await;
            self.metrics.flush_queue.add(1.0);
            let _done = OnDrop(|| self.metrics.flush_queue.add(-1.0));
            self.flush_in_turn(tenant, reason).await
        })
    }

    async fn flush_in_turn(&self, tenant: &TenantState, reason: FlushReason) -> Result<()> {
        loop {
            let began = Instant::now();
            let border_ns = match reason {
                FlushReason::Separation(until_ns) => Some(until_ns),
                _ => None,
            };
            let (head, is_left_over) = tenant.freeze(&self.head_budget, border_ns).await;
            // The background loop may have requested this flush again in the meantime. The rows that it saw
            // are now frozen.
            tenant.unschedule_flush();
            self.sync_points.reach(SyncPoint::HeadFrozen).await;
            if !head.is_empty() {
                self.write_and_commit(tenant, &head, reason).await?;
                self.metrics.flush_seconds.observe(began.elapsed().as_secs_f64());
            }
            self.sync_points.reach(SyncPoint::Committed).await;
            tenant.drop_frozen();
            drop(head);
            self.sync_points.reach(SyncPoint::HeadDropped).await;
            self.can_truncate_log.store(true, Ordering::Relaxed);
            if self.head_budget.should_flush() {
                self.wake.notify_one();
            }
            // A head that an interrupted flush left frozen is flushed first. The next pass then flushes the
            // active head.
            if !is_left_over {
                return Ok(());
            }
        }
    }

    /// Writes the blocks of a frozen head and commits them to the catalogue.
    async fn write_and_commit(
        &self,
        tenant: &TenantState,
        head: &Arc<Head>,
        reason: FlushReason,
    ) -> Result<()> {
        let extent = head.log_extent();
        let last = extent.last.ok_or_else(|| Error::bug("cannot flush a head without rows"))?;
        let name = &tenant.name;
        let (change, duplicates) = loop {
            // Small flushes end at about the same time, so announcing them lets their commits be grouped.
            let is_small = head.held_bytes() <= PERMIT_BYTES;
            let announcement = is_small.then(|| self.catalogue.announce_flush());
            let (metas, duplicates) = self
                .retry_until_done(&format!("write blocks of tenant {name}"), || self.write_blocks(name, head))
                .await?;
            let checkpoints = vec![Checkpoint::new(&self.catalogue.writer(), name, last)];
            let change = Arc::new(Change { added: metas, checkpoints, ..Change::default() });
            let commit = || self.commit_flushed_blocks(&change);
            if self.retry_until_done(&format!("commit blocks of tenant {name}"), commit).await? {
                break (change, duplicates);
            }
            drop(announcement);
            // These objects have tombstones or are gone, because they lay in the bucket uncommitted for
            // so long that they were taken for orphans. The next attempt gives those with a tombstone other names.
            tracing::warn!(tenant = %name, "new blocks stayed uncommitted for so long that they were marked for deletion; writing them again");
            tokio::time::sleep(TOMBSTONE_WAIT).await;
        };
        self.metrics.duplicates.add(duplicates as f64);
        self.metrics.flushed(reason.name()).add(head.run_count() as f64);
        let rows = change.added.iter().map(|meta| meta.rows).sum::<u64>();
        let blocks = change.added.len();
        let signal = self.signal.name();
        tracing::info!(
            tenant = %name, signal, reason = reason.name(), rows, blocks,
            "flushed data to blocks"
        );
        Ok(())
    }

    /// Commits the blocks of a flush. Returns false if one must be put again.
    pub(crate) async fn commit_flushed_blocks(&self, change: &Arc<Change>) -> Result<bool> {
        // Only blocks this old can have been deleted as orphans. The catalogue may have forgotten such a
        // deletion by now, so the bucket is checked.
        let orphan_ns = self.clock.now_ns().saturating_sub(ORPHAN_AGE_NS);
        for meta in change.added.iter().filter(|meta| meta.received_max_ns <= orphan_ns) {
            if !self.catalogue.has_object(meta).await? {
                return Ok(false);
            }
        }
        self.catalogue.commit_flush(change).await
    }

    /// Encodes the blocks of a frozen head and puts them one by one, so that at most one is in memory.
    /// Returns their catalogue data and the number of duplicate rows.
    pub fn write_blocks<'a>(
        &'a self,
        tenant: &'a Tenant,
        head: &'a Arc<Head>,
    ) -> BoxFuture<'a, Result<(Vec<BlockMeta>, u64)>> {
        Box::pin(async move {
            let mut pacer = self.start_pacing(tenant, head);
            let received = head.log_extent().received_ns.unwrap_or_default();
            let limit_bytes = self.config.tuning.block_bytes.0;
            let name = tenant.clone();
            let signal = self.signal;
            let frozen = head.clone();
            let options = self.block_options();
            let new =
                move || HeadEncoder::new(name, signal, frozen, received.0..=received.1, limit_bytes, options);
            let mut encoder = self.pool.run(new).await?;
            let frozen = head.clone();
            let late = self.pool.run(move || frozen.late_rows(LATE_ENTRIES_MAX)).await?;
            let mut metas = Vec::new();
            let raw_bytes = self.bytes_with_keys(head).await?;
            encoder.next_keys = self.key_collector(raw_bytes, &metas);
            loop {
                let (mut next, step) = self.pool.run(move || encoder.step()).await?;
                if let Some(pacer) = &mut pacer {
                    pacer.advance(next.encoded_bytes());
                }
                match step? {
                    EncodeStep::Continue => {}
                    EncodeStep::Block(mut meta, mut bytes, keys) => {
                        // A node that has taken over these rows may have written the same block, which may be replaced by now.
                        rename_while(&mut meta, &mut bytes, |name| {
                            self.catalogue.state().has_tombstone(name)
                        })?;
                        let range = meta.min_ns..=meta.max_ns;
                        meta.late = late.iter().filter_map(|late| late.within(&range)).collect();
                        let what = format!("put block {}", meta.name);
                        self.retry_until_done(&what, || self.put_block(&meta, bytes.clone())).await?;
                        self.sync_points.reach(SyncPoint::BlockPut).await;
                        self.keep_keys(&meta, bytes, keys).await;
                        metas.push(*meta);
                        next.next_keys = self.key_collector(raw_bytes, &metas);
                    }
                    EncodeStep::End => return Ok((metas, next.duplicates())),
                }
                encoder = next;
            }
        })
    }

    /// Puts a block into the bucket, and a young one into the disk cache.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn put_block<'a>(&'a self, meta: &'a BlockMeta, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            match self.bucket.put(&meta.name, bytes.clone()).await {
                // The name contains a hash of the content, so an object with this name and other content is
                // damaged.
                Err(e) if e.kind() == ErrorKind::Corrupt => {
                    tracing::error!(error = %e, "the object of a block is damaged in the bucket; replacing it");
                    self.bucket.delete(&meta.name).await?;
                    self.bucket.put(&meta.name, bytes.clone()).await?;
                }
                put => put?,
            }
            self.block_disk.note_put(meta.size_bytes);
            if meta.max_ns >= self.clock.now_ns().saturating_sub(CACHED_AGE_NS) {
                self.bucket.keep_cached(&meta.name, bytes).await?;
            }
            self.metrics.blocks_written.inc();
            self.metrics.block_raw_bytes.add(meta.raw_bytes as f64);
            self.metrics.block_stored_bytes.add(meta.size_bytes as f64);
            tracing::debug!(block = meta.name, rows = meta.rows, bytes = meta.size_bytes, "put a block");
            Ok(())
        })
    }
}
