//! Chooses the blocks that a query has to open.
//!
//! `find_blocks` turns the query into conditions on keys. A block must meet every condition, and meets one if
//! it has all keys of at least one of its alternatives. `Lookup::search_all` evaluates that in each index, as
//! intersections and unions of block numbers. `Lookup::choose` returns the blocks that were found, together
//! with the blocks that are in no index. If a lookup fails or takes too long, all blocks in the time range
//! are returned.

use super::{BLOCKS_MIN, KeyIndex, TIMEOUT, part_name};
use crate::block::BlockMeta;
use crate::catalogue::{ListedBlock, PartMeta, TenantBlocks};
use crate::engine::Engine;
use base::{ErrorKind, Result};
use futures_util::{StreamExt as _, TryStreamExt as _};
use hashbrown::HashMap;
use index::keys::{Directory, IndexedBlock};
use model::{Completeness, FieldValue, Matcher, ScanStats, Selection, Tenant, TimeRange};
use page::ScanRequest;
use page::index_keys::{Key, KeyCondition, field_keys, required_keys, running_keys};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// A key whose entries fill more segments than this is in thousands of blocks, and is treated as if all
/// blocks had it.
const SEGMENTS_MAX: usize = 4;
/// Maximum number of keys that are looked up for one condition.
const KEYS_MAX: usize = 4096;
/// Number of key lookups that cost as much as searching one block.
const KEYS_PER_BLOCK: usize = 16;
/// Replaces [`KEYS_PER_BLOCK`] for blocks whose tails contain the keys of their rows.
const KEYS_PER_SUMMARIZED_BLOCK: usize = 4;
/// For each alternative, this many keys are looked up first. The remaining keys are looked up only if more
/// than this many blocks are left.
const FIRST_KEYS: usize = 3;
/// Keys that are looked up in an index at the same time.
const PARALLEL_KEYS: usize = 64;
/// Indexes that are searched at the same time.
const PARALLEL_INDEXES: usize = 64;
/// With this many full blocks in no index, the indexes are listed more often.
const BEHIND_BLOCKS: usize = 64;
/// Maximum number of blocks of a tenant that are processed on the current thread.
const SHORT_JOB_BLOCKS: usize = 4096;

/// Ascending numbers of blocks in an index; `None` for all.
type Numbers = Option<Vec<u32>>;

/// Conditions on the rows that a query needs.
#[derive(Clone, Copy, Default)]
pub struct RowConditions<'q> {
    pub matchers: &'q [Matcher],
    pub request: Option<&'q ScanRequest>,
    pub fields: &'q [FieldValue],
    pub running_at_ns: Option<i64>,
}

