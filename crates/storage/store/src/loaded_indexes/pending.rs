//! Holds the keys for the blocks that this process has written, until it stores several blocks' keys as one
//! index.
//!
//! They are only in memory. If they are lost, the process that maintains the indexes reads the blocks.

use crate::block::{Block, BlockMeta};
use base::unit::MINUTE_NS;
use base::{Error, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use index::keys::{IndexedBlock, KeyMerger, Manifest, MergeStep, SummaryWriter, entry};
use model::Tenant;
use page::index_keys::BlockKeys;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Number of waiting blocks at which their keys are stored together. Storing an index takes three puts or
/// more.
const BATCH_BLOCKS: usize = 8;
/// How long keys wait at most for the keys from further blocks.
pub const HOLD_NS: i64 = 30 * MINUTE_NS;
/// Keys that could not be stored are dropped after this time. Keys that were stored are certain to appear in
/// a listing by then.
const EXPIRY_NS: i64 = HOLD_NS + 10 * MINUTE_NS;

/// Index of a single block, in memory. It takes about three bytes for each key.
pub struct BlockIndex {
    pub manifest: Manifest,
    /// The only part; empty without keys.
    pub part: Bytes,
    /// Label summary.
    pub summary: Bytes,
}

impl BlockIndex {
    /// Builds the index of `block`. `keys` has the keys of its rows, and the keys of its labels are added
    /// here.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`] if rows are missing in `keys`.
    pub fn new(block: &Block, mut keys: BlockKeys) -> Result<Self> {
        let meta = block.meta();
        let labels = block.index();
        let mut summary = SummaryWriter::default();
        if !keys.covers(meta.rows) {
            return Err(Error::bug(format!("the keys of block {} are not of all its rows", meta.name)));
        }
        for name in labels.names() {
            labels.values(name).for_each(|value| keys.add_label(name, value));
            summary.add_label(0, name, labels.values(name));
        }
        Self::of_keys(meta, keys.finish(meta.size_bytes), summary)
    }

    /// Builds an index that marks all key classes of a block as missing, so that no lookup rules the block
    /// out.
    ///
    /// # Errors
    /// [`base::ErrorKind::Bug`].
    pub fn of_damaged(meta: &BlockMeta) -> Result<Self> {
        let mut summary = SummaryWriter::default();
        summary.add_unknown(0);
        Self::of_keys(meta, (Vec::new(), BlockKeys::ALL_CLASSES), summary)
    }

    fn of_keys(
        meta: &BlockMeta,
        (keys, missing_classes): (Vec<u64>, u8),
        summary: SummaryWriter,
    ) -> Result<Self> {
        let name = meta.name.as_str().into();
        let min_ns = meta.min_ns;
        let max_ns = meta.max_ns;
        let blocks = vec![IndexedBlock { name, min_ns, max_ns, missing_classes }];
        let entries = keys.into_iter().map(|key| entry(key, 0)).collect();
        let mut merger = KeyMerger::of_entries(blocks, entries, usize::MAX);
        let mut part = Bytes::new();
        loop {
            match merger.step()? {
                MergeStep::Part(_, bytes) => part = bytes.into_boxed_slice().into(),
                MergeStep::End(manifest) => {
                    return Ok(Self { manifest, part, summary: summary.finish().into() });
                }
                MergeStep::Fetch(_) => return Err(Error::bug("the index of a block has no inputs")),
            }
        }
    }

    /// Approximate memory in bytes.
    pub fn held_bytes(&self) -> u64 {
        (self.part.len() + self.summary.len() + 512) as u64
    }
}

struct PendingBlock {
    /// The index of the block. `None` once it is stored.
    index: Option<Arc<BlockIndex>>,
    /// Time at which the block was written, and later that at which its index was stored.
    since_ns: i64,
    is_committed: bool,
}

/// Single-block indexes that wait to be stored, and the names of the recently stored ones.
#[derive(Default)]
pub struct PendingIndexes {
    tenants: Mutex<BTreeMap<Tenant, HashMap<String, PendingBlock>>>,
    /// Held while they are stored.
    pub storing: tokio::sync::Mutex<()>,
}

fn held_bytes<'b>(blocks: impl Iterator<Item = &'b PendingBlock>) -> u64 {
    blocks.filter_map(|block| block.index.as_ref()).map(|index| index.held_bytes()).sum()
}

