//! The blocks that this process knows or suspects to be lost. [`crate::lost_blocks`] checks them.

use crate::block::BlockMeta;
use crate::catalogue::State;
use base::metrics::Counter;
use bucket::{LostBlocks, Object};
use hashbrown::HashMap;
use model::time::rfc3339;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

/// Number of lost blocks that one check looks at, unless it finds one that has returned.
const RECHECKED_BLOCKS: usize = 8;
/// Maximum number of names in the status.
const NAMES_MAX: usize = 5;

/// Blocks of the catalogue whose objects are missing or damaged, as far as this process knows.
pub struct LostBlockList {
    damaged_reads: Counter,
    pub findings: Mutex<Findings>,
    /// Held during a check.
    pub checking: tokio::sync::Mutex<()>,
}

/// Content of the list.
#[derive(Default)]
pub struct Findings {
    /// Blocks that may be lost, by name.
    pub suspects: BTreeMap<String, Arc<BlockMeta>>,
    /// Blocks that are known to be lost, by name.
    pub lost: BTreeMap<String, (Arc<BlockMeta>, Fault)>,
    /// Name of the lost block that was checked last.
    cursor: String,
    /// Number of catalogue repairs that had happened before the last search for lost blocks; `None` before
    /// the first search.
    pub searched_after: Option<u64>,
}

/// Fault of the object of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    Missing,
    /// The object's bytes do not match the hash in its name. `written_ns` is the time at which it was
    /// written.
    Damaged {
        written_ns: i64,
    },
}

impl LostBlockList {
    pub fn new(damaged_reads: Counter) -> Self {
        Self { damaged_reads, findings: Mutex::default(), checking: tokio::sync::Mutex::default() }
    }

    /// Notes that a query has left out rows of the block.
    pub fn note_damaged_read(&self, meta: &BlockMeta) {
        self.damaged_reads.inc();
        self.findings.lock().suspect(&Arc::new(meta.clone()));
    }

    /// Marks as suspects the blocks of `state` that are missing from `objects` or have another size there.
    /// `state` must have been read before the listing.
    pub fn note_listing(&self, state: &State, objects: &[Object]) {
        let sizes: HashMap<&str, u64> = objects.iter().map(|object| (&*object.name, object.bytes)).collect();
        for meta in state.known_blocks().filter(|meta| sizes.get(&*meta.name) != Some(&meta.size_bytes)) {
            self.findings.lock().suspect(meta);
        }
    }
}

impl Findings {
    /// Lets the next check look at the block.
    pub fn suspect(&mut self, meta: &Arc<BlockMeta>) {
        if !self.lost.contains_key(&meta.name) {
            self.suspects.insert(meta.name.clone(), meta.clone());
        }
    }

    /// Returns the next lost blocks to recheck, going round-robin through all of them.
    pub fn next_lost(&mut self) -> Vec<Arc<BlockMeta>> {
        let later = self.lost.range::<String, _>((Bound::Excluded(&self.cursor), Bound::Unbounded));
        let in_turn = later.chain(&self.lost).take(RECHECKED_BLOCKS.min(self.lost.len()));
        let metas: Vec<_> = in_turn.map(|(_, (meta, _))| meta.clone()).collect();
        self.cursor = metas.last().map(|meta| meta.name.clone()).unwrap_or_default();
        metas
    }

    /// Notes the result of a check. Returns whether the block was lost, and is not any more.
    pub fn record(&mut self, meta: &Arc<BlockMeta>, fault: Option<Fault>) -> bool {
        self.suspects.remove(&meta.name);
        let Some(fault) = fault else { return self.lost.remove(&meta.name).is_some() };
        if self.lost.insert(meta.name.clone(), (meta.clone(), fault)).is_none() {
            let from = rfc3339(meta.min_ns);
            let to = rfc3339(meta.max_ns);
            let condition = if fault == Fault::Missing { "missing" } else { "damaged" };
            tracing::error!(
                block = meta.name,
                rows = meta.rows,
                from,
                to,
                "the object of a block is {condition}"
            );
        }
        false
    }

    /// Summarizes the lost blocks. Returns `None` if no block is lost.
    pub fn summary(&self) -> Option<LostBlocks> {
        let metas = || self.lost.values().map(|(meta, _)| meta);
        let missing = self.lost.values().filter(|(_, fault)| *fault == Fault::Missing).count();
        let without_tenant = |name: &String| name.split_once('/').unwrap_or_default().1.to_owned();
        Some(LostBlocks {
            missing: missing as u64,
            damaged: (self.lost.len() - missing) as u64,
            names: self.lost.keys().take(NAMES_MAX).map(without_tenant).collect(),
            min_ns: metas().map(|meta| meta.min_ns).min()?,
            max_ns: metas().map(|meta| meta.max_ns).max()?,
        })
    }
}
