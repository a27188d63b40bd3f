//! Label summaries of key indexes: writes them, and finds names and values in them without opening blocks.
//!
//! A summary records which label names and values occur in the blocks of an index. Blocks that it marks as
//! *unknown* must be opened instead. `find_label_texts` serves queries, `merge_label_summaries` builds a
//! summary, and `renew_label_summary` rebuilds an outdated one.

use super::{BLOCKS_MIN, KeyIndex, TIMEOUT};
use crate::block::{Block, BlockMeta};
use crate::catalogue::ListedBlock;
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::label_set::{LabelPart, TextSet, near};
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::join_all;
use index::keys::{IndexedBlock, LabelSummary, SummaryWriter};
use model::{BoxFuture, Completeness, Tenant, TimeRange};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

/// Blocks whose labels are read at the same time for a summary.
const PARALLEL_BLOCKS: usize = 4;

/// Adds the label names or values of the blocks in `range` to `texts`. Returns the blocks that no summary
/// covers.
///
/// # Errors
/// Errors of [`super::find_blocks`].
pub async fn find_label_texts(
    engine: &Arc<Engine>,
    (tenant, range): (&Tenant, TimeRange),
    part: &Arc<LabelPart>,
    texts: &Arc<Mutex<TextSet>>,
    completeness: &Completeness,
) -> Result<Vec<Arc<BlockMeta>>> {
    let state = engine.state_for_read(tenant, range, completeness).await?;
    let Some(blocks) = state.blocks_of(tenant).cloned() else { return Ok(Vec::new()) };
    let summaries = async {
        blocks.overlapping(range).nth(BLOCKS_MIN - 1)?;
        let indexes = engine.current_key_indexes(tenant, range).await?;
        let read = indexes.into_iter().map(|index| async move {
            let summary = engine.label_summary(&index).await.ok()?;
            Some((index, summary))
        });
        Some(join_all(read).await)
    };
    let Ok(Some(summaries)) = tokio::time::timeout(TIMEOUT, summaries).await else {
        return Ok(state.known_blocks_in(tenant, range));
    };
    let part = part.clone();
    let texts = texts.clone();
    let find = move || {
        let name = match &*part {
            LabelPart::Names => None,
            LabelPart::Values(name) => Some(name.as_str()),
        };
        // `left` holds the blocks that no summary has answered for yet. The `long` blocks reach too far
        // beyond the range for all their labels to count, so they are always opened.
        let (mut left, long): (Vec<&ListedBlock>, Vec<_>) =
            blocks.overlapping(range).partition(|block| block.lies_in(near(range)));
        for (index, bytes) in summaries.iter().flatten() {
            let Ok(summary) = LabelSummary::open(bytes) else { continue };
            let numbers: Vec<_> = left.iter().map(|block| index.number_of_listed(block)).collect();
            let wanted = numbers.iter().flatten().copied().collect();
            let mut texts = texts.lock();
            let others = summary.find(name, &wanted, |text| texts.add(text));
            let mut numbers = numbers.into_iter();
            left.retain(|_| numbers.next().flatten().is_none_or(|number| others.contains(number)));
        }
        left.into_iter().chain(long).map(|block| block.meta.clone()).collect()
    };
    engine.pool.run(find).await
}

/// Numbers of the blocks whose mark is `wanted`.
fn numbers_with(marks: &[bool], wanted: bool) -> impl Iterator<Item = u32> {
    (0..).zip(marks).filter(move |(_, mark)| **mark == wanted).map(|(number, _)| number)
}

impl Engine {
    async fn label_summary(&self, index: &KeyIndex) -> Result<Bytes> {
        self.block_cache.label_summary(&index.summary_name()).await.inspect_err(|error| {
            if error.kind() == ErrorKind::Corrupt {
                tracing::warn!(index = index.name, %error, "queries for labels open the blocks of a key index");
                index.has_damaged_summary.store(true, Relaxed);
            }
        })
    }

