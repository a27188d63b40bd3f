//! Copies the blocks that a storage lists at one moment, while its server replaces them.

use super::{CopyStats, PARALLEL_BLOCKS, catalogue, check_none_lost, copy_block, object_sizes};
use crate::block::BlockMeta;
use crate::catalogue::{Catalogue, Change, Tombstone};
use base::{Error, Result};
use bucket::Bucket;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{BoxFuture, Signal, Tenant};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Total size of the blocks that a backup holds at a time, unless a single one is larger.
const HELD_BYTES_MAX: u64 = 64 << 20;

/// The blocks that a catalogue listed at one moment, in its order. The list never has both a block and its
/// replacement.
#[derive(Debug, Default)]
pub struct LiveBlocks {
    /// Blocks whose objects the target has.
    pub blocks: Vec<BlockMeta>,
    /// Blocks whose objects are missing or damaged in the source.
    pub lost: Vec<BlockMeta>,
    pub stats: CopyStats,
}

/// Copies the objects of blocks, and tells which ones belong together. It writes no catalogue.
pub struct BlockBackup {
    from: Bucket,
    to: Bucket,
    tenant: Option<Tenant>,
    source: Catalogue,
    /// Sizes in bytes of the objects that the target had at the start, by name.
    present: HashMap<String, u64>,
    copied: HashSet<String>,
    copied_bytes: u64,
    /// Names of blocks whose objects were gone, truncated or damaged when it was their turn.
    gone: HashSet<String>,
}

impl BlockBackup {
    /// Prepares to copy the blocks for `signal`. With a `tenant`, only that tenant's blocks are copied.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn open<'a>(
        from: &'a Bucket,
        to: &'a Bucket,
        signal: Signal,
        tenant: Option<&'a Tenant>,
    ) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let source = catalogue(from, signal);
            source.open().await?;
            Ok(Self {
                from: from.clone(),
                to: to.clone(),
                tenant: tenant.cloned(),
                source,
                present: object_sizes(&catalogue(to, signal)).await?,
                copied: HashSet::new(),
                copied_bytes: 0,
                gone: HashSet::new(),
            })
        })
    }

    /// Copies the blocks that the source lists now. A further call copies what has changed since. `on_progress` receives the copied
    /// and the total bytes.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub fn copy<'a>(
        &'a mut self,
        on_progress: &'a mut (dyn FnMut(u64, u64) + Send),
    ) -> BoxFuture<'a, Result<LiveBlocks>> {
        Box::pin(async move {
            loop {
                self.source.refresh().await?;
                let state = self.source.state();
                let gone_before = self.gone.len();
                let mut live: Vec<Arc<BlockMeta>> = state.all_blocks().cloned().collect();
                live.retain(|meta| self.tenant.as_ref().is_none_or(|tenant| meta.tenant == *tenant));
                self.copy_missing(&live, on_progress).await?;
                // A block that is gone has probably been replaced, so list the blocks again. It counts as
                // lost only if the new list still has it.
                if self.gone.len() == gone_before {
                    return Ok(self.result(&live));
                }
            }
        })
    }

    fn was_present(&self, meta: &BlockMeta) -> bool {
        self.present.get(&meta.name) == Some(&meta.size_bytes)
    }

    async fn copy_missing(
        &mut self,
        live: &[Arc<BlockMeta>],
        on_progress: &mut (dyn FnMut(u64, u64) + Send),
    ) -> Result<()> {
        let mut missing = live.to_vec();
        missing.retain(|meta| {
            !self.was_present(meta) && !self.copied.contains(&meta.name) && !self.gone.contains(&meta.name)
        });
        let total_bytes = self.copied_bytes + missing.iter().map(|meta| meta.size_bytes).sum::<u64>();
        let from = &self.from;
        let to = &self.to;
        let memory = Semaphore::new(HELD_BYTES_MAX as usize);
        let copies = futures_util::stream::iter(missing).map(|meta| copy_within(&memory, from, to, meta));
        let mut copies = copies.buffered(PARALLEL_BLOCKS);
        while let Some((meta, is_copied)) = copies.try_next().await? {
            if is_copied {
                self.copied.insert(meta.name.clone());
                self.copied_bytes += meta.size_bytes;
                on_progress(self.copied_bytes, total_bytes);
            } else {
                self.gone.insert(meta.name.clone());
            }
        }
        Ok(())
    }

    fn result(&self, live: &[Arc<BlockMeta>]) -> LiveBlocks {
        let present = live.iter().filter(|meta| self.was_present(meta)).count() as u64;
        let (lost, blocks) =
            live.iter().map(|meta| (**meta).clone()).partition(|meta| self.gone.contains(&meta.name));
        let stats = CopyStats { blocks: self.copied.len() as u64, bytes: self.copied_bytes, present };
        LiveBlocks { blocks, lost, stats }
    }
}

