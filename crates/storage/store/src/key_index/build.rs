//! Writes key indexes: of blocks, and of other indexes.

use super::{KeyIndex, manifest_folder, part_name};
use crate::block::{Block, BlockMeta};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use crate::loaded_indexes::BlockIndex;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use hashbrown::HashMap;
use index::keys::{KeyMerger, LabelSummary, MergeStep, SummaryWriter};
use model::{BoxFuture, ScanStats, Tenant};
use page::index_keys::BlockKeys;
use page::{RunSlice, ScanRequest};
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use tokio::task::JoinHandle;

/// Largest size of a part.
pub const PART_BYTES_MAX: u64 = 16 << 20;
/// A part also takes at most the memory for compaction divided by this number.
const PART_SHARE: u64 = 32;
/// Maximum number of blocks that are read for a new index, so that work is stored from time to time.
const NEW_BLOCKS_MAX: usize = 1024;
/// Number of parts that a merge reads ahead, and that it uploads while it continues.
const PARALLEL_PARTS: usize = 3;

/// The parts of a merge's inputs that are in memory, keyed by hash.
type LocalParts = HashMap<u128, Bytes>;

impl Engine {
    fn part_bytes(&self) -> usize {
        (self.memory.merge_bytes / PART_SHARE).min(PART_BYTES_MAX) as usize
    }

