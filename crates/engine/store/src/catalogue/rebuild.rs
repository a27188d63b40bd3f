//! Rebuilding of the catalogue from the blocks in the bucket.

use super::entry::Change;
use super::{Catalogue, LogStatus};
use crate::block::{self, BlockMeta, FOOTER_BYTES};
use base::{Error, ErrorKind, Result};
use bucket::Object;
use futures_util::{StreamExt as _, TryStreamExt as _};
use model::BoxFuture;
use std::cmp::Reverse;

/// Number of blocks whose tails are read in parallel.
const FETCHES_IN_FLIGHT: usize = 16;
/// Most folders of the bucket that get a listing of their own.
const LISTED_FOLDERS_MAX: usize = 32;

impl Catalogue {
    /// Reads the log for the first time. If the bucket has blocks but no log, the catalogue was lost and is
    /// rebuilt. Otherwise the rows of these blocks would be missing, and the blocks would be deleted as
    /// orphans.
    ///
    /// # Errors
    /// Errors of [`Catalogue::refresh`].
    pub fn open(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.refresh().await?;
            if self.state().sequence > 0 || self.listed_blocks().await?.is_empty() {
                return Ok(());
            }
            tracing::warn!("the bucket has blocks but no catalogue; rebuilding it");
            self.rebuild().await
        })
    }

    /// Objects of all blocks of this signal. The folders of few tenants are listed one by one, so that the blocks of other signals
    /// cost nothing.
    pub(crate) async fn listed_blocks(&self) -> Result<Vec<Object>> {
        let word = self.signal.name();
        let mut prefixes: Vec<_> =
            self.bucket.folders().await?.iter().map(|name| format!("{name}/{word}")).collect();
        if prefixes.len() > LISTED_FOLDERS_MAX {
            prefixes = vec![String::new()];
        }
        let list = |prefix: String| async move { self.bucket.list(&prefix).await };
        let listed = futures_util::stream::iter(prefixes).map(list).buffered(FETCHES_IN_FLIGHT);
        let mut objects: Vec<Object> = listed.try_concat().await?;
        objects
            .retain(|object| object.name.split('/').nth(1) == Some(word) && object.name.ends_with(".block"));
        Ok(objects)
    }

    /// Replaces the catalogue by a list of the blocks in the bucket. Removed blocks that were not deleted yet
    /// reappear. Retention and compaction remove them again, and rows that are in two blocks are merged by
    /// queries.
    ///
    /// # Errors
    /// Errors of [`Catalogue::commit`]. Blocks that cannot be read are left out and logged.
    pub fn rebuild(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut log = self.log.lock().await;
            self.catch_up(&mut log).await?;
            self.rebuild_with_lock(&mut log).await
        })
    }

    pub(super) fn rebuild_with_lock<'a>(&'a self, log: &'a mut LogStatus) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let blocks = self.listed_blocks().await?;
            let described = futures_util::stream::iter(blocks).map(|object| self.read_meta(object));
            let described: Vec<Option<BlockMeta>> =
                described.buffered(FETCHES_IN_FLIGHT).try_collect().await?;
            let mut added: Vec<BlockMeta> = described.into_iter().flatten().collect();
            // If blocks have the same start, the largest comes first. A merged block has the rows of its inputs
            // in their right order.
            let order = |meta: &BlockMeta| (meta.received_min_ns, Reverse(meta.rows));
            added.sort_unstable_by(|a, b| (order(a), &a.name).cmp(&(order(b), &b.name)));
            tracing::info!(blocks = added.len(), "rebuilding the catalogue from the blocks in the bucket");
            let state = self.state();
            let (checkpoints, taken) = (state.checkpoints(), state.taken().cloned().collect());
            let change = Change { reset: true, added, checkpoints, taken, ..Change::default() };
            self.commit_with_lock(log, &change, |_| true).await.map(drop)
        })
    }

    /// Catalogue data of a block, or `None` if it is damaged.
    async fn read_meta(&self, object: Object) -> Result<Option<BlockMeta>> {
        let (name, size) = (object.name.as_str(), object.bytes);
        let tail = |bytes: u64| async move {
            let start =
                size.checked_sub(bytes).ok_or_else(|| Error::corrupt(format!("{name} is truncated")))?;
            let mut fetched =
                self.bucket.get_ranges(name, size, std::slice::from_ref(&(start..size))).await?;
            fetched.pop().ok_or_else(|| Error::bug("the bucket returned no bytes for a range"))
        };
        let described = async {
            let footer = tail(FOOTER_BYTES as u64).await?;
            let tail = tail(block::tail_len(&footer)?).await?;
            let meta = block::read_meta(name, size, &tail)?;
            match meta.signal == self.signal {
                true => Ok(meta),
                false => Err(Error::corrupt(format!("{name} belongs to another signal"))),
            }
        };
        match described.await {
            Ok(meta) => Ok(Some(meta)),
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                tracing::error!(%error, "a damaged block is left out of the rebuilt catalogue");
                Ok(None)
            }
            // The object was deleted after it was listed.
            Err(error) if error.kind() == ErrorKind::Missing => Ok(None),
            Err(error) => Err(error),
        }
    }
}
