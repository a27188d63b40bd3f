//! Keeps the key indexes complete and few: merges them, indexes the blocks that are in none, and deletes what is damaged or not needed.
//!
//! An index exists as soon as its manifest does, which is put last and deleted first. So an interrupted step leaves unused parts,
//! or two indexes of the same block; later rounds remove both. Two processes that do this work at once do no harm either.

use super::merge::{LARGE, SMALL, Workspace};
use super::{BLOCKS_MIN, IndexSet, KeyIndex, QUIET_NS, REFRESH_NS, part_name, prefix};
use crate::block::BlockMeta;
use crate::catalogue::{ListedBlock, State, TenantBlocks};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::loaded_indexes::{HOLD_NS, Inventory, Maintenance, UnusedObjects, lacks_periods};
use base::unit::{DAY_NS, HOUR_NS, MINUTE_NS};
use base::{ErrorKind, Result};
use bucket::{Object, OtherServers};
use model::{BoxFuture, Signal, Tenant, TimeRange};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// Minimum number of blocks that the background work reads for an index.
const NEW_BLOCKS_MIN: usize = 4;
/// Time after its last row was received before a full block that is in no index is read. Its writer may flush
/// it only after half an hour, and then holds its keys for up to `HOLD_NS`.
const WRITER_NS: i64 = HOLD_NS + 45 * MINUTE_NS;
/// Time for which unused parts stay: other processes have an older list of indexes for up to twice [`REFRESH_NS`].
const UNUSED_NS: i64 = 3 * REFRESH_NS;
/// With this many small indexes, a tenant is busy.
const BUSY_INDEXES: usize = 16;
/// Objects in one response of a listing.
const LISTING_OBJECTS: usize = 1000;
/// All objects are listed in each round if that takes at most this many more requests than listing the manifests of each tenant.
/// Otherwise they are listed after [`INVENTORY_NS`].
const LISTING_REQUESTS: usize = 10;
const INVENTORY_NS: i64 = 6 * HOUR_NS;

/// Objects of a tenant.
struct Listing {
    /// All objects, sorted by name. Empty if they were not listed in this round.
    objects: Arc<[Object]>,
    /// Whether its manifests are still the current ones.
    has_current_manifests: bool,
}

