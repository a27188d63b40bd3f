//! Compaction: merges small blocks in the background (`docs/internals/design/storage.md`).
//!
//! ```text
//! plan ─▶ read inputs page by page ─▶ merge ─▶ put blocks ─▶ one catalogue entry replaces the inputs by the outputs
//! ```
//!
//! An interrupted compaction changes nothing. Blocks that it has already put become [`orphan`]s.

mod block_cursor;
mod dense;
mod merger;
mod orphan;
mod plan;
mod round;
mod stream_merge;

use crate::block::{BlockMeta, BlockOptions, Layout, rename_while};
use crate::block_cache::RoundTrips;
use crate::catalogue::{Change, Tombstone};
use crate::engine::Engine;
use crate::passing_errors::may_pass;
use crate::sync_points::SyncPoint;
use base::unit::DAY_NS;
use base::{Error, Result};
pub use block_cursor::BlockCursor;
use bytes::Bytes;
use hashbrown::HashSet;
pub use merger::{MergeError, MergeStep, MergeTarget, MergedBlock, Merger};
use model::{BoxFuture, Deletion, ScanStats, Tenant, TimeRange};
pub(crate) use orphan::ORPHAN_AGE_NS;
use plan::CompactionPolicy;
pub use round::{DayScope, MaintenanceShare, Round};
use std::sync::Arc;
use std::time::Instant;

/// Result of a compaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactionStats {
    /// Number of finished compactions.
    pub merges: usize,
    /// Number of blocks that were compacted.
    pub inputs: usize,
    /// Number of blocks that replaced them.
    pub outputs: usize,
    /// Number of duplicate rows that were dropped.
    pub duplicates: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompactionMode {
    /// Compacts blocks only if it is worth the work, and pauses after each step for as long as the step took.
    Background,
    /// Compacts all blocks that can be compacted, without pauses.
    Forced,
}

/// Result of a compaction whose blocks are in the bucket but not in the catalogue.
#[derive(Debug)]
pub struct MergeOutput {
    /// Catalogue data of the blocks.
    pub metas: Vec<BlockMeta>,
    /// Number of duplicate rows that were dropped.
    pub duplicates: u64,
    /// Number of rows that were left out.
    pub deleted: u64,
    /// Number of rows whose bodies were replaced.
    pub rewritten: u64,
}

/// Chooses the inputs of a compaction from blocks in catalogue order. The result is empty if no compaction is
/// worth the work.
type MergePlanner = Box<dyn Fn(&[Arc<BlockMeta>]) -> Vec<Arc<BlockMeta>> + Send>;

