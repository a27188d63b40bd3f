//! Blocks of one tenant, by the day in their names. A change copies the days that it concerns, and a query looks at those of its
//! time range, so neither depends on how many blocks other days have.

use crate::block::BlockMeta;
use hashbrown::HashTable;
use model::TimeRange;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Number of blocks from which on a day has [`SHARDS`] tables. Each entry of the log would otherwise copy all blocks of its day.
const SHARDED_BLOCKS: usize = 4096;
const SHARDS: usize = 256;

/// Position of a block in the order of the catalogue. Several blocks that replace one get its position and a further number.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Position(u64, Box<[u32]>);

/// Block with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedBlock {
    position: Position,
    /// Times of `meta`, here so that a search need not follow the pointer.
    times_ns: (i64, i64),
    pub meta: Arc<BlockMeta>,
}

impl ListedBlock {
    /// A block at a stored position; `None` if that leaves no room for further blocks.
    pub(super) fn placed(position: Position, meta: Arc<BlockMeta>) -> Option<Self> {
        (position.0 < 1 << 62).then(|| Self { position, times_ns: (meta.min_ns, meta.max_ns), meta })
    }

    pub(super) fn position(&self) -> &Position {
        &self.position
    }

    pub(super) fn max_ns(&self) -> i64 {
        self.times_ns.1
    }

    /// Whether the block may have rows in `range`.
    pub fn overlaps(&self, range: TimeRange) -> bool {
        range.overlaps(self.times_ns.0, self.times_ns.1)
    }

    /// Whether all rows of the block are in `range`.
    pub fn lies_in(&self, range: TimeRange) -> bool {
        range.covers(self.times_ns.0, self.times_ns.1)
    }

    /// Sorts `blocks` as the catalogue does, and removes repeated ones.
    pub fn in_order<'b>(blocks: impl Iterator<Item = &'b Self>) -> impl Iterator<Item = &'b Arc<BlockMeta>> {
        let mut blocks: Vec<_> = blocks.map(|block| (block.position.0, block)).collect();
        blocks.sort_unstable_by(|(a, one), (b, other)| {
            a.cmp(b).then_with(|| one.position.cmp(&other.position))
        });
        blocks.dedup_by(|(_, one), (_, other)| {
            one.position == other.position && one.meta.name == other.meta.name
        });
        blocks.into_iter().map(|(_, block)| &block.meta)
    }
}

/// Blocks whose names have the same folder.
#[derive(Clone, Debug)]
pub struct Day {
    /// One table, or [`SHARDS`]. Clones share them.
    shards: Vec<Arc<HashTable<ListedBlock>>>,
    len: usize,
    /// No row is older than the first or newer than the second.
    times_ns: (i64, i64),
}

impl Day {
    /// The blocks, in any order.
    pub fn blocks(&self) -> impl Iterator<Item = &ListedBlock> {
        self.shards.iter().flat_map(|shard| shard.iter())
    }

    /// Number of blocks.
    pub(super) fn block_count(&self) -> usize {
        self.len
    }

    /// Time that no row exceeds.
    pub(super) fn max_ns(&self) -> i64 {
        self.times_ns.1
    }

    /// Index of the table for a name with `hash`. The tables themselves use the lowest and the highest bits.
    fn shard_of(&self, hash: u64) -> usize {
        (hash >> 40) as usize & (self.shards.len() - 1)
    }

    fn get(&self, name: &str) -> Option<&ListedBlock> {
        let name_hash = hash(name);
        self.shards[self.shard_of(name_hash)].find(name_hash, |block| block.meta.name == name)
    }

    /// Adds `block`, or replaces the one with its name.
    fn insert(&mut self, block: ListedBlock) {
        if self.len == SHARDED_BLOCKS && self.shards.len() == 1 {
            let all = std::mem::replace(&mut self.shards, (0..SHARDS).map(|_| Arc::default()).collect());
            self.len = 0;
            all[0].iter().for_each(|known| self.insert(known.clone()));
        }
        self.times_ns = (self.times_ns.0.min(block.times_ns.0), self.times_ns.1.max(block.times_ns.1));
        let name_hash = hash(&block.meta.name);
        let at = self.shard_of(name_hash);
        let shard = Arc::make_mut(&mut self.shards[at]);
        let before = shard.len();
        let is_it = |known: &ListedBlock| known.meta.name == block.meta.name;
        shard.entry(name_hash, is_it, |known| hash(&known.meta.name)).insert(block);
        self.len += shard.len() - before;
    }

