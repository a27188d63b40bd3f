//! Key indexes as this process knows them, and the names of their objects. [`crate::key_index`] uses and writes them.

mod pending;

pub use pending::{BlockIndex, HOLD_NS, PendingIndexes};

use crate::catalogue::{Day, ListedBlock, NameHash, TenantBlocks};
use base::ErrorKind;
use base::unit::HOUR_NS;
use hashbrown::{HashMap, HashTable};
use index::keys::{Coverage, IndexedBlock, Manifest, PartMeta};
use model::{Signal, Tenant, TimeRange};
use parking_lot::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64};
use std::sync::{Arc, Weak};
use tokio::sync::OnceCell;
use xxhash_rust::xxh3::xxh3_128;

/// A manifest with more blocks than this leaves the memory when it was not used for [`UNUSED_MANIFEST_NS`].
const KEPT_BLOCKS_MAX: usize = 4096;
const UNUSED_MANIFEST_NS: i64 = 2 * HOUR_NS;

/// Bits of the classes 2 and 7 in [`IndexedBlock::missing_classes`].
const VALUE_KEYS: u8 = 1 << 2;
pub const PERIOD_KEYS: u8 = 1 << 7;

/// Key indexes of one store.
#[derive(Default)]
pub struct KeyIndexes {
    tenants: Mutex<HashMap<Tenant, Arc<TenantIndexes>>>,
    /// Held during a round of maintenance.
    pub maintenance: tokio::sync::Mutex<Maintenance>,
    /// Keys of the blocks that this process has written.
    pub pending: PendingIndexes,
    /// Set when this process has stored an index that no round of maintenance has seen.
    pub has_new_index: AtomicBool,
}

/// State that one round leaves to the next.
#[derive(Default)]
pub struct Maintenance {
    /// Last listing of all objects; `None` before the first.
    pub inventory: Option<Inventory>,
    /// Set if the last round left nothing to do: the catalogue's entry number and the time at the start of
    /// that round.
    pub finished: Option<(u64, i64)>,
}

/// The result of listing all index objects.
pub struct Inventory {
    pub listed_ns: i64,
    pub objects: usize,
    /// Tenants that had objects, or blocks for an index.
    pub tenants: Vec<Tenant>,
}

/// Objects that no manifest names, and since when.
pub type UnusedObjects = HashMap<String, i64>;

/// Indexes of a tenant at one time.
pub type IndexSet = Arc<[Arc<ListedIndex>]>;

/// Indexes of a tenant, as far as this process knows them.
#[derive(Default)]
pub struct TenantIndexes {
    /// The indexes, and the time at which they were listed.
    pub listed: Mutex<Option<(IndexSet, i64)>>,
    /// The newest coverage in the last listing.
    pub coverage: Mutex<Option<Arc<ListedCoverage>>>,
    /// Held while they are listed for queries.
    pub refreshing: Arc<tokio::sync::Mutex<()>>,
    /// Set when the last lookup has found many full blocks in no index.
    pub is_behind: AtomicBool,
    /// Held while small indexes are merged, and while unused objects are deleted.
    pub merging: tokio::sync::Mutex<UnusedObjects>,
    /// Set while new indexes come so fast that they are also merged between the rounds of maintenance.
    pub is_busy: AtomicBool,
    /// Blocks that are in no index, by the folder of their day.
    unindexed: Mutex<HashMap<Arc<str>, Arc<UnindexedBlocks>>>,
}

/// A coverage whose name is known. It is read when a query needs it.
pub struct ListedCoverage {
    pub name: String,
    pub content: OnceCell<Coverage>,
}

/// A cached result: the blocks of one version of a day that are in none of the indexes seen so far.
struct UnindexedBlocks {
    day: Weak<Day>,
    /// The indexes that have the day's other blocks, each with its time range.
    indexes: Vec<(Weak<KeyIndex>, (i64, i64))>,
    blocks: Vec<ListedBlock>,
}

/// An index whose name is known. Its manifest is read when a query needs its time range.
pub struct ListedIndex {
    pub name: String,
    /// The index, or the reason why its manifest is of no use.
    pub content: OnceCell<Result<Arc<KeyIndex>, ErrorKind>>,
    /// Time at which the manifest was last needed.
    pub used_ns: AtomicI64,
}

impl ListedIndex {
    fn new(name: String, index: Option<Arc<KeyIndex>>, now_ns: i64) -> Arc<Self> {
        Arc::new(Self { name, content: OnceCell::new_with(index.map(Ok)), used_ns: AtomicI64::new(now_ns) })
    }

    /// The index, if its manifest was read.
    pub fn loaded(&self) -> Option<&Arc<KeyIndex>> {
        self.content.get()?.as_ref().ok()
    }