    /// Takes as many blocks from `metas` as the memory allows, and writes one index for them. Skips the blocks
    /// that the bucket refuses to return, and returns `None` if no block is left.
    pub(super) async fn index_blocks(
        &self,
        tenant: &Tenant,
        metas: &mut impl Iterator<Item = Arc<BlockMeta>>,
        mode: CompactionMode,
    ) -> Result<Option<Arc<KeyIndex>>> {
        let mut blocks = Vec::new();
        let mut held_bytes = 0;
        while held_bytes <= self.pending_bytes_max() / 2
            && blocks.len() < NEW_BLOCKS_MAX
            && let Some(meta) = metas.next()
        {
            let index = match self.read_block_index(&meta, mode).await {
                Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing) => {
                    tracing::warn!(block = meta.name, %error, "cannot read the keys of a block; each query opens it");
                    BlockIndex::of_damaged(&meta)?
                }
                Err(error) if self.refused_block(&error, std::slice::from_ref(&meta)).await.is_some() => {
                    continue;
                }
                index => index?,
            };
            held_bytes += index.held_bytes();
            blocks.push(Arc::new(index));
        }
        if blocks.is_empty() {
            return Ok(None);
        }
        tracing::info!(%tenant, signal = self.signal.name(), blocks = blocks.len(), "read blocks for a key index");
        self.write_index_of_blocks(tenant, blocks, mode).await.map(Some)
    }

    /// Reads the keys of a block with one request. It bypasses the caches, so that it evicts nothing that
    /// queries need. If the signal has no keys in its rows, only the tail is read, and no page is scanned.
    async fn read_block_index(&self, meta: &BlockMeta, mode: CompactionMode) -> Result<BlockIndex> {
        let needs_rows = BlockKeys::needs_rows(self.signal);
        let (object, tail) = if needs_rows {
            let object = self.bucket.get(&meta.name).await?;
            (object.clone(), slice(&object, &meta.tail_range())?)
        } else {
            (Bytes::new(), self.bucket.get_range(&meta.name, meta.size_bytes, meta.tail_range()).await?)
        };
        let mut keys = BlockKeys::new(self.signal, meta.size_bytes);
        let meta = meta.clone();
        let open = move || {
            let block = Block::open(meta, &tail)?;
            let ordinals: Vec<u32> = (0..block.meta().streams).filter(|_| needs_rows).collect();
            let pages = block.plan(&ordinals, &ScanRequest::all()).pages;
            Ok::<_, Error>((Arc::new(block), pages))
        };
        let (block, pages) = self.work(mode, open).await??;
        for page in pages {
            let block = block.clone();
            let object = object.clone();
            let add = move || {
                let parts = page.parts.iter().map(|part| slice(&object, part)).collect::<Result<Vec<_>>>()?;
                let runs = block.scan_page(&page, &parts, &ScanRequest::all(), &ScanStats::default())?;
                let runs: Vec<_> = runs.into_iter().map(|(_, rows)| rows.into_plain()).collect();
                keys.add_page(
                    &runs.iter().map(|rows| RunSlice::new(rows, 0..rows.len())).collect::<Vec<_>>(),
                    None,
                );
                Ok::<_, Error>(keys)
            };
            keys = self.work(mode, add).await??;
        }
        if !keys.covers(block.meta().rows) {
            return Err(Error::corrupt("the block has other rows than the catalogue says"));
        }
        self.work(mode, move || BlockIndex::new(&block, keys)).await?
    }

    /// Writes one index of `blocks`.
    pub(super) fn write_index_of_blocks<'a>(
        &'a self,
        tenant: &'a Tenant,
        blocks: Vec<Arc<BlockIndex>>,
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<Arc<KeyIndex>>> {
        Box::pin(async move {
            let manifests: Vec<_> = blocks.iter().map(|block| &block.manifest).collect();
            let merger = KeyMerger::of_indexes(&manifests, |_| true, self.part_bytes())?;
            let local: LocalParts = blocks
                .iter()
                .filter_map(|block| Some((block.manifest.parts.first()?.hash, block.part.clone())))
                .collect();
            let (index, manifest) = self.write_parts(tenant, merger, &local, &[], mode).await?;
            let written = index.clone();
            let summarize = move || {
                let mut writer = SummaryWriter::default();
                for block in blocks {
                    let numbers: Vec<_> = block
                        .manifest
                        .blocks
                        .iter()
                        .map(|block| written.number_of(&block.name.text()))
                        .collect();
                    writer.add_summary(LabelSummary::open(&block.summary)?, &numbers);
                }
                Ok::<_, Error>(writer.finish())
            };
            let summary = self.work(mode, summarize).await??;
            self.put_manifest(index, manifest, summary).await
        })
    }

    /// Writes one index with the blocks of `inputs` that the catalogue lists.
    pub(super) async fn merge_indexes(
        &self,
        tenant: &Tenant,
        inputs: &[Arc<KeyIndex>],
        mode: CompactionMode,
    ) -> Result<Arc<KeyIndex>> {
        let state = self.catalogue.state();
        let owner = tenant.clone();
        let indexes = inputs.to_vec();
        let part_bytes = self.part_bytes();
        let open = move || {
            let manifests: Vec<_> = indexes.iter().map(|index| &index.manifest).collect();
            KeyMerger::of_indexes(&manifests, |name| state.has(&owner, name), part_bytes)
        };
        let merger = self.work(mode, open).await??;
        let (index, manifest) = self.write_parts(tenant, merger, &LocalParts::new(), inputs, mode).await?;
        let summary = self.merge_label_summaries(tenant, &index, inputs, mode).await?;
        self.put_manifest(index, manifest, summary).await
    }

    /// Uploads the label summary and then the manifest. The manifest is last because it makes the index visible.
    async fn put_manifest(
        &self,
        index: Arc<KeyIndex>,
        manifest: Vec<u8>,
        summary: Vec<u8>,
    ) -> Result<Arc<KeyIndex>> {
        self.bucket.create(&index.summary_name(), summary.into()).await?;
        self.bucket.put(&index.name, manifest.into()).await?;
        Ok(index)
    }

    /// Puts the parts of `merger`. Returns the index and the stored form of its manifest. Marks one of `inputs` if it is damaged.
    fn write_parts<'a>(
        &'a self,
        tenant: &'a Tenant,
        mut merger: KeyMerger,
        local: &'a LocalParts,
        inputs: &'a [Arc<KeyIndex>],
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<(Arc<KeyIndex>, Vec<u8>)>> {
        Box::pin(async move {
            let mut remote = merger.parts_to_fetch();
            remote.retain(|part| !local.contains_key(&part.hash));
            let mut remote = remote.into_iter();
            let mut gets = VecDeque::new();
            let mut puts = VecDeque::new();
            let blame = |input: usize, error: Error| {
                let is_damage = matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing);
                if let Some(index) = inputs.get(input).filter(|_| is_damage) {
                    index.is_damaged.store(true, Relaxed);
                }
                error
            };
            let mut manifest = loop {
                for part in remote.by_ref().take(PARALLEL_PARTS - gets.len()) {
                    let bucket = self.bucket.clone();
                    let name = part_name(self.signal, tenant, &part);
                    gets.push_back(base::task::spawn_job(
                        "key_part_get",
                        async move { bucket.get(&name).await },
                    ));
                }
                let step;
                (step, merger) = self.work(mode, move || (merger.step(), merger)).await?;
                let input = merger.last_input();
                match step.map_err(|error| blame(input, error))? {
                    MergeStep::Fetch(part) => {
                        let bytes = match local.get(&part.hash) {
                            Some(bytes) => Ok(bytes.clone()),
                            None => finish_oldest(&mut gets).await,
                        };
                        bytes
                            .and_then(|bytes| merger.add_part(bytes))
                            .map_err(|error| blame(input, error))?;
                    }
                    MergeStep::Part(part, bytes) => {
                        if puts.len() == PARALLEL_PARTS {
                            finish_oldest(&mut puts).await?;
                        }
                        let bucket = self.bucket.clone();
                        let name = part_name(self.signal, tenant, &part);
                        let put = async move { bucket.put(&name, bytes.into()).await };
                        puts.push_back(base::task::spawn_job("key_part_put", put));
                    }
                    MergeStep::End(manifest) => break manifest,
                }
            };
            while !puts.is_empty() {
                finish_oldest(&mut puts).await?;
            }
            manifest.written_ns = self.clock.now_ns();
            let folder = manifest_folder(self.signal, tenant);
            let (index, bytes) = self.work(mode, move || KeyIndex::encode(&folder, manifest)).await?;
            Ok((Arc::new(index), bytes))
        })
    }

    /// Runs `job` on the compute threads. Background compaction then pauses for as long as the job took.
    pub(crate) async fn work<T: Send + 'static>(
        &self,
        mode: CompactionMode,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T> {
        let began = Instant::now();
        let done = self.pool.run(job).await?;
        if mode == CompactionMode::Background {
            tokio::time::sleep(began.elapsed()).await;
        }
        Ok(done)
    }
}

/// Waits for the first of `requests`, and takes it.
async fn finish_oldest<T>(requests: &mut VecDeque<JoinHandle<Result<T>>>) -> Result<T> {
    let request =
        requests.pop_front().ok_or_else(|| Error::bug("a part of a key index was not requested"))?;
    request
        .await
        .map_err(|e| Error::bug("a request for a part of a key index has panicked").with_source(e))?
}

pub(super) fn slice(object: &Bytes, range: &std::ops::Range<u64>) -> Result<Bytes> {
    let part = object.get(range.start as usize..range.end as usize);
    part.map(|part| object.slice_ref(part)).ok_or_else(|| Error::corrupt("the block is too short"))
}
