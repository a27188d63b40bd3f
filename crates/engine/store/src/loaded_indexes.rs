//! Key indexes whose manifests this process has read, and the names of their objects. [`crate::key_index`] uses and writes them.

use crate::catalogue::{Day, ListedBlock};
use hashbrown::{HashMap, HashTable};
use index::keys::{Manifest, PartMeta};
use model::{Signal, Tenant};
use parking_lot::Mutex;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use xxhash_rust::xxh3::xxh3_64;

/// Key indexes of one store.
#[derive(Default)]
pub struct KeyIndexes {
    tenants: Mutex<HashMap<Tenant, Arc<TenantIndexes>>>,
    /// Held while indexes are written.
    pub maintenance: tokio::sync::Mutex<Maintenance>,
}

/// State that one round leaves to the next.
#[derive(Default)]
pub struct Maintenance {
    /// Parts that no manifest names, and since when.
    pub unused: HashMap<String, i64>,
    /// Whether the bucket had no object of an index.
    pub was_empty: bool,
    /// Number of the catalogue's last entry and the time before the last round, if that left nothing to do.
    pub finished: Option<(u64, i64)>,
}

/// Indexes of a tenant, as far as this process knows them.
#[derive(Default)]
pub struct TenantIndexes {
    /// The indexes, and the time at which they were listed.
    pub listed: Mutex<Option<(Arc<IndexSet>, i64)>>,
    /// Held while they are listed and read.
    pub refreshing: Arc<tokio::sync::Mutex<()>>,
}

/// Indexes of a tenant at one time.
#[derive(Default)]
pub struct IndexSet {
    pub indexes: Vec<Arc<KeyIndex>>,
    /// Names of manifests that a newer program has written. Their objects are left alone.
    pub newer: Vec<String>,
    /// Blocks that are in none of them, by the folder of their day.
    pub unindexed: Mutex<HashMap<Arc<str>, UnindexedBlocks>>,
}

/// Blocks of one state of a day that are in no index.
pub type UnindexedBlocks = (Weak<Day>, Arc<[ListedBlock]>);

/// An index whose manifest was read.
pub struct KeyIndex {
    /// Name of the manifest.
    pub name: String,
    pub manifest: Manifest,
    /// Numbers of the blocks, by their names.
    numbers: HashTable<u32>,
    /// For each class of keys, the numbers of the blocks of which the index lacks them.
    pub incomplete: [Vec<u32>; 7],
    /// Time of the oldest and of the newest row.
    pub times_ns: (i64, i64),
    /// Set when a part is damaged. The index is then not used, and is written again.
    pub is_damaged: AtomicBool,
    /// The same for the label summary alone.
    pub has_damaged_summary: AtomicBool,
}

impl KeyIndex {
    pub fn new(name: String, manifest: Manifest) -> Self {
        let blocks = || (0u32..).zip(&manifest.blocks);
        let hash = |number: &u32| xxh3_64(manifest.blocks[*number as usize].name.as_bytes());
        let mut numbers = HashTable::with_capacity(manifest.blocks.len());
        for (number, _) in blocks() {
            numbers.insert_unique(hash(&number), number, hash);
        }
        let incomplete = std::array::from_fn(|class| {
            blocks().filter(|(_, block)| block.missing_classes >> class & 1 == 1).map(|(at, _)| at).collect()
        });
        let times_ns = blocks().fold((i64::MAX, i64::MIN), |(min, max), (_, block)| {
            (min.min(block.min_ns), max.max(block.max_ns))
        });
        let (is_damaged, has_damaged_summary) = Default::default();
        Self { name, manifest, numbers, incomplete, times_ns, is_damaged, has_damaged_summary }
    }

    /// Number of the block with this name, if the index has it.
    pub fn number_of(&self, block: &str) -> Option<u32> {
        let is_it = |number: &u32| &*self.manifest.blocks[*number as usize].name == block;
        self.numbers.find(xxh3_64(block.as_bytes()), is_it).copied()
    }

    /// Name of the label summary, which has the hash of the manifest.
    pub fn summary_name(&self) -> String {
        let (folder, file) = self.name.rsplit_once("/manifests/").unwrap_or_default();
        format!("{folder}/labels/{}.labels", file.trim_end_matches(".manifest"))
    }
}

impl IndexSet {
    /// Blocks of `day` that are in no index.
    pub fn unindexed(&self, folder: &Arc<str>, day: &Arc<Day>) -> Arc<[ListedBlock]> {
        if let Some((known, blocks)) = self.unindexed.lock().get(folder)
            && known.as_ptr() == Arc::as_ptr(day)
        {
            return blocks.clone();
        }
        let is_indexed = |block: &ListedBlock| {
            self.indexes.iter().any(|index| index.number_of(&block.meta.name).is_some())
        };
        let blocks: Arc<[_]> = day.blocks().filter(|block| !is_indexed(block)).cloned().collect();
        self.unindexed.lock().insert(folder.clone(), (Arc::downgrade(day), blocks.clone()));
        blocks
    }
}

impl KeyIndexes {
    pub fn of(&self, tenant: &Tenant) -> Arc<TenantIndexes> {
        self.tenants.lock().entry(tenant.clone()).or_default().clone()
    }

    /// Whether a query has found damage in an index.
    pub fn has_damage(&self) -> bool {
        let is_damaged =
            |index: &Arc<KeyIndex>| index.is_damaged.load(Relaxed) || index.has_damaged_summary.load(Relaxed);
        let tenants = self.tenants.lock();
        tenants
            .values()
            .any(|known| known.listed.lock().iter().any(|(set, _)| set.indexes.iter().any(is_damaged)))
    }

    /// Names of the parts that queries of this process read.
    pub fn part_names(&self, signal: Signal) -> Vec<String> {
        let mut names = Vec::new();
        for (tenant, known) in self.tenants.lock().iter() {
            for index in known.listed.lock().iter().flat_map(|(set, _)| &set.indexes) {
                names.extend(index.manifest.parts.iter().map(|part| part_name(signal, tenant, part)));
            }
        }
        names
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
