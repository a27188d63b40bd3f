//! One run of a backup.
//!
//! ```text
//! lock ─▶ keep what others have written ─▶ copy blocks ─▶ documents, then the newest blocks ─▶ add the state ─▶ publish it
//! ```

use super::files::{self, UnsyncedFolders};
use super::folder::{DOCUMENTS, Folder, RECORD, StateId};
use super::record::{Record, is_of};
use super::{documents, messages};
use anyhow::{Result, bail};
use bucket::Bucket;
use cluster::format_version::copy_version;
use cluster::identity::stored_id;
use model::{Signal, Tenant};
use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use store::block::BlockMeta;
use store::{BlockBackup, CopyStats, LiveBlocks};
use tenant_state::{Documents, StateKind};

/// Maximum number of rounds in which documents and blocks are copied, if traces are sampled during each.
const ROUNDS_MAX: usize = 3;

/// Result of a run.
#[derive(Debug)]
pub struct BackupOutcome {
    /// The state that equals the storage.
    pub state: u64,
    /// False if the newest state already equalled the storage, so that the run added no state.
    pub is_new: bool,
    /// The state in which the run saved the content that an earlier release or a server had written into the folder.
    pub found_state: Option<u64>,
    pub blocks: CopyStats,
    /// Number of documents that were copied.
    pub documents: u64,
    /// Blocks that the state lacks, because their objects are missing or damaged in the storage.
    pub lost: Vec<BlockMeta>,
}

/// The blocks and documents that a run has copied.
#[derive(Default)]
struct CopiedData {
    live: LiveBlocks,
    /// A time before the blocks were listed and the documents read.
    listed_ns: i64,
    documents: u64,
}

/// A state that is being made.
struct Draft {
    folder: Folder,
    documents_path: PathBuf,
    documents: Bucket,
    /// The objects of documents with which it has begun.
    first_objects: Vec<String>,
    unsynced: UnsyncedFolders,
}

