//! Replaces key indexes: merges several into one, and rewrites an index to drop the blocks that were removed.
//!
//! Merging large indexes can take an hour. Small ones are merged apart from them, so that they need not wait.

use super::plan::{IndexSize, MergePolicy, plan_merge};
use super::{KeyIndex, PARALLEL_REQUESTS, part_name};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::loaded_indexes::UnusedObjects;
use base::Result;
use base::unit::{DAY_NS, HOUR_NS};
use futures_util::{StreamExt as _, TryStreamExt as _};
use hashbrown::HashMap;
use model::{BoxFuture, Tenant};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// Sizes in bytes of the indexes that are merged while [`crate::loaded_indexes::TenantIndexes::merging`] is held.
pub const SMALL: Range<u64> = 0..4 << 30;
/// Sizes in bytes of all other indexes.
pub const LARGE: Range<u64> = SMALL.end..u64::MAX;
/// The input parts of a merge may take at most the compaction memory divided by this number.
const INPUTS_SHARE: u64 = 3;
/// An index with removed blocks is written again at this age, so that no hashes of deleted rows stay.
const REWRITE_NS: i64 = 5 * DAY_NS;
/// An index is not rewritten from 42 hours before its newest row expires until 6 hours after, because it is
/// about to be deleted. Together with [`REWRITE_NS`], this means that hashes of deleted rows stay for a week
/// at most.
const EXPIRING_NS: Range<i64> = -42 * HOUR_NS..6 * HOUR_NS;

/// Indexes of a tenant that one task works on.
pub struct Workspace<'w> {
    pub tenant: &'w Tenant,
    pub indexes: Vec<Arc<KeyIndex>>,
    pub mode: CompactionMode,
}

impl Workspace<'_> {
    fn indexes_with(&self, sizes: &Range<u64>) -> Vec<Arc<KeyIndex>> {
        self.indexes.iter().filter(|index| sizes.contains(&index.size_bytes)).cloned().collect()
    }
}

/// Chooses the inputs of the next merge. The result is empty if no merge is worth the work.
fn next_inputs(candidates: &[Arc<KeyIndex>], policy: MergePolicy, now_ns: i64) -> Vec<Arc<KeyIndex>> {
    let size_of = |index: &Arc<KeyIndex>| IndexSize {
        bytes: index.size_bytes + index.manifest.blocks.len() as u64,
        blocks: index.manifest.blocks.len(),
        part_bytes: index.manifest.parts.first().map_or(0, |part| part.size_bytes),
        age_ns: now_ns.saturating_sub(index.manifest.written_ns),
    };
    let sizes: Vec<IndexSize> = candidates.iter().map(size_of).collect();
    let mut inputs: Vec<_> =
        plan_merge(&sizes, policy).into_iter().map(|at| candidates[at].clone()).collect();
    // Blocks of the same time have similar labels, which take less space in the summary as neighbours.
    // A block that is in several inputs keeps the keys of the first, so complete indexes come first.
    inputs.sort_by_key(|index| (index.lacks_periods, index.times_ns));
    inputs
}

/// Whether `index` is worth rewriting without its removed blocks. `live_blocks` is the number of its blocks
/// that still exist.
fn needs_rewrite(index: &KeyIndex, live_blocks: usize, retention_ns: i64, now_ns: i64) -> bool {
    let (_, newest_row_ns) = index.times_ns;
    let expired_for_ns = now_ns.saturating_sub(newest_row_ns.saturating_add(retention_ns));
    if retention_ns > 0 && EXPIRING_NS.contains(&expired_for_ns) {
        return false;
    }
    let all_blocks = index.manifest.blocks.len();
    let is_half_removed = 2 * live_blocks <= all_blocks;
    let has_removed_blocks = live_blocks < all_blocks;
    let is_old = now_ns.saturating_sub(index.manifest.written_ns) >= REWRITE_NS;
    is_half_removed || (has_removed_blocks && is_old)
}

