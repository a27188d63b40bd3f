//! Keeps the key indexes complete and few: indexes new blocks, merges indexes, and deletes what is damaged or not needed.
//!
//! An index exists as soon as its manifest does, which is put last and deleted first. So an interrupted step leaves unused parts,
//! or two indexes of the same block; later rounds remove both. Two processes that do this work at once do no harm either.

use super::{BLOCKS_MIN, IndexSet, KeyIndex, QUIET_NS, REFRESH_NS, part_name, prefix};
use crate::block::BlockMeta;
use crate::catalogue::{ListedBlock, State};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use base::Result;
use base::unit::DAY_NS;
use bucket::Object;
use hashbrown::{HashMap, HashSet};
use index::keys::BLOCKS_MAX;
use model::{BoxFuture, Tenant, TimeRange};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// Fewest new blocks that the background work indexes.
const NEW_BLOCKS_MIN: usize = 4;
/// An index is merged with all smaller ones unless it is this many times larger than they are together.
const SIZE_RATIO: u64 = 4;
/// Most indexes of one merge.
const INPUTS_MAX: usize = 8;
/// An index with removed blocks is written again at this age, so that no hashes of deleted rows stay.
const REWRITE_NS: i64 = 7 * DAY_NS;
/// Time for which unused parts stay: other processes have an older list of indexes for up to twice [`REFRESH_NS`].
const UNUSED_NS: i64 = 3 * REFRESH_NS;

impl Engine {
    /// Brings the key indexes of all tenants up to date. The future can be dropped at any point.
    ///
    /// # Errors
    /// The last error of a tenant; the others are done nevertheless. Finished indexes stay.
    pub fn maintain_key_indexes(&self, mode: CompactionMode) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut maintenance = self.key_indexes.maintenance.lock().await;
            let state = self.catalogue.state();
            let is_large =
                |tenant: &&Tenant| state.blocks_of(tenant).is_some_and(|all| all.len() >= BLOCKS_MIN);
            let mut tenants: BTreeMap<Tenant, Vec<Object>> =
                state.tenants().filter(is_large).map(|tenant| (tenant.clone(), Vec::new())).collect();
            let now_ns = self.clock.now_ns();
            let is_current = |(entry, at_ns): (u64, i64)| {
                entry == state.sequence && (0..QUIET_NS).contains(&(now_ns - at_ns))
            };
            let is_quiet = mode == CompactionMode::Background && maintenance.finished.is_some_and(is_current);
            if tenants.is_empty() && maintenance.was_empty || is_quiet && !self.key_indexes.has_damage() {
                return Ok(());
            }
            maintenance.finished = None;
            for object in self.bucket.list(&prefix(self.signal)).await? {
                // A tenant may be called like the prefix, and have its blocks here.
                let is_ours =
                    [".manifest", ".keys", ".labels"].iter().any(|ending| object.name.ends_with(ending));
                if let Some(Ok(tenant)) = object.name.split('/').nth(2).filter(|_| is_ours).map(Tenant::new) {
                    tenants.entry(tenant).or_default().push(object);
                }
            }
            maintenance.was_empty = tenants.is_empty();
            let (unused, mut result) = (std::mem::take(&mut maintenance.unused), Ok(()));
            for (tenant, objects) in tenants {
                let maintained = async {
                    let set = self.intact_indexes(&tenant, &objects).await?;
                    if !set.newer.is_empty() {
                        tracing::warn!(%tenant, "key indexes are of a newer program, and none are written; update, or delete keys/ in the bucket");
                        return Ok(());
                    }
                    for index in &set.indexes {
                        let name = index.summary_name();
                        let is_stored = objects.iter().any(|object| object.name == name);
                        self.renew_label_summary(&tenant, index, is_stored, mode).await?;
                    }
                    let set = self.update_indexes(&tenant, set, mode).await?;
                    maintenance.unused.extend(self.delete_unused(&tenant, &set, objects, &unused).await?);
                    Ok(())
                };
                result = maintained.await.and(result);
            }
            maintenance.finished =
                (result.is_ok() && maintenance.unused.is_empty()).then_some((state.sequence, now_ns));
            result
        })
    }

    /// Reads the manifests among `objects`, and deletes those that are damaged or lack a part.
    async fn intact_indexes(&self, tenant: &Tenant, objects: &[Object]) -> Result<Arc<IndexSet>> {
        let names =
            objects.iter().map(|object| object.name.clone()).filter(|name| name.ends_with(".manifest"));
        let set = self.load_key_indexes(tenant, names.clone().collect()).await?;
        let sizes: HashMap<&str, u64> = objects.iter().map(|object| (&*object.name, object.bytes)).collect();
        let has_size = |name: String, bytes: u64| sizes.get(&*name) == Some(&bytes);
        let mut intact = Vec::new();
        for name in names {
            let index = set.indexes.iter().find(|index| index.name == name);
            let parts = index.map_or(&[][..], |index| &index.manifest.parts);
            let is_whole =
                parts.iter().all(|part| has_size(part_name(self.signal, tenant, part), part.size_bytes));
            if is_whole && index.is_some_and(|index| !index.is_damaged.load(Relaxed))
                || set.newer.contains(&name)
            {
                intact.push(name);
                continue;
            }
            tracing::warn!(name, "a key index is damaged; its blocks are indexed again");
            self.bucket.delete(&name).await?;
            // New parts may have the same names.
            for part in parts {
                self.bucket.delete(&part_name(self.signal, tenant, part)).await?;
                self.block_cache.remove_key_part(part);
            }
        }
        self.load_key_indexes(tenant, intact).await
    }

    /// Indexes new blocks and merges indexes.
    async fn update_indexes(
        &self,
        tenant: &Tenant,
        mut set: Arc<IndexSet>,
        mode: CompactionMode,
    ) -> Result<Arc<IndexSet>> {
        let mut new = self.blocks_to_index(tenant, &set, mode).await?.into_iter();
        loop {
            let (state, owner, known) = (self.catalogue.state(), tenant.clone(), set.clone());
            let now_ns = self.clock.now_ns();
            let inputs = self.pool.run(move || plan_merge(&known.indexes, &state, &owner, now_ns)).await?;
            let written = match (inputs.as_slice(), new.len()) {
                ([], 0) => return Ok(set),
                ([], _) => Some(self.index_blocks(tenant, &mut new, mode).await?),
                ([only], _) if listed_blocks(only, &self.catalogue.state(), tenant) == 0 => None,
                _ => Some(self.merge_indexes(tenant, &inputs, mode).await?),
            };
            let mut names: Vec<String> = set.indexes.iter().map(|index| index.name.clone()).collect();
            for input in inputs.iter().filter(|input| Some(&input.name) != written.as_ref()) {
                self.bucket.delete(&input.name).await?;
                names.retain(|name| *name != input.name);
            }
            names.extend(written);
            names.sort_unstable();
            names.dedup();
            set = self.load_key_indexes(tenant, names).await?;
        }
    }

    /// Blocks that are in no index. The background work waits for several, and leaves out those that will soon be merged.
    async fn blocks_to_index(
        &self,
        tenant: &Tenant,
        set: &Arc<IndexSet>,
        mode: CompactionMode,
    ) -> Result<Vec<Arc<BlockMeta>>> {
        let blocks = self.catalogue.state().blocks_of(tenant).cloned();
        let Some(blocks) = blocks.filter(|blocks| blocks.len() >= BLOCKS_MIN) else { return Ok(Vec::new()) };
        let set = set.clone();
        let unindexed = move || -> Vec<Arc<BlockMeta>> {
            let days: Vec<_> =
                blocks.days(TimeRange::ALL).map(|(folder, day)| set.unindexed(folder, day)).collect();
            ListedBlock::in_order(days.iter().flat_map(|day| day.iter())).cloned().collect()
        };
        let mut metas = self.pool.run(unindexed).await?;
        if mode == CompactionMode::Background {
            let (full_bytes, now_ns) = (self.config.tuning.block_bytes.0 / 2, self.clock.now_ns());
            metas.retain(|meta| {
                meta.raw_bytes >= full_bytes || now_ns.saturating_sub(meta.received_max_ns) >= DAY_NS
            });
            if metas.len() < NEW_BLOCKS_MIN {
                metas.clear();
            }
        }
        Ok(metas)
    }

    /// Deletes the parts and summaries among `objects` that have long been in no index. Returns the other unused ones with their times.
    async fn delete_unused(
        &self,
        tenant: &Tenant,
        set: &IndexSet,
        objects: Vec<Object>,
        unused: &HashMap<String, i64>,
    ) -> Result<Vec<(String, i64)>> {
        let parts = set.indexes.iter().flat_map(|index| &index.manifest.parts);
        let mut used: HashSet<String> = parts.map(|part| part_name(self.signal, tenant, part)).collect();
        used.extend(set.indexes.iter().map(|index| index.summary_name()));
        let (now_ns, mut waiting) = (self.clock.now_ns(), Vec::new());
        for Object { name, .. } in objects {
            if name.ends_with(".manifest") || used.contains(&name) {
                continue;
            }
            match unused.get(&name).copied().unwrap_or(now_ns) {
                since_ns if now_ns.saturating_sub(since_ns) >= UNUSED_NS => self.bucket.delete(&name).await?,
                since_ns => waiting.push((name, since_ns)),
            }
        }
        Ok(waiting)
    }
}