    fn remove(&mut self, name: &str) {
        let name_hash = hash(name);
        let at = self.shard_of(name_hash);
        if let Ok(found) =
            Arc::make_mut(&mut self.shards[at]).find_entry(name_hash, |block| block.meta.name == name)
        {
            found.remove();
            self.len -= 1;
        }
    }
}

/// Blocks of one tenant. Clones share the days.
#[derive(Clone, Debug, Default)]
pub struct TenantBlocks {
    days: BTreeMap<Arc<str>, Arc<Day>>,
    len: usize,
    /// Position of the next block at the end.
    end: u64,
}

impl PartialEq for TenantBlocks {
    fn eq(&self, other: &Self) -> bool {
        self.all().eq(other.all())
    }
}

impl Eq for TenantBlocks {}

pub(super) fn folder_of(name: &str) -> &str {
    name.rsplit_once('/').map_or("", |(folder, _)| folder)
}

fn hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes())
}

impl TenantBlocks {
    /// Number of blocks.
    pub fn len(&self) -> usize {
        self.len
    }

    /// The block `name`.
    pub fn get(&self, name: &str) -> Option<&ListedBlock> {
        self.days.get(folder_of(name))?.get(name)
    }

    /// Days that may have rows in `range`, with their folders.
    pub fn days(&self, range: TimeRange) -> impl Iterator<Item = (&Arc<str>, &Arc<Day>)> {
        self.days.iter().filter(move |(_, day)| range.overlaps(day.times_ns.0, day.times_ns.1))
    }

    /// All days, with their folders.
    pub(super) fn all_days(&self) -> impl Iterator<Item = (&Arc<str>, &Arc<Day>)> {
        self.days.iter()
    }

    /// Blocks that may have rows in `range`, in any order.
    pub fn overlapping(&self, range: TimeRange) -> impl Iterator<Item = &ListedBlock> {
        self.days(range).flat_map(|(_, day)| day.blocks()).filter(move |block| block.overlaps(range))
    }

    /// All blocks in the order of the catalogue.
    pub fn all(&self) -> impl Iterator<Item = &Arc<BlockMeta>> {
        ListedBlock::in_order(self.days.values().flat_map(|day| day.blocks()))
    }

    /// Adds blocks at the position of the first of those that are `replaced`, or at the end. A name that is listed keeps its
    /// position. The replaced blocks must be removed next.
    pub fn add<'n>(&mut self, metas: &[&BlockMeta], replaced: impl Iterator<Item = &'n str>) {
        let first = replaced.filter_map(|name| self.get(name)).map(|block| &block.position).min().cloned();
        for (at, meta) in (0..).zip(metas) {
            let position = match (self.get(&meta.name), &first) {
                (Some(known), _) => known.position.clone(),
                (None, Some(first)) if metas.len() == 1 => first.clone(),
                (None, Some(Position(first, further))) => {
                    Position(*first, [&**further, &[at]].concat().into())
                }
                (None, None) => Position(self.end, Box::default()),
            };
            self.end += 1;
            self.insert(position, Arc::new((*meta).clone()));
        }
    }

    /// Adds a block at the position that it has. New blocks come behind it.
    pub(super) fn place(&mut self, block: &ListedBlock) {
        self.end = self.end.max(block.position.0 + 1);
        self.insert(block.position.clone(), block.meta.clone());
    }

    fn insert(&mut self, position: Position, meta: Arc<BlockMeta>) {
        let times_ns = (meta.min_ns, meta.max_ns);
        let new = || Arc::new(Day { shards: vec![Arc::default()], len: 0, times_ns });
        let day = Arc::make_mut(self.days.entry(folder_of(&meta.name).into()).or_insert_with(new));
        let before = day.len;
        day.insert(ListedBlock { position, times_ns, meta });
        self.len += day.len - before;
    }

    /// Removes the block `name`, if it is listed.
    pub fn remove(&mut self, name: &str) {
        // A day that stays the same is not copied, so that it need not be stored again.
        if self.get(name).is_none() {
            return;
        }
        let Some(day) = self.days.get_mut(folder_of(name)).map(Arc::make_mut) else { return };
        day.remove(name);
        self.len -= 1;
        if day.len == 0 {
            self.days.remove(folder_of(name));
        }
    }
}

#[cfg(test)]
mod tests;
