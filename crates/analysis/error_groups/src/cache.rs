//! Caches the summaries of past hours and days (`docs/internals/design/errors.md`).
//!
//! An entry records the revision of the data from which it was computed, and is used only while that revision is current. Late data,
//! deletions and retention therefore need no explicit invalidation.

mod recent;

pub use recent::Question;

use crate::collector::Summary;
use base::{ByteBudget, Lease, Result};
use model::{BoxFuture, PartialResponse, StreamQuery, Tenant, TimeRange};
use parking_lot::Mutex;
use std::any::Any;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};

/// Approximate memory of an entry, besides its texts and groups.
const ENTRY_BYTES: usize = 1024;

/// Something that determines the rows in a time range: a block, a run in a head, or a delete request.
#[derive(Clone, Copy, Debug)]
pub struct Dependency {
    /// A hash that changes with its content. `None` if it may change at any time.
    pub id: Option<u64>,
    /// Time of the oldest row, Unix nanoseconds.
    pub min_ns: i64,
    /// Time of the newest row, Unix nanoseconds.
    pub max_ns: i64,
    /// Bytes of its rows before compression.
    pub bytes: u64,
}

/// Lists what the stored rows depend on, without reading rows or block indexes.
pub trait ListDependencies: Send + Sync {
    /// Returns everything that the rows of `query` depend on, whatever the policy of a reader.
    fn list(&self, query: StreamQuery) -> BoxFuture<'_, Result<Vec<Dependency>>>;
}

/// The dependencies of the log lines and spans of some tenants, at one moment.
pub(crate) struct Dependencies(Vec<Dependency>);

impl Dependencies {
    fn within(&self, range: TimeRange) -> impl Iterator<Item = &Dependency> {
        self.0.iter().filter(move |one| range.overlaps(one.min_ns, one.max_ns))
    }

    /// A number that changes with the rows of `range`. `None` if they may change at any time.
    pub fn revision(&self, range: TimeRange) -> Option<u64> {
        self.within(range).try_fold(0_u64, |sum, one| Some(sum.wrapping_add(one.id?)))
    }

    /// An upper bound of the bytes in `range`.
    pub fn bytes(&self, range: TimeRange) -> u64 {
        self.within(range).map(|one| one.bytes).sum()
    }
}

/// The cache key: all inputs of a summary other than the data itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub tenants: Vec<Tenant>,
    pub view: Arc<str>,
    /// Service, environment, namespace, cluster and search.
    pub filters: [String; 5],
    pub start_ns: i64,
    pub end_ns: i64,
    pub has_logs: bool,
    pub has_spans: bool,
    pub attribute_bytes_max: u64,
}

struct Entry {
    revision: u64,
    /// A [`Summary`], or a recent answer. Their keys differ.
    summary: Arc<dyn Any + Send + Sync>,
    last_use: u64,
    _memory: Lease,
}

#[derive(Default)]
struct Entries {
    /// The cached entries. They are tenant state of the kind [`tenant_state::StateKind::ErrorSummaries`].
    by_key: HashMap<Arc<Key>, Entry>,
    /// Least recently used first.
    by_use: BTreeMap<u64, Arc<Key>>,
    uses: u64,
    /// Number of times that a tenant was forgotten.
    erasures: u64,
}

impl Entries {
    fn remove(&mut self, key: &Key) -> Option<(Arc<Key>, Entry)> {
        let (key, entry) = self.by_key.remove_entry(key)?;
        self.by_use.remove(&entry.last_use);
        Some((key, entry))
    }

    fn insert(&mut self, key: Arc<Key>, entry: Entry) {
        self.uses += 1;
        self.by_use.insert(self.uses, key.clone());
        self.by_key.insert(key, Entry { last_use: self.uses, ..entry });
    }
}

/// The summaries of all readers of a process. The least recently used ones make room for new ones.
pub struct SummaryCache {
    dependencies: Box<dyn ListDependencies>,
    memory: ByteBudget,
    entries: Mutex<Entries>,
    /// The locks of the answers that are being computed, by the hashes of their keys.
    turns: Mutex<HashMap<u64, Weak<tokio::sync::Mutex<()>>>>,
}

impl SummaryCache {
    /// An empty cache whose entries are counted on `memory`.
    pub fn new(dependencies: Box<dyn ListDependencies>, memory: ByteBudget) -> Self {
        Self { dependencies, memory, entries: Mutex::default(), turns: Mutex::default() }
    }

    /// Drops the summaries with errors of `tenant`.
    pub fn forget_tenant(&self, tenant: &Tenant) {
        let Entries { by_key, by_use, erasures, .. } = &mut *self.entries.lock();
        *erasures += 1;
        by_key.retain(|key, _| !key.tenants.contains(tenant));
        by_use.retain(|_, key| !key.tenants.contains(tenant));
    }

    /// The dependencies of all `queries`.
    pub(crate) async fn dependencies(&self, queries: Vec<StreamQuery>) -> Result<Dependencies> {
        let mut all = Vec::new();
        for query in queries {
            let partial = PartialResponse::default();
            let TimeRange { start_ns, end_ns } = query.range;
            let completeness = partial.completeness();
            all.extend(self.dependencies.list(StreamQuery { completeness, ..query }).await?);
            // The scans run into the same missing data and report it, so it is enough here to prevent caching.
            if !partial.reasons().is_empty() {
                all.push(Dependency { id: None, min_ns: start_ns, max_ns: end_ns, bytes: 0 });
            }
        }
        Ok(Dependencies(all))
    }

    pub(crate) fn get(&self, key: &Key, revision: u64) -> Option<Arc<Summary>> {
        self.get_any(key, revision)?.downcast().ok()
    }

    fn get_any(&self, key: &Key, revision: u64) -> Option<Arc<dyn Any + Send + Sync>> {
        let mut entries = self.entries.lock();
        let (key, entry) = entries.remove(key).filter(|(_, entry)| entry.revision == revision)?;
        let summary = entry.summary.clone();
        entries.insert(key, entry);
        Some(summary)
    }

    pub(crate) fn insert(&self, key: Key, revision: u64, summary: Arc<Summary>) {
        self.insert_any(key, revision, summary.held_bytes(), summary);
    }

    fn insert_any(&self, key: Key, revision: u64, held_bytes: usize, summary: Arc<dyn Any + Send + Sync>) {
        let texts = key.view.len() + key.filters.iter().map(String::len).sum::<usize>();
        let bytes = (ENTRY_BYTES + texts + held_bytes) as u64;
        if bytes > self.memory.limit_bytes() / 2 {
            return;
        }
        let mut entries = self.entries.lock();
        entries.remove(&key);
        loop {
            if let Ok(memory) = self.memory.lease(bytes) {
                return entries
                    .insert(Arc::new(key), Entry { revision, summary, last_use: 0, _memory: memory });
            }
            let Some((_, oldest)) = entries.by_use.pop_first() else { return };
            entries.remove(&oldest);
        }
    }
}

/// One reader's access to the cache.
#[derive(Clone)]
pub struct CacheAccess {
    pub cache: Arc<SummaryCache>,
    /// Identifies what the reader may see. Two readers of the same tenants have the same value only if the stores show them the same rows.
    pub view: Arc<str>,
    /// Whether the reader's stores have reported no missing data so far.
    pub is_complete: Arc<dyn Fn() -> bool + Send + Sync>,
}
