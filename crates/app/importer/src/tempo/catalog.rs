//! Lists the blocks of a tenant while Tempo may be writing and compacting them.
//!
//! Tempo writes `meta.json` last. A compaction finishes its new blocks, renames the `meta.json` of each input
//! block to `meta.compacted.json`, and deletes the inputs later. The tenant's index is not used, because it
//! can be stale.

use super::block::Block;
use crate::target::Target;
use crate::tempo_files::BlockMeta;
use base::{ErrorKind, Result};
use bucket::ReadOnlyBucket;
use futures_util::{StreamExt as _, stream};
use std::collections::BTreeMap;
use std::sync::Arc;

const PARALLEL_REQUESTS: usize = 64;
const LISTINGS_MAX: usize = 20;

enum Entry {
    /// `is_claimed` is set when the plan or a job has taken on the block.
    Live {
        block: Arc<Block>,
        is_claimed: bool,
    },
    Compacted,
    /// The block is being written or deleted.
    Incomplete,
    Damaged(String),
}

pub struct Catalog {
    target: Arc<Target>,
    entries: BTreeMap<String, Entry>,
    replacements: Vec<Arc<Block>>,
}

/// Lists the folders that contain blocks. Tempo keeps other data beside them, such as overrides.
pub async fn tenants(bucket: &ReadOnlyBucket) -> Result<Vec<String>> {
    let list = |name: String| async move { (block_ids(bucket, &name).await, name) };
    let mut folders = stream::iter(bucket.folders("").await?).map(list).buffered(PARALLEL_REQUESTS);
    let mut tenants = Vec::new();
    while let Some((ids, name)) = folders.next().await {
        // A folder that cannot be listed fails the import only if it is selected.
        if !ids.is_ok_and(|ids| ids.is_empty()) {
            tenants.push(name);
        }
    }
    Ok(tenants)
}

async fn block_ids(bucket: &ReadOnlyBucket, tenant: &str) -> Result<Vec<String>> {
    let mut names = bucket.folders(tenant).await?;
    // A block id is a UUID.
    names.retain(|name| name.split('-').map(str::len).eq([8, 4, 4, 4, 12]));
    Ok(names)
}

pub async fn exists(bucket: &ReadOnlyBucket, name: &str) -> Result<bool> {
    match bucket.size(name).await {
        Err(error) if error.kind() == ErrorKind::Missing => Ok(false),
        size => size.map(|_| true),
    }
}

async fn read_entry(bucket: &ReadOnlyBucket, target: &Arc<Target>, id: &str) -> Result<Entry> {
    let folder = format!("{}/{id}", target.source);
    let json = match bucket.get(&format!("{folder}/meta.json")).await {
        Err(error) if error.kind() == ErrorKind::Missing => {
            let is_compacted = exists(bucket, &format!("{folder}/meta.compacted.json")).await?;
            return Ok(if is_compacted { Entry::Compacted } else { Entry::Incomplete });
        }
        json => json?,
    };
    Ok(match BlockMeta::parse(&json) {
        Ok(meta) => {
            Entry::Live { block: Arc::new(Block { target: target.clone(), folder, meta }), is_claimed: false }
        }
        Err(error) => Entry::Damaged(format!("block {folder}: {error}")),
    })
}

impl Catalog {
    pub fn new(target: Arc<Target>) -> Self {
        Self { target, entries: BTreeMap::new(), replacements: Vec::new() }
    }

    /// Adds the blocks that are new since the last call, and returns their problems.
    pub async fn update(&mut self, bucket: &ReadOnlyBucket) -> Result<Vec<String>> {
        let target = &self.target;
        let mut problems = Vec::new();
        for _ in 0..LISTINGS_MAX {
            let mut ids = block_ids(bucket, &target.source).await?;
            ids.retain(|id| matches!(self.entries.get(id), None | Some(Entry::Incomplete)));
            let read = |id: String| async move { (read_entry(bucket, target, &id).await, id) };
            let mut entries = stream::iter(ids).map(read).buffered(PARALLEL_REQUESTS);
            // If a listed block turns out to be compacted or gone, its replacement may have been finished
            // after this listing, so the tenant is listed again. A block that is still incomplete in a later
            // listing causes no further one.
            let mut is_complete = true;
            while let Some((entry, id)) = entries.next().await {
                let entry = entry?;
                match &entry {
                    Entry::Live { .. } => {}
                    Entry::Compacted => is_complete = false,
                    Entry::Incomplete => is_complete &= self.entries.contains_key(&id),
                    Entry::Damaged(problem) => problems.push(problem.clone()),
                }
                self.entries.insert(id, entry);
            }
            if is_complete {
                return Ok(problems);
            }
        }
        problems.push(format!(
            "the blocks of the tenant {:?} changed during each of {LISTINGS_MAX} listings, so some may be missing; \
             stop Tempo's compaction and repeat the import",
            target.source
        ));
        Ok(problems)
    }

    /// Returns the wanted blocks that no earlier call has returned.
    pub fn claim(&mut self, is_wanted: impl Fn(&Block) -> bool) -> Vec<Arc<Block>> {
        let mut blocks = Vec::new();
        for entry in self.entries.values_mut() {
            if let Entry::Live { block, is_claimed } = entry
                && !*is_claimed
                && is_wanted(block)
            {
                *is_claimed = true;
                blocks.push(block.clone());
            }
        }
        blocks
    }

    /// Whether a job has claimed a possible replacement of `input`.
    pub fn has_replacement(&self, input: &Block) -> bool {
        self.replacements.iter().any(|block| block.may_replace(input))
    }

    /// Claims the blocks that have appeared since the plan and may replace `input`.
    pub fn claim_replacements(&mut self, input: &Block) -> Vec<Arc<Block>> {
        let blocks = self.claim(|block| block.may_replace(input));
        self.replacements.extend(blocks.iter().cloned());
        blocks
    }

    /// Describes the blocks that Tempo does not query either.
    pub fn notes(&self) -> Vec<String> {
        let tenant = &self.target.source;
        let mut notes = Vec::new();
        let compacted = self.entries.values().filter(|entry| matches!(entry, Entry::Compacted)).count();
        if compacted > 0 {
            notes.push(format!("Blocks that Tempo has compacted or expired are left out: {compacted} of the tenant {tenant:?}."));
        }
        let mut incomplete = self.entries.iter().filter(|(_, entry)| matches!(entry, Entry::Incomplete));
        if let Some((id, _)) = incomplete.next() {
            notes.push(format!(
                "Blocks without meta.json are left out: {} of the tenant {tenant:?}, such as {id}. \
                 If Tempo is still writing them, repeat the import later.",
                incomplete.count() + 1
            ));
        }
        notes
    }
}