/// Like [`copy_block`], once `memory`, which counts bytes, has room for the block.
async fn copy_within(
    memory: &Semaphore,
    from: &Bucket,
    to: &Bucket,
    meta: Arc<BlockMeta>,
) -> Result<(Arc<BlockMeta>, bool)> {
    let permit = memory.acquire_many(meta.size_bytes.min(HELD_BYTES_MAX) as u32).await;
    let _permit = permit.map_err(|_| Error::bug("the memory of a backup is closed"))?;
    copy_block(from, to, meta).await
}

/// Makes the empty bucket `to` a storage with the blocks of `tenant`.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`]. [`base::ErrorKind::Corrupt`] with the names of blocks that the source has lost, after all others
/// are copied.
pub async fn snapshot_blocks(from: &Bucket, to: &Bucket, signal: Signal, tenant: &Tenant) -> Result<()> {
    let live = BlockBackup::open(from, to, signal, Some(tenant)).await?.copy(&mut |_, _| {}).await?;
    write_block_list(to, signal, &live.blocks).await?;
    check_none_lost(from, &live.lost)
}

/// The blocks of `signal` that the catalogue of `bucket` lists, in its order.
///
/// # Errors
/// Errors of [`Catalogue::open`].
pub fn read_block_list(bucket: &Bucket, signal: Signal) -> BoxFuture<'_, Result<Vec<BlockMeta>>> {
    Box::pin(async move {
        let catalogue = catalogue(bucket, signal);
        catalogue.open().await?;
        Ok(catalogue.state().all_blocks().map(|meta| (**meta).clone()).collect())
    })
}

/// Makes `signal`'s catalogue list exactly the `blocks` that have this signal, and immediately deletes the
/// objects of all other blocks. `bucket` must have the objects of `blocks`. A reader never finds a block
/// beside one that has replaced it.
///
/// # Errors
/// Errors of [`Catalogue::commit`].
pub fn write_block_list<'a>(
    bucket: &'a Bucket,
    signal: Signal,
    blocks: &'a [BlockMeta],
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let catalogue = catalogue(bucket, signal);
        // `open` would mistake block objects with an empty log for a lost catalogue.
        catalogue.refresh().await?;
        let wanted: Vec<&BlockMeta> = blocks.iter().filter(|meta| meta.signal == signal).collect();
        let names: HashSet<&str> = wanted.iter().map(|meta| meta.name.as_str()).collect();
        let state = catalogue.state();
        for change in changes(&state, &wanted, &names, bucket.clock().now_ns()) {
            commit_unless_empty(&catalogue, change).await?;
        }
        for name in object_sizes(&catalogue).await?.into_keys() {
            if !names.contains(name.as_str()) {
                bucket.delete(&name).await?;
            }
        }
        let deleted = catalogue.state().tombstones().map(|tombstone| tombstone.name.clone()).collect();
        commit_unless_empty(&catalogue, Change { deleted, ..Change::default() }).await
    })
}

/// Returns the three entries that turn `state` into a catalogue of the `wanted` blocks, whose names are in
/// `names`. The first clears their tombstones, the second swaps outdated blocks for their rewrites in one
/// step, and the third appends the newer blocks.
fn changes(
    state: &crate::catalogue::State,
    wanted: &[&BlockMeta],
    names: &HashSet<&str>,
    at_ns: i64,
) -> [Change; 3] {
    // No entry may add a name that has a tombstone.
    let revived = wanted.iter().map(|meta| meta.name.clone()).filter(|name| state.has_tombstone(name));
    let listed: HashMap<&str, &BlockMeta> = state.all_blocks().map(|meta| (&*meta.name, &**meta)).collect();
    let outdated: Vec<_> = state.all_blocks().filter(|meta| !names.contains(&*meta.name)).collect();
    // A rewrite keeps the receive times. Blocks that were received later replace nothing, and belong at the end of the order.
    let last_received_ns = outdated.iter().map(|meta| meta.received_max_ns).max();
    let new = wanted.iter().filter(|meta| listed.get(&*meta.name) != Some(*meta));
    let (rewritten, appended) =
        new.map(|meta| (*meta).clone()).partition(|meta| Some(meta.received_min_ns) <= last_received_ns);
    let removed =
        outdated.iter().map(|meta| Tombstone { tenant: meta.tenant.clone(), name: meta.name.clone(), at_ns });
    [
        Change { deleted: revived.collect(), ..Change::default() },
        Change { added: rewritten, removed: removed.collect(), ..Change::default() },
        Change { added: appended, ..Change::default() },
    ]
}

async fn commit_unless_empty(catalogue: &Catalogue, change: Change) -> Result<()> {
    if change == Change::default() { Ok(()) } else { catalogue.commit(&change).await }
}