impl Engine {
    /// Compacts small blocks in the days that this process owns, until nothing is left to compact. The future
    /// can be dropped at any point.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`]. Finished compactions stay. Blocks that cannot be read are logged and left
    /// as they are.
    pub fn compact(&self, mode: CompactionMode) -> BoxFuture<'_, Result<CompactionStats>> {
        Box::pin(async move {
            let mut unmergeable = self.unmergeable_blocks.lock().await;
            let mut done = CompactionStats::default();
            match mode {
                CompactionMode::Background => self.catalogue.refresh_if_changed().await?,
                CompactionMode::Forced => self.catalogue.refresh().await?,
            }
            // The output of a compaction can belong to a later day than its inputs.
            loop {
                let merges_before = done.merges;
                let mut round =
                    self.round("compaction", mode.scope(), self.days_to_compact(&unmergeable, mode).await?);
                while let Some(meta) = round.next() {
                    let result = self.compact_day(&meta, mode, &mut unmergeable, &mut done).await;
                    round.note(&meta, result).await;
                }
                if round.finish(done.merges)? == merges_before || mode == CompactionMode::Background {
                    return Ok(done);
                }
            }
        })
    }

    /// Returns one block from each day that this process owns and that is worth compacting.
    async fn days_to_compact(
        &self,
        unmergeable: &HashSet<String>,
        mode: CompactionMode,
    ) -> Result<Vec<Arc<BlockMeta>>> {
        let mut due = Vec::new();
        for blocks in self.own_blocks(mode.scope()).await?.chunk_by(|one, next| one.tenant == next.tenant) {
            let Some(plan) = self.merge_planner(&blocks[0].tenant, unmergeable.clone(), mode) else {
                continue;
            };
            let mut blocks = blocks.to_vec();
            let plan_days = move || -> Vec<_> {
                blocks.sort_by_key(|meta| meta.day());
                blocks
                    .chunk_by(|one, next| one.day() == next.day())
                    .filter_map(|day| plan(day).pop())
                    .collect()
            };
            due.extend(self.pool.run(plan_days).await?);
        }
        Ok(due)
    }

    /// Compacts the day of `meta`, as long as this process owns it.
    async fn compact_day(
        &self,
        meta: &BlockMeta,
        mode: CompactionMode,
        unmergeable: &mut HashSet<String>,
        done: &mut CompactionStats,
    ) -> Result<()> {
        // `refused` has the names of the inputs that the bucket has refused to read. The next plans skip
        // them.
        let mut refused = HashSet::new();
        while self.owns_block(meta, mode.scope())
            && let Some(inputs) = self.next_merge(meta, &*unmergeable | &refused, mode).await?
        {
            if let Err(error) = self.merge(&inputs, mode, unmergeable, done).await {
                let Some(input) = self.refused_block(&error, &inputs).await else { return Err(error) };
                refused.insert(input.name.clone());
                continue;
            }
            // The commit was refused although the inputs are listed, so they wait for the next round.
            let state = self.catalogue.state();
            if inputs
                .iter()
                .all(|input| state.has(&input.tenant, &input.name) && !unmergeable.contains(&input.name))
            {
                break;
            }
        }
        Ok(())
    }

    /// Chooses the next blocks to compact in the day of `meta`.
    async fn next_merge(
        &self,
        meta: &BlockMeta,
        mut skipped: HashSet<String>,
        mode: CompactionMode,
    ) -> Result<Option<Vec<Arc<BlockMeta>>>> {
        let tenant = &meta.tenant;
        let start_ns = meta.day().saturating_mul(DAY_NS);
        let day = TimeRange::new(start_ns, start_ns.saturating_add(DAY_NS));
        let of_day = self.catalogue.state().known_blocks_in(tenant, day);
        let max_ns = of_day.iter().map(|block| block.max_ns).fold(meta.max_ns, i64::max);
        // The plan also needs the overlapping blocks of other days, so that rows with equal time keep their order.
        let blocks =
            self.catalogue.blocks(tenant, TimeRange::new(start_ns, max_ns.saturating_add(1))).await?;
        skipped
            .extend(blocks.iter().filter(|block| block.day() != meta.day()).map(|block| block.name.clone()));
        let Some(plan) = self.merge_planner(tenant, skipped, mode) else { return Ok(None) };
        let inputs = self.pool.run(move || plan(&blocks)).await?;
        // The inputs stay on the disk beside the outputs for a while, so the outputs must fit without using the reserve.
        let size_bytes: u64 = inputs.iter().map(|input| input.size_bytes).sum();
        Ok((!inputs.is_empty() && size_bytes <= self.spare_bytes()).then_some(inputs))
    }

    /// The planner for the blocks of `tenant`; `None` while they must not be compacted.
    fn merge_planner(
        &self,
        tenant: &Tenant,
        skipped: HashSet<String>,
        mode: CompactionMode,
    ) -> Option<MergePlanner> {
        // Without the separation times, a compaction could mix rows that are to be deleted with rows that were ingested later.
        let separation_times = self.separation_times(tenant).ok()?;
        let policy = CompactionPolicy {
            separation_times: &[],
            block_bytes: self.config.tuning.block_bytes.0,
            memory_bytes: self.memory.merge_bytes,
            now_ns: self.clock.now_ns(),
            fresh_ns: self.config.compactor.compaction_interval.ns(),
            is_forced: mode == CompactionMode::Forced,
        };
        Some(Box::new(move |blocks| {
            let policy = CompactionPolicy { separation_times: &separation_times, ..policy };
            plan::plan_merge(blocks, &skipped, policy).unwrap_or_default()
        }))
    }

    /// Compacts `inputs`. Adds blocks that cannot be compacted to `unmergeable`.
    async fn merge(
        &self,
        inputs: &[Arc<BlockMeta>],
        mode: CompactionMode,
        unmergeable: &mut HashSet<String>,
        done: &mut CompactionStats,
    ) -> Result<()> {
        let Some(first) = inputs.first() else { return Ok(()) };
        let tenant = &first.tenant;
        let began = Instant::now();
        let merged = async { self.write_merged(self.open_inputs(inputs).await?, mode).await };
        let written = match merged.await {
            Ok(written) => written,
            Err(MergeError::Other(error)) if may_pass(&error) => return Err(error),
            Err(error) => {
                let (at, error) = match error {
                    MergeError::Input(at, error) => (at, error),
                    MergeError::Other(error) => (0, error),
                };
                let block = inputs.get(at).map_or(&first.name, |meta| &meta.name);
                tracing::error!(%tenant, block, %error, "a block cannot be compacted and stays as it is until the next start");
                self.give_up_on_block();
                unmergeable.insert(block.clone());
                return Ok(());
            }
        };
        if written.metas.len() >= inputs.len() {
            tracing::debug!(%tenant, blocks = inputs.len(), "compacting these blocks would not reduce their number");
            unmergeable.extend(inputs.iter().map(|meta| meta.name.clone()));
            return Ok(());
        }
        let MergeOutput { metas, duplicates, .. } = written;
        let blocks = metas.len();
        let rows = metas.iter().map(|meta| meta.rows).sum::<u64>();
        if !self.replace(inputs, metas).await? {
            tracing::info!(%tenant, "another process has compacted these blocks; discarding this result");
            return Ok(());
        }
        self.sync_points.reach(SyncPoint::Committed).await;
        let raw_bytes: u64 = inputs.iter().map(|meta| meta.raw_bytes).sum();
        self.metrics.compactions.inc();
        self.metrics.compaction_raw_bytes.add(raw_bytes as f64);
        self.metrics.duplicates.add(duplicates as f64);
        tracing::info!(
            %tenant, from = inputs.len(), into = blocks, rows, raw_bytes, duplicates,
            seconds = began.elapsed().as_secs_f64(), "compacted blocks"
        );
        done.merges += 1;
        done.inputs += inputs.len();
        done.outputs += blocks;
        done.duplicates += duplicates;
        Ok(())
    }

    /// Replaces `inputs` by `outputs` in the catalogue. Returns false if the catalogue does not
    /// list all inputs.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], in which case the blocks may or may not be replaced.
    pub fn replace<'a>(
        &'a self,
        inputs: &'a [Arc<BlockMeta>],
        mut outputs: Vec<BlockMeta>,
    ) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let at_ns = self.clock.confirmed_ns();
            // If one input contains all rows of the others, it equals an output and must not be removed.
            let output_names: HashSet<String> = outputs.iter().map(|meta| meta.name.clone()).collect();
            let replaced = inputs.iter().filter(|meta| !output_names.contains(&meta.name));
            let removed = replaced
                .map(|meta| Tombstone { tenant: meta.tenant.clone(), name: meta.name.clone(), at_ns })
                .collect();
            outputs.retain(|output| !inputs.iter().any(|input| input.name == output.name));
            // If all inputs were downsampled in the same way, the outputs keep that mark.
            if let Some(first) = inputs
                .first()
                .filter(|first| inputs.iter().all(|input| input.downsampled == first.downsampled))
            {
                outputs
                    .iter_mut()
                    .for_each(|output| output.downsampled = output.downsampled.or(first.downsampled));
            }
            let late: Vec<_> = inputs.iter().flat_map(|input| &input.late).copied().collect();
            for output in &mut outputs {
                output.late = crate::late_rows::inherited(&late, &(output.min_ns..=output.max_ns), at_ns);
            }
            let change = Change { added: outputs, removed, ..Change::default() };
            let all_listed = |state: &crate::catalogue::State| {
                inputs.iter().all(|meta| state.has(&meta.tenant, &meta.name))
            };
            let is_replaced = self.catalogue.commit_when(&change, all_listed).await?;
            if !is_replaced && !all_listed(&self.catalogue.state()) {
                self.discard(change.added, at_ns).await?;
            }
            Ok(is_replaced)
        })
    }

    /// Marks `outputs` for deletion after another job has replaced their inputs first. Left as orphans, they
    /// would preserve for another day the rows that the faster job has erased.
    async fn discard(&self, mut outputs: Vec<BlockMeta>, at_ns: i64) -> Result<()> {
        let state = self.catalogue.state();
        outputs.retain(|meta| !state.has(&meta.tenant, &meta.name) && !state.has_tombstone(&meta.name));
        if !outputs.is_empty() {
            let tombstone = |BlockMeta { tenant, name, .. }| Tombstone { tenant, name, at_ns };
            self.remove_unlisted(outputs.into_iter().map(tombstone).collect()).await?;
        }
        Ok(())
    }

    /// Replaces one block by its rewritten form. Returns false only if the block is no longer listed.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`], also if another job has discarded an equal output since it was put. The caller must then try
    /// again, and must not take the block for finished.
    pub(crate) async fn replace_one(&self, input: &Arc<BlockMeta>, outputs: Vec<BlockMeta>) -> Result<bool> {
        let is_replaced = self.replace(std::slice::from_ref(input), outputs).await?;
        if !is_replaced && self.catalogue.state().has(&input.tenant, &input.name) {
            let text = format!("another job has discarded the replacement of the block {}", input.name);
            return Err(Error::unavailable(text));
        }
        Ok(is_replaced)
    }

    /// Compacts `inputs` and puts the resulting blocks one by one, so that at most one is in memory.
    ///
    /// # Errors
    /// [`MergeError`]. Nothing has changed then.
    pub fn write_merged(
        &self,
        inputs: Vec<BlockCursor>,
        mode: CompactionMode,
    ) -> BoxFuture<'_, Result<MergeOutput, MergeError>> {
        Box::pin(async move {
            let target = self.merge_target(&inputs)?;
            self.write_output(inputs, target, mode).await
        })
    }

    /// The same as [`Engine::write_merged`], without the rows of `deletion`.
    ///
    /// # Errors
    /// [`MergeError`]. Nothing has changed then.
    pub fn write_remaining(
        &self,
        inputs: Vec<BlockCursor>,
        deletion: Option<Arc<dyn Deletion>>,
        mode: CompactionMode,
    ) -> BoxFuture<'_, Result<MergeOutput, MergeError>> {
        Box::pin(async move {
            let target = MergeTarget { deletion, ..self.merge_target(&inputs)? };
            self.write_output(inputs, target, mode).await
        })
    }

    fn write_output(
        &self,
        inputs: Vec<BlockCursor>,
        target: MergeTarget,
        mode: CompactionMode,
    ) -> BoxFuture<'_, Result<MergeOutput, MergeError>> {
        Box::pin(async move {
            let before: u64 = inputs.iter().map(BlockCursor::row_count).sum();
            let raw_bytes = inputs.iter().map(|input| input.block.meta().raw_bytes).sum();
            let mut merger = Merger::new(target, inputs, &self.compaction_memory)?;
            let mut metas: Vec<BlockMeta> = Vec::new();
            merger.next_keys = self.key_collector(raw_bytes, &metas);
            loop {
                let (next, block) = self.next_block(merger, mode).await?;
                merger = next;
                let Some(block) = block else { break };
                metas.push(self.put_merged(block).await?);
                merger.next_keys = self.key_collector(raw_bytes, &metas);
            }
            let after: u64 = metas.iter().map(|meta| meta.rows).sum();
            let duplicates = merger.duplicates();
            let deleted = merger.deleted();
            if before != after + duplicates + deleted {
                let what = format!(
                    "a compaction of {before} rows returned {after} rows, {duplicates} duplicates and {deleted} deleted rows"
                );
                return Err(Error::bug(what).into());
            }
            Ok(MergeOutput { metas, duplicates, deleted, rewritten: merger.rewritten() })
        })
    }

    /// Puts a block into the bucket, and keeps its keys for an index.
    async fn put_merged(&self, block: MergedBlock) -> Result<BlockMeta> {
        let MergedBlock { mut meta, mut bytes, keys } = block;
        self.put_rewritten(&mut meta, &mut bytes).await?;
        self.keep_keys(&meta, bytes, keys).await;
        Ok(meta)
    }

    /// Puts the output of a rewrite under a name that the catalogue accepts.
    pub(crate) async fn put_rewritten(&self, meta: &mut BlockMeta, bytes: &mut Bytes) -> Result<()> {
        rename_while(meta, bytes, |name| self.catalogue.state().has_tombstone(name))?;
        self.put_block(meta, bytes.clone()).await?;
        self.sync_points.reach(SyncPoint::BlockPut).await;
        Ok(())
    }

    /// Runs `merger` until it has a block, or has ended.
    async fn next_block(
        &self,
        mut merger: Merger,
        mode: CompactionMode,
    ) -> Result<(Merger, Option<MergedBlock>), MergeError> {
        loop {
            let began = Instant::now();
            let (next, step) = self.pool.run(move || merger.step()).await?;
            merger = next;
            let took = began.elapsed();
            let mut block = None;
            match step? {
                MergeStep::Continue => {}
                MergeStep::Fetch(number, ranges) => {
                    let meta = merger
                        .input(number)
                        .ok_or_else(|| Error::bug("a compaction refers to an unknown input"))?;
                    let stats = ScanStats::default();
                    let round_trips = RoundTrips::default();
                    let fetched = self.block_cache.fetch_ranges(meta, &ranges, &stats, &round_trips).await;
                    merger.add_fetched(number, fetched.map_err(|error| input_error(number, error))?);
                }
                MergeStep::Block(merged) => block = Some(*merged),
                MergeStep::End => return Ok((merger, None)),
            }
            if mode == CompactionMode::Background {
                tokio::time::sleep(took).await;
            }
            if block.is_some() {
                return Ok((merger, block));
            }
        }
    }

    /// Opens `inputs` with all their streams.
    ///
    /// # Errors
    /// [`MergeError`].
    pub async fn open_inputs(&self, inputs: &[Arc<BlockMeta>]) -> Result<Vec<BlockCursor>, MergeError> {
        let mut opened = Vec::with_capacity(inputs.len());
        for (number, meta) in inputs.iter().enumerate() {
            let block = self.block_cache.get(meta, &ScanStats::default(), &RoundTrips::default()).await;
            let block = block.map_err(|error| input_error(number, error))?;
            let budget = self.compaction_memory.clone();
            let open = move || {
                let all: Vec<u32> = (0..block.meta().streams).collect();
                BlockCursor::new(block, &all, &budget)
            };
            opened.push(self.pool.run(open).await?.map_err(|error| MergeError::Input(number, error))?);
        }
        Ok(opened)
    }

    /// Encoding of new blocks.
    pub(crate) fn block_options(&self) -> BlockOptions {
        let layout = Layout::of(self.signal);
        #[cfg(test)]
        let layout = self.forced_layout.lock().unwrap_or(layout);
        BlockOptions { layout, is_dense: false }
    }

    fn merge_target(&self, inputs: &[BlockCursor]) -> Result<MergeTarget> {
        let metas = || inputs.iter().map(|input| input.block.meta());
        let first = metas().next().ok_or_else(|| Error::bug("a compaction has no inputs"))?;
        let received_min_ns = metas().map(|meta| meta.received_min_ns).min();
        let received_max_ns = metas().map(|meta| meta.received_max_ns).max();
        // Rows that have the dense encoding keep it.
        let is_dense = inputs.iter().any(|input| input.block.is_dense());
        // Dense blocks of logs are larger than the usual limit, and a rewrite must not split them again.
        let largest_bytes = metas().filter(|meta| meta.is_dense).map(|meta| meta.raw_bytes).max();
        Ok(MergeTarget {
            tenant: first.tenant.clone(),
            signal: self.signal,
            received_ns: received_min_ns.unwrap_or_default()..=received_max_ns.unwrap_or_default(),
            limit_bytes: self.config.tuning.block_bytes.0.max(largest_bytes.unwrap_or(0)),
            stored_bytes_max: plan::stored_bytes_max(self.memory.merge_bytes),
            is_limited_by_keys: false,
            options: BlockOptions { is_dense, ..self.block_options() },
            deletion: None,
        })
    }
}

/// Blames `error` on the input `number`, unless the input can be compacted later.
fn input_error(number: usize, error: Error) -> MergeError {
    if may_pass(&error) { MergeError::Other(error) } else { MergeError::Input(number, error) }
}
