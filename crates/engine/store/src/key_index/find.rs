//! Chooses the blocks that a query has to open.

use super::{BLOCKS_MIN, KeyIndex, TIMEOUT, part_name};
use crate::block::BlockMeta;
use crate::catalogue::{ListedBlock, TenantBlocks};
use crate::engine::Engine;
use base::{ErrorKind, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use hashbrown::HashMap;
use index::keys::Directory;
use model::{Completeness, FieldValue, Matcher, ScanStats, Tenant, TimeRange};
use page::ScanRequest;
use page::index_keys::{Key, KeyCondition, field_keys, required_keys};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// A key that fills more segments is in thousands of blocks, and rules out none.
const SEGMENTS_MAX: usize = 4;
/// Most keys that are looked up for one condition.
const KEYS_MAX: usize = 4096;
/// Lookups that cost as much as searching a block.
const KEYS_PER_BLOCK: usize = 16;
/// The same for blocks whose tails have the keys of their rows.
const KEYS_PER_SUMMARIZED_BLOCK: usize = 4;
/// Number of keys of each alternative that are looked up first. The remaining keys are looked up only if more than this number
/// of blocks are left.
const FIRST_KEYS: usize = 3;
/// Keys that are looked up in an index at the same time.
const PARALLEL_KEYS: usize = 64;
/// Indexes that are searched at the same time.
const PARALLEL_INDEXES: usize = 64;
/// With this many full blocks in no index, the indexes are listed more often.
const BEHIND_BLOCKS: usize = 64;
/// Most blocks of a tenant that are gone over without another thread.
const SHORT_JOB_BLOCKS: usize = 4096;

/// Ascending numbers of blocks in an index; `None` for all.
type Numbers = Option<Vec<u32>>;

/// Conditions on the rows that a query needs.
#[derive(Clone, Copy, Default)]
pub struct RowConditions<'q> {
    pub matchers: &'q [Matcher],
    pub request: Option<&'q ScanRequest>,
    pub fields: &'q [FieldValue],
}

impl<'q> RowConditions<'q> {
    /// All rows of the streams that match.
    pub fn streams(matchers: &'q [Matcher]) -> Self {
        Self { matchers, ..Self::default() }
    }
}

/// Returns the blocks of `tenant` that may have `wanted` rows in `range`, in the order of the catalogue.
///
/// # Errors
/// Errors of [`Engine::state_for_read`].
pub async fn find_blocks(
    engine: &Arc<Engine>,
    (tenant, range): (&Tenant, TimeRange),
    wanted: RowConditions<'_>,
    stats: &ScanStats,
    completeness: &Completeness,
) -> Result<Vec<Arc<BlockMeta>>> {
    let state = engine.state_for_read(tenant, range, completeness).await?;
    let Some(blocks) = state.blocks_of(tenant) else { return Ok(Vec::new()) };
    let has_summaries = page::is_read_by_key(engine.signal);
    let keys_per_block = if has_summaries { KEYS_PER_SUMMARIZED_BLOCK } else { KEYS_PER_BLOCK };
    let count = blocks.overlapping(range).take(KEYS_MAX / keys_per_block).count();
    if count >= BLOCKS_MIN {
        let mut conditions = required_keys(engine.signal, wanted.matchers, wanted.request);
        conditions.extend(wanted.fields.iter().filter_map(field_keys));
        conditions.retain(|alternatives| alternatives.iter().flatten().count() <= count * keys_per_block);
        let lookup = Lookup { engine, tenant, conditions, stats };
        match tokio::time::timeout(TIMEOUT, lookup.blocks(blocks.clone(), range)).await {
            Ok(Ok(Some(found))) => return Ok(found),
            Ok(Ok(None)) => {}
            Ok(Err(error)) if engine.bucket.is_outage(&error) => {}
            Ok(Err(error)) => tracing::warn!(%tenant, %error, "cannot read a key index; opening all blocks"),
            Err(_) => tracing::warn!(%tenant, "key indexes take longer than {TIMEOUT:?}; opening all blocks"),
        }
    }
    Ok(state.known_blocks_in(tenant, range))
}

struct Lookup<'q> {
    engine: &'q Arc<Engine>,
    tenant: &'q Tenant,
    conditions: Vec<KeyCondition>,
    stats: &'q ScanStats,
}

