//! Copies blocks from one bucket to another. Blocks that the target already has are skipped, so an
//! interrupted copy resumes where it stopped.
//!
//! | copy | source | target |
//! |---|---|---|
//! | [`BlockBackup`] | a storage whose server rewrites blocks meanwhile | objects without a catalogue |
//! | [`BlockRestore`] | a fixed list of blocks | a storage that may have the same rows in another form |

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
use crate::catalogue::{Catalogue, unless_missing};
use base::metrics::Registry;
use base::{Error, ErrorKind, Result};
use bucket::Bucket;
use bytes::Bytes;
use config::Config;
use model::{BoxFuture, Signal};
use std::collections::{HashMap, HashSet};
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

/// The names of all blocks that the catalogues in `bucket` list.
///
/// # Errors
/// [`ErrorKind::Unavailable`].
pub fn catalogued_names(bucket: &Bucket) -> BoxFuture<'_, Result<Vec<String>>> {
    Box::pin(async move {
        let mut names = Vec::new();
        for signal in Signal::ALL {
            let blocks = read_block_list(bucket, signal).await?;
            names.extend(blocks.into_iter().map(|meta| meta.name));
        }
        Ok(names)
    })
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
