//! Caches the row counts of long time ranges.
//!
//! An entry belongs to the blocks that it was counted from: their names are a part of its key. Names come
//! from the content of blocks, so a flush, a compaction or a deletion leads to another key, and an entry is
//! never outdated. Counts are only looked up for time ranges whose rows are all in blocks.

use crate::block::BlockMeta;
use crate::metrics::ResultCacheMetrics;
use base::metrics::Registry;
use model::{
    FieldValue, Matcher, Needle, Predicate, Projection, Reduction, Run, Selection, Signal, Tenant, TimeGrid,
    TimeRange,
};
use quick_cache::sync::Cache;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// Largest entry. Larger results are mostly queries for one time.
const ENTRY_BYTES_MAX: u64 = 4 << 20;
/// Expected number of entries, used as initial size of the table.
const EXPECTED_ENTRIES: usize = 1000;
/// Memory of an entry in addition to its rows and the names of its blocks.
const ENTRY_BYTES: u64 = 512;
/// Memory of a run in addition to its rows.
const RUN_BYTES: u64 = 128;

/// Everything that a result depends on.
#[derive(Clone, Debug, PartialEq)]
pub struct ResultKey {
    tenant: Tenant,
    signal: Signal,
    range: TimeRange,
    matchers: Vec<Matcher>,
    predicates: Vec<Predicate>,
    fields: Vec<FieldValue>,
    projection: Projection,
    reduction: Reduction,
    /// Names of the blocks with rows in the time range.
    blocks: Vec<String>,
}

impl ResultKey {
    /// Key for `selection`, which counts rows in a time grid, over `blocks`.
    pub fn new(selection: &Selection, blocks: &[Arc<BlockMeta>]) -> Self {
        let mut reduction = selection.reduction.as_deref().cloned().unwrap_or_default();
        // The edge is normalized, because any boundary of a grid describes the same grid.
        reduction.grid = reduction.grid.map(|TimeGrid { edge_ns, width_ns }| TimeGrid {
            edge_ns: edge_ns.checked_rem_euclid(width_ns).unwrap_or(edge_ns),
            width_ns,
        });
        let mut blocks: Vec<String> = blocks.iter().map(|block| block.name.clone()).collect();
        blocks.sort_unstable();
        Self {
            tenant: selection.tenant.clone(),
            signal: selection.signal,
            range: selection.range,
            matchers: selection.matchers.clone(),
            predicates: selection.predicates.clone(),
            fields: selection.fields.clone(),
            projection: selection.projection,
            reduction,
            blocks,
        }
    }

    /// The hash by which entries are found. `ResultCache::get` also compares the whole key, so collisions are
    /// harmless.
    fn hash(&self) -> u64 {
        let matcher = |matcher: &Matcher| format!("{}{}{:?}", matcher.name, matcher.op.text(), matcher.value);
        let needle = |needle: &Needle| match needle {
            Needle::Text(text) => format!("{:?}", text.bytes()),
            Needle::Regex(regex) => regex.text().to_owned(),
        };
        let predicate = |predicate: &Predicate| match predicate {
            Predicate::Line(filter) => {
                let needles: Vec<String> = filter.any.iter().map(needle).collect();
                format!("{} {needles:?}", filter.negated)
            }
            Predicate::Metadata(condition) => matcher(condition),
            Predicate::Record(filter) => {
                format!("{} {:?}", filter.text.negated, Vec::from_iter(filter.text.any.iter().map(needle)))
            }
            // Only the variants above hold compiled regular expressions, so the others can use their `Debug` form.
            other => format!("{other:?}"),
        };
        let matchers: Vec<String> = self.matchers.iter().map(matcher).collect();
        let predicates: Vec<String> = self.predicates.iter().map(predicate).collect();
        let rest = (self.signal, self.range, self.projection, &self.reduction, &self.blocks);
        xxh3_64(format!("{} {matchers:?} {predicates:?} {rest:?}", self.tenant.as_str()).as_bytes())
    }

    fn held_bytes(&self) -> u64 {
        let blocks: usize = self.blocks.iter().map(String::len).sum();
        ENTRY_BYTES + blocks as u64
    }
}

#[derive(Debug)]
struct Entry {
    key: ResultKey,
    runs: Vec<Run>,
    bytes: u64,
}

#[derive(Clone, Debug)]
struct ByteWeighter;

impl quick_cache::Weighter<u64, Arc<Entry>> for ByteWeighter {
    fn weight(&self, _: &u64, entry: &Arc<Entry>) -> u64 {
        entry.bytes
    }
}

/// Results by their keys, shared by all stores of a process. Clones share the cache.
#[derive(Clone, Debug)]
pub struct ResultCache {
    entries: Arc<Cache<u64, Arc<Entry>, ByteWeighter>>,
    metrics: ResultCacheMetrics,
}

impl ResultCache {
    /// Creates an empty cache whose entries may take `capacity_bytes` in total.
    pub fn new(capacity_bytes: u64, registry: &Registry) -> Self {
        let entries = Cache::with_weighter(EXPECTED_ENTRIES, capacity_bytes, ByteWeighter);
        Self { entries: Arc::new(entries), metrics: ResultCacheMetrics::new(registry) }
    }

    /// The result for `key`, if it is known.
    pub fn get(&self, key: &ResultKey) -> Option<Vec<Run>> {
        let entry = self.entries.get(&key.hash()).filter(|entry| entry.key == *key);
        let counter = if entry.is_some() { &self.metrics.hits } else { &self.metrics.misses };
        counter.inc();
        entry.map(|entry| entry.runs.clone())
    }

    /// Keeps `runs` as the result for `key`, unless they are large.
    pub fn insert(&self, key: ResultKey, runs: &[Run]) {
        let rows: u64 = runs.iter().map(|run| RUN_BYTES + run.rows.held_bytes()).sum();
        let bytes = key.held_bytes() + rows;
        if bytes <= ENTRY_BYTES_MAX {
            self.entries.insert(key.hash(), Arc::new(Entry { key, runs: runs.to_vec(), bytes }));
        }
        self.metrics.bytes.set(self.entries.weight() as f64);
    }
}