impl Lookup<'_> {
    /// Returns those of `blocks` in `range` that no index rules out; `None` for all.
    async fn blocks(
        &self,
        blocks: Arc<TenantBlocks>,
        range: TimeRange,
    ) -> Result<Option<Vec<Arc<BlockMeta>>>> {
        if self.conditions.is_empty() {
            return Ok(None);
        }
        let Some(indexes) = self.engine.current_key_indexes(self.tenant, range).await else {
            return Ok(None);
        };
        let searches: Vec<_> = indexes.iter().map(|index| self.search_unless_damaged(index)).collect();
        let found: Vec<Numbers> =
            futures_util::stream::iter(searches).buffered(PARALLEL_INDEXES).try_collect().await?;
        if found.iter().all(Option::is_none) {
            return Ok(None);
        }
        let is_short = blocks.len() <= SHORT_JOB_BLOCKS;
        let (slot, full_bytes) = (self.engine.key_indexes.of(self.tenant), self.engine.full_block_bytes());
        let collect = move || {
            let named = indexes.iter().zip(found).flat_map(|(index, numbers)| {
                let all = &index.manifest.blocks;
                let numbers = numbers.unwrap_or_else(|| (0..all.len() as u32).collect());
                numbers.into_iter().filter_map(move |number| all.get(number as usize))
            });
            let named = named.filter(|block| range.overlaps(block.min_ns, block.max_ns));
            let others = slot.unindexed(&blocks, range, &indexes);
            let full_blocks = others.iter().filter(|block| block.meta.raw_bytes >= full_bytes).count();
            slot.is_behind.store(full_blocks >= BEHIND_BLOCKS, Relaxed);
            let all = named.filter_map(|block| blocks.get(&block.name)).chain(&others);
            Some(ListedBlock::in_order(all).cloned().collect())
        };
        self.engine.pool.run_unless_short(is_short, collect).await
    }

    /// Like [`Lookup::search`]. A damaged index rules out none of its blocks.
    async fn search_unless_damaged(&self, index: &KeyIndex) -> Result<Numbers> {
        if index.is_damaged.load(Relaxed) {
            return Ok(None);
        }
        match self.search(index).await {
            Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing) => {
                tracing::warn!(index = index.name, %error, "a key index is damaged or was deleted; the query opens its blocks");
                index.is_damaged.store(true, Relaxed);
                // The next listing shows whether it was merged into another one.
                self.engine
                    .key_indexes
                    .of(self.tenant)
                    .expire(|set| set.iter().any(|listed| listed.name == index.name));
                Ok(None)
            }
            numbers => numbers,
        }
    }

    /// The blocks of `index` that fulfil all conditions.
    async fn search(&self, index: &KeyIndex) -> Result<Numbers> {
        let mut numbers = self.fulfilling(index, FIRST_KEYS).await?;
        let has_more = self.conditions.iter().flatten().any(|keys| keys.len() > FIRST_KEYS);
        if has_more && numbers.as_ref().is_none_or(|numbers| numbers.len() > FIRST_KEYS) {
            numbers = self.fulfilling(index, usize::MAX).await?;
        }
        Ok(numbers)
    }

    /// The blocks of `index` that fulfil all conditions, as far as the first `count` keys of each alternative tell.
    async fn fulfilling(&self, index: &KeyIndex, count: usize) -> Result<Numbers> {
        let mut keys: Vec<Key> =
            self.conditions.iter().flatten().flat_map(|keys| keys.iter().take(count)).copied().collect();
        keys.sort_unstable();
        keys.dedup();
        let found = futures_util::stream::iter(keys).map(|key| self.blocks_with(index, key));
        let found: HashMap<Key, Numbers> = found.buffer_unordered(PARALLEL_KEYS).try_collect().await?;
        let with_all =
            |keys: &Vec<Key>| intersection(keys.iter().map(|key| found.get(key).cloned().flatten()));
        Ok(intersection(self.conditions.iter().map(|alternatives| union(alternatives.iter().map(with_all)))))
    }

    /// Returns `key` and the blocks of `index` that may have it.
    async fn blocks_with(&self, index: &KeyIndex, key: Key) -> Result<(Key, Numbers)> {
        let (mut found, mut segment_count) = (Vec::new(), 0);
        let (cache, blocks) = (&self.engine.block_cache, index.manifest.blocks.len());
        for part in index.manifest.parts_of(key.hash) {
            let name = part_name(self.engine.signal, self.tenant, part);
            let directory = cache.key_range(&name, part, part.directory_range(), self.stats).await?;
            let segments: Vec<_> = Directory::new(part, directory)?.segments_of(key.hash).collect();
            segment_count += segments.len();
            if segment_count > SEGMENTS_MAX {
                return Ok((key, None));
            }
            for segment in segments {
                let bytes = cache.key_range(&name, part, segment.range.clone(), self.stats).await?;
                segment.find(&bytes, blocks, key.hash, &mut found)?;
            }
        }
        let lacking = index.incomplete.iter().enumerate().filter(|(class, _)| key.classes >> class & 1 == 1);
        Ok((key, union(lacking.map(|(_, numbers)| Some(numbers.clone())).chain([Some(found)]))))
    }
}

fn union(sets: impl Iterator<Item = Numbers>) -> Numbers {
    let mut all = sets.collect::<Option<Vec<_>>>()?.concat();
    all.sort_unstable();
    all.dedup();
    Some(all)
}

fn intersection(sets: impl Iterator<Item = Numbers>) -> Numbers {
    sets.flatten().reduce(|mut common, other| {
        common.retain(|number| other.binary_search(number).is_ok());
        common
    })
}