impl Engine {
    /// Brings the key indexes of all tenants up to date. The future can be dropped at any point.
    ///
    /// # Errors
    /// The last error of a tenant; the others are done nevertheless. Finished indexes stay.
    pub fn maintain_key_indexes(&self, mode: CompactionMode) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            let mut maintenance = self.key_indexes.maintenance.lock().await;
            if mode == CompactionMode::Forced {
                self.store_keys(mode).await?;
            }
            let state = self.catalogue.state_for_maintenance().await?;
            let now_ns = self.clock.now_ns();
            let large = state.tenants().filter(|tenant| is_large(&state, tenant));
            let mut tenants: BTreeMap<Tenant, Vec<Object>> =
                large.map(|tenant| (tenant.clone(), Vec::new())).collect();
            // The blocks that a tenant's indexes lack are known only in its turn, so each tenant counts as one job.
            let backlog = self.metrics.backlog("key_index_tenants");
            if tenants.is_empty() && mode == CompactionMode::Background && !self.division.leads(self.signal) {
                backlog.set(0.0);
                return Ok(());
            }
            // A process that owns no tenant's indexes lists them only once a day, so that more compactors do
            // not multiply the listings of an idle cluster.
            let is_owner = tenants.is_empty() || tenants.keys().any(|tenant| self.owns_indexes(tenant, mode));
            let quiet_ns = if is_owner { QUIET_NS } else { DAY_NS };
            let is_current = |(entry, at_ns): (u64, i64)| {
                entry == state.sequence && (0..quiet_ns).contains(&(now_ns - at_ns))
            };
            let is_quiet = mode == CompactionMode::Background && maintenance.finished.is_some_and(is_current);
            // Even without large tenants, the listing is repeated daily: another process may have stored an
            // index for a tenant that was large only between two rounds.
            let is_recent =
                |last: &Inventory| state.sequence == 0 || now_ns.abs_diff(last.listed_ns) < DAY_NS as u64;
            let was_empty =
                maintenance.inventory.as_ref().is_some_and(|last| last.tenants.is_empty() && is_recent(last));
            let has_news =
                self.key_indexes.has_new_index.swap(false, Relaxed) || self.key_indexes.has_damage();
            if !has_news && (is_quiet || tenants.is_empty() && was_empty) {
                return Ok(());
            }
            maintenance.finished = None;
            let busy = self.key_indexes.busy_tenants();
            let is_listed = self.take_inventory(&mut maintenance, &mut tenants, mode).await?;
            let mut result = Ok(());
            let mut is_finished = true;
            let mut unfinished = tenants.len();
            backlog.set(unfinished as f64);
            for (tenant, objects) in tenants {
                let is_recent = self.clock.now_ns().abs_diff(now_ns) < MINUTE_NS as u64;
                let has_current_manifests = is_listed && is_recent && !busy.contains(&tenant);
                let listing = Listing { objects: objects.into(), has_current_manifests };
                let maintained = self.maintain_tenant(&tenant, listing, mode).await;
                unfinished -= usize::from(maintained.is_ok());
                backlog.set(unfinished as f64);
                result = maintained.and(result);
                is_finished &= self.key_indexes.of(&tenant).merging.lock().await.is_empty();
            }
            maintenance.finished = (result.is_ok() && is_finished).then_some((state.sequence, now_ns));
            result
        })
    }

    /// Whether this process merges and deletes the indexes of `tenant`. If a tenant has become too small for
    /// indexes, the leader handles them, because only a listing finds them.
    fn owns_indexes(&self, tenant: &Tenant, mode: CompactionMode) -> bool {
        if mode == CompactionMode::Forced || is_large(&self.catalogue.state(), tenant) {
            self.owns_tenant(tenant, mode.scope())
        } else {
            self.division.leads(self.signal)
        }
    }

    /// Adds the tenants that have objects of indexes to `tenants`. Returns whether it has listed these objects, too.
    async fn take_inventory(
        &self,
        maintenance: &mut Maintenance,
        tenants: &mut BTreeMap<Tenant, Vec<Object>>,
        mode: CompactionMode,
    ) -> Result<bool> {
        let listed_ns = self.clock.now_ns();
        if let Some(last) = &maintenance.inventory
            && mode == CompactionMode::Background
            && last.objects > LISTING_OBJECTS * (last.tenants.len() + LISTING_REQUESTS)
            && listed_ns.abs_diff(last.listed_ns) < INVENTORY_NS as u64
        {
            tenants.extend(last.tenants.iter().map(|tenant| (tenant.clone(), Vec::new())));
            return Ok(false);
        }
        for object in self.bucket.list(&prefix(self.signal)).await? {
            // A tenant may be called like the prefix, and have its blocks here.
            let is_ours = [".manifest", ".keys", ".labels", ".coverage"]
                .iter()
                .any(|ending| object.name.ends_with(ending));
            if let Some(Ok(tenant)) = object.name.split('/').nth(2).filter(|_| is_ours).map(Tenant::new) {
                tenants.entry(tenant).or_default().push(object);
            }
        }
        let objects = tenants.values().map(Vec::len).sum();
        maintenance.inventory =
            Some(Inventory { listed_ns, objects, tenants: tenants.keys().cloned().collect() });
        Ok(true)
    }

    /// Maintains the indexes of one tenant. A process that does not own them only indexes the blocks of its
    /// own days. The owner deletes damaged and unused objects, merges small indexes, indexes the remaining
    /// blocks, merges large indexes, and finally writes the coverage.
    fn maintain_tenant<'a>(
        &'a self,
        tenant: &'a Tenant,
        listing: Listing,
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let slot = self.key_indexes.of(tenant);
            let Listing { objects, has_current_manifests } = listing;
            let mut unused = slot.merging.lock().await;
            let set = if has_current_manifests {
                let manifests = objects.iter().filter(|object| !object.name.ends_with(".keys"));
                slot.set_listing(manifests.map(|object| object.name.clone()).collect(), self.clock.now_ns())
            } else {
                self.list_key_indexes(tenant).await?
            };
            let Some(indexes) = self.intact_indexes(tenant, &set).await? else { return Ok(()) };
            let mut work = Workspace { tenant, indexes, mode };
            if !self.owns_indexes(tenant, mode) {
                unused.clear();
                // If the owner has just merged an index, its blocks would seem to be in none.
                return if work.indexes.len() == set.len() {
                    self.index_own_days(&work).await
                } else {
                    Ok(())
                };
            }
            self.review_objects(&mut work, &objects, &mut unused).await?;
            let is_listed = |name: &str| position(&objects, name).is_some();
            for index in &work.indexes {
                let is_stored = !is_listed(&index.name) || is_listed(&index.summary_name());
                self.renew_label_summary(tenant, index, is_stored, mode).await?;
            }
            drop(objects);
            let small_indexes = work.indexes.iter().filter(|index| SMALL.contains(&index.size_bytes)).count();
            let is_busy = mode == CompactionMode::Background && small_indexes >= BUSY_INDEXES;
            let is_busy = slot.is_busy.fetch_or(is_busy, Relaxed) || is_busy;
            let mut new =
                self.round("key_index", mode.scope(), self.blocks_to_index(&work).await?).peekable();
            // If blocks are about to be indexed, the small indexes are instead merged together with the new index below.
            if is_busy || new.peek().is_none() {
                self.merge_by_size(&mut work, SMALL, &mut unused).await?;
            }
            self.drop_removed_blocks(&mut work, SMALL, &mut unused).await?;
            drop(unused);
            while new.peek().is_some() {
                let index = self.index_blocks(tenant, &mut new, mode).await?;
                let mut unused = slot.merging.lock().await;
                self.replace_indexes(&mut work, &[], index, &mut unused).await?;
                // For a busy tenant, another task may have merged the small indexes of `work` by now.
                if !is_busy {
                    self.merge_by_size(&mut work, SMALL, &mut unused).await?;
                }
            }
            let mut replaced = UnusedObjects::new();
            let merged = async {
                self.merge_by_size(&mut work, LARGE, &mut replaced).await?;
                self.drop_removed_blocks(&mut work, LARGE, &mut replaced).await
            };
            let result = merged.await;
            slot.merging.lock().await.extend(replaced);
            result?;
            self.write_coverage(work).await
        })
    }

    /// Indexes the blocks of the own days that are in no index. The owner of the tenant merges the result.
    async fn index_own_days(&self, work: &Workspace<'_>) -> Result<()> {
        let mut new =
            self.round("key_index", work.mode.scope(), self.blocks_to_index(work).await?).peekable();
        while new.peek().is_some() {
            let index = self.index_blocks(work.tenant, &mut new, work.mode).await?;
            self.key_indexes.of(work.tenant).replace(&[], index.as_ref(), self.clock.now_ns());
        }
        Ok(())
    }

    /// Reads the manifests of `set`, deletes the indexes that are known to be damaged, and returns the
    /// others. Afterwards, a block that an index has and the catalogue lacks is known to be removed. `None`
    /// if a newer release has written one of the indexes.
    pub(super) async fn intact_indexes(
        &self,
        tenant: &Tenant,
        set: &IndexSet,
    ) -> Result<Option<Vec<Arc<KeyIndex>>>> {
        let loaded = self.load_manifests(set).await?;
        if loaded.iter().any(|index| matches!(index, Err(ErrorKind::Invalid))) {
            tracing::warn!(
                %tenant,
                "a newer release wrote the key indexes, so they are not compacted; upgrade, or delete keys/ \
                 in the bucket"
            );
            return Ok(None);
        }
        if !set.is_empty() && self.bucket.other_servers() != OtherServers::None {
            self.refresh_catalogue_for(tenant, &loaded).await?;
        }
        let mut intact = Vec::new();
        for (listed, index) in set.iter().zip(loaded) {
            match index {
                Ok(index) if !index.is_damaged.load(Relaxed) => intact.push(index),
                Err(ErrorKind::Missing) => {}
                index => self.delete_damaged(tenant, &listed.name, index.ok().as_deref()).await?,
            }
        }
        Ok(Some(intact))
    }

    /// Reads new entries of the catalogue if an index that is seen for the first time has a block that is not listed.
    async fn refresh_catalogue_for(
        &self,
        tenant: &Tenant,
        loaded: &[Result<Arc<KeyIndex>, ErrorKind>],
    ) -> Result<()> {
        let new: Vec<_> =
            loaded.iter().flatten().filter(|index| !index.has_known_blocks.load(Relaxed)).cloned().collect();
        let state = self.catalogue.state();
        let tenant = tenant.clone();
        let indexes = new.clone();
        let lacks_block = move || {
            indexes
                .iter()
                .flat_map(|index| &index.manifest.blocks)
                .any(|block| !state.has(&tenant, &block.name.text()))
        };
        if self.pool.run_unless_short(new.is_empty(), lacks_block).await? {
            self.catalogue.refresh().await?;
        }
        new.iter().for_each(|index| index.has_known_blocks.store(true, Relaxed));
        Ok(())
    }

    async fn delete_damaged(&self, tenant: &Tenant, name: &str, index: Option<&KeyIndex>) -> Result<()> {
        tracing::warn!(name, "a key index is damaged; its blocks are indexed again");
        self.bucket.delete(name).await?;
        self.key_indexes.of(tenant).replace(&[name], None, self.clock.now_ns());
        // The parts are deleted too, because the parts of the rebuilt index may get the same names.
        let parts = index.map_or(&[][..], |index| &index.manifest.parts);
        let names: Vec<_> = parts.iter().map(|part| part_name(self.signal, tenant, part)).collect();
        self.delete_objects(&names.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        parts.iter().for_each(|part| self.block_cache.remove_key_part(part));
        Ok(())
    }

    /// Deletes the indexes that lack a part among `objects`, and the objects that have long been in no index.
    async fn review_objects(
        &self,
        work: &mut Workspace<'_>,
        objects: &Arc<[Object]>,
        unused: &mut UnusedObjects,
    ) -> Result<()> {
        let signal = self.signal;
        let tenant = work.tenant.clone();
        let now_ns = self.clock.now_ns();
        let indexes = work.indexes.clone();
        let objects = objects.clone();
        let mut known = unused.clone();
        let compare =
            move || (compare_objects((signal, &tenant), &indexes, &objects, &mut known, now_ns), known);
        let suspects;
        (suspects, *unused) = self.pool.run(compare).await?;
        for (index, name, size_bytes) in suspects {
            // A listing can miss a part that was put while it ran, and yet show the manifest.
            let is_damaged = !index.is_damaged.load(Relaxed)
                && crate::catalogue::unless_missing(self.bucket.size(&name).await)? != Some(size_bytes);
            if is_damaged {
                index.is_damaged.store(true, Relaxed);
                self.delete_damaged(work.tenant, &index.name, Some(&index)).await?;
                work.indexes.retain(|other| other.name != index.name);
            }
        }
        let is_due = |since_ns: i64| now_ns.saturating_sub(since_ns) >= UNUSED_NS;
        let due: Vec<&str> =
            unused.iter().filter(|(_, since)| is_due(**since)).map(|(name, _)| &**name).collect();
        self.delete_objects(&due).await?;
        unused.retain(|_, since_ns| !is_due(*since_ns));
        Ok(())
    }

    /// Own blocks that are in no index, followed by the [`outdated_blocks`]. The background work waits until
    /// there are several unindexed blocks. It skips blocks that will soon be compacted, or whose writer may
    /// still store their keys.
    async fn blocks_to_index(&self, work: &Workspace<'_>) -> Result<Vec<Arc<BlockMeta>>> {
        let blocks = self.catalogue.state().blocks_of(work.tenant).cloned();
        let Some(blocks) = blocks.filter(|blocks| blocks.len() >= BLOCKS_MIN) else { return Ok(Vec::new()) };
        let slot = self.key_indexes.of(work.tenant);
        let indexes = work.indexes.clone();
        let has_periods = page::is_read_by_key(self.signal);
        let find = move || {
            let unindexed = slot.unindexed(&blocks, TimeRange::ALL, &indexes);
            let outdated = if has_periods { outdated_blocks(&blocks, &indexes) } else { Vec::new() };
            (Vec::from_iter(ListedBlock::in_order(unindexed.iter()).cloned()), outdated)
        };
        let (mut metas, outdated) = self.pool.run(find).await?;
        if work.mode == CompactionMode::Background {
            let now_ns = self.clock.now_ns();
            metas.retain(|meta| {
                let wait_ns = if meta.raw_bytes >= self.full_block_bytes() { WRITER_NS } else { DAY_NS };
                now_ns.saturating_sub(meta.received_max_ns) >= wait_ns && !self.key_indexes.pending.has(meta)
            });
            if metas.len() < NEW_BLOCKS_MIN {
                metas.clear();
            }
        }
        metas.extend(outdated);
        metas.retain(|meta| {
            work.mode != CompactionMode::Background || self.owns_block(meta, work.mode.scope())
        });
        Ok(metas)
    }
}

