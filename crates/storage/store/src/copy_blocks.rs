//! Copies blocks from one bucket to another. Blocks that the target already has are skipped, so an
//! interrupted copy resumes where it stopped.
//!
//! | copy | source | target |
//! |---|---|---|
//! | [`BlockBackup`] | a storage whose server rewrites blocks meanwhile | objects without a catalogue |
//! | [`BlockRestore`] | a fixed list of blocks | a storage that may have the same rows in another form |
//! | [`BlockCopy`] | the disk that a server has left | its new storage |

mod backup;
mod compacted;
mod content;
mod erased_rows;
mod overlap;
mod restore;
mod summed_series;
mod weighted_rows;

pub(crate) use backup::snapshot_blocks;
pub use backup::{BlockBackup, LiveBlocks, read_block_list, write_block_list};
pub use erased_rows::ErasableRows;
pub use overlap::{Conflict, LeftOutRows, StoredForm};
pub use restore::{BlockRestore, RestoreOutcome};
pub use weighted_rows::{SamplingMarks, TracedRow};

use crate::block::{BlockMeta, object_name};
use crate::catalogue::{Catalogue, Change, unless_missing};
use base::metrics::Registry;
use base::unit::DAY_NS;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use bytes::Bytes;
use config::Config;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::{BoxFuture, Signal, Tenant, TimeRange};
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet, VecDeque};
use std::path::Path;
use std::sync::Arc;

/// Number of blocks that are copied in parallel. Each is held in memory.
const PARALLEL_BLOCKS: usize = 4;
/// Maximum number of blocks that are committed together. An interrupted copy repeats at most one such group.
const COMMIT_BLOCKS: usize = 64;
/// Maximum size of the blocks that are committed together, unless a single block is larger.
const COMMIT_BYTES: u64 = 256 << 20;
/// Maximum number of names of lost blocks in an error.
const NAMES_MAX: usize = 20;

/// Result of a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CopyStats {
    /// Blocks that were copied.
    pub blocks: u64,
    /// Bytes of the blocks that were copied.
    pub bytes: u64,
    /// Blocks that the target had already.
    pub present: u64,
}

impl std::ops::AddAssign for CopyStats {
    fn add_assign(&mut self, other: Self) {
        self.blocks += other.blocks;
        self.bytes += other.bytes;
        self.present += other.present;
    }
}

/// A copy that advances step by step. Rows of the newest day come first, because most queries read them.
pub struct BlockCopy {
    from: Bucket,
    to: Bucket,
    tenant: Option<Tenant>,
    source: Catalogue,
    target: Catalogue,
    /// Blocks that are not committed to the target yet, in the order in which they are copied.
    missing: VecDeque<Arc<BlockMeta>>,
    /// Names of blocks that the target lists, but whose objects it has lost.
    lost_in_target: HashSet<String>,
    /// Names of blocks whose objects were gone, truncated or damaged when it was their turn.
    gone: HashSet<String>,
    /// Whether a block was found to be gone after the source was last listed, so that it must be listed
    /// again.
    is_outdated: bool,
    total_bytes: u64,
    stats: CopyStats,
}

