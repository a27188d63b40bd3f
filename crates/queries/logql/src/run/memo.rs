//! Memo of pipeline results. Many streams are equal in the labels that a query uses, and many rows have equal
//! contents, so each thread keeps the results of earlier runs and evaluates the pipeline once per distinct
//! content.

use super::pipeline::{Pipeline, StreamPipeline};
use hashbrown::HashMap;
use model::{Labels, LabelsRef, NumberTemplate, RowRef, RowsRef, varint};
use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, BuildHasherDefault, Hasher};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// Streams grouped by the labels that a query uses. A group is identified by its index.
#[derive(Default)]
pub(super) struct StreamGroups {
    /// Maps the encoded labels of a group to its index in `pipelines`.
    positions: HashMap<Box<[u8]>, usize, foldhash::fast::RandomState>,
    /// Pipeline of each group, bound to its labels.
    pipelines: Vec<Arc<StreamPipeline>>,
    label_bytes: u64,
    /// Buffer for the bytes of one label set.
    scratch: Vec<u8>,
}

impl StreamGroups {
    /// Returns the group of a stream and adds it if it is new. `used_labels` are the names of the labels that
    /// the query uses; `None` stands for all.
    pub fn group_of(
        &mut self,
        pipeline: &Pipeline,
        used_labels: Option<&[String]>,
        labels: &Labels,
    ) -> usize {
        self.scratch.clear();
        let is_used = |name: &str| used_labels.is_none_or(|names| names.iter().any(|used| used == name));
        for (name, value) in labels.iter().filter(|(name, _)| is_used(name)) {
            varint::put_bytes(&mut self.scratch, name.as_bytes());
            varint::put_bytes(&mut self.scratch, value.as_bytes());
        }
        if let Some(group) = self.positions.get(self.scratch.as_slice()) {
            return *group;
        }
        self.label_bytes += self.scratch.len() as u64;
        let labels = LabelsRef::from_canonical(&self.scratch).to_owned();
        self.pipelines.push(Arc::new(pipeline.for_stream(&labels)));
        self.positions.insert(self.scratch.as_slice().into(), self.pipelines.len() - 1);
        self.pipelines.len() - 1
    }

    pub fn pipeline(&self, group: usize) -> Option<Arc<StreamPipeline>> {
        self.pipelines.get(group).cloned()
    }

    /// Number of groups.
    pub fn count(&self) -> usize {
        self.pipelines.len()
    }

    /// Approximate bytes held, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        // A group's labels are stored three times: once in the key, and in two forms in the pipeline.
        self.pipelines.len() as u64 * GROUP_BYTES + 3 * self.label_bytes
    }
}

/// Approximate bytes of a stream group besides its labels.
const GROUP_BYTES: u64 = 256;

/// Maximum number of results in a memo. The hit rate is judged only when the memo is full: the rows of one page may all differ
/// and still come again in the next page.
const RESULTS_MAX: usize = 1 << 16;

/// Results of a pipeline by stream group and row content.
///
/// Contents are compared by a 128-bit hash with a random seed, so no writer can make two contents collide.
/// Comparing the contents themselves would cost a cache miss for each.
pub(super) struct Memo<T> {
    groups: Vec<GroupMemo<T>>,
    /// Number of results, over all groups.
    len: usize,
    seed: u64,
}

/// Hash of the body and metadata of a row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ContentHash(u128);

/// Results of one stream group, with its hit rate.
struct GroupMemo<T> {
    results: HashMap<ContentHash, T, BuildHasherDefault<PassthroughHasher>>,
    lookups: u64,
    hits: u64,
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        let seed = RandomState::new().build_hasher().finish();
        Self { groups: Vec::new(), len: 0, seed }
    }
}

