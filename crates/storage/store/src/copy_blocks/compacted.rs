//! Recognises lost blocks that compaction built from a backup's blocks. After a restore their rows are back,
//! so they leave the catalogue.
//!
//! A block does not name its inputs, and its receive times do not show whether it has rows that a node
//! flushed after the backup. So the compaction is repeated on the backup's blocks. Its result must have the
//! same times, number of rows and number of bytes as the catalogue records for the lost blocks.

use crate::block::{Block, BlockMeta, BlockOptions};
use crate::catalogue::{Catalogue, Change, State, unless_missing};
use crate::compact::{BlockCursor, MergeError, MergeStep, MergeTarget, Merger};
use base::{ByteBudget, ErrorKind, Result};
use bucket::Bucket;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

/// Memory for repeating a compaction. If it needs more, its blocks stay listed as lost.
const MEMORY_BYTES: u64 = 1 << 30;
/// Bytes of rows in each output block of the repeated compaction. These blocks are only counted, not stored.
const OUTPUT_BYTES: u64 = 32 << 20;

/// The first and last timestamp of some rows, and their first and last receive time.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Extent {
    rows_ns: (i64, i64),
    received_ns: (i64, i64),
}

impl Extent {
    fn of(meta: &BlockMeta) -> Self {
        Self {
            rows_ns: (meta.min_ns, meta.max_ns),
            received_ns: (meta.received_min_ns, meta.received_max_ns),
        }
    }

    fn union(self, other: Self) -> Self {
        let union = |a: (i64, i64), b: (i64, i64)| (a.0.min(b.0), a.1.max(b.1));
        Self {
            rows_ns: union(self.rows_ns, other.rows_ns),
            received_ns: union(self.received_ns, other.received_ns),
        }
    }
}

/// Adds the rows and raw bytes of a block to a running total.
fn add_size((rows, bytes): (u64, u64), meta: &BlockMeta) -> (u64, u64) {
    (rows.saturating_add(meta.rows), bytes.saturating_add(meta.raw_bytes))
}

/// The blocks of a backup whose rows are all in the storage now.
pub struct RestoredInputs<'a> {
    pub from: &'a Bucket,
    pub to: &'a Bucket,
    pub blocks: Vec<&'a BlockMeta>,
    /// The storage's catalogue before the restore.
    pub before: &'a State,
}