impl BlockCopy {
    /// Finds the blocks for `signal` that `to` lacks. With a `tenant`, only that tenant's blocks count.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn new<'a>(
        from: &'a Bucket,
        to: &'a Bucket,
        signal: Signal,
        tenant: Option<&'a Tenant>,
    ) -> BoxFuture<'a, Result<Self>> {
        Box::pin(async move {
            let source = catalogue(from, signal);
            let target = catalogue(to, signal);
            source.open().await?;
            target.open().await?;
            let mut copy = Self {
                lost_in_target: lost_names(&target).await?,
                from: from.clone(),
                to: to.clone(),
                tenant: tenant.cloned(),
                source,
                target,
                missing: VecDeque::new(),
                gone: HashSet::new(),
                is_outdated: false,
                total_bytes: 0,
                stats: CopyStats::default(),
            };
            copy.stats.present = copy.find_missing();
            Ok(copy)
        })
    }

    /// Lists the blocks that the target lacks. Returns how many blocks it already has.
    fn find_missing(&mut self) -> u64 {
        let source = self.source.state();
        let target = self.target.state();
        let mut missing = Vec::new();
        let mut present = 0;
        let is_wanted = |meta: &&Arc<BlockMeta>| {
            self.tenant.as_ref().is_none_or(|tenant| meta.tenant == *tenant)
                && !self.gone.contains(&meta.name)
        };
        for meta in source.all_blocks().filter(is_wanted) {
            // A tombstone means that the target has removed the block on purpose.
            let is_intact = target.has(&meta.tenant, &meta.name) && !self.lost_in_target.contains(&meta.name);
            if is_intact || target.has_tombstone(&meta.name) {
                present += 1;
            } else {
                missing.push(meta.clone());
            }
        }
        // Blocks of one day keep their order, in which queries return rows of equal time.
        missing.sort_by_key(|meta| Reverse(meta.min_ns.div_euclid(DAY_NS)));
        self.total_bytes = self.stats.bytes + missing.iter().map(|meta| meta.size_bytes).sum::<u64>();
        self.missing = missing.into();
        present
    }

    /// Times of the rows that the target lacks; `None` when it has all.
    pub fn missing_range(&self) -> Option<TimeRange> {
        let start_ns = self.missing.iter().map(|meta| meta.min_ns).min()?;
        let last_ns = self.missing.iter().map(|meta| meta.max_ns).max()?;
        Some(TimeRange::new(start_ns, last_ns.saturating_add(1)))
    }

    /// Blocks that were gone although the source still lists them, so they were neither compacted nor
    /// deleted.
    fn lost(&self) -> Vec<BlockMeta> {
        let source = self.source.state();
        source
            .all_blocks()
            .filter(|meta| self.gone.contains(&meta.name))
            .map(|meta| (**meta).clone())
            .collect()
    }

    /// Blocks that were copied or present so far.
    pub fn stats(&self) -> CopyStats {
        self.stats
    }

    /// Checks after the last step that the source has lost no block.
    ///
    /// # Errors
    /// [`ErrorKind::Corrupt`] with the names.
    pub fn check_complete(&self) -> Result<()> {
        check_none_lost(&self.from, &self.lost())
    }

    /// Copies the damaged blocks, whose other pages can still be read.
    fn copy_damaged(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            for meta in self.lost() {
                let Some(bytes) = read_whole(&self.from, &meta).await? else { continue };
                write_block(&self.to, &meta.name, bytes).await?;
                self.target.commit(&Change { added: vec![meta], ..Change::default() }).await?;
                self.to.announce_change().await;
            }
            Ok(())
        })
    }

    /// Lists the source's lost blocks in the target too, so that queries keep warning about them. Call it at
    /// the end of a move.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`].
    pub fn hand_over_losses(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let Err(error) = self.check_complete() else { return Ok(()) };
            tracing::error!(%error, "data is missing");
            self.copy_damaged().await?;
            let target = self.target.state();
            let mut added = self.lost();
            added.retain(|meta| !target.has(&meta.tenant, &meta.name));
            self.target.commit(&Change { added, ..Change::default() }).await?;
            self.to.announce_change().await;
            Ok(())
        })
    }

    /// Copies the next blocks and commits them. `on_progress` receives the copied and the total bytes.
    ///
    /// # Errors
    /// [`ErrorKind::Unavailable`]. The same blocks are then next again.
    pub async fn copy_next(&mut self, mut on_progress: impl FnMut(u64, u64) + Send) -> Result<()> {
        self.copy_group(&mut on_progress).await
    }

    fn copy_group<'a>(
        &'a mut self,
        on_progress: &'a mut (dyn FnMut(u64, u64) + Send),
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let group = next_group(&self.missing);
            let copies =
                futures_util::stream::iter(group.clone()).map(|meta| copy_block(&self.from, &self.to, meta));
            let mut copies = copies.buffered(PARALLEL_BLOCKS);
            let mut added = Vec::with_capacity(group.len());
            let mut stats = self.stats;
            let mut gone = Vec::new();
            while let Some((meta, is_there)) = copies.try_next().await? {
                if !is_there {
                    gone.push(meta.name.clone());
                    continue;
                }
                stats.blocks += 1;
                stats.bytes += meta.size_bytes;
                on_progress(stats.bytes, self.total_bytes);
                added.push((*meta).clone());
            }
            drop(copies);
            let change = Change { added, ..Change::default() };
            self.target.commit(&change).await?;
            for meta in &change.added {
                self.lost_in_target.remove(&meta.name);
            }
            self.to.announce_change().await;
            self.missing.drain(..group.len());
            self.stats = stats;
            self.is_outdated |= !gone.is_empty();
            self.gone.extend(gone);
            // A block that is gone may have been compacted into a block that the earlier listing did not
            // have.
            if self.missing.is_empty() && self.is_outdated {
                self.source.refresh().await?;
                self.is_outdated = false;
                self.find_missing();
            }
            Ok(())
        })
    }
}