impl<T: Copy> Memo<T> {
    /// Returns a hash for each shared content of `rows`, indexed like the contents. Returns `None` if `rows`
    /// share no contents, or if the group's rows rarely repeat, because the memo would then cost more than it
    /// saves. If `with_bodies` is false, only the length of each body is hashed, not its text.
    pub fn content_hashes(
        &self,
        group: usize,
        rows: RowsRef<'_>,
        with_bodies: bool,
    ) -> Option<Vec<ContentHash>> {
        let rarely_hits = |memo: &GroupMemo<T>| self.len >= RESULTS_MAX && memo.hits < memo.lookups / 4;
        if rows.shared_contents() == 0 || self.groups.get(group).is_some_and(rarely_hits) {
            return None;
        }
        // A zero hash marks a content that no row has referred to yet.
        let mut hashes = vec![ContentHash::default(); rows.shared_contents()];
        let mut unknown = hashes.len();
        for at in 0..rows.len() {
            if unknown == 0 {
                break;
            }
            if let Some(hash) =
                hashes.get_mut(rows.content(at)).filter(|hash| **hash == ContentHash::default())
            {
                let row = rows.row(at);
                let row = if with_bodies { row } else { RowRef { body: &[], ..row } };
                *hash = ContentHash(hash_content(self.seed, row, rows.body_len(at)));
                unknown -= 1;
            }
        }
        Some(hashes)
    }

    /// Hashes a template, to cache a result that applies to every body with this template.
    pub fn template_hash(&self, template: &NumberTemplate) -> ContentHash {
        let before = xxh3_128_with_seed(&template.before, self.seed);
        let after = template.after.as_ref().map(|after| xxh3_128_with_seed(after, before as u64));
        ContentHash(after.map_or(before, |after| after ^ before.rotate_right(64)))
    }

    /// Known results for `hashes`. All are looked up in one loop, so that the processor overlaps their cache
    /// misses.
    pub fn lookup(&mut self, group: usize, hashes: &[ContentHash]) -> Vec<Option<T>> {
        if self.groups.len() <= group {
            self.groups.resize_with(group + 1, GroupMemo::default);
        }
        let Some(memo) = self.groups.get_mut(group) else { return Vec::new() };
        let results: Vec<Option<T>> = hashes.iter().map(|hash| memo.results.get(hash).copied()).collect();
        memo.lookups += hashes.len() as u64;
        memo.hits += results.iter().flatten().count() as u64;
        results
    }

    /// Approximate bytes held, for memory budgets.
    pub fn held_bytes(&self) -> u64 {
        // Hash tables are between half and completely full.
        2 * (self.len * size_of::<(ContentHash, T)>()) as u64
    }

    /// Removes all results, to save memory.
    pub fn clear(&mut self) {
        self.groups.clear();
        self.len = 0;
    }

    /// Adds the result for a content, unless the memo is full.
    pub fn insert(&mut self, group: usize, hash: ContentHash, result: T) {
        if self.len < RESULTS_MAX
            && let Some(memo) = self.groups.get_mut(group)
        {
            self.len += 1;
            memo.results.insert(hash, result);
        }
    }
}

fn hash_content(seed: u64, row: RowRef<'_>, body_len: usize) -> u128 {
    let body_hash = xxh3_128_with_seed(row.body, seed.wrapping_add(body_len as u64));
    match row.metadata.bytes() {
        [] => body_hash,
        metadata => xxh3_128_with_seed(metadata, body_hash as u64) ^ body_hash.rotate_right(64),
    }
}

/// Hasher for keys that are hashes already: it takes their low half.
#[derive(Default)]
struct PassthroughHasher(u64);

impl Hasher for PassthroughHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        debug_assert!(false, "only 128-bit hashes are keys, not {} bytes", bytes.len());
    }

    fn write_u128(&mut self, hash: u128) {
        self.0 = hash as u64;
    }
}

impl<T> Default for GroupMemo<T> {
    fn default() -> Self {
        Self { results: HashMap::default(), lookups: 0, hits: 0 }
    }
}