impl RestoredInputs<'_> {
    /// Removes from `target` the lost blocks whose rows are all in these inputs.
    pub async fn remove_lost_outputs(&self, target: &Catalogue) -> Result<()> {
        target.refresh().await?;
        let names: HashSet<&str> = self.blocks.iter().map(|meta| meta.name.as_str()).collect();
        let last_ns = self.blocks.iter().map(|meta| meta.received_max_ns).max();
        let mut outputs: Vec<Arc<BlockMeta>> = target.state().all_blocks().cloned().collect();
        outputs.retain(|meta| Some(meta.received_max_ns) <= last_ns && !names.contains(meta.name.as_str()));
        if outputs.is_empty() {
            return Ok(());
        }
        let lost = super::lost_names(target).await?;
        let mut days = BTreeMap::<_, Vec<_>>::new();
        for meta in outputs {
            if lost.contains(&meta.name) && unless_missing(self.to.size(&meta.name).await)?.is_none() {
                days.entry((meta.tenant.clone(), meta.day())).or_default().push(meta);
            }
        }
        for day in days.into_values() {
            let replaced = self.replaced_among(day).await?;
            let change = Change::giving_up(&replaced, self.to.clock().now_ns());
            let are_listed = |state: &State| replaced.iter().all(|meta| state.has(&meta.tenant, &meta.name));
            if !replaced.is_empty() && target.commit_when(&change, are_listed).await? {
                self.to.announce_change().await;
            }
        }
        Ok(())
    }

    /// Returns those of a day's lost blocks that the restored inputs replace. It first tries all of them
    /// together, and then the outputs of each single compaction, which have the same receive times.
    async fn replaced_among(&self, day: Vec<Arc<BlockMeta>>) -> Result<Vec<Arc<BlockMeta>>> {
        let mut compactions = BTreeMap::<_, Vec<_>>::new();
        let mut replaced = Vec::new();
        for meta in &day {
            compactions.entry(Extent::of(meta).received_ns).or_default().push(meta.clone());
        }
        if compactions.len() > 1 && self.add_up_to(&day).await? {
            return Ok(day);
        }
        for outputs in compactions.into_values() {
            if self.add_up_to(&outputs).await? {
                replaced.extend(outputs);
            }
        }
        Ok(replaced)
    }

    /// Whether compacting some of the restored blocks gives exactly the times, rows and bytes of `outputs`.
    async fn add_up_to(&self, outputs: &[Arc<BlockMeta>]) -> Result<bool> {
        let Some(first) = outputs.first() else { return Ok(false) };
        let extent = outputs.iter().fold(Extent::of(first), |all, meta| all.union(Extent::of(meta)));
        let size = outputs.iter().fold((0, 0), |all, meta| add_size(all, meta));
        let mut inputs = self.blocks.clone();
        inputs.retain(|meta| meta.tenant == first.tenant && extent.union(Extent::of(meta)) == extent);
        // A block that the catalogue listed together with the outputs is not one of their inputs, unless an
        // earlier restore has listed all inputs again. Even then, blocks with the same receive times as the
        // outputs may be other outputs of the same compaction.
        let was_replaced = |meta: &BlockMeta| !self.before.has(&meta.tenant, &meta.name);
        if inputs.iter().any(|meta| was_replaced(meta)) {
            inputs.retain(|meta| was_replaced(meta));
        } else if inputs.iter().all(|meta| Extent::of(meta).received_ns == extent.received_ns) {
            return Ok(false);
        }
        let have_extent = inputs.iter().copied().map(Extent::of).reduce(Extent::union) == Some(extent);
        if !have_extent || inputs.iter().copied().fold((0, 0), add_size) < size {
            return Ok(false);
        }
        match self.compacted_size(first, &inputs).await {
            Err(error)
                if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing | ErrorKind::Limit) =>
            {
                tracing::warn!(block = first.name, %error, "cannot compare a lost block with the backup");
                Ok(false)
            }
            compacted => Ok(compacted? == size),
        }
    }

    /// The numbers of rows and of raw bytes in `inputs`, without duplicates.
    async fn compacted_size(&self, output: &BlockMeta, inputs: &[&BlockMeta]) -> Result<(u64, u64)> {
        let budget = ByteBudget::new("restore", MEMORY_BYTES);
        let mut tails = budget.lease(0)?;
        let mut cursors = Vec::new();
        for &meta in inputs {
            tails.grow(meta.tail_bytes)?;
            let tail = self.from.get_range(&meta.name, meta.size_bytes, meta.tail_range()).await?;
            let block = Arc::new(Block::open(meta.clone(), &tail)?);
            cursors.push(BlockCursor::new(block, &Vec::from_iter(0..meta.streams), &budget)?);
        }
        let target = MergeTarget {
            tenant: output.tenant.clone(),
            signal: output.signal,
            received_ns: output.received_min_ns..=output.received_max_ns,
            limit_bytes: OUTPUT_BYTES,
            stored_bytes_max: u64::MAX,
            is_limited_by_keys: false,
            options: BlockOptions::default(),
            deletion: None,
        };
        let mut merger = Merger::new(target, cursors, &budget)?;
        let mut size = (0, 0);
        loop {
            let (next, step) = merger.step();
            merger = next;
            match step.map_err(|(MergeError::Input(_, error) | MergeError::Other(error))| error)? {
                MergeStep::Continue => {}
                MergeStep::Fetch(input, ranges) => {
                    let meta = inputs[input];
                    merger.add_fetched(
                        input,
                        self.from.get_ranges(&meta.name, meta.size_bytes, &ranges).await?,
                    );
                }
                MergeStep::Block(block) => size = add_size(size, &block.meta),
                MergeStep::End => return Ok(size),
            }
        }
    }
}
