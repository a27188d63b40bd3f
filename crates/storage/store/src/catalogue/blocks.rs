//! One tenant's blocks, grouped by the day in their names. A change copies only the days that it affects, and
//! a query reads only the days in its time range, so neither depends on how many blocks other days have.
//!
//! Each day is a hash table, so the catalogue's order is kept separately, as a `Position` in each block. A
//! block is *loaded* if its `BlockMeta` is in memory. Of an *unloaded* block, only the hash of its name and
//! its position are kept.

mod unloaded;

use crate::block::BlockMeta;
use hashbrown::{HashMap, HashTable};
use model::TimeRange;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use unloaded::UnloadedBlocks;
use xxhash_rust::xxh3::xxh3_64;

/// A day with this many blocks is split into [`SHARDS`] tables. Each log entry would otherwise copy all blocks of its day.
const SHARDED_BLOCKS: usize = 4096;
const SHARDS: usize = 256;

/// Sort key of a block in the order of the catalogue. Blocks that replace another block extend its position
/// by a further number: two blocks that replace `(7, [])` get `(7, [0])` and `(7, [1])`, which both sort
/// before `(8, [])`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Position(u64, Box<[u32]>);

/// Hash of the name of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NameHash(pub u64);

impl NameHash {
    pub fn of(name: &str) -> Self {
        Self(hash(name))
    }
}

/// The metadata that was read for unloaded blocks, by the hash of their names.
pub(super) type Descriptions = HashMap<NameHash, Arc<BlockMeta>>;

/// Identity of the content of a day. Each change gives a day a new one; loading and unloading do not.
#[derive(Debug)]
pub(super) struct Revision(Weak<()>);

impl PartialEq for Revision {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

/// Block with its position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedBlock {
    position: Position,
    /// Times of `meta`, here so that a search need not follow the pointer.
    times_ns: (i64, i64),
    pub meta: Arc<BlockMeta>,
}

impl ListedBlock {
    /// Creates a block at a stored position. `None` if the position is so high that later ones could
    /// overflow.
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
    /// Holds either one hash table or [`SHARDS`] tables. Clones share the tables.
    shards: Vec<Arc<HashTable<ListedBlock>>>,
    /// Number of blocks in the tables.
    len: usize,
    /// The blocks of this day that are known only by name, as when another compactor owns the day.
    unloaded: UnloadedBlocks,
    /// A lower and an upper bound for the times of all rows.
    times_ns: (i64, i64),
    /// An empty allocation whose address serves as the [`Revision`].
    revision: Arc<()>,
}

impl Day {
    fn new(times_ns: (i64, i64), revision: Arc<()>) -> Self {
        Self { shards: vec![Arc::default()], len: 0, unloaded: UnloadedBlocks::default(), times_ns, revision }
    }

    /// The loaded blocks, in any order.
    pub fn blocks(&self) -> impl Iterator<Item = &ListedBlock> {
        self.shards.iter().flat_map(|shard| shard.iter())
    }

    /// The name hashes of the unloaded blocks.
    pub fn unloaded_names(&self) -> impl Iterator<Item = NameHash> {
        self.unloaded.iter().map(|(name, _)| *name)
    }

    /// Whether all blocks are loaded.
    pub(super) fn is_loaded(&self) -> bool {
        self.unloaded.len() == 0
    }

    /// This day with all blocks unloaded; `None` if it stays as it is.
    pub(super) fn unload(&self) -> Option<Self> {
        if self.len == 0 {
            return None;
        }
        let loaded = self.blocks().map(|block| (NameHash::of(&block.meta.name), block.position.clone()));
        let unloaded = UnloadedBlocks::new(loaded.chain(self.unloaded.iter().cloned()).collect())?;
        Some(Self { unloaded, ..Self::new(self.times_ns, self.revision.clone()) })
    }

    /// This day with all blocks loaded; `None` if `descriptions` lack one of them.
    pub(super) fn load(&self, descriptions: &Descriptions) -> Option<Self> {
        let mut day = Self { unloaded: UnloadedBlocks::default(), ..self.clone() };
        for (name, position) in self.unloaded.iter() {
            day.insert(ListedBlock::placed(position.clone(), descriptions.get(name)?.clone())?);
        }
        Some(day)
    }