/// Adds the present state of `storage`, or of its `tenant`, to the backup in `folder`. Waits for other runs into this folder.
/// `on_progress` receives the copied and the total bytes of each signal.
///
/// # Errors
/// Errors of the storage and the folder, after which the states are as before or have the whole new one. A tenant without blocks,
/// and an empty storage if the backup has blocks.
pub async fn back_up(
    storage: &Bucket,
    folder: &Path,
    tenant: Option<&Tenant>,
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<BackupOutcome> {
    refuse_own_folder(storage, folder)?;
    let folder = Folder::new(folder).with_clock(storage.clock());
    let _lock = folder.lock().await?;
    let found_state = keep_found_content(&folder, storage).await?;
    let before = folder.newest().await?;
    let draft = Draft::begin(&folder, before.as_ref().map(|(id, _)| folder.documents(*id))).await?;
    copy_version(storage, &draft.documents, false).await?;
    let CopiedData { live, listed_ns, documents } = copy(storage, &draft, tenant, on_progress).await?;
    let (blocks, lost) = (live.stats, live.lost.clone());
    let record = next_record(before.as_ref().map(|(_, record)| record), live, tenant, listed_ns);
    let record = Record { installation: stored_id(storage).await?, ..record };
    // Such a state would be restored by default, and pruning would then remove all data.
    let is_empty = |record: &Record| record.blocks.is_empty() && record.lost.is_empty();
    if is_empty(&record) && before.as_ref().is_some_and(|(_, before)| !is_empty(before)) {
        draft.discard().await?;
        bail!(
            "{} has no blocks, but the backup has some; check the configuration, restore first, or use another folder",
            storage.address()
        );
    }
    let has_same_documents = documents::objects(&draft.documents).await? == draft.first_objects;
    let unchanged = before.filter(|(_, before)| has_same_documents && before.has_content_of(&record));
    let state = match &unchanged {
        Some((id, _)) => draft.discard().await.map(|()| *id)?,
        None => draft.finish(&record).await?,
    };
    publish(&folder, state, &record).await?;
    Ok(BackupOutcome { state, is_new: unchanged.is_none(), found_state, blocks, documents, lost })
}

fn refuse_own_folder(storage: &Bucket, folder: &Path) -> Result<()> {
    let own = storage.local_directory().and_then(|own| own.join(storage.prefix()).canonicalize().ok());
    if own.is_some() && own == folder.canonicalize().ok() {
        bail!("{} is the storage itself; back up to another folder", folder.display());
    }
    Ok(())
}

/// Saves the bucket in the folder as a state, unless the existing states have all its content, because the run replaces that
/// bucket.
async fn keep_found_content(folder: &Folder, storage: &Bucket) -> Result<Option<StateId>> {
    let (root, listed, ids) = (folder.bucket(&folder.path)?, folder.listed_blocks().await?, folder.ids()?);
    let mut unknown: HashSet<&str> = listed.iter().map(|meta| meta.name.as_str()).collect();
    for id in ids.iter().rev() {
        if unknown.is_empty() {
            break;
        }
        let record = folder.read(*id).await?;
        for meta in record.blocks.iter().chain(&record.lost) {
            unknown.remove(meta.name.as_str());
        }
    }
    if unknown.is_empty() && (!ids.is_empty() || documents::objects(&root).await?.is_empty()) {
        return Ok(None);
    }
    let sizes: HashMap<String, u64> =
        root.list("").await?.into_iter().map(|object| (object.name, object.bytes)).collect();
    let (blocks, lost) = listed.into_iter().partition(|meta| sizes.get(&meta.name) == Some(&meta.size_bytes));
    let created_ns = storage.clock().now_ns();
    let record = Record { created_ns, is_found: true, blocks, lost, ..Record::default() };
    record.check_names(&format!("the catalogue in {}", folder.path.display()))?;
    link_blocks(folder.path.clone(), folder.blocks(), &record.blocks).await?;
    Draft::begin(folder, Some(folder.path.clone())).await?.finish(&record).await.map(Some)
}

async fn link_blocks(from: PathBuf, to: PathBuf, blocks: &[BlockMeta]) -> Result<()> {
    let names: Vec<String> = blocks.iter().map(|meta| meta.name.clone()).collect();
    task::run_blocking(move || files::link(&from, &to, &names)?.sync()).await
}

/// Copies the blocks and the documents.
///
/// The blocks take long, so the documents follow them, and then come the few blocks that were written meanwhile. No document is thus
/// ahead of the blocks, as a finished delete request or the progress of sampling could be.
async fn copy(
    storage: &Bucket,
    draft: &Draft,
    tenant: Option<&Tenant>,
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<CopiedData> {
    let (target, mut copies) = (draft.folder.bucket(&draft.folder.blocks())?, Vec::new());
    for signal in Signal::ALL {
        copies.push((signal, BlockBackup::open(storage, &target, signal, tenant).await?));
    }
    let live = copy_blocks(&mut copies, on_progress).await?;
    if let Some(tenant) = tenant.filter(|_| live.blocks.is_empty() && live.lost.is_empty()) {
        bail!(
            "{}; POST /flush writes the data in memory to blocks",
            messages::no_blocks(storage.address(), tenant)
        );
    }
    let (sampling, mut copied) =
        (Documents::open(storage, StateKind::SamplingProgress), CopiedData::default());
    for _ in 0..ROUNDS_MAX {
        copied.listed_ns = storage.clock().now_ns();
        let progress = sampling.versions("").await?;
        copied.documents +=
            documents::update(storage, (&draft.documents, &draft.documents_path), tenant).await?;
        copied.live = copy_blocks(&mut copies, on_progress).await?;
        // Repeat the copy if sampling has advanced meanwhile. If the copied progress still lags behind the blocks, it looks like
        // an interrupted window, which a restored server samples again.
        if sampling.versions("").await? == progress {
            break;
        }
    }
    // The version may have risen during the copy.
    copy_version(storage, &draft.documents, false).await?;
    Ok(copied)
}

async fn copy_blocks(
    copies: &mut [(Signal, BlockBackup)],
    on_progress: &mut (dyn FnMut(Signal, u64, u64) + Send),
) -> Result<LiveBlocks> {
    let mut all = LiveBlocks::default();
    for (signal, copy) in copies {
        let live =
            copy.copy(&mut |done_bytes, total_bytes| on_progress(*signal, done_bytes, total_bytes)).await?;
        all.blocks.extend(live.blocks);
        all.lost.extend(live.lost);
        all.stats += live.stats;
    }
    Ok(all)
}

/// The record with the `live` blocks of `tenant`, and those that other tenants had `before`.
fn next_record(
    before: Option<&Record>,
    live: LiveBlocks,
    tenant: Option<&Tenant>,
    created_ns: i64,
) -> Record {
    let LiveBlocks { blocks, lost, .. } = live;
    let mut record = Record { created_ns, tenant: tenant.cloned(), blocks, lost, ..Record::default() };
    if let Some(before) = before.filter(|_| tenant.is_some()) {
        let of_others = |meta: &&BlockMeta| !is_of(meta, tenant);
        record.blocks.extend(before.blocks.iter().filter(of_others).cloned());
        record.lost.extend(before.lost.iter().filter(of_others).cloned());
        let others: BTreeSet<&Tenant> =
            before.blocks.iter().filter(of_others).map(|meta| &meta.tenant).collect();
        record.earlier = others.into_iter().map(|other| (other.clone(), before.listed_ns(other))).collect();
    }
    for blocks in [&mut record.blocks, &mut record.lost] {
        blocks.sort_by(|one, other| (one.signal, &one.tenant).cmp(&(other.signal, &other.tenant)));
    }
    record
}

/// Makes the folder itself a bucket with the state `id`. The next run completes this if it is interrupted.
async fn publish(folder: &Folder, id: StateId, record: &Record) -> Result<()> {
    let (root, path) = (folder.bucket(&folder.path)?, folder.documents(id));
    // The format version and the delete requests must be there before the blocks.
    documents::mirror((&folder.bucket(&path)?, &path), (&root, &folder.path)).await?;
    link_blocks(folder.blocks(), folder.path.clone(), &record.blocks).await?;
    for signal in Signal::ALL {
        store::write_block_list(&root, signal, &record.blocks).await?;
    }
    Ok(())
}

impl Draft {
    /// Begins with the documents of the bucket in the folder `base`.
    async fn begin(folder: &Folder, base: Option<PathBuf>) -> Result<Self> {
        let first_objects = match &base {
            Some(base) => documents::objects(&folder.bucket(base)?).await?,
            None => Vec::new(),
        };
        let (unfinished, names) = (folder.unfinished(), first_objects.clone());
        let unsynced = task::run_blocking(move || {
            files::remove_folder(&unfinished)?;
            files::link(&base.unwrap_or_default(), &unfinished.join(DOCUMENTS), &names)
        });
        let (unsynced, documents_path) = (unsynced.await?, folder.unfinished().join(DOCUMENTS));
        let documents = folder.bucket(&documents_path)?;
        Ok(Self { folder: folder.clone(), documents_path, documents, first_objects, unsynced })
    }

    async fn finish(self, record: &Record) -> Result<StateId> {
        let Self { folder, unsynced, .. } = self;
        let (id, bytes) = (folder.ids()?.last().map_or(1, |last| last.saturating_add(1)), record.encode()?);
        task::run_blocking(move || {
            unsynced.sync()?;
            base::file::replace_file(&folder.unfinished().join(RECORD), &bytes)?;
            files::rename(&folder.unfinished(), &folder.state(id)).map(|()| id)
        })
        .await
    }

    async fn discard(self) -> Result<()> {
        let unfinished = self.folder.unfinished();
        task::run_blocking(move || files::remove_folder(&unfinished)).await
    }
}
