//! Measures the stored data of all signals against the limit `retention.total`.

use crate::block::BlockMeta;
use crate::catalogue::Catalogue;
use crate::engine::Engine;
use crate::size_limits::SizeLimits;
use base::Result;
use bucket::Bucket;
use model::{BoxFuture, PerSignal, Signal};
use std::sync::Arc;

impl Engine {
    /// Size of the known blocks and of their key indexes.
    pub(crate) fn used_bytes(&self) -> u64 {
        let block_bytes: u64 = self.catalogue.state().known_blocks().map(|meta| meta.size_bytes).sum();
        block_bytes + self.key_indexes.loaded_bytes()
    }
}

/// Returns the size of all blocks in `bucket`.
///
/// # Errors
/// [`base::ErrorKind::Unavailable`], [`base::ErrorKind::Corrupt`].
pub fn stored_bytes(bucket: &Bucket) -> BoxFuture<'_, Result<u64>> {
    Box::pin(async move { Ok(read_blocks(bucket).await?.iter().map(|meta| meta.size_bytes).sum()) })
}

/// Returns the limit that `sizes` puts on the blocks of each signal now, for a preview; 0 is no limit.
///
/// # Errors
/// The errors of [`stored_bytes`].
pub fn sizes_of_signals(bucket: &Bucket, sizes: SizeLimits) -> BoxFuture<'_, Result<PerSignal<u64>>> {
    Box::pin(async move {
        let mut limits = sizes.block_bytes;
        if sizes.total_bytes == 0 {
            return Ok(limits);
        }
        let mut blocks = read_blocks(bucket).await?;
        blocks.sort_by_key(|meta| std::cmp::Reverse(meta.max_ns));
        let mut kept_bytes = PerSignal::new(|_| 0_u64);
        let mut all_bytes = 0;
        for meta in blocks {
            let signal = meta.signal;
            all_bytes += meta.size_bytes;
            if all_bytes <= sizes.total_bytes {
                kept_bytes[signal] += meta.size_bytes;
            } else if limits[signal] == 0 || limits[signal] > kept_bytes[signal] {
                limits[signal] = kept_bytes[signal].max(1);
            }
        }
        Ok(limits)
    })
}

async fn read_blocks(bucket: &Bucket) -> Result<Vec<Arc<BlockMeta>>> {
    let mut blocks = Vec::new();
    for signal in Signal::ALL {
        let catalogue = Catalogue::new(bucket.clone(), signal, String::new(), bucket.clock().clone());
        catalogue.open().await?;
        blocks.extend(catalogue.state().known_blocks().cloned());
    }
    Ok(blocks)
}
