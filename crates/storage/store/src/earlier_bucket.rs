//! Detects that the current bucket lacks blocks that this server had in an earlier bucket. That happens after
//! a change of the endpoint, or after the restore of a backup that is older than the last flush.
//!
//! The local copy of the earlier bucket has the last state of its catalogue. `mark_earlier_buckets` marks
//! such copies at startup, and `compare_earlier_buckets` later adds their missing blocks to the new
//! catalogue. This makes them [lost blocks](crate::lost_blocks): all nodes report them until a restore or a
//! copy brings their objects, or until an operator accepts the loss.

use crate::block::BlockMeta;
use crate::catalogue::{Change, State, folder_of};
use crate::engine::Engine;
use base::{Error, Result};
use hashbrown::HashMap;
use model::{BoxFuture, TimeRange};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

impl Engine {
    /// Marks the local copies of other buckets for the comparison, if this disk is new to the bucket. Call it
    /// before the catalogue is read, after which the disk is not new any more. Does blocking disk I/O.
    pub(crate) fn mark_earlier_buckets(&self) {
        if self.catalogue.was_opened_from_copy() {
            return;
        }
        for folder in self.other_copies() {
            if let Err(error) = fs::write(self.comparison_mark(&folder), []) {
                tracing::warn!(%error, "cannot check whether the bucket has the blocks of the earlier one");
            }
        }
    }

    /// Adds the blocks of the marked copies that the catalogue lacks.
    ///
    /// # Errors
    /// Errors of the bucket and of the disk. The marks stay then.
    pub(crate) fn compare_earlier_buckets(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            for folder in self.other_copies() {
                let mark = self.comparison_mark(&folder);
                if mark.exists() {
                    self.compare_with_copy(&folder).await?;
                    fs::remove_file(&mark).map_err(|error| cannot_delete(&mark, error))?;
                }
            }
            Ok(())
        })
    }

    /// The folders of the local copies of all other buckets.
    fn other_copies(&self) -> Vec<PathBuf> {
        let copy = self.bucket.local_copy();
        let Some(own) = copy.as_ref().and_then(|copy| copy.local_directory()) else { return Vec::new() };
        let entries =
            own.parent().and_then(|parent| fs::read_dir(parent).ok()).into_iter().flatten().flatten();
        entries.map(|entry| entry.path()).filter(|path| path != own && path.is_dir()).collect()
    }

    /// The empty file that says that the catalogue in the copy `folder` has not been compared yet.
    fn comparison_mark(&self, folder: &Path) -> PathBuf {
        folder.with_extension(format!("uncompared-{}", self.signal.name()))
    }

    async fn compare_with_copy(&self, folder: &Path) -> Result<()> {
        let root = crate::folder_bucket(folder)?;
        let log = format!("catalogue/{}", self.signal.name());
        let objects = root.list("").await?;
        let outlines = format!("{log}/outlines/");
        // The names in the copy begin with the prefix that its bucket had.
        let Some((prefix, _)) = objects.iter().find_map(|object| object.name.rsplit_once(&outlines)) else {
            return Ok(());
        };
        let copy = crate::folder_bucket(&folder.join(prefix))?;
        match self.catalogue.state_in_copy(&copy).await {
            Ok(earlier) => self.add_lost_blocks(self.blocks_left_in(&earlier).await?).await?,
            Err(error) => {
                tracing::warn!(%error, "cannot check whether the bucket has the blocks of the earlier one")
            }
        }
        // Remove the copied catalogue. If the server ever returns to the earlier bucket, it treats that
        // bucket as new and compares it with the current one.
        let path = folder.join(prefix).join(log);
        fs::remove_dir_all(&path).map_err(|error| cannot_delete(&path, error))
    }

    /// The blocks of the `earlier` catalogue whose rows are not in this bucket, and are not on their way there.
    async fn blocks_left_in(&self, earlier: &State) -> Result<Vec<BlockMeta>> {
        let checkpoints = earlier.checkpoints();
        let current = self.catalogue.state();
        if !checkpoints.is_empty() && checkpoints.iter().all(|checkpoint| current.has_reached(checkpoint)) {
            // The catalogue itself was copied, and has every flush.
            return Ok(Vec::new());
        }
        let mut left = Vec::new();
        for tenant in earlier.tenants() {
            let blocks = earlier.known_blocks_in(tenant, TimeRange::ALL);
            let Some(start_ns) = blocks.iter().map(|meta| meta.min_ns).min() else { continue };
            let range = TimeRange::new(start_ns, i64::MAX);
            let state = self.catalogue.state_of(tenant, range).await?;
            let present = state.known_blocks_in(tenant, range);
            let is_left = |meta: &BlockMeta| !state.has_tombstone(&meta.name) && !self.is_being_copied(meta);
            left.extend(newer_blocks(&blocks, &present).into_iter().filter(|meta| is_left(meta)).cloned());
        }
        Ok(left)
    }

    /// Whether the server will copy the block itself, as it does after a move from local storage to an object
    /// store.
    fn is_being_copied(&self, meta: &BlockMeta) -> bool {
        self.bucket.local_directory().is_none() && self.config.block_directory().join(&meta.name).exists()
    }

    async fn add_lost_blocks(&self, added: Vec<BlockMeta>) -> Result<()> {
        if added.is_empty() {
            return Ok(());
        }
        let change = Change { added, ..Change::default() };
        self.catalogue.commit(&change).await?;
        tracing::error!(
            signal = self.signal.name(),
            blocks = change.added.len(),
            "{} lacks blocks that this server had in its earlier storage; configure that storage again, or see `trefoil cluster status`",
            self.bucket.address()
        );
        let suspects = change.added.into_iter().map(|meta| (meta.name.clone(), Arc::new(meta)));
        self.lost_blocks.findings.lock().suspects.extend(suspects);
        Ok(())
    }
}

/// Returns the `earlier` blocks of a tenant with rows that were received after all `present` blocks of their
/// day. Comparing names is not enough, because either side may have compacted the day since the backup.
fn newer_blocks<'a>(earlier: &'a [Arc<BlockMeta>], present: &[Arc<BlockMeta>]) -> Vec<&'a BlockMeta> {
    let mut newest_ns: HashMap<&str, i64> = HashMap::new();
    for meta in present {
        let of_day = newest_ns.entry(folder_of(&meta.name)).or_insert(i64::MIN);
        *of_day = meta.received_max_ns.max(*of_day);
    }
    let is_newer =
        |meta: &&BlockMeta| newest_ns.get(folder_of(&meta.name)).is_none_or(|ns| *ns < meta.received_max_ns);
    earlier.iter().map(|meta| &**meta).filter(is_newer).collect()
}

fn cannot_delete(path: &Path, error: std::io::Error) -> Error {
    Error::unavailable(format!("cannot delete {}", path.display())).with_source(error)
}