    pub(super) fn revision(&self) -> Revision {
        Revision(Arc::downgrade(&self.revision))
    }

    /// Returns the day for modification, and gives it a new revision.
    fn change(self: &mut Arc<Self>) -> &mut Self {
        let day = Arc::make_mut(self);
        // This moves the value to a new address if a `Revision` or another copy of the day refers to the
        // current one.
        Arc::make_mut(&mut day.revision);
        day
    }

    /// Number of blocks, loaded or not.
    pub(super) fn block_count(&self) -> usize {
        self.len + self.unloaded.len()
    }

    /// Time that no row precedes.
    pub fn min_ns(&self) -> i64 {
        self.times_ns.0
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
        self.unloaded.remove(NameHash(name_hash));
        let at = self.shard_of(name_hash);
        let shard = Arc::make_mut(&mut self.shards[at]);
        let before = shard.len();
        let is_it = |known: &ListedBlock| known.meta.name == block.meta.name;
        shard.entry(name_hash, is_it, |known| hash(&known.meta.name)).insert(block);
        self.len += shard.len() - before;
    }

    fn remove(&mut self, name: &str) {
        let name_hash = hash(name);
        self.unloaded.remove(NameHash(name_hash));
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

pub(crate) fn folder_of(name: &str) -> &str {
    name.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The date in the `folder` of a day, which the days of all tenants share.
pub fn date_of(folder: &str) -> &str {
    folder.rsplit('/').next().unwrap_or_default()
}

fn hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes())
}

impl TenantBlocks {
    /// Number of blocks.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the block `name` is listed, loaded or not.
    pub fn has(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    fn position(&self, name: &str) -> Option<&Position> {
        let day = self.day(folder_of(name))?;
        day.get(name).map(ListedBlock::position).or_else(|| day.unloaded.position(NameHash::of(name)))
    }

    /// The day with the blocks in `folder`.
    pub(super) fn day(&self, folder: &str) -> Option<&Arc<Day>> {
        self.days.get(folder)
    }

    /// Replaces the day in `folder` by `day`, its loaded or unloaded form. Does nothing if the day has
    /// changed since `day` was made.
    pub(super) fn swap_day(&mut self, folder: &str, day: Arc<Day>) {
        if let Some(known) = self.days.get_mut(folder).filter(|known| known.revision() == day.revision()) {
            *known = day;
        }
    }

    /// The block `name`, if it is loaded.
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

    /// Adds blocks at the position of the first `replaced` block, or at the end. A name that is already
    /// listed keeps its position. The replaced blocks must be removed next.
    pub fn add<'n>(&mut self, metas: &[&BlockMeta], replaced: impl Iterator<Item = &'n str>) {
        let first = replaced.filter_map(|name| self.position(name)).min().cloned();
        for (at, meta) in (0..).zip(metas) {
            let position = match (self.position(&meta.name), &first) {
                (Some(known), _) => known.clone(),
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

    /// Inserts `block` at its recorded position. Blocks that are added later get higher positions.
    pub(super) fn place(&mut self, block: &ListedBlock) {
        self.end = self.end.max(block.position.0 + 1);
        self.insert(block.position.clone(), block.meta.clone());
    }

    fn insert(&mut self, position: Position, meta: Arc<BlockMeta>) {
        let times_ns = (meta.min_ns, meta.max_ns);
        let new = || Arc::new(Day::new(times_ns, Arc::default()));
        let day = self.days.entry(folder_of(&meta.name).into()).or_insert_with(new).change();
        let before = day.block_count();
        day.insert(ListedBlock { position, times_ns, meta });
        self.len += day.block_count() - before;
    }

    /// Removes the block `name`, if it is listed.
    pub fn remove(&mut self, name: &str) {
        // A day that stays the same is not copied, so that it need not be stored again.
        if !self.has(name) {
            return;
        }
        let Some(day) = self.days.get_mut(folder_of(name)).map(Day::change) else { return };
        day.remove(name);
        self.len -= 1;
        if day.block_count() == 0 {
            self.days.remove(folder_of(name));
        }
    }
}

#[cfg(test)]
mod tests;