    /// Whether the index may have blocks with rows in `range`. A wrong name only makes a query open more blocks.
    pub fn may_overlap(&self, range: TimeRange) -> bool {
        let times_ns = self.loaded().map(|index| index.times_ns).or_else(|| times_in_name(&self.name));
        times_ns.is_none_or(|(min_ns, max_ns)| range.overlaps(min_ns, max_ns))
    }
}

/// An index whose manifest was read.
pub struct KeyIndex {
    /// Name of the manifest.
    pub name: String,
    pub manifest: Manifest,
    /// Numbers of the blocks, by their names.
    numbers: HashTable<u32>,
    /// The numbers of the blocks whose keys the index lacks, for each class of keys.
    pub incomplete: [Vec<u32>; 7],
    /// Whether [`lacks_periods`] holds for one of its blocks.
    pub lacks_periods: bool,
    /// Time of the oldest and of the newest row.
    pub times_ns: (i64, i64),
    /// Size of all parts.
    pub size_bytes: u64,
    /// Set when a part is damaged. The index is then not used, and is written again.
    pub is_damaged: AtomicBool,
    /// Set when the label summary is damaged. The summary is then written again.
    pub has_damaged_summary: AtomicBool,
    /// Set once this process has read all catalogue entries that added the index's blocks. A block that the
    /// catalogue lacks is then known to be removed.
    pub has_known_blocks: AtomicBool,
}

impl KeyIndex {
    pub fn new(name: String, manifest: Manifest) -> Self {
        let blocks = || (0u32..).zip(&manifest.blocks);
        let hash = |number: &u32| NameHash::of(&manifest.blocks[*number as usize].name.text()).0;
        let mut numbers = HashTable::with_capacity(manifest.blocks.len());
        for (number, _) in blocks() {
            numbers.insert_unique(hash(&number), number, hash);
        }
        let incomplete = std::array::from_fn(|class| {
            blocks().filter(|(_, block)| block.missing_classes >> class & 1 == 1).map(|(at, _)| at).collect()
        });
        let times_ns = time_span(manifest.blocks.iter().map(|block| (block.min_ns, block.max_ns)));
        let size_bytes = manifest.parts.iter().fold(0u64, |sum, part| sum.saturating_add(part.size_bytes));
        Self {
            name,
            lacks_periods: manifest.blocks.iter().any(lacks_periods),
            manifest,
            numbers,
            incomplete,
            times_ns,
            size_bytes,
            is_damaged: AtomicBool::new(false),
            has_damaged_summary: AtomicBool::new(false),
            has_known_blocks: AtomicBool::new(false),
        }
    }

    /// A new index in `folder`, and the stored form of its manifest.
    pub fn encode(folder: &str, manifest: Manifest) -> (Self, Vec<u8>) {
        let bytes = manifest.encode();
        let mut index = Self::new(String::new(), manifest);
        let (min_ns, max_ns) = index.times_ns;
        index.name = format!("{folder}/{min_ns}_{max_ns}_{:032x}.manifest", xxh3_128(&bytes));
        (index, bytes)
    }

    /// Number of the block with this name, if the index has it.
    pub fn number_of(&self, block: &str) -> Option<u32> {
        let has_name = |number: &u32| self.manifest.blocks[*number as usize].name.is(block);
        self.numbers.find(NameHash::of(block).0, has_name).copied()
    }

    /// Whether the index has the block whose name has this hash.
    pub fn has(&self, name: NameHash) -> bool {
        let has_name =
            |number: &u32| NameHash::of(&self.manifest.blocks[*number as usize].name.text()) == name;
        self.numbers.find(name.0, has_name).is_some()
    }

    /// Like [`KeyIndex::number_of`], and faster for a block of another time.
    pub fn number_of_listed(&self, ListedBlock { meta, .. }: &ListedBlock) -> Option<u32> {
        let is_within = self.times_ns.0 <= meta.min_ns && meta.max_ns <= self.times_ns.1;
        is_within.then(|| self.number_of(&meta.name))?
    }

    /// Name of the label summary, which is derived from the manifest's name.
    pub fn summary_name(&self) -> String {
        let (folder, file) = self.name.rsplit_once("/manifests/").unwrap_or_default();
        format!("{folder}/labels/{}.labels", file.trim_end_matches(".manifest"))
    }
}

/// Whether the index has no keys for the periods in which the rows of `block` run, and a lookup by running
/// time would therefore rule the block out. Release 0.1.0 wrote no such keys, and signals whose rows have no
/// duration need none.
pub fn lacks_periods(block: &IndexedBlock) -> bool {
    block.missing_classes & (VALUE_KEYS | PERIOD_KEYS) == PERIOD_KEYS
}