impl Engine {
    /// Merges the small indexes of the tenants that get many new ones. The future can be dropped at any point.
    ///
    /// # Errors
    /// The last error of a tenant; the others are done nevertheless.
    pub fn merge_new_indexes(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut result = Ok(());
            for tenant in self.key_indexes.busy_tenants() {
                if self.division.owns_tenant(self.signal, &tenant) {
                    result = self.merge_small_indexes(&tenant).await.and(result);
                }
            }
            result
        })
    }

    /// Merges the small indexes of `tenant`. It counts as busy until a call finds nothing to merge.
    async fn merge_small_indexes(&self, tenant: &Tenant) -> Result<()> {
        let slot = self.key_indexes.of(tenant);
        let mut unused = slot.merging.lock().await;
        let set = self.list_key_indexes(tenant).await?;
        let mut merges = 0;
        if let Some(indexes) = self.intact_indexes(tenant, &set).await? {
            let mut work = Workspace { tenant, indexes, mode: CompactionMode::Background };
            merges = self.merge_by_size(&mut work, SMALL, &mut unused).await?;
        }
        slot.is_busy.store(merges > 0, Relaxed);
        Ok(())
    }

    /// Merges indexes with `sizes` until no merge is worth the work. Returns the number of merges.
    pub(super) async fn merge_by_size(
        &self,
        work: &mut Workspace<'_>,
        sizes: Range<u64>,
        unused: &mut UnusedObjects,
    ) -> Result<usize> {
        let is_forced = work.mode == CompactionMode::Forced;
        let policy = MergePolicy { memory_bytes: self.memory.merge_bytes / INPUTS_SHARE, is_forced };
        let mut merges = 0;
        loop {
            let inputs = next_inputs(&work.indexes_with(&sizes), policy, self.clock.now_ns());
            if inputs.is_empty() {
                return Ok(merges);
            }
            let merged = self.merge_indexes(work.tenant, &inputs, work.mode).await?;
            self.replace_indexes(work, &inputs, Some(merged), unused).await?;
            merges += 1;
        }
    }

    /// Deletes the indexes with `sizes` whose blocks are all removed, and rewrites the indexes that have many
    /// or old removed blocks.
    pub(super) async fn drop_removed_blocks(
        &self,
        work: &mut Workspace<'_>,
        sizes: Range<u64>,
        unused: &mut UnusedObjects,
    ) -> Result<()> {
        let retention_ns = (self.limits)(work.tenant).retention(self.signal).ns();
        for index in work.indexes_with(&sizes) {
            let live_blocks = self.count_live_blocks(work.tenant, &index).await?;
            if live_blocks == 0 {
                self.replace_indexes(work, &[index], None, unused).await?;
            } else if needs_rewrite(&index, live_blocks, retention_ns, self.clock.now_ns()) {
                let inputs = [index];
                let written = self.merge_indexes(work.tenant, &inputs, work.mode).await?;
                self.replace_indexes(work, &inputs, Some(written), unused).await?;
            }
        }
        Ok(())
    }

    /// Counts the blocks of `index` that the catalogue still lists.
    async fn count_live_blocks(&self, tenant: &Tenant, index: &Arc<KeyIndex>) -> Result<usize> {
        let state = self.catalogue.state();
        let tenant = tenant.clone();
        let index = index.clone();
        let count = move || {
            index.manifest.blocks.iter().filter(|block| state.has(&tenant, &block.name.text())).count()
        };
        self.pool.run(count).await
    }

    /// Deletes the manifests of `inputs`, for which `output` was stored. Their parts and summaries are added to `unused`. If replaced
    /// blocks are deleted without a delay, so are these objects.
    pub(super) async fn replace_indexes(
        &self,
        work: &mut Workspace<'_>,
        inputs: &[Arc<KeyIndex>],
        output: Option<Arc<KeyIndex>>,
        unused: &mut UnusedObjects,
    ) -> Result<()> {
        let is_output = |index: &KeyIndex| output.as_ref().is_some_and(|output| output.name == index.name);
        let names: Vec<&str> =
            inputs.iter().filter(|index| !is_output(index)).map(|index| &*index.name).collect();
        self.delete_objects(&names).await?;
        let now_ns = self.clock.now_ns();
        for index in inputs {
            let parts = index.manifest.parts.iter().map(|part| part_name(self.signal, work.tenant, part));
            unused.extend(parts.chain([index.summary_name()]).map(|name| (name, now_ns)));
        }
        self.key_indexes.of(work.tenant).replace(&names, output.as_ref(), now_ns);
        work.indexes.retain(|index| !names.contains(&&*index.name) && !is_output(index));
        work.indexes.extend(output);
        if self.config.compactor.retention_delete_delay.ns() == 0 {
            self.delete_replaced(work, inputs).await?;
        }
        Ok(())
    }

    /// Deletes the parts and summaries of the `replaced` indexes at once, except the ones that an index of
    /// `work` still uses.
    async fn delete_replaced(&self, work: &Workspace<'_>, replaced: &[Arc<KeyIndex>]) -> Result<()> {
        let is_in_use = |index: &KeyIndex| work.indexes.iter().any(|used| used.name == index.name);
        let mut names = Vec::new();
        let mut parts_by_hash = HashMap::new();
        for index in replaced.iter().filter(|index| !is_in_use(index)) {
            names.push(index.summary_name());
            parts_by_hash.extend(index.manifest.parts.iter().map(|part| (part.hash, part)));
        }
        for used in work.indexes.iter().flat_map(|index| &index.manifest.parts) {
            parts_by_hash.remove(&used.hash);
        }
        names.extend(parts_by_hash.into_values().map(|part| part_name(self.signal, work.tenant, part)));
        self.delete_objects(&names.iter().map(String::as_str).collect::<Vec<_>>()).await
    }

    pub(super) fn delete_objects<'a>(&'a self, names: &[&'a str]) -> BoxFuture<'a, Result<()>> {
        let deletions: Vec<_> = names.iter().map(|name| self.bucket.delete(name)).collect();
        Box::pin(futures_util::stream::iter(deletions).buffer_unordered(PARALLEL_REQUESTS).try_collect())
    }
}