/// Number of the blocks of `index` that are in the catalogue.
fn listed_blocks(index: &KeyIndex, state: &State, tenant: &Tenant) -> usize {
    index.manifest.blocks.iter().filter(|block| state.has(tenant, &block.name)).count()
}

/// Chooses the indexes that become one: the smallest ones, or a single one with removed blocks. Empty if nothing is to be done.
fn plan_merge(indexes: &[Arc<KeyIndex>], state: &State, tenant: &Tenant, now_ns: i64) -> Vec<Arc<KeyIndex>> {
    let size = |index: &KeyIndex| -> u64 {
        index.manifest.parts.iter().map(|part| part.size_bytes).sum::<u64>()
            + index.manifest.blocks.len() as u64
    };
    let mut by_size = indexes.to_vec();
    by_size.sort_by_cached_key(|index| size(index));
    let (mut smaller_bytes, mut blocks, mut count) = (0, 0, 0);
    for (at, index) in by_size.iter().take(INPUTS_MAX).enumerate() {
        blocks += index.manifest.blocks.len();
        if at > 0 && size(index) <= SIZE_RATIO * smaller_bytes && blocks <= BLOCKS_MAX {
            count = at + 1;
        }
        smaller_bytes += size(index);
    }
    if count > 0 {
        by_size.truncate(count);
        return by_size;
    }
    let is_outdated = |index: &Arc<KeyIndex>| {
        let (listed, all) = (listed_blocks(index, state, tenant), index.manifest.blocks.len());
        2 * listed <= all || listed < all && now_ns.saturating_sub(index.manifest.written_ns) >= REWRITE_NS
    };
    by_size.into_iter().find(is_outdated).into_iter().collect()
}