impl PendingIndexes {
    /// Adds the index of a block that is not committed yet. Returns false if the others take `limit_bytes` already.
    pub fn add(&self, meta: &BlockMeta, index: BlockIndex, limit_bytes: u64, now_ns: i64) -> bool {
        let mut tenants = self.tenants.lock();
        let fits = held_bytes(tenants.values().flat_map(HashMap::values)) < limit_bytes;
        if fits {
            let block = PendingBlock { index: Some(Arc::new(index)), since_ns: now_ns, is_committed: false };
            tenants.entry(meta.tenant.clone()).or_default().insert(meta.name.clone(), block);
        }
        fits
    }

    /// Whether the keys of a block wait here, or were stored so lately that a listing may lack them.
    pub fn has(&self, meta: &BlockMeta) -> bool {
        self.tenants.lock().get(&meta.tenant).is_some_and(|blocks| blocks.contains_key(&meta.name))
    }

    /// Notes which blocks the catalogue lists now, and drops what has expired. The process that merges indexes leaves out the
    /// blocks that it does not find in the catalogue, so keys must not be stored before their block is committed.
    pub fn update(&self, is_listed: impl Fn(&Tenant, &str) -> bool, now_ns: i64) {
        self.tenants.lock().retain(|tenant, blocks| {
            blocks.retain(|name, block| {
                block.is_committed = block.is_committed || is_listed(tenant, name);
                now_ns.abs_diff(block.since_ns) < EXPIRY_NS as u64
            });
            !blocks.is_empty()
        });
    }

    /// Returns the indexes of committed blocks that are due, oldest rows first, for each tenant that is
    /// `wanted`. A tenant's indexes are due if there are `BATCH_BLOCKS` of them, or if one has waited for
    /// `HOLD_NS`. If the pending keys take more than `bytes_max` in total, the largest tenant's indexes are
    /// due too. If `bytes_max` is 0, all indexes are.
    pub fn due(
        &self,
        wanted: impl Fn(&Tenant) -> bool,
        bytes_max: u64,
        now_ns: i64,
    ) -> Vec<(Tenant, Vec<Arc<BlockIndex>>)> {
        let tenants = self.tenants.lock();
        let is_full = held_bytes(tenants.values().flat_map(HashMap::values)) > bytes_max;
        let mut ready: Vec<(&Tenant, Vec<&PendingBlock>)> = Vec::new();
        for (tenant, blocks) in tenants.iter().filter(|(tenant, _)| wanted(tenant)) {
            let blocks: Vec<_> =
                blocks.values().filter(|block| block.is_committed && block.index.is_some()).collect();
            ready.extend((!blocks.is_empty()).then_some((tenant, blocks)));
        }
        ready.sort_by_cached_key(|(_, blocks)| std::cmp::Reverse(held_bytes(blocks.iter().copied())));
        let mut due = Vec::new();
        for (rank, (tenant, blocks)) in ready.into_iter().enumerate() {
            let is_old = blocks.iter().any(|block| now_ns.abs_diff(block.since_ns) >= HOLD_NS as u64);
            if blocks.len() >= BATCH_BLOCKS || is_old || is_full && (rank == 0 || bytes_max == 0) {
                let mut indexes: Vec<_> = blocks.iter().filter_map(|block| block.index.clone()).collect();
                indexes.sort_by_key(|index| index.manifest.blocks.first().map(|block| block.min_ns));
                due.push((tenant.clone(), indexes));
            }
        }
        due
    }

    /// Frees the keys of the blocks in `manifest`, which is in the bucket now.
    pub fn mark_stored(&self, tenant: &Tenant, manifest: &Manifest) {
        let mut tenants = self.tenants.lock();
        for stored in &manifest.blocks {
            if let Some(block) =
                tenants.get_mut(tenant).and_then(|blocks| blocks.get_mut(&stored.name.text()))
            {
                (block.index, block.since_ns) = (None, manifest.written_ns);
            }
        }
    }
}
