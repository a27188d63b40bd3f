//! Deletion of chosen rows: rewrites the blocks that hold them.
//!
//! ```text
//! flush ─▶ count the rows ─▶ blocks with such rows ─▶ copy all other rows into new blocks ─▶ replace the old ones
//! ```
//!
//! A rewrite is a compaction of one block. An interrupted one changes nothing. The objects of the old blocks
//! are deleted after `compactor.retention_delete_delay`, like a compaction's inputs.

use crate::block::{Block, BlockMeta};
use crate::block_cache::RoundTrips;
use crate::catalogue::{Day, NameHash, State};
use crate::compact::{BlockCursor, CompactionMode, MergeError};
use crate::engine::Engine;
use crate::flush::FlushReason;
use crate::head::Head;
use base::unit::MINUTE_NS;
use base::{Error, Result};
use hashbrown::HashSet;
use model::{BoxFuture, Deletion, EraseStep, RowColumns, RowRef, ScanStats, Stream, Tenant};
use std::sync::Arc;

/// A request still counts as covering a stream's recent rows if its time range ends up to this long before its arrival, because
/// people and clocks are not exact.
const RECENT_NS: i64 = MINUTE_NS;

/// The `rows` that are not among the `remaining` ones, which keep their order.
pub fn removed_rows<'r>(rows: &'r RowColumns, remaining: &'r RowColumns) -> impl Iterator<Item = RowRef<'r>> {
    let mut remaining = remaining.rows().peekable();
    rows.rows().filter(move |row| remaining.next_if_eq(row).is_none())
}

/// Progress of one deletion.
#[derive(Default)]
pub struct Progress {
    /// Blocks that need no more work.
    clean: HashSet<NameHash>,
    /// Blocks whose objects are missing.
    lost: Vec<Arc<BlockMeta>>,
    /// Number of deleted rows.
    rows: u64,
}

impl Progress {
    /// Whether a block may still have rows of `deletion`.
    fn is_open(&self, meta: &BlockMeta, deletion: &dyn Deletion) -> bool {
        meta.overlaps(deletion.range())
            && deletion.concerns(meta.received_min_ns, meta.received_max_ns)
            && !self.clean.contains(&NameHash::of(&meta.name))
    }

    /// Folders of the days that may still have rows of `deletion`.
    fn open_days(&self, state: &State, deletion: &dyn Deletion) -> Vec<Arc<str>> {
        let is_open = |day: &Day| {
            day.blocks().any(|block| self.is_open(&block.meta, deletion))
                || day.unloaded_names().any(|name| !self.clean.contains(&name))
        };
        let days =
            state.blocks_of(deletion.tenant()).into_iter().flat_map(|blocks| blocks.days(deletion.range()));
        days.filter(|(_, day)| is_open(day)).map(|(folder, _)| folder.clone()).collect()
    }
}