/// Returns the blocks whose index entries all lack the keys for the periods in which their rows run (see
/// `lacks_periods`). The old entries serve all other lookups until a merge replaces them.
fn outdated_blocks(blocks: &TenantBlocks, indexes: &[Arc<KeyIndex>]) -> Vec<Arc<BlockMeta>> {
    let is_outdated = |block: &&ListedBlock| {
        indexes
            .iter()
            .filter_map(|index| index.manifest.blocks.get(index.number_of_listed(block)? as usize))
            .all(lacks_periods)
    };
    let entries = indexes.iter().filter(|index| index.lacks_periods).flat_map(|index| &index.manifest.blocks);
    let listed =
        entries.filter(|entry| lacks_periods(entry)).filter_map(|entry| blocks.get(&entry.name.text()));
    ListedBlock::in_order(listed.filter(is_outdated)).cloned().collect()
}

/// Whether `tenant` has enough blocks for an index.
fn is_large(state: &State, tenant: &Tenant) -> bool {
    state.blocks_of(tenant).is_some_and(|all| all.len() >= BLOCKS_MIN)
}

fn position(objects: &[Object], name: &str) -> Option<usize> {
    objects.binary_search_by(|object| object.name.as_str().cmp(name)).ok()
}

/// Updates `unused` with the `objects` that none of `indexes` needs. Returns the index, name and expected
/// size of each part that is missing from `objects` or has the wrong size, although its manifest is there.
fn compare_objects(
    (signal, tenant): (Signal, &Tenant),
    indexes: &[Arc<KeyIndex>],
    objects: &[Object],
    unused: &mut UnusedObjects,
    now_ns: i64,
) -> Vec<(Arc<KeyIndex>, String, u64)> {
    let mut is_used = vec![false; objects.len()];
    let mut suspects = Vec::new();
    let mut size_of_used = |name: &str| {
        unused.remove(name);
        let at = position(objects, name)?;
        is_used[at] = true;
        Some(objects[at].bytes)
    };
    let coverage = objects.iter().rfind(|object| object.name.ends_with(".coverage"));
    if let Some(newest) = coverage.filter(|_| !indexes.is_empty()) {
        size_of_used(&newest.name);
    }
    for index in indexes {
        size_of_used(&index.summary_name());
        let is_listed = size_of_used(&index.name).is_some();
        for part in &index.manifest.parts {
            let name = part_name(signal, tenant, part);
            if size_of_used(&name) != Some(part.size_bytes) && is_listed {
                suspects.push((index.clone(), name, part.size_bytes));
            }
        }
    }
    for (Object { name, .. }, is_used) in objects.iter().zip(is_used) {
        if !is_used && !name.ends_with(".manifest") {
            unused.entry(name.clone()).or_insert(now_ns);
        }
    }
    suspects
}
