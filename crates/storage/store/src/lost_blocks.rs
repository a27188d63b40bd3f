//! Lost blocks: the catalogue lists them, but the bucket has no object. Reads of their time range are incomplete until an operator
//! restores them or gives them up.

mod check;

use crate::block::BlockMeta;
use crate::catalogue::{Change, State, unless_missing};
use crate::engine::Engine;
use base::{Error, Result};
use bytes::Bytes;
use futures_util::future::try_join_all;
use hashbrown::HashSet;
use model::time::rfc3339;
use std::sync::Arc;

/// Attempts if blocks are compacted and deleted during the listing.
const ATTEMPTS: usize = 3;
/// Number of parallel requests about blocks.
const REQUESTS_IN_FLIGHT: usize = 32;

/// Ending of the empty object beside a block that was given up. It keeps the block from being deleted as an orphan if it reappears.
pub(crate) const GIVEN_UP_SUFFIX: &str = ".given-up";

impl Engine {
    /// Whether the bucket has no object of the block.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub async fn is_lost(&self, meta: &BlockMeta) -> Result<bool> {
        Ok(unless_missing(self.bucket.size(&meta.name).await)?.is_none())
    }

    /// Returns the blocks in `metas` whose objects are missing, with one request per block. A listing is no
    /// proof of a loss.
    async fn lost_among(&self, metas: &[Arc<BlockMeta>]) -> Result<Vec<Arc<BlockMeta>>> {
        let mut lost = Vec::new();
        for group in metas.chunks(REQUESTS_IN_FLIGHT) {
            let requests: Vec<_> = group.iter().map(|meta| self.is_lost(meta)).collect();
            let answers = try_join_all(requests).await?;
            lost.extend(
                group.iter().zip(answers).filter(|(_, is_lost)| *is_lost).map(|(meta, _)| meta.clone()),
            );
        }
        Ok(lost)
    }

    /// Stores the marks of `lost`. A full bucket must not prevent a confirmation, so a failure is only logged.
    async fn mark_given_up(&self, lost: &[Arc<BlockMeta>]) {
        let names = Vec::from_iter(lost.iter().map(|meta| format!("{}{GIVEN_UP_SUFFIX}", meta.name)));
        for group in names.chunks(REQUESTS_IN_FLIGHT) {
            let requests: Vec<_> = group.iter().map(|name| self.bucket.create(name, Bytes::new())).collect();
            if let Err(error) = try_join_all(requests).await {
                tracing::warn!(%error, "cannot mark the lost blocks, so they are deleted if they reappear");
                return;
            }
        }
    }

    /// Removes the lost blocks from the catalogue, and returns their number.
    ///
    /// # Errors
    /// [`base::ErrorKind::Unavailable`].
    pub async fn give_up_lost_blocks(&self) -> Result<usize> {
        for _ in 0..ATTEMPTS {
            self.catalogue.refresh().await?;
            // The state comes first: each of its blocks was put before the listing begins.
            let state = self.catalogue.complete_state().await?;
            let objects = self.catalogue.listed_blocks().await?;
            let present: HashSet<&str> = objects.iter().map(|object| object.name.as_str()).collect();
            let unlisted: Vec<Arc<BlockMeta>> =
                state.all_blocks().filter(|meta| !present.contains(meta.name.as_str())).cloned().collect();
            let lost = self.lost_among(&unlisted).await?;
            self.mark_given_up(&lost).await;
            let change = Change::giving_up(&lost, self.clock.confirmed_ns());
            let are_listed = |state: &State| lost.iter().all(|meta| state.has(&meta.tenant, &meta.name));
            if lost.is_empty() || self.catalogue.commit_when(&change, are_listed).await? {
                for meta in &lost {
                    let from = rfc3339(meta.min_ns);
                    let to = rfc3339(meta.max_ns);
                    tracing::warn!(block = meta.name, rows = meta.rows, from, to, "gave up a lost block");
                    self.block_cache.remove(&meta.name);
                }
                self.forget_unlisted_blocks();
                return Ok(lost.len());
            }
        }
        Err(Error::unavailable("blocks were compacted during the search for lost ones; try again"))
    }
}