impl Engine {
    /// Writes all heads to blocks, and leaves no byte of their rows in the WAL.
    ///
    /// # Errors
    /// Errors of the flush and of the WAL.
    pub fn flush_and_empty_log(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            // Later appends go to a new segment. The earlier segments have rows of all tenants, so all tenants are flushed.
            self.rotate_log().await?;
            self.flush_tenants(self.all_tenants(), FlushReason::Forced).await?;
            self.truncate_log().await
        })
    }

    /// Does one step of erasing earlier rows from the logs of all nodes.
    ///
    /// # Errors
    /// Errors of the flush and of the logs.
    pub fn erase_logs(&self, step: EraseStep) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            match (step, self.copies.get()) {
                (EraseStep::Flush, _) => self.flush_and_empty_log().await,
                (EraseStep::Rotate, Some(copies)) => copies.start_new_file().await,
                (EraseStep::Clean, Some(copies)) => {
                    self.catalogue.refresh().await?;
                    copies.erase_stored(&self.catalogue.state()).await
                }
                (EraseStep::Rotate | EraseStep::Clean, None) => Ok(()),
            }
        })
    }

    /// Stores the rows of `tenant` that were received until `until_ns` apart from later ones.
    ///
    /// # Errors
    /// Errors of the flush.
    pub fn separate<'a>(&'a self, tenant: &'a Tenant, until_ns: i64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            // The tenant is created if necessary, because its first append may be in flight.
            let tenant = self.tenant(tenant);
            let is_separate = |head: &Head| head.received_after_ns() >= until_ns;
            if is_separate(&tenant.active()) {
                return Ok(());
            }
            let _permits = self.acquire_flush_permits(&tenant).await?;
            self.flush(&tenant, FlushReason::Separation(until_ns)).await
        })
    }

    /// Deactivates the streams that have no recent row left after `deletion`, so that they stop counting
    /// towards the stream limit at once instead of after the idle period.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] when a block cannot be read.
    pub fn end_streams<'a>(&'a self, deletion: &'a Arc<dyn Deletion>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let until_ns = deletion.received_until_ns();
            let active_ns = self.config.ingester.chunk_idle_period.ns();
            let since_ns = self.clock.now_ns().saturating_sub(active_ns);
            let covers_recent = deletion.range().covers(since_ns, until_ns.saturating_sub(RECENT_NS));
            if !deletion.removes_streams() || !covers_recent || until_ns < since_ns {
                return Ok(());
            }
            let tenant = self.tenant(deletion.tenant());
            tenant.admission.note_deletion(deletion.matchers(), until_ns);
            let heads = tenant.heads();
            let wanted = deletion.clone();
            let in_heads = move || {
                heads.iter().flat_map(|head| head.fingerprints(wanted.matchers())).collect::<Vec<_>>()
            };
            let mut ended = tenant.admission.remove(&self.pool.run(in_heads).await?, until_ns);
            let mut blocks = self.catalogue.blocks(&tenant.name, deletion.range()).await?;
            blocks.retain(|meta| meta.received_max_ns >= since_ns);
            for meta in &blocks {
                let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
                let wanted = deletion.clone();
                let in_block = move || {
                    let fingerprints = block.fingerprints()?;
                    let range = wanted.range();
                    let ordinals = block.matching_streams(wanted.matchers(), range)?;
                    let found =
                        ordinals.iter().filter_map(|ordinal| fingerprints.get(*ordinal as usize).copied());
                    Ok::<Vec<u64>, Error>(found.collect())
                };
                ended += tenant.admission.remove(&self.pool.run(in_block).await??, until_ns);
            }
            if ended > 0 {
                tenant.metrics.streams_removed.add(ended as f64);
                tenant.metrics.streams.set(tenant.admission.len() as f64);
                tracing::info!(tenant = %tenant.name, streams = ended, "ended streams whose data is deleted");
            }
            Ok(())
        })
    }

    /// Returns the separation times of `tenant`. Rows received up to such a time are not stored in the same
    /// block as rows received later.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`] as long as they are not known.
    pub fn separation_times(&self, tenant: &Tenant) -> Result<Vec<i64>> {
        self.separation_times.get().map_or(Ok(Vec::new()), |times| times(tenant))
    }

    /// Counts the rows that `deletion` removes from the blocks. The returned progress keeps [`Engine::delete_rows`] from reading the
    /// blocks without such rows again.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn count_rows<'a>(
        &'a self,
        deletion: &'a Arc<dyn Deletion>,
    ) -> BoxFuture<'a, Result<(u64, Progress)>> {
        Box::pin(async move {
            self.catalogue.refresh().await?;
            let mut rows = 0;
            let mut progress = Progress::default();
            let folders = progress.open_days(&*self.catalogue.state_for_maintenance().await?, &**deletion);
            for folder in folders {
                let mut blocks = self.catalogue.blocks_in_folder(deletion.tenant(), &folder).await?;
                blocks.retain(|meta| progress.is_open(meta, &**deletion));
                for meta in &blocks {
                    match self.count_in_block(meta, deletion).await {
                        Ok(Some(count)) => rows += count,
                        Ok(None) => drop(progress.clean.insert(NameHash::of(&meta.name))),
                        Err(error) if self.bucket.is_outage(&error) => return Err(error),
                        // The deletion reports this block, after it has removed the rows of the others.
                        Err(_) => {}
                    }
                }
            }
            Ok((rows, progress))
        })
    }

    /// Number of the rows that `deletion` removes from a block; `None` if it leaves the block as it is.
    async fn count_in_block(
        &self,
        meta: &Arc<BlockMeta>,
        deletion: &Arc<dyn Deletion>,
    ) -> Result<Option<u64>> {
        let _turn = self.unmergeable_blocks.lock().await;
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let mut cursor = self.open_matching(block, deletion).await?;
        let mut total = None;
        loop {
            let deletion = deletion.clone();
            let count = move |stream: &Stream, rows: RowColumns| {
                deletion.apply(stream.labels.as_ref(), &rows).map(|kept| (rows.len() - kept.len()) as u64)
            };
            let Some((next, count)) = self.read_next_run(cursor, count).await? else { return Ok(total) };
            (cursor, total) = (next, count.map(|count| count + total.unwrap_or(0)).or(total));
        }
    }

    /// A cursor over the streams of `block` that `deletion` concerns.
    async fn open_matching(&self, block: Arc<Block>, deletion: &Arc<dyn Deletion>) -> Result<BlockCursor> {
        let wanted = deletion.clone();
        let budget = self.compaction_memory.clone();
        let open = move || {
            let ordinals = block.matching_streams(wanted.matchers(), wanted.range())?;
            BlockCursor::new(block, &ordinals, &budget)
        };
        self.pool.run(open).await?
    }

    /// Removes or rewrites the rows of `deletion` in all blocks, and returns their number. Rows in heads must have been flushed. The
    /// future can be dropped at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`]. Blocks that were already rewritten stay so.
    pub fn delete_rows<'a>(
        &'a self,
        deletion: &'a Arc<dyn Deletion>,
        mode: CompactionMode,
        mut progress: Progress,
    ) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move {
            loop {
                // Meanwhile, another process may have compacted blocks that still had such rows.
                self.catalogue.refresh().await?;
                let folders =
                    progress.open_days(&*self.catalogue.state_for_maintenance().await?, &**deletion);
                if folders.is_empty() {
                    return self.check_none_listed(&progress.lost).map(|()| progress.rows);
                }
                let mut result = Ok(());
                for folder in folders {
                    match self.delete_from_day(&folder, deletion, mode, &mut progress).await {
                        Err(error) if self.bucket.is_outage(&error) => return Err(error),
                        deleted => result = result.and(deleted),
                    }
                }
                result?;
            }
        })
    }

    /// Removes the rows of `deletion` from the blocks in `folder`. Only one day is loaded at a time.
    async fn delete_from_day(
        &self,
        folder: &str,
        deletion: &Arc<dyn Deletion>,
        mode: CompactionMode,
        progress: &mut Progress,
    ) -> Result<()> {
        for meta in &self.catalogue.blocks_in_folder(deletion.tenant(), folder).await? {
            if !progress.is_open(meta, &**deletion) {
                progress.clean.insert(NameHash::of(&meta.name));
                continue;
            }
            match self.delete_from_block(meta, deletion, mode, &mut progress.clean).await {
                Ok(rows) => progress.rows += rows,
                // A lost block must not keep the rows of the other blocks in the bucket.
                Err(_) if self.is_lost(meta).await? => {
                    progress.lost.push(meta.clone());
                    progress.clean.insert(NameHash::of(&meta.name));
                }
                Err(MergeError::Input(_, error) | MergeError::Other(error)) => {
                    let text = format!("cannot delete data from the block {}", meta.name);
                    return Err(Error::new(error.kind(), text).with_source(error));
                }
            }
        }
        Ok(())
    }

    /// Fails while the catalogue lists one of the `lost` blocks. The block's object may reappear, and a
    /// finished delete request would no longer hide its rows.
    fn check_none_listed(&self, lost: &[Arc<BlockMeta>]) -> Result<()> {
        let state = self.catalogue.state();
        match lost.iter().find(|meta| state.has(&meta.tenant, &meta.name)) {
            None => Ok(()),
            Some(meta) => Err(Error::corrupt(format!(
                "cannot delete data from the block {}, whose object is missing; run `trefoil restore` with a \
                 backup, or accept the loss of the block with `trefoil cluster confirm-loss --all`",
                meta.name
            ))),
        }
    }

    /// Rewrites a block if it has rows of `deletion`, and returns their number. Adds blocks without such rows to `clean`.
    async fn delete_from_block(
        &self,
        meta: &Arc<BlockMeta>,
        deletion: &Arc<dyn Deletion>,
        mode: CompactionMode,
        clean: &mut HashSet<NameHash>,
    ) -> Result<u64, MergeError> {
        if !self.catalogue.state().has(&meta.tenant, &meta.name) {
            return Ok(0);
        }
        // Held as during compaction, so that only one store at a time needs the memory for it.
        let _turn = self.unmergeable_blocks.lock().await;
        let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await?;
        let matching = self.open_matching(block.clone(), deletion).await?;
        if !self.has_rows_of(matching, deletion).await? {
            clean.insert(NameHash::of(&meta.name));
            return Ok(0);
        }
        let budget = self.compaction_memory.clone();
        let open =
            move || BlockCursor::new(block.clone(), &(0..block.meta().streams).collect::<Vec<_>>(), &budget);
        let input = self.pool.run(open).await??;
        let output = self.write_remaining(vec![input], Some(deletion.clone()), mode).await?;
        let names: Vec<_> = output.metas.iter().map(|meta| NameHash::of(&meta.name)).collect();
        if !self.replace_one(meta, output.metas).await? {
            return Ok(0);
        }
        clean.extend(names);
        let rows = output.deleted + output.rewritten;
        tracing::info!(tenant = %meta.tenant, block = meta.name, rows, "deleted data from a block");
        Ok(rows)
    }

    /// Whether `deletion` removes or rewrites any of the rows that `cursor` reads.
    pub fn has_rows_of<'a>(
        &'a self,
        mut cursor: BlockCursor,
        deletion: &'a Arc<dyn Deletion>,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            loop {
                let deletion = deletion.clone();
                let is_changed = move |stream: &Stream, rows: RowColumns| {
                    deletion.apply(stream.labels.as_ref(), &rows).is_some()
                };
                match self.read_next_run(cursor, is_changed).await? {
                    Some((next, false)) => cursor = next,
                    found => return Ok(found.is_some()),
                }
            }
        })
    }
}