/// Times of the oldest and of the newest row, if the name of a manifest has them.
pub fn times_in_name(name: &str) -> Option<(i64, i64)> {
    let (min_ns, rest) = name.rsplit_once('/')?.1.split_once('_')?;
    Some((min_ns.parse().ok()?, rest.split_once('_')?.0.parse().ok()?))
}

fn time_span(times_ns: impl Iterator<Item = (i64, i64)>) -> (i64, i64) {
    times_ns.fold((i64::MAX, i64::MIN), |span, times| (span.0.min(times.0), span.1.max(times.1)))
}

impl TenantIndexes {
    /// Replaces the listing by the manifests and the newest coverage among the objects `names`. Manifests
    /// that were read already stay in memory.
    pub fn set_listing(&self, mut names: Vec<String>, now_ns: i64) -> IndexSet {
        let mut listed = self.listed.lock();
        let mut coverage = self.coverage.lock();
        let newest = names.iter().filter(|name| name.ends_with(".coverage")).max();
        if newest != coverage.as_ref().map(|known| &known.name) {
            *coverage =
                newest.map(|name| Arc::new(ListedCoverage { name: name.clone(), content: OnceCell::new() }));
        }
        names.retain(|name| name.ends_with(".manifest"));
        let usable = listed
            .iter()
            .flat_map(|(set, _)| set.iter())
            .filter(|index| !matches!(index.content.get(), Some(Err(_))));
        let known: HashMap<&str, &Arc<ListedIndex>> = usable.map(|index| (&*index.name, index)).collect();
        let entry = |name: String| match known.get(&*name) {
            Some(index) => Arc::clone(index),
            None => ListedIndex::new(name, None, now_ns),
        };
        let set: IndexSet = names.into_iter().map(entry).collect();
        drop(known);
        *listed = Some((set.clone(), now_ns));
        set
    }

    /// Notes that this process has deleted the manifests `removed` and has stored `added`.
    pub fn replace(&self, removed: &[&str], added: Option<&Arc<KeyIndex>>, now_ns: i64) {
        let mut listed = self.listed.lock();
        let Some((set, _)) = &mut *listed else { return };
        let stays = |name: &str| !removed.contains(&name) && added.is_none_or(|added| added.name != name);
        let added = added.map(|index| ListedIndex::new(index.name.clone(), Some(index.clone()), now_ns));
        *set = set.iter().filter(|index| stays(&index.name)).cloned().chain(added).collect();
    }

    /// Makes the next query list the indexes again, if the present list `is_outdated`.
    pub fn expire(&self, is_outdated: impl Fn(&IndexSet) -> bool) {
        if let Some((_, listed_ns)) = self.listed.lock().as_mut().filter(|(set, _)| is_outdated(set)) {
            *listed_ns = i64::MIN;
        }
    }

    /// Returns the `blocks` with rows in `range` that are in none of `indexes`, in any order.
    pub fn unindexed(
        &self,
        blocks: &TenantBlocks,
        range: TimeRange,
        indexes: &[Arc<KeyIndex>],
    ) -> Vec<ListedBlock> {
        blocks
            .days(range)
            .flat_map(|(folder, day)| self.unindexed_of_day(folder, day, range, indexes))
            .collect()
    }

    /// Returns the blocks of `day` in `range` that are in none of `indexes`. It starts from the cached result
    /// for the day if that is valid, removes the blocks that `indexes` have, and caches the rest.
    fn unindexed_of_day(
        &self,
        folder: &Arc<str>,
        day: &Arc<Day>,
        range: TimeRange,
        indexes: &[Arc<KeyIndex>],
    ) -> Vec<ListedBlock> {
        // A cached result is valid if the day is unchanged, and each index that it relies on is either among
        // `indexes` or outside `range`.
        let is_valid = |known: &Arc<UnindexedBlocks>| {
            let is_given =
                |known: &Weak<KeyIndex>| indexes.iter().any(|index| Arc::as_ptr(index) == known.as_ptr());
            known.day.as_ptr() == Arc::as_ptr(day)
                && known
                    .indexes
                    .iter()
                    .all(|(index, (min_ns, max_ns))| !range.overlaps(*min_ns, *max_ns) || is_given(index))
        };
        let known = self.unindexed.lock().get(folder).cloned().filter(is_valid);
        let mut remaining: Vec<&ListedBlock> =
            known.as_ref().map_or_else(|| day.blocks().collect(), |known| known.blocks.iter().collect());
        // The current day changes with each flush, so the result for a small part of a day is not cached.
        let should_cache = known.is_some()
            || 2 * remaining.iter().filter(|block| block.overlaps(range)).count() >= remaining.len();
        remaining.retain(|block| should_cache || block.overlaps(range));
        let (min_ns, max_ns) =
            time_span(remaining.iter().map(|block| (block.meta.min_ns, block.meta.max_ns)));
        let mut covering = Vec::new();
        for index in indexes.iter().filter(|index| index.times_ns.0 <= max_ns && min_ns <= index.times_ns.1) {
            let count = remaining.len();
            remaining.retain(|block| index.number_of_listed(block).is_none());
            covering.extend((remaining.len() < count).then(|| (Arc::downgrade(index), index.times_ns)));
        }
        if should_cache && (known.is_none() || !covering.is_empty()) {
            covering.extend(known.iter().flat_map(|known| known.indexes.iter().cloned()));
            let blocks = remaining.iter().copied().cloned().collect();
            let new = UnindexedBlocks { day: Arc::downgrade(day), indexes: covering, blocks };
            self.unindexed.lock().insert(folder.clone(), Arc::new(new));
        }
        remaining.into_iter().filter(|block| block.overlaps(range)).cloned().collect()
    }