    /// Rewrites the summary of `index` if it is missing or damaged, or if it still has the labels of removed
    /// blocks, whose rows may have been deleted.
    pub(super) async fn renew_label_summary(
        &self,
        tenant: &Tenant,
        index: &Arc<KeyIndex>,
        is_stored: bool,
        mode: CompactionMode,
    ) -> Result<()> {
        if is_stored && !index.has_damaged_summary.load(Relaxed) {
            let are_listed = self.listed_blocks(tenant, index, mode).await?;
            let removed: Vec<u32> = numbers_with(&are_listed, false).collect();
            if removed.is_empty() {
                return Ok(());
            }
            let unknown =
                self.label_summary(index).await.and_then(|bytes| Ok(LabelSummary::open(&bytes)?.unknown()));
            if unknown.is_ok_and(|unknown| removed.iter().all(|number| unknown.contains(*number))) {
                return Ok(());
            }
        }
        let bytes = self.merge_label_summaries(tenant, index, std::slice::from_ref(index), mode).await?;
        let name = index.summary_name();
        self.bucket.delete(&name).await?;
        self.block_cache.remove_label_summary(&name);
        self.bucket.create(&name, bytes.into()).await?;
        index.has_damaged_summary.store(false, Relaxed);
        Ok(())
    }

    /// Whether the catalogue lists each block of `index`.
    async fn listed_blocks(
        &self,
        tenant: &Tenant,
        index: &Arc<KeyIndex>,
        mode: CompactionMode,
    ) -> Result<Vec<bool>> {
        let state = self.catalogue.state();
        let tenant = tenant.clone();
        let index = index.clone();
        self.work(mode, move || {
            index.manifest.blocks.iter().map(|block| state.has(&tenant, &block.name.text())).collect()
        })
        .await
    }

    /// The description and the tail of a block of an index.
    async fn read_tail(&self, tenant: &Tenant, block: &IndexedBlock) -> Result<(BlockMeta, Bytes)> {
        let state = self
            .catalogue
            .state_of(tenant, TimeRange::new(block.min_ns, block.min_ns.saturating_add(1)))
            .await?;
        let meta = state.loaded_block(tenant, &block.name.text());
        let meta = meta.ok_or_else(|| Error::new(ErrorKind::Missing, "the block was removed"))?;
        Ok(((**meta).clone(), self.bucket.get_range(&meta.name, meta.size_bytes, meta.tail_range()).await?))
    }

    /// Builds the summary for `index` from the summaries of the `inputs`, and from the blocks that these
    /// summaries lack.
    pub(super) fn merge_label_summaries<'a>(
        &'a self,
        tenant: &'a Tenant,
        index: &'a Arc<KeyIndex>,
        inputs: &'a [Arc<KeyIndex>],
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<Vec<u8>>> {
        Box::pin(async move {
            // `lacking` has one flag per block. It starts as true for the blocks that the catalogue still
            // lists, and is cleared when an input summary supplies the block's labels.
            let mut lacking = self.listed_blocks(tenant, index, mode).await?;
            let mut writer = SummaryWriter::default();
            numbers_with(&lacking, false).for_each(|number| writer.add_unknown(number));
            for input in inputs {
                let bytes = match self.label_summary(input).await {
                    Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing) => continue,
                    bytes => bytes?,
                };
                let index = index.clone();
                let input = input.clone();
                let add = move || -> Result<_> {
                    let numbers =
                        input.manifest.blocks.iter().map(|block| index.number_of(&block.name.text()));
                    let numbers: Vec<_> = numbers
                        .map(|number| number.filter(|at| std::mem::take(&mut lacking[*at as usize])))
                        .collect();
                    writer.add_summary(LabelSummary::open(&bytes)?, &numbers);
                    Ok((writer, lacking))
                };
                (writer, lacking) = self.work(mode, add).await??;
            }
            let lacking: Vec<u32> = numbers_with(&lacking, true).collect();
            let tails = futures_util::stream::iter(lacking).map(|number| async move {
                (number, self.read_tail(tenant, &index.manifest.blocks[number as usize]).await)
            });
            let mut tails = tails.buffered(PARALLEL_BLOCKS);
            while let Some((number, tail)) = tails.next().await {
                let add = move || {
                    match tail.and_then(|(meta, tail)| Block::open(meta, &tail)) {
                        Ok(block) => block
                            .index()
                            .names()
                            .for_each(|name| writer.add_label(number, name, block.index().values(name))),
                        Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing) => {
                            writer.add_unknown(number);
                        }
                        Err(error) => return Err(error),
                    }
                    Ok(writer)
                };
                writer = self.work(mode, add).await??;
            }
            self.work(mode, move || writer.finish()).await
        })
    }
}