/// The bucket in `folder`, for a copy.
///
/// # Errors
/// [`ErrorKind::Unavailable`] if the folder cannot be created.
pub fn folder_bucket(folder: &Path) -> Result<Bucket> {
    base::file::create_directory(folder).map_err(|e| {
        Error::unavailable(format!("cannot create the folder {}", folder.display())).with_source(e)
    })?;
    let mut config = Config::default();
    config.common.storage.filesystem.chunks_directory = folder.display().to_string();
    Bucket::open(&config, &Registry::default())
}

/// Names some of `blocks`, for a message.
pub fn block_names_text(blocks: &[BlockMeta]) -> String {
    let names: Vec<&str> = blocks.iter().take(NAMES_MAX).map(|meta| meta.name.as_str()).collect();
    match blocks.len() - names.len() {
        0 => names.join(", "),
        others => format!("{} and {others} others", names.join(", ")),
    }
}

/// Fails with the names of the blocks that `source` has `lost`, if there are any.
fn check_none_lost(source: &Bucket, lost: &[BlockMeta]) -> Result<()> {
    if lost.is_empty() {
        return Ok(());
    }
    Err(Error::corrupt(format!(
        "{} lists blocks whose objects are missing or damaged, so the copy is incomplete: {}",
        source.address(),
        block_names_text(lost)
    )))
}

/// The unread catalogue of `bucket`, for a process without a write-ahead log.
fn catalogue(bucket: &Bucket, signal: Signal) -> Catalogue {
    let writer = format!("{:032x}", rand::random::<u128>());
    Catalogue::new(bucket.clone(), signal, writer, bucket.clock().clone())
}

/// Sizes in bytes of the objects of all blocks beside `catalogue`, by name.
async fn object_sizes(catalogue: &Catalogue) -> Result<HashMap<String, u64>> {
    Ok(catalogue.listed_blocks().await?.into_iter().map(|object| (object.name, object.bytes)).collect())
}

/// Names of the blocks that `catalogue` lists, but whose objects are missing or truncated.
async fn lost_names(catalogue: &Catalogue) -> Result<HashSet<String>> {
    let state = catalogue.state();
    let sizes = object_sizes(catalogue).await?;
    let lost = state.all_blocks().filter(|meta| sizes.get(&meta.name) != Some(&meta.size_bytes));
    Ok(lost.map(|meta| meta.name.clone()).collect())
}

/// The first of `blocks`, as many as are committed together.
fn next_group<'b>(blocks: impl IntoIterator<Item = &'b Arc<BlockMeta>>) -> Vec<Arc<BlockMeta>> {
    let mut group_bytes = 0;
    let fits = |meta: &&Arc<BlockMeta>| {
        let is_first = group_bytes == 0;
        group_bytes += meta.size_bytes;
        is_first || group_bytes <= COMMIT_BYTES
    };
    blocks.into_iter().take(COMMIT_BLOCKS).take_while(fits).cloned().collect()
}

fn has_its_hash(meta: &BlockMeta, bytes: &Bytes) -> bool {
    object_name(&meta.tenant, meta.signal, meta.min_ns, bytes) == meta.name
}

/// Copies one block if it is intact, and returns whether it was. The source may also have deleted it meanwhile, because it
/// was compacted into another one or too old.
async fn copy_block(from: &Bucket, to: &Bucket, meta: Arc<BlockMeta>) -> Result<(Arc<BlockMeta>, bool)> {
    let Some(bytes) = read_whole(from, &meta).await?.filter(|bytes| has_its_hash(&meta, bytes)) else {
        return Ok((meta, false));
    };
    write_block(to, &meta.name, bytes).await?;
    Ok((meta, true))
}

/// Returns the object of a block, unless it is missing or truncated.
async fn read_whole(bucket: &Bucket, meta: &BlockMeta) -> Result<Option<Bytes>> {
    let bytes = unless_missing(bucket.get(&meta.name).await)?;
    Ok(bytes.filter(|bytes| bytes.len() as u64 == meta.size_bytes))
}

async fn write_block(bucket: &Bucket, name: &str, bytes: Bytes) -> Result<()> {
    match bucket.put(name, bytes.clone()).await {
        // The bucket has a truncated object.
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            bucket.delete(name).await?;
            bucket.put(name, bytes).await
        }
        put => put,
    }
}

#[cfg(test)]
mod tests;