    fn free_memory(&self, now_ns: i64) {
        self.unindexed.lock().retain(|_, known| known.day.strong_count() > 0);
        let is_unused = |listed: &Arc<ListedIndex>| {
            listed.loaded().is_some_and(|index| index.manifest.blocks.len() > KEPT_BLOCKS_MAX)
                && now_ns.saturating_sub(listed.used_ns.load(Relaxed)) >= UNUSED_MANIFEST_NS
        };
        if let Some((set, _)) = self.listed.lock().as_mut().filter(|(set, _)| set.iter().any(is_unused)) {
            let renew = |listed: &Arc<ListedIndex>| {
                if is_unused(listed) {
                    ListedIndex::new(listed.name.clone(), None, now_ns)
                } else {
                    listed.clone()
                }
            };
            *set = set.iter().map(renew).collect();
        }
    }

    /// The indexes whose manifests are in memory.
    pub fn loaded(&self) -> Vec<Arc<KeyIndex>> {
        self.listed
            .lock()
            .iter()
            .flat_map(|(set, _)| set.iter())
            .filter_map(|index| index.loaded().cloned())
            .collect()
    }
}

impl KeyIndexes {
    pub fn of(&self, tenant: &Tenant) -> Arc<TenantIndexes> {
        self.tenants.lock().entry(tenant.clone()).or_default().clone()
    }

    fn all(&self) -> Vec<(Tenant, Arc<TenantIndexes>)> {
        self.tenants.lock().iter().map(|(tenant, known)| (tenant.clone(), known.clone())).collect()
    }

    /// Whether a query has found damage in an index.
    pub fn has_damage(&self) -> bool {
        let mut indexes = self.all().into_iter().flat_map(|(_, known)| known.loaded());
        indexes.any(|index| index.is_damaged.load(Relaxed) || index.has_damaged_summary.load(Relaxed))
    }

    /// Tenants whose indexes are also merged between the rounds of maintenance.
    pub fn busy_tenants(&self) -> Vec<Tenant> {
        self.all()
            .into_iter()
            .filter(|(_, known)| known.is_busy.load(Relaxed))
            .map(|(tenant, _)| tenant)
            .collect()
    }

    /// Drops large manifests that were not needed for some time, and lists of blocks that are out of date.
    pub fn free_memory(&self, now_ns: i64) {
        self.all().into_iter().for_each(|(_, known)| known.free_memory(now_ns));
    }

    /// Names of the parts that queries of this process read.
    pub fn part_names(&self, signal: Signal) -> Vec<String> {
        let mut names = Vec::new();
        for (tenant, known) in self.all() {
            for index in known.loaded() {
                names.extend(index.manifest.parts.iter().map(|part| part_name(signal, &tenant, part)));
            }
        }
        names
    }

    /// Stored size of the indexes whose manifests are in memory.
    pub fn loaded_bytes(&self) -> u64 {
        let mut bytes = 0;
        for (_, known) in self.all() {
            for index in known.loaded() {
                bytes += index.size_bytes;
            }
        }
        bytes
    }
}

pub fn prefix(signal: Signal) -> String {
    format!("keys/{}", signal.name())
}

pub fn manifest_folder(signal: Signal, tenant: &Tenant) -> String {
    format!("{}/{tenant}/manifests", prefix(signal))
}

pub fn part_name(signal: Signal, tenant: &Tenant, part: &PartMeta) -> String {
    format!("{}/{tenant}/parts/{:032x}.keys", prefix(signal), part.hash)
}

#[cfg(test)]
mod tests;
