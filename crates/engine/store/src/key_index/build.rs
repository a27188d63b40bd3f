//! Writes key indexes: of blocks, and of other indexes.

use super::{KeyIndex, manifest_folder, part_name};
use crate::block::{Block, BlockMeta};
use crate::compact::CompactionMode;
use crate::engine::Engine;
use base::{Error, ErrorKind, Result};
use bytes::Bytes;
use index::keys::{IndexedBlock, KeyMerger, MergeStep, entry};
use model::{BoxFuture, ScanStats, Tenant};
use page::ScanRequest;
use page::index_keys::BlockKeys;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

/// Most bytes of a part, and most entries that are collected for a new index.
const PART_BYTES_MAX: u64 = 16 << 20;
const NEW_ENTRIES_MAX: u64 = 8 << 20;
/// Most blocks of a new index, so that work is stored from time to time.
const NEW_BLOCKS_MAX: usize = 1024;
/// A part, and the entries of a new index, take at most this fraction of the memory for merges.
const PART_SHARE: u64 = 32;
const ENTRIES_SHARE: u64 = 4;

impl Engine {
    fn part_bytes(&self) -> usize {
        (self.memory.merge_bytes / PART_SHARE).min(PART_BYTES_MAX) as usize
    }

    /// Writes an index of the first of `metas`, as many as the memory allows, and takes them. Returns the name of its manifest.
    pub(super) async fn index_blocks(
        &self,
        tenant: &Tenant,
        metas: &mut impl Iterator<Item = Arc<BlockMeta>>,
        mode: CompactionMode,
    ) -> Result<String> {
        let entries_max = (self.memory.merge_bytes / ENTRIES_SHARE / 8).min(NEW_ENTRIES_MAX) as usize;
        let (mut blocks, mut entries) = (Vec::new(), Vec::new());
        while entries.len() <= entries_max
            && blocks.len() < NEW_BLOCKS_MAX
            && let Some(meta) = metas.next()
        {
            let (keys, missing_classes) = match self.block_keys(&meta, mode).await {
                Err(error) if matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::Missing) => {
                    tracing::warn!(block = meta.name, %error, "cannot read the keys of a block; each query opens it");
                    (Vec::new(), BlockKeys::ALL_CLASSES)
                }
                keys => keys?,
            };
            entries.extend(keys.into_iter().map(|key| entry(key, blocks.len() as u32)));
            let (min_ns, max_ns) = (meta.min_ns, meta.max_ns);
            blocks.push(IndexedBlock { name: meta.name.as_str().into(), min_ns, max_ns, missing_classes });
        }
        let part_bytes = self.part_bytes();
        let merger = self.work(mode, move || KeyMerger::of_entries(blocks, entries, part_bytes)).await?;
        self.write_index(tenant, merger, &[], mode).await
    }

    /// Reads a block with one request and past the caches, which queries need, and returns what [`BlockKeys::finish`] does.
    async fn block_keys(&self, meta: &BlockMeta, mode: CompactionMode) -> Result<(Vec<u64>, u8)> {
        let needs_rows = BlockKeys::needs_rows(self.signal);
        let (object, tail) = match needs_rows {
            true => {
                let object = self.bucket.get(&meta.name).await?;
                (object.clone(), slice(&object, &meta.tail_range())?)
            }
            false => {
                (Bytes::new(), self.bucket.get_range(&meta.name, meta.size_bytes, meta.tail_range()).await?)
            }
        };
        let (meta, mut keys) = (meta.clone(), BlockKeys::new(self.signal, meta.size_bytes));
        let open = move || {
            let block = Block::open(meta, &tail)?;
            for name in block.index().names() {
                block.index().values(name).for_each(|value| keys.add_label(name, value));
            }
            let ordinals: Vec<u32> = (0..block.meta().streams).filter(|_| needs_rows).collect();
            let pages = block.plan(&ordinals, &ScanRequest::all()).pages;
            Ok::<_, Error>((Arc::new(block), pages, keys))
        };
        let (block, pages, mut keys) = self.work(mode, open).await??;
        for page in pages {
            let (block, object) = (block.clone(), object.clone());
            let add = move || {
                let parts = page.parts.iter().map(|part| slice(&object, part)).collect::<Result<Vec<_>>>()?;
                let runs = block.scan_page(&page, &parts, &ScanRequest::all(), &ScanStats::default())?;
                keys.add_page(&runs.into_iter().map(|(_, rows)| rows.into_plain()).collect::<Vec<_>>());
                Ok::<_, Error>(keys)
            };
            keys = self.work(mode, add).await??;
        }
        self.work(mode, move || keys.finish()).await
    }

    /// Writes one index with the blocks of `inputs` that the catalogue lists. Returns the name of its manifest.
    pub(super) async fn merge_indexes(
        &self,
        tenant: &Tenant,
        inputs: &[Arc<KeyIndex>],
        mode: CompactionMode,
    ) -> Result<String> {
        let (state, owner, indexes) = (self.catalogue.state(), tenant.clone(), inputs.to_vec());
        let part_bytes = self.part_bytes();
        let open = move || {
            let manifests: Vec<_> = indexes.iter().map(|index| &index.manifest).collect();
            KeyMerger::of_indexes(&manifests, |name| state.has(&owner, name), part_bytes)
        };
        let written = self.write_index(tenant, self.work(mode, open).await??, inputs, mode).await;
        written.inspect_err(|error| {
            if error.kind() == ErrorKind::Corrupt {
                inputs.iter().for_each(|index| index.is_damaged.store(true, Relaxed));
            }
        })
    }

    /// Puts the parts of `merger`, which merges `inputs`, then the label summary and the manifest, whose name it returns.
    fn write_index<'a>(
        &'a self,
        tenant: &'a Tenant,
        mut merger: KeyMerger,
        inputs: &'a [Arc<KeyIndex>],
        mode: CompactionMode,
    ) -> BoxFuture<'a, Result<String>> {
        Box::pin(async move {
            loop {
                let step;
                (step, merger) = self.work(mode, move || (merger.step(), merger)).await?;
                match step? {
                    MergeStep::Fetch(input, part) => {
                        let bytes = self.bucket.get(&part_name(self.signal, tenant, &part)).await?;
                        merger.add_part(input, bytes.into())?;
                    }
                    MergeStep::Part(part, bytes) => {
                        self.bucket.put(&part_name(self.signal, tenant, &part), bytes.into()).await?;
                    }
                    MergeStep::End(mut manifest) => {
                        manifest.written_ns = self.clock.now_ns();
                        let folder = manifest_folder(self.signal, tenant);
                        let encode = move || {
                            let bytes = manifest.encode();
                            let name =
                                format!("{folder}/{:032x}.manifest", xxhash_rust::xxh3::xxh3_128(&bytes));
                            (Arc::new(KeyIndex::new(name, manifest)), bytes)
                        };
                        let (index, bytes) = self.work(mode, encode).await?;
                        self.write_label_summary(tenant, &index, inputs, mode).await?;
                        return self.bucket.put(&index.name, bytes.into()).await.map(|()| index.name.clone());
                    }
                }
            }
        })
    }

    /// Runs `job` on the compute threads. In the background it then pauses as long.
    pub(super) async fn work<T: Send + 'static>(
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

fn slice(object: &Bytes, range: &std::ops::Range<u64>) -> Result<Bytes> {
    let part = object.get(range.start as usize..range.end as usize);
    part.map(|part| object.slice_ref(part)).ok_or_else(|| Error::corrupt("the block is too short"))
}