impl<'q> RowConditions<'q> {
    /// The rows of `selection`, whose predicates are in `request`.
    pub fn of(selection: &'q Selection, request: &'q ScanRequest) -> Self {
        let Selection { matchers, fields, running_at_ns, .. } = selection;
        Self { matchers, request: Some(request), fields, running_at_ns: *running_at_ns }
    }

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
    let lookup_with = |keys_max: usize| {
        let mut conditions = required_keys(engine.signal, wanted.matchers, wanted.request);
        conditions.extend(wanted.fields.iter().filter_map(field_keys));
        conditions.extend(wanted.running_at_ns.map(running_keys));
        conditions.retain(|alternatives| alternatives.iter().flatten().count() <= keys_max);
        Lookup { engine, tenant, range, conditions, stats }
    };
    if engine.known_state_of(tenant, range).is_none() && !engine.lacks_entries() {
        match engine.bucket.unless_away(Box::pin(lookup_with(KEYS_MAX).blocks_of_few_parts())).await {
            Ok(Some(found)) => return Ok(found),
            Ok(None) => {}
            Err(error) => engine.warn_unless_outage(tenant, &error),
        }
    }
    let state = engine.state_for_read(tenant, range, completeness).await?;
    let Some(blocks) = state.blocks_of(tenant) else { return Ok(Vec::new()) };
    let has_summaries = page::is_read_by_key(engine.signal);
    let keys_per_block = if has_summaries { KEYS_PER_SUMMARIZED_BLOCK } else { KEYS_PER_BLOCK };
    // Count the blocks only as far as needed. A condition is dropped if looking up its keys costs more than
    // searching these blocks.
    let count = blocks.overlapping(range).take(KEYS_MAX / keys_per_block).count();
    if count >= BLOCKS_MIN {
        let lookup = lookup_with(count * keys_per_block);
        match tokio::time::timeout(TIMEOUT, lookup.blocks(blocks.clone())).await {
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
    range: TimeRange,
    conditions: Vec<KeyCondition>,
    stats: &'q ScanStats,
}

/// The result of a lookup in each index.
struct Hits {
    indexes: Vec<Arc<KeyIndex>>,
    numbers: Vec<Numbers>,
}

impl Hits {
    /// The blocks in `range` that their index does not rule out.
    fn blocks(&self, range: TimeRange) -> impl Iterator<Item = &IndexedBlock> {
        let blocks = self.indexes.iter().zip(&self.numbers).flat_map(|(index, numbers)| {
            let all = &index.manifest.blocks;
            let numbers = numbers.clone().unwrap_or_else(|| (0..all.len() as u32).collect());
            numbers.into_iter().filter_map(move |number| all.get(number as usize))
        });
        blocks.filter(move |block| range.overlaps(block.min_ns, block.max_ns))
    }
}

impl Lookup<'_> {
    /// Returns the `blocks` in the range that no index rules out. `None` means all blocks.
    async fn blocks(&self, blocks: Arc<TenantBlocks>) -> Result<Option<Vec<Arc<BlockMeta>>>> {
        let Some(hits) = self.search_all().await? else { return Ok(None) };
        self.choose(blocks, hits).await.map(Some)
    }

    /// Like [`Self::blocks`], for blocks that are not in memory. Reads only the catalogue parts that have a hit or an unindexed
    /// block. Returns `None` if all parts of the range are needed.
    async fn blocks_of_few_parts(&self) -> Result<Option<Vec<Arc<BlockMeta>>>> {
        let Self { engine, tenant, range, .. } = *self;
        let has_coverage = !self.conditions.is_empty()
            && !engine.bucket.is_alone()
            && engine.recent_listing(tenant).await.is_some()
            && engine.key_indexes.of(tenant).coverage.lock().is_some();
        if !has_coverage {
            return Ok(None);
        }
        let hits = tokio::time::timeout(TIMEOUT, self.search_all()).await.unwrap_or(Ok(None))?;
        let Some(hits) = hits else { return Ok(None) };
        let Some(covered) = engine.covered_parts((tenant, range), &hits.indexes).await? else {
            return Ok(None);
        };
        let starts_ns: BTreeSet<i64> = hits.blocks(range).map(|block| block.min_ns).collect();
        let has_hit =
            |part: &PartMeta| starts_ns.range(part.min_ns..).next().is_some_and(|ns| *ns <= part.max_ns);
        let is_wanted =
            |part: &PartMeta| part.overlaps(tenant, range) && (has_hit(part) || !covered.contains(part));
        let state = engine.catalogue.state_with_parts(&is_wanted).await?;
        self.choose(state.blocks_of(tenant).cloned().unwrap_or_default(), hits).await.map(Some)
    }

    /// Searches the indexes of the range. Returns `None` if they rule out no block.
    async fn search_all(&self) -> Result<Option<Hits>> {
        if self.conditions.is_empty() {
            return Ok(None);
        }
        let Some(indexes) = self.engine.current_key_indexes(self.tenant, self.range).await else {
            return Ok(None);
        };
        let searches: Vec<_> = indexes.iter().map(|index| self.search_unless_damaged(index)).collect();
        let numbers: Vec<Numbers> =
            futures_util::stream::iter(searches).buffered(PARALLEL_INDEXES).try_collect().await?;
        Ok(numbers.iter().any(Option::is_some).then_some(Hits { indexes, numbers }))
    }

    /// Returns the `blocks` in the range that are among the `hits` or in no index.
    async fn choose(&self, blocks: Arc<TenantBlocks>, hits: Hits) -> Result<Vec<Arc<BlockMeta>>> {
        let is_short = blocks.len() <= SHORT_JOB_BLOCKS;
        let range = self.range;
        let slot = self.engine.key_indexes.of(self.tenant);
        let full_bytes = self.engine.full_block_bytes();
        let collect = move || {
            let others = slot.unindexed(&blocks, range, &hits.indexes);
            let full_blocks = others.iter().filter(|block| block.meta.raw_bytes >= full_bytes).count();
            slot.is_behind.store(full_blocks >= BEHIND_BLOCKS, Relaxed);
            let all = hits.blocks(range).filter_map(|block| blocks.get(&block.name.text())).chain(&others);
            ListedBlock::in_order(all).cloned().collect()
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

    /// The blocks of `index` that fulfil all conditions, judging by the first `count` keys in each
    /// alternative.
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

    /// Returns `key` and the blocks of `index` that may have it, or that may lack it if it [is absent](Key::is_absent).
    async fn blocks_with(&self, index: &KeyIndex, key: Key) -> Result<(Key, Numbers)> {
        let mut found = Vec::new();
        let mut segment_count = 0;
        let cache = &self.engine.block_cache;
        let blocks = index.manifest.blocks.len();
        for part in index.manifest.parts_of(key.hash) {
            let name = part_name(self.engine.signal, self.tenant, part);
            let directory = cache.key_range(&name, part, part.directory_range(), self.stats).await?;
            let segments: Vec<_> = Directory::new(part, directory)?.segments_of(key.hash).collect();
            segment_count += segments.len();
            if segment_count > SEGMENTS_MAX && !key.is_absent {
                return Ok((key, None));
            }
            for segment in segments {
                let bytes = cache.key_range(&name, part, segment.range.clone(), self.stats).await?;
                segment.find(&bytes, blocks, key.hash, &mut found)?;
            }
        }
        if key.is_absent {
            found.sort_unstable();
            found = (0..blocks as u32).filter(|number| found.binary_search(number).is_err()).collect();
        }
        // If the index lacks a block's keys of a class that `key` may belong to, that block cannot be ruled
        // out.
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
